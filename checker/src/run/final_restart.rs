//! Restarts the nodes before the final reads, in the harshest way that the faults of the run allow. Otherwise
//! these reads would test only the memory of the nodes.

use quorate_client::wire::NodeId;

use super::context::RunContext;
use crate::faults::kinds::kill::{KILL, POWER_LOSS, RESTART_ALL};
use crate::faults::{Aim, Kind, Target};
use crate::nodes;
use crate::records::Settings;

/// The harshest of the run's faults that restart nodes.
pub(crate) fn harshest(settings: &Settings) -> Option<Kind> {
    [POWER_LOSS, RESTART_ALL, KILL].into_iter().find(|kind| settings.nemesis.contains(kind))
}

/// Returns when all nodes are ready again. Fails as the first start does.
pub(crate) fn run(
    context: &RunContext<'_>,
    is_cancelled: &dyn Fn() -> bool,
) -> Result<(), nodes::Error> {
    let RunContext { settings, nodes, recorder, .. } = context;
    let has = |kind: Kind| settings.nemesis.contains(&kind);
    let hits_all = |kind: Kind| {
        let is_all = |aim: Option<Aim>| {
            aim == Some(Aim::Nodes(Target::All)) || aim.is_none() && kind != KILL
        };
        has(kind) && settings.requests_of(kind).iter().any(|request| is_all(request.aim))
    };
    let may_kill = settings.subject().refusal(KILL, settings.workload, settings.nodes).is_none();
    let (kind, ids) = match harshest(settings) {
        Some(kind) => (kind, nodes.ids()),
        None if may_kill => (KILL, nodes.wounded()),
        None => return Ok(()),
    };
    for ids in ids.chunks(if hits_all(kind) { ids.len() } else { 1 }) {
        let names = Vec::from_iter(ids.iter().map(|NodeId(id)| format!("n{id}")));
        recorder.note(&format!("{kind} before the final reads: {}", names.join(" ")));
        if kind == POWER_LOSS {
            nodes.lose_power_now(ids).map_err(nodes::Error::io("a disk".as_ref()))?;
        } else {
            ids.iter().for_each(|id| _ = nodes.kill(*id));
        }
        context.record_notes();
        nodes.start_all_or_cancel(&|_, _| is_cancelled())?;
    }
    Ok(())
}
