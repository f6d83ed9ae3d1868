//! The queue of the renewals of all clients of a node. The caller passes the time in.
//!
//! ```text
//!   request ─► waiting: one for each lease, shared by its requests ─► in flight: one for each lease ─► receipt
//! ```
//! A request never shares a renewal that is in flight. That may have run before the client sent the request, so
//! the lease would end earlier than the client expects.

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};
use std::time::{Duration, Instant};

use futures_util::FutureExt;
use futures_util::future::Shared;
use quorate_core::kv::mvcc::{LeaseId, Receipt};
use tokio::sync::oneshot;

use super::Reserved;
use crate::error::{Error, Result};

/// The most renewals in flight. The sessions of a proposer have room for twice as many commands.
const IN_FLIGHT_MAX: usize = 4_096;

/// The result of a renewal, for all its requests.
pub(super) type Renewed = Shared<oneshot::Receiver<Result<Receipt>>>;

/// Invariant: `ready` has the numbers in `waiting` whose lease is not in `in_flight`.
#[derive(Default)]
pub(super) struct Renewals {
    /// The renewals without a result, by their numbers, which ascend with the time of arrival.
    unfinished: BTreeMap<u64, Renewal>,
    /// The renewals that were not proposed yet.
    waiting: HashMap<LeaseId, (u64, Renewed)>,
    /// The renewals that may be proposed now.
    ready: BTreeSet<u64>,
    /// The renewals to propose again. They still count as in flight.
    repeated: VecDeque<u64>,
    /// For each lease with a renewal in flight, the value of `receipts` when that was proposed.
    in_flight: HashMap<LeaseId, u64>,
    last_number: u64,
    /// The number of receipts so far.
    receipts: u64,
    /// The time for which a request is repeated.
    timeout: Duration,
}

struct Renewal {
    lease: LeaseId,
    arrived: Instant,
    reply: oneshot::Sender<Result<Receipt>>,
    _reserved: Reserved,
}

impl Renewals {
    pub(super) fn new(timeout: Duration) -> Renewals {
        Renewals { timeout, ..Renewals::default() }
    }

    /// Adds a request. Drops `reserved` if the request shares an earlier renewal.
    pub(super) fn add(&mut self, lease: LeaseId, reserved: Reserved, now: Instant) -> Renewed {
        if let Some((_, renewed)) = self.waiting.get(&lease) {
            return renewed.clone();
        }

        self.last_number += 1;
        let number = self.last_number;
        let (reply, renewed) = oneshot::channel();
        let renewed = renewed.shared();
        self.unfinished.insert(number, Renewal { lease, arrived: now, reply, _reserved: reserved });
        self.waiting.insert(lease, (number, renewed.clone()));
        if !self.in_flight.contains_key(&lease) {
            self.ready.insert(number);
        }
        renewed
    }

    /// Returns the number and the lease of the next renewal to propose, oldest first.
    pub(super) fn next_proposal(&mut self) -> Option<(u64, LeaseId)> {
        let number = self.repeated.pop_front().or_else(|| self.take_ready())?;
        let lease = self.unfinished[&number].lease;
        self.in_flight.insert(lease, self.receipts);
        Some((number, lease))
    }

    /// Takes the result of a proposal. One that has failed while others succeeded has waited behind those, and
    /// is repeated.
    pub(super) fn finish(&mut self, number: u64, result: Result<Receipt>, now: Instant) {
        let lease = self.unfinished[&number].lease;
        match &result {
            Ok(_) => self.receipts += 1,
            Err(_) if self.receipts > self.in_flight[&lease] => {
                self.repeated.push_back(number);
                return;
            }
            Err(_) => {}
        }

        self.in_flight.remove(&lease);
        if let Some((next, _)) = self.waiting.get(&lease) {
            self.ready.insert(*next);
        }
        if let Err(error) = &result {
            self.fail_overdue(error, now);
        }
        self.reply(number, result);
    }

    /// When the oldest request without a result has arrived.
    pub(super) fn oldest_arrival(&self) -> Option<Instant> {
        self.unfinished.values().next().map(|renewal| renewal.arrived)
    }

