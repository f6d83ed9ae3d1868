//! Random models, as tables of transitions, with random histories. Brute force gives the verdict, and
//! checks each statement of an explanation against the whole history.

use std::collections::{BTreeSet, HashSet};
use std::fmt;
use std::hash::{Hash, Hasher};
use std::rc::Rc;

use fastrand::Rng;
use quorate_consistency::Bounds;
use quorate_consistency::object::{
    Call, Deterministic, Impasse, ObjectModel, SequentialSpec, Verdict, check, explain,
};

use crate::random;

type Calls = Vec<Call<u8, u8>>;

/// For each state and operation, the possible results, each with the next state. Never empty.
type Table = Vec<Vec<Vec<(u8, u8)>>>;

#[derive(Clone)]
struct At {
    table: Rc<Table>,
    state: u8,
    /// Whether all states have the same hash.
    collides: bool,
}

impl PartialEq for At {
    fn eq(&self, other: &At) -> bool {
        self.state == other.state
    }
}

impl Hash for At {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_u8(if self.collides { 0 } else { self.state });
    }
}

impl fmt::Debug for At {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "state {}", self.state)
    }
}

impl At {
    fn row(&self, op: u8) -> &[(u8, u8)] {
        &self.table[self.state as usize][op as usize]
    }

    fn after(&self, call: &Call<u8, u8>) -> Vec<At> {
        let fits = |ret: u8| call.completed.is_none_or(|(_, recorded)| recorded == ret);
        let row = self.row(call.op).iter().filter(|(ret, _)| fits(*ret));
        row.map(|&(_, state)| At { state, ..self.clone() }).collect()
    }
}

impl ObjectModel for At {
    type Op = u8;
    type Ret = u8;

    fn outcomes(&self, op: &u8, _: Option<&u8>) -> Vec<(u8, At)> {
        self.row(*op).iter().map(|&(ret, state)| (ret, At { state, ..self.clone() })).collect()
    }
}

/// A table as a `SequentialSpec` expresses it: `invoke` knows only the first result.
#[derive(Clone, PartialEq, Hash, Debug)]
struct Specified<const HAS_SEVERAL: bool>(At);

impl SequentialSpec for Specified<false> {
    type Op = u8;
    type Ret = u8;

    fn invoke(&mut self, op: &u8) -> u8 {
        let (ret, state) = self.0.row(*op)[0];
        self.0.state = state;
        ret
    }
}

impl SequentialSpec for Specified<true> {
    type Op = u8;
    type Ret = u8;

    fn invoke(&mut self, op: &u8) -> u8 {
        let (ret, state) = self.0.row(*op)[0];
        self.0.state = state;
        ret
    }

