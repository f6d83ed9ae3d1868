//! Counts the bytes of responses in the budget, until the connection has written them.

use bytes::Bytes;

use crate::front::{Budget, Reserved};

/// Smaller pieces are covered by what their call has reserved, or by the window of their stream.
const COUNTED_BYTES_MIN: usize = 1 << 10;

struct Counted {
    bytes: Bytes,
    _reserved: Reserved,
}

impl AsRef<[u8]> for Counted {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

pub fn counted(bytes: Bytes, budget: &Budget) -> Bytes {
    match bytes.len() {
        ..COUNTED_BYTES_MIN => bytes,
        size_bytes => Bytes::from_owner(Counted { bytes, _reserved: budget.count(size_bytes) }),
    }
}
