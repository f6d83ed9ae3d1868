//! What operators do to a cluster. During the faults, nodes get other addresses. After it has converged, the
//! cluster may move to other nodes, be [formatted again](super::restores), or get back removed nodes or an older copy of a directory.

use super::convergence::HEALED_TIMEOUTS_MAX;
use crate::simulation::plan::Fault;
use crate::simulation::world::World;
use crate::simulation::world::checks::Violation;
use crate::simulation::world::datagrams::node_address;
use crate::simulation::world::link::File;
use crate::simulation::world::node::{node_at, position};
use crate::simulation::world::queue::Event;

/// The number of hosts on which a node may run. It is small, so that nodes return to earlier addresses.
const HOSTS: u8 = 3;

impl World {
    /// Returns a correct cluster file with the nodes at these positions.
    pub(crate) fn file_of(&self, positions: impl Iterator<Item = usize>) -> File {
        positions.map(|at| (node_at(at), self.nodes[at].address)).collect()
    }

    /// Moves a node to another address, with its disk. It gets a correct cluster file, and so do some of the
    /// others. The roster keeps the old address.
    pub(crate) fn move_node(&mut self, victim: usize, down_us: u64) -> Result<(), Violation> {
        let to = node_address(victim, self.random.u8(0..HOSTS));
        if to == self.nodes[victim].address {
            return Ok(());
        }
        if self.nodes[victim].replica().is_some() {
            self.crash(victim)?;
            self.queue.after(down_us, Event::Restart(victim));
        }
        self.nodes[victim].address = to;
        let file = self.file_of(0..self.plan.nodes);
        for (at, node) in self.nodes.iter_mut().enumerate() {
            if at == victim || self.random.u8(0..4) == 0 {
                node.file = file.clone();
            }
        }
        self.tally.effective(Fault::Move);
        Ok(())
    }

    /// Draws and runs the last act of a run.
    pub(crate) fn finale(&mut self) -> Result<(), Violation> {
        self.plan.client_timeout_us = 20_000;
        match self.random.u8(0..6) {
            0 => self.move_cluster(),
            1 => self.format_again(),
            2 => self.start_older_copy(),
            3 | 4 => self.revive_removed_nodes(),
            _ => self.restore_twice(),
        }
    }

    /// Adds the nodes that are not members, lets the clients write, and removes all others. No cluster
    /// file is corrected, so the clients must have learnt the new addresses.
    fn move_cluster(&mut self) -> Result<(), Violation> {
        let (old, members) = (self.voter_positions(), self.roster().members);
        let is_spare =
            |at: &usize| self.nodes[*at].is_healthy() && members.position(node_at(*at)).is_none();
        let new: Vec<usize> = (0..self.plan.nodes).filter(is_spare).collect();
        if new.is_empty() || !self.plan.changes_members() {
            return Ok(());
        }
        self.tally.injected(Fault::MoveCluster);
        self.plan.switch_node = 0;
        self.serve(1, HEALED_TIMEOUTS_MAX, false)?;
        let mut all = [&old[..], &new].concat();
        all.sort();
        self.change_to(&all)?;
        self.serve(1, HEALED_TIMEOUTS_MAX, false)?;
        self.change_to(&new)?;
        old.into_iter().try_for_each(|at| self.shut_down(at))?;
        self.forget_stopped_nodes()?;
        self.tally.effective(Fault::MoveCluster);
        self.serve(1, HEALED_TIMEOUTS_MAX, false).map(|_| ())
    }

