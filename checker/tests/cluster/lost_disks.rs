//! A node that lost its disk, or has an older copy of its data, does not vote, whatever its
//! operator does; and the start of a new cluster.

use std::fs::{self, File};
use std::os::unix::fs::{FileExt, symlink};
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use quorate_client::client::{Failure, Outcome};
use quorate_client::wire::NodeId;
use quorate_lab::proxy::{Link, LinkFaults};
use serde_json::json;

use crate::harness::shared::{Output, Run, Text, files_in};
use crate::harness::{Cluster, eventually, program};

/// Long enough for an election, and for nodes that would accept an unknown disk after a while.
const WHILE: Duration = Duration::from_secs(5);

/// Runs `quorate-node format`. It reaches other members only with the right cluster file.
fn format(cluster: &Cluster, id: NodeId, file: &Path) -> Output {
    let mut format = Command::new(program("quorate-node"));
    format.args(["format", "--id", &id.0.to_string(), "--cluster"]).arg(file);
    format.arg("--data").arg(cluster.file(id, "data")).finish()
}

/// Removes the data of a node, and formats it while it does not reach other members.
fn format_again(cluster: &Cluster, id: NodeId) {
    fs::remove_dir_all(cluster.file(id, "data")).expect("it is ours");
    format(cluster, id, &cluster.file(id, "cluster.json")).expect(0, &[]);
}

/// Waits until a node knows that these nodes refuse its disk.
fn wait_until_rejected(cluster: &Cluster, id: NodeId, by: &[u16]) {
    let is_rejected = || cluster.status(id)["rejected_by"] == json!(by);
    eventually(&format!("{id} is rejected by {by:?}"), is_rejected);
}

#[test]
#[ignore = "slow"]
fn node_without_its_disk_is_refused_and_then_ignored() {
    let cluster = Cluster::start(3, 1);
    let [one, two, three] = cluster.nodes.ids()[..] else { panic!("three nodes") };
    assert_eq!(cluster.client().put(b"k", b"old"), Outcome::Ok(()));
    cluster.nodes.kill(two);
    assert_eq!(cluster.client().put(b"k", b"new"), Outcome::Ok(()));

    // Node 3 loses its disk. Now only node 1 has the acknowledged write.
    cluster.nodes.kill(three);
    fs::remove_dir_all(cluster.file(three, "data")).expect("it is ours");
    let message = format(&cluster, three, &cluster.config_file()).expect(1, &[]).err;
    message.has(&["n1 knows n3 by another disk"]).has_one_line();
    assert!(!cluster.file(three, "data").exists());

    // The operator formats it anyway, as is possible while node 1 is unreachable.
    format(&cluster, three, &cluster.file(three, "cluster.json")).expect(0, &[]);
    cluster.launch(&[three]);
    wait_until_rejected(&cluster, three, &[1]);
    cluster.wait_for_log(three, "this node does not vote: n1 knows it by another disk");
    // Repeated starts do not help.
    cluster.nodes.kill(three);
    cluster.launch(&[three]);
    let put = cluster.client_within(WHILE).put(b"k", b"newer");
    assert_ne!(put, Outcome::Ok(()), "without a majority");

    // Node 2, which has only the old value, does not help either.
    cluster.nodes.kill(one);
    cluster.launch(&[two]);
    let read = cluster.client_within(WHILE).get(b"k");
    assert!(matches!(read, Outcome::Indeterminate(_)), "{read:?} from nodes without the write");
    wait_until_rejected(&cluster, three, &[1, 2]);
    cluster.launch(&[one]);
    let read = cluster.client().get(b"k");
    assert!(matches!(&read, Outcome::Ok(value) if value.starts_with(b"new")), "{read:?}");
}

