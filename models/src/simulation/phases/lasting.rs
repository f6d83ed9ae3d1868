//! Faults that a majority must tolerate forever: links stay cut or narrow, and disks are stuck or stay slow. One
//! voter always reaches a majority whose disks work, so clients must get replies.

use super::convergence::{FAIL_BACK_TIMEOUTS, HEALED_TIMEOUTS_MAX};
use crate::simulation::plan::Fault;
use crate::simulation::world::World;
use crate::simulation::world::checks::Violation;
use crate::simulation::world::node::Node;
use crate::simulation::world::queue::Event;
use node::protocol::{Index, Replica};

/// The longest acceptable operation while some faults last, in election timeouts.
const LASTING_TIMEOUTS_MAX: u64 = 15;
/// The time in which fast clients fill a small log, in election timeouts.
const FILL_TIMEOUTS: u64 = 8;
/// The largest acceptable number of syncs, one after another, until a write is decided. An election
/// takes four, each may wait for an earlier one, and the first ones show that the disks are slow.
const SYNCS_MAX: u64 = 16;
/// The number of syncs after which a replica must know that its disk is slow, and not stuck.
const SYNCS_UNTIL_KNOWN: u64 = 8;
/// The largest acceptable number of snapshots, saved one after another, until a replica has caught up.
const SAVES_MAX: u64 = 4;

/// A lasting fault of a disk or of a thread.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Ailment {
    /// The disk completes no write and no snapshot.
    Stuck,
    /// The disk completes no snapshot.
    StuckSave,
    /// The thread for costly entries completes none.
    StuckApplier,
    /// Each sync of the log takes this number of microseconds.
    SlowSyncs(u64),
    /// Each snapshot takes this number of microseconds.
    SlowSaves(u64),
}

impl Ailment {
    /// Whether `event` of the disk's node waits until the disk is repaired.
    pub fn holds_back(self, event: &Event) -> bool {
        matches!(
            (self, event),
            (Ailment::Stuck, Event::Synced { .. } | Event::Recorded { .. })
                | (Ailment::Stuck | Ailment::StuckSave, Event::Saved { .. })
                | (Ailment::StuckApplier, Event::Applied { .. })
        )
    }
}

impl World {
    /// Injects faults that a majority must tolerate forever, and checks that clients still get replies.
    pub(crate) fn tolerate_lasting_faults(&mut self) -> Result<(), Violation> {
        // A new cluster accepts requests only after all its nodes have met.
        self.wait(HEALED_TIMEOUTS_MAX, |world| {
            (!world.has_formed()).then_some("a node does not know all others")
        })?;
        if self.plan.changes_members() {
            self.serve(1, HEALED_TIMEOUTS_MAX, false)?;
            if self.may_change() {
                // An unfinished change could still replace the majority that these faults must leave.
                return Ok(());
            }
        }
        let voters = self.voter_positions();
        let has_spare = voters.len() > self.roster().members.quorum();
        let drawn = self.random.choice(&voters).copied();
        let victim = self.leader().filter(|_| self.random.bool()).or(drawn).filter(|_| has_spare);
        let mut timeouts = if self.plan.changes_members() { 4 } else { 1 };
        if self.plan.bottleneck.is_some() && self.random.u8(0..4) > 0 {
            return self.tolerate_narrow_links(victim);
        }
        match (self.random.u8(0..12), victim) {
            (0, _) => return self.tolerate_slow_syncs(&voters, has_spare),
            (1, Some(victim)) => return self.tolerate_slow_saves(victim),
            (8, Some(_)) if self.is_at_level_2() => return self.tolerate_backlog(&voters),
            (2..4, Some(victim)) => {
                self.afflict(victim, Fault::StuckSave, Ailment::StuckSave);
                (self.plan.think_us, timeouts) = (0..4_000, FILL_TIMEOUTS);
            }
            (4..8, Some(victim)) => {
                self.afflict(victim, Fault::StuckDisk, Ailment::Stuck);
                self.tally.effective(Fault::StuckDisk);
            }
            _ => {}
        }
        if self.random.bool() {
            self.cut_links(&voters);
        }
        self.tally.lasting_faults_us_max = self.serve(timeouts, LASTING_TIMEOUTS_MAX, false)?;
        self.check_named_leaders()?;
        let has_stuck_save = |node: &&Node| matches!(node.ailment, Some(Ailment::StuckSave));
        if self.nodes.iter().filter(has_stuck_save).filter_map(Node::replica).any(Replica::is_full)
        {
            self.tally.effective(Fault::StuckSave);
        }
        Ok(())
    }

