//! Reads of one node's store, once that node has the entries that a receipt names: linearizable reads after
//! a barrier, and rebuilt replies to transactions.

use super::naive::{Random, random};
use super::reference::{Ticket, same};
use crate::simulation::tally::Case;
use crate::simulation::world::World;
use crate::simulation::world::checks::Violation;
use quorate_core::kv::mvcc::{Refusal, Revision, Step, Txn, View};
use quorate_core::protocol::Index;
use quorate_core::protocol::invariants::Observed;

/// The most readers that wait at one node. A removed node never gets their entries.
const READERS_MAX: usize = 16;

#[derive(Clone)]
pub(super) struct Reader {
    applied: Index,
    txn: Txn<'static>,
    purpose: Purpose,
}

#[derive(Clone, Copy)]
pub(super) enum Purpose {
    Read,
    /// The reply to the transaction with this ticket.
    Reply(Ticket),
}

impl World {
    /// Serves the readers of a node that has their entries.
    pub(super) fn serve_readers(&mut self, at: usize) -> Result<(), Violation> {
        let node = &mut self.nodes[at];
        let Some(replica) = node.replica().filter(|_| !node.front.readers.is_empty()) else {
            return Ok(());
        };
        let applied = Observed::of(replica).applied;
        let ready = node.front.readers.extract_if(.., |reader| reader.applied <= applied);
        for Reader { txn, purpose, .. } in ready.collect::<Vec<_>>() {
            let served = match purpose {
                Purpose::Read => self.read(at, &txn),
                Purpose::Reply(ticket) => self.rebuild(at, &txn, ticket),
            };
            served.map_err(|wrong| format!("n{}: {wrong}\n  for {txn:?}", at + 1))?;
        }
        Ok(())
    }

    /// Lets a random node run `txn` when it has `applied` entries: at once, or after its next step.
    pub(super) fn read_at_any_node(
        &mut self,
        applied: Index,
        txn: Txn<'static>,
        purpose: Purpose,
    ) -> Result<(), Violation> {
        let at = self.random.usize(0..self.plan.nodes);
        let node = &mut self.nodes[at];
        let Some(replica) = node.replica().filter(|_| node.front.readers.len() < READERS_MAX)
        else {
            return Ok(());
        };
        let lags = Observed::of(replica).applied < applied;
        self.tally.cases.add(Case::ReadWaited, lags && matches!(purpose, Purpose::Read));
        node.front.readers.push(Reader { applied, txn, purpose });
        if self.random.bool() { self.serve_readers(at) } else { Ok(()) }
    }

    /// Draws a transaction without writes.
    pub(super) fn draw_read(&mut self) -> Txn<'static> {
        let mut txn = random::txn(&mut Random(self.random.fork()), self.reference().revision());
        remove_writes(&mut txn);
        txn
    }

    fn read(&mut self, at: usize, txn: &Txn<'_>) -> Result<(), Violation> {
        let replica = self.nodes[at].replica().expect("it serves");
        let view = replica.machine().view().ok_or("a barrier of level 2 has led to level 1")?;
        let status = replica.status();
        match (view.read(txn, &mut |_| true), self.reference().read(status.applied, txn)) {
            (Err(Refusal::Compacted), Ok(_)) if lacks_history(&view, txn, view.revision()) => {
                self.tally.cases.count(Case::ReadCompacted);
            }
            (found, expected) => same("result of a read", found, expected.map(Some))?,
        }
        self.tally.cases.count(Case::Read);
        self.tally.cases.add(Case::ReadAtFollower, status.leads.is_none());
        Ok(())
    }

    fn rebuild(&mut self, at: usize, txn: &Txn<'_>, ticket: Ticket) -> Result<(), Violation> {
        let replica = self.nodes[at].replica().expect("it serves");
        let view = replica.machine().view().ok_or("a receipt has led to level 1")?;
        let (receipt, expected) = self.reference().result(ticket).expect("it has a receipt");
        let is_old = view.revision() > receipt.after && txn.plain_reply(receipt).is_none();
        match view.reply(txn, receipt, &mut |_| true) {
            None if lacks_history(&view, txn, receipt.before) => {
                self.tally.cases.count(Case::ReplyLost);
            }
            reply => {
                same("rebuilt reply", &reply, expected)?;
                self.tally.cases.count(Case::Reply);
                self.tally.cases.add(Case::ReplyAfterWrites, is_old);
            }
        }
        Ok(())
    }
}

fn remove_writes(txn: &mut Txn<'_>) {
    for branch in [&mut txn.success, &mut txn.failure] {
        branch.retain_mut(|step| match step {
            Step::Txn(nested) => {
                remove_writes(nested);
                true
            }
            Step::Range(_) => true,
            Step::Put(_) | Step::Delete(_) => false,
        });
    }
}

/// Whether `view` cannot go back to `revision`, or to a revision that `txn` reads.
fn lacks_history(view: &View<'_>, txn: &Txn<'_>, revision: Revision) -> bool {
    let lacks = |revision| revision < view.revision() && view.changes(revision + 1).is_none();
    lacks(revision)
        || txn.success.iter().chain(&txn.failure).any(|step| match step {
            Step::Range(range) => range.revision > 0 && lacks(range.revision),
            Step::Txn(nested) => lacks_history(view, nested, revision),
            Step::Put(_) | Step::Delete(_) => false,
        })
}
