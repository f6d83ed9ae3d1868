//! The log of a replica: its accepted entries, in the batches in which they arrived.
//!
//! A driver may *unload* entries that its files have. The log then keeps only their sizes, until the driver loads them
//! again for a peer.

mod unloading;

use super::ballot::Index;
use super::entries::{Batch, Entries};
use alloc::collections::VecDeque;
use core::hash::{Hash, Hasher};

/// The entries `first..accepted` of a log. A snapshot covers those before `first`. Invariant: runs
/// are not empty, adjoin each other, and cover `first..accepted` exactly.
#[derive(Clone, Debug, Default)]
pub struct Log {
    first: Index,
    accepted: Index,
    runs: VecDeque<Run>,
    /// The end of the log in bytes, counted from an arbitrary origin. Differences between such
    /// positions are sizes.
    end_bytes: u64,
    /// All entries from this one on are loaded.
    loaded_from: Index,
}

#[derive(Clone, Debug)]
struct Run {
    start: Index,
    start_bytes: u64,
    entries: Entries,
}

impl Log {
    /// An empty log whose next entry has index `first`.
    pub fn starting_at(first: Index) -> Log {
        Log { first, accepted: first, runs: VecDeque::new(), end_bytes: 0, loaded_from: first }
    }

    /// The index of the first entry in the log.
    pub fn first(&self) -> Index {
        self.first
    }

    /// The number of accepted entries, including those before `first`.
    pub fn accepted(&self) -> Index {
        self.accepted
    }

    /// Appends entries at the end.
    pub fn append(&mut self, entries: Entries) {
        if entries.is_empty() {
            return;
        }
        let run = Run { start: self.accepted, start_bytes: self.end_bytes, entries };
        self.accepted = self.accepted.plus(run.entries.len());
        self.end_bytes += run.entries.size_bytes() as u64;
        if !run.entries.is_loaded() {
            self.loaded_from = self.accepted;
        }
        self.runs.push_back(run);
    }

    /// Appends another log, which must start where this one ends; otherwise panics.
    pub fn join(&mut self, next: &Log) {
        assert_eq!(self.accepted, next.first, "logs must adjoin");
        next.runs.iter().for_each(|run| self.append(run.entries.clone()));
    }

    /// Removes the entries from `end` on. Panics unless `first <= end <= accepted`.
    pub fn truncate(&mut self, end: Index) {
        assert!(self.first <= end && end <= self.accepted, "the new end must lie within the log");
        self.end_bytes = self.position_bytes(end);
        while let Some(run) = self.runs.back_mut() {
            let keep = end.since(run.start) as usize;
            if keep >= run.entries.len() {
                break;
            }
            if keep > 0 {
                run.entries = run.entries.slice(0, keep);
                break;
            }
            self.runs.pop_back();
        }
        self.accepted = end;
        self.loaded_from = self.loaded_from.min(end);
    }

    /// Removes the entries before `first`, if there are any. Panics if `first` is beyond the end.
    pub fn trim(&mut self, first: Index) {
        assert!(first <= self.accepted, "the new start must not be beyond the end");
        if first <= self.first {
            return;
        }
        while let Some(run) = self.runs.front_mut() {
            let (drop, len) = (first.since(run.start) as usize, run.entries.len());
            if drop >= len {
                self.runs.pop_front();
                continue;
            }
            let start_bytes = run.start_bytes + run.entries.prefix_bytes(drop) as u64;
            *run = Run { start: first, start_bytes, entries: run.entries.slice(drop, len) };
            break;
        }
        self.first = first;
    }

    /// The entry at `index`. Panics outside `first..accepted`.
    pub fn get(&self, index: Index) -> &[u8] {
        let run = &self.runs[self.run_of(index)];
        run.entries.get(index.since(run.start) as usize)
    }

