//! Frees the space of a log that gets few writes.
//!
//! A segment stays while any of its entries is needed, and the last one always does. To shrink, the
//! log does early what writes would cause later, and a crash is as harmless as it is then:
//! 1. It starts a new segment.
//! 2. It copies the needed entries of all earlier segments there, one piece in each write.
//! 3. With one more write, the header of the last segment supersedes the earlier ones.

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
    pub fn limit_copies(&mut self, free_bytes: u64) {
        let last = self.vacated.max(self.replaced);
        let vacating = self.groups.values().filter(|group| group.needed <= last);
        self.copies_wait = self.progress.oldest <= last
            && vacating.map(Group::uncopied_bytes).sum::<u64>() > free_bytes;
    }

    /// Whether copies wait for room.
    pub(crate) fn copies_wait(&self) -> bool {
        self.copies_wait
    }

    /// Starts to replace all present segments, unless the log is shrinking already. The caller must then
    /// call [`Batcher::continue_shrinking`] regularly.
    pub fn shrink(&mut self) {
        if !self.is_shrinking() {
            self.shrink_again();
        }
    }

    /// As [`Batcher::shrink`], even if the log is shrinking.
    pub(crate) fn shrink_again(&mut self) {
        self.replaced = self.progress.segment;
    }

    /// As [`Batcher::shrink`], but keeps the last segment, and with it the zeros of the reserve.
    pub(crate) fn shrink_earlier_segments(&mut self) {
        self.replaced = self.replaced.max(self.progress.segment - 1);
    }

    /// Whether some segment that [`Batcher::shrink`] replaces is not superseded yet.
    pub fn is_shrinking(&self) -> bool {
        self.progress.oldest <= self.replaced
    }

    /// Prepares the next write that shrinks the log, if one is needed and all earlier writes are durable.
    /// So other writes wait for one piece at most.
    pub fn continue_shrinking(&mut self) {
        let is_copying = self.is_shrinking() && !self.copies_wait;
        let has_unneeded = self.progress.oldest < self.batch.oldest;
        if !is_copying && !has_unneeded || self.durable() < self.written() {
            return;
        }
        if is_copying {
            self.batch.replaced = self.replaced;
        }
        if is_copying && self.progress.segment > self.replaced {
            self.vacated = self.vacated.max(self.replaced);
        }
        if self.batch.is_empty() {
            self.batch.bytes.resize(MARK_BYTES, 0);
        }
    }
}
