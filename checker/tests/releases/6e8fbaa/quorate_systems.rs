//! Uses every public item of 6e8fbaa. If this does not compile, a program of a user
//! does not either: change the library, never this file. Written by scripts/pin-api.py.
#![allow(unused, deprecated, mismatched_lifetime_syntaxes, clippy::all)]
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct Any;
use quorate_systems::described as _;
use quorate_systems::described::Source as _;
fn f1(it: &quorate_systems::described::Source) { let _: &std::string::String = &it.name; }
fn f2(it: &quorate_systems::described::Source) { let _: &std::collections::BTreeMap<std::string::String, std::string::String> = &it.set; }
fn f3<'it>(a0: &'it quorate_systems::described::Source) -> std::vec::Vec<quorate_harness::workload::Kind> { <quorate_systems::described::Source>::operations(a0) }
fn f4<'it>(a0: &'it quorate_systems::described::Source, a1: quorate_harness::workload::Workload) -> std::result::Result<(), std::string::String> { <quorate_systems::described::Source>::check_workload(a0, a1) }
fn f5(a0: &str, a1: &[std::string::String]) -> std::result::Result<quorate_systems::described::Source, std::string::String> { <quorate_systems::described::Source>::read(a0, a1) }
fn f6<'it>(a0: &'it quorate_systems::described::Source) -> &'it str { <quorate_systems::described::Source>::short_name(a0) }
fn f7<'it>(a0: &'it quorate_systems::described::Source) -> u16 { <quorate_systems::described::Source>::nodes(a0) }
fn f8<'it>(a0: &'it quorate_systems::described::Source) -> std::time::Duration { <quorate_systems::described::Source>::failover(a0) }
fn f9<'it>(a0: &'it quorate_systems::described::Source) -> bool { <quorate_systems::described::Source>::survives_minority(a0) }
fn f10<'it>(a0: &'it quorate_systems::described::Source) -> bool { <quorate_systems::described::Source>::finds_leader(a0) }
fn f11<'it>(a0: &'it quorate_systems::described::Source) -> std::vec::Vec<std::string::String> { <quorate_systems::described::Source>::alarms(a0) }
fn f12<'it>(a0: &'it quorate_systems::described::Source) -> std::result::Result<(), std::string::String> { <quorate_systems::described::Source>::check(a0) }
fn f13<'it>(a0: &'it quorate_systems::described::Source) -> std::option::Option<quorate_consistency::transactions::Level> { <quorate_systems::described::Source>::promise(a0) }
fn f14(it: quorate_systems::described::Source) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + serde::Serialize { it }
fn f15<'de>(it: quorate_systems::described::Source) -> impl serde::Deserialize<'de> { it }
use quorate_systems::described::write_new as _;
fn f16(a0: &str) -> std::io::Result<()> { quorate_systems::described::write_new(a0) }
use quorate_systems::described::try_system as _;
fn f17(a0: &quorate_systems::described::Source) -> std::result::Result<(), std::string::String> { quorate_systems::described::try_system(a0) }
use quorate_systems::described::Described as _;
fn f18(a0: &quorate_systems::described::Source, a1: u16, a2: std::path::PathBuf, a3: bool, a4: u64) -> std::result::Result<(quorate_systems::described::Described, quorate_lab::proxy::Proxy), quorate_harness::cluster::Error> { <quorate_systems::described::Described>::prepare(a0, a1, a2, a3, a4) }
fn f19(it: quorate_systems::described::Described) -> impl std::marker::Send + std::marker::Sync { it }
use quorate_systems::quorate as _;
use quorate_systems::quorate::ClusterConfig as _;
fn f20(a0: std::path::PathBuf, a1: std::path::PathBuf, a2: u32, a3: std::vec::Vec<(quorate_client::wire::NodeId, std::net::SocketAddr)>, a4: serde_json::Value, a5: std::vec::Vec<std::string::String>) -> quorate_systems::quorate::ClusterConfig { quorate_systems::quorate::ClusterConfig { dir: a0, program: a1, partitions: a2, nodes: a3, limits: a4, arguments: a5 } }
fn f21(it: quorate_systems::quorate::ClusterConfig) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug { it }
use quorate_systems::quorate::LocalCluster as _;
fn f22(a0: std::option::Option<std::path::PathBuf>, a1: u32, a2: serde_json::Value, a3: std::vec::Vec<std::string::String>) -> quorate_systems::quorate::LocalCluster { quorate_systems::quorate::LocalCluster { node_bin: a0, partitions: a1, limits: a2, arguments: a3 } }
fn f23(a0: std::option::Option<std::path::PathBuf>, a1: u32) -> quorate_systems::quorate::LocalCluster { <quorate_systems::quorate::LocalCluster>::under_test(a0, a1) }
// Not pinned, because Error has no public path: <quorate_systems::quorate::LocalCluster>::without_proxy
// Not pinned, because Site has no public path: <quorate_systems::quorate::LocalCluster>::with_proxy
fn f24(it: quorate_systems::quorate::LocalCluster) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug { it }
use quorate_systems::quorate::program as _;
// Not pinned, because Error has no public path: quorate_systems::quorate::program
use quorate_systems::quorate::StatusClient as _;
fn f25<'it>(a0: &'it mut quorate_systems::quorate::StatusClient, a1: quorate_client::wire::NodeId) -> std::option::Option<quorate_harness::cluster::Status> { <quorate_systems::quorate::StatusClient>::status(a0, a1) }
fn f26(it: quorate_systems::quorate::StatusClient) -> impl std::marker::Send + std::marker::Sync { it }
use quorate_systems::quorate::Quorate as _;
fn f27(a0: quorate_systems::quorate::ClusterConfig, a1: std::vec::Vec<quorate_lab::sandbox::Host>, a2: impl std::ops::Fn(quorate_client::wire::NodeId, quorate_client::wire::NodeId) -> std::net::SocketAddr) -> std::result::Result<quorate_systems::quorate::Quorate, quorate_harness::cluster::Error> { <quorate_systems::quorate::Quorate>::prepare(a0, a1, a2) }
fn f28<'it>(a0: &'it quorate_systems::quorate::Quorate, a1: impl std::ops::Fn(quorate_client::wire::NodeId, std::net::SocketAddr) -> std::net::SocketAddr) -> (quorate_client::config::Cluster, std::option::Option<quorate_client::config::Secret>) { <quorate_systems::quorate::Quorate>::view(a0, a1) }
fn f29(it: quorate_systems::quorate::Quorate) -> impl std::marker::Send + std::marker::Sync { it }
