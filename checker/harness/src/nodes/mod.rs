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
use std::fs::{self, File};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard};
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;
use quorate_scheduler::guest;
use rustix::process::{Pid, Signal, kill_process_group};

use crate::disk::Disk;
use crate::faults::Kind;
use crate::lock::lock;
use crate::sandbox;

mod change;
mod controls;
mod crash_points;
mod error;
mod faults;
pub mod files;
mod hosts;
mod starts;
mod strikes;
pub mod subject;
mod system;
mod wounds;

#[doc(hidden)]
pub use change::MemberCalls;
pub use change::MemberCommands;
use change::{Change, Phase};
use clocks::{Clock, Library};
pub use crash_points::{CrashPoint, CrashPoints};
pub use error::Error;
pub use files::{data, log};
pub use hosts::create_hosts;
pub use quorate_lab::clocks;
pub use strikes::{Aiming, PowerLoss, Strike};
pub use system::{Messages, NotReady, Replica, Status, StatusReader, System, Traffic};
pub use wounds::Health;

/// Interval between two checks of an expected condition.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// How long all nodes may take to start and reply. Redis Sentinels find each other after 10 s.
const START_TIMEOUT: Duration = Duration::from_secs(30);

/// The rate of a correct clock, in percent of the true rate.
pub const TRUE_PERCENT: u32 = 100;

/// The nodes of one cluster. They are killed on drop.
pub struct Nodes<S: System + ?Sized = dyn System> {
    system: Box<S>,
    /// The directory of the files of all nodes.
    dir: PathBuf,
    /// The library that sets the clocks of nodes, if faults need it.
    library: Option<Library>,
    /// Nodes that were started and not killed since.
    running: Mutex<BTreeMap<NodeId, Child>>,
    /// Nodes that may have ended, because their largest process was killed.
    exhausted: Mutex<BTreeSet<NodeId>>,
    /// The latest change of members.
    change: Mutex<Option<Change>>,
    /// Whether [`Nodes::freeze`] was called. Changes only while `running` is locked.
    is_frozen: AtomicBool,
    /// Clocks of the latest process of each node, if clocks can be set.
    clocks: Mutex<BTreeMap<NodeId, Clock>>,
    starts: Mutex<BTreeMap<NodeId, starts::Start>>,
    strikes: Mutex<strikes::Strikes>,
    wounds: Mutex<BTreeMap<NodeId, wounds::Wound>>,
    /// The nodes that have ever had a damaged file.
    damaged: Mutex<BTreeSet<NodeId>>,
    /// The failure of a fault's command that may have left the system broken.
    failed_command: Mutex<Option<String>>,
    /// The kinds of faults whose harmless failure was printed.
    failed_kinds: Mutex<BTreeSet<Kind>>,
    /// Sentences for the history that were not taken yet.
    notes: Mutex<Vec<String>>,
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

impl<S: System + ?Sized> Nodes<S> {
    /// Creates the nodes of `system` without starting them. `dir`: the directory of their files.
    /// `library`: sets the clocks of nodes; `None` if no fault needs it.
    pub fn new(system: Box<S>, dir: PathBuf, library: Option<Library>) -> Nodes<S> {
        if library.is_some() {
            Clock::clean_up();
        }
        let (running, exhausted, change, clocks, is_frozen) = Default::default();
        let (starts, strikes, wounds, damaged, failed_command, failed_kinds, notes) =
            Default::default();
        Nodes {
            system,
            dir,
            library,
            running,
            exhausted,
            change,
            is_frozen,
            clocks,
            starts,
            strikes,
            wounds,
            damaged,
            failed_command,
            failed_kinds,
            notes,
        }
    }

    fn note(&self, what: String) {
        lock(&self.notes).push(what);
    }

    /// Removes and returns the sentences about the effects of faults.
    #[doc(hidden)]
    pub fn take_notes(&self) -> Vec<String> {
        std::mem::take(&mut *lock(&self.notes))
    }

    /// The failure of a fault's command after which the system cannot be blamed for anything.
    #[doc(hidden)]
    pub fn failed_command(&self) -> Option<String> {
        lock(&self.failed_command).clone()
    }

