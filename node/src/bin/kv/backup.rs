//! `kv backup`. Its modules implement `kv restore`.
//!
//! `kv` has the secret of clients, which does not allow it to join as a replica and to receive the log.
//! So it reads the pairs page by page from a copy of the state that the leader makes on request: see
//! [`Request::Page`]. The leader first names an index that covers all acknowledged writes, and makes the
//! copy when it has applied as many entries. The copy takes no time.

mod backlog;
mod download;
mod etcd;
mod load;
mod restore;
mod restorer;
mod users;
mod verified;

use super::{Kv, Report, Stop, status};
use download::Download;
use node::backup::{self, Head, Writer, mark, pages};
use quorate_client::client::{Done, Outcome, Page, Request};
use quorate_client::wire::GroupId;
use quorate_core::kv::mvcc::Revision;
use quorate_terminal::counted;
use serde_json::json;
use std::fs::File;
use std::io::{self, IsTerminal, Write};
use std::os::fd::AsFd;
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

pub(crate) use restore::Continuation;

/// The number of times that a backup is started again because a node lost the copy that was being read.
const ATTEMPTS_MAX: usize = 5;

/// The number of pairs between two reports of the progress.
const PROGRESS_PAIRS: u64 = 10_000;

/// What a backup has read.
struct Copied {
    size_bytes: u64,
    /// At level 2: the revision.
    revision: Option<Revision>,
}

impl Kv {
    /// Writes all pairs of the cluster to a new file.
    pub(crate) fn backup(&mut self, file: &Path) -> Result<Report, Stop> {
        for _ in 0..ATTEMPTS_MAX {
            if let Some(report) = self.write_backup(Writer::create(file).map_err(Stop::failed)?)? {
                return Ok(report);
            }
        }
        Err(Stop::failed("no backup: the nodes were restarted while it was read; try again"))
    }

    /// Writes all pairs of the cluster to standard output. There is only one attempt, because a pipe
    /// cannot start again.
    pub(crate) fn backup_to_output(&mut self) -> Result<Report, Stop> {
        let writer = Writer::of_stream(stream(io::stdout())?, Path::new("standard output"));
        self.write_backup(writer)?.ok_or_else(|| {
            Stop::failed(
                "the backup is incomplete: a node was restarted, or the reader of the output paused \
                 too long; discard it, and try again",
            )
        })
    }

    /// Writes and completes a backup. Returns none if a node lost the copy that was read.
    fn write_backup(&mut self, mut writer: Writer) -> Result<Option<Report>, Stop> {
        let started = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let copied = match self.revision()? {
            None => self.read_all(&mut writer)?,
            Some(_) => self.read_all_stamped(&mut writer)?,
        };
        let Some(Copied { size_bytes, revision }) = copied else { return Ok(None) };
        let count = writer.finish().map_err(Stop::failed)?;
        let (size, time) = (status::size(size_bytes), time_of_day(started.as_secs()));
        let mut text = format!(
            "{}, {size}; the backup contains every write acknowledged before {time}",
            counted(count, "key")
        );
        let groups = self.client.table().groups().count();
        if groups > 1 {
            text += &format!(
                "; it is not of one moment: the {groups} groups were copied one after another, so it may \
                 contain a later write without an earlier one"
            );
        }
        let mut json = json!({
            "keys": count, "bytes": size_bytes, "started_ms": started.as_millis() as u64,
            "of_one_moment": groups == 1,
        });
        if let Some(revision) = revision {
            text += &format!(", up to revision {revision}");
            json["revision"] = revision.into();
        }
        Ok(Some(Report::done(text, json)))
    }

    /// Reads the pairs of all groups, at level 1. Returns none if a node lost the copy that was read.
    fn read_all(&mut self, writer: &mut Writer) -> Result<Option<Copied>, Stop> {
        let (mut progress, mut size_bytes) = (Progress::new(), 0);
        for group in self.client.table().groups() {
            let (mut download, mut page) = Download::start(self, group, 0)?;
            while let Some((last, _)) = backup::pairs(&page.pairs).flatten().last() {
                backup::pairs(&page.pairs).flatten().try_for_each(|(key, _)| refuse_mark(key))?;
                size_bytes += page.pairs.len() as u64;
                progress.add(writer.block(&page.pairs).map_err(Stop::failed)?);
                let Some(next) = download.next_page(&backup::successor(last)) else {
                    return Ok(None);
                };
                page = next;
            }
        }
        Ok(Some(Copied { size_bytes, revision: None }))
    }

