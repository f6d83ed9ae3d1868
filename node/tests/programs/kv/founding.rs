//! The only founder of a cluster that has grown, after it has lost its disk.

use std::process::Command;

use serde_json::json;

use super::{cluster_with_timing, free_address, kv, launch, ran, serving};

#[test]
#[ignore = "slow"]
fn only_founder_with_a_new_disk_founds_no_second_cluster() {
    // It listens for five heartbeats, so a busy machine needs long ones.
    let dir = cluster_with_timing(1, json!({"heartbeat_ms": 400, "election_ticks": 4}));
    let first = serving(dir.path());
    let address = free_address();
    let _second = launch(dir.path(), "cluster.json", "2", &["--listen", &address]);
    let added = ran(kv(dir.path(), &["member", "add", &address, "--timeout-ms", "60000"]));
    assert_eq!(added.0, Some(0), "{added:?}");

    drop(first);
    let data = dir.path().join("data/1");
    std::fs::remove_dir_all(&data).unwrap();
    let node = |words: &[&str]| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_quorate-node"));
        command.args(words).args(["--id", "1", "--cluster"]).arg(dir.path().join("cluster.json"));
        command.arg("--data").arg(&data);
        ran(command)
    };
    assert_eq!(node(&["format"]).0, Some(0), "its file names no other member");
    for _ in 0..2 {
        let (code, _, said) = node(&[]);
        assert!(
            code != Some(0) && said.contains(&format!("members at {address} expect n1")),
            "{said}"
        );
    }

    // With an empty directory, it waits to be added.
    std::fs::remove_dir_all(&data).unwrap();
    let _guest = launch(dir.path(), "cluster.json", "1", &[]);
    let status = ran(kv(dir.path(), &["status", "1", "--json", "--timeout-ms", "60000"])).1;
    assert!(status.contains(r#""votes":false"#), "{status}");
}
