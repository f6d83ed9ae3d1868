//! Verifies the schedule that proves a level by executing the transactions in its order. Shares no
//! code with the graph, so that it does not repeat its errors.

use hashbrown::HashMap;

use super::level::Level;
use crate::history::transactions::{Access, Key, Objects, Outcome, Transactions};
use crate::history::{Rank, Value};

/// A step of a schedule: the start or the end of a transaction.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Moment {
    /// The transaction starts: it reads.
    Start(u32),
    /// The transaction commits: its writes take effect.
    End(u32),
}

impl Moment {
    /// The transaction that starts or commits.
    pub fn transaction(self) -> u32 {
        match self {
            Moment::Start(transaction) | Moment::End(transaction) => transaction,
        }
    }
}

/// Checks that `schedule` starts and commits each transaction that took effect exactly once, and no other
/// one, and that all reads return what was recorded, as far as `level` requires it. Fails with a
/// description of the first error.
pub(super) fn check(
    transactions: &Transactions,
    is_effective: &[bool],
    level: Level,
    schedule: impl IntoIterator<Item = Moment>,
) -> Result<(), String> {
    let mut replay = Replay {
        transactions,
        level,
        is_exact: level.implies(Level::RepeatableRead) || level.implies(Level::SnapshotIsolation),
        has_order: level.implies(Level::MonotonicAtomicView),
        now: 0,
        started: vec![0; transactions.all.len()],
        keys: vec![Content::default(); transactions.keys.len()],
        own: vec![Content::default(); transactions.keys.len()],
        latest: HashMap::new(),
    };
    let mut is_open = is_effective.to_vec();
    for moment in schedule {
        replay.now += 1;
        match moment {
            Moment::Start(transaction) => {
                if !is_open[transaction as usize] || replay.started[transaction as usize] > 0 {
                    return Err(format!("transaction {transaction} starts twice, or should not"));
                }
                replay.start(transaction)?;
            }
            Moment::End(transaction) => {
                if !std::mem::replace(&mut is_open[transaction as usize], false) {
                    return Err(format!("transaction {transaction} commits twice, or should not"));
                }
                replay.end(transaction)?;
            }
        }
    }
    match is_open.iter().position(|&is_open| is_open) {
        Some(transaction) => Err(format!("transaction {transaction} never commits")),
        None => Ok(()),
    }
}

struct Replay<'a> {
    transactions: &'a Transactions,
    level: Level,
    /// Whether reads must return everything that has committed, not only a part of it.
    is_exact: bool,
    /// Whether the transactions of a process must have the order in which they were recorded.
    has_order: bool,
    /// Number of moments so far.
    now: u32,
    /// The moment at which each transaction started; 0 if it has not started.
    started: Vec<u32>,
    keys: Vec<Content>,
    /// For each key, its content as the transaction that started last sees it. `changed` is the
    /// moment of that start.
    own: Vec<Content>,
    /// The latest invocation of all transactions that have started, for each process. If the level
    /// respects real time, for all processes together.
    latest: HashMap<Option<u64>, Rank>,
}

/// The content of a key: the number of elements of a list, and the latest value.
#[derive(Clone, Copy, Default)]
struct Content {
    length: u32,
    value: Value,
    /// The moment of the latest change.
    changed: u32,
}

