//! Chooses the actions of a walk, by weights that each walk draws for itself.
//!
//! With equal weights, elections and crashes would interrupt all work, and no message would be old. So most
//! messages arrive soon, and some very late or again. Partitions and stalled disks last for many steps.

use super::plan::{one_in, one_of};
use super::{Choice, WalkedModel};
use crate::cluster::{Action, Bounds, Machine, Shared, World};
use fastrand::Rng;
use node::protocol::{Envelope, Message, NodeId};
use std::mem::discriminant;

pub struct Schedule {
    random: Rng,
    weights: Weights,
    choices_left: u32,
    /// The messages that have not arrived and are not lost, with their weights.
    pending: Vec<(Shared<Envelope>, f32)>,
    /// All messages so far, but only some heartbeats. Each may arrive again.
    sent: Vec<Shared<Envelope>>,
    /// The present faults of each node.
    faults: Vec<NodeFaults>,
}

/// The weights of actions. That of an ordinary message or sync is 1.
struct Weights {
    /// By node, so that some nodes lead again and again.
    elect: Vec<f32>,
    propose: f32,
    batch: f32,
    read: f32,
    call: f32,
    change: f32,
    hand_over: f32,
    retransmit: f32,
    heartbeat: f32,
    crash: f32,
    restart: f32,
    /// Of drawing new [`NodeFaults`].
    new_faults: f32,
    /// Of a late message, and of a write to a stalled disk.
    late: f32,
    /// The probabilities that a message is lost or late, and that a choice is the arrival of an old message.
    loss_share: f32,
    late_share: f32,
    repeat_share: f32,
}

#[derive(Clone, Default)]
struct NodeFaults {
    /// The nodes whose messages to this node wait.
    cut_from: Vec<NodeId>,
    has_stalled_writes: bool,
    has_stalled_saves: bool,
}

/// Of more pending messages, a random one is lost.
const PENDING_MAX: usize = 48;

impl Weights {
    fn draw(bounds: &Bounds, random: &mut Rng) -> Weights {
        // At a low pace, most work ends before the next request or fault.
        let pace = one_of([0.03, 0.1, 0.3, 1.0], random);
        let mut draw = |values: [f32; 3]| pace * one_of(values, random);
        let elect = draw([0.05, 0.1, 0.3]) / pace;
        Weights {
            elect: bounds.ids().map(|_| elect * draw([0.3, 1.0, 3.0])).collect(),
            propose: draw([0.5, 1.0, 2.0]),
            batch: draw([0.0, 0.0, 0.5]),
            read: draw([0.0, 0.2, 1.0]),
            call: draw([0.1, 0.3, 1.0]),
            change: if bounds.rosters.is_empty() { 0.0 } else { draw([0.2, 0.5, 2.0]) },
            hand_over: draw([0.0, 0.0, 0.05]),
            retransmit: draw([0.02, 0.1, 0.3]),
            heartbeat: draw([0.0, 0.03, 0.15]),
            crash: draw([0.0, 0.03, 0.15]),
            restart: draw([0.3, 2.0, 10.0]),
            new_faults: draw([0.0, 0.1, 0.4]),
            late: draw([0.01, 0.05, 0.2]),
            loss_share: one_of([0.0, 0.03, 0.15], random),
            late_share: one_of([0.02, 0.1, 0.25], random),
            repeat_share: one_of([0.0, 0.05, 0.3], random),
        }
    }
}

impl Schedule {
    pub fn draw(seed: u64, bounds: &Bounds) -> Schedule {
        let mut random = Rng::with_seed(!seed).fork();
        Schedule {
            weights: Weights::draw(bounds, &mut random),
            choices_left: u32::from(bounds.nodes) * one_of([30, 100, 200], &mut random),
            pending: Vec::new(),
            sent: Vec::new(),
            faults: vec![NodeFaults::default(); bounds.nodes.into()],
            random,
        }
    }

    /// Draws the fate of messages that a node has sent.
    pub fn add(&mut self, sent: &[Shared<Envelope>]) {
        for envelope in sent {
            let is_heartbeat = matches!(
                envelope.message,
                Message::HeartbeatRequest { .. } | Message::HeartbeatReply { .. }
            );
            if !is_heartbeat || one_in(4, &mut self.random) {
                self.sent.push(envelope.clone());
            }
            if self.random.f32() >= self.weights.loss_share {
                let is_late = self.random.f32() < self.weights.late_share;
                self.pending.push((envelope.clone(), self.weight_of_delay(is_late)));
            }
            if self.pending.len() > PENDING_MAX {
                self.pending.swap_remove(self.random.usize(..PENDING_MAX));
            }
        }
    }

