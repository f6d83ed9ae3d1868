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

    /// Reads from `pairs`, which must be those of the requested revision.
    pub(super) fn read(&self, pairs: &Tree) -> Found {
        if self.only_counts {
            return Found { count: self.span.count(pairs), ..Found::default() };
        }
        let limit =
            usize::try_from(self.limit).ok().filter(|limit| *limit > 0).unwrap_or(usize::MAX);
        let has_filter = (self.modified, self.created) != ((0, 0), (0, 0));
        let is_in_order = self.target == SortTarget::Key && self.order != SortOrder::Descending;
        let stops_early = is_in_order || self.order == SortOrder::None && !has_filter;
        let taken = if stops_early { limit.saturating_add(1) } else { usize::MAX };
        let admitted =
            self.span.pairs(pairs).filter(|(_, stored)| !has_filter || self.admits(*stored));
        let mut found: Vec<Candidate<'_>> = admitted.take(taken).collect();
        let is_whole = !has_filter && found.len() < taken;
        let count = if is_whole { found.len() } else { self.span.count(pairs) };
        match self.order {
            _ if is_in_order => {}
            SortOrder::Descending => found.sort_by(|a, b| self.compare(b, a)),
            _ => found.sort_by(|a, b| self.compare(a, b)),
        }
        let has_more = found.len() > limit;
        let pair = |(key, stored): Candidate<'_>| match self.only_keys {
            true => Pair::new(key, Stamp::split(stored.bytes()).0, &[]),
            false => Pair::of((key, stored)),
        };
        Found { pairs: found.into_iter().take(limit).map(pair).collect(), has_more, count }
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
