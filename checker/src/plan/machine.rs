//! Fits the run of a single node to a machine that lacks the sandbox or simulated disks.

use crate::doctor::Probe;
use crate::faults::kinds::cpu::CPU;
use crate::faults::kinds::kill::{KILL, MEMORY, RESTART_ALL};
use crate::faults::kinds::pause::PAUSE;
use crate::faults::{Kind, Needs};
use crate::storage::Settings;

pub(crate) const WITHOUT_SANDBOX: &str = "no sandbox here (see `checker doctor`): the node uses the real ports \
     and the real disk of this machine, and can only be killed or paused";

/// The faults that need only signals.
const OF_SIGNALS: [Kind; 5] = [KILL, PAUSE, RESTART_ALL, MEMORY, CPU];

impl Settings {
    /// Leaves out what the machine lacks, and returns a line for each omission. Changes nothing if the
    /// user has requested any of it: the run then fails with the remedy.
    pub(crate) fn fit_machine(&mut self, probe: impl FnOnce() -> Probe) -> Vec<String> {
        if !self.may_run_without_sandbox() || self.needs_stated_disk {
            return Vec::new();
        }
        let Probe { hosts, disks } = probe();
        let Err(obstacle) = disks else { return Vec::new() };

        let (possible, impossible): (Vec<Kind>, Vec<Kind>) =
            self.nemesis.iter().partition(|kind| {
                if hosts.is_ok() { kind.needs != Needs::Disks } else { OF_SIGNALS.contains(kind) }
            });
        let is_named = |kind: &Kind| !self.has_default_faults && self.named_kinds().contains(kind);
        if impossible.iter().any(is_named) || (possible.is_empty() && !impossible.is_empty()) {
            return Vec::new();
        }

        let mut omissions = Vec::new();
        if hosts.is_err() {
            omissions.push(WITHOUT_SANDBOX.to_string());
        } else if self.has_disks() {
            omissions.push(format!("the node uses the real disk of this machine: {obstacle}"));
        }
        if !impossible.is_empty() {
            omissions.push(format!(
                "leaving out faults that this machine does not allow: {}",
                Kind::join(&impossible, ", ")
            ));
        }
        self.without_sandbox = hosts.is_err();
        self.disk = None;
        self.requests.retain(|request| possible.contains(&request.kind));
        self.nemesis = possible;
        omissions
    }

    /// As [`Settings::fit_machine`], for a stored run. None of its faults is left out.
    pub(crate) fn fit_replay_to_machine(&mut self, probe: impl FnOnce() -> Probe) -> Vec<String> {
        let mut of_steps = self.schedule.steps.iter().map(|step| step.fault.kind());
        self.without_sandbox = self.may_run_without_sandbox()
            && !self.has_disks()
            && of_steps.all(|kind| OF_SIGNALS.contains(&kind))
            && probe().hosts.is_err();
        Vec::from_iter(self.without_sandbox.then(|| WITHOUT_SANDBOX.to_string()))
    }

    fn may_run_without_sandbox(&self) -> bool {
        let is_single = self.nodes == 1 && self.running.is_none() && self.deterministic.is_none();
        is_single && self.system.as_ref().is_some_and(|system| system.can_run_without_sandbox())
    }
}
