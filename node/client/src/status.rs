//! The status of a node, as it writes it and as all our programs read it. `docs/reference/configuration.md` describes
//! each field. Their names and meanings do not change; a field that an earlier release lacks has a default.

#![allow(missing_docs, reason = "the manual describes the fields")]

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Status {
    pub node: u16,
    pub boot: u64,
    pub cluster_id: Option<String>,
    pub wire_format: u8,
    /// `None` from releases that know only level 1.
    pub level_max: Option<u8>,
    #[serde(flatten)]
    pub front: Front,
    pub disk: String,
    /// By the id of the node.
    pub disks: BTreeMap<String, String>,
    pub waits_for: Vec<u16>,
    pub rejected_by: Vec<u16>,
    pub uptime_ms: u64,
    pub groups: Vec<Replica>,
    pub groups_left_out: usize,
    pub log_lines_dropped: u64,
    pub clients: usize,
    pub bytes_in: u64,
    pub bytes_out: u64,
    pub packets_in: u64,
    pub packets_out: u64,
    pub packets_unsent: u64,
    /// By reason. A count is `None` if the kernel does not report it.
    pub drops: BTreeMap<String, Option<u64>>,
    /// `None` from releases that do not encrypt.
    pub encryption: Option<Encryption>,
    pub log: Log,
    pub sync: Option<Syncs>,
}

/// The fields that `quorate-etcd` fills.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Front {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    pub client_urls: Vec<String>,
    /// By the id of the node.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub member_urls: BTreeMap<String, Vec<String>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub quota_bytes: Option<u64>,
}

/// From this [`Replica::undecided_ms`] on, a leader counts as stalled.
pub const STALLED_MS_MIN: u64 = 3_000;

/// The node's replica of one group.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Replica {
    pub group: u32,
    pub phase: String,
    pub leader: Option<u16>,
    pub connected: bool,
    pub ballot: String,
    pub promised: String,
    pub accepted_ballot: String,
    pub full: bool,
    /// For how long a leader's next entry has waited for its decision. Left out if none waits.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub undecided_ms: Option<u64>,
    /// Whether this node gets more writes than the group can decide. Left out if not.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub overloaded: bool,
    /// Whether the group refuses puts, because its nodes lack room. Left out if not.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub refuses_puts: bool,
    /// Whether this node takes no entries, because it lacks room. Left out if not.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub withdrawn: bool,
    pub first: u64,
    pub snapshot: u64,
    pub snapshot_bytes: u64,
    pub applied: u64,
    pub decided: u64,
    pub accepted: u64,
    /// As text, because not every JSON parser keeps 64 bits of a number.
    pub digest: Option<String>,
    pub level: Option<u8>,
    pub revision: Option<i64>,
    pub keys: usize,
    pub sessions: usize,
    pub suspects: Vec<u16>,
    /// `None` from releases in which every member votes.
    pub votes: Option<bool>,
}

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Encryption {
    pub required: bool,
    pub secrets: Vec<String>,
    pub secrets_age_ms: u64,
    pub unencrypted: Datagrams,
    pub refused: Datagrams,
    pub second_secret: Datagrams,
    pub unknown_secret: Datagrams,
}

/// Unusual datagrams of one kind.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct Datagrams {
    pub count: u64,
    pub senders: Vec<Sender>,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Sender {
    pub from: String,
    pub ago_ms: u64,
}

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Log {
    pub segments: u64,
    pub bytes: u64,
}

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Syncs {
    pub count: u64,
    pub p50_us: u64,
    pub p99_us: u64,
    pub max_us: u64,
}

impl Status {
    /// Parses the reply of a node. `None` if it is no status that this release understands.
    pub fn parse(json: &str) -> Option<Status> {
        serde_json::from_str(json).ok().filter(|status: &Status| status.node != 0)
    }

    /// The highest level of the store that the node supports.
    pub fn level_max(&self) -> u8 {
        self.level_max.unwrap_or(1)
    }
}

impl Replica {
    /// Whether it leads. A leader that has lost its majority keeps its phase, but cannot serve.
    pub fn leads(&self) -> bool {
        self.phase == "leader" && self.connected
    }

    pub fn votes(&self) -> bool {
        self.votes != Some(false)
    }
}
