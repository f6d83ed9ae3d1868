//! Hosts in Linux namespaces: each node of a system has its own network, host name and processes.
//! Needs no root, only user namespaces and `/dev/net/tun`.
//!
//! ```text
//!   checker, on the host c with all clients      user, mount and network namespace: `enter`
//!     ├─ host n1: a network namespace with a TUN device, and all packets pass through the checker
//!     │    └─ `checker host`, process 1 of a PID namespace for each start: see `init`
//!     │         └─ sh -c "exec etcd ..."
//!     └─ host n2 ...
//! ```
//! Everything ends with the checker, however the checker ends: process 1 ends when its standard
//! input is closed, and Linux then kills all other processes of its namespace.
//!
//! In real time, programs get no proxy variables, such as `http_proxy`, `https_proxy` and
//! `all_proxy`. A link without a fault passes up to 64 KiB of TCP in one packet, for speed.

use std::fs::{self, File};
use std::io::{self, Read};
use std::net::Ipv4Addr;
use std::os::fd::AsFd;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use rustix::mount::{
    MountFlags, MountPropagationFlags, UnmountFlags, mount, mount_bind, mount_change, unmount,
};
use rustix::process::{Pid, Signal, kill_process};
use rustix::thread::{LinkNameSpaceType, UnshareFlags, move_into_link_name_space};

use quorate_client::wire::NodeId;
use quorate_scheduler::guest;

use crate::budget::{Excess, Meter};
use crate::disk::Disk;
use crate::processes::{is_stopped, kill_descendants, processes_of};

pub(crate) mod buffering;
pub(crate) mod clock;
mod deadlines;
mod error;
pub(crate) mod init;
pub(crate) mod jobs;
mod link;
pub(crate) mod obstacles;
pub(crate) mod root;
mod seccomp;
pub(crate) mod supervisor;
pub(crate) mod tcp_timers;

pub use buffering::LINE_BUFFERED;
pub use clock::check_time;
pub use error::Error;
pub use init::{ENDED_PROCESS, SDK_FILE_VARIABLE, is_crash};
pub use init::{SUBCOMMAND, become_init};
pub use jobs::Job;
use jobs::Jobs;
pub use obstacles::{obstacle_to_disks, obstacles_to_hosts};
pub use root::Root;
use supervisor::Supervisor;
pub use supervisor::check_seccomp;
pub use tcp_timers::dropped_packets;

const NODES_MAX: u8 = 32;

/// The last byte of the IP address of the clients, which share one host.
const CLIENTS: u8 = 100;

/// Protocols for which a variable such as `http_proxy` makes programs use a proxy.
const PROXIED: [&str; 8] = ["all", "ftp", "grpc", "http", "https", "socks", "ws", "wss"];

/// The host of one node, with a network of its own.
pub struct Host {
    node: u16,
    name: String,
    /// The root directory of its commands, if it is not that of the machine.
    root: Option<Root>,
    jobs: Mutex<Jobs>,
    /// The network namespace of the host, which exists as long as this file is open. `None` for a
    /// host without namespaces.
    network: Option<File>,
    /// The simulated disk in the data directory of the node; `None` if no fault needs one.
    pub disk: Option<Disk>,
    /// Whether [`Host::prepare_set_time`] was called.
    sets_time: AtomicBool,
    meter: Meter,
}

/// Returns the IP address of a node. Nodes are numbered from 1.
pub fn address(node: u16) -> Ipv4Addr {
    Ipv4Addr::new(10, 77, 0, node as u8)
}

/// Returns the IP address of the host on which all clients run.
pub fn clients_address() -> Ipv4Addr {
    address(CLIENTS.into())
}

/// Moves the checker into the sandbox, on the host of the clients. Call it from the main thread
/// before any other thread starts, because Linux refuses it later. Further calls have no effect.
/// Removes variables such as `http_proxy` from the environment, because no proxy is reachable there.
pub fn enter() -> Result<(), Error> {
    static ENTERED: AtomicBool = AtomicBool::new(false);
    if ENTERED.swap(true, Ordering::Relaxed) {
        return Ok(());
    }
    enter_user_namespace(0).map_err(Error::Namespaces)?;
    for name in PROXIED.map(|protocol| format!("{protocol}_proxy")) {
        #[expect(unsafe_code, reason = "the only way to reach every program that is started later")]
        // SAFETY: no other thread exists, or Linux would have refused the user namespace.
        unsafe {
            std::env::remove_var(name.to_uppercase());
            std::env::remove_var(name);
        }
    }
    unshare(UnshareFlags::NEWNS | UnshareFlags::NEWNET).map_err(Error::Namespaces)?;
    name_hosts().map_err(Error::Names)?;
    link::set_up("lo").map_err(Error::Network)
}

