//! For tests: compares a model with and without its reductions.

use super::model::{CheckedModel, Selection};
use crate::hash::hash_of;
use std::collections::HashMap;

/// Visits all states of `model` without reductions, and takes each action in the reduced model as well. Both
/// must have the same actions, effects and properties, and a state must always have the same reduced one.
/// Returns the numbers of states without and with the reductions.
pub(super) fn compare<M: CheckedModel>(model: &M, selection: Selection) -> (usize, usize) {
    let mut reduced = model.clone();
    reduced.reduce(selection);
    let properties = model.properties();
    let observe = |model: &M, state: &M::State| {
        let mut actions = Vec::new();
        model.actions(state, &mut actions);
        let values =
            Vec::from_iter(properties.iter().map(|property| (property.condition)(model, state)));
        (actions, values, model.nodes(state))
    };

    let mut visited = HashMap::new();
    let mut open = vec![(model.init_states().remove(0), reduced.init_states().remove(0))];
    while let Some((full, short)) = open.pop() {
        assert!(selection.forgets_arrived || full == short, "{full:?}\n{short:?}");
        if let Some(earlier) = visited.insert(hash_of(&full), hash_of(&short)) {
            assert_eq!(earlier, hash_of(&short), "{full:?}");
            continue;
        }
        let observed = observe(model, &full);
        assert!(observed == observe(&reduced, &short), "{full:?}\n{short:?}");
        for action in observed.0 {
            let next_full = model.next_state(&full, action.clone());
            let next_short = reduced.next_state(&short, action.clone());
            assert_eq!(next_full.is_some(), next_short.is_some(), "{action:?} in {full:?}");
            open.extend(next_full.zip(next_short));
        }
    }
    (visited.len(), std::collections::HashSet::<&u64>::from_iter(visited.values()).len())
}
