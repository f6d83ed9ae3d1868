//! The clock of the front. It ends leases, evicts clients that do not read, and notices that the node is cut
//! off or removed.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use node::kv::mvcc::{LeaseId, Timers, View};
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::{Condition, Front, State, locked};

const TICK: Duration = Duration::from_millis(100);
/// Of a longer time between two ticks, only this much counts. The process was paused, so its leader may be gone.
const GAP_MS_MAX: u64 = 500;
/// After this time without a leader, streams that require one end. It is that of etcd.
const CUT_OFF: Duration = Duration::from_secs(3);
/// The most expiries in flight.
const PROPOSED_MAX: usize = 1_000;

/// The timers of the leases, and the time up to which they have counted.
pub struct Expiry(Mutex<(Timers, Instant)>);

impl Expiry {
    pub(super) fn new() -> Expiry {
        Expiry(Mutex::new((Timers::default(), Instant::now())))
    }
}

impl Front {
    /// Returns the time that a lease has left, as this node counts it.
    pub fn time_left(&self, lease: LeaseId) -> Duration {
        Duration::from_millis(
            self.with_timers(|timers, _, _| timers.left_ms(lease)).flatten().unwrap_or(0),
        )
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
}

pub(super) async fn run(front: Arc<Front>) {
    let (mut proposed, mut led) = (JoinSet::new(), Instant::now());
    loop {
        sleep(TICK).await;
        front.mailbox.fetch_overdue();
        let state = front.state();
        if state.leader.is_some() {
            led = Instant::now();
        }
        let now = match led.elapsed() {
            _ if state.is_removed => Condition::Removed,
            silence if silence < CUT_OFF => Condition::Serving,
            _ => Condition::CutOff,
        };
        front.set_condition(now);
        front.budget.evict_if_short();
        front.events.evict_if_short();
        while proposed.try_join_next().is_some() {}
        let expiries = front.with_timers(|timers, state, view| {
            let room = if state.leader.is_some() { PROPOSED_MAX - proposed.len() } else { 0 };
            timers.expiries(view, state.leader == Some(front.node), room)
        });
        for expiry in expiries.unwrap_or_default() {
            let front = front.clone();
            // After a failure, the timer repeats it.
            proposed.spawn(async move { drop(front.expire(&expiry).await) });
        }
    }
}
