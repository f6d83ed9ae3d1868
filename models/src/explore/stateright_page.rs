//! Our search, in the form that stateright's own page expects.
//!
//! That page shows "Safety holds" for each property without a counterexample, once the status is
//! `done`. So a search that has stopped early is never `done`, unless it lists only what it has
//! found.

use super::result::{SearchResult, Status};
use crate::search::Search;
use serde_json::{Value, json};

/// The reply to `/.status`.
pub(super) fn status(search: &Search, result: &SearchResult) -> Value {
    let progress = match result.status {
        Status::NotStarted => "not searched yet; click Run to completion",
        Status::Unbounded => "this model has no bounds, so it cannot be searched",
        _ => &result.headline,
    };
    json!({
        "done": result.is_complete || result.status == Status::Violated,
        "model": search.bounds,
        "state_count": result.counts.transitions,
        "unique_state_count": result.counts.states,
        "max_depth": result.counts.depth,
        "properties": properties(search, result),
        "recent_path": progress,
    })
}

/// Each property as its expectation, its name, and the address of its discovery.
pub(super) fn properties(search: &Search, result: &SearchResult) -> Value {
    if let Some(violation) = &result.violation {
        return json!([["Always", violation.property, violation.address]]);
    }
    let (always, sometimes) = search.model.property_names();
    let example = |name| result.goals.iter().find(|goal| goal.name == name)?.address.as_ref();
    let always = always.into_iter().map(|name| json!(["Always", name, null]));
    always
        .chain(sometimes.into_iter().map(|name| json!(["Sometimes", name, example(name)])))
        .collect()
}

/// Replaces the properties in a reply to `/.states`. The page takes each one without a discovery
/// for true, so only those with one stay.
pub(super) fn set_properties(states: &mut Value, properties: &Value) {
    let all = properties.as_array().into_iter().flatten();
    let discovered: Value = all.filter(|property| !property[2].is_null()).cloned().collect();
    for state in states.as_array_mut().into_iter().flatten() {
        state["properties"] = discovered.clone();
    }
}
