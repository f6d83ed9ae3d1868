//! The nodes of a state, as the rows of the explorer's table.

use crate::search::model::{CheckedModel, NodeRow, violated};
use crate::search::path::follow;
use serde::Serialize;

/// The nodes before and after the last step of a path.
#[derive(Serialize)]
pub(crate) struct Nodes {
    before: Vec<NodeRow>,
    after: Vec<NodeRow>,
    /// Its effects, an empty line, and the state.
    outcome: Option<String>,
    /// The whole state after it.
    state: String,
    /// The properties that do not hold after it.
    violated: Vec<&'static str>,
    /// How it breaks an invariant; may have several lines.
    detail: Option<String>,
    /// The messages of the path, as SVG.
    diagram: String,
}

/// The nodes at the end of a path.
pub(crate) fn at<M: CheckedModel>(model: &M, address: &str) -> Result<Nodes, String> {
    let steps = follow(model, address)?;
    let (before, action) = &steps[steps.len().saturating_sub(2)];
    let (after, _) = &steps[steps.len() - 1];
    Ok(Nodes {
        diagram: model.diagram(&steps),
        before: model.nodes(before),
        after: model.nodes(after),
        outcome: action.clone().and_then(|action| model.format_step(before, action)),
        state: format!("{after:#?}"),
        violated: violated(model, after),
        detail: model.broken(after).map(|violation| violation.detail.clone()),
    })
}
