//! What a machine offers, and how a plan is fitted to one that lacks the scheduler, the sandbox or disks.

use std::collections::BTreeMap;

use quorate_harness::faults::{Kind, Needs};
use quorate_lab::proxy::MessageEvent;
use serde::{Deserialize, Serialize};

use super::{Plan, Selection, Test, Time};

pub(crate) const WITHOUT_SANDBOX: &str = "no sandbox here (see `checker doctor`): the node uses the real ports \
     and the real disk of this machine, and can only be killed or paused";

/// All that a plan needs to know about this machine. Each obstacle is a sentence with its remedy.
#[derive(Clone, Debug, Default)]
pub(crate) struct Machine {
    pub lacks_sandbox: bool,
    pub lacks_clock_library: bool,
    pub obstacle_to_disks: Option<String>,
    pub obstacle_to_scheduler: Option<String>,
    pub obstacle_to_time_of_day: Option<String>,
    /// Of the faults of a description whose programs are missing.
    pub obstacles_to_faults: BTreeMap<Kind, String>,
    pub memory_bytes: u64,
    /// How the system replaces its leader here, if a search has measured it.
    pub failover: Option<Failover>,
    /// Whether a search has seen the system fail with five nodes, without any fault.
    pub fails_with_five_nodes: bool,
}

/// What a system does when it loses its busiest node.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Failover {
    /// The time without a write.
    pub time_ms: u64,
    /// The events that show in the messages between its nodes.
    pub events: Vec<MessageEvent>,
}

/// Leaves out what the machine lacks, and returns a line for each omission.
pub(super) fn fit(plan: &mut Plan, test: &Test, machine: &Machine) -> Vec<String> {
    let mut omissions = Vec::new();
    if test.is_search()
        && let Some(why) = &machine.obstacle_to_scheduler
    {
        omissions.push(format!(
            "searching in real time, which is slower and does not repeat exactly: {why}"
        ));
        plan.time = Time::Real;
    }
    if plan.may_run_without_sandbox() && !test.needs_disk {
        omissions.extend(fit_single_node(plan, machine));
    }
    if test.is_search() && !plan.time.is_virtual() && machine.lacks_sandbox {
        let named = plan.faults.named_kinds();
        let needs_sandbox = |kind: &Kind| matches!(kind.needs, Needs::Processes | Needs::Clocks);
        plan.faults.kinds.retain(|kind| !needs_sandbox(kind) || named.contains(kind));
    }
    omissions
}

/// As [`fit`], for a stored run. None of its faults is left out.
pub(super) fn fit_replay(plan: &mut Plan, machine: &Machine) -> Option<String> {
    let is_possible = machine.lacks_sandbox
        && plan.may_run_without_sandbox()
        && !plan.has_disks()
        && plan.faults.schedule.steps.iter().all(|step| step.fault.kind().needs_only_signals);
    plan.target.set_without_sandbox(is_possible);
    is_possible.then(|| WITHOUT_SANDBOX.to_string())
}

/// Changes nothing if the user has named a fault that the machine lacks: the run then fails with the remedy.
fn fit_single_node(plan: &mut Plan, machine: &Machine) -> Vec<String> {
    let Some(obstacle) = &machine.obstacle_to_disks else { return Vec::new() };
    let (possible, impossible): (Vec<Kind>, Vec<Kind>) =
        plan.faults.kinds.iter().partition(|kind| {
            if machine.lacks_sandbox { kind.needs_only_signals } else { kind.needs != Needs::Disks }
        });
    let is_named = |kind: &Kind| {
        plan.faults.selection() != Selection::Default && plan.faults.named_kinds().contains(kind)
    };
    if impossible.iter().any(is_named) || (possible.is_empty() && !impossible.is_empty()) {
        return Vec::new();
    }

    let mut omissions = Vec::new();
    if machine.lacks_sandbox {
        omissions.push(WITHOUT_SANDBOX.to_string());
    } else if plan.has_disks() {
        omissions.push(format!("the node uses the real disk of this machine: {obstacle}"));
    }
    if !impossible.is_empty() {
        omissions.push(format!(
            "leaving out faults that this machine does not allow: {}",
            Kind::join(&impossible, ", ")
        ));
    }
    plan.target.set_without_sandbox(machine.lacks_sandbox);
    plan.target.set_disk(None);
    plan.faults.requests.retain(|request| possible.contains(&request.kind));
    plan.faults.kinds = possible;
    omissions
}
