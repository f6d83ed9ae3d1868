//! Reads the lines of a written schedule, and plans their times.

use quorate_client::wire::NodeId;

use super::instruction::{Instruction, Vocabulary, split_word};
use super::{LASTS_MS_MIN, LineError, WrittenFault, WrittenSchedule};
use crate::faults::definition::{FaultRequest, Kind, NamedNodes, NodeName, Strength};
use crate::faults::kinds::kill::RESTART_ALL;
use crate::faults::schedule::{Condition, Directive, DirectiveKind};
use crate::faults::sources::script::SHORT_MS;

/// The limits of a schedule. The length of a line does not include its comment.
const FAULTS_MAX: usize = 1_000;
const DIRECTIVES_MAX: usize = 5_000;
const HOURS_MAX: u64 = 12;
const LINE_CHARS_MAX: usize = 300;
const NODES_MAX: u16 = 32;

/// The most active faults that an error lists.
const LISTED_MAX: usize = 4;

/// The lines that are not blank, with their numbers: in small letters, and without comments.
pub fn instructions(text: &str) -> impl Iterator<Item = (u32, String)> {
    (1..).zip(text.lines()).filter_map(|(number, line)| {
        let (instruction, _comment) = line.split_once('#').unwrap_or((line, ""));
        // Concatenated files have a byte order mark in the middle.
        let instruction = instruction.to_lowercase().replace('\u{feff}', "");
        let words = Vec::from_iter(instruction.split_whitespace());
        (!words.is_empty()).then(|| (number, words.join(" ")))
    })
}

/// The number in the first line, if that is one like `nodes 5`.
pub fn stated_nodes(text: &str) -> Result<Option<u16>, LineError> {
    let Some((line, first)) = instructions(text).next() else { return Ok(None) };
    let ("nodes", count) = split_word(&first) else { return Ok(None) };
    match count.parse() {
        Ok(count @ 1..=NODES_MAX) => Ok(Some(count)),
        _ => {
            let message = format!("expected a number from 1 to {NODES_MAX}, as in `nodes 5`");
            Err(LineError { line, message })
        }
    }
}

impl WrittenSchedule {
    /// Fails with the first mistake.
    pub fn parse(text: &str, vocabulary: &Vocabulary) -> Result<WrittenSchedule, LineError> {
        let mut parser = Parser {
            vocabulary,
            freed: Vec::new(),
            schedule: WrittenSchedule::default(),
            open_restarts: Vec::new(),
            times_ms: Vec::new(),
        };
        let skipped = usize::from(stated_nodes(text)?.is_some());
        for (line, instruction) in instructions(text).skip(skipped) {
            parser.add(line, &instruction).map_err(|message| LineError { line, message })?;
        }

        if parser.schedule.faults.is_empty() {
            let message = "the schedule ends without a fault; add a line such as `kill leader`";
            return Err(LineError {
                line: text.lines().count().max(1) as u32,
                message: message.into(),
            });
        }
        Ok(parser.schedule)
    }
}

struct Parser<'a> {
    vocabulary: &'a Vocabulary,
    /// The line of a fault and a node, for each node that an earlier line has freed.
    freed: Vec<(u32, NodeName)>,
    /// Its `end_ms` is the time of the next line.
    schedule: WrittenSchedule,
    /// The lines with a `restart-all` that has no duration. It ends by itself, but a line may also heal it.
    open_restarts: Vec<u32>,
    /// The time of each fault and heal so far.
    times_ms: Vec<u64>,
}

