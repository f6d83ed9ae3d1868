//! A set of numbers that is stored as ranges.

use std::collections::BTreeMap;
use std::ops::Range;

/// A set of numbers, such as the positions of bytes or pages.
#[derive(Clone, Default)]
pub struct Ranges {
    /// The end of each range, by its start. Invariant: no range is empty, and none overlap.
    ends: BTreeMap<u64, u64>,
    count: u64,
}

impl Ranges {
    /// How many numbers the set contains.
    pub fn count(&self) -> u64 {
        self.count
    }

    /// How many ranges store the set.
    pub(super) fn ranges(&self) -> usize {
        self.ends.len()
    }

    pub(super) fn end(&self) -> u64 {
        self.ends.last_key_value().map_or(0, |(_, end)| *end)
    }

    pub(super) fn contains(&self, number: u64) -> bool {
        self.ends.range(..=number).next_back().is_some_and(|(_, end)| number < *end)
    }

    /// Whether the set contains a number of `range`.
    pub fn overlaps(&self, range: &Range<u64>) -> bool {
        self.within(range).next().is_some()
    }

    /// The parts of `range` that the set lacks, ascending.
    pub fn gaps(&self, range: &Range<u64>) -> Vec<Range<u64>> {
        let mut gaps = Ranges::from_iter([range.clone()]);
        for part in self.within(range) {
            gaps.remove(part);
        }
        gaps.ends.into_iter().map(|(start, end)| start..end).collect()
    }

    /// The stored ranges that overlap `range`, descending.
    fn within(&self, range: &Range<u64>) -> impl Iterator<Item = Range<u64>> {
        let earlier = self.ends.range(..range.end).rev().map(|(start, end)| *start..*end);
        earlier.take_while(|part| !range.is_empty() && part.end > range.start)
    }

    /// Adds the numbers of `range`.
    pub fn insert(&mut self, range: Range<u64>) {
        self.remove(range.clone());
        self.add(range);
    }

    pub(super) fn remove(&mut self, range: Range<u64>) {
        while !range.is_empty()
            && let Some((&start, &end)) = self.ends.range(..range.end).next_back()
            && end > range.start
        {
            self.ends.remove(&start);
            self.count -= end - start;
            self.add(start..range.start);
            self.add(range.end..end);
        }
    }

    /// Adds a range that overlaps no other.
    fn add(&mut self, range: Range<u64>) {
        if !range.is_empty() {
            self.count += range.end - range.start;
            self.ends.insert(range.start, range.end);
        }
    }
}

impl FromIterator<Range<u64>> for Ranges {
    fn from_iter<I: IntoIterator<Item = Range<u64>>>(ranges: I) -> Ranges {
        let mut set = Ranges::default();
        for range in ranges {
            set.insert(range);
        }
        set
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn ranges_behave_like_a_set() {
        let mut random = fastrand::Rng::with_seed(1);
        let (mut ranges, mut set) = (Ranges::default(), BTreeSet::new());
        for _ in 0..1_000 {
            let range = random.u64(..30)..random.u64(..30);
            let missing = range.clone().filter(|number| !set.contains(number));
            assert!(ranges.gaps(&range).into_iter().flatten().eq(missing));
            assert_eq!(ranges.overlaps(&range), range.clone().any(|number| set.contains(&number)));
            if random.bool() {
                ranges.insert(range.clone());
                set.extend(range);
            } else {
                ranges.remove(range.clone());
                set.retain(|number| !range.contains(number));
            }
            assert_eq!(ranges.count(), set.len() as u64);
            assert!((0..30).all(|number| ranges.contains(number) == set.contains(&number)));
        }
    }
}
