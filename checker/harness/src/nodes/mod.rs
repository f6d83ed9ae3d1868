//! Node processes on this machine: start, kill, pause, and read their status.
//!
//! ```text
//!   DIR/cluster.json         all nodes at their own addresses, for status requests
//!   DIR/members.log          the output of the commands that change members
//!   DIR/N/cluster.json       the view of node N: its own address, and the proxy's for its peers
//!   DIR/N/data/, node.log    its data, and the log of all its starts
//!   DIR/N/clock              the rate of its clock, if clocks can be set: see [`clocks`]
//! ```
//! Nodes end with the checker, however the checker ends: see [`guard`](quorate_lab::guard). This works
//! only for nodes that the main thread started, so no other thread may start one.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io;
use std::os::fd::AsFd;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;
use quorate_lab::masking;
use quorate_lab::proxy::PowerSwitch;
use quorate_scheduler::guest;
use rustix::process::{Pid, Signal, kill_process_group};

use crate::assertions::{AssertionFiles, Assertions};
use crate::client::Mistake;
use crate::disk::Disk;
use crate::faults::Kind;
use crate::lock::lock;
use crate::sandbox;

mod ballot;
mod change;
mod copies;
mod crash_points;
mod crash_report;
mod crashes;
mod error;
mod event;
mod exit;
mod faults;
pub mod files;
mod hosts;
mod lifecycle;
mod log_entries;
mod log_levels;
mod log_words;
mod logs;
mod runtime_errors;
mod stack_traces;
mod starts;
mod state;
pub mod subject;
mod supervisor;
mod system;
mod test_commands;

pub use ballot::Ballot;
pub use change::MemberCalls;
pub use change::MemberCommands;
use change::{Change, Phase};
use clocks::{Clock, Library};
pub use copies::LoneStart;
pub use crash_points::{CrashPoint, CrashPoints};
pub use crashes::{CrashHit, CrashSelection, PowerLoss};
pub use error::{Error, LogExcerpt};
pub use event::{Listener, NodeEvent};
pub use exit::Exit;
pub use files::{data, log};
pub use hosts::create_hosts;
pub use lifecycle::RestartPolicy;
pub use log_words::is_date_word;
pub use logs::{error_in_tail, tail_of_log};
pub use quorate_lab::clocks;
pub use stack_traces::most_frequent_trace;
use state::NodeState;
pub use supervisor::Health;
pub use system::*;
pub use test_commands::{CommandKind, TestCommand, TestCommands};

/// Interval between two checks of an expected condition.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// How long all nodes may take to start and reply. Redis Sentinels find each other after 10 s.
const START_TIMEOUT: Duration = Duration::from_secs(30);

/// The rate of a correct clock, in percent of the true rate.
pub(crate) const TRUE_PERCENT: u32 = 100;

/// The nodes of one cluster. They are killed on drop.
pub struct Nodes {
    system: Box<dyn System>,
    /// The directory of the files of all nodes.
    dir: PathBuf,
    /// The library that sets the clocks of nodes, if faults need it.
    library: Option<Library>,
    nodes: Mutex<BTreeMap<NodeId, Node>>,
    /// The latest change of members.
    change: Mutex<Option<Change>>,
    /// Whether [`Nodes::freeze`] was called. Changes only while `nodes` is locked.
    is_frozen: AtomicBool,
    crashes: Mutex<crashes::Crashes>,
    /// The kinds of faults whose harmless failure was printed.
    failed_kinds: Mutex<BTreeSet<Kind>>,
    listener: Mutex<Option<Listener>>,
    /// The size of the log of each node at its latest start.
    log_starts: Mutex<BTreeMap<NodeId, u64>>,
    /// Whether the disks watch the calls of their nodes.
    has_watches: AtomicBool,
    assertions: Assertions,
    /// Present if a host without power is silent.
    power_switch: Option<PowerSwitch>,
}

/// One node. Invariant: it has a child exactly in the phases `Running` and `OutOfMemory`.
#[derive(Default)]
struct Node {
    state: NodeState,
    lifecycle: lifecycle::Lifecycle,
    child: Option<Child>,
    /// The clock of its latest process, if clocks can be set.
    clock: Option<Clock>,
    /// Number of its starts.
    starts: u64,
    /// Present while it must not start, because its final crash is not over.
    crash: Option<copies::PendingCrash>,
    /// The files for the assertions of its latest start.
    assertion_files: AssertionFiles,
}

