//! Nodes and clients of another cluster, or of an earlier life of this one, are refused with the reason.

use super::addresses::{add, client, done};
use super::*;
use quorate_client::client::{Cause, Failure, Mismatch};

/// Stops the only founder, and formats and starts it again.
fn format_again(dir: &Path, node: Process) -> Process {
    drop(node);
    std::fs::remove_dir_all(dir.join("data/1")).expect("it is ours");
    serving(dir)
}

#[test]
#[ignore = "slow"]
fn client_of_an_earlier_life_is_refused_and_its_write_is_not_acknowledged() {
    let temporary = cluster(1);
    let dir = temporary.path();
    let node = serving(dir);
    let mut old = client(dir, 3_000);
    while old.put(b"k", b"1") != Outcome::Ok(()) {}
    let _node = format_again(dir, node);
    // This client gets the session that the old one had.
    let mut new = client(dir, 60_000);
    (0..2).for_each(|_| assert_eq!(new.put(b"other", b"1"), Outcome::Ok(())));
    let (Outcome::Fail(Failure::NotSent(cause)) | Outcome::Indeterminate(cause)) =
        old.put(b"k", b"2")
    else {
        panic!("the write was not refused");
    };
    assert_eq!(cause, Cause::Refused(Mismatch::ClusterId));
    assert_eq!(new.get(b"k"), Outcome::Fail(Failure::Missing));
}

#[test]
#[ignore = "slow"]
fn node_of_an_earlier_life_does_not_overwrite_the_cluster() {
    let temporary = cluster(1);
    let dir = temporary.path();
    let one = serving(dir);
    let (two, address) = add(dir, "2");
    done(dir, &["put", "k", "old"]);
    drop(two);
    let _one = format_again(dir, one);
    done(dir, &["put", "k", "new"]);
    let _two = launch(dir, "cluster.json", "2", &["--listen", &address]);
    let status = || serde_json::from_str::<Value>(&done(dir, &["status", "1", "--json"]));
    while status().expect("JSON")["drops"]["cluster"].as_u64().expect("a count") < 20 {}
    assert_eq!(done(dir, &["get", "k"]), "new\n");
    let (code, _, error) = ran(kv(dir, &["member", "add", &address, "--start-timeout-s", "0"]));
    assert!(code == Some(1) && error.contains("earlier life of the cluster"), "{error}");
}

#[test]
fn member_with_another_secret_is_not_listed_as_down() {
    let (temporary, other) = (cluster(3), cluster(1));
    let dir = temporary.path();
    let [_one, _two, three] = ["1", "2", "3"].map(|id| start(dir, id));
    done(dir, &["member", "list", "--wait"]);
    drop(three);
    let (mut file, _) = cluster_file(dir);
    file["secret_file"] = json!(other.path().join("cluster.secret"));
    std::fs::write(dir.join("other.json"), file.to_string()).expect("it is ours");
    let _three = launch(dir, "other.json", "3", &[]);
    // A busy machine may take longer than the timeout.
    assert!((0..10).any(|_| done(dir, &["member", "list"]).contains(": has other cluster files")));
}

#[test]
#[ignore = "slow"]
fn client_with_other_files_gets_the_reason_instead_of_a_timeout() {
    let (ours, theirs) = (cluster(1), cluster(1));
    let _node = serving(ours.path());
    let (mut file, _) = cluster_file(ours.path());
    let mut refused = |name: &str, id: u16, expected: &str| {
        (file["cluster"], file["joined"]) = (name.into(), json!([]));
        let address = std::mem::replace(&mut file["nodes"][0]["address"], json!("none.invalid:1"));
        match id {
            1 => file["nodes"][0]["address"] = address,
            _ => file["joined"] = json!([{"id": id, "address": address}]),
        }
        std::fs::write(theirs.path().join("cluster.json"), file.to_string()).expect("it is ours");
        for words in [&["put", "k", "v"][..], &["get", "k"], &["member", "list"], &["health"]] {
            let is_explained = (0..10).any(|_| {
                let (code, text, error) =
                    ran(kv(theirs.path(), &[&["--timeout-ms", "500"], words].concat()));
                assert_ne!(code, Some(0));
                // A busy machine may take longer than the timeout.
                (text + &error).contains(expected)
            });
            assert!(is_explained, "{words:?} does not print {expected:?}");
        }
    };
    refused("local", 1, "the nodes have another secret; copy client.secret");
    refused("other", 1, "a cluster with another name");
    refused("local", 2, "another node runs at the address");
}
