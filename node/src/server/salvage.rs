//! `quorate-node salvage`: writes a backup from data directories, after a majority of a cluster was lost
//! for good. The remaining nodes cannot continue, because the lost ones may have acknowledged later
//! writes; their data can only go into a new cluster.
//!
//! For each group, it takes the log that a new leader would take: the one with the highest accepted
//! ballot, and of these the longest. But a leader has the logs of a majority. Here, a node that pulled the
//! history of a later roster may have decided entries that this log lacks. So only logs count that contain
//! all entries which any of the directories knows to be decided.

mod read_only;

use super::failure::Failure;
use crate::backup::{self, Head, Writer};
use crate::command_line::Salvage;
use crate::identity::{self, Identity, Record, Stored};
use crate::kv::Store;
use crate::kv::mvcc::Span;
use crate::protocol::{
    Ballot, Contradiction, Durable, GroupId, Index, State, StateMachine, Summary,
};
use crate::wal::{self, Options};
use crate::{formats, migration};
use quorate_client::wire::ClusterId;
use quorate_terminal::counted;
use read_only::ReadOnly;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

/// The content of a salvaged backup.
#[derive(Debug)]
pub struct Salvaged {
    /// The number of keys in the backup.
    pub key_count: u64,
    /// The groups that no directory contains. All their keys are missing.
    pub lost_groups: Vec<u32>,
}

/// A data directory of any release, which is only read. It stays locked, so that its node cannot start
/// meanwhile.
struct Copy<'a> {
    path: &'a Path,
    record: Record,
    cluster_id: Option<ClusterId>,
    groups: BTreeMap<GroupId, Durable>,
    _lock: Option<File>,
}

impl Copy<'_> {
    fn open(path: &Path) -> Result<Copy<'_>, Failure> {
        formats::refuse_later(path)?;
        let _lock = identity::lock_for_reading(path).map_err(Failure::Dir)?;
        let Stored { record, cluster_id, .. } = match identity::read(&ReadOnly, path) {
            Err(refused @ identity::Refused::Format(..)) => {
                let record = migration::read_identity(&ReadOnly, path)?;
                let record = record.ok_or(Failure::Dir(refused))?;
                let groups = migration::read_log(&ReadOnly, path, &record)?;
                let cluster_id = Some(ClusterId::UNNAMED);
                return Ok(Copy { path, record, cluster_id, groups, _lock });
            }
            read => read.map_err(Failure::Dir)?,
        };
        let options = Options::new(record.node(), record.log);
        let groups = wal::read_groups(&ReadOnly, path, options).map_err(Failure::Log)?;
        Ok(Copy { path, record, cluster_id, groups, _lock })
    }

    fn identity(&self) -> &Identity {
        &self.record.identity
    }

    /// Whether the two directories have recorded different disks for some founder. Those of one cluster
    /// never have, once it serves.
    fn has_other_founders_than(&self, other: &Copy<'_>) -> bool {
        let (ours, theirs) = (&self.record.peers, &other.record.peers);
        ours.iter().any(|(node, known)| theirs.get(node).is_some_and(|it| it.disk != known.disk))
    }

    /// Whether the two logs of some group contain different decided entries at one index. Unlike the
    /// disks of founders, this also distinguishes the directories of nodes that joined later.
    fn has_other_entries_than(&self, other: &Copy<'_>) -> bool {
        let decided = |durable: &Durable| durable.summary().map_or(Index::ZERO, |it| it.decided);
        self.groups.iter().any(|(group, ours)| {
            let Some(theirs) = other.groups.get(group) else { return false };
            let from = ours.log().first().max(theirs.log().first());
            let to = decided(ours).min(decided(theirs));
            from < to && ours.log().iter(from, to).ne(theirs.log().iter(from, to))
        })
    }

    /// Returns the state of a group after the first `end` entries, which its snapshot must not exceed.
    fn state(&self, group: GroupId, end: Index) -> Result<Store, Failure> {
        let durable = &self.groups[&group];
        let (index, mut store) = (durable.snapshot(), Store::default());
        if index > Index::ZERO {
            let image = migration::read_snapshot(&ReadOnly, self.path, group, index)?.into_image();
            let state = State::of_image(&image, index).ok();
            let malformed = Failure::Replica(group, Contradiction::SnapshotMalformed(index));
            store = state.ok_or(malformed)?.machine;
        }
        for (at, entry) in (index.0..).zip(durable.log().iter(index, end)) {
            store.apply(Index(at), entry);
        }
        Ok(store)
    }
}

/// The `--data-dir` of `quorate-etcd` contains the data directory.
fn data_directory(path: &Path) -> PathBuf {
    let (inner, has_identity) = (path.join("data"), |dir: &Path| dir.join(identity::FILE).exists());
    if !has_identity(path) && has_identity(&inner) { inner } else { path.to_owned() }
}

