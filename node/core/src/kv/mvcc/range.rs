//! Reads of a span of keys, with etcd's filters, orders and limit.

use alloc::vec::Vec;
use core::cmp::Ordering;

use super::super::leaf::Value;
use super::super::tree::Tree;
use super::{Pair, Revision, Span, Stamp};

/// A read. In the numbers, zero means that there is no such condition.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Range<'a> {
    pub span: Span<'a>,
    pub revision: Revision,
    pub limit: i64,
    pub order: SortOrder,
    pub target: SortTarget,
    pub only_counts: bool,
    /// Whether the pairs have empty values.
    pub only_keys: bool,
    /// The lowest and the highest revision of the latest put.
    pub modified: (Revision, Revision),
    /// The lowest and the highest revision of the creation.
    pub created: (Revision, Revision),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum SortOrder {
    /// Ascending. As in etcd, a read without a filter then sorts only its first `limit + 1` keys.
    #[default]
    None,
    Ascending,
    Descending,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum SortTarget {
    #[default]
    Key,
    Version,
    Created,
    Modified,
    Value,
}

/// The result of a read.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Found {
    pub pairs: Vec<Pair>,
    /// Whether the limit has cut off pairs.
    pub has_more: bool,
    /// The number of keys in the whole span, before the filters and the limit.
    pub count: usize,
}

type Candidate<'a> = (&'a [u8], Value<'a>);

/// Gets the pairs of a reply while it is built, at least once for each step. Returns whether the reply may have them
/// and go on.
pub type Room<'a> = &'a mut dyn FnMut(&[Pair]) -> bool;

/// The most pairs that a reply gets before its [`Room`] learns of them.
const UNREPORTED_MAX: usize = 1 << 10;

/// Returns the pairs of a step; none if `room` refuses some.
pub(super) fn collect(mut pairs: impl Iterator<Item = Pair>, room: Room<'_>) -> Option<Vec<Pair>> {
    let mut all = Vec::new();
    loop {
        let reported = all.len();
        all.extend(pairs.by_ref().take(UNREPORTED_MAX));
        if !room(&all[reported..]) {
            return None;
        }
        if all.len() - reported < UNREPORTED_MAX {
            if reported > 0 {
                all.shrink_to_fit();
            }
            return Some(all);
        }
    }
}

impl Range<'_> {
    /// Returns the number of keys at the start of the span that determine the pairs of the result; none if
    /// there is no such bound.
    pub(super) fn page(&self) -> Option<usize> {
        let has_filter = (self.modified, self.created) != ((0, 0), (0, 0));
        let is_in_order = self.target == SortTarget::Key && self.order != SortOrder::Descending;
        let limit = usize::try_from(self.limit).ok().filter(|limit| *limit > 0);
        let limit =
            if self.only_counts { Some(0) } else { limit.filter(|_| is_in_order && !has_filter) };
        limit?.checked_add(1)
    }

    /// Reads from `pairs`, which must be those of the requested revision. None if `room` refuses the result.
    pub(super) fn read(&self, pairs: &Tree, room: Room<'_>) -> Option<Found> {
        if self.only_counts {
            return room(&[]).then(|| Found { count: self.span.count(pairs), ..Found::default() });
        }
        let limit =
            usize::try_from(self.limit).ok().filter(|limit| *limit > 0).unwrap_or(usize::MAX);
        let has_filter = (self.modified, self.created) != ((0, 0), (0, 0));
        let admitted =
            self.span.pairs(pairs).filter(|(_, stored)| !has_filter || self.admits(*stored));
        let (found, has_more) =
            if self.target == SortTarget::Key && self.order != SortOrder::Descending {
                self.page_of(admitted, limit, room)?
            } else {
                let stops_early = self.order == SortOrder::None && !has_filter;
                let taken = if stops_early { limit.saturating_add(1) } else { usize::MAX };
                let mut sorted: Vec<Candidate<'_>> = admitted.take(taken).collect();
                match self.order {
                    SortOrder::Descending => sorted.sort_by(|a, b| self.compare(b, a)),
                    _ => sorted.sort_by(|a, b| self.compare(a, b)),
                }
                self.page_of(sorted.into_iter(), limit, room)?
            };
        let count = if has_filter || has_more { self.span.count(pairs) } else { found.len() };
        Some(Found { pairs: found, has_more, count })
    }

    /// Returns the first `limit` candidates, and whether there are more.
    fn page_of<'a>(
        &self,
        mut candidates: impl Iterator<Item = Candidate<'a>>,
        limit: usize,
        room: Room<'_>,
    ) -> Option<(Vec<Pair>, bool)> {
        let pair = |(key, stored): Candidate<'_>| {
            if self.only_keys {
                Pair::with_key(stored.shared_key(key), Stamp::split(stored.bytes()).0, &[])
            } else {
                Pair::of((key, stored))
            }
        };
        let page = collect(candidates.by_ref().take(limit).map(pair), room)?;
        Some((page, candidates.next().is_some()))
    }

    fn admits(&self, stored: Value<'_>) -> bool {
        let is_within = |(low, high), revision| low <= revision && (high == 0 || revision <= high);
        let (stamp, _) = Stamp::split(stored.bytes());
        is_within(self.modified, stamp.modified) && is_within(self.created, stamp.created)
    }

    fn compare(&self, one: &Candidate<'_>, other: &Candidate<'_>) -> Ordering {
        let [(a, a_value), (b, b_value)] =
            [one, other].map(|(_, stored)| Stamp::split(stored.bytes()));
        match self.target {
            SortTarget::Key => one.0.cmp(other.0),
            SortTarget::Version => a.version.cmp(&b.version),
            SortTarget::Created => a.created.cmp(&b.created),
            SortTarget::Modified => a.modified.cmp(&b.modified),
            SortTarget::Value => a_value.cmp(b_value),
        }
    }
}
