//! The members of the cluster: which nodes vote and lead, the requests of an operator, and what an operator does
//! when a change of members is done.

use super::World;
use super::checks::Violation;
use super::link::File;
use super::node::{Node, node_at};
use super::queue::Event;
use crate::simulation::plan::Fault;
use quorate_core::kv::Store;
use quorate_core::oracle::Oracle;
use quorate_core::protocol::{Ballot, Body, Config, Index, Log, NodeId, Replica, Roster};

impl World {
    /// The latest roster that a running node has entered.
    pub(crate) fn roster(&self) -> Roster {
        let replicas = self.nodes.iter().filter_map(Node::replica);
        let latest = replicas.max_by_key(|replica| replica.roster_number());
        match latest.filter(|replica| replica.roster_number() > 0) {
            Some(replica) => replica.roster(),
            None => Roster { number: 0, members: self.founders.clone() },
        }
    }

    /// The replicas of the members of the latest roster that are running and have their disks.
    pub(crate) fn members(&self) -> impl Iterator<Item = &Replica<Store>> {
        let healthy = self.nodes.iter().filter(|node| node.is_healthy());
        let members = self.roster().members;
        healthy.filter_map(Node::replica).filter(move |replica| {
            let Config { node, disk, .. } = *replica.config();
            members.position_of_disk(node, disk).is_some()
        })
    }

    /// The replicas among [`World::members`] that vote.
    pub(crate) fn voters(&self) -> impl Iterator<Item = &Replica<Store>> {
        self.members().filter(|replica| replica.votes())
    }

    /// The positions of the voters of the latest roster that are running and have their disks.
    pub(crate) fn voter_positions(&self) -> Vec<usize> {
        let members = self.roster().members;
        let votes = |node| members.position(node).is_some_and(|at| members.votes(at));
        let nodes = self.members().map(|replica| replica.config().node);
        nodes.filter(|node| votes(*node)).map(|node| usize::from(node.0) - 1).collect()
    }

    /// The number of members of the first roster. They have the first positions.
    pub(crate) fn founder_count(&self) -> usize {
        self.founders.count()
    }

    /// Whether some founder knows that all have recorded each other's disks, and half of them have recorded
    /// that. Then no founder is needed any more.
    pub(crate) fn has_formed(&self) -> bool {
        let founders = &self.nodes[..self.founders.count()];
        let knows = |node: &&Node| node.disk.identity.record.is_admitted;
        founders.iter().filter(knows).count() >= self.founders.quorum() || self.decided_count() > 0
    }

    /// Whether no node has led in the latest roster, or a log ends with the stop-sign of a later one.
    pub(crate) fn may_change(&self) -> bool {
        let number = self.roster().number;
        let ends_sealed = |log: &Log| {
            let last = Index(log.accepted().0.saturating_sub(1)).max(log.first());
            let mut entries = log.loaded(last, log.accepted()).flatten();
            entries.any(|entry| Roster::of_entry(entry).is_some_and(|next| next.number > number))
        };
        self.led != number
            || self.nodes.iter().any(|node| {
                ends_sealed(node.disk.records.durable.log())
                    || node.replica().is_some_and(|replica| ends_sealed(replica.log()))
            })
    }

    /// The position of the node that leads under the highest ballot.
    pub(crate) fn leader(&self) -> Option<usize> {
        let leads = |node: &Node| node.replica().and_then(|replica| replica.status().leads);
        let leading =
            self.nodes.iter().enumerate().filter_map(|(at, node)| Some((leads(node)?, at)));
        leading.max().map(|(_, at)| at)
    }

    /// The highest ballot under which a node leads.
    pub(crate) fn highest_leadership(&self) -> Option<Ballot> {
        let replicas = self.nodes.iter().filter_map(Node::replica);
        replicas.filter_map(|replica| replica.status().leads).max()
    }

    /// The number of ballots under which a node has led.
    pub(crate) fn leaderships(&self) -> usize {
        self.oracle.leaderships().count()
    }

    /// Returns a correct cluster file with the nodes at these positions.
    pub(crate) fn file_of(&self, positions: impl Iterator<Item = usize>) -> File {
        positions.map(|at| (node_at(at), self.nodes[at].address)).collect()
    }

    /// Requests a change to `roster` from a node, which may refuse.
    pub(crate) fn request_change(&mut self, at: usize, roster: &Roster) -> Result<(), Violation> {
        self.take_turn(at, |driver, host| _ = driver.groups.change(host, 0, roster))
    }

    /// Requests that a leader hands over to the node `to`. Without one, drains the leader.
    pub(crate) fn hand_over(&mut self, leader: usize, to: Option<NodeId>) -> Result<(), Violation> {
        self.take_turn(leader, |driver, host| driver.groups.hand_over(host, 0, to))
    }

    /// Gives a leader `count` writes of `entry` in one turn.
    pub(crate) fn propose(
        &mut self,
        leader: usize,
        entry: &[u8],
        count: u64,
    ) -> Result<(), Violation> {
        self.take_turn(leader, |driver, host| {
            for number in 0..count {
                // No client has this call, so the replies are dropped.
                driver.groups.request(host, 0, u64::MAX, number, Body::Write(entry));
            }
        })
    }

    /// Takes the current disks of the founders for those of the first roster, and starts a new oracle.
    pub(super) fn record_founders(&mut self) {
        self.founders = self.plan.limits.members.clone();
        for at in 0..self.founders.count() {
            self.founders.identify(node_at(at), self.nodes[at].disk_id());
        }
        self.oracle = Oracle::new(self.founders.list(), Store::with_limits(self.plan.sessions));
    }

    /// Checks whether a node leads in a later roster than any node did earlier. Then the change is
    /// done, as for an operator: nodes that are no longer members may be shut down at once. The new
    /// leader may crash at that moment, too. Fails if the new voters still need the removed nodes.
    pub(super) fn notice_leader(&mut self, at: usize) -> Result<(), Violation> {
        let Some(replica) = self.nodes[at].replica() else { return Ok(()) };
        let number = replica.roster_number();
        if number <= self.led || replica.status().leads.is_none() {
            return Ok(());
        }
        let members = &replica.config().members;
        let has_entered = |position: &usize| {
            let node = &self.nodes[usize::from(members.at(*position).0) - 1];
            node.disk.records.durable.promise().roster() >= number
        };
        if !members.is_quorum((0..members.count()).filter(has_entered).collect()) {
            return Err(format!("n{} leads before a quorum has entered roster {number}", at + 1));
        }
        self.led = number;
        self.tally.rosters += 1;
        self.tally.effective(Fault::Change);
        self.plan.known = replica.roster().members.iter().map(|id| usize::from(id.0) - 1).collect();
        let (all, crashes) = (self.random.bool(), self.random.u8(0..4) == 0);
        for node in (0..self.plan.nodes).filter(|at| !self.plan.known.contains(at)) {
            if all || self.random.bool() {
                self.queue.after(0, Event::ShutDown(node));
            }
        }
        if self.converging {
            self.forget_stopped_nodes()?;
        }
        if crashes && !self.converging {
            self.tally.injected(Fault::CrashAtWrite);
            let down_us = self.random.u64(self.plan.fault_for_us.clone());
            self.nodes[at].crash_at_write_us = Some(down_us);
        }
        Ok(())
    }
}
