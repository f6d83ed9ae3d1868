//! The directory into which one start of a program writes its assertions, and the reading of its new lines.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom};
use std::os::fd::AsFd;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, SystemTime};

use quorate_scheduler::guest;

use super::line::KEY;

/// The file of SDKs. In a sandbox, it leads each process to a file that is named after its id.
pub(super) const OF_SDKS: &str = "process.jsonl";

/// The file to which programs without an SDK append.
const OF_OTHERS: &str = "sdk.jsonl";

/// The part of any other file that is searched for assertions, and the most such files.
const OTHER_FILE_BYTES_MAX: u64 = 1 << 20;
const OTHER_FILES_MAX: usize = 100;

/// How long a program that still runs may take to end its last line.
const LAST_LINE_WAIT: Duration = Duration::from_millis(100);

pub(super) struct Directory {
    pub path: PathBuf,
    /// The program, as in `n2` or `a client`.
    pub reporter: String,
    positions: BTreeMap<OsString, Position>,
}

/// How far a file was read.
#[derive(Default)]
struct Position {
    bytes: u64,
    lines: u64,
    /// Whether the next bytes belong to a line that is too long.
    is_skipping: bool,
}

pub(super) struct Line<'a> {
    pub file: &'a Path,
    pub number: u64,
    /// The latest change of its file.
    pub time: SystemTime,
    pub contents: Contents<'a>,
}

pub(super) enum Contents<'a> {
    Whole(&'a [u8]),
    /// The file ends within the line, as it may after a kill.
    CutOff(&'a [u8]),
    TooLong,
    /// The file has become shorter, so this line and later ones may be lost.
    Erased,
}

/// The limits of one reading.
pub(super) struct Limits {
    pub line_bytes: u64,
    /// Decreases with each byte that is read.
    pub left_bytes: u64,
}

impl Directory {
    pub(super) fn new(path: PathBuf, reporter: String) -> Directory {
        Directory { path, reporter, positions: BTreeMap::new() }
    }

    /// Passes each new line to `take`. `has_ended`: whether no more bytes will come.
    pub(super) fn read(
        &mut self,
        has_ended: bool,
        limits: &mut Limits,
        take: &mut dyn FnMut(Line<'_>),
    ) {
        for name in self.file_names() {
            let file = self.path.join(&name);
            let position = self.positions.entry(name).or_default();
            // The program may have removed the file.
            let _ = position.read(&file, has_ended, limits, take);
        }
    }

    /// For each file that a program has opened, whether it has any bytes.
    pub(crate) fn opened_files(&self) -> Vec<bool> {
        let files =
            self.positions.keys().filter_map(|name| fs::metadata(self.path.join(name)).ok());
        // The sandbox marks the file that only leads to the others.
        files.filter(|file| !file.permissions().readonly()).map(|file| file.len() > 0).collect()
    }

    /// The names of the files that are not read, each with whether it has assertions.
    pub(crate) fn other_files(&self) -> Vec<(String, bool)> {
        let entries = |dir: &Path| fs::read_dir(dir).into_iter().flatten().flatten();
        let mut pending = Vec::from_iter(
            entries(&self.path).filter(|entry| !self.positions.contains_key(&entry.file_name())),
        );
        let mut others = Vec::new();
        while others.len() < OTHER_FILES_MAX
            && let Some(entry) = pending.pop()
        {
            let path = entry.path();
            if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                pending.extend(entries(&path));
                continue;
            }
            let mut start = Vec::new();
            if path.is_file() {
                // A file that cannot be read is still named.
                let _ = File::open(&path)
                    .and_then(|file| file.take(OTHER_FILE_BYTES_MAX).read_to_end(&mut start));
            }
            let name = path.strip_prefix(&self.path).expect("the search has started there");
            others.push((
                name.to_string_lossy().into_owned(),
                String::from_utf8_lossy(&start).contains(KEY),
            ));
        }
        others.sort();
        others
    }

    /// Removes the directory, unless it holds something. After an error, only empty files remain.
    pub(super) fn remove_if_empty(&self) {
        for (name, position) in &self.positions {
            if position.bytes == 0
                && fs::metadata(self.path.join(name)).is_ok_and(|file| file.len() == 0)
            {
                let _ = fs::remove_file(self.path.join(name));
            }
        }
        let _ = fs::remove_dir(&self.path);
    }

    /// Frees the space of the bytes that were not read.
    pub(crate) fn discard_unread(&self) {
        for (name, position) in &self.positions {
            let file = File::options().write(true).open(self.path.join(name));
            // After an error, only the space stays in use.
            let _ = file.and_then(|file| file.set_len(position.bytes));
        }
    }

    fn file_names(&self) -> Vec<OsString> {
        let entries = fs::read_dir(&self.path).into_iter().flatten().flatten();
        let files = entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_file()));
        let mut names = Vec::from_iter(files.map(|entry| entry.file_name()));
        names.retain(|name| has_assertions(name));
        names.sort();
        names
    }
}

impl Position {
    fn read(
        &mut self,
        file: &Path,
        has_ended: bool,
        limits: &mut Limits,
        take: &mut dyn FnMut(Line<'_>),
    ) -> io::Result<()> {
        let metadata = fs::metadata(file)?;
        if metadata.len() < self.bytes {
            take(Line {
                file,
                number: self.lines + 1,
                time: SystemTime::now(),
                contents: Contents::Erased,
            });
            *self = Position::default();
        }
        if metadata.len() == self.bytes {
            return Ok(());
        }
        let mut input = File::open(file)?;
        let time = if guest::is_scheduled() {
            SystemTime::now() - guest::time_since_write(input.as_fd()).unwrap_or_default()
        } else {
            metadata.modified()?
        };
        input.seek(SeekFrom::Start(self.bytes))?;
        let mut input = BufReader::new(input.take(metadata.len() - self.bytes));

        let mut bytes = Vec::new();
        while limits.left_bytes > 0 {
            bytes.clear();
            (&mut input).take(limits.line_bytes).read_until(b'\n', &mut bytes)?;
            let room_bytes = limits.line_bytes - bytes.len() as u64;
            let is_open = has_ended
                && room_bytes > 0
                && bytes.last().is_some_and(|last| !b"}\n".contains(last));
            if is_open {
                thread::sleep(LAST_LINE_WAIT);
                // This reads past the limit of `input`, and so is its last line.
                BufReader::new(input.get_mut().get_mut().take(room_bytes))
                    .read_until(b'\n', &mut bytes)?;
            }
            let size_bytes = bytes.len() as u64;
            let is_whole = bytes.ends_with(b"\n");
            let is_too_long = !is_whole && size_bytes == limits.line_bytes;
            if size_bytes == 0 || !(is_whole || is_too_long || has_ended) {
                break;
            }

            self.bytes += size_bytes;
            limits.left_bytes = limits.left_bytes.saturating_sub(size_bytes);
            if !self.is_skipping {
                self.lines += 1;
                let contents = if is_too_long {
                    Contents::TooLong
                } else if is_whole {
                    Contents::Whole(&bytes)
                } else {
                    Contents::CutOff(&bytes)
                };
                take(Line { file, number: self.lines, time, contents });
            }
            self.is_skipping = is_too_long;
        }
        Ok(())
    }
}

fn has_assertions(name: &OsStr) -> bool {
    name == OF_SDKS || name == OF_OTHERS || name.as_encoded_bytes().iter().all(u8::is_ascii_digit)
}
