//! Uses every public item of e7f1d74. If this does not compile, a program of a user
//! does not either: change the library, never this file. Written by scripts/pin-api.py.
#![allow(unused, deprecated, mismatched_lifetime_syntaxes, clippy::all)]
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct Any;
use quorate_core::bytes as _;
use quorate_core::bytes::put_bytes as _;
fn f1(a0: &mut std::vec::Vec<u8>, a1: &[u8]) { quorate_core::bytes::put_bytes(a0, a1) }
use quorate_core::bytes::Reader as _;
fn f2<'a>(a0: &'a [u8]) -> quorate_core::bytes::Reader<'a> { quorate_core::bytes::Reader { 0: a0 } }
fn f3<'it, 'a>(a0: &'it mut quorate_core::bytes::Reader<'a>) -> std::result::Result<u8, quorate_core::protocol::Malformed> { <quorate_core::bytes::Reader<'a>>::u8(a0) }
fn f4<'it, 'a>(a0: &'it mut quorate_core::bytes::Reader<'a>) -> std::result::Result<u16, quorate_core::protocol::Malformed> { <quorate_core::bytes::Reader<'a>>::u16(a0) }
fn f5<'it, 'a>(a0: &'it mut quorate_core::bytes::Reader<'a>) -> std::result::Result<u32, quorate_core::protocol::Malformed> { <quorate_core::bytes::Reader<'a>>::u32(a0) }
fn f6<'it, 'a>(a0: &'it mut quorate_core::bytes::Reader<'a>) -> std::result::Result<u64, quorate_core::protocol::Malformed> { <quorate_core::bytes::Reader<'a>>::u64(a0) }
fn f7<'it, 'a>(a0: &'it mut quorate_core::bytes::Reader<'a>) -> std::result::Result<&'a [u8], quorate_core::protocol::Malformed> { <quorate_core::bytes::Reader<'a>>::bytes(a0) }
fn f8<'it, 'a>(a0: &'it mut quorate_core::bytes::Reader<'a>, a1: usize) -> std::result::Result<&'a [u8], quorate_core::protocol::Malformed> { <quorate_core::bytes::Reader<'a>>::take(a0, a1) }
fn f9<'it, 'a>(a0: &'it mut quorate_core::bytes::Reader<'a>) -> &'a [u8] { <quorate_core::bytes::Reader<'a>>::rest(a0) }
fn f10<'it, 'a>(a0: &'it quorate_core::bytes::Reader<'a>) -> std::result::Result<(), quorate_core::protocol::Malformed> { <quorate_core::bytes::Reader<'a>>::end(a0) }
fn f11<'it, 'a, const SIZE: usize>(a0: &'it mut quorate_core::bytes::Reader<'a>) -> std::result::Result<[u8; SIZE], quorate_core::protocol::Malformed> { <quorate_core::bytes::Reader<'a>>::array::<SIZE>(a0) }
fn f12<'it>(a0: &'it mut quorate_core::bytes::Reader<'_>) -> std::result::Result<quorate_core::protocol::NodeId, quorate_core::protocol::Malformed> { <quorate_core::bytes::Reader<'_>>::node(a0) }
fn f13<'it>(a0: &'it mut quorate_core::bytes::Reader<'_>) -> std::result::Result<quorate_core::protocol::GroupId, quorate_core::protocol::Malformed> { <quorate_core::bytes::Reader<'_>>::group(a0) }
fn f14<'it>(a0: &'it mut quorate_core::bytes::Reader<'_>) -> std::result::Result<quorate_core::protocol::Index, quorate_core::protocol::Malformed> { <quorate_core::bytes::Reader<'_>>::index(a0) }
fn f15<'it>(a0: &'it mut quorate_core::bytes::Reader<'_>) -> std::result::Result<quorate_core::protocol::Ballot, quorate_core::protocol::Malformed> { <quorate_core::bytes::Reader<'_>>::ballot(a0) }
fn f16<'it>(a0: &'it mut quorate_core::bytes::Reader<'_>) -> std::result::Result<quorate_core::protocol::Round, quorate_core::protocol::Malformed> { <quorate_core::bytes::Reader<'_>>::round(a0) }
fn f17<'it>(a0: &'it mut quorate_core::bytes::Reader<'_>) -> std::result::Result<quorate_core::protocol::Report, quorate_core::protocol::Malformed> { <quorate_core::bytes::Reader<'_>>::report(a0) }
fn f18<'it>(a0: &'it mut quorate_core::bytes::Reader<'_>) -> std::result::Result<quorate_core::protocol::Leading, quorate_core::protocol::Malformed> { <quorate_core::bytes::Reader<'_>>::leading(a0) }
fn f19<'a>(it: quorate_core::bytes::Reader<'a>) -> impl std::marker::Send + std::marker::Sync { it }
use quorate_core::bytes::Text as _;
fn f20<'a>(a0: &'a [u8]) -> quorate_core::bytes::Text<'a> { quorate_core::bytes::Text { 0: a0 } }
fn f21<'a>(it: quorate_core::bytes::Text<'a>) -> impl std::marker::Send + std::marker::Sync { it }
fn f22(it: quorate_core::bytes::Text<'_>) -> impl std::fmt::Display { it }
use quorate_core::command as _;
use quorate_core::command::SessionId as _;
fn f23(a0: u64) -> quorate_core::command::SessionId { quorate_core::command::SessionId { 0: a0 } }
fn f24() { let _: quorate_core::session::SessionId = <quorate_core::session::SessionId>::NONE; }
fn f25(it: quorate_core::session::SessionId) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug + std::default::Default + std::fmt::Display { it }
use quorate_core::command::Command as _;
fn f26<'a>(a0: quorate_core::session::SessionId, a1: u64, a2: u64, a3: quorate_core::kv::Operation<'a>) -> quorate_core::command::Command<'a> { quorate_core::command::Command { session: a0, number: a1, acknowledged: a2, operation: a3 } }
fn f27<'a>() { let _: quorate_core::kv::Command<'static> = <quorate_core::kv::Command<'a>>::OPEN; }
fn f28<'it, 'a>(a0: &'it quorate_core::kv::Command<'a>, a1: &mut std::vec::Vec<u8>) { <quorate_core::kv::Command<'a>>::encode(a0, a1) }
fn f29<'a>(a0: &'a [u8]) -> std::result::Result<quorate_core::kv::Command<'a>, quorate_core::protocol::Malformed> { <quorate_core::kv::Command<'a>>::decode(a0) }
fn f30<'a>(it: quorate_core::kv::Command<'a>) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
fn f31(it: quorate_core::kv::Command<'_>) -> impl std::fmt::Display { it }
use quorate_core::command::Operation as _;
fn f32<'a>(it: quorate_core::command::Operation<'a>) { match it {
    quorate_core::command::Operation::Open => { }
    quorate_core::command::Operation::Put { key: a0, value: a1 } => { let _: &'a [u8] = a0; let _: &'a [u8] = a1; }
    quorate_core::command::Operation::Cas { key: a0, old: a1, new: a2 } => { let _: &'a [u8] = a0; let _: std::option::Option<&'a [u8]> = a1; let _: &'a [u8] = a2; }
    quorate_core::command::Operation::Delete { key: a0 } => { let _: &'a [u8] = a0; }
} }
fn f33<'it, 'a>(a0: &'it quorate_core::kv::Operation<'a>) -> (std::option::Option<&'a [u8]>, [&'a [u8]; 2]) { <quorate_core::kv::Operation<'a>>::key_and_values(a0) }
fn f34<'a>(it: quorate_core::kv::Operation<'a>) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
fn f35(it: quorate_core::kv::Operation<'_>) -> impl std::fmt::Display { it }
use quorate_core::command::Reply as _;
fn f36(it: quorate_core::command::Reply) { match it {
    quorate_core::command::Reply::Opened { 0: a0 } => { let _: quorate_core::session::SessionId = a0; }
    quorate_core::command::Reply::Put => { }
    quorate_core::command::Reply::Deleted => { }
    quorate_core::command::Reply::Found { 0: a0 } => { let _: std::sync::Arc<[u8]> = a0; }
    quorate_core::command::Reply::NotFound => { }
    quorate_core::command::Reply::Swapped { 0: a0 } => { let _: std::sync::Arc<[u8]> = a0; }
    quorate_core::command::Reply::Mismatch { 0: a0 } => { let _: std::sync::Arc<[u8]> = a0; }
    quorate_core::command::Reply::Unswapped => { }
    quorate_core::command::Reply::Expired => { }
    quorate_core::command::Reply::Forgotten => { }
    quorate_core::command::Reply::Overfull => { }
    quorate_core::command::Reply::Malformed => { }
} }
fn f37<'it>(a0: &'it quorate_core::kv::Reply, a1: &mut std::vec::Vec<u8>) { <quorate_core::kv::Reply>::encode(a0, a1) }
fn f38(a0: &[u8]) -> std::result::Result<quorate_core::kv::Reply, quorate_core::protocol::Malformed> { <quorate_core::kv::Reply>::decode(a0) }
fn f39<'it>(a0: &'it quorate_core::kv::Reply) -> bool { <quorate_core::kv::Reply>::is_result(a0) }
fn f40<'it>(a0: &'it quorate_core::kv::Reply) -> quorate_core::kv::Reply { <quorate_core::kv::Reply>::without_value(a0) }
fn f41<'it>(a0: &'it quorate_core::kv::Reply) -> u8 { <quorate_core::kv::Reply>::tag(a0) }
fn f42<'it>(a0: &'it quorate_core::kv::Reply) -> &'it [u8] { <quorate_core::kv::Reply>::value(a0) }
fn f43(it: quorate_core::kv::Reply) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug + std::fmt::Display { it }
use quorate_core::digest as _;
use quorate_core::digest::Digest as _;
fn f44<'it>(a0: &'it mut quorate_core::digest::Digest, a1: quorate_core::digest::Fingerprint) { <quorate_core::digest::Digest>::add(a0, a1) }
fn f45<'it>(a0: &'it mut quorate_core::digest::Digest, a1: quorate_core::digest::Fingerprint) { <quorate_core::digest::Digest>::remove(a0, a1) }
fn f46(a0: quorate_core::digest::Digest, a1: quorate_core::digest::Digest) -> quorate_core::digest::Digest { <quorate_core::digest::Digest>::and(a0, a1) }
fn f47(a0: quorate_core::digest::Digest) -> u64 { <quorate_core::digest::Digest>::value(a0) }
fn f48(it: quorate_core::digest::Digest) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default { it }
use quorate_core::digest::Kind as _;
fn f49(it: quorate_core::digest::Kind) { match it {
    quorate_core::digest::Kind::Pair => { }
    quorate_core::digest::Kind::Session => { }
    quorate_core::digest::Kind::Result => { }
    quorate_core::digest::Kind::Limits => { }
} }
fn f50(it: quorate_core::digest::Kind) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::fmt::Debug { it }
use quorate_core::digest::Fingerprint as _;
fn f51(a0: quorate_core::digest::Kind) -> quorate_core::digest::Fingerprint { <quorate_core::digest::Fingerprint>::of(a0) }
fn f52(a0: quorate_core::digest::Fingerprint, a1: u64) -> quorate_core::digest::Fingerprint { <quorate_core::digest::Fingerprint>::number(a0, a1) }
fn f53(a0: quorate_core::digest::Fingerprint, a1: &[u8]) -> quorate_core::digest::Fingerprint { <quorate_core::digest::Fingerprint>::bytes(a0, a1) }
fn f54(it: quorate_core::digest::Fingerprint) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::fmt::Debug { it }
use quorate_core::kv as _;
use quorate_core::kv::Command as _;
use quorate_core::kv::Operation as _;
use quorate_core::kv::Reply as _;
use quorate_core::kv::Store as _;
fn f55(a0: quorate_core::session::Limits) -> quorate_core::kv::Store { <quorate_core::kv::Store>::with_limits(a0) }
fn f56<'it>(a0: &'it quorate_core::kv::Store) -> usize { <quorate_core::kv::Store>::key_count(a0) }
fn f57<'it>(a0: &'it quorate_core::kv::Store, a1: &[u8], a2: usize, a3: &mut std::vec::Vec<u8>) { <quorate_core::kv::Store>::put_page(a0, a1, a2, a3) }
fn f58<'it>(a0: &'it quorate_core::kv::Store) -> usize { <quorate_core::kv::Store>::session_count(a0) }
fn f59(it: quorate_core::kv::Store) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default + std::hash::Hash + quorate_core::protocol::StateMachine { it }
use quorate_core::memory as _;
use quorate_core::memory::Node as _;
fn f60<M: quorate_core::protocol::StateMachine>(a0: std::option::Option<quorate_core::protocol::Replica<M>>, a1: quorate_core::memory::Disk) -> quorate_core::memory::Node<M> { quorate_core::memory::Node { replica: a0, disk: a1 } }
fn f61<M: quorate_core::protocol::StateMachine>(a0: quorate_core::protocol::Config, a1: M, a2: &mut quorate_core::protocol::Output<M>) -> quorate_core::memory::Node<M> { <quorate_core::memory::Node<M>>::create(a0, a1, a2) }
fn f62<'it, M: quorate_core::protocol::StateMachine>(a0: &'it mut quorate_core::memory::Node<M>, a1: quorate_core::protocol::Input<'_>, a2: &mut quorate_core::protocol::Output<M>) -> std::result::Result<(quorate_core::protocol::invariants::Observed, quorate_core::protocol::invariants::Observed), quorate_core::memory::Broken> { <quorate_core::memory::Node<M>>::step(a0, a1, a2) }
fn f63<'it, M: quorate_core::protocol::StateMachine>(a0: &'it mut quorate_core::memory::Node<M>, a1: usize) -> std::result::Result<std::vec::Vec<quorate_core::protocol::Record>, quorate_core::memory::Broken> { <quorate_core::memory::Node<M>>::crash(a0, a1) }
fn f64<'it, M: quorate_core::protocol::StateMachine>(a0: &'it mut quorate_core::memory::Node<M>, a1: quorate_core::protocol::Config, a2: M, a3: &mut quorate_core::protocol::Output<M>) -> std::result::Result<(), quorate_core::protocol::Contradiction> { <quorate_core::memory::Node<M>>::restart(a0, a1, a2, a3) }
fn f65<M: quorate_core::protocol::StateMachine>(it: quorate_core::memory::Node<M>) -> impl std::marker::Send where M: std::marker::Send { it }
fn f66<M: quorate_core::protocol::StateMachine>(it: quorate_core::memory::Node<M>) -> impl std::marker::Sync where M: std::marker::Sync { it }
fn f67<M: std::clone::Clone + quorate_core::protocol::StateMachine>(it: quorate_core::memory::Node<M>) -> impl std::clone::Clone { it }
fn f68<M: std::cmp::PartialEq + quorate_core::protocol::StateMachine>(it: quorate_core::memory::Node<M>) -> impl std::cmp::PartialEq { it }
fn f69<M: std::cmp::Eq + quorate_core::protocol::StateMachine>(it: quorate_core::memory::Node<M>) -> impl std::cmp::Eq { it }
fn f70<M: std::hash::Hash + quorate_core::protocol::StateMachine>(it: quorate_core::memory::Node<M>) -> impl std::hash::Hash { it }
fn f71<M: std::fmt::Debug + quorate_core::protocol::StateMachine>(it: quorate_core::memory::Node<M>) -> impl std::fmt::Debug { it }
fn f72<M: std::default::Default + quorate_core::protocol::StateMachine>(it: quorate_core::memory::Node<M>) -> impl std::default::Default { it }
use quorate_core::memory::Disk as _;
fn f73(a0: quorate_core::protocol::Durable, a1: std::collections::BTreeMap<quorate_core::protocol::Index, quorate_core::protocol::Image>, a2: std::collections::VecDeque<quorate_core::protocol::Write>, a3: std::collections::VecDeque<(quorate_core::protocol::Index, quorate_core::protocol::Image)>) -> quorate_core::memory::Disk { quorate_core::memory::Disk { durable: a0, images: a1, unsynced: a2, saving: a3 } }
fn f74<'it>(a0: &'it mut quorate_core::memory::Disk) -> std::result::Result<std::option::Option<quorate_core::protocol::Write>, quorate_core::memory::Broken> { <quorate_core::memory::Disk>::sync(a0) }
fn f75<'it>(a0: &'it mut quorate_core::memory::Disk) -> std::option::Option<quorate_core::protocol::Input<'static>> { <quorate_core::memory::Disk>::save(a0) }
fn f76<'it>(a0: &'it mut quorate_core::memory::Disk, a1: quorate_core::protocol::Index, a2: quorate_core::protocol::Image) { <quorate_core::memory::Disk>::store(a0, a1, a2) }
fn f77<'it>(a0: &'it quorate_core::memory::Disk) -> usize { <quorate_core::memory::Disk>::unsynced_records(a0) }
fn f78(it: quorate_core::memory::Disk) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug + std::default::Default { it }
use quorate_core::memory::Broken as _;
fn f79(a0: &'static str, a1: std::string::String) -> quorate_core::memory::Broken { quorate_core::memory::Broken { property: a0, detail: a1 } }
fn f80(it: quorate_core::memory::Broken) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug + std::fmt::Display + std::error::Error { it }
use quorate_core::memory::RECORDS_REPLAY as _;
const _: &str = quorate_core::memory::RECORDS_REPLAY;
use quorate_core::memory::DURABLE_FIRST as _;
const _: &str = quorate_core::memory::DURABLE_FIRST;
use quorate_core::protocol as _;
use quorate_core::protocol::invariants as _;
use quorate_core::protocol::invariants::Named as _;
fn f81<T>(it: quorate_core::protocol::invariants::Named<T>) -> (&'static str, fn(&T) -> bool) { it }
use quorate_core::protocol::invariants::broken as _;
fn f82<T>(a0: &[quorate_core::protocol::invariants::Named<T>], a1: &T) -> std::option::Option<&'static str> { quorate_core::protocol::invariants::broken::<T>(a0, a1) }
use quorate_core::protocol::invariants::of_a_replica as _;
fn f83<M: quorate_core::protocol::StateMachine>() -> [quorate_core::protocol::invariants::Named<quorate_core::protocol::Replica<M>>; 10] { quorate_core::protocol::invariants::of_a_replica::<M>() }
use quorate_core::protocol::invariants::Observed as _;
fn f84(a0: quorate_core::protocol::Ballot, a1: quorate_core::protocol::Ballot, a2: quorate_core::protocol::Index, a3: quorate_core::protocol::Index, a4: quorate_core::protocol::Index, a5: quorate_core::protocol::Index) -> quorate_core::protocol::invariants::Observed { quorate_core::protocol::invariants::Observed { promised: a0, accepted_ballot: a1, accepted: a2, decided: a3, applied: a4, first: a5 } }
fn f85<M: quorate_core::protocol::StateMachine>(a0: &quorate_core::protocol::Replica<M>) -> quorate_core::protocol::invariants::Observed { <quorate_core::protocol::invariants::Observed>::of::<M>(a0) }
fn f86(it: quorate_core::protocol::invariants::Observed) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_core::protocol::invariants::OF_A_STEP as _;
const _: [quorate_core::protocol::invariants::Named<(quorate_core::protocol::invariants::Observed, quorate_core::protocol::invariants::Observed)>; 6] = quorate_core::protocol::invariants::OF_A_STEP;
use quorate_core::protocol::invariants::assert_step as _;
fn f87<M: quorate_core::protocol::StateMachine>(a0: &quorate_core::protocol::invariants::Observed, a1: &quorate_core::protocol::Replica<M>) { quorate_core::protocol::invariants::assert_step::<M>(a0, a1) }
use quorate_core::protocol::invariants::claims_are_durable as _;
fn f88(a0: &quorate_core::protocol::Durable, a1: &quorate_core::protocol::Message) -> bool { quorate_core::protocol::invariants::claims_are_durable(a0, a1) }
use quorate_core::protocol::invariants::premature as _;
fn f89<'a>(a0: &quorate_core::protocol::Durable, a1: &'a [quorate_core::protocol::Envelope]) -> std::option::Option<&'a quorate_core::protocol::Envelope> { quorate_core::protocol::invariants::premature(a0, a1) }
use quorate_core::protocol::invariants::OfAPair as _;
fn f90<M>(it: quorate_core::protocol::invariants::OfAPair<M>) -> (&'static str, fn(&quorate_core::protocol::Replica<M>, &quorate_core::protocol::Replica<M>) -> bool) { it }
use quorate_core::protocol::invariants::of_a_pair as _;
fn f91<M: quorate_core::protocol::StateMachine>() -> [quorate_core::protocol::invariants::OfAPair<M>; 4] { quorate_core::protocol::invariants::of_a_pair::<M>() }
use quorate_core::protocol::invariants::broken_pair as _;
fn f92<M: quorate_core::protocol::StateMachine>(a0: &[&quorate_core::protocol::Replica<M>]) -> std::option::Option<&'static str> { quorate_core::protocol::invariants::broken_pair::<M>(a0) }
use quorate_core::protocol::invariants::chosen_entries_last as _;
fn f93<M: quorate_core::protocol::StateMachine>(a0: &[(quorate_core::protocol::DiskId, &quorate_core::protocol::Durable)], a1: &[&quorate_core::protocol::Replica<M>]) -> bool { quorate_core::protocol::invariants::chosen_entries_last::<M>(a0, a1) }
use quorate_core::protocol::Ballot as _;
fn f94(a0: u64, a1: u8, a2: quorate_core::protocol::NodeId) -> quorate_core::protocol::Ballot { quorate_core::protocol::Ballot { round: a0, priority: a1, node: a2 } }
fn f95() { let _: quorate_core::protocol::Ballot = <quorate_core::protocol::Ballot>::NONE; }
fn f96(a0: u32) -> quorate_core::protocol::Ballot { <quorate_core::protocol::Ballot>::base(a0) }
fn f97(a0: quorate_core::protocol::Ballot) -> u32 { <quorate_core::protocol::Ballot>::roster(a0) }
fn f98(a0: quorate_core::protocol::Ballot) -> u32 { <quorate_core::protocol::Ballot>::leadership(a0) }
fn f99<'it>(a0: &'it quorate_core::protocol::Ballot) -> bool { <quorate_core::protocol::Ballot>::is_raised(a0) }
fn f100(a0: quorate_core::protocol::Ballot, a1: quorate_core::protocol::Ballot) -> quorate_core::protocol::Ballot { <quorate_core::protocol::Ballot>::above(a0, a1) }
fn f101(it: quorate_core::protocol::Ballot) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug + std::default::Default + std::fmt::Display { it }
use quorate_core::protocol::DiskId as _;
fn f102(a0: u32) -> quorate_core::protocol::DiskId { quorate_core::protocol::DiskId { 0: a0 } }
fn f103() { let _: quorate_core::protocol::DiskId = <quorate_core::protocol::DiskId>::FOUNDER; }
fn f104(a0: quorate_core::protocol::DiskId, a1: u64) -> u64 { <quorate_core::protocol::DiskId>::boot(a0, a1) }
fn f105(a0: u64) -> u64 { <quorate_core::protocol::DiskId>::starts(a0) }
fn f106(a0: u64) -> quorate_core::protocol::DiskId { <quorate_core::protocol::DiskId>::of_boot(a0) }
fn f107(it: quorate_core::protocol::DiskId) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug + std::default::Default + std::fmt::Display { it }
use quorate_core::protocol::GroupId as _;
fn f108(a0: u32) -> quorate_core::protocol::GroupId { quorate_core::protocol::GroupId { 0: a0 } }
fn f109(it: quorate_core::protocol::GroupId) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug + std::default::Default { it }
use quorate_core::protocol::Index as _;
fn f110(a0: u64) -> quorate_core::protocol::Index { quorate_core::protocol::Index { 0: a0 } }
fn f111() { let _: quorate_core::protocol::Index = <quorate_core::protocol::Index>::ZERO; }
fn f112(a0: quorate_core::protocol::Index, a1: usize) -> quorate_core::protocol::Index { <quorate_core::protocol::Index>::plus(a0, a1) }
fn f113(a0: quorate_core::protocol::Index, a1: quorate_core::protocol::Index) -> u64 { <quorate_core::protocol::Index>::since(a0, a1) }
fn f114(it: quorate_core::protocol::Index) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug + std::default::Default + std::fmt::Display { it }
use quorate_core::protocol::Member as _;
fn f115(a0: quorate_core::protocol::NodeId, a1: quorate_core::protocol::DiskId, a2: bool, a3: std::option::Option<std::net::SocketAddr>) -> quorate_core::protocol::Member { quorate_core::protocol::Member { node: a0, disk: a1, votes: a2, address: a3 } }
fn f116(it: quorate_core::protocol::Member) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug { it }
use quorate_core::protocol::Members as _;
fn f117() { let _: usize = <quorate_core::protocol::Members>::MAX; }
fn f118(a0: impl std::iter::IntoIterator<Item = quorate_core::protocol::NodeId>) -> quorate_core::protocol::Members { <quorate_core::protocol::Members>::new(a0) }
fn f119(a0: std::vec::Vec<quorate_core::protocol::Member>) -> std::option::Option<quorate_core::protocol::Members> { <quorate_core::protocol::Members>::of(a0) }
fn f120<'it>(a0: &'it mut quorate_core::protocol::Members, a1: quorate_core::protocol::NodeId, a2: quorate_core::protocol::DiskId) { <quorate_core::protocol::Members>::identify(a0, a1, a2) }
fn f121<'it>(a0: &'it quorate_core::protocol::Members) -> usize { <quorate_core::protocol::Members>::count(a0) }
fn f122<'it>(a0: &'it quorate_core::protocol::Members) -> usize { <quorate_core::protocol::Members>::quorum(a0) }
fn f123<'it>(a0: &'it quorate_core::protocol::Members, a1: quorate_core::protocol::NodeSet) -> bool { <quorate_core::protocol::Members>::is_quorum(a0, a1) }
fn f124<'it>(a0: &'it quorate_core::protocol::Members, a1: usize) -> bool { <quorate_core::protocol::Members>::votes(a0, a1) }
fn f125<'it>(a0: &'it quorate_core::protocol::Members, a1: quorate_core::protocol::NodeId) -> std::option::Option<usize> { <quorate_core::protocol::Members>::position(a0, a1) }
fn f126<'it>(a0: &'it quorate_core::protocol::Members, a1: quorate_core::protocol::NodeId, a2: quorate_core::protocol::DiskId) -> std::option::Option<usize> { <quorate_core::protocol::Members>::position_of_disk(a0, a1, a2) }
fn f127<'it>(a0: &'it quorate_core::protocol::Members) -> impl std::iter::Iterator<Item = quorate_core::protocol::NodeId> + '_ { <quorate_core::protocol::Members>::iter(a0) }
fn f128<'it>(a0: &'it quorate_core::protocol::Members) -> &'it [quorate_core::protocol::Member] { <quorate_core::protocol::Members>::list(a0) }
fn f129<'it>(a0: &'it quorate_core::protocol::Members, a1: usize) -> quorate_core::protocol::NodeId { <quorate_core::protocol::Members>::at(a0, a1) }
fn f130(it: quorate_core::protocol::Members) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use quorate_core::protocol::NodeId as _;
fn f131(a0: u16) -> quorate_core::protocol::NodeId { quorate_core::protocol::NodeId { 0: a0 } }
fn f132<'a>(a0: impl std::iter::IntoIterator<Item = &'a quorate_core::protocol::NodeId>) -> std::string::String { <quorate_core::protocol::NodeId>::list(a0) }
fn f133(it: quorate_core::protocol::NodeId) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug + std::default::Default + std::fmt::Display { it }
use quorate_core::protocol::NodeSet as _;
fn f134<'it>(a0: &'it mut quorate_core::protocol::NodeSet, a1: usize) -> bool { <quorate_core::protocol::NodeSet>::insert(a0, a1) }
fn f135(a0: quorate_core::protocol::NodeSet, a1: usize) -> bool { <quorate_core::protocol::NodeSet>::contains(a0, a1) }
fn f136(a0: quorate_core::protocol::NodeSet) -> usize { <quorate_core::protocol::NodeSet>::count(a0) }
fn f137(it: quorate_core::protocol::NodeSet) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug + std::default::Default + std::iter::FromIterator<usize> { it }
use quorate_core::protocol::Round as _;
fn f138(a0: u64, a1: u64) -> quorate_core::protocol::Round { quorate_core::protocol::Round { boot: a0, number: a1 } }
fn f139(it: quorate_core::protocol::Round) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug + std::default::Default + std::fmt::Display { it }
use quorate_core::protocol::Contradiction as _;
fn f140(it: quorate_core::protocol::Contradiction) { match it {
    quorate_core::protocol::Contradiction::NoIdentity => { }
    quorate_core::protocol::Contradiction::OtherReplica { 0: a0, 1: a1 } => { let _: quorate_core::protocol::GroupId = a0; let _: quorate_core::protocol::NodeId = a1; }
    quorate_core::protocol::Contradiction::CreatedTwice => { }
    quorate_core::protocol::Contradiction::Boot { 0: a0 } => { let _: u64 = a0; }
    quorate_core::protocol::Contradiction::PromiseWentBack { 0: a0 } => { let _: quorate_core::protocol::Ballot = a0; }
    quorate_core::protocol::Contradiction::NotAccepted { 0: a0 } => { let _: quorate_core::protocol::Ballot = a0; }
    quorate_core::protocol::Contradiction::OtherRoster { 0: a0 } => { let _: quorate_core::protocol::Ballot = a0; }
    quorate_core::protocol::Contradiction::NotAdjoining { 0: a0 } => { let _: quorate_core::protocol::Index = a0; }
    quorate_core::protocol::Contradiction::DecidedBeyondLog { 0: a0 } => { let _: quorate_core::protocol::Index = a0; }
    quorate_core::protocol::Contradiction::TrimmedBeyondSnapshot { 0: a0 } => { let _: quorate_core::protocol::Index = a0; }
    quorate_core::protocol::Contradiction::Checkpoint => { }
    quorate_core::protocol::Contradiction::SnapshotMissing { 0: a0 } => { let _: quorate_core::protocol::Index = a0; }
    quorate_core::protocol::Contradiction::SnapshotMalformed { 0: a0 } => { let _: quorate_core::protocol::Index = a0; }
} }
fn f141(it: quorate_core::protocol::Contradiction) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug + std::fmt::Display + std::error::Error { it }
use quorate_core::protocol::Durable as _;
fn f142<'it>(a0: &'it mut quorate_core::protocol::Durable, a1: &quorate_core::protocol::Record) -> std::result::Result<(), quorate_core::protocol::Contradiction> { <quorate_core::protocol::Durable>::replay(a0, a1) }
fn f143<'it>(a0: &'it quorate_core::protocol::Durable) -> std::option::Option<quorate_core::protocol::Summary> { <quorate_core::protocol::Durable>::summary(a0) }
fn f144(a0: quorate_core::protocol::Summary, a1: quorate_core::protocol::Log) -> std::result::Result<quorate_core::protocol::Durable, quorate_core::protocol::Contradiction> { <quorate_core::protocol::Durable>::restore(a0, a1) }
fn f145<'it>(a0: &'it quorate_core::protocol::Durable) -> quorate_core::protocol::Index { <quorate_core::protocol::Durable>::snapshot(a0) }
fn f146<'it>(a0: &'it quorate_core::protocol::Durable) -> quorate_core::protocol::Ballot { <quorate_core::protocol::Durable>::promise(a0) }
fn f147<'it>(a0: &'it quorate_core::protocol::Durable) -> (quorate_core::protocol::Ballot, quorate_core::protocol::Index) { <quorate_core::protocol::Durable>::accepted(a0) }
fn f148<'it>(a0: &'it quorate_core::protocol::Durable) -> &'it quorate_core::protocol::Log { <quorate_core::protocol::Durable>::log(a0) }
fn f149<'it>(a0: &'it quorate_core::protocol::Durable, a1: quorate_core::protocol::GroupId, a2: quorate_core::protocol::NodeId) -> std::result::Result<(), quorate_core::protocol::Contradiction> { <quorate_core::protocol::Durable>::belongs_to(a0, a1, a2) }
fn f150(it: quorate_core::protocol::Durable) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug + std::default::Default { it }
use quorate_core::protocol::Record as _;
fn f151(it: quorate_core::protocol::Record) { match it {
    quorate_core::protocol::Record::Created { group: a0, node: a1 } => { let _: quorate_core::protocol::GroupId = a0; let _: quorate_core::protocol::NodeId = a1; }
    quorate_core::protocol::Record::Boot { 0: a0 } => { let _: u64 = a0; }
    quorate_core::protocol::Record::Promise { 0: a0 } => { let _: quorate_core::protocol::Ballot = a0; }
    quorate_core::protocol::Record::Append { ballot: a0, index: a1, entries: a2 } => { let _: quorate_core::protocol::Ballot = a0; let _: quorate_core::protocol::Index = a1; let _: quorate_core::protocol::Entries = a2; }
    quorate_core::protocol::Record::Sync { ballot: a0, from: a1, entries: a2, snapshot: a3 } => { let _: quorate_core::protocol::Ballot = a0; let _: quorate_core::protocol::Index = a1; let _: quorate_core::protocol::Entries = a2; let _: bool = a3; }
    quorate_core::protocol::Record::Decided { 0: a0 } => { let _: quorate_core::protocol::Index = a0; }
    quorate_core::protocol::Record::Trim { snapshot: a0, first: a1 } => { let _: quorate_core::protocol::Index = a0; let _: quorate_core::protocol::Index = a1; }
} }
fn f152(it: quorate_core::protocol::Record) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug + std::fmt::Display { it }
use quorate_core::protocol::Summary as _;
fn f153(a0: quorate_core::protocol::GroupId, a1: quorate_core::protocol::NodeId, a2: u64, a3: quorate_core::protocol::Ballot, a4: quorate_core::protocol::Ballot, a5: quorate_core::protocol::Index, a6: quorate_core::protocol::Index, a7: quorate_core::protocol::Index, a8: quorate_core::protocol::Index) -> quorate_core::protocol::Summary { quorate_core::protocol::Summary { group: a0, node: a1, boot: a2, promised: a3, accepted_ballot: a4, decided: a5, snapshot: a6, first: a7, accepted: a8 } }
fn f154(it: quorate_core::protocol::Summary) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use quorate_core::protocol::Batch as _;
fn f155() { let _: usize = <quorate_core::protocol::Batch>::SIZE_BYTES_MAX; }
fn f156<'it>(a0: &'it mut quorate_core::protocol::Batch, a1: &[u8]) { <quorate_core::protocol::Batch>::push(a0, a1) }
fn f157<'it>(a0: &'it mut quorate_core::protocol::Batch) -> quorate_core::protocol::Entries { <quorate_core::protocol::Batch>::seal(a0) }
fn f158<'it>(a0: &'it quorate_core::protocol::Batch) -> bool { <quorate_core::protocol::Batch>::is_empty(a0) }
fn f159<'it>(a0: &'it quorate_core::protocol::Batch) -> usize { <quorate_core::protocol::Batch>::len(a0) }
fn f160<'it>(a0: &'it quorate_core::protocol::Batch) -> usize { <quorate_core::protocol::Batch>::size_bytes(a0) }
fn f161(it: quorate_core::protocol::Batch) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug + std::default::Default { it }
use quorate_core::protocol::Entries as _;
fn f162() -> quorate_core::protocol::Entries { <quorate_core::protocol::Entries>::none() }
fn f163<'a>(a0: impl std::iter::IntoIterator<Item = &'a [u8]>) -> quorate_core::protocol::Entries { <quorate_core::protocol::Entries>::of(a0) }
fn f164(a0: u32, a1: &[u8]) -> std::result::Result<quorate_core::protocol::Entries, quorate_core::protocol::Malformed> { <quorate_core::protocol::Entries>::decode(a0, a1) }
fn f165<'it>(a0: &'it quorate_core::protocol::Entries, a1: &mut std::vec::Vec<u8>) { <quorate_core::protocol::Entries>::encode(a0, a1) }
fn f166<'it>(a0: &'it quorate_core::protocol::Entries) -> usize { <quorate_core::protocol::Entries>::len(a0) }
fn f167<'it>(a0: &'it quorate_core::protocol::Entries) -> bool { <quorate_core::protocol::Entries>::is_empty(a0) }
fn f168<'it>(a0: &'it quorate_core::protocol::Entries, a1: usize) -> &'it [u8] { <quorate_core::protocol::Entries>::get(a0, a1) }
fn f169<'it>(a0: &'it quorate_core::protocol::Entries) -> impl std::iter::Iterator<Item = &'it [u8]> + '_ { <quorate_core::protocol::Entries>::iter(a0) }
fn f170<'it>(a0: &'it quorate_core::protocol::Entries, a1: usize, a2: usize) -> quorate_core::protocol::Entries { <quorate_core::protocol::Entries>::slice(a0, a1, a2) }
fn f171<'it>(a0: &'it quorate_core::protocol::Entries) -> usize { <quorate_core::protocol::Entries>::size_bytes(a0) }
fn f172(it: quorate_core::protocol::Entries) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use quorate_core::protocol::Malformed as _;
fn f173() -> quorate_core::protocol::Malformed { quorate_core::protocol::Malformed }
fn f174(it: quorate_core::protocol::Malformed) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug + std::fmt::Display + std::error::Error { it }
use quorate_core::protocol::Answer as _;
fn f175<R>(a0: u64, a1: u64, a2: quorate_core::protocol::Outcome<R>) -> quorate_core::protocol::Answer<R> { quorate_core::protocol::Answer { client: a0, number: a1, outcome: a2 } }
fn f176<R>(it: quorate_core::protocol::Answer<R>) -> impl std::marker::Send where R: std::marker::Send { it }
fn f177<R>(it: quorate_core::protocol::Answer<R>) -> impl std::marker::Sync where R: std::marker::Sync { it }
fn f178<R: std::clone::Clone>(it: quorate_core::protocol::Answer<R>) -> impl std::clone::Clone { it }
fn f179<R: std::cmp::PartialEq>(it: quorate_core::protocol::Answer<R>) -> impl std::cmp::PartialEq { it }
fn f180<R: std::cmp::Eq>(it: quorate_core::protocol::Answer<R>) -> impl std::cmp::Eq { it }
fn f181<R: std::hash::Hash>(it: quorate_core::protocol::Answer<R>) -> impl std::hash::Hash { it }
fn f182<R: std::fmt::Debug>(it: quorate_core::protocol::Answer<R>) -> impl std::fmt::Debug { it }
use quorate_core::protocol::Body as _;
fn f183<'a>(it: quorate_core::protocol::Body<'a>) { match it {
    quorate_core::protocol::Body::Write { 0: a0 } => { let _: &'a [u8] = a0; }
    quorate_core::protocol::Body::Read { 0: a0 } => { let _: &'a [u8] = a0; }
} }
fn f184<'a>(it: quorate_core::protocol::Body<'a>) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use quorate_core::protocol::Config as _;
fn f185(a0: quorate_core::protocol::GroupId, a1: quorate_core::protocol::NodeId, a2: quorate_core::protocol::DiskId, a3: quorate_core::protocol::Members, a4: u8, a5: u32, a6: usize, a7: u64, a8: u64, a9: u64, a10: u64, a11: u64, a12: u64, a13: u64) -> quorate_core::protocol::Config { quorate_core::protocol::Config { group: a0, node: a1, disk: a2, members: a3, priority: a4, election_ticks: a5, message_bytes: a6, window_bytes: a7, undecided_max: a8, undecided_bytes_max: a9, snapshot_every: a10, snapshot_bytes: a11, log_bytes_max: a12, keep: a13 } }
fn f186(a0: quorate_core::protocol::GroupId, a1: quorate_core::protocol::NodeId, a2: quorate_core::protocol::Members) -> quorate_core::protocol::Config { <quorate_core::protocol::Config>::new(a0, a1, a2) }
fn f187(it: quorate_core::protocol::Config) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use quorate_core::protocol::Content as _;
fn f188<M>(it: quorate_core::protocol::Content<M>) { match it {
    quorate_core::protocol::Content::State { 0: a0 } => { let _: quorate_core::protocol::State<M> = a0; }
    quorate_core::protocol::Content::Image { 0: a0 } => { let _: std::vec::Vec<std::sync::Arc<[u8]>> = a0; }
} }
fn f189<M>(it: quorate_core::protocol::Content<M>) -> impl std::marker::Send where M: std::marker::Send { it }
fn f190<M>(it: quorate_core::protocol::Content<M>) -> impl std::marker::Sync where M: std::marker::Sync { it }
fn f191<M: std::clone::Clone>(it: quorate_core::protocol::Content<M>) -> impl std::clone::Clone { it }
fn f192<M: std::cmp::PartialEq>(it: quorate_core::protocol::Content<M>) -> impl std::cmp::PartialEq { it }
fn f193<M: std::cmp::Eq>(it: quorate_core::protocol::Content<M>) -> impl std::cmp::Eq { it }
fn f194<M: std::hash::Hash>(it: quorate_core::protocol::Content<M>) -> impl std::hash::Hash { it }
fn f195<M: std::fmt::Debug>(it: quorate_core::protocol::Content<M>) -> impl std::fmt::Debug { it }
use quorate_core::protocol::Image as _;
fn f196(a0: std::vec::Vec<u8>) -> quorate_core::protocol::Image { <quorate_core::protocol::Image>::new(a0) }
fn f197(a0: std::sync::Arc<dyn quorate_core::protocol::ImageBytes>, a1: u32) -> quorate_core::protocol::Image { <quorate_core::protocol::Image>::with_digest(a0, a1) }
fn f198() -> quorate_core::protocol::Image { <quorate_core::protocol::Image>::damaged() }
fn f199<'it>(a0: &'it quorate_core::protocol::Image) -> bool { <quorate_core::protocol::Image>::is_damaged(a0) }
fn f200<'it>(a0: &'it quorate_core::protocol::Image) -> usize { <quorate_core::protocol::Image>::size_bytes(a0) }
fn f201<'it>(a0: &'it quorate_core::protocol::Image) -> std::option::Option<std::borrow::Cow<'it, [u8]>> { <quorate_core::protocol::Image>::bytes(a0) }
fn f202(it: quorate_core::protocol::Image) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use quorate_core::protocol::ImageBytes as _;
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct T203;
impl quorate_core::protocol::ImageBytes for T203 {
    fn size_bytes(self: &T203) -> usize { panic!() }
    fn read(self: &T203, _: std::ops::Range<usize>) -> std::option::Option<std::borrow::Cow<'_, [u8]>> { panic!() }
}
fn f204<'it>(a0: &'it T203) -> usize { <T203 as quorate_core::protocol::ImageBytes>::size_bytes(a0) }
fn f205<'it>(a0: &'it T203, a1: std::ops::Range<usize>) -> std::option::Option<std::borrow::Cow<'it, [u8]>> { <T203 as quorate_core::protocol::ImageBytes>::read(a0, a1) }
use quorate_core::protocol::Input as _;
fn f206<'a>(it: quorate_core::protocol::Input<'a>) { match it {
    quorate_core::protocol::Input::Message { 0: a0 } => { let _: quorate_core::protocol::Envelope = a0; }
    quorate_core::protocol::Input::Timeout { 0: a0 } => { let _: quorate_core::protocol::Timer = a0; }
    quorate_core::protocol::Input::Request { 0: a0 } => { let _: quorate_core::protocol::Request<'a> = a0; }
    quorate_core::protocol::Input::Change { 0: a0 } => { let _: &'a quorate_core::protocol::Roster = a0; }
    quorate_core::protocol::Input::HandOver { 0: a0 } => { let _: std::option::Option<quorate_core::protocol::NodeId> = a0; }
    quorate_core::protocol::Input::Synced { 0: a0 } => { let _: quorate_core::protocol::Synced = a0; }
    quorate_core::protocol::Input::SnapshotSaved { index: a0, image: a1 } => { let _: quorate_core::protocol::Index = a0; let _: quorate_core::protocol::Image = a1; }
} }
fn f207<'a>(it: quorate_core::protocol::Input<'a>) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use quorate_core::protocol::Outcome as _;
fn f208<R>(it: quorate_core::protocol::Outcome<R>) { match it {
    quorate_core::protocol::Outcome::Reply { 0: a0 } => { let _: R = a0; }
    quorate_core::protocol::Outcome::Redirect { 0: a0 } => { let _: std::option::Option<quorate_core::protocol::NodeId> = a0; }
    quorate_core::protocol::Outcome::Busy => { }
} }
fn f209<R>(it: quorate_core::protocol::Outcome<R>) -> impl std::marker::Send where R: std::marker::Send { it }
fn f210<R>(it: quorate_core::protocol::Outcome<R>) -> impl std::marker::Sync where R: std::marker::Sync { it }
fn f211<R: std::clone::Clone>(it: quorate_core::protocol::Outcome<R>) -> impl std::clone::Clone { it }
fn f212<R: std::cmp::PartialEq>(it: quorate_core::protocol::Outcome<R>) -> impl std::cmp::PartialEq { it }
fn f213<R: std::cmp::Eq>(it: quorate_core::protocol::Outcome<R>) -> impl std::cmp::Eq { it }
fn f214<R: std::hash::Hash>(it: quorate_core::protocol::Outcome<R>) -> impl std::hash::Hash { it }
fn f215<R: std::fmt::Debug>(it: quorate_core::protocol::Outcome<R>) -> impl std::fmt::Debug { it }
use quorate_core::protocol::Output as _;
fn f216<M: quorate_core::protocol::StateMachine>(it: &quorate_core::protocol::Output<M>) { let _: &std::vec::Vec<quorate_core::protocol::Envelope> = &it.messages; }
fn f217<M: quorate_core::protocol::StateMachine>(it: &quorate_core::protocol::Output<M>) { let _: &std::vec::Vec<quorate_core::protocol::Answer<<M as quorate_core::protocol::StateMachine>::Reply>> = &it.answers; }
fn f218<M: quorate_core::protocol::StateMachine>(it: &quorate_core::protocol::Output<M>) { let _: &std::vec::Vec<quorate_core::protocol::Save<M>> = &it.saves; }
fn f219<M: quorate_core::protocol::StateMachine>(it: &quorate_core::protocol::Output<M>) { let _: &std::option::Option<M> = &it.replaced; }
fn f220<M: quorate_core::protocol::StateMachine>(it: &quorate_core::protocol::Output<M>) { let _: &std::vec::Vec<quorate_core::protocol::Timer> = &it.timers; }
fn f221<M: quorate_core::protocol::StateMachine>(it: &quorate_core::protocol::Output<M>) { let _: &std::vec::Vec<quorate_core::protocol::Suspicion> = &it.suspicions; }
fn f222<M: quorate_core::protocol::StateMachine>(it: &quorate_core::protocol::Output<M>) { let _: &std::option::Option<quorate_core::protocol::Ballot> = &it.elected; }
fn f223<'it, M: quorate_core::protocol::StateMachine>(a0: &'it mut quorate_core::protocol::Output<M>) -> std::option::Option<quorate_core::protocol::Write> { <quorate_core::protocol::Output<M>>::take_write(a0) }
fn f224<'it, M: quorate_core::protocol::StateMachine>(a0: &'it mut quorate_core::protocol::Output<M>, a1: std::vec::Vec<quorate_core::protocol::Record>) { <quorate_core::protocol::Output<M>>::recycle(a0, a1) }
fn f225<M: quorate_core::protocol::StateMachine>(it: quorate_core::protocol::Output<M>) -> impl std::marker::Send where M: std::marker::Send, <M as quorate_core::protocol::StateMachine>::Reply: std::marker::Send { it }
fn f226<M: quorate_core::protocol::StateMachine>(it: quorate_core::protocol::Output<M>) -> impl std::marker::Sync where M: std::marker::Sync, <M as quorate_core::protocol::StateMachine>::Reply: std::marker::Sync { it }
fn f227<M: std::clone::Clone + quorate_core::protocol::StateMachine>(it: quorate_core::protocol::Output<M>) -> impl std::clone::Clone where <M as quorate_core::protocol::StateMachine>::Reply: std::clone::Clone { it }
fn f228<M: std::cmp::PartialEq + quorate_core::protocol::StateMachine>(it: quorate_core::protocol::Output<M>) -> impl std::cmp::PartialEq where <M as quorate_core::protocol::StateMachine>::Reply: std::cmp::PartialEq { it }
fn f229<M: std::cmp::Eq + quorate_core::protocol::StateMachine>(it: quorate_core::protocol::Output<M>) -> impl std::cmp::Eq where <M as quorate_core::protocol::StateMachine>::Reply: std::cmp::Eq { it }
fn f230<M: std::hash::Hash + quorate_core::protocol::StateMachine>(it: quorate_core::protocol::Output<M>) -> impl std::hash::Hash where <M as quorate_core::protocol::StateMachine>::Reply: std::hash::Hash { it }
fn f231<M: std::fmt::Debug + quorate_core::protocol::StateMachine>(it: quorate_core::protocol::Output<M>) -> impl std::fmt::Debug where <M as quorate_core::protocol::StateMachine>::Reply: std::fmt::Debug { it }
fn f232<M: quorate_core::protocol::StateMachine>(it: quorate_core::protocol::Output<M>) -> impl std::default::Default { it }
use quorate_core::protocol::Request as _;
fn f233<'a>(a0: u64, a1: u64, a2: quorate_core::protocol::Body<'a>, a3: bool) -> quorate_core::protocol::Request<'a> { quorate_core::protocol::Request { client: a0, number: a1, body: a2, more: a3 } }
fn f234<'a>(it: quorate_core::protocol::Request<'a>) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use quorate_core::protocol::Save as _;
fn f235<M>(a0: quorate_core::protocol::Index, a1: quorate_core::protocol::Content<M>) -> quorate_core::protocol::Save<M> { quorate_core::protocol::Save { index: a0, content: a1 } }
fn f236<'it, M: quorate_core::protocol::StateMachine>(a0: &'it quorate_core::protocol::Save<M>) -> quorate_core::protocol::Image { <quorate_core::protocol::Save<M>>::image(a0) }
fn f237<M>(it: quorate_core::protocol::Save<M>) -> impl std::marker::Send where M: std::marker::Send { it }
fn f238<M>(it: quorate_core::protocol::Save<M>) -> impl std::marker::Sync where M: std::marker::Sync { it }
fn f239<M: std::clone::Clone>(it: quorate_core::protocol::Save<M>) -> impl std::clone::Clone { it }
fn f240<M: std::cmp::PartialEq>(it: quorate_core::protocol::Save<M>) -> impl std::cmp::PartialEq { it }
fn f241<M: std::cmp::Eq>(it: quorate_core::protocol::Save<M>) -> impl std::cmp::Eq { it }
fn f242<M: std::hash::Hash>(it: quorate_core::protocol::Save<M>) -> impl std::hash::Hash { it }
fn f243<M: std::fmt::Debug>(it: quorate_core::protocol::Save<M>) -> impl std::fmt::Debug { it }
use quorate_core::protocol::State as _;
fn f244<M>(a0: std::option::Option<quorate_core::protocol::Roster>, a1: M) -> quorate_core::protocol::State<M> { quorate_core::protocol::State { roster: a0, machine: a1 } }
fn f245<'it, M: quorate_core::protocol::StateMachine>(a0: &'it quorate_core::protocol::State<M>, a1: &mut dyn std::ops::FnMut(&[u8])) { <quorate_core::protocol::State<M>>::encode(a0, a1) }
fn f246<M: quorate_core::protocol::StateMachine>(a0: &[u8], a1: quorate_core::protocol::Index) -> std::result::Result<quorate_core::protocol::State<M>, quorate_core::protocol::Malformed> { <quorate_core::protocol::State<M>>::decode(a0, a1) }
fn f247<M>(it: quorate_core::protocol::State<M>) -> impl std::marker::Send where M: std::marker::Send { it }
fn f248<M>(it: quorate_core::protocol::State<M>) -> impl std::marker::Sync where M: std::marker::Sync { it }
fn f249<M: std::clone::Clone>(it: quorate_core::protocol::State<M>) -> impl std::clone::Clone { it }
fn f250<M: std::cmp::PartialEq>(it: quorate_core::protocol::State<M>) -> impl std::cmp::PartialEq { it }
fn f251<M: std::cmp::Eq>(it: quorate_core::protocol::State<M>) -> impl std::cmp::Eq { it }
fn f252<M: std::hash::Hash>(it: quorate_core::protocol::State<M>) -> impl std::hash::Hash { it }
fn f253<M: std::fmt::Debug>(it: quorate_core::protocol::State<M>) -> impl std::fmt::Debug { it }
use quorate_core::protocol::StateMachine as _;
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct T254;
impl quorate_core::protocol::StateMachine for T254 {
    type Reply = Any;
    fn apply(self: &mut T254, _: quorate_core::protocol::Index, _: &[u8]) -> <T254 as quorate_core::protocol::StateMachine>::Reply { panic!() }
    fn query(self: &T254, _: &[u8]) -> <T254 as quorate_core::protocol::StateMachine>::Reply { panic!() }
    fn digest(self: &T254) -> u64 { panic!() }
    fn encode(self: &T254, _: &mut dyn std::ops::FnMut(&[u8])) { panic!() }
    fn decode(_: &[u8], _: quorate_core::protocol::Index) -> std::result::Result<T254, quorate_core::protocol::Malformed> { panic!() }
}
fn f255<'it>(a0: &'it mut T254, a1: quorate_core::protocol::Index, a2: &[u8]) -> <T254 as quorate_core::protocol::StateMachine>::Reply { <T254 as quorate_core::protocol::StateMachine>::apply(a0, a1, a2) }
fn f256<'it>(a0: &'it T254, a1: &[u8]) -> <T254 as quorate_core::protocol::StateMachine>::Reply { <T254 as quorate_core::protocol::StateMachine>::query(a0, a1) }
fn f257<'it>(a0: &'it T254) -> u64 { <T254 as quorate_core::protocol::StateMachine>::digest(a0) }
fn f258<'it>(a0: &'it T254, a1: &mut dyn std::ops::FnMut(&[u8])) { <T254 as quorate_core::protocol::StateMachine>::encode(a0, a1) }
fn f259(a0: &[u8], a1: quorate_core::protocol::Index) -> std::result::Result<T254, quorate_core::protocol::Malformed> { <T254 as quorate_core::protocol::StateMachine>::decode(a0, a1) }
use quorate_core::protocol::Suspicion as _;
fn f260(a0: quorate_core::protocol::NodeId, a1: bool) -> quorate_core::protocol::Suspicion { quorate_core::protocol::Suspicion { peer: a0, suspected: a1 } }
fn f261(it: quorate_core::protocol::Suspicion) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use quorate_core::protocol::Synced as _;
fn f262(it: quorate_core::protocol::Synced) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use quorate_core::protocol::Timer as _;
fn f263(it: quorate_core::protocol::Timer) { match it {
    quorate_core::protocol::Timer::Heartbeat => { }
    quorate_core::protocol::Timer::Retransmit => { }
} }
fn f264(it: quorate_core::protocol::Timer) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug { it }
use quorate_core::protocol::Unsynced as _;
fn f265(a0: quorate_core::protocol::Unsynced) -> quorate_core::protocol::Synced { <quorate_core::protocol::Unsynced>::synced(a0) }
fn f266(it: quorate_core::protocol::Unsynced) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use quorate_core::protocol::Write as _;
fn f267(a0: std::vec::Vec<quorate_core::protocol::Record>, a1: quorate_core::protocol::Unsynced) -> quorate_core::protocol::Write { quorate_core::protocol::Write { records: a0, unsynced: a1 } }
fn f268(it: quorate_core::protocol::Write) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash { it }
use quorate_core::protocol::Log as _;
fn f269(a0: quorate_core::protocol::Index) -> quorate_core::protocol::Log { <quorate_core::protocol::Log>::starting_at(a0) }
fn f270<'it>(a0: &'it quorate_core::protocol::Log) -> quorate_core::protocol::Index { <quorate_core::protocol::Log>::first(a0) }
fn f271<'it>(a0: &'it quorate_core::protocol::Log) -> quorate_core::protocol::Index { <quorate_core::protocol::Log>::accepted(a0) }
fn f272<'it>(a0: &'it mut quorate_core::protocol::Log, a1: quorate_core::protocol::Entries) { <quorate_core::protocol::Log>::append(a0, a1) }
fn f273<'it>(a0: &'it mut quorate_core::protocol::Log, a1: &quorate_core::protocol::Log) { <quorate_core::protocol::Log>::join(a0, a1) }
fn f274<'it>(a0: &'it mut quorate_core::protocol::Log, a1: quorate_core::protocol::Index) { <quorate_core::protocol::Log>::truncate(a0, a1) }
fn f275<'it>(a0: &'it mut quorate_core::protocol::Log, a1: quorate_core::protocol::Index) { <quorate_core::protocol::Log>::trim(a0, a1) }
fn f276<'it>(a0: &'it quorate_core::protocol::Log, a1: quorate_core::protocol::Index) -> &'it [u8] { <quorate_core::protocol::Log>::get(a0, a1) }
fn f277<'it>(a0: &'it quorate_core::protocol::Log, a1: quorate_core::protocol::Index, a2: quorate_core::protocol::Index) -> impl std::iter::Iterator<Item = &'it [u8]> + '_ { <quorate_core::protocol::Log>::iter(a0, a1, a2) }
fn f278<'it>(a0: &'it quorate_core::protocol::Log, a1: quorate_core::protocol::Index, a2: quorate_core::protocol::Index, a3: usize) -> quorate_core::protocol::Entries { <quorate_core::protocol::Log>::slice(a0, a1, a2, a3) }
fn f279<'it>(a0: &'it quorate_core::protocol::Log, a1: quorate_core::protocol::Index) -> u64 { <quorate_core::protocol::Log>::position_bytes(a0, a1) }
fn f280<'it>(a0: &'it quorate_core::protocol::Log) -> u64 { <quorate_core::protocol::Log>::size_bytes(a0) }
fn f281<'it>(a0: &'it quorate_core::protocol::Log, a1: quorate_core::protocol::Index, a2: u64) -> quorate_core::protocol::Index { <quorate_core::protocol::Log>::within_bytes(a0, a1, a2) }
fn f282(it: quorate_core::protocol::Log) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug + std::default::Default + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash { it }
use quorate_core::protocol::Envelope as _;
fn f283(a0: quorate_core::protocol::GroupId, a1: quorate_core::protocol::NodeId, a2: quorate_core::protocol::DiskId, a3: quorate_core::protocol::NodeId, a4: quorate_core::protocol::Message) -> quorate_core::protocol::Envelope { quorate_core::protocol::Envelope { group: a0, from: a1, disk: a2, to: a3, message: a4 } }
fn f284(it: quorate_core::protocol::Envelope) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug + std::fmt::Display { it }
use quorate_core::protocol::Leading as _;
fn f285(a0: quorate_core::protocol::Ballot, a1: quorate_core::protocol::Index, a2: quorate_core::protocol::Index) -> quorate_core::protocol::Leading { quorate_core::protocol::Leading { ballot: a0, accepted: a1, decided: a2 } }
fn f286(it: quorate_core::protocol::Leading) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use quorate_core::protocol::Message as _;
fn f287(it: quorate_core::protocol::Message) { match it {
    quorate_core::protocol::Message::Prepare { ballot: a0 } => { let _: quorate_core::protocol::Ballot = a0; }
    quorate_core::protocol::Message::Promise { 0: a0 } => { let _: quorate_core::protocol::Report = a0; }
    quorate_core::protocol::Message::Hello { 0: a0 } => { let _: quorate_core::protocol::Report = a0; }
    quorate_core::protocol::Message::Nack { promised: a0 } => { let _: quorate_core::protocol::Ballot = a0; }
    quorate_core::protocol::Message::AcceptSync { ballot: a0, adopted_ballot: a1, from: a2, end: a3, first: a4 } => { let _: quorate_core::protocol::Ballot = a0; let _: quorate_core::protocol::Ballot = a1; let _: quorate_core::protocol::Index = a2; let _: quorate_core::protocol::Index = a3; let _: quorate_core::protocol::Index = a4; }
    quorate_core::protocol::Message::Accept { ballot: a0, index: a1, entries: a2, decided: a3 } => { let _: quorate_core::protocol::Ballot = a0; let _: quorate_core::protocol::Index = a1; let _: quorate_core::protocol::Entries = a2; let _: quorate_core::protocol::Index = a3; }
    quorate_core::protocol::Message::Accepted { ballot: a0, accepted: a1 } => { let _: quorate_core::protocol::Ballot = a0; let _: quorate_core::protocol::Index = a1; }
    quorate_core::protocol::Message::Decide { ballot: a0, decided: a1 } => { let _: quorate_core::protocol::Ballot = a0; let _: quorate_core::protocol::Index = a1; }
    quorate_core::protocol::Message::Lead { ballot: a0, lasting: a1 } => { let _: quorate_core::protocol::Ballot = a0; let _: bool = a1; }
    quorate_core::protocol::Message::Pull { ballot: a0, accepted_ballot: a1, from: a2, end: a3 } => { let _: quorate_core::protocol::Ballot = a0; let _: quorate_core::protocol::Ballot = a1; let _: quorate_core::protocol::Index = a2; let _: quorate_core::protocol::Index = a3; }
    quorate_core::protocol::Message::Pulled { ballot: a0, accepted_ballot: a1, index: a2, entries: a3, last: a4 } => { let _: quorate_core::protocol::Ballot = a0; let _: quorate_core::protocol::Ballot = a1; let _: quorate_core::protocol::Index = a2; let _: quorate_core::protocol::Entries = a3; let _: bool = a4; }
    quorate_core::protocol::Message::SnapshotPull { accepted_ballot: a0, index: a1, offset: a2 } => { let _: quorate_core::protocol::Ballot = a0; let _: std::option::Option<quorate_core::protocol::Index> = a1; let _: u64 = a2; }
    quorate_core::protocol::Message::SnapshotPiece { accepted_ballot: a0, index: a1, size_bytes: a2, digest: a3, offset: a4, bytes: a5, last: a6 } => { let _: quorate_core::protocol::Ballot = a0; let _: quorate_core::protocol::Index = a1; let _: u64 = a2; let _: u64 = a3; let _: u64 = a4; let _: std::sync::Arc<[u8]> = a5; let _: bool = a6; }
    quorate_core::protocol::Message::Confirm { ballot: a0, round: a1 } => { let _: quorate_core::protocol::Ballot = a0; let _: quorate_core::protocol::Round = a1; }
    quorate_core::protocol::Message::Confirmed { ballot: a0, round: a1 } => { let _: quorate_core::protocol::Ballot = a0; let _: quorate_core::protocol::Round = a1; }
    quorate_core::protocol::Message::HeartbeatRequest { round: a0, complete: a1, leading: a2 } => { let _: quorate_core::protocol::Round = a0; let _: quorate_core::protocol::Index = a1; let _: std::option::Option<quorate_core::protocol::Leading> = a2; }
    quorate_core::protocol::Message::HeartbeatReply { round: a0, ballot: a1, leader: a2, connected: a3, sees_leader: a4, ahead: a5 } => { let _: quorate_core::protocol::Round = a0; let _: quorate_core::protocol::Ballot = a1; let _: quorate_core::protocol::Ballot = a2; let _: bool = a3; let _: bool = a4; let _: bool = a5; }
} }
fn f288<'it>(a0: &'it quorate_core::protocol::Message, a1: u64) -> bool { <quorate_core::protocol::Message>::is_plausible(a0, a1) }
fn f289<'it>(a0: &'it quorate_core::protocol::Message) -> &'static str { <quorate_core::protocol::Message>::name(a0) }
fn f290(it: quorate_core::protocol::Message) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug + std::fmt::Display { it }
use quorate_core::protocol::Report as _;
fn f291(a0: quorate_core::protocol::Ballot, a1: quorate_core::protocol::Ballot, a2: quorate_core::protocol::Index, a3: quorate_core::protocol::Index, a4: quorate_core::protocol::Index) -> quorate_core::protocol::Report { quorate_core::protocol::Report { promised: a0, accepted_ballot: a1, accepted: a2, decided: a3, first: a4 } }
fn f292(it: quorate_core::protocol::Report) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug + std::fmt::Display { it }
use quorate_core::protocol::Refusal as _;
fn f293(it: quorate_core::protocol::Refusal) { match it {
    quorate_core::protocol::Refusal::NotLeading => { }
    quorate_core::protocol::Refusal::Changing => { }
    quorate_core::protocol::Refusal::Number { 0: a0 } => { let _: u32 = a0; }
    quorate_core::protocol::Refusal::Lags { 0: a0 } => { let _: quorate_core::protocol::NodeId = a0; }
    quorate_core::protocol::Refusal::NoQuorum => { }
} }
fn f294(it: quorate_core::protocol::Refusal) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug + std::fmt::Display { it }
use quorate_core::protocol::Roster as _;
fn f295(a0: u32, a1: quorate_core::protocol::Members) -> quorate_core::protocol::Roster { quorate_core::protocol::Roster { number: a0, members: a1 } }
fn f296(a0: &[u8]) -> bool { <quorate_core::protocol::Roster>::is_stop_sign(a0) }
fn f297(a0: &[u8]) -> std::option::Option<quorate_core::protocol::Roster> { <quorate_core::protocol::Roster>::of_entry(a0) }
fn f298(a0: &std::option::Option<quorate_core::protocol::Roster>, a1: &[u8]) -> std::option::Option<quorate_core::protocol::Roster> { <quorate_core::protocol::Roster>::of_next(a0, a1) }
fn f299<'a>(a0: std::option::Option<quorate_core::protocol::Roster>, a1: impl std::iter::Iterator<Item = &'a [u8]>) -> std::option::Option<quorate_core::protocol::Roster> { <quorate_core::protocol::Roster>::after(a0, a1) }
fn f300(a0: &std::option::Option<quorate_core::protocol::Roster>) -> u32 { <quorate_core::protocol::Roster>::number(a0) }
fn f301<'it>(a0: &'it quorate_core::protocol::Roster) -> std::vec::Vec<u8> { <quorate_core::protocol::Roster>::encode(a0) }
fn f302(it: quorate_core::protocol::Roster) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug + std::fmt::Display { it }
use quorate_core::protocol::GIVE_UP_TICKS as _;
const _: u32 = quorate_core::protocol::GIVE_UP_TICKS;
use quorate_core::protocol::Replica as _;
fn f303<'it, M: quorate_core::protocol::StateMachine>(a0: &'it quorate_core::protocol::Replica<M>) -> quorate_core::protocol::Roster { <quorate_core::protocol::Replica<M>>::roster(a0) }
fn f304<'it, M: quorate_core::protocol::StateMachine>(a0: &'it quorate_core::protocol::Replica<M>) -> u32 { <quorate_core::protocol::Replica<M>>::roster_number(a0) }
fn f305<'it, M: quorate_core::protocol::StateMachine>(a0: &'it quorate_core::protocol::Replica<M>, a1: &quorate_core::protocol::Roster) -> std::option::Option<quorate_core::protocol::Refusal> { <quorate_core::protocol::Replica<M>>::refusal(a0, a1) }
fn f306<'it, M: quorate_core::protocol::StateMachine>(a0: &'it quorate_core::protocol::Replica<M>) -> std::option::Option<quorate_core::protocol::NodeId> { <quorate_core::protocol::Replica<M>>::successor(a0) }
fn f307<'it, M: quorate_core::protocol::StateMachine>(a0: &'it quorate_core::protocol::Replica<M>) -> bool { <quorate_core::protocol::Replica<M>>::is_drained(a0) }
fn f308<M: quorate_core::protocol::StateMachine>(a0: quorate_core::protocol::Config, a1: M, a2: &mut quorate_core::protocol::Output<M>) -> quorate_core::protocol::Replica<M> { <quorate_core::protocol::Replica<M>>::create(a0, a1, a2) }
fn f309<M: quorate_core::protocol::StateMachine>(a0: quorate_core::protocol::Config, a1: M, a2: quorate_core::protocol::Durable, a3: std::option::Option<quorate_core::protocol::Image>, a4: &mut quorate_core::protocol::Output<M>) -> std::result::Result<quorate_core::protocol::Replica<M>, quorate_core::protocol::Contradiction> { <quorate_core::protocol::Replica<M>>::recover(a0, a1, a2, a3, a4) }
fn f310<'it, M: quorate_core::protocol::StateMachine>(a0: &'it mut quorate_core::protocol::Replica<M>, a1: quorate_core::protocol::Input<'_>, a2: &mut quorate_core::protocol::Output<M>) { <quorate_core::protocol::Replica<M>>::step(a0, a1, a2) }
fn f311<'it, M: quorate_core::protocol::StateMachine>(a0: &'it mut quorate_core::protocol::Replica<M>, a1: quorate_core::protocol::Index, a2: quorate_core::protocol::State<M>) { <quorate_core::protocol::Replica<M>>::restored(a0, a1, a2) }
fn f312<'it, M: quorate_core::protocol::StateMachine>(a0: &'it quorate_core::protocol::Replica<M>) -> quorate_core::protocol::Status { <quorate_core::protocol::Replica<M>>::status(a0) }
fn f313<'it, M: quorate_core::protocol::StateMachine>(a0: &'it quorate_core::protocol::Replica<M>) -> &'it quorate_core::protocol::Config { <quorate_core::protocol::Replica<M>>::config(a0) }
fn f314<'it, M: quorate_core::protocol::StateMachine>(a0: &'it mut quorate_core::protocol::Replica<M>, a1: quorate_core::protocol::NodeId, a2: quorate_core::protocol::DiskId) { <quorate_core::protocol::Replica<M>>::identify(a0, a1, a2) }
fn f315<'it, M: quorate_core::protocol::StateMachine>(a0: &'it quorate_core::protocol::Replica<M>) -> bool { <quorate_core::protocol::Replica<M>>::votes(a0) }
fn f316<'it, M: quorate_core::protocol::StateMachine>(a0: &'it quorate_core::protocol::Replica<M>) -> &'it quorate_core::protocol::Log { <quorate_core::protocol::Replica<M>>::log(a0) }
fn f317<'it, M: quorate_core::protocol::StateMachine>(a0: &'it quorate_core::protocol::Replica<M>) -> &'it M { <quorate_core::protocol::Replica<M>>::machine(a0) }
fn f318<M>(it: quorate_core::protocol::Replica<M>) -> impl std::marker::Send where M: std::marker::Send { it }
fn f319<M>(it: quorate_core::protocol::Replica<M>) -> impl std::marker::Sync where M: std::marker::Sync { it }
fn f320<M: std::clone::Clone>(it: quorate_core::protocol::Replica<M>) -> impl std::clone::Clone { it }
fn f321<M: std::cmp::PartialEq>(it: quorate_core::protocol::Replica<M>) -> impl std::cmp::PartialEq { it }
fn f322<M: std::cmp::Eq>(it: quorate_core::protocol::Replica<M>) -> impl std::cmp::Eq { it }
fn f323<M: std::hash::Hash>(it: quorate_core::protocol::Replica<M>) -> impl std::hash::Hash { it }
fn f324<M: std::fmt::Debug>(it: quorate_core::protocol::Replica<M>) -> impl std::fmt::Debug { it }
use quorate_core::protocol::Status as _;
fn f325(a0: &'static str, a1: std::option::Option<quorate_core::protocol::Ballot>, a2: u64, a3: quorate_core::protocol::Ballot, a4: bool, a5: quorate_core::protocol::Ballot, a6: quorate_core::protocol::Ballot, a7: quorate_core::protocol::Index, a8: quorate_core::protocol::Index, a9: quorate_core::protocol::Index, a10: quorate_core::protocol::Index, a11: quorate_core::protocol::Index, a12: std::vec::Vec<quorate_core::protocol::NodeId>) -> quorate_core::protocol::Status { quorate_core::protocol::Status { phase: a0, leads: a1, boot: a2, leader: a3, connected: a4, promised: a5, accepted_ballot: a6, snapshot: a7, first: a8, applied: a9, decided: a10, accepted: a11, suspects: a12 } }
fn f326(it: quorate_core::protocol::Status) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use quorate_core::session as _;
use quorate_core::session::SessionId as _;
use quorate_core::session::Limits as _;
fn f327(a0: u32, a1: u32) -> quorate_core::session::Limits { quorate_core::session::Limits { sessions_max: a0, results_max: a1 } }
fn f328(it: quorate_core::session::Limits) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default { it }
use quorate_core::session::Sessions as _;
fn f329(a0: quorate_core::session::Limits) -> quorate_core::session::Sessions { <quorate_core::session::Sessions>::new(a0) }
fn f330<'it>(a0: &'it mut quorate_core::session::Sessions, a1: quorate_core::protocol::Index) -> quorate_core::session::SessionId { <quorate_core::session::Sessions>::open(a0, a1) }
fn f331<'it>(a0: &'it mut quorate_core::session::Sessions, a1: quorate_core::protocol::Index, a2: quorate_core::session::SessionId, a3: (u64, u64), a4: impl std::ops::FnOnce() -> quorate_core::kv::Reply) -> quorate_core::kv::Reply { <quorate_core::session::Sessions>::once(a0, a1, a2, a3, a4) }
fn f332<'it>(a0: &'it quorate_core::session::Sessions) -> usize { <quorate_core::session::Sessions>::count(a0) }
fn f333<'it>(a0: &'it quorate_core::session::Sessions) -> quorate_core::digest::Digest { <quorate_core::session::Sessions>::digest(a0) }
fn f334(it: quorate_core::session::Sessions) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
