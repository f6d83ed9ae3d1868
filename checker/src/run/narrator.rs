//! Describes the course of a run: its steps, the leaders, and the stalls of writes.
//! Each line has its time in the history. No verdict depends on these lines.

use std::collections::BTreeMap;
use std::sync::Mutex;

use quorate_client::wire::NodeId;
use quorate_lab::internal::lock::lock;
use quorate_terminal::printable::printable;

use crate::load::{Recorder, WriteStall};
use crate::nodes::Ballot;
use crate::output::folded_narration;

/// A shorter stall gets lines only if it starts at a step. A busy machine has many.
const LONG_STALL_NS: u64 = 400_000_000;

/// Lines are held back for this long, so that they can be sorted: a stall shows only after it has lasted.
const DELAY_NS: u64 = 500_000_000;

pub(super) struct Narrator {
    /// Whether the lines are for the terminal, and not only for the record.
    is_printed: bool,
    has_groups: bool,
    /// Whether a node that has served a write must lead.
    only_leader_serves: bool,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    pending: Vec<Event>,
    lines: Vec<String>,
    /// For each group, all leaders so far with their ballots, the latest last.
    leaders: BTreeMap<u64, Vec<(NodeId, String)>>,
    steps_ns: Vec<u64>,
    /// Number of the stalls that have ended, and the start of the next one if that has its event.
    stalls_ended: usize,
    stalled_ns: Option<u64>,
}

struct Event {
    time_ns: u64,
    topic: Topic,
    text: String,
}

/// Events with the same time are in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Topic {
    Step,
    WritesStop,
    Leader(NodeId),
    WritesReturn(Option<NodeId>),
    Result,
}

impl Narrator {
    pub fn new(is_printed: bool, has_groups: bool, only_leader_serves: bool) -> Narrator {
        Narrator { is_printed, has_groups, only_leader_serves, state: Mutex::default() }
    }

    pub fn add_step(&self, time_ns: u64, text: String) {
        let mut state = lock(&self.state);
        state.steps_ns.push(time_ns);
        state.pending.push(Event { time_ns, topic: Topic::Step, text });
    }

    /// Adds a line of the schedule that changes no fault.
    pub fn add_line(&self, time_ns: u64, text: String) {
        lock(&self.state).pending.push(Event { time_ns, topic: Topic::Step, text });
    }

    /// Adds what such a line has measured.
    pub fn add_result(&self, time_ns: u64, text: String) {
        lock(&self.state).pending.push(Event { time_ns, topic: Topic::Result, text });
    }

    /// Notes that a node has started to claim the lead. `ballot` is empty if the system reports none.
    pub fn add_leader(&self, time_ns: u64, node: NodeId, group: u64, ballot: &str) {
        let state = &mut *lock(&self.state);
        let leaders = state.leaders.entry(group).or_default();
        let leader = (node, ballot.to_string());
        if leaders.last() == Some(&leader) {
            return;
        }

        let group = if self.has_groups { format!(" group {group}") } else { String::new() };
        let ballot = match Ballot::parse(ballot) {
            Ballot::Unknown => None,
            Ballot::Term(_) => Some(format!("term {ballot}")),
            Ballot::Paxos { .. } => Some(format!("ballot {ballot}")),
        };
        let text = match ballot {
            Some(ballot) if leaders.contains(&leader) => {
                format!("{node} still claims to lead{group}, with its old {ballot}")
            }
            ballot => {
                leaders.push(leader);
                let ballot = ballot.map(|ballot| format!(", with {ballot}")).unwrap_or_default();
                format!("{node} leads{group}{ballot}")
            }
        };
        state.pending.push(Event { time_ns, topic: Topic::Leader(node), text });
    }

    /// Returns the lines to print now. Call it often during the load.
    pub fn poll(&self, recorder: &Recorder) -> Vec<String> {
        if self.is_printed { self.advance(recorder, DELAY_NS) } else { Vec::new() }
    }

    /// Returns the remaining lines to print, at the end of the load.
    pub fn finish(&self, recorder: &Recorder) -> Vec<String> {
        self.advance(recorder, 0)
    }

    /// All lines so far.
    pub fn lines(&self) -> Vec<String> {
        lock(&self.state).lines.clone()
    }

