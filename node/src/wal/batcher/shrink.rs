//! Frees the space of a log that gets few writes.
//!
//! Segments are removed only when a new one is started, so without writes they would stay. To shrink, the
//! log does early what writes would cause later, and a crash is as harmless as it is then:
//! 1. It starts a new segment.
//! 2. It copies the needed entries of all earlier segments there, one piece in each write.
//! 3. It starts another segment, whose header supersedes the earlier ones.

use super::{Batcher, MARK_BYTES};

/// The bytes that a record adds to each of its entries: the length.
const ENTRY_OVERHEAD_BYTES: u64 = 4;

impl Batcher {
    /// Returns the size of the entries in the logs of all groups, as records contain them. A log that
    /// has shrunk holds little else.
    pub fn live_bytes(&self) -> u64 {
        let logs = self.groups.values().map(|group| group.durable.log());
        logs.map(|log| log.size_bytes() + ENTRY_OVERHEAD_BYTES * log.accepted().since(log.first()))
            .sum()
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
        if !self.is_shrinking() || self.durable() < self.written() {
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
