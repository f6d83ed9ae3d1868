//! The next steps of a path, as stateright's script expects them. stateright's own server follows the whole path again
//! for each of them, which takes seconds on a long path.

use serde::Serialize;

use super::examples::ActionKind;
use crate::check::CheckedModel;
use crate::path::{digest, follow, possible_actions};

#[derive(Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct NextStep {
    action: String,
    action_index: usize,
    outcome: Option<String>,
    state: String,
    /// The page shows the properties of its own search instead.
    properties: [(); 0],
    digest: String,
    /// The list of the page in which it stands.
    group: &'static str,
}

/// The steps that have an effect. An empty address is followed by the initial state.
pub fn after<M: CheckedModel>(model: &M, address: &str) -> Result<Vec<NextStep>, String> {
    if address.is_empty() {
        return Ok(vec![NextStep {
            state: format!("{:#?}", model.init_states()[0]),
            ..NextStep::default()
        }]);
    }
    let (state, _) = follow(model, address)?.pop().expect("a path has a state");
    let step = |(action_index, action): (usize, M::Action)| {
        Some(NextStep {
            state: format!("{:#?}", model.next_state(&state, action.clone())?),
            action: model.format_action(&action),
            action_index,
            properties: [],
            digest: digest(model, &action),
            group: match model.kind(&state, &action) {
                Some(ActionKind::Progress) => "messages",
                Some(ActionKind::Loss) => "losses",
                Some(ActionKind::Request) => "clients",
                Some(ActionKind::Election(_)) | None => "others",
            },
            outcome: model.format_step(&state, action),
        })
    };
    Ok(possible_actions(model, &state).into_iter().enumerate().filter_map(step).collect())
}
