//! Process 1 of a node: starts its commands, adds the time to each line of their output, and ends
//! with the first of them.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, PipeReader, Read, Write};
use std::os::fd::{AsFd, AsRawFd};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Stdio;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, Sender};
use std::sync::{Arc, Barrier};
use std::time::{Duration, SystemTime};
use std::{fs, process, thread};

use quorate_scheduler::guest;
use rustix::fs::{Mode, OFlags, open};
use rustix::io::Errno;
use rustix::mount::{MountFlags, mount, mount_bind};
use rustix::process::{
    Signal, WaitOptions, WaitStatus, getpid, kill_process, set_child_subreaper, wait,
};
use rustix::system::sethostname;
use rustix::thread::UnshareFlags;

use super::buffering::{LINE_BUFFERED, flush_each_line};
use super::error::MaskedProc;
use super::{enter_user_namespace, root, unshare};
use crate::masking;
use crate::processes::{descendants, kill_descendants};

/// The hidden subcommand of the checker that calls [`become_init`].
pub const SUBCOMMAND: &str = "host";

/// The variable that becomes `LD_PRELOAD` of the commands. Process 1 must not load libfaketime, which
/// names its shared memory by the process id: all nodes would share it.
pub(super) const PRELOAD: &str = "CHECKER_PRELOAD";

/// The variable with the most bytes of output that process 1 copies for each command.
pub(super) const OUTPUT_BYTES: &str = "CHECKER_OUTPUT_BYTES";

/// The variable that is set if the host has no namespaces.
pub(super) const WITHOUT_NAMESPACES: &str = "CHECKER_WITHOUT_NAMESPACES";

/// The variable that is set for a job. Its exit code must not confuse a failed start with a failed command.
pub(super) const IS_JOB: &str = "CHECKER_IS_JOB";

/// The exit code of a shell that cannot start a program.
const NOT_STARTED: u8 = 127;

/// The variable with the file to which Antithesis' SDKs write their assertions.
pub const SDK_FILE_VARIABLE: &str = "ANTITHESIS_SDK_LOCAL_OUTPUT";

/// In the log of a node with several commands, the start of the line that names the one that has ended.
pub const ENDED_PROCESS: &str = "checker: the node ends with its process ";

/// In virtual time, the time with which a line starts is wrong or rounded if it is older than this.
const OWN_TIME_AGE_MAX: Duration = Duration::from_micros(5);

/// A longer line of output becomes several lines of the log.
const LINE_BYTES_MAX: u64 = 64 << 10;

/// The user id of a node if the checker runs as root: some programs refuse to run as root, or as a
/// user without a name. This user has one on every system.
const USER: u32 = 1;

/// How long the last output of a command may take to arrive after its end, while other processes may
/// keep that output open.
const LAST_OUTPUT: Duration = Duration::from_millis(100);

/// The same if no process is left, so that only a busy machine can delay the log.
const COPYING_MAX: Duration = Duration::from_secs(5);

/// Whether the checker has asked for an orderly stop.
static IS_STOPPING: AtomicBool = AtomicBool::new(false);

/// Whether an exit code, of a shell or of [`become_init`], stands for a signal that only a bug causes.
pub fn is_crash(code: i32) -> bool {
    let signals = [
        Signal::SEGV,
        Signal::ABORT,
        Signal::BUS,
        Signal::ILL,
        Signal::FPE,
        Signal::TRAP,
        Signal::SYS,
    ];
    signals.iter().any(|signal| code == 128 + signal.as_raw())
}

/// Runs shell commands on the host `name` until the first of them ends. `commands`: the name and
/// the text of each command in turn. Returns the exit code of the command that ended, or 128 plus
/// the number of the signal that killed it. Fails if a command cannot be started. Without commands,
/// waits for its own end.
pub fn become_init(name: &str, commands: &[String]) -> io::Result<u8> {
    match isolate_and_run(name, commands) {
        Err(error) if std::env::var_os(IS_JOB).is_some() => {
            let now = humantime::format_rfc3339_micros(SystemTime::now());
            let _ = writeln!(io::stderr(), "{now} {error}");
            Ok(NOT_STARTED)
        }
        ended => ended,
    }
}

