//! Cold keys are written once, and never again.
//!
//! The next write to a shared key hides that a fault has lost the one before. So the clients of the load write a few new
//! keys at the start and after each change of the faults, and read them at each node when all faults are healed. They do
//! so only while their own operations succeed, and no fault waits for them.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::BACKGROUND_KEYS;
use crate::workloads::{Operation, Workload};

/// The keys have numbers from here on, above those that are deleted.
pub const COLD_KEYS: usize = BACKGROUND_KEYS + 10_000;

/// The processes that write and read them have numbers from here on.
pub const COLD_PROCESSES: u64 = 910_000_000;

const KEYS_MAX: usize = 1_000;

/// The successful writes after each change of the faults, and the most tries for them.
const WRITES: u32 = 2;
const TRIES: u32 = 6;

/// The cold keys of a run, and the operations on them that are due.
#[derive(Default)]
pub struct ColdKeys {
    /// `None` if the run has no cold keys.
    workload: Option<&'static Workload>,
    /// The number of the keys whose write has started.
    count: usize,
    has_success: bool,
    writes_left: u32,
    tries_left: u32,
    /// The number of the keys that were added to `unread`.
    released: usize,
    /// By node.
    unread: BTreeMap<u16, BTreeSet<usize>>,
}

impl ColdKeys {
    /// `nodes`: those that clients may use.
    pub fn new(workload: &'static Workload, nodes: &[u16]) -> ColdKeys {
        let unread = nodes.iter().map(|node| (*node, BTreeSet::new())).collect();
        let mut keys = ColdKeys { workload: Some(workload), unread, ..ColdKeys::default() };
        keys.renew();
        keys
    }

    /// The keys so far, whatever the outcome of their writes. Empty as long as the system has accepted none.
    pub fn all(&self) -> Range<usize> {
        COLD_KEYS..COLD_KEYS + if self.has_success { self.count } else { 0 }
    }

    /// Lets each node read the new keys, and the oldest one again. Call it while no fault is active.
    pub fn release(&mut self) {
        let keys = self.all();
        for unread in self.unread.values_mut() {
            unread.extend(keys.clone().skip(self.released).chain(keys.clone().next()));
        }
        self.released = keys.len();
    }

    /// Removes a key that is due at a node. If its read fails, [`ColdKeys::put_back`] must follow.
    pub fn take_unread(&mut self, node: u16) -> Option<usize> {
        self.unread.get_mut(&node)?.pop_first()
    }

    /// Makes a key due again at a node, after a failed read.
    pub fn put_back(&mut self, node: u16, key: usize) {
        self.unread.entry(node).or_default().insert(key);
    }

    /// Call it after each change of the faults.
    pub(super) fn renew(&mut self) {
        self.writes_left = WRITES;
        self.tries_left = TRIES;
    }

    /// The read of [`ColdKeys::take_unread`].
    pub(super) fn take_read(&mut self, node: u16) -> Option<Operation> {
        Some(self.workload?.plain_read()?(self.take_unread(node)?))
    }

    /// The write that is due, if there is one. If it fails, [`ColdKeys::retry_write`] must follow.
    pub(super) fn take_write(&mut self) -> Option<Operation> {
        if self.writes_left == 0 || self.tries_left == 0 {
            return None;
        }
        self.writes_left -= 1;
        self.tries_left -= 1;
        let key = self.new_key()?;
        Some((self.workload?.final_write)(key, format!("cold.{}", key - COLD_KEYS)))
    }

    pub(super) fn retry_write(&mut self) {
        self.writes_left = WRITES.min(self.writes_left + 1);
    }

    /// A further key, unless the run has too many.
    pub(super) fn new_key(&mut self) -> Option<usize> {
        if self.workload.is_none() || self.count == KEYS_MAX {
            return None;
        }
        self.count += 1;
        Some(COLD_KEYS + self.count - 1)
    }

    /// Notes a successful write of any key.
    pub(super) fn succeed(&mut self, key: usize) {
        self.has_success |= key >= COLD_KEYS;
    }
}

#[cfg(test)]
mod tests {
    use std::iter;

    use super::*;
    use crate::workloads::register::REGISTER;

    fn written(cold: &mut ColdKeys) -> Vec<usize> {
        let keys = Vec::from_iter(iter::from_fn(|| cold.take_write()).map(|write| write.key));
        keys.iter().for_each(|key| cold.succeed(*key));
        keys.iter().map(|key| key - COLD_KEYS).collect()
    }

    fn unread(cold: &mut ColdKeys, node: u16) -> Vec<usize> {
        iter::from_fn(|| cold.take_unread(node)).map(|key| key - COLD_KEYS).collect()
    }

    #[test]
    fn each_node_reads_the_new_keys_and_the_oldest_one() {
        let cold = &mut ColdKeys::new(&REGISTER, &[1, 2]);
        assert_eq!((written(cold), unread(cold, 1)), (vec![0, 1], vec![]));
        cold.release();
        assert_eq!(unread(cold, 1), [0, 1]);
        cold.renew();
        assert_eq!(written(cold), [2, 3]);
        cold.release();
        assert_eq!((unread(cold, 1), unread(cold, 2)), (vec![0, 2, 3], vec![0, 1, 2, 3]));
    }

    #[test]
    fn keys_and_tries_are_bounded() {
        let cold = &mut ColdKeys::new(&REGISTER, &[1]);
        let failures = iter::from_fn(|| cold.take_write().inspect(|_| cold.retry_write()));
        assert_eq!((failures.count(), cold.all().len()), (TRIES as usize, 0));
        for _ in 0..KEYS_MAX {
            cold.renew();
            written(cold);
        }
        assert_eq!(cold.all().len(), KEYS_MAX);
    }
}
