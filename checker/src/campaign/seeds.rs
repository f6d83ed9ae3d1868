//! The seeds of a campaign, and their division among the jobs of a CI system.

use std::fmt;
use std::ops::RangeInclusive;
use std::str::FromStr;

use quorate_terminal::counted;
use serde::{Deserialize, Serialize};

/// Consecutive seeds, and perhaps further ones.
/// Invariant: `1 <= shard.count <= count`, and the last seed fits into 64 bits.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Seeds {
    first: u64,
    count: u32,
    shard: Shard,
    /// The seeds of this shard that are not among the consecutive ones: a bit for each of [`Seeds::nearby`].
    #[serde(default, skip_serializing_if = "crate::plan::is_default")]
    added_bits: u64,
}

/// One of several parts of a campaign. Invariant: `1 <= number <= count`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Shard {
    pub number: u32,
    pub count: u32,
}

const WHOLE: Shard = Shard { number: 1, count: 1 };

impl Seeds {
    /// Fails with advice if a shard would be empty, or a seed too large. `count`: at least 1.
    pub(crate) fn new(first: u64, count: u32, shard: Option<Shard>) -> Result<Seeds, String> {
        let shard = shard.unwrap_or(WHOLE);
        if shard.count > count {
            return Err(format!(
                "--shard: {} shards need at least as many seeds, but --seeds is {count}; use more \
                 seeds or fewer shards",
                shard.count
            ));
        }
        match first.checked_add(u64::from(count - 1)) {
            Some(_) => Ok(Seeds { first, count, shard, added_bits: 0 }),
            None => Err(format!(
                "--seed {first}: {count} seeds from here on exceed 64 bits; use a lower one"
            )),
        }
    }

    /// Whether the invariants hold, which a file may break.
    pub(crate) fn is_consistent(self) -> bool {
        (1..=self.shard.count).contains(&self.shard.number)
            && Seeds::new(self.first, self.count, Some(self.shard)).is_ok()
    }

    /// As many seeds from another first one, if they fit into 64 bits.
    pub(crate) fn starting_at(self, first: u64) -> Seeds {
        Seeds::new(first, self.count, Some(self.shard)).unwrap_or(self)
    }

    /// The seeds that can be added.
    pub(crate) fn nearby(self) -> RangeInclusive<u64> {
        let last = self.first.saturating_add(63);
        last - 63..=last
    }

    /// Adds one of [`Seeds::nearby`] to the first shard, unless some shard has it.
    pub(crate) fn including(self, seed: u64) -> Seeds {
        if self.shard.number > 1 || self.of_all_shards().contains(&seed) {
            return self;
        }
        Seeds { added_bits: self.added_bits | 1 << (seed - self.nearby().start()), ..self }
    }

    pub(crate) fn added(self) -> impl Iterator<Item = u64> {
        self.nearby()
            .zip(0..)
            .filter(move |(_, bit)| self.added_bits >> bit & 1 == 1)
            .map(|(seed, _)| seed)
    }

    pub(crate) fn shard(self) -> Shard {
        self.shard
    }

    pub(crate) fn first_of_all(self) -> u64 {
        self.first
    }

    pub(crate) fn of_all_shards(self) -> RangeInclusive<u64> {
        self.first..=self.first + u64::from(self.count - 1)
    }

    /// Whether this shard has a seed.
    pub(crate) fn contains(self, seed: u64) -> bool {
        if self.added().any(|added| added == seed) {
            return true;
        }
        self.of_all_shards().contains(&seed)
            && (seed - self.first) % u64::from(self.shard.count) == u64::from(self.shard.number - 1)
    }

    /// The seeds of this shard; at least one. The consecutive ones come first, ascending.
    pub(crate) fn of_shard(self) -> impl Iterator<Item = u64> {
        (0..).map_while(move |index| self.at(index))
    }

    /// The seed of this shard with this index, if there is one. Shards take turns.
    pub(crate) fn at(self, index: usize) -> Option<u64> {
        if let Some(index) = index.checked_sub(self.consecutive_count()) {
            return self.added().nth(index);
        }
        let offset = index as u64 * u64::from(self.shard.count) + u64::from(self.shard.number - 1);
        Some(self.first + offset)
    }

    /// The first seed of this shard.
    pub(crate) fn first(self) -> u64 {
        self.at(0).expect("a shard has a seed")
    }

    /// Number of the seeds of this shard.
    pub(crate) fn count(self) -> usize {
        self.consecutive_count() + self.added_bits.count_ones() as usize
    }

    fn consecutive_count(self) -> usize {
        (self.count - (self.shard.number - 1)).div_ceil(self.shard.count) as usize
    }
}

impl fmt::Display for Seeds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "campaign of seeds {} to {}", self.first, self.of_all_shards().end())?;
        let (Shard { number, count }, own) = (self.shard, self.count() as u64);
        match self.shard {
            WHOLE => Ok(()),
            _ => write!(f, "; shard {number}/{count} has {}", counted(own, "seed")),
        }
    }
}

impl FromStr for Shard {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Shard, Self::Err> {
        let parse = |(number, count): (&str, &str)| {
            Some(Shard { number: number.parse().ok()?, count: count.parse().ok()? })
        };
        let shard = text.split_once('/').and_then(parse);
        let shard = shard.filter(|shard| (1..=shard.count).contains(&shard.number));
        shard.ok_or("expected I/N with I from 1 to N, as in 1/4")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn included_seed_is_in_exactly_one_shard() {
        for seed in 10..20 {
            let shards = [1, 2, 3].map(|number| {
                let seeds = Seeds::new(10, 5, Some(Shard { number, count: 3 })).expect("they fit");
                seeds.including(seed)
            });
            for shard in shards {
                assert_eq!(shard.of_shard().count(), shard.count());
                assert_eq!(shard.of_shard().any(|own| own == seed), shard.contains(seed));
            }
            assert_eq!(shards.iter().filter(|shard| shard.contains(seed)).count(), 1, "{seed}");
        }
    }

    #[test]
    fn shards_have_each_seed_once_and_differ_by_at_most_one_run() {
        for (seeds, count) in
            (1..=12).flat_map(|seeds| (1..=seeds).map(move |count| (seeds, count)))
        {
            let first = u64::MAX - u64::from(seeds - 1);
            let shard = |number| Seeds::new(first, seeds, Some(Shard { number, count }));
            let shards = (1..=count).map(|number| shard(number).expect("they fit").of_shard());
            let shards: Vec<Vec<u64>> = shards.map(Iterator::collect).collect();
            let least = (seeds / count) as usize;
            assert!(shards.iter().all(|shard| (least..=least + 1).contains(&shard.len())));
            let mut all = shards.concat();
            all.sort_unstable();
            assert_eq!(all, Vec::from_iter(first..=u64::MAX));
        }
    }
}
