//! The time that a request will probably take once it is sent, which decides whether it can still meet its deadline.

use std::time::{Duration, Instant};

/// A shorter time without a reply is not a pause.
const PAUSE_MIN: Duration = Duration::from_millis(400);

/// An average of recent requests. It ignores those that met a single pause, such as an election or a hiccup of the
/// disks: the requests that have waited behind them will be fast.
#[derive(Clone, Default)]
pub(super) struct ServiceTime {
    average: Duration,
    replied: Option<Instant>,
    /// The end and the length of the latest pause.
    pause: Option<(Instant, Duration)>,
}

impl ServiceTime {
    /// Zero before the first reply.
    pub(super) fn expected(&self) -> Duration {
        self.average
    }

    /// Adds a request that gets its reply now.
    pub(super) fn add(&mut self, sent: Instant, now: Instant) {
        let silence = now - self.replied.replace(now).map_or(sent, |replied| replied.max(sent));
        if silence > PAUSE_MIN.max(2 * self.average) {
            // Pauses that follow each other are how this cluster works.
            if let Some((end, length)) = self.pause.replace((now, silence))
                && now - end < 2 * silence
            {
                self.average = self.average.max(silence.min(length));
            }
        } else if self.pause.is_none_or(|(end, _)| sent >= end) {
            self.average = (self.average * 7 + (now - sent)) / 8;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_pause_is_ignored_but_a_second_one_is_not() {
        let start = Instant::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        let mut time = ServiceTime::default();
        (0..100).for_each(|_| time.add(at(0), at(3)));
        assert_eq!(time.expected(), Duration::ZERO);
        time.add(at(3), at(5));
        assert_eq!(time.expected(), Duration::from_secs(2));
    }
}
