//! Transactions: lists of steps on several keys.
//!
//! ```text
//! ["append", KEY, ELEMENT]   ["r", KEY, [ELEMENT, ...]]     lists
//! ["w", KEY, VALUE]          ["r", KEY, VALUE]              registers
//! ```
//! Reads of lists are long, and nearly all of them are a prefix of the longest read of their key.
//! So each read is compared with that as text, and only the longest one is parsed. The file itself
//! is never in memory.

use std::collections::BTreeSet;

use hashbrown::HashMap;

use super::{Counts, Rank, Value, Values};

mod builder;
mod initial;
mod registers;
mod spellings;

pub(super) use builder::Builder;
pub(super) use initial::Initial;

/// The transactions of a history, with their recorded results.
#[derive(Clone, Debug, Default)]
pub struct Transactions {
    /// Whether the keys are lists or registers.
    pub objects: Objects,
    /// All transactions, ordered by invocation.
    pub all: Vec<Transaction>,
    /// The steps of all transactions. Only committed transactions have reads.
    pub steps: Vec<Step>,
    /// The names of the keys. That of `Key(n)` has the number `Value(n + 1)`.
    pub keys: Values,
    /// The values that were written or read.
    pub values: Values,
    /// For each key, the lists that were read; empty for registers.
    pub lists: Vec<Lists>,
    /// For each key, the write of each value. One table for each key is faster than a common one,
    /// because a processor can cache it.
    pub(crate) writes: Vec<HashMap<Value, Write>>,
    /// Registers to which the same value was written more than once, or nil, their initial state. A
    /// read of such a register does not show which write it saw.
    pub ambiguous: BTreeSet<Key>,
    /// Whether the order of events of different processes is their real order. It is not if
    /// invocations were not recorded, or in the text format of sessions.
    pub has_real_time: bool,
    pub(super) initial: Initial,
}

/// The type of the keys of a history.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum Objects {
    /// Lists that grow at their end.
    Lists,
    /// Registers, whose value is replaced by each write. Also assumed if nothing is written and all
    /// reads return nil.
    #[default]
    Registers,
}

/// The number of a key, from 0.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Key(pub u32);

/// One transaction. Its steps are `first..end` of [`Transactions::steps`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Transaction {
    /// The sequential client that executed the transaction.
    pub process: u64,
    /// The rank of the invocation.
    pub invoke: Rank,
    /// The rank of the commit; [`Rank::NEVER`] if it aborted or its outcome is unknown.
    pub complete: Rank,
    /// Whether the transaction took effect.
    pub outcome: Outcome,
    /// The position of its first step.
    first: u32,
    /// The position after its last step.
    end: u32,
}

/// Whether a transaction took effect.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// The transaction took effect.
    Committed,
    /// The transaction had no effect.
    Aborted,
    /// The outcome is unknown. The transaction may take effect at any time after its invocation, or
    /// never.
    Indeterminate,
}

/// One step of a transaction.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Step {
    /// The key that the step accessed.
    pub key: Key,
    /// The kind of access, with the value.
    pub access: Access,
}

/// The access of a step to its key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Access {
    /// The step appended this element to a list, or set a register to this value.
    Write(Value),
    /// The step read this value of a register.
    Read(Value),
    /// The step found that a register did not have this value. Only a failed compare-and-set has such a
    /// step, as its only one, or after a read of the same value.
    ReadOther(Value),
    /// The step read the first `length` elements of the list [`Lists::branches`]`[branch]`.
    ReadList {
        /// The index of the list; 0 is the longest.
        branch: u32,
        /// Number of elements that were read.
        length: u32,
    },
}

/// The longest lists that were read of one key. Each read is a prefix of one of them.
#[derive(Clone, Debug, Default)]
pub struct Lists {
    /// The lists, the longest first. There are several only if reads contradict each other.
    pub branches: Vec<Vec<Value>>,
}

