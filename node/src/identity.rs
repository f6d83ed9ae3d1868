//! The identity of a data directory: which node it belongs to, which disk it is, and which disks the
//! other members have. A node must never vote with another node's data, or after losing its own, or
//! with an older copy of it.
//!
//! ```text
//!   quorate identity, format 6      the file `identity`: for people to read, not to write
//!   cluster main
//!   node 1
//!   layout nodes 1,2,3; partitions 1; replication 3
//!   cluster id 9c41d07be2a6f318     `none` until the cluster has formed, or has listed this directory
//!   disk 7f3a91c2                   random, drawn by `quorate-node format`
//!   version 000000059f03c2aa        grows at each start, and every minute; see `Version`
//!   next 00000006d1f3a2b4           the next version, or the same if none is being recorded
//!   earlier 00000004a0c3715e        the last versions before `version`, oldest first
//!   peers 2:0c55d1e0:0000000214c3f0a7 3:b2a90713:00000007e01b55d9
//!                                   the disks of other members and their versions, as recorded here
//!   admitted yes                    `no` until all founders have recorded each other's disks; `joined`
//!                                   if this node is not a founder, but joined the running cluster
//!   joined 3:66f0a2d1:0000000214c3  the disks that changes of members brought, likewise; only if any did
//!   log 3:1837465                   the last segment of the log, and its size when this was written;
//!                                   `new` until the log has been created
//!   checksum 5ad0a9e4               CRC32C of the lines above
//! ```
//! Format 5 lacks the lines `cluster id` and `earlier`. The first start rewrites it.
//!
//! **Why another life of the cluster is ignored.** The cluster id is a hash of the disks of all founders, so
//! it changes if they are formatted again. Each founder computes it. Any other node takes it from the first
//! member that has recorded its disk. Packets carry the id, and those with another one are dropped. All
//! clusters that formed under a release without ids share one id, `0000000000000001`.
//!
//! **Why a lost disk cannot vote.** The confirmed disk of a founder never changes, packets carry the disk of
//! their sender, and votes from any other disk are ignored. A founder takes part only once all others have
//! recorded its disk. So of all disks that it ever had, at most one takes part. Later members, and new
//! disks of founders, are listed in the log: see [`roster`](crate::protocol::Roster). A node that finds its
//! directory empty in a running cluster joins it as a *guest*, which has no vote until it is listed.
//!
//! **Why an older copy cannot vote.** A node takes part in a group once half of the group's other members
//! have recorded the next version of its directory, and members that come back later record it, too. A
//! directory is an older copy if a member has recorded a version that it never had. So a copy is refused by
//! each member that was in contact with the original a minute after the copy was made, or after its next
//! start. (After a start, it may take that minute if the copy was made while a version was being recorded.)
//!
//! *The limit.* Suppose that n3 runs with n1 while n2 is down, and that an older copy is started later,
//! with n2 while n1 is down. To n2, this looks like any other restart of n3 while one node is down, and
//! these two nodes must serve. So no protocol can refuse this copy. With an even number of members there
//! is no such case: any two sets of half of the others have a member in common.
//!
//! Members that missed a change may accept a copy, too. It then gets the later entries from another member,
//! and may vote with them for about 100 ms, until one that knows a later version refuses it. So never start
//! an older copy of a directory: replace the member instead.

pub(crate) mod stored;

pub use crate::protocol::DiskId;
use crate::protocol::NodeId;
use crate::storage::{self, Storage, UNFINISHED};
use crate::wal::Position;
pub use crate::wire::{Known, Version};
use std::collections::BTreeMap;
use std::fmt;
use std::fs::{DirBuilder, File, OpenOptions, TryLockError};
use std::io;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
pub use stored::Stored;

/// The version of the format of the file `identity`.
pub(crate) const FORMAT: u32 = 6;

pub(crate) const FILE: &str = "identity";
const LOCK: &str = "lock";

/// Returns a random number that identifies a new data directory. Fails if the operating system has
/// no random numbers.
pub(crate) fn random_disk() -> io::Result<DiskId> {
    loop {
        let id = getrandom::u32().map_err(io::Error::other)?;
        if id != 0 {
            return Ok(DiskId(id));
        }
    }
}

/// The node to which a data directory belongs, and the layout of its cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Identity {
    /// The name of the cluster: not empty, printable, no blanks.
    pub cluster: String,
    /// The node that owns the directory.
    pub node: NodeId,
    /// The nodes and groups in one line: see [`Cluster::layout`](crate::config::Cluster::layout).
    /// With another layout, new quorums might not overlap earlier ones.
    pub layout: String,
}

