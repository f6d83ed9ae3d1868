//! Reads a log of format 1, and writes the segment that replaces it.
//!
//! Format 1 differs from [`format`](mod@crate::wal::format) only in the version in the header, and in the
//! checkpoint, which contains the entries of its group:
//!
//! ```text
//!   8  checkpoint   node u16, boot u64, promised ballot, accepted ballot, decided u64,
//!                   snapshot u64, first u64, count u32, entries
//! ```

use crate::bytes::Reader;
use crate::fields::entries;
use crate::protocol::{Durable, GroupId, Malformed, NodeId, Summary};
use crate::storage::{NewFile, Storage};
use crate::wal::Refused;
use crate::wal::format::{self, Bad, CHECKPOINT, Header, Item};
use crate::wal::replay::{self, Layout, Taken};
use crate::wal::segments;
use crate::wal::{Options, Position};
use std::collections::BTreeMap;
use std::io;
use std::path::Path;

const LAYOUT: Layout = Layout { version: 1, take };

/// The most bytes of entries in one record of the new segment.
const COPY_BYTES: usize = 1 << 20;

/// The content of a log of either format.
pub(super) struct Content {
    /// The state of each group.
    pub groups: BTreeMap<GroupId, Durable>,
    /// The end of the last good record; none if there is no log.
    pub end: Option<Position>,
    /// Whether the log has format 1.
    pub is_old: bool,
}

/// Reads a log of format 1, or the segment that has replaced it. Changes nothing.
pub(super) fn read<S: Storage>(
    storage: &S,
    dir: &Path,
    options: Options,
) -> Result<Content, Refused> {
    let (found, is_old) = match replay::inspect(storage, dir, options, LAYOUT) {
        Err(Refused::Version { found: format::VERSION, .. }) => {
            (replay::inspect(storage, dir, options, Layout::CURRENT)?, false)
        }
        found => (found?, true),
    };
    let (groups, end) = found;
    Ok(Content { groups, end, is_old })
}

/// Writes a segment that contains all `groups`, and so supersedes the log up to `end`. The file is
/// durable, but still has its unfinished name. Returns its final name, and its end.
pub(crate) fn write_replacement<S: Storage>(
    storage: &S,
    dir: &Path,
    node: NodeId,
    groups: &BTreeMap<GroupId, Durable>,
    end: Position,
) -> io::Result<(String, Position)> {
    let number = end.segment + 1;
    let salt = storage.salt();
    let header = Header { node, number, oldest: number, previous_bytes: end.offset, salt };
    let name = segments::name(number);
    let (mut file, mut offset) = (NewFile::create(storage, dir, &name)?, 0);
    let mut write = |bytes: &mut Vec<u8>| {
        offset += bytes.len() as u64;
        file.write(&std::mem::take(bytes)).map(|_| offset)
    };
    let mut bytes = header.encode().to_vec();
    for (group, durable) in groups {
        let (log, mut next) = (durable.log(), durable.log().first());
        while next < log.accepted() {
            let entries = log.slice(next, log.accepted(), COPY_BYTES);
            format::put_copy(*group, next, &entries, &mut bytes);
            next = next.plus(entries.len());
            write(&mut bytes)?;
        }
        let summary = durable.summary().expect("a group in the log was created there");
        format::put_checkpoint(&summary, &mut bytes);
    }
    // The file gets its name only when it is durable, so a bad record in it is never a torn tail.
    let synced = write(&mut bytes)?;
    format::put_mark(salt, synced, &mut bytes);
    let offset = write(&mut bytes)?;
    file.sync()?;
    Ok((name, Position { segment: number, offset }))
}

/// Decodes the record at the start of `bytes`. A checkpoint becomes a copy and a checkpoint.
fn take(bytes: &[u8]) -> Result<Taken, Bad> {
    let (group, kind, content) = format::frame(bytes)?;
    let items = match kind {
        CHECKPOINT => checkpoint(group, content).map(|items| items.map(Some)),
        _ => format::read(group, kind, content).map(|item| [Some(item), None]),
    };
    Ok((items.map_err(|Malformed| Bad::Content)?, format::FRAME_BYTES + content.len()))
}

fn checkpoint(group: GroupId, content: &[u8]) -> Result<[Item; 2], Malformed> {
    let from = &mut Reader(content);
    let (node, boot) = (from.node()?, from.u64()?);
    let (promised, accepted_ballot) = (format::ballot(from)?, format::ballot(from)?);
    let [decided, snapshot, first] = [from.index()?, from.index()?, from.index()?];
    let entries = entries(from)?;
    let accepted = first.plus(entries.len());
    let summary = Summary {
        group,
        node,
        boot,
        promised,
        accepted_ballot,
        decided,
        snapshot,
        first,
        accepted,
    };
    Ok([Item::Copy(group, first, entries), Item::Checkpoint(summary)])
}