    /// The system that the nodes belong to.
    pub fn system(&self) -> &S {
        &self.system
    }

    /// The ids of all nodes, ascending.
    pub fn ids(&self) -> Vec<NodeId> {
        self.system.ids()
    }

    /// Starts a node, unless it runs or the cluster is frozen. Call it only from the main thread,
    /// because the node ends with the thread that starts it.
    pub fn start(&self, id: NodeId) -> Result<(), Error> {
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
        let is_given_up = self.is_given_up(id);
        let mut running = self.running();
        // On a busy machine, process 1 may not have noticed yet that it is the last one.
        let has_ended = |child: &mut Child| {
            matches!(child.try_wait(), Ok(Some(_))) || sandbox::Host::largest(child).is_none()
        };
        if lock(&self.exhausted).remove(&id) && running.get_mut(&id).is_some_and(has_ended) {
            running.remove(&id).into_iter().for_each(|child| self.end(child));
        }
        if running.contains_key(&id) || self.is_frozen() || is_given_up {
            return Ok(());
        }
        let (mut command, log) = (command()?, files::log(&self.dir, id));
        let failed = Error::io;
        if let Some(change) = lock(&self.change).as_ref().filter(|change| change.node == id)
            && *lock(&change.phase) == Phase::Discarded
        {
            self.system.replace_disk(id).map_err(Error::io(&files::data(&self.dir, id)))?;
            *lock(&change.phase) = Phase::NewDisk;
        }
        if let Some(disk) = self.disk(id) {
            disk.prepare_start().map_err(failed(&files::data(&self.dir, id)))?;
        }
        self.renew(id);
        lock(&self.starts).insert(id, starts::Start::now());
        let log_file =
            File::options().create(true).append(true).open(&log).map_err(failed(&log))?;
        if let Some(library) = &self.library {
            let file = files::clock(&self.dir, id);
            let mut clocks = lock(&self.clocks);
            let percent = clocks.get(&id).map_or(TRUE_PERCENT, Clock::percent);
            let clock = Clock::of(&mut command, library, file.clone(), percent);
            clocks.insert(id, clock.map_err(failed(&file))?);
        }
        guest::set_time_of_day(self.host_number(id), 0);
        // Ctrl-C must reach only the checker, which then stops the nodes.
        command.process_group(0);
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(log_file);
        let program = PathBuf::from(command.get_program());
        let child = match self.system.host(id) {
            Some(host) => host.spawn(&mut command),
            None => {
                guest::set_group_of_children(self.host_number(id));
                let child = command.spawn();
                guest::set_group_of_children(0);
                child
            }
        };
        let child = child.map_err(failed(&program))?;
        running.insert(id, child);
        Ok(())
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
        let timeout = self.system.start_timeout().unwrap_or(START_TIMEOUT);
        let mut deadline = started + timeout;
        for id in self.ids() {
            while let Err(why) = self.check_ready(id) {
                self.tend(None)?;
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
                    if !self.excuse(id)? {
                        return Err(self.not_ready_error(id, why));
                    }
                    deadline = Instant::now() + timeout;
                }
                // In virtual time, a late start costs nothing, but each check may start programs.
                let is_virtual = guest::is_scheduled();
                let pause = if is_virtual { started.elapsed() / 8 } else { Duration::ZERO };
                std::thread::sleep(pause.clamp(POLL_INTERVAL, Duration::from_secs(2)));
            }
            self.end_start(id);
        }
        Ok(())
    }

    /// Whether a node serves clients. May take some seconds.
    pub fn is_ready(&self, id: NodeId) -> bool {
        self.check_ready(id).is_ok()
    }

    /// Checks that a node serves clients.
    fn check_ready(&self, id: NodeId) -> Result<(), NotReady> {
        self.status(id).ok_or_else(|| String::from("it does not reply"))?;
        self.system.check_ready(id)
    }

