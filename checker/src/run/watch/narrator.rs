//! Describes the course of a run: its steps, the leaders, and the outages.
//! Each line has its time in the history. No verdict depends on these lines.
//!
//! An outage of all writes is reported if it lasts at least 400 ms, or 60 ms if it starts at a line
//! of the schedule. Reads and single keys are reported if they are out for half a second while
//! writes are not. Quorate's leader can also change without a fault, when its preferred node n1
//! takes the lead back.

use std::collections::BTreeMap;
use std::sync::Mutex;

use quorate_client::wire::NodeId;
use quorate_harness::load::Recorder;
use quorate_harness::nodes::Ballot;
use quorate_harness::service::{End, Function, Outage, Part, Service};
use quorate_lab::lock::lock;
use quorate_terminal::printable::printable;

use crate::terminal::folded_narration;
use crate::verdict::observation::of_keys;

/// A shorter outage gets lines only if it is one of all writes, and starts at a step. A busy machine has many.
const LONG_OUTAGE_NS: u64 = 400_000_000;

/// Lines are held back for this long and then sorted, because the start of an outage is known only later.
const DELAY_NS: u64 = 500_000_000;

pub(crate) struct Narrator {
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
    /// The outages that had ended before this time have their lines.
    advanced_ns: u64,
    /// The time of the latest line that was handed out.
    taken_ns: u64,
    /// For each function, and for whether only some keys are out: the latest outage with a line.
    outages: BTreeMap<(Function, bool), Narrated>,
}

struct Narrated {
    part: Part,
    /// The start in the list of outages, and that in the narration.
    start_ns: u64,
    dated_ns: u64,
    /// `None` until the line of the end was added.
    end_ns: Option<u64>,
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
    Stop,
    Leader(NodeId),
    Return(Option<NodeId>),
    Result,
}

impl Narrator {
    pub(crate) fn new(is_printed: bool, has_groups: bool, only_leader_serves: bool) -> Narrator {
        Narrator { is_printed, has_groups, only_leader_serves, state: Mutex::default() }
    }

    /// Adds a change of the faults, or another line of the schedule.
    pub(crate) fn add_step(&self, time_ns: u64, text: String) {
        lock(&self.state).pending.push(Event { time_ns, topic: Topic::Step, text });
    }

    /// Adds what a line has measured.
    pub(crate) fn add_result(&self, time_ns: u64, text: String) {
        lock(&self.state).pending.push(Event { time_ns, topic: Topic::Result, text });
    }