#[test]
#[ignore = "slow"]
fn older_copy_of_a_data_directory_does_not_vote() {
    let cluster = Cluster::start(3, 1);
    let [one, two, three] = cluster.nodes.ids()[..] else { panic!("three nodes") };
    let [data, copy, latest] = ["data", "copy", "latest"].map(|name| cluster.file(three, name));
    assert_eq!(cluster.client().put(b"k", b"old"), Outcome::Ok(()));
    // The copy lacks exactly one start.
    cluster.nodes.kill(three);
    assert!(Command::new("cp").arg("-r").args([&data, &copy]).status().expect("it runs").success());
    cluster.start_all();
    let identity = |id| fs::read_to_string(cluster.file(id, "data/identity")).expect("it is there");
    let of_three = identity(three);
    let version = of_three.line_after("version ");
    eventually("node 2 has recorded this start", || identity(two).contains(version));
    cluster.nodes.kill(two);
    assert_eq!(cluster.client().put(b"k", b"new"), Outcome::Ok(()), "by nodes 1 and 3");

    cluster.nodes.kill(three);
    fs::rename(&data, &latest).expect("it is ours");
    fs::rename(&copy, &data).expect("it is ours");
    // Repeated starts do not help.
    for _ in 0..3 {
        cluster.launch(&[three]);
        wait_until_rejected(&cluster, three, &[1]);
        // A thread writes the log, so the last lines of a killed node can be lost.
        cluster.wait_for_log(three, "an older copy, because n1 knows a later version of it");
        cluster.nodes.kill(three);
    }
    // Node 2, which has only the old value, does not help either.
    cluster.nodes.kill(one);
    cluster.launch(&[two, three]);
    wait_until_rejected(&cluster, three, &[2]);
    let read = cluster.client_within(WHILE).get(b"k");
    assert!(matches!(read, Outcome::Indeterminate(_)), "{read:?} from nodes without the write");

    // The latest data is still accepted by any other node.
    cluster.nodes.kill(three);
    fs::remove_dir_all(&data).expect("it is ours");
    fs::rename(&latest, &data).expect("it is ours");
    cluster.launch(&[three]);
    assert_eq!(cluster.client().get(b"k"), Outcome::Ok(b"new".as_slice().into()));
}

#[test]
#[ignore = "slow"]
fn node_that_lost_the_last_records_of_its_log_does_not_start() {
    let cluster = Cluster::start(1, 1);
    let [one] = cluster.nodes.ids()[..] else { panic!("one node") };
    assert_eq!(cluster.client().put(b"k", b"old"), Outcome::Ok(()));
    let log = cluster.file(one, "data/wal-0000000000000001.log");
    let before = fs::read(&log).expect("it is there");
    assert_eq!(cluster.client().put(b"k", b"new"), Outcome::Ok(()));
    assert!(cluster.stop(one).success());
    fs::write(&log, before).expect("it is ours");
    cluster.launch(&[one]);
    assert_eq!(cluster.ended(one).code(), Some(1));
    let message = cluster.log(one);
    assert!(message.lines().last().is_some_and(|line| line.contains("is damaged at byte")));
}

/// A snapshot is read from disk when another node needs it, long after it was verified.
#[test]
#[ignore = "slow"]
fn damaged_snapshot_is_reported_by_its_node_and_replaced_without_writes() {
    let cluster = Cluster::with_limits(3, 1, json!({"snapshot_every": 100, "keep": 10}));
    let [one, two, three] = cluster.nodes.ids()[..] else { panic!("three nodes") };
    cluster.nodes.kill(three);
    let mut client = cluster.client();
    for at in 0..150_u64 {
        assert_eq!(client.put(&at.to_le_bytes(), &[7; 100]), Outcome::Ok(()));
    }
    for id in [one, two] {
        let data = cluster.file(id, "data");
        let image = eventually("there is a snapshot", || files_in(&data, "img").pop());
        let image = File::options().write(true).open(image).expect("it is ours");
        image.write_all_at(&[8; 4], 5_000).expect("it is larger");
    }
    cluster.rejoin(three);
    let reported = |id| cluster.log(id).matches("cannot be read: damaged; check the disk").count();
    assert!(reported(one) + reported(two) > 0);
    assert!(reported(one) <= 1 && reported(two) <= 1, "each reports it once");
}