    /// As [`Kv::read_all`], at level 2.
    fn read_all_stamped(&mut self, writer: &mut Writer) -> Result<Option<Copied>, Stop> {
        let malformed = |_| Stop::failed("a node has sent a malformed page; use kv of its release");
        let (group, mut joiner) = (GroupId(0), pages::Joiner::default());
        let (mut progress, mut size_bytes) = (Progress::new(), 0);
        let (mut download, mut page) = Download::start(self, group, pages::OF_LEVEL_2)?;
        let (revision, _) = pages::split(&page.pairs).map_err(malformed)?;
        let Some(leases) = download.leases()? else { return Ok(None) };
        let Some(users) = download.users()? else { return Ok(None) };
        let leases = pages::leases(&leases).collect();
        writer.set_head(&Head { revision, leases, users });
        while let (_, piece @ [_, ..]) = pages::split(&page.pairs).map_err(malformed)? {
            for pair in node::backup::stamped(&joiner.add(piece)) {
                let (key, stamp, value) = pair.map_err(malformed)?;
                refuse_mark(key)?;
                writer.pair(key, stamp, value).map_err(Stop::failed)?;
                size_bytes += (key.len() + value.len()) as u64;
                progress.add(1);
            }
            let Some(next) = download.next_page(&joiner.from()) else { return Ok(None) };
            page = next;
        }
        let is_complete = progress.pairs == page.key_count;
        Ok(is_complete.then_some(Copied { size_bytes, revision: Some(revision) }))
    }

    /// Returns the first page of a new copy of a group, with all writes that are acknowledged now.
    /// `flag`: zero, or [`pages::OF_LEVEL_2`].
    fn first_page(&mut self, group: GroupId, flag: u64) -> Result<Page, Stop> {
        if let Outcome::Ok(Done::Index(index)) = self.client.run(Request::Index { group })
            && let Outcome::Ok(Done::Page(page)) =
                self.client.run(Request::Page { group, index: index | flag, from: b"" })
        {
            return Ok(page);
        }
        Err(self.no_leader(format!("the leader of group {} does not reply", group.0)))
    }
}

/// Returns standard input or output as a file. Refuses a terminal.
fn stream(stream: impl AsFd + IsTerminal) -> Result<File, Stop> {
    if stream.is_terminal() {
        return Err(Stop::refused("a backup is not for a terminal; use a pipe, or name a file"));
    }
    Ok(stream.as_fd().try_clone_to_owned().map_err(Stop::failed)?.into())
}

/// Fails if a key is reserved. With the mark of a restore, a backup would have only a part of the keys.
fn refuse_mark(key: &[u8]) -> Result<(), Stop> {
    if mark::is_key(key) {
        return Err(Stop::failed(format!(
            r"no backup: {}. If the cluster serves, a client has written a reserved key that starts with \0\xffrestore; delete it",
            mark::UNFINISHED
        )));
    }
    Ok(())
}

/// Formats the time of day in UTC. `seconds`: the time since 1970.
fn time_of_day(seconds: u64) -> String {
    format!("{:02}:{:02}:{:02} UTC", seconds / 3_600 % 24, seconds / 60 % 60, seconds % 60)
}

/// The number of pairs so far, shown while the command runs in a terminal.
struct Progress {
    pairs: u64,
    is_shown: bool,
}

impl Progress {
    fn new() -> Progress {
        Progress { pairs: 0, is_shown: io::stderr().is_terminal() }
    }

    fn add(&mut self, pairs: u64) {
        let before = self.pairs / PROGRESS_PAIRS;
        self.pairs += pairs;
        if self.is_shown && self.pairs / PROGRESS_PAIRS > before {
            // The progress is not a result, so a failure to print it does not matter.
            let _ = write!(io::stderr(), "\r{} keys", self.pairs);
        }
    }
}

impl Drop for Progress {
    /// Clears the line.
    fn drop(&mut self) {
        if self.is_shown {
            let _ = write!(io::stderr(), "\r\x1b[K");
        }
    }
}
