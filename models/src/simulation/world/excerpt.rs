//! Selects the lines of a trace that explain a violation.

use super::trace::{Line, Subject};
use quorate_core::kv::Store;
use quorate_core::oracle::entry_text;
use quorate_core::protocol::{Ballot, Index};
use quorate_terminal::counted;
use std::collections::BTreeSet;

/// What a violation is about, as far as that is known.
#[derive(Clone, Copy, Default)]
pub(super) struct Dispute {
    pub entry: Option<Index>,
    pub ballot: Option<Ballot>,
    pub key: Option<u8>,
    /// The value of that key that was written twice, or that the last operation of the counterexample has read.
    pub value: Option<u64>,
    /// The end of the last operation in the counterexample, if the clients' history is invalid.
    pub until_us: Option<u64>,
}

const LINES_MAX: usize = 60;
/// Of a longer excerpt, the number of first lines that stay. They show where the entry or ballot came from.
const FIRST_LINES: usize = 20;
/// The number of lines if nothing is disputed.
const LAST_LINES: usize = 20;

/// Returns a heading, and the lines that concern the dispute. The last step is always among them.
pub(super) fn excerpt(trace: &[Line], dispute: Dispute) -> Vec<String> {
    let end = trace
        .partition_point(|line| dispute.until_us.is_none_or(|until_us| line.at_us <= until_us));
    let start = trace[..end].iter().rposition(|line| line.subject == Subject::NewCluster);
    let trace = &trace[start.unwrap_or(0)..end];
    if let Some(key) = dispute.key {
        return about_key(trace, key, dispute);
    }
    let (earlier, last_step) =
        trace.split_at(trace.iter().rposition(|line| line.is_input).unwrap_or(0));

    let (heading, mut selected) = match (dispute.entry, dispute.ballot) {
        (Some(entry), _) => (
            format!(
                "the steps that concern entry {entry}, with any elections and faults between them:"
            ),
            about_entry(earlier, entry),
        ),
        (None, Some(ballot)) => (
            format!("the steps that concern {ballot}, with any faults between them:"),
            about_ballot(earlier, ballot),
        ),
        (None, None) => {
            let mut lines: Vec<&Line> =
                earlier.iter().filter(|line| line.subject != Subject::Routine).collect();
            lines.drain(
                ..(lines.len() + last_step.len()).saturating_sub(LAST_LINES).min(lines.len()),
            );
            (String::from("the last steps, without heartbeats and timers:"), lines)
        }
    };
    selected.extend(last_step);

    let mut lines: Vec<String> =
        selected.iter().map(|line| with_entry(line, dispute.entry)).collect();
    if lines.len() > LINES_MAX {
        let omitted = lines.len() - LINES_MAX;
        let gap = format!("{:>13}  ({} omitted)", "...", counted(omitted as u64, "line"));
        lines.splice(FIRST_LINES..FIRST_LINES + omitted, [gap]);
    }
    lines.insert(0, heading);
    lines
}

/// All lines of the disputed value, and the latest others of its key.
fn about_key(trace: &[Line], key: u8, dispute: Dispute) -> Vec<String> {
    let is_disputed =
        |line: &Line| dispute.value.is_some() && line.subject == Subject::Key(key, dispute.value);
    let last = trace.iter().rposition(is_disputed);
    let end =
        if dispute.until_us.is_some() { trace.len() } else { last.map_or(0, |last| last + 1) };
    let mut room = LINES_MAX.saturating_sub(trace.iter().filter(|line| is_disputed(line)).count());
    let mut lines = Vec::new();
    for line in trace[..end].iter().rev() {
        let is_related = matches!(line.subject, Subject::Key(other, _) if other == key)
            || line.subject == Subject::Fault;
        if is_disputed(line) {
            lines.push(format!("{line}  <--"));
        } else if is_related && room > 0 {
            room -= 1;
            lines.push(line.to_string());
        }
    }
    lines.push(format!("the steps that concern key {key}, with any faults between them; <-- marks the disputed value:"));
    lines.reverse();
    lines
}

/// Starts where the entry first appears. Omits repetitions, and all but the first acknowledgement of a node.
fn about_entry(trace: &[Line], entry: Index) -> Vec<&Line> {
    let start = trace.iter().position(|line| content(line, entry).is_some()).unwrap_or(0);
    let mut texts = BTreeSet::new();
    let mut acknowledgements = BTreeSet::new();
    let mut lines: Vec<&Line> = trace[start..].iter().collect();
    lines.retain(|line| match &line.subject {
        Subject::Fault => true,
        Subject::Election(_) | Subject::Leadership(_) => texts.insert(&line.text),
        Subject::Entries(..) => content(line, entry).is_some() && texts.insert(&line.text),
        Subject::Indexes(_, indexes) => indexes.contains(&entry) && texts.insert(&line.text),
        Subject::Accepted(ballot, node, end) => {
            entry < *end && acknowledgements.insert((ballot, node))
        }
        Subject::Routine
        | Subject::Suspicion
        | Subject::NewCluster
        | Subject::Client
        | Subject::Key(..)
        | Subject::Confirmation(_) => false,
    });
    lines
}

