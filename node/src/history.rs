//! Keeps the history of level 2 across a restart. The log has the changes after the last snapshot, so each
//! snapshot first writes those that no file has yet.
//!
//! ```text
//!   history-<first revision>-<last revision>.bin, little-endian
//!    0  magic                  "QUOHIST\n"
//!    8  version                u16
//!   10  the revisions, from the last to the first, as `Earlier` encodes them
//!       checksum of all that   u32, CRC32C
//! ```
//! No write depends on the files. Without one, or with a damaged one, the history starts after it.

use crate::bytes::Reader;
use crate::kv::Store;
use crate::kv::mvcc::{Earlier, Revision, View};
use crate::storage::{self, BLOCK_BYTES, Disk, NewFile, Storage};
use std::collections::VecDeque;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};
use tracing::warn;

const HEADER: &[u8] = b"QUOHIST\n\x01\x00";
/// The time for which a file stays. Every five minutes, Kubernetes compacts what is five minutes old.
const KEPT: Duration = Duration::from_secs(600);

/// A file of this size is read, however small the history is.
const FILE_BYTES_MIN: u64 = 4 << 20;

/// The files of one data directory.
pub(crate) struct Files {
    dir: PathBuf,
    /// The first and the last revision of each, and when it was written or found; oldest first.
    spans: VecDeque<(Revision, Revision, Instant)>,
    oldest: Revision,
}

impl Files {
    pub(crate) fn open(dir: &Path) -> io::Result<Files> {
        let span = |name: String| parse(&name).map(|(first, last)| (first, last, Instant::now()));
        let mut spans = Vec::from_iter(Disk.list(dir)?.into_iter().filter_map(span));
        spans.sort();
        Ok(Files { dir: dir.to_owned(), spans: spans.into(), oldest: 0 })
    }

    /// Extends the history of `store` by the revisions in the files, while it has room.
    pub(crate) fn load(&self, store: &mut Store) {
        let limit_bytes = store.view().map_or(0, |view| view.history_bytes().1);
        let Some(mut earlier) = Earlier::of(store) else { return };
        for &(first, last, _) in self.spans.iter().rev() {
            if !earlier.next().is_some_and(|next| (first..=last).contains(&next)) {
                continue;
            }
            let path = self.path(first, last);
            // Earlier releases have also written revisions that no history can hold.
            if Disk
                .size_bytes(&path)
                .is_ok_and(|size_bytes| size_bytes / 2 > limit_bytes.max(FILE_BYTES_MIN))
            {
                return;
            }
            let bytes = storage::read(&Disk, &path).unwrap_or_default();
            let revisions = bytes
                .split_last_chunk()
                .filter(|(content, checksum)| crc32c::crc32c(content).to_le_bytes() == **checksum)
                .and_then(|(content, _)| content.strip_prefix(HEADER));
            let mut from = Reader(revisions.unwrap_or_default());
            let mut added = (first..=last).rev().map(|revision| earlier.add(revision, &mut from));
            match added.find(|has_room| *has_room != Ok(true)) {
                Some(Ok(_)) => return,
                Some(Err(_)) => {
                    return warn!("{} is damaged; the history starts after it", path.display());
                }
                None => {}
            }
        }
    }

    /// Writes the revisions that a restart needs beside an image of `view`, and that no file has.
    /// `is_urgent`: whether to write without pauses for the log.
    pub(crate) fn save(&mut self, view: View<'_>, is_urgent: &AtomicBool) {
        let saved = self.spans.back().map_or(0, |(_, last, _)| *last);
        let (first, last) = view.earlier_revisions().into_inner();
        let first = first.max(saved + 1).max(self.oldest);
        if first <= last {
            match self.write(view, first, last, is_urgent) {
                Ok(()) => self.spans.push_back((first, last, Instant::now())),
                Err(error) => warn!("after a restart, the history may start later: {error}"),
            }
        }
        self.retire(view.oldest().max(self.oldest), Instant::now());
    }

    /// Removes the files that are old, or end before the revision `oldest`. No earlier revision is saved from now on.
    pub(crate) fn retire(&mut self, oldest: Revision, now: Instant) {
        self.oldest = oldest;
        let is_over =
            |(_, last, since): &mut (_, Revision, Instant)| *last < oldest || now > *since + KEPT;
        while let Some((first, last, _)) = self.spans.pop_front_if(is_over) {
            // The next start finds a file that stays, and removes it.
            let _ = Disk.remove(&self.path(first, last));
        }
    }

    fn write(
        &self,
        view: View<'_>,
        first: Revision,
        last: Revision,
        is_urgent: &AtomicBool,
    ) -> io::Result<()> {
        let mut file = NewFile::create(&Disk, &self.dir, &name(first, last))?;
        let mut bytes = HEADER.to_vec();
        let mut checksum = 0;
        let mut written = Ok(());
        let mut flush = |bytes: &mut Vec<u8>| {
            checksum = crc32c::crc32c_append(checksum, bytes);
            if written.is_ok() {
                written = file.write_beside_log(bytes, is_urgent);
            }
            bytes.clear();
        };
        for revision in (first..=last).rev() {
            Earlier::encode(view.changes(revision).expect("it is in the history"), &mut |piece| {
                bytes.extend_from_slice(piece);
                if bytes.len() >= BLOCK_BYTES {
                    flush(&mut bytes);
                }
            });
        }
        flush(&mut bytes);
        let written = written.and_then(|()| file.write(&checksum.to_le_bytes()));
        written.and_then(|_| file.finish()).inspect_err(|_| file.discard())
    }

    fn path(&self, first: Revision, last: Revision) -> PathBuf {
        self.dir.join(name(first, last))
    }
}

fn name(first: Revision, last: Revision) -> String {
    format!("history-{first:016}-{last:016}.bin")
}

/// Returns the first and the last revision of the file with this name; none for any other file.
pub(crate) fn parse(name: &str) -> Option<(Revision, Revision)> {
    let (first, last) = name.strip_prefix("history-")?.strip_suffix(".bin")?.split_once('-')?;
    Some((first.parse().ok()?, last.parse().ok()?))
}
