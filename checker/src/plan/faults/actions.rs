//! Turns the stored steps of a plan into the ordered list that the executor performs, with all its waits.

use std::ops::Range;

use quorate_harness::internal::faults::Action::{At, Await, SetClock};
use quorate_harness::internal::faults::{Action, Directive, FaultRequest, Schedule, Step, Wait};
use quorate_systems::described::Source;

use crate::plan::Plan;

impl Plan {
    /// The actions until the time limit.
    pub(crate) fn actions(&self) -> Vec<Action> {
        if self.has_written_schedule {
            return self.written_actions();
        }
        let mut actions = vec![SetClock(0)];
        let mut first = 0;
        for round in self.schedule.steps.chunk_by(|one, next| self.share_round(one, next)) {
            let step = &round[0];
            if self.has_storm() && first == 0 {
                actions.push(Await(Wait::MessagesWatched));
            }
            if self.is_in_sweep(step) {
                actions.push(Await(Wait::TimeForSweep));
            }
            actions.push(At(step.at_ms));
            actions.extend(self.waits_before(step, first == 0));
            if first == 0 && self.is_outage(step) {
                actions.push(Await(Wait::IdleLoad));
            }

            actions.push(SetClock(step.at_ms));
            actions.extend(self.round(&self.schedule, first..first + round.len(), &[]));
            if self.search.is_some() {
                actions.extend(round.iter().map(|step| step.heal_ms).max().map(SetClock));
            }
            first += round.len();
        }
        actions.push(At(self.time_limit_ms));
        actions
    }

    fn written_actions(&self) -> Vec<Action> {
        let Plan { schedule, directives, .. } = self;
        let mut actions = vec![SetClock(0)];
        let times_ms = schedule.steps.iter().map(|step| step.at_ms);
        if let Some(first_ms) =
            times_ms.chain(directives.iter().map(|directive| directive.at_ms)).min()
        {
            actions.extend([At(first_ms), Await(Wait::Service), SetClock(first_ms)]);
            actions.extend(self.round(schedule, 0..schedule.steps.len(), directives));
            actions.push(SetClock(schedule.last_line_ms(directives)));
        }
        actions.push(At(self.time_limit_ms));
        actions
    }

    /// As [`Schedule::round`], but the user's commands pause for each fault if they must.
    pub(crate) fn round(
        &self,
        schedule: &Schedule,
        mut steps: Range<usize>,
        mut directives: &[Directive],
    ) -> Vec<Action> {
        if !self.system.as_ref().is_some_and(Source::delays_faults) {
            return schedule.round(steps, &self.heal_lines, directives);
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
                    schedule.round(0..0, &self.heal_lines, directives),
                    vec![SetClock(last.end_ms())],
                ]
                .concat(),
                _ => Vec::new(),
            };

        let mut actions = Vec::new();
        while let Some(first) = steps.next() {
            let Step { at_ms, line, .. } = schedule.steps[first];
            actions.extend(without_faults(take_until((at_ms, line.map_or(0, |line| line.number)))));
            let mut end = schedule.steps[first].end(&self.heal_lines);
            // Written faults that overlap share one pause.
            while let Some(step) = schedule.steps[steps.clone()].first()
                && step.line.is_some_and(|line| (step.at_ms, line.number) < end)
            {
                end = end.max(step.end(&self.heal_lines));
                steps.start += 1;
            }
            actions.extend([At(at_ms), Await(Wait::CommandsPaused)]);
            actions.extend(schedule.round(first..steps.start, &self.heal_lines, take_until(end)));
            actions.extend([SetClock(end.0), Await(Wait::CommandsResumed)]);
        }
        actions.extend(without_faults(directives));
        actions
    }

    /// Whether a targeted fault of one node must hit a follower. The leader has a fault of its own.
    pub(crate) fn spares_leader(&self, step: &Step) -> bool {
        let kind = step.fault.kind();
        self.profile().finds_leader
            && self.requests_of(kind).iter().all(|request| request.aim.is_none())
            && FaultRequest::of_one_node(kind, false).is_met_by(&step.fault)
    }

    /// Whether a step of `checker run` waits until the system has recovered.
    pub(crate) fn is_targeted(&self, step: &Step) -> bool {
        self.targeted_ms.contains(&step.at_ms) || step.fault.names_role() || self.is_in_sweep(step)
    }

    fn is_in_sweep(&self, step: &Step) -> bool {
        self.sweep_from_ms.is_some_and(|from_ms| step.at_ms >= from_ms)
    }

    /// Whether two consecutive steps have no wait for the system between them.
    fn share_round(&self, one: &Step, next: &Step) -> bool {
        match &self.search {
            Some(search) => !search.calms_ms.iter().any(|ms| one.at_ms < *ms && *ms <= next.at_ms),
            None => !(self.is_targeted(one) || self.is_targeted(next)),
        }
    }

    /// The next fault could cure a node that is stuck, so the system must recover between two rounds.
    fn waits_before(&self, step: &Step, is_first: bool) -> Vec<Action> {
        let is_targeted = self.search.is_none() && self.is_targeted(step);
        match self.search {
            _ if is_first && !is_targeted => Vec::new(),
            Some(_) if self.has_storm() => vec![Await(Wait::Calm), Await(Wait::MessagesWatched)],
            Some(_) => vec![Await(Wait::Calm)],
            // A fault that tests a claim was aimed at its node.
            None if is_targeted && !step.awaits_progress && self.spares_leader(step) => {
                vec![Await(Wait::Recovery), Action::SpareLeader]
            }
            None => vec![Await(Wait::Recovery)],
        }
    }
}
