//! Text for states, actions and their effects, in printed paths and in the explorer.

use super::bounds::MESSAGE_BYTES;
use super::{Action, Bounds, Budget, Elections, Machine, Node, Shared, World, Writes};
use crate::search::model::Legend;
use crate::search::views::diagram::Event;
use quorate_core::oracle::{MESSAGE_WORDS, entry_text};
use quorate_core::protocol::invariants::Observed;
use quorate_core::protocol::{Ballot, Envelope, Index, NodeId, Record, Replica, Status, Write};
use std::fmt;

/// The words of the models that run the core.
pub(crate) fn legend(bounds: &Bounds) -> Legend {
    let mut legend = vec![("n1 -> n2", "a message arrives; one that you never choose is lost")];
    legend.extend(MESSAGE_WORDS);
    if bounds.snapshot_every > 0 {
        legend.push(("first", "the start of a log; a snapshot has the entries before it"));
    }
    if !bounds.rosters.is_empty() {
        legend.push((
            "roster",
            "a list of members; r1b2.1 is a ballot of roster 1. Learners do not vote",
        ));
    }
    if bounds.budget.heartbeats > 0 {
        legend.push(("heartbeat", "asks a peer for its ballot. Without a leader, a node that hears a majority raises its own"));
    }
    if bounds.is_walk() || bounds.checks_progress {
        legend.push(("fair phase", "old messages are lost; then timers fire, a client writes and reads, and new messages arrive"));
    }
    legend
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Action::Deliver(envelope) => write!(f, "{envelope}"),
            Action::Elect(node) => write!(f, "{node} is elected"),
            Action::Propose(node) => write!(f, "a client appends at {node}"),
            Action::Batch(node) => write!(f, "a client appends at {node}, which waits for more"),
            Action::Read(node) => write!(f, "a client reads at {node}"),
            Action::Request(node, request) => {
                write!(f, "c{} sends a request to {node}", request.client)
            }
            Action::HandOver(node, Some(to)) if to == node => {
                write!(f, "{node} is asked to keep the lead")
            }
            Action::HandOver(node, Some(to)) => write!(f, "{node} is asked to hand over to {to}"),
            Action::HandOver(node, None) => write!(f, "{node} is asked to hand over"),
            Action::Compact(node) => {
                write!(f, "{node} is asked for a snapshot, and to trim its log")
            }
            Action::FairPhase => {
                write!(f, "the fair phase runs")
            }
            Action::Change(node) => write!(f, "{node} is asked to change the members"),
            Action::Retransmit(node) => write!(f, "{node} repeats unanswered messages"),
            Action::Heartbeat(node) => write!(f, "{node} sends heartbeats"),
            Action::Sync(node) => write!(f, "{node}'s oldest write is on disk"),
            Action::Save(node) => write!(f, "{node}'s snapshot is on disk"),
            Action::Crash(node, 0) => write!(f, "{node} crashes"),
            Action::Crash(node, kept) => {
                write!(f, "{node} crashes, {kept} unsynced records survive")
            }
            Action::Restart(node) => write!(f, "{node} restarts"),
        }
    }
}

impl fmt::Debug for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")
    }
}

/// Formats the entries `from..to` of a replica's log.
pub(crate) fn log_text<M: Machine>(replica: &Replica<M>, from: Index, to: Index) -> String {
    Vec::from_iter(replica.log().iter(from, to).map(entry_text::<M>)).join(", ")
}

fn write_node<M: Machine>(f: &mut fmt::Formatter<'_>, node: &Node<M>) -> fmt::Result {
    match &node.replica {
        None => {
            let (under, accepted) = node.disk.durable.accepted();
            let promised = node.disk.durable.promise();
            write!(f, "down; on disk: promised {promised}, ..{accepted} under {under}")?;
        }
        Some(replica) => write_replica(f, replica)?,
    }
    for Write { records, .. } in &node.disk.unsynced {
        let records: Vec<String> = records.iter().map(Record::to_string).collect();
        write!(f, "; being written: {}", records.join(", "))?;
    }
    for (index, _) in &node.disk.saving {
        write!(f, "; snapshot of {index} being written")?;
    }
    writeln!(f)
}

fn write_replica<M: Machine>(f: &mut fmt::Formatter<'_>, replica: &Replica<M>) -> fmt::Result {
    let Status { phase, promised, accepted_ballot, first, decided, accepted, snapshot, .. } =
        replica.status();
    let log = log_text(replica, first, accepted);
    write!(f, "{phase:<8} promised {promised}, log {first}..{accepted}")?;
    write!(f, " [{log}] under {accepted_ballot}, decided {decided}")?;
    match snapshot {
        Index::ZERO => Ok(()),
        snapshot => write!(f, ", snapshot of {snapshot}"),
    }
}