fn isolate_and_run(name: &str, commands: &[String]) -> io::Result<u8> {
    if std::env::var_os(WITHOUT_NAMESPACES).is_some() {
        // This process takes over two tasks of a PID namespace: it adopts orphans, and ends them all.
        set_child_subreaper(Some(getpid()))?;
        let end_all = || kill_descendants(getpid());
        let code = run_commands(commands, end_all);
        end_all();
        return code;
    }
    match isolate(name) {
        Err(error) if MaskedProc::is_cause_of(&error) => {
            let _ = writeln!(io::stderr(), "checker: {error}");
            return Ok(MaskedProc::EXIT_CODE);
        }
        isolated => isolated?,
    }
    run_commands(commands, || {})
}

/// `before_exit`: is called if the checker ends first.
fn run_commands(commands: &[String], before_exit: fn()) -> io::Result<u8> {
    thread::spawn(move || {
        // A byte asks for an orderly stop. The end of the input means that the checker has ended.
        while matches!(io::stdin().read(&mut [0]), Ok(1)) {
            terminate_all();
        }
        before_exit();
        process::exit(0);
    });
    let limit_bytes = std::env::var(OUTPUT_BYTES).ok().and_then(|text| text.parse().ok());
    let (is_open, all_closed) = mpsc::channel();
    let mut started = BTreeMap::new();
    for [name, command] in commands.as_chunks().0 {
        let (output, write) = io::pipe()?;
        guest::mark_log(write.as_fd());
        let prefix = if commands.len() > 2 { format!("{name}: ") } else { String::new() };
        start_copier(output, prefix, limit_bytes.unwrap_or(u64::MAX), is_open.clone());

        let mut shell = root::shell(command)?;
        shell.stdin(Stdio::null()).stdout(write.try_clone()?).stderr(write);
        shell.envs(std::env::var_os(PRELOAD).map(|library| ("LD_PRELOAD", library)));
        if std::env::var_os(LINE_BUFFERED).is_some() {
            let preload = std::env::var_os(PRELOAD).or(std::env::var_os("LD_PRELOAD"));
            flush_each_line(&mut shell, preload, std::env::var_os(WITHOUT_NAMESPACES).is_none());
        }
        shell.env_remove(OUTPUT_BYTES).env_remove(WITHOUT_NAMESPACES).env_remove(IS_JOB);
        for name in masking::passed_variables() {
            shell.env_remove(name);
        }
        if std::env::var_os(WITHOUT_NAMESPACES).is_some() {
            // If the checker ends while a process is paused, Linux sends SIGHUP to its whole group.
            shell.process_group(0);
        }
        let program = shell.get_program().display().to_string();
        let child =
            shell.spawn().map_err(|error| io::Error::other(format!("{program}: {error}")))?;
        started.insert(child.id(), name);
    }
    drop(is_open);
    while commands.is_empty() {
        thread::park();
    }
    loop {
        // Also waits for processes whose parent has ended.
        let Some((pid, status)) = wait(WaitOptions::empty())? else { continue };
        if let Some(name) = started.get(&(pid.as_raw_nonzero().get() as u32)) {
            let mut code = exit_code(status);
            if IS_STOPPING.load(Ordering::Acquire) {
                code = await_others(code);
            }
            let is_last = wait(WaitOptions::NOHANG).is_err_and(|error| error == Errno::CHILD);
            let _ = all_closed.recv_timeout(if is_last { COPYING_MAX } else { LAST_OUTPUT });
            if started.len() > 1 {
                let _ = io::stderr().write_all(format!("{ENDED_PROCESS}{name}\n").as_bytes());
            }
            return Ok(code as u8);
        }
    }
}

/// Signals all processes of the node, as systemd does. A shell would not pass the signal on.
fn terminate_all() {
    IS_STOPPING.store(true, Ordering::Release);
    for pid in descendants(getpid()) {
        // An error means that the process has ended.
        let _ = kill_process(pid, Signal::TERM);
    }
}

/// Waits for all processes. Returns the exit code of one that has crashed, or else `code`.
fn await_others(mut code: i32) -> i32 {
    while !is_crash(code)
        && let Ok(Some((_, status))) = wait(WaitOptions::empty())
    {
        if is_crash(exit_code(status)) {
            code = exit_code(status);
        }
    }
    code
}

fn exit_code(status: WaitStatus) -> i32 {
    status.exit_status().unwrap_or_else(|| 128 + status.terminating_signal().unwrap_or(0))
}

