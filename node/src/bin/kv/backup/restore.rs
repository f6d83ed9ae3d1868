//! `kv restore`: checks the cluster, and writes a backup into it while the [mark] keeps clients out.
//!
//! ```text
//!   check ─► raise the revision ─► set marks ─► delete the keys of an earlier attempt ─► write ─► remove marks
//! ```

use std::io::{self, Write};
use std::path::Path;
use std::time::{Duration, SystemTime};

use node::backup::{self, mark, pages};
use node::command_line::is_stream;
use quorate_client::client::{Done, Failure, Outcome, Pipeline, Request};
use quorate_core::kv::mvcc::{REVISION_MAX, Revision};
use quorate_terminal::counted;
use serde_json::json;

use super::super::{Kv, Report, Stop};
use super::download::Download;
use super::restorer::{NEW_CLUSTER, Restorer};
use super::verified::Verified;
use super::{etcd, stream, users};

/// How long a command that has failed looks for the mark, at least.
const MARK_TIMEOUT_MIN: Duration = Duration::from_millis(200);

/// A longer timeout means slow links or a busy machine, so the look gets a quarter of the excess, too.
const ORDINARY_TIMEOUT_MAX: Duration = Duration::from_secs(5);

const ANOTHER_CLIENT: &str = "another client writes to this cluster; stop it";
const MARK_OF_A_USER: &str = "no restore was running: a client had written the key that marks one. That key is \
                              removed, and the cluster serves its other keys again; restore only into an empty cluster";

/// The revision at which a restored cluster continues.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Continuation {
    ByClock,
    /// By the clock, but at least at this revision.
    AtLeast(Revision),
    AfterBackup,
}

/// The state of a cluster that can get a backup.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Target {
    Empty,
    /// It has the marks of an earlier attempt, and perhaps some of its keys.
    Unfinished,
}

impl Kv {
    /// Writes all pairs of a backup into the cluster, which must be empty. `skips_hash`: whether a snapshot of etcd
    /// may lack its hash.
    pub(crate) fn restore(&mut self, file: &Path, skips_hash: bool) -> Result<Report, Stop> {
        if !is_stream(file) && etcd::is_snapshot(file) {
            return self.restore_snapshot(file, skips_hash);
        }
        let limits = &self.cluster.limits;
        let backup = if is_stream(file) {
            Verified::of_stream(stream(io::stdin())?, Path::new("standard input"), limits)?
        } else {
            Verified::of_file(file, limits)?
        };
        self.restore_verified(&backup)
    }

    pub(super) fn restore_verified(&mut self, backup: &Verified) -> Result<Report, Stop> {
        let target = self.check_target()?;
        match &backup.head {
            Some(head) => self.load(backup, head, target),
            None => self.put_all(backup, target),
        }
    }

    /// Removes the marks, and no other key.
    pub(crate) fn unlock(&mut self) -> Result<Report, Stop> {
        let marks = self.find_marks()?;
        if marks.is_empty() {
            let text = "the cluster is not locked; nothing has changed";
            return Ok(Report::done(text.to_owned(), json!({"changed": false})));
        }

        // The usual advice is to run a restore, which would delete the keys.
        let stopped = |_| {
            Stop::unknown("the cluster may still be locked; see kv status, and repeat this command")
        };
        let mut restorer = self.take_over(marks).map_err(stopped)?;
        if self.revision()?.is_some() && users::are_of_restore(&self.current_users()?) {
            users::keep(&mut restorer).map_err(stopped)?;
        }
        restorer.remove_marks().map_err(stopped)?;
        let text =
            "unlocked; if a restore had not finished, the cluster serves only a part of its backup";
        Ok(Report::done(text.to_owned(), json!({"changed": true})))
    }

    /// Whether a group soon replies that it has the mark. That explains why other requests get no result.
    pub(crate) fn is_restoring(&self) -> bool {
        let timeout = MARK_TIMEOUT_MIN + self.timeout.saturating_sub(ORDINARY_TIMEOUT_MAX) / 4;
        let pipeline = Pipeline::connect(&self.cluster, self.secret.as_ref(), timeout);
        let Ok(mut pipeline) = pipeline else { return false };
        for key in &mark::keys(&self.cluster) {
            pipeline.submit(0, Request::Get { key });
        }
        while pipeline.in_flight() > 0 {
            if let Some(completion) = pipeline.poll(timeout)
                && let Outcome::Ok(Done::Found(value)) = completion.outcome
                && mark::owner_in(&value).is_some()
            {
                return true;
            }
        }
        false
    }

    /// Fails if the cluster holds keys that clients may have used.
    pub(super) fn check_target(&mut self) -> Result<Target, Stop> {
        let held = self.count_keys()?;
        if held == 0 {
            return Ok(Target::Empty);
        }

        let marked = self.find_marks()?;
        let marks = marked.len() as u64;
        if marks == held || marks > 0 && marks == mark::keys(&self.cluster).len() as u64 {
            return Ok(Target::Unfinished);
        }
        if marks > 0 {
            // The earlier attempt has written all keys, and groups without a mark have served since.
            self.take_over(marked)?.remove_marks()?;
        }
        Err(Stop::refused(format!(
            "the cluster holds {}; a backup can only be restored into an empty cluster, so check \
             --cluster. {NEW_CLUSTER}",
            counted(held - marks, "key")
        )))
    }

