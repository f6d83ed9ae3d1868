//! The process of a model: it gets lines, and answers each with one.

use std::io::{self, ErrorKind, Read, Write};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, ChildStderr, ChildStdin, ChildStdout, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::process::{Pid, Signal, kill_process_group};

/// The time for an answer, and for the first one, before which a program may be compiled.
const TIMEOUT: Duration = Duration::from_secs(10);
const FIRST_TIMEOUT: Duration = Duration::from_secs(30);

/// The time that a program has to exit once it has closed its output, or has got its last request.
const EXIT_TIMEOUT: Duration = Duration::from_millis(200);

/// The time after which a silent program is tested for an exit. Its children may keep its output open.
const EXIT_INTERVAL: Duration = Duration::from_millis(100);

/// Number of bytes at the end of the standard error that are kept.
const ERRORS_BYTES_MAX: usize = 16 << 10;

/// A running model. All its processes end when this is dropped, or when the checker is killed.
pub(super) struct Process {
    child: Child,
    /// Leads the process group, and kills it when its input is closed.
    guard: Child,
    input: Option<ChildStdin>,
    output: ChildStdout,
    /// `None` once it is closed.
    errors: Option<ChildStderr>,
    /// What was read from `output`, and is not a whole answer yet.
    unread: Vec<u8>,
    last_errors: Vec<u8>,
    buffer: Box<[u8]>,
    has_answered: bool,
    /// The end of the time for the file.
    deadline: Option<Instant>,
    answers_bytes_max: usize,
}

/// The reason why a request got no answer.
#[derive(Debug)]
pub(super) enum Silence {
    /// The time for the file has expired, after this time without an answer.
    Late(Duration),
    /// The program did not answer within this time.
    Hangs(Duration),
    /// The program has ended, or only closed its output. Contains the last of its standard error.
    Ended(Option<ExitStatus>, String),
    /// The program printed more than this number of bytes.
    TooLong(usize),
    /// The program printed this in addition to its answers.
    Surplus(String),
    /// The program printed bytes that are not UTF-8.
    NoText,
    Io(io::Error),
}

impl Process {
    /// Starts `program`: a file, or else a command for the shell.
    pub(super) fn start(
        program: &str,
        deadline: Option<Instant>,
        answers_bytes_max: usize,
    ) -> io::Result<Process> {
        let mut guard = Command::new("/bin/sh");
        guard.args(["-c", "read line; kill -KILL 0"]).process_group(0);
        let mut guard =
            guard.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn()?;

        let mut command = command(program);
        command.process_group(Pid::from_child(&guard).as_raw_nonzero().get());
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().inspect_err(|_| _ = guard.wait())?;
        let process = Process {
            input: child.stdin.take(),
            output: child.stdout.take().expect("it is a pipe"),
            errors: child.stderr.take(),
            child,
            guard,
            unread: Vec::new(),
            last_errors: Vec::new(),
            buffer: vec![0; 64 << 10].into(),
            has_answered: false,
            deadline,
            answers_bytes_max,
        };
        // A program that waits for its answers to be read takes no further requests.
        rustix::io::ioctl_fionbio(process.input.as_ref().expect("it is a pipe"), true)?;
        Ok(process)
    }

    /// Sends all `requests` at once, and adds their answers to `answers`, which must be empty. After a
    /// failure, the request without an answer is at the index `answers.len()`, or is the last one.
    pub(super) fn ask(
        &mut self,
        requests: &[&str],
        answers: &mut Vec<String>,
    ) -> Result<(), Silence> {
        let lines = requests.join("\n") + "\n";
        let mut unsent = lines.as_bytes();
        let mut since = Instant::now();
        let mut bytes = 0;
        while answers.len() < requests.len() {
            let timeout = if self.has_answered { TIMEOUT } else { FIRST_TIMEOUT };
            let now = Instant::now();
            let silence = now - since;
            if self.deadline.is_some_and(|deadline| now >= deadline) {
                return Err(Silence::Late(silence));
            } else if silence >= timeout {
                return Err(Silence::Hangs(timeout));
            } else if silence >= EXIT_INTERVAL
                && matches!(self.child.try_wait(), Ok(Some(status)) if !status.success())
            {
                return Err(self.ended());
            }

            unsent = self.send(unsent);
            let end = self.deadline.map_or(now + EXIT_INTERVAL, |end| end.min(now + EXIT_INTERVAL));
            let known = self.unread.len();
            if !self.receive(!unsent.is_empty(), end).map_err(Silence::Io)? {
                return Err(self.ended());
            }
            bytes += self.unread.len() - known;
            if bytes > self.answers_bytes_max {
                return Err(Silence::TooLong(self.answers_bytes_max));
            }
            let Some(last) = memchr::memrchr(b'\n', &self.unread[known..]) else { continue };
            let text = str::from_utf8(&self.unread[..known + last]).map_err(|_| Silence::NoText)?;
            for line in text.lines().map(str::trim).filter(|line| !line.is_empty()) {
                answers.push(line.trim_start_matches('\u{feff}').to_string());
                self.has_answered = true;
                since = Instant::now();
            }
            self.unread.drain(..=known + last);
        }
        match answers.get(requests.len()) {
            Some(_) => {
                Err(Silence::Surplus(answers[requests.len() - 1..=requests.len()].join("\n")))
            }
            None => Ok(()),
        }
    }

