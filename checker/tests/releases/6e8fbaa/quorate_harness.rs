//! Uses every public item of 6e8fbaa. If this does not compile, a program of a user
//! does not either: change the library, never this file. Written by scripts/pin-api.py.
#![allow(unused, deprecated, mismatched_lifetime_syntaxes, clippy::all)]
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct Any;
use quorate_harness::clients as _;
use quorate_harness::clients::Access as _;
fn f1(a0: u32, a1: quorate_client::wire::NodeId, a2: bool, a3: std::time::Duration) -> quorate_harness::clients::Access { quorate_harness::clients::Access { client: a0, node: a1, is_pinned: a2, timeout: a3 } }
fn f2(it: quorate_harness::clients::Access) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_harness::clients::Client as _;
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct T3;
impl quorate_harness::clients::Client for T3 {
    fn perform(self: &mut T3, _: u64, _: &quorate_harness::workload::Operation) -> quorate_harness::workload::Completion { panic!() }
    fn reconnect(self: &mut T3) -> std::io::Result<()> { panic!() }
}
fn f4<'it>(a0: &'it mut T3, a1: u64, a2: &quorate_harness::workload::Operation) -> quorate_harness::workload::Completion { <T3 as quorate_harness::clients::Client>::perform(a0, a1, a2) }
fn f5<'it>(a0: &'it mut T3) -> std::io::Result<()> { <T3 as quorate_harness::clients::Client>::reconnect(a0) }
fn f6<'it>(a0: &'it T3) -> std::option::Option<quorate_client::wire::NodeId> { <T3 as quorate_harness::clients::Client>::current_node(a0) }
fn f7<'it>(a0: &'it T3) -> std::option::Option<quorate_client::wire::NodeId> { <T3 as quorate_harness::clients::Client>::served_by(a0) }
use quorate_harness::cluster as _;
use quorate_harness::cluster::Error as _;
fn f8(it: quorate_harness::cluster::Error) { match it {
    quorate_harness::cluster::Error::Io { path: a0, error: a1 } => { let _: std::path::PathBuf = a0; let _: std::io::Error = a1; }
    quorate_harness::cluster::Error::InitFailed { 0: a0 } => { let _: std::string::String = a0; }
    quorate_harness::cluster::Error::File { 0: a0 } => { let _: quorate_client::config::Error = a0; }
    quorate_harness::cluster::Error::Socket { 0: a0 } => { let _: std::io::Error = a0; }
    quorate_harness::cluster::Error::Ended { id: a0, status: a1, log: a2 } => { let _: quorate_client::wire::NodeId = a0; let _: std::process::ExitStatus = a1; let _: std::string::String = a2; }
    quorate_harness::cluster::Error::Sandbox { 0: a0 } => { let _: quorate_lab::sandbox::Error = a0; }
    quorate_harness::cluster::Error::Cancelled => { }
    quorate_harness::cluster::Error::NotReady { id: a0, why: a1, log: a2 } => { let _: quorate_client::wire::NodeId = a0; let _: std::string::String = a1; let _: std::string::String = a2; }
} }
// Not pinned, because Error has no public path: quorate_harness::cluster::Error
use quorate_harness::cluster::MemberCommands as _;
fn f9(a0: std::process::Command, a1: std::vec::Vec<std::process::Command>, a2: std::process::Command) -> quorate_harness::cluster::MemberCommands { quorate_harness::cluster::MemberCommands { remove: a0, admit: a1, lead: a2 } }
fn f10(it: quorate_harness::cluster::MemberCommands) -> impl std::marker::Send + std::marker::Sync { it }
use quorate_harness::cluster::NodeProcess as _;
fn f11(a0: quorate_client::wire::NodeId, a1: std::option::Option<u32>, a2: std::path::PathBuf, a3: std::path::PathBuf) -> quorate_harness::cluster::NodeProcess { quorate_harness::cluster::NodeProcess { id: a0, pid: a1, data: a2, log: a3 } }
fn f12(it: quorate_harness::cluster::NodeProcess) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_harness::cluster::NotReady as _;
fn f13(it: quorate_harness::cluster::NotReady) { match it {
    quorate_harness::cluster::NotReady::Yet { 0: a0 } => { let _: std::string::String = a0; }
    quorate_harness::cluster::NotReady::Ever { 0: a0 } => { let _: std::string::String = a0; }
} }
fn f14(it: quorate_harness::cluster::NotReady) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::convert::From<std::string::String> { it }
use quorate_harness::cluster::Replica as _;
fn f15(a0: u64, a1: bool, a2: bool, a3: std::string::String, a4: u64, a5: std::option::Option<std::string::String>) -> quorate_harness::cluster::Replica { quorate_harness::cluster::Replica { group: a0, leads: a1, votes: a2, ballot: a3, applied: a4, digest: a5 } }
fn f16(it: quorate_harness::cluster::Replica) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_harness::cluster::Status as _;
fn f17(a0: std::time::Duration, a1: std::vec::Vec<quorate_harness::cluster::Replica>) -> quorate_harness::cluster::Status { quorate_harness::cluster::Status { uptime: a0, replicas: a1 } }
fn f18(it: quorate_harness::cluster::Status) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_harness::cluster::StatusReader as _;
fn f19(it: quorate_harness::cluster::StatusReader) -> std::boxed::Box<dyn std::ops::FnMut(quorate_client::wire::NodeId) -> std::option::Option<std::vec::Vec<quorate_harness::cluster::Replica>> + std::marker::Send> { it }
use quorate_harness::cluster::TRUE_PERCENT as _;
const _: u32 = quorate_harness::cluster::TRUE_PERCENT;
use quorate_harness::cluster::clocks as _;
use quorate_harness::cluster::clocks::Library as _;
use quorate_harness::cluster::free_addresses as _;
use quorate_harness::cluster::Nodes as _;
// Not pinned, because Nodes has no public path: quorate_harness::cluster::Nodes
use quorate_harness::cluster::System as _;
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct T20;
impl quorate_harness::cluster::System for T20 {
    fn ids(self: &T20) -> std::vec::Vec<quorate_client::wire::NodeId> { panic!() }
    fn command(self: &T20, _: quorate_client::wire::NodeId) -> std::io::Result<std::process::Command> { panic!() }
    fn status(self: &T20, _: quorate_client::wire::NodeId) -> std::option::Option<quorate_harness::cluster::Status> { panic!() }
    fn status_reader(self: &T20) -> std::io::Result<quorate_harness::cluster::StatusReader> { panic!() }
    fn groups(self: &T20) -> std::vec::Vec<std::vec::Vec<quorate_client::wire::NodeId>> { panic!() }
    fn group_of(self: &T20, _: &str) -> u64 { panic!() }
    fn client(self: &T20, _: &quorate_harness::clients::Access, _: &quorate_lab::proxy::Proxy) -> std::io::Result<std::boxed::Box<dyn quorate_harness::clients::Client>> { panic!() }
}
fn f21<'it>(a0: &'it T20) -> std::vec::Vec<quorate_client::wire::NodeId> { <T20 as quorate_harness::cluster::System>::ids(a0) }
fn f22<'it>(a0: &'it T20, a1: quorate_client::wire::NodeId) -> std::io::Result<std::process::Command> { <T20 as quorate_harness::cluster::System>::command(a0, a1) }
fn f23<'it>(a0: &'it T20, a1: quorate_client::wire::NodeId) -> std::option::Option<&'it quorate_lab::sandbox::Host> { <T20 as quorate_harness::cluster::System>::host(a0, a1) }
fn f24<'it>(a0: &'it T20, a1: quorate_client::wire::NodeId) -> std::io::Result<()> { <T20 as quorate_harness::cluster::System>::replace_disk(a0, a1) }
fn f25<'it>(a0: &'it T20, a1: quorate_client::wire::NodeId) -> std::io::Result<quorate_harness::cluster::MemberCommands> { <T20 as quorate_harness::cluster::System>::member_commands(a0, a1) }
fn f26<'it>(a0: &'it T20, a1: quorate_client::wire::NodeId) -> std::result::Result<(), quorate_harness::cluster::NotReady> { <T20 as quorate_harness::cluster::System>::check_ready(a0, a1) }
fn f27<'it>(a0: &'it T20, a1: std::process::ExitStatus) -> std::option::Option<std::string::String> { <T20 as quorate_harness::cluster::System>::advice(a0, a1) }
fn f28<'it>(a0: &'it T20) -> std::option::Option<&'it str> { <T20 as quorate_harness::cluster::System>::version(a0) }
fn f29<'it>(a0: &'it T20, a1: quorate_client::wire::NodeId) -> std::option::Option<quorate_harness::cluster::Status> { <T20 as quorate_harness::cluster::System>::status(a0, a1) }
fn f30<'it>(a0: &'it T20) -> std::io::Result<quorate_harness::cluster::StatusReader> { <T20 as quorate_harness::cluster::System>::status_reader(a0) }
fn f31<'it>(a0: &'it T20) -> std::vec::Vec<std::vec::Vec<quorate_client::wire::NodeId>> { <T20 as quorate_harness::cluster::System>::groups(a0) }
fn f32<'it>(a0: &'it T20, a1: &str) -> u64 { <T20 as quorate_harness::cluster::System>::group_of(a0, a1) }
fn f33<'it>(a0: &'it T20, a1: &quorate_harness::clients::Access, a2: &quorate_lab::proxy::Proxy) -> std::io::Result<std::boxed::Box<dyn quorate_harness::clients::Client>> { <T20 as quorate_harness::cluster::System>::client(a0, a1, a2) }
use quorate_harness::nemesis as _;
use quorate_harness::nemesis::Cluster as _;
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct T34;
impl quorate_harness::nemesis::Cluster for T34 {
    fn kill(self: &mut T34, _: quorate_client::wire::NodeId) -> std::io::Result<()> { panic!() }
    fn lose_power(self: &mut T34, _: &[quorate_client::wire::NodeId]) -> std::io::Result<usize> { panic!() }
    fn start_disk_fault(self: &mut T34, _: quorate_client::wire::NodeId, _: quorate_lab::disk::DiskFault) -> std::io::Result<()> { panic!() }
    fn disk_affected(self: &mut T34, _: quorate_client::wire::NodeId, _: quorate_lab::disk::DiskFault) -> u64 { panic!() }
    fn heal_disk_fault(self: &mut T34, _: quorate_client::wire::NodeId, _: quorate_lab::disk::DiskFault) { panic!() }
    fn restart(self: &mut T34, _: quorate_client::wire::NodeId) -> std::io::Result<()> { panic!() }
    fn exhaust_memory(self: &mut T34, _: quorate_client::wire::NodeId) -> std::io::Result<()> { panic!() }
    fn start_change(self: &mut T34, _: quorate_client::wire::NodeId, _: bool) -> std::io::Result<bool> { panic!() }
    fn changing(self: &T34) -> std::option::Option<quorate_client::wire::NodeId> { panic!() }
    fn discard_disk(self: &mut T34) { panic!() }
    fn pause(self: &mut T34, _: quorate_client::wire::NodeId) -> std::io::Result<()> { panic!() }
    fn resume(self: &mut T34, _: quorate_client::wire::NodeId) -> std::io::Result<()> { panic!() }
    fn set_clock(self: &mut T34, _: quorate_client::wire::NodeId, _: u32, _: u32) -> std::io::Result<()> { panic!() }
    fn set_time(self: &mut T34, _: quorate_client::wire::NodeId, _: i64) -> std::io::Result<u64> { panic!() }
    fn clock_is_off(self: &mut T34, _: quorate_client::wire::NodeId) -> bool { panic!() }
    fn leader(self: &mut T34, _: usize) -> std::option::Option<quorate_client::wire::NodeId> { panic!() }
}
fn f35<'it>(a0: &'it mut T34, a1: quorate_client::wire::NodeId) -> std::io::Result<()> { <T34 as quorate_harness::nemesis::Cluster>::kill(a0, a1) }
fn f36<'it>(a0: &'it mut T34, a1: &[quorate_client::wire::NodeId]) { <T34 as quorate_harness::nemesis::Cluster>::arm_power_loss(a0, a1) }
fn f37<'it>(a0: &'it mut T34, a1: &[quorate_client::wire::NodeId]) -> std::io::Result<usize> { <T34 as quorate_harness::nemesis::Cluster>::lose_power(a0, a1) }
fn f38<'it>(a0: &'it mut T34, a1: quorate_client::wire::NodeId, a2: quorate_lab::disk::DiskFault) -> std::io::Result<()> { <T34 as quorate_harness::nemesis::Cluster>::start_disk_fault(a0, a1, a2) }
fn f39<'it>(a0: &'it mut T34, a1: quorate_client::wire::NodeId, a2: quorate_lab::disk::DiskFault) -> u64 { <T34 as quorate_harness::nemesis::Cluster>::disk_affected(a0, a1, a2) }
fn f40<'it>(a0: &'it mut T34, a1: quorate_client::wire::NodeId, a2: quorate_lab::disk::DiskFault) { <T34 as quorate_harness::nemesis::Cluster>::heal_disk_fault(a0, a1, a2) }
fn f41<'it>(a0: &'it mut T34, a1: quorate_client::wire::NodeId) -> std::io::Result<()> { <T34 as quorate_harness::nemesis::Cluster>::restart(a0, a1) }
fn f42<'it>(a0: &'it mut T34, a1: quorate_client::wire::NodeId) -> std::io::Result<()> { <T34 as quorate_harness::nemesis::Cluster>::exhaust_memory(a0, a1) }
fn f43<'it>(a0: &'it mut T34, a1: quorate_client::wire::NodeId, a2: bool) -> std::io::Result<bool> { <T34 as quorate_harness::nemesis::Cluster>::start_change(a0, a1, a2) }
fn f44<'it>(a0: &'it T34) -> std::option::Option<quorate_client::wire::NodeId> { <T34 as quorate_harness::nemesis::Cluster>::changing(a0) }
fn f45<'it>(a0: &'it mut T34) { <T34 as quorate_harness::nemesis::Cluster>::discard_disk(a0) }
fn f46<'it>(a0: &'it mut T34, a1: quorate_client::wire::NodeId) -> std::io::Result<()> { <T34 as quorate_harness::nemesis::Cluster>::pause(a0, a1) }
fn f47<'it>(a0: &'it mut T34, a1: quorate_client::wire::NodeId) -> std::io::Result<()> { <T34 as quorate_harness::nemesis::Cluster>::resume(a0, a1) }
fn f48<'it>(a0: &'it mut T34, a1: quorate_client::wire::NodeId, a2: u32, a3: u32) -> std::io::Result<()> { <T34 as quorate_harness::nemesis::Cluster>::set_clock(a0, a1, a2, a3) }
fn f49<'it>(a0: &'it mut T34, a1: quorate_client::wire::NodeId, a2: i64) -> std::io::Result<u64> { <T34 as quorate_harness::nemesis::Cluster>::set_time(a0, a1, a2) }
fn f50<'it>(a0: &'it mut T34, a1: quorate_client::wire::NodeId) -> bool { <T34 as quorate_harness::nemesis::Cluster>::clock_is_off(a0, a1) }
fn f51<'it>(a0: &'it mut T34, a1: usize) -> std::option::Option<quorate_client::wire::NodeId> { <T34 as quorate_harness::nemesis::Cluster>::leader(a0, a1) }
use quorate_harness::nemesis::Event as _;
fn f52(a0: u64, a1: usize, a2: quorate_harness::nemesis::EventKind) -> quorate_harness::nemesis::Event { quorate_harness::nemesis::Event { at_ms: a0, step: a1, kind: a2 } }
fn f53(it: quorate_harness::nemesis::Event) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_harness::nemesis::EventKind as _;
fn f54(it: quorate_harness::nemesis::EventKind) { match it {
    quorate_harness::nemesis::EventKind::Started { nodes: a0, links: a1, leader: a2 } => { let _: std::vec::Vec<quorate_client::wire::NodeId> = a0; let _: std::vec::Vec<quorate_lab::proxy::Link> = a1; let _: std::option::Option<quorate_client::wire::NodeId> = a2; }
    quorate_harness::nemesis::EventKind::TookEffect => { }
    quorate_harness::nemesis::EventKind::Triggered { 0: a0 } => { let _: quorate_lab::proxy::Triggered = a0; }
    quorate_harness::nemesis::EventKind::Healed { affected: a0 } => { let _: u64 = a0; }
} }
fn f55(it: quorate_harness::nemesis::EventKind) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_harness::nemesis::RunClock as _;
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct T56;
impl quorate_harness::nemesis::RunClock for T56 {
    fn now_ms(self: &T56) -> u64 { panic!() }
    fn wait_until(self: &mut T56, _: u64) -> bool { panic!() }
}
fn f57<'it>(a0: &'it T56) -> u64 { <T56 as quorate_harness::nemesis::RunClock>::now_ms(a0) }
fn f58<'it>(a0: &'it mut T56, a1: u64) -> bool { <T56 as quorate_harness::nemesis::RunClock>::wait_until(a0, a1) }
use quorate_harness::nemesis::Shape as _;
fn f59(it: quorate_harness::nemesis::Shape) { match it {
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
fn f60() { let _: [quorate_harness::nemesis::Shape; 11] = <quorate_harness::nemesis::Shape>::ALL; }
fn f61(a0: quorate_harness::nemesis::Shape) -> bool { <quorate_harness::nemesis::Shape>::wants_leader(a0) }
fn f62(a0: quorate_harness::nemesis::Shape, a1: &[quorate_client::wire::NodeId]) -> std::vec::Vec<quorate_lab::proxy::Link> { <quorate_harness::nemesis::Shape>::cuts(a0, a1) }
fn f63(a0: quorate_harness::nemesis::Shape, a1: &[quorate_client::wire::NodeId]) -> std::option::Option<std::vec::Vec<quorate_lab::proxy::Link>> { <quorate_harness::nemesis::Shape>::first_cuts(a0, a1) }
// Not pinned, because Aim has no public path: quorate_harness::nemesis::Shape
use quorate_harness::nemesis::Target as _;
fn f64(it: quorate_harness::nemesis::Target) { match it {
    quorate_harness::nemesis::Target::Leader => { }
    quorate_harness::nemesis::Target::One => { }
    quorate_harness::nemesis::Target::Minority => { }
    quorate_harness::nemesis::Target::All => { }
} }
fn f65(a0: quorate_harness::nemesis::Target, a1: usize) -> usize { <quorate_harness::nemesis::Target>::of(a0, a1) }
// Not pinned, because Aim has no public path: quorate_harness::nemesis::Target
use quorate_harness::nemesis::Options as _;
fn f66(a0: std::vec::Vec<quorate_harness::nemesis::Kind>, a1: u64, a2: u64, a3: std::vec::Vec<quorate_client::wire::NodeId>, a4: bool, a5: bool, a6: bool) -> quorate_harness::nemesis::Options { quorate_harness::nemesis::Options { kinds: a0, interval_ms: a1, time_limit_ms: a2, nodes: a3, sees_votes: a4, finds_leader: a5, is_sandboxed: a6 } }
fn f67(it: quorate_harness::nemesis::Options) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_harness::nemesis::Plan as _;
fn f68(a0: std::vec::Vec<quorate_harness::nemesis::Step>) -> quorate_harness::nemesis::Plan { quorate_harness::nemesis::Plan { steps: a0 } }
fn f69<'it>(a0: &'it quorate_harness::nemesis::Plan, a1: impl std::ops::Fn(quorate_harness::nemesis::Fault) -> bool, a2: u64, a3: u64) -> quorate_harness::nemesis::Plan { <quorate_harness::nemesis::Plan>::again(a0, a1, a2, a3) }
fn f70(it: quorate_harness::nemesis::Plan) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default + serde::Serialize + std::fmt::Display { it }
fn f71<'de>(it: quorate_harness::nemesis::Plan) -> impl serde::Deserialize<'de> { it }
use quorate_harness::nemesis::Step as _;
fn f72(a0: u64, a1: u64, a2: quorate_harness::nemesis::Fault, a3: std::vec::Vec<quorate_client::wire::NodeId>) -> quorate_harness::nemesis::Step { quorate_harness::nemesis::Step { at_ms: a0, heal_ms: a1, fault: a2, order: a3 } }
fn f73(it: quorate_harness::nemesis::Step) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + serde::Serialize + std::fmt::Display { it }
fn f74<'de>(it: quorate_harness::nemesis::Step) -> impl serde::Deserialize<'de> { it }
use quorate_harness::nemesis::Fault as _;
fn f75(it: quorate_harness::nemesis::Fault) { match it {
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
fn f76<'it>(a0: &'it quorate_harness::nemesis::Fault) -> quorate_harness::nemesis::Kind { <quorate_harness::nemesis::Fault>::kind(a0) }
fn f77(a0: quorate_harness::nemesis::Fault) -> bool { <quorate_harness::nemesis::Fault>::wants_leader(a0) }
fn f78(a0: quorate_harness::nemesis::Fault) -> quorate_harness::nemesis::Fault { <quorate_harness::nemesis::Fault>::without_leader(a0) }
fn f79(a0: quorate_harness::nemesis::Fault) -> std::option::Option<quorate_harness::nemesis::Target> { <quorate_harness::nemesis::Fault>::target(a0) }
fn f80(it: quorate_harness::nemesis::Fault) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + serde::Serialize + std::fmt::Display { it }
fn f81<'de>(it: quorate_harness::nemesis::Fault) -> impl serde::Deserialize<'de> { it }
use quorate_harness::nemesis::Kind as _;
fn f82(it: quorate_harness::nemesis::Kind) { match it {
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
fn f83(a0: quorate_harness::nemesis::Kind) -> bool { <quorate_harness::nemesis::Kind>::needs_disk(a0) }
fn f84(it: quorate_harness::nemesis::Kind) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::fmt::Debug + std::default::Default + serde::Serialize + clap::ValueEnum + std::fmt::Display { it }
fn f85<'de>(it: quorate_harness::nemesis::Kind) -> impl serde::Deserialize<'de> { it }
use quorate_harness::nemesis::draw as _;
fn f86(a0: u64, a1: &quorate_harness::nemesis::Options) -> quorate_harness::nemesis::Plan { quorate_harness::nemesis::draw(a0, a1) }
use quorate_harness::nemesis::execute as _;
fn f87(a0: &quorate_harness::nemesis::Plan, a1: &mut dyn quorate_harness::nemesis::Cluster, a2: &quorate_lab::proxy::Proxy, a3: &mut dyn quorate_harness::nemesis::RunClock, a4: &mut dyn std::ops::FnMut(quorate_harness::nemesis::Event)) -> std::io::Result<()> { quorate_harness::nemesis::execute(a0, a1, a2, a3, a4) }
use quorate_harness::process as _;
use quorate_harness::process::ClientLoad as _;
fn f88<'a>(a0: usize, a1: quorate_harness::workload::Generator, a2: &'a [u64]) -> quorate_harness::process::ClientLoad<'a> { quorate_harness::process::ClientLoad { number: a0, generator: a1, starts: a2 } }
fn f89<'a>(it: quorate_harness::process::ClientLoad<'a>) -> impl std::marker::Send + std::marker::Sync { it }
use quorate_harness::process::Process as _;
fn f90<'a>(a0: u64, a1: std::boxed::Box<dyn quorate_harness::clients::Client>, a2: &'a quorate_harness::recorder::Recorder) -> quorate_harness::process::Process<'a> { <quorate_harness::process::Process<'a>>::new(a0, a1, a2) }
fn f91<'it, 'a>(a0: &'it mut quorate_harness::process::Process<'a>, a1: &quorate_harness::workload::Operation) -> quorate_harness::workload::Completion { <quorate_harness::process::Process<'a>>::perform(a0, a1) }
fn f92<'a>(it: quorate_harness::process::Process<'a>) -> impl std::marker::Send { it }
use quorate_harness::process::Shared as _;
fn f93<'a>(a0: &'a quorate_harness::recorder::Recorder, a1: &'a quorate_harness::workload::RateLimit, a2: &'a quorate_harness::workload::SeenValues, a3: usize, a4: std::time::Instant, a5: &'a std::sync::atomic::AtomicBool) -> quorate_harness::process::Shared<'a> { quorate_harness::process::Shared { recorder: a0, rate_limit: a1, seen_values: a2, clients: a3, started: a4, is_over: a5 } }
fn f94<'a>(it: quorate_harness::process::Shared<'a>) -> impl std::marker::Send + std::marker::Sync { it }
use quorate_harness::process::run_client as _;
fn f95(a0: quorate_harness::process::ClientLoad<'_>, a1: std::boxed::Box<dyn quorate_harness::clients::Client>, a2: &quorate_harness::process::Shared<'_>) -> std::io::Result<()> { quorate_harness::process::run_client(a0, a1, a2) }
use quorate_harness::recorder as _;
use quorate_harness::recorder::Recorder as _;
fn f96(a0: &std::path::Path) -> std::io::Result<quorate_harness::recorder::Recorder> { <quorate_harness::recorder::Recorder>::create(a0) }
fn f97<'it>(a0: &'it quorate_harness::recorder::Recorder) -> std::time::Instant { <quorate_harness::recorder::Recorder>::started(a0) }
fn f98<'it>(a0: &'it quorate_harness::recorder::Recorder) -> std::time::SystemTime { <quorate_harness::recorder::Recorder>::started_at(a0) }
fn f99<'it>(a0: &'it quorate_harness::recorder::Recorder, a1: usize, a2: u64, a3: bool) { <quorate_harness::recorder::Recorder>::fault_healed(a0, a1, a2, a3) }
fn f100<'it>(a0: &'it quorate_harness::recorder::Recorder, a1: &str) { <quorate_harness::recorder::Recorder>::note(a0, a1) }
fn f101<'it>(a0: &'it quorate_harness::recorder::Recorder, a1: usize) -> std::vec::Vec<usize> { <quorate_harness::recorder::Recorder>::keys_without_write(a0, a1) }
fn f102<'it>(a0: &'it quorate_harness::recorder::Recorder, a1: usize) -> usize { <quorate_harness::recorder::Recorder>::keys(a0, a1) }
fn f103<'it>(a0: &'it quorate_harness::recorder::Recorder) -> std::vec::Vec<std::string::String> { <quorate_harness::recorder::Recorder>::active_faults(a0) }
fn f104<'it>(a0: &'it quorate_harness::recorder::Recorder) -> std::option::Option<std::string::String> { <quorate_harness::recorder::Recorder>::last_error(a0) }
fn f105<'it>(a0: &'it quorate_harness::recorder::Recorder) -> std::io::Result<u64> { <quorate_harness::recorder::Recorder>::flush(a0) }
fn f106<'it>(a0: &'it quorate_harness::recorder::Recorder) { <quorate_harness::recorder::Recorder>::load_ended(a0) }
fn f107<'it>(a0: &'it quorate_harness::recorder::Recorder) -> bool { <quorate_harness::recorder::Recorder>::has_failed(a0) }
fn f108<'it>(a0: &'it quorate_harness::recorder::Recorder) -> std::io::Result<()> { <quorate_harness::recorder::Recorder>::finish(a0) }
fn f109<'it>(a0: &'it quorate_harness::recorder::Recorder, a1: u64, a2: &quorate_harness::workload::Operation) { <quorate_harness::recorder::Recorder>::invoked(a0, a1, a2) }
fn f110<'it>(a0: &'it quorate_harness::recorder::Recorder, a1: u64, a2: &quorate_harness::workload::Operation, a3: &quorate_harness::workload::Completion) { <quorate_harness::recorder::Recorder>::completed(a0, a1, a2, a3) }
fn f111<'it>(a0: &'it quorate_harness::recorder::Recorder, a1: quorate_harness::nemesis::Kind, a2: std::string::String, a3: bool) -> usize { <quorate_harness::recorder::Recorder>::fault_started(a0, a1, a2, a3) }
fn f112<'it>(a0: &'it quorate_harness::recorder::Recorder) -> quorate_harness::recorder::Counts { <quorate_harness::recorder::Recorder>::counts(a0) }
fn f113<'it>(a0: &'it quorate_harness::recorder::Recorder) -> std::vec::Vec<quorate_harness::recorder::Fault> { <quorate_harness::recorder::Recorder>::faults(a0) }
fn f114(it: quorate_harness::recorder::Recorder) -> impl std::marker::Send + std::marker::Sync { it }
use quorate_harness::recorder::ByKind as _;
fn f115(it: quorate_harness::recorder::ByKind) -> [u64; 5] { it }
use quorate_harness::recorder::Counts as _;
fn f116(a0: u64, a1: quorate_harness::recorder::ByKind, a2: u64, a3: u64) -> quorate_harness::recorder::Counts { quorate_harness::recorder::Counts { invoked: a0, ok: a1, failed: a2, indeterminate: a3 } }
fn f117(it: quorate_harness::recorder::Counts) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default + serde::Serialize { it }
fn f118<'de>(it: quorate_harness::recorder::Counts) -> impl serde::Deserialize<'de> { it }
use quorate_harness::recorder::Fault as _;
fn f119(a0: quorate_harness::nemesis::Kind, a1: std::string::String, a2: u64, a3: std::option::Option<u64>, a4: u64, a5: u64, a6: quorate_harness::recorder::ByKind, a7: std::option::Option<u64>, a8: u64) -> quorate_harness::recorder::Fault { quorate_harness::recorder::Fault { kind: a0, what: a1, started: a2, healed: a3, quorum_ns: a4, affected: a5, ok: a6, written: a7, write_outage_ns: a8 } }
fn f120(it: quorate_harness::recorder::Fault) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default + serde::Serialize { it }
fn f121<'de>(it: quorate_harness::recorder::Fault) -> impl serde::Deserialize<'de> { it }
use quorate_harness::workload as _;
use quorate_harness::workload::Generator as _;
fn f122(a0: quorate_harness::workload::Generator) -> quorate_harness::workload::Generator { <quorate_harness::workload::Generator>::without_cas(a0) }
fn f123(a0: quorate_harness::workload::Workload, a1: u64, a2: usize, a3: usize, a4: bool) -> quorate_harness::workload::Generator { <quorate_harness::workload::Generator>::new(a0, a1, a2, a3, a4) }
fn f124<'it>(a0: &'it mut quorate_harness::workload::Generator, a1: &quorate_harness::workload::SeenValues) -> quorate_harness::workload::Operation { <quorate_harness::workload::Generator>::next(a0, a1) }
fn f125(it: quorate_harness::workload::Generator) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone { it }
use quorate_harness::workload::RateLimit as _;
fn f126(a0: u32) -> quorate_harness::workload::RateLimit { <quorate_harness::workload::RateLimit>::new(a0) }
fn f127<'it>(a0: &'it quorate_harness::workload::RateLimit) -> std::time::Instant { <quorate_harness::workload::RateLimit>::next(a0) }
fn f128(it: quorate_harness::workload::RateLimit) -> impl std::marker::Send + std::marker::Sync { it }
use quorate_harness::workload::SeenValues as _;
fn f129(a0: usize) -> quorate_harness::workload::SeenValues { <quorate_harness::workload::SeenValues>::new(a0) }
fn f130<'it>(a0: &'it quorate_harness::workload::SeenValues, a1: usize, a2: std::option::Option<std::string::String>) { <quorate_harness::workload::SeenValues>::record(a0, a1, a2) }
fn f131(it: quorate_harness::workload::SeenValues) -> impl std::marker::Send + std::marker::Sync { it }
use quorate_harness::workload::Pace as _;
fn f132(it: quorate_harness::workload::Pace) -> quorate_harness::workload::RateLimit { it }
use quorate_harness::workload::Workload as _;
fn f133(it: quorate_harness::workload::Workload) { match it {
    quorate_harness::workload::Workload::Register => { }
    quorate_harness::workload::Workload::Append => { }
    quorate_harness::workload::Workload::Set => { }
} }
fn f134(a0: quorate_harness::workload::Workload) -> &'static [quorate_harness::workload::Kind] { <quorate_harness::workload::Workload>::kinds(a0) }
fn f135(a0: quorate_harness::workload::Workload, a1: usize) -> quorate_harness::workload::Operation { <quorate_harness::workload::Workload>::read(a0, a1) }
fn f136(a0: quorate_harness::workload::Workload, a1: usize, a2: std::string::String) -> quorate_harness::workload::Operation { <quorate_harness::workload::Workload>::write(a0, a1, a2) }
fn f137(it: quorate_harness::workload::Workload) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default + serde::Serialize + clap::ValueEnum { it }
fn f138<'de>(it: quorate_harness::workload::Workload) -> impl serde::Deserialize<'de> { it }
use quorate_harness::workload::Operation as _;
fn f139(a0: usize, a1: quorate_harness::workload::Action) -> quorate_harness::workload::Operation { quorate_harness::workload::Operation { key: a0, action: a1 } }
fn f140(a0: usize) -> quorate_harness::workload::Operation { <quorate_harness::workload::Operation>::read(a0) }
fn f141(a0: std::vec::Vec<quorate_harness::workload::Step>) -> quorate_harness::workload::Operation { <quorate_harness::workload::Operation>::transaction(a0) }
fn f142<'it>(a0: &'it quorate_harness::workload::Operation) -> std::string::String { <quorate_harness::workload::Operation>::name(a0) }
fn f143<'it>(a0: &'it quorate_harness::workload::Operation) -> std::vec::Vec<usize> { <quorate_harness::workload::Operation>::written_keys(a0) }
fn f144<'it>(a0: &'it quorate_harness::workload::Operation) -> quorate_harness::workload::Kind { <quorate_harness::workload::Operation>::kind(a0) }
fn f145(it: quorate_harness::workload::Operation) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_harness::workload::Action as _;
fn f146(it: quorate_harness::workload::Action) { match it {
    quorate_harness::workload::Action::Read => { }
    quorate_harness::workload::Action::Write { 0: a0 } => { let _: std::string::String = a0; }
    quorate_harness::workload::Action::Cas { old: a0, new: a1 } => { let _: std::option::Option<std::string::String> = a0; let _: std::string::String = a1; }
    quorate_harness::workload::Action::Add { 0: a0 } => { let _: std::string::String = a0; }
    quorate_harness::workload::Action::Elements => { }
    quorate_harness::workload::Action::Transaction { 0: a0 } => { let _: std::vec::Vec<quorate_harness::workload::Step> = a0; }
} }
fn f147(it: quorate_harness::workload::Action) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_harness::workload::Step as _;
fn f148(a0: usize, a1: std::option::Option<std::string::String>) -> quorate_harness::workload::Step { quorate_harness::workload::Step { key: a0, append: a1 } }
fn f149<'it>(a0: &'it quorate_harness::workload::Step) -> std::string::String { <quorate_harness::workload::Step>::name(a0) }
fn f150(it: quorate_harness::workload::Step) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_harness::workload::Completion as _;
fn f151(it: quorate_harness::workload::Completion) { match it {
    quorate_harness::workload::Completion::Ok { 0: a0 } => { let _: std::option::Option<std::string::String> = a0; }
    quorate_harness::workload::Completion::Lists { 0: a0 } => { let _: std::vec::Vec<std::vec::Vec<std::string::String>> = a0; }
    quorate_harness::workload::Completion::Mismatch { 0: a0 } => { let _: std::string::String = a0; }
    quorate_harness::workload::Completion::Missing => { }
    quorate_harness::workload::Completion::NotExecuted { 0: a0 } => { let _: std::string::String = a0; }
    quorate_harness::workload::Completion::Indeterminate { 0: a0 } => { let _: std::string::String = a0; }
} }
fn f152<'it>(a0: &'it quorate_harness::workload::Completion) -> bool { <quorate_harness::workload::Completion>::is_ok(a0) }
fn f153(it: quorate_harness::workload::Completion) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::fmt::Display { it }
use quorate_harness::workload::Kind as _;
fn f154(it: quorate_harness::workload::Kind) { match it {
    quorate_harness::workload::Kind::Read => { }
    quorate_harness::workload::Kind::Write => { }
    quorate_harness::workload::Kind::Cas => { }
    quorate_harness::workload::Kind::Add => { }
    quorate_harness::workload::Kind::Txn => { }
} }
fn f155() { let _: [quorate_harness::workload::Kind; 5] = <quorate_harness::workload::Kind>::ALL; }
fn f156(a0: quorate_harness::workload::Kind) -> usize { <quorate_harness::workload::Kind>::index(a0) }
fn f157(a0: quorate_harness::workload::Kind) -> &'static str { <quorate_harness::workload::Kind>::name(a0) }
fn f158(it: quorate_harness::workload::Kind) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
fn f159<'de>(it: quorate_harness::workload::Kind) -> impl serde::Deserialize<'de> { it }
