//! The calls that create, set and read timers. `world/timers.rs` fires them.

#![expect(non_upper_case_globals, reason = "the names of libc")]

use libc::*;
use rustix::event::PollFlags;

use super::machine::{counts_work, is_clock, is_time_of_day};
use super::{Action, Outcome, attempt, finish};
use crate::clock::{Deadline, NEVER, SECOND};
use crate::world::{Address, Call, Fd, NULL, Notification, TimeFormat, TimerId, World};

/// The setting of a timer, as in an `itimerspec`. A time of zero means that it is not set.
#[derive(Clone, Copy, Default)]
struct Setting {
    interval_ns: u64,
    time_ns: u64,
}

impl Setting {
    fn read(call: &Call, address: Address, format: TimeFormat) -> Result<Setting, i32> {
        let [interval_s, interval_part, time_s, time_part] =
            call.read_words(address).ok_or(EFAULT)?;
        Ok(Setting {
            interval_ns: format.nanoseconds([interval_s, interval_part])?,
            time_ns: format.nanoseconds([time_s, time_part])?,
        })
    }

    fn write(self, call: &Call, address: Address, format: TimeFormat) -> Result<(), i32> {
        let words = [format.words(self.interval_ns), format.words(self.time_ns)];
        call.write_words(address, words.as_flattened()).then_some(()).ok_or(EFAULT)
    }
}

fn setting_of(world: &World, position: usize) -> Setting {
    // A timer that is due, but has not fired yet, must not look as if it were not set.
    const LEFT_NS_MIN: u64 = 1_000;
    let timer = &world.timers[position];
    let left_ns = world.clock_of_timer(timer).left(world.now, timer.deadline);
    let time_ns = if timer.deadline.time == NEVER { 0 } else { left_ns.max(LEFT_NS_MIN) };
    Setting { interval_ns: timer.interval_ns, time_ns }
}

fn set(world: &mut World, position: usize, setting: Setting, is_absolute: bool) {
    let clock = world.clock_of_timer(&world.timers[position]);
    let timer = &mut world.timers[position];
    timer.interval_ns = setting.interval_ns;
    timer.deadline = if setting.time_ns == 0 || counts_work(timer.clock_id) {
        Deadline::NEVER
    } else if is_absolute {
        Deadline { time: setting.time_ns, is_time_of_day: is_time_of_day(timer.clock_id) }
    } else {
        clock.after(world.now, setting.time_ns)
    };
}

/// The position of the timer of `alarm`, which is added at its first use.
fn alarm_timer(world: &mut World, call: &Call) -> usize {
    let signal = Notification::Signal { signal: SIGALRM, value: 0, thread: None };
    world
        .find_timer(call.tid, TimerId::Alarm)
        .unwrap_or_else(|| world.add_timer(call.tid, TimerId::Alarm, CLOCK_MONOTONIC, signal))
}

pub(super) fn alarm(world: &mut World, call: &mut Call) -> Outcome {
    let (seconds,): (u32,) = call.arguments();
    let position = alarm_timer(world, call);
    let left_ns = setting_of(world, position).time_ns;
    set(world, position, Setting { interval_ns: 0, time_ns: u64::from(seconds) * SECOND }, false);
    // Linux rounds to the nearest second, but never down to zero.
    let left_s = ((left_ns + SECOND / 2) / SECOND).max(u64::from(left_ns > 0));
    Ok(Action::Reply(left_s as i64))
}

/// `None` for the timers that count processor time, which never passes.
fn interval_timer(world: &mut World, call: &Call, which: i32) -> Result<Option<usize>, i32> {
    match which {
        ITIMER_REAL => Ok(Some(alarm_timer(world, call))),
        ITIMER_VIRTUAL | ITIMER_PROF => Ok(None),
        _ => Err(EINVAL),
    }
}

pub(super) fn getitimer(world: &mut World, call: &mut Call) -> Outcome {
    let (which, current): (i32, Address) = call.arguments();
    let setting = interval_timer(world, call, which)?.map(|position| setting_of(world, position));
    setting.unwrap_or_default().write(call, current, TimeFormat::Timeval)?;
    Ok(Action::Reply(0))
}

pub(super) fn setitimer(world: &mut World, call: &mut Call) -> Outcome {
    let (which, new, old): (i32, Address, Address) = call.arguments();
    let new = if new == NULL {
        Setting::default()
    } else {
        Setting::read(call, new, TimeFormat::Timeval)?
    };
    let mut previous = Setting::default();
    if let Some(position) = interval_timer(world, call, which)? {
        previous = setting_of(world, position);
        set(world, position, new, false);
    }
    if old != NULL {
        previous.write(call, old, TimeFormat::Timeval)?;
    }
    Ok(Action::Reply(0))
}

