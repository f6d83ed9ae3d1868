//! Two ways to do less work in an exhaustive search. Paths are always shown without them. Tests in
//! `models/mod.rs` compare the states of searches with and without each.
//!
//! **Steps are cached.** Most states differ only in other nodes and in the network, so most steps repeat
//! an earlier one. This is sound because a step is a pure function of one node and its input. The oracle,
//! which sees all nodes, is not cached. Keys are hashes, like stateright's visited states, so both assume
//! that nodes with equal hashes behave alike. That holds only for the few ticks of a search (see `Copies` in
//! the core), so walks use no cache. There, a message that changes no hash merely counts as lost. Likewise, a
//! fair phase depends on no message in transit, so it runs once for all states that differ only in those.
//!
//! **Arrived messages are forgotten once no duplicate is left.** Such a message can arrive again only if it
//! is sent again, and then it is in transit, whether or not it was known. So states that differ only in such
//! messages have the same actions and equivalent successors. No property can distinguish them, because
//! properties see only the messages in transit.

use super::{Addressed, Budget, Network, Shared};
use crate::hash::{WordHasher, hash_of};
use crate::search::model::Selection;
use dashmap::{DashMap, DashSet};
use std::hash::{BuildHasherDefault, Hash};
use std::sync::Arc;

/// The reductions of one search, whose steps have results of type `T`. The default has none.
pub(crate) struct Reductions<T> {
    cache: Option<Arc<Cache<T>>>,
    /// The hashes of the clusters whose fair phase has passed.
    passed: Option<Arc<DashSet<u64, BuildHasherDefault<WordHasher>>>>,
    forgets_arrived: bool,
}

/// The results of steps, by the hashes of the node and of its input.
type Cache<T> = DashMap<(u64, u64), Arc<T>, BuildHasherDefault<WordHasher>>;

/// A full cache starts again. A step takes up to a few kilobytes.
const CACHED_STEPS_MAX: usize = 20_000;

impl<T> Reductions<T> {
    pub(crate) fn new(selection: Selection) -> Reductions<T> {
        Reductions {
            cache: selection.caches_steps.then(Arc::default),
            passed: selection.caches_steps.then(Arc::default),
            forgets_arrived: selection.forgets_arrived,
        }
    }

    /// Returns the result of `run`, which must depend only on `node` and `input`.
    pub(crate) fn step<N: Hash>(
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

    /// Returns the failure that `check` finds, which must depend only on `cluster`.
    pub(crate) fn failure<F>(
        &self,
        cluster: impl Hash,
        check: impl FnOnce() -> Option<F>,
    ) -> Option<F> {
        let Some(passed) = &self.passed else { return check() };
        let key = hash_of(&cluster);
        if passed.contains(&key) {
            return None;
        }
        let failure = check();
        if failure.is_none() {
            passed.insert(key);
        }
        failure
    }

    /// Removes the messages that can never arrive again.
    pub(crate) fn forget_arrived<E: Addressed>(&self, network: &mut Network<E>, left: Budget) {
        if self.forgets_arrived && left.duplicates == 0 {
            network.forget_arrived();
        }
    }
}

impl<T> Default for Reductions<T> {
    fn default() -> Reductions<T> {
        Reductions { cache: None, passed: None, forgets_arrived: false }
    }
}

impl<T> Clone for Reductions<T> {
    fn clone(&self) -> Reductions<T> {
        Reductions {
            cache: self.cache.clone(),
            passed: self.passed.clone(),
            forgets_arrived: self.forgets_arrived,
        }
    }
}
