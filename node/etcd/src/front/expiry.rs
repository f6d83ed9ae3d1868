//! Ends leases, and reports the time that they have left.
//!
//! A lease must not end only because its renewals could not reach the log. Time without a leader does not count,
//! nor does that of a restore. But a dead leader is trusted for an election timeout, and one with a full log takes
//! no writes. So before it proposes expiries, a node writes a probe. If that was held up, renewals were, too, and
//! they get a head start. The node also waits for the renewals that are queued at any member.
//!
//! The head start is one second. The reported time to live is the lowest among the nodes that reply
//! about as fast as a majority. Just after a grant, it can be the full time; in etcd, it comes from
//! the leader, and is always lower.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use futures_util::StreamExt;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use quorate_client::client::{Done, Question};
use quorate_core::kv::mvcc::{LeaseId, TimerQuery, Timers, View};
use quorate_core::protocol::Index;
use tokio::time::{sleep, timeout};

use super::{Front, State, WAITING_BYTES, locked};
use crate::error::Result;

const TICK: Duration = Duration::from_millis(100);
/// Of a longer time between two ticks, only this much counts. The process was paused, so its leader may be gone.
const GAP_MS_MAX: u64 = 500;
/// A probe that takes longer was held up.
const PROBE_MAX: Duration = Duration::from_millis(400);
/// The head start of renewals. On fast links, a front repeats a request at least every 0.8 s.
const HEAD_START: Duration = Duration::from_secs(1);
/// The time by which the answer of an equal member may be later than that of a majority.
const STRAGGLER_TIME: Duration = Duration::from_millis(50);
/// The most expiries in flight.
const PROPOSED_MAX: usize = 1_000;
/// The longest wait for queued renewals, so that a faulty member cannot keep all leases alive.
const QUEUE_WAIT_MAX: Duration = Duration::from_secs(60);
/// Asks for how long the oldest renewal in the queue of a member has waited.
const QUEUE_QUERY: TimerQuery = TimerQuery { lease: LeaseId::NONE, renewed_at: Index::ZERO };

/// The timers of the leases, and the time up to which they have counted.
pub(super) struct Expiry(Mutex<(Timers, Instant)>);

impl Expiry {
    pub(super) fn new() -> Expiry {
        Expiry(Mutex::new((Timers::default(), Instant::now())))
    }

    /// Returns the time after which this node ends a lease, for another member.
    fn left_ms(&self, TimerQuery { lease, renewed_at }: TimerQuery) -> Option<u64> {
        let (timers, counted) = &*locked(&self.0);
        let uncounted_ms = GAP_MS_MAX.min(counted.elapsed().as_millis() as u64);
        Some(timers.left_since_ms(lease, renewed_at)?.saturating_sub(uncounted_ms))
    }
}

impl Front {
    /// Returns the time that a lease has left after the renewal in `query`. The first node that has counted it
    /// ends the lease, and this one may have started late.
    pub(crate) async fn time_left(&self, query: TimerQuery) -> Duration {
        let asked = Instant::now();
        let of_others = self.ask_prompt_timers(query).await.into_iter().min();
        let own = self.with_timers(|timers, _, _| timers.left_ms(query.lease)).flatten();
        let of_others =
            of_others.map(|ms| Duration::from_millis(ms).saturating_sub(asked.elapsed()));
        of_others.into_iter().fold(Duration::from_millis(own.unwrap_or(0)), Duration::min)
    }

    /// Answers the query of another member, in milliseconds.
    pub(super) fn answer_timer(&self, query: TimerQuery) -> Option<u64> {
        if query == QUEUE_QUERY {
            self.leases.longest_wait().map(|wait| wait.as_millis() as u64)
        } else {
            self.expiry.left_ms(query)
        }
    }

    /// Counts the time and the renewals up to now.
    pub(super) fn count_lease_time(&self) {
        self.with_timers(|_, _, _| ());
    }

