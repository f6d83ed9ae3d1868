//! What a run has measured at a line that waits for writes or states an expectation.

use std::fmt::{self, Display};

use quorate_harness::faults::Condition;
use quorate_harness::service::{Function, IN_FLIGHT_NS, ListedOutage};
use quorate_harness::workloads::key_name;
use quorate_terminal::counted;
use serde::{Deserialize, Serialize};

/// The most keys that a sentence names.
const NAMED_KEYS_MAX: usize = 4;

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Observation {
    pub line: u32,
    pub condition: Condition,
    pub from_ns: u64,
    pub to_ns: u64,
    pub outcome: LineResult,
    /// The numbers of the reads or writes that were tried in time, and that have succeeded in time.
    pub tried: u64,
    pub ok: u64,
    /// The time from the line to the first successful write.
    pub first_write_ns: Option<u64>,
    /// Of an expectation about the leader: that at its start and at its end.
    pub leaders: [Option<u16>; 2],
    /// The time from a line about reads to the first successful one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_read_ns: Option<u64>,
    /// Whether the leader at the end was elected after the one at the start.
    #[serde(default, skip_serializing_if = "crate::plan::is_default")]
    pub has_new_leader: bool,
    /// Whether a fault has kept the checker from asking the nodes who leads.
    #[serde(default, skip_serializing_if = "crate::plan::is_default")]
    pub is_leader_hidden: bool,
    /// Only in runs up to release 0.9: the node whose return before its heal has left the line untested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub returned_node: Option<u16>,
    /// The outage that has failed the line, unless the first success was late.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outage: Option<ListedOutage>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum LineResult {
    Held,
    Failed,
    /// The line has too little evidence, or a wait has reached its limit.
    Untested,
}

impl Observation {
    /// The measured value in words.
    pub(crate) fn measured(&self) -> String {
        if let Some(node) = self.returned_node {
            return format!("n{node} answered again before its fault was healed");
        }
        match self.condition.function() {
            Some(function) => self.of_service(function),
            None => self.of_leader(),
        }
    }

    fn of_service(&self, function: Function) -> String {
        let noun = function.noun();
        if let Some(ListedOutage { keys, time_ns, has_ended, .. }) = &self.outage {
            let length = seconds(time_ns.end - time_ns.start);
            let start = match time_ns.start.checked_sub(self.from_ns + IN_FLIGHT_NS) {
                Some(_) => {
                    format!(", from {} after the line on", seconds(time_ns.start - self.from_ns))
                }
                None => String::new(),
            };
            let or_more = if *has_ended { "" } else { " or more" };
            return format!(
                "no {noun}{} succeeded for {length}{or_more}{start}",
                of_keys(keys.as_deref())
            );
        }

        let lasted = seconds(self.to_ns.saturating_sub(self.from_ns));
        let ok = counted(self.ok, noun);
        let first = self.first_write_ns.or(self.first_read_ns).map(seconds);
        match (self.condition, self.outcome, first) {
            (Condition::Writes { .. }, ..) => format!("{ok} succeeded in {lasted}"),
            (_, LineResult::Untested, _) if self.tried == 0 => {
                format!("no {noun} was tried in that time")
            }
            (_, LineResult::Untested, _) => format!("too few {function} were tried to be sure"),
            (Condition::Every { .. }, ..) => format!("{ok} succeeded, without a longer outage"),
            (
                Condition::NoWrites { .. } | Condition::NoReads { .. },
                LineResult::Failed,
                Some(first),
            ) => {
                format!("{ok} succeeded, the first after {first}")
            }
            (Condition::NoWrites { .. } | Condition::NoReads { .. }, ..) => {
                format!("0 of {} succeeded", counted(self.tried, noun))
            }
            (_, _, Some(first)) => format!("the first {noun} succeeded after {first}"),
            (_, _, None) => format!("no new {noun} succeeded in {lasted}"),
        }
    }

    fn of_leader(&self) -> String {
        let lasted = seconds(self.to_ns.saturating_sub(self.from_ns));
        let expects_new = matches!(self.condition, Condition::NewLeaderWithin { .. });
        let within_ns = self.condition.within_ms().unwrap_or(0) * 1_000_000;
        match (self.leaders, self.outcome) {
            (_, LineResult::Untested) if self.is_leader_hidden => {
                String::from("the checker asks who leads as a client does, and got no answer")
            }
            ([Some(_), _], LineResult::Untested) if expects_new => String::from(
                "the leader changed while the command ran, and writes were out for longer than that",
            ),
            (_, LineResult::Untested) if expects_new => {
                String::from("no leader was known before the fault; add a `wait` before that")
            }
            (_, LineResult::Untested) => String::from("no write was tried in that time"),
            ([None, Some(new)], _) => format!("n{new} took the lead after {lasted}"),
            ([None, None], _) => format!("no node led for {lasted}"),
            ([Some(old), None], _) => format!("n{old} lost the lead, and no node took it"),
            ([Some(old), Some(_)], LineResult::Failed) if expects_new && !self.has_new_leader => {
                format!("no node replaced n{old} within {}", seconds(within_ns))
            }
            ([Some(old), Some(new)], _) if old != new => {
                format!("n{new} replaced n{old} after {lasted}")
            }
            ([Some(old), _], _) if expects_new => {
                format!("n{old} was elected again after {lasted}")
            }
            ([Some(old), _], LineResult::Held) => format!("n{old} kept the lead"),
            ([Some(old), _], _) => format!("n{old} needed a new election after {lasted}"),
        }
    }
}

/// The words after a function for the keys of an outage, as in ` of k1 k4`; empty for all keys.
pub(crate) fn of_keys(keys: Option<&[usize]>) -> String {
    let Some(keys) = keys else { return String::new() };
    let names =
        Vec::from_iter(keys.iter().take(NAMED_KEYS_MAX).map(|key| key_name(*key))).join(" ");
    match keys.len().saturating_sub(NAMED_KEYS_MAX) {
        0 => format!(" of {names}"),
        more => format!(" of {names} and {}", counted(more as u64, "further key")),
    }
}

fn seconds(time_ns: u64) -> String {
    format!("{:.3} s", time_ns.div_ceil(1_000_000) as f64 / 1e3)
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
