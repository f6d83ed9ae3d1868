//! Histories in which a few values repeat: the shortcuts are exact, and leave little to search.

use std::collections::VecDeque;
use std::time::Duration;

use fastrand::Rng;
use quorate_consistency::history::{
    self, Action, KeyHistory, Operation, Pairing, Rank, Value, Values,
};
use quorate_consistency::linearizability::search::{Outcome, search};
use quorate_consistency::linearizability::spec::Register;
use quorate_consistency::linearizability::{Bounds, Verdict, check};
use quorate_consistency::objects::{self, Kind};

use crate::oracle::{Key, any_order, spelt};
use crate::random::{self, Shape};

fn within(configurations: u64) -> Bounds {
    Bounds { configurations, time: None, ..Bounds::default() }
}

/// Whether `verdict` is valid. Panics if it is unknown.
fn is_valid<W, V>(verdict: &Verdict<W, V>) -> bool {
    assert!(!matches!(verdict, Verdict::Unknown(_)), "the verdict is unknown");
    matches!(verdict, Verdict::Valid { .. })
}

/// Replaces the value of a read everywhere with that of a read shortly after it.
fn repeat_a_value(history: &mut KeyHistory, random: &mut Rng) {
    let read =
        |op: &Operation| if let Action::Read(value) = op.action { Some(value) } else { None };
    let start = random.usize(..=history.operations.len());
    let mut values = history.operations[start..].iter().filter_map(read);
    let Some(one) = values.next() else { return };
    let other = values.nth(random.usize(..4)).unwrap_or(Value::MISSING);
    let (kept, replaced) = (one.min(other), one.max(other));
    for operation in &mut history.operations {
        operation.action =
            operation.action.map(|&value| if value == replaced { kept } else { value });
    }
}

#[test]
fn reduced_registers_are_checked_like_whole_ones() {
    random::with_both_verdicts(4_000, |seed| {
        let random = &mut Rng::with_seed(seed);
        let is_small = random.u8(..4) > 0;
        let shape = Shape {
            indeterminate_permille: random.u32(..100),
            cas_percent: random.u32(..20),
            deletes_percent: 10 * random.u32(..2),
            crowded: random.bool(),
            ..Shape::register(if is_small { 12 } else { 60 }, random.usize(1..7))
        };
        let mut values = Values::new();
        let mut history = random::legal(&shape, Value::MISSING, &mut values, random);
        for _ in 0..random.u8(..3) {
            random::corrupt(&mut history, random);
        }
        for _ in 0..random.u8(1..5) {
            repeat_a_value(&mut history, random);
        }

        let bounds = within(u64::MAX);
        let expected = if is_small {
            let plain: Vec<_> = history.operations.iter().map(|op| spelt(op, &values)).collect();
            any_order(&plain, 0, &Key(None))
        } else {
            let whole = search(&mut Register::new(Value::MISSING), &history.operations, &bounds);
            matches!(whole, Outcome::Linearizable(_))
        };
        let verdict = check(&history, &values, Value::MISSING, &bounds);
        assert_eq!(verdict.as_ref().map(is_valid), Ok(expected), "SEED={seed}");
        Some(expected)
    });
}

#[test]
fn repeated_values_of_many_clients_need_little_search() {
    let random = &mut Rng::with_seed(1);
    let shape = Shape { indeterminate_permille: 10, cas_percent: 0, ..Shape::register(1_000, 100) };
    let mut values = Values::new();
    let mut history = random::legal(&shape, Value::MISSING, &mut values, random);
    for _ in 0..3 {
        repeat_a_value(&mut history, random);
    }
    let [twice, newer] = [b"twice", b"newer"].map(|text| values.intern(text));
    let verdict = |history: &KeyHistory| {
        check(history, &values, Value::MISSING, &within(10_000)).expect("the proof is right")
    };
    assert!(is_valid(&verdict(&history)));

    let stale = [twice, twice, newer].map(Action::Write).into_iter().chain([Action::Read(twice)]);
    for (action, rank) in stale.zip((10_000..).step_by(2)) {
        let (invoke, complete) = (Rank(rank), Rank(rank + 1));
        history.operations.push(Operation { process: 0, invoke, complete, action });
    }
    let verdict = verdict(&history);
    assert!(matches!(verdict.violations(), [one] if one.evidence.len() <= 3), "{verdict:?}");
}

/// An operation of a queue.
#[derive(Clone)]
struct Call {
    function: &'static str,
    /// The elements that are enqueued or dequeued, in order. `None` stands for an empty queue.
    steps: VecDeque<Option<u32>>,
    invoked: u64,
    /// `None` if the outcome is unknown.
    completed: Option<u64>,
}

