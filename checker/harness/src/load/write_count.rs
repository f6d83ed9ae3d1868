//! Counts the writes that start after some moment.

use crate::workloads::Completion;

/// The writes of the load that were invoked from `from_ns` on.
#[derive(Clone, Copy, Debug, Default)]
pub struct WriteCount {
    /// The start of the count.
    pub from_ns: u64,
    /// The time until which a write is in time.
    pub deadline_ns: u64,
    /// Those that were invoked in time. A compare-and-set that found another value has not tried to write.
    pub tried: u64,
    /// Those that were invoked later, and have failed.
    pub failed_later: u64,
    /// Those that have succeeded in time.
    pub ok: u64,
    /// The first success, in time or not.
    pub first_ok_ns: Option<u64>,
    /// The latest success.
    pub latest_ok_ns: Option<u64>,
}

impl WriteCount {
    pub(super) fn invoke(&mut self, now_ns: u64) {
        self.tried += u64::from((self.from_ns..=self.deadline_ns).contains(&now_ns));
    }

    pub(super) fn complete(&mut self, invoked_ns: u64, now_ns: u64, completion: &Completion) {
        if invoked_ns < self.from_ns {
            return;
        }
        let is_in_time = invoked_ns <= self.deadline_ns;
        match completion {
            Completion::Ok(_) => {
                self.ok += u64::from(now_ns <= self.deadline_ns);
                self.first_ok_ns.get_or_insert(now_ns);
                self.latest_ok_ns = Some(now_ns);
            }
            Completion::Mismatch(_) => {
                self.tried -= u64::from(is_in_time && now_ns <= self.deadline_ns)
            }
            _ => self.failed_later += u64::from(!is_in_time),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn neither_an_earlier_write_nor_a_late_reply_nor_a_mismatch_counts() {
        let mut count = WriteCount { from_ns: 10, deadline_ns: 20, ..WriteCount::default() };
        for (invoked_ns, now_ns, completion) in [
            (9, 11, Completion::DONE),
            (12, 13, Completion::Mismatch(None)),
            (14, 21, Completion::DONE),
        ] {
            count.invoke(invoked_ns);
            count.complete(invoked_ns, now_ns, &completion);
        }
        assert_eq!((count.tried, count.ok, count.first_ok_ns), (1, 0, Some(21)));
    }
}
