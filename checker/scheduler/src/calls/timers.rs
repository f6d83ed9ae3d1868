//! Sleeps and timers, in virtual time. A timerfd is an eventfd, to which the scheduler writes.

#![expect(non_upper_case_globals, reason = "the names of libc")]

use libc::*;
use rustix::event::PollFlags;

use super::files::is_ready;
use super::machine::is_time_of_day;
use super::{Action, Call, fail, finish, nanoseconds, split};
use crate::clock::{Deadline, MILLISECOND, NEVER, SECOND};
use crate::sys::{self, Tid};
use crate::world::{State, World};

/// How a process names a timer.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Name {
    /// That of `alarm` and `setitimer`.
    Alarm,
    Posix(i32),
    File(i32),
}

pub struct Timer {
    pub pid: Tid,
    name: Name,
    clock: i32,
    deadline: Deadline,
    interval: u64,
    /// Its signal, the value of that, and the thread that gets it.
    signal: Option<(i32, u64, Option<Tid>)>,
}

impl Timer {
    fn new(pid: Tid, name: Name, clock: i32, signal: Option<(i32, u64, Option<Tid>)>) -> Timer {
        Timer { pid, name, clock, deadline: Deadline::NEVER, interval: 0, signal }
    }

    pub fn survives_exec(&self, pid: Tid) -> bool {
        self.pid != pid || !matches!(self.name, Name::Posix(_))
    }
}

impl World {
    pub(super) fn sleep(&mut self, call: &mut Call) -> Action {
        let [clock, flags, time, left] = match call.arguments {
            [time, left, ..] if call.number == SYS_nanosleep => {
                [CLOCK_MONOTONIC as u64, 0, time, left]
            }
            [clock, flags, time, left, ..] => [clock, flags, time, left],
        };
        let is_absolute = flags as i32 & TIMER_ABSTIME != 0;
        let is_over = if is_absolute {
            let is_time_of_day = is_time_of_day(clock as i32);
            self.has_expired(call, |call| Deadline { time: call.duration(time, 1), is_time_of_day })
        } else {
            self.has_timed_out(call, |call| call.duration(time, 1))
        };
        if is_over {
            return Action::Reply(0);
        }
        if !self.is_interrupted(call.tid, None) {
            return Action::Wait(State::Asleep);
        }
        if let Some(deadline) = call.deadline.filter(|_| !is_absolute) {
            call.put(left, &split(self.clock_of(call.tid).left(self.now, deadline), 1));
        }
        fail(EINTR)
    }

    /// A thread that yields again and again waits for something, so it sleeps ever longer.
    pub(super) fn yield_now(&mut self, call: &mut Call) -> Action {
        if std::mem::replace(&mut call.progress, 1) == 1 {
            return Action::Reply(0);
        }
        let thread = self.thread_mut(call.tid);
        thread.yields += 1;
        let time = (1_000 << thread.yields.min(10)).min(MILLISECOND);
        Action::Stall(self.now + time)
    }

    pub(super) fn alarm(&mut self, call: &Call) -> Action {
        let ([which, new, old, ..], pid) = (call.arguments, self.threads[&call.tid].pid);
        let at = self.timer(call, Name::Alarm).unwrap_or_else(|| {
            self.timers.push(Timer::new(
                pid,
                Name::Alarm,
                CLOCK_MONOTONIC,
                Some((SIGALRM, 0, None)),
            ));
            self.timers.len() - 1
        });
        let [interval, left] = self.setting(at);
        if call.number == SYS_alarm {
            self.set_timer(at, [0, u64::from(which as u32) * SECOND], false);
            return Action::Reply(left.div_ceil(SECOND) as i64);
        }
        let old = if call.number == SYS_getitimer { new } else { old };
        // The others count processor time, which never passes.
        let is_real = which as i32 == ITIMER_REAL;
        call.put(
            old,
            [interval, left]
                .map(|time| split(if is_real { time } else { 0 }, 1_000))
                .as_flattened(),
        );
        if is_real && call.number == SYS_setitimer {
            let [a, b, c, d] = call.words(new);
            self.set_timer(at, [[a, b], [c, d]].map(|time| nanoseconds(time, 1_000)), false);
        }
        Action::Reply(0)
    }

    pub(super) fn create_timer(&mut self, call: &Call) -> Action {
        let ([clock, second, third, ..], pid) = (call.arguments, self.threads[&call.tid].pid);
        if call.number == SYS_timer_create {
            let id = (0..).find(|id| self.timer(call, Name::Posix(*id)).is_none()).unwrap_or(0);
            let signal = match call.words(second) {
                _ if second == 0 => Some((SIGALRM, id as u64, None)),
                [_, how, _] if (how >> 32) as i32 == SIGEV_NONE => None,
                [value, how, thread] => {
                    let is_aimed = (how >> 32) as i32 & SIGEV_THREAD_ID != 0;
                    Some((
                        how as i32,
                        value,
                        is_aimed.then(|| self.named(call, thread as i32)).flatten(),
                    ))
                }
            };
            self.timers.push(Timer::new(pid, Name::Posix(id), clock as i32, signal));
            sys::write(call.tid, third, &id.to_le_bytes());
            return Action::Reply(0);
        }
        let is_timer = call.number == SYS_timerfd_create;
        if !is_timer
            && !self.timers.iter().any(|it| it.pid == pid && matches!(it.name, Name::File(_)))
        {
            return Action::Pass;
        }
        let result = self.attempt(
            call,
            SYS_eventfd2,
            [if is_timer { 0 } else { clock }, second, 0, 0, 0, 0],
        );
        if let Some(name) = result.filter(|fd| *fd >= 0).map(|fd| Name::File(fd as i32)) {
            // A timer with this number has been closed.
            self.timers.retain(|timer| (timer.pid, timer.name) != (pid, name));
            self.timers.extend(is_timer.then(|| Timer::new(pid, name, clock as i32, None)));
        }
        finish(call, result)
    }

