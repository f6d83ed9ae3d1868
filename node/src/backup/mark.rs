//! The mark of a restore that has not finished. While a group has it, the group serves only that restore.
//!
//! The mark is an ordinary key, so it is replicated and survives restarts at every level, and nodes of earlier
//! releases apply it like any other. Its value is the number of the client that restores. Nodes refuse
//! all other writes of the key, and a first mark in a group that has keys.
//!
//! A further attempt first deletes the keys of the earlier one. It also removes the users of that
//! attempt, or reports that they remain. Nodes refuse writes of the earlier attempt, but a leader
//! that has just started may accept some. The timers of leases stand still while the mark exists.

use crate::config::Cluster;
use crate::kv::Store;
use crate::kv::mvcc::{Step, Txn};
use crate::placement::Table;
use crate::protocol::StateMachine;
use crate::wire::Reply;
use quorate_client::reserved::PREFIX;
pub use quorate_client::reserved::{REFUSAL, is_key, value};
pub(crate) use quorate_client::reserved::{forbids, is_restorer};

/// The key in a cluster with one group.
pub const KEY: &[u8] = b"\0\xffrestore\0\0";

/// The cause and the remedy, for clients and logs.
pub const UNFINISHED: &str = "a restore has not finished; wait for it, or run kv restore again if it was interrupted, \
                              which deletes the present keys; to keep them, run kv restore --unlock";

/// Returns the key for each group, in their order. Empty if the limits of the cluster allow no such key.
pub fn keys(cluster: &Cluster) -> Vec<Vec<u8>> {
    if cluster.limits.exceeded(KEY, [&value(0), &[]]).is_some() {
        return Vec::new();
    }
    let table = Table::new(cluster);
    let key_of = |group| {
        let mut candidates = (0..=u16::MAX).map(|number| [PREFIX, &number.to_le_bytes()].concat());
        candidates.find(|key| table.group_of(key) == group).expect("each group has many slots")
    };
    table.groups().map(key_of).collect()
}

/// Returns the client that restores, if `store` has a mark under this key.
pub fn owner(store: &Store, key: &[u8]) -> Option<u64> {
    let Reply::Found(value) = store.query(key) else { return None };
    owner_in(&value)
}

/// Returns the client that the value of a mark names. Release 0.4 let users write the key; a value of another
/// size is theirs, and no mark.
pub fn owner_in(value: &[u8]) -> Option<u64> {
    value.try_into().ok().map(u64::from_le_bytes)
}

/// Whether the mark of a store at level 2 is a key of a user, which release 0.4 allowed. A restore compacts the store
/// just before it creates its mark, and no client can do so afterwards. Keys from level 1 have the revision 1.
pub(crate) fn is_of_a_user(store: &Store) -> bool {
    let Some(view) = store.view() else { return false };
    view.get(KEY).is_some_and(|mark| mark.stamp().created - 1 > view.floor().max(0))
}

/// Whether a transaction may put a reserved key, in any branch.
pub fn is_put_by(txn: &Txn<'_>) -> bool {
    txn.success.iter().chain(&txn.failure).any(|step| match step {
        Step::Put(put) => is_key(put.key),
        Step::Txn(nested) => is_put_by(nested),
        Step::Range(_) | Step::Delete(_) => false,
    })
}
