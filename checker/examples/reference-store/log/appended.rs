//! A log that grows at its end. A compaction writes a new log and a new manifest, and renames them.

use std::fs::{self, File};
use std::io::{self, Write};

use super::{LOG, Log, Values, record, sync_directory};
use crate::options::{Options, Switch};

/// The file that names the format of the log.
const MANIFEST: &str = "manifest";
const FORMAT: &[u8] = b"format 1\n";

const RECORDS_PER_COMPACTION: usize = 50;

struct Appended {
    options: Options,
    file: File,
    /// Number of records since the last compaction.
    records: usize,
}

pub(super) fn open(options: &Options) -> io::Result<(Box<dyn Log>, Values)> {
    if fs::exists(MANIFEST)? && fs::read(MANIFEST)? != FORMAT {
        return Err(io::Error::other("the manifest is damaged"));
    }
    let bytes = if fs::exists(LOG)? { fs::read(LOG)? } else { Vec::new() };
    let (values, end) = record::replay(&bytes[..])?;
    if end < bytes.len() && options.has(Switch::TrustsItsTail) {
        return Err(io::Error::other("the log is damaged"));
    }

    // This drops an incomplete record, and saves a complete one that was only in the cache.
    let file = write_log("new", &values)?;
    Ok((Box::new(Appended { options: options.clone(), file, records: 0 }), values))
}

impl Log for Appended {
    fn append(&mut self, record: &[u8]) -> io::Result<()> {
        self.records += 1;
        self.file.write_all(record)
    }

    fn sync(&mut self) -> io::Result<()> {
        self.file.sync_all()
    }

    fn compact_if_due(&mut self, values: &Values) -> io::Result<()> {
        // A compaction would repair the damage of these bugs before a restart reveals it.
        let keeps_damage =
            self.options.has(Switch::SyncsAgain) || self.options.has(Switch::AppendsAfterErrors);
        if self.records < RECORDS_PER_COMPACTION || keeps_damage {
            return Ok(());
        }

        if self.options.has(Switch::RemovesFirst) {
            fs::remove_file(LOG)?;
            sync_directory()?;
        }
        let name = if self.options.has(Switch::CompactsInPlace) { LOG } else { "new" };
        self.file = write_log(name, values)?;
        self.records = 0;

        let mut manifest = File::create("new-manifest")?;
        manifest.write_all(FORMAT)?;
        if !self.options.has(Switch::UnsyncedManifest) {
            manifest.sync_all()?;
        }
        fs::rename("new-manifest", MANIFEST)?;
        sync_directory()
    }
}

/// Writes `values` to the file `name`, which then becomes the log.
fn write_log(name: &str, values: &Values) -> io::Result<File> {
    let mut file = File::create(name)?;
    file.write_all(&record::encode(values))?;
    file.sync_all()?;

    fs::rename(name, LOG)?;
    sync_directory()?;
    Ok(file)
}
