//! The claims of a whole search, as its journal stores them.

use quorate_harness::faults::Kind;
use quorate_systems::described::Source;
use serde::{Deserialize, Serialize};

use super::{Claim, Covered, OK_MIN};
use crate::plan::{Plan, ProgressClaim};

/// What a whole search must cover.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Requirements {
    /// The kinds of faults that it may draw.
    pub kinds: Vec<Kind>,
    /// Those that the user has named, and those that any system meets. Each must have an effect.
    named_kinds: Vec<Kind>,
    usual_kinds: Vec<Kind>,
    needs_overlap: bool,
    /// The workloads that it has selected.
    #[serde(default)]
    pub workloads: Vec<String>,
    /// The names of the styles of its seeds. One that no seed reaches is only named.
    #[serde(default)]
    pub styles: Vec<String>,
    /// The same for the values of the field `vary`, as `NAME=VALUE`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub settings: Vec<String>,
    /// The roles that a fault must take down or cut off.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    roles: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    claims: Vec<ProgressClaim>,
}

impl Requirements {
    pub(crate) fn of(outline: &Plan) -> Requirements {
        let mut usual_kinds = outline.faults.kinds.clone();
        usual_kinds.retain(|kind| kind.is_essential(outline.target.nodes));
        let mut roles = Vec::new();
        if !outline.outage_kinds().is_empty() {
            roles.extend(outline.target.roles().all().iter().map(|role| role.name.clone()));
        }
        let description = outline.target.description();
        Requirements {
            claims: outline.claims(),
            roles,
            kinds: outline.faults.kinds.clone(),
            named_kinds: outline.faults.named_kinds(),
            usual_kinds,
            needs_overlap: outline.load.concurrency > 1 && outline.load.workload.has_clients(),
            styles: Vec::new(),
            workloads: Vec::new(),
            settings: description.into_iter().flat_map(Source::settings_to_vary).collect(),
        }
    }

    /// `covered`: that of all its seeds, which shows their functions, and whether the nodes use their links.
    pub(super) fn claims(&self, covered: &Covered) -> Vec<Claim> {
        let functions = covered.successes.keys().cloned();
        let mut claims =
            Vec::from_iter(functions.map(|name| Claim::Function { name, least: OK_MIN }));
        claims.push(Claim::Delivery);
        claims.extend(self.needs_overlap.then_some(Claim::Overlap { least: OK_MIN }));

        // A kind without an effect has its own claim.
        let progress =
            self.claims.iter().filter(|claim| covered.faults.contains_key(&claim.request.kind));
        claims.extend(progress.copied().map(Claim::Progress));

        let usual = self.usual_kinds.iter().filter(|kind| !self.named_kinds.contains(kind));
        let possible = usual.filter(|kind| !kind.affects_only_messages || covered.needs_links);
        claims.extend(self.named_kinds.iter().chain(possible).copied().map(Claim::Fault));
        claims.extend((!self.kinds.is_empty()).then_some(Claim::AnyFault));
        claims.extend(self.roles.iter().cloned().map(Claim::Role));
        claims.extend(self.workloads.iter().cloned().map(Claim::Workload));
        claims
    }
}