impl fmt::Display for Budget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kinds = [
            (self.changes, "change of members", "changes of members"),
            (self.elections, "election", "elections"),
            (self.entries, "entry", "entries"),
            (self.crashes, "crash", "crashes"),
            (self.retransmissions, "retransmission", "retransmissions"),
            (self.heartbeats, "heartbeat", "heartbeats"),
            (self.duplicates, "duplicate", "duplicates"),
            (self.retries, "retry", "retries"),
        ];
        let counted = |(count, one, many): (u16, &str, &str)| {
            format!("{count} {}", if count == 1 { one } else { many })
        };
        let left: Vec<String> =
            kinds.into_iter().filter(|(count, ..)| *count > 0).map(counted).collect();
        write!(f, "{}", if left.is_empty() { "nothing".into() } else { left.join(", ") })
    }
}

impl fmt::Display for Bounds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} nodes", self.nodes)?;
        if self.budget != Budget::default() && !self.is_walk() {
            write!(f, ", {}", self.budget)?;
        }
        let links: Vec<String> = self.links.iter().map(|(a, b)| format!("{a}-{b}")).collect();
        if !links.is_empty() {
            write!(f, ", linked {}", links.join(" "))?;
        }
        let candidates: Vec<String> = self.candidates.iter().map(|n| format!("n{n}")).collect();
        if self.elections != Elections::Free {
            if candidates.len() < usize::from(self.nodes) {
                write!(f, ", {} ticks", candidates.join(" or "))?;
            }
        } else if self.in_turn {
            write!(f, ", may elect {} in turn", candidates.join(", "))?;
        } else if candidates.len() < usize::from(self.nodes) {
            write!(f, ", may elect {}", candidates.join(" or "))?;
        }
        if self.is_walk() && !self.rosters.is_empty() {
            write!(f, ", {} of them in the first roster", self.founders)?;
        }
        if self.snapshot_every > 0 {
            write!(f, ", snapshots")?;
        }
        if self.message_bytes < MESSAGE_BYTES {
            write!(f, ", pieces of {} B", self.message_bytes)?;
        }
        if let Some(window_bytes) = self.window_bytes {
            write!(f, ", a window of {window_bytes} B")?;
        }
        if let Some(count) = self.undecided_max {
            write!(f, ", at most {count} undecided")?;
        }
        if let Some(node) = self.preferred {
            write!(f, ", {node} preferred")?;
        }
        if self.writes == Writes::Later {
            write!(f, ", slow disks")?;
        }
        if let Some(node) = self.unreachable {
            write!(f, ", {node} cut off in the fair phase")?;
        }
        if self.has_slow_links {
            write!(f, ", slow links in the fair phase")?;
        }
        if self.added_nodes > 0 && !links.is_empty() {
            write!(f, ", further nodes linked to all")?;
        }
        Ok(())
    }
}

impl<M: Machine> fmt::Display for World<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (node, at) in self.nodes.iter().zip(1..) {
            write!(f, "n{at}  ")?;
            write_node(f, node)?;
        }
        let decided = self.oracle.decided().iter().map(|decided| entry_text::<M>(&decided.entry));
        let when = if self.broken.is_some() { " before the violation" } else { "" };
        writeln!(f, "decided by any node{when}: [{}]", Vec::from_iter(decided).join(", "))?;
        if self.left.elections != Budget::UNLIMITED.elections {
            writeln!(f, "choices left: {}", self.left)?;
        }
        if let Some(broken) = &self.broken {
            writeln!(f, "BROKEN: {}: {}", broken.property, broken.detail)?;
        }
        writeln!(f, "in transit:")?;
        self.network.in_transit().try_for_each(|sent| writeln!(f, "  {sent}"))?;
        writeln!(f, "arrived before:")?;
        let arrived = self.network.iter().filter(|sent| sent.arrived);
        arrived.map(|sent| &sent.envelope).try_for_each(|sent| writeln!(f, "  {sent}"))
    }
}

/// The explorer prints states with `{:#?}`, for which derived output is too long.
impl<M: Machine> fmt::Debug for World<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")
    }
}

/// Returns the changes from one state to the next, one line each.
pub(crate) fn effects<M: Machine>(before: &World<M>, after: &World<M>) -> Vec<String> {
    effects_with(before, after, |_| "")
}

/// `fate`: the words after a message that is sent.
fn effects_with<M: Machine>(
    before: &World<M>,
    after: &World<M>,
    fate: impl Fn(&Shared<Envelope>) -> &'static str,
) -> Vec<String> {
    let mut lines = Vec::new();
    for (at, (old, new)) in before.nodes.iter().zip(&after.nodes).enumerate() {
        if old != new {
            changes(NodeId(at as u16 + 1), old, new, &mut lines);
        }
    }
    let news = after.network.in_transit().filter(|sent| !before.network.is_in_transit(sent));
    lines.extend(news.map(|sent| format!("sends {sent}{}", fate(sent))));
    lines.extend(violation_lines(after));
    lines
}

