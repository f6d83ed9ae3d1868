//! Uses every public item of 2fa2947. If this does not compile, a program of a user
//! does not either: change the library, never this file. Written by scripts/pin-api.py.
#![allow(unused, deprecated, mismatched_lifetime_syntaxes, clippy::all)]
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct Any;
use quorate_client::client as _;
use quorate_client::client::Cluster as _;
fn f1(a0: std::path::PathBuf, a1: std::string::String, a2: std::option::Option<std::path::PathBuf>, a3: u32, a4: usize, a5: std::vec::Vec<quorate_client::config::Node>, a6: std::vec::Vec<quorate_client::config::Node>, a7: quorate_client::config::Timing, a8: quorate_client::config::Limits) -> quorate_client::client::Cluster { quorate_client::client::Cluster { file: a0, name: a1, secret_file: a2, group_count: a3, replication: a4, nodes: a5, joined: a6, timing: a7, limits: a8 } }
fn f2<'it>(a0: &'it quorate_client::config::Cluster) -> impl std::iter::Iterator<Item = &'it quorate_client::config::Node> + std::clone::Clone { <quorate_client::config::Cluster>::all_nodes(a0) }
fn f3<'it>(a0: &'it quorate_client::config::Cluster, a1: quorate_client::wire::NodeId) -> bool { <quorate_client::config::Cluster>::is_founder(a0, a1) }
fn f4<'it>(a0: &'it mut quorate_client::config::Cluster, a1: quorate_client::wire::NodeId, a2: std::net::SocketAddr) { <quorate_client::config::Cluster>::place(a0, a1, a2) }
fn f5<'it>(a0: &'it quorate_client::config::Cluster, a1: quorate_client::wire::NodeId) -> std::result::Result<&'it quorate_client::config::Node, quorate_client::config::Error> { <quorate_client::config::Cluster>::node(a0, a1) }
fn f6<'it>(a0: &'it quorate_client::config::Cluster) -> std::string::String { <quorate_client::config::Cluster>::layout(a0) }
fn f7<'it>(a0: &'it quorate_client::config::Cluster) -> u64 { <quorate_client::config::Cluster>::tag(a0) }
fn f8(a0: &std::path::Path, a1: &[u8]) -> std::result::Result<quorate_client::config::Cluster, quorate_client::config::Error> { <quorate_client::config::Cluster>::parse(a0, a1) }
fn f9<'it>(a0: &'it quorate_client::config::Cluster, a1: std::net::SocketAddr) -> std::result::Result<(), quorate_client::config::Error> { <quorate_client::config::Cluster>::check_address(a0, a1) }
fn f10(a0: &std::path::Path) -> std::result::Result<(quorate_client::config::Cluster, std::option::Option<quorate_client::config::Secret>), quorate_client::config::Error> { <quorate_client::config::Cluster>::load(a0) }
fn f11(a0: &std::path::Path) -> std::result::Result<(quorate_client::config::Cluster, std::option::Option<quorate_client::config::Secret>), quorate_client::config::Error> { <quorate_client::config::Cluster>::load_for_node(a0) }
fn f12(it: quorate_client::config::Cluster) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_client::client::ClusterError as _;
fn f13(it: quorate_client::config::Error) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::fmt::Display + std::error::Error { it }
use quorate_client::client::Secret as _;
fn f14() { let _: usize = <quorate_client::config::Secret>::SIZE_BYTES; }
fn f15<'it>(a0: &'it quorate_client::config::Secret) -> quorate_client::config::Secret { <quorate_client::config::Secret>::for_clients(a0) }
fn f16<'it>(a0: &'it quorate_client::config::Secret) -> &'it [u8; 32] { <quorate_client::config::Secret>::bytes(a0) }
fn f17(it: quorate_client::config::Secret) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug { it }
use quorate_client::client::Table as _;
fn f18(a0: &quorate_client::config::Cluster) -> quorate_client::placement::Table { <quorate_client::placement::Table>::new(a0) }
fn f19<'it>(a0: &'it quorate_client::placement::Table, a1: &[u8]) -> u32 { <quorate_client::placement::Table>::slot_of(a0, a1) }
fn f20<'it>(a0: &'it quorate_client::placement::Table, a1: &[u8]) -> quorate_client::wire::GroupId { <quorate_client::placement::Table>::group_of(a0, a1) }
fn f21<'it>(a0: &'it quorate_client::placement::Table, a1: quorate_client::wire::GroupId) -> std::ops::Range<u32> { <quorate_client::placement::Table>::slots_of(a0, a1) }
fn f22<'it>(a0: &'it quorate_client::placement::Table) -> impl std::iter::Iterator<Item = quorate_client::wire::GroupId> + use<> { <quorate_client::placement::Table>::groups(a0) }
fn f23<'it>(a0: &'it quorate_client::placement::Table, a1: quorate_client::wire::GroupId) -> bool { <quorate_client::placement::Table>::has(a0, a1) }
fn f24<'it>(a0: &'it quorate_client::placement::Table, a1: quorate_client::wire::GroupId) -> &'it [quorate_client::wire::NodeId] { <quorate_client::placement::Table>::preference(a0, a1) }
fn f25<'it>(a0: &'it quorate_client::placement::Table, a1: quorate_client::wire::GroupId) -> quorate_core::protocol::Members { <quorate_client::placement::Table>::members(a0, a1) }
fn f26<'it>(a0: &'it quorate_client::placement::Table, a1: quorate_client::wire::GroupId) -> quorate_client::wire::NodeId { <quorate_client::placement::Table>::preferred_leader(a0, a1) }
fn f27<'it>(a0: &'it quorate_client::placement::Table, a1: quorate_client::wire::NodeId) -> impl std::iter::Iterator<Item = quorate_client::wire::GroupId> { <quorate_client::placement::Table>::groups_of(a0, a1) }
fn f28<'it>(a0: &'it quorate_client::placement::Table, a1: quorate_client::wire::NodeId, a2: &quorate_client::config::Cluster) -> impl std::iter::Iterator<Item = quorate_core::protocol::Config> { <quorate_client::placement::Table>::replicas(a0, a1, a2) }
fn f29<'it>(a0: &'it quorate_client::placement::Table) -> u64 { <quorate_client::placement::Table>::version(a0) }
fn f30(it: quorate_client::placement::Table) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_client::client::Traffic as _;
fn f31(a0: u64, a1: u64, a2: u64, a3: u64, a4: u64) -> quorate_client::client::Traffic { quorate_client::client::Traffic { received: a0, received_bytes: a1, sent: a2, sent_bytes: a3, unsent: a4 } }
fn f32(it: quorate_client::client::Traffic) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::default::Default + std::fmt::Debug { it }
use quorate_client::client::Mismatch as _;
fn f33(it: quorate_client::client::Mismatch) { match it {
    quorate_client::client::Mismatch::Version => { }
    quorate_client::client::Mismatch::ClusterFile => { }
    quorate_client::client::Mismatch::Address => { }
    quorate_client::client::Mismatch::Secret => { }
    quorate_client::client::Mismatch::ClusterId => { }
    quorate_client::client::Mismatch::Encryption => { } _ => {}
} }
fn f34(it: quorate_client::wire::Mismatch) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug + std::fmt::Display { it }
fn f35(it: quorate_client::client::Cause) -> impl std::convert::From<quorate_client::wire::Mismatch> { it }
use quorate_client::client::Cause as _;
fn f36(it: quorate_client::client::Cause) { match it {
    quorate_client::client::Cause::NoReply => { }
    quorate_client::client::Cause::Expired => { }
    quorate_client::client::Cause::UnexpectedReply => { }
    quorate_client::client::Cause::Socket { 0: a0 } => { let _: std::io::ErrorKind = a0; }
} }
fn f37(a0: quorate_client::client::Cause) -> std::option::Option<quorate_client::wire::Mismatch> { <quorate_client::client::Cause>::mismatch(a0) }
fn f38() { let _: quorate_client::client::Cause = <quorate_client::client::Cause>::SLOW_LINK; }
fn f39() { let _: quorate_client::client::Cause = <quorate_client::client::Cause>::RESERVED_KEY; }
fn f40() { let _: quorate_client::client::Cause = <quorate_client::client::Cause>::NoAnswer; }
fn f41() { let _: quorate_client::client::Cause = <quorate_client::client::Cause>::NoMeaning; }
fn f42() { let _: quorate_client::client::Cause = <quorate_client::client::Cause>::NoSession; }
fn f43(it: quorate_client::client::Cause) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::convert::From<std::io::ErrorKind> + std::fmt::Display + std::convert::From<quorate_client::wire::Mismatch> { it }
use quorate_client::client::Failure as _;
fn f44(it: quorate_client::client::Failure) { match it {
    quorate_client::client::Failure::Missing => { }
    quorate_client::client::Failure::Mismatch { 0: a0 } => { let _: std::sync::Arc<[u8]> = a0; }
    quorate_client::client::Failure::Unswapped => { }
    quorate_client::client::Failure::TooLarge { size_bytes_max: a0 } => { let _: usize = a0; }
    quorate_client::client::Failure::NotSent { 0: a0 } => { let _: quorate_client::client::Cause = a0; }
} }
fn f45(it: quorate_client::client::Failure) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::fmt::Display { it }
use quorate_client::client::Outcome as _;
fn f46<T>(it: quorate_client::client::Outcome<T>) { match it {
    quorate_client::client::Outcome::Ok { 0: a0 } => { let _: T = a0; }
    quorate_client::client::Outcome::Fail { 0: a0 } => { let _: quorate_client::client::Failure = a0; }
    quorate_client::client::Outcome::Indeterminate { 0: a0 } => { let _: quorate_client::client::Cause = a0; }
} }
fn f47<T>(it: quorate_client::client::Outcome<T>) -> impl std::marker::Send where T: std::marker::Send { it }
fn f48<T>(it: quorate_client::client::Outcome<T>) -> impl std::marker::Sync where T: std::marker::Sync { it }
fn f49<T: std::clone::Clone>(it: quorate_client::client::Outcome<T>) -> impl std::clone::Clone { it }
fn f50<T: std::cmp::PartialEq>(it: quorate_client::client::Outcome<T>) -> impl std::cmp::PartialEq { it }
fn f51<T: std::cmp::Eq>(it: quorate_client::client::Outcome<T>) -> impl std::cmp::Eq { it }
fn f52<T: std::fmt::Debug>(it: quorate_client::client::Outcome<T>) -> impl std::fmt::Debug { it }
use quorate_client::client::Pipeline as _;
fn f53(a0: &quorate_client::config::Cluster, a1: std::option::Option<&quorate_client::config::Secret>, a2: std::time::Duration) -> std::io::Result<quorate_client::client::Pipeline> { <quorate_client::client::Pipeline>::connect(a0, a1, a2) }
fn f54<'it>(a0: &'it mut quorate_client::client::Pipeline, a1: u64, a2: quorate_client::client::Request<'_>) { <quorate_client::client::Pipeline>::submit(a0, a1, a2) }
fn f55<'it>(a0: &'it mut quorate_client::client::Pipeline, a1: std::time::Duration) -> std::option::Option<quorate_client::client::Completion> { <quorate_client::client::Pipeline>::poll(a0, a1) }
fn f56<'it>(a0: &'it quorate_client::client::Pipeline) -> usize { <quorate_client::client::Pipeline>::in_flight(a0) }
fn f57<'it>(a0: &'it quorate_client::client::Pipeline) -> &'it quorate_client::placement::Table { <quorate_client::client::Pipeline>::table(a0) }
fn f58<'it>(a0: &'it quorate_client::client::Pipeline) -> quorate_client::client::Traffic { <quorate_client::client::Pipeline>::traffic(a0) }
fn f59(it: quorate_client::client::Pipeline) -> impl std::marker::Send + std::marker::Sync { it }
use quorate_client::client::Done as _;
fn f60(it: quorate_client::client::Done) { match it {
    quorate_client::client::Done::Found { 0: a0 } => { let _: std::sync::Arc<[u8]> = a0; }
    quorate_client::client::Done::Put => { }
    quorate_client::client::Done::Swapped { 0: a0 } => { let _: std::sync::Arc<[u8]> = a0; }
    quorate_client::client::Done::Deleted => { }
    quorate_client::client::Done::Routed { 0: a0 } => { let _: quorate_client::client::Route = a0; }
    quorate_client::client::Done::Status { 0: a0 } => { let _: std::string::String = a0; }
    quorate_client::client::Done::Index { 0: a0 } => { let _: u64 = a0; }
    quorate_client::client::Done::Page { 0: a0 } => { let _: quorate_client::client::Page = a0; }
} }
fn f61(it: quorate_client::client::Done) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_client::client::Page as _;
fn f62(a0: u64, a1: u64, a2: std::vec::Vec<u8>) -> quorate_client::client::Page { quorate_client::client::Page { index: a0, key_count: a1, pairs: a2 } }
fn f63(it: quorate_client::client::Page) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_client::client::Request as _;
fn f64<'a>(it: quorate_client::client::Request<'a>) { match it {
    quorate_client::client::Request::Get { key: a0 } => { let _: &'a [u8] = a0; }
    quorate_client::client::Request::Put { key: a0, value: a1 } => { let _: &'a [u8] = a0; let _: &'a [u8] = a1; }
    quorate_client::client::Request::Cas { key: a0, old: a1, new: a2 } => { let _: &'a [u8] = a0; let _: std::option::Option<&'a [u8]> = a1; let _: &'a [u8] = a2; }
    quorate_client::client::Request::Delete { key: a0 } => { let _: &'a [u8] = a0; }
    quorate_client::client::Request::Route { key: a0 } => { let _: &'a [u8] = a0; }
    quorate_client::client::Request::Status { node: a0 } => { let _: quorate_client::wire::NodeId = a0; }
    quorate_client::client::Request::Members { node: a0, group: a1, change: a2 } => { let _: quorate_client::wire::NodeId = a0; let _: quorate_client::wire::GroupId = a1; let _: &'a [u8] = a2; }
    quorate_client::client::Request::HandOver { node: a0, group: a1, to: a2 } => { let _: quorate_client::wire::NodeId = a0; let _: quorate_client::wire::GroupId = a1; let _: std::option::Option<quorate_client::wire::NodeId> = a2; }
    quorate_client::client::Request::Index { group: a0 } => { let _: quorate_client::wire::GroupId = a0; }
    quorate_client::client::Request::Page { group: a0, index: a1, from: a2 } => { let _: quorate_client::wire::GroupId = a0; let _: u64 = a1; let _: &'a [u8] = a2; }
} }
fn f65<'a>(it: quorate_client::client::Request<'a>) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_client::client::Route as _;
fn f66(a0: quorate_client::wire::GroupId, a1: std::option::Option<quorate_client::wire::NodeId>) -> quorate_client::client::Route { quorate_client::client::Route { group: a0, leader: a1 } }
fn f67(it: quorate_client::client::Route) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_client::client::Completion as _;
fn f68(a0: u64, a1: quorate_client::client::Outcome<quorate_client::client::Done>, a2: std::time::Duration) -> quorate_client::client::Completion { quorate_client::client::Completion { tag: a0, outcome: a1, latency: a2 } }
fn f69(it: quorate_client::client::Completion) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_client::client::Client as _;
fn f70(a0: &quorate_client::config::Cluster, a1: std::option::Option<&quorate_client::config::Secret>, a2: std::time::Duration) -> std::io::Result<quorate_client::client::Client> { <quorate_client::client::Client>::connect(a0, a1, a2) }
fn f71<'it>(a0: &'it mut quorate_client::client::Client, a1: &[u8]) -> quorate_client::client::Outcome<std::sync::Arc<[u8]>> { <quorate_client::client::Client>::get(a0, a1) }
fn f72<'it>(a0: &'it mut quorate_client::client::Client, a1: &[u8], a2: &[u8]) -> quorate_client::client::Outcome<()> { <quorate_client::client::Client>::put(a0, a1, a2) }
fn f73<'it>(a0: &'it mut quorate_client::client::Client, a1: &[u8], a2: std::option::Option<&[u8]>, a3: &[u8]) -> quorate_client::client::Outcome<std::sync::Arc<[u8]>> { <quorate_client::client::Client>::cas(a0, a1, a2, a3) }
fn f74<'it>(a0: &'it mut quorate_client::client::Client, a1: &[u8]) -> quorate_client::client::Outcome<()> { <quorate_client::client::Client>::delete(a0, a1) }
fn f75<'it>(a0: &'it mut quorate_client::client::Client, a1: quorate_client::wire::NodeId) -> quorate_client::client::Outcome<std::string::String> { <quorate_client::client::Client>::status(a0, a1) }
fn f76<'it>(a0: &'it mut quorate_client::client::Client, a1: &[u8]) -> quorate_client::client::Outcome<quorate_client::client::Route> { <quorate_client::client::Client>::route(a0, a1) }
fn f77<'it>(a0: &'it quorate_client::client::Client) -> &'it quorate_client::placement::Table { <quorate_client::client::Client>::table(a0) }
fn f78<'it>(a0: &'it mut quorate_client::client::Client, a1: quorate_client::client::Request<'_>) -> quorate_client::client::Outcome<quorate_client::client::Done> { <quorate_client::client::Client>::run(a0, a1) }
fn f79(it: quorate_client::client::Client) -> impl std::marker::Send + std::marker::Sync { it }
use quorate_client::client::Ask as _;
fn f80<'a>(it: quorate_client::client::Ask<'a>) -> quorate_client::client::Request<'a> { it }
use quorate_client::client::Why as _;
fn f81(it: quorate_client::client::Why) -> quorate_client::client::Cause { it }
use quorate_client::config as _;
use quorate_client::config::Cluster as _;
use quorate_client::config::GROUPS_MAX as _;
const _: u32 = quorate_client::config::GROUPS_MAX;
use quorate_client::config::ID_MAX as _;
const _: u16 = quorate_client::config::ID_MAX;
use quorate_client::config::NODES_MAX as _;
const _: usize = quorate_client::config::NODES_MAX;
use quorate_client::config::Node as _;
fn f82(a0: quorate_client::wire::NodeId, a1: std::net::SocketAddr) -> quorate_client::config::Node { quorate_client::config::Node { id: a0, address: a1 } }
fn f83(it: quorate_client::config::Node) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_client::config::Error as _;
use quorate_client::config::CLIENT_SECRET_FILE as _;
const _: &str = quorate_client::config::CLIENT_SECRET_FILE;
use quorate_client::config::CLUSTER_FILE as _;
const _: &str = quorate_client::config::CLUSTER_FILE;
use quorate_client::config::SECRET_FILE as _;
const _: &str = quorate_client::config::SECRET_FILE;
use quorate_client::config::Limits as _;
fn f84(a0: usize, a1: usize, a2: usize, a3: usize, a4: u64, a5: u64, a6: u64, a7: u64) -> quorate_client::config::Limits { quorate_client::config::Limits { datagram_bytes: a0, key_bytes: a1, value_bytes: a2, message_bytes: a3, window_bytes: a4, undecided_max: a5, snapshot_every: a6, keep: a7 } }
fn f85<'it>(a0: &'it quorate_client::config::Limits, a1: &[u8], a2: [&[u8]; 2]) -> std::option::Option<usize> { <quorate_client::config::Limits>::exceeded(a0, a1, a2) }
fn f86(it: quorate_client::config::Limits) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default { it }
fn f87<'de>(it: quorate_client::config::Limits) -> impl serde::Deserialize<'de> where quorate_client::config::Limits: std::default::Default { it }
use quorate_client::config::Timing as _;
fn f88(a0: u64, a1: u64, a2: u32) -> quorate_client::config::Timing { quorate_client::config::Timing { heartbeat_ms: a0, retransmit_ms: a1, election_ticks: a2 } }
fn f89<'it>(a0: &'it quorate_client::config::Timing) -> u64 { <quorate_client::config::Timing>::election_ms(a0) }
fn f90(it: quorate_client::config::Timing) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default { it }
fn f91<'de>(it: quorate_client::config::Timing) -> impl serde::Deserialize<'de> { it }
use quorate_client::config::Secret as _;
use quorate_client::config::PARTITIONS_MAX as _;
const _: u32 = quorate_client::config::PARTITIONS_MAX;
use quorate_client::placement as _;
use quorate_client::placement::SLOTS as _;
const _: u32 = quorate_client::placement::SLOTS;
use quorate_client::placement::Table as _;
use quorate_client::wire as _;
use quorate_client::wire::Command as _;
use quorate_client::wire::Operation as _;
use quorate_client::wire::Reply as _;
use quorate_client::wire::SessionId as _;
use quorate_client::wire::Envelope as _;
use quorate_client::wire::GroupId as _;
use quorate_client::wire::Malformed as _;
use quorate_client::wire::NodeId as _;
use quorate_client::wire::Request as _;
fn f92<'a>(a0: u64, a1: u64, a2: quorate_client::wire::GroupId, a3: quorate_client::wire::RequestBody<'a>) -> quorate_client::wire::Request<'a> { quorate_client::wire::Request { client: a0, number: a1, group: a2, body: a3 } }
fn f93<'a>(it: quorate_client::wire::Request<'a>) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use quorate_client::wire::RequestBody as _;
fn f94<'a>(it: quorate_client::wire::RequestBody<'a>) { match it {
    quorate_client::wire::RequestBody::Write { 0: a0 } => { let _: &'a [u8] = a0; }
    quorate_client::wire::RequestBody::Read { 0: a0 } => { let _: &'a [u8] = a0; }
    quorate_client::wire::RequestBody::Status => { }
    quorate_client::wire::RequestBody::Route { 0: a0 } => { let _: &'a [u8] = a0; }
    quorate_client::wire::RequestBody::Members { 0: a0 } => { let _: &'a [u8] = a0; }
    quorate_client::wire::RequestBody::HandOver { 0: a0 } => { let _: std::option::Option<quorate_client::wire::NodeId> = a0; }
    quorate_client::wire::RequestBody::Page { index: a0, from: a1 } => { let _: u64 = a0; let _: &'a [u8] = a1; }
} }
fn f95<'a>(it: quorate_client::wire::RequestBody<'a>) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use quorate_client::wire::Response as _;
fn f96(a0: u64, a1: u64, a2: quorate_client::wire::GroupId, a3: quorate_client::wire::ResponseBody) -> quorate_client::wire::Response { quorate_client::wire::Response { client: a0, number: a1, group: a2, body: a3 } }
fn f97(it: quorate_client::wire::Response) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use quorate_client::wire::ResponseBody as _;
fn f98(it: quorate_client::wire::ResponseBody) { match it {
    quorate_client::wire::ResponseBody::Reply { 0: a0 } => { let _: quorate_client::wire::Reply = a0; }
    quorate_client::wire::ResponseBody::Redirect { 0: a0 } => { let _: std::option::Option<quorate_client::wire::NodeId> = a0; }
    quorate_client::wire::ResponseBody::Joined { leader: a0, nodes: a1 } => { let _: std::option::Option<quorate_client::wire::NodeId> = a0; let _: std::vec::Vec<(quorate_client::wire::NodeId, std::net::SocketAddr)> = a1; }
    quorate_client::wire::ResponseBody::WrongGroup { table_version: a0 } => { let _: u64 = a0; }
    quorate_client::wire::ResponseBody::Busy => { }
    quorate_client::wire::ResponseBody::TooLarge { size_bytes_max: a0 } => { let _: u32 = a0; }
    quorate_client::wire::ResponseBody::Status { 0: a0 } => { let _: std::sync::Arc<str> = a0; }
} }
fn f99<'it>(a0: &'it quorate_client::wire::ResponseBody) -> usize { <quorate_client::wire::ResponseBody>::payload_bytes(a0) }
fn f100(it: quorate_client::wire::ResponseBody) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use quorate_client::wire::Dropped as _;
fn f101(it: quorate_client::wire::Dropped) { match it {
    quorate_client::wire::Dropped::Version => { }
    quorate_client::wire::Dropped::Cluster => { }
    quorate_client::wire::Dropped::Destination => { }
    quorate_client::wire::Dropped::Source => { }
    quorate_client::wire::Dropped::Tag => { }
    quorate_client::wire::Dropped::Malformed => { }
    quorate_client::wire::Dropped::Replayed => { }
    quorate_client::wire::Dropped::TooLarge => { }
    quorate_client::wire::Dropped::Unverified => { }
} }
fn f102() { let _: [quorate_client::wire::Dropped; 9] = <quorate_client::wire::Dropped>::ALL; }
fn f103(a0: quorate_client::wire::Dropped) -> &'static str { <quorate_client::wire::Dropped>::name(a0) }
fn f104(it: quorate_client::wire::Dropped) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug + std::convert::From<quorate_client::wire::Malformed> { it }
use quorate_client::wire::Drops as _;
fn f105<'it>(a0: &'it mut quorate_client::wire::Drops, a1: quorate_client::wire::Dropped) { <quorate_client::wire::Drops>::count(a0, a1) }
fn f106<'it>(a0: &'it quorate_client::wire::Drops, a1: quorate_client::wire::Dropped) -> u64 { <quorate_client::wire::Drops>::of(a0, a1) }
fn f107<'it>(a0: &'it quorate_client::wire::Drops) -> impl std::iter::Iterator<Item = (quorate_client::wire::Dropped, u64)> + '_ { <quorate_client::wire::Drops>::iter(a0) }
fn f108(it: quorate_client::wire::Drops) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug + std::default::Default { it }
use quorate_client::wire::Frame as _;
fn f109<'it, 'a>(a0: &'it quorate_client::wire::Frame<'a>) -> std::result::Result<quorate_client::wire::Request<'a>, quorate_client::wire::Malformed> { <quorate_client::wire::Frame<'a>>::request(a0) }
fn f110<'it, 'a>(a0: &'it quorate_client::wire::Frame<'a>) -> std::result::Result<quorate_client::wire::Response, quorate_client::wire::Malformed> { <quorate_client::wire::Frame<'a>>::response(a0) }
fn f111<'it>(a0: &'it quorate_client::wire::Frame<'_>, a1: &quorate_client::wire::Packet<'_>) -> std::result::Result<quorate_client::wire::Envelope, quorate_client::wire::Malformed> { <quorate_client::wire::Frame<'_>>::envelope(a0, a1) }
// Not pinned, because OwnedFrame has no public path: quorate_client::wire::Frame
use quorate_client::wire::Token as _;
fn f112() { let _: quorate_client::wire::Token = <quorate_client::wire::Token>::NONE; }
fn f113(it: quorate_client::wire::Token) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug + std::default::Default { it }
use quorate_client::wire::Inbox as _;
fn f114<'it>(a0: &'it mut quorate_client::wire::Inbox, a1: &quorate_client::wire::Packet<'_>, a2: &mut quorate_client::wire::Drops, a3: impl std::ops::FnMut(quorate_client::wire::Frame<'_>)) { <quorate_client::wire::Inbox>::receive(a0, a1, a2, a3) }
fn f115<'it>(a0: &'it mut quorate_client::wire::Inbox, a1: &mut quorate_client::wire::Packer) { <quorate_client::wire::Inbox>::repair(a0, a1) }
fn f116(it: quorate_client::wire::Inbox) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::default::Default { it }
use quorate_client::wire::Introduction as _;
fn f117(a0: std::option::Option<quorate_client::wire::Known>, a1: quorate_client::wire::Version, a2: quorate_client::wire::Version, a3: bool, a4: bool, a5: bool, a6: bool, a7: std::option::Option<quorate_client::wire::Relay>) -> quorate_client::wire::Introduction { quorate_client::wire::Introduction { recorded: a0, version: a1, next: a2, wants_reply: a3, is_known: a4, takes_part: a5, is_founder: a6, relay: a7 } }
fn f118(a0: quorate_client::wire::Introduction, a1: &quorate_client::wire::Keys, a2: quorate_client::wire::NodeId, a3: u64, a4: &mut std::vec::Vec<u8>) { <quorate_client::wire::Introduction>::encode(a0, a1, a2, a3, a4) }
fn f119(a0: &quorate_client::wire::Packet<'_>) -> std::result::Result<quorate_client::wire::Introduction, quorate_client::wire::Malformed> { <quorate_client::wire::Introduction>::decode(a0) }
fn f120(it: quorate_client::wire::Introduction) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use quorate_client::wire::Known as _;
fn f121(a0: quorate_core::protocol::DiskId, a1: quorate_client::wire::Version) -> quorate_client::wire::Known { quorate_client::wire::Known { disk: a0, version: a1 } }
fn f122(it: quorate_client::wire::Known) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use quorate_client::wire::Relay as _;
fn f123(it: quorate_client::wire::Relay) { match it {
    quorate_client::wire::Relay::To { 0: a0 } => { let _: quorate_client::wire::NodeId = a0; }
    quorate_client::wire::Relay::From { 0: a0, 1: a1 } => { let _: quorate_client::wire::NodeId = a0; let _: quorate_core::protocol::DiskId = a1; }
} }
fn f124(it: quorate_client::wire::Relay) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use quorate_client::wire::Version as _;
fn f125(a0: u64) -> quorate_client::wire::Version { quorate_client::wire::Version { 0: a0 } }
fn f126(it: quorate_client::wire::Version) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug { it }
use quorate_client::wire::Keys as _;
fn f127(a0: &[u8], a1: u64, a2: quorate_client::wire::NodeId, a3: impl std::iter::IntoIterator<Item = quorate_client::wire::NodeId>) -> quorate_client::wire::Keys { <quorate_client::wire::Keys>::new(a0, a1, a2, a3) }
fn f128<'it>(a0: &'it mut quorate_client::wire::Keys, a1: quorate_client::wire::NodeId) { <quorate_client::wire::Keys>::add(a0, a1) }
fn f129(it: quorate_client::wire::Keys) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone { it }
use quorate_client::wire::client_secret as _;
fn f130(a0: &[u8]) -> std::vec::Vec<u8> { quorate_client::wire::client_secret(a0) }
use quorate_client::wire::Mismatch as _;
use quorate_client::wire::Packer as _;
fn f131(a0: &quorate_client::wire::Keys, a1: quorate_client::wire::NodeId, a2: u64, a3: u64, a4: usize) -> quorate_client::wire::Packer { <quorate_client::wire::Packer>::new(a0, a1, a2, a3, a4) }
fn f132<'it>(a0: &'it mut quorate_client::wire::Packer, a1: quorate_client::wire::Token) { <quorate_client::wire::Packer>::present(a0, a1) }
fn f133<'it>(a0: &'it mut quorate_client::wire::Packer, a1: &quorate_client::wire::Envelope) -> std::result::Result<(), quorate_client::wire::TooLarge> { <quorate_client::wire::Packer>::message(a0, a1) }
fn f134<'it>(a0: &'it mut quorate_client::wire::Packer, a1: &quorate_client::wire::Request<'_>) -> std::result::Result<(), quorate_client::wire::TooLarge> { <quorate_client::wire::Packer>::request(a0, a1) }
fn f135<'it>(a0: &'it mut quorate_client::wire::Packer, a1: &quorate_client::wire::Response) -> std::result::Result<(), quorate_client::wire::TooLarge> { <quorate_client::wire::Packer>::response(a0, a1) }
fn f136<'it>(a0: &'it mut quorate_client::wire::Packer) { <quorate_client::wire::Packer>::release(a0) }
fn f137<'it>(a0: &'it quorate_client::wire::Packer) -> u64 { <quorate_client::wire::Packer>::next_number(a0) }
fn f138<'it>(a0: &'it quorate_client::wire::Packer) -> bool { <quorate_client::wire::Packer>::is_empty(a0) }
fn f139<'it>(a0: &'it mut quorate_client::wire::Packer, a1: usize) -> impl std::iter::Iterator<Item = quorate_client::wire::Run<'it>> { <quorate_client::wire::Packer>::seal(a0, a1) }
fn f140(it: quorate_client::wire::Packer) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone { it }
use quorate_client::wire::Run as _;
fn f141<'a>(a0: &'a [u8], a1: usize) -> quorate_client::wire::Run<'a> { quorate_client::wire::Run { contents: a0, datagram_bytes: a1 } }
fn f142<'it, 'a>(a0: &'it quorate_client::wire::Run<'a>) -> impl std::iter::Iterator<Item = &'a [u8]> + use<'a> { <quorate_client::wire::Run<'a>>::datagrams(a0) }
fn f143<'a>(it: quorate_client::wire::Run<'a>) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_client::wire::TooLarge as _;
fn f144(a0: usize) -> quorate_client::wire::TooLarge { quorate_client::wire::TooLarge { size_bytes: a0 } }
fn f145(it: quorate_client::wire::TooLarge) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug + std::fmt::Display + std::error::Error { it }
use quorate_client::wire::Packet as _;
fn f146<'a>(it: &quorate_client::wire::Packet<'a>) { let _: &quorate_client::wire::PacketKind = &it.kind; }
fn f147<'a>(it: &quorate_client::wire::Packet<'a>) { let _: &quorate_client::wire::NodeId = &it.source; }
fn f148<'a>(it: &quorate_client::wire::Packet<'a>) { let _: &quorate_client::wire::NodeId = &it.destination; }
fn f149<'a>(it: &quorate_client::wire::Packet<'a>) { let _: &u64 = &it.boot; }
fn f150<'a>(it: &quorate_client::wire::Packet<'a>) { let _: &u64 = &it.number; }
fn f151<'a>(it: &quorate_client::wire::Packet<'a>) { let _: &std::option::Option<quorate_client::wire::Token> = &it.token; }
fn f152<'a>(a0: &'a [u8], a1: &quorate_client::wire::Keys) -> std::result::Result<quorate_client::wire::Packet<'a>, quorate_client::wire::Dropped> { <quorate_client::wire::Packet<'a>>::open(a0, a1) }
fn f153<'a>(a0: &[u8], a1: &quorate_client::wire::Keys) -> std::option::Option<quorate_client::wire::NodeId> { <quorate_client::wire::Packet<'a>>::unknown_source(a0, a1) }
fn f154<'it, 'a>(a0: &'it quorate_client::wire::Packet<'a>) -> impl std::iter::Iterator<Item = quorate_client::wire::Frame<'a>> + use<'a> { <quorate_client::wire::Packet<'a>>::frames(a0) }
fn f155<'a>(it: quorate_client::wire::Packet<'a>) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_client::wire::PacketKind as _;
fn f156(it: quorate_client::wire::PacketKind) { match it {
    quorate_client::wire::PacketKind::Node => { }
    quorate_client::wire::PacketKind::Request => { }
    quorate_client::wire::PacketKind::Response => { }
    quorate_client::wire::PacketKind::Challenge => { }
    quorate_client::wire::PacketKind::Introduction => { }
} }
fn f157(it: quorate_client::wire::PacketKind) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use quorate_client::wire::Reassembly as _;
fn f158(a0: usize, a1: usize) -> quorate_client::wire::Reassembly { <quorate_client::wire::Reassembly>::new(a0, a1) }
fn f159<'it>(a0: &'it quorate_client::wire::Reassembly) -> usize { <quorate_client::wire::Reassembly>::size_bytes(a0) }
fn f160<'it>(a0: &'it mut quorate_client::wire::Reassembly) { <quorate_client::wire::Reassembly>::release(a0) }
fn f161<'a>(a0: &'a mut quorate_client::wire::Reassembly, a1: u64, a2: quorate_client::wire::Frame<'a>) -> std::result::Result<std::option::Option<quorate_client::wire::Frame<'a>>, quorate_client::wire::Dropped> { <quorate_client::wire::Reassembly>::whole(a0, a1, a2) }
fn f162(it: quorate_client::wire::Reassembly) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::default::Default { it }
use quorate_client::wire::Tokens as _;
fn f163() { let _: u64 = <quorate_client::wire::Tokens>::LIFETIME_US; }
fn f164(a0: [u8; 32]) -> quorate_client::wire::Tokens { <quorate_client::wire::Tokens>::new(a0) }
fn f165<'it>(a0: &'it quorate_client::wire::Tokens, a1: std::net::SocketAddr, a2: u64) -> quorate_client::wire::Token { <quorate_client::wire::Tokens>::token(a0, a1, a2) }
fn f166<'it>(a0: &'it quorate_client::wire::Tokens, a1: &quorate_client::wire::Packet<'_>, a2: std::net::SocketAddr, a3: u64) -> std::result::Result<u64, quorate_client::wire::Dropped> { <quorate_client::wire::Tokens>::verify(a0, a1, a2, a3) }
fn f167(it: quorate_client::wire::Tokens) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone { it }
use quorate_client::wire::challenge as _;
fn f168(a0: &quorate_client::wire::Keys, a1: u64, a2: quorate_client::wire::Token, a3: u64, a4: &mut std::vec::Vec<u8>) { quorate_client::wire::challenge(a0, a1, a2, a3, a4) }
use quorate_client::wire::Vote as _;
fn f169(it: quorate_client::wire::Vote) { match it {
    quorate_client::wire::Vote::Promise { 0: a0, 1: a1 } => { let _: quorate_client::wire::GroupId = a0; let _: u64 = a1; }
    quorate_client::wire::Vote::Accepted { 0: a0, 1: a1 } => { let _: quorate_client::wire::GroupId = a0; let _: u64 = a1; }
} }
fn f170(it: quorate_client::wire::Vote) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_client::wire::votes as _;
fn f171(a0: &[u8]) -> impl std::iter::Iterator<Item = quorate_client::wire::Vote> { quorate_client::wire::votes(a0) }
use quorate_client::wire::Window as _;
fn f172() { let _: u64 = <quorate_client::wire::Window>::WIDTH; }
fn f173<'it>(a0: &'it quorate_client::wire::Window) -> u64 { <quorate_client::wire::Window>::boot(a0) }
fn f174<'it>(a0: &'it mut quorate_client::wire::Window, a1: u64, a2: u64) -> bool { <quorate_client::wire::Window>::admit(a0, a1, a2) }
fn f175(it: quorate_client::wire::Window) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default { it }
use quorate_client::wire::CLIENT as _;
const _: quorate_client::wire::NodeId = quorate_client::wire::CLIENT;
use quorate_client::wire::DATAGRAM_BYTES as _;
const _: usize = quorate_client::wire::DATAGRAM_BYTES;
use quorate_client::wire::DATAGRAM_BYTES_MIN as _;
const _: usize = quorate_client::wire::DATAGRAM_BYTES_MIN;
use quorate_client::wire::DATAGRAM_BYTES_MAX as _;
const _: usize = quorate_client::wire::DATAGRAM_BYTES_MAX;
use quorate_client::wire::PAIR_BYTES_MAX as _;
const _: usize = quorate_client::wire::PAIR_BYTES_MAX;
use quorate_client::wire::MESSAGE_BYTES_MAX as _;
const _: usize = quorate_client::wire::MESSAGE_BYTES_MAX;
use quorate_client::wire::Overheard as _;
fn f176(it: quorate_client::wire::Overheard) -> quorate_client::wire::Vote { it }
use quorate_client::wire::overhear as _;
fn f177(a0: &[u8]) -> impl std::iter::Iterator<Item = quorate_client::wire::Vote> { quorate_client::wire::overhear(a0) }
