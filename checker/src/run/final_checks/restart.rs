//! Restarts the nodes before the final reads, in the harshest way that the faults of the run allow.
//! Otherwise these reads would test only the memory of the nodes.
//!
//! Kills hit one node at a time, unless their target was all nodes. `restart-all`, and power losses
//! without a target, hit all nodes at once. A written schedule that kills nodes gets this restart,
//! too.

use quorate_harness::faults::kinds::kill::{KILL, POWER_LOSS};

use super::FinalChecks;
use crate::error::Error;
use crate::plan::Restart;
use crate::run::context::{RunContext, seccomp};
use crate::verdict::record::{Fact, FinalRestart};

/// Returns whether the nodes are ready again.
pub(super) fn run(checks: &FinalChecks<'_>) -> Result<bool, Error> {
    let FinalChecks { plan, context, .. } = checks;
    if plan.restarts.is_empty() {
        let mut nodes = context.nodes.ids();
        nodes.retain(|id| plan.may_kill && context.nodes.has_met_disk_failure(*id));
        return restart(checks, &Restart { kind: KILL, nodes, is_at_once: false });
    }
    for planned in plan.restarts.iter().filter(|planned| !planned.nodes.is_empty()) {
        if !restart(checks, planned)? {
            return Ok(false);
        }
    }
    Ok(true)
}

fn restart(checks: &FinalChecks<'_>, planned: &Restart) -> Result<bool, Error> {
    let kind = planned.kind;
    let RunContext { nodes, recorder, .. } = checks.context;
    seccomp::record_if_inexact(
        checks.context,
        &checks.plan.kinds_that_need_seccomp,
        kind,
        recorder.now_ns(),
    );
    let at_once = if planned.is_at_once { planned.nodes.len() } else { 1 };
    for ids in planned.nodes.chunks(at_once) {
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
