//! Notices when writes stop and return, while that happens. Unlike [`Outages`](super::Outages), it does not
//! wait for an operation to end, and it sees the short stall of an election.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use quorate_client::wire::NodeId;

/// Shorter waits are not stalls.
const STALL_NS_MIN: u64 = 60_000_000;

/// A write may be invoked this long before the step that stalls it, or succeed this long after that.
pub const IN_FLIGHT_NS: u64 = 50_000_000;

/// A time in which clients tried to write, and no write was served. In nanoseconds since the start of the run.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct WriteStall {
    /// The latest served write before it.
    pub written_ns: u64,
    /// The invocation of the first operation that failed or had to wait.
    pub since_ns: u64,
    /// `None` while it lasts.
    pub until_ns: Option<u64>,
    /// The node that has served the next write, if it is known.
    pub ended_by: Option<NodeId>,
    /// How long that write has taken.
    pub latency_ns: u64,
    /// Number of the clients that write.
    pub writers: u64,
    /// Number of their operations that have failed.
    pub failures: u64,
    /// The time of the latest failure.
    pub failed_ns: u64,
    /// The longest time for which one of the failed operations has waited.
    pub waited_ns: u64,
}

impl WriteStall {
    /// The start of the stall by the latest of these changes of faults that may have caused it, if there is one.
    pub fn caused_ns(&self, changes_ns: &[u64]) -> Option<u64> {
        let around_start =
            self.written_ns.saturating_sub(IN_FLIGHT_NS)..=self.since_ns + IN_FLIGHT_NS;
        let change_ns = changes_ns.iter().filter(|time_ns| around_start.contains(time_ns)).max()?;
        Some((self.written_ns + 1).max(*change_ns))
    }
}

#[derive(Default)]
pub(super) struct WriteStalls {
    ended: Vec<WriteStall>,
    /// Process `p` belongs to the client `p % clients`; with 0, to the client `p`.
    pub clients: u64,
    failures: u64,
    failed_ns: u64,
    waited_ns: u64,
    /// The clients that have invoked a write. One that waits for a read cannot write either.
    writers: BTreeSet<u64>,
    /// When their processes invoked their pending operations, if that was after the latest served write.
    pending: BTreeMap<u64, u64>,
    /// The earliest such time of an operation that has failed, or was slow.
    hindered_ns: Option<u64>,
    /// The latest served write. Before the first, the system only starts.
    written_ns: Option<u64>,
}

impl WriteStalls {
    pub fn invoke(&mut self, process: u64, is_write: bool, now_ns: u64) {
        let client = process.checked_rem(self.clients).unwrap_or(process);
        if is_write {
            self.writers.insert(client);
        }
        if self.written_ns.is_some() && self.writers.contains(&client) {
            self.pending.insert(process, now_ns);
        }
    }

    pub fn serve_write(&mut self, ended_by: Option<NodeId>, write_ns: Range<u64>) {
        let now_ns = write_ns.end;
        let latency_ns = now_ns - write_ns.start;
        if let Some(stall) = self.present(now_ns) {
            self.ended.push(WriteStall { until_ns: Some(now_ns), ended_by, latency_ns, ..stall });
        }
        self.written_ns = Some(now_ns);
        self.pending.clear();
        self.hindered_ns = None;
        self.failures = 0;
        self.waited_ns = 0;
    }

    /// Notes the end of any operation but a served write.
    pub fn complete(&mut self, process: u64, has_failed: bool, now_ns: u64) {
        let Some(invoked_ns) = self.pending.remove(&process) else { return };
        if has_failed {
            self.waited_ns = self.waited_ns.max(now_ns - invoked_ns);
            self.failures += 1;
            self.failed_ns = now_ns;
        }
        if has_failed || now_ns - invoked_ns >= STALL_NS_MIN {
            self.hindered_ns = Some(self.hindered_ns.map_or(invoked_ns, |ns| ns.min(invoked_ns)));
        }
    }

    /// The stalls from the one with the number `first` on. The last one may still last.
    pub fn since(&self, first: usize, now_ns: u64) -> Vec<WriteStall> {
        self.ended.iter().copied().skip(first).chain(self.present(now_ns)).collect()
    }

    fn present(&self, now_ns: u64) -> Option<WriteStall> {
        let since_ns = self.pending.values().copied().chain(self.hindered_ns).min()?;
        let stall = WriteStall {
            written_ns: self.written_ns?,
            since_ns,
            writers: self.writers.len() as u64,
            failures: self.failures,
            failed_ns: self.failed_ns,
            waited_ns: self.waited_ns,
            ..WriteStall::default()
        };
        (now_ns.saturating_sub(since_ns) >= STALL_NS_MIN).then_some(stall)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: u64 = 1_000_000_000;

    #[test]
    fn only_a_writer_that_waits_shows_a_stall() {
        let mut stalls = WriteStalls::default();
        stalls.invoke(0, true, 0);
        assert_eq!(stalls.since(0, SECOND), [], "the system still starts");
        stalls.serve_write(None, 0..0);
        stalls.invoke(0, true, 0);
        stalls.invoke(2, true, 0);
        stalls.serve_write(None, 1..1);
        stalls.invoke(1, false, 2);
        assert_eq!(stalls.since(0, SECOND), [], "a reader and an overtaken write still wait");

        stalls.invoke(0, false, SECOND);
        let stall =
            WriteStall { written_ns: 1, since_ns: SECOND, writers: 2, ..Default::default() };
        assert_eq!(stalls.since(0, 2 * SECOND), [stall]);

        stalls.complete(0, false, 2 * SECOND);
        stalls.serve_write(None, 3 * SECOND..3 * SECOND);
        assert_eq!(
            stalls.since(0, 9 * SECOND),
            [WriteStall { until_ns: Some(3 * SECOND), ..stall }]
        );
    }
}
