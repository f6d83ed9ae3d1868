//! Records the steps of a run: always as a hash, and as text on request.

use super::client::written;
use super::link::request_name;
use crate::hash::WordHasher;
use quorate_core::kv::{Command, Operation, Store};
use quorate_core::oracle::entry_text;
use quorate_core::protocol::invariants::Observed;
use quorate_core::protocol::{
    Ballot, Body, Entries, Envelope, Index, Input, Message, NodeId, Record, Replica, Request,
    Suspicion, Timer,
};
use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::Range;

/// The steps of a run.
#[derive(Clone, Default)]
pub(super) struct Trace {
    hasher: WordHasher,
    /// None unless the text was requested.
    lines: Option<Vec<Line>>,
}

#[derive(Clone)]
pub(crate) struct Line {
    pub at_us: u64,
    pub subject: Subject,
    pub text: String,
    /// Whether this is the input of a replica, and not one of its effects.
    pub is_input: bool,
}

/// What a line is about.
#[derive(Clone, PartialEq)]
pub(crate) enum Subject {
    /// Heartbeats, timers and completed syncs.
    Routine,
    /// A fault, an action of the operator, or the start of a node.
    Fault,
    /// The cluster is formatted again, so indexes and ballots start from zero.
    NewCluster,
    Client,
    /// A copy of a write, a reply to it, or the outcome of an operation: with its key and its value.
    Key(u8, Option<u64>),
    /// A message or a record that starts or ends a leadership.
    Election(Ballot),
    /// A node starts to prepare or to lead.
    Leadership(Ballot),
    /// A node suspects a peer, or trusts it again.
    Suspicion,
    /// The confirmation of a leadership for reads.
    Confirmation(Ballot),
    /// Entries that are sent or written, with the index of the first.
    Entries(Ballot, Index, Entries),
    /// Entries that are requested, decided, or covered by a snapshot.
    Indexes(Ballot, Range<Index>),
    /// The number of entries that a node acknowledges.
    Accepted(Ballot, NodeId, Index),
}

impl Trace {
    /// `has_text`: whether to record lines.
    pub(super) fn new(has_text: bool) -> Trace {
        Trace { lines: has_text.then(Vec::new), ..Trace::default() }
    }

    /// Records an input of the replica at a position.
    pub(super) fn input(&mut self, at_us: u64, at: usize, input: &Input<'_>) {
        (at_us, at).hash(&mut self.hasher);
        input.hash(&mut self.hasher);
        if let Some(lines) = &mut self.lines {
            let (subject, text) = describe(NodeId(at as u16 + 1), input);
            lines.push(Line { at_us, subject, text, is_input: true });
        }
    }

    /// Records what a step has changed. `elected`: the ballot that the node has started to lead.
    pub(super) fn changes(
        &mut self,
        at_us: u64,
        node: NodeId,
        (before, after): (Observed, Observed),
        elected: Option<Ballot>,
    ) {
        let promised = after.promised;
        if before.promised != promised && promised.node == node {
            self.note(at_us, Subject::Leadership(promised), || {
                format!("{node} prepares {promised}")
            });
        }
        if let Some(ballot) = elected {
            self.note(at_us, Subject::Leadership(ballot), || format!("{node} leads {ballot}"));
        }
        if before.decided < after.decided {
            let subject = Subject::Indexes(after.accepted_ballot, before.decided..after.decided);
            self.note(at_us, subject, || {
                format!("{node} decides {}..{}", before.decided, after.decided)
            });
        }
    }

    /// Records the suspicions that a step of `replica` has changed, with the timeouts of their detectors.
    pub(super) fn suspicions(
        &mut self,
        at_us: u64,
        replica: &Replica<Store>,
        changed: &[Suspicion],
    ) {
        let node = replica.config().node;
        for &Suspicion { peer, suspected } in changed {
            self.note(at_us, Subject::Suspicion, || {
                let verb = if suspected { "suspects" } else { "trusts" };
                let timer = replica.peer_timers().find(|timer| timer.peer == peer);
                let ticks = timer.map_or(0, |timer| timer.timeout_ticks);
                format!("{node} {verb} {peer}, with a timeout of {ticks} ticks")
            });
        }
    }

    /// Records that a node starts to write `records`.
    pub(super) fn write(&mut self, at_us: u64, node: NodeId, records: &[Record]) {
        self.note_records(at_us, records, |record| format!("{node} writes {record}"));
    }

    /// Records that `records` have become durable.
    pub(super) fn sync(&mut self, at_us: u64, node: NodeId, records: &[Record]) {
        self.note_records(at_us, records, |record| format!("{node} has synced {record}"));
    }

    fn note_records(&mut self, at_us: u64, records: &[Record], text: impl Fn(&Record) -> String) {
        if self.lines.is_some() {
            for record in records {
                self.note(at_us, subject_of_record(record), || text(record));
            }
        }
    }

