//! Turns the stored steps of a plan into the ordered list that the executor performs, with all its waits.

use std::ops::Range;

use super::Plan;
use crate::described::Source;
use crate::faults::Action::{self, At, Await, SetClock};
use crate::faults::{FaultRequest, Schedule, Step, Wait};

impl Plan {
    /// The actions until the time limit.
    pub(crate) fn actions(&self) -> Vec<Action> {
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
            actions.extend(self.round(&self.schedule, first..first + round.len()));
            if self.search.is_some() || self.has_written_schedule {
                actions.extend(round.iter().map(|step| step.heal_ms).max().map(SetClock));
            }
            first += round.len();
        }
        actions.push(At(self.time_limit_ms));
        actions
    }

    /// As [`Schedule::round`], but the user's commands pause for each fault if they must.
    pub(crate) fn round(&self, schedule: &Schedule, mut steps: Range<usize>) -> Vec<Action> {
        if !self.system.as_ref().is_some_and(Source::delays_faults) {
            return schedule.round(steps, &self.heal_lines);
        }
        let mut actions = Vec::new();
        while let Some(first) = steps.next() {
            let mut end = schedule.steps[first].end(&self.heal_lines);
            // Written faults that overlap share one pause.
            while let Some(step) = schedule.steps[steps.clone()].first()
                && step.line.is_some_and(|line| (step.at_ms, line.number) < end)
            {
                end = end.max(step.end(&self.heal_lines));
                steps.start += 1;
            }
            actions.extend([At(schedule.steps[first].at_ms), Await(Wait::CommandsPaused)]);
            actions.extend(schedule.round(first..steps.start, &self.heal_lines));
            actions.extend([SetClock(end.0), Await(Wait::CommandsResumed)]);
        }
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
    pub(super) fn is_targeted(&self, step: &Step) -> bool {
        self.targeted_ms.contains(&step.at_ms) || step.fault.names_role() || self.is_in_sweep(step)
    }

    fn is_in_sweep(&self, step: &Step) -> bool {
        self.sweep_from_ms.is_some_and(|from_ms| step.at_ms >= from_ms)
    }

    /// Whether two consecutive steps have no wait for the system between them.
    fn share_round(&self, one: &Step, next: &Step) -> bool {
        match &self.search {
            Some(search) => !search.calms_ms.iter().any(|ms| one.at_ms < *ms && *ms <= next.at_ms),
            None => self.has_written_schedule || !(self.is_targeted(one) || self.is_targeted(next)),
        }
    }

    /// The next fault could cure a node that is stuck, so the system must recover between two rounds.
    fn waits_before(&self, step: &Step, is_first: bool) -> Vec<Action> {
        let is_targeted = self.search.is_none() && self.is_targeted(step);
        match self.search {
            _ if self.has_written_schedule => vec![Await(Wait::Service)],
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
