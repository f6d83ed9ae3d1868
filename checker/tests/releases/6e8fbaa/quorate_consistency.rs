//! Uses every public item of 6e8fbaa. If this does not compile, a program of a user
//! does not either: change the library, never this file. Written by scripts/pin-api.py.
#![allow(unused, deprecated, mismatched_lifetime_syntaxes, clippy::all)]
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct Any;
use quorate_consistency::check as _;
use quorate_consistency::check::Action as _;
fn f1<V>(it: quorate_consistency::check::Action<V>) { match it {
    quorate_consistency::check::Action::Read { 0: a0 } => { let _: V = a0; }
    quorate_consistency::check::Action::Write { 0: a0 } => { let _: V = a0; }
    quorate_consistency::check::Action::Cas { old: a0, new: a1, seen: a2 } => { let _: V = a0; let _: V = a1; let _: quorate_consistency::history::Seen<V> = a2; }
    quorate_consistency::check::Action::Append { 0: a0 } => { let _: V = a0; }
} }
fn f2<'a, V, W>(a0: &'a quorate_consistency::history::Action<V>, a1: impl std::ops::FnMut(&'a V) -> W) -> quorate_consistency::history::Action<W> { <quorate_consistency::history::Action<V>>::map::<W>(a0, a1) }
fn f3<V>(it: quorate_consistency::history::Action<V>) -> impl std::marker::Send where V: std::marker::Send { it }
fn f4<V>(it: quorate_consistency::history::Action<V>) -> impl std::marker::Sync where V: std::marker::Sync { it }
fn f5<V: std::clone::Clone>(it: quorate_consistency::history::Action<V>) -> impl std::clone::Clone { it }
fn f6<V: std::marker::Copy>(it: quorate_consistency::history::Action<V>) -> impl std::marker::Copy { it }
fn f7<V: std::cmp::PartialEq>(it: quorate_consistency::history::Action<V>) -> impl std::cmp::PartialEq { it }
fn f8<V: std::cmp::Eq>(it: quorate_consistency::history::Action<V>) -> impl std::cmp::Eq { it }
fn f9<V: std::cmp::PartialOrd>(it: quorate_consistency::history::Action<V>) -> impl std::cmp::PartialOrd { it }
fn f10<V: std::cmp::Ord>(it: quorate_consistency::history::Action<V>) -> impl std::cmp::Ord { it }
fn f11<V: std::hash::Hash>(it: quorate_consistency::history::Action<V>) -> impl std::hash::Hash { it }
fn f12<V: std::fmt::Debug>(it: quorate_consistency::history::Action<V>) -> impl std::fmt::Debug { it }
use quorate_consistency::check::Seen as _;
fn f13<V>(it: quorate_consistency::check::Seen<V>) { match it {
    quorate_consistency::check::Seen::Matched => { }
    quorate_consistency::check::Seen::Current { 0: a0 } => { let _: V = a0; }
    quorate_consistency::check::Seen::NotOld => { }
} }
fn f14<V>(it: quorate_consistency::history::Seen<V>) -> impl std::marker::Send where V: std::marker::Send { it }
fn f15<V>(it: quorate_consistency::history::Seen<V>) -> impl std::marker::Sync where V: std::marker::Sync { it }
fn f16<V: std::clone::Clone>(it: quorate_consistency::history::Seen<V>) -> impl std::clone::Clone { it }
fn f17<V: std::marker::Copy>(it: quorate_consistency::history::Seen<V>) -> impl std::marker::Copy { it }
fn f18<V: std::cmp::PartialEq>(it: quorate_consistency::history::Seen<V>) -> impl std::cmp::PartialEq { it }
fn f19<V: std::cmp::Eq>(it: quorate_consistency::history::Seen<V>) -> impl std::cmp::Eq { it }
fn f20<V: std::cmp::PartialOrd>(it: quorate_consistency::history::Seen<V>) -> impl std::cmp::PartialOrd { it }
fn f21<V: std::cmp::Ord>(it: quorate_consistency::history::Seen<V>) -> impl std::cmp::Ord { it }
fn f22<V: std::hash::Hash>(it: quorate_consistency::history::Seen<V>) -> impl std::hash::Hash { it }
fn f23<V: std::fmt::Debug>(it: quorate_consistency::history::Seen<V>) -> impl std::fmt::Debug { it }
use quorate_consistency::check::Operation as _;
fn f24<V>(a0: u64, a1: u64, a2: std::option::Option<u64>, a3: quorate_consistency::history::Action<V>) -> quorate_consistency::check::Operation<V> { quorate_consistency::check::Operation { process: a0, invoked: a1, completed: a2, action: a3 } }
fn f25<V>(it: quorate_consistency::check::Operation<V>) -> impl std::marker::Send where V: std::marker::Send { it }
fn f26<V>(it: quorate_consistency::check::Operation<V>) -> impl std::marker::Sync where V: std::marker::Sync { it }
fn f27<V: std::clone::Clone>(it: quorate_consistency::check::Operation<V>) -> impl std::clone::Clone { it }
fn f28<V: std::fmt::Debug>(it: quorate_consistency::check::Operation<V>) -> impl std::fmt::Debug + std::fmt::Display { it }
fn f29<V: std::cmp::PartialEq>(it: quorate_consistency::check::Operation<V>) -> impl std::cmp::PartialEq { it }
fn f30<V: std::cmp::Eq>(it: quorate_consistency::check::Operation<V>) -> impl std::cmp::Eq { it }
fn f31<V: std::hash::Hash>(it: quorate_consistency::check::Operation<V>) -> impl std::hash::Hash { it }
use quorate_consistency::check::Verdict as _;
fn f32<K, V>(it: quorate_consistency::check::Verdict<K, V>) { match it {
    quorate_consistency::check::Verdict::Valid => { }
    quorate_consistency::check::Verdict::Invalid { key: a0, cause: a1, operations: a2 } => { let _: K = a0; let _: quorate_consistency::linearizability::Cause = a1; let _: std::vec::Vec<quorate_consistency::check::Operation<V>> = a2; }
    quorate_consistency::check::Verdict::Unknown { key: a0, undecided: a1 } => { let _: K = a0; let _: quorate_consistency::linearizability::Undecided = a1; }
} }
fn f33<'it, K, V>(a0: &'it quorate_consistency::check::Verdict<K, V>) -> bool { <quorate_consistency::check::Verdict<K, V>>::is_valid(a0) }
fn f34<K, V>(it: quorate_consistency::check::Verdict<K, V>) -> impl std::marker::Send where K: std::marker::Send, V: std::marker::Send { it }
fn f35<K, V>(it: quorate_consistency::check::Verdict<K, V>) -> impl std::marker::Sync where K: std::marker::Sync, V: std::marker::Sync { it }
fn f36<K: std::clone::Clone, V: std::clone::Clone>(it: quorate_consistency::check::Verdict<K, V>) -> impl std::clone::Clone { it }
fn f37<K: std::fmt::Debug, V: std::fmt::Debug>(it: quorate_consistency::check::Verdict<K, V>) -> impl std::fmt::Debug + std::fmt::Display { it }
fn f38<K: std::cmp::PartialEq, V: std::cmp::PartialEq>(it: quorate_consistency::check::Verdict<K, V>) -> impl std::cmp::PartialEq { it }
fn f39<K: std::cmp::Eq, V: std::cmp::Eq>(it: quorate_consistency::check::Verdict<K, V>) -> impl std::cmp::Eq { it }
use quorate_consistency::check::check as _;
fn f40<K: std::cmp::Ord, V: std::clone::Clone + std::cmp::Eq + std::hash::Hash>(a0: impl std::iter::IntoIterator<Item = (K, quorate_consistency::check::Operation<V>)>, a1: V, a2: &quorate_consistency::Bounds) -> std::result::Result<quorate_consistency::check::Verdict<K, V>, quorate_consistency::linearizability::Unproven> { quorate_consistency::check::check::<K, V>(a0, a1, a2) }
use quorate_consistency::explain as _;
use quorate_consistency::explain::transactions as _;
use quorate_consistency::explain::transactions::Explainer as _;
fn f41<'a>(a0: &'a quorate_consistency::history::History, a1: &'a quorate_consistency::history::Transactions) -> quorate_consistency::explain::transactions::Explainer<'a> { quorate_consistency::explain::transactions::Explainer { history: a0, transactions: a1 } }
fn f42<'it>(a0: &'it quorate_consistency::explain::transactions::Explainer<'_>, a1: &quorate_consistency::transactions::Violation) -> std::string::String { <quorate_consistency::explain::transactions::Explainer<'_>>::text(a0, a1) }
fn f43<'it>(a0: &'it quorate_consistency::explain::transactions::Explainer<'_>, a1: &quorate_consistency::transactions::Violation) -> quorate_consistency::explain::transactions::Explanation { <quorate_consistency::explain::transactions::Explainer<'_>>::explain(a0, a1) }
fn f44<'it>(a0: &'it quorate_consistency::explain::transactions::Explainer<'_>, a1: std::option::Option<quorate_consistency::linearizability::Limit>) -> std::string::String { <quorate_consistency::explain::transactions::Explainer<'_>>::undecided(a0, a1) }
fn f45<'it>(a0: &'it quorate_consistency::explain::transactions::Explainer<'_>, a1: u32, a2: &quorate_consistency::transactions::Violation) -> std::string::String { <quorate_consistency::explain::transactions::Explainer<'_>>::row(a0, a1, a2) }
fn f46<'it>(a0: &'it quorate_consistency::explain::transactions::Explainer<'_>, a1: &quorate_consistency::history::transactions::Step) -> std::string::String { <quorate_consistency::explain::transactions::Explainer<'_>>::step(a0, a1) }
fn f47<'a>(it: quorate_consistency::explain::transactions::Explainer<'a>) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy { it }
use quorate_consistency::explain::transactions::Explanation as _;
fn f48(a0: std::string::String, a1: std::vec::Vec<u32>, a2: std::vec::Vec<std::string::String>) -> quorate_consistency::explain::transactions::Explanation { quorate_consistency::explain::transactions::Explanation { sentence: a0, transactions: a1, reasons: a2 } }
fn f49(it: quorate_consistency::explain::transactions::Explanation) -> impl std::marker::Send + std::marker::Sync { it }
use quorate_consistency::explain::Explainer as _;
fn f50<'a>(a0: &'a quorate_consistency::history::History, a1: &'a quorate_consistency::history::KeyHistory) -> quorate_consistency::explain::Explainer<'a> { quorate_consistency::explain::Explainer { history: a0, key: a1 } }
fn f51<'it>(a0: &'it quorate_consistency::explain::Explainer<'_>, a1: &quorate_consistency::linearizability::Violation) -> std::vec::Vec<quorate_consistency::objects::Row> { <quorate_consistency::explain::Explainer<'_>>::rows(a0, a1) }
fn f52<'it, 'a>(a0: &'it quorate_consistency::explain::Explainer<'a>) -> std::string::String { <quorate_consistency::explain::Explainer<'a>>::name(a0) }
fn f53<'it, 'a>(a0: &'it quorate_consistency::explain::Explainer<'a>, a1: &quorate_consistency::linearizability::Violation) -> quorate_consistency::objects::Violation { <quorate_consistency::explain::Explainer<'a>>::explain(a0, a1) }
fn f54<'it, 'a>(a0: &'it quorate_consistency::explain::Explainer<'a>, a1: &quorate_consistency::linearizability::Violation) -> std::string::String { <quorate_consistency::explain::Explainer<'a>>::sentence(a0, a1) }
fn f55<'it, 'a>(a0: &'it quorate_consistency::explain::Explainer<'a>, a1: &quorate_consistency::history::Operation) -> std::string::String { <quorate_consistency::explain::Explainer<'a>>::call(a0, a1) }
fn f56<'it, 'a>(a0: &'it quorate_consistency::explain::Explainer<'a>, a1: &quorate_consistency::history::Operation) -> std::string::String { <quorate_consistency::explain::Explainer<'a>>::result(a0, a1) }
fn f57<'a>(it: quorate_consistency::explain::Explainer<'a>) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy { it }
use quorate_consistency::explain::Duration as _;
fn f58(a0: i128) -> quorate_consistency::explain::Duration { quorate_consistency::explain::Duration { 0: a0 } }
fn f59(it: quorate_consistency::explain::Duration) -> impl std::marker::Send + std::marker::Sync + std::fmt::Display { it }
use quorate_consistency::explain::Teller as _;
fn f60<'a>(it: quorate_consistency::explain::Teller<'a>) -> quorate_consistency::explain::Explainer<'a> { it }
use quorate_consistency::history as _;
use quorate_consistency::history::objects as _;
use quorate_consistency::history::objects::ObjectHistory as _;
fn f61(a0: std::option::Option<std::sync::Arc<[u8]>>, a1: std::vec::Vec<quorate_consistency::history::Operation<quorate_consistency::history::objects::Done>>, a2: std::vec::Vec<quorate_consistency::history::Operation<quorate_consistency::history::objects::Done>>) -> quorate_consistency::history::objects::ObjectHistory { quorate_consistency::history::objects::ObjectHistory { key: a0, operations: a1, failed: a2 } }
fn f62(it: quorate_consistency::history::ObjectHistory) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug + std::default::Default { it }
use quorate_consistency::history::objects::Done as _;
fn f63(a0: quorate_consistency::history::objects::Function, a1: quorate_consistency::history::objects::Data) -> quorate_consistency::history::objects::Done { quorate_consistency::history::objects::Done { function: a0, data: a1 } }
fn f64(it: quorate_consistency::history::objects::Done) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::fmt::Debug { it }
use quorate_consistency::history::objects::Function as _;
fn f65(it: quorate_consistency::history::objects::Function) { match it {
    quorate_consistency::history::objects::Function::Read => { }
    quorate_consistency::history::objects::Function::Add => { }
    quorate_consistency::history::objects::Function::Enqueue => { }
    quorate_consistency::history::objects::Function::Dequeue => { }
    quorate_consistency::history::objects::Function::Drain => { }
    quorate_consistency::history::objects::Function::Acquire => { }
    quorate_consistency::history::objects::Function::Release => { }
    quorate_consistency::history::objects::Function::Transfer => { }
} }
fn f66(a0: quorate_consistency::history::objects::Function) -> &'static str { <quorate_consistency::history::objects::Function>::name(a0) }
fn f67(it: quorate_consistency::history::objects::Function) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_consistency::history::objects::Data as _;
fn f68(it: quorate_consistency::history::objects::Data) { match it {
    quorate_consistency::history::objects::Data::Nil => { }
    quorate_consistency::history::objects::Data::One { 0: a0 } => { let _: quorate_consistency::history::Value = a0; }
    quorate_consistency::history::objects::Data::Many { 0: a0 } => { let _: std::vec::Vec<quorate_consistency::history::Value> = a0; }
    quorate_consistency::history::objects::Data::Map { 0: a0 } => { let _: std::vec::Vec<(quorate_consistency::history::Value, quorate_consistency::history::Value)> = a0; }
} }
fn f69(it: quorate_consistency::history::objects::Data) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::fmt::Debug { it }
use quorate_consistency::history::transactions as _;
use quorate_consistency::history::transactions::Transactions as _;
fn f70(a0: quorate_consistency::history::transactions::Objects, a1: std::vec::Vec<quorate_consistency::history::transactions::Transaction>, a2: std::vec::Vec<quorate_consistency::history::transactions::Step>, a3: quorate_consistency::history::Values, a4: quorate_consistency::history::Values, a5: std::vec::Vec<quorate_consistency::history::transactions::Lists>, a6: std::vec::Vec<hashbrown::HashMap<quorate_consistency::history::Value, quorate_consistency::history::transactions::Write>>, a7: std::collections::BTreeSet<quorate_consistency::history::transactions::Key>, a8: bool) -> quorate_consistency::history::transactions::Transactions { quorate_consistency::history::transactions::Transactions { objects: a0, all: a1, steps: a2, keys: a3, values: a4, lists: a5, writes: a6, ambiguous: a7, has_real_time: a8 } }
fn f71<'it>(a0: &'it quorate_consistency::history::Transactions, a1: u32) -> &'it [quorate_consistency::history::transactions::Step] { <quorate_consistency::history::Transactions>::steps_of(a0, a1) }
fn f72<'it>(a0: &'it quorate_consistency::history::Transactions, a1: u32) -> std::ops::Range<usize> { <quorate_consistency::history::Transactions>::range_of(a0, a1) }
fn f73<'it>(a0: &'it quorate_consistency::history::Transactions, a1: quorate_consistency::history::transactions::Key, a2: quorate_consistency::history::Value) -> std::option::Option<&'it quorate_consistency::history::transactions::Write> { <quorate_consistency::history::Transactions>::write(a0, a1, a2) }
fn f74<'it>(a0: &'it quorate_consistency::history::Transactions, a1: &[u32]) -> quorate_consistency::history::Transactions { <quorate_consistency::history::Transactions>::part(a0, a1) }
fn f75<'it>(a0: &'it quorate_consistency::history::Transactions, a1: quorate_consistency::history::transactions::Key, a2: u32, a3: u32) -> &'it [quorate_consistency::history::Value] { <quorate_consistency::history::Transactions>::list(a0, a1, a2, a3) }
fn f76(it: quorate_consistency::history::Transactions) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug + std::default::Default { it }
use quorate_consistency::history::transactions::Objects as _;
fn f77(it: quorate_consistency::history::transactions::Objects) { match it {
    quorate_consistency::history::transactions::Objects::Lists => { }
    quorate_consistency::history::transactions::Objects::Registers => { }
} }
fn f78(it: quorate_consistency::history::transactions::Objects) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::default::Default + std::fmt::Debug { it }
use quorate_consistency::history::transactions::Key as _;
fn f79(a0: u32) -> quorate_consistency::history::transactions::Key { quorate_consistency::history::transactions::Key { 0: a0 } }
fn f80(it: quorate_consistency::history::transactions::Key) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug { it }
use quorate_consistency::history::transactions::Transaction as _;
fn f81(it: &quorate_consistency::history::transactions::Transaction) { let _: &u64 = &it.process; }
fn f82(it: &quorate_consistency::history::transactions::Transaction) { let _: &quorate_consistency::history::Rank = &it.invoke; }
fn f83(it: &quorate_consistency::history::transactions::Transaction) { let _: &quorate_consistency::history::Rank = &it.complete; }
fn f84(it: &quorate_consistency::history::transactions::Transaction) { let _: &quorate_consistency::history::transactions::Outcome = &it.outcome; }
fn f85(it: quorate_consistency::history::transactions::Transaction) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_consistency::history::transactions::Outcome as _;
fn f86(it: quorate_consistency::history::transactions::Outcome) { match it {
    quorate_consistency::history::transactions::Outcome::Committed => { }
    quorate_consistency::history::transactions::Outcome::Aborted => { }
    quorate_consistency::history::transactions::Outcome::Indeterminate => { }
} }
fn f87(it: quorate_consistency::history::transactions::Outcome) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_consistency::history::transactions::Step as _;
fn f88(a0: quorate_consistency::history::transactions::Key, a1: quorate_consistency::history::transactions::Access) -> quorate_consistency::history::transactions::Step { quorate_consistency::history::transactions::Step { key: a0, access: a1 } }
fn f89(it: quorate_consistency::history::transactions::Step) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_consistency::history::transactions::Access as _;
fn f90(it: quorate_consistency::history::transactions::Access) { match it {
    quorate_consistency::history::transactions::Access::Write { 0: a0 } => { let _: quorate_consistency::history::Value = a0; }
    quorate_consistency::history::transactions::Access::Read { 0: a0 } => { let _: quorate_consistency::history::Value = a0; }
    quorate_consistency::history::transactions::Access::ReadList { branch: a0, length: a1 } => { let _: u32 = a0; let _: u32 = a1; }
} }
fn f91(it: quorate_consistency::history::transactions::Access) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_consistency::history::transactions::Lists as _;
fn f92(a0: std::vec::Vec<std::vec::Vec<quorate_consistency::history::Value>>) -> quorate_consistency::history::transactions::Lists { quorate_consistency::history::transactions::Lists { branches: a0 } }
fn f93(it: quorate_consistency::history::transactions::Lists) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug + std::default::Default { it }
use quorate_consistency::history::transactions::Write as _;
fn f94(a0: u32, a1: u32, a2: bool) -> quorate_consistency::history::transactions::Write { quorate_consistency::history::transactions::Write { transaction: a0, step: a1, is_overwritten: a2 } }
fn f95(it: quorate_consistency::history::transactions::Write) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_consistency::history::Format as _;
fn f96(it: quorate_consistency::history::Format) { match it {
    quorate_consistency::history::Format::Edn => { }
    quorate_consistency::history::Format::Jsonl => { }
    quorate_consistency::history::Format::Log => { }
    quorate_consistency::history::Format::Text => { }
    quorate_consistency::history::Format::Sessions => { }
} }
// Not pinned, because Syntax has no public path: quorate_consistency::history::Format
use quorate_consistency::history::read as _;
fn f97(a0: impl std::io::Read, a1: std::option::Option<quorate_consistency::history::Format>, a2: &quorate_consistency::history::Pairing) -> std::result::Result<quorate_consistency::history::History, quorate_consistency::history::ReadError> { quorate_consistency::history::read(a0, a1, a2) }
use quorate_consistency::history::ReadError as _;
fn f98(it: quorate_consistency::history::ReadError) { match it {
    quorate_consistency::history::ReadError::Io { 0: a0 } => { let _: std::io::Error = a0; }
    quorate_consistency::history::ReadError::Malformed { line: a0, why: a1 } => { let _: u64 = a0; let _: std::string::String = a1; }
} }
fn f99(it: quorate_consistency::history::ReadError) -> impl std::marker::Send + std::marker::Sync + std::fmt::Debug + std::fmt::Display + std::error::Error { it }
use quorate_consistency::history::ObjectHistory as _;
use quorate_consistency::history::FailedCas as _;
fn f100(it: quorate_consistency::history::FailedCas) { match it {
    quorate_consistency::history::FailedCas::Dropped => { }
    quorate_consistency::history::FailedCas::Constraint => { }
} }
fn f101(it: quorate_consistency::history::FailedCas) -> impl std::marker::Send + std::marker::Sync + clap::ValueEnum + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default { it }
use quorate_consistency::history::Keyed as _;
fn f102(it: quorate_consistency::history::Keyed) { match it {
    quorate_consistency::history::Keyed::Auto => { }
    quorate_consistency::history::Keyed::Yes => { }
    quorate_consistency::history::Keyed::No => { }
} }
fn f103(it: quorate_consistency::history::Keyed) -> impl std::marker::Send + std::marker::Sync + clap::ValueEnum + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default { it }
use quorate_consistency::history::Nil as _;
fn f104(it: quorate_consistency::history::Nil) { match it {
    quorate_consistency::history::Nil::Missing => { }
    quorate_consistency::history::Nil::Any => { }
} }
fn f105(it: quorate_consistency::history::Nil) -> impl std::marker::Send + std::marker::Sync + clap::ValueEnum + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default { it }
use quorate_consistency::history::Pairing as _;
fn f106(a0: quorate_consistency::history::Keyed, a1: quorate_consistency::history::Nil, a2: quorate_consistency::history::FailedCas) -> quorate_consistency::history::Pairing { quorate_consistency::history::Pairing { keyed: a0, nil: a1, failed_cas: a2 } }
fn f107(it: quorate_consistency::history::Pairing) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default { it }
use quorate_consistency::history::value as _;
fn f108(a0: &str) -> std::result::Result<std::option::Option<std::vec::Vec<u8>>, std::string::String> { quorate_consistency::history::value(a0) }
use quorate_consistency::history::Transactions as _;
use quorate_consistency::history::Shown as _;
fn f109<'a>(a0: std::option::Option<&'a [u8]>) -> quorate_consistency::history::Shown<'a> { quorate_consistency::history::Shown { 0: a0 } }
fn f110<'it>(a0: &'it quorate_consistency::history::Shown<'_>) -> serde_json::Value { <quorate_consistency::history::Shown<'_>>::json(a0) }
fn f111<'a>(it: quorate_consistency::history::Shown<'a>) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy { it }
fn f112(it: quorate_consistency::history::Shown<'_>) -> impl std::fmt::Display { it }
use quorate_consistency::history::Values as _;
fn f113() -> quorate_consistency::history::Values { <quorate_consistency::history::Values>::new() }
fn f114<'it>(a0: &'it mut quorate_consistency::history::Values, a1: &[u8]) -> quorate_consistency::history::Value { <quorate_consistency::history::Values>::intern(a0, a1) }
fn f115<'it>(a0: &'it quorate_consistency::history::Values) -> usize { <quorate_consistency::history::Values>::len(a0) }
fn f116<'it>(a0: &'it quorate_consistency::history::Values) -> bool { <quorate_consistency::history::Values>::is_empty(a0) }
fn f117<'it>(a0: &'it quorate_consistency::history::Values, a1: quorate_consistency::history::Value) -> std::option::Option<&'it [u8]> { <quorate_consistency::history::Values>::bytes(a0, a1) }
fn f118<'it>(a0: &'it quorate_consistency::history::Values, a1: quorate_consistency::history::Value) -> std::option::Option<i64> { <quorate_consistency::history::Values>::integer(a0, a1) }
fn f119<'it>(a0: &'it quorate_consistency::history::Values, a1: quorate_consistency::history::Value) -> quorate_consistency::history::Shown<'it> { <quorate_consistency::history::Values>::shown(a0, a1) }
fn f120(it: quorate_consistency::history::Values) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug + std::default::Default { it }
use quorate_consistency::history::History as _;
fn f121(a0: std::vec::Vec<quorate_consistency::history::KeyHistory>, a1: std::option::Option<quorate_consistency::history::Transactions>, a2: std::vec::Vec<quorate_consistency::history::ObjectHistory>, a3: quorate_consistency::history::Values, a4: quorate_consistency::history::Events, a5: std::vec::Vec<quorate_consistency::history::Fault>, a6: quorate_consistency::history::Counts) -> quorate_consistency::history::History { quorate_consistency::history::History { keys: a0, transactions: a1, objects: a2, values: a3, events: a4, faults: a5, counts: a6 } }
fn f122<'it>(a0: &'it mut quorate_consistency::history::History, a1: &[u8]) -> std::result::Result<(), std::string::String> { <quorate_consistency::history::History>::start_transactions_with(a0, a1) }
fn f123(it: quorate_consistency::history::History) -> impl std::marker::Send + std::marker::Sync + std::ops::Deref + std::clone::Clone + std::fmt::Debug + std::default::Default { it }
use quorate_consistency::history::Events as _;
fn f124<'it>(a0: &'it quorate_consistency::history::Events, a1: quorate_consistency::history::Rank) -> std::option::Option<u32> { <quorate_consistency::history::Events>::line(a0, a1) }
fn f125<'it>(a0: &'it quorate_consistency::history::Events, a1: quorate_consistency::history::Rank) -> std::option::Option<i64> { <quorate_consistency::history::Events>::time(a0, a1) }
fn f126<'it>(a0: &'it quorate_consistency::history::Events, a1: quorate_consistency::history::Rank, a2: quorate_consistency::history::Rank) -> std::option::Option<std::string::String> { <quorate_consistency::history::Events>::node(a0, a1, a2) }
fn f127<'it>(a0: &'it quorate_consistency::history::Events, a1: u64) -> std::option::Option<std::string::String> { <quorate_consistency::history::Events>::client(a0, a1) }
fn f128(it: quorate_consistency::history::Events) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug + std::default::Default { it }
use quorate_consistency::history::Fault as _;
fn f129(a0: quorate_consistency::history::Rank, a1: std::option::Option<i64>, a2: std::string::String) -> quorate_consistency::history::Fault { quorate_consistency::history::Fault { before: a0, time: a1, what: a2 } }
fn f130(it: quorate_consistency::history::Fault) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_consistency::history::Counts as _;
fn f131(a0: u64, a1: u64, a2: u64, a3: std::option::Option<u64>, a4: u64) -> quorate_consistency::history::Counts { quorate_consistency::history::Counts { operations: a0, indeterminate: a1, failed: a2, first_append: a3, times_going_back: a4 } }
fn f132(it: quorate_consistency::history::Counts) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default { it }
use quorate_consistency::history::KeyHistory as _;
fn f133(a0: std::option::Option<std::sync::Arc<[u8]>>, a1: std::vec::Vec<quorate_consistency::history::Operation>, a2: std::vec::Vec<quorate_consistency::history::Value>) -> quorate_consistency::history::KeyHistory { quorate_consistency::history::KeyHistory { key: a0, operations: a1, aborted: a2 } }
fn f134(it: quorate_consistency::history::KeyHistory) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::default::Default { it }
use quorate_consistency::history::Rank as _;
fn f135(a0: u32) -> quorate_consistency::history::Rank { quorate_consistency::history::Rank { 0: a0 } }
fn f136() { let _: quorate_consistency::history::Rank = <quorate_consistency::history::Rank>::NEVER; }
fn f137(it: quorate_consistency::history::Rank) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug + std::fmt::Display { it }
use quorate_consistency::history::Value as _;
fn f138(a0: u32) -> quorate_consistency::history::Value { quorate_consistency::history::Value { 0: a0 } }
fn f139() { let _: quorate_consistency::history::Value = <quorate_consistency::history::Value>::MISSING; }
fn f140(it: quorate_consistency::history::Value) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug + std::default::Default { it }
use quorate_consistency::history::Operation as _;
fn f141<A>(a0: u64, a1: quorate_consistency::history::Rank, a2: quorate_consistency::history::Rank, a3: A) -> quorate_consistency::history::Operation<A> { quorate_consistency::history::Operation { process: a0, invoke: a1, complete: a2, action: a3 } }
fn f142<'it, A>(a0: &'it quorate_consistency::history::Operation<A>) -> bool { <quorate_consistency::history::Operation<A>>::is_indeterminate(a0) }
fn f143<A>(it: quorate_consistency::history::Operation<A>) -> impl std::marker::Send where A: std::marker::Send { it }
fn f144<A>(it: quorate_consistency::history::Operation<A>) -> impl std::marker::Sync where A: std::marker::Sync { it }
fn f145<A: std::clone::Clone>(it: quorate_consistency::history::Operation<A>) -> impl std::clone::Clone { it }
fn f146<A: std::marker::Copy>(it: quorate_consistency::history::Operation<A>) -> impl std::marker::Copy { it }
fn f147<A: std::cmp::PartialEq>(it: quorate_consistency::history::Operation<A>) -> impl std::cmp::PartialEq { it }
fn f148<A: std::cmp::Eq>(it: quorate_consistency::history::Operation<A>) -> impl std::cmp::Eq { it }
fn f149<A: std::hash::Hash>(it: quorate_consistency::history::Operation<A>) -> impl std::hash::Hash { it }
fn f150<A: std::fmt::Debug>(it: quorate_consistency::history::Operation<A>) -> impl std::fmt::Debug { it }
use quorate_consistency::history::Action as _;
use quorate_consistency::history::Seen as _;
use quorate_consistency::linearizability as _;
use quorate_consistency::linearizability::search as _;
use quorate_consistency::linearizability::search::Outcome as _;
fn f151(it: quorate_consistency::linearizability::search::Outcome) { match it {
    quorate_consistency::linearizability::search::Outcome::Linearizable { 0: a0 } => { let _: std::vec::Vec<u32> = a0; }
    quorate_consistency::linearizability::search::Outcome::Impossible { 0: a0 } => { let _: u32 = a0; }
    quorate_consistency::linearizability::search::Outcome::Undecided { 0: a0 } => { let _: quorate_consistency::linearizability::Undecided = a0; }
} }
fn f152(it: quorate_consistency::linearizability::search::Outcome) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_consistency::linearizability::search::search as _;
fn f153<S: quorate_consistency::linearizability::spec::Spec>(a0: &mut S, a1: &[quorate_consistency::history::Operation<<S as quorate_consistency::linearizability::spec::Spec>::Action>], a2: &quorate_consistency::Bounds) -> quorate_consistency::linearizability::search::Outcome { quorate_consistency::linearizability::search::search::<S>(a0, a1, a2) }
use quorate_consistency::linearizability::search::search_in_passes as _;
fn f154<S: quorate_consistency::linearizability::spec::Spec>(a0: &mut S, a1: &[quorate_consistency::history::Operation<<S as quorate_consistency::linearizability::spec::Spec>::Action>], a2: &quorate_consistency::Bounds, a3: &[usize]) -> quorate_consistency::linearizability::search::Outcome { quorate_consistency::linearizability::search::search_in_passes::<S>(a0, a1, a2, a3) }
use quorate_consistency::linearizability::spec as _;
use quorate_consistency::linearizability::spec::State as _;
fn f155(a0: u32) -> quorate_consistency::linearizability::spec::State { quorate_consistency::linearizability::spec::State { 0: a0 } }
fn f156(it: quorate_consistency::linearizability::spec::State) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug { it }
use quorate_consistency::linearizability::spec::Effect as _;
fn f157(it: quorate_consistency::linearizability::spec::Effect) { match it {
    quorate_consistency::linearizability::spec::Effect::None => { }
    quorate_consistency::linearizability::spec::Effect::Overwrite => { }
    quorate_consistency::linearizability::spec::Effect::Blind => { }
    quorate_consistency::linearizability::spec::Effect::Any => { }
} }
fn f158(it: quorate_consistency::linearizability::spec::Effect) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_consistency::linearizability::spec::Spec as _;
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct T159;
impl quorate_consistency::linearizability::spec::Spec for T159 {
    type Action = Any;
    fn initial(self: &mut T159) -> quorate_consistency::linearizability::spec::State { panic!() }
    fn step(self: &mut T159, _: quorate_consistency::linearizability::spec::State, _: &<T159 as quorate_consistency::linearizability::spec::Spec>::Action) -> std::option::Option<quorate_consistency::linearizability::spec::State> { panic!() }
}
fn f160<'it>(a0: &'it mut T159) -> quorate_consistency::linearizability::spec::State { <T159 as quorate_consistency::linearizability::spec::Spec>::initial(a0) }
fn f161<'it>(a0: &'it mut T159, a1: quorate_consistency::linearizability::spec::State, a2: &<T159 as quorate_consistency::linearizability::spec::Spec>::Action) -> std::option::Option<quorate_consistency::linearizability::spec::State> { <T159 as quorate_consistency::linearizability::spec::Spec>::step(a0, a1, a2) }
fn f162<'it>(a0: &'it T159, a1: &<T159 as quorate_consistency::linearizability::spec::Spec>::Action) -> quorate_consistency::linearizability::spec::Effect { <T159 as quorate_consistency::linearizability::spec::Spec>::effect(a0, a1) }
fn f163<'it>(a0: &'it mut T159, a1: &[quorate_consistency::history::Operation<<T159 as quorate_consistency::linearizability::spec::Spec>::Action>]) -> std::vec::Vec<quorate_consistency::history::Rank> { <T159 as quorate_consistency::linearizability::spec::Spec>::prepare(a0, a1) }
fn f164<'it>(a0: &'it T159, a1: quorate_consistency::linearizability::spec::State, a2: quorate_consistency::history::Rank) -> quorate_consistency::linearizability::spec::State { <T159 as quorate_consistency::linearizability::spec::Spec>::canonical(a0, a1, a2) }
fn f165<'it>(a0: &'it T159, a1: quorate_consistency::linearizability::spec::State, a2: quorate_consistency::history::Rank) -> bool { <T159 as quorate_consistency::linearizability::spec::Spec>::is_noticeable(a0, a1, a2) }
use quorate_consistency::linearizability::spec::Register as _;
fn f166(a0: quorate_consistency::history::Value) -> quorate_consistency::linearizability::spec::Register { <quorate_consistency::linearizability::spec::Register>::new(a0) }
fn f167(it: quorate_consistency::linearizability::spec::Register) -> impl std::marker::Send + std::marker::Sync + quorate_consistency::linearizability::spec::Spec { it }
use quorate_consistency::linearizability::check as _;
fn f168(a0: &quorate_consistency::history::KeyHistory, a1: &quorate_consistency::history::Values, a2: quorate_consistency::history::Value, a3: &quorate_consistency::Bounds) -> std::result::Result<quorate_consistency::linearizability::Verdict, quorate_consistency::linearizability::Unproven> { quorate_consistency::linearizability::check(a0, a1, a2, a3) }
use quorate_consistency::linearizability::check_all as _;
fn f169(a0: &quorate_consistency::history::History, a1: quorate_consistency::history::Value, a2: &quorate_consistency::Bounds) -> std::vec::Vec<std::result::Result<quorate_consistency::linearizability::Verdict, quorate_consistency::linearizability::Unproven>> { quorate_consistency::linearizability::check_all(a0, a1, a2) }
use quorate_consistency::linearizability::Bounds as _;
fn f170(a0: u64, a1: u64, a2: std::option::Option<std::time::Duration>) -> quorate_consistency::linearizability::Bounds { quorate_consistency::linearizability::Bounds { configurations: a0, memory_bytes: a1, time: a2 } }
fn f171(it: quorate_consistency::Bounds) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::fmt::Debug + std::default::Default { it }
use quorate_consistency::linearizability::Cause as _;
fn f172(it: quorate_consistency::linearizability::Cause) { match it {
    quorate_consistency::linearizability::Cause::Phantom => { }
    quorate_consistency::linearizability::Cause::Aborted => { }
    quorate_consistency::linearizability::Cause::FromTheFuture => { }
    quorate_consistency::linearizability::Cause::WentBack => { }
    quorate_consistency::linearizability::Cause::Stale => { }
    quorate_consistency::linearizability::Cause::LostWrite => { }
    quorate_consistency::linearizability::Cause::DoubleCas => { }
    quorate_consistency::linearizability::Cause::Contradiction => { }
    quorate_consistency::linearizability::Cause::CasCycle => { }
    quorate_consistency::linearizability::Cause::Interleaved => { }
    quorate_consistency::linearizability::Cause::NoOrder => { }
} }
fn f173(a0: quorate_consistency::linearizability::Cause) -> &'static str { <quorate_consistency::linearizability::Cause>::name(a0) }
fn f174(it: quorate_consistency::linearizability::Cause) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use quorate_consistency::linearizability::Evidence as _;
fn f175(a0: quorate_consistency::history::Operation, a1: quorate_consistency::history::Operation, a2: std::option::Option<usize>) -> quorate_consistency::linearizability::Evidence { quorate_consistency::linearizability::Evidence { operation: a0, counts_as: a1, shown_by: a2 } }
fn f176(it: quorate_consistency::linearizability::Evidence) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_consistency::linearizability::Limit as _;
fn f177(it: quorate_consistency::linearizability::Limit) { match it {
    quorate_consistency::linearizability::Limit::Configurations => { }
    quorate_consistency::linearizability::Limit::Memory => { }
    quorate_consistency::linearizability::Limit::Time => { }
} }
fn f178(it: quorate_consistency::linearizability::Limit) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug { it }
use quorate_consistency::linearizability::Undecided as _;
fn f179(a0: quorate_consistency::linearizability::Limit, a1: u64, a2: quorate_consistency::history::Rank) -> quorate_consistency::linearizability::Undecided { quorate_consistency::linearizability::Undecided { limit: a0, configurations: a1, reached: a2 } }
fn f180(it: quorate_consistency::linearizability::Undecided) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::fmt::Display { it }
use quorate_consistency::linearizability::Unproven as _;
fn f181(a0: std::string::String) -> quorate_consistency::linearizability::Unproven { quorate_consistency::linearizability::Unproven { claim: a0 } }
fn f182(it: quorate_consistency::linearizability::Unproven) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + std::fmt::Display + std::error::Error { it }
use quorate_consistency::linearizability::Verdict as _;
fn f183<W, V>(it: quorate_consistency::linearizability::Verdict<W, V>) { match it {
    quorate_consistency::linearizability::Verdict::Valid { witness: a0 } => { let _: W = a0; }
    quorate_consistency::linearizability::Verdict::Invalid { violations: a0, omitted: a1 } => { let _: std::vec::Vec<V> = a0; let _: u64 = a1; }
    quorate_consistency::linearizability::Verdict::Unknown { 0: a0 } => { let _: quorate_consistency::linearizability::Undecided = a0; }
} }
fn f184<'it, W, V>(a0: &'it quorate_consistency::linearizability::Verdict<W, V>) -> &'it [V] { <quorate_consistency::linearizability::Verdict<W, V>>::violations(a0) }
fn f185<W, V>(it: quorate_consistency::linearizability::Verdict<W, V>) -> impl std::marker::Send where W: std::marker::Send, V: std::marker::Send { it }
fn f186<W, V>(it: quorate_consistency::linearizability::Verdict<W, V>) -> impl std::marker::Sync where W: std::marker::Sync, V: std::marker::Sync { it }
fn f187<W: std::clone::Clone, V: std::clone::Clone>(it: quorate_consistency::linearizability::Verdict<W, V>) -> impl std::clone::Clone { it }
fn f188<W: std::cmp::PartialEq, V: std::cmp::PartialEq>(it: quorate_consistency::linearizability::Verdict<W, V>) -> impl std::cmp::PartialEq { it }
fn f189<W: std::cmp::Eq, V: std::cmp::Eq>(it: quorate_consistency::linearizability::Verdict<W, V>) -> impl std::cmp::Eq { it }
fn f190<W: std::fmt::Debug, V: std::fmt::Debug>(it: quorate_consistency::linearizability::Verdict<W, V>) -> impl std::fmt::Debug { it }
use quorate_consistency::linearizability::Violation as _;
fn f191(a0: quorate_consistency::linearizability::Cause, a1: std::vec::Vec<quorate_consistency::linearizability::Evidence>, a2: usize, a3: std::option::Option<usize>) -> quorate_consistency::linearizability::Violation { quorate_consistency::linearizability::Violation { cause: a0, evidence: a1, offending: a2, conflicting: a3 } }
fn f192(it: quorate_consistency::linearizability::Violation) -> impl std::marker::Send + std::marker::Sync + std::ops::Deref + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_consistency::linearizability::Model as _;
fn f193(it: quorate_consistency::linearizability::Model) { match it {
    quorate_consistency::linearizability::Model::CasRegister => { }
    quorate_consistency::linearizability::Model::KvAppend => { }
} }
fn f194(it: quorate_consistency::linearizability::Model) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_consistency::linearizability::Options as _;
fn f195(a0: quorate_consistency::linearizability::Model, a1: quorate_consistency::history::Value, a2: quorate_consistency::Bounds) -> quorate_consistency::linearizability::Options { quorate_consistency::linearizability::Options { model: a0, initial: a1, bounds: a2 } }
fn f196(it: quorate_consistency::linearizability::Options) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug { it }
use quorate_consistency::linearizability::judge as _;
fn f197(a0: &quorate_consistency::history::KeyHistory, a1: &quorate_consistency::history::Values, a2: &quorate_consistency::linearizability::Options) -> std::result::Result<quorate_consistency::linearizability::Verdict, quorate_consistency::linearizability::Unproven> { quorate_consistency::linearizability::judge(a0, a1, a2) }
use quorate_consistency::linearizability::judge_all as _;
fn f198(a0: &quorate_consistency::history::History, a1: &quorate_consistency::linearizability::Options) -> std::vec::Vec<std::result::Result<quorate_consistency::linearizability::Verdict, quorate_consistency::linearizability::Unproven>> { quorate_consistency::linearizability::judge_all(a0, a1) }
use quorate_consistency::object as _;
use quorate_consistency::object::SequentialSpec as _;
use quorate_consistency::object::Specification as _;
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct T199;
impl stateright::semantics::SequentialSpec for T199 { type Op = Any; type Ret = Any; fn invoke(&mut self, _: &Any) -> Any { Any } }
use quorate_consistency::object::Comparable as _;
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct T200;
use quorate_consistency::object::Call as _;
fn f201<O, R>(a0: u64, a1: O, a2: u64, a3: std::option::Option<(u64, R)>) -> quorate_consistency::object::Call<O, R> { quorate_consistency::object::Call { process: a0, op: a1, invoked: a2, completed: a3 } }
fn f202<O, R>(it: quorate_consistency::object::Call<O, R>) -> impl std::marker::Send where O: std::marker::Send, R: std::marker::Send { it }
fn f203<O, R>(it: quorate_consistency::object::Call<O, R>) -> impl std::marker::Sync where O: std::marker::Sync, R: std::marker::Sync { it }
fn f204<O: std::clone::Clone, R: std::clone::Clone>(it: quorate_consistency::object::Call<O, R>) -> impl std::clone::Clone { it }
fn f205<O: std::cmp::PartialEq, R: std::cmp::PartialEq>(it: quorate_consistency::object::Call<O, R>) -> impl std::cmp::PartialEq { it }
fn f206<O: std::fmt::Debug, R: std::fmt::Debug>(it: quorate_consistency::object::Call<O, R>) -> impl std::fmt::Debug + std::fmt::Display { it }
use quorate_consistency::object::Verdict as _;
fn f207<O, R>(it: quorate_consistency::object::Verdict<O, R>) { match it {
    quorate_consistency::object::Verdict::Valid { 0: a0 } => { let _: std::vec::Vec<quorate_consistency::object::Call<O, R>> = a0; }
    quorate_consistency::object::Verdict::Invalid { 0: a0 } => { let _: std::vec::Vec<quorate_consistency::object::Call<O, R>> = a0; }
    quorate_consistency::object::Verdict::Unknown { 0: a0 } => { let _: quorate_consistency::linearizability::Undecided = a0; }
} }
fn f208<'it, O, R>(a0: &'it quorate_consistency::object::Verdict<O, R>) -> bool { <quorate_consistency::object::Verdict<O, R>>::is_valid(a0) }
fn f209<O, R>(it: quorate_consistency::object::Verdict<O, R>) -> impl std::marker::Send where O: std::marker::Send, R: std::marker::Send { it }
fn f210<O, R>(it: quorate_consistency::object::Verdict<O, R>) -> impl std::marker::Sync where O: std::marker::Sync, R: std::marker::Sync { it }
fn f211<O: std::clone::Clone, R: std::clone::Clone>(it: quorate_consistency::object::Verdict<O, R>) -> impl std::clone::Clone { it }
fn f212<O: std::cmp::PartialEq, R: std::cmp::PartialEq>(it: quorate_consistency::object::Verdict<O, R>) -> impl std::cmp::PartialEq { it }
fn f213<O: std::fmt::Debug, R: std::fmt::Debug>(it: quorate_consistency::object::Verdict<O, R>) -> impl std::fmt::Debug + std::fmt::Display { it }
use quorate_consistency::object::check as _;
fn f214<S: quorate_consistency::object::Specification>(a0: impl std::iter::IntoIterator<Item = quorate_consistency::object::Call<<S as quorate_consistency::object::SequentialSpec>::Op, <S as quorate_consistency::object::SequentialSpec>::Ret>>, a1: S, a2: &quorate_consistency::Bounds) -> std::result::Result<quorate_consistency::object::Verdict<<S as quorate_consistency::object::SequentialSpec>::Op, <S as quorate_consistency::object::SequentialSpec>::Ret>, quorate_consistency::linearizability::Unproven> { quorate_consistency::object::check::<S>(a0, a1, a2) }
use quorate_consistency::objects as _;
use quorate_consistency::objects::Kind as _;
fn f215(it: quorate_consistency::objects::Kind) { match it {
    quorate_consistency::objects::Kind::Set => { }
    quorate_consistency::objects::Kind::SetByElement => { }
    quorate_consistency::objects::Kind::Queue => { }
    quorate_consistency::objects::Kind::Mutex => { }
    quorate_consistency::objects::Kind::Counter => { }
    quorate_consistency::objects::Kind::Bank => { }
} }
fn f216(a0: quorate_consistency::objects::Kind) -> &'static str { <quorate_consistency::objects::Kind>::name(a0) }
fn f217(it: quorate_consistency::objects::Kind) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_consistency::objects::Row as _;
fn f218(a0: u64, a1: quorate_consistency::history::Rank, a2: quorate_consistency::history::Rank, a3: std::string::String, a4: std::string::String) -> quorate_consistency::objects::Row { quorate_consistency::objects::Row { process: a0, invoke: a1, complete: a2, call: a3, result: a4 } }
fn f219(it: quorate_consistency::objects::Row) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug { it }
use quorate_consistency::objects::Verdict as _;
fn f220(it: quorate_consistency::objects::Verdict) -> quorate_consistency::linearizability::Verdict<std::option::Option<std::vec::Vec<quorate_consistency::history::Rank>>, quorate_consistency::objects::Violation> { it }
use quorate_consistency::objects::Violation as _;
fn f221(a0: std::string::String, a1: std::vec::Vec<quorate_consistency::objects::Row>, a2: usize) -> quorate_consistency::objects::Violation { quorate_consistency::objects::Violation { sentence: a0, operations: a1, offending: a2 } }
fn f222(it: quorate_consistency::objects::Violation) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug { it }
use quorate_consistency::objects::check as _;
fn f223(a0: quorate_consistency::objects::Kind, a1: &quorate_consistency::history::ObjectHistory, a2: &quorate_consistency::history::Values, a3: &quorate_consistency::Bounds) -> std::result::Result<std::result::Result<quorate_consistency::objects::Verdict, quorate_consistency::linearizability::Unproven>, (quorate_consistency::history::Rank, std::string::String)> { quorate_consistency::objects::check(a0, a1, a2, a3) }
use quorate_consistency::transactions as _;
use quorate_consistency::transactions::Counterexample as _;
fn f224(a0: quorate_consistency::transactions::Level, a1: quorate_consistency::transactions::Refutation) -> quorate_consistency::transactions::Counterexample { quorate_consistency::transactions::Counterexample { level: a0, proof: a1 } }
fn f225(it: quorate_consistency::transactions::Counterexample) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_consistency::transactions::Anomaly as _;
fn f226(it: quorate_consistency::transactions::Anomaly) { match it {
    quorate_consistency::transactions::Anomaly::GarbageRead => { }
    quorate_consistency::transactions::Anomaly::DuplicateElements => { }
    quorate_consistency::transactions::Anomaly::AbortedRead => { }
    quorate_consistency::transactions::Anomaly::IntermediateRead => { }
    quorate_consistency::transactions::Anomaly::DirtyUpdate => { }
    quorate_consistency::transactions::Anomaly::IncompatibleOrder => { }
    quorate_consistency::transactions::Anomaly::FutureRead => { }
    quorate_consistency::transactions::Anomaly::Internal => { }
    quorate_consistency::transactions::Anomaly::OwnWriteMissed => { }
    quorate_consistency::transactions::Anomaly::LostUpdate => { }
} }
fn f227(a0: quorate_consistency::transactions::Anomaly) -> &'static str { <quorate_consistency::transactions::Anomaly>::name(a0) }
fn f228(a0: quorate_consistency::transactions::Anomaly, a1: quorate_consistency::transactions::Level) -> bool { <quorate_consistency::transactions::Anomaly>::violates(a0, a1) }
fn f229(it: quorate_consistency::transactions::Anomaly) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug { it }
use quorate_consistency::transactions::Observation as _;
fn f230(a0: quorate_consistency::transactions::Anomaly, a1: u32, a2: std::option::Option<u32>, a3: quorate_consistency::history::transactions::Key, a4: std::option::Option<quorate_consistency::history::Value>) -> quorate_consistency::transactions::Observation { quorate_consistency::transactions::Observation { anomaly: a0, by: a1, other: a2, key: a3, value: a4 } }
fn f231(it: quorate_consistency::transactions::Observation) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_consistency::transactions::Checked as _;
fn f232(a0: std::vec::Vec<(quorate_consistency::transactions::Level, quorate_consistency::transactions::Status)>, a1: std::vec::Vec<quorate_consistency::transactions::Violation>, a2: std::collections::BTreeMap<quorate_consistency::transactions::Anomaly, u64>, a3: bool, a4: std::option::Option<quorate_consistency::linearizability::Limit>) -> quorate_consistency::transactions::Checked { quorate_consistency::transactions::Checked { levels: a0, violations: a1, omitted: a2, is_vacuous: a3, limit: a4 } }
fn f233<'it>(a0: &'it quorate_consistency::transactions::Checked, a1: quorate_consistency::transactions::Level) -> bool { <quorate_consistency::transactions::Checked>::holds(a0, a1) }
fn f234<'it>(a0: &'it quorate_consistency::transactions::Checked, a1: quorate_consistency::transactions::Level) -> std::option::Option<&'it quorate_consistency::transactions::Status> { <quorate_consistency::transactions::Checked>::status(a0, a1) }
fn f235<'it>(a0: &'it quorate_consistency::transactions::Checked) -> std::vec::Vec<quorate_consistency::transactions::Level> { <quorate_consistency::transactions::Checked>::strongest(a0) }
fn f236(it: quorate_consistency::transactions::Checked) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug { it }
use quorate_consistency::transactions::Status as _;
fn f237(it: quorate_consistency::transactions::Status) { match it {
    quorate_consistency::transactions::Status::Holds { 0: a0 } => { let _: std::vec::Vec<quorate_consistency::transactions::Moment> = a0; }
    quorate_consistency::transactions::Status::Violated { 0: a0 } => { let _: usize = a0; }
    quorate_consistency::transactions::Status::Unknown => { }
} }
fn f238(it: quorate_consistency::transactions::Status) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_consistency::transactions::Violation as _;
fn f239(it: quorate_consistency::transactions::Violation) { match it {
    quorate_consistency::transactions::Violation::Observation { 0: a0 } => { let _: quorate_consistency::transactions::Observation = a0; }
    quorate_consistency::transactions::Violation::Cycle { 0: a0 } => { let _: quorate_consistency::transactions::Cycle = a0; }
    quorate_consistency::transactions::Violation::Counterexample { 0: a0 } => { let _: quorate_consistency::transactions::Counterexample = a0; }
} }
fn f240<'it>(a0: &'it quorate_consistency::transactions::Violation) -> std::string::String { <quorate_consistency::transactions::Violation>::name(a0) }
fn f241<'it>(a0: &'it quorate_consistency::transactions::Violation, a1: &quorate_consistency::transactions::Violation) -> bool { <quorate_consistency::transactions::Violation>::has_cause_of(a0, a1) }
fn f242<'it>(a0: &'it quorate_consistency::transactions::Violation, a1: quorate_consistency::transactions::Level) -> bool { <quorate_consistency::transactions::Violation>::violates(a0, a1) }
fn f243(it: quorate_consistency::transactions::Violation) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_consistency::transactions::Cycle as _;
fn f244(a0: std::vec::Vec<quorate_consistency::transactions::Link>) -> quorate_consistency::transactions::Cycle { quorate_consistency::transactions::Cycle { links: a0 } }
fn f245<'it>(a0: &'it quorate_consistency::transactions::Cycle, a1: quorate_consistency::transactions::Level) -> bool { <quorate_consistency::transactions::Cycle>::violates(a0, a1) }
fn f246<'it>(a0: &'it quorate_consistency::transactions::Cycle) -> std::string::String { <quorate_consistency::transactions::Cycle>::name(a0) }
fn f247<'it>(a0: &'it quorate_consistency::transactions::Cycle) -> usize { <quorate_consistency::transactions::Cycle>::missed(a0) }
fn f248<'it>(a0: &'it quorate_consistency::transactions::Cycle) -> bool { <quorate_consistency::transactions::Cycle>::has_adjacent_misses(a0) }
fn f249(it: quorate_consistency::transactions::Cycle) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_consistency::transactions::Link as _;
fn f250(a0: u32, a1: u32, a2: quorate_consistency::transactions::Why) -> quorate_consistency::transactions::Link { quorate_consistency::transactions::Link { from: a0, to: a1, why: a2 } }
fn f251(it: quorate_consistency::transactions::Link) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_consistency::transactions::Level as _;
fn f252(it: quorate_consistency::transactions::Level) { match it {
    quorate_consistency::transactions::Level::ReadUncommitted => { }
    quorate_consistency::transactions::Level::ReadCommitted => { }
    quorate_consistency::transactions::Level::MonotonicAtomicView => { }
    quorate_consistency::transactions::Level::ReadAtomic => { }
    quorate_consistency::transactions::Level::Causal => { }
    quorate_consistency::transactions::Level::RepeatableRead => { }
    quorate_consistency::transactions::Level::SnapshotIsolation => { }
    quorate_consistency::transactions::Level::StrongSessionSnapshotIsolation => { }
    quorate_consistency::transactions::Level::StrongSnapshotIsolation => { }
    quorate_consistency::transactions::Level::Serializable => { }
    quorate_consistency::transactions::Level::StrongSessionSerializable => { }
    quorate_consistency::transactions::Level::StrictSerializable => { }
} }
fn f253() -> impl std::iter::DoubleEndedIterator<Item = quorate_consistency::transactions::Level> + std::clone::Clone { <quorate_consistency::transactions::Level>::all() }
fn f254(a0: quorate_consistency::transactions::Level) -> std::string::String { <quorate_consistency::transactions::Level>::name(a0) }
fn f255(a0: quorate_consistency::transactions::Level, a1: quorate_consistency::transactions::Level) -> bool { <quorate_consistency::transactions::Level>::implies(a0, a1) }
fn f256(a0: quorate_consistency::transactions::Level) -> bool { <quorate_consistency::transactions::Level>::needs_real_time(a0) }
fn f257(a0: quorate_consistency::transactions::Level) -> bool { <quorate_consistency::transactions::Level>::is_weak(a0) }
fn f258(a0: quorate_consistency::transactions::Level, a1: &quorate_consistency::history::Transactions) -> bool { <quorate_consistency::transactions::Level>::can_check(a0, a1) }
fn f259(it: quorate_consistency::transactions::Level) -> impl std::marker::Send + std::marker::Sync + clap::ValueEnum + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + std::fmt::Debug + serde::Serialize { it }
fn f260<'de>(it: quorate_consistency::transactions::Level) -> impl serde::Deserialize<'de> { it }
use quorate_consistency::transactions::check as _;
fn f261(a0: &quorate_consistency::history::Transactions, a1: &quorate_consistency::Bounds) -> std::result::Result<quorate_consistency::transactions::Checked, quorate_consistency::linearizability::Unproven> { quorate_consistency::transactions::check(a0, a1) }
use quorate_consistency::transactions::check_for as _;
fn f262(a0: &quorate_consistency::history::Transactions, a1: quorate_consistency::transactions::Level, a2: &quorate_consistency::Bounds) -> std::result::Result<quorate_consistency::transactions::Checked, quorate_consistency::linearizability::Unproven> { quorate_consistency::transactions::check_for(a0, a1, a2) }
use quorate_consistency::transactions::Why as _;
fn f263(it: quorate_consistency::transactions::Why) { match it {
    quorate_consistency::transactions::Why::Overwrote { key: a0, before: a1, after: a2 } => { let _: quorate_consistency::history::transactions::Key = a0; let _: quorate_consistency::history::Value = a1; let _: quorate_consistency::history::Value = a2; }
    quorate_consistency::transactions::Why::Updated { key: a0, value: a1 } => { let _: quorate_consistency::history::transactions::Key = a0; let _: quorate_consistency::history::Value = a1; }
    quorate_consistency::transactions::Why::Read { key: a0, value: a1 } => { let _: quorate_consistency::history::transactions::Key = a0; let _: quorate_consistency::history::Value = a1; }
    quorate_consistency::transactions::Why::Missed { key: a0, value: a1 } => { let _: quorate_consistency::history::transactions::Key = a0; let _: quorate_consistency::history::Value = a1; }
    quorate_consistency::transactions::Why::Replaced { order: a0, is_read: a1 } => { let _: quorate_consistency::transactions::WriteOrder = a0; let _: bool = a1; }
    quorate_consistency::transactions::Why::Older { 0: a0, 1: a1 } => { let _: quorate_consistency::transactions::Older = a0; let _: quorate_consistency::transactions::Level = a1; }
    quorate_consistency::transactions::Why::Process => { }
    quorate_consistency::transactions::Why::RealTime => { }
} }
fn f264(a0: quorate_consistency::transactions::Why) -> bool { <quorate_consistency::transactions::Why>::is_miss(a0) }
fn f265(it: quorate_consistency::transactions::Why) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_consistency::transactions::WriteOrder as _;
fn f266(a0: quorate_consistency::history::transactions::Key, a1: u32, a2: u32) -> quorate_consistency::transactions::WriteOrder { quorate_consistency::transactions::WriteOrder { key: a0, first: a1, second: a2 } }
fn f267(a0: quorate_consistency::transactions::WriteOrder) -> quorate_consistency::transactions::WriteOrder { <quorate_consistency::transactions::WriteOrder>::swapped(a0) }
fn f268(it: quorate_consistency::transactions::WriteOrder) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_consistency::transactions::Refutation as _;
fn f269(it: quorate_consistency::transactions::Refutation) { match it {
    quorate_consistency::transactions::Refutation::Cycle { 0: a0 } => { let _: quorate_consistency::transactions::Cycle = a0; }
    quorate_consistency::transactions::Refutation::Cases { order: a0, refuted: a1, opposite: a2 } => { let _: quorate_consistency::transactions::WriteOrder = a0; let _: std::boxed::Box<quorate_consistency::transactions::Refutation> = a1; let _: std::boxed::Box<quorate_consistency::transactions::Refutation> = a2; }
} }
fn f270<'it>(a0: &'it quorate_consistency::transactions::Refutation) -> std::vec::Vec<quorate_consistency::transactions::Link> { <quorate_consistency::transactions::Refutation>::links(a0) }
fn f271<'it>(a0: &'it quorate_consistency::transactions::Refutation) -> std::vec::Vec<u32> { <quorate_consistency::transactions::Refutation>::transactions(a0) }
fn f272(it: quorate_consistency::transactions::Refutation) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_consistency::transactions::Moment as _;
fn f273(it: quorate_consistency::transactions::Moment) { match it {
    quorate_consistency::transactions::Moment::Start { 0: a0 } => { let _: u32 = a0; }
    quorate_consistency::transactions::Moment::End { 0: a0 } => { let _: u32 = a0; }
} }
fn f274(a0: quorate_consistency::transactions::Moment) -> u32 { <quorate_consistency::transactions::Moment>::transaction(a0) }
fn f275(it: quorate_consistency::transactions::Moment) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_consistency::transactions::Older as _;
fn f276(a0: u32, a1: quorate_consistency::history::transactions::Key, a2: u32, a3: std::option::Option<u32>) -> quorate_consistency::transactions::Older { quorate_consistency::transactions::Older { reader: a0, key: a1, older: a2, newer: a3 } }
fn f277(it: quorate_consistency::transactions::Older) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug { it }
use quorate_consistency::Bounds as _;
