//! The faults during which a system claims to accept writes, and those that must put this to the test.

use std::fmt::{self, Display};

use quorate_harness::internal::faults::kinds::disk::FULL;
use quorate_harness::internal::faults::kinds::kill::{KILL, POWER_LOSS};
use quorate_harness::internal::faults::{FaultRequest, Kind, Step, Target};
use serde::{Deserialize, Serialize};

use crate::plan::Plan;

/// Writes succeed during faults of this kind and aim, at this node if there is one.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Claim {
    pub request: FaultRequest,
    pub node: Option<u16>,
}

impl Plan {
    /// The built-in kind that a fault of a running cluster names as its alias; otherwise `kind` itself.
    pub(crate) fn acts_as(&self, kind: Kind) -> Kind {
        let alias = self.running.as_ref().and_then(|cluster| cluster.faults.alias_of(kind));
        // The strength of any other command is unknown.
        alias.filter(|alias| alias.needs_failover || alias.is_orderly_stop()).unwrap_or(kind)
    }

    /// Those of `requests` during which the system claims to accept writes.
    pub(crate) fn survivable(&self, mut requests: Vec<FaultRequest>) -> Vec<FaultRequest> {
        let script = self.script();
        let has_spare_node = self.has_spare_node();
        requests.retain(|&FaultRequest { mut kind, aim }| {
            // Power losses are short, because kills usually test the failover.
            if (kind == POWER_LOSS && !self.nemesis.contains(&KILL)) || self.acts_as(kind) != kind {
                kind = KILL;
            }
            // A leader with a full disk may keep leading, and refuse writes.
            kind != FULL && script.allows_operations(FaultRequest { kind, aim }, has_spare_node)
        });
        requests
    }

    pub(crate) fn has_spare_node(&self) -> bool {
        self.profile().survives_minority && (self.nodes > 2 || self.has_roles)
    }

    /// The claims that a run must test, and a search in sum, whatever faults they draw.
    pub(crate) fn claims(&self) -> Vec<Claim> {
        let roles = self.roles();
        let client_nodes = self.client_nodes();
        // The field `leader` names only one node, so each node of a role may be that role's leader.
        let finds_leader = self.profile().finds_leader && roles.is_empty();
        let mut spare = Vec::from_iter(self.ids().iter().map(|id| id.0));
        spare.retain(|node| roles.can_spare(&[*node]) && client_nodes != [*node]);
        // Otherwise, the aim of a fault does not show whether the system can do without its nodes.
        let are_all_spare = spare.len() == usize::from(self.nodes) && roles.is_empty();

        let mut claims: Vec<Claim> = Vec::new();
        let script = self.script();
        for request in self.survivable(self.requests().collect()) {
            let of_one = FaultRequest::of_one_node(request.kind, false);
            let has_each_node = claims.iter().any(|claim| claim.node.is_some());
            if !self.acts_as(request.kind).needs_failover {
                if self.requests.contains(&request) && script.step(request, 0, 0).fault.is_mild() {
                    claims.push(Claim { request, node: None });
                }
            } else if !finds_leader
                && !has_each_node
                && (request.aim.is_none() || request == of_one)
            {
                let may_lead =
                    spare.iter().filter(|node| self.has_roles || client_nodes.contains(node));
                claims.extend(may_lead.map(|node| Claim { request: of_one, node: Some(*node) }));
            } else if are_all_spare {
                let aim = request.aim.or(FaultRequest::of_one_node(request.kind, finds_leader).aim);
                claims.push(Claim { request: FaultRequest { aim, ..request }, node: None });
            }
        }
        let kills_several =
            self.requests().any(|request| request == KILL.into()) && self.nodes >= 5;
        if kills_several && are_all_spare && client_nodes == spare && self.has_spare_node() {
            let request = FaultRequest { kind: KILL, aim: Some(Target::Minority.into()) };
            claims.push(Claim { request, node: None });
        }
        if !self.has_claims {
            claims.retain(|claim| claim.request.kind == KILL && claim.node.is_some());
        }
        if self.awaits_first_write() && !self.has_written_schedule { claims } else { Vec::new() }
    }

    /// The fault that tests a claim, planned for the time 0. Each `turn` prefers another node.
    pub(crate) fn test_of(&self, claim: Claim, turn: usize) -> Step {
        let script = self.script();
        let roles = self.roles();
        let mut step = script.step(claim.request, turn, 0);
        step.order.sort_by_key(|node| (Some(node.0) != claim.node, !roles.can_spare(&[node.0])));
        step.heal_ms = script.long_ms(&step.fault);
        // The commands of a running cluster last as long as their user has stated.
        step.awaits_progress = claim.request.kind.needs_failover || step.fault.is_mild();
        step
    }
}

impl Display for Claim {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.node {
            Some(node) => write!(f, "{} faults of n{node}", self.request.kind),
            None => write!(f, "{} faults", self.request),
        }
    }
}
