//! The specification of an object, as the search needs it, and that of a register.
//!
//! [`crate::object`] adapts any object that is specified for stateright.

use std::hash::Hash;

use hashbrown::{HashMap, HashSet};

pub(crate) use super::verdict::observed;
use crate::history::{Action, Operation, Rank, Seen, Value};

/// The number of a state of an object, assigned by its [`Spec`]. Equal states have equal numbers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct State(pub u32);

/// How an action depends on the state, and how it changes the state.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Effect {
    /// The action never changes the state: it is an *observer*.
    None,
    /// The action is possible in every state, and always leads to the same one, as a write does.
    Overwrite,
    /// The action is possible in every state, and may change any, as an append does.
    Blind,
    /// The action may be impossible in some states, and change others.
    Any,
}

/// The specification of a deterministic object.
///
/// Only [`initial`](Spec::initial) and [`step`](Spec::step) are required. The other methods let the
/// search skip work. If they promise something that is not true, verdicts are wrong.
pub trait Spec {
    /// An operation on the object, with its recorded result.
    type Action: Clone + Eq + Hash;

    /// The initial state.
    fn initial(&mut self) -> State;

    /// The state after `action` in `state`, or `None` if the result would differ from the recorded
    /// one. An indeterminate operation has no result: for it, `None` means that it would change
    /// nothing.
    fn step(&mut self, state: State, action: &Self::Action) -> Option<State>;

    /// How `action` depends on the state and changes it.
    fn effect(&self, _action: &Self::Action) -> Effect {
        Effect::Any
    }

    /// Prepares the object for a search of `operations`. Returns for each of them the last rank at
    /// which its effect can matter: no operation that completes later depends on it.
    /// [`Rank::NEVER`] is always correct. Only the ranks of indeterminate operations are used.
    fn prepare(&mut self, operations: &[Operation<Self::Action>]) -> Vec<Rank> {
        vec![Rank::NEVER; operations.len()]
    }

    /// Returns an action that stands for `action` after [`Spec::prepare`]. It is the same for all
    /// actions that no operation can distinguish. `action` itself is always correct.
    fn representative(&self, action: &Self::Action) -> Self::Action {
        action.clone()
    }

    /// Returns a state that stands for `state`. It is the same for all states that no operation can
    /// distinguish any more: neither one that completes at `now` or later, nor an indeterminate one
    /// that can still matter. `state` itself is always correct.
    fn canonical(&self, state: State, _now: Rank) -> State {
        state
    }

    /// Whether an operation can still distinguish `state` from another state before it is
    /// overwritten. Such an operation completes at `now` or later, or is indeterminate and can
    /// still matter. True is always correct.
    fn is_noticeable(&self, _state: State, _now: Rank) -> bool {
        true
    }
}

/// The specification of a register with reads, writes and compare-and-sets.
///
/// Each state is the number of a value. One state stands for all values that are not observed any
/// more.
pub struct Register {
    initial: Value,
    /// The last observation of each value. Values that are never observed are missing.
    observed: HashMap<Value, Rank>,
    /// The last completion of a compare-and-set whose result only shows that the key had another
    /// value.
    not_old: Rank,
}

/// The state that stands for all values that are not observed any more.
const FORGOTTEN: State = State(u32::MAX);

impl Register {
    /// Creates the specification of a register whose first value is `initial`.
    pub fn new(initial: Value) -> Register {
        Register { initial, observed: HashMap::new(), not_old: Rank(0) }
    }

    fn observe(&mut self, value: Value, until: Rank) {
        let latest = self.observed.entry(value).or_insert(until);
        *latest = until.max(*latest);
    }

    /// Adds the observations of the indeterminate compare-and-sets in `operations`: as long as
    /// their new value matters, their old value does, too.
    fn observe_indeterminate(&mut self, operations: &[Operation]) {
        let mut needs: Vec<(Value, Value)> = Vec::new();
        for operation in operations.iter().filter(|operation| operation.is_indeterminate()) {
            if let Action::Cas { old, new, .. } = operation.action {
                needs.push((new, old));
            }
        }
        needs.sort_unstable();
        needs.dedup();
        // Start with the latest observation, so that each value is visited once.
        let mut sources: Vec<_> = self.observed.iter().map(|(&value, &at)| (at, value)).collect();
        sources.sort_unstable_by(|a, b| b.cmp(a));
        let mut visited: HashSet<Value> = HashSet::new();
        for (until, source) in sources {
            let mut stack = vec![source];
            while let Some(value) = stack.pop() {
                if !visited.insert(value) {
                    continue;
                }
                self.observe(value, until);
                let from = needs.partition_point(|&(new, _)| new < value);
                let olds = needs[from..].iter().take_while(|&&(new, _)| new == value);
                stack.extend(olds.map(|&(_, old)| old));
            }
        }
    }
}

