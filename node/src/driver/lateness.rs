//! Measures by how long each follower acknowledges entries after their decision. A narrow link or a slow disk shows
//! here long before the follower falls behind, and by much less than a heartbeat, so the core cannot see it.
//!
//! Few or small writes do not show a narrow link. So before a preferred node takes the lead back, the leader also times
//! a burst on each link.
//!
//! The preferred node takes the lead back once the cluster has been stable for 600 heartbeats. In
//! that period, the leader times each link six times, with 8 kB. The node stays a follower while it
//! acknowledges writes more than about 10 ms later than the others.

use crate::kv::Store;
use crate::protocol::{Index, NodeId, Replica};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// A follower is late if its average lag exceeds twice that of the others by this.
const LAG_MAX: Duration = Duration::from_millis(10);
/// One lag counts as this at most, so that a single hiccup makes no follower late.
const SAMPLE_MAX: Duration = Duration::from_millis(60);
/// The latest lag has one part in this many of the average.
const SAMPLES: u32 = 8;

/// The heartbeats between two bursts. Several fit into the time that a preferred node waits.
pub(crate) const BURST_TICKS: u32 = 100;

/// The lags of the followers of one leader.
#[derive(Clone, Default)]
pub(super) struct Lateness {
    followers: BTreeMap<NodeId, Lag>,
}

#[derive(Clone, Default)]
struct Lag {
    average: Duration,
    burst_time: Duration,
    /// The decided index at the start of the latest measurement, and that time until the follower has the entries.
    measured: Index,
    since: Option<Instant>,
}

impl Lag {
    fn observe(&mut self, decided: Index, acked: Index, now: Instant) {
        if self.since.is_none() && decided > self.measured {
            self.measured = decided;
            self.since = Some(now);
        }
        if let Some(since) = self.since.take_if(|_| acked >= self.measured) {
            self.average = (self.average * (SAMPLES - 1) + (now - since).min(SAMPLE_MAX)) / SAMPLES;
        }
    }
}

impl Lateness {
    /// Records the state of a replica after a turn.
    pub(super) fn observe(&mut self, replica: &Replica<Store>, now: Instant) {
        let Some((decided, acknowledgements)) = replica.acknowledgements() else {
            return self.followers.clear();
        };
        for (node, acked) in acknowledgements {
            self.followers.entry(node).or_default().observe(decided, acked, now);
        }
    }

    /// Passes the results to the replica, at each heartbeat. A follower that is down is measured again from the start.
    pub(super) fn report(
        &mut self,
        replica: &mut Replica<Store>,
        burst_time: impl Fn(NodeId) -> Duration,
    ) {
        for (node, lag) in &mut self.followers {
            lag.burst_time = burst_time(*node);
        }
        let late = Vec::from_iter(self.followers.keys().map(|node| (*node, self.is_late(*node))));
        for (node, is_late) in late {
            let is_alive = replica.round_trip_ticks(node).is_some();
            replica.set_late(node, is_late && is_alive);
            if !is_alive {
                self.followers.remove(&node);
            }
        }
    }

    fn is_late(&self, node: NodeId) -> bool {
        self.exceeds_others(node, |lag| lag.average)
            || self.exceeds_others(node, |lag| lag.burst_time)
    }

    fn exceeds_others(&self, node: NodeId, time: impl Fn(&Lag) -> Duration) -> bool {
        let others = self.followers.iter().filter(|(other, _)| **other != node);
        let mut lags = Vec::from_iter(others.map(|(_, lag)| time(lag)));
        lags.sort();
        let usual = lags.get(lags.len().saturating_sub(1) / 2);
        usual.is_some_and(|usual| time(&self.followers[&node]) > 2 * *usual + LAG_MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Decides 30 entries. `lag_ms` returns the lag of n1 and n2 for each. Returns which of them are late.
    fn late(lag_ms: fn(u64) -> [u64; 2]) -> [bool; 2] {
        let mut lateness = Lateness::default();
        let start = Instant::now();
        for entry in 1..=30 {
            let decided_at = start + Duration::from_secs(10 * entry);
            for (node, ms) in (1..).zip(lag_ms(entry)) {
                let lag = lateness.followers.entry(NodeId(node)).or_default();
                lag.observe(Index(entry), Index(entry - 1), decided_at);
                lag.observe(Index(entry), Index(entry), decided_at + Duration::from_millis(ms));
            }
        }
        [1, 2].map(|node| lateness.is_late(NodeId(node)))
    }

    #[test]
    fn only_a_follower_that_lags_again_and_again_is_late() {
        assert_eq!(late(|_| [33, 0]), [true, false], "a narrow link");
        assert_eq!(late(|entry| [entry % 2 * 33, 0]), [true, false], "small values in between");
        assert_eq!(late(|_| [3, 0]), [false; 2], "another rack");
        assert_eq!(late(|entry| [entry / 30 * 5_000, 0]), [false; 2], "one hiccup");
        assert_eq!(
            late(|entry| [entry % 2 * 500, (1 - entry % 2) * 500]),
            [false; 2],
            "slow disks"
        );
    }
}
