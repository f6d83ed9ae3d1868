//! Runs the plans of the shrinker, and keeps the smallest run that has the cause.

use quorate_terminal::stdio;

use super::{Reproduction, Shrinker, text};
use crate::campaign::execute::{FinishedRun, execute};
use crate::error::Error;
use crate::plan::{Derived, Plan, smaller};
use crate::run::RunOptions;

/// A smaller plan has this much load after the time of the failure.
const LATER_FAILURE_NS_MAX: u64 = smaller::MARGIN_MS * 1_000_000;

impl Shrinker {
    /// Whether one of `tries` runs of a plan shows the violation. It is then the smallest.
    pub(super) fn shows(&mut self, plan: &Plan, tries: u32) -> Result<bool, Error> {
        for number in 1..=tries {
            if self.may_start_run() && self.try_once(plan, number, tries)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    pub(super) fn try_once(&mut self, plan: &Plan, number: u32, tries: u32) -> Result<bool, Error> {
        let plan = plan.derive(Derived::Try { order: u64::from(number - 1) });
        let run = self.execute(plan.clone(), number, tries, false)?;
        self.keep_if_smaller(plan, run, number)
    }

    pub(super) fn may_start_run(&mut self) -> bool {
        let limit = self.time.map(|time| time.mul_f64(self.time_share));
        let is_late = limit.is_some_and(|limit| self.started.elapsed() >= limit);
        self.is_out_of_time |= is_late;
        !is_late && !self.options.interrupts.received()
    }

    pub(super) fn execute(
        &mut self,
        plan: Plan,
        number: u32,
        tries: u32,
        captures: bool,
    ) -> Result<FinishedRun, Error> {
        self.runs += 1;
        let size = text::of_plan(self, &plan);

        let is_quiet = self.smallest.is_some() && self.method.has_quiet_tries;
        let mut run = execute(plan, &RunOptions { captures, is_quiet, ..self.options.clone() })?;
        run.frozen = None;
        if self.prints_runs {
            let verdict = run.results.verdict;
            let is_other = verdict == self.verdict && !self.has_cause(&run);
            let remark = if is_other { ", with another cause" } else { "" };
            stdio::print_error(format_args!(
                "{size}: try {number} of {tries}: {}{remark}",
                verdict.name()
            ));
        }
        Ok(run)
    }

    pub(super) fn has_cause(&self, run: &FinishedRun) -> bool {
        let is_listed = |cause: &Option<String>| {
            cause.as_ref().is_some_and(|cause| {
                self.method.alike_causes.iter().any(|sign| cause.ends_with(sign))
            })
        };
        let is_alike = [&self.cause, &run.cause].into_iter().all(is_listed);
        // The stored run may be of another build, whose lines of source code say nothing.
        let smallest = self.smallest.as_ref().and_then(|known| known.run.results.causes.first());
        let is_same = |name: &String| {
            run.results.causes.first().is_some_and(|cause| match smallest {
                Some(known) => (&known.name, &known.lines) == (&cause.name, &cause.lines),
                None => cause.has_name(name),
            })
        };
        let rule = run.results.findings.first().map(|finding| &finding.rule);
        run.results.verdict == self.verdict
            && (self.rule.is_none() || self.rule.as_ref() == rule)
            && (self.cause.as_ref().is_none_or(is_same) || is_alike)
    }

    /// With fewer faults, clients wait less, so more operations alone do not make a run longer.
    fn is_longer_than_original(&self, run: &FinishedRun) -> bool {
        self.original_length.is_some_and(|(operations, failure_ns)| {
            run.results.totals.invoked > operations
                && run.results.failure_ns() > Some(failure_ns + LATER_FAILURE_NS_MAX)
        })
    }

    /// Makes a run the smallest if it has the cause, or else removes it. Returns whether it has.
    pub(super) fn keep_if_smaller(
        &mut self,
        plan: Plan,
        run: FinishedRun,
        tries: u32,
    ) -> Result<bool, Error> {
        // An interrupted run would not repeat.
        if !self.has_cause(&run) || (run.was_cut_short && self.smallest.is_some()) {
            return discard(run).map(|()| false);
        }
        if self.smallest.is_some() && self.is_longer_than_original(&run) {
            self.has_longer_run = true;
            return discard(run).map(|()| false);
        }
        self.has_longer_run = false;
        // At once, so that even a killed checker leaves its best run.
        run.dir.make_latest(&self.options.store).map_err(Error::io("the store"))?;
        self.cause = run.cause.clone();

        let reproduction = Reproduction { plan, run, tries, times: 1 };
        let faults = reproduction.faults();
        if let Some(larger) = self.smallest.replace(reproduction) {
            if larger.faults() != faults {
                self.needed.clear();
            }
            discard(larger.run)?;
        }
        Ok(true)
    }
}

pub(super) fn discard(run: FinishedRun) -> Result<(), Error> {
    run.dir.remove().map_err(Error::io("the store"))
}