    /// A member that names a leader lets its clients trust its state, so it must receive the decisions.
    pub(crate) fn check_named_leaders(&mut self) -> Result<(), Violation> {
        let decided = Index(self.decided_count());
        self.wait(LASTING_TIMEOUTS_MAX, |world| {
            let is_stale = |replica: &Replica<_>| {
                replica.heard_leader().is_some() && replica.status().decided < decided
            };
            world
                .members()
                .any(is_stale)
                .then_some("a member names a leader, but does not receive its decisions")
        })
    }

    /// Limits the rate of all links. Meanwhile, `victim` misses some writes, and must catch up.
    fn tolerate_narrow_links(&mut self, victim: Option<usize>) -> Result<(), Violation> {
        self.tally.injected(Fault::NarrowLinks);
        self.note(|| "nemesis: limits the rate of all links".to_string());
        self.limit_links(Fault::NarrowLinks);
        self.tally.lasting_faults_us_max = self.serve(4, LASTING_TIMEOUTS_MAX, false)?;

        let Some(victim) = victim else { return Ok(()) };
        self.crash(victim)?;
        self.serve(2, LASTING_TIMEOUTS_MAX, false)?;
        self.restart(victim)?;
        self.serve(2, LASTING_TIMEOUTS_MAX, false)?;
        let decided = Index(self.decided_count());
        self.wait(LASTING_TIMEOUTS_MAX, |world| {
            let lags = |replica: &Replica<_>| replica.status().applied < decided;
            let replica = world.nodes[victim].replica();
            replica.is_some_and(lags).then_some("a replica has not caught up over narrow links")
        })
    }

    /// Lets the preferred voter return with entries that it cannot apply, and then restarts the leader.
    fn tolerate_backlog(&mut self, voters: &[usize]) -> Result<(), Violation> {
        let preferred = voters.iter().max_by_key(|at| self.plan.priorities[**at]);
        let victim = *preferred.expect("a roster has a voter");
        self.crash(victim)?;
        self.serve(2, LASTING_TIMEOUTS_MAX, false)?;
        self.afflict(victim, Fault::Backlog, Ailment::StuckApplier);
        self.restart(victim)?;
        self.serve(2 * FAIL_BACK_TIMEOUTS, LASTING_TIMEOUTS_MAX, false)?;
        if self.nodes[victim].replica().is_some_and(Replica::has_backlog) {
            self.tally.effective(Fault::Backlog);
        }
        if let Some(leader) = self.leader() {
            self.crash(leader)?;
            self.restart(leader)?;
        }
        self.serve(2, LASTING_TIMEOUTS_MAX, false).map(drop)
    }

    /// Ends the lasting faults of disks, and waits for what slow ones have started.
    pub(crate) fn repair_disks(&mut self) -> Result<(), Violation> {
        let started_us = |node: &mut Node| match node.ailment.take() {
            Some(Ailment::SlowSyncs(sync_us)) => 2 * sync_us,
            Some(Ailment::SlowSaves(save_us)) => save_us,
            Some(Ailment::Stuck | Ailment::StuckSave | Ailment::StuckApplier) | None => 0,
        };
        let started_us = self.nodes.iter_mut().map(started_us).max().unwrap_or_default();
        self.run_until(self.queue.now_us() + started_us)
    }

    /// Slows down some or all disks, and crashes the leader. Writes must be decided, if slowly. A single
    /// client may wait longer, because a leader with small limits takes few writes for each sync.
    fn tolerate_slow_syncs(&mut self, voters: &[usize], has_spare: bool) -> Result<(), Violation> {
        let (unit_us, timeouts) = (self.plan.deadline_unit_us(), self.random.u64(1..12));
        let all = self.random.bool();
        for at in voters {
            if all || self.random.bool() {
                let sync_us = self.random.u64(timeouts * unit_us / 2..=timeouts * unit_us);
                self.afflict(*at, Fault::SlowSyncs, Ailment::SlowSyncs(sync_us));
                self.tally.effective(Fault::SlowSyncs);
            }
        }
        if let Some(leader) = self.leader() {
            self.crash(leader)?;
            if !has_spare {
                self.restart(leader)?;
            }
        }
        self.continue_clients(u64::MAX);
        // Admission takes syncs of identity files, which show a replica nothing about its disk.
        self.wait(LASTING_TIMEOUTS_MAX + SYNCS_MAX * timeouts, |world| {
            let waits = |at: &usize| world.nodes[*at].is_up() && !world.nodes[*at].takes_part();
            voters.iter().any(waits).then_some("slow disks have not admitted a node")
        })?;
        let known_us = self.queue.now_us() + SYNCS_UNTIL_KNOWN * timeouts * unit_us;
        for _ in 0..3 {
            let decided = self.decided_count();
            self.wait(LASTING_TIMEOUTS_MAX + SYNCS_MAX * timeouts, |world| {
                (world.decided_count() == decided).then_some("slow disks have decided no write")
            })?;
        }
        self.run_until(known_us)?;
        // A disk near the limit learns only when a write first waits for two syncs, which may be late.
        for stalls in 0.. {
            if !self.stalls_within(timeouts * unit_us)? {
                break;
            }
            if stalls == voters.len() {
                return Err(self.describe("a disk that is only slow still counts as stalled"));
            }
            self.run_until(self.queue.now_us() + 2 * timeouts * unit_us)?;
        }
        self.continue_clients(0);
        Ok(())
    }

