//! Each claim of an explanation must be true of the whole history, not only of its counterexample.
//!
//! `SEED=` repeats a run; `HISTORIES=` sets the number of histories for each test.

use std::collections::{BTreeMap, HashSet};
use std::hash::Hash;

use fastrand::Rng;
use quorate_consistency::history::Rank;

use crate::random;

mod objects;
mod registers;

/// The claims of the explanations of one history that do not hold.
#[derive(Default)]
struct Claims {
    /// Number of violations.
    violations: usize,
    /// Each false claim, with its explanation and its history.
    wrong: BTreeMap<String, String>,
}

/// An operation for the exhaustive search.
struct Step<A> {
    invoke: Rank,
    complete: Rank,
    /// Whether it may have no effect at all.
    is_optional: bool,
    action: A,
}

/// Fails with the number of histories for each false claim, and the shortest example.
fn assert_true_claims(thorough: u64, check: impl Fn(&mut Rng) -> Claims) {
    let first = random::seed(7);
    let count = random::count(thorough);
    let mut invalid = 0;
    let mut wrong: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for seed in (0..count).map(|round| first.wrapping_add(round)) {
        let claims = check(&mut Rng::with_seed(seed));
        invalid += u64::from(claims.violations > 0);
        for (claim, example) in claims.wrong {
            wrong.entry(claim).or_default().push(format!("SEED={seed} {example}"));
        }
    }

    println!("{invalid} of {count} histories are invalid");
    for (claim, examples) in &wrong {
        let shortest = examples.iter().min_by_key(|example| example.len()).expect("it has one");
        println!("false in {} histories: {claim}\n{shortest}\n", examples.len());
    }
    assert!(wrong.is_empty(), "false claims: {:?}", wrong.keys());
    assert!(invalid >= count / 10, "too few histories are invalid");
}

/// Whether `steps` have a legal order. `apply`: changes the state, and returns whether the recorded
/// result is right.
fn has_order<S: Clone + Eq + Hash, A>(
    initial: S,
    steps: &[Step<A>],
    apply: impl Fn(&mut S, &A) -> bool,
) -> bool {
    let mut visited = HashSet::new();
    let mut stack = vec![(0_u32, initial)];
    while let Some((done, state)) = stack.pop() {
        if !visited.insert((done, state.clone())) {
            continue;
        }
        let left = (0..steps.len()).filter(|index| done >> index & 1 == 0);
        let due = left.clone().map(|index| steps[index].complete).min().unwrap_or(Rank::NEVER);
        if due == Rank::NEVER {
            return true;
        }

        for index in left.filter(|&index| steps[index].invoke < due) {
            let step = &steps[index];
            if step.is_optional && step.complete == due {
                stack.push((done | 1 << index, state.clone()));
            }
            let mut next = state.clone();
            if apply(&mut next, &step.action) {
                stack.push((done | 1 << index, next));
            }
        }
    }
    false
}
