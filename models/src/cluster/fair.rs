//! The fair phase, in which the cluster must make progress. It ends each walk, and follows each
//! state of the small searches of elections.
//!
//! The messages in transit are lost, and all nodes restart. Then rounds follow, in which each timer
//! fires, each message arrives and each write completes. Elections are by heartbeat. A leader and
//! the members that it reaches must first agree on a log without a new request, and then serve a
//! write and a read. Last, the leader must complete the next change of members, or else hand over:
//! to any node, and then to a named one.
//!
//! One node may stay cut off if the others are a quorum. The phase may take 200 rounds of
//! heartbeats.

use super::reductions::Reductions;
use super::{Action, Bounds, Budget, Elections, Machine, Network, World, is_heartbeat};
use crate::hash::hash_of;
use quorate_core::oracle::{Violation, replica_text};
use quorate_core::protocol::{Ballot, Member, NodeId, Outcome, Status};
use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

/// The name of the property.
pub(crate) const PROGRESS: &str = "a connected quorum makes progress";

/// The limit of the phase: 100 election timeouts.
const ROUNDS_MAX: usize = 200;
/// In a search, the rounds for which a leader must stay: four election timeouts.
const STABLE_ROUNDS: usize = 8;
/// The limit of the actions that one timer or request may cause.
const CONSEQUENCES_MAX: usize = 5_000;
/// The number of requests and messages that a violation lists.
const SHOWN_ACTIONS_MAX: usize = 8;

/// A fair phase.
pub(crate) struct FairPhase<M: Machine> {
    bounds: Bounds,
    /// The present state. Its network is empty: the phase has a queue instead.
    pub world: World<M>,
    /// The actions so far that had an effect.
    pub actions: Vec<Action>,
    /// The number of replies to clients so far.
    replies: usize,
    rounds: usize,
    /// On slow links: the arrivals of the next round.
    delayed: Vec<Action>,
}

/// Runs the fair phase until it has made progress, or its world is broken.
pub(crate) fn run<M: Machine>(world: &World<M>, bounds: &Bounds) -> FairPhase<M> {
    let world = World { network: Network::default(), left: Budget::UNLIMITED, ..world.clone() };
    let mut phase = FairPhase {
        bounds: Bounds { elections: Elections::Both, ..bounds.clone() },
        world,
        actions: Vec::new(),
        replies: 0,
        rounds: 0,
        delayed: Vec::new(),
    };
    phase.world.broken = phase.make_progress().err();
    phase
}

impl<M: Machine> FairPhase<M> {
    fn make_progress(&mut self) -> Result<(), Arc<Violation>> {
        // A user may have chosen the bounds of a search so. Each walk has a connected quorum.
        let has_quorum = self.bounds.ids().any(|node| self.reaches_quorum(node));
        if self.bounds.checks_progress && !has_quorum {
            return Ok(());
        }
        for node in self.bounds.ids() {
            if !self.world.is_up(node) {
                self.settle(Action::Restart(node))?;
            }
        }
        self.await_agreement()?;
        let replies = self.replies;
        self.request(Action::Propose, |phase, _| phase.replies > replies, "no write succeeds")?;
        let replies = self.replies;
        let mut leader =
            self.request(Action::Read, |phase, _| phase.replies > replies, "no read succeeds")?;
        if self.bounds.checks_progress {
            leader = self.await_stable_leader()?;
        }

        let is_reachable = |member: &Member| self.bounds.reaches(leader.node, member.node);
        let next_members = self.bounds.members(leader.roster() + 1);
        if next_members.is_some_and(|members| members.iter().all(is_reachable)) {
            let is_done = |_: &Self, ballot: Ballot| ballot.roster() > leader.roster();
            return self.request(Action::Change, is_done, "the members do not change").map(drop);
        }
        self.hand_over(leader.node)
    }

    /// Drains the leader, and then lets its successor hand over to a named node, if such nodes
    /// exist.
    fn hand_over(&mut self, leader: NodeId) -> Result<(), Arc<Violation>> {
        if self.successor(leader).is_none() {
            return Ok(());
        }
        let drain = |from| Action::HandOver(from, None);
        let failure = format!("{leader} is drained, but keeps the lead");
        let next = self.request(drain, |_, ballot| ballot.node != leader, &failure)?;

        let Some(named) = self.successor(next.node) else { return Ok(()) };
        let appoint = |from| Action::HandOver(from, Some(named));
        let failure = format!("the leader does not hand over to {named}");
        self.request(appoint, |_, ballot| ballot.node == named, &failure).map(drop)
    }

    /// A voter that `leader` reaches, and that could lead.
    fn successor(&self, leader: NodeId) -> Option<NodeId> {
        let mut peers = self.voters().filter(|node| *node != leader);
        peers.find(|node| self.bounds.reaches(leader, *node) && self.reaches_quorum(*node))
    }

    fn reaches_quorum(&self, node: NodeId) -> bool {
        let reached = self.voters().filter(|voter| self.bounds.reaches(node, *voter));
        2 * reached.count() > self.voters().count()
    }

    fn voters(&self) -> impl Iterator<Item = NodeId> {
        self.world.oracle.members().iter().filter(|member| member.votes).map(|member| member.node)
    }

    /// Returns the first leader that stays for [`STABLE_ROUNDS`].
    fn await_stable_leader(&mut self) -> Result<Ballot, Arc<Violation>> {
        let mut leader = self.await_agreement()?;
        let mut since_round = self.rounds;
        while self.rounds < since_round + STABLE_ROUNDS {
            self.round("the leader still changes")?;
            let latest = self.await_agreement()?;
            if latest != leader {
                leader = latest;
                since_round = self.rounds;
            }
        }
        Ok(leader)
    }

