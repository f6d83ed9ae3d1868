//! The messages between replicas. Each may be lost, repeated, delayed without bound or reordered;
//! no handler relies on order. Ranges are half-open; indexes count entries.

use super::ballot::{Ballot, DiskId, GroupId, Index, NodeId, Round};
use super::entries::Entries;
use alloc::sync::Arc;
use core::fmt;

/// A message with its sender and receiver. A replica ignores messages of other groups, and votes of
/// nodes that are not members.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Envelope {
    /// The replication group of the sender and the receiver.
    pub group: GroupId,
    /// The sender.
    pub from: NodeId,
    /// The sender's disk.
    pub disk: DiskId,
    /// The receiver.
    pub to: NodeId,
    /// The content.
    pub message: Message,
}

/// The durable state of a replica in fixed size: the content of a promise.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Report {
    /// The highest ballot that the replica has promised to follow.
    pub promised: Ballot,
    /// The ballot of the replica's latest accepted write.
    pub accepted_ballot: Ballot,
    /// The number of entries that the replica has accepted.
    pub accepted: Index,
    /// The number of entries that the replica knows to be chosen.
    pub decided: Index,
    /// The first entry in the replica's log. A snapshot covers those before.
    pub first: Index,
}

/// One message of the protocol.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Message {
    /// Leader → all: requests a promise to follow `ballot`.
    Prepare {
        /// The ballot of the sender, which has just been elected.
        ballot: Ballot,
    },
    /// Follower → leader: a promise to follow `promised`, and the state of the log. Both are
    /// durable.
    Promise(Report),
    /// Follower → leader: the same report as in a promise, but unrequested: after a restart, if
    /// entries are missing, or if an offered log cannot be used.
    Hello(Report),
    /// Any replica → a former leader: rejects its ballot, because a higher one was promised.
    Nack {
        /// The ballot that the sender has promised.
        promised: Ballot,
    },
    /// Leader → follower: offers the log `..end`. The follower pulls the entries from `from` on,
    /// and replaces its own with them. Any replica → one in an earlier roster: offers its decided
    /// entries.
    AcceptSync {
        /// The ballot of the leader, or the base ballot of the sender's roster.
        ballot: Ballot,
        /// The accepted ballot of the log that the leader adopted. A log accepted under it agrees
        /// with the leader's up to `from`. With decided entries: the promise of the sender, so the
        /// entries were decided under this ballot or lower ones.
        adopted_ballot: Ballot,
        /// The index from which the logs may differ.
        from: Index,
        /// The end of the range to install.
        end: Index,
        /// The first entry in the leader's log. If it is above `from`, a snapshot must close the
        /// gap.
        first: Index,
    },
    /// Leader → follower: the entries from `index` on.
    Accept {
        /// The ballot of the leader.
        ballot: Ballot,
        /// The index of the first entry.
        index: Index,
        /// The entries; none if only `decided` has changed.
        entries: Entries,
        /// The number of entries that the leader knows to be chosen.
        decided: Index,
    },
    /// Follower → leader: the first `accepted` entries of the leader's log are durable here.
    Accepted {
        /// The ballot of the leader from which the entries came.
        ballot: Ballot,
        /// The number of entries that are durable.
        accepted: Index,
    },
    /// Leader → follower: the first `decided` entries are chosen.
    Decide {
        /// The ballot of the leader.
        ballot: Ballot,
        /// The number of entries that are chosen.
        decided: Index,
    },
    /// Leader → follower: a hint that the follower should lead instead.
    Lead {
        /// The leadership that is to end.
        ballot: Ballot,
        /// Whether no preferred replica shall take the lead back.
        lasting: bool,
    },
    /// Replica with an incomplete log → source: requests the entries `from..end`. With an empty range,
    /// source → its peers: requests that they keep the entries from `from` on.
    Pull {
        /// The ballot of the leader for which the sender completes its log.
        ballot: Ballot,
        /// The accepted ballot of the source's log. If it has changed, that log is a different one.
        /// [`Ballot::NONE`] for decided entries, which are the same in every log.
        accepted_ballot: Ballot,
        /// The first entry requested.
        from: Index,
        /// The end of the requested range.
        end: Index,
    },
    /// Source → puller: some of the requested entries.
    Pulled {
        /// The ballot in the request.
        ballot: Ballot,
        /// The accepted ballot in the request.
        accepted_ballot: Ballot,
        /// The index of the first entry.
        index: Index,
        /// The entries; at least one.
        entries: Entries,
        /// Whether this message completes the reply. If more is missing, it must be requested
        /// again.
        last: bool,
    },
    /// Replica with an incomplete log → holder of a snapshot: requests a part of its image.
    SnapshotPull {
        /// The accepted ballot of the log to complete. The snapshot must be the beginning of that
        /// log. [`Ballot::NONE`] for decided entries, for which any snapshot will do.
        accepted_ballot: Ballot,
        /// A snapshot that is known to be the beginning of that log; none for the newest.
        index: Option<Index>,
        /// The number of bytes already received.
        offset: u64,
    },
    /// Holder → puller: a piece of a snapshot image.
    SnapshotPiece {
        /// The accepted ballot in the request. A late piece may belong to another log.
        accepted_ballot: Ballot,
        /// The number of entries that the snapshot covers.
        index: Index,
        /// Size of the whole image.
        size_bytes: u64,
        /// Digest of the whole image.
        digest: u64,
        /// The position of the piece in the image.
        offset: u64,
        /// The bytes of the piece.
        bytes: Arc<[u8]>,
        /// Whether this piece completes the reply.
        last: bool,
    },
    /// Leader → followers: requests a confirmation that they still follow `ballot`. One round serves
    /// all waiting reads.
    Confirm {
        /// The ballot of the leader.
        ballot: Ballot,
        /// The round of confirmations, which the reply repeats.
        round: Round,
    },
    /// Follower → leader: the follower followed `ballot` when the request arrived.
    Confirmed {
        /// The ballot in the request.
        ballot: Ballot,
        /// The round in the request.
        round: Round,
    },
    /// Replica → all others, at each tick: requests a sign of life.
    HeartbeatRequest {
        /// The heartbeat round, which the reply repeats.
        round: Round,
        /// The number of entries up to which the sender's log is complete, as far as it knows.
        complete: Index,
        /// The state of the leadership, if the sender leads.
        leading: Option<Leading>,
    },
    /// The reply to a heartbeat.
    HeartbeatReply {
        /// The round in the request.
        round: Round,
        /// The ballot under which the sender leads, or would lead if elected.
        ballot: Ballot,
        /// The ballot that the sender takes for the leader's.
        leader: Ballot,
        /// Whether a quorum replies to the sender.
        connected: bool,
        /// Whether the sender sees the leader active and connected, from the leader's own replies.
        sees_leader: bool,
        /// Whether the sender has much of the chosen log that the receiver lacks.
        ahead: bool,
    },
}

