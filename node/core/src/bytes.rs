//! Encoding of byte strings and numbers: little-endian, each string after its `u32` length. Reading
//! never panics, copies or allocates.

use alloc::sync::Arc;
use alloc::vec::Vec;

use core::fmt::{self, Write};

use crate::protocol::{Ballot, GroupId, Index, Leading, Malformed, NodeId, Report, Round};

/// Appends `bytes` to `image`, after their length as a `u32`. Panics on 4 GiB or more.
pub fn put_bytes(image: &mut Vec<u8>, bytes: &[u8]) {
    let size_bytes = u32::try_from(bytes.len()).expect("requests are limited far below 4 GiB");
    image.extend_from_slice(&size_bytes.to_le_bytes());
    image.extend_from_slice(bytes);
}

/// Appends a count to `image`, as a `u32`. Panics on a higher one.
pub(crate) fn put_count(image: &mut Vec<u8>, count: usize) {
    let count = u32::try_from(count).expect("counts are within limits of 32 bits");
    image.extend_from_slice(&count.to_le_bytes());
}

/// Returns `size_bytes` shared bytes, which `fill` writes. A vector would have to be copied once more.
pub(crate) fn shared(size_bytes: usize, fill: impl FnOnce(&mut [u8])) -> Arc<[u8]> {
    let mut bytes: Arc<[u8]> = core::iter::repeat_n(0, size_bytes).collect();
    fill(Arc::get_mut(&mut bytes).expect("it has no clone yet"));
    bytes
}

/// Reads values from the start of a byte slice, and keeps the rest. A read beyond the end fails.
pub struct Reader<'a>(pub &'a [u8]);

impl<'a> Reader<'a> {
    /// Reads one byte.
    pub fn u8(&mut self) -> Result<u8, Malformed> {
        self.array().map(|[byte]| byte)
    }

    /// Reads an integer of 2 bytes.
    pub fn u16(&mut self) -> Result<u16, Malformed> {
        self.array().map(u16::from_le_bytes)
    }

    /// Reads an integer of 4 bytes.
    pub fn u32(&mut self) -> Result<u32, Malformed> {
        self.array().map(u32::from_le_bytes)
    }

    /// Reads an integer of 8 bytes.
    pub fn u64(&mut self) -> Result<u64, Malformed> {
        self.array().map(u64::from_le_bytes)
    }

    /// Reads a signed integer of 8 bytes.
    pub(crate) fn i64(&mut self) -> Result<i64, Malformed> {
        self.array().map(i64::from_le_bytes)
    }

    /// Reads a byte that is 0 or 1.
    pub(crate) fn flag(&mut self) -> Result<bool, Malformed> {
        [false, true].get(usize::from(self.u8()?)).copied().ok_or(Malformed)
    }

    /// Reads a count, and that many items. Allocates only for the items that it has read.
    pub(crate) fn list<T>(
        &mut self,
        mut item: impl FnMut(&mut Reader<'a>) -> Result<T, Malformed>,
    ) -> Result<Vec<T>, Malformed> {
        (0..self.u32()?).map(|_| item(self)).collect()
    }

    /// Reads a length and a string of that many bytes.
    pub fn bytes(&mut self) -> Result<&'a [u8], Malformed> {
        let size_bytes = usize::try_from(self.u32()?).map_err(|_| Malformed)?;
        self.take(size_bytes)
    }

    /// Reads `size_bytes` bytes.
    pub fn take(&mut self, size_bytes: usize) -> Result<&'a [u8], Malformed> {
        let (bytes, rest) = self.0.split_at_checked(size_bytes).ok_or(Malformed)?;
        self.0 = rest;
        Ok(bytes)
    }

    /// Reads everything that is left.
    pub fn rest(&mut self) -> &'a [u8] {
        core::mem::take(&mut self.0)
    }

    /// Fails unless everything has been read.
    pub fn end(&self) -> Result<(), Malformed> {
        if self.0.is_empty() { Ok(()) } else { Err(Malformed) }
    }

    /// Reads a fixed number of bytes.
    pub fn array<const SIZE: usize>(&mut self) -> Result<[u8; SIZE], Malformed> {
        let (array, rest) = self.0.split_first_chunk().ok_or(Malformed)?;
        self.0 = rest;
        Ok(*array)
    }
}

/// The fields of protocol messages.
impl Reader<'_> {
    /// Reads the id of a node.
    pub fn node(&mut self) -> Result<NodeId, Malformed> {
        self.u16().map(NodeId)
    }

    /// Reads the number of a group.
    pub fn group(&mut self) -> Result<GroupId, Malformed> {
        self.u32().map(GroupId)
    }

    /// Reads an index.
    pub fn index(&mut self) -> Result<Index, Malformed> {
        self.u64().map(Index)
    }

    /// Reads a ballot.
    pub fn ballot(&mut self) -> Result<Ballot, Malformed> {
        let (round, node, priority) = (self.u64()?, self.node()?, self.u8()?);
        Ok(Ballot { round, priority, node })
    }

    /// Reads the round of a request.
    pub fn round(&mut self) -> Result<Round, Malformed> {
        Ok(Round { boot: self.u64()?, number: self.u64()? })
    }

    /// Reads a report of durable state.
    pub fn report(&mut self) -> Result<Report, Malformed> {
        Ok(Report {
            promised: self.ballot()?,
            accepted_ballot: self.ballot()?,
            accepted: self.index()?,
            decided: self.index()?,
            first: self.index()?,
        })
    }

    /// Reads the state of a leader.
    pub fn leading(&mut self) -> Result<Leading, Malformed> {
        let (ballot, accepted, decided) = (self.ballot()?, self.index()?, self.index()?);
        Ok(Leading { ballot, accepted, decided })
    }
}

/// Displays bytes in a trace: text unchanged, other bytes escaped, long strings cut.
pub struct Text<'a>(pub &'a [u8]);

impl fmt::Display for Text<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const SHOWN_BYTES: usize = 32;
        for chunk in self.0[..self.0.len().min(SHOWN_BYTES)].utf8_chunks() {
            for letter in chunk.valid().chars() {
                match letter {
                    '\\' => write!(f, "\\\\")?,
                    _ if letter.is_control() => write!(f, "{}", letter.escape_default())?,
                    _ => f.write_char(letter)?,
                }
            }
            chunk.invalid().iter().try_for_each(|byte| write!(f, "\\x{byte:02x}"))?;
        }
        match self.0.len() {
            0..=SHOWN_BYTES => Ok(()),
            size_bytes => write!(f, "..({size_bytes} bytes)"),
        }
    }
}
