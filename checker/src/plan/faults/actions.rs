//! Turns the stored steps of a plan into the ordered list that the executor performs, with all its waits.

use std::ops::Range;

use quorate_harness::faults::Action::{self, At, Await, SetClock};
use quorate_harness::faults::{Directive, FaultRequest, Schedule, Step, Wait};
use quorate_systems::described::Source;

use super::{Drawn, FaultSource, Faults, SearchSeed};
use crate::plan::Plan;

impl Plan {
    /// The actions until the time limit.
    pub(crate) fn actions(&self) -> Vec<Action> {
        let mut actions = vec![SetClock(0)];
        actions.extend(match &self.faults.source {
            FaultSource::Drawn(drawn) => self.drawn_actions(drawn),
            FaultSource::Written(written) => self.written_actions(&written.directives),
            FaultSource::Search(search) => self.storm_actions(search),
        });
        actions.push(At(self.load.time_limit_ms));
        actions
    }

    /// Whether the user's commands must pause for each fault.
    pub(crate) fn pauses_commands(&self) -> bool {
        self.target.description().is_some_and(Source::delays_faults)
    }

    /// The next fault could cure a node that is stuck, so the system must recover before and after a targeted one.
    fn drawn_actions(&self, drawn: &Drawn) -> Vec<Action> {
        let is_targeted = |step: &Step| {
            drawn.targeted_ms.contains(&step.at_ms)
                || step.fault.names_role()
                || self.faults.is_in_sweep(step)
        };
        let finds_leader = self.target.profile().finds_leader;

        let mut actions = Vec::new();
        for round in self.faults.rounds(|one, next| !is_targeted(one) && !is_targeted(next)) {
            let step = &self.faults.schedule.steps[round.start];
            let mut waits = Vec::new();
            if round.start > 0 || is_targeted(step) {
                waits.push(Await(Wait::Recovery));
            }
            // A fault that tests a claim was aimed at its node.
            if is_targeted(step)
                && !step.awaits_progress
                && finds_leader
                && self.faults.spares_leader(step)
            {
                waits.push(Action::SpareLeader);
            }
            actions.extend(self.round_after(&waits, round));
        }
        actions
    }

    /// Every node must serve again between two storms.
    fn storm_actions(&self, search: &SearchSeed) -> Vec<Action> {
        let is_calm_between = |one: &Step, next: &Step| {
            search.calms_ms.iter().any(|ms| one.at_ms < *ms && *ms <= next.at_ms)
        };
        let watch = Vec::from_iter(self.faults.has_storm().then_some(Await(Wait::MessagesWatched)));

        let mut actions = watch.clone();
        for round in self.faults.rounds(|one, next| !is_calm_between(one, next)) {
            let mut waits = Vec::new();
            if round.start > 0 {
                waits.push(Await(Wait::Calm));
                waits.extend_from_slice(&watch);
            }
            let end_ms =
                self.faults.schedule.steps[round.clone()].iter().map(|step| step.heal_ms).max();
            actions.extend(self.round_after(&waits, round));
            actions.extend(end_ms.map(SetClock));
        }
        actions
    }

    fn written_actions(&self, directives: &[Directive]) -> Vec<Action> {
        let schedule = &self.faults.schedule;
        let times_ms = schedule.steps.iter().map(|step| step.at_ms);
        let Some(first_ms) =
            times_ms.chain(directives.iter().map(|directive| directive.at_ms)).min()
        else {
            return Vec::new();
        };
        let mut actions = vec![At(first_ms), Await(Wait::Service), SetClock(first_ms)];
        actions.extend(self.faults.round(
            self.pauses_commands(),
            schedule,
            0..schedule.steps.len(),
            directives,
        ));
        actions.push(SetClock(schedule.last_line_ms(directives)));
        actions
    }

    /// The actions of these steps, which start at their time and after `waits`.
    fn round_after(&self, waits: &[Action], steps: Range<usize>) -> Vec<Action> {
        let schedule = &self.faults.schedule;
        let first = &schedule.steps[steps.start];
        let mut actions = Vec::new();
        if self.faults.is_in_sweep(first) {
            actions.push(Await(Wait::TimeForSweep));
        }
        actions.push(At(first.at_ms));
        actions.extend_from_slice(waits);
        if steps.start == 0 && self.is_outage(first) {
            actions.push(Await(Wait::IdleLoad));
        }
        actions.push(SetClock(first.at_ms));
        actions.extend(self.faults.round(self.pauses_commands(), schedule, steps, &[]));
        actions
    }
}

impl Faults {
    /// As [`Schedule::round`], but the user's commands pause for each fault if `pauses_commands`.
    pub(crate) fn round(
        &self,
        pauses_commands: bool,
        schedule: &Schedule,
        mut steps: Range<usize>,
        mut directives: &[Directive],
    ) -> Vec<Action> {
        let heal_lines =
            &self.written().map(|written| written.heal_lines.clone()).unwrap_or_default();
        if !pauses_commands {
            return schedule.round(steps, heal_lines, directives);
        }
        let mut take_until = |place: (u64, u32)| {
            let count =
                directives.partition_point(|directive| (directive.at_ms, directive.line) <= place);
            directives.split_off(..count).unwrap_or_default()
        };
        let without_faults =
            |directives: &[Directive]| match (directives.first(), directives.last()) {
                (Some(first), Some(last)) => [
                    vec![At(first.at_ms)],
                    schedule.round(0..0, heal_lines, directives),
                    vec![SetClock(last.end_ms())],
                ]
                .concat(),
                _ => Vec::new(),
            };

        let mut actions = Vec::new();
        while let Some(first) = steps.next() {
            let Step { at_ms, line, .. } = schedule.steps[first];
            actions.extend(without_faults(take_until((at_ms, line.map_or(0, |line| line.number)))));
            let mut end = schedule.steps[first].end(heal_lines);
            // Written faults that overlap share one pause.
            while let Some(step) = schedule.steps[steps.clone()].first()
                && step.line.is_some_and(|line| (step.at_ms, line.number) < end)
            {
                end = end.max(step.end(heal_lines));
                steps.start += 1;
            }
            actions.extend([At(at_ms), Await(Wait::CommandsPaused)]);
            actions.extend(schedule.round(first..steps.start, heal_lines, take_until(end)));
            actions.extend([SetClock(end.0), Await(Wait::CommandsResumed)]);
        }
        actions.extend(without_faults(directives));
        actions
    }

    /// Whether a targeted fault of one node must hit a follower, if the leader is known. That has a fault of its own.
    pub(crate) fn spares_leader(&self, step: &Step) -> bool {
        let kind = step.fault.kind();
        self.requests_of(kind).iter().all(|request| request.aim.is_none())
            && FaultRequest::of_one_node(kind, false).is_met_by(&step.fault)
    }

    pub(crate) fn is_in_sweep(&self, step: &Step) -> bool {
        self.sweep_from_ms.is_some_and(|from_ms| step.at_ms >= from_ms)
    }

    /// The positions of the steps of each round. Its steps have no wait for the system between them.
    fn rounds(
        &self,
        share_round: impl FnMut(&Step, &Step) -> bool,
    ) -> impl Iterator<Item = Range<usize>> {
        self.schedule.steps.chunk_by(share_round).scan(0, |end, round| {
            *end += round.len();
            Some(*end - round.len()..*end)
        })
    }
}
