//! Explains violations: one sentence, then the operations of the counterexample as a drawing.
//!
//! ```text
//! key k7: stale read: process 4's `read k7` returned a, although it was invoked 210 ms after
//! process 2's `write k7 b` had completed
//! ```
//!
//! If several violations have the same cause, the output shows one of them and counts the others;
//! `--json` lists more of them.

use std::fmt;

#[doc(hidden)]
pub use self::missed_write::narrow_to_missed_writes;
use crate::history::objects::{Data, Done};
use crate::history::{
    Action, Events, History, KeyHistory, ObjectHistory, Operation, Rank, Seen, Shown, Value,
};
use crate::linearizability::spec::{observed, written};
use crate::linearizability::{Cause, Violation};
use crate::objects;

pub(crate) mod cycles;
pub(crate) mod faults;
pub(crate) mod lost;
mod missed_write;
pub(crate) mod proof_of_data;
pub(crate) mod serial;
pub(crate) mod timeline;
pub mod transactions;

#[doc(hidden)]
pub use self::{
    cycles::{CycleInWords, EdgeInWords, keys},
    faults::{faults_around, faults_between},
    lost::LostCommits,
    proof_of_data::last_proof,
    serial::explain_impasse,
    timeline::{cells, prefix, row_ranks, shown, timeline},
};

/// Explains the violations of one key.
#[derive(Clone, Copy)]
pub struct Explainer<'a> {
    /// The history of all keys, which has the values, and the line and time of each event.
    pub history: &'a History,
    /// The key to describe, with its operations.
    pub key: &'a KeyHistory,
}

/// A violation of a register, in words.
#[derive(Clone, Debug)]
pub struct Words {
    /// The violation in one sentence.
    pub sentence: String,
    /// The operations that prove it.
    pub operations: Vec<objects::Row>,
    /// The index of the operation whose result contradicts the others.
    pub offending: usize,
}

impl<'a> Explainer<'a> {
    /// The start of a sentence about the key: `key k7: `. Empty if it has no name.
    pub fn name(&self) -> String {
        prefix(self.key.key.as_deref())
    }

    /// Explains `violation` in a sentence that starts with the key, and returns the operations that
    /// prove it.
    pub fn explain(&self, violation: &Violation) -> Words {
        let sentence = self.name() + &self.sentence(violation);
        let mut operations = self.rows(violation);
        if let Some(write) = self.failed_write(violation) {
            let Operation { process, invoke, complete, .. } = *write;
            let result = String::from("failed");
            operations.push(objects::Row {
                process,
                invoke,
                complete,
                call: self.call(write),
                result,
            });
        }
        Words { sentence, operations, offending: violation.offending }
    }

    /// Explains `violation` in one sentence, which starts with the name of its cause, such as
    /// `stale read`.
    pub fn sentence(&self, violation: &Violation) -> String {
        let cause = violation.cause.name().replace('-', " ");
        format!("{cause}: {}", self.reason(violation))
    }

    /// Formats an operation without its result: `cas k7 a b`.
    pub fn call(&self, operation: &Operation) -> String {
        let value = |value| self.value(value);
        let key = self.key.key.as_deref();
        let key = key.map_or(String::new(), |key| format!(" {}", Shown(Some(key))));
        match operation.action {
            Action::Read(_) => format!("read{key}"),
            Action::Write(Value::MISSING) => format!("delete{key}"),
            Action::Write(new) => format!("write{key} {}", value(new)),
            Action::Cas { old, new, .. } => format!("cas{key} {} {}", value(old), value(new)),
            Action::Append(tail) => format!("append{key} {}", value(tail)),
        }
    }

    /// Formats the result of an operation: the value that it returned, `ok`, or `?` if it is
    /// unknown.
    pub fn result(&self, operation: &Operation) -> String {
        match operation.action {
            _ if operation.is_indeterminate() => String::from("?"),
            Action::Read(value) => self.value(value).to_string(),
            Action::Write(_) | Action::Append(_) | Action::Cas { seen: Seen::Matched, .. } => {
                String::from("ok")
            }
            Action::Cas { seen: Seen::Current(value), .. } => {
                format!("mismatch: {}", self.value(value))
            }
            Action::Cas { old, seen: Seen::NotOld, .. } => {
                format!("mismatch: not {}", self.value(old))
            }
        }
    }

