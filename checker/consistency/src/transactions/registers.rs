//! Finds the dependencies between transactions on registers. A read shows which write it saw, but
//! not the order of the writes. This module adds only the certain dependencies; `solver` decides
//! the rest.

use super::anomaly::{Anomaly, Observation, state};
use super::found::{Found, Version, committed};
use super::graph::Kind;
use crate::history::Value;
use crate::history::transactions::{Access, Key, Outcome, Step, Transactions};

/// Finds all certain dependencies between transactions on registers.
pub(super) fn find(transactions: &Transactions) -> Found {
    let mut found = Found::new(transactions, effective(transactions));
    let mut keys: Vec<Register> = vec![Register::default(); transactions.keys.len()];
    for transaction in 0..transactions.all.len() as u32 {
        if !found.is_effective[transaction as usize] {
            continue;
        }
        for at in transactions.range_of(transaction) {
            let Step { key, access } = transactions.steps[at];
            if transactions.ambiguous.contains(&key) {
                continue;
            }
            let register = &mut keys[key.0 as usize];
            if register.by != transaction + 1 {
                (register.by, register.own, register.has_written) = (transaction + 1, None, false);
            }
            let before = register.own;
            match access {
                Access::Write(value) => {
                    let write = *transactions.write(key, value).expect("every write has a place");
                    if !write.is_overwritten {
                        let (writer, readers) = (transaction, Vec::new());
                        register.versions.push(Version { key, writer, readers });
                    }
                    (register.own, register.has_written) = (Some(value), true);
                }
                Access::Read(value) if before == Some(value) => {}
                Access::Read(value) => {
                    register.own = Some(value);
                    if before.is_some() {
                        let anomaly = match register.has_written {
                            true => Anomaly::OwnWriteMissed,
                            false => Anomaly::Internal,
                        };
                        let (by, other, value) = (transaction, None, None);
                        found.observe(anomaly, || Observation { anomaly, by, other, key, value });
                    }
                    register.has_written = false;
                    if check_read(transactions, &mut found, transaction, at, key, value) {
                        register.reads.push((value, transaction));
                    }
                }
                Access::ReadOther(_) => {}
                Access::ReadList { .. } => unreachable!("registers are read as values"),
            }
        }
    }
    for (key, register) in (0..).zip(keys) {
        register.add_to(transactions, &mut found, Key(key));
    }
    found
}

/// The accesses to one key so far.
#[derive(Clone, Default)]
struct Register {
    /// The index of the current transaction, from 1; 0 before the first one.
    by: u32,
    /// The value that the current transaction must read now, if it is known.
    own: Option<Value>,
    /// Whether `own` is known because the current transaction wrote it.
    has_written: bool,
    versions: Vec<Version>,
    /// The values that were read, each with the transaction that read it.
    reads: Vec<(Value, u32)>,
}

/// For each transaction, whether it took effect: it committed, or its outcome is unknown and a
/// committed transaction read one of its writes.
fn effective(transactions: &Transactions) -> Vec<bool> {
    let mut is_effective = committed(transactions);
    for (at, transaction) in (0..).zip(&transactions.all) {
        if transaction.outcome != Outcome::Committed {
            continue;
        }
        for step in transactions.steps_of(at) {
            if let Access::Read(value) = step.access
                && let Some(write) = transactions.write(step.key, value)
            {
                let writer = write.transaction as usize;
                is_effective[writer] |= transactions.all[writer].outcome != Outcome::Aborted;
            }
        }
    }
    is_effective
}

/// Adds the dependency or the anomaly which follows because the transaction `by` read `value` in
/// step `at`. Returns whether `value` is the initial state, or the last write of another
/// transaction that took effect.
fn check_read(
    transactions: &Transactions,
    found: &mut Found,
    by: u32,
    at: usize,
    key: Key,
    value: Value,
) -> bool {
    if value == Value::MISSING {
        return true;
    }
    let write = transactions.write(key, value);
    let anomaly = match write {
        None => Anomaly::GarbageRead,
        Some(write) if write.transaction == by && write.step as usize > at => Anomaly::FutureRead,
        Some(write) if write.transaction == by => return false,
        Some(write) if transactions.all[write.transaction as usize].outcome == Outcome::Aborted => {
            Anomaly::AbortedRead
        }
        Some(write) => {
            found.add(write.transaction, by, Kind::Wr);
            if !write.is_overwritten {
                return true;
            }
            Anomaly::IntermediateRead
        }
    };
    let other = write.map(|write| write.transaction);
    found.observe(anomaly, || Observation { anomaly, by, other, key, value: Some(value) });
    false
}

impl Register {
    /// Adds the versions of the key, and the dependencies of transactions that read the initial
    /// state, or read a version and replaced it.
    fn add_to(mut self, transactions: &Transactions, found: &mut Found, key: Key) {
        self.reads.sort_unstable();
        self.reads.dedup();
        let writers: Vec<u32> = self.versions.iter().map(|version| version.writer).collect();
        for reads in self.reads.chunk_by(|one, other| one.0 == other.0) {
            let readers: Vec<u32> = reads.iter().map(|&(_, reader)| reader).collect();
            let value = reads[0].0;
            let write = transactions.write(key, value);
            let writer = write.map(|write| write.transaction);
            // A transaction that wrote the key before this read, or read something else before,
            // replaced another version.
            let replaced = if value == Value::MISSING { &[][..] } else { &[value] };
            let is_update = |reader: &&u32| {
                writers.binary_search(reader).is_ok()
                    && state(transactions, **reader, key) == Some(replaced)
            };
            let mut updaters = readers.iter().filter(is_update);
            let updater = updaters.next().copied();
            if let (Some(by), other @ Some(_)) = (updater, updaters.next().copied()) {
                let (anomaly, value) = (Anomaly::LostUpdate, None);
                found.observe(anomaly, || Observation { anomaly, by, other, key, value });
            }
            match (writer, updater) {
                _ if value == Value::MISSING => found.add_missed(&readers, &writers),
                (Some(writer), updater) => {
                    if let Some(updater) = updater {
                        readers.iter().for_each(|&reader| found.add(reader, updater, Kind::Rw));
                    }
                    if let Ok(at) = writers.binary_search(&writer) {
                        self.versions[at].readers = readers;
                    }
                }
                (None, _) => {}
            }
        }
        if self.versions.len() > 1 {
            found.unordered.push(self.versions);
        }
    }
}
