//! The number and size of the leader's allocations for one operation, including the network and the
//! disk.
//!
//! A real leader runs in this process, with an allocator that counts. Its followers are processes
//! of their own, and so are the clients: this program, started again. All threads of the leader are
//! counted, from the moment when every client has its session until the last reply. No snapshot is
//! due in that time.
//!
//! Then the memory of the replicated state for each key and each session, measured in this process.

use harness::{Cluster, TIMEOUT, eventually};
use node::command_line::{LogFormat, Member, Run};
use node::server::Server;
use node::wal::SyncMode;
use quorate_client::client::{self, Client, Outcome};
use quorate_core::kv::{self, Operation, Reply, Store};
use quorate_core::protocol::{Index, NodeId, StateMachine};
use quorate_core::session::{Limits, SessionId};
use serde_json::json;
use stats_alloc::{INSTRUMENTED_SYSTEM, Region, Stats, StatsAlloc};
use std::alloc::System;
use std::io::{BufRead, BufReader, Write, stdin, stdout};
use std::path::Path;
use std::process::{Command, Stdio};
use std::thread;
use tracing::level_filters::LevelFilter;

#[path = "../tests/cluster/harness.rs"]
#[allow(dead_code, reason = "tests need more of it than measurements")]
mod harness;

#[global_allocator]
static ALLOCATOR: &StatsAlloc<System> = &INSTRUMENTED_SYSTEM;

/// The number of operations of all clients together.
const OPERATIONS: u64 = 20_000;
const LEADER: NodeId = NodeId(1);
/// The argument that makes this program run the clients.
const CLIENTS: &str = "clients";

/// Starts a cluster without its leader.
fn followers() -> Cluster {
    let cluster = Cluster::prepare(3, 1, json!({}), &[]);
    for id in cluster.nodes.ids().into_iter().filter(|id| *id != LEADER) {
        cluster.start_as(id, cluster.command(id));
    }
    cluster
}

/// Returns the leader's allocations while `clients` threads run `operations` operations.
fn run(followers: &Cluster, load: &str, clients: u64, operations: u64) -> Stats {
    let (cluster, data) = (followers.config_file(), followers.file(LEADER, "data"));
    let member = Member { id: LEADER, cluster, data };
    let (sync, log_format, log) = (SyncMode::Always, LogFormat::Text, LevelFilter::OFF);
    let run = Run { listen: None, sync, log_format, log };
    let server = Server::open(&member, &run).expect("the leader starts");
    let leader = thread::spawn(|| server.run().expect("the leader runs"));
    eventually("the node of this program leads", || {
        (followers.status(LEADER)["groups"][0]["leader"] == LEADER.0).then_some(())
    });
    let mut command = Command::new(std::env::current_exe().expect("this program"));
    command.arg(CLIENTS).arg(&member.cluster).arg(load);
    command.args([clients, operations].map(|number| number.to_string()));
    let child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
    let mut child = child.expect("clients start");
    let mut lines = BufReader::new(child.stdout.take().expect("a pipe")).lines();
    let mut next = || lines.next().expect("the clients run").expect("a pipe works");
    assert_eq!(next(), "ready");
    let region = Region::new(ALLOCATOR);
    writeln!(child.stdin.take().expect("a pipe"), "go").expect("the clients read");
    assert_eq!(next(), "done");
    let stats = region.change();
    assert!(child.wait().expect("a child").success());
    signal_hook::low_level::raise(signal_hook::consts::SIGTERM).expect("a signal");
    leader.join().expect("the leader stops");
    stats
}

/// Runs the clients: each opens its session and creates its key, waits for the signal, and starts.
fn clients(arguments: &[String]) {
    let [file, load, clients, operations] = arguments else {
        panic!("only this benchmark starts the clients")
    };
    let (cluster, secret) = client::Cluster::load(Path::new(file)).expect("the file of the leader");
    let parse = |number: &String| number.parse::<u64>().expect("a number");
    let (clients, operations) = (parse(clients), parse(operations));
    let connect = |number: u64| {
        let client = Client::connect(&cluster, secret.as_ref(), TIMEOUT);
        let (mut client, key) = (client.expect("a socket"), format!("key-{number}").into_bytes());
        assert_eq!(client.put(&key, b"a value"), Outcome::Ok(()));
        (client, key)
    };
    let ready: Vec<_> = (0..clients).map(connect).collect();
    println!("ready");
    stdin().read_line(&mut String::new()).expect("the signal to start");
    thread::scope(|scope| {
        for (mut client, key) in ready {
            scope.spawn(move || {
                for _ in 0..operations / clients {
                    match load.as_str() {
                        "put" => assert_eq!(client.put(&key, b"another value"), Outcome::Ok(())),
                        _ => assert!(matches!(client.get(&key), Outcome::Ok(_))),
                    }
                }
            });
        }
    });
    println!("done");
    stdout().flush().expect("a pipe works");
}

/// Prints the memory of a store for each of `keys` keys, with 16 bytes and values of 32 bytes, and
/// then for each session at the largest number of sessions, with one result each.
fn memory(keys: u64) {
    let mut store = Store::default();
    let mut applied = 0;
    let mut apply = |store: &mut Store, command: kv::Command<'_>| {
        let mut entry = Vec::new();
        command.encode(&mut entry);
        applied += 1;
        store.apply(Index(applied - 1), &entry)
    };
    let open = |reply| match reply {
        Reply::Opened(session) => session,
        other => panic!("no session: {other}"),
    };
    let session = open(apply(&mut store, kv::Command::OPEN));
    let region = Region::new(ALLOCATOR);
    for number in 1..=keys {
        let key = format!("key-{number:012}");
        assert_eq!(apply(&mut store, put(session, number, key.as_bytes())), Reply::Put);
    }
    print_kept("key", keys, region.change());
    let region = Region::new(ALLOCATOR);
    let sessions = u64::from(Limits::default().sessions_max) - 1;
    for _ in 0..sessions {
        let session = open(apply(&mut store, kv::Command::OPEN));
        assert_eq!(apply(&mut store, put(session, 1, b"key-000000000001")), Reply::Put);
    }
    print_kept("session", sessions, region.change());
}

fn put(session: SessionId, number: u64, key: &[u8]) -> kv::Command<'_> {
    let operation = Operation::Put { key, value: &[7; 32] };
    kv::Command { session, number, acknowledged: number - 1, operation }
}

fn print_kept(what: &str, count: u64, stats: Stats) {
    let kept = stats.bytes_allocated - stats.bytes_deallocated;
    println!("{what:>8} {count:>9} {:>12.1} bytes kept for each", kept as f64 / count as f64);
}

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    if let Some((CLIENTS, rest)) = arguments.split_first().map(|(first, rest)| (&**first, rest)) {
        return clients(rest);
    }
    // With `--test`, as in `cargo test --benches`, it only has to run.
    let is_test = arguments.iter().any(|argument| argument == "--test");
    let operations = if is_test { 640 } else { OPERATIONS };
    println!("{:>6} {:>9} {:>16} {:>12}", "load", "clients", "allocations/op", "bytes/op");
    for load in ["put", "get"] {
        for clients in [1, 64] {
            let operations = if clients == 1 { operations / 8 } else { operations };
            let stats = run(&followers(), load, clients, operations);
            let allocations = (stats.allocations + stats.reallocations) as f64 / operations as f64;
            let bytes = stats.bytes_allocated as f64 / operations as f64;
            println!("{load:>6} {clients:>9} {allocations:>16.3} {bytes:>12.1}");
        }
    }
    memory(if is_test { 10_000 } else { 1_000_000 });
}
