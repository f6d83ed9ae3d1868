//! The program `kv` against a real node: its output and exit codes.

mod addresses;
mod advice;
mod backups;
mod backups_2;
mod console;
mod distance;
mod encryption;
mod founding;
mod health;
mod levels;
mod lives;
mod mistakes;
mod reserved;
mod small_disk;
mod space;
mod values;

use std::io::{BufRead, BufReader, Write};
use std::net::UdpSocket;
use std::path::Path;
use std::process::{Command, Output, Stdio};
use std::time::{Duration, Instant};

use quorate_client::client::{Client, Cluster, Done, Outcome, Request};
use quorate_core::protocol::{DiskId, GroupId, Member, Members, NodeId, Roster};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::descriptors::closed_pipe;
use crate::fixture::{Process, edit};

/// Creates a cluster file for `nodes` nodes in a temporary directory.
fn cluster(nodes: u16) -> TempDir {
    cluster_of_groups(nodes, 1)
}

fn cluster_of_groups(nodes: u16, groups: u16) -> TempDir {
    let dir = tempfile::tempdir().expect("a directory");
    crate::fixture::init(dir.path(), nodes, groups.into());
    dir
}

/// As [`cluster`]. `timing`: as in the cluster file.
fn cluster_with_timing(nodes: u16, timing: Value) -> TempDir {
    let dir = cluster(nodes);
    edit(dir.path(), |file| file["timing"] = timing);
    dir
}

/// Formats and starts node 1.
fn node(dir: &Path) -> Process {
    start(dir, "1")
}

/// Formats and starts a node.
fn start(dir: &Path, id: &str) -> Process {
    format_and_start(dir, "cluster.json", id)
}

/// As [`start`], with another cluster file.
fn format_and_start(dir: &Path, file: &str, id: &str) -> Process {
    let mut format = Command::new(env!("CARGO_BIN_EXE_quorate-node"));
    format.args(["format", "--id", id, "--cluster"]).arg(dir.join(file));
    let format = format.arg("--data").arg(dir.join("data").join(id)).output();
    assert!(format.expect("it runs").status.success());
    launch(dir, file, id, &[])
}

/// Starts a node.
fn launch(dir: &Path, file: &str, id: &str, flags: &[&str]) -> Process {
    launch_by(Command::new(env!("CARGO_BIN_EXE_quorate-node")), dir, (file, id), flags)
}

/// As [`launch`], with a command that ends with the program of the node.
fn launch_by(
    mut command: Command,
    dir: &Path,
    (file, id): (&str, &str),
    flags: &[&str],
) -> Process {
    command.args(["--id", id, "--cluster"]).arg(dir.join(file)).arg("--data");
    command.arg(dir.join("data").join(id)).args(flags);
    Process::start(&mut command)
}

fn kv(dir: &Path, words: &[&str]) -> Command {
    kv_of(&dir.join("cluster.json"), words)
}

/// As [`kv`], with any cluster file.
fn kv_of(file: &Path, words: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_kv"));
    command.arg("--cluster").arg(file).args(words).stdin(Stdio::null());
    command
}

/// Runs a command; returns its exit code, standard output and standard error.
fn ran(mut command: Command) -> (Option<i32>, String, String) {
    let Output { status, stdout, stderr } = command.output().expect("it runs");
    let text = |bytes| String::from_utf8(bytes).expect("it prints text");
    (status.code(), text(stdout), text(stderr))
}

/// As [`ran`], with these bytes on standard input.
fn fed(mut command: Command, input: &[u8]) -> (Option<i32>, String, String) {
    let (reader, mut writer) = std::io::pipe().expect("a pipe");
    command.stdin(reader);
    std::thread::scope(|scope| {
        // The command may end before it has read everything.
        scope.spawn(move || writer.write_all(input));
        ran(command)
    })
}

/// Starts the only node of a cluster, and waits until it serves.
fn serving(dir: &Path) -> Process {
    let node = node(dir);
    assert_eq!(ran(kv(dir, &["health", "--timeout-ms", "60000"])).0, Some(0));
    node
}

