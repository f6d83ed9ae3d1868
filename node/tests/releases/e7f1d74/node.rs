//! Uses every public item of e7f1d74. If this does not compile, a program of a user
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
const _: u8 = node::cli::BAD_ARGUMENTS;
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
use node::cli::Stop as _;
fn f34<'it>(a0: &'it node::cli::Stop) -> u8 { <node::cli::Stop>::code(a0) }
fn f35<'it>(a0: &'it node::cli::Stop) -> std::process::ExitCode { <node::cli::Stop>::report(a0) }
fn f36(it: node::cli::Stop) -> impl std::marker::Send + std::marker::Sync + std::fmt::Debug + std::convert::From<clap::Error> + std::fmt::Display { it }
use node::cli::node as _;
fn f37(a0: impl std::iter::IntoIterator<Item = std::ffi::OsString>) -> std::result::Result<node::cli::NodePlan, node::cli::Stop> { node::cli::node(a0) }
use node::cli::kv as _;
fn f38(a0: impl std::iter::IntoIterator<Item = std::ffi::OsString>) -> std::result::Result<node::cli::KvPlan, node::cli::Stop> { node::cli::kv(a0) }
use node::cli::counted as _;
fn f39(a0: u64, a1: &str) -> std::string::String { node::cli::counted(a0, a1) }
use node::client as _;
use node::client::Cluster as _;
fn f40(a0: std::path::PathBuf, a1: std::string::String, a2: std::option::Option<std::path::PathBuf>, a3: u32, a4: usize, a5: std::vec::Vec<node::config::Node>, a6: std::vec::Vec<node::config::Node>, a7: node::config::Timing, a8: node::config::Limits) -> node::client::Cluster { node::client::Cluster { file: a0, name: a1, secret_file: a2, group_count: a3, replication: a4, nodes: a5, joined: a6, timing: a7, limits: a8 } }
fn f41<'it>(a0: &'it node::config::Cluster) -> impl std::iter::Iterator<Item = &'it node::config::Node> + std::clone::Clone { <node::config::Cluster>::all_nodes(a0) }
fn f42<'it>(a0: &'it node::config::Cluster, a1: node::wire::NodeId) -> bool { <node::config::Cluster>::is_founder(a0, a1) }
fn f43<'it>(a0: &'it mut node::config::Cluster, a1: node::wire::NodeId, a2: std::net::SocketAddr) { <node::config::Cluster>::place(a0, a1, a2) }
fn f44<'it>(a0: &'it node::config::Cluster, a1: node::wire::NodeId) -> std::result::Result<&'it node::config::Node, node::config::Error> { <node::config::Cluster>::node(a0, a1) }
fn f45<'it>(a0: &'it node::config::Cluster) -> std::string::String { <node::config::Cluster>::layout(a0) }
fn f46<'it>(a0: &'it node::config::Cluster) -> u64 { <node::config::Cluster>::tag(a0) }
fn f47(a0: &std::path::Path, a1: &[u8]) -> std::result::Result<node::config::Cluster, node::config::Error> { <node::config::Cluster>::parse(a0, a1) }
fn f48<'it>(a0: &'it node::config::Cluster, a1: std::net::SocketAddr) -> std::result::Result<(), node::config::Error> { <node::config::Cluster>::check_address(a0, a1) }
fn f49(a0: &std::path::Path) -> std::result::Result<(node::config::Cluster, std::option::Option<node::config::Secret>), node::config::Error> { <node::config::Cluster>::load(a0) }
fn f50(a0: &std::path::Path) -> std::result::Result<(node::config::Cluster, std::option::Option<node::config::Secret>), node::config::Error> { <node::config::Cluster>::load_for_node(a0) }
fn f51(it: node::config::Cluster) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use node::client::ClusterError as _;
fn f52(it: node::config::Error) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::fmt::Display + std::error::Error { it }
use node::client::Secret as _;
fn f53() { let _: usize = <node::config::Secret>::SIZE_BYTES; }
fn f54<'it>(a0: &'it node::config::Secret) -> node::config::Secret { <node::config::Secret>::for_clients(a0) }
fn f55<'it>(a0: &'it node::config::Secret) -> &'it [u8; 32] { <node::config::Secret>::bytes(a0) }
fn f56(it: node::config::Secret) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug { it }
use node::client::Table as _;
fn f57(a0: &node::config::Cluster) -> node::placement::Table { <node::placement::Table>::new(a0) }
fn f58<'it>(a0: &'it node::placement::Table, a1: &[u8]) -> u32 { <node::placement::Table>::slot_of(a0, a1) }
fn f59<'it>(a0: &'it node::placement::Table, a1: &[u8]) -> node::wire::GroupId { <node::placement::Table>::group_of(a0, a1) }
fn f60<'it>(a0: &'it node::placement::Table, a1: node::wire::GroupId) -> std::ops::Range<u32> { <node::placement::Table>::slots_of(a0, a1) }
fn f61<'it>(a0: &'it node::placement::Table) -> impl std::iter::Iterator<Item = node::wire::GroupId> + use<> { <node::placement::Table>::groups(a0) }
fn f62<'it>(a0: &'it node::placement::Table, a1: node::wire::GroupId) -> bool { <node::placement::Table>::has(a0, a1) }
fn f63<'it>(a0: &'it node::placement::Table, a1: node::wire::GroupId) -> &'it [node::wire::NodeId] { <node::placement::Table>::preference(a0, a1) }
fn f64<'it>(a0: &'it node::placement::Table, a1: node::wire::GroupId) -> node::protocol::Members { <node::placement::Table>::members(a0, a1) }
fn f65<'it>(a0: &'it node::placement::Table, a1: node::wire::GroupId) -> node::wire::NodeId { <node::placement::Table>::preferred_leader(a0, a1) }
fn f66<'it>(a0: &'it node::placement::Table, a1: node::wire::NodeId) -> impl std::iter::Iterator<Item = node::wire::GroupId> { <node::placement::Table>::groups_of(a0, a1) }
fn f67<'it>(a0: &'it node::placement::Table, a1: node::wire::NodeId, a2: &node::config::Cluster) -> impl std::iter::Iterator<Item = node::protocol::Config> { <node::placement::Table>::replicas(a0, a1, a2) }
fn f68<'it>(a0: &'it node::placement::Table) -> u64 { <node::placement::Table>::version(a0) }
fn f69(it: node::placement::Table) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use node::client::Traffic as _;
fn f70(a0: u64, a1: u64, a2: u64, a3: u64, a4: u64) -> node::client::Traffic { node::client::Traffic { received: a0, received_bytes: a1, sent: a2, sent_bytes: a3, unsent: a4 } }
fn f71(it: node::client::Traffic) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::default::Default + std::fmt::Debug { it }
use node::client::Cause as _;
fn f72(it: node::client::Cause) { match it {
    node::client::Cause::NoReply => { }
    node::client::Cause::Expired => { }
    node::client::Cause::UnexpectedReply => { }
    node::client::Cause::Socket { 0: a0 } => { let _: std::io::ErrorKind = a0; }
} }
fn f73(it: node::client::Cause) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::convert::From<std::io::ErrorKind> + std::fmt::Display { it }
use node::client::Failure as _;
fn f74(it: node::client::Failure) { match it {
    node::client::Failure::Missing => { }
    node::client::Failure::Mismatch { 0: a0 } => { let _: std::sync::Arc<[u8]> = a0; }
    node::client::Failure::Unswapped => { }
    node::client::Failure::TooLarge { size_bytes_max: a0 } => { let _: usize = a0; }
    node::client::Failure::NotSent { 0: a0 } => { let _: node::client::Cause = a0; }
} }
fn f75(it: node::client::Failure) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::fmt::Display { it }
use node::client::Outcome as _;
fn f76<T>(it: node::client::Outcome<T>) { match it {
    node::client::Outcome::Ok { 0: a0 } => { let _: T = a0; }
    node::client::Outcome::Fail { 0: a0 } => { let _: node::client::Failure = a0; }
    node::client::Outcome::Indeterminate { 0: a0 } => { let _: node::client::Cause = a0; }
} }
fn f77<T>(it: node::client::Outcome<T>) -> impl std::marker::Send where T: std::marker::Send { it }
fn f78<T>(it: node::client::Outcome<T>) -> impl std::marker::Sync where T: std::marker::Sync { it }
fn f79<T: std::clone::Clone>(it: node::client::Outcome<T>) -> impl std::clone::Clone { it }
fn f80<T: std::cmp::PartialEq>(it: node::client::Outcome<T>) -> impl std::cmp::PartialEq { it }
fn f81<T: std::cmp::Eq>(it: node::client::Outcome<T>) -> impl std::cmp::Eq { it }
fn f82<T: std::fmt::Debug>(it: node::client::Outcome<T>) -> impl std::fmt::Debug { it }
use node::client::Pipeline as _;
fn f83(a0: &node::config::Cluster, a1: std::option::Option<&node::config::Secret>, a2: std::time::Duration) -> std::io::Result<node::client::Pipeline> { <node::client::Pipeline>::connect(a0, a1, a2) }
fn f84<'it>(a0: &'it mut node::client::Pipeline, a1: u64, a2: node::client::Request<'_>) { <node::client::Pipeline>::submit(a0, a1, a2) }
fn f85<'it>(a0: &'it mut node::client::Pipeline, a1: std::time::Duration) -> std::option::Option<node::client::Completion> { <node::client::Pipeline>::poll(a0, a1) }
fn f86<'it>(a0: &'it node::client::Pipeline) -> usize { <node::client::Pipeline>::in_flight(a0) }
fn f87<'it>(a0: &'it node::client::Pipeline) -> &'it node::placement::Table { <node::client::Pipeline>::table(a0) }
fn f88<'it>(a0: &'it node::client::Pipeline) -> node::client::Traffic { <node::client::Pipeline>::traffic(a0) }
fn f89(it: node::client::Pipeline) -> impl std::marker::Send + std::marker::Sync { it }
use node::client::Done as _;
fn f90(it: node::client::Done) { match it {
    node::client::Done::Found { 0: a0 } => { let _: std::sync::Arc<[u8]> = a0; }
    node::client::Done::Put => { }
    node::client::Done::Swapped { 0: a0 } => { let _: std::sync::Arc<[u8]> = a0; }
    node::client::Done::Deleted => { }
    node::client::Done::Routed { 0: a0 } => { let _: node::client::Route = a0; }
    node::client::Done::Status { 0: a0 } => { let _: std::string::String = a0; }
    node::client::Done::Index { 0: a0 } => { let _: u64 = a0; }
    node::client::Done::Page { 0: a0 } => { let _: node::client::Page = a0; }
} }
fn f91(it: node::client::Done) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use node::client::Page as _;
fn f92(a0: u64, a1: u64, a2: std::vec::Vec<u8>) -> node::client::Page { node::client::Page { index: a0, key_count: a1, pairs: a2 } }
fn f93(it: node::client::Page) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use node::client::Request as _;
fn f94<'a>(it: node::client::Request<'a>) { match it {
    node::client::Request::Get { key: a0 } => { let _: &'a [u8] = a0; }
    node::client::Request::Put { key: a0, value: a1 } => { let _: &'a [u8] = a0; let _: &'a [u8] = a1; }
    node::client::Request::Cas { key: a0, old: a1, new: a2 } => { let _: &'a [u8] = a0; let _: std::option::Option<&'a [u8]> = a1; let _: &'a [u8] = a2; }
    node::client::Request::Delete { key: a0 } => { let _: &'a [u8] = a0; }
    node::client::Request::Route { key: a0 } => { let _: &'a [u8] = a0; }
    node::client::Request::Status { node: a0 } => { let _: node::wire::NodeId = a0; }
    node::client::Request::Members { node: a0, group: a1, change: a2 } => { let _: node::wire::NodeId = a0; let _: node::wire::GroupId = a1; let _: &'a [u8] = a2; }
    node::client::Request::HandOver { node: a0, group: a1, to: a2 } => { let _: node::wire::NodeId = a0; let _: node::wire::GroupId = a1; let _: std::option::Option<node::wire::NodeId> = a2; }
    node::client::Request::Index { group: a0 } => { let _: node::wire::GroupId = a0; }
    node::client::Request::Page { group: a0, index: a1, from: a2 } => { let _: node::wire::GroupId = a0; let _: u64 = a1; let _: &'a [u8] = a2; }
} }
fn f95<'a>(it: node::client::Request<'a>) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use node::client::Route as _;
fn f96(a0: node::wire::GroupId, a1: std::option::Option<node::wire::NodeId>) -> node::client::Route { node::client::Route { group: a0, leader: a1 } }
fn f97(it: node::client::Route) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use node::client::Completion as _;
fn f98(a0: u64, a1: node::client::Outcome<node::client::Done>, a2: std::time::Duration) -> node::client::Completion { node::client::Completion { tag: a0, outcome: a1, latency: a2 } }
fn f99(it: node::client::Completion) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use node::client::Client as _;
fn f100(a0: &node::config::Cluster, a1: std::option::Option<&node::config::Secret>, a2: std::time::Duration) -> std::io::Result<node::client::Client> { <node::client::Client>::connect(a0, a1, a2) }
fn f101<'it>(a0: &'it mut node::client::Client, a1: &[u8]) -> node::client::Outcome<std::sync::Arc<[u8]>> { <node::client::Client>::get(a0, a1) }
fn f102<'it>(a0: &'it mut node::client::Client, a1: &[u8], a2: &[u8]) -> node::client::Outcome<()> { <node::client::Client>::put(a0, a1, a2) }
fn f103<'it>(a0: &'it mut node::client::Client, a1: &[u8], a2: std::option::Option<&[u8]>, a3: &[u8]) -> node::client::Outcome<std::sync::Arc<[u8]>> { <node::client::Client>::cas(a0, a1, a2, a3) }
fn f104<'it>(a0: &'it mut node::client::Client, a1: &[u8]) -> node::client::Outcome<()> { <node::client::Client>::delete(a0, a1) }
fn f105<'it>(a0: &'it mut node::client::Client, a1: node::wire::NodeId) -> node::client::Outcome<std::string::String> { <node::client::Client>::status(a0, a1) }
fn f106<'it>(a0: &'it mut node::client::Client, a1: &[u8]) -> node::client::Outcome<node::client::Route> { <node::client::Client>::route(a0, a1) }
fn f107<'it>(a0: &'it node::client::Client) -> &'it node::placement::Table { <node::client::Client>::table(a0) }
fn f108<'it>(a0: &'it mut node::client::Client, a1: node::client::Request<'_>) -> node::client::Outcome<node::client::Done> { <node::client::Client>::run(a0, a1) }
fn f109(it: node::client::Client) -> impl std::marker::Send + std::marker::Sync { it }
use node::config as _;
use node::config::Cluster as _;
use node::config::GROUPS_MAX as _;
const _: u32 = node::config::GROUPS_MAX;
use node::config::ID_MAX as _;
const _: u16 = node::config::ID_MAX;
use node::config::NODES_MAX as _;
const _: usize = node::config::NODES_MAX;
use node::config::Node as _;
fn f110(a0: node::wire::NodeId, a1: std::net::SocketAddr) -> node::config::Node { node::config::Node { id: a0, address: a1 } }
fn f111(it: node::config::Node) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use node::config::Error as _;
use node::config::CLIENT_SECRET_FILE as _;
const _: &str = node::config::CLIENT_SECRET_FILE;
use node::config::CLUSTER_FILE as _;
const _: &str = node::config::CLUSTER_FILE;
use node::config::Init as _;
fn f112(a0: u16, a1: std::path::PathBuf, a2: u32, a3: std::option::Option<u16>, a4: std::option::Option<u16>, a5: std::string::String) -> node::config::Init { node::config::Init { nodes: a0, dir: a1, group_count: a2, replication: a3, base_port: a4, name: a5 } }
fn f113(it: node::config::Init) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + clap::FromArgMatches + clap::Args { it }
use node::config::SECRET_FILE as _;
const _: &str = node::config::SECRET_FILE;
use node::config::init as _;
fn f114(a0: &node::config::Init) -> std::result::Result<std::path::PathBuf, node::config::Error> { node::config::init(a0) }
use node::config::Limits as _;
fn f115(a0: usize, a1: usize, a2: usize, a3: usize, a4: u64, a5: u64, a6: u64, a7: u64) -> node::config::Limits { node::config::Limits { datagram_bytes: a0, key_bytes: a1, value_bytes: a2, message_bytes: a3, window_bytes: a4, undecided_max: a5, snapshot_every: a6, keep: a7 } }
fn f116<'it>(a0: &'it node::config::Limits, a1: &[u8], a2: [&[u8]; 2]) -> std::option::Option<usize> { <node::config::Limits>::exceeded(a0, a1, a2) }
fn f117(it: node::config::Limits) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default { it }
fn f118<'de>(it: node::config::Limits) -> impl serde::Deserialize<'de> where node::config::Limits: std::default::Default { it }
use node::config::Timing as _;
fn f119(a0: u64, a1: u64, a2: u32) -> node::config::Timing { node::config::Timing { heartbeat_ms: a0, retransmit_ms: a1, election_ticks: a2 } }
fn f120<'it>(a0: &'it node::config::Timing) -> u64 { <node::config::Timing>::election_ms(a0) }
fn f121(it: node::config::Timing) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default { it }
fn f122<'de>(it: node::config::Timing) -> impl serde::Deserialize<'de> where node::config::Timing: std::default::Default { it }
use node::config::Secret as _;
use node::identity as _;
use node::identity::DiskId as _;
use node::identity::FORMAT as _;
const _: u32 = node::identity::FORMAT;
use node::identity::random_disk as _;
fn f123() -> std::io::Result<node::identity::DiskId> { node::identity::random_disk() }
use node::identity::Version as _;
fn f124(a0: u64) -> node::identity::Version { node::identity::Version { 0: a0 } }
fn f125(it: node::identity::Version) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug { it }
use node::identity::Known as _;
fn f126(a0: node::identity::DiskId, a1: node::identity::Version) -> node::identity::Known { node::identity::Known { disk: a0, version: a1 } }
fn f127(it: node::identity::Known) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use node::identity::Identity as _;
fn f128(a0: std::string::String, a1: node::wire::NodeId, a2: std::string::String) -> node::identity::Identity { node::identity::Identity { cluster: a0, node: a1, layout: a2 } }
fn f129(a0: &str, a1: node::wire::NodeId, a2: &str) -> node::identity::Identity { <node::identity::Identity>::new(a0, a1, a2) }
fn f130<'it>(a0: &'it node::identity::Identity) -> u32 { <node::identity::Identity>::group_count(a0) }
fn f131(it: node::identity::Identity) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::fmt::Display { it }
use node::identity::Record as _;
fn f132(a0: node::identity::Identity, a1: std::option::Option<node::wal::Position>, a2: node::identity::DiskId, a3: node::identity::Version, a4: node::identity::Version, a5: std::collections::BTreeMap<node::wire::NodeId, node::identity::Known>, a6: std::vec::Vec<(node::wire::NodeId, node::identity::Known)>, a7: bool, a8: bool) -> node::identity::Record { node::identity::Record { identity: a0, log: a1, disk: a2, version: a3, next: a4, peers: a5, joined: a6, is_admitted: a7, is_founder: a8 } }
fn f133(a0: node::identity::Identity, a1: node::identity::DiskId) -> node::identity::Record { <node::identity::Record>::joining(a0, a1) }
fn f134(a0: node::identity::Identity, a1: node::identity::DiskId) -> node::identity::Record { <node::identity::Record>::founder(a0, a1) }
fn f135<'it>(a0: &'it node::identity::Record) -> node::wire::NodeId { <node::identity::Record>::node(a0) }
fn f136<'it>(a0: &'it mut node::identity::Record, a1: node::wire::NodeId, a2: node::identity::DiskId, a3: bool) -> std::option::Option<&'it mut node::identity::Known> { <node::identity::Record>::known(a0, a1, a2, a3) }
fn f137<'it>(a0: &'it mut node::identity::Record) -> std::io::Result<()> { <node::identity::Record>::renew(a0) }
fn f138(it: node::identity::Record) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use node::identity::DataDir as _;
fn f139<S: node::storage::Storage>(a0: S, a1: &std::path::Path, a2: &node::identity::Identity) -> std::result::Result<node::identity::DataDir<S>, node::identity::Refused> { <node::identity::DataDir<S>>::open(a0, a1, a2) }
fn f140<S: node::storage::Storage>(a0: S, a1: &std::path::Path) -> std::result::Result<node::identity::DataDir<S>, node::identity::Refused> { <node::identity::DataDir<S>>::open_any(a0, a1) }
fn f141<S: node::storage::Storage>(a0: S, a1: &std::path::Path, a2: &node::identity::Identity) -> std::result::Result<node::identity::DataDir<S>, node::identity::Refused> { <node::identity::DataDir<S>>::load(a0, a1, a2) }
fn f142<'it, S: node::storage::Storage>(a0: &'it node::identity::DataDir<S>) -> bool { <node::identity::DataDir<S>>::is_new(a0) }
fn f143<'it, S: node::storage::Storage>(a0: &'it mut node::identity::DataDir<S>, a1: node::wal::Position) -> std::io::Result<()> { <node::identity::DataDir<S>>::record_start(a0, a1) }
fn f144<'it, S: node::storage::Storage>(a0: &'it node::identity::DataDir<S>) -> &'it node::identity::Record { <node::identity::DataDir<S>>::record(a0) }
fn f145<'it, S: node::storage::Storage>(a0: &'it mut node::identity::DataDir<S>, a1: node::identity::Record) -> std::io::Result<()> { <node::identity::DataDir<S>>::write(a0, a1) }
fn f146<S: node::storage::Storage>(it: node::identity::DataDir<S>) -> impl std::marker::Send { it }
fn f147<S: node::storage::Storage>(it: node::identity::DataDir<S>) -> impl std::marker::Sync where S: std::marker::Sync { it }
use node::identity::Refused as _;
fn f148(it: node::identity::Refused) { match it {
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
fn f149(it: node::identity::Refused) -> impl std::marker::Send + std::marker::Sync + std::fmt::Debug + std::fmt::Display + std::error::Error { it }
use node::identity::format as _;
fn f150<S: node::storage::Storage>(a0: &S, a1: &std::path::Path, a2: &node::identity::Record) -> std::result::Result<(), node::identity::Refused> { node::identity::format::<S>(a0, a1, a2) }
use node::identity::check_unused as _;
fn f151<S: node::storage::Storage>(a0: &S, a1: &std::path::Path) -> std::result::Result<(), node::identity::Refused> { node::identity::check_unused::<S>(a0, a1) }
use node::identity::create_dir as _;
fn f152(a0: &std::path::Path) -> std::io::Result<()> { node::identity::create_dir(a0) }
use node::placement as _;
use node::placement::SLOTS as _;
const _: u32 = node::placement::SLOTS;
use node::placement::Table as _;
use node::server as _;
use node::server::Failure as _;
fn f153(it: node::server::Failure) { match it {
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
fn f154<'it>(a0: &'it node::server::Failure) -> u8 { <node::server::Failure>::code(a0) }
fn f155<'it>(a0: &'it node::server::Failure) -> bool { <node::server::Failure>::is_damage(a0) }
fn f156<'it>(a0: &'it node::server::Failure, a1: node::wire::NodeId) -> std::string::String { <node::server::Failure>::remedy(a0, a1) }
fn f157(it: node::server::Failure) -> impl std::marker::Send + std::marker::Sync + std::fmt::Debug + std::fmt::Display + std::error::Error { it }
use node::server::format as _;
fn f158(a0: &node::cli::Member, a1: bool) -> std::result::Result<(), node::server::Failure> { node::server::format(a0, a1) }
use node::server::start_logging as _;
fn f159(a0: &node::cli::Run) -> tracing_appender::non_blocking::WorkerGuard { node::server::start_logging(a0) }
use node::server::Salvaged as _;
fn f160(a0: u64, a1: std::vec::Vec<u32>) -> node::server::Salvaged { node::server::Salvaged { key_count: a0, lost_groups: a1 } }
fn f161(it: node::server::Salvaged) -> impl std::marker::Send + std::marker::Sync + std::fmt::Debug { it }
use node::server::salvage as _;
fn f162(a0: &node::cli::Salvage, a1: impl std::ops::FnOnce(&str, &str) -> bool) -> std::result::Result<std::option::Option<node::server::Salvaged>, node::server::Failure> { node::server::salvage(a0, a1) }
use node::server::Server as _;
fn f163(a0: &node::cli::Member, a1: &node::cli::Run) -> std::result::Result<node::server::Server, node::server::Failure> { <node::server::Server>::open(a0, a1) }
fn f164(a0: node::server::Server) -> std::result::Result<(), node::server::Failure> { <node::server::Server>::run(a0) }
fn f165(it: node::server::Server) -> impl std::marker::Send { it }
use node::snapshot as _;
use node::snapshot::VERSION as _;
const _: u16 = node::snapshot::VERSION;
use node::snapshot::Images as _;
fn f166<S: node::storage::Storage>(it: &node::snapshot::Images<S>) { let _: &std::sync::Arc<std::sync::atomic::AtomicBool> = &it.is_urgent; }
fn f167<S: node::storage::Storage>(a0: S, a1: &std::path::Path) -> node::snapshot::Images<S> { <node::snapshot::Images<S>>::new(a0, a1) }
fn f168<'it, S: node::storage::Storage>(a0: &'it node::snapshot::Images<S>, a1: node::wire::GroupId, a2: node::protocol::Index, a3: impl std::ops::FnOnce(&mut dyn std::ops::FnMut(&[u8]))) -> std::io::Result<node::protocol::Image> { <node::snapshot::Images<S>>::save(a0, a1, a2, a3) }
fn f169<'it, S: node::storage::Storage, T>(a0: &'it node::snapshot::Images<S>, a1: node::wire::GroupId, a2: node::protocol::Index, a3: impl std::ops::FnOnce(&mut dyn std::ops::FnMut(&[u8])), a4: impl std::ops::FnOnce(&node::protocol::Image) -> std::result::Result<T, node::wire::Malformed>) -> std::io::Result<std::result::Result<(node::protocol::Image, T), node::wire::Malformed>> { <node::snapshot::Images<S>>::save_if_read::<T>(a0, a1, a2, a3, a4) }
fn f170<'it, S: node::storage::Storage>(a0: &'it node::snapshot::Images<S>, a1: node::wire::GroupId, a2: node::protocol::Index) -> std::result::Result<node::protocol::Image, node::snapshot::Unusable> { <node::snapshot::Images<S>>::load(a0, a1, a2) }
fn f171<'it, S: node::storage::Storage>(a0: &'it node::snapshot::Images<S>, a1: node::wire::GroupId, a2: node::protocol::Index) -> std::io::Result<()> { <node::snapshot::Images<S>>::retire(a0, a1, a2) }
fn f172<S: node::storage::Storage>(it: node::snapshot::Images<S>) -> impl std::marker::Send { it }
fn f173<S: node::storage::Storage>(it: node::snapshot::Images<S>) -> impl std::marker::Sync where S: std::marker::Sync { it }
fn f174<S: std::clone::Clone + node::storage::Storage>(it: node::snapshot::Images<S>) -> impl std::clone::Clone { it }
use node::snapshot::Unusable as _;
fn f175(it: node::snapshot::Unusable) { match it {
    node::snapshot::Unusable::Machine { 0: a0 } => { let _: std::io::Error = a0; }
    node::snapshot::Unusable::Version { 0: a0, 1: a1 } => { let _: std::path::PathBuf = a0; let _: u16 = a1; }
    node::snapshot::Unusable::Damaged { 0: a0 } => { let _: std::path::PathBuf = a0; }
} }
fn f176(it: node::snapshot::Unusable) -> impl std::marker::Send + std::marker::Sync + std::fmt::Debug + std::fmt::Display + std::error::Error { it }
use node::snapshot::name as _;
fn f177(a0: node::wire::GroupId, a1: node::protocol::Index) -> std::string::String { node::snapshot::name(a0, a1) }
use node::storage as _;
use node::storage::Storage as _;
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct T178;
impl node::storage::Storage for T178 {
    type File = Any;
    fn list(self: &T178, _: &std::path::Path) -> std::io::Result<std::vec::Vec<std::string::String>> { panic!() }
    fn read_cached(self: &T178, _: &std::path::Path) -> std::io::Result<std::vec::Vec<u8>> { panic!() }
    fn drop_cache(self: &T178, _: &mut <T178 as node::storage::Storage>::File) -> std::io::Result<()> { panic!() }
    fn image(self: &T178, _: &std::path::Path, _: std::ops::Range<usize>, _: std::vec::Vec<u32>) -> std::io::Result<std::sync::Arc<dyn node::protocol::ImageBytes>> { panic!() }
    fn create(self: &T178, _: &std::path::Path) -> std::io::Result<<T178 as node::storage::Storage>::File> { panic!() }
    fn open(self: &T178, _: &std::path::Path) -> std::io::Result<<T178 as node::storage::Storage>::File> { panic!() }
    fn write_at(self: &T178, _: &mut <T178 as node::storage::Storage>::File, _: &[u8], _: u64) -> std::io::Result<()> { panic!() }
    fn set_len(self: &T178, _: &mut <T178 as node::storage::Storage>::File, _: u64) -> std::io::Result<()> { panic!() }
    fn sync(self: &T178, _: &mut <T178 as node::storage::Storage>::File) -> std::io::Result<()> { panic!() }
    fn rename(self: &T178, _: &std::path::Path, _: &std::path::Path) -> std::io::Result<()> { panic!() }
    fn remove(self: &T178, _: &std::path::Path) -> std::io::Result<()> { panic!() }
    fn sync_dir(self: &T178, _: &std::path::Path) -> std::io::Result<()> { panic!() }
}
fn f179<'it>(a0: &'it T178, a1: &std::path::Path) -> std::io::Result<std::vec::Vec<std::string::String>> { <T178 as node::storage::Storage>::list(a0, a1) }
fn f180<'it>(a0: &'it T178, a1: &std::path::Path) -> std::io::Result<std::vec::Vec<u8>> { <T178 as node::storage::Storage>::read_cached(a0, a1) }
fn f181<'it>(a0: &'it T178, a1: &mut <T178 as node::storage::Storage>::File) -> std::io::Result<()> { <T178 as node::storage::Storage>::drop_cache(a0, a1) }
fn f182<'it>(a0: &'it T178, a1: &std::path::Path, a2: std::ops::Range<usize>, a3: std::vec::Vec<u32>) -> std::io::Result<std::sync::Arc<dyn node::protocol::ImageBytes>> { <T178 as node::storage::Storage>::image(a0, a1, a2, a3) }
fn f183<'it>(a0: &'it T178, a1: &std::path::Path) -> std::io::Result<<T178 as node::storage::Storage>::File> { <T178 as node::storage::Storage>::create(a0, a1) }
fn f184<'it>(a0: &'it T178, a1: &std::path::Path) -> std::io::Result<<T178 as node::storage::Storage>::File> { <T178 as node::storage::Storage>::open(a0, a1) }
fn f185<'it>(a0: &'it T178, a1: &mut <T178 as node::storage::Storage>::File, a2: &[u8], a3: u64) -> std::io::Result<()> { <T178 as node::storage::Storage>::write_at(a0, a1, a2, a3) }
fn f186<'it>(a0: &'it T178, a1: &mut <T178 as node::storage::Storage>::File, a2: u64) -> std::io::Result<()> { <T178 as node::storage::Storage>::set_len(a0, a1, a2) }
fn f187<'it>(a0: &'it T178, a1: &mut <T178 as node::storage::Storage>::File) -> std::io::Result<()> { <T178 as node::storage::Storage>::sync(a0, a1) }
fn f188<'it>(a0: &'it T178, a1: &std::path::Path, a2: &std::path::Path) -> std::io::Result<()> { <T178 as node::storage::Storage>::rename(a0, a1, a2) }
fn f189<'it>(a0: &'it T178, a1: &std::path::Path) -> std::io::Result<()> { <T178 as node::storage::Storage>::remove(a0, a1) }
fn f190<'it>(a0: &'it T178, a1: &std::path::Path) -> std::io::Result<()> { <T178 as node::storage::Storage>::sync_dir(a0, a1) }
use node::storage::read as _;
fn f191<S: node::storage::Storage>(a0: &S, a1: &std::path::Path) -> std::io::Result<std::vec::Vec<u8>> { node::storage::read::<S>(a0, a1) }
use node::storage::BLOCK_BYTES as _;
const _: usize = node::storage::BLOCK_BYTES;
use node::storage::UNFINISHED as _;
const _: &str = node::storage::UNFINISHED;
use node::storage::remove_unfinished as _;
fn f192<S: node::storage::Storage>(a0: &S, a1: &std::path::Path) -> std::io::Result<()> { node::storage::remove_unfinished::<S>(a0, a1) }
use node::storage::NewFile as _;
fn f193<S: node::storage::Storage>(a0: &S, a1: &std::path::Path, a2: &str) -> std::io::Result<node::storage::NewFile<S>> { <node::storage::NewFile<S>>::create(a0, a1, a2) }
fn f194<'it, S: node::storage::Storage>(a0: &'it mut node::storage::NewFile<S>, a1: &[u8]) -> std::io::Result<std::time::Duration> { <node::storage::NewFile<S>>::write(a0, a1) }
fn f195<'it, S: node::storage::Storage>(a0: &'it mut node::storage::NewFile<S>) -> std::io::Result<std::path::PathBuf> { <node::storage::NewFile<S>>::sync(a0) }
fn f196<'it, S: node::storage::Storage>(a0: &'it mut node::storage::NewFile<S>) { <node::storage::NewFile<S>>::discard(a0) }
fn f197<'it, S: node::storage::Storage>(a0: &'it mut node::storage::NewFile<S>) -> std::io::Result<()> { <node::storage::NewFile<S>>::finish(a0) }
fn f198<S: node::storage::Storage>(it: node::storage::NewFile<S>) -> impl std::marker::Send { it }
fn f199<S: node::storage::Storage>(it: node::storage::NewFile<S>) -> impl std::marker::Sync where S: std::marker::Sync, <S as node::storage::Storage>::File: std::marker::Sync { it }
use node::storage::put as _;
fn f200<S: node::storage::Storage>(a0: &S, a1: &std::path::Path, a2: &str, a3: &[u8]) -> std::io::Result<()> { node::storage::put::<S>(a0, a1, a2, a3) }
use node::storage::Disk as _;
fn f201() -> node::storage::Disk { node::storage::Disk }
fn f202(it: node::storage::Disk) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::fmt::Debug + std::default::Default + node::storage::Storage { it }
use node::storage::DiskFile as _;
fn f203(it: node::storage::DiskFile) -> impl std::marker::Send + std::marker::Sync + std::fmt::Debug { it }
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
fn f204(a0: node::wire::NodeId, a1: u64, a2: u64, a3: u64, a4: u64) -> node::wal::format::Header { node::wal::format::Header { node: a0, number: a1, oldest: a2, previous_bytes: a3, salt: a4 } }
fn f205<'it>(a0: &'it node::wal::format::Header) -> [u8; 48] { <node::wal::format::Header>::encode(a0) }
fn f206(a0: &[u8]) -> std::result::Result<node::wal::format::Header, node::wal::format::BadHeader> { <node::wal::format::Header>::decode(a0) }
fn f207(it: node::wal::format::Header) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use node::wal::format::Item as _;
fn f208(it: node::wal::format::Item) { match it {
    node::wal::format::Item::Record { 0: a0, 1: a1 } => { let _: node::wire::GroupId = a0; let _: node::protocol::Record = a1; }
    node::wal::format::Item::Checkpoint { 0: a0 } => { let _: node::protocol::Summary = a0; }
    node::wal::format::Item::Copy { 0: a0, 1: a1, 2: a2 } => { let _: node::wire::GroupId = a0; let _: node::protocol::Index = a1; let _: node::protocol::Entries = a2; }
    node::wal::format::Item::Mark { salt: a0, synced: a1 } => { let _: u64 = a0; let _: u64 = a1; }
} }
fn f209(it: node::wal::format::Item) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::fmt::Debug { it }
use node::wal::format::Bad as _;
fn f210(it: node::wal::format::Bad) { match it {
    node::wal::format::Bad::Checksum => { }
    node::wal::format::Bad::Content => { }
} }
fn f211(it: node::wal::format::Bad) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use node::wal::format::BadHeader as _;
fn f212(it: node::wal::format::BadHeader) { match it {
    node::wal::format::BadHeader::Damaged => { }
    node::wal::format::BadHeader::Version { 0: a0 } => { let _: u16 = a0; }
} }
fn f213(it: node::wal::format::BadHeader) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use node::wal::format::put as _;
fn f214(a0: node::wire::GroupId, a1: &node::protocol::Record, a2: &mut std::vec::Vec<u8>) { node::wal::format::put(a0, a1, a2) }
use node::wal::format::put_checkpoint as _;
fn f215(a0: &node::protocol::Summary, a1: &mut std::vec::Vec<u8>) { node::wal::format::put_checkpoint(a0, a1) }
use node::wal::format::put_copy as _;
fn f216(a0: node::wire::GroupId, a1: node::protocol::Index, a2: &node::protocol::Entries, a3: &mut std::vec::Vec<u8>) { node::wal::format::put_copy(a0, a1, a2, a3) }
use node::wal::format::put_mark as _;
fn f217(a0: u64, a1: u64, a2: &mut std::vec::Vec<u8>) { node::wal::format::put_mark(a0, a1, a2) }
use node::wal::format::take as _;
fn f218(a0: &[u8]) -> std::result::Result<(node::wal::format::Item, usize), node::wal::format::Bad> { node::wal::format::take(a0) }
use node::wal::format::furthest_mark as _;
fn f219(a0: u64, a1: &[u8]) -> std::option::Option<u64> { node::wal::format::furthest_mark(a0, a1) }
use node::wal::Options as _;
fn f220(a0: node::wire::NodeId, a1: node::wal::SyncMode, a2: u64, a3: std::option::Option<node::wal::Position>) -> node::wal::Options { node::wal::Options { node: a0, sync: a1, segment_bytes: a2, durable: a3 } }
fn f221(a0: node::wire::NodeId, a1: std::option::Option<node::wal::Position>) -> node::wal::Options { <node::wal::Options>::new(a0, a1) }
fn f222(it: node::wal::Options) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use node::wal::Position as _;
fn f223(a0: u64, a1: u64) -> node::wal::Position { node::wal::Position { segment: a0, offset: a1 } }
fn f224(it: node::wal::Position) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug { it }
use node::wal::SyncMode as _;
fn f225(it: node::wal::SyncMode) { match it {
    node::wal::SyncMode::Always => { }
    node::wal::SyncMode::Os => { }
} }
fn f226(it: node::wal::SyncMode) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + clap::ValueEnum { it }
use node::wal::Damage as _;
fn f227(it: node::wal::Damage) { match it {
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
fn f228(it: node::wal::Damage) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::fmt::Display { it }
use node::wal::Refused as _;
fn f229(it: node::wal::Refused) { match it {
    node::wal::Refused::Machine { 0: a0 } => { let _: std::io::Error = a0; }
    node::wal::Refused::Missing { file: a0 } => { let _: std::path::PathBuf = a0; }
    node::wal::Refused::Version { file: a0, found: a1 } => { let _: std::path::PathBuf = a0; let _: u16 = a1; }
    node::wal::Refused::Foreign { file: a0, found: a1, expected: a2 } => { let _: std::path::PathBuf = a0; let _: node::wire::NodeId = a1; let _: node::wire::NodeId = a2; }
    node::wal::Refused::Damaged { file: a0, offset: a1, damage: a2 } => { let _: std::path::PathBuf = a0; let _: u64 = a1; let _: node::wal::Damage = a2; }
} }
fn f230(it: node::wal::Refused) -> impl std::marker::Send + std::marker::Sync + std::fmt::Debug + std::fmt::Display + std::error::Error { it }
use node::wal::SyncTimes as _;
fn f231(a0: u64, a1: u64, a2: u64, a3: u64) -> node::wal::SyncTimes { node::wal::SyncTimes { count: a0, p50_us: a1, p99_us: a2, max_us: a3 } }
fn f232(it: node::wal::SyncTimes) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default { it }
use node::wal::Waker as _;
fn f233(it: node::wal::Waker) -> std::boxed::Box<dyn std::ops::Fn() + std::marker::Send> { it }
use node::wal::Opened as _;
fn f234<S: node::storage::Storage>(a0: node::wal::Wal<S>, a1: std::collections::BTreeMap<node::wire::GroupId, node::protocol::Durable>, a2: u64) -> node::wal::Opened<S> { node::wal::Opened { wal: a0, groups: a1, torn_bytes: a2 } }
fn f235<S: node::storage::Storage>(it: node::wal::Opened<S>) -> impl std::marker::Send { it }
fn f236<S: node::storage::Storage>(it: node::wal::Opened<S>) -> impl std::marker::Sync where S: std::marker::Sync, <S as node::storage::Storage>::File: std::marker::Sync { it }
use node::wal::Size as _;
fn f237(a0: u64, a1: u64) -> node::wal::Size { node::wal::Size { segments: a0, size_bytes: a1 } }
fn f238(it: node::wal::Size) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use node::wal::WriteNumber as _;
fn f239(a0: u64) -> node::wal::WriteNumber { node::wal::WriteNumber { 0: a0 } }
fn f240(it: node::wal::WriteNumber) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug + std::default::Default { it }
use node::wal::Wal as _;
fn f241<S: node::storage::Storage>(a0: S, a1: &std::path::Path, a2: node::wal::Options) -> std::result::Result<node::wal::Opened<S>, node::wal::Refused> { <node::wal::Wal<S>>::open(a0, a1, a2) }
fn f242<S: node::storage::Storage>(a0: node::wal::Wal<S>, a1: node::wal::Waker) -> std::io::Result<node::wal::Wal<S>> { <node::wal::Wal<S>>::into_background(a0, a1) }
fn f243<'it, S: node::storage::Storage>(a0: &'it mut node::wal::Wal<S>, a1: node::wire::GroupId, a2: &[node::protocol::Record]) { <node::wal::Wal<S>>::append(a0, a1, a2) }
fn f244<'it, S: node::storage::Storage>(a0: &'it mut node::wal::Wal<S>) -> std::io::Result<node::wal::WriteNumber> { <node::wal::Wal<S>>::write(a0) }
fn f245<'it, S: node::storage::Storage>(a0: &'it mut node::wal::Wal<S>) -> std::io::Result<node::wal::WriteNumber> { <node::wal::Wal<S>>::durable(a0) }
fn f246<'it, S: node::storage::Storage>(a0: &'it mut node::wal::Wal<S>) -> std::io::Result<std::option::Option<(node::wire::GroupId, node::protocol::Index)>> { <node::wal::Wal<S>>::snapshot_named(a0) }
fn f247<'it, S: node::storage::Storage>(a0: &'it mut node::wal::Wal<S>) -> std::io::Result<std::option::Option<std::path::PathBuf>> { <node::wal::Wal<S>>::superseded(a0) }
fn f248<'it, S: node::storage::Storage>(a0: &'it node::wal::Wal<S>) -> node::wal::Position { <node::wal::Wal<S>>::synced(a0) }
fn f249<'it, S: node::storage::Storage>(a0: &'it node::wal::Wal<S>) -> node::wal::Size { <node::wal::Wal<S>>::size(a0) }
fn f250<'it, S: node::storage::Storage>(a0: &'it node::wal::Wal<S>) -> std::option::Option<node::wal::SyncTimes> { <node::wal::Wal<S>>::sync_times(a0) }
fn f251<S: node::storage::Storage>(a0: node::wal::Wal<S>) -> std::io::Result<node::wal::Position> { <node::wal::Wal<S>>::close(a0) }
fn f252<S: node::storage::Storage>(it: node::wal::Wal<S>) -> impl std::marker::Send { it }
fn f253<S: node::storage::Storage>(it: node::wal::Wal<S>) -> impl std::marker::Sync where S: std::marker::Sync, <S as node::storage::Storage>::File: std::marker::Sync { it }
use node::wire as _;
use node::wire::Command as _;
use node::wire::Operation as _;
use node::wire::Reply as _;
use node::wire::SessionId as _;
use node::wire::Envelope as _;
use node::wire::GroupId as _;
use node::wire::Malformed as _;
use node::wire::NodeId as _;
use node::wire::Request as _;
fn f254<'a>(a0: u64, a1: u64, a2: node::wire::GroupId, a3: node::wire::RequestBody<'a>) -> node::wire::Request<'a> { node::wire::Request { client: a0, number: a1, group: a2, body: a3 } }
fn f255<'a>(it: node::wire::Request<'a>) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use node::wire::RequestBody as _;
fn f256<'a>(it: node::wire::RequestBody<'a>) { match it {
    node::wire::RequestBody::Write { 0: a0 } => { let _: &'a [u8] = a0; }
    node::wire::RequestBody::Read { 0: a0 } => { let _: &'a [u8] = a0; }
    node::wire::RequestBody::Status => { }
    node::wire::RequestBody::Route { 0: a0 } => { let _: &'a [u8] = a0; }
    node::wire::RequestBody::Members { 0: a0 } => { let _: &'a [u8] = a0; }
    node::wire::RequestBody::HandOver { 0: a0 } => { let _: std::option::Option<node::wire::NodeId> = a0; }
    node::wire::RequestBody::Page { index: a0, from: a1 } => { let _: u64 = a0; let _: &'a [u8] = a1; }
} }
fn f257<'a>(it: node::wire::RequestBody<'a>) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use node::wire::Response as _;
fn f258(a0: u64, a1: u64, a2: node::wire::GroupId, a3: node::wire::ResponseBody) -> node::wire::Response { node::wire::Response { client: a0, number: a1, group: a2, body: a3 } }
fn f259(it: node::wire::Response) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use node::wire::ResponseBody as _;
fn f260(it: node::wire::ResponseBody) { match it {
    node::wire::ResponseBody::Reply { 0: a0 } => { let _: node::wire::Reply = a0; }
    node::wire::ResponseBody::Redirect { 0: a0 } => { let _: std::option::Option<node::wire::NodeId> = a0; }
    node::wire::ResponseBody::Joined { leader: a0, nodes: a1 } => { let _: std::option::Option<node::wire::NodeId> = a0; let _: std::vec::Vec<(node::wire::NodeId, std::net::SocketAddr)> = a1; }
    node::wire::ResponseBody::WrongGroup { table_version: a0 } => { let _: u64 = a0; }
    node::wire::ResponseBody::Busy => { }
    node::wire::ResponseBody::TooLarge { size_bytes_max: a0 } => { let _: u32 = a0; }
    node::wire::ResponseBody::Status { 0: a0 } => { let _: std::sync::Arc<str> = a0; }
} }
fn f261<'it>(a0: &'it node::wire::ResponseBody) -> usize { <node::wire::ResponseBody>::payload_bytes(a0) }
fn f262(it: node::wire::ResponseBody) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use node::wire::Dropped as _;
fn f263(it: node::wire::Dropped) { match it {
    node::wire::Dropped::Version => { }
    node::wire::Dropped::Cluster => { }
    node::wire::Dropped::Destination => { }
    node::wire::Dropped::Source => { }
    node::wire::Dropped::Tag => { }
    node::wire::Dropped::Malformed => { }
    node::wire::Dropped::Replayed => { }
    node::wire::Dropped::TooLarge => { }
    node::wire::Dropped::Unverified => { }
} }
fn f264() { let _: [node::wire::Dropped; 9] = <node::wire::Dropped>::ALL; }
fn f265(a0: node::wire::Dropped) -> &'static str { <node::wire::Dropped>::name(a0) }
fn f266(it: node::wire::Dropped) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug + std::convert::From<node::wire::Malformed> { it }
use node::wire::Drops as _;
fn f267<'it>(a0: &'it mut node::wire::Drops, a1: node::wire::Dropped) { <node::wire::Drops>::count(a0, a1) }
fn f268<'it>(a0: &'it node::wire::Drops, a1: node::wire::Dropped) -> u64 { <node::wire::Drops>::of(a0, a1) }
fn f269<'it>(a0: &'it node::wire::Drops) -> impl std::iter::Iterator<Item = (node::wire::Dropped, u64)> + '_ { <node::wire::Drops>::iter(a0) }
fn f270(it: node::wire::Drops) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug + std::default::Default { it }
use node::wire::Frame as _;
fn f271<'it, 'a>(a0: &'it node::wire::Frame<'a>) -> std::result::Result<node::wire::Request<'a>, node::wire::Malformed> { <node::wire::Frame<'a>>::request(a0) }
fn f272<'it, 'a>(a0: &'it node::wire::Frame<'a>) -> std::result::Result<node::wire::Response, node::wire::Malformed> { <node::wire::Frame<'a>>::response(a0) }
fn f273<'it>(a0: &'it node::wire::Frame<'_>, a1: &node::wire::Packet<'_>) -> std::result::Result<node::wire::Envelope, node::wire::Malformed> { <node::wire::Frame<'_>>::envelope(a0, a1) }
fn f274<'a>(it: node::wire::Frame<'a>) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use node::wire::Token as _;
fn f275() { let _: node::wire::Token = <node::wire::Token>::NONE; }
fn f276(it: node::wire::Token) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug + std::default::Default { it }
use node::wire::Inbox as _;
fn f277<'it>(a0: &'it mut node::wire::Inbox, a1: &node::wire::Packet<'_>, a2: &mut node::wire::Drops, a3: impl std::ops::FnMut(node::wire::Frame<'_>)) { <node::wire::Inbox>::receive(a0, a1, a2, a3) }
fn f278<'it>(a0: &'it mut node::wire::Inbox, a1: &mut node::wire::Packer) { <node::wire::Inbox>::repair(a0, a1) }
fn f279(it: node::wire::Inbox) -> impl std::marker::Send + std::marker::Sync + std::default::Default { it }
use node::wire::Introduction as _;
fn f280(a0: std::option::Option<node::identity::Known>, a1: node::identity::Version, a2: node::identity::Version, a3: bool, a4: bool, a5: bool, a6: bool, a7: std::option::Option<node::wire::Relay>) -> node::wire::Introduction { node::wire::Introduction { recorded: a0, version: a1, next: a2, wants_reply: a3, is_known: a4, takes_part: a5, is_founder: a6, relay: a7 } }
fn f281(a0: node::wire::Introduction, a1: &node::wire::Keys, a2: node::wire::NodeId, a3: u64, a4: &mut std::vec::Vec<u8>) { <node::wire::Introduction>::encode(a0, a1, a2, a3, a4) }
fn f282(a0: &node::wire::Packet<'_>) -> std::result::Result<node::wire::Introduction, node::wire::Malformed> { <node::wire::Introduction>::decode(a0) }
fn f283(it: node::wire::Introduction) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use node::wire::Relay as _;
fn f284(it: node::wire::Relay) { match it {
    node::wire::Relay::To { 0: a0 } => { let _: node::wire::NodeId = a0; }
    node::wire::Relay::From { 0: a0, 1: a1 } => { let _: node::wire::NodeId = a0; let _: node::identity::DiskId = a1; }
} }
fn f285(it: node::wire::Relay) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use node::wire::Keys as _;
fn f286(a0: &[u8], a1: u64, a2: node::wire::NodeId, a3: impl std::iter::IntoIterator<Item = node::wire::NodeId>) -> node::wire::Keys { <node::wire::Keys>::new(a0, a1, a2, a3) }
fn f287<'it>(a0: &'it mut node::wire::Keys, a1: node::wire::NodeId) { <node::wire::Keys>::add(a0, a1) }
fn f288(it: node::wire::Keys) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone { it }
use node::wire::client_secret as _;
fn f289(a0: &[u8]) -> std::vec::Vec<u8> { node::wire::client_secret(a0) }
use node::wire::Packer as _;
fn f290(a0: &node::wire::Keys, a1: node::wire::NodeId, a2: u64, a3: u64, a4: usize) -> node::wire::Packer { <node::wire::Packer>::new(a0, a1, a2, a3, a4) }
fn f291<'it>(a0: &'it mut node::wire::Packer, a1: node::wire::Token) { <node::wire::Packer>::present(a0, a1) }
fn f292<'it>(a0: &'it mut node::wire::Packer, a1: &node::wire::Envelope) -> std::result::Result<(), node::wire::TooLarge> { <node::wire::Packer>::message(a0, a1) }
fn f293<'it>(a0: &'it mut node::wire::Packer, a1: &node::wire::Request<'_>) -> std::result::Result<(), node::wire::TooLarge> { <node::wire::Packer>::request(a0, a1) }
fn f294<'it>(a0: &'it mut node::wire::Packer, a1: &node::wire::Response) -> std::result::Result<(), node::wire::TooLarge> { <node::wire::Packer>::response(a0, a1) }
fn f295<'it>(a0: &'it mut node::wire::Packer) { <node::wire::Packer>::release(a0) }
fn f296<'it>(a0: &'it node::wire::Packer) -> u64 { <node::wire::Packer>::next_number(a0) }
fn f297<'it>(a0: &'it node::wire::Packer) -> bool { <node::wire::Packer>::is_empty(a0) }
fn f298<'it>(a0: &'it mut node::wire::Packer, a1: usize) -> impl std::iter::Iterator<Item = node::wire::Run<'it>> { <node::wire::Packer>::seal(a0, a1) }
fn f299(it: node::wire::Packer) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone { it }
use node::wire::Run as _;
fn f300<'a>(a0: &'a [u8], a1: usize) -> node::wire::Run<'a> { node::wire::Run { contents: a0, datagram_bytes: a1 } }
fn f301<'it, 'a>(a0: &'it node::wire::Run<'a>) -> impl std::iter::Iterator<Item = &'a [u8]> + use<'a> { <node::wire::Run<'a>>::datagrams(a0) }
fn f302<'a>(it: node::wire::Run<'a>) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use node::wire::TooLarge as _;
fn f303(a0: usize) -> node::wire::TooLarge { node::wire::TooLarge { size_bytes: a0 } }
fn f304(it: node::wire::TooLarge) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug + std::fmt::Display + std::error::Error { it }
use node::wire::Packet as _;
fn f305<'a>(it: &node::wire::Packet<'a>) { let _: &node::wire::PacketKind = &it.kind; }
fn f306<'a>(it: &node::wire::Packet<'a>) { let _: &node::wire::NodeId = &it.source; }
fn f307<'a>(it: &node::wire::Packet<'a>) { let _: &node::wire::NodeId = &it.destination; }
fn f308<'a>(it: &node::wire::Packet<'a>) { let _: &u64 = &it.boot; }
fn f309<'a>(it: &node::wire::Packet<'a>) { let _: &u64 = &it.number; }
fn f310<'a>(it: &node::wire::Packet<'a>) { let _: &std::option::Option<node::wire::Token> = &it.token; }
fn f311<'a>(a0: &'a [u8], a1: &node::wire::Keys) -> std::result::Result<node::wire::Packet<'a>, node::wire::Dropped> { <node::wire::Packet<'a>>::open(a0, a1) }
fn f312<'a>(a0: &[u8], a1: &node::wire::Keys) -> std::option::Option<node::wire::NodeId> { <node::wire::Packet<'a>>::unknown_source(a0, a1) }
fn f313<'it, 'a>(a0: &'it node::wire::Packet<'a>) -> impl std::iter::Iterator<Item = node::wire::Frame<'a>> + use<'a> { <node::wire::Packet<'a>>::frames(a0) }
fn f314<'a>(it: node::wire::Packet<'a>) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use node::wire::PacketKind as _;
fn f315(it: node::wire::PacketKind) { match it {
    node::wire::PacketKind::Node => { }
    node::wire::PacketKind::Request => { }
    node::wire::PacketKind::Response => { }
    node::wire::PacketKind::Challenge => { }
    node::wire::PacketKind::Introduction => { }
} }
fn f316(it: node::wire::PacketKind) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use node::wire::Reassembly as _;
fn f317(a0: usize, a1: usize) -> node::wire::Reassembly { <node::wire::Reassembly>::new(a0, a1) }
fn f318<'it>(a0: &'it node::wire::Reassembly) -> usize { <node::wire::Reassembly>::size_bytes(a0) }
fn f319<'it>(a0: &'it mut node::wire::Reassembly) { <node::wire::Reassembly>::release(a0) }
fn f320<'a>(a0: &'a mut node::wire::Reassembly, a1: u64, a2: node::wire::Frame<'a>) -> std::result::Result<std::option::Option<node::wire::Frame<'a>>, node::wire::Dropped> { <node::wire::Reassembly>::whole(a0, a1, a2) }
fn f321(it: node::wire::Reassembly) -> impl std::marker::Send + std::marker::Sync + std::default::Default { it }
use node::wire::Tokens as _;
fn f322() { let _: u64 = <node::wire::Tokens>::LIFETIME_US; }
fn f323(a0: [u8; 32]) -> node::wire::Tokens { <node::wire::Tokens>::new(a0) }
fn f324<'it>(a0: &'it node::wire::Tokens, a1: std::net::SocketAddr, a2: u64) -> node::wire::Token { <node::wire::Tokens>::token(a0, a1, a2) }
fn f325<'it>(a0: &'it node::wire::Tokens, a1: &node::wire::Packet<'_>, a2: std::net::SocketAddr, a3: u64) -> std::result::Result<u64, node::wire::Dropped> { <node::wire::Tokens>::verify(a0, a1, a2, a3) }
fn f326(it: node::wire::Tokens) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone { it }
use node::wire::challenge as _;
fn f327(a0: &node::wire::Keys, a1: u64, a2: node::wire::Token, a3: u64, a4: &mut std::vec::Vec<u8>) { node::wire::challenge(a0, a1, a2, a3, a4) }
use node::wire::Vote as _;
fn f328(it: node::wire::Vote) { match it {
    node::wire::Vote::Promise { 0: a0, 1: a1 } => { let _: node::wire::GroupId = a0; let _: u64 = a1; }
    node::wire::Vote::Accepted { 0: a0, 1: a1 } => { let _: node::wire::GroupId = a0; let _: u64 = a1; }
} }
fn f329(it: node::wire::Vote) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use node::wire::votes as _;
fn f330(a0: &[u8]) -> impl std::iter::Iterator<Item = node::wire::Vote> { node::wire::votes(a0) }
use node::wire::Window as _;
fn f331() { let _: u64 = <node::wire::Window>::WIDTH; }
fn f332<'it>(a0: &'it node::wire::Window) -> u64 { <node::wire::Window>::boot(a0) }
fn f333<'it>(a0: &'it mut node::wire::Window, a1: u64, a2: u64) -> bool { <node::wire::Window>::admit(a0, a1, a2) }
fn f334(it: node::wire::Window) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default { it }
use node::wire::CLIENT as _;
const _: node::wire::NodeId = node::wire::CLIENT;
use node::wire::DATAGRAM_BYTES as _;
const _: usize = node::wire::DATAGRAM_BYTES;
use node::wire::DATAGRAM_BYTES_MIN as _;
const _: usize = node::wire::DATAGRAM_BYTES_MIN;
use node::wire::DATAGRAM_BYTES_MAX as _;
const _: usize = node::wire::DATAGRAM_BYTES_MAX;
use node::wire::PAIR_BYTES_MAX as _;
const _: usize = node::wire::PAIR_BYTES_MAX;
use node::wire::MESSAGE_BYTES_MAX as _;
const _: usize = node::wire::MESSAGE_BYTES_MAX;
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
