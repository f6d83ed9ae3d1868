//! The durable state of a replica, and the records from which it is rebuilt. A driver replays the
//! surviving records in order. A crash may lose any number of the last records that were not
//! synced, so a replica can continue after any of them.

use super::ballot::{Ballot, GroupId, Index, NodeId};
use super::entries::Entries;
use super::log::Log;
use core::fmt;

/// One change of the durable state. It is written atomically: after a crash, the record exists in
/// full or not at all.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Record {
    /// The identity of the replica, always the first record. A disk without it is new or was wiped.
    Created {
        /// The replication group.
        group: GroupId,
        /// The node. It must never vote under this id with another disk.
        node: NodeId,
    },
    /// The replica started for the `boot`-th time.
    Boot(u64),
    /// The replica promised to follow this ballot.
    Promise(Ballot),
    /// Entries were appended under the accepted ballot.
    Append {
        /// The ballot of the leader, which must be the accepted ballot.
        ballot: Ballot,
        /// The index of the first entry, which must be the number of accepted entries.
        index: Index,
        /// The entries; at least one.
        entries: Entries,
    },
    /// The log from `from` on was replaced by entries that were accepted under `ballot`. This is
    /// one record, because the accepted ballot on disk must always belong to the log on disk.
    /// If `ballot` belongs to a later roster, the replica entered that roster: it promised
    /// `ballot`, the whole log is decided, and its accepted ballot is the base ballot of the
    /// roster.
    Sync {
        /// The new accepted ballot, which must be the promised one, or a ballot of a later roster.
        ballot: Ballot,
        /// The index from which the log was replaced.
        from: Index,
        /// The entries that replaced it, starting at `from`.
        entries: Entries,
        /// Whether a snapshot that ends at `from` was installed in place of the log before it.
        snapshot: bool,
    },
    /// This many entries are chosen. The record saves work after a restart; losing it is harmless.
    Decided(Index),
    /// A snapshot is durable, and the log before `first` was removed.
    Trim {
        /// The number of entries that the snapshot covers.
        snapshot: Index,
        /// The first entry kept.
        first: Index,
    },
}

/// The durable state, rebuilt from the surviving records.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Durable {
    identity: Option<(GroupId, NodeId)>,
    pub(super) boot: u64,
    pub(super) promised: Ballot,
    pub(super) accepted_ballot: Ballot,
    pub(super) decided: Index,
    pub(super) log: Log,
    pub(super) snapshot: Index,
}

/// The durable state without the entries of its log.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Summary {
    /// The replication group.
    pub group: GroupId,
    /// The node of the replica.
    pub node: NodeId,
    /// How many times the replica has started.
    pub boot: u64,
    /// The highest ballot that the replica has promised to follow.
    pub promised: Ballot,
    /// The ballot of the latest accepted write.
    pub accepted_ballot: Ballot,
    /// Entries known to be chosen.
    pub decided: Index,
    /// Entries covered by the snapshot.
    pub snapshot: Index,
    /// The first entry of the log.
    pub first: Index,
    /// Number of accepted entries.
    pub accepted: Index,
}

/// Why durable state is inconsistent: no correct replica can have written it to a correct disk. A
/// replica must not start from it, because it might break a promise that it has forgotten.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Contradiction {
    /// The record with the identity is missing.
    NoIdentity,
    /// The data belongs to another replica.
    OtherReplica(GroupId, NodeId),
    /// There are two records with an identity.
    CreatedTwice,
    /// This boot number does not follow the previous one.
    Boot(u64),
    /// This promise is not above the previous one.
    PromiseWentBack(Ballot),
    /// Entries were written under this ballot, which is not the accepted one or was not promised.
    NotAccepted(Ballot),
    /// This promise belongs to another roster than the decided entries.
    OtherRoster(Ballot),
    /// The entries at this index do not adjoin the log, or replace chosen entries.
    NotAdjoining(Index),
    /// This decided index is beyond the accepted entries, or lower than the previous one.
    DecidedBeyondLog(Index),
    /// The log was trimmed to this index, which is before its start or not covered by its snapshot.
    TrimmedBeyondSnapshot(Index),
    /// A checkpoint is inconsistent, or differs from the records before it.
    Checkpoint,
    /// The snapshot that the records refer to is missing.
    SnapshotMissing(Index),
    /// The snapshot cannot be read.
    SnapshotMalformed(Index),
}

