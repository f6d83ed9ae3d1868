//! The bytes of one file, and the states in which a power loss may leave them.
//!
//! Linux and the disk may write unsynced sectors in any order, so any of them may survive. Appended
//! bytes are different, because they exist only if the new size survives. File systems record a size
//! after the blocks at the old and at the new end, but blocks in between may still read as zeros.
//!
//! A growth by `ftruncate` or `fallocate` is only an entry in the journal, for which no overwrite waits.
//! So the old size may survive together with new sectors (fsync(2); Pillai et al., OSDI 2014, section 2).
//!
//! ```text
//!   |  within the old size  |  rest of its page  |  further pages  |  page of the new end  |
//!      any sectors             written              any pages         written
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::sync::Arc;

use fastrand::Rng;

use super::ranges::Ranges;

pub(super) const PAGE: u64 = 4096;

/// Size of a sector in bytes. A disk writes each sector completely or not at all.
pub(super) const SECTOR: u64 = 512;

/// Copies of a disk share their pages.
type Page = Arc<[u8; PAGE as usize]>;

const ZEROS: [u8; PAGE as usize] = [0; PAGE as usize];

/// The bytes of a file, or the target of a symbolic link.
///
/// Invariant: all bytes after `size` are zero, and no page is in both `pages` and `reserved`.
#[derive(Clone, Default)]
pub(super) struct Contents {
    size: u64,
    /// Missing pages are zero.
    pages: BTreeMap<u64, Page>,
    /// Pages that `fallocate` has reserved. They take space on the disk, but no memory.
    reserved: Ranges,
    /// The state at the last sync, if the file has changed since.
    synced: Option<Synced>,
    /// What the disk has in place of the pages whose sync has failed. Linux keeps such a page in its cache,
    /// but writes it only if it changes again. No page is both here and in `synced`.
    dropped: BTreeMap<u64, Option<Page>>,
    /// The unsynced sectors that have reached the disk in the latest power loss, if only some have.
    kept_sectors: Vec<u64>,
}

/// The state of a file at its last sync.
///
/// Invariant: `kept <= size` and `kept <= resized`.
#[derive(Clone)]
struct Synced {
    size: u64,
    /// The old contents of the pages that have changed since; `None` if a page was missing.
    pages: BTreeMap<u64, Option<Page>>,
    /// The smallest size since then.
    kept: u64,
    /// The current size without appended bytes.
    resized: u64,
}

/// The unsynced changes of a file that survive a power loss.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Survivors {
    None,
    /// Truncations, extensions and the first sectors, but not all.
    First,
    /// Truncations, extensions and any sectors, but not all.
    Any,
    /// As `Any`, but appended bytes have no holes.
    Ordered,
    /// Truncations, and any overwritten sectors. The file does not grow.
    WithoutGrowth,
    All,
}

impl Contents {
    pub(super) fn size(&self) -> u64 {
        self.size
    }

    /// Number of pages that the file takes on the disk.
    pub(crate) fn used_pages(&self) -> u64 {
        self.pages.len() as u64 + self.reserved.count()
    }

    /// The number after that of the last page that was written.
    pub(crate) fn pages_end(&self) -> u64 {
        self.pages.last_key_value().map_or(0, |(page, _)| page + 1)
    }

    /// The memory of the contents, with the old pages that a power loss could restore.
    pub(super) fn memory_bytes(&self) -> u64 {
        /// The memory of one entry of a map.
        const ENTRY_BYTES: u64 = 32;
        let old = self.synced.iter().flat_map(|synced| synced.pages.values());
        let old = old.chain(self.dropped.values());
        let old_bytes: u64 = old.map(|page| if page.is_some() { PAGE } else { ENTRY_BYTES }).sum();
        self.pages.len() as u64 * PAGE + old_bytes + self.reserved.ranges() as u64 * ENTRY_BYTES
    }

    /// The memory of the pages that a copy still shares.
    pub(crate) fn shared_bytes(&self, copy: &Contents) -> u64 {
        let is_shared = |(number, page): &(&u64, &Page)| {
            copy.pages.get(number).is_some_and(|other| Arc::ptr_eq(page, other))
        };
        self.pages.iter().filter(is_shared).count() as u64 * PAGE
    }

