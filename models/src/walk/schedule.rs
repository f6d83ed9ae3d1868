//! Chooses the actions of a walk, by weights that each walk draws for itself.
//!
//! With equal weights, elections and crashes would interrupt all work, and no message would be old. So most
//! messages arrive soon, and some very late or again. Partitions and stalled disks last for many steps.

use super::plan::{one_in, one_of};
use crate::cluster::{Action, Bounds, Choice, Machine, Shared, WalkedModel, World, is_heartbeat};
use fastrand::Rng;
use quorate_core::protocol::{Envelope, Message, NodeId};

pub(super) struct Schedule {
    random: Rng,
    weights: Weights,
    choices_left: u32,
    /// The kinds of messages, in the order of their first appearance.
    kinds: Vec<&'static str>,
    /// The messages that have not arrived and are not lost.
    pending: Vec<Sent>,
    /// All messages so far, but only some heartbeats. Each may arrive again.
    sent: Vec<Sent>,
    /// The kind of the message that was chosen last; empty after any other action.
    cause: Kinds,
    /// The nodes that still send heartbeats in the present rounds, from the last to the first.
    ticking: Vec<NodeId>,
    /// The present faults of each node.
    faults: Vec<NodeFaults>,
}

/// A set of kinds of messages: a bit for each position in [`Schedule::kinds`].
type Kinds = u32;

#[derive(Clone)]
struct Sent {
    envelope: Shared<Envelope>,
    kind: Kinds,
    /// The kind of the message to which it is a reply.
    cause: Kinds,
    weight: f32,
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
    compact: f32,
    retransmit: f32,
    heartbeat: f32,
    crash: f32,
    restart: f32,
    /// Of drawing new [`NodeFaults`].
    new_faults: f32,
    /// Of two whole rounds of heartbeats. After single ones, a leader rarely knows of a successor.
    rounds: f32,
    /// Of a late message, and of a write to a stalled disk.
    late: f32,
    /// The probabilities that a message is lost or late, and that a choice is the arrival of an old message.
    loss_share: f32,
    late_share: f32,
    repeat_share: f32,
    /// The probability that a message gets the reply to an earlier one of its kind, which is when that reply
    /// does most harm.
    old_reply_share: f32,
    /// The probability that a kind of message is late at a node, until the next faults.
    late_kind_share: f32,
    /// The kinds of which half of the messages are lost.
    lossy_kinds: Kinds,
}

#[derive(Clone, Default)]
struct NodeFaults {
    /// The nodes whose messages to this node wait.
    cut_from: Vec<NodeId>,
    late_kinds: Kinds,
    has_stalled_writes: bool,
    has_stalled_saves: bool,
}

/// Of more pending messages, a random one is lost.
const PENDING_MAX: usize = 48;
/// An old message that is repeated for a certain moment usually arrives before the new ones.
const AIMED_WEIGHT: f32 = 5.0;

impl Weights {
    fn draw(bounds: &Bounds, random: &mut Rng) -> Weights {
        // At a low pace, most work ends before the next request or fault.
        let pace = one_of([0.03, 0.1, 0.2, 0.5], random);
        let mut draw = |values: [f32; 3]| pace * one_of(values, random);
        let elect = draw([0.025, 0.07, 0.2]) / pace;
        let rounds = draw([0.0, 0.0, 0.15]);
        Weights {
            elect: bounds.ids().map(|_| elect * draw([0.3, 1.0, 3.0])).collect(),
            propose: draw([0.5, 1.0, 2.5]),
            batch: draw([0.0, 0.0, 0.5]),
            read: draw([0.0, 0.2, 1.0]),
            call: draw([0.1, 0.3, 1.0]),
            change: if bounds.rosters.is_empty() { 0.0 } else { draw([0.2, 0.5, 1.0]) },
            hand_over: draw([0.0, 0.0, 0.2]) + rounds,
            compact: draw([0.0, 0.0, 0.1]),
            retransmit: draw([0.03, 0.15, 0.4]),
            heartbeat: draw([0.0, 0.03, 0.15]),
            crash: draw([0.0, 0.015, 0.08]),
            restart: draw([0.3, 2.0, 10.0]),
            new_faults: draw([0.05, 0.15, 0.5]),
            rounds,
            late: draw([0.02, 0.1, 0.4]),
            loss_share: one_of([0.0, 0.05, 0.2], random),
            late_share: one_of([0.02, 0.1, 0.2], random),
            repeat_share: one_of([0.0, 0.05, 0.2], random),
            old_reply_share: one_of([0.0, 0.2, 0.5], random),
            late_kind_share: one_of([0.0, 0.1, 0.25], random),
            lossy_kinds: draw_kinds(one_of([0.0, 0.15], random), random),
        }
    }
}

