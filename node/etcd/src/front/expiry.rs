//! The clock of the front. It ends leases, and notices that the node is cut off from the leader.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use node::kv::mvcc::{LeaseId, Timers};
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::{Condition, Front, State, locked};

const TICK: Duration = Duration::from_millis(100);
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

    /// Returns the time that a lease of `state` has left, as this node counts it.
    pub fn left(&self, state: &State, lease: LeaseId) -> Duration {
        Duration::from_millis(self.update(state, |timers| timers.left_ms(lease)).unwrap_or(0))
    }

    /// Counts the time up to now and the renewals in `state`, which must be at level 2. Then calls `then`.
    fn update<T>(&self, state: &State, then: impl FnOnce(&mut Timers) -> T) -> T {
        let (timers, counted) = &mut *locked(&self.0);
        let elapsed_ms = counted.elapsed().as_millis() as u64;
        *counted += Duration::from_millis(elapsed_ms);
        if state.leader.is_some() {
            timers.advance(elapsed_ms);
        }
        timers.observe(&state.view());
        then(timers)
    }
}

pub(super) async fn run(front: Arc<Front>) {
    let (mut proposed, mut led) = (JoinSet::new(), Instant::now());
    loop {
        sleep(TICK).await;
        let state = front.state();
        if state.leader.is_some() {
            led = Instant::now();
        }
        let now = if led.elapsed() < CUT_OFF { Condition::Serving } else { Condition::CutOff };
        front.condition.send_if_modified(|condition| {
            *condition != Condition::Stopped && std::mem::replace(condition, now) != now
        });
        let Some(view) = state.store.view() else { continue };
        while proposed.try_join_next().is_some() {}
        let room = if state.leader.is_some() { PROPOSED_MAX - proposed.len() } else { 0 };
        let leads = state.leader == Some(front.node);
        for expiry in front.expiry.update(&state, |timers| timers.expiries(&view, leads, room)) {
            let front = front.clone();
            // After a failure, the timer repeats it.
            proposed.spawn(async move { drop(front.propose(&expiry).await) });
        }
    }
}