/// Moves the process to a new user namespace, in which it may create other namespaces. `inner`: the
/// user id and the group id of the process there.
fn enter_user_namespace(inner: u32) -> io::Result<()> {
    let (user, group) = (rustix::process::geteuid(), rustix::process::getegid());
    unshare(UnshareFlags::NEWUSER)?;
    fs::write("/proc/self/setgroups", "deny")?;
    fs::write("/proc/self/uid_map", format!("{inner} {} 1", user.as_raw()))?;
    fs::write("/proc/self/gid_map", format!("{inner} {} 1", group.as_raw()))
}

#[expect(deprecated, reason = "safe without the flag FILES, which no caller uses")]
fn unshare(flags: UnshareFlags) -> io::Result<()> {
    Ok(rustix::thread::unshare(flags)?)
}

/// Replaces `/etc/hosts`, for this process and its children, by a file with the names of all hosts.
fn name_hosts() -> io::Result<()> {
    mount_change("/", MountPropagationFlags::PRIVATE | MountPropagationFlags::REC)?;
    replace("/etc/hosts", &hosts_file(&[]))?;
    let sources = fs::read_to_string("/etc/nsswitch.conf").ok();
    let sources = sources.as_deref().and_then(with_hosts_file_first);
    sources.map_or(Ok(()), |sources| replace("/etc/nsswitch.conf", &sources))
}

/// Gives the first nodes further names, beside n1, n2 and so on. Call [`enter`] first.
pub fn name_nodes(names: &[String]) -> Result<(), Error> {
    // It is the copy that `enter` has mounted.
    fs::write("/etc/hosts", hosts_file(names)).map_err(Error::Names)
}

fn hosts_file(names: &[String]) -> String {
    let mut text = format!("127.0.0.1 localhost\n{} c\n", clients_address());
    for node in 1..=NODES_MAX.into() {
        let name = names.get(usize::from(node) - 1).map(|name| format!("{name} "));
        text += &format!("{} {}n{node}\n", address(node), name.unwrap_or_default());
    }
    text
}

/// Changes the text of `nsswitch.conf` so that `/etc/hosts` is asked first: a service of this machine
/// does not know the hosts, and its reply may be final. `None` if no change is needed.
fn with_hosts_file_first(text: &str) -> Option<String> {
    let change = |line: &str| {
        let sources = line.trim_start().strip_prefix("hosts:")?.trim_start();
        (!sources.starts_with("files")).then(|| format!("hosts: files {sources}"))
    };
    let lines = text.lines().map(|line| change(line).unwrap_or_else(|| line.to_string()) + "\n");
    text.lines().find_map(change).map(|_| lines.collect())
}

/// Replaces the contents of a file, for this process and its children.
fn replace(path: &str, text: &str) -> io::Result<()> {
    // A deleted file could not be mounted again, as a node does that has a root of its own. So the file stays
    // in a file system that only this mount keeps.
    let dir = tempfile::tempdir()?;
    mount("tmpfs", dir.path(), "tmpfs", MountFlags::NOSUID | MountFlags::NODEV, None)?;
    let file = dir.path().join("file");
    let bind = || {
        fs::write(&file, text)?;
        // Programs that run as another user must be able to read it.
        fs::set_permissions(&file, std::os::unix::fs::PermissionsExt::from_mode(0o644))?;
        io::Result::Ok(mount_bind(&file, path)?)
    };
    let bound = bind();
    unmount(dir.path(), UnmountFlags::DETACH)?;
    bound
}

/// Creates and opens the TUN device of the clients. Call [`enter`] first.
pub fn clients_device() -> Result<File, Error> {
    link::open_tun(clients_address())
}

impl Host {
    /// Creates the host of a node, and opens its TUN device. Call [`enter`] first.
    pub fn create(node: u16) -> Result<(Host, File), Error> {
        let create = move || {
            unshare(UnshareFlags::NEWNET).map_err(Error::Namespaces)?;
            link::set_up("lo").map_err(Error::Network)?;
            let tun = link::open_tun(address(node))?;
            // Nodes may use ports below 1024, unless a container protects this file.
            let _ = fs::write("/proc/sys/net/ipv4/ip_unprivileged_port_start", "0");
            let network = File::open("/proc/thread-self/ns/net").map_err(Error::Namespaces)?;
            Ok((Host { network: Some(network), ..Host::without_namespaces(node) }, tun))
        };
        in_thread(create).map_err(Error::Namespaces)?
    }

