//! Fills the templates of this directory: the pages of the explorer, and that of counterexamples.

use super::play::{self, lessons::LESSONS};
use crate::scenario::language::{COMMANDS, LINES};
use crate::search::Search;
use crate::search::counterexample::Counterexample;
use crate::search::model::Legend;
use crate::search::views::examples::Examples;
use minijinja::value::Serde;
use minijinja::{Environment, UndefinedBehavior, Value, context};
use serde::Serialize;

/// The module that the page of [`play()`] imports.
pub(crate) const DRAWING_SCRIPT: &str = include_str!("drawing.js");

/// A check with its result, for [`counterexamples`].
#[derive(Default, Serialize)]
pub(crate) struct Section {
    pub model: &'static str,
    pub bounds: String,
    pub verdict: String,
    pub introduction: Option<&'static str>,
    pub legend: Legend,
    pub violations: Vec<Counterexample>,
    /// For a failed seed of the simulator: the violation and its steps.
    pub trace: Option<String>,
}

impl Section {
    pub(crate) fn of(
        model: &'static str,
        search: &Search,
        verdict: String,
        violations: Vec<Counterexample>,
    ) -> Section {
        Section {
            model,
            bounds: search.bounds.clone(),
            verdict,
            introduction: search.introduction,
            legend: search.model.legend(),
            violations,
            trace: None,
        }
    }
}

/// The page of the explorer. `is_second`: whether another page links to it for its counterexample.
/// `start`: the address of the path at whose end it starts.
pub(crate) fn explorer(
    model: &str,
    search: &Search,
    start: Option<&str>,
    notice: Option<&str>,
    is_second: bool,
) -> String {
    let examples = if start.is_some() { Examples::default() } else { search.model.examples() };
    let variables = context! {
        model,
        is_second,
        protocol => search.model.protocol(),
        bounds => search.bounds.as_str(),
        introduction => search.introduction,
        has_bug => search.expected_violation.is_some(),
        legend => Serde(search.model.legend()),
        examples => Serde(examples),
        start => start.unwrap_or("0"),
        notice => notice.unwrap_or_default(),
        script => Value::from_safe_string(include_str!("explorer.js").into()),
    };
    render("explorer.html", include_str!("explorer.html"), variables)
}

/// The page on which a cluster runs. `start`: the scenario that it opens; none for free play.
pub(crate) fn play(start: Option<&str>) -> String {
    let title =
        |text: &'static str| text.lines().next().unwrap_or_default().trim_start_matches("# ");
    let variables = context! {
        start => start.map_or_else(|| play::free_play(3), str::to_owned),
        clusters => Serde([3, 4, 5].map(|nodes| (nodes, play::free_play(nodes)))),
        lessons => Serde(LESSONS.map(|text| (title(text), text))),
        lines => LINES,
        commands => Serde(&COMMANDS[..]),
        own_style => Value::from_safe_string(include_str!("play.css").into()),
        script => Value::from_safe_string(include_str!("play.js").into()),
    };
    render("play.html", include_str!("play.html"), variables)
}

/// One page with the counterexamples of these searches. It needs no other file.
pub(crate) fn counterexamples(searches: &[Section]) -> String {
    render(
        "counterexamples.html",
        include_str!("counterexamples.html"),
        context! { searches => Serde(searches) },
    )
}

/// The name ends in `html`, which turns on escaping.
fn render(name: &str, source: &str, variables: Value) -> String {
    let mut environment = Environment::new();
    environment.set_undefined_behavior(UndefinedBehavior::Strict);
    environment.add_global("style", Value::from_safe_string(include_str!("pages.css").into()));
    environment.render_named_str(name, source, variables).expect("the template is valid")
}
