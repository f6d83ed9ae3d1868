//! The numbers of a node at one moment, and their names as metrics.

use super::Driver;
use super::groups::Group;
use super::host::Statistics;
use super::status::BY_KERNEL;
use crate::metrics::{Histogram, Kind, Page};
use crate::protocol::{GroupId, NodeId, Status};
use crate::socket::Traffic;
use crate::throttle::Pressure;
use crate::wire::Drops;
use std::collections::BTreeMap;

/// A copy of the numbers in the loop of a node. Taking it involves no system call.
pub struct Sample {
    groups: Vec<OfGroup>,
    /// Whether any group suspects a peer.
    suspected: BTreeMap<NodeId, bool>,
    log: crate::wal::Size,
    lacks_room: bool,
    syncs: Histogram,
    traffic: Traffic,
    dropped_log_lines: usize,
    drops: Drops,
    unusual: Vec<(&'static str, u64)>,
    has_secret: bool,
    client_count: usize,
}

struct OfGroup {
    id: GroupId,
    status: Status,
    leader: Option<NodeId>,
    leader_count: u64,
    leads: bool,
    votes: bool,
    is_full: bool,
    refuses_puts: bool,
    is_stalled: bool,
    pressure: Pressure,
    snapshot_bytes: u64,
    pairs_bytes: u64,
    key_count: usize,
    session_count: usize,
    level: u64,
    revision: u64,
}

/// The name of a metric with the label `group`, its help, and its value.
type Column = (&'static str, &'static str, fn(&OfGroup) -> u64);

#[rustfmt::skip]
const COLUMNS: [Column; 22] = [
    ("quorate_has_leader", "1 if the node reaches a quorum, and leads or follows a leader.", |it| it.leader.is_some().into()),
    ("quorate_is_leader", "1 if the node leads, and reaches a quorum.", |it| it.leads.into()),
    ("quorate_leader_id", "The id of the leader; 0 without one.", |it| it.leader.map_or(0, |node| node.0.into())),
    ("quorate_leader_changes_total", "Leaderships that the node has seen, the first included.", |it| it.leader_count),
    ("quorate_has_quorum", "1 if a quorum replies to the node.", |it| it.status.connected.into()),
    ("quorate_is_voter", "1 if the node votes, with its current data directory.", |it| it.votes.into()),
    ("quorate_accepted_entries", "Entries that the node has accepted.", |it| it.status.accepted.0),
    ("quorate_decided_entries", "Entries that the node knows to be chosen.", |it| it.status.decided.0),
    ("quorate_applied_entries", "Entries that the node has applied.", |it| it.status.applied.0),
    ("quorate_snapshot_entries", "Entries that the newest durable snapshot covers.", |it| it.status.snapshot.0),
    ("quorate_snapshot_bytes", "Size of the newest snapshot.", |it| it.snapshot_bytes),
    ("quorate_log_is_full", "1 if the log takes no entries until a snapshot is saved.", |it| it.is_full.into()),
    ("quorate_refuses_puts", "1 if the nodes lack the disk or the memory for more data.", |it| it.refuses_puts.into()),
    ("quorate_is_stalled", "1 if the node leads, but has decided no waiting entry for 3 s.", |it| it.is_stalled.into()),
    ("quorate_is_overloaded", "1 if writes have queued for 2 s, or one was refused within 2 s.", |it| it.pressure.is_overloaded.into()),
    ("quorate_queued_writes", "Writes that wait at the node until the log has room.", |it| it.pressure.queued),
    ("quorate_refused_writes_total", "Writes that the node has refused because of overload.", |it| it.pressure.refused),
    ("quorate_keys", "Keys in the store.", |it| it.key_count as u64),
    ("quorate_store_bytes", "Size of the keys and values, as in a snapshot.", |it| it.pairs_bytes),
    ("quorate_sessions", "Open sessions of clients.", |it| it.session_count as u64),
    ("quorate_level", "The level of the store.", |it| it.level),
    ("quorate_revision", "The revision of the store; 0 at level 1.", |it| it.revision),
];

/// Names of etcd, each with its metric in [`COLUMNS`].
const OF_ETCD: [(&str, &str); 5] = [
    ("etcd_server_has_leader", "quorate_has_leader"),
    ("etcd_server_is_leader", "quorate_is_leader"),
    ("etcd_server_leader_changes_seen_total", "quorate_leader_changes_total"),
    ("etcd_server_proposals_committed_total", "quorate_decided_entries"),
    ("etcd_server_proposals_applied_total", "quorate_applied_entries"),
];

impl Sample {
    /// Copies the numbers.
    pub(super) fn of(driver: &Driver, statistics: Statistics) -> Sample {
        let Driver { groups, gate, .. } = driver;
        let of_groups: Vec<OfGroup> =
            groups.iter().zip(driver.pressures()).map(OfGroup::of).collect();
        let mut suspected = BTreeMap::new();
        for (group, OfGroup { status, .. }) in groups.iter().zip(&of_groups) {
            let config = group.replica().config();
            for peer in config.members.iter().filter(|node| *node != config.node) {
                *suspected.entry(peer).or_default() |= status.suspects.contains(&peer);
            }
        }
        Sample {
            groups: of_groups,
            suspected,
            log: groups.log().size(),
            lacks_room: groups.lacks_room(),
            syncs: statistics.sync_histogram,
            traffic: statistics.traffic,
            dropped_log_lines: statistics.dropped_log_lines,
            drops: driver.drops,
            unusual: gate.unusual_counts(),
            has_secret: gate.has_secret(),
            client_count: driver.clients.count(),
        }
    }

