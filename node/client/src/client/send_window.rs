//! The limit on the bytes of large requests in flight. It shrinks at a timeout, because a burst may have
//! exceeded the buffer of a socket, and then grows again.

use std::time::{Duration, Instant};

/// The time in which the window grows by one part. Each attempt beyond a small buffer costs a timeout of
/// 100 ms, so faster growth would slow such a link down.
const GROWTH_INTERVAL: Duration = Duration::from_millis(500);

/// The requests of one burst time out within this time, and shrink the window only once.
const BURST_TIME: Duration = Duration::from_millis(50);

#[derive(Clone)]
pub struct SendWindow {
    part_bytes: usize,
    size_bytes_max: usize,
    /// When the window last shrank, and its size then.
    shrunk: Option<(Instant, usize)>,
}

impl SendWindow {
    /// Creates a window of the largest size. It never gets smaller than one part.
    pub fn new(part_bytes: usize, size_bytes_max: usize) -> SendWindow {
        SendWindow { part_bytes, size_bytes_max, shrunk: None }
    }

    pub fn size_bytes(&self, now: Instant) -> usize {
        let Some((since, size_bytes)) = self.shrunk else { return self.size_bytes_max };
        let parts = now.saturating_duration_since(since).as_millis() / GROWTH_INTERVAL.as_millis();
        let grown_bytes = self.part_bytes.saturating_mul(parts as usize);
        size_bytes.saturating_add(grown_bytes).min(self.size_bytes_max)
    }

    /// Notes that a large request was repeated at this time.
    pub fn note_timeout(&mut self, time: Instant) {
        if self.shrunk.is_none_or(|(since, _)| time > since + BURST_TIME) {
            self.shrunk = Some((time, (self.size_bytes(time) / 4).max(self.part_bytes)));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn window_shrinks_once_for_each_burst_and_grows_again() {
        let start = Instant::now();
        let after = |ms| start + Duration::from_millis(ms);
        let mut window = SendWindow::new(10, 160);
        for (timeout_ms, size_bytes) in [(0, 40), (1, 40), (100, 10), (200, 10)] {
            window.note_timeout(after(timeout_ms));
            assert_eq!(window.size_bytes(after(timeout_ms)), size_bytes);
        }
        assert_eq!([700, 2_200, 60_000].map(|ms| window.size_bytes(after(ms))), [20, 50, 160]);
    }
}