impl Durable {
    /// Applies the next record, in the order of writing. After an error the state is unchanged.
    pub fn replay(&mut self, record: &Record) -> Result<(), Contradiction> {
        match record {
            Record::Created { .. } => {}
            _ if self.identity.is_none() => return Err(Contradiction::NoIdentity),
            _ => {}
        }
        match record {
            Record::Created { group, node } => self.created(*group, *node),
            Record::Boot(boot) => self.booted(*boot),
            Record::Promise(ballot) => self.promised(*ballot),
            Record::Append { ballot, index, entries } => self.append(*ballot, *index, entries),
            Record::Sync { ballot, from, entries, snapshot } => {
                self.sync(*ballot, *from, entries, *snapshot)
            }
            Record::Decided(index) => self.decided(*index),
            Record::Trim { snapshot, first } => self.trim(*snapshot, *first),
        }
    }

    /// The state without the entries, for a driver that writes a checkpoint in place of the
    /// records. None for an empty disk.
    pub fn summary(&self) -> Option<Summary> {
        let (group, node) = self.identity?;
        let Durable { boot, promised, accepted_ballot, decided, snapshot, .. } = *self;
        let (first, accepted) = (self.log.first(), self.log.accepted());
        Some(Summary {
            group,
            node,
            boot,
            promised,
            accepted_ballot,
            decided,
            snapshot,
            first,
            accepted,
        })
    }

    /// Rebuilds the state from its `summary` and `log`. Fails if they contradict each other.
    pub fn restore(summary: Summary, log: Log) -> Result<Durable, Contradiction> {
        let Summary { group, node, boot, promised, accepted_ballot, decided, snapshot, .. } =
            summary;
        let Summary { first, accepted, .. } = summary;
        ensure(first.0 <= INDEX_MAX, Contradiction::Checkpoint)?;
        let ordered = first <= snapshot && snapshot <= decided && decided <= accepted;
        ensure(ordered && accepted_ballot <= promised, Contradiction::Checkpoint)?;
        ensure((first, accepted) == (log.first(), log.accepted()), Contradiction::Checkpoint)?;
        let identity = Some((group, node));
        Ok(Durable { identity, boot, promised, accepted_ballot, decided, log, snapshot })
    }

    /// The number of entries covered by the snapshot that a recovery needs; zero for none. A driver
    /// keeps older images until the record that refers to a newer one is durable.
    pub fn snapshot(&self) -> Index {
        self.snapshot
    }

    /// The promised ballot.
    pub fn promise(&self) -> Ballot {
        self.promised
    }

    /// The ballot of the latest accepted write, and the number of accepted entries.
    pub fn accepted(&self) -> (Ballot, Index) {
        (self.accepted_ballot, self.log.accepted())
    }

    /// The accepted entries.
    pub fn log(&self) -> &Log {
        &self.log
    }

    /// Fails unless the state belongs to the replica of `group` on `node`.
    pub fn belongs_to(&self, group: GroupId, node: NodeId) -> Result<(), Contradiction> {
        match self.identity {
            None => Err(Contradiction::NoIdentity),
            Some((g, n)) if (g, n) == (group, node) => Ok(()),
            Some((group, node)) => Err(Contradiction::OtherReplica(group, node)),
        }
    }

    fn created(&mut self, group: GroupId, node: NodeId) -> Result<(), Contradiction> {
        ensure(self.identity.is_none(), Contradiction::CreatedTwice)?;
        self.identity = Some((group, node));
        Ok(())
    }

    fn booted(&mut self, boot: u64) -> Result<(), Contradiction> {
        ensure(boot == self.boot.saturating_add(1), Contradiction::Boot(boot))?;
        self.boot = boot;
        Ok(())
    }

    fn promised(&mut self, ballot: Ballot) -> Result<(), Contradiction> {
        ensure(ballot > self.promised, Contradiction::PromiseWentBack(ballot))?;
        self.promised = ballot;
        Ok(())
    }

    fn append(&mut self, b: Ballot, index: Index, entries: &Entries) -> Result<(), Contradiction> {
        ensure(b == self.accepted_ballot && b == self.promised, Contradiction::NotAccepted(b))?;
        ensure(index == self.log.accepted(), Contradiction::NotAdjoining(index))?;
        ensure(index.0 <= INDEX_MAX, Contradiction::NotAdjoining(index))?;
        self.log.append(entries.clone());
        Ok(())
    }

