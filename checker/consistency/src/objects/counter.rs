//! A counter. Each read is compared with the minimum and the maximum that the adds allow. The rules here
//! are exact if all adds are of the same positive number; [`mixed`] decides other histories.
//!
//! Reads are ordered by the numbers that they return. Between two neighbouring numbers is a gap,
//! which needs a certain number of adds. An add fits only into gaps after the reads that completed
//! before it, and before the reads that were invoked after it. So a legal order is a matching of
//! adds to gaps: each gap takes the adds that must come first.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::causes::Cause;
use super::rules::{Calls, Contradiction, Decision, Object, VIOLATIONS_MAX, unexpected};
use crate::history::objects::{Data, Done, Function, ObjectHistory};
use crate::history::{Operation, Values};
use crate::specification::SequentialSpec;

mod mixed;
mod order;
mod ranges;
pub(super) mod settled;

use ranges::Ranges;

/// The sum of all adds, which may need more than the 64 bits of each.
#[derive(Clone, Default, PartialEq, Hash, Debug)]
pub(super) struct Counter(pub i128);

#[derive(Clone, PartialEq, Hash, Debug)]
pub(super) enum Op {
    Add(i128),
    Read,
}

impl SequentialSpec for Counter {
    type Op = Op;
    /// The number that a read returned.
    type Ret = i128;

    fn invoke(&mut self, op: &Op) -> i128 {
        match *op {
            Op::Read => return self.0,
            Op::Add(number) => self.0 += number,
        }
        0
    }
}

impl Object for Counter {
    const FUNCTIONS: &'static [Function] = &[Function::Add, Function::Read];

    /// A violation may need all earlier adds, and each takes a search to verify.
    const LISTED_CALLS_MAX: usize = 200;

    fn calls(
        operation: &Operation<Done>,
        _: &ObjectHistory,
        values: &Values,
    ) -> Result<Vec<(Op, i128)>, String> {
        let done = &operation.action;
        let number = match done.data {
            Data::One(value) => values.integer(value).map(i128::from),
            // A missing counter stands at 0.
            Data::Nil if done.function == Function::Read => Some(0),
            _ => None,
        };
        let number = number.ok_or_else(|| unexpected(done, "a whole number"))?;
        Ok(vec![if done.function == Function::Add {
            (Op::Add(number), 0)
        } else {
            (Op::Read, number)
        }])
    }

    fn decide(calls: &Calls<'_, Self>) -> Decision<Self> {
        let search = Search::new(calls);
        let step = search.adds.first().map_or(1, |add| add.number);
        let found = search.out_of_bounds();
        if !found.is_empty() {
            return Decision::Impossible(found);
        }
        if step <= 0 || search.adds.iter().any(|add| add.number != step) {
            return search.mixed();
        }
        match search.matched(step) {
            Ok(order) => Decision::Legal(Some(order)),
            Err(contradiction) => Decision::Impossible(vec![contradiction]),
        }
    }

    fn describe_state(&self, _: &Values) -> Option<String> {
        Some(self.0.to_string())
    }

    fn describe(op: &Op, number: &i128, _: &Values) -> [String; 2] {
        match op {
            Op::Add(number) => [format!("add {number}"), String::from("ok")],
            Op::Read => [String::from("read"), number.to_string()],
        }
    }
}

/// Decides only whether each read is between the minimum and the maximum, as Jepsen's checker `counter`.
pub(super) fn within_bounds(calls: &Calls<'_, Counter>) -> Decision<Counter> {
    Decision::of(Search::new(calls).out_of_bounds())
}

/// The reason why two numbers prove that there is no matching.
const HALL: &str = "without a matching, some span of gaps has too many or too few (Hall 1935)";

/// A call, with its index `at`, its times, and the number that it added, or returned beyond the
/// initial one. `end` is the maximum if the outcome is unknown.
#[derive(Clone, Copy)]
struct Event {
    at: usize,
    start: u64,
    end: u64,
    number: i128,
}

struct Search<'a> {
    calls: &'a Calls<'a, Counter>,
    adds: Vec<Event>,
    reads: Vec<Event>,
}

