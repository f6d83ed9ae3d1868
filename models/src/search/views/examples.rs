//! The paths that the explorer plays with one click: a normal round, and then a change of leader. On
//! them, each message arrives once, in the order in which it was sent.

use crate::search::model::{ActionKind, CheckedModel};
use crate::search::path::{follow, possible_actions};
use serde::Serialize;

/// The addresses of the paths; `None` if the bounds of the model do not allow one.
#[derive(Default, Serialize)]
pub(crate) struct Examples {
    pub round: Option<String>,
    pub change_of_leader: Option<String>,
    /// Number of steps before the change begins.
    pub steps_before_change: usize,
}

/// With a changed core, the messages may never end.
const STEPS_MAX: usize = 200;

struct Path<'a, M: CheckedModel> {
    model: &'a M,
    state: M::State,
    /// The address at which it starts.
    start: &'a str,
    /// The position of each action among the possible ones.
    positions: Vec<usize>,
}

pub(crate) fn of<M: CheckedModel>(model: &M) -> Examples {
    let mut path =
        Path { model, start: "0", state: model.init_states().remove(0), positions: Vec::new() };
    let mut examples = Examples::default();

    let decided = path.decided();
    if path.leaders().is_empty() {
        path.start(|kind| matches!(kind, ActionKind::Election(_)));
    }
    while path.decided() == decided && path.start(|kind| kind == ActionKind::Request) {}
    if path.decided() > decided {
        examples.round = Some(path.address());
    }

    let old = path.leaders();
    examples.steps_before_change = path.positions.len();
    path.start(|kind| matches!(kind, ActionKind::Election(node) if !old.contains(&node)));
    if !old.is_empty() && path.leaders().iter().any(|node| !old.contains(node)) {
        path.start(|kind| kind == ActionKind::Request);
        examples.change_of_leader = Some(path.address());
    }
    examples
}

pub(crate) fn deliver_all<M: CheckedModel>(model: &M, address: &str) -> Result<String, String> {
    let (state, _) = follow(model, address)?.pop().expect("a path has a state");
    let mut path = Path { model, start: address, state, positions: Vec::new() };
    path.deliver_all();
    Ok(path.address())
}

impl<M: CheckedModel> Path<'_, M> {
    /// Takes the first wanted action, and all that follow from it. Returns whether there was one.
    fn start(&mut self, is_wanted: impl Fn(ActionKind) -> bool) -> bool {
        if !self.possible(is_wanted).iter().any(|action| self.take(action)) {
            return false;
        }
        self.deliver_all();
        true
    }

    fn deliver_all(&mut self) {
        let mut queue: Vec<M::Action> = Vec::new();
        loop {
            let mut new = self.possible(|kind| kind == ActionKind::Progress);
            new.retain(|action| !queue.contains(action));
            queue.extend(new);
            let Some(taken) = queue.iter().position(|action| self.take(action)) else {
                return;
            };
            queue.remove(taken);
        }
    }

    /// Returns whether the action was possible, and has had an effect.
    fn take(&mut self, action: &M::Action) -> bool {
        let Some(position) = self.actions().iter().position(|other| other == action) else {
            return false;
        };
        match self.model.next_state(&self.state, action.clone()) {
            Some(next) if next != self.state && self.positions.len() < STEPS_MAX => {
                self.state = next
            }
            _ => return false,
        }
        self.positions.push(position);
        true
    }

    fn possible(&self, is_wanted: impl Fn(ActionKind) -> bool) -> Vec<M::Action> {
        let mut actions = self.actions();
        actions.retain(|action| self.model.kind(&self.state, action).is_some_and(&is_wanted));
        actions
    }

    fn actions(&self) -> Vec<M::Action> {
        possible_actions(self.model, &self.state)
    }

    fn leaders(&self) -> Vec<usize> {
        let nodes = self.model.nodes(&self.state);
        (0..nodes.len()).filter(|node| nodes[*node].leads).collect()
    }

    fn decided(&self) -> Option<u64> {
        self.model.nodes(&self.state).iter().map(|node| node.decided).max()
    }

    fn address(&self) -> String {
        self.positions
            .iter()
            .fold(self.start.to_owned(), |address, position| format!("{address}/{position}"))
    }
}
