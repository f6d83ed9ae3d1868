//! The whole content of the identity file, and its text.

use super::{DiskId, FILE, FORMAT, Identity, Known, Record, Refused, Version};
use crate::protocol::{Config, NodeId};
use crate::storage::{self, Storage};
use crate::wal::Position;
use quorate_client::wire::{ClusterId, first_word};
use std::io;
use std::path::Path;

const TITLE: &str = "quorate identity, format ";
/// The last format without a cluster id.
const UNNAMED_FORMAT: u32 = 5;
/// The number of earlier versions that a directory remembers: those of an hour.
const EARLIER_MAX: usize = 64;

/// The content of the identity file: a [`Record`], and the lines that format 6 has added.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Stored {
    /// The lines of format 5.
    pub record: Record,
    /// None until the cluster has formed, or a member has recorded this directory.
    pub cluster_id: Option<ClusterId>,
    /// The last versions before `record.version`, oldest first.
    pub(super) earlier: Vec<Version>,
}

impl Stored {
    /// Returns the content for a new directory.
    pub fn new(record: Record) -> Stored {
        Stored { record, cluster_id: None, earlier: Vec::new() }
    }

    /// Sets the disk of a replica of this directory, and those of the founders as far as they are recorded.
    pub fn configure(&self, config: &mut Config) {
        let Record { disk, is_founder, .. } = &self.record;
        config.disk = *disk;
        if *is_founder {
            config.members.identify(config.node, *disk);
        }
        for (node, disk) in self.record.confirmed_disks() {
            config.members.identify(node, disk);
        }
    }

    /// Makes the next version the current one.
    pub fn advance(&mut self) {
        let Stored { record, earlier, .. } = self;
        earlier.push(std::mem::replace(&mut record.version, record.next));
        earlier.drain(..earlier.len().saturating_sub(EARLIER_MAX));
    }

    /// Whether this directory has or had `version`. If not, the version belongs to another copy. Two
    /// copies count alike, so only the random bits distinguish their versions. A version before all
    /// remembered ones counts as had.
    pub(crate) fn has_had(&self, version: Version) -> bool {
        let Stored { record, earlier, .. } = self;
        let oldest = earlier.first().unwrap_or(&record.version);
        version.count() < oldest.count()
            || earlier.contains(&version)
            || [record.version, record.next].contains(&version)
    }

    /// Returns the id of the cluster that these founders form. Call it once all their disks are recorded.
    pub(crate) fn id_of_founders(&self) -> ClusterId {
        let Record { peers, disk, .. } = &self.record;
        let peers = peers.iter().map(|(node, known)| (*node, known.disk));
        let mut founders: Vec<_> = peers.chain([(self.record.node(), *disk)]).collect();
        founders.sort();
        let mut hash = blake3::Hasher::new_derive_key("quorate cluster id, version 1");
        for (node, disk) in founders {
            hash.update(&node.0.to_le_bytes()).update(&disk.0.to_le_bytes());
        }
        ClusterId::of_hash(first_word(&hash))
    }

    /// Replaces the identity file in the directory `path` durably. The names in it must be durable.
    pub fn write<S: Storage>(&self, storage: &S, path: &Path) -> io::Result<()> {
        storage::put_and_keep_room(storage, path, FILE, self.text(FORMAT).as_bytes())
    }

    fn text(&self, format: u32) -> String {
        let Record { identity, log, disk, version, next, peers, joined, is_admitted, is_founder } =
            &self.record;
        let Identity { cluster, node: NodeId(node), layout } = identity;
        let peer = |(node, Known { disk, version }): (&NodeId, &Known)| {
            format!(" {}:{disk}:{:016x}", node.0, version.0)
        };
        let peers: String = peers.iter().map(peer).collect();
        let joined: String = joined.iter().map(|(node, known)| peer((node, known))).collect();
        let joined = match joined.is_empty() {
            true => String::new(),
            false => format!("joined{joined}\n"),
        };
        let admitted = match (is_admitted, is_founder) {
            (true, true) => "yes",
            (true, false) => "joined",
            (false, _) => "no",
        };
        let log = log
            .map_or("new".to_owned(), |Position { segment, offset }| format!("{segment}:{offset}"));
        let id = self.cluster_id.map_or("none".to_owned(), |id| id.to_string());
        let earlier: String = self.earlier.iter().map(|old| format!(" {:016x}", old.0)).collect();
        let (id, earlier) = match format {
            UNNAMED_FORMAT => Default::default(),
            _ => (format!("cluster id {id}\n"), format!("earlier{earlier}\n")),
        };
        let lines = format!(
            "{TITLE}{format}\ncluster {cluster}\nnode {node}\nlayout {layout}\n{id}disk {disk}\n\
             version {:016x}\nnext {:016x}\n{earlier}peers{peers}\nadmitted {admitted}\n{joined}log {log}\n",
            version.0, next.0
        );
        let checksum = crc32c::crc32c(lines.as_bytes());
        format!("{lines}checksum {checksum:08x}\n")
    }

