//! Connects the [`Lines`] of a written schedule to a run: passes the state of the run in, and records the results.
//!
//! The exact timing of a written schedule:
//!
//! - While a line waits for the leader, durations that already run are not delayed.
//! - `power-loss` waits up to 0.1 s for a sync, and `disk-error` for a write. A line after the heal
//!   of `member` or `terminate` waits for the end of that change or process.
//! - A line that ends nodes waits for a node that is slow to start.
//! - An expectation waits for `terminate` until the nodes have ended, and for `disk-full` up to 5 s
//!   until it has refused a write of each node. It waits for a user's command that claims a
//!   failover up to 15 s, until its node stops serving. An outage during that wait counts.
//! - Durations also stand still while a line with `within` has had its first success, and only
//!   tries the other keys.
//! - The checker may ask for the leader over the links of clients. While a strong fault disturbs
//!   those, an expectation about a leader that does not answer is untested, and a fault hits the
//!   leader that was seen last.
//! - A packet or a sync that is delayed keeps its delay after the heal. So that slow writes can
//!   succeed, one client only writes, and its timeout grows by eight times the longest written
//!   delay. The timeouts of probes grow likewise, and probes use a second connection during such a
//!   fault.
//!
//! Faults of links need no effect if Maelstrom nodes send each other nothing.

use std::ops::Range;

use quorate_client::wire::NodeId;
use quorate_harness::faults::{Condition, LineState};
use quorate_harness::service::{Demand, Service};
use quorate_harness::workloads::SeenValues;

use crate::run::context::{RunContext, starvation};
use crate::run::progress::{ActiveFaults, Lines, View};
use crate::run::watch::narrator::Narrator;
use crate::run::watch::observer::Leaders;
use crate::verdict::observation::{LineResult, Observation};
use crate::verdict::record::Fact;

pub(crate) struct ScheduleLines<'a> {
    context: &'a RunContext<'a>,
    seen_values: &'a SeenValues,
    pub(super) narrator: &'a Narrator,
    pub(super) leaders: &'a Leaders,
    lines: Lines,
}

impl<'a> ScheduleLines<'a> {
    pub(crate) fn new(
        context: &'a RunContext<'a>,
        seen_values: &'a SeenValues,
        narrator: &'a Narrator,
        leaders: &'a Leaders,
    ) -> ScheduleLines<'a> {
        ScheduleLines { context, seen_values, narrator, leaders, lines: Lines::default() }
    }

    pub(crate) fn results(&self) -> &[Observation] {
        &self.lines.results
    }

    pub(crate) fn demand(&self) -> Option<Demand> {
        self.context.recorder.with_service(|service, _| self.lines.demand(service))
    }

    /// Polls the pending line. The first call for a line starts that line.
    pub(crate) fn observe(
        &mut self,
        number: u32,
        condition: Condition,
        start_ns: Range<u64>,
        faults: ActiveFaults,
    ) -> LineState {
        let RunContext { nodes, recorder, .. } = self.context;
        if !self.lines.is_pending() {
            let now_ns = recorder.with_service(|service, now_ns| {
                self.lines.start(number, condition, start_ns, service, now_ns);
                now_ns
            });
            recorder.note(&format!("line {number}: {condition}"));
            self.narrator.add_step(now_ns, condition.to_string());
        }

        if recorder.with_service(|service, now_ns| self.lines.needs_fresh_leader(service, now_ns)) {
            self.leaders.find(nodes, 0);
        }
        let result = self
            .with_view(faults, |lines, service, view| lines.poll(faults.count > 0, service, view));
        if let Some(result) = result {
            self.record(&result, "");
        }
        if !self.lines.is_pending() {
            LineState::Over
        } else if recorder.with_service(|service, now_ns| self.lines.awaits_turns(service, now_ns))
        {
            LineState::AwaitsTurns
        } else {
            LineState::Waits
        }
    }

    /// The leader that a line means if the active faults hide it from the checker.
    pub(crate) fn hidden_leader(&self, faults: ActiveFaults) -> Option<NodeId> {
        if faults.hide_leader { Some(self.lines.earlier_leader()?.0) } else { None }
    }

    /// Call it before each change of the faults, and at the end of the load.
    pub(crate) fn end_watches(&mut self, faults: ActiveFaults) {
        for failure in
            self.with_view(faults, |lines, service, view| lines.end_watches(service, view))
        {
            self.record(&failure, &format!(" line {}, after all", failure.line));
        }
    }

    /// Call it before a fault starts.
    pub(crate) fn note_leader(&mut self) {
        self.lines.note_leader(self.leaders.current(0));
    }

    /// Call this after the last line, because the measurement takes seconds on an overloaded machine.
    pub(crate) fn record_if_starved(&self) {
        let is_late = |one: &&Observation| {
            one.outcome == LineResult::Failed && one.condition.depends_on_speed()
        };
        if let Some(first) = self.results().iter().find(is_late)
            && let Some(fact) = starvation::find(self.context, None)
        {
            self.context.facts.add_at(first.from_ns, fact);
        }
    }

    fn with_view<T>(
        &mut self,
        faults: ActiveFaults,
        act: impl FnOnce(&mut Lines, &mut Service, &View<'_>) -> T,
    ) -> T {
        let RunContext { load, policy, recorder, .. } = self.context;
        let seen_values = self.seen_values;
        let key_at = &|place| load.workload.key_in_use(place, load.keys, seen_values);
        let leader = self.leaders.current(0);
        recorder.with_service(|service, now_ns| {
            let is_leader_hidden = faults.hide_leader;
            let view = View { policy, key_at, leader, is_leader_hidden, now_ns };
            act(&mut self.lines, service, &view)
        })
    }

    /// `remark`: follows the word for a failure in the narration.
    fn record(&self, observation: &Observation, remark: &str) {
        let RunContext { recorder, facts, .. } = self.context;
        recorder.note(&observation.to_string());
        let text = match (observation.condition, observation.outcome) {
            (Condition::Writes { .. }, LineResult::Held) => observation.measured(),
            (_, LineResult::Failed) => format!("FAILED{remark}: {}", observation.measured()),
            (_, outcome) => format!("{outcome}: {}", observation.measured()),
        };
        self.narrator.add_result(observation.to_ns, text);

        if observation.outcome == LineResult::Failed {
            facts.add(Fact::ExpectationFailed(observation.clone()));
        }
    }
}
