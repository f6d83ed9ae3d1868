//! etcd's snapshot: a file of bbolt with etcd's buckets, followed by its SHA-256.
//!
//! | bucket | key | value |
//! |---|---|---|
//! | `key` | the revision and the position within it; with `t` for a deletion | a `KeyValue` |
//! | `lease` | the id | a [`StoredLease`] |
//! | `meta` | `finishedCompactRev`, `scheduledCompactRev` | a revision |
//! | `auth` | `authEnabled`, `authRevision` | 0 or 1; a number of 8 bytes |
//! | `authUsers`, `authRoles` | the name | a `User`, a `Role` |

mod bolt;
mod read;
mod write;

use quorate_core::kv::mvcc::Revision;

use crate::users::{ROLE, USER};

pub(crate) use read::Snapshot;
pub(crate) use write::Layout;

const KEYS: &str = "key";
const LEASES: &str = "lease";
const META: &str = "meta";
const AUTH: &str = "auth";
const ENABLED: &[u8] = b"authEnabled";
const AUTH_REVISION: &[u8] = b"authRevision";
/// The buckets of roles and users, with the starts of their names in the registry.
const KINDS: [(&str, &[u8]); 2] = [("authRoles", ROLE), ("authUsers", USER)];
const COMPACTIONS: [&str; 2] = ["finishedCompactRev", "scheduledCompactRev"];

const HASH_BYTES: u64 = 32;
/// The size of a key of [`KEYS`], without the mark of a deletion.
const POSITION_BYTES: usize = 17;
const DELETION: u8 = b't';

#[derive(prost::Message)]
struct StoredLease {
    #[prost(int64, tag = "1")]
    id: i64,
    #[prost(int64, tag = "2")]
    ttl_s: i64,
}

/// The key of the change number `at` of a revision.
fn position(revision: Revision, at: u64) -> Vec<u8> {
    [&revision.to_be_bytes()[..], b"_", &at.to_be_bytes()].concat()
}
