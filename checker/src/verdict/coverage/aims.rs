//! A system must accept a write during each aim of a fault that it claims to survive. In a sum over
//! a kind, the kill of a follower would make up for that of a leader which is never replaced.

use super::{Gap, OK_MIN, QUORUM_NS_MIN, Remedy};
use crate::faults::FaultRequest;
use crate::faults::kinds::kill::KILL;
use crate::plan::Policy;
use crate::verdict::record::{InjectedFault, LoadRecord};
use crate::verdict::rules::AIM_UNTESTED;

pub(super) fn gaps(policy: &Policy, load: &LoadRecord) -> Vec<Gap> {
    // The workload has no writes, or another rule reports that none succeeds.
    if load.availability.writes.served == 0 {
        return Vec::new();
    }
    let claimed: Vec<&InjectedFault> =
        load.faults.iter().filter(|fault| is_claimed(fault, policy)).collect();
    let survived: Vec<&InjectedFault> =
        claimed.iter().copied().filter(|fault| is_survived(fault)).collect();

    let mut gaps: Vec<Gap> = Vec::new();
    for fault in claimed {
        let request = request_of(fault);
        let node = suspected_node(fault, policy);
        let is_made_up_for = survived.iter().any(|other| match node {
            Some(node) => other.fault.kind() == request.kind && other.minority.contains(&node),
            None => request_of(other) == request,
        });
        let remedy = Remedy::TestAim(request, node);
        if is_made_up_for || gaps.iter().any(|gap| gap.remedy == remedy) {
            continue;
        }
        let reason = match node {
            Some(node) => {
                format!("no write succeeded in time during {} faults of n{node}", request.kind)
            }
            None => format!("no write succeeded in time during {request} faults"),
        };
        gaps.push(Gap { rule: AIM_UNTESTED, reason, remedy });
    }
    gaps.extend(spared_node(policy, load));
    gaps.extend(spared_role(policy, load));
    gaps
}

/// If the leader is unknown, any node may be it, so kills of random nodes must reach each one.
fn spared_node(policy: &Policy, load: &LoadRecord) -> Option<Gap> {
    let request = FaultRequest::of_one_node(KILL, false);
    let kills = load
        .faults
        .iter()
        .filter(|fault| request.is_met_by(&fault.fault) && is_claimed(fault, policy));
    let killed: Vec<u16> = kills.flat_map(|kill| kill.minority.clone()).collect();
    if policy.load.finds_leader || killed.is_empty() || policy.client_nodes.len() < 2 {
        return None;
    }
    let node = *policy
        .client_nodes
        .iter()
        .find(|node| !killed.contains(node) && policy.roles.can_spare(&[**node]))?;
    let reason = format!("no kill hit n{node}, which may be the leader");
    Some(Gap { rule: AIM_UNTESTED, reason, remedy: Remedy::TestAim(request, Some(node)) })
}

/// Kills of random nodes must test the failover of each role that has one. The field `leader` names only one node, so
/// each node of a role may be that role's leader.
fn spared_role(policy: &Policy, load: &LoadRecord) -> Option<Gap> {
    let request = FaultRequest::of_one_node(KILL, false);
    let is_requested =
        policy.load.requests.iter().any(|(other, _)| [request, KILL.into()].contains(other));
    if !is_requested || !policy.load.survivable.contains(&request) {
        return None;
    }
    let kills =
        load.faults.iter().filter(|fault| fault.fault.kind() == KILL && is_claimed(fault, policy));
    let killed = Vec::from_iter(kills.flat_map(|kill| kill.minority.clone()));
    let roles = policy.roles.all().iter().filter(|role| role.spare_count > 0);
    let node = roles
        .flat_map(|role| &role.nodes)
        .find(|node| !killed.contains(&node.0) && policy.client_nodes != [node.0])?;
    let reason = format!("no kill tested the failover of {node}{}", policy.roles.suffix(&[node.0]));
    Some(Gap { rule: AIM_UNTESTED, reason, remedy: Remedy::TestAim(request, Some(node.0)) })
}

/// The index of a fault that left a quorum for the whole recovery timeout, but let no write succeed.
pub(crate) fn fault_without_failover(policy: &Policy, load: &LoadRecord) -> Option<usize> {
    // An overlapping fault, such as heavy packet loss, may be the cause.
    let is_alone = |fault: &InjectedFault| {
        let overlapping = load.faults.iter().filter(|other| {
            other.record.started < fault.held_until_ns
                && other.record.healed.is_none_or(|healed| healed > fault.record.started)
        });
        overlapping.count() == 1
    };
    load.faults.iter().position(|fault| {
        fault.fault.kind().needs_failover
            && is_claimed(fault, policy)
            && u128::from(fault.record.quorum_ns) >= policy.recovery_timeout.as_nanos()
            && fault.writes.first_ok_ns.is_none_or(|time_ns| time_ns > fault.held_until_ns)
            && fault.writes.failed >= OK_MIN
            && load.availability.writes.served >= OK_MIN
            && is_alone(fault)
    })
}

fn request_of(fault: &InjectedFault) -> FaultRequest {
    FaultRequest { kind: fault.fault.kind(), aim: fault.fault.aim() }
}

/// Whether a fault has hit its aim, and the system claims to accept writes during it.
pub(super) fn is_claimed(fault: &InjectedFault, policy: &Policy) -> bool {
    let request = request_of(fault);

    let has_hit_aim = fault.found_leader || !request.names_leader();
    let leaves_client_node = policy.client_nodes.iter().any(|node| !fault.minority.contains(node));
    policy.load.survivable.contains(&request)
        && fault.has_struck()
        && has_hit_aim
        && leaves_client_node
        && policy.roles.can_spare(&fault.minority)
}

fn is_survived(fault: &InjectedFault) -> bool {
    let due_ns = fault.write_due_ns.min(fault.held_until_ns);
    fault.writes.first_ok_ns.is_some_and(|time_ns| time_ns <= due_ns)
}

/// The node that a fault of a random node has hit, if the system may depend on that very node: it may
/// be an unknown leader, or the fault has lasted long enough for a write.
fn suspected_node(fault: &InjectedFault, policy: &Policy) -> Option<u16> {
    let kind = fault.fault.kind();
    let is_random = FaultRequest::of_one_node(kind, false).is_met_by(&fault.fault);
    let is_suspect = !policy.load.finds_leader || fault.record.quorum_ns >= QUORUM_NS_MIN;
    if kind.needs_failover && is_random && is_suspect {
        fault.minority.first().copied()
    } else {
        None
    }
}
