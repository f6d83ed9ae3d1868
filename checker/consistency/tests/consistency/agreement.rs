//! Compares the verdicts on many small histories with exhaustive search and with stateright.
//!
//! `HISTORIES=300000 cargo test --release -p quorate-consistency --test consistency agreement -- --include-ignored`
//! runs the full size.

use fastrand::Rng;
use oracle::{Key, Plain, any_order, spelt};
use quorate_consistency::history::{Action, KeyHistory, Operation, Rank, Seen, Value, Values};
use quorate_consistency::linearizability::search::{Outcome, search, search_in_passes};
use quorate_consistency::linearizability::spec::{Effect, Register, Spec, State};
use quorate_consistency::linearizability::{Bounds, Evidence, Verdict, Violation, check};
use random::Shape;
use stateright::semantics::{ConsistencyTester, LinearizabilityTester, SequentialSpec};

use crate::oracle;
use crate::random;

/// Number of histories per test.
fn histories() -> u64 {
    random::count(4_000)
}

/// Whether stateright finds a legal order.
fn tester(operations: &[Operation<Plain>], key: &Key) -> bool {
    let mut events: Vec<(Rank, usize)> = Vec::new();
    for (index, operation) in operations.iter().enumerate() {
        events.push((operation.invoke, index));
        if !operation.is_indeterminate() {
            events.push((operation.complete, index));
        }
    }
    events.sort_unstable();
    let mut tester = LinearizabilityTester::new(key.clone());
    for (rank, index) in events {
        let Operation { process, invoke, action, .. } = &operations[index];
        if rank == *invoke {
            tester.on_invoke(*process, action.clone()).expect("processes are sequential");
        } else {
            tester.on_return(*process, true).expect("it was invoked");
        }
    }
    tester.is_consistent()
}

/// Adapts a `SequentialSpec` to the search. States are numbered in the order in which it finds
/// them.
struct Adapted<S> {
    states: Vec<S>,
    /// Whether `effect` gives hints to the search.
    has_hints: bool,
}

impl<S> Spec for Adapted<S>
where
    S: SequentialSpec<Op = Plain, Ret = bool> + Clone + Eq,
{
    type Action = Plain;

    fn initial(&mut self) -> State {
        State(0)
    }

    fn step(&mut self, state: State, action: &Plain) -> Option<State> {
        let mut after = self.states[state.0 as usize].clone();
        if !after.is_valid_step(action, &true) {
            return None;
        }
        let known = self.states.iter().position(|state| *state == after);
        Some(State(known.unwrap_or_else(|| {
            self.states.push(after);
            self.states.len() - 1
        }) as u32))
    }

    fn effect(&self, action: &Plain) -> Effect {
        match action {
            _ if !self.has_hints => Effect::Any,
            Action::Read(_) => Effect::None,
            Action::Write(_) => Effect::Overwrite,
            Action::Append(_) => Effect::Blind,
            Action::Cas { seen: Seen::Matched, .. } => Effect::Any,
            Action::Cas { .. } => Effect::None,
        }
    }
}

/// One small history, which may have wrong results.
struct Case {
    history: KeyHistory,
    plain: Vec<Operation<Plain>>,
    key: Key,
    values: Values,
    initial: Value,
}

fn small(appends: bool, random: &mut Rng) -> Case {
    let mut values = Values::new();
    let kind = random.u32(..4);
    let shape = Shape {
        operations: 1 + random.usize(..10),
        clients: 1 + random.usize(..4),
        indeterminate_permille: random.u32(..400),
        values: random.u32(..6).saturating_sub(2),
        reads_percent: 30 + random.u32(..20),
        cas_percent: random.u32(..30),
        deletes_percent: if kind == 0 { 10 } else { 0 },
        appends_percent: if appends { 30 } else { 0 },
        not_old: kind == 1,
        crowded: random.bool(),
    };
    let initial = match random.u32(..3) {
        0 => values.intern(b"v0."),
        1 if appends => values.intern(b""),
        _ => Value::MISSING,
    };
    let mut history = random::legal(&shape, initial, &mut values, random);
    for _ in 0..random.u32(..4) {
        random::corrupt(&mut history, random);
    }
    let plain = history.operations.iter().map(|op| spelt(op, &values)).collect();
    let key = Key(values.bytes(initial).map(<[u8]>::to_vec));
    Case { history, plain, key, values, initial }
}