impl Schedule {
    pub(super) fn draw(seed: u64, bounds: &Bounds) -> Schedule {
        let mut random = Rng::with_seed(!seed).fork();
        Schedule {
            weights: Weights::draw(bounds, &mut random),
            choices_left: u32::from(bounds.nodes) * one_of([70, 100, 170], &mut random),
            pending: Vec::new(),
            sent: Vec::new(),
            kinds: Vec::new(),
            cause: 0,
            ticking: Vec::new(),
            faults: vec![NodeFaults::default(); bounds.nodes.into()],
            random,
        }
    }

    /// Draws the fate of messages that a node has sent.
    pub(super) fn add(&mut self, sent: &[Shared<Envelope>]) {
        for envelope in sent {
            let is_late = self.random.f32() < self.weights.late_share;
            let sent = Sent {
                envelope: envelope.clone(),
                kind: self.kind(&envelope.message),
                cause: self.cause,
                weight: self.weight_of_delay(is_late),
            };
            let is_lossy = self.weights.lossy_kinds & sent.kind != 0;
            if self.random.f32() >= if is_lossy { 0.5 } else { self.weights.loss_share } {
                self.pending.push(sent.clone());
            }
            if is_heartbeat(envelope) && !one_in(4, &mut self.random) {
                continue;
            }

            if self.random.f32() < self.weights.old_reply_share {
                let replies = self
                    .sent
                    .iter()
                    .filter(|old| old.envelope.to == envelope.from && old.cause == sent.kind);
                let reply = self.random.choice(Vec::from_iter(replies));
                self.pending
                    .extend(reply.map(|reply| Sent { weight: AIMED_WEIGHT, ..reply.clone() }));
            }
            self.sent.push(sent);
        }
        while self.pending.len() > PENDING_MAX {
            self.pending.swap_remove(self.random.usize(..PENDING_MAX));
        }
    }

    /// After a node has entered a roster, repeats the latest message of some kinds to it. These have another
    /// meaning there, but only until the next leader appears.
    pub(super) fn notice_rosters<M: Machine>(&mut self, before: &World<M>, after: &World<M>) {
        for replica in after.replicas() {
            let node = replica.config().node;
            let earlier = before.node(node).replica.as_ref();
            if earlier.is_none_or(|earlier| earlier.roster_number() == replica.roster_number()) {
                continue;
            }
            let mut kinds = draw_kinds(0.5, &mut self.random);
            for old in self.sent.iter().rev().filter(|old| old.envelope.to == node) {
                if kinds & old.kind != 0 {
                    kinds &= !old.kind;
                    self.pending.push(Sent { weight: AIMED_WEIGHT, ..old.clone() });
                }
            }
        }
    }