    /// Closes the input. Fails if the program has printed more than its answers, because then each
    /// answer may have been taken for that of a later request.
    pub(super) fn finish(&mut self) -> Result<(), Silence> {
        self.input = None;
        let end = Instant::now() + EXIT_TIMEOUT;
        while self.unread.trim_ascii().is_empty() {
            if Instant::now() >= end || !self.receive(false, end).map_err(Silence::Io)? {
                return Ok(());
            }
        }
        Err(Silence::Surplus(String::from_utf8_lossy(self.unread.trim_ascii()).into_owned()))
    }

    /// Writes as much as the pipe takes, and returns the rest. If the program has closed its input, its
    /// output shows the reason.
    fn send<'a>(&mut self, bytes: &'a [u8]) -> &'a [u8] {
        if bytes.is_empty() {
            return bytes;
        }
        let Some(input) = &mut self.input else { return &[] };
        match input.write(bytes) {
            Ok(count) => &bytes[count..],
            Err(error)
                if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) =>
            {
                bytes
            }
            Err(_) => &[],
        }
    }

    /// Waits until `end` at most, and reads what has arrived. Returns false if the output is closed.
    /// `is_sending`: whether to return as soon as the input takes more.
    fn receive(&mut self, is_sending: bool, end: Instant) -> io::Result<bool> {
        let mut pipes = vec![PollFd::new(&self.output, PollFlags::IN)];
        pipes.extend(self.errors.as_ref().map(|errors| PollFd::new(errors, PollFlags::IN)));
        if is_sending {
            pipes.extend(self.input.as_ref().map(|input| PollFd::new(input, PollFlags::OUT)));
        }
        let left = Timespec::try_from(end.saturating_duration_since(Instant::now())).ok();
        match poll(&mut pipes, left.as_ref()) {
            Err(rustix::io::Errno::INTR) => return Ok(true),
            polled => polled?,
        };
        let has_output = !pipes[0].revents().is_empty();
        let has_errors = self.errors.is_some() && !pipes[1].revents().is_empty();

        if has_errors {
            self.read_errors()?;
        }
        if !has_output {
            return Ok(true);
        }
        let count = self.output.read(&mut self.buffer)?;
        self.unread.extend_from_slice(&self.buffer[..count]);
        Ok(count > 0)
    }

    fn read_errors(&mut self) -> io::Result<()> {
        let Some(errors) = &mut self.errors else { return Ok(()) };
        let count = errors.read(&mut self.buffer)?;
        self.errors.take_if(|_| count == 0);
        self.last_errors.extend_from_slice(&self.buffer[..count]);
        self.last_errors.drain(..self.last_errors.len().saturating_sub(ERRORS_BYTES_MAX));
        Ok(())
    }

    /// Collects the last words and the status of a program that has closed its output.
    fn ended(&mut self) -> Silence {
        const PAUSE: Timespec = Timespec { tv_sec: 0, tv_nsec: 1_000_000 };
        let end = Instant::now() + EXIT_TIMEOUT;
        let mut status = None;
        while (status.is_none() || self.errors.is_some()) && Instant::now() < end {
            let errors = self.errors.as_ref().map(|errors| PollFd::new(errors, PollFlags::IN));
            if poll(&mut Vec::from_iter(errors), Some(&PAUSE)) == Ok(1)
                && self.read_errors().is_err()
            {
                break;
            }
            status = self.child.try_wait().ok().flatten();
        }
        Silence::Ended(status, String::from_utf8_lossy(&self.last_errors).into_owned())
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // Each of these fails only if the processes have ended. The program may have left the group.
        let _ = kill_process_group(Pid::from_child(&self.guard), Signal::KILL);
        let _ = self.child.kill();
        let _ = self.child.wait();
        let _ = self.guard.wait();
    }
}

fn command(program: &str) -> Command {
    if Path::new(program).is_file() {
        return Command::new(Path::new(".").join(program));
    }
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", program]);
    shell
}