    fn advance(&self, recorder: &Recorder, delay_ns: u64) -> Vec<String> {
        let now_ns = recorder.now_ns();
        let mut state = lock(&self.state);
        for stall in recorder.write_stalls(state.stalls_ended, now_ns) {
            state.add_stall(stall, now_ns);
        }
        if self.only_leader_serves && !self.has_groups {
            state.date_leaders_by_their_writes();
        }
        let lines = state.take_until(now_ns.saturating_sub(delay_ns));
        if self.is_printed {
            lines.iter().map(|line| folded_narration(line)).collect()
        } else {
            Vec::new()
        }
    }
}

impl State {
    fn add_stall(&mut self, stall: WriteStall, now_ns: u64) {
        if self.stalled_ns.is_none() {
            let step_ns = stall.caused_ns(&self.steps_ns);
            if step_ns.is_some()
                || stall.until_ns.unwrap_or(now_ns) >= stall.since_ns + LONG_STALL_NS
            {
                let time_ns = step_ns.unwrap_or(stall.since_ns).max(stall.written_ns + 1);
                self.stalled_ns = Some(time_ns);
                self.pending.push(Event {
                    time_ns,
                    topic: Topic::WritesStop,
                    text: String::from("writes stop"),
                });
            }
        }

        let Some(time_ns) = stall.until_ns else { return };
        self.stalls_ended += 1;
        if let Some(stalled_ns) = self.stalled_ns.take() {
            let text = format!("writes return after {:.2} s", seconds(time_ns - stalled_ns));
            self.pending.push(Event { time_ns, topic: Topic::WritesReturn(stall.ended_by), text });
        }
    }

    /// The status of a node is read only now and then, so its first write may show earlier that it leads.
    fn date_leaders_by_their_writes(&mut self) {
        self.pending.sort_by_key(|event| (event.time_ns, event.topic));
        for at in 1..self.pending.len() {
            if let Topic::Leader(node) = self.pending[at].topic
                && let Some(earlier) = self.pending[..at]
                    .iter()
                    .rfind(|event| !matches!(event.topic, Topic::Step | Topic::Result))
                && earlier.topic == Topic::WritesReturn(Some(node))
                && self.pending[at].time_ns < earlier.time_ns + DELAY_NS
            {
                self.pending[at].time_ns = earlier.time_ns;
            }
        }
    }

    fn take_until(&mut self, time_ns: u64) -> Vec<String> {
        self.pending.sort_by_key(|event| (event.time_ns, event.topic));
        let count = self.pending.partition_point(|event| event.time_ns <= time_ns);
        let mut lines = Vec::new();
        for event in self.pending.drain(..count) {
            let indent = if event.topic == Topic::Step { "" } else { "  " };
            lines.push(format!(
                "{:6.2} s  {indent}{}",
                seconds(event.time_ns),
                printable(&event.text)
            ));
        }
        self.lines.extend_from_slice(&lines);
        lines
    }
}

fn seconds(time_ns: u64) -> f64 {
    time_ns as f64 / 1e9
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: u64 = 1_000_000;

    #[test]
    fn causes_come_before_their_effects_and_no_line_repeats() {
        let narrator = Narrator::new(true, false, true);
        narrator.add_leader(0, NodeId(1), 0, "b1");
        narrator.add_leader(500 * MS, NodeId(1), 0, "b1");
        narrator.add_step(1_000 * MS, String::from("pause leader: n1"));
        narrator.add_leader(1_250 * MS, NodeId(2), 0, "b2");
        narrator.add_leader(2_000 * MS, NodeId(1), 0, "b1");

        let mut state = lock(&narrator.state);
        let stall = WriteStall {
            written_ns: 980 * MS,
            since_ns: 990 * MS,
            ended_by: Some(NodeId(2)),
            ..WriteStall::default()
        };
        state.add_stall(stall, 1_100 * MS);
        state.add_stall(WriteStall { until_ns: Some(1_200 * MS), ..stall }, 1_200 * MS);
        let noise = WriteStall {
            written_ns: 1_500 * MS,
            since_ns: 1_500 * MS,
            until_ns: Some(1_600 * MS),
            ..stall
        };
        state.add_stall(noise, 2_000 * MS);
        state.date_leaders_by_their_writes();
        let expected = [
            "  0.00 s    n1 leads, with ballot b1",
            "  1.00 s  pause leader: n1",
            "  1.00 s    writes stop",
            "  1.20 s    n2 leads, with ballot b2",
            "  1.20 s    writes return after 0.20 s",
            "  2.00 s    n1 still claims to lead, with its old ballot b1",
        ];
        assert_eq!(state.take_until(u64::MAX), expected);
    }
}
