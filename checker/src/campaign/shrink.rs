//! Finds the faults that a violation needs.
//!
//! Repeats the run without half of its faults, then without ever smaller parts (delta debugging).
//! Each plan is tried until it shows a violation or the number of tries is reached, because the
//! same plan does not always give the same result. Any invalid verdict counts, since a plan with
//! another violation is also useful. The load is also made shorter, before and after that.
//!
//! A deterministic run repeats, so each try of a plan has another order of threads. The result then always shows
//! its violation. Its clients are also reduced.

use std::path::Path;
use std::time::{Duration, Instant};

use quorate_consistency::internal::smallest::smallest;
use quorate_terminal::counted;

use super::execute::{FinishedRun, execute};
use super::row::Finished;
use crate::error::Error;
use crate::faults::{Schedule, Step};
use crate::plan::Plan;
use crate::run::RunOptions;
use crate::stdio;
use crate::verdict::Verdict;

/// How long the load continues after a violation, so that pending operations can complete.
const MARGIN: Duration = Duration::from_secs(1);

/// The tries of each plan for the finding of a search.
const FINDING_TRIES: u32 = 3;

/// Searches for the smallest set of faults, prints the result and returns the verdict:
/// vacuous if no try had the verdict `wanted`. Call it only from the main thread, like [`super::run_once`].
/// `tries`: the number of runs after which a set counts as one without a violation.
pub fn shrink(wanted: Verdict, plan: Plan, tries: u32, store: &Path) -> Result<Verdict, Error> {
    shrink_and_print(Shrinker::new(wanted, plan, &RunOptions::new(store)?, tries))
}

/// As [`shrink`]. A smaller run counts only if it shows the same bug.
pub fn shrink_with_same_cause(
    wanted: Verdict,
    plan: Plan,
    tries: u32,
    store: &Path,
) -> Result<Verdict, Error> {
    let options = RunOptions::new(store)?;
    shrink_and_print(Shrinker { keeps_cause: true, ..Shrinker::new(wanted, plan, &options, tries) })
}

fn shrink_and_print(mut shrinker: Shrinker<'_>) -> Result<Verdict, Error> {
    // An error, such as a full disk, must not discard earlier results.
    let shrunk = shrinker.shrink();
    let Some(smallest) = shrinker.smallest.take() else {
        shrunk?;
        let printed = stdio::print(format_args!(
            "no violation in {}, so there is nothing to shrink\n  \
             a rare violation may need more --tries\n",
            counted(shrinker.count.into(), "try")
        ));
        printed.map_err(Error::io("standard output"))?;
        return Ok(Verdict::Vacuous);
    };
    if let Err(error) = shrunk {
        stdio::print_error(format_args!("checker: {error}"));
    }
    stdio::print(shrinker.conclude(&smallest)?).map_err(Error::io("standard output"))?;
    Ok(shrinker.wanted)
}

/// As [`shrink_with_same_cause`], without output, and for about `time` at most. Returns the smallest run with the verdict.
pub(super) fn shrink_finding(
    wanted: Verdict,
    plan: Plan,
    time: Duration,
    options: &RunOptions,
) -> Result<Option<Finished>, Error> {
    let mut shrinker = Shrinker::new(wanted, plan, options, FINDING_TRIES);
    shrinker.deadline = Some(Instant::now() + time);
    shrinker.prints_runs = false;
    shrinker.keeps_cause = true;
    let shrunk = shrinker.shrink();
    let Some(smallest) = shrinker.smallest.take() else { return shrunk.map(|()| None) };
    Ok(Some(Finished { text: shrinker.conclude(&smallest)?, ..Finished::of(&smallest.run) }))
}

struct Shrinker<'a> {
    wanted: Verdict,
    plan: Plan,
    options: &'a RunOptions,
    tries: u32,
    /// The time after which no run starts.
    deadline: Option<Instant>,
    prints_runs: bool,
    /// Whether a smaller run counts only if it has the same cause.
    keeps_cause: bool,
    /// Number of runs so far.
    count: u32,
    /// Number of clients in the next run.
    clients: usize,
    /// The smallest plan that showed a violation so far.
    smallest: Option<Reproduction>,
}

/// A plan that showed a violation in `times` of `tries` runs, and one of these runs.
struct Reproduction {
    steps: Vec<Step>,
    time_limit: Duration,
    clients: usize,
    run: FinishedRun,
    tries: u32,
    times: u32,
}

