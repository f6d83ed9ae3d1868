//! Verifies the proofs of verdicts. Shares no code with the algorithms that find them, so that it
//! does not repeat their errors.

use std::fmt::Debug;

use crate::history::Operation;
use crate::specification::SequentialSpec;

/// Checks that `witness` is a linearization of `operations`: see
/// [`Verdict::Valid`](crate::linearizability::Verdict::Valid). Fails with a description of the first error.
/// `apply`: applies an action to the object, and returns whether the recorded result is right.
pub(crate) fn check_witness<A>(
    operations: &[Operation<A>],
    witness: &[u32],
    mut apply: impl FnMut(&A) -> bool,
) -> Result<(), String> {
    let mut is_placed = vec![false; operations.len()];
    let mut latest_invoke = None;
    for &index in witness {
        let Some(operation) = operations.get(index as usize) else {
            return Err(format!("operation {index} does not exist"));
        };
        if std::mem::replace(&mut is_placed[index as usize], true) {
            return Err(format!("operation {index} takes effect twice"));
        }
        if latest_invoke.is_some_and(|invoke| operation.complete < invoke) {
            return Err(format!(
                "operation {index} follows one that was invoked after it completed"
            ));
        }
        latest_invoke = latest_invoke.max(Some(operation.invoke));
        if !apply(&operation.action) {
            return Err(format!("operation {index} has a wrong result"));
        }
    }
    let missing = operations
        .iter()
        .zip(is_placed)
        .position(|(op, is_placed)| !is_placed && !op.is_indeterminate());
    missing.map_or(Ok(()), |index| Err(format!("operation {index} is missing")))
}

/// Maximum number of operations of which every order is tried.
const OPERATIONS_MAX: usize = 8;

/// Whether some legal order explains the result of each operation. Ignores the results of
/// indeterminate operations. `None` if there are more than [`OPERATIONS_MAX`] operations.
/// With the feature `stateright`, its tester decides, so that the second opinion has other authors.
pub(crate) fn has_order<S>(initial: S, operations: &[Operation<(S::Op, S::Ret)>]) -> Option<bool>
where
    S: SequentialSpec<Op: Clone + Debug, Ret: Clone + Debug> + Clone,
{
    #[cfg(not(feature = "stateright"))]
    use any_order_fits as decide;
    #[cfg(feature = "stateright")]
    use stateright_finds_order as decide;

    (operations.len() <= OPERATIONS_MAX).then(|| decide(initial, operations))
}

/// Tries every order of `operations` that respects real time.
#[cfg(any(test, not(feature = "stateright")))]
fn any_order_fits<S>(object: S, operations: &[Operation<(S::Op, S::Ret)>]) -> bool
where
    S: SequentialSpec<Op: Clone, Ret: Clone> + Clone,
{
    let can_be_first = |at: usize| {
        let (first, mut object) = (&operations[at], object.clone());
        let (op, ret) = &first.action;
        if operations.iter().any(|other| other.complete < first.invoke) {
            return false;
        }
        if first.is_indeterminate() {
            object.invoke(op);
        } else if !object.is_valid_step(op, ret) {
            return false;
        }
        any_order_fits(object, &[&operations[..at], &operations[at + 1..]].concat())
    };
    operations.iter().all(Operation::is_indeterminate) || (0..operations.len()).any(can_be_first)
}

#[cfg(feature = "stateright")]
fn stateright_finds_order<S>(initial: S, operations: &[Operation<(S::Op, S::Ret)>]) -> bool
where
    S: SequentialSpec<Op: Clone + Debug, Ret: Clone + Debug> + Clone,
{
    use stateright::semantics::{ConsistencyTester, LinearizabilityTester};

    use crate::history::Rank;

    let mut events: Vec<(Rank, usize)> = Vec::new();
    for (thread, operation) in operations.iter().enumerate() {
        events.extend([(operation.invoke, thread), (operation.complete, thread)]);
    }
    events.retain(|(rank, _)| *rank != Rank::NEVER);
    events.sort_unstable();
    let mut tester = LinearizabilityTester::new(initial);
    for (rank, thread) in events {
        let Operation { invoke, action: (operation, result), .. } = &operations[thread];
        let accepted = match rank == *invoke {
            true => tester.on_invoke(thread, operation.clone()),
            false => tester.on_return(thread, result.clone()),
        };
        accepted.expect("each thread has one operation, which completes after its invocation");
    }
    tester.is_consistent()
}

#[cfg(feature = "stateright")]
#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::{Action, Seen, Value, Values};
    use crate::linearizability::replay::Replay;

    #[test]
    fn trying_every_order_agrees_with_stateright() {
        let seed = std::env::var("SEED").map_or(7, |seed| seed.parse().expect("SEED is a number"));
        println!("SEED={seed}");
        let mut random = fastrand::Rng::with_seed(seed);
        let values = Values::new();
        let mut verdicts = [0, 0];
        for _ in 0..1_000 {
            let times = (0..random.u64(..6))
                .map(|invoked| (invoked, (random.u8(..4) > 0).then(|| invoked + random.u64(..4))));
            let operations = crate::history::ranks(times).into_iter().map(|(invoke, complete)| {
                let (old, new) = (Value(random.u32(..3)), Value(random.u32(..3)));
                let cas = Action::Cas { old, new, seen: Seen::Matched };
                let action = [Action::Read(old), Action::Write(new), cas][random.usize(..3)];
                Operation { process: 0, invoke, complete, action: (action, true) }
            });
            let operations: Vec<_> = operations.collect();
            let initial = Replay::new(&values, Value::MISSING);
            let expected = stateright_finds_order(initial.clone(), &operations);
            assert_eq!(any_order_fits(initial, &operations), expected, "{operations:?}");
            verdicts[usize::from(expected)] += 1;
        }
        assert!(verdicts.iter().all(|&count| count > 100), "{verdicts:?}");
    }
}
