//! The limits of a search, and the reasons why it has no verdict.

use std::fmt;
use std::time::Duration;

use crate::history::Rank;

/// Limits for the search of one key. If one is exceeded, the verdict is *unknown*.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    /// Maximum number of configurations to search; see [`search`](crate::linearizability::search).
    pub configurations: u64,
    /// Maximum memory of the search, in bytes.
    pub memory_bytes: u64,
    /// Maximum time of the search. `None`: no limit, so that verdicts do not depend on the machine.
    pub time: Option<Duration>,
}

/// The bound that stopped a search, and its progress.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Undecided {
    /// The bound that was exceeded.
    pub limit: Limit,
    /// Number of configurations searched.
    pub configurations: u64,
    /// The rank of the completion at which the search stopped. The history before it is
    /// linearizable.
    pub reached: Rank,
}

/// What has kept a check from a verdict.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub enum Limit {
    /// The limit [`Bounds::configurations`].
    Configurations,
    /// The limit [`Bounds::memory_bytes`].
    Memory,
    /// The limit [`Bounds::time`].
    Time,
    /// The last reads of a bank may be stale, so they prove neither that a transfer is lost, nor that none is.
    Unconverged,
    /// A specification cannot list the outcomes of an indeterminate call; see
    /// [`Deterministic`](crate::object::Deterministic).
    UnlistedOutcomes,
}

/// A verdict whose proof was found to be wrong: a bug of the checker.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Unproven {
    /// The verdict, and the error in its proof.
    pub claim: String,
}

impl Default for Bounds {
    fn default() -> Bounds {
        Bounds {
            configurations: 200_000_000,
            memory_bytes: 4 << 30,
            time: Some(Duration::from_secs(60)),
        }
    }
}

impl fmt::Display for Undecided {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (what, more) = match self.limit {
            Limit::Configurations => ("configurations", "more of them"),
            Limit::Memory => ("configurations, out of memory", "more memory"),
            Limit::Time => ("configurations, out of time", "more time"),
            Limit::UnlistedOutcomes => {
                return f.write_str(
                    "no order was found, but an indeterminate call may have had another result than \
                     `invoke` gives: if each operation has only one result, pass the specification as \
                     `object::Deterministic(spec)`; otherwise implement `object::ObjectModel` in place \
                     of `SequentialSpec`, and list all outcomes",
                );
            }
            Limit::Unconverged => {
                return f.write_str(
                    "the last reads have not converged on balances that fit the transfers, so they are \
                     stale, or a transfer is lost: read again after the system has settled, and mark \
                     those reads with `final?`",
                );
            }
        };
        write!(f, "undecided after {} {what}: allow {more}, ", self.configurations)?;
        write!(f, "or record fewer concurrent or indeterminate operations, or unique values")
    }
}

impl fmt::Display for Unproven {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "bug in the checker: wrong proof; please report this history: {}", self.claim)
    }
}

impl std::error::Error for Unproven {}
