//! Entries that are only in the files of the driver. A run of them is an [outline](Entries::outline).

use alloc::vec::Vec;
use core::mem;
use core::ops::Range;

use super::super::ballot::Index;
use super::super::entries::Entries;
use super::{Log, Run};

/// Smaller runs are joined up to this size when they are unloaded. A run is loaded as a whole.
const RUN_BYTES: u64 = 64 << 10;

impl Log {
    /// Whether the entry at `index` is in memory, or would be appended there.
    pub fn is_loaded(&self, index: Index) -> bool {
        index >= self.loaded_from || self.runs[self.run_of(index)].entries.is_loaded()
    }

    /// As [`Log::iter`], with none for each entry that is not loaded.
    pub fn loaded(&self, from: Index, to: Index) -> impl Iterator<Item = Option<&[u8]>> {
        self.runs_of(from, to).flat_map(|(run, from, to)| {
            let is_loaded = run.is_loaded();
            (from..to).map(move |at| is_loaded.then(|| run.get(at)))
        })
    }

    /// Whether no entry of `from..to` that both logs have loaded differs.
    pub fn agrees(&self, other: &Log, from: Index, to: Index) -> bool {
        let mut pairs = self.loaded(from, to).zip(other.loaded(from, to));
        pairs.all(|(own, other)| own.zip(other).is_none_or(|(own, other)| own == other))
    }

    /// Returns the first run that is not loaded, among those within `size_bytes` of the entry at `from`.
    pub fn unloaded(&self, from: Index, size_bytes: u64) -> Option<Range<Index>> {
        if from < self.first || from >= self.loaded_from {
            return None;
        }
        let end_bytes = self.position_bytes(from).saturating_add(size_bytes);
        let mut runs =
            self.runs.range(self.run_of(from)..).take_while(|run| run.start_bytes <= end_bytes);
        runs.find(|run| !run.entries.is_loaded()).map(Run::indexes)
    }

    /// Takes the entries of a run that [`Log::unloaded`] has returned.
    pub fn load(&mut self, from: Index, entries: Entries) {
        let at = self.run_of(from);
        let run = &mut self.runs[at];
        assert_eq!(
            (run.start, run.entries.len(), run.entries.size_bytes()),
            (from, entries.len(), entries.size_bytes()),
            "the files must have what was unloaded"
        );
        run.entries = entries;
    }

    /// Drops the bytes of the runs before `end`, except for those with an entry of `in_use`.
    pub fn unload(&mut self, end: Index, in_use: &[Index]) {
        let mut joined: Vec<Run> = Vec::new();
        for run in mem::take(&mut self.runs) {
            let indexes = run.indexes();
            let stays = !run.entries.is_loaded()
                || indexes.end > end
                || in_use.iter().any(|index| indexes.contains(index));
            let end_bytes = run.start_bytes + run.entries.size_bytes() as u64;
            if stays
                || joined.first().is_some_and(|first| end_bytes - first.start_bytes > RUN_BYTES)
            {
                self.push_outline(&mut joined);
            }
            if stays {
                self.runs.push_back(run);
            } else {
                joined.push(run);
            }
        }
        self.push_outline(&mut joined);
    }

    fn push_outline(&mut self, joined: &mut Vec<Run>) {
        let Some(&Run { start, start_bytes, .. }) = joined.first() else { return };
        let runs: Vec<Entries> = joined.drain(..).map(|run| run.entries).collect();
        let run = Run { start, start_bytes, entries: Entries::outline(&runs) };
        self.loaded_from = self.loaded_from.max(run.indexes().end);
        self.runs.push_back(run);
    }
}

impl Run {
    fn indexes(&self) -> Range<Index> {
        self.start..self.start.plus(self.entries.len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::Random;

    #[test]
    fn unloaded_log_keeps_its_positions_and_gets_its_entries_back() {
        let mut random = Random::seeded();
        let (mut whole, mut log) = (Log::default(), Log::default());
        let mut loads = 0;
        for _ in 0..2_000 {
            let count = whole.accepted().since(whole.first());
            let index = whole.first().plus(random.below(count + 1) as usize);
            match random.below(40) {
                0 => [&mut whole, &mut log].into_iter().for_each(|log| log.trim(index)),
                1 => [&mut whole, &mut log].into_iter().for_each(|log| log.truncate(index)),
                2..=5 => log.unload(index, &[whole.first()]),
                6..=9 => {
                    while let Some(run) = log.unloaded(index, 0) {
                        log.load(run.start, whole.slice(run.start, run.end, usize::MAX));
                        loads += 1;
                    }
                    assert!(log.is_loaded(index));
                }
                _ => {
                    let entries = [(); 3]
                        .map(|()| vec![random.below(256) as u8; random.below(9_000) as usize]);
                    let entries = Entries::of(entries.iter().map(Vec::as_slice));
                    [&mut whole, &mut log].into_iter().for_each(|log| log.append(entries.clone()));
                }
            }

            let index = index.min(log.accepted());
            assert_eq!(log.position_bytes(index), whole.position_bytes(index));
            assert!(log.agrees(&whole, index, log.accepted()));
            let slice = log.slice(index, log.accepted(), 20_000);
            assert_eq!(slice.is_empty(), index == log.accepted() || !log.is_loaded(index));
            assert!(slice.iter().eq(whole.iter(index, index.plus(slice.len()))));
        }
        assert!(loads > 10, "{loads}");
    }
}
