//! The first runs of a search. They find out whether the system starts and repeats, how fast it replaces
//! its leader, and whether it works with five nodes. Each omission gets one line, and the search goes on.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use crate::campaign::jobs::Jobs;
use crate::campaign::row::{Finished, Row, State};
use crate::campaign::{Build, plan_replay, worker};
use crate::error::Error;
use crate::plan::{Plan, Replay};
use crate::run::RunOptions;
use crate::stdio;
use crate::storage::{Calls, Results};
use crate::verdict::Verdict;

/// A shorter outage is one pause of the load, and no failover.
const FAILOVER_MS_MIN: u64 = 100;

/// The real time after which the first run counts as slow.
const SLOW: Duration = Duration::from_secs(20);
const SLOW_HINT: &str = "A node that polls without a pause slows virtual time; Ctrl-C during `checker run --deterministic` names it";

/// Adds its measurements to the machine, and its findings and any obstacle to the journal. Fails if an option
/// is wrong.
pub(super) fn run(jobs: &mut Jobs<'_>) -> Result<(), Error> {
    let planner = jobs.search_planner().expect("it is a search");
    let plan = planner.survey();
    let plan_of_five = planner.wants_five_nodes().then(|| planner.trial(5));
    let first = with_hint_if_slow(|| perform(jobs, &plan));
    let build = match first.finished() {
        Some(run) => Build::of_survey(&run.dir, &jobs.base),
        None => Build::unknown("the first run did not end"),
    };
    jobs.set_build_and_resume(build)?;

    let Some(run) = first.finished() else {
        let obstacle = match first.state {
            _ if jobs.options.interrupts.received() => return Ok(()),
            State::Failed { error, exit_code, is_fatal: true } => {
                return Err(Error::WithCode(exit_code, error));
            }
            State::Failed { error, .. } => format!("the system does not start: {error}"),
            _ => format!("not even the first run ended in time; raise --for. {SLOW_HINT}"),
        };
        jobs.journal().results.obstacle = Some(obstacle);
        return Ok(());
    };
    let mut unwanted = Vec::from_iter(count(jobs, &plan, &first)?);

    if jobs.has_seeds_left() && !plan.schedule.steps.is_empty() && plan.workload.has_clients() {
        jobs.machine.failover_ms = measure_failover(run);
    }
    if plan.nodes > 1 && !plan.profile().finds_leader {
        stdio::print_error(
            "the description names no leader, so elections are not counted; faults aim at the busiest node",
        );
    }

    let mut shortest = run.clone();
    if jobs.has_seeds_left()
        && let Some(plan) = plan_of_five
    {
        let five = perform(jobs, &plan);
        if five.verdict() == Some(Verdict::Crashed) {
            // That is the usual end of a node that its description does not expect.
            unwanted.extend(five.finished().cloned());
        } else {
            unwanted.extend(count(jobs, &plan, &five)?);
        }
        if let Some(run) = five.finished().filter(|run| run.verdict == Verdict::Valid) {
            jobs.machine.runs_five_nodes = true;
            shortest = run.clone();
        } else if five.has_run() && !jobs.options.interrupts.received() {
            stdio::print_error(format_args!(
                "leaving out five nodes: without faults, their run was {}: {}; `checker run` with --nodes 5 shows more",
                five.word(),
                five.reason().unwrap_or_default()
            ));
        }
    }

    if jobs.has_seeds_left()
        && plan.deterministic.is_some()
        && let Ok(plan) = plan_replay(&Replay::of(shortest.dir.path()))
    {
        let replay = perform(jobs, &plan);
        unwanted.extend(count(jobs, &plan, &replay)?);
        if !jobs.options.interrupts.received() {
            warn_unless_repeated(&replay);
        }
    }
    unwanted.iter().for_each(Finished::remove);
    Ok(())
}

fn perform(jobs: &Jobs<'_>, plan: &Plan) -> Row {
    let plan = Plan { campaign: Some(jobs.id.clone()), ..plan.clone() };
    let options = RunOptions { deadline: jobs.first_deadline(), ..jobs.options.clone() };
    let started = Instant::now();
    let state = worker::run_beside_others(&plan, &options).state;
    Row { state, took: started.elapsed(), ..Row::planned(plan.seed, plan.command) }
}

/// Adds a run to the journal if it has a new finding. Otherwise returns it.
fn count(jobs: &mut Jobs<'_>, plan: &Plan, row: &Row) -> Result<Option<Finished>, Error> {
    if !row.has_evidence() || jobs.journal().results.findings.has_cause_of(row) {
        return Ok(row.finished().cloned());
    }
    let remark = jobs.remark_on(plan, row);
    jobs.journal().add_survey(row, remark).map_err(Error::io("the store"))?;
    Ok(None)
}

fn warn_unless_repeated(replay: &Row) {
    let Some(calls) = replay.finished().and_then(|run| Calls::read(run.dir.path())) else { return };
    if calls.repeated == Some(false) {
        let difference = calls.difference.map(|call| format!("the first difference is {call}"));
        let cause = calls.caveats.into_iter().next().or(difference);
        stdio::print_error(format_args!(
            "the system does not repeat, so a finding may not show again in its replay: {}",
            cause.as_deref().unwrap_or("its calls differ")
        ));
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