impl std::fmt::Display for Case {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let text = |value: &Option<Vec<u8>>| {
            value.as_ref().map(|bytes| String::from_utf8_lossy(bytes).into_owned())
        };
        write!(f, "initially {:?}", text(&self.key.0))?;
        for Operation { process, invoke, complete, action } in &self.plain {
            write!(f, "\n{invoke:>4} {complete:>5} process {process}: ")?;
            match action {
                Action::Read(value) => write!(f, "read {:?}", text(value))?,
                Action::Write(value) => write!(f, "write {:?}", text(value))?,
                Action::Append(value) => write!(f, "append {:?}", text(value))?,
                Action::Cas { old, new, seen: Seen::Current(value) } => {
                    write!(f, "cas {:?} {:?} found {:?}", text(old), text(new), text(value))?;
                }
                Action::Cas { old, new, seen } => {
                    write!(f, "cas {:?} {:?}: {seen:?}", text(old), text(new))?;
                }
            }
        }
        Ok(())
    }
}

fn assert_witness(case: &Case, witness: &[u32]) {
    let Case { plain, key, .. } = case;
    let mut key = key.clone();
    for (index, &at) in witness.iter().enumerate() {
        assert!(key.invoke(&plain[at as usize].action), "{witness:?} of {case}");
        let is_late = |&other: &u32| plain[at as usize].complete < plain[other as usize].invoke;
        assert!(!witness[..index].iter().any(is_late), "{witness:?} of {case}");
    }
    let mut placed = witness.to_vec();
    placed.sort_unstable();
    placed.dedup();
    assert_eq!(placed.len(), witness.len(), "{witness:?} of {case}");
    let is_missing = |&at: &u32| !plain[at as usize].is_indeterminate() && !placed.contains(&at);
    assert_eq!((0..plain.len() as u32).find(is_missing), None, "{witness:?} of {case}");
}

/// Asserts that a counterexample adds no constraint to the history, and that it is impossible
/// alone.
fn assert_counterexample(case: &Case, violation: &Violation) {
    let evidence: Vec<Operation> = violation.evidence.iter().map(|one| one.counts_as).collect();
    for Evidence { operation, counts_as, shown_by } in &violation.evidence {
        assert!(case.history.operations.contains(operation), "{violation:?} of {case}");
        assert_weaker(counts_as, operation);
        if let Some(by) = *shown_by {
            assert!(operation.is_indeterminate() || counts_as.is_indeterminate());
            assert!(!violation.evidence[by].operation.is_indeterminate() || by < evidence.len());
        }
    }
    assert!(violation.offending < evidence.len(), "{violation:?}");
    let evidence: Vec<Operation<Plain>> =
        evidence.iter().map(|op| spelt(op, &case.values)).collect();
    assert!(!any_order(&evidence, 0, &case.key), "{violation:?} of {case}");
}

/// Asserts that every order that explains `whole` also explains `part`.
fn assert_weaker(part: &Operation, whole: &Operation) {
    assert_eq!((part.process, part.invoke), (whole.process, whole.invoke));
    assert!(part.complete == whole.complete || part.is_indeterminate());
    let is_weaker = match (part.action, whole.action) {
        (part, whole) if part == whole => true,
        (Action::Write(state), Action::Read(seen)) => state == seen,
        (Action::Write(state), Action::Cas { new, seen: Seen::Matched, .. }) => state == new,
        (Action::Write(state), Action::Cas { seen: Seen::Current(seen), .. }) => state == seen,
        _ => false,
    };
    assert!(is_weaker, "{part:?} of {whole:?}");
}

#[test]
#[ignore = "slow"]
fn search_agrees_with_exhaustive_search() {
    let seed = random::seed(1);
    let mut counts = [0; 2];
    for round in 0..histories() {
        let case = small(true, &mut Rng::with_seed(seed.wrapping_add(round)));
        let mut spec = Adapted { states: vec![case.key.clone()], has_hints: round % 2 == 0 };
        // Nearly all of these histories are too small for the widths of `search`.
        let widths = [&[][..], &[1], &[1, 2, 3]][round as usize % 3];
        let outcome = search_in_passes(&mut spec, &case.plain, &Bounds::default(), widths);
        let is_valid = any_order(&case.plain, 0, &case.key);
        assert_eq!(is_valid, tester(&case.plain, &case.key), "SEED={}", seed + round);
        counts[usize::from(is_valid)] += 1;
        match outcome {
            Outcome::Linearizable(witness) if is_valid => assert_witness(&case, &witness),
            Outcome::Impossible(_) if !is_valid => {}
            other => panic!("SEED={}: {other:?} of {case}", seed + round),
        }
    }
    println!("{} invalid, {} valid", counts[0], counts[1]);
    assert!(counts.iter().all(|&count| count > histories() / 5), "{counts:?}");
}