    /// Repeats a request to the leader in each round, until the members agree on a ballot with
    /// which it is done.
    fn request(
        &mut self,
        request: impl Fn(NodeId) -> Action,
        is_done: impl Fn(&Self, Ballot) -> bool,
        failure: &str,
    ) -> Result<Ballot, Arc<Violation>> {
        loop {
            let leader = self.await_agreement()?;
            self.settle(request(leader.node))?;
            let leader = self.await_agreement()?;
            if is_done(self, leader) {
                return Ok(leader);
            }
            self.round(failure)?;
        }
    }

    fn await_agreement(&mut self) -> Result<Ballot, Arc<Violation>> {
        loop {
            match self.agreed_leader() {
                Ok(leader) => return Ok(leader),
                Err(failure) => self.round(&failure)?,
            }
        }
    }

    /// The leader's ballot, if all members that it reaches have applied its whole log and answered
    /// all requests. Otherwise what is missing.
    fn agreed_leader(&self) -> Result<Ballot, String> {
        let members = self.world.oracle.members().iter().map(|member| member.node);
        let status = |node| Some((node, self.world.node(node).replica.as_ref()?.status()));
        let mut members: Vec<(NodeId, Status)> = members
            .filter(|node| Some(*node) != self.bounds.unreachable)
            .filter_map(status)
            .collect();
        let ballot =
            members.iter().filter_map(|(_, status)| status.leads).max().ok_or("no member leads")?;
        members.retain(|(node, _)| self.bounds.reaches(ballot.node, *node));

        let decided = self.world.oracle.decided().len() as u64;
        for (node, status) in &members {
            if (status.promised, status.accepted_ballot) != (ballot, ballot) {
                return Err(format!("{node} has not accepted the log of {ballot}"));
            }
            if status.accepted.0 > decided {
                return Err(format!("entry {decided} is not decided"));
            }
            if status.applied.0 != decided {
                return Err(format!("{node} has not applied all decided entries"));
            }
            if self.world.oracle.has_pending_request(*node) {
                return Err(format!("{node} has not answered a request"));
            }
        }
        Ok(ballot)
    }

    /// Runs another round. If none is left, reports `failure`.
    fn round(&mut self, failure: &str) -> Result<(), Arc<Violation>> {
        if self.rounds == ROUNDS_MAX {
            return Err(
                self.violation(&format!("after {ROUNDS_MAX} rounds of heartbeats, {failure}"))
            );
        }
        self.rounds += 1;
        for node in self.bounds.ids() {
            self.settle(Action::Heartbeat(node))?;
            self.settle(Action::Retransmit(node))?;
        }
        std::mem::take(&mut self.delayed).into_iter().try_for_each(|arrival| self.settle(arrival))
    }

    /// Takes an action and all that follow from it, in the order in which they become possible.
    fn settle(&mut self, first: Action) -> Result<(), Arc<Violation>> {
        let mut queue = VecDeque::from([first]);
        for _ in 0..CONSEQUENCES_MAX {
            let Some(action) = queue.pop_front() else { return Ok(()) };
            let node = action.node().expect("a fair phase does not contain another one");
            let is_down = !self.world.is_up(node) && action != Action::Restart(node);
            if is_down || Some(node) == self.bounds.unreachable {
                continue;
            }

            let stepped = self.world.step(&self.bounds, &Reductions::default(), &action);
            for envelope in stepped.sent() {
                let arrival = Action::Deliver(envelope.clone());
                if !self.bounds.has_slow_links || is_heartbeat(envelope) {
                    queue.push_back(arrival);
                } else if !self.delayed.contains(&arrival) {
                    self.delayed.push(arrival);
                }
            }
            let answers = stepped.transition.iter().flat_map(|transition| &transition.answers);
            self.replies +=
                answers.filter(|answer| matches!(answer.outcome, Outcome::Reply(_))).count();
            if let Some(next) = stepped.next {
                self.world = World { network: Network::default(), ..next };
                self.actions.push(action);
            }
            if let Some(violation) = self.world.broken.take() {
                return Err(violation);
            }

            let disk = &self.world.node(node).disk;
            if !disk.unsynced.is_empty() {
                queue.push_front(Action::Sync(node));
            } else if !disk.saving.is_empty() {
                queue.push_front(Action::Save(node));
            }
        }
        Err(self
            .violation(&format!("one timer or request causes more than {CONSEQUENCES_MAX} steps")))
    }

    /// Describes the nodes, and the last new requests and messages other than heartbeats.
    fn violation(&self, failure: &str) -> Arc<Violation> {
        let mut lines = vec![failure.to_owned()];
        lines.extend(self.world.replicas().map(replica_text));

        let mut seen = BTreeSet::new();
        let mut shown: Vec<&Action> = self.actions.iter().collect();
        shown.retain(|action| match action {
            Action::Heartbeat(_) | Action::Retransmit(_) | Action::Sync(_) | Action::Save(_) => {
                false
            }
            Action::Deliver(envelope) if is_heartbeat(envelope) => false,
            _ => seen.insert(hash_of(action)),
        });
        if !shown.is_empty() {
            lines.push(String::from(
                "the last steps of the fair phase, without heartbeats and repetitions:",
            ));
        }
        let last = &shown[shown.len().saturating_sub(SHOWN_ACTIONS_MAX)..];
        lines.extend(last.iter().map(|action| format!("  {action}")));
        Arc::new(Violation::new(PROGRESS, lines.join("\n")))
    }
}
