//! The steps of a path, and those that can follow it. stateright's own server follows the whole path again for each
//! possible step of each of its states, which takes minutes on a long path.

use crate::search::model::{ActionKind, CheckedModel};
use crate::search::path::{actions_of, digest, follow, positions, possible_actions};
use serde::Serialize;

/// A step of a path, as stateright's script expects it.
#[derive(Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct TakenStep {
    action: String,
    action_index: usize,
    /// The page shows the properties of its own search instead.
    properties: [(); 0],
    digest: String,
}

#[derive(Serialize)]
pub(crate) struct NextStep {
    action: String,
    position: usize,
    /// The list of the page in which it stands.
    group: &'static str,
}

/// The first of them stands for the initial state.
pub(crate) fn of<M: CheckedModel>(model: &M, address: &str) -> Result<Vec<TakenStep>, String> {
    let actions = actions_of::<M>(&follow(model, address)?);
    let mut steps = vec![TakenStep::default()];
    for (action, action_index) in actions.iter().zip(positions(address)?) {
        steps.push(TakenStep {
            action: model.format_action(action),
            action_index,
            properties: [],
            digest: digest(model, action),
        });
    }
    Ok(steps)
}

/// The steps that have an effect.
pub(crate) fn after<M: CheckedModel>(model: &M, address: &str) -> Result<Vec<NextStep>, String> {
    let (state, _) = follow(model, address)?.pop().expect("a path has a state");
    let step = |(position, action): (usize, M::Action)| {
        model.next_state(&state, action.clone())?;
        Some(NextStep {
            action: model.format_action(&action),
            position,
            group: match model.kind(&state, &action) {
                Some(ActionKind::Progress) => "messages",
                Some(ActionKind::Request) => "clients",
                Some(ActionKind::Election(_)) | None => "others",
            },
        })
    };
    Ok(possible_actions(model, &state).into_iter().enumerate().filter_map(step).collect())
}
