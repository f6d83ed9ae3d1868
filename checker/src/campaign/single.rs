//! A single run, new or replayed, which has the terminal for itself.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use quorate_harness::nodes;
use quorate_lab::lock::lock;
use quorate_terminal::printable::printable;
use quorate_terminal::{counted, stdio};

use super::conclusion::{Conclusion, Failure, Kind};
use super::execute::worker;
use super::results::describe_gaps;
use super::results::junit::{Junit, JunitFile, Suite};
use super::results::row::{Row, State};
use super::{OutputOptions, check_running_cluster, shrink};
use crate::error::Error;
use crate::exit_code::BAD_ARGUMENTS;
use crate::interrupts::Interrupts;
use crate::plan::{Plan, Planned, Replay};
use crate::run::{Frozen, RunOptions, has_turn};
use crate::verdict::many::{Covered, ManyRuns, RunResult, decide_many};
use crate::{machine, output, storage, terminal};

/// The command line of `checker run --replay`.
pub(crate) struct ReplayRequest {
    pub replay: Replay,
    /// `--shrink`, and its `--tries`.
    pub shrinks: bool,
    pub tries: Option<u32>,
    /// As in [`RunOptions`].
    pub stop_at: Option<Duration>,
    pub trace: Option<PathBuf>,
    pub output: OutputOptions,
}

impl ReplayRequest {
    pub(super) fn run(&self) -> Result<Conclusion, Failure> {
        let dir = &self.replay.dir;
        let plan = plan_replay(&self.replay)?;
        if self.stop_at.is_some() && plan.original.repeats.is_none() {
            let why = "--stop-at needs a run with --deterministic; this one ran in real time. First \
                       replay it with --deterministic alone, and then stop the replay of that new run";
            let error = storage::Error::malformed(&dir.join(storage::TEST), why);
            return Err(Error::Replay(error).into());
        }
        if self.shrinks {
            if plan.target.is_running() {
                let why = "--shrink needs nodes that the checker starts; for a running cluster, leave it out";
                return Err(Error::WithCode(BAD_ARGUMENTS, why.to_string()).into());
            }
            let (verdict, smallest) = shrink(dir, plan, self.tries, &self.output.store)?;
            return Ok(match smallest {
                Some(dir) => Conclusion::of_run(dir.path(), Some(verdict), verdict.code()),
                None => Conclusion::new(Kind::Run, Some(verdict), verdict.code()),
            });
        }

        check_running_cluster(&plan)?;
        let file = JunitFile::new(self.output.junit.as_deref());
        let junit = file.add_suite(&plan);
        junit.start(&[Row::planned(plan.seed, plan.command.clone())])?;
        stdio::print_error(output::introduction(&plan));
        let options = RunOptions {
            stop_at: self.stop_at,
            trace: self.trace.clone(),
            captures: true,
            ..self.output.run_options()?
        };
        run(&plan, &options, &junit, &mut Vec::new(), &mut Covered::default())
    }
}

/// Plans a replay on this machine, and prints the remarks.
pub(crate) fn plan_replay(replay: &Replay) -> Result<Plan, Error> {
    let Planned { plan, remarks } = storage::plan_replay(replay, machine::machine_for)?;
    remarks.into_iter().for_each(terminal::print_once);
    Ok(plan)
}

/// Performs the run of a seed. Test commands take turns, and a final one needs a cluster of its own. So while all is valid,
/// a further seed follows for each command that has not run to its end.
pub(super) fn run_until_covered(
    plan_of: &dyn Fn(u64) -> Result<Plan, Error>,
    mut seed: u64,
    options: &RunOptions,
    junit: &Junit<'_>,
) -> Result<Conclusion, Failure> {
    let mut rows = Vec::new();
    let mut covered = Covered::default();
    let mut awaited = None;
    loop {
        let plan = plan_of(seed)?;
        let conclusion = run(&plan, options, junit, &mut rows, &mut covered)?;
        let missing = covered.commands.iter().find(|(_, has_ended)| !**has_ended);
        let Some((name, _)) = missing else { return Ok(conclusion) };
        if conclusion.exit_code != 0 || !plan.is_new() {
            return Ok(conclusion);
        }
        if awaited.replace(name.clone()).as_ref() == Some(name) || options.interrupts.received() {
            let results = BTreeSet::from([RunResult::Valid]);
            let decision =
                decide_many(&ManyRuns { results, covered: Some(&covered), ..ManyRuns::default() });
            junit.write(|name| {
                let mut suite = Suite::of_rows(name, &rows);
                suite.add_coverage(&decision, String::new());
                suite
            })?;
            let text = format!(
                "{}{} · {}\n",
                describe_gaps(&decision),
                decision.word(),
                counted(rows.len() as u64, "seed")
            );
            stdio::print(terminal::with_colour(&text)).map_err(Error::io("standard output"))?;
            return Ok(conclusion.decided(&decision));
        }

        let names = Vec::from_iter(covered.commands.keys().map(String::as_str));
        seed = seed.wrapping_add(1);
        while !has_turn(name, &names, seed) {
            seed = seed.wrapping_add(1);
        }
        stdio::print_error(format_args!("\nadding seed {seed}, which runs {}", printable(name)));
    }
}

/// Performs a run, prints its results, and adds them to those of the earlier runs of the command line.
fn run(
    plan: &Plan,
    options: &RunOptions,
    junit: &Junit<'_>,
    rows: &mut Vec<Row>,
    covered: &mut Covered,
) -> Result<Conclusion, Failure> {
    let narrates = plan.faults.is_written();
    let options =
        &RunOptions { narrates, captures: options.captures || narrates, ..options.clone() };
    print_start(plan);
    let started = Instant::now();
    let result = worker::run_here(plan, options);
    let row = Row {
        took: started.elapsed(),
        state: result.state,
        ..Row::planned(plan.seed, plan.command.clone())
    };
    rows.push(row.clone());
    if let Some(seed) = &result.coverage {
        covered.add(&seed.covered, true, false);
    }
    let written = junit.write(|name| Suite::of_rows(name, rows));
    let failure =
        |error| Failure { error, dir: lock(&options.newest_dir).as_deref().map(Box::from) };
    let run = match row.state {
        State::Finished(run) => run,
        State::NotRun => return Err(failure(nodes::Error::Cancelled.into())),
        State::Failed { error, exit_code, .. } => {
            return Err(failure(Error::WithCode(exit_code, error)));
        }
    };

    let dir = run.dir.path();
    stdio::print(terminal::with_colour(&run.text))
        .map_err(Error::io("standard output"))
        .and_then(|()| hold(result.frozen, &options.interrupts))
        .and(written)
        .map_err(|error| Failure { error, dir: Some(dir.into()) })?;
    let exit_code = if run.is_accepted { 0 } else { run.verdict.code() };
    Ok(Conclusion::of_run(dir, Some(run.verdict), exit_code))
}

/// Prints the seed and the caveats of a run.
pub(super) fn print_start(plan: &Plan) {
    stdio::print_error(format_args!("seed {}", plan.seed));
    for caveat in plan.caveats() {
        stdio::print_error(caveat);
    }
}

/// Lets the user inspect the nodes if they are frozen, and then ends them.
pub(super) fn hold(frozen: Option<Frozen>, interrupts: &Interrupts) -> Result<(), Error> {
    let Some(frozen) = frozen else { return Ok(()) };
    stdio::ignore_closed_pipe(frozen.hold(interrupts)).map_err(Error::io("standard error"))
}