    fn is_valid_step(&mut self, op: &u8, recorded: &u8) -> bool {
        let found = self.0.row(*op).iter().find(|(ret, _)| ret == recorded).copied();
        found.inspect(|&(_, state)| self.0.state = state).is_some()
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Choice {
    /// Each step has one result.
    None,
    /// The result determines the next state.
    Visible,
    Hidden,
}

const OPS: u8 = 7;
const RESULTS: u8 = 3;

fn model(choice: Choice, random: &mut Rng) -> At {
    let states = random.u8(2..7);
    // Real objects have reads and overwrites, for which the search has rules.
    let styles: Vec<u8> = (0..OPS).map(|_| random.u8(..4)).collect();
    let mut row = |state: u8, op: u8| {
        let count = if choice == Choice::None { 1 } else { random.usize(1..3) };
        let outcomes = (0..count).map(|_| match styles[op as usize] {
            0 => (state % RESULTS, state),
            1 => (0, op % states),
            _ => (random.u8(..RESULTS), random.u8(..states)),
        });
        let mut outcomes: Vec<(u8, u8)> = outcomes.collect();
        if choice == Choice::Visible {
            outcomes.dedup_by_key(|(ret, _)| *ret);
            // A second result is one that `invoke` never gives, so the history may not show it either.
            if let Some((ret, _)) = outcomes.get_mut(1) {
                *ret += RESULTS;
            }
        }
        outcomes
    };
    let table = (0..states).map(|state| (0..OPS).map(|op| row(state, op)).collect()).collect();
    At { table: Rc::new(table), state: 0, collides: random.u8(..8) == 0 }
}

/// A history that happened, in which up to two results are then changed. One in `rarity` calls is
/// indeterminate.
fn history(initial: &At, length: u64, rarity: u8, random: &mut Rng) -> Calls {
    let mut at = initial.clone();
    let spread = [1, 12, 25, 50][random.usize(..4)];
    let mut calls = Calls::new();
    for process in 0..random.u64(1..=length) {
        let op = random.u8(..OPS);
        let (ret, state) = *random.choice(at.row(op)).expect("a row is never empty");
        let now = 100 + 10 * process;
        let is_indeterminate = random.u8(..rarity) == 0;
        if !is_indeterminate || random.bool() {
            at.state = state;
        }
        let completed = (!is_indeterminate).then(|| (now + random.u64(..spread), ret));
        calls.push(Call { process, op, invoked: now - random.u64(..spread), completed });
    }
    for _ in 0..random.u8(..3) {
        let changed = random.usize(..calls.len());
        if let Some((_, ret)) = &mut calls[changed].completed {
            *ret = random.u8(..RESULTS);
        }
    }
    calls
}

fn precedes(one: &Call<u8, u8>, other: &Call<u8, u8>) -> bool {
    one.completed.is_some_and(|(end, _)| end < other.invoked)
}

/// Whether some legal order has all of `calls` that complete at `end` or before.
fn reaches(at: &At, calls: &[Call<u8, u8>], end: u64) -> bool {
    if calls.iter().all(|call| call.completed.is_none_or(|(completed, _)| completed > end)) {
        return true;
    }
    calls.iter().enumerate().any(|(index, first)| {
        let rest = || [&calls[..index], &calls[index + 1..]].concat();
        !calls.iter().any(|other| precedes(other, first))
            && at.after(first).iter().any(|next| reaches(next, &rest(), end))
    })
}

fn is_linearizable(at: &At, calls: &[Call<u8, u8>]) -> bool {
    reaches(at, calls, u64::MAX)
}

/// The states in which `order` can end. Panics if it contradicts real time.
fn ends(initial: &At, order: &[Call<u8, u8>]) -> Vec<At> {
    let mut states = vec![initial.clone()];
    for (index, call) in order.iter().enumerate() {
        assert!(!order[index + 1..].iter().any(|later| precedes(later, call) || later == call));
        states = states.iter().flat_map(|state| state.after(call)).collect();
        states.sort_by_key(|at| at.state);
        states.dedup();
    }
    states
}

/// Checks the verdict and its proof. Returns its place in the order valid, invalid, unknown.
fn assert_right(initial: &At, calls: &Calls, verdict: &Verdict<u8, u8>) -> usize {
    match verdict {
        Verdict::Valid(order) => {
            assert!(!ends(initial, order).is_empty(), "the witness is illegal");
            assert!(calls.iter().all(|call| call.completed.is_none() || order.contains(call)));
            0
        }
        Verdict::Invalid(part) => {
            assert!(!is_linearizable(initial, calls), "a correct history is accused");
            assert!(!is_linearizable(initial, part), "the counterexample has an order");
            1
        }
        Verdict::Unknown(_) => 2,
    }
}

/// Checks each statement of an explanation. Calls that complete at the same time as the accused one may
/// be on either side of it.
fn assert_true(initial: &At, calls: &Calls, impasse: &Impasse<At>) {
    let Impasse { call, order, state, possible, changed_by, ended_by, rivals, .. } = impasse;
    let (end, recorded) = call.completed.expect("only a result can be wrong");
    assert!(!reaches(initial, calls, end), "the call can be placed");
    assert!(!order.contains(call) && order.iter().all(|placed| placed.invoked <= end));
    let mut earlier = calls.iter().filter(|other| other.completed.is_some_and(|(at, _)| at < end));
    assert!(earlier.all(|other| order.contains(other)), "there is a longer order");
    assert!(ends(initial, order).contains(state), "the order does not lead to the state");

    let results = |at: &At| BTreeSet::from_iter(at.row(call.op).iter().map(|(ret, _)| *ret));
    assert_eq!(BTreeSet::from_iter(possible.iter().copied()), results(state));
    assert!(!possible.contains(&recorded));

    // If the results that came later are unknown, the call is innocent or not. Ties count as later.
    let without_results = |is_unknown: &dyn Fn(&Call<u8, u8>) -> bool| {
        let relaxed = calls.iter().map(|other| match other.completed {
            _ if other == call => other.clone(),
            Some((at, _)) if at >= end && is_unknown(other) => Call { completed: None, ..*other },
            Some((at, ret)) if at == end => Call { completed: Some((at + 1, ret)), ..*other },
            _ => other.clone(),
        });
        reaches(initial, &Vec::from_iter(relaxed), end)
    };
    assert!(rivals.iter().all(|rival| !precedes(rival, call) && !precedes(call, rival)));
    if !rivals.is_empty() {
        assert!(without_results(&|other| rivals.contains(other)), "the rivals are not the cause");
    } else if calls
        .iter()
        .all(|other| other == call || other.completed.is_none_or(|(at, _)| at != end))
    {
        assert!(!without_results(&|_| true), "an innocent call is accused alone");
    }

    // One sequence of states must fit both statements about earlier calls.
    let mut states = vec![initial.clone()];
    for (position, placed) in order.iter().enumerate() {
        let agrees = |before: &At, after: &At| {
            let changes = results(before) != results(after);
            let ends = results(before).contains(&recorded) && !results(after).contains(&recorded);
            [(changed_by, changes), (ended_by, ends)]
                .iter()
                .all(|&(&last, does)| Some(position) < last || does == (Some(position) == last))
        };
        let next = |before: &At| {
            Vec::from_iter(before.after(placed).into_iter().filter(|after| agrees(before, after)))
        };
        states = states.iter().flat_map(next).collect();
    }
    assert!(states.contains(state), "another call has changed the result");
}

/// Calls `test` for many models and histories, and returns how often it returned each number.
fn counts(choice: Choice, test: impl Fn(&At, &Calls) -> usize) -> [u64; 3] {
    let first = random::seed(1);
    let mut counts = [0; 3];
    for seed in first..first + random::count(12_000) {
        let mut random = Rng::with_seed(seed);
        let initial = model(choice, &mut random);
        let calls = history(&initial, 9, 5, &mut random);
        let tested =
            std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| test(&initial, &calls)));
        let failed = |_| panic!("SEED={seed}: {calls:?} in {:?}", initial.table);
        counts[tested.unwrap_or_else(failed)] += 1;
    }
    println!("valid, invalid, unknown: {counts:?}");
    counts
}

