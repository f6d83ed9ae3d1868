//! Congestion control for probes, which must not cause the outage that they measure.
//!
//! A system with long round trips needs several probes side by side, or the sweep takes too long. A system that works on
//! one operation at a time collapses under several probes, because a queue grows until every operation times out. As
//! in TCP Vegas, a rising latency shows a queue.

use std::collections::BTreeMap;

use super::{Function, PROBE_CLIENTS, STALL_NS_MIN};

/// The other clients stay free for an outage.
const SIZE_MAX: usize = PROBE_CLIENTS - 2;

/// After a rise, the window stays closed until this many slow probes in a row have had a steady latency.
const STEADY_PROBES_MIN: u32 = 8;

/// What the served probes have shown since the latest change of the faults.
#[derive(Default)]
pub(super) struct Window {
    /// The latencies of the latest two served probes of each function.
    latencies_ns: BTreeMap<Function, [u64; 2]>,
    latest_ns: u64,
    /// The number of the slow probes since the latest rise.
    steady_probes: u32,
    has_risen: bool,
}

impl Window {
    /// Notes the latency of a served probe.
    pub(super) fn record(&mut self, function: Function, latency_ns: u64) {
        self.latest_ns = latency_ns;
        let Some(latencies_ns) = self.latencies_ns.get_mut(&function) else {
            self.latencies_ns.insert(function, [latency_ns; 2]);
            return;
        };
        let usual_ns = least(*latencies_ns);
        *latencies_ns = [latencies_ns[1], latency_ns];

        if latency_ns < STALL_NS_MIN {
            return;
        }
        if latency_ns > usual_ns * 5 / 4 {
            self.has_risen = true;
            self.steady_probes = 0;
        } else {
            self.steady_probes += 1;
        }
    }

    /// How many probes may wait side by side for replies that are not overdue. At least 1.
    pub(super) fn size(&self) -> usize {
        let closed_probes = if self.has_risen { STEADY_PROBES_MIN } else { 0 };
        SIZE_MAX.min(1 + self.steady_probes.saturating_sub(closed_probes) as usize)
    }

    /// Whether the system is slow, and seems to have a queue.
    pub(crate) fn is_congested(&self) -> bool {
        self.has_risen
            && self.steady_probes < STEADY_PROBES_MIN
            && self.latency_ns() >= STALL_NS_MIN
    }

    /// The pause after the latest served probe. A congested system gets at least half of its time for the load.
    pub(crate) fn pause_ns(&self) -> u64 {
        if self.is_congested() { self.latest_ns } else { 0 }
    }

    /// The present latency of the slowest function; 0 before the first success.
    pub(super) fn latency_ns(&self) -> u64 {
        self.latencies_ns.values().copied().map(least).max().unwrap_or(0)
    }
}

/// One probe alone may have waited for the end of an outage.
fn least(latencies_ns: [u64; 2]) -> u64 {
    latencies_ns[0].min(latencies_ns[1])
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: u64 = 1_000_000;

    #[test]
    fn window_grows_at_a_steady_latency_and_closes_at_a_rising_one() {
        for (latencies_ms, size, pause_ms, latency_ms) in [
            (&[2, 5, 40][..], 1, 0, 5),
            (&[200, 200, 210, 200, 200, 200], SIZE_MAX, 0, 200),
            (&[100, 100, 100, 180], 1, 180, 100),
            (&[100, 180, 100, 100, 100], 1, 100, 100),
            (&[100, 180, 100, 100, 100, 100, 100, 100, 100, 100, 100], 2, 0, 100),
            (&[2, 2, 3_000], 1, 0, 2),
        ] {
            let mut window = Window::default();
            for latency_ms in latencies_ms {
                window.record(Function::Writes, latency_ms * MS);
            }
            let found = (window.size(), window.pause_ns() / MS, window.latency_ns() / MS);
            assert_eq!(found, (size, pause_ms, latency_ms), "{latencies_ms:?}");
        }
    }

    #[test]
    fn fast_reads_do_not_hide_slow_writes() {
        let mut window = Window::default();
        window.record(Function::Writes, 300 * MS);
        window.record(Function::Reads, MS);
        window.record(Function::Reads, MS);
        assert_eq!((window.size(), window.latency_ns()), (1, 300 * MS));
    }
}