    /// Prepares the commands that start from now on for [`set_time`]: their waits until a time of day
    /// then follow the time that they read. This costs some microseconds for each such wait.
    pub fn prepare_set_time(&self) {
        self.sets_time.store(true, Ordering::Relaxed);
    }

    /// Returns a command for [`Host::spawn`] that runs `commands` at the same time, until the first
    /// of them ends. Each consists of a name for its log lines and the text of a shell command.
    pub fn command<'a>(
        &self,
        commands: impl Iterator<Item = (&'a str, &'a str)>,
    ) -> io::Result<Command> {
        let mut command = Command::new(std::env::current_exe()?);
        command.arg(SUBCOMMAND).arg(&self.name).arg("--");
        if let Some(root) = &self.root {
            command.env(root::VARIABLE, serde_json::to_string(root)?);
        }
        for (name, text) in commands {
            command.args([name, text]);
        }
        Ok(command)
    }

    /// Runs the shell command `text` in `dir` and returns its output, joined to one line. Fails if
    /// the command fails; the error then contains the output.
    pub fn run(&self, text: &str, dir: &Path) -> Result<String, String> {
        self.run_within(text, dir, Duration::MAX).expect("it has no timeout")
    }

    /// Starts a command that [`Host::command`] returned. Its processes end when the standard input
    /// of the returned child is closed.
    pub fn spawn(&self, command: &mut Command) -> io::Result<Child> {
        command.stdin(Stdio::piped());
        let budgets = self.meter.budgets();
        command.env(init::OUTPUT_BYTES, budgets.log_bytes.max(budgets.line_bytes).to_string());
        let preload = command.get_envs().find(|(name, _)| *name == "LD_PRELOAD");
        if let Some(library) = preload.and_then(|(_, library)| Some(library?.to_owned())) {
            command.env_remove("LD_PRELOAD").env(init::PRELOAD, library);
        }
        let Some(namespace) = &self.network else {
            // Ctrl-C must reach only the checker.
            return command.env(init::WITHOUT_NAMESPACES, "1").process_group(0).spawn();
        };

        let disk = self.disk.as_ref().map(Disk::current_mount);
        let supervisor = Supervisor::new(disk, self.sets_time.load(Ordering::Relaxed));
        // A new thread, because a thread can create only one PID namespace, and keeps its filter.
        let (listener, child) = in_thread(|| {
            let network = Some(LinkNameSpaceType::Network);
            move_into_link_name_space(namespace.as_fd(), network)?;
            unshare(UnshareFlags::NEWPID)?;
            guest::set_group_of_children(self.node);
            let listener = supervisor.as_ref().map(Supervisor::listen).transpose()?;
            io::Result::Ok((listener, command.spawn()?))
        })??;
        if let Some((supervisor, listener)) = supervisor.zip(listener) {
            supervisor.start(listener, child.id())?;
        }
        Ok(child)
    }
}

impl Host {
    /// Creates a host that shares the network and the processes of this machine. Its processes can
    /// still be paused and killed, and they still end with the checker.
    pub fn without_namespaces(node: u16) -> Host {
        Host {
            node,
            name: format!("n{node}"),
            root: None,
            jobs: Mutex::default(),
            network: None,
            disk: None,
            sets_time: AtomicBool::new(false),
            meter: Meter::default(),
        }
    }

    /// The host of the clients, for commands that no fault affects. Call [`enter`] first.
    pub fn of_clients(meter: Meter) -> Result<Host, Error> {
        let network = File::open("/proc/thread-self/ns/net").map_err(Error::Namespaces)?;
        Ok(Host {
            name: String::from("c"),
            network: Some(network),
            meter,
            ..Host::without_namespaces(0)
        })
    }

    /// Sets the host name that its commands see.
    pub fn set_name(&mut self, name: String) {
        self.name = name;
    }

    /// Sets the root directory of its commands.
    pub fn set_root(&mut self, root: Root) {
        self.root = Some(root);
    }

    /// Prepares the kill of `init`, the first process of a node. Only in a namespace do all other
    /// processes end with that one.
    pub fn prepare_kill(&self, init: &Child) {
        if self.network.is_none() {
            // Otherwise it could start a command just after the others were killed.
            let init = Pid::from_child(init);
            while kill_process(init, Signal::STOP).is_ok() && !is_stopped(init) {
                thread::yield_now();
            }
            kill_descendants(init);
        }
    }

