//! Rates and latencies over time. They include all operations, even those that are not shown.

use serde::Serialize;

use super::operations::{Outcome, Span};

/// Maximum number of intervals. More would be narrower than a pixel.
const INTERVALS_MAX: u64 = 600;

/// A low rate comes in bursts of up to about this many operations, at most this far apart. In narrower
/// intervals, the pauses would look like outages. A chart with only few intervals is not widened.
const BURST_OPERATIONS: u64 = 12;
const BURST_PAUSE_MS: u64 = 500;
const INTERVALS_FEW: u64 = 40;

/// Lengths of an interval, in milliseconds, that are easy to read.
const WIDTHS_MS: [u64; 12] =
    [100, 200, 500, 1_000, 2_000, 5_000, 10_000, 30_000, 60_000, 120_000, 300_000, 600_000];

/// Rates and latencies per interval. All intervals have the same length, and each list has one
/// number per interval.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub(super) struct Rates {
    /// Length of an interval.
    pub width_ms: u64,
    /// Number of successful operations, by function.
    pub ok: Vec<Vec<u32>>,
    /// Number of operations that did not happen.
    pub fail: Vec<u32>,
    /// Number of operations that became indeterminate.
    pub indeterminate: Vec<u32>,
    /// Median latency of completed operations, in microseconds; `None` if there were none.
    pub median_us: Vec<Option<u64>>,
    /// 99th percentile of the latency.
    pub p99_us: Vec<Option<u64>>,
}

impl Rates {
    /// Computes the rates of a run of length `end_ns`.
    pub(super) fn of(spans: &[Span], functions: usize, end_ns: u64) -> Rates {
        let end_ms = end_ns / 1_000_000 + 1;
        let fits = |width_ms: &u64| {
            let intervals = end_ms.div_ceil(*width_ms);
            let is_sparse =
                intervals > INTERVALS_FEW && (spans.len() as u64) < BURST_OPERATIONS * intervals;
            intervals <= INTERVALS_MAX && (!is_sparse || *width_ms >= BURST_PAUSE_MS)
        };
        let width_ms = WIDTHS_MS.into_iter().find(fits).unwrap_or(end_ms.div_ceil(INTERVALS_MAX));
        let count = end_ms.div_ceil(width_ms) as usize;
        let zeros = || vec![0u32; count];
        let (mut ok, mut fail) = (vec![zeros(); functions], zeros());
        let mut indeterminate = zeros();
        let mut took = vec![Vec::new(); count];
        for span in spans {
            let at = ((span.ended / 1_000_000 / width_ms) as usize).min(count - 1);
            let list: &mut Vec<u32> = match span.outcome {
                Outcome::Ok => &mut ok[usize::from(span.function)],
                Outcome::Fail => &mut fail,
                Outcome::Indeterminate => &mut indeterminate,
            };
            list[at] += 1;
            if span.outcome != Outcome::Indeterminate {
                took[at].push((span.ended - span.started) / 1_000);
            }
        }
        took.iter_mut().for_each(|took| took.sort_unstable());
        let median_us = took.iter().map(|took| quantile(took, 0.5)).collect();
        let p99_us = took.iter().map(|took| quantile(took, 0.99)).collect();
        Rates { width_ms, ok, fail, indeterminate, median_us, p99_us }
    }
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub(super) struct FunctionTotals<'a> {
    /// The position of the function, which decides its colour.
    pub position: u8,
    pub name: &'a str,
    pub ok: usize,
    pub fail: usize,
    pub indeterminate: usize,
    /// Latencies of completed operations, in microseconds.
    pub median_us: Option<u64>,
    pub p99_us: Option<u64>,
    pub max_us: Option<u64>,
}

/// Totals of each function that occurred.
pub(super) fn by_function<'a>(names: &'a [String], spans: &[Span]) -> Vec<FunctionTotals<'a>> {
    let of = |(position, name): (u8, &'a String)| {
        let all = || spans.iter().filter(move |span| span.function == position);
        let count = |outcome| all().filter(|span| span.outcome == outcome).count();
        let completed = all().filter(|span| span.outcome != Outcome::Indeterminate);
        let mut took: Vec<u64> =
            completed.map(|span| (span.ended - span.started) / 1_000).collect();
        took.sort_unstable();
        FunctionTotals {
            position,
            name,
            ok: count(Outcome::Ok),
            fail: count(Outcome::Fail),
            indeterminate: count(Outcome::Indeterminate),
            median_us: quantile(&took, 0.5),
            p99_us: quantile(&took, 0.99),
            max_us: took.last().copied(),
        }
    };
    let there = |of: &FunctionTotals<'_>| of.ok + of.fail + of.indeterminate > 0;
    (0..=u8::MAX).zip(names).map(of).filter(there).collect()
}

/// Returns the smallest value such that at least the part `share` of `sorted` is not greater.
/// `None` if `sorted` is empty.
fn quantile(sorted: &[u64], share: f64) -> Option<u64> {
    let rank = (sorted.len() as f64 * share).ceil() as usize;
    sorted.get(rank.saturating_sub(1)).copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn span(function: u8, outcome: Outcome, begun_ms: u64, took_ms: u64) -> Span {
        let started = begun_ms * 1_000_000;
        Span::made(0, function, outcome, started, started + took_ms * 1_000_000)
    }

    #[test]
    fn operations_count_in_the_interval_in_which_they_end() {
        let spans = [
            span(0, Outcome::Ok, 0, 5),
            span(0, Outcome::Ok, 99, 2),
            span(2, Outcome::Fail, 150, 4),
            span(1, Outcome::Indeterminate, 20, 1_000),
        ];
        let rates = Rates::of(&spans, 3, 1_020_000_000);
        assert_eq!((rates.width_ms, rates.fail.len()), (100, 11));
        assert_eq!(rates.ok[0][..2], [1, 1]);
        assert_eq!((rates.fail[1], rates.indeterminate[10]), (1, 1));
        assert_eq!(rates.median_us[..3], [Some(5_000), Some(2_000), None]);
        assert_eq!(rates.p99_us[1], Some(4_000));
        assert_eq!(rates.median_us[10], None, "indeterminate operations have no latency");
    }

    #[test]
    fn number_of_intervals_is_limited() {
        let rates = Rates::of(&[], 0, 86_400_000_000_000);
        assert_eq!((rates.width_ms, rates.fail.len()), (300_000, 289));
        assert_eq!(Rates::of(&[], 0, 15_000_000_000).width_ms, 500);
        assert!(Rates::of(&[], 0, u64::MAX).fail.len() <= 600);
    }

    #[test]
    fn quantiles_are_existing_values() {
        assert_eq!(quantile(&[], 0.5), None);
        assert_eq!(quantile(&[1, 2, 3, 4], 0.5), Some(2));
        assert_eq!(quantile(&[1, 2, 3, 4], 0.99), Some(4));
        let names = ["read", "write", "cas"].map(String::from);
        let table = by_function(&names, &[span(2, Outcome::Fail, 0, 3)]);
        assert_eq!((table.len(), table[0].fail, table[0].max_us), (1, 1, Some(3_000)));
    }
}
