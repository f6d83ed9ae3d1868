//! Reads of a store at level 2: of its keys, now and earlier, and the full replies to its receipts.

use alloc::vec::Vec;
use core::ops::RangeInclusive;

use super::super::tree::Tree;
use super::range::collect;
use super::{
    Changes, Delete, Found, Horizon, Lease, LeaseId, Pair, Put, Range, Receipt, Refusal, Registry,
    Revision, Room, Span, Stamp, State, Step, Txn,
};
use crate::protocol::Index;

/// Counting this many keys takes as long as reading one.
const COUNTED_PER_KEY: usize = 256;

/// A store at level 2, for reading.
#[derive(Clone, Copy)]
pub struct View<'a> {
    pub(in super::super) pairs: &'a Tree,
    pub(in super::super) state: &'a State,
}

/// The reply to a transaction.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TxnReply {
    /// Whether the compares held.
    pub succeeded: bool,
    /// The reply to each step of the branch that ran, with the revision after that step.
    pub steps: Vec<(Revision, StepReply)>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum StepReply {
    Range(Found),
    /// The pair that was replaced, if there was one and the step returns it.
    Put(Option<Pair>),
    /// `old`: empty unless the step returns the pairs.
    Delete {
        count: u64,
        old: Vec<Pair>,
    },
    Txn(TxnReply),
}

/// A transaction that runs again, on a copy of the map.
struct Replay<'a> {
    view: View<'a>,
    /// The map before the transaction, and its revision.
    start: (&'a Tree, Revision),
    /// The map after the steps so far, if one has changed it.
    changed: Option<Tree>,
    room: Room<'a>,
}

impl<'a> View<'a> {
    pub fn revision(&self) -> Revision {
        self.state.revision()
    }

    /// The revision of the latest compaction, or -1.
    pub fn floor(&self) -> Revision {
        self.state.floor
    }

    /// The lowest revision at which a watch can start here. It differs between replicas.
    pub fn oldest(&self) -> Revision {
        self.state.history.first().max(self.floor())
    }

    /// The revision and the floor, for [`Store::without_surplus`](crate::kv::Store::without_surplus).
    pub fn horizon(&self) -> Horizon {
        Horizon { revision: self.revision(), floor: self.floor() }
    }

    /// The revisions that a restart needs beside an image: not those that the image has, or that it could not keep.
    pub fn earlier_revisions(&self) -> RangeInclusive<Revision> {
        let history = &self.state.history;
        let last = self.revision() - Revision::from(history.imaged().is_some());
        history.first_fitting().max(self.floor())..=last
    }

