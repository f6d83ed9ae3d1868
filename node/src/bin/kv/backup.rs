//! `kv backup` and `kv restore`.
//!
//! `kv` has the secret of clients, which does not allow it to join as a replica and to receive the log.
//! So it reads the pairs page by page from a copy of the state that the leader makes on request: see
//! [`Request::Page`]. The leader first names an index that covers all acknowledged writes, and makes the
//! copy when it has applied as many entries. The copy takes no time, and one page is in flight at a time,
//! so the load on the cluster is small.

use super::arguments::is_stream;
use super::{Kv, Report, Stop, status};
use node::backup::{self, Reader, Writer};
use node::cli::counted;
use node::client::{Completion, Done, Failure, Outcome, Page, Pipeline, Request};
use node::wire::GroupId;
use serde_json::json;
use std::fmt;
use std::fs::File;
use std::io::{self, IsTerminal, Seek, Write};
use std::os::fd::AsFd;
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

/// The number of times that a backup is started again because a node lost the copy that was being read.
const ATTEMPTS_MAX: usize = 5;

/// The limit for the bytes of writes in flight while a backup is restored.
const IN_FLIGHT_BYTES: usize = 256 << 10;
/// The size of a write in flight, without its key and value.
const WRITE_BYTES: usize = 100;

/// The number of pairs between two reports of the progress.
const PROGRESS_PAIRS: u64 = 10_000;

impl Kv {
    /// Writes all pairs of the cluster to a new file.
    pub fn backup(&mut self, file: &Path) -> Result<Report, Stop> {
        for _ in 0..ATTEMPTS_MAX {
            if let Some(report) = self.write_backup(Writer::create(file).map_err(Stop::failed)?)? {
                return Ok(report);
            }
        }
        Err(Stop::failed("no backup: the nodes were restarted while it was read; try again"))
    }

    /// Writes all pairs of the cluster to standard output. There is only one attempt, because a pipe
    /// cannot start again.
    pub fn backup_to_output(&mut self) -> Result<Report, Stop> {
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
        let Some(size_bytes) = self.read_all(&mut writer)? else { return Ok(None) };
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
        let json = json!({
            "keys": count, "bytes": size_bytes, "started_ms": started.as_millis() as u64,
            "of_one_moment": groups == 1,
        });
        Ok(Some(Report::done(text, json)))
    }

    /// Reads the pairs of all groups. Returns their size, or none if a node lost the copy that was read.
    fn read_all(&mut self, writer: &mut Writer) -> Result<Option<u64>, Stop> {
        let (mut progress, mut size_bytes) = (Progress::new(), 0);
        for group in self.client.table().groups() {
            let mut page = self.first_page(group)?;
            while let Some((last, _)) = backup::pairs(&page.pairs).flatten().last() {
                size_bytes += page.pairs.len() as u64;
                progress.add(writer.block(&page.pairs).map_err(Stop::failed)?);
                let (index, from) = (page.index, &backup::successor(last));
                match self.client.run(Request::Page { group, index, from }) {
                    Outcome::Ok(Done::Page(next)) => page = next,
                    _ => return Ok(None),
                }
            }
        }
        Ok(Some(size_bytes))
    }