fn assert_agreement(has_appends: bool) {
    let seed = random::seed(1);
    let mut counts = [0; 2];
    for round in 0..histories() {
        let case = small(has_appends, &mut Rng::with_seed(seed.wrapping_add(round)));
        let verdict = check(&case.history, &case.values, case.initial, &Bounds::default());
        let is_valid = any_order(&case.plain, 0, &case.key);
        if round % 8 == 0 {
            assert_eq!(is_valid, tester(&case.plain, &case.key), "SEED={}", seed + round);
        }
        counts[usize::from(is_valid)] += 1;
        if !has_appends {
            // Where the zones decide, the search must come to the same.
            let mut register = Register::new(case.initial);
            let outcome = search(&mut register, &case.history.operations, &Bounds::default());
            let agrees = match outcome {
                Outcome::Linearizable(witness) => {
                    assert_witness(&case, &witness);
                    is_valid
                }
                Outcome::Impossible(_) => !is_valid,
                Outcome::Undecided(_) => false,
            };
            assert!(agrees, "SEED={}: {case}", seed + round);
        }
        match verdict {
            Ok(Verdict::Valid { witness }) if is_valid => assert_witness(&case, &witness),
            Ok(Verdict::Invalid { violations, omitted: 0 }) if !is_valid => {
                assert!(!violations.is_empty());
                violations.iter().for_each(|violation| assert_counterexample(&case, violation));
            }
            other => panic!("SEED={}: {other:?} of {case}", seed + round),
        }
    }
    println!("{} invalid, {} valid", counts[0], counts[1]);
    assert!(counts.iter().all(|&count| count > histories() / 5), "{counts:?}");
}

#[test]
fn registers_are_checked_like_exhaustive_search() {
    assert_agreement(false);
}

#[test]
fn appends_are_checked_like_exhaustive_search() {
    assert_agreement(true);
}

#[test]
#[ignore = "slow"]
fn the_engines_agree_on_histories_too_long_to_exhaust() {
    let seed = random::seed(1);
    let mut counts = [0; 2];
    for round in 0..histories() / 4 {
        let random = &mut Rng::with_seed(seed.wrapping_add(round));
        let shape = Shape {
            indeterminate_permille: random.u32(..200),
            values: 50 * random.u32(..2),
            ..Shape::register(20 + random.usize(..100), 1 + random.usize(..8))
        };
        let mut values = Values::new();
        let initial = Value::MISSING;
        let mut history = random::legal(&shape, initial, &mut values, random);
        for _ in 0..random.u32(..2) {
            random::corrupt(&mut history, random);
        }
        let bounds = Bounds::default();
        let verdict = check(&history, &values, initial, &bounds).expect("the proof is correct");
        // These return to checkpoints.
        let widths = [1, 1, 2, 4];
        let mut spec = Register::new(initial);
        let outcome = search_in_passes(&mut spec, &history.operations, &bounds, &widths);
        counts[usize::from(matches!(verdict, Verdict::Valid { .. }))] += 1;
        match (&verdict, &outcome) {
            (Verdict::Valid { .. }, Outcome::Linearizable(_)) => {}
            (Verdict::Invalid { .. }, Outcome::Impossible(_)) => {}
            _ => panic!("SEED={}: {verdict:?}, but {outcome:?}", seed + round),
        }
    }
    println!("{} invalid, {} valid", counts[0], counts[1]);
    assert!(counts.iter().all(|&count| count > histories() / 40), "{counts:?}");
}

#[test]
fn few_values_and_lost_operations_take_little_work() {
    let seed = random::seed(1);
    let shape = Shape { values: 5, indeterminate_permille: 10, ..Shape::register(2_000, 20) };
    let (mut values, initial) = (Values::new(), Value::MISSING);
    let history = random::legal(&shape, initial, &mut values, &mut Rng::with_seed(seed));
    let bounds = Bounds { configurations: 250_000, time: None, ..Bounds::default() };
    let outcome = search(&mut Register::new(initial), &history.operations, &bounds);
    assert!(matches!(outcome, Outcome::Linearizable(_)), "{outcome:?}");
}
