//! The words that distinguish the test of a run from others.

use std::fmt;

use quorate_terminal::quoted;
use serde::Serialize;

use crate::plan::Plan;

/// The system, the workload and the settings of a run. No text contains a control character.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Label {
    pub system: String,
    /// The version that the system reports, if it is known.
    pub version: Option<String>,
    pub workload: String,
    /// The settings that the user gave, each as `NAME=VALUE`.
    pub settings: Vec<String>,
    /// The other settings of the description.
    pub defaults: Vec<String>,
}

impl Label {
    pub(crate) fn of(test: &Plan) -> Label {
        let pair =
            |(name, value): (&String, &String)| one_line(&format!("{name}={}", quoted(value)));
        let source = test.target.description();
        let defaults = source.map(|source| source.defaults()).unwrap_or_default();
        Label {
            system: one_line(source.map_or("Quorate", |source| source.short_name())),
            version: test.system_version.as_deref().map(one_line),
            workload: test.load.workload.name.to_string(),
            settings: source.iter().flat_map(|source| &source.set).map(pair).collect(),
            defaults: defaults.iter().map(pair).collect(),
        }
    }
}

/// The system, the workload and the given settings: `etcd · register · reads=serializable`.
impl fmt::Display for Label {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} · {}", self.system, self.workload)?;
        self.settings.iter().try_for_each(|setting| write!(f, " · {setting}"))
    }
}

/// Replaces each control character by its escape, such as `\n`.
fn one_line(text: &str) -> String {
    let escape = |c: char| {
        if quorate_terminal::printable::is_unprintable(c) {
            c.escape_default().to_string()
        } else {
            c.into()
        }
    };
    text.chars().map(escape).collect()
}
