//! Decides a counter whose adds are of different numbers.
//!
//! Two searches alternate, with growing budgets. One looks for a legal order of all calls. The other looks
//! for a contradiction among the few reads at which the first got stuck: without the other reads, there
//! are far fewer states to exclude.

use std::time::Instant;

use super::order::{Budget, Order, Outcome, Weights};
use super::ranges::{Jump, Ranges};
use super::{Cause, Counter, Event, Search};
use crate::bounds::{Limit, Undecided};
use crate::history::Rank;
use crate::objects::rules::{Contradiction, Decision};

/// The searches use these in turn, because each is slow on some histories.
const WEIGHTS: [Weights; 4] = [
    Weights { read: 256, early: 0, spare: -256, distance: -32 },
    Weights { read: 256, early: 0, spare: -1_000, distance: 0 },
    Weights { read: 256, early: 0, spare: -32, distance: -32 },
    Weights { read: 1_000, early: -16, spare: -500, distance: -100 },
];

/// Maximum number of adds into which those with an unknown outcome are split.
const UNITS_MAX: i128 = 10_000;

impl Search<'_> {
    pub(super) fn mixed(&self) -> Decision<Counter> {
        let (bounds, deadline) = (self.calls.bounds, self.calls.deadline);
        let unit = self.adds.iter().fold(0, |unit, add| divisor(unit, add.number.abs())).max(1);
        if let Some(read) = self.reads.iter().find(|read| read.number % unit != 0) {
            let (name, number) = (self.calls.name(read.at, "read"), self.returned(read));
            let sentence =
                format!("{name} returned {number}, but all adds are multiples of {unit}");
            return Decision::Impossible(vec![self.with_adds(sentence, &[*read])]);
        }
        if let Some(jump) = Ranges::of(&self.adds).jump(&self.adds, &self.reads) {
            return Decision::Impossible(vec![self.jumped(&jump)]);
        }
        let unknown = |limit, configurations, reached: u64| {
            let reached = Rank(reached.try_into().expect("it was a rank"));
            Decision::Unknown(Undecided { limit, configurations, reached })
        };
        let Some(mut order) = Order::new(&self.adds, &self.reads, bounds.memory_bytes) else {
            return unknown(Limit::Memory, 0, 0);
        };
        let mut states = 50_000 + 20 * self.calls.all.len() as u64;
        for weights in WEIGHTS.into_iter().cycle() {
            let left = bounds.configurations.saturating_sub(order.states);
            let budget =
                Budget { states: states.min(left), memory_bytes: bounds.memory_bytes, deadline };
            let limit = match order.search(weights, budget) {
                Outcome::Legal(order) => return Decision::Legal(Some(order)),
                Outcome::Impossible => None,
                Outcome::Stopped(limit) => Some(limit),
            };
            let few = Budget { states: budget.states / 4, ..budget };
            let reads = match (self.contradicting(order.reached, unit, few), limit) {
                (Some(reads), _) => reads,
                (None, None) => self.reads.clone(),
                (None, Some(Limit::Configurations)) if states < left => {
                    states *= 2;
                    continue;
                }
                (None, Some(limit)) => return unknown(limit, order.states, order.reached),
            };
            return Decision::Impossible(vec![self.without_sum(reads)]);
        }
        unreachable!("the cycle has no end")
    }

    /// Returns few reads around the moment `stuck` that the adds cannot explain.
    fn contradicting(&self, stuck: u64, unit: i128, budget: Budget) -> Option<Vec<Event>> {
        let mut near = self.reads.clone();
        near.sort_by_key(|read| read.start.saturating_sub(stuck) + stuck.saturating_sub(read.end));
        let units = self.in_units(unit);
        let search = |adds: &[Event], reads: &[Event], budget: Budget| {
            if budget.deadline.is_some_and(|end| Instant::now() > end) {
                return Outcome::Stopped(Limit::Time);
            }
            let mut reads = reads.to_vec();
            reads.sort_by_key(|read| read.start);
            let end = reads.iter().map(|read| read.end).max().unwrap_or(0);
            let adds = &adds[..adds.partition_point(|add| add.start < end)];
            let budget = Budget { states: budget.states + adds.len() as u64, ..budget };
            let order = Order::new(adds, &reads, budget.memory_bytes);
            order.map_or(Outcome::Stopped(Limit::Memory), |mut one| one.search(WEIGHTS[0], budget))
        };
        for adds in units.iter().chain([&self.adds]) {
            for count in (0..8).map(|power| near.len().min(1 << power)) {
                let mut reads = near[..count].to_vec();
                match search(adds, &reads, budget) {
                    Outcome::Legal(_) => continue,
                    Outcome::Stopped(_) => break,
                    Outcome::Impossible => {}
                }
                let budget = Budget { states: budget.states / 4, ..budget };
                for at in (0..count).rev() {
                    let read = reads.remove(at);
                    if !matches!(search(adds, &reads, budget), Outcome::Impossible) {
                        reads.insert(at, read);
                    }
                }
                return Some(reads);
            }
        }
        None
    }

    /// The adds, with those of an unknown outcome split into adds of `unit`. These explain at least the
    /// same reads, but have fewer combinations. `None` if there is nothing or too much to split.
    fn in_units(&self, unit: i128) -> Option<Vec<Event>> {
        let unknown = self.adds.iter().filter(|add| add.end == u64::MAX);
        let count: i128 = unknown.map(|add| add.number.abs() / unit).sum();
        let parts = self.adds.iter().flat_map(|&add| match add.end {
            u64::MAX => {
                let part = Event { number: add.number.signum() * unit, ..add };
                std::iter::repeat_n(part, (add.number.abs() / unit) as usize)
            }
            _ => std::iter::repeat_n(add, 1),
        });
        (1..=UNITS_MAX).contains(&count).then(|| parts.collect())
    }

    fn jumped(&self, &Jump { reads: [first, second], limit }: &Jump) -> Contradiction<Counter> {
        let change = second.number - first.number;
        let (cause, bound) = if change >= limit {
            (Cause::InventedAdds, "most")
        } else if change < 0 && limit >= 0 {
            (Cause::WentBack, "least")
        } else {
            (Cause::LostAdds, "least")
        };
        let [one, two] = [first, second].map(|read| self.calls.name(read.at, "read"));
        let sentence = format!(
            "{cause}: {two} returned {}, but {one} had returned {}, and the adds between them make \
             at {bound} {limit}",
            self.returned(&second),
            self.returned(&first)
        );
        let between =
            self.adds.iter().filter(|add| add.end > first.start && add.start < second.end);
        self.contradiction(cause, sentence, between.chain([&first, &second]))
    }

    fn without_sum(&self, mut reads: Vec<Event>) -> Contradiction<Counter> {
        reads.sort_by_key(|read| read.end);
        let (last, others) = reads.split_last().expect("adds alone have a legal order");
        let (name, number) = (self.calls.name(last.at, "read"), self.returned(last));
        let others = match others.len() {
            0 => String::new(),
            1 => String::from(" and also explains the other read"),
            count => format!(" and also explains the {count} other reads"),
        };
        let sentence = format!(
            "impossible sum: {name} returned {number}, but no order of the adds makes that{others}"
        );
        self.with_adds(sentence, &reads)
    }

    /// `reads`: ordered by completion.
    fn with_adds(&self, sentence: String, reads: &[Event]) -> Contradiction<Counter> {
        let end = reads.last().map_or(0, |read| read.end);
        self.contradiction(
            Cause::ImpossibleSum,
            sentence,
            self.adds.iter().filter(|add| add.start < end).chain(reads),
        )
    }
}

/// The greatest common divisor.
fn divisor(one: i128, other: i128) -> i128 {
    if other == 0 { one } else { divisor(other, one % other) }
}