impl Replay<'_> {
    fn start(&mut self, at: u32) -> Result<(), String> {
        let transaction = &self.transactions.all[at as usize];
        self.started[at as usize] = self.now;
        let latest = self.latest.entry(self.client(at)).or_insert(Rank(0));
        *latest = transaction.invoke.max(*latest);
        let first = self.transactions.range_of(at).start as u32;
        for (place, step) in (first..).zip(self.transactions.steps_of(at)) {
            let own = &mut self.own[step.key.0 as usize];
            if own.changed != self.now {
                *own = Content { changed: self.now, ..self.keys[step.key.0 as usize] };
            }
            let is_right = match step.access {
                Access::Write(value) => {
                    (own.length, own.value) = (own.length + 1, value);
                    true
                }
                // It becomes a read before it counts: see `mismatches`.
                Access::ReadOther(_) => true,
                Access::Read(_) if self.transactions.ambiguous.contains(&step.key) => true,
                Access::Read(value) => match self.level {
                    Level::ReadUncommitted => true,
                    _ if self.is_exact => own.value == value,
                    _ if value == Value::MISSING => true,
                    _ => {
                        let write = self.transactions.write(step.key, value);
                        write.is_some_and(|write| match write.transaction == at {
                            true => write.step < place,
                            false => {
                                self.started[write.transaction as usize] > 0
                                    && !write.is_overwritten
                            }
                        })
                    }
                },
                Access::ReadList { branch, length } => match self.level {
                    Level::ReadUncommitted => true,
                    _ if self.is_exact => branch == 0 && length == own.length,
                    _ => {
                        branch == 0
                            && length <= own.length
                            && !self.is_intermediate(at, step.key, length as usize)
                    }
                },
            };
            if !is_right && !self.may_contradict_itself(at, step.key) {
                return Err(format!("transaction {at} would have read something else"));
            }
        }
        Ok(())
    }

    fn end(&mut self, at: u32) -> Result<(), String> {
        let transaction = &self.transactions.all[at as usize];
        let started = self.started[at as usize];
        if started == 0 {
            return Err(format!("transaction {at} commits before it starts"));
        }
        let is_late = transaction.complete < self.latest[&self.client(at)];
        if is_late && self.has_order {
            return Err(format!("transaction {at} commits after the start of a later one"));
        }
        for step in self.transactions.steps_of(at) {
            let Access::Write(value) = step.access else { continue };
            let content = self.keys[step.key.0 as usize];
            if content.changed > started && content.changed != self.now {
                return Err(format!("transaction {at} overwrites a change that it did not see"));
            }
            let length = match self.transactions.objects {
                Objects::Lists => self.append(at, step.key, content.length, value)?,
                Objects::Registers => 0,
            };
            self.keys[step.key.0 as usize] = Content { length, value, changed: self.now };
        }
        Ok(())
    }

    /// Whether the first `length` elements of the list `key` are its state between two appends of
    /// one transaction other than `by`.
    fn is_intermediate(&self, by: u32, key: Key, length: usize) -> bool {
        let list = self.transactions.lists[key.0 as usize].branches.first();
        let writer = |place: usize| {
            let write = self.transactions.write(key, *list?.get(place)?)?;
            Some(write.transaction).filter(|&writer| writer != by)
        };
        length > 0 && writer(length).is_some() && writer(length - 1) == writer(length)
    }

    /// The process of the transaction `at`, whose transactions must keep their order. `None` if the
    /// transactions of all processes must.
    fn client(&self, at: u32) -> Option<u64> {
        let process = self.transactions.all[at as usize].process;
        (!self.level.needs_real_time()).then_some(process)
    }

    /// Returns the length of the list `key` after the transaction `by` has appended `value`.
    /// `length`: the length before. Fails unless `value` is the next element that was recorded.
    fn append(&self, by: u32, key: Key, mut length: u32, value: Value) -> Result<u32, String> {
        let recorded = self.transactions.lists[key.0 as usize].branches.first();
        let recorded = recorded.map_or(&[][..], |list| list);
        while let Some(&next) = recorded.get(length as usize)
            && next != value
        {
            let write = self.transactions.write(key, next);
            let writer = write.map(|write| write.transaction);
            let outcome = writer.map(|writer| self.transactions.all[writer as usize].outcome);
            // The weakest level allows aborted writes, and any order of the appends of one
            // transaction.
            if self.level != Level::ReadUncommitted {
                return Err(format!("element {length} of a list would have been another one"));
            } else if writer == Some(by) {
                break;
            } else if outcome != Some(Outcome::Aborted) {
                return Err(format!("element {length} of a list was appended too early"));
            }
            length += 1;
        }
        Ok(length + 1)
    }

    /// Whether the reads of `key` by `transaction` contradict each other, and the level allows
    /// this. Repeatable read does.
    fn may_contradict_itself(&self, transaction: u32, key: Key) -> bool {
        !self.level.implies(Level::SnapshotIsolation)
            && super::anomaly::contradicts_itself(self.transactions, transaction, key)
    }
}

#[cfg(test)]
mod tests {
    use super::Moment::{End, Start};
    use super::*;
    use crate::history::{self, Pairing};

    /// Under snapshot isolation, a transaction that starts again would see a later state.
    #[test]
    fn each_transaction_starts_and_commits_once() {
        let text = "w(1,1,0,1)\nr(1,1,1,2)\n";
        let history = history::read(text.as_bytes(), None, &Pairing::default()).expect("steps");
        let transactions = history.transactions.expect("two");
        let replay = |schedule: &[Moment]| {
            let schedule = schedule.iter().copied();
            check(&transactions, &[true; 2], Level::SnapshotIsolation, schedule)
        };
        assert_eq!(replay(&[Start(0), End(0), Start(1), End(1)]), Ok(()));
        for wrong in [
            &[Start(0), End(0), Start(1)][..],
            &[Start(0), End(0), End(1)],
            &[Start(0), Start(0), End(0), Start(1), End(1)],
            &[Start(0), End(0), Start(1), End(1), End(1)],
            &[Start(0), End(0), Start(0), Start(1), End(1)],
            &[Start(1), End(1), Start(0), End(0)],
        ] {
            assert!(replay(wrong).is_err(), "{wrong:?}");
        }
        let is_effective = [true, false];
        let schedule = [Start(0), End(0), Start(1)];
        assert!(check(&transactions, &is_effective, Level::Serializable, schedule).is_err());
    }
}
