//! The state of a run, and the loop that gives threads their turns.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::process::Command;

use fastrand::Rng;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use crate::calls::Timer;
use crate::clock::{Clock, MILLISECOND, NEVER, SECOND};
use crate::network::Network;
use crate::record::Record;
use crate::sys::{self, Tid};
use crate::vdso::Page;
use crate::{Frozen, Options, Summary, filter, procfs};

mod descriptors;
mod ends;
mod progress;
mod stalls;
mod tasks;
mod tracer;
mod watchdog;

pub use descriptors::{Descriptor, Stream};
use progress::Progress;
use stalls::Stalls;
pub use tasks::{Process, State, Thread};
pub use tracer::Stop;

/// The most calls in one turn of a thread.
const TURN_MAX: u32 = 40;

const FORBIDDEN: &str = "in Docker, add --cap-add SYS_PTRACE --security-opt seccomp=unconfined; elsewhere, \
     use Linux 5.9 or later, with kernel.yama.ptrace_scope at most 2, and no debugger around the checker";

pub struct World {
    /// The true virtual time.
    pub now: u64,
    /// See [`mark_origin`](crate::guest::mark_origin).
    pub origin: Option<u64>,
    pub date_s: u64,
    pub guest: Tid,
    pub threads: BTreeMap<Tid, Thread>,
    pub processes: BTreeMap<Tid, Process>,
    /// By group.
    pub clocks: Vec<Clock>,
    pub timers: Vec<Timer>,
    pub network: Network,
    pub record: Record,
    /// The random numbers of programs, and those of the scheduler.
    pub entropy: Rng,
    pub choices: Rng,
    pub stalls: Stalls,
    pub progress: Progress,
    /// The thread that must have the next turn.
    pub next: Option<Tid>,
    /// Counts waits, ports and timers, to order or name them.
    pub tickets: u64,
    pub ports: u64,
    /// Counts the steps of threads. Between two steps, a ready file stays ready.
    pub steps: u64,
    pub is_frozen: bool,
    /// See [`Summary`]. Only the first of each kind is kept.
    pub caveats: BTreeMap<&'static str, String>,
    pub refusals: BTreeMap<&'static str, String>,
    stop_at_ns: Option<u64>,
    page: Page,
    tracer: tracer::Tracer,
    programs: BTreeSet<String>,
    /// The end of the guest.
    exit: Option<Option<i32>>,
}

impl World {
    pub fn start(command: Command, options: Options) -> io::Result<World> {
        let Options { seed, date_s, expected, trace, stop_at_ns, stall_max } = options;
        let mut choices = Rng::with_seed(seed);
        let page = Page::create(choices.u64(..))?;
        let forbidden = |error: io::Error| {
            io::Error::other(format!("this machine forbids ptrace ({error}); {FORBIDDEN}"))
        };
        let guest = sys::spawn(command, &filter::program()).map_err(forbidden)?;
        // This process has a copy of each stream of the run.
        let files = getrlimit(Resource::Nofile);
        setrlimit(Resource::Nofile, Rlimit { current: files.maximum, ..files })?;
        let process =
            Process::new(guest, 0, Vec::new()).map_err(|error| forbidden(error.into()))?;
        process.descriptors.copy(0).map_err(|error| forbidden(error.into()))?;
        let mut world = World {
            now: 0,
            origin: None,
            date_s,
            guest,
            threads: [(guest, Thread::new(guest, vec![guest], 0, State::Outside))].into(),
            processes: [(guest, process)].into(),
            clocks: vec![Clock::new(date_s * SECOND)],
            timers: Vec::new(),
            network: Network::default(),
            record: Record::new(expected, trace),
            entropy: choices.fork(),
            stalls: Stalls::new(choices.fork()),
            choices,
            progress: Progress::new(stall_max),
            next: None,
            tickets: 0,
            ports: 0,
            steps: 0,
            is_frozen: false,
            caveats: BTreeMap::new(),
            refusals: BTreeMap::new(),
            stop_at_ns,
            page,
            tracer: Default::default(),
            programs: BTreeSet::new(),
            exit: None,
        };
        sys::start_ticks(watchdog::TICK);
        world.wait_until(|world| world.threads.get(&guest).is_none_or(Thread::is_ready));
        match world.exit {
            Some(_) => Err(io::Error::other(format!(
                "this machine forbids seccomp or personality; {FORBIDDEN}"
            ))),
            None => Ok(world),
        }
    }

    pub fn run(mut self) -> io::Result<Summary> {
        sys::trap_instructions(true);
        while self.exit.is_none() && !self.is_frozen {
            self.watch_input();
            if std::mem::take(&mut self.progress.is_kill_due) {
                self.halt();
            }
            if let Some(tid) = self.choose().inspect_err(|_| sys::trap_instructions(false))? {
                self.take_turn(tid);
            }
        }
        sys::trap_instructions(false);
        let frozen = self.is_frozen.then(|| self.freeze());
        if frozen.is_none() {
            self.record.end();
            sys::kill(-1, libc::SIGKILL);
        }
        sys::start_ticks(std::time::Duration::ZERO);
        Ok(Summary {
            exit_code: self.exit.flatten(),
            frozen,
            calls: self.record.count(),
            hash: self.record.hash,
            checkpoints: self.record.checkpoints,
            virtual_ns: self.now,
            difference: self.record.difference,
            caveats: self.caveats.into_values().collect(),
            refusals: self.refusals.into_values().collect(),
            programs: self.programs.into_iter().collect(),
        })
    }

    /// Lets a thread run until it waits, or has made a drawn number of calls.
    fn take_turn(&mut self, tid: Tid) {
        let end = self.tickets + u64::from(self.choices.u32(1..=TURN_MAX));
        while self.tickets < end && self.next.is_none() && !self.is_frozen && self.may_run(tid) {
            match self.thread_mut(tid).call.take() {
                Some(call) => self.serve(tid, call),
                None => drop(self.resume(tid, false)),
            }
            self.steps += 1;
        }
    }