/// The content of the identity file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Record {
    /// The node to which the directory belongs.
    pub identity: Identity,
    /// A position up to which the log is durable; none until the log has been created.
    pub log: Option<Position>,
    /// The number of this directory.
    pub disk: DiskId,
    /// The latest version of this directory that half of the other voters of a group have recorded.
    pub version: Version,
    /// The next version, which the peers are to record; equal to `version` if there is none.
    pub next: Version,
    /// The directories of the other founders, if this node is one. A record with version 0 is provisional
    /// until the node is admitted. The disk of any other record never changes, and its version never decreases.
    pub peers: BTreeMap<NodeId, Known>,
    /// The directories that changes of members have added: those of later members, and new ones of
    /// founders. A node may have several, because the groups are changed one after another.
    pub joined: Vec<(NodeId, Known)>,
    /// Whether all founders have recorded the disks of each other.
    pub is_admitted: bool,
    /// Whether this directory was formatted before the cluster first served.
    pub is_founder: bool,
}

/// The data directory of this node, locked against other processes as long as this value exists.
pub struct DataDir<S: Storage> {
    storage: S,
    path: PathBuf,
    stored: Stored,
    /// Whether the last write of this process was complete, so that the names are durable.
    is_synced: bool,
    _lock: Option<File>,
}

/// Why a directory cannot be used or formatted.
#[derive(Debug)]
pub enum Refused {
    /// A file could not be read or written.
    Machine(io::Error),
    /// Another process uses the directory. Contains the path of the lock file.
    InUse(PathBuf),
    /// The directory was never formatted, or lost all its files.
    Unformatted(PathBuf),
    /// The directory was formatted before. Contains its path and its owner.
    Formatted(PathBuf, String),
    /// The directory has files, but no identity. Contains its path and one of the names.
    NoIdentity(PathBuf, String),
    /// The identity file is damaged.
    Damaged(PathBuf),
    /// The identity file has another format version. Contains its path and that version.
    Format(PathBuf, u32),
    /// The directory belongs to another node. Contains the identity file, the owner and the
    /// expected owner.
    Foreign(PathBuf, String, String),
    /// The layout in the cluster file has changed. Contains the identity file, the old layout and
    /// the new one.
    Layout(PathBuf, String, String),
}

/// Prepares the data directory of a node that never ran. `record`: [`Record::founder`] or
/// [`Record::joining`]. Refuses a directory that contains data, and does not change it.
pub fn format<S: Storage>(storage: &S, path: &Path, record: &Record) -> Result<(), Refused> {
    check_unused(storage, path)?;
    Stored::new(record.clone()).write(storage, path).map_err(Refused::Machine)
}

/// Checks that a directory is missing or contains no data, so that [`format()`] would accept it.
pub fn check_unused<S: Storage>(storage: &S, path: &Path) -> Result<(), Refused> {
    match read(storage, path) {
        Ok(Stored { record, .. }) => {
            Err(Refused::Formatted(path.to_owned(), record.identity.to_string()))
        }
        Err(Refused::Unformatted(_)) => Ok(()),
        Err(refused) => Err(refused),
    }
}

impl<S: Storage> DataDir<S> {
    /// Opens and locks a data directory. Fails if it does not belong to `identity`, or is in use.
    pub fn open(storage: S, path: &Path, identity: &Identity) -> Result<DataDir<S>, Refused> {
        // Checked before locking, so that no lock file is created in a directory of another node.
        DataDir::load(storage.clone(), path, identity)?;
        let lock = lock(path)?;
        let dir = DataDir::load(storage, path, identity)?;
        Ok(DataDir { _lock: Some(lock), ..dir })
    }

    /// Opens a data directory without locking it. Fails if it does not belong to `expected`.
    pub fn load(storage: S, path: &Path, expected: &Identity) -> Result<DataDir<S>, Refused> {
        let stored = read(&storage, path)?;
        check_owner(&stored.record.identity, expected, path)?;
        Ok(DataDir { storage, path: path.to_owned(), stored, is_synced: false, _lock: None })
    }

    /// Whether the directory never had a log.
    pub fn is_new(&self) -> bool {
        self.record().log.is_none()
    }

    /// Records a start of the node durably: a new version of the directory, and that the log
    /// exists, so that a missing log will be noticed. `log`: a position up to which the log is
    /// durable.
    pub fn record_start(&mut self, log: Position) -> io::Result<()> {
        self.record_start_with(log, getrandom::u32().map_err(io::Error::other)?)
    }

