//! The lines of a written schedule that wait for writes or state an expectation, with their results.
//!
//! A leader may serve for a while after its fault, and only then stop. So a line with `within` that has held is checked
//! again when the faults change.
//!
//! In `results.json`, each of the `expectations` has `line`, `outcome` (`held`, `failed` or
//! `untested`), `expected`, `measured`, `from_ns` and `to_ns`. `first_write_ns` or `first_read_ns`
//! is the time from the line to the first success.

use std::ops::Range;

use quorate_harness::faults::Condition;
use quorate_harness::service::{Demand, Service};

use super::line::{Leader, Line, View};
use crate::verdict::observation::{LineResult, Observation};

#[derive(Default)]
pub(in crate::run) struct Lines {
    /// In the order of their lines.
    pub results: Vec<Observation>,
    /// The line at which the schedule waits, and whether that line is decided.
    pending: Option<(Line, bool)>,
    /// The lines that have held during the present faults, with the positions of their results.
    watched: Vec<(Line, usize)>,
    earlier_leader: Option<Leader>,
}

impl Lines {
    pub(crate) fn is_pending(&self) -> bool {
        self.pending.is_some()
    }

    /// See [`Line::start`].
    pub(crate) fn start(
        &mut self,
        number: u32,
        condition: Condition,
        start_ns: Range<u64>,
        service: &mut Service,
        now_ns: u64,
    ) {
        // Its author expects the outage that would fail the earlier lines.
        if matches!(condition, Condition::NoWrites { .. } | Condition::NoReads { .. }) {
            self.watched.retain(|(line, _)| line.condition.function() != condition.function());
        }
        let leader = self.earlier_leader;
        self.pending =
            Some((Line::start(number, condition, start_ns, leader, service, now_ns), false));
    }

    pub(crate) fn demand(&self, service: &Service) -> Option<Demand> {
        self.pending.as_ref()?.0.demand(service)
    }

    /// See [`Line::needs_fresh_leader`].
    pub(crate) fn needs_fresh_leader(&self, service: &Service, now_ns: u64) -> bool {
        self.pending.as_ref().is_some_and(|(line, is_decided)| {
            !is_decided && line.needs_fresh_leader(service, now_ns)
        })
    }

    /// See [`Line::awaits_turns`].
    pub(crate) fn awaits_turns(&self, service: &Service, now_ns: u64) -> bool {
        self.pending.as_ref().is_some_and(|(line, _)| line.awaits_turns(service, now_ns))
    }

    /// The latest known leader before a fault.
    pub(crate) fn earlier_leader(&self) -> Option<Leader> {
        self.earlier_leader
    }

    /// Goes on with the pending line. Returns its result when that is new. `has_faults`: whether any is active.
    pub(crate) fn poll(
        &mut self,
        has_faults: bool,
        service: &mut Service,
        view: &View<'_>,
    ) -> Option<Observation> {
        let (mut line, was_decided) = self.pending.take()?;
        let result = if was_decided { None } else { line.poll(service, view) };
        self.results.extend(result.clone());

        let is_decided = was_decided || result.is_some();
        if !is_decided || !line.is_over(service, view.now_ns) {
            self.pending = Some((line, is_decided));
            return result;
        }
        line.stop(service);
        let has_held = self.results.last().is_some_and(|last| last.outcome == LineResult::Held);
        if has_faults
            && has_held
            && line.condition.expects_service()
            && line.condition.within_ms().is_some()
        {
            self.watched.push((line, self.results.len() - 1));
        }
        result
    }

    /// Call it before a fault starts.
    pub(crate) fn note_leader(&mut self, leader: Option<Leader>) {
        self.earlier_leader = leader.or(self.earlier_leader.take());
    }

    /// Call it before the faults change, and at the end of the load. Returns the lines that have failed after all.
    pub(crate) fn end_watches(&mut self, service: &Service, view: &View<'_>) -> Vec<Observation> {
        let mut failures = Vec::new();
        for (line, position) in self.watched.drain(..) {
            if let Some(failure) = line.late_failure(service, view) {
                self.results[position] = failure.clone();
                failures.push(failure);
            }
        }
        failures
    }
}