    /// All entries of `from..to`. Panics outside `first..=accepted`.
    pub fn iter(&self, from: Index, to: Index) -> impl Iterator<Item = &[u8]> + '_ {
        self.runs_of(from, to).flat_map(|(run, from, to)| run.between(from, to))
    }

    /// The first entries of `from..to` that fit `bytes_max`, but at least one if the range is not
    /// empty. Shares the log's bytes if they lie in one batch, and copies them otherwise. Ends before
    /// an entry that a driver has unloaded.
    pub fn slice(&self, from: Index, to: Index, bytes_max: usize) -> Entries {
        let mut runs = self.runs_of(from, to).take_while(|(run, ..)| run.is_loaded());
        let Some((run, start, end)) = runs.next() else { return Entries::none() };
        let stop = run.fitting(start, end, bytes_max).max(start + 1);
        let first = run.slice(start, stop);
        if stop < end || from.plus(first.len()) == to {
            return first;
        }
        let mut left = bytes_max.saturating_sub(first.size_bytes());
        let mut merged = Batch::default();
        for (run, start, end) in runs {
            let stop = run.fitting(start, end, left);
            if stop == start || left == 0 {
                break;
            }
            if merged.is_empty() {
                first.iter().for_each(|entry| merged.push(entry));
            }
            let part = run.between(start, stop);
            part.for_each(|entry| merged.push(entry));
            left -= run.prefix_bytes(stop) - run.prefix_bytes(start);
            if stop < end {
                break;
            }
        }
        if merged.is_empty() { first } else { merged.seal() }
    }

    /// The position of `index` in bytes, counted from an arbitrary but fixed origin. Panics outside
    /// `first..=accepted`.
    pub fn position_bytes(&self, index: Index) -> u64 {
        assert!(self.first <= index && index <= self.accepted, "the index must lie within the log");
        if index == self.accepted {
            return self.end_bytes;
        }
        let run = &self.runs[self.run_of(index)];
        run.start_bytes + run.entries.prefix_bytes(index.since(run.start) as usize) as u64
    }

    /// Total size of the entries in the log.
    pub fn size_bytes(&self) -> u64 {
        self.runs.front().map_or(0, |run| self.end_bytes - run.start_bytes)
    }

    /// The start of the earliest batch from which the entries before `end` have at most `bytes` in
    /// total, or `end` if there is no such batch. Panics outside `first..=accepted`.
    pub(crate) fn within_bytes(&self, end: Index, bytes: u64) -> Index {
        let end_bytes = self.position_bytes(end);
        let reached = |run: &Run| run.start < end && end_bytes - run.start_bytes > bytes;
        let run = self.runs.get(self.runs.partition_point(reached));
        run.map_or(end, |run| run.start.min(end))
    }

    /// The runs that overlap `from..to`, each with the part that does.
    fn runs_of(
        &self,
        from: Index,
        to: Index,
    ) -> impl Iterator<Item = (&Entries, usize, usize)> + '_ {
        assert!(self.first <= from && from <= to && to <= self.accepted, "a range outside the log");
        let first = if from == to { self.runs.len() } else { self.run_of(from) };
        let runs = self.runs.range(first..).take_while(move |run| run.start < to);
        runs.map(move |run| {
            let end = (to.since(run.start) as usize).min(run.entries.len());
            (&run.entries, from.since(run.start) as usize, end)
        })
    }

    fn run_of(&self, index: Index) -> usize {
        assert!(self.first <= index && index < self.accepted, "the entry must be in the log");
        // Most readers read near the end, so search back from there with doubling steps, then
        // bisect.
        let mut end = self.runs.len();
        let (mut run, mut distance) = (end - 1, 1);
        while self.runs[run].start > index {
            (end, run) = (run, run.saturating_sub(distance));
            distance *= 2;
        }
        while end - run > 1 {
            let middle = run.midpoint(end);
            match self.runs[middle].start <= index {
                true => run = middle,
                false => end = middle,
            }
        }
        run
    }
}

/// Logs are equal if they hold the same entries, in whatever batches.
impl PartialEq for Log {
    fn eq(&self, other: &Log) -> bool {
        (self.first, self.accepted) == (other.first, other.accepted)
            && self.loaded(self.first, self.accepted).eq(other.loaded(other.first, other.accepted))
    }
}

impl Eq for Log {}

