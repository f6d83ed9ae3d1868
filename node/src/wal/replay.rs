//! Reads the log when a node starts: finds the needed files, checks every record, and replays the
//! records. Nothing is changed before everything has been checked. Otherwise a second start might
//! take damage for a torn tail: after the removal of a real torn tail, the record before it is the
//! last one.

use super::format::{self, Bad, BadHeader, HEADER_BYTES, Header, Item, MARK_BYTES};
use super::group::Group;
use super::locations::{Locations, Written};
use super::options::{Options, Position};
use super::refused::{Damage, Refused};
use super::segments::{self, End, Segments};
use crate::protocol::{
    Contradiction, Durable, Entries, GroupId, Index, Log, NodeId, Record, Summary,
};
use crate::storage::{self, Sparse, Storage};
use std::collections::{BTreeMap, VecDeque};
use std::path::Path;

/// The content of a log.
#[derive(Default)]
pub(crate) struct Found {
    /// The state of each group.
    pub groups: BTreeMap<GroupId, Group>,
    /// The size of an incomplete write after the last good record, which was removed.
    pub torn_bytes: u64,
}

/// A format of segments.
#[derive(Clone, Copy)]
pub(crate) struct Layout {
    /// The version in the header.
    pub version: u16,
    /// Decodes the record at the start of some bytes.
    pub take: fn(&[u8]) -> Result<Taken, Bad>,
}

/// The items that one record stands for, and its size.
pub(crate) type Taken = ([Option<Item>; 2], usize);

impl Layout {
    pub(crate) const CURRENT: Layout = Layout {
        version: format::VERSION,
        take: |bytes| {
            format::take(bytes).map(|(item, size_bytes)| ([Some(item), None], size_bytes))
        },
    };
}

/// Returns the state of each group in a log, and changes nothing.
pub fn groups<S: Storage>(
    storage: &S,
    dir: &Path,
    options: Options,
) -> Result<BTreeMap<GroupId, Durable>, Refused> {
    inspect(storage, dir, options, Layout::CURRENT).map(|(groups, _)| groups)
}

/// As [`groups`], for any format. Also returns the end of the last good record, if there is a log.
pub(crate) fn inspect<S: Storage>(
    storage: &S,
    dir: &Path,
    options: Options,
    layout: Layout,
) -> Result<(BTreeMap<GroupId, Durable>, Option<Position>), Refused> {
    let numbers = numbers(storage, dir, options)?;
    if numbers.is_empty() {
        return Ok((BTreeMap::new(), None));
    }
    let (_, End { header, offset, .. }, found) =
        read(storage, dir, options, &numbers, (layout, u64::MAX))?;
    let groups = found.groups.into_iter().map(|(id, group)| (id, group.durable));
    Ok((groups.collect(), Some(Position { segment: header.number, offset })))
}

/// Reads the log in a directory, removes a torn tail, and prepares the log for writing. If there is
/// no log and never was one, creates it. Unloads all entries whenever it has read `loaded_bytes_max`.
pub(crate) fn open<S: Storage>(
    storage: S,
    dir: &Path,
    options: Options,
    loaded_bytes_max: u64,
) -> Result<(Segments<S>, Found), Refused> {
    storage::remove_unfinished(&storage, dir).map_err(Refused::Machine)?;
    let numbers = numbers(&storage, dir, options)?;
    if numbers.is_empty() {
        let created = Segments::create(storage, dir, options).map_err(Refused::Machine)?;
        return Ok((created, Found::default()));
    }
    let (oldest, end, found) =
        read(&storage, dir, options, &numbers, (Layout::CURRENT, loaded_bytes_max))?;
    // All records are valid. From here on, files are changed.
    let resume = || {
        // A crash prevented the removal of these superseded files.
        for number in numbers.iter().filter(|number| **number < oldest) {
            storage.remove(&dir.join(segments::name(*number)))?;
        }
        // The listed file names may not be durable yet, but from now on the log relies on them.
        storage.sync_dir(dir)?;
        Segments::resume(storage, dir, options, end)
    };
    let segments = resume().map_err(Refused::Machine)?;
    Ok((segments, found))
}

