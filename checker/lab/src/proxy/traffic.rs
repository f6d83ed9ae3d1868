//! Recognises events of a protocol from the directions, times and sizes of the messages between nodes.
//! It never reads a message, so it works for any system, and with encryption.
//!
//! Followers usually talk only to their leader, so an election uses links that were silent:
//!
//! ```text
//!   candidate ── request ──► voter      the first message after a silence in both directions
//!   candidate ◄─── reply ─── voter      the first message back
//!   candidate ── follow-up ► any node   its first message after that reply, perhaps as the leader
//! ```

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;
use serde::{Deserialize, Serialize};

/// A size is unusual if fewer than one in this many messages had about that size.
const UNUSUAL_ONE_IN: u64 = 50;

/// A message that stands out from the steady traffic.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum MessageEvent {
    /// A node sends to a peer, after a silence between the two.
    Request,
    /// A node breaks its silence towards a peer that has just sent to it.
    Reply,
    /// A node sends its first message after the reply to its request.
    FollowUp,
    /// A node sends a message of a rare size, such as a snapshot.
    UnusualSize,
}

pub(super) struct Traffic {
    /// A link without a message for this long is silent.
    silence: Duration,
    links: BTreeMap<(NodeId, NodeId), LinkTraffic>,
    nodes: BTreeMap<NodeId, NodeTraffic>,
    /// Number of messages by [`size_class`], and of all.
    sizes: BTreeMap<u32, u64>,
    count: u64,
}

#[derive(Default)]
struct LinkTraffic {
    sent: Option<Instant>,
    delivered: Option<Instant>,
}

#[derive(Default)]
struct NodeTraffic {
    /// The peers from which it awaits a reply.
    asked: Vec<NodeId>,
    has_got_reply: bool,
    received: Option<Instant>,
    /// Number of its messages until `sent`, of which old ones count ever less.
    activity: f64,
    sent: Option<Instant>,
}

impl Traffic {
    pub(super) fn new(silence: Duration) -> Traffic {
        Traffic {
            silence,
            links: BTreeMap::new(),
            nodes: BTreeMap::new(),
            sizes: BTreeMap::new(),
            count: 0,
        }
    }

    /// Records a message that a node sends, even on a cut link. Returns the event that it is, if any.
    pub(super) fn send(
        &mut self,
        from: NodeId,
        to: NodeId,
        size_bytes: usize,
        now: Instant,
    ) -> Option<MessageEvent> {
        let has_unusual_size = self.count_size(size_bytes);
        let earlier = self.links.entry((from, to)).or_default().sent.replace(now);
        let was_silent = !self.is_recent(earlier, now);
        let heard = self.links.get(&(to, from)).and_then(|back| back.delivered);
        let has_heard = self.is_recent(heard, now);

        let silence = self.silence;
        let sender = self.nodes.entry(from).or_default();
        sender.activity = sender.activity_at(now, silence) + 1.0;
        sender.sent = Some(now);

        if std::mem::take(&mut sender.has_got_reply) {
            Some(MessageEvent::FollowUp)
        } else if was_silent && has_heard {
            Some(MessageEvent::Reply)
        } else if was_silent {
            if !sender.asked.contains(&to) {
                sender.asked.push(to);
            }
            Some(MessageEvent::Request)
        } else {
            has_unusual_size.then_some(MessageEvent::UnusualSize)
        }
    }

    /// Records that a message has reached its receiver.
    pub(super) fn deliver(&mut self, from: NodeId, to: NodeId, now: Instant) {
        self.links.entry((from, to)).or_default().delivered = Some(now);
        let asked = self.links.get(&(to, from)).and_then(|back| back.sent);
        let is_in_time = self.is_recent(asked, now);

        let receiver = self.nodes.entry(to).or_default();
        receiver.received = Some(now);
        if receiver.asked.contains(&from) {
            receiver.asked.clear();
            receiver.has_got_reply = is_in_time;
        }
    }

