//! What the simulator changes in a client, so that it meets rare cases often.

use std::time::Duration;

use super::super::sessions::Sessions;
use super::Requests;
use crate::wire::NodeId;

impl Requests {
    /// Makes `nodes` the only known members, for a store that remembers `results_max` results of a session.
    /// Request numbers then differ from those of all other simulated clients.
    pub(crate) fn restrict(&mut self, nodes: &[NodeId], results_max: u64) {
        self.count = (self.client % (1 << 20)) << 20;
        self.groups[0].members = nodes.into();
        self.groups[0].sessions = Sessions::new(results_max);
    }

    /// Sets for the next requests the node that they try first, if it is a known member; the latency that they
    /// expect; and their timeout.
    pub(crate) fn steer(
        &mut self,
        first: Option<NodeId>,
        latency: Option<Duration>,
        timeout: Duration,
    ) {
        let group = &mut self.groups[0];
        group.leader = first.filter(|node| group.members.contains(node)).or(group.leader);
        self.timeout = timeout;
        self.steered_latency = latency;
    }

    /// Lets the next requests expect this latency in place of the measured one.
    #[cfg(test)]
    pub(crate) fn expect_latency(&mut self, latency: Duration) {
        self.steered_latency = Some(latency);
    }
}
