//! The commands of level 2, and their encoding as log entries.
//!
//! A command starts like one of level 1: its tag, 1 byte, then session, number and acknowledged, 8 each.
//! Numbers have 8 bytes and counts 4; a byte string follows its length.
//!
//! | tag | operation | fields |
//! |---|---|---|
//! | 16 | transaction | see `txn.rs` |
//! | 17 | compact | revision |
//! | 18, 19, 20 | grant, renew, revoke | lease, and for a grant its seconds |
//! | 21 | expire | lease, index of its last renewal |
//! | 22 | part | bytes, up to the end |
//! | 23 | join | count, then the index of each part. Together they are a tag and its fields |
//! | 24 | advance | revision; 1 byte, whether the map must be empty |
//! | 25 | load | count, then each key, stamp and value |
//! | 26 | register, of level 3 | version, or -1; count, then each name, 1 byte, and a value if that is 1 |
//! | 27 | checked, of level 3 | version, revision; the tag and the fields of a transaction or a revocation |

use alloc::boxed::Box;
use alloc::vec::Vec;

use super::{
    Check, Edit, KEY_BYTES_MAX, LeaseId, PART_BYTES_MAX, REVISION_MAX, Revision, Stamp, Txn,
};
use crate::bytes::{Reader, put_bytes, put_count};
use crate::command::SessionId;
use crate::protocol::{Entries, Index, Malformed};

/// Sent in place of a command, this is a linearizable read of nothing. Its
/// [receipt](super::Receipt::of_barrier) names the entries that a replica must apply to be current.
pub const BARRIER: &[u8] = b"\0barrier";

/// Sent in place of a command to one node, this asks for how long that node lets a lease last after one of its
/// renewals. The reply has the milliseconds, 8 bytes; or is *not found* if the node does not count that time.
/// With no lease and the index zero, it asks for how long the oldest renewal in that node's queue has waited.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct TimerQuery {
    pub lease: LeaseId,
    pub renewed_at: Index,
}

impl TimerQuery {
    const PREFIX: &[u8] = b"\0timer";

    pub fn encode(self, bytes: &mut Vec<u8>) {
        bytes.extend_from_slice(TimerQuery::PREFIX);
        bytes.extend_from_slice(&self.lease.0.to_le_bytes());
        bytes.extend_from_slice(&self.renewed_at.0.to_le_bytes());
    }

    pub fn decode(bytes: &[u8]) -> Result<TimerQuery, Malformed> {
        let mut from = Reader(bytes.strip_prefix(TimerQuery::PREFIX).ok_or(Malformed)?);
        let query = TimerQuery { lease: LeaseId(from.i64()?), renewed_at: from.index()? };
        from.end().map(|()| query)
    }
}

/// The entry that raises a store to level 2. It has no session, because a second one has no effect.
///
/// A program that knows only level 1 would skip it and diverge. So messages and records that contain it
/// are marked in a way that such a program refuses.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Upgrade {
    /// The size of the history of each replica.
    pub history_bytes: u64,
}

/// A command of level 2, borrowed from its log entry. The numbers are as in [`crate::command::Command`].
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Command<'a> {
    pub session: SessionId,
    pub number: u64,
    pub acknowledged: u64,
    pub operation: Operation<'a>,
}