    /// Hashes what a reader would see.
    pub(crate) fn hash_bytes(&self, hasher: &mut impl std::hash::Hasher) {
        hasher.write_u64(self.size);
        for (number, page) in &self.pages {
            hasher.write_u64(*number);
            hasher.write(&page[..]);
        }
    }

    /// Whether a power loss could change the contents.
    pub(crate) fn is_unsynced(&self) -> bool {
        self.synced.is_some()
    }

    /// Whether unsynced changes replace durable data in several sectors, so that a power loss can tear it.
    pub(super) fn can_tear(&self) -> bool {
        let Some(synced) = &self.synced else { return false };
        let durable = synced.pages.range(..synced.kept.div_ceil(PAGE));
        let sectors = durable.flat_map(|(page, old)| {
            let old = old.as_deref().unwrap_or(&ZEROS).chunks(SECTOR as usize);
            old.zip(self.page(*page).chunks(SECTOR as usize))
        });
        let is_replaced = |(old, new): &(&[u8], &[u8])| {
            old != new && old.iter().zip(*new).any(|(old, new)| *old != 0 && old != new)
        };
        sectors.filter(is_replaced).nth(1).is_some()
    }

    /// Whether the file was both extended and overwritten since its last sync.
    pub(crate) fn is_extended_and_overwritten(&self) -> bool {
        self.synced.as_ref().is_some_and(|synced| {
            let mut durable = synced.pages.range(..synced.kept.div_ceil(PAGE));
            synced.resized > synced.kept && durable.next().is_some()
        })
    }

    /// Whether `bytes` includes a page that takes no space yet.
    pub(crate) fn needs_space(&self, bytes: Range<u64>) -> bool {
        let is_used = |page| self.pages.contains_key(&page) || self.reserved.contains(page);
        !pages_of(&bytes).all(is_used)
    }

    /// Returns `size_bytes` bytes from `offset`, or fewer at the end.
    pub(super) fn read(&self, offset: u64, size_bytes: usize) -> Vec<u8> {
        let range = offset..offset + (size_bytes as u64).min(self.size.saturating_sub(offset));
        let mut bytes = Vec::with_capacity((range.end - offset) as usize);
        for page in pages_of(&range) {
            bytes.extend_from_slice(&self.page(page)[within(page, &range)]);
        }
        bytes
    }

    pub(super) fn write(&mut self, offset: u64, mut bytes: &[u8]) {
        let range = offset..offset + bytes.len() as u64;
        self.prepare_change();
        self.size = self.size.max(range.end);
        for page in pages_of(&range) {
            let (piece, rest) = bytes.split_at(within(page, &range).len());
            self.page_mut(page)[within(page, &range)].copy_from_slice(piece);
            bytes = rest;
        }
    }

    /// Truncates the file, or extends it with zeros.
    pub(super) fn resize(&mut self, size: u64) {
        let grows = size > self.size;
        let synced = self.prepare_change();
        synced.kept = synced.kept.min(size);
        synced.resized = if grows { size } else { synced.resized.min(size) };
        if !grows {
            self.punch(size..u64::MAX);
        }
        self.size = size;
    }

    /// Reserves space for `bytes`. Changes neither the size nor the contents.
    pub(super) fn reserve(&mut self, bytes: Range<u64>) {
        let pages = pages_of(&bytes);
        self.reserved.insert(pages.clone());
        self.pages.range(pages).for_each(|(&page, _)| self.reserved.remove(page..page + 1));
    }

    /// Sets `bytes` to zero, and frees the pages that it includes completely. Keeps the size.
    pub(crate) fn punch(&mut self, bytes: Range<u64>) {
        self.prepare_change();
        let whole = bytes.start.div_ceil(PAGE)..bytes.end / PAGE;
        let used: Vec<u64> = self.pages.range(pages_of(&bytes)).map(|(page, _)| *page).collect();
        for page in used {
            self.page_mut(page)[within(page, &bytes)].fill(0);
            if whole.contains(&page) {
                self.pages.remove(&page);
            }
        }
        self.reserved.remove(whole);
    }

    /// Makes all changes durable.
    pub(super) fn sync(&mut self) {
        self.synced = None;
    }