    /// Counts the time and the renewals up to now, and then calls `then`; none at level 1.
    fn with_timers<T>(&self, then: impl FnOnce(&mut Timers, &State, &View<'_>) -> T) -> Option<T> {
        let (timers, counted) = &mut *locked(&self.expiry.0);
        // Taken under the lock: with an older state than the last, the timers would forget the newest leases.
        let state = self.state();
        let elapsed_ms = counted.elapsed().as_millis() as u64;
        *counted += Duration::from_millis(elapsed_ms);
        if takes_renewals(&state) {
            timers.advance(elapsed_ms.min(GAP_MS_MAX));
        }
        let view = state.store.view()?;
        timers.observe(&view);
        Some(then(timers, &state, &view))
    }

    /// Waits until the log takes writes, and has done so for long enough that waiting renewals have arrived.
    async fn await_renewals(&self) {
        let started = Instant::now();
        let mut had_outage = false;
        while self.write_probe().await.is_err() {
            had_outage = true;
            sleep(TICK).await;
        }
        had_outage |= self.leader_age() < started.elapsed() + HEAD_START;
        if had_outage || started.elapsed() > PROBE_MAX {
            sleep(HEAD_START + 2 * self.mailbox.longest_round_trip()).await;
        }

        // After an outage, clients have had to send their renewals again.
        let cutoff = if had_outage { Instant::now() } else { started };
        let _ = timeout(QUEUE_WAIT_MAX, await_queues(cutoff, || self.longest_renewal_wait())).await;
    }

    /// Writes an entry without an effect, even if clients have used up the budget.
    async fn write_probe(&self) -> Result<()> {
        self.caught_up().await?;
        self.leases.renew(LeaseId::NONE, self.budget.count(WAITING_BYTES)).await.map(drop)
    }

    /// For how long the oldest renewal in the queue of any member has waited.
    async fn longest_renewal_wait(&self) -> Option<Duration> {
        let answers: Vec<_> = self.ask_timers(QUEUE_QUERY).collect().await;
        let of_others = answers.into_iter().flatten().map(Duration::from_millis);
        of_others.chain(self.leases.longest_wait()).max()
    }

    /// Returns the answers of the other members that are about as fast as a majority.
    async fn ask_prompt_timers(&self, query: TimerQuery) -> Vec<u64> {
        let asked = Instant::now();
        let mut pending = self.ask_timers(query);
        let majority = pending.len().div_ceil(2);
        let mut answers: Vec<_> = pending.by_ref().take(majority).collect().await;
        let stragglers = pending.take_until(sleep(asked.elapsed() + STRAGGLER_TIME));
        answers.extend(stragglers.collect::<Vec<_>>().await);
        answers.into_iter().flatten().collect()
    }

    /// Returns the answer of each other member that runs, in milliseconds, as it arrives.
    fn ask_timers(&self, query: TimerQuery) -> FuturesUnordered<impl Future<Output = Option<u64>>> {
        let answer = move |node| async move {
            match self.ask(node, None, Question::Timer(query)).await? {
                Done::Found(bytes) => Some(u64::from_le_bytes(bytes[..].try_into().ok()?)),
                _ => None,
            }
        };
        self.running_members().into_iter().map(answer).collect()
    }
}

pub(super) async fn run(front: Arc<Front>) {
    loop {
        sleep(TICK).await;
        let expiries = front.with_timers(|timers, state, view| {
            let room = if takes_renewals(state) { PROPOSED_MAX } else { 0 };
            timers.expiries(view, state.leader == Some(front.node), room)
        });
        if let Some(expiries) = expiries.filter(|expiries| !expiries.is_empty()) {
            front.await_renewals().await;
            // After a failure, the timer repeats it.
            join_all(expiries.iter().map(|expiry| front.leases.expire(expiry))).await;
        }
    }
}

fn takes_renewals(state: &State) -> bool {
    state.leader.is_some() && !state.is_restoring
}

/// Waits until the renewals that were queued before `cutoff` have their results. Later ones do not prolong the wait.
async fn await_queues<Wait: Future<Output = Option<Duration>>>(
    cutoff: Instant,
    mut longest_wait: impl FnMut() -> Wait,
) {
    let mut waited = cutoff.elapsed();
    while longest_wait().await.is_some_and(|wait| wait >= waited) {
        sleep(TICK).await;
        waited = cutoff.elapsed();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn expiries_wait_for_earlier_renewals_but_not_for_later_ones() {
        let mut waits = [3_600, 3_600, 0, 0].map(Duration::from_secs).into_iter();
        await_queues(Instant::now(), || std::future::ready(waits.next())).await;
        assert_eq!(waits.len(), 1);
    }
}
