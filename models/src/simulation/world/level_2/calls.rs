//! The requests of level 2. The clients send them between their other operations, with the same sessions,
//! retries and deadlines.

use super::naive::{Random, random};
use super::reads::Purpose;
use super::reference::{Ticket, same};
use crate::simulation::plan::Level2;
use crate::simulation::tally::Case;
use crate::simulation::world::World;
use crate::simulation::world::checks::Violation;
use crate::simulation::world::client::Call;
use quorate_client::client::{Cause, Unfinished};
use quorate_core::kv::mvcc::{Command, KEY_BYTES_MAX, Operation, Receipt, Revision, Upgrade};
use quorate_core::protocol::Index;

/// The most parts of an operation. A join of more parts would be larger than a part.
const PARTS_MAX: usize = 6;
/// The longest lease.
pub(super) const TTL_S_MAX: u64 = 3;

/// A call in progress.
#[derive(Clone)]
pub(super) enum Started {
    Upgrade,
    /// `decided`: the number of decided entries when the read started.
    Barrier {
        decided: Index,
    },
    Write(Write),
}

#[derive(Clone)]
pub(super) struct Write {
    operation: Operation<'static>,
    /// The commands that would run it: whole, or as a join. Each is in another session.
    tickets: Vec<Ticket>,
    has_parts: bool,
    /// Whether the cluster was at level 1 when the call started.
    is_premature: bool,
}

impl World {
    /// Lets an idle client start a call, if it draws one. Returns whether it has.
    pub(in crate::simulation::world) fn start_call(&mut self, client: usize) -> bool {
        let now_us = self.queue.now_us();
        let (Some(level_2), Some(reference)) = (&self.plan.level_2, &self.reference) else {
            return false;
        };
        let (&Level2 { from_us, history_bytes, .. }, revision) = (level_2, reference.revision());
        if now_us < from_us {
            return false;
        }
        let write = |operation: Operation<'static>| {
            let (call, is_premature) = (Call::Operation(encoded(&operation)), revision == 0);
            let write = Write { operation, tickets: Vec::new(), has_parts: false, is_premature };
            (Started::Write(write), call)
        };
        let (started, call) = match (self.callers.proposals.pop_front(), self.random.u8(0..12)) {
            (Some(proposal), _) => write(proposal),
            (_, 0..4) => return false,
            (_, 4..9) if revision == 0 => {
                (Started::Upgrade, Call::Upgrade(Upgrade { history_bytes }))
            }
            (_, 4..6) => (Started::Barrier { decided: Index(self.decided_count()) }, Call::Barrier),
            _ => write(self.draw_operation(revision)),
        };
        self.callers.calls[client] = Some(started);
        self.clients[client].call(call, &self.plan, now_us, &mut self.random);
        true
    }

    /// Records in the reference what a command of level 2 that a client sends stands for.
    pub(in crate::simulation::world) fn notice_command(&mut self, client: usize, entry: &[u8]) {
        let Some(reference) = &mut self.reference else {
            return;
        };
        let Ok(Command { session, number, operation, .. }) = Command::decode(entry) else { return };
        let (ticket, now_us) = ((session, number), self.queue.now_us());
        match (operation, &mut self.callers.calls[client]) {
            // It may belong to an earlier call, whose other parts have failed.
            (Operation::Part(_), _) => reference.expect(ticket, Operation::Part(&[]), now_us),
            (sent, Some(Started::Write(write))) if !write.tickets.contains(&ticket) => {
                write.tickets.push(ticket);
                write.has_parts = matches!(sent, Operation::Join(_));
                reference.expect(ticket, write.operation.clone(), now_us);
            }
            _ => {}
        }
    }

    /// Checks the result of the call of a client, and lets the client continue.
    pub(in crate::simulation::world) fn replied(
        &mut self,
        client: usize,
        result: Result<Receipt, Unfinished>,
    ) -> Result<(), Violation> {
        if self.reference.is_none() {
            self.callers.unchecked = Some(result);
            return Ok(());
        }
        let is_unexpected = matches!(
            result,
            Err(Unfinished::NotRun(Cause::UnexpectedReply)
                | Unfinished::Unknown(Cause::UnexpectedReply)
                | Unfinished::NoSpace)
        );
        match (self.callers.calls[client].take().expect("a result follows a call"), result) {
            (Started::Write(Write { is_premature: true, .. }), Err(Unfinished::Unknown(_))) => {}
            (Started::Write(write), Err(Unfinished::NotRun(_)))
                if write.is_premature || !is_unexpected =>
            {
                self.tally.cases.count(Case::NotRun);
                self.forbid(&write.tickets)?;
            }
            (_, Err(_)) if !is_unexpected => {}
            (Started::Upgrade, Ok(receipt)) if receipt.after > 0 => {}
            (Started::Barrier { decided }, Ok(Receipt { applied, .. })) => {
                if applied < decided {
                    return Err(format!(
                        "a read is not linearizable: its barrier names {applied} entries, but \
                         {decided} were decided before it started"
                    ));
                }
                let txn = self.draw_read();
                self.read_at_any_node(applied, txn, Purpose::Read)?;
            }
            (Started::Write(write), Ok(receipt)) => self.written(write, receipt)?,
            _ => return Err(format!("unexpected result at level 2: {result:?}")),
        }
        self.rest(client);
        Ok(())
    }

    fn written(&mut self, write: Write, receipt: Receipt) -> Result<(), Violation> {
        let Write { operation, mut tickets, has_parts, .. } = write;
        let ticket = tickets.pop().ok_or("an operation that was never sent has a receipt")?;
        same("receipt", Some(receipt), self.reference().result(ticket).map(|result| result.0))?;
        self.forbid(&tickets)?;
        self.tally.cases.count(Case::Receipt);
        self.tally.cases.add(Case::Joined, has_parts);
        if let (Operation::Txn(txn), Ok(_)) = (operation, receipt.result) {
            self.read_at_any_node(receipt.applied, txn, Purpose::Reply(ticket))?;
        }
        Ok(())
    }

    /// Checks that commands of which a client has concluded that they never run have not, and never do.
    fn forbid(&mut self, tickets: &[Ticket]) -> Result<(), Violation> {
        let reference = self.reference.as_mut().expect("only then are calls checked");
        tickets.iter().try_for_each(|ticket| reference.forbid(*ticket))
    }

    /// Draws an operation that the front would propose. After the faults, all leases are abandoned.
    fn draw_operation(&mut self, revision: Revision) -> Operation<'static> {
        let random = &mut Random(self.random.fork());
        let lease = random::lease(random);
        match self.random.u8(0..24) {
            0 => Operation::Compact(random::revision(random, revision)),
            1 => Operation::Revoke(lease),
            2..6 if !self.converging => {
                Operation::Grant { lease, ttl_s: self.random.u64(1..=TTL_S_MAX) }
            }
            6..12 if !self.converging => Operation::Renew(lease),
            _ => loop {
                let txn = random::txn(random, revision);
                if txn.may_write() && txn.validate(KEY_BYTES_MAX).is_ok() {
                    let operation = Operation::Txn(txn);
                    if encoded(&operation).len() <= PARTS_MAX * self.part_bytes() {
                        break operation;
                    }
                }
            },
        }
    }

    fn part_bytes(&self) -> usize {
        self.plan.level_2.as_ref().expect("only then do clients call").part_bytes
    }
}

pub(crate) fn encoded(operation: &Operation<'_>) -> Vec<u8> {
    let mut bytes = Vec::new();
    operation.encode(&mut bytes);
    bytes
}
