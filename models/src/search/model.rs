//! What a model must offer, so that it can be searched and its paths can be shown: stateright's `Model`,
//! and the text of its states and steps. This file knows no particular model, and no way to search.

use quorate_core::oracle::Violation;
use serde::Serialize;
use stateright::{Expectation, Model, Property};
use std::fmt::Debug;
use std::hash::Hash;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Stops a search, or restricts it to one property, to find the shortest path to a violation. Every
/// model contains one.
#[derive(Clone, Default)]
pub(crate) struct Control {
    stop: Arc<AtomicBool>,
    only: Option<&'static str>,
}

impl Control {
    /// A control for a new search. `only`: the one property to check; none for all.
    pub(crate) fn new(stop: Arc<AtomicBool>, only: Option<&'static str>) -> Control {
        Control { stop, only }
    }

    /// Whether the search was stopped.
    pub(crate) fn is_stopped(&self) -> bool {
        self.stop.load(Ordering::Relaxed)
    }

    /// Returns the properties of `all` that this search checks.
    pub(crate) fn select<M: Model>(&self, mut all: Vec<Property<M>>) -> Vec<Property<M>> {
        all.retain(|property| self.only.is_none_or(|only| only == property.name));
        all
    }
}

/// The one property that stands for all [invariants](CheckedModel::invariants) of a model.
pub(crate) const INVARIANTS: &str = "all invariants of the protocol";

/// A model that can be checked, and whose paths can be described.
pub(crate) trait CheckedModel:
    Model<State: States, Action: Actions> + Clone + Send + Sync + 'static
{
    fn control(&mut self) -> &mut Control;
    /// Switches reductions on. They must keep the actions of each state, and their order.
    fn reduce(&mut self, selection: Selection);

    /// The names of the invariants that [`INVARIANTS`] stands for.
    fn invariants(&self) -> Vec<&'static str> {
        Vec::new()
    }

    /// The invariant that `state` breaks.
    fn broken<'a>(&self, _state: &'a Self::State) -> Option<&'a Violation> {
        None
    }

    /// Describes a path, one line for each action and each effect.
    fn describe(&self, path: &[(Self::State, Option<Self::Action>)]) -> Vec<String>;

    /// The messages of a path, as SVG. Unlike `as_svg`, it needs no `Path`, which tries all actions of each state.
    fn diagram(&self, path: &[(Self::State, Option<Self::Action>)]) -> String;

    fn nodes(&self, state: &Self::State) -> Vec<NodeRow>;

    /// `None` for a fault or a timeout.
    fn kind(&self, state: &Self::State, action: &Self::Action) -> Option<ActionKind>;

    /// The name of the protocol.
    fn protocol(&self) -> &'static str {
        "Sequence Paxos, as Quorate's nodes run it"
    }

    /// The step of a counterexample at which a known bug does its harm.
    fn blame(&self, _path: &[(Self::State, Option<Self::Action>)]) -> Option<Blame> {
        None
    }

    /// The words and signs in its states and steps, with their meanings.
    fn legend(&self) -> Legend;
}

pub(crate) type Legend = Vec<(&'static str, &'static str)>;

/// The names of what must hold in every state, and of what must hold in some state.
pub(crate) fn property_names<M: CheckedModel>(model: &M) -> (Vec<&'static str>, Vec<&'static str>) {
    let mut always = Vec::new();
    let mut sometimes = Vec::new();
    for Property { expectation, name, .. } in model.properties() {
        if expectation == Expectation::Sometimes {
            sometimes.push(name);
        } else {
            always.push(name);
        }
    }
    (always, sometimes)
}

/// The names of the invariants and other properties that `state` violates.
pub(crate) fn violated<M: CheckedModel>(model: &M, state: &M::State) -> Vec<&'static str> {
    let mut names = Vec::from_iter(model.broken(state).map(|violation| violation.property));
    for Property { expectation, name, condition } in model.properties() {
        if expectation == Expectation::Always && name != INVARIANTS && !condition(model, state) {
            names.push(name);
        }
    }
    names
}

/// The traits that the model checker needs of states.
pub(crate) trait States: Clone + PartialEq + Hash + Debug + Send + Sync + 'static {}
impl<T: Clone + PartialEq + Hash + Debug + Send + Sync + 'static> States for T {}
/// The traits that the model checker needs of actions.
pub(crate) trait Actions: Clone + PartialEq + Debug + Send + Sync + 'static {}
impl<T: Clone + PartialEq + Debug + Send + Sync + 'static> Actions for T {}

/// The reductions that a search uses. `cluster/reductions.rs` explains why they are sound.
#[derive(Clone, Copy)]
pub(crate) struct Selection {
    pub caches_steps: bool,
    pub forgets_arrived: bool,
}

impl Selection {
    pub(crate) const ALL: Selection = Selection { caches_steps: true, forgets_arrived: true };
}

/// The kinds of actions that the explorer distinguishes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ActionKind {
    /// The election of the node with this position, from 0.
    Election(usize),
    Request,
    /// A message arrives for the first time, or a disk completes a write.
    Progress,
}

/// One node, as a row of the explorer's table.
#[derive(Clone, Default, PartialEq, Serialize)]
pub(crate) struct NodeRow {
    pub name: String,
    pub role: &'static str,
    pub leads: bool,
    /// The ballot with which it is a candidate, if it has one.
    pub candidate: Option<String>,
    /// The highest ballot that it has promised to follow; `None` before its first promise.
    pub promised: Option<String>,
    /// The ballot in which it has accepted its log.
    pub accepted_in: Option<String>,
    /// Number of entries before `log`, which a snapshot has replaced.
    pub trimmed: u64,
    pub log: Vec<String>,
    /// Number of decided entries, including the trimmed ones.
    pub decided: u64,
    /// The state of its disk, if that matters.
    pub note: String,
}

/// The faulty step of a counterexample.
#[derive(Clone, Serialize)]
pub(crate) struct Blame {
    /// Its number, from 1.
    pub step: usize,
    pub explanation: String,
}
