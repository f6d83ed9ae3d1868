//! The program `quorate-etcd`, as real processes, through gRPC and JSON.

mod client;
mod cluster;
mod deployment;
mod export;
mod failures;
mod founding;
mod history;
mod input;
mod limits;
mod locks;
mod members;
mod metrics;
#[path = "../../src/proto.rs"]
mod proto;
mod releases;
#[path = "../../../tests/shared/scrape.rs"]
mod scrape;
mod security;
mod snapshots;
mod start;
mod tls;
mod users;
mod watches;