    /// As [`DataDir::record_start`], with a random number from the caller.
    pub(crate) fn record_start_with(&mut self, log: Position, random: u32) -> io::Result<()> {
        let mut record = Record { log: Some(log), ..self.record().clone() };
        record.renew_with(random);
        self.write(record)
    }

    /// Returns the content of the identity file.
    pub fn record(&self) -> &Record {
        &self.stored.record
    }

    /// Replaces the content of the identity file durably.
    pub fn write(&mut self, record: Record) -> io::Result<()> {
        self.store(Stored { record, ..self.stored.clone() })
    }

    /// As [`DataDir::record`], with the cluster id and the earlier versions.
    pub(crate) fn stored(&self) -> &Stored {
        &self.stored
    }

    /// As [`DataDir::write`], with the cluster id and the earlier versions.
    pub(crate) fn store(&mut self, stored: Stored) -> io::Result<()> {
        if !std::mem::take(&mut self.is_synced) {
            self.storage.sync_dir(&self.path)?;
        }
        stored.write(&self.storage, &self.path)?;
        self.is_synced = true;
        self.stored = stored;
        Ok(())
    }
}

impl Identity {
    /// Creates an identity. Panics on a cluster name that the file cannot hold, which the parser of
    /// the cluster file refuses.
    pub fn new(cluster: &str, node: NodeId, layout: &str) -> Identity {
        let printable = |letter: char| !letter.is_whitespace() && !letter.is_control();
        assert!(!cluster.is_empty() && cluster.chars().all(printable), "a name without blanks");
        assert!(!layout.contains(char::is_control), "a line");
        Identity { cluster: cluster.to_owned(), node, layout: layout.to_owned() }
    }

    /// Returns the number of groups in the layout: see [`Cluster::layout`](crate::config::Cluster::layout).
    pub fn group_count(&self) -> u32 {
        let count = self.layout.split("; ").find_map(|part| part.strip_prefix("partitions "));
        count.and_then(|count| count.parse().ok()).expect("every layout has it")
    }
}

pub(crate) fn read<S: Storage>(storage: &S, path: &Path) -> Result<Stored, Refused> {
    let names = match storage.list(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
        names => names.map_err(Refused::Machine)?,
    };
    let file = path.join(FILE);
    if names.iter().any(|name| name == FILE) {
        return Stored::parse(&storage::read(storage, &file).map_err(Refused::Machine)?, &file);
    }
    let unfinished = format!("{FILE}{UNFINISHED}");
    // None of these files shows that a node ran here; the root directory of a file system has
    // `lost+found`.
    let harmless = [LOCK, &unfinished, "lost+found"];
    match names.into_iter().find(|name| !harmless.contains(&name.as_str())) {
        Some(name) => Err(Refused::NoIdentity(path.to_owned(), name)),
        None => Err(Refused::Unformatted(path.to_owned())),
    }
}

/// Checks that the directory `path`, which has the identity `found`, belongs to `expected`.
pub(crate) fn check_owner(
    found: &Identity,
    expected: &Identity,
    path: &Path,
) -> Result<(), Refused> {
    let file = path.join(FILE);
    if (&found.cluster, found.node) != (&expected.cluster, expected.node) {
        return Err(Refused::Foreign(file, found.to_string(), expected.to_string()));
    }
    if found.layout != expected.layout {
        return Err(Refused::Layout(file, found.layout.clone(), expected.layout.clone()));
    }
    Ok(())
}

/// Creates a directory and its parents durably, unless it exists. Only the owner can read it.
pub fn create_dir(path: &Path) -> io::Result<()> {
    if path.is_dir() {
        return Ok(());
    }
    let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty());
    let parent = parent.unwrap_or(Path::new("."));
    create_dir(parent)?;
    DirBuilder::new()
        .mode(0o700)
        .create(path)
        .map_err(storage::failed("cannot be created", path))?;
    storage::Disk.sync_dir(parent)
}

/// Locks a directory against all other processes, until the result is dropped.
pub(crate) fn lock(dir: &Path) -> Result<File, Refused> {
    lock_with(dir, OpenOptions::new().create(true).append(true).mode(0o600), File::try_lock)
}

/// Locks a directory against nodes, without a write. None if it has no lock file: then no node uses it.
pub(crate) fn lock_for_reading(dir: &Path) -> Result<Option<File>, Refused> {
    match lock_with(dir, OpenOptions::new().read(true), File::try_lock_shared) {
        Err(Refused::Machine(error)) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        locked => locked.map(Some),
    }
}