/// The state of a leader in its heartbeat. It shows a follower that entries were lost, even if no
/// later ones follow.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Leading {
    /// The ballot of the leader.
    pub ballot: Ballot,
    /// The number of entries that the receiver should have; zero in the prepare phase.
    pub accepted: Index,
    /// The number of entries that the leader knows to be chosen.
    pub decided: Index,
}

/// The highest count that is accepted in a message. No correct replica reaches it, and arithmetic
/// on lower counts cannot overflow.
pub(super) const COUNT_MAX: u64 = 1 << 62;

impl Message {
    /// The ballot that shows in which roster the sender of a vote is. None if the message is not a
    /// vote, but a request for a sign of life, or a part of a log or snapshot.
    pub(super) fn ballot_of_vote(&self) -> Option<Ballot> {
        match self {
            Message::Promise(report) | Message::Hello(report) => Some(report.promised),
            Message::Prepare { ballot }
            | Message::Nack { promised: ballot }
            | Message::AcceptSync { ballot, .. }
            | Message::Accept { ballot, .. }
            | Message::Accepted { ballot, .. }
            | Message::Decide { ballot, .. }
            | Message::Lead { ballot, .. }
            | Message::Confirm { ballot, .. }
            | Message::Confirmed { ballot, .. }
            | Message::HeartbeatReply { ballot, .. } => Some(*ballot),
            Message::HeartbeatRequest { .. }
            | Message::Pull { .. }
            | Message::Pulled { .. }
            | Message::SnapshotPull { .. }
            | Message::SnapshotPiece { .. } => None,
        }
    }

