//! Timers in virtual time. A timerfd is an eventfd, to which the scheduler writes.

use super::{Fd, Stream, World};
use crate::clock::{Clock, Deadline, NEVER};
use crate::dead_peers::DeadPeers;
use crate::sys::{self, SignalInfo, Tid};

/// How a process names a timer.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum TimerId {
    /// That of `alarm` and `setitimer`.
    Alarm,
    Posix(i32),
    /// A timerfd, by the kernel's id of its eventfd. All copies of the descriptor share it.
    File(u64),
}

/// What a timer does when it expires.
#[derive(Clone, Copy)]
pub(crate) enum Notification {
    None,
    Signal {
        signal: i32,
        value: u64,
        /// `None` for the whole process.
        thread: Option<Tid>,
    },
    /// It adds to its eventfd, which [`Timer::pid`] last had at this descriptor.
    File(Fd),
}

pub(crate) struct Timer {
    pub pid: Tid,
    pub group: u16,
    pub id: TimerId,
    /// The id of its clock, such as `CLOCK_MONOTONIC`.
    pub clock_id: i32,
    pub deadline: Deadline,
    /// Zero if it expires only once.
    pub interval_ns: u64,
    pub notification: Notification,
    /// The expirations without a signal of their own, for its latest signal and for the one before.
    pub overruns: u64,
    pub earlier_overruns: u64,
}

impl Timer {
    /// Whether it is a timerfd, which may outlive its process.
    pub(crate) fn is_file(&self) -> bool {
        matches!(self.id, TimerId::File(_))
    }

    /// Whether its latest signal has not been delivered yet.
    pub(crate) fn has_queued_signal(&self) -> bool {
        let (TimerId::Posix(id), Notification::Signal { thread, .. }) =
            (self.id, self.notification)
        else {
            return false;
        };
        let queued = sys::queued_signals(thread.unwrap_or(self.pid), thread.is_none());
        queued.iter().any(|info| info.timer_id() == Some(id))
    }
}

impl World {
    /// Adds a timer of the process of `tid`, which is not set. Returns its position.
    pub(crate) fn add_timer(
        &mut self,
        tid: Tid,
        id: TimerId,
        clock_id: i32,
        notification: Notification,
    ) -> usize {
        let thread = &self.threads[&tid];
        self.timers.push(Timer {
            pid: thread.pid,
            group: thread.group,
            id,
            clock_id,
            deadline: Deadline::NEVER,
            interval_ns: 0,
            notification,
            overruns: 0,
            earlier_overruns: 0,
        });
        self.timers.len() - 1
    }

    /// The position of the timer that the process of `tid` knows by this id.
    pub(crate) fn find_timer(&self, tid: Tid, id: TimerId) -> Option<usize> {
        let pid = self.threads[&tid].pid;
        self.timers.iter().position(|timer| timer.id == id && (timer.is_file() || timer.pid == pid))
    }

    pub(crate) fn clock_of_timer(&self, timer: &Timer) -> Clock {
        self.clocks[usize::from(timer.group)]
    }

    /// The true time at which the next timer expires.
    pub(super) fn first_timer(&self) -> u64 {
        let due = |timer: &Timer| self.clock_of_timer(timer).due(self.now, timer.deadline);
        self.timers.iter().map(due).fold(self.first_timer_of_tcp(), u64::min)
    }

    fn first_timer_of_tcp(&self) -> u64 {
        self.network.dead_peers.due()
    }

    pub(super) fn fire_timers(&mut self) {
        if self.first_timer_of_tcp() <= self.now {
            self.change_peers(DeadPeers::fire);
        }
        let mut position = 0;
        while position < self.timers.len() {
            if self.fire_if_due(position) {
                position += 1;
            } else {
                self.timers.remove(position);
            }
        }
    }

    /// Returns `false` for a timerfd that all processes have closed.
    fn fire_if_due(&mut self, position: usize) -> bool {
        let clock = self.clock_of_timer(&self.timers[position]);
        let timer = &mut self.timers[position];
        let time = clock.read(self.now, timer.deadline.is_time_of_day);
        let Some(late_ns) = time.checked_sub(timer.deadline.time) else { return true };
        let expirations = 1 + late_ns.checked_div(timer.interval_ns).unwrap_or(0);
        timer.deadline.time = match timer.interval_ns {
            0 => NEVER,
            interval_ns => {
                timer.deadline.time.saturating_add(expirations.saturating_mul(interval_ns))
            }
        };

        match timer.notification {
            Notification::None => {}
            Notification::Signal { .. } if timer.has_queued_signal() => {
                timer.overruns += expirations
            }
            Notification::Signal { signal, value, thread } => {
                timer.earlier_overruns = std::mem::replace(&mut timer.overruns, expirations - 1);
                let timer_id = if let TimerId::Posix(id) = timer.id { id } else { -1 };
                let info = SignalInfo::of_timer(signal, timer_id, timer.overruns as i32, value);
                let pid = timer.pid;
                sys::queue_signal(pid, thread, &info);
                self.signalled(pid, thread);
                self.next = thread.or(Some(pid));
            }
            Notification::File(fd) => {
                let Some(file) = self.file_of_timer(position, fd) else { return false };
                // It fails only if the counter is full.
                let _ = rustix::io::write(&file, &expirations.to_le_bytes());
            }
        }
        true
    }

    /// Finds the eventfd of a timer, first at `fd`. A lasting copy would keep it open after the last
    /// `close`, and so in the sets of epoll.
    fn file_of_timer(&mut self, position: usize, fd: Fd) -> Option<Stream> {
        let timer = &mut self.timers[position];
        let TimerId::File(id) = timer.id else { return None };
        if let Some(process) = self.processes.get(&timer.pid)
            && process.descriptors.eventfd_id(fd) == Some(id)
        {
            return process.descriptors.stream(fd);
        }

        for (pid, process) in &self.processes {
            if self.threads[pid].group == timer.group
                && let Some(fd) = process.descriptors.find_eventfd(id)
            {
                timer.pid = *pid;
                timer.notification = Notification::File(fd);
                return process.descriptors.stream(fd);
            }
        }
        None
    }
}