fn lock_with(
    dir: &Path,
    options: &OpenOptions,
    try_lock: fn(&File) -> Result<(), TryLockError>,
) -> Result<File, Refused> {
    let path = dir.join(LOCK);
    let named = |error| Refused::Machine(storage::failed("cannot be locked", &path)(error));
    let file = options.open(&path).map_err(named)?;
    match try_lock(&file) {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(Refused::InUse(path)),
        Err(TryLockError::Error(error)) => Err(named(error)),
    }
}

impl Record {
    /// Creates the record of a new directory for a node that joins a running cluster.
    pub fn joining(identity: Identity, disk: DiskId) -> Record {
        Record { is_admitted: true, is_founder: false, ..Record::founder(identity, disk) }
    }

    /// Creates the record of a new directory for a founder.
    pub fn founder(identity: Identity, disk: DiskId) -> Record {
        let (peers, joined) = (BTreeMap::new(), Vec::new());
        let (version, next, log) = (Version(0), Version(0), None);
        let (is_admitted, is_founder) = (false, true);
        Record { identity, log, disk, version, next, peers, joined, is_admitted, is_founder }
    }

    /// Returns the node to which the directory belongs.
    pub fn node(&self) -> NodeId {
        self.identity.node
    }

    /// Returns what is recorded about `disk` of `node`; if there is nothing, about another disk of
    /// the node, or none. `is_founder`: whether `disk` is a founder's. A node that joined later
    /// knows all disks from changes of members.
    pub fn known(&mut self, node: NodeId, disk: DiskId, is_founder: bool) -> Option<&mut Known> {
        if is_founder && self.is_founder {
            return self.peers.get_mut(&node);
        }
        let of_node = self.joined.iter_mut().filter(|(other, _)| *other == node);
        of_node.map(|(_, known)| known).max_by_key(|known| known.disk == disk)
    }

    /// Whether the record of a founder's disk is final. Before, another disk may replace it.
    pub(crate) fn has_confirmed(&self, node: NodeId) -> bool {
        self.peers.get(&node).is_some_and(|known| self.is_admitted || known.version != Version(0))
    }

    /// The other founders whose records are final, with their disks.
    pub(crate) fn confirmed_disks(&self) -> impl Iterator<Item = (NodeId, DiskId)> + '_ {
        let confirmed = self.peers.iter().filter(|(node, _)| self.has_confirmed(**node));
        confirmed.map(|(node, known)| (*node, known.disk))
    }

    /// Sets `next` to a new version, unless peers are still recording the current one. Those that
    /// have recorded it would take a directory without it for an older copy.
    pub fn renew(&mut self) -> io::Result<()> {
        self.renew_with(getrandom::u32().map_err(io::Error::other)?);
        Ok(())
    }

    /// As [`Record::renew`], with a random number from the caller.
    pub(crate) fn renew_with(&mut self, random: u32) {
        if self.next == self.version {
            self.next = self.version.successor(random);
        }
    }
}

impl fmt::Display for Refused {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Refused::Machine(error) => error.fmt(f),
            Refused::InUse(path) => {
                write!(
                    f,
                    "{}: another process uses this data directory; stop that process, or check \
                     --data",
                    path.display()
                )
            }
            Refused::Unformatted(path) => {
                write!(f, "{}: missing, or not formatted", path.display())
            }
            Refused::Formatted(path, owner) => write!(
                f,
                "{}: already formatted for {owner}; start that node, which needs no second \
                 `format`. Another node needs its own directory",
                path.display()
            ),
            Refused::NoIdentity(path, name) => write!(
                f,
                "{}: found {name} but no identity file; a new node needs an empty directory",
                path.display()
            ),
            Refused::Damaged(path) => write!(f, "{}: damaged", path.display()),
            Refused::Format(path, found) => crate::formats::describe_identity(f, path, *found),
            Refused::Foreign(path, found, expected) => {
                write!(f, "{}: found {found}, expected {expected}", path.display())
            }
            Refused::Layout(path, found, expected) => write!(
                f,
                "{}: found {found}, expected {expected}; undo the change of the cluster file; to \
                 change members, run: kv member",
                path.display()
            ),
        }
    }
}

impl fmt::Display for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "node {} of cluster {}", self.node.0, self.cluster)
    }
}

impl std::error::Error for Refused {}
