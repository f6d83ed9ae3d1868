//! Whether the seeds of a search have reached snapshots and compactions. Most systems start those only after far
//! more writes than a seed has.
//!
//! The signs are that a running node removes, replaces or empties a log or a snapshot, or writes a
//! series of numbered files. Other work with such files can pass for a compaction.

use serde::{Deserialize, Serialize};

use crate::plan::Plan;
use crate::verdict::disks::Disks;

/// What a seed has shown. Of several seeds, the greatest counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Compaction {
    /// The seed had no simulated disks.
    Unwatched,
    NotSeen,
    Seen,
}

impl Compaction {
    /// `None` unless the run is a seed of a search, and a description could lower its thresholds.
    pub(super) fn of(plan: &Plan, disks: &Disks) -> Option<Compaction> {
        plan.faults.search()?;
        plan.target.description()?;
        if plan.load.workload.is_of_maelstrom() {
            None
        } else if disks.has_compacted {
            Some(Compaction::Seen)
        } else if plan.has_disks() {
            Some(Compaction::NotSeen)
        } else {
            Some(Compaction::Unwatched)
        }
    }

    /// What a whole search has not tested, with the remedy. `varies`: whether its seeds have varied some setting.
    pub(super) fn note(self, varies: bool) -> Option<&'static str> {
        match self {
            Compaction::Seen => None,
            Compaction::NotSeen if varies => Some(
                "not tested: snapshots, because no node was seen to compact its files; let a setting of `vary` lower the threshold to about five writes, or search for longer",
            ),
            Compaction::NotSeen => Some(
                "not tested: snapshots, because no node was seen to compact its files; if the system has a threshold for that, add a value of about five writes to the field `vary`",
            ),
            Compaction::Unwatched => Some(
                "perhaps not tested: snapshots; only simulated disks show whether a node compacts its files, so add --disk strict",
            ),
        }
    }
}