    /// Whether the size has changed since the last sync.
    pub(crate) fn is_resized(&self) -> bool {
        self.synced
            .as_ref()
            .is_some_and(|synced| synced.kept != self.size || synced.size != self.size)
    }

    /// Does what a failed sync does in Linux: the size becomes durable, but the changed pages never do.
    pub(crate) fn drop_unsynced(&mut self) {
        let Some(mut synced) = self.synced.take() else { return };
        synced.apply_sizes();
        self.dropped
            .extend(synced.pages.into_iter().filter(|(page, _)| self.pages.contains_key(page)));
    }

    pub(crate) fn has_dropped_data(&self) -> bool {
        !self.dropped.is_empty()
    }

    /// Replaces the pages whose sync has failed by what the disk has.
    pub(super) fn evict(&mut self) {
        for (page, old) in std::mem::take(&mut self.dropped) {
            self.pages.insert(page, old.unwrap_or_else(|| Arc::new(ZEROS)));
        }
    }

    pub(crate) fn has_bytes_of(&self, other: &Contents) -> bool {
        self.size == other.size && self.pages == other.pages
    }

    /// Draws the position of a byte that is not zero.
    pub(crate) fn draw_byte(&self, random: &mut Rng) -> Option<u64> {
        let used = Vec::from_iter(self.pages.iter().filter(|(_, bytes)| ***bytes != ZEROS));
        let (page, bytes) = random.choice(used)?;
        let places = Vec::from_iter((0..PAGE).filter(|at| bytes[*at as usize] != 0));
        Some(page * PAGE + random.choice(places)?)
    }

    /// The sectors that differ from those of `newer`, as ranges of bytes within both sizes.
    pub(super) fn differences(&self, newer: &Contents) -> Vec<Range<u64>> {
        let (size, mut found) = (self.size.min(newer.size), Vec::<Range<u64>>::new());
        for page in newer.synced.iter().flat_map(|synced| synced.pages.keys().copied()) {
            for bytes in (page * PAGE / SECTOR..(page + 1) * PAGE / SECTOR).map(bytes_of) {
                let bytes = bytes.start..bytes.end.min(size);
                let part = within(page, &bytes);
                if bytes.is_empty() || self.page(page)[part.clone()] == newer.page(page)[part] {
                    continue;
                }
                match found.last_mut() {
                    Some(last) if last.end == bytes.start => last.end = bytes.end,
                    _ => found.push(bytes),
                }
            }
        }
        found
    }

    /// The size at the last sync.
    pub(crate) fn synced_size(&self) -> u64 {
        self.synced.as_ref().map_or(self.size, |synced| synced.size)
    }

    /// The position from which all bytes were appended since the last sync.
    pub(crate) fn appended_from(&self) -> u64 {
        self.synced.as_ref().map_or(self.size, |synced| synced.resized)
    }

    /// Writes the contents to an empty file of this machine.
    pub(super) fn copy_to(&self, copy: &File) -> io::Result<()> {
        for (page, bytes) in &self.pages {
            copy.write_all_at(&bytes[..], page * PAGE)?;
        }
        copy.set_len(self.size)
    }

    /// Undoes the changes since the last sync, except `survivors`.
    pub(super) fn lose_power(&mut self, survivors: Survivors, random: &mut Rng) {
        self.kept_sectors = Vec::new();
        let Some(mut synced) = self.synced.take() else { return };
        if survivors == Survivors::All {
            return;
        }
        if survivors == Survivors::WithoutGrowth {
            // The sectors that follow are then cut off, as if the file had never grown.
            self.cut_off(synced.kept);
            synced.resized = synced.kept;
        }
        if survivors != Survivors::None {
            let written = self.draw_sectors(&synced, survivors, random).unwrap_or_default();
            synced.apply_sizes();
            for &sector in &written {
                let (page, bytes) = (sector * SECTOR / PAGE, bytes_of(sector));
                let old = synced.pages.get_mut(&page).expect("the sector has changed");
                Arc::make_mut(old.get_or_insert_with(|| Arc::new(ZEROS)))[within(page, &bytes)]
                    .copy_from_slice(&self.page(page)[within(page, &bytes)]);
                synced.size = synced.size.max(self.size.min(bytes.end));
            }
            self.kept_sectors = written;
        }
        self.size = synced.size;
        for (page, old) in synced.pages {
            self.pages.remove(&page);
            if let Some(old) = old.filter(|_| page * PAGE < self.size) {
                self.pages.insert(page, old);
                self.reserved.remove(page..page + 1);
            } else if page * PAGE < self.size {
                // A log that was allocated in advance must stay writable on a full disk.
                self.reserved.insert(page..page + 1);
            }
        }
    }