/// Writes the backup if `confirm` returns true. `confirm` gets a report of what may be lost, and
/// the name of the cluster. Returns none if the backup was not written.
pub fn salvage(
    plan: &Salvage,
    confirm: impl FnOnce(&str, &str) -> bool,
) -> Result<Option<Salvaged>, Failure> {
    let failed = |error| Failure::Machine("cannot write the backup", error);
    // Report a wrong path before the question, but leave no file if Ctrl-C follows there.
    drop(Writer::create(&plan.to).map_err(failed)?);
    let mut seen = BTreeSet::new();
    let is_new = |path: &&PathBuf| path.canonicalize().map_or(true, |path| seen.insert(path));
    let paths = Vec::from_iter(plan.data.iter().map(|path| data_directory(path)));
    let copies = paths.iter().filter(is_new).map(|path| Copy::open(path));
    let copies: Vec<Copy<'_>> = copies.collect::<Result<_, Failure>>()?;
    let Identity { cluster, layout, .. } = copies[0].identity();
    for (at, copy) in copies.iter().enumerate() {
        let Identity { cluster: name, layout: found, .. } = copy.identity();
        if (name, found) != (cluster, layout) {
            let expected = format!("{cluster}, {layout}");
            let found = format!("{name}, {found}");
            let refused = identity::Refused::Foreign(copy.path.to_owned(), found, expected);
            return Err(Failure::Dir(refused));
        }
        let is_foreign = |other: &&Copy<'_>| {
            // Clusters of releases without ids differ only in their disks and entries.
            ClusterId::differ(copy.cluster_id, other.cluster_id)
                || copy.has_other_founders_than(other)
                || copy.has_other_entries_than(other)
        };
        if let Some(other) = copies[..at].iter().find(is_foreign) {
            let found = format!("another cluster with the name {name}");
            let expected = format!("the cluster of {}; leave one out", other.path.display());
            let refused = identity::Refused::Foreign(copy.path.to_owned(), found, expected);
            return Err(Failure::Dir(refused));
        }
    }
    let (mut report, mut chosen, mut lost_groups) = (String::new(), Vec::new(), Vec::new());
    for group in (0..copies[0].identity().group_count()).map(GroupId) {
        match describe(&copies, group, &mut report)? {
            Some(best) => chosen.push((best, group)),
            None => lost_groups.push(group.0),
        }
    }
    // One at a time, to save memory. Only the first is verified before the question.
    let mut stores =
        chosen.iter().map(|(copy, group)| copy.state(*group, copy.groups[group].accepted().1));
    let first = stores.next().transpose()?;
    report += "POSSIBLY LOST: writes acknowledged by nodes whose directories were not given.\n";
    if !confirm(&report, cluster) {
        return Ok(None);
    }
    let mut writer = Writer::create(&plan.to).map_err(failed)?;
    for store in first.map(Ok).into_iter().chain(stores) {
        write_pairs(&store?, &mut writer).map_err(failed)?;
    }
    Ok(Some(Salvaged { key_count: writer.finish().map_err(failed)?, lost_groups }))
}

/// Writes the pairs of a store in the format of its level.
fn write_pairs(store: &Store, writer: &mut Writer) -> io::Result<()> {
    if let Some(view) = store.view() {
        writer.set_head(&Head {
            revision: view.revision(),
            leases: backup::pages::all_leases(&view).collect(),
            users: backup::pages::all_users(&view),
        });
        let mut all = view.pairs(Span { key: &[], end: &[0] });
        return all.try_for_each(|pair| writer.pair(pair.key(), pair.stamp(), pair.value()));
    }
    let mut from = Vec::new();
    loop {
        let mut block = Vec::new();
        store.put_page(&from, backup::BLOCK_BYTES, &mut block);
        let Some((last, _)) = backup::pairs(&block).flatten().last() else { return Ok(()) };
        from = backup::successor(last);
        writer.block(&block)?;
    }
}

/// The state of a group in a directory, without the entries.
type Held<'a> = (Summary, &'a Copy<'a>);

/// Returns the best log among those that contain all entries known to be decided. `None` if no directory
/// has a log.
fn choose<'a>(held: &[Held<'a>], group: GroupId) -> Result<Option<Held<'a>>, Failure> {
    let rank = |summary: &Summary| (summary.accepted_ballot, summary.accepted);
    let Some((known, holder)) = held.iter().max_by_key(|(summary, _)| summary.decided) else {
        return Ok(None);
    };
    let mut best = (*known, *holder);
    for (summary, copy) in held {
        // The entries of a pulled history were decided under higher ballots than its log shows.
        let contains_known = || match known.accepted_ballot.is_raised() {
            true => Ok(true),
            false if summary.accepted < known.decided => Ok(false),
            false => Ok(copy.state(group, known.decided)? == holder.state(group, known.decided)?),
        };
        if rank(summary) > rank(&best.0) && contains_known()? {
            best = (*summary, *copy);
        }
    }
    Ok(Some(best))
}

