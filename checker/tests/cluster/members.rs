//! Members are replaced, added and removed with `kv member`, while a client writes.

use std::fs;
use std::io::{self, BufRead, BufReader};
use std::net::SocketAddr;
use std::process::{Child, ChildStderr};
use std::thread;
use std::time::{Duration, Instant};

use quorate_client::client::{Cause, Done, Outcome, Request};
use quorate_client::wire::{GroupId, NodeId};
use quorate_core::protocol::{DiskId, Member, Members, Roster};
use serde_json::Value;

use crate::harness::shared::{Output, Run, Text};
use crate::harness::{Cluster, TIMEOUT, eventually, repeat_during, size};

/// Runs `kv member` to its end.
fn member(cluster: &Cluster, arguments: &[&str]) -> Output {
    Output::of(start_member(cluster, arguments))
}

fn start_member(cluster: &Cluster, arguments: &[&str]) -> Child {
    cluster.kv_command(&["--timeout-ms", "30000", "member"]).args(arguments).start()
}

/// As [`member`], which must succeed. Returns what it has logged, and then what it has printed.
fn change(cluster: &Cluster, arguments: &[&str]) -> String {
    let output = member(cluster, arguments).expect(0, &[]);
    output.err + &output.out
}

/// An address for a node that joins.
fn address(cluster: &Cluster, number: u16) -> SocketAddr {
    let mut first = cluster.config.nodes[0].address;
    first.set_port(first.port() + 100 + number);
    first
}

/// Starts a node at a new address. If it is not a member yet, it joins.
fn start_at(cluster: &Cluster, id: NodeId, address: SocketAddr) {
    let mut command = cluster.command(id);
    command.arg("--listen").arg(address.to_string());
    fs::create_dir_all(cluster.dir.path().join(id.0.to_string())).expect("it is ours");
    cluster.start_as(id, command);
}

/// Runs `changes` while a client writes one value after another, of which none may fail. Prints the time
/// of the longest write.
fn while_writing(cluster: &Cluster, changes: impl FnOnce()) {
    let mut client = cluster.client();
    let mut count = 0_u64;
    let mut longest = Duration::ZERO;
    let write = || {
        count += 1;
        let started = Instant::now();
        assert_eq!(client.put(b"count", &count.to_le_bytes()), Outcome::Ok(()), "write {count}");
        longest = longest.max(started.elapsed());
    };
    repeat_during([write], changes);
    println!("{count} writes, the longest took {longest:.0?}");
    assert_eq!(client.get(b"count"), Outcome::Ok(count.to_le_bytes().as_slice().into()));
}

/// Starts nodes 4 and up, and adds them.
fn grow(cluster: &Cluster, count: u16) {
    let ids = 4..4 + count;
    ids.clone().for_each(|id| start_at(cluster, NodeId(id), address(cluster, id)));
    let added = ids.map(|id| address(cluster, id).to_string());
    let arguments: Vec<String> = [String::from("add")].into_iter().chain(added).collect();
    change(cluster, &arguments.iter().map(String::as_str).collect::<Vec<_>>());
}

#[test]
#[ignore = "slow"]
fn replaced_disk_votes_and_the_old_one_does_not() {
    let cluster = Cluster::start(3, 2);
    let [one, _, three] = cluster.nodes.ids()[..] else { panic!("three nodes") };
    let megabytes = size(10, 1_000);
    let pair = |at| (format!("fill-{at}").into_bytes(), vec![7; 50_000]);
    cluster.put_all(32, (0..megabytes * 20).map(pair));
    let (data, lost) = (cluster.file(three, "data"), cluster.file(three, "lost"));
    while_writing(&cluster, || {
        cluster.nodes.kill(three);
        fs::rename(&data, &lost).expect("it is ours");
        let replace = start_member(&cluster, &["replace", "3"]);
        thread::sleep(Duration::from_millis(200));
        let started = Instant::now();
        cluster.start_as(three, cluster.command(three));
        let replaced = Output::of(replace);
        println!("{megabytes} MB: node 3 votes after {:.1?}", started.elapsed());
        replaced.expect(0, &["n3 has all entries and votes again"]);
    });
    // It votes also after a restart. Until it has read its data, writes wait.
    while_writing(&cluster, || {
        cluster.nodes.kill(three);
        cluster.launch(&[three]);
        cluster.nodes.kill(one);
        assert_eq!(cluster.client().put(b"k", b"v"), Outcome::Ok(()));
    });
    // Node 3 would be needed for a majority.
    cluster.nodes.kill(three);
    fs::remove_dir_all(&data).expect("it is ours");
    fs::rename(&lost, &data).expect("it is ours");
    cluster.launch(&[three]);
    let put = cluster.client_within(Duration::from_secs(3)).put(b"k", b"w");
    assert_ne!(put, Outcome::Ok(()), "with the votes of node 2 and a replaced disk");
}

