//! The faults of real nodes that concern their disks, their starts, and the commands of a description.

use std::io;
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;
use quorate_lab::internal::disk::{Effect, stall_syncs};

use super::state::Until;
use super::{NodeEvent, Nodes};
use crate::faults::kinds::disk::{CORRUPT, ERROR};
use crate::faults::{Command, CommandEffect, Controls, CrashRequest, Kind, Target};
use crate::lock::lock;
use crate::stdio;

impl Controls for Nodes {
    fn is_starting(&self) -> bool {
        self.has_slow_start()
    }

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

    fn terminate(&self, node: NodeId) -> bool {
        self.start_stop(node)
    }

    fn have_terminated(&self, nodes: &[NodeId]) -> bool {
        self.finish_stops(nodes)
    }

    fn await_termination(&self, nodes: &[NodeId]) {
        self.stop_in_order(nodes);
    }

    fn set_sync_time(&self, node: NodeId, time: Duration) {
        if let Some(disk) = self.disk(node) {
            disk.set_sync_time(time);
        }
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

    fn needs_restart(&self, kind: Kind) -> bool {
        self.system.features().own_faults.is_some_and(|faults| faults.needs_restart(kind))
    }

    fn set_exclusive(&self, is_exclusive: bool) {
        self.suspend_watches(is_exclusive);
    }

    fn run_command(&self, kind: Kind, command: Command, node: NodeId) -> io::Result<bool> {
        if self.is_frozen() {
            return Ok(false);
        }
        let started = Instant::now();
        let had_crashed = self.crashed_node().is_some();
        let features = self.system.features();
        let run = || match features.own_faults {
            Some(faults) => faults.run_fault(kind, command, node),
            None => Err(format!("the system has no fault {kind}")),
        };
        let mut result = run();
        if result.is_err()
            && command == Command::Heal
            && let Some(crashed) = self.crashed_node()
        {
            // The command may need that node.
            if self.restart_after_crash(crashed)? {
                result = run();
            } else if had_crashed {
                // The final checks report its exit.
                return Ok(false);
            }
        }
        let Err(why) = result else { return Ok(true) };
        self.note(why.clone());
        if command == Command::Heal || self.needs_restart(kind) || features.is_already_running {
            self.report(NodeEvent::CommandFailed { started, error: why.clone() });
            return Err(io::Error::other(why));
        }
        if lock(&self.failed_kinds).insert(kind) {
            stdio::print_error(format_args!("checker: {why}"));
        }
        Ok(false)
    }

    fn command_effect(&self, kind: Kind, node: NodeId) -> CommandEffect {
        let faults = self.system.features().own_faults;
        faults.map_or(CommandEffect::Seen, |faults| faults.effect(kind, node))
    }

    fn serves(&self, node: NodeId) -> bool {
        self.is_frozen() || self.is_ready(node)
    }
}
