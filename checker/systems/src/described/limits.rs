//! The limits that a description states: the values of settings, and the faults that are unfair.

use toml::Spanned;

use super::description::Description;
use super::documented::Circumstances;
use super::needs::Need;
use super::{Source, template};
use crate::faults::Kind;
use crate::faults::kinds;

impl Source {
    /// Whether the system does not claim to survive faults of this kind.
    pub fn is_unfair(&self, kind: Kind) -> bool {
        let description = self.description();
        description.unfair_kinds.contains(&kind) || description.refusal_for_commands(kind).is_some()
    }
}

impl Description {
    /// The templates of the fields `unfair` and `needs`.
    pub(super) fn templates_of_limits(&self) -> impl Iterator<Item = &Spanned<String>> {
        self.unfair.iter().chain(&self.fair).chain(self.needs.iter().flat_map(Need::templates))
    }

    /// Checks that each setting has one of its `choices`. `name`: that of the description.
    pub(super) fn check_choices(&self, name: &str) -> Result<(), String> {
        for (setting, choices) in &self.choices {
            let Some(value) = self.set.get(setting) else {
                return Err(format!("{name}: choices.{setting}: no such setting; add it to `set`"));
            };
            if !choices.contains(value) {
                let choices = choices.join(", ");
                return Err(format!("--set {setting}={value}: expected one of {choices}"));
            }
        }
        Ok(())
    }

    /// Checks the fields `needs` and `documented`, and reads the kinds in `faults`, `unfair` and `fair`.
    pub(super) fn read_limits(&mut self) -> Result<(), String> {
        for need in &self.needs {
            need.name_and_test(|template| Ok(template.to_string()))?;
        }
        for documented in &self.documented {
            documented.applies(&self.set, &Circumstances::default())?;
        }
        self.own_kinds = self.read_own_kinds()?;
        self.unfair_kinds = self.kinds("unfair", &self.unfair)?;
        self.fair_kinds = self.kinds("fair", &self.fair)?;
        Ok(())
    }

    fn kinds(&self, field: &str, template: &Option<Spanned<String>>) -> Result<Vec<Kind>, String> {
        let known = kinds::with_own(&self.own_kinds);
        let Some(template) = template else { return Ok(Vec::new()) };
        let names = template::fill_settings(template.get_ref(), &self.set)?;
        let kind = |name: &str| {
            Kind::find(name, &known)
                .map_err(|_| format!("{field}: {name:?} is not a kind of fault; see --nemesis"))
        };
        names.split(',').map(str::trim).filter(|name| !name.is_empty()).map(kind).collect()
    }
}
