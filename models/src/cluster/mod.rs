//! Clusters of real replicas as states of a model: the possible actions, and the states they lead
//! to.
//!
//! The replica is the production code. Everything around it is a choice of the model: which message
//! arrives, which node is elected, when a write becomes durable, which node crashes. Choices that
//! could be repeated forever have a budget, so that every path ends and a search can be exhaustive.
//!
//! Reading order: this file, `bounds.rs`, `node.rs`, `network.rs`, `properties.rs`, `display.rs`.

mod bounds;
mod chain;
pub mod display;
mod explorer;
mod network;
mod node;
pub mod properties;
mod setup;
mod shared;

pub use ::node::memory::{Broken, Node};
pub use bounds::{Bounds, Budget, Elections, Writes};
pub use chain::{Chain, EntryText};
pub use display::LEGEND;
pub use network::{Addressed, Network};
pub use node::{ActiveNode, Learned, NO_ASSERTION_FAILS};
pub use setup::{Move, NO_SETUP, Setup};
pub use shared::Shared;

use crate::guard::guarded;
use ::node::protocol::{
    Answer, Ballot, Body, Envelope, Index, Input, NodeId, Replica, Request, Timer,
};
use std::sync::Arc;

/// One state of a cluster.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct World<M: EntryText> {
    pub nodes: Vec<Shared<Node<M>>>,
    pub network: Network,
    pub left: Budget,
    /// All entries that any replica ever knew to be decided, even if that replica has lost them
    /// since.
    pub decided: Arc<Vec<Decided>>,
    /// A property that the last action violated. The path ends here.
    pub broken: Option<Arc<Broken>>,
}

/// An entry that is known to be decided.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Decided {
    pub entry: Vec<u8>,
    /// The lowest accepted ballot of a replica that knew the entry to be decided. A replica that
    /// accepts under a higher ballot has the entry.
    pub under: Ballot,
}

/// A choice of the model: an event at the given node.
#[derive(Clone, PartialEq, Eq, Hash)]
pub enum Action {
    Deliver(Shared<Envelope>),
    Elect(NodeId),
    Propose(NodeId),
    /// An operator requests the next members in [`Bounds::rosters`] from the leader.
    Change(NodeId),
    Retransmit(NodeId),
    Heartbeat(NodeId),
    /// The oldest write becomes durable.
    Sync(NodeId),
    /// The oldest snapshot becomes durable.
    Save(NodeId),
    /// The node crashes, and keeps this number of unsynced records.
    Crash(NodeId, usize),
    Restart(NodeId),
}

/// The name of the property that decided entries never change, whichever nodes crash.
pub const DECIDED_LASTS: &str = "a decided entry never changes";

impl Action {
    pub fn node(&self) -> NodeId {
        match self {
            Action::Deliver(envelope) => envelope.to,
            Action::Elect(node)
            | Action::Propose(node)
            | Action::Change(node)
            | Action::Retransmit(node)
            | Action::Heartbeat(node)
            | Action::Sync(node)
            | Action::Save(node)
            | Action::Crash(node, _)
            | Action::Restart(node) => *node,
        }
    }
}

impl<M: EntryText> World<M> {
    /// Returns new nodes and an empty network.
    pub fn new(bounds: &Bounds, initial: &M) -> World<M> {
        let create = |node| ActiveNode::create(bounds.config(NodeId(node)), initial.clone());
        let create = |node| create(node).expect("an empty disk has no contradictions");
        World {
            nodes: (1..=bounds.nodes).map(|node| Shared::new(create(node))).collect(),
            network: Network::default(),
            left: bounds.budget,
            decided: Arc::default(),
            broken: None,
        }
    }

    pub fn node(&self, node: NodeId) -> &Node<M> {
        &self.nodes[usize::from(node.0) - 1]
    }

    /// The replicas of running nodes.
    pub fn replicas(&self) -> impl Iterator<Item = &Replica<M>> {
        self.nodes.iter().filter_map(|node| node.replica.as_ref())
    }

