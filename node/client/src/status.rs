//! The status of a node, as it writes it and as all our programs read it. These are the fields of
//! `kv status --json`; `docs/reference/configuration.md` links here. Their names and meanings do
//! not change; a field that the previous release lacks has a default. Counters start at 0 when the
//! node starts. `None` is null in JSON, unless the field is skipped.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// One line of `kv status --json`.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Status {
    /// The id of the node.
    pub node: u16,
    /// How often the node has started.
    pub boot: u64,
    /// The id of the cluster. `None` until the cluster has formed or, for a node that joins later,
    /// until the cluster has added it.
    pub cluster_id: Option<String>,
    /// The highest version of the datagram format that the node reads.
    pub wire_format: u8,
    /// The highest feature level that the node supports.
    pub level_max: u8,
    /// In JSON, these fields stand beside the others.
    #[serde(flatten)]
    pub front: Front,
    /// The random number that identifies the node's data directory.
    pub disk: String,
    /// The same numbers that the node has recorded for other nodes, by their ids.
    pub disks: BTreeMap<String, String>,
    /// While a starting node cannot vote yet: the members that have not replied to it.
    pub waits_for: Vec<u16>,
    /// The members that refuse this node, because they have recorded another data directory for it,
    /// or a newer state of its current directory.
    pub rejected_by: Vec<u16>,
    /// The time since the last start.
    pub uptime_ms: u64,
    /// One for each replica of the node.
    pub groups: Vec<Replica>,
    /// The number of replicas that `groups` lacks, because the reply would have been too large.
    pub groups_left_out: usize,
    /// Lines for standard error that were dropped, because their reader was too slow.
    pub log_lines_dropped: u64,
    /// The number of client addresses that the node has verified.
    pub clients: usize,
    /// Bytes in received datagrams.
    pub bytes_in: u64,
    /// Bytes in sent datagrams.
    pub bytes_out: u64,
    /// Datagrams received.
    pub packets_in: u64,
    /// Datagrams sent.
    pub packets_out: u64,
    /// Datagrams that the kernel refused to send.
    pub packets_unsent: u64,
    /// Discarded datagrams, by [reason](crate::wire::Dropped). The further reason `kernel` counts
    /// those that the kernel dropped before the node could read them; it is `None` if the kernel
    /// does not report that.
    pub drops: BTreeMap<String, Option<u64>>,
    /// The secrets, and unusual datagrams.
    pub encryption: Encryption,
    /// The log, which all groups share.
    pub log: Log,
    /// The syncs of the log. `None` with `--sync os`.
    pub sync: Option<Syncs>,
}

/// The fields that `quorate-etcd` fills.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Front {
    /// The `--name` of the node, if it has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Where the node serves etcd's API. Empty for `quorate-node`.
    pub client_urls: Vec<String>,
    /// The `client_urls` of each member, by its id, as far as this node knows them.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub member_urls: BTreeMap<String, Vec<String>>,
    /// The node's own quota.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub quota_bytes: Option<u64>,
}

/// From this [`Replica::undecided_ms`] on, a leader counts as stalled.
pub const STALLED_MS_MIN: u64 = 3_000;

/// The node's replica of one group.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Replica {
    /// The id of the group.
    pub group: u32,
    /// `recover`, `follower`, `prepare` (taking over as leader) or `leader`.
    pub phase: String,
    /// The leader with the highest ballot that the node knows.
    pub leader: Option<u16>,
    /// Whether a quorum replies to the node.
    pub connected: bool,
    /// The ballot of `leader`. `r5b3.1p35` means: membership (roster) number 5, election round 3,
    /// started by node 1, whose election priority is 35.
    pub ballot: String,
    /// The highest ballot that the node has promised to follow.
    pub promised: String,
    /// The ballot of the node's latest accepted write.
    pub accepted_ballot: String,
    /// Whether the log takes no more entries until a snapshot is saved.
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
    /// The voters that cannot keep up, because they lack room. Left out if there are none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub without_room: Vec<u16>,
    /// The index of the first entry that is still in the log.
    pub first: u64,
    /// The number of entries that the newest snapshot on disk covers.
    pub snapshot: u64,
    /// The size of that snapshot's file.
    pub snapshot_bytes: u64,
    /// The number of log entries that the node has applied to its keys.
    pub applied: u64,
    /// The number of log entries that the node knows to be stored by a quorum.
    pub decided: u64,
    /// The number of log entries that the node has stored.
    pub accepted: u64,
    /// A hash of the keys, values and sessions; equal on replicas with equal `applied`. It is text,
    /// because not every JSON parser keeps 64 bits of a number.
    pub digest: Option<String>,
    /// The feature level of the store.
    pub level: Option<u8>,
    /// The revision of the store, as in etcd. `None` at level 1.
    pub revision: Option<i64>,
    /// The number of keys.
    pub keys: usize,
    /// The number of open client sessions.
    pub sessions: usize,
    /// The nodes that this node suspects to have crashed.
    pub suspects: Vec<u16>,
    /// Whether the node may vote, with its current data directory.
    pub votes: bool,
}

/// The secrets of a node, and the datagrams that did not use the first.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Encryption {
    /// Whether the cluster has a secret. Without one, anyone can decrypt its datagrams.
    pub required: bool,
    /// The names of the secrets that the node accepts. It sends with the first.
    pub secrets: Vec<String>,
    /// The time since that list last changed.
    pub secrets_age_ms: u64,
    /// Always empty: a node accepts no unencrypted datagrams.
    pub unencrypted: Datagrams,
    /// Always empty: unencrypted datagrams count in [`Status::drops`], as `version`.
    pub refused: Datagrams,
    /// Datagrams that use the node's second secret.
    pub second_secret: Datagrams,
    /// Datagrams that use none of the node's secrets.
    pub unknown_secret: Datagrams,
}

/// Unusual datagrams of one kind.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct Datagrams {
    /// The number of such datagrams.
    pub count: u64,
    /// Up to 8 senders of one in the last minute.
    pub senders: Vec<Sender>,
}

/// A sender of unusual datagrams.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Sender {
    /// Names the sender.
    pub from: String,
    /// The time since its last such datagram.
    pub ago_ms: u64,
}

/// The size of a node's log.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Log {
    /// The number of log files.
    pub segments: u64,
    /// Their total size.
    pub bytes: u64,
}

/// The syncs of a node's log.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Syncs {
    /// The number of syncs.
    pub count: u64,
    /// Their median duration.
    pub p50_us: u64,
    /// The 99th percentile of their durations.
    pub p99_us: u64,
    /// Their longest duration.
    pub max_us: u64,
}

impl Status {
    /// Parses the reply of a node. `None` if it is no status that this release understands.
    pub fn parse(json: &str) -> Option<Status> {
        serde_json::from_str(json).ok().filter(|status: &Status| status.node != 0)
    }
}

impl Replica {
    /// Whether it leads. A leader that has lost its majority keeps its phase, but cannot serve.
    pub fn leads(&self) -> bool {
        self.phase == "leader" && self.connected
    }
}
