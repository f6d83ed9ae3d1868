//! Checks histories of your own types in one call.
//!
//! ```
//! use quorate_consistency::check::{Action, Operation, Verdict, check};
//! use quorate_consistency::linearizability::Bounds;
//!
//! let write = Operation { process: 1, invoked: 10, completed: Some(20), action: Action::Write("a") };
//! let read = Operation { process: 2, invoked: 30, completed: Some(40), action: Action::Read("") };
//!
//! // The read is invalid: it misses the write of "a", which completed before it.
//! let history = [("key", write), ("key", read.clone())];
//! let Ok(Verdict::Invalid { operations, .. }) = check(history, "", &Bounds::default()) else {
//!     panic!("that is not linearizable");
//! };
//! assert_eq!(operations.last(), Some(&read));
//! ```

use std::collections::{BTreeMap, HashMap};
use std::fmt;
use std::hash::Hash;

use crate::bounds::{Bounds, Undecided, Unproven};
use crate::history::{self, KeyHistory, Value, Values};
use crate::linearizability::{self, Cause};

pub use crate::history::{Action, Seen};

/// One operation on one key, as its client saw it. `V` is the type of the values, such as
/// `Option<String>` if a key can be missing.
///
/// Times are ticks of one clock that all clients share. Equal times never order two operations: an
/// operation that completes at the tick at which another is invoked is concurrent with it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Operation<V> {
    /// The client that invoked the operation. Only for output: the check uses the times.
    pub process: u64,
    /// The time at which the client sent the operation.
    pub invoked: u64,
    /// The time at which the client received the result. `None` if the operation is indeterminate:
    /// it may take effect at any time from `invoked` on, or never. An indeterminate compare-and-set
    /// must be [`Seen::Matched`].
    pub completed: Option<u64>,
    /// The operation and its result. The result of a read that did not complete is ignored.
    pub action: Action<V>,
}

/// The verdict on a history, from [`check`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict<K, V> {
    /// Every key is linearizable.
    Valid,
    /// This key is not linearizable.
    Invalid {
        /// The first key that is not linearizable.
        key: K,
        /// The kind of violation.
        cause: Cause,
        /// The counterexample, in the order of invocation: no order explains these operations,
        /// whatever other operations happened.
        operations: Vec<Operation<V>>,
    },
    /// No key was found to be invalid, but a key exceeded the bounds.
    Unknown {
        /// The first key that exceeded the bounds.
        key: K,
        /// The bound that was exceeded.
        undecided: Undecided,
    },
}

/// Checks whether each key of `history` is linearizable. Returns the first invalid key, otherwise
/// the first undecided one.
/// `history`: in any order, without operations that definitely did not happen, and without appends.
/// `initial`: the initial value of every key. `bounds`: limits for each key.
/// Fails if the proof of a verdict is wrong, which is a bug of the checker.
/// Panics if an operation completes before its invocation, if a compare-and-set has a result but no
/// completion, or if there is an append. These are bugs of the caller.
pub fn check<K: Ord, V: Clone + Eq + Hash>(
    history: impl IntoIterator<Item = (K, Operation<V>)>,
    initial: V,
    bounds: &Bounds,
) -> Result<Verdict<K, V>, Unproven> {
    let mut keys: BTreeMap<K, Vec<Operation<V>>> = BTreeMap::new();
    for (key, operation) in history {
        operation.assert_well_formed();
        if operation.completed.is_some() || !matches!(operation.action, Action::Read(_)) {
            keys.entry(key).or_default().push(operation);
        }
    }
    let mut undecided = None;
    for (key, mut operations) in keys {
        operations.sort_by_key(|operation| operation.invoked);
        let ranked = ranked(&operations, &initial);
        match linearizability::check(&ranked, &Values::new(), Value::MISSING, bounds)? {
            linearizability::Verdict::Valid { .. } => {}
            linearizability::Verdict::Invalid { violations, .. } => {
                let violation = violations.into_iter().next().expect("there is at least one");
                // The process number of a ranked operation is its position.
                let name = |one: &linearizability::Evidence| one.operation.process as usize;
                let evidence = violation.evidence.iter().map(|one| operations[name(one)].clone());
                let (cause, operations) = (violation.cause, evidence.collect());
                return Ok(Verdict::Invalid { key, cause, operations });
            }
            linearizability::Verdict::Unknown(why) => undecided = undecided.or(Some((key, why))),
        }
    }
    Ok(match undecided {
        Some((key, undecided)) => Verdict::Unknown { key, undecided },
        None => Verdict::Valid,
    })
}

/// Converts `operations`, which are sorted by invocation, for [`linearizability::check()`]: ranks
/// replace times, numbers replace values (0 for `initial`), and indexes replace processes.
fn ranked<V: Eq + Hash>(operations: &[Operation<V>], initial: &V) -> KeyHistory {
    let mut numbers: HashMap<&V, Value> = HashMap::from([(initial, Value::MISSING)]);
    let ranks = history::ranks(operations.iter().map(|one| (one.invoked, one.completed)));
    let ranked = operations.iter().zip(ranks).zip(0..);
    let ranked = ranked.map(|((operation, (invoke, complete)), process)| {
        let action = operation.action.map(|value| {
            let next = Value(numbers.len() as u32);
            *numbers.entry(value).or_insert(next)
        });
        history::Operation { process, invoke, complete, action }
    });
    KeyHistory { operations: ranked.collect(), ..KeyHistory::default() }
}

impl<K, V> Verdict<K, V> {
    /// Whether every key is linearizable. False if the verdict is unknown.
    pub fn is_valid(&self) -> bool {
        matches!(self, Verdict::Valid)
    }
}

impl<V> Operation<V> {
    fn assert_well_formed(&self) {
        match &self.action {
            Action::Cas { seen, .. } if self.completed.is_none() => {
                let is_success = matches!(seen, Seen::Matched);
                assert!(is_success, "a compare-and-set with a result needs a completion");
            }
            Action::Append(_) => panic!("appends are not supported"),
            _ => {}
        }
    }
}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Display for Verdict<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Verdict::Valid => write!(f, "valid"),
            Verdict::Invalid { key, cause, operations } => {
                write!(f, "invalid: key {key:?}: {}: ", cause.name())?;
                write!(f, "no order of these operations explains their results")?;
                for operation in operations {
                    write!(f, "\n  {operation}")?;
                }
                Ok(())
            }
            Verdict::Unknown { key, undecided } => write!(f, "unknown: key {key:?}: {undecided}"),
        }
    }
}

impl<V: fmt::Debug> fmt::Display for Operation<V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let completed = self.completed.map_or(String::new(), |completed| completed.to_string());
        write!(f, "{:>8}..{:<8} process {:<4} ", self.invoked, completed, self.process)?;
        match &self.action {
            Action::Read(value) => write!(f, "read -> {value:?}"),
            Action::Write(value) => write!(f, "write {value:?}"),
            Action::Append(value) => write!(f, "append {value:?}"),
            Action::Cas { old, new, seen } => {
                write!(f, "cas {old:?} to {new:?}")?;
                match seen {
                    Seen::Matched if self.completed.is_none() => Ok(()),
                    Seen::Matched => write!(f, " -> ok"),
                    Seen::Current(current) => write!(f, " -> mismatch, found {current:?}"),
                    Seen::NotOld => write!(f, " -> mismatch"),
                }
            }
        }
    }
}
