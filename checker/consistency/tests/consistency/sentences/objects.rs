//! The claims about sets, queues, counters and locks, as far as a rule names the violation.

use fastrand::Rng;
use quorate_consistency::history::{self, Keyed, Pairing, Rank};
use quorate_consistency::linearizability::Bounds;
use quorate_consistency::objects::{self, Cause, Kind, Violation};

use super::{Claims, Step, assert_true_claims, has_order};

#[test]
fn explanations_of_sets_are_true_of_the_whole_history() {
    assert_true_claims(8_000, |random| check(Kind::Set, random));
}

#[test]
fn explanations_of_queues_are_true_of_the_whole_history() {
    assert_true_claims(8_000, |random| check(Kind::Queue, random));
}

#[test]
fn explanations_of_counters_are_true_of_the_whole_history() {
    assert_true_claims(8_000, |random| check(Kind::Counter, random));
}

#[test]
fn explanations_of_locks_are_true_of_the_whole_history() {
    assert_true_claims(8_000, |random| check(Kind::Mutex, random));
}

/// A function with its argument or its result.
#[derive(Clone, PartialEq, Debug)]
enum Action {
    Insert(i64),
    Elements(Vec<i64>),
    Enqueue(i64),
    Dequeue(Option<i64>),
    /// A dequeue with an unknown outcome.
    Remove,
    Add(i64),
    Sum(i64),
    Acquire,
    Release,
}

/// The elements, the adds, or one element for a lock that is held.
type State = Vec<i64>;

#[derive(Clone, Debug)]
struct Call {
    process: usize,
    invoke: Rank,
    complete: Rank,
    has_failed: bool,
    action: Action,
}

fn check(kind: Kind, random: &mut Rng) -> Claims {
    let calls = draw(kind, random);
    let pairing = Pairing { keyed: Keyed::No, ..Pairing::default() };
    let history = history::read(text(&calls).as_bytes(), None, &pairing);
    let history = history.expect("it is a history");
    let object = &history.objects[0];
    let bounds = Bounds::default();
    let verdict = objects::check(kind, object, &history.values, &bounds);
    let verdict = verdict.expect("the calls fit").expect("its proof is right");

    let mut claims = Claims::default();
    for found in verdict.violations().iter().filter(|found| found.cause != Cause::NoOrder) {
        let case = Case { kind, calls: &calls, found };
        let all = [
            ("no omitted operation explains it", !case.is_possible()),
            ("the accused operation has a result", case.accused().complete != Rank::NEVER),
            ("its cause applies", case.has_its_cause()),
        ];
        claims.violations += 1;
        for (claim, holds) in all {
            if !holds {
                claims.wrong.insert(format!("{}: {claim}", found.cause), case.describe());
            }
        }
    }
    claims
}

/// Draws calls that take effect at their invocation. Some of them act on a wrong state.
fn draw(kind: Kind, random: &mut Rng) -> Vec<Call> {
    let count = random.usize(3..11);
    let numbers = match kind {
        Kind::Counter => [&[1][..], &[2], &[1, 2, 5], &[-2, -1, 1, 3]][random.usize(..4)],
        _ => [&[1, 2, 3][..], &[1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12]][random.usize(..2)],
    };
    let mut states = vec![State::new()];
    let mut calls: Vec<Call> = Vec::new();
    let mut open: Vec<usize> = Vec::new();
    let mut rank = 0;
    while calls.len() < count || !open.is_empty() {
        rank += 1;
        if calls.len() == count || !open.is_empty() && random.u8(..5) < 3 {
            let call = &mut calls[open.swap_remove(random.usize(..open.len()))];
            call.complete = Rank(rank - 1);
            continue;
        }

        let mut state = states[states.len() - 1].clone();
        match random.u8(..12) {
            0 | 1 => state.clone_from(&states[random.usize(..states.len())]),
            2 => state.insert(random.usize(..=state.len()), numbers[random.usize(..numbers.len())]),
            3 if !state.is_empty() => _ = state.remove(random.usize(..state.len())),
            _ => {}
        }
        let number = numbers[random.usize(..numbers.len())];
        let mut action = draw_action(kind, &state, number, random);
        let has_failed = random.u8(..12) == 0;
        if !has_failed {
            apply(&mut state, &action);
            states.push(state);
        }
        if has_failed || random.u8(..6) > 0 {
            open.push(calls.len());
        } else if let Action::Dequeue(_) = action {
            action = Action::Remove;
        }

        // Usually the holder of a lock releases it.
        let holder = calls.iter().rfind(|call| call.action == Action::Acquire).filter(|holder| {
            let is_idle = calls.iter().filter(|call| call.process == holder.process).count() == 1;
            action == Action::Release && is_idle && holder.complete != Rank::NEVER
        });
        let process = holder.map_or(calls.len(), |holder| holder.process);
        let invoke = Rank(rank - 1);
        calls.push(Call { process, invoke, complete: Rank::NEVER, has_failed, action });
    }
    calls
}

