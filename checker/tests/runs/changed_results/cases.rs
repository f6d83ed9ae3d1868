//! Draws correct histories, and changes one result in each.

use std::collections::BTreeMap;
use std::mem::discriminant;

use fastrand::Rng;
use serde_json::{Value as Json, json};

use super::reference::{Call, Object, Outcome, State};

/// Enough histories that each seed finds every kind of change.
const HISTORIES: usize = 200;

/// No history has a process or a value with this number.
const STRANGER: u64 = 99;

/// The objects of all workloads. A lock comes with and without tokens.
pub(super) const WORKLOADS: [(&str, Object); 20] = [
    ("register", Object::Register),
    ("set", Object::Set),
    ("append", Object::List),
    ("rw-register", Object::TransactionalRegister),
    ("counter", Object::Counter),
    ("queue", Object::Queue),
    ("bank", Object::Bank),
    ("lock", Object::Lock),
    ("lock", Object::FencedLock),
    ("watch", Object::Watch),
    ("lin-kv", Object::Register),
    ("echo", Object::Echo),
    ("unique-ids", Object::Ids),
    ("broadcast", Object::EventualSet { add: "broadcast" }),
    ("g-set", Object::EventualSet { add: "add" }),
    ("g-counter", Object::EventualCounter),
    ("pn-counter", Object::EventualCounter),
    ("kafka", Object::Log),
    ("txn-list-append", Object::List),
    ("txn-rw-register", Object::TransactionalRegister),
];

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Change {
    /// The call finds a key that lacks the latest write.
    Stale,
    /// It finds a key that was never written.
    Empty,
    /// It finds a write that no client has made.
    Invented,
    /// It finds the latest write applied twice.
    Repeated,
    /// It finds the latest two writes in the wrong order.
    Reordered,
    /// The call takes effect, but the reply is a failure without a result.
    BareFailure,
    /// The reply has `false` in place of the result.
    WrongValue,
    /// The reply has a `type` that the protocol lacks.
    WrongType,
}

/// What a client learns from a `cas` that finds another value.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Detail {
    Value,
    WhetherMissing,
    Nothing,
}

/// A history with one changed result.
#[derive(Debug)]
pub(super) struct Case {
    /// The calls with the outcomes that the system gives.
    pub history: Vec<(Call, Outcome)>,
    /// The position of the changed call.
    pub at: usize,
    pub change: Change,
    /// The calls that put a spare key into the state which the changed call finds.
    pub secret_calls: Vec<Call>,
    /// Whether the changed call also takes effect on the key of the history.
    pub takes_effect: bool,
    /// The verdict of the reference.
    pub is_legal: bool,
}

/// The properties of a client that decide which cases it has.
pub(super) struct Shape {
    pub has_numbers: bool,
    pub has_deletes: bool,
    pub detail: Detail,
    /// Whether the test writes the replies.
    pub is_puppet: bool,
}

impl Change {
    const OF_STATES: [Change; 5] =
        [Change::Stale, Change::Empty, Change::Invented, Change::Repeated, Change::Reordered];
    const OF_REPLIES: [Change; 3] = [Change::BareFailure, Change::WrongValue, Change::WrongType];

    pub(super) fn is_malformed(self) -> bool {
        matches!(self, Change::WrongValue | Change::WrongType)
    }
}

impl Case {
    /// The function of the changed call. A final read has stricter rules than others.
    pub(super) fn function(&self) -> &'static str {
        let (call, _) = &self.history[self.at];
        if call.is_final { "final" } else { call.function }
    }
}