    fn reason(&self, violation: &Violation) -> String {
        let offending = &violation.evidence[violation.offending].operation;
        let saw = format!("{} {}", self.subject(offending), self.observation(offending));
        let conflicting = violation.conflicting.map(|index| &violation.evidence[index].operation);
        match (violation.cause, conflicting) {
            (Cause::Phantom, _) => format!("{saw}, which was never written"),
            (Cause::Aborted, _) => {
                let details = self
                    .failed_write(violation)
                    .map(|write| failure(&self.history.events, write.complete));
                let details = details.unwrap_or_default();
                format!("{saw}, although the write of that value was reported as failed{details}")
            }
            (Cause::FromTheFuture, Some(other)) => format!(
                "{saw}, {}before {}, {}, was invoked",
                duration(&self.history.events, offending.complete, other.invoke),
                self.subject(other),
                if observed(&offending.action) == written(&other.action) {
                    "which wrote it"
                } else if matches!(offending.action, Action::Cas { seen: Seen::NotOld, .. }) {
                    "which could have changed the key"
                } else {
                    "which led to it"
                }
            ),
            (Cause::WentBack | Cause::Stale, Some(other)) => {
                let loss = self.loss(violation);
                format!("{saw}, although {}{loss}", self.before(offending, other))
            }
            (Cause::LostWrite, Some(other)) => format!(
                "{} completed, but was lost: {}{saw}",
                self.subject(other),
                duration(&self.history.events, other.complete, offending.invoke)
                    .strip_suffix(' ')
                    .map_or(String::new(), |duration| format!("{duration} later, ")),
            ),
            (Cause::DoubleCas, Some(other)) => format!(
                "{} and {} both succeeded, so both replaced the same value: one update is lost",
                self.subject(other),
                self.subject(offending)
            ),
            (Cause::Contradiction, _) => format!("{saw}, which is the value that it expected"),
            (Cause::CasCycle, _) => String::from(
                "each of these compare-and-sets found the value that another one wrote, so none \
                 can have been the first",
            ),
            (Cause::Interleaved, Some(other)) => {
                format!(
                    "{saw}, although {}; neither value was written twice{}",
                    self.before(offending, other),
                    self.loss(violation)
                )
            }
            _ => format!("{saw}, but no order of these operations explains this result"),
        }
    }

