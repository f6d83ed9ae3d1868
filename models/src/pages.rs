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

/// The page of the explorer. `is_second`: whether another page links to it for its counterexample.
pub fn explorer(model: &str, search: &Search, is_second: bool) -> String {
    let variables = context! {
        model,
        is_second,
        protocol => search.model.protocol(),
        bounds => search.bounds.as_str(),
        introduction => search.introduction,
        has_bug => search.expected_violation.is_some(),
        legend => Serde(search.model.legend()),
        examples => Serde(search.model.examples()),
        script => Value::from_safe_string(include_str!("pages/explorer.js").into()),
    };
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