impl Parser<'_> {
    fn add(&mut self, line: u32, instruction: &str) -> Result<(), String> {
        if instruction.chars().nth(LINE_CHARS_MAX).is_some()
            || instruction.contains(';')
            || instruction.contains(" wait ")
        {
            return Err(format!(
                "expected one step of at most {LINE_CHARS_MAX} characters; give each step its own line"
            ));
        }
        match self.vocabulary.parse(instruction)? {
            Instruction::Wait { ms } => self.schedule.end_ms = self.time_after(ms)?,
            Instruction::Observe(condition) => {
                if let Some(ms) = condition.within_ms() {
                    self.time_after(ms)?;
                }
                if let Condition::NewLeaderWithin { ms } = condition {
                    self.check_cause_of_election(ms)?;
                }
                self.add_directive(line, DirectiveKind::Observe(condition))?;
                self.schedule.end_ms = self.time_after(condition.planned_ms())?;
            }
            Instruction::Heal { kind, aim } => self.heal(line, kind, &aim)?,
            Instruction::Start { request, strength, duration_ms } => {
                self.add_fault(line, request, strength, duration_ms)?
            }
        }
        Ok(())
    }

    /// Fails unless a recent fault can cause an election that no earlier line has expected.
    fn check_cause_of_election(&self, within_ms: u64) -> Result<(), String> {
        let WrittenSchedule { faults, directives, end_ms, .. } = &self.schedule;
        let expected = directives.iter().rfind(|directive| {
            matches!(directive.condition(), Some(Condition::NewLeaderWithin { .. }))
        });
        let mut unused =
            faults.iter().filter(|fault| expected.is_none_or(|one| one.line < fault.line));
        if unused.any(|fault| fault.is_active_at(end_ms.saturating_sub(within_ms))) {
            return Ok(());
        }
        Err(String::from(
            "each new leader needs a fault of its own, active or just healed; add a line such as `kill leader` before this one",
        ))
    }

    fn add_directive(&mut self, line: u32, kind: DirectiveKind) -> Result<(), String> {
        if self.schedule.directives.len() == DIRECTIVES_MAX {
            return Err(format!(
                "a schedule has at most {DIRECTIVES_MAX} lines that depend on its run; split it into several runs"
            ));
        }
        self.schedule.directives.push(Directive { at_ms: self.schedule.end_ms, line, kind });
        Ok(())
    }

    fn add_fault(
        &mut self,
        line: u32,
        request: FaultRequest,
        strength: Option<Strength>,
        duration_ms: Option<u64>,
    ) -> Result<(), String> {
        if self.schedule.faults.len() == FAULTS_MAX {
            return Err(format!(
                "a schedule has at most {FAULTS_MAX} faults; split it into several runs"
            ));
        }
        let at_ms = self.schedule.end_ms;
        let exact = strength
            .map(|strength| self.vocabulary.fault(request.kind, Some(strength)))
            .transpose()?;
        let exact = exact.zip(request.aim).map(|(fault, aim)| fault.at(aim));
        let heal_ms = if let Some(duration_ms) = duration_ms {
            Some(self.time_after(duration_ms)?.max(at_ms + 1))
        } else if request.kind == RESTART_ALL {
            self.open_restarts.push(line);
            Some(at_ms + SHORT_MS)
        } else {
            None
        };
        let kind = request.kind;
        let fault = WrittenFault {
            line,
            request,
            exact,
            is_instant: kind.is_instant() || self.vocabulary.instant_commands.contains(&kind),
            at_ms,
            heal_ms,
            has_duration: heal_ms.is_some(),
            expiry_ms: None,
            healed_by: None,
            healed_after: None,
        };
        if heal_ms.is_some_and(|heal_ms| fault.is_too_short_at(heal_ms)) {
            return Err(format!(
                "{fault} would end at once, and test nothing; write at least {LASTS_MS_MIN}ms, such as `for 5s`"
            ));
        }
        self.schedule.faults.push(fault);
        self.times_ms.push(at_ms);
        Ok(())
    }

    /// Heals the faults that were written with this kind and aim. Without any, frees the nodes of the aim.
    fn heal(&mut self, line: u32, kind: Option<Kind>, aim: &str) -> Result<(), String> {
        let faults = &self.schedule.faults;
        let is_open = |at: &usize| {
            let fault = &faults[*at];
            fault.is_active_at(self.schedule.end_ms) || self.open_restarts.contains(&fault.line)
        };
        let open = Vec::from_iter((0..faults.len()).filter(is_open));
        if open.is_empty() {
            return Err(String::from(
                "no fault is active here, so there is nothing to heal; remove the line",
            ));
        }

        let mut of_kind = open.clone();
        of_kind.retain(|at| kind.is_none_or(|kind| kind == faults[*at].request.kind));
        let mut healed = of_kind.clone();
        healed.retain(|at| {
            aim.is_empty() || faults[*at].request.aim.is_some_and(|own| own.to_string() == aim)
        });
        if !healed.is_empty() {
            self.let_last(&healed, &[])?;
            return self.end(line, &healed);
        }

        of_kind.retain(|at| faults[*at].is_active_at(self.schedule.end_ms));
        if let Ok(named) = aim.parse::<NamedNodes>()
            && !named.has_sides()
            && !named.needs_leader()
            && named
                .all()
                .iter()
                .all(|name| of_kind.iter().any(|at| self.may_hold(&faults[*at], *name)))
        {
            of_kind.retain(|at| named.all().iter().any(|name| self.may_hold(&faults[*at], *name)));
            self.let_last(&of_kind, named.all())?;
            return self.free(line, &of_kind, named.all());
        }
        let lines = open.iter().take(LISTED_MAX).map(|at| format!("`heal {}`", faults[*at]));
        Err(format!(
            "expected only the kind and the aim of an active fault; write {}",
            Vec::from_iter(lines).join(" or ")
        ))
    }

    /// Fails if a heal would now end one of the faults at these positions at once, or surely before its duration.
    /// A line that waits for an event may be over at once, so a fault with no other time gets some after it.
    /// `freed`: the nodes, if the heal frees only some. The duration then stays that of the others.
    fn let_last(&mut self, positions: &[usize], freed: &[NodeName]) -> Result<(), String> {
        let WrittenSchedule { faults, directives, end_ms, .. } = &self.schedule;
        let mut added_ms = 0;
        for fault in positions.iter().map(|at| &faults[*at]) {
            let later = directives.iter().filter(|directive| directive.line > fault.line);
            let latest_ms = later
                .filter_map(Directive::condition)
                .filter(|condition| condition.duration_ms().is_none())
                .map(|condition| condition.within_ms().unwrap_or(u64::MAX))
                .fold(*end_ms, u64::saturating_add);

            let heals = || format!("this heals `{fault}` of line {}", fault.line);
            let is_left = |node: &NodeName| !freed.contains(node) && self.may_hold(fault, *node);
            let is_ended = freed.is_empty()
                || fault.request.fixed_nodes().is_some_and(|nodes| !nodes.iter().any(is_left));
            // `restart-all` has a duration even if its user wrote none, and is always printed with one.
            if let Some(heal_ms) = fault.heal_ms
                && is_ended
                && latest_ms < heal_ms
                && fault.request.kind != RESTART_ALL
            {
                let wait = Instruction::Wait { ms: heal_ms - end_ms };
                return Err(format!(
                    "{} before its time; write `{wait}` in place of this line, or remove the `for`",
                    heals()
                ));
            }
            if fault.is_too_short_at(*end_ms) {
                if latest_ms == *end_ms {
                    return Err(format!("{} at once; add `wait 5s` before this line", heals()));
                }
                added_ms = SHORT_MS;
            }
        }
        self.schedule.end_ms = self.time_after(added_ms)?;
        Ok(())
    }

    /// Whether a fault may have hit a node, and still holds it.
    fn may_hold(&self, fault: &WrittenFault, node: NodeName) -> bool {
        let may_hit = fault.request.fixed_nodes().is_none_or(|nodes| nodes.contains(&node));
        may_hit && !self.freed.contains(&(fault.line, node))
    }

    /// Frees nodes of the faults at these positions.
    fn free(&mut self, line: u32, positions: &[usize], names: &[NodeName]) -> Result<(), String> {
        let mut lines = Vec::new();
        let mut emptied = Vec::new();
        for &at in positions {
            let fault = &self.schedule.faults[at];
            lines.push(fault.line);
            self.schedule.end_ms = self.schedule.end_ms.max(fault.at_ms + 1);
            self.freed.extend(names.iter().map(|name| (fault.line, *name)));
            if fault
                .request
                .fixed_nodes()
                .is_some_and(|nodes| !nodes.iter().any(|node| self.may_hold(fault, *node)))
            {
                emptied.push(at);
            }
        }
        let id =
            |name: &NodeName| if let NodeName::Id(NodeId(id)) = name { Some(*id) } else { None };
        let nodes = names.iter().filter_map(id).collect();
        self.add_directive(line, DirectiveKind::Free { lines, nodes })?;
        self.times_ms.push(self.schedule.end_ms);
        self.end(line, &emptied)
    }

    /// Ends the faults at these positions.
    fn end(&mut self, line: u32, positions: &[usize]) -> Result<(), String> {
        let WrittenSchedule { faults, directives, end_ms, .. } = &mut self.schedule;
        // A step must start before it is healed, and later lines must follow that.
        let heal_ms = positions.iter().map(|at| faults[*at].at_ms + 1).fold(*end_ms, u64::max);
        let observation = directives.iter().rfind(|directive| directive.condition().is_some());

        let mut lines = Vec::new();
        for &at in positions {
            let fault = &mut faults[at];
            self.open_restarts.retain(|line| *line != fault.line);
            if !fault.is_active_at(heal_ms) {
                continue;
            }
            // An observation may outlast the duration, so that must stay.
            if fault.has_duration
                && observation.is_some_and(|directive| directive.line > fault.line)
            {
                fault.expiry_ms = fault.heal_ms;
                lines.push(fault.line);
            } else {
                fault.has_duration = false;
            }
            fault.heal_ms = Some(heal_ms);
            if self.times_ms.last() == Some(&heal_ms) {
                fault.healed_by = Some(line);
                fault.healed_after = Some(self.times_ms.len());
            }
        }
        *end_ms = heal_ms;
        self.times_ms.push(heal_ms);
        self.schedule.last_heal = Some((heal_ms, line));
        if lines.is_empty() {
            Ok(())
        } else {
            self.add_directive(line, DirectiveKind::Heal { lines })
        }
    }

    /// The time of the schedule after a duration that starts now.
    fn time_after(&self, duration_ms: u64) -> Result<u64, String> {
        let end_ms = self.schedule.end_ms.saturating_add(duration_ms);
        if end_ms > HOURS_MAX * 3_600_000 {
            return Err(format!("a schedule lasts at most {HOURS_MAX} hours; shorten it"));
        }
        Ok(end_ms)
    }
}
