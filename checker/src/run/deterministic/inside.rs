//! The hidden subcommands of a deterministic run: the scheduler, and its guest.

use std::cell::RefCell;
use std::fs::{self, File};
use std::io::{self, Read};
use std::os::fd::AsFd;
use std::path::{Path, PathBuf};
use std::process::{self, Command, Stdio};
use std::rc::Rc;
use std::time::Duration;

use clap::Args;
use quorate_scheduler::capture::Capture;
use quorate_scheduler::isolation::{self, DIR};
use quorate_scheduler::{Options, Summary, guest};
use quorate_systems::described::Source;
use quorate_terminal::stdio;
use quorate_terminal::stdio::located;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::watchdog::{HEARTBEAT, RUN_OVER};
use crate::capture::Recorder;
use crate::error::with_remedy;
use crate::exit_code::CHECKER_FAILED;
use crate::plan::Plan;
use crate::run::disks::copies;
use crate::run::local::budgets;
use crate::run::{CopyReport, FailedRun, RunOptions, local};
use crate::storage::{CHECKPOINTS, HISTORY, LEADERS, RunDir, TEST, copy, passwords, variables};
use crate::verdict::record::RunRecord;

pub(crate) const SCHEDULE: &str = "schedule";
pub(crate) const GUEST: &str = "guest";

/// The files in which the guest leaves its result and its messages.
const SEEN: &str = "seen.json";
const LOG: &str = "checker.log";

/// The file in which the guest of a probe leaves the reason why it cannot start a host.
const OBSTACLE: &str = "obstacle.txt";

#[derive(Args)]
pub(crate) struct ScheduleLine {
    #[arg(long)]
    repeats: Option<PathBuf>,
    #[arg(long)]
    trace: Option<PathBuf>,
    #[arg(long)]
    stop_at_ns: Option<u64>,
    /// Whether to write a capture, and the time of the violation before which that matters most.
    #[arg(long)]
    capture: bool,
    #[arg(long)]
    violation_ns: Option<u64>,
    /// Whether to show the stored files of the description in their original directory, which is missing.
    #[arg(long)]
    restore_description: bool,
    /// The directory of the run. Without one, only tests whether the machine allows such runs.
    dir: Option<PathBuf>,
}

