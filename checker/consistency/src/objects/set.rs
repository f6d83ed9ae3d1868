//! A set: elements are added, and a read returns all of them.
//!
//! Four rules are exact together. For `Set<false>`, whose reads may collect the elements one after
//! the other, the first two are exact.
//!
//! 1. A read returns only elements that were added before it completed.
//! 2. A read returns every element that was added, or that another read returned, before the read
//!    was invoked.
//! 3. Of two reads, one returns every element that the other returns.
//! 4. If an element was added before the add of another one was invoked, a read that returns the
//!    second element returns the first one, too.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::causes::Cause;
use super::rules::{CallOf, Calls, Contradiction, Decision, Object, VIOLATIONS_MAX, unexpected};
use crate::history::objects::{Data, Done, Function, ObjectHistory};
use crate::history::{Operation, Value, Values};
use crate::specification::SequentialSpec;
use hashbrown::{HashMap, HashSet};

#[derive(Clone, Default, PartialEq, Hash, Debug)]
pub(super) struct Set<const IS_ATOMIC: bool>(BTreeSet<Value>);

#[derive(Clone, PartialEq, Hash, Debug)]
pub(super) enum Op {
    Add(Value),
    Read,
}

impl<const IS_ATOMIC: bool> SequentialSpec for Set<IS_ATOMIC> {
    type Op = Op;
    /// The elements that a read returned, sorted.
    type Ret = Vec<Value>;

    fn invoke(&mut self, op: &Op) -> Vec<Value> {
        match *op {
            Op::Read => return self.0.iter().copied().collect(),
            Op::Add(element) => self.0.insert(element),
        };
        Vec::new()
    }
}

impl<const IS_ATOMIC: bool> Object for Set<IS_ATOMIC> {
    const FUNCTIONS: &'static [Function] = &[Function::Add, Function::Read];

    fn calls(
        operation: &Operation<Done>,
        _: &ObjectHistory,
        _: &Values,
    ) -> Result<Vec<(Op, Vec<Value>)>, String> {
        let done = &operation.action;
        match (done.function, &done.data) {
            (Function::Add, Data::One(element)) => Ok(vec![(Op::Add(*element), Vec::new())]),
            (Function::Add, _) => Err(unexpected(done, "an element")),
            (Function::Read, Data::Many(elements)) => {
                let mut elements = elements.clone();
                elements.sort_unstable();
                Ok(vec![(Op::Read, elements)])
            }
            // A missing set has no elements.
            (Function::Read, Data::Nil) => Ok(vec![(Op::Read, Vec::new())]),
            _ => Err(unexpected(done, "all elements")),
        }
    }

    fn decide(calls: &Calls<'_, Self>) -> Decision<Self> {
        let mut found = Search::new(calls);
        found.find_impossible();
        found.find_missing();
        if IS_ATOMIC && found.contradictions.is_empty() {
            found.find_disagreements();
        }
        match found.contradictions.is_empty() {
            true => Decision::Legal(IS_ATOMIC.then(|| found.order())),
            false => Decision::Impossible(found.contradictions),
        }
    }

    fn describe(op: &Op, elements: &Vec<Value>, values: &Values) -> [String; 2] {
        match op {
            Op::Add(element) => [format!("add {}", values.shown(*element)), String::from("ok")],
            Op::Read => {
                // A counterexample has only the elements that matter.
                let elements = elements.iter().map(|one| format!("{} ", values.shown(*one)));
                [String::from("read"), format!("[{}…]", elements.collect::<String>())]
            }
        }
    }

    fn describe_lack(call: &CallOf<Self>, all: &[CallOf<Self>], values: &Values) -> String {
        let (Op::Read, Some((_, elements))) = (&call.op, &call.completed) else {
            return String::new();
        };
        let lacked = all.iter().find_map(|other| match other.op {
            Op::Add(element) if !elements.contains(&element) => Some(element),
            _ => None,
        });
        lacked.map_or(String::new(), |element| format!(" without {}", values.shown(element)))
    }
}

/// An element of the set. Calls are identified by their indexes.
struct Element {
    /// The add that was invoked first.
    add: usize,
    /// The first completion among the adds of this element and the reads that return it, with the
    /// index of its call.
    known: (u64, usize),
    /// The latest read that returned the element, as an index in [`Search::reads`].
    seen: Option<usize>,
    /// A read that should have returned the element, but did not, although a later one did. Also an
    /// index in [`Search::reads`].
    gap: Option<usize>,
    /// The size of the largest read without this element; [`UNREAD`] if no read returned the
    /// element.
    before: usize,
}

const UNREAD: usize = usize::MAX;

struct Search<'a, const IS_ATOMIC: bool> {
    calls: &'a Calls<'a, Set<IS_ATOMIC>>,
    /// Completed reads, ordered by invocation, with the index of the call and the elements.
    reads: Vec<(usize, &'a [Value])>,
    elements: HashMap<Value, Element>,
    contradictions: Vec<Contradiction<Set<IS_ATOMIC>>>,
}

