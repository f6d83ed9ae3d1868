//! What the nemesis reports, and the clock that it follows.

use quorate_client::wire::NodeId;

use crate::proxy::{Link, Triggered};

/// The clock that a plan follows.
pub trait RunClock {
    /// Milliseconds since the start of the load.
    fn now_ms(&self) -> u64;
    /// Waits until `at_ms`. Returns `false` if the load ends before that.
    fn wait_until(&mut self, at_ms: u64) -> bool;
}

/// An event of one step of the plan.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Event {
    /// Milliseconds since the start of the load.
    pub at_ms: u64,
    /// Position of the step in the plan.
    pub step: usize,
    /// The kind of the event.
    pub kind: EventKind,
}

/// The events of a fault, in the order in which they occur.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum EventKind {
    /// The fault started.
    Started {
        /// The affected nodes. If `leader` is among them, it comes first.
        nodes: Vec<NodeId>,
        /// The links that the fault affects, now or in its second phase.
        links: Vec<Link>,
        /// The leader that was the target. `None` if the target was not the leader, or no leader
        /// was known.
        leader: Option<NodeId>,
    },
    /// The first node or datagram was affected.
    TookEffect,
    /// The vote trigger fired. If nodes have promised, they were already killed and restarted.
    Triggered(Triggered),
    /// The fault is healed, because its time or the load is over.
    Healed {
        /// Number of affected nodes or datagrams. Zero means that the fault had no effect.
        affected: u64,
    },
}