    /// Kills a node with SIGKILL and waits for its end. Returns `false` without effect if the node
    /// does not run or the cluster is frozen.
    pub fn kill(&self, id: NodeId) -> bool {
        let (node, disk) = (self.take(id), self.disk(id));
        // A process that a trap has stopped dies only when its call returns.
        if let Some((node, _)) = node.as_ref().zip(disk) {
            sandbox::signal(node, Signal::KILL);
        }
        disk.inspect(|disk| disk.release());
        node.map(|node| self.end(node)).is_some()
    }

    fn host_number(&self, id: NodeId) -> u16 {
        hosts::host_number(id, self.ids().len())
    }

    fn is_alive(&self, id: NodeId) -> bool {
        self.running().get_mut(&id).is_some_and(|node| matches!(node.try_wait(), Ok(None)))
    }

    /// Whether a majority remains without the nodes that were given up.
    #[doc(hidden)]
    pub fn has_quorum_left(&self) -> bool {
        let lost = self.given_up().len();
        // A member that is being changed may not vote, and its change needs the others.
        let changing = self.changing().filter(|id| lost > 0 && !self.is_given_up(*id));
        2 * (lost + usize::from(changing.is_some())) < self.ids().len()
    }

    /// Removes a node from `running`; `None` if it does not run or the cluster is frozen. A node
    /// that ended unexpectedly stays in `running` for [`Nodes::ended`]: a kill must not hide a
    /// crash.
    fn take(&self, id: NodeId) -> Option<Child> {
        let mut running = self.running();
        let is_there = |child: &mut Child| matches!(child.try_wait(), Ok(None));
        let is_taken = !self.is_frozen() && running.get_mut(&id).is_some_and(is_there);
        is_taken.then(|| running.remove(&id))?
    }

    /// The simulated disk of a node; `None` if it has none.
    pub fn disk(&self, id: NodeId) -> Option<&Disk> {
        self.system.host(id)?.disk.as_ref()
    }