    /// Adds all metrics. `by_kernel`: the datagrams that the kernel has dropped, if it reports them.
    pub fn write(&self, page: &mut Page, by_kernel: Option<u64>) {
        for (name, help, value) in COLUMNS {
            let mut family = page.family(kind(name), name, help);
            self.groups.iter().for_each(|it| family.add(&[("group", &it.id.0)], value(it)));
        }
        let help = "1 if any group suspects that the peer has crashed.";
        let mut family = page.family(Kind::Gauge, "quorate_peer_is_suspected", help);
        for (peer, is_suspected) in &self.suspected {
            family.add(&[("peer", &peer.0)], u8::from(*is_suspected));
        }
        page.gauge("quorate_log_bytes", "Size of the log of all groups.", self.log.size_bytes);
        let help = "1 if this node lacks the disk or the memory for more data.";
        page.gauge("quorate_lacks_room", help, u8::from(self.lacks_room));
        page.gauge("quorate_log_segments", "Files of the log.", self.log.segments);
        page.family(Kind::Histogram, "quorate_sync_duration_seconds", "Syncs of the log.")
            .add_histogram(&[], &self.syncs);
        let help = "Lines for standard error that were not read in time.";
        page.counter("quorate_dropped_log_lines_total", help, self.dropped_log_lines);
        page.gauge("quorate_clients", "Verified addresses of clients.", self.client_count);
        self.write_traffic(page, by_kernel);
    }

    /// Adds the metrics of the first group that etcd has, too.
    pub(crate) fn write_as_etcd(&self, page: &mut Page) {
        for (name, ours) in OF_ETCD {
            let (_, help, value) = COLUMNS.iter().find(|it| it.0 == ours).expect("it is listed");
            page.family(kind(name), name, help).add(&[], value(&self.groups[0]));
        }
        let status = &self.groups[0].status;
        let help = "Entries that the node has accepted, but not applied.";
        page.gauge(
            "etcd_server_proposals_pending",
            help,
            status.accepted.0.saturating_sub(status.applied.0),
        );
        // A write needs no other sync than that of the log.
        for name in
            ["etcd_disk_wal_fsync_duration_seconds", "etcd_disk_backend_commit_duration_seconds"]
        {
            page.family(Kind::Histogram, name, "Syncs of the log.").add_histogram(&[], &self.syncs);
        }
        let Traffic { received_bytes, sent_bytes, .. } = self.traffic;
        page.counter(
            "etcd_network_peer_received_bytes_total",
            "Bytes in received datagrams.",
            received_bytes,
        );
        page.counter("etcd_network_peer_sent_bytes_total", "Bytes in sent datagrams.", sent_bytes);
    }

    fn write_traffic(&self, page: &mut Page, by_kernel: Option<u64>) {
        let Traffic { received, received_bytes, sent, sent_bytes, unsent } = self.traffic;
        page.counter("quorate_received_datagrams_total", "Datagrams received.", received);
        page.counter(
            "quorate_received_bytes_total",
            "Bytes in received datagrams.",
            received_bytes,
        );
        page.counter("quorate_sent_datagrams_total", "Datagrams sent.", sent);
        page.counter("quorate_sent_bytes_total", "Bytes in sent datagrams.", sent_bytes);
        page.counter(
            "quorate_unsent_datagrams_total",
            "Datagrams that the kernel refused.",
            unsent,
        );

        let help = "Received datagrams that were discarded.";
        let mut family = page.family(Kind::Counter, "quorate_dropped_datagrams_total", help);
        let by_us = self.drops.iter().map(|(reason, count)| (reason.name(), count));
        for (reason, count) in by_us.chain(by_kernel.map(|count| (BY_KERNEL, count))) {
            family.add(&[("reason", &reason)], count);
        }
        let help = "Received datagrams that were not encrypted with the first secret.";
        let mut family = page.family(Kind::Counter, "quorate_unusual_datagrams_total", help);
        self.unusual.iter().for_each(|(kind, count)| family.add(&[("kind", kind)], count));
        let help = "1 if the node encrypts its datagrams with a secret.";
        page.gauge("quorate_requires_encryption", help, u8::from(self.has_secret));
    }
}

impl OfGroup {
    fn of((group, pressure): (&Group, Pressure)) -> OfGroup {
        let (replica, leaders) = (group.replica(), group.leaders());
        let store = replica.machine();
        OfGroup {
            id: replica.config().group,
            status: replica.status(),
            leader: leaders.current,
            leader_count: leaders.count,
            leads: leaders.current == Some(replica.config().node),
            votes: replica.votes(),
            is_full: replica.is_full(),
            refuses_puts: group.refuses_puts(),
            is_stalled: group.stall().is_stalled(),
            pressure,
            snapshot_bytes: replica.footprint().image_bytes,
            pairs_bytes: store.pairs_bytes(),
            key_count: store.key_count(),
            session_count: store.session_count(),
            level: store.level().into(),
            revision: store.view().map_or(0, |view| view.revision().unsigned_abs()),
        }
    }
}

fn kind(name: &str) -> Kind {
    if name.ends_with("_total") { Kind::Counter } else { Kind::Gauge }
}
