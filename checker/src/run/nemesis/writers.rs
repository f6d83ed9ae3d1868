//! Finds out before the first fault which nodes accept writes. If several do, each must also accept one at the end.
//!
//! The nodes write one key in turn, twice. So a change of the leader does not pass for two writers, nor do two
//! nodes that serve different keys.

use std::collections::BTreeSet;
use std::thread;
use std::time::Duration;

use quorate_client::wire::NodeId;
use quorate_harness::load::{COLD_KEYS, Process, WRITER_PROCESSES};
use quorate_harness::workloads::{Completion, Workload};

use crate::run::context::RunContext;

const ROUNDS: usize = 2;

/// A node may refuse its first writes, and a silent backup delays the first fault by one timeout.
const TRIES: usize = 3;
const RETRY_PAUSE: Duration = Duration::from_millis(50);
const TIMEOUT: Duration = Duration::from_secs(1);

/// Maelstrom's workloads keep only the number of a value. Those of the final writes are lower.
const FIRST_VALUE: u64 = 900_000;

/// The key that each node must write. For locks it is a key outside the load, whose own locks may be taken.
pub(in crate::run) fn written_key(workload: &Workload) -> usize {
    if workload.takes_locks() { COLD_KEYS - 1 } else { 0 }
}

pub(super) fn find(context: &RunContext<'_>) {
    let RunContext { load, policy, nodes, recorder, .. } = context;
    let timeout = nodes.system().features().timeout.unwrap_or(TIMEOUT);
    let availability = recorder.availability();
    let is_backup = |node: &u16| {
        let usage = availability.nodes.get(node);
        usage.is_some_and(|usage| usage.served == 0 && usage.failed_before_faults)
    };
    let connect = |node: u16| {
        let client = context.extra_client(NodeId(node), true, timeout).ok()?;
        Some((
            node,
            Process::of(
                WRITER_PROCESSES + u64::from(context.index_of(NodeId(node))),
                client,
                recorder,
            ),
        ))
    };
    let candidates = policy.client_nodes.iter().copied().filter(|node| !is_backup(node));
    let mut writers = Vec::from_iter(candidates.filter_map(connect));

    let key = written_key(load.workload);
    let mut value = FIRST_VALUE;
    let mut accepts = |process: &mut Process<'_>| {
        for _ in 0..TRIES {
            value += 1;
            match process.run(&(load.workload.final_write)(key, format!("first.0.{value}"))) {
                Completion::NotExecuted(_) if !process.was_redirected() => {
                    thread::sleep(RETRY_PAUSE)
                }
                completion if completion.is_ok() => {
                    let release = load.workload.release(key);
                    return release.is_none_or(|release| process.run(&release).is_ok());
                }
                _ => return false,
            }
        }
        false
    };
    for _ in 0..ROUNDS {
        if writers.len() > 1 {
            writers.retain_mut(|(_, process)| accepts(process));
        }
    }
    let has_refusal = writers.len() < policy.client_nodes.len();
    recorder
        .set_first_writers(BTreeSet::from_iter(writers.iter().map(|(node, _)| *node)), has_refusal);
}
