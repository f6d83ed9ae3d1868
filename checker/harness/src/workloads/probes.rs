//! The operations of probes: plain reads and writes of the workload, on the keys that its clients use.
//!
//! Operations that depend on the state of their key get other keys. On a shared key, a healthy system may refuse each
//! `cas` and `acquire`, and a `dequeue` without a reply would excuse a lost element of the load.

use super::bank::BANK;
use super::counter::COUNTER;
use super::lock::LOCK;
use super::transactions::{APPEND, RW_REGISTER};
use super::{Draws, Operation, Origin, SeenValues, Workload};
use crate::load::BACKGROUND_KEYS;

/// The first key of probes. The background client uses lower keys, and deletions use higher keys.
pub(super) const PROBE_KEYS: usize = BACKGROUND_KEYS + 500;

/// Probes take turns among this many locks. At their highest rate, a lease ends long before its lock is tried again.
pub(super) const PROBE_LOCKS: usize = 500;

/// How a workload is probed key by key.
#[derive(Clone, Copy)]
pub(super) struct ProbedKeys {
    /// Returns the key that is in use at a place. Gets the place, and the number of places.
    pub at: fn(usize, usize, &SeenValues) -> usize,
    /// Creates a write that a healthy system never refuses.
    pub write: fn(&'static Workload, usize, &mut Draws, &SeenValues) -> Operation,
}

impl ProbedKeys {
    /// The first keys stay in use.
    pub(super) const FIXED: ProbedKeys = ProbedKeys {
        at: |place, _, _| place,
        write: |workload, key, draws, _| (workload.final_write)(key, draws.new_value()),
    };

    /// Each round has new keys.
    pub(crate) const OF_ROUND: ProbedKeys =
        ProbedKeys { at: |place, places, seen| seen.round() * places + place, ..ProbedKeys::FIXED };
}

impl Operation {
    /// Whether the state of the key may explain a refusal. A probe fits the state of its key.
    pub(crate) fn may_be_refused(&self) -> bool {
        self.function.may_be_refused && !self.is_probe
    }
}

impl Workload {
    /// Creates a read that changes nothing, if the workload has one. The final read of a queue would empty it.
    pub fn plain_read(&self) -> Option<fn(usize) -> Operation> {
        self.final_read.filter(|read| read(0).function.origin != Origin::Final)
    }

    /// Whether a write can replace an earlier one, or clients leave keys behind, and a plain read shows the loss. A counter
    /// and a bank keep every write in their sums.
    pub fn has_cold_keys(&self) -> bool {
        self.plain_read().is_some() && *self != COUNTER && *self != BANK
    }

    /// Whether its plain write takes a lock, which a healthy system may refuse.
    pub fn takes_locks(&self) -> bool {
        *self == LOCK
    }

    /// The operation that gives up the lock which a plain write has taken; `None` in other workloads.
    pub fn release(&'static self, key: usize) -> Option<Operation> {
        self.takes_locks().then(|| self.call("release", key, ()))
    }

    /// Whether it is `append` or `rw-register`.
    pub fn has_transactions(&self) -> bool {
        *self == APPEND || *self == RW_REGISTER
    }

    /// Whether some operation changes a key.
    pub fn has_writes(&self) -> bool {
        self.has_clients()
            && (self.final_read.is_some() || self.functions.iter().any(|function| function.writes))
    }

    /// Whether each key is probed by itself. A lock of the load may stay taken, so its key shows nothing.
    pub fn has_probed_keys(&self) -> bool {
        self.hooks.probed_keys.is_some()
    }

    /// The key that clients use at one of `places` places.
    pub fn key_in_use(&self, place: usize, places: usize, seen_values: &SeenValues) -> usize {
        self.hooks.probed_keys.map_or(place, |keys| (keys.at)(place, places, seen_values))
    }
}
