//! Fills the templates in `pages/`: the page of the explorer, and that of counterexamples.

use crate::check::{Legend, Violation};
use crate::search::Search;
use minijinja::value::Serde;
use minijinja::{Environment, UndefinedBehavior, Value, context};
use serde::Serialize;

/// A search with its result, for [`counterexamples`].
#[derive(Serialize)]
pub struct Searched {
    pub model: &'static str,
    pub bounds: String,
    pub verdict: String,
    pub introduction: Option<&'static str>,
    pub legend: Legend,
    pub violations: Vec<Violation>,
}

/// The page of the explorer. `is_searching`: whether its search starts without the button.
pub fn explorer(model: &str, search: &Search, is_searching: bool) -> String {
    let Search { bounds, introduction, expected_violation, .. } = search;
    let (legend, has_bug) = (Serde(search.model.legend()), expected_violation.is_some());
    let variables = context! { model, bounds => bounds.as_str(), introduction => *introduction, legend, has_bug, is_searching };
    render("explorer.html", include_str!("pages/explorer.html"), variables)
}

/// One page with the counterexamples of these searches. It needs no other file.
pub fn counterexamples(searches: &[Searched]) -> String {
    render(
        "counterexamples.html",
        include_str!("pages/counterexamples.html"),
        context! { searches => Serde(searches) },
    )
}

/// The name ends in `html`, which turns on escaping.
fn render(name: &str, source: &str, variables: Value) -> String {
    let mut environment = Environment::new();
    environment.set_undefined_behavior(UndefinedBehavior::Strict);
    environment
        .add_global("style", Value::from_safe_string(include_str!("pages/pages.css").into()));
    environment.render_named_str(name, source, variables).expect("the template is valid")
}
