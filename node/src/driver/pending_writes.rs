//! The writes that wait for their decision, and whose copies would do harm in the log.
//!
//! - A large write. On a slow link between nodes, a client repeats it long before it is replicated. Each copy
//!   would delay the reply further.
//! - The opening of a session. Each copy would open another one, and evict that of another client.

use crate::wire::{Command, Operation, SMALL_REQUEST_BYTES_MAX};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// After these times, a copy is handled again. The answer to the first one may have been discarded.
const LARGE_WRITE_WAIT: Duration = Duration::from_secs(10);
const OPEN_WAIT: Duration = Duration::from_secs(1);

const SWEEP_INTERVAL: Duration = Duration::from_secs(1);

/// The time until which copies are dropped, by client and request number.
#[derive(Clone, Default)]
pub struct PendingWrites {
    deadlines: BTreeMap<(u64, u64), Instant>,
    next_sweep: Option<Instant>,
}

impl PendingWrites {
    /// Records a write that is about to reach its replica. Returns false if an earlier copy still waits there.
    pub fn admit(&mut self, request: (u64, u64), entry: &[u8], now: Instant) -> bool {
        let wait = if entry.len() > SMALL_REQUEST_BYTES_MAX {
            LARGE_WRITE_WAIT
        } else if Command::decode(entry).is_ok_and(|command| command.operation == Operation::Open) {
            OPEN_WAIT
        } else {
            return true;
        };
        if self.next_sweep.is_none_or(|sweep| sweep <= now) {
            self.deadlines.retain(|_, deadline| now < *deadline);
            self.next_sweep = Some(now + SWEEP_INTERVAL);
        }

        let is_new = self.deadlines.get(&request).is_none_or(|deadline| *deadline <= now);
        if is_new {
            self.deadlines.insert(request, now + wait);
        }
        is_new
    }

    /// Notes that the replica has answered a request.
    pub fn remove(&mut self, request: (u64, u64)) {
        self.deadlines.remove(&request);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(operation: Operation<'_>) -> Vec<u8> {
        let mut entry = Vec::new();
        Command { operation, ..Command::OPEN }.encode(&mut entry);
        entry
    }

    #[test]
    fn harmful_copy_is_dropped_until_the_answer_or_the_timeout() {
        let now = Instant::now();
        let large = entry(Operation::Put { key: b"k", value: &[0; 60_000] });
        for (entry, wait) in [(large, LARGE_WRITE_WAIT), (entry(Operation::Open), OPEN_WAIT)] {
            let mut pending = PendingWrites::default();
            assert!(pending.admit((1, 2), &entry, now));
            assert!(!pending.admit((1, 2), &entry, now + wait / 2));
            assert!(pending.admit((2, 2), &entry, now), "another client");
            pending.remove((1, 2));
            assert!(pending.admit((1, 2), &entry, now));
            assert!(pending.admit((2, 2), &entry, now + wait));
        }
    }

    #[test]
    fn copy_of_a_small_write_is_handled() {
        let mut pending = PendingWrites::default();
        let small = entry(Operation::Put { key: b"k", value: b"v" });
        assert!((0..2).all(|_| pending.admit((1, 1), &small, Instant::now())));
    }
}