    /// Of the nodes that hear from a peer, the one that has lately sent most. That is usually the leader,
    /// and not a former leader that is cut off.
    pub(super) fn busiest(&self, now: Instant) -> Option<NodeId> {
        let connected = self.nodes.iter().filter(|(_, node)| self.is_recent(node.received, now));
        let activities = connected.map(|(id, node)| (*id, node.activity_at(now, self.silence)));
        activities.max_by(|one, other| one.1.total_cmp(&other.1)).map(|(id, _)| id)
    }

    fn is_recent(&self, time: Option<Instant>, now: Instant) -> bool {
        time.is_some_and(|time| now - time < self.silence)
    }

    /// Counts a message. Returns whether its size is unusual.
    fn count_size(&mut self, size_bytes: usize) -> bool {
        let alike = self.sizes.entry(size_class(size_bytes)).or_default();
        *alike += 1;
        self.count += 1;
        *alike * UNUSUAL_ONE_IN <= self.count
    }
}

impl NodeTraffic {
    fn activity_at(&self, now: Instant, half_life: Duration) -> f64 {
        let age = self.sent.map_or(Duration::ZERO, |sent| now - sent);
        self.activity * (-age.div_duration_f64(half_life)).exp2()
    }
}

/// Sizes of one class differ by less than a quarter.
fn size_class(size_bytes: usize) -> u32 {
    let dropped_bits = size_bytes.max(4).ilog2() - 2;
    4 * dropped_bits + (size_bytes >> dropped_bits) as u32
}

#[cfg(test)]
mod tests {
    use super::MessageEvent::{FollowUp, Reply, Request, UnusualSize};
    use super::*;

    struct Cluster {
        traffic: Traffic,
        now: Instant,
    }

    impl Cluster {
        /// Node 1 leads the nodes 2 and 3.
        fn steady() -> Cluster {
            let traffic = Traffic::new(Duration::from_millis(100));
            let mut cluster = Cluster { traffic, now: Instant::now() };
            for _ in 0..20 {
                cluster.wait(50);
                for follower in [2, 3] {
                    cluster.pass(1, follower, 40);
                    cluster.pass(follower, 1, 40);
                }
            }
            cluster
        }

        fn wait(&mut self, ms: u64) {
            self.now += Duration::from_millis(ms);
        }

        fn lose(&mut self, from: u16, to: u16, size_bytes: usize) -> Option<MessageEvent> {
            self.traffic.send(NodeId(from), NodeId(to), size_bytes, self.now)
        }

        fn pass(&mut self, from: u16, to: u16, size_bytes: usize) -> Option<MessageEvent> {
            let event = self.lose(from, to, size_bytes);
            self.traffic.deliver(NodeId(from), NodeId(to), self.now);
            event
        }
    }

    #[test]
    fn election_stands_out_from_heartbeats_and_changes_the_busiest_node() {
        let mut cluster = Cluster::steady();
        assert_eq!(cluster.pass(1, 2, 41), None);
        assert_eq!(cluster.traffic.busiest(cluster.now), Some(NodeId(1)));

        for _ in 0..5 {
            cluster.wait(50);
            assert_eq!([cluster.lose(1, 2, 40), cluster.lose(1, 3, 40)], [None; 2]);
        }
        assert_eq!(cluster.traffic.busiest(cluster.now), None);
        assert_eq!([cluster.lose(2, 1, 40), cluster.pass(2, 3, 40)], [Some(Request); 2]);
        assert_eq!(cluster.pass(3, 2, 40), Some(Reply));
        assert_eq!([cluster.lose(2, 1, 40), cluster.pass(2, 3, 40)], [Some(FollowUp), None]);
        assert_eq!(cluster.traffic.busiest(cluster.now), Some(NodeId(2)));
    }

    #[test]
    fn size_is_unusual_until_it_has_occurred_often() {
        let mut cluster = Cluster::steady();
        assert_eq!(cluster.pass(1, 2, 900), Some(UnusualSize));
        assert_eq!(cluster.pass(1, 2, 910), None);
        assert_eq!(cluster.pass(1, 2, 0), Some(UnusualSize));
    }
}