    /// The unsynced bytes that the latest power loss has kept, if it has lost others.
    pub(crate) fn kept_bytes(&self) -> Vec<Range<u64>> {
        let sectors = self.kept_sectors.iter().map(|sector| bytes_of(*sector));
        sectors.map(|bytes| bytes.start..bytes.end.min(self.size)).collect()
    }

    /// Shortens the file during a power loss, which then restores or removes each changed page.
    fn cut_off(&mut self, size: u64) {
        self.size = size;
        if let Some(last) = self.pages.get_mut(&(size / PAGE)) {
            Arc::make_mut(last)[(size % PAGE) as usize..].fill(0);
        }
    }

    /// Draws the unsynced sectors that have reached the disk: never all, unless the growth is lost.
    /// `None` if no sector has changed.
    fn draw_sectors(
        &self,
        synced: &Synced,
        survivors: Survivors,
        random: &mut Rng,
    ) -> Option<Vec<u64>> {
        let is_appended = |sector: &u64| bytes_of(*sector).end.min(self.size) > synced.resized;
        let is_overwritten = |sector: &u64| {
            let (page, bytes) = (sector * SECTOR / PAGE, bytes_of(*sector));
            let old = synced.pages[&page].as_deref().unwrap_or(&ZEROS);
            bytes.end > synced.kept && self.size > synced.kept
                || old[within(page, &bytes)] != self.page(page)[within(page, &bytes)]
        };
        let per_page = PAGE / SECTOR;
        let mut changed: Vec<u64> = (synced.pages.keys())
            .flat_map(|page| page * per_page..(page + 1) * per_page)
            .filter(|sector| sector * SECTOR < self.size && is_overwritten(sector))
            .collect();
        let count = Some(changed.len()).filter(|count| *count > 0)?;
        if survivors == Survivors::First {
            changed.truncate(random.usize(..count));
            return Some(changed);
        }
        if survivors == Survivors::WithoutGrowth {
            let keeps_all = random.bool();
            changed.retain(|_| keeps_all || random.bool());
            return Some(changed);
        }
        let (mut appended, mut written): (Vec<u64>, Vec<u64>) =
            changed.into_iter().partition(is_appended);
        written.retain(|_| random.bool());
        if random.bool() {
            appended.truncate(random.usize(..=appended.len()));
        }
        let ends = [appended.first(), appended.last()].map(|end| end.map(|end| end / per_page));
        let mut pages: BTreeSet<u64> = appended.iter().map(|sector| sector / per_page).collect();
        let is_ordered = survivors == Survivors::Ordered;
        pages.retain(|page| is_ordered || ends.contains(&Some(*page)) || random.bool());
        written.extend(appended.iter().filter(|sector| pages.contains(&(*sector / per_page))));
        written.truncate(count - 1);
        Some(written)
    }

    /// Returns the state at the last sync, and saves it first if this is the first change since then.
    fn prepare_change(&mut self) -> &mut Synced {
        let (size, pages) = (self.size, BTreeMap::new());
        self.synced.get_or_insert(Synced { size, pages, kept: size, resized: size })
    }

    fn page(&self, page: u64) -> &[u8; PAGE as usize] {
        self.pages.get(&page).map_or(&ZEROS, |page| page)
    }

    /// Returns a page to change, and remembers its contents before the first change since a sync.
    fn page_mut(&mut self, page: u64) -> &mut [u8; PAGE as usize] {
        let synced = self.synced.as_mut().expect("`prepare_change` was called");
        let on_disk =
            || self.dropped.remove(&page).unwrap_or_else(|| self.pages.get(&page).cloned());
        synced.pages.entry(page).or_insert_with(on_disk);
        Arc::make_mut(self.pages.entry(page).or_insert_with(|| {
            self.reserved.remove(page..page + 1);
            Arc::new(ZEROS)
        }))
    }
}