fn draw_action(kind: Kind, state: &State, number: i64, random: &mut Rng) -> Action {
    match kind {
        Kind::Set if random.bool() => Action::Insert(number),
        Kind::Set => Action::Elements(state.clone()),
        Kind::Queue if random.bool() => Action::Enqueue(number),
        Kind::Queue => Action::Dequeue(state.first().copied()),
        Kind::Counter if random.bool() => Action::Add(number),
        Kind::Counter => Action::Sum(state.iter().sum()),
        _ if state.is_empty() => Action::Acquire,
        _ => Action::Release,
    }
}

/// Returns whether the recorded result is right.
fn apply(state: &mut State, action: &Action) -> bool {
    match action {
        Action::Insert(element) if state.contains(element) => {}
        Action::Insert(number) | Action::Add(number) => {
            state.push(*number);
            state.sort_unstable();
        }
        Action::Elements(elements) => {
            return elements.len() == state.len() && state.iter().all(|one| elements.contains(one));
        }
        Action::Enqueue(element) => state.push(*element),
        Action::Dequeue(element) => return state.drain(..state.len().min(1)).next() == *element,
        Action::Remove => _ = state.drain(..state.len().min(1)),
        Action::Sum(sum) => return state.iter().sum::<i64>() == *sum,
        Action::Acquire => return std::mem::replace(state, vec![0]).is_empty(),
        Action::Release => return !std::mem::take(state).is_empty(),
    }
    true
}

fn text(calls: &[Call]) -> String {
    let mut events = Vec::new();
    for call in calls {
        let nil = || String::from("nil");
        let (function, argument, result) = match &call.action {
            Action::Insert(number) | Action::Add(number) => ("add", number.to_string(), nil()),
            Action::Elements(elements) => ("read", nil(), format!("{elements:?}")),
            Action::Enqueue(element) => ("enqueue", element.to_string(), nil()),
            Action::Dequeue(Some(element)) => ("dequeue", nil(), element.to_string()),
            Action::Dequeue(None) | Action::Remove => ("dequeue", nil(), nil()),
            Action::Sum(sum) => ("read", nil(), sum.to_string()),
            Action::Acquire => ("acquire", nil(), nil()),
            Action::Release => ("release", nil(), nil()),
        };
        let event = |kind: &str, value: String| {
            format!("{{:process {} :type :{kind} :f :{function} :value {value}}}\n", call.process)
        };
        events.push((call.invoke, event("invoke", argument)));
        if call.complete != Rank::NEVER {
            events
                .push((call.complete, event(if call.has_failed { "fail" } else { "ok" }, result)));
        }
    }
    events.sort_unstable();
    events.into_iter().map(|(_, event)| event).collect()
}

struct Case<'a> {
    kind: Kind,
    calls: &'a [Call],
    found: &'a Violation,
}

