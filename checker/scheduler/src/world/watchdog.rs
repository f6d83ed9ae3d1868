//! All that depends on real time: a thread that does not stop, and the standard input of the scheduler. What
//! happens here costs a run its promise to repeat, and leaves a caveat.

use std::time::Duration;

use rustix::event::{PollFd, PollFlags, Timespec, poll};

use super::{State, World};
use crate::clock::MILLISECOND;
use crate::procfs;
use crate::sys::{self, Tid};

pub(super) const TICK: Duration = Duration::from_millis(10);

/// The ticks for which a thread may compute without a call, and wait inside the kernel. After the first
/// caveat of its kind, little is left to lose, and the limit is `AGAIN`.
const COMPUTING_MAX: u64 = 500;
const WAITING_MAX: u64 = 200;
const AGAIN: u64 = 2;

/// After this many calls without a wait, a thread sleeps at each further hundredth. So a loop that polls lets
/// the time pass.
const BUSY_CALLS_MAX: u32 = 5_000;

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
        if self.progress.is_kill_due {
            self.suspend_running(MILLISECOND);
        }
        watch.ticks += 1;
        let Some((state, ticks)) = Some(tid).filter(|_| watch.ticks > 1).and_then(procfs::activity)
        else {
            return false;
        };
        let computed = ticks - *watch.first_processor_ticks.get_or_insert(ticks);
        let preemptions = self.threads[&tid].preemptions;
        if state == 'R' && computed >= if preemptions > 0 { AGAIN } else { COMPUTING_MAX } {
            let why = "a thread ran for 5 s without a system call, and was preempted; let its loop yield or sleep";
            let place = self.place(tid);
            self.caveats.entry("spin").or_insert(format!("{place}: {why}"));
            self.thread_mut(tid).preemptions += 1;
            self.suspend_running(MILLISECOND << preemptions.min(10));
        }
        let mut free = self.threads.iter().filter(|(_, it)| matches!(it.state, State::Free));
        let is_served =
            free.any(|(tid, _)| procfs::activity(*tid).is_some_and(|(state, _)| state != 'S'));
        watch.waiting_ticks = if state == 'S' && !is_served { watch.waiting_ticks + 1 } else { 0 };
        if watch.waiting_ticks < if self.caveats.contains_key("wait") { AGAIN } else { WAITING_MAX }
        {
            return false;
        }
        let call = std::fs::read_to_string(format!("/proc/{tid}/syscall")).unwrap_or_default();
        let (place, number) = (self.place(tid), call.split(' ').next().unwrap_or_default());
        self.caveats.entry("wait").or_insert(format!(
            "{place}: system call {number} waited in real time, which the scheduler cannot control; \
             use a setting of the program that avoids it"
        ));
        true
    }

    /// Counts a step of a thread that did not wait.
    pub fn count_busy(&mut self, tid: Tid) {
        let now = self.now;
        let thread = self.thread_mut(tid);
        thread.busy_calls += 1;
        if thread.busy_calls > BUSY_CALLS_MAX
            && thread.busy_calls.is_multiple_of(100)
            && thread.is_ready()
        {
            thread.stall(now + u64::from(thread.busy_calls / BUSY_CALLS_MAX).min(10) * MILLISECOND);
        }
    }

    /// Kills all processes but the guest: see [`progress`](super::progress).
    pub(super) fn halt(&mut self) {
        let why = "its programs were killed at a limit of real time";
        self.caveats.insert("halt", String::from(why));
        while let Some(pid) = self.processes.keys().copied().find(|pid| *pid != self.guest) {
            self.kill(pid);
        }
    }

    /// After a tick, counts it, and looks at standard input: see [`run`](crate::run).
    pub(super) fn watch_input(&mut self) {
        if !sys::has_ticked() {
            return;
        }
        self.progress.tick(self.now, self.origin.is_none());

        let input = std::io::stdin();
        if poll(&mut [PollFd::new(&input, PollFlags::IN)], Some(&Timespec::default())) != Ok(1) {
            return;
        }
        if rustix::io::read(&input, &mut [0]) == Ok(0) {
            std::process::exit(1);
        }
        self.caveats
            .entry("interrupt")
            .or_insert_with(|| String::from("it was interrupted; run it to its end"));
        self.progress.start_ending();
        sys::kill(self.guest, libc::SIGINT);
        self.signalled(self.guest, None);
    }
}