/// Returns the numbers of all segments, ascending. Fails if the log ends before its durable position.
fn numbers<S: Storage>(storage: &S, dir: &Path, options: Options) -> Result<Vec<u64>, Refused> {
    let names = storage.list(dir).map_err(Refused::Machine)?;
    let mut numbers: Vec<u64> = names.iter().filter_map(|name| segments::number(name)).collect();
    numbers.sort_unstable();
    let last = numbers.last().copied().unwrap_or(0);
    if let Some(Position { segment, .. }) = options.durable.filter(|known| last < known.segment) {
        return Err(Refused::Missing { file: dir.join(segments::name(segment)) });
    }
    Ok(numbers)
}

/// Reads the needed segments. Returns the number of the first one, the end of the last one, and the
/// content. `numbers`: all segments, ascending, at least one.
fn read<S: Storage>(
    storage: &S,
    dir: &Path,
    options: Options,
    numbers: &[u64],
    (layout, loaded_bytes_max): (Layout, u64),
) -> Result<(u64, End, Found), Refused> {
    let last = *numbers.last().expect("the log has a segment");
    let file = dir.join(segments::name(last));
    let newest = header(&file, &first_bytes(storage, &file).map_err(Refused::Machine)?, layout)?;
    let oldest = newest.oldest.min(last);
    let mut reading = Reading {
        dir,
        layout,
        node: options.node,
        oldest,
        groups: BTreeMap::new(),
        waiting: BTreeMap::new(),
        locations: BTreeMap::new(),
        loaded_bytes: 0,
        loaded_bytes_max,
        sizes_bytes: VecDeque::new(),
    };
    for number in oldest..last {
        if numbers.binary_search(&number).is_err() {
            return Err(Refused::Missing { file: dir.join(segments::name(number)) });
        }
        reading.segment(number, &segment_contents(storage, dir, number)?, false)?;
    }
    let contents = segment_contents(storage, dir, last)?;
    let bytes = &contents.bytes;
    let (header, offset, torn_bytes) = reading.segment(last, &contents, true)?;
    let mut sizes_bytes = std::mem::take(&mut reading.sizes_bytes);
    sizes_bytes.pop_back();
    // The first sync of a segment made its full size durable. After that, it only becomes smaller
    // when it is full, and then it ends with a record.
    let is_short = (bytes.len() as u64) < options.segment_bytes;
    let synced = || format::furthest_mark(header.salt, bytes).unwrap_or_default();
    if torn_bytes > 0 && is_short && synced() > HEADER_BYTES as u64 {
        return Err(Refused::Damaged { file, offset, damage: Damage::Truncated });
    }
    let end = Position { segment: last, offset };
    if let Some(known) = options.durable.filter(|known| end < *known) {
        return Err(Refused::Damaged { file, offset, damage: Damage::MarkedGood(known.offset) });
    }
    let end = End { header, offset, torn_bytes, sizes_bytes };
    Ok((oldest, end, Found { groups: reading.finish()?, torn_bytes }))
}

/// Returns the header of a segment, as far as it exists.
fn first_bytes<S: Storage>(storage: &S, file: &Path) -> std::io::Result<Vec<u8>> {
    storage::sync_and_drop_cache(storage, file)?;
    storage.read_part(file, 0..storage.size_bytes(file)?.min(HEADER_BYTES as u64))
}

fn segment_contents<S: Storage>(storage: &S, dir: &Path, number: u64) -> Result<Sparse, Refused> {
    storage::read_sparse(storage, &dir.join(segments::name(number))).map_err(Refused::Machine)
}

fn header(file: &Path, bytes: &[u8], layout: Layout) -> Result<Header, Refused> {
    Header::decode_version(bytes, layout.version).map_err(|bad| {
        let file = file.to_owned();
        match bad {
            BadHeader::Damaged => Refused::Damaged { file, offset: 0, damage: Damage::Header },
            BadHeader::Version(found) => Refused::Version { file, found },
        }
    })
}

/// A group whose checkpoint was not read yet. Of its records before the checkpoint, only the
/// entries are used.
struct Waiting {
    /// The segment and the offset of the first record of this group.
    place: (u64, u64),
    /// The end of the group's log, from the records that were read.
    tail: Log,
    /// Entries before `tail`, from copies.
    copied: Log,
}

/// The state while a log is being read.
struct Reading<'a> {
    dir: &'a Path,
    layout: Layout,
    node: NodeId,
    oldest: u64,
    groups: BTreeMap<GroupId, Group>,
    /// Groups whose first records were superseded and are missing.
    waiting: BTreeMap<GroupId, Waiting>,
    locations: BTreeMap<GroupId, Locations>,
    /// The size of the records since entries were last unloaded, and its limit.
    loaded_bytes: u64,
    loaded_bytes_max: u64,
    /// The sizes of the segments read so far.
    sizes_bytes: VecDeque<u64>,
}

