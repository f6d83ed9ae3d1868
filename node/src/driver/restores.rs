//! Keeps clients from a group whose restore has not finished: see [`mark`].

use crate::backup::mark;
use crate::config::Cluster;
use crate::kv::mvcc::{self, Entry};
use crate::kv::{Operation, Store};
use crate::protocol::Replica;
use tracing::warn;

/// The kind of a request that waits for its replica.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Call {
    /// A barrier, which the replica handles as a read. It shows no key.
    Barrier,
    /// A request that another attempt to restore needs: one for a session, for level 2, or for the mark itself.
    Takeover,
    /// A request of a restore that gets its reply while there is no mark: one that raises the revision, or that
    /// removes the mark.
    Unmarked,
    Ordinary,
}

/// The marks of all groups.
#[derive(Clone)]
pub(super) struct Restores {
    keys: Vec<Vec<u8>>,
    /// For each group, the result of [`mark::owner`], if it was needed since the replicas last acted.
    owners: Vec<Option<Option<u64>>>,
    has_warned: bool,
}

impl Call {
    pub(crate) fn of_read(key: &[u8]) -> Call {
        if mark::is_key(key) { Call::Takeover } else { Call::Ordinary }
    }

    pub(crate) fn of_write(entry: &Entry<'_>) -> Call {
        match entry {
            Entry::Level1(command) => match command.operation {
                Operation::Open => Call::Takeover,
                Operation::Put { key, .. } if mark::is_key(key) => Call::Takeover,
                Operation::Delete { key } if mark::is_key(key) => Call::Unmarked,
                _ => Call::Ordinary,
            },
            Entry::Level2(mvcc::Command { operation: mvcc::Operation::Advance { .. }, .. }) => {
                Call::Unmarked
            }
            Entry::Upgrade(_) => Call::Takeover,
            _ => Call::Ordinary,
        }
    }
}

impl Restores {
    pub(super) fn new(cluster: &Cluster) -> Restores {
        let keys = mark::keys(cluster);
        Restores { owners: vec![None; keys.len()], keys, has_warned: false }
    }

    /// Call this after the replicas have acted, because they may have set or removed a mark.
    pub(crate) fn forget_marks(&mut self) {
        self.owners.fill(None);
    }

    /// Whether a write must be refused, because it could make the keys of users look like those of a restore.
    /// The next restore would delete them. `replica`: that of the write's group, if this node has one.
    pub(crate) fn forbids(
        entry: &Entry<'_>,
        client: u64,
        replica: Option<&Replica<Store>>,
    ) -> bool {
        let Entry::Level1(command) = entry else { return false };
        match command.operation {
            operation if mark::forbids(&operation, client) => true,
            Operation::Put { key, .. } if mark::is_key(key) => replica.is_some_and(|replica| {
                let store = replica.machine();
                replica.status().leads.is_some()
                    && store.key_count() > 0
                    && mark::owner(store, key).is_none()
            }),
            _ => false,
        }
    }

    /// Whether a request that arrives must get *busy*. A follower redirects it, because its state may be old.
    pub(crate) fn refuses_at_once(
        &mut self,
        replica: &Replica<Store>,
        client: u64,
        call: Call,
    ) -> bool {
        // A new leader may not know yet that another attempt has taken the mark.
        if call == Call::Ordinary && mark::is_restorer(client) && replica.is_new_leader() {
            return true;
        }
        self.refuses(replica, client, call) && replica.status().leads.is_some()
    }

    /// Whether a request must get *busy* in place of its reply. A replica that has just started may apply
    /// the mark only after the request has arrived.
    pub(super) fn refuses(&mut self, replica: &Replica<Store>, client: u64, call: Call) -> bool {
        let group = replica.config().group.0 as usize;
        let Some(key) = self.keys.get(group) else { return false };
        let owner = *self.owners[group].get_or_insert_with(|| mark::owner(replica.machine(), key));
        let lacks_mark =
            call == Call::Ordinary && mark::is_restorer(client) && owner != Some(client);
        if lacks_mark {
            return true;
        }

        let is_refused = matches!(call, Call::Ordinary | Call::Unmarked)
            && owner.is_some_and(|owner| owner != client);
        if is_refused && !std::mem::replace(&mut self.has_warned, true) {
            warn!("refuses clients, because {}", mark::UNFINISHED);
        }
        is_refused
    }
}
