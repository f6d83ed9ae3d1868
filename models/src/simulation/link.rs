//! How a simulated client finds the leader: with the search and the directory of the real client library.

use super::border::{node_at, position};
use node::internal::{Directory, Search, Step};
use node::protocol::NodeId;
use node::wire::{Format, ResponseBody};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// How much faster the clock of a client runs. Its shortest timeout is then 10 ms, so it retries while
/// a write is still under way.
const SPEED: u32 = 10;
/// The longest time that a search waits for one node.
pub const WAIT_US_MAX: u64 = 800_000 / SPEED as u64;

/// A copy of the cluster file: the address of each node that it names.
pub type File = BTreeMap<NodeId, SocketAddr>;

/// What a client knows about the cluster, and its current search.
#[derive(Clone)]
pub struct Seeker {
    epoch: Instant,
    file: File,
    directory: Directory,
    nodes: Arc<[NodeId]>,
    /// The node that sent the latest result.
    leader: Option<NodeId>,
    search: Option<Search>,
}

impl Seeker {
    /// Creates the seeker of a client that starts with this cluster file.
    pub fn new(file: &File, epoch: Instant, now_us: u64) -> Seeker {
        let (directory, nodes) = (Directory::default(), Arc::from([]));
        let mut seeker =
            Seeker { epoch, file: File::new(), directory, nodes, leader: None, search: None };
        seeker.read(file, now_us);
        seeker
    }

    /// Returns the seeker of this client after a restart, with this cluster file or else its last one.
    pub fn restarted(&self, file: Option<&File>, now_us: u64) -> Seeker {
        Seeker::new(file.unwrap_or(&self.file), self.epoch, now_us)
    }

    /// Returns a seeker that knows only the nodes in `file`, and the last leader if it is among them.
    pub fn with_only(&self, file: &File, now_us: u64) -> Seeker {
        let leader = self.leader.filter(|leader| file.contains_key(leader));
        Seeker { leader, ..self.restarted(Some(file), now_us) }
    }

    /// Reads the cluster file again.
    pub fn read(&mut self, file: &File, now_us: u64) {
        for (node, address) in file {
            self.directory.set_written(*node, vec![*address], self.at(now_us));
        }
        self.file.extend(file);
        self.add(file.keys().copied().collect());
    }

    /// Starts a search. `first`: the position of the node to try first, if not the last leader.
    /// `timeout_us`: the time to wait for the first node. `limit_us`: the time until the client gives up.
    pub fn start(&mut self, first: Option<usize>, (timeout_us, limit_us): (u64, u64), now_us: u64) {
        let first = first.map(node_at).filter(|first| self.nodes.contains(first));
        let first = first.or(self.leader).unwrap_or(self.nodes[0]);
        // The search waits three times the latency.
        let latency = Duration::from_micros(timeout_us) * SPEED / 3;
        let (now, deadline) = (self.at(now_us), self.at(now_us + limit_us));
        self.search = Some(Search::new(self.nodes.clone(), first, latency, now, deadline));
    }

    /// Returns the position of the node for the next attempt.
    pub fn target(&self) -> Option<usize> {
        self.search.as_ref().map(|search| position(search.target()))
    }

    /// Returns the position of the node for the next attempt, its address, and the format of the request.
    pub fn route(&mut self, now_us: u64) -> Option<(usize, SocketAddr, Format)> {
        let node = self.search.as_ref()?.target();
        let address = self.directory.select(node, self.at(now_us))?;
        Some((position(node), address, self.directory.format(node)))
    }

    /// Returns the time until the current attempt or pause is over.
    pub fn wait_us(&self, now_us: u64) -> u64 {
        let until = self.search.as_ref().expect("a search has started").until();
        let left = until.saturating_duration_since(self.at(now_us));
        (left.as_nanos() as u64).div_ceil(1_000 * u64::from(SPEED))
    }

    /// Goes on after an attempt or a pause.
    pub fn time_out(&mut self, now_us: u64) {
        let now = self.at(now_us);
        self.search.as_mut().expect("a search has started").time_out(now);
    }

    /// Learns from any response. Returns false if it is of another life of the cluster.
    pub fn learn(
        &mut self,
        from: (NodeId, SocketAddr, Format),
        body: &ResponseBody,
        now_us: u64,
    ) -> bool {
        if !self.directory.screen(from.0, from.2) {
            return false;
        }
        self.directory.learn(from, body, self.at(now_us));
        true
    }

    /// Adds nodes that may lead.
    pub fn add(&mut self, nodes: Vec<NodeId>) {
        let new = nodes.iter().filter(|node| !self.nodes.contains(node));
        self.nodes = self.nodes.iter().chain(new).copied().collect();
        self.search.iter_mut().for_each(|search| search.add(nodes.iter().copied()));
    }

    /// Handles a response to the current request.
    pub fn handle(&mut self, from: NodeId, body: &ResponseBody, now_us: u64) -> Step {
        let now = self.at(now_us);
        let search = self.search.as_mut().expect("a search has started");
        let step = search.handle(from, body, false, now);
        self.nodes = search.nodes().clone();
        if step == Step::Done {
            self.leader = Some(from);
        }
        step
    }

    fn at(&self, now_us: u64) -> Instant {
        self.epoch + Duration::from_micros(now_us) * SPEED
    }
}
