//! What a prefix does not isolate: the ways in which a run may harm the other users of a cluster.

use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::budget::Size;

/// The space that must remain for other users, and for what an estimate misses.
const RESERVE_BYTES: u64 = 16 << 20;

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

/// `None` if the run fits below the limit of this `setting`.
pub(crate) fn lack_of_space(
    risk: Risk,
    setting: &str,
    free_bytes: u64,
    needed_bytes: u64,
) -> Option<Hazard> {
    let needed_bytes = needed_bytes.saturating_add(RESERVE_BYTES);
    let effect = if risk == Risk::Eviction {
        "evict the keys of others"
    } else {
        "refuse the writes of others"
    };
    (needed_bytes > free_bytes).then(|| {
        let [free, needed] = [free_bytes, needed_bytes].map(|size| Size(size >> 20 << 20));
        (risk, format!("it has {free} left below its {setting}, and the run may need {needed}, so it may {effect}; make room, lower the load"))
    })
}
