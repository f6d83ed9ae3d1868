//! Waits until a time of day, such as `pthread_cond_timedwait`, on a node whose time is not the true one.
//!
//! A program computes the deadline from its own time, and Linux compares it with the true time. So on a
//! node that is an hour ahead, every wait would take an hour. The checker therefore holds such a call
//! itself, and ends it at the deadline or when its futex changes. After [`HOLD`], it ends the call as if
//! by a spurious wake-up, so that the thread can handle signals; the program then repeats the call.
//!
//! A wait that spans a step back keeps its duration. On a real machine it would grow by the step, but
//! the step that heals a fault must not stop a node for an hour.
//!
//! Such calls are held through seccomp, and may return early. Absolute deadlines of `timerfd`,
//! POSIX timers, message queues and priority-inheriting mutexes follow the real clock.

use std::collections::BTreeMap;
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::sync::Mutex;
use std::time::{Duration, Instant, SystemTime};

use rustix::io::Errno;

use super::clock;
use super::seccomp::{Call, Listener, Reply, Rule};
use crate::lock::lock;

/// The system calls with a deadline in `CLOCK_REALTIME` on which the C library builds its waits.
pub(super) const WAITS: [Rule; 2] = [
    Rule {
        number: libc::SYS_futex,
        arguments: &[(
            1,
            !libc::FUTEX_PRIVATE_FLAG as u32,
            (libc::FUTEX_WAIT_BITSET | libc::FUTEX_CLOCK_REALTIME) as u32,
        )],
        pointer: Some(3),
    },
    Rule {
        number: libc::SYS_clock_nanosleep,
        arguments: &[
            (0, u32::MAX, libc::CLOCK_REALTIME as u32),
            (1, libc::TIMER_ABSTIME as u32, libc::TIMER_ABSTIME as u32),
        ],
        pointer: Some(2),
    },
];

/// How often held calls are checked.
const TICK: Duration = Duration::from_millis(1);

/// How long one call is held.
const HOLD: Duration = Duration::from_millis(20);

const SECOND_NS: i128 = 1_000_000_000;

/// How long a thread may take from reading the time to starting its wait.
const DELAY_NS_MAX: i128 = 2 * SECOND_NS;

/// The latest step of each supervised node, by the id of its process 1. This is global because
/// [`set_time`](super::set_time) knows a node only by that process.
static STEPS: Mutex<BTreeMap<u32, Option<Step>>> = Mutex::new(BTreeMap::new());

/// A change of the offset of a node's time from the true time.
#[derive(Clone, Copy)]
struct Step {
    /// The true time of the change.
    at_ns: i128,
    from_ns: i128,
    to_ns: i128,
}

/// The start of a wait.
#[derive(Clone, Copy)]
struct Start {
    /// The true time of the call.
    at_ns: i128,
    deadline_ns: i128,
    /// The offset of the time from which the deadline was computed.
    offset_ns: i128,
}

/// A call that is held.
struct Held {
    call: Call,
    /// The memory of its process.
    memory: File,
    /// The deadline in true time.
    ends_ns: i128,
    since: Instant,
}

/// The waits of one node.
pub(super) struct Deadlines {
    init: u32,
    /// The latest wait of each thread.
    latest: BTreeMap<u32, Start>,
    held: Vec<Held>,
    checked: Instant,
}

/// Records that the time of a node is about to change. `init`: the id of its process 1.
pub(super) fn record_step(init: u32, offset_ms: i64) {
    if let Some(step) = lock(&STEPS).get_mut(&init) {
        let from_ns = step.map_or(0, |step| step.to_ns);
        *step = Some(Step { at_ns: now_ns(), from_ns, to_ns: i128::from(offset_ms) * 1_000_000 });
    }
}

impl Deadlines {
    /// `init`: the id of process 1 of the node.
    pub(super) fn of(init: u32) -> Deadlines {
        lock(&STEPS).insert(init, None);
        Deadlines { init, latest: BTreeMap::new(), held: Vec::new(), checked: Instant::now() }
    }

    /// The time after which [`Deadlines::end_waits`] must be called; `None` if no call is held.
    pub(super) fn timeout(&self) -> Option<Duration> {
        (!self.held.is_empty()).then_some(TICK)
    }

    /// Holds one of [`WAITS`], or lets Linux execute it if its deadline is in true time.
    pub(crate) fn start_wait(&mut self, call: Call, listener: &Listener) {
        match self.hold(call) {
            Some(held) => self.held.push(held),
            None => listener.reply(&call, Reply::Execute),
        }
    }

    /// Replies to the held calls that are over.
    pub(super) fn end_waits(&mut self, listener: &Listener) {
        if self.checked.elapsed() < TICK {
            return;
        }
        self.checked = Instant::now();
        self.held.retain(|held| {
            held.result().map(|result| listener.reply(&held.call, Reply::Return(result))).is_none()
        });
    }

