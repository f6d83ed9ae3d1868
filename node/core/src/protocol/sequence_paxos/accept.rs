//! The accept phase of a leadership: new entries are sent to the followers and chosen.

use super::super::acceptor::Acceptor;
use super::super::ballot::{Ballot, Index, NodeId};
use super::super::entries::Batch;
use super::super::interface::{Config, Origin, Output, StateMachine};
use super::super::message::{Message, Report};
use super::super::staging;
use alloc::collections::VecDeque;

/// The state of the accept phase: the entries that the leader has inherited and added.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(in super::super) struct Accept {
    /// The number of entries inherited from earlier leaderships.
    pub adopted: Index,
    /// The accepted ballot of the log that was adopted.
    adopted_ballot: Ballot,
    /// New entries that are not yet in the log: they share a record and a message.
    pub batch: Batch,
    /// The requests for the entries from `origins_start` on.
    pub origins: VecDeque<Origin>,
    pub origins_start: Index,
    /// The end of the entries that were reported as delivered, and the end of the log at that report.
    pub reported: Index,
    pub end_at_report: Index,
}

impl Accept {
    /// Starts the phase with `adopted` entries.
    pub(crate) fn begin(adopted: Index, adopted_ballot: Ballot) -> Accept {
        Accept {
            adopted,
            adopted_ballot,
            batch: Batch::default(),
            origins: VecDeque::new(),
            origins_start: adopted,
            reported: adopted,
            end_at_report: adopted,
        }
    }

    /// Whether there is room for another entry. Entries that are decided but not on this replica's
    /// disk still take room: the other replicas can go on without this disk, while everything that
    /// waits for it accumulates here. A log that cannot be trimmed yet takes room as well.
    pub(crate) fn has_room(&self, config: &Config, acceptor: &Acceptor) -> bool {
        let durable = match acceptor.durable.accepted_ballot == acceptor.accepted_ballot {
            true => acceptor.durable.accepted,
            false => self.adopted,
        };
        let (log, batch_bytes) = (&acceptor.log, self.batch.size_bytes() as u64);
        let settled = acceptor.decided.min(durable).max(log.first());
        let count = log.accepted().since(settled) + self.batch.len() as u64;
        let undecided_bytes = log.position_bytes(log.accepted()) - log.position_bytes(settled);
        count < config.undecided_max
            && undecided_bytes + batch_bytes < config.undecided_bytes_max
            && log.size_bytes() + batch_bytes < config.log_bytes_max
            && !acceptor.is_full(config)
    }

    /// Offers the leader's log to a follower that has promised, from the index up to which both
    /// logs agree.
    pub(crate) fn offer<M: StateMachine>(
        &self,
        config: &Config,
        acceptor: &Acceptor,
        to: NodeId,
        report: Report,
        out: &mut Output<M>,
    ) {
        let first = acceptor.log.first();
        let end = staging::offered_end(
            acceptor,
            self.adopted.max(report.decided),
            acceptor.log.accepted(),
        );
        // Logs accepted under one ballot are prefixes of each other. Otherwise only chosen entries
        // agree.
        let from = match report.accepted_ballot {
            ours if ours == acceptor.accepted_ballot => report.accepted.min(first),
            base if base == self.adopted_ballot => report.accepted.min(self.adopted),
            _ => report.decided.min(self.adopted),
        };
        let (ballot, adopted_ballot) = (acceptor.accepted_ballot, self.adopted_ballot);
        let offer = Message::AcceptSync { ballot, adopted_ballot, from, end, first };
        out.send(config, to, offer);
    }
}
