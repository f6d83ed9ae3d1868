//! The OS process of a client program: its input, its output and its standard error.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, PipeReader, PipeWriter, Read, Write};
use std::os::fd::AsFd;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, SyncSender};
use std::thread;
use std::time::{Duration, Instant};

use quorate_lab::masking;
use quorate_scheduler::guest;
use rustix::io::{Errno, ioctl_fionread};
use rustix::process::{
    Pid, Signal, WaitId, WaitIdOptions, WaitOptions, kill_process, kill_process_group, waitid,
    waitpid,
};
use serde_json::Value as Json;

use super::{Startup, fork_server};
use crate::assertions::{AssertionFiles, Assertions};
use crate::budget::{Meter, Size, Watched};
use crate::guard;
use crate::text::printable;

/// The most standard error that is copied to the log after one operation.
const COPIED_BYTES_MAX: u64 = 4 << 20;

/// How long a program that has closed its output may take to end.
const END: Duration = Duration::from_secs(1);

/// How to start a client program.
#[derive(Clone)]
pub(crate) struct Launch {
    /// The program and its arguments.
    pub words: Vec<String>,
    /// The working directory.
    pub dir: PathBuf,
    /// Further environment variables.
    pub variables: Vec<(&'static str, String)>,
    /// The file to which the standard error of all client programs is appended.
    pub log: PathBuf,
    pub meter: Meter,
    pub assertions: Assertions,
    pub startup: Arc<Startup>,
}

/// A piece of the standard output.
pub(super) enum Output {
    Line(Vec<u8>),
    /// A line of more than this budget.
    HugeLine(Size),
    End,
}

/// A running program, which is killed on drop with all processes that it has started.
pub(super) struct Process {
    /// A child of this process, which leads its own process group.
    pid: Pid,
    input: PipeWriter,
    /// The size of the latest request.
    request_bytes: u64,
    output: Receiver<Output>,
    /// The standard error of this program alone, at the position up to which it is in `log`.
    errors: Arc<File>,
    log: File,
    /// The last line of the standard error.
    last_error: Option<String>,
    meter: Meter,
    _assertion_files: AssertionFiles,
}

impl Process {
    pub(super) fn start(launch: &Launch) -> io::Result<Process> {
        let assertion_files = launch.assertions.create_files("a client")?;
        let variables = [&launch.variables[..], &assertion_files.variables].concat();
        let launch = &Launch { variables, ..launch.clone() };
        let Launch { log, meter, .. } = launch;
        // A file, because a pipe could block the program. Programs may use its directory.
        let own = log.with_extension(format!("{:x}.log", fastrand::u64(..)));
        let stderr = File::options().create_new(true).append(true).open(&own)?;
        let errors = Arc::new(File::open(&own)?);
        meter.watch(Watched::ClientErrors(Arc::downgrade(&errors)));
        fs::remove_file(&own)?;
        let log = File::options().create(true).append(true).open(log)?;
        guest::mark_log(stderr.as_fd());
        guest::mark_log(log.as_fd());
        let (stdin, input) = io::pipe()?;
        let (replies, stdout) = io::pipe()?;
        let pid = match fork_server::start(launch, [stdin.as_fd(), stdout.as_fd(), stderr.as_fd()])
        {
            Some(pid) => pid,
            None => spawn(launch, stdin, stdout, stderr)?,
        };
        let (send, output) = mpsc::sync_channel(4);
        let process = Process {
            pid,
            input,
            request_bytes: 0,
            output,
            errors,
            log,
            last_error: None,
            meter: meter.clone(),
            _assertion_files: assertion_files,
        };
        let line_bytes = meter.budgets().line_bytes;
        // The thread ends with the program.
        thread::Builder::new().spawn(move || read_lines(replies, line_bytes, &send))?;
        Ok(process)
    }

    /// Sends a request. Does not block if the program has read the previous one.
    pub(super) fn send(&mut self, request: &Json) {
        let line = format!("{request}\n");
        self.request_bytes = line.len() as u64;
        // An error means that the program has ended, which its output shows.
        let _ = self.input.write_all(line.as_bytes());
    }

    /// Whether the program has begun to read the latest request.
    pub(super) fn has_read(&self) -> bool {
        !ioctl_fionread(&self.input).is_ok_and(|unread_bytes| unread_bytes >= self.request_bytes)
    }

    /// Returns the next output; `None` if there is none by `deadline`. Kills the program and fails
    /// as soon as the run has exceeded a budget.
    pub(super) fn next(&self, deadline: Instant) -> Result<Option<Output>, String> {
        const POLL_INTERVAL: Duration = Duration::from_millis(250);
        loop {
            if let Some(exceeded) = self.meter.exceeded() {
                let _ = kill_process_group(self.pid, Signal::KILL);
                return Err(exceeded.to_string());
            }
            let left = deadline.saturating_duration_since(Instant::now());
            match self.output.recv_timeout(left.min(POLL_INTERVAL)) {
                Ok(output) => return Ok(Some(output)),
                Err(RecvTimeoutError::Timeout) if left > POLL_INTERVAL => {}
                Err(RecvTimeoutError::Timeout) => return Ok(None),
                // The program may have ended because its standard error has filled the directory.
                Err(RecvTimeoutError::Disconnected) if self.meter.measure().is_some() => {}
                Err(RecvTimeoutError::Disconnected) => return Ok(Some(Output::End)),
            }
        }
    }

