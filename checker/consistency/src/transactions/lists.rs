//! Finds the dependencies between transactions on lists. The longest read of a key shows the order
//! of its elements, and so nearly all dependencies.

use super::anomaly::{Anomaly, Observation, state};
use super::found::{Found, Version, committed};
use super::graph::Kind;
use crate::history::Value;
use crate::history::transactions::{Access, Key, Outcome, Step, Transactions, Write};

/// The place of an append whose element no read contains. It comes after all others.
const UNREAD: u32 = u32::MAX;

/// Finds all dependencies between transactions on lists.
pub(super) fn find(transactions: &Transactions) -> Found {
    let mut lists = Finder {
        transactions,
        found: Found::new(transactions, committed(transactions)),
        orders: Vec::with_capacity(transactions.lists.len()),
        places: vec![UNREAD; transactions.steps.len()],
        flaws: Vec::new(),
        seen: vec![0; transactions.values.len() + 1],
        lists: 0,
        visits: vec![Visit::default(); transactions.keys.len()],
        latest_reads: Vec::new(),
        unread: Vec::new(),
        updates: Vec::new(),
    };
    for key in 0..transactions.lists.len() as u32 {
        lists.order(Key(key));
    }
    for transaction in 0..transactions.all.len() as u32 {
        if lists.found.is_effective[transaction as usize] {
            lists.visit(transaction);
        }
    }
    lists.find_lost_updates();
    lists.add_unread();
    lists.found
}

struct Finder<'a> {
    transactions: &'a Transactions,
    found: Found,
    /// For each key, the append of each element of its longest list; `None` if no transaction that
    /// took effect appended it.
    orders: Vec<Vec<Option<Write>>>,
    /// For each step, the position of the appended element in the longest list of its key.
    places: Vec<u32>,
    /// The invalid elements of the lists, by key, list and length.
    flaws: Vec<Flaw>,
    /// For each value, the number of the latest list that contained it, from 1.
    seen: Vec<u32>,
    /// Number of lists that were checked.
    lists: u32,
    /// For each key, the accesses of the current transaction.
    visits: Vec<Visit>,
    /// Keys, each with a transaction that read the last known state of the key.
    latest_reads: Vec<(Key, u32)>,
    /// Keys, each with a transaction whose appends to the key no read contains.
    unread: Vec<(Key, u32)>,
    /// Transactions that read a list and then appended to it, if another append may have come
    /// between: the key, the number of elements that the transaction found, and the transaction.
    updates: Vec<(Key, u32, u32)>,
}

/// An invalid element of a list.
#[derive(Clone, Copy)]
struct Flaw {
    key: Key,
    branch: u32,
    /// Length of the shortest read that contains this element.
    length: u32,
    anomaly: Anomaly,
    value: Value,
    writer: Option<u32>,
    is_reported: bool,
}

/// The accesses of one transaction to a key so far.
#[derive(Clone, Copy, Default)]
struct Visit {
    /// The index of the transaction, from 1; 0 before the first one.
    by: u32,
    /// Number of elements that the transaction appended.
    appended: u32,
    /// The position of the last appended element.
    place: u32,
    /// Number of elements in the list before the transaction's own ones, if it read the list.
    found: Option<u32>,
}

