//! The kinds of violations of objects.

use std::collections::BTreeMap;
use std::fmt;

/// Numbers of violations, by their kind.
pub type Causes = BTreeMap<Cause, u64>;

/// The kind of a violation. `Display` gives its name in words.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the rules of each object describe their violations")]
pub enum Cause {
    // Any object.
    NoOrder,
    AbortedRead,
    ReadFromTheFuture,
    StaleRead,

    // Sets and queues.
    LostElement,
    UnexpectedElement,
    DuplicateElement,
    DisagreeingReads,
    OutOfOrder,
    FalselyEmpty,

    // Counters.
    LostAdds,
    InventedAdds,
    WentBack,
    ImpossibleSum,
    WrongSum,

    // Banks.
    NegativeBalance,
    MoneyVanished,
    MoneyAppeared,
    ImpossibleBalance,
    WrongBalances,

    // Locks.
    TwoHolders,
    ReleaseOfFreeLock,
    LostLock,
    DuplicateToken,
    TokenWentBack,

    // Ids and echoes.
    DuplicateId,
    WrongEcho,

    // Logs.
    LostWrite,
    UnseenWrite,
    UnexpectedMessage,
    DuplicateMessage,
    InconsistentOffsets,
    NonmonotonicPoll,
    NonmonotonicSend,
    PollSkip,
    InventedCommit,

    // Watches.
    LostEvent,
    InventedEvent,
    RepeatedEvent,
    ReorderedEvent,
    DifferentEvents,
    FailedChange,
    RepeatedChange,
    WrongRevision,
    ReusedRevision,
    SplitRevision,
    IncompleteRevision,
    RevisionWentBack,
    EarlyProgress,
    LateProgress,
}

impl Cause {
    pub(crate) const ALL: [Cause; 50] = [
        Cause::NoOrder,
        Cause::AbortedRead,
        Cause::ReadFromTheFuture,
        Cause::StaleRead,
        Cause::LostElement,
        Cause::UnexpectedElement,
        Cause::DuplicateElement,
        Cause::DisagreeingReads,
        Cause::OutOfOrder,
        Cause::FalselyEmpty,
        Cause::LostAdds,
        Cause::InventedAdds,
        Cause::WentBack,
        Cause::ImpossibleSum,
        Cause::WrongSum,
        Cause::NegativeBalance,
        Cause::MoneyVanished,
        Cause::MoneyAppeared,
        Cause::ImpossibleBalance,
        Cause::WrongBalances,
        Cause::TwoHolders,
        Cause::ReleaseOfFreeLock,
        Cause::LostLock,
        Cause::DuplicateToken,
        Cause::TokenWentBack,
        Cause::DuplicateId,
        Cause::WrongEcho,
        Cause::LostWrite,
        Cause::UnseenWrite,
        Cause::UnexpectedMessage,
        Cause::DuplicateMessage,
        Cause::InconsistentOffsets,
        Cause::NonmonotonicPoll,
        Cause::NonmonotonicSend,
        Cause::PollSkip,
        Cause::InventedCommit,
        Cause::LostEvent,
        Cause::InventedEvent,
        Cause::RepeatedEvent,
        Cause::ReorderedEvent,
        Cause::DifferentEvents,
        Cause::FailedChange,
        Cause::RepeatedChange,
        Cause::WrongRevision,
        Cause::ReusedRevision,
        Cause::SplitRevision,
        Cause::IncompleteRevision,
        Cause::RevisionWentBack,
        Cause::EarlyProgress,
        Cause::LateProgress,
    ];

    /// A stable name, in lower case with hyphens.
    pub fn name(self) -> &'static str {
        match self {
            Cause::NoOrder => "no-order",
            Cause::AbortedRead => "aborted-read",
            Cause::ReadFromTheFuture => "read-from-the-future",
            Cause::StaleRead => "stale-read",
            Cause::LostElement => "lost-element",
            Cause::UnexpectedElement => "unexpected-element",
            Cause::DuplicateElement => "duplicate-element",
            Cause::DisagreeingReads => "disagreeing-reads",
            Cause::OutOfOrder => "out-of-order",
            Cause::FalselyEmpty => "falsely-empty",
            Cause::LostAdds => "lost-adds",
            Cause::InventedAdds => "invented-adds",
            Cause::WentBack => "went-back",
            Cause::ImpossibleSum => "impossible-sum",
            Cause::WrongSum => "wrong-sum",
            Cause::NegativeBalance => "negative-balance",
            Cause::MoneyVanished => "money-vanished",
            Cause::MoneyAppeared => "money-appeared",
            Cause::ImpossibleBalance => "impossible-balance",
            Cause::WrongBalances => "wrong-balances",
            Cause::TwoHolders => "two-holders",
            Cause::ReleaseOfFreeLock => "release-of-a-free-lock",
            Cause::LostLock => "lost-lock",
            Cause::DuplicateToken => "duplicate-token",
            Cause::TokenWentBack => "token-went-back",
            Cause::DuplicateId => "duplicate-id",
            Cause::WrongEcho => "wrong-echo",
            Cause::LostWrite => "lost-write",
            Cause::UnseenWrite => "unseen-write",
            Cause::UnexpectedMessage => "unexpected-message",
            Cause::DuplicateMessage => "duplicate-message",
            Cause::InconsistentOffsets => "inconsistent-offsets",
            Cause::NonmonotonicPoll => "nonmonotonic-poll",
            Cause::NonmonotonicSend => "nonmonotonic-send",
            Cause::PollSkip => "poll-skip",
            Cause::InventedCommit => "invented-commit",
            Cause::LostEvent => "lost-event",
            Cause::InventedEvent => "invented-event",
            Cause::RepeatedEvent => "repeated-event",
            Cause::ReorderedEvent => "reordered-event",
            Cause::DifferentEvents => "different-events",
            Cause::FailedChange => "failed-change",
            Cause::RepeatedChange => "repeated-change",
            Cause::WrongRevision => "wrong-revision",
            Cause::ReusedRevision => "reused-revision",
            Cause::SplitRevision => "split-revision",
            Cause::IncompleteRevision => "incomplete-revision",
            Cause::RevisionWentBack => "revision-went-back",
            Cause::EarlyProgress => "early-progress",
            Cause::LateProgress => "late-progress",
        }
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name().replace('-', " "))
    }
}