/// The values that only one operation writes, and that a completed one has observed. So that write has
/// taken effect before the last observation.
fn certainly_written(operations: &[Operation], initial: Value) -> HashSet<Value> {
    let mut writes: HashMap<Value, u32> = HashMap::new();
    for value in operations.iter().filter_map(|operation| written(&operation.action)) {
        *writes.entry(value).or_default() += 1;
    }
    let completed = operations.iter().filter(|operation| !operation.is_indeterminate());
    let seen = completed.filter_map(|operation| observed(&operation.action));
    seen.filter(|value| *value != initial && writes.get(value) == Some(&1)).collect()
}

/// Returns the value to which `action` sets the key. `None` if it changes nothing, and for appends.
pub(crate) fn written(action: &Action) -> Option<Value> {
    match *action {
        Action::Write(value) => Some(value),
        Action::Cas { old, new, seen: Seen::Matched } => (old != new).then_some(new),
        Action::Read(_) | Action::Append(_) | Action::Cas { .. } => None,
    }
}

/// The effect of `action` on a register, or on a key with appends.
pub(super) fn effect(action: &Action) -> Effect {
    match *action {
        Action::Read(_) => Effect::None,
        Action::Write(_) => Effect::Overwrite,
        Action::Append(_) => Effect::Blind,
        Action::Cas { old, new, seen: Seen::Matched } if old != new => Effect::Any,
        Action::Cas { .. } => Effect::None,
    }
}

/// Whether `action` never changes anything.
pub(super) fn is_observer(action: &Action) -> bool {
    effect(action) == Effect::None
}

impl Spec for Register {
    type Action = Action;

    fn initial(&mut self) -> State {
        State(self.initial.0)
    }

    fn step(&mut self, state: State, action: &Action) -> Option<State> {
        match *action {
            Action::Read(value) => (state.0 == value.0).then_some(state),
            Action::Write(value) => Some(State(value.0)),
            Action::Cas { old, new, seen } => match seen {
                Seen::Matched => (state.0 == old.0).then_some(State(new.0)),
                Seen::Current(value) => (state.0 == value.0 && value != old).then_some(state),
                Seen::NotOld => (state.0 != old.0).then_some(state),
            },
            Action::Append(_) => None,
        }
    }

    fn effect(&self, action: &Action) -> Effect {
        effect(action)
    }

    fn prepare(&mut self, operations: &[Operation]) -> Vec<Rank> {
        // For each value, the last completion of a compare-and-set that found another one.
        let mut excluded: HashMap<Value, Rank> = HashMap::new();
        for operation in operations.iter().filter(|operation| !operation.is_indeterminate()) {
            if let Action::Cas { old, seen: Seen::NotOld, .. } = operation.action {
                self.observe(old, operation.complete);
                let last = excluded.entry(old).or_insert(operation.complete);
                *last = operation.complete.max(*last);
            }
            if let Some(value) = observed(&operation.action) {
                self.observe(value, operation.complete);
            }
        }
        self.observe_indeterminate(operations);
        self.not_old = excluded.values().copied().max().unwrap_or(Rank(0));
        let mut certain = HashSet::new();
        if !excluded.is_empty() {
            certain = certainly_written(operations, self.initial);
        }

        // A write can explain any mismatch, but a compare-and-set only one that expected its old value.
        let until = |operation: &Operation| {
            let Some(value) = written(&operation.action) else { return Rank(0) };
            let mismatch = match operation.action {
                _ if certain.contains(&value) => None,
                Action::Cas { old, .. } => excluded.get(&old).copied(),
                _ => Some(self.not_old),
            };
            mismatch.max(self.observed.get(&value).copied()).unwrap_or(Rank(0))
        };
        operations.iter().map(until).collect()
    }

    fn representative(&self, action: &Action) -> Action {
        match *action {
            Action::Write(value) if !self.observed.contains_key(&value) => {
                Action::Write(Value(FORGOTTEN.0))
            }
            action => action,
        }
    }

    fn canonical(&self, state: State, now: Rank) -> State {
        match self.observed.get(&Value(state.0)) {
            Some(&until) if until >= now => state,
            _ => FORGOTTEN,
        }
    }

    fn is_noticeable(&self, state: State, now: Rank) -> bool {
        state != FORGOTTEN || self.not_old >= now
    }
}
