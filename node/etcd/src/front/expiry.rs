//! Ends leases, and reports the time that they have left.
//!
//! A lease must not end only because its renewals could not reach the log. Time without a leader does not count.
//! But a dead leader is trusted for an election timeout, and one with a full log takes no writes. So before it
//! proposes expiries, a node writes a probe. If that was held up, renewals were, too, and they get a head start.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use node::kv::mvcc::{LeaseId, Operation, TimerQuery, Timers, View};
use tokio::time::sleep;

use super::{Front, State, locked};

const TICK: Duration = Duration::from_millis(100);
/// Of a longer time between two ticks, only this much counts. The process was paused, so its leader may be gone.
const GAP_MS_MAX: u64 = 500;
/// A probe that takes longer was held up.
const PROBE_MAX: Duration = Duration::from_millis(400);
/// The head start of renewals. A front repeats a request at least every 0.8 s.
const HEAD_START: Duration = Duration::from_secs(1);
/// The most expiries in flight.
const PROPOSED_MAX: usize = 1_000;

/// The timers of the leases, and the time up to which they have counted.
pub struct Expiry(Mutex<(Timers, Instant)>);

impl Expiry {
    pub(super) fn new() -> Expiry {
        Expiry(Mutex::new((Timers::default(), Instant::now())))
    }

    /// Returns the time after which this node ends a lease, for another member.
    pub(super) fn left_ms(&self, TimerQuery { lease, renewed_at }: TimerQuery) -> Option<u64> {
        let (timers, counted) = &*locked(&self.0);
        let uncounted_ms = GAP_MS_MAX.min(counted.elapsed().as_millis() as u64);
        Some(timers.left_since_ms(lease, renewed_at)?.saturating_sub(uncounted_ms))
    }
}

impl Front {
    /// Returns the time that a lease has left after the renewal in `query`. The first node that has counted it
    /// ends the lease, and this one may have started late.
    pub async fn time_left(&self, query: TimerQuery) -> Duration {
        let (asked, of_others) = (Instant::now(), self.times_left_ms(query).await);
        let own = self.with_timers(|timers, _, _| timers.left_ms(query.lease)).flatten();
        let of_others =
            of_others.map(|ms| Duration::from_millis(ms).saturating_sub(asked.elapsed()));
        of_others.into_iter().fold(Duration::from_millis(own.unwrap_or(0)), Duration::min)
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
        if state.leader.is_some() {
            timers.advance(elapsed_ms.min(GAP_MS_MAX));
        }
        let view = state.store.view()?;
        timers.observe(&view);
        Some(then(timers, &state, &view))
    }

    /// Waits until the log takes writes, and has done so for long enough that waiting renewals have arrived.
    async fn await_renewals(&self) {
        let started = Instant::now();
        while self.propose_own(&Operation::Renew(LeaseId::NONE)).await.is_err() {
            sleep(TICK).await;
        }
        if started.elapsed() > PROBE_MAX || self.leader_age() < HEAD_START {
            sleep(HEAD_START).await;
        }
    }
}

pub(super) async fn run(front: Arc<Front>) {
    loop {
        sleep(TICK).await;
        let expiries = front.with_timers(|timers, state, view| {
            let room = if state.leader.is_some() { PROPOSED_MAX } else { 0 };
            timers.expiries(view, state.leader == Some(front.node), room)
        });
        if let Some(expiries) = expiries.filter(|expiries| !expiries.is_empty()) {
            front.await_renewals().await;
            // After a failure, the timer repeats it.
            join_all(expiries.iter().map(|expiry| front.propose_own(expiry))).await;
        }
    }
}
