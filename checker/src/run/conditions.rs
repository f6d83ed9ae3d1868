//! Decides the lines of a written schedule that wait for writes or state an expectation.

use quorate_client::wire::NodeId;

use super::context::RunContext;
use super::starvation;
use crate::faults::Condition;
use crate::faults::written::LEADER_TIMEOUT_MS;
use crate::load::WriteCount;
use crate::nodes::Ballot;
use crate::verdict::observation::{LineResult, Observation};
use crate::verdict::record::Fact;

const NS_PER_MS: u64 = 1_000_000;

/// A leader that does not report its status at the end of an expectation gets this time to do so.
const STATUS_TIMEOUT_NS: u64 = 1_000 * NS_PER_MS;

/// The longest wait for writes, however steadily they succeed: twelve hours.
const WAIT_NS_MAX: u64 = 12 * 3_600_000 * NS_PER_MS;

/// The line at which the schedule waits.
pub(super) struct PendingLine<'a> {
    context: &'a RunContext<'a>,
    line: u32,
    condition: Condition,
    leader: Option<(NodeId, Ballot)>,
    /// The line lasts for its whole time, even if it has failed earlier.
    pub result: Option<Observation>,
}

impl<'a> PendingLine<'a> {
    /// `line_ns`: the time from which the durations of the faults just above the line count, too.
    pub fn start(
        context: &'a RunContext<'a>,
        line: u32,
        condition: Condition,
        line_ns: u64,
    ) -> Self {
        let now_ns = context.recorder.now_ns();
        context.recorder.count_writes(match condition {
            Condition::Writes { .. } => u64::MAX,
            Condition::NoWrites { ms } => line_ns + ms * NS_PER_MS,
            Condition::WritesWithin { ms } | Condition::SameLeader { ms } => {
                now_ns + ms * NS_PER_MS
            }
        });
        context.recorder.note(&format!("line {line}: {condition}"));
        context.narrator.add_line(now_ns, condition.to_string());
        PendingLine { context, line, condition, leader: None, result: None }
    }

    /// Returns whether the next line may follow.
    pub fn poll(&mut self) -> bool {
        let recorder = self.context.recorder;
        if self.result.is_none() {
            self.result = self.measure();
            if let Some(observation) = &self.result {
                self.record(observation);
            }
        }
        let has_time_left =
            self.leader.is_some() && recorder.now_ns() < recorder.write_count().deadline_ns;
        self.result.is_some() && !has_time_left
    }

    fn measure(&mut self) -> Option<Observation> {
        let RunContext { policy, recorder, .. } = self.context;
        // In this order, the count has every write until `now_ns`.
        let now_ns = recorder.now_ns();
        let count = recorder.write_count();
        let mut to_ns = now_ns;
        let mut leader = None;

        let outcome = match self.condition {
            Condition::Writes { count: wanted } if count.ok >= wanted => LineResult::Held,
            Condition::Writes { .. } => {
                let timeout_ns = (policy.recovery_timeout + self.context.plan.written_latency())
                    .as_nanos() as u64;
                let due_ns = count.latest_ok_ns.unwrap_or(count.from_ns) + timeout_ns;
                (now_ns > due_ns.min(count.from_ns + WAIT_NS_MAX))
                    .then_some(LineResult::Untested)?
            }
            Condition::WritesWithin { .. } => {
                // The line waits on, to measure by how much it has failed.
                let has_given_up = now_ns > count.deadline_ns + policy.write_gap_max_ns();
                to_ns = count.first_ok_ns.or(has_given_up.then_some(now_ns))?;
                match count {
                    WriteCount { ok: 1.., .. } => LineResult::Held,
                    WriteCount { tried: 0, failed_later: 0, .. } => LineResult::Untested,
                    _ => LineResult::Failed,
                }
            }
            Condition::NoWrites { .. } if now_ns < count.deadline_ns => return None,
            Condition::NoWrites { .. } if count.ok > 0 => LineResult::Failed,
            Condition::NoWrites { .. } => held_if_tried(&count),
            Condition::SameLeader { ms } => {
                let outcome = self.measure_leader(ms, &count, now_ns)?;
                leader = self.context.leaders.current(0).map(|(node, _)| node.0);
                outcome
            }
        };
        Some(Observation {
            line: self.line,
            condition: self.condition,
            from_ns: count.from_ns,
            to_ns,
            outcome,
            tried: count.tried,
            ok: count.ok,
            first_write_ns: count.first_ok_ns.map(|time_ns| time_ns - count.from_ns),
            leaders: [self.leader.as_ref().map(|(node, _)| node.0), leader],
        })
    }

    fn measure_leader(
        &mut self,
        duration_ms: u64,
        count: &WriteCount,
        now_ns: u64,
    ) -> Option<LineResult> {
        let RunContext { plan, nodes, leaders, recorder, .. } = self.context;
        let Some(first) = &self.leader else {
            self.leader = leaders.find(nodes, 0).and(leaders.current(0));
            if self.leader.is_some() {
                recorder.count_writes(recorder.now_ns() + duration_ms * NS_PER_MS);
                return None;
            }
            let timeout_ms = LEADER_TIMEOUT_MS + 2 * plan.script().failover_ms;
            return (now_ns > count.from_ns + timeout_ms * NS_PER_MS).then_some(LineResult::Failed);
        };

        let is_over = now_ns >= count.deadline_ns;
        if is_over {
            leaders.find(nodes, 0);
        }
        match leaders.current(0) {
            Some(current) if current == *first => is_over.then(|| held_if_tried(count)),
            Some((_, ballot)) if ballot >= first.1 => Some(LineResult::Failed),
            _ => (now_ns > count.deadline_ns + STATUS_TIMEOUT_NS).then_some(LineResult::Failed),
        }
    }

    fn record(&self, observation: &Observation) {
        let RunContext { recorder, narrator, facts, .. } = self.context;
        recorder.note(&observation.to_string());
        let text = match (self.condition, observation.outcome) {
            (Condition::Writes { .. }, LineResult::Held) => observation.measured(),
            (_, LineResult::Failed) => format!("FAILED: {}", observation.measured()),
            (_, outcome) => format!("{outcome}: {}", observation.measured()),
        };
        narrator.add_result(observation.to_ns, text);

        if observation.outcome == LineResult::Failed {
            facts.add(Fact::ExpectationFailed(observation.clone()));
        }
    }
}

/// Call it after the last line: on an overloaded machine, it takes seconds.
pub(super) fn record_if_starved(context: &RunContext<'_>, observations: &[Observation]) {
    let is_late =
        |one: &&Observation| one.outcome == LineResult::Failed && one.condition.depends_on_speed();
    if let Some(first) = observations.iter().find(is_late)
        && let Some(fact) = starvation::find(context, None)
    {
        context.facts.add_at(first.from_ns, fact);
    }
}

fn held_if_tried(count: &WriteCount) -> LineResult {
    if count.tried > 0 { LineResult::Held } else { LineResult::Untested }
}
