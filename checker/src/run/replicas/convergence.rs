//! If reads may be stale, waits until each node shows the last write to each register, or to each cold key of
//! transactions. The history alone cannot distinguish a replica that lags from one that is stuck. These operations
//! are not recorded.
//!
//! After the recovery time, a run is crashed with the cause `replica-behind` if some node shows an
//! older value, or if the write shows only after a further write. It is invalid with the cause
//! `violation lost-data` if all nodes show older values.

use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;
use quorate_harness::client::Client;
use quorate_harness::load::LastWrite;
use quorate_harness::nodes::subject::Serving;
use quorate_harness::workloads::{Completion, key_name, transactions};
use serde_json::Value as Json;

use super::settling::Pause;
use crate::run::context::RunContext;
use crate::verdict::record::{Fact, MissingWrite};

const POLL_INTERVAL: Duration = Duration::from_millis(100);
const OPERATION_TIMEOUT: Duration = Duration::from_secs(2);
/// No load uses this key.
const SPARE_KEY: usize = 1_000_000_001;

struct Readers<'a> {
    context: &'a RunContext<'a>,
    clients: Vec<(NodeId, Box<dyn Client>)>,
}

/// A value that the last write has replaced.
struct Outdated {
    node: NodeId,
    value: Json,
    written_ns: u64,
}

/// Awaits the writes that were acknowledged since `since_ns`. Call it while no fault is active.
pub(crate) fn await_last_writes(context: &RunContext<'_>, since_ns: u64, pause: Pause<'_>) {
    let writes =
        context.recorder.with_last_writes(|writes| writes.since(since_ns)).unwrap_or_default();
    let is_reported =
        context.facts.any(|fact| matches!(fact, Fact::ReplicaStale(_) | Fact::WriteLost(_)));
    if writes.is_empty() || is_reported || !pause(Duration::ZERO) {
        return;
    }

    let mut readers = Readers::connect(context);
    let deadline = Instant::now() + context.policy.recovery_timeout;
    for write in &writes {
        if !readers.await_write(write, deadline, pause) {
            return;
        }
    }
}

impl<'a> Readers<'a> {
    /// One client for each node that may serve, or else one that finds the leader.
    fn connect(context: &'a RunContext<'a>) -> Readers<'a> {
        let RunContext { policy, nodes, recorder, .. } = context;
        let availability = recorder.availability();
        let mut ids = nodes.ids();
        // A node counts as a backup if the load has sent it only writes, but it may still answer reads.
        let may_serve = |id: &NodeId| {
            policy.serving == Serving::EveryNode && policy.client_nodes.contains(&id.0)
        };
        ids.retain(|id| may_serve(id) || policy.must_serve(id.0, &availability));
        let is_pinned = !ids.is_empty();
        if !is_pinned {
            ids.push(NodeId(policy.client_nodes[0]));
        }
        ids.retain(|id| !nodes.has_met_disk_failure(*id) && nodes.changing() != Some(*id));
        let connect = |id| Some((id, context.extra_client(id, is_pinned, OPERATION_TIMEOUT).ok()?));
        Readers { context, clients: ids.into_iter().filter_map(connect).collect() }
    }

    /// Returns whether the nodes have converged on its key. Records a failure at the deadline.
    fn await_write(&mut self, write: &LastWrite, deadline: Instant, pause: Pause<'_>) -> bool {
        let context = self.context;
        let started = Instant::now();
        loop {
            let is_overdue = Instant::now() >= deadline;
            let outdated = self.read(write);
            let Some(oldest) = outdated.iter().min_by_key(|read| read.written_ns) else {
                return true;
            };
            let mut missing = MissingWrite {
                node: oldest.node.0,
                key: key_name(write.key),
                value: write.value.to_string(),
                shown: oldest.value.to_string(),
                since_ns: write.completed_ns,
                needs_further_write: false,
                follows_final_restart: context
                    .facts
                    .any(|fact| matches!(fact, Fact::FinalRestart(_))),
            };
            let is_nowhere = outdated.len() == self.clients.len();
            let may_lose = context.accepts(&context.cause_of(&Fact::WriteLost(missing.clone())));
            if is_nowhere && may_lose && outdated.iter().all(|read| read.value == oldest.value) {
                return true;
            }

            if is_overdue {
                missing.needs_further_write = self.shows_after_further_write(write, pause);
                let is_lost = is_nowhere
                    && !may_lose
                    && !missing.needs_further_write
                    && !context.has_failure();
                context.add_failure(if is_lost {
                    Fact::WriteLost(missing)
                } else {
                    Fact::ReplicaStale(missing)
                });
                return false;
            }
            if !pause(POLL_INTERVAL.max(started.elapsed() / 8)) {
                return false;
            }
        }
    }

    /// Drops the client of a node that keeps failing, because other rules judge that.
    fn read(&mut self, write: &LastWrite) -> Vec<Outdated> {
        let RunContext { load, policy, recorder, .. } = self.context;
        let read =
            load.workload.final_read.expect("registers and transactions have reads")(write.key);
        let mut outdated = Vec::new();
        self.clients.retain_mut(|(id, client)| {
            for _ in 0..=policy.client_nodes.len() {
                match client.perform(0, &read) {
                    Completion::Ok(mut value) => {
                        if load.workload.has_transactions() {
                            value = transactions::first_value(&value).clone();
                        }
                        let node = client.served_by().unwrap_or(*id);
                        let written_ns = recorder
                            .with_last_writes(|writes| writes.outdated_ns(write, &value))
                            .flatten();
                        outdated.extend(written_ns.map(|written_ns| Outdated {
                            node,
                            value,
                            written_ns,
                        }));
                        return true;
                    }
                    Completion::Indeterminate(_) if client.reconnect().is_err() => break,
                    _ => {}
                }
            }
            false
        });
        outdated
    }

    /// A new leader of Raft commits the entries of earlier terms only with one of its own.
    fn shows_after_further_write(&mut self, write: &LastWrite, pause: Pause<'_>) -> bool {
        // The key would remain in the user's cluster.
        if self.context.policy.has_outside_faults {
            return false;
        }
        let further = (self.context.load.workload.final_write)(SPARE_KEY, String::from("1"));
        for (_, client) in &mut self.clients {
            let completion = client.perform(0, &further);
            if matches!(completion, Completion::Indeterminate(_)) && client.reconnect().is_err() {
                return false;
            }
        }
        pause(OPERATION_TIMEOUT) && self.read(write).is_empty()
    }
}
