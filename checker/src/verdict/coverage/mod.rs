//! The minimum coverage of a valid run, and what a run still lacks of it. The load continues until
//! it lacks nothing; a gap that remains makes the run vacuous.

use quorate_harness::internal::faults::{Fault, FaultRequest};
use quorate_harness::internal::load::Tally;
use quorate_harness::internal::workloads::key_name;
use quorate_terminal::counted;

use super::many::BrokenRule;
use super::record::{Fact, LoadRecord, RunRecord};
use super::rules::{FEW_SUCCESSES, FINAL_CHECK_MISSING, NO_OVERLAP, Rule, UNWRITTEN_KEY};
use crate::plan::{Claim, Policy};

mod commands;
mod kinds;
mod progress;
pub(super) mod search;
mod written;

pub(crate) use kinds::{absent_function, has_misfired, left_out};
pub(crate) use progress::{extension_of_seed, proven_claims, too_long_outage};
use search::{Covered, Requirements};

/// The least number of successes of each function, and of operations that overlap.
pub(crate) const OK_MIN: u64 = 5;

/// A load of fixed length may have this many mismatches of a function without a success. In
/// Maelstrom's `lin-kv`, one compare-and-set in five finds its value, so 40 fail in 1 of 7,500 runs.
const MISMATCHES_MAX: u64 = 40;

/// A load of fixed length with fewer answered operations may have had no burst.
const ANSWERED_FOR_OVERLAP: u64 = 50;

/// A load waits for its unwritten keys if it has made this many writes for each of them. With fewer,
/// the wait would be far longer than the run.
const WRITES_PER_UNWRITTEN_KEY: u64 = 4;

/// The time with a quorum that suffices for some elections and some operations.
const QUORUM_NS_MIN: u64 = 1_000_000_000;

/// Something that a run lacks.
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
    TestAim(Claim),
    /// Inject this fault again.
    Repeat(Fault),
    /// Only another run helps.
    None,
}

/// Something that a valid test must show. A run meets it alone, and a search in the sum of its seeds.
struct Requirement {
    /// Whether a run must meet it by itself.
    applies: fn(&Policy, &LoadRecord) -> bool,
    in_run: fn(&Policy, &LoadRecord) -> Vec<Gap>,
    in_search: fn(&Requirements, &Covered) -> Option<BrokenRule>,
}

/// In the order in which their gaps are best closed.
const REQUIREMENTS: [Requirement; 6] = [
    Requirement {
        applies: |_, _| true,
        in_run: |policy, load| Vec::from_iter(few_successes(policy, load)),
        in_search: search::few_successes,
    },
    Requirement {
        applies: |policy, load| chooses_faults(policy) && has_successes(policy, load),
        in_run: progress::gaps,
        in_search: search::untested_claim,
    },
    Requirement {
        applies: |policy, _| chooses_faults(policy),
        in_run: kinds::gaps,
        in_search: search::missing_fault,
    },
    // What the user has written must take place: the lines of a schedule, and the checks of a search.
    Requirement { applies: |_, _| true, in_run: written::gaps, in_search: search::nothing_reached },
    Requirement {
        applies: |policy, load| !policy.is_search_seed && has_successes(policy, load),
        in_run: |policy, load| Vec::from_iter(no_overlap(policy, load)),
        in_search: search::no_overlap,
    },
    Requirement {
        applies: |policy, _| !policy.is_search_seed && policy.load.needs_all_keys,
        in_run: |policy, load| Vec::from_iter(unwritten_keys(policy, load)),
        // Seeds share no keys.
        in_search: |_, _| None,
    },
];

/// Returns all that a finished run lacks.
pub(super) fn gaps(policy: &Policy, record: &RunRecord) -> Vec<Gap> {
    let mut gaps = load_gaps(policy, &record.load);
    gaps.extend(missing_final_checks(policy, record));
    gaps.extend(commands::gap(policy, record));
    gaps
}

pub(crate) fn load_gaps(policy: &Policy, load: &LoadRecord) -> Vec<Gap> {
    let required = REQUIREMENTS.iter().filter(|row| (row.applies)(policy, load));
    required.flat_map(|row| (row.in_run)(policy, load)).collect()
}

/// Each rule that a search breaks, with its remedy.
pub(super) fn search_gaps(search: &Requirements, covered: &Covered) -> Vec<BrokenRule> {
    REQUIREMENTS.iter().filter_map(|row| (row.in_search)(search, covered)).collect()
}

