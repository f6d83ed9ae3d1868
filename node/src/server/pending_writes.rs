//! The large writes that wait for their decision. On a slow link between nodes, a client repeats such a write
//! long before it is replicated. Each copy in the log would delay the reply further.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// Smaller writes fit a datagram, so their copies cost little.
const LARGE_BYTES_MIN: usize = 1_000;
/// After this time, a copy is handled again. The answer to the first one may have been discarded.
const WAIT_MAX: Duration = Duration::from_secs(10);

/// The arrival of each write, by client and request number.
#[derive(Default)]
pub struct PendingWrites {
    arrivals: BTreeMap<(u64, u64), Instant>,
    next_sweep: Option<Instant>,
}

impl PendingWrites {
    /// Records a write that is about to reach its replica. Returns false if an earlier copy still waits there.
    pub fn admit(&mut self, request: (u64, u64), size_bytes: usize, now: Instant) -> bool {
        if size_bytes < LARGE_BYTES_MIN {
            return true;
        }
        if self.next_sweep.is_none_or(|sweep| sweep <= now) {
            self.arrivals.retain(|_, arrival| now < *arrival + WAIT_MAX);
            self.next_sweep = Some(now + WAIT_MAX / 10);
        }
        let is_new = !self.arrivals.contains_key(&request);
        self.arrivals.entry(request).or_insert(now);
        is_new
    }

    /// Notes that the replica has answered a request.
    pub fn remove(&mut self, request: (u64, u64)) {
        self.arrivals.remove(&request);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn copy_of_a_large_write_is_dropped_until_the_answer_or_the_timeout() {
        let mut pending = PendingWrites::default();
        let now = Instant::now();
        assert!(pending.admit((1, 1), 100, now) && pending.admit((1, 1), 100, now));
        assert!(pending.admit((1, 2), 60_000, now) && !pending.admit((1, 2), 60_000, now));
        assert!(pending.admit((2, 2), 60_000, now), "another client");
        pending.remove((1, 2));
        assert!(pending.admit((1, 2), 60_000, now));
        assert!(pending.admit((2, 2), 60_000, now + WAIT_MAX));
    }
}
