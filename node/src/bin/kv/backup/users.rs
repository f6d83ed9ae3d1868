//! The users and roles of a restore. A backup with users replaces those of the cluster. One without keeps them,
//! unless an earlier attempt has brought them: the operator may not have their passwords.

use node::backup::{pages, pairs};
use quorate_client::wire::GroupId;
use quorate_core::kv::mvcc::{Edit, GUARD, Operation};

use super::super::{Kv, Stop};
use super::download::Download;
use super::restorer::Restorer;

/// An item of the registry that exists while the users are those of a restore that has not finished.
const OF_RESTORE: &[u8] = b"users/of-restore";

impl Kv {
    /// Returns the items of the users and roles of a cluster at level 2, as a block of pairs.
    pub(super) fn current_users(&mut self) -> Result<Vec<u8>, Stop> {
        let (mut download, _) = Download::start(self, GroupId(0), pages::OF_LEVEL_2)?;
        download
            .users()?
            .ok_or_else(|| Stop::failed("the leader was restarted; run kv restore again"))
    }
}

/// Fails if `users` would switch off the authentication that an operator has switched on. Both are blocks of pairs.
pub(super) fn check_replacement(earlier: &[u8], users: &[u8]) -> Result<(), Stop> {
    let are_enabled = |users| pairs(users).flatten().any(|(name, _)| name == GUARD);
    if are_enabled(earlier) && !are_enabled(users) && !are_of_restore(earlier) {
        return Err(Stop::refused(
            "the backup has users or roles with authentication off, so every client could read and \
             write all keys; keep clients out, run etcdctl auth disable, restore, and enable it again",
        ));
    }
    Ok(())
}

/// Replaces the users, before there is a key that they protect. Both are blocks of pairs.
pub(super) fn replace(restorer: &mut Restorer, earlier: &[u8], users: &[u8]) -> Result<(), Stop> {
    let mut edits = removals(earlier);
    edits.extend(pairs(users).flatten().map(|(name, value)| (name, Some(value))));
    edits.push((OF_RESTORE, Some(b"")));
    // The first raises the level.
    register(restorer, Vec::new())?;
    register(restorer, edits)
}

/// Makes the users of [`replace`] those of the cluster. Call it before the marks are removed.
pub(super) fn keep(restorer: &mut Restorer) -> Result<(), Stop> {
    register(restorer, vec![(OF_RESTORE, None)])
}

/// Removes `earlier`, the users that the cluster had, if an earlier attempt has brought them. Returns a remark for
/// the report.
pub(super) fn remove_of_earlier_attempt(
    restorer: &mut Restorer,
    earlier: &[u8],
) -> Result<&'static str, Stop> {
    if earlier.is_empty() {
        return Ok("");
    }
    if !are_of_restore(earlier) {
        return Ok(
            "; the cluster keeps its users and roles, which may be those of the earlier attempt",
        );
    }
    register(restorer, removals(earlier))?;
    Ok("; removed the users and roles of the earlier attempt, so authentication is off")
}

/// Whether a restore that has not finished has brought these users.
pub(super) fn are_of_restore(users: &[u8]) -> bool {
    pairs(users).flatten().any(|(name, _)| name == OF_RESTORE)
}

fn removals(users: &[u8]) -> Vec<Edit<'_>> {
    pairs(users).flatten().map(|(name, _)| (name, None)).collect()
}

fn register(restorer: &mut Restorer, edits: Vec<Edit<'_>>) -> Result<(), Stop> {
    restorer.propose(&Operation::Register { version: None, edits })?;
    restorer.flush()
}
