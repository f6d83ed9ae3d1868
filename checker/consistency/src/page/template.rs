//! Fills templates. Values, keys and logs may contain markup, so templates escape all that they print.

use crate::explain::Duration;
use minijinja::{Environment, HtmlEscape, UndefinedBehavior, Value, escape_formatter};

use super::text::cut;

/// The style of all pages.
pub const STYLE: &str = concat!(include_str!("page.css"), include_str!("pictures.css"));

/// The script of a page with lanes.
pub const SCRIPT: &str = include_str!("lanes.js");

/// The names end in `html`, which turns on escaping.
const TEMPLATES: &[(&str, &str)] = &[
    ("head.html", include_str!("head.html")),
    ("lanes.html", include_str!("lanes.html")),
    ("order.html", include_str!("order.html")),
    ("object.html", include_str!("object.html")),
];

/// Maximum length of any text in a page.
const CHARS_MAX: usize = 4_000;

/// Returns the template `name` as HTML, with these `variables`. A template includes another one
/// with `part(name, variables)`. `more`: the names and the texts of the caller's own templates.
pub fn render(more: &'static [(&str, &str)], name: &str, variables: Value) -> String {
    let mut environment = Environment::new();
    environment.set_undefined_behavior(UndefinedBehavior::Strict);
    environment.set_formatter(|out, state, value| match value.as_str() {
        Some(text) if !value.is_safe() => {
            escape_formatter(out, state, &cut(text, CHARS_MAX).into())
        }
        _ => escape_formatter(out, state, value),
    });
    environment.add_filter("seconds", |ns: i64| format!("{:.3}", ns as f64 / 1e9));
    environment.add_filter("micros", |ns: i64| format!("{:.6}", ns as f64 / 1e9));
    environment.add_filter("duration", |ns: i64| Duration(ns.into()).to_string());
    environment.add_filter("latency", |us: Option<i64>| {
        us.map_or(String::from("–"), |us| Duration(i128::from(us) * 1_000).to_string())
    });
    environment.add_filter("code", |text: &str| Value::from_safe_string(with_code(text)));
    environment.add_function("part", move |name: &str, variables: Value| {
        Value::from_safe_string(render(more, name, variables))
    });
    let (_, source) =
        TEMPLATES.iter().chain(more).find(|one| one.0 == name).expect("it is a template");
    environment.render_named_str(name, source, variables).expect("the template is valid")
}

/// Escapes a sentence, and shows each part between two backticks as code.
fn with_code(sentence: &str) -> String {
    let sentence = cut(sentence, CHARS_MAX);
    let mut html = String::new();
    let mut rest = sentence.as_str();
    while let Some((before, after)) = rest.split_once('`')
        && let Some((code, after)) = after.split_once('`')
    {
        html += &format!("{}<code>{}</code>", HtmlEscape(before), HtmlEscape(code));
        rest = after;
    }
    html + &HtmlEscape(rest).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backticks_mark_code_and_markup_stays_text() {
        assert_eq!(with_code("<a> `<b>` `c"), "&lt;a&gt; <code>&lt;b&gt;</code> `c");
    }
}