    /// Runs until a replica with a slow disk is not connected, at most for `for_us`. Returns whether one is not.
    fn stalls_within(&mut self, for_us: u64) -> Result<bool, Violation> {
        let until_us = self.queue.now_us() + for_us;
        while self.queue.now_us() < until_us {
            self.run_until(self.queue.now_us() + self.plan.tick_us)?;
            let is_slow = |node: &&Node| node.ailment.is_some();
            let mut slow = self.nodes.iter().filter(is_slow).filter_map(Node::replica);
            if slow.any(|replica| !replica.status().connected) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Slows down the snapshots of `victim`, so that it falls behind fast clients and needs a copy. The
    /// copy must end while they write.
    fn tolerate_slow_saves(&mut self, victim: usize) -> Result<(), Violation> {
        let timeouts = self.random.u64(4..16);
        let save_us = timeouts * self.plan.deadline_unit_us();
        self.afflict(victim, Fault::SlowSaves, Ailment::SlowSaves(save_us));
        self.plan.think_us = 0..4_000;
        self.continue_clients(u64::MAX);
        self.run_until(self.queue.now_us() + FILL_TIMEOUTS * self.plan.deadline_unit_us())?;
        let (decided, installed) = (Index(self.decided_count()), self.tally.snapshots_installed);
        self.wait(LASTING_TIMEOUTS_MAX + SAVES_MAX * timeouts, |world| {
            let lags = |replica: &Replica<_>| replica.status().applied < decided;
            world.nodes[victim].replica().is_some_and(lags).then_some("a copy has not ended")
        })?;
        if self.tally.snapshots_installed > installed {
            self.tally.effective(Fault::SlowSaves);
        }
        self.continue_clients(0);
        Ok(())
    }

    fn afflict(&mut self, at: usize, fault: Fault, ailment: Ailment) {
        self.nodes[at].ailment = Some(ailment);
        self.tally.injected(fault);
        self.note(|| format!("nemesis: the disk of n{} is {ailment:?}", at + 1));
    }

    /// Cuts some links, each in one direction, if that leaves a hub among `voters`.
    fn cut_links(&mut self, voters: &[usize]) {
        let (nodes, tenths) = (self.plan.nodes, self.random.u8(1..5));
        for _ in 0..20 {
            let all = (0..nodes * nodes).map(|pair| (pair / nodes, pair % nodes));
            let cuts: Vec<_> =
                all.filter(|(a, b)| a != b).filter(|_| self.random.u8(0..10) < tenths).collect();
            if self.has_hub(voters, &cuts) {
                self.note(|| {
                    format!("nemesis: cuts the links {cuts:?}, with nodes counted from 0")
                });
                return self.cut(Fault::LinkGraph, |a, b| cuts.contains(&(a, b)));
            }
        }
    }

    /// Whether one of `voters` with a healthy disk reaches a majority of such voters in both directions.
    fn has_hub(&self, voters: &[usize], cuts: &[(usize, usize)]) -> bool {
        let healthy = || voters.iter().filter(|at| self.nodes[**at].ailment.is_none());
        let linked = |a: usize, b: usize| !cuts.contains(&(a, b)) && !cuts.contains(&(b, a));
        let quorum = self.roster().members.quorum();
        healthy().any(|hub| healthy().filter(|at| linked(*hub, **at)).count() >= quorum)
    }

    /// The positions of the voters of the latest roster that are running and have their disks.
    pub(crate) fn voter_positions(&self) -> Vec<usize> {
        let members = self.roster().members;
        let votes = |node| members.position(node).is_some_and(|at| members.votes(at));
        let nodes = self.members().map(|replica| replica.config().node);
        nodes.filter(|node| votes(*node)).map(|node| usize::from(node.0) - 1).collect()
    }
}
