//! The interface of a fault. Each file in `kinds/` implements it.

use std::any::Any;
use std::io;

use quorate_client::wire::NodeId;
use quorate_lab::proxy::Bottleneck;

use super::active::{Links, Others, Scene};
use super::aim::Target;
use super::cluster::Cluster;
use super::strength::Strength;
use super::struck::FaultyState;
use crate::proxy::Link;

/// A fault with its state. The nemesis calls `aim`, `await_moment`, `start`, then `tick` and
/// `observe` often, and at last `heal`, also after an error. The link faults of
/// [`Scene::set_links`] need no healing. A fault counts its effects in `scene.own.affected`.
pub(crate) trait Injection: Any {
    fn traits(&self) -> Traits {
        Traits::default()
    }

    /// The name of its variant, to follow its kind and its aim.
    fn detail(&self) -> String {
        String::new()
    }

    /// Its parameters in words.
    fn strength(&self) -> Option<String> {
        None
    }

    /// The nearest strength that a schedule can state.
    fn written_strength(&self) -> Option<Strength> {
        None
    }

    /// What its number of effects counts, in the plural. That includes the packets on its links.
    fn units(&self) -> &'static [&'static str] {
        &["nodes"]
    }

    /// Fails with the reason if a stored parameter is out of range.
    fn check(&self) -> Result<(), String> {
        Ok(())
    }

    /// Whether no other fault may be active together with this one.
    fn is_exclusive(&self, _cluster: &dyn Cluster) -> bool {
        false
    }

    /// Whether the fault may affect this node at all. Such nodes come first, even before the leader.
    fn may_affect(&self, _node: NodeId, _cluster: &dyn Cluster) -> bool {
        true
    }

    /// Whether the fault can have an effect on a node that works. Such nodes are preferred.
    fn suits(&self, _node: NodeId, _others: Others<'_>) -> bool {
        true
    }

    /// Plans the phases of the fault, and returns its first link faults. Affects no node yet.
    fn aim(&mut self, _scene: &Scene<'_>) -> Links {
        Links::new()
    }

    /// The links that the fault plans to affect in a later phase.
    fn later_links(&self) -> Vec<Link> {
        Vec::new()
    }

    /// Waits until the fault should start. Its start is recorded after this wait.
    fn await_moment(&mut self, _scene: &mut Scene<'_>) {}

    /// Applies the fault to its nodes.
    fn start(&mut self, _scene: &mut Scene<'_>) -> io::Result<()> {
        Ok(())
    }

    /// How the fault holds its nodes now.
    fn hold(&self) -> Option<Hold> {
        None
    }

    /// The state of its nodes, for the record.
    fn state(&self) -> Option<FaultyState> {
        match self.hold()? {
            Hold::Ended => Some(FaultyState::Down),
            Hold::Paused => Some(FaultyState::Paused),
            Hold::MayEnd | Hold::Stopped => None,
        }
    }

    /// The time at which the fault needs its next `tick`.
    fn due_ms(&self, _now_ms: u64) -> Option<u64> {
        None
    }

    /// Does what is due. Also called at other times.
    fn tick(&mut self, _scene: &mut Scene<'_>) -> io::Result<()> {
        Ok(())
    }

    /// Counts the effects that show only after the start.
    fn observe(&mut self, _scene: &mut Scene<'_>) {}

    /// The nodes that must keep running until `observe` has seen an effect on them.
    fn unconfirmed(&self) -> &[NodeId] {
        &[]
    }

    /// Present while the fault has yet to take effect: the time from its start for which an expectation waits for that.
    fn effect_timeout_ms(&self) -> Option<u64> {
        None
    }

    /// Whether the fault stays active although its time is over. Called until it returns `false`, or
    /// until the load ends.
    fn lingers(&mut self, _scene: &mut Scene<'_>) -> io::Result<bool> {
        Ok(false)
    }

    /// Heals some of its nodes, and goes on at the others. For this call, `scene.own.nodes` has only the former.
    fn free(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        self.heal(scene)
    }

    /// Heals the nodes, except for those that another fault holds. Continues after an error.
    fn heal(&mut self, _scene: &mut Scene<'_>) -> io::Result<()> {
        Ok(())
    }
}

/// The state in which a fault keeps its nodes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Hold {
    Ended,
    /// The nodes may still run. Those that end are restarted only to heal.
    MayEnd,
    Paused,
    /// The nodes work, but cannot reply for a moment.
    Stopped,
}

/// The properties of a fault that do not change while it lasts.
#[derive(Default)]
pub(crate) struct Traits {
    /// The target of a fault that cannot be aimed.
    pub fixed_target: Option<Target>,
    /// Whether the fault makes sense only for a leader.
    pub is_only_for_leader: bool,
    pub blocks: Blocks,
    /// Whether the fault is so strong that a sound system may stall.
    pub is_severe: bool,
    /// Whether the fault is planned for a short time, because it may stop the whole cluster.
    pub is_short: bool,
    /// Whether the fault ends nodes, so that it waits for the `unconfirmed` nodes of other faults.
    pub ends_nodes: bool,
    /// Whether its cut links describe the fault better than its nodes do.
    pub isolates: bool,
    /// Whether its cut links keep their packets, instead of dropping them.
    pub holds_packets: bool,
    /// How long before its end the fault may release its nodes.
    pub releases_early_ms: u64,
    /// The most that it adds to a message or a sync.
    pub latency_ms: u64,
    pub clock: Option<Clock>,
    /// The limits that the fault sets on links. It then lasts until a write has passed them.
    pub bottleneck: Option<Bottleneck>,
}

/// What a fault takes away from a quorum.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Blocks {
    /// The fault may slow a quorum down, but must not stop it.
    Nothing,
    Links,
    #[default]
    NodesAndLinks,
}

/// A clock that nodes read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Clock {
    /// The monotonic clock, whose rate libfaketime sets. Nodes must report their uptime.
    Monotonic,
    /// The time of day. Nodes must run in a sandbox.
    TimeOfDay,
}
