//! The model that all searches use except those of `store` and `course`: a cluster whose clients
//! append single letters and wait for no reply.

use super::overrides::Overrides;
use crate::cluster::reductions::Reductions;
use crate::cluster::{
    self, Action, Bounds, Chain, Choice, NO_SETUP, Setup, Stepped, Transition, WalkedModel, World,
    display, fair,
};
use crate::search::model::{
    ActionKind, CheckedModel, Control, INVARIANTS, Legend, NodeRow, Selection,
};
use crate::search::views::diagram::{Event, draw};
use crate::search::{Search, Size};
use quorate_core::oracle::Violation;
use stateright::{Model, Path, Property};
use std::fmt;

/// A property of a search, in addition to the invariants. Most state what must be reachable,
/// because a search that never reaches it proves nothing.
pub(crate) type ModelProperty = Property<AppendModel>;

/// The model: a cluster whose clients append letters to its log.
#[derive(Clone)]
pub(crate) struct AppendModel {
    pub bounds: Bounds,
    /// Fixed steps that run before the search starts.
    pub setup: Setup,
    /// Properties of this search, in addition to the invariants.
    pub properties: fn() -> Vec<ModelProperty>,
    control: Control,
    reductions: Reductions<Transition<Chain>>,
}

impl AppendModel {
    /// Creates a model without a setup and without goals.
    pub(crate) fn new(bounds: Bounds) -> AppendModel {
        AppendModel {
            bounds,
            setup: NO_SETUP,
            properties: Vec::new,
            control: Control::default(),
            reductions: Reductions::default(),
        }
    }
}

impl Model for AppendModel {
    type State = World<Chain>;
    type Action = Action;

    fn init_states(&self) -> Vec<World<Chain>> {
        vec![self.setup.after(World::new(&self.bounds), &self.bounds)]
    }

    fn actions(&self, state: &World<Chain>, actions: &mut Vec<Action>) {
        if !self.control.is_stopped() && state.broken.is_none() {
            state.local_actions(&self.bounds, actions);
            state.deliveries(actions);
            if self.bounds.checks_progress {
                actions.push(Action::FairPhase);
            }
        }
    }

    fn next_state(&self, state: &World<Chain>, action: Action) -> Option<World<Chain>> {
        self.step(state, &action).next
    }

    fn format_step(&self, state: &World<Chain>, action: Action) -> Option<String> {
        let next = self.next_state(state, action)?;
        Some(format!("{}\n\n{next}", display::effects(state, &next).join("\n")))
    }

    fn as_svg(&self, path: Path<World<Chain>, Action>) -> Option<String> {
        Some(self.diagram(&path.into_vec()))
    }

    fn properties(&self) -> Vec<Property<AppendModel>> {
        let mut all =
            vec![Property::always(INVARIANTS, |_, world: &World<Chain>| world.broken.is_none())];
        all.extend((self.properties)());
        self.control.select(all)
    }
}

impl CheckedModel for AppendModel {
    fn control(&mut self) -> &mut Control {
        &mut self.control
    }

    fn reduce(&mut self, selection: Selection) {
        self.reductions = Reductions::new(selection);
    }

    fn invariants(&self) -> Vec<&'static str> {
        let checks_progress = self.bounds.checks_progress;
        let mut names = cluster::invariants::<Chain>(self.bounds.is_walk() || checks_progress);
        names.extend(checks_progress.then_some(fair::PROGRESS));
        names
    }

    fn broken<'a>(&self, state: &'a World<Chain>) -> Option<&'a Violation> {
        state.broken.as_deref()
    }

    fn legend(&self) -> Legend {
        display::legend(&self.bounds)
    }

    fn diagram(&self, path: &[(World<Chain>, Option<Action>)]) -> String {
        let event = |(step, (_, action)): (usize, &(_, Option<Action>))| {
            Some(display::event(action.as_ref()?, step, |at| &path[at].0))
        };
        let events: Vec<Event> = path.iter().enumerate().filter_map(event).collect();
        let lines: Vec<String> = (1..=self.bounds.nodes).map(|node| format!("n{node}")).collect();
        draw(&lines, &events)
    }

    fn nodes(&self, state: &World<Chain>) -> Vec<NodeRow> {
        state.rows()
    }

    fn kind(&self, state: &World<Chain>, action: &Action) -> Option<ActionKind> {
        state.kind(action)
    }

    fn describe(&self, path: &[(World<Chain>, Option<Action>)]) -> Vec<String> {
        display::describe_path(path.iter().map(|(world, action)| (world, action.as_ref())))
    }
}

impl WalkedModel for AppendModel {
    type Machine = Chain;

    fn bounds(&self) -> &Bounds {
        &self.bounds
    }

    fn world(state: &World<Chain>) -> &World<Chain> {
        state
    }

    fn local_actions(&self, state: &World<Chain>, actions: &mut Vec<Action>) {
        state.local_actions(&self.bounds, actions);
    }

    fn step(&self, state: &World<Chain>, action: &Action) -> Stepped<World<Chain>, Chain> {
        state.step(&self.bounds, &self.reductions, action)
    }

    fn choice(action: &Action) -> Choice<'_> {
        Choice::Cluster(action)
    }
}

/// Creates a search that starts with a new cluster.
pub(crate) fn search(
    overrides: &Overrides,
    size: Size,
    bounds: Bounds,
    properties: fn() -> Vec<ModelProperty>,
) -> Search {
    search_after(NO_SETUP, overrides, size, bounds, properties)
}

/// Creates a search that starts after `setup`.
pub(crate) fn search_after(
    setup: Setup,
    overrides: &Overrides,
    size: Size,
    bounds: Bounds,
    properties: fn() -> Vec<ModelProperty>,
) -> Search {
    let model = AppendModel { setup, properties, ..AppendModel::new(overrides.apply(bounds)) };
    Search { needs_own_nodes: !setup.moves.is_empty(), ..Search::new(size, model) }
}

impl fmt::Display for AppendModel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.setup.summary {
            "" => write!(f, "{}", self.bounds),
            summary => write!(f, "{}, after {summary}", self.bounds),
        }
    }
}