    /// Adds all possible actions to `actions`.
    pub fn actions(&self, bounds: &Bounds, actions: &mut Vec<Action>) {
        if self.broken.is_some() {
            return;
        }
        let left = self.left;
        for node in (1..=bounds.nodes).map(NodeId) {
            let Node { replica, disk } = self.node(node);
            let Some(replica) = replica else {
                actions.push(Action::Restart(node));
                continue;
            };
            let phase = replica.status().phase;
            let leads = matches!(phase, "leader" | "prepare");
            let mut may = |allowed: bool, action: Action| {
                if allowed {
                    actions.push(action);
                }
            };
            let elected = bounds.may_elect(node, left.elections);
            may(elected && phase == "follower", Action::Elect(node));
            may(left.entries > 0 && leads, Action::Propose(node));
            may(left.changes > 0 && leads, Action::Change(node));
            may(left.retransmissions > 0, Action::Retransmit(node));
            let ticks = match bounds.elections {
                Elections::Free => leads,
                Elections::ByHeartbeat | Elections::ByHeartbeatAndNack => {
                    bounds.candidates.contains(&node.0)
                }
            };
            may(left.heartbeats > 0 && ticks, Action::Heartbeat(node));
            may(!disk.unsynced.is_empty(), Action::Sync(node));
            may(!disk.saving.is_empty(), Action::Save(node));
            if left.crashes > 0 {
                let kept = 0..=disk.unsynced_records();
                actions.extend(kept.map(|kept| Action::Crash(node, kept)));
            }
        }
        for sent in self.network.iter() {
            let up = self.node(sent.envelope.to).replica.is_some();
            if up && (!sent.arrived || left.duplicates > 0) {
                actions.push(Action::Deliver(sent.envelope.clone()));
            }
        }
    }

    /// Returns the state after an action, with the replies to clients. `None` if nothing changes.
    pub fn next(&self, bounds: &Bounds, initial: &M, action: &Action) -> Option<Stepped<M>> {
        let mut left = self.left;
        let arrived = |envelope| self.network.get(envelope).is_some_and(|sent| sent.arrived);
        let spent = match action {
            Action::Deliver(envelope) if arrived(envelope) => Some(&mut left.duplicates),
            Action::Elect(_) => Some(&mut left.elections),
            Action::Propose(_) => Some(&mut left.entries),
            Action::Change(_) => Some(&mut left.changes),
            Action::Retransmit(_) => Some(&mut left.retransmissions),
            Action::Heartbeat(_) => Some(&mut left.heartbeats),
            Action::Crash(..) => Some(&mut left.crashes),
            Action::Deliver(_) | Action::Sync(_) | Action::Save(_) | Action::Restart(_) => None,
        };
        if let Some(spent) = spent {
            *spent -= 1;
        }
        let name = bounds.budget.entries - self.left.entries;
        let run = |active: &mut ActiveNode<M>| match action {
            Action::Deliver(envelope) => {
                active.step(Input::Message(Envelope::clone(envelope))).map(|()| true)
            }
            Action::Elect(_) => active.elect(),
            Action::Propose(_) => active.step(write(&[b'a' + name], name)).map(|()| true),
            Action::Change(_) => active.change(bounds),
            // The first timeout finds that a reply is missing, the second repeats the message.
            Action::Retransmit(_) => (0..2)
                .try_for_each(|_| active.step(Input::Timeout(Timer::Retransmit)))
                .map(|()| true),
            Action::Heartbeat(_) => active.step(Input::Timeout(Timer::Heartbeat)).map(|()| true),
            Action::Sync(_) => active.sync().map(|()| true),
            Action::Save(_) => active.save().map(|()| true),
            Action::Crash(_, kept) => active.node.crash(*kept).map(|_| true),
            Action::Restart(node) => {
                active.restart(bounds.config(*node), initial.clone()).map(|()| true)
            }
        };
        let mut next = World { left, ..self.clone() };
        if let Action::Deliver(envelope) = action {
            next.network.arrive(envelope);
        }
        next.run_on(action.node(), bounds, run)
    }

