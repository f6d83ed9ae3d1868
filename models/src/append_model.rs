//! The model that all searches use except those of `store` and `course`: a cluster whose clients
//! append single letters and wait for no reply.

use crate::check::{CheckedModel, Control};
use crate::cluster::properties::always;
use crate::cluster::{Action, Bounds, Chain, NO_SETUP, Setup, World, display};
use crate::diagram::{Event, draw};
use crate::explore::examples::ActionKind;
use crate::explore::nodes::NodeRow;
use crate::overrides::Overrides;
use crate::search::{Search, Size};
use stateright::{Model, Path, Property};
use std::fmt;

/// A property of a search, in addition to the invariants. Most state what must be reachable,
/// because a search that never reaches it proves nothing.
pub type ModelProperty = Property<AppendModel>;

/// The model: a cluster whose clients append letters to its log.
#[derive(Clone)]
pub struct AppendModel {
    pub bounds: Bounds,
    /// Fixed steps that run before the search starts.
    pub setup: Setup,
    /// Properties of this search, in addition to the invariants.
    pub properties: fn() -> Vec<ModelProperty>,
    pub control: Control,
}

impl Model for AppendModel {
    type State = World<Chain>;
    type Action = Action;

    fn init_states(&self) -> Vec<World<Chain>> {
        let initial = Chain::default();
        vec![self.setup.after(World::new(&self.bounds, &initial), &self.bounds, &initial)]
    }

    fn actions(&self, state: &World<Chain>, actions: &mut Vec<Action>) {
        if !self.control.is_stopped() {
            state.actions(&self.bounds, actions);
        }
    }

    fn next_state(&self, state: &World<Chain>, action: Action) -> Option<World<Chain>> {
        state.next(&self.bounds, &Chain::default(), &action).map(|(next, _)| next)
    }

    fn format_step(&self, state: &World<Chain>, action: Action) -> Option<String> {
        let next = self.next_state(state, action)?;
        Some(format!("{}\n\n{next}", display::effects(state, &next).join("\n")))
    }

    fn as_svg(&self, path: Path<World<Chain>, Action>) -> Option<String> {
        let path = path.into_vec();
        let event = |(step, (_, action)): (usize, &(_, Option<Action>))| {
            Some(display::event(action.as_ref()?, step, |at| &path[at].0))
        };
        let events: Vec<Event> = path.iter().enumerate().filter_map(event).collect();
        let lines: Vec<String> = (1..=self.bounds.nodes).map(|node| format!("n{node}")).collect();
        Some(draw(&lines, &events))
    }

    fn properties(&self) -> Vec<Property<AppendModel>> {
        let mut all = always::<Chain, _, _>();
        all.extend((self.properties)());
        self.control.select(all)
    }
}

impl CheckedModel for AppendModel {
    fn control(&mut self) -> &mut Control {
        &mut self.control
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

/// Creates a search that starts with a new cluster. `pinned`: the number of states that it must
/// visit.
pub fn search(
    overrides: &Overrides,
    size: Size,
    pinned: usize,
    bounds: Bounds,
    properties: fn() -> Vec<ModelProperty>,
) -> Search {
    search_after(NO_SETUP, overrides, size, pinned, bounds, properties)
}

/// Creates a search that starts after `setup`. `pinned`: the number of states that it must visit.
pub fn search_after(
    setup: Setup,
    overrides: &Overrides,
    size: Size,
    pinned: usize,
    bounds: Bounds,
    properties: fn() -> Vec<ModelProperty>,
) -> Search {
    let has_setup = !setup.moves.is_empty();
    let (bounds, control) = (overrides.apply(bounds), Control::default());
    let model = AppendModel { bounds, setup, properties, control };
    Search { has_setup, ..Search::new(size, Some(pinned), model) }
}

impl fmt::Display for AppendModel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.setup.summary {
            "" => write!(f, "{}", self.bounds),
            summary => write!(f, "{}, after {summary}", self.bounds),
        }
    }
}
