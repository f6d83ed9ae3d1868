//! Many clients that each request as much as they can: the memory of the nodes stays bounded, there
//! is no election, and other clients are still served.

use std::fs;
use std::panic;
use std::thread;
use std::time::{Duration, Instant};

use quorate_client::client::{Completion, Done, Failure, Outcome, Pipeline, Request};
use quorate_client::wire::NodeId;
use quorate_lab::proxy::Bottleneck;
use rustix::process::Signal;
use serde_json::json;

use crate::harness::shared::Text;
use crate::harness::{Cluster, eventually, is_full, repeat_during, size};

/// The limit for the memory of a node, in kB.
const MEMORY_KB_MAX: u64 = 1_000_000;

/// The request that a greedy client repeats.
#[derive(Clone, Copy, Debug)]
enum Greed {
    /// Reads of a large value, as many at a time as are allowed for small ones.
    Reads,
    /// Compare-and-swaps that fail, whose replies contain the large value, in many sessions.
    Swaps,
    /// One write in each new session.
    Sessions,
    /// The status of the leader.
    Reports,
}

/// A client that has sent all its requests at once.
fn client(cluster: &Cluster, greed: Greed) -> Pipeline {
    let mut pipeline = cluster.pipeline(Duration::from_secs(2));
    let (request, count) = match greed {
        Greed::Reads => (Request::Get { key: b"large" }, 1_000),
        Greed::Swaps => (Request::Cas { key: b"large", old: Some(b"small"), new: b"new" }, 128),
        Greed::Sessions => (Request::Put { key: b"small", value: b"v" }, 1),
        Greed::Reports => (Request::Status { node: NodeId(1) }, 100),
    };
    (0..count).for_each(|tag| pipeline.submit(tag, request));
    pipeline
}

fn is_answer(greed: Greed, outcome: &Outcome<Done>) -> bool {
    match (greed, outcome) {
        (Greed::Reads, Outcome::Ok(Done::Found(value)))
        | (Greed::Swaps, Outcome::Fail(Failure::Mismatch(value))) => value.len() == 64_000,
        (Greed::Sessions, Outcome::Ok(Done::Put)) => true,
        (Greed::Reports, Outcome::Ok(Done::Status(_))) => true,
        // It timed out.
        (_, Outcome::Indeterminate(_) | Outcome::Fail(Failure::NotSent(_))) => true,
        _ => false,
    }
}

/// Runs clients in this thread until the time is over. Each is replaced by another when it has all
/// replies.
fn request_together(cluster: &Cluster, count: usize, until: Instant) {
    // Otherwise, nodes on the same machine would wait for a processor for longer than an election
    // takes. On Linux, this affects only the calling thread.
    rustix::process::setpriority_process(None, 19).expect("a lower priority is always allowed");
    let greeds = [Greed::Reads, Greed::Swaps, Greed::Sessions, Greed::Reports];
    let greeds = greeds.into_iter().cycle().take(count);
    let mut clients: Vec<_> = greeds.map(|greed| (greed, client(cluster, greed))).collect();
    while Instant::now() < until {
        for (greed, pipeline) in &mut clients {
            while let Some(Completion { outcome, .. }) = pipeline.poll(Duration::ZERO) {
                assert!(is_answer(*greed, &outcome), "{greed:?}: {outcome:.300?}");
            }
            if pipeline.in_flight() == 0 {
                *pipeline = client(cluster, *greed);
            }
        }
    }
}

/// Returns the peak memory of a node, in kB.
fn memory_kb(cluster: &Cluster, id: NodeId) -> u64 {
    let file = format!("/proc/{}/status", cluster.pid(id).as_raw_nonzero());
    let status = fs::read_to_string(file).expect("it runs");
    status.line_after("VmHWM:").trim_end_matches("kB").trim().parse().expect("a number")
}

