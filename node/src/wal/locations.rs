//! Where the entries of a group are in the files, so that they need not stay in memory.

use super::format::{self, Item};
use super::options::Position;
use crate::protocol::{Entries, GroupId, Index, Record};
use std::collections::BTreeMap;
use std::ops::Range;

/// Records are read together up to this size, unless more than `GAP_BYTES_MAX` of others lie between them.
const JOINED_BYTES_MAX: u64 = 64 << 10;
const GAP_BYTES_MAX: u64 = 4 << 10;

/// The entries that a record has.
#[derive(Clone, Copy)]
pub(crate) struct Written {
    pub from: Index,
    pub end: Index,
    /// Whether they are a copy. Otherwise the log ends with them.
    pub is_copy: bool,
}

/// Some records in a segment. Those of the group have consecutive entries, up to `end` at least.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Location {
    pub end: Index,
    pub start: Position,
    pub size_bytes: u64,
}

/// Invariant: the entries of the locations do not overlap.
#[derive(Clone, Default)]
pub(crate) struct Locations {
    by_first_entry: BTreeMap<Index, Location>,
    /// The location that has the last record.
    latest: Option<Index>,
}

impl Written {
    /// None for an item without entries.
    pub(crate) fn of_item(item: &Item) -> Option<(GroupId, Written, &Entries)> {
        match item {
            Item::Record(group, record) => {
                Written::of(record).map(|(written, entries)| (*group, written, entries))
            }
            Item::Copy(group, from, entries) => {
                Some((*group, Written::copy(*from, entries), entries))
            }
            Item::Checkpoint(_) | Item::Mark { .. } => None,
        }
    }

    pub(crate) fn of(record: &Record) -> Option<(Written, &Entries)> {
        let (Record::Append { index: from, entries, .. } | Record::Sync { from, entries, .. }) =
            record
        else {
            return None;
        };
        Some((Written { is_copy: false, ..Written::copy(*from, entries) }, entries))
    }

    pub(crate) fn copy(from: Index, entries: &Entries) -> Written {
        // The index of a damaged record is refused later.
        Written { from, end: Index(from.0.saturating_add(entries.len() as u64)), is_copy: true }
    }
}

impl Locations {
    /// Adds the next record of the group, in the order of the files.
    pub(crate) fn add(
        &mut self,
        Written { from, end, is_copy }: Written,
        start: Position,
        size_bytes: u64,
    ) {
        let joined = self.latest.take().filter(|first| {
            self.by_first_entry.get(first).is_some_and(|last| {
                let offset = start.offset.saturating_sub(last.start.offset);
                (last.end, last.start.segment) == (from, start.segment)
                    && offset <= last.size_bytes + GAP_BYTES_MAX
                    && offset + size_bytes <= JOINED_BYTES_MAX
            })
        });
        self.remove(from, if is_copy { end } else { Index(u64::MAX) });
        if from == end {
            return;
        }

        let first = joined.unwrap_or(from);
        let location =
            self.by_first_entry.entry(first).or_insert(Location { end, start, size_bytes });
        location.end = end;
        location.size_bytes = start.offset + size_bytes - location.start.offset;
        self.latest = Some(first);
    }

    /// Forgets the entries before `first`.
    pub(crate) fn trim(&mut self, first: Index) {
        while let Some(entry) =
            self.by_first_entry.first_entry().filter(|entry| entry.get().end <= first)
        {
            entry.remove();
        }
    }

    /// Returns the location of an entry.
    pub(crate) fn of(&self, index: Index) -> Option<Location> {
        let (_, location) = self.by_first_entry.range(..=index).next_back()?;
        (index < location.end).then_some(*location)
    }

    fn remove(&mut self, from: Index, end: Index) {
        if let Some(rest) = self.of(end) {
            self.by_first_entry.insert(end, rest);
        }
        while let Some((&first, _)) = self.by_first_entry.range(from..end).next() {
            self.by_first_entry.remove(&first);
        }
        if let Some((_, before)) = self.by_first_entry.range_mut(..from).next_back() {
            before.end = before.end.min(from);
        }
    }
}

/// Returns the entries of `group` with these indexes, from the records of their location. None if those are damaged.
pub(crate) fn extract(
    mut records: &[u8],
    group: GroupId,
    mut wanted: Range<Index>,
) -> Option<Vec<Entries>> {
    let mut runs = Vec::new();
    while !wanted.is_empty() {
        let (item, size_bytes) = format::take(records).ok()?;
        records = &records[size_bytes..];
        if let Some((owner, Written { from, end, .. }, entries)) = Written::of_item(&item)
            && owner == group
            && (from..end).contains(&wanted.start)
        {
            let end = end.min(wanted.end);
            runs.push(entries.slice(wanted.start.since(from) as usize, end.since(from) as usize));
            wanted.start = end;
        }
    }
    Some(runs)
}
