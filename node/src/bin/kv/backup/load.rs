//! Restores a backup of format 2, with the revisions of its keys.
//!
//! ```text
//!   Advance ─► mark ─► Register users ─► Load keys ─► Grant leases ─► Load their keys ─► Renew ─► unmark ─► Advance
//! ```
//! Clients may have seen later revisions than the backup has, and must never see them go back. So the
//! cluster continues far ahead. Loaded keys cause no events; the second advance compacts the revisions at
//! which they were missing, and those of the mark, so a client that has started to watch before reads again.

use node::backup::{Head, mark};
use quorate_core::kv::mvcc::{HISTORY_BYTES, LeaseId, Operation, REVISION_MAX};
use quorate_terminal::counted;
use serde_json::json;

use super::super::{Kv, Report, Stop};
use super::restore::Target;
use super::restorer::Restorer;
use super::users;
use super::verified::Verified;

impl Kv {
    /// Loads a backup with this head. Raises a cluster at level 1 first.
    pub(super) fn load(
        &mut self,
        backup: &Verified,
        head: &Head,
        target: Target,
    ) -> Result<Report, Stop> {
        let revision = self.revision_after(head.revision)?;
        if revision >= REVISION_MAX {
            return Err(Stop::refused(format!(
                "the revision {} is too high for a cluster to continue from it",
                head.revision
            )));
        }
        self.check_one_group()?;
        let has_users = !head.users.is_empty();
        if has_users {
            self.check_members_for_level(3)?;
        }
        let (_, is_raised) = self.reach_level_2(HISTORY_BYTES)?;
        let mut replaced = Vec::new();
        if has_users || target == Target::Unfinished {
            replaced = self.current_users()?;
        }
        if has_users {
            users::check_replacement(&replaced, &head.users)?;
        }

        let count = backup.count;
        let mut restorer = self.start_restore(target, Some(revision), count)?;
        let mut remark = "";
        if has_users {
            users::replace(&mut restorer, &replaced, &head.users)?;
        } else {
            remark = users::remove_of_earlier_attempt(&mut restorer, &replaced)?;
        }
        load_keys(&mut restorer, backup, false)?;
        if !head.leases.is_empty() {
            grant(&mut restorer, &head.leases)?;
            load_keys(&mut restorer, backup, true)?;
        }
        if has_users {
            users::keep(&mut restorer)?;
        }
        restorer.remove_marks()?;
        let revision = restorer.advance(revision, false)?.after;

        let keys = restorer.restored();
        let leases = head.leases.len() as u64;
        let mut text = counted(keys, "key");
        if leases > 0 {
            text += &format!(" and {}", counted(leases, "lease"));
        }
        text += &format!(" restored; the revision is {revision}");
        if keys < count {
            text += &format!("; left out {} whose lease has ended", counted(count - keys, "key"));
        }
        if has_users {
            text += "; the users and roles are those of the backup, and the cluster is at level 3";
        } else if !remark.is_empty() {
            text += remark;
        } else if is_raised {
            text += "; the cluster was raised to level 2";
        }
        let json = json!({
            "keys": keys, "leases": leases, "left_out": count - keys, "has_users": has_users, "revision": revision,
        });
        Ok(Report::done(text, json))
    }
}

fn grant(restorer: &mut Restorer, leases: &[(LeaseId, u64)]) -> Result<(), Stop> {
    for &(lease, ttl_s) in leases {
        restorer.propose(&Operation::Grant { lease, ttl_s })?;
    }
    restorer.flush()
}

/// Loads the keys that have a lease, or the others.
fn load_keys(restorer: &mut Restorer, backup: &Verified, with_lease: bool) -> Result<(), Stop> {
    let mut reader = backup.reader().map_err(|why| restorer.stopped(why))?;
    while let Some(block) = reader.stored_block().map_err(|why| restorer.stopped(why))? {
        let mut pairs: Vec<_> = node::backup::stamped(&block).flatten().collect();
        pairs.retain(|(key, stamp, _)| {
            !mark::is_key(key) && (stamp.lease != LeaseId::NONE) == with_lease
        });
        if !pairs.is_empty() {
            restorer.propose(&Operation::Load(pairs))?;
        }
    }
    restorer.flush()
}
