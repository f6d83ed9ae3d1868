//! The announcement with which a node informs its peers that it lacks room, or has room again.

use super::frame::{Head, kind};
use crate::bytes::Reader;
use crate::fields::Writer;
use crate::protocol::{GroupId, Malformed};

/// The header of an announcement. Release 0.8 knows it by this group, which no cluster has, and not by a kind
/// of its own.
pub(super) const HEAD: Head = Head { kind: kind::NACK, flags: 0, group: GroupId(u32::MAX) };

/// Each shortage with its two numbers. Release 0.8 reads only the first.
const CODES: [(Shortage, (u64, u8)); 4] = [
    (Shortage::Waiting, (0, 1)),
    (Shortage::Full, (1, 0)),
    (Shortage::Outgrown, (2, 0)),
    (Shortage::Exhausted, (1, 1)),
];

/// Why a node has no room for more data, from the mildest to the worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Shortage {
    /// It is still freeing or measuring its disk.
    Waiting,
    /// Its disk has room only for deletions.
    Full,
    /// The data is too large for its memory. Only deletions end that, so the group refuses puts.
    Outgrown,
    /// It can take no entry: its reserve is used up, or what it has missed does not fit.
    Exhausted,
}

/// Appends an announcement to `bytes`, as the content of a frame. Returns the frame's kind and flags.
pub(super) fn encode(shortage: Option<Shortage>, bytes: &mut Vec<u8>) -> (u8, u8) {
    let code = CODES.iter().find(|(known, _)| Some(*known) == shortage);
    let (lack, degree) = code.map_or((0, 0), |(_, code)| *code);
    Writer(bytes).u64(lack).u16(0).u8(degree);
    (HEAD.kind, HEAD.flags)
}

/// Reads what [`encode`] wrote. Other numbers stand for no shortage.
pub(super) fn decode(content: &[u8]) -> Result<Option<Shortage>, Malformed> {
    let mut from = Reader(content);
    let (lack, _unused, degree) = (from.u64()?, from.u16()?, from.u8()?);
    from.end()?;
    Ok(CODES.iter().find(|(_, code)| *code == (lack, degree)).map(|(shortage, _)| *shortage))
}
