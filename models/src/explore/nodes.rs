//! The nodes of a state, as the rows of the explorer's table.

use serde::Serialize;

use crate::check::CheckedModel;

/// One node.
#[derive(Clone, Default, Serialize)]
pub struct NodeRow {
    pub name: String,
    pub role: &'static str,
    pub leads: bool,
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

/// The nodes before and after the last step of a path.
#[derive(Serialize)]
pub struct Nodes {
    before: Vec<NodeRow>,
    after: Vec<NodeRow>,
    /// The properties that do not hold after it.
    violated: Vec<&'static str>,
}

/// `address`: the positions of the initial state and of each action, as in `0/2/1`. `None` if the
/// model has no such path.
pub fn at<M: CheckedModel>(model: &M, address: &str) -> Option<Nodes> {
    let mut positions = address.split('/').map(|position| position.parse().ok());
    let mut state = model.init_states().into_iter().nth(positions.next()??)?;
    let mut before = state.clone();
    for position in positions {
        let mut actions = Vec::new();
        model.actions(&state, &mut actions);
        let next = model.next_state(&state, actions.into_iter().nth(position?)?)?;
        before = std::mem::replace(&mut state, next);
    }

    let mut properties = model.properties();
    properties.retain(|property| {
        property.expectation == stateright::Expectation::Always
            && !(property.condition)(model, &state)
    });
    let violated = properties.iter().map(|property| property.name).collect();
    Some(Nodes { before: model.nodes(&before), after: model.nodes(&state), violated })
}
