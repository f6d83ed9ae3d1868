//! Faults of the disks of nodes, and losses of power.

use std::io;
use std::process::Child;
use std::time::Duration;

use quorate_client::wire::NodeId;
use rustix::process::Signal;

use crate::disk::{self, DiskFault, Effect, stall_syncs};
use crate::faults::kinds::disk::{CORRUPT, ERROR, FULL};
use crate::faults::{CrashRequest, Disks, Target};
use crate::lock::lock;
use crate::nodes::Nodes;
use crate::nodes::crash_points::CALL_TIMEOUT_MIN;
use crate::nodes::state::Until;
use crate::proxy::PowerSwitch;
use crate::sandbox;

impl Disks for &Nodes {
    fn stop_at_call(&self, nodes: &[NodeId], request: CrashRequest) {
        self.hit_call(nodes, request, Effect::Stop);
    }

    fn stall_syncs(&self, nodes: &[NodeId], timeout: Duration, grace: Duration) {
        stall_syncs(&self.disks(nodes), timeout, grace);
        lock(&self.crashes).is_aimed = true;
    }

    fn stop_in_recovery(&self, nodes: &[NodeId], request: CrashRequest) -> io::Result<bool> {
        self.hit_recovery(nodes, request)
    }

    /// Unless a moment was chosen, kills the nodes between a write and its sync.
    fn lose_power(&mut self, ids: &[NodeId]) -> io::Result<usize> {
        if !lock(&self.crashes).is_aimed {
            disk::stop_before_sync(self.disks(ids).into_iter(), CALL_TIMEOUT_MIN);
            lock(&self.crashes).is_aimed = true;
        }
        self.lose_power_now(ids)
    }

    fn start_disk_fault(&mut self, id: NodeId, fault: DiskFault) -> io::Result<()> {
        let no_disk = || io::Error::other(format!("node {} has no disk", id.0));
        let disk = self.disk(id).ok_or_else(no_disk)?;
        disk.start(fault);
        Ok(())
    }

    fn set_sync_time(&self, node: NodeId, time: Duration) {
        if let Some(disk) = self.disk(node) {
            disk.set_sync_time(time);
        }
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

    fn fail_call(&self, nodes: &[NodeId], request: CrashRequest) -> u64 {
        for &id in nodes {
            self.transition(id, |state| state.expect_failed_call(true));
        }
        let failed = self.hit_call(nodes, request, Effect::Fail);
        for &(id, _) in &failed {
            self.transition(id, |state| {
                self.fail_disk(id, state, ERROR, Until::LaterProcessServes)
            });
        }
        for &id in nodes {
            self.transition(id, |state| state.expect_failed_call(false));
        }
        failed.len() as u64
    }

    fn may_damage(&self, node: NodeId) -> bool {
        let mut damaged = self.ids();
        damaged.retain(|id| self.state(*id).has_damaged_file());
        damaged.contains(&node) || damaged.len() < Target::Minority.of(self.ids().len())
    }

    fn damage(&self, node: NodeId) -> io::Result<bool> {
        if !self.may_damage(node) || self.is_frozen() {
            return Ok(false);
        }
        let Some(disk) = self.disk(node) else { return Ok(false) };
        let Some(what) = disk.damage()? else { return Ok(false) };
        self.transition(node, |state| self.fail_disk(node, state, CORRUPT, Until::EndOfRun));
        self.note(format!("{CORRUPT} of n{}: {what}", node.0));
        Ok(true)
    }
}

impl Nodes {
    /// Kills nodes, and cuts the power of their disks. Returns the number of those that have lost writes.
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
    pub fn set_power_switch(&mut self, switch: PowerSwitch) {
        self.power_switch = Some(switch);
    }

    pub(in crate::nodes) fn set_power(&self, id: NodeId, has_power: bool) {
        if let Some(switch) = &self.power_switch {
            switch.set(sandbox::address(self.host_number(id)), has_power);
        }
    }
}
