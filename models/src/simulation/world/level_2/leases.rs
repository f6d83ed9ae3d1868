//! The timers of leases on every node. No expiry may be proposed early.

use super::calls::TTL_S_MAX;
use crate::simulation::tally::Case;
use crate::simulation::world::World;
use crate::simulation::world::checks::Violation;
use quorate_core::kv::mvcc::{LeaseId, Operation, Timers};

/// How much faster the time of leases passes, so that many of them end within a run.
const SPEED: u64 = 10;
/// The longest time until an abandoned lease's expiry is proposed. A follower waits a second longer than the lease
/// lasts, and a dropped expiry is repeated after a second.
pub(crate) const LEASE_US_MAX: u64 = (TTL_S_MAX + 2) * 1_000_000 / SPEED;
/// The most expiries that wait for a client. The timers repeat those that are dropped.
const EXPIRIES_MAX: usize = 4;

#[derive(Clone, Default)]
pub(super) struct Clock {
    timers: Timers,
    /// The virtual time up to which the timers have counted; none before the first tick.
    counted_us: Option<u64>,
    /// The time of leases that was too short for the timers.
    rest_us: u64,
    /// The expiries whose first proposal was lost.
    lost: Vec<Operation<'static>>,
}

impl World {
    /// Lets the next idle client request a lease that no other operation names.
    pub(crate) fn request_lease(&mut self) {
        let grant = Operation::Grant { lease: LeaseId(i64::MAX), ttl_s: TTL_S_MAX };
        self.callers.proposals.push_back(grant);
    }

    /// Lets a node count the time since its last tick, and propose expiries.
    pub(super) fn count_lease_time(&mut self, at: usize) -> Result<(), Violation> {
        let (now_us, node) = (self.queue.now_us(), &mut self.nodes[at]);
        let Some(driver) = &node.driver else { return Ok(()) };
        let replica = driver.groups.at(0).replica();
        let Some(view) = replica.machine().view() else { return Ok(()) };
        let clock = &mut node.front.clock;
        let percent = node.clock.percent();
        self.callers.clock_percent_max = self.callers.clock_percent_max.max(percent);
        let elapsed_us = now_us - clock.counted_us.replace(now_us).unwrap_or(now_us);
        let elapsed_us = clock.rest_us + elapsed_us * SPEED * percent / 100;
        clock.rest_us = elapsed_us % 1_000;
        let leader = replica.heard_leader().map(|ballot| ballot.node);
        let has_leader = leader.is_some();
        if has_leader {
            clock.timers.advance(elapsed_us / 1_000);
        }
        clock.timers.observe(&view);
        let leads = leader == Some(replica.config().node);
        let room = if has_leader { EXPIRIES_MAX } else { 0 };
        for expiry in clock.timers.expiries(&view, leads, room) {
            self.check_expiry(&expiry).map_err(|early| format!("n{} {early}", at + 1))?;
            self.tally.cases.count(Case::ExpiryProposed);
            self.tally.cases.add(Case::ExpiryOfFollower, !leads);
            let lost = &mut self.nodes[at].front.clock.lost;
            if self.callers.loses_expiries && !lost.contains(&expiry) {
                lost.push(expiry);
                continue;
            }
            let expiries = &mut self.callers.proposals;
            if expiries.len() < EXPIRIES_MAX && !expiries.contains(&expiry) {
                expiries.push_back(expiry);
            }
        }
        Ok(())
    }

    /// Fails unless the lease has lasted its seconds since the client sent the renewal, by the fastest
    /// clock so far. The reference checks that a later renewal makes the expiry void.
    fn check_expiry(&self, expiry: &Operation<'_>) -> Result<(), Violation> {
        let renewal = match expiry {
            Operation::Expire { renewed_at, .. } => self.reference().renewal(*renewed_at),
            _ => None,
        };
        let (sent_us, ttl_s) =
            renewal.ok_or_else(|| format!("proposes {expiry:?}, which names no renewal"))?;
        let elapsed_us = self.queue.now_us() - sent_us;
        match elapsed_us * SPEED * self.callers.clock_percent_max / 100 / 1_000 {
            ms if ms >= ttl_s * 1_000 => Ok(()),
            ms => Err(format!("ends a lease of {ttl_s} s after {ms} ms: {expiry:?}")),
        }
    }
}
