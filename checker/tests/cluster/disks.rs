//! Disk faults in real nodes: a node that cannot write stops, reports the file, and has
//! acknowledged nothing that is lost.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::thread;
use std::time::{Duration, Instant};

use quorate_client::client::Outcome;
use quorate_client::wire::NodeId;
use rustix::process::{Resource, Rlimit, prlimit};
use serde_json::json;

use crate::harness::{Cluster, size};
use crate::load::Load;

const LIMIT_BYTES: u64 = 64 << 10;

/// Writes more than [`LIMIT_BYTES`], so that a limit of this size affects the next write of each node.
fn fill(cluster: &Cluster) {
    let mut client = cluster.client();
    for number in 0..2 * LIMIT_BYTES / 4096 {
        assert_eq!(client.put(&number.to_le_bytes(), &[b'x'; 4096]), Outcome::Ok(()));
    }
}

/// From now on, no file of this node can grow beyond [`LIMIT_BYTES`].
fn limit_files(cluster: &Cluster, id: NodeId) {
    let limit = Rlimit { current: Some(LIMIT_BYTES), maximum: Some(LIMIT_BYTES) };
    prlimit(Some(cluster.pid(id)), Resource::Fsize, limit).expect("a lower limit");
}

fn errors(log: &str) -> Vec<&str> {
    log.lines().filter(|line| line.contains(" ERROR ")).collect()
}

/// Checks that a node ended because of its disk, with one error that names the file. `since`: the size of
/// its log before the fault. Returns the error.
fn ended_by_disk(cluster: &Cluster, id: NodeId, since: usize) -> String {
    let ended = cluster.ended(id);
    let log = cluster.log(id).split_off(since);
    assert_eq!(ended.code(), Some(1), "{id}: {ended}\n{log}");
    let [error] = errors(&log)[..] else { panic!("{id} logged {:?}", errors(&log)) };
    assert_eq!(log.lines().last(), Some(error), "the error is the last line");
    let data = cluster.file(id, "data").display().to_string();
    assert!(error.contains(&data) || error.contains("/proc/"), "no file is named: {error}");
    assert!(!log.contains("panicked"), "{log}");
    error.to_owned()
}

#[test]
#[ignore = "slow"]
fn node_whose_disk_fails_stops_and_nothing_is_lost() {
    let cluster = Cluster::with_limits(3, 1, json!({"snapshot_every": 50, "keep": 10}));
    fill(&cluster);
    let load = Load::start(&cluster);
    for round in 0..size(4, 40) {
        let id = cluster.victim(round % 2 == 0);
        load.wait_for(50);
        let (since, data) = (cluster.log(id).len(), cluster.file(id, "data"));
        if round % 4 < 2 {
            limit_files(&cluster, id);
            let error = ended_by_disk(&cluster, id, since);
            assert!(error.contains("File too large"), "{error}");
        } else {
            let elsewhere = cluster.file(id, "elsewhere");
            fs::rename(&data, &elsewhere).expect("one file system");
            let error = ended_by_disk(&cluster, id, since);
            assert!(error.contains("snapshot") || error.contains("cannot be listed"), "{error}");
            fs::rename(&elsewhere, &data).expect("the node has not created another");
        }
        load.wait_for(50);
        cluster.rejoin(id);
    }
    load.finish();
}

#[test]
#[ignore = "slow"]
fn single_node_acknowledges_nothing_after_a_failed_write() {
    let cluster = Cluster::start(1, 1);
    let [id] = cluster.nodes.ids()[..] else { panic!("one node") };
    fill(&cluster);
    let since = cluster.log(id).len();
    limit_files(&cluster, id);
    let put = cluster.client_within(Duration::from_millis(500)).put(b"late", b"x");
    assert_ne!(put, Outcome::Ok(()));
    ended_by_disk(&cluster, id, since);
    cluster.launch(&[id]);
    let last = 2 * LIMIT_BYTES / 4096 - 1;
    let value = Outcome::Ok([b'x'; 4096].as_slice().into());
    assert_eq!(cluster.client().get(&last.to_le_bytes()), value);
}

/// A command that runs a node, and lets strace make some of its system calls fail, as in
/// `fsync:error=EIO:when=3`. Its process becomes the node, with strace as a child. `None` if strace is
/// missing.
fn traced(cluster: &Cluster, id: NodeId, fault: &str, trace: &Path) -> Option<Command> {
    if Command::new("strace").arg("-V").output().is_err() {
        println!("left out: needs strace");
        return None;
    }
    let (calls, _) = fault.split_once(':').expect("system calls come first");
    let node = cluster.command(id);
    let mut command = Command::new("strace");
    command.env_remove("LD_LIBRARY_PATH");
    command.args(["-f", "-y", "-D", "--seccomp-bpf", "-qq", "-o"]).arg(trace);
    command.args(["-e", &format!("trace={calls}"), "-e", &format!("inject={fault}")]);
    command.arg(node.get_program()).args(node.get_args());
    Some(command)
}

