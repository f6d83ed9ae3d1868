//! The causes that the description of a run knows: documented behaviour, and a team's known bugs.

use std::collections::BTreeSet;

use quorate_harness::faults::Kind;
use quorate_harness::load::FaultRecord;
use quorate_systems::described::{Documented, Source};

use crate::plan::Plan;

/// The field `documented` of a description, as it applies to one run.
pub(crate) struct KnownCauses<'a> {
    description: Option<&'a Source>,
    workload: &'static str,
    nodes: u16,
}

impl KnownCauses<'_> {
    /// The entries of `documented` that apply with these kinds of faults.
    pub(crate) fn documented(&self, faults: &[Kind]) -> Vec<Documented> {
        self.description
            .map(|source| source.documented(self.workload, faults, self.nodes))
            .unwrap_or_default()
    }

    /// The entry that covers a cause; one that accepts it, if there is a choice. `earlier`: the faults that
    /// have started before it showed. A later one cannot explain it.
    pub(crate) fn entry_for<'a>(
        &self,
        cause: &str,
        earlier: impl Iterator<Item = &'a FaultRecord>,
    ) -> Option<Documented> {
        let kinds = Vec::from_iter(BTreeSet::from_iter(earlier.map(|fault| fault.kind)));
        self.documented(&kinds)
            .into_iter()
            .filter(|entry| entry.covers(cause))
            .min_by_key(|entry| !entry.accept)
    }
}

impl Plan {
    pub(crate) fn known_causes(&self) -> KnownCauses<'_> {
        KnownCauses {
            description: self.target.description(),
            workload: self.load.workload.name,
            nodes: self.target.nodes,
        }
    }

    /// The user's own entries with causes, in words. One that matches nothing may be misspelt, or outdated.
    pub(crate) fn expected_entries(&self) -> Vec<String> {
        if self.target.description().is_none_or(|system| system.own_directory().is_none()) {
            return Vec::new();
        }
        let entries = self.known_causes().documented(&self.faults.kinds).into_iter();
        entries.filter(|entry| !entry.causes.is_empty()).map(|entry| entry.to_string()).collect()
    }
}
