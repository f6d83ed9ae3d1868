//! The layout of the log, little-endian. A segment file consists of a header, consecutive records,
//! and zeros up to its preallocated size.
//!
//! ```text
//!   header                                    record
//!    0  magic            "QUORWAL\n"           0  length of the content     u32
//!    8  version          u16                   4  checksum of the rest      u32, CRC32C
//!   10  node             u16                   8  group                     u32
//!   12  segment number   u64                  12  kind                      u8
//!   20  oldest segment   u64                  13  content
//!       still needed
//!   28  bytes of the     u64                  ballot
//!       segment before                         0  round                     u64
//!   36  salt             u64                   8  priority                  u8
//!   44  checksum         u32, CRC32C           9  node                      u16
//!   48                                        11
//!
//!   kind            content
//!   1  created      node u16
//!   2  boot         boot u64
//!   3  promise      ballot
//!   4  append       ballot, index u64, count u32, entries as `Entries::encode` lays them out
//!   5  sync         ballot, from u64, snapshot u8 (0 or 1), count u32, entries
//!   6  decided      index u64
//!   7  trim         snapshot u64, first u64
//!   8  checkpoint   node u16, boot u64, promised ballot, accepted ballot, decided u64,
//!                   snapshot u64, first u64, accepted u64
//!   9  mark         salt of the segment u64, durable bytes of the segment u64 (always group 0)
//!  10  copy         index u64, count u32, entries
//! ```
//! If one of the entries is an upgrade to level 2, 128 is added to the kind, and 64 for a command of level 3.
//! A program that would skip that entry refuses the log instead.
//!
//! Decoding is strict: each record has exactly one encoding, and everything else is refused.

use crate::bytes::Reader;
use crate::fields::{Writer, entries, flag};
use crate::kv::mvcc::{Command, Upgrade};
use crate::protocol::{Ballot, Entries, GroupId, Index, Malformed, NodeId, Record, Summary};

/// The version of the file format.
pub const VERSION: u16 = 2;
/// The size of the header of a segment file.
pub const HEADER_BYTES: usize = 48;
/// The size of a record without its content.
pub const FRAME_BYTES: usize = 13;
/// The size of an encoded [mark](Item::Mark).
pub(crate) const MARK_BYTES: usize = FRAME_BYTES + 16;

const MAGIC: [u8; 8] = *b"QUORWAL\n";
const GROUP_AT: usize = 8;
const KIND_AT: usize = 12;

const CREATED: u8 = 1;
const BOOT: u8 = 2;
const PROMISE: u8 = 3;
const APPEND: u8 = 4;
const SYNC: u8 = 5;
const DECIDED: u8 = 6;
const TRIM: u8 = 7;
pub(crate) const CHECKPOINT: u8 = 8;
const MARK: u8 = 9;
const COPY: u8 = 10;
const UPGRADES: u8 = 128;
/// As [`UPGRADES`], for an entry of level 3.
const LEVEL_3: u8 = 64;
const LEVELS: u8 = UPGRADES | LEVEL_3;

/// The header of a segment.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Header {
    /// The node that owns the log.
    pub node: NodeId,
    /// The number of the segment, from 1.
    pub number: u64,
    /// The oldest segment that is still needed. It rises while this file is the last one.
    pub oldest: u64,
    /// The exact size of the previous segment; zero for the first.
    pub previous_bytes: u64,
    /// A random number that the marks of the segment repeat, so that no client can write an entry
    /// that looks like a mark.
    pub salt: u64,
}

/// A decoded record of a segment file.
#[derive(Clone, PartialEq, Debug)]
pub enum Item {
    /// A record of a replica.
    Record(GroupId, Record),
    /// The state of a group without its entries, which are in earlier records and copies.
    Checkpoint(Summary),
    /// A copy of entries of the group's log, from an index on.
    Copy(GroupId, Index, Entries),
    /// A mark, which states how many bytes of the segment were durable before it was written.
    Mark {
        /// The salt in the header of the segment.
        salt: u64,
        /// The number of durable bytes; at most the position of the mark itself.
        synced: u64,
    },
}

/// Why bytes are not a valid record.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Bad {
    /// Too short, or the checksum is wrong: torn, damaged, or never written.
    Checksum,
    /// The checksum is valid, but the content does not follow this layout.
    Content,
}

/// Why bytes are not a valid header.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum BadHeader {
    /// The file is too short or of another kind, or the checksum is wrong.
    Damaged,
    /// The header has another format version, which is this one.
    Version(u16),
}

impl Header {
    /// Encodes the header.
    pub fn encode(&self) -> [u8; HEADER_BYTES] {
        let mut bytes = Vec::with_capacity(HEADER_BYTES);
        let to = Writer(&mut bytes).bytes(&MAGIC).u16(VERSION).node(self.node);
        to.u64(self.number).u64(self.oldest).u64(self.previous_bytes).u64(self.salt);
        let checksum = crc32c::crc32c(&bytes);
        Writer(&mut bytes).u32(checksum);
        bytes.try_into().expect("the sizes above add up")
    }

