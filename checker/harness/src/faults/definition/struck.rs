//! What a fault has really done. The narration, the report and the verdict all read this record.

use serde::{Deserialize, Serialize};

/// A fault as it has struck.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Struck {
    /// Its kind and its aim, as in `kill leader`.
    pub name: String,
    /// The nodes that it has hit; empty if it has missed.
    pub nodes: Vec<u16>,
    /// The sender and the receiver of each link, if its aim has named links and it does not cut them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub links: Vec<(u16, u16)>,
    /// The leader at its start, if it depends on one.
    pub leader: Option<u16>,
    /// Each lasts until the next one, or until the heal.
    pub phases: Vec<Phase>,
}

/// A time in which the effect of a fault stays the same.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Phase {
    /// Its start in the history.
    pub from_ns: u64,
    /// The nodes that the fault still holds, if a line has freed some.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nodes: Option<Vec<u16>>,
    /// The effect.
    #[serde(flatten)]
    pub effect: Effect,
}

/// The nodes and links that a fault certainly takes away.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Effect {
    /// The state of its nodes; `None` if they may run as usual.
    pub state: Option<FaultyState>,
    /// The sender and the receiver of each cut link.
    pub cut: Vec<(u16, u16)>,
}

/// The state of a node under a fault.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FaultyState {
    /// It has no process.
    Down,
    /// It was asked to end, and may still run.
    Stopping,
    /// Its processes are paused.
    Paused,
    /// It gets little processor time.
    Slowed,
}
