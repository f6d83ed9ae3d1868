//! What a run records about its simulated disks. These are also fields of `results.json`.

use quorate_harness::nodes::{CrashHit, CrashPoints};
use quorate_lab::disk::Undone;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Disks {
    /// The classes of calls that the run has seen, with their hits.
    #[serde(skip_serializing_if = "CrashPoints::is_empty")]
    pub crash_points: CrashPoints,
    /// The crash point that each fault of the schedule has hit.
    #[serde(rename = "strikes", skip_serializing_if = "Vec::is_empty")]
    pub hits: Vec<CrashHit>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub power_losses: Vec<PowerLoss>,
    /// Whether some node was seen to take a snapshot or to compact its log.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_compacted: bool,
}

/// The power loss of one node.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct PowerLoss {
    pub time_ns: u64,
    pub node: u16,
    /// The call that it has interrupted.
    pub call: Option<String>,
    #[serde(flatten)]
    pub undone: Undone,
    /// The directory, below that of the run, with the files as the power loss left them. Only the likeliest
    /// causes of a failure have one.
    pub disk: Option<String>,
}