    /// Starts the nodes that were removed and shut down, as a reboot of their hosts would. They know only
    /// earlier rosters. Then starts new clients, whose cluster file names all nodes.
    fn revive_removed_nodes(&mut self) -> Result<(), Violation> {
        let removed: Vec<usize> = (0..self.plan.nodes).filter(|at| self.nodes[*at].gone).collect();
        if removed.is_empty() {
            return Ok(());
        }
        self.tally.injected(Fault::Return);
        self.tally.effective(Fault::Return);
        // After a restart, the members no longer reply to the removed nodes.
        let members: Vec<usize> = self.roster().members.iter().map(position).collect();
        for at in 0..self.plan.nodes {
            if self.nodes[at].is_up() {
                self.crash(at)?;
            }
        }
        members.into_iter().try_for_each(|at| self.restart(at))?;
        self.forget_stopped_nodes()?;
        self.serve(1, 2 * HEALED_TIMEOUTS_MAX, false)?;
        removed.into_iter().for_each(|at| self.nodes[at].gone = false);
        (0..self.plan.nodes).try_for_each(|at| self.restart(at))?;
        let file = self.file_of(0..self.plan.nodes);
        for _ in 0..3 {
            let now_us = self.queue.now_us();
            for client in &mut self.clients {
                self.history.extend(client.restart(Some(&file), now_us, &mut self.ids));
            }
            (self.plan.known, self.plan.switch_node) = ((0..self.plan.nodes).collect(), 1_000);
            self.forget_stopped_nodes()?;
            self.serve(1, 2 * HEALED_TIMEOUTS_MAX, false)?;
        }
        Ok(())
    }

    /// Requests changes until exactly `voters` are the members.
    fn change_to(&mut self, voters: &[usize]) -> Result<(), Violation> {
        for _ in 0..4 * HEALED_TIMEOUTS_MAX {
            let members = self.roster().members;
            let is_done = members.iter().map(position).eq(voters.iter().copied())
                && (0..members.count()).all(|at| members.votes(at));
            if is_done && !self.may_change() {
                return Ok(());
            }
            self.change_members(voters.to_vec(), 0)?;
            self.run_until(self.queue.now_us() + self.plan.deadline_unit_us())?;
        }
        Err(self.describe(&format!("the members do not change to {voters:?}, counted from 0")))
    }

    /// Starts a copy of a data directory from before the last start of its node. The members that have seen
    /// that start reply late. The copy may vote until then, but not afterwards.
    fn start_older_copy(&mut self) -> Result<(), Violation> {
        let mut others = self.voter_positions();
        self.random.shuffle(&mut others);
        let is_complete = others.len() == self.roster().members.count();
        let Some(victim) = others.pop().filter(|_| others.len() >= 2 && is_complete) else {
            return Ok(());
        };
        self.tally.injected(Fault::OlderCopy);
        self.check_history()?;
        let unaware = others.split_off(others.len().div_ceil(2));
        unaware.iter().chain([&victim]).try_for_each(|at| self.crash(*at))?;
        let disk = self.nodes[victim].disk.clone();
        if disk.identity.record.next != disk.identity.record.version {
            // The copy would have the same next version as the original.
            return Ok(());
        }
        self.restart_and_admit(&[victim])?;
        self.crash(victim)?;
        self.restart_and_admit(&unaware)?;
        self.note(|| format!("nemesis: starts an older copy of n{}", victim + 1));
        // No protocol is safe while the copy votes, so only its fate is checked.
        self.nodes.iter_mut().for_each(|node| node.is_former = true);
        self.nodes[victim].disk = disk;
        let late_us = self.random.u64(0..4 * self.plan.deadline_unit_us());
        others.iter().try_for_each(|at| self.pause(*at, Fault::OlderCopy, late_us))?;
        self.restart(victim)?;
        let patience_us = HEALED_TIMEOUTS_MAX * self.plan.deadline_unit_us();
        self.run_until(self.queue.now_us() + late_us + patience_us)?;
        match self.nodes[victim].takes_part() {
            true => Err(format!(
                "an older copy of n{} votes, although the nodes {others:?}, counted from 0, know the original",
                victim + 1
            )),
            false => Ok(()),
        }
    }

    fn restart_and_admit(&mut self, nodes: &[usize]) -> Result<(), Violation> {
        nodes.iter().try_for_each(|at| self.restart(*at))?;
        self.wait(HEALED_TIMEOUTS_MAX, |world| {
            let waits = nodes.iter().any(|at| !world.nodes[*at].takes_part());
            waits.then_some("a node does not take part, although half of the others run")
        })
    }
}