#[test]
#[ignore = "slow"]
fn all_members_are_replaced_while_clients_write() {
    for _ in 0..size(1, 20) {
        let cluster = Cluster::start(3, 1);
        while_writing(&cluster, || {
            grow(&cluster, 3);
            change(&cluster, &["remove", "1", "2", "3"]);
            // A client that knows only the founders finds the others.
            assert_eq!(cluster.client().put(b"k", b"v"), Outcome::Ok(()));
            for id in [1, 2, 3].map(NodeId) {
                assert!(cluster.stop(id).success());
            }
            // From now on, only the client that writes knows the current members.
            thread::sleep(Duration::from_millis(500));
        });
    }
}

#[test]
#[ignore = "slow"]
fn cluster_grows_to_five_and_shrinks_to_three_while_clients_write() {
    for _ in 0..size(1, 20) {
        let cluster = Cluster::start(3, 1);
        while_writing(&cluster, || {
            grow(&cluster, 2);
            // `kv` finds members that the cluster file does not name. The leader can be removed.
            cluster.kv(&["leader", "move", "4"]).expect(0, &[]);
            let listed = || cluster.kv(&["--json", "status"]).out.lines().count();
            assert_eq!(listed(), 5);
            change(&cluster, &["remove", "4", "5"]);
            cluster.wait_for_log(NodeId(4), "this node has no vote");
            assert!(cluster.stop(NodeId(4)).success() && cluster.stop(NodeId(5)).success());
            assert_eq!(listed(), 3);
        });
    }
}

#[test]
#[ignore = "slow"]
fn removed_nodes_log_the_remedy() {
    let cluster = Cluster::start(2, 1);
    let [one, two, three] = [1, 2, 3].map(NodeId);
    start_at(&cluster, three, address(&cluster, 3));
    change(&cluster, &["add", &address(&cluster, 3).to_string()]);
    cluster.nodes.kill(three);
    change(&cluster, &["remove", "2", "3"]);
    cluster.wait_for_log(two, "start it with an empty directory and run: kv member add");
    cluster.kv(&["leader", "move", "2"]).expect(1, &[]).err.has(&["n2 is not a member"]);
    // After a restart, node 1 no longer knows node 3.
    cluster.nodes.kill(one);
    cluster.nodes.kill(two);
    cluster.launch(&[one]);
    // Until it takes part, it would introduce itself to node 3.
    eventually("node 1 serves", || cluster.client().put(b"k", b"v") == Outcome::Ok(()));
    start_at(&cluster, three, address(&cluster, 3));
    cluster.wait_for_log(three, "this node is cut off or was removed");
}

#[test]
#[ignore = "slow"]
fn member_returns_after_all_others_were_replaced() {
    let cluster = Cluster::start(3, 1);
    let [one, two, three] = cluster.nodes.ids()[..] else { panic!("three nodes") };
    cluster.nodes.kill(three);
    grow(&cluster, 2);
    change(&cluster, &["remove", "1", "2"]);
    cluster.nodes.kill(one);
    cluster.nodes.kill(two);
    // Node 3 knows only these two.
    cluster.start_as(three, cluster.command(three));
    let write = |what| eventually(what, || cluster.client().put(b"k", b"v") == Outcome::Ok(()));
    write("node 3 finds the others");
    cluster.nodes.kill(NodeId(4));
    write("nodes 3 and 5 are a majority");
}

/// A founder, and a node that joined.
#[test]
#[ignore = "slow"]
fn members_move_with_their_disks_or_without() {
    let cluster = Cluster::start(3, 1);
    let four = NodeId(4);
    start_at(&cluster, four, address(&cluster, 0));
    change(&cluster, &["add", &address(&cluster, 0).to_string()]);
    for (number, id, keeps_disk) in [(1, four, true), (2, four, false), (3, NodeId(2), false)] {
        cluster.nodes.kill(id);
        if !keeps_disk {
            fs::remove_dir_all(cluster.file(id, "data")).expect("it is ours");
        }
        start_at(&cluster, id, address(&cluster, number));
        let moved = address(&cluster, number).to_string();
        let text = change(&cluster, &["replace", &id.0.to_string(), "--address", &moved]);
        text.has(&[&format!("{id} has all entries and votes again")]);
        change(&cluster, &["list", "--wait"]).has(&[&moved]);
    }
    // Nodes 2 and 4 are needed for a majority of four.
    cluster.nodes.kill(NodeId(1));
    assert_eq!(cluster.client().put(b"k", b"v"), Outcome::Ok(()));
}

#[test]
#[ignore = "slow"]
fn change_that_would_stop_the_cluster_is_refused() {
    let cluster = Cluster::start(3, 1);
    cluster.nodes.kill(NodeId(3));
    for (arguments, why) in [
        (["remove", "2"], "n1 and n3 would remain, but n3 does not reply"),
        (["remove", "9"], "n9 is not a member"),
        (["replace", "2"], "n2 runs on its listed disk"),
    ] {
        member(&cluster, &arguments).expect(1, &[why]).has_one_line();
    }
    let listed = change(&cluster, &["list"]);
    assert!(listed.starts_with("roster 0: 3 voters, 2 needed, 2 up\n"), "{listed}");
}