    pub(crate) fn parse(bytes: &[u8], file: &Path) -> Result<Stored, Refused> {
        let damaged = || Refused::Damaged(file.to_owned());
        let text = str::from_utf8(bytes).map_err(|_| damaged())?;
        let format = text.lines().next().and_then(|line| line.strip_prefix(TITLE)?.parse().ok());
        let format = match format.ok_or_else(damaged)? {
            format @ (UNNAMED_FORMAT | FORMAT) => format,
            format => return Err(Refused::Format(file.to_owned(), format)),
        };
        // A file that differs from the text of its own content, including the checksum, is damaged.
        let stored = Stored::fields(text, format);
        stored.filter(|stored| stored.text(format) == text).ok_or_else(damaged)
    }

    fn fields(text: &str, format: u32) -> Option<Stored> {
        let mut lines = text.lines().skip(1).peekable();
        let mut line =
            |label: &str| lines.next_if(|line| line.starts_with(label))?.strip_prefix(label);
        let disk = |digits: &str| u32::from_str_radix(digits, 16).ok().map(DiskId);
        let version = |digits: &str| u64::from_str_radix(digits, 16).ok().map(Version);
        let cluster = line("cluster ")?.to_owned();
        let node = NodeId(line("node ")?.parse().ok()?);
        let layout = line("layout ")?.to_owned();
        let identity = Identity { cluster, node, layout };
        let cluster_id = match format {
            UNNAMED_FORMAT => Some(ClusterId::UNNAMED),
            _ => u64::from_str_radix(line("cluster id ")?, 16).ok().and_then(ClusterId::new),
        };
        let own = disk(line("disk ")?)?;
        let (current, next) = (version(line("version ")?)?, version(line("next ")?)?);
        let earlier = line("earlier").unwrap_or_default().split_whitespace();
        let earlier = earlier.map(version).collect::<Option<_>>()?;
        let peer = |peer: &str| {
            let mut fields = peer.split(':');
            let node = NodeId(fields.next()?.parse().ok()?);
            Some((node, Known { disk: disk(fields.next()?)?, version: version(fields.next()?)? }))
        };
        let list = |peers: &str| peers.split_whitespace().map(peer).collect::<Option<Vec<_>>>();
        let peers = list(line("peers")?)?.into_iter().collect();
        let admitted = line("admitted ")?;
        let (is_admitted, is_founder) = (admitted != "no", admitted != "joined");
        let joined = list(line("joined").unwrap_or_default())?;
        let log = match line("log ")?.split_once(':') {
            Some((segment, offset)) => {
                Some(Position { segment: segment.parse().ok()?, offset: offset.parse().ok()? })
            }
            None => None,
        };
        let (disk, version) = (own, current);
        let record =
            Record { identity, log, disk, version, next, peers, joined, is_admitted, is_founder };
        Some(Stored { record, cluster_id, earlier })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A file of format 6. Every later release must read it.
    const SAMPLE: &str = include_str!("../../tests/golden/identity-6.txt");

    fn sample() -> Stored {
        Stored::parse(SAMPLE.as_bytes(), Path::new("identity")).expect("a valid file")
    }

    #[test]
    fn sample_of_format_6_is_read_and_written_unchanged() {
        let stored = sample();
        assert_eq!(stored.cluster_id, Some(stored.id_of_founders()));
        assert_eq!(stored.earlier, [Version(0), Version(0x1_0000_0007)]);
        assert_eq!(stored.text(FORMAT), SAMPLE);
    }

    #[test]
    fn file_of_format_5_belongs_to_the_unnamed_cluster() {
        let text = sample().text(UNNAMED_FORMAT);
        let stored = Stored::parse(text.as_bytes(), Path::new("identity")).expect("a valid file");
        assert_eq!((stored.cluster_id, stored.record), (Some(ClusterId::UNNAMED), sample().record));
    }

    #[test]
    fn version_of_another_copy_is_recognised_whatever_its_random_bits() {
        for (ours, theirs) in [(1, 2), (2, 1)] {
            let mut stored = sample();
            stored.advance();
            let other = stored.record.version.successor(theirs);
            for _ in 0..EARLIER_MAX {
                stored.record.renew_with(ours);
                let next = stored.record.next;
                stored.advance();
                assert!(stored.has_had(next) && !stored.has_had(other));
            }
            assert!(stored.has_had(Version(0)), "a member may have been away for long");
        }
    }
}