    /// Counts the output of commands against the budgets of a run, and ends them at any excess.
    pub fn set_meter(&mut self, meter: Meter) {
        self.meter = meter;
    }

    /// Returns the process of a node that uses the most memory, except `init`, its process 1.
    pub fn largest(init: &Child) -> Option<Pid> {
        let pages = |pid: &Pid| {
            let memory =
                fs::read_to_string(format!("/proc/{}/statm", pid.as_raw_nonzero())).ok()?;
            memory.split(' ').nth(1)?.parse::<u64>().ok()
        };
        // A process that has ended has no pages.
        processes_of(init).into_iter().filter(|pid| pages(pid) > Some(0)).max_by_key(pages)
    }

    /// Fails if this machine forbids the `/proc` of a node. Other reasons why no command can start
    /// show at the first start.
    pub fn check_proc(&self) -> Result<(), Error> {
        match self.run_with_code("true", Path::new("/"), Duration::MAX) {
            Some(Err((Some(code), _))) if code == i32::from(error::MaskedProc::EXIT_CODE) => {
                Err(Error::Namespaces(io::Error::other(error::MaskedProc)))
            }
            _ => Ok(()),
        }
    }

    /// As [`Host::run`], but kills the command with all its processes after `timeout`, and then
    /// returns `None`.
    pub(crate) fn run_within(
        &self,
        text: &str,
        dir: &Path,
        timeout: Duration,
    ) -> Option<Result<String, String>> {
        Some(self.run_with_code(text, dir, timeout)?.map_err(|(_, why)| why))
    }

    /// As `Host::run_within`, but an error also has the exit code of the command, if it has exited.
    pub fn run_with_code(
        &self,
        text: &str,
        dir: &Path,
        timeout: Duration,
    ) -> Option<Result<String, (Option<i32>, String)>> {
        let (status, output) = match self.capture(text, dir, timeout) {
            Ok(output) => output?,
            Err(error) => return Some(Err((None, error.to_string()))),
        };
        let lines = String::from_utf8_lossy(&output);
        // Remove the time at the start of each line.
        let lines = lines.lines().filter_map(|line| Some(line.split_once(' ')?.1));
        let text = lines.collect::<Vec<&str>>().join("; ");
        Some(match status {
            status if status.success() => Ok(text),
            status if text.is_empty() => Err((status.code(), status.to_string())),
            status => Err((status.code(), format!("{status}: {text}"))),
        })
    }

    /// Runs a shell command, and returns its status and its output; `None` after `timeout`.
    fn capture(
        &self,
        text: &str,
        dir: &Path,
        timeout: Duration,
    ) -> io::Result<Option<(ExitStatus, Vec<u8>)>> {
        let mut command = self.command([("", text)].into_iter())?;
        let mut child = self.spawn(command.current_dir(dir).stderr(Stdio::piped()))?;

        // The command ends when its standard input is closed.
        let input = child.stdin.take();
        let (is_running, ended) = mpsc::channel::<()>();
        let meter = self.meter.clone();
        let timer = thread::Builder::new().spawn(move || {
            let _input = input;
            times_out(&ended, timeout, &meter)
        })?;

        let limit_bytes = self.meter.budgets().line_bytes;
        let mut output = Vec::new();
        let stderr = child.stderr.take().expect("it is piped");
        stderr.take(limit_bytes).read_to_end(&mut output)?;
        if output.len() as u64 == limit_bytes {
            self.meter.report(Excess::CommandOutput(NodeId(self.node)));
        }
        let status = child.wait()?;
        drop(is_running);

        let has_timed_out = timer.join().expect("the thread does not panic");
        match self.meter.exceeded() {
            Some(exceeded) => Err(io::Error::other(exceeded.to_string())),
            None if has_timed_out => Ok(None),
            None => Ok(Some((status, output))),
        }
    }
}

/// Waits until `ended` is closed or a budget is exceeded. Returns whether `timeout` came first.
fn times_out(ended: &mpsc::Receiver<()>, timeout: Duration, meter: &Meter) -> bool {
    const POLL_INTERVAL: Duration = Duration::from_millis(200);
    let started = Instant::now();
    while let Some(left) = timeout.checked_sub(started.elapsed()) {
        let is_running =
            ended.recv_timeout(left.min(POLL_INTERVAL)) == Err(RecvTimeoutError::Timeout);
        if !is_running || meter.poll().is_some() {
            return false;
        }
    }
    true
}

