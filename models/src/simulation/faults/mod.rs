//! The nemesis: draws faults, injects them, ends them.

pub mod members;

use crate::simulation::plan::Fault;
use crate::simulation::world::World;
use crate::simulation::world::checks::Violation;
use crate::simulation::world::network::Active;
use crate::simulation::world::queue::Event;
use node::protocol::Replica;

impl World {
    /// Injects a fault, and schedules its end and the next fault.
    pub(crate) fn inject_next(&mut self) -> Result<(), Violation> {
        let next = self.random.u64(self.plan.fault_every_us.clone());
        self.queue.after(next, Event::NextFault);
        let total: u32 = self.plan.faults.iter().map(|(_, weight)| weight).sum();
        if total == 0 {
            return Ok(());
        }
        let mut ticket = self.random.u32(0..total);
        let drawn = self.plan.faults.iter().find(|(_, weight)| {
            let hit = ticket < *weight;
            ticket = ticket.saturating_sub(*weight);
            hit
        });
        let fault = drawn.expect("the ticket is below the sum").0;
        let for_us = self.random.u64(self.plan.fault_for_us.clone());
        self.inject(fault, for_us)
    }

    fn inject(&mut self, fault: Fault, for_us: u64) -> Result<(), Violation> {
        let nodes = self.plan.nodes;
        let victim = self.random.usize(0..nodes);
        self.tally.injected(fault);
        self.note(|| format!("nemesis: {} for {for_us} us, n{}", fault.name(), victim + 1));
        match fault {
            Fault::Crash => self.crash_all(&[victim], fault, for_us),
            Fault::CrashAll => self.crash_all(&(0..nodes).collect::<Vec<_>>(), fault, for_us),
            Fault::CrashLeader => {
                let leader = self.leader();
                self.crash_all(leader.as_slice(), fault, for_us)
            }
            Fault::Wipe | Fault::FlipBit => self.damage(victim, fault, for_us),
            Fault::Pause => self.pause(victim, fault, for_us),
            Fault::PauseLeader => match self.leader() {
                Some(leader) => {
                    let deposed_us = 2 * self.plan.election_timeout_us();
                    self.replay_replies(leader, deposed_us + for_us);
                    self.pause(leader, fault, deposed_us + for_us / 2)
                }
                None => Ok(()),
            },
            Fault::CrashAtWrite => {
                self.nodes[victim].crash_at_write_us = Some(for_us);
                Ok(())
            }
            Fault::WipeQuorum => self.shrink_quorum(for_us),
            Fault::Move => self.move_node(victim, for_us),
            Fault::Absence => self.stop_voter(victim),
            Fault::Change => self.draw_members(),
            Fault::Replace => self.replace_disk(victim, for_us),
            Fault::HandOver => {
                let Some(leader) = self.leader() else { return Ok(()) };
                let successor = self.nodes[leader].replica().and_then(Replica::successor);
                if successor.is_some() {
                    self.tally.effective(fault);
                }
                let to = successor.filter(|_| self.random.bool());
                self.take_turn(leader, |driver, host| driver.groups.hand_over(host, 0, to))
            }
            Fault::FailedSync => {
                self.nodes[victim].failing_sync_us = Some(for_us);
                Ok(())
            }
            Fault::StuckDisk
            | Fault::LinkGraph
            | Fault::NarrowLinks
            | Fault::SlowSyncs
            | Fault::StuckSave
            | Fault::Backlog
            | Fault::Restore
            | Fault::FormerFront
            | Fault::SlowSaves
            | Fault::Majority
            | Fault::MoveCluster
            | Fault::FormatAgain
            | Fault::AbandonedFounding
            | Fault::OlderCopy
            | Fault::Return
            | Fault::WriteFlood
            | Fault::ReadFlood
            | Fault::StalledDisks
            | Fault::Reordering
            | Fault::SlowLinks
            | Fault::SlowPeer
            | Fault::Flapping
            | Fault::BrokenLinks
            | Fault::DiskPause
            | Fault::Burst => unreachable!("not drawn in the fault phase"),
            Fault::SlowDisk => {
                self.nodes[victim].slow_disk_until_us = self.queue.now_us() + for_us;
                Ok(())
            }
            Fault::Clock => {
                let percent = self.random.u64(self.plan.clock_percent.clone());
                self.set_clock(victim, fault, percent)
            }
            Fault::SlowLeader => match self.leader() {
                Some(leader) => self.set_clock(leader, fault, self.plan.clock_percent.start),
                None => Ok(()),
            },
            Fault::Loss => self.add_link_fault(fault, Vec::new(), (300, 0), for_us),
            Fault::Delay => self.add_link_fault(fault, Vec::new(), (0, 50_000), for_us),
            Fault::Bandwidth => {
                let id = self.limit_links(fault);
                self.queue.after(for_us, Event::EndFault(id));
                Ok(())
            }
            Fault::Depose => {
                let Some(leader) = self.leader() else { return Ok(()) };
                self.nodes[leader]
                    .clock
                    .set_percent(self.plan.clock_percent.start, self.queue.now_us());
                let deposed_us = for_us + 3 * self.plan.election_timeout_us();
                self.replay_replies(leader, deposed_us);
                // The leader is isolated alone, or with too few other nodes for a quorum.
                let mut side = vec![leader];
                let companions = self.random.usize(0..self.plan.limits.members.quorum());
                let others = (0..nodes).filter(|node| *node != leader);
                side.extend(others.take(companions.saturating_sub(1)));
                self.add_link_fault(fault, self.around(&side), (0, 0), deposed_us)
            }
            Fault::InvertPartition => {
                let Some(leader) = self.leader() else { return Ok(()) };
                let deposed_us = self.plan.election_timeout_us() * self.random.u64(2..5);
                self.replay_replies(leader, deposed_us + for_us);
                self.queue.after(deposed_us, Event::InvertPartition { leader, for_us });
                self.add_link_fault(fault, self.around(&[leader]), (0, 0), deposed_us)
            }
            Fault::Isolate | Fault::Halves | Fault::OneWay | Fault::Chain | Fault::Hub => {
                let cuts = self.shape(fault);
                self.add_link_fault(fault, cuts, (0, 0), for_us)
            }
        }
    }

