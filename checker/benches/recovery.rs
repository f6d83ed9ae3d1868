//! Measures how long real nodes take to recover, and what clients notice of it:
//!
//! ```sh
//! cargo bench -p checker --bench recovery              # all: about ten minutes
//! cargo bench -p checker --bench recovery -- failover  # only this
//! ```
//! The nodes and clients share the machine with other programs, so compare only numbers of the same
//! run. `checker bench` measures throughput.

use std::fmt::{self, Display};
use std::fs;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use harness::{Cluster, TIMEOUT, eventually};
use quorate_client::client::{Outcome, Request};
use quorate_client::wire::NodeId;
use serde_json::{Value, json};

#[path = "../tests/cluster/harness.rs"]
#[allow(dead_code, reason = "tests need more of it than measurements")]
mod harness;

/// A moderate load, so that the nodes have resources to recover.
const IN_FLIGHT: usize = 16;

/// The longest times come last.
struct Latencies(Vec<Duration>);

impl Latencies {
    fn of(latencies: impl Iterator<Item = Duration>) -> Latencies {
        let mut latencies: Vec<Duration> = latencies.collect();
        latencies.sort();
        Latencies(latencies)
    }
}

impl Display for Latencies {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let count = self.0.len();
        let at = |permille| self.0.get(count * permille / 1_000).or(self.0.last());
        let [p50, p99, max] =
            [500, 990, 1_000].map(|permille| at(permille).copied().unwrap_or_default());
        write!(f, "p50 {p50:.2?}, p99 {p99:.2?}, max {max:.2?} of {count}")
    }
}

/// Prints a line of the table.
fn row(what: &str, result: impl Display) {
    println!("{what:<58} {result}");
}

/// Starts three nodes, which reach each other without the proxy.
fn cluster(limits: Value) -> Cluster {
    let cluster = Cluster::prepare(3, 1, limits, &[]);
    cluster.nodes.ids().into_iter().for_each(|id| start(&cluster, id));
    cluster.start_all();
    cluster
}

fn start(cluster: &Cluster, id: NodeId) {
    cluster.start_as(id, cluster.command(id));
}

fn group(cluster: &Cluster, id: NodeId) -> Value {
    cluster.status(id)["groups"][0].take()
}

fn key(number: u64) -> Vec<u8> {
    format!("key-{number:012}").into_bytes()
}

/// Writes a value of 32 bytes to each of these keys. Returns when each write was completed, and its
/// latency.
fn put(
    cluster: &Cluster,
    in_flight: usize,
    keys: impl IntoIterator<Item = u64>,
) -> Vec<(Instant, Duration)> {
    let (mut pipeline, mut keys) = (cluster.pipeline(TIMEOUT), keys.into_iter().fuse());
    let mut latencies = Vec::new();
    loop {
        while pipeline.in_flight() < in_flight
            && let Some(number) = keys.next()
        {
            pipeline.submit(number, Request::Put { key: &key(number), value: &[7; 32] });
        }
        if pipeline.in_flight() == 0 {
            return latencies;
        }
        if let Some(completion) = pipeline.poll(TIMEOUT) {
            assert!(matches!(completion.outcome, Outcome::Ok(_)), "{:?}", completion.outcome);
            latencies.push((Instant::now(), completion.latency));
        }
    }
}

fn latencies(puts: Vec<(Instant, Duration)>) -> Latencies {
    Latencies::of(puts.into_iter().map(|(_, latency)| latency))
}

/// The time from `kill -9` of the leader to the next successful write, which includes the time to notice
/// that the old leader does not reply, and to find the new one.
fn failover(scale: u64) {
    let (cluster, kills) = (cluster(json!({})), 50_u64.div_ceil(scale));
    let mut client = cluster.client();
    let mut put = || assert_eq!(client.put(b"key", b"value"), Outcome::Ok(()));
    let times = (0..kills).map(|_| {
        put();
        let (leader, killed) = (cluster.leader(), Instant::now());
        cluster.nodes.kill(leader);
        put();
        let took = killed.elapsed();
        start(&cluster, leader);
        // Before the next kill, all nodes must follow, and the preferred one must lead again.
        eventually("the preferred node leads all", || {
            let groups = cluster.nodes.ids().into_iter().map(|id| group(&cluster, id));
            let groups: Vec<Value> = groups.collect();
            let is_same = |name| groups.iter().all(|group| group[name] == groups[0][name]);
            (is_same("ballot") && is_same("decided") && groups[0]["leader"] == 1).then_some(())
        });
        took
    });
    row("kill -9 of the leader to the next write", Latencies::of(times));
}