    /// Returns a possible action; none at the end of the walk.
    pub fn choose<M: WalkedModel>(&mut self, model: &M, state: &M::State) -> Option<M::Action> {
        self.choices_left = self.choices_left.checked_sub(1)?;
        let world = M::world(state);
        if self.random.f32() < self.weights.repeat_share
            && let Some(envelope) = self.old_message().filter(|envelope| world.is_up(envelope.to))
        {
            return Some(Action::Deliver(envelope).into());
        }

        let mut actions = Vec::with_capacity(64);
        model.local_actions(state, &mut actions);
        let leader = |action| match M::choice(action) {
            Choice::Cluster(Action::Propose(node)) => Some(*node),
            _ => None,
        };
        let leaders: Vec<NodeId> = actions.iter().filter_map(leader).collect();
        loop {
            let local =
                actions.iter().map(|action| self.weight(&M::choice(action), world, &leaders));
            let arrivals = self.pending.iter().map(|(envelope, weight)| {
                let is_cut = self.faults_of(envelope.to).cut_from.contains(&envelope.from);
                if is_cut || !world.is_up(envelope.to) { 0.0 } else { *weight }
            });
            let weights: Vec<f32> =
                local.chain(arrivals).chain([self.weights.new_faults]).collect();

            let position = self.pick(&weights)?;
            if position < actions.len() {
                return Some(actions.swap_remove(position));
            }
            if position < actions.len() + self.pending.len() {
                let (envelope, _) = self.pending.swap_remove(position - actions.len());
                return Some(Action::Deliver(envelope).into());
            }
            self.draw_faults(model.bounds(), &leaders);
        }
    }

    fn weight<M: Machine>(&self, choice: &Choice<'_>, world: &World<M>, leaders: &[NodeId]) -> f32 {
        let weights = &self.weights;
        let action = match choice {
            Choice::Cluster(action) => *action,
            Choice::Call { retry: false, .. } => return weights.call,
            Choice::Call { retry: true, .. } => return weights.call / 2.0,
            Choice::Receive { .. } => return 3.0 * weights.call,
        };
        match *action {
            Action::Elect(node) if leaders.is_empty() => {
                10.0 * weights.elect[usize::from(node.0) - 1]
            }
            Action::Elect(node) => weights.elect[usize::from(node.0) - 1],
            Action::Propose(_) => weights.propose,
            Action::Batch(_) => weights.batch,
            Action::Read(node) if leaders.contains(&node) => weights.read,
            Action::Read(_) => weights.read / 20.0,
            Action::Change(_) => weights.change,
            Action::HandOver(..) => weights.hand_over,
            Action::Retransmit(_) => weights.retransmit,
            // A leader changes the members only if they reply to its heartbeats.
            Action::Heartbeat(node) if leaders.contains(&node) => {
                weights.heartbeat + weights.change / 8.0
            }
            Action::Heartbeat(_) => weights.heartbeat,
            Action::Sync(node) => self.weight_of_delay(self.faults_of(node).has_stalled_writes),
            Action::Save(node) => self.weight_of_delay(self.faults_of(node).has_stalled_saves),
            // There is one such action for each number of surviving records.
            Action::Crash(node, _) => match world.node(node).disk.unsynced_records() {
                0 => weights.crash,
                records => 3.0 * weights.crash / (records + 1) as f32,
            },
            Action::Restart(_) => weights.restart,
            Action::Deliver(_) | Action::Request(..) | Action::FairPhase => 0.0,
        }
    }

    fn weight_of_delay(&self, is_late: bool) -> f32 {
        if is_late { self.weights.late } else { 1.0 }
    }

    /// Draws an earlier message. It does most harm if its receiver waits for a similar one: the reply to a
    /// recent message, or that message itself.
    fn old_message(&mut self) -> Option<Shared<Envelope>> {
        let recent = self.sent.iter().nth_back(self.random.usize(..3))?;
        let mut candidates: Vec<&Shared<Envelope>> = self.sent.iter().collect();
        match self.random.u8(..3) {
            0 => candidates.retain(|old| old.to == recent.from),
            1 => candidates.retain(|old| {
                old.to == recent.to && discriminant(&old.message) == discriminant(&recent.message)
            }),
            _ => {}
        }
        self.random.choice(candidates).cloned()
    }

    fn draw_faults(&mut self, bounds: &Bounds, leaders: &[NodeId]) {
        let random = &mut self.random;
        let any = NodeId(random.u16(1..=bounds.nodes));
        let side: Vec<NodeId> = match random.u8(..5) {
            0 => vec![random.choice(leaders).copied().unwrap_or(any)],
            1 => vec![any],
            2 => bounds.ids().filter(|_| random.bool()).collect(),
            _ => Vec::new(),
        };
        let has_one_way_cuts = one_in(4, random);
        for (to, faults) in bounds.ids().zip(&mut self.faults) {
            let is_cut = |from: &NodeId| {
                side.contains(from) != side.contains(&to) || has_one_way_cuts && one_in(4, random)
            };
            faults.cut_from = bounds.ids().filter(is_cut).collect();
            faults.has_stalled_writes = one_in(5, random);
            faults.has_stalled_saves = one_in(3, random);
        }
        // The messages that have waited would otherwise end each outdated leadership at once.
        if random.bool() {
            self.pending.iter_mut().for_each(|(_, weight)| *weight = self.weights.late);
        }
    }

    fn faults_of(&self, node: NodeId) -> &NodeFaults {
        &self.faults[usize::from(node.0) - 1]
    }

    /// Draws a position in proportion to its weight; none if all weights are zero.
    fn pick(&mut self, weights: &[f32]) -> Option<usize> {
        let mut rest = self.random.f32() * weights.iter().sum::<f32>();
        let position = weights.iter().position(|weight| {
            rest -= weight;
            rest < 0.0
        });
        // Rounding may leave a rest.
        position.or_else(|| weights.iter().rposition(|weight| *weight > 0.0))
    }
}
