//! Checks keys: by [`zones`] if they decide, otherwise by [`search`].

use std::panic::resume_unwind;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use super::counterexample::{Confirmed, Shrinker, search_any};
use super::verdict::Verdict;
use super::zones::Numbering;
use super::{repeated, search, zones};
use crate::bounds::{Bounds, Limit, Undecided, Unproven};
use crate::history::{Action, History, KeyHistory, Operation, Value, Values};
use crate::linearizability::replay::Replay;
use crate::proof::check_witness;
use crate::specification::SequentialSpec;

/// Checks all keys in parallel. Returns a verdict for each of `history.keys`, in the same order.
/// `initial`: the value of each key before its first operation. `bounds`: limits for each key.
/// Fails and panics as [`check`] does.
pub fn check_all(
    history: &History,
    initial: Value,
    bounds: &Bounds,
) -> Vec<Result<Verdict, Unproven>> {
    in_parallel(history.keys.len(), |index, numbering| {
        check_numbered(&history.keys[index], &history.values, initial, bounds, None, numbering)
    })
}

/// As [`check_all`], but all keys together have time until `deadline`. A hard key cannot take the
/// time of the others: each first gets a part of its share, and those that need more share the rest.
pub fn check_all_until(
    history: &History,
    initial: Value,
    bounds: &Bounds,
    deadline: Instant,
) -> Vec<Result<Verdict, Unproven>> {
    let check = |key: usize, shares: usize, numbering: &mut Numbering| {
        let time = left(deadline) / u32::try_from(shares).unwrap_or(u32::MAX);
        let bounds = Bounds { time: Some(time), ..*bounds };
        let key = &history.keys[key];
        check_numbered(key, &history.values, initial, &bounds, Some(deadline), numbering)
    };
    let (count, threads) = (history.keys.len(), threads());
    let mut verdicts = in_parallel(count, |key, numbering| {
        check(
            key,
            if count <= threads { 1 } else { 4 * (count - key).div_ceil(threads) },
            numbering,
        )
    });
    let is_late = |&key: &usize| {
        matches!(verdicts[key], Ok(Verdict::Unknown(Undecided { limit: Limit::Time, .. })))
    };
    let late: Vec<usize> = (0..count).filter(is_late).collect();
    let again = in_parallel(late.len(), |at, numbering| {
        let shares = (late.len() - at).div_ceil(threads);
        (!left(deadline).is_zero()).then(|| check(late[at], shares, numbering))
    });
    for (key, verdict) in late.into_iter().zip(again) {
        if let Some(verdict) = verdict {
            verdicts[key] = verdict;
        }
    }
    verdicts
}

fn left(deadline: Instant) -> Duration {
    deadline.saturating_duration_since(Instant::now())
}

fn threads() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// Returns the results of `check` for all indexes below `count`.
fn in_parallel<T: Send>(count: usize, check: impl Fn(usize, &mut Numbering) -> T + Sync) -> Vec<T> {
    let next = AtomicUsize::new(0);
    let work = || {
        let mut numbering = Numbering::default();
        let mut verdicts = Vec::new();
        loop {
            let index = next.fetch_add(1, Ordering::Relaxed);
            if index >= count {
                return verdicts;
            }
            verdicts.push((index, check(index, &mut numbering)));
        }
    };
    let mut verdicts: Vec<_> = std::thread::scope(|scope| {
        let workers = threads().min(count);
        let workers: Vec<_> = (0..workers).map(|_| scope.spawn(work)).collect();
        workers
            .into_iter()
            .flat_map(|worker| worker.join().unwrap_or_else(|panic| resume_unwind(panic)))
            .collect()
    });
    verdicts.sort_unstable_by_key(|&(index, _)| index);
    verdicts.into_iter().map(|(_, verdict)| verdict).collect()
}

/// Checks whether the history of one key is linearizable.
/// `values`: the table with the values of `key`. `initial`: the value before the first operation.
/// Fails if the proof of the verdict is wrong, which is a bug of the checker.
/// Panics if the operations are not ordered by invocation, or if one completes before its
/// invocation.
pub fn check(
    key: &KeyHistory,
    values: &Values,
    initial: Value,
    bounds: &Bounds,
) -> Result<Verdict, Unproven> {
    check_numbered(key, values, initial, bounds, None, &mut Numbering::default())
}

/// `deadline`: the end of all work, including that on counterexamples.
fn check_numbered(
    key: &KeyHistory,
    values: &Values,
    initial: Value,
    bounds: &Bounds,
    deadline: Option<Instant>,
    numbering: &mut Numbering,
) -> Result<Verdict, Unproven> {
    let operations = &key.operations[..];
    assert!(operations.is_sorted_by(|a, b| a.invoke < b.invoke), "by invocation");
    assert!(operations.iter().all(|op| op.invoke < op.complete), "completed before it was invoked");
    let has_appends = operations.iter().any(|op| matches!(op.action, Action::Append(_)));
    let shrinker = || Shrinker::new(operations, values, initial, bounds, deadline, has_appends);
    let outcome = if has_appends {
        search_any(operations, values, initial, bounds)
    } else {
        match zones::check(operations, &key.aborted, initial, numbering) {
            zones::Outcome::Linearizable(witness) => {
                return valid(operations, values, initial, witness);
            }
            zones::Outcome::Impossible { violations, omitted } => {
                let mut shrinker = shrinker();
                let checked = violations.into_iter().map(|one| shrinker.finish(one, None));
                return invalid(checked, omitted);
            }
            zones::Outcome::Ambiguous => repeated::search(operations, initial, bounds, numbering),
        }
    };
    match outcome {
        search::Outcome::Linearizable(witness) => valid(operations, values, initial, witness),
        search::Outcome::Impossible(stuck) => invalid([shrinker().explain(operations, stuck)], 0),
        search::Outcome::Undecided(undecided) => Ok(Verdict::Unknown(undecided)),
    }
}

/// The verdict for the violations in `checked`: unknown if none could be verified within the
/// bounds.
/// `omitted`: number of further violations.
fn invalid(
    checked: impl IntoIterator<Item = Result<Confirmed, Unproven>>,
    omitted: u64,
) -> Result<Verdict, Unproven> {
    let (mut violations, mut undecided) = (Vec::new(), None);
    for checked in checked {
        match checked? {
            Ok(violation) => violations.push(violation),
            Err(why) => undecided = Some(why),
        }
    }
    match undecided {
        Some(why) if violations.is_empty() => Ok(Verdict::Unknown(why)),
        _ => Ok(Verdict::Invalid { violations, omitted }),
    }
}

fn valid(
    operations: &[Operation],
    values: &Values,
    initial: Value,
    witness: Vec<u32>,
) -> Result<Verdict, Unproven> {
    let mut replay = Replay::new(values, initial);
    match check_witness(operations, &witness, |action| replay.invoke(action)) {
        Ok(()) => Ok(Verdict::Valid { witness }),
        Err(wrong) => Err(Unproven { claim: format!("valid, but in the witness {wrong}") }),
    }
}
