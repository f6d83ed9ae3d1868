//! A counter that is consistent in the end, as in Maelstrom's `pn-counter`: each final read returns the
//! sum of all completed adds and of any with an unknown outcome.

use super::{Cause, Counter, Search};
use crate::bounds::{Limit, Undecided};
use crate::history::Rank;
use crate::objects::rules::{Calls, Decision, VIOLATIONS_MAX};

/// `finals`: the invocations of the final reads, in order.
pub(in crate::objects) fn decide(calls: &Calls<'_, Counter>, finals: &[u64]) -> Decision<Counter> {
    let search = Search::new(calls);
    let (unknown, completed): (Vec<_>, Vec<_>) =
        search.adds.iter().copied().partition(|add| add.end == u64::MAX);
    let sum: i128 = completed.iter().map(|add| add.number).sum();
    // The possible sums, as ascending ranges with gaps between them.
    let mut sums = vec![(sum, sum)];
    for add in &unknown {
        let configurations = sums.len() as u64;
        let exceeded = [
            (configurations > calls.bounds.configurations, Limit::Configurations),
            (128 * configurations > calls.bounds.memory_bytes, Limit::Memory),
            (calls.is_late(), Limit::Time),
        ];
        if let Some((_, limit)) = exceeded.into_iter().find(|(is_exceeded, _)| *is_exceeded) {
            return Decision::Unknown(Undecided { limit, configurations, reached: Rank(0) });
        }
        sums.extend_from_within(..);
        for range in &mut sums[configurations as usize..] {
            *range = (range.0 + add.number, range.1 + add.number);
        }
        sums.sort();
        sums.dedup_by(|next, range| {
            let is_joined = next.0 <= range.1 + 1;
            range.1 = if is_joined { range.1.max(next.1) } else { range.1 };
            is_joined
        });
    }
    let wrong = search.reads.iter().filter(|read| {
        let range = sums.get(sums.partition_point(|range| range.1 < read.number));
        finals.binary_search(&read.start).is_ok() && range.is_none_or(|range| read.number < range.0)
    });
    let found = wrong.enumerate().map(|(place, read)| {
        let rest = match unknown.len() {
            0 => String::new(),
            count => {
                format!(", and no choice of the {count} left indeterminate makes the rest")
            }
        };
        let sentence = format!(
            "wrong sum: {} returned {}, but the completed adds make {}{rest}",
            calls.name(read.at, "final read"),
            search.returned(read),
            sum + calls.initial.0
        );
        let adds = search.adds.iter().take_while(|_| place < VIOLATIONS_MAX);
        search.contradiction(Cause::WrongSum, sentence, adds.chain([read]))
    });
    Decision::of(found.collect())
}
