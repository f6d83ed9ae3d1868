//! Waits for the events of triggers.

use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;

use super::Run;
use crate::faults::schedule::{Cause, Trigger, name_of};
use crate::proxy::Proxy;

/// How often a wait checks whether the load has ended.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// The share of its timeout after which a wait for writes releases the late packets of TCP.
const LATE_STREAMS_SHARE: f64 = 0.3;

impl Trigger {
    /// Waits for the event, or until the load ends. Returns the node that the fault should strike, if it has
    /// a preference. Call [`Proxy::note_fault`] after the fault has started.
    pub(super) fn wait(&self, proxy: &Proxy, run: &mut dyn Run) -> Option<NodeId> {
        match self.after {
            Cause::Time => {}
            Cause::Writes(count) => self.await_writes(count, proxy, run, false),
            Cause::Message { event, passing, at_once } => {
                proxy.set_message_trigger(event, passing, at_once);
                let deadline = Instant::now() + Duration::from_millis(self.timeout_ms);
                wait_for(run, deadline, |_, timeout| proxy.await_message_trigger(timeout));

                let node = proxy.triggering_node();
                note_wait(run, name_of(event), node.is_some());
                if node.is_some() {
                    return node;
                }
            }
        }
        if self.prefers_busiest { proxy.busiest_node() } else { None }
    }

    /// Waits for the writes of [`Trigger::until_writes`]. Call it after the fault has started.
    pub(super) fn hold(&self, proxy: &Proxy, run: &mut dyn Run) {
        let Some(count) = self.until_writes else { return };
        // These are the events of a failover. The return of the node has others, which come too late for a trigger.
        proxy.collect_events(true);
        self.await_writes(count, proxy, run, true);
        proxy.collect_events(false);
    }

    fn await_writes(&self, count: u16, proxy: &Proxy, run: &mut dyn Run, is_after_fault: bool) {
        let await_write = |run: &mut dyn Run, timeout| run.await_write(timeout, is_after_fault);
        let timeout = Duration::from_millis(self.timeout_ms);
        let started = Instant::now();
        let mut left = count;
        let mut await_until = |run: &mut dyn Run, deadline| {
            while left > 0 && wait_for(run, deadline, await_write) {
                left -= 1;
            }
            left == 0
        };

        let mut has_occurred = await_until(run, started + timeout.mul_f64(LATE_STREAMS_SHARE));
        if !has_occurred {
            // A late packet of TCP may block the writes, and wait for this very fault.
            proxy.release_streams();
            has_occurred = await_until(run, started + timeout);
        }
        note_wait(run, "writes", has_occurred);
    }
}

/// Calls `occurs_within` until it returns `true`, the `deadline` passes, or the load ends. Returns whether
/// the event has occurred.
fn wait_for(
    run: &mut dyn Run,
    deadline: Instant,
    occurs_within: impl Fn(&mut dyn Run, Duration) -> bool,
) -> bool {
    loop {
        let left = deadline.saturating_duration_since(Instant::now());
        if left.is_zero() {
            return false;
        }
        if occurs_within(run, left.min(CHECK_INTERVAL)) {
            return true;
        }
        if !run.wait_until(0) {
            return false;
        }
    }
}

/// A wait that the end of the load has cut short does not count.
fn note_wait(run: &mut dyn Run, event: &'static str, has_occurred: bool) {
    if has_occurred || run.wait_until(0) {
        run.note_wait(event, !has_occurred);
    }
}
