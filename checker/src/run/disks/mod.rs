//! What a run does with its simulated disks, beside the faults: the final crash, the tests of copies, and the record.
//!
//! This file records the crash points and the power losses, and keeps the files after the power loss that is the
//! likeliest cause of a failure. The directory gets a [`DiskPlan`], and knows nothing of the schedule.

use std::cmp::Reverse;

use quorate_client::wire::NodeId;
use quorate_harness::nodes;
use quorate_terminal::stdio;

use super::context::RunContext;
use super::watch::early;
use crate::plan::DiskPlan;
use crate::storage::RunDir;
use crate::verdict::disks::{Disks, PowerLoss};

pub(super) mod copies;
pub(super) mod data_location;
pub(super) mod final_crash;
mod final_files;

/// A reply may arrive this long after the power loss that has interrupted its node.
const LATE_REPLY_NS: u64 = 50_000_000;

pub(super) fn record(context: &RunContext<'_>, plan: &DiskPlan<'_>, dir: &RunDir) -> Disks {
    let RunContext { nodes, recorder, .. } = context;
    let (crash_points, hits) = nodes.crash_points();
    let losses = nodes.take_power_losses();
    let describe = |loss: &nodes::PowerLoss| PowerLoss {
        time_ns: (loss.time - recorder.started()).as_nanos() as u64,
        node: loss.node.0,
        call: loss.call.clone(),
        undone: loss.undone.clone(),
        disk: None,
    };
    let mut power_losses: Vec<PowerLoss> = losses.iter().map(describe).collect();

    if !losses.is_empty()
        && let Some((failed_ns, seen_ns)) = failure_ns(context, plan)
    {
        for NodeId(node) in nodes.ids() {
            // The same run without its final crash has not failed.
            let cause = match plan.final_crash {
                Some(last) if last.crash.node == node && last.power_loss_seed().is_some() => {
                    power_losses.iter().rposition(|loss| loss.node == node)
                }
                Some(_) => None,
                None => likeliest_cause(&power_losses, node, seen_ns, failed_ns),
            };
            let Some(index) = cause else {
                continue;
            };
            let path = format!("nodes/{node}/after-power-loss");
            match losses[index].image.copy_to(&dir.path().join(&path)) {
                Ok(()) => power_losses[index].disk = Some(path),
                Err(error) => stdio::print_error(format_args!("checker: {path}: {error}")),
            }
        }
    }
    Disks { crash_points, hits, power_losses, has_compacted: nodes.has_compacted() }
}

/// See [`LoadRecord::are_disks_unused`](crate::verdict::record::LoadRecord::are_disks_unused).
pub(super) fn are_unused(context: &RunContext<'_>, plan: &DiskPlan<'_>) -> bool {
    plan.expects_data
        && context.nodes.crash_points().0.0.values().all(|point| point.seen.running == 0)
}

/// When the first failure of the run showed, and when the data that it lacks was last seen.
pub(super) fn failure_ns(
    context: &RunContext<'_>,
    plan: &DiskPlan<'_>,
) -> Option<(u64, Option<u64>)> {
    let of_history = early::failure_ns(&plan.checking, context.history);
    of_history.or(context.failed_ns.get().map(|failed_ns| (*failed_ns, None)))
}

/// The index of the first power loss of a node after the lost data was last seen, or else that of the
/// last one before the failure. Those that have undone something come first.
fn likeliest_cause(
    losses: &[PowerLoss],
    node: u16,
    seen_ns: Option<u64>,
    failed_ns: u64,
) -> Option<usize> {
    let times = seen_ns.unwrap_or(0).saturating_sub(LATE_REPLY_NS)..failed_ns;
    let suspects = (0..losses.len())
        .filter(|&index| losses[index].node == node && times.contains(&losses[index].time_ns));
    let is_harmless = |index: usize| losses[index].undone.changes.is_empty();
    if seen_ns.is_some() {
        suspects.min_by_key(|&index| (is_harmless(index), index))
    } else {
        suspects.min_by_key(|&index| (is_harmless(index), Reverse(index)))
    }
}
