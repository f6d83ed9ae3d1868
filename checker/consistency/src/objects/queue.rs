//! A queue: first in, first out. A `drain` dequeues one element after the other until the queue is
//! empty.
//!
//! Three rules find contradictions among the elements that are enqueued at most once:
//!
//! 1. A dequeued element was enqueued before its `dequeue` completed, and is dequeued once.
//! 2. An element that was enqueued before another one is dequeued before it.
//! 3. A `dequeue` finds the queue empty only if there was a moment without elements.
//!
//! They may ignore repeated elements, because a legal order stays legal without all calls of an
//! element. They explain most violations. [`order`] decides all other histories.
//!
//! Source: Henzinger, Sezgin and Vafeiadis 2013, "Aspect-oriented linearizability proofs".

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::causes::Cause;
use super::rules::{CallOf, Calls, Contradiction, Decision, Object, VIOLATIONS_MAX, unexpected};
use super::search::impossible_prefix;
use crate::history::objects::{Data, Done, Function, ObjectHistory};
use crate::history::{Operation, Value, Values};
use crate::model::{Call, check_order};
use crate::smallest::smallest;
use crate::specification::SequentialSpec;
use hashbrown::HashMap;

mod order;

use order::Order;

#[derive(Clone, Default, PartialEq, Hash, Debug)]
pub(super) struct Queue {
    elements: VecDeque<Value>,
    /// For each drain, the number of its last part so far.
    drained: BTreeMap<u32, u32>,
}

#[derive(Clone, PartialEq, Hash, Debug)]
pub(super) enum Op {
    Enqueue(Value),
    Dequeue,
    /// A part of a drain, which dequeues one element. Contains the number of the drain and the
    /// number of the part.
    Drain(u32, u32),
    /// A part of a drain with an unknown outcome.
    OpenDrain,
}

impl Op {
    /// The name of the function that the client called.
    fn function(&self) -> &'static str {
        match self {
            Op::Enqueue(_) => Function::Enqueue.name(),
            Op::Dequeue => Function::Dequeue.name(),
            Op::Drain(..) | Op::OpenDrain => Function::Drain.name(),
        }
    }
}

impl SequentialSpec for Queue {
    type Op = Op;
    /// The dequeued element; [`Value::MISSING`] if the queue was empty.
    type Ret = Value;

    fn invoke(&mut self, op: &Op) -> Value {
        if let Op::Enqueue(element) = *op {
            self.elements.push_back(element);
            return Value::MISSING;
        }
        self.elements.pop_front().unwrap_or(Value::MISSING)
    }

    fn is_valid_step(&mut self, op: &Op, element: &Value) -> bool {
        let is_in_order = match *op {
            Op::Drain(drain, part) => self.drained.insert(drain, part) < Some(part),
            Op::Enqueue(_) | Op::Dequeue | Op::OpenDrain => true,
        };
        is_in_order && self.invoke(op) == *element
    }
}

impl Object for Queue {
    const FUNCTIONS: &'static [Function] = &[Function::Enqueue, Function::Dequeue, Function::Drain];

    fn calls(
        operation: &Operation<Done>,
        history: &ObjectHistory,
        _: &Values,
    ) -> Result<Vec<(Op, Value)>, String> {
        let done = &operation.action;
        match (done.function, &done.data) {
            (Function::Enqueue, Data::One(element)) => {
                Ok(vec![(Op::Enqueue(*element), Value::MISSING)])
            }
            (Function::Dequeue, Data::One(element)) => Ok(vec![(Op::Dequeue, *element)]),
            (Function::Dequeue, Data::Nil) => Ok(vec![(Op::Dequeue, Value::MISSING)]),
            // A drain ends when the queue is empty, so its last part finds no element.
            (Function::Drain, Data::Many(elements)) => {
                let elements = elements.iter().chain([&Value::MISSING]).zip(0..);
                let drain = operation.invoke.0;
                Ok(elements.map(|(element, part)| (Op::Drain(drain, part), *element)).collect())
            }
            // A drain with an unknown outcome may have removed any number of elements.
            (Function::Drain, Data::Nil) if operation.is_indeterminate() => {
                let enqueued = history
                    .operations
                    .iter()
                    .filter(|other| other.action.function == Function::Enqueue);
                Ok(vec![(Op::OpenDrain, Value::MISSING); enqueued.count()])
            }
            (Function::Drain, _) => Err(unexpected(done, "all elements")),
            _ => Err(unexpected(done, "an element")),
        }
    }