/// The transaction and the step that wrote a value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Write {
    /// The transaction that wrote the value.
    pub transaction: u32,
    /// The index of the step in [`Transactions::steps`].
    pub step: u32,
    /// Whether the same transaction wrote the key again later.
    pub is_overwritten: bool,
}

impl Transactions {
    /// The steps of the transaction at the index `transaction` of [`Self::all`].
    pub fn steps_of(&self, transaction: u32) -> &[Step] {
        &self.steps[self.range_of(transaction)]
    }

    /// The range in [`Self::steps`] of the steps that [`Self::steps_of`] returns.
    pub fn range_of(&self, transaction: u32) -> std::ops::Range<usize> {
        let transaction = &self.all[transaction as usize];
        transaction.first as usize..transaction.end as usize
    }

    /// Whether a step is an [`Access::ReadOther`].
    pub fn has_mismatches(&self) -> bool {
        self.steps.iter().any(|step| matches!(step.access, Access::ReadOther(_)))
    }

    /// Returns the write of `value` to `key`. `None` if there is none.
    pub fn write(&self, key: Key, value: Value) -> Option<&Write> {
        self.writes[key.0 as usize].get(&value)
    }

    /// Returns a history that consists only of the transactions with the indexes `members`, which
    /// are in ascending order. Keys, values and transactions get new numbers.
    pub fn part(&self, members: &[u32]) -> Transactions {
        let mut part = Transactions {
            objects: self.objects,
            has_real_time: self.has_real_time,
            ..Transactions::default()
        };
        for &member in members {
            let first = part.steps.len() as u32;
            for step in self.steps_of(member) {
                let name = self.keys.bytes(Value(step.key.0 + 1)).expect("every key has a name");
                let key = Key(part.keys.intern(name).0 - 1);
                if part.writes.len() < part.keys.len() {
                    part.writes.push(HashMap::new());
                    part.lists.push(Lists::default());
                    part.ambiguous.extend(self.ambiguous.get(&step.key).map(|_| key));
                }
                let mut value = |value| match self.values.bytes(value) {
                    Some(bytes) => part.values.intern(bytes),
                    None => Value::MISSING,
                };
                let access = match step.access {
                    Access::Write(written) => Access::Write(value(written)),
                    Access::Read(read) => Access::Read(value(read)),
                    Access::ReadOther(expected) => Access::ReadOther(value(expected)),
                    Access::ReadList { branch, length } => {
                        let list = self.list(step.key, branch, length);
                        let branches = &mut part.lists[key.0 as usize].branches;
                        if branches.len() <= branch as usize {
                            branches.resize(branch as usize + 1, Vec::new());
                        }
                        let known = &mut branches[branch as usize];
                        known.extend(list.iter().skip(known.len()).map(|&element| value(element)));
                        step.access
                    }
                };
                if let Access::Write(written) = step.access
                    && let Access::Write(value) = access
                    && let Some(&write) = self.write(step.key, written)
                {
                    let (transaction, step) = (part.all.len() as u32, part.steps.len() as u32);
                    let write = Write { transaction, step, ..write };
                    part.writes[key.0 as usize].insert(value, write);
                }
                part.steps.push(Step { key, access });
            }
            let end = part.steps.len() as u32;
            part.all.push(Transaction { first, end, ..self.all[member as usize] });
        }
        part
    }

    /// Adds the outcomes of all transactions to `counts`.
    pub(super) fn count(&self, counts: &mut Counts) {
        for transaction in &self.all {
            counts.operations += 1;
            counts.failed += u64::from(transaction.outcome == Outcome::Aborted);
            counts.indeterminate += u64::from(transaction.outcome == Outcome::Indeterminate);
        }
    }

    /// The elements that a step read of `key`. `branch` and `length` are from [`Access::ReadList`].
    pub fn list(&self, key: Key, branch: u32, length: u32) -> &[Value] {
        match self.lists[key.0 as usize].branches.get(branch as usize) {
            Some(list) => &list[..length as usize],
            None => &[],
        }
    }
}
