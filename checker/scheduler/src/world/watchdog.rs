//! All that depends on real time: a thread that does not stop, and the standard input of the scheduler. What
//! happens here costs a run its promise to repeat, and leaves a caveat.

use std::time::Duration;

use rustix::event::{PollFd, PollFlags, Timespec, poll};

use super::preemption::Preemption;
use super::{State, Topic, World};
use crate::clock::MILLISECOND;
use crate::procfs;
use crate::sys::{self, Tid};

pub(super) const TICK: Duration = Duration::from_millis(10);

/// The ticks for which a thread may compute without a call, and wait inside the kernel. After the first
/// caveat of its kind, little is left to lose, and the limit is `AGAIN`.
const COMPUTING_MAX: u64 = 500;
const WAITING_MAX: u64 = 200;
const AGAIN: u64 = 2;

/// The ticks between two calls of [`Options::heartbeat`](crate::Options::heartbeat).
const HEARTBEAT_TICKS: u64 = 100;

/// The most threads that the reason of a halt names.
const BUSIEST_MAX: usize = 3;

/// What the watchdog has seen of a thread since its last stop.
#[derive(Default)]
pub(super) struct Watch {
    ticks: u64,
    first_processor_ticks: Option<u64>,
    waiting_ticks: u64,
}

impl World {
    /// Called at each tick while `tid` runs. Preempts it if it spins. Returns whether it waits inside the kernel,
    /// so that the run must continue without it.
    pub(super) fn gives_up(&mut self, tid: Tid, watch: &mut Watch) -> bool {
        self.watch_input();
        if self.real_time.is_kill_due {
            self.suspend_running(MILLISECOND);
        }
        watch.ticks += 1;
        if watch.ticks == 1 {
            return false;
        }
        let Some((state, processor_ticks)) = procfs::activity(tid) else { return false };

        let computed_ticks =
            processor_ticks - *watch.first_processor_ticks.get_or_insert(processor_ticks);
        let preemptions = self.threads[&tid].preemptions;
        let computing_max = if preemptions > 0 { AGAIN } else { COMPUTING_MAX };
        if state == 'R' && computed_ticks >= computing_max && self.tracer.preemption.is_none() {
            let why = "a thread ran for 5 s without a system call, and was preempted; let its loop yield or sleep";
            self.add_limit(Topic::Spin, tid, why);
            self.thread_mut(tid).preemptions += 1;
            self.tracer.preemption = Some(Preemption::new(preemptions.into()));
            self.suspend_running(MILLISECOND << preemptions.min(10));
        }

        let mut free =
            self.threads.iter().filter(|(_, thread)| matches!(thread.state, State::Free));
        let is_served =
            free.any(|(tid, _)| procfs::activity(*tid).is_some_and(|(state, _)| state != 'S'));
        watch.waiting_ticks = if state == 'S' && !is_served { watch.waiting_ticks + 1 } else { 0 };
        let has_waited_before = self.remarks.caveats.contains_key(&Topic::RealWait);
        if watch.waiting_ticks < if has_waited_before { AGAIN } else { WAITING_MAX } {
            return false;
        }
        let call = std::fs::read_to_string(format!("/proc/{tid}/syscall")).unwrap_or_default();
        let why = format!(
            "system call {} waited in real time, which the scheduler cannot control; \
             use a setting of the program that avoids it",
            call.split(' ').next().unwrap_or_default()
        );
        self.add_limit(Topic::RealWait, tid, &why);
        true
    }

    /// Kills all processes but the guest: see [`real_time`](super::real_time).
    pub(super) fn halt(&mut self) {
        if self.busiest.is_empty() {
            let mut threads = Vec::from_iter(&self.real_time.ticks_by_thread);
            threads.retain(|(tid, _)| self.threads.contains_key(tid));
            threads.sort_by_key(|(_, ticks)| std::cmp::Reverse(**ticks));
            self.busiest =
                threads.iter().take(BUSIEST_MAX).map(|(tid, _)| self.name(**tid)).collect();
        }
        let why = "its programs were killed at a limit of real time";
        self.remarks.caveats.insert(Topic::Halt, String::from(why));
        while let Some(pid) = self.processes.keys().copied().find(|pid| *pid != self.guest) {
            self.kill(pid);
        }
    }

    /// After a tick, counts it, and looks at standard input: see [`run`](crate::run).
    pub(super) fn watch_input(&mut self) {
        if !sys::has_ticked() {
            return;
        }
        self.real_time.tick(self.now, self.origin.is_none(), self.tracer.latest);
        if let Some(heartbeat) = self.heartbeat
            && self.real_time.halt.is_none()
            && self.real_time.ticks.is_multiple_of(HEARTBEAT_TICKS)
        {
            heartbeat();
        }

        let input = std::io::stdin();
        if poll(&mut [PollFd::new(&input, PollFlags::IN)], Some(&Timespec::default())) != Ok(1) {
            return;
        }
        if rustix::io::read(&input, &mut [0]) == Ok(0) {
            std::process::exit(1);
        }
        let why = "it was interrupted; run it to its end";
        self.remarks.caveats.insert(Topic::Interrupt, String::from(why));
        self.real_time.start_ending();
        // A free thread could take a signal for the whole process, just after a scheduled thread was let into a
        // blocking call to receive that signal. The call would then block in real time.
        sys::signal_main_thread(self.guest, libc::SIGINT);
        self.signalled(self.guest, Some(self.guest));
    }
}