    /// Also returns `None` for a call with bad arguments, so that Linux reports them.
    fn hold(&mut self, call: Call) -> Option<Held> {
        let step = (*lock(&STEPS).get(&self.init)?)?;
        let memory = File::open(format!("/proc/{}/mem", call.thread)).ok()?;
        // A program that has started after the step has the true time.
        let offset_ns = clock::offset_ns(call.thread, &memory)?;
        let pointer = WAITS.iter().find(|rule| rule.number == call.number)?.pointer?;
        let deadline_ns = clock::read_time_ns(&memory, call.arguments[pointer as usize])?;
        let start = Start { at_ns: now_ns(), deadline_ns, offset_ns };
        let start = start.across(step, self.latest.get(&call.thread));
        self.latest.insert(call.thread, start);
        let (ends_ns, since) = (deadline_ns - start.offset_ns, Instant::now());
        (offset_ns != 0 || start.offset_ns != 0).then_some(Held { call, memory, ends_ns, since })
    }
}

impl Drop for Deadlines {
    fn drop(&mut self) {
        lock(&STEPS).remove(&self.init);
    }
}

impl Start {
    /// Corrects the offset if the deadline was computed before a step back. `previous`: the previous
    /// wait of the thread. A wrong guess ends one wait early, as a step ahead would.
    fn across(self, step: Step, previous: Option<&Start>) -> Start {
        let is_first = previous.is_none_or(|previous| previous.at_ns < step.at_ns);
        let has_missed_step = is_first
            && self.at_ns < step.at_ns + DELAY_NS_MAX
            // After a smaller step, the two times cannot be told apart, and no wait grows by much.
            && step.from_ns - self.offset_ns > 2 * DELAY_NS_MAX
            && self.deadline_ns - step.from_ns > step.at_ns - DELAY_NS_MAX;
        let offset_ns = match previous {
            Some(previous) if previous.deadline_ns == self.deadline_ns => previous.offset_ns,
            _ if has_missed_step => step.from_ns,
            _ => self.offset_ns,
        };
        Start { offset_ns: offset_ns.max(self.offset_ns), ..self }
    }
}

impl Held {
    /// The result of the call; `None` if it must wait longer.
    fn result(&self) -> Option<Result<(), Errno>> {
        let (is_due, is_long) = (now_ns() >= self.ends_ns, self.since.elapsed() >= HOLD);
        if self.call.number != libc::SYS_futex {
            return if is_due { Some(Ok(())) } else { is_long.then_some(Err(Errno::INTR)) };
        }
        let ([address, _, expected, ..], mut word) = (self.call.arguments, [0; 4]);
        let is_woken = self.memory.read_exact_at(&mut word, address).is_err()
            || u32::from_ne_bytes(word) != expected as u32;
        match is_due && !is_woken {
            true => Some(Err(Errno::TIMEDOUT)),
            false => (is_woken || is_long).then_some(Ok(())),
        }
    }
}

fn now_ns() -> i128 {
    SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_nanos() as i128
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: i128 = 3_600;

    /// All times are in seconds.
    fn start(at: i128, deadline: i128, offset: i128) -> Start {
        let [at_ns, deadline_ns, offset_ns] = [at, deadline, offset].map(|time| time * SECOND_NS);
        Start { at_ns, deadline_ns, offset_ns }
    }

    /// The true time at which a wait ends, after a step from the offset `from` at the time 100.
    fn end(from: i128, wait: Start, previous: Option<Start>) -> i128 {
        let step =
            Step { at_ns: 100 * SECOND_NS, from_ns: from * SECOND_NS, to_ns: wait.offset_ns };
        (wait.deadline_ns - wait.across(step, previous.as_ref()).offset_ns) / SECOND_NS
    }

    #[test]
    fn wait_keeps_its_duration_at_any_offset() {
        for (from, to) in [(0, HOUR), (0, -HOUR), (HOUR, 0), (-HOUR, 0)] {
            assert_eq!(end(from, start(101, 106 + to, to), None), 106, "{from} to {to}");
        }
    }

    #[test]
    fn wait_keeps_its_duration_across_a_step_back() {
        let held = start(99, 130 + HOUR, HOUR);
        assert_eq!(end(HOUR, start(120, 130 + HOUR, 0), Some(held)), 130);
        assert_eq!(end(HOUR, start(101, 130 + HOUR, 0), None), 130);
    }

    #[test]
    fn step_ahead_ends_a_wait() {
        let held = start(99, 130 - HOUR, -HOUR);
        assert!(end(-HOUR, start(100, 130 - HOUR, 0), Some(held)) < 100);
    }

    #[test]
    fn long_wait_after_a_step_back_is_not_shortened() {
        assert_eq!(end(60, start(103, 193, 0), None), 193);
        assert_eq!(end(60, start(101, 191, 0), Some(start(100, 101, 0))), 191);
    }
}
