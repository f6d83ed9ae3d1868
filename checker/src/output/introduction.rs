//! The first line of a run, which states what it tests.

use std::path::Path;
use std::time::Duration;

use quorate_harness::faults::{Condition, Directive};
use quorate_terminal::counted;
use quorate_terminal::printable::printable;

use crate::plan::{Deployment, Plan};
use crate::storage::Label;

/// Names the system, the nodes, the faults and the duration.
pub(crate) fn introduction(plan: &Plan) -> String {
    let system = Label::of(plan).system;
    let mut text =
        format!("testing {system} · {} · {} · {}", nodes(plan), faults(plan), duration(plan));
    let starts_quorate = matches!(plan.target.deployment, Deployment::Quorate { .. });
    if starts_quorate && plan.is_new() && Path::new("cluster.json").is_file() {
        text += "\nthe nodes of ./cluster.json are not tested; to test those, add --cluster cluster.json";
    }
    crate::terminal::folded(&text, 2)
}

/// The first line of a search, whose faults are all possible. `budget`: its time, if that is limited.
pub(crate) fn search_introduction(base: &Plan, first: u64, budget: Option<Duration>) -> String {
    let system = Label::of(base).system;
    let time = budget.map(|time| format!(" for {}", humantime::format_duration(time)));
    format!(
        "searching {system} from seed {first}{} · {}",
        time.unwrap_or_default(),
        named_faults(base)
    )
}

fn nodes(plan: &Plan) -> String {
    let count = plan.target.nodes.into();
    let Some(cluster) = plan.target.running() else {
        let roles = plan.target.roles();
        let roles = if roles.is_empty() { String::new() } else { format!(": {roles}") };
        return format!("{} on this machine{roles}", counted(count, "new node"));
    };
    let nodes =
        cluster.nodes.iter().map(|node| format!("n{} {}", node.id, printable(&node.endpoint)));
    format!("{}: {}", counted(count, "running node"), Vec::from_iter(nodes).join(", "))
}

fn faults(plan: &Plan) -> String {
    if plan.faults.is_written() {
        return format!(
            "a schedule of {}",
            counted(plan.faults.schedule.steps.len() as u64, "fault")
        );
    }
    if plan.faults.is_all() {
        return String::from("faults: all that the system and this machine allow");
    }
    named_faults(plan)
}

fn named_faults(plan: &Plan) -> String {
    let requests = plan.faults.kinds.iter().flat_map(|kind| plan.faults.requests_of(*kind));
    let names = Vec::from_iter(requests.map(|request| request.to_string()));
    if names.is_empty() {
        String::from("no faults")
    } else {
        format!("faults: {}", names.join(", "))
    }
}

fn duration(plan: &Plan) -> String {
    let conditions = plan.faults.directives().iter().filter_map(Directive::condition);
    let open_waits = conditions.filter(|condition| condition.duration_ms().is_none());
    let open_ms: u64 = open_waits.map(Condition::planned_ms).sum();
    let mut duration_ms = plan.load.time_limit_ms.saturating_sub(open_ms);
    if open_ms > 0 {
        // The time limit lacks the planned millisecond of a wait after the last heal.
        duration_ms = duration_ms.next_multiple_of(10);
    }
    format!(
        "{} s{}{}",
        duration_ms as f64 / 1000.0,
        if plan.ends_on_time() && open_ms == 0 { "" } else { " or more" },
        if plan.time.is_virtual() { ", in virtual time" } else { "" }
    )
}