impl Node {
    /// The process, unless it has exited. No other thread waits for it, so its id stays valid.
    fn live_child(&mut self) -> Option<&mut Child> {
        let child = self.child.as_mut()?;
        matches!(child.try_wait(), Ok(None)).then_some(child)
    }

    /// The status with which the process has exited by itself.
    fn exit_status(&mut self) -> Option<ExitStatus> {
        self.child.as_mut()?.try_wait().ok()?
    }

    /// Marks the node as down. The caller must end the returned process.
    fn stop(&mut self) -> Option<Child> {
        let child = self.child.take()?;
        self.state.stop();
        self.lifecycle.kill_at = None;
        Some(child)
    }
}

/// The process and the files of a node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NodeProcess {
    /// The id of the node.
    pub id: NodeId,
    /// The process id of the node, if it runs. In a sandbox, that of its largest process.
    pub pid: Option<u32>,
    /// The data directory of the node.
    pub data: PathBuf,
    /// The log file of the node.
    pub log: PathBuf,
}

impl Nodes {
    /// Creates the nodes of `system` without starting them. `dir`: the directory of their files.
    /// `library`: sets the clocks of nodes; `None` if no fault needs it.
    pub fn new(system: Box<dyn System>, dir: PathBuf, library: Option<Library>) -> Nodes {
        if library.is_some() {
            Clock::clean_up();
        }
        Nodes {
            system,
            dir,
            library,
            nodes: Mutex::default(),
            change: Mutex::default(),
            is_frozen: AtomicBool::new(false),
            crashes: Mutex::default(),
            failed_kinds: Mutex::default(),
            listener: Mutex::default(),
            log_starts: Mutex::default(),
            has_watches: AtomicBool::new(false),
            assertions: Assertions::default(),
            power_switch: None,
        }
    }

    /// Collects the assertions of all further starts.
    pub fn collect_assertions(&mut self, assertions: Assertions) {
        self.assertions = assertions;
    }

    /// Sets the receiver of all further events.
    pub fn set_listener(&self, listener: Listener) {
        *lock(&self.listener) = Some(listener);
    }

    /// The system that the nodes belong to.
    pub fn system(&self) -> &dyn System {
        &*self.system
    }

    /// The mistakes of client programs so far, the gravest kind first.
    pub fn client_mistakes(&self) -> Vec<Mistake> {
        self.system.features().mistakes.map(ClientMistakes::all).unwrap_or_default()
    }

    /// Number of operations so far that are indeterminate because of these mistakes.
    pub fn operations_lost_by_clients(&self) -> u64 {
        self.system.features().mistakes.map_or(0, ClientMistakes::lost_operations)
    }

    /// The ids of all nodes, ascending.
    pub fn ids(&self) -> Vec<NodeId> {
        self.system.ids()
    }

    /// Starts a node, unless it runs or the cluster is frozen. Call it only from the main thread,
    /// because the node ends with the thread that starts it.
    pub fn start(&self, id: NodeId) -> Result<(), Error> {
        if self.system.features().is_already_running {
            return Ok(());
        }
        let failed = |error| Error::Io { path: PathBuf::from("a node"), error };
        self.start_with(id, || self.system.command(id).map_err(failed))
    }

    /// Starts a node as [`Nodes::start`] does, but with `command`, whose process must become the
    /// node.
    pub fn start_as(&self, id: NodeId, command: Command) -> Result<(), Error> {
        self.start_with(id, || Ok(command))
    }

    /// Calls `command` only if the node is really started.
    fn start_with(
        &self,
        id: NodeId,
        command: impl FnOnce() -> Result<Command, Error>,
    ) -> Result<(), Error> {
        self.with_node(id, |node| {
            if node.state.phase() == state::Phase::OutOfMemory {
                // On a busy machine, process 1 may not have noticed yet that it is the last one.
                if node.live_child().and_then(|child| sandbox::Host::largest(child)).is_some() {
                    node.state.restore_memory();
                } else if let Some(child) = node.stop() {
                    self.end(child);
                }
            }
            if node.state.phase() != state::Phase::Down || node.crash.is_some() || self.is_frozen()
            {
                return Ok(());
            }

            self.set_power(id, true);
            let mut command = command()?;
            let files = self.assertions.create_files(&format!("n{}", id.0));
            node.assertion_files = files.map_err(Error::io(&self.dir))?;
            command.envs(node.assertion_files.variables.iter().cloned());
            node.child = Some(self.spawn(id, command, &mut node.clock)?);
            node.starts += 1;
            if let Some(host) = self.system.host(id) {
                host.allow_jobs();
            }
            node.state.start(Instant::now(), self.is_disk_full(id));
            Ok(())
        })
    }