    fn take_ready(&mut self) -> Option<u64> {
        if self.in_flight.len() == IN_FLIGHT_MAX {
            return None;
        }
        let number = self.ready.pop_first()?;
        self.waiting.remove(&self.unfinished[&number].lease);
        Some(number)
    }

    /// Fails the renewals that have waited for a whole timeout, so that their clients try another node.
    fn fail_overdue(&mut self, error: &Error, now: Instant) {
        while let Some(&number) = self.ready.first() {
            let Renewal { lease, arrived, .. } = self.unfinished[&number];
            if now < arrived + self.timeout {
                return;
            }
            self.ready.remove(&number);
            self.waiting.remove(&lease);
            self.reply(number, Err(error.clone()));
        }
    }

    fn reply(&mut self, number: u64, result: Result<Receipt>) {
        let renewal = self.unfinished.remove(&number).expect("each renewal has one result");
        // Its clients may have left.
        let _ = renewal.reply.send(result);
    }
}

#[cfg(test)]
mod tests {
    use quorate_core::protocol::Index;

    use super::super::Budget;
    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(7);

    fn add(renewals: &mut Renewals, lease: usize, now: Instant) -> Renewed {
        renewals.add(LeaseId(lease as i64), Budget::new(1).count(1), now)
    }

    fn proposals(renewals: &mut Renewals) -> Vec<u64> {
        std::iter::from_fn(|| renewals.next_proposal()).map(|(number, _)| number).collect()
    }

    fn receipt(applied: u64) -> Result<Receipt> {
        Ok(Receipt::of_barrier(Index(applied), 0))
    }

    fn result(renewed: &Renewed) -> Option<Result<Receipt>> {
        renewed.clone().now_or_never().map(|received| received.unwrap())
    }

    #[test]
    fn requests_share_a_renewal_only_until_it_is_proposed() {
        let mut renewals = Renewals::new(TIMEOUT);
        let now = Instant::now();
        let early = [7, 7].map(|lease| add(&mut renewals, lease, now));
        assert_eq!(proposals(&mut renewals), [1]);
        let late = [7, 7].map(|lease| add(&mut renewals, lease, now + TIMEOUT));
        assert_eq!(renewals.next_proposal(), None);
        assert_eq!(renewals.oldest_arrival(), Some(now));

        renewals.finish(1, receipt(10), now);
        assert!(early.iter().all(|renewed| result(renewed) == Some(receipt(10))));
        assert_eq!(renewals.oldest_arrival(), Some(now + TIMEOUT));

        assert_eq!(proposals(&mut renewals), [2]);
        renewals.finish(2, receipt(11), now);
        assert!(late.iter().all(|renewed| result(renewed) == Some(receipt(11))));
        assert_eq!(renewals.oldest_arrival(), None);
    }

    #[test]
    fn renewal_fails_only_if_no_other_has_succeeded_meanwhile() {
        let mut renewals = Renewals::new(TIMEOUT);
        let now = Instant::now();
        let [_, slow] = [7, 8].map(|lease| add(&mut renewals, lease, now));
        assert_eq!(proposals(&mut renewals), [1, 2]);
        renewals.finish(1, receipt(10), now);
        renewals.finish(2, Err(Error::TimedOut), now);
        assert_eq!(result(&slow), None);

        assert_eq!(proposals(&mut renewals), [2]);
        renewals.finish(2, Err(Error::TimedOut), now);
        assert_eq!(result(&slow), Some(Err(Error::TimedOut)));
    }

    #[test]
    fn long_queue_fails_after_one_timeout_without_a_leader() {
        let mut renewals = Renewals::new(TIMEOUT);
        let now = Instant::now();
        let all: Vec<_> =
            (0..3 * IN_FLIGHT_MAX).map(|lease| add(&mut renewals, lease, now)).collect();
        let proposed = proposals(&mut renewals);
        assert_eq!(proposed.len(), IN_FLIGHT_MAX);

        for number in proposed {
            renewals.finish(number, Err(Error::NoLeader), now + TIMEOUT);
        }
        assert!(all.iter().all(|renewed| result(renewed) == Some(Err(Error::NoLeader))));
        assert!(renewals.waiting.is_empty() && renewals.in_flight.is_empty());
    }
}
