//! What the instances of a client program have shown about their start.
//!
//! ```text
//!   started ─── loading ─── reads its first request ─── connecting ─── replies
//! ```
//! Neither time belongs to the system. But a wait for a node looks like connecting, and a client that waits for long
//! tries no other node. So only the least time of any instance counts.

use std::sync::Mutex;
use std::time::Duration;

use super::START;
use crate::lock::lock;

/// A program that loads for a shorter time adds little to the latency of its first operation.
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

    /// Whether the start of an instance could pass for an outage.
    pub fn is_slow(&self) -> bool {
        lock(&self.0).is_some_and(|least| least.loading + least.connecting >= SLOW)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_quick_start_shows_that_the_others_have_waited_for_a_node() {
        let ms = Duration::from_millis;
        let startup = Startup::default();
        assert_eq!((startup.connecting_max(), startup.is_slow()), (START, false));

        startup.record(ms(30), ms(3_000));
        assert_eq!((startup.connecting_max(), startup.is_slow()), (ms(6_000), true));

        startup.record(ms(40), ms(2));
        startup.record(ms(900), ms(9_000));
        assert_eq!((startup.connecting_max(), startup.is_slow()), (ms(4), false));
    }
}
