//! The clocks of a group of processes, as functions of the true virtual time. All times are nanoseconds.

pub(crate) const SECOND: u64 = 1_000_000_000;
pub(crate) const MILLISECOND: u64 = 1_000_000;
/// The virtual time advances to the next multiple of this with each recorded call. So a few more readings
/// of the clock between two calls, as for a line of a log, delay nothing.
pub(crate) const CALL_NS: u64 = 1_000;
/// A time that never comes.
pub(crate) const NEVER: u64 = u64::MAX;

/// The monotonic clock at the start. Programs subtract from it.
const UPTIME: u64 = 1_000 * SECOND;

/// The time at the end of a call that begins at `now`.
pub(crate) fn after_call(now: u64) -> u64 {
    (now / CALL_NS + 1) * CALL_NS
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Clock {
    /// The true time of the last change, and the monotonic clock then.
    changed: (u64, u64),
    percent: u64,
    /// The time of day minus the monotonic clock.
    offset: u64,
}

/// A reading of the monotonic clock, or of the time of day.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Deadline {
    pub time: u64,
    pub is_time_of_day: bool,
}

impl Deadline {
    pub(crate) const NEVER: Deadline = Deadline { time: NEVER, is_time_of_day: false };
}

impl Clock {
    /// `date`: the time of day at the true time zero.
    pub(crate) fn new(date: u64) -> Clock {
        Clock { changed: (0, UPTIME), percent: 100, offset: date.wrapping_sub(UPTIME) }
    }

    pub(crate) fn monotonic(&self, now: u64) -> u64 {
        self.changed.1 + self.scaled(now - self.changed.0)
    }

    pub(crate) fn read(&self, now: u64, is_time_of_day: bool) -> u64 {
        self.monotonic(now).wrapping_add(if is_time_of_day { self.offset } else { 0 })
    }

    pub(crate) fn offset(&self) -> u64 {
        self.offset
    }

    /// How far this clock advances in a true duration.
    pub(crate) fn scaled(&self, duration: u64) -> u64 {
        duration.saturating_mul(self.percent) / 100
    }

    pub(crate) fn set_rate(&mut self, now: u64, percent: u64, jump: u64) {
        (self.changed, self.percent) = ((now, self.monotonic(now) + jump), percent.max(1));
    }

    pub(crate) fn set_time_of_day(&mut self, now: u64, time: u64) {
        self.offset = time.wrapping_sub(self.monotonic(now));
    }

    pub(crate) fn after(&self, now: u64, duration: u64) -> Deadline {
        Deadline { time: self.monotonic(now).saturating_add(duration), is_time_of_day: false }
    }

    /// The time that is left on this clock.
    pub(crate) fn left(&self, now: u64, deadline: Deadline) -> u64 {
        deadline.time.saturating_sub(self.read(now, deadline.is_time_of_day))
    }

    /// The first true time at which nothing is [left](Clock::left).
    pub(crate) fn due(&self, now: u64, deadline: Deadline) -> u64 {
        match self.left(now, deadline).checked_mul(100) {
            Some(left) if deadline.time != NEVER => now.saturating_add(left.div_ceil(self.percent)),
            _ => NEVER,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn deadline_is_reached_when_it_is_due_at_every_rate() {
        for percent in [1, 33, 100, 250] {
            let mut clock = Clock::new(SECOND);
            let deadline = clock.after(7, 1_000_003);
            clock.set_rate(11, percent, 500);
            let due = clock.due(13, deadline);
            assert_eq!(clock.left(due, deadline), 0);
            assert!(clock.left(due - 200, deadline) > 0, "{percent}");
        }
    }

    #[test]
    fn step_of_the_time_of_day_moves_only_its_own_deadlines() {
        let mut clock = Clock::new(5_000 * SECOND);
        let (monotonic, of_day) =
            (clock.after(0, SECOND), Deadline { time: 5_001 * SECOND, is_time_of_day: true });
        clock.set_time_of_day(0, 4_990 * SECOND);
        assert_eq!([monotonic, of_day].map(|it| clock.due(0, it)), [SECOND, 11 * SECOND]);
    }
}
