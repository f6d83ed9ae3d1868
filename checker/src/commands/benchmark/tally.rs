//! Outcomes of operations: latencies of successes, and reasons of failures.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use hdrhistogram::Histogram;
use quorate_client::client::{Completion, Outcome};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Kind {
    Put,
    Get,
}

/// Outcomes of the operations of one client, or of several.
pub(super) struct Tally {
    /// Latencies of successful operations by [`Kind`], in nanoseconds.
    pub latencies: [Histogram<u64>; 2],
    /// Delay of each operation between its due time and its start, in nanoseconds.
    pub late: Histogram<u64>,
    /// Number of failures by kind and reason.
    pub failed: BTreeMap<String, u64>,
    /// Number of indeterminate operations by kind and reason.
    pub indeterminate: BTreeMap<String, u64>,
    /// Number of operations that were sent.
    pub submitted: u64,
    /// Number of operations that were due before the end but never sent.
    pub overdue: u64,
    /// The time at which the last operation completed.
    pub over: Instant,
}

impl Kind {
    pub(super) const ALL: [Kind; 2] = [Kind::Put, Kind::Get];

    pub(super) fn name(self) -> &'static str {
        match self {
            Kind::Put => "put",
            Kind::Get => "get",
        }
    }
}

/// Encodes the kind of an operation, and its delay `late`, in the tag that its completion returns.
pub(super) fn tag(kind: Kind, late: Duration) -> u64 {
    (late.as_nanos() as u64) << 1 | kind as u64
}

impl Tally {
    pub(super) fn new(started: Instant) -> Tally {
        Tally {
            latencies: [times_ns(), times_ns()],
            late: times_ns(),
            failed: BTreeMap::new(),
            indeterminate: BTreeMap::new(),
            submitted: 0,
            overdue: 0,
            over: started,
        }
    }

    /// Adds the outcomes of another client.
    pub(super) fn add(&mut self, other: &Tally) {
        let ours = self.latencies.iter_mut().chain([&mut self.late]);
        for (ours, theirs) in ours.zip(other.latencies.iter().chain([&other.late])) {
            ours.add(theirs).expect("both histograms have the same bounds");
        }
        for (reason, count) in &other.failed {
            *self.failed.entry(reason.clone()).or_default() += count;
        }
        for (reason, count) in &other.indeterminate {
            *self.indeterminate.entry(reason.clone()).or_default() += count;
        }
        self.submitted += other.submitted;
        self.overdue += other.overdue;
        self.over = self.over.max(other.over);
    }

    /// Number of successful operations.
    pub(super) fn ok(&self) -> u64 {
        self.latencies.iter().map(Histogram::len).sum()
    }

    /// Counts a completed operation and its outcome.
    pub(super) fn take(&mut self, Completion { tag, outcome, latency }: Completion) {
        let (kind, late_ns) = (Kind::ALL[(tag & 1) as usize], tag >> 1);
        self.late.saturating_record(late_ns);
        let (reasons, why) = match outcome {
            Outcome::Ok(_) => {
                let latency_ns = late_ns + latency.as_nanos() as u64;
                return self.latencies[kind as usize].saturating_record(latency_ns);
            }
            Outcome::Fail(failure) => (&mut self.failed, failure.to_string()),
            Outcome::Indeterminate(why) => (&mut self.indeterminate, why.to_string()),
        };
        *reasons.entry(format!("{}: {why}", kind.name())).or_default() += 1;
    }
}

/// A histogram for times up to an hour, with a precision of 0.1 % and at least 0.1 µs.
pub(super) fn times_ns() -> Histogram<u64> {
    Histogram::new_with_bounds(100, 3_600_000_000_000, 3).expect("the bounds are in order")
}

#[cfg(test)]
mod tests {
    use quorate_client::client::Cause;

    use super::*;

    const MS: Duration = Duration::from_millis(1);

    #[test]
    fn failures_are_counted_by_kind_and_reason() {
        let mut tally = Tally::new(Instant::now());
        let outcome = Outcome::Indeterminate(Cause::NoReply);
        let tag = tag(Kind::Get, MS);
        tally.take(Completion { tag, outcome, latency: MS });
        let mut both = Tally::new(Instant::now());
        (0..2).for_each(|_| both.add(&tally));
        assert_eq!((both.ok(), both.failed.len()), (0, 0));
        assert_eq!(both.indeterminate["get: no reply in time"], 2);
    }
}
