//! Reports the packets and the writes of a run, each with its true time. That changes nothing in the run.
//!
//! The scheduler sees each packet that a host sends, and the calls to ordinary files. Only the guest knows
//! when a diverted packet arrives, and what its own file systems do: see [`guest::capture`](crate::guest::capture).

use serde::{Deserialize, Serialize};

/// The receiver of the events of a run.
pub struct Capture {
    /// Gets the time of day in nanoseconds since 1970, the event, and its bytes.
    pub sink: Sink,
    /// Whether the guest reports all writes and syncs, because it serves the files.
    pub has_own_disks: bool,
}

/// See [`Capture::sink`].
pub type Sink = Box<dyn FnMut(u64, Event, Vec<u8>)>;

/// A file of a node.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct FileId {
    /// The number of the node's group.
    pub node: u16,
    /// Its number in its file system.
    pub inode: u64,
}

/// What has happened to a packet or a file.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Event {
    /// See [`mark_origin`](crate::guest::mark_origin).
    Origin,
    /// A host has sent an IP packet.
    Sent,
    /// An IP packet has reached its host, perhaps with changes.
    Arrived,
    /// A program has written to a file.
    Written {
        /// The file.
        file: FileId,
        /// Its path at this moment.
        path: String,
        /// The position of the bytes in the file, if it is known.
        offset: Option<u64>,
    },
    /// All earlier writes to a file are durable.
    Synced(FileId),
    /// The same for all files of a node.
    SyncedAll(u16),
    /// A sync of a file has failed.
    SyncFailed(FileId),
    /// A power loss has undone the bytes of a file from the first position to before the second.
    Lost(FileId, u64, u64),
    /// A power loss has undone the creation of a file, and so even its synced writes.
    Removed(FileId),
    /// Follows the losses of a power loss of this node. Its other writes have survived.
    PowerLost(u16),
}
