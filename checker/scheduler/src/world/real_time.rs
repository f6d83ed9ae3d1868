//! Limits the real time in which a run makes too little progress in virtual time.
//!
//! At the limit, the scheduler kills all processes but the guest. The guest then runs at full
//! speed, learns the reason from [`halt`](crate::guest::halt), and writes its results.

use std::collections::BTreeMap;
use std::time::Duration;

use super::watchdog::TICK;
use crate::clock::SECOND;
use crate::guest::Halt;
use crate::sys::Tid;

/// Programs compute most while they start. The limit is then this many times as long.
const START_FACTOR: u32 = 3;

/// After an interrupt or a halt: the real time for one virtual second, and for the rest of the run.
const ENDING_SECOND_MAX: Duration = Duration::from_secs(2);
const ENDING_MAX: Duration = Duration::from_secs(10);

/// Real time is counted in ticks, so that the time in which the scheduler is stopped does not count.
#[derive(Default)]
pub(crate) struct RealTime {
    /// See [`Options::stall_max`](crate::Options::stall_max).
    stall_max: Option<Duration>,
    /// The current virtual second, and the real time that it has taken.
    second: u64,
    spent: Duration,
    was_starting: bool,
    /// For each thread, the ticks of that second at which it had the turn.
    pub ticks_by_thread: BTreeMap<Tid, u64>,
    /// Number of all ticks.
    pub ticks: u64,
    /// The real time since an interrupt or the latest halt.
    ending: Option<Duration>,
    /// The first halt, with its virtual time.
    pub halt: Option<(Halt, u64)>,
    /// Whether the processes are still to be killed.
    pub is_kill_due: bool,
}

impl RealTime {
    pub(crate) fn new(stall_max: Option<Duration>) -> RealTime {
        RealTime { stall_max, ..RealTime::default() }
    }

    pub(crate) fn elapsed(&self) -> Duration {
        TICK.mul_f64(self.ticks as f64)
    }

    /// Records that the run is to end soon.
    pub(crate) fn start_ending(&mut self) {
        self.spent = Duration::ZERO;
        self.ending = Some(Duration::ZERO);
    }

    /// Counts one tick of real time. `now`: the virtual time in nanoseconds. `running`: the thread that has the turn.
    pub(crate) fn tick(&mut self, now: u64, is_starting: bool, running: Tid) {
        // The time of the start must not count against the lower limit of the load.
        if now / SECOND != self.second || is_starting != self.was_starting {
            self.was_starting = is_starting;
            self.second = now / SECOND;
            self.spent = Duration::ZERO;
            self.ticks_by_thread.clear();
        }
        self.ticks += 1;
        *self.ticks_by_thread.entry(running).or_default() += 1;
        self.spent += TICK;
        self.ending = self.ending.map(|ending| ending + TICK);

        let factor = if is_starting { START_FACTOR } else { 1 };
        let halt = match (self.ending, self.stall_max) {
            (Some(ending), _) if ending > ENDING_MAX || self.spent > ENDING_SECOND_MAX => {
                Halt::Interrupted
            }
            (None, Some(limit)) if self.spent > limit.saturating_mul(factor) => Halt::Stalled,
            _ => return,
        };
        self.halt.get_or_insert((halt, now));
        self.is_kill_due = true;
        self.start_ending();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn load_has_its_whole_limit_after_a_slow_start() {
        let mut real_time = RealTime::new(Some(2 * TICK));
        for is_starting in [true, true, true, true, false, false] {
            real_time.tick(0, is_starting, 1);
        }
        assert_eq!(real_time.halt, None);
        real_time.tick(0, false, 1);
        assert_eq!(real_time.halt, Some((Halt::Stalled, 0)));
    }

    #[test]
    fn halt_keeps_the_virtual_time_of_the_first_kill() {
        let mut real_time = RealTime::new(Some(2 * TICK));
        for now in 10..1_000 {
            real_time.tick(now, false, 1);
        }
        assert_eq!(real_time.halt, Some((Halt::Stalled, 12)));
    }
}
