//! Selects the operations that a report shows individually, if there are too many for a page.
//!
//! Operations near the violation have priority. Of the others, the report keeps the slowest of each
//! interval, including those without a reply, and every n-th of the rest.

use super::operations::{Outcome, Span};

/// Maximum number of operations on a page. With more than this, which take 2.5 MB, the page would
/// be too large to mail and too slow to zoom.
pub(super) const OPERATIONS_MAX: usize = 40_000;

/// Number of equal intervals in which the slowest operations are selected.
const INTERVALS: usize = 1_000;

/// The selected operations and the rules by which they were selected.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Selection {
    /// Positions of the selected operations, ascending.
    pub shown: Vec<usize>,
    /// The distance from a violation within which all operations are selected, if there is a
    /// violation.
    pub around_ns: Option<u64>,
    /// Of the remaining operations, one in this many is selected.
    pub every: usize,
}

impl Selection {
    /// Returns the position in `shown` of the operation at `index`. `None` if it is not selected.
    pub(super) fn place(&self, index: usize) -> Option<usize> {
        self.shown.binary_search(&index).ok()
    }
}

/// Selects at most `max` of `spans`, which are sorted by invocation.
/// `core`: positions in `spans` of the operations of the violations, far fewer than half of `max`.
pub(super) fn select(spans: &[Span], core: &[usize], max: usize) -> Selection {
    if spans.len() <= max {
        return Selection { shown: (0..spans.len()).collect(), around_ns: None, every: 1 };
    }
    let mut is_shown = vec![false; spans.len()];
    let mut room = max;
    let around_ns = (!core.is_empty()).then(|| {
        let near = max / 2;
        room -= near;
        nearest(spans, core, near - core.len().min(near), &mut is_shown)
    });
    room -= slowest(spans, room / 4 / INTERVALS, &mut is_shown);
    let rest: Vec<usize> = (0..spans.len()).filter(|&index| !is_shown[index]).collect();
    let every = rest.len().div_ceil(room.max(1)).max(1);
    rest.iter().step_by(every).for_each(|&index| is_shown[index] = true);
    let shown = (0..spans.len()).filter(|&index| is_shown[index]).collect();
    Selection { shown, around_ns, every }
}

/// Selects the operations of the violations and the `count` operations nearest to one of them.
/// Returns the distance within which all are selected.
fn nearest(spans: &[Span], core: &[usize], count: usize, is_shown: &mut [bool]) -> u64 {
    let when = |&index: &usize| match spans[index].outcome {
        // An indeterminate operation has no known end.
        Outcome::Indeterminate => (spans[index].started, spans[index].started),
        _ => (spans[index].started, spans[index].ended),
    };
    let evidence = disjoint(core.iter().map(when).collect());
    let distance = |span: &Span| {
        let after = evidence.partition_point(|&(_, to)| to < span.started);
        let before = after.checked_sub(1).map(|index| span.started - evidence[index].1);
        let later = evidence.get(after).map(|&(from, _)| from.saturating_sub(span.ended));
        before.into_iter().chain(later).min().unwrap_or(u64::MAX)
    };
    let mut order: Vec<(u64, usize)> = spans.iter().map(distance).zip(0..).collect();
    let (near, &mut (first_far, _), _) = order.select_nth_unstable(count);
    near.iter().for_each(|&(_, index)| is_shown[index] = true);
    core.iter().for_each(|&index| is_shown[index] = true);
    first_far.saturating_sub(1)
}

/// Merges overlapping intervals. The result is sorted.
fn disjoint(mut intervals: Vec<(u64, u64)>) -> Vec<(u64, u64)> {
    intervals.sort_unstable();
    let mut disjoint: Vec<(u64, u64)> = Vec::new();
    for (from, to) in intervals {
        match disjoint.last_mut().filter(|last| from <= last.1) {
            Some(last) => last.1 = last.1.max(to),
            None => disjoint.push((from, to)),
        }
    }
    disjoint
}

/// Selects the slowest `of_each` operations of each interval. Returns their number.
fn slowest(spans: &[Span], of_each: usize, is_shown: &mut [bool]) -> usize {
    let end = spans.iter().map(|span| span.started).max().unwrap_or(0);
    let interval =
        |span: &Span| (span.started as u128 * INTERVALS as u128 / (end as u128 + 1)) as u64;
    let mut count = 0;
    let mut rest = spans;
    while let Some(first) = rest.first() {
        let offset = spans.len() - rest.len();
        let length = rest.partition_point(|span| interval(span) == interval(first));
        let hidden = (0..length).filter(|&index| !is_shown[offset + index]);
        let mut slow: Vec<(u64, usize)> =
            hidden.map(|index| (rest[index].ended - rest[index].started, index)).collect();
        // Of two equal durations, the earlier operation comes first, so that the report is
        // reproducible.
        slow.sort_unstable_by_key(|&(took, index)| (std::cmp::Reverse(took), index));
        for &(_, index) in slow.iter().take(of_each) {
            is_shown[offset + index] = true;
            count += 1;
        }
        rest = &rest[length..];
    }
    count
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One operation per microsecond. Each takes 10 µs, but every 997th takes a second.
    fn spans(count: u64) -> Vec<Span> {
        let took = |index| if index % 997 == 0 { 1_000_000_000 } else { 10_000 };
        let span = |index| {
            let started = index * 1_000;
            Span::made(index % 8, 0, Outcome::Ok, started, started + took(index))
        };
        (0..count).map(span).collect()
    }

    #[test]
    fn small_runs_are_shown_completely() {
        let selection = select(&spans(100), &[], 100);
        assert_eq!((selection.shown.len(), selection.every), (100, 1));
    }

    #[test]
    #[ignore = "slow"]
    fn operations_near_the_violation_and_slow_ones_are_selected_from_a_million() {
        let spans = spans(1_000_000);
        let core = [100, 500_001];
        let evidence = core.map(|index| (spans[index].started, spans[index].ended));
        let selection = select(&spans, &core, OPERATIONS_MAX);
        assert!(selection.shown.len() <= OPERATIONS_MAX);
        assert!(selection.shown.len() > OPERATIONS_MAX * 9 / 10, "{}", selection.shown.len());
        assert!(selection.shown.is_sorted());
        let around = selection.around_ns.expect("there is a violation");
        assert!(around > 2_000_000, "more than two milliseconds: {around}");
        let is_near = |span: &Span| {
            let reaches = |&(from, to): &(u64, u64)| {
                span.ended + around >= from && span.started <= to + around
            };
            evidence.iter().any(reaches)
        };
        let is_shown = |index: usize| selection.shown.binary_search(&index).is_ok();
        let near = || (0..spans.len()).filter(|&index| is_near(&spans[index]));
        assert!(near().all(is_shown));
        assert!((0..spans.len()).step_by(997).all(is_shown), "a slow operation is missing");
        assert_eq!(select(&spans, &core, OPERATIONS_MAX), selection);
    }

    #[test]
    fn simultaneous_operations_are_reduced() {
        let span = Span::made(0, 2, Outcome::Indeterminate, 7, 7);
        let selection = select(&[span; 1_000], &[999], 100);
        assert!(selection.shown.len() <= 100, "{}", selection.shown.len());
        assert_eq!(selection.shown.last(), Some(&999), "the violation is always shown");
    }
}
