//! Log entries, in batches that are shared instead of copied. The batch of a leader is one
//! allocation, shared by its log, the record for the disk and the message to each follower. The
//! entries of a datagram are copied out of it once.

use alloc::string::ToString;
use alloc::vec::Vec;

use crate::bytes::shared;
use alloc::sync::Arc;
use core::fmt;
use core::hash::{Hash, Hasher};

/// An error: the bytes do not follow the format.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Malformed;

impl fmt::Display for Malformed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "malformed bytes")
    }
}

impl core::error::Error for Malformed {}

/// A growing batch of entries. It reuses its buffers after each `seal`.
/// Invariant: `ends` holds one number for each entry, laid out as in [`Entries`].
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Batch {
    ends: Vec<u8>,
    bytes: Vec<u8>,
}

/// The end of an entry within the bytes of its batch, little-endian.
type End = [u8; size_of::<u32>()];

fn offset(end: End) -> usize {
    u32::from_le_bytes(end) as usize
}

impl Batch {
    /// The maximum number of bytes in one batch, so that offsets fit 32 bits with room to spare.
    pub const SIZE_BYTES_MAX: usize = 1 << 31;

    /// Adds one entry. Panics above [`Batch::SIZE_BYTES_MAX`] (callers limit their batches).
    pub fn push(&mut self, entry: &[u8]) {
        self.bytes.extend_from_slice(entry);
        assert!(self.bytes.len() <= Self::SIZE_BYTES_MAX, "a batch is too large for its offsets");
        self.ends.extend_from_slice(&(self.bytes.len() as u32).to_le_bytes());
    }

    /// Takes out the entries, in one new allocation, and leaves the batch empty.
    pub fn seal(&mut self) -> Entries {
        let count = self.len() as u32;
        self.ends.extend_from_slice(&self.bytes);
        let packed = Arc::from(self.ends.as_slice());
        self.ends.clear();
        self.bytes.clear();
        Entries { packed, count, from: 0, to: count }
    }

    /// Whether the batch has no entries.
    pub fn is_empty(&self) -> bool {
        self.ends.is_empty()
    }

    /// The number of entries.
    pub fn len(&self) -> usize {
        self.ends.len() / size_of::<End>()
    }

    /// Total size of the entries.
    pub fn size_bytes(&self) -> usize {
        self.bytes.len()
    }
}

/// Consecutive entries: a view of a shared batch, compared and hashed by content.
/// The batch is one allocation, in the layout of messages and files:
/// ```text
///   the end of each of the `count` entries   u32 each, ascending; the last is the total size
///   the entries, one after the other         bytes
/// ```
/// Invariant: `from <= to <= count`.
#[derive(Clone)]
pub struct Entries {
    packed: Arc<[u8]>,
    count: u32,
    from: u32,
    to: u32,
}

impl Entries {
    /// No entries.
    pub fn none() -> Entries {
        Batch::default().seal()
    }