    /// Prepares the disk, the log and the clock of a node, and starts its process.
    fn spawn(
        &self,
        id: NodeId,
        mut command: Command,
        clock: &mut Option<Clock>,
    ) -> Result<Child, Error> {
        let failed = Error::io;
        if let Some(change) = lock(&self.change).as_ref().filter(|change| change.node == id)
            && *lock(&change.phase) == Phase::Discarded
        {
            let replaced = self.members().and_then(|members| members.replace_disk(id));
            replaced.map_err(failed(&files::data(&self.dir, id)))?;
            *lock(&change.phase) = Phase::NewDisk;
        }
        if let Some(disk) = self.disk(id) {
            disk.prepare_start().map_err(failed(&files::data(&self.dir, id)))?;
        }

        let log = files::log(&self.dir, id);
        let log_file =
            File::options().create(true).append(true).open(&log).map_err(failed(&log))?;
        lock(&self.log_starts).insert(id, log_file.metadata().map_err(failed(&log))?.len());
        guest::mark_log(log_file.as_fd());
        if let Some(library) = &self.library {
            let file = files::clock(&self.dir, id);
            let percent = clock.as_ref().map_or(TRUE_PERCENT, Clock::percent);
            let new = Clock::of(&mut command, library, file.clone(), percent);
            *clock = Some(new.map_err(failed(&file))?);
        }
        guest::set_time_of_day(self.host_number(id), 0);
        // Ctrl-C must reach only the checker, which then stops the nodes.
        command.process_group(0);
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(log_file);
        let program = PathBuf::from(command.get_program());
        let child = match self.system.host(id) {
            Some(host) => {
                masking::pass_on(&mut command);
                host.spawn(&mut command)
            }
            None => {
                guest::set_group_of_children(self.host_number(id));
                let child = command.spawn();
                guest::set_group_of_children(0);
                child
            }
        };
        child.map_err(failed(&program))
    }

    /// Starts all nodes that do not run, resumes paused ones, and waits until all reply.
    pub fn start_all(&self) -> Result<(), Error> {
        self.start_all_or_cancel(&|_, _| false)
    }

    /// Starts all nodes as [`Nodes::start_all`] does, but fails as soon as `is_cancelled` returns
    /// true. `is_cancelled` is called repeatedly with a node that is not ready, and the reason.
    pub fn start_all_or_cancel(
        &self,
        is_cancelled: &dyn Fn(NodeId, &str) -> bool,
    ) -> Result<(), Error> {
        for id in self.ids() {
            self.start(id)?;
            self.resume(id);
        }
        let started = Instant::now();
        let timeout = self.start_timeout();
        let mut deadline = started + timeout;
        for id in self.ids() {
            while let Err(why) = self.check_ready(id) {
                self.supervise(None)?;
                if self.is_given_up(id) || !self.has_quorum_left() {
                    break;
                }
                if let Some((id, status)) = self.ended().into_iter().next() {
                    return Err(self.ended_error(id, status));
                }
                let why = match why {
                    NotReady::Yet(why) => why,
                    NotReady::Ever(why) => return Err(Error::InitFailed(why)),
                };
                if is_cancelled(id, &why) {
                    return Err(Error::Cancelled);
                }
                if Instant::now() >= deadline {
                    if !self.restart_after_disk_failure(id)? {
                        return Err(self.not_ready_error(id, why));
                    }
                    deadline = Instant::now() + timeout;
                }
                // In virtual time, a late start costs nothing, but each check may start programs.
                let is_virtual = guest::is_scheduled();
                let pause = if is_virtual { started.elapsed() / 8 } else { Duration::ZERO };
                std::thread::sleep(pause.clamp(POLL_INTERVAL, Duration::from_secs(2)));
            }
            self.finish_start(id);
        }
        Ok(())
    }

    /// Whether a node serves clients. May take some seconds.
    pub fn is_ready(&self, id: NodeId) -> bool {
        self.check_ready(id).is_ok()
    }