impl Synced {
    /// Applies the truncations and extensions since the sync to the old contents.
    fn apply_sizes(&mut self) {
        for (page, old) in self.pages.range_mut(self.kept / PAGE..) {
            let cut = within(*page, &(self.kept..u64::MAX));
            old.iter_mut().for_each(|old| Arc::make_mut(old)[cut.clone()].fill(0));
        }
        self.size = self.resized;
    }
}

/// Returns the numbers of the pages that contain a part of `bytes`.
pub(super) fn pages_of(bytes: &Range<u64>) -> Range<u64> {
    if bytes.is_empty() { 0..0 } else { bytes.start / PAGE..bytes.end.div_ceil(PAGE) }
}

fn bytes_of(sector: u64) -> Range<u64> {
    sector * SECTOR..(sector + 1) * SECTOR
}

/// Returns the positions in `page` that belong to `bytes`.
fn within(page: u64, bytes: &Range<u64>) -> Range<usize> {
    let position = |at: u64| at.saturating_sub(page * PAGE).min(PAGE) as usize;
    position(bytes.start)..position(bytes.end)
}

#[cfg(test)]
mod tests {
    use super::*;

    const KINDS: [Survivors; 5] = [
        Survivors::None,
        Survivors::First,
        Survivors::Any,
        Survivors::All,
        Survivors::WithoutGrowth,
    ];

    fn all(file: &Contents) -> Vec<u8> {
        file.read(0, usize::MAX)
    }

    #[test]
    fn only_changes_of_durable_data_in_several_sectors_can_tear() {
        let can_tear = |offset, size_bytes| {
            let mut file = Contents::default();
            file.write(0, &[1; 2_000]);
            file.resize(9_000);
            file.sync();
            file.write(offset, &vec![2; size_bytes]);
            file.can_tear()
        };
        assert!(can_tear(500, 20));
        assert!(!can_tear(0, 512) && !can_tear(2_000, 5_000) && !can_tear(9_000, 5_000));
    }

    /// Returns all states in which 300 power losses leave a file with `synced` ones after `change`.
    /// Each is the first byte of each piece of `piece_bytes`, as digits.
    fn states(synced: usize, piece_bytes: usize, change: fn(&mut Contents)) -> Vec<String> {
        let state = |seed| {
            let mut file = Contents::default();
            file.write(0, &vec![1; synced]);
            file.sync();
            change(&mut file);
            file.lose_power(KINDS[seed as usize % 3], &mut Rng::with_seed(seed));
            all(&file).chunks(piece_bytes).map(|piece| piece[0].to_string()).collect()
        };
        (0..300).map(state).collect::<BTreeSet<String>>().into_iter().collect()
    }

    #[test]
    fn any_overwritten_sectors_may_survive() {
        let found = states(1536, 512, |file| file.write(0, &[2; 1536]));
        assert_eq!(found, ["111", "112", "121", "122", "211", "212", "221"]);
    }

    #[test]
    fn any_sectors_of_an_extended_file_may_survive() {
        let found = states(0, 512, |file| {
            file.resize(1024);
            file.write(0, &[2; 1024]);
        });
        assert_eq!(found, ["", "00", "02", "20"]);
    }

    #[test]
    fn overwrite_may_survive_without_the_growth_of_its_file() {
        let state = |seed| {
            let mut file = Contents::default();
            file.write(0, &[1; 700]);
            file.sync();
            file.resize(9_000);
            file.write(0, &[2; 5_000]);
            assert!(file.is_extended_and_overwritten());
            file.lose_power(Survivors::WithoutGrowth, &mut Rng::with_seed(seed));
            assert_eq!(file.size(), 700);

            file.resize(9_000);
            assert!(all(&file)[700..].iter().all(|byte| *byte == 0));
            [all(&file)[0], all(&file)[699]]
        };
        assert_eq!(
            BTreeSet::from_iter((0..50).map(state)),
            [[1, 1], [1, 2], [2, 1], [2, 2]].into()
        );
    }

    #[test]
    fn short_append_leaves_a_prefix() {
        let found = states(3584, 512, |file| file.write(3584, &[2; 1536]));
        assert_eq!(found, ["1111111", "11111112", "111111122"]);
    }