    /// The failed write whose value an aborted read has returned.
    fn failed_write(&self, violation: &Violation) -> Option<&'a Operation> {
        if violation.cause != Cause::Aborted {
            return None;
        }
        let read = observed(&violation.evidence[violation.offending].operation.action);
        let has_value = |action| match action {
            Action::Write(value) | Action::Append(value) | Action::Cas { new: value, .. } => {
                read == Some(value)
            }
            Action::Read(_) => false,
        };
        let mut writes = self.history.events.failures.writes.iter();
        let found = writes.find(|(key, write)| {
            has_value(write.action) && self.history.keys[*key].key == self.key.key
        });
        found.map(|(_, write)| write)
    }

    /// The newer value that a stale read lacks, unless it may be merely late.
    #[doc(hidden)]
    pub fn lost_value(&self, violation: &Violation) -> Option<Value> {
        if !matches!(
            violation.cause,
            Cause::WentBack | Cause::Stale | Cause::Interleaved | Cause::LostWrite
        ) {
            return None;
        }
        let offending = &violation.evidence[violation.offending].operation;
        let newer = &violation.evidence[violation.conflicting?].operation;
        lost::registers::lost_value(self.history, self.key, offending, newer)
    }

    /// The end of a sentence that calls that value lost, if there is one.
    fn loss(&self, violation: &Violation) -> String {
        match self.lost_value(violation) {
            None => String::new(),
            Some(Value::MISSING) => String::from("; the delete was lost: the key came back"),
            Some(value) => format!(
                "; the write of {} was lost: no later operation found it",
                self.value(value)
            ),
        }
    }

    /// Describes `other`, which `offending` contradicts: ``it was invoked 210 ms after process 2's
    /// `write b` had completed``.
    fn before(&self, offending: &Operation, other: &Operation) -> String {
        let had = format!("{} had {}", self.subject(other), self.effect(other));
        if other.complete < offending.invoke {
            let duration = duration(&self.history.events, other.complete, offending.invoke);
            format!("it was invoked {duration}after {had}")
        } else {
            had
        }
    }

    fn subject(&self, operation: &Operation) -> String {
        let node = on_node(&self.history.events, operation.invoke, operation.complete);
        format!(
            "process {}'s `{}`{node}",
            self.history.events.who(operation.process),
            self.call(operation)
        )
    }

    /// Describes what an operation changed, as a participle.
    fn effect(&self, operation: &Operation) -> String {
        match operation.action {
            _ if operation.is_indeterminate() => String::from("taken effect"),
            Action::Cas { seen: Seen::Matched, .. } => String::from("succeeded"),
            _ => self.observation(operation),
        }
    }

    /// Describes what an operation returned, as a verb that is also a participle.
    fn observation(&self, operation: &Operation) -> String {
        match operation.action {
            Action::Read(value) => format!("returned {}", self.value(value)),
            Action::Write(_) | Action::Append(_) => String::from("completed"),
            Action::Cas { old: value, seen: Seen::Matched, .. }
            | Action::Cas { seen: Seen::Current(value), .. } => {
                format!("found {}", self.value(value))
            }
            Action::Cas { seen: Seen::NotOld, .. } => String::from("found another value"),
        }
    }

    fn value(&self, value: Value) -> Shown<'a> {
        self.history.values.shown(value)
    }
}

/// Adds the failed add or enqueue to the explanation of an aborted read of an object.
#[doc(hidden)]
pub fn add_failed_insertion(
    history: &History,
    object: &ObjectHistory,
    found: &crate::objects::Violation,
) -> objects::Violation {
    let mut violation = found.clone();
    let explain = |failed: &Operation<Done>| {
        let Data::One(value) = failed.action.data else { return None };
        let function = failed.action.function.name();
        if found.failed_element != Some(value) {
            return None;
        }
        let value = history.values.shown(value);

        let Operation { process, invoke, .. } = *failed;
        let mut completions = history.events.failures.of_objects.iter();
        let (_, complete) =
            *completions.find(|(other, rank)| *other == process && *rank > invoke)?;
        let call = format!("{function} {value}");
        Some(objects::Row { process, invoke, complete, call, result: String::from("failed") })
    };
    if let Some(row) = object.failed.iter().find_map(explain) {
        violation.sentence += &failure(&history.events, row.complete);
        violation.operations.push(row);
    }
    violation
}

/// The end of a sentence about an operation that has failed at `complete`, and yet had an effect.
fn failure(events: &Events, complete: Rank) -> String {
    let line = events.line(complete).map(|line| format!(" in line {line}"));
    let error = events.failures.error(complete);
    let error = error.map(|error| format!(", with the error {}", Shown(Some(error.as_bytes()))));
    format!(
        "{}{}. Only an operation that certainly had no effect is `fail`; an indeterminate one, as after a timeout, \
         is `info`",
        line.unwrap_or_default(),
        error.unwrap_or_default()
    )
}

/// The node that served an operation, as in ` on n2`. Empty if it was not recorded.
fn on_node(events: &Events, invoke: Rank, complete: Rank) -> String {
    events.node(invoke, complete).map_or(String::new(), |node| format!(" on {node}"))
}

/// The time between two events, followed by a space. Empty if it was not recorded.
fn duration(events: &Events, from: Rank, to: Rank) -> String {
    match (events.time(from), events.time(to)) {
        (Some(from), Some(to)) if to >= from && events.has_unit() => {
            format!("{} ", Duration(i128::from(to) - i128::from(from)))
        }
        _ => String::new(),
    }
}