    /// Writes all pairs of a backup into the cluster, which must be empty.
    pub fn restore(&mut self, file: &Path) -> Result<Report, Stop> {
        let (limits, mut exceeded) = (self.cluster.limits, None);
        let (mut reader, count) = verified(file, |key, value| {
            exceeded = exceeded.or(limits.exceeded(key, [value, b""]));
        })?;
        if let Some(limit) = exceeded {
            return Err(Stop::refused(format!(
                "the backup has a key or value of more than {limit} bytes, the limit of this cluster; raise \
                 the limit in all copies of its cluster file, and restart the nodes"
            )));
        }
        let mut held = 0;
        for group in self.client.table().groups() {
            held += self.first_page(group)?.key_count;
        }
        if held > 0 {
            return Err(Stop::refused(format!(
                "the cluster holds {}; a backup can only be restored into an empty cluster, also \
                 after an interrupted restore",
                counted(held, "key")
            )));
        }
        let mut pipeline = Pipeline::connect(&self.cluster, self.secret.as_ref(), self.timeout)?;
        let (mut progress, mut in_flight_bytes) = (Progress::new(), 0);
        let mut wait = |pipeline: &mut Pipeline, in_flight_bytes: &mut usize, bytes_max| {
            while *in_flight_bytes > bytes_max {
                let Some(Completion { tag, outcome, .. }) = pipeline.poll(self.timeout) else {
                    continue;
                };
                *in_flight_bytes -= tag as usize;
                match outcome {
                    Outcome::Ok(_) => progress.add(1),
                    Outcome::Fail(Failure::Mismatch(_)) => {
                        let why = "another client writes to this cluster";
                        return Err(interrupted(progress.pairs, count, why));
                    }
                    Outcome::Fail(why) => return Err(interrupted(progress.pairs, count, why)),
                    Outcome::Indeterminate(why) => {
                        return Err(interrupted(progress.pairs, count, why));
                    }
                }
            }
            Ok(())
        };
        while let Some(block) = reader.block().map_err(Stop::unknown)? {
            for (key, value) in backup::pairs(&block).flatten() {
                let size_bytes = WRITE_BYTES + key.len() + value.len();
                // Not a put, which could replace what another client writes meanwhile.
                let put = Request::Cas { key, old: None, new: value };
                pipeline.submit(size_bytes as u64, put);
                in_flight_bytes += size_bytes;
                wait(&mut pipeline, &mut in_flight_bytes, IN_FLIGHT_BYTES)?;
            }
        }
        wait(&mut pipeline, &mut in_flight_bytes, 0)?;
        Ok(Report::done(format!("{} restored", counted(count, "key")), json!({"keys": count})))
    }

    /// Returns the first page of a new copy of a group, with all writes that are acknowledged now.
    fn first_page(&mut self, group: GroupId) -> Result<Page, Stop> {
        if let Outcome::Ok(Done::Index(index)) = self.client.run(Request::Index { group })
            && let Outcome::Ok(Done::Page(page)) =
                self.client.run(Request::Page { group, index, from: b"" })
        {
            return Ok(page);
        }
        Err(Stop::failed(format!("the leader of group {} does not reply; see kv status", group.0)))
    }
}

/// Verifies a whole backup, and passes each pair to `check`. Returns a reader at its start, and the
/// number of pairs.
fn verified(file: &Path, check: impl FnMut(&[u8], &[u8])) -> Result<(Reader, u64), Stop> {
    if is_stream(file) {
        return verified_input(check);
    }
    if file.metadata().is_ok_and(|metadata| !metadata.is_file() && !metadata.is_dir()) {
        return Err(Stop::refused(format!(
            "{} is not a regular file; write it to a file first, or pipe it into: kv restore -",
            file.display()
        )));
    }
    let count = Reader::verify(file, check).map_err(Stop::failed)?;
    Ok((Reader::open(file).map_err(Stop::failed)?, count))
}

/// As [`verified`], for standard input. It can be read only once, so it is copied to a temporary
/// file: nothing may be restored from a backup that turns out to be incomplete.
fn verified_input(mut check: impl FnMut(&[u8], &[u8])) -> Result<(Reader, u64), Stop> {
    let input = Reader::of_stream(stream(io::stdin())?, Path::new("standard input"));
    let (mut input, dir) = (input.map_err(Stop::failed)?, std::env::temp_dir());
    let failed = |error: io::Error| {
        Stop::failed(format!(
            "cannot keep a copy of the backup in {}: {error}; set TMPDIR to another directory",
            dir.display()
        ))
    };
    let (mut copy, name) = (backup::scratch(&dir).map_err(failed)?, Path::new("temporary file"));
    let mut writer = Writer::of_stream(copy.try_clone().map_err(failed)?, name);
    while let Some(block) = input.block().map_err(Stop::failed)? {
        backup::pairs(&block).flatten().for_each(|(key, value)| check(key, value));
        writer.block(&block).map_err(failed)?;
    }
    let count = writer.finish().map_err(failed)?;
    copy.rewind().map_err(failed)?;
    Ok((Reader::of_stream(copy, name).map_err(Stop::failed)?, count))
}

/// Returns standard input or output as a file. Refuses a terminal.
fn stream(stream: impl AsFd + IsTerminal) -> Result<File, Stop> {
    if stream.is_terminal() {
        return Err(Stop::refused("a backup is not for a terminal; use a pipe, or name a file"));
    }
    Ok(stream.as_fd().try_clone_to_owned().map_err(Stop::failed)?.into())
}

fn interrupted(done: u64, count: u64, why: impl fmt::Display) -> Stop {
    Stop::unknown(format!(
        "stopped after {done} of {}: {why}; the cluster may hold a part of the backup, so restore it into a \
         new one",
        counted(count, "key")
    ))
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