    #[test]
    fn long_append_may_leave_pages_of_zeros_between_its_ends() {
        let found = states(4096, 4096, |file| file.write(4096, &[2; 3 * 4096]));
        assert_eq!(found, ["1", "12", "1202", "122", "1222"]);
    }

    #[test]
    fn truncation_may_survive_without_the_new_contents() {
        let found = states(1024, 512, |file| {
            file.resize(0);
            file.write(0, &[2; 1024]);
        });
        assert_eq!(found, ["", "11", "2"]);
    }

    #[test]
    fn truncation_may_survive_alone() {
        assert_eq!(states(1024, 512, |file| file.resize(0)), ["", "11"]);
    }

    #[test]
    fn data_of_a_failed_sync_is_lost_although_the_next_one_succeeds_unless_it_is_written_again() {
        let mut file = Contents::default();
        file.write(0, &[1; 100]);
        file.sync();
        file.write(100, &[2; 8_092]);
        file.drop_unsynced();
        file.write(8_000, &[3]);
        file.sync();
        let bytes = |file: &Contents| [0, 100, 5_000, 8_000].map(|at| all(file)[at]);
        assert_eq!(bytes(&file), [1, 2, 2, 3]);
        file.evict();
        assert_eq!(bytes(&file), [1, 0, 2, 3]);
    }

    #[test]
    fn reserved_pages_need_no_space_until_they_are_freed() {
        let mut file = Contents::default();
        file.write(PAGE, &[1]);
        file.reserve(0..4 * PAGE);
        assert_eq!((file.used_pages(), file.size()), (4, PAGE + 1));
        assert!(!file.needs_space(0..4 * PAGE) && file.needs_space(0..4 * PAGE + 1));
        file.write(2 * PAGE, &[1]);
        file.punch(1..2 * PAGE);
        assert!(file.needs_space(PAGE..PAGE + 1) && file.used_pages() == 3);
        file.resize(0);
        assert_eq!(file.used_pages(), 0);
    }

    /// The model keeps complete copies. After a power loss, each sector is the current one, or the
    /// synced one with or without the truncations since.
    #[test]
    fn file_behaves_like_a_model_of_complete_copies() {
        for seed in 0..100 {
            let (mut random, mut file) = (Rng::with_seed(seed), Contents::default());
            let (mut now, mut synced, mut kept) = (Vec::new(), Vec::new(), 0);
            for _ in 0..100 {
                let start = random.usize(..15_000);
                let end = start + random.usize(1..6_000);
                match random.u8(..10) {
                    0 => {
                        file.sync();
                        (synced, kept) = (now.clone(), now.len());
                    }
                    1 => {
                        file.resize(start as u64);
                        now.resize(start, 0);
                        kept = kept.min(start);
                    }
                    2 => {
                        file.punch(start as u64..end as u64);
                        let size = now.len();
                        now[start.min(size)..end.min(size)].fill(0);
                    }
                    3 => file.reserve(start as u64..end as u64),
                    4 => {
                        let survivors = KINDS[random.usize(..KINDS.len())];
                        file.lose_power(survivors, &mut random);
                        let found = all(&file);
                        let mut old = synced[..kept].to_vec();
                        old.resize(now.len(), 0);
                        let is_mix = found.len() >= kept
                            && found.chunks(512).enumerate().all(|(at, sector)| {
                                let has = |bytes: &[u8]| {
                                    bytes.get(at * 512..).is_some_and(|it| it.starts_with(sector))
                                };
                                has(&old) || has(&now)
                            });
                        let is_legal = match survivors {
                            Survivors::None => found == synced,
                            Survivors::All => found == now,
                            _ => is_mix || found == synced,
                        };
                        assert!(is_legal, "seed {seed}");
                        (kept, synced, now) = (found.len(), found.clone(), found);
                    }
                    _ => {
                        let bytes = vec![random.u8(1..); end - start];
                        file.write(start as u64, &bytes);
                        now.resize(end.max(now.len()), 0);
                        now[start..end].copy_from_slice(&bytes);
                    }
                }
                assert!(all(&file) == now, "seed {seed}");
            }
        }
    }
}
