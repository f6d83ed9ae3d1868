//! What a prefix does not isolate: the ways in which a run may harm the other users of a cluster.
//!
//! With a built-in client, each run looks for them before its first write, and exits with 254 if it
//! finds one that is not accepted. A server that does not let the checker read its limits or
//! catalogs counts as having the risk. A subscriber of PostgreSQL stops replicating when it meets a
//! table that it lacks.

use std::io;
use std::str::FromStr;

use quorate_client::wire::NodeId;
use serde::{Deserialize, Serialize};

use crate::budget::Size;

/// The space that must remain for other users, and for what an estimate misses.
pub(super) const RESERVE_BYTES: u64 = 16 << 20;

/// A kind of harm, as `--accept-risk` names it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Risk {
    /// The run's tables or changes reach another system, which may stop at them.
    Replication,
    /// The server removes keys of others to make room.
    Eviction,
    /// The server refuses the writes of all users when it is full.
    Quota,
}

/// An estimate of the space that a run takes.
#[derive(Clone, Copy, Debug)]
pub struct Volume {
    /// In a store that keeps every version.
    pub written_bytes: u64,
    /// In one that keeps only the latest.
    pub live_bytes: u64,
}

/// A risk that a node has, with its cause and its remedy.
pub(crate) type Hazard = (Risk, String);

/// The space that a node has left below a limit.
pub(crate) struct FreeSpace {
    /// The harm at that limit.
    pub risk: Risk,
    /// The name of the limit.
    pub setting: &'static str,
    pub bytes: u64,
}

impl Risk {
    pub(super) fn name(self) -> &'static str {
        match self {
            Risk::Replication => "replication",
            Risk::Eviction => "eviction",
            Risk::Quota => "quota",
        }
    }
}

impl FromStr for Risk {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Risk, &'static str> {
        serde_json::from_value(text.into()).map_err(|_| "expected replication, eviction or quota")
    }
}

impl FreeSpace {
    pub(super) fn has_room_for(&self, size_bytes: u64) -> bool {
        size_bytes.saturating_add(RESERVE_BYTES) <= self.bytes
    }

    pub(super) fn stop_reason(&self, NodeId(node): NodeId) -> String {
        format!(
            "the run stopped, because n{node} has only {} left below its {}, and further writes may make \
             it {}; make room, lower the load, or add --accept-risk {}",
            whole_mib(self.bytes),
            self.setting,
            self.effect(),
            self.risk.name()
        )
    }

    fn effect(&self) -> &'static str {
        if self.risk == Risk::Eviction {
            "evict the keys of others"
        } else {
            "refuse the writes of others"
        }
    }
}

/// Empty if the run fits into the `measured` space. `unreported`: the risk of a node that does not report it.
pub(crate) fn lack_of_space(
    measured: io::Result<Option<FreeSpace>>,
    needed_bytes: u64,
    unreported: Risk,
) -> io::Result<Vec<Hazard>> {
    match measured {
        Ok(Some(space)) if !space.has_room_for(needed_bytes) => {
            let why = format!(
                "it has {} left below its {}, and the run may need {}, so it may {}; make room, lower the load",
                whole_mib(space.bytes),
                space.setting,
                whole_mib(needed_bytes.saturating_add(RESERVE_BYTES)),
                space.effect()
            );
            Ok(vec![(space.risk, why)])
        }
        Ok(_) => Ok(Vec::new()),
        Err(error) if error.kind() == io::ErrorKind::Unsupported => {
            Ok(vec![(unreported, error.to_string())])
        }
        Err(error) => Err(error),
    }
}

fn whole_mib(size_bytes: u64) -> Size {
    Size(size_bytes >> 20 << 20)
}
