//! Three ways to keep a log of changes on a disk. They share the format of their records.
//!
//! A correct log has at most one record that is not synced. So only its last record can be
//! incomplete, and that record was never acknowledged.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;

use serde_json::Value as Json;

use crate::options::{LogKind, Options, Switch};

mod appended;
mod mapped;
mod preallocated;
mod record;

pub(crate) use record::encode;

const LOG: &str = "log";

/// Keys with their values: the contents of a store, or the changes in a record.
pub(crate) type Values = BTreeMap<String, Json>;

pub(crate) trait Log: Send {
    fn append(&mut self, record: &[u8]) -> io::Result<()>;

    fn sync(&mut self) -> io::Result<()>;

    /// May replace all records with one that has `values`.
    fn compact_if_due(&mut self, _values: &Values) -> io::Result<()> {
        Ok(())
    }
}

/// Opens or creates the log in the current directory. The values that it returns are durable.
pub(crate) fn open(options: &Options) -> io::Result<(Box<dyn Log>, Values)> {
    match options.log {
        LogKind::Appended => appended::open(options),
        LogKind::Preallocated => preallocated::open(options.has(Switch::Sparse)),
        LogKind::Mapped => mapped::open(),
    }
}

fn sync_directory() -> io::Result<()> {
    File::open(".")?.sync_all()
}