#[test]
fn specification_with_one_result_is_always_decided() {
    let [valid, invalid, unknown] = counts(Choice::None, |initial, calls| {
        let verdict = check(
            calls.clone(),
            Deterministic(Specified::<false>(initial.clone())),
            &Bounds::default(),
        );
        assert_right(initial, calls, &verdict.expect("it is proven"))
    });
    assert!(valid > 500 && invalid > 500 && unknown == 0);
}

#[test]
fn specification_with_several_results_is_accused_only_without_a_guess() {
    let [valid, invalid, unknown] = counts(Choice::Visible, |initial, calls| {
        let verdict = check(calls.clone(), Specified::<true>(initial.clone()), &Bounds::default());
        let verdict = verdict.expect("it is proven");
        if let Verdict::Unknown(undecided) = &verdict {
            let text = undecided.to_string();
            assert!(text.contains("Deterministic") && text.contains("ObjectModel"), "{text}");
            let lost = calls.iter().filter(|call| call.completed.is_none());
            let first = lost.map(|call| call.invoked).min().expect("a call is indeterminate");
            assert!(reaches(initial, calls, first - 1), "the violation precedes all guesses");
        }
        assert_right(initial, calls, &verdict)
    });
    assert!(valid > 500 && invalid > 100 && unknown > 100);
}