fn in_thread<T: Send>(run: impl FnOnce() -> T + Send) -> io::Result<T> {
    thread::scope(|scope| {
        let thread = thread::Builder::new().spawn_scoped(scope, run)?;
        Ok(thread.join().expect("the thread does not panic"))
    })
}

/// How long the processes of a node may take to stop after SIGSTOP.
const STOP: Duration = Duration::from_secs(1);

/// Sends `signal` to all processes of a node except `init`, its process 1. Returns whether this had
/// an effect: whether a process received it. After SIGSTOP it waits for the processes to stop, but one
/// that waits for a slow disk or for the processor may stop later.
pub fn signal(init: &Child, signal: Signal) -> bool {
    let deadline = Instant::now() + STOP;
    let mut pause = Duration::from_millis(1);
    loop {
        let processes = processes_of(init);
        // Process 1 may not have started the node yet.
        if processes.is_empty() && !is_stopped(Pid::from_child(init)) && Instant::now() < deadline {
            // A node that only runs commands never has a process, and each look reads `/proc`.
            thread::sleep(pause);
            pause = (2 * pause).min(STOP / 20);
            continue;
        }
        let running = processes.iter().filter(|pid| !is_stopped(**pid));
        let running: Vec<Pid> = running.copied().collect();
        // A scheduler stops a process at once, and `/proc` does not show that.
        if signal != Signal::STOP || guest::is_scheduled() {
            return processes.into_iter().filter(|pid| kill_process(*pid, signal).is_ok()).count()
                > 0;
        }
        if running.is_empty() || Instant::now() > deadline {
            running.iter().for_each(|pid| _ = kill_process(*pid, signal));
            return !processes.is_empty();
        }
        for pid in running {
            // An error means that the process has ended.
            let _ = kill_process(pid, signal);
        }
        thread::sleep(Duration::from_millis(1));
    }
}

/// Makes the time of day that a node reads differ from the true time by `offset_ms`. `init`:
/// process 1 of the node. Returns the number of processes that now read this time. See also
/// [`Host::prepare_set_time`].
pub fn set_time(init: &Child, offset_ms: i64) -> io::Result<u64> {
    let has_ended = |pid: Pid| {
        let memory = fs::read(format!("/proc/{}/maps", pid.as_raw_nonzero())).ok();
        memory.is_none_or(|memory| memory.is_empty())
    };
    deadlines::record_step(init.id(), offset_ms);
    let (mut seen, mut changed) = (Vec::new(), 0);
    // A process may start children before its time is set, so repeat until there are no new ones.
    while let Some(pid) = processes_of(init).into_iter().find(|pid| !seen.contains(pid)) {
        seen.push(pid);
        match offset_time(pid, offset_ms) {
            Ok(()) => changed += 1,
            Err(_) if has_ended(pid) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(changed)
}

/// Makes the time of day that the process `pid` reads differ from the true time by `offset_ms`.
/// Stops the process meanwhile.
fn offset_time(pid: Pid, offset_ms: i64) -> io::Result<()> {
    let was_stopped = is_stopped(pid);
    // A limit of time would leave a busy machine with a single attempt.
    const ATTEMPTS: u32 = 1_000;
    for _ in 0..ATTEMPTS {
        if !was_stopped {
            kill_process(pid, Signal::STOP)?;
            while !is_stopped(pid) {
                thread::yield_now();
            }
        }
        let set = clock::set_offset(pid, offset_ms);
        if !was_stopped {
            kill_process(pid, Signal::CONT)?;
        }
        if set? {
            return Ok(());
        }
        thread::sleep(Duration::from_millis(1));
    }
    Err(io::Error::other("a process reads the time without a pause"))
}

/// Kills the process of a node that uses the most memory, except `init`, its process 1. Returns
/// whether there was such a process.
pub fn kill_largest(init: &Child) -> bool {
    Host::largest(init).is_some_and(|pid| kill_process(pid, Signal::KILL).is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_file_is_asked_before_a_resolver() {
        let arch = "passwd: files\nhosts: mymachines resolve [!UNAVAIL=return] files dns\n";
        let changed =
            "passwd: files\nhosts: files mymachines resolve [!UNAVAIL=return] files dns\n";
        assert_eq!(with_hosts_file_first(arch).as_deref(), Some(changed));
        assert_eq!(with_hosts_file_first("# hosts: dns\nhosts:   files dns\n"), None);
    }
}
