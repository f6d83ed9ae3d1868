//! A few neighbouring pairs of the map. Small pairs lie in one buffer, encoded as in an image. So
//! they need no allocations of their own, and one copy of memory clones or encodes them all. Large
//! pairs are shared between copies of a leaf, and with leases, the history and replies.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::num::NonZeroU64;
use core::ops::Range;

use super::key::Key;
use crate::bytes::{Reader, put_bytes};
use crate::digest::{Digest, Fingerprint, Kind};

/// The most bytes of key and value together that a small pair has. While a snapshot is saved, small
/// pairs may be in memory twice.
pub(super) const SMALL_BYTES_MAX: usize = 128;
/// The most pairs that a leaf can hold.
pub(super) const CAPACITY: usize = 40;
/// The buffer grows in steps of this size. Doubling it would waste a third of the memory.
const STEP_BYTES: usize = 256;

const _: () = assert!(CAPACITY * (4 + 4 + SMALL_BYTES_MAX) <= u16::MAX as usize);

/// Pairs in the order of their keys.
///
/// Invariant: pair `at` is `small[starts[at]..starts[at + 1]]`, or the next one of `large` if that
/// range is empty; `starts[0] == 0` and `starts[count] == small.len()`.
#[derive(Clone)]
pub(super) struct Leaf {
    count: usize,
    /// One byte of the hash of each key. With them, a search reads one key instead of five.
    hashes: [u8; CAPACITY],
    starts: [u16; CAPACITY + 1],
    small: Vec<u8>,
    large: Vec<Large>,
}

/// A pair that is not small.
#[derive(Clone)]
pub(super) struct Large {
    key: Key,
    bytes: Arc<[u8]>,
    /// That of the pair, if it is known. It spares hashing the value again when it is replaced.
    fingerprint: Option<NonZeroU64>,
}

/// A value in a leaf.
#[derive(Clone, Copy)]
pub(super) enum Value<'a> {
    Small(&'a [u8]),
    Large(&'a Large),
}

/// A value to store: borrowed bytes, or shared ones, which are not copied if they are many.
pub(super) trait NewValue: Sized {
    fn as_bytes(&self) -> &[u8];
    /// `key`: makes the key, unless this value has it already.
    fn into_large(self, key: impl FnOnce() -> Key) -> Large;
}

impl NewValue for &[u8] {
    fn as_bytes(&self) -> &[u8] {
        self
    }

    fn into_large(self, key: impl FnOnce() -> Key) -> Large {
        Arc::<[u8]>::from(self).into_large(key)
    }
}

impl NewValue for Arc<[u8]> {
    fn as_bytes(&self) -> &[u8] {
        self
    }

    fn into_large(self, key: impl FnOnce() -> Key) -> Large {
        Large { key: key(), bytes: self, fingerprint: None }
    }
}

impl NewValue for Value<'_> {
    fn as_bytes(&self) -> &[u8] {
        self.bytes()
    }

    fn into_large(self, key: impl FnOnce() -> Key) -> Large {
        match self {
            Value::Small(bytes) => bytes.into_large(key),
            Value::Large(large) => large.clone(),
        }
    }
}

/// A value with its key, which the leaf shares.
impl NewValue for (Key, Arc<[u8]>) {
    fn as_bytes(&self) -> &[u8] {
        &self.1
    }

    fn into_large(self, _: impl FnOnce() -> Key) -> Large {
        self.1.into_large(|| self.0)
    }
}

/// A value with the fingerprint of its pair.
impl<V: NewValue> NewValue for (V, Fingerprint) {
    fn as_bytes(&self) -> &[u8] {
        self.0.as_bytes()
    }

    fn into_large(self, key: impl FnOnce() -> Key) -> Large {
        Large { fingerprint: self.1.pack(), ..self.0.into_large(key) }
    }
}

