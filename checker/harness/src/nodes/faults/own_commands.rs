//! The faults that a description defines by commands.

use std::io;
use std::time::Instant;

use quorate_client::wire::NodeId;

use crate::faults::{Command, CommandEffect, Kind, OwnCommands};
use crate::lock::lock;
use crate::nodes::{NodeEvent, Nodes};
use crate::stdio;

impl OwnCommands for &Nodes {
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
}
