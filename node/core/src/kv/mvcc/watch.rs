//! A watch is a cursor into the history. Nothing is queued for it, so a slow one costs no memory: it falls
//! out of the history, and ends unless it has missed nothing.
//!
//! So a watch on keys that rarely change survives a restart of the node. The watch still ends as
//! compacted if a change cannot be ruled out: if more than 200,000 keys and changes would have to
//! be checked, or if keys with similar names were deleted. The store remembers 512 deleted keys or
//! common prefixes of them.

use alloc::vec::Vec;

use super::{Change, Changes, Pair, Revision, Span, Stamp, State, View};

/// The most changes that one call of [`Watch::events`] looks at, besides the rest of a revision.
const SCANNED_MAX: usize = 20_000;
/// A watch that lacks more revisions lags.
const LAG_MAX: Revision = 1 << 10;
/// The most keys and changes that [`Watch::after_gap`] looks at. That takes milliseconds.
const PROOF_STEPS_MAX: usize = 200_000;

/// The keys and kinds of changes that a client watches, and how far it has got.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Watch {
    key: Vec<u8>,
    end: Vec<u8>,
    pub omits_puts: bool,
    pub omits_deletes: bool,
    /// Whether events have the pair that was replaced or deleted.
    pub returns_old: bool,
    /// The first revision whose events were not returned yet.
    next: Revision,
    /// Whether the start was compared with the floor. A later compaction does not end the watch.
    has_started: bool,
}

/// A change that a watch reports.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Event {
    pub revision: Revision,
    pub change: Change,
}

/// The watch has ended, because its next events are gone. One could start at this revision.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Compacted(pub Revision);

impl Watch {
    /// Watches all changes in a span, from revision `start` on.
    pub fn new(Span { key, end }: Span<'_>, start: Revision) -> Watch {
        Watch {
            key: key.into(),
            end: end.into(),
            omits_puts: false,
            omits_deletes: false,
            returns_old: false,
            next: start.max(1),
            has_started: false,
        }
    }

    /// For a watch that starts at the present: a compaction before its first events does not end it.
    pub fn ignore_floor(&mut self) {
        self.has_started = true;
    }

    pub fn span(&self) -> Span<'_> {
        Span { key: &self.key, end: &self.end }
    }

    /// The first revision whose events were not returned yet.
    pub fn next(&self) -> Revision {
        self.next
    }

    /// Whether the next events may take long to collect.
    pub fn lags(&self, view: &View<'_>) -> bool {
        let is_large = |revision| view.changes(revision).is_none_or(Changes::has_large_deletion);
        view.revision() - self.next > LAG_MAX || (self.next..=view.revision()).any(is_large)
    }

    /// Returns the next events, of whole revisions, until they have `bytes_max`. They may be none although
    /// more follow: call it again while `next` is not above the revision of `view`.
    pub fn events(&mut self, view: &View<'_>, bytes_max: usize) -> Result<Vec<Event>, Compacted> {
        let mut events = Vec::new();
        self.visit_events(view, bytes_max, usize::MAX, |event| events.push(event))?;
        Ok(events)
    }

    /// As [`Watch::events`], without a list of them. Returns their size. Stops before a revision that
    /// [exceeds](Watch::next_exceeds) `count_max`.
    pub fn visit_events(
        &mut self,
        view: &View<'_>,
        bytes_max: usize,
        count_max: usize,
        mut visit: impl FnMut(Event),
    ) -> Result<usize, Compacted> {
        if !core::mem::replace(&mut self.has_started, true) && self.next < view.floor() {
            return Err(Compacted(view.oldest()));
        }
        if self.next < view.oldest() && self.next >= view.floor() {
            self.next = self.after_gap(view).unwrap_or(self.next);
        }
        if self.next < view.state.history.first() {
            return Err(Compacted(view.oldest()));
        }

        let mut next = self.next.max(view.revision() + 1);
        let mut size_bytes = 0;
        let mut scanned = 0;
        for (revision, changes) in view.touching(self.span(), self.next) {
            if size_bytes >= bytes_max || scanned >= SCANNED_MAX || self.exceeds(changes, count_max)
            {
                next = revision;
                break;
            }
            for change in changes.within(self.span()) {
                let is_omitted =
                    if change.new.is_some() { self.omits_puts } else { self.omits_deletes };
                if !is_omitted {
                    let change = change.to_change();
                    size_bytes += self.size_bytes(&change);
                    visit(Event { revision, change });
                }
                scanned += 1;
            }
        }
        self.next = next;
        Ok(size_bytes)
    }

    /// Whether the next revision has more than `count_max` events.
    pub fn next_exceeds(&self, view: &View<'_>, count_max: usize) -> bool {
        view.changes(self.next).is_some_and(|changes| self.exceeds(changes, count_max))
    }

    /// Only deletions count, because the size of a request limits its puts.
    fn exceeds(&self, changes: &Changes, count_max: usize) -> bool {
        !self.omits_deletes
            && changes.len() > count_max
            && changes.within(self.span()).nth(count_max).is_some()
    }

    /// The size of the event for a change.
    fn size_bytes(&self, change: &Change) -> usize {
        let old = change.old.as_ref().filter(|_| self.returns_old).map_or(0, Pair::size_bytes);
        old + change.new.as_ref().map_or(change.key().len(), Pair::size_bytes)
    }

    /// Skips the revisions before `next`. The caller has checked that none of their changes matches.
    pub fn skip_to(&mut self, next: Revision) {
        self.next = self.next.max(next);
    }

    /// Whether a client may be told that it has all events up to `revision`. It resumes after that
    /// revision, so this is false for a watch that starts even later.
    pub fn has_reached(&self, revision: Revision) -> bool {
        self.next == revision + 1
    }

    /// Returns the revision at which the watch can go on, if it can prove that it has no event from `next` up
    /// to the start of the history. So a quiet watch survives the restart of a node.
    ///
    /// The last missed change of a key would be a deletion, or a put whose stamp is still in the map or in the
    /// next change of that key.
    fn after_gap(&self, view: &View<'_>) -> Option<Revision> {
        let (span, State { history, deletions, .. }) = (self.span(), view.state);
        let (gap, end) = (self.next..history.first(), view.revision() + 1);
        let (mut room, mut latest_put) = (PROOF_STEPS_MAX, None);
        for (_, stored) in span.pairs(view.pairs) {
            let modified = Stamp::split(stored.bytes()).0.modified;
            room = room.checked_sub(1).filter(|_| !gap.contains(&modified))?;
            latest_put = latest_put.max(Some(modified));
        }
        // The summary of deletions also covers similar keys, but the stamp of a single key is exact.
        let is_single = self.end.is_empty();
        if latest_put < Some(self.next)
            && (is_single && latest_put.is_some() || !deletions.may_include(span, self.next..end))
        {
            return Some(end);
        }
        for (_, changes) in history.touching(span, gap.end) {
            for change in changes.within(span) {
                room = room.checked_sub(1)?;
                let Some(Stamp { modified, .. }) = change.old_stamp() else { continue };
                if gap.contains(&modified) {
                    return None;
                }
                if is_single && modified < gap.start {
                    return Some(gap.end);
                }
            }
        }
        (!deletions.may_include(span, gap.clone())).then_some(gap.end)
    }
}
