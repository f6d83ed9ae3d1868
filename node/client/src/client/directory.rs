//! What a client knows about its cluster: which one it is, and where each node runs. The caller passes the
//! time in.
//!
//! The cluster file and the nodes may report different addresses for a node, and either may be the only one
//! that works from here: the node may have moved, or the client may be behind mapped ports. So the client
//! keeps both, and tries the next one while a node is of no use.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use crate::wire::{ClusterId, NodeId, Packer, Reply, ResponseBody, members_digest};

/// After this time without a packet, the client tries another address of the node.
const SILENCE_MAX: Duration = Duration::from_millis(200);
/// After this time and this number of replies that name no leader, the client tries another address, too.
/// A replaced node may still run at this one. An election takes less time.
const CLUELESS_MAX: (Duration, u32) = (Duration::from_secs(1), 4);
/// The number of reported addresses that are kept for each node.
const REPORTED_MAX: usize = 3;

/// The cluster of a client, and the addresses of its nodes.
#[derive(Clone, Default)]
pub struct Directory {
    /// The cluster to which the client belongs, or else from which it has received a result. Its sessions
    /// are valid only there.
    cluster_id: Option<ClusterId>,
    nodes: BTreeMap<NodeId, Entry>,
}

#[derive(Clone, Default)]
struct Entry {
    /// All addresses, in the order in which they are tried. The first one is in use.
    addresses: VecDeque<SocketAddr>,
    /// Replaces all other addresses.
    pinned: Option<SocketAddr>,
    /// The addresses in the cluster file.
    written: Vec<SocketAddr>,
    /// The addresses that nodes have reported, oldest first.
    reported: VecDeque<SocketAddr>,
    /// When the first request was sent after the last packet of this node.
    awaited_since: Option<Instant>,
    /// When the node first replied that it knows no leader, and how often, since its last other response.
    clueless: Option<(Instant, u32)>,
    /// When the node last sent any other response.
    helped: Option<Instant>,
    /// The digest of the addresses that this node has reported last.
    digest: u32,
}

impl Directory {
    /// Drops all packets of other clusters from now on. Returns whether the client has used another one.
    pub fn belong_to(&mut self, cluster_id: ClusterId) -> bool {
        ClusterId::differ(self.cluster_id.replace(cluster_id), Some(cluster_id))
    }

    /// Adds an address that a roster lists for a node.
    pub fn report(&mut self, node: NodeId, address: SocketAddr, now: Instant) {
        self.nodes.entry(node).or_default().report(address, now);
    }

    /// Uses only this address for a node from now on.
    pub fn pin(&mut self, node: NodeId, address: SocketAddr) {
        self.nodes.entry(node).or_default().pinned = Some(address);
    }

    /// Sets the addresses that the cluster file has for a node; there may be none.
    pub fn set_written(&mut self, node: NodeId, written: Vec<SocketAddr>, now: Instant) {
        let entry = self.nodes.entry(node).or_default();
        written.iter().rev().for_each(|address| entry.add(*address, now));
        entry.written = written;
        entry.prune();
    }

    /// Returns the address for a request to a node; none if no address is known.
    pub fn select(&mut self, node: NodeId, now: Instant) -> Option<SocketAddr> {
        let entry = self.nodes.get_mut(&node)?;
        if now > *entry.awaited_since.get_or_insert(now) + SILENCE_MAX {
            entry.rotate();
            entry.awaited_since = Some(now);
        }
        entry.pinned.or(entry.addresses.front().copied())
    }

    /// Lets the packets to a node say what this client knows of the cluster.
    pub fn set_header(&self, node: NodeId, packer: &mut Packer) {
        packer.set_cluster(self.cluster_id, self.nodes.get(&node).map_or(0, |entry| entry.digest));
    }

    /// Handles an authentic packet of a node. Returns false if it must be dropped, because the node belongs
    /// to another life of the cluster.
    pub fn screen(&mut self, node: NodeId, cluster_id: Option<ClusterId>) -> bool {
        let is_ours = !ClusterId::differ(self.cluster_id, cluster_id);
        if let Some(entry) = self.nodes.get_mut(&node).filter(|_| is_ours) {
            entry.awaited_since = None;
        }
        is_ours
    }

