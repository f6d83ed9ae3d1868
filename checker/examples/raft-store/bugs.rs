//! The list of all bugs. Each is one condition in the code, which ends in `Raft::has_bug`.

use std::fmt;

use clap::ValueEnum;

#[derive(Clone, Copy, PartialEq, ValueEnum)]
pub(crate) enum Bug {
    /// The correct store
    None,

    /// A restart forgets the vote
    VoteNotSaved,
    /// Two copies of a vote count as two votes
    VoteCountedTwice,
    /// A vote of an earlier term counts
    OldVote,
    /// Voters compare only the lengths of logs
    LongestLog,
    /// A leader commits entries of earlier terms by counting their copies
    #[value(name = "figure-8")]
    Figure8,
    /// A follower commits entries that it has not compared with the leader's
    CommitPastMatch,
    /// A new leader serves reads before its first commit
    EarlyRead,
    /// A reply to an earlier heartbeat confirms a read
    ReadOldRound,
    /// A follower acknowledges entries before it writes and syncs them
    AckBeforeSync,
    /// The log is compacted before the snapshot is written
    CompactFirst,
    /// A follower installs a snapshot that it has passed, and drops its log
    StaleSnapshot,
    /// A snapshot lacks the table that detects duplicates
    SnapshotNoSessions,
    /// A lost snapshot is never sent again
    SnapshotSentOnce,

    // The rest is held out: these bugs measure a search that was tuned without knowledge of them.
    /// A follower drops the entries after those of an append, even without a conflict
    AppendTruncates,
    /// A voter whose entries are all in its snapshot takes 0 as its last term
    EmptyLogTerm,
    /// A leader keeps what followers have acknowledged in its earlier terms
    MatchNotReset,
    /// After a restart, new records are written behind an incomplete one
    TornTailKept,
    /// A node refuses to start if its log ends before its snapshot
    LogBehindSnapshot,
}

impl Bug {
    /// Returns all bugs, without `None`.
    pub(crate) fn all() -> impl Iterator<Item = Bug> {
        Bug::value_variants().iter().copied().filter(|bug| *bug != Bug::None)
    }
}

impl fmt::Display for Bug {
    fn fmt(&self, formatter: &mut fmt::Formatter) -> fmt::Result {
        let value = self.to_possible_value().expect("no variant is skipped");
        formatter.write_str(value.get_name())
    }
}
