//! Weak models against the rules of Jepsen, event by event, and long histories of counters and locks.

use std::collections::{BTreeMap, BTreeSet};

use fastrand::Rng;
use quorate_consistency::history::{self, Pairing};
use quorate_consistency::linearizability::Bounds;
use quorate_consistency::objects::{Kind, Tallied, Verdict, Weak};

use crate::objects::verdict;
use crate::random;

/// An operation, which is the only one of its process.
#[derive(Clone)]
struct Call {
    f: &'static str,
    outcome: &'static str,
    /// The argument, or the result.
    numbers: Vec<i64>,
    is_list: bool,
    start: u64,
    end: u64,
}

/// The events in order: the index of the call, and whether it completes.
fn events(calls: &[Call]) -> Vec<(usize, bool)> {
    let mut events: Vec<_> = (0..calls.len()).flat_map(|at| [(at, false), (at, true)]).collect();
    events.sort_by_key(|&(at, is_end)| if is_end { calls[at].end } else { calls[at].start });
    events
}

fn text(calls: &[Call]) -> String {
    let lines = events(calls).into_iter().map(|(at, is_end)| {
        let Call { f, outcome, numbers, is_list, .. } = &calls[at];
        let kind = if is_end { outcome } else { "invoke" };
        let value = match numbers.first() {
            _ if kind != "ok" && !matches!(*f, "add" | "enqueue") => String::from("nil"),
            _ if *is_list => format!("{numbers:?}"),
            first => first.map_or(String::from("nil"), i64::to_string),
        };
        format!("{{:process {at} :type :{kind} :f :{f} :value {value}}}\n")
    });
    lines.collect()
}

