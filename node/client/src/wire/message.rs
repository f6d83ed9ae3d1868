//! Encodes and decodes the messages between replicas as contents of frames.

use super::CLIENT;
use super::frame::{Frame, kind};
use super::packet::Packet;
use super::shortage::{self, Shortage};
use crate::bytes::Reader;
use crate::fields::{Writer, entries, flag};
use crate::kv::mvcc::{Command, Upgrade};
use crate::protocol::{DiskId, Entries, Envelope, Malformed, Message};

/// Flag: this part is the last of a reply.
const LAST: u8 = 1;
/// Flag: the index of a snapshot is present.
const INDEXED: u8 = 1;
/// Flag: the sender leads.
const LEADING: u8 = 1;
const CONNECTED: u8 = 1;
const SEES_LEADER: u8 = 2;
const AHEAD: u8 = 4;
/// Flag: no preferred replica takes the lead back from the receiver.
const LASTING: u8 = 1;
/// Flag: one of the entries is an [`Upgrade`]. A program that would skip it drops the message instead.
const UPGRADES: u8 = 2;
/// Flag: one of the entries is of level 3, with the same effect.
const LEVEL_3: u8 = 4;
const LEVELS: u8 = UPGRADES | LEVEL_3;

/// Appends `message` to `bytes`, as the content of a frame. Returns the frame's kind and flags.
pub(crate) fn encode(message: &Message, bytes: &mut Vec<u8>) -> (u8, u8) {
    let to = Writer(bytes);
    let (kind, flags, _) = match message {
        Message::Prepare { ballot } => (kind::PREPARE, 0, to.ballot(ballot)),
        Message::Promise(report) => (kind::PROMISE, 0, to.report(report)),
        Message::Hello(report) => (kind::HELLO, 0, to.report(report)),
        Message::Nack { promised } => (kind::NACK, 0, to.ballot(promised)),
        Message::AcceptSync { ballot, adopted_ballot, from, end, first } => {
            let to = to.ballot(ballot).ballot(adopted_ballot).index(from).index(end).index(first);
            (kind::ACCEPT_SYNC, 0, to)
        }
        Message::Accept { ballot, index, entries, decided } => (
            kind::ACCEPT,
            levels(entries),
            to.ballot(ballot).index(index).index(decided).entries(entries),
        ),
        Message::Accepted { ballot, accepted } => {
            (kind::ACCEPTED, 0, to.ballot(ballot).index(accepted))
        }
        Message::Decide { ballot, decided } => (kind::DECIDE, 0, to.ballot(ballot).index(decided)),
        Message::Lead { ballot, lasting } => {
            (kind::LEAD, flag(*lasting, LASTING), to.ballot(ballot))
        }
        Message::Pull { ballot, accepted_ballot, from, end } => {
            (kind::PULL, 0, to.ballot(ballot).ballot(accepted_ballot).index(from).index(end))
        }
        Message::Pulled { ballot, accepted_ballot, index, entries, last } => {
            let to = to.ballot(ballot).ballot(accepted_ballot).index(index).entries(entries);
            (kind::PULLED, flag(*last, LAST) | levels(entries), to)
        }
        Message::SnapshotPull { accepted_ballot, index, offset } => {
            let to = index.iter().fold(to.ballot(accepted_ballot).u64(*offset), Writer::index);
            (kind::SNAPSHOT_PULL, flag(index.is_some(), INDEXED), to)
        }
        Message::SnapshotPiece {
            accepted_ballot,
            index,
            size_bytes,
            digest,
            offset,
            bytes,
            last,
        } => {
            let to = to.ballot(accepted_ballot).index(index);
            let to = to.u64(*size_bytes).u64(*digest).u64(*offset).bytes(bytes);
            (kind::SNAPSHOT_PIECE, flag(*last, LAST), to)
        }
        Message::Confirm { ballot, round } => (kind::CONFIRM, 0, to.ballot(ballot).round(round)),
        Message::Confirmed { ballot, round } => {
            (kind::CONFIRMED, 0, to.ballot(ballot).round(round))
        }
        Message::HeartbeatRequest { round, complete, leading } => {
            let to = leading.iter().fold(to.round(round).index(complete), Writer::leading);
            (kind::HEARTBEAT, flag(leading.is_some(), LEADING), to)
        }
        Message::HeartbeatReply { round, ballot, leader, connected, sees_leader, ahead } => {
            let flags =
                flag(*connected, CONNECTED) | flag(*sees_leader, SEES_LEADER) | flag(*ahead, AHEAD);
            (kind::HEARTBEAT_REPLY, flags, to.round(round).ballot(ballot).ballot(leader))
        }
    };
    (kind, flags)
}

/// What a node sends to another in a frame.
#[derive(Clone, PartialEq, Debug)]
pub enum PeerMessage {
    /// A message of a replica.
    Replica(Envelope),
    /// The shortage that the sender has now, if any.
    Shortage(Option<Shortage>),
}

