//! The state of the node after a turn.

use node::backup::mark;
use node::driver::Observed;
use quorate_client::wire::ClusterId;
use quorate_core::kv::Store;
use quorate_core::kv::mvcc::{Revision, View};
use quorate_core::protocol::{Health, Index, NodeId, Roster};

use crate::error::{Error, Result};
use crate::users::Users;

/// The start of the names of the items for raised alarms. The id of a member follows.
pub(crate) const ALARMS: &[u8] = b"alarms/";

/// Keeping one for long keeps all values that were replaced since, so no stream holds one while it waits.
#[derive(Default)]
pub(crate) struct State {
    pub store: Store,
    pub applied: Index,
    pub leader: Option<NodeId>,
    /// A node that is not a member counts as serving, because it passes writes on.
    pub health: Health,
    /// See [`Observed::round`].
    pub round: u64,
    /// None until the cluster has formed, or has listed this node.
    pub cluster_id: Option<ClusterId>,
    /// None before the first turn of the node.
    pub roster: Option<Roster>,
    /// Whether the node was removed, or has not been added yet.
    pub is_removed: bool,
    /// Whether the store has only a part of a backup.
    pub is_restoring: bool,
    /// See [`Observed::lacks_room`].
    pub lacks_room: bool,
    /// See [`Observed::is_withdrawn`].
    pub is_withdrawn: bool,
}

impl State {
    pub(super) fn of(observed: &Observed<'_>) -> State {
        let is_removed = !observed.is_member();
        State {
            store: observed.store().clone(),
            applied: observed.applied,
            leader: observed.leader.filter(|_| !is_removed),
            health: if is_removed { Health::Serving } else { observed.health },
            round: observed.round,
            cluster_id: observed.cluster_id,
            roster: Some(observed.roster()),
            is_removed,
            lacks_room: observed.lacks_room,
            is_withdrawn: observed.is_withdrawn,
            is_restoring: mark::owner(observed.store(), mark::KEY).is_some(),
        }
    }

    pub(crate) fn votes(&self, node: NodeId) -> bool {
        let mut members = self.roster.iter().flat_map(|roster| roster.members.list());
        members.any(|member| member.node == node && member.votes)
    }

    /// Panics at level 1: see [`Front::local`](super::Front::local).
    pub(crate) fn view(&self) -> View<'_> {
        self.store.view().expect("calls wait for level 2, from which there is no way back")
    }

    /// Why this node gets no entries, if it does not.
    pub(crate) fn standstill(&self) -> Option<Error> {
        self.is_removed.then_some(Error::Removed).or(self.is_withdrawn.then_some(Error::Withdrawn))
    }

    /// Fails if clients must not see the keys.
    pub(crate) fn check_restored(&self) -> Result<()> {
        if self.is_restoring { Err(Error::RESTORING) } else { Ok(()) }
    }

    /// The users, if authentication is on.
    pub(crate) fn enabled_users(&self) -> Option<Users<'_>> {
        Some(Users(self.store.view()?.registry())).filter(|users| users.are_enabled())
    }

    /// The version of the registry; zero below level 3.
    pub(crate) fn registry_version(&self) -> u64 {
        self.store.view().map_or(0, |view| view.registry().version())
    }

    /// The ids for which clients have raised the alarm NOSPACE.
    pub(crate) fn alarms(&self) -> impl Iterator<Item = u64> {
        let registry = self.store.view().map(|view| view.registry()).filter(|it| it.version() > 0);
        let items = registry.into_iter().flat_map(|registry| registry.starting_with(ALARMS));
        items.filter_map(|(name, _)| str::from_utf8(&name[ALARMS.len()..]).ok()?.parse().ok())
    }

    /// The revision; zero at level 1.
    pub(crate) fn revision(&self) -> Revision {
        self.store.view().map_or(0, |view| view.revision())
    }

    /// Whether the keys or the history have shrunk by more than a megabyte from this state to `next`.
    pub(super) fn is_far_larger_than(&self, next: &State) -> bool {
        let sizes = |it: &State| {
            [it.store.pairs_bytes(), it.store.view().map_or(0, |view| view.history_bytes().0)]
        };
        sizes(self).into_iter().zip(sizes(next)).any(|(own, next)| own > next + (1 << 20))
    }
}