#[test]
#[ignore = "slow"]
fn cluster_serves_once_every_member_has_been_started() {
    let cluster = Cluster::prepare(3, 1, json!({}), &[]);
    let [one, two, three] = cluster.nodes.ids()[..] else { panic!("three nodes") };
    cluster.launch(&[one, two]);
    for id in [one, two] {
        eventually(&format!("{id} waits for node 3"), || {
            cluster.status(id)["waits_for"] == json!([3])
        });
    }
    let early = cluster.client_within(Duration::from_secs(1)).get(b"k");
    assert!(matches!(early, Outcome::Indeterminate(_)), "{early:?}");
    cluster.launch(&[three]);
    assert_eq!(cluster.client().get(b"k"), Outcome::Fail(Failure::Missing));
    // From now on a majority suffices, also to start.
    cluster.kill_all();
    cluster.launch(&[one, two]);
    assert_eq!(cluster.client().put(b"k", b"v"), Outcome::Ok(()));
}

#[test]
#[ignore = "slow"]
fn node_that_is_formatted_again_before_the_cluster_served_is_reported_with_the_remedy() {
    let cluster = Cluster::prepare(3, 1, json!({}), &[]);
    let [one, two, three] = cluster.nodes.ids()[..] else { panic!("three nodes") };
    cluster.launch(&[one, three]);
    eventually("node 1 has recorded node 3", || cluster.status(one)["disks"]["3"].is_string());
    cluster.nodes.kill(three);
    format_again(&cluster, three);
    cluster.launch(&[two, three]);
    let remedy = "format each again: quorate-node format --id ID --cluster FILE --data DIR";
    cluster.wait_for_log(three, remedy);
    cluster.kv(&["status"]).out.has(&["n3 does not vote", remedy]);
    // The remedy works.
    cluster.kill_all();
    cluster.nodes.ids().into_iter().for_each(|id| format_again(&cluster, id));
    cluster.launch(&[one, two, three]);
    assert_eq!(cluster.client().put(b"k", b"v"), Outcome::Ok(()));
}

#[test]
#[ignore = "slow"]
fn idle_node_survives_a_full_disk() {
    let cluster = Cluster::start(3, 1);
    let [one, _, three] = cluster.nodes.ids()[..] else { panic!("three nodes") };
    assert_eq!(cluster.client().put(b"k", b"v"), Outcome::Ok(()));
    cluster.nodes.kill(three);
    // There is no room for a new identity file, and node 1 has to record the next start of node 3.
    let unfinished = cluster.file(one, "data/identity.new");
    fs::remove_file(&unfinished).expect("it keeps that room");
    symlink("/dev/full", &unfinished).expect("nothing is there");
    cluster.launch(&[three]);
    cluster.wait_for_log(one, "disk is full");
    assert_eq!(cluster.client().get(b"k"), Outcome::Ok(b"v".as_slice().into()));
    let identity = || fs::read(cluster.file(one, "data/identity")).expect("it is there");
    let before = identity();
    fs::remove_file(unfinished).expect("it is ours");
    eventually("node 1 records it", || identity() != before);
    assert_eq!(cluster.nodes.ended(), []);
}

/// The leader passes the introductions of the other two on.
#[test]
#[ignore = "slow"]
fn restarted_nodes_that_reach_only_the_leader_take_part() {
    let cluster = Cluster::start(5, 1);
    let [one, two, _, four, five] = cluster.nodes.ids()[..] else { panic!("five nodes") };
    assert_eq!(cluster.client().put(b"k", b"old"), Outcome::Ok(()));
    [one, two, four, five].into_iter().for_each(|id| _ = cluster.nodes.kill(id));
    for link in [Link::between(four, five), Link::between(five, four)] {
        cluster.proxy.set(link, LinkFaults::CUT);
    }
    cluster.launch(&[four, five]);
    assert_eq!(cluster.client().put(b"k", b"new"), Outcome::Ok(()));
}
