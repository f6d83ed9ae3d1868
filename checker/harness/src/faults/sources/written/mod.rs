//! A schedule that a user has written as text. It is only another source of [`Step`]s.
//!
//! ```text
//!   kill leader            a fault lasts until it is healed,
//!   pause n2 for 500ms     or for its own time
//!   wait 2s                only `wait` and `expect` let time pass
//!   heal
//! ```

mod instruction;
mod parse;
mod print;
#[cfg(test)]
mod tests;

use std::fmt::{self, Display};

use serde::Serialize;

use super::script::Script;
use crate::faults::definition::{Fault, FaultRequest};
use crate::faults::schedule::{Directive, DirectiveKind, HealLines, Line, Schedule, Step};

pub use instruction::Vocabulary;
pub use parse::{instructions, stated_nodes};
pub use print::{Hit, text_of_drawn, text_of_written};

/// The duration of the load before the first line, and the least after the last heal.
const MARGIN_MS: u64 = 1_000;

/// The least time of a fault whose effect is its duration. The executor cannot time a shorter one.
const LASTS_MS_MIN: u64 = 10;

/// How long a line waits for a leader, beyond twice the system's failover time.
pub const LEADER_TIMEOUT_MS: u64 = 10_000;

/// The faults of a text. Its times count from the first line.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub struct WrittenSchedule {
    /// In the order of their lines; never empty.
    pub faults: Vec<WrittenFault>,
    #[serde(skip_serializing_if = "Vec::is_empty", serialize_with = "without_lines")]
    directives: Vec<Directive>,
    /// The time after the last line.
    end_ms: u64,
    /// The time and the line of the last heal.
    #[serde(skip)]
    last_heal: Option<(u64, u32)>,
}

/// A line with a fault.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct WrittenFault {
    /// From 1. It is not part of the identity of a test, which no comment may change.
    #[serde(skip)]
    pub line: u32,
    /// Its kind and its aim.
    pub request: FaultRequest,
    /// The whole fault, if the line states its strength.
    #[serde(skip_serializing_if = "Option::is_none")]
    exact: Option<Fault>,
    /// Whether it has its effect at its start. Any other fault must last.
    #[serde(skip)]
    is_instant: bool,
    at_ms: u64,
    /// `None` if neither a duration nor a line heals it.
    heal_ms: Option<u64>,
    /// The end of its duration, if either that or a line may heal it first.
    #[serde(skip_serializing_if = "Option::is_none")]
    expiry_ms: Option<u64>,
    /// See [`Line::has_duration`].
    has_duration: bool,
    /// See [`HealLines`].
    #[serde(skip)]
    healed_by: Option<u32>,
    /// The same as the number of earlier faults and heals, for the identity of the test.
    #[serde(skip_serializing_if = "Option::is_none")]
    healed_after: Option<usize>,
}

/// A mistake in a schedule.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LineError {
    /// From 1.
    pub line: u32,
    /// The cause and the remedy.
    pub message: String,
}

impl WrittenSchedule {
    /// Returns the steps, and the duration of the load. `script` draws what the text leaves open, such as the
    /// share of packets that `loss` drops.
    pub fn steps(&self, script: &Script) -> (Schedule, u64) {
        let mut steps = Vec::new();
        let mut end_ms = self.end_ms;
        for (number, written) in self.faults.iter().enumerate() {
            let step = match &written.exact {
                Some(fault) => script.step_of(fault.clone(), number, 0),
                None => script.plain_step(written.request, number),
            };
            // A fault in the last lines gets the time that its kind usually has.
            let is_last = written.at_ms == self.end_ms || written.is_too_short_at(self.end_ms);
            if written.heal_ms.is_none() && is_last {
                end_ms = end_ms.max(written.at_ms + step.heal_ms);
            }
            end_ms = end_ms.max(written.heal_ms.unwrap_or(0));
            steps.push(step);
        }

        let leader_timeout_ms = LEADER_TIMEOUT_MS + 2 * script.failover_ms;
        let timed = steps.into_iter().zip(&self.faults).map(|(step, written)| Step {
            at_ms: MARGIN_MS + written.at_ms,
            heal_ms: MARGIN_MS + written.expiry_ms.or(written.heal_ms).unwrap_or(end_ms),
            line: Some(Line {
                number: written.line,
                leader_timeout_ms,
                has_duration: written.has_duration,
            }),
            ..step
        });
        let schedule = Schedule { steps: timed.collect() };
        let healed_ms = self.faults.iter().map(|fault| fault.heal_ms.unwrap_or(end_ms)).max();
        let load_ms = MARGIN_MS + end_ms.max(MARGIN_MS + healed_ms.unwrap_or(0));
        (schedule, load_ms)
    }

    /// In the order of their lines, and in the time of the steps.
    pub fn directives(&self) -> Vec<Directive> {
        let shifted = |directive: &Directive| Directive {
            at_ms: MARGIN_MS + directive.at_ms,
            ..directive.clone()
        };
        self.directives.iter().map(shifted).collect()
    }

    /// The order of the heals among the lines of their time.
    pub fn heal_lines(&self) -> HealLines {
        // The faults that are left end after the last line.
        let last = self.last_heal.filter(|(time_ms, _)| *time_ms == self.end_ms);
        let entry = |fault: &WrittenFault| match fault.heal_ms {
            Some(_) => Some((fault.line, fault.healed_by?)),
            None => last.map(|(_, line)| (fault.line, line + 1)),
        };
        self.faults.iter().filter_map(entry).collect()
    }

    /// The earlier faults that are active when the fault at `position` starts.
    pub fn active_at(&self, position: usize) -> impl Iterator<Item = &WrittenFault> {
        let WrittenFault { at_ms, line, .. } = self.faults[position];
        let earlier = self.faults[..position].iter();
        earlier.filter(move |fault| fault.is_active_at(at_ms) || fault.healed_by > Some(line))
    }
}

/// For the identity of a test, which no comment may change.
fn without_lines<S: serde::Serializer>(directives: &[Directive], to: S) -> Result<S::Ok, S::Error> {
    to.collect_seq(directives.iter().map(|directive| {
        let mut kind = directive.kind.clone();
        if let DirectiveKind::Heal { lines } | DirectiveKind::Free { lines, .. } = &mut kind {
            lines.fill(0);
        }
        (directive.at_ms, kind)
    }))
}

impl WrittenFault {
    fn is_too_short_at(&self, heal_ms: u64) -> bool {
        !self.is_instant && heal_ms < self.at_ms + LASTS_MS_MIN
    }

    fn is_active_at(&self, time_ms: u64) -> bool {
        self.heal_ms.is_none_or(|heal_ms| time_ms < heal_ms)
    }
}

/// The fault as a line would name it.
impl Display for WrittenFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.request.to_string().replace(':', " "))
    }
}

impl Display for LineError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "--schedule, line {}: {}", self.line, self.message)
    }
}
