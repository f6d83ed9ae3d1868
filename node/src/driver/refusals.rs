//! Explains refused datagrams: to their sender with a notice, and to the operator in the log. Both are
//! limited, so that no sender can fill the log or the network.

use crate::protocol::NodeId;
use crate::wire::Mismatch;
use quorate_client::wire::Notice;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::{Duration, Instant};
use tracing::warn;

/// The largest number of notices in one [`NOTICE_PERIOD`].
const NOTICES_MAX: u32 = 100;
const NOTICE_PERIOD: Duration = Duration::from_millis(100);
/// The least time between two warnings about the same mismatch with the same node, or with any stranger.
const WARNING_PAUSE: Duration = Duration::from_secs(600);

/// The notices that wait to be sent, and the limits.
#[derive(Clone)]
pub(super) struct Refusals {
    notices: Vec<(SocketAddr, Notice)>,
    /// The end of the current period, and the number of notices in it.
    period: (Instant, u32),
    /// When each mismatch with each node was last logged; strangers count as one node.
    logged: BTreeMap<(Option<NodeId>, u8), Instant>,
}

impl Refusals {
    pub(super) fn new(now: Instant) -> Refusals {
        Refusals { notices: Vec::new(), period: (now, 0), logged: BTreeMap::new() }
    }

    /// Explains a datagram that this node refuses. `peer`: the node that has sent it, or that is expected
    /// at its source address `from`.
    pub(super) fn refuse(
        &mut self,
        (datagram, from): (&[u8], SocketAddr),
        peer: Option<NodeId>,
        mismatch: Mismatch,
        now: Instant,
    ) {
        if now >= self.period.0 {
            self.period = (now + NOTICE_PERIOD, 0);
        }
        if let Some(notice) = Notice::about(datagram, mismatch)
            && self.period.1 < NOTICES_MAX
        {
            self.period.1 += 1;
            self.notices.push((from, notice));
        }
        if self.is_due(peer, mismatch, now) {
            let (reason, remedy) = mismatch.explain();
            match peer {
                Some(NodeId(peer)) => warn!(peer, reason, "dropped a datagram of a node; {remedy}"),
                None => warn!(%from, reason, "dropped a datagram of a client or node; {remedy}"),
            }
        }
    }

    /// Logs that `peer` refuses the datagrams of this node.
    pub(crate) fn refused_by(&mut self, peer: NodeId, mismatch: Mismatch, now: Instant) {
        if self.is_due(Some(peer), mismatch, now) {
            let (reason, remedy) = mismatch.explain();
            warn!(peer = peer.0, reason, "a node drops the datagrams of this one; {remedy}");
        }
    }

    /// Passes the waiting notices to `send`, each as a datagram.
    pub(super) fn send(&mut self, mut send: impl FnMut(SocketAddr, &[u8])) {
        self.notices.drain(..).for_each(|(to, notice)| send(to, &notice.encode()));
    }

    fn is_due(&mut self, peer: Option<NodeId>, mismatch: Mismatch, now: Instant) -> bool {
        let key = (peer, mismatch as u8);
        let is_due = self.logged.get(&key).is_none_or(|last| now >= *last + WARNING_PAUSE);
        if is_due {
            self.logged.insert(key, now);
        }
        is_due
    }
}