/// Whether a run may add the faults that it lacks.
fn chooses_faults(policy: &Policy) -> bool {
    !policy.is_search_seed && !policy.has_fixed_length && policy.load.written_lines.is_none()
}

/// If too few operations succeed at all, that explains every other shortage.
fn has_successes(policy: &Policy, load: &LoadRecord) -> bool {
    few_successes(policy, load).is_none()
}

/// Without a write, the faults of a load had nothing to lose.
fn no_write(policy: &Policy, load: &LoadRecord) -> Option<Gap> {
    if !policy.awaits_first_write || load.availability.writes.served > 0 {
        return None;
    }
    Some(Gap::new(FEW_SUCCESSES, "no write of the load succeeded", Extension::None))
}

fn few_successes(policy: &Policy, load: &LoadRecord) -> Option<Gap> {
    if policy.is_search_seed {
        return no_write(policy, load);
    }
    let mut functions = policy.load.functions.clone();
    let mut least = OK_MIN;
    if policy.has_fixed_length {
        functions.retain(|function| !was_only_unlucky(function, policy, load));
        least = 1;
    }
    // A rare function needs a success only if it was tried often enough.
    let failures = load.availability.failures.iter();
    let often_failed = failures.filter(|(_, failures)| failures.errors >= OK_MIN);
    let rare: Vec<&str> = often_failed
        .map(|(name, _)| name.as_str())
        .filter(|name| !policy.load.functions.contains(name))
        .collect();

    let (function, shortage) =
        shortage(&functions, &load.ok, least).or_else(|| shortage(&rare, &load.ok, 1))?;
    // The totals of a run also count its final reads and writes.
    let reason = format!("{shortage} during the load");
    Some(Gap::new(FEW_SUCCESSES, reason, Extension::Wait).for_shortage_of(function))
}

/// Whether a conditional function was tried too seldom to find its value.
fn was_only_unlucky(function: &'static str, policy: &Policy, load: &LoadRecord) -> bool {
    let failures = load.availability.failures.get(function);
    policy.load.conditional_functions.contains(&function)
        && failures.is_none_or(|failures| (1..=MISMATCHES_MAX).contains(&failures.mismatches))
}

/// A function that has succeeded fewer than `least` times, and that fact in words.
fn shortage<'a>(functions: &[&'a str], ok: &Tally, least: u64) -> Option<(&'a str, String)> {
    let function = functions.iter().find(|function| ok.of(function) < least)?;
    let operations = counted(ok.of(function), &format!("{function} operation"));
    Some((function, format!("only {operations} succeeded")))
}

fn no_overlap(policy: &Policy, load: &LoadRecord) -> Option<Gap> {
    let overlapping = load.availability.overlapping;
    let answered = load.availability.answered;
    let is_enough = if policy.has_fixed_length {
        overlapping > 0 || answered < ANSWERED_FOR_OVERLAP
    } else {
        overlapping >= OK_MIN
    };
    if is_enough || !policy.load.needs_overlap {
        return None;
    }
    let reason = format!(
        "only {overlapping} of {} overlapped another, so no race could show",
        counted(answered, "operation")
    );
    Some(Gap::new(NO_OVERLAP, reason, Extension::Wait))
}

/// No read could show a lost write at a key that was never written.
fn unwritten_keys(policy: &Policy, load: &LoadRecord) -> Option<Gap> {
    let name = key_name(*load.unwritten_keys.first()?);
    let keys = counted(load.unwritten_keys.len() as u64, "key");
    let reason = format!("no write succeeded on {keys}, such as {name}");
    let are_few = load.unwritten_keys.len() as u64 * WRITES_PER_UNWRITTEN_KEY
        <= load.availability.writes.served;
    let extension =
        if are_few || policy.load.awaits_all_keys { Extension::Wait } else { Extension::None };
    Some(Gap::new(UNWRITTEN_KEY, reason, extension))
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
    } else if (policy.compares_replicas || policy.has_digest_field)
        && !record.has(&Fact::ReplicasCompared)
    {
        let detail = record.facts().find_map(|fact| match fact {
            Fact::ReplicasNotCompared { detail } => Some(detail.as_str()),
            _ => None,
        });
        let detail = detail.unwrap_or("a node reports no digest of its state");
        let reason = format!("replicas were not compared: {detail}");
        let gap = Gap::new(FINAL_CHECK_MISSING, reason, Extension::None);
        if !policy.has_foreign_client {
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