    /// Copies `entries` into a batch of their own.
    pub fn of<'a>(entries: impl IntoIterator<Item = &'a [u8]>) -> Entries {
        let mut batch = Batch::default();
        entries.into_iter().for_each(|entry| batch.push(entry));
        batch.seal()
    }

    /// Copies consecutive runs into one batch.
    pub fn join(runs: &[Entries]) -> Entries {
        match runs {
            [one] => one.clone(),
            _ => Entries::pack(runs, true),
        }
    }

    /// As [`Entries::join`], but keeps only the size of each entry. Reading an entry of the result panics.
    pub(super) fn outline(runs: &[Entries]) -> Entries {
        Entries::pack(runs, false)
    }

    /// False for an [outline](Entries::outline).
    pub(super) fn is_loaded(&self) -> bool {
        self.parts().1.len() == self.start(self.count as usize)
    }

    fn pack(runs: &[Entries], has_bytes: bool) -> Entries {
        let size_bytes: usize = runs.iter().map(Entries::size_bytes).sum();
        assert!(size_bytes <= Batch::SIZE_BYTES_MAX, "a batch is too large for its offsets");
        let count: usize = runs.iter().map(Entries::len).sum();
        let ends_bytes = size_of::<End>() * count;
        let packed = shared(ends_bytes + if has_bytes { size_bytes } else { 0 }, |packed| {
            let (ends, bytes) = packed.split_at_mut(ends_bytes);
            let mut ends = ends.as_chunks_mut().0.iter_mut();
            let mut start = 0;
            for run in runs {
                for (count, end) in (1..=run.len()).zip(&mut ends) {
                    *end = ((start + run.prefix_bytes(count)) as u32).to_le_bytes();
                }
                if has_bytes {
                    let own = &run.parts().1[run.start(run.from as usize)..][..run.size_bytes()];
                    bytes[start..][..own.len()].copy_from_slice(own);
                }
                start += run.size_bytes();
            }
        });
        Entries { packed, count: count as u32, from: 0, to: count as u32 }
    }

    /// Decodes the `count` entries that `encode` wrote to `packed`, and copies them. All other
    /// bytes are malformed.
    pub fn decode(count: u32, packed: &[u8]) -> Result<Entries, Malformed> {
        let ends_bytes = (count as usize).checked_mul(size_of::<End>()).ok_or(Malformed)?;
        let (ends, bytes) = packed.split_at_checked(ends_bytes).ok_or(Malformed)?;
        let (ends, _) = ends.as_chunks();
        let ascending = ends.is_sorted_by(|a, b| offset(*a) <= offset(*b));
        let size_bytes = ends.last().map_or(0, |end| offset(*end));
        if !ascending || size_bytes != bytes.len() || size_bytes > Batch::SIZE_BYTES_MAX {
            return Err(Malformed);
        }
        Ok(Entries { packed: Arc::from(packed), count, from: 0, to: count })
    }

    /// Appends the entries of this run, in the layout above, to `bytes`.
    pub fn encode(&self, bytes: &mut Vec<u8>) {
        if self.len() == self.count as usize {
            return bytes.extend_from_slice(&self.packed);
        }
        let (from, to) = (self.from as usize, self.to as usize);
        let (start, end) = (self.start(from), self.start(to));
        let (ends, entries) = self.parts();
        for end in &ends[from..to] {
            bytes.extend_from_slice(&((offset(*end) - start) as u32).to_le_bytes());
        }
        bytes.extend_from_slice(&entries[start..end]);
    }

    /// The number of entries.
    pub fn len(&self) -> usize {
        (self.to - self.from) as usize
    }

    /// Whether there are no entries.
    pub fn is_empty(&self) -> bool {
        self.from == self.to
    }

    /// The entry at `position`, counted from the start of this run. Panics beyond its end.
    pub fn get(&self, position: usize) -> &[u8] {
        assert!(position < self.len());
        let at = self.from as usize + position;
        &self.parts().1[self.start(at)..self.start(at + 1)]
    }

    /// All entries in order.
    pub fn iter(&self) -> impl Iterator<Item = &[u8]> + '_ {
        self.between(0, self.len())
    }

    /// The entries `from..to` of this run, sharing its bytes. Panics beyond its end.
    pub fn slice(&self, from: usize, to: usize) -> Entries {
        assert!(from <= to && to <= self.len());
        let start = self.from;
        Entries { from: start + from as u32, to: start + to as u32, ..self.clone() }
    }

    /// The entries after the first `count` of this run. Panics beyond its end.
    pub(super) fn skip(self, count: usize) -> Entries {
        assert!(count <= self.len());
        Entries { from: self.from + count as u32, ..self }
    }

    /// Total size of the entries.
    pub fn size_bytes(&self) -> usize {
        self.prefix_bytes(self.len())
    }

    /// Total size of the first `count` entries.
    pub(super) fn prefix_bytes(&self, count: usize) -> usize {
        let from = self.from as usize;
        self.start(from + count) - self.start(from)
    }

    /// The entries `from..to` of this run. Panics beyond its end.
    pub(super) fn between(&self, from: usize, to: usize) -> impl Iterator<Item = &[u8]> + '_ {
        assert!(from <= to && to <= self.len());
        let (from, to) = (self.from as usize + from, self.from as usize + to);
        let (ends, bytes) = self.parts();
        let mut start = self.start(from);
        ends[from..to].iter().map(move |end| {
            let end = offset(*end);
            let entry = &bytes[start..end];
            start = end;
            entry
        })
    }

    /// The two parts of the whole batch: the ends of its entries, and their bytes.
    fn parts(&self) -> (&[End], &[u8]) {
        let (ends, bytes) = self.packed.split_at(size_of::<End>() * self.count as usize);
        (ends.as_chunks().0, bytes)
    }

    /// The start of entry `at` of the whole batch, which is the end of the previous entry.
    fn start(&self, at: usize) -> usize {
        if at == 0 { 0 } else { offset(self.parts().0[at - 1]) }
    }

    /// The end of the longest part of `from..to` that starts at `from` and fits `bytes_max`.
    pub(super) fn fitting(&self, from: usize, to: usize, bytes_max: usize) -> usize {
        let limit = self.prefix_bytes(from).saturating_add(bytes_max);
        if self.prefix_bytes(to) <= limit {
            return to;
        }
        let limit = limit + self.start(self.from as usize);
        let ends = &self.parts().0[self.from as usize..][from..to];
        from + ends.partition_point(|end| offset(*end) <= limit)
    }
}

