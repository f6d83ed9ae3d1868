//! Reads a whole backup before a restore: nothing may be written from one that turns out to be incomplete,
//! or to exceed the limits of the cluster.

use std::fs::File;
use std::io::{self, Seek, Write};
use std::path::{Path, PathBuf};

use node::backup::{self, Head, REQUEST_BYTES_MAX, Reader, Unusable, Writer, mark};
use quorate_client::config::Limits;
use quorate_core::kv::mvcc::KEY_BYTES_MAX;

use super::super::Stop;
use super::Progress;

/// The most characters of a key in a message.
const SHOWN_MAX: usize = 60;

const PARTIAL: &str =
    "the backup is of a cluster whose restore had not finished; use the backup of that restore";

const RESERVED: &str = r"leaves out a key that starts with \0\xffrestore: a client of an earlier release has written it, and it is reserved now";

const DELETE: &str = "delete this key where the backup was made, and make another backup";
const RAISE: &str = "raise the limit in all copies of its cluster file, and restart the nodes";

/// A complete backup within the limits, which can be read again.
pub(super) struct Verified {
    file: File,
    name: PathBuf,
    /// The number of pairs, without those of reserved keys.
    pub count: u64,
    /// None in format 1.
    pub head: Option<Head>,
}

impl Verified {
    pub(super) fn of_file(path: &Path, limits: &Limits) -> Result<Verified, Stop> {
        if path.metadata().is_ok_and(|metadata| !metadata.is_file() && !metadata.is_dir()) {
            return Err(Stop::refused(format!(
                "{} is not a regular file; write it to a file first, or pipe it into: kv restore -",
                path.display()
            )));
        }
        let file = File::open(path).map_err(|error| Unusable::Machine(path.to_owned(), error));
        let file = file.map_err(Stop::failed)?;
        let mut reader = from_start(&file, path).map_err(Stop::failed)?;
        let count = verify(&mut reader, limits, |_| Ok(()))?;
        Ok(Verified { file, name: path.to_owned(), count, head: reader.head().cloned() })
    }

    /// Verifies a stream. It can be read only once, so it is copied to a temporary file.
    pub(super) fn of_stream(stream: File, name: &Path, limits: &Limits) -> Result<Verified, Stop> {
        let mut reader = Reader::of_stream(stream, name).map_err(Stop::failed)?;
        let dir = std::env::temp_dir();
        let failed = |error: io::Error| {
            Stop::failed(format!(
                "cannot keep a copy of the backup in {}: {error}; set TMPDIR to another directory",
                dir.display()
            ))
        };
        let (file, name) =
            (node::backup::scratch(&dir).map_err(failed)?, Path::new("temporary file"));
        let mut writer = Writer::of_stream(file.try_clone().map_err(failed)?, name);
        let head = reader.head().cloned();
        head.iter().for_each(|head| writer.set_head(head));
        let count = verify(&mut reader, limits, |it| writer.block(it).map(drop).map_err(failed))?;
        writer.finish().map_err(failed)?;
        Ok(Verified { file, name: name.to_owned(), count, head })
    }

    /// Returns a reader at the start. An earlier one must not be used any more.
    pub(super) fn reader(&self) -> Result<Reader, Unusable> {
        from_start(&self.file, &self.name)
    }
}

fn from_start(mut file: &File, name: &Path) -> Result<Reader, Unusable> {
    let file = file.rewind().and_then(|()| file.try_clone());
    Reader::of_stream(file.map_err(|error| Unusable::Machine(name.to_owned(), error))?, name)
}

/// Reads all blocks, and passes each to `copy`. Returns the number of pairs to restore.
fn verify(
    reader: &mut Reader,
    limits: &Limits,
    mut copy: impl FnMut(&[u8]) -> Result<(), Stop>,
) -> Result<u64, Stop> {
    let mut progress = Progress::new();
    while let Some(block) = reader.stored_block().map_err(Stop::failed)? {
        let excess = match reader.head() {
            None => backup::pairs(&block).flatten().find_map(|pair| excess(pair, limits)),
            Some(_) => node::backup::stamped(&block)
                .flatten()
                .find_map(|(key, _, value)| excess_at_level_2((key, value), limits)),
        };
        if let Some(excess) = excess {
            return Err(Stop::refused(excess));
        }
        copy(&block)?;
        for (key, _) in backup::pairs(&block).flatten() {
            if mark::is_key(key) {
                let _ = writeln!(io::stderr(), "kv: {RESERVED}");
            } else {
                progress.add(1);
            }
        }
    }
    Ok(progress.pairs)
}

/// Returns the limit that a pair of format 1 exceeds, and the remedy.
fn excess((key, value): (&[u8], &[u8]), limits: &Limits) -> Option<String> {
    if mark::is_key(key) {
        return mark::owner_in(value).map(|_| PARTIAL.to_owned());
    }
    let limit = limits.exceeded(key, [value, b""])?;
    Some(format!(
        "the backup has a key or value of more than {limit} bytes, the limit of this cluster; {RAISE}"
    ))
}

/// As [`excess`], for format 2.
fn excess_at_level_2((key, value): (&[u8], &[u8]), limits: &Limits) -> Option<String> {
    if key == mark::KEY {
        return mark::owner_in(value).map(|_| PARTIAL.to_owned());
    }
    let (key_bytes, limit) = (key.len(), limits.key_bytes);
    let why = if key_bytes > KEY_BYTES_MAX {
        format!("has {key_bytes} bytes, but no cluster takes more than {KEY_BYTES_MAX}; {DELETE}")
    } else if key_bytes > limit {
        format!("has {key_bytes} bytes, but limits.key_bytes of this cluster is {limit}; {RAISE}")
    } else if value.len() > REQUEST_BYTES_MAX {
        format!(
            "has a value of {} bytes, but the limit is {REQUEST_BYTES_MAX}; {DELETE}",
            value.len()
        )
    } else {
        return None;
    };
    let shown: String = String::from_utf8_lossy(key).chars().take(SHOWN_MAX).collect();
    let more = if shown.len() < key_bytes { "..." } else { "" };
    Some(format!("the key {shown:?}{more} {why}"))
}