/// A node repeats what only frees or takes room. Each node runs with one fault, until it has ended or has run long enough.
#[test]
#[ignore = "slow"]
fn node_stops_after_any_failed_call_to_its_disk() {
    const FAULTS: [&str; 9] = [
        "fdatasync:error=EIO",
        "rename:error=EIO",
        "pwrite64:error=EIO",
        "pwrite64:error=ENOSPC",
        "fdatasync:error=ENOSPC",
        "fsync:error=EIO",
        "ftruncate:error=ENOSPC",
        "openat:error=EMFILE",
        "unlink:error=EIO",
    ];
    let cluster = Cluster::with_limits(3, 1, json!({"snapshot_every": 100, "keep": 20}));
    let load = Load::start(&cluster);
    // The position of the failing call, counted for each thread.
    let positions = [3, 1, 2, 4, 5, 6, 8, 10, 15, 30, 100, 300];
    let positions = positions.into_iter().take(size(1, 12));
    let faults = FAULTS.into_iter().take(size(2, 9));
    let faults =
        faults.flat_map(|fault| positions.clone().map(move |at| format!("{fault}:when={at}")));
    let (mut stopped, trace) = (0, cluster.dir.path().join("trace"));
    for (fault, id) in faults.zip(cluster.nodes.ids().into_iter().cycle()) {
        let Some(command) = traced(&cluster, id, &fault, &trace) else { break };
        let since = cluster.log(id).len();
        cluster.nodes.kill(id);
        cluster.start_as(id, command);
        let started = Instant::now();
        while cluster.nodes.ended().is_empty() && started.elapsed() < Duration::from_secs(2) {
            thread::sleep(Duration::from_millis(10));
        }
        let text = fs::read_to_string(&trace).unwrap_or_default();
        let mut injected = text.lines().filter(|line| line.contains("INJECTED"));
        // The dynamic linker searches libraries in several directories.
        let data = cluster.file(id, "data").display().to_string();
        let is_harmless = |call: &&str| fault.starts_with("openat") && !call.contains(&data);
        let is_repeated = |call: &&str| {
            let is_of_room = call.contains("/snapshot-") || call.contains("/reserve");
            is_of_room && !fault.starts_with("unlink")
                || fault.contains("ENOSPC") && !fault.contains("sync")
        };
        if let Some(call) = injected.find(|call| !is_harmless(call) && !is_repeated(call)) {
            let code = cluster.ended(id).code();
            let log = cluster.log(id).split_off(since);
            assert!(matches!(code, Some(1 | 254)), "{code:?} after {call}\n{log}");
            assert!(errors(&log).len() == 1 && !log.contains("panicked"), "after {call}\n{log}");
            stopped += 1;
        } else {
            assert_eq!(cluster.nodes.ended(), [], "without {fault}: {}", cluster.log(id));
            cluster.nodes.kill(id);
        }
        load.wait_for(20);
        cluster.rejoin(id);
    }
    println!("{stopped} nodes stopped");
    load.finish();
}

#[test]
#[ignore = "slow"]
fn nodes_continue_if_only_the_network_fails() {
    const SEND: &str = "sendmsg,sendmmsg";
    let faults = [
        // As if the network card did not support segmentation.
        (SEND, "EIO", "200+200"),
        (SEND, "EPERM", "5+11"),
        (SEND, "ENOBUFS", "5+13"),
        (SEND, "ENETUNREACH", "5+17"),
        ("recvmmsg", "ENOMEM", "5+7"),
        ("recvmmsg", "ECONNREFUSED", "5+5"),
        ("epoll_wait", "EINTR", "5+2"),
    ];
    for (calls, error, when) in faults.into_iter().take(size(1, 7)) {
        let cluster = Cluster::prepare(3, 2, json!({}), &[]);
        let fault = format!("{calls}:error={error}:when={when}");
        for id in cluster.nodes.ids() {
            let Some(command) = traced(&cluster, id, &fault, Path::new("/dev/null")) else {
                return;
            };
            cluster.start_as(id, command);
        }
        let load = Load::start(&cluster);
        load.wait_for(1_000);
        load.finish();
        for id in cluster.nodes.ids() {
            assert!(errors(&cluster.log(id)).is_empty(), "{fault}: {}", cluster.log(id));
        }
    }
}
