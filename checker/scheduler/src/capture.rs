//! Reports the packets and the writes of a run, each with its true time. That changes nothing in the run.
//!
//! The scheduler sees each packet that a host sends, and the calls to ordinary files. Only the guest knows
//! when a diverted packet arrives, and what its own file systems do: see [`guest::capture`](crate::guest::capture).

use std::ops::Range;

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
    /// A program has truncated these bytes of a file, or made a hole of them.
    Discarded(FileId, Range<u64>),
    /// A file has outlasted a power loss.
    Outlasted(FileId, Remains),
    /// A power loss has undone the creation of a file, and so even its synced writes.
    Removed(FileId),
    /// Follows the two events above for all files of this node, except those that a program has deleted.
    PowerLost(u16),
    /// The node has got an empty disk, which uses the same numbers for other files.
    Erased(u16),
}

/// What a power loss has done to the unsynced changes of a file. A byte that is neither lost nor kept
/// was the same on the disk already.
#[derive(Clone, Default, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Remains {
    /// The bytes that have not reached the disk.
    pub lost: Vec<Range<u64>>,
    /// The bytes that have reached it. May be left out if none is lost.
    pub kept: Vec<Range<u64>>,
    /// Whether the file is back at an earlier path.
    pub is_rename_undone: bool,
}