    fn decide(calls: &Calls<'_, Self>) -> Decision<Self> {
        let (elements, empty, open, found) = (vec![], vec![], vec![], vec![]);
        let mut search = Search { calls, elements, empty, open, found };
        search.pair();
        // Without a single dequeue for each element, only a loss is certain. It matters most.
        let unpaired = std::mem::take(&mut search.found);
        search.find_overtaken(!unpaired.is_empty());
        if unpaired.is_empty() {
            search.find_disorder();
        }
        search.found.extend(unpaired);
        if search.found.is_empty() {
            search.find_never_empty();
        }
        if !search.found.is_empty() {
            return Decision::Impossible(search.found);
        }
        match order::find(&calls.all) {
            Order::Legal(order) => Decision::Legal(Some(order)),
            Order::Impossible => {
                let prefix = impossible_prefix(calls);
                Decision::WithoutOrder { part: impossible_part(calls, prefix.clone()), prefix }
            }
            Order::Unknown => Decision::Open,
        }
    }

    /// The general search would try every order of elements that were enqueued concurrently, each
    /// with a copy of the queue.
    fn has_order(calls: &[CallOf<Self>]) -> Option<bool> {
        match order::find(calls) {
            Order::Legal(order) => check_order(Queue::default(), calls, &order).ok().map(|()| true),
            Order::Impossible => Some(false),
            Order::Unknown => None,
        }
    }

    fn order(calls: &[CallOf<Self>]) -> Option<Vec<u32>> {
        match order::find(calls) {
            Order::Legal(order) => Some(order),
            Order::Impossible | Order::Unknown => None,
        }
    }

    fn describe_state(&self, values: &Values) -> Option<String> {
        let elements = self.elements.iter().map(|&element| values.shown(element).to_string());
        Some(format!("[{}]", Vec::from_iter(elements).join(" ")))
    }

    fn describe(op: &Op, element: &Value, values: &Values) -> [String; 2] {
        match op {
            Op::Enqueue(element) => {
                [format!("enqueue {}", values.shown(*element)), String::from("ok")]
            }
            _ if *element == Value::MISSING => [op.function(), "empty"].map(String::from),
            _ => [String::from(op.function()), values.shown(*element).to_string()],
        }
    }
}

/// An element that was enqueued. Calls are identified by their indexes.
struct Element {
    value: Value,
    enqueue: usize,
    /// The `dequeue` that returned the element, or one with an unknown outcome that must have
    /// removed it.
    dequeue: Option<usize>,
    /// The latest moment at which the element can have been enqueued.
    from: u64,
    /// The earliest moment at which the element can have been dequeued. If it is after `from`, the
    /// element was certainly in the queue between the two.
    to: u64,
}

struct Search<'a> {
    calls: &'a Calls<'a, Queue>,
    elements: Vec<Element>,
    /// Calls that found the queue empty.
    empty: Vec<usize>,
    /// Calls of `dequeue` with an unknown outcome, ordered by invocation.
    open: Vec<usize>,
    found: Vec<Contradiction<Queue>>,
}

