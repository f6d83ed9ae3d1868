//! Finds a smaller run with the same cause: with fewer faults, clients and late messages, and a shorter load.
//!
//! ```text
//!   replay ─► the last faults ─► any faults ─► load ─► clients ─► late messages ─► replay with a capture
//!                    ▲               │
//!                    └─ if one went ─┘
//! ```
//! Each smaller plan starts from what has happened in the smallest run so far. The first try of a deterministic
//! plan has the order of threads of that run, and so repeats it up to the first change. Further tries have other
//! orders.
//!
//! In real time, chance decides whether a missed write first shows as a stale read or as a lost
//! write, so these count as one cause. A run with fewer faults is rejected if it is longer than the
//! original, both in operations and in the time until it fails.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, Instant};

use quorate_consistency::smallest::smallest;
use quorate_terminal::stdio;

use super::execute::{FinishedRun, execute};
use super::results::row::Finished;
use crate::error::Error;
use crate::exit_code::Verdict;
use crate::plan::{Derived, Plan, smaller};
use crate::run::RunOptions;
use crate::storage::{Calls, Results, RunDir};

mod removals;
mod text;
mod tries;

use removals::Removal;
use tries::discard;

/// The usual number of tries of a plan, and the most for a deterministic plan with many faults.
const TRIES: u32 = 3;
const TRIES_MAX: u32 = 30;

/// After this many runs without a success, only single faults are still tried, with the usual number of tries.
const FRUITLESS_RUNS_MAX: u32 = 100;

/// The share of a limited time that the removal of faults may take.
const FAULTS_SHARE: f64 = 0.8;

/// The most runs that remove the late messages of one fault.
const MESSAGE_RUNS_MAX: u32 = 20;

/// Shrinks the finding in `dir`, and prints the result. Returns the verdict and the directory of
/// the smallest run; vacuous and `None` if no replay had the cause. Call it only from the main
/// thread, because nodes end with the thread that starts them. `tries`: the argument of `--tries`.
pub(crate) fn shrink(
    dir: &Path,
    plan: Plan,
    tries: Option<u32>,
    store: &Path,
) -> Result<(Verdict, Option<RunDir>), Error> {
    let mut shrinker = Shrinker::new(dir, plan, &RunOptions::new(store)?);
    shrinker.stated_tries = tries;
    shrinker.prints_runs = true;

    let (text, verdict, dir) = match shrinker.run()? {
        Some(smallest) => (smallest.text, smallest.verdict, Some(smallest.dir)),
        None => (text::without_violation(&shrinker), Verdict::Vacuous, None),
    };
    stdio::print(text).map_err(Error::io("standard output"))?;
    Ok((verdict, dir))
}

/// As [`shrink`], without output, and for about `time` at most. Returns the smallest run.
pub(super) fn shrink_finding(
    dir: &Path,
    plan: Plan,
    time: Duration,
    options: &RunOptions,
) -> Result<Option<Finished>, Error> {
    Shrinker { time: Some(time), ..Shrinker::new(dir, plan, options) }.run()
}

/// How far the shrinker can go in the time of its run.
#[derive(Clone, Copy)]
struct Method {
    /// Replays the original run. Returns whether the violation has shown again.
    replay: fn(&mut Shrinker, &Plan, u32) -> Result<bool, Error>,
    /// The most tries of a plan with many faults.
    tries_max: u32,
    /// Whether a plan without its last faults needs to be aimed at the crash points of the earlier run.
    aims_prefixes: bool,
    /// Whether the load before the first fault can be left out.
    trims_start: bool,
    /// The ends of causes that count as one cause.
    alike_causes: &'static [&'static str],
    /// Whether the tries print nothing of their own.
    has_quiet_tries: bool,
    /// The stages after the load was shortened, and those at the end.
    after_load: &'static [Stage],
    last: &'static [Stage],
}

type Stage = fn(&mut Shrinker) -> Result<(), Error>;

/// A replay keeps the times of its operations, so its start and its clients must stay.
const IN_REAL_TIME: Method = Method {
    replay: Shrinker::shows,
    tries_max: TRIES,
    aims_prefixes: true,
    trims_start: false,
    // Chance decides which of these violations a missed write causes first.
    alike_causes: &[" lost-data", " stale-read", " went-back", " double-cas", " interleaved"],
    has_quiet_tries: false,
    after_load: &[],
    last: &[Shrinker::count_again],
};

