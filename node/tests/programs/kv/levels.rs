//! `kv upgrade`, and `kv` in a cluster at level 2.

use std::path::Path;
use std::time::Duration;

use quorate_client::client::{Cluster, Proposer};
use quorate_core::kv::mvcc::{LeaseId, Operation, Put, Receipt, Step, Txn};
use serde_json::{Value, json};

use super::{Process, cluster, cluster_of_groups, kv, launch, ran, serving, start};

const PATIENCE: Duration = Duration::from_secs(60);

/// Runs a command that must succeed. Returns its JSON.
pub(super) fn succeeded(dir: &Path, words: &[&str]) -> Value {
    let (code, text, error) = ran(kv(dir, &[&["--json", "--timeout-ms", "60000"], words].concat()));
    assert_eq!(code, Some(0), "{words:?}: {text}{error}");
    serde_json::from_str(&text).expect("one object")
}

/// Starts the only node of a cluster, and raises it to level 2.
pub(super) fn upgraded(dir: &Path) -> Process {
    let node = serving(dir);
    succeeded(dir, &["upgrade"]);
    node
}

/// Runs an operation of level 2.
pub(super) fn propose(dir: &Path, operation: &Operation<'_>) -> Receipt {
    let (cluster, secret) = Cluster::load(&dir.join("cluster.json")).expect("it is valid");
    let mut proposer = Proposer::connect(&cluster, secret.as_ref(), PATIENCE).expect("a socket");
    let mut encoded = Vec::new();
    operation.encode(&mut encoded);
    proposer.propose(0, encoded);
    proposer.poll(2 * PATIENCE).expect("it ends in time").1.expect("the node runs")
}

/// Writes a key as etcd's API does.
pub(super) fn put(dir: &Path, key: &[u8], value: &[u8], lease: LeaseId) -> Receipt {
    let put = Step::Put(Put { key, value, lease, ..Put::default() });
    let receipt = propose(dir, &Operation::Txn(Txn::of(put)));
    assert_eq!(receipt.result, Ok(true));
    receipt
}

#[test]
#[ignore = "slow"]
fn upgrade_needs_all_members_keeps_the_keys_and_can_be_repeated() {
    let dir = cluster(3);
    let dir = dir.path();
    let [_one, _two, three] = ["1", "2", "3"].map(|id| start(dir, id));
    succeeded(dir, &["put", "k", "v"]);
    drop(three);
    let refusal = || {
        let (code, _, error) = ran(kv(dir, &["upgrade", "--timeout-ms", "60000"]));
        assert_eq!((code, error.lines().count()), (Some(1), 1), "{error}");
        error
    };
    assert!(refusal().contains("n3 does not reply: start it"));
    assert!(ran(kv(dir, &["status", "1", "--timeout-ms", "60000"])).1.ends_with("\nlevel 1\n"));

    let _three = launch(dir, "cluster.json", "3", &[]);
    succeeded(dir, &["member", "list", "--wait"]);
    let done = succeeded(dir, &["upgrade", "--history-bytes", "20000"]);
    assert_eq!(done, json!({"outcome": "ok", "level": 2, "revision": 1, "changed": true}));
    succeeded(dir, &["cas", "k", "v", "w"]);
    let again = succeeded(dir, &["upgrade"]);
    assert_eq!(again, json!({"outcome": "ok", "level": 2, "revision": 2, "changed": false}));
}

#[test]
fn upgrade_refuses_several_groups_and_a_cluster_that_is_down() {
    for (groups, expected) in [(4, "needs one group, but the cluster has 4"), (1, "does not reply")]
    {
        let dir = cluster_of_groups(1, groups);
        let (code, _, error) = ran(kv(dir.path(), &["upgrade", "--timeout-ms", "100"]));
        assert!(code == Some(1) && error.contains(expected), "{error}");
        assert_eq!(ran(kv(dir.path(), &["upgrade", "--history-bytes", "0"])).0, Some(254));
    }
}

#[test]
fn value_that_only_etcdctl_can_read_is_named_as_such() {
    let dir = cluster(1);
    let dir = dir.path();
    let _node = upgraded(dir);
    put(dir, b"large", &[7; 70_000], LeaseId::NONE);
    let run = |words: &[&str]| ran(kv(dir, &[&["--timeout-ms", "60000"], words].concat()));
    let (code, text, error) = run(&["get", "large"]);
    assert_eq!((code, text.as_str(), error.lines().count()), (Some(1), "", 1), "{error}");
    assert!(error.ends_with("use: etcdctl get\n"), "{error}");
    assert!(run(&["get", "large", "--json"]).1.contains(r#""why":"too-large""#));
    assert!(!run(&["get", &"k".repeat(2_000)]).2.contains("etcdctl"), "the key is too large");
    assert!(run(&["status", "1"]).1.ends_with("\nlevel 2, revision 2\n"));
}