impl Search<'_> {
    /// Collects the elements that were enqueued once. Returns the index of each in `elements`, and
    /// `None` for each repeated one.
    fn collect_elements(&mut self) -> HashMap<Value, Option<usize>> {
        let mut places = HashMap::new();
        for (enqueue, call) in self.calls.all.iter().enumerate() {
            let Op::Enqueue(value) = call.op else { continue };
            let place = Some(self.elements.len());
            places.entry(value).and_modify(|place| *place = None).or_insert(place);
            let from = self.calls.end(enqueue);
            self.elements.push(Element { value, enqueue, dequeue: None, from, to: u64::MAX });
        }
        if places.len() < self.elements.len() {
            self.elements.retain(|element| places[&element.value].is_some());
            places.extend(self.elements.iter().map(|element| element.value).zip((0..).map(Some)));
        }
        places
    }

    /// Pairs the calls of each element, and applies rule 1.
    fn pair(&mut self) {
        let places = self.collect_elements();
        let is_dequeue = |(_, call): &(usize, &Call<Op, Value>)| !matches!(call.op, Op::Enqueue(_));
        for (at, call) in self.calls.all.iter().enumerate().filter(is_dequeue) {
            let Some((end, value)) = call.completed else {
                self.open.push(at);
                continue;
            };
            if value == Value::MISSING {
                self.empty.push(at);
                continue;
            }
            let (dequeue, name) = (self.name(at), self.calls.values.shown(value));
            let Some(&place) = places.get(&value) else {
                let was_refused = self.calls.failed.contains(&Op::Enqueue(value));
                let (cause, why) = if was_refused {
                    (Cause::AbortedRead, "the enqueue of which failed")
                } else {
                    (Cause::UnexpectedElement, "which was never enqueued")
                };
                self.add(cause, format!("{dequeue} returned {name}, {why}"), vec![at]);
                let added = self.found.last_mut().expect("it was added");
                added.failed_element = was_refused.then_some(value);
                continue;
            };
            let Some(place) = place else { continue };
            let element = &mut self.elements[place];
            let (enqueue, other) = (element.enqueue, element.dequeue.replace(at));
            element.from = element.from.min(end);
            element.to = call.invoked.max(self.calls.all[enqueue].invoked);
            if let Some(other) = other {
                let is_lost = self.calls.end(other) < call.invoked;
                let loss = if is_lost { "; its first removal completed, but was lost" } else { "" };
                let sentence = format!(
                    "{name} was dequeued twice, by processes {} and {}{loss}",
                    self.calls.who(other),
                    self.calls.values.who(call.process)
                );
                self.add(Cause::DuplicateElement, sentence, vec![enqueue, other, at]);
            } else if end < self.calls.all[enqueue].invoked {
                self.add(
                    Cause::ReadFromTheFuture,
                    format!("{dequeue} returned {name} before it was enqueued"),
                    vec![enqueue, at],
                );
            }
        }
    }

    /// Applies rule 2, and rule 3 where a single element proves the contradiction. `only_lost`:
    /// whether to leave out elements that were dequeued.
    fn find_overtaken(&mut self, only_lost: bool) {
        // Two moments, and the calls that prove this limit: elements that were enqueued before the
        // first moment must be dequeued before the second one.
        let mut limits: Vec<(u64, u64, Vec<usize>)> = Vec::new();
        for element in &self.elements {
            if let Some(at) = element.dequeue {
                let invoked = self.calls.all[element.enqueue].invoked;
                limits.push((invoked, self.calls.end(at), vec![element.enqueue, at]));
            }
        }
        limits.extend(
            self.empty.iter().map(|&at| (self.calls.all[at].invoked, self.calls.end(at), vec![at])),
        );
        limits.sort_unstable();
        // For each limit, the one that ends first among itself and those after it.
        let mut first: Vec<usize> = (0..limits.len()).collect();
        for place in (1..limits.len()).rev() {
            if limits[first[place]].1 < limits[first[place - 1]].1 {
                first[place - 1] = first[place];
            }
        }
        let mut missing = Vec::new();
        for (place, element) in self.elements.iter().enumerate() {
            let after = limits.partition_point(|(invoked, ..)| *invoked <= element.from);
            let Some(&limit) = first.get(after) else { continue };
            if limits[limit].1 < element.to && !(only_lost && element.dequeue.is_some()) {
                missing.push((element.dequeue.is_some(), limits[limit].1, place, limit));
            }
        }
        missing.sort_unstable();
        // Each `dequeue` with an unknown outcome may have removed one of them.
        let (mut removed, mut calls) = (0, Vec::new());
        for (was_dequeued, end, place, limit) in missing {
            let enqueue = self.elements[place].enqueue;
            calls.extend(limits[limit].2.iter().copied().chain([enqueue]));
            let before = self.open.partition_point(|&at| self.calls.all[at].invoked < end);
            if !was_dequeued && removed < before {
                let (dequeue, element) = (self.open[removed], &mut self.elements[place]);
                element.dequeue = Some(dequeue);
                element.to = self.calls.all[dequeue].invoked.max(self.calls.all[enqueue].invoked);
                removed += 1;
                continue;
            }
            let element = &self.elements[place];
            let (cause, sentence) = self.overtaken(element, &limits[limit].2);
            let mut evidence = vec![enqueue];
            if !was_dequeued && before > 0 && self.found.len() < VIOLATIONS_MAX {
                evidence.extend(calls.iter().chain(&self.open[..before]));
            }
            evidence.extend(limits[limit].2.iter().copied().chain(element.dequeue));
            let mut contradiction = self.calls.contradiction(cause, sentence, evidence);
            if cause == Cause::LostElement {
                contradiction.missed_write = Some(self.calls.all[enqueue].invoked);
            }
            self.found.push(contradiction);
        }
    }

    fn overtaken(&self, element: &Element, by: &[usize]) -> (Cause, String) {
        let shown = |value| self.calls.values.shown(value);
        let (name, last) = (shown(element.value), by[by.len() - 1]);
        let other = self.calls.all[last].completed.map_or(Value::MISSING, |(_, value)| value);
        let cause = match (element.dequeue, other) {
            (None, _) => Cause::LostElement,
            (Some(_), Value::MISSING) => Cause::FalselyEmpty,
            (Some(_), _) => Cause::OutOfOrder,
        };
        let sentence = match (element.dequeue, other) {
            (None, Value::MISSING) => format!(
                "lost element: {} found the queue empty, although {name} had been enqueued before and \
                 was never dequeued",
                self.name(last)
            ),
            (None, other) => format!(
                "lost element: {} returned {}, but no dequeue returned {name}, which had been enqueued \
                 before it",
                self.name(last),
                shown(other)
            ),
            (Some(_), Value::MISSING) => {
                format!("{} found the queue empty, although {name} was in it", self.name(last))
            }
            (Some(_), other) => format!(
                "out of order: {name} was enqueued before {}, but dequeued after it",
                shown(other)
            ),
        };
        (cause, sentence)
    }

    /// Applies rule 2 to the elements of one drain.
    fn find_disorder(&mut self) {
        let drained = |element: &Element| match self.calls.all[element.dequeue?].op {
            Op::Drain(drain, part) => Some((drain, part)),
            Op::Enqueue(_) | Op::Dequeue | Op::OpenDrain => None,
        };
        let invoked = |element: &Element| self.calls.all[element.enqueue].invoked;
        let mut elements: Vec<((u32, u32), &Element)> =
            self.elements.iter().filter_map(|element| Some((drained(element)?, element))).collect();
        elements.sort_by_key(|(part, _)| *part);
        let mut wrong = Vec::new();
        for drain in elements.chunk_by(|one, other| one.0.0 == other.0.0) {
            let mut latest = drain[0].1;
            for &(_, element) in drain {
                if element.from < invoked(latest) {
                    wrong.push((element, latest));
                } else if invoked(latest) < invoked(element) {
                    latest = element;
                }
            }
        }
        let contradictions = wrong.into_iter().map(|(element, other)| {
            let [one, two] = [element, other].map(|one| self.calls.values.shown(one.value));
            let sentence =
                format!("out of order: {one} was enqueued before {two}, but dequeued after it");
            let calls =
                [element, other].into_iter().flat_map(|one| [Some(one.enqueue), one.dequeue]);
            let last = element.dequeue;
            self.calls.contradiction(
                Cause::OutOfOrder,
                sentence,
                calls.chain([last]).flatten().collect(),
            )
        });
        let contradictions: Vec<_> = contradictions.collect();
        self.found.extend(contradictions);
    }

    /// Applies rule 3 where only several elements together prove the contradiction.
    fn find_never_empty(&mut self) {
        // Elements that no call returned may have been removed as soon as this was possible.
        let removed = self.open.first().map_or(u64::MAX, |&at| self.calls.all[at].invoked);
        let present = self.present(removed);
        for at in self.empty.clone() {
            let (moment, mut evidence) =
                self.first_empty(self.calls.all[at].invoked, self.calls.end(at), &present);
            if moment < self.calls.end(at) {
                continue;
            }
            let name = self.name(at);
            let sentence =
                format!("{name} found the queue empty, although there was always an element in it");
            evidence.extend(self.open.iter().chain([&at]));
            self.add(Cause::FalselyEmpty, sentence, evidence);
            if self.found.len() == VIOLATIONS_MAX {
                break;
            }
        }
    }

    /// Returns the times in which elements were certainly in the queue: start, end, and the index
    /// of the element. They are ordered by start. If an earlier time ends later, its end and its
    /// element replace those of the later one.
    /// `removed`: the end for elements that no call returned.
    fn present(&self, removed: u64) -> Vec<(u64, u64, usize)> {
        let times = self.elements.iter().enumerate().map(|(place, element)| {
            let was_returned =
                element.dequeue.is_some_and(|at| self.calls.all[at].completed.is_some());
            let to = if was_returned { element.to } else { removed.min(element.to) };
            (element.from, to, place)
        });
        let mut present: Vec<(u64, u64, usize)> = times.filter(|(from, to, _)| from < to).collect();
        present.sort_unstable();
        for place in 1..present.len() {
            let ((_, to, element), one) = (present[place - 1], &mut present[place]);
            if to > one.1 {
                (one.1, one.2) = (to, element);
            }
        }
        present
    }

    /// Returns the first moment from `now` on at which the queue may be empty, and the calls which
    /// show that it was not empty before. The moment is `end` or later if there is none before
    /// `end`.
    /// `present`: from [`Self::present`].
    fn first_empty(
        &self,
        mut now: u64,
        end: u64,
        present: &[(u64, u64, usize)],
    ) -> (u64, Vec<usize>) {
        let mut evidence = Vec::new();
        while now < end {
            let next = present.partition_point(|(from, ..)| *from <= now);
            match next.checked_sub(1).map(|place| present[place]) {
                Some((_, to, place)) if to > now => {
                    let Element { enqueue, dequeue, .. } = self.elements[place];
                    evidence.extend([enqueue].into_iter().chain(dequeue));
                    now = to;
                }
                _ => break,
            }
        }
        (now, evidence)
    }

    fn add(&mut self, cause: Cause, sentence: String, calls: Vec<usize>) {
        self.found.push(self.calls.contradiction(cause, sentence, calls));
    }

    /// Names the call at the index `at` in a sentence.
    fn name(&self, at: usize) -> String {
        self.calls.name(at, self.calls.all[at].op.function())
    }
}

