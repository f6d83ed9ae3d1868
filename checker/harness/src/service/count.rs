//! Counts the operations that start after some moment: the effect of a fault, or a line of a schedule.

use std::ops::Range;

use super::{Evidence, Function};

/// The name of a [`Count`] in its [`Service`](super::Service).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct CountId(usize);

/// The operations of one function that were invoked from `time_ns.start` on.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Count {
    /// The function of the operations.
    pub function: Function,
    /// The start of the count, and the moment until which an operation is in time.
    pub time_ns: Range<u64>,
    /// Operations that were invoked in time. A compare-and-set that found another value has not tried to write.
    pub tried: u64,
    /// Operations that have succeeded in time.
    pub ok: u64,
    /// Operations that have ended without a success.
    pub failed: u64,
    /// The invocation and the completion of the first success, in time or not.
    pub first_ok_ns: Option<Range<u64>>,
    /// The latest success.
    pub latest_ok_ns: Option<u64>,
}

#[derive(Default)]
pub(super) struct Counts {
    all: Vec<Count>,
    /// The positions of the counts that were not stopped.
    running: Vec<usize>,
}

impl Counts {
    pub(super) fn start(&mut self, function: Function, time_ns: Range<u64>) -> CountId {
        self.running.push(self.all.len());
        self.all.push(Count { function, time_ns, ..Count::default() });
        CountId(self.all.len() - 1)
    }

    pub(super) fn stop(&mut self, id: CountId) {
        self.running.retain(|position| *position != id.0);
    }

    pub(super) fn get(&self, id: CountId) -> Count {
        self.all[id.0].clone()
    }

    pub(super) fn invoke(&mut self, function: Function, now_ns: u64) {
        for &position in &self.running {
            let count = &mut self.all[position];
            if count.includes(function, now_ns) && now_ns <= count.time_ns.end {
                count.tried += 1;
            }
        }
    }

    pub(super) fn complete(
        &mut self,
        function: Function,
        time_ns: Range<u64>,
        evidence: Evidence<'_>,
    ) {
        for &position in &self.running {
            let count = &mut self.all[position];
            if !count.includes(function, time_ns.start) {
                continue;
            }
            let is_in_time = time_ns.end <= count.time_ns.end;
            if evidence == Evidence::Served {
                count.ok += u64::from(is_in_time);
                count.first_ok_ns.get_or_insert(time_ns.clone());
                count.latest_ok_ns = Some(time_ns.end);
            } else {
                count.failed += 1;
            }
            if evidence == Evidence::Answered && is_in_time {
                // The count may have been started with a time in the past.
                count.tried = count.tried.saturating_sub(1);
            }
        }
    }
}

impl Count {
    fn includes(&self, function: Function, invoked_ns: u64) -> bool {
        self.function == function && invoked_ns >= self.time_ns.start
    }
}
