//! The requests of level 2. The clients send them between their other operations, with the same sessions,
//! retries and deadlines.

use super::super::oracle::Violation;
use super::super::plan::Level2;
use super::super::tally::Case;
use super::super::world::World;
use super::naive::{Random, random};
use super::reads::Purpose;
use super::reference::{Ticket, same};
use node::kv::Reply;
use node::kv::mvcc::{BARRIER, Command, KEY_BYTES_MAX, Operation, Receipt, Revision, Upgrade};
use node::protocol::Index;

/// The most parts of an operation. A join of more parts would be larger than a part.
const PARTS_MAX: usize = 6;
/// The longest lease.
pub const TTL_S_MAX: u64 = 3;

#[derive(Clone)]
pub enum Call {
    Upgrade,
    /// `decided`: the number of decided entries when the read started.
    Barrier {
        decided: Index,
    },
    Write(Write),
}

#[derive(Clone)]
pub struct Write {
    operation: Operation<'static>,
    /// The indexes of the parts that have arrived.
    parts: Vec<Index>,
    /// The ticket of the command in flight, and whether that is a part.
    sent: (Ticket, bool),
    /// Whether the cluster was at level 1 when the command was first sent.
    is_premature: bool,
}

impl World {
    /// Lets a client start a call, if it is ready and draws one. Returns whether it has.
    pub fn start_call(&mut self, client: usize) -> Result<bool, Violation> {
        let now_us = self.queue.now_us();
        let (Some(level_2), Some(reference)) = (&self.plan.level_2, &self.oracle.reference) else {
            return Ok(false);
        };
        let (&Level2 { from_us, history_bytes, .. }, revision) = (level_2, reference.revision());
        if now_us < from_us || !self.clients[client].may_call(now_us) {
            return Ok(false);
        }
        if let Some(expiry) = self.callers.expiries.pop_front() {
            return self.propose(client, expiry, Vec::new()).map(|()| true);
        }
        match self.random.u8(0..12) {
            0..4 => return Ok(false),
            4..9 if revision == 0 => {
                self.call(client, Call::Upgrade, Upgrade { history_bytes }.encode())?;
            }
            4..6 if revision > 0 => {
                let decided = Index(self.oracle.decided_count());
                self.call(client, Call::Barrier { decided }, BARRIER.to_vec())?;
            }
            _ => {
                let operation = self.draw_operation(revision);
                self.propose(client, operation, Vec::new())?;
            }
        }
        Ok(true)
    }

    /// Checks the reply to the call of a client, and lets the client continue.
    pub fn replied(&mut self, client: usize, reply: &Reply) -> Result<(), Violation> {
        let call = self.callers.calls[client].take().expect("a reply follows a call");
        match (call, reply, Receipt::decode(reply.value())) {
            (Call::Write(Write { is_premature: true, .. }), Reply::Malformed, _) => {}
            (Call::Upgrade, Reply::Found(_), Ok(receipt)) if receipt.after > 0 => {}
            (Call::Barrier { decided }, Reply::Found(_), Ok(Receipt { applied, .. })) => {
                if applied < decided {
                    return Err(format!(
                        "a read is not linearizable: its barrier names {applied} entries, but \
                         {decided} were decided before it started"
                    ));
                }
                let txn = self.draw_read();
                self.read_at_any_node(applied, txn, Purpose::Read)?;
            }
            (Call::Write(write), Reply::Found(_), Ok(receipt)) => {
                return self.written(client, write, receipt);
            }
            _ => return Err(format!("unexpected reply at level 2: {reply}")),
        }
        self.rest(client);
        Ok(())
    }

    fn written(&mut self, client: usize, write: Write, receipt: Receipt) -> Result<(), Violation> {
        let Write { operation, mut parts, sent: (ticket, is_part), .. } = write;
        same("receipt", Some(receipt), self.reference().result(ticket).map(|result| result.0))?;
        if is_part {
            parts.push(Index(receipt.applied.0 - 1));
            return self.propose(client, operation, parts);
        }
        self.tally.cases.count(Case::Receipt);
        self.tally.cases.add(Case::Joined, !parts.is_empty());
        if let (Operation::Txn(txn), Ok(_)) = (operation, receipt.result) {
            self.read_at_any_node(receipt.applied, txn, Purpose::Reply(ticket))?;
        }
        self.rest(client);
        Ok(())
    }

    /// Sends an operation: whole, or else the part that follows `parts`, or their join.
    fn propose(
        &mut self,
        client: usize,
        operation: Operation<'static>,
        parts: Vec<Index>,
    ) -> Result<(), Violation> {
        let (whole, part_bytes) = (encoded(&operation), self.part_bytes());
        let part = whole.chunks(part_bytes).nth(parts.len()).filter(|_| whole.len() > part_bytes);
        let (bytes, meant) = match part {
            Some(part) => (encoded(&Operation::Part(part)), Operation::Part(&[])),
            None if parts.is_empty() => (whole.clone(), operation.clone()),
            None => (encoded(&Operation::Join(parts.clone())), operation.clone()),
        };
        let (numbers @ (session, number, _), mut entry) =
            (self.clients[client].next_numbers(), Vec::new());
        Command::wrap(&bytes, numbers, &mut entry);
        let reference = self.oracle.reference.as_mut().expect("only then do clients call");
        reference.expect((session, number), meant, self.queue.now_us());
        let (sent, is_premature) = (((session, number), part.is_some()), reference.revision() == 0);
        self.call(client, Call::Write(Write { operation, parts, sent, is_premature }), entry)
    }

    fn call(&mut self, client: usize, call: Call, body: Vec<u8>) -> Result<(), Violation> {
        self.callers.calls[client] = Some(call);
        let now_us = self.queue.now_us();
        let step =
            self.clients[client].call(body, &self.plan, now_us, &mut self.ids, &mut self.random);
        self.carry_on(client, step, None)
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

fn encoded(operation: &Operation<'_>) -> Vec<u8> {
    let mut bytes = Vec::new();
    operation.encode(&mut bytes);
    bytes
}