    /// Whether all counts are so low that no handler can overflow. `leadership_max`: the highest
    /// acceptable leadership of a ballot.
    pub fn is_plausible(&self, leadership_max: u64) -> bool {
        let ballot = |ballot: &Ballot| u64::from(ballot.leadership()) <= leadership_max;
        let index = |index: &Index| index.0 <= COUNT_MAX;
        let round = |round: &Round| round.number <= COUNT_MAX && round.boot <= COUNT_MAX;
        match self {
            Message::Prepare { ballot: b }
            | Message::Nack { promised: b }
            | Message::Lead { ballot: b, .. } => ballot(b),
            Message::Promise(report) | Message::Hello(report) => {
                ballot(&report.promised)
                    && ballot(&report.accepted_ballot)
                    && report.accepted_ballot <= report.promised
                    && report.first <= report.accepted
                    && report.decided <= report.accepted
                    && index(&report.accepted)
            }
            Message::AcceptSync { ballot: b, adopted_ballot, from, end, first } => {
                let is_promise = !b.is_raised() && adopted_ballot.roster() == b.roster();
                let is_lower = adopted_ballot < b;
                ballot(b)
                    && ballot(adopted_ballot)
                    && (is_lower || is_promise)
                    && from <= end
                    && first <= end
                    && index(end)
            }
            Message::Accept { ballot: b, index: i, decided, .. } => {
                ballot(b) && index(i) && index(decided)
            }
            Message::Accepted { ballot: b, accepted: i }
            | Message::Decide { ballot: b, decided: i } => ballot(b) && index(i),
            Message::Pull { ballot: b, accepted_ballot, from, end } => {
                ballot(b) && ballot(accepted_ballot) && from <= end && index(end)
            }
            Message::Pulled { ballot: b, accepted_ballot, index: i, .. } => {
                ballot(b) && ballot(accepted_ballot) && index(i)
            }
            Message::SnapshotPull { accepted_ballot, index: i, offset } => {
                ballot(accepted_ballot) && i.as_ref().is_none_or(index) && *offset <= COUNT_MAX
            }
            Message::SnapshotPiece {
                accepted_ballot, index: i, size_bytes, offset, bytes, ..
            } => {
                ballot(accepted_ballot)
                    && index(i)
                    && *size_bytes <= COUNT_MAX
                    && offset.checked_add(bytes.len() as u64).is_some_and(|end| end <= *size_bytes)
            }
            Message::Confirm { ballot: b, round: r }
            | Message::Confirmed { ballot: b, round: r } => ballot(b) && round(r),
            Message::HeartbeatRequest { round: r, complete, leading } => {
                let plausible = |l: &Leading| {
                    ballot(&l.ballot) && l.decided <= l.accepted && index(&l.accepted)
                };
                round(r) && index(complete) && leading.as_ref().is_none_or(plausible)
            }
            Message::HeartbeatReply { round: r, ballot: b, leader, .. } => {
                round(r) && ballot(b) && ballot(leader)
            }
        }
    }

