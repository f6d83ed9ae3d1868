//! Finds out whether an operation without a receipt has run: see [`AtDeadline::Settle`](super::AtDeadline::Settle).

use std::time::Instant;

use super::super::request::set_ticket;
use super::Requests;
use crate::kv::mvcc::{Command, LeaseId, Operation};
use crate::wire::SessionId;

impl Requests {
    /// Replaces the operation at `place` by one without an effect, and searches for the leader again.
    pub(super) fn settle(&mut self, place: usize, now: Instant) {
        self.end_search(place, now);
        let pending = &mut self.pending[place];
        let mut refused = Vec::new();
        Operation::Revoke(LeaseId::NONE).encode(&mut refused);
        pending.bytes.clear();
        Command::wrap(&refused, (SessionId::NONE, 0, 0), &mut pending.bytes);
        set_ticket(&mut pending.bytes, pending.ticket.expect("it was sent"));
        pending.deadline = now + self.timeout;
        pending.holder = None;
        // A refusal of this copy says nothing about the original.
        pending.sent_count += 1;
        self.send_to_group(place, now);
    }
}
