//! Converts a data directory of the first release when its node starts.
//!
//! | file | before | after |
//! |---|---|---|
//! | log | format 1 | one more segment, of format 2, which supersedes all others |
//! | snapshots | format 1 | format 2, with the same image |
//! | `identity` | format 2 | format 5 |
//!
//! **A crash at any point is harmless.** No file is changed in place.
//! 1. All new files are written under unfinished names. If that fails, for example on a full disk,
//!    they are removed, and either release can start.
//! 2. The segment gets its name. The first release reads the last segment before all others, so
//!    from now on it refuses the directory.
//! 3. The snapshots get their names, and then the identity. Until then the next start repeats the
//!    conversion for the files that remain.
//!
//! The superseded segments are removed like any others, when the log is opened.
//!
//! **Disks.** The first release has no disk numbers, and its founders have served together without
//! recording any. So each number is derived from the cluster and the node: every founder knows all of
//! them at once, and any majority serves, even if another founder never returns. A directory that
//! is formatted later has a random number, so it cannot vote in the place of a lost one.

mod log;

use crate::identity::{self, DiskId, Identity, Known, Record, Version};
use crate::protocol::{Durable, GroupId, Image, Index, NodeId};
use crate::server::Failure;
use crate::snapshot::{self, Images, Unusable};
use crate::storage::{self, NewFile, Storage};
use crate::wal::{Options, Position};
use quorate_client::wire::first_word;
use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use tracing::info;

/// The format of the file `identity` in a directory of the first release.
pub(crate) const IDENTITY_FORMAT: u32 = 2;

/// The size of the pieces in which a snapshot is written, so that it is in memory only once.
const PIECE_BYTES: usize = 1 << 20;

/// Converts the directory if the first release wrote it; otherwise does nothing. The caller must have
/// locked it. Fails without a change if it does not belong to `expected`, or is damaged.
pub fn migrate<S: Storage>(storage: &S, dir: &Path, expected: &Identity) -> Result<(), Failure> {
    let Some(mut record) = read_identity(storage, dir)? else { return Ok(()) };
    identity::check_owner(&record.identity, expected, dir).map_err(Failure::Dir)?;
    let log = log::read(storage, dir, Options::new(record.node(), record.log));
    let log = log.map_err(Failure::Log)?;
    info!("converting the data directory of an earlier release");
    let steps = prepare(storage, dir, &mut record, &log).inspect_err(|_| {
        // If this fails too, the next start removes the files.
        let _ = storage::remove_unfinished(storage, dir);
    })?;
    for names in steps {
        for name in names {
            storage.rename(&storage::unfinished(dir, &name), &dir.join(name)).map_err(failed)?;
        }
        // Also without names: an earlier start may have ended between its renames and this sync.
        storage.sync_dir(dir).map_err(failed)?;
    }
    Ok(())
}

/// Writes all new files under unfinished names. Returns their final names, in three steps: each must
/// be durable before the next.
fn prepare<S: Storage>(
    storage: &S,
    dir: &Path,
    record: &mut Record,
    log: &log::Content,
) -> Result<[Vec<String>; 3], Failure> {
    storage::remove_unfinished(storage, dir).map_err(failed)?;
    let (mut segments, mut snapshots, mut end) = (Vec::new(), Vec::new(), log.end);
    if let Some(old) = log.end.filter(|_| log.is_old) {
        let written = log::write_replacement(storage, dir, record.node(), &log.groups, old);
        let (name, position) = written.map_err(failed)?;
        segments.push(name);
        end = Some(position);
    }
    for (group, durable) in log.groups.iter().filter(|(_, it)| it.snapshot() > Index::ZERO) {
        let index = durable.snapshot();
        if let Snapshot::Old(image) = read_snapshot(storage, dir, *group, index)? {
            let name = snapshot::name(*group, index);
            let checksum = crc32c::crc32c(&image).to_le_bytes();
            let parts = [&snapshot_header(2, *group, index)[..], &image, &checksum];
            write_unfinished(storage, dir, &name, &parts)?;
            snapshots.push(name);
        }
    }
    // A node that was stopped during its first start may still lack some groups.
    record.log = record.log.and(end);
    write_unfinished(storage, dir, identity::FILE, &[identity_text(record).as_bytes()])?;
    Ok([segments, snapshots, vec![identity::FILE.to_owned()]])
}

fn write_unfinished<S: Storage>(
    storage: &S,
    dir: &Path,
    name: &str,
    parts: &[&[u8]],
) -> Result<(), Failure> {
    let mut file = NewFile::create(storage, dir, name).map_err(failed)?;
    for piece in parts.iter().flat_map(|part| part.chunks(PIECE_BYTES)) {
        file.write(piece).map_err(failed)?;
    }
    file.sync().map(drop).map_err(failed)
}

fn failed(error: io::Error) -> Failure {
    Failure::Machine("cannot convert the data directory of an earlier release", error)
}

/// Returns what the identity file of the first release stands for; none if the file has another
/// format. Its `log` is the start of the log, because that release recorded no position.
pub(crate) fn read_identity<S: Storage>(
    storage: &S,
    dir: &Path,
) -> Result<Option<Record>, Failure> {
    let file = dir.join(identity::FILE);
    let bytes = storage::read(storage, &file).map_err(identity::Refused::Machine);
    let bytes = bytes.map_err(Failure::Dir)?;
    let text = String::from_utf8_lossy(&bytes);
    if !text.starts_with(&format!("quorate identity, format {IDENTITY_FORMAT}\n")) {
        return Ok(None);
    }
    parse_identity(&text).map(Some).ok_or(Failure::Dir(identity::Refused::Damaged(file)))
}

