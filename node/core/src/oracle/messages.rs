//! What a replica may state in a message. Receivers rely on it whenever the message arrives.

use alloc::format;

use super::{MESSAGE_IS_TRUE, Violation, replica_text};
use crate::protocol::invariants::Observed;
use crate::protocol::{Ballot, Durable, Entries, Envelope, Index, Message, Replica, StateMachine};

/// Checks a message of the step that has led from `before` to `replica`.
pub(super) fn check<M: StateMachine>(
    envelope: &Envelope,
    before: &Observed,
    replica: &Replica<M>,
    disk: &Durable,
) -> Result<(), Violation> {
    let after = Observed::of(replica);
    let has_log_of =
        |ballot: Ballot| ballot == before.accepted_ballot || ballot == after.accepted_ballot;
    let has_entries = |from: Index, entries: &Entries| {
        let end = from.plus(entries.len());
        // The step may have replaced or trimmed the log after it sent the message.
        let is_gone = before.accepted_ballot != after.accepted_ballot || from < after.first;
        is_gone || end <= after.accepted && replica.log().iter(from, end).eq(entries.iter())
    };

    let is_true = match envelope.message {
        Message::Promise(report) | Message::Hello(report) => {
            // A leader must learn of all entries of lower ballots.
            let is_whole =
                report.accepted_ballot == report.promised || report.accepted == disk.accepted().1;
            is_whole && report.decided <= after.decided
        }
        Message::Accept { ballot, index, ref entries, decided } => {
            has_log_of(ballot) && has_entries(index, entries) && decided <= after.decided
        }
        Message::Pulled { accepted_ballot, index, ref entries, .. } => {
            let is_decided = index.plus(entries.len()) <= after.decided;
            (is_decided || has_log_of(accepted_ballot)) && has_entries(index, entries)
        }
        Message::AcceptSync { ballot, end, .. } if !ballot.is_raised() => end <= after.decided,
        Message::Decide { decided, .. } => decided <= after.decided,
        Message::HeartbeatRequest { leading: Some(leading), .. } => {
            leading.decided <= after.decided
        }
        Message::Confirmed { ballot, .. } => before.promised <= ballot,
        _ => true,
    };
    if is_true {
        return Ok(());
    }
    let detail = format!("{}, but sends {envelope}", replica_text(replica));
    Err(Violation::new(MESSAGE_IS_TRUE, detail).with_ballot(after.promised))
}
