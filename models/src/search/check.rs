//! Searches a model until all states are visited or a limit is reached, and reports which.

use super::counterexample::Counterexample;
use super::model::{CheckedModel, Control, INVARIANTS, Selection, property_names};
use super::path::address_of;
use crate::memory::{held_bytes, peak_bytes};
use stateright::{Checker, CheckerBuilder, Expectation, HasDiscoveries, Property};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

/// Limits at which a search stops early.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    pub threads: usize,
    /// Maximum number of different states to visit.
    pub states: Option<usize>,
    pub time: Option<Duration>,
    pub memory_bytes: u64,
    /// Maximum number of actions on a path. With this limit, the search is breadth first.
    pub depth: Option<usize>,
}

/// The result of a search.
pub(crate) struct Report {
    /// The limit that stopped the search, if one did.
    pub truncated: Option<String>,
    /// If a limit stopped the search: all states within this many actions of the start were
    /// visited.
    pub complete_depth: Option<usize>,
    pub violations: Vec<Counterexample>,
    /// What must hold in every state.
    pub properties: Vec<&'static str>,
    /// What must hold in some state.
    pub goals: Vec<&'static str>,
    /// The goals for which no example was found.
    pub missing: Vec<&'static str>,
    /// For the other goals, the address of an example in the explorer.
    pub examples: BTreeMap<&'static str, String>,
    /// Number of different states visited.
    pub states: usize,
    /// Number of steps taken, including those to states that were visited before.
    pub transitions: usize,
    /// Number of actions on the longest path.
    pub depth: usize,
    pub took: Duration,
    /// Peak memory of this process, including earlier searches.
    pub memory_bytes: u64,
    /// Memory growth of this process during the search.
    pub grown_bytes: u64,
}

/// The progress of a running search.
#[derive(Default)]
pub(crate) struct Progress {
    pub states: usize,
    pub transitions: usize,
    pub depth: usize,
    pub elapsed: Duration,
}

/// Pause between two progress reports.
const REPORT_INTERVAL: Duration = Duration::from_millis(100);

/// A function that is called several times a second with the progress of a search.
pub(crate) type Watch<'a> = dyn FnMut(&Progress) + 'a;

/// Searches all states of `model` within `limits`. With `only`, finds the shortest path that
/// violates that property.
pub(crate) fn check<M: CheckedModel>(
    model: &M,
    limits: &Limits,
    only: Option<&'static str>,
    watch: &mut Watch<'_>,
) -> Report {
    let mut found = search(model, limits, only, watch);
    if only.is_some() {
        return found;
    }
    // The first path to a violation may not be the shortest, so each violated property is searched
    // again, alone and breadth first.
    for violation in &mut found.violations {
        let is_own = model.properties().iter().any(|property| property.name == violation.property);
        let again = search(
            model,
            limits,
            Some(if is_own { violation.property } else { INVARIANTS }),
            watch,
        );
        if let Some(shorter) = again.violations.into_iter().find(|v| v.length < violation.length) {
            *violation = shorter;
        }
    }
    found
}

fn search<M: CheckedModel>(
    model: &M,
    limits: &Limits,
    only: Option<&'static str>,
    watch: &mut Watch<'_>,
) -> Report {
    let mut reduced = model.clone();
    reduced.reduce(Selection::ALL);
    let stop = Arc::new(AtomicBool::new(false));
    *reduced.control() = Control::new(Arc::clone(&stop), only);
    let started = Instant::now();
    let builder =
        reduced.checker().threads(limits.threads).finish_when(HasDiscoveries::AnyFailures);
    match (limits.depth, only) {
        (Some(depth), _) => {
            // stateright counts depth from one, and does not check the states at the maximum depth.
            let checker = builder.target_max_depth(depth.saturating_add(2)).spawn_bfs();
            finish(model, checker, limits, (started, &stop), watch)
        }
        (None, Some(_)) => {
            finish(model, CheckerBuilder::spawn_bfs(builder), limits, (started, &stop), watch)
        }
        (None, None) => finish(model, builder.spawn_dfs(), limits, (started, &stop), watch),
    }
}

