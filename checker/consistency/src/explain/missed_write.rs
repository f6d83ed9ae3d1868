//! Narrows the counterexample of an outdated read to the last acknowledged write, and the first read that
//! lacks it.
//!
//! ```text
//!   write a | read a | write b | kill | read nil | read nil
//! ```
//! `write a` and the last read prove a violation, but the kill has lost `b`, and the first read of nil shows
//! that. Here a *read* is any completed operation that returns the value of the key.

use hashbrown::{HashMap, HashSet};

use super::Explainer;
use crate::bounds::Bounds;
use crate::history::{Action, History, KeyHistory, Operation, Rank, Seen, Value};
use crate::linearizability::counterexample::Shrinker;
use crate::linearizability::spec::{observed, written};
use crate::linearizability::{Cause, Evidence, Violation};

/// Replaces those `violations` of `key` in which a read lacks an acknowledged write. Verifies each new
/// counterexample, and never changes the verdict.
pub fn narrow_to_missed_writes(
    history: &History,
    key: &KeyHistory,
    initial: Value,
    violations: &mut Vec<Violation>,
) {
    if key.operations.iter().any(|operation| matches!(operation.action, Action::Append(_))) {
        return;
    }

    let index = Index::new(history, key, initial);
    let bounds = Bounds { time: None, ..Bounds::default() };
    let mut shrinker =
        Shrinker::new(&key.operations, &history.values, initial, &bounds, None, false);
    for violation in violations.iter_mut() {
        if let Some(narrowed) = index.narrow(violation)
            && let Ok(Ok(verified)) = shrinker.finish(narrowed, None)
        {
            *violation = verified;
        }
        // The check of a key knows neither nodes nor faults.
        if violation.cause == Cause::LostWrite
            && (Explainer { history, key }).lost_value(violation).is_none()
        {
            violation.cause = Cause::Stale;
        }
    }

    // Several violations may have led to the same read.
    let mut reads = HashSet::new();
    violations
        .retain(|violation| reads.insert(violation.evidence[violation.offending].operation.invoke));
    violations.sort_by_key(Violation::shows_at);
}

/// The operations of one key.
struct Index<'a> {
    history: &'a History,
    initial: Value,
    /// The acknowledged writes, ordered by completion.
    acknowledged: Vec<&'a Operation>,
    /// The writes of each value, including the indeterminate ones, ordered by invocation.
    writes: HashMap<Value, Vec<&'a Operation>>,
    /// The reads of each value, ordered by invocation.
    reads: HashMap<Value, Vec<&'a Operation>>,
}

/// The source of an outdated value. Both operations are missing if it can only be the initial value.
struct Origin<'a> {
    value: Value,
    /// Its last write.
    write: Option<&'a Operation>,
    /// The first completed operation which shows that this write has taken effect.
    proof: Option<&'a Operation>,
    /// Whether the key can have got the value only once.
    is_unique: bool,
    /// The invocation of the next write of the value, which may explain any read that completes later.
    until: Rank,
}

