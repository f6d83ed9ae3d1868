//! Logs why a replica takes fewer writes than clients send.

use crate::kv::Store;
use crate::protocol::Replica;
use tracing::{info, warn};

/// What was last logged about the room in the log of a replica.
#[derive(Clone, Default)]
pub(super) struct Room {
    is_full: bool,
    slows_writes: bool,
}

impl Room {
    /// Logs what has changed since the last call.
    pub(crate) fn log_changes(&mut self, replica: &Replica<Store>) {
        let group = replica.config().group.0;
        let now = Room {
            is_full: replica.is_full() && !replica.is_withdrawn(),
            slows_writes: replica.slows_writes(),
        };
        match (self.is_full, now.is_full) {
            (false, true) => warn!(
                group,
                "log is full, because a snapshot is not saved yet; this node takes no writes until \
                 then; check its disk"
            ),
            (true, false) => info!(group, "log has room again"),
            _ => {}
        }
        match (self.slows_writes, now.slows_writes) {
            (false, true) => warn!(group, "slowing writes down, so that a copy to a peer can end"),
            (true, false) => info!(group, "writes are no longer slowed down"),
            _ => {}
        }
        *self = now;
    }
}
