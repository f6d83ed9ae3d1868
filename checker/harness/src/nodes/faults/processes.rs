//! Faults of the processes of nodes.

use std::io;
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;
use rustix::process::Signal;

use crate::faults::Processes;
use crate::nodes::{Node, Nodes, POLL_INTERVAL};
use crate::sandbox;

/// How long a node that has just been started may take to have a process.
const FIRST_PROCESS_TIMEOUT: Duration = Duration::from_secs(10);

impl Processes for &Nodes {
    fn kill(&mut self, id: NodeId) -> io::Result<()> {
        self.check(Nodes::kill(self, id), id)
    }

    fn exhaust_memory(&mut self, id: NodeId) -> io::Result<()> {
        let kill = |node: &mut Node| {
            if self.is_frozen() {
                return None;
            }
            // A node that has ended is a crash, which this fault must not hide.
            let is_killed = sandbox::kill_largest(node.live_child()?);
            if is_killed {
                node.state.exhaust_memory();
            }
            Some(is_killed)
        };
        let deadline = Instant::now() + FIRST_PROCESS_TIMEOUT;
        loop {
            match self.with_node(id, kill) {
                Some(false) if Instant::now() < deadline => std::thread::sleep(POLL_INTERVAL),
                is_killed => return self.check(is_killed == Some(true), id),
            }
        }
    }

    fn terminate(&self, node: NodeId) -> bool {
        self.start_stop(node)
    }

    fn have_terminated(&self, nodes: &[NodeId]) -> bool {
        self.finish_stops(nodes)
    }

    fn await_termination(&self, nodes: &[NodeId]) {
        self.stop_in_order(nodes);
    }

    fn restart(&mut self, id: NodeId) -> io::Result<()> {
        self.start(id).map_err(|error| io::Error::other(error.to_string()))
    }

    fn pause(&mut self, id: NodeId) -> io::Result<()> {
        self.check(self.with_node(id, |node| self.signal(id, node, Signal::STOP)), id)
    }

    fn resume(&mut self, id: NodeId) -> io::Result<()> {
        self.check(Nodes::resume(self, id), id)
    }

    fn is_starting(&self) -> bool {
        self.has_slow_start()
    }

    fn serves(&self, node: NodeId) -> bool {
        self.is_frozen() || self.is_ready(node)
    }

    fn leader(&mut self, step: usize) -> Option<NodeId> {
        // The groups take turns.
        Nodes::leader(self, (step % self.system.groups().len()) as u64)
    }
}

impl Nodes {
    /// Fails if a fault did not affect the node `id`, unless the cluster is frozen.
    fn check(&self, is_affected: bool, id: NodeId) -> io::Result<()> {
        if is_affected || self.is_frozen() {
            return Ok(());
        }
        Err(io::Error::new(io::ErrorKind::NotConnected, format!("node {} does not run", id.0)))
    }
}