    /// The reason why a node does not serve clients; `None` if it does. May take some seconds.
    pub fn why_not_ready(&self, id: NodeId) -> Option<String> {
        let (NotReady::Yet(why) | NotReady::Ever(why)) = self.check_ready(id).err()?;
        Some(why)
    }

    /// Checks that a node serves clients.
    fn check_ready(&self, id: NodeId) -> Result<(), NotReady> {
        self.status(id).ok_or_else(|| String::from("it does not reply"))?;
        self.system.check_ready(id)
    }

    /// Kills a node with SIGKILL and waits for its end. Returns `false` without effect if the node
    /// does not run or the cluster is frozen.
    pub fn kill(&self, id: NodeId) -> bool {
        let mut child = self.take(id);
        if let Some(disk) = self.disk(id) {
            // A process that is stopped at a crash point dies only when its call returns.
            if let Some(child) = &mut child
                && matches!(child.try_wait(), Ok(None))
            {
                sandbox::signal(child, Signal::KILL);
            }
            disk.release();
        }
        let Some(child) = child else { return false };
        self.end(child);
        true
    }

    fn members(&self) -> io::Result<&dyn Members> {
        self.system.features().members.ok_or(io::ErrorKind::Unsupported.into())
    }

    fn host_number(&self, id: NodeId) -> u16 {
        hosts::host_number(id, self.ids().len())
    }

    fn is_alive(&self, id: NodeId) -> bool {
        self.with_node(id, |node| node.live_child().is_some())
    }

    /// Takes the process of a node, to kill it; `None` if it does not run or the cluster is frozen.
    /// A process that has crashed stays for [`Nodes::ended`]: a kill must not hide a crash. Kills the
    /// commands that run on the node.
    fn take(&self, id: NodeId) -> Option<Child> {
        let child = self.with_node(id, |node| {
            if self.is_frozen() || !self.is_in_service(id, node) { None } else { node.stop() }
        })?;
        if let Some(host) = self.system.host(id) {
            host.kill_jobs();
        }
        Some(child)
    }

    /// The simulated disk of a node; `None` if it has none.
    pub fn disk(&self, id: NodeId) -> Option<&Disk> {
        self.system.host(id)?.disk.as_ref()
    }

    fn end(&self, mut child: Child) {
        // An error means that the process has ended already. A script may have started further ones.
        if matches!(child.try_wait(), Ok(None)) {
            // All hosts of a run are of one kind.
            if let Some(host) = self.ids().first().and_then(|id| self.system.host(*id)) {
                host.prepare_kill(&child);
            }
            let _ = kill_process_group(Pid::from_child(&child), Signal::KILL);
        }
        let _ = child.kill();
        let _ = child.wait();
        if self.library.is_some() {
            Clock::clean_up();
        }
    }

    /// The node of a change of members that is not over, if there is one.
    pub fn changing(&self) -> Option<NodeId> {
        let change = lock(&self.change);
        let change = change.as_ref()?;
        (*lock(&change.phase) != Phase::Over).then_some(change.node)
    }

    /// Resumes a paused node with SIGCONT, unless the cluster is frozen. Returns whether the node
    /// runs.
    pub fn resume(&self, id: NodeId) -> bool {
        self.with_node(id, |node| {
            if self.is_frozen() {
                node.child.is_some()
            } else {
                self.signal(id, node, Signal::CONT)
            }
        })
    }

    /// Stops all nodes with SIGSTOP, so that a user can inspect them. From now on, no node is
    /// started, resumed or killed until `self` is dropped.
    pub fn freeze(&self) {
        let mut nodes = lock(&self.nodes);
        self.is_frozen.store(true, Ordering::Relaxed);
        for (id, node) in nodes.iter_mut() {
            self.signal(*id, node, Signal::STOP);
        }
    }

    /// Sends a signal to a node. Returns whether the node ran.
    fn signal(&self, id: NodeId, node: &mut Node, signal: Signal) -> bool {
        let Some(child) = node.live_child() else { return false };
        match self.system.host(id) {
            Some(_) => sandbox::signal(child, signal),
            None => kill_process_group(Pid::from_child(child), signal).is_ok(),
        }
    }

    /// Whether [`Nodes::freeze`] was called.
    pub fn is_frozen(&self) -> bool {
        self.is_frozen.load(Ordering::Relaxed)
    }

