//! The parts of a simulated disk that [`node::memory::Disk`] lacks: an identity file, torn records and flipped
//! bits. A torn record is lost, and a node refuses to start with a corrupt one. This assumes that
//! checksums detect both, which `node/tests/wal_crash` tests on real files.

use node::internal::Stored;

/// The disk of one node, except for its records and snapshots.
#[derive(Clone)]
pub struct Disk {
    /// The content of the identity file.
    pub identity: Stored,
    /// The number of records on the disk.
    pub records: usize,
    /// Whether the last crash left a part of another record.
    pub torn: bool,
    /// Whether a bit was flipped. A correct node refuses to start from this disk.
    pub damaged: bool,
    /// The flipped bit, if it is in a record and not in the snapshot.
    pub corrupt: Option<String>,
}

impl Disk {
    /// Creates a formatted disk.
    pub fn new(identity: Stored) -> Disk {
        Disk { identity, records: 0, torn: false, damaged: false, corrupt: None }
    }
}
