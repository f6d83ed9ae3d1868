//! The keys of a span as they were at an earlier revision. That takes time for the later changes in the span, but not
//! for others.

use super::super::tree::Tree;
use super::changes::ChangeRef;
use super::{Changes, Found, Range, Refusal, Revision, Room, Span, Stamp, View};

/// Passing over this many revisions takes as long as reading one key.
const SKIPPED_PER_KEY: usize = 1 << 10;

impl<'a> View<'a> {
    /// Returns the known revisions from `from` on that change a key in `span`, in order.
    pub(super) fn touching(
        self,
        span: Span<'a>,
        from: Revision,
    ) -> impl Iterator<Item = (Revision, &'a Changes)> {
        let single = span.end.is_empty().then(|| self.pairs.get(span.key)).flatten();
        let is_unchanged =
            single.is_some_and(|stored| Stamp::split(stored.bytes()).0.modified < from);
        self.state.history.touching(span, if is_unchanged { Revision::MAX } else { from })
    }

    /// Returns a map that is as it was at `revision`, at least in `spans`. None if the history is too short.
    pub(super) fn at(
        self,
        revision: Revision,
        spans: impl IntoIterator<Item = Span<'a>>,
    ) -> Option<Tree> {
        let mut pairs = self.has_changes_after(revision).then(|| self.pairs.clone())?;
        for change in spans.into_iter().flat_map(|span| self.to_undo(revision, span)) {
            undo(&mut pairs, change, revision);
        }
        Some(pairs)
    }

    /// Estimates the work of [`View::at`] for one span, in keys. Stops counting at `limit`.
    pub(super) fn undo_cost(self, revision: Revision, span: Span<'a>, limit: usize) -> usize {
        let skipped = (self.revision() - revision.max(self.state.history.first() - 1)) as usize;
        let searching = (skipped / SKIPPED_PER_KEY).max(skipped.min(SKIPPED_PER_KEY) / 32);
        searching + self.to_undo(revision, span).take(limit.saturating_sub(searching)).count()
    }

    /// Runs a read of an earlier revision. Beyond its page, changes are only counted, and not undone. `Ok(None)`:
    /// `room` has refused the result.
    pub(super) fn read_earlier(
        self,
        range: &Range<'a>,
        room: Room<'_>,
    ) -> Result<Option<Found>, Refusal> {
        if !self.has_changes_after(range.revision) {
            return Err(Refusal::Compacted);
        }
        let mut pairs = self.pairs.clone();
        let last = range.page().and_then(|taken| self.end_of_page(range, taken));
        let mut created = 0;
        let mut deleted = 0;
        for change in self.to_undo(range.revision, range.span) {
            if last.is_none_or(|last| change.key <= last) {
                undo(&mut pairs, change, range.revision);
            } else {
                created += usize::from(change.old.is_none());
                deleted += usize::from(change.new.is_none());
            }
        }
        let found = range.read(&pairs, room);
        Ok(found.map(|found| Found { count: found.count + deleted - created, ..found }))
    }

    /// Returns a key up to which the span of `range` had at least `taken` keys at its revision, if one is easy to find.
    fn end_of_page(self, range: &Range<'a>, taken: usize) -> Option<&'a [u8]> {
        let Range { span, revision, .. } = *range;
        if span.end.is_empty() {
            return None;
        }
        let existed = |stored: &[u8]| Stamp::split(stored).0.created <= revision;
        let lasting =
            span.pairs(self.pairs).filter(|(_, stored)| existed(stored.bytes())).nth(taken - 1);
        let later = self.touching(span, revision + 1);
        let deleted =
            later.flat_map(|(_, changes)| changes.large_deletions()).filter_map(|extract| {
                let pairs = extract.pairs_from(span.key).take_while(|(key, _)| span.contains(key));
                pairs.filter(|(_, stored)| existed(stored.bytes())).nth(taken - 1)
            });
        deleted.chain(lasting).map(|(key, _)| key).min()
    }

    fn has_changes_after(self, revision: Revision) -> bool {
        (self.state.history.first() - 1..=self.revision()).contains(&revision)
    }

    /// Returns the changes in `span` after `revision`, in order. Of a single key, only the first is needed.
    fn to_undo(self, revision: Revision, span: Span<'a>) -> impl Iterator<Item = ChangeRef<'a>> {
        let changes = self.touching(span, revision + 1).flat_map(move |(_, all)| all.within(span));
        changes.take(if span.end.is_empty() { 1 } else { usize::MAX })
    }
}

/// Undoes `change` if it is the first of its key after `revision`. Earlier changes must be undone already.
fn undo(pairs: &mut Tree, change: ChangeRef<'_>, revision: Revision) {
    let is_old = |stamp: Stamp| stamp.modified <= revision;
    match change.old_stamp() {
        Some(stamp) if is_old(stamp) => {
            let old = change.to_change().old.expect("it has a stamp");
            pairs.set(change.key, old.stored, |_| ());
        }
        Some(_) => {}
        // The key was created again, and the pair before its deletion is restored.
        None if pairs
            .get(change.key)
            .is_some_and(|stored| is_old(Stamp::split(stored.bytes()).0)) => {}
        None => pairs.remove(change.key, |_| ()),
    }
}
