//! A key that is stored in place if it is short, so that comparing it reads no other memory, and
//! copying it changes no reference count.

use alloc::sync::Arc;
use core::cmp::Ordering;
use core::fmt;
use core::ops::Deref;

use crate::bytes::Text;

/// With its length and the tag of the enum, such a key is as large as a long one: 24 bytes.
pub(super) const SHORT_BYTES_MAX: usize = 22;

#[derive(Clone)]
pub(super) enum Key {
    Short { size_bytes: u8, bytes: [u8; SHORT_BYTES_MAX] },
    Long(Arc<[u8]>),
}

impl From<&[u8]> for Key {
    fn from(key: &[u8]) -> Key {
        if key.len() > SHORT_BYTES_MAX {
            return Key::Long(key.into());
        }
        let mut bytes = [0; SHORT_BYTES_MAX];
        bytes[..key.len()].copy_from_slice(key);
        Key::Short { size_bytes: key.len() as u8, bytes }
    }
}

impl Key {
    pub(super) fn is_short(&self) -> bool {
        matches!(self, Key::Short { .. })
    }
}

impl Deref for Key {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        match self {
            Key::Short { size_bytes, bytes } => &bytes[..usize::from(*size_bytes)],
            Key::Long(bytes) => bytes,
        }
    }
}

impl PartialEq for Key {
    fn eq(&self, other: &Key) -> bool {
        **self == **other
    }
}

impl Eq for Key {}

impl PartialOrd for Key {
    fn partial_cmp(&self, other: &Key) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Key {
    fn cmp(&self, other: &Key) -> Ordering {
        (**self).cmp(other)
    }
}

impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", Text(self))
    }
}

/// A key to search for. Comparing it with a short key takes a few instructions.
#[derive(Clone, Copy)]
pub(super) struct Probe<'a> {
    pub key: &'a [u8],
    rank: (u128, u64),
}

impl<'a> Probe<'a> {
    pub(super) fn new(key: &'a [u8]) -> Probe<'a> {
        let (mut bytes, size_bytes) = ([0; SHORT_BYTES_MAX], key.len().min(SHORT_BYTES_MAX));
        bytes[..size_bytes].copy_from_slice(&key[..size_bytes]);
        Probe { key, rank: rank(&bytes, size_bytes as u8) }
    }

    /// Whether this key is `other`, or follows it.
    #[inline]
    pub(crate) fn is_from(&self, other: &Key) -> bool {
        match other {
            // If a long key starts with a short one, their ranks may be equal.
            Key::Short { size_bytes, bytes } => {
                let other = rank(bytes, *size_bytes);
                (other.0 < self.rank.0) | ((other.0 == self.rank.0) & (other.1 <= self.rank.1))
            }
            Key::Long(bytes) => **bytes <= *self.key,
        }
    }
}

/// Returns numbers that are ordered as short keys are. `bytes`: the key, followed by zeros.
#[inline]
fn rank(bytes: &[u8; SHORT_BYTES_MAX], size_bytes: u8) -> (u128, u64) {
    let (high, low) = (bytes.first_chunk(), bytes.last_chunk());
    let (high, low) = high.zip(low).expect("a short key has more than 16 bytes");
    (u128::from_be_bytes(*high), u64::from_be_bytes(*low) << 8 | u64::from(size_bytes))
}