#[test]
#[ignore = "slow"]
fn only_replacements_are_possible_if_nodes_hold_different_groups() {
    let cluster = Cluster::start(4, 4);
    for arguments in [["add", "127.0.0.1:7001"], ["remove", "4"]] {
        member(&cluster, &arguments).expect(1, &["members can only be replaced"]);
    }
}

/// Starts `kv member`, and waits until it waits for a node.
fn start_waiting(cluster: &Cluster, arguments: &[&str]) -> (Child, BufReader<ChildStderr>) {
    let mut child = start_member(cluster, arguments);
    let (mut log, mut line) = (BufReader::new(child.stderr.take().expect("piped")), String::new());
    log.read_line(&mut line).expect("text");
    assert!(line.starts_with("waiting for n"), "{line}");
    (child, log)
}

#[test]
#[ignore = "slow"]
fn second_of_two_commands_for_the_same_node_is_refused() {
    let cluster = Cluster::start(3, 1);
    let refused = |(mut child, log): (Child, BufReader<ChildStderr>), why: &str| {
        io::read_to_string(log).expect("text").has(&[why]);
        assert_eq!(child.wait().expect("it is our child").code(), Some(1));
    };
    // Both select the next free id.
    let [first, second] = [1, 2].map(|number| address(&cluster, number));
    let add = |address: SocketAddr| start_waiting(&cluster, &["add", &address.to_string()]);
    let ((mut added, _log), late) = (add(first), add(second));
    start_at(&cluster, NodeId(4), first);
    assert!(added.wait().expect("it is our child").success());
    refused(late, &format!("another command has added n4 at {first}"));

    cluster.nodes.kill(NodeId(3));
    let replace = start_waiting(&cluster, &["replace", "3"]);
    change(&cluster, &["remove", "3"]);
    refused(replace, "another command has removed n3");
}

/// Sends a request about the members of a group to node 1.
fn request_members(cluster: &Cluster, group: u32, change: &[u8]) -> Outcome<Done> {
    let mut pipeline = cluster.pipeline(TIMEOUT);
    pipeline.submit(0, Request::Members { node: NodeId(1), group: GroupId(group), change });
    eventually("n1 replies", || pipeline.poll(TIMEOUT)).outcome
}

/// The founders that vote in a group, with their disks.
fn voters(cluster: &Cluster, group: u32) -> Vec<Member> {
    let Outcome::Ok(Done::Status(view)) = request_members(cluster, group, b"") else {
        panic!("the members")
    };
    let view: Value = serde_json::from_str(&view).expect("JSON");
    let voter = |member: &Value| {
        let node = NodeId(member["node"].as_u64().expect("a number") as u16);
        let disk = member["disk"].as_str().expect("a number");
        let disk = DiskId(u32::from_str_radix(disk, 16).expect("hexadecimal"));
        Member { node, disk, votes: true, address: None }
    };
    view["members"].as_array().expect("a list").iter().map(voter).collect()
}

/// Otherwise two removals at the same time could leave some groups with a single member.
#[test]
#[ignore = "slow"]
fn members_are_removed_only_if_no_other_removal_is_half_done() {
    let cluster = Cluster::start(3, 2);
    cluster.kv(&["leader", "move", "1"]).expect(0, &[]);
    let mut members = voters(&cluster, 0);
    members.retain(|member| member.node != NodeId(2));
    let members = Members::of(members).expect("sorted");
    let change_of_one = Roster { number: 1, members }.encode();
    eventually("one group has changed", || {
        assert!(matches!(request_members(&cluster, 0, &change_of_one), Outcome::Ok(_)));
        voters(&cluster, 0).len() == 2
    });
    member(&cluster, &["remove", "3"]).expect(1, &["or was interrupted"]);
    assert_eq!((voters(&cluster, 0).len(), voters(&cluster, 1).len()), (2, 3));
    change(&cluster, &["remove", "2"]);
    change(&cluster, &["remove", "3"]);
}

#[test]
#[ignore = "slow"]
fn rosters_with_members_that_no_node_can_reach_are_refused() {
    let cluster = Cluster::start(1, 1);
    let voter = voters(&cluster, 0)[0];
    for (node, address) in [(7, None), (7, Some("0.0.0.0:7001")), (0, Some("127.0.0.1:7001"))] {
        let address = address.map(|address| address.parse().expect("an address"));
        let learner = Member { node: NodeId(node), disk: DiskId(5), votes: false, address };
        let mut members = vec![voter, learner];
        members.sort();
        let members = Members::of(members).expect("sorted");
        let refused = request_members(&cluster, 0, &Roster { number: 1, members }.encode());
        assert_eq!(refused, Outcome::Indeterminate(Cause::UnexpectedReply), "{learner:?}");
    }
    assert_eq!(cluster.client().put(b"k", b"v"), Outcome::Ok(()));
}