/// A node that was paused handles all waiting requests at once. It must not create all replies before
/// it sends the first ones.
#[test]
#[ignore = "slow"]
fn replies_to_one_client_take_little_memory() {
    let cluster = Cluster::start(1, 1);
    let (to, value) = (cluster.leader(), [7; 64_000]);
    assert_eq!(cluster.client().put(b"large", &value), Outcome::Ok(()));
    let before = memory_kb(&cluster, to);
    // The node sends replies only to an address that has replied once.
    let mut pipeline = cluster.pipeline(Duration::from_secs(2));
    pipeline.submit(0, Request::Get { key: b"large" });
    assert!(pipeline.poll(Duration::from_secs(2)).is_some());
    rustix::process::kill_process(cluster.pid(to), Signal::STOP).expect("it runs");
    (0..1_000).for_each(|tag| pipeline.submit(tag, Request::Get { key: b"large" }));
    assert!(pipeline.poll(Duration::from_millis(20)).is_none());
    rustix::process::kill_process(cluster.pid(to), Signal::CONT).expect("it runs");
    while pipeline.in_flight() > 0 {
        pipeline.poll(Duration::from_secs(2));
    }
    let grown = memory_kb(&cluster, to) - before;
    assert!(grown < 20_000, "the memory grew by {grown} kB");
}

#[test]
#[ignore = "slow"]
fn greedy_clients_do_not_exhaust_the_nodes() {
    let cluster = Cluster::with_limits(3, 1, json!({"snapshot_every": 10_000, "keep": 1_000}));
    let mut modest = cluster.client();
    assert_eq!(modest.put(b"large", &[7; 64_000]), Outcome::Ok(()));
    // At the start, the first leader hands over to the preferred one.
    eventually("the preferred node leads", || cluster.leader() == NodeId(1));
    let ids = cluster.nodes.ids();
    let elections =
        || ids.iter().map(|id| cluster.log(*id).matches("elected").count()).sum::<usize>();
    let (before, until) = (elections(), Instant::now() + Duration::from_secs(size(5, 600) as u64));
    let (mut written, mut slowest) = (0_u64, Duration::ZERO);
    thread::scope(|scope| {
        let greedy = scope.spawn(|| request_together(&cluster, size(40, 200), until));
        while Instant::now() < until {
            let (started, value) = (Instant::now(), written.to_le_bytes());
            assert_eq!(modest.put(b"modest", &value), Outcome::Ok(()));
            assert_eq!(modest.get(b"modest"), Outcome::Ok(value.as_slice().into()));
            (written, slowest) = (written + 1, slowest.max(started.elapsed()));
        }
        greedy.join().unwrap_or_else(|found| panic::resume_unwind(found));
    });
    let memory: Vec<u64> = ids.iter().map(|id| memory_kb(&cluster, *id)).collect();
    let elections = elections() - before;
    println!(
        "a modest client wrote and read {written} times, each within {slowest:?}; {elections} elections; \
         at most {memory:?} kB"
    );
    assert_eq!(cluster.nodes.ended(), []);
    assert!(memory.iter().all(|kb| *kb < MEMORY_KB_MAX), "{memory:?} kB");
    // On a machine that is busy with other tests, a node may be suspended for longer than an
    // election takes.
    assert!(elections == 0 || !is_full(), "{elections} elections");
}

#[test]
#[ignore = "slow"]
fn health_shows_an_overload_until_it_has_ended() {
    let cluster = Cluster::start(3, 1);
    let narrow = Bottleneck { rate_kbit: 2_000, queue_bytes: 16_000 };
    cluster.proxy.limit_links(&cluster.links().0, narrow);
    let mut pipeline = cluster.pipeline(Duration::from_secs(5));
    let flood = move || {
        while pipeline.in_flight() < 1_000 {
            pipeline.submit(0, Request::Put { key: b"key", value: &[7; 2_000] });
        }
        pipeline.poll(Duration::from_millis(100));
    };
    repeat_during([flood], || {
        eventually("kv health shows the overload", || {
            let health = cluster.kv(&["health"]);
            health.code == Some(0) && health.out.contains("overloaded: group 0 refuses some writes")
        });
    });
    eventually("the overload has ended", || {
        cluster.kv(&["health"]).out == "serving: 1 of 1 group\n"
    });
}