/// An operation of level 2.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Operation<'a> {
    Txn(Txn<'a>),
    /// Refuses reads and new watches of lower revisions from now on.
    Compact(Revision),
    Grant {
        lease: LeaseId,
        ttl_s: u64,
    },
    Renew(LeaseId),
    /// Removes a lease and its keys.
    Revoke(LeaseId),
    /// Revokes a lease, unless it was renewed after the entry at this index.
    Expire {
        lease: LeaseId,
        renewed_at: Index,
    },
    /// Stores a piece of a large operation, under the index of this entry.
    Part(&'a [u8]),
    /// Runs the operation that these parts form, and removes them.
    Join(Vec<Index>),
    /// For a restore: raises the revision, at least to this one, and compacts all before it.
    Advance {
        revision: Revision,
        if_empty: bool,
    },
    /// For a restore: adds absent keys with their compacted stamps, without a revision or an event. Leaves
    /// out those whose lease has ended.
    Load(Vec<(&'a [u8], Stamp, &'a [u8])>),
    /// Edits the registry, unless it has another version than this one. The first raises the store to level 3,
    /// and must not be joined from parts: see [`Command::has_level_3`].
    Register {
        version: Option<u64>,
        edits: Vec<Edit<'a>>,
    },
    /// A transaction or a revocation whose rights were checked.
    Checked(Check, Box<Operation<'a>>),
}

impl Upgrade {
    /// No command and no stop-sign starts with these bytes.
    const TAG: &[u8] = b"\0upgrade";

    /// Encodes the tag, the level in 1 byte, and the size of the history.
    pub fn encode(&self) -> Vec<u8> {
        [Upgrade::TAG, &[2], &self.history_bytes.to_le_bytes()].concat()
    }

    pub fn decode(entry: &[u8]) -> Result<Upgrade, Malformed> {
        let mut from = Reader(entry.strip_prefix(Upgrade::TAG).ok_or(Malformed)?);
        let (level, history_bytes) = (from.u8()?, from.u64()?);
        from.end()?;
        if level == 2 { Ok(Upgrade { history_bytes }) } else { Err(Malformed) }
    }

    /// Whether one of `entries` is an upgrade.
    pub fn is_among(entries: &Entries) -> bool {
        entries.iter().any(|entry| entry.starts_with(Upgrade::TAG))
    }
}

impl<'a> Command<'a> {
    /// Appends the command to `entry`.
    pub fn encode(&self, entry: &mut Vec<u8>) {
        let mut operation = Vec::new();
        self.operation.encode(&mut operation);
        Command::wrap(&operation, (self.session, self.number, self.acknowledged), entry);
    }

    /// Appends the command with this encoded operation to `entry`.
    pub fn wrap(operation: &[u8], ticket: (SessionId, u64, u64), entry: &mut Vec<u8>) {
        let (SessionId(session), number, acknowledged) = ticket;
        entry.push(operation[0]);
        entry.extend_from_slice(
            [session, number, acknowledged].map(u64::to_le_bytes).as_flattened(),
        );
        entry.extend_from_slice(&operation[1..]);
    }

    /// Decodes what `encode` writes. Reads of a transaction keep only their revision.
    pub fn decode(entry: &'a [u8]) -> Result<Command<'a>, Malformed> {
        let mut from = Reader(entry);
        let tag = from.u8()?;
        let (session, number, acknowledged) = (SessionId(from.u64()?), from.u64()?, from.u64()?);
        Ok(Command { session, number, acknowledged, operation: Operation::read(tag, from)? })
    }

    /// Whether one of `entries` is a command of level 3. Messages and records with one are marked, like those
    /// with an [`Upgrade`].
    pub fn has_level_3(entries: &Entries) -> bool {
        entries.iter().any(|entry| matches!(entry, [26 | 27, ..]))
    }

    /// Returns the key that a transaction compares or changes first, without decoding the rest.
    pub(in super::super) fn first_key(entry: &[u8]) -> Option<&[u8]> {
        let (_ticket, txn) = entry.strip_prefix(&[16])?.split_at_checked(3 * 8)?;
        Txn::first_key(Reader(txn)).ok().flatten()
    }
}

impl<'a> Operation<'a> {
    /// Whether a quota refuses it: it may add keys or a lease.
    pub fn needs_space(&self) -> bool {
        match self {
            Operation::Txn(txn) => txn.may_put(),
            Operation::Grant { .. } | Operation::Part(_) | Operation::Load(_) => true,
            Operation::Checked(_, operation) => operation.needs_space(),
            _ => false,
        }
    }

    /// Appends the tag and the fields to `bytes`.
    pub fn encode(&self, bytes: &mut Vec<u8>) {
        let mut head = |tag: u8, numbers: &[i64]| {
            bytes.push(tag);
            numbers.iter().for_each(|number| bytes.extend_from_slice(&number.to_le_bytes()));
        };
        match self {
            Operation::Txn(txn) => {
                head(16, &[]);
                txn.encode(bytes);
            }
            Operation::Compact(revision) => head(17, &[*revision]),
            Operation::Grant { lease, ttl_s } => head(18, &[lease.0, *ttl_s as i64]),
            Operation::Renew(lease) => head(19, &[lease.0]),
            Operation::Revoke(lease) => head(20, &[lease.0]),
            Operation::Expire { lease, renewed_at } => head(21, &[lease.0, renewed_at.0 as i64]),
            Operation::Part(part) => {
                head(22, &[]);
                bytes.extend_from_slice(part);
            }
            Operation::Join(parts) => {
                head(23, &[]);
                put_count(bytes, parts.len());
                parts.iter().for_each(|part| bytes.extend_from_slice(&part.0.to_le_bytes()));
            }
            Operation::Advance { revision, if_empty } => {
                head(24, &[*revision]);
                bytes.push(u8::from(*if_empty));
            }
            Operation::Load(pairs) => {
                head(25, &[]);
                put_count(bytes, pairs.len());
                for (key, stamp, value) in pairs {
                    put_bytes(bytes, key);
                    bytes.extend_from_slice(&stamp.encode());
                    put_bytes(bytes, value);
                }
            }
            Operation::Register { version, edits } => {
                head(26, &[version.map_or(-1, |version| version as i64)]);
                put_count(bytes, edits.len());
                for (name, value) in edits {
                    put_bytes(bytes, name);
                    bytes.push(u8::from(value.is_some()));
                    value.iter().for_each(|value| put_bytes(bytes, value));
                }
            }
            Operation::Checked(check, operation) => operation.encode_checked(*check, bytes),
        }
    }

    /// Encodes this operation as the inner one of an [`Operation::Checked`].
    pub fn encode_checked(&self, Check { version, revision }: Check, bytes: &mut Vec<u8>) {
        bytes.push(27);
        bytes.extend_from_slice([version, revision as u64].map(u64::to_le_bytes).as_flattened());
        self.encode(bytes);
    }

    /// Decodes what `encode` writes.
    pub fn decode(bytes: &'a [u8]) -> Result<Operation<'a>, Malformed> {
        let mut from = Reader(bytes);
        Operation::read(from.u8()?, from)
    }

    fn read(tag: u8, mut from: Reader<'a>) -> Result<Operation<'a>, Malformed> {
        let lease = |from: &mut Reader<'_>| from.i64().map(LeaseId);
        let operation =
            match tag {
                16 => Operation::Txn(Txn::decode(&mut from)?),
                17 => Operation::Compact(from.i64()?),
                18 => Operation::Grant { lease: lease(&mut from)?, ttl_s: from.u64()? },
                19 => Operation::Renew(lease(&mut from)?),
                20 => Operation::Revoke(lease(&mut from)?),
                21 => Operation::Expire { lease: lease(&mut from)?, renewed_at: from.index()? },
                22 => Operation::Part(from.rest()),
                23 => Operation::Join(from.list(Reader::index)?),
                24 => Operation::Advance { revision: from.i64()?, if_empty: from.flag()? },
                25 => Operation::Load(from.list(|from| {
                    Ok((from.bytes()?, Stamp::decode(&from.array()?), from.bytes()?))
                })?),
                26 => Operation::Register {
                    version: match from.i64()? {
                        -1 => None,
                        version => Some(version as u64),
                    },
                    edits: from.list(|from| {
                        Ok((from.bytes()?, from.flag()?.then(|| from.bytes()).transpose()?))
                    })?,
                },
                27 => match (Check { version: from.u64()?, revision: from.i64()? }, from.rest()) {
                    (check, inner @ [16 | 20, ..]) => {
                        Operation::Checked(check, Operation::decode(inner)?.into())
                    }
                    _ => return Err(Malformed),
                },
                _ => return Err(Malformed),
            };
        from.end()?;
        let is_legal = match &operation {
            Operation::Grant { lease, .. } => *lease != LeaseId::NONE,
            Operation::Part(part) => part.len() <= PART_BYTES_MAX,
            Operation::Advance { revision, .. } => *revision <= REVISION_MAX,
            Operation::Load(pairs) => pairs.iter().all(|(key, ..)| key.len() <= KEY_BYTES_MAX),
            _ => true,
        };
        if is_legal { Ok(operation) } else { Err(Malformed) }
    }
}
