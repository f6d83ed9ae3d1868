//! Notices from its calls that a program has taken a snapshot or compacted its log. There are three signs:
//!
//! - It removes, replaces or empties a log: a file that it has written or synced again and again.
//! - It does the same to a file that is large enough for a snapshot, was not its only data, and has outlasted a commit.
//! - It writes a series of numbered files.
//!
//! Only files that the present process has written after its start count. So a recovery is not a sign, and neither
//! is the replacement of a small file with a vote.

use std::collections::BTreeMap;

use super::calls::pattern;
use super::files::{Files, Inode};

/// The least number of syncs of a log, or of writes if it is never synced.
const LOG_CALLS_MIN: u32 = 3;

const SNAPSHOT_BYTES_MIN: u64 = 256;

const SERIES_FILES_MIN: usize = 3;

/// What a request is about to do to the file with this inode.
#[derive(Clone, Copy)]
pub(super) enum Access {
    Write(u64),
    Sync(u64),
    Rename(u64),
    /// Its contents are lost.
    Discard(u64),
}

#[derive(Default)]
pub(super) struct Detector {
    pub has_seen_sign: bool,
    /// The highest inode at the end of the present process's start; `None` until then.
    last_old_inode: Option<u64>,
    /// By their inodes.
    written: BTreeMap<u64, Calls>,
}

/// The calls since a file has got its name.
#[derive(Default)]
struct Calls {
    writes: u32,
    syncs: u32,
    /// The syncs of older files meanwhile, which are probably commits.
    commits: u32,
}

impl Detector {
    /// Notes that a new process uses the disk.
    pub(super) fn start(&mut self) {
        self.last_old_inode = None;
        self.written.clear();
    }

    pub(super) fn end_start(&mut self, files: &Files) {
        self.last_old_inode.get_or_insert(files.last_inode());
    }

    /// Call it before the access changes the files.
    pub(super) fn observe(&mut self, access: Access, files: &Files) {
        if self.has_seen_sign || self.last_old_inode.is_none() {
            return;
        }
        match access {
            Access::Write(inode) => {
                let is_first = !self.written.contains_key(&inode);
                let calls = self.written.entry(inode).or_default();
                calls.writes = calls.writes.saturating_add(1);
                self.has_seen_sign =
                    is_first && self.series_length(inode, files) >= SERIES_FILES_MIN;
            }
            Access::Sync(inode) => {
                let Some(calls) = self.written.get_mut(&inode) else { return };
                calls.syncs = calls.syncs.saturating_add(1);
                for (_, newer) in self.written.range_mut(inode + 1..) {
                    newer.commits = newer.commits.saturating_add(1);
                }
            }
            Access::Rename(inode) => {
                self.written.entry(inode).and_modify(|calls| *calls = Calls::default());
            }
            Access::Discard(inode) => {
                let Some(calls) = self.written.remove(&inode) else { return };
                self.has_seen_sign =
                    calls.are_of_log() || (!calls.are_of_one_commit() && is_snapshot(inode, files));
            }
        }
    }

    /// The number of the new files whose names differ from that of `inode` only in their numbers.
    fn series_length(&self, inode: u64, files: &Files) -> usize {
        let name = pattern(&files.path(inode));
        let new = self.written.keys().filter(|other| Some(**other) > self.last_old_inode);
        new.filter(|other| name.contains('#') && pattern(&files.path(**other)) == name).count()
    }
}

impl Calls {
    /// A program may write a small file piece by piece, but syncs it only once. If it syncs another file instead,
    /// that one is its log.
    fn are_of_log(&self) -> bool {
        let calls = if self.syncs == 0 && self.commits == 0 { self.writes } else { self.syncs };
        calls >= LOG_CALLS_MIN
    }

    /// As those of a rollback journal, or of a file with the index of the latest commit.
    fn are_of_one_commit(&self) -> bool {
        (1..LOG_CALLS_MIN).contains(&self.commits)
    }
}