    /// The process and the files of each node, ascending by id.
    pub fn processes(&self) -> Vec<NodeProcess> {
        let pid = |id, child: &Child| match self.system.host(id) {
            Some(_) => sandbox::Host::largest(child).map(|pid| pid.as_raw_nonzero().get() as u32),
            None => Some(child.id()),
        };
        let process = |id| NodeProcess {
            id,
            pid: self.with_node(id, |node| pid(id, node.child.as_ref()?)),
            data: files::data(&self.dir, id),
            log: files::log(&self.dir, id),
        };
        self.ids().into_iter().map(process).collect()
    }

    /// The cluster file that lists each node at its own address; `None` if the system is not
    /// Quorate.
    pub fn cluster_file(&self) -> Option<PathBuf> {
        Some(files::all(&self.dir)).filter(|file| file.exists())
    }

    /// The process id of a node, if it runs.
    pub fn process(&self, id: NodeId) -> Option<u32> {
        self.with_node(id, |node| node.child.as_ref().map(Child::id))
    }

    /// Nodes that ended unexpectedly, with their exit status. Leaves out nodes whose disk has failed
    /// or whose largest process was killed: these are restarted.
    pub fn ended(&self) -> Vec<(NodeId, ExitStatus)> {
        let mut ended = Vec::new();
        for (&id, node) in lock(&self.nodes).iter_mut() {
            if !node.state.is_supervised()
                && let Some(status) = node.exit_status()
                && !self.has_met_full_disk(id)
                && !self.note_exit(id, node, status)
            {
                ended.push((id, status));
            }
        }
        ended
    }

    /// Starts one of the nodes that have [ended](Nodes::ended) again.
    pub fn restart_ended(&self, id: NodeId) -> Result<(), Error> {
        self.with_node(id, Node::stop);
        self.start(id)
    }

    /// Forgets nodes that ended unexpectedly, so that they can be started again.
    pub fn forget_ended(&self) {
        for (id, _) in self.ended() {
            self.with_node(id, Node::stop);
        }
    }

    /// The status of a node's replicas, or `None` if it does not reply in time.
    pub fn status(&self, id: NodeId) -> Option<Vec<Replica>> {
        if self.process(id).is_none() && !self.system.features().is_already_running {
            return None;
        }
        let requested = Instant::now();
        let Status { uptime, replicas } = self.system.status(id)?;
        let replied = Instant::now();
        self.with_node(id, |node| {
            if let Some(clock) = &mut node.clock {
                clock.read(requested, replied, uptime);
            }
        });
        Some(replicas)
    }

    /// The leader of a replication group, or `None` if no reachable node claims to lead. If several
    /// do, returns the one with the highest ballot, because it has replaced the others.
    pub fn leader(&self, group: u64) -> Option<NodeId> {
        let claims = self.ids().into_iter().filter_map(|id| {
            let mut replicas = self.status(id)?.into_iter();
            let claim = replicas.find(|one| one.leads && one.group == group)?;
            Some((Ballot::parse(&claim.ballot), id))
        });
        claims.max().map(|(_, id)| id)
    }

    /// Locks the nodes, and lets `act` change one. Reports the end of its disk failure.
    fn with_node<T>(&self, id: NodeId, act: impl FnOnce(&mut Node) -> T) -> T {
        let mut nodes = lock(&self.nodes);
        let node = nodes.entry(id).or_default();
        let had_failure = node.state.disk_failure().is_some();
        let result = act(node);
        if had_failure && node.state.disk_failure().is_none() {
            self.report(NodeEvent::DiskRecovered(id));
        }
        result
    }

    fn state(&self, id: NodeId) -> NodeState {
        self.with_node(id, |node| node.state)
    }

    fn transition(&self, id: NodeId, transition: impl FnOnce(&mut NodeState)) {
        self.with_node(id, |node| transition(&mut node.state));
    }

    fn report(&self, event: NodeEvent) {
        if let Some(listener) = &*lock(&self.listener) {
            listener(event);
        }
    }

    fn note(&self, sentence: String) {
        self.report(NodeEvent::Note(sentence));
    }
}

impl Drop for Nodes {
    fn drop(&mut self) {
        *lock(&self.change) = None;
        self.disks(&self.ids()).into_iter().for_each(Disk::release);
        for child in lock(&self.nodes).values_mut().filter_map(Node::stop) {
            self.end(child);
        }
    }
}
