//! The first runs of a search. They find out whether the system starts and repeats, how fast it replaces
//! its leader, and whether it works with five nodes. Each omission gets one line, and the search goes on.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use crate::campaign::journal::Journal;
use crate::campaign::orders::replay_quietly;
use crate::campaign::row::{Finished, Row, State};
use crate::campaign::worker;
use crate::error::Error;
use crate::faults::Needs;
use crate::interrupts::Interrupts;
use crate::plan::SearchPlan;
use crate::run::deterministic;
use crate::storage::{Results, Settings};
use crate::verdict::Verdict;
use crate::{doctor, stdio};

/// A shorter outage is one pause of the load, and no failover.
const FAILOVER_MS_MIN: u64 = 100;

/// The real time after which the first run counts as slow.
const SLOW: Duration = Duration::from_secs(20);
const SLOW_HINT: &str = "A node that polls without a pause slows virtual time; Ctrl-C during `checker run --deterministic` names it";

/// Leaves out what this machine and the system lack. Fails if the user has named any of it.
pub(super) fn fit_machine(mut base: Settings) -> Result<Settings, Error> {
    if let Err(why) = deterministic::probe() {
        stdio::print_error(format_args!(
            "searching in real time, which is slower and does not repeat exactly: {why}"
        ));
        base.deterministic = None;
        base.fit_machine(doctor::probe).iter().for_each(stdio::print_error);
        if doctor::probe().hosts.is_err() {
            let named = base.named_kinds();
            let needs_sandbox = [Needs::Processes, Needs::Clocks];
            base.nemesis
                .retain(|kind| !needs_sandbox.contains(&kind.needs) || named.contains(kind));
        }
    }
    base.select_faults_of_search(|| doctor::probe().disks)?;
    Ok(base)
}

pub(super) struct Survey<'a> {
    pub interrupts: &'a Interrupts,
    /// The time at which a deterministic run is given up.
    pub deadline: Option<Instant>,
}

/// The result of a survey.
#[derive(Default)]
pub(super) struct Surveyed {
    /// Whether the seeds should run.
    pub may_start: bool,
    /// The reason why they cannot.
    obstacle: Option<String>,
    /// The first run, if it accuses the system.
    finding: Option<Row>,
}

impl Surveyed {
    /// `is_known`: whether the journal of an earlier process has the finding.
    pub fn add_to(self, journal: &mut Journal, is_known: bool) -> std::io::Result<()> {
        journal.results.obstacle = self.obstacle;
        let Some(row) = self.finding else { return Ok(()) };
        if is_known && let Some(run) = row.finished() {
            run.remove();
            return Ok(());
        }
        journal.add_survey(&row)
    }

    fn of_obstacle(obstacle: String) -> Surveyed {
        Surveyed { obstacle: Some(obstacle), ..Surveyed::default() }
    }
}

