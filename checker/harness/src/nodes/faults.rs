//! The faults that the nemesis injects into nodes. Frozen nodes ignore them.

use std::fs::File;
use std::io;
use std::process::Child;
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;
use quorate_lab::internal::PowerSwitch;
use quorate_scheduler::guest;
use rustix::process::Signal;

use super::change::{Change, Means, Phase};
use super::clocks::Clock;
use super::crash_points::CALL_TIMEOUT_MIN;
use super::state::Until;
use super::{Node, Nodes, POLL_INTERVAL, files};
use crate::disk::{self, DiskFault};
use crate::faults::kinds::disk::FULL;
use crate::lock::lock;
use crate::stdio::located;
use crate::{faults, sandbox};

/// How long to wait for the first reading of a new node's clock before the clock is set.
const FIRST_READING_TIMEOUT: Duration = Duration::from_secs(1);

/// How long a node that has just been started may take to have a process.
const FIRST_PROCESS_TIMEOUT: Duration = Duration::from_secs(10);

impl faults::Cluster for &Nodes {
    fn kill(&mut self, id: NodeId) -> io::Result<()> {
        self.check(Nodes::kill(self, id), id)
    }

    fn arm_power_loss(&mut self, ids: &[NodeId]) {
        disk::stop_before_sync(self.disks(ids).into_iter(), CALL_TIMEOUT_MIN);
        lock(&self.crashes).is_aimed = true;
    }

    /// Unless a moment was chosen, kills the nodes between a write and its sync.
    fn lose_power(&mut self, ids: &[NodeId]) -> io::Result<usize> {
        if !lock(&self.crashes).is_aimed {
            self.arm_power_loss(ids);
        }
        self.lose_power_now(ids)
    }

    fn start_disk_fault(&mut self, id: NodeId, fault: DiskFault) -> io::Result<()> {
        let no_disk = || io::Error::other(format!("node {} has no disk", id.0));
        let disk = self.disk(id).ok_or_else(no_disk)?;
        disk.start(fault);
        Ok(())
    }

    fn disk_affected(&mut self, id: NodeId, fault: DiskFault) -> u64 {
        self.disk(id).and_then(|disk| disk.affected(fault)).unwrap_or(0)
    }

    fn heal_disk_fault(&mut self, id: NodeId, fault: DiskFault) {
        // In one transition, or `Nodes::ended` could see neither the full disk nor the failure.
        self.transition(id, |state| {
            let affected = self.disk(id).map_or(0, |disk| disk.heal_counted(fault));
            if fault == DiskFault::Full && affected > 0 {
                self.fail_disk(id, state, FULL, Until::NextProcess);
            }
        });
    }

    fn restart(&mut self, id: NodeId) -> io::Result<()> {
        self.start(id).map_err(|error| io::Error::other(error.to_string()))
    }

    fn exhaust_memory(&mut self, id: NodeId) -> io::Result<()> {
        let kill = |node: &mut Node| {
            if self.is_frozen() {
                return None;
            }
            // A node that has ended is a crash, which this fault must not hide.
            let is_killed = sandbox::kill_largest(node.live_child()?);
            if is_killed {
                node.state.exhaust_memory();
            }
            Some(is_killed)
        };
        let deadline = Instant::now() + FIRST_PROCESS_TIMEOUT;
        loop {
            match self.with_node(id, kill) {
                Some(false) if Instant::now() < deadline => std::thread::sleep(POLL_INTERVAL),
                is_killed => return self.check(is_killed == Some(true), id),
            }
        }
    }

    fn start_change(&mut self, id: NodeId, removes: bool) -> io::Result<bool> {
        if self.changing().is_some() || self.is_frozen() {
            return Ok(false);
        }
        let log = self.dir.join("members.log");
        let log = File::options().create(true).append(true).open(&log).map_err(located(&log))?;
        let members = self.members()?;
        let means = match members.calls(id) {
            Some(calls) => Means::Calls(calls),
            None => Means::Commands(members.commands(id)?.into()),
        };
        let change = Change::start(id, means, removes, log)?;
        *lock(&self.change) = Some(change);
        Ok(true)
    }

    fn changing(&self) -> Option<NodeId> {
        Nodes::changing(self)
    }

    fn discard_disk(&mut self) {
        if let Some(change) = &*lock(&self.change) {
            *lock(&change.phase) = Phase::Discarded;
        }
    }

