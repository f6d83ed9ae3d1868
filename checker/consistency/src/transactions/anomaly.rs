//! Anomalies that a few results show without a cycle of transactions.

use super::level::Level;
use crate::history::Value;
use crate::history::transactions::{Access, Key, Objects, Outcome, Step, Transactions};

/// A kind of impossible observation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Anomaly {
    /// A transaction read a value that was never written.
    GarbageRead,
    /// A transaction read a list that has an element twice.
    DuplicateElements,
    /// A transaction read a write of an aborted one.
    AbortedRead,
    /// A transaction read a state of a key between two writes of another transaction.
    IntermediateRead,
    /// A committed transaction appended to a list after an aborted transaction had appended to it.
    DirtyUpdate,
    /// Two reads of a list have its elements in different orders, or a read has them in another
    /// order than the transaction that appended them.
    IncompatibleOrder,
    /// A transaction read a value that it wrote only later.
    FutureRead,
    /// The reads of one transaction contradict each other, or miss its own write.
    Internal,
    /// A transaction wrote a register, and then read another value there.
    OwnWriteMissed,
    /// Two transactions read the same state of a key, and both changed it.
    LostUpdate,
    /// A compare-and-set failed, although at this level its key can have had only the expected value.
    FalseMismatch(Level),
}

/// An impossible observation of one transaction.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Observation {
    /// The kind of the observation.
    pub anomaly: Anomaly,
    /// The transaction that observed it.
    pub by: u32,
    /// The other transaction of the contradiction, if there is one. For [`Anomaly::FutureRead`], it
    /// can be `by` itself.
    pub other: Option<u32>,
    /// The key that was read or written.
    pub key: Key,
    /// The value that should not have been read, if there is one.
    pub value: Option<Value>,
}

impl Anomaly {
    pub(crate) const ALL: [Anomaly; 11] = [
        Anomaly::GarbageRead,
        Anomaly::DuplicateElements,
        Anomaly::AbortedRead,
        Anomaly::IntermediateRead,
        Anomaly::DirtyUpdate,
        Anomaly::IncompatibleOrder,
        Anomaly::FutureRead,
        Anomaly::Internal,
        Anomaly::OwnWriteMissed,
        Anomaly::LostUpdate,
        Anomaly::FalseMismatch(Level::ReadUncommitted),
    ];

    /// The name that the checker Elle gives this anomaly, such as `G1a`. Elle has no `garbage-read`
    /// and no `false-mismatch`.
    pub fn name(self) -> &'static str {
        match self {
            Anomaly::GarbageRead => "garbage-read",
            Anomaly::DuplicateElements => "duplicate-elements",
            Anomaly::AbortedRead => "G1a",
            Anomaly::IntermediateRead => "G1b",
            Anomaly::DirtyUpdate => "dirty-update",
            Anomaly::IncompatibleOrder => "incompatible-order",
            Anomaly::FutureRead => "future-read",
            Anomaly::Internal | Anomaly::OwnWriteMissed => "internal",
            Anomaly::LostUpdate => "lost-update",
            Anomaly::FalseMismatch(_) => "false-mismatch",
        }
    }

    /// Whether the anomaly is impossible at this level.
    pub fn violates(self, level: Level) -> bool {
        match self {
            Anomaly::GarbageRead | Anomaly::DuplicateElements => true,
            Anomaly::AbortedRead
            | Anomaly::IntermediateRead
            | Anomaly::DirtyUpdate
            | Anomaly::IncompatibleOrder
            | Anomaly::FutureRead => level.implies(Level::ReadCommitted),
            Anomaly::Internal => {
                level.implies(Level::SnapshotIsolation) || level.implies(Level::ReadAtomic)
            }
            Anomaly::OwnWriteMissed => {
                level.implies(Level::SnapshotIsolation) || level.implies(Level::MonotonicAtomicView)
            }
            Anomaly::LostUpdate => {
                level.implies(Level::SnapshotIsolation) || level.implies(Level::RepeatableRead)
            }
            Anomaly::FalseMismatch(violated) => level.implies(violated),
        }
    }
}