impl<'a> Search<'a> {
    fn new(calls: &'a Calls<'a, Counter>) -> Search<'a> {
        let (mut adds, mut reads) = (Vec::new(), Vec::new());
        for (at, call) in calls.all.iter().enumerate() {
            let event = |number| Event { at, start: call.invoked, end: calls.end(at), number };
            match (&call.op, call.completed) {
                (Op::Add(number), _) => adds.push(event(*number)),
                (Op::Read, Some((_, number))) => reads.push(event(number - calls.initial.0)),
                (Op::Read, None) => {}
            }
        }
        Search { calls, adds, reads }
    }

    /// The number that `read` returned.
    fn returned(&self, read: &Event) -> i128 {
        read.number + self.calls.initial.0
    }

    /// Returns the reads whose number is less than the completed adds before them, or more than all
    /// possible adds.
    fn out_of_bounds(&self) -> Vec<Contradiction<Counter>> {
        let ranges = Ranges::of(&self.adds);
        let mut found = Vec::new();
        for read in &self.reads {
            let [above, below] = ranges.slack(read);
            let (least, most) = (read.number - above, read.number + below);
            if (least..=most).contains(&read.number) {
                continue;
            }
            let (cause, bound, limit) = if read.number < least {
                (Cause::LostAdds, "least", least)
            } else {
                (Cause::InventedAdds, "most", most)
            };
            let sentence = format!(
                "{cause}: {} returned {}, but the adds before it make at {bound} {}",
                self.calls.name(read.at, "read"),
                self.returned(read),
                limit + self.calls.initial.0
            );
            // If no add is negative, a few adds suffice to show that a read returned too little.
            let is_loss = read.number < least && ranges.started(u64::MAX)[1] == 0;
            if found.len() >= VIOLATIONS_MAX {
                found.push(self.contradiction(cause, sentence, [read].into_iter()));
            } else if is_loss {
                found.push(self.loss(sentence, read));
            } else {
                let adds = self.adds.iter().take_while(|add| add.start < read.end);
                found.push(self.contradiction(cause, sentence, adds.chain([read])));
            }
        }
        found
    }

    /// Proves with the last acknowledged adds that `read` returned too little. No add may be negative.
    fn loss(&self, sentence: String, read: &Event) -> Contradiction<Counter> {
        let mut earlier =
            Vec::from_iter(self.adds.iter().filter(|add| add.end < read.start && add.number > 0));
        earlier.sort_unstable_by_key(|add| add.end);

        let mut needed = Vec::new();
        let mut sum = 0;
        while sum <= read.number
            && let Some(add) = earlier.pop()
        {
            sum += add.number;
            needed.push(add);
        }
        let missed_write = needed.first().map(|add| add.start);
        let events = needed.into_iter().chain([read]);
        Contradiction { missed_write, ..self.contradiction(Cause::LostAdds, sentence, events) }
    }

    /// Returns a legal order, or the calls which show that there is none. All adds must be of the
    /// number `step`.
    fn matched(&self, step: i128) -> Result<Vec<u32>, Contradiction<Counter>> {
        if let Some(read) = self.reads.iter().find(|read| read.number % step != 0) {
            let (name, number) = (self.calls.name(read.at, "read"), self.returned(read));
            let sentence = format!("{name} returned {number}, but all adds are of {step}");
            return Err(self.contradiction(
                Cause::ImpossibleSum,
                sentence,
                self.adds.iter().chain([read]),
            ));
        }
        if let Some((before, after)) = self.went_back() {
            let [one, two] = [before, after].map(|read| self.calls.name(read.at, "read"));
            let sentence = format!(
                "went back: {two} returned {}, although {one} had returned {} before it was invoked",
                self.returned(after),
                self.returned(before)
            );
            return Err(self.contradiction(Cause::WentBack, sentence, [before, after].into_iter()));
        }
        let spans = self.spans();
        let (from, to, count) = match self.fill(step, &spans) {
            Ok(order) => return Ok(order),
            Err(gap) => gap,
        };
        let needed = (to - from) / step;
        let (rest, is_counted): (_, fn(_, _, _) -> bool) = match count > needed {
            true => ("must", |(first, last), from, to| from <= first && last <= to),
            false => ("can", |_, _, _| true),
        };
        let sentence = format!(
            "from {} to {}, the reads leave room for {needed} adds of {step}, but {count} {rest} have \
             happened between them",
            from + self.calls.initial.0,
            to + self.calls.initial.0
        );
        let adds = self.adds.iter().zip(&spans).filter(|(_, span)| is_counted(**span, from, to));
        let reads = self.reads.iter().filter(|read| (from..=to).contains(&read.number));
        let cause = if count > needed { Cause::LostAdds } else { Cause::InventedAdds };
        Err(self.contradiction(cause, sentence, adds.map(|(add, _)| add).chain(reads)))
    }

    /// Returns a read, and a later one that returned less. `None` if there are no such reads.
    fn went_back(&self) -> Option<(&Event, &Event)> {
        let mut ended: Vec<&Event> = self.reads.iter().collect();
        ended.sort_by_key(|read| read.end);
        let (mut ended, mut highest) = (ended.into_iter().peekable(), None::<&Event>);
        for read in &self.reads {
            while let Some(other) = ended.next_if(|other| other.end < read.start) {
                highest = highest.filter(|highest| highest.number > other.number).or(Some(other));
            }
            if let Some(highest) = highest.filter(|highest| highest.number > read.number) {
                return Some((highest, read));
            }
        }
        None
    }

    /// Fills the gaps with adds. Returns a legal order, or two numbers between which there are too
    /// many or too few adds, and the number of these adds.
    /// `spans`: from [`Self::spans`].
    fn fill(&self, step: i128, spans: &[(i128, i128)]) -> Result<Vec<u32>, (i128, i128, i128)> {
        let mut numbers: Vec<i128> = self.reads.iter().map(|read| read.number).chain([0]).collect();
        numbers.sort_unstable();
        numbers.dedup();
        let room = |from: i128, to: i128| (to - from) / step;
        let mut sorted: Vec<((i128, i128), usize)> =
            spans.iter().copied().zip(self.adds.iter().map(|add| add.at)).collect();
        sorted.sort_unstable();
        let mut waiting = sorted.iter().peekable();
        // The adds that may come now, with the number before which each must come.
        let mut open: BinaryHeap<Reverse<(i128, usize)>> = BinaryHeap::new();
        // The number before each call, and whether it adds.
        let mut places: Vec<((i128, bool), usize)> =
            self.reads.iter().map(|read| ((read.number, false), read.at)).collect();
        let mut from = 0;
        for &to in numbers.iter().chain([&i128::MAX]) {
            while let Some(((_, last), at)) = waiting.next_if(|((first, _), _)| *first <= from) {
                open.push(Reverse((*last, *at)));
            }
            if let Some(&Reverse((last, _))) = open.peek().filter(|next| next.0.0 <= from) {
                let is_before = |one: &&((i128, i128), usize)| one.0.1 <= last;
                let firsts: Vec<i128> =
                    sorted.iter().filter(is_before).map(|one| one.0.0).collect();
                let count = |from: i128| {
                    (firsts.len() - firsts.partition_point(|first| *first < from)) as i128
                };
                let from =
                    numbers.iter().find(|from| count(**from) > room(**from, last)).expect(HALL);
                return Err((*from, last, count(*from)));
            }
            if to == i128::MAX {
                break;
            }
            let taken = (0..room(from, to)).map_while(|_| open.pop());
            places.extend(taken.map(|Reverse((_, at))| ((from, true), at)));
            if (places.len() - self.reads.len()) as i128 != to / step {
                let mut lasts: Vec<i128> =
                    spans.iter().filter(|one| one.0 < to).map(|one| one.1).collect();
                lasts.sort_unstable();
                let count = |from: i128| {
                    (lasts.len() - lasts.partition_point(|last| *last <= from)) as i128
                };
                let from =
                    numbers.iter().find(|from| count(**from) < room(**from, to)).expect(HALL);
                return Err((*from, to, count(*from)));
            }
            from = to;
        }
        let is_completed = |at: &usize| self.calls.all[*at].completed.is_some();
        let rest = open.into_iter().map(|Reverse((_, at))| at).filter(is_completed);
        places.extend(rest.map(|at| ((from, true), at)));
        places.sort_unstable();
        Ok(places.into_iter().map(|(_, at)| at as u32).collect())
    }

    /// Returns for each add the highest number that was read before it, and the lowest that was
    /// read after it.
    fn spans(&self) -> Vec<(i128, i128)> {
        let mut ends: Vec<(u64, i128)> =
            self.reads.iter().map(|read| (read.end, read.number)).collect();
        let mut starts: Vec<(u64, i128)> =
            self.reads.iter().map(|read| (read.start, read.number)).collect();
        ends.sort_unstable();
        starts.sort_unstable();
        for place in 1..ends.len() {
            ends[place].1 = ends[place].1.max(ends[place - 1].1);
        }
        for place in (1..starts.len()).rev() {
            starts[place - 1].1 = starts[place - 1].1.min(starts[place].1);
        }
        let spans = self.adds.iter().map(|add| {
            let before = ends.partition_point(|(end, _)| *end < add.start);
            let after = starts.partition_point(|(start, _)| *start < add.end);
            let first = before.checked_sub(1).map_or(0, |place| ends[place].1);
            (first, starts.get(after).map_or(i128::MAX, |(_, number)| *number))
        });
        spans.collect()
    }

    fn contradiction<'e>(
        &self,
        cause: Cause,
        sentence: String,
        events: impl Iterator<Item = &'e Event>,
    ) -> Contradiction<Counter> {
        let calls = events.map(|event| self.calls.all[event.at].clone());
        Contradiction::new(cause, sentence, calls.collect())
    }
}
