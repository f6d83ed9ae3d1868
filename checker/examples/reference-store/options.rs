//! The command line, with the list of all switches.

use clap::{Parser, ValueEnum};

/// An embedded store of registers, sets and queues, in the current directory.
#[derive(Clone, Parser)]
pub(crate) struct Options {
    /// How the store saves its changes
    pub log: LogKind,
    /// Variants and bugs, separated by commas
    #[arg(value_delimiter = ',')]
    switches: Vec<Switch>,
    /// Make n1 the primary, and all other nodes its backups
    #[arg(long)]
    pub replicated: bool,
}

impl Options {
    pub(crate) fn has(&self, switch: Switch) -> bool {
        self.switches.contains(&switch)
    }
}

#[derive(Clone, Copy, ValueEnum)]
pub(crate) enum LogKind {
    /// A file that grows, and is compacted
    Appended,
    /// A file of a fixed size, written with pwrite
    Preallocated,
    /// A sparse file of a fixed size, written through a mapping
    Mapped,
}

#[derive(Clone, Copy, PartialEq, ValueEnum)]
pub(crate) enum Switch {
    /// Correct: changes nothing
    None,
    /// Correct: the preallocated log sets its size, but reserves no blocks
    Sparse,
    /// Correct: the store refuses values of more than 100 bytes
    SmallValues,
    /// Correct: after a failed write or sync, the store never starts again
    RetiresDisk,
    /// Correct: backups refuse all clients
    BackupsRefuse,
    /// Correct: backups do not reply to clients
    BackupsSilent,
    /// Correct: backups pass the test for readiness even if they serve no client
    BackupsReady,

    /// Bug: records are not synced
    NoSync,
    /// Bug: a failed sync is repeated, and its success is believed
    SyncsAgain,
    /// Bug: the store appends behind a record that is incomplete
    AppendsAfterErrors,
    /// Bug: a compaction overwrites the only copy of the data
    CompactsInPlace,
    /// Bug: a compaction removes the log, syncs the directory, and only then writes the new log
    RemovesFirst,
    /// Bug: an incomplete last record keeps the store from starting
    TrustsItsTail,
    /// Bug: a compaction replaces the manifest without syncing its contents
    UnsyncedManifest,
    /// Bug: an update reads the old value before it takes the lock
    LocksLate,
    /// Bug: deletes are not logged
    ForgetsDeletes,
    /// Bug, unless the promise is at-least-once: dequeues are not logged
    Redelivers,
    /// Bug: backups serve reads from their copies
    ReadsAtBackups,
    /// Bug: a restarted backup refuses all keys of its copy
    StuckAfterRestart,
    /// Bug: a restarted backup still serves reads, but refuses all writes
    ReadOnlyAfterRestart,
    /// Bug: a restarted backup refuses to write to the key k1
    RefusesOneKey,
    /// Bug: a backup that has lost contact with the primary refuses all writes until its next start
    ReadOnlyAfterTimeout,
    /// Bug: a backup that has lost contact with the primary is silent until its next start
    StuckAfterTimeout,
}
