//! What a test claims, and the evidence that it still lacks. A run extends its load until it lacks nothing; a gap that
//! remains makes it vacuous.
//!
//! `claims.rs` has the list, and `covered.rs` the evidence. A run that must test its faults alone knows more about them
//! than a sum of seeds does: `kinds.rs`, `progress.rs` and `written.rs` find the fault that it needs next.

use quorate_harness::faults::{Fault, FaultRequest};
use quorate_harness::workloads::key_name;
use quorate_terminal::counted;

use super::record::{Fact, LoadRecord, RunRecord};
use super::rules::{FEW_SUCCESSES, FINAL_CHECK_MISSING, Rule, UNWRITTEN_KEY};
use crate::plan::{ClientKind, Coverage, DigestSource, Policy, ProgressClaim};

mod claims;
mod commands;
mod covered;
mod kinds;
mod progress;
mod search;
mod written;

use claims::Claim;
pub(crate) use covered::{Covered, has_reached_any};
pub(crate) use kinds::{absent_function, has_misfired, left_out};
pub(crate) use progress::{extension_of_seed, too_long_outage};
pub(crate) use search::Requirements;

/// The least number of successes of each function, and of operations that overlap.
pub(crate) const OK_MIN: u64 = 5;

/// A load of fixed length may have this many mismatches of a function without a success. In
/// Maelstrom's `lin-kv`, one compare-and-set in five finds its value, so 40 fail in 1 of 7,500 runs.
const MISMATCHES_MAX: u64 = 40;

/// A load of fixed length with fewer answered operations may have had no burst.
const ANSWERED_FOR_OVERLAP: u64 = 50;

/// The time with a quorum that suffices for some elections and some operations.
const QUORUM_NS_MIN: u64 = 1_000_000_000;

/// The totals of a run also count its final reads and writes.
const IN_RUN: &str = "during the load";

/// Something that a test lacks.
#[derive(Clone, Debug)]
pub(crate) struct Gap {
    pub rule: Rule,
    pub reason: String,
    pub extension: Extension,
    pub remedy: Remedy,
}

/// What the user should change to close a [`Gap`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Remedy {
    /// The general remedy of the rule.
    OfRule,
    Exact(String),
    /// It depends on why too few operations succeeded: of this function, or of any.
    ForShortage(Option<String>),
}

impl Gap {
    fn new(rule: Rule, reason: impl Into<String>, extension: Extension) -> Gap {
        Gap { rule, reason: reason.into(), extension, remedy: Remedy::OfRule }
    }

    fn with_remedy(self, remedy: impl Into<String>) -> Gap {
        Gap { remedy: Remedy::Exact(remedy.into()), ..self }
    }

    fn for_shortage_of(self, function: &str) -> Gap {
        Gap { remedy: Remedy::ForShortage(Some(function.to_string())), ..self }
    }
}

/// What a load must do to close a [`Gap`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Extension {
    /// Continue without faults.
    Wait,
    /// Inject a fault for this request.
    Inject(FaultRequest),
    /// Inject a fault for this request that leaves a quorum, and time for operations.
    InjectLong(FaultRequest),
    /// Inject a fault that decides this claim.
    TestAim(ProgressClaim),
    /// Inject this fault again.
    Repeat(Fault),
    /// Only another run helps.
    None,
}

/// Returns all that a finished run lacks.
pub(super) fn gaps(policy: &Policy, record: &RunRecord) -> Vec<Gap> {
    let mut claims = Vec::from_iter((policy.coverage != Coverage::Shared).then_some(Claim::Driver));
    if policy.is_whole_test {
        claims.extend([Claim::Alarms, Claim::Assertions]);
    }
    let mut gaps = load_gaps(policy, &record.load);
    gaps.extend(missing_final_checks(policy, record));
    let of_checks = unmet(&claims, &Covered::of_run(policy, record), "");
    if of_checks.is_empty() {
        gaps.extend(commands::gap(policy, record));
    }
    gaps.extend(of_checks);
    gaps
}

/// Returns what the load of a run lacks, in the order in which that is best supplied.
pub(crate) fn load_gaps(policy: &Policy, load: &LoadRecord) -> Vec<Gap> {
    let mut gaps = Vec::from_iter(few_successes(policy, load));
    let has_successes = gaps.is_empty();
    match &policy.coverage {
        Coverage::Shared => return gaps,
        Coverage::FixedLength => {}
        Coverage::Written { faults, conditions } => {
            gaps.extend(written::gaps(faults, conditions, policy, load))
        }
        Coverage::Extended => {
            if has_successes {
                gaps.extend(progress::gaps(policy, load));
            }
            gaps.extend(kinds::gaps(policy, load));
            // Each kind may have been left out. Nodes for Maelstrom may need no peers.
            if gaps.is_empty() && policy.load.wants_faults && !policy.has_maelstrom_nodes() {
                gaps.extend(Claim::AnyFault.gap(&Covered::of_load(policy, load), IN_RUN));
            }
        }
    }
    if has_successes && policy.load.needs_overlap {
        let least = match policy.coverage {
            Coverage::FixedLength => u64::from(load.availability.answered >= ANSWERED_FOR_OVERLAP),
            _ => OK_MIN,
        };
        gaps.extend(Claim::Overlap { least }.gap(&Covered::of_load(policy, load), IN_RUN));
    }
    if matches!(policy.client, ClientKind::Quorate | ClientKind::Described) {
        gaps.extend(unwritten_keys(load));
    }
    gaps
}

