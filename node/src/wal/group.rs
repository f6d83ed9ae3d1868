//! Tracks which part of the log a group needs, so that the rest can be removed.
//!
//! A trim leaves the remaining entries where they are, and writes only a *checkpoint*: the rest of
//! the group's state. The segment with the first of these entries and all later ones then contain
//! the whole group. Entries that keep an old segment alive for long are *copied* to the end of the
//! log, in pieces.

use super::format;
use super::locations::{Locations, Written};
use crate::protocol::{Contradiction, Durable, Index, Record};
use std::collections::VecDeque;
use std::ops::Range;

/// The bytes that a record adds to each of its entries: the length.
const ENTRY_OVERHEAD_BYTES: u64 = 4;

/// The state of a group according to its records, and the location of its entries.
/// Invariant: `durable` is the state that results from the group's records in segment `needed` and
/// later ones.
#[derive(Clone)]
pub(crate) struct Group {
    pub durable: Durable,
    pub needed: u64,
    pub locations: Locations,
    /// Pairs of an index and a segment: the entries from the index on are in this segment or later
    /// ones. Both numbers ascend.
    places: VecDeque<(Index, u64)>,
    copying: Option<Copying>,
}

/// An unfinished copy of the group's entries to the end of the log. Entries from `end` on need no
/// copy, because they were written after the copy started.
#[derive(Clone)]
struct Copying {
    /// The segment with the start of the copy.
    segment: u64,
    next: Index,
    end: Index,
}

impl Group {
    /// Creates a group whose needed records are in `segment` and later ones.
    pub(crate) fn new(durable: Durable, segment: u64) -> Group {
        let places = VecDeque::from([(durable.log().first(), segment)]);
        Group { durable, needed: segment, locations: Locations::default(), places, copying: None }
    }

    /// Applies a record that is in `segment` or a later one. Fails if the record contradicts
    /// earlier ones; then nothing changes.
    pub(crate) fn add(&mut self, record: &Record, segment: u64) -> Result<(), Contradiction> {
        self.durable.replay(record)?;
        let from = match record {
            Record::Append { index, .. } => *index,
            Record::Sync { from, .. } => *from,
            _ => return Ok(()),
        };
        while self.places.pop_back_if(|(index, _)| *index >= from).is_some() {}
        if self.places.back().is_none_or(|(_, last)| *last < segment) {
            self.places.push_back((from, segment));
        }
        if let Some(copying) = &mut self.copying {
            copying.end = copying.end.min(from);
        }
        Ok(())
    }

    /// Records that there is a checkpoint in `segment` or a later one, so that the records that it
    /// replaces are not needed any more.
    pub(crate) fn checkpointed(&mut self, segment: u64) {
        let log = self.durable.log();
        self.locations.trim(log.first());
        self.copying.take_if(|copying| copying.end <= log.first());
        while self.places.get(1).is_some_and(|(index, _)| *index <= log.first()) {
            self.places.pop_front();
        }
        let entries = self.places.front().filter(|_| log.first() < log.accepted());
        self.needed = entries.map_or(segment, |(_, place)| *place);
    }

    /// Appends a checkpoint to a batch that will be written to `segment` or a later one.
    pub(crate) fn checkpoint(&mut self, segment: u64, batch: &mut Vec<u8>) {
        let summary = self.durable.summary().expect("a group in the log was created there");
        format::put_checkpoint(&summary, batch);
        self.checkpointed(segment);
    }

    /// The entry that [`Group::copy`] appends next.
    pub(crate) fn next_copied(&self) -> Index {
        let next = self.copying.as_ref().map_or(Index::ZERO, |copying| copying.next);
        next.max(self.durable.log().first())
    }

    /// The size of the entries that [`Group::copy`] has yet to append, as records contain them.
    pub(crate) fn uncopied_bytes(&self) -> u64 {
        let log = self.durable.log();
        let end = self.copying.as_ref().map_or(log.accepted(), |copying| copying.end);
        self.recorded_bytes(self.next_copied().min(end)..end)
    }

    /// The size of these entries, as records contain them.
    pub(crate) fn recorded_bytes(&self, Range { start, end }: Range<Index>) -> u64 {
        let log = self.durable.log();
        log.position_bytes(end) - log.position_bytes(start)
            + ENTRY_OVERHEAD_BYTES * end.since(start)
    }

    /// Appends copies of loaded entries, up to about `bytes_max`, to a batch that will be written to
    /// `segment` or a later one. After the last entry, the group needs no segment from before the
    /// start of the copy. Returns the entries of the record, and its place in the batch.
    pub(crate) fn copy(
        &mut self,
        segment: u64,
        bytes_max: usize,
        batch: &mut Vec<u8>,
    ) -> Option<(Written, Range<usize>)> {
        let next = self.next_copied();
        let log = self.durable.log();
        let fresh = || Copying { segment, next: log.first(), end: log.accepted() };
        let copying = self.copying.get_or_insert_with(fresh);
        let mut copied = None;
        if next < copying.end && log.is_loaded(next) {
            let entries = log.slice(next, copying.end, bytes_max);
            let summary = self.durable.summary().expect("a group in the log was created there");
            let start = batch.len();
            format::put_copy(summary.group, next, &entries, batch);
            copied = Some((Written::copy(next, &entries), start..batch.len()));
            copying.next = next.plus(entries.len());
        }
        if copying.next >= copying.end {
            let since = copying.segment;
            self.copying = None;
            self.places.retain(|(_, place)| *place > since);
            self.places.push_front((log.first(), since));
            self.checkpoint(segment, batch);
        }
        copied
    }
}