/// Compares `model` with `expected`, which tells whether a history is valid, and its counts.
fn agrees(
    model: Weak,
    draw: impl Fn(usize, &mut Rng) -> (&'static str, Vec<i64>, bool),
    expected: impl Fn(&[Call]) -> (bool, Vec<(&'static str, usize)>),
) {
    let (seed, mut verdicts) = (random::seed(7), BTreeSet::new());
    for seed in (0..random::count(4_000)).map(|round| seed.wrapping_add(round)) {
        let random = &mut Rng::with_seed(seed);
        let calls = (0..random.usize(2..9)).map(|at| {
            let ((f, numbers, is_list), start) =
                (draw(at, random), random.u64(..30) + 4 * at as u64);
            let outcome = ["ok", "ok", "ok", "ok", "info", "fail"][random.usize(..6)];
            let outcome = if f == "drain" { "ok" } else { outcome };
            Call { f, outcome, numbers, is_list, start, end: start + random.u64(1..20) }
        });
        let calls: Vec<Call> = calls.collect();
        let (text, (is_valid, counts)) = (text(&calls), expected(&calls));
        let history = history::read(text.as_bytes(), None, &Pairing::default()).expect("a history");
        let checked = model.check(
            &history.objects[0],
            &history.values,
            0,
            &Default::default(),
            &Bounds::default(),
        );
        let Tallied { verdict, tally, .. } = checked.expect("it fits");
        let found = matches!(verdict.expect("the proof is right"), Verdict::Valid { .. });
        assert_eq!(found, is_valid, "SEED={seed}\n{text}");
        for (name, count) in counts {
            assert_eq!(*tally.get(name).unwrap_or(&0), count as u64, "SEED={seed} {name}\n{text}");
        }
        verdicts.insert(found);
    }
    assert_eq!(verdicts.len(), 2);
}

#[test]
fn set_full_agrees_with_the_timeline_of_each_element() {
    let draw = |at: usize, random: &mut Rng| match at < 2 {
        true => ("add", vec![at as i64], false),
        false => ("read", (0..2).filter(|_| random.u8(..3) > 0).collect(), true),
    };
    agrees(Weak::SetFull, draw, |calls| {
        let (events, mut counts) = (events(calls), [0; 4]);
        for element in 0..2 {
            let index = |event| events.iter().position(|other| *other == event);
            let (mut known, mut present, mut absent) = (None, None, None);
            for &(at, is_end) in events.iter().skip_while(|event| **event != (element, false)) {
                if !is_end || calls[at].outcome != "ok" || at == 1 - element {
                    continue;
                }
                let has = calls[at].numbers.contains(&(element as i64));
                known = known.or(index((at, true)).filter(|_| has));
                let last = if has { &mut present } else { &mut absent };
                *last = index((at, false)).filter(|_| at != element).max(*last);
            }
            let (is_stable, is_missed) = (absent < present, known.is_some() && known < absent);
            counts[if is_stable {
                0
            } else if is_missed {
                1
            } else {
                2
            }] += 1;
            counts[3] += usize::from(is_stable && is_missed);
        }
        (
            counts[1] == 0,
            ["stable", "lost", "never-read", "stale"].into_iter().zip(counts).collect(),
        )
    });
}

#[test]
fn total_queue_agrees_with_differences_of_multisets() {
    let draw = |_, random: &mut Rng| {
        let f = ["enqueue", "enqueue", "dequeue", "drain"][random.usize(..4)];
        let count = if f == "drain" { random.usize(..4) } else { 1 };
        (f, (0..count).map(|_| random.i64(..).rem_euclid(3)).collect(), f == "drain")
    };
    agrees(Weak::TotalQueue, draw, |calls| {
        let all = |keeps: fn(&Call) -> bool| -> Vec<i64> {
            calls.iter().filter(|call| keeps(call)).flat_map(|call| call.numbers.clone()).collect()
        };
        let minus = |from: &[i64], taken: &[i64]| {
            let mut rest = from.to_vec();
            for one in taken {
                rest.iter().position(|other| other == one).map(|at| rest.remove(at));
            }
            rest
        };
        let attempts = all(|call| call.f == "enqueue");
        let enqueues = all(|call| call.f == "enqueue" && call.outcome == "ok");
        let dequeues = all(|call| call.f != "enqueue" && call.outcome == "ok");
        let extra = minus(&dequeues, &attempts);
        let unexpected = dequeues.iter().filter(|one| !attempts.contains(one)).count();
        let (lost, ok) = (minus(&enqueues, &dequeues).len(), minus(&dequeues, &extra));
        let counts = vec![
            ("lost", lost),
            ("unexpected", unexpected),
            ("duplicated", extra.len() - unexpected),
            ("recovered", minus(&ok, &enqueues).len()),
        ];
        (lost + unexpected == 0, counts)
    });
}

#[test]
#[ignore = "slow"]
fn final_reads_agree_with_all_choices_of_unknown_adds() {
    let draw = |at, random: &mut Rng| {
        (if at < 4 { "add" } else { "read" }, vec![random.i64(-3..4)], false)
    };
    agrees(Weak::PnCounter, draw, |calls| {
        let (mut sums, mut finals) = (vec![0], Vec::new());
        for (at, is_end) in events(calls) {
            let Call { f, outcome, numbers, .. } = &calls[at];
            let added: Vec<i64> = sums.iter().map(|sum| sum + numbers[0]).collect();
            match (*f, *outcome, is_end) {
                ("read", "ok", false) => finals.push(numbers[0]),
                ("add", "ok", true) => (sums, finals) = (added, Vec::new()),
                ("add", "info", false) => (sums, finals) = ([sums, added].concat(), Vec::new()),
                ("add", "fail", false) => finals.clear(),
                _ => {}
            }
        }
        (finals.iter().all(|read| sums.contains(read)), vec![("final-reads", finals.len())])
    });
}

/// Calls of 30 clients without functions, in the order in which they take effect.
fn concurrent(count: usize, random: &mut Rng) -> Vec<Call> {
    let (mut free, mut calls) = ([0; 30], BTreeMap::new());
    for at in 0..count {
        let free = free.iter_mut().min().expect("there are clients");
        let start = *free + 1;
        let moment = start + random.u64(1..1_000);
        *free = moment + random.u64(1..1_000);
        let outcome = if random.u8(..50) == 0 { "info" } else { "ok" };
        calls.insert(
            (moment, at),
            Call { f: "", outcome, numbers: vec![], is_list: false, start, end: *free },
        );
    }
    calls.into_values().collect()
}

/// The seeds are fixed, because the number of states varies widely.
#[test]
#[ignore = "slow"]
fn counters_with_mixed_adds_and_timeouts_are_decided() {
    for (seed, amounts) in [(1, 0..5), (2, -5..5)] {
        let (random, mut sum) = (&mut Rng::with_seed(seed), 0);
        let mut calls = concurrent(2_000, random);
        for call in &mut calls {
            let amount = random.i64(amounts.clone());
            (call.f, call.numbers) =
                if random.bool() { ("add", vec![amount]) } else { ("read", vec![sum]) };
            if call.f == "add" && (call.outcome == "ok" || random.bool()) {
                sum += amount;
            }
        }
        let found = verdict(Kind::Counter, &text(&calls), seed);
        assert!(matches!(found, Verdict::Valid { witness: Some(_) }), "{found:?}");
        // The counter is unchanged, and both numbers may be within the bounds.
        let read = |start, number| Call {
            f: "read",
            outcome: "ok",
            numbers: vec![number],
            is_list: false,
            start,
            end: start + 1,
        };
        calls.extend([read(1 << 30, sum), read(1 << 31, sum - 100 * i64::from(seed == 2) - 1)]);
        let found = verdict(Kind::Counter, &text(&calls), seed);
        assert!(matches!(found, Verdict::Invalid { .. }), "{found:?}");
    }
}

#[test]
#[ignore = "slow"]
fn counterexample_of_a_long_history_of_a_lock_is_small() {
    let seed = random::seed(7);
    let mut calls = concurrent(5_000, &mut Rng::with_seed(seed));
    for (at, call) in calls.iter_mut().enumerate() {
        call.f = ["acquire", "release"][at % 2];
    }
    assert!(matches!(verdict(Kind::Mutex, &text(&calls), seed), Verdict::Valid { .. }));
    for (f, cause) in [("acquire", "two holders: "), ("release", "release of a free lock: ")] {
        let mut calls = calls.clone();
        calls[2_000..3_000].iter_mut().for_each(|call| call.f = f);
        let found = verdict(Kind::Mutex, &text(&calls), seed);
        let violation = &found.violations()[0];
        assert!(violation.operations.len() <= 3, "{violation:?}");
        assert!(violation.sentence.starts_with(cause), "{violation:?}");
    }
}