/// A follower that missed many writes catches up while clients continue.
fn catch_up(scale: u64) {
    let writes = 200_000 / scale;
    let cluster = cluster(json!({"snapshot_every": writes / 2, "keep": writes / 20}));
    let (leader, down) = (cluster.leader(), cluster.victim(false));
    cluster.nodes.kill(down);
    put(&cluster, 256, 0..writes);
    let before = latencies(put(&cluster, IN_FLIGHT, 0..writes / 4));
    // So far two nodes run, and from now on three. The last measurement shows the cost of the third.
    start(&cluster, down);
    let (started, caught_up) = (Instant::now(), AtomicBool::new(false));
    let applied = |id| group(&cluster, id)["applied"].as_u64();
    let (during, took) = thread::scope(|scope| {
        let wait = scope.spawn(|| {
            let goal = applied(leader);
            while applied(down) < goal {}
            caught_up.store(true, Ordering::Relaxed);
            started.elapsed()
        });
        let keys = (0..).take_while(|_| !caught_up.load(Ordering::Relaxed));
        let during = put(&cluster, IN_FLIGHT, keys.map(|number| number % writes));
        (latencies(during), wait.join().expect("the follower catches up"))
    });
    assert_ne!(group(&cluster, down)["snapshot"], 0, "the missed entries were trimmed");
    row(&format!("catch-up of a follower that missed {writes} writes"), format_args!("{took:.0?}"));
    row(&format!("  puts, {IN_FLIGHT} in flight, before its start"), before);
    row("  while it catches up", during);
    row("  afterwards", latencies(put(&cluster, IN_FLIGHT, 0..writes / 4)));
}

/// The effect of a snapshot of many keys on latencies.
fn snapshot(scale: u64) {
    let keys = 1_000_000 / scale;
    let due_at = keys + keys / 10;
    let cluster = cluster(json!({"snapshot_every": due_at, "keep": 1_000}));
    put(&cluster, 256, 0..keys);
    let (leader, is_over) = (cluster.leader(), AtomicBool::new(false));
    let (puts, due, durable) = thread::scope(|scope| {
        let watch = scope.spawn(|| {
            while group(&cluster, leader)["applied"].as_u64() < Some(due_at) {}
            let due = Instant::now();
            while group(&cluster, leader)["snapshot"] == 0 {}
            let durable = Instant::now();
            // To measure the effect afterwards.
            thread::sleep(Duration::from_secs(1));
            is_over.store(true, Ordering::Relaxed);
            (due, durable)
        });
        let numbers = (0..).take_while(|_| !is_over.load(Ordering::Relaxed));
        let puts = put(&cluster, IN_FLIGHT, numbers.map(|number| number * 7919 % keys));
        let (due, durable) = watch.join().expect("the snapshot is saved");
        (puts, due, durable)
    });
    let took = durable.duration_since(due);
    row(&format!("a snapshot of {keys} keys until it is durable"), format_args!("{took:.0?}"));
    let (before, later): (Vec<_>, Vec<_>) = puts.into_iter().partition(|(at, _)| *at < due);
    let (during, after) = later.into_iter().partition(|(at, latency)| *at - *latency <= durable);
    row(&format!("  puts, {IN_FLIGHT} in flight, before it"), latencies(before));
    row("  while it is taken and saved", latencies(during));
    row("  after it", latencies(after));
}

/// All nodes are killed and restarted, with a long log and no snapshot.
fn restart(scale: u64) {
    let entries = 500_000 / scale;
    // Too few bytes for a snapshot.
    let cluster = cluster(json!({"snapshot_every": 0}));
    let leader = cluster.leader();
    let memory_kib = || {
        let file = format!("/proc/{}/status", cluster.pid(leader).as_raw_nonzero());
        let status = fs::read_to_string(file).expect("it runs");
        let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).expect("Linux");
        line.trim().trim_end_matches(" kB").parse::<u64>().expect("a number")
    };
    let empty_kib = memory_kib();
    put(&cluster, 256, 0..entries);
    let bytes = (memory_kib() - empty_kib) * 1024 / entries;
    row("memory of a node for each key and entry, 48 bytes", format_args!("{bytes} bytes"));
    cluster.kill_all();
    let started = Instant::now();
    cluster.nodes.ids().into_iter().for_each(|id| start(&cluster, id));
    assert!(matches!(cluster.client().get(&key(entries - 1)), Outcome::Ok(_)));
    let took = started.elapsed();
    row(&format!("restart with a log of {entries} entries, to a read"), format_args!("{took:.0?}"));
}

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    // With `--test`, as in `cargo test --benches`, it only has to run.
    let scale = if arguments.iter().any(|argument| argument == "--test") { 100 } else { 1 };
    let chosen: Vec<&String> = arguments.iter().filter(|name| !name.starts_with('-')).collect();
    let measures = [
        ("failover", failover as fn(u64)),
        ("catch-up", catch_up),
        ("snapshot", snapshot),
        ("restart", restart),
    ];
    for (name, measure) in measures {
        if chosen.is_empty() || chosen.iter().any(|chosen| *chosen == name) {
            measure(scale);
        }
    }
}