    /// Limits the rate of all links, until the returned id ends the fault.
    pub(crate) fn limit_links(&mut self, fault: Fault) -> u64 {
        let id = self.ids.next();
        self.links.limit(id, fault, self.plan.bottleneck.expect("only such plans have the fault"));
        id
    }

    /// Delivers old replies to a leader again, while it may be deposed.
    fn replay_replies(&mut self, leader: usize, within_us: u64) {
        for copy in &self.nodes[leader].old_replies {
            let late_us = self.random.u64(0..within_us);
            self.queue.after(late_us, Event::Repeat(leader, Box::new(copy.clone())));
            self.tally.replayed += 1;
        }
    }

    /// The second half of [`Fault::InvertPartition`]: swaps the sides.
    pub(crate) fn invert_partition(&mut self, leader: usize, for_us: u64) -> Result<(), Violation> {
        let mut others: Vec<usize> = (0..self.plan.nodes).filter(|node| *node != leader).collect();
        self.random.shuffle(&mut others);
        others.truncate(self.plan.limits.members.quorum() - 1);
        for &node in others.iter() {
            if self.nodes[node].replica().is_some() {
                self.crash(node)?;
                let down_us = self.random.u64(0..2_000);
                self.queue.after(down_us, Event::Restart(node));
            }
        }
        others.push(leader);
        let for_us = for_us + self.plan.election_timeout_us();
        self.add_link_fault(Fault::InvertPartition, self.around(&others), (0, 0), for_us)?;
        // The first half has been counted already.
        self.links.active.last_mut().expect("just pushed").effective = true;
        Ok(())
    }

    /// All ordered pairs of nodes of which exactly one is in `these`.
    fn around(&self, these: &[usize]) -> Vec<(usize, usize)> {
        let nodes = self.plan.nodes;
        let pairs = (0..nodes * nodes).map(|pair| (pair / nodes, pair % nodes));
        pairs.filter(|(a, b)| these.contains(a) != these.contains(b)).collect()
    }

    /// Draws the ordered pairs of nodes that a partition separates.
    fn shape(&mut self, fault: Fault) -> Vec<(usize, usize)> {
        let mut order: Vec<usize> = (0..self.plan.nodes).collect();
        self.random.shuffle(&mut order);
        let half = self.random.usize(0..=order.len() / 2);
        let random = &mut self.random;
        let mut cut = |a: usize, b: usize| match fault {
            Fault::Isolate => a == 0 || b == 0,
            Fault::Halves => (a < half) != (b < half),
            Fault::OneWay => random.u8(0..4) == 0,
            Fault::Chain => a.abs_diff(b) > 1,
            Fault::Hub => a != 0 && b != 0,
            _ => false,
        };
        let mut cuts = Vec::new();
        for a in 0..order.len() {
            for b in 0..order.len() {
                if a != b && cut(a, b) {
                    cuts.push((order[a], order[b]));
                }
            }
        }
        cuts
    }

