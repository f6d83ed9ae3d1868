//! The status of the node, as a JSON object. The names and meanings of its fields do not change.
//!
//! | field | |
//! |---|---|
//! | `node`, `boot` | its id; its number of starts |
//! | `cluster_id` | the id of its cluster, or null until the cluster has formed or has listed this node |
//! | `wire_format` | the highest wire format that it reads |
//! | `level_max` | the highest level of the store that it supports; missing if that is 1 |
//! | `client_urls` | where it serves etcd's API; empty for `quorate-node` |
//! | `member_urls`, `quota_bytes` | only of `quorate-etcd`: the `client_urls` that it knows of each member, by id; its own quota |
//! | `disk`, `disks` | the number of its data directory; those recorded for other nodes, by id |
//! | `waits_for` | before this node takes part: members that have not replied since it started |
//! | `rejected_by` | members that know it by another disk, or a later version of its data directory |
//! | `uptime_ms` | milliseconds since this start |
//! | `groups` | one object for each replica of the node, see below |
//! | `groups_left_out` | the number of replicas that did not fit into `groups` |
//! | `clients` | verified addresses of clients, without that of a client whose first request is this |
//! | `packets_in`, `_out`, `_unsent` | datagrams received, sent, and refused by the kernel |
//! | `bytes_in`, `_out` | bytes in the datagrams received and sent |
//! | `log_lines_dropped` | lines of the event log that were not read in time |
//! | `drops` | received datagrams that were discarded, by reason ([`Dropped`](crate::wire::Dropped)) |
//! | `drops.kernel` | datagrams that the kernel dropped ([`KernelDrops::count`]), or null |
//! | `encryption.required` | whether unencrypted datagrams are dropped; they count as `drops.version` |
//! | `encryption.secrets` | names of the secrets that it accepts; it sends with the first |
//! | `encryption.secrets_age_ms` | the time for which it has had these secrets in this order |
//! | `encryption.unencrypted`, `.refused` | unencrypted datagrams that it has accepted, and dropped: their `count`, and up to 8 `senders` of the last minute, each with `from` and `ago_ms` |
//! | `encryption.second_secret`, `.unknown_secret` | the same for datagrams with the second secret, and with none of its secrets |
//! | `log` | the log of all groups: the number of `segments` (files), and their `bytes` |
//! | `sync` | syncs of the log since this start, or null with `--sync os` |
//! | `sync.count`, `.p50_us`, `.p99_us`, `.max_us` | the number of syncs, and percentiles of their time |
//! | *of a group* | |
//! | `group`, `phase` | its id; `recover`, `follower`, `prepare` or `leader` |
//! | `leader`, `ballot` | the node with the highest known ballot of a leader, or null; this ballot |
//! | `connected` | whether a quorum replies |
//! | `promised`, `accepted_ballot` | the ballots of the promise and of the latest accepted write |
//! | `first` | the first entry in the log |
//! | `full` | whether the log takes no more entries until a snapshot is saved |
//! | `snapshot`, `snapshot_bytes` | entries covered by the newest durable snapshot; size of its file |
//! | `applied`, `decided`, `accepted` | numbers of entries |
//! | `digest` | hash of the map and the sessions: equal on replicas with equal `applied` |
//! | `keys`, `sessions` | numbers of keys and of open sessions |
//! | `level`, `revision` | the level of the store; its revision, or null at level 1 |
//! | `suspects` | peers that are suspected to have crashed |
//! | `votes` | whether the node is a voter, with its current data directory |

use super::Embedder;
use super::admission::Admission;
use super::groups::{Group, Groups};
use super::logging;
use crate::identity::DiskId;
use crate::kv::mvcc::LEVEL_MAX;
use crate::protocol::{Member, NodeId, Refusal, Roster, StateMachine, Status};
use crate::snapshot;
use crate::socket::{KernelDrops, Traffic};
use crate::wire::{Drops, Format, MESSAGE_BYTES_MAX};
use serde_json::{Map, Value, json};
use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Instant;

/// The reason in `drops` for datagrams that the kernel dropped.
pub const BY_KERNEL: &str = "kernel";

/// The limit for the groups in a status, which must fit into a message. The other fields are far
/// smaller.
const GROUPS_BYTES_MAX: usize = MESSAGE_BYTES_MAX - (8 << 10);

/// The identity and start of this process.
pub struct Process {
    pub node: NodeId,
    /// The address at which others reach the node, as far as it knows.
    pub address: SocketAddr,
    /// The address of its socket.
    pub bound: SocketAddr,
    /// The disk of the node and its number of starts: see [`DiskId::boot`].
    pub boot: u64,
    /// The directory of the log and the snapshots.
    pub data: PathBuf,
    /// Reads how many datagrams to the node's socket the kernel has dropped.
    pub kernel_drops: KernelDrops,
    /// The time at which the process started.
    pub started: Instant,
    /// The program that serves etcd's API.
    pub embedder: Option<Arc<dyn Embedder>>,
}

