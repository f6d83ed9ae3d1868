//! Sets, queues and other objects against their definition: small random histories, and all orders of
//! their operations.
//!
//! `SEED=` repeats a run; `HISTORIES=20000` sets the number of histories for each object.

use std::collections::{BTreeSet, VecDeque};
use std::fmt::Debug;

use fastrand::Rng;
use quorate_consistency::history::{self, Pairing};
use quorate_consistency::linearizability::Bounds;
use quorate_consistency::object::{self, Comparable, Specification};
use quorate_consistency::objects::{Kind, Verdict, check};
use stateright::semantics::{ConsistencyTester, LinearizabilityTester, SequentialSpec};

use crate::random;

/// An object, and how its operations are drawn and recorded.
trait Sample: SequentialSpec<Op: Comparable, Ret: Comparable> + Clone {
    /// The next operation of a process, which is the `index`th of all. `last`: its operation before.
    fn draw(index: u8, last: Option<&Self::Op>, random: &mut Rng) -> Self::Op;

    /// Whether this result means that nothing happened.
    fn is_refused(_: &Self::Ret) -> bool {
        false
    }

    /// Changes a result.
    fn damage(op: &Self::Op, ret: &mut Self::Ret, random: &mut Rng);

    /// The name of the function, the value of its invocation and that of its completion.
    fn json(op: &Self::Op, ret: &Self::Ret) -> [String; 3];
}

#[derive(Clone, Copy, PartialEq, Debug)]
enum Outcome {
    Ok,
    Fail,
    Info,
}

/// An operation between two moments. No two events are at the same time.
#[derive(Clone, Debug)]
struct Call<S: SequentialSpec> {
    process: usize,
    op: S::Op,
    ret: S::Ret,
    outcome: Outcome,
    invoked: usize,
    completed: usize,
}

/// A history of some processes that really happened; afterwards, some results may be changed.
fn draw<S: Sample>(mut object: S, processes: usize, random: &mut Rng) -> Vec<Call<S>> {
    let (count, length) = (random.usize(2..8), random.usize(1..40));
    let mut calls: Vec<Call<S>> = Vec::new();
    for moment in 1..=count {
        // Each call takes effect at a moment of its own.
        let (now, process) = (1_000 * moment + 40_000, random.usize(..processes));
        let last = calls.iter().rfind(|call| call.process == process);
        let free = last.map_or(0, |last| last.completed);
        if free >= now || last.is_some_and(|last| last.outcome == Outcome::Info) {
            continue;
        }
        let op = S::draw(moment as u8, last.map(|last| &last.op), random);
        let outcome = match random.u8(..12) {
            0 => Outcome::Fail,
            1 | 2 => Outcome::Info,
            _ if S::is_refused(&object.clone().invoke(&op)) && random.u8(..3) > 0 => Outcome::Fail,
            _ => Outcome::Ok,
        };
        let has_effect = outcome == Outcome::Ok || (outcome == Outcome::Info && random.bool());
        let ret = if has_effect { object.invoke(&op) } else { object.clone().invoke(&op) };
        // Modulo 40, completions are from 1 to 7, and invocations from 33 to 39 or from 11 to 17.
        let mut other = || 40 * random.usize(..25 * length) + moment;
        let (invoked, completed) = ((now - other()).max(free + 10), now + other());
        calls.push(Call { process, op, ret, outcome, invoked, completed });
    }
    for _ in 0..random.usize(..3) {
        let at = random.usize(..calls.len());
        let Call { op, ret, .. } = &mut calls[at];
        S::damage(op, ret, random);
    }
    calls
}

fn json<S: Sample>(calls: &[Call<S>]) -> String {
    let mut events: Vec<(usize, String)> = Vec::new();
    for call in calls {
        let process = call.process;
        let [function, argument, result] = S::json(&call.op, &call.ret);
        let event = |kind: &str, value: &str| {
            format!(
                r#"{{"process":{process},"type":"{kind}","f":"{function}","value":{value}}}{}"#,
                "\n"
            )
        };
        events.push((call.invoked, event("invoke", &argument)));
        events.push(match call.outcome {
            Outcome::Ok => (call.completed, event("ok", &result)),
            Outcome::Fail => (call.completed, event("fail", &argument)),
            Outcome::Info => (call.completed, event("info", &argument)),
        });
    }
    events.sort_unstable();
    events.into_iter().map(|(_, event)| event).collect()
}

