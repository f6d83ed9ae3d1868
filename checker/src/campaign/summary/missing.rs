//! Names the seeds and the shards that the journals of a test have planned, but lack.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use quorate_terminal::counted;

use crate::campaign::StoredJournal;

/// The most ranges of seeds, and the most shards, that a sentence names.
const NAMED_MAX: usize = 10;

/// One sentence for each gap. `finished`: the seeds that have a verdict.
pub(super) fn describe(journals: &[StoredJournal], finished: &BTreeSet<u64>) -> Vec<String> {
    let (timed, untimed): (Vec<_>, Vec<_>) =
        journals.iter().partition(|journal| journal.header.has_time_limit);
    let mut sentences = Vec::from_iter(missing_seeds(&untimed, finished));
    sentences.extend(missing_shards(
        &timed,
        "did not run seeds to the end of its time",
        |journal| journal.has_ended,
    ));
    if !sentences.is_empty() {
        sentences.extend(missing_shards(&untimed, "has no results", |_| true));
    }
    sentences
}

fn missing_seeds(journals: &[&StoredJournal], finished: &BTreeSet<u64>) -> Option<String> {
    let planned = journals.iter().map(|journal| journal.header.seeds.of_all_shards());
    let gaps = gaps(planned.collect(), finished);
    let count: u64 = gaps.iter().map(|gap| gap.end() - gap.start() + 1).sum();
    let names = gaps.iter().map(|gap| {
        if gap.start() == gap.end() {
            gap.start().to_string()
        } else {
            format!("{} to {}", gap.start(), gap.end())
        }
    });
    (count > 0).then(|| format!("{}: {}", counted(count, "seed"), first_names(names)))
}

/// The planned seeds that are not finished, ascending. Billions may be planned.
fn gaps(
    mut planned: Vec<RangeInclusive<u64>>,
    finished: &BTreeSet<u64>,
) -> Vec<RangeInclusive<u64>> {
    planned.sort_by_key(|range| *range.start());
    let mut gaps = Vec::new();
    // The first seed that was not looked at; `None` after the greatest one.
    let mut next = Some(0);
    for range in planned {
        let Some(mut start) = next.map(|next: u64| next.max(*range.start())) else { break };
        let end = *range.end();
        if start > end {
            continue;
        }
        for &seed in finished.range(start..=end) {
            if start < seed {
                gaps.push(start..=seed - 1);
            }
            start = seed.saturating_add(1);
        }
        if !finished.contains(&end) {
            gaps.push(start..=end);
        }
        next = end.checked_add(1);
    }
    gaps
}

/// A sentence for each campaign of which some shard has no journal that `counts`.
fn missing_shards(
    journals: &[&StoredJournal],
    lack: &str,
    counts: impl Fn(&StoredJournal) -> bool,
) -> Vec<String> {
    let mut campaigns: BTreeMap<(u64, u32), BTreeSet<u32>> = BTreeMap::new();
    for journal in journals {
        let seeds = journal.header.seeds;
        let present = campaigns.entry((seeds.first_of_all(), seeds.shard().count)).or_default();
        if counts(journal) {
            present.insert(seeds.shard().number);
        }
    }

    let mut sentences = Vec::new();
    for ((first, count), present) in campaigns {
        let missing = (1..=count).filter(|number| !present.contains(number));
        let names = first_names(missing.map(|number| format!("{number}/{count}")));
        match count as usize - present.len() {
            0 => {}
            _ if count == 1 => sentences.push(format!("the campaign from seed {first} {lack}")),
            1 => sentences.push(format!("the shard {names} from seed {first} {lack}")),
            _ => sentences.push(format!("each of the shards {names} from seed {first} {lack}")),
        }
    }
    sentences
}

fn first_names(mut names: impl Iterator<Item = String>) -> String {
    let first = Vec::from_iter(names.by_ref().take(NAMED_MAX)).join(", ");
    if names.next().is_some() { first + " and more" } else { first }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_planned_seed_is_finished_or_in_one_gap() {
        let mut random = fastrand::Rng::with_seed(1);
        for base in [0, u64::MAX - 11].repeat(500) {
            let mut range = || {
                let start = random.u64(..12);
                base + start..=base + random.u64(start..12)
            };
            let planned = vec![range(), range(), range()];
            let finished = BTreeSet::from_iter((base..=base + 11).filter(|_| random.bool()));
            let expected = &BTreeSet::from_iter(planned.iter().cloned().flatten()) - &finished;
            let found = Vec::from_iter(gaps(planned.clone(), &finished).into_iter().flatten());
            assert_eq!(found, Vec::from_iter(expected), "{planned:?} {finished:?}");
        }
    }
}
