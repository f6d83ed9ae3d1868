//! The time for which a client still waits for a write. It travels in the flags of the request's frame.
//! Each byte is a valid time, so none can exceed about a minute.

use std::time::Duration;

/// A time of 1 ms to 63 s, rounded down by at most a sixteenth: an exponent and a mantissa of four bits each.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TimeLeft(pub(super) u8);

impl TimeLeft {
    /// Stands for a request without a time.
    pub const UNKNOWN: TimeLeft = TimeLeft(0);

    /// Returns the longest time that does not exceed `time`, or else the shortest.
    pub fn of(time: Duration) -> TimeLeft {
        let sixteenths = (time.as_micros() * 16 / 1_000).clamp(17, 31 << 15) as u32;
        let exponent = sixteenths.ilog2() - 4;
        TimeLeft((exponent << 4 | sixteenths >> exponent & 15) as u8)
    }

    /// Returns the time; none if it is unknown.
    pub fn duration(self) -> Option<Duration> {
        let sixteenths = (16 + u64::from(self.0 & 15)) << (self.0 >> 4);
        (self != TimeLeft::UNKNOWN).then(|| Duration::from_nanos(sixteenths * 1_000_000 / 16))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_is_rounded_down_a_little_and_bounded() {
        for ms in 2..63_000 {
            let time = Duration::from_millis(ms);
            let carried = TimeLeft::of(time).duration().unwrap();
            assert!(time * 16 / 17 < carried && carried <= time, "{time:?}: {carried:?}");
        }
        assert_eq!(TimeLeft::of(Duration::ZERO), TimeLeft(1));
        assert_eq!(TimeLeft::of(Duration::MAX), TimeLeft(255));
    }

    #[test]
    fn times_keep_their_encoding() {
        let samples = [(0, None), (0xa0, Some(1_024)), (0xc3, Some(4_864)), (0xff, Some(63_488))];
        for (flags, ms) in samples {
            assert_eq!(TimeLeft(flags).duration(), ms.map(Duration::from_millis));
        }
    }
}
