//! Reads entries that have left the memory. The caller reads the files.

use super::super::locations::{self, Location};
use super::super::options::Position;
use super::super::segments::{self, Commit};
use super::{Batcher, PIECE_BYTES};
use crate::protocol::{Entries, GroupId, Index};
use std::io::{self, ErrorKind};
use std::ops::Range;
use std::path::Path;

/// Returns a part of a file.
pub(super) type ReadPart<'a> = &'a mut dyn FnMut(&Path, Range<u64>) -> io::Result<Vec<u8>>;

impl Batcher {
    /// Records where batches were written. Before any read, the caller must pass all commits so far: a copy
    /// replaces records whose files may be gone.
    pub fn locate(&mut self, commits: Vec<Commit>) {
        for Commit { total_bytes, end } in commits {
            while let Some((id, written, place)) =
                self.unlocated.pop_front_if(|(.., place)| place.end <= total_bytes)
            {
                let start = Position { offset: end.offset - (total_bytes - place.start), ..end };
                let group = self.groups.get_mut(&id).expect("it has written a record");
                group.locations.add(written, start, place.end - place.start);
            }
        }
    }

    /// Unloads the entries of a group before `end`, as far as they can be read. Returns that end.
    pub(crate) fn unload(&mut self, id: GroupId, end: Index) -> Index {
        let unlocated =
            self.unlocated.iter().filter(|(group, written, _)| *group == id && !written.is_copy);
        let end = unlocated.map(|(_, written, _)| written.from).fold(end, Index::min);
        let group = self.groups.get_mut(&id).expect("each replica has written a record");
        let copied = (group.needed <= self.vacated).then(|| group.next_copied());
        group.durable.unload(end, copied.as_slice());
        end
    }

    /// Takes the entries that [`Batcher::next_to_load`] has named.
    pub(crate) fn load(&mut self, id: GroupId, from: Index, entries: Entries) {
        self.groups.get_mut(&id).expect("it was named").durable.load(from, entries);
    }

    /// Returns the first entry of a group, after all appended records.
    pub(crate) fn first(&self, id: GroupId) -> Index {
        self.groups[&id].durable.log().first()
    }

    /// Reads entries that were unloaded. Fails if their records are damaged.
    pub fn read(
        &self,
        id: GroupId,
        mut wanted: Range<Index>,
        read: ReadPart<'_>,
    ) -> io::Result<Entries> {
        let mut runs = Vec::new();
        while !wanted.is_empty() {
            let location = self.groups[&id].locations.of(wanted.start);
            let Location { end, start, size_bytes } =
                location.expect("only located entries are unloaded");
            let path = self.dir.join(segments::name(start.segment));
            let records = read(&path, start.offset..start.offset + size_bytes)?;

            let end = end.min(wanted.end);
            let found = locations::extract(&records, id, wanted.start..end).ok_or_else(|| {
                let message = format!("{} is damaged after byte {}", path.display(), start.offset);
                io::Error::new(ErrorKind::InvalidData, message)
            })?;
            runs.extend(found);
            wanted.start = end;
        }
        Ok(Entries::join(&runs))
    }

    /// Returns the entries that must be loaded before the next write can copy them. Groups are copied one after the
    /// other, so only the first one needs its entries.
    pub(crate) fn next_to_load(&self) -> Option<(GroupId, Range<Index>)> {
        if self.vacated < self.progress.oldest {
            return None;
        }
        let (id, group) = self.groups.iter().find(|(_, group)| group.needed <= self.vacated)?;
        Some((*id, group.durable.log().unloaded(group.next_copied(), PIECE_BYTES as u64)?))
    }
}