/// Gives this process its own host name, `/proc`, shared memory and root. Then gives up all rights over
/// the network of the host.
fn isolate(name: &str) -> io::Result<()> {
    let user = match fs::read_to_string("/proc/self/uid_map")?.split_whitespace().nth(1) {
        None | Some("0") => USER,
        Some(user) => user.parse().map_err(io::Error::other)?,
    };
    unshare(UnshareFlags::NEWNS | UnshareFlags::NEWUTS | UnshareFlags::NEWIPC)?;
    sethostname(name.as_bytes())?;
    let flags = MountFlags::NOSUID | MountFlags::NODEV | MountFlags::NOEXEC;
    mount("proc", "/proc", "proc", flags, None).map_err(|error| match error {
        Errno::PERM => io::Error::other(MaskedProc),
        error => error.into(),
    })?;
    // Shared memory must end with the node.
    mount("tmpfs", "/dev/shm", "tmpfs", flags, None)?;
    // Some programs refuse to start if the process number in their old lock file is in use. Each
    // namespace counts from 1, so start from another number.
    let _ = fs::write("/proc/sys/kernel/ns_last_pid", fastrand::u16(100..30_000).to_string());
    if let Some(file) = std::env::var_os(SDK_FILE_VARIABLE) {
        // After an error, all processes share one file.
        let _ = separate_by_process(Path::new(&file));
    }
    root::enter_if_given()?;
    enter_user_namespace(user)
}

/// Makes `file` lead each process to another file beside it, which is named after the id of that process.
/// The text of the link `/proc/self` is this id, and Linux resolves it where the link is mounted.
fn separate_by_process(file: &Path) -> io::Result<()> {
    let covered = fs::File::create_new(file)?;
    let link =
        open("/proc/self", OFlags::PATH | OFlags::NOFOLLOW | OFlags::CLOEXEC, Mode::empty())?;
    mount_bind(format!("/proc/self/fd/{}", link.as_raw_fd()), file)?;
    // The checker must not take it for a file that a program has opened and left empty.
    Ok(rustix::fs::fchmod(covered, Mode::RUSR | Mode::RGRP | Mode::ROTH)?)
}

/// Starts a thread for [`copy_output`], which drops `is_open` at its end. Waits until the scheduler knows that thread,
/// and so cannot stall it: an early kill would lose all lines of the command.
fn start_copier(output: PipeReader, prefix: String, limit_bytes: u64, is_open: Sender<()>) {
    let marked = Arc::new(Barrier::new(2));
    let of_copier = marked.clone();
    thread::spawn(move || {
        let is_on_time = guest::mark_log_copier();
        of_copier.wait();
        copy_output(output, &prefix, limit_bytes, is_on_time);
        drop(is_open);
    });
    marked.wait();
}

/// Copies the output of a command to standard error, each line with the time and a prefix. After
/// `limit_bytes`, lets the command wait until the checker ends the run. `is_on_time`: whether this thread
/// reads each line at once, and has a clock that no fault changes.
fn copy_output(output: PipeReader, prefix: &str, limit_bytes: u64, is_on_time: bool) {
    let mut output = BufReader::new(output);
    let mut copied_bytes = 0;
    // The output of other commands is not a log, but an answer to the checker.
    let masks = masking::passed_variables().next().is_some();
    while copied_bytes <= limit_bytes {
        let Some(lines) = next_lines(&mut output) else { return };
        let now = SystemTime::now();
        let start = format!("{} {prefix}", humantime::format_rfc3339_micros(now));
        let is_right = |time: SystemTime| {
            !is_on_time || now.duration_since(time).is_ok_and(|age| age < OWN_TIME_AGE_MAX)
        };
        let mut text = String::new();
        for line in String::from_utf8_lossy(&lines).lines() {
            // The lines of Quorate already start with the time, in the same format.
            if !prefix.is_empty() || !own_time(line).is_some_and(is_right) {
                text += &start;
            }
            text += line.trim_end();
            text.push('\n');
        }
        if masks {
            text = masking::text(&text);
        }
        // One write, so that lines of different commands do not mix.
        let _ = io::Write::write_all(&mut io::stderr(), text.as_bytes());
        copied_bytes += text.len() as u64;
    }
    loop {
        thread::park();
    }
}

/// Waits for a line, and returns it with all whole lines that have arrived. `None` at the end.
fn next_lines(output: &mut BufReader<PipeReader>) -> Option<Vec<u8>> {
    let mut lines = Vec::new();
    output.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut lines).ok()?;
    if let Some(last_end) = output.buffer().iter().rposition(|byte| *byte == b'\n') {
        lines.extend_from_slice(&output.buffer()[..=last_end]);
        output.consume(last_end + 1);
    }
    (!lines.is_empty()).then_some(lines)
}

fn own_time(line: &str) -> Option<SystemTime> {
    humantime::parse_rfc3339(line.split_once(' ')?.0).ok()
}