/// Whether some order of all operations explains their results, according to stateright. Asserts that
/// the search for objects with a specification has the same verdict.
fn is_linearizable<S: Sample + Specification + Debug>(initial: S, calls: &[Call<S>]) -> bool {
    let mut events = Vec::new();
    for (thread, call) in calls.iter().enumerate() {
        if call.outcome != Outcome::Fail {
            events.push((call.invoked, false, thread));
        }
        if call.outcome == Outcome::Ok {
            events.push((call.completed, true, thread));
        }
    }
    events.sort_unstable();
    let mut tester = LinearizabilityTester::new(initial.clone());
    for (_, is_completion, thread) in events {
        let Call { op, ret, .. } = &calls[thread];
        match is_completion {
            true => tester.on_return(thread, ret.clone()),
            false => tester.on_invoke(thread, op.clone()),
        }
        .expect("one call in each thread");
    }
    let happened = calls.iter().filter(|call| call.outcome != Outcome::Fail).map(|call| {
        let is_completed = call.outcome == Outcome::Ok;
        object::Call {
            process: call.process as u64,
            op: call.op.clone(),
            invoked: call.invoked as u64,
            completed: is_completed.then(|| (call.completed as u64, call.ret.clone())),
        }
    });
    let found = object::check(happened, object::Deterministic(initial), &Bounds::default())
        .expect("stateright agrees");
    assert_eq!(matches!(found, object::Verdict::Valid(_)), tester.is_consistent(), "{calls:?}");
    tester.is_consistent()
}

pub(crate) fn verdict(kind: Kind, text: &str, seed: u64) -> Verdict {
    let history = history::read(text.as_bytes(), None, &Pairing::default());
    let history = history.unwrap_or_else(|error| panic!("SEED={seed} {error}\n{text}"));
    let verdict = check(kind, &history.objects[0], &history.values, &Bounds::default());
    let verdict = verdict.unwrap_or_else(|error| panic!("SEED={seed} {error:?}\n{text}"));
    verdict.unwrap_or_else(|error| panic!("SEED={seed} {error}\n{text}"))
}

/// Compares the verdict on many histories with `is_valid`.
fn agrees<S: Sample>(
    kind: Kind,
    initial: &S,
    processes: usize,
    is_valid: impl Fn(&[Call<S>]) -> bool,
) {
    random::with_both_verdicts(1_000, |seed| {
        let calls = draw(initial.clone(), processes, &mut Rng::with_seed(seed));
        let text = json(&calls);
        if text.lines().all(|event| event.contains("read")) {
            return None; // Registers are read, too.
        }
        let verdict = verdict(kind, &text, seed);
        let is_valid = is_valid(&calls);
        match verdict {
            Verdict::Valid { .. } if is_valid => Some(true),
            Verdict::Invalid { .. } if !is_valid => Some(false),
            _ => panic!("SEED={seed} is valid: {is_valid}, but {verdict:?}\n{text}"),
        }
    });
}

/// A set that is read whole.
#[derive(Clone, PartialEq, Hash, Debug)]
struct Set(BTreeSet<u8>);

#[derive(Clone, PartialEq, Hash, Debug)]
enum SetOp {
    Add(u8),
    Read,
}

impl SequentialSpec for Set {
    type Op = SetOp;
    type Ret = Vec<u8>;

    fn invoke(&mut self, op: &SetOp) -> Vec<u8> {
        if let SetOp::Add(element) = op {
            self.0.insert(*element);
            return vec![];
        }
        self.0.iter().copied().collect()
    }
}

impl Sample for Set {
    fn draw(_: u8, _: Option<&SetOp>, random: &mut Rng) -> SetOp {
        if random.bool() { SetOp::Add(random.u8(..5)) } else { SetOp::Read }
    }