    /// Returns the changes of a revision, if the history has them, even below the floor.
    pub fn changes(&self, revision: Revision) -> Option<&'a Changes> {
        self.state.history.changes(revision)
    }

    /// The size of the history, and its limit.
    pub fn history_bytes(&self) -> (u64, u64) {
        (self.state.history.size_bytes(), self.state.history.size_bytes_max)
    }

    pub fn get(&self, key: &[u8]) -> Option<Pair> {
        self.pairs.pair(key).map(Pair::of)
    }

    /// Returns the current pairs of a span, in order.
    pub fn pairs(&self, span: Span<'a>) -> impl Iterator<Item = Pair> + use<'a> {
        span.pairs(self.pairs).map(Pair::of)
    }

    /// Passes each key, stamp and value at `revision` to `take`, in order. Zero is the current revision.
    pub fn visit_all(
        &self,
        revision: Revision,
        mut take: impl FnMut(&[u8], Stamp, &[u8]),
    ) -> Result<(), Refusal> {
        self.state.check_revision(revision)?;
        let revision = if revision == 0 { self.revision() } else { revision };
        for (key, stored) in
            self.at(revision, [Span::ALL]).ok_or(Refusal::Compacted)?.pairs_from(&[])
        {
            let (stamp, value) = Stamp::split(stored);
            take(key, stamp, value);
        }
        Ok(())
    }

    pub fn registry(&self) -> &'a Registry {
        &self.state.registry
    }

    pub fn lease(&self, id: LeaseId) -> Option<&'a Lease> {
        self.state.leases.get(id)
    }

    pub fn lease_count(&self) -> usize {
        self.state.leases.count()
    }

    /// Returns the leases that were granted or renewed from the entry at `index` on, in that order.
    pub fn leases_from(
        &self,
        index: Index,
    ) -> impl Iterator<Item = (LeaseId, &'a Lease)> + use<'a> {
        self.state.leases.renewed_from(index)
    }

    /// Whether [`View::read`] or [`View::reply`] looks at no more than about `limit` keys and changes.
    /// `before`: the revision on which the transaction runs.
    pub fn is_quick(&self, txn: &Txn<'_>, before: Revision, limit: usize) -> bool {
        let mut room = limit;
        let revision = lowest_revision(txn).min(before);
        if revision < self.revision() {
            txn.visit_spans(&mut |span| {
                room = room.saturating_sub(self.undo_cost(revision, span, room))
            });
        }
        self.spend_on_keys(txn, &mut room);
        room > 0
    }

    /// Subtracts the keys that any branch of `txn` looks at from `room`.
    fn spend_on_keys(&self, txn: &Txn<'_>, room: &mut usize) {
        let spend = |span: Span<'_>, taken: usize, room: &mut usize| {
            let keys = match span.end {
                [] => 1,
                _ => 1 + span.pairs(self.pairs).take(taken.min(*room)).count(),
            };
            *room = room.saturating_sub(keys);
        };
        txn.compares.iter().for_each(|compare| spend(compare.span, usize::MAX, room));
        for step in txn.success.iter().chain(&txn.failure) {
            match step {
                Step::Range(range) => {
                    let taken = range.page().unwrap_or(usize::MAX);
                    spend(range.span, taken, room);
                    // A page also counts the rest of its span, by leaves.
                    if taken < usize::MAX && !range.span.end.is_empty() && *room > 0 {
                        *room = room.saturating_sub(range.span.count(self.pairs) / COUNTED_PER_KEY);
                    }
                }
                Step::Delete(delete) => spend(delete.span, usize::MAX, room),
                Step::Put(_) => *room = room.saturating_sub(1),
                Step::Txn(nested) => self.spend_on_keys(nested, room),
            }
        }
    }

    /// Whether the branch that would run now reads a revision that this replica lacks. Compacted revisions
    /// do not count: the transaction itself refuses those, after its other errors.
    pub fn lacks_revision_of(&self, txn: &Txn<'_>) -> bool {
        let lacking = self.state.floor.max(1)..self.state.history.first() - 1;
        let mut steps = Vec::new();
        txn.choose(self.pairs, &mut steps);
        steps
            .iter()
            .any(|step| matches!(step, Step::Range(range) if lacking.contains(&range.revision)))
    }

    /// Runs a transaction that does not write. `Ok(None)`: `room` has refused a step.
    pub fn read(&self, txn: &Txn<'_>, room: Room<'_>) -> Result<Option<TxnReply>, Refusal> {
        assert!(!txn.may_write(), "a write needs the log");
        let mut steps = Vec::new();
        txn.choose(self.pairs, &mut steps);
        steps.iter().try_for_each(|step| match step {
            Step::Range(range) => self.state.check_revision(range.revision),
            _ => Ok(()),
        })?;
        let start = (self.pairs, self.revision());
        Replay { view: *self, start, changed: None, room }.run(txn)
    }

    /// Rebuilds the reply to a transaction that has run. None if this replica lacks the history for that,
    /// or if `room` has refused a step.
    pub fn reply(&self, txn: &Txn<'_>, receipt: &Receipt, room: Room<'_>) -> Option<TxnReply> {
        txn.plain_reply(receipt).or_else(|| {
            let mut spans = Vec::new();
            txn.visit_spans(&mut |span| spans.push(span));
            let pairs = self.at(receipt.before, spans)?;
            let start = (&pairs, receipt.before);
            Replay { view: *self, start, changed: None, room }.run(txn).ok()?
        })
    }

    /// Passes the pairs of the reply that a transaction would have now to `room`. Changes nothing.
    pub fn rehearse(&self, txn: &Txn<'_>, room: Room<'_>) {
        let start = (self.pairs, self.revision());
        // The transaction itself reports a refusal.
        let _ = Replay { view: *self, start, changed: None, room }.run(txn);
    }
}