    /// Notes that a node has started to claim the lead. `ballot` is empty if the system reports none.
    pub(crate) fn add_leader(&self, time_ns: u64, node: NodeId, group: u64, ballot: &str) {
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
    pub(crate) fn poll(&self, recorder: &Recorder) -> Vec<String> {
        if self.is_printed { self.advance(recorder, DELAY_NS) } else { Vec::new() }
    }

    /// Returns the remaining lines to print, at the end of the load.
    pub(crate) fn finish(&self, recorder: &Recorder) -> Vec<String> {
        self.advance(recorder, 0)
    }

    /// All lines so far.
    pub(crate) fn lines(&self) -> Vec<String> {
        lock(&self.state).lines.clone()
    }

    fn advance(&self, recorder: &Recorder, delay_ns: u64) -> Vec<String> {
        let mut state = lock(&self.state);
        let now_ns = recorder.with_service(|service, now_ns| {
            state.add_outages(service, now_ns);
            now_ns
        });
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
    fn add_outages(&mut self, service: &Service, now_ns: u64) {
        let mut outages =
            service.of_functions(std::mem::replace(&mut self.advanced_ns, now_ns), now_ns);
        outages.sort_by_key(|outage| outage.time_ns.start);
        for outage in outages {
            self.add_outage(&outage, service, now_ns);
        }
    }

    fn add_outage(&mut self, outage: &Outage, service: &Service, now_ns: u64) {
        let Some(function) = outage.part.function() else { return };
        let class = (function, outage.part.key().is_some());
        let start_ns = outage.time_ns.start;
        let is_all_writes = outage.part == Part::AllKeys(Function::Writes);

        // Of keys that are out together, the first stands for all.
        let latest = self.outages.get(&class);
        let is_latest =
            latest.is_some_and(|latest| latest.part == outage.part && latest.start_ns >= start_ns);
        let follows_latest =
            latest.is_none_or(|latest| latest.end_ns.is_some_and(|end_ns| end_ns <= start_ns));
        if !is_latest {
            if !follows_latest || !is_worth_lines(outage, service, now_ns) {
                return;
            }
            let listed = service.listed(outage, now_ns);
            let dated_ns = listed.time_ns.start;
            self.outages
                .insert(class, Narrated { part: outage.part, start_ns, dated_ns, end_ns: None });
            // Later probes may find further keys.
            let keys = if listed.keys.is_some() { " of some keys" } else { "" };
            let time_ns = if is_all_writes { dated_ns } else { dated_ns.max(self.taken_ns) };
            self.pending.push(Event {
                time_ns,
                topic: Topic::Stop,
                text: format!("{function}{keys} stop"),
            });
        }

        let Some(latest) = self.outages.get_mut(&class).filter(|latest| latest.end_ns.is_none())
        else {
            return;
        };
        let time_ns = outage.time_ns.end;
        if outage.end != End::Lasts {
            latest.end_ns = Some(time_ns);
        }
        if let End::Served(node) = outage.end {
            let keys = of_keys(service.listed(outage, now_ns).keys.as_deref());
            let text = format!(
                "{function}{keys} return after {:.2} s",
                seconds(time_ns - latest.dated_ns)
            );
            self.pending.push(Event { time_ns, topic: Topic::Return(node.map(NodeId)), text });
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
                && earlier.topic == Topic::Return(Some(node))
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
            self.taken_ns = self.taken_ns.max(event.time_ns);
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

fn is_worth_lines(outage: &Outage, service: &Service, now_ns: u64) -> bool {
    if outage.part == Part::AllKeys(Function::Writes) {
        return service.cause_ns(outage).is_some() || outage.length_ns() >= LONG_OUTAGE_NS;
    }
    let is_long = if outage.part.key().is_some() {
        service.stands_out(outage, now_ns)
    } else {
        outage.known_ns() >= LONG_OUTAGE_NS
    };
    is_long && !service.stops_with_writes(outage, now_ns)
}

fn seconds(time_ns: u64) -> f64 {
    time_ns as f64 / 1e9
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::progress::tests::table::{MS, service_of};

    #[test]
    fn causes_come_before_their_effects_and_no_line_repeats() {
        let narrator = Narrator::new(true, false, true);
        narrator.add_leader(0, NodeId(1), 0, "b1");
        narrator.add_leader(500 * MS, NodeId(1), 0, "b1");
        narrator.add_step(1_000 * MS, String::from("pause leader: n1"));
        narrator.add_leader(1_250 * MS, NodeId(2), 0, "b2");
        narrator.add_leader(2_000 * MS, NodeId(1), 0, "b1");

        let mut state = lock(&narrator.state);
        let service =
            service_of("970-980 write ok; 1000 fault; 990-1200 write n2 ok; 1500-1600 write ok");
        state.add_outages(&service, 2_000 * MS);
        state.add_outages(&service, 2_100 * MS);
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

    #[test]
    fn reads_and_single_keys_get_lines_unless_all_writes_are_out_too() {
        let lines = |outage: &str| {
            let mut state = State::default();
            let service = service_of(&format!("0-1 read k1 ok; 0-1 write k1 ok; {outage}"));
            state.add_outages(&service, 4_000 * MS);
            Vec::from_iter(state.take_until(u64::MAX).iter().map(|line| line[12..].to_string()))
        };
        let reads =
            "1000-1001 probe read k1 fail; 1002-3000 probe read k1 ok; 1100-2000 probe read k0 ok";
        let stops = ["reads stop", "reads of some keys stop"];
        let returns = ["reads return after 1.00 s", "reads of k1 return after 2.00 s"];
        assert_eq!(lines(reads), [stops, returns].concat());

        let both = "1000-3000 probe read k1 ok; 1000-3000 probe write k1 ok";
        assert_eq!(lines(both), ["writes stop", "writes return after 2.00 s"]);
    }
}