/// Appends the state of a group in each directory to the report. Returns the directory with the best log.
fn describe<'a>(
    copies: &'a [Copy<'a>],
    group: GroupId,
    report: &mut String,
) -> Result<Option<&'a Copy<'a>>, Failure> {
    let summary = |copy: &'a Copy<'a>| Some((copy.groups.get(&group)?.summary()?, copy));
    // A new disk has an empty log until it has copied a group.
    let has_group = |(summary, _): &Held<'_>| summary.accepted_ballot != Ballot::NONE;
    let held: Vec<Held<'_>> = copies.iter().filter_map(summary).filter(has_group).collect();
    let Some((best, copy)) = choose(&held, group)? else {
        let _ = writeln!(report, "group {}: LOST, because no directory contains it", group.0);
        return Ok(None);
    };
    for (Summary { node, accepted_ballot, accepted, decided, .. }, other) in &held {
        let used = if std::ptr::eq(*other, copy) { " (used)" } else { "" };
        let _ = writeln!(
            report,
            "group {}: {node} has {} under {accepted_ballot}, {decided} known to be decided{used}",
            group.0,
            counted(accepted.0, "entry")
        );
    }
    let decided = held.iter().map(|(summary, _)| summary.decided).max().unwrap_or_default();
    if best.accepted > decided {
        let (open, group) = (counted(best.accepted.since(decided), "entry"), group.0);
        let _ = writeln!(
            report,
            "POSSIBLY NEVER ACKNOWLEDGED, BUT KEPT: the {open} of group {group} after {decided}"
        );
    }
    Ok(Some(copy))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::identity::{DiskId, Record as IdentityRecord};
    use crate::kv::{Command, Operation};
    use crate::protocol::{Entries, NodeId, Record};
    use crate::storage::Disk;
    use crate::wal::Wal;
    use crate::wire::SessionId;

    /// A log that opens a session and puts these keys, each a letter.
    fn entries(keys: &str) -> Entries {
        let encoded = |command: Command<'_>| {
            let mut entry = Vec::new();
            command.encode(&mut entry);
            entry
        };
        let mut entries = vec![encoded(Command::OPEN)];
        for (number, key) in (1..).zip(keys.as_bytes()) {
            let operation = Operation::Put { key: std::slice::from_ref(key), value: b"" };
            let put = Command { session: SessionId(1), number, acknowledged: 0, operation };
            entries.push(encoded(put));
        }
        Entries::of(entries.iter().map(Vec::as_slice))
    }

    /// Writes the data directory of a node in roster 1. Its first entries are known to be decided, those that
    /// `decided` puts. It has accepted all entries under `ballot`, or pulled them if that is the base ballot.
    fn write(path: &Path, node: NodeId, decided: &str, (ballot, keys): (Ballot, &str)) {
        let identity = Identity::new("test", node, "nodes 1,2,3; partitions 1; replication 3");
        let record = IdentityRecord::founder(identity, DiskId(7));
        identity::create_dir(path).expect("a directory");
        identity::format(&Disk, path, &record).expect("it is empty");
        let sync = |ballot, from, entries| Record::Sync { ballot, from, entries, snapshot: false };
        let group = GroupId(0);
        let mut records = vec![
            Record::Created { group, node },
            Record::Boot(1),
            sync(Ballot::base(1), Index(0), entries(decided)),
        ];
        if ballot.is_raised() {
            let (known, all) = (1 + decided.len(), entries(keys));
            let rest = all.slice(known, all.len());
            records.extend([Record::Promise(ballot), sync(ballot, Index(known as u64), rest)]);
        }
        let mut wal = Wal::open(Disk, path, Options::new(node, None)).expect("a new log").wal;
        wal.append(group, &records);
        wal.close().expect("written");
    }

    #[test]
    fn directories_with_different_decided_entries_are_refused() {
        let dir = tempfile::tempdir().expect("a directory");
        let data = ["one", "two"].map(|name| dir.path().join(name));
        write(&data[0], NodeId(1), "ab", (Ballot::base(1), ""));
        write(&data[1], NodeId(2), "axyz", (Ballot::base(1), ""));
        let plan = Salvage { data: data.to_vec(), to: dir.path().join("backup"), json: false };
        let refused = salvage(&plan, |_, _| true).expect_err("these are two clusters");
        assert!(refused.to_string().contains("another cluster with the name test"), "{refused}");
    }

    #[test]
    #[ignore = "slow"]
    fn log_without_entries_known_to_be_decided_is_not_used() {
        let (base, raised) =
            (Ballot::base(1), Ballot { round: 1 << 32 | 1, priority: 0, node: NodeId(1) });
        // Of the keys a, b and c, the first node knows only that a is decided.
        for (accepted, expected) in [("a", "abc"), ("abxyz", "abc"), ("abcde", "abcde")] {
            let dir = tempfile::tempdir().expect("a directory");
            let data = ["one", "two"].map(|name| dir.path().join(name));
            write(&data[0], NodeId(1), "a", (raised, accepted));
            write(&data[1], NodeId(2), "abc", (base, ""));
            let plan = Salvage { data: data.to_vec(), to: dir.path().join("backup"), json: false };
            salvage(&plan, |_, _| true).expect("both are intact").expect("it was confirmed");
            let mut keys = String::new();
            let add = |key: &[u8], _: &[u8]| keys.push(char::from(key[0]));
            backup::Reader::verify(&plan.to, add).expect("complete");
            assert_eq!(keys, expected);
        }
    }
}