    fn damage(op: &SetOp, elements: &mut Vec<u8>, random: &mut Rng) {
        if let SetOp::Read = op {
            let element = random.u8(..5);
            match elements.binary_search(&element) {
                Ok(place) => drop(elements.remove(place)),
                Err(place) => elements.insert(place, element),
            }
        }
    }

    fn json(op: &SetOp, elements: &Vec<u8>) -> [String; 3] {
        match op {
            SetOp::Add(element) => ["add".into(), element.to_string(), element.to_string()],
            // A missing set is nil or empty.
            SetOp::Read if elements.is_empty() => ["read", "null", "null"].map(String::from),
            SetOp::Read => ["read".into(), "null".into(), format!("{elements:?}")],
        }
    }
}

#[test]
#[ignore = "slow"]
fn sets_agree_with_all_orders() {
    let initial = Set(BTreeSet::new());
    agrees(Kind::Set, &initial, 20, |calls| is_linearizable(initial.clone(), calls));
}

#[test]
#[ignore = "slow"]
fn sets_by_element_agree_with_all_orders_of_each_element() {
    let initial = Set(BTreeSet::new());
    agrees(Kind::SetByElement, &initial, 20, |calls| {
        (0..5).all(|element| {
            let mut calls = calls.to_vec();
            calls.retain(|call| !matches!(call.op, SetOp::Add(other) if other != element));
            calls.iter_mut().for_each(|call| call.ret.retain(|one| *one == element));
            is_linearizable(initial.clone(), &calls)
        })
    });
}

/// A queue to which up to `ELEMENTS` different elements are added; a drain is one dequeue after the
/// other.
#[derive(Clone, PartialEq, Hash, Debug)]
struct Queue<const ELEMENTS: u8>(VecDeque<u8>);

#[derive(Clone, PartialEq, Hash, Debug)]
enum QueueOp {
    Enqueue(u8),
    Dequeue,
}

impl<const ELEMENTS: u8> SequentialSpec for Queue<ELEMENTS> {
    type Op = QueueOp;
    type Ret = Option<u8>;

    fn invoke(&mut self, op: &QueueOp) -> Option<u8> {
        match op {
            QueueOp::Enqueue(element) => {
                self.0.push_back(*element);
                None
            }
            QueueOp::Dequeue => self.0.pop_front(),
        }
    }
}

impl<const ELEMENTS: u8> Sample for Queue<ELEMENTS> {
    fn draw(index: u8, _: Option<&QueueOp>, random: &mut Rng) -> QueueOp {
        if random.bool() { QueueOp::Enqueue(1 + index % ELEMENTS) } else { QueueOp::Dequeue }
    }

    fn damage(op: &QueueOp, element: &mut Option<u8>, random: &mut Rng) {
        if let QueueOp::Dequeue = op {
            *element = Some(random.u8(..=ELEMENTS)).filter(|element| *element > 0);
        }
    }

    fn json(op: &QueueOp, element: &Option<u8>) -> [String; 3] {
        match op {
            QueueOp::Enqueue(element) => {
                ["enqueue".into(), element.to_string(), element.to_string()]
            }
            QueueOp::Dequeue => {
                let element = element.map_or(String::from("null"), |element| element.to_string());
                ["dequeue".into(), "null".into(), element]
            }
        }
    }
}

#[test]
#[ignore = "slow"]
fn queues_agree_with_all_orders() {
    // A history has at most 7 operations.
    let unique = Queue::<8>(VecDeque::new());
    agrees(Kind::Queue, &unique, 20, |calls| is_linearizable(unique.clone(), calls));
    let repeated = Queue::<2>(VecDeque::new());
    agrees(Kind::Queue, &repeated, 20, |calls| is_linearizable(repeated.clone(), calls));
}

