//! `checker run` on the command line: one run or many seeds, with a table and a JUnit file.
//!
//! All runs share this process, as those of `--shrink` do: a process enters the sandbox once, and
//! each run creates its own hosts in it.

use std::panic::{self, AssertUnwindSafe};
use std::path::PathBuf;
use std::time::Instant;

use crate::error::Error;
use crate::interrupts::Interrupts;
use crate::records::{Label, Results, Settings};
use crate::run::execute::{FinishedRun, Frozen, execute};
use crate::run::hold;
use crate::verdict::{BAD_ARGUMENTS, Verdict};
use crate::{nodes, stdio};

mod junit;
mod row;
mod search;
mod seeds;
mod shrink;
mod table;

use junit::Junit;
use row::{Row, State};
pub(crate) use seeds::{Seeds, Shard};
pub(crate) use shrink::{shrink, shrink_to};
use table::Table;

/// The runs of one command line, and what to do with their results.
#[derive(Clone, Debug, Default)]
pub struct Campaign {
    /// The settings of the first seed, which may belong to another shard.
    pub settings: Settings,
    /// The run to repeat. Then `settings` has only the options that `--replay` allows.
    pub replay: Option<PathBuf>,
    /// The `--tries` of a search for the smallest set of faults, which keeps only a run with the same verdict.
    pub shrink_tries: Option<u32>,
    /// The seeds of the runs; `None` for a single run, which has no table.
    pub seeds: Option<Seeds>,
    /// The time after which a deterministic search starts no further seed.
    pub budget: Option<std::time::Duration>,
    /// The file for results in the format of JUnit.
    pub junit: Option<PathBuf>,
    /// Whether valid runs keep the data directories of their nodes.
    pub keeps_data: bool,
}

/// After this many consecutive runs without a verdict, further ones would probably fail, too.
const FAILURES_MAX: usize = 3;

impl Campaign {
    /// Performs all runs, prints their results, and returns the exit code. Fails if the arguments
    /// are wrong, or if a single run has no verdict. Needs the main thread, like [`super::run`].
    pub fn run(&self) -> Result<u8, Error> {
        let mut settings = match &self.replay {
            Some(dir) => self.settings.replaying(dir)?,
            None => self.settings.clone(),
        };
        if let Some(tries) = self.shrink_tries {
            let stored = self.replay.as_deref().and_then(|dir| Results::read(dir).ok());
            let has_crashed = stored.is_some_and(|results| results.verdict == Verdict::Crashed);
            let wanted = if has_crashed { Verdict::Crashed } else { Verdict::Invalid };
            return shrink_to(wanted, settings, tries).map(Verdict::code);
        }
        if let Some(seeds) = self.seeds.filter(|_| settings.deterministic.is_some()) {
            return self.search(&settings, seeds);
        }
        let seeds = self.seeds.map_or(vec![settings.seed], |seeds| seeds.of_shard().collect());
        let mut rows: Vec<Row> = seeds.iter().map(|seed| Row::planned(&settings, *seed)).collect();
        let label = Label::of(&settings);
        let junit = self.junit.as_deref().map(|file| Junit::new(file, &settings, &label));
        // Written before the first run and after each, so that a killed job leaves no stale file.
        let save = |rows: &[Row]| junit.as_ref().map_or(Ok(()), |junit| junit.write(rows));
        if let Err(error) = save(&rows) {
            return Ok(unwritable(&error));
        }
        let interrupts = Interrupts::watch().map_err(Error::io("signals"))?;
        if let Some(seeds) = self.seeds {
            stdio::print_error(seeds);
        }
        for at in 0..rows.len() {
            let ended = self.perform(&settings, &mut rows[at], |it| start(it, &interrupts));
            save(&rows).map_err(Error::io("--junit"))?;
            ended.iter().for_each(|run| settings.aiming.earlier.add(&run.disks.crash_points));
            let goes_on = match ended {
                Ok(mut run) if self.seeds.is_none() => {
                    print(&run).and_then(|()| hold(&mut run, &interrupts))?;
                    return Ok(run.outcome.verdict.code());
                }
                Ok(mut run) => {
                    announce(&run, &rows, at).and_then(|()| hold(&mut run, &interrupts))?;
                    let is_finding =
                        [Verdict::Invalid, Verdict::Crashed].contains(&run.outcome.verdict);
                    !(settings.stop_at_first && is_finding)
                }
                Err(error) if self.seeds.is_none() || (at == 0 && is_fatal(&error)) => {
                    return Err(error);
                }
                Err(error) => {
                    stdio::print_error(format_args!("checker: {error}"));
                    let failures = rows[..=at].iter().rev().take_while(|row| row.has_failed());
                    !is_fatal(&error) && failures.count() < FAILURES_MAX
                }
            };
            if !goes_on || interrupts.received() {
                break;
            }
        }
        let table = Table { label: &label, rows: &rows, is_interrupted: interrupts.received() };
        stdio::print(&table).map_err(Error::io("standard output"))?;
        Ok(table.code())
    }

