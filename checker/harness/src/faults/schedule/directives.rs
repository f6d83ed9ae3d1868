//! The lines of a written schedule that only the run can decide: their time, their result or their nodes.

use std::fmt::{self, Display};

use quorate_terminal::counted;
use serde::{Deserialize, Serialize};

use crate::faults::definition::Milliseconds;
use crate::service::Function;

/// Such a line, with its place among the steps.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Directive {
    /// In the time of the steps.
    pub at_ms: u64,
    /// From 1.
    pub line: u32,
    /// What it does.
    pub kind: DirectiveKind,
}

/// What a [`Directive`] does.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
#[allow(missing_docs, reason = "the variants describe their fields")]
pub enum DirectiveKind {
    /// Waits until a condition is decided. The durations of faults run on meanwhile.
    Observe(Condition),
    /// Heals the faults of these lines, unless their durations have ended during an earlier observation.
    Heal { lines: Vec<u32> },
    /// Frees these nodes of the faults of these lines.
    Free { lines: Vec<u32>, nodes: Vec<u16> },
}

/// Something that a line waits for, or expects. Only operations that start after the line count.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
#[allow(missing_docs, reason = "`Display` has their lines")]
pub enum Condition {
    Writes { count: u64 },
    WritesWithin { ms: u64 },
    NoWrites { ms: u64 },
    SameLeader { ms: u64 },
    ReadsWithin { ms: u64 },
    NoReads { ms: u64 },
    NewLeaderWithin { ms: u64 },
    Every { function: Function, ms: u64, for_ms: u64 },
}

impl Directive {
    /// The condition that it observes, if any.
    pub fn condition(&self) -> Option<Condition> {
        if let DirectiveKind::Observe(condition) = self.kind { Some(condition) } else { None }
    }

    /// The planned time of the next line.
    pub fn end_ms(&self) -> u64 {
        self.at_ms + self.condition().map_or(0, Condition::planned_ms)
    }
}

impl Condition {
    /// The time that it takes in the plan. A wait of unknown length counts as the least that orders the lines.
    pub fn planned_ms(self) -> u64 {
        self.duration_ms().unwrap_or(1)
    }

    /// `None` if it waits for an event.
    pub fn duration_ms(self) -> Option<u64> {
        match self {
            Condition::NoWrites { ms }
            | Condition::NoReads { ms }
            | Condition::SameLeader { ms } => Some(ms),
            Condition::Every { for_ms, .. } => Some(for_ms),
            Condition::Writes { .. }
            | Condition::WritesWithin { .. }
            | Condition::ReadsWithin { .. }
            | Condition::NewLeaderWithin { .. } => None,
        }
    }

    /// The time limit of an expectation with `within`.
    pub fn within_ms(self) -> Option<u64> {
        match self {
            Condition::WritesWithin { ms }
            | Condition::ReadsWithin { ms }
            | Condition::NewLeaderWithin { ms } => Some(ms),
            _ => None,
        }
    }

    /// The operations that the condition counts; `None` for a condition on the leader.
    pub fn function(self) -> Option<Function> {
        match self {
            Condition::Writes { .. }
            | Condition::WritesWithin { .. }
            | Condition::NoWrites { .. } => Some(Function::Writes),
            Condition::ReadsWithin { .. } | Condition::NoReads { .. } => Some(Function::Reads),
            Condition::Every { function, .. } => Some(function),
            Condition::SameLeader { .. } | Condition::NewLeaderWithin { .. } => None,
        }
    }

    /// Whether a long outage fails the condition.
    pub fn expects_service(self) -> bool {
        matches!(
            self,
            Condition::WritesWithin { .. }
                | Condition::ReadsWithin { .. }
                | Condition::Every { .. }
        )
    }

    /// Whether any sound system fails it without a fault.
    pub fn needs_fault(self) -> bool {
        !self.depends_on_speed() || matches!(self, Condition::NewLeaderWithin { .. })
    }

    /// Its line without the first word.
    pub fn subject(self) -> String {
        match self {
            Condition::Writes { count } => counted(count, "write"),
            Condition::WritesWithin { ms } => format!("writes within {}", Milliseconds(ms)),
            Condition::NoWrites { ms } => format!("no writes for {}", Milliseconds(ms)),
            Condition::SameLeader { ms } => format!("same leader for {}", Milliseconds(ms)),
            Condition::ReadsWithin { ms } => format!("reads within {}", Milliseconds(ms)),
            Condition::NoReads { ms } => format!("no reads for {}", Milliseconds(ms)),
            Condition::NewLeaderWithin { ms } => format!("new leader within {}", Milliseconds(ms)),
            Condition::Every { function, ms, for_ms } => {
                format!("{function} every {} for {}", Milliseconds(ms), Milliseconds(for_ms))
            }
        }
    }

    /// Whether it can fail, and is not only a wait.
    pub fn is_expectation(self) -> bool {
        !matches!(self, Condition::Writes { .. })
    }

    /// Whether a correct but slow system, or a slow machine, can fail it.
    pub fn depends_on_speed(self) -> bool {
        !matches!(self, Condition::NoWrites { .. } | Condition::NoReads { .. })
    }
}

impl Display for Condition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", if self.is_expectation() { "expect" } else { "wait" }, self.subject())
    }
}
