//! The one rule for progress: while the active faults are among those that the system claims to survive, each function
//! needs a success within each limit, on each key. Each claim also needs a fault that has lasted long enough to show that.

use quorate_harness::faults::FaultRequest;
use quorate_harness::service::{ClaimedOutage, Function, IN_FLIGHT_NS};

use super::{Extension, Gap, QUORUM_NS_MIN, Remedy, left_out};
use crate::plan::{Coverage, Policy, ProgressClaim};
use crate::verdict::record::{InjectedFault, LoadRecord};
use crate::verdict::rules::{AIM_UNTESTED, OUTAGE, OUTAGE_UNPROVEN, OUTAGE_WITHOUT_FAILOVER, Rule};

/// The outage that breaks the rule most, with the rule for its verdict.
pub(crate) fn too_long_outage<'a>(
    policy: &Policy,
    load: &'a LoadRecord,
) -> Option<(Rule, &'a ClaimedOutage)> {
    let broken = load
        .claimed_outages
        .iter()
        .filter_map(|outage| Some((rule_of(outage, policy, load)?, outage)));
    // Outages that start together differ only by the order of their probes.
    broken.max_by_key(|(rule, outage)| {
        (
            *rule != OUTAGE_UNPROVEN,
            outage.keys.is_none(),
            outage.function == Function::Writes,
            outage.length_ns(),
        )
    })
}

/// A time without a success is never valid. Only the failures in it decide whether it accuses the system.
fn rule_of(outage: &ClaimedOutage, policy: &Policy, load: &LoadRecord) -> Option<Rule> {
    match policy.coverage {
        Coverage::Written { .. } => {}
        Coverage::FixedLength => return None,
        // If drawn faults have overlapped, their claims only count as untested.
        _ if load.faults_during(&outage.time_ns).len() > 1 => return None,
        Coverage::Extended | Coverage::Shared => {}
    }
    let limit_ns = policy.outage_max_ns();
    let allowed_ns = limit_ns + outage.recovery_ns;
    // A fault in the last line lasts just as long as the limit, and no further fault can settle a doubt.
    let outlasts = |time_ns: u64| {
        policy.is_written()
            && outage.length_ns() + IN_FLIGHT_NS > time_ns
            && !outage.ends_with_success
    };
    let is_mostly_proven = 4 * outage.proven_ns > 3 * outage.length_ns();
    if outage.proven_ns > allowed_ns || (outlasts(allowed_ns) && is_mostly_proven) {
        return Some(if policy.states_failover { OUTAGE } else { OUTAGE_WITHOUT_FAILOVER });
    }
    (outage.length_ns() > allowed_ns + IN_FLIGHT_NS || outlasts(limit_ns))
        .then_some(OUTAGE_UNPROVEN)
}

/// The claims that a run has not tested: those of its faults, and those of its plan. In a sum over a kind, the kill
/// of a follower would make up for that of a leader which is never replaced.
pub(super) fn gaps(policy: &Policy, load: &LoadRecord) -> Vec<Gap> {
    // The workload has no writes, or another rule reports that none succeeds.
    if load.availability.writes.served == 0 {
        return Vec::new();
    }
    let mut gaps: Vec<Gap> = Vec::new();
    let mut require = |claim: ProgressClaim, faults: &[InjectedFault], lack: &str| {
        let extension = Extension::TestAim(claim);
        let is_proven = faults.iter().any(|fault| proves(fault, claim, policy, load));
        if !is_proven && gaps.iter().all(|gap| gap.extension != extension) {
            let gap = Gap::new(AIM_UNTESTED, format!("{lack} during {claim}"), extension);
            gaps.push(Gap { remedy: Remedy::ForShortage(None), ..gap });
        }
    };
    for (at, fault) in load.faults.iter().enumerate().filter(|(_, fault)| is_claimed(fault, policy))
    {
        // A system may fail over only once, so no earlier fault makes up for a long outage.
        let is_suspect = fault.open_gap_ns >= QUORUM_NS_MIN || has_long_outage(fault, policy, load);
        let faults = &load.faults[if is_suspect { at } else { 0 }..];
        require(claim_of(fault, policy), faults, "not every operation type succeeded in time");
    }
    let left_out = left_out(policy, load);
    for &claim in &policy.load.claims {
        // Another rule reports a kind without an effect.
        let kind = claim.request.kind;
        let has_struck =
            load.faults.iter().any(|fault| fault.record.kind == kind && fault.has_struck());
        if has_struck && left_out.iter().all(|(other, _)| *other != kind) {
            require(claim, &load.faults, "progress was not tested");
        }
    }
    gaps
}

