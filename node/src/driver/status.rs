//! Collects the [`Status`] of the node, and its view of the members of a group.

use super::Driver;
use super::admission::Admission;
use super::groups::{Group, Groups};
use super::host::{Host, Statistics};
use super::observed::Embedder;
use crate::backup::mark;
use crate::identity::DiskId;
use crate::kv::mvcc::LEVEL_MAX;
use crate::protocol::{Member, NodeId, Refusal, Roster, StateMachine};
use crate::throttle::Pressure;
use crate::wire::MESSAGE_BYTES_MAX;
use quorate_client::status::{Log, Replica, Status, Syncs};
use quorate_client::wire::FORMAT;
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Instant;

/// The reason in `drops` for datagrams that the kernel dropped.
pub(crate) const BY_KERNEL: &str = "kernel";

/// The limit for the groups in a status, which must fit into a message. The other fields are far
/// smaller.
const GROUPS_BYTES_MAX: usize = MESSAGE_BYTES_MAX - (8 << 10);

/// The identity and start of this process.
#[derive(Clone)]
pub struct Process {
    pub node: NodeId,
    /// The address at which others reach the node, as far as it knows.
    pub address: SocketAddr,
    /// The disk of the node and its number of starts: see [`DiskId::boot`].
    pub boot: u64,
    /// The time at which the process started.
    pub started: Instant,
    /// The program that serves etcd's API.
    pub embedder: Option<Arc<dyn Embedder>>,
}

/// Returns the status of the node. `client_count`: the number of known client addresses.
pub(crate) fn report(driver: &Driver, host: &dyn Host, client_count: usize) -> String {
    let Driver { process, groups, drops, .. } = driver;
    let admission = &driver.peers.admission;
    let Process { node, boot, started, .. } = process;
    let Statistics { traffic, sync_times, dropped_log_lines, .. } = host.statistics();
    let drops = drops.iter().map(|(reason, count)| (reason.name().to_owned(), Some(count)));
    let replicas = groups
        .iter()
        .zip(driver.pressures())
        .map(|(group, pressure)| of_group(group, pressure, host));
    let (shown, groups_left_out) = fitting(replicas, GROUPS_BYTES_MAX);
    let size = groups.log().size();
    let ids = |nodes: Vec<NodeId>| nodes.iter().map(|node| node.0).collect();
    let disks = admission.recorded().map(|(node, disk)| (node.0.to_string(), disk.to_string()));
    let status = Status {
        node: node.0,
        boot: DiskId::starts(*boot),
        cluster_id: admission.cluster_id().map(|id| id.to_string()),
        wire_format: FORMAT,
        level_max: LEVEL_MAX,
        front: process.embedder.as_ref().map(|it| it.describe()).unwrap_or_default(),
        disk: admission.disk().to_string(),
        disks: disks.collect(),
        waits_for: ids(admission.silent()),
        rejected_by: ids(admission.rejecting()),
        uptime_ms: (groups.now() - *started).as_millis() as u64,
        groups: shown,
        groups_left_out,
        log_lines_dropped: dropped_log_lines as u64,
        clients: client_count,
        bytes_in: traffic.received_bytes,
        bytes_out: traffic.sent_bytes,
        packets_in: traffic.received,
        packets_out: traffic.sent,
        packets_unsent: traffic.unsent,
        drops: drops.chain([(BY_KERNEL.to_owned(), host.kernel_drops())]).collect(),
        encryption: driver.gate.report(groups.now()),
        log: Log { segments: size.segments, bytes: size.size_bytes },
        sync: sync_times.map(|it| Syncs {
            count: it.count,
            p50_us: it.p50_us,
            p99_us: it.p99_us,
            max_us: it.max_us,
        }),
    };
    json!(status).to_string()
}

/// Returns the values that fit into `bytes_max`, and the number of the others.
fn fitting<T: serde::Serialize>(
    values: impl Iterator<Item = T>,
    bytes_max: usize,
) -> (Vec<T>, usize) {
    let (mut shown, mut left_out, mut size_bytes) = (Vec::new(), 0, 0);
    for value in values {
        // Including the comma.
        size_bytes += json!(value).to_string().len() + 1;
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
pub(crate) fn members(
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
        "lacks_room": groups.lacks_room(),
        "level_max": LEVEL_MAX,
        "level": replica.machine().level(),
        "revision": replica.machine().view().map(|view| view.revision()),
        "has_mark_of_a_user": mark::is_of_a_user(replica.machine()),
    })
}

fn of_group(group: &Group, pressure: Pressure, host: &dyn Host) -> Replica {
    let replica = group.replica();
    let (id, status, store) = (replica.config().group, replica.status(), replica.machine());
    Replica {
        group: id.0,
        phase: status.phase.to_string(),
        leader: status.leader.is_raised().then_some(status.leader.node.0),
        connected: status.connected,
        ballot: status.leader.to_string(),
        promised: status.promised.to_string(),
        accepted_ballot: status.accepted_ballot.to_string(),
        full: replica.is_full(),
        undecided_ms: Some(group.stall().duration().as_millis() as u64).filter(|ms| *ms > 0),
        overloaded: pressure.is_overloaded,
        refuses_puts: group.refuses_puts(),
        withdrawn: replica.is_withdrawn(),
        without_room: group.lagging().iter().map(|node| node.0).collect(),
        first: status.first.0,
        snapshot: status.snapshot.0,
        snapshot_bytes: host.snapshot_file_bytes(id, status.snapshot),
        applied: status.applied.0,
        decided: status.decided.0,
        accepted: status.accepted.0,
        digest: Some(format!("{:016x}", store.digest())),
        level: Some(store.level()),
        revision: store.view().map(|view| view.revision()),
        keys: store.key_count(),
        sessions: store.session_count(),
        suspects: status.suspects.iter().map(|node| node.0).collect(),
        votes: replica.votes(),
    }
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