/// Returns the status of the node. `client_count`: the number of known client addresses.
pub fn report(
    process: &Process,
    admission: &Admission,
    groups: &Groups,
    client_count: usize,
    (traffic, drops): (Traffic, &Drops),
    encryption: Value,
) -> String {
    let Process { node, boot, data, kernel_drops, started, .. } = process;
    let mut drops: Map<String, Value> =
        drops.iter().map(|(reason, count)| (reason.name().to_owned(), count.into())).collect();
    drops.insert(BY_KERNEL.to_owned(), kernel_drops.count().into());
    let of_groups = groups.iter().map(|group| of_group(group, data));
    let (shown, groups_left_out) = fitting(of_groups, GROUPS_BYTES_MAX);
    let size = groups.wal().size();
    let sync = groups.wal().sync_times().map(|times| {
        let (count, p50_us) = (times.count, times.p50_us);
        json!({"count": count, "p50_us": p50_us, "p99_us": times.p99_us, "max_us": times.max_us})
    });
    let ids = |nodes: Vec<NodeId>| nodes.iter().map(|node| node.0).collect::<Vec<u16>>();
    let disks: Map<String, Value> = admission
        .recorded()
        .map(|(node, disk)| (node.0.to_string(), disk.to_string().into()))
        .collect();
    let mut report = json!({
        "node": node.0,
        "boot": DiskId::starts(*boot),
        "cluster_id": admission.cluster_id().map(|id| id.to_string()),
        "wire_format": Format::LATEST,
        "level_max": LEVEL_MAX,
        "client_urls": [],
        "disk": admission.disk().to_string(),
        "disks": disks,
        "waits_for": ids(admission.silent()),
        "rejected_by": ids(admission.rejecting()),
        "uptime_ms": started.elapsed().as_millis() as u64,
        "groups": shown,
        "groups_left_out": groups_left_out,
        "log_lines_dropped": logging::dropped_lines(),
        "clients": client_count,
        "bytes_in": traffic.received_bytes,
        "bytes_out": traffic.sent_bytes,
        "packets_in": traffic.received,
        "packets_out": traffic.sent,
        "packets_unsent": traffic.unsent,
        "drops": drops,
        "encryption": encryption,
        "log": {"segments": size.segments, "bytes": size.size_bytes},
        "sync": sync,
    });
    for (name, value) in process.embedder.iter().flat_map(|embedder| embedder.describe()) {
        report[name] = value;
    }
    report.to_string()
}

/// Returns the values that fit into `bytes_max`, and the number of the others.
fn fitting(values: impl Iterator<Item = Value>, bytes_max: usize) -> (Vec<Value>, usize) {
    let (mut shown, mut left_out, mut size_bytes) = (Vec::new(), 0, 0);
    for value in values {
        // Including the comma.
        size_bytes += value.to_string().len() + 1;
        if size_bytes <= bytes_max {
            shown.push(value);
        } else {
            left_out += 1;
        }
    }
    (shown, left_out)
}

/// Returns the members of the group at position `at` as this node knows them, and the state of its
/// own replica. `refusal`: why the replica has refused a change.
pub fn members(
    admission: &Admission,
    at: usize,
    groups: &Groups,
    refusal: Option<Refusal>,
) -> Value {
    let replica = groups.at(at).replica();
    let (Roster { number, members }, status) = (replica.roster(), replica.status());
    let member = |member: &Member| {
        let Member { node, disk, votes, address } = member;
        json!({"node": node.0, "disk": disk.to_string(), "votes": votes, "address": address})
    };
    let refused = refusal.map(|refusal| {
        let reason = match refusal {
            Refusal::NotLeading | Refusal::Number(_) => "changed",
            Refusal::Changing => "changing",
            Refusal::Lags(_) => "lags",
            Refusal::NoQuorum => "no-quorum",
        };
        json!({"reason": reason, "why": refusal.to_string()})
    });
    json!({
        "group": replica.config().group.0,
        "roster": number,
        "members": members.list().iter().map(member).collect::<Vec<Value>>(),
        "refused": refused,
        "disk": replica.config().disk.to_string(),
        "cluster_id": admission.cluster_id().map(|id| id.to_string()),
        "is_founder": admission.is_founder(),
        "leads": status.leads.is_some() && status.connected,
        "connected": status.connected,
        "accepted": status.accepted.0,
        "applied": status.applied.0,
        "level_max": LEVEL_MAX,
        "revision": replica.machine().view().map(|view| view.revision()),
    })
}

fn of_group(group: &Group, data: &Path) -> Value {
    let replica = group.replica();
    let (id, status) = (replica.config().group, replica.status());
    let Status { phase, leader, connected, promised, accepted_ballot, suspects, .. } = &status;
    let suspects: Vec<u16> = suspects.iter().map(|node| node.0).collect();
    let snapshot = fs::metadata(data.join(snapshot::name(id, status.snapshot)));
    json!({
        "group": id.0,
        "phase": phase,
        "leader": leader.is_raised().then_some(leader.node.0),
        "connected": connected,
        "ballot": leader.to_string(),
        "promised": promised.to_string(),
        "accepted_ballot": accepted_ballot.to_string(),
        "full": replica.is_full(),
        "first": status.first.0,
        "snapshot": status.snapshot.0,
        // Without a snapshot there is no such file.
        "snapshot_bytes": snapshot.map_or(0, |file| file.len()),
        "applied": status.applied.0,
        "decided": status.decided.0,
        "accepted": status.accepted.0,
        // As text, because not every JSON parser keeps 64 bits of a number.
        "digest": format!("{:016x}", replica.machine().digest()),
        "level": replica.machine().level(),
        "revision": replica.machine().view().map(|view| view.revision()),
        "keys": replica.machine().key_count(),
        "sessions": replica.machine().session_count(),
        "suspects": suspects,
        "votes": replica.votes(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn groups_that_do_not_fit_are_left_out_and_counted() {
        let values = || (0..1_000).map(|number| json!({ "number": number }));
        let size_bytes = Value::Array(values().collect()).to_string().len();
        assert_eq!(fitting(values(), size_bytes).1, 0);
        let (shown, left_out) = fitting(values(), size_bytes / 2);
        assert_eq!(shown.len() + left_out, 1_000);
        assert!(left_out > 490, "{left_out}");
        assert!(Value::Array(shown).to_string().len() <= size_bytes / 2 + 1);
    }
}