impl Finder<'_> {
    /// Finds the transactions that appended the elements of `key`, and the invalid elements.
    fn order(&mut self, key: Key) {
        let branches = &self.transactions.lists[key.0 as usize].branches;
        let longest = branches.first().map_or(&[][..], |list| list);
        let order = self.check_list(key, 0, longest);
        for (branch, list) in (1..).zip(branches.iter().skip(1)) {
            self.check_list(key, branch, list);
        }
        let writers: Vec<u32> = order.iter().flatten().map(|write| write.transaction).collect();
        for pair in writers.windows(2).filter(|pair| pair[0] != pair[1]) {
            self.found.add(pair[0], pair[1], Kind::Ww);
        }
        self.orders.push(order);
    }

    /// Returns the append of each element of `list`, and records invalid elements. `branch`: the
    /// index of the list among those that were read of `key`.
    fn check_list(&mut self, key: Key, branch: u32, list: &[Value]) -> Vec<Option<Write>> {
        let mut aborted = None;
        self.lists += 1;
        let mut writes = Vec::with_capacity(list.len());
        for (place, &value) in (0..).zip(list) {
            let mut flaw = |anomaly, value, writer| {
                let length = place + 1;
                self.flaws.push(Flaw {
                    key,
                    branch,
                    length,
                    anomaly,
                    value,
                    writer,
                    is_reported: false,
                });
            };
            let write = self.transactions.write(key, value).copied();
            let writer = write.map(|write| write.transaction);
            let outcome = writer.map(|writer| self.transactions.all[writer as usize].outcome);
            let seen = std::mem::replace(&mut self.seen[value.0 as usize], self.lists);
            let is_new = seen != self.lists;
            if !is_new {
                flaw(Anomaly::DuplicateElements, value, writer);
            }
            match outcome {
                None => flaw(Anomaly::GarbageRead, value, None),
                Some(Outcome::Aborted) => {
                    flaw(Anomaly::AbortedRead, value, writer);
                    aborted = Some((value, writer));
                }
                Some(Outcome::Committed) if aborted.is_some() => {
                    let (value, writer) = aborted.take().expect("it was just looked at");
                    flaw(Anomaly::DirtyUpdate, value, writer);
                }
                Some(_) => {}
            }
            let write = write.filter(|_| is_new && outcome != Some(Outcome::Aborted));
            if let Some(write) = write {
                self.found.is_effective[write.transaction as usize] = true;
                if branch == 0 {
                    self.places[write.step as usize] = place;
                }
            }
            writes.push(write);
        }
        writes
    }

    /// Adds the dependencies of `transaction`, which must have taken effect.
    fn visit(&mut self, transaction: u32) {
        let range = self.transactions.range_of(transaction);
        for at in range.clone() {
            let Step { key, access } = self.transactions.steps[at];
            let visit = &mut self.visits[key.0 as usize];
            if visit.by != transaction + 1 {
                *visit = Visit { by: transaction + 1, ..Visit::default() };
            }
            match access {
                Access::Write(_) => self.append(transaction, key, self.places[at]),
                Access::ReadList { branch, length } => {
                    self.read(transaction, at, key, branch, length);
                }
                Access::Read(_) | Access::ReadOther(_) => unreachable!("lists are read as lists"),
            }
        }
        for Step { key, .. } in &self.transactions.steps[range] {
            let visit = &mut self.visits[key.0 as usize];
            let Some(found) = visit.found.take().filter(|_| visit.appended > 0) else { continue };
            let next = self.orders[key.0 as usize].get(found as usize).copied().flatten();
            if next.is_none_or(|next| next.transaction != transaction) {
                self.updates.push((*key, found, transaction));
            }
        }
    }

    fn append(&mut self, transaction: u32, key: Key, place: u32) {
        let visit = &mut self.visits[key.0 as usize];
        let before = (visit.appended > 0).then_some(visit.place);
        visit.appended += 1;
        visit.place = place;
        if place == UNREAD && before != Some(UNREAD) {
            self.unread.push((key, transaction));
        }
        if before.is_some_and(|before| place < before) {
            let transactions = self.transactions;
            self.found.observe(Anomaly::IncompatibleOrder, || Observation {
                anomaly: Anomaly::IncompatibleOrder,
                by: reader(transactions, key, 0, place + 1),
                other: Some(transaction),
                key,
                value: transactions.list(key, 0, place + 1).last().copied(),
            });
        }
    }

    fn read(&mut self, by: u32, at: usize, key: Key, branch: u32, length: u32) {
        self.report_flaws(by, key, branch, length);
        let transactions = self.transactions;
        if branch != 0 {
            self.found.observe(Anomaly::IncompatibleOrder, || {
                let list = transactions.list(key, branch, length);
                let longest = &transactions.lists[key.0 as usize].branches[0];
                let shared = longest.iter().zip(list).take_while(|(one, two)| one == two).count();
                let other = Some(reader(transactions, key, 0, shared as u32 + 1));
                Observation { anomaly: Anomaly::IncompatibleOrder, by, other, key, value: None }
            });
            let last = transactions.list(key, branch, length).last();
            if let Some(write) = last.and_then(|&value| transactions.write(key, value))
                && self.found.is_effective[write.transaction as usize]
            {
                self.found.add(write.transaction, by, Kind::Wr);
            }
            return;
        }
        let order = &self.orders[key.0 as usize][..length as usize];
        let visit = &mut self.visits[key.0 as usize];
        // An append that follows the read in the same transaction had not happened yet.
        let is_own = |write: &Option<Write>| {
            write.is_some_and(|write| write.transaction == by && (write.step as usize) < at)
        };
        let others = length.checked_sub(visit.appended);
        let others = others.filter(|&others| order[others as usize..].iter().all(is_own));
        let state = others.unwrap_or(length);
        let before = visit.found.replace(state);
        if let Some(Some(write)) = order[..state as usize].last()
            && write.transaction == by
            && write.step as usize > at
        {
            let value = Some(transactions.list(key, 0, state)[state as usize - 1]);
            let anomaly = Anomaly::FutureRead;
            self.found.observe(anomaly, || Observation { anomaly, by, other: None, key, value });
        } else if others.is_none() || before.is_some_and(|before| before != state) {
            let anomaly = Anomaly::Internal;
            let observation = Observation { anomaly, by, other: None, key, value: None };
            self.found.observe(anomaly, || observation);
        }
        if before != Some(state) {
            self.depend(by, key, state as usize);
        }
    }

    /// Adds the dependencies of the transaction `by`, which found `state` elements in the list
    /// `key`.
    fn depend(&mut self, by: u32, key: Key, state: usize) {
        let order = &self.orders[key.0 as usize];
        let before = order[..state].iter().rposition(Option::is_some);
        if let Some(before) = before
            && let Some(write) = order[before]
            && write.transaction != by
        {
            let writer = write.transaction;
            self.found.add(writer, by, Kind::Wr);
            let range = self.transactions.range_of(writer);
            let is_later = |step: usize| {
                let is_of_key = self.transactions.steps[step].key == key;
                let is_write = matches!(self.transactions.steps[step].access, Access::Write(_));
                is_of_key && is_write && self.places[step] as usize >= state
            };
            if write.is_overwritten && (write.step as usize + 1..range.end).any(is_later) {
                let value = Some(self.transactions.list(key, 0, state as u32)[before]);
                let (anomaly, other) = (Anomaly::IntermediateRead, Some(writer));
                self.found.observe(anomaly, || Observation { anomaly, by, other, key, value });
            }
        }
        match order[state..].iter().flatten().next() {
            Some(next) if next.transaction == by => {}
            Some(next) => self.found.add(by, next.transaction, Kind::Rw),
            None => self.latest_reads.push((key, by)),
        }
    }

    /// Reports the invalid elements among the first `length` elements of a list that the
    /// transaction `by` read, unless an earlier read contained them.
    fn report_flaws(&mut self, by: u32, key: Key, branch: u32, length: u32) {
        let first = self.flaws.partition_point(|flaw| (flaw.key, flaw.branch) < (key, branch));
        for flaw in &mut self.flaws[first..] {
            if (flaw.key, flaw.branch) != (key, branch) || flaw.length > length {
                break;
            }
            if !std::mem::replace(&mut flaw.is_reported, true) {
                let Flaw { anomaly, value, writer, .. } = *flaw;
                self.found.observe(anomaly, || Observation {
                    anomaly,
                    by,
                    other: writer,
                    key,
                    value: Some(value),
                });
            }
        }
    }

    /// Records transactions that read the same state of a key and then changed the key.
    fn find_lost_updates(&mut self) {
        self.updates.sort_unstable();
        for (at, &(key, found, by)) in self.updates.iter().enumerate() {
            let before = at.checked_sub(1).map(|before| self.updates[before]);
            let other = match before {
                Some((other_key, other, transaction)) if (other_key, other) == (key, found) => {
                    Some(transaction)
                }
                _ => {
                    let next = self.orders[key.0 as usize].get(found as usize).copied().flatten();
                    next.map(|next| next.transaction).filter(|&next| {
                        let state = state(self.transactions, next, key);
                        state.is_some_and(|state| state.len() == found as usize)
                    })
                }
            };
            if other.is_some() {
                let (anomaly, value) = (Anomaly::LostUpdate, None);
                self.found.observe(anomaly, || Observation { anomaly, by, other, key, value });
            }
        }
    }

    /// Adds the dependencies of appends that no read contains. They came after all appends that
    /// were read.
    fn add_unread(&mut self) {
        self.unread.sort_unstable();
        self.latest_reads.sort_unstable();
        for unread in self.unread.chunk_by(|one, other| one.0 == other.0) {
            let key = unread[0].0;
            let first = self.latest_reads.partition_point(|read| read.0 < key);
            let readers = self.latest_reads[first..].iter().take_while(|read| read.0 == key);
            let readers: Vec<u32> = readers.map(|&(_, reader)| reader).collect();
            let writers: Vec<u32> = unread.iter().map(|&(_, writer)| writer).collect();
            if let Some(last) = self.orders[key.0 as usize].iter().flatten().last() {
                for &writer in &writers {
                    self.found.add(last.transaction, writer, Kind::Ww);
                }
            }
            self.found.add_missed(&readers, &writers);
            let versions =
                writers.into_iter().map(|writer| Version { key, writer, readers: Vec::new() });
            self.found.unordered.push(versions.collect());
        }
    }
}

/// Returns a transaction that read at least `length` elements of the list `branch` of `key`. There
/// must be one.
fn reader(transactions: &Transactions, key: Key, branch: u32, length: u32) -> u32 {
    let has_read = |&by: &u32| {
        transactions.steps_of(by).iter().any(|step| match step.access {
            Access::ReadList { branch: of, length: read } => {
                step.key == key && of == branch && read >= length
            }
            _ => false,
        })
    };
    let mut all = 0..transactions.all.len() as u32;
    all.find(has_read).expect("lists are those that were read")
}