impl<'a> Value<'a> {
    pub(super) fn bytes(self) -> &'a [u8] {
        match self {
            Value::Small(bytes) => bytes,
            Value::Large(large) => &large.bytes,
        }
    }

    /// Returns the value for a reply. Copies it only if it is small.
    pub(super) fn shared(self) -> Arc<[u8]> {
        match self {
            Value::Small(bytes) => bytes.into(),
            Value::Large(large) => large.bytes.clone(),
        }
    }

    /// Returns `key`, which is that of this value. Copies it only if the pair is small.
    pub(crate) fn shared_key(self, key: &[u8]) -> Key {
        match self {
            Value::Small(_) => key.into(),
            Value::Large(large) => large.key.clone(),
        }
    }

    /// The fingerprint of the pair, if it was stored with the value.
    pub(super) fn fingerprint(self) -> Option<Fingerprint> {
        match self {
            Value::Small(_) => None,
            Value::Large(large) => large.fingerprint.map(Fingerprint::unpack),
        }
    }
}

impl Default for Leaf {
    fn default() -> Leaf {
        let (hashes, starts) = ([0; CAPACITY], [0; CAPACITY + 1]);
        Leaf { count: 0, hashes, starts, small: Vec::new(), large: Vec::new() }
    }
}

impl Leaf {
    pub(super) fn count(&self) -> usize {
        self.count
    }

    /// Returns the key and the value at a position below the count.
    pub(super) fn pair(&self, at: usize) -> (&[u8], Value<'_>) {
        let mut pair = Reader(&self.small[self.range(at)]);
        if pair.0.is_empty() {
            let large = &self.large[self.large_before(at)];
            return (&large.key, Value::Large(large));
        }
        let key = pair.bytes().expect("the leaf has encoded this pair");
        (key, Value::Small(&pair.rest()[4..]))
    }

    /// Returns the position of `key`, if it is present.
    pub(super) fn find(&self, key: &[u8]) -> Option<usize> {
        let hash = hash(key);
        let mut hashes = self.hashes[..self.count].iter().enumerate();
        hashes.position(|(at, other)| *other == hash && self.pair(at).0 == key)
    }

    /// Reads from each cache line of the leaf, without its pairs. The result has no meaning.
    pub(super) fn touch(&self) -> usize {
        let [first, .., last] = self.starts;
        self.count
            + self.small.len()
            + usize::from(first ^ last)
            + usize::from(self.hashes[CAPACITY - 1])
    }

    /// Returns the encoded small pair that probably has `key`, without reading it.
    pub(super) fn candidate(&self, key: &[u8]) -> Option<&[u8]> {
        let hash = hash(key);
        let at = self.hashes[..self.count].iter().position(|other| *other == hash)?;
        Some(&self.small[self.range(at)])
    }

