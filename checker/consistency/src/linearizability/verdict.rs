//! The verdict on one key, and its proof.

use crate::bounds::Undecided;
use crate::history::{Action, Operation, Rank, Seen, Value};

/// The verdict on one key or other object, with its proof: a witness of type `W`, or violations of
/// type `V`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict<W = Vec<u32>, V = Violation> {
    /// The key is linearizable.
    Valid {
        /// A legal order that respects real time. It has every completed operation once, and the
        /// indeterminate ones that took effect. For a key, it contains the indexes of operations.
        witness: W,
    },
    /// The key is not linearizable.
    Invalid {
        /// At least one violation, ordered by the rank at which each becomes apparent. Each alone
        /// proves the verdict.
        violations: Vec<V>,
        /// Number of further violations, which are not listed.
        omitted: u64,
    },
    /// The search exceeded a bound.
    Unknown(Undecided),
}

/// A contradiction in the history of a key, with its counterexample.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Violation {
    /// The kind of violation.
    pub cause: Cause,
    /// The counterexample, ordered by invocation: no order explains these operations, whatever
    /// other operations happened.
    pub evidence: Vec<Evidence>,
    /// Index in `evidence` of the operation whose result is impossible.
    pub offending: usize,
    /// Index in `evidence` of the operation that the offending one contradicts, if there is a
    /// single one. Its role depends on the [`Cause`].
    pub conflicting: Option<usize>,
}

/// The kind of a violation. The *offending* operation is [`Violation::offending`], and the
/// *conflicting* one is [`Violation::conflicting`].
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Cause {
    /// The offending operation saw a value that was never written.
    Phantom,
    /// The offending operation saw a value whose write was reported as failed.
    Aborted,
    /// The offending operation saw a value, but completed before the conflicting one, which wrote
    /// the value, was invoked.
    FromTheFuture,
    /// The offending operation saw a value after the conflicting one had seen its replacement and
    /// completed.
    WentBack,
    /// The offending operation saw an old value after the conflicting one had written a newer one
    /// and completed.
    Stale,
    /// The conflicting operation completed a write without any effect: the offending one saw the
    /// value before it, and so did all others.
    LostWrite,
    /// The offending and the conflicting operation both replaced the same value.
    DoubleCas,
    /// The offending compare-and-set failed, although it found the value that it expected.
    Contradiction,
    /// Compare-and-sets that each depend on the one before, in a cycle.
    CasCycle,
    /// The offending and the conflicting operation saw two values whose periods overlap, although
    /// neither value was written twice.
    Interleaved,
    /// No order explains the counterexample. The offending operation is the first that fits
    /// nowhere.
    NoOrder,
}

/// One operation of a counterexample.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Evidence {
    /// The recorded operation.
    pub operation: Operation,
    /// The part of `operation` that the proof relies on. A compare-and-set whose old value does not
    /// matter counts as a write. A read that shows the initial state of the counterexample counts
    /// as a write of this state. An operation that completed too late to matter counts as
    /// indeterminate.
    pub counts_as: Operation,
    /// For an indeterminate operation: index of an operation that saw its effect, if one did and no
    /// other write can explain that.
    pub shown_by: Option<usize>,
}

impl<W, V> Verdict<W, V> {
    /// The listed violations; empty unless the verdict is invalid.
    pub fn violations(&self) -> &[V] {
        match self {
            Verdict::Invalid { violations, .. } => violations,
            Verdict::Valid { .. } | Verdict::Unknown(_) => &[],
        }
    }
}

impl Violation {
    /// The rank of the last completion in the counterexample, at which the violation becomes
    /// apparent.
    #[doc(hidden)]
    pub fn shows_at(&self) -> Rank {
        let completed = self.evidence.iter().filter(|one| !one.counts_as.is_indeterminate());
        completed.map(|one| one.counts_as.complete).max().unwrap_or(Rank(0))
    }
}

impl Evidence {
    /// Creates evidence that relies on the whole operation.
    pub(crate) fn plain(operation: Operation) -> Evidence {
        Evidence { operation, counts_as: operation, shown_by: None }
    }

    /// Creates evidence that ignores the value which a compare-and-set expected.
    pub(crate) fn blind(write: Operation) -> Evidence {
        let mut evidence = Evidence::plain(write);
        if let Action::Cas { new, .. } = write.action {
            evidence.counts_as.action = Action::Write(new);
        }
        evidence
    }
}

impl Cause {
    pub(crate) const ALL: [Cause; 11] = [
        Cause::Phantom,
        Cause::Aborted,
        Cause::FromTheFuture,
        Cause::WentBack,
        Cause::Stale,
        Cause::LostWrite,
        Cause::DoubleCas,
        Cause::Contradiction,
        Cause::CasCycle,
        Cause::Interleaved,
        Cause::NoOrder,
    ];

    /// A short name, in lower case with hyphens.
    pub fn name(self) -> &'static str {
        match self {
            Cause::Phantom => "phantom",
            Cause::Aborted => "aborted-read",
            Cause::FromTheFuture => "read-from-the-future",
            Cause::WentBack => "went-back",
            Cause::Stale => "stale-read",
            Cause::LostWrite => "lost-write",
            Cause::DoubleCas => "double-cas",
            Cause::Contradiction => "contradiction",
            Cause::CasCycle => "cas-cycle",
            Cause::Interleaved => "interleaved",
            Cause::NoOrder => "no-order",
        }
    }
}

/// Returns the value that the key must have before `action`. `None` if the result names none.
pub fn observed(action: &Action) -> Option<Value> {
    match *action {
        Action::Read(value) | Action::Cas { seen: Seen::Current(value), .. } => Some(value),
        Action::Cas { old, seen: Seen::Matched, .. } => Some(old),
        Action::Write(_) | Action::Append(_) | Action::Cas { seen: Seen::NotOld, .. } => None,
    }
}