const IN_VIRTUAL_TIME: Method = Method {
    replay: Shrinker::repeat_original,
    tries_max: TRIES_MAX,
    aims_prefixes: false,
    trims_start: true,
    alike_causes: &[],
    has_quiet_tries: true,
    after_load: &[Shrinker::remove_clients],
    last: &[
        Shrinker::remove_late_messages,
        Shrinker::remove_final_crash,
        Shrinker::replay_smallest,
    ],
};

struct Shrinker {
    original: Plan,
    method: Method,
    verdict: Verdict,
    /// If an earlier release has stored the run, only the rule is known until the first replay.
    rule: Option<String>,
    cause: Option<String>,
    options: RunOptions,
    stated_tries: Option<u32>,
    prints_runs: bool,
    started: Instant,
    /// The time after which no try starts, and the share of it that the current stage may reach.
    time: Option<Duration>,
    time_share: f64,
    /// Whether a try was left out for lack of time.
    is_out_of_time: bool,
    /// Whether [`MESSAGE_RUNS_MAX`] has left out a try.
    has_untried_messages: bool,
    /// Numbers of the runs so far, and of the faults that have started in the original run.
    runs: u32,
    original_faults: usize,
    /// The operations of the original run, and the time of its failure.
    original_length: Option<(u64, u64)>,
    /// Whether a try has had the cause, but was longer than that. No fault is then known to be needed.
    has_longer_run: bool,
    smallest: Option<Reproduction>,
    /// The faults of that run without which all tries have failed, each with the number of these.
    needed: BTreeMap<usize, u32>,
}

/// A plan that showed the violation in `times` of `tries` runs, and one of these runs.
struct Reproduction {
    plan: Plan,
    run: FinishedRun,
    tries: u32,
    times: u32,
}

impl Reproduction {
    /// The number of its faults, without a final crash.
    fn faults(&self) -> usize {
        self.run.load.steps.len()
    }

    /// The time of its violation in the history.
    fn shows_at_ns(&self) -> u64 {
        self.run.results.failure_ns().unwrap_or(u64::MAX)
    }

    /// The plan of what has happened until its violation.
    fn until_violation(&self) -> Plan {
        let mut plan = smaller::as_happened(&self.plan, &self.run.load.steps);
        let starts_ns = self.run.load.faults.iter().map(|fault| fault.record.started);
        smaller::end_after(&mut plan, starts_ns, self.shows_at_ns());
        plan
    }

    fn with_crash_points(&self, plan: Plan) -> Plan {
        let hits = &self.run.disks.hits;
        if hits.is_empty() { plan } else { plan.with_crash_points(Some(hits.clone())) }
    }
}

impl Shrinker {
    fn new(dir: &Path, original: Plan, options: &RunOptions) -> Shrinker {
        let stored = Results::read(dir).ok().filter(|results| results.verdict.is_accusation());
        Shrinker {
            method: if original.time.is_virtual() { IN_VIRTUAL_TIME } else { IN_REAL_TIME },
            original,
            verdict: stored.as_ref().map_or(Verdict::Invalid, |results| results.verdict),
            rule: stored.as_ref().and_then(|results| Some(results.findings.first()?.rule.clone())),
            original_faults: stored.as_ref().map_or(0, |results| results.faults.len()),
            original_length: stored
                .as_ref()
                .and_then(|results| Some((results.totals.invoked, results.failure_ns()?))),
            has_longer_run: false,
            cause: stored.and_then(|results| Some(results.causes.first()?.name.clone())),
            options: options.clone(),
            stated_tries: None,
            prints_runs: false,
            started: Instant::now(),
            time: None,
            time_share: 1.0,
            is_out_of_time: false,
            has_untried_messages: false,
            runs: 0,
            smallest: None,
            needed: BTreeMap::new(),
        }
    }

    /// Returns the smallest run, which has become the latest of the store.
    fn run(&mut self) -> Result<Option<Finished>, Error> {
        // An error, such as a full disk, must not discard earlier results.
        let shrunk = self.shrink();
        let Some(smallest) = &self.smallest else { return shrunk.map(|()| None) };
        if let Err(error) = shrunk
            && !self.options.interrupts.received()
        {
            stdio::print_error(format_args!("checker: the shrinking ends early: {error}"));
        }
        Ok(Some(Finished { text: text::of_result(self), ..Finished::of(&smallest.run) }))
    }