/// Starts where the ballot first appears.
fn about_ballot(trace: &[Line], ballot: Ballot) -> Vec<&Line> {
    let has_ballot = |line: &Line| match line.subject {
        Subject::Election(other)
        | Subject::Leadership(other)
        | Subject::Confirmation(other)
        | Subject::Entries(other, ..)
        | Subject::Indexes(other, _)
        | Subject::Accepted(other, ..) => other == ballot,
        Subject::Routine
        | Subject::Fault
        | Subject::Suspicion
        | Subject::NewCluster
        | Subject::Client
        | Subject::Key(..) => false,
    };
    let start = trace.iter().position(has_ballot).unwrap_or(0);
    trace[start..]
        .iter()
        .filter(|line| has_ballot(line) || line.subject == Subject::Fault)
        .collect()
}

/// The bytes of `entry`, if the line sends or writes it.
fn content(line: &Line, entry: Index) -> Option<&[u8]> {
    let Subject::Entries(_, first, entries) = &line.subject else { return None };
    entries.iter().nth(entry.0.checked_sub(first.0)? as usize)
}

fn with_entry(line: &Line, entry: Option<Index>) -> String {
    match entry.and_then(|entry| content(line, entry)) {
        Some(bytes) => format!("{line}  [{}]", entry_text::<Store>(bytes)),
        None => line.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::simulation::world::trace::Trace;
    use quorate_core::protocol::{
        DiskId, Entries, Envelope, GroupId, Input, Message, NodeId, Record, Timer,
    };

    fn ballot(round: u64) -> Ballot {
        Ballot { round, priority: 0, node: NodeId(1) }
    }

    /// n1 writes 1,000 entries under one ballot, and n2 acknowledges each. Then n1 crashes and is elected again.
    fn long_trace() -> Vec<Line> {
        let mut trace = Trace::new(true);
        for index in 0..1000 {
            let entries = Entries::of([format!("v{index}").as_bytes()]);
            trace.write(
                index,
                NodeId(1),
                &[Record::Append { ballot: ballot(1), index: Index(index), entries }],
            );
            let message = Message::Accepted { ballot: ballot(1), accepted: Index(index + 1) };
            let envelope = Envelope {
                group: GroupId(0),
                from: NodeId(2),
                disk: DiskId::FOUNDER,
                to: NodeId(1),
                message,
            };
            trace.input(index, 0, &Input::Message(envelope));
            trace.input(index, 1, &Input::Timeout(Timer::Heartbeat));
        }
        trace.note(1000, Subject::Fault, || String::from("n1 crashes"));
        trace.write(1001, NodeId(1), &[Record::Promise(ballot(2))]);
        trace.input(1002, 0, &Input::Timeout(Timer::Heartbeat));
        trace.into_lines()
    }

    fn texts(dispute: Dispute) -> Vec<String> {
        excerpt(&long_trace(), dispute)[1..].iter().map(|line| line[15..].to_owned()).collect()
    }

    #[test]
    fn disputed_entry_is_followed_from_its_first_write() {
        let expected = [
            "n1 writes append 7..8 under b1.1  [v7]",
            "n2 -> n1 accepted b1.1 ..8",
            "n1 crashes",
            "n1 writes promise b2.1",
            "n1 sends heartbeats",
        ];
        assert_eq!(texts(Dispute { entry: Some(Index(7)), ..Dispute::default() }), expected);
    }

    #[test]
    fn disputed_ballot_keeps_its_first_and_last_steps() {
        let lines = texts(Dispute { ballot: Some(ballot(1)), ..Dispute::default() });
        assert_eq!(lines[0], "n1 writes append 0..1 under b1.1");
        assert_eq!(lines[FIRST_LINES], "(1942 lines omitted)");
        assert_eq!(lines[LINES_MAX - 1..], ["n1 crashes", "n1 sends heartbeats"]);
    }

    #[test]
    fn invalid_history_shows_the_steps_before_its_end() {
        let lines = texts(Dispute { until_us: Some(99), ..Dispute::default() });
        assert_eq!(
            lines[LAST_LINES - 2..],
            ["n2 -> n1 accepted b1.1 ..100", "n2 sends heartbeats"]
        );
        assert_eq!(lines.iter().filter(|line| line.contains("heartbeats")).count(), 1);
    }
}
