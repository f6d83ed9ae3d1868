//! The end of the test commands of a run.
//!
//! Source: Antithesis' reference of test commands. One `eventually_` or `finally_` command ends a timeline, and
//! may destroy its state. The first kills the commands that still run; the second needs them all to have ended.
//!
//! After the load, some commands may still be running. The checker waits for them if the final
//! command is a `finally_` command, if no load command has succeeded yet, or if one has never ended.
//! If they outlast
//! `command_timeout` and the directory has an `eventually_` command, the checker runs that as the
//! final command, and does not report the timeout.

use quorate_harness::nodes::CommandKind::{Eventually, Finally};

use super::CommandRunner;
use crate::plan::Ending;
use crate::verdict::record::CommandRecord;

impl CommandRunner<'_> {
    /// Ends the commands of the load.
    pub(crate) fn end_running(&self, is_cancelled: &dyn Fn() -> bool) {
        let needs_all = self.endings().iter().any(|index| self.command(*index).kind == Finally);
        if self.of_kinds(&[Eventually]).is_empty() {
            self.await_running(is_cancelled);
        } else {
            // A driver that outlasts every load would otherwise never reach its own checks.
            self.find_overdue(&|| is_cancelled() || (!needs_all && self.has_tested_running()));
        }
        self.kill_running();
    }

    /// Whether the ending tests that servers recover by themselves, which a restart would do for them.
    pub(crate) fn forbids_restart(&self) -> bool {
        let has_servers = self.commands.host.is_some();
        self.plan.ending != Ending::All
            && has_servers
            && self.endings().iter().any(|index| self.command(*index).kind == Eventually)
    }

    pub(crate) fn run_last(&self, is_cancelled: &dyn Fn() -> bool) {
        for index in self.endings() {
            self.run_once(index, is_cancelled);
        }
    }

    /// The positions of the commands that would end the run now.
    fn endings(&self) -> Vec<usize> {
        let mut possible = self.of_kinds(&[Eventually]);
        if !CommandRecord::has_kill(&self.records()) {
            possible.extend(self.of_kinds(&[Finally]));
        }
        self.plan.ending.select(possible)
    }

    /// Whether some driver has succeeded, and each command that still runs has ended before.
    fn has_tested_running(&self) -> bool {
        let state = self.state();
        state.records.iter().any(|record| record.kind.is_driver() && record.succeeded > 0)
            && state.running.iter().all(|(index, _)| state.records[*index].has_ended())
    }
}