    pub(super) fn use_timer(&mut self, call: &Call) -> Action {
        let [id, second, new, old, ..] = call.arguments;
        let is_file = matches!(call.number, SYS_timerfd_settime | SYS_timerfd_gettime);
        let Some(at) =
            self.timer(call, if is_file { Name::File(id as i32) } else { Name::Posix(id as i32) })
        else {
            return fail(EINVAL);
        };
        let setting = self.setting(at).map(|time| split(time, 1));
        match call.number {
            SYS_timer_delete => drop(self.timers.remove(at)),
            SYS_timer_gettime | SYS_timerfd_gettime => call.put(second, setting.as_flattened()),
            SYS_timer_settime | SYS_timerfd_settime => {
                call.put(old, setting.as_flattened());
                let [a, b, c, d] = call.words(new);
                self.set_timer(
                    at,
                    [[a, b], [c, d]].map(|time| nanoseconds(time, 1)),
                    second as i32 & TIMER_ABSTIME != 0,
                );
                if let Some(file) = is_file
                    .then(|| self.stream(call, id))
                    .flatten()
                    .filter(|it| is_ready(it, PollFlags::IN))
                {
                    let _ = rustix::io::read(file, &mut [0; 8]);
                }
            }
            _ => {}
        }
        Action::Reply(0)
    }

    fn timer(&self, call: &Call, name: Name) -> Option<usize> {
        let pid = self.threads[&call.tid].pid;
        self.timers.iter().position(|timer| (timer.pid, timer.name) == (pid, name))
    }

    /// The interval of a timer, and the time that is left; zero if it is not set.
    fn setting(&self, at: usize) -> [u64; 2] {
        let Timer { pid, deadline, interval, .. } = self.timers[at];
        [
            interval,
            if deadline.time == NEVER {
                0
            } else {
                self.clock_of(pid).left(self.now, deadline).max(1_000)
            },
        ]
    }

    fn set_timer(&mut self, at: usize, [interval, time]: [u64; 2], is_absolute: bool) {
        let clock = self.clock_of(self.timers[at].pid);
        let timer = &mut self.timers[at];
        let counts_work = timer.clock < 0
            || matches!(timer.clock, CLOCK_PROCESS_CPUTIME_ID | CLOCK_THREAD_CPUTIME_ID);
        timer.interval = interval;
        timer.deadline = match is_absolute {
            _ if time == 0 || counts_work => Deadline::NEVER,
            true => Deadline { time, is_time_of_day: is_time_of_day(timer.clock) },
            false => clock.after(self.now, time),
        };
    }

    /// The true time at which the next timer fires.
    pub fn first_timer(&self) -> u64 {
        self.timers
            .iter()
            .map(|timer| self.clock_of(timer.pid).due(self.now, timer.deadline))
            .min()
            .unwrap_or(NEVER)
    }

    pub fn fire_timers(&mut self) {
        for at in 0..self.timers.len() {
            let Timer { pid, name, deadline, interval, signal, .. } = self.timers[at];
            let time = self.clock_of(pid).read(self.now, deadline.is_time_of_day);
            let Some(late) = time.checked_sub(deadline.time) else { continue };
            let count = 1 + late.checked_div(interval).unwrap_or(0);
            let next = deadline.time.saturating_add(count.saturating_mul(interval));
            self.timers[at].deadline.time = if interval == 0 { NEVER } else { next };
            if let Name::File(fd) = name {
                let link = std::fs::read_link(format!("/proc/{pid}/fd/{fd}")).unwrap_or_default();
                match (link.as_os_str() == "anon_inode:[eventfd]")
                    .then(|| self.processes[&pid].descriptors.copy(fd as u32))
                {
                    Some(Ok(file)) => drop(rustix::io::write(file, &count.to_le_bytes())),
                    _ => self.timers[at].deadline = Deadline::NEVER,
                }
            } else if let Some((signal, value, thread)) = signal {
                let mut info = [0; 128];
                info[..4].copy_from_slice(&signal.to_le_bytes());
                info[8..12].copy_from_slice(&SI_TIMER.to_le_bytes());
                info[24..32].copy_from_slice(&value.to_le_bytes());
                sys::queue_signal(pid, thread, signal, &info);
                self.signalled(pid, thread);
                self.next = thread.or(Some(pid));
            }
        }
    }
}