    fn shrink(&mut self) -> Result<(), Error> {
        let original = self.original.clone();
        if !(self.method.replay)(self, &original, self.stated_tries.unwrap_or(TRIES))? {
            return Ok(());
        }
        // A replay in real time ends at its first violation, and so may have fewer faults.
        self.original_faults = self.original_faults.max(self.smallest().faults());
        loop {
            self.time_share = FAULTS_SHARE;
            self.remove_last_faults()?;
            if self.remove_faults()? {
                continue;
            }

            self.time_share = 1.0;
            let faults = self.smallest().faults();
            self.shorten()?;
            self.method.after_load.iter().try_for_each(|stage| stage(self))?;
            if self.smallest().faults() == faults {
                break;
            }
        }

        self.method.last.iter().try_for_each(|stage| stage(self))
    }

    fn smallest(&self) -> &Reproduction {
        self.smallest.as_ref().expect("the replay has shown the violation")
    }

    /// Replays a deterministic run exactly, and then with other orders. Returns whether the violation has shown again.
    fn repeat_original(&mut self, plan: &Plan, tries: u32) -> Result<bool, Error> {
        // This replay may stay the smallest run, so it has a capture.
        let run = self.execute(plan.clone(), 1, tries, true)?;
        if self.keep_if_smaller(plan.clone(), run, 1)? {
            return Ok(true);
        }
        for number in 2..=tries {
            if self.may_start_run() && self.try_once(plan, number, tries)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Removes the faults after the violation, and then ever more of those before it. Damage that earlier faults
    /// have done recurs in a deterministic run, so one try suffices.
    fn remove_last_faults(&mut self) -> Result<(), Error> {
        let mut step = 1;
        let mut kept_min = 0;
        loop {
            let smallest = self.smallest();
            let all = smallest.faults();
            let records = &smallest.run.results.faults;
            let earlier = records.partition_point(|fault| fault.started <= smallest.shows_at_ns());

            // The steps grow until a try fails. A bisection follows.
            let kept = all.saturating_sub(step).max((kept_min + all) / 2).min(earlier);
            if kept >= all || kept < kept_min {
                return Ok(());
            }
            let mut plan =
                smaller::without(&smallest.until_violation(), &Vec::from_iter(kept..all));
            if kept < earlier {
                smaller::trim_end(&mut plan);
                step *= 2;
            }
            if self.method.aims_prefixes {
                plan = smallest.with_crash_points(plan);
            }
            if !self.shows(&plan, 1)? {
                kept_min = kept + 1;
            }
        }
    }

    /// Tries removals, the most promising first, until one succeeds. Returns whether one has.
    fn remove_faults(&mut self) -> Result<bool, Error> {
        let smallest = self.smallest();
        let records = &smallest.run.results.faults;
        let idle = (0..records.len()).filter(|number| records[*number].affected == 0).collect();
        let plan = smallest.with_crash_points(smallest.until_violation());
        let mut removals = removals::of(&plan, idle, self.method.trims_start);

        let fruitless_from = self.runs + FRUITLESS_RUNS_MAX;
        while self.may_start_run() {
            let is_fruitless = self.runs >= fruitless_from;
            if is_fruitless {
                removals.retain(|removal| removal.removed.len() == 1);
            }
            let numbers = 0..removals.len();
            let next = numbers.min_by(|a, b| removals[*a].cost().total_cmp(&removals[*b].cost()));
            let Some(next) = next else { break };

            let removal = &mut removals[next];
            let tries = match self.stated_tries {
                Some(tries) => tries,
                None if is_fruitless => TRIES,
                None => self
                    .method
                    .tries_max
                    .min(TRIES * (removal.plan.faults.schedule.faults().count() as u32 + 1)),
            };
            if removal.tries < tries {
                removal.tries += 1;
                if self.try_once(&removal.plan, removal.tries, tries)? {
                    return Ok(true);
                }
            }
            if removal.tries < tries || self.options.interrupts.received() {
                continue;
            }

            let Removal { removed, tries, .. } = removals.swap_remove(next);
            if !self.has_longer_run
                && removed.len() == 1
                && removals.iter().all(|other| other.removed != removed)
            {
                self.needed.insert(removed[0], tries);
            }
        }
        Ok(false)
    }

    /// Leaves out the load after the last fault, or else that after the violation, and the load before the first fault.
    fn shorten(&mut self) -> Result<(), Error> {
        let mut trims: Vec<fn(&mut Plan)> = vec![smaller::trim_end, |_| {}];
        if self.method.trims_start {
            trims.push(smaller::trim_start);
        }
        for trim in trims {
            let smallest = self.smallest();
            let mut plan = smallest.with_crash_points(smallest.until_violation());
            trim(&mut plan);
            if 10 * smaller::duration_ms(&plan) < 9 * smaller::duration_ms(&smallest.plan) {
                self.shows(&plan, self.stated_tries.unwrap_or(TRIES))?;
            }
        }
        Ok(())
    }

    /// Halves the clients, and then removes one at a time, while the violation shows.
    fn remove_clients(&mut self) -> Result<(), Error> {
        let halve = |count: usize| count.div_ceil(2);
        let remove_one = |count: usize| count - 1;
        for reduce in [halve, remove_one] {
            while self.smallest().plan.load.concurrency > 1 {
                let smallest = self.smallest();
                let plan = smallest.with_crash_points(smallest.until_violation());
                let plan = smaller::with_clients(plan, reduce(smallest.plan.load.concurrency));
                if !self.shows(&plan, self.stated_tries.unwrap_or(TRIES))? {
                    break;
                }
            }
        }
        Ok(())
    }

    /// Removes single late messages and copies, the last ones first. Their numbers hold only for one order of
    /// threads and one set of clients, so this stage comes last, and has one try for each plan.
    fn remove_late_messages(&mut self) -> Result<(), Error> {
        for (position, count) in
            self.smallest().run.load.late_messages.clone().into_iter().enumerate()
        {
            let base = self.smallest().until_violation();
            let steps = base.faults.schedule.steps.iter().enumerate();
            let mut background = steps.filter(|(_, step)| smaller::is_background(step));
            let Some((at, step)) = background.nth(position) else { break };

            let mut numbers = step.fault.only_messages().unwrap_or_else(|| (0..count).collect());
            numbers.reverse();
            let runs_max = self.runs + MESSAGE_RUNS_MAX;
            smallest(numbers, &mut |kept| {
                if self.runs >= runs_max {
                    self.has_untried_messages = true;
                    return Ok(false);
                }
                let kept = kept.iter().rev().copied().collect();
                self.shows(&smaller::with_late_messages(base.clone(), at, kept), 1)
            })?;
        }
        Ok(())
    }

    /// Shows that the final crash is needed, or else leaves it out.
    fn remove_final_crash(&mut self) -> Result<(), Error> {
        let smallest = self.smallest();
        if smallest.plan.faults.final_crash().is_none() {
            return Ok(());
        }
        let plan = smaller::without_final_crash(smallest.plan.clone());
        let tries = self.stated_tries.unwrap_or(TRIES);
        if !self.shows(&plan, tries)? && self.may_start_run() && !self.has_longer_run {
            self.needed.insert(self.smallest().faults(), tries);
        }
        Ok(())
    }

    /// Replaces the smallest run by its replay, which records the packets and shows that it repeats.
    fn replay_smallest(&mut self) -> Result<(), Error> {
        let Reproduction { plan, run, .. } = self.smallest();
        if plan.original.repeats.is_some() || self.options.interrupts.received() {
            return Ok(());
        }
        let plan = plan.derive(Derived::Repetition(run.dir.path()));
        let replay = execute(plan.clone(), &RunOptions { captures: true, ..self.options.clone() })?;
        if Calls::read(replay.dir.path()).is_some_and(|calls| calls.repeated == Some(true)) {
            self.keep_if_smaller(plan, replay, 1).map(drop)
        } else {
            discard(replay)
        }
    }

    /// Uses the remaining tries of the smallest plan to measure how often it shows the violation.
    fn count_again(&mut self) -> Result<(), Error> {
        let tries = self.stated_tries.unwrap_or(TRIES);
        while self.smallest().tries < tries && self.may_start_run() {
            let Reproduction { plan, tries: number, .. } = self.smallest();
            let run = self.execute(plan.clone(), number + 1, tries, false)?;
            let has_cause = self.has_cause(&run);
            if let Some(smallest) = &mut self.smallest
                && !run.was_cut_short
            {
                smallest.tries += 1;
                smallest.times += u32::from(has_cause);
            }
            discard(run)?;
        }
        Ok(())
    }
}