impl Reading<'_> {
    /// Reads one segment. Returns its header, the end of its records, and the size of the torn tail after
    /// them, which only the last segment may have. `last`: whether it is the last one.
    fn segment(
        &mut self,
        number: u64,
        contents: &Sparse,
        last: bool,
    ) -> Result<(Header, u64, u64), Refused> {
        let bytes = &contents.bytes;
        let file = self.dir.join(segments::name(number));
        let header = header(&file, bytes, self.layout)?;
        let Header { node: found, .. } = header;
        if found != self.node {
            return Err(Refused::Foreign { file, found, expected: self.node });
        }
        let damaged = |offset: usize, damage| {
            let (file, offset) = (file.clone(), offset as u64);
            Refused::Damaged { file, offset, damage }
        };
        if header.number != number {
            return Err(damaged(0, Damage::OtherSegment(header.number)));
        }
        if self.sizes_bytes.back().is_some_and(|size| *size != header.previous_bytes) {
            return Err(damaged(0, Damage::SizeBefore(header.previous_bytes)));
        }
        let mut offset = HEADER_BYTES;
        let mut torn_bytes = 0;
        while offset < bytes.len() {
            match (self.layout.take)(&bytes[offset..]) {
                Ok((items, size_bytes)) => {
                    let place = (number, offset as u64);
                    for item in items.into_iter().flatten() {
                        if let Some((group, written, _)) = Written::of_item(&item) {
                            let start = Position { segment: number, offset: offset as u64 };
                            self.locations.entry(group).or_default().add(
                                written,
                                start,
                                size_bytes as u64,
                            );
                        }
                        self.item(item, place, &header)
                            .map_err(|damage| damaged(offset, damage))?;
                    }
                    offset += size_bytes;
                    self.count_loaded(size_bytes as u64);
                }
                Err(Bad::Content) => return Err(damaged(offset, Damage::Unknown)),
                Err(Bad::Checksum) if !last => return Err(damaged(offset, Damage::InFullSegment)),
                Err(Bad::Checksum) => {
                    torn_bytes = self::torn_bytes(&header, contents, offset)
                        .map_err(|damage| damaged(offset, damage))?;
                    break;
                }
            }
        }
        self.sizes_bytes.push_back(offset as u64);
        Ok((header, offset as u64, torn_bytes))
    }

    fn count_loaded(&mut self, size_bytes: u64) {
        self.loaded_bytes += size_bytes;
        if self.loaded_bytes < self.loaded_bytes_max {
            return;
        }
        self.loaded_bytes = 0;
        let all = Index(u64::MAX);
        self.groups.values_mut().for_each(|group| group.durable.unload(all, &[]));
        for Waiting { tail, copied, .. } in self.waiting.values_mut() {
            tail.unload(all, &[]);
            copied.unload(all, &[]);
        }
    }

    fn item(&mut self, item: Item, place: (u64, u64), header: &Header) -> Result<(), Damage> {
        let (number, offset) = place;
        match item {
            Item::Mark { salt, synced } => match salt == header.salt && synced <= offset {
                true => Ok(()),
                false => Err(Damage::StrangeMark),
            },
            Item::Checkpoint(summary) => {
                let checked = self.checkpoint(&summary, place);
                checked.map_err(|contradiction| Damage::Contradiction(summary.group, contradiction))
            }
            Item::Copy(group, index, entries) => {
                if !self.groups.contains_key(&group) {
                    put(&mut self.waiting(group, place).copied, index, entries);
                }
                Ok(())
            }
            Item::Record(group, record) => {
                let contradicts = |contradiction| Damage::Contradiction(group, contradiction);
                if let Some(known) = self.groups.get_mut(&group) {
                    return known.add(&record, number).map_err(contradicts);
                }
                if self.oldest > 1 && !matches!(record, Record::Created { .. }) {
                    let tail = &mut self.waiting(group, place).tail;
                    match record {
                        Record::Append { index, entries, .. } => put(tail, index, entries),
                        Record::Sync { from, entries, .. } => put(tail, from, entries),
                        _ => {}
                    }
                    return Ok(());
                }
                let created = self.created(group, &record).map_err(contradicts)?;
                self.groups.insert(group, Group::new(created, number));
                Ok(())
            }
        }
    }

    fn waiting(&mut self, group: GroupId, place: (u64, u64)) -> &mut Waiting {
        let fresh = || Waiting { place, tail: Log::default(), copied: Log::default() };
        self.waiting.entry(group).or_insert_with(fresh)
    }

    /// Checks that a checkpoint equals the state that results from the records before it, or
    /// restores a group from it. If entries of the checkpoint are missing, they were trimmed later,
    /// so another checkpoint follows.
    fn checkpoint(&mut self, summary: &Summary, place: (u64, u64)) -> Result<(), Contradiction> {
        if let Some(group) = self.groups.get_mut(&summary.group) {
            group.checkpointed(place.0);
            return match group.durable.summary() {
                Some(found) if found == *summary => Ok(()),
                _ => Err(Contradiction::Checkpoint),
            };
        }
        let waiting = self.waiting(summary.group, place);
        let Some(log) = waiting.log(summary.first, summary.accepted) else { return Ok(()) };
        let (since, _) = waiting.place;
        let restored = Durable::restore(*summary, log)?;
        restored.belongs_to(summary.group, self.node)?;
        let mut group = Group::new(restored, since);
        group.checkpointed(place.0);
        self.waiting.remove(&summary.group);
        self.groups.insert(summary.group, group);
        Ok(())
    }

    /// Returns the state after the first record of a group.
    fn created(&self, group: GroupId, record: &Record) -> Result<Durable, Contradiction> {
        if self.waiting.contains_key(&group) {
            return Err(Contradiction::CreatedTwice);
        }
        let mut durable = Durable::default();
        durable.replay(record)?;
        durable.belongs_to(group, self.node)?;
        Ok(durable)
    }

    /// Returns the state of every group, or an error if one has no checkpoint.
    fn finish(mut self) -> Result<BTreeMap<GroupId, Group>, Refused> {
        for (id, group) in &mut self.groups {
            group.locations = self.locations.remove(id).unwrap_or_default();
            group.locations.trim(group.durable.log().first());
        }
        let Some((group, Waiting { place, .. })) = self.waiting.into_iter().next() else {
            return Ok(self.groups);
        };
        let (number, offset) = place;
        let file = self.dir.join(segments::name(number));
        Err(Refused::Damaged { file, offset, damage: Damage::NoBeginning(group) })
    }
}