    fn sync(
        &mut self,
        ballot: Ballot,
        from: Index,
        entries: &Entries,
        snapshot: bool,
    ) -> Result<(), Contradiction> {
        let enters = ballot.roster() > self.promised.roster();
        ensure(ballot == self.promised || enters, Contradiction::NotAccepted(ballot))?;
        ensure(from.0 <= INDEX_MAX, Contradiction::NotAdjoining(from))?;
        if snapshot {
            ensure(from > self.decided, Contradiction::NotAdjoining(from))?;
            self.log = Log::starting_at(from);
            (self.decided, self.snapshot) = (from, from);
        } else {
            ensure(ballot > self.accepted_ballot, Contradiction::NotAccepted(ballot))?;
            let within = self.log.first() <= from && from <= self.log.accepted();
            ensure(within && self.decided <= from, Contradiction::NotAdjoining(from))?;
            self.log.truncate(from);
        }
        self.accepted_ballot = if enters { Ballot::base(ballot.roster()) } else { ballot };
        self.log.append(entries.clone());
        if enters {
            (self.promised, self.decided) = (ballot, self.log.accepted());
        }
        Ok(())
    }

    fn decided(&mut self, index: Index) -> Result<(), Contradiction> {
        let within = self.decided <= index && index <= self.log.accepted();
        ensure(within, Contradiction::DecidedBeyondLog(index))?;
        self.decided = index;
        Ok(())
    }

    fn trim(&mut self, snapshot: Index, first: Index) -> Result<(), Contradiction> {
        let forward = self.snapshot <= snapshot && self.log.first() <= first;
        let covered = first <= snapshot && snapshot <= self.log.accepted();
        ensure(forward && covered, Contradiction::TrimmedBeyondSnapshot(first))?;
        self.snapshot = snapshot;
        // A snapshot holds chosen entries only.
        self.decided = self.decided.max(snapshot);
        self.log.trim(first);
        Ok(())
    }
}

impl Durable {
    /// The number of entries that are known to be chosen.
    pub fn decided_index(&self) -> Index {
        self.decided
    }

    /// See [`Log::load`].
    pub fn load(&mut self, from: Index, entries: Entries) {
        self.log.load(from, entries);
    }

    /// See [`Log::unload`].
    pub fn unload(&mut self, end: Index, in_use: &[Index]) {
        self.log.unload(end, in_use);
    }
}

/// The highest index that a record may have. No log gets this long, so a higher index is damage,
/// and would overflow counts.
const INDEX_MAX: u64 = 1 << 63;

fn ensure(holds: bool, otherwise: Contradiction) -> Result<(), Contradiction> {
    if holds { Ok(()) } else { Err(otherwise) }
}

impl fmt::Display for Contradiction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Contradiction::NoIdentity => write!(
                f,
                "no identity record: the disk is new or was wiped. Without its data the node must \
                 not vote"
            ),
            Contradiction::OtherReplica(group, node) => {
                write!(f, "the data belongs to node {node} of group {}", group.0)
            }
            Contradiction::CreatedTwice => write!(f, "two identity records"),
            Contradiction::Boot(boot) => {
                write!(f, "boot {boot} does not follow the boot before it")
            }
            Contradiction::PromiseWentBack(ballot) => {
                write!(f, "promise {ballot} is not above the promise before it")
            }
            Contradiction::NotAccepted(ballot) => {
                write!(f, "entries under {ballot}, which was not promised and accepted before them")
            }
            Contradiction::OtherRoster(ballot) => {
                write!(f, "promise {ballot} is in a roster that no decided entry defines")
            }
            Contradiction::NotAdjoining(index) => {
                write!(f, "entries at {index} leave a gap in the log or replace chosen entries")
            }
            Contradiction::DecidedBeyondLog(index) => {
                write!(f, "decided index {index} is outside the log or below an earlier one")
            }
            Contradiction::TrimmedBeyondSnapshot(first) => {
                write!(f, "the log was trimmed to {first}, further than its snapshot covers")
            }
            Contradiction::Checkpoint => {
                write!(f, "a checkpoint is inconsistent, or differs from the records before it")
            }
            Contradiction::SnapshotMissing(index) => {
                write!(f, "the snapshot at {index}, which the log needs, is missing")
            }
            Contradiction::SnapshotMalformed(index) => {
                write!(f, "the snapshot at {index} cannot be read")
            }
        }
    }
}

impl core::error::Error for Contradiction {}