    /// Records a line of text.
    pub(super) fn note(&mut self, at_us: u64, subject: Subject, text: impl FnOnce() -> String) {
        if let Some(lines) = &mut self.lines {
            lines.push(Line { at_us, subject, text: text(), is_input: false });
        }
    }

    /// Continues with the hash of a discarded copy of the run. Its lines do not lead to the later steps.
    pub(super) fn take_hash(&mut self, copy: &Trace) {
        self.hasher = copy.hasher;
    }

    /// A hash of all inputs of all replicas: the same for the same run, in every build.
    pub(super) fn hash(&self) -> u64 {
        self.hasher.finish()
    }

    /// All lines, in order; none unless they were requested.
    pub(super) fn into_lines(self) -> Vec<Line> {
        self.lines.unwrap_or_default()
    }
}

impl fmt::Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:>10.3} ms  {}", self.at_us as f64 / 1000.0, self.text)
    }
}

fn describe(node: NodeId, input: &Input<'_>) -> (Subject, String) {
    match input {
        Input::Message(envelope) => (subject_of_message(envelope), envelope.to_string()),
        Input::Timeout(Timer::Heartbeat) => (Subject::Routine, format!("{node} sends heartbeats")),
        Input::Timeout(Timer::Retransmit) => {
            (Subject::Routine, format!("{node}'s retransmission timer fires"))
        }
        Input::Synced(_) => (Subject::Routine, format!("{node} checks what is on its disk")),
        Input::SnapshotSaved { index, .. } => {
            (Subject::Routine, format!("{node}'s snapshot of {index} is on disk"))
        }
        Input::Change(roster) => (Subject::Fault, format!("{node} changes to {roster}")),
        Input::HandOver(None) => (Subject::Fault, format!("{node} is drained")),
        Input::HandOver(Some(to)) => (Subject::Fault, format!("{node} hands over to {to}")),
        Input::Request(Request { number, body, .. }) => {
            let (client, number) = request_name(*number);
            if let Body::Write(entry) = body
                && let Ok(command) = Command::decode(entry)
                && let Some((key, value)) = written(&command)
            {
                let verb = if matches!(command.operation, Operation::Cas { .. }) {
                    "swaps"
                } else {
                    "sets"
                };
                let ticket = format!("{}#{}", command.session, command.number);
                return (
                    Subject::Key(key, value),
                    format!("c{client} -> {node} #{number} {ticket} {verb} key {key} to {value:?}"),
                );
            }
            let request = match body {
                Body::Read(key) => format!("get {}", key.escape_ascii()),
                Body::Write(entry) => entry_text::<Store>(entry),
            };
            (Subject::Client, format!("c{client} -> {node} #{number} {request}"))
        }
    }
}

fn subject_of_message(envelope: &Envelope) -> Subject {
    match envelope.message {
        Message::Promise(report) | Message::Hello(report)
            if report.accepted_ballot == report.promised =>
        {
            Subject::Accepted(report.promised, envelope.from, report.accepted)
        }
        Message::Promise(report) | Message::Hello(report) => Subject::Election(report.promised),
        Message::Prepare { ballot }
        | Message::Nack { promised: ballot }
        | Message::AcceptSync { ballot, .. }
        | Message::Lead { ballot, .. } => Subject::Election(ballot),
        Message::Accept { ballot, index, ref entries, .. }
        | Message::Pulled { ballot, index, ref entries, .. } => {
            Subject::Entries(ballot, index, entries.clone())
        }
        Message::Accepted { ballot, accepted } => {
            Subject::Accepted(ballot, envelope.from, accepted)
        }
        Message::Pull { ballot, from, end, .. } => Subject::Indexes(ballot, from..end),
        Message::SnapshotPiece { accepted_ballot, index, offset: 0, .. } => {
            Subject::Indexes(accepted_ballot, Index::ZERO..index)
        }
        Message::Confirm { ballot, .. } | Message::Confirmed { ballot, .. } => {
            Subject::Confirmation(ballot)
        }
        Message::Decide { .. }
        | Message::SnapshotPull { .. }
        | Message::SnapshotPiece { .. }
        | Message::HeartbeatRequest { .. }
        | Message::HeartbeatReply { .. } => Subject::Routine,
    }
}

fn subject_of_record(record: &Record) -> Subject {
    match *record {
        Record::Append { ballot, index, ref entries } => {
            Subject::Entries(ballot, index, entries.clone())
        }
        Record::Promise(ballot) | Record::Sync { ballot, .. } => Subject::Election(ballot),
        Record::Created { .. } | Record::Boot(_) | Record::Decided(_) | Record::Trim { .. } => {
            Subject::Routine
        }
    }
}
