//! Gives the tests of copies their share of a search's time, and confirms their hints with real crashes.

use std::collections::BTreeMap;
use std::sync::{Mutex, Once};
use std::time::{Duration, Instant};

use quorate_lab::internal::lock::lock;
use quorate_terminal::printable::printable;

use crate::campaign::row::State;
use crate::campaign::worker::{self, SeedResult};
use crate::plan::{Derived, Plan};
use crate::run::{CopyReport, CopyRequest, Hint, RunOptions};
use crate::stdio;

/// The most time of all tests, as a share of that of the seeds, beyond a first credit. False hints count against it.
const SHARE: f64 = 0.3;
const FIRST_CREDIT: Duration = Duration::from_secs(4);

/// The part of that for calls that are frequent, or were tested before. The copy of a single node shows more: also lost writes.
const REPEATED_SHARE: f64 = 0.08;
const REPEATED_SHARE_ALONE: f64 = 0.2;

/// The most time that is saved for new crash points.
const CREDIT_MAX: Duration = Duration::from_secs(20);

/// Each false hint halves the shares. This many in a row end the tests.
const FALSE_HINTS_MAX: i32 = 4;

/// The most states that are remembered.
const STATES_MAX: usize = 20_000;

/// The tests of copies in one search.
pub(in crate::campaign) struct Copies {
    account: Mutex<Account>,
    warning_of_unused_disks: Once,
}

struct Account {
    tested: CopyRequest,
    /// The seconds that are left. Negative after a slow start or a false hint.
    credit_s: f64,
    /// Since the latest true hint.
    false_hints: i32,
    /// The runs for the hints that are still to be confirmed.
    confirmations: Vec<Plan>,
}

impl Copies {
    pub fn new() -> Copies {
        Copies { account: Mutex::new(Account::new()), warning_of_unused_disks: Once::new() }
    }

    /// What the run of a seed is to test; `None` if no time is left.
    pub fn request(&self, plan: &Plan) -> Option<CopyRequest> {
        lock(&self.account).request(plan.nodes)
    }

    /// A run that takes the place of the next seed. Each seed has one verdict, so it confirms only its first hint itself.
    pub fn take_confirmation(&self) -> Option<Plan> {
        lock(&self.account).confirmations.pop()
    }

    /// Learns from a seed that took `time`. If a real crash confirms its hint, that run replaces the seed's.
    pub fn conclude(
        &self,
        plan: &Plan,
        result: &mut SeedResult,
        time: Duration,
        options: &RunOptions,
    ) {
        if result.copies.is_some() && result.crash_points.is_empty() {
            self.warning_of_unused_disks.call_once(|| stdio::print_error(
                "no copies of disks to test: no node has changed its working directory; let the nodes keep their files there",
            ));
        }
        let mut report = result.copies.take().unwrap_or_default();
        let mut hints = std::mem::take(&mut report.hints);
        lock(&self.account).add(report, time);

        let State::Finished(seed) = &result.state else { return };
        if hints.is_empty() || seed.verdict.is_accusation() || options.interrupts.received() {
            return;
        }
        let hint = hints.remove(0);
        lock(&self.account).postpone(plan, hints);

        let started = Instant::now();
        let plan = plan.derive(Derived::Confirmation(hint.crash.clone()));
        // The end of the time must not discard a finding.
        let options = RunOptions { deadline: None, is_quiet: true, ..options.clone() };
        match worker::run_here(&plan, &options).state {
            State::Finished(run) if run.verdict.is_accusation() => {
                seed.remove();
                result.state = State::Finished(run);
                return lock(&self.account).confirm(hint);
            }
            State::Finished(run) => run.remove(),
            State::NotRun => return,
            State::Failed { .. } => {}
        }
        if let Some(coverage) = &mut result.coverage {
            coverage.false_hints += 1;
        }
        lock(&self.account).refute(hint, started.elapsed());
    }
}

impl Account {
    fn new() -> Account {
        Account {
            tested: CopyRequest::default(),
            credit_s: FIRST_CREDIT.as_secs_f64(),
            false_hints: 0,
            confirmations: Vec::new(),
        }
    }

    fn request(&self, nodes: u16) -> Option<CopyRequest> {
        if self.credit_s < 0.0 || self.false_hints >= FALSE_HINTS_MAX {
            return None;
        }
        Some(CopyRequest {
            time_for_new: Duration::from_secs_f64(self.credit_s),
            share: self.reduced(if nodes == 1 { REPEATED_SHARE_ALONE } else { REPEATED_SHARE }),
            ..self.tested.clone()
        })
    }

    /// `time`: that of the seed with its tests.
    fn add(&mut self, report: CopyReport, time: Duration) {
        let earned_s = time.saturating_sub(report.time).as_secs_f64() * self.reduced(SHARE);
        self.credit_s =
            CREDIT_MAX.as_secs_f64().min(self.credit_s + earned_s - report.time.as_secs_f64());

        let tested = &mut self.tested;
        for (point, count) in report.tests {
            *tested.tests.entry(point).or_default() += count;
        }
        if tested.tested_states.len() < STATES_MAX {
            tested.tested_states.extend(report.tested_states);
        }

        let mut nodes_by_cause: BTreeMap<String, String> = BTreeMap::new();
        for (node, cause) in report.obstacles {
            if tested.omitted_nodes.insert(node) {
                *nodes_by_cause.entry(cause).or_default() += &format!(" n{node}");
            }
        }
        for (cause, nodes) in nodes_by_cause {
            stdio::print_error(format_args!(
                "leaving out copies of disks at{nodes}: {}",
                printable(&cause)
            ));
        }
    }

    fn postpone(&mut self, plan: &Plan, hints: Vec<Hint>) {
        for hint in hints {
            self.tested.hinted_points.insert(hint.point);
            self.confirmations.push(plan.derive(Derived::Confirmation(hint.crash)));
        }
    }

    fn confirm(&mut self, hint: Hint) {
        self.tested.known_symptoms.insert(hint.symptom);
        self.false_hints = 0;
    }

    fn refute(&mut self, hint: Hint, time: Duration) {
        self.credit_s -= time.as_secs_f64();
        self.false_hints += 1;
        if self.false_hints == FALSE_HINTS_MAX {
            stdio::print_error(format_args!(
                "leaving out copies of disks: real crashes did not confirm {FALSE_HINTS_MAX} of their failures, such as \"{}\"; the system may keep data elsewhere, or not repeat",
                printable(&hint.symptom)
            ));
        }
        self.tested.hinted_points.insert(hint.point);
    }

    fn reduced(&self, share: f64) -> f64 {
        share * 0.5_f64.powi(self.false_hints)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The seconds of tests in 1,000 seeds of one second, if each test takes ten.
    fn seconds_of_slow_tests(false_hints: i32) -> u64 {
        let mut account = Account { false_hints, ..Account::new() };
        let mut sum_s = 0;
        for _ in 0..1_000 {
            let time = Duration::from_secs(if account.request(3).is_some() { 10 } else { 0 });
            account
                .add(CopyReport { time, ..CopyReport::default() }, time + Duration::from_secs(1));
            sum_s += time.as_secs();
        }
        sum_s
    }

    #[test]
    fn share_is_bounded_and_shrinks_with_false_hints() {
        assert_eq!([0, 1, FALSE_HINTS_MAX].map(seconds_of_slow_tests), [310, 160, 0]);
    }
}