impl Case<'_> {
    /// Whether the listed calls have a legal order if any of the omitted changes take effect. A
    /// release needs its acquire, so the completed calls of a lock all take effect.
    fn is_possible(&self) -> bool {
        let mut steps = Vec::new();
        for call in self.happened() {
            let is_listed = self.listed().any(|listed| listed.invoke == call.invoke);
            let is_optional = !is_listed && self.kind != Kind::Mutex;
            let Call { invoke, complete, .. } = *call;
            steps.push(Step { invoke, complete, is_optional, action: call.action.clone() });
        }
        has_order(State::new(), &steps, apply)
    }

    fn has_its_cause(&self) -> bool {
        let accused = self.accused();
        let returned = accused.returned();
        let insertions = |element| self.happened().filter(move |call| call.inserts(element));
        let is_unknown = |element: &i64| insertions(*element).next().is_none();
        let has_failed =
            |element| self.calls.iter().any(|call| call.has_failed && call.inserts(element));
        match self.found.cause {
            Cause::UnexpectedElement => returned.iter().any(is_unknown),
            Cause::AbortedRead => returned.iter().any(|one| is_unknown(one) && has_failed(*one)),
            Cause::ReadFromTheFuture => returned.iter().any(|&element| {
                self.listed().any(|call| call.inserts(element))
                    && insertions(element).all(|call| accused.complete < call.invoke)
            }),
            Cause::DuplicateElement if self.kind == Kind::Set => {
                (1..returned.len()).any(|at| returned[..at].contains(&returned[at]))
            }
            Cause::DuplicateElement => {
                self.readers(returned[0]).count() > insertions(returned[0]).count()
            }
            Cause::LostElement | Cause::StaleRead => self.is_element_missed(),
            Cause::FalselyEmpty => self.listed().any(|call| call.action == Action::Dequeue(None)),
            Cause::OutOfOrder => self.is_overtaken(),
            Cause::DisagreeingReads => self.listed().any(|other| {
                let elements = other.returned();
                elements.iter().any(|element| !returned.contains(element))
                    && returned.iter().any(|element| !elements.contains(element))
            }),
            Cause::WentBack => self.listed().any(|other| match (&other.action, &accused.action) {
                (Action::Sum(first), Action::Sum(second)) => {
                    other.complete < accused.invoke && second < first
                }
                _ => false,
            }),
            Cause::LostAdds | Cause::InventedAdds | Cause::ImpossibleSum => {
                matches!(accused.action, Action::Sum(_))
            }
            Cause::TwoHolders => self.is_surplus(&Action::Acquire, &Action::Release),
            Cause::ReleaseOfFreeLock => self.is_surplus(&Action::Release, &Action::Acquire),
            _ => false,
        }
    }

    /// Whether the accused call lacks an element that was there. Only a stale read is followed by
    /// a call that returns it.
    fn is_element_missed(&self) -> bool {
        let accused = self.accused();
        let write = self.call_at(self.found.missed_write.expect("it names the write"));
        let (Action::Insert(element) | Action::Enqueue(element)) = write.action else {
            return false;
        };
        if self.kind == Kind::Queue {
            let overtaking = accused.returned().pop();
            let enqueue =
                self.happened().find(|call| overtaking.is_some_and(|one| call.inserts(one)));
            return write.complete < enqueue.unwrap_or(accused).invoke
                && self.readers(element).next().is_none();
        }
        let mut signs = self.readers(element).chain([write]);
        let is_back = self.readers(element).any(|read| read.invoke >= accused.invoke);
        signs.any(|sign| sign.complete < accused.invoke)
            && !accused.returned().contains(&element)
            && is_back == (self.found.cause == Cause::StaleRead)
    }

    /// Whether a listed element was there before all insertions of another one, which a call
    /// returned earlier.
    fn is_overtaken(&self) -> bool {
        let elements = Vec::from_iter(self.listed().flat_map(Call::returned));
        self.listed().any(|first| {
            let (Action::Insert(early) | Action::Enqueue(early)) = first.action else {
                return false;
            };
            let known =
                self.readers(early).fold(first.complete, |end, read| end.min(read.complete));
            elements.iter().any(|&late| {
                self.happened().filter(|call| call.inserts(late)).all(|call| known < call.invoke)
            })
        })
    }

    /// Whether the accused call is the first that fits nowhere, or has too few calls of `other` before it.
    fn is_surplus(&self, own: &Action, other: &Action) -> bool {
        let accused = self.accused();
        let end = accused.complete;
        let completed = self.happened().filter(|call| call.action == *own && call.complete <= end);
        let invoked = self.happened().filter(|call| call.action == *other && call.invoke < end);
        let is_first = self.has_order_before(end) && !self.has_order_before(Rank(end.0 + 1));
        accused.action == *own && (is_first || completed.count() > invoked.count() + 1)
    }

    fn has_order_before(&self, end: Rank) -> bool {
        let steps = self.happened().filter(|call| call.invoke < end).map(|call| {
            let complete = if call.complete < end { call.complete } else { Rank::NEVER };
            Step { invoke: call.invoke, complete, is_optional: false, action: call.action.clone() }
        });
        has_order(State::new(), &Vec::from_iter(steps), apply)
    }

    fn readers(&self, element: i64) -> impl Iterator<Item = &Call> {
        self.happened().filter(move |call| call.returned().contains(&element))
    }

    fn happened(&self) -> impl Iterator<Item = &Call> {
        self.calls.iter().filter(|call| !call.has_failed)
    }

    fn listed(&self) -> impl Iterator<Item = &Call> {
        self.found.operations.iter().map(|row| self.call_at(row.invoke))
    }

    fn accused(&self) -> &Call {
        self.listed().nth(self.found.offending).expect("it is listed")
    }

    fn call_at(&self, invoke: Rank) -> &Call {
        self.calls.iter().find(|call| call.invoke == invoke).expect("it is in the history")
    }

    fn describe(&self) -> String {
        let listed = Vec::from_iter(self.listed().map(|call| call.invoke.0));
        let calls = Vec::from_iter(self.calls.iter().map(|call| format!("{call:?}")));
        let sentence = &self.found.sentence;
        let accused = self.accused().invoke;
        format!("{sentence}\nlisted: {listed:?}, accused: {accused}\n{}", calls.join("\n"))
    }
}

impl Call {
    fn inserts(&self, element: i64) -> bool {
        self.action == Action::Insert(element) || self.action == Action::Enqueue(element)
    }

    fn returned(&self) -> Vec<i64> {
        match &self.action {
            _ if self.complete == Rank::NEVER => Vec::new(),
            Action::Elements(elements) => elements.clone(),
            Action::Dequeue(element) => Vec::from_iter(*element),
            _ => Vec::new(),
        }
    }
}
