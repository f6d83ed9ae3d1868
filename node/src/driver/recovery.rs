//! The rules for a replica in recovery: from the start of its node until [admission](super::admission) lets
//! it take part. It has no vote and knows no leader, but it exchanges decided entries, which are not votes.
//!
//! Without that, a majority could wait forever. The members that a replica knows may be gone, so it must be
//! able to learn of later ones. And a member that missed a change records the disk of a later member only
//! after it has learnt the change, perhaps from that very member, which is still in recovery.

use crate::kv::Store;
use crate::protocol::{Ballot, Envelope, Index, Message, Outcome, Output, Replica};

/// What the driver must do with a message to a replica in recovery.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Handling {
    /// Nothing, except to carry out the output.
    Done,
    /// Pass the message to the replica.
    Step,
    /// Report the start of the replica as durable, so that it handles messages, and pass this one to it.
    /// The rules of this file still apply afterwards.
    WakeAndStep,
}

/// Handles a message to a replica in recovery, as far as that needs no step.
pub(super) fn receive(
    replica: &mut Replica<Store>,
    envelope: &Envelope,
    output: &mut Output<Store>,
) -> Handling {
    match &envelope.message {
        // The sender runs, and may be in a later roster.
        Message::HeartbeatRequest { .. } => {
            let config = replica.config();
            let message = request_for_offer();
            let (group, from, disk) = (config.group, config.node, config.disk);
            output.messages.push(Envelope { group, from, disk, to: envelope.from, message });
            Handling::Done
        }
        Message::AcceptSync { ballot, .. }
            if !ballot.is_raised() && ballot.roster() > replica.roster_number() =>
        {
            Handling::WakeAndStep
        }
        Message::Pulled { .. } | Message::SnapshotPiece { .. } => Handling::Step,
        _ => {
            replica.serve_history(envelope, output);
            Handling::Done
        }
    }
}

/// Offers the history to all members, in case they have missed a change. To be called at each heartbeat.
pub(super) fn tick(replica: &Replica<Store>, output: &mut Output<Store>) {
    if replica.roster_number() > 0 {
        replica.offer_history_to_members(output);
    }
}

/// Whether a replica in recovery may send a message.
pub(crate) fn may_send(message: &Message) -> bool {
    match message {
        Message::Pull { .. } | Message::SnapshotPull { .. } => true,
        Message::AcceptSync { ballot, .. } => !ballot.is_raised(),
        Message::Pulled { accepted_ballot, .. }
        | Message::SnapshotPiece { accepted_ballot, .. } => *accepted_ballot == Ballot::NONE,
        _ => false,
    }
}

/// Whether a replica in recovery may give this answer to a client.
pub(crate) fn may_answer<R>(outcome: &Outcome<R>) -> bool {
    matches!(outcome, Outcome::Redirect(_))
}

/// Asks a peer for its roster. No log is as long as the range, so the reply is the offer of a snapshot.
fn request_for_offer() -> Message {
    let (ballot, accepted_ballot) = (Ballot::NONE, Ballot::NONE);
    Message::Pull { ballot, accepted_ballot, from: Index::ZERO, end: Index(1 << 48) }
}