fn parse_identity(text: &str) -> Option<Record> {
    let checked = &text[..text.rfind("checksum ")?];
    let mut lines = checked.lines().skip(1);
    let mut line = |label: &str| lines.next()?.strip_prefix(label);
    let (cluster, node) = (line("cluster ")?.to_owned(), NodeId(line("node ")?.parse().ok()?));
    let layout = line("layout ")?.to_owned();
    let log = (line("log ")? != "new").then_some(Position { segment: 1, offset: 0 });
    let identity = Identity { cluster, node, layout };
    let founders = identity.layout.strip_prefix("nodes ")?.split(';').next()?.split(',');
    let known = |id: &str| {
        let node = NodeId(id.parse().ok()?);
        Some((node, Known { disk: disk(&identity, node), version: Version(0) }))
    };
    let mut peers = founders.map(known).collect::<Option<BTreeMap<_, _>>>()?;
    let own = peers.remove(&node)?.disk;
    let record = Record { log, peers, is_admitted: true, ..Record::founder(identity, own) };
    (with_checksum(checked) == text).then_some(record)
}

/// Returns the disk number of a founder. All releases must derive the same one, because the nodes of
/// a cluster may be converted by different releases.
fn disk(identity: &Identity, node: NodeId) -> DiskId {
    let Identity { cluster, layout, .. } = identity;
    let mut hash = blake3::Hasher::new_derive_key("quorate disk of a converted founder, version 1");
    hash.update(format!("{cluster}\n{layout}\n{}", node.0).as_bytes());
    DiskId((first_word(&hash) as u32).max(1))
}

/// Returns the identity file of format 5, from which [`identity`] continues.
fn identity_text(record: &Record) -> String {
    let Record { identity: Identity { cluster, node, layout }, disk, peers, log, .. } = record;
    let (node, zero) = (node.0, "0".repeat(16));
    let peer = |(node, known): (&NodeId, &Known)| format!(" {}:{}:{zero}", node.0, known.disk);
    let peers: String = peers.iter().map(peer).collect();
    let log = log.map_or("new".to_owned(), |end| format!("{}:{}", end.segment, end.offset));
    with_checksum(&format!(
        "quorate identity, format 5\ncluster {cluster}\nnode {node}\nlayout {layout}\ndisk {disk}\n\
         version {zero}\nnext {zero}\npeers{peers}\nadmitted yes\nlog {log}\n"
    ))
}

fn with_checksum(lines: &str) -> String {
    format!("{lines}checksum {:08x}\n", crc32c::crc32c(lines.as_bytes()))
}

/// Returns the state of each group in a directory of the first release, also during its conversion.
pub(crate) fn read_log<S: Storage>(
    storage: &S,
    dir: &Path,
    record: &Record,
) -> Result<BTreeMap<GroupId, Durable>, Failure> {
    let log = log::read(storage, dir, Options::new(record.node(), record.log));
    Ok(log.map_err(Failure::Log)?.groups)
}

/// The verified image in a snapshot file.
pub(crate) enum Snapshot {
    /// The file has format 1.
    Old(Vec<u8>),
    /// The file has the current format.
    Current(Image),
}

impl Snapshot {
    pub(crate) fn into_image(self) -> Image {
        match self {
            Snapshot::Old(image) => Image::new(image),
            Snapshot::Current(image) => image,
        }
    }
}

/// Reads a snapshot file of either format. In format 1, the header of format 2 is followed by the
/// size of the image (u64), its CRC32C, the CRC32C of all that, and the image.
pub(crate) fn read_snapshot<S: Storage>(
    storage: &S,
    dir: &Path,
    group: GroupId,
    index: Index,
) -> Result<Snapshot, Failure> {
    const HEADER_BYTES: usize = 38;
    let path = match Images::new(storage.clone(), dir).load(group, index) {
        Err(Unusable::Version(path, 1)) => path,
        loaded => return loaded.map(Snapshot::Current).map_err(Failure::Snapshot),
    };
    let image = storage::read(storage, &path).map_err(Unusable::Machine);
    let mut image = image.map_err(Failure::Snapshot)?;
    let found: Vec<u8> = image.drain(..HEADER_BYTES.min(image.len())).collect();
    let mut header = snapshot_header(1, group, index);
    header.extend((image.len() as u64).to_le_bytes());
    header.extend(crc32c::crc32c(&image).to_le_bytes());
    header.extend(crc32c::crc32c(&header).to_le_bytes());
    match found == header {
        true => Ok(Snapshot::Old(image)),
        false => Err(Failure::Snapshot(Unusable::Damaged(path))),
    }
}

/// Returns the fields with which a snapshot file of format 1 or 2 starts.
fn snapshot_header(format: u16, group: GroupId, index: Index) -> Vec<u8> {
    let (group, index) = (group.0.to_le_bytes(), index.0.to_le_bytes());
    [&b"QUORIMG\n"[..], &format.to_le_bytes(), &group, &index].concat()
}
