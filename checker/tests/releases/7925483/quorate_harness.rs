//! Uses every public item of 7925483. If this does not compile, a program of a user
//! does not either: change the library, never this file. Written by scripts/pin-api.py.
#![allow(unused, deprecated, mismatched_lifetime_syntaxes, clippy::all)]
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct Any;
use quorate_harness::clients as _;
use quorate_harness::clients::Client as _;
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct T1;
impl quorate_harness::clients::Client for T1 {
    fn perform(self: &mut T1, _: u64, _: &quorate_harness::workload::Operation) -> quorate_harness::workload::Completion { panic!() }
    fn reconnect(self: &mut T1) -> std::io::Result<()> { panic!() }
}
fn f2<'it>(a0: &'it mut T1, a1: u64, a2: &quorate_harness::workload::Operation) -> quorate_harness::workload::Completion { <T1 as quorate_harness::clients::Client>::perform(a0, a1, a2) }
fn f3<'it>(a0: &'it mut T1) -> std::io::Result<()> { <T1 as quorate_harness::clients::Client>::reconnect(a0) }
fn f4<'it>(a0: &'it T1) -> std::option::Option<quorate_client::wire::NodeId> { <T1 as quorate_harness::clients::Client>::current_node(a0) }
fn f5<'it>(a0: &'it T1) -> std::option::Option<quorate_client::wire::NodeId> { <T1 as quorate_harness::clients::Client>::served_by(a0) }
use quorate_harness::clients::Access as _;
fn f6(a0: u32, a1: quorate_client::wire::NodeId, a2: bool, a3: std::time::Duration) -> quorate_harness::clients::Access { quorate_harness::clients::Access { client: a0, node: a1, is_pinned: a2, timeout: a3 } }
fn f7(it: quorate_harness::clients::Access) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_harness::cluster as _;
use quorate_harness::cluster::MemberCommands as _;
fn f8(a0: std::process::Command, a1: std::vec::Vec<std::process::Command>, a2: std::process::Command) -> quorate_harness::cluster::MemberCommands { quorate_harness::cluster::MemberCommands { remove: a0, admit: a1, lead: a2 } }
fn f9(it: quorate_harness::cluster::MemberCommands) -> impl std::marker::Send + std::marker::Sync { it }
use quorate_harness::cluster::Error as _;
fn f10(it: quorate_harness::cluster::Error) { match it {
    quorate_harness::cluster::Error::Io { path: a0, error: a1 } => { let _: std::path::PathBuf = a0; let _: std::io::Error = a1; }
    quorate_harness::cluster::Error::InitFailed { 0: a0 } => { let _: std::string::String = a0; }
    quorate_harness::cluster::Error::File { 0: a0 } => { let _: quorate_client::config::Error = a0; }
    quorate_harness::cluster::Error::Socket { 0: a0 } => { let _: std::io::Error = a0; }
    quorate_harness::cluster::Error::Ended { id: a0, status: a1, log: a2 } => { let _: quorate_client::wire::NodeId = a0; let _: std::process::ExitStatus = a1; let _: std::string::String = a2; }
    quorate_harness::cluster::Error::Sandbox { 0: a0 } => { let _: quorate_lab::sandbox::Error = a0; }
    quorate_harness::cluster::Error::Cancelled => { }
    quorate_harness::cluster::Error::NotReady { id: a0, why: a1, log: a2 } => { let _: quorate_client::wire::NodeId = a0; let _: std::string::String = a1; let _: std::string::String = a2; }
} }
fn f11(it: quorate_harness::cluster::Error) -> impl std::marker::Send + std::marker::Sync + std::fmt::Debug + std::fmt::Display + std::error::Error { it }
use quorate_harness::cluster::free_addresses as _;
use quorate_harness::cluster::clocks as _;
use quorate_harness::cluster::clocks::Library as _;
use quorate_harness::cluster::NotReady as _;
fn f12(it: quorate_harness::cluster::NotReady) { match it {
    quorate_harness::cluster::NotReady::Yet { 0: a0 } => { let _: std::string::String = a0; }
    quorate_harness::cluster::NotReady::Ever { 0: a0 } => { let _: std::string::String = a0; }
} }
fn f13(it: quorate_harness::cluster::NotReady) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::convert::From<std::string::String> { it }
use quorate_harness::cluster::Replica as _;
fn f14(a0: u64, a1: bool, a2: bool, a3: std::string::String, a4: u64, a5: std::option::Option<std::string::String>) -> quorate_harness::cluster::Replica { quorate_harness::cluster::Replica { group: a0, leads: a1, votes: a2, ballot: a3, applied: a4, digest: a5 } }
fn f15(it: quorate_harness::cluster::Replica) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_harness::cluster::Status as _;
fn f16(a0: std::time::Duration, a1: std::vec::Vec<quorate_harness::cluster::Replica>) -> quorate_harness::cluster::Status { quorate_harness::cluster::Status { uptime: a0, replicas: a1 } }
fn f17(it: quorate_harness::cluster::Status) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_harness::cluster::StatusReader as _;
fn f18(it: quorate_harness::cluster::StatusReader) -> std::boxed::Box<dyn std::ops::FnMut(quorate_client::wire::NodeId) -> std::option::Option<std::vec::Vec<quorate_harness::cluster::Replica>> + std::marker::Send> { it }
use quorate_harness::cluster::System as _;
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct T19;
impl quorate_harness::cluster::System for T19 {
    fn ids(self: &T19) -> std::vec::Vec<quorate_client::wire::NodeId> { panic!() }
    fn command(self: &T19, _: quorate_client::wire::NodeId) -> std::io::Result<std::process::Command> { panic!() }
    fn status(self: &T19, _: quorate_client::wire::NodeId) -> std::option::Option<quorate_harness::cluster::Status> { panic!() }
    fn status_reader(self: &T19) -> std::io::Result<quorate_harness::cluster::StatusReader> { panic!() }
    fn groups(self: &T19) -> std::vec::Vec<std::vec::Vec<quorate_client::wire::NodeId>> { panic!() }
    fn group_of(self: &T19, _: &str) -> u64 { panic!() }
    fn client(self: &T19, _: &quorate_harness::clients::Access, _: &quorate_lab::proxy::Proxy) -> std::io::Result<std::boxed::Box<dyn quorate_harness::clients::Client>> { panic!() }
}
fn f20<'it>(a0: &'it T19) -> std::vec::Vec<quorate_client::wire::NodeId> { <T19 as quorate_harness::cluster::System>::ids(a0) }
fn f21<'it>(a0: &'it T19, a1: quorate_client::wire::NodeId) -> std::io::Result<std::process::Command> { <T19 as quorate_harness::cluster::System>::command(a0, a1) }
fn f22<'it>(a0: &'it T19, a1: quorate_client::wire::NodeId) -> std::option::Option<&'it quorate_lab::sandbox::Host> { <T19 as quorate_harness::cluster::System>::host(a0, a1) }
fn f23<'it>(a0: &'it T19, a1: quorate_client::wire::NodeId) -> std::io::Result<()> { <T19 as quorate_harness::cluster::System>::replace_disk(a0, a1) }
fn f24<'it>(a0: &'it T19, a1: quorate_client::wire::NodeId) -> std::io::Result<quorate_harness::cluster::MemberCommands> { <T19 as quorate_harness::cluster::System>::member_commands(a0, a1) }
fn f25<'it>(a0: &'it T19, a1: quorate_client::wire::NodeId) -> std::result::Result<(), quorate_harness::cluster::NotReady> { <T19 as quorate_harness::cluster::System>::check_ready(a0, a1) }
fn f26<'it>(a0: &'it T19, a1: std::process::ExitStatus) -> std::option::Option<std::string::String> { <T19 as quorate_harness::cluster::System>::advice(a0, a1) }
fn f27<'it>(a0: &'it T19) -> std::option::Option<&'it str> { <T19 as quorate_harness::cluster::System>::version(a0) }
fn f28<'it>(a0: &'it T19, a1: quorate_client::wire::NodeId) -> std::option::Option<quorate_harness::cluster::Status> { <T19 as quorate_harness::cluster::System>::status(a0, a1) }
fn f29<'it>(a0: &'it T19) -> std::io::Result<quorate_harness::cluster::StatusReader> { <T19 as quorate_harness::cluster::System>::status_reader(a0) }
fn f30<'it>(a0: &'it T19) -> std::vec::Vec<std::vec::Vec<quorate_client::wire::NodeId>> { <T19 as quorate_harness::cluster::System>::groups(a0) }
fn f31<'it>(a0: &'it T19, a1: &str) -> u64 { <T19 as quorate_harness::cluster::System>::group_of(a0, a1) }
fn f32<'it>(a0: &'it T19, a1: &quorate_harness::clients::Access, a2: &quorate_lab::proxy::Proxy) -> std::io::Result<std::boxed::Box<dyn quorate_harness::clients::Client>> { <T19 as quorate_harness::cluster::System>::client(a0, a1, a2) }
use quorate_harness::cluster::TRUE_PERCENT as _;
const _: u32 = quorate_harness::cluster::TRUE_PERCENT;
use quorate_harness::cluster::Nodes as _;
fn f33(a0: std::boxed::Box<dyn quorate_harness::cluster::System>, a1: std::path::PathBuf, a2: std::option::Option<quorate_harness::cluster::clocks::Library>) -> quorate_harness::cluster::Nodes { <quorate_harness::cluster::Nodes>::new(a0, a1, a2) }
fn f34<'it>(a0: &'it quorate_harness::cluster::Nodes) -> &'it dyn quorate_harness::cluster::System { <quorate_harness::cluster::Nodes>::system(a0) }
fn f35<'it>(a0: &'it quorate_harness::cluster::Nodes) -> std::vec::Vec<quorate_client::wire::NodeId> { <quorate_harness::cluster::Nodes>::ids(a0) }
fn f36<'it>(a0: &'it quorate_harness::cluster::Nodes, a1: quorate_client::wire::NodeId) -> std::result::Result<(), quorate_harness::cluster::Error> { <quorate_harness::cluster::Nodes>::start(a0, a1) }
fn f37<'it>(a0: &'it quorate_harness::cluster::Nodes, a1: quorate_client::wire::NodeId, a2: std::process::Command) -> std::result::Result<(), quorate_harness::cluster::Error> { <quorate_harness::cluster::Nodes>::start_as(a0, a1, a2) }
fn f38<'it>(a0: &'it quorate_harness::cluster::Nodes) -> std::result::Result<(), quorate_harness::cluster::Error> { <quorate_harness::cluster::Nodes>::start_all(a0) }
fn f39<'it>(a0: &'it quorate_harness::cluster::Nodes, a1: &dyn std::ops::Fn(quorate_client::wire::NodeId, &str) -> bool) -> std::result::Result<(), quorate_harness::cluster::Error> { <quorate_harness::cluster::Nodes>::start_all_or_cancel(a0, a1) }
fn f40<'it>(a0: &'it quorate_harness::cluster::Nodes, a1: quorate_client::wire::NodeId) -> bool { <quorate_harness::cluster::Nodes>::kill(a0, a1) }
fn f41<'it>(a0: &'it quorate_harness::cluster::Nodes, a1: quorate_client::wire::NodeId) -> std::option::Option<&'it quorate_lab::disk::Disk> { <quorate_harness::cluster::Nodes>::disk(a0, a1) }
fn f42<'it>(a0: &'it quorate_harness::cluster::Nodes) -> std::option::Option<quorate_client::wire::NodeId> { <quorate_harness::cluster::Nodes>::changing(a0) }
fn f43<'it>(a0: &'it quorate_harness::cluster::Nodes, a1: quorate_client::wire::NodeId) -> bool { <quorate_harness::cluster::Nodes>::resume(a0, a1) }
fn f44<'it>(a0: &'it quorate_harness::cluster::Nodes) { <quorate_harness::cluster::Nodes>::freeze(a0) }
fn f45<'it>(a0: &'it quorate_harness::cluster::Nodes) -> bool { <quorate_harness::cluster::Nodes>::is_frozen(a0) }
fn f46<'it>(a0: &'it quorate_harness::cluster::Nodes) -> std::vec::Vec<quorate_harness::cluster::NodeProcess> { <quorate_harness::cluster::Nodes>::processes(a0) }
fn f47<'it>(a0: &'it quorate_harness::cluster::Nodes) -> std::option::Option<std::path::PathBuf> { <quorate_harness::cluster::Nodes>::cluster_file(a0) }
fn f48<'it>(a0: &'it quorate_harness::cluster::Nodes, a1: quorate_client::wire::NodeId) -> std::option::Option<u32> { <quorate_harness::cluster::Nodes>::process(a0, a1) }
fn f49<'it>(a0: &'it quorate_harness::cluster::Nodes) -> std::vec::Vec<(quorate_client::wire::NodeId, std::process::ExitStatus)> { <quorate_harness::cluster::Nodes>::ended(a0) }
fn f50<'it>(a0: &'it quorate_harness::cluster::Nodes) { <quorate_harness::cluster::Nodes>::forget_ended(a0) }
fn f51<'it>(a0: &'it quorate_harness::cluster::Nodes, a1: quorate_client::wire::NodeId) -> std::option::Option<std::vec::Vec<quorate_harness::cluster::Replica>> { <quorate_harness::cluster::Nodes>::status(a0, a1) }
fn f52<'it>(a0: &'it quorate_harness::cluster::Nodes, a1: u64) -> std::option::Option<quorate_client::wire::NodeId> { <quorate_harness::cluster::Nodes>::leader(a0, a1) }
fn f53<'it>(a0: &'it quorate_harness::cluster::Nodes, a1: quorate_client::wire::NodeId) -> std::string::String { <quorate_harness::cluster::Nodes>::log_tail(a0, a1) }
fn f54(it: quorate_harness::cluster::Nodes) -> impl std::marker::Send + std::marker::Sync { it }
fn f55(it: &quorate_harness::cluster::Nodes) -> impl quorate_harness::nemesis::Cluster { it }
use quorate_harness::cluster::NodeProcess as _;
fn f56(a0: quorate_client::wire::NodeId, a1: std::option::Option<u32>, a2: std::path::PathBuf, a3: std::path::PathBuf) -> quorate_harness::cluster::NodeProcess { quorate_harness::cluster::NodeProcess { id: a0, pid: a1, data: a2, log: a3 } }
fn f57(it: quorate_harness::cluster::NodeProcess) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_harness::nemesis as _;
use quorate_harness::nemesis::Options as _;
fn f58(a0: std::vec::Vec<quorate_harness::nemesis::Kind>, a1: u64, a2: u64, a3: std::vec::Vec<quorate_client::wire::NodeId>, a4: bool, a5: bool, a6: bool) -> quorate_harness::nemesis::Options { quorate_harness::nemesis::Options { kinds: a0, interval_ms: a1, time_limit_ms: a2, nodes: a3, sees_votes: a4, finds_leader: a5, is_sandboxed: a6 } }
fn f59(it: quorate_harness::nemesis::Options) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_harness::nemesis::draw as _;
fn f60(a0: u64, a1: &quorate_harness::nemesis::Options) -> quorate_harness::nemesis::Plan { quorate_harness::nemesis::draw(a0, a1) }
use quorate_harness::nemesis::Cluster as _;
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct T61;
impl quorate_harness::nemesis::Cluster for T61 {
    fn kill(self: &mut T61, _: quorate_client::wire::NodeId) -> std::io::Result<()> { panic!() }
    fn lose_power(self: &mut T61, _: &[quorate_client::wire::NodeId]) -> std::io::Result<usize> { panic!() }
    fn start_disk_fault(self: &mut T61, _: quorate_client::wire::NodeId, _: quorate_lab::disk::DiskFault) -> std::io::Result<()> { panic!() }
    fn disk_affected(self: &mut T61, _: quorate_client::wire::NodeId, _: quorate_lab::disk::DiskFault) -> u64 { panic!() }
    fn heal_disk_fault(self: &mut T61, _: quorate_client::wire::NodeId, _: quorate_lab::disk::DiskFault) { panic!() }
    fn restart(self: &mut T61, _: quorate_client::wire::NodeId) -> std::io::Result<()> { panic!() }
    fn exhaust_memory(self: &mut T61, _: quorate_client::wire::NodeId) -> std::io::Result<()> { panic!() }
    fn start_change(self: &mut T61, _: quorate_client::wire::NodeId, _: bool) -> std::io::Result<bool> { panic!() }
    fn changing(self: &T61) -> std::option::Option<quorate_client::wire::NodeId> { panic!() }
    fn discard_disk(self: &mut T61) { panic!() }
    fn pause(self: &mut T61, _: quorate_client::wire::NodeId) -> std::io::Result<()> { panic!() }
    fn resume(self: &mut T61, _: quorate_client::wire::NodeId) -> std::io::Result<()> { panic!() }
    fn set_clock(self: &mut T61, _: quorate_client::wire::NodeId, _: u32, _: u32) -> std::io::Result<()> { panic!() }
    fn set_time(self: &mut T61, _: quorate_client::wire::NodeId, _: i64) -> std::io::Result<u64> { panic!() }
    fn clock_is_off(self: &mut T61, _: quorate_client::wire::NodeId) -> bool { panic!() }
    fn leader(self: &mut T61, _: usize) -> std::option::Option<quorate_client::wire::NodeId> { panic!() }
}
fn f62<'it>(a0: &'it mut T61, a1: quorate_client::wire::NodeId) -> std::io::Result<()> { <T61 as quorate_harness::nemesis::Cluster>::kill(a0, a1) }
fn f63<'it>(a0: &'it mut T61, a1: &[quorate_client::wire::NodeId]) -> std::io::Result<usize> { <T61 as quorate_harness::nemesis::Cluster>::lose_power(a0, a1) }
fn f64<'it>(a0: &'it mut T61, a1: quorate_client::wire::NodeId, a2: quorate_lab::disk::DiskFault) -> std::io::Result<()> { <T61 as quorate_harness::nemesis::Cluster>::start_disk_fault(a0, a1, a2) }
fn f65<'it>(a0: &'it mut T61, a1: quorate_client::wire::NodeId, a2: quorate_lab::disk::DiskFault) -> u64 { <T61 as quorate_harness::nemesis::Cluster>::disk_affected(a0, a1, a2) }
fn f66<'it>(a0: &'it mut T61, a1: quorate_client::wire::NodeId, a2: quorate_lab::disk::DiskFault) { <T61 as quorate_harness::nemesis::Cluster>::heal_disk_fault(a0, a1, a2) }
fn f67<'it>(a0: &'it mut T61, a1: quorate_client::wire::NodeId) -> std::io::Result<()> { <T61 as quorate_harness::nemesis::Cluster>::restart(a0, a1) }
fn f68<'it>(a0: &'it mut T61, a1: quorate_client::wire::NodeId) -> std::io::Result<()> { <T61 as quorate_harness::nemesis::Cluster>::exhaust_memory(a0, a1) }
fn f69<'it>(a0: &'it mut T61, a1: quorate_client::wire::NodeId, a2: bool) -> std::io::Result<bool> { <T61 as quorate_harness::nemesis::Cluster>::start_change(a0, a1, a2) }
fn f70<'it>(a0: &'it T61) -> std::option::Option<quorate_client::wire::NodeId> { <T61 as quorate_harness::nemesis::Cluster>::changing(a0) }
fn f71<'it>(a0: &'it mut T61) { <T61 as quorate_harness::nemesis::Cluster>::discard_disk(a0) }
fn f72<'it>(a0: &'it mut T61, a1: quorate_client::wire::NodeId) -> std::io::Result<()> { <T61 as quorate_harness::nemesis::Cluster>::pause(a0, a1) }
fn f73<'it>(a0: &'it mut T61, a1: quorate_client::wire::NodeId) -> std::io::Result<()> { <T61 as quorate_harness::nemesis::Cluster>::resume(a0, a1) }
fn f74<'it>(a0: &'it mut T61, a1: quorate_client::wire::NodeId, a2: u32, a3: u32) -> std::io::Result<()> { <T61 as quorate_harness::nemesis::Cluster>::set_clock(a0, a1, a2, a3) }
fn f75<'it>(a0: &'it mut T61, a1: quorate_client::wire::NodeId, a2: i64) -> std::io::Result<u64> { <T61 as quorate_harness::nemesis::Cluster>::set_time(a0, a1, a2) }
fn f76<'it>(a0: &'it mut T61, a1: quorate_client::wire::NodeId) -> bool { <T61 as quorate_harness::nemesis::Cluster>::clock_is_off(a0, a1) }
fn f77<'it>(a0: &'it mut T61, a1: usize) -> std::option::Option<quorate_client::wire::NodeId> { <T61 as quorate_harness::nemesis::Cluster>::leader(a0, a1) }
use quorate_harness::nemesis::Event as _;
fn f78(a0: u64, a1: usize, a2: quorate_harness::nemesis::EventKind) -> quorate_harness::nemesis::Event { quorate_harness::nemesis::Event { at_ms: a0, step: a1, kind: a2 } }
fn f79(it: quorate_harness::nemesis::Event) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_harness::nemesis::EventKind as _;
fn f80(it: quorate_harness::nemesis::EventKind) { match it {
    quorate_harness::nemesis::EventKind::Started { nodes: a0, links: a1, leader: a2 } => { let _: std::vec::Vec<quorate_client::wire::NodeId> = a0; let _: std::vec::Vec<quorate_lab::proxy::Link> = a1; let _: std::option::Option<quorate_client::wire::NodeId> = a2; }
    quorate_harness::nemesis::EventKind::TookEffect => { }
    quorate_harness::nemesis::EventKind::Triggered { 0: a0 } => { let _: quorate_lab::proxy::Triggered = a0; }
    quorate_harness::nemesis::EventKind::Healed { affected: a0 } => { let _: u64 = a0; }
} }
fn f81(it: quorate_harness::nemesis::EventKind) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_harness::nemesis::RunClock as _;
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct T82;
impl quorate_harness::nemesis::RunClock for T82 {
    fn now_ms(self: &T82) -> u64 { panic!() }
    fn wait_until(self: &mut T82, _: u64) -> bool { panic!() }
}
fn f83<'it>(a0: &'it T82) -> u64 { <T82 as quorate_harness::nemesis::RunClock>::now_ms(a0) }
fn f84<'it>(a0: &'it mut T82, a1: u64) -> bool { <T82 as quorate_harness::nemesis::RunClock>::wait_until(a0, a1) }
use quorate_harness::nemesis::execute as _;
fn f85(a0: &quorate_harness::nemesis::Plan, a1: &mut dyn quorate_harness::nemesis::Cluster, a2: &quorate_lab::proxy::Proxy, a3: &mut dyn quorate_harness::nemesis::RunClock, a4: &mut dyn std::ops::FnMut(quorate_harness::nemesis::Event)) -> std::io::Result<()> { quorate_harness::nemesis::execute(a0, a1, a2, a3, a4) }
use quorate_harness::nemesis::Fault as _;
fn f86(it: quorate_harness::nemesis::Fault) { match it {
    quorate_harness::nemesis::Fault::Kill { 0: a0 } => { let _: quorate_harness::nemesis::Target = a0; }
    quorate_harness::nemesis::Fault::KillVoters => { }
    quorate_harness::nemesis::Fault::Pause { 0: a0 } => { let _: quorate_harness::nemesis::Target = a0; }
    quorate_harness::nemesis::Fault::Suspend { 0: a0 } => { let _: quorate_harness::nemesis::Target = a0; }
    quorate_harness::nemesis::Fault::RestartAll => { }
    quorate_harness::nemesis::Fault::PowerLoss { 0: a0 } => { let _: quorate_harness::nemesis::Target = a0; }
    quorate_harness::nemesis::Fault::Disk { fault: a0, target: a1 } => { let _: quorate_lab::disk::DiskFault = a0; let _: quorate_harness::nemesis::Target = a1; }
    quorate_harness::nemesis::Fault::Cpu { 0: a0 } => { let _: quorate_harness::nemesis::Target = a0; }
    quorate_harness::nemesis::Fault::Memory { 0: a0 } => { let _: quorate_harness::nemesis::Target = a0; }
    quorate_harness::nemesis::Fault::Replace { 0: a0 } => { let _: quorate_harness::nemesis::Target = a0; }
    quorate_harness::nemesis::Fault::Remove { 0: a0 } => { let _: quorate_harness::nemesis::Target = a0; }
    quorate_harness::nemesis::Fault::Partition { 0: a0 } => { let _: quorate_harness::nemesis::Shape = a0; }
    quorate_harness::nemesis::Fault::LinkFaults { kind: a0, target: a1, link_faults: a2 } => { let _: quorate_harness::nemesis::Kind = a0; let _: quorate_harness::nemesis::Target = a1; let _: quorate_lab::proxy::LinkFaults = a2; }
    quorate_harness::nemesis::Fault::Clock { target: a0, percent: a1, jump_ms: a2 } => { let _: quorate_harness::nemesis::Target = a0; let _: u32 = a1; let _: u32 = a2; }
    quorate_harness::nemesis::Fault::Time { target: a0, offset_ms: a1 } => { let _: quorate_harness::nemesis::Target = a0; let _: i64 = a1; }
} }
fn f87<'it>(a0: &'it quorate_harness::nemesis::Fault) -> quorate_harness::nemesis::Kind { <quorate_harness::nemesis::Fault>::kind(a0) }
fn f88(a0: quorate_harness::nemesis::Fault) -> bool { <quorate_harness::nemesis::Fault>::wants_leader(a0) }
fn f89(a0: quorate_harness::nemesis::Fault) -> quorate_harness::nemesis::Fault { <quorate_harness::nemesis::Fault>::without_leader(a0) }
fn f90(a0: quorate_harness::nemesis::Fault) -> std::option::Option<quorate_harness::nemesis::Target> { <quorate_harness::nemesis::Fault>::target(a0) }
fn f91(it: quorate_harness::nemesis::Fault) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + serde::Serialize + std::fmt::Display { it }
fn f92<'de>(it: quorate_harness::nemesis::Fault) -> impl serde::Deserialize<'de> { it }
use quorate_harness::nemesis::Kind as _;
fn f93(it: quorate_harness::nemesis::Kind) { match it {
    quorate_harness::nemesis::Kind::Kill => { }
    quorate_harness::nemesis::Kind::Pause => { }
    quorate_harness::nemesis::Kind::Partition => { }
    quorate_harness::nemesis::Kind::Loss => { }
    quorate_harness::nemesis::Kind::Delay => { }
    quorate_harness::nemesis::Kind::Duplicate => { }
    quorate_harness::nemesis::Kind::Reorder => { }
    quorate_harness::nemesis::Kind::Corrupt => { }
    quorate_harness::nemesis::Kind::Reset => { }
    quorate_harness::nemesis::Kind::Clock => { }
    quorate_harness::nemesis::Kind::RestartAll => { }
    quorate_harness::nemesis::Kind::PowerLoss => { }
    quorate_harness::nemesis::Kind::DiskFull => { }
    quorate_harness::nemesis::Kind::DiskSlow => { }
    quorate_harness::nemesis::Kind::Cpu => { }
    quorate_harness::nemesis::Kind::Memory => { }
    quorate_harness::nemesis::Kind::Member => { }
} }
fn f94(a0: quorate_harness::nemesis::Kind) -> bool { <quorate_harness::nemesis::Kind>::needs_disk(a0) }
// Not pinned, because FaultRequest has no public path: quorate_harness::nemesis::Kind
use quorate_harness::nemesis::Plan as _;
fn f95(a0: std::vec::Vec<quorate_harness::nemesis::Step>) -> quorate_harness::nemesis::Plan { quorate_harness::nemesis::Plan { steps: a0 } }
fn f96<'it>(a0: &'it quorate_harness::nemesis::Plan, a1: impl std::ops::Fn(quorate_harness::nemesis::Fault) -> bool, a2: u64, a3: u64) -> quorate_harness::nemesis::Plan { <quorate_harness::nemesis::Plan>::again(a0, a1, a2, a3) }
fn f97(it: quorate_harness::nemesis::Plan) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default + serde::Serialize + std::fmt::Display { it }
fn f98<'de>(it: quorate_harness::nemesis::Plan) -> impl serde::Deserialize<'de> { it }
use quorate_harness::nemesis::Shape as _;
fn f99(it: quorate_harness::nemesis::Shape) { match it {
    quorate_harness::nemesis::Shape::One => { }
    quorate_harness::nemesis::Shape::Leader => { }
    quorate_harness::nemesis::Shape::Halves => { }
    quorate_harness::nemesis::Shape::Minority => { }
    quorate_harness::nemesis::Shape::MajoritiesRing => { }
    quorate_harness::nemesis::Shape::Bridge => { }
    quorate_harness::nemesis::Shape::OneWayIn => { }
    quorate_harness::nemesis::Shape::OneWayOut => { }
    quorate_harness::nemesis::Shape::QuorumLoss => { }
    quorate_harness::nemesis::Shape::Constrained => { }
    quorate_harness::nemesis::Shape::Chained => { }
} }
fn f100() { let _: [quorate_harness::nemesis::Shape; 11] = <quorate_harness::nemesis::Shape>::ALL; }
fn f101(a0: quorate_harness::nemesis::Shape) -> bool { <quorate_harness::nemesis::Shape>::wants_leader(a0) }
fn f102(a0: quorate_harness::nemesis::Shape, a1: &[quorate_client::wire::NodeId]) -> std::vec::Vec<quorate_lab::proxy::Link> { <quorate_harness::nemesis::Shape>::cuts(a0, a1) }
fn f103(a0: quorate_harness::nemesis::Shape, a1: &[quorate_client::wire::NodeId]) -> std::option::Option<std::vec::Vec<quorate_lab::proxy::Link>> { <quorate_harness::nemesis::Shape>::first_cuts(a0, a1) }
fn f104(it: quorate_harness::nemesis::Shape) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::fmt::Debug + serde::Serialize + std::fmt::Display { it }
fn f105<'de>(it: quorate_harness::nemesis::Shape) -> impl serde::Deserialize<'de> { it }
use quorate_harness::nemesis::Step as _;
fn f106(a0: u64, a1: u64, a2: quorate_harness::nemesis::Fault, a3: std::vec::Vec<quorate_client::wire::NodeId>) -> quorate_harness::nemesis::Step { quorate_harness::nemesis::Step { at_ms: a0, heal_ms: a1, fault: a2, order: a3 } }
fn f107(it: quorate_harness::nemesis::Step) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + serde::Serialize + std::fmt::Display { it }
fn f108<'de>(it: quorate_harness::nemesis::Step) -> impl serde::Deserialize<'de> { it }
use quorate_harness::nemesis::Target as _;
fn f109(it: quorate_harness::nemesis::Target) { match it {
    quorate_harness::nemesis::Target::Leader => { }
    quorate_harness::nemesis::Target::One => { }
    quorate_harness::nemesis::Target::Minority => { }
    quorate_harness::nemesis::Target::All => { }
} }
fn f110(a0: quorate_harness::nemesis::Target, a1: usize) -> usize { <quorate_harness::nemesis::Target>::of(a0, a1) }
fn f111(it: quorate_harness::nemesis::Target) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + serde::Serialize + std::fmt::Display { it }
fn f112<'de>(it: quorate_harness::nemesis::Target) -> impl serde::Deserialize<'de> { it }
use quorate_harness::process as _;
use quorate_harness::process::Process as _;
fn f113<'a>(a0: u64, a1: std::boxed::Box<dyn quorate_harness::clients::Client>, a2: &'a quorate_harness::recorder::Recorder) -> quorate_harness::process::Process<'a> { <quorate_harness::process::Process<'a>>::new(a0, a1, a2) }
fn f114<'it, 'a>(a0: &'it mut quorate_harness::process::Process<'a>, a1: &quorate_harness::workload::Operation) -> quorate_harness::workload::Completion { <quorate_harness::process::Process<'a>>::perform(a0, a1) }
fn f115<'a>(it: quorate_harness::process::Process<'a>) -> impl std::marker::Send { it }
use quorate_harness::process::Shared as _;
fn f116<'a>(a0: &'a quorate_harness::recorder::Recorder, a1: &'a quorate_harness::workload::RateLimit, a2: &'a quorate_harness::workload::SeenValues, a3: usize, a4: std::time::Instant, a5: &'a std::sync::atomic::AtomicBool) -> quorate_harness::process::Shared<'a> { quorate_harness::process::Shared { recorder: a0, rate_limit: a1, seen_values: a2, clients: a3, started: a4, is_over: a5 } }
fn f117<'a>(it: quorate_harness::process::Shared<'a>) -> impl std::marker::Send + std::marker::Sync { it }
use quorate_harness::process::ClientLoad as _;
fn f118<'a>(a0: usize, a1: quorate_harness::workload::Generator, a2: &'a [u64]) -> quorate_harness::process::ClientLoad<'a> { quorate_harness::process::ClientLoad { number: a0, generator: a1, starts: a2 } }
fn f119<'a>(it: quorate_harness::process::ClientLoad<'a>) -> impl std::marker::Send + std::marker::Sync { it }
use quorate_harness::process::run_client as _;
fn f120(a0: quorate_harness::process::ClientLoad<'_>, a1: std::boxed::Box<dyn quorate_harness::clients::Client>, a2: &quorate_harness::process::Shared<'_>) -> std::io::Result<()> { quorate_harness::process::run_client(a0, a1, a2) }
use quorate_harness::recorder as _;
use quorate_harness::recorder::Recorder as _;
fn f121(a0: &std::path::Path) -> std::io::Result<quorate_harness::recorder::Recorder> { <quorate_harness::recorder::Recorder>::create(a0) }
fn f122<'it>(a0: &'it quorate_harness::recorder::Recorder) -> std::time::Instant { <quorate_harness::recorder::Recorder>::started(a0) }
fn f123<'it>(a0: &'it quorate_harness::recorder::Recorder) -> std::time::SystemTime { <quorate_harness::recorder::Recorder>::started_at(a0) }
fn f124<'it>(a0: &'it quorate_harness::recorder::Recorder, a1: u64, a2: &quorate_harness::workload::Operation) { <quorate_harness::recorder::Recorder>::invoked(a0, a1, a2) }
fn f125<'it>(a0: &'it quorate_harness::recorder::Recorder, a1: u64, a2: &quorate_harness::workload::Operation, a3: &quorate_harness::workload::Completion) { <quorate_harness::recorder::Recorder>::completed(a0, a1, a2, a3) }
fn f126<'it>(a0: &'it quorate_harness::recorder::Recorder, a1: quorate_harness::nemesis::Kind, a2: std::string::String, a3: bool) -> usize { <quorate_harness::recorder::Recorder>::fault_started(a0, a1, a2, a3) }
fn f127<'it>(a0: &'it quorate_harness::recorder::Recorder, a1: usize, a2: u64, a3: bool) { <quorate_harness::recorder::Recorder>::fault_healed(a0, a1, a2, a3) }
fn f128<'it>(a0: &'it quorate_harness::recorder::Recorder, a1: &str) { <quorate_harness::recorder::Recorder>::note(a0, a1) }
fn f129<'it>(a0: &'it quorate_harness::recorder::Recorder) -> quorate_harness::recorder::Counts { <quorate_harness::recorder::Recorder>::counts(a0) }
fn f130<'it>(a0: &'it quorate_harness::recorder::Recorder, a1: usize) -> std::vec::Vec<usize> { <quorate_harness::recorder::Recorder>::keys_without_write(a0, a1) }
fn f131<'it>(a0: &'it quorate_harness::recorder::Recorder, a1: usize) -> usize { <quorate_harness::recorder::Recorder>::keys(a0, a1) }
fn f132<'it>(a0: &'it quorate_harness::recorder::Recorder) -> std::vec::Vec<quorate_harness::recorder::Fault> { <quorate_harness::recorder::Recorder>::faults(a0) }
fn f133<'it>(a0: &'it quorate_harness::recorder::Recorder) -> std::vec::Vec<std::string::String> { <quorate_harness::recorder::Recorder>::active_faults(a0) }
fn f134<'it>(a0: &'it quorate_harness::recorder::Recorder) -> std::option::Option<std::string::String> { <quorate_harness::recorder::Recorder>::last_error(a0) }
fn f135<'it>(a0: &'it quorate_harness::recorder::Recorder) -> std::io::Result<u64> { <quorate_harness::recorder::Recorder>::flush(a0) }
fn f136<'it>(a0: &'it quorate_harness::recorder::Recorder) { <quorate_harness::recorder::Recorder>::load_ended(a0) }
fn f137<'it>(a0: &'it quorate_harness::recorder::Recorder) -> bool { <quorate_harness::recorder::Recorder>::has_failed(a0) }
fn f138<'it>(a0: &'it quorate_harness::recorder::Recorder) -> std::io::Result<()> { <quorate_harness::recorder::Recorder>::finish(a0) }
fn f139(it: quorate_harness::recorder::Recorder) -> impl std::marker::Send + std::marker::Sync { it }
use quorate_harness::recorder::ByKind as _;
fn f140(it: quorate_harness::recorder::ByKind) -> [u64; 5] { it }
use quorate_harness::recorder::Counts as _;
fn f141(a0: u64, a1: quorate_harness::recorder::ByKind, a2: u64, a3: u64) -> quorate_harness::recorder::Counts { quorate_harness::recorder::Counts { invoked: a0, ok: a1, failed: a2, indeterminate: a3 } }
fn f142(it: quorate_harness::recorder::Counts) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default + serde::Serialize { it }
fn f143<'de>(it: quorate_harness::recorder::Counts) -> impl serde::Deserialize<'de> { it }
use quorate_harness::recorder::Fault as _;
fn f144(a0: quorate_harness::nemesis::Kind, a1: std::string::String, a2: u64, a3: std::option::Option<u64>, a4: u64, a5: u64, a6: quorate_harness::recorder::ByKind, a7: std::option::Option<u64>, a8: u64) -> quorate_harness::recorder::Fault { quorate_harness::recorder::Fault { kind: a0, what: a1, started: a2, healed: a3, quorum_ns: a4, affected: a5, ok: a6, written: a7, write_outage_ns: a8 } }
fn f145(it: quorate_harness::recorder::Fault) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default + serde::Serialize { it }
fn f146<'de>(it: quorate_harness::recorder::Fault) -> impl serde::Deserialize<'de> { it }
use quorate_harness::workload as _;
use quorate_harness::workload::Generator as _;
fn f147(a0: quorate_harness::workload::Workload, a1: u64, a2: usize, a3: usize, a4: bool) -> quorate_harness::workload::Generator { <quorate_harness::workload::Generator>::new(a0, a1, a2, a3, a4) }
fn f148(a0: quorate_harness::workload::Generator) -> quorate_harness::workload::Generator { <quorate_harness::workload::Generator>::without_cas(a0) }
fn f149<'it>(a0: &'it mut quorate_harness::workload::Generator, a1: &quorate_harness::workload::SeenValues) -> quorate_harness::workload::Operation { <quorate_harness::workload::Generator>::next(a0, a1) }
fn f150(it: quorate_harness::workload::Generator) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone { it }
use quorate_harness::workload::RateLimit as _;
fn f151(a0: u32) -> quorate_harness::workload::RateLimit { <quorate_harness::workload::RateLimit>::new(a0) }
fn f152<'it>(a0: &'it quorate_harness::workload::RateLimit) -> std::time::Instant { <quorate_harness::workload::RateLimit>::next(a0) }
fn f153(it: quorate_harness::workload::RateLimit) -> impl std::marker::Send + std::marker::Sync { it }
use quorate_harness::workload::SeenValues as _;
fn f154(a0: usize) -> quorate_harness::workload::SeenValues { <quorate_harness::workload::SeenValues>::new(a0) }
fn f155<'it>(a0: &'it quorate_harness::workload::SeenValues, a1: usize, a2: std::option::Option<std::string::String>) { <quorate_harness::workload::SeenValues>::record(a0, a1, a2) }
fn f156(it: quorate_harness::workload::SeenValues) -> impl std::marker::Send + std::marker::Sync { it }
use quorate_harness::workload::Workload as _;
fn f157(it: quorate_harness::workload::Workload) { match it {
    quorate_harness::workload::Workload::Register => { }
    quorate_harness::workload::Workload::Append => { }
    quorate_harness::workload::Workload::Set => { }
} }
fn f158(a0: quorate_harness::workload::Workload) -> &'static [quorate_harness::workload::Kind] { <quorate_harness::workload::Workload>::kinds(a0) }
fn f159(a0: quorate_harness::workload::Workload, a1: usize) -> quorate_harness::workload::Operation { <quorate_harness::workload::Workload>::read(a0, a1) }
fn f160(a0: quorate_harness::workload::Workload, a1: usize, a2: std::string::String) -> quorate_harness::workload::Operation { <quorate_harness::workload::Workload>::write(a0, a1, a2) }
fn f161(it: quorate_harness::workload::Workload) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default + serde::Serialize + clap::ValueEnum { it }
fn f162<'de>(it: quorate_harness::workload::Workload) -> impl serde::Deserialize<'de> { it }
use quorate_harness::workload::Operation as _;
fn f163(a0: usize, a1: quorate_harness::workload::Action) -> quorate_harness::workload::Operation { quorate_harness::workload::Operation { key: a0, action: a1 } }
fn f164(a0: usize) -> quorate_harness::workload::Operation { <quorate_harness::workload::Operation>::read(a0) }
fn f165(a0: std::vec::Vec<quorate_harness::workload::Step>) -> quorate_harness::workload::Operation { <quorate_harness::workload::Operation>::transaction(a0) }
fn f166<'it>(a0: &'it quorate_harness::workload::Operation) -> std::string::String { <quorate_harness::workload::Operation>::name(a0) }
fn f167<'it>(a0: &'it quorate_harness::workload::Operation) -> std::vec::Vec<usize> { <quorate_harness::workload::Operation>::written_keys(a0) }
fn f168<'it>(a0: &'it quorate_harness::workload::Operation) -> quorate_harness::workload::Kind { <quorate_harness::workload::Operation>::kind(a0) }
fn f169(it: quorate_harness::workload::Operation) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_harness::workload::Action as _;
fn f170(it: quorate_harness::workload::Action) { match it {
    quorate_harness::workload::Action::Read => { }
    quorate_harness::workload::Action::Write { 0: a0 } => { let _: std::string::String = a0; }
    quorate_harness::workload::Action::Cas { old: a0, new: a1 } => { let _: std::option::Option<std::string::String> = a0; let _: std::string::String = a1; }
    quorate_harness::workload::Action::Add { 0: a0 } => { let _: std::string::String = a0; }
    quorate_harness::workload::Action::Elements => { }
    quorate_harness::workload::Action::Transaction { 0: a0 } => { let _: std::vec::Vec<quorate_harness::workload::Step> = a0; }
} }
fn f171(it: quorate_harness::workload::Action) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_harness::workload::Step as _;
fn f172(a0: usize, a1: std::option::Option<std::string::String>) -> quorate_harness::workload::Step { quorate_harness::workload::Step { key: a0, append: a1 } }
fn f173<'it>(a0: &'it quorate_harness::workload::Step) -> std::string::String { <quorate_harness::workload::Step>::name(a0) }
fn f174(it: quorate_harness::workload::Step) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_harness::workload::Completion as _;
fn f175(it: quorate_harness::workload::Completion) { match it {
    quorate_harness::workload::Completion::Ok { 0: a0 } => { let _: std::option::Option<std::string::String> = a0; }
    quorate_harness::workload::Completion::Lists { 0: a0 } => { let _: std::vec::Vec<std::vec::Vec<std::string::String>> = a0; }
    quorate_harness::workload::Completion::Mismatch { 0: a0 } => { let _: std::string::String = a0; }
    quorate_harness::workload::Completion::Missing => { }
    quorate_harness::workload::Completion::NotExecuted { 0: a0 } => { let _: std::string::String = a0; }
    quorate_harness::workload::Completion::Indeterminate { 0: a0 } => { let _: std::string::String = a0; }
} }
fn f176<'it>(a0: &'it quorate_harness::workload::Completion) -> bool { <quorate_harness::workload::Completion>::is_ok(a0) }
fn f177(it: quorate_harness::workload::Completion) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::fmt::Display { it }
use quorate_harness::workload::Kind as _;
fn f178(it: quorate_harness::workload::Kind) { match it {
    quorate_harness::workload::Kind::Read => { }
    quorate_harness::workload::Kind::Write => { }
    quorate_harness::workload::Kind::Cas => { }
    quorate_harness::workload::Kind::Add => { }
    quorate_harness::workload::Kind::Txn => { }
} }
fn f179() { let _: [quorate_harness::workload::Kind; 5] = <quorate_harness::workload::Kind>::ALL; }
fn f180(a0: quorate_harness::workload::Kind) -> usize { <quorate_harness::workload::Kind>::index(a0) }
fn f181(a0: quorate_harness::workload::Kind) -> &'static str { <quorate_harness::workload::Kind>::name(a0) }
fn f182(it: quorate_harness::workload::Kind) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
fn f183<'de>(it: quorate_harness::workload::Kind) -> impl serde::Deserialize<'de> { it }
use quorate_harness::workload::Pace as _;
fn f184(it: quorate_harness::workload::Pace) -> quorate_harness::workload::RateLimit { it }
