//! The lines about the disks of a run: its crash points, and the power loss before a failure.

use std::cmp::Reverse;
use std::fmt::Write;

use quorate_lab::disk::Rules;
use quorate_terminal::counted;

use crate::plan::Plan;
use crate::verdict::disks::{Disks, PowerLoss};

/// The most lines of each list in the output. `results.json` has all.
const LINES_MAX: usize = 8;

/// Describes the power loss of each node that is the likeliest cause of the failure. If that of the `failed`
/// node has undone something, the others are left out.
pub(super) fn likely_causes(disks: &Disks, plan: &Plan, failed: Option<u16>) -> Vec<String> {
    let is_strict = plan.target.disk().unwrap_or_default() == Rules::Strict;
    let describe = |PowerLoss { time_ns, node, call, undone, disk }: &PowerLoss| {
        let call = call.as_ref().map_or(String::new(), |call| format!(", interrupted: {call}"));
        let mut lines = vec![format!(
            "a possible cause: the power loss of n{node} at {:.3} s{call}",
            *time_ns as f64 / 1e9
        )];
        lines.extend(first(&undone.changes));

        // The damage of an earlier power loss may show only after a later one.
        let is_earlier = |other: &&PowerLoss| {
            other.node == *node && other.time_ns < *time_ns && !other.undone.changes.is_empty()
        };
        let earlier = Vec::from_iter(disks.power_losses.iter().filter(is_earlier));
        if let Some(latest) = earlier.last() {
            lines.push(format!(
                "or one of its earlier power losses that undid changes: {}, the last at {:.3} s",
                earlier.len(),
                latest.time_ns as f64 / 1e9
            ));
        }
        let beyond_ext4 =
            earlier.iter().find(|loss| is_strict && !loss.undone.beyond_ext4.is_empty());
        lines.push(match (undone.beyond_ext4.first(), beyond_ext4) {
            (Some(why), _) if is_strict => {
                format!("ext4 with its default options would not do this: {why}; try --disk ext4")
            }
            (_, Some(loss)) => format!(
                "ext4 with its default options would not do what that at {:.3} s did: {}; try --disk ext4",
                loss.time_ns as f64 / 1e9,
                loss.undone.beyond_ext4[0]
            ),
            _ if undone.changes.is_empty() && earlier.is_empty() => {
                String::from("it has undone nothing, so a kill could do the same to the disk")
            }
            _ => String::from("ext4 with its default options could do the same"),
        });
        lines.push(format!("its files just afterwards: {}", disk.as_ref()?));
        Some(lines.join("\n"))
    };
    let mut losses = Vec::from_iter(disks.power_losses.iter().filter(|loss| loss.disk.is_some()));
    losses.sort_by_key(|loss| (loss.undone.changes.is_empty(), Some(loss.node) != failed));
    if losses
        .first()
        .is_some_and(|loss| Some(loss.node) == failed && !loss.undone.changes.is_empty())
    {
        losses.truncate(1);
    }
    losses.into_iter().filter_map(describe).collect()
}

/// Lists the crash points, the rarest first. Empty if no fault was aimed at one.
pub(super) fn crash_points(disks: &Disks) -> String {
    let mut points = Vec::from_iter(&disks.crash_points.0);
    let hit = points.iter().filter(|(_, point)| point.hits() > 0).count();
    if hit == 0 {
        return String::new();
    }
    points.sort_by_key(|(_, point)| (Reverse(point.hits() > 0), point.calls()));
    let line = |(class, point): (&String, &quorate_harness::nodes::CrashPoint)| {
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

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn ext4_is_blamed_only_if_it_could_have_caused_all_earlier_losses() {
        let describe = |beyond_ext4: &[&str]| {
            let disks = json!({"power_losses": [
                {"time_ns": 1_000_000_000, "node": 1, "changes": ["a"], "beyond_ext4": beyond_ext4},
                {"time_ns": 2_000_000_000, "node": 1, "changes": ["a"], "beyond_ext4": [], "disk": "x"},
            ]});
            likely_causes(&serde_json::from_value(disks).expect("disks"), &Plan::default(), None)
                .concat()
        };
        assert!(describe(&[]).contains("could do the same"));
        let text = describe(&["a is undone"]);
        assert!(text.contains("would not do what that at 1.000 s did: a is undone"), "{text}");
        assert!(text.contains("undid changes: 1, the last at 1.000 s"), "{text}");
        assert!(!text.contains("could do"), "{text}");
    }
}