    /// Returns the state after `run` on `node`, with the replies to clients. `None` if `run`
    /// returns false, or if nothing changes.
    pub fn run_on(
        mut self,
        node: NodeId,
        bounds: &Bounds,
        run: impl FnOnce(&mut ActiveNode<M>) -> Result<bool, Broken>,
    ) -> Option<Stepped<M>> {
        let at = usize::from(node.0) - 1;
        let mut active = ActiveNode::of(&self.nodes[at], bounds.writes);
        let result = guarded(|| run(&mut active)).map_err(|panic| panic.detail);
        let failed = |detail| Err(Broken { property: NO_ASSERTION_FAILS, detail });
        match result.unwrap_or_else(failed) {
            Ok(false) => return None,
            Ok(true) => {}
            Err(broken) => {
                self.broken = Some(Arc::new(broken));
                return Some((self, Vec::new()));
            }
        }
        let mut changed = false;
        for envelope in active.sent.into_iter().filter(|envelope| bounds.carries(envelope)) {
            changed |= self.network.send(envelope);
        }
        let stepped = Shared::new(active.node);
        changed |= stepped.hash_of() != self.nodes[at].hash_of() || !active.answers.is_empty();
        if !changed {
            return None;
        }
        self.nodes[at] = stepped;
        if let Err(detail) = self.remember_decided(at, &active.decided) {
            self.broken = Some(Arc::new(Broken { property: DECIDED_LASTS, detail }));
        }
        Some((self, active.answers))
    }

    /// Adds the entries that a replica knows to be decided to those of all replicas. `learned`:
    /// entries decided during this action, which the log may have trimmed since. Fails if they
    /// differ from entries decided before.
    fn remember_decided(&mut self, at: usize, learned: &[Learned]) -> Result<(), String> {
        for Learned { from, under, entries } in learned {
            self.decide(at, *from, *under, entries.iter().map(Vec::as_slice))?;
        }
        let node = self.nodes[at].clone();
        let Some(replica) = &node.replica else { return Ok(()) };
        let (log, status) = (replica.log(), replica.status());
        let held = log.iter(status.first, status.decided);
        self.decide(at, status.first, status.accepted_ballot, held)?;
        // Entries that the replica has only in a snapshot were decided elsewhere before.
        let (known, ever) = (status.decided.0, self.decided.len() as u64);
        match known <= ever {
            true => Ok(()),
            false => Err(format!(
                "n{} has {known} decided entries, but only {ever} were ever decided",
                at + 1
            )),
        }
    }

    fn decide<'a>(
        &mut self,
        at: usize,
        from: Index,
        under: Ballot,
        entries: impl Iterator<Item = &'a [u8]>,
    ) -> Result<(), String> {
        for (entry, index) in entries.zip(from.0 as usize..) {
            match self.decided.get(index) {
                // A base ballot is not that of a leader: the entries were decided under another one.
                Some(known)
                    if known.entry == entry && (known.under <= under || !under.is_raised()) => {}
                Some(known) if known.entry == entry => {
                    Arc::make_mut(&mut self.decided)[index].under = under;
                }
                None if index > self.decided.len() => {
                    let node = at + 1;
                    return Err(format!(
                        "n{node} decides entry {index}, but the entry before it is undecided"
                    ));
                }
                None => {
                    let entry = entry.to_vec();
                    Arc::make_mut(&mut self.decided).push(Decided { entry, under });
                }
                Some(known) => {
                    let (node, one, other) =
                        (at + 1, M::entry_text(&known.entry), M::entry_text(entry));
                    return Err(format!(
                        "entry {index} was decided as {one}, but n{node} decides it as {other}"
                    ));
                }
            }
        }
        Ok(())
    }

    /// Formats the entries `from..to` of a replica's log.
    pub fn log_of(replica: &Replica<M>, from: Index, to: Index) -> String {
        chain::entries_text::<M>(replica.log().iter(from, to))
    }
}

/// The state after a step, with the replies that clients got in this step.
pub type Stepped<M> = (World<M>, Vec<Answer<<M as ::node::protocol::StateMachine>::Reply>>);

/// A request to append an entry. No client waits for the reply.
fn write(entry: &[u8], number: u8) -> Input<'_> {
    let (client, number, more) = (0, u64::from(number), false);
    Input::Request(Request { client, number, body: Body::Write(entry), more })
}