fn violation_lines<M: Machine>(world: &World<M>) -> Vec<String> {
    let text = world.broken.as_ref().map(|broken| format!("BROKEN: {broken}"));
    text.iter().flat_map(|text| text.lines()).map(str::to_owned).collect()
}

fn changes<M: Machine>(node: NodeId, old: &Node<M>, new: &Node<M>, lines: &mut Vec<String>) {
    // Compares numbers, because successive writes may have equal records.
    let unsynced = |before: &Write, write: &Write| before.unsynced == write.unsynced;
    let known = |write: &&Write| old.disk.unsynced.iter().any(|before| unsynced(before, write));
    let fresh = new.disk.unsynced.iter().filter(|write| !known(write));
    for record in fresh.flat_map(|write| &write.records) {
        lines.push(format!("{node} writes {record}"));
    }
    let (Some(was), Some(is)) = (&old.replica, &new.replica) else {
        if let Some(replica) = &new.replica {
            lines.push(format!("{node} has restarted: {}", Phase(replica)));
        }
        return;
    };
    let (from, to) = (Observed::of(was), Observed::of(is));
    if from.promised != to.promised {
        lines.push(format!("{node} promises {}", to.promised));
    }
    if (from.accepted_ballot, from.accepted) != (to.accepted_ballot, to.accepted) {
        let log = log_text(is, to.first, to.accepted);
        lines.push(format!("{node}'s log is [{log}] under {}", to.accepted_ballot));
    }
    if from.first != to.first {
        lines.push(format!("{node}'s log starts at {}", to.first));
    }
    if from.decided < to.decided && to.first <= from.decided {
        let entries = log_text(is, from.decided, to.decided);
        lines.push(format!("{node} decides {entries}"));
    } else if from.decided < to.decided {
        lines.push(format!("{node} installs a snapshot of {}", to.decided));
    }
    let suspected = was.status().suspects;
    let suspects = is.status().suspects;
    for peer in suspects.iter().filter(|peer| !suspected.contains(peer)) {
        lines.push(format!("{node} suspects {peer}"));
    }
    for peer in suspected.iter().filter(|peer| !suspects.contains(peer)) {
        lines.push(format!("{node} no longer suspects {peer}"));
    }
    if was.status().connected && !is.status().connected {
        lines.push(format!("{node} hears no majority, and takes no requests"));
    }
    if was.status().phase != is.status().phase {
        lines.push(format!("{node} is now {}", Phase(is)));
    }
}

/// Formats the role of a replica.
struct Phase<'a, M: Machine>(&'a Replica<M>);

impl<M: Machine> fmt::Display for Phase<'_, M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Status { phase, promised, .. } = self.0.status();
        match phase {
            "prepare" => write!(f, "preparing to lead {promised}"),
            "leader" => write!(f, "leader of {promised}"),
            "recover" => write!(f, "recovering"),
            _ if promised == Ballot::NONE => write!(f, "a follower"),
            _ => write!(f, "a follower of {promised}"),
        }
    }
}

/// Describes a path: each action with its effects.
pub(crate) fn describe_path<'a, M: Machine + 'a>(
    path: impl Iterator<Item = (&'a World<M>, Option<&'a (impl fmt::Display + 'a)>)> + Clone,
) -> Vec<String> {
    // The fixed steps before a search may already violate a property.
    let mut lines =
        path.clone().next().map(|(first, _)| violation_lines(first)).unwrap_or_default();
    let fate = |envelope: &Shared<Envelope>| {
        let has_arrived =
            |world: &World<M>| world.network.get(envelope).is_some_and(|sent| sent.arrived);
        if path.clone().any(|(world, _)| has_arrived(world)) { "" } else { " (does not arrive)" }
    };
    let steps = path.clone().zip(path.clone().skip(1)).zip(1..);
    for (((before, action), (after, _)), number) in steps {
        let action = action.expect("only the last state has no action");
        lines.push(format!("{number:>3}. {action}"));
        lines.extend(
            effects_with(before, after, fate).into_iter().map(|effect| format!("       {effect}")),
        );
    }
    lines
}

/// Returns the action after `path[step]` as an event of a diagram with one line for each node.
pub(crate) fn event<'a, M: Machine + 'a>(
    action: &Action,
    step: usize,
    path: impl Fn(usize) -> &'a World<M>,
) -> Event {
    let line = |node: NodeId| usize::from(node.0) - 1;
    let (from, label) = match action {
        Action::Deliver(envelope) => {
            let sent = (0..=step).find(|at| path(*at).network.get(envelope).is_some());
            (Some((line(envelope.from), sent.unwrap_or(step))), envelope.message.to_string())
        }
        other => (None, other.to_string()),
    };
    Event { line: action.node().map_or(0, line), from, label }
}
