//! The bytes of responses. They count in a budget until the connection has written them, and meanwhile their
//! client is in [debt](Debt).

use std::sync::Arc;

use bytes::Bytes;

use super::connections::{Connection, InUse};
use super::pieces::{Outgoing, Pieces};
use crate::api::ITEM_BYTES;
use crate::front::{Budget, Debt, Reserved};

/// The size of the frames of a large response.
const FRAME_BYTES: usize = 64 << 10;
/// The memory that HTTP keeps for a frame and its stream.
const FRAME_EXTRA_BYTES: usize = 1 << 10;

/// The way of a response to its client.
#[derive(Clone)]
pub(super) struct Outlet {
    pub budget: Budget,
    pub connection: Arc<Connection>,
}

/// A large response, which is encoded as its client reads it.
pub(super) struct Frames {
    outlet: Outlet,
    pieces: Pieces,
    reserved: Reserved,
    /// The memory that is freed only with the last piece.
    lasting_bytes: usize,
    debt: Debt,
    _in_use: InUse,
}

struct Counted {
    bytes: Vec<u8>,
    _held: (Reserved, Debt),
}

impl AsRef<[u8]> for Counted {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Outlet {
    pub(super) fn counted(&self, bytes: Vec<u8>) -> Bytes {
        let reserved = self.budget.count(FRAME_EXTRA_BYTES + bytes.capacity());
        Bytes::from_owner(Counted {
            bytes,
            _held: (reserved, self.budget.debt(&self.connection.eviction)),
        })
    }

    /// Counts `message`, of `size_bytes` as protobuf, and returns the frames of the pieces that `encode` makes.
    pub(super) fn frames<T: Outgoing>(
        &self,
        message: T,
        size_bytes: usize,
        encode: impl FnOnce(T) -> Pieces,
    ) -> Frames {
        let lasting_bytes = ITEM_BYTES * message.item_count();
        Frames {
            outlet: self.clone(),
            reserved: self.budget.count(size_bytes + lasting_bytes),
            lasting_bytes,
            debt: self.budget.debt(&self.connection.eviction),
            _in_use: self.connection.in_use(),
            pieces: encode(message),
        }
    }
}

impl Iterator for Frames {
    type Item = Bytes;

    fn next(&mut self) -> Option<Bytes> {
        let mut frame = Vec::new();
        while frame.len() < FRAME_BYTES
            && let Some(piece) = self.pieces.next()
        {
            frame.extend_from_slice(&piece);
        }
        // Base64 is a third larger than the memory that it frees.
        let left_bytes = self.reserved.size_bytes().saturating_sub(frame.len() / 4 * 3);
        self.reserved.shrink_to(left_bytes.max(self.lasting_bytes));
        self.debt.advance(frame.len());
        (!frame.is_empty()).then(|| self.outlet.counted(frame))
    }
}
