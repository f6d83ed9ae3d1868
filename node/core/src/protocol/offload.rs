//! Lets a driver apply costly entries in another thread, so that no entry delays the heartbeats.
//!
//! The replica stops applying before such an entry, and does everything else as usual. The driver applies
//! the entry to a clone of the machine, and hands the clone back. Entries and replies are the same as
//! without this.
//!
//! Heartbeats go on while entries wait, so a replica can have all entries and still be unable to reply for
//! minutes. It then has a *backlog*: it leads only if no other replica can, and a leader that has inherited
//! its backlog hands over. Nothing is gained by leaving a leader for its own entries, which all must apply.
//!
//! A decided stop-sign must be entered in the step that decides it. Until then, all entries are applied
//! at once, whatever they cost.

use super::Replica;
use super::acceptor::Acceptor;
use super::ballot::Index;
use super::interface::{Config, Outcome, Output, StateMachine};
use super::roster::Roster;
use super::sequence_paxos::Role;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Offload {
    /// The cost of the entries that may still be applied; none if there is no limit.
    allowance: Option<u64>,
    /// The entry that was last left to the driver.
    left: Option<Index>,
    /// No entry from the applied index up to this one is a stop-sign.
    plain_until: Index,
    /// The decided index at an earlier tick, and the ticks since, until that index is applied.
    awaited: Option<(Index, u32)>,
    /// Whether the latest such wait took an election timeout.
    is_slow: bool,
}

impl Offload {
    /// Counts a tick.
    pub(super) fn tick(&mut self, config: &Config, applied: Index, decided: Index) {
        match &mut self.awaited {
            _ if applied == decided => (self.awaited, self.is_slow) = (None, false),
            Some((awaited, ticks)) if applied < *awaited => {
                *ticks = config.election_ticks.min(*ticks + 1);
                self.is_slow |= *ticks == config.election_ticks;
            }
            reached => {
                self.is_slow = reached.is_some_and(|(_, ticks)| ticks == config.election_ticks);
                *reached = Some((decided, 0));
            }
        }
    }

    /// Whether `entry`, which is the next one and has the position `index`, is left to the driver.
    pub(super) fn leaves<M: StateMachine>(
        &mut self,
        machine: &M,
        (index, entry): (Index, &[u8]),
        acceptor: &Acceptor,
    ) -> bool {
        let Some(allowance) = &mut self.allowance else { return false };
        if self.left != Some(index)
            && let Some(rest) = allowance.checked_sub(machine.cost(entry, *allowance))
        {
            *allowance = rest;
            return false;
        }
        let from = self.plain_until.max(index);
        let plain =
            acceptor.log.iter(from, acceptor.decided).take_while(|it| !Roster::is_stop_sign(it));
        self.plain_until = from.plus(plain.count());
        self.left = (self.plain_until == acceptor.decided).then_some(index);
        self.left.is_some()
    }

    /// Whether the driver applies the entry at `index`.
    pub(super) fn waits_at(&self, index: Index) -> bool {
        self.left == Some(index)
    }
}

impl<M: StateMachine> Replica<M> {
    /// Limits the total [cost](StateMachine::cost) of the entries that are applied until the next call.
    /// The driver must then handle [`Replica::costly_entry`]. Returns what was left of the last limit.
    pub fn allow_cost(&mut self, cost: u64) -> u64 {
        self.offload.allowance.replace(cost).unwrap_or(cost)
    }

    /// Whether decided entries wait for longer than an election timeout until they are applied.
    pub fn has_backlog(&self) -> bool {
        self.offload.is_slow && self.applied < self.acceptor.decided
    }

    /// Replaces the machine by one that differs only in what no entry depends on. Returns the old one.
    pub fn replace_machine(&mut self, machine: M) -> M {
        assert_eq!(machine.digest(), self.state.machine.digest(), "the state must stay the same");
        core::mem::replace(&mut self.state.machine, machine)
    }

    /// The entry that the driver must apply to a clone of [`Replica::machine`], with its index.
    pub fn costly_entry(&self) -> Option<(Index, &[u8])> {
        let index = Some(self.applied).filter(|index| self.offload.waits_at(*index))?;
        Some((index, self.acceptor.log.iter(index, index.plus(1)).next()?))
    }

    /// Takes the result of applying the entry at `index`, unless the replica has passed that entry
    /// meanwhile. Returns the machine that is not needed any more.
    pub fn applied_elsewhere(
        &mut self,
        index: Index,
        (machine, reply): (M, M::Reply),
        out: &mut Output<M>,
    ) -> M {
        if index != self.applied || !self.offload.waits_at(index) {
            return machine;
        }
        if let Role::Leader(leader) = &mut self.role
            && let Some(origin) = leader.origin_of(index)
        {
            out.answer(origin, Outcome::Reply(reply));
        }
        self.applied = index.plus(1);
        let replaced = core::mem::replace(&mut self.state.machine, machine);
        self.apply(out);
        replaced
    }
}