pub(super) fn timer_create(world: &mut World, call: &mut Call) -> Outcome {
    let (clock_id, event, result): (i32, Address, Address) = call.arguments();
    if !is_clock(clock_id) {
        return Err(EINVAL.into());
    }
    let is_unused = |id: &i32| world.find_timer(call.tid, TimerId::Posix(*id)).is_none();
    let id = (0..).find(is_unused).expect("a process has few timers");
    let notification = if event == NULL {
        Notification::Signal { signal: SIGALRM, value: id as u64, thread: None }
    } else {
        read_notification(world, call, event)?
    };
    if !call.write_bytes(result, &id.to_le_bytes()) {
        return Err(EFAULT.into());
    }
    world.add_timer(call.tid, TimerId::Posix(id), clock_id, notification);
    Ok(Action::Reply(0))
}

/// Reads a `struct sigevent`.
fn read_notification(world: &World, call: &Call, event: Address) -> Result<Notification, i32> {
    let [value, signal_and_method, thread_id] = call.read_words(event).ok_or(EFAULT)?;
    let signal = signal_and_method as i32;
    let method = (signal_and_method >> 32) as i32;
    let thread = match method {
        SIGEV_NONE => return Ok(Notification::None),
        _ if !(1..=64).contains(&signal) => return Err(EINVAL),
        SIGEV_THREAD_ID => Some(world.thread_with_id(call.tid, thread_id as i32).ok_or(EINVAL)?),
        _ => None,
    };
    Ok(Notification::Signal { signal, value, thread })
}

pub(super) fn timerfd_create(world: &mut World, call: &mut Call) -> Outcome {
    let (clock_id, flags): (i32, i32) = call.arguments();
    if ![CLOCK_MONOTONIC, CLOCK_REALTIME, CLOCK_BOOTTIME].contains(&clock_id)
        || flags & !(TFD_CLOEXEC | TFD_NONBLOCK) != 0
    {
        return Err(EINVAL.into());
    }
    world.has_timer_files = true;
    let result = attempt(world, call, SYS_eventfd2, [0, flags as u64, 0, 0, 0, 0])?;
    if let Some(id) = adopt_eventfd(world, call, result) {
        world.add_timer(call.tid, id, clock_id, Notification::File(result as Fd));
    }
    finish(call, result)
}

pub(super) fn eventfd(world: &mut World, call: &mut Call) -> Outcome {
    if !world.has_timer_files {
        return Ok(Action::Pass);
    }
    let result = super::execute(world, call)?;
    adopt_eventfd(world, call, result);
    Ok(Action::Done)
}

/// Returns the id of a new eventfd. Removes a closed timer that had the same one.
fn adopt_eventfd(world: &mut World, call: &Call, result: i64) -> Option<TimerId> {
    let id = TimerId::File(world.descriptors(call.tid).eventfd_id(result as Fd)?);
    world.timers.retain(|timer| timer.id != id);
    Some(id)
}

/// The position of the timer in the first argument.
fn named_timer(world: &World, call: &Call) -> Result<usize, i32> {
    let (id,): (i32,) = call.arguments();
    let id = if matches!(call.number, SYS_timerfd_settime | SYS_timerfd_gettime) {
        let descriptors = world.descriptors(call.tid);
        descriptors.get(id).ok_or(EBADF)?;
        TimerId::File(descriptors.eventfd_id(id).ok_or(EINVAL)?)
    } else {
        TimerId::Posix(id)
    };
    world.find_timer(call.tid, id).ok_or(EINVAL)
}

/// `timer_settime` and `timerfd_settime`.
pub(super) fn settime(world: &mut World, call: &mut Call) -> Outcome {
    let (fd, flags, new, old): (Fd, i32, Address, Address) = call.arguments();
    let new = Setting::read(call, new, TimeFormat::Timespec)?;
    let position = named_timer(world, call)?;
    let previous = setting_of(world, position);
    set(world, position, new, flags & TIMER_ABSTIME != 0);

    if world.timers[position].is_file()
        && let Some(file) = world.descriptors(call.tid).stream(fd)
        && file.is_ready(PollFlags::IN)
    {
        // This discards the earlier expirations, and cannot fail on an eventfd that is ready.
        let _ = rustix::io::read(file, &mut [0; 8]);
    }
    if old != NULL {
        previous.write(call, old, TimeFormat::Timespec)?;
    }
    Ok(Action::Reply(0))
}

/// `timer_gettime` and `timerfd_gettime`.
pub(super) fn gettime(world: &mut World, call: &mut Call) -> Outcome {
    let (_, current): (i32, Address) = call.arguments();
    setting_of(world, named_timer(world, call)?).write(call, current, TimeFormat::Timespec)?;
    Ok(Action::Reply(0))
}

/// Returns the overruns of the signal that was delivered last.
pub(super) fn timer_getoverrun(world: &mut World, call: &mut Call) -> Outcome {
    let timer = &world.timers[named_timer(world, call)?];
    let overruns = if timer.has_queued_signal() { timer.earlier_overruns } else { timer.overruns };
    Ok(Action::Reply(overruns.min(i32::MAX as u64) as i64))
}

pub(super) fn timer_delete(world: &mut World, call: &mut Call) -> Outcome {
    let position = named_timer(world, call)?;
    world.timers.remove(position);
    Ok(Action::Reply(0))
}
