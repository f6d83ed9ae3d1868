//! Checks the values of a stored plan before it runs again.

use quorate_client::wire::NodeId;
use quorate_harness::faults::{Clock, FaultRequest, Needs, Step};

use crate::plan::faults::roles::NODES_MAX;
use crate::plan::{LoadKind, Plan};

/// The latest accepted end of a fault. It is later than the end of any load.
const STEP_MS_MAX: u64 = 1_000_000_000;

/// The start of the year 2200, in seconds since 1970.
pub(crate) const DATE_S_MAX: u64 = 7_258_118_400;

/// Fails with a reason if `plan` contains a value that `checker run` would not write.
pub(crate) fn check_bounds(plan: &Plan) -> Result<(), String> {
    check_counts(plan)?;
    check_range("partitions", plan.target.partitions.into(), 64)?;
    check_range("nemesis_interval_ms", plan.faults.interval_ms, 3_600_000)?;
    plan.load.check_bounds()?;

    if plan.load.workload.is_of_maelstrom() != plan.target.maelstrom().is_some()
        || matches!(plan.load.kind, LoadKind::Maelstrom(rules) if rules.rate < 0.0)
    {
        return Err(format!(
            "the workload {} or its rate does not fit the system",
            plan.load.workload.name
        ));
    }
    if let Some(patient) = plan.faults.search().and_then(|search| search.patient) {
        check_range("search.patient.wait_ms", patient.wait_ms, STEP_MS_MAX)?;
    }
    if plan.faults.search().is_some_and(|search| !(1..=STEP_MS_MAX).contains(&search.failover_ms)) {
        return Err(format!("expected a failover_ms from 1 to {STEP_MS_MAX}"));
    }

    if plan.faults.final_crash().is_some_and(|last| {
        !plan.has_disks() || !plan.faults.copied_crashes().contains(&last.crash)
    }) {
        return Err(String::from(
            "final_crash needs simulated disks, and an entry in search.copied_crashes",
        ));
    }
    if plan.time.determinism().is_some_and(|settings| settings.date_s > DATE_S_MAX) {
        return Err(format!("expected a date_s up to {DATE_S_MAX}"));
    }
    for directive in plan.faults.directives() {
        let planned_ms = directive
            .condition()
            .and_then(|condition| condition.duration_ms().or(condition.within_ms()));
        if directive.at_ms.max(planned_ms.unwrap_or(0)) > STEP_MS_MAX {
            return Err(format!("line {}: expected times up to {STEP_MS_MAX} ms", directive.line));
        }
    }
    let mut last_ms = 0;
    for (number, step) in plan.faults.schedule.steps.iter().enumerate() {
        check_step(plan, step, last_ms)
            .map_err(|why| format!("schedule.steps[{number}]: {why}"))?;
        last_ms = step.at_ms;
    }
    Ok(())
}

/// The part of [`check_bounds`] without which not even a report can be made.
pub(crate) fn check_counts(plan: &Plan) -> Result<(), String> {
    let nodes = plan.target.nodes;
    check_range("nodes", nodes.into(), NODES_MAX.into())?;
    if plan.target.running().is_some_and(|cluster| cluster.nodes.len() != usize::from(nodes)) {
        return Err(format!("nodes is {nodes}; expected the number of the running nodes"));
    }
    check_range("concurrency", plan.load.concurrency as u64, 32_000)
}

/// `key`: the name of the value in the stored plan.
pub(in crate::plan) fn check_range(key: &str, value: u64, most: u64) -> Result<(), String> {
    if (1..=most).contains(&value) {
        return Ok(());
    }
    Err(format!("{key} is {value}; expected a number from 1 to {most}"))
}

fn check_step(plan: &Plan, step: &Step, last_ms: u64) -> Result<(), String> {
    let Step { at_ms, heal_ms, fault, order, trigger, .. } = step;
    let mut nodes = order.clone();
    nodes.sort();
    let ids = plan.target.ids();
    if let Some((NodeId(first), NodeId(last))) =
        ids.first().zip(ids.last()).filter(|_| nodes != ids)
    {
        return Err(format!("order must name each node from {first} to {last} once"));
    }
    if heal_ms <= at_ms || *at_ms < last_ms {
        return Err(String::from("heal_ms must be greater than at_ms, and steps sorted by at_ms"));
    }
    if *heal_ms > STEP_MS_MAX {
        return Err(format!("heal_ms is {heal_ms}; expected a number up to {STEP_MS_MAX}"));
    }
    if trigger.is_some_and(|trigger| trigger.timeout_ms > STEP_MS_MAX) {
        return Err(format!("expected a timeout_ms up to {STEP_MS_MAX}"));
    }
    let kind = fault.kind();
    FaultRequest { kind, aim: fault.aim() }.check_names(&ids)?;
    if plan.target.nodes == 1 && kind.nodes_min > 1 {
        return Err(format!("a {kind} needs at least two nodes"));
    }
    // The list of kinds decides what a run prepares.
    let needs_preparation = matches!(kind.needs, Needs::Disks | Needs::Members)
        || fault.clock() == Some(Clock::Monotonic);
    if needs_preparation && step.has_effect() && !plan.faults.kinds.contains(&kind) {
        return Err(format!("the fault needs \"{kind}\" in the field nemesis"));
    }
    fault.check()
}
