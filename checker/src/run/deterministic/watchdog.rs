//! Waits for the result of the scheduler. The scheduler ends a run whose virtual time stands still. If it
//! fails at that, or hangs itself, this process saves the logs and kills it.

use std::fs;
use std::io::{self, BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, ChildStdout};
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::time::Duration;

use quorate_harness::nodes;
use quorate_lab::masking;
use quorate_scheduler::isolation::DIR;
use rustix::process::{Pid, Signal, kill_process};

use crate::plan::Plan;
use crate::run::RunOptions;
use crate::storage::{HISTORY, RunDir, passwords};

/// Before its line of JSON, the scheduler prints one of these bytes whenever it is alive, and the other
/// one when its run is over. Both are white space.
pub(super) const HEARTBEAT: u8 = b' ';
pub(super) const RUN_OVER: u8 = b'\t';

/// Time is counted in polls, so that the time in which this process is stopped does not count.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// How long the scheduler may be silent: in general, and after an interrupt.
const SILENCE_MAX: Duration = Duration::from_secs(180);
const SILENCE_AFTER_INTERRUPT_MAX: Duration = Duration::from_secs(20);

pub(super) enum Waited {
    /// The result of the scheduler; empty if it has ended without one.
    Line(String),
    /// The scheduler was killed after this time without a heartbeat.
    Killed(Duration),
}

enum Output {
    Heartbeat,
    RunOver,
    Line(String),
}

/// Waits for `scheduler`, and passes an interrupt on to it. The deadline acts as an interrupt, so that
/// the run keeps what it has seen.
pub(super) fn wait(
    scheduler: &mut Child,
    plan: &Plan,
    dir: &RunDir,
    options: &RunOptions,
) -> io::Result<Waited> {
    let stdout = scheduler.stdout.take().expect("it is piped");
    let (sender, outputs) = mpsc::channel();
    std::thread::Builder::new().spawn(move || read_outputs(stdout, &sender))?;

    let mut is_interrupted = false;
    let mut silence = Some(Duration::ZERO);
    loop {
        match outputs.recv_timeout(POLL_INTERVAL) {
            Ok(Output::Line(line)) => return Ok(Waited::Line(line)),
            Err(RecvTimeoutError::Disconnected) => return Ok(Waited::Line(String::new())),
            Ok(Output::Heartbeat) => silence = Some(Duration::ZERO),
            // The scheduler now copies the files of the run, which may take any time.
            Ok(Output::RunOver) => silence = None,
            Err(RecvTimeoutError::Timeout) => silence = silence.map(|time| time + POLL_INTERVAL),
        }
        let Some(silence) = silence else { continue };

        if options.is_cut_short() && !is_interrupted {
            is_interrupted = true;
            // After an error, the scheduler has ended, which its output shows.
            let _ = scheduler.stdin.as_ref().expect("it is piped").write(&[0]);
        }
        if silence > if is_interrupted { SILENCE_AFTER_INTERRUPT_MAX } else { SILENCE_MAX } {
            save_logs(scheduler, plan, dir);
            kill(scheduler);
            return Ok(Waited::Killed(silence));
        }
    }
}

fn read_outputs(stdout: ChildStdout, outputs: &Sender<Output>) -> Option<()> {
    let mut stdout = BufReader::new(stdout);
    loop {
        let output = match *stdout.fill_buf().ok()?.first()? {
            HEARTBEAT => Output::Heartbeat,
            RUN_OVER => Output::RunOver,
            _ => return outputs.send(Output::Line(stdout.lines().next()?.ok()?)).ok(),
        };
        stdout.consume(1);
        outputs.send(output).ok()?;
    }
}

/// Process 1 of the run, which is the only child of `scheduler`.
fn init_of(scheduler: &Child) -> Option<Pid> {
    let children =
        fs::read_to_string(format!("/proc/{0}/task/{0}/children", scheduler.id())).ok()?;
    Pid::from_raw(children.trim().parse().ok()?)
}

/// Ends all processes of the run.
fn kill(scheduler: &mut Child) {
    // Errors mean that the processes have ended. Without its input, a scheduler that works ends, too.
    if let Some(init) = init_of(scheduler) {
        let _ = kill_process(init, Signal::KILL);
    }
    drop(scheduler.stdin.take());
}

/// Copies the history and the logs out of the memory of the run, as far as they exist.
fn save_logs(scheduler: &Child, plan: &Plan, dir: &RunDir) {
    let Some(init) = init_of(scheduler) else { return };
    let inside = RunDir::at(Path::new(&format!("/proc/{}/root{DIR}", init.as_raw_nonzero())));
    let _ = copy_whole_lines(&inside.history(), &dir.path().join(HISTORY));
    for id in plan.target.ids() {
        let log = nodes::log(&dir.nodes(), id);
        let _ = fs::create_dir_all(log.parent().expect("a log is in a directory"));
        let _ = passwords::copy_masked(&nodes::log(&inside.nodes(), id), &log, &[]);
    }
}

/// The rest of the last line is still in a buffer of the run, and a history with half a line cannot be checked.
fn copy_whole_lines(from: &Path, to: &Path) -> io::Result<()> {
    let bytes = fs::read(from)?;
    let end = bytes.iter().rposition(|&byte| byte == b'\n').map_or(0, |last| last + 1);
    fs::write(to, masking::bytes(&bytes[..end]))
}
