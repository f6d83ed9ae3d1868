//! Uses every public item of e7f1d74. If this does not compile, a program of a user
//! does not either: change the library, never this file. Written by scripts/pin-api.py.
#![allow(unused, deprecated, mismatched_lifetime_syntaxes, clippy::all)]
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct Any;
use checker::bench as _;
use checker::bench::Plan as _;
fn f1(it: &checker::bench::Plan) { let _: &u16 = &it.clients; }
fn f2(it: &checker::bench::Plan) { let _: &std::option::Option<u32> = &it.rate; }
fn f3(it: &checker::bench::Plan) { let _: &u8 = &it.reads_percent; }
fn f4(it: &checker::bench::Plan) { let _: &u64 = &it.keys; }
fn f5(it: &checker::bench::Plan) { let _: &u32 = &it.value_bytes; }
fn f6(it: &checker::bench::Plan) { let _: &std::time::Duration = &it.duration; }
fn f7(it: &checker::bench::Plan) { let _: &std::time::Duration = &it.warm_up; }
fn f8(it: &checker::bench::Plan) { let _: &std::option::Option<std::path::PathBuf> = &it.cluster; }
fn f9(it: &checker::bench::Plan) { let _: &u16 = &it.nodes; }
fn f10(it: &checker::bench::Plan) { let _: &u32 = &it.partitions; }
fn f11(it: &checker::bench::Plan) { let _: &std::string::String = &it.sync; }
fn f12(it: &checker::bench::Plan) { let _: &std::option::Option<std::path::PathBuf> = &it.store; }
fn f13(it: &checker::bench::Plan) { let _: &std::option::Option<std::path::PathBuf> = &it.node_bin; }
fn f14(it: &checker::bench::Plan) { let _: &bool = &it.baseline; }
fn f15(it: &checker::bench::Plan) { let _: &bool = &it.json; }
fn f16<'it>(a0: &'it checker::bench::Plan) -> std::result::Result<(), &'static str> { <checker::bench::Plan>::check(a0) }
fn f17(it: checker::bench::Plan) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug + clap::FromArgMatches + clap::Args { it }
use checker::bench::run as _;
fn f18(a0: &checker::bench::Plan) -> std::result::Result<checker::exit::Finding, checker::run::Error> { checker::bench::run(a0) }
use checker::check as _;
use checker::check::Action as _;
fn f19<V>(it: checker::check::Action<V>) { match it {
    checker::check::Action::Read { 0: a0 } => { let _: V = a0; }
    checker::check::Action::Write { 0: a0 } => { let _: V = a0; }
    checker::check::Action::Cas { old: a0, new: a1, seen: a2 } => { let _: V = a0; let _: V = a1; let _: checker::history::Seen<V> = a2; }
    checker::check::Action::Append { 0: a0 } => { let _: V = a0; }
} }
fn f20<'a, V, W>(a0: &'a checker::history::Action<V>, a1: impl std::ops::FnMut(&'a V) -> W) -> checker::history::Action<W> { <checker::history::Action<V>>::map::<W>(a0, a1) }
fn f21<V>(it: checker::history::Action<V>) -> impl std::marker::Send where V: std::marker::Send { it }
fn f22<V>(it: checker::history::Action<V>) -> impl std::marker::Sync where V: std::marker::Sync { it }
fn f23<V: std::clone::Clone>(it: checker::history::Action<V>) -> impl std::clone::Clone { it }
fn f24<V: std::marker::Copy>(it: checker::history::Action<V>) -> impl std::marker::Copy { it }
fn f25<V: std::cmp::PartialEq>(it: checker::history::Action<V>) -> impl std::cmp::PartialEq { it }
fn f26<V: std::cmp::Eq>(it: checker::history::Action<V>) -> impl std::cmp::Eq { it }
fn f27<V: std::cmp::PartialOrd>(it: checker::history::Action<V>) -> impl std::cmp::PartialOrd { it }
fn f28<V: std::cmp::Ord>(it: checker::history::Action<V>) -> impl std::cmp::Ord { it }
fn f29<V: std::hash::Hash>(it: checker::history::Action<V>) -> impl std::hash::Hash { it }
fn f30<V: std::fmt::Debug>(it: checker::history::Action<V>) -> impl std::fmt::Debug { it }
use checker::check::Seen as _;
fn f31<V>(it: checker::check::Seen<V>) { match it {
    checker::check::Seen::Matched => { }
    checker::check::Seen::Current { 0: a0 } => { let _: V = a0; }
    checker::check::Seen::NotOld => { }
} }
fn f32<V>(it: checker::history::Seen<V>) -> impl std::marker::Send where V: std::marker::Send { it }
fn f33<V>(it: checker::history::Seen<V>) -> impl std::marker::Sync where V: std::marker::Sync { it }
fn f34<V: std::clone::Clone>(it: checker::history::Seen<V>) -> impl std::clone::Clone { it }
fn f35<V: std::marker::Copy>(it: checker::history::Seen<V>) -> impl std::marker::Copy { it }
fn f36<V: std::cmp::PartialEq>(it: checker::history::Seen<V>) -> impl std::cmp::PartialEq { it }
fn f37<V: std::cmp::Eq>(it: checker::history::Seen<V>) -> impl std::cmp::Eq { it }
fn f38<V: std::cmp::PartialOrd>(it: checker::history::Seen<V>) -> impl std::cmp::PartialOrd { it }
fn f39<V: std::cmp::Ord>(it: checker::history::Seen<V>) -> impl std::cmp::Ord { it }
fn f40<V: std::hash::Hash>(it: checker::history::Seen<V>) -> impl std::hash::Hash { it }
fn f41<V: std::fmt::Debug>(it: checker::history::Seen<V>) -> impl std::fmt::Debug { it }
use checker::check::Operation as _;
fn f42<V>(a0: u64, a1: u64, a2: std::option::Option<u64>, a3: checker::history::Action<V>) -> checker::check::Operation<V> { checker::check::Operation { process: a0, invoked: a1, completed: a2, action: a3 } }
fn f43<V>(it: checker::check::Operation<V>) -> impl std::marker::Send where V: std::marker::Send { it }
fn f44<V>(it: checker::check::Operation<V>) -> impl std::marker::Sync where V: std::marker::Sync { it }
fn f45<V: std::clone::Clone>(it: checker::check::Operation<V>) -> impl std::clone::Clone { it }
fn f46<V: std::fmt::Debug>(it: checker::check::Operation<V>) -> impl std::fmt::Debug + std::fmt::Display { it }
fn f47<V: std::cmp::PartialEq>(it: checker::check::Operation<V>) -> impl std::cmp::PartialEq { it }
fn f48<V: std::cmp::Eq>(it: checker::check::Operation<V>) -> impl std::cmp::Eq { it }
fn f49<V: std::hash::Hash>(it: checker::check::Operation<V>) -> impl std::hash::Hash { it }
use checker::check::Verdict as _;
fn f50<K, V>(it: checker::check::Verdict<K, V>) { match it {
    checker::check::Verdict::Valid => { }
    checker::check::Verdict::Invalid { key: a0, cause: a1, operations: a2 } => { let _: K = a0; let _: checker::linearizability::Cause = a1; let _: std::vec::Vec<checker::check::Operation<V>> = a2; }
    checker::check::Verdict::Unknown { key: a0, undecided: a1 } => { let _: K = a0; let _: checker::linearizability::Undecided = a1; }
} }
fn f51<K, V>(it: checker::check::Verdict<K, V>) -> impl std::marker::Send where K: std::marker::Send, V: std::marker::Send { it }
fn f52<K, V>(it: checker::check::Verdict<K, V>) -> impl std::marker::Sync where K: std::marker::Sync, V: std::marker::Sync { it }
fn f53<K: std::clone::Clone, V: std::clone::Clone>(it: checker::check::Verdict<K, V>) -> impl std::clone::Clone { it }
fn f54<K: std::fmt::Debug, V: std::fmt::Debug>(it: checker::check::Verdict<K, V>) -> impl std::fmt::Debug + std::fmt::Display { it }
fn f55<K: std::cmp::PartialEq, V: std::cmp::PartialEq>(it: checker::check::Verdict<K, V>) -> impl std::cmp::PartialEq { it }
fn f56<K: std::cmp::Eq, V: std::cmp::Eq>(it: checker::check::Verdict<K, V>) -> impl std::cmp::Eq { it }
use checker::check::check as _;
fn f57<K: std::cmp::Ord, V: std::clone::Clone + std::cmp::Eq + std::hash::Hash>(a0: impl std::iter::IntoIterator<Item = (K, checker::check::Operation<V>)>, a1: V, a2: &checker::linearizability::Bounds) -> std::result::Result<checker::check::Verdict<K, V>, checker::linearizability::Unproven> { checker::check::check::<K, V>(a0, a1, a2) }
use checker::cli as _;
use checker::cli::Plan as _;
fn f58(it: checker::cli::Plan) { match it {
    checker::cli::Plan::Verify { 0: a0 } => { let _: checker::verify::Plan = a0; }
    checker::cli::Plan::Run { 0: a0 } => { let _: checker::run::Plan = a0; }
    checker::cli::Plan::Replay { 0: a0 } => { let _: checker::run::Replay = a0; }
    checker::cli::Plan::Shrink { 0: a0 } => { let _: checker::run::Shrink = a0; }
    checker::cli::Plan::Bench { 0: a0 } => { let _: checker::bench::Plan = a0; }
    checker::cli::Plan::Report { 0: a0 } => { let _: std::path::PathBuf = a0; }
    checker::cli::Plan::Summary { 0: a0 } => { let _: std::path::PathBuf = a0; }
    checker::cli::Plan::New { 0: a0 } => { let _: std::string::String = a0; }
    checker::cli::Plan::Try { 0: a0 } => { let _: checker::systems::Source = a0; }
    checker::cli::Plan::Doctor => { }
    checker::cli::Plan::Guard { parent: a0, command: a1 } => { let _: u32 = a0; let _: std::vec::Vec<std::ffi::OsString> = a1; }
    checker::cli::Plan::Init { host: a0, commands: a1 } => { let _: std::string::String = a0; let _: std::vec::Vec<std::string::String> = a1; }
} }
fn f59(it: checker::cli::Plan) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug { it }
use checker::cli::Stop as _;
fn f60<'it>(a0: &'it checker::cli::Stop) -> u8 { <checker::cli::Stop>::code(a0) }
fn f61<'it>(a0: &'it checker::cli::Stop) -> std::process::ExitCode { <checker::cli::Stop>::report(a0) }
fn f62(it: checker::cli::Stop) -> impl std::marker::Send + std::marker::Sync + std::fmt::Debug + std::fmt::Display { it }
use checker::cli::checker as _;
fn f63(a0: impl std::iter::IntoIterator<Item = std::ffi::OsString>) -> std::result::Result<checker::cli::Plan, checker::cli::Stop> { checker::cli::checker(a0) }
use checker::clients as _;
use checker::clients::Client as _;
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct T64;
impl checker::clients::Client for T64 {
    fn perform(self: &mut T64, _: u64, _: &checker::workload::Operation) -> checker::workload::Completion { panic!() }
    fn reconnect(self: &mut T64) -> std::io::Result<()> { panic!() }
}
fn f65<'it>(a0: &'it mut T64, a1: u64, a2: &checker::workload::Operation) -> checker::workload::Completion { <T64 as checker::clients::Client>::perform(a0, a1, a2) }
fn f66<'it>(a0: &'it mut T64) -> std::io::Result<()> { <T64 as checker::clients::Client>::reconnect(a0) }
use checker::clients::Access as _;
fn f67(a0: u32, a1: node::wire::NodeId, a2: bool, a3: std::time::Duration) -> checker::clients::Access { checker::clients::Access { client: a0, node: a1, is_pinned: a2, timeout: a3 } }
fn f68(it: checker::clients::Access) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::cluster as _;
use checker::cluster::clocks as _;
use checker::cluster::clocks::Library as _;
fn f69() -> std::option::Option<checker::cluster::clocks::Library> { <checker::cluster::clocks::Library>::find() }
fn f70(it: checker::cluster::clocks::Library) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::cluster::MemberCommands as _;
fn f71(a0: std::process::Command, a1: std::vec::Vec<std::process::Command>, a2: std::process::Command) -> checker::cluster::MemberCommands { checker::cluster::MemberCommands { remove: a0, admit: a1, lead: a2 } }
fn f72(it: checker::cluster::MemberCommands) -> impl std::marker::Send + std::marker::Sync { it }
use checker::cluster::Error as _;
fn f73(it: checker::cluster::Error) { match it {
    checker::cluster::Error::Io { path: a0, error: a1 } => { let _: std::path::PathBuf = a0; let _: std::io::Error = a1; }
    checker::cluster::Error::InitFailed { 0: a0 } => { let _: std::string::String = a0; }
    checker::cluster::Error::File { 0: a0 } => { let _: node::config::Error = a0; }
    checker::cluster::Error::Socket { 0: a0 } => { let _: std::io::Error = a0; }
    checker::cluster::Error::Ended { id: a0, status: a1, log: a2 } => { let _: node::wire::NodeId = a0; let _: std::process::ExitStatus = a1; let _: std::string::String = a2; }
    checker::cluster::Error::Sandbox { 0: a0 } => { let _: checker::sandbox::Error = a0; }
    checker::cluster::Error::Cancelled => { }
    checker::cluster::Error::NotReady { id: a0, why: a1, log: a2 } => { let _: node::wire::NodeId = a0; let _: std::string::String = a1; let _: std::string::String = a2; }
} }
fn f74(it: checker::cluster::Error) -> impl std::marker::Send + std::marker::Sync + std::fmt::Debug + std::fmt::Display + std::error::Error { it }
fn f75(it: checker::run::Error) -> impl std::convert::From<checker::cluster::Error> { it }
use checker::cluster::ClusterConfig as _;
fn f76(a0: std::path::PathBuf, a1: std::path::PathBuf, a2: u32, a3: std::vec::Vec<(node::wire::NodeId, std::net::SocketAddr)>, a4: serde_json::Value, a5: std::vec::Vec<std::string::String>) -> checker::cluster::ClusterConfig { checker::cluster::ClusterConfig { dir: a0, program: a1, partitions: a2, nodes: a3, limits: a4, arguments: a5 } }
fn f77(it: checker::cluster::ClusterConfig) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug { it }
use checker::cluster::free_addresses as _;
fn f78(a0: usize) -> std::io::Result<std::vec::Vec<std::net::SocketAddr>> { checker::cluster::free_addresses(a0) }
use checker::cluster::Quorate as _;
fn f79(a0: checker::cluster::ClusterConfig, a1: std::vec::Vec<checker::sandbox::Host>, a2: impl std::ops::Fn(node::wire::NodeId, node::wire::NodeId) -> std::net::SocketAddr) -> std::result::Result<checker::cluster::Quorate, checker::cluster::Error> { <checker::cluster::Quorate>::prepare(a0, a1, a2) }
fn f80<'it>(a0: &'it checker::cluster::Quorate, a1: impl std::ops::Fn(node::wire::NodeId, std::net::SocketAddr) -> std::net::SocketAddr) -> (node::config::Cluster, std::option::Option<node::config::Secret>) { <checker::cluster::Quorate>::view(a0, a1) }
fn f81(it: checker::cluster::Quorate) -> impl std::marker::Send + std::marker::Sync + checker::cluster::System { it }
use checker::cluster::Replica as _;
fn f82(a0: u64, a1: bool, a2: bool, a3: std::string::String, a4: u64, a5: std::option::Option<std::string::String>) -> checker::cluster::Replica { checker::cluster::Replica { group: a0, leads: a1, votes: a2, ballot: a3, applied: a4, digest: a5 } }
fn f83(it: checker::cluster::Replica) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::cluster::Status as _;
fn f84(a0: std::time::Duration, a1: std::vec::Vec<checker::cluster::Replica>) -> checker::cluster::Status { checker::cluster::Status { uptime: a0, replicas: a1 } }
fn f85(it: checker::cluster::Status) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::cluster::StatusClient as _;
fn f86<'it>(a0: &'it mut checker::cluster::StatusClient, a1: node::wire::NodeId) -> std::option::Option<checker::cluster::Status> { <checker::cluster::StatusClient>::status(a0, a1) }
fn f87(it: checker::cluster::StatusClient) -> impl std::marker::Send + std::marker::Sync { it }
use checker::cluster::NotReady as _;
fn f88(it: checker::cluster::NotReady) { match it {
    checker::cluster::NotReady::Yet { 0: a0 } => { let _: std::string::String = a0; }
    checker::cluster::NotReady::Ever { 0: a0 } => { let _: std::string::String = a0; }
} }
fn f89(it: checker::cluster::NotReady) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::convert::From<std::string::String> { it }
use checker::cluster::StatusReader as _;
fn f90(it: checker::cluster::StatusReader) -> std::boxed::Box<dyn std::ops::FnMut(node::wire::NodeId) -> std::option::Option<std::vec::Vec<checker::cluster::Replica>> + std::marker::Send> { it }
use checker::cluster::System as _;
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct T91;
impl checker::cluster::System for T91 {
    fn ids(self: &T91) -> std::vec::Vec<node::wire::NodeId> { panic!() }
    fn command(self: &T91, _: node::wire::NodeId) -> std::io::Result<std::process::Command> { panic!() }
    fn status(self: &T91, _: node::wire::NodeId) -> std::option::Option<checker::cluster::Status> { panic!() }
    fn status_reader(self: &T91) -> std::io::Result<checker::cluster::StatusReader> { panic!() }
    fn groups(self: &T91) -> std::vec::Vec<std::vec::Vec<node::wire::NodeId>> { panic!() }
    fn group_of(self: &T91, _: &str) -> u64 { panic!() }
    fn client(self: &T91, _: &checker::clients::Access, _: &checker::proxy::Proxy) -> std::io::Result<std::boxed::Box<dyn checker::clients::Client>> { panic!() }
}
fn f92<'it>(a0: &'it T91) -> std::vec::Vec<node::wire::NodeId> { <T91 as checker::cluster::System>::ids(a0) }
fn f93<'it>(a0: &'it T91, a1: node::wire::NodeId) -> std::io::Result<std::process::Command> { <T91 as checker::cluster::System>::command(a0, a1) }
fn f94<'it>(a0: &'it T91, a1: node::wire::NodeId) -> std::option::Option<&'it checker::sandbox::Host> { <T91 as checker::cluster::System>::host(a0, a1) }
fn f95<'it>(a0: &'it T91, a1: node::wire::NodeId) -> std::io::Result<()> { <T91 as checker::cluster::System>::replace_disk(a0, a1) }
fn f96<'it>(a0: &'it T91, a1: node::wire::NodeId) -> std::io::Result<checker::cluster::MemberCommands> { <T91 as checker::cluster::System>::member_commands(a0, a1) }
fn f97<'it>(a0: &'it T91, a1: node::wire::NodeId) -> std::result::Result<(), checker::cluster::NotReady> { <T91 as checker::cluster::System>::check_ready(a0, a1) }
fn f98<'it>(a0: &'it T91, a1: std::process::ExitStatus) -> std::option::Option<std::string::String> { <T91 as checker::cluster::System>::advice(a0, a1) }
fn f99<'it>(a0: &'it T91) -> std::option::Option<&'it str> { <T91 as checker::cluster::System>::version(a0) }
fn f100<'it>(a0: &'it T91, a1: node::wire::NodeId) -> std::option::Option<checker::cluster::Status> { <T91 as checker::cluster::System>::status(a0, a1) }
fn f101<'it>(a0: &'it T91) -> std::io::Result<checker::cluster::StatusReader> { <T91 as checker::cluster::System>::status_reader(a0) }
fn f102<'it>(a0: &'it T91) -> std::vec::Vec<std::vec::Vec<node::wire::NodeId>> { <T91 as checker::cluster::System>::groups(a0) }
fn f103<'it>(a0: &'it T91, a1: &str) -> u64 { <T91 as checker::cluster::System>::group_of(a0, a1) }
fn f104<'it>(a0: &'it T91, a1: &checker::clients::Access, a2: &checker::proxy::Proxy) -> std::io::Result<std::boxed::Box<dyn checker::clients::Client>> { <T91 as checker::cluster::System>::client(a0, a1, a2) }
use checker::cluster::TRUE_PERCENT as _;
const _: u32 = checker::cluster::TRUE_PERCENT;
use checker::cluster::Nodes as _;
fn f105(a0: std::boxed::Box<dyn checker::cluster::System>, a1: std::path::PathBuf, a2: std::option::Option<checker::cluster::clocks::Library>) -> checker::cluster::Nodes { <checker::cluster::Nodes>::new(a0, a1, a2) }
fn f106<'it>(a0: &'it checker::cluster::Nodes) -> &'it dyn checker::cluster::System { <checker::cluster::Nodes>::system(a0) }
fn f107<'it>(a0: &'it checker::cluster::Nodes) -> std::vec::Vec<node::wire::NodeId> { <checker::cluster::Nodes>::ids(a0) }
fn f108<'it>(a0: &'it checker::cluster::Nodes, a1: node::wire::NodeId) -> std::result::Result<(), checker::cluster::Error> { <checker::cluster::Nodes>::start(a0, a1) }
fn f109<'it>(a0: &'it checker::cluster::Nodes, a1: node::wire::NodeId, a2: std::process::Command) -> std::result::Result<(), checker::cluster::Error> { <checker::cluster::Nodes>::start_as(a0, a1, a2) }
fn f110<'it>(a0: &'it checker::cluster::Nodes) -> std::result::Result<(), checker::cluster::Error> { <checker::cluster::Nodes>::start_all(a0) }
fn f111<'it>(a0: &'it checker::cluster::Nodes, a1: &dyn std::ops::Fn(node::wire::NodeId, &str) -> bool) -> std::result::Result<(), checker::cluster::Error> { <checker::cluster::Nodes>::start_all_or_cancel(a0, a1) }
fn f112<'it>(a0: &'it checker::cluster::Nodes, a1: node::wire::NodeId) -> bool { <checker::cluster::Nodes>::kill(a0, a1) }
fn f113<'it>(a0: &'it checker::cluster::Nodes, a1: node::wire::NodeId) -> std::option::Option<&'it checker::disk::Disk> { <checker::cluster::Nodes>::disk(a0, a1) }
fn f114<'it>(a0: &'it checker::cluster::Nodes) -> std::option::Option<node::wire::NodeId> { <checker::cluster::Nodes>::changing(a0) }
fn f115<'it>(a0: &'it checker::cluster::Nodes, a1: node::wire::NodeId) -> bool { <checker::cluster::Nodes>::resume(a0, a1) }
fn f116<'it>(a0: &'it checker::cluster::Nodes) { <checker::cluster::Nodes>::freeze(a0) }
fn f117<'it>(a0: &'it checker::cluster::Nodes) -> bool { <checker::cluster::Nodes>::is_frozen(a0) }
fn f118<'it>(a0: &'it checker::cluster::Nodes) -> std::vec::Vec<checker::cluster::NodeProcess> { <checker::cluster::Nodes>::processes(a0) }
fn f119<'it>(a0: &'it checker::cluster::Nodes) -> std::option::Option<std::path::PathBuf> { <checker::cluster::Nodes>::cluster_file(a0) }
fn f120<'it>(a0: &'it checker::cluster::Nodes, a1: node::wire::NodeId) -> std::option::Option<u32> { <checker::cluster::Nodes>::process(a0, a1) }
fn f121<'it>(a0: &'it checker::cluster::Nodes) -> std::vec::Vec<(node::wire::NodeId, std::process::ExitStatus)> { <checker::cluster::Nodes>::ended(a0) }
fn f122<'it>(a0: &'it checker::cluster::Nodes) { <checker::cluster::Nodes>::forget_ended(a0) }
fn f123<'it>(a0: &'it checker::cluster::Nodes, a1: node::wire::NodeId) -> std::option::Option<std::vec::Vec<checker::cluster::Replica>> { <checker::cluster::Nodes>::status(a0, a1) }
fn f124<'it>(a0: &'it checker::cluster::Nodes, a1: u64) -> std::option::Option<node::wire::NodeId> { <checker::cluster::Nodes>::leader(a0, a1) }
fn f125<'it>(a0: &'it checker::cluster::Nodes, a1: node::wire::NodeId) -> std::string::String { <checker::cluster::Nodes>::log_tail(a0, a1) }
fn f126(it: checker::cluster::Nodes) -> impl std::marker::Send + std::marker::Sync { it }
fn f127(it: &checker::cluster::Nodes) -> impl checker::nemesis::Cluster { it }
use checker::cluster::NodeProcess as _;
fn f128(a0: node::wire::NodeId, a1: std::option::Option<u32>, a2: std::path::PathBuf, a3: std::path::PathBuf) -> checker::cluster::NodeProcess { checker::cluster::NodeProcess { id: a0, pid: a1, data: a2, log: a3 } }
fn f129(it: checker::cluster::NodeProcess) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::disk as _;
use checker::disk::DiskFault as _;
fn f130(it: checker::disk::DiskFault) { match it {
    checker::disk::DiskFault::Full => { }
    checker::disk::DiskFault::Slow => { }
} }
fn f131(it: checker::disk::DiskFault) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::fmt::Debug + serde::Serialize { it }
fn f132<'de>(it: checker::disk::DiskFault) -> impl serde::Deserialize<'de> { it }
use checker::disk::Disk as _;
fn f133(a0: &std::path::Path) -> std::io::Result<checker::disk::Disk> { <checker::disk::Disk>::mount(a0) }
fn f134<'it>(a0: &'it checker::disk::Disk) { <checker::disk::Disk>::sync(a0) }
fn f135<'it>(a0: &'it checker::disk::Disk, a1: checker::disk::DiskFault) { <checker::disk::Disk>::start(a0, a1) }
fn f136<'it>(a0: &'it checker::disk::Disk, a1: checker::disk::DiskFault) -> std::option::Option<u64> { <checker::disk::Disk>::affected(a0, a1) }
fn f137<'it>(a0: &'it checker::disk::Disk, a1: checker::disk::DiskFault) { <checker::disk::Disk>::heal(a0, a1) }
fn f138<'it>(a0: &'it checker::disk::Disk) -> std::io::Result<usize> { <checker::disk::Disk>::lose_power(a0) }
fn f139<'it>(a0: &'it checker::disk::Disk) -> std::io::Result<()> { <checker::disk::Disk>::erase(a0) }
fn f140(it: checker::disk::Disk) -> impl std::marker::Send + std::marker::Sync { it }
use checker::disk::is_supported as _;
fn f141() -> bool { checker::disk::is_supported() }
use checker::disk::stop_before_sync as _;
fn f142<'a>(a0: impl std::iter::Iterator<Item = &'a checker::disk::Disk>, a1: std::time::Duration) { checker::disk::stop_before_sync(a0, a1) }
use checker::exit as _;
use checker::exit::BAD_ARGUMENTS as _;
const _: u8 = checker::exit::BAD_ARGUMENTS;
use checker::exit::CRASHED as _;
const _: u8 = checker::exit::CRASHED;
use checker::exit::Finding as _;
fn f143(it: checker::exit::Finding) { match it {
    checker::exit::Finding::Valid => { }
    checker::exit::Finding::Vacuous => { }
    checker::exit::Finding::Unknown => { }
    checker::exit::Finding::Unreadable => { }
    checker::exit::Finding::Crashed => { }
    checker::exit::Finding::Invalid => { }
    checker::exit::Finding::Unproven => { }
} }
fn f144(a0: checker::exit::Finding) -> u8 { <checker::exit::Finding>::code(a0) }
fn f145(a0: checker::exit::Finding) -> &'static str { <checker::exit::Finding>::name(a0) }
fn f146(it: checker::exit::Finding) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::fmt::Debug + serde::Serialize { it }
fn f147<'de>(it: checker::exit::Finding) -> impl serde::Deserialize<'de> { it }
use checker::explain as _;
use checker::explain::transactions as _;
use checker::explain::transactions::Explainer as _;
fn f148<'a>(a0: &'a checker::history::History, a1: &'a checker::history::Transactions) -> checker::explain::transactions::Explainer<'a> { checker::explain::transactions::Explainer { history: a0, transactions: a1 } }
fn f149<'it>(a0: &'it checker::explain::transactions::Explainer<'_>, a1: &checker::transactions::Violation) -> checker::explain::transactions::Explanation { <checker::explain::transactions::Explainer<'_>>::explain(a0, a1) }
fn f150<'it>(a0: &'it checker::explain::transactions::Explainer<'_>, a1: std::option::Option<checker::linearizability::Limit>) -> std::string::String { <checker::explain::transactions::Explainer<'_>>::undecided(a0, a1) }
fn f151<'it>(a0: &'it checker::explain::transactions::Explainer<'_>, a1: u32, a2: &checker::transactions::Violation) -> std::string::String { <checker::explain::transactions::Explainer<'_>>::row(a0, a1, a2) }
fn f152<'it>(a0: &'it checker::explain::transactions::Explainer<'_>, a1: &checker::history::transactions::Step) -> std::string::String { <checker::explain::transactions::Explainer<'_>>::step(a0, a1) }
fn f153<'a>(it: checker::explain::transactions::Explainer<'a>) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy { it }
use checker::explain::transactions::Explanation as _;
fn f154(a0: std::string::String, a1: std::vec::Vec<u32>, a2: std::vec::Vec<std::string::String>) -> checker::explain::transactions::Explanation { checker::explain::transactions::Explanation { sentence: a0, transactions: a1, reasons: a2 } }
fn f155(it: checker::explain::transactions::Explanation) -> impl std::marker::Send + std::marker::Sync { it }
use checker::explain::Explainer as _;
fn f156<'a>(a0: &'a checker::history::History, a1: &'a checker::history::KeyHistory) -> checker::explain::Explainer<'a> { checker::explain::Explainer { history: a0, key: a1 } }
fn f157<'it>(a0: &'it checker::explain::Explainer<'_>, a1: &checker::linearizability::Violation) -> std::vec::Vec<checker::objects::Row> { <checker::explain::Explainer<'_>>::rows(a0, a1) }
fn f158<'it, 'a>(a0: &'it checker::explain::Explainer<'a>) -> std::string::String { <checker::explain::Explainer<'a>>::name(a0) }
fn f159<'it, 'a>(a0: &'it checker::explain::Explainer<'a>, a1: &checker::linearizability::Violation) -> checker::objects::Violation { <checker::explain::Explainer<'a>>::explain(a0, a1) }
fn f160<'it, 'a>(a0: &'it checker::explain::Explainer<'a>, a1: &checker::linearizability::Violation) -> std::string::String { <checker::explain::Explainer<'a>>::sentence(a0, a1) }
fn f161<'it, 'a>(a0: &'it checker::explain::Explainer<'a>, a1: &checker::history::Operation) -> std::string::String { <checker::explain::Explainer<'a>>::call(a0, a1) }
fn f162<'it, 'a>(a0: &'it checker::explain::Explainer<'a>, a1: &checker::history::Operation) -> std::string::String { <checker::explain::Explainer<'a>>::result(a0, a1) }
fn f163<'a>(it: checker::explain::Explainer<'a>) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy { it }
use checker::explain::Duration as _;
fn f164(a0: i128) -> checker::explain::Duration { checker::explain::Duration { 0: a0 } }
fn f165(it: checker::explain::Duration) -> impl std::marker::Send + std::marker::Sync + std::fmt::Display { it }
use checker::guard as _;
use checker::guard::SUBCOMMAND as _;
const _: &str = checker::guard::SUBCOMMAND;
use checker::guard::command as _;
fn f166(a0: &std::path::Path) -> std::io::Result<std::process::Command> { checker::guard::command(a0) }
use checker::guard::become_guarded as _;
fn f167(a0: u32, a1: &std::ffi::OsStr, a2: &[std::ffi::OsString]) -> std::io::Error { checker::guard::become_guarded(a0, a1, a2) }
use checker::history as _;
use checker::history::objects as _;
use checker::history::objects::ObjectHistory as _;
fn f168(a0: std::option::Option<std::sync::Arc<[u8]>>, a1: std::vec::Vec<checker::history::Operation<checker::history::objects::Done>>, a2: std::vec::Vec<checker::history::Operation<checker::history::objects::Done>>) -> checker::history::objects::ObjectHistory { checker::history::objects::ObjectHistory { key: a0, operations: a1, failed: a2 } }
fn f169(it: checker::history::ObjectHistory) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug + std::default::Default { it }
use checker::history::objects::Done as _;
fn f170(a0: checker::history::objects::Function, a1: checker::history::objects::Data) -> checker::history::objects::Done { checker::history::objects::Done { function: a0, data: a1 } }
fn f171(it: checker::history::objects::Done) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::fmt::Debug { it }
use checker::history::objects::Function as _;
fn f172(it: checker::history::objects::Function) { match it {
    checker::history::objects::Function::Read => { }
    checker::history::objects::Function::Add => { }
    checker::history::objects::Function::Enqueue => { }
    checker::history::objects::Function::Dequeue => { }
    checker::history::objects::Function::Drain => { }
    checker::history::objects::Function::Acquire => { }
    checker::history::objects::Function::Release => { }
    checker::history::objects::Function::Transfer => { }
} }
fn f173(a0: checker::history::objects::Function) -> &'static str { <checker::history::objects::Function>::name(a0) }
fn f174(it: checker::history::objects::Function) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::history::objects::Data as _;
fn f175(it: checker::history::objects::Data) { match it {
    checker::history::objects::Data::Nil => { }
    checker::history::objects::Data::One { 0: a0 } => { let _: checker::history::Value = a0; }
    checker::history::objects::Data::Many { 0: a0 } => { let _: std::vec::Vec<checker::history::Value> = a0; }
    checker::history::objects::Data::Map { 0: a0 } => { let _: std::vec::Vec<(checker::history::Value, checker::history::Value)> = a0; }
} }
fn f176(it: checker::history::objects::Data) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::fmt::Debug { it }
use checker::history::transactions as _;
use checker::history::transactions::Transactions as _;
fn f177(a0: checker::history::transactions::Objects, a1: std::vec::Vec<checker::history::transactions::Transaction>, a2: std::vec::Vec<checker::history::transactions::Step>, a3: checker::history::Values, a4: checker::history::Values, a5: std::vec::Vec<checker::history::transactions::Lists>, a6: std::vec::Vec<hashbrown::HashMap<checker::history::Value, checker::history::transactions::Write>>, a7: std::collections::BTreeSet<checker::history::transactions::Key>, a8: bool) -> checker::history::transactions::Transactions { checker::history::transactions::Transactions { objects: a0, all: a1, steps: a2, keys: a3, values: a4, lists: a5, writes: a6, ambiguous: a7, has_real_time: a8 } }
fn f178<'it>(a0: &'it checker::history::Transactions, a1: u32) -> &'it [checker::history::transactions::Step] { <checker::history::Transactions>::steps_of(a0, a1) }
fn f179<'it>(a0: &'it checker::history::Transactions, a1: u32) -> std::ops::Range<usize> { <checker::history::Transactions>::range_of(a0, a1) }
fn f180<'it>(a0: &'it checker::history::Transactions, a1: checker::history::transactions::Key, a2: checker::history::Value) -> std::option::Option<&'it checker::history::transactions::Write> { <checker::history::Transactions>::write(a0, a1, a2) }
fn f181<'it>(a0: &'it checker::history::Transactions, a1: &[u32]) -> checker::history::Transactions { <checker::history::Transactions>::part(a0, a1) }
fn f182<'it>(a0: &'it checker::history::Transactions, a1: checker::history::transactions::Key, a2: u32, a3: u32) -> &'it [checker::history::Value] { <checker::history::Transactions>::list(a0, a1, a2, a3) }
fn f183(it: checker::history::Transactions) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug + std::default::Default { it }
use checker::history::transactions::Objects as _;
fn f184(it: checker::history::transactions::Objects) { match it {
    checker::history::transactions::Objects::Lists => { }
    checker::history::transactions::Objects::Registers => { }
} }
fn f185(it: checker::history::transactions::Objects) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::default::Default + std::fmt::Debug { it }
use checker::history::transactions::Key as _;
fn f186(a0: u32) -> checker::history::transactions::Key { checker::history::transactions::Key { 0: a0 } }
fn f187(it: checker::history::transactions::Key) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug { it }
use checker::history::transactions::Transaction as _;
fn f188(it: &checker::history::transactions::Transaction) { let _: &u64 = &it.process; }
fn f189(it: &checker::history::transactions::Transaction) { let _: &checker::history::Rank = &it.invoke; }
fn f190(it: &checker::history::transactions::Transaction) { let _: &checker::history::Rank = &it.complete; }
fn f191(it: &checker::history::transactions::Transaction) { let _: &checker::history::transactions::Outcome = &it.outcome; }
fn f192(it: checker::history::transactions::Transaction) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::history::transactions::Outcome as _;
fn f193(it: checker::history::transactions::Outcome) { match it {
    checker::history::transactions::Outcome::Committed => { }
    checker::history::transactions::Outcome::Aborted => { }
    checker::history::transactions::Outcome::Indeterminate => { }
} }
fn f194(it: checker::history::transactions::Outcome) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::history::transactions::Step as _;
fn f195(a0: checker::history::transactions::Key, a1: checker::history::transactions::Access) -> checker::history::transactions::Step { checker::history::transactions::Step { key: a0, access: a1 } }
fn f196(it: checker::history::transactions::Step) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::history::transactions::Access as _;
fn f197(it: checker::history::transactions::Access) { match it {
    checker::history::transactions::Access::Write { 0: a0 } => { let _: checker::history::Value = a0; }
    checker::history::transactions::Access::Read { 0: a0 } => { let _: checker::history::Value = a0; }
    checker::history::transactions::Access::ReadList { branch: a0, length: a1 } => { let _: u32 = a0; let _: u32 = a1; }
} }
fn f198(it: checker::history::transactions::Access) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::history::transactions::Lists as _;
fn f199(a0: std::vec::Vec<std::vec::Vec<checker::history::Value>>) -> checker::history::transactions::Lists { checker::history::transactions::Lists { branches: a0 } }
fn f200(it: checker::history::transactions::Lists) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug + std::default::Default { it }
use checker::history::transactions::Write as _;
fn f201(a0: u32, a1: u32, a2: bool) -> checker::history::transactions::Write { checker::history::transactions::Write { transaction: a0, step: a1, is_overwritten: a2 } }
fn f202(it: checker::history::transactions::Write) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::history::ReadError as _;
fn f203(it: checker::history::ReadError) { match it {
    checker::history::ReadError::Io { 0: a0 } => { let _: std::io::Error = a0; }
    checker::history::ReadError::Malformed { line: a0, why: a1 } => { let _: u64 = a0; let _: std::string::String = a1; }
} }
fn f204(it: checker::history::ReadError) -> impl std::marker::Send + std::marker::Sync + std::fmt::Debug + std::fmt::Display + std::error::Error { it }
use checker::history::ObjectHistory as _;
use checker::history::FailedCas as _;
fn f205(it: checker::history::FailedCas) { match it {
    checker::history::FailedCas::Dropped => { }
    checker::history::FailedCas::Constraint => { }
} }
fn f206(it: checker::history::FailedCas) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default + clap::ValueEnum { it }
use checker::history::Keyed as _;
fn f207(it: checker::history::Keyed) { match it {
    checker::history::Keyed::Auto => { }
    checker::history::Keyed::Yes => { }
    checker::history::Keyed::No => { }
} }
fn f208(it: checker::history::Keyed) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default + clap::ValueEnum { it }
use checker::history::Nil as _;
fn f209(it: checker::history::Nil) { match it {
    checker::history::Nil::Missing => { }
    checker::history::Nil::Any => { }
} }
fn f210(it: checker::history::Nil) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default + clap::ValueEnum { it }
use checker::history::Pairing as _;
fn f211(a0: checker::history::Keyed, a1: checker::history::Nil, a2: checker::history::FailedCas) -> checker::history::Pairing { checker::history::Pairing { keyed: a0, nil: a1, failed_cas: a2 } }
fn f212(it: checker::history::Pairing) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default { it }
use checker::history::Format as _;
fn f213(it: checker::history::Format) { match it {
    checker::history::Format::Edn => { }
    checker::history::Format::Jsonl => { }
    checker::history::Format::Log => { }
    checker::history::Format::Text => { }
    checker::history::Format::Sessions => { }
} }
fn f214(it: checker::history::Format) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + clap::ValueEnum { it }
use checker::history::read as _;
fn f215(a0: impl std::io::Read, a1: std::option::Option<checker::history::Format>, a2: &checker::history::Pairing) -> std::result::Result<checker::history::History, checker::history::ReadError> { checker::history::read(a0, a1, a2) }
use checker::history::value as _;
fn f216(a0: &str) -> std::result::Result<std::option::Option<std::vec::Vec<u8>>, std::string::String> { checker::history::value(a0) }
use checker::history::Transactions as _;
use checker::history::Shown as _;
fn f217<'a>(a0: std::option::Option<&'a [u8]>) -> checker::history::Shown<'a> { checker::history::Shown { 0: a0 } }
fn f218<'it>(a0: &'it checker::history::Shown<'_>) -> serde_json::Value { <checker::history::Shown<'_>>::json(a0) }
fn f219<'a>(it: checker::history::Shown<'a>) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy { it }
fn f220(it: checker::history::Shown<'_>) -> impl std::fmt::Display { it }
use checker::history::Values as _;
fn f221() -> checker::history::Values { <checker::history::Values>::new() }
fn f222<'it>(a0: &'it mut checker::history::Values, a1: &[u8]) -> checker::history::Value { <checker::history::Values>::intern(a0, a1) }
fn f223<'it>(a0: &'it checker::history::Values) -> usize { <checker::history::Values>::len(a0) }
fn f224<'it>(a0: &'it checker::history::Values) -> bool { <checker::history::Values>::is_empty(a0) }
fn f225<'it>(a0: &'it checker::history::Values, a1: checker::history::Value) -> std::option::Option<&'it [u8]> { <checker::history::Values>::bytes(a0, a1) }
fn f226<'it>(a0: &'it checker::history::Values, a1: checker::history::Value) -> std::option::Option<i64> { <checker::history::Values>::integer(a0, a1) }
fn f227<'it>(a0: &'it checker::history::Values, a1: checker::history::Value) -> checker::history::Shown<'it> { <checker::history::Values>::shown(a0, a1) }
fn f228(it: checker::history::Values) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug + std::default::Default { it }
use checker::history::History as _;
fn f229(a0: std::vec::Vec<checker::history::KeyHistory>, a1: std::option::Option<checker::history::Transactions>, a2: std::vec::Vec<checker::history::ObjectHistory>, a3: checker::history::Values, a4: checker::history::Events, a5: std::vec::Vec<checker::history::Fault>, a6: checker::history::Counts) -> checker::history::History { checker::history::History { keys: a0, transactions: a1, objects: a2, values: a3, events: a4, faults: a5, counts: a6 } }
fn f230(it: checker::history::History) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug + std::default::Default { it }
use checker::history::Events as _;
fn f231<'it>(a0: &'it checker::history::Events, a1: checker::history::Rank) -> std::option::Option<u32> { <checker::history::Events>::line(a0, a1) }
fn f232<'it>(a0: &'it checker::history::Events, a1: checker::history::Rank) -> std::option::Option<i64> { <checker::history::Events>::time(a0, a1) }
fn f233(it: checker::history::Events) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug + std::default::Default { it }
use checker::history::Fault as _;
fn f234(a0: checker::history::Rank, a1: std::option::Option<i64>, a2: std::string::String) -> checker::history::Fault { checker::history::Fault { before: a0, time: a1, what: a2 } }
fn f235(it: checker::history::Fault) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::history::Counts as _;
fn f236(a0: u64, a1: u64, a2: u64, a3: std::option::Option<u64>, a4: u64) -> checker::history::Counts { checker::history::Counts { operations: a0, indeterminate: a1, failed: a2, first_append: a3, times_going_back: a4 } }
fn f237(it: checker::history::Counts) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default { it }
use checker::history::KeyHistory as _;
fn f238(a0: std::option::Option<std::sync::Arc<[u8]>>, a1: std::vec::Vec<checker::history::Operation>, a2: std::vec::Vec<checker::history::Value>) -> checker::history::KeyHistory { checker::history::KeyHistory { key: a0, operations: a1, aborted: a2 } }
fn f239(it: checker::history::KeyHistory) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default { it }
use checker::history::Rank as _;
fn f240(a0: u32) -> checker::history::Rank { checker::history::Rank { 0: a0 } }
fn f241() { let _: checker::history::Rank = <checker::history::Rank>::NEVER; }
fn f242(it: checker::history::Rank) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug + std::fmt::Display { it }
use checker::history::Value as _;
fn f243(a0: u32) -> checker::history::Value { checker::history::Value { 0: a0 } }
fn f244() { let _: checker::history::Value = <checker::history::Value>::MISSING; }
fn f245(it: checker::history::Value) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug + std::default::Default { it }
use checker::history::Operation as _;
fn f246<A>(a0: u64, a1: checker::history::Rank, a2: checker::history::Rank, a3: A) -> checker::history::Operation<A> { checker::history::Operation { process: a0, invoke: a1, complete: a2, action: a3 } }
fn f247<'it, A>(a0: &'it checker::history::Operation<A>) -> bool { <checker::history::Operation<A>>::is_indeterminate(a0) }
fn f248<A>(it: checker::history::Operation<A>) -> impl std::marker::Send where A: std::marker::Send { it }
fn f249<A>(it: checker::history::Operation<A>) -> impl std::marker::Sync where A: std::marker::Sync { it }
fn f250<A: std::clone::Clone>(it: checker::history::Operation<A>) -> impl std::clone::Clone { it }
fn f251<A: std::marker::Copy>(it: checker::history::Operation<A>) -> impl std::marker::Copy { it }
fn f252<A: std::cmp::PartialEq>(it: checker::history::Operation<A>) -> impl std::cmp::PartialEq { it }
fn f253<A: std::cmp::Eq>(it: checker::history::Operation<A>) -> impl std::cmp::Eq { it }
fn f254<A: std::hash::Hash>(it: checker::history::Operation<A>) -> impl std::hash::Hash { it }
fn f255<A: std::fmt::Debug>(it: checker::history::Operation<A>) -> impl std::fmt::Debug { it }
use checker::history::Action as _;
use checker::history::Seen as _;
use checker::linearizability as _;
use checker::linearizability::search as _;
use checker::linearizability::search::Outcome as _;
fn f256(it: checker::linearizability::search::Outcome) { match it {
    checker::linearizability::search::Outcome::Linearizable { 0: a0 } => { let _: std::vec::Vec<u32> = a0; }
    checker::linearizability::search::Outcome::Impossible { 0: a0 } => { let _: u32 = a0; }
    checker::linearizability::search::Outcome::Undecided { 0: a0 } => { let _: checker::linearizability::Undecided = a0; }
} }
fn f257(it: checker::linearizability::search::Outcome) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::linearizability::search::search as _;
fn f258<S: checker::linearizability::spec::Spec>(a0: &mut S, a1: &[checker::history::Operation<<S as checker::linearizability::spec::Spec>::Action>], a2: &checker::linearizability::Bounds) -> checker::linearizability::search::Outcome { checker::linearizability::search::search::<S>(a0, a1, a2) }
use checker::linearizability::search::search_in_passes as _;
fn f259<S: checker::linearizability::spec::Spec>(a0: &mut S, a1: &[checker::history::Operation<<S as checker::linearizability::spec::Spec>::Action>], a2: &checker::linearizability::Bounds, a3: &[usize]) -> checker::linearizability::search::Outcome { checker::linearizability::search::search_in_passes::<S>(a0, a1, a2, a3) }
use checker::linearizability::spec as _;
use checker::linearizability::spec::State as _;
fn f260(a0: u32) -> checker::linearizability::spec::State { checker::linearizability::spec::State { 0: a0 } }
fn f261(it: checker::linearizability::spec::State) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug { it }
use checker::linearizability::spec::Effect as _;
fn f262(it: checker::linearizability::spec::Effect) { match it {
    checker::linearizability::spec::Effect::None => { }
    checker::linearizability::spec::Effect::Overwrite => { }
    checker::linearizability::spec::Effect::Blind => { }
    checker::linearizability::spec::Effect::Any => { }
} }
fn f263(it: checker::linearizability::spec::Effect) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::linearizability::spec::Spec as _;
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct T264;
impl checker::linearizability::spec::Spec for T264 {
    type Action = Any;
    fn initial(self: &mut T264) -> checker::linearizability::spec::State { panic!() }
    fn step(self: &mut T264, _: checker::linearizability::spec::State, _: &<T264 as checker::linearizability::spec::Spec>::Action) -> std::option::Option<checker::linearizability::spec::State> { panic!() }
}
fn f265<'it>(a0: &'it mut T264) -> checker::linearizability::spec::State { <T264 as checker::linearizability::spec::Spec>::initial(a0) }
fn f266<'it>(a0: &'it mut T264, a1: checker::linearizability::spec::State, a2: &<T264 as checker::linearizability::spec::Spec>::Action) -> std::option::Option<checker::linearizability::spec::State> { <T264 as checker::linearizability::spec::Spec>::step(a0, a1, a2) }
fn f267<'it>(a0: &'it T264, a1: &<T264 as checker::linearizability::spec::Spec>::Action) -> checker::linearizability::spec::Effect { <T264 as checker::linearizability::spec::Spec>::effect(a0, a1) }
fn f268<'it>(a0: &'it mut T264, a1: &[checker::history::Operation<<T264 as checker::linearizability::spec::Spec>::Action>]) -> std::vec::Vec<checker::history::Rank> { <T264 as checker::linearizability::spec::Spec>::prepare(a0, a1) }
fn f269<'it>(a0: &'it T264, a1: checker::linearizability::spec::State, a2: checker::history::Rank) -> checker::linearizability::spec::State { <T264 as checker::linearizability::spec::Spec>::canonical(a0, a1, a2) }
fn f270<'it>(a0: &'it T264, a1: checker::linearizability::spec::State, a2: checker::history::Rank) -> bool { <T264 as checker::linearizability::spec::Spec>::is_noticeable(a0, a1, a2) }
use checker::linearizability::spec::Register as _;
fn f271(a0: checker::history::Value) -> checker::linearizability::spec::Register { <checker::linearizability::spec::Register>::new(a0) }
fn f272(it: checker::linearizability::spec::Register) -> impl std::marker::Send + std::marker::Sync + checker::linearizability::spec::Spec { it }
use checker::linearizability::check as _;
fn f273(a0: &checker::history::KeyHistory, a1: &checker::history::Values, a2: checker::history::Value, a3: &checker::linearizability::Bounds) -> std::result::Result<checker::linearizability::Verdict, checker::linearizability::Unproven> { checker::linearizability::check(a0, a1, a2, a3) }
use checker::linearizability::check_all as _;
fn f274(a0: &checker::history::History, a1: checker::history::Value, a2: &checker::linearizability::Bounds) -> std::vec::Vec<std::result::Result<checker::linearizability::Verdict, checker::linearizability::Unproven>> { checker::linearizability::check_all(a0, a1, a2) }
use checker::linearizability::Bounds as _;
fn f275(a0: u64, a1: u64, a2: std::option::Option<std::time::Duration>) -> checker::linearizability::Bounds { checker::linearizability::Bounds { configurations: a0, memory_bytes: a1, time: a2 } }
fn f276(it: checker::linearizability::Bounds) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::fmt::Debug + std::default::Default { it }
use checker::linearizability::Cause as _;
fn f277(it: checker::linearizability::Cause) { match it {
    checker::linearizability::Cause::Phantom => { }
    checker::linearizability::Cause::Aborted => { }
    checker::linearizability::Cause::FromTheFuture => { }
    checker::linearizability::Cause::WentBack => { }
    checker::linearizability::Cause::Stale => { }
    checker::linearizability::Cause::LostWrite => { }
    checker::linearizability::Cause::DoubleCas => { }
    checker::linearizability::Cause::Contradiction => { }
    checker::linearizability::Cause::CasCycle => { }
    checker::linearizability::Cause::Interleaved => { }
    checker::linearizability::Cause::NoOrder => { }
} }
fn f278(a0: checker::linearizability::Cause) -> &'static str { <checker::linearizability::Cause>::name(a0) }
fn f279(it: checker::linearizability::Cause) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use checker::linearizability::Evidence as _;
fn f280(a0: checker::history::Operation, a1: checker::history::Operation, a2: std::option::Option<usize>) -> checker::linearizability::Evidence { checker::linearizability::Evidence { operation: a0, counts_as: a1, shown_by: a2 } }
fn f281(it: checker::linearizability::Evidence) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::linearizability::Limit as _;
fn f282(it: checker::linearizability::Limit) { match it {
    checker::linearizability::Limit::Configurations => { }
    checker::linearizability::Limit::Memory => { }
    checker::linearizability::Limit::Time => { }
} }
fn f283(it: checker::linearizability::Limit) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use checker::linearizability::Undecided as _;
fn f284(a0: checker::linearizability::Limit, a1: u64, a2: checker::history::Rank) -> checker::linearizability::Undecided { checker::linearizability::Undecided { limit: a0, configurations: a1, reached: a2 } }
fn f285(it: checker::linearizability::Undecided) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::fmt::Display { it }
use checker::linearizability::Unproven as _;
fn f286(a0: std::string::String) -> checker::linearizability::Unproven { checker::linearizability::Unproven { claim: a0 } }
fn f287(it: checker::linearizability::Unproven) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::fmt::Display + std::error::Error { it }
use checker::linearizability::Verdict as _;
fn f288<W, V>(it: checker::linearizability::Verdict<W, V>) { match it {
    checker::linearizability::Verdict::Valid { witness: a0 } => { let _: W = a0; }
    checker::linearizability::Verdict::Invalid { violations: a0, omitted: a1 } => { let _: std::vec::Vec<V> = a0; let _: u64 = a1; }
    checker::linearizability::Verdict::Unknown { 0: a0 } => { let _: checker::linearizability::Undecided = a0; }
} }
fn f289<'it, W, V>(a0: &'it checker::linearizability::Verdict<W, V>) -> &'it [V] { <checker::linearizability::Verdict<W, V>>::violations(a0) }
fn f290<W, V>(it: checker::linearizability::Verdict<W, V>) -> impl std::marker::Send where W: std::marker::Send, V: std::marker::Send { it }
fn f291<W, V>(it: checker::linearizability::Verdict<W, V>) -> impl std::marker::Sync where W: std::marker::Sync, V: std::marker::Sync { it }
fn f292<W: std::clone::Clone, V: std::clone::Clone>(it: checker::linearizability::Verdict<W, V>) -> impl std::clone::Clone { it }
fn f293<W: std::cmp::PartialEq, V: std::cmp::PartialEq>(it: checker::linearizability::Verdict<W, V>) -> impl std::cmp::PartialEq { it }
fn f294<W: std::cmp::Eq, V: std::cmp::Eq>(it: checker::linearizability::Verdict<W, V>) -> impl std::cmp::Eq { it }
fn f295<W: std::fmt::Debug, V: std::fmt::Debug>(it: checker::linearizability::Verdict<W, V>) -> impl std::fmt::Debug { it }
use checker::linearizability::Violation as _;
fn f296(a0: checker::linearizability::Cause, a1: std::vec::Vec<checker::linearizability::Evidence>, a2: usize, a3: std::option::Option<usize>) -> checker::linearizability::Violation { checker::linearizability::Violation { cause: a0, evidence: a1, offending: a2, conflicting: a3 } }
fn f297(it: checker::linearizability::Violation) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::nemesis as _;
use checker::nemesis::Options as _;
fn f298(a0: std::vec::Vec<checker::nemesis::Kind>, a1: u64, a2: u64, a3: std::vec::Vec<node::wire::NodeId>, a4: bool, a5: bool, a6: bool) -> checker::nemesis::Options { checker::nemesis::Options { kinds: a0, interval_ms: a1, time_limit_ms: a2, nodes: a3, sees_votes: a4, finds_leader: a5, is_sandboxed: a6 } }
fn f299(it: checker::nemesis::Options) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::nemesis::draw as _;
fn f300(a0: u64, a1: &checker::nemesis::Options) -> checker::nemesis::Plan { checker::nemesis::draw(a0, a1) }
use checker::nemesis::Cluster as _;
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct T301;
impl checker::nemesis::Cluster for T301 {
    fn kill(self: &mut T301, _: node::wire::NodeId) -> std::io::Result<()> { panic!() }
    fn lose_power(self: &mut T301, _: &[node::wire::NodeId]) -> std::io::Result<usize> { panic!() }
    fn start_disk_fault(self: &mut T301, _: node::wire::NodeId, _: checker::disk::DiskFault) -> std::io::Result<()> { panic!() }
    fn disk_affected(self: &mut T301, _: node::wire::NodeId, _: checker::disk::DiskFault) -> u64 { panic!() }
    fn heal_disk_fault(self: &mut T301, _: node::wire::NodeId, _: checker::disk::DiskFault) { panic!() }
    fn restart(self: &mut T301, _: node::wire::NodeId) -> std::io::Result<()> { panic!() }
    fn exhaust_memory(self: &mut T301, _: node::wire::NodeId) -> std::io::Result<()> { panic!() }
    fn start_change(self: &mut T301, _: node::wire::NodeId, _: bool) -> std::io::Result<bool> { panic!() }
    fn changing(self: &T301) -> std::option::Option<node::wire::NodeId> { panic!() }
    fn discard_disk(self: &mut T301) { panic!() }
    fn pause(self: &mut T301, _: node::wire::NodeId) -> std::io::Result<()> { panic!() }
    fn resume(self: &mut T301, _: node::wire::NodeId) -> std::io::Result<()> { panic!() }
    fn set_clock(self: &mut T301, _: node::wire::NodeId, _: u32, _: u32) -> std::io::Result<()> { panic!() }
    fn set_time(self: &mut T301, _: node::wire::NodeId, _: i64) -> std::io::Result<u64> { panic!() }
    fn clock_is_off(self: &mut T301, _: node::wire::NodeId) -> bool { panic!() }
    fn leader(self: &mut T301, _: usize) -> std::option::Option<node::wire::NodeId> { panic!() }
}
fn f302<'it>(a0: &'it mut T301, a1: node::wire::NodeId) -> std::io::Result<()> { <T301 as checker::nemesis::Cluster>::kill(a0, a1) }
fn f303<'it>(a0: &'it mut T301, a1: &[node::wire::NodeId]) -> std::io::Result<usize> { <T301 as checker::nemesis::Cluster>::lose_power(a0, a1) }
fn f304<'it>(a0: &'it mut T301, a1: node::wire::NodeId, a2: checker::disk::DiskFault) -> std::io::Result<()> { <T301 as checker::nemesis::Cluster>::start_disk_fault(a0, a1, a2) }
fn f305<'it>(a0: &'it mut T301, a1: node::wire::NodeId, a2: checker::disk::DiskFault) -> u64 { <T301 as checker::nemesis::Cluster>::disk_affected(a0, a1, a2) }
fn f306<'it>(a0: &'it mut T301, a1: node::wire::NodeId, a2: checker::disk::DiskFault) { <T301 as checker::nemesis::Cluster>::heal_disk_fault(a0, a1, a2) }
fn f307<'it>(a0: &'it mut T301, a1: node::wire::NodeId) -> std::io::Result<()> { <T301 as checker::nemesis::Cluster>::restart(a0, a1) }
fn f308<'it>(a0: &'it mut T301, a1: node::wire::NodeId) -> std::io::Result<()> { <T301 as checker::nemesis::Cluster>::exhaust_memory(a0, a1) }
fn f309<'it>(a0: &'it mut T301, a1: node::wire::NodeId, a2: bool) -> std::io::Result<bool> { <T301 as checker::nemesis::Cluster>::start_change(a0, a1, a2) }
fn f310<'it>(a0: &'it T301) -> std::option::Option<node::wire::NodeId> { <T301 as checker::nemesis::Cluster>::changing(a0) }
fn f311<'it>(a0: &'it mut T301) { <T301 as checker::nemesis::Cluster>::discard_disk(a0) }
fn f312<'it>(a0: &'it mut T301, a1: node::wire::NodeId) -> std::io::Result<()> { <T301 as checker::nemesis::Cluster>::pause(a0, a1) }
fn f313<'it>(a0: &'it mut T301, a1: node::wire::NodeId) -> std::io::Result<()> { <T301 as checker::nemesis::Cluster>::resume(a0, a1) }
fn f314<'it>(a0: &'it mut T301, a1: node::wire::NodeId, a2: u32, a3: u32) -> std::io::Result<()> { <T301 as checker::nemesis::Cluster>::set_clock(a0, a1, a2, a3) }
fn f315<'it>(a0: &'it mut T301, a1: node::wire::NodeId, a2: i64) -> std::io::Result<u64> { <T301 as checker::nemesis::Cluster>::set_time(a0, a1, a2) }
fn f316<'it>(a0: &'it mut T301, a1: node::wire::NodeId) -> bool { <T301 as checker::nemesis::Cluster>::clock_is_off(a0, a1) }
fn f317<'it>(a0: &'it mut T301, a1: usize) -> std::option::Option<node::wire::NodeId> { <T301 as checker::nemesis::Cluster>::leader(a0, a1) }
use checker::nemesis::Event as _;
fn f318(a0: u64, a1: usize, a2: checker::nemesis::EventKind) -> checker::nemesis::Event { checker::nemesis::Event { at_ms: a0, step: a1, kind: a2 } }
fn f319(it: checker::nemesis::Event) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::nemesis::EventKind as _;
fn f320(it: checker::nemesis::EventKind) { match it {
    checker::nemesis::EventKind::Started { nodes: a0, links: a1, leader: a2 } => { let _: std::vec::Vec<node::wire::NodeId> = a0; let _: std::vec::Vec<checker::proxy::Link> = a1; let _: std::option::Option<node::wire::NodeId> = a2; }
    checker::nemesis::EventKind::TookEffect => { }
    checker::nemesis::EventKind::Triggered { 0: a0 } => { let _: checker::proxy::Triggered = a0; }
    checker::nemesis::EventKind::Healed { affected: a0 } => { let _: u64 = a0; }
} }
fn f321(it: checker::nemesis::EventKind) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::nemesis::RunClock as _;
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct T322;
impl checker::nemesis::RunClock for T322 {
    fn now_ms(self: &T322) -> u64 { panic!() }
    fn wait_until(self: &mut T322, _: u64) -> bool { panic!() }
}
fn f323<'it>(a0: &'it T322) -> u64 { <T322 as checker::nemesis::RunClock>::now_ms(a0) }
fn f324<'it>(a0: &'it mut T322, a1: u64) -> bool { <T322 as checker::nemesis::RunClock>::wait_until(a0, a1) }
use checker::nemesis::execute as _;
fn f325(a0: &checker::nemesis::Plan, a1: &mut dyn checker::nemesis::Cluster, a2: &checker::proxy::Proxy, a3: &mut dyn checker::nemesis::RunClock, a4: &mut dyn std::ops::FnMut(checker::nemesis::Event)) -> std::io::Result<()> { checker::nemesis::execute(a0, a1, a2, a3, a4) }
use checker::nemesis::Fault as _;
fn f326(it: checker::nemesis::Fault) { match it {
    checker::nemesis::Fault::Kill { 0: a0 } => { let _: checker::nemesis::Target = a0; }
    checker::nemesis::Fault::KillVoters => { }
    checker::nemesis::Fault::Pause { 0: a0 } => { let _: checker::nemesis::Target = a0; }
    checker::nemesis::Fault::Suspend { 0: a0 } => { let _: checker::nemesis::Target = a0; }
    checker::nemesis::Fault::RestartAll => { }
    checker::nemesis::Fault::PowerLoss { 0: a0 } => { let _: checker::nemesis::Target = a0; }
    checker::nemesis::Fault::Disk { fault: a0, target: a1 } => { let _: checker::disk::DiskFault = a0; let _: checker::nemesis::Target = a1; }
    checker::nemesis::Fault::Cpu { 0: a0 } => { let _: checker::nemesis::Target = a0; }
    checker::nemesis::Fault::Memory { 0: a0 } => { let _: checker::nemesis::Target = a0; }
    checker::nemesis::Fault::Replace { 0: a0 } => { let _: checker::nemesis::Target = a0; }
    checker::nemesis::Fault::Remove { 0: a0 } => { let _: checker::nemesis::Target = a0; }
    checker::nemesis::Fault::Partition { 0: a0 } => { let _: checker::nemesis::Shape = a0; }
    checker::nemesis::Fault::LinkFaults { kind: a0, target: a1, link_faults: a2 } => { let _: checker::nemesis::Kind = a0; let _: checker::nemesis::Target = a1; let _: checker::proxy::LinkFaults = a2; }
    checker::nemesis::Fault::Clock { target: a0, percent: a1, jump_ms: a2 } => { let _: checker::nemesis::Target = a0; let _: u32 = a1; let _: u32 = a2; }
    checker::nemesis::Fault::Time { target: a0, offset_ms: a1 } => { let _: checker::nemesis::Target = a0; let _: i64 = a1; }
} }
fn f327<'it>(a0: &'it checker::nemesis::Fault) -> checker::nemesis::Kind { <checker::nemesis::Fault>::kind(a0) }
fn f328(a0: checker::nemesis::Fault) -> bool { <checker::nemesis::Fault>::wants_leader(a0) }
fn f329(a0: checker::nemesis::Fault) -> checker::nemesis::Fault { <checker::nemesis::Fault>::without_leader(a0) }
fn f330(a0: checker::nemesis::Fault) -> std::option::Option<checker::nemesis::Target> { <checker::nemesis::Fault>::target(a0) }
fn f331(it: checker::nemesis::Fault) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + serde::Serialize + std::fmt::Display { it }
fn f332<'de>(it: checker::nemesis::Fault) -> impl serde::Deserialize<'de> { it }
use checker::nemesis::Kind as _;
fn f333(it: checker::nemesis::Kind) { match it {
    checker::nemesis::Kind::Kill => { }
    checker::nemesis::Kind::Pause => { }
    checker::nemesis::Kind::Partition => { }
    checker::nemesis::Kind::Loss => { }
    checker::nemesis::Kind::Delay => { }
    checker::nemesis::Kind::Duplicate => { }
    checker::nemesis::Kind::Reorder => { }
    checker::nemesis::Kind::Corrupt => { }
    checker::nemesis::Kind::Reset => { }
    checker::nemesis::Kind::Clock => { }
    checker::nemesis::Kind::RestartAll => { }
    checker::nemesis::Kind::PowerLoss => { }
    checker::nemesis::Kind::DiskFull => { }
    checker::nemesis::Kind::DiskSlow => { }
    checker::nemesis::Kind::Cpu => { }
    checker::nemesis::Kind::Memory => { }
    checker::nemesis::Kind::Member => { }
} }
fn f334(a0: checker::nemesis::Kind) -> bool { <checker::nemesis::Kind>::needs_disk(a0) }
fn f335(it: checker::nemesis::Kind) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::fmt::Debug + std::default::Default + serde::Serialize + clap::ValueEnum + std::fmt::Display { it }
fn f336<'de>(it: checker::nemesis::Kind) -> impl serde::Deserialize<'de> { it }
use checker::nemesis::Plan as _;
fn f337(a0: std::vec::Vec<checker::nemesis::Step>) -> checker::nemesis::Plan { checker::nemesis::Plan { steps: a0 } }
fn f338<'it>(a0: &'it checker::nemesis::Plan, a1: impl std::ops::Fn(checker::nemesis::Fault) -> bool, a2: u64, a3: u64) -> checker::nemesis::Plan { <checker::nemesis::Plan>::again(a0, a1, a2, a3) }
fn f339(it: checker::nemesis::Plan) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default + serde::Serialize + std::fmt::Display { it }
fn f340<'de>(it: checker::nemesis::Plan) -> impl serde::Deserialize<'de> { it }
use checker::nemesis::Shape as _;
fn f341(it: checker::nemesis::Shape) { match it {
    checker::nemesis::Shape::One => { }
    checker::nemesis::Shape::Leader => { }
    checker::nemesis::Shape::Halves => { }
    checker::nemesis::Shape::Minority => { }
    checker::nemesis::Shape::MajoritiesRing => { }
    checker::nemesis::Shape::Bridge => { }
    checker::nemesis::Shape::OneWayIn => { }
    checker::nemesis::Shape::OneWayOut => { }
    checker::nemesis::Shape::QuorumLoss => { }
    checker::nemesis::Shape::Constrained => { }
    checker::nemesis::Shape::Chained => { }
} }
fn f342() { let _: [checker::nemesis::Shape; 11] = <checker::nemesis::Shape>::ALL; }
fn f343(a0: checker::nemesis::Shape) -> bool { <checker::nemesis::Shape>::wants_leader(a0) }
fn f344(a0: checker::nemesis::Shape, a1: &[node::wire::NodeId]) -> std::vec::Vec<checker::proxy::Link> { <checker::nemesis::Shape>::cuts(a0, a1) }
fn f345(a0: checker::nemesis::Shape, a1: &[node::wire::NodeId]) -> std::option::Option<std::vec::Vec<checker::proxy::Link>> { <checker::nemesis::Shape>::first_cuts(a0, a1) }
fn f346(it: checker::nemesis::Shape) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::fmt::Debug + serde::Serialize + std::fmt::Display { it }
fn f347<'de>(it: checker::nemesis::Shape) -> impl serde::Deserialize<'de> { it }
use checker::nemesis::Step as _;
fn f348(a0: u64, a1: u64, a2: checker::nemesis::Fault, a3: std::vec::Vec<node::wire::NodeId>) -> checker::nemesis::Step { checker::nemesis::Step { at_ms: a0, heal_ms: a1, fault: a2, order: a3 } }
fn f349(it: checker::nemesis::Step) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + serde::Serialize + std::fmt::Display { it }
fn f350<'de>(it: checker::nemesis::Step) -> impl serde::Deserialize<'de> { it }
use checker::nemesis::Target as _;
fn f351(it: checker::nemesis::Target) { match it {
    checker::nemesis::Target::Leader => { }
    checker::nemesis::Target::One => { }
    checker::nemesis::Target::Minority => { }
    checker::nemesis::Target::All => { }
} }
fn f352(a0: checker::nemesis::Target, a1: usize) -> usize { <checker::nemesis::Target>::of(a0, a1) }
fn f353(it: checker::nemesis::Target) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + serde::Serialize + std::fmt::Display { it }
fn f354<'de>(it: checker::nemesis::Target) -> impl serde::Deserialize<'de> { it }
use checker::object as _;
use checker::object::Specification as _;
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct T355;
impl stateright::semantics::SequentialSpec for T355 { type Op = Any; type Ret = Any; fn invoke(&mut self, _: &Any) -> Any { Any } }
use checker::object::Comparable as _;
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct T356;
use checker::object::Call as _;
fn f357<O, R>(a0: u64, a1: O, a2: u64, a3: std::option::Option<(u64, R)>) -> checker::object::Call<O, R> { checker::object::Call { process: a0, op: a1, invoked: a2, completed: a3 } }
fn f358<O, R>(it: checker::object::Call<O, R>) -> impl std::marker::Send where O: std::marker::Send, R: std::marker::Send { it }
fn f359<O, R>(it: checker::object::Call<O, R>) -> impl std::marker::Sync where O: std::marker::Sync, R: std::marker::Sync { it }
fn f360<O: std::clone::Clone, R: std::clone::Clone>(it: checker::object::Call<O, R>) -> impl std::clone::Clone { it }
fn f361<O: std::cmp::PartialEq, R: std::cmp::PartialEq>(it: checker::object::Call<O, R>) -> impl std::cmp::PartialEq { it }
fn f362<O: std::fmt::Debug, R: std::fmt::Debug>(it: checker::object::Call<O, R>) -> impl std::fmt::Debug { it }
use checker::object::Verdict as _;
fn f363<O, R>(it: checker::object::Verdict<O, R>) { match it {
    checker::object::Verdict::Valid { 0: a0 } => { let _: std::vec::Vec<checker::object::Call<O, R>> = a0; }
    checker::object::Verdict::Invalid { 0: a0 } => { let _: std::vec::Vec<checker::object::Call<O, R>> = a0; }
    checker::object::Verdict::Unknown { 0: a0 } => { let _: checker::linearizability::Undecided = a0; }
} }
fn f364<O, R>(it: checker::object::Verdict<O, R>) -> impl std::marker::Send where O: std::marker::Send, R: std::marker::Send { it }
fn f365<O, R>(it: checker::object::Verdict<O, R>) -> impl std::marker::Sync where O: std::marker::Sync, R: std::marker::Sync { it }
fn f366<O: std::clone::Clone, R: std::clone::Clone>(it: checker::object::Verdict<O, R>) -> impl std::clone::Clone { it }
fn f367<O: std::cmp::PartialEq, R: std::cmp::PartialEq>(it: checker::object::Verdict<O, R>) -> impl std::cmp::PartialEq { it }
fn f368<O: std::fmt::Debug, R: std::fmt::Debug>(it: checker::object::Verdict<O, R>) -> impl std::fmt::Debug { it }
use checker::object::check as _;
fn f369<S: checker::object::Specification>(a0: impl std::iter::IntoIterator<Item = checker::object::Call<<S as stateright::semantics::SequentialSpec>::Op, <S as stateright::semantics::SequentialSpec>::Ret>>, a1: S, a2: &checker::linearizability::Bounds) -> std::result::Result<checker::object::Verdict<<S as stateright::semantics::SequentialSpec>::Op, <S as stateright::semantics::SequentialSpec>::Ret>, checker::linearizability::Unproven> { checker::object::check::<S>(a0, a1, a2) }
use checker::objects as _;
use checker::objects::Kind as _;
fn f370(it: checker::objects::Kind) { match it {
    checker::objects::Kind::Set => { }
    checker::objects::Kind::SetByElement => { }
    checker::objects::Kind::Queue => { }
    checker::objects::Kind::Mutex => { }
    checker::objects::Kind::Counter => { }
    checker::objects::Kind::Bank => { }
} }
fn f371(a0: checker::objects::Kind) -> &'static str { <checker::objects::Kind>::name(a0) }
fn f372(it: checker::objects::Kind) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::objects::Row as _;
fn f373(a0: u64, a1: checker::history::Rank, a2: checker::history::Rank, a3: std::string::String, a4: std::string::String) -> checker::objects::Row { checker::objects::Row { process: a0, invoke: a1, complete: a2, call: a3, result: a4 } }
fn f374(it: checker::objects::Row) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug { it }
use checker::objects::Verdict as _;
fn f375(it: checker::objects::Verdict) -> checker::linearizability::Verdict<std::option::Option<std::vec::Vec<checker::history::Rank>>, checker::objects::Violation> { it }
use checker::objects::Violation as _;
fn f376(a0: std::string::String, a1: std::vec::Vec<checker::objects::Row>, a2: usize) -> checker::objects::Violation { checker::objects::Violation { sentence: a0, operations: a1, offending: a2 } }
fn f377(it: checker::objects::Violation) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug { it }
use checker::objects::check as _;
fn f378(a0: checker::objects::Kind, a1: &checker::history::ObjectHistory, a2: &checker::history::Values, a3: &checker::linearizability::Bounds) -> std::result::Result<std::result::Result<checker::objects::Verdict, checker::linearizability::Unproven>, (checker::history::Rank, std::string::String)> { checker::objects::check(a0, a1, a2, a3) }
use checker::process as _;
use checker::process::Process as _;
fn f379<'a>(a0: u64, a1: std::boxed::Box<dyn checker::clients::Client>, a2: &'a checker::recorder::Recorder) -> checker::process::Process<'a> { <checker::process::Process<'a>>::new(a0, a1, a2) }
fn f380<'it, 'a>(a0: &'it mut checker::process::Process<'a>, a1: &checker::workload::Operation) -> checker::workload::Completion { <checker::process::Process<'a>>::perform(a0, a1) }
fn f381<'a>(it: checker::process::Process<'a>) -> impl std::marker::Send { it }
use checker::process::Shared as _;
fn f382<'a>(a0: &'a checker::recorder::Recorder, a1: &'a checker::workload::RateLimit, a2: &'a checker::workload::SeenValues, a3: usize, a4: std::time::Instant, a5: &'a std::sync::atomic::AtomicBool) -> checker::process::Shared<'a> { checker::process::Shared { recorder: a0, rate_limit: a1, seen_values: a2, clients: a3, started: a4, is_over: a5 } }
fn f383<'a>(it: checker::process::Shared<'a>) -> impl std::marker::Send + std::marker::Sync { it }
use checker::process::ClientLoad as _;
fn f384<'a>(a0: usize, a1: checker::workload::Generator, a2: &'a [u64]) -> checker::process::ClientLoad<'a> { checker::process::ClientLoad { number: a0, generator: a1, starts: a2 } }
fn f385<'a>(it: checker::process::ClientLoad<'a>) -> impl std::marker::Send + std::marker::Sync { it }
use checker::process::run_client as _;
fn f386(a0: checker::process::ClientLoad<'_>, a1: std::boxed::Box<dyn checker::clients::Client>, a2: &checker::process::Shared<'_>) -> std::io::Result<()> { checker::process::run_client(a0, a1, a2) }
use checker::proxy as _;
use checker::proxy::Device as _;
fn f387(a0: checker::proxy::Endpoint, a1: std::net::Ipv4Addr, a2: std::fs::File) -> checker::proxy::Device { checker::proxy::Device { end: a0, address: a1, tun: a2 } }
fn f388(it: checker::proxy::Device) -> impl std::marker::Send + std::marker::Sync { it }
use checker::proxy::Endpoint as _;
fn f389(it: checker::proxy::Endpoint) { match it {
    checker::proxy::Endpoint::Node { 0: a0 } => { let _: node::wire::NodeId = a0; }
    checker::proxy::Endpoint::Client { 0: a0 } => { let _: u32 = a0; }
} }
fn f390(it: checker::proxy::Endpoint) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug + std::fmt::Display { it }
use checker::proxy::Link as _;
fn f391(a0: checker::proxy::Endpoint, a1: checker::proxy::Endpoint) -> checker::proxy::Link { checker::proxy::Link { from: a0, to: a1 } }
fn f392(a0: node::wire::NodeId, a1: node::wire::NodeId) -> checker::proxy::Link { <checker::proxy::Link>::between(a0, a1) }
fn f393(a0: checker::proxy::Link) -> checker::proxy::Link { <checker::proxy::Link>::back(a0) }
fn f394(a0: checker::proxy::Link, a1: node::wire::NodeId) -> bool { <checker::proxy::Link>::has_end(a0, a1) }
fn f395(it: checker::proxy::Link) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug + std::fmt::Display { it }
use checker::proxy::Counts as _;
fn f396(a0: u64, a1: u64, a2: u64, a3: u64, a4: u64, a5: u64, a6: u64, a7: u64, a8: u64, a9: u64, a10: u64) -> checker::proxy::Counts { checker::proxy::Counts { received: a0, passed: a1, cut: a2, lost: a3, crowded: a4, duplicated: a5, replayed: a6, reordered: a7, corrupted: a8, reset: a9, delayed: a10 } }
fn f397<'it>(a0: &'it checker::proxy::Counts, a1: &checker::proxy::LinkFaults) -> u64 { <checker::proxy::Counts>::affected(a0, a1) }
fn f398(it: checker::proxy::Counts) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default { it }
use checker::proxy::LinkFaults as _;
fn f399(a0: bool, a1: u16, a2: u16, a3: u16, a4: u16, a5: u16, a6: u16, a7: u16, a8: u16, a9: u16) -> checker::proxy::LinkFaults { checker::proxy::LinkFaults { cut: a0, loss: a1, burst_max: a2, duplicate: a3, replay: a4, reorder: a5, corrupt: a6, reset: a7, delay_ms: a8, jitter_ms: a9 } }
fn f400() { let _: checker::proxy::LinkFaults = <checker::proxy::LinkFaults>::NONE; }
fn f401() { let _: checker::proxy::LinkFaults = <checker::proxy::LinkFaults>::CUT; }
fn f402(a0: checker::proxy::LinkFaults, a1: checker::proxy::LinkFaults) -> checker::proxy::LinkFaults { <checker::proxy::LinkFaults>::and(a0, a1) }
fn f403(it: checker::proxy::LinkFaults) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default + serde::Serialize + std::fmt::Display { it }
fn f404<'de>(it: checker::proxy::LinkFaults) -> impl serde::Deserialize<'de> where checker::proxy::LinkFaults: std::default::Default { it }
use checker::proxy::OVERTAKEN_MAX as _;
const _: u64 = checker::proxy::OVERTAKEN_MAX;
use checker::proxy::Triggered as _;
fn f405(it: checker::proxy::Triggered) { match it {
    checker::proxy::Triggered::Promised { candidate: a0, voters: a1 } => { let _: node::wire::NodeId = a0; let _: std::vec::Vec<node::wire::NodeId> = a1; }
    checker::proxy::Triggered::Accepted => { }
} }
fn f406(it: checker::proxy::Triggered) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::proxy::Proxy as _;
fn f407(a0: &[(node::wire::NodeId, std::net::SocketAddr)], a1: u32, a2: u64) -> std::io::Result<checker::proxy::Proxy> { <checker::proxy::Proxy>::start(a0, a1, a2) }
fn f408(a0: std::vec::Vec<checker::proxy::Device>, a1: u64) -> std::io::Result<checker::proxy::Proxy> { <checker::proxy::Proxy>::start_between(a0, a1) }
fn f409<'it>(a0: &'it checker::proxy::Proxy, a1: checker::proxy::Endpoint, a2: node::wire::NodeId) -> std::net::SocketAddr { <checker::proxy::Proxy>::address(a0, a1, a2) }
fn f410<'it>(a0: &'it checker::proxy::Proxy) -> std::vec::Vec<checker::proxy::Link> { <checker::proxy::Proxy>::links(a0) }
fn f411<'it>(a0: &'it checker::proxy::Proxy, a1: checker::proxy::Link, a2: checker::proxy::LinkFaults) { <checker::proxy::Proxy>::set(a0, a1, a2) }
fn f412<'it>(a0: &'it checker::proxy::Proxy, a1: checker::proxy::Link) -> checker::proxy::LinkFaults { <checker::proxy::Proxy>::link_faults(a0, a1) }
fn f413<'it>(a0: &'it checker::proxy::Proxy, a1: node::wire::NodeId, a2: usize) { <checker::proxy::Proxy>::set_vote_trigger(a0, a1, a2) }
fn f414<'it>(a0: &'it checker::proxy::Proxy) { <checker::proxy::Proxy>::remove_vote_trigger(a0) }
fn f415<'it>(a0: &'it checker::proxy::Proxy) -> std::option::Option<checker::proxy::Triggered> { <checker::proxy::Proxy>::triggered(a0) }
fn f416<'it>(a0: &'it checker::proxy::Proxy) { <checker::proxy::Proxy>::heal(a0) }
fn f417<'it>(a0: &'it checker::proxy::Proxy) -> std::collections::BTreeMap<checker::proxy::Link, checker::proxy::Counts> { <checker::proxy::Proxy>::counters(a0) }
fn f418(it: checker::proxy::Proxy) -> impl std::marker::Send + std::marker::Sync { it }
use checker::recorder as _;
use checker::recorder::Recorder as _;
fn f419(a0: &std::path::Path) -> std::io::Result<checker::recorder::Recorder> { <checker::recorder::Recorder>::create(a0) }
fn f420<'it>(a0: &'it checker::recorder::Recorder) -> std::time::Instant { <checker::recorder::Recorder>::started(a0) }
fn f421<'it>(a0: &'it checker::recorder::Recorder) -> std::time::SystemTime { <checker::recorder::Recorder>::started_at(a0) }
fn f422<'it>(a0: &'it checker::recorder::Recorder, a1: u64, a2: &checker::workload::Operation) { <checker::recorder::Recorder>::invoked(a0, a1, a2) }
fn f423<'it>(a0: &'it checker::recorder::Recorder, a1: u64, a2: &checker::workload::Operation, a3: &checker::workload::Completion) { <checker::recorder::Recorder>::completed(a0, a1, a2, a3) }
fn f424<'it>(a0: &'it checker::recorder::Recorder, a1: checker::nemesis::Kind, a2: std::string::String, a3: bool) -> usize { <checker::recorder::Recorder>::fault_started(a0, a1, a2, a3) }
fn f425<'it>(a0: &'it checker::recorder::Recorder, a1: usize, a2: u64, a3: bool) { <checker::recorder::Recorder>::fault_healed(a0, a1, a2, a3) }
fn f426<'it>(a0: &'it checker::recorder::Recorder, a1: &str) { <checker::recorder::Recorder>::note(a0, a1) }
fn f427<'it>(a0: &'it checker::recorder::Recorder) -> checker::recorder::Counts { <checker::recorder::Recorder>::counts(a0) }
fn f428<'it>(a0: &'it checker::recorder::Recorder, a1: usize) -> std::vec::Vec<usize> { <checker::recorder::Recorder>::keys_without_write(a0, a1) }
fn f429<'it>(a0: &'it checker::recorder::Recorder, a1: usize) -> usize { <checker::recorder::Recorder>::keys(a0, a1) }
fn f430<'it>(a0: &'it checker::recorder::Recorder) -> std::vec::Vec<checker::recorder::Fault> { <checker::recorder::Recorder>::faults(a0) }
fn f431<'it>(a0: &'it checker::recorder::Recorder) -> std::vec::Vec<std::string::String> { <checker::recorder::Recorder>::active_faults(a0) }
fn f432<'it>(a0: &'it checker::recorder::Recorder) -> std::option::Option<std::string::String> { <checker::recorder::Recorder>::last_error(a0) }
fn f433<'it>(a0: &'it checker::recorder::Recorder) -> std::io::Result<u64> { <checker::recorder::Recorder>::flush(a0) }
fn f434<'it>(a0: &'it checker::recorder::Recorder) { <checker::recorder::Recorder>::load_ended(a0) }
fn f435<'it>(a0: &'it checker::recorder::Recorder) -> bool { <checker::recorder::Recorder>::has_failed(a0) }
fn f436<'it>(a0: &'it checker::recorder::Recorder) -> std::io::Result<()> { <checker::recorder::Recorder>::finish(a0) }
fn f437(it: checker::recorder::Recorder) -> impl std::marker::Send + std::marker::Sync { it }
use checker::recorder::ByKind as _;
fn f438(it: checker::recorder::ByKind) -> [u64; 5] { it }
use checker::recorder::Counts as _;
fn f439(a0: u64, a1: checker::recorder::ByKind, a2: u64, a3: u64) -> checker::recorder::Counts { checker::recorder::Counts { invoked: a0, ok: a1, failed: a2, indeterminate: a3 } }
fn f440(it: checker::recorder::Counts) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default + serde::Serialize { it }
fn f441<'de>(it: checker::recorder::Counts) -> impl serde::Deserialize<'de> { it }
use checker::recorder::Fault as _;
fn f442(a0: checker::nemesis::Kind, a1: std::string::String, a2: u64, a3: std::option::Option<u64>, a4: u64, a5: u64, a6: checker::recorder::ByKind, a7: std::option::Option<u64>, a8: u64) -> checker::recorder::Fault { checker::recorder::Fault { kind: a0, what: a1, started: a2, healed: a3, quorum_ns: a4, affected: a5, ok: a6, written: a7, write_outage_ns: a8 } }
fn f443(it: checker::recorder::Fault) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default + serde::Serialize { it }
fn f444<'de>(it: checker::recorder::Fault) -> impl serde::Deserialize<'de> { it }
use checker::report as _;
use checker::report::print as _;
fn f445(a0: &std::path::Path) -> std::result::Result<checker::exit::Finding, checker::store::Error> { checker::report::print(a0) }
use checker::report::rebuild as _;
fn f446(a0: &std::path::Path) -> std::result::Result<std::path::PathBuf, checker::store::Error> { checker::report::rebuild(a0) }
use checker::run as _;
use checker::run::Error as _;
fn f447(it: checker::run::Error) { match it {
    checker::run::Error::NoProgram { 0: a0 } => { let _: std::path::PathBuf = a0; }
    checker::run::Error::Impossible { 0: a0, 1: a1 } => { let _: checker::nemesis::Kind = a0; let _: &'static str = a1; }
    checker::run::Error::Replay { 0: a0 } => { let _: checker::store::Error = a0; }
    checker::run::Error::File { 0: a0 } => { let _: node::config::Error = a0; }
    checker::run::Error::Cluster { 0: a0 } => { let _: checker::cluster::Error = a0; }
    checker::run::Error::Io { what: a0, error: a1 } => { let _: &'static str = a0; let _: std::io::Error = a1; }
    checker::run::Error::History { 0: a0 } => { let _: checker::history::ReadError = a0; }
} }
fn f448<'it>(a0: &'it checker::run::Error) -> u8 { <checker::run::Error>::code(a0) }
fn f449(it: checker::run::Error) -> impl std::marker::Send + std::marker::Sync + std::fmt::Debug + std::convert::From<checker::cluster::Error> + std::fmt::Display + std::error::Error { it }
use checker::run::DEFAULT_STORE as _;
const _: &str = checker::run::DEFAULT_STORE;
use checker::run::Plan as _;
fn f450(a0: checker::store::Test, a1: bool, a2: std::path::PathBuf, a3: std::option::Option<std::path::PathBuf>, a4: std::sync::Arc<[std::vec::Vec<u64>]>) -> checker::run::Plan { checker::run::Plan { test: a0, is_lenient: a1, store: a2, node_bin: a3, starts: a4 } }
fn f451<'it>(a0: &'it checker::run::Plan) -> std::time::Duration { <checker::run::Plan>::time_limit(a0) }
fn f452<'it>(a0: &'it mut checker::run::Plan, a1: &[node::wire::NodeId]) -> std::result::Result<std::option::Option<checker::cluster::clocks::Library>, checker::run::Error> { <checker::run::Plan>::complete(a0, a1) }
fn f453<'it>(a0: &'it checker::run::Plan) -> bool { <checker::run::Plan>::has_disks(a0) }
fn f454<'it>(a0: &'it checker::run::Plan) -> std::time::Duration { <checker::run::Plan>::failover(a0) }
fn f455<'it>(a0: &'it checker::run::Plan) -> bool { <checker::run::Plan>::survives_minority(a0) }
fn f456<'it>(a0: &'it checker::run::Plan) -> bool { <checker::run::Plan>::finds_leader(a0) }
fn f457<'it>(a0: &'it checker::run::Plan) -> std::vec::Vec<checker::workload::Kind> { <checker::run::Plan>::operations(a0) }
fn f458<'it>(a0: &'it checker::run::Plan) -> checker::verify::Plan { <checker::run::Plan>::verifying(a0) }
fn f459<'it>(a0: &'it checker::run::Plan) -> std::string::String { <checker::run::Plan>::name(a0) }
fn f460<'it>(a0: &'it checker::run::Plan, a1: &checker::store::RunDir) -> std::string::String { <checker::run::Plan>::replay_command(a0, a1) }
fn f461<'it>(a0: &'it checker::run::Plan, a1: usize) -> checker::workload::Generator { <checker::run::Plan>::generator(a0, a1) }
fn f462(it: checker::run::Plan) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug { it }
use checker::run::Replay as _;
fn f463(a0: std::path::PathBuf, a1: std::path::PathBuf, a2: bool, a3: std::option::Option<std::path::PathBuf>, a4: std::string::String) -> checker::run::Replay { checker::run::Replay { dir: a0, store: a1, stop_at_first: a2, node_bin: a3, command: a4 } }
fn f464(it: checker::run::Replay) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug { it }
use checker::run::Shrink as _;
fn f465(a0: checker::run::Replay, a1: u32) -> checker::run::Shrink { checker::run::Shrink { replay: a0, tries: a1 } }
fn f466(it: checker::run::Shrink) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug { it }
use checker::run::shrink as _;
fn f467(a0: &checker::run::Shrink) -> std::result::Result<checker::exit::Finding, checker::run::Error> { checker::run::shrink(a0) }
use checker::run::run as _;
fn f468(a0: &checker::run::Plan) -> std::result::Result<checker::exit::Finding, checker::run::Error> { checker::run::run(a0) }
use checker::run::replay as _;
fn f469(a0: &checker::run::Replay) -> std::result::Result<checker::exit::Finding, checker::run::Error> { checker::run::replay(a0) }
use checker::sandbox as _;
use checker::sandbox::Error as _;
fn f470(it: checker::sandbox::Error) { match it {
    checker::sandbox::Error::Namespaces { 0: a0 } => { let _: std::io::Error = a0; }
    checker::sandbox::Error::Tun { 0: a0 } => { let _: std::io::Error = a0; }
    checker::sandbox::Error::Disk { 0: a0 } => { let _: std::io::Error = a0; }
    checker::sandbox::Error::Network { 0: a0 } => { let _: std::io::Error = a0; }
    checker::sandbox::Error::Names { 0: a0 } => { let _: std::io::Error = a0; }
} }
fn f471(it: checker::sandbox::Error) -> impl std::marker::Send + std::marker::Sync + std::fmt::Debug + std::fmt::Display + std::error::Error { it }
use checker::sandbox::SUBCOMMAND as _;
const _: &str = checker::sandbox::SUBCOMMAND;
use checker::sandbox::become_init as _;
fn f472(a0: &str, a1: &[std::string::String]) -> std::io::Result<u8> { checker::sandbox::become_init(a0, a1) }
use checker::sandbox::Host as _;
fn f473(it: &checker::sandbox::Host) { let _: &std::option::Option<checker::disk::Disk> = &it.disk; }
fn f474(a0: u16) -> std::result::Result<(checker::sandbox::Host, std::fs::File), checker::sandbox::Error> { <checker::sandbox::Host>::create(a0) }
fn f475<'it, 'a>(a0: &'it checker::sandbox::Host, a1: impl std::iter::Iterator<Item = (&'a str, &'a str)>) -> std::io::Result<std::process::Command> { <checker::sandbox::Host>::command(a0, a1) }
fn f476<'it>(a0: &'it checker::sandbox::Host, a1: &str, a2: &std::path::Path) -> std::result::Result<std::string::String, std::string::String> { <checker::sandbox::Host>::run(a0, a1, a2) }
fn f477<'it>(a0: &'it checker::sandbox::Host, a1: &mut std::process::Command) -> std::io::Result<std::process::Child> { <checker::sandbox::Host>::spawn(a0, a1) }
fn f478(it: checker::sandbox::Host) -> impl std::marker::Send + std::marker::Sync { it }
use checker::sandbox::address as _;
fn f479(a0: u16) -> std::net::Ipv4Addr { checker::sandbox::address(a0) }
use checker::sandbox::clients_address as _;
fn f480() -> std::net::Ipv4Addr { checker::sandbox::clients_address() }
use checker::sandbox::enter as _;
fn f481() -> std::result::Result<(), checker::sandbox::Error> { checker::sandbox::enter() }
use checker::sandbox::clients_device as _;
fn f482() -> std::result::Result<std::fs::File, checker::sandbox::Error> { checker::sandbox::clients_device() }
use checker::sandbox::signal as _;
fn f483(a0: &std::process::Child, a1: rustix::process::Signal) -> bool { checker::sandbox::signal(a0, a1) }
use checker::sandbox::set_time as _;
fn f484(a0: &std::process::Child, a1: i64) -> std::io::Result<u64> { checker::sandbox::set_time(a0, a1) }
use checker::sandbox::kill_largest as _;
fn f485(a0: &std::process::Child) -> bool { checker::sandbox::kill_largest(a0) }
use checker::stdio as _;
use checker::stdio::Stdout as _;
fn f486() -> checker::stdio::Stdout { <checker::stdio::Stdout>::lock() }
fn f487(it: checker::stdio::Stdout) -> impl std::io::Write { it }
use checker::stdio::print as _;
fn f488(a0: impl std::fmt::Display) -> std::io::Result<()> { checker::stdio::print(a0) }
use checker::stdio::print_error as _;
fn f489(a0: impl std::fmt::Display) { checker::stdio::print_error(a0) }
use checker::store as _;
use checker::store::Error as _;
fn f490<'it>(a0: &'it checker::store::Error) -> u8 { <checker::store::Error>::code(a0) }
fn f491(it: checker::store::Error) -> impl std::marker::Send + std::marker::Sync + std::fmt::Debug + std::fmt::Display + std::error::Error { it }
use checker::store::Results as _;
fn f492(a0: checker::exit::Finding, a1: u8, a2: std::vec::Vec<std::string::String>, a3: bool, a4: bool, a5: std::string::String, a6: u64, a7: std::string::String, a8: checker::recorder::Counts, a9: u64, a10: bool, a11: std::vec::Vec<checker::recorder::Fault>, a12: serde_json::Value) -> checker::store::Results { checker::store::Results { verdict: a0, exit_code: a1, reasons: a2, ended_early: a3, stopped_at_first: a4, replay: a5, seed: a6, begun_at: a7, counts: a8, final_reads: a9, replicas_compared: a10, faults: a11, history: a12 } }
fn f493(a0: &std::path::Path) -> std::result::Result<checker::store::Results, checker::store::Error> { <checker::store::Results>::read(a0) }
fn f494(it: checker::store::Results) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug + serde::Serialize { it }
fn f495<'de>(it: checker::store::Results) -> impl serde::Deserialize<'de> { it }
use checker::store::Test as _;
fn f496(a0: std::string::String, a1: std::option::Option<checker::systems::Source>, a2: std::option::Option<std::string::String>, a3: u64, a4: u16, a5: u64, a6: usize, a7: u32, a8: usize, a9: checker::workload::Workload, a10: std::option::Option<checker::transactions::Level>, a11: std::vec::Vec<checker::nemesis::Kind>, a12: u64, a13: u32, a14: bool, a15: bool, a16: checker::nemesis::Plan) -> checker::store::Test { checker::store::Test { command: a0, system: a1, system_version: a2, seed: a3, nodes: a4, time_limit_ms: a5, concurrency: a6, rate: a7, keys: a8, workload: a9, consistency: a10, nemesis: a11, nemesis_interval_ms: a12, partitions: a13, stop_at_first: a14, is_replay: a15, schedule: a16 } }
fn f497(a0: &std::path::Path) -> std::result::Result<checker::store::Test, checker::store::Error> { <checker::store::Test>::read(a0) }
fn f498(it: checker::store::Test) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug + std::default::Default + serde::Serialize { it }
fn f499<'de>(it: checker::store::Test) -> impl serde::Deserialize<'de> { it }
use checker::store::RunDir as _;
fn f500(a0: &std::path::Path, a1: &str) -> std::io::Result<checker::store::RunDir> { <checker::store::RunDir>::create(a0, a1) }
fn f501<'it>(a0: &'it checker::store::RunDir, a1: &std::path::Path) -> std::io::Result<()> { <checker::store::RunDir>::make_latest(a0, a1) }
fn f502(a0: checker::store::RunDir) -> std::io::Result<()> { <checker::store::RunDir>::remove(a0) }
fn f503<'it>(a0: &'it checker::store::RunDir) -> &'it std::path::Path { <checker::store::RunDir>::path(a0) }
fn f504<'it>(a0: &'it checker::store::RunDir) -> std::path::PathBuf { <checker::store::RunDir>::nodes(a0) }
fn f505<'it>(a0: &'it checker::store::RunDir) -> std::path::PathBuf { <checker::store::RunDir>::history(a0) }
fn f506<'it>(a0: &'it checker::store::RunDir) -> std::path::PathBuf { <checker::store::RunDir>::leaders(a0) }
fn f507<'it>(a0: &'it checker::store::RunDir, a1: &checker::store::Test) -> std::io::Result<()> { <checker::store::RunDir>::write_test(a0, a1) }
fn f508<'it>(a0: &'it checker::store::RunDir, a1: &impl serde::Serialize) -> std::io::Result<()> { <checker::store::RunDir>::write_results(a0, a1) }
fn f509(it: checker::store::RunDir) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug { it }
use checker::summary as _;
use checker::summary::print as _;
fn f510(a0: &std::path::Path) -> std::result::Result<checker::exit::Finding, checker::store::Error> { checker::summary::print(a0) }
use checker::systems as _;
use checker::systems::Source as _;
fn f511(it: &checker::systems::Source) { let _: &std::string::String = &it.name; }
fn f512(it: &checker::systems::Source) { let _: &std::collections::BTreeMap<std::string::String, std::string::String> = &it.set; }
fn f513(a0: &str, a1: &[std::string::String]) -> std::result::Result<checker::systems::Source, std::string::String> { <checker::systems::Source>::read(a0, a1) }
fn f514<'it>(a0: &'it checker::systems::Source) -> &'it str { <checker::systems::Source>::short_name(a0) }
fn f515<'it>(a0: &'it checker::systems::Source) -> u16 { <checker::systems::Source>::nodes(a0) }
fn f516<'it>(a0: &'it checker::systems::Source) -> std::time::Duration { <checker::systems::Source>::failover(a0) }
fn f517<'it>(a0: &'it checker::systems::Source) -> bool { <checker::systems::Source>::survives_minority(a0) }
fn f518<'it>(a0: &'it checker::systems::Source) -> bool { <checker::systems::Source>::finds_leader(a0) }
fn f519<'it>(a0: &'it checker::systems::Source) -> std::vec::Vec<checker::workload::Kind> { <checker::systems::Source>::operations(a0) }
fn f520<'it>(a0: &'it checker::systems::Source) -> std::vec::Vec<std::string::String> { <checker::systems::Source>::alarms(a0) }
fn f521<'it>(a0: &'it checker::systems::Source, a1: checker::workload::Workload) -> std::result::Result<(), std::string::String> { <checker::systems::Source>::check_workload(a0, a1) }
fn f522<'it>(a0: &'it checker::systems::Source) -> std::option::Option<checker::transactions::Level> { <checker::systems::Source>::promise(a0) }
fn f523<'it>(a0: &'it checker::systems::Source) -> std::result::Result<(), std::string::String> { <checker::systems::Source>::check(a0) }
fn f524(it: checker::systems::Source) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + serde::Serialize { it }
fn f525<'de>(it: checker::systems::Source) -> impl serde::Deserialize<'de> { it }
use checker::systems::doctor as _;
fn f526() -> std::result::Result<(), std::string::String> { checker::systems::doctor() }
use checker::systems::write_new as _;
fn f527(a0: &str) -> std::io::Result<()> { checker::systems::write_new(a0) }
use checker::systems::try_system as _;
fn f528(a0: &checker::systems::Source) -> std::result::Result<(), std::string::String> { checker::systems::try_system(a0) }
use checker::systems::Described as _;
fn f529(a0: &checker::systems::Source, a1: u16, a2: std::path::PathBuf, a3: bool, a4: u64) -> std::result::Result<(checker::systems::Described, checker::proxy::Proxy), checker::cluster::Error> { <checker::systems::Described>::prepare(a0, a1, a2, a3, a4) }
fn f530(it: checker::systems::Described) -> impl std::marker::Send + std::marker::Sync + checker::cluster::System { it }
use checker::transactions as _;
use checker::transactions::Counterexample as _;
fn f531(a0: checker::transactions::Level, a1: checker::transactions::Refutation) -> checker::transactions::Counterexample { checker::transactions::Counterexample { level: a0, proof: a1 } }
fn f532(it: checker::transactions::Counterexample) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::transactions::Anomaly as _;
fn f533(it: checker::transactions::Anomaly) { match it {
    checker::transactions::Anomaly::GarbageRead => { }
    checker::transactions::Anomaly::DuplicateElements => { }
    checker::transactions::Anomaly::AbortedRead => { }
    checker::transactions::Anomaly::IntermediateRead => { }
    checker::transactions::Anomaly::DirtyUpdate => { }
    checker::transactions::Anomaly::IncompatibleOrder => { }
    checker::transactions::Anomaly::FutureRead => { }
    checker::transactions::Anomaly::Internal => { }
    checker::transactions::Anomaly::OwnWriteMissed => { }
    checker::transactions::Anomaly::LostUpdate => { }
} }
fn f534(a0: checker::transactions::Anomaly) -> &'static str { <checker::transactions::Anomaly>::name(a0) }
fn f535(a0: checker::transactions::Anomaly, a1: checker::transactions::Level) -> bool { <checker::transactions::Anomaly>::violates(a0, a1) }
fn f536(it: checker::transactions::Anomaly) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug { it }
use checker::transactions::Observation as _;
fn f537(a0: checker::transactions::Anomaly, a1: u32, a2: std::option::Option<u32>, a3: checker::history::transactions::Key, a4: std::option::Option<checker::history::Value>) -> checker::transactions::Observation { checker::transactions::Observation { anomaly: a0, by: a1, other: a2, key: a3, value: a4 } }
fn f538(it: checker::transactions::Observation) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::transactions::Checked as _;
fn f539(a0: std::vec::Vec<(checker::transactions::Level, checker::transactions::Status)>, a1: std::vec::Vec<checker::transactions::Violation>, a2: std::collections::BTreeMap<checker::transactions::Anomaly, u64>, a3: bool, a4: std::option::Option<checker::linearizability::Limit>) -> checker::transactions::Checked { checker::transactions::Checked { levels: a0, violations: a1, omitted: a2, is_vacuous: a3, limit: a4 } }
fn f540<'it>(a0: &'it checker::transactions::Checked, a1: checker::transactions::Level) -> bool { <checker::transactions::Checked>::holds(a0, a1) }
fn f541<'it>(a0: &'it checker::transactions::Checked, a1: checker::transactions::Level) -> std::option::Option<&'it checker::transactions::Status> { <checker::transactions::Checked>::status(a0, a1) }
fn f542<'it>(a0: &'it checker::transactions::Checked) -> std::vec::Vec<checker::transactions::Level> { <checker::transactions::Checked>::strongest(a0) }
fn f543(it: checker::transactions::Checked) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug { it }
use checker::transactions::Status as _;
fn f544(it: checker::transactions::Status) { match it {
    checker::transactions::Status::Holds { 0: a0 } => { let _: std::vec::Vec<checker::transactions::Moment> = a0; }
    checker::transactions::Status::Violated { 0: a0 } => { let _: usize = a0; }
    checker::transactions::Status::Unknown => { }
} }
fn f545(it: checker::transactions::Status) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::transactions::Violation as _;
fn f546(it: checker::transactions::Violation) { match it {
    checker::transactions::Violation::Observation { 0: a0 } => { let _: checker::transactions::Observation = a0; }
    checker::transactions::Violation::Cycle { 0: a0 } => { let _: checker::transactions::Cycle = a0; }
    checker::transactions::Violation::Counterexample { 0: a0 } => { let _: checker::transactions::Counterexample = a0; }
} }
fn f547<'it>(a0: &'it checker::transactions::Violation) -> std::string::String { <checker::transactions::Violation>::name(a0) }
fn f548<'it>(a0: &'it checker::transactions::Violation, a1: &checker::transactions::Violation) -> bool { <checker::transactions::Violation>::has_cause_of(a0, a1) }
fn f549<'it>(a0: &'it checker::transactions::Violation, a1: checker::transactions::Level) -> bool { <checker::transactions::Violation>::violates(a0, a1) }
fn f550(it: checker::transactions::Violation) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::transactions::Cycle as _;
fn f551(a0: std::vec::Vec<checker::transactions::Link>) -> checker::transactions::Cycle { checker::transactions::Cycle { links: a0 } }
fn f552<'it>(a0: &'it checker::transactions::Cycle, a1: checker::transactions::Level) -> bool { <checker::transactions::Cycle>::violates(a0, a1) }
fn f553<'it>(a0: &'it checker::transactions::Cycle) -> std::string::String { <checker::transactions::Cycle>::name(a0) }
fn f554<'it>(a0: &'it checker::transactions::Cycle) -> usize { <checker::transactions::Cycle>::missed(a0) }
fn f555<'it>(a0: &'it checker::transactions::Cycle) -> bool { <checker::transactions::Cycle>::has_adjacent_misses(a0) }
fn f556(it: checker::transactions::Cycle) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::transactions::Link as _;
fn f557(a0: u32, a1: u32, a2: checker::transactions::Why) -> checker::transactions::Link { checker::transactions::Link { from: a0, to: a1, why: a2 } }
fn f558(it: checker::transactions::Link) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::transactions::Level as _;
fn f559(it: checker::transactions::Level) { match it {
    checker::transactions::Level::ReadUncommitted => { }
    checker::transactions::Level::ReadCommitted => { }
    checker::transactions::Level::MonotonicAtomicView => { }
    checker::transactions::Level::ReadAtomic => { }
    checker::transactions::Level::Causal => { }
    checker::transactions::Level::RepeatableRead => { }
    checker::transactions::Level::SnapshotIsolation => { }
    checker::transactions::Level::StrongSessionSnapshotIsolation => { }
    checker::transactions::Level::StrongSnapshotIsolation => { }
    checker::transactions::Level::Serializable => { }
    checker::transactions::Level::StrongSessionSerializable => { }
    checker::transactions::Level::StrictSerializable => { }
} }
fn f560() -> impl std::iter::DoubleEndedIterator<Item = checker::transactions::Level> + std::clone::Clone { <checker::transactions::Level>::all() }
fn f561(a0: checker::transactions::Level) -> std::string::String { <checker::transactions::Level>::name(a0) }
fn f562(a0: checker::transactions::Level, a1: checker::transactions::Level) -> bool { <checker::transactions::Level>::implies(a0, a1) }
fn f563(a0: checker::transactions::Level) -> bool { <checker::transactions::Level>::needs_real_time(a0) }
fn f564(a0: checker::transactions::Level) -> bool { <checker::transactions::Level>::is_weak(a0) }
fn f565(a0: checker::transactions::Level, a1: &checker::history::Transactions) -> bool { <checker::transactions::Level>::can_check(a0, a1) }
fn f566(it: checker::transactions::Level) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug + clap::ValueEnum + serde::Serialize { it }
fn f567<'de>(it: checker::transactions::Level) -> impl serde::Deserialize<'de> { it }
use checker::transactions::check as _;
fn f568(a0: &checker::history::Transactions, a1: &checker::linearizability::Bounds) -> std::result::Result<checker::transactions::Checked, checker::linearizability::Unproven> { checker::transactions::check(a0, a1) }
use checker::transactions::Why as _;
fn f569(it: checker::transactions::Why) { match it {
    checker::transactions::Why::Overwrote { key: a0, before: a1, after: a2 } => { let _: checker::history::transactions::Key = a0; let _: checker::history::Value = a1; let _: checker::history::Value = a2; }
    checker::transactions::Why::Updated { key: a0, value: a1 } => { let _: checker::history::transactions::Key = a0; let _: checker::history::Value = a1; }
    checker::transactions::Why::Read { key: a0, value: a1 } => { let _: checker::history::transactions::Key = a0; let _: checker::history::Value = a1; }
    checker::transactions::Why::Missed { key: a0, value: a1 } => { let _: checker::history::transactions::Key = a0; let _: checker::history::Value = a1; }
    checker::transactions::Why::Replaced { order: a0, is_read: a1 } => { let _: checker::transactions::WriteOrder = a0; let _: bool = a1; }
    checker::transactions::Why::Older { 0: a0, 1: a1 } => { let _: checker::transactions::Older = a0; let _: checker::transactions::Level = a1; }
    checker::transactions::Why::Process => { }
    checker::transactions::Why::RealTime => { }
} }
fn f570(a0: checker::transactions::Why) -> bool { <checker::transactions::Why>::is_miss(a0) }
fn f571(it: checker::transactions::Why) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::transactions::WriteOrder as _;
fn f572(a0: checker::history::transactions::Key, a1: u32, a2: u32) -> checker::transactions::WriteOrder { checker::transactions::WriteOrder { key: a0, first: a1, second: a2 } }
fn f573(a0: checker::transactions::WriteOrder) -> checker::transactions::WriteOrder { <checker::transactions::WriteOrder>::swapped(a0) }
fn f574(it: checker::transactions::WriteOrder) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::transactions::Refutation as _;
fn f575(it: checker::transactions::Refutation) { match it {
    checker::transactions::Refutation::Cycle { 0: a0 } => { let _: checker::transactions::Cycle = a0; }
    checker::transactions::Refutation::Cases { order: a0, refuted: a1, opposite: a2 } => { let _: checker::transactions::WriteOrder = a0; let _: std::boxed::Box<checker::transactions::Refutation> = a1; let _: std::boxed::Box<checker::transactions::Refutation> = a2; }
} }
fn f576<'it>(a0: &'it checker::transactions::Refutation) -> std::vec::Vec<checker::transactions::Link> { <checker::transactions::Refutation>::links(a0) }
fn f577<'it>(a0: &'it checker::transactions::Refutation) -> std::vec::Vec<u32> { <checker::transactions::Refutation>::transactions(a0) }
fn f578(it: checker::transactions::Refutation) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::transactions::Moment as _;
fn f579(it: checker::transactions::Moment) { match it {
    checker::transactions::Moment::Start { 0: a0 } => { let _: u32 = a0; }
    checker::transactions::Moment::End { 0: a0 } => { let _: u32 = a0; }
} }
fn f580(a0: checker::transactions::Moment) -> u32 { <checker::transactions::Moment>::transaction(a0) }
fn f581(it: checker::transactions::Moment) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::transactions::Older as _;
fn f582(a0: u32, a1: checker::history::transactions::Key, a2: u32, a3: std::option::Option<u32>) -> checker::transactions::Older { checker::transactions::Older { reader: a0, key: a1, older: a2, newer: a3 } }
fn f583(it: checker::transactions::Older) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::verify as _;
use checker::verify::Model as _;
fn f584(it: checker::verify::Model) { match it {
    checker::verify::Model::CasRegister => { }
    checker::verify::Model::KvAppend => { }
    checker::verify::Model::Object { 0: a0 } => { let _: checker::objects::Kind = a0; }
} }
fn f585(a0: checker::verify::Model) -> &'static str { <checker::verify::Model>::name(a0) }
fn f586(it: checker::verify::Model) -> impl std::marker::Send + std::marker::Sync + clap::ValueEnum + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::verify::Plan as _;
fn f587(a0: std::vec::Vec<std::path::PathBuf>, a1: std::option::Option<checker::history::Format>, a2: std::option::Option<checker::verify::Model>, a3: std::option::Option<std::option::Option<std::vec::Vec<u8>>>, a4: std::option::Option<checker::transactions::Level>, a5: checker::history::Pairing, a6: checker::linearizability::Bounds, a7: bool, a8: std::option::Option<std::path::PathBuf>, a9: std::vec::Vec<std::string::String>) -> checker::verify::Plan { checker::verify::Plan { files: a0, format: a1, model: a2, initial: a3, consistency: a4, pairing: a5, bounds: a6, json: a7, proof: a8, switches: a9 } }
fn f588(it: checker::verify::Plan) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug + std::default::Default { it }
use checker::verify::verify as _;
fn f589(a0: &checker::verify::Plan) -> std::io::Result<checker::exit::Finding> { checker::verify::verify(a0) }
use checker::workload as _;
use checker::workload::Generator as _;
fn f590(a0: checker::workload::Workload, a1: u64, a2: usize, a3: usize, a4: bool) -> checker::workload::Generator { <checker::workload::Generator>::new(a0, a1, a2, a3, a4) }
fn f591(a0: checker::workload::Generator) -> checker::workload::Generator { <checker::workload::Generator>::without_cas(a0) }
fn f592<'it>(a0: &'it mut checker::workload::Generator, a1: &checker::workload::SeenValues) -> checker::workload::Operation { <checker::workload::Generator>::next(a0, a1) }
fn f593(it: checker::workload::Generator) -> impl std::marker::Send + std::marker::Sync { it }
use checker::workload::RateLimit as _;
fn f594(a0: u32) -> checker::workload::RateLimit { <checker::workload::RateLimit>::new(a0) }
fn f595<'it>(a0: &'it checker::workload::RateLimit) -> std::time::Instant { <checker::workload::RateLimit>::next(a0) }
fn f596(it: checker::workload::RateLimit) -> impl std::marker::Send + std::marker::Sync { it }
use checker::workload::SeenValues as _;
fn f597(a0: usize) -> checker::workload::SeenValues { <checker::workload::SeenValues>::new(a0) }
fn f598<'it>(a0: &'it checker::workload::SeenValues, a1: usize, a2: std::option::Option<std::string::String>) { <checker::workload::SeenValues>::record(a0, a1, a2) }
fn f599(it: checker::workload::SeenValues) -> impl std::marker::Send + std::marker::Sync { it }
use checker::workload::Workload as _;
fn f600(it: checker::workload::Workload) { match it {
    checker::workload::Workload::Register => { }
    checker::workload::Workload::Append => { }
    checker::workload::Workload::Set => { }
} }
fn f601(a0: checker::workload::Workload) -> &'static [checker::workload::Kind] { <checker::workload::Workload>::kinds(a0) }
fn f602(a0: checker::workload::Workload, a1: usize) -> checker::workload::Operation { <checker::workload::Workload>::read(a0, a1) }
fn f603(a0: checker::workload::Workload, a1: usize, a2: std::string::String) -> checker::workload::Operation { <checker::workload::Workload>::write(a0, a1, a2) }
fn f604(it: checker::workload::Workload) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default + serde::Serialize + clap::ValueEnum { it }
fn f605<'de>(it: checker::workload::Workload) -> impl serde::Deserialize<'de> { it }
use checker::workload::Operation as _;
fn f606(a0: usize, a1: checker::workload::Action) -> checker::workload::Operation { checker::workload::Operation { key: a0, action: a1 } }
fn f607(a0: usize) -> checker::workload::Operation { <checker::workload::Operation>::read(a0) }
fn f608(a0: std::vec::Vec<checker::workload::Step>) -> checker::workload::Operation { <checker::workload::Operation>::transaction(a0) }
fn f609<'it>(a0: &'it checker::workload::Operation) -> std::string::String { <checker::workload::Operation>::name(a0) }
fn f610<'it>(a0: &'it checker::workload::Operation) -> std::vec::Vec<usize> { <checker::workload::Operation>::written_keys(a0) }
fn f611<'it>(a0: &'it checker::workload::Operation) -> checker::workload::Kind { <checker::workload::Operation>::kind(a0) }
fn f612(it: checker::workload::Operation) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::workload::Action as _;
fn f613(it: checker::workload::Action) { match it {
    checker::workload::Action::Read => { }
    checker::workload::Action::Write { 0: a0 } => { let _: std::string::String = a0; }
    checker::workload::Action::Cas { old: a0, new: a1 } => { let _: std::option::Option<std::string::String> = a0; let _: std::string::String = a1; }
    checker::workload::Action::Add { 0: a0 } => { let _: std::string::String = a0; }
    checker::workload::Action::Elements => { }
    checker::workload::Action::Transaction { 0: a0 } => { let _: std::vec::Vec<checker::workload::Step> = a0; }
} }
fn f614(it: checker::workload::Action) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::workload::Step as _;
fn f615(a0: usize, a1: std::option::Option<std::string::String>) -> checker::workload::Step { checker::workload::Step { key: a0, append: a1 } }
fn f616<'it>(a0: &'it checker::workload::Step) -> std::string::String { <checker::workload::Step>::name(a0) }
fn f617(it: checker::workload::Step) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use checker::workload::Completion as _;
fn f618(it: checker::workload::Completion) { match it {
    checker::workload::Completion::Ok { 0: a0 } => { let _: std::option::Option<std::string::String> = a0; }
    checker::workload::Completion::Lists { 0: a0 } => { let _: std::vec::Vec<std::vec::Vec<std::string::String>> = a0; }
    checker::workload::Completion::Mismatch { 0: a0 } => { let _: std::string::String = a0; }
    checker::workload::Completion::Missing => { }
    checker::workload::Completion::NotExecuted { 0: a0 } => { let _: std::string::String = a0; }
    checker::workload::Completion::Indeterminate { 0: a0 } => { let _: std::string::String = a0; }
} }
fn f619<'it>(a0: &'it checker::workload::Completion) -> bool { <checker::workload::Completion>::is_ok(a0) }
fn f620(it: checker::workload::Completion) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::fmt::Display { it }
use checker::workload::Kind as _;
fn f621(it: checker::workload::Kind) { match it {
    checker::workload::Kind::Read => { }
    checker::workload::Kind::Write => { }
    checker::workload::Kind::Cas => { }
    checker::workload::Kind::Add => { }
    checker::workload::Kind::Txn => { }
} }
fn f622() { let _: [checker::workload::Kind; 5] = <checker::workload::Kind>::ALL; }
fn f623(a0: checker::workload::Kind) -> usize { <checker::workload::Kind>::index(a0) }
fn f624(a0: checker::workload::Kind) -> &'static str { <checker::workload::Kind>::name(a0) }
fn f625(it: checker::workload::Kind) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
fn f626<'de>(it: checker::workload::Kind) -> impl serde::Deserialize<'de> { it }
