//! The field `documented`: anomalies that the manual of a system allows, and so are not bugs.

use std::collections::BTreeMap;

use minijinja::context;
use serde::Deserialize;

use super::{Source, template};
use crate::faults::Kind;

/// An anomaly that the manual allows in some runs.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Documented {
    /// An expression of MiniJinja on the settings and the [`Circumstances`]; by default true.
    when: Option<String>,
    /// The anomaly, its reason and its source.
    text: String,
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
    /// Returns a sentence for each anomaly that the manual allows in a run with this workload, these
    /// faults and this number of nodes.
    #[doc(hidden)]
    pub fn documented(&self, workload: &str, faults: &[Kind], nodes: u16) -> Vec<String> {
        let faults = faults.iter().map(Kind::to_string).collect();
        let run = Circumstances { workload: workload.to_string(), faults, nodes };
        let description = self.checked();
        let allowed = description.documented.iter();
        let allowed = allowed.filter(|one| one.applies(&description.set, &run) == Ok(true));
        allowed
            .map(|one| {
                format!("documented behaviour, not a bug: {}", crate::text::printable(&one.text))
            })
            .collect()
    }
}

impl Documented {
    /// Whether the manual allows the anomaly in this run. Fails if the condition is not valid.
    pub fn applies(
        &self,
        set: &BTreeMap<String, String>,
        run: &Circumstances,
    ) -> Result<bool, String> {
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