#[test]
fn model_with_several_successors_gets_the_verdict_of_brute_force_and_true_reasons() {
    for choice in [Choice::None, Choice::Visible, Choice::Hidden] {
        let [valid, invalid, unknown] = counts(choice, |initial, calls| {
            let explained = explain(calls.clone(), initial.clone(), &Bounds::default());
            let explained = explained.expect("it is proven");
            if let Verdict::Invalid(part) = &explained.verdict {
                let impasse = explained.impasse.as_ref().expect("there is time");
                assert_true(initial, calls, impasse);
                assert!(part.contains(&impasse.call));
            }
            assert_right(initial, calls, &explained.verdict)
        });
        assert!(valid > 500 && invalid > 300 && unknown == 0);
    }
}

/// Whether `calls` have a legal order, by the set of all pairs of a state and the calls that led to it.
fn has_order_by_subsets(initial: &At, calls: &Calls) -> bool {
    let mut known = HashSet::from([(0_u128, initial.state)]);
    let mut open = vec![(0_u128, initial.clone())];
    while let Some((placed, at)) = open.pop() {
        let left = || calls.iter().enumerate().filter(|(index, _)| placed >> index & 1 == 0);
        let Some(end) = left().filter_map(|(_, call)| Some(call.completed?.0)).min() else {
            return true;
        };
        for (index, call) in left().filter(|(_, call)| call.invoked <= end) {
            let next = at.after(call).into_iter().map(|next| (placed | 1 << index, next));
            open.extend(next.filter(|(placed, next)| known.insert((*placed, next.state))));
        }
    }
    false
}

/// The search tries the most recent kinds of indeterminate calls before the others.
#[test]
fn many_kinds_of_indeterminate_calls_are_all_tried() {
    random::with_both_verdicts(2_000, |seed| {
        let mut random = Rng::with_seed(seed);
        let initial = model(Choice::None, &mut random);
        let mut calls = history(&initial, 5, u8::MAX, &mut random);
        let mut ops = Vec::from_iter(0..OPS);
        random.shuffle(&mut ops);
        let lost =
            (0..).zip(ops).map(|(invoked, op)| Call { process: 99, op, invoked, completed: None });
        calls.extend(lost.take(6));
        let verdict =
            check(calls.clone(), initial.clone(), &Bounds::default()).expect("it is proven");
        assert_eq!(verdict.is_valid(), has_order_by_subsets(&initial, &calls), "SEED={seed}");
        Some(verdict.is_valid())
    });
}

/// With little memory, the search frees states, drops levels, and starts again.
#[test]
fn bound_on_memory_changes_no_verdict() {
    let first = random::seed(1);
    let mut counts = [0; 3];
    for seed in first..first + random::count(2_000) {
        let mut random = Rng::with_seed(seed);
        let initial = model(Choice::Hidden, &mut random);
        let calls = history(&initial, 120, 40, &mut random);
        let bounds = Bounds { memory_bytes: random.u64(4_000..60_000), ..Bounds::default() };
        let verdict = check(calls.clone(), initial.clone(), &bounds).expect("it is proven");
        let is_valid = verdict.is_valid();
        if let Verdict::Unknown(_) = verdict {
            counts[2] += 1;
            continue;
        }
        assert_eq!(is_valid, has_order_by_subsets(&initial, &calls), "SEED={seed}");
        counts[usize::from(!is_valid)] += 1;
    }
    let [valid, invalid, unknown] = counts;
    assert!(invalid > 30 && unknown < valid, "{counts:?}");
}
