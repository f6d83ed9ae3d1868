//! Counts the bytes of responses in a budget, until the connection has written them.

use std::sync::Arc;

use bytes::Bytes;
use tokio::sync::Notify;

use crate::front::{Budget, Unread};

/// Smaller pieces are covered by what their call has reserved, or by the window of their stream.
const COUNTED_BYTES_MIN: usize = 1 << 10;

/// The way of a response to its client.
pub struct Outlet {
    pub budget: Budget,
    /// Closes the connection.
    pub eviction: Arc<Notify>,
}

struct Counted {
    bytes: Vec<u8>,
    _unread: Unread,
}

impl AsRef<[u8]> for Counted {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Outlet {
    pub fn counted(&self, bytes: Vec<u8>) -> Bytes {
        if bytes.len() < COUNTED_BYTES_MIN {
            return bytes.into();
        }
        Bytes::from_owner(Counted {
            _unread: self.budget.count_unread(bytes.len(), &self.eviction),
            bytes,
        })
    }
}