    fn pause(&mut self, id: NodeId) -> io::Result<()> {
        self.check(self.with_node(id, |node| self.signal(id, node, Signal::STOP)), id)
    }

    fn resume(&mut self, id: NodeId) -> io::Result<()> {
        self.check(Nodes::resume(self, id), id)
    }

    fn set_clock(&mut self, id: NodeId, percent: u32, jump_ms: u32) -> io::Result<()> {
        if guest::is_scheduled() {
            guest::set_clock_rate(
                self.host_number(id),
                percent,
                Duration::from_millis(jump_ms.into()),
            );
            return Ok(());
        }
        // Only a reading from before the change can prove that the clock has changed. A node that
        // has just started has not reported its time yet.
        let deadline = Instant::now() + FIRST_READING_TIMEOUT;
        let is_unread =
            || self.with_node(id, |node| node.clock.as_ref().is_some_and(Clock::is_unread));
        // Do not wait for a node that does not run: no other thread starts it.
        let may_show = || self.process(id).is_some() && is_unread();
        while self.status(id).is_none() && may_show() && Instant::now() < deadline {
            std::thread::sleep(POLL_INTERVAL);
        }
        let set = self.with_node(id, |node| {
            let clock = node.clock.as_mut().expect("clocks can be set");
            clock.set(percent, Duration::from_millis(jump_ms.into()))
        });
        set.map_err(located(&files::clock(&self.dir, id)))
    }

    fn set_time(&mut self, id: NodeId, offset_ms: i64) -> io::Result<u64> {
        if self.system.host(id).is_none() && !guest::is_scheduled() {
            return Err(io::Error::other("the time of day can be set only in a sandbox"));
        }
        self.with_node(id, |node| {
            let Some(child) = &node.child else { return Ok(0) };
            if self.is_frozen() {
                return Ok(0);
            }
            if guest::is_scheduled() {
                guest::set_time_of_day(self.host_number(id), offset_ms);
                return Ok(1);
            }
            sandbox::set_time(child, offset_ms)
        })
    }

    fn clock_is_off(&mut self, id: NodeId) -> bool {
        // No program can evade the clock of a scheduler.
        if guest::is_scheduled() {
            return self.process(id).is_some();
        }
        self.status(id).is_some()
            && self.with_node(id, |node| node.clock.as_ref().is_some_and(Clock::is_off))
    }

    fn leader(&mut self, step: usize) -> Option<NodeId> {
        // The groups take turns.
        Nodes::leader(self, (step % self.system.groups().len()) as u64)
    }

    fn controls(&self) -> Option<&dyn faults::Controls> {
        Some(*self)
    }
}

impl Nodes {
    /// Kills nodes, and cuts the power of their disks. Returns the number of those that have lost writes.
    #[doc(hidden)]
    pub fn lose_power_now(&self, ids: &[NodeId]) -> io::Result<usize> {
        let is_aimed = std::mem::take(&mut lock(&self.crashes).is_aimed);
        if !self.is_frozen() {
            for id in ids {
                self.set_power(*id, false);
            }
        }
        let taken: Vec<Child> = ids.iter().filter_map(|id| self.take(*id)).collect();
        if self.is_frozen() {
            return Ok(0);
        }
        // A process that is blocked in a FUSE call dies only when the call returns, but runs no more code
        // after SIGKILL.
        for node in &taken {
            sandbox::signal(node, Signal::KILL);
        }
        let cut = ids.iter().filter_map(|id| Some(self.cut_power(*id, self.disk(*id)?, is_aimed)));
        let are_lossy = cut.collect::<io::Result<Vec<bool>>>()?;
        for child in taken {
            self.end(child);
        }
        Ok(are_lossy.into_iter().filter(|is_lossy| *is_lossy).count())
    }

    /// Lets all further power losses silence their hosts.
    #[doc(hidden)]
    pub fn set_power_switch(&mut self, switch: PowerSwitch) {
        self.power_switch = Some(switch);
    }

    pub(super) fn set_power(&self, id: NodeId, has_power: bool) {
        if let Some(switch) = &self.power_switch {
            switch.set(sandbox::address(self.host_number(id)), has_power);
        }
    }

    /// Fails if a fault did not affect the node `id`, unless the cluster is frozen.
    fn check(&self, is_affected: bool, id: NodeId) -> io::Result<()> {
        if is_affected || self.is_frozen() {
            return Ok(());
        }
        Err(io::Error::new(io::ErrorKind::NotConnected, format!("node {} does not run", id.0)))
    }
}
