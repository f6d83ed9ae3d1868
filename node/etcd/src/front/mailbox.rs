//! The way of a state from the node's thread to the front.
//!
//! After the node has posted a state, each write copies the part of the store that it changes, which takes
//! longer than the write. So the node posts each state only while the front needs that.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use node::driver::Observed;
use quorate_client::wire::ClusterId;
use quorate_core::kv::mvcc::Revision;
use quorate_core::protocol::{Health, Index, NodeId};
use tokio::sync::Notify;

use super::{State, locked};

/// A state that no call needs is posted at most this often, for the timers of leases.
const PERIOD: Duration = Duration::from_millis(100);
/// It is also posted when the size of the store has changed by this fraction, and at least by `STEP_BYTES_MIN`. Otherwise
/// fast writes would go far beyond the quota.
const STEP_FRACTION: u64 = 64;
const STEP_BYTES_MIN: u64 = 256 << 10;

/// Holds the latest posted state until the front takes it. The history is in the state, so no change is missed.
#[derive(Clone)]
pub(crate) struct Mailbox(Arc<Shared>);

/// What the front must learn at once when the node applies entries.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum Need {
    #[default]
    Nothing,
    /// Their number.
    Applied,
    State,
}

struct Shared {
    slot: Mutex<Slot>,
    news: Notify,
    /// Makes the node take a turn.
    wake_node: Box<dyn Fn() + Send + Sync>,
}

#[derive(Default)]
struct Slot {
    state: Option<State>,
    /// States that the front has missed, and that may take long to free. The node must not do that.
    large: Vec<State>,
    need: Need,
    /// The node after its last turn, and when it last posted a state.
    turned: Option<Mark>,
    posted: Option<Mark>,
    /// The members that the node does not suspect.
    round_trips: Vec<(NodeId, Duration)>,
}

#[derive(Clone, Copy)]
struct Mark {
    time: Instant,
    applied: Index,
    /// What counts towards the quota.
    size_bytes: u64,
    /// The start of the history. The front must drop its last state before the memory of earlier revisions is free.
    oldest: Revision,
    /// What changes without an entry: the leader, the health, the round, the id of the cluster, whether the node is a member,
    /// the limit of the history, and whether there is room.
    standing: (Option<NodeId>, Health, u64, u64, bool, u64, [bool; 2]),
}

impl Mailbox {
    pub(crate) fn new(wake_node: impl Fn() + Send + Sync + 'static) -> Mailbox {
        let (slot, news) = Default::default();
        Mailbox(Arc::new(Shared { slot, news, wake_node: Box::new(wake_node) }))
    }

    /// Records a turn of the node, and posts its state if that is due.
    pub(crate) fn post(&self, observed: &Observed<'_>) {
        let &Observed { applied, leader, health, round, cluster_id, .. } = observed;
        let history_bytes_max = observed.store().view().map_or(0, |view| view.history_bytes().1);
        let standing = (
            leader,
            health,
            round,
            ClusterId::number(cluster_id),
            observed.is_member(),
            history_bytes_max,
            [observed.lacks_room, observed.is_withdrawn],
        );
        let oldest = observed.store().view().map_or(0, |view| view.oldest());
        let size_bytes = observed.store().memory_bytes();
        self.record(Mark { time: Instant::now(), applied, size_bytes, oldest, standing }, || {
            State::of(observed)
        });
        let round_trips = &mut locked(&self.0.slot).round_trips;
        round_trips.clear();
        round_trips.extend(observed.round_trips());
    }

    fn record(&self, now: Mark, state: impl FnOnce() -> State) {
        let mut slot = locked(&self.0.slot);
        let has_applied = slot.turned.replace(now).is_none_or(|last| last.applied != now.applied);
        let is_due = slot.posted.is_none_or(|last| {
            let step_bytes = (last.size_bytes / STEP_FRACTION).max(STEP_BYTES_MIN);
            let is_wanted = slot.need == Need::State
                || now.time >= last.time + PERIOD
                || now.size_bytes.abs_diff(last.size_bytes) >= step_bytes;
            let has_changed = last.applied != now.applied || last.oldest != now.oldest;
            last.standing != now.standing || has_changed && is_wanted
        });
        let is_news = is_due || has_applied && slot.need != Need::Nothing;
        let mut missed = None;
        if is_due {
            let state = state();
            let frees_much = slot.state.as_ref().is_some_and(|it| it.is_far_larger_than(&state));
            (missed, slot.posted) = (slot.state.replace(state), Some(now));
            slot.large.extend(missed.take_if(|_| frees_much));
        }
        drop((slot, missed));
        if is_news {
            self.0.news.notify_one();
        }
    }

