//! The mark of a restore that has not finished. While a group has it, the group serves only that restore.
//!
//! The mark is an ordinary key, so it is replicated and survives restarts at every level, and nodes of earlier
//! releases apply it like any other. Its value is the number of the client that restores.

use crate::config::Cluster;
use crate::kv::Store;
use crate::placement::Table;
use crate::protocol::StateMachine;
use crate::wire::Reply;

/// The start of the key. Two bytes follow, which place it in its group.
const PREFIX: &[u8] = b"\0\xffrestore";

/// The key in a cluster with one group.
pub const KEY: &[u8] = b"\0\xffrestore\0\0";

/// The cause and the remedy, for clients and logs.
pub const UNFINISHED: &str =
    "a restore has not finished; wait for it, or run kv restore again if it was interrupted";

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

/// Whether a key is that of the mark.
pub fn is_key(key: &[u8]) -> bool {
    key.len() == KEY.len() && key.starts_with(PREFIX)
}

/// The value of the mark that names a client as its owner.
pub fn value(client: u64) -> [u8; 8] {
    client.to_le_bytes()
}

/// Returns the client that restores, if `store` has a mark under this key.
pub fn owner(store: &Store, key: &[u8]) -> Option<u64> {
    let Reply::Found(value) = store.query(key) else { return None };
    Some(value.first_chunk().map_or(0, |bytes| u64::from_le_bytes(*bytes)))
}