fn finish<M: CheckedModel>(
    model: &M,
    mut checker: impl Checker<M>,
    limits: &Limits,
    (started, stop): (Instant, &AtomicBool),
    watch: &mut Watch<'_>,
) -> Report {
    let held_before = held_bytes();
    let mut truncated = None;
    let handles = checker.handles();
    while handles.iter().any(|handle| !handle.is_finished()) {
        let elapsed = started.elapsed();
        watch(&Progress {
            states: checker.unique_state_count(),
            transitions: checker.state_count(),
            depth: checker.max_depth().saturating_sub(1),
            elapsed,
        });
        if truncated.is_none() {
            truncated = limits.reached(checker.unique_state_count(), elapsed);
            stop.store(truncated.is_some(), Ordering::Relaxed);
        }
        let ended = Instant::now()
            + if elapsed < REPORT_INTERVAL { REPORT_INTERVAL / 20 } else { REPORT_INTERVAL };
        while Instant::now() < ended && handles.iter().any(|handle| !handle.is_finished()) {
            std::thread::park_timeout(REPORT_INTERVAL / 20);
        }
    }
    let took = started.elapsed();
    let grown_bytes = held_bytes().saturating_sub(held_before);
    handles.into_iter().for_each(|handle| handle.join().expect("panics of the core are caught"));
    // stateright reconstructs paths by repeating their actions.
    stop.store(false, Ordering::Relaxed);
    let depth = limits.depth.filter(|depth| checker.max_depth() >= depth.saturating_add(2));
    // In a breadth-first search with one thread, all levels above the current one are complete.
    let above =
        limits.depth.filter(|_| limits.threads == 1).map(|_| checker.max_depth().saturating_sub(2));
    let complete_depth = if truncated.is_some() { above } else { depth };
    let truncated = truncated.or(depth.map(|depth| format!("depth {depth}")));
    report(model, &checker, (truncated, complete_depth), (took, grown_bytes))
}

impl Limits {
    fn reached(&self, states: usize, elapsed: Duration) -> Option<String> {
        if self.states.is_some_and(|limit| states >= limit) {
            return Some(format!("{states} states"));
        }
        if self.time.is_some_and(|limit| elapsed >= limit) {
            return Some(format!("{} s", elapsed.as_secs()));
        }
        let memory = held_bytes();
        (memory >= self.memory_bytes).then(|| format!("{} MiB of memory", memory >> 20))
    }
}

/// `model`: the model without reductions, in which paths are described.
fn report<M: CheckedModel>(
    model: &M,
    checker: &impl Checker<M>,
    (truncated, complete_depth): (Option<String>, Option<usize>),
    (took, grown_bytes): (Duration, u64),
) -> Report {
    let mut discoveries = checker.discoveries();
    let (always, goals) = property_names(checker.model());
    let expanded = |name| if name == INVARIANTS { model.invariants() } else { vec![name] };
    let properties = always.into_iter().flat_map(expanded).collect();
    let mut violations = Vec::new();
    let mut examples = BTreeMap::new();
    for Property { expectation, name, .. } in checker.model().properties() {
        let path = discoveries.remove(name);
        if expectation == Expectation::Sometimes {
            examples.extend(path.map(|path| (name, address_of(model, &path.into_vec()))));
            continue;
        }
        if let Some(path) = path {
            violations.push(
                Counterexample::of(model, &path.into_actions()).expect("reductions keep the paths"),
            );
        }
    }
    let missing = goals.iter().copied().filter(|goal| !examples.contains_key(goal)).collect();
    Report {
        truncated,
        complete_depth,
        violations,
        properties,
        goals,
        missing,
        examples,
        states: checker.unique_state_count(),
        transitions: checker.state_count(),
        depth: checker.max_depth().saturating_sub(1),
        took,
        memory_bytes: peak_bytes(),
        grown_bytes,
    }
}