impl Shape {
    /// Returns one case for each function, change, type of outcome and verdict that occur together.
    pub(super) fn cases(&self, object: Object, random: &mut Rng) -> Vec<Case> {
        let of_replies = if self.is_puppet { &Change::OF_REPLIES[..] } else { &[] };
        let mut cases = BTreeMap::new();
        for _ in 0..HISTORIES {
            let calls = object.draw(random, self.value(), self.has_deletes);
            for at in 0..calls.len() {
                for &change in Change::OF_STATES.iter().chain(of_replies) {
                    let Some((case, correct)) = self.case(object, &calls, at, change) else {
                        continue;
                    };
                    let types = [&correct, &case.history[at].1].map(discriminant);
                    let class = (case.function(), change, format!("{types:?}"), case.is_legal);
                    cases.entry(class).or_insert(case);
                }
            }
        }
        cases.into_values().collect()
    }

    /// Returns the case with the correct outcome of its changed call. `None` if the change does not apply.
    fn case(
        &self,
        object: Object,
        calls: &[Call],
        at: usize,
        change: Change,
    ) -> Option<(Case, Outcome)> {
        let mut state = State::new();
        let mut history = Vec::new();
        let mut writes = Vec::new();
        for call in &calls[..at] {
            let before = state.clone();
            history.push((call.clone(), self.reported(object.apply(&mut state, call)?)));
            if state != before {
                writes.push(call.clone());
            }
        }

        let call = &calls[at];
        let correct = self.reported(object.apply(&mut state.clone(), call)?);
        let mut secret_calls = Vec::new();
        let changed = if Change::OF_STATES.contains(&change) {
            let mut secret = State::new();
            secret_calls = self.change_writes(object, writes, change)?;
            secret_calls.retain(|call| object.apply(&mut secret, call).is_some());
            Some(self.reported(object.apply(&mut secret, call)?)).filter(|new| *new != correct)?
        } else if !matches!(correct, Outcome::Ok(_)) {
            return None;
        } else if change != Change::BareFailure {
            correct.clone()
        } else if call.function == "acquire" || call.is_final {
            // No client releases such a lock, and a run repeats such a read.
            return None;
        } else {
            Outcome::Failed
        };

        // A system that wrongly refuses a call leaves no trace of it for later reads to find.
        let takes_effect = matches!(changed, Outcome::Ok(_)) || change == Change::BareFailure;
        if takes_effect {
            object.apply(&mut state, call);
        }
        history.push((call.clone(), changed));
        for call in &calls[at + 1..] {
            history.push((call.clone(), self.reported(object.apply(&mut state, call)?)));
        }

        let is_legal = match change {
            Change::WrongValue => !call.has_result() || object == Object::Ids,
            Change::WrongType => false,
            _ => object.is_legal(&history),
        };
        Some((Case { history, at, change, secret_calls, takes_effect, is_legal }, correct))
    }

    fn change_writes(
        &self,
        object: Object,
        mut writes: Vec<Call>,
        change: Change,
    ) -> Option<Vec<Call>> {
        match change {
            Change::Stale => drop(writes.pop()?),
            Change::Empty => writes.clear(),
            Change::Invented => writes.push(object.write(STRANGER, self.value()(STRANGER))),
            // etcd keeps each element of a queue under its own name.
            Change::Repeated if object == Object::Queue && !self.is_puppet => return None,
            Change::Repeated => writes.push(Call { process: STRANGER, ..writes.last()?.clone() }),
            _ => {
                let second_last = writes.len().checked_sub(2)?;
                writes.swap(second_last, second_last + 1);
            }
        }
        Some(writes)
    }

    fn value(&self) -> fn(u64) -> Json {
        if self.has_numbers {
            |number| json!(number)
        } else {
            |number| json!(format!("0.{number}"))
        }
    }

    /// The part of an outcome that reaches the client.
    fn reported(&self, outcome: Outcome) -> Outcome {
        match (outcome, self.detail) {
            (Outcome::Mismatch(_), Detail::Nothing) => Outcome::Mismatch(None),
            (Outcome::Mismatch(found), Detail::WhetherMissing) => {
                Outcome::Mismatch(found.filter(Json::is_null))
            }
            (outcome, _) => outcome,
        }
    }
}