impl Survey<'_> {
    /// Completes the plan of a search. Fails if an option is wrong.
    pub fn run(&self, plan: &mut SearchPlan) -> Result<Surveyed, Error> {
        let settings = plan.survey();
        let row = with_hint_if_slow(|| self.perform(settings.clone()));
        let survey = match &row.state {
            State::Finished(run) => run.clone(),
            _ if self.interrupts.received() => return Ok(Surveyed::default()),
            State::Failed { error, exit_code, is_fatal: true } => {
                return Err(Error::WithCode(*exit_code, error.clone()));
            }
            State::Failed { error, .. } => {
                return Ok(Surveyed::of_obstacle(format!("the system does not start: {error}")));
            }
            State::NotRun => {
                let obstacle =
                    format!("not even the first run ended in time; raise --for. {SLOW_HINT}");
                return Ok(Surveyed::of_obstacle(obstacle));
            }
        };
        let finding = survey.verdict.is_accusation().then_some(row);
        if finding.is_some() && plan.base.stop_at_first {
            return Ok(Surveyed { finding, ..Surveyed::default() });
        }

        if !settings.schedule.steps.is_empty()
            && settings.workload.has_clients()
            && !self.interrupts.received()
        {
            plan.failover_ms = measure_failover(&survey);
        }
        if settings.nodes > 1 && !settings.profile().finds_leader {
            stdio::print_error(
                "the description names no leader, so elections are not counted; faults aim at the busiest node",
            );
        }
        let five = if plan.wants_five_nodes() { self.try_five_nodes(plan) } else { None };
        plan.has_five_nodes = five.is_some();
        self.check_repetition(five.as_ref().unwrap_or(&survey), &settings);

        if let Some(five) = five {
            five.remove();
        }
        if finding.is_none() {
            survey.remove();
        }
        Ok(Surveyed { may_start: !self.interrupts.received(), obstacle: None, finding })
    }

    fn perform(&self, mut settings: Settings) -> Row {
        if let Some(mode) = &mut settings.deterministic {
            mode.deadline = self.deadline;
        }
        let started = Instant::now();
        let state = worker::run_beside_others(&settings, false, self.interrupts).state;
        Row { state, took: started.elapsed(), ..Row::planned(&settings, settings.seed) }
    }

    /// Returns the valid run of five nodes without faults, if there is one.
    fn try_five_nodes(&self, plan: &SearchPlan) -> Option<Finished> {
        let row = self.perform(plan.trial(5));
        if row.verdict() == Some(Verdict::Valid) {
            return row.finished().cloned();
        }
        if row.has_run() && !self.interrupts.received() {
            stdio::print_error(format_args!(
                "leaving out five nodes: without faults, their run was {}; `checker run` with --nodes 5 shows why",
                row.word()
            ));
        }
        if let Some(run) = row.finished() {
            run.remove();
        }
        None
    }

    fn check_repetition(&self, run: &Finished, settings: &Settings) {
        if settings.deterministic.is_none() || self.interrupts.received() {
            return;
        }
        let options = Settings { store: settings.store.clone(), ..Settings::default() };
        let Ok(mut replay) = options.replaying(run.dir.path()) else { return };
        if let Some(mode) = &mut replay.deterministic {
            mode.deadline = self.deadline;
        }
        let Ok(Some(calls)) = replay_quietly(replay) else { return };
        if calls.repeated == Some(false) && !self.interrupts.received() {
            let difference = calls.difference.map(|call| format!("the first difference is {call}"));
            let cause = calls.caveats.into_iter().next().or(difference);
            stdio::print_error(format_args!(
                "the system does not repeat, so a finding may not show again in its replay: {}",
                cause.as_deref().unwrap_or("its calls differ")
            ));
        }
    }
}

fn with_hint_if_slow<T>(perform: impl FnOnce() -> T) -> T {
    thread::scope(|scope| {
        let (_is_running, ended) = mpsc::channel::<()>();
        scope.spawn(move || {
            if ended.recv_timeout(SLOW) == Err(RecvTimeoutError::Timeout) {
                stdio::print_error(format_args!("the first run has not ended yet. {SLOW_HINT}"));
            }
        });
        perform()
    })
}

/// The median time without a write during the faults, if writes began to succeed again in most of them.
fn measure_failover(survey: &Finished) -> Option<u64> {
    let faults = Results::read(survey.dir.path()).ok()?.faults;
    let survived = faults.iter().filter(|fault| {
        fault.healed.is_some_and(|healed| fault.started + fault.write_outage_ns < healed)
    });
    let mut outages_ms = Vec::from_iter(survived.map(|fault| fault.write_outage_ns / 1_000_000));
    outages_ms.sort_unstable();

    let Some(median_ms) = outages_ms.get(faults.len() / 2) else {
        stdio::print_error(
            "no failover was seen, so faults are not scaled to it; if the system has one, raise `failover` in its description",
        );
        return None;
    };
    let failover_ms = FAILOVER_MS_MIN.max(*median_ms);
    stdio::print_error(format_args!("faults are scaled to a failover of {failover_ms} ms"));
    Some(failover_ms)
}
