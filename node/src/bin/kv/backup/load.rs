//! Restores a backup of format 2, with the revisions of its keys.
//!
//! ```text
//!   Advance, if empty ─► Register users ─► Load keys ─► Grant leases ─► Load their keys ─► Advance
//! ```
//! Clients may have seen later revisions than the backup has, and must never see them go back. So the
//! cluster continues far ahead. Loaded keys cause no events; the second advance compacts the revision at
//! which they were missing, so a client that has started to watch meanwhile reads again.

use std::io::{self, Write};
use std::time::SystemTime;

use node::backup::pairs;
use node::internal::Proposer;
use node::internal::counted;
use node::internal::{Head, pages};
use node::kv::mvcc::{
    HISTORY_BYTES, JOINED_BYTES_MAX, LeaseId, Operation, REVISION_MAX, Receipt, Refusal, Revision,
};
use node::wire::GroupId;
use serde_json::json;

use super::super::{Kv, Report, Stop};
use super::verified::Verified;
use super::{IN_FLIGHT_BYTES, Progress, WRITE_BYTES, interrupted};

/// The operations of one restore.
struct Loader<'a> {
    kv: &'a Kv,
    proposer: Proposer,
    in_flight_bytes: usize,
    progress: Progress,
    /// The number of keys in the backup.
    count: u64,
}

impl Kv {
    /// Lets an empty cluster at level 2 continue far ahead, before it gets a backup of format 1. That has no
    /// revision, but its cluster may have had some later.
    pub(super) fn skip_revisions(&self) -> Result<(), Stop> {
        let Some(revision) = self.revision()? else { return Ok(()) };
        let (proposer, progress) = (self.proposer()?, Progress::new());
        let mut loader = Loader { kv: self, proposer, in_flight_bytes: 0, progress, count: 0 };
        loader.start(REVISION_MAX.min(self.revision_after(revision)))
    }

    /// Returns the revision at which the cluster continues after a backup with this one.
    fn revision_after(&self, backup: Revision) -> Revision {
        let clock = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
        let (revision, is_by_clock) = node::internal::continued_revision(backup, clock);
        if !is_by_clock && self.revision_min.is_none() {
            let _ = writeln!(
                io::stderr(),
                "kv: the clock is not set, or behind the revision of the backup, so another restore of it \
                 would repeat revisions; then give --revision-min"
            );
        }
        revision.max(self.revision_min.unwrap_or(0))
    }

    /// Loads a backup with this head. Raises a cluster at level 1 first.
    pub(super) fn load(&mut self, backup: &Verified, head: &Head) -> Result<Report, Stop> {
        let revision = self.revision_after(head.revision);
        if revision >= REVISION_MAX {
            return Err(Stop::refused(format!(
                "the revision {} is too high for a cluster to continue from it",
                head.revision
            )));
        }
        let has_users = !head.users.is_empty();
        if has_users {
            self.check_members_for_level(3)?;
        }
        let (_, is_raised) = self.reach_level_2(HISTORY_BYTES)?;
        let mut replaced = Vec::new();
        if has_users {
            let index = self.first_page(GroupId(0), pages::OF_LEVEL_2)?.index;
            replaced = self.read_users(index)?;
        }
        let (proposer, progress, count) = (self.proposer()?, Progress::new(), backup.count);
        let mut loader = Loader { kv: self, proposer, in_flight_bytes: 0, progress, count };
        loader.start(revision)?;
        if has_users {
            loader.register(&replaced, &head.users)?;
        }
        loader.load(backup, false)?;
        // Last, because the time of a lease starts with its grant.
        if !head.leases.is_empty() {
            for &(lease, ttl_s) in &head.leases {
                loader.propose(&Operation::Grant { lease, ttl_s })?;
            }
            loader.wait(0)?;
            loader.load(backup, true)?;
        }
        let revision = loader.advance(revision, false)?.after;
        let (keys, leases) = (loader.progress.pairs, head.leases.len() as u64);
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
        } else if is_raised {
            text += "; the cluster was raised to level 2";
        }
        let json = json!({
            "keys": keys, "leases": leases, "left_out": count - keys, "has_users": has_users, "revision": revision,
        });
        Ok(Report::done(text, json))
    }
}

impl Loader<'_> {
    /// Advances a cluster that must be empty.
    fn start(&mut self, revision: Revision) -> Result<(), Stop> {
        let result = self.advance(revision, true)?.result;
        result
            .map(drop)
            .map_err(|_| Stop::refused("another client writes to this cluster; stop it"))
    }

    fn advance(&mut self, revision: Revision, if_empty: bool) -> Result<Receipt, Stop> {
        self.proposer.propose(0, encoded(&Operation::Advance { revision, if_empty }));
        self.receipt()
    }

    /// Replaces the users, before there is a key that they protect. Both are blocks of pairs.
    fn register(&mut self, replaced: &[u8], users: &[u8]) -> Result<(), Stop> {
        let removals = pairs(replaced).flatten().map(|(name, _)| (name, None));
        let edits = removals.chain(pairs(users).flatten().map(|(name, it)| (name, Some(it))));
        // The first raises the level.
        for edits in [Vec::new(), edits.collect()] {
            self.propose(&Operation::Register { version: None, edits })?;
            self.wait(0)?;
        }
        Ok(())
    }

    /// Loads the keys that have a lease, or the others.
    fn load(&mut self, backup: &Verified, with_lease: bool) -> Result<(), Stop> {
        let mut reader = backup.reader().map_err(|why| self.stopped(why))?;
        while let Some(block) = reader.stored_block().map_err(|why| self.stopped(why))? {
            let pairs = node::internal::stamped(&block).flatten();
            let pairs = pairs.filter(|(_, stamp, _)| (stamp.lease != LeaseId::NONE) == with_lease);
            let pairs: Vec<_> = pairs.collect();
            if !pairs.is_empty() {
                self.propose(&Operation::Load(pairs))?;
            }
        }
        self.wait(0)
    }

    fn propose(&mut self, operation: &Operation<'_>) -> Result<(), Stop> {
        let operation = encoded(operation);
        if operation.len() > JOINED_BYTES_MAX {
            return Err(self.stopped("the users and roles have more than 8 MiB"));
        }
        let size_bytes = WRITE_BYTES + operation.len();
        self.in_flight_bytes += size_bytes;
        self.proposer.propose(size_bytes as u64, operation);
        self.wait(IN_FLIGHT_BYTES)
    }

    /// Waits until at most this many bytes are in flight.
    fn wait(&mut self, bytes_max: usize) -> Result<(), Stop> {
        while self.in_flight_bytes > bytes_max {
            let Receipt { result, count, .. } = self.receipt()?;
            match result {
                Ok(_) | Err(Refusal::LeaseExists) => self.progress.add(count),
                Err(Refusal::NotEmpty) => {
                    return Err(self.stopped("another client writes to this cluster"));
                }
                Err(_) => return Err(self.stopped("a key has impossible revisions")),
            }
        }
        Ok(())
    }

    fn receipt(&mut self) -> Result<Receipt, Stop> {
        let (size_bytes, result) = self.kv.finished(&mut self.proposer);
        self.in_flight_bytes -= size_bytes as usize;
        result.map_err(|why| self.stopped(why))
    }

    fn stopped(&self, why: impl std::fmt::Display) -> Stop {
        interrupted(self.progress.pairs, self.count, why)
    }
}

fn encoded(operation: &Operation<'_>) -> Vec<u8> {
    let mut bytes = Vec::new();
    operation.encode(&mut bytes);
    bytes
}
