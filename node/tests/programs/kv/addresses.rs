//! Nodes and clients find each other after members have changed or moved.

use super::*;
use crate::descriptors::wait_until_free;

/// Runs a command of `kv` that must succeed, and returns its output.
pub(super) fn done(dir: &Path, words: &[&str]) -> String {
    let (code, text, error) = ran(kv(dir, &[&["--timeout-ms", "60000"], words].concat()));
    assert_eq!(code, Some(0), "{words:?}: {error}");
    text
}

/// Starts a node with an empty directory, and adds it. Returns it and its address.
pub(super) fn add(dir: &Path, id: &str) -> (Process, String) {
    let address = free_address();
    let node = launch(dir, "cluster.json", id, &["--listen", &address]);
    done(dir, &["member", "add", &address]);
    (node, address)
}

pub(super) fn client(dir: &Path, timeout_ms: u64) -> Client {
    let (cluster, secret) = Cluster::load(&dir.join("cluster.json")).expect("valid");
    Client::connect(&cluster, secret.as_ref(), Duration::from_millis(timeout_ms)).expect("a socket")
}

#[test]
#[ignore = "slow"]
fn majority_serves_although_one_member_has_missed_the_addition_of_the_other() {
    let temporary = cluster(3);
    let dir = temporary.path();
    let [one, two, three] = ["1", "2", "3"].map(|id| start(dir, id));
    done(dir, &["member", "list", "--wait"]);
    drop(three);
    let (four, address) = add(dir, "4");
    done(dir, &["member", "remove", "1"]);
    done(dir, &["put", "k", "v"]);
    drop((one, two, four));
    let _four = launch(dir, "cluster.json", "4", &["--listen", &address]);
    let _three = launch(dir, "cluster.json", "3", &[]);
    assert_eq!(done(dir, &["get", "k"]), "v\n");
}

#[test]
#[ignore = "slow"]
fn cluster_serves_at_the_addresses_in_its_file_if_those_in_the_roster_are_gone() {
    let temporary = cluster(1);
    let dir = temporary.path();
    let one = serving(dir);
    let added = ["2", "3"].map(|id| add(dir, id));
    done(dir, &["put", "k", "v"]);
    drop((one, added));
    edit(dir, |file| {
        file["joined"] = [2, 3].map(|id| json!({"id": id, "address": free_address()})).into();
    });
    let _moved = ["2", "3"].map(|id| launch(dir, "cluster.json", id, &[]));
    assert_eq!(done(dir, &["get", "k"]), "v\n");
    done(dir, &["member", "remove", "1"]);
    done(dir, &["member", "list", "--wait"]);
}

#[test]
fn node_with_addresses_of_the_past_replies_to_the_source_of_datagrams() {
    let temporary = cluster(2);
    let dir = temporary.path();
    let nodes = ["1", "2"].map(|id| start(dir, id));
    done(dir, &["put", "k", "v"]);
    drop(nodes);
    std::fs::copy(dir.join("cluster.json"), dir.join("past.json")).expect("it is ours");
    edit(dir, |file| file["nodes"][0]["address"] = free_address().into());
    let _nodes = [launch(dir, "cluster.json", "1", &[]), launch(dir, "past.json", "2", &[])];
    assert_eq!(done(dir, &["get", "k"]), "v\n");
}

#[test]
fn running_clients_follow_the_cluster_to_other_nodes() {
    let temporary = cluster(1);
    let dir = temporary.path();
    let one = serving(dir);
    let (mut busy, mut idle) = (client(dir, 60_000), client(dir, 60_000));
    assert_eq!([busy.put(b"k", b"1"), idle.put(b"k", b"2")], [Outcome::Ok(()), Outcome::Ok(())]);
    let (_two, address) = add(dir, "2");
    done(dir, &["leader", "move", "1"]);
    assert_eq!(busy.put(b"k", b"3"), Outcome::Ok(()));
    done(dir, &["member", "remove", "1"]);
    drop(one);
    assert_eq!(busy.put(b"k", b"4"), Outcome::Ok(()), "the leader has reported the new node");
    edit(dir, |file| file["joined"] = json!([{"id": 2, "address": address}]));
    assert_eq!(idle.put(b"k", b"5"), Outcome::Ok(()), "the client reads its file again");
}

#[test]
fn node_starts_before_the_name_of_another_resolves_and_finds_it_later() {
    let temporary = cluster(2);
    let dir = temporary.path();
    let free = quorate_client::loopback::free_ports([127, 0, 0, 1].into(), 2).expect("ports");
    free.iter().copied().for_each(wait_until_free);
    let names: Vec<String> = free.iter().map(|it| format!("localhost:{}", it.port())).collect();
    edit(dir, |file| {
        file["nodes"][0]["address"] = "one.invalid:7001".into();
        file["nodes"][1]["address"] = free[1].to_string().into();
    });
    std::fs::copy(dir.join("cluster.json"), dir.join("blind.json")).expect("it is ours");
    edit(dir, |file| {
        file["nodes"][0]["address"] = names[0].as_str().into();
        file["nodes"][1]["address"] = "two.invalid:7001".into();
    });
    let _nodes = [start(dir, "1"), format_and_start(dir, "blind.json", "2")];
    edit(dir, |file| file["nodes"][1]["address"] = names[1].as_str().into());
    done(dir, &["put", "k", "v"]);
}

#[test]
fn node_whose_own_name_does_not_resolve_names_it_and_changes_nothing() {
    let temporary = cluster(1);
    let dir = temporary.path();
    edit(dir, |file| file["nodes"][0]["address"] = "one.invalid:7001".into());
    let mut node = Command::new(env!("CARGO_BIN_EXE_quorate-node"));
    node.current_dir(dir).args(["--id", "1", "--cluster", "cluster.json", "--data", "data"]);
    let (code, _, error) = ran(node);
    assert_eq!((code, error.lines().count()), (Some(254), 1), "{error}");
    assert!(
        error.contains("one.invalid:7001") && error.contains("--listen 0.0.0.0:7001"),
        "{error}"
    );
    assert!(!dir.join("data").exists());
}

#[test]
fn node_may_listen_on_all_addresses_only_with_a_secret() {
    let temporary = cluster(1);
    let dir = temporary.path();
    let free = quorate_client::loopback::free_ports([0, 0, 0, 0].into(), 1).expect("a port")[0];
    wait_until_free(free);
    let port = free.port();
    edit(dir, |file| file["nodes"][0]["address"] = format!("127.0.0.1:{port}").into());
    drop(serving(dir));
    let all = format!("0.0.0.0:{port}");
    let node = launch(dir, "cluster.json", "1", &["--listen", &all]);
    done(dir, &["put", "k", "v"]);
    drop(node);
    edit(dir, |file| _ = file.as_object_mut().expect("an object").remove("secret_file"));
    let mut node = Command::new(env!("CARGO_BIN_EXE_quorate-node"));
    node.current_dir(dir).args(["--id", "1", "--cluster", "cluster.json", "--data", "data/1"]);
    node.args(["--listen", &all]);
    let (code, _, error) = ran(node);
    assert!(code == Some(254) && error.contains("add \"secret_file\""), "{error}");
}