    /// Decodes the header at the start of `bytes`.
    pub fn decode(bytes: &[u8]) -> Result<Header, BadHeader> {
        Header::decode_version(bytes, VERSION)
    }

    /// As [`Header::decode`], for the format with the version `expected`.
    pub(crate) fn decode_version(bytes: &[u8], expected: u16) -> Result<Header, BadHeader> {
        let header = bytes.first_chunk::<HEADER_BYTES>().ok_or(BadHeader::Damaged)?;
        let (magic, fields) = header.split_at(MAGIC.len());
        let Ok((version, fields, checksum)) = read_header(&mut Reader(fields)) else {
            unreachable!("the fields fill the size that was checked");
        };
        if magic != MAGIC {
            return Err(BadHeader::Damaged);
        }
        if crc32c::crc32c(&header[..HEADER_BYTES - 4]) == checksum && version == expected {
            return Ok(fields);
        }
        // Another version may have its checksum elsewhere, so the version number is used without
        // verification.
        match version == 0 || version == expected {
            true => Err(BadHeader::Damaged),
            false => Err(BadHeader::Version(version)),
        }
    }
}

fn read_header(from: &mut Reader<'_>) -> Result<(u16, Header, u32), Malformed> {
    let (version, node) = (from.u16()?, from.node()?);
    let [number, oldest, previous_bytes, salt] =
        [from.u64()?, from.u64()?, from.u64()?, from.u64()?];
    Ok((version, Header { node, number, oldest, previous_bytes, salt }, from.u32()?))
}

/// Encodes a record of `group` and appends it to `bytes`. Panics on a record of 4 GiB or more
/// (batches are far smaller).
pub fn put(group: GroupId, record: &Record, bytes: &mut Vec<u8>) {
    let kind = match record {
        Record::Created { .. } => CREATED,
        Record::Boot(_) => BOOT,
        Record::Promise(_) => PROMISE,
        Record::Append { entries, .. } => marked(APPEND, entries),
        Record::Sync { entries, .. } => marked(SYNC, entries),
        Record::Decided(_) => DECIDED,
        Record::Trim { .. } => TRIM,
    };
    framed(group, kind, bytes, |to| match record {
        Record::Created { group: named, node } => {
            assert_eq!(*named, group, "a replica writes its own records");
            to.node(*node)
        }
        Record::Boot(boot) => to.u64(*boot),
        Record::Promise(ballot) => put_ballot(to, ballot),
        Record::Append { ballot, index, entries } => {
            put_ballot(to, ballot).index(index).entries(entries)
        }
        Record::Sync { ballot, from, entries, snapshot } => {
            put_ballot(to, ballot).index(from).u8(u8::from(*snapshot)).entries(entries)
        }
        Record::Decided(index) => to.index(index),
        Record::Trim { snapshot, first } => to.index(snapshot).index(first),
    });
}

/// Appends a [checkpoint](Item::Checkpoint) to `bytes`.
pub fn put_checkpoint(summary: &Summary, bytes: &mut Vec<u8>) {
    framed(summary.group, CHECKPOINT, bytes, |to| {
        let to = put_ballot(to.node(summary.node).u64(summary.boot), &summary.promised);
        let to = put_ballot(to, &summary.accepted_ballot).index(&summary.decided);
        to.index(&summary.snapshot).index(&summary.first).index(&summary.accepted)
    });
}

/// Appends a copy of `entries` to `bytes`. `index`: the position of the first one in the log of
/// `group`.
pub fn put_copy(group: GroupId, index: Index, entries: &Entries, bytes: &mut Vec<u8>) {
    framed(group, marked(COPY, entries), bytes, |to| to.index(&index).entries(entries));
}

/// Appends a [mark](Item::Mark) to `bytes`.
pub fn put_mark(salt: u64, synced: u64, bytes: &mut Vec<u8>) {
    framed(GroupId(0), MARK, bytes, |to| to.u64(salt).u64(synced));
}

/// Decodes the record at the start of `bytes`; also returns its size.
pub fn take(bytes: &[u8]) -> Result<(Item, usize), Bad> {
    let (group, kind, content) = frame(bytes)?;
    let item = read(group, kind, content).map_err(|Malformed| Bad::Content)?;
    Ok((item, FRAME_BYTES + content.len()))
}

