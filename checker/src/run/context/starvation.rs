//! Measures whether other work on this machine keeps a node from running. A missed deadline then says
//! nothing about the system.
//!
//! The kernel counts how long each thread has run, and how long it has waited for a processor. A thread that
//! hangs waits for none, and one that spins never sleeps. So neither counts as starved.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use std::{fs, process, thread};

use super::RunContext;
use super::overload::Overload;
use crate::verdict::record::Fact;

const MEASUREMENT: Duration = Duration::from_secs(3);

/// A starved thread waits for a processor for this share of the time, and this many times as long as it runs.
const WAITING_SHARE_MIN: f64 = 0.5;
const SLOWDOWN_MIN: f64 = 9.0;

/// If the run itself takes more than this share of the processors, other work is not the cause.
const OWN_SHARE_MAX: f64 = 0.25;

/// The counters of a thread: since its start, or for each second of a measurement.
#[derive(Clone, Copy, Default)]
struct Times {
    running_s: f64,
    waiting_s: f64,
    sleeps: f64,
}

/// Call it before `failure` is recorded. On an overloaded machine, it takes some seconds.
pub(crate) fn record_if_starved(context: &RunContext<'_>, failure: &Fact) {
    let node = match *failure {
        Fact::NodeSilent { node, .. }
        | Fact::NodeNotReady { node, .. }
        | Fact::FinalReadFailed { node, .. } => Some(node),
        Fact::FinalWriteFailed { node, .. } => node,
        Fact::WritesStalled { .. }
        | Fact::ProgressStalled { .. }
        | Fact::LinksCongested { .. }
        | Fact::MemberChangeUnfinished { .. }
        | Fact::ReplicaStale(_)
        | Fact::ReplicasLag { .. } => None,
        _ => return,
    };
    if let Some(fact) = find(context, node) {
        context.facts.add(fact);
    }
}

/// Measures whether other work starves this node, or any node.
pub(crate) fn find(context: &RunContext<'_>, node: Option<u16>) -> Option<Fact> {
    let processors = thread::available_parallelism().map_or(1, usize::from);
    let mut overload = Overload::default();
    overload.sample();
    overload.sentence(processors)?;

    let all = measure();
    let own_share = all.values().map(|times| times.running_s).sum::<f64>() / processors as f64;
    let suspects =
        context.nodes.ids().into_iter().filter(|id| node.is_none_or(|node| node == id.0));
    let threads = suspects
        .filter_map(|id| context.nodes.process(id))
        .flat_map(|pid| threads_below(pid).into_keys());
    let times = Vec::from_iter(threads.filter_map(|id| all.get(&id).copied()));
    let share = starved_share(&times, own_share)?;
    let what = format!(
        "other work on this machine let a node wait for a processor {:.0} % of the time; stop that work, or use --deterministic",
        100.0 * share.min(1.0)
    );
    Some(Fact::NodeStarved { node, what })
}

/// The share of the time for which the most starved of these threads has waited, if one was starved.
fn starved_share(threads: &[Times], own_share: f64) -> Option<f64> {
    let spins = |times: &Times| {
        times.sleeps == 0.0 && times.running_s + times.waiting_s >= WAITING_SHARE_MIN
    };
    if own_share > OWN_SHARE_MAX || threads.iter().any(spins) {
        return None;
    }
    let starved = threads
        .iter()
        .filter(|times| times.waiting_s >= WAITING_SHARE_MIN.max(SLOWDOWN_MIN * times.running_s));
    starved.map(|times| times.waiting_s).max_by(f64::total_cmp)
}

/// The rates of all threads of the run, by their ids.
fn measure() -> BTreeMap<u32, Times> {
    let started = Instant::now();
    let before = threads_below(process::id());
    thread::sleep(MEASUREMENT);
    let seconds = started.elapsed().as_secs_f64();

    let mut threads = threads_below(process::id());
    for (id, times) in &mut threads {
        let before = before.get(id).copied().unwrap_or_default();
        times.running_s = (times.running_s - before.running_s) / seconds;
        times.waiting_s = (times.waiting_s - before.waiting_s) / seconds;
        times.sleeps = (times.sleeps - before.sleeps) / seconds;
    }
    threads
}

/// The threads of a process and of its descendants. Those that end meanwhile are left out.
fn threads_below(pid: u32) -> BTreeMap<u32, Times> {
    let mut threads = BTreeMap::new();
    for task in fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten() {
        let read = |name| fs::read_to_string(task.path().join(name)).unwrap_or_default();
        let id = task.file_name().to_string_lossy().parse::<u32>().ok();
        threads.extend(id.zip(parse(&read("schedstat"), &read("status"))));
        for child in read("children").split_whitespace().flat_map(str::parse) {
            threads.extend(threads_below(child));
        }
    }
    threads
}

fn parse(schedstat: &str, status: &str) -> Option<Times> {
    let mut seconds = schedstat.split_whitespace().flat_map(str::parse).map(|ns: f64| ns / 1e9);
    let sleeps = status.lines().find_map(|line| line.strip_prefix("voluntary_ctxt_switches:"))?;
    Some(Times {
        running_s: seconds.next()?,
        waiting_s: seconds.next()?,
        sleeps: sleeps.trim().parse().ok()?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_that_hangs_or_spins_or_overloads_the_machine_itself_is_not_starved() {
        let status = "Name:\tnode\nvoluntary_ctxt_switches:\t9\nnonvoluntary_ctxt_switches:\t0\n";
        let starved = parse("20000000 750000000 12\n", status).expect("counters");
        let hanging = Times::default();
        assert_eq!(starved_share(&[hanging, starved], 0.1), Some(0.75));

        assert_eq!(starved_share(&[hanging], 0.1), None);
        assert_eq!(starved_share(&[starved, Times { sleeps: 0.0, ..starved }], 0.1), None);
        assert_eq!(starved_share(&[Times { running_s: 0.2, ..starved }], 0.1), None);
        assert_eq!(starved_share(&[starved], 0.9), None);
    }
}
