//! The last actions of a node that stops: it hands over its leaderships, so that writes continue without
//! an election, and lets a program that embeds it finish its calls.

use super::groups::{Group, Groups};
use super::host::Host;
use super::observed::Embedder;
use std::time::{Duration, Instant};

/// The longest time for which a node waits for the new leaders, and for those calls.
const WAIT_MAX: Duration = Duration::from_secs(1);
/// The time after which the request to lead is repeated. A change of leader takes a round trip and
/// a few syncs.
const REPEAT: Duration = Duration::from_millis(20);

/// A node that is about to stop.
pub(crate) struct Departure {
    until: Instant,
    repeat: Instant,
    /// The positions of the groups that this node led and that still need it.
    led: Vec<usize>,
}

impl Departure {
    /// Starts to hand over the groups of this node.
    pub(crate) fn start(host: &mut dyn Host, groups: &mut Groups) -> Departure {
        let leads = |group: &Group| group.replica().status().leads.is_some();
        let led = groups.iter().map(leads).collect::<Vec<bool>>();
        // Replicas that do not lead are drained, too, so that no other node hands over to this one.
        (0..led.len()).for_each(|at| groups.hand_over(host, at, None));
        let now = groups.now();
        let led = led.iter().enumerate().filter_map(|(at, led)| led.then_some(at)).collect();
        Departure { until: now + WAIT_MAX, repeat: now + REPEAT, led }
    }

    /// Whether the node can stop now: all its groups have new leaders, or no other node can lead them.
    /// Calls need the node, because they read its state.
    pub(crate) fn is_over(
        &mut self,
        host: &mut dyn Host,
        groups: &mut Groups,
        embedder: Option<&dyn Embedder>,
    ) -> bool {
        let now = groups.now();
        self.led.retain(|at| waits(groups.at(*at)));
        let is_drained = embedder.is_none_or(Embedder::drain);
        if self.led.is_empty() && is_drained || now >= self.until {
            return true;
        }
        if now >= self.repeat {
            self.repeat = now + REPEAT;
            self.led.iter().for_each(|at| groups.hand_over(host, *at, None));
        }
        false
    }
}

/// Whether a group that this node led still needs it. A new leader may adopt entries from this node, and
/// has done so once this node has accepted its log.
fn waits(group: &Group) -> bool {
    let (replica, status) = (group.replica(), group.replica().status());
    match status.leads {
        // Wait even without a successor: the next reply of a peer may show one.
        Some(_) => status.connected && replica.config().members.quorum() > 1,
        // A nack can end the leadership before the prepare of the new leader arrives.
        None => status.connected && status.accepted_ballot < status.leader,
    }
}
