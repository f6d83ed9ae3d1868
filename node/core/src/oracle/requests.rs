//! The replies that a replica may give to clients.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::events::{Answer, Request};
use super::text::quoted_entry;
use super::{
    Decided, EntryText, Oracle, Quorum, READ_IS_CONFIRMED, READ_IS_CURRENT, Violation,
    WRITE_IS_DECIDED,
};
use crate::protocol::invariants::Observed;
use crate::protocol::{Ballot, Index, NodeId, Outcome, Replica, Roster};

/// The unanswered requests of each node, in the order of their arrival. Invariant: no list is empty.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
pub(super) struct Requests(BTreeMap<NodeId, Vec<Pending>>);

#[derive(Clone, PartialEq, Eq, Hash)]
struct Pending {
    request: Request,
    /// For a read: the number of entries that were decided when it arrived.
    decided: Index,
    /// For a read: whether the end of its node's roster was decided when it arrived.
    is_roster_over: bool,
    /// For a read: the peers that have sent its node any message since, without a higher promise.
    confirmed_by: BTreeSet<NodeId>,
}

impl Requests {
    pub(crate) fn is_pending_at(&self, id: NodeId) -> bool {
        self.0.contains_key(&id)
    }

    pub(crate) fn has_read_at(&self, id: NodeId) -> bool {
        self.0.get(&id).is_some_and(|all| all.iter().any(|pending| !pending.request.is_write))
    }

    /// Removes the request of an answer. Of several copies, a reply is for the oldest, which demands least.
    fn remove<M: EntryText>(&mut self, id: NodeId, answer: &Answer<M>) -> Option<Pending> {
        let all = self.0.get_mut(&id)?;
        let is_copy = |pending: &Pending| pending.request.id == answer.id;
        let position = match answer.outcome {
            Outcome::Reply(_) => all.iter().position(is_copy),
            Outcome::Redirect(_) | Outcome::Busy => all.iter().rposition(is_copy),
        };
        let pending = all.remove(position?);
        if all.is_empty() {
            self.0.remove(&id);
        }
        Some(pending)
    }
}

impl<M: EntryText> Oracle<M> {
    pub(super) fn record_request(&mut self, id: NodeId, request: &Request) {
        let decided =
            if request.is_write { Index::ZERO } else { Index(self.decided().len() as u64) };
        let is_roster_over = !request.is_write
            && request.promised.roster() as usize + 1 < self.decisions.rosters.len();
        let pending = Pending {
            request: request.clone(),
            decided,
            is_roster_over,
            confirmed_by: BTreeSet::new(),
        };
        Arc::make_mut(&mut self.requests).0.entry(id).or_default().push(pending);
    }

    pub(super) fn record_confirmation(&mut self, from: NodeId, promised: Ballot, to: NodeId) {
        if !self.requests.has_read_at(to) {
            return;
        }
        for pending in Arc::make_mut(&mut self.requests).0.entry(to).or_default() {
            if !pending.request.is_write && promised <= pending.request.promised {
                pending.confirmed_by.insert(from);
            }
        }
    }

    pub(super) fn forget_requests(&mut self, id: NodeId) {
        if self.requests.is_pending_at(id) {
            Arc::make_mut(&mut self.requests).0.remove(&id);
        }
    }

    pub(super) fn check_answer(
        &mut self,
        replica: &Replica<M>,
        answer: &Answer<M>,
    ) -> Result<(), Violation> {
        let id = replica.config().node;
        let pending = Arc::make_mut(&mut self.requests).remove(id, answer);
        let Outcome::Reply(reply) = &answer.outcome else { return Ok(()) };
        match pending {
            Some(write) if write.request.is_write => self.check_write(id, &write.request, reply),
            Some(read) => self.check_read(replica, &read, answer, reply),
            None => {
                let detail =
                    format!("{id} replies to a request that it has answered, or never received");
                Err(Violation::new(WRITE_IS_DECIDED, detail))
            }
        }
    }

    fn check_write(&self, id: NodeId, write: &Request, reply: &M::Reply) -> Result<(), Violation> {
        // A client cannot change the members: the leader appends an empty entry instead.
        let entry: &[u8] = if Roster::is_stop_sign(&write.body) { &[] } else { &write.body };
        let explains = |decided: &Decided<M>| {
            *decided.entry == *entry && decided.reply.as_ref() == Some(reply)
        };
        if self.decided().iter().rev().any(explains) {
            return Ok(());
        }
        let entry = quoted_entry::<M>(entry);
        let detail =
            format!("{id} replies to {entry}, which is not decided, or has another result");
        Err(Violation::new(WRITE_IS_DECIDED, detail).with_ballot(write.promised))
    }

    fn check_read(
        &self,
        replica: &Replica<M>,
        read: &Pending,
        answer: &Answer<M>,
        reply: &M::Reply,
    ) -> Result<(), Violation> {
        let id = replica.config().node;
        let ballot = read.request.promised;
        let applied = answer.applied.end;
        if applied < read.decided {
            let entry = quoted_entry::<M>(&self.decided()[applied.0 as usize].entry);
            let detail = format!(
                "{id} answers a read without entry {applied}, which was decided as {entry} before the read arrived"
            );
            return Err(Violation::new(READ_IS_CURRENT, detail)
                .with_entry(applied)
                .with_ballot(ballot));
        }

        // If the state has changed meanwhile, the reply may be that of an earlier state.
        let has_same_state = answer.applied.start == Observed::of(replica).applied;
        if has_same_state && *reply != replica.machine().query(&read.request.body) {
            let detail = format!("{id} answers a read with another result than its state has");
            return Err(Violation::new(READ_IS_CURRENT, detail));
        }

        if read.is_roster_over {
            let detail = format!(
                "{id} answers a read under {ballot}, whose roster had ended when the read arrived"
            );
            return Err(Violation::new(READ_IS_CONFIRMED, detail).with_ballot(ballot));
        }
        self.require_quorum(Quorum::Accept, ballot, |voter| {
            voter.node == id || read.confirmed_by.contains(&voter.node)
        })
        .map_err(|voters| {
            let detail = format!(
                "{id} answers a read, but since it arrived, {ballot} was confirmed by {voters}"
            );
            Violation::new(READ_IS_CONFIRMED, detail).with_ballot(ballot)
        })
    }
}
