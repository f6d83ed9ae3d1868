//! Uses every public item of 7925483. If this does not compile, a program of a user
//! does not either: change the library, never this file. Written by scripts/pin-api.py.
#![allow(unused, deprecated, mismatched_lifetime_syntaxes, clippy::all)]
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct Any;
use quorate_lab::clocks as _;
use quorate_lab::clocks::Library as _;
fn f1() -> std::option::Option<quorate_lab::clocks::Library> { <quorate_lab::clocks::Library>::find() }
fn f2(it: quorate_lab::clocks::Library) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_lab::disk as _;
use quorate_lab::disk::DiskFault as _;
fn f3(it: quorate_lab::disk::DiskFault) { match it {
    quorate_lab::disk::DiskFault::Full => { }
    quorate_lab::disk::DiskFault::Slow => { }
} }
fn f4(it: quorate_lab::disk::DiskFault) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::fmt::Debug + serde::Serialize { it }
fn f5<'de>(it: quorate_lab::disk::DiskFault) -> impl serde::Deserialize<'de> { it }
use quorate_lab::disk::Disk as _;
fn f6(a0: &std::path::Path) -> std::io::Result<quorate_lab::disk::Disk> { <quorate_lab::disk::Disk>::mount(a0) }
fn f7(a0: &std::path::Path, a1: u64) -> std::io::Result<quorate_lab::disk::Disk> { <quorate_lab::disk::Disk>::mount_seeded(a0, a1) }
fn f8<'it>(a0: &'it quorate_lab::disk::Disk) { <quorate_lab::disk::Disk>::sync(a0) }
fn f9<'it>(a0: &'it quorate_lab::disk::Disk, a1: quorate_lab::disk::DiskFault) { <quorate_lab::disk::Disk>::start(a0, a1) }
fn f10<'it>(a0: &'it quorate_lab::disk::Disk, a1: quorate_lab::disk::DiskFault) -> std::option::Option<u64> { <quorate_lab::disk::Disk>::affected(a0, a1) }
fn f11<'it>(a0: &'it quorate_lab::disk::Disk, a1: quorate_lab::disk::DiskFault) { <quorate_lab::disk::Disk>::heal(a0, a1) }
fn f12<'it>(a0: &'it quorate_lab::disk::Disk) -> std::io::Result<usize> { <quorate_lab::disk::Disk>::lose_power(a0) }
fn f13<'it>(a0: &'it quorate_lab::disk::Disk) -> std::io::Result<()> { <quorate_lab::disk::Disk>::erase(a0) }
fn f14(it: quorate_lab::disk::Disk) -> impl std::marker::Send + std::marker::Sync { it }
use quorate_lab::disk::is_supported as _;
fn f15() -> bool { quorate_lab::disk::is_supported() }
use quorate_lab::disk::stop_before_sync as _;
fn f16<'a>(a0: impl std::iter::Iterator<Item = &'a quorate_lab::disk::Disk>, a1: std::time::Duration) { quorate_lab::disk::stop_before_sync(a0, a1) }
use quorate_lab::guard as _;
use quorate_lab::guard::SUBCOMMAND as _;
const _: &str = quorate_lab::guard::SUBCOMMAND;
use quorate_lab::guard::command as _;
fn f17(a0: &std::path::Path) -> std::io::Result<std::process::Command> { quorate_lab::guard::command(a0) }
use quorate_lab::guard::become_guarded as _;
fn f18(a0: u32, a1: &std::ffi::OsStr, a2: &[std::ffi::OsString]) -> std::io::Error { quorate_lab::guard::become_guarded(a0, a1, a2) }
use quorate_lab::proxy as _;
use quorate_lab::proxy::Device as _;
fn f19(a0: quorate_lab::proxy::Endpoint, a1: std::net::Ipv4Addr, a2: std::fs::File) -> quorate_lab::proxy::Device { quorate_lab::proxy::Device { end: a0, address: a1, tun: a2 } }
fn f20(it: quorate_lab::proxy::Device) -> impl std::marker::Send + std::marker::Sync { it }
use quorate_lab::proxy::Endpoint as _;
fn f21(it: quorate_lab::proxy::Endpoint) { match it {
    quorate_lab::proxy::Endpoint::Node { 0: a0 } => { let _: quorate_client::wire::NodeId = a0; }
    quorate_lab::proxy::Endpoint::Client { 0: a0 } => { let _: u32 = a0; }
} }
fn f22(it: quorate_lab::proxy::Endpoint) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug + std::fmt::Display { it }
use quorate_lab::proxy::Link as _;
fn f23(a0: quorate_lab::proxy::Endpoint, a1: quorate_lab::proxy::Endpoint) -> quorate_lab::proxy::Link { quorate_lab::proxy::Link { from: a0, to: a1 } }
fn f24(a0: quorate_client::wire::NodeId, a1: quorate_client::wire::NodeId) -> quorate_lab::proxy::Link { <quorate_lab::proxy::Link>::between(a0, a1) }
fn f25(a0: quorate_lab::proxy::Link) -> quorate_lab::proxy::Link { <quorate_lab::proxy::Link>::back(a0) }
fn f26(a0: quorate_lab::proxy::Link, a1: quorate_client::wire::NodeId) -> bool { <quorate_lab::proxy::Link>::has_end(a0, a1) }
fn f27(it: quorate_lab::proxy::Link) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug + std::fmt::Display { it }
use quorate_lab::proxy::Counts as _;
fn f28(a0: u64, a1: u64, a2: u64, a3: u64, a4: u64, a5: u64, a6: u64, a7: u64, a8: u64, a9: u64, a10: u64) -> quorate_lab::proxy::Counts { quorate_lab::proxy::Counts { received: a0, passed: a1, cut: a2, lost: a3, crowded: a4, duplicated: a5, replayed: a6, reordered: a7, corrupted: a8, reset: a9, delayed: a10 } }
fn f29<'it>(a0: &'it quorate_lab::proxy::Counts, a1: &quorate_lab::proxy::LinkFaults) -> u64 { <quorate_lab::proxy::Counts>::affected(a0, a1) }
fn f30(it: quorate_lab::proxy::Counts) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default { it }
use quorate_lab::proxy::LinkFaults as _;
fn f31(a0: bool, a1: u16, a2: u16, a3: u16, a4: u16, a5: u16, a6: u16, a7: u16, a8: u16, a9: u16) -> quorate_lab::proxy::LinkFaults { quorate_lab::proxy::LinkFaults { cut: a0, loss: a1, burst_max: a2, duplicate: a3, replay: a4, reorder: a5, corrupt: a6, reset: a7, delay_ms: a8, jitter_ms: a9 } }
fn f32() { let _: quorate_lab::proxy::LinkFaults = <quorate_lab::proxy::LinkFaults>::NONE; }
fn f33() { let _: quorate_lab::proxy::LinkFaults = <quorate_lab::proxy::LinkFaults>::CUT; }
fn f34(a0: quorate_lab::proxy::LinkFaults, a1: quorate_lab::proxy::LinkFaults) -> quorate_lab::proxy::LinkFaults { <quorate_lab::proxy::LinkFaults>::and(a0, a1) }
fn f35(it: quorate_lab::proxy::LinkFaults) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default + serde::Serialize + std::fmt::Display { it }
fn f36<'de>(it: quorate_lab::proxy::LinkFaults) -> impl serde::Deserialize<'de> where quorate_lab::proxy::LinkFaults: std::default::Default { it }
use quorate_lab::proxy::OVERTAKEN_MAX as _;
const _: u64 = quorate_lab::proxy::OVERTAKEN_MAX;
use quorate_lab::proxy::Triggered as _;
fn f37(it: quorate_lab::proxy::Triggered) { match it {
    quorate_lab::proxy::Triggered::Promised { candidate: a0, voters: a1 } => { let _: quorate_client::wire::NodeId = a0; let _: std::vec::Vec<quorate_client::wire::NodeId> = a1; }
    quorate_lab::proxy::Triggered::Accepted => { }
} }
fn f38(it: quorate_lab::proxy::Triggered) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_lab::proxy::Proxy as _;
fn f39(a0: &[(quorate_client::wire::NodeId, std::net::SocketAddr)], a1: u32, a2: u64) -> std::io::Result<quorate_lab::proxy::Proxy> { <quorate_lab::proxy::Proxy>::start(a0, a1, a2) }
fn f40(a0: std::vec::Vec<quorate_lab::proxy::Device>, a1: u64) -> std::io::Result<quorate_lab::proxy::Proxy> { <quorate_lab::proxy::Proxy>::start_between(a0, a1) }
fn f41<'it>(a0: &'it quorate_lab::proxy::Proxy, a1: quorate_lab::proxy::Endpoint, a2: quorate_client::wire::NodeId) -> std::net::SocketAddr { <quorate_lab::proxy::Proxy>::address(a0, a1, a2) }
fn f42<'it>(a0: &'it quorate_lab::proxy::Proxy) -> std::vec::Vec<quorate_lab::proxy::Link> { <quorate_lab::proxy::Proxy>::links(a0) }
fn f43<'it>(a0: &'it quorate_lab::proxy::Proxy, a1: quorate_lab::proxy::Link, a2: quorate_lab::proxy::LinkFaults) { <quorate_lab::proxy::Proxy>::set(a0, a1, a2) }
fn f44<'it>(a0: &'it quorate_lab::proxy::Proxy, a1: quorate_lab::proxy::Link) -> quorate_lab::proxy::LinkFaults { <quorate_lab::proxy::Proxy>::link_faults(a0, a1) }
fn f45<'it>(a0: &'it quorate_lab::proxy::Proxy, a1: quorate_client::wire::NodeId, a2: usize) { <quorate_lab::proxy::Proxy>::set_vote_trigger(a0, a1, a2) }
fn f46<'it>(a0: &'it quorate_lab::proxy::Proxy) { <quorate_lab::proxy::Proxy>::remove_vote_trigger(a0) }
fn f47<'it>(a0: &'it quorate_lab::proxy::Proxy) -> std::option::Option<quorate_lab::proxy::Triggered> { <quorate_lab::proxy::Proxy>::triggered(a0) }
fn f48<'it>(a0: &'it quorate_lab::proxy::Proxy) { <quorate_lab::proxy::Proxy>::heal(a0) }
fn f49<'it>(a0: &'it quorate_lab::proxy::Proxy) -> std::collections::BTreeMap<quorate_lab::proxy::Link, quorate_lab::proxy::Counts> { <quorate_lab::proxy::Proxy>::counters(a0) }
fn f50(it: quorate_lab::proxy::Proxy) -> impl std::marker::Send + std::marker::Sync { it }
use quorate_lab::proxy::Weather as _;
fn f51(it: quorate_lab::proxy::Weather) -> quorate_lab::proxy::LinkFaults { it }
use quorate_lab::proxy::Sprung as _;
fn f52(it: quorate_lab::proxy::Sprung) -> quorate_lab::proxy::Triggered { it }
use quorate_lab::sandbox as _;
use quorate_lab::sandbox::Error as _;
fn f53(it: quorate_lab::sandbox::Error) { match it {
    quorate_lab::sandbox::Error::Namespaces { 0: a0 } => { let _: std::io::Error = a0; }
    quorate_lab::sandbox::Error::Tun { 0: a0 } => { let _: std::io::Error = a0; }
    quorate_lab::sandbox::Error::Disk { 0: a0 } => { let _: std::io::Error = a0; }
    quorate_lab::sandbox::Error::Network { 0: a0 } => { let _: std::io::Error = a0; }
    quorate_lab::sandbox::Error::Names { 0: a0 } => { let _: std::io::Error = a0; }
} }
fn f54(it: quorate_lab::sandbox::Error) -> impl std::marker::Send + std::marker::Sync + std::fmt::Debug + std::fmt::Display + std::error::Error { it }
use quorate_lab::sandbox::SUBCOMMAND as _;
const _: &str = quorate_lab::sandbox::SUBCOMMAND;
use quorate_lab::sandbox::become_init as _;
fn f55(a0: &str, a1: &[std::string::String]) -> std::io::Result<u8> { quorate_lab::sandbox::become_init(a0, a1) }
use quorate_lab::sandbox::Host as _;
fn f56(it: &quorate_lab::sandbox::Host) { let _: &std::option::Option<quorate_lab::disk::Disk> = &it.disk; }
fn f57(a0: u16) -> std::result::Result<(quorate_lab::sandbox::Host, std::fs::File), quorate_lab::sandbox::Error> { <quorate_lab::sandbox::Host>::create(a0) }
fn f58<'it>(a0: &'it quorate_lab::sandbox::Host) { <quorate_lab::sandbox::Host>::prepare_set_time(a0) }
fn f59<'it, 'a>(a0: &'it quorate_lab::sandbox::Host, a1: impl std::iter::Iterator<Item = (&'a str, &'a str)>) -> std::io::Result<std::process::Command> { <quorate_lab::sandbox::Host>::command(a0, a1) }
fn f60<'it>(a0: &'it quorate_lab::sandbox::Host, a1: &str, a2: &std::path::Path) -> std::result::Result<std::string::String, std::string::String> { <quorate_lab::sandbox::Host>::run(a0, a1, a2) }
fn f61<'it>(a0: &'it quorate_lab::sandbox::Host, a1: &mut std::process::Command) -> std::io::Result<std::process::Child> { <quorate_lab::sandbox::Host>::spawn(a0, a1) }
fn f62(it: quorate_lab::sandbox::Host) -> impl std::marker::Send + std::marker::Sync { it }
use quorate_lab::sandbox::address as _;
fn f63(a0: u16) -> std::net::Ipv4Addr { quorate_lab::sandbox::address(a0) }
use quorate_lab::sandbox::clients_address as _;
fn f64() -> std::net::Ipv4Addr { quorate_lab::sandbox::clients_address() }
use quorate_lab::sandbox::enter as _;
fn f65() -> std::result::Result<(), quorate_lab::sandbox::Error> { quorate_lab::sandbox::enter() }
use quorate_lab::sandbox::clients_device as _;
fn f66() -> std::result::Result<std::fs::File, quorate_lab::sandbox::Error> { quorate_lab::sandbox::clients_device() }
use quorate_lab::sandbox::signal as _;
fn f67(a0: &std::process::Child, a1: rustix::process::Signal) -> bool { quorate_lab::sandbox::signal(a0, a1) }
use quorate_lab::sandbox::set_time as _;
fn f68(a0: &std::process::Child, a1: i64) -> std::io::Result<u64> { quorate_lab::sandbox::set_time(a0, a1) }
use quorate_lab::sandbox::kill_largest as _;
fn f69(a0: &std::process::Child) -> bool { quorate_lab::sandbox::kill_largest(a0) }
