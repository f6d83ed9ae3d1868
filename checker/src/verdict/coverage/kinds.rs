//! Each requested kind of fault must have an effect, with successes before, during and after it.

use std::collections::BTreeSet;

use quorate_harness::faults::{FaultRequest, Idle, Kind, Needs};
use quorate_harness::load::Tally;
use quorate_terminal::counted;

use super::{Extension, Gap, OK_MIN, QUORUM_NS_MIN, has_successes};
use crate::plan::Policy;
use crate::verdict::record::{InjectedFault, LoadRecord};
use crate::verdict::rules::{FAULT_MISSING, KIND_UNTESTED};

/// After this many faults without an effect, a run repeats none of an unnamed kind that may be
/// [`Idle::Unused`]. If no fault of that kind had an effect, it is left out.
const IDLE_MAX: usize = 3;

pub(super) fn gaps(policy: &Policy, load: &LoadRecord) -> Vec<Gap> {
    let mut gaps = Vec::new();
    if policy.load.wants_faults && policy.load.requests.is_empty() {
        let reason = "no fault was injected: the schedule is empty";
        gaps.push(Gap::new(FAULT_MISSING, reason, Extension::None).with_remedy(
            "raise --time-limit or lower --nemesis-interval; for a run without faults, use --nemesis none",
        ));
    }

    let left_out = left_out(policy, load);
    let is_required = |kind: Kind| {
        let may_be_idle =
            policy.load.may_lose_nothing && kind.idle == Idle::Lossless && !load.are_disks_unused;
        let has_started = of_kind(kind, load).next().is_some();
        !(may_be_idle && has_started) && left_out.iter().all(|(other, _)| *other != kind)
    };
    let mut idle = idle_faults(policy, load);
    idle.retain(|injected| is_required(injected.fault.kind()));

    for &(request, allows_operations) in &policy.load.requests {
        let meets_request = |injected: &InjectedFault| request.is_met_by(&injected.fault);
        let is_idle = idle.iter().any(|injected| meets_request(injected));
        let had_effect =
            load.faults.iter().any(|injected| meets_request(injected) && has_effect(injected));
        if !is_required(request.kind) || (is_idle && !had_effect) {
            continue;
        }
        if effective_faults(request, load).next().is_none() {
            let reason = format!("no {request} fault was injected");
            let gap = Gap::new(FAULT_MISSING, reason, Extension::Inject(request));
            if request.names_leader() && of_kind(request.kind, load).any(has_effect) {
                gaps.push(gap.with_remedy(remedy_for_missed_leader(policy)));
            } else {
                gaps.push(gap);
            }
        } else if has_successes(policy, load) {
            let around = no_success_around(request, policy, load);
            gaps.extend(
                around.or_else(|| few_successes_during(request, allows_operations, policy, load)),
            );
        }
    }

    for injected in idle {
        let reason = format!("a fault had no effect: {}", injected.record.what);
        let gap = Gap::new(FAULT_MISSING, reason, Extension::Repeat(injected.fault.repetition()));
        gaps.push(explain_idle_fault(gap, injected, policy, load));
    }
    if gaps.is_empty() {
        gaps.extend(missed_leader(policy, load));
    }
    gaps
}

/// Whether the means of a fault have failed: a node has outlived a user's command, or clients use no links.
pub(crate) fn has_misfired(injected: &InjectedFault, policy: &Policy) -> bool {
    !injected.has_struck()
        && !injected.has_missed
        && (policy.has_outside_faults || injected.fault.has_clients())
}

