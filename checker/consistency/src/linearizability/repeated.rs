//! Searches a register whose values repeat: only its ambiguous operations, if that is possible.

use std::time::Instant;

use super::counterexample::{counted, prefix};
use super::search::{self, Outcome};
use super::spec::Register;
use super::zones::{self, Decision, Numbering};
use crate::bounds::Bounds;
use crate::history::{Operation, Value};

/// Configurations per operation within which a search of the whole history counts as easy.
const EASY_EFFORT: u64 = 20;

/// Maximum number of configurations per operation for the search of a reduced prefix.
const PREFIX_EFFORT: u64 = 1_000;

/// As [`search::search`], for the operations of a register without appends.
pub(super) fn search(
    operations: &[Operation],
    initial: Value,
    bounds: &Bounds,
    numbering: &mut Numbering,
) -> Outcome {
    let started = Instant::now();
    let within = |effort: u64| Bounds {
        configurations: effort.saturating_mul(operations.len() as u64).min(bounds.configurations),
        time: bounds.time.map(|time| time.saturating_sub(started.elapsed())),
        ..*bounds
    };
    let search_all =
        |effort| search::search(&mut Register::new(initial), operations, &within(effort));
    match zones::decide(operations, initial, bounds, numbering) {
        Decision::Linearizable(witness) => return Outcome::Linearizable(witness),
        Decision::Undecided(undecided) => return Outcome::Undecided(undecided),
        Decision::Irreducible => return search_all(u64::MAX),
        Decision::Impossible => {}
    }

    // The reduced history does not show which operation is the first that fits nowhere.
    let outcome = search_all(EASY_EFFORT);
    debug_assert!(!matches!(outcome, Outcome::Linearizable(_)), "the reduction is exact");
    if !matches!(outcome, Outcome::Undecided(_)) {
        return outcome;
    }
    let stuck = first_impossible(operations, |prefix| {
        let bounds = within(PREFIX_EFFORT);
        match zones::decide(prefix, initial, &bounds, numbering) {
            Decision::Linearizable(_) => Some(false),
            Decision::Impossible => Some(true),
            Decision::Undecided(_) | Decision::Irreducible => None,
        }
    });
    stuck.map_or_else(|| search_all(u64::MAX), Outcome::Impossible)
}

/// Returns the index of the operation whose completion ends the shortest impossible prefix of
/// `operations`, by bisection. `None` if `is_impossible` cannot decide a prefix.
fn first_impossible(
    operations: &[Operation],
    mut is_impossible: impl FnMut(&[Operation]) -> Option<bool>,
) -> Option<u32> {
    let completed = operations.iter().zip(0..).filter(|(op, _)| !op.is_indeterminate());
    let mut ends: Vec<_> = completed.map(|(op, index)| (op.complete, index)).collect();
    ends.sort_unstable();

    let mut candidates = &ends[..];
    while candidates.len() > 1 {
        let (early, late) = candidates.split_at(candidates.len() / 2);
        let &(end, _) = early.last()?;
        candidates = if is_impossible(&counted(&prefix(operations, end)))? { early } else { late };
    }
    candidates.first().map(|&(_, index)| index)
}
