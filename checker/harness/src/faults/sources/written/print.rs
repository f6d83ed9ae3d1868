//! Prints the faults of a run as a schedule, with the nodes that they have hit.
//!
//! The first comment of `schedule.txt` has the options for a similar load. A line cannot state a
//! system call or a single message, so such a fault becomes the nearest plain line, with a comment.

use std::collections::BTreeSet;
use std::ops::Range;

use quorate_client::wire::NodeId;

use super::instruction::Instruction;
use super::{LASTS_MS_MIN, MARGIN_MS};
use crate::faults::definition::{
    Aim, Blocks, Fault, FaultRequest, FaultyState, Kind, Needs, NodeName, Phase, Shape, Sides,
    Strength, Struck, Target, node_names,
};
use crate::faults::kinds::partition::PARTITION;
use crate::faults::schedule::{Directive, DirectiveKind, Entry, HealLines, Schedule, Step};

const NS_PER_MS: u64 = 1_000_000;

/// A drawn fault as it has struck.
#[allow(missing_docs, reason = "the names say all")]
pub struct Hit<'a> {
    pub fault: &'a Fault,
    pub struck: &'a Struck,
    pub time_ns: Range<u64>,
    pub has_effect: bool,
    /// What has decided its moment, to follow its name.
    pub moment: String,
}

/// A fault that one line can state.
struct Part {
    request: FaultRequest,
    strength: Option<Strength>,
    time_ms: Range<u64>,
    comment: String,
    has_effect: bool,
}

/// A printed fault that no line has healed.
struct Active {
    step: usize,
    request: FaultRequest,
    /// The nodes that a line can still free of it; `None` if they are unknown.
    held: Option<Vec<NodeName>>,
}

struct Printer {
    text: String,
    now_ms: u64,
}