    fn may_run(&self, tid: Tid) -> bool {
        self.threads.get(&tid).is_some_and(|it| it.is_ready() && !self.processes[&it.pid].is_paused)
    }

    /// Draws a thread that can run. If there is none, advances the time.
    fn choose(&mut self) -> io::Result<Option<Tid>> {
        self.collect_strays();
        self.fire_timers();
        self.poll_files();
        let stop = self
            .origin
            .zip(self.stop_at_ns)
            .map_or(NEVER, |(origin, at)| origin.saturating_add(at));
        loop {
            if self.now >= stop {
                self.is_frozen = true;
                return Ok(None);
            }
            let (mut ready, mut first) = (Vec::new(), NEVER);
            for (tid, thread) in &mut self.threads {
                if thread.due <= self.now {
                    thread.wake();
                }
                first = first.min(thread.due);
                if thread.is_ready() && !self.processes[&thread.pid].is_paused {
                    ready.push(*tid);
                }
            }
            let next = self.next.take().filter(|next| ready.contains(next));
            if let Some(tid) = next.or_else(|| self.choices.choice(ready)) {
                return Ok(Some(tid));
            }
            let timer = self.first_timer();
            match first.min(timer) {
                NEVER if self.has_outsiders() => return Ok(None),
                NEVER => return Err(io::Error::other("all threads wait for each other")),
                due => self.now = due.min(stop).max(self.now),
            }
            if timer <= self.now {
                return Ok(None);
            }
        }
    }

    /// Forwards packets, and wakes the threads whose files are ready.
    fn poll_files(&mut self) {
        let (hosts, mut woken) = self.ready_files(true);
        if hosts.contains(&true) {
            self.network.forward(hosts);
            woken = self.ready_files(false).1;
        }
        let steps = self.steps;
        for tid in woken {
            let thread = self.thread_mut(tid);
            thread.wake();
            thread.seen_ready = Some(steps);
        }
    }

    /// Whether each host has packets, if that is asked, and the threads that wait for a file that is ready.
    fn ready_files(&self, asks_hosts: bool) -> (Vec<bool>, Vec<Tid>) {
        let hosts = if asks_hosts { &self.network.hosts[..] } else { &[] };
        let (mut files, mut owners) = (Vec::with_capacity(48), Vec::with_capacity(48));
        files.extend(hosts.iter().map(|(_, tun)| PollFd::new(tun, PollFlags::IN)));
        for (tid, thread) in &self.threads {
            if let State::Files(own) = &thread.state {
                files.extend(own.iter().map(|(file, events)| PollFd::new(file, *events)));
                owners.resize(files.len() - hosts.len(), *tid);
            }
        }
        while poll(&mut files, Some(&Timespec::default())).is_err() {}
        let mut ready = files.iter().map(|file| !file.revents().is_empty());
        let hosts = ready.by_ref().take(hosts.len()).collect();
        (hosts, ready.zip(owners).filter_map(|(is_ready, tid)| is_ready.then_some(tid)).collect())
    }

    /// Whether a file of a thread was ready, and no thread has run since.
    pub fn is_known_ready(&self, tid: Tid) -> bool {
        self.threads[&tid].seen_ready == Some(self.steps)
    }

    /// Stops the processes of all groups but the first, and lets go of them.
    fn freeze(&mut self) -> Vec<Frozen> {
        let mut frozen = Vec::new();
        for (&pid, process) in &self.processes {
            let group = self.threads[&pid].group;
            if group != 0 && process.inits.last() != Some(&pid) {
                sys::kill(pid, libc::SIGSTOP);
                self.threads
                    .iter()
                    .filter(|(_, it)| it.pid == pid)
                    .for_each(|(tid, _)| sys::detach(*tid));
                frozen.push(Frozen {
                    group,
                    pid,
                    name: procfs::Status::of(pid).field("Name").to_string(),
                });
            }
        }
        frozen
    }

    pub fn thread_mut(&mut self, tid: Tid) -> &mut Thread {
        self.threads.get_mut(&tid).expect("the thread lives")
    }

    pub fn process_of(&self, tid: Tid) -> &Process {
        &self.processes[&self.threads[&tid].pid]
    }

    pub fn clock_of(&self, tid: Tid) -> Clock {
        self.clocks[usize::from(self.threads[&tid].group)]
    }

    /// Sets the time at which a waiting thread wakes. As in Linux, timers fire a little late, and so together.
    pub fn set_due(&mut self, tid: Tid) {
        let (clock, now) = (self.clock_of(tid), self.now);
        let thread = self.thread_mut(tid);
        let due = thread.call.as_ref().and_then(|call| call.deadline).map(|it| clock.due(now, it));
        thread.due = due.and_then(|due| due.checked_next_multiple_of(MILLISECOND)).unwrap_or(NEVER);
    }

    /// The time, the group and the name of a thread, in words.
    pub fn place(&self, tid: Tid) -> String {
        let thread = &self.threads[&tid];
        let time = match self.origin {
            Some(origin) => format!("{:.6} s", (self.now - origin) as f64 / 1e9),
            None => format!("{:.6} s of the start-up", self.now as f64 / 1e9),
        };
        let group =
            if thread.group == 0 { String::from("checker") } else { format!("n{}", thread.group) };
        let name = std::fs::read(format!("/proc/{tid}/comm")).unwrap_or_default();
        format!(
            "at {time}, {group}, thread {} ({})",
            thread.ids.last().unwrap_or(&tid),
            name.trim_ascii().escape_ascii()
        )
    }
}