/// In each round, all processes have an operation, which take effect in a random order.
#[test]
fn long_history_of_repeated_elements_is_decided() {
    let seed = random::seed(7);
    let (mut random, mut queue) = (Rng::with_seed(seed), VecDeque::new());
    let event = |kind: &str, &(process, is_enqueue, element): &(usize, bool, Option<u8>)| {
        let f = if is_enqueue { "enqueue" } else { "dequeue" };
        let element = element.filter(|_| is_enqueue || kind == "ok");
        let value = element.map_or(String::from("null"), |element| element.to_string());
        format!("{{\"process\":{process},\"type\":\"{kind}\",\"f\":\"{f}\",\"value\":{value}}}\n")
    };
    let mut text = String::new();
    for _ in 0..100 {
        let mut calls: Vec<(usize, bool, Option<u8>)> =
            (0..10).map(|process| (process, random.bool(), Some(random.u8(..5)))).collect();
        text.extend(calls.iter().map(|call| event("invoke", call)));
        random.shuffle(&mut calls);
        for (_, is_enqueue, element) in &mut calls {
            match is_enqueue {
                true => queue.extend(*element),
                false => *element = queue.pop_front(),
            }
        }
        random.shuffle(&mut calls);
        text.extend(calls.iter().map(|call| event("ok", call)));
    }
    let found = verdict(Kind::Queue, &text, seed);
    assert!(matches!(found, Verdict::Valid { .. }), "SEED={seed} {found:?}");
    for call in [(0, true, Some(9)), (0, false, None)] {
        text += &(event("invoke", &call) + &event("ok", &call));
    }
    let found = verdict(Kind::Queue, &text, seed);
    assert!(matches!(found, Verdict::Invalid { .. }), "SEED={seed} {found:?}");
}

/// An operation of a queue as a sequence of steps: elements that are enqueued, or dequeued; `None` is an
/// empty queue.
struct Steps {
    is_enqueue: bool,
    steps: Vec<Option<u8>>,
    invoked: u32,
    completed: u32,
}

/// Whether the remaining steps have a legal order. `done`: the number of steps of each operation so far.
fn has_order(calls: &[Steps], done: &mut [usize], queue: &VecDeque<u8>) -> bool {
    let left = |done: &[usize]| -> Vec<usize> {
        (0..calls.len()).filter(|&at| done[at] < calls[at].steps.len()).collect()
    };
    let left = left(done);
    let Some(first) = left.iter().map(|&at| calls[at].completed).min() else { return true };
    left.into_iter().filter(|&at| calls[at].invoked < first).any(|at| {
        let (step, mut queue) = (calls[at].steps[done[at]], queue.clone());
        if calls[at].is_enqueue {
            queue.extend(step);
        } else if queue.pop_front() != step {
            return false;
        }
        done[at] += 1;
        let has_order = has_order(calls, done, &queue);
        done[at] -= 1;
        has_order
    })
}

/// Operations of which some are drains. Each step took effect at a moment of its own, but a drain may have
/// ended before the queue was empty, and two results may be exchanged.
fn draw_drains(random: &mut Rng) -> Vec<Steps> {
    let mut moments: Vec<u32> = (1..=14).map(|moment| 1_000 + 100 * moment).collect();
    random.shuffle(&mut moments);
    let mut calls = Vec::new();
    let mut steps: Vec<(u32, usize)> = Vec::new();
    for at in 0..random.usize(3..8) {
        let (is_enqueue, is_drain) = (random.bool(), random.bool());
        let count = if is_drain && !is_enqueue { random.usize(1..4) } else { 1 };
        let mut own = moments.split_off(moments.len().saturating_sub(count));
        own.sort_unstable();
        let (Some(first), Some(last)) = (own.first(), own.last()) else { break };
        // No two events are at the same time.
        let mut other = || 20 * random.u32(..20) + at as u32 + 1;
        let (invoked, completed) = (first - other(), last + other());
        steps.extend(own.iter().map(|&moment| (moment, at)));
        calls.push(Steps { is_enqueue, steps: Vec::new(), invoked, completed });
    }
    steps.sort_unstable();
    let mut queue = VecDeque::new();
    for (_, at) in steps {
        let element = if calls[at].is_enqueue { Some(at as u8) } else { queue.pop_front() };
        queue.extend(element.filter(|_| calls[at].is_enqueue));
        calls[at].steps.push(element);
    }
    let dequeues: Vec<usize> = (0..calls.len()).filter(|&at| !calls[at].is_enqueue).collect();
    if let [one, .., other] = dequeues[..]
        && random.bool()
    {
        let steps = std::mem::take(&mut calls[one].steps);
        calls[one].steps = std::mem::replace(&mut calls[other].steps, steps);
    }
    calls
}

