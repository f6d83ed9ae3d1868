//! The minimum coverage of a search. All seeds together must have it.

use std::collections::{BTreeMap, BTreeSet};

use quorate_harness::internal::faults::{FaultRequest, Kind, Needs};
use quorate_harness::internal::nodes::CommandKind;
use quorate_systems::described::Source;
use quorate_terminal::counted;
use serde::{Deserialize, Serialize};

use crate::plan::{Claim, Plan};
use crate::verdict::coverage::OK_MIN;
use crate::verdict::many::{BrokenRule, rules};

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
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    claims: Vec<Claim>,
    /// The kinds that the system claims to survive. One without a claim above is only named if no seed tests it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub survivable: Vec<FaultRequest>,
}

/// What the seeds have covered together.
#[derive(Default)]
pub(crate) struct Covered {
    /// These three count only valid seeds: a run without final reads has not tested its faults.
    pub successes: BTreeMap<String, u64>,
    pub overlapping: u64,
    pub faults: BTreeMap<Kind, u64>,
    /// For each function that has only failed in some seed, one of its errors.
    pub errors: BTreeMap<String, String>,
    /// The roles that those faults have taken down or cut off.
    pub roles: BTreeSet<String>,
    pub claims: Vec<Claim>,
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
        let mut usual_kinds = outline.faults.kinds.clone();
        usual_kinds.retain(|kind| kind.is_essential(outline.target.nodes));
        let mut roles = Vec::new();
        if !outline.outage_kinds().is_empty() {
            roles.extend(outline.target.roles().all().iter().map(|role| role.name.clone()));
        }
        let mut survivable = outline.survivable(outline.faults.requests().collect());
        survivable.retain(|request| {
            let claim = Claim { request: *request, node: None };
            outline.load.workload.has_clients()
                && claim.test(&outline.script(), &outline.target.roles(), 0).awaits_progress
        });
        let description = outline.target.description();
        Requirements {
            claims: outline.claims(),
            survivable,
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
}

impl Covered {
    pub fn unfinished_commands(&self) -> impl Iterator<Item = &str> {
        let unfinished = self.commands.iter().filter(|(_, has_ended)| !**has_ended);
        unfinished.map(|(name, _)| name.as_str())
    }
}

type Gap = Option<BrokenRule>;

pub(super) fn few_successes(_: &Requirements, covered: &Covered) -> Gap {
    if covered.has_driver_succeeded == Some(false) {
        let gap = BrokenRule::new(rules::FEW_SUCCESSES, "no driver succeeded in any seed");
        return Some(gap.with_remedy("if they need longer, raise `command_timeout`"));
    }
    let (function, count) = covered.successes.iter().find(|(_, count)| **count < OK_MIN)?;
    let operations = counted(*count, &format!("{function} operation"));
    let reason = format!("only {operations} succeeded");
    Some(match covered.errors.get(function) {
        Some(error) => BrokenRule::new(
            rules::FEW_SUCCESSES,
            format!("{reason}; others failed with: {error}"),
        )
        .with_remedy(
            "check the client and the system; `checker run` prints the mistakes of a client",
        ),
        None => BrokenRule::new(rules::FEW_SUCCESSES, reason),
    })
}

pub(super) fn no_overlap(search: &Requirements, covered: &Covered) -> Gap {
    (search.needs_overlap && covered.overlapping < OK_MIN)
        .then(|| BrokenRule::new(rules::NO_OVERLAP, "too few operations overlapped"))
}

pub(super) fn untested_claim(search: &Requirements, covered: &Covered) -> Gap {
    let mut untested = search.claims.iter().filter(|claim| !covered.claims.contains(claim));
    // Another rule reports a kind without an effect.
    let claim = untested.find(|claim| covered.faults.contains_key(&claim.request.kind))?;
    let reason = format!("no valid seed has tested progress during {claim}");
    Some(BrokenRule::new(rules::AIM_UNTESTED, reason))
}

pub(super) fn nothing_reached(_: &Requirements, covered: &Covered) -> Gap {
    (covered.has_reached_assertion == Some(false))
        .then(|| BrokenRule::new(rules::NOTHING_REACHED, "no assertion was reached"))
}

pub(in crate::verdict) fn missing_ending(covered: &Covered, seeds: &str) -> Gap {
    let is_ending = |name: &&str| CommandKind::of(name).is_some_and(CommandKind::is_ending);
    let name = covered.unfinished_commands().find(is_ending)?;
    let reason = format!("the command {name} ran to its end in {seeds}");
    Some(BrokenRule::new(rules::ENDING_MISSING, reason))
}

fn missing_kind(requirements: &Requirements, covered: &Covered) -> Option<Kind> {
    let usual = requirements.usual_kinds.iter();
    let possible = usual.filter(|kind| !kind.affects_only_messages || covered.needs_links);
    let mut required = requirements.named_kinds.iter().chain(possible);
    required.find(|kind| !covered.faults.contains_key(kind)).copied()
}

pub(super) fn missing_fault(search: &Requirements, covered: &Covered) -> Gap {
    let kind = missing_kind(search, covered);
    let what = match (kind, search.roles.iter().find(|role| !covered.roles.contains(*role))) {
        (Some(kind), _) => format!("{kind} fault"),
        _ if covered.faults.is_empty() && !search.kinds.is_empty() => String::from("fault"),
        (_, Some(role)) => format!("fault of the role {role}"),
        _ => return missing_ending(covered, "no seed with a fault"),
    };
    let reason = format!("no {what} had an effect in a valid seed");
    let gap = BrokenRule::new(rules::FAULT_MISSING, reason);
    if kind.is_some_and(|kind| kind.needs == Needs::Disks) {
        return Some(gap.with_remedy(
            "search for longer, or change --nemesis or --time-limit; it affects only files in the data \
             directories of the nodes",
        ));
    }
    Some(gap)
}