impl<'a> Shrinker<'a> {
    fn new(wanted: Verdict, plan: Plan, options: &'a RunOptions, tries: u32) -> Shrinker<'a> {
        let clients = plan.concurrency;
        Shrinker {
            wanted,
            plan,
            options,
            tries,
            deadline: None,
            prints_runs: true,
            keeps_cause: false,
            count: 0,
            clients,
            smallest: None,
        }
    }

    fn is_late(&self) -> bool {
        self.deadline.is_some_and(|deadline| Instant::now() >= deadline)
    }

    fn shrink(&mut self) -> Result<(), Error> {
        let all = self.all().to_vec();
        if !self.shows(&all, self.plan.time_limit())? {
            return Ok(());
        }
        self.shorten()?;
        let steps = self.smallest.as_ref().map(|smallest| smallest.steps.clone());
        smallest(steps.unwrap_or_default(), &mut |fewer| {
            let time_limit = self.smallest.as_ref().map(|smallest| smallest.time_limit);
            self.shows(fewer, time_limit.expect("the complete plan showed a violation"))
        })?;
        self.shorten()?;
        if self.plan.deterministic.is_none() {
            return self.count_again();
        }
        self.remove_clients()?;
        self.shorten()
    }

    /// Halves the clients, and then removes one at a time, while a violation shows.
    fn remove_clients(&mut self) -> Result<(), Error> {
        let halve = |count: usize| count.div_ceil(2);
        let remove_one = |count: usize| count - 1;
        for reduce in [halve, remove_one] {
            while let Some(smallest) = &self.smallest
                && smallest.clients > 1
            {
                let steps = smallest.steps.clone();
                let time_limit = smallest.time_limit;
                self.clients = reduce(smallest.clients);
                if !self.shows(&steps, time_limit)? {
                    break;
                }
            }
        }
        self.clients = self.smallest.as_ref().map_or(self.clients, |smallest| smallest.clients);
        Ok(())
    }

    fn all(&self) -> &[Step] {
        &self.plan.schedule.steps
    }

    /// Whether a violation occurs with these faults. If so, they become the smallest plan. Returns
    /// `false` after an interrupt.
    fn shows(&mut self, steps: &[Step], time_limit: Duration) -> Result<bool, Error> {
        for number in 1..=self.tries {
            let Some(run) = self.attempt(steps, time_limit, number)? else { return Ok(false) };
            let has_other_cause = self.keeps_cause
                && self.smallest.as_ref().is_some_and(|smallest| smallest.run.cause != run.cause);
            if run.results.verdict != self.wanted || has_other_cause {
                discard(run)?;
                continue;
            }
            let steps = steps.to_vec();
            let reproduction = Reproduction {
                steps,
                time_limit,
                clients: self.clients,
                run,
                tries: number,
                times: 1,
            };
            if let Some(larger) = self.smallest.replace(reproduction) {
                discard(larger.run)?;
            }
            return Ok(true);
        }
        Ok(false)
    }

    /// Runs the plan once. Returns `None` after an interrupt or the deadline.
    fn attempt(
        &mut self,
        steps: &[Step],
        time_limit: Duration,
        number: u32,
    ) -> Result<Option<FinishedRun>, Error> {
        if self.options.interrupts.received() || self.is_late() {
            return Ok(None);
        }
        self.count += 1;
        let mut plan = self.with(steps, time_limit);
        if let Some(mode) = &mut plan.deterministic {
            mode.order += u64::from(number - 1);
            plan.original.repeats = None;
            plan.stop_at_first = false;
            plan.ends_at_violation = true;
            plan.is_replay = true;
        }
        // Only the run itself is certain to show its violation.
        if self.count == 1 && plan.deterministic.is_some() {
            plan = self.plan.clone();
        }
        let mut run = execute(plan, self.options)?;
        run.frozen = None;
        if !self.prints_runs {
            return Ok(Some(run));
        }

        let mut clients = String::new();
        if self.clients < self.plan.concurrency {
            clients = counted(self.clients as u64, "client") + ", ";
        }
        stdio::print_error(format_args!(
            "{} of {}, {}{:.1} s: try {number} of {}: {}",
            steps.len(),
            counted(self.all().len() as u64, "fault"),
            clients,
            time_limit.as_secs_f64(),
            self.tries,
            run.results.verdict.name()
        ));
        Ok(Some(run))
    }

    fn with(&self, steps: &[Step], time_limit: Duration) -> Plan {
        let mut plan = self.plan.clone();
        plan.is_shrinking = true;
        plan.concurrency = self.clients;
        plan.time_limit_ms = time_limit.as_millis() as u64;
        // One violation is enough, and no user inspects the nodes.
        plan.stop_at_first = true;
        // A fault must hit the same crash point, whichever others are left.
        if let Some(smallest) = &self.smallest
            && !smallest.run.disks.hits.is_empty()
        {
            plan.crash_selection.repeated = Some(smallest.run.disks.hits.clone());
        }
        // Kills hit calls only on simulated disks.
        plan.disk = plan.disk.or(self.plan.has_disks().then(Default::default));
        plan.set_schedule(Schedule { steps: steps.to_vec() });
        plan
    }

    /// Ends the load soon after the violation, if the shorter run still shows one.
    fn shorten(&mut self) -> Result<(), Error> {
        let Some(Reproduction { steps, time_limit, run, .. }) = &self.smallest else {
            return Ok(());
        };
        // Faults that wait for a recovery or for their call start later than planned.
        let started =
            run.results.faults.iter().filter(|fault| {
                run.shows_at_ns.is_none_or(|shows_at_ns| fault.started <= shows_at_ns)
            });
        let next_start = steps.get(started.count()).map(|step| Duration::from_millis(step.at_ms));
        let healed_ms = steps.iter().map(|step| step.heal_ms).max().unwrap_or(0);
        let shorter = match run.shows_at_ns {
            Some(shows_at_ns) => Duration::from_nanos(shows_at_ns) + MARGIN,
            None => Duration::from_millis(healed_ms) + MARGIN,
        };
        let faults_end = next_start.map_or(shorter, |next_start| shorter.min(next_start));
        // The violation may have shown while the next fault waited.
        let shows_later = run
            .shows_at_ns
            .is_some_and(|shows_at_ns| Duration::from_nanos(shows_at_ns) >= faults_end);
        let shorter = if shows_later { faults_end + MARGIN } else { faults_end };
        if shorter < *time_limit {
            let steps = until(steps, faults_end.as_millis() as u64);
            self.shows(&steps, shorter)?;
        }
        Ok(())
    }

    /// Uses the remaining tries of the smallest plan to measure how often it shows a violation.
    fn count_again(&mut self) -> Result<(), Error> {
        let Some(mut smallest) = self.smallest.take() else { return Ok(()) };
        let counted = self.count_times(&mut smallest);
        self.smallest = Some(smallest);
        counted
    }

    fn count_times(&mut self, smallest: &mut Reproduction) -> Result<(), Error> {
        for number in smallest.tries + 1..=self.tries {
            let Some(run) = self.attempt(&smallest.steps, smallest.time_limit, number)? else {
                break;
            };
            smallest.tries = number;
            smallest.times += u32::from(run.results.verdict == self.wanted);
            discard(run)?;
        }
        Ok(())
    }

    /// Links `latest` to the smallest run, and returns its description.
    fn conclude(&self, smallest: &Reproduction) -> Result<String, Error> {
        let Reproduction { steps, time_limit, clients, run, tries, times } = smallest;
        let shows = match self.plan.deterministic {
            Some(_) => {
                format!("{clients} of {}", counted(self.plan.concurrency as u64, "client"))
            }
            None => format!("shows in {times} of {}", counted((*tries).into(), "try")),
        };
        let mut load = String::new();
        // The time limit of a storm does not count its waits.
        if !self.plan.has_storm() {
            let original = self.plan.time_limit();
            load = format!(
                " · {:.1} of {:.1} s of load",
                time_limit.as_secs_f64(),
                original.as_secs_f64()
            );
        }
        run.dir.make_latest(&self.options.store).map_err(Error::io("the store"))?;
        let mut text = format!(
            "{} · {} of {} needed · {shows}{load}\n  replay: {}\n",
            self.wanted.name(),
            steps.len(),
            counted(self.all().len() as u64, "fault"),
            self.plan.replay_command(&run.dir, &self.options.store),
        );
        if self.options.interrupts.received() {
            text += "  interrupted: a smaller set may exist\n";
        } else if self.is_late() {
            text +=
                "  out of time: a smaller set may exist; to go on, add --shrink to the replay\n";
        }
        for (index, mut step) in steps.iter().cloned().enumerate() {
            if step.trigger.is_some()
                && let Some(fault) = run.results.faults.get(index)
            {
                // The times of the history, which also count the waits for triggers.
                step.at_ms = fault.started / 1_000_000;
                step.heal_ms = fault.healed.unwrap_or(fault.started) / 1_000_000;
            }
            text += &format!("  needed: {}\n", step.to_string().trim_start());
        }
        Ok(text + &run.details)
    }
}

fn discard(run: FinishedRun) -> Result<(), Error> {
    run.dir.remove().map_err(Error::io("the store"))
}

/// Returns the steps that start before `end_ms`, each healed by then.
fn until(steps: &[Step], end_ms: u64) -> Vec<Step> {
    let before = steps.iter().filter(|step| step.at_ms < end_ms);
    before.map(|step| Step { heal_ms: step.heal_ms.min(end_ms), ..step.clone() }).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fault_beyond_the_end_is_shortened() {
        let fault: crate::faults::Fault = serde_json::from_str("\"restart-all\"").expect("a fault");
        let step = |at_ms, heal_ms| Step {
            at_ms,
            heal_ms,
            fault: fault.clone(),
            order: Vec::new(),
            trigger: None,
        };
        let cut = until(&[step(0, 100), step(50, 300), step(200, 300)], 200);
        assert_eq!(cut, vec![step(0, 100), step(50, 200)]);
    }
}