impl<'a, const IS_ATOMIC: bool> Search<'a, IS_ATOMIC> {
    fn new(calls: &'a Calls<'a, Set<IS_ATOMIC>>) -> Self {
        let (mut reads, mut elements) = (Vec::new(), HashMap::<Value, Element>::new());
        for (at, call) in calls.all.iter().enumerate() {
            match call.op {
                Op::Read => {
                    let completed = call.completed.as_ref();
                    reads.extend(completed.map(|(_, elements)| (at, &elements[..])));
                }
                Op::Add(element) => {
                    let (known, before) = ((calls.end(at), at), UNREAD);
                    let new = Element { add: at, known, seen: None, gap: None, before };
                    let element = elements.entry(element).or_insert(new);
                    element.known = element.known.min(known);
                }
            }
        }
        Search { calls, reads, elements, contradictions: Vec::new() }
    }

    /// Applies rule 1, and finds elements that a read returned twice.
    fn find_impossible(&mut self) {
        for (place, &(at, elements)) in self.reads.clone().iter().enumerate() {
            let end = self.calls.end(at);
            for value in elements {
                let name = self.calls.values.shown(*value);
                let Some(element) = self.elements.get_mut(value) else {
                    let was_refused = self.calls.failed.contains(&Op::Add(*value));
                    let (cause, why) = if was_refused {
                        (Cause::AbortedRead, "the add of which failed")
                    } else {
                        (Cause::UnexpectedElement, "which was never added")
                    };
                    let sentence = format!("{} returned {name}, {why}", self.name(at));
                    self.add(cause, sentence, &[*value], &[at]);
                    let added = self.contradictions.last_mut().expect("it was added");
                    added.failed_element = was_refused.then_some(*value);
                    continue;
                };
                if element.seen.replace(place) == Some(place) {
                    let sentence = format!("{} returned {name} twice", self.name(at));
                    self.add(Cause::DuplicateElement, sentence, &[*value], &[at]);
                    continue;
                }
                element.known = element.known.min((end, at));
                let add = element.add;
                if end < self.calls.all[add].invoked {
                    let sentence = format!("{} returned {name} before it was added", self.name(at));
                    self.add(Cause::ReadFromTheFuture, sentence, &[*value], &[add, at]);
                }
            }
        }
    }

    /// Applies rule 2.
    fn find_missing(&mut self) {
        let invoked = |place: usize| self.calls.all[self.reads[place].0].invoked;
        self.elements.values_mut().for_each(|element| element.seen = None);
        for (place, (_, elements)) in self.reads.iter().enumerate() {
            for value in *elements {
                let Some(element) = self.elements.get_mut(value) else { continue };
                let is_missed = place > 0
                    && element.seen.is_none_or(|seen| seen + 1 < place)
                    && invoked(place - 1) > element.known.0;
                if is_missed {
                    element.gap = Some(place - 1);
                }
                element.seen = Some(place);
            }
        }
        let Some(last) = self.reads.len().checked_sub(1) else { return };
        let mut missing = Vec::new();
        for (value, element) in &self.elements {
            let acknowledged =
                Reverse(self.calls.all[element.add].completed.as_ref().map(|(end, _)| *end));
            if element.seen != Some(last) && invoked(last) > element.known.0 {
                let first_due = self
                    .reads
                    .partition_point(|&(at, _)| self.calls.all[at].invoked <= element.known.0);
                let first_lacking = first_due.max(element.seen.map_or(0, |seen| seen + 1));
                missing.push((false, first_lacking, acknowledged, *value));
            } else if let Some(gap) = element.gap {
                missing.push((true, gap, acknowledged, *value));
            }
        }
        // Lost elements come first: those of the earliest read, and of these the last acknowledged one.
        missing.sort_unstable();
        for (is_back, place, _, value) in missing {
            let Element { add, known: (_, known), .. } = self.elements[&value];
            let (read, name) = (self.reads[place].0, self.calls.values.shown(value));
            let (was, calls) = match self.calls.all[known].op {
                Op::Read => ("read", vec![add, known, read]),
                Op::Add(_) => ("added", vec![known, read]),
            };
            let (cause, rest) = if is_back {
                (Cause::StaleRead, "; a later read did")
            } else {
                (Cause::LostElement, "")
            };
            let sentence = format!(
                "{cause}: {} did not return {name}, which had been {was} before it was invoked{rest}",
                self.name(read)
            );
            self.add(cause, sentence, &[value], &calls);
            let added = self.contradictions.last_mut().expect("it was just added");
            added.missed_write = Some(self.calls.all[calls[0]].invoked);
        }
    }