    /// Returns the number of keys that are less than `key`.
    pub(super) fn rank(&self, key: &[u8]) -> usize {
        let (mut low, mut high) = (0, self.count);
        while low < high {
            let middle = low.midpoint(high);
            if self.pair(middle).0 < key {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        low
    }

    /// Adds a pair. `at`: the rank of `key`, which must be absent. Panics if the leaf is full.
    pub(super) fn insert(&mut self, at: usize, key: &[u8], value: impl NewValue) {
        let (start, bytes) = (usize::from(self.starts[at]), value.as_bytes());
        let mut size_bytes = 0;
        if key.len() + bytes.len() <= SMALL_BYTES_MAX {
            size_bytes = 4 + key.len() + 4 + bytes.len();
            self.reserve(size_bytes);
            put_bytes(&mut self.small, key);
            put_bytes(&mut self.small, bytes);
            self.small[start..].rotate_right(size_bytes);
        } else {
            self.large.insert(self.large_before(at), value.into_large(|| key.into()));
        }
        self.hashes.copy_within(at..self.count, at + 1);
        self.hashes[at] = hash(key);
        self.starts.copy_within(at..=self.count, at + 1);
        self.count += 1;
        self.starts[at + 1..=self.count].iter_mut().for_each(|start| *start += size_bytes as u16);
    }

    /// Replaces the value of `key`, whose position is `at`.
    pub(super) fn replace(&mut self, at: usize, key: &[u8], value: impl NewValue) {
        let (range, bytes) = (self.range(at), value.as_bytes());
        if range.len() == 4 + key.len() + 4 + bytes.len() {
            self.small[range.end - bytes.len()..range.end].copy_from_slice(bytes);
        } else if range.is_empty() && key.len() + bytes.len() > SMALL_BYTES_MAX {
            let at = self.large_before(at);
            self.large[at] = value.into_large(|| self.large[at].key.clone());
        } else {
            self.remove(at);
            self.insert(at, key, value);
        }
    }

    /// Removes the pair at a position below the count.
    pub(super) fn remove(&mut self, at: usize) {
        let range = self.range(at);
        let size_bytes = range.len() as u16;
        if range.is_empty() {
            self.large.remove(self.large_before(at));
        }
        self.small.drain(range);
        self.hashes.copy_within(at + 1..self.count, at);
        self.starts.copy_within(at + 1..=self.count, at);
        self.count -= 1;
        self.starts[at..=self.count].iter_mut().for_each(|start| *start -= size_bytes);
        if self.small.capacity() - self.small.len() > 2 * STEP_BYTES {
            self.small.shrink_to_fit();
        }
    }

    /// Moves the pairs from position `at` on to a new leaf.
    pub(super) fn split_off(&mut self, at: usize) -> Leaf {
        let mut right = Leaf::default();
        right.extend(self, at);
        self.large.truncate(self.large_before(at));
        self.large.shrink_to_fit();
        self.small.truncate(usize::from(self.starts[at]));
        self.small.shrink_to_fit();
        self.count = at;
        right
    }

    /// Appends the pairs of `other` from position `from` on. Their keys must be greater than those
    /// of this leaf. Panics if they do not fit.
    pub(super) fn extend(&mut self, other: &Leaf, from: usize) {
        for at in from..other.count {
            self.hashes[self.count] = other.hashes[at];
            self.starts[self.count + 1] = self.starts[self.count] + other.range(at).len() as u16;
            self.count += 1;
        }
        let small = &other.small[usize::from(other.starts[from])..];
        self.reserve(small.len());
        self.small.extend_from_slice(small);
        self.large.extend_from_slice(&other.large[other.large_before(from)..]);
    }

    /// Passes the pairs to `put`, encoded as in an image.
    pub(super) fn encode(&self, put: &mut dyn FnMut(&[u8])) {
        let (mut start, mut head) = (0, Vec::new());
        let places = (0..self.count).map(|at| self.range(at)).filter(Range::is_empty);
        for (Large { key, bytes: value, .. }, place) in self.large.iter().zip(places) {
            head.clear();
            head.extend_from_slice(&self.small[start..place.start]);
            put_bytes(&mut head, key);
            let size_bytes = u32::try_from(value.len()).expect("values are far below 4 GiB");
            head.extend_from_slice(&size_bytes.to_le_bytes());
            put(&head);
            put(value);
            start = place.start;
        }
        put(&self.small[start..]);
    }

    fn range(&self, at: usize) -> Range<usize> {
        usize::from(self.starts[at])..usize::from(self.starts[at + 1])
    }

    /// Returns the number of large pairs before position `at`.
    fn large_before(&self, at: usize) -> usize {
        self.starts[..=at].windows(2).filter(|range| range[0] == range[1]).count()
    }

    fn reserve(&mut self, more_bytes: usize) {
        let size_bytes = self.small.len();
        if size_bytes + more_bytes > self.small.capacity() {
            let capacity = (size_bytes + more_bytes).next_multiple_of(STEP_BYTES);
            self.small.reserve_exact(capacity - size_bytes);
        }
    }
}

/// Keys with equal hashes cost one comparison each, so at most as many as a leaf has pairs.
fn hash(key: &[u8]) -> u8 {
    let mut digest = Digest::default();
    digest.add(Fingerprint::of(Kind::Pair).bytes(key));
    digest.value() as u8
}
