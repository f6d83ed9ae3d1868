//! Generators of unique ids, as in Jepsen's checker `unique-ids`.

use hashbrown::HashMap;

use super::{Cause, Found, row};
use crate::history::Value;
use crate::history::objects::{Data, ObjectHistory};

/// Returns whether the history is vacuous.
pub(super) fn check(history: &ObjectHistory, found: &mut Found<'_>) -> bool {
    let (mut ids, mut count) = (HashMap::new(), 0);
    for operation in history.operations.iter().filter(|one| !one.is_indeterminate()) {
        let id = if let Data::One(id) = operation.action.data { id } else { Value::MISSING };
        let (first, times) = ids.entry(id).or_insert((operation, 0_usize));
        (*times, count) = (*times + 1, count + 1);
        if *times == 2 {
            let id = found.values.shown(id).to_string();
            let (one, other) =
                (found.values.who(first.process), found.values.who(operation.process));
            let sentence = format!("duplicate id: process {other} got {id}, as did process {one}");
            found.violation(
                Cause::DuplicateId,
                sentence,
                vec![row(first, "generate", &id), row(operation, "generate", &id)],
            );
        }
    }
    found.count("acknowledged", count);
    found.count("duplicated", ids.values().filter(|(_, times)| *times > 1).count());
    count < 2
}