impl PartialEq for Entries {
    fn eq(&self, other: &Entries) -> bool {
        self.len() == other.len() && self.iter().eq(other.iter())
    }
}

impl Eq for Entries {}

impl Hash for Entries {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.len().hash(state);
        self.iter().for_each(|entry| entry.hash(state));
    }
}

impl fmt::Debug for Entries {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.is_loaded() {
            return write!(f, "{} entries in a file", self.len());
        }
        f.debug_list().entries(self.iter().map(|entry| entry.escape_ascii().to_string())).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::Random;

    fn encoded(entries: &Entries) -> Vec<u8> {
        let mut bytes = Vec::new();
        entries.encode(&mut bytes);
        bytes
    }

    #[test]
    fn sealed_batch_is_empty_again() {
        let mut batch = Batch::default();
        batch.push(b"a");
        assert_eq!(batch.seal(), Entries::of([b"a".as_slice()]));
        assert_eq!(batch, Batch::default());
        batch.push(b"bc");
        assert_eq!(batch.seal(), Entries::of([b"bc".as_slice()]));
    }

    #[test]
    fn any_part_of_a_batch_is_encoded_like_a_batch_of_its_own() {
        let whole = Entries::of([b"ab".as_slice(), b"", b"c", b"", b"def"]);
        for (from, to) in (0..=5).flat_map(|to| (0..=to).map(move |from| (from, to))) {
            let part = whole.slice(from, to);
            assert_eq!(encoded(&part), encoded(&Entries::of(part.iter())));
            assert_eq!(Entries::decode(part.len() as u32, &encoded(&part)), Ok(part));
        }
    }

    #[test]
    fn joined_runs_equal_a_batch_of_all_entries() {
        let whole = Entries::of([b"ab".as_slice(), b"", b"c", b"def"]);
        for (a, b) in (0..=4).flat_map(|b| (0..=b).map(move |a| (a, b))) {
            let joined = Entries::join(&[whole.slice(0, a), whole.slice(a, b), whole.slice(b, 4)]);
            assert_eq!(encoded(&joined), encoded(&whole));
        }
    }

    #[test]
    fn bytes_that_encode_cannot_write_are_malformed() {
        let cases: [(u32, &[u8]); 7] = [
            (0, b"x"),
            (1, &[0, 0, 0]),
            (1, &[2, 0, 0, 0, b'x']),
            (1, &[0, 0, 0, 0, b'x']),
            (2, &[2, 0, 0, 0, 1, 0, 0, 0, b'x']),
            (2, &[9, 0, 0, 0, 1, 0, 0, 0, b'x']),
            (u32::MAX, &[0; 16]),
        ];
        for (count, bytes) in cases {
            assert_eq!(Entries::decode(count, bytes), Err(Malformed), "{count} in {bytes:?}");
        }
    }

    #[test]
    fn damaged_bytes_are_malformed_or_encoded_the_same() {
        let mut random = Random::seeded();
        let mut accepted = 0;
        for _ in 0..20_000 {
            let entries: Vec<_> = (0..1 + random.below(4)).map(|_| random.bytes(6)).collect();
            let entries = Entries::of(entries.iter().map(Vec::as_slice));
            let bytes = random.damaged(&encoded(&entries));
            if let Ok(decoded) = Entries::decode(entries.len() as u32, &bytes) {
                assert_eq!(decoded.iter().map(<[u8]>::len).sum::<usize>(), decoded.size_bytes());
                assert_eq!(encoded(&decoded), bytes);
                accepted += 1;
            }
        }
        assert!(accepted > 0, "a change within an entry is legal");
    }
}