/// Returns what all runs of a command line lack together. `is_part`: whether other shards have further seeds.
pub(super) fn gaps_of_seeds(
    search: Option<&Requirements>,
    covered: &Covered,
    is_part: bool,
) -> Vec<Gap> {
    let mut claims = search.map(|search| search.claims(covered)).unwrap_or_default();
    claims.extend(Claim::of_checks(covered));
    claims.retain(|claim| !(is_part && claim.needs_all_shards()));
    unmet(&claims, covered, "in valid seeds")
}

/// The first gap of each rule.
fn unmet(claims: &[Claim], covered: &Covered, place: &str) -> Vec<Gap> {
    let mut gaps = Vec::from_iter(claims.iter().filter_map(|claim| claim.gap(covered, place)));
    gaps.dedup_by_key(|gap| gap.rule);
    gaps
}

/// If too few operations succeed at all, that explains every other shortage.
fn has_successes(policy: &Policy, load: &LoadRecord) -> bool {
    few_successes(policy, load).is_none()
}

fn few_successes(policy: &Policy, load: &LoadRecord) -> Option<Gap> {
    if policy.coverage == Coverage::Shared {
        // Without a write, the faults of a seed had nothing to lose.
        let lacks_write = policy.awaits_first_write && load.availability.writes.served == 0;
        return lacks_write
            .then(|| Gap::new(FEW_SUCCESSES, "no write of the load succeeded", Extension::None));
    }
    let mut functions = policy.load.functions.clone();
    let mut least = OK_MIN;
    if policy.coverage == Coverage::FixedLength {
        functions.retain(|function| !was_only_unlucky(function, policy, load));
        least = 1;
    }
    let mut claims = Vec::from_iter(
        functions.iter().map(|name| Claim::Function { name: name.to_string(), least }),
    );
    claims.push(Claim::Delivery);
    // A rare function needs a success only if it was tried often enough.
    for (name, failures) in &load.availability.failures {
        if failures.errors >= OK_MIN
            && load.ok.of(name) == 0
            && !policy.load.functions.contains(&name.as_str())
        {
            claims.push(Claim::Function { name: name.clone(), least: 1 });
        }
    }
    unmet(&claims, &Covered::of_load(policy, load), IN_RUN).pop()
}

/// Whether a conditional function was tried too seldom to find its value.
fn was_only_unlucky(function: &'static str, policy: &Policy, load: &LoadRecord) -> bool {
    let failures = load.availability.failures.get(function);
    policy.load.conditional_functions.contains(&function)
        && failures.is_none_or(|failures| (1..=MISMATCHES_MAX).contains(&failures.mismatches))
}

/// No read could show a lost write at a key that was never written.
fn unwritten_keys(load: &LoadRecord) -> Option<Gap> {
    let name = key_name(*load.unwritten_keys.first()?);
    let keys = counted(load.unwritten_keys.len() as u64, "key");
    let reason = format!("no write succeeded on {keys}, such as {name}");
    Some(Gap::new(UNWRITTEN_KEY, reason, Extension::Wait))
}

fn missing_final_checks(policy: &Policy, record: &RunRecord) -> Option<Gap> {
    let unread: Vec<String> = (policy.client_nodes.iter())
        .filter(|&&node| !record.has(&Fact::FinalReadsDone { node }))
        .map(|node| format!("n{node}"))
        .collect();
    let reason = if policy.final_operations.has_reads() && !unread.is_empty() {
        format!(
            "the final reads of {} are missing, so a lost write would not show",
            unread.join(" ")
        )
    } else if policy.final_operations.has_writes() && !record.has(&Fact::FinalWritesDone) {
        String::from("the final writes are missing")
    } else if policy.digests != DigestSource::None && !record.has(&Fact::ReplicasCompared) {
        let detail = record.facts().find_map(|fact| match fact {
            Fact::ReplicasNotCompared { detail } => Some(detail.as_str()),
            _ => None,
        });
        let detail = detail.unwrap_or("a node reports no digest of its state");
        let reason = format!("replicas were not compared: {detail}");
        let gap = Gap::new(FINAL_CHECK_MISSING, reason, Extension::None);
        if !policy.is_described() {
            return Some(gap);
        }
        return Some(gap.with_remedy(
            "let `digest` succeed on each replica, and print positions that the replicas share",
        ));
    } else {
        return None;
    };
    Some(Gap::new(FINAL_CHECK_MISSING, reason, Extension::None))
}
