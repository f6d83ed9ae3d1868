//! The cause of a violation is true for the whole history, not only for the counterexample.
//!
//! `SEED=` repeats a run.

use std::collections::BTreeMap;

use quorate_consistency::explain::narrow_to_missed_writes;
use quorate_consistency::history::{
    Action, Fault, History, KeyHistory, Operation, Rank, Seen, Value, Values,
};
use quorate_consistency::linearizability::{Bounds, Cause, Verdict, Violation, check};
use random::Shape;

use crate::random;

fn seen(operation: &Operation) -> Option<Value> {
    match operation.action {
        Action::Read(value) | Action::Cas { seen: Seen::Current(value), .. } => Some(value),
        Action::Cas { old, seen: Seen::Matched, .. } => Some(old),
        _ => None,
    }
}

fn written(operation: &Operation) -> Option<Value> {
    match operation.action {
        Action::Write(value) | Action::Cas { new: value, seen: Seen::Matched, .. } => Some(value),
        _ => None,
    }
}

fn assert_true(history: &KeyHistory, violation: &Violation) {
    let evidence = violation.evidence.iter().map(|one| one.operation);
    assert!(evidence.clone().all(|operation| history.operations.contains(&operation)));
    let evidence: Vec<Operation> = evidence.collect();
    let offending = &evidence[violation.offending];
    let conflicting = || &evidence[violation.conflicting.expect("this cause names two")];
    let is_written = |value| {
        // A compare-and-set from a value to the same value writes nothing new.
        let is_writer = |op: &Operation| written(op) == value && seen(op) != value;
        value == Some(Value::MISSING) || history.operations.iter().any(is_writer)
    };
    match violation.cause {
        Cause::Phantom => assert!(!is_written(seen(offending))),
        Cause::Aborted => {
            assert!(!is_written(seen(offending)));
            assert!(history.aborted.contains(&seen(offending).expect("it saw something")));
        }
        Cause::FromTheFuture => assert!(offending.complete < conflicting().invoke),
        Cause::WentBack | Cause::Stale | Cause::LostWrite | Cause::Interleaved => {
            let after = written(conflicting()).or(seen(conflicting()));
            assert_ne!(seen(offending), after);
            assert!(conflicting().complete < offending.invoke || conflicting().is_indeterminate());
            // An operation that saw a value before it was written would be the offending one.
            let writes = |op: &&Operation, value| written(op) == value && seen(op) != value;
            let is_early = |op: &Operation| {
                let mut writers = history.operations.iter().filter(|one| writes(one, seen(op)));
                let first = writers.next().filter(|_| seen(op).is_some());
                first.is_some_and(|first| op.complete < first.invoke)
            };
            assert!(!evidence.iter().any(is_early), "{violation:?}");
        }
        Cause::DoubleCas => {
            assert_ne!(offending, conflicting());
            assert_eq!(seen(offending), seen(conflicting()));
            assert!(written(offending).is_some() && written(conflicting()).is_some());
        }
        Cause::Contradiction => {
            let Action::Cas { old, seen: Seen::Current(current), .. } = offending.action else {
                panic!("{offending:?} contradicts nothing");
            };
            assert_eq!(old, current);
        }
        Cause::CasCycle | Cause::NoOrder => {}
    }
}

#[test]
#[ignore = "slow"]
fn cause_of_a_violation_is_true() {
    let mut random = fastrand::Rng::with_seed(random::seed(7));
    let mut causes: BTreeMap<&str, u32> = BTreeMap::new();
    for _ in 0..random::count(4_000) {
        let shape = Shape {
            values: [0, 3][random.usize(..2)],
            indeterminate_permille: [0, 50][random.usize(..2)],
            crowded: random.bool(),
            ..Shape::register(random.usize(4..60), random.usize(1..6))
        };
        let mut values = Values::new();
        let mut history = random::legal(&shape, Value::MISSING, &mut values, &mut random);
        random::corrupt(&mut history, &mut random);
        let bounds = Bounds { time: None, ..Bounds::default() };
        let verdict = check(&history, &values, Value::MISSING, &bounds);
        let verdict = verdict.expect("the proof is correct");
        if let Verdict::Invalid { violations, .. } = verdict {
            let before = Rank(random.u32(..2 * shape.operations as u32));
            let faults = vec![Fault::new(before, None, String::from("kill"))];
            let whole = History { values, faults, ..History::default() };
            let mut narrowed = violations.clone();
            narrow_to_missed_writes(&whole, &history, Value::MISSING, &mut narrowed);
            assert!(!narrowed.is_empty());
            for violation in violations.into_iter().chain(narrowed) {
                *causes.entry(violation.cause.name()).or_default() += 1;
                assert_true(&history, &violation);
            }
        }
    }
    println!("{causes:?}");
    assert!(causes.len() > 4, "{causes:?}");
}
