//! Fills the templates in `page/`.
//!
//! Values, keys and logs may contain markup. The templates escape everything that they print,
//! scripts get inert JSON (see `embedded.rs`), and scripts set only text, never HTML.

use minijinja::Value;
use quorate_consistency::page;

/// The names end in `html`, which turns on escaping.
const TEMPLATES: &[(&str, &str)] = &[
    ("counterexample.html", include_str!("page/counterexample.html")),
    ("timeline.html", include_str!("page/timeline.html")),
    ("runs.html", include_str!("page/runs.html")),
    ("summary.html", include_str!("page/summary.html")),
    ("page.html", include_str!("page/page.html")),
    ("histories.html", include_str!("page/histories.html")),
];

/// Returns the template `name` as HTML, with these `variables`.
pub(super) fn render(name: &str, variables: Value) -> String {
    page::render(TEMPLATES, name, variables)
}

/// As [`render`], for a page without scripts.
pub(crate) fn render_page(name: &str, variables: Value) -> String {
    let style = Value::from_safe_string(page::STYLE.to_string());
    render(name, minijinja::context! { style, ..variables })
}