    /// Handles a response in a packet that has passed [`Directory::screen`]. `source`: the source address
    /// of the datagram.
    pub fn learn(
        &mut self,
        (node, source, cluster_id): (NodeId, SocketAddr, Option<ClusterId>),
        body: &ResponseBody,
        now: Instant,
    ) {
        let Some(entry) = self.nodes.get_mut(&node) else { return };
        match body {
            ResponseBody::Redirect(None) | ResponseBody::Joined { leader: None, .. } => {
                let (since, count) = entry.clueless.get_or_insert((now, 0));
                *count += 1;
                if now > *since + CLUELESS_MAX.0 && *count >= CLUELESS_MAX.1 {
                    entry.rotate();
                }
            }
            _ => {
                (entry.clueless, entry.helped) = (None, Some(now));
                // A slow node may reply after the client has gone on to another address.
                let at = entry.addresses.iter().position(|address| *address == source);
                entry.addresses.rotate_left(at.unwrap_or(0));
            }
        }
        match body {
            // Any node redirects, even one that was forgotten long ago. Only a leader has results.
            ResponseBody::Reply(Reply::Malformed) => {}
            ResponseBody::Reply(_) => self.cluster_id = self.cluster_id.or(cluster_id),
            ResponseBody::Joined { nodes, .. } => {
                entry.digest = members_digest(nodes);
                for (node, address) in nodes {
                    self.report(*node, *address, now);
                }
            }
            _ => {}
        }
    }
}

impl Entry {
    /// Adds an address, unless it is known. It is tried first, unless the one in use works.
    fn add(&mut self, address: SocketAddr, now: Instant) {
        if self.addresses.contains(&address) {
            return;
        }
        let is_recent = self.helped.is_some_and(|helped| now < helped + CLUELESS_MAX.0);
        let works = is_recent && self.awaited_since.is_none() && !self.addresses.is_empty();
        self.addresses.insert(usize::from(works), address);
        if !works {
            (self.awaited_since, self.clueless) = (None, None);
        }
    }

    fn report(&mut self, address: SocketAddr, now: Instant) {
        self.add(address, now);
        self.reported.retain(|known| *known != address);
        self.reported.push_back(address);
        if self.reported.len() > REPORTED_MAX {
            self.reported.pop_front();
            self.prune();
        }
    }

    fn prune(&mut self) {
        let Entry { addresses, written, reported, .. } = self;
        addresses.retain(|address| written.contains(address) || reported.contains(address));
    }

    fn rotate(&mut self) {
        self.addresses.rotate_left(self.addresses.len().min(1));
        self.clueless = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    const NODE: NodeId = NodeId(1);
    const STEP: Duration = Duration::from_millis(150);

    fn address(host: u8) -> SocketAddr {
        ([10, 0, 0, host], 7001).into()
    }

    /// Returns a directory whose file names the node at 1, although another node has reported 2.
    fn moved(now: Instant) -> Directory {
        let mut directory = Directory::default();
        directory.set_written(NODE, vec![address(1)], now);
        directory.set_written(NodeId(2), vec![address(9)], now);
        let joined = ResponseBody::Joined { leader: Some(NODE), nodes: vec![(NODE, address(2))] };
        directory.learn((NodeId(2), address(9), None), &joined, now);
        directory
    }

    /// Sends twenty requests. `reply`: the response at each address. Returns the addresses of the last ten.
    fn used(reply: impl Fn(SocketAddr) -> Option<ResponseBody>) -> BTreeSet<SocketAddr> {
        let now = Instant::now();
        let mut directory = moved(now);
        let mut send = |step: u32| {
            let to = directory.select(NODE, now + step * STEP).expect("it has two");
            if let Some(body) = reply(to) {
                assert!(directory.screen(NODE, None));
                directory.learn((NODE, to, None), &body, now + step * STEP);
            }
            to
        };
        (0..20).map(&mut send).collect::<Vec<_>>().into_iter().skip(10).collect()
    }

    #[test]
    fn client_stays_with_the_address_that_works() {
        for good in [address(1), address(2)] {
            for other in [None, Some(ResponseBody::Redirect(None))] {
                let reply = |to| if to == good { Some(ResponseBody::Busy) } else { other.clone() };
                assert_eq!(used(reply), [good].into());
            }
        }
        assert_eq!(used(|_| None), [address(1), address(2)].into());
    }

    #[test]
    fn first_result_fixes_the_cluster_but_a_redirect_does_not() {
        let now = Instant::now();
        let mut directory = moved(now);
        let [old, new] = [7, 8].map(ClusterId::new);
        directory.learn((NODE, address(1), old), &ResponseBody::Redirect(None), now);
        directory.learn((NODE, address(1), new), &ResponseBody::Reply(Reply::Put), now);
        let ids = [old, Some(ClusterId::UNNAMED), new, None];
        assert_eq!(ids.map(|it| directory.screen(NODE, it)), [false, false, true, true]);
    }
}
