//! Looks for damage while no fault is active: between the storms of a search, and at the end of any load. The next
//! storm or the final restart could repair a replica, and the next write could hide a lost one.
//!
//! The reads are part of the history, with processes from 940000000 on. One that fails accuses no node, because the load
//! tests whether nodes serve.

use std::ops::Range;
use std::thread;
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;
use quorate_harness::client::Client;
use quorate_harness::load::{AUDIT_PROCESSES, ColdKeys, Process};
use quorate_harness::nodes::subject::Serving;
use quorate_harness::workloads::{Completion, Operation};

use super::digests;
use crate::plan::AuditPlan;
use crate::run::context::RunContext;

/// The timeout of a read.
const TIMEOUT: Duration = Duration::from_secs(1);

/// A node gets this many failover times for its reads, and at least `TIME_MIN`. Keys that are left wait for
/// the next audit.
const FAILOVERS_MAX: u32 = 3;
const TIME_MIN: Duration = Duration::from_secs(2);

/// After this many failures, a node gets no further read in an audit.
const FAILURES_MAX: u32 = 2;

/// The most shared keys that are read: those that were used last.
const SHARED_KEYS_MAX: usize = 16;

pub(crate) struct Auditor<'a> {
    context: &'a RunContext<'a>,
    plan: AuditPlan,
    readers: Vec<Reader>,
}

/// The reads at one node.
struct Reader {
    node: NodeId,
    is_pinned: bool,

    client: Option<Box<dyn Client>>,
    /// Number of its processes so far.
    processes: u64,
}

impl<'a> Auditor<'a> {
    pub(crate) fn new(context: &'a RunContext<'a>, plan: AuditPlan) -> Auditor<'a> {
        let mut nodes = context.policy.client_nodes.clone();
        let is_pinned = context.policy.serving != Serving::OnlyLeader;
        if !is_pinned {
            nodes.truncate(1);
        }
        let reader = |node| Reader { node: NodeId(node), is_pinned, client: None, processes: 0 };
        Auditor { context, plan, readers: nodes.into_iter().map(reader).collect() }
    }

    /// Call it while no fault is active.
    pub(crate) fn audit(&mut self) {
        let context = self.context;
        let (failover, renews_clients) = match self.plan {
            AuditPlan::ColdKeys => (context.policy.failover, true),
            AuditPlan::AllKeys { failover, renews_clients } => (failover, renews_clients),
        };
        let is_full = self.plan != AuditPlan::ColdKeys;
        let used = if is_full { context.recorder.keys(context.load.keys) } else { 0 };
        if is_full {
            context.recorder.with_cold_keys(ColdKeys::release);
        }
        // The nodes of Maelstrom may agree only later.
        let workload = context.load.workload;
        if let Some(read) = workload.plain_read()
            && workload.hooks.settling.is_none()
        {
            let deadline = Instant::now() + TIME_MIN.max(failover * FAILOVERS_MAX);
            let availability = context.recorder.availability();
            thread::scope(|scope| {
                for reader in &mut self.readers {
                    if !reader.is_pinned || context.policy.must_serve(reader.node.0, &availability)
                    {
                        scope.spawn(move || {
                            let shared_keys = used.saturating_sub(SHARED_KEYS_MAX)..used;
                            reader.read_keys(context, read, shared_keys, deadline);
                            if renews_clients {
                                // A client program ends with the thread that has started it.
                                reader.client = None;
                            }
                        });
                    }
                }
            });
        }
        if is_full {
            digests::compare(context, failover / 4);
        }
    }
}

impl Reader {
    fn read_keys(
        &mut self,
        context: &RunContext<'_>,
        read: fn(usize) -> Operation,
        shared_keys: Range<usize>,
        deadline: Instant,
    ) {
        let mut shared_keys = shared_keys.peekable();
        let node = self.node.0;
        let take_cold_key = || context.recorder.with_cold_keys(|cold| cold.take_unread(node));
        let mut cold_key = take_cold_key();
        // A client that is not pinned moves on after each refusal, until it is at the leader.
        let failures_max =
            FAILURES_MAX + if self.is_pinned { 0 } else { u32::from(context.node_count()) };
        let mut failures = 0;
        let mut process = None;
        while failures < failures_max && Instant::now() < deadline && !context.has_failure() {
            let Some(&key) = shared_keys.peek().or(cold_key.as_ref()) else {
                break;
            };
            let Some(mut reading) = process.take().or_else(|| self.next_process(context)) else {
                break;
            };
            match reading.run(&read(key)) {
                Completion::Ok(_) => {
                    if shared_keys.next().is_none() {
                        cold_key = take_cold_key();
                    }
                    process = Some(reading);
                }
                // Its reply may still arrive, so the client cannot continue.
                Completion::Indeterminate(_) => failures += 1,
                _ => {
                    failures += 1;
                    self.client = Some(reading.into_client());
                }
            }
        }
        if let Some(key) = cold_key {
            context.recorder.with_cold_keys(|cold| cold.put_back(node, key));
        }
        if let Some(process) = process {
            self.client = Some(process.into_client());
        }
    }

    /// `None` if no socket can be opened.
    fn next_process<'a>(&mut self, context: &RunContext<'a>) -> Option<Process<'a>> {
        let new_client = || context.extra_client(self.node, self.is_pinned, TIMEOUT).ok();
        let client = self.client.take().or_else(new_client)?;
        let number = AUDIT_PROCESSES
            + self.processes * u64::from(context.node_count())
            + u64::from(context.index_of(self.node));
        self.processes += 1;
        Some(Process::of(number, client, context.recorder))
    }
}