impl fmt::Display for Record {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Record::Created { group, node } => write!(f, "created {node} of group {}", group.0),
            Record::Boot(boot) => write!(f, "boot {boot}"),
            Record::Promise(ballot) => write!(f, "promise {ballot}"),
            Record::Append { ballot, index, entries } => {
                write!(f, "append {index}..{} under {ballot}", index.plus(entries.len()))
            }
            Record::Sync { ballot, from, entries, snapshot } => {
                let base = if *snapshot { "snapshot and " } else { "" };
                write!(f, "sync {base}{from}..{} under {ballot}", from.plus(entries.len()))
            }
            Record::Decided(index) => write!(f, "decided {index}"),
            Record::Trim { snapshot, first } => write!(f, "trim to {first}, snapshot {snapshot}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const B1: Ballot = Ballot { round: 1, priority: 0, node: NodeId(1) };
    const B2: Ballot = Ballot { round: 2, priority: 0, node: NodeId(2) };

    /// A disk that holds two entries accepted under `B1`, one of them decided.
    fn disk() -> Durable {
        let entries = Entries::of([b"a".as_slice(), b"b"]);
        let mut disk = Durable::default();
        for record in [
            Record::Created { group: GroupId(0), node: NodeId(1) },
            Record::Boot(1),
            Record::Promise(B1),
            Record::Sync { ballot: B1, from: Index(0), entries, snapshot: false },
            Record::Decided(Index(1)),
        ] {
            disk.replay(&record).expect("the records are consistent");
        }
        disk
    }

    #[test]
    fn each_contradiction_is_reported_and_changes_nothing() {
        let entries = Entries::of([b"x".as_slice()]);
        let append =
            |ballot, at| Record::Append { ballot, index: Index(at), entries: entries.clone() };
        let sync = |ballot, at| {
            let (from, entries) = (Index(at), entries.clone());
            Record::Sync { ballot, from, entries, snapshot: false }
        };
        let trim =
            |snapshot, first| Record::Trim { snapshot: Index(snapshot), first: Index(first) };
        let cases = [
            (Record::Created { group: GroupId(0), node: NodeId(1) }, Contradiction::CreatedTwice),
            (Record::Boot(3), Contradiction::Boot(3)),
            (Record::Promise(B1), Contradiction::PromiseWentBack(B1)),
            (append(B2, 2), Contradiction::NotAccepted(B2)),
            (append(B1, 3), Contradiction::NotAdjoining(Index(3))),
            (sync(B2, 1), Contradiction::NotAccepted(B2)),
            (sync(B1, 1), Contradiction::NotAccepted(B1)),
            (Record::Decided(Index(3)), Contradiction::DecidedBeyondLog(Index(3))),
            (Record::Decided(Index(0)), Contradiction::DecidedBeyondLog(Index(0))),
            (trim(1, 2), Contradiction::TrimmedBeyondSnapshot(Index(2))),
            (trim(3, 1), Contradiction::TrimmedBeyondSnapshot(Index(1))),
        ];
        for (record, expected) in cases {
            let mut disk = disk();
            assert_eq!(disk.replay(&record), Err(expected), "{record}");
            assert_eq!(disk, self::disk(), "{record} changed the state");
        }
    }

    #[test]
    fn sync_never_replaces_decided_entries() {
        let mut disk = disk();
        disk.replay(&Record::Promise(B2)).expect("higher");
        let (from, entries) = (Index(0), Entries::none());
        let sync = Record::Sync { ballot: B2, from, entries, snapshot: false };
        assert_eq!(disk.replay(&sync), Err(Contradiction::NotAdjoining(Index(0))));
    }

    #[test]
    fn entering_a_roster_promises_its_base_ballot_and_decides_the_log() {
        let mut disk = disk();
        let (base, from, entries) = (Ballot::base(1), Index(2), Entries::none());
        let enter = Record::Sync { ballot: base, from, entries, snapshot: false };
        assert_eq!(disk.replay(&enter), Ok(()));
        assert_eq!((disk.promise(), disk.accepted(), disk.decided), (base, (base, from), from));
        assert_eq!(disk.replay(&enter), Err(Contradiction::NotAccepted(base)), "only once");
    }

    #[test]
    fn state_is_restored_from_its_summary_and_log() {
        let mut disk = disk();
        disk.replay(&Record::Trim { snapshot: Index(1), first: Index(1) }).expect("decided");
        let summary = disk.summary().expect("an identity");
        assert_eq!(Durable::restore(summary, disk.log.clone()), Ok(disk.clone()));
        let beyond = Summary { decided: Index(3), ..summary };
        let longer = Summary { accepted: Index(3), ..summary };
        for summary in [beyond, longer] {
            let restored = Durable::restore(summary, disk.log.clone());
            assert_eq!(restored, Err(Contradiction::Checkpoint));
        }
    }

    #[test]
    fn disk_without_identity_accepts_no_other_record() {
        let promise = Record::Promise(B1);
        assert_eq!(Durable::default().replay(&promise), Err(Contradiction::NoIdentity));
    }
}