    /// Returns an order that is legal if all rules hold: elements are added directly before the
    /// smallest read that returns them.
    fn order(&self) -> Vec<u32> {
        let all = &self.calls.all;
        let mut ended: Vec<(u64, usize)> =
            (0..all.len()).map(|at| (self.calls.end(at), at)).collect();
        ended.sort_unstable();
        let mut ended = ended.into_iter().peekable();
        // Reads by their size; after those of equal size, the adds of the elements that they lack.
        let mut places: Vec<(usize, bool)> = Vec::with_capacity(all.len());
        let mut latest = (0, false);
        for call in all {
            while let Some((_, other)) = ended.next_if(|(end, _)| *end < call.invoked) {
                latest = latest.max(places[other]);
            }
            places.push(match (&call.op, &call.completed) {
                (Op::Read, Some((_, elements))) => (elements.len(), false),
                // If an element is added again, the second add may have to come later than the
                // first.
                (Op::Add(element), _) => latest.max((self.elements[element].before, true)),
                (Op::Read, None) => (UNREAD, true),
            });
        }
        let is_needed = |at: &u32| {
            let call = &all[*at as usize];
            call.completed.is_some() || places[*at as usize].0 != UNREAD
        };
        let mut order: Vec<u32> = (0..all.len() as u32).filter(is_needed).collect();
        order.sort_by_key(|&at| places[at as usize]);
        order
    }

    /// Applies rules 3 and 4. Rules 1 and 2 must hold.
    fn find_disagreements(&mut self) {
        let mut reads = self.reads.clone();
        reads.sort_by_key(|(_, elements)| elements.len());
        let mut before: (usize, &[Value]) = (usize::MAX, &[]);
        for &(at, elements) in &reads {
            let mut common = 0;
            for value in elements {
                let element = self.elements.get_mut(value).expect("rule 1 holds");
                match element.before {
                    UNREAD => element.before = before.1.len(),
                    _ => common += 1,
                }
            }
            if common < before.1.len() {
                return self.add_disagreement(before, (at, elements));
            }
            before = (at, elements);
        }
        self.find_overtaken(&reads);
    }

    /// Adds a contradiction between two reads: each returned an element that the other did not
    /// return.
    fn add_disagreement(&mut self, one: (usize, &[Value]), other: (usize, &[Value])) {
        let missed = |(_, from): (usize, &[Value]), (_, by): (usize, &[Value])| {
            let by: HashSet<&Value> = by.iter().collect();
            *from.iter().find(|value| !by.contains(value)).expect("neither has all of the other")
        };
        let (first, second) = (missed(one, other), missed(other, one));
        let shown = |value| self.calls.values.shown(value);
        let sentence = format!(
            "the reads disagree on which element was added first: {} returned {} without {}, and {} \
             returned {} without {}",
            self.name(one.0),
            shown(first),
            shown(second),
            self.name(other.0),
            shown(second),
            shown(first),
        );
        let adds = [self.elements[&first].add, self.elements[&second].add];
        self.add(
            Cause::DisagreeingReads,
            sentence,
            &[first, second],
            &[adds[0], adds[1], one.0, other.0],
        );
    }

    /// Applies rule 4. `reads`: sorted by the number of elements.
    fn find_overtaken(&mut self, reads: &[(usize, &[Value])]) {
        let mut adds: Vec<(u64, usize, Value)> = Vec::new();
        for (at, call) in self.calls.all.iter().enumerate() {
            if let (Op::Add(value), Some((end, _))) = (&call.op, &call.completed) {
                adds.push((*end, at, *value));
            }
        }
        adds.sort_unstable();
        let mut later: Vec<(u64, Value)> = Vec::new();
        for (value, element) in self.elements.iter().filter(|(_, one)| one.before != UNREAD) {
            later.push((self.calls.all[element.add].invoked, *value));
        }
        later.sort_unstable();
        let mut adds = adds.into_iter().peekable();
        // Of the adds that completed so far, the one whose element the most reads lack.
        let mut latest: Option<(usize, usize, Value)> = None;
        for (invoked, value) in later {
            while let Some((_, at, value)) = adds.next_if(|(end, ..)| *end < invoked) {
                latest = latest.max(Some((self.elements[&value].before, at, value)));
            }
            let element = &self.elements[&value];
            let Some((_, add, missed)) = latest.filter(|(before, ..)| *before > element.before)
            else {
                continue;
            };
            let read = reads.partition_point(|(_, elements)| elements.len() <= element.before);
            let (read, _) = reads[read];
            let (name, missed_name) =
                (self.calls.values.shown(value), self.calls.values.shown(missed));
            let sentence = format!(
                "{} returned {name} without {missed_name}, which had been added before the add of \
                 {name} was invoked",
                self.name(read)
            );
            return self.add(
                Cause::OutOfOrder,
                sentence,
                &[value, missed],
                &[add, element.add, read],
            );
        }
    }

    /// Adds a contradiction between `calls`. Only `elements` matter in their results.
    fn add(&mut self, cause: Cause, sentence: String, elements: &[Value], calls: &[usize]) {
        let is_listed = self.contradictions.len() < VIOLATIONS_MAX;
        let mut calls = self.calls.at(if is_listed { calls.to_vec() } else { Vec::new() });
        for (_, returned) in calls.iter_mut().filter_map(|call| call.completed.as_mut()) {
            returned.retain(|value| elements.contains(value));
        }
        self.contradictions.push(Contradiction::new(cause, sentence, calls));
    }

    /// Names the read at the index `at` in a sentence.
    fn name(&self, at: usize) -> String {
        self.calls.name(at, "read")
    }
}
