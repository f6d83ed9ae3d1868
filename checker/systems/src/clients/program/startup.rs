//! What the instances of a client program have shown about their start.
//!
//! ```text
//!   started ─── loading ─── reads its first request ─── connecting ─── replies
//! ```
//! Neither time belongs to the system. But a wait for a node looks like connecting, and a client that waits for long
//! tries no other node. So only the least time of any instance counts.
//!
//! If every instance needs time to connect after its first request, that request gets twice this
//! time more, up to 10 s. An instance that misses even this limit may go on for 10 s while its
//! client moves on, and is used again if it replies. A slow start lengthens the gaps in the output,
//! and can leave an expectation untested.

use std::sync::Mutex;
use std::time::Duration;

use super::START;
use crate::lock::lock;

/// A shorter start is ordinary latency.
const NOTABLE: Duration = Duration::from_millis(50);

/// A longer start could pass for an outage.
const SLOW: Duration = Duration::from_millis(500);

/// The times of the fastest first requests that have succeeded, among all instances that share this value.
#[derive(Default)]
pub(crate) struct Startup(Mutex<Option<Times>>);

#[derive(Clone, Copy)]
struct Times {
    loading: Duration,
    connecting: Duration,
}

impl Startup {
    /// Notes a first request that has succeeded.
    pub(super) fn record(&self, loading: Duration, connecting: Duration) {
        let mut least = lock(&self.0);
        let known = least.unwrap_or(Times { loading, connecting });
        *least = Some(Times {
            loading: loading.min(known.loading),
            connecting: connecting.min(known.connecting),
        });
    }

    /// What a new instance gets for its first request, beyond the timeout of an operation.
    pub(super) fn connecting_max(&self) -> Duration {
        lock(&self.0).map_or(START, |least| START.min(2 * least.connecting))
    }

    /// Whether an instance needs long before it reads a request, so that it should be started ahead.
    pub(crate) fn loads_slowly(&self) -> bool {
        lock(&self.0).is_some_and(|least| least.loading >= SLOW)
    }

    /// The most instances that a client of this many nodes starts before an operation, so that their start does not
    /// count as latency. Each needs a read outside the history, which may wait in place of a recorded attempt.
    pub(crate) fn early_starts_max(&self, nodes: usize) -> usize {
        match lock(&self.0).map(|least| least.loading + least.connecting) {
            Some(time) if time < NOTABLE => 0,
            Some(time) if time >= SLOW => nodes,
            _ => 1,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_quick_start_shows_that_the_others_have_waited_for_a_node() {
        let ms = Duration::from_millis;
        let startup = Startup::default();
        let limits = || (startup.connecting_max(), startup.early_starts_max(3));
        assert_eq!(limits(), (START, 1));

        startup.record(ms(90), ms(3_000));
        assert_eq!(limits(), (ms(6_000), 3));
        assert!(!startup.loads_slowly());

        startup.record(ms(95), ms(2));
        startup.record(ms(900), ms(9_000));
        assert_eq!(limits(), (ms(4), 1));

        startup.record(ms(20), ms(5));
        assert_eq!(limits(), (ms(4), 0));
    }
}
