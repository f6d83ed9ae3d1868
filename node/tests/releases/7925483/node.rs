//! Uses every public item of 7925483. If this does not compile, a program of a user
//! does not either: change the library, never this file. Written by scripts/pin-api.py.
#![allow(unused, deprecated, mismatched_lifetime_syntaxes, clippy::all)]
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct Any;
use node::backup as _;
use node::backup::BLOCK_BYTES as _;
const _: usize = node::backup::BLOCK_BYTES;
use node::backup::Writer as _;
fn f1(a0: &std::path::Path) -> std::io::Result<node::backup::Writer> { <node::backup::Writer>::create(a0) }
fn f2<'it>(a0: &'it mut node::backup::Writer, a1: &[u8]) -> std::io::Result<u64> { <node::backup::Writer>::block(a0, a1) }
fn f3(a0: node::backup::Writer) -> std::io::Result<u64> { <node::backup::Writer>::finish(a0) }
fn f4(it: node::backup::Writer) -> impl std::marker::Send + std::marker::Sync { it }
use node::backup::Reader as _;
fn f5(a0: &std::path::Path) -> std::result::Result<node::backup::Reader, node::backup::Unusable> { <node::backup::Reader>::open(a0) }
fn f6(a0: &std::path::Path, a1: impl std::ops::FnMut(&[u8], &[u8])) -> std::result::Result<u64, node::backup::Unusable> { <node::backup::Reader>::verify(a0, a1) }
fn f7<'it>(a0: &'it mut node::backup::Reader) -> std::result::Result<std::option::Option<std::vec::Vec<u8>>, node::backup::Unusable> { <node::backup::Reader>::block(a0) }
fn f8(it: node::backup::Reader) -> impl std::marker::Send + std::marker::Sync { it }
use node::backup::Unusable as _;
fn f9(it: node::backup::Unusable) { match it {
    node::backup::Unusable::Machine { 0: a0, 1: a1 } => { let _: std::path::PathBuf = a0; let _: std::io::Error = a1; }
    node::backup::Unusable::NotABackup { 0: a0 } => { let _: std::path::PathBuf = a0; }
    node::backup::Unusable::Version { 0: a0, 1: a1 } => { let _: std::path::PathBuf = a0; let _: u16 = a1; }
    node::backup::Unusable::Damaged { 0: a0, 1: a1 } => { let _: std::path::PathBuf = a0; let _: u64 = a1; }
} }
fn f10(it: node::backup::Unusable) -> impl std::marker::Send + std::marker::Sync + std::fmt::Debug + std::fmt::Display + std::error::Error { it }
use node::backup::pairs as _;
fn f11(a0: &[u8]) -> impl std::iter::Iterator<Item = std::result::Result<(&[u8], &[u8]), node::wire::Malformed>> { node::backup::pairs(a0) }
use node::backup::successor as _;
fn f12(a0: &[u8]) -> std::vec::Vec<u8> { node::backup::successor(a0) }
use node::cli as _;
use node::cli::BAD_ARGUMENTS as _;
use node::cli::Stop as _;
use node::cli::counted as _;
use node::cli::NodePlan as _;
fn f13(it: node::cli::NodePlan) { match it {
    node::cli::NodePlan::Init { 0: a0 } => { let _: node::config::Init = a0; }
    node::cli::NodePlan::Format { member: a0, join: a1 } => { let _: node::cli::Member = a0; let _: bool = a1; }
    node::cli::NodePlan::Salvage { 0: a0 } => { let _: node::cli::Salvage = a0; }
    node::cli::NodePlan::Run { 0: a0, 1: a1 } => { let _: node::cli::Member = a0; let _: node::cli::Run = a1; }
} }
fn f14(it: node::cli::NodePlan) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + clap::FromArgMatches + clap::Subcommand { it }
use node::cli::Salvage as _;
fn f15(a0: std::vec::Vec<std::path::PathBuf>, a1: std::path::PathBuf, a2: bool) -> node::cli::Salvage { node::cli::Salvage { data: a0, to: a1, json: a2 } }
fn f16(it: node::cli::Salvage) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + clap::FromArgMatches + clap::Args { it }
use node::cli::Member as _;
fn f17(a0: node::wire::NodeId, a1: std::path::PathBuf, a2: std::path::PathBuf) -> node::cli::Member { node::cli::Member { id: a0, cluster: a1, data: a2 } }
fn f18(it: node::cli::Member) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + clap::FromArgMatches + clap::Args { it }
use node::cli::Run as _;
fn f19(a0: std::option::Option<std::net::SocketAddr>, a1: node::wal::SyncMode, a2: node::cli::LogFormat, a3: tracing::level_filters::LevelFilter) -> node::cli::Run { node::cli::Run { listen: a0, sync: a1, log_format: a2, log: a3 } }
fn f20(it: node::cli::Run) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + clap::FromArgMatches + clap::Args { it }
use node::cli::LogFormat as _;
fn f21(it: node::cli::LogFormat) { match it {
    node::cli::LogFormat::Text => { }
    node::cli::LogFormat::Json => { }
} }
fn f22(it: node::cli::LogFormat) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + clap::ValueEnum { it }
use node::cli::KvPlan as _;
fn f23(a0: node::cli::KvOptions, a1: std::option::Option<node::cli::Command>) -> node::cli::KvPlan { node::cli::KvPlan { options: a0, command: a1 } }
fn f24(it: node::cli::KvPlan) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + clap::Parser + clap::CommandFactory + clap::FromArgMatches + clap::Args { it }
use node::cli::KvOptions as _;
fn f25(a0: std::path::PathBuf, a1: u64, a2: bool) -> node::cli::KvOptions { node::cli::KvOptions { cluster: a0, timeout_ms: a1, json: a2 } }
fn f26<'it>(a0: &'it node::cli::KvOptions) -> bool { <node::cli::KvOptions>::are_allowed_in_console(a0) }
fn f27(it: node::cli::KvOptions) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + clap::FromArgMatches + clap::Args { it }
use node::cli::Command as _;
fn f28(it: node::cli::Command) { match it {
    node::cli::Command::Get { key: a0 } => { let _: std::ffi::OsString = a0; }
    node::cli::Command::Put { key: a0, value: a1 } => { let _: std::ffi::OsString = a0; let _: std::ffi::OsString = a1; }
    node::cli::Command::Cas { absent: a0, key: a1, old: a2, new: a3 } => { let _: bool = a0; let _: std::ffi::OsString = a1; let _: std::ffi::OsString = a2; let _: std::option::Option<std::ffi::OsString> = a3; }
    node::cli::Command::Delete { key: a0 } => { let _: std::ffi::OsString = a0; }
    node::cli::Command::Status { node: a0 } => { let _: std::option::Option<node::wire::NodeId> = a0; }
    node::cli::Command::Route { key: a0 } => { let _: std::option::Option<std::ffi::OsString> = a0; }
    node::cli::Command::Member { command: a0, start_timeout_s: a1 } => { let _: node::cli::MemberCommand = a0; let _: u64 = a1; }
    node::cli::Command::Leader { 0: a0 } => { let _: node::cli::LeaderCommand = a0; }
    node::cli::Command::Backup { file: a0 } => { let _: std::path::PathBuf = a0; }
    node::cli::Command::Restore { file: a0 } => { let _: std::path::PathBuf = a0; }
} }
fn f29(it: node::cli::Command) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + clap::FromArgMatches + clap::Subcommand { it }
use node::cli::LeaderCommand as _;
fn f30(it: node::cli::LeaderCommand) { match it {
    node::cli::LeaderCommand::Move { node: a0, group: a1 } => { let _: node::wire::NodeId = a0; let _: std::option::Option<u32> = a1; }
    node::cli::LeaderCommand::Drain { node: a0 } => { let _: node::wire::NodeId = a0; }
} }
fn f31(it: node::cli::LeaderCommand) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + clap::FromArgMatches + clap::Subcommand { it }
use node::cli::MemberCommand as _;
fn f32(it: node::cli::MemberCommand) { match it {
    node::cli::MemberCommand::List { wait: a0 } => { let _: bool = a0; }
    node::cli::MemberCommand::Replace { node: a0, address: a1 } => { let _: node::wire::NodeId = a0; let _: std::option::Option<std::net::SocketAddr> = a1; }
    node::cli::MemberCommand::Add { addresses: a0 } => { let _: std::vec::Vec<std::net::SocketAddr> = a0; }
    node::cli::MemberCommand::Promote { nodes: a0 } => { let _: std::vec::Vec<node::wire::NodeId> = a0; }
    node::cli::MemberCommand::Remove { nodes: a0 } => { let _: std::vec::Vec<node::wire::NodeId> = a0; }
} }
fn f33(it: node::cli::MemberCommand) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + clap::FromArgMatches + clap::Subcommand { it }
use node::cli::node as _;
fn f34(a0: impl std::iter::IntoIterator<Item = std::ffi::OsString>) -> std::result::Result<node::cli::NodePlan, node::cli::Stop> { node::cli::node(a0) }
use node::cli::kv as _;
fn f35(a0: impl std::iter::IntoIterator<Item = std::ffi::OsString>) -> std::result::Result<node::cli::KvPlan, node::cli::Stop> { node::cli::kv(a0) }
use node::config as _;
use node::config::Init as _;
fn f36(a0: u16, a1: std::path::PathBuf, a2: u32, a3: std::option::Option<u16>, a4: std::option::Option<u16>, a5: std::string::String) -> node::config::Init { node::config::Init { nodes: a0, dir: a1, group_count: a2, replication: a3, base_port: a4, name: a5 } }
fn f37(it: node::config::Init) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + clap::FromArgMatches + clap::Args { it }
use node::config::init as _;
fn f38(a0: &node::config::Init) -> std::result::Result<std::path::PathBuf, node::config::Error> { node::config::init(a0) }
use node::config::Cluster as _;
use node::config::Error as _;
use node::config::Secret as _;
use node::config::GROUPS_MAX as _;
use node::config::ID_MAX as _;
use node::config::NODES_MAX as _;
use node::config::Node as _;
use node::config::CLIENT_SECRET_FILE as _;
use node::config::CLUSTER_FILE as _;
use node::config::SECRET_FILE as _;
use node::config::Limits as _;
use node::config::Timing as _;
use node::config::PARTITIONS_MAX as _;
use node::identity as _;
use node::identity::DiskId as _;
use node::identity::Known as _;
use node::identity::Version as _;
use node::identity::FORMAT as _;
const _: u32 = node::identity::FORMAT;
use node::identity::random_disk as _;
fn f39() -> std::io::Result<node::identity::DiskId> { node::identity::random_disk() }
use node::identity::Identity as _;
fn f40(a0: std::string::String, a1: node::wire::NodeId, a2: std::string::String) -> node::identity::Identity { node::identity::Identity { cluster: a0, node: a1, layout: a2 } }
fn f41(a0: &str, a1: node::wire::NodeId, a2: &str) -> node::identity::Identity { <node::identity::Identity>::new(a0, a1, a2) }
fn f42<'it>(a0: &'it node::identity::Identity) -> u32 { <node::identity::Identity>::group_count(a0) }
fn f43(it: node::identity::Identity) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::fmt::Display { it }
use node::identity::Record as _;
fn f44(a0: node::identity::Identity, a1: std::option::Option<node::wal::Position>, a2: node::identity::DiskId, a3: node::identity::Version, a4: node::identity::Version, a5: std::collections::BTreeMap<node::wire::NodeId, node::identity::Known>, a6: std::vec::Vec<(node::wire::NodeId, node::identity::Known)>, a7: bool, a8: bool) -> node::identity::Record { node::identity::Record { identity: a0, log: a1, disk: a2, version: a3, next: a4, peers: a5, joined: a6, is_admitted: a7, is_founder: a8 } }
fn f45(a0: node::identity::Identity, a1: node::identity::DiskId) -> node::identity::Record { <node::identity::Record>::joining(a0, a1) }
fn f46(a0: node::identity::Identity, a1: node::identity::DiskId) -> node::identity::Record { <node::identity::Record>::founder(a0, a1) }
fn f47<'it>(a0: &'it node::identity::Record) -> node::wire::NodeId { <node::identity::Record>::node(a0) }
fn f48<'it>(a0: &'it mut node::identity::Record, a1: node::wire::NodeId, a2: node::identity::DiskId, a3: bool) -> std::option::Option<&'it mut node::identity::Known> { <node::identity::Record>::known(a0, a1, a2, a3) }
fn f49<'it>(a0: &'it mut node::identity::Record) -> std::io::Result<()> { <node::identity::Record>::renew(a0) }
fn f50(it: node::identity::Record) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use node::identity::DataDir as _;
fn f51<S: node::storage::Storage>(a0: S, a1: &std::path::Path, a2: &node::identity::Identity) -> std::result::Result<node::identity::DataDir<S>, node::identity::Refused> { <node::identity::DataDir<S>>::open(a0, a1, a2) }
fn f52<S: node::storage::Storage>(a0: S, a1: &std::path::Path) -> std::result::Result<node::identity::DataDir<S>, node::identity::Refused> { <node::identity::DataDir<S>>::open_any(a0, a1) }
fn f53<S: node::storage::Storage>(a0: S, a1: &std::path::Path, a2: &node::identity::Identity) -> std::result::Result<node::identity::DataDir<S>, node::identity::Refused> { <node::identity::DataDir<S>>::load(a0, a1, a2) }
fn f54<'it, S: node::storage::Storage>(a0: &'it node::identity::DataDir<S>) -> bool { <node::identity::DataDir<S>>::is_new(a0) }
fn f55<'it, S: node::storage::Storage>(a0: &'it mut node::identity::DataDir<S>, a1: node::wal::Position) -> std::io::Result<()> { <node::identity::DataDir<S>>::record_start(a0, a1) }
fn f56<'it, S: node::storage::Storage>(a0: &'it node::identity::DataDir<S>) -> &'it node::identity::Record { <node::identity::DataDir<S>>::record(a0) }
fn f57<'it, S: node::storage::Storage>(a0: &'it mut node::identity::DataDir<S>, a1: node::identity::Record) -> std::io::Result<()> { <node::identity::DataDir<S>>::write(a0, a1) }
fn f58<S: node::storage::Storage>(it: node::identity::DataDir<S>) -> impl std::marker::Send { it }
fn f59<S: node::storage::Storage>(it: node::identity::DataDir<S>) -> impl std::marker::Sync where S: std::marker::Sync { it }
use node::identity::Refused as _;
fn f60(it: node::identity::Refused) { match it {
    node::identity::Refused::Machine { 0: a0 } => { let _: std::io::Error = a0; }
    node::identity::Refused::InUse { 0: a0 } => { let _: std::path::PathBuf = a0; }
    node::identity::Refused::Unformatted { 0: a0 } => { let _: std::path::PathBuf = a0; }
    node::identity::Refused::Formatted { 0: a0, 1: a1 } => { let _: std::path::PathBuf = a0; let _: std::string::String = a1; }
    node::identity::Refused::NoIdentity { 0: a0, 1: a1 } => { let _: std::path::PathBuf = a0; let _: std::string::String = a1; }
    node::identity::Refused::Damaged { 0: a0 } => { let _: std::path::PathBuf = a0; }
    node::identity::Refused::Format { 0: a0, 1: a1 } => { let _: std::path::PathBuf = a0; let _: u32 = a1; }
    node::identity::Refused::Foreign { 0: a0, 1: a1, 2: a2 } => { let _: std::path::PathBuf = a0; let _: std::string::String = a1; let _: std::string::String = a2; }
    node::identity::Refused::Layout { 0: a0, 1: a1, 2: a2 } => { let _: std::path::PathBuf = a0; let _: std::string::String = a1; let _: std::string::String = a2; }
} }
fn f61(it: node::identity::Refused) -> impl std::marker::Send + std::marker::Sync + std::fmt::Debug + std::fmt::Display + std::error::Error { it }
use node::identity::format as _;
fn f62<S: node::storage::Storage>(a0: &S, a1: &std::path::Path, a2: &node::identity::Record) -> std::result::Result<(), node::identity::Refused> { node::identity::format::<S>(a0, a1, a2) }
use node::identity::check_unused as _;
fn f63<S: node::storage::Storage>(a0: &S, a1: &std::path::Path) -> std::result::Result<(), node::identity::Refused> { node::identity::check_unused::<S>(a0, a1) }
use node::identity::create_dir as _;
fn f64(a0: &std::path::Path) -> std::io::Result<()> { node::identity::create_dir(a0) }
use node::server as _;
use node::server::Failure as _;
fn f65(it: node::server::Failure) { match it {
    node::server::Failure::Config { 0: a0 } => { let _: node::config::Error = a0; }
    node::server::Failure::Dir { 0: a0 } => { let _: node::identity::Refused = a0; }
    node::server::Failure::Unformatted { 0: a0, 1: a1 } => { let _: std::path::PathBuf = a0; let _: std::string::String = a1; }
    node::server::Failure::NotNew { 0: a0 } => { let _: std::string::String = a0; }
    node::server::Failure::Superseded => { }
    node::server::Failure::Spread => { }
    node::server::Failure::Log { 0: a0 } => { let _: node::wal::Refused = a0; }
    node::server::Failure::Snapshot { 0: a0 } => { let _: node::snapshot::Unusable = a0; }
    node::server::Failure::Replica { 0: a0, 1: a1 } => { let _: node::wire::GroupId = a0; let _: node::protocol::Contradiction = a1; }
    node::server::Failure::Unknown { 0: a0 } => { let _: node::wire::GroupId = a0; }
    node::server::Failure::Bind { 0: a0, 1: a1 } => { let _: std::net::SocketAddr = a0; let _: std::io::Error = a1; }
    node::server::Failure::Machine { 0: a0, 1: a1 } => { let _: &'static str = a0; let _: std::io::Error = a1; }
} }
fn f66<'it>(a0: &'it node::server::Failure) -> u8 { <node::server::Failure>::code(a0) }
fn f67<'it>(a0: &'it node::server::Failure) -> bool { <node::server::Failure>::is_damage(a0) }
fn f68<'it>(a0: &'it node::server::Failure, a1: node::wire::NodeId) -> std::string::String { <node::server::Failure>::remedy(a0, a1) }
fn f69(it: node::server::Failure) -> impl std::marker::Send + std::marker::Sync + std::fmt::Debug + std::fmt::Display + std::error::Error { it }
use node::server::format as _;
fn f70(a0: &node::cli::Member, a1: bool) -> std::result::Result<(), node::server::Failure> { node::server::format(a0, a1) }
use node::server::start_logging as _;
fn f71(a0: &node::cli::Run) -> tracing_appender::non_blocking::WorkerGuard { node::server::start_logging(a0) }
use node::server::Salvaged as _;
fn f72(a0: u64, a1: std::vec::Vec<u32>) -> node::server::Salvaged { node::server::Salvaged { key_count: a0, lost_groups: a1 } }
fn f73(it: node::server::Salvaged) -> impl std::marker::Send + std::marker::Sync + std::fmt::Debug { it }
use node::server::salvage as _;
fn f74(a0: &node::cli::Salvage, a1: impl std::ops::FnOnce(&str, &str) -> bool) -> std::result::Result<std::option::Option<node::server::Salvaged>, node::server::Failure> { node::server::salvage(a0, a1) }
use node::server::Server as _;
fn f75(a0: &node::cli::Member, a1: &node::cli::Run) -> std::result::Result<node::server::Server, node::server::Failure> { <node::server::Server>::open(a0, a1) }
fn f76(a0: node::server::Server) -> std::result::Result<(), node::server::Failure> { <node::server::Server>::run(a0) }
fn f77(it: node::server::Server) -> impl std::marker::Send { it }
use node::snapshot as _;
use node::snapshot::VERSION as _;
const _: u16 = node::snapshot::VERSION;
use node::snapshot::Images as _;
fn f78<S: node::storage::Storage>(it: &node::snapshot::Images<S>) { let _: &std::sync::Arc<std::sync::atomic::AtomicBool> = &it.is_urgent; }
fn f79<S: node::storage::Storage>(a0: S, a1: &std::path::Path) -> node::snapshot::Images<S> { <node::snapshot::Images<S>>::new(a0, a1) }
fn f80<'it, S: node::storage::Storage>(a0: &'it node::snapshot::Images<S>, a1: node::wire::GroupId, a2: node::protocol::Index, a3: impl std::ops::FnOnce(&mut dyn std::ops::FnMut(&[u8]))) -> std::io::Result<node::protocol::Image> { <node::snapshot::Images<S>>::save(a0, a1, a2, a3) }
fn f81<'it, S: node::storage::Storage, T>(a0: &'it node::snapshot::Images<S>, a1: node::wire::GroupId, a2: node::protocol::Index, a3: impl std::ops::FnOnce(&mut dyn std::ops::FnMut(&[u8])), a4: impl std::ops::FnOnce(&node::protocol::Image) -> std::result::Result<T, node::wire::Malformed>) -> std::io::Result<std::result::Result<(node::protocol::Image, T), node::wire::Malformed>> { <node::snapshot::Images<S>>::save_if_read::<T>(a0, a1, a2, a3, a4) }
fn f82<'it, S: node::storage::Storage>(a0: &'it node::snapshot::Images<S>, a1: node::wire::GroupId, a2: node::protocol::Index) -> std::result::Result<node::protocol::Image, node::snapshot::Unusable> { <node::snapshot::Images<S>>::load(a0, a1, a2) }
fn f83<'it, S: node::storage::Storage>(a0: &'it node::snapshot::Images<S>, a1: node::wire::GroupId, a2: node::protocol::Index) -> std::io::Result<()> { <node::snapshot::Images<S>>::retire(a0, a1, a2) }
fn f84<S: node::storage::Storage>(it: node::snapshot::Images<S>) -> impl std::marker::Send { it }
fn f85<S: node::storage::Storage>(it: node::snapshot::Images<S>) -> impl std::marker::Sync where S: std::marker::Sync { it }
fn f86<S: std::clone::Clone + node::storage::Storage>(it: node::snapshot::Images<S>) -> impl std::clone::Clone { it }
use node::snapshot::Unusable as _;
fn f87(it: node::snapshot::Unusable) { match it {
    node::snapshot::Unusable::Machine { 0: a0 } => { let _: std::io::Error = a0; }
    node::snapshot::Unusable::Version { 0: a0, 1: a1 } => { let _: std::path::PathBuf = a0; let _: u16 = a1; }
    node::snapshot::Unusable::Damaged { 0: a0 } => { let _: std::path::PathBuf = a0; }
} }
fn f88(it: node::snapshot::Unusable) -> impl std::marker::Send + std::marker::Sync + std::fmt::Debug + std::fmt::Display + std::error::Error { it }
use node::snapshot::name as _;
fn f89(a0: node::wire::GroupId, a1: node::protocol::Index) -> std::string::String { node::snapshot::name(a0, a1) }
use node::storage as _;
use node::storage::Storage as _;
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct T90;
impl node::storage::Storage for T90 {
    type File = Any;
    fn list(self: &T90, _: &std::path::Path) -> std::io::Result<std::vec::Vec<std::string::String>> { panic!() }
    fn read_cached(self: &T90, _: &std::path::Path) -> std::io::Result<std::vec::Vec<u8>> { panic!() }
    fn drop_cache(self: &T90, _: &mut <T90 as node::storage::Storage>::File) -> std::io::Result<()> { panic!() }
    fn image(self: &T90, _: &std::path::Path, _: std::ops::Range<usize>, _: std::vec::Vec<u32>) -> std::io::Result<std::sync::Arc<dyn node::protocol::ImageBytes>> { panic!() }
    fn create(self: &T90, _: &std::path::Path) -> std::io::Result<<T90 as node::storage::Storage>::File> { panic!() }
    fn open(self: &T90, _: &std::path::Path) -> std::io::Result<<T90 as node::storage::Storage>::File> { panic!() }
    fn write_at(self: &T90, _: &mut <T90 as node::storage::Storage>::File, _: &[u8], _: u64) -> std::io::Result<()> { panic!() }
    fn set_len(self: &T90, _: &mut <T90 as node::storage::Storage>::File, _: u64) -> std::io::Result<()> { panic!() }
    fn sync(self: &T90, _: &mut <T90 as node::storage::Storage>::File) -> std::io::Result<()> { panic!() }
    fn rename(self: &T90, _: &std::path::Path, _: &std::path::Path) -> std::io::Result<()> { panic!() }
    fn remove(self: &T90, _: &std::path::Path) -> std::io::Result<()> { panic!() }
    fn sync_dir(self: &T90, _: &std::path::Path) -> std::io::Result<()> { panic!() }
}
fn f91<'it>(a0: &'it T90, a1: &std::path::Path) -> std::io::Result<std::vec::Vec<std::string::String>> { <T90 as node::storage::Storage>::list(a0, a1) }
fn f92<'it>(a0: &'it T90, a1: &std::path::Path) -> std::io::Result<std::vec::Vec<u8>> { <T90 as node::storage::Storage>::read_cached(a0, a1) }
fn f93<'it>(a0: &'it T90, a1: &mut <T90 as node::storage::Storage>::File) -> std::io::Result<()> { <T90 as node::storage::Storage>::drop_cache(a0, a1) }
fn f94<'it>(a0: &'it T90, a1: &std::path::Path, a2: std::ops::Range<usize>, a3: std::vec::Vec<u32>) -> std::io::Result<std::sync::Arc<dyn node::protocol::ImageBytes>> { <T90 as node::storage::Storage>::image(a0, a1, a2, a3) }
fn f95<'it>(a0: &'it T90, a1: &std::path::Path) -> std::io::Result<<T90 as node::storage::Storage>::File> { <T90 as node::storage::Storage>::create(a0, a1) }
fn f96<'it>(a0: &'it T90, a1: &std::path::Path) -> std::io::Result<<T90 as node::storage::Storage>::File> { <T90 as node::storage::Storage>::open(a0, a1) }
fn f97<'it>(a0: &'it T90, a1: &mut <T90 as node::storage::Storage>::File, a2: &[u8], a3: u64) -> std::io::Result<()> { <T90 as node::storage::Storage>::write_at(a0, a1, a2, a3) }
fn f98<'it>(a0: &'it T90, a1: &mut <T90 as node::storage::Storage>::File, a2: u64) -> std::io::Result<()> { <T90 as node::storage::Storage>::set_len(a0, a1, a2) }
fn f99<'it>(a0: &'it T90, a1: &mut <T90 as node::storage::Storage>::File) -> std::io::Result<()> { <T90 as node::storage::Storage>::sync(a0, a1) }
fn f100<'it>(a0: &'it T90, a1: &std::path::Path, a2: &std::path::Path) -> std::io::Result<()> { <T90 as node::storage::Storage>::rename(a0, a1, a2) }
fn f101<'it>(a0: &'it T90, a1: &std::path::Path) -> std::io::Result<()> { <T90 as node::storage::Storage>::remove(a0, a1) }
fn f102<'it>(a0: &'it T90, a1: &std::path::Path) -> std::io::Result<()> { <T90 as node::storage::Storage>::sync_dir(a0, a1) }
use node::storage::read as _;
fn f103<S: node::storage::Storage>(a0: &S, a1: &std::path::Path) -> std::io::Result<std::vec::Vec<u8>> { node::storage::read::<S>(a0, a1) }
use node::storage::BLOCK_BYTES as _;
const _: usize = node::storage::BLOCK_BYTES;
use node::storage::UNFINISHED as _;
const _: &str = node::storage::UNFINISHED;
use node::storage::remove_unfinished as _;
fn f104<S: node::storage::Storage>(a0: &S, a1: &std::path::Path) -> std::io::Result<()> { node::storage::remove_unfinished::<S>(a0, a1) }
use node::storage::NewFile as _;
fn f105<S: node::storage::Storage>(a0: &S, a1: &std::path::Path, a2: &str) -> std::io::Result<node::storage::NewFile<S>> { <node::storage::NewFile<S>>::create(a0, a1, a2) }
fn f106<'it, S: node::storage::Storage>(a0: &'it mut node::storage::NewFile<S>, a1: &[u8]) -> std::io::Result<std::time::Duration> { <node::storage::NewFile<S>>::write(a0, a1) }
fn f107<'it, S: node::storage::Storage>(a0: &'it mut node::storage::NewFile<S>) -> std::io::Result<std::path::PathBuf> { <node::storage::NewFile<S>>::sync(a0) }
fn f108<'it, S: node::storage::Storage>(a0: &'it mut node::storage::NewFile<S>) { <node::storage::NewFile<S>>::discard(a0) }
fn f109<'it, S: node::storage::Storage>(a0: &'it mut node::storage::NewFile<S>) -> std::io::Result<()> { <node::storage::NewFile<S>>::finish(a0) }
fn f110<S: node::storage::Storage>(it: node::storage::NewFile<S>) -> impl std::marker::Send { it }
fn f111<S: node::storage::Storage>(it: node::storage::NewFile<S>) -> impl std::marker::Sync where S: std::marker::Sync, <S as node::storage::Storage>::File: std::marker::Sync { it }
use node::storage::put as _;
fn f112<S: node::storage::Storage>(a0: &S, a1: &std::path::Path, a2: &str, a3: &[u8]) -> std::io::Result<()> { node::storage::put::<S>(a0, a1, a2, a3) }
use node::storage::Disk as _;
fn f113() -> node::storage::Disk { node::storage::Disk }
fn f114(it: node::storage::Disk) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::fmt::Debug + std::default::Default + node::storage::Storage { it }
use node::storage::DiskFile as _;
fn f115(it: node::storage::DiskFile) -> impl std::marker::Send + std::marker::Sync + std::fmt::Debug { it }
use node::wal as _;
use node::wal::format as _;
use node::wal::format::VERSION as _;
const _: u16 = node::wal::format::VERSION;
use node::wal::format::HEADER_BYTES as _;
const _: usize = node::wal::format::HEADER_BYTES;
use node::wal::format::FRAME_BYTES as _;
const _: usize = node::wal::format::FRAME_BYTES;
use node::wal::format::MARK_BYTES as _;
const _: usize = node::wal::format::MARK_BYTES;
use node::wal::format::Header as _;
fn f116(a0: node::wire::NodeId, a1: u64, a2: u64, a3: u64, a4: u64) -> node::wal::format::Header { node::wal::format::Header { node: a0, number: a1, oldest: a2, previous_bytes: a3, salt: a4 } }
fn f117<'it>(a0: &'it node::wal::format::Header) -> [u8; 48] { <node::wal::format::Header>::encode(a0) }
fn f118(a0: &[u8]) -> std::result::Result<node::wal::format::Header, node::wal::format::BadHeader> { <node::wal::format::Header>::decode(a0) }
fn f119(it: node::wal::format::Header) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use node::wal::format::Item as _;
fn f120(it: node::wal::format::Item) { match it {
    node::wal::format::Item::Record { 0: a0, 1: a1 } => { let _: node::wire::GroupId = a0; let _: node::protocol::Record = a1; }
    node::wal::format::Item::Checkpoint { 0: a0 } => { let _: node::protocol::Summary = a0; }
    node::wal::format::Item::Copy { 0: a0, 1: a1, 2: a2 } => { let _: node::wire::GroupId = a0; let _: node::protocol::Index = a1; let _: node::protocol::Entries = a2; }
    node::wal::format::Item::Mark { salt: a0, synced: a1 } => { let _: u64 = a0; let _: u64 = a1; }
} }
fn f121(it: node::wal::format::Item) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::fmt::Debug { it }
use node::wal::format::Bad as _;
fn f122(it: node::wal::format::Bad) { match it {
    node::wal::format::Bad::Checksum => { }
    node::wal::format::Bad::Content => { }
} }
fn f123(it: node::wal::format::Bad) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use node::wal::format::BadHeader as _;
fn f124(it: node::wal::format::BadHeader) { match it {
    node::wal::format::BadHeader::Damaged => { }
    node::wal::format::BadHeader::Version { 0: a0 } => { let _: u16 = a0; }
} }
fn f125(it: node::wal::format::BadHeader) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use node::wal::format::put as _;
fn f126(a0: node::wire::GroupId, a1: &node::protocol::Record, a2: &mut std::vec::Vec<u8>) { node::wal::format::put(a0, a1, a2) }
use node::wal::format::put_checkpoint as _;
fn f127(a0: &node::protocol::Summary, a1: &mut std::vec::Vec<u8>) { node::wal::format::put_checkpoint(a0, a1) }
use node::wal::format::put_copy as _;
fn f128(a0: node::wire::GroupId, a1: node::protocol::Index, a2: &node::protocol::Entries, a3: &mut std::vec::Vec<u8>) { node::wal::format::put_copy(a0, a1, a2, a3) }
use node::wal::format::put_mark as _;
fn f129(a0: u64, a1: u64, a2: &mut std::vec::Vec<u8>) { node::wal::format::put_mark(a0, a1, a2) }
use node::wal::format::take as _;
fn f130(a0: &[u8]) -> std::result::Result<(node::wal::format::Item, usize), node::wal::format::Bad> { node::wal::format::take(a0) }
use node::wal::format::furthest_mark as _;
fn f131(a0: u64, a1: &[u8]) -> std::option::Option<u64> { node::wal::format::furthest_mark(a0, a1) }
use node::wal::Options as _;
fn f132(a0: node::wire::NodeId, a1: node::wal::SyncMode, a2: u64, a3: std::option::Option<node::wal::Position>) -> node::wal::Options { node::wal::Options { node: a0, sync: a1, segment_bytes: a2, durable: a3 } }
fn f133(a0: node::wire::NodeId, a1: std::option::Option<node::wal::Position>) -> node::wal::Options { <node::wal::Options>::new(a0, a1) }
fn f134(it: node::wal::Options) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use node::wal::Position as _;
fn f135(a0: u64, a1: u64) -> node::wal::Position { node::wal::Position { segment: a0, offset: a1 } }
fn f136(it: node::wal::Position) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug { it }
use node::wal::SyncMode as _;
fn f137(it: node::wal::SyncMode) { match it {
    node::wal::SyncMode::Always => { }
    node::wal::SyncMode::Os => { }
} }
fn f138(it: node::wal::SyncMode) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + clap::ValueEnum { it }
use node::wal::Damage as _;
fn f139(it: node::wal::Damage) { match it {
    node::wal::Damage::Header => { }
    node::wal::Damage::OtherSegment { 0: a0 } => { let _: u64 = a0; }
    node::wal::Damage::SizeBefore { 0: a0 } => { let _: u64 = a0; }
    node::wal::Damage::Truncated => { }
    node::wal::Damage::InFullSegment => { }
    node::wal::Damage::MarkedGood { 0: a0 } => { let _: u64 = a0; }
    node::wal::Damage::Unknown => { }
    node::wal::Damage::StrangeMark => { }
    node::wal::Damage::Contradiction { 0: a0, 1: a1 } => { let _: node::wire::GroupId = a0; let _: node::protocol::Contradiction = a1; }
    node::wal::Damage::NoBeginning { 0: a0 } => { let _: node::wire::GroupId = a0; }
} }
fn f140(it: node::wal::Damage) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::fmt::Display { it }
use node::wal::Refused as _;
fn f141(it: node::wal::Refused) { match it {
    node::wal::Refused::Machine { 0: a0 } => { let _: std::io::Error = a0; }
    node::wal::Refused::Missing { file: a0 } => { let _: std::path::PathBuf = a0; }
    node::wal::Refused::Version { file: a0, found: a1 } => { let _: std::path::PathBuf = a0; let _: u16 = a1; }
    node::wal::Refused::Foreign { file: a0, found: a1, expected: a2 } => { let _: std::path::PathBuf = a0; let _: node::wire::NodeId = a1; let _: node::wire::NodeId = a2; }
    node::wal::Refused::Damaged { file: a0, offset: a1, damage: a2 } => { let _: std::path::PathBuf = a0; let _: u64 = a1; let _: node::wal::Damage = a2; }
} }
fn f142(it: node::wal::Refused) -> impl std::marker::Send + std::marker::Sync + std::fmt::Debug + std::fmt::Display + std::error::Error { it }
use node::wal::SyncTimes as _;
fn f143(a0: u64, a1: u64, a2: u64, a3: u64) -> node::wal::SyncTimes { node::wal::SyncTimes { count: a0, p50_us: a1, p99_us: a2, max_us: a3 } }
fn f144(it: node::wal::SyncTimes) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default { it }
use node::wal::Waker as _;
fn f145(it: node::wal::Waker) -> std::boxed::Box<dyn std::ops::Fn() + std::marker::Send> { it }
use node::wal::Opened as _;
fn f146<S: node::storage::Storage>(a0: node::wal::Wal<S>, a1: std::collections::BTreeMap<node::wire::GroupId, node::protocol::Durable>, a2: u64) -> node::wal::Opened<S> { node::wal::Opened { wal: a0, groups: a1, torn_bytes: a2 } }
fn f147<S: node::storage::Storage>(it: node::wal::Opened<S>) -> impl std::marker::Send { it }
fn f148<S: node::storage::Storage>(it: node::wal::Opened<S>) -> impl std::marker::Sync where S: std::marker::Sync, <S as node::storage::Storage>::File: std::marker::Sync { it }
use node::wal::Size as _;
fn f149(a0: u64, a1: u64) -> node::wal::Size { node::wal::Size { segments: a0, size_bytes: a1 } }
fn f150(it: node::wal::Size) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use node::wal::WriteNumber as _;
fn f151(a0: u64) -> node::wal::WriteNumber { node::wal::WriteNumber { 0: a0 } }
fn f152(it: node::wal::WriteNumber) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug + std::default::Default { it }
use node::wal::Wal as _;
fn f153<S: node::storage::Storage>(a0: S, a1: &std::path::Path, a2: node::wal::Options) -> std::result::Result<node::wal::Opened<S>, node::wal::Refused> { <node::wal::Wal<S>>::open(a0, a1, a2) }
fn f154<S: node::storage::Storage>(a0: node::wal::Wal<S>, a1: node::wal::Waker) -> std::io::Result<node::wal::Wal<S>> { <node::wal::Wal<S>>::into_background(a0, a1) }
fn f155<'it, S: node::storage::Storage>(a0: &'it mut node::wal::Wal<S>, a1: node::wire::GroupId, a2: &[node::protocol::Record]) { <node::wal::Wal<S>>::append(a0, a1, a2) }
fn f156<'it, S: node::storage::Storage>(a0: &'it mut node::wal::Wal<S>) -> std::io::Result<node::wal::WriteNumber> { <node::wal::Wal<S>>::write(a0) }
fn f157<'it, S: node::storage::Storage>(a0: &'it mut node::wal::Wal<S>) -> std::io::Result<node::wal::WriteNumber> { <node::wal::Wal<S>>::durable(a0) }
fn f158<'it, S: node::storage::Storage>(a0: &'it mut node::wal::Wal<S>) -> std::io::Result<std::option::Option<(node::wire::GroupId, node::protocol::Index)>> { <node::wal::Wal<S>>::snapshot_named(a0) }
fn f159<'it, S: node::storage::Storage>(a0: &'it mut node::wal::Wal<S>) -> std::io::Result<std::option::Option<std::path::PathBuf>> { <node::wal::Wal<S>>::superseded(a0) }
fn f160<'it, S: node::storage::Storage>(a0: &'it node::wal::Wal<S>) -> node::wal::Position { <node::wal::Wal<S>>::synced(a0) }
fn f161<'it, S: node::storage::Storage>(a0: &'it node::wal::Wal<S>) -> node::wal::Size { <node::wal::Wal<S>>::size(a0) }
fn f162<'it, S: node::storage::Storage>(a0: &'it node::wal::Wal<S>) -> std::option::Option<node::wal::SyncTimes> { <node::wal::Wal<S>>::sync_times(a0) }
fn f163<S: node::storage::Storage>(a0: node::wal::Wal<S>) -> std::io::Result<node::wal::Position> { <node::wal::Wal<S>>::close(a0) }
fn f164<S: node::storage::Storage>(it: node::wal::Wal<S>) -> impl std::marker::Send { it }
fn f165<S: node::storage::Storage>(it: node::wal::Wal<S>) -> impl std::marker::Sync where S: std::marker::Sync, <S as node::storage::Storage>::File: std::marker::Sync { it }
use node::partition as _;
use node::partition::SLOTS as _;
const _: u32 = node::partition::SLOTS;
use node::partition::Table as _;
fn f166(it: node::partition::Table) -> node::placement::Table { it }
use node::client as _;
use node::client::Traffic as _;
use node::client::Cause as _;
use node::client::Failure as _;
use node::client::Outcome as _;
use node::client::Pipeline as _;
use node::client::Done as _;
use node::client::Page as _;
use node::client::Request as _;
use node::client::Route as _;
use node::client::Completion as _;
use node::client::Client as _;
use node::client::Ask as _;
use node::client::Why as _;
use node::placement as _;
use node::placement::Table as _;
use node::placement::SLOTS as _;
use node::wire as _;
use node::wire::SessionId as _;
use node::wire::Command as _;
use node::wire::Operation as _;
use node::wire::Reply as _;
use node::wire::GroupId as _;
use node::wire::NodeId as _;
use node::wire::Malformed as _;
use node::wire::Envelope as _;
use node::wire::Mismatch as _;
use node::wire::Request as _;
use node::wire::RequestBody as _;
use node::wire::Response as _;
use node::wire::ResponseBody as _;
use node::wire::Dropped as _;
use node::wire::Drops as _;
use node::wire::Frame as _;
use node::wire::Token as _;
use node::wire::Inbox as _;
use node::wire::Introduction as _;
use node::wire::Relay as _;
use node::wire::Keys as _;
use node::wire::client_secret as _;
use node::wire::Packer as _;
use node::wire::Run as _;
use node::wire::TooLarge as _;
use node::wire::Packet as _;
use node::wire::PacketKind as _;
use node::wire::Reassembly as _;
use node::wire::Tokens as _;
use node::wire::challenge as _;
use node::wire::Vote as _;
use node::wire::votes as _;
use node::wire::Window as _;
use node::wire::CLIENT as _;
use node::wire::DATAGRAM_BYTES as _;
use node::wire::DATAGRAM_BYTES_MIN as _;
use node::wire::DATAGRAM_BYTES_MAX as _;
use node::wire::PAIR_BYTES_MAX as _;
use node::wire::MESSAGE_BYTES_MAX as _;
use node::wire::Overheard as _;
use node::wire::overhear as _;
use node::kv as _;
use node::kv::Store as _;
use node::memory as _;
use node::memory::Node as _;
use node::memory::Disk as _;
use node::memory::Broken as _;
use node::memory::RECORDS_REPLAY as _;
use node::memory::DURABLE_FIRST as _;
use node::protocol as _;
use node::protocol::invariants as _;
use node::protocol::invariants::Named as _;
use node::protocol::invariants::broken as _;
use node::protocol::invariants::of_a_replica as _;
use node::protocol::invariants::Observed as _;
use node::protocol::invariants::OF_A_STEP as _;
use node::protocol::invariants::assert_step as _;
use node::protocol::invariants::claims_are_durable as _;
use node::protocol::invariants::premature as _;
use node::protocol::invariants::OfAPair as _;
use node::protocol::invariants::of_a_pair as _;
use node::protocol::invariants::broken_pair as _;
use node::protocol::invariants::chosen_entries_last as _;
use node::protocol::Ballot as _;
use node::protocol::Index as _;
use node::protocol::Member as _;
use node::protocol::Members as _;
use node::protocol::NodeSet as _;
use node::protocol::Round as _;
use node::protocol::Contradiction as _;
use node::protocol::Durable as _;
use node::protocol::Record as _;
use node::protocol::Summary as _;
use node::protocol::Batch as _;
use node::protocol::Entries as _;
use node::protocol::Answer as _;
use node::protocol::Body as _;
use node::protocol::Config as _;
use node::protocol::Content as _;
use node::protocol::Image as _;
use node::protocol::ImageBytes as _;
use node::protocol::Input as _;
use node::protocol::Outcome as _;
use node::protocol::Output as _;
use node::protocol::Request as _;
use node::protocol::Save as _;
use node::protocol::State as _;
use node::protocol::StateMachine as _;
use node::protocol::Suspicion as _;
use node::protocol::Synced as _;
use node::protocol::Timer as _;
use node::protocol::Unsynced as _;
use node::protocol::Write as _;
use node::protocol::Log as _;
use node::protocol::Leading as _;
use node::protocol::Message as _;
use node::protocol::Report as _;
use node::protocol::Refusal as _;
use node::protocol::Roster as _;
use node::protocol::GIVE_UP_TICKS as _;
use node::protocol::Replica as _;
use node::protocol::Status as _;
use node::session as _;
use node::session::Limits as _;
use node::session::Sessions as _;
