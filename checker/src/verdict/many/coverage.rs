//! The minimum coverage of a search. No seed is extended for it; all seeds together must have it.

use std::collections::{BTreeMap, BTreeSet};

use quorate_terminal::counted;
use serde::{Deserialize, Serialize};

use super::rules::{self, Rule};
use crate::described::Source;
use crate::faults::{Kind, Needs};
use crate::nodes::CommandKind;
use crate::plan::Plan;
use crate::verdict::coverage::OK_MIN;

/// What a whole search must cover.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Requirements {
    /// The kinds of faults that it may draw.
    pub kinds: Vec<Kind>,
    /// Those that the user has named, and those that any system meets. Each must have an effect.
    named_kinds: Vec<Kind>,
    usual_kinds: Vec<Kind>,
    needs_overlap: bool,
    /// The names of the styles and the workloads of its seeds. One that no seed reaches is only named.
    #[serde(default)]
    pub styles: Vec<String>,
    #[serde(default)]
    pub workloads: Vec<String>,
    /// The same for the values of the field `vary`, as `NAME=VALUE`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub settings: Vec<String>,
    /// The roles that a fault must take down or cut off.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    roles: Vec<String>,
}

/// What the seeds have covered together.
#[derive(Default)]
pub(crate) struct Covered {
    /// These three count only valid seeds: a run without final reads has not tested its faults.
    pub successes: BTreeMap<String, u64>,
    pub overlapping: u64,
    pub faults: BTreeMap<Kind, u64>,
    /// The roles that those faults have taken down or cut off.
    pub roles: BTreeSet<String>,
    /// Whether the nodes send messages to each other, or should.
    pub needs_links: bool,
    /// The test commands, each with whether it has run to its end under the faults of the test.
    pub commands: BTreeMap<String, bool>,
    /// `None` without drivers.
    pub has_driver_succeeded: Option<bool>,
    /// `None` if no assertion must be reached, and none was.
    pub has_reached_assertion: Option<bool>,
}

impl Requirements {
    pub fn of(outline: &Plan) -> Requirements {
        let mut usual_kinds = outline.nemesis.clone();
        usual_kinds.retain(|kind| kind.is_essential(outline.nodes));
        let mut roles = Vec::new();
        if !outline.outage_kinds().is_empty() {
            roles.extend(outline.roles().all().iter().map(|role| role.name.clone()));
        }
        Requirements {
            roles,
            kinds: outline.nemesis.clone(),
            named_kinds: outline.named_kinds(),
            usual_kinds,
            needs_overlap: outline.concurrency > 1 && outline.workload.has_clients(),
            styles: Vec::new(),
            workloads: Vec::new(),
            settings: outline.system.iter().flat_map(Source::settings_to_vary).collect(),
        }
    }
}

impl Covered {
    pub fn unfinished_commands(&self) -> impl Iterator<Item = &str> {
        let unfinished = self.commands.iter().filter(|(_, has_ended)| !**has_ended);
        unfinished.map(|(name, _)| name.as_str())
    }
}

/// Each rule that the search breaks, with its remedy.
pub(super) fn gaps(requirements: &Requirements, covered: &Covered) -> Vec<(Rule, String)> {
    let mut gaps = Vec::new();
    if let Some((function, count)) = covered.successes.iter().find(|(_, count)| **count < OK_MIN) {
        let operations = counted(*count, &format!("{function} operation"));
        gaps.push((
            rules::FEW_SUCCESSES,
            format!("only {operations} succeeded; search for longer, or check the client"),
        ));
    }
    if covered.has_driver_succeeded == Some(false) {
        let reason =
            "no driver succeeded in any seed; if they need longer, raise `command_timeout`";
        gaps.push((rules::FEW_SUCCESSES, reason.to_string()));
    }
    if requirements.needs_overlap && covered.overlapping < OK_MIN {
        let reason = "too few operations overlapped; raise --rate or --concurrency";
        gaps.push((rules::NO_OVERLAP, reason.to_string()));
    }

    if let Some(what) = missing_fault(requirements, covered) {
        let mut reason = format!(
            "no {what} had an effect in a valid seed; search for longer, or change --nemesis or --time-limit"
        );
        if missing_kind(requirements, covered).is_some_and(|kind| kind.needs == Needs::Disks) {
            reason += "; it affects only files in the data directories of the nodes";
        }
        gaps.push((rules::FAULT_MISSING, reason));
    } else {
        gaps.extend(missing_ending(covered, "no seed with a fault"));
    }
    if covered.has_reached_assertion == Some(false) {
        let reason = "no assertion was reached; check that the system serves, or search for longer";
        gaps.push((rules::NOTHING_REACHED, reason.to_string()));
    }
    gaps
}

pub(super) fn missing_ending(covered: &Covered, seeds: &str) -> Option<(Rule, String)> {
    let is_ending = |name: &&str| CommandKind::of(name).is_some_and(CommandKind::is_ending);
    let name = covered.unfinished_commands().find(is_ending)?;
    let reason = format!(
        "the command {name} ran to its end in {seeds}; run more seeds. After a killed command, only \
         eventually_ commands run"
    );
    Some((rules::ENDING_MISSING, reason))
}

fn missing_kind(requirements: &Requirements, covered: &Covered) -> Option<Kind> {
    let usual = requirements.usual_kinds.iter();
    let possible = usual.filter(|kind| !kind.affects_only_messages || covered.needs_links);
    let mut required = requirements.named_kinds.iter().chain(possible);
    required.find(|kind| !covered.faults.contains_key(kind)).copied()
}

fn missing_fault(requirements: &Requirements, covered: &Covered) -> Option<String> {
    match missing_kind(requirements, covered) {
        Some(kind) => Some(format!("{kind} fault")),
        None if covered.faults.is_empty() && !requirements.kinds.is_empty() => {
            Some(String::from("fault"))
        }
        None => {
            let role = requirements.roles.iter().find(|role| !covered.roles.contains(*role))?;
            Some(format!("fault of the role {role}"))
        }
    }
}