    fn add_link_fault(
        &mut self,
        fault: Fault,
        cuts: Vec<(usize, usize)>,
        (loss, delay_us): (u64, u64),
        for_us: u64,
    ) -> Result<(), Violation> {
        let id = self.ids.next();
        self.links.active.push(Active { cuts, loss, delay_us, ..Active::new(id, fault) });
        self.queue.after(for_us, Event::EndFault(id));
        Ok(())
    }

    pub(crate) fn pause(
        &mut self,
        victim: usize,
        fault: Fault,
        for_us: u64,
    ) -> Result<(), Violation> {
        let node = &mut self.nodes[victim];
        node.paused_until_us = self.queue.now_us() + for_us;
        node.unnoticed_pause = Some(fault);
        self.queue.after(for_us, Event::Resume(victim));
        Ok(())
    }

    fn set_clock(&mut self, victim: usize, fault: Fault, percent: u64) -> Result<(), Violation> {
        self.nodes[victim].clock.set_percent(percent, self.queue.now_us());
        self.tally.effective(fault);
        Ok(())
    }

    fn crash_all(&mut self, victims: &[usize], fault: Fault, for_us: u64) -> Result<(), Violation> {
        let mut affected = false;
        for &victim in victims {
            if self.nodes[victim].replica().is_some() {
                affected = true;
                self.crash(victim)?;
                // After a fast restart, the node receives messages from before the crash.
                let for_us = if self.random.bool() { for_us / 16 } else { for_us };
                let spread_us = self.random.u64(0..5_000);
                self.queue.after(for_us + spread_us, Event::Restart(victim));
            }
        }
        if affected {
            self.tally.effective(fault);
        }
        Ok(())
    }

    /// Crashes a node and damages its disk, unless too few other disks would remain for a quorum.
    fn damage(&mut self, victim: usize, fault: Fault, for_us: u64) -> Result<(), Violation> {
        if !self.may_lose_a_disk() || self.nodes[victim].replica().is_none() {
            return Ok(());
        }
        self.crash(victim)?;
        self.never_formed |= !self.has_formed();
        match fault {
            Fault::FlipBit => self.nodes[victim].disk.flip_bit(&mut self.random),
            _ => self.wipe(victim),
        }
        if self.nodes[victim].has_lost_its_disk() {
            self.tally.effective(fault);
        }
        self.queue.after(for_us, Event::Restart(victim));
        Ok(())
    }

    /// Whether a quorum would remain after the loss of another disk.
    fn may_lose_a_disk(&self) -> bool {
        let lost = self.nodes.iter().filter(|node| node.has_lost_its_disk()).count();
        lost < self.plan.nodes - self.plan.limits.members.quorum()
    }

    fn wipe(&mut self, victim: usize) {
        self.nodes[victim].wiped = true;
        self.format(victim, true);
    }

    /// The first half of [`Fault::WipeQuorum`]: crashes nodes until the leader has a bare quorum.
    fn shrink_quorum(&mut self, for_us: u64) -> Result<(), Violation> {
        let Some(leader) = self.leader().filter(|_| self.may_lose_a_disk()) else { return Ok(()) };
        let mut others: Vec<usize> = (0..self.plan.nodes).filter(|node| *node != leader).collect();
        self.random.shuffle(&mut others);
        others.sort_by_key(|node| self.nodes[*node].replica().is_some());
        others.truncate(self.plan.nodes - self.plan.limits.members.quorum() + 1);
        let wiped = others.pop().expect("a quorum has more members than the leader");
        for node in &others {
            if self.nodes[*node].replica().is_some() {
                self.crash(*node)?;
            }
        }
        let wiped_us = self.random.u64(0..2 * self.plan.election_timeout_us());
        self.queue.after(wiped_us, Event::WipeQuorum { down: others, wiped, for_us });
        Ok(())
    }

    /// The second half of [`Fault::WipeQuorum`]: wipes one node of the leader's quorum, and
    /// isolates it with the crashed nodes.
    pub(crate) fn wipe_in_quorum(
        &mut self,
        mut side: Vec<usize>,
        wiped: usize,
        for_us: u64,
    ) -> Result<(), Violation> {
        if self.may_lose_a_disk() && self.nodes[wiped].replica().is_some() {
            self.crash(wiped)?;
            self.never_formed |= !self.has_formed();
            self.wipe(wiped);
            self.tally.effective(Fault::WipeQuorum);
        }
        side.push(wiped);
        side.iter().for_each(|node| self.queue.after(0, Event::Restart(*node)));
        let for_us = for_us + 3 * self.plan.election_timeout_us();
        self.add_link_fault(Fault::WipeQuorum, self.around(&side), (0, 0), for_us)?;
        // The wipe has been counted already.
        self.links.active.last_mut().expect("just pushed").effective = true;
        Ok(())
    }
}
