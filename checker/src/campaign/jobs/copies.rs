//! Gives the tests of copies their share of a search's time, and confirms their hints with real crashes.
//!
//! These tests add up to about a third to the time of the seeds. If real crashes do not confirm
//! their hints, the search tests fewer, and soon none. The real crash ends the load, and its run is
//! shrunk as any other.
//!
//! In `test.json`, `search.copied_crashes` lists the crashes that a seed tests. In the run with the
//! real crash, `final_crash` has the node, the kind of fault, and the class and number of the call.

use std::collections::BTreeMap;
use std::sync::{Mutex, Once};
use std::time::{Duration, Instant};

use quorate_lab::lock::lock;
use quorate_terminal::printable::printable;
use quorate_terminal::stdio;

use crate::campaign::execute::worker;
use crate::campaign::execute::worker::SeedResult;
use crate::campaign::results::row::{Finished, State};
use crate::exit_code::Verdict;
use crate::plan::{Crash, Derived, Plan};
use crate::run::{CopyReport, CopyRequest, Hint, RunOptions};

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
pub(super) struct Copies {
    account: Mutex<Account>,
    stops_at_first: bool,
    warning_of_unused_disks: Once,
}

struct Account {
    tested: CopyRequest,
    /// The seconds that are left. Negative after a slow start or a false hint.
    credit_s: f64,
    /// Since the latest true hint.
    false_hints: i32,
}

impl Copies {
    pub(super) fn new(stops_at_first: bool) -> Copies {
        Copies {
            stops_at_first,
            account: Mutex::new(Account::new()),
            warning_of_unused_disks: Once::new(),
        }
    }

    /// What the run of a seed is to test; `None` if it has no copies, or no time is left.
    pub(super) fn request(&self, plan: &Plan) -> Option<CopyRequest> {
        if plan.faults.copied_crashes().is_empty() {
            return None;
        }
        lock(&self.account).request(plan.target.nodes)
    }

    /// Whether a seed can test none of its copies.
    pub(crate) fn have_ended(&self, plan: &Plan) -> bool {
        let account = lock(&self.account);
        let is_omitted = |crash: &Crash| account.tested.omitted_nodes.contains(&crash.node);
        account.has_too_many_false_hints() || plan.faults.copied_crashes().iter().all(is_omitted)
    }

    /// Learns from a seed that took `time`, and confirms its hints. The first run that accuses replaces that of the seed.
    /// Returns the further ones.
    pub(crate) fn conclude(
        &self,
        plan: &Plan,
        result: &mut SeedResult,
        time: Duration,
        options: &RunOptions,
    ) -> Vec<Finished> {
        if result.copies.is_some() && result.crash_points.is_empty() {
            self.warning_of_unused_disks.call_once(|| stdio::print_error(
            "no copies of disks to test: no node has written to its working directory; let the nodes keep their files there",
        ));
        }
        let mut report = result.copies.take().unwrap_or_default();
        let hints = std::mem::take(&mut report.hints);
        lock(&self.account).add(report, time);

        let mut findings = Vec::new();
        let (State::Finished(seed), Some(coverage)) = (&mut result.state, &mut result.coverage)
        else {
            return findings;
        };
        for hint in hints {
            let has_enough = seed.verdict.is_accusation()
                && !seed.is_accepted
                && (self.stops_at_first || options.is_late());
            if has_enough
                || options.interrupts.received()
                || lock(&self.account).has_too_many_false_hints()
            {
                break;
            }
            if lock(&self.account).tested.is_known(&hint) {
                continue;
            }

            let started = Instant::now();
            let Some(run) = confirm(plan, &hint, options) else {
                coverage.false_hints += 1;
                lock(&self.account).refute(hint, started.elapsed());
                continue;
            };
            lock(&self.account).confirm(hint);
            if seed.verdict.is_accusation() {
                findings.push(run);
            } else {
                std::mem::replace(seed, run).remove();
            }
        }
        findings
    }
}

/// Repeats a seed with a real crash. Returns that run if it accuses.
fn confirm(plan: &Plan, hint: &Hint, options: &RunOptions) -> Option<Finished> {
    let plan = plan.derive(Derived::Confirmation(hint.crash.clone()));
    // The end of the time must not discard a finding.
    let options = RunOptions { deadline: None, is_quiet: true, ..options.clone() };
    let cause = match worker::run_here(&plan, &options).state {
        State::Finished(run) if run.verdict.is_accusation() => return Some(run),
        State::Finished(run) if run.verdict == Verdict::Valid || run.lacks_only_coverage => {
            run.remove();
            return None;
        }
        State::Finished(run) => {
            format!("was {}; see {}", run.verdict.name(), run.dir.path().display())
        }
        State::Failed { error, .. } => format!("failed: {error}"),
        State::NotRun => return None,
    };
    stdio::print_error(printable(&format!(
        "seed {}: a copy of a disk showed \"{}\", and the run with a real crash {cause}",
        plan.seed, hint.symptom
    )));
    None
}

impl Account {
    fn new() -> Account {
        Account {
            tested: CopyRequest::default(),
            credit_s: FIRST_CREDIT.as_secs_f64(),
            false_hints: 0,
        }
    }

    fn request(&self, nodes: u16) -> Option<CopyRequest> {
        if self.credit_s < 0.0 || self.has_too_many_false_hints() {
            return None;
        }
        Some(CopyRequest {
            share_for_new: self.reduced(SHARE),
            credit: Duration::from_secs_f64(self.credit_s),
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

    fn confirm(&mut self, hint: Hint) {
        self.tested.known_symptoms.insert((hint.crash.crash.kind, hint.symptom));
        self.false_hints = 0;
    }

    fn refute(&mut self, hint: Hint, time: Duration) {
        self.credit_s -= time.as_secs_f64();
        self.false_hints += 1;
        if self.false_hints == 1 {
            stdio::print_error(format_args!(
                "copies of disks get less time: one showed \"{}\", but a real crash did not",
                printable(&hint.symptom)
            ));
        } else if self.false_hints == FALSE_HINTS_MAX {
            stdio::print_error(format_args!(
                "leaving out copies of disks: real crashes did not confirm {FALSE_HINTS_MAX} of their failures, such as \"{}\"; the system may keep data elsewhere, or not repeat",
                printable(&hint.symptom)
            ));
        }
        self.tested.failed_points.insert(hint.point);
    }

    fn has_too_many_false_hints(&self) -> bool {
        self.false_hints >= FALSE_HINTS_MAX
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
