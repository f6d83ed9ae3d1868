//! What a run has measured at a line that waits for writes or states an expectation.

use std::fmt::{self, Display};

use quorate_terminal::counted;
use serde::{Deserialize, Serialize};

use crate::faults::Condition;

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Observation {
    pub line: u32,
    pub condition: Condition,
    pub from_ns: u64,
    pub to_ns: u64,
    pub outcome: LineResult,
    /// The numbers of the writes that were tried in time, and that have succeeded in time.
    pub tried: u64,
    pub ok: u64,
    /// The time from the line to the first successful write.
    pub first_write_ns: Option<u64>,
    /// Of an expectation about the leader: that at its start and at its end.
    pub leaders: [Option<u16>; 2],
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum LineResult {
    Held,
    Failed,
    /// No write was tried, or a wait has reached its limit.
    Untested,
}

impl Observation {
    /// The measured value in words.
    pub fn measured(&self) -> String {
        let seconds = |ns: u64| format!("{:.3} s", ns.div_ceil(1_000_000) as f64 / 1e3);
        let lasted = seconds(self.to_ns.saturating_sub(self.from_ns));
        let ok = counted(self.ok, "write");
        let first = self.first_write_ns.map(seconds);
        match (self.condition, self.outcome, first) {
            (Condition::Writes { .. }, ..) => format!("{ok} succeeded in {lasted}"),
            (_, LineResult::Untested, _) => String::from("no write was tried in that time"),
            (Condition::WritesWithin { .. }, _, Some(first)) => {
                format!("the first write succeeded after {first}")
            }
            (Condition::WritesWithin { .. }, _, None) => {
                format!("no new write succeeded in {lasted}")
            }
            (Condition::NoWrites { .. }, LineResult::Failed, Some(first)) => {
                format!("{ok} succeeded, the first after {first}")
            }
            (Condition::NoWrites { .. }, ..) => {
                format!("0 of {} succeeded", counted(self.tried, "write"))
            }
            (Condition::SameLeader { .. }, outcome, _) => match self.leaders {
                [None, _] => format!("no node led for {lasted}"),
                [Some(old), _] if outcome == LineResult::Held => format!("n{old} kept the lead"),
                [Some(old), None] => format!("n{old} lost the lead, and no node took it"),
                [Some(old), Some(new)] if old == new => {
                    format!("n{old} needed a new election after {lasted}")
                }
                [Some(old), Some(new)] => format!("n{new} replaced n{old} after {lasted}"),
            },
        }
    }
}

impl Display for LineResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

impl Display for Observation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {} {}: {}; {}", self.line, self.outcome, self.condition, self.measured())
    }
}
