//! The faults during which a system claims to accept writes, and those that must put this to the test.

use std::fmt::{self, Display};

use quorate_harness::faults::kinds::disk::FULL;
use quorate_harness::faults::kinds::kill::{KILL, POWER_LOSS};
use quorate_harness::faults::{FaultRequest, Roles, Script, Step, Target};
use serde::{Deserialize, Serialize};

use crate::plan::Plan;

/// Writes succeed during faults of this kind and aim, at this node if there is one.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct ProgressClaim {
    pub request: FaultRequest,
    pub node: Option<u16>,
}

/// The claims that a run must test even if its schedule lacks their faults.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum ClaimTests {
    All,
    /// Only that the system survives the kill of each node, if its leader is unknown.
    #[default]
    KillsOfNodes,
}

impl Plan {
    /// Those of `requests` during which the system claims to accept writes.
    pub(crate) fn survivable(&self, mut requests: Vec<FaultRequest>) -> Vec<FaultRequest> {
        let script = self.script();
        let has_spare_node = self.target.has_spare_node();
        requests.retain(|&FaultRequest { mut kind, aim }| {
            // Power losses are short, because kills usually test the failover.
            if (kind == POWER_LOSS && !self.faults.kinds.contains(&KILL))
                || self.target.acts_as(kind) != kind
            {
                kind = KILL;
            }
            // A leader with a full disk may keep leading, and refuse writes.
            kind != FULL && script.allows_operations(FaultRequest { kind, aim }, has_spare_node)
        });
        requests
    }

    /// The claims that a run must test, and a search in sum, whatever faults they draw.
    pub(crate) fn claims(&self) -> Vec<ProgressClaim> {
        let Plan { target, faults, .. } = self;
        let roles = target.roles();
        let client_nodes = target.client_nodes();
        // The field `leader` names only one node, so each node of a role may be that role's leader.
        let finds_leader = target.profile().finds_leader && roles.is_empty();
        let mut spare = Vec::from_iter(target.ids().iter().map(|id| id.0));
        spare.retain(|node| roles.can_spare(&[*node]) && client_nodes != [*node]);
        // Otherwise, the aim of a fault does not show whether the system can do without its nodes.
        let are_all_spare = spare.len() == usize::from(target.nodes) && roles.is_empty();

        let mut claims: Vec<ProgressClaim> = Vec::new();
        let script = self.script();
        for request in self.survivable(faults.requests().collect()) {
            let of_one = FaultRequest::of_one_node(request.kind, false);
            let has_each_node = claims.iter().any(|claim| claim.node.is_some());
            if !target.acts_as(request.kind).needs_failover {
                if faults.requests.contains(&request) && script.step(request, 0, 0).fault.is_mild()
                {
                    claims.push(ProgressClaim { request, node: None });
                }
            } else if !finds_leader
                && !has_each_node
                && (request.aim.is_none() || request == of_one)
            {
                let may_lead =
                    spare.iter().filter(|node| target.has_roles() || client_nodes.contains(node));
                claims.extend(
                    may_lead.map(|node| ProgressClaim { request: of_one, node: Some(*node) }),
                );
            } else if are_all_spare {
                let aim = request.aim.or(FaultRequest::of_one_node(request.kind, finds_leader).aim);
                claims.push(ProgressClaim { request: FaultRequest { aim, ..request }, node: None });
            }
        }
        let kills_several =
            faults.requests().any(|request| request == KILL.into()) && target.nodes >= 5;
        if kills_several && are_all_spare && client_nodes == spare && target.has_spare_node() {
            let request = FaultRequest { kind: KILL, aim: Some(Target::Minority.into()) };
            claims.push(ProgressClaim { request, node: None });
        }
        if faults.claim_tests == ClaimTests::KillsOfNodes {
            claims.retain(|claim| claim.request.kind == KILL && claim.node.is_some());
        }
        if self.awaits_first_write() && !faults.is_written() { claims } else { Vec::new() }
    }
}

impl Display for ProgressClaim {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.node {
            Some(node) => write!(f, "{} faults of n{node}", self.request.kind),
            None => write!(f, "{} faults", self.request),
        }
    }
}

impl ProgressClaim {
    /// The fault that tests this claim, planned for the time 0. Each `turn` prefers another node.
    pub(crate) fn test(self, script: &Script, roles: &Roles, turn: usize) -> Step {
        let mut step = script.step(self.request, turn, 0);
        step.order.sort_by_key(|node| (Some(node.0) != self.node, !roles.can_spare(&[node.0])));
        step.heal_ms = script.long_ms(&step.fault);
        // The commands of a running cluster last as long as their user has stated.
        step.awaits_progress = self.request.kind.needs_failover || step.fault.is_mild();
        step
    }
}