/// Removes calls from `part`, which has no legal order, so that it still has none.
fn impossible_part(calls: &Calls<'_, Queue>, mut part: Vec<CallOf<Queue>>) -> Vec<CallOf<Queue>> {
    /// Number of calls to search in all attempts together, unless the history is very long.
    const EFFORT_MAX: usize = 2_000_000;
    // An order of all calls is also legal for the calls of some elements alone. Calls of `dequeue`
    // with an unknown outcome stay, because they may have removed any element.
    let element = |call: &CallOf<Queue>| match call.op {
        Op::Enqueue(element) => Some(element),
        Op::Dequeue | Op::Drain(..) | Op::OpenDrain => call.completed.map(|(_, element)| element),
    };
    let elements: BTreeSet<Value> = part.iter().filter_map(element).collect();
    let mut effort = EFFORT_MAX.max(16 * part.len());
    // This ends with an error once the effort or the time is spent. Then the smallest part so far is used.
    let _ = smallest(Vec::from_iter(elements), &mut |fewer| {
        effort = effort.checked_sub(part.len()).ok_or(())?;
        if calls.is_late() {
            return Err(());
        }
        let is_kept = |call: &&_| element(call).is_none_or(|one| fewer.binary_search(&one).is_ok());
        let smaller: Vec<_> = part.iter().filter(is_kept).cloned().collect();
        let is_impossible = matches!(order::find(&smaller), Order::Impossible);
        if is_impossible {
            part = smaller;
        }
        Ok::<bool, ()>(is_impossible)
    });

    // At most one of them removes each element, and the earliest can replace any other.
    let enqueues = part.iter().filter(|call| matches!(call.op, Op::Enqueue(_))).count();
    let mut open = 0;
    part.retain(|call| {
        open += usize::from(element(call).is_none());
        element(call).is_some() || open <= enqueues
    });
    part
}
