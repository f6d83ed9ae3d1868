//! Fixed steps that run before a search starts, so that the search spends no choices on reaching
//! the interesting state.

use super::reductions::Reductions;
use super::{Action, Bounds, Budget, Elections, Machine, Network, World, Writes};
use crate::hash::hash_of;
use quorate_core::protocol::{Envelope, NodeId};

/// Fixed steps that run before a search, with a summary.
#[derive(Clone, Copy)]
pub(crate) struct Setup {
    pub summary: &'static str,
    pub moves: &'static [Move],
}

/// One step of a setup. The numbers identify nodes.
#[derive(Clone, Copy)]
pub(crate) enum Move {
    Elect(u16),
    Propose(u16),
    /// A change to the next members.
    Change(u16),
    /// All messages in transit from the first node to the second arrive.
    Arrive(u16, u16),
    /// All messages in transit from the first node to the second arrive, then all in the other
    /// direction.
    Exchange(u16, u16),
    /// All messages between two nodes arrive, also the replies, until none has an effect.
    Settle(u16, u16),
    /// The node sends heartbeats.
    Tick(u16),
}

/// No steps: the search starts with a new cluster.
pub(crate) const NO_SETUP: Setup = Setup { summary: "", moves: &[] };

/// The entries of a setup are named from `x` on, so that they differ from the entries of the search.
const FIRST_LETTER: u16 = 23;

/// With a changed core, two nodes may never stop exchanging messages.
const EXCHANGES_MAX: usize = 100;

impl Setup {
    /// Returns the cluster after the setup, with no message in transit. With a changed core, a move may have no
    /// effect. The goals of the search then show whether the setup still serves its purpose.
    pub(crate) fn after<M: Machine>(&self, mut world: World<M>, bounds: &Bounds) -> World<M> {
        let fixed = &Bounds {
            elections: Elections::Free,
            budget: Budget::UNLIMITED,
            links: Vec::new(),
            writes: Writes::AtOnce,
            ..bounds.clone()
        };
        world.left = fixed.budget;
        world.next_letter = FIRST_LETTER;

        let link =
            |from, to| move |envelope: &Envelope| (envelope.from.0, envelope.to.0) == (from, to);
        for step in self.moves {
            match *step {
                Move::Elect(node) => world.take_fixed(fixed, &Action::Elect(NodeId(node))),
                Move::Propose(node) => world.take_fixed(fixed, &Action::Propose(NodeId(node))),
                Move::Change(node) => world.take_fixed(fixed, &Action::Change(NodeId(node))),
                Move::Tick(node) => world.take_fixed(fixed, &Action::Heartbeat(NodeId(node))),
                Move::Arrive(from, to) => world.deliver(fixed, link(from, to)),
                Move::Exchange(one, other) => {
                    world.deliver(fixed, link(one, other));
                    world.deliver(fixed, link(other, one));
                }
                Move::Settle(one, other) => world.repeat_until_stable(|world| {
                    world.deliver(fixed, link(one, other));
                    world.deliver(fixed, link(other, one));
                }),
            }
        }
        World { network: Network::default(), left: bounds.budget, next_letter: 0, ..world }
    }
}

impl<M: Machine> World<M> {
    /// Takes an action of a setup, unless a property is violated already.
    pub(crate) fn take_fixed(&mut self, bounds: &Bounds, action: &Action) {
        if self.broken.is_none()
            && let Some(next) = self.step(bounds, &Reductions::default(), action).next
        {
            *self = next;
        }
    }

    /// Delivers all messages, also the replies, until none has an effect.
    pub(crate) fn settle(&mut self, bounds: &Bounds) {
        self.repeat_until_stable(|world| world.deliver(bounds, |_| true));
    }

    /// Delivers the selected messages in transit. A message without an effect stays in transit.
    fn deliver(&mut self, bounds: &Bounds, is_selected: impl Fn(&Envelope) -> bool) {
        let selected: Vec<_> =
            self.network.in_transit().filter(|sent| is_selected(sent)).cloned().collect();
        for envelope in selected {
            self.take_fixed(bounds, &Action::Deliver(envelope));
        }
    }

    fn repeat_until_stable(&mut self, exchange: impl Fn(&mut World<M>)) {
        for _ in 0..EXCHANGES_MAX {
            let before = hash_of(self);
            exchange(self);
            if hash_of(self) == before {
                return;
            }
        }
    }
}