    /// The exit status of a program that has closed its output, and the cause of its end. The text
    /// can follow a sentence, and may be empty.
    pub(crate) fn last_words(&mut self) -> String {
        let status = self.ending().map_or(String::new(), |ending| format!(" ({ending})"));
        let cause = self.traceback().or(self.last_error.take());
        status + &cause.map_or(String::new(), |line| format!(": {line}"))
    }

    /// Waits for the end of the program, but keeps its process id reserved for [`Drop`].
    fn ending(&self) -> Option<String> {
        let deadline = Instant::now() + END;
        let options = WaitIdOptions::EXITED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT;
        while Instant::now() < deadline {
            if let Some(status) = waitid(WaitId::Pid(self.pid), options).ok()? {
                let code = status.exit_status().map(|code| format!("exit code {code}"));
                return code.or(status.terminating_signal().map(|n| format!("signal {n}")));
            }
            thread::sleep(Duration::from_millis(2));
        }
        None
    }

    /// Copies new standard error to the log. Returns the cause if it contains a traceback.
    pub(super) fn traceback(&mut self) -> Option<String> {
        let mut bytes = Vec::new();
        // The log is only for people, so the run continues without it.
        let _ = (&*self.errors).take(COPIED_BYTES_MAX).read_to_end(&mut bytes);
        let _ = self.log.write_all(&masking::bytes(&bytes));
        let text = String::from_utf8_lossy(&bytes);
        let last = text.lines().map(str::trim).rfind(|line| !line.is_empty())?;
        self.last_error = Some(printable(last));
        cause_in(&text).map(printable)
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // A script may have started the real client, which must not send anything later. Errors mean
        // that the processes have ended.
        let _ = kill_process_group(self.pid, Signal::KILL);
        let _ = kill_process(self.pid, Signal::KILL);
        while waitpid(Some(self.pid), WaitOptions::empty()).err() == Some(Errno::INTR) {}
    }
}

fn spawn(launch: &Launch, stdin: PipeReader, stdout: PipeWriter, stderr: File) -> io::Result<Pid> {
    let Launch { words, dir, variables, .. } = launch;
    let mut command = guard::command(Path::new(&words[0]))?;
    command.args(&words[1..]).current_dir(dir).envs(variables.iter().cloned());
    // Ctrl-C must reach only the checker.
    command.process_group(0);
    Ok(Pid::from_child(&command.stdin(stdin).stdout(stdout).stderr(stderr).spawn()?))
}

fn read_lines(stdout: PipeReader, line_bytes: u64, send: &SyncSender<Output>) {
    let mut stdout = BufReader::new(stdout);
    loop {
        let mut line = Vec::new();
        let output = match (&mut stdout).take(line_bytes).read_until(b'\n', &mut line) {
            Ok(0) | Err(_) => return,
            Ok(size_bytes) if size_bytes as u64 == line_bytes => Output::HugeLine(Size(line_bytes)),
            Ok(_) => Output::Line(line),
        };
        if send.send(output).is_err() {
            return;
        }
    }
}

/// Returns the line with the cause of the last traceback of Python, Java, Go, Rust or Node.js in
/// `text`.
fn cause_in(text: &str) -> Option<&str> {
    let lines: Vec<&str> = text.lines().collect();
    let is_indented = |line: &str| line.starts_with([' ', '\t']);
    let is_frame = |line: &str| is_indented(line) && line.trim_start().starts_with("at ");
    lines.iter().enumerate().rev().find_map(|(at, &line)| {
        let mut later = lines[at + 1..].iter().copied();
        if line.starts_with("Traceback (most recent call last)") {
            later.find(|line| !is_indented(line)).or(Some(line))
        } else if line.starts_with("thread '") && line.contains(" panicked at ") {
            later.next().or(Some(line))
        } else {
            let has_frames = !is_indented(line) && later.next().is_some_and(is_frame);
            (has_frames || line.starts_with("panic: ")).then_some(line)
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cause_of_a_traceback_is_found() {
        for (text, cause) in [
            ("connected\nretrying\n", None),
            (
                "Traceback (most recent call last):\n  File \"c.py\"\n    f()\nKeyError: 1\nbye\n",
                Some("KeyError: 1"),
            ),
            ("java.io.IOException: no\n\tat C.main(C.java:3)\n", Some("java.io.IOException: no")),
            ("TypeError: x\n    at f (c.js:1:1)\n    at g\n\nNode.js v20\n", Some("TypeError: x")),
            ("panic: nil map\n\ngoroutine 1 [running]:\nmain.main()\n", Some("panic: nil map")),
            ("thread 'main' panicked at c.rs:2:5:\nno reply\nnote: run with\n", Some("no reply")),
        ] {
            assert_eq!(cause_in(text), cause, "{text}");
        }
    }
}
