//! The metrics of the front under etcd's names and labels, for its alerts and its dashboard.
//!
//! The metrics `etcd_network_peer_*` with the label `To` measure a status request, which is sent to
//! each member about once a second. A request counts as a failure if it has no reply in 300 ms, and
//! once more for each further 0.9 s. The gauges of the versions and of the id are always 1.

use std::fmt::Display;
use std::sync::atomic::Ordering::Relaxed;

use node::metrics::{Kind, Page};

use super::super::meter::{RECEIVED_BYTES, SENT_BYTES};
use super::super::routes::{self, Method};
use crate::front::{Front, State};

pub(super) fn write(page: &mut Page, front: &Front, state: &State) {
    let (size_bytes, help) =
        (state.store.memory_bytes(), "Size of the keys and leases, as the quota counts it.");
    page.gauge("etcd_mvcc_db_total_size_in_bytes", help, size_bytes);
    page.gauge("etcd_mvcc_db_total_size_in_use_in_bytes", help, size_bytes);
    page.gauge(
        "etcd_server_quota_backend_bytes",
        "The lowest quota of all members.",
        front.quota_bytes(),
    );
    let help = "Writes that found no leader, or timed out.";
    page.counter("etcd_server_proposals_failed_total", help, front.failed_proposals.load(Relaxed));
    page.counter(
        "etcd_network_client_grpc_received_bytes_total",
        "Bytes of requests.",
        RECEIVED_BYTES.load(Relaxed),
    );
    page.counter(
        "etcd_network_client_grpc_sent_bytes_total",
        "Bytes of responses.",
        SENT_BYTES.load(Relaxed),
    );
    let help = "The revision of the store.";
    page.gauge("etcd_debugging_mvcc_current_revision", help, state.revision());
    write_member(page, front, state);
    write_peers(page, front);
    write_calls(page);
}

fn write_member(page: &mut Page, front: &Front, state: &State) {
    let (members, id) = (&front.members, format!("{:x}", front.member_id()));
    for (name, label, value, help) in [
        (
            "etcd_server_version",
            "server_version",
            &*members.version,
            "The reported version of etcd.",
        ),
        (
            "etcd_cluster_version",
            "cluster_version",
            members.minor_version(),
            "The reported version of etcd, without its last number.",
        ),
        ("etcd_server_id", "server_id", &id, "The id of this member."),
    ] {
        page.family(Kind::Gauge, name, help).add(&[(label, &value)], 1);
    }
    let is_learner = u8::from(!state.votes(front.node));
    page.gauge("etcd_server_is_learner", "Whether this member has no vote.", is_learner);
}

fn write_peers(page: &mut Page, front: &Front) {
    let probes = Vec::from_iter(
        front
            .members
            .probes()
            .into_iter()
            .map(|(node, it)| (format!("{:x}", front.state().member_id(node)), it)),
    );
    let help = "Time until a member replies to a request for its status.";
    let mut family =
        page.family(Kind::Histogram, "etcd_network_peer_round_trip_time_seconds", help);
    probes.iter().for_each(|(id, probes)| family.add_histogram(&[("To", id)], &probes.round_trips));
    let help = "Requests for its status to which a member has not replied.";
    let mut family = page.family(Kind::Counter, "etcd_network_peer_sent_failures_total", help);
    probes.iter().for_each(|(id, probes)| family.add(&[("To", id)], probes.failures));
}

fn write_calls(page: &mut Page) {
    let mut family = page.family(
        Kind::Counter,
        "grpc_server_started_total",
        "Calls and streams that have begun.",
    );
    routes::methods().for_each(|method| family.add(&labels(&method), method.meter.started()));
    let mut family = page.family(
        Kind::Counter,
        "grpc_server_handled_total",
        "Calls and streams that have ended.",
    );
    for method in routes::methods() {
        for (code, count) in method.meter.counts() {
            family.add(
                &[&[("grpc_code", &code as &dyn Display)], &labels(&method)[..]].concat(),
                count,
            );
        }
    }
    let help =
        "Time from the headers of a call to its result; without streams, and waits for locks.";
    let mut family = page.family(Kind::Histogram, "grpc_server_handling_seconds", help);
    let is_timed =
        |it: &Method| !it.meter.durations.is_empty() && !["Lock", "Campaign"].contains(&it.name);
    for method in routes::methods().filter(is_timed) {
        family.add_histogram(&labels(&method), &method.meter.durations);
    }
}

fn labels(method: &Method) -> [(&'static str, &dyn Display); 3] {
    let kind = match method.name {
        "Watch" | "LeaseKeepAlive" => &"bidi_stream",
        "Snapshot" | "Observe" => &"server_stream",
        _ => &"unary",
    };
    [("grpc_method", &method.name), ("grpc_service", &method.service), ("grpc_type", kind)]
}