impl Hash for Log {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (self.first, self.accepted).hash(state);
        self.loaded(self.first, self.accepted).flatten().for_each(|entry| entry.hash(state));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A log of `batches`, in which each letter is an entry.
    fn log(batches: &[&str]) -> Log {
        let mut log = Log::default();
        for batch in batches {
            log.append(Entries::of(batch.as_bytes().chunks(1)));
        }
        log
    }

    fn text(entries: &Entries) -> String {
        entries.iter().map(|entry| entry.escape_ascii().to_string()).collect()
    }

    #[test]
    fn slice_within_a_batch_shares_its_bytes() {
        let log = log(&["abc", "def"]);
        let slice = log.slice(Index(3), Index(5), usize::MAX);
        assert!(std::ptr::eq(slice.get(0), log.get(Index(3))));
        assert_eq!(text(&slice), "de");
    }

    #[test]
    fn slice_across_batches_is_in_order_and_within_its_limit() {
        let log = log(&["abc", "d", "ef"]);
        assert_eq!(text(&log.slice(Index(1), Index(6), usize::MAX)), "bcdef");
        assert_eq!(text(&log.slice(Index(1), Index(6), 4)), "bcde");
        assert_eq!(text(&log.slice(Index(1), Index(6), 0)), "b");
        assert_eq!(text(&log.slice(Index(1), Index(1), 9)), "");
    }

    #[test]
    fn entry_is_found_in_any_batch() {
        let sizes = (0..100).map(|batch| 1 + batch % 3);
        let mut log = Log::default();
        let mut next = 0_u8..;
        sizes.for_each(|size| {
            let entries: Vec<[u8; 1]> = next.by_ref().take(size).map(|entry| [entry]).collect();
            log.append(Entries::of(entries.iter().map(|entry| entry.as_slice())));
        });
        for index in 0..log.accepted().0 {
            assert_eq!(log.get(Index(index)), [index as u8]);
            assert_eq!(log.position_bytes(Index(index)), index);
        }
    }

    #[test]
    fn truncated_log_grows_again_from_its_new_end() {
        let mut log = log(&["abc", "def"]);
        log.truncate(Index(4));
        log.append(Entries::of([b"x".as_slice()]));
        assert_eq!(text(&log.slice(Index(0), Index(5), 9)), "abcdx");
        assert_eq!(log.position_bytes(Index(5)), 5);
        log.truncate(Index(0));
        assert_eq!((log.accepted(), log.runs.len(), log.end_bytes), (Index(0), 0, 0));
    }

    #[test]
    fn trimmed_log_keeps_its_positions() {
        let mut log = log(&["abc", "def"]);
        log.trim(Index(4));
        assert_eq!((log.first(), log.get(Index(4))), (Index(4), b"e".as_slice()));
        assert_eq!(log.position_bytes(Index(6)) - log.position_bytes(Index(4)), 2);
        log.trim(Index(6));
        assert_eq!(log.slice(Index(6), Index(6), 9).len(), 0);
        assert_eq!((log.first(), log.accepted()), (Index(6), Index(6)));
    }

    #[test]
    fn equal_logs_may_be_batched_differently() {
        assert_eq!(log(&["abc"]), log(&["a", "bc"]));
        assert_ne!(log(&["abc"]), log(&["abd"]));
    }

    #[test]
    fn within_bytes_returns_the_start_of_a_run() {
        let mut log = log(&["abc", "d", "ef"]);
        assert_eq!(log.size_bytes(), 6);
        let reached = |log: &Log, bytes| log.within_bytes(Index(6), bytes);
        assert_eq!([0, 1, 2, 3, 5, 6, 9].map(|b| reached(&log, b).0), [6, 6, 4, 3, 3, 0, 0]);
        assert_eq!(log.within_bytes(Index(5), 1), Index(4));
        assert_eq!(log.within_bytes(Index(2), 0), Index(2));
        log.trim(Index(2));
        assert_eq!((log.size_bytes(), reached(&log, 5)), (4, Index(2)));
        assert_eq!(log.within_bytes(Index(2), 0), Index(2));
        assert_eq!(Log::starting_at(Index(7)).within_bytes(Index(7), 0), Index(7));
    }
}
