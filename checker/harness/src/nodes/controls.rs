//! The faults of real nodes that concern their disks, their starts, and the commands of a description.

use std::io;

use quorate_client::wire::NodeId;
use quorate_lab::internal::disk::Effect;

use super::wounds::Lasts;
use super::{Nodes, System};
use crate::faults::kinds::disk::{CORRUPT, ERROR};
use crate::faults::{Command, Controls, Kind, Shot, Target};
use crate::lock::lock;
use crate::stdio;

impl<S: System + ?Sized> Controls for Nodes<S> {
    fn is_starting(&self) -> bool {
        self.has_slow_start()
    }

    fn stop_at_call(&self, nodes: &[NodeId], shot: Shot) {
        self.strike(nodes, shot, Effect::Stop);
    }

    fn stop_in_recovery(&self, nodes: &[NodeId], shot: Shot) -> io::Result<bool> {
        self.strike_recovery(nodes, shot)
    }

    fn fail_call(&self, nodes: &[NodeId], shot: Shot) -> u64 {
        // The node may end before the checker sees that the call has failed.
        nodes.iter().for_each(|id| self.wound(*id, ERROR, Lasts::Process));
        let failed = self.strike(nodes, shot, Effect::Fail);
        for (id, caught) in &failed {
            let drops_data = caught.class.starts_with("sync ");
            self.wound(*id, ERROR, if drops_data { Lasts::Run } else { Lasts::Recovery });
        }
        failed.len() as u64
    }

    fn may_damage(&self, node: NodeId) -> bool {
        let damaged = lock(&self.damaged);
        damaged.contains(&node) || damaged.len() < Target::Minority.of(self.ids().len())
    }

    fn damage(&self, node: NodeId) -> io::Result<bool> {
        let disk = self.disk(node).filter(|_| self.may_damage(node) && !self.is_frozen());
        let Some(what) = disk.map(|disk| disk.damage()).transpose()?.flatten() else {
            return Ok(false);
        };
        lock(&self.damaged).insert(node);
        self.wound(node, CORRUPT, Lasts::Run);
        self.note(format!("{CORRUPT} of n{}: {what}", node.0));
        Ok(true)
    }

    fn needs_restart(&self, kind: Kind) -> bool {
        self.system.fault_needs_restart(kind)
    }

    fn run_command(&self, kind: Kind, command: Command, node: NodeId) -> io::Result<bool> {
        if self.is_frozen() {
            return Ok(false);
        }
        let Err(why) = self.system.run_fault(kind, command, node) else { return Ok(true) };
        self.note(why.clone());
        if command == Command::Heal || self.needs_restart(kind) {
            lock(&self.failed_command).get_or_insert(why.clone());
            return Err(io::Error::other(why));
        }
        if lock(&self.failed_kinds).insert(kind) {
            stdio::print_error(format_args!("checker: {why}"));
        }
        Ok(false)
    }

    fn serves(&self, node: NodeId) -> bool {
        self.is_frozen() || self.is_ready(node)
    }
}