impl Frame<'_> {
    /// Decodes a message between nodes. `packet`: the packet with the frame or with its last
    /// segment. The replica checks the indexes in the message.
    pub fn peer_message(&self, packet: &Packet<'_>) -> Result<PeerMessage, Malformed> {
        let (from, to) = (packet.source, packet.destination);
        if from == CLIENT || to == CLIENT {
            return Err(Malformed);
        }
        if self.head == shortage::HEAD {
            return shortage::decode(self.content).map(PeerMessage::Shortage);
        }
        let message = decode(self.head.kind, self.head.flags, self.content)?;
        let disk = DiskId::of_boot(packet.boot);
        Ok(PeerMessage::Replica(Envelope { group: self.head.group, from, disk, to, message }))
    }
}

/// Decodes a message from the kind, flags and content of its frame. Accepts exactly what [`encode`]
/// writes. Allocates only for entries and pieces of snapshots.
pub(crate) fn decode(kind: u8, flags: u8, content: &[u8]) -> Result<Message, Malformed> {
    let mut from = Reader(content);
    let from = &mut from;
    let known_flags = match kind {
        kind::ACCEPT => LEVELS,
        kind::PULLED => LAST | LEVELS,
        kind::SNAPSHOT_PIECE => LAST,
        kind::SNAPSHOT_PULL => INDEXED,
        kind::LEAD => LASTING,
        kind::HEARTBEAT => LEADING,
        kind::HEARTBEAT_REPLY => CONNECTED | SEES_LEADER | AHEAD,
        _ => 0,
    };
    if flags & !known_flags != 0 {
        return Err(Malformed);
    }
    let has = |flag| flags & flag != 0;
    // Rust evaluates the fields of a struct expression in the order written, which is the layout
    // here.
    let message = match kind {
        kind::PREPARE => Message::Prepare { ballot: from.ballot()? },
        kind::PROMISE => Message::Promise(from.report()?),
        kind::HELLO => Message::Hello(from.report()?),
        kind::NACK => Message::Nack { promised: from.ballot()? },
        kind::ACCEPT_SYNC => Message::AcceptSync {
            ballot: from.ballot()?,
            adopted_ballot: from.ballot()?,
            from: from.index()?,
            end: from.index()?,
            first: from.index()?,
        },
        kind::ACCEPT => Message::Accept {
            ballot: from.ballot()?,
            index: from.index()?,
            decided: from.index()?,
            entries: entries(from)?,
        },
        kind::ACCEPTED => Message::Accepted { ballot: from.ballot()?, accepted: from.index()? },
        kind::DECIDE => Message::Decide { ballot: from.ballot()?, decided: from.index()? },
        kind::LEAD => Message::Lead { ballot: from.ballot()?, lasting: has(LASTING) },
        kind::PULL => Message::Pull {
            ballot: from.ballot()?,
            accepted_ballot: from.ballot()?,
            from: from.index()?,
            end: from.index()?,
        },
        kind::PULLED => Message::Pulled {
            ballot: from.ballot()?,
            accepted_ballot: from.ballot()?,
            index: from.index()?,
            entries: entries(from)?,
            last: has(LAST),
        },
        kind::SNAPSHOT_PULL => Message::SnapshotPull {
            accepted_ballot: from.ballot()?,
            offset: from.u64()?,
            index: has(INDEXED).then(|| from.index()).transpose()?,
        },
        kind::SNAPSHOT_PIECE => Message::SnapshotPiece {
            accepted_ballot: from.ballot()?,
            index: from.index()?,
            size_bytes: from.u64()?,
            digest: from.u64()?,
            offset: from.u64()?,
            bytes: from.rest().into(),
            last: has(LAST),
        },
        kind::CONFIRM => Message::Confirm { ballot: from.ballot()?, round: from.round()? },
        kind::CONFIRMED => Message::Confirmed { ballot: from.ballot()?, round: from.round()? },
        kind::HEARTBEAT => Message::HeartbeatRequest {
            round: from.round()?,
            complete: from.index()?,
            leading: has(LEADING).then(|| from.leading()).transpose()?,
        },
        kind::HEARTBEAT_REPLY => Message::HeartbeatReply {
            round: from.round()?,
            ballot: from.ballot()?,
            leader: from.ballot()?,
            connected: has(CONNECTED),
            sees_leader: has(SEES_LEADER),
            ahead: has(AHEAD),
        },
        _ => return Err(Malformed),
    };
    if let Message::Accept { entries, .. } | Message::Pulled { entries, .. } = &message
        && has(LEVELS)
        && flags & LEVELS & !levels(entries) != 0
    {
        return Err(Malformed);
    }
    from.end().map(|()| message)
}

/// Returns the flags for the levels that a program needs for these entries.
fn levels(entries: &Entries) -> u8 {
    flag(Upgrade::is_among(entries), UPGRADES) | flag(Command::has_level_3(entries), LEVEL_3)
}
