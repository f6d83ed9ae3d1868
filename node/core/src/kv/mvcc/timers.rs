//! When one node proposes to end a lease. The caller passes the time in.
//!
//! A node counts from when it saw the latest renewal, which is after the client sent it. So a lease lasts
//! at least its seconds, unless a clock runs too fast. All nodes count, so an election restarts nothing.
//! A node that has restarted or lagged counts less than others, so the time that a lease has left is the
//! least of all nodes. The proposal names the renewal, so that of a deposed leader or of a lagging node is void.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use super::{LeaseId, Operation, View};
use crate::protocol::Index;

/// How much later a follower proposes an expiry, in case the leader counts no time or started later.
const FOLLOWER_DELAY_MS: u64 = 1_000;
/// The time after which an expiry is proposed again, if the lease is still there.
const REPETITION_MS: u64 = 1_000;

/// Invariant: `due` has the `due_ms` of each timer.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Timers {
    /// The time for which this node has had a leader. Without one, no client could renew a lease.
    now_ms: u64,
    /// All renewals before this index were seen.
    seen: Index,
    timers: BTreeMap<LeaseId, Timer>,
    due: BTreeSet<(u64, LeaseId)>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Timer {
    renewed_at: Index,
    end_ms: u64,
    /// When to propose the expiry next.
    due_ms: u64,
}

impl Timers {
    /// Counts time in which this node had a leader. Call it before `observe`, with all time up to now.
    pub fn advance(&mut self, elapsed_ms: u64) {
        self.now_ms += elapsed_ms;
    }

    /// Starts the timers of the leases that were granted or renewed since the last call.
    pub fn observe(&mut self, view: &View<'_>) {
        for (id, lease) in view.leases_from(self.seen) {
            // One more, because the clock drops fractions.
            let end_ms = (self.now_ms + 1).saturating_add(lease.ttl_s.saturating_mul(1_000));
            self.set(id, Timer { renewed_at: lease.renewed_at, end_ms, due_ms: end_ms });
            self.seen = lease.renewed_at.plus(1);
        }
        if self.timers.len() > 2 * view.lease_count() {
            self.timers.retain(|id, _| view.lease(*id).is_some());
            self.due.retain(|(_, id)| self.timers.contains_key(id));
        }
    }

    /// Returns the time that a lease has left; none if it was not observed.
    pub fn left_ms(&self, id: LeaseId) -> Option<u64> {
        self.timers.get(&id).map(|timer| (timer.end_ms - 1).saturating_sub(self.now_ms))
    }

    /// As [`Timers::left_ms`], but none if this node has not observed the renewal at this index last.
    pub fn left_since_ms(&self, id: LeaseId, renewed_at: Index) -> Option<u64> {
        self.timers.get(&id).filter(|timer| timer.renewed_at == renewed_at).and(self.left_ms(id))
    }

    /// Returns up to `count_max` expiries to propose now. `leads`: whether this node is the leader.
    pub fn expiries(
        &mut self,
        view: &View<'_>,
        leads: bool,
        count_max: usize,
    ) -> Vec<Operation<'static>> {
        let (delay_ms, mut expiries) = (if leads { 0 } else { FOLLOWER_DELAY_MS }, Vec::new());
        while expiries.len() < count_max
            && let Some(&(due_ms, lease)) = self.due.first()
            && due_ms.saturating_add(delay_ms) <= self.now_ms
        {
            self.due.pop_first();
            let timer = self.timers.remove(&lease).expect("each due lease has a timer");
            if view.lease(lease).is_some() {
                self.set(lease, Timer { due_ms: self.now_ms + REPETITION_MS, ..timer });
                expiries.push(Operation::Expire { lease, renewed_at: timer.renewed_at });
            }
        }
        expiries
    }

    fn set(&mut self, id: LeaseId, timer: Timer) {
        if let Some(before) = self.timers.insert(id, timer) {
            self.due.remove(&(before.due_ms, id));
        }
        self.due.insert((timer.due_ms, id));
    }
}