    fn end(&self, mut child: Child) {
        // An error means that the process has ended already. A script may have started further ones.
        if matches!(child.try_wait(), Ok(None)) {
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
        let mut running = self.running();
        match self.is_frozen() {
            true => running.contains_key(&id),
            false => self.signal(&mut running, id, Signal::CONT),
        }
    }

    /// Stops all nodes with SIGSTOP, so that a user can inspect them. From now on, no node is
    /// started, resumed or killed until `self` is dropped.
    pub fn freeze(&self) {
        let mut running = self.running();
        self.is_frozen.store(true, Ordering::Relaxed);
        for id in self.ids() {
            self.signal(&mut running, id, Signal::STOP);
        }
    }

    /// Sends a signal to a node. Returns whether the node ran.
    fn signal(&self, running: &mut BTreeMap<NodeId, Child>, id: NodeId, signal: Signal) -> bool {
        let Some(child) = running.get_mut(&id) else { return false };
        // No other thread waits for the process, so its id cannot have been reused.
        matches!(child.try_wait(), Ok(None))
            && match self.system.host(id) {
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
        let (running, dir) = (self.running(), &self.dir);
        let process = |id| NodeProcess {
            id,
            pid: running.get(&id).and_then(|child| match self.system.host(id) {
                Some(_) => {
                    sandbox::Host::largest(child).map(|pid| pid.as_raw_nonzero().get() as u32)
                }
                None => Some(child.id()),
            }),
            data: files::data(dir, id),
            log: files::log(dir, id),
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
        self.running().get(&id).map(Child::id)
    }

    /// Nodes that ended unexpectedly, with their exit status. Leaves out nodes whose disk has failed
    /// or whose largest process was killed: these are allowed to end.
    pub fn ended(&self) -> Vec<(NodeId, ExitStatus)> {
        let mut running = self.running();
        let (wounds, exhausted) = (lock(&self.wounds), lock(&self.exhausted));
        let running = running.iter_mut();
        let running = running.filter(|(id, _)| !wounds.contains_key(id) && !exhausted.contains(id));
        let ended = running.map(|(&id, child)| Some((id, child.try_wait().ok()??)));
        ended.flatten().filter(|(id, _)| !self.meets_full_disk(*id)).collect()
    }

    /// Forgets nodes that ended unexpectedly, so that they can be started again.
    pub fn forget_ended(&self) {
        for (id, _) in self.ended() {
            self.running().remove(&id);
        }
    }

    /// The status of a node's replicas, or `None` if it does not reply in time.
    pub fn status(&self, id: NodeId) -> Option<Vec<Replica>> {
        if !self.running().contains_key(&id) {
            return None;
        }
        let requested = Instant::now();
        let Status { uptime, replicas } = self.system.status(id)?;
        let replied = Instant::now();
        if let Some(clock) = lock(&self.clocks).get_mut(&id) {
            clock.read(requested, replied, uptime);
        }
        Some(replicas)
    }

    /// The leader of a replication group, or `None` if no reachable node claims to lead. If several
    /// do, returns the one with the highest ballot, because it has replaced the others.
    pub fn leader(&self, group: u64) -> Option<NodeId> {
        let claims = self.ids().into_iter().filter_map(|id| {
            let mut replicas = self.status(id)?.into_iter();
            let claim = replicas.find(|one| one.leads && one.group == group)?;
            Some((numbers(&claim.ballot), id))
        });
        claims.max().map(|(_, id)| id)
    }

    /// The last lines of a node's log.
    pub fn log_tail(&self, id: NodeId) -> String {
        const LINES: usize = 5;
        let log = fs::read(files::log(&self.dir, id)).unwrap_or_default();
        let log = String::from_utf8_lossy(&log);
        let lines: Vec<&str> = log.lines().collect();
        let escape = |c: char| {
            if c == '\t' || !quorate_terminal::printable::is_unprintable(c) {
                c.into()
            } else {
                c.escape_default().to_string()
            }
        };
        let last = lines[lines.len().saturating_sub(LINES)..].iter();
        Vec::from_iter(last.map(|line| line.chars().map(escape).collect::<String>())).join("\n")
    }

    /// The error for a node that has ended during its start.
    #[doc(hidden)]
    pub fn ended_error(&self, id: NodeId, status: ExitStatus) -> Error {
        Error::Ended { id, status, log: self.log_excerpt(id, self.system.advice(status)) }
    }

    /// The error for a node that has not become ready in time.
    fn not_ready_error(&self, id: NodeId, why: String) -> Error {
        let log = self.log_excerpt(id, None);
        let Some(advice) = self.system.client_advice() else {
            return Error::NotReady { id, why, log };
        };
        let log = match self.log_tail(id).is_empty() {
            true => format!("its log is empty: {}", files::log(&self.dir, id).display()),
            false => format!("its last log lines:\n{log}"),
        };
        let node = id.0;
        Error::InitFailed(format!(
            "{advice}. If the client is right, node {node} is not ready; {log}"
        ))
    }

    /// The last lines of a node's log, followed by indented lines with `advice` and the path of the
    /// log.
    fn log_excerpt(&self, id: NodeId, advice: Option<String>) -> String {
        let tail = self.log_tail(id);
        let tail = if tail.is_empty() { "none" } else { &tail };
        let advice = advice.map_or(String::new(), |advice| format!("\n  {advice}"));
        format!("{tail}{advice}\n  whole log: {}", files::log(&self.dir, id).display())
    }

    fn running(&self) -> MutexGuard<'_, BTreeMap<NodeId, Child>> {
        lock(&self.running)
    }
}

/// Returns the numbers in a ballot, such as 2, 12, 1 and 3 for `r2b12.1p3`. The first one, the roster,
/// counts most; a ballot without it belongs to roster 0.
fn numbers(ballot: &str) -> Vec<u64> {
    let numbers = ballot.split(|c: char| !c.is_ascii_digit()).filter_map(|text| text.parse().ok());
    (!ballot.starts_with('r')).then_some(0).into_iter().chain(numbers).collect()
}

impl<S: System + ?Sized> Drop for Nodes<S> {
    fn drop(&mut self) {
        *lock(&self.change) = None;
        self.disks(&self.ids()).into_iter().for_each(Disk::release);
        let running = std::mem::take(&mut *self.running());
        running.into_values().for_each(|child| self.end(child));
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn ballots_of_later_rosters_are_higher() {
        assert!(["b3.1p4", "b12.1", "r2b1.2p3", "r10b1.1"].map(super::numbers).is_sorted());
    }
}