/// Adds the cause and its remedy to the gap of a fault without an effect, if that cause is known.
pub(super) fn explain_idle_fault(
    gap: Gap,
    injected: &InjectedFault,
    policy: &Policy,
    load: &LoadRecord,
) -> Gap {
    let (cause, remedy) = if misses_the_data(injected, load) {
        (
            "no running node has written to its data directory",
            "let the nodes keep their files there",
        )
    } else if injected.has_missed {
        return gap;
    } else if policy.has_outside_faults {
        (
            "the node kept answering as before, or answered again before the heal",
            "correct the command, so that the node stays out until `heal`, or remove the `alias`",
        )
    } else if injected.fault.kind().needs == Needs::Commands {
        (
            "its command has failed, or the node was down",
            "correct the command; standard error has its failure",
        )
    } else if let Idle::Unused(why) = injected.fault.kind().idle {
        (why, "let such faults last longer, or leave them out")
    } else if load.are_links_unused && injected.fault.kind().affects_only_messages {
        (
            "no node has sent a message to another node",
            "check that the nodes form one cluster; if they need no peers, leave such faults out",
        )
    } else {
        return gap;
    };
    Gap { reason: format!("{}; {cause}", gap.reason), ..gap }.with_remedy(remedy)
}

fn remedy_for_missed_leader(policy: &Policy) -> &'static str {
    if policy.is_described() {
        "check the field `leader` with `checker try`; if elections take long, raise --nemesis-interval"
    } else {
        "the cluster had no leader at those times; raise --nemesis-interval, or use a quieter machine"
    }
}

/// Whether a power loss has undone nothing because the data is not on the simulated disks.
pub(super) fn misses_the_data(injected: &InjectedFault, load: &LoadRecord) -> bool {
    load.are_disks_unused && injected.fault.kind().idle == Idle::Lossless && !has_effect(injected)
}

/// Returns the kinds that are left out because they cannot affect the system, with the reasons.
pub(crate) fn left_out(policy: &Policy, load: &LoadRecord) -> Vec<(Kind, &'static str)> {
    let mut left_out = Vec::new();
    for &kind in &policy.load.unnamed {
        if let Idle::Unused(why) = kind.idle
            && of_kind(kind, load).count() >= IDLE_MAX
            && !of_kind(kind, load).any(has_effect)
        {
            left_out.push((kind, why));
        }
    }

    if policy.has_maelstrom_nodes() && load.are_links_unused {
        let kinds: BTreeSet<Kind> =
            load.faults.iter().map(|injected| injected.fault.kind()).collect();
        for kind in kinds.into_iter().filter(|kind| kind.affects_only_messages) {
            left_out
                .push((kind, "no node has sent a message to another node, so they have no effect"));
        }
    }
    left_out
}

/// Names a function that did not succeed between two counts.
pub(crate) fn absent_function(policy: &Policy, from: &Tally, to: &Tally) -> Option<&'static str> {
    policy.load.functions.iter().copied().find(|function| to.of(function) == from.of(function))
}

/// The successes until the latest fault was healed before `injected` started. Earlier ones do not show
/// that the system was working: a node may still have been starting after a kill.
fn ok_at_previous_healing(injected: &InjectedFault, load: &LoadRecord) -> Tally {
    let is_earlier = |other: &&InjectedFault| {
        other.record.started < injected.record.started
            && other.record.healed.is_some_and(|healed| healed <= injected.record.started)
    };
    let previous = load.faults.iter().filter(is_earlier).max_by_key(|other| other.record.healed);
    previous.and_then(|previous| previous.ok_at_end.clone()).unwrap_or_default()
}

/// Returns a gap unless each function succeeded just before and after one fault of `request`.
fn no_success_around(request: FaultRequest, policy: &Policy, load: &LoadRecord) -> Option<Gap> {
    let absent_before = |injected: &InjectedFault| {
        absent_function(policy, &ok_at_previous_healing(injected, load), &injected.ok_at_start)
    };
    let Some(first) =
        effective_faults(request, load).find(|injected| absent_before(injected).is_none())
    else {
        let function = absent_before(effective_faults(request, load).last()?)?;
        let reason = format!("no {function} operation succeeded just before the {request} faults");
        return Some(
            Gap::new(KIND_UNTESTED, reason, Extension::Inject(request)).for_shortage_of(function),
        );
    };

    let function = absent_function(policy, first.ok_at_end.as_ref().unwrap_or(&load.ok), &load.ok)?;
    let reason = format!("no {function} operation succeeded after the {request} faults");
    Some(Gap::new(KIND_UNTESTED, reason, Extension::Wait).for_shortage_of(function))
}

