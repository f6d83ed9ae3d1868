//! Notices that a node sends a peer far more than the load explains. Useful messages then wait behind
//! the flood, so the peer looks dead although no log has an error.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;

/// A sound system may send each byte of a value this many times over one link: as an entry and in a snapshot, and
/// in an encoding that doubles its size.
pub(super) const COPIES_PER_LINK_MAX: u64 = 4;

/// Heartbeats and headers may explain this many bytes per second.
const OVERHEAD_RATE_MAX: u64 = 1_000_000;

const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);

/// The bytes that were delivered so far, by sender and receiver.
type Delivered = BTreeMap<(NodeId, NodeId), u64>;

/// Samples of the traffic between nodes, oldest first.
pub(super) struct Floods {
    /// The longest time between the first sample and the last.
    window: Duration,
    samples: VecDeque<(Instant, Delivered)>,
}

impl Floods {
    pub(super) fn new(window: Duration) -> Floods {
        Floods { window, samples: VecDeque::new() }
    }

    /// Takes a sample, if one is due.
    pub(super) fn sample(&mut self, now: Instant, delivered: impl FnOnce() -> Delivered) {
        if self.samples.back().is_none_or(|(time, _)| now - *time >= SAMPLE_INTERVAL) {
            self.samples.retain(|(time, _)| now - *time <= self.window);
            self.samples.push_back((now, delivered()));
        }
    }

    /// A sentence about the busiest link of `node`, or else of all nodes, if that link is flooded.
    /// `moved_bytes`: the size of all values that clients have written or read.
    pub(super) fn sentence(&self, node: Option<NodeId>, moved_bytes: u64) -> Option<String> {
        let (start, before) = self.samples.front()?;
        let (end, after) = self.samples.back()?;
        let (bytes, (from, to)) = after
            .iter()
            .filter(|((from, to), _)| node.is_none_or(|node| node == *from || node == *to))
            .map(|(link, bytes)| (bytes - before.get(link).unwrap_or(&0), link))
            .max()?;

        let seconds = (*end - *start).as_secs();
        (bytes > COPIES_PER_LINK_MAX * moved_bytes + OVERHEAD_RATE_MAX * seconds).then(|| {
            format!(
                "Meanwhile n{} flooded n{} with {:.0} MB in {seconds} s, although clients have moved only \
                 {:.1} MB in the whole run, so look for a large message that is repeated",
                from.0,
                to.0,
                bytes as f64 / 1e6,
                moved_bytes as f64 / 1e6
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A minute in which n1 has sent n2 `total_bytes` until each second.
    fn minute(total_bytes: fn(u64) -> u64) -> Floods {
        let start = Instant::now();
        let mut floods = Floods::new(Duration::from_secs(30));
        for second in 0..=60 {
            let links =
                [((NodeId(1), NodeId(2)), total_bytes(second)), ((NodeId(1), NodeId(3)), second)];
            floods.sample(start + Duration::from_secs(second), || links.into());
        }
        floods
    }

    #[test]
    fn flood_is_named_only_for_its_own_nodes() {
        let floods = minute(|second| second * 5_000_000);
        for node in [None, Some(NodeId(1)), Some(NodeId(2))] {
            let sentence = floods.sentence(node, 3_000_000).expect("it is a flood");
            assert!(sentence.contains("n1 flooded n2 with 150 MB in 30 s"), "{sentence}");
        }
        assert_eq!(floods.sentence(Some(NodeId(3)), 3_000_000), None);
    }

    #[test]
    fn replication_heartbeats_and_earlier_traffic_are_not_floods() {
        assert_eq!(minute(|second| second * 5_000_000).sentence(None, 50_000_000), None);
        assert_eq!(minute(|second| second * 100_000).sentence(None, 0), None);
        assert_eq!(minute(|second| second.min(30) * 5_000_000).sentence(None, 0), None);
    }
}