    /// Returns the keys of the marks that are set.
    fn find_marks(&mut self) -> Result<Vec<Vec<u8>>, Stop> {
        let keys = mark::keys(&self.cluster);
        let mut marked = Vec::new();
        for key in &keys {
            match self.client.run(Request::Get { key }) {
                Outcome::Ok(Done::Found(value)) if mark::owner_in(&value).is_some() => {
                    marked.push(key.clone())
                }
                Outcome::Ok(_) | Outcome::Fail(Failure::Missing) => {}
                _ => return Err(self.no_leader("a leader does not reply")),
            }
        }
        Ok(marked)
    }

    fn take_over(&self, marks: Vec<Vec<u8>>) -> Result<Restorer, Stop> {
        let mut restorer = Restorer::new(self, 0)?;
        restorer.marks = marks;
        restorer.set_marks()?;
        Ok(restorer)
    }

    /// Returns the number of keys in all groups, with the marks.
    fn count_keys(&mut self) -> Result<u64, Stop> {
        let flag = self.revision()?.map_or(0, |_| pages::OF_LEVEL_2);
        let mut count = 0;
        for group in self.client.table().groups() {
            count += self.first_page(group, flag)?.key_count;
        }
        Ok(count)
    }

    /// Closes the cluster to clients, and leaves it without keys. `revision`: the revision at which it
    /// continues, if it has revisions. `count`: the number of keys in the backup.
    pub(super) fn start_restore(
        &mut self,
        target: Target,
        revision: Option<Revision>,
        count: u64,
    ) -> Result<Restorer, Stop> {
        let mut restorer = Restorer::new(self, count)?;
        if target == Target::Unfinished {
            restorer.set_marks()?;
            if revision.is_some() && self.has_mark_of_a_user()? {
                restorer.remove_marks()?;
                return Err(Stop::refused(MARK_OF_A_USER));
            }
            self.delete_all(&mut restorer, revision.is_some())?;
        }
        if let Some(revision) = revision
            && restorer.advance(revision, target == Target::Empty)?.result.is_err()
        {
            return Err(Stop::refused(ANOTHER_CLIENT));
        }
        if target == Target::Empty {
            restorer.set_marks()?;
            // A write may have come just before a mark. Another attempt would take its key for one of this.
            if self.count_keys()? > restorer.marks.len() as u64 {
                restorer.remove_marks()?;
                return Err(Stop::refused(ANOTHER_CLIENT));
            }
        }
        Ok(restorer)
    }

    /// Returns the revision at which the cluster continues after a backup with this one.
    pub(super) fn revision_after(&self, backup: Revision) -> Result<Revision, Stop> {
        let latest = backup.max(self.revision()?.unwrap_or(0));
        let clock = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
        let (by_clock, is_by_clock) = node::backup::continued_revision(latest, clock);
        if !is_by_clock && self.continuation == Continuation::ByClock {
            let _ = writeln!(
                io::stderr(),
                "kv: the clock is not set, or behind the revision of the backup, so another restore of it \
                 would repeat revisions; then give --revision-min"
            );
        }
        Ok(match self.continuation {
            Continuation::ByClock => by_clock,
            Continuation::AtLeast(least) => by_clock.max(least),
            Continuation::AfterBackup => latest,
        })
    }

    /// Restores a backup of format 1, at either level. It has no revision, but its cluster may have had
    /// some later.
    fn put_all(&mut self, backup: &Verified, target: Target) -> Result<Report, Stop> {
        let revision = match self.revision()? {
            Some(_) => Some(self.revision_after(0)?.min(REVISION_MAX)),
            None => None,
        };
        let earlier_users = match (target, revision) {
            (Target::Unfinished, Some(_)) => self.current_users()?,
            _ => Vec::new(),
        };
        let mut restorer = self.start_restore(target, revision, backup.count)?;
        let remark = users::remove_of_earlier_attempt(&mut restorer, &earlier_users)?;

        let mut reader = backup.reader().map_err(|why| restorer.stopped(why))?;
        while let Some(block) = reader.block().map_err(|why| restorer.stopped(why))? {
            for (key, value) in backup::pairs(&block).flatten() {
                if !mark::is_key(key) {
                    restorer.create(key, value)?;
                }
            }
        }
        restorer.remove_marks()?;
        if let Some(revision) = revision {
            // No watch must get the events of the mark.
            restorer.advance(revision, false)?;
        }
        let text = format!("{} restored{remark}", counted(backup.count, "key"));
        Ok(Report::done(text, json!({"keys": backup.count})))
    }

    /// Deletes all keys but the marks.
    fn delete_all(&mut self, restorer: &mut Restorer, is_level_2: bool) -> Result<(), Stop> {
        let flag = if is_level_2 { pages::OF_LEVEL_2 } else { 0 };
        for group in self.client.table().groups() {
            let mut joiner = pages::Joiner::default();
            let (mut download, mut page) = Download::start(self, group, flag)?;
            loop {
                let from = if is_level_2 {
                    let Ok((_, piece @ [_, ..])) = pages::split(&page.pairs) else { break };
                    for (key, ..) in node::backup::stamped(&joiner.add(piece)).flatten() {
                        restorer.delete_unless_mark(key)?;
                    }
                    joiner.from()
                } else {
                    let Some((last, _)) = backup::pairs(&page.pairs).flatten().last() else {
                        break;
                    };
                    for (key, _) in backup::pairs(&page.pairs).flatten() {
                        restorer.delete_unless_mark(key)?;
                    }
                    backup::successor(last)
                };

                let Some(next) = download.next_page(&from) else {
                    return Err(restorer.stopped("a node was restarted, or does not reply"));
                };
                page = next;
            }
        }
        restorer.flush()
    }
}
