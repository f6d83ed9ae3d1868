//! Counts what walks have reached before their fair phases. Walks in which nothing happens would pass.

use crate::cluster::{Action, Choice, Machine, World};
use quorate_core::protocol::Message;

#[derive(Clone, Copy, Default)]
pub(crate) struct Coverage {
    pub walks: u64,
    pub steps: u64,
    /// The number of walks that have reached each of [`GOALS`].
    reached: [u64; GOALS.len()],
}

#[derive(Clone, Copy)]
enum Goal {
    Leaders,
    Duplicate,
    LostWrite,
    Snapshot,
    Change,
    HandOver,
    Read,
    Client,
}

/// The names of the goals, in the order of [`Goal`].
const GOALS: [&str; 8] = [
    "three leaders decide",
    "a duplicate has an effect",
    "a crash loses a record",
    "a snapshot is installed",
    "the members change",
    "a leader hands over",
    "a leader answers a read",
    "a client completes a call",
];

/// Fewer walks may miss a goal by chance. Each goal is reached by more than one walk in 20.
const WALKS_FOR_GOALS: u64 = 1_000;

impl Coverage {
    /// Counts a step of a single walk.
    pub(crate) fn count_step<M: Machine>(
        &mut self,
        choice: &Choice<'_>,
        before: &World<M>,
        after: &World<M>,
    ) {
        self.steps += 1;
        match choice {
            Choice::Cluster(Action::Deliver(envelope)) => {
                self.reach(Goal::Duplicate, !before.network.is_in_transit(envelope));
                self.reach(Goal::HandOver, matches!(envelope.message, Message::Lead { .. }));
                let node = envelope.to;
                let is_answered =
                    before.oracle.has_pending_read(node) && !after.oracle.has_pending_read(node);
                let leads = || {
                    after
                        .node(node)
                        .replica
                        .as_ref()
                        .is_some_and(|replica| replica.status().leads.is_some())
                };
                self.reach(Goal::Read, is_answered && leads());
            }
            Choice::Cluster(Action::Crash(node, kept)) => {
                self.reach(Goal::LostWrite, *kept < before.node(*node).disk.unsynced_records());
            }
            Choice::Receive { .. } => self.reach(Goal::Client, true),
            Choice::Cluster(_) | Choice::Call { .. } => {}
        }
    }

    /// Counts the end of a single walk.
    pub(crate) fn count_walk<M: Machine>(&mut self, world: &World<M>) {
        self.walks = 1;
        let ballots = world.oracle.decided().chunk_by(|one, other| one.under == other.under);
        self.reach(Goal::Leaders, ballots.count() >= 3);
        self.reach(Goal::Snapshot, world.has_installed_snapshot);
        self.reach(Goal::Change, world.oracle.leaderships().any(|ballot| ballot.roster() > 0));
    }

    pub(crate) fn add(&mut self, other: &Coverage) {
        self.walks += other.walks;
        self.steps += other.steps;
        for (sum, count) in self.reached.iter_mut().zip(other.reached) {
            *sum += count;
        }
    }

    /// Each goal, with the number of walks that have reached it.
    pub(crate) fn goals(&self) -> impl Iterator<Item = (&'static str, u64)> {
        GOALS.into_iter().zip(self.reached)
    }

    /// The goals that no walk has reached, although there were enough walks.
    pub(crate) fn lost_goals(&self) -> Vec<&'static str> {
        let lost = self.goals().filter(|(_, count)| *count == 0 && self.walks >= WALKS_FOR_GOALS);
        lost.map(|(name, _)| name).collect()
    }

    fn reach(&mut self, goal: Goal, is_reached: bool) {
        self.reached[goal as usize] |= u64::from(is_reached);
    }
}
