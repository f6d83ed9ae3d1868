//! The state of the node after a turn, and its way from the node's thread to the front.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use node::kv::Store;
use node::kv::mvcc::{Revision, View};
use node::protocol::{Index, NodeId, Roster};
use node::server::Observed;
use node::wire::ClusterId;
use tokio::sync::Notify;

use super::locked;

/// Keeping one for long keeps all values that were replaced since, so no stream holds one while it waits.
#[derive(Default)]
pub struct State {
    pub store: Store,
    pub applied: Index,
    pub leader: Option<NodeId>,
    /// See [`Observed::round`].
    pub round: u64,
    /// Zero until the cluster has formed.
    pub cluster_id: u64,
    /// None before the first turn of the node.
    pub roster: Option<Roster>,
    /// Whether the node was removed, or has not been added yet.
    pub is_removed: bool,
}

/// Holds the latest state until the front takes it. The history is in the state, so none is missed.
#[derive(Clone, Default)]
pub struct Mailbox {
    shared: Arc<(Mutex<Slot>, Notify)>,
    /// What identifies the state that this clone has posted last.
    posted: Option<(Index, Option<NodeId>, u64, u64)>,
}

#[derive(Default)]
struct Slot {
    state: Option<State>,
    /// States that the front has missed, and that may take long to free. The node must not do that.
    large: Vec<State>,
    turned: Option<Instant>,
}

impl State {
    /// Panics at level 1: see [`Front::local`](super::Front::local).
    pub fn view(&self) -> View<'_> {
        self.store.view().expect("calls wait for level 2, from which there is no way back")
    }

    /// The revision; zero at level 1.
    pub fn revision(&self) -> Revision {
        self.store.view().map_or(0, |view| view.revision())
    }

    /// Whether the keys or the history have shrunk by more than a megabyte from this state to `next`.
    fn is_far_larger_than(&self, next: &State) -> bool {
        let sizes = |it: &State| {
            [it.store.pairs_bytes(), it.store.view().map_or(0, |view| view.history_bytes().0)]
        };
        sizes(self).into_iter().zip(sizes(next)).any(|(own, next)| own > next + (1 << 20))
    }
}

impl Mailbox {
    /// Records a turn of the node, and posts its state if that has changed.
    pub fn post(&mut self, observed: &Observed<'_>) {
        let &Observed { applied, leader, round, cluster_id, .. } = observed;
        let cluster_id = ClusterId::number(cluster_id);
        let is_new = self.posted.replace((applied, leader, round, cluster_id)) != self.posted;
        let state = is_new.then(|| {
            let (store, roster) = (observed.store().clone(), Some(observed.roster()));
            let is_removed = !observed.is_member();
            State {
                store,
                applied,
                leader: leader.filter(|_| !is_removed),
                round,
                cluster_id,
                roster,
                is_removed,
            }
        });
        let (slot, notify) = &*self.shared;
        let mut slot = locked(slot);
        slot.turned = Some(Instant::now());
        if let Some(state) = state {
            let frees_much =
                slot.state.as_ref().is_some_and(|missed| missed.is_far_larger_than(&state));
            let mut missed = slot.state.replace(state);
            slot.large.extend(missed.take_if(|_| frees_much));
            drop((slot, missed));
            notify.notify_one();
        }
    }

    pub(super) fn take(&self) -> Option<State> {
        let mut slot = locked(&self.shared.0);
        let (state, large) = (slot.state.take(), std::mem::take(&mut slot.large));
        drop((slot, large));
        state
    }

    /// Waits until there may be a state to take.
    pub(super) async fn posted(&self) {
        self.shared.1.notified().await;
    }

    pub(super) fn silence(&self) -> Duration {
        locked(&self.shared.0).turned.map_or(Duration::ZERO, |turned| turned.elapsed())
    }
}
