//! The schedule of faults: their times, their effects and the affected nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display};

use quorate_client::wire::NodeId;
use serde::{Deserialize, Serialize};

use super::directives::{Directive, DirectiveKind};
use super::trigger::Trigger;
use crate::faults::definition::{Fault, Kind};

/// A schedule of faults, ascending by `at_ms`.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Schedule {
    /// The faults. They are independent and may overlap.
    pub steps: Vec<Step>,
}

/// One fault with its start and end.
/// Invariant: `at_ms < heal_ms`, and `order` contains every node once.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Step {
    /// Start, in milliseconds since the start of the load.
    pub at_ms: u64,
    /// End, in milliseconds since the start of the load.
    pub heal_ms: u64,
    /// The fault.
    pub fault: Fault,
    /// All nodes in random order. The first ones are the targets. If the target is the leader, the
    /// current leader is moved to the front when the fault starts.
    #[serde(with = "numbers")]
    pub order: Vec<NodeId>,
    /// In a storm: the event that the fault waits for, from `at_ms` on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trigger: Option<Trigger>,
    /// Present if a user has written the step.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub line: Option<Line>,
    /// Whether the fault lasts beyond its duration while writes fail. Its heal would hide a missing failover.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub awaits_progress: bool,
}

/// The origin of a step in a written schedule. Such a step hits its aim or nothing.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Line {
    /// From 1.
    pub number: u32,
    /// How long the step waits for a leader, if it needs one.
    pub leader_timeout_ms: u64,
    /// Whether its own duration ends the fault. That runs on while a later step waits, perhaps for this heal.
    pub has_duration: bool,
}

/// The line that heals the fault of each line, if no time passes between an earlier line and that heal. Any other
/// heal comes before all lines of its time.
pub type HealLines = BTreeMap<u32, u32>;

impl Step {
    /// A step that follows only the clock.
    pub fn new(at_ms: u64, heal_ms: u64, fault: Fault, order: Vec<NodeId>) -> Step {
        Step { at_ms, heal_ms, fault, order, trigger: None, line: None, awaits_progress: false }
    }

    /// Whether the step has a fault, and does not [only wait](Trigger::only_waits).
    pub fn has_effect(&self) -> bool {
        !self.trigger.is_some_and(|trigger| trigger.only_waits)
    }

    /// The time of its heal, and the line that orders the heal among the lines of that time.
    pub fn end(&self, heals: &HealLines) -> (u64, u32) {
        let line = self.line.and_then(|line| heals.get(&line.number).copied());
        (self.heal_ms.max(self.at_ms + 1), line.unwrap_or(0))
    }

    /// For how long after its reported start the fault certainly holds its nodes.
    pub(super) fn holds_ms(&self) -> u64 {
        // The nemesis may report a start this late, because it first searches for the leader.
        const LATE_START_MS: u64 = 100;
        let early_ms = self.fault.traits().releases_early_ms + LATE_START_MS;
        self.heal_ms.saturating_sub(self.at_ms).saturating_sub(early_ms)
    }
}

impl Schedule {
    /// The time at which the last fault is healed; zero without faults.
    pub fn end_ms(&self) -> u64 {
        self.steps.iter().map(|step| step.heal_ms).max().unwrap_or(0)
    }

    /// As [`Schedule::end_ms`], but with the directives of a written schedule.
    pub fn last_line_ms(&self, directives: &[Directive]) -> u64 {
        let mut ends_ms = Vec::from_iter(self.steps.iter().map(|step| step.heal_ms));
        for directive in directives {
            if let DirectiveKind::Heal { lines } = &directive.kind {
                for step in self.steps_of(lines) {
                    ends_ms[step] = directive.at_ms;
                }
            }
        }
        ends_ms.into_iter().chain(directives.iter().map(Directive::end_ms)).max().unwrap_or(0)
    }

    /// The kinds of its faults, ascending.
    pub fn kinds(&self) -> Vec<Kind> {
        Vec::from_iter(BTreeSet::from_iter(self.faults().map(|step| step.fault.kind())))
    }

    /// The steps that have an effect.
    pub fn faults(&self) -> impl Iterator<Item = &Step> {
        self.steps.iter().filter(|step| step.has_effect())
    }

    /// Adds the steps of a schedule that starts at `start_ms`, which is after all own steps.
    pub fn append(&mut self, later: Schedule, start_ms: u64) {
        let shifted = |step: Step| Step {
            at_ms: step.at_ms + start_ms,
            heal_ms: step.heal_ms + start_ms,
            ..step
        };
        self.steps.extend(later.steps.into_iter().map(shifted));
    }
}

impl Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = |ms: u64| format!("{}.{:03}", ms / 1000, ms % 1000);
        write!(f, "{:>8} to {:>8} s  {}", seconds(self.at_ms), seconds(self.heal_ms), self.fault)?;
        if let Some(trigger) = &self.trigger {
            trigger.fmt(f)?;
        }
        let order = self.order.iter().map(|node| node.0.to_string());
        write!(f, "  (nodes {})", order.collect::<Vec<_>>().join(" "))
    }
}

/// Serializes node ids as plain numbers.
pub(crate) mod numbers {
    use super::NodeId;
    use serde::{Deserialize, Deserializer, Serializer};

    pub(crate) fn serialize<S: Serializer>(nodes: &[NodeId], to: S) -> Result<S::Ok, S::Error> {
        to.collect_seq(nodes.iter().map(|node| node.0))
    }

    pub(crate) fn deserialize<'a, D: Deserializer<'a>>(from: D) -> Result<Vec<NodeId>, D::Error> {
        Ok(Vec::<u16>::deserialize(from)?.into_iter().map(NodeId).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn step_is_written_as_one_line_and_one_object() {
        let fault =
            r#"{"weather":{"kind":"loss","target":"leader","weather":{"burst_max":3,"loss":125}}}"#;
        let json = format!(r#"{{"at_ms":1250,"heal_ms":4000,"fault":{fault},"order":[2,1,3]}}"#);
        let step: Step = serde_json::from_str(&json).expect("a step");
        let line =
            "   1.250 to    4.000 s  loss leader: 12.5 % lost, up to 3 in a row  (nodes 2 1 3)";
        assert_eq!(step.to_string(), line);
        assert_eq!(serde_json::to_string(&step).expect("JSON"), json);
        for (right, wrong, why) in [
            ("order", "ordre", "unknown field"),
            ("\"loss\",", "\"kill\",", "kill is not a link fault"),
            ("leader", "bridge", "the target of weather"),
            (fault, "\"kill\"", "kill needs a target"),
            (fault, "{\"restart-all\":\"one\"}", "cannot have a target"),
            (fault, "\"flood\"", "unknown fault"),
        ] {
            let error = serde_json::from_str::<Step>(&json.replace(right, wrong)).expect_err(wrong);
            assert!(error.to_string().contains(why), "{error}");
        }
    }
}