/// A legal history in which about `clients` calls overlap. One in `rarity` calls is indeterminate,
/// and as many are drains, or enqueue the element 0.
fn queue_calls(count: u32, clients: u64, rarity: u32, random: &mut Rng) -> Vec<Call> {
    let mut queue = VecDeque::new();
    let call = |number: u32| {
        let is_rare = random.u32(..rarity) == 0;
        let is_known = random.u32(..rarity) > 0;
        let before = queue.clone();
        let (function, steps) = if random.bool() {
            queue.push_back(if is_rare { 0 } else { number });
            ("enqueue", VecDeque::from([queue.back().copied()]))
        } else if is_rare && is_known {
            ("drain", queue.drain(..).map(Some).chain([None]).collect())
        } else {
            ("dequeue", VecDeque::from([queue.pop_front()]))
        };
        if !is_known && random.bool() {
            queue = before;
        }
        let now = (u64::from(number) + clients) << 40;
        let invoked = now - random.u64(1..clients << 40);
        let completed = is_known.then(|| now + random.u64(1..clients << 40));
        Call { function, steps, invoked, completed }
    };
    (1..=count).map(call).collect()
}

/// The verdict of the methods for queues alone: the general search gets no configurations.
fn queue_verdict(calls: &[Call]) -> objects::Verdict {
    queue_verdict_within(calls, None)
}

fn queue_verdict_within(calls: &[Call], time: Option<Duration>) -> objects::Verdict {
    let mut events = Vec::new();
    for (process, Call { function, steps, invoked, completed }) in calls.iter().enumerate() {
        let event = |kind, value: &str| {
            format!("{{:process {process} :type :{kind} :f :{function} :value {value}}}\n")
        };
        let value = match *function {
            "drain" => format!("{:?}", steps.iter().flatten().collect::<Vec<_>>()),
            _ => steps[0].map_or(String::from("nil"), |element| element.to_string()),
        };
        let argument = if *function == "enqueue" { &value } else { "nil" };
        events.push((*invoked, event("invoke", argument)));
        events.extend(completed.map(|at| (at, event("ok", &value))));
    }
    events.sort_unstable();
    let text: String = events.into_iter().map(|(_, event)| event).collect();
    let read = history::read(text.as_bytes(), None, &Pairing::default()).expect("a history");
    let bounds = Bounds { time, ..within(0) };
    let verdict = objects::check(Kind::Queue, &read.objects[0], &read.values, &bounds);
    verdict.expect("it is a queue").unwrap_or_else(|error| panic!("{error}\n{text}"))
}

/// Tries all orders of the remaining steps.
fn has_order(calls: &mut [Call], queue: &VecDeque<u32>) -> bool {
    let ends = calls.iter().filter(|call| !call.steps.is_empty()).filter_map(|call| call.completed);
    let Some(first_end) = ends.min() else { return true };
    (0..calls.len()).any(|at| {
        let call = &mut calls[at];
        if call.invoked > first_end {
            return false;
        }
        let Some(step) = call.steps.pop_front() else { return false };
        let mut queue = queue.clone();
        let fits = if call.function == "enqueue" {
            queue.extend(step);
            true
        } else {
            queue.pop_front() == step || call.completed.is_none()
        };
        let is_legal = fits && has_order(calls, &queue);
        calls[at].steps.push_front(step);
        is_legal
    })
}

#[test]
fn queues_with_a_repeated_element_are_checked_like_exhaustive_search() {
    random::with_both_verdicts(2_000, |seed| {
        let random = &mut Rng::with_seed(seed);
        let mut calls = queue_calls(random.u32(4..11), random.u64(1..4), random.u32(3..7), random);
        for _ in 0..random.u8(..4) {
            let [one, other] = [(); 2].map(|()| random.usize(..calls.len()));
            let Call { function, steps, .. } = calls[one].clone();
            if calls[other].completed.is_some() {
                calls[other] = Call { function, steps, ..calls[other] };
            }
        }
        let expected = has_order(&mut calls, &VecDeque::new());
        for time in [None, Some(Duration::ZERO)] {
            assert_eq!(is_valid(&queue_verdict_within(&calls, time)), expected, "SEED={seed}");
        }
        Some(expected)
    });
}

#[test]
fn repeated_element_hides_no_violation_of_a_long_queue() {
    let legal = queue_calls(600, 30, 30, &mut Rng::with_seed(1));
    assert!(is_valid(&queue_verdict(&legal)));
    for (dequeued, words) in [(&[999][..], "never enqueued"), (&[888; 3], "no order")] {
        let mut calls = legal.clone();
        let dequeues = dequeued.iter().map(|&element| ("dequeue", element));
        let more = [("enqueue", 888); 2].into_iter().chain(dequeues);
        for ((function, element), invoked) in more.zip((1 << 60..).step_by(2)) {
            let steps = VecDeque::from([Some(element)]);
            calls.push(Call { function, steps, invoked, completed: Some(invoked + 1) });
        }
        let verdict = queue_verdict(&calls);
        assert!(verdict.violations()[0].sentence.contains(words), "{verdict:?}");

        // After the deadline, no further search shortens the counterexample.
        if words == "no order" {
            let late = queue_verdict_within(&calls, Some(Duration::ZERO));
            let length = |verdict: &objects::Verdict| verdict.violations()[0].operations.len();
            assert!(length(&verdict) <= 10 && length(&late) > 500, "{late:?}");
        }
    }
}