impl Txn<'_> {
    /// Whether a read in any branch names a revision.
    pub fn names_revision(&self) -> bool {
        lowest_revision(self) < Revision::MAX
    }

    /// Whether [`Txn::plain_reply`] has the reply to each branch that may write.
    pub fn has_plain_writes(&self) -> bool {
        [(true, &self.success), (false, &self.failure)].into_iter().all(|(holds, branch)| {
            let receipt = Receipt { result: Ok(holds), ..Receipt::of_barrier(Index::ZERO, 0) };
            branch.iter().all(|step| matches!(step, Step::Range(_)))
                || self.plain_reply(&receipt).is_some()
        })
    }

    /// Returns the reply if the receipt alone determines it: the branch that ran has only puts and at most
    /// one delete, and returns no pairs.
    pub fn plain_reply(&self, receipt: &Receipt) -> Option<TxnReply> {
        let succeeded = receipt.result.ok()?;
        let (mut revision, mut count) = (receipt.before, Some(receipt.count));
        let branch = if succeeded { &self.success } else { &self.failure };
        let steps = branch.iter().map(|step| {
            let (changes, reply) = match step {
                Step::Put(Put { returns_old: false, .. }) => (true, StepReply::Put(None)),
                Step::Delete(Delete { returns_old: false, .. }) => {
                    let count = count.take()?;
                    (count > 0, StepReply::Delete { count, old: Vec::new() })
                }
                _ => return None,
            };
            revision = if changes { receipt.after } else { revision };
            Some((revision, reply))
        });
        Some(TxnReply { succeeded, steps: steps.collect::<Option<_>>()? })
    }
}

impl Replay<'_> {
    /// `Ok(None)`: `room` has refused a step.
    fn run(&mut self, txn: &Txn<'_>) -> Result<Option<TxnReply>, Refusal> {
        let (succeeded, branch) = txn.branch(self.start.0);
        let mut steps = Vec::with_capacity(branch.len());
        for step in branch {
            let reply = match step {
                Step::Range(range) => self.read(range)?.map(StepReply::Range),
                Step::Put(put) => self.put(put),
                Step::Delete(delete) => self.delete(delete),
                Step::Txn(nested) => self.run(nested)?.map(StepReply::Txn),
            };
            let Some(reply) = reply else { return Ok(None) };
            steps.push((self.start.1 + Revision::from(self.changed.is_some()), reply));
        }
        Ok(Some(TxnReply { succeeded, steps }))
    }

    fn read(&mut self, range: &Range<'_>) -> Result<Option<Found>, Refusal> {
        match range.revision {
            ..=0 => Ok(range.read(self.changed.as_ref().unwrap_or(self.start.0), self.room)),
            revision if revision == self.start.1 => Ok(range.read(self.start.0, self.room)),
            _ => self.view.read_earlier(range, self.room),
        }
    }

    fn put(&mut self, put: &Put<'_>) -> Option<StepReply> {
        let (new, old) = put.written(self.pairs(), self.start.1 + 1);
        self.pairs_mut().set(put.key, new.stored, |_| ());
        let old = old.filter(|_| put.returns_old);
        (self.room)(old.as_slice()).then_some(StepReply::Put(old))
    }

    fn delete(&mut self, delete: &Delete<'_>) -> Option<StepReply> {
        let before = self.pairs().clone();
        let returned = delete.span.pairs(&before).take_while(|_| delete.returns_old);
        let old = collect(returned.map(Pair::of), self.room)?;
        let mut count = 0;
        for (key, _) in delete.span.pairs(&before) {
            self.pairs_mut().remove(key, |_| ());
            count += 1;
        }
        Some(StepReply::Delete { count, old })
    }

    fn pairs(&self) -> &Tree {
        self.changed.as_ref().unwrap_or(self.start.0)
    }

    fn pairs_mut(&mut self) -> &mut Tree {
        self.changed.get_or_insert_with(|| self.start.0.clone())
    }
}

/// The lowest revision that a read of `txn` names.
fn lowest_revision(txn: &Txn<'_>) -> Revision {
    let named = txn.success.iter().chain(&txn.failure).filter_map(|step| match step {
        Step::Range(range) => Some(range.revision).filter(|revision| *revision > 0),
        Step::Txn(nested) => Some(lowest_revision(nested)),
        Step::Put(_) | Step::Delete(_) => None,
    });
    named.min().unwrap_or(Revision::MAX)
}