/// The schedule with the measured times of these faults, for a load that ends at `end_ns`.
pub fn text_of_drawn(hits: &[Hit<'_>], end_ns: u64) -> String {
    let parts = Vec::from_iter(hits.iter().flat_map(parts_of));
    // A heal names a kind and an aim, and would end all faults that share them.
    let needs_duration = |part: &Part| {
        let overlaps = |other: &&Part| {
            other.time_ms.start <= part.time_ms.end && part.time_ms.start <= other.time_ms.end
        };
        let twins = parts.iter().filter(overlaps).filter(|other| other.request == part.request);
        twins.count() > 1
            || part.request.aim.is_none()
            || !part.has_effect
            || part.time_ms.is_empty()
    };
    let mut entries = Vec::new();
    for (number, part) in parts.iter().enumerate() {
        entries.push((part.time_ms.start, Entry::Start(number)));
        if !needs_duration(part) {
            entries.push((part.time_ms.end, Entry::Heal(number)));
        }
    }
    entries.sort_unstable();

    let first_ms = entries.first().map_or(0, |(time_ms, _)| *time_ms);
    let mut printer = Printer { text: String::new(), now_ms: first_ms.min(MARGIN_MS) };
    for (time_ms, entry) in entries {
        printer.wait_until(time_ms);
        if let Entry::Start(number) = entry {
            let part = &parts[number];
            let duration_ms =
                needs_duration(part).then(|| part.time_ms.end.saturating_sub(time_ms).max(1));
            let start =
                Instruction::Start { request: part.request, strength: part.strength, duration_ms };
            if !part.has_effect {
                printer.text += "# no effect: ";
            }
            printer.add(&start, &part.comment);
        } else if let Entry::Heal(number) = entry {
            printer.add(&Instruction::heal(parts[number].request), "");
        }
    }
    printer.wait_until(end_ns / NS_PER_MS);
    if !parts.iter().any(|part| part.has_effect) {
        printer.text +=
            "# No fault had an effect. Add one, or use --nemesis none in place of this schedule.\n";
    }
    printer.text
}

/// A written schedule with its planned times. `struck`: its first steps, as far as they have started.
pub fn text_of_written(
    schedule: &Schedule,
    heals: &HealLines,
    directives: &[Directive],
    struck: &[&Struck],
    end_ms: u64,
) -> String {
    let steps = &schedule.steps;
    let requests = resolved_requests(steps, struck)
        .unwrap_or_else(|| steps.iter().map(|step| vec![step.fault.request()]).collect());
    let mut printer = Printer { text: String::new(), now_ms: MARGIN_MS };
    let mut active: Vec<Active> = Vec::new();
    for (time_ms, _, entry) in schedule.entries(0..steps.len(), heals, directives) {
        printer.wait_until(time_ms);
        let mut healed = Vec::new();
        match entry {
            Entry::Start(number) => {
                for &request in &requests[number] {
                    printer.add_step(&steps[number], request, struck.get(number).copied());
                    active.push(Active::new(
                        number,
                        request,
                        &steps[number].fault,
                        struck.get(number).copied(),
                    ));
                }
            }
            Entry::Heal(number) => healed.push(number),
            Entry::Directive(number) => match &directives[number].kind {
                DirectiveKind::Observe(condition) => {
                    printer.add(&Instruction::Observe(*condition), "");
                    printer.now_ms = directives[number].end_ms();
                }
                DirectiveKind::Heal { lines } => healed = schedule.steps_of(lines),
                DirectiveKind::Free { lines, nodes } => {
                    // The printed duration already ends a fault that is healed at the same time.
                    let mut lasting = schedule.steps_of(lines);
                    lasting.retain(|&number| {
                        steps[number].heal_ms > time_ms || !has_duration(&steps[number])
                    });
                    // A line also frees the twins of a lasting fault.
                    let mut freed = schedule.steps_of(lines);
                    freed.retain(|&one| {
                        lasting.iter().any(|&other| requests[one] == requests[other])
                    });
                    for node in nodes {
                        printer.free(NodeName::Id(NodeId(*node)), &freed, &mut active);
                    }
                }
            },
        }
        healed.retain(|number| active.iter().any(|fault| fault.step == *number));
        for request in healed.into_iter().flat_map(|number| &requests[number]) {
            if active.extract_if(.., |other| other.request == *request).count() > 0 {
                printer.add(&Instruction::heal(*request), "");
            }
        }
    }
    printer.wait_until(end_ms);
    printer.text
}

/// The requests of each step, with its nodes by their names. `None` if that would change the meaning of some line.
fn resolved_requests(steps: &[Step], struck: &[&Struck]) -> Option<Vec<Vec<FaultRequest>>> {
    let mut all: Vec<Vec<FaultRequest>> = Vec::new();
    for (number, step) in steps.iter().enumerate() {
        let requests = match struck.get(number).filter(|struck| !struck.nodes.is_empty()) {
            None => vec![step.fault.request()],
            Some(struck) if step.fault.kind() != PARTITION || step.fault.has_clients() => {
                requests_of(&step.fault, struck)
            }
            Some(Struck { phases, nodes, .. })
                if step.fault.aim() != Some(Shape::Constrained.into()) =>
            {
                on_links(PARTITION, &phases[0].effect.cut, nodes)
            }
            Some(_) => return None,
        };
        // A heal names a kind and an aim, and would end all faults that share them.
        let has_twin = steps.iter().zip(&all).any(|(earlier, theirs)| {
            earlier.heal_ms >= step.at_ms && theirs.iter().any(|request| requests.contains(request))
        });
        if has_twin {
            return None;
        }
        all.push(requests);
    }
    Some(all)
}

/// A fault may need several lines: one for its nodes, and some for the links that it cuts in each phase.
fn parts_of(hit: &Hit<'_>) -> Vec<Part> {
    let Hit { fault, struck, time_ns, .. } = hit;
    let mut parts = Vec::new();
    let mut add = |requests: Vec<FaultRequest>, from_ns: u64, next: Option<&Phase>| {
        let from_ms = from_ns / NS_PER_MS;
        let to_ms = next.map_or(time_ns.end, |phase| phase.from_ns) / NS_PER_MS;
        // The parser refuses a shorter one.
        let least_ms = |kind: Kind| if kind.is_instant() { 0 } else { LASTS_MS_MIN };
        parts.extend(requests.into_iter().map(|request| Part {
            request,
            strength: fault.injection().written_strength(),
            time_ms: from_ms..to_ms.max(from_ms + least_ms(request.kind)),
            comment: format!("was: {fault}{}", hit.moment),
            has_effect: hit.has_effect,
        }));
    };

    // The cut of a command is only what its alias claims.
    if fault.kind().needs != Needs::Commands {
        let mut phases = struck.phases.clone();
        phases.dedup_by(|next, one| one.effect.cut == next.effect.cut);
        for (at, phase) in phases.iter().enumerate() {
            add(
                on_links(PARTITION, &phase.effect.cut, &struck.nodes),
                phase.from_ns,
                phases.get(at + 1),
            );
        }
    }
    if fault.traits().blocks != Blocks::Links || fault.has_clients() {
        let resumes = |pair: &&[Phase]| {
            pair[0].effect.state == Some(FaultyState::Paused) && pair[1].effect.state.is_none()
        };
        let resumed = struck.phases.windows(2).find(resumes).map(|pair| &pair[1]);
        add(requests_of(fault, struck), time_ns.start, resumed);
    }
    parts
}

/// For a fault that cuts no links.
fn requests_of(fault: &Fault, struck: &Struck) -> Vec<FaultRequest> {
    let kind = fault.kind();
    if fault.lateness().is_some() {
        return vec![aimed(kind, "all to all")];
    }
    if struck.nodes.is_empty()
        || !fault.wants_leader() && matches!(fault.aim(), None | Some(Aim::Nodes(Target::All)))
    {
        return vec![fault.request()];
    }
    if let Some(Aim::Named(named)) = fault.aim()
        && named.has_clients()
    {
        return vec![aimed(kind, &named.with_clients_and(&node_names(&struck.nodes)))];
    }
    if !fault.has_sides() {
        return vec![aimed(kind, &node_names(&struck.nodes))];
    }
    let requests = on_links(kind, &struck.links, &struck.nodes);
    if requests.len() == 1 { requests } else { vec![fault.request()] }
}

fn on_links(kind: Kind, links: &[(u16, u16)], first: &[u16]) -> Vec<FaultRequest> {
    Sides::of(links, first).iter().map(|sides| aimed(kind, &sides.join("|", "to"))).collect()
}

fn has_duration(step: &Step) -> bool {
    step.line.is_some_and(|line| line.has_duration)
}

fn aimed(kind: Kind, nodes: &str) -> FaultRequest {
    FaultRequest { kind, aim: nodes.parse().ok().map(Aim::Named) }
}

impl Active {
    fn new(step: usize, request: FaultRequest, fault: &Fault, struck: Option<&Struck>) -> Active {
        let mut held = request.fixed_nodes().map(<[NodeName]>::to_vec);
        if let Some(struck) = struck
            && !fault.request().names_several()
        {
            let nodes = Vec::from_iter(struck.nodes.iter().copied().map(NodeId));
            if let minority @ [_, ..] = fault.blocked_minority(&nodes) {
                held = Some(minority.iter().copied().map(NodeName::Id).collect());
            }
        }
        Active { step, request, held }
    }
}

impl Printer {
    /// Frees a node of the faults of these steps.
    fn free(&mut self, node: NodeName, steps: &[usize], active: &mut Vec<Active>) {
        // A line prefers the faults that name only this node, so the others need a second one.
        let mut lines = BTreeSet::new();
        for Active { request, held, .. } in
            active.iter_mut().filter(|fault| steps.contains(&fault.step))
        {
            if held
                .as_mut()
                .is_none_or(|held| held.extract_if(.., |other| *other == node).count() > 0)
            {
                lines.insert((request.kind, request.fixed_nodes() == Some(&[node])));
            }
        }
        for (kind, _) in lines {
            self.add(&Instruction::Heal { kind: Some(kind), aim: node.to_string() }, "");
        }
        active.retain(|fault| fault.held.as_ref().is_none_or(|held| !held.is_empty()));
    }

    fn wait_until(&mut self, time_ms: u64) {
        if time_ms > self.now_ms {
            self.add(&Instruction::Wait { ms: time_ms - self.now_ms }, "");
            self.now_ms = time_ms;
        }
    }

    fn add_step(&mut self, step: &Step, request: FaultRequest, struck: Option<&Struck>) {
        // Without a duration, `restart-all` could end before the line that heals it.
        let has_duration = has_duration(step);
        let is_extended = !has_duration && request.aim.is_none();
        let duration_ms = (has_duration || is_extended)
            .then_some(step.heal_ms - step.at_ms + u64::from(is_extended));
        let strength = step.fault.injection().written_strength();
        let comment = match struck {
            _ if request != step.fault.request() => step.fault.name(),
            Some(struck) if struck.nodes.is_empty() => String::from("it hit no node"),
            Some(Struck { leader: Some(leader), .. }) if step.fault.isolates() => {
                format!("n{leader} led")
            }
            Some(struck) if request.fixed_nodes().is_none() && !step.fault.isolates() => {
                format!("it hit {}", node_names(&struck.nodes))
            }
            _ => String::new(),
        };
        self.add(&Instruction::Start { request, strength, duration_ms }, &comment);
    }

    fn add(&mut self, instruction: &Instruction, comment: &str) {
        if comment.is_empty() {
            self.text += &format!("{instruction}\n");
        } else {
            self.text +=
                &format!("{instruction:<28}  # {}\n", comment.replace(char::is_control, " "));
        }
    }
}