    /// The name of the message in traces and scenarios.
    pub fn name(&self) -> &'static str {
        match self {
            Message::Prepare { .. } => "prepare",
            Message::Promise(_) => "promise",
            Message::Hello(_) => "hello",
            Message::Nack { .. } => "nack",
            Message::AcceptSync { .. } => "accept-sync",
            Message::Accept { .. } => "accept",
            Message::Accepted { .. } => "accepted",
            Message::Decide { .. } => "decide",
            Message::Lead { .. } => "lead",
            Message::Pull { .. } => "pull",
            Message::Pulled { .. } => "pulled",
            Message::SnapshotPull { .. } => "snapshot-pull",
            Message::SnapshotPiece { .. } => "snapshot-piece",
            Message::Confirm { .. } => "confirm",
            Message::Confirmed { .. } => "confirmed",
            Message::HeartbeatRequest { .. } => "heartbeat",
            Message::HeartbeatReply { .. } => "heartbeat-reply",
        }
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Report { promised, accepted_ballot, accepted, decided, first } = self;
        write!(f, "{promised} has {first}..{accepted} under {accepted_ballot}, decided {decided}")
    }
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.name())?;
        match self {
            Message::Prepare { ballot } => write!(f, " {ballot}"),
            Message::Promise(report) | Message::Hello(report) => write!(f, " {report}"),
            Message::Nack { promised } => write!(f, " promised {promised}"),
            Message::AcceptSync { ballot, adopted_ballot, from, end, first } => {
                write!(f, " {ballot} {from}..{end} of {adopted_ballot}, first {first}")
            }
            Message::Accept { ballot, index, entries, decided } => {
                write!(f, " {ballot} {index}..{}, decided {decided}", index.plus(entries.len()))
            }
            Message::Accepted { ballot, accepted } => write!(f, " {ballot} ..{accepted}"),
            Message::Decide { ballot, decided } => write!(f, " {ballot} ..{decided}"),
            Message::Lead { ballot, lasting } => {
                write!(f, " after {ballot}{}", if *lasting { ", lasting" } else { "" })
            }
            Message::Pull { ballot, accepted_ballot, from, end } => {
                write!(f, " {from}..{end} of {accepted_ballot} for {ballot}")
            }
            Message::Pulled { ballot, accepted_ballot, index, entries, last } => {
                let (end, last) = (index.plus(entries.len()), if *last { ", last" } else { "" });
                write!(f, " {index}..{end} of {accepted_ballot} for {ballot}{last}")
            }
            Message::SnapshotPull { accepted_ballot, index: None, offset } => {
                write!(f, " newest of {accepted_ballot} from {offset}")
            }
            Message::SnapshotPull { accepted_ballot, index: Some(index), offset } => {
                write!(f, " at {index} of {accepted_ballot} from {offset}")
            }
            Message::SnapshotPiece { index, size_bytes, offset, bytes, .. } => {
                let end = offset + bytes.len() as u64;
                write!(f, " at {index}, bytes {offset}..{end} of {size_bytes}")
            }
            Message::Confirm { ballot, round } | Message::Confirmed { ballot, round } => {
                write!(f, " {ballot} round {round}")
            }
            Message::HeartbeatRequest { round, complete, leading } => {
                write!(f, " {round} complete to {complete}")?;
                let Some(Leading { ballot, accepted, decided }) = leading else { return Ok(()) };
                write!(f, " leading {ballot} accepted {accepted} decided {decided}")
            }
            Message::HeartbeatReply { round, ballot, leader, connected, sees_leader, ahead } => {
                let connected = if *connected { "" } else { ", not connected" };
                let sees_leader = if *sees_leader { "" } else { ", leader not seen" };
                let ahead = if *ahead { ", ahead" } else { "" };
                write!(f, " {round} as {ballot} follows {leader}{connected}{sees_leader}{ahead}")
            }
        }
    }
}

impl fmt::Display for Envelope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} -> {} {}", self.from, self.to, self.message)
    }
}