/// A program without a log replaces its only file at each write. For a moment, it then has two.
fn is_snapshot(inode: u64, files: &Files) -> bool {
    let is_large = |file: &Inode| file.contents.size() >= SNAPSHOT_BYTES_MIN;
    if !files.inode(inode).is_ok_and(is_large) {
        return false;
    }
    let mut large = files.paths();
    large.retain(|(_, file)| is_large(file));
    large.len() > 2 || large.iter().any(|(_, file)| file.number < inode)
}

#[cfg(test)]
mod tests {
    use rustix::fs::FileType;

    use super::*;
    use crate::disk::files::ROOT;

    /// Runs commands such as `write log 20` and `mv new log`. Those before `serve` are a part of the start.
    fn shows_sign(script: &str) -> bool {
        let mut files = Files::new();
        let mut detector = Detector::default();
        let name = |text: &str| (ROOT, text.as_bytes().to_vec());
        for command in script.split("; ") {
            match command.split(' ').collect::<Vec<&str>>()[..] {
                ["restart"] => detector.start(),
                ["serve"] => detector.end_start(&files),
                ["write", path, size_bytes] => {
                    let inode = files.find(&name(path)).unwrap_or_else(|_| {
                        let inode = files.create(FileType::RegularFile.as_raw_mode(), &[]);
                        files.rename([(name(path), Some(inode))]);
                        inode
                    });
                    detector.observe(Access::Write(inode), &files);
                    let contents = files.inode_mut(inode).unwrap().change();
                    contents.write(contents.size(), &vec![1; size_bytes.parse().unwrap()]);
                }
                ["sync", path] => {
                    detector.observe(Access::Sync(files.find(&name(path)).unwrap()), &files)
                }
                ["rm", path] => {
                    detector.observe(Access::Discard(files.find(&name(path)).unwrap()), &files);
                    files.rename([(name(path), None)]);
                }
                ["mv", from, to] => {
                    let moved = files.find(&name(from)).unwrap();
                    if let Ok(replaced) = files.find(&name(to)) {
                        detector.observe(Access::Discard(replaced), &files);
                    }
                    detector.observe(Access::Rename(moved), &files);
                    files.rename([(name(to), Some(moved)), (name(from), None)]);
                }
                _ => panic!("unknown command {command}"),
            }
        }
        detector.has_seen_sign
    }

    #[test]
    fn compactions_show_in_any_layout_and_other_replacements_do_not() {
        let appends = "write log 100; sync log; ".repeat(3);
        let snapshot = "write new 300; sync new; mv new state";
        let vote = "write new 4; write new 4; write new 4; sync new; mv new vote";
        let commit = "write log 100; sync log";
        let journal =
            format!("write journal 4096; sync journal; sync journal; {commit}; rm journal");
        let term = "write term 4; write term 4; write term 4";
        for (script, is_sign) in [
            (format!("serve; {appends}{snapshot}; {appends}{snapshot}"), true),
            (
                format!("serve; {appends}{snapshot}; {commit}; {snapshot}; {commit}; {snapshot}"),
                false,
            ),
            (format!("serve; {appends}{journal}; {journal}"), false),
            (format!("serve; {appends}{term}; {appends}rm term"), false),
            (format!("serve; {appends}write new 9; mv new log"), true),
            (format!("serve; {appends}rm log"), true),
            (String::from("serve; write log 5; write log 5; write log 5; rm log"), true),
            (format!("write mapped 4096; serve; {snapshot}; {snapshot}"), true),
            (String::from("serve; write 5.snap 90; write 10.snap 90; write 15.snap 90"), true),
            (format!("serve; {appends}sync log"), false),
            (format!("serve; {appends}restart; write new 9; mv new log; serve"), false),
            (format!("serve; {appends}restart; serve; write new 9; mv new log"), false),
            (format!("serve; {appends}{vote}; {vote}; {vote}"), false),
            (format!("serve; {snapshot}; {vote}; {snapshot}; {snapshot}"), false),
            (
                format!(
                    "serve; {}sync log",
                    format!("{appends}write t1 4; mv t1 vote; ").repeat(3)
                ),
                false,
            ),
            (
                String::from(
                    "write 1.log 9; write 2.log 9; serve; write 1.log 9; write 2.log 9; write 3.log 9",
                ),
                false,
            ),
        ] {
            assert_eq!(shows_sign(&script), is_sign, "{script}");
        }
    }
}