#[test]
#[ignore = "slow"]
fn drain_is_one_dequeue_after_the_other() {
    random::with_both_verdicts(1_000, |seed| {
        let random = &mut Rng::with_seed(seed);
        let mut calls = draw_drains(random);
        let mut events: Vec<(u32, String)> = Vec::new();
        for (process, call) in calls.iter_mut().enumerate() {
            let is_drain = !call.is_enqueue && (call.steps.len() > 1 || random.bool());
            let element = call.steps[0].map_or(String::from("null"), |element| element.to_string());
            let (f, argument, result) = match call.is_enqueue {
                true => ("enqueue", element.clone(), element),
                false if !is_drain => ("dequeue", String::from("null"), element),
                false => {
                    let elements: Vec<u8> = call.steps.iter().copied().flatten().collect();
                    call.steps = elements.iter().copied().map(Some).chain([None]).collect();
                    ("drain", String::from("null"), format!("{elements:?}"))
                }
            };
            let event = |kind: &str, value: &str| {
                format!(
                    "{{\"process\":{process},\"type\":\"{kind}\",\"f\":\"{f}\",\"value\":{value}}}\n"
                )
            };
            events.push((call.invoked, event("invoke", &argument)));
            events.push((call.completed, event("ok", &result)));
        }
        events.sort_unstable();
        let text: String = events.into_iter().map(|(_, event)| event).collect();
        if calls.iter().all(|call| call.is_enqueue) {
            return None;
        }
        let is_valid = has_order(&calls, &mut vec![0; calls.len()], &VecDeque::new());
        let found = matches!(verdict(Kind::Queue, &text, seed), Verdict::Valid { .. });
        assert_eq!(found, is_valid, "SEED={seed}\n{text}");
        Some(is_valid)
    });
}

/// A lock that any client may release.
#[derive(Clone, PartialEq, Hash, Debug)]
struct Mutex(bool);

#[derive(Clone, Copy, PartialEq, Hash, Debug)]
enum MutexOp {
    Acquire,
    Release,
}

impl SequentialSpec for Mutex {
    type Op = MutexOp;
    type Ret = bool;

    fn invoke(&mut self, op: &MutexOp) -> bool {
        let is_possible = self.0 == (*op == MutexOp::Release);
        self.0 = *op == MutexOp::Acquire;
        is_possible
    }
}

impl Sample for Mutex {
    fn draw(_: u8, last: Option<&MutexOp>, random: &mut Rng) -> MutexOp {
        match last {
            Some(MutexOp::Acquire) if random.u8(..20) > 0 => MutexOp::Release,
            _ if random.u8(..20) > 0 => MutexOp::Acquire,
            _ => MutexOp::Release,
        }
    }

    fn is_refused(is_possible: &bool) -> bool {
        !is_possible
    }

    fn damage(_: &MutexOp, _: &mut bool, _: &mut Rng) {}

    fn json(op: &MutexOp, _: &bool) -> [String; 3] {
        let name = if *op == MutexOp::Acquire { "acquire" } else { "release" };
        [name, "null", "null"].map(String::from)
    }
}

#[test]
#[ignore = "slow"]
fn locks_agree_with_all_orders() {
    for processes in [2, 4] {
        agrees(Kind::Mutex, &Mutex(false), processes, |calls| {
            let mut calls = calls.to_vec();
            calls.iter_mut().for_each(|call| call.ret = true);
            is_linearizable(Mutex(false), &calls)
        });
    }
}

/// A counter, to which numbers up to `STEPS` are added, and -1 if that is more than 1.
#[derive(Clone, PartialEq, Hash, Debug)]
struct Counter<const STEPS: i8>(i8);

#[derive(Clone, PartialEq, Hash, Debug)]
enum CounterOp {
    Add(i8),
    Read,
}

