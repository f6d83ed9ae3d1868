//! Waits for the recovery that no failed operation shows. A restart could cure what hinders it, and so hide that.
//!
//! With late writes, the checker waits for the writes before each targeted fault, and before the
//! final restart, which could revive a stuck worker. The final reads of a counter wait for one more
//! recovery time.

use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;
use quorate_harness::load::Addition;
use quorate_harness::workloads::{Completion, key_name};

use crate::run::context::RunContext;
use crate::verdict::record::Fact;

const POLL_INTERVAL: Duration = Duration::from_millis(250);
const FRESH_WRITE_TIMEOUT: Duration = Duration::from_secs(3);
const NOTABLE_WAIT_NS: u64 = 2_000_000_000;
const READ_TIMEOUT: Duration = Duration::from_secs(5);

/// Lets this time pass. Returns whether the run continues.
pub(super) type Pause<'a> = &'a dyn Fn(Duration) -> bool;

/// Waits until no supervisor restarts its node any more. A node that exits after the recovery timeout has crashed.
pub(crate) fn await_stable_nodes(context: &RunContext<'_>, pause: Pause<'_>) {
    if !context.nodes.has_supervisor() {
        return;
    }
    let deadline = Instant::now() + context.policy.recovery_timeout;
    while pause(POLL_INTERVAL) && context.nodes.is_restarting(Instant::now() >= deadline) {}
}

/// If additions may show late, waits until each node shows those that were acknowledged so far. The reads are
/// not recorded.
pub(crate) fn await_late_elements(context: &RunContext<'_>, pause: Pause<'_>) {
    if context.policy.lag_max.is_none() {
        return;
    }
    // A worker may work off its backlog once, and then be stuck. So later additions must show, too.
    for _ in 0..2 {
        let since_ns = context.recorder.now_ns();
        await_additions(context, pause);
        let waited_ns = context.recorder.now_ns() - since_ns;
        if waited_ns >= NOTABLE_WAIT_NS && !context.has_failure() {
            context.facts.add(Fact::ElementsAwaited { since_ns, waited_ns });
        }
        if !pause(POLL_INTERVAL) || !context.recorder.await_write(FRESH_WRITE_TIMEOUT, false) {
            return;
        }
    }
}

fn await_additions(context: &RunContext<'_>, pause: Pause<'_>) {
    let RunContext { policy, recorder, facts, .. } = context;
    let Some(lag_max) = policy.lag_max else { return };
    let additions = recorder.additions();
    if additions.keys().is_empty() || facts.any(|fact| matches!(fact, Fact::ElementLate { .. })) {
        return;
    }

    let started = Instant::now();
    for &node in &policy.client_nodes {
        let is_pinned = policy.must_serve(node, &recorder.availability());
        let Ok(mut client) = context.extra_client(NodeId(node), is_pinned, READ_TIMEOUT) else {
            continue;
        };
        for key in additions.keys() {
            let read = context.load.workload.final_read.expect("sets and counters have one")(key);
            loop {
                // Other rules judge a node that does not answer.
                let mut missing = None;
                if let Completion::Ok(shown) = client.perform(0, &read) {
                    missing = additions.first_missing(key, &shown);
                    if missing.is_none() {
                        break;
                    }
                } else if client.reconnect().is_err() {
                    return;
                }

                if started.elapsed() >= lag_max {
                    if let Some(Addition { element, time_ns }) = missing {
                        let element = element.to_string();
                        context.add_failure(Fact::ElementLate {
                            node,
                            key: key_name(key),
                            element,
                            since_ns: *time_ns,
                        });
                    }
                    return;
                }
                if !pause(POLL_INTERVAL.max(started.elapsed() / 8)) {
                    return;
                }
            }
        }
    }
}
