//! Links of limited rate. A packet waits for those before it in a queue of limited size, and is dropped if it
//! does not fit. So a burst loses its end, which random loss never does.
//!
//! This is the kernel's `tbf` with a burst of one packet. `tests/proxy.rs` compares the two.

use std::collections::BTreeMap;
use std::fmt::{self, Display};
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::Proxy;
use super::link::Link;

/// The limits of one direction of a link.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Bottleneck {
    /// In thousands of bits per second; not zero.
    pub rate_kbit: u32,
    /// The most bytes that wait. An idle link takes a packet of any size.
    pub queue_bytes: u32,
}

impl Bottleneck {
    /// The time in which the link carries this number of bytes.
    pub fn time_for(self, size_bytes: u64) -> Duration {
        Duration::from_nanos(size_bytes.saturating_mul(8_000_000) / u64::from(self.rate_kbit))
    }

    /// The number of bytes that the link carries in this time.
    pub fn bytes_in(self, time_ns: u64) -> u64 {
        time_ns / 1_000_000 * u64::from(self.rate_kbit) / 8
    }
}

impl Display for Bottleneck {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let rate_mbit = f64::from(self.rate_kbit) / 1000.0;
        let queue_kib = f64::from(self.queue_bytes) / 1024.0;
        write!(f, "{rate_mbit} Mbit/s, queue of {queue_kib:.0} KiB")
    }
}

/// The queues of the limited links.
#[derive(Default)]
pub(super) struct Queues {
    queues: BTreeMap<Link, Queue>,
    /// Number of packets that have waited in a queue, or found it full.
    pub affected: u64,
}

struct Queue {
    bottleneck: Bottleneck,
    /// When the link will have sent all packets so far.
    idle_at: Instant,
}

impl Queues {
    pub(crate) fn is_limited(&self, link: Link) -> bool {
        self.queues.contains_key(&link)
    }

    /// The longest time that a packet waits in the queue of a link.
    pub(crate) fn wait_max(&self, link: Link, size_bytes: usize) -> Duration {
        let Some(Queue { bottleneck, .. }) = self.queues.get(&link) else { return Duration::ZERO };
        bottleneck.time_for(u64::from(bottleneck.queue_bytes).saturating_sub(size_bytes as u64))
    }

    /// The time until the queue of a link has room for a packet.
    pub(crate) fn time_until_room(&self, link: Link, size_bytes: usize, now: Instant) -> Duration {
        let Some(queue) = self.queues.get(&link) else { return Duration::ZERO };
        let wait = queue.idle_at.saturating_duration_since(now);
        wait.saturating_sub(self.wait_max(link, size_bytes))
    }

    /// Adds a packet to the queue of its link. Returns how long it waits there; `None` if it is dropped.
    pub(super) fn enqueue(
        &mut self,
        link: Link,
        size_bytes: usize,
        now: Instant,
    ) -> Option<Duration> {
        if !self.time_until_room(link, size_bytes, now).is_zero() {
            self.affected += 1;
            return None;
        }
        let Some(queue) = self.queues.get_mut(&link) else { return Some(Duration::ZERO) };

        let wait = queue.idle_at.saturating_duration_since(now);
        queue.idle_at = now + wait + queue.bottleneck.time_for(size_bytes as u64);
        self.affected += u64::from(!wait.is_zero());
        Some(wait)
    }

    /// Removes all limits. The packets that wait still leave when they are due.
    pub(super) fn clear(&mut self) {
        self.queues.clear();
    }
}

/// What the checker's own faults need. [`Proxy::heal`] undoes all of it.
impl Proxy {
    /// Limits each of these links, and no other.
    pub fn limit_links(&self, limited: &[Link], bottleneck: Bottleneck) {
        self.change(|links| {
            let queue = |link: &Link| (*link, Queue { bottleneck, idle_at: Instant::now() });
            links.queues.queues = limited.iter().map(queue).collect();
            for link in limited {
                links.divert(*link);
            }
        });
    }

    /// Number of packets that have waited in the queue of a limited link so far, or found it full.
    pub fn queued_count(&self) -> u64 {
        self.lock_links().queues.affected
    }
}

#[cfg(test)]
mod tests {
    use quorate_client::wire::NodeId;

    use super::*;

    /// A byte takes a microsecond.
    const BOTTLENECK: Bottleneck = Bottleneck { rate_kbit: 8_000, queue_bytes: 3_000 };

    fn limited(now: Instant) -> (Queues, Link) {
        let link = Link::between(NodeId(1), NodeId(2));
        let queues = BTreeMap::from([(link, Queue { bottleneck: BOTTLENECK, idle_at: now })]);
        (Queues { queues, affected: 0 }, link)
    }

    #[test]
    fn burst_loses_its_end() {
        let now = Instant::now();
        let (mut queues, link) = limited(now);
        let waits = [1_000; 5].map(|size_bytes| queues.enqueue(link, size_bytes, now));
        let milliseconds = |count| Some(Duration::from_millis(count));
        assert_eq!(waits, [milliseconds(0), milliseconds(1), milliseconds(2), None, None]);
        assert_eq!(queues.affected, 4);

        let later = now + queues.time_until_room(link, 1_000, now);
        assert_eq!(later, now + Duration::from_millis(1));
        assert_eq!(queues.enqueue(link, 1_000, later), milliseconds(2));
        assert_eq!(queues.enqueue(link.back(), 1_000, now), milliseconds(0));
    }

    #[test]
    fn only_an_idle_link_takes_a_packet_that_exceeds_its_queue() {
        let now = Instant::now();
        let (mut queues, link) = limited(now);
        assert_eq!(queues.enqueue(link, 60_000, now), Some(Duration::ZERO));
        assert_eq!(queues.enqueue(link, 60_000, now + Duration::from_millis(59)), None);
        assert!(queues.enqueue(link, 60_000, now + Duration::from_millis(60)).is_some());
    }
}