impl<const STEPS: i8> SequentialSpec for Counter<STEPS> {
    type Op = CounterOp;
    type Ret = i8;

    fn invoke(&mut self, op: &CounterOp) -> i8 {
        match op {
            CounterOp::Read => return self.0,
            CounterOp::Add(number) => self.0 += number,
        }
        0
    }
}

impl<const STEPS: i8> Sample for Counter<STEPS> {
    fn draw(_: u8, _: Option<&CounterOp>, random: &mut Rng) -> CounterOp {
        match random.i8(if STEPS == 1 { 1 } else { 0 }..=2 * STEPS) {
            0 => CounterOp::Add(-1),
            number if number <= STEPS => CounterOp::Add(number),
            _ => CounterOp::Read,
        }
    }

    fn damage(op: &CounterOp, number: &mut i8, random: &mut Rng) {
        if let CounterOp::Read = op {
            *number += if random.bool() { 1 } else { -1 };
        }
    }

    fn json(op: &CounterOp, number: &i8) -> [String; 3] {
        match op {
            CounterOp::Add(number) => ["add".into(), number.to_string(), number.to_string()],
            CounterOp::Read => ["read".into(), "null".into(), number.to_string()],
        }
    }
}

#[test]
#[ignore = "slow"]
fn counters_agree_with_all_orders() {
    agrees(Kind::Counter, &Counter::<1>(0), 20, |calls| is_linearizable(Counter::<1>(0), calls));
    agrees(Kind::Counter, &Counter::<3>(0), 20, |calls| is_linearizable(Counter::<3>(0), calls));
}

/// Three accounts.
#[derive(Clone, PartialEq, Hash, Debug)]
struct Bank([i8; 3]);

#[derive(Clone, PartialEq, Hash, Debug)]
enum BankOp {
    Transfer(usize, usize),
    Read,
}

impl SequentialSpec for Bank {
    type Op = BankOp;
    type Ret = [i8; 3];

    fn invoke(&mut self, op: &BankOp) -> [i8; 3] {
        if let BankOp::Transfer(from, to) = *op
            && self.0[from] > 0
        {
            self.0[from] -= 1;
            self.0[to] += 1;
        }
        self.0
    }
}

impl Sample for Bank {
    fn draw(_: u8, _: Option<&BankOp>, random: &mut Rng) -> BankOp {
        let mut account = || random.usize(..3);
        let (from, to) = (account(), account());
        if random.bool() { BankOp::Transfer(from, to) } else { BankOp::Read }
    }

    fn damage(_: &BankOp, balances: &mut [i8; 3], random: &mut Rng) {
        balances[random.usize(..3)] += random.i8(-2..3);
    }