impl Observation {
    /// Whether the recorded transactions alone confirm the observation.
    pub(super) fn is_confirmed(&self, transactions: &Transactions) -> bool {
        let Observation { by, key, .. } = *self;
        let outcome = |transaction: u32| transactions.all[transaction as usize].outcome;
        let reads = |transaction| reads(transactions, transaction, key);
        let writes = |transaction| writes(transactions, transaction, key);
        let saw = |value: Value| reads(by).any(|read| read.contains(&value));
        let is_aborted_write_of = |writer: u32, value: Value| {
            outcome(writer) == Outcome::Aborted && writes(writer).any(|written| written == value)
        };
        outcome(by) == Outcome::Committed
            && match (self.anomaly, self.value, self.other) {
                (Anomaly::GarbageRead, Some(value), _) => {
                    saw(value) && transactions.write(key, value).is_none()
                }
                (Anomaly::DuplicateElements, Some(value), _) => {
                    reads(by).any(|read| read.iter().filter(|&&one| one == value).count() > 1)
                }
                (Anomaly::AbortedRead, Some(value), Some(writer)) => {
                    saw(value) && is_aborted_write_of(writer, value)
                }
                (Anomaly::IntermediateRead, Some(value), Some(writer)) => {
                    let last = writes(writer).last();
                    by != writer
                        && writes(writer).any(|written| written == value)
                        && reads(by).any(|read| {
                            read.contains(&value) && last.is_some_and(|last| !read.contains(&last))
                        })
                }
                (Anomaly::DirtyUpdate, Some(value), Some(writer)) => {
                    let is_committed = |element: &Value| {
                        let write = transactions.write(key, *element);
                        write.is_some_and(|write| outcome(write.transaction) == Outcome::Committed)
                    };
                    is_aborted_write_of(writer, value)
                        && reads(by).any(|read| {
                            read.iter().skip_while(|&&one| one != value).any(is_committed)
                        })
                }
                (Anomaly::IncompatibleOrder, _, Some(other)) => {
                    let differ = |one: &[Value], two: &[Value]| {
                        one.iter().zip(two).any(|(one, two)| one != two)
                    };
                    reads(by).any(|one| {
                        let own: Vec<Value> = one
                            .iter()
                            .copied()
                            .filter(|&one| writes(other).any(|w| w == one))
                            .collect();
                        reads(other).any(|two| differ(one, two))
                            || differ(&own, &writes(other).collect::<Vec<Value>>())
                    })
                }
                (Anomaly::FutureRead, Some(value), _) => {
                    let steps = transactions.steps_of(by).iter().filter(|step| step.key == key);
                    let written = |step: &&Step| step.access != Access::Write(value);
                    steps.take_while(written).any(|step| read(transactions, step).contains(&value))
                }
                (Anomaly::OwnWriteMissed, ..) => {
                    let mut steps = transactions.steps_of(by).iter().filter(|step| step.key == key);
                    let mut own = None;
                    steps.any(|step| match step.access {
                        Access::Read(value) => own.is_some_and(|own| own != value),
                        Access::Write(value) => {
                            own = Some(value);
                            false
                        }
                        Access::ReadOther(_) | Access::ReadList { .. } => false,
                    })
                }
                (Anomaly::Internal, ..) => contradicts_itself(transactions, by, key),
                (Anomaly::LostUpdate, _, Some(other)) => {
                    by != other
                        && writes(by).next().is_some()
                        && writes(other).next().is_some()
                        && state(transactions, by, key).is_some()
                        && state(transactions, by, key) == state(transactions, other, key)
                }
                _ => false,
            }
    }
}

/// The elements of a list, or the value of a register, that `step` read. Empty if it wrote, or if
/// the register had no value.
pub(super) fn read<'a>(transactions: &'a Transactions, step: &'a Step) -> &'a [Value] {
    match &step.access {
        Access::ReadList { branch, length } => transactions.list(step.key, *branch, *length),
        Access::Read(value) if *value != Value::MISSING => std::slice::from_ref(value),
        Access::Read(_) | Access::ReadOther(_) | Access::Write(_) => &[],
    }
}

/// The results of all reads of `key` by `transaction`, in order.
pub(super) fn reads(
    transactions: &Transactions,
    transaction: u32,
    key: Key,
) -> impl Iterator<Item = &[Value]> {
    let steps = transactions.steps_of(transaction).iter();
    steps
        .filter(move |step| step.key == key)
        .filter(|step| matches!(step.access, Access::Read(_) | Access::ReadList { .. }))
        .map(|step| read(transactions, step))
}

/// The values that `transaction` wrote to `key`, in order.
pub(super) fn writes(
    transactions: &Transactions,
    transaction: u32,
    key: Key,
) -> impl Iterator<Item = Value> {
    let steps = transactions.steps_of(transaction).iter().filter(move |step| step.key == key);
    steps.filter_map(|step| match step.access {
        Access::Write(value) => Some(value),
        _ => None,
    })
}

/// The state of `key` before `transaction` changed it, as the first read of the transaction shows.
/// `None` if no read shows this state.
pub(super) fn state(transactions: &Transactions, transaction: u32, key: Key) -> Option<&[Value]> {
    let mut own = 0;
    for step in transactions.steps_of(transaction).iter().filter(|step| step.key == key) {
        match step.access {
            Access::Write(_) if transactions.objects == Objects::Registers => return None,
            Access::Write(_) => own += 1,
            Access::ReadOther(_) => {}
            Access::Read(_) | Access::ReadList { .. } => {
                let read = read(transactions, step);
                return read.get(..read.len().checked_sub(own)?);
            }
        }
    }
    None
}

/// Whether the reads of `key` by `transaction` contradict each other or its own writes.
pub(super) fn contradicts_itself(transactions: &Transactions, transaction: u32, key: Key) -> bool {
    let is_list = transactions.objects == Objects::Lists;
    let (mut is_known, mut end) = (false, Vec::new());
    for step in transactions.steps_of(transaction).iter().filter(|step| step.key == key) {
        if let Access::Write(value) = step.access {
            if !is_list {
                (is_known, end) = (true, Vec::new());
            }
            end.push(value);
            continue;
        }
        let read = read(transactions, step);
        if if is_known { read != end } else { !read.ends_with(&end) } {
            return true;
        }
        (is_known, end) = (true, read.to_vec());
    }
    false
}
