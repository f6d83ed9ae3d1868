//! Uses every public item of 07bcf0e. If this does not compile, a program of a user
//! does not either: change the library, never this file. Written by scripts/pin-api.py.
#![allow(unused, deprecated, mismatched_lifetime_syntaxes, clippy::all)]
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct Any;
use checker::report as _;
use checker::report::print as _;
fn f1(a0: &std::path::Path) -> std::result::Result<checker::exit::Finding, checker::store::Error> { checker::report::print(a0) }
use checker::report::rebuild as _;
fn f2(a0: &std::path::Path) -> std::result::Result<std::path::PathBuf, checker::store::Error> { checker::report::rebuild(a0) }
use checker::run as _;
use checker::run::Counts as _;
fn f3(it: checker::run::Counts) -> quorate_harness::recorder::Counts { it }
use checker::run::DEFAULT_STORE as _;
const _: &str = checker::run::DEFAULT_STORE;
use checker::run::Error as _;
fn f4(it: checker::run::Error) { match it {
    checker::run::Error::NoProgram { 0: a0 } => { let _: std::path::PathBuf = a0; }
    checker::run::Error::Impossible { 0: a0, 1: a1 } => { let _: quorate_harness::nemesis::Kind = a0; let _: &'static str = a1; }
    checker::run::Error::Replay { 0: a0 } => { let _: checker::store::Error = a0; }
    checker::run::Error::File { 0: a0 } => { let _: quorate_client::config::Error = a0; }
    checker::run::Error::Cluster { 0: a0 } => { let _: quorate_harness::cluster::Error = a0; }
    checker::run::Error::Io { what: a0, error: a1 } => { let _: &'static str = a0; let _: std::io::Error = a1; }
    checker::run::Error::History { 0: a0 } => { let _: checker::history::ReadError = a0; }
} }
fn f5<'it>(a0: &'it checker::run::Error) -> u8 { <checker::run::Error>::code(a0) }
fn f6(it: checker::run::Error) -> impl std::marker::Send + std::marker::Sync + std::fmt::Debug + std::convert::From<quorate_harness::cluster::Error> + std::fmt::Display + std::error::Error { it }
use checker::run::Plan as _;
fn f7(a0: checker::store::Test, a1: bool, a2: std::path::PathBuf, a3: std::option::Option<std::path::PathBuf>, a4: std::sync::Arc<[std::vec::Vec<u64>]>) -> checker::run::Plan { checker::run::Plan { test: a0, is_lenient: a1, store: a2, node_bin: a3, starts: a4 } }
fn f8<'it>(a0: &'it checker::run::Plan) -> std::time::Duration { <checker::run::Plan>::time_limit(a0) }
fn f9<'it>(a0: &'it mut checker::run::Plan, a1: &[quorate_client::wire::NodeId]) -> std::result::Result<std::option::Option<quorate_harness::cluster::clocks::Library>, checker::run::Error> { <checker::run::Plan>::complete(a0, a1) }
fn f10<'it>(a0: &'it checker::run::Plan) -> bool { <checker::run::Plan>::has_disks(a0) }
fn f11<'it>(a0: &'it checker::run::Plan) -> std::time::Duration { <checker::run::Plan>::failover(a0) }
fn f12<'it>(a0: &'it checker::run::Plan) -> bool { <checker::run::Plan>::survives_minority(a0) }
fn f13<'it>(a0: &'it checker::run::Plan) -> bool { <checker::run::Plan>::finds_leader(a0) }
fn f14<'it>(a0: &'it checker::run::Plan) -> std::vec::Vec<quorate_harness::workload::Kind> { <checker::run::Plan>::operations(a0) }
fn f15<'it>(a0: &'it checker::run::Plan) -> checker::verify::Plan { <checker::run::Plan>::verifying(a0) }
fn f16<'it>(a0: &'it checker::run::Plan) -> std::string::String { <checker::run::Plan>::name(a0) }
fn f17<'it>(a0: &'it checker::run::Plan, a1: &checker::store::RunDir) -> std::string::String { <checker::run::Plan>::replay_command(a0, a1) }
fn f18<'it>(a0: &'it checker::run::Plan, a1: usize) -> quorate_harness::workload::Generator { <checker::run::Plan>::generator(a0, a1) }
fn f19(it: checker::run::Plan) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug { it }
use checker::run::Recorder as _;
fn f20(it: checker::run::Recorder) -> quorate_harness::recorder::Recorder { it }
use checker::run::Replay as _;
fn f21(a0: std::path::PathBuf, a1: std::path::PathBuf, a2: bool, a3: std::option::Option<std::path::PathBuf>, a4: std::string::String) -> checker::run::Replay { checker::run::Replay { dir: a0, store: a1, stop_at_first: a2, node_bin: a3, command: a4 } }
fn f22(it: checker::run::Replay) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug { it }
use checker::run::Shrink as _;
fn f23(a0: checker::run::Replay, a1: u32) -> checker::run::Shrink { checker::run::Shrink { replay: a0, tries: a1 } }
fn f24(it: checker::run::Shrink) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug { it }
use checker::run::replay as _;
fn f25(a0: &checker::run::Replay) -> std::result::Result<checker::exit::Finding, checker::run::Error> { checker::run::replay(a0) }
use checker::run::run as _;
fn f26(a0: &checker::run::Plan) -> std::result::Result<checker::exit::Finding, checker::run::Error> { checker::run::run(a0) }
use checker::run::shrink as _;
fn f27(a0: &checker::run::Shrink) -> std::result::Result<checker::exit::Finding, checker::run::Error> { checker::run::shrink(a0) }
use checker::summary as _;
use checker::summary::print as _;
fn f28(a0: &std::path::Path) -> std::result::Result<checker::exit::Finding, checker::store::Error> { checker::summary::print(a0) }
use checker::say as _;
use checker::say::Out as _;
use checker::say::out as _;
use checker::say::aside as _;
use checker::bench as _;
use checker::bench::Plan as _;
fn f29(it: &checker::bench::Plan) { let _: &u16 = &it.clients; }
fn f30(it: &checker::bench::Plan) { let _: &std::option::Option<u32> = &it.rate; }
fn f31(it: &checker::bench::Plan) { let _: &u8 = &it.reads_percent; }
fn f32(it: &checker::bench::Plan) { let _: &u64 = &it.keys; }
fn f33(it: &checker::bench::Plan) { let _: &u32 = &it.value_bytes; }
fn f34(it: &checker::bench::Plan) { let _: &std::time::Duration = &it.duration; }
fn f35(it: &checker::bench::Plan) { let _: &std::time::Duration = &it.warm_up; }
fn f36(it: &checker::bench::Plan) { let _: &std::option::Option<std::path::PathBuf> = &it.cluster; }
fn f37(it: &checker::bench::Plan) { let _: &u16 = &it.nodes; }
fn f38(it: &checker::bench::Plan) { let _: &u32 = &it.partitions; }
fn f39(it: &checker::bench::Plan) { let _: &std::string::String = &it.sync; }
fn f40(it: &checker::bench::Plan) { let _: &std::option::Option<std::path::PathBuf> = &it.store; }
fn f41(it: &checker::bench::Plan) { let _: &std::option::Option<std::path::PathBuf> = &it.node_bin; }
fn f42(it: &checker::bench::Plan) { let _: &bool = &it.baseline; }
fn f43(it: &checker::bench::Plan) { let _: &bool = &it.json; }
fn f44<'it>(a0: &'it checker::bench::Plan) -> std::result::Result<(), &'static str> { <checker::bench::Plan>::check(a0) }
fn f45(it: checker::bench::Plan) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug + clap::FromArgMatches + clap::Args { it }
use checker::bench::run as _;
fn f46(a0: &checker::bench::Plan) -> std::result::Result<checker::exit::Finding, checker::run::Error> { checker::bench::run(a0) }
use checker::cli as _;
use checker::cli::Stop as _;
fn f47<'it>(a0: &'it checker::cli::Stop) -> u8 { <checker::cli::Stop>::code(a0) }
fn f48<'it>(a0: &'it checker::cli::Stop) -> std::process::ExitCode { <checker::cli::Stop>::report(a0) }
fn f49(it: checker::cli::Stop) -> impl std::marker::Send + std::marker::Sync + std::fmt::Debug + std::convert::From<clap::Error> + std::fmt::Display { it }
use checker::cli::CRASHED as _;
const _: u8 = checker::cli::CRASHED;
use checker::cli::BAD_ARGUMENTS as _;
const _: u8 = checker::cli::BAD_ARGUMENTS;
use checker::cli::Plan as _;
fn f50(it: checker::cli::Plan) { match it {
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
fn f51(it: checker::cli::Plan) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug { it }
use checker::cli::checker as _;
fn f52(a0: impl std::iter::IntoIterator<Item = std::ffi::OsString>) -> std::result::Result<checker::cli::Plan, checker::cli::Stop> { checker::cli::checker(a0) }
use checker::cluster as _;
use checker::cluster::guard as _;
use checker::cluster::guard::SUBCOMMAND as _;
use checker::cluster::guard::become_guarded as _;
use checker::cluster::guard::command as _;
use checker::cluster::ClusterConfig as _;
use checker::cluster::Quorate as _;
use checker::cluster::StatusClient as _;
use checker::cluster::Asking as _;
fn f53(it: checker::cluster::Asking) -> checker::cluster::StatusClient { it }
use checker::exit as _;
use checker::exit::BAD_ARGUMENTS as _;
use checker::exit::CRASHED as _;
const _: u8 = checker::exit::CRASHED;
use checker::exit::Finding as _;
fn f54(it: checker::exit::Finding) { match it {
    checker::exit::Finding::Valid => { }
    checker::exit::Finding::Vacuous => { }
    checker::exit::Finding::Unknown => { }
    checker::exit::Finding::Unreadable => { }
    checker::exit::Finding::Crashed => { }
    checker::exit::Finding::Invalid => { }
    checker::exit::Finding::Unproven => { }
} }
fn f55(a0: checker::exit::Finding) -> u8 { <checker::exit::Finding>::code(a0) }
fn f56(a0: checker::exit::Finding) -> &'static str { <checker::exit::Finding>::name(a0) }
fn f57(it: checker::exit::Finding) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord + std::fmt::Debug + serde::Serialize { it }
fn f58<'de>(it: checker::exit::Finding) -> impl serde::Deserialize<'de> { it }
use checker::store as _;
use checker::store::Error as _;
fn f59<'it>(a0: &'it checker::store::Error) -> u8 { <checker::store::Error>::code(a0) }
fn f60(it: checker::store::Error) -> impl std::marker::Send + std::marker::Sync + std::fmt::Debug + std::fmt::Display + std::error::Error { it }
use checker::store::RunDir as _;
fn f61<'it>(a0: &'it checker::store::RunDir, a1: &checker::store::Test) -> std::io::Result<()> { <checker::store::RunDir>::write_test(a0, a1) }
fn f62(a0: &std::path::Path, a1: &str) -> std::io::Result<checker::store::RunDir> { <checker::store::RunDir>::create(a0, a1) }
fn f63<'it>(a0: &'it checker::store::RunDir, a1: &std::path::Path) -> std::io::Result<()> { <checker::store::RunDir>::make_latest(a0, a1) }
fn f64(a0: checker::store::RunDir) -> std::io::Result<()> { <checker::store::RunDir>::remove(a0) }
fn f65<'it>(a0: &'it checker::store::RunDir) -> &'it std::path::Path { <checker::store::RunDir>::path(a0) }
fn f66<'it>(a0: &'it checker::store::RunDir) -> std::path::PathBuf { <checker::store::RunDir>::nodes(a0) }
fn f67<'it>(a0: &'it checker::store::RunDir) -> std::path::PathBuf { <checker::store::RunDir>::history(a0) }
fn f68<'it>(a0: &'it checker::store::RunDir) -> std::path::PathBuf { <checker::store::RunDir>::leaders(a0) }
fn f69<'it>(a0: &'it checker::store::RunDir, a1: &impl serde::Serialize) -> std::io::Result<()> { <checker::store::RunDir>::write_results(a0, a1) }
fn f70(it: checker::store::RunDir) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug + serde::Serialize { it }
fn f71<'de>(it: checker::store::RunDir) -> impl serde::Deserialize<'de> { it }
use checker::store::Folder as _;
fn f72(it: checker::store::Folder) -> checker::store::RunDir { it }
use checker::store::Test as _;
fn f73(a0: std::string::String, a1: std::option::Option<checker::systems::Source>, a2: std::option::Option<std::string::String>, a3: u64, a4: u16, a5: u64, a6: usize, a7: u32, a8: usize, a9: quorate_harness::workload::Workload, a10: std::option::Option<checker::transactions::Level>, a11: std::vec::Vec<quorate_harness::nemesis::Kind>, a12: u64, a13: u32, a14: bool, a15: bool, a16: quorate_harness::nemesis::Plan) -> checker::store::Test { checker::store::Test { command: a0, system: a1, system_version: a2, seed: a3, nodes: a4, time_limit_ms: a5, concurrency: a6, rate: a7, keys: a8, workload: a9, consistency: a10, nemesis: a11, nemesis_interval_ms: a12, partitions: a13, stop_at_first: a14, is_replay: a15, schedule: a16 } }
fn f74(a0: &std::path::Path) -> std::result::Result<checker::store::Test, checker::store::Error> { <checker::store::Test>::read(a0) }
fn f75(it: checker::store::Test) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug + std::default::Default + serde::Serialize { it }
fn f76<'de>(it: checker::store::Test) -> impl serde::Deserialize<'de> { it }
use checker::store::Results as _;
fn f77(a0: checker::exit::Finding, a1: u8, a2: std::vec::Vec<std::string::String>, a3: bool, a4: bool, a5: std::string::String, a6: u64, a7: std::string::String, a8: quorate_harness::recorder::Counts, a9: u64, a10: bool, a11: std::vec::Vec<quorate_harness::recorder::Fault>, a12: serde_json::Value) -> checker::store::Results { checker::store::Results { verdict: a0, exit_code: a1, reasons: a2, ended_early: a3, stopped_at_first: a4, replay: a5, seed: a6, begun_at: a7, counts: a8, final_reads: a9, replicas_compared: a10, faults: a11, history: a12 } }
fn f78(a0: &std::path::Path) -> std::result::Result<checker::store::Results, checker::store::Error> { <checker::store::Results>::read(a0) }
fn f79(it: checker::store::Results) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug + serde::Serialize { it }
fn f80<'de>(it: checker::store::Results) -> impl serde::Deserialize<'de> { it }
use checker::systems as _;
use checker::systems::Described as _;
use checker::systems::Source as _;
use checker::systems::try_system as _;
use checker::systems::write_new as _;
use checker::systems::doctor as _;
fn f81() -> std::result::Result<(), std::string::String> { checker::systems::doctor() }
use checker::verify as _;
use checker::verify::Finding as _;
fn f82(it: checker::verify::Finding) -> checker::exit::Finding { it }
use checker::verify::Plan as _;
fn f83(a0: std::vec::Vec<std::path::PathBuf>, a1: std::option::Option<checker::history::Format>, a2: std::option::Option<checker::verify::Model>, a3: std::option::Option<std::option::Option<std::vec::Vec<u8>>>, a4: std::option::Option<checker::transactions::Level>, a5: checker::history::Pairing, a6: quorate_consistency::Bounds, a7: bool, a8: std::option::Option<std::path::PathBuf>, a9: std::vec::Vec<std::string::String>) -> checker::verify::Plan { checker::verify::Plan { files: a0, format: a1, model: a2, initial: a3, consistency: a4, pairing: a5, bounds: a6, json: a7, proof: a8, switches: a9 } }
fn f84(it: checker::verify::Plan) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::fmt::Debug + std::default::Default { it }
use checker::verify::Model as _;
fn f85(it: checker::verify::Model) { match it {
    checker::verify::Model::CasRegister => { }
    checker::verify::Model::KvAppend => { }
    checker::verify::Model::Object { 0: a0 } => { let _: checker::objects::Kind = a0; }
} }
fn f86(a0: checker::verify::Model) -> &'static str { <checker::verify::Model>::name(a0) }
fn f87(it: checker::verify::Model) -> impl std::marker::Send + std::marker::Sync + std::clone::Clone + std::marker::Copy + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Debug + clap::ValueEnum { it }
use checker::verify::verify as _;
fn f88(a0: &checker::verify::Plan) -> std::io::Result<checker::exit::Finding> { checker::verify::verify(a0) }
use checker::check as _;
use checker::check::Operation as _;
use checker::check::Verdict as _;
use checker::check::check as _;
use checker::explain as _;
use checker::explain::transactions as _;
use checker::explain::transactions::Explainer as _;
use checker::explain::transactions::Explanation as _;
use checker::explain::Explainer as _;
use checker::explain::Duration as _;
use checker::explain::Teller as _;
use checker::history as _;
use checker::history::Action as _;
use checker::history::Seen as _;
use checker::history::objects as _;
use checker::history::ObjectHistory as _;
use checker::history::objects::Done as _;
use checker::history::objects::Function as _;
use checker::history::objects::Data as _;
use checker::history::transactions as _;
use checker::history::Transactions as _;
use checker::history::transactions::Objects as _;
use checker::history::transactions::Key as _;
use checker::history::transactions::Transaction as _;
use checker::history::transactions::Outcome as _;
use checker::history::transactions::Step as _;
use checker::history::transactions::Access as _;
use checker::history::transactions::Lists as _;
use checker::history::transactions::Write as _;
use checker::history::Format as _;
use checker::history::read as _;
use checker::history::ReadError as _;
use checker::history::FailedCas as _;
use checker::history::Keyed as _;
use checker::history::Nil as _;
use checker::history::Pairing as _;
use checker::history::value as _;
use checker::history::Shown as _;
use checker::history::Values as _;
use checker::history::History as _;
use checker::history::Events as _;
use checker::history::Fault as _;
use checker::history::Counts as _;
use checker::history::KeyHistory as _;
use checker::history::Rank as _;
use checker::history::Value as _;
use checker::history::Operation as _;
use checker::linearizability as _;
use checker::linearizability::search as _;
use checker::linearizability::search::Outcome as _;
use checker::linearizability::search::search as _;
use checker::linearizability::search::search_in_passes as _;
use checker::linearizability::spec as _;
use checker::linearizability::spec::State as _;
use checker::linearizability::spec::Effect as _;
use checker::linearizability::spec::Spec as _;
use checker::linearizability::spec::Register as _;
use checker::linearizability::check as _;
use checker::linearizability::check_all as _;
use checker::linearizability::Cause as _;
use checker::linearizability::Evidence as _;
use checker::linearizability::Limit as _;
use checker::linearizability::Undecided as _;
use checker::linearizability::Unproven as _;
use checker::linearizability::Verdict as _;
use checker::linearizability::Violation as _;
use checker::linearizability::Model as _;
use checker::linearizability::Options as _;
use checker::linearizability::judge as _;
use checker::linearizability::judge_all as _;
use checker::object as _;
use checker::object::SequentialSpec as _;
use checker::object::Specification as _;
use checker::object::Comparable as _;
use checker::object::Call as _;
use checker::object::Verdict as _;
use checker::object::check as _;
use checker::objects as _;
use checker::objects::Kind as _;
use checker::objects::Row as _;
use checker::objects::Verdict as _;
use checker::objects::Violation as _;
use checker::objects::check as _;
use checker::transactions as _;
use checker::transactions::Counterexample as _;
use checker::transactions::Anomaly as _;
use checker::transactions::Observation as _;
use checker::transactions::Checked as _;
use checker::transactions::Status as _;
use checker::transactions::Violation as _;
use checker::transactions::Cycle as _;
use checker::transactions::Link as _;
use checker::transactions::Level as _;
use checker::transactions::check as _;
use checker::transactions::check_for as _;
use checker::transactions::Why as _;
use checker::transactions::WriteOrder as _;
use checker::transactions::Refutation as _;
use checker::transactions::Moment as _;
use checker::transactions::Older as _;
use checker::clients as _;
use checker::nemesis as _;
use checker::process as _;
use checker::recorder as _;
use checker::workload as _;
use checker::disk as _;
use checker::disk::DiskFault as _;
use checker::disk::Disk as _;
use checker::disk::is_supported as _;
use checker::disk::stop_before_sync as _;
use checker::guard as _;
use checker::proxy as _;
use checker::proxy::Device as _;
use checker::proxy::Endpoint as _;
use checker::proxy::Link as _;
use checker::proxy::Counts as _;
use checker::proxy::LinkFaults as _;
use checker::proxy::OVERTAKEN_MAX as _;
use checker::proxy::Triggered as _;
use checker::proxy::Proxy as _;
use checker::proxy::Weather as _;
use checker::proxy::Sprung as _;
use checker::sandbox as _;
use checker::sandbox::Error as _;
use checker::sandbox::SUBCOMMAND as _;
use checker::sandbox::become_init as _;
use checker::sandbox::Host as _;
use checker::sandbox::address as _;
use checker::sandbox::clients_address as _;
use checker::sandbox::enter as _;
use checker::sandbox::clients_device as _;
use checker::sandbox::signal as _;
use checker::sandbox::set_time as _;
use checker::sandbox::kill_largest as _;
use checker::stdio as _;