    fn json(op: &BankOp, [a, b, c]: &[i8; 3]) -> [String; 3] {
        match op {
            BankOp::Transfer(from, to) => {
                let transfer = format!(r#"{{"from":{from},"to":{to},"amount":1}}"#);
                ["transfer".into(), transfer.clone(), transfer]
            }
            BankOp::Read => {
                ["read".into(), "null".into(), format!(r#"{{"0":{a},"1":{b},"2":{c}}}"#)]
            }
        }
    }
}

#[test]
#[ignore = "slow"]
fn banks_keep_their_money() {
    agrees(Kind::Bank, &Bank([1, 2, 3]), 20, |calls| {
        let is_read =
            |call: &&Call<Bank>| matches!(call.op, BankOp::Read) && call.outcome == Outcome::Ok;
        let reads: Vec<[i8; 3]> = calls.iter().filter(is_read).map(|call| call.ret).collect();
        let total = |balances: &[i8; 3]| balances.iter().sum::<i8>();
        reads.iter().all(|read| total(read) == total(&reads[0]) && read.iter().all(|one| *one >= 0))
    });
}

/// The sentences on a history of one process. `operations`: the function, and the values of the
/// invocation and of the completion.
fn sentences(kind: Kind, operations: &[[&str; 3]]) -> Vec<String> {
    let event =
        |outcome, f, value| format!("{{:process 0 :type :{outcome} :f :{f} :value {value}}}\n");
    let events =
        operations.iter().map(|[f, invoked, ok]| event("invoke", f, invoked) + &event("ok", f, ok));
    let verdict = verdict(kind, &events.collect::<String>(), 0);
    verdict.violations().iter().map(|violation| violation.sentence.clone()).collect()
}

#[test]
fn element_that_is_dequeued_twice_does_not_hide_a_lost_one() {
    let [first, second] = ["1", "2"].map(|element| ["enqueue", element, element]);
    let found =
        sentences(Kind::Queue, &[first, ["dequeue", "nil", "1"], second, ["drain", "nil", "[1]"]]);
    assert!(found[0].starts_with("lost element") && found[1].contains("twice"), "{found:?}");
}

#[test]
fn money_that_is_missing_from_most_reads_has_vanished() {
    let [before, after] = ["{0 5 1 5}", "{0 5 1 2}"].map(|balances| ["read", "nil", balances]);
    let found = sentences(Kind::Bank, &[before, after, after]);
    assert!(found[0].starts_with("money vanished: process 0's read found 7"), "{found:?}");
}

#[test]
fn drain_has_its_name_in_explanations() {
    let [first, second] = ["1", "2"].map(|element| ["enqueue", element, element]);
    let found = sentences(Kind::Queue, &[first, second, ["drain", "nil", "[2]"]]);
    assert!(found[0].starts_with("lost element: process 0's drain returned 2"), "{found:?}");

    // The drain starts too late to have removed an element.
    let history = "{:process 0 :type :invoke :f :enqueue :value 1}
        {:process 0 :type :ok :f :enqueue :value 1}
        {:process 0 :type :invoke :f :drain :value nil}
        {:process 0 :type :ok :f :drain :value []}
        {:process 0 :type :invoke :f :drain :value nil}
        {:process 0 :type :info :f :drain :value nil}";
    let verdict = verdict(Kind::Queue, history, 0);
    let rows = verdict.violations()[0].operations.iter();
    let rows: Vec<[&str; 2]> = rows.map(|row| [&*row.call, &*row.result]).collect();
    assert_eq!(rows, [["enqueue 1", "ok"], ["drain", "empty"]]);
}

#[test]
fn more_elements_are_lost_than_unknown_dequeues_can_have_removed() {
    let event = |process: usize, outcome, f, value: usize| {
        let value = if f == "enqueue" { value.to_string() } else { String::from("nil") };
        format!("{{:process {process} :type :{outcome} :f :{f} :value {value}}}\n")
    };
    let mut history: String = (10..70).map(|at| event(at, "invoke", "dequeue", 0)).collect();
    // The order of each four elements is open, which a search over states cannot finish.
    for round in 0..25 {
        for outcome in ["invoke", "ok"] {
            history.extend((0..4).map(|at| event(at, outcome, "enqueue", round * 4 + at)));
        }
    }
    history.extend(["invoke", "ok"].map(|outcome| event(0, outcome, "dequeue", 0)));
    let verdict = verdict(Kind::Queue, &history, 0);
    assert_eq!(verdict.violations().len(), 16);
    assert!(verdict.violations().iter().all(|one| one.sentence.starts_with("lost element")));
}

#[test]
fn adds_that_a_counter_misses_are_called_lost() {
    let add = ["add", "1", "1"];
    let found = sentences(Kind::Counter, &[add, add, ["read", "nil", "2"], ["read", "nil", "1"]]);
    assert!(found[0].starts_with("lost adds: "), "{found:?}");
}

#[test]
fn removal_is_lost_if_a_later_operation_returns_its_element() {
    let (enqueue, dequeue) = (["enqueue", "1", "1"], ["dequeue", "nil", "1"]);
    let found = sentences(Kind::Queue, &[enqueue, dequeue, dequeue]);
    assert!(found[0].ends_with("its first removal completed, but was lost"), "{found:?}");
    let found = sentences(Kind::Queue, &[enqueue, ["drain", "nil", "[1 1]"]]);
    assert!(found[0].ends_with("twice, by processes 0 and 0"), "{found:?}");
}
