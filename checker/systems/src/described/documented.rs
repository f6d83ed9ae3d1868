//! The field `documented`: anomalies that the manual of a system allows, and a team's known bugs.
//!
//! An entry matches by cause, so it can hide a second bug with the same symptom. For example, a
//! stale read of a counter looks like lost adds, so the cause of both is `violation lost-data`. The
//! cause of a failed load command is only the command's name. An accepted entry switches no other
//! check off.

use std::collections::BTreeMap;
use std::fmt;

use minijinja::context;
use serde::Deserialize;

use super::{Source, template};
use crate::faults::Kind;

/// An anomaly that is known to occur in some runs.
#[derive(Clone, PartialEq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Documented {
    /// An expression of MiniJinja on the settings and the circumstances of a run; by default true.
    when: Option<String>,
    /// The anomaly, its reason and its source.
    text: String,
    /// The causes that it covers. A final `*` stands for any rest.
    #[serde(default)]
    pub causes: Vec<String>,
    /// Whether it is a bug, and not allowed behaviour.
    #[serde(default)]
    bug: bool,
    /// Whether its causes leave the exit code at 0.
    #[serde(default)]
    pub accept: bool,
}

/// The properties of a run that decide what a manual allows.
#[derive(Clone, Debug, Default)]
pub(super) struct Circumstances {
    workload: String,
    /// The names of the kinds of faults.
    faults: Vec<String>,
    nodes: u16,
}

/// The names in conditions, except for settings.
const KNOWN: [&str; 3] = ["workload", "faults", "nodes"];

impl Source {
    /// Returns the entries that apply to a run with this workload, these faults and this number of nodes.
    pub fn documented(&self, workload: &str, faults: &[Kind], nodes: u16) -> Vec<Documented> {
        let faults = faults.iter().map(Kind::to_string).collect();
        let run = Circumstances { workload: workload.to_string(), faults, nodes };
        let description = self.description();
        let allowed = description.documented.iter();
        let allowed = allowed.filter(|one| one.applies(&description.set, &run) == Ok(true));
        allowed.cloned().collect()
    }

    /// The causes of all entries.
    pub fn documented_causes(&self) -> Vec<String> {
        self.description().documented.iter().flat_map(|entry| entry.causes.clone()).collect()
    }

    /// The causes that some entry accepts.
    pub fn accepted_causes(&self) -> Vec<String> {
        self.description()
            .documented
            .iter()
            .filter(|entry| entry.accept)
            .flat_map(|entry| entry.causes.clone())
            .collect()
    }
}

impl fmt::Display for Documented {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let label = if self.causes.is_empty() {
            "documented for this test, and perhaps unrelated"
        } else if self.accept {
            "known and accepted"
        } else if self.bug {
            "known bug"
        } else {
            "documented behaviour, not a bug"
        };
        write!(f, "{label}: {}", crate::text::printable(&self.text))
    }
}

impl Documented {
    /// Whether it names this cause.
    pub fn covers(&self, cause: &str) -> bool {
        self.causes.iter().any(|pattern| {
            pattern.strip_suffix('*').map_or(pattern == cause, |start| cause.starts_with(start))
        })
    }

    /// Whether the manual allows the anomaly in this run. Fails if the entry is not valid.
    pub(super) fn applies(
        &self,
        set: &BTreeMap<String, String>,
        run: &Circumstances,
    ) -> Result<bool, String> {
        if (self.accept || self.bug) && self.causes.is_empty() {
            return Err(String::from(
                "documented: `accept` and `bug` need `causes`; copy that line from the output of a run",
            ));
        }
        let Some(when) = &self.when else { return Ok(true) };
        let invalid = |why: String| format!("documented: when = {when:?}: {why}");
        let environment = template::environment();
        let condition = environment.compile_expression(when);
        let condition = condition.map_err(|error| invalid(error.to_string()))?;
        let is_known = |name: &String| match name.strip_prefix("set.") {
            Some(setting) => set.contains_key(setting),
            None => KNOWN.contains(&name.as_str()),
        };
        let used = condition.undeclared_variables(true).into_iter();
        if let Some(name) = used.filter(|name| !is_known(name)).min() {
            let known = KNOWN.join(", ");
            return Err(invalid(format!("unknown name {name:?}; use {known} or a setting")));
        }
        let values =
            context! { set, workload => &run.workload, faults => &run.faults, nodes => run.nodes };
        let value = condition.eval(values).map_err(|error| invalid(error.to_string()))?;
        Ok(value.is_true())
    }
}
