//! Restarts the nodes before the final reads, in the harshest way that the faults of the run allow.
//! Otherwise these reads would test only the memory of the nodes.

use quorate_client::wire::NodeId;
use quorate_harness::internal::faults::kinds::kill::{KILL, POWER_LOSS};
use quorate_harness::internal::faults::{Aim, Kind, NodeName, Target};

use super::FinalChecks;
use crate::error::Error;
use crate::plan::Plan;
use crate::run::context::RunContext;
use crate::run::local::seccomp;
use crate::verdict::record::{Fact, FinalRestart};

/// Returns whether the nodes are ready again.
pub(super) fn run(checks: &FinalChecks<'_>) -> Result<bool, Error> {
    let RunContext { plan, nodes, .. } = checks.context;
    let mut ids = nodes.ids();
    let mut kinds = plan.nemesis.clone();
    kinds.retain(|kind| kind.restart.is_some());
    if kinds.is_empty() {
        let may_kill = plan.subject().refusal(KILL, plan.workload, plan.nodes).is_none();
        ids.retain(|id| may_kill && nodes.has_met_disk_failure(*id));
        return restart(checks, KILL, &ids);
    }

    kinds.sort_by_key(|kind| kind.restart);
    for kind in kinds.into_iter().rev() {
        let hit = Vec::from_iter(ids.extract_if(.., |id| may_hit(plan, kind, *id)));
        if !hit.is_empty() && !restart(checks, kind, &hit)? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// A kind that is aimed only at some roles may be unfair to the others.
fn may_hit(plan: &Plan, kind: Kind, id: NodeId) -> bool {
    plan.requests_of(kind).iter().any(|request| match request.aim {
        Some(Aim::Named(named)) if named.is_of_role() => named.all().contains(&NodeName::Id(id)),
        _ => true,
    })
}

fn restart(checks: &FinalChecks<'_>, kind: Kind, ids: &[NodeId]) -> Result<bool, Error> {
    let RunContext { plan, nodes, recorder, .. } = checks.context;
    seccomp::record_if_inexact(checks.context, kind, recorder.now_ns());
    let at_once = if hits_all_nodes(plan, kind) { ids.len() } else { 1 };
    for ids in ids.chunks(at_once) {
        let restart = FinalRestart { kind, nodes: ids.iter().map(|id| id.0).collect() };
        recorder.note(&restart.to_string());
        checks.context.facts.add(Fact::FinalRestart(restart));
        if kind == POWER_LOSS {
            nodes.lose_power_now(ids).map_err(Error::io("a disk"))?;
        } else if kind.is_orderly_stop() {
            nodes.stop_in_order(ids);
        } else {
            for id in ids {
                nodes.kill(*id);
            }
        }
        if !checks.start_all()? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Whether the run's faults of this kind may hit all nodes at once.
fn hits_all_nodes(plan: &Plan, kind: Kind) -> bool {
    let may_hit_all = |aim: Option<Aim>| match aim {
        Some(Aim::Named(named)) => named.all().len() == usize::from(plan.nodes),
        Some(aim) => aim == Aim::Nodes(Target::All),
        None => kind != KILL && !kind.is_orderly_stop(),
    };
    plan.nemesis.contains(&kind)
        && plan.requests_of(kind).iter().any(|request| may_hit_all(request.aim))
}