/// A time in nanoseconds, printed in a suitable unit. The difference of two recorded times may need
/// more than 64 bits.
pub struct Duration(pub i128);

impl fmt::Display for Duration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ns = self.0;
        match ns.unsigned_abs() {
            0..1_000 => write!(f, "{ns} ns"),
            1_000..1_000_000 => write!(f, "{} µs", ns / 1_000),
            1_000_000..10_000_000 => write!(f, "{:.1} ms", ns as f64 / 1e6),
            10_000_000..10_000_000_000 => write!(f, "{} ms", ns / 1_000_000),
            _ => write!(f, "{} s", ns / 1_000_000_000),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::{self, Pairing};
    use crate::linearizability::Evidence;
    use crate::row::Row;

    /// A history with keys, and 1.5 ms between events.
    fn history(events: &[&str]) -> History {
        let lines = events.iter().enumerate().map(|(index, event)| {
            let [process, kind, f, value] = event.splitn(4, ' ').collect::<Vec<_>>()[..] else {
                panic!("{event}: expected process, type, f and value");
            };
            let time = index * 1_500_000;
            format!("{{:process {process} :type :{kind} :f :{f} :value {value} :time {time}}}\n")
        });
        let text: String = lines.collect();
        history::read(text.as_bytes(), None, &Pairing::default()).expect("it is a history")
    }

    /// Explains a counterexample that consists of all operations. `offending` and `conflicting` are
    /// indexes.
    fn sentence(
        events: &[&str],
        cause: Cause,
        offending: usize,
        conflicting: Option<usize>,
    ) -> String {
        let history = history(events);
        let key = &history.keys[0];
        let plain = |&operation| Evidence { operation, counts_as: operation, shown_by: None };
        let evidence = key.operations.iter().map(plain).collect();
        Explainer { history: &history, key }.sentence(&Violation {
            cause,
            evidence,
            offending,
            conflicting,
        })
    }

    const WRITE_A: [&str; 2] = ["0 invoke write [\"k\" \"a\"]", "0 ok write [\"k\" \"a\"]"];
    const WRITE_B: [&str; 2] = ["2 invoke write [\"k\" \"b\"]", "2 ok write [\"k\" \"b\"]"];
    const READ_A: [&str; 2] = ["4 invoke read [\"k\" nil]", "4 ok read [\"k\" \"a\"]"];
    const READ_B: [&str; 2] = ["5 invoke read [\"k\" nil]", "5 ok read [\"k\" \"b\"]"];
    const A_TO_B: [&str; 2] =
        ["6 invoke cas [\"k\" [\"a\" \"b\"]]", "6 ok cas [\"k\" [\"a\" \"b\"]]"];
    const A_TO_C: [&str; 2] =
        ["7 invoke cas [\"k\" [\"a\" \"c\"]]", "7 ok cas [\"k\" [\"a\" \"c\"]]"];

    #[test]
    fn every_cause_has_its_sentence() {
        assert_eq!(
            sentence(&READ_A, Cause::Phantom, 0, None),
            "phantom: process 4's `read k` returned a, which was never written"
        );
        assert_eq!(
            sentence(&READ_A, Cause::Aborted, 0, None),
            "aborted read: process 4's `read k` returned a, although the write of that value was \
             reported as failed"
        );
        assert_eq!(
            sentence(&[READ_A, WRITE_A].concat(), Cause::FromTheFuture, 0, Some(1)),
            "read from the future: process 4's `read k` returned a, 1.5 ms before process 0's \
             `write k a`, which wrote it, was invoked"
        );
        assert_eq!(
            sentence(&[A_TO_B, READ_B, READ_A].concat(), Cause::WentBack, 2, Some(1)),
            "went back: process 4's `read k` returned a, although it was invoked 1.5 ms after \
             process 5's `read k` had returned b"
        );
        assert_eq!(
            sentence(&[READ_B, WRITE_A, A_TO_B].concat(), Cause::FromTheFuture, 0, Some(1)),
            "read from the future: process 5's `read k` returned b, 1.5 ms before process 0's \
             `write k a`, which led to it, was invoked"
        );
        assert_eq!(
            sentence(&[A_TO_B, READ_A].concat(), Cause::WentBack, 1, Some(0)),
            "went back: process 4's `read k` returned a, although it was invoked 1.5 ms after \
             process 6's `cas k a b` had succeeded"
        );
        assert_eq!(
            sentence(&[WRITE_A, WRITE_B, READ_A].concat(), Cause::Stale, 2, Some(1)),
            "stale read: process 4's `read k` returned a, although it was invoked 1.5 ms after \
             process 2's `write k b` had completed"
        );
        assert_eq!(
            sentence(&[WRITE_A, WRITE_B, A_TO_C].concat(), Cause::LostWrite, 2, Some(1)),
            "lost write: process 2's `write k b` completed, but was lost: 1.5 ms later, process \
             7's `cas k a c` found a"
        );
        assert_eq!(
            sentence(&[WRITE_A, A_TO_B, A_TO_C].concat(), Cause::DoubleCas, 2, Some(1)),
            "double cas: process 6's `cas k a b` and process 7's `cas k a c` both succeeded, so \
             both replaced the same value: one update is lost"
        );
        assert_eq!(
            sentence(&[READ_A, READ_B, READ_A].concat(), Cause::Interleaved, 2, Some(1)),
            "interleaved: process 4's `read k` returned a, although it was invoked 1.5 ms after \
             process 5's `read k` had returned b; neither value was written twice"
        );
        assert_eq!(
            sentence(&[READ_A, READ_B].concat(), Cause::NoOrder, 1, None),
            "no order: process 5's `read k` returned b, but no order of these operations explains \
             this result"
        );
    }

    #[test]
    fn observed_indeterminate_write_is_said_to_have_taken_effect() {
        let text = sentence(&[&WRITE_A[..1], &READ_A].concat(), Cause::Stale, 1, Some(0));
        assert!(text.ends_with("although process 0's `write k a` had taken effect"), "{text}");
    }

    #[test]
    fn faults_around_the_counterexample_are_found() {
        let fault = |what: &'static str| [what];
        let events = [
            &fault(":nemesis info kill 1")[..],
            &fault(":nemesis info cut 1"),
            &WRITE_A,
            &fault(":nemesis info heal nil"),
            &READ_B,
            &fault(":nemesis info later nil"),
        ];
        let history = history(&events.concat());
        let rows =
            history.keys[0].operations.iter().map(|&Operation { invoke, complete, .. }| Row {
                process: 0,
                invoke,
                complete,
                call: String::new(),
                result: String::new(),
            });
        let faults = faults::faults_around(&history, &rows.collect::<Vec<Row>>());
        let faults: Vec<&str> = faults.iter().map(|event| &*event.what).collect();
        assert_eq!(faults, ["cut 1", "heal"]);
    }

    #[test]
    fn sentence_names_the_node_of_each_operation() {
        let on = |events: [&str; 2], nodes: [&str; 2]| {
            [0, 1].map(|at| format!("{} :node {}", events[at], nodes[at]))
        };
        // The read was redirected.
        let (write, read) = (on(WRITE_B, ["1", "nil"]), on(READ_A, ["1", ":east"]));
        let events = [&WRITE_A[..], &[&write[0], &write[1], &read[0], &read[1]]].concat();
        assert_eq!(
            sentence(&events, Cause::Stale, 2, Some(1)),
            "stale read: process 4's `read k` on east returned a, although it was invoked 1.5 ms \
             after process 2's `write k b` on n1 had completed"
        );
    }

    #[test]
    fn durations_are_printed_in_a_suitable_unit() {
        let text = |ns| Duration(ns).to_string();
        assert_eq!(text(999), "999 ns");
        assert_eq!(text(1_500_000), "1.5 ms");
        assert_eq!(text(210_000_000), "210 ms");
        assert_eq!(text(12_345_000), "12 ms");
        assert_eq!(text(61_000_000_000), "61 s");
    }
}
