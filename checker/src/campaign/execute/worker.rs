//! Runs one seed of a campaign, in this process or in a new one. A process can have only one sandbox,
//! so runs in real time need a process each to run side by side.

use std::io::{self, Write};
use std::os::unix::process::CommandExt;
use std::panic::{self, AssertUnwindSafe};
use std::path::PathBuf;
use std::process::{Output, Stdio};
use std::thread;
use std::time::Duration;

use clap::Args;
use quorate_harness::nodes::{self, CrashPoints};
use quorate_lab::guard;
use quorate_terminal::stdio;
use rustix::process::{Pid, Signal, kill_process};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::orders::execute_and_confirm;
use crate::campaign::results::coverage::SeedCoverage;
use crate::campaign::results::row::{Finished, State};
use crate::error::Error;
use crate::plan::Plan;
use crate::run::{CopyReport, Frozen, RunOptions, deterministic};

/// The hidden subcommand that reads a plan from its input, and prints a [`SeedResult`].
pub(crate) const WORKER: &str = "worker";

const POLL_INTERVAL: Duration = Duration::from_millis(50);

#[derive(Args)]
pub(crate) struct WorkerLine {
    #[arg(long)]
    keep_data: bool,
    #[arg(long)]
    latest: bool,
    store: PathBuf,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct SeedResult {
    pub state: State,
    pub crash_points: CrashPoints,
    pub copies: Option<CopyReport>,
    /// `None` without a verdict.
    pub coverage: Option<SeedCoverage>,
    #[serde(skip)]
    pub frozen: Option<Frozen>,
}

impl From<Error> for SeedResult {
    fn from(error: Error) -> SeedResult {
        let state = match error {
            Error::Cluster(nodes::Error::Cancelled) => State::NotRun,
            _ => State::Failed {
                error: error.to_string(),
                exit_code: error.code(),
                is_fatal: is_fatal(&error),
            },
        };
        SeedResult {
            state,
            crash_points: CrashPoints::default(),
            coverage: None,
            copies: None,
            frozen: None,
        }
    }
}

pub(crate) fn run_here(plan: &Plan, options: &RunOptions) -> SeedResult {
    let executed = panic::catch_unwind(AssertUnwindSafe(|| execute_and_confirm(plan, options)));
    let run = match executed {
        Ok(Ok(run)) => run,
        Ok(Err(error)) => return error.into(),
        // The message of the panic is already printed.
        Err(_) => {
            return Error::io("the checker")(io::Error::other("it has a bug; see above")).into();
        }
    };

    if options.abandons(plan)
        && run.was_cut_short
        && !run.outcome.has_evidence()
        && !options.keeps_unfinished
    {
        Finished::of(&run).remove();
        return Error::from(nodes::Error::Cancelled).into();
    }
    if !options.keeps_data {
        run.remove_data_if_valid(plan);
    }
    SeedResult {
        state: State::Finished(Finished::of(&run)),
        coverage: Some(SeedCoverage::of(&run, plan)),
        crash_points: run.disks.crash_points,
        frozen: run.frozen,
        copies: run.copies,
    }
}

/// As [`run_here`], in any thread.
pub(crate) fn run_beside_others(plan: &Plan, options: &RunOptions) -> SeedResult {
    if plan.time.is_virtual() { run_here(plan, options) } else { run_in_process(plan, options) }
}

/// As [`run_here`], in a new process that ends with the calling thread.
fn run_in_process(plan: &Plan, options: &RunOptions) -> SeedResult {
    let result = spawn_and_wait(plan, options).and_then(|output| {
        for line in String::from_utf8_lossy(&output.stderr).lines() {
            stdio::print_error(format_args!("seed {}: {line}", plan.seed));
        }
        let no_result =
            |_| io::Error::other(format!("it ended without a result: {}", output.status));
        serde_json::from_slice(&output.stdout).map_err(no_result)
    });
    result.unwrap_or_else(|error| Error::io("the process of a seed")(error).into())
}

/// Runs `checker worker`.
pub(crate) fn work(line: WorkerLine) -> io::Result<()> {
    let plan = Plan::from_json(serde_json::from_reader(io::stdin())?).map_err(io::Error::other)?;
    let mut options = RunOptions::new(&line.store).map_err(io::Error::other)?;
    options.keeps_data = line.keep_data;
    options.is_latest = line.latest;
    stdio::print(json!(run_here(&plan, &options)))
}

fn spawn_and_wait(plan: &Plan, options: &RunOptions) -> io::Result<Output> {
    let mut command = guard::command(&std::env::current_exe()?)?;
    command.arg(WORKER).args(options.keeps_data.then_some("--keep-data"));
    command.args(options.is_latest.then_some("--latest")).arg("--").arg(&options.store);
    // Ctrl-C must reach only this process, which passes it on once.
    command.process_group(0).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let input = plan.json().to_string();
    let mut child = command.spawn()?;
    child.stdin.take().expect("it is piped").write_all(input.as_bytes())?;

    let pid = Pid::from_child(&child);
    let waiter = thread::Builder::new().spawn(move || child.wait_with_output())?;
    while !waiter.is_finished() {
        if options.interrupts.received() {
            // An error means that the process has just ended.
            let _ = kill_process(pid, Signal::INT);
            break;
        }
        thread::sleep(POLL_INTERVAL);
    }
    waiter.join().expect("waiting does not panic")
}

/// Whether no other seed can succeed after this error. After a refusal of the sandbox, a further run
/// must not even try, because the process may be half inside it.
fn is_fatal(error: &Error) -> bool {
    // The scheduler may fail at one seed only.
    let lacks_scheduler = matches!(error, Error::Unscheduled(_)) && deterministic::probe().is_err();
    error.is_refusal() || lacks_scheduler
}