    /// Returns a new state, if there is one, and the number of entries that the node has applied. `need`
    /// holds until the next call.
    pub(super) fn take(&self, need: Need) -> (Option<State>, Index) {
        let mut slot = locked(&self.0.slot);
        let (applied, posted) = (Mark::applied(slot.turned), Mark::applied(slot.posted));
        let is_new_need = std::mem::replace(&mut slot.need, need) != need;
        let (state, large) = (slot.state.take(), std::mem::take(&mut slot.large));
        drop((slot, large));
        if need == Need::State && is_new_need && posted != applied {
            (self.0.wake_node)();
        }
        (state, applied)
    }

    /// Makes an idle node post a state that it has held back.
    pub(super) fn fetch_overdue(&self) {
        let Slot { turned, posted, .. } = *locked(&self.0.slot);
        if Mark::applied(posted) != Mark::applied(turned) {
            (self.0.wake_node)();
        }
    }

    /// Waits until the next call of `take` is due.
    pub(super) async fn news(&self) {
        self.0.news.notified().await;
    }

    /// Causes a call of `take`, because the need has grown.
    pub(super) fn remind(&self) {
        self.0.news.notify_one();
    }

    /// The number of entries that the node has applied.
    pub(super) fn applied(&self) -> Index {
        Mark::applied(locked(&self.0.slot).turned)
    }

    /// The longest time for a round trip to a member; none if the node suspects it.
    pub(super) fn round_trip(&self, node: NodeId) -> Option<Duration> {
        let round_trips = &locked(&self.0.slot).round_trips;
        round_trips.iter().find(|(member, _)| *member == node).map(|(_, time)| *time)
    }

    pub(super) fn longest_round_trip(&self) -> Duration {
        locked(&self.0.slot).round_trips.iter().map(|(_, time)| *time).max().unwrap_or_default()
    }

    /// The time since the last turn of the node.
    pub(super) fn silence(&self) -> Duration {
        locked(&self.0.slot).turned.map_or(Duration::ZERO, |turned| turned.time.elapsed())
    }
}

impl Mark {
    fn applied(mark: Option<Mark>) -> Index {
        mark.map_or(Index::ZERO, |mark| mark.applied)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicU32;
    use std::sync::atomic::Ordering::Relaxed;

    use futures_util::FutureExt;

    use super::*;

    #[test]
    fn state_is_posted_before_the_store_has_grown_much() {
        let (mailbox, time) = (Mailbox::new(|| ()), Instant::now());
        let is_posted = |size_mb: u64| {
            let standing = (None, Health::Serving, 0, 0, true, 0, [false; 2]);
            let size_bytes = size_mb * 1_000_000;
            let mark = Mark { time, applied: Index(size_mb), size_bytes, oldest: 1, standing };
            mailbox.record(mark, State::default);
            mailbox.take(Need::Nothing).0.is_some()
        };
        assert_eq!([128, 129, 130, 131, 20].map(is_posted), [true, false, true, false, true]);
    }

    #[test]
    fn state_is_posted_when_it_is_needed_or_old_or_has_another_leader() {
        static WAKES: AtomicU32 = AtomicU32::new(0);
        let (mailbox, start) = (Mailbox::new(|| _ = WAKES.fetch_add(1, Relaxed)), Instant::now());
        // Returns whether the front was woken, and the state that it takes with its next need.
        let turn = |(time_ms, applied, round), need| {
            let (time, applied) = (start + Duration::from_millis(time_ms), Index(applied));
            let mark = Mark {
                time,
                applied,
                size_bytes: 0,
                oldest: 1,
                standing: (None, Health::Serving, round, 0, true, 0, [false; 2]),
            };
            mailbox.record(mark, || State { applied, ..State::default() });
            let is_woken = mailbox.news().now_or_never().is_some();
            let (state, latest) = mailbox.take(need);
            assert_eq!(latest, applied);
            (is_woken, state.map(|state| state.applied.0))
        };
        assert_eq!(turn((0, 1, 1), Need::Nothing), (true, Some(1)));
        assert_eq!(turn((10, 2, 1), Need::Nothing), (false, None));
        assert_eq!(turn((100, 2, 1), Need::Nothing), (true, Some(2)));
        assert_eq!(turn((110, 2, 2), Need::Applied), (true, Some(2)));
        assert_eq!(turn((120, 3, 2), Need::Applied), (true, None));
        assert_eq!(WAKES.load(Relaxed), 0);
        assert_eq!(turn((130, 3, 2), Need::State), (false, None));
        assert_eq!(WAKES.load(Relaxed), 1);
        assert_eq!(turn((131, 3, 2), Need::State), (true, Some(3)));
        assert_eq!(turn((132, 4, 2), Need::State), (true, Some(4)));
        assert_eq!(turn((900, 4, 2), Need::Nothing), (false, None));
        assert_eq!(turn((901, 5, 2), Need::Nothing), (true, Some(5)));
        mailbox.fetch_overdue();
        assert_eq!(WAKES.load(Relaxed), 1);
        assert_eq!(turn((902, 6, 2), Need::Nothing), (false, None));
        mailbox.fetch_overdue();
        assert_eq!(WAKES.load(Relaxed), 2);
    }
}