impl<'a> Index<'a> {
    fn new(history: &'a History, key: &'a KeyHistory, initial: Value) -> Index<'a> {
        let mut index = Index {
            history,
            initial,
            acknowledged: Vec::new(),
            writes: HashMap::new(),
            reads: HashMap::new(),
        };
        for operation in &key.operations {
            let is_completed = !operation.is_indeterminate();
            if let Some(value) = written(&operation.action) {
                index.writes.entry(value).or_default().push(operation);
                if is_completed {
                    index.acknowledged.push(operation);
                }
            }
            if is_completed
                && !contradicts_itself(&operation.action)
                && let Some(value) = observed(&operation.action)
            {
                index.reads.entry(value).or_default().push(operation);
            }
        }
        index.acknowledged.sort_unstable_by_key(|write| write.complete);
        index
    }

    fn narrow(&self, violation: &Violation) -> Option<Violation> {
        let offending = &violation.evidence[violation.offending].operation;
        let origin = self.origin(offending)?;
        let reads = self.reads_of(origin.value).iter().copied();
        let reads = reads.take_while(|read| read.invoke <= offending.invoke);
        let reads = reads.filter(|read| read.complete < origin.until);
        let mut misses = reads.filter_map(|read| Some((self.last_write(read, &origin)?, read)));

        // An earlier read may have been merely stale. Other kinds keep their names unless a fault explains them.
        let loss = misses.clone().find(|(write, read)| self.is_gone_after_fault(write, read));
        let (write, read) = match violation.cause {
            Cause::Stale | Cause::LostWrite | Cause::NoOrder => loss.or_else(|| misses.next())?,
            Cause::WentBack | Cause::Interleaved | Cause::DoubleCas => loss?,
            _ => return None,
        };

        let is_unread = self.reads_of(written(&write.action)?).is_empty();
        let cause = if violation.cause == Cause::LostWrite && is_unread {
            Cause::LostWrite
        } else {
            Cause::Stale
        };
        let evidence = origin.evidence(write, read);
        let position =
            |operation: &Operation| evidence.iter().position(|part| part.operation == *operation);
        Some(Violation {
            cause,
            offending: position(read)?,
            conflicting: position(write),
            evidence,
        })
    }

    /// The source of the value that `read` returned. `None` if it has none.
    fn origin(&self, read: &Operation) -> Option<Origin<'a>> {
        let value = observed(&read.action)?;
        let writes = self.writes.get(&value).into_iter().flatten().copied();
        let next = writes.clone().find(|write| read.complete < write.invoke);
        let until = next.map_or(Rank::NEVER, |write| write.invoke);
        let writes = writes.filter(|write| write.invoke < read.complete);
        let sources = writes.clone().count() + usize::from(value == self.initial);
        if sources == 0 {
            return None;
        }

        let is_unique = sources == 1;
        let write = writes.max_by_key(|write| write.complete);
        let mut proof = write;
        if is_unique && let Some(write) = write {
            let reads = self.reads_of(value).iter().copied();
            let reads = reads.filter(|read| read.complete > write.invoke);
            proof = reads.chain([write]).min_by_key(|operation| operation.complete);
        }
        Some(Origin { value, write, proof, is_unique, until })
    }

    /// The last write that was acknowledged before `read`, if it is certainly newer than `origin`.
    fn last_write(&self, read: &Operation, origin: &Origin<'_>) -> Option<&'a Operation> {
        let count = self.acknowledged.partition_point(|write| write.complete < read.invoke);
        let mut concurrent = Vec::new();
        let mut last_invocation = Rank(0);
        for &write in self.acknowledged[..count].iter().rev() {
            if write.complete < last_invocation {
                break;
            }
            last_invocation = last_invocation.max(write.invoke);
            if origin.precedes(write) {
                concurrent.push(write);
            }
        }

        // Compare-and-sets and reads show which of them took effect last.
        let replaced: HashSet<Value> =
            concurrent.iter().filter_map(|write| observed(&write.action)).collect();
        concurrent.into_iter().max_by_key(|write| {
            let value = written(&write.action).expect("it is a write");
            let reads = self.reads_of(value);
            let earlier = &reads[..reads.partition_point(|other| other.invoke < read.invoke)];
            let last_read = earlier.last().map_or(Rank(0), |other| other.invoke);
            (!replaced.contains(&value), last_read.max(write.complete))
        })
    }

    fn is_gone_after_fault(&self, write: &Operation, read: &Operation) -> bool {
        let last_read = written(&write.action).and_then(|value| self.reads_of(value).last());
        last_read.is_none_or(|last| last.invoke < read.invoke)
            && self.history.has_fault_between(write.complete, read.complete)
    }

    fn reads_of(&self, value: Value) -> &[&'a Operation] {
        self.reads.get(&value).map_or(&[], Vec::as_slice)
    }
}

impl Origin<'_> {
    /// Whether `write` took effect after the key got this value for the last time.
    fn precedes(&self, write: &Operation) -> bool {
        let is_later = self.proof.is_none_or(|proof| proof.complete < write.invoke);
        written(&write.action) != Some(self.value) && (is_later || self.is_replaced_by(write))
    }

    fn is_replaced_by(&self, write: &Operation) -> bool {
        self.is_unique && observed(&write.action) == Some(self.value)
    }

    /// The operations which prove that `read` cannot return this value after `write`.
    fn evidence(&self, write: &Operation, read: &Operation) -> Vec<Evidence> {
        let mut evidence = Vec::from_iter(self.write.copied().map(Evidence::blind));
        if self.is_replaced_by(write) {
            evidence.push(Evidence::plain(*write));
        } else {
            evidence.extend(self.proof.copied().map(Evidence::plain));
            evidence.push(Evidence::blind(*write));
        }
        evidence.push(Evidence::plain(*read));
        evidence.sort_by_key(|part| part.operation.invoke);
        evidence.dedup_by_key(|part| part.operation.invoke);
        evidence
    }
}

/// Whether a compare-and-set failed on the value that it expected. This proves nothing about other calls.
fn contradicts_itself(action: &Action) -> bool {
    matches!(*action, Action::Cas { old, seen: Seen::Current(value), .. } if old == value)
}
