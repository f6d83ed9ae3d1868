//! Two ways to do less work in an exhaustive search. Paths are always shown without them. The tests below
//! compare the states of searches with and without each.
//!
//! **Steps are cached.** Most states differ only in other nodes and in the network, so most steps repeat
//! an earlier one. This is sound because a step is a pure function of one node and its input. The oracle,
//! which sees all nodes, is not cached. Keys are hashes, like stateright's visited states, so both assume
//! that nodes with equal hashes behave alike. That holds only for the few ticks of a search (see `Copies` in
//! the core), so walks use no cache. There, a message that changes no hash merely counts as lost.
//!
//! **Arrived messages are forgotten once no duplicate is left.** Such a message can arrive again only if it
//! is sent again, and then it is in transit, whether or not it was known. So states that differ only in such
//! messages have the same actions and equivalent successors. No property can distinguish them, because
//! properties see only the messages in transit.

use super::{Addressed, Budget, Network, Shared};
use crate::hash::{WordHasher, hash_of};
use dashmap::DashMap;
use std::hash::{BuildHasherDefault, Hash};
use std::sync::Arc;

/// The reductions that a search uses.
#[derive(Clone, Copy)]
pub struct Selection {
    pub caches_steps: bool,
    pub forgets_arrived: bool,
}

/// The reductions of one search, whose steps have results of type `T`. The default has none.
pub struct Reductions<T> {
    cache: Option<Arc<Cache<T>>>,
    forgets_arrived: bool,
}

/// The results of steps, by the hashes of the node and of its input.
type Cache<T> = DashMap<(u64, u64), Arc<T>, BuildHasherDefault<WordHasher>>;

/// A full cache starts again. A step takes up to a few kilobytes.
const CACHED_STEPS_MAX: usize = 20_000;

impl Selection {
    pub const ALL: Selection = Selection { caches_steps: true, forgets_arrived: true };
}

impl<T> Reductions<T> {
    pub fn new(selection: Selection) -> Reductions<T> {
        Reductions {
            cache: selection.caches_steps.then(Arc::default),
            forgets_arrived: selection.forgets_arrived,
        }
    }

    /// Returns the result of `run`, which must depend only on `node` and `input`.
    pub fn step<N: Hash>(
        &self,
        node: &Shared<N>,
        input: impl Hash,
        run: impl FnOnce() -> T,
    ) -> Arc<T> {
        let Some(cache) = &self.cache else { return Arc::new(run()) };
        let key = (node.hash_of(), hash_of(&input));
        if let Some(known) = cache.get(&key) {
            return Arc::clone(&known);
        }

        if cache.len() >= CACHED_STEPS_MAX {
            cache.clear();
        }
        let result = Arc::new(run());
        cache.insert(key, Arc::clone(&result));
        result
    }

    /// Removes the messages that can never arrive again.
    pub fn forget_arrived<E: Addressed>(&self, network: &mut Network<E>, left: Budget) {
        if self.forgets_arrived && left.duplicates == 0 {
            network.forget_arrived();
        }
    }
}

impl<T> Default for Reductions<T> {
    fn default() -> Reductions<T> {
        Reductions { cache: None, forgets_arrived: false }
    }
}

impl<T> Clone for Reductions<T> {
    fn clone(&self) -> Reductions<T> {
        Reductions { cache: self.cache.clone(), forgets_arrived: self.forgets_arrived }
    }
}

#[cfg(test)]
pub mod tests {
    use super::*;
    use crate::models::overrides::Overrides;
    use crate::models::{Entry, MODELS};
    use crate::search::Search;
    use crate::search::check::CheckedModel;
    use std::collections::HashMap;

    /// Visits all states of `model` without reductions, and takes each action in the reduced model as well. Both
    /// must have the same actions, effects and properties, and a state must always have the same reduced one.
    /// Returns the numbers of states without and with the reductions.
    pub fn compare<M: CheckedModel>(model: &M, selection: Selection) -> (usize, usize) {
        let mut reduced = model.clone();
        reduced.reduce(selection);
        let properties = model.properties();
        let observe = |model: &M, state: &M::State| {
            let mut actions = Vec::new();
            model.actions(state, &mut actions);
            let values = Vec::from_iter(
                properties.iter().map(|property| (property.condition)(model, state)),
            );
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

    /// Tests each reduction alone, on the searches of a model that have at most `states_max` states.
    fn compare_searches(entry: &Entry, states_max: usize) -> Vec<(usize, usize)> {
        let mut searches = entry.searches(&Overrides::default());
        searches.retain(|search| search.states.is_some_and(|states| states <= states_max));
        let compare = |search: &Search| {
            search.model.compare(Selection { forgets_arrived: false, ..Selection::ALL });
            search.model.compare(Selection { caches_steps: false, ..Selection::ALL })
        };
        searches.iter().map(compare).collect()
    }

    #[test]
    fn reductions_keep_the_behaviour_of_tiny_searches() {
        let counts = Vec::from_iter(MODELS.iter().flat_map(|entry| compare_searches(entry, 150)));
        assert!(counts.iter().any(|(full, reduced)| reduced < full), "{counts:?}");
    }

    #[test]
    #[ignore = "slow"]
    fn reductions_keep_the_behaviour_of_each_model() {
        for entry in &MODELS {
            let smallest = entry
                .searches(&Overrides::default())
                .iter()
                .filter_map(|search| search.states)
                .min();
            assert!(
                !compare_searches(entry, smallest.expect("it is counted").max(2_000)).is_empty()
            );
        }
    }
}
