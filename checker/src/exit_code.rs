//! The verdicts and the exit codes of the program. Every layer may name them; only `verdict` decides that of a run.

pub(crate) use quorate_terminal::BAD_ARGUMENTS;
use serde::{Deserialize, Serialize};

/// The program or the machine failed.
pub(crate) const CHECKER_FAILED: u8 = 255;

/// The verdict on a file or a run, from the best to the worst. Several files or runs together have
/// the worst of their verdicts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Verdict {
    /// Some legal order explains all results, or the transactions are possible at the requested
    /// level.
    Valid,
    /// The file or run proves nothing: too few operations succeeded, or a fault had no effect.
    Vacuous,
    /// Some part was not decided within the bounds, and no part is invalid.
    Unknown,
    /// A file cannot be read or is not a history, or the file for the proofs cannot be created.
    Unreadable,
    /// A node ended unexpectedly, the system did not recover from faults, or the run did not end.
    Crashed,
    /// No legal order explains the results, or replicas differ.
    Invalid,
    /// The proof of a verdict is wrong, which is a bug of the checker.
    Unproven,
}

impl Verdict {
    /// Whether this verdict states that the system has a bug.
    pub(crate) fn is_accusation(self) -> bool {
        matches!(self, Verdict::Invalid | Verdict::Crashed)
    }

    /// The exit code of this verdict.
    pub(crate) fn code(self) -> u8 {
        match self {
            Verdict::Valid => 0,
            Verdict::Invalid => 1,
            Verdict::Unknown => 2,
            Verdict::Vacuous => 3,
            Verdict::Unreadable => BAD_ARGUMENTS,
            Verdict::Crashed => 4,
            Verdict::Unproven => CHECKER_FAILED,
        }
    }

    /// The name of this verdict, which is also its form in JSON.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Verdict::Valid => "valid",
            Verdict::Vacuous => "vacuous",
            Verdict::Unknown => "unknown",
            Verdict::Unreadable => "unreadable",
            Verdict::Crashed => "crashed",
            Verdict::Invalid => "invalid",
            Verdict::Unproven => "unproven",
        }
    }
}
