//! Frees the space of a log that gets few writes.
//!
//! Segments are removed only when a new one is started, so without writes they would stay. To shrink, the
//! log does early what writes would cause later, and a crash is as harmless as it is then:
//! 1. It starts a new segment.
//! 2. It copies the needed entries of all earlier segments there, one piece in each write.
//! 3. It starts another segment, whose header supersedes the earlier ones.

use super::{Batcher, Group, MARK_BYTES};

impl Batcher {
    /// Returns the size of the entries in the logs of all groups, as records contain them. A log that
    /// has shrunk holds little else.
    pub fn live_bytes(&self) -> u64 {
        let live_bytes = |group: &Group| {
            let log = group.durable.log();
            group.recorded_bytes(log.first()..log.accepted())
        };
        self.groups.values().map(live_bytes).sum()
    }

    /// Makes copies wait while the rest of them does not fit `free_bytes`. A write that finds the disk full holds up all
    /// later ones, and another program may have taken the room since the copy began.
    pub fn limit_copies(&mut self, free_bytes: impl FnOnce() -> u64) {
        let last = self.vacated.max(self.replaced);
        let vacating = self.groups.values().filter(|group| group.needed <= last);
        self.copies_wait = self.progress.oldest <= last
            && vacating.map(Group::uncopied_bytes).sum::<u64>() > free_bytes();
    }

    /// Whether copies wait for room.
    pub fn copies_wait(&self) -> bool {
        self.copies_wait
    }

    /// Starts to replace all present segments, unless the log is shrinking already. The caller must then
    /// call [`Batcher::continue_shrinking`] regularly.
    pub fn shrink(&mut self) {
        if !self.is_shrinking() {
            self.replaced = self.progress.segment;
        }
    }

    /// Whether some segment that [`Batcher::shrink`] replaces is not superseded yet.
    pub fn is_shrinking(&self) -> bool {
        self.progress.oldest <= self.replaced
    }

    /// Prepares the next write that shrinks the log, if one is needed and all earlier writes are durable.
    /// So other writes wait for one piece at most.
    pub fn continue_shrinking(&mut self) {
        if !self.is_shrinking() || self.copies_wait || self.durable() < self.written() {
            return;
        }
        let has_new_segment = self.progress.segment > self.replaced;
        if has_new_segment {
            self.vacated = self.vacated.max(self.replaced);
        }
        let is_vacated = self.groups.values().all(|group| group.needed > self.replaced);
        if !has_new_segment || is_vacated {
            self.batch.rolls = true;
        }
        if self.batch.is_empty() {
            self.batch.bytes.resize(MARK_BYTES, 0);
        }
    }
}