/// Verifies the checksum of the record at the start of `bytes`. Returns its group, kind and content.
pub(crate) fn frame(bytes: &[u8]) -> Result<(GroupId, u8, &[u8]), Bad> {
    let mut frame = Reader(bytes);
    let header = (frame.u32(), frame.u32(), frame.u32(), frame.u8());
    let (Ok(length), Ok(checksum), Ok(group), Ok(kind)) = header else {
        return Err(Bad::Checksum);
    };
    let content = frame.0.get(..length as usize).ok_or(Bad::Checksum)?;
    let size_bytes = FRAME_BYTES + content.len();
    if checksum_of(&bytes[..size_bytes]) != checksum {
        return Err(Bad::Checksum);
    }
    Ok((GroupId(group), kind, content))
}

/// Returns the highest durable position named by any mark in `bytes`, if there is a mark. `bytes`:
/// a part of the segment with this salt; it need not start with a record.
pub(crate) fn furthest_mark(salt: u64, bytes: &[u8]) -> Option<u64> {
    let is_candidate = |window: &&[u8]| {
        window[KIND_AT] == MARK && window[FRAME_BYTES..][..8] == salt.to_le_bytes()
    };
    let marks =
        bytes.windows(MARK_BYTES).filter(is_candidate).filter_map(|window| match take(window) {
            Ok((Item::Mark { synced, .. }, _)) => Some(synced),
            _ => None,
        });
    marks.max()
}

fn framed(
    group: GroupId,
    kind: u8,
    bytes: &mut Vec<u8>,
    content: impl FnOnce(Writer<'_>) -> Writer<'_>,
) {
    let start = bytes.len();
    content(Writer(bytes).bytes(&[0; GROUP_AT]).u32(group.0).u8(kind));
    let length = u32::try_from(bytes.len() - start - FRAME_BYTES).expect("batches are bounded");
    bytes[start..start + 4].copy_from_slice(&length.to_le_bytes());
    let checksum = checksum_of(&bytes[start..]);
    bytes[start + 4..start + GROUP_AT].copy_from_slice(&checksum.to_le_bytes());
}

/// Returns the kind of a record with these entries.
fn marked(kind: u8, entries: &Entries) -> u8 {
    kind | flag(Upgrade::is_among(entries), UPGRADES) | flag(Command::has_level_3(entries), LEVEL_3)
}

fn checksum_of(record: &[u8]) -> u32 {
    crc32c::crc32c_append(crc32c::crc32c(&record[..4]), &record[GROUP_AT..])
}

pub(crate) fn read(group: GroupId, kind: u8, content: &[u8]) -> Result<Item, Malformed> {
    let mut from = Reader(content);
    let from = &mut from;
    let item = match kind & !LEVELS {
        CREATED => Item::Record(group, Record::Created { group, node: from.node()? }),
        BOOT => Item::Record(group, Record::Boot(from.u64()?)),
        PROMISE => Item::Record(group, Record::Promise(ballot(from)?)),
        APPEND => {
            let (ballot, index) = (ballot(from)?, from.index()?);
            Item::Record(group, Record::Append { ballot, index, entries: entries(from)? })
        }
        SYNC => {
            let (ballot, start) = (ballot(from)?, from.index()?);
            let snapshot = match from.u8()? {
                0 => false,
                1 => true,
                _ => return Err(Malformed),
            };
            let entries = entries(from)?;
            Item::Record(group, Record::Sync { ballot, from: start, entries, snapshot })
        }
        DECIDED => Item::Record(group, Record::Decided(from.index()?)),
        TRIM => {
            let (snapshot, first) = (from.index()?, from.index()?);
            Item::Record(group, Record::Trim { snapshot, first })
        }
        CHECKPOINT => Item::Checkpoint(Summary {
            group,
            node: from.node()?,
            boot: from.u64()?,
            promised: ballot(from)?,
            accepted_ballot: ballot(from)?,
            decided: from.index()?,
            snapshot: from.index()?,
            first: from.index()?,
            accepted: from.index()?,
        }),
        COPY => Item::Copy(group, from.index()?, entries(from)?),
        MARK if group == GroupId(0) => Item::Mark { salt: from.u64()?, synced: from.u64()? },
        _ => return Err(Malformed),
    };
    let levels = || match &item {
        Item::Record(_, Record::Append { entries, .. } | Record::Sync { entries, .. })
        | Item::Copy(_, _, entries) => marked(0, entries),
        _ => 0,
    };
    if kind & LEVELS != 0 && kind & LEVELS & !levels() != 0 {
        return Err(Malformed);
    }
    from.end().map(|()| item)
}

/// Appends a ballot. The order of its fields differs from that in messages.
fn put_ballot<'a>(to: Writer<'a>, ballot: &Ballot) -> Writer<'a> {
    to.u64(ballot.round).u8(ballot.priority).node(ballot.node)
}

pub(crate) fn ballot(from: &mut Reader<'_>) -> Result<Ballot, Malformed> {
    Ok(Ballot { round: from.u64()?, priority: from.u8()?, node: from.node()? })
}