impl Waiting {
    /// Returns the log `first..accepted`, if all of it was read.
    fn log(&self, first: Index, accepted: Index) -> Option<Log> {
        let mut tail = self.tail.clone();
        if tail.accepted() != accepted {
            // The records have no entries.
            tail = Log::starting_at(accepted);
        }
        if tail.first() <= first {
            tail.trim(first);
            return Some(tail);
        }
        let (mut log, middle) = (self.copied.clone(), tail.first());
        if first < log.first() || log.accepted() < middle {
            return None;
        }
        log.truncate(middle);
        log.trim(first);
        log.join(&tail);
        Some(log)
    }
}

/// Replaces the entries of `log` from `index` on; if there is a gap, replaces all of them.
fn put(log: &mut Log, index: Index, entries: Entries) {
    match log.first() <= index && index <= log.accepted() {
        true => log.truncate(index),
        false => *log = Log::starting_at(index),
    }
    log.append(entries);
}

/// Distinguishes a torn tail from corruption, after a bad record in the last segment. Returns the
/// size of the torn tail, zero if nothing was ever written there; or an error if it is corruption.
///
/// Valid records after the bad one prove nothing, because the pages of one unsynced write reach the
/// disk in any order. A mark does: it was written only after everything before the position it
/// names had been synced. So a bad record before the highest such position was valid once.
fn torn_bytes(header: &Header, contents: &Sparse, offset: usize) -> Result<u64, Damage> {
    let bytes = &contents.bytes;
    let data = &bytes[..contents.data_end];
    // Most of a segment may be zeros, and a comparison of pages is far faster than one of bytes.
    let is_unused = |page: &&[u8]| **page == [0; 4096][..page.len()];
    let unused: usize = data.rchunks(4096).take_while(is_unused).map(<[u8]>::len).sum();
    let used = &data[..data.len() - unused];
    let end = used.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
    let tail = bytes.get(offset..end).unwrap_or_default();
    // A mark may end in zeros.
    let marks = &bytes[offset..bytes.len().min(end.max(offset) + MARK_BYTES)];
    match format::furthest_mark(header.salt, marks) {
        Some(synced) if synced > offset as u64 => Err(Damage::MarkedGood(synced)),
        Some(_) | None => Ok(tail.len() as u64),
    }
}