    /// Returns a possible action; none at the end of the walk.
    pub(super) fn choose<M: WalkedModel>(
        &mut self,
        model: &M,
        state: &M::State,
    ) -> Option<M::Action> {
        self.choices_left = self.choices_left.checked_sub(1)?;
        let world = M::world(state);
        if let Some(action) = self.continue_rounds(world) {
            return Some(action.into());
        }
        if self.random.f32() < self.weights.repeat_share
            && let Some(old) =
                self.random.choice(&self.sent).filter(|old| world.is_up(old.envelope.to))
        {
            self.cause = old.kind;
            return Some(Action::Deliver(old.envelope.clone()).into());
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
            let arrivals = self.pending.iter().map(|sent| self.weight_of_arrival(sent, world));
            let weights: Vec<f32> = local
                .chain(arrivals)
                .chain([self.weights.rounds, self.weights.new_faults])
                .collect();

            let position = self.pick(&weights)?;
            if position < actions.len() {
                self.cause = 0;
                return Some(actions.swap_remove(position));
            }
            if position < actions.len() + self.pending.len() {
                let Sent { envelope, kind, .. } =
                    self.pending.swap_remove(position - actions.len());
                self.cause = kind;
                return Some(Action::Deliver(envelope).into());
            }
            if position == weights.len() - 1 {
                self.draw_faults(model.bounds(), &leaders);
            } else {
                let all = || model.bounds().ids();
                self.ticking = leaders.iter().copied().chain(all()).chain(all()).collect();
            }
        }
    }

    /// The next step of the present rounds. Their heartbeats arrive at once, unless they are lost or cut off.
    fn continue_rounds<M: Machine>(&mut self, world: &World<M>) -> Option<Action> {
        self.ticking.retain(|node| world.is_up(*node));
        if self.ticking.is_empty() {
            return None;
        }
        self.cause = 0;
        let can_arrive =
            |sent: &Sent| is_heartbeat(&sent.envelope) && self.weight_of_arrival(sent, world) > 0.0;
        match self.pending.iter().position(can_arrive) {
            Some(position) => Some(Action::Deliver(self.pending.swap_remove(position).envelope)),
            None => self.ticking.pop().map(Action::Heartbeat),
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
            Action::Elect(node)
                if leaders.iter().all(|leader| self.faults_of(node).cut_from.contains(leader)) =>
            {
                5.0 * weights.elect[usize::from(node.0) - 1]
            }
            Action::Elect(node) => weights.elect[usize::from(node.0) - 1],
            Action::Propose(_) => weights.propose,
            Action::Batch(_) => weights.batch,
            Action::Read(node) if leaders.contains(&node) => weights.read,
            Action::Read(_) => weights.read / 20.0,
            Action::Change(_) => weights.change,
            // The first always takes effect. The second needs heartbeats that show a successor.
            Action::HandOver(node, Some(to)) if node == to => weights.hand_over / 6.0,
            Action::HandOver(..) => weights.hand_over,
            Action::Compact(_) => weights.compact,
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

    fn weight_of_arrival<M: Machine>(&self, sent: &Sent, world: &World<M>) -> f32 {
        let Envelope { from, to, .. } = *sent.envelope;
        let faults = self.faults_of(to);
        if faults.cut_from.contains(&from) || !world.is_up(to) {
            return 0.0;
        }
        if faults.late_kinds & sent.kind == 0 { sent.weight } else { self.weights.late }
    }

    fn kind(&mut self, message: &Message) -> Kinds {
        let known = self.kinds.iter().position(|name| *name == message.name());
        let position = known.unwrap_or(self.kinds.len());
        if known.is_none() {
            self.kinds.push(message.name());
        }
        1 << (position as u32 % Kinds::BITS)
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
            faults.late_kinds = draw_kinds(self.weights.late_kind_share, random);
            faults.has_stalled_writes = one_in(5, random);
            faults.has_stalled_saves = one_in(3, random);
        }
        // The messages that have waited would otherwise end each outdated leadership at once.
        if random.bool() {
            self.pending.iter_mut().for_each(|sent| sent.weight = self.weights.late);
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

/// Draws a set that has each kind with this probability.
fn draw_kinds(share: f32, random: &mut Rng) -> Kinds {
    (0..Kinds::BITS).fold(0, |kinds, _| kinds << 1 | Kinds::from(random.f32() < share))
}