/// The claims that a seed has proven for its search. The faults of storms are too short for that.
pub(super) fn proven_claims(policy: &Policy, load: &LoadRecord) -> Vec<ProgressClaim> {
    let mut proven = Vec::new();
    for (fault, _) in load.faults.iter().zip(&load.steps).filter(|(_, step)| step.awaits_progress) {
        let of_kind = ProgressClaim { request: fault.record.kind.into(), node: None };
        let claims = policy.load.claims.iter().copied().chain([of_kind]);
        proven.extend(claims.filter(|claim| proves(fault, *claim, policy, load)));
        if has_missed_leader(fault) && untested_node(fault, policy, load).is_none() {
            proven.push(ProgressClaim { request: fault.fault.request(), node: None });
        }
    }
    proven
}

/// The further fault that a seed needs, if its test of a claim has found no leader. Any node may then lead.
pub(crate) fn extension_of_seed(policy: &Policy, load: &LoadRecord) -> Option<Extension> {
    let held = load.faults.iter().zip(&load.steps).filter(|(_, step)| step.awaits_progress);
    let mut missed = held.filter(|(fault, _)| has_missed_leader(fault) && fault.has_struck());
    missed.find_map(|(fault, _)| untested_node(fault, policy, load)).map(Extension::TestAim)
}

fn has_missed_leader(fault: &InjectedFault) -> bool {
    fault.record.kind.needs_failover && fault.fault.request().names_leader() && !fault.found_leader
}

fn untested_node(
    fault: &InjectedFault,
    policy: &Policy,
    load: &LoadRecord,
) -> Option<ProgressClaim> {
    let request = FaultRequest::of_one_node(fault.record.kind, false);
    let mut claims =
        policy.client_nodes.iter().map(|node| ProgressClaim { request, node: Some(*node) });
    claims.find(|claim| !load.faults.iter().any(|other| proves(other, *claim, policy, load)))
}

/// Whether a fault is one of `claim`, and each function has succeeded until its end.
fn proves(fault: &InjectedFault, claim: ProgressClaim, policy: &Policy, load: &LoadRecord) -> bool {
    let is_leader_claim = claim.request == FaultRequest::of_one_node(claim.request.kind, true);
    let leader = fault.record.struck.as_ref().and_then(|struck| struck.leader);
    let node = if is_leader_claim { leader } else { claim.node };
    let has_hit_node = node.is_some_and(|node| fault.minority.contains(&node));
    let has_aim = has_hit_node || (claim.node.is_none() && claim.request.is_met_by(&fault.fault));

    fault.record.kind == claim.request.kind
        && has_aim
        && is_claimed(fault, policy)
        && fault.writes.first_ok_ns.is_some_and(|time_ns| time_ns <= fault.held_until_ns)
        && fault.open_gap_ns == 0
        && !fault.lacks_function
        && !has_long_outage(fault, policy, load)
}

fn has_long_outage(fault: &InjectedFault, policy: &Policy, load: &LoadRecord) -> bool {
    let mut outages =
        load.claimed_outages.iter().filter(|outage| fault.record.overlaps(&outage.time_ns));
    outages.any(|outage| outage.length_ns() > policy.outage_max_ns())
}

/// Whether a fault has hit its aim, and the system claims to accept writes during it.
fn is_claimed(fault: &InjectedFault, policy: &Policy) -> bool {
    let request = fault.fault.request();
    policy.load.survivable.contains(&request)
        && fault.has_struck()
        && (fault.found_leader || !request.names_leader())
        && policy.client_nodes.iter().any(|node| !fault.minority.contains(node))
        && policy.roles.can_spare(&fault.minority)
}

/// The claim of a fault of a random node names that node, if the system may depend on it: it may be an unknown
/// leader, or the fault has lasted long enough for a write.
fn claim_of(fault: &InjectedFault, policy: &Policy) -> ProgressClaim {
    let request = fault.fault.request();
    let is_random = request == FaultRequest::of_one_node(request.kind, false);
    let is_suspect = !policy.load.finds_leader || fault.record.quorum_ns >= QUORUM_NS_MIN;
    let names_node =
        (request.kind.needs_failover || policy.has_outside_faults) && is_random && is_suspect;
    ProgressClaim { request, node: if names_node { fault.minority.first().copied() } else { None } }
}
