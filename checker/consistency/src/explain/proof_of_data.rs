//! Finds the last operation that still proved the data which a later one lacks. A counterexample has the fewest
//! operations, but may start long before the fault that caused it.

use hashbrown::HashSet;

use crate::history::objects::{Data, Function};
use crate::history::{History, Rank, Value};
use crate::linearizability::spec::{observed, written};

/// Returns the completion of that operation, and its process. `offending`: the invocation of a read of a
/// register or a set.
pub fn last_proof(history: &History, offending: Rank) -> Option<(Rank, u64)> {
    of_register(history, offending).or_else(|| of_set(history, offending))
}

fn of_register(history: &History, offending: Rank) -> Option<(Rank, u64)> {
    let (operations, read) = history.keys.iter().find_map(|key| {
        Some((&key.operations, key.operations.iter().find(|it| it.invoke == offending)?))
    })?;
    let seen = observed(&read.action)?;
    let earlier = operations.iter().filter(|it| it.complete < offending);
    let is_other = |value: Value| value != seen;
    let proofs =
        earlier.filter(|it| written(&it.action).or(observed(&it.action)).is_some_and(is_other));
    proofs.map(|it| (it.complete, it.process)).max()
}

fn of_set(history: &History, offending: Rank) -> Option<(Rank, u64)> {
    let (operations, read) = history.objects.iter().find_map(|object| {
        Some((&object.operations, object.operations.iter().find(|it| it.invoke == offending)?))
    })?;
    let found: HashSet<&Value> = match (read.action.function, &read.action.data) {
        (Function::Read, Data::Many(elements)) => elements.iter().collect(),
        _ => return None,
    };
    let earlier = operations.iter().filter(|it| it.complete < offending);
    let proofs = earlier.filter(|it| match &it.action.data {
        Data::One(element) => !found.contains(element),
        Data::Many(elements) => elements.iter().any(|element| !found.contains(element)),
        _ => false,
    });
    proofs.map(|it| (it.complete, it.process)).max()
}
