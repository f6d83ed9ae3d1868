//! The evidence for the claims of a test: that of one run, or the sum of many seeds.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Not;

use quorate_harness::faults::{Idle, Kind};
use serde::{Deserialize, Serialize};

use super::progress::proven_claims;
use crate::plan::{Policy, ProgressClaim};
use crate::verdict::record::{AssertionRecord, LoadRecord, RunRecord};

/// A journal stores it for each seed.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Covered {
    /// The functions of the load, each with its successes.
    pub successes: BTreeMap<String, u64>,
    /// An error of each function that has never succeeded in some seed.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub errors: BTreeMap<String, String>,
    pub overlapping: u64,
    /// Whether a `dequeue` has returned an element; `None` without that function.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub has_delivery: Option<bool>,
    /// The numbers of the faults that had an effect.
    pub faults: BTreeMap<Kind, u64>,
    /// The roles that those faults have taken down or cut off.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub roles: BTreeSet<String>,
    #[serde(rename = "claims", skip_serializing_if = "Vec::is_empty")]
    pub progress: Vec<ProgressClaim>,
    /// Of a run: whether its nodes may need no messages to each other, and have sent none.
    #[serde(skip_serializing_if = "Not::not")]
    needs_no_links: bool,
    /// Of a sum: whether that is false for some seed, and the workloads of the valid seeds.
    #[serde(skip)]
    pub needs_links: bool,
    #[serde(skip)]
    pub workloads: BTreeSet<String>,
    /// The test commands, each with whether it has run to its end.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub commands: BTreeMap<String, bool>,
    /// `None` without drivers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub has_driver_succeeded: Option<bool>,
    /// `None` if no assertion must be reached, and none was.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub has_reached_assertion: Option<bool>,
    /// Whether a node has printed anything; `None` without alarms.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub has_log: Option<bool>,
}

impl Covered {
    pub(crate) fn of_run(policy: &Policy, record: &RunRecord) -> Covered {
        let commands = record.commands.iter();
        let drivers = commands.clone().filter(|command| command.kind.is_driver());
        Covered {
            progress: proven_claims(policy, &record.load),
            commands: commands.map(|command| (command.name.clone(), command.has_ended())).collect(),
            has_driver_succeeded: drivers.map(|driver| driver.succeeded > 0).max(),
            has_reached_assertion: has_reached_any(&record.assertions),
            has_log: record.has_log,
            ..Covered::of_load(policy, &record.load)
        }
    }

    /// The part that is known while the load runs.
    pub(super) fn of_load(policy: &Policy, load: &LoadRecord) -> Covered {
        let functions = policy.load.functions.iter();
        let has_queue = policy.load.functions.contains(&"dequeue");
        let mut covered = Covered {
            successes: functions.map(|name| (name.to_string(), load.ok.of(name))).collect(),
            overlapping: load.availability.overlapping,
            has_delivery: has_queue.then_some(load.availability.deliveries > 0),
            needs_no_links: policy.has_maelstrom_nodes() && load.are_links_unused,
            ..Covered::default()
        };
        for (name, failures) in &load.availability.failures {
            if load.ok.of(name) == 0 && failures.errors > failures.redirects {
                covered.errors.insert(name.clone(), failures.last_error.clone());
            }
        }
        for fault in &load.faults {
            let kind = fault.fault.kind();
            if fault.record.affected > 0 || (kind.idle == Idle::Lossless && !load.are_disks_unused)
            {
                *covered.faults.entry(kind).or_default() += 1;
            }
            if fault.has_struck() && (kind.needs_failover || kind.restart.is_some()) {
                let roles = policy.roles.all().iter();
                let affected = roles.filter(|role| role.count_among(&fault.minority) > 0);
                covered.roles.extend(affected.map(|role| role.name.clone()));
            }
        }
        covered
    }

    /// Adds a seed. The order of the seeds does not matter. Only a valid one has tested its load and its faults, because
    /// another may lack its final reads. `wants_faults`: whether a test command counts only in a seed with a fault.
    pub(crate) fn add(&mut self, seed: &Covered, is_valid: bool, wants_faults: bool) {
        self.needs_links |= !seed.needs_no_links;
        self.has_driver_succeeded = self.has_driver_succeeded.max(seed.has_driver_succeeded);
        self.has_reached_assertion = self.has_reached_assertion.max(seed.has_reached_assertion);
        self.has_log = self.has_log.max(seed.has_log);
        for (function, error) in &seed.errors {
            let known = self.errors.entry(function.clone()).or_insert_with(|| error.clone());
            *known = error.min(known).clone();
        }
        for (name, has_ended) in &seed.commands {
            *self.commands.entry(name.clone()).or_default() |=
                *has_ended && !(wants_faults && seed.faults.is_empty());
        }
        if !is_valid {
            return;
        }

        self.overlapping += seed.overlapping;
        self.has_delivery = self.has_delivery.max(seed.has_delivery);
        self.roles.extend(seed.roles.iter().cloned());
        self.workloads.extend(seed.workloads.iter().cloned());
        for claim in &seed.progress {
            if !self.progress.contains(claim) {
                self.progress.push(*claim);
            }
        }
        for (function, count) in &seed.successes {
            *self.successes.entry(function.clone()).or_default() += count;
        }
        for (kind, count) in &seed.faults {
            *self.faults.entry(*kind).or_default() += count;
        }
    }
}

/// `None` if no assertion must be reached, and none was.
pub(crate) fn has_reached_any(assertions: &[AssertionRecord]) -> Option<bool> {
    let is_reached = |record: &AssertionRecord| record.passed_ns.or(record.failed_ns).is_some();
    let counted = assertions
        .iter()
        .filter(|record| is_reached(record) || record.assertion.kind.must_be_reached());
    counted.map(is_reached).max()
}
