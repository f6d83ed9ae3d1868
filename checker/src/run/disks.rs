//! What the disks of a run have to say: its crash points, and the power loss that came before a failure.

use std::cmp::Reverse;
use std::fmt::Write;

use quorate_client::wire::NodeId;
use quorate_lab::internal::disk::Rules;
use quorate_terminal::counted;

use super::context::RunContext;
use super::early;
use crate::records::{Disks, PowerLoss, RunDir, Settings};
use crate::stdio;

/// The most lines of each list in the output. `results.json` has all.
const LINES_MAX: usize = 8;

const LATE_NS: u64 = 50_000_000;

/// Collects the record. After a failure, writes the disk of each node as the likeliest cause left it: the first
/// power loss after the data was last seen, or else the last one. `is_broken`: whether a node has ended or not
/// recovered.
pub(crate) fn record(context: &RunContext<'_>, dir: &RunDir, is_broken: bool) -> Disks {
    let RunContext { settings, nodes, recorder, history, .. } = context;
    let ((crash_points, strikes), losses) = (nodes.crash_points(), nodes.take_power_losses());
    let failure = || {
        early::failure_ns(&settings.checking(), history).or(is_broken.then_some((u64::MAX, None)))
    };
    let (failed_ns, proved_ns) = (!losses.is_empty()).then(failure).flatten().unwrap_or_default();
    let record = |loss: &crate::nodes::PowerLoss| PowerLoss {
        time_ns: (loss.time - recorder.started()).as_nanos() as u64,
        node: loss.node.0,
        call: loss.call.clone(),
        undone: loss.undone.clone(),
        disk: None,
    };
    let mut power_losses = Vec::from_iter(losses.iter().map(record));
    for NodeId(node) in settings.ids() {
        // A reply may arrive just after the power loss that has interrupted its node.
        let times = proved_ns.unwrap_or(0).saturating_sub(LATE_NS)..failed_ns;
        let suspects = power_losses.iter_mut().zip(&losses);
        let suspects = suspects.filter(|(it, _)| it.node == node && times.contains(&it.time_ns));
        let cause = suspects.min_by_key(|(it, _)| {
            (
                it.undone.changes.is_empty(),
                if proved_ns.is_some() { it.time_ns } else { !it.time_ns },
            )
        });
        let Some((record, loss)) = cause else { continue };
        let path = format!("nodes/{node}/after-power-loss");
        match loss.image.copy_to(&dir.path().join(&path)) {
            Ok(()) => record.disk = Some(path),
            Err(error) => stdio::print_error(format_args!("checker: {path}: {error}")),
        }
    }
    Disks { crash_points, strikes, power_losses }
}

/// Describes the power loss of each node that is the likeliest cause of the failure.
pub(crate) fn likely_causes(disks: &Disks, settings: &Settings) -> Vec<String> {
    let is_strict = settings.disk.unwrap_or_default() == Rules::Strict;
    let describe = |PowerLoss { time_ns, node, call, undone, disk }: &PowerLoss| {
        let call = call.as_ref().map_or(String::new(), |call| format!(", interrupted: {call}"));
        let mut lines = vec![format!(
            "a possible cause: the power loss of n{node} at {:.3} s{call}",
            *time_ns as f64 / 1e9
        )];
        lines.extend(first(&undone.changes));
        lines.push(match undone.beyond_ext4.first() {
            None if undone.changes.is_empty() => {
                String::from("it has undone nothing, so a kill could do the same")
            }
            Some(why) if is_strict => {
                format!("ext4 with its default options would not do this: {why}; try --disk ext4")
            }
            _ => String::from("ext4 with its default options could do the same"),
        });
        lines.push(format!("its files just afterwards: {}", disk.as_ref()?));
        Some(lines.join("\n"))
    };
    disks.power_losses.iter().filter_map(describe).collect()
}

/// Lists the crash points, the rarest first. Empty if no fault was aimed at one.
pub(crate) fn crash_points(disks: &Disks) -> String {
    let mut points = Vec::from_iter(&disks.crash_points.0);
    let hit = points.iter().filter(|(_, point)| point.hits() > 0).count();
    if hit == 0 {
        return String::new();
    }
    points.sort_by_key(|(_, point)| (Reverse(point.hits() > 0), point.calls()));
    let line = |(class, point): (&String, &crate::nodes::CrashPoint)| {
        format!("{class}: {}, {}", counted(point.calls(), "call"), counted(point.hits(), "hit"))
    };
    let mut text = format!("  crash points: {hit} of {} hit\n", points.len());
    for line in first(&Vec::from_iter(points.into_iter().map(line))) {
        let _ = writeln!(text, "    {line}");
    }
    text
}

fn first(lines: &[String]) -> impl Iterator<Item = String> {
    let more = lines.len().checked_sub(LINES_MAX).filter(|more| *more > 0);
    let more = more.map(|more| format!("and {more} more; see results.json"));
    lines.iter().take(LINES_MAX).cloned().chain(more)
}