    /// Performs the run of `row`, and enters its result there.
    fn perform(
        &self,
        first: &Settings,
        row: &mut Row,
        start: impl FnOnce(&Settings) -> Result<FinishedRun, Error>,
    ) -> Result<FinishedRun, Error> {
        let (settings, started) = (first.with_seed(row.seed), Instant::now());
        // The message of a panic is already printed.
        let panicked =
            |_| Err(Error::io("the checker")(std::io::Error::other("it has a bug; see above")));
        let ended = panic::catch_unwind(AssertUnwindSafe(|| start(&settings)));
        let ended = ended.unwrap_or_else(panicked);
        row.took = started.elapsed();
        match &ended {
            Ok(run) => row.finish(run),
            Err(Error::Cluster(nodes::Error::Cancelled)) => {}
            Err(error) => row.state = State::Failed(error.to_string()),
        }
        if let Ok(run) = &ended
            && run.outcome.verdict == Verdict::Valid
            && !self.keeps_data
            && let Err(error) = run.dir.remove_data(&settings.ids())
        {
            stdio::print_error(format_args!("checker: the data of a node remains: {error}"));
        }
        ended
    }
}

/// Prints the verdict on the run of the row `at`, and explains it if it is the first of its kind. The
/// table has a line for the others.
fn announce(run: &FinishedRun, rows: &[Row], at: usize) -> Result<(), Error> {
    let verdict = run.outcome.verdict;
    stdio::print_error(format_args!("{} · run {} of {}", verdict.name(), at + 1, rows.len()));
    let is_first = rows[..at].iter().all(|row| row.verdict() != Some(verdict));
    if verdict != Verdict::Valid && is_first { print(run) } else { Ok(()) }
}

/// Reports that the JUnit file cannot be written, and returns the exit code.
fn unwritable(error: &std::io::Error) -> u8 {
    stdio::print_error(format_args!("checker: --junit {error}; give a file that can be written"));
    BAD_ARGUMENTS
}

/// Whether no other seed can succeed after this error. After a refusal of the sandbox, a further run
/// must not even try, because the process may be half inside it.
fn is_fatal(error: &Error) -> bool {
    error.code() == BAD_ARGUMENTS || matches!(error, Error::Cluster(nodes::Error::Sandbox(_)))
}

/// Runs a test, prints the results and returns the verdict. Call it only from the main thread,
/// because nodes end with the thread that starts them.
pub fn run_once(settings: &Settings) -> Result<Verdict, Error> {
    let interrupts = Interrupts::watch().map_err(Error::io("signals"))?;
    let mut run = start(settings, &interrupts)?;
    print(&run)?;
    hold(&mut run, &interrupts)?;
    Ok(run.outcome.verdict)
}

/// Prints the seed and the caveats of a test, and runs it.
fn start(settings: &Settings, interrupts: &Interrupts) -> Result<FinishedRun, Error> {
    stdio::print_error(format_args!("seed {}", settings.seed));
    for caveat in settings.caveats() {
        stdio::print_error(caveat);
    }
    execute(settings.clone(), interrupts, true)
}

fn print(FinishedRun { headline, reasons, .. }: &FinishedRun) -> Result<(), Error> {
    stdio::print(format_args!("{headline}{reasons}")).map_err(Error::io("standard output"))
}

/// Lets the user inspect the nodes if they are frozen, and then ends them.
fn hold(run: &mut FinishedRun, interrupts: &Interrupts) -> Result<(), Error> {
    let held = match run.frozen.take() {
        None => return Ok(()),
        Some(Frozen::Nodes(cluster)) => hold::hold(&cluster.0, interrupts),
        Some(Frozen::Scheduled(frozen)) => frozen.hold(interrupts),
    };
    stdio::ignore_closed_pipe(held).map_err(Error::io("standard error"))
}