/// Returns a gap if too few operations succeeded during all faults of the kind of `request`.
fn few_successes_during(
    request: FaultRequest,
    allows_operations: bool,
    policy: &Policy,
    load: &LoadRecord,
) -> Option<Gap> {
    let mut quorum_ns = 0;
    for injected in of_kind(request.kind, load) {
        // Until there is a new leader, a quorum does not help.
        quorum_ns += injected.record.quorum_ns.saturating_sub(policy.failover.as_nanos() as u64);
    }

    // Of several requests of one kind, those that leave a quorum are responsible.
    let is_other_responsible =
        policy.load.requests.iter().any(|(other, allows)| other.kind == request.kind && *allows);
    let had_time = quorum_ns >= QUORUM_NS_MIN && !is_other_responsible;
    // With roles, that also depends on the nodes that the faults have hit.
    let had_quorum = policy.roles.is_empty()
        || effective_faults(request, load).any(|injected| {
            injected.record.quorum_ns > 0 && policy.roles.can_spare(&injected.minority)
        });
    if !(had_time || allows_operations && had_quorum) {
        return None;
    }
    let ok = load.ok_during(request.kind);
    let function = policy.load.functions.iter().find(|function| ok.of(function) < OK_MIN)?;
    let operations = counted(ok.of(function), &format!("{function} operation"));
    let reason = format!("only {operations} succeeded during {} faults", request.kind);
    Some(Gap::new(KIND_UNTESTED, reason, Extension::InjectLong(request)).for_shortage_of(function))
}

/// Returns the faults without an effect, except those that were made up for. Of equal faults, only
/// the last one is returned.
fn idle_faults<'a>(policy: &Policy, load: &'a LoadRecord) -> Vec<&'a InjectedFault> {
    let mut idle = Vec::new();
    for (index, injected) in load.faults.iter().enumerate() {
        if has_effect(injected) {
            continue;
        }
        let kind = injected.fault.kind();
        let may_be_idle = match kind.idle {
            Idle::Skipped | Idle::Lossless => true,
            Idle::Unused(_) if policy.load.unnamed.contains(&kind) => {
                of_kind(kind, load).filter(|other| !has_effect(other)).count() >= IDLE_MAX
            }
            _ => false,
        };
        let is_made_up_for = may_be_idle && of_kind(kind, load).any(has_effect);
        let repetition = injected.fault.repetition();
        let is_repeated =
            load.faults[index + 1..].iter().any(|later| later.fault.repetition() == repetition);
        if !is_made_up_for && !is_repeated {
            idle.push(injected);
        }
    }
    idle
}

/// Returns a gap if faults were aimed at the leader, but none affected it. A slow machine may have
/// had no leader at that time, and a change of members is skipped during another one.
fn missed_leader(policy: &Policy, load: &LoadRecord) -> Option<Gap> {
    let has_hit_leader = |injected: &InjectedFault| {
        injected.found_leader
            && (has_effect(injected) || injected.fault.kind().idle == Idle::Lossless)
    };
    if !policy.load.finds_leader || load.faults.iter().any(has_hit_leader) {
        return None;
    }
    let aimed = load.faults.iter().rfind(|injected| injected.fault.wants_leader())?;
    let reason = "no fault affected a leader, although some were aimed at it";
    let gap = Gap::new(FAULT_MISSING, reason, Extension::Repeat(aimed.fault.repetition()));
    Some(gap.with_remedy(remedy_for_missed_leader(policy)))
}

/// The faults that met `request` and had an effect.
fn effective_faults(
    request: FaultRequest,
    load: &LoadRecord,
) -> impl Iterator<Item = &InjectedFault> {
    load.faults.iter().filter(move |injected| {
        let has_hit_aim = injected.found_leader || !request.names_leader();
        request.is_met_by(&injected.fault) && has_hit_aim && has_effect(injected)
    })
}

fn of_kind(kind: Kind, load: &LoadRecord) -> impl Iterator<Item = &InjectedFault> {
    load.faults.iter().filter(move |injected| injected.fault.kind() == kind)
}

fn has_effect(injected: &InjectedFault) -> bool {
    injected.record.affected > 0
}