/// The line that the scheduler prints.
#[derive(Serialize, Deserialize)]
pub(super) struct Ended {
    pub summary: Summary,
    /// The result of the guest; `None` if it did not get that far.
    pub seen: Option<Seen>,
    pub log: String,
    /// Of a probe: why the guest could not start a host.
    pub obstacle: Option<String>,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Seen {
    /// `None` only after an error.
    pub record: Option<RunRecord>,
    /// The exit code and the message of the error that has ended the run.
    pub error: Option<(u8, String)>,
    pub system_version: Option<String>,
    pub copies: Option<CopyReport>,
}

/// Fails with the cause and the remedy if this machine does not allow deterministic runs.
pub(crate) fn probe() -> Result<(), String> {
    let start = || {
        let mut command = Command::new(std::env::current_exe()?);
        let mut child =
            command.arg(SCHEDULE).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let _input = child.stdin.take();
        child.wait_with_output()
    };
    let output = start().map_err(|error| format!("cannot run `checker {SCHEDULE}`: {error}"))?;
    let ended: Result<Ended, String> =
        serde_json::from_slice(&output.stdout).map_err(|error| error.to_string())?;
    let Ended { summary, log, obstacle, .. } = ended?;
    if summary.exit_code == Some(0) {
        Ok(())
    } else {
        Err(obstacle.unwrap_or_else(|| log.trim().to_string()))
    }
}

/// Runs `checker schedule`: first outside the new namespaces, and then again as their process 1.
pub(crate) fn schedule(line: &ScheduleLine) -> u8 {
    let ended = if process::id() == 1 { run(line).map(Some) } else { enter().map(|()| None) };
    let Some(ended) = ended.map_err(|error| with_remedy(&error)).transpose() else { return 0 };
    let is_frozen = ended.as_ref().is_ok_and(|ended| ended.summary.frozen.is_some());
    if stdio::print(format_args!("{}\n", json!(ended))).is_ok() && is_frozen {
        // The nodes end with this process.
        let _ = io::stdin().read_to_end(&mut Vec::new());
    }
    if ended.is_ok() { 0 } else { CHECKER_FAILED }
}

fn enter() -> io::Result<()> {
    let _reservation = quorate_scheduler::processor::reserve()?;
    isolation::enter().map_err(|error| {
        io::Error::other(quorate_lab::sandbox::Error::Namespaces(error).to_string())
    })?;
    Command::new(std::env::current_exe()?).args(std::env::args_os().skip(1)).status().map(drop)
}

fn run(line: &ScheduleLine) -> io::Result<Ended> {
    let inside = Path::new(DIR);
    let mut options = Options::default();
    let mut command = Command::new(std::env::current_exe()?);
    options.expected = line.repeats.as_ref().and_then(|dir| fs::read(dir.join(CHECKPOINTS)).ok());
    options.trace = line.trace.as_ref().map(File::create).transpose()?;
    options.stop_at_ns = line.stop_at_ns;
    options.line_buffered_dir =
        Some(RunDir::at(inside).nodes().join(quorate_harness::assertions::DIR));
    options.heartbeat = Some(|| print_byte(HEARTBEAT));
    let plan = line.dir.is_some().then(read_plan).transpose()?;
    isolation::prepare().map_err(|error| {
        io::Error::other(quorate_lab::sandbox::Error::Namespaces(error).to_string())
    })?;
    let subject = plan.as_ref().map(Plan::subject);
    let recorder = Rc::new(RefCell::new(None));
    if let Some((plan, dir)) = plan.as_ref().zip(line.dir.as_deref()) {
        if line.capture {
            recorder.replace(Some(Recorder::new(plan, line.violation_ns)));
            options.capture = Some(capture(recorder.clone(), plan));
        }
        if line.restore_description
            && let Some(original) = plan.target.description().and_then(Source::own_directory)
        {
            isolation::create_anywhere(original).map_err(located(original))?;
            copy(&RunDir::at(dir).description(), original).map_err(located(original))?;
        }
        let own = plan.time.determinism().cloned().unwrap_or_default();
        options.seed = plan.seed ^ own.order.rotate_right(16);
        options.date_s = own.date_s;
        options.stall_max = plan.budgets.map(|budgets| Duration::from_secs(budgets.stall_s));
        budgets::create_limited_dirs(plan, &RunDir::at(inside))?;
        let request = read_text()?;
        if !plan.faults.copied_crashes().is_empty() {
            fs::write(inside.join(copies::REQUEST), request)?;
        }
        fs::write(
            inside.join(TEST),
            variables::without_values(&plan.clone().for_guest()).to_string(),
        )?;
    }
    let log = File::create(inside.join(LOG))?;
    command.arg(GUEST);
    command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
    let summary = quorate_scheduler::run(command, options)?;
    print_byte(RUN_OVER);
    if let Some((plan, dir)) = plan.as_ref().zip(line.dir.as_deref()) {
        // The checker may have been killed, and then masks nothing.
        passwords::learn_from_plan(plan);
        let data = passwords::data_of_nodes(plan, &RunDir::at(inside));
        fs::write(dir.join(CHECKPOINTS), &summary.checkpoints).map_err(located(dir))?;
        for name in
            [HISTORY, LEADERS, "nodes"].into_iter().filter(|name| inside.join(name).exists())
        {
            passwords::copy_masked(&inside.join(name), &dir.join(name), &data)
                .map_err(located(dir))?;
        }
        let reader = || subject?.packet_reader(&RunDir::at(inside).nodes());
        // The verdict stands without a capture.
        if let Some(Err(error)) = recorder.take().map(|recorder| recorder.finish(dir, reader())) {
            stdio::print_error(format_args!("checker: the capture is incomplete: {error}"));
        }
        if line.capture {
            passwords::mask_run(plan, &RunDir::at(dir))?;
        }
    }
    let seen =
        fs::read(inside.join(SEEN)).ok().and_then(|bytes| serde_json::from_slice(&bytes).ok());
    Ok(Ended {
        summary,
        seen,
        log: String::from_utf8_lossy(&fs::read(inside.join(LOG))?).into_owned(),
        obstacle: fs::read_to_string(inside.join(OBSTACLE)).ok(),
    })
}

fn capture(recorder: Rc<RefCell<Option<Recorder>>>, plan: &Plan) -> Capture {
    let sink = move |time_ns, event, bytes| {
        if let Some(recorder) = &mut *recorder.borrow_mut() {
            recorder.add(time_ns, event, bytes);
        }
    };
    Capture { sink: Box::new(sink), has_own_disks: plan.has_disks() }
}

/// The first bytes of the scheduler's input: the plan, and the request for copies, each after its length.
pub(super) fn encode_input(plan: &Plan, options: &RunOptions) -> Vec<u8> {
    let texts = [plan.json().to_string(), json!(options.copies).to_string()];
    texts.map(|text| [&text.len().to_le_bytes(), text.as_bytes()].concat()).concat()
}

fn read_plan() -> io::Result<Plan> {
    Plan::from_json(serde_json::from_str(&read_text()?)?).map_err(io::Error::other)
}

fn read_text() -> io::Result<String> {
    // Without a buffer, because any further byte is an interrupt.
    let mut input = File::from(io::stdin().as_fd().try_clone_to_owned()?);
    let mut length = [0; size_of::<usize>()];
    input.read_exact(&mut length)?;
    io::read_to_string(input.take(usize::from_le_bytes(length) as u64))
}

fn print_byte(byte: u8) {
    // After an error, the checker has ended, and this process follows.
    let _ = rustix::io::write(io::stdout(), &[byte]);
}

/// Runs `checker guest`. Without the plan of a run, only starts a process on a host.
pub(crate) fn guest() -> Result<(), String> {
    if !guest::connect() {
        return Err(String::from(
            "this subcommand is for the scheduler; use `checker run --deterministic`",
        ));
    }
    let dir = RunDir::at(Path::new(DIR));
    if !dir.nodes().exists() {
        return crate::run::start_host().inspect_err(|obstacle| {
            // Without this file, the probe shows the log.
            let _ = fs::write(dir.path().join(OBSTACLE), obstacle);
        });
    }
    let plan = Plan::read(dir.path()).map_err(|error| error.to_string())?;
    // Causes lack these values. To read further files for them would make the run depend on those.
    if let Some(system) = plan.target.description() {
        passwords::learn_variables(system, &[]);
    }
    let options = RunOptions::new(dir.path()).map_err(|error| error.to_string())?;
    let run = local::perform(&plan, &dir, &options);
    guest::end_record();

    let system_version =
        Plan::read(dir.path()).ok().and_then(|stored| stored.system_version.clone());
    let seen = match &run {
        Ok((record, cluster)) => Seen {
            copies: cluster.copies.clone(),
            record: Some(record.clone()),
            error: None,
            system_version,
        },
        Err(FailedRun { error, record }) => Seen {
            record: record.as_deref().cloned(),
            copies: None,
            error: Some((error.code(), error.to_string())),
            system_version,
        },
    };
    fs::write(dir.path().join(SEEN), json!(seen).to_string()).map_err(|error| error.to_string())?;
    if run.as_ref().is_ok_and(|(_, cluster)| cluster.nodes.is_frozen()) {
        guest::freeze();
    }
    Ok(())
}
