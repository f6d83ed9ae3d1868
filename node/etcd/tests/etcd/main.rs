//! The program `quorate-etcd`, as real processes, through gRPC and JSON.

mod client;
mod cluster;
mod deployment;
mod export;
mod failures;
#[path = "../../../tests/shared/fixture.rs"]
mod fixture;
mod founding;
mod history;
mod input;
mod leases;
mod limits;
mod locks;
mod members;
mod metrics;
mod releases;
#[path = "../../../tests/shared/scrape.rs"]
mod scrape;
mod security;
mod snapshots;
mod start;
mod tls;
mod users;
mod watches;

/// The messages in their binary form. Their JSON form is ten times as much code.
#[allow(clippy::all, dead_code, unreachable_pub, reason = "generated")]
mod proto {
    include!(concat!(env!("OUT_DIR"), "/etcdserverpb.rs"));
}
