//! A history that keeps a stronger promise keeps each weaker one. `SEED=` repeats a run.

use fastrand::Rng;
use quorate_consistency::history::transactions::Objects;
use quorate_consistency::history::{self, History, Pairing, Transactions, Value};
use quorate_consistency::linearizability::{Bounds, Verdict, check_all};
use quorate_consistency::objects::{self, Finals, Kind, Weak};
use quorate_consistency::transactions::{self, Level, Status};
use serde_json::{Value as Json, json};

use crate::random;
use crate::small::Small;

/// Performs a random operation on a state, with this new value. Returns its function, its argument and
/// the value of its completion.
type Step = fn(&mut Vec<u64>, u64, &mut Rng) -> (&'static str, Json, Json);

const QUEUE: Step = |queue, new, random| match random.u8(..6) {
    0 if new > 1 => ("drain", Json::Null, json!(std::mem::take(queue))),
    1 | 2 if new > 1 => {
        ("dequeue", Json::Null, json!((!queue.is_empty()).then(|| queue.remove(0))))
    }
    _ => {
        queue.push(new % 7);
        ("enqueue", json!(new % 7), json!(new % 7))
    }
};

const SET: Step = |set, new, random| {
    if new > 1 && random.bool() {
        return ("read", Json::Null, json!(set));
    }
    set.push(new);
    ("add", json!(new), json!(new))
};

const COUNTER: Step = |adds, new, random| {
    if new > 1 && random.bool() {
        return ("read", Json::Null, json!(adds.iter().sum::<u64>()));
    }
    adds.push(new);
    ("add", json!(new), json!(new))
};

const REGISTER: Step = |writes, new, random| {
    let old = json!(writes.last());
    if new > 1 && random.bool() {
        return ("read", Json::Null, old);
    }
    writes.push(new);
    if new > 1 && random.bool() {
        ("cas", json!([old, new]), json!([old, new]))
    } else {
        ("write", json!(new), json!(new))
    }
};

/// Draws overlapping operations with all outcomes, on an object that sometimes loses its state.
fn draw(step: Step, random: &mut Rng) -> String {
    let mut state = Vec::new();
    let mut events = Vec::new();
    let mut processes = [0, 1, 2, 3];
    for number in 1..random.u64(3..14) {
        let outcome = ["ok", "ok", "ok", "ok", "info", "fail"][random.usize(..6)];
        let mut next = state.clone();
        let (f, argument, result) = step(&mut next, number, random);
        if outcome == "ok" || outcome == "info" && random.bool() {
            state = next;
        }
        if random.u8(..8) == 0 {
            state.clear();
        }

        let process = &mut processes[number as usize % 4];
        let event =
            |kind, value| json!({ "process": process, "type": kind, "f": f, "value": value });
        let result = if outcome == "ok" { &result } else { &argument };
        let moment = 20 + 10 * number;
        events.push((moment - random.u64(1..16), event("invoke", &argument)));
        events.push((moment + random.u64(1..16), event(outcome, result)));
        if outcome == "info" {
            *process += 4;
        }
    }
    events.sort_by_key(|(time, _)| *time);
    events.iter().map(|(_, event)| format!("{event}\n")).collect()
}

fn read(text: &str) -> History {
    let pairing = Pairing { keyed: history::Keyed::No, ..Pairing::default() };
    history::read(text.as_bytes(), None, &pairing).expect(text)
}

/// Returns a history that has the property `strong`, but not `weak`. Panics unless `weak` rejects some
/// histories and `strong` accepts some.
fn counterexample(
    step: Step,
    strong: impl Fn(&History) -> bool,
    weak: impl Fn(&History) -> bool,
) -> Option<String> {
    let random = &mut Rng::with_seed(random::seed(7));
    let mut accepted = 0;
    let mut rejected = 0;
    for _ in 0..random::count(4_000).max(500) {
        let text = draw(step, random);
        let history = read(&text);
        match (strong(&history), weak(&history)) {
            (true, false) => return Some(text),
            (true, true) => accepted += 1,
            (false, false) => rejected += 1,
            (false, true) => {}
        }
    }
    assert!(accepted > 0 && rejected > 0, "{accepted} accepted, {rejected} rejected");
    None
}

fn is_linearizable(kind: Kind) -> impl Fn(&History) -> bool {
    move |history| {
        let checked =
            objects::check(kind, &history.objects[0], &history.values, &Bounds::default());
        matches!(checked, Ok(Ok(Verdict::Valid { .. })))
    }
}

fn keeps(model: Weak) -> impl Fn(&History) -> bool {
    move |History { objects, values, .. }| {
        let checked = model.check(&objects[0], values, 0, &Finals::default(), &Bounds::default());
        matches!(checked.expect("it fits").verdict, Ok(Verdict::Valid { .. }))
    }
}

fn holds(transactions: &Transactions, level: Level) -> bool {
    let checked = transactions::check_for(transactions, level, &Bounds::default());
    matches!(checked.expect("the proof is right").status(level), Some(Status::Holds(_)))
}

#[test]
#[ignore = "slow"]
fn linearizable_object_keeps_each_weaker_promise() {
    for (step, kind, model) in [
        (QUEUE, Kind::Queue, Weak::AtLeastOnce),
        (SET, Kind::SetByElement, Weak::SetFull),
        (SET, Kind::SetByElement, Weak::SetFinal),
        (SET, Kind::SetByElement, Weak::Broadcast),
        (COUNTER, Kind::Counter, Weak::CounterBounds),
        (COUNTER, Kind::Counter, Weak::PnCounter),
    ] {
        assert_eq!(counterexample(step, is_linearizable(kind), keeps(model)), None, "{model:?}");
    }
    let [atomic, by_element] = [Kind::Set, Kind::SetByElement].map(is_linearizable);
    assert_eq!(counterexample(SET, atomic, by_element), None);
}

#[test]
#[ignore = "slow"]
fn total_queue_stays_as_strict_as_in_jepsen() {
    assert!(counterexample(QUEUE, is_linearizable(Kind::Queue), keeps(Weak::TotalQueue)).is_some());
    assert_eq!(counterexample(QUEUE, keeps(Weak::TotalQueue), keeps(Weak::AtLeastOnce)), None);
}

#[test]
#[ignore = "slow"]
fn linearizable_register_is_sequential_and_sequential_one_is_causal() {
    let linearizable = |history: &History| {
        let verdicts = check_all(history, Value::MISSING, &Bounds::default());
        verdicts.iter().all(|verdict| matches!(verdict, Ok(Verdict::Valid { .. })))
    };
    let [sequential, causal] = [Level::StrongSessionSerializable, Level::Causal].map(|level| {
        move |history: &History| {
            holds(&Transactions::of_registers(history, true).expect("no appends"), level)
        }
    });
    assert_eq!(counterexample(REGISTER, linearizable, sequential), None);
    assert_eq!(counterexample(REGISTER, sequential, causal), None);
}

#[test]
#[ignore = "slow"]
fn level_that_holds_implies_the_weaker_levels_when_each_is_checked_alone() {
    let random = &mut Rng::with_seed(random::seed(7));
    for objects in [Objects::Lists, Objects::Registers].repeat(random::count(300) as usize) {
        let text = Small::draw(objects, random).text();
        let recorded = read(&text).transactions.expect("they are transactions");
        let levels = Level::all().filter(|level| level.can_check(&recorded));
        let (kept, broken): (Vec<Level>, Vec<Level>) =
            levels.partition(|level| holds(&recorded, *level));
        for weak in broken {
            assert!(!kept.iter().any(|strong| strong.implies(weak)), "{weak:?}\n{text}");
        }
    }
}