fn names(value: &Value) -> Vec<&str> {
    value.as_object().expect("an object").keys().map(String::as_str).collect()
}

#[test]
fn status_has_the_documented_fields() {
    let dir = cluster(1);
    let _node = node(dir.path());
    let (_, text, _) = ran(kv(dir.path(), &["status", "1", "--json"]));
    assert!(text.contains(r#""clients":1,"#), "the search for the node, not this request: {text}");
    assert_eq!(ran(kv(dir.path(), &["put", "k", "v"])), (Some(0), "ok\n".into(), String::new()));
    let (code, text, _) = ran(kv(dir.path(), &["status", "--json"]));
    assert_eq!(code, Some(0));
    let status: Value = serde_json::from_str(&text).expect("one object");
    let expected = "boot bytes_in bytes_out client_urls clients cluster_id disk disks drops encryption groups \
                    groups_left_out level_max log log_lines_dropped node packets_in packets_out \
                    packets_unsent rejected_by sync uptime_ms waits_for wire_format";
    assert_eq!(names(&status).join(" "), expected);
    let expected = "accepted accepted_ballot applied ballot connected decided digest first full \
                    group keys leader level phase promised revision sessions snapshot snapshot_bytes \
                    suspects votes";
    assert_eq!(names(&status["groups"][0]).join(" "), expected);
    assert_eq!(names(&status["log"]), ["bytes", "segments"]);
    assert_eq!(names(&status["sync"]), ["count", "max_us", "p50_us", "p99_us"]);
    assert!(names(&status["drops"]).contains(&"kernel"));

    assert_eq!(status["groups"][0]["keys"], 1);
    // If the first reply takes long, the client opens another session.
    assert!(status["groups"][0]["sessions"].as_u64() >= Some(1));
    // The session and the put were synced, separately or together.
    let number = |name: &str| status["sync"][name].as_u64().expect("a number");
    assert!(number("count") >= 1);
    assert!(number("p50_us") <= number("p99_us") && number("p99_us") <= number("max_us"));
    assert!(status["log"]["bytes"].as_u64() > Some(0) && status["log"]["segments"] == 1);
    assert!(
        status["packets_in"].as_u64() >= Some(4),
        "two clients, and each request is first challenged"
    );
    for direction in ["in", "out"] {
        let total = |what: &str| status[format!("{what}_{direction}")].as_u64().expect("a number");
        // Each has at least a header and a tag, and at most the size of a datagram.
        let bytes = total("packets") * 50..=total("packets") * 1_200;
        assert!(bytes.contains(&total("bytes")), "{direction}");
    }
    assert!(status["clients"].as_u64() >= Some(1));
}

#[test]
#[ignore = "slow"]
fn node_without_reply_is_reported_with_exit_code_2() {
    let dir = cluster(2);
    let _node = node(dir.path());
    let (code, text, _) = ran(kv(dir.path(), &["status"]));
    assert_eq!(code, Some(2));
    let lines: Vec<&str> = text.lines().collect();
    assert!(lines[1].starts_with("n1    ") && lines[2] == "n2    no reply in time", "{text}");
    let (code, text, _) = ran(kv(dir.path(), &["status", "2", "--json", "--timeout-ms", "200"]));
    assert_eq!(code, Some(2));
    assert_eq!(text, "{\"node\":2,\"outcome\":\"indeterminate\",\"why\":\"no reply in time\"}\n");
    let (code, _, error) = ran(kv(dir.path(), &["get", "k", "--timeout-ms", "200"]));
    assert_eq!(code, Some(2));
    assert!(error.contains("`kv health`") && error.contains("--timeout-ms"), "{error}");
    assert_eq!(ran(kv(dir.path(), &["status", "n1"])).0, Some(0));
    let (code, text, error) = ran(kv(dir.path(), &["status", "9"]));
    assert_eq!((code, text.as_str()), (Some(254), ""));
    assert!(error.contains("no node has the id 9; the ids are 1, 2"), "{error}");
}

#[test]
fn exit_code_is_that_of_the_command_even_if_the_output_is_closed() {
    let dir = cluster(1);
    let node = node(dir.path());
    let code = |words: &[&str], output: fn() -> Stdio| {
        let mut command = kv(dir.path(), words);
        command.stdout(output()).stderr(output()).status().expect("it runs").code()
    };
    let closed: fn() -> Stdio = || Stdio::from(closed_pipe());
    let full: fn() -> Stdio =
        || Stdio::from(std::fs::File::options().write(true).open("/dev/full").expect("Linux"));
    for output in [closed, full] {
        assert_eq!(code(&["put", "k", "a"], output), Some(0));
        for flags in [&["--json"][..], &[]] {
            assert_eq!(code(&[flags, &["cas", "k", "b", "c"]].concat(), output), Some(1));
            assert_eq!(code(&[flags, &["get", "missing"]].concat(), output), Some(1));
        }
    }
    assert_eq!(code(&["get", "k"], closed), Some(0));
    assert_eq!(code(&["get", "k"], full), Some(254), "the value was not printed");
    assert_eq!(code(&["member", "list"], full), Some(254), "the list was not printed");
    assert_eq!(code(&["member", "promote", "1"], full), Some(0));
    drop(node);
    let silent = [(&["put", "k", "v"][..], 1), (&["route", "k"], 2), (&["status", "1"], 2)];
    for (words, expected) in silent {
        let words = [&["--json", "--timeout-ms", "100"], words].concat();
        assert_eq!(code(&words, closed), Some(expected), "{words:?}");
    }
}

/// Returns the first line that a command logs while it waits, and ends it.
fn waiting(mut command: Command) -> String {
    let mut child = Process::of(command.stderr(Stdio::piped()).spawn().expect("it runs"));
    let log = BufReader::new(child.child.stderr.take().expect("it is piped"));
    log.lines().next().expect("it logs").expect("text")
}

#[test]
#[ignore = "slow"]
fn members_can_be_managed_while_one_does_not_reply() {
    const GROUPS: u16 = 64;
    let dir = cluster_of_groups(3, GROUPS);
    let [_one, _two, three] = ["1", "2", "3"].map(|id| start(dir.path(), id));
    assert_eq!(ran(kv(dir.path(), &["put", "k", "v"])).0, Some(0));
    drop(three);

    let line = waiting(kv(dir.path(), &["member", "promote", "3"]));
    let expected = "waiting for n3; start it: quorate-node --id 3 --cluster ";
    assert!(line.starts_with(expected), "its disk is intact: {line}");
    let replace = ["member", "replace", "3", "--address", "127.0.0.1:9"];
    let line = waiting(kv(dir.path(), &replace));
    let expected = "with an empty directory: quorate-node --id 3 --listen 127.0.0.1:9 --cluster ";
    assert!(line.contains(expected), "{line}");

    let started = Instant::now();
    let (code, text, error) = ran(kv(dir.path(), &["member", "list", "--json"]));
    assert_eq!((code, text.lines().count()), (Some(0), GROUPS.into()), "{error}");
    // Half a second for each group would be twice as long.
    assert!(started.elapsed() < Duration::from_millis(250) * GROUPS.into());
}

#[test]
fn addition_names_a_wrong_id_while_it_waits() {
    let dir = cluster(1);
    let _one = node(dir.path());
    let address = free_address();
    let _five = launch(dir.path(), "cluster.json", "5", &["--listen", &address]);
    let mut add = kv(dir.path(), &["--timeout-ms", "60000", "member", "add", &address]);
    let mut add = Process::of(add.stderr(Stdio::piped()).spawn().expect("it runs"));
    let mut log = BufReader::new(add.child.stderr.take().expect("it is piped")).lines();
    assert!(log.any(|line| line.expect("text").contains("a node with another --id runs")));
}

#[test]
fn addresses_at_which_no_two_nodes_can_join_are_refused() {
    let dir = cluster(1);
    let _node = node(dir.path());
    for (addresses, why) in [
        (["127.0.0.1:9", "127.0.0.1:9"], "127.0.0.1:9 is given twice"),
        (["127.0.0.1:9", "[fe80::1%1]:9"], "does not depend on an interface"),
    ] {
        let (code, _, error) = ran(kv(dir.path(), &[&["member", "add"], &addresses[..]].concat()));
        assert!(code == Some(1) && error.contains(why), "{error}");
    }
}

#[test]
#[ignore = "slow"]
fn node_that_never_replies_is_refused() {
    let dir = cluster(3);
    let [_one, _two, three] = ["1", "2", "3"].map(|id| start(dir.path(), id));
    assert_eq!(ran(kv(dir.path(), &["member", "list", "--wait"])).0, Some(0));
    drop(three);
    for (line, node) in [
        ("member add 127.0.0.1:9 --start-timeout-s 1", "n4"),
        ("member replace 3 --address 127.0.0.1:9 --start-timeout-s 1", "n3"),
        ("member promote 3", "n3"),
    ] {
        let (code, _, error) = ran(kv(dir.path(), &line.split(' ').collect::<Vec<_>>()));
        let why = format!("kv: refused: no reply from {node}; start it");
        assert!(code == Some(1) && error.contains(&why), "{line}: {error}");
    }
    let (_, text, _) = ran(kv(dir.path(), &["member", "list"]));
    assert!(text.starts_with("roster 0: 3 voters"), "{text}");
}

/// Returns an address that no socket has.
fn free_address() -> String {
    quorate_client::loopback::free_addresses(1).expect("an address")[0].to_string()
}

/// Returns the cluster file, and the addresses in it.
fn cluster_file(dir: &Path) -> (Value, Vec<String>) {
    let file = std::fs::read(dir.join("cluster.json")).expect("it is there");
    let file: Value = serde_json::from_slice(&file).expect("JSON");
    let nodes = file["nodes"].as_array().expect("a list").iter();
    let addresses = nodes.map(|node| node["address"].as_str().expect("text").to_owned());
    let addresses = addresses.collect();
    (file, addresses)
}

#[test]
fn removal_is_refused_before_the_leader_notices_a_silent_voter() {
    let dir = cluster_with_timing(3, json!({"election_ticks": 100, "retransmit_ms": 200}));
    let [_one, _two, three] = ["1", "2", "3"].map(|id| start(dir.path(), id));
    for words in [&["member", "list", "--wait"][..], &["leader", "move", "1"], &["put", "k", "v"]] {
        assert_eq!(ran(kv(dir.path(), &[words, &["--timeout-ms", "60000"]].concat())).0, Some(0));
    }
    drop(three);
    let (code, _, error) = ran(kv(dir.path(), &["member", "remove", "2"]));
    assert!(code == Some(1) && error.contains("but n3 does not reply"), "{error}");
}

/// The nodes have one address for all groups of a member, which are changed one after another.
#[test]
#[ignore = "slow"]
fn founder_moves_twice_and_returns_to_its_first_address() {
    let dir = cluster_of_groups(3, 2);
    let [_one, two, _three] = ["1", "2", "3"].map(|id| start(dir.path(), id));
    let run = |words: &[&str]| {
        // A command that waits forever must not block the tests.
        let mut command = Command::new("timeout");
        command.args(["60", env!("CARGO_BIN_EXE_kv"), "--cluster"]);
        command.arg(dir.path().join("cluster.json")).args(words);
        ran(command)
    };
    let done = |words: &[&str]| {
        let (code, text, error) = run(words);
        assert_eq!(code, Some(0), "{words:?}: {text}{error}");
    };
    let start_again = |node: Process, flags: &[&str]| {
        drop(node);
        std::fs::remove_dir_all(dir.path().join("data/2")).expect("it is ours");
        launch(dir.path(), "cluster.json", "2", flags)
    };
    let first = cluster_file(dir.path()).1.remove(1);
    let moved = [free_address(), free_address()];
    done(&["leader", "move", "2"]);
    let (code, _, error) = run(&["member", "replace", "2", "--address", &moved[0]]);
    let why = format!("n2 still runs at {first}; stop it first");
    assert!(code == Some(1) && error.contains(&why), "{error}");
    let mut node = two;
    for address in &moved {
        node = start_again(node, &["--listen", address]);
        done(&["member", "replace", "2", "--address", address]);
        done(&["leader", "move", "2"]);
    }
    done(&["member", "remove", "2"]);
    let _node = start_again(node, &[]);
    done(&["member", "add", &first]);
}

#[test]
fn member_that_does_not_reach_the_others_is_not_ready() {
    let dir = cluster(3);
    let [_one, _two, three] = ["1", "2", "3"].map(|id| start(dir.path(), id));
    assert_eq!(ran(kv(dir.path(), &["put", "k", "v"])).0, Some(0));
    drop(three);
    // It has moved, and its cluster file has wrong addresses of the others. Only `kv` reaches it.
    let (mut file, _) = cluster_file(dir.path());
    let wrong = [free_address(), free_address(), free_address()];
    let _silent =
        [&wrong[0], &wrong[1]].map(|address| UdpSocket::bind(address).expect("it is free"));
    file["nodes"][2]["address"] = wrong[2].as_str().into();
    std::fs::write(dir.path().join("kv.json"), file.to_string()).expect("it is ours");
    for (at, address) in wrong.into_iter().enumerate() {
        file["nodes"][at]["address"] = address.into();
    }
    std::fs::write(dir.path().join("wrong.json"), file.to_string()).expect("it is ours");
    let _three = launch(dir.path(), "wrong.json", "3", &[]);
    let line = waiting(kv_of(&dir.path().join("kv.json"), &["member", "list", "--wait"]));
    assert!(line.starts_with("waiting for n3: does not reach a majority"), "{line}");
    let (_, text, _) = ran(kv_of(&dir.path().join("kv.json"), &["member", "list"]));
    assert!(text.contains("2 up") && text.contains("does not reach a majority"), "{text}");
}

#[test]
fn node_that_joins_may_be_formatted_like_a_founder() {
    let dir = cluster(1);
    let _one = node(dir.path());
    assert_eq!(ran(kv(dir.path(), &["put", "k", "v"])).0, Some(0));
    let (mut file, _) = cluster_file(dir.path());
    let address = free_address();
    file["joined"] = json!([{"id": 2, "address": address}]);
    std::fs::write(dir.path().join("joined.json"), file.to_string()).expect("it is ours");
    let _two = format_and_start(dir.path(), "joined.json", "2");
    let (code, _, error) = ran(kv(dir.path(), &["member", "add", &address]));
    assert_eq!(code, Some(0), "{error}");
}

/// Starts four nodes with four groups, each on three of them. Node 4 is not a member of group 0.
fn nodes_with_different_groups() -> (TempDir, [Process; 4]) {
    let dir = cluster_of_groups(4, 4);
    let nodes = ["1", "2", "3", "4"].map(|id| start(dir.path(), id));
    assert_eq!(ran(kv(dir.path(), &["member", "list", "--wait"])).0, Some(0));
    (dir, nodes)
}

#[test]
#[ignore = "slow"]
fn moved_node_is_found_although_it_is_not_in_the_first_group() {
    let (dir, [_one, _two, _three, four]) = nodes_with_different_groups();
    let address = free_address();
    drop(four);
    let _four = launch(dir.path(), "cluster.json", "4", &["--listen", &address]);
    for words in [
        &["member", "replace", "4", "--address", &address][..],
        &["status"],
        &["leader", "move", "4"],
        &["member", "promote", "4"],
    ] {
        let (code, text, error) = ran(kv(dir.path(), words));
        assert_eq!(code, Some(0), "{words:?}: {text}{error}");
    }
}

#[test]
#[ignore = "slow"]
fn lost_majority_of_one_group_does_not_prevent_the_repair_of_others() {
    let (dir, [one, two, _three, _four]) = nodes_with_different_groups();
    // Node 3 still reports that it leads group 0 when the command starts, unless the machine is slow.
    // Group 1 loses its leader.
    for (node, group) in [("3", "0"), ("2", "1")] {
        let lead = ["leader", "move", node, "--group", group, "--timeout-ms", "60000"];
        assert_eq!(ran(kv(dir.path(), &lead)).0, Some(0));
    }
    drop((one, two));
    std::fs::remove_dir_all(dir.path().join("data/1")).expect("it is ours");
    let _one = launch(dir.path(), "cluster.json", "1", &[]);
    let replace = ["member", "replace", "1", "--timeout-ms", "8000"];
    let (code, _, error) = ran(kv(dir.path(), &replace));
    // Nodes 3 and 4 are the majority of group 2.
    let why =
        "group 0: no node leads; see: kv member list; a part of this command has taken effect";
    assert!(code == Some(2) && error.contains(why), "{error}");
    let (code, text, _) = ran(kv(dir.path(), &["member", "list", "--timeout-ms", "1000"]));
    let title = |group| text.lines().find(|line| line.starts_with(group)).expect("a group");
    assert!(code == Some(0) && title("group 0").contains("; no node leads"), "{text}");
    assert!(!title("group 2").contains("; no node leads"), "{text}");
    assert!(text.contains("lost for good, see `quorate-node salvage"), "{text}");
}

#[test]
#[ignore = "slow"]
fn move_that_reached_only_some_groups_must_be_repeated_with_its_address() {
    let (dir, [one, two, _three, _four]) = nodes_with_different_groups();
    let address = free_address();
    drop((one, two));
    std::fs::remove_dir_all(dir.path().join("data/1")).expect("it is ours");
    let _one = launch(dir.path(), "cluster.json", "1", &["--listen", &address]);
    let replace = |timeout_ms, flags: &[&str]| {
        let words = [&["member", "replace", "1", "--timeout-ms", timeout_ms], flags].concat();
        ran(kv(dir.path(), &words))
    };
    assert_eq!(replace("8000", &["--address", &address]).0, Some(2));
    let _two = launch(dir.path(), "cluster.json", "2", &[]);
    let (code, _, error) = replace("60000", &[]);
    assert!(code == Some(1) && error.contains("n1 has moved in only some groups"), "{error}");
    assert_eq!(replace("60000", &["--address", &address]).0, Some(0));
}

/// Removes node 2 from group 0, as `kv member remove` does before it is interrupted. Node 1 remains.
fn remove_from_first_group(dir: &Path) {
    assert_eq!(ran(kv(dir, &["leader", "move", "1"])).0, Some(0));
    let (_, text, _) = ran(kv(dir, &["member", "list", "--json"]));
    let first: Value = serde_json::from_str(text.lines().next().expect("a group")).expect("JSON");
    let disk = first["members"][0]["disk"].as_str().expect("text");
    let disk = DiskId(u32::from_str_radix(disk, 16).expect("digits"));
    let one = Member { node: NodeId(1), disk, votes: true, address: None };
    let number = 1 + first["roster"].as_u64().expect("a number") as u32;
    let next = Roster { number, members: Members::of(vec![one]).expect("a voter") }.encode();
    let (cluster, secret) = Cluster::load(&dir.join("cluster.json")).expect("it is valid");
    let client = Client::connect(&cluster, secret.as_ref(), Duration::from_secs(10));
    let change = Request::Members { node: NodeId(1), group: GroupId(0), change: &next };
    let outcome = client.expect("a socket").run(change);
    let Outcome::Ok(Done::Status(view)) = outcome else { panic!("{outcome:?}") };
    assert!(view.contains(r#""refused":null"#), "{view}");
}

/// Whether the removal overtakes the addition depends on timing; it does in most runs.
#[test]
#[ignore = "slow"]
fn addition_and_removal_of_one_node_do_not_both_succeed_in_different_groups() {
    let dir = cluster_of_groups(1, 32);
    let _one = node(dir.path());
    let address = free_address();
    let _two = launch(dir.path(), "cluster.json", "2", &["--listen", &address]);
    let member =
        |words: &[&str]| kv(dir.path(), &[&["--timeout-ms", "60000", "member"], words].concat());
    let mut add = Process::of(member(&["add", &address]).spawn().expect("it runs"));
    let list = || ran(member(&["list"])).1;
    let mut is_adding = || add.child.try_wait().expect("it is our child").is_none();
    while is_adding() && list().matches("2 voters").count() < 2 {}
    let is_removed = ran(member(&["remove", "2"])).0 == Some(0);
    let is_added = add.child.wait().expect("it is our child").success();
    assert!(!(is_added && is_removed && list().contains("n2")), "{}", list());
}

#[test]
fn id_is_not_given_twice_after_an_interrupted_removal() {
    let dir = cluster_of_groups(1, 2);
    let _one = node(dir.path());
    let first = free_address();
    let second = free_address();
    let _two = launch(dir.path(), "cluster.json", "2", &["--listen", &first]);
    let (_, text, error) = ran(kv(dir.path(), &["member", "add", &first, "--json"]));
    assert_eq!(text, "{\"nodes\":[2],\"outcome\":\"ok\",\"roster\":2}\n", "{error}");
    let (_, text, _) = ran(kv(dir.path(), &["member", "list"]));
    assert!(!text.contains("does not reach a majority"), "it was added: {text}");
    remove_from_first_group(dir.path());
    let line = waiting(kv(dir.path(), &["member", "add", &second]));
    assert!(line.starts_with("waiting for n3; "), "group 1 still has n2: {line}");
    let (code, _, error) = ran(kv(dir.path(), &["leader", "move", "2", "--group", "1"]));
    assert_eq!(code, Some(0), "{error}");
}

#[test]
#[ignore = "slow"]
fn leader_can_be_moved_to_a_node_that_restarts() {
    let dir = cluster(2);
    let [_one, two] = ["1", "2"].map(|id| start(dir.path(), id));
    assert_eq!(ran(kv(dir.path(), &["put", "k", "v"])).0, Some(0));
    drop(two);
    let (code, _, error) = ran(kv(dir.path(), &["leader", "drain", "1", "--timeout-ms", "500"]));
    let why = "kv: no other node leads 1 group, such as group 0; see kv status\n";
    assert_eq!((code, error.as_str()), (Some(1), why));
    let mut mover = kv(dir.path(), &["leader", "move", "2", "--timeout-ms", "60000"]);
    let mut mover = Process::of(mover.stdout(Stdio::null()).spawn().expect("it runs"));
    // For longer than a running node takes to reply.
    assert_eq!(ran(kv(dir.path(), &["status", "2", "--timeout-ms", "1500"])).0, Some(2));
    let _two = launch(dir.path(), "cluster.json", "2", &[]);
    assert!(mover.child.wait().expect("it ends").success());
}

#[test]
#[ignore = "slow"]
fn older_copy_of_an_only_member_does_not_serve_once_others_have_joined() {
    // Enough time for the other nodes, even on a busy machine.
    let dir = cluster_with_timing(1, json!({"election_ticks": 40, "retransmit_ms": 50}));
    let (data, copy) = (dir.path().join("data/1"), dir.path().join("copy"));
    let one = node(dir.path());
    assert_eq!(ran(kv(dir.path(), &["put", "k", "old"])).0, Some(0));
    drop(one);
    std::fs::create_dir(&copy).expect("a new directory");
    for file in std::fs::read_dir(&data).expect("it is there") {
        let file = file.expect("it can be listed");
        std::fs::copy(file.path(), copy.join(file.file_name())).expect("a copy");
    }
    let one = launch(dir.path(), "cluster.json", "1", &[]);
    let two = free_address();
    let three = free_address();
    let joined = [("2", &two), ("3", &three)];
    let _joined = joined.map(|(id, at)| launch(dir.path(), "cluster.json", id, &["--listen", at]));
    let (code, _, error) = ran(kv(dir.path(), &["member", "add", &two, &three]));
    assert_eq!(code, Some(0), "{error}");
    assert_eq!(ran(kv(dir.path(), &["put", "k", "new"])).0, Some(0));
    // The new members record the version of the first one within a moment.
    let identity = |id: &str| {
        let file = dir.path().join("data").join(id).join("identity");
        std::fs::read_to_string(file).expect("it is there")
    };
    let until = Instant::now() + Duration::from_secs(30);
    let is_recorded = || {
        let own = identity("1");
        let version = own.lines().find_map(|line| line.strip_prefix("version ")).expect("a field");
        ["2", "3"].iter().all(|id| identity(id).contains(&format!(":{version}")))
    };
    while !is_recorded() {
        assert!(Instant::now() < until, "{}", identity("2"));
        std::thread::sleep(Duration::from_millis(20));
    }
    drop(one);
    std::fs::remove_dir_all(&data).expect("it is ours");
    std::fs::rename(&copy, &data).expect("it is ours");
    let _copy = launch(dir.path(), "cluster.json", "1", &[]);
    let (_, value, _) = ran(kv(dir.path(), &["--timeout-ms", "4000", "get", "k"]));
    assert_ne!(value, "old\n");
}

#[test]
fn replacement_ends_after_the_timeout_if_no_node_replies() {
    const GROUPS: u16 = 128;
    let (dir, started) = (cluster_of_groups(3, GROUPS), Instant::now());
    let (code, _, error) = ran(kv(dir.path(), &["member", "replace", "3", "--timeout-ms", "100"]));
    assert!(code == Some(2) && error.contains("no node replies"), "{error}");
    // Half a second for each group would be twice as long.
    assert!(started.elapsed() < Duration::from_millis(250) * GROUPS.into());
}

#[test]
#[ignore = "slow"]
fn long_wait_for_a_voter_continues_during_an_election() {
    let dir = cluster(3);
    let [_one, two, three] = ["1", "2", "3"].map(|id| start(dir.path(), id));
    assert_eq!(ran(kv(dir.path(), &["put", "k", "v", "--timeout-ms", "60000"])).0, Some(0));
    drop(three);
    let stays_down = |id, time_ms| {
        assert_eq!(ran(kv(dir.path(), &["status", id, "--timeout-ms", time_ms])).0, Some(2));
    };
    let timeout_ms = "12000";
    let mut list = kv(dir.path(), &["member", "list", "--wait", "--timeout-ms", timeout_ms]);
    let mut list = Process::of(list.stdout(Stdio::null()).spawn().expect("it runs"));
    stays_down("3", timeout_ms);
    drop(two);
    stays_down("2", "1000");
    let _restarted = ["2", "3"].map(|id| launch(dir.path(), "cluster.json", id, &[]));
    assert_eq!(list.child.wait().expect("it ends").code(), Some(0));
}

#[test]
#[ignore = "slow"]
fn removed_node_with_old_addresses_does_not_hide_the_members() {
    let dir = cluster(1);
    let done = |words: &[&str]| {
        let (code, _, error) = ran(kv(dir.path(), &[words, &["--timeout-ms", "30000"]].concat()));
        assert_eq!(code, Some(0), "{words:?}: {error}");
    };
    let one = node(dir.path());
    let first = free_address();
    let second = free_address();
    let two = launch(dir.path(), "cluster.json", "2", &["--listen", &first]);
    done(&["member", "add", &first]);
    done(&["member", "remove", "1"]);
    drop((one, two));
    // Node 1 knows only the first address of node 2, and clients try node 1 first.
    let _one = launch(dir.path(), "cluster.json", "1", &[]);
    let (mut file, _) = cluster_file(dir.path());
    file["joined"] = json!([{"id": 2, "address": second}]);
    std::fs::write(dir.path().join("cluster.json"), file.to_string()).expect("it is ours");
    let _two = launch(dir.path(), "cluster.json", "2", &[]);
    done(&["put", "k", "v"]);
}
