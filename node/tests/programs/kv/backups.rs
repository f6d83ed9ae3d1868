//! Backups in pipes, and those that cannot be written, restored or salvaged.

use std::fs::{self, File};
use std::net::UdpSocket;
use std::process::{Command, Stdio};
use std::time::Duration;

use node::backup::Writer;
use quorate_core::bytes::put_bytes;
use rustix::process::{Pid, Signal, kill_process};

use super::{
    Process, cluster, cluster_file, cluster_of_groups, fed, kv, launch, ran, serving, start,
};
use crate::descriptors::closed_pipe;

#[test]
fn failed_backup_leaves_no_file() {
    let dir = cluster(1);
    let names = || std::fs::read_dir(dir.path()).expect("it is there").count();
    let before = names();
    let file = dir.path().join("a.backup");
    let backup = ["--timeout-ms", "100", "backup", file.to_str().expect("text")];
    assert_eq!(ran(kv(dir.path(), &backup)).0, Some(1));
    assert_eq!(names(), before);
}

#[test]
fn interrupted_backup_neither_blocks_the_next_nor_destroys_a_file() {
    let dir = cluster(1);
    let (file, own) = (dir.path().join("nightly"), dir.path().join("nightly.new"));
    fs::write(&own, "of the user").expect("it is ours");
    let backup = ["--timeout-ms", "60000", "backup", file.to_str().expect("text")];
    let (original, _) = cluster_file(dir.path());
    let write_cluster = |file: &serde_json::Value| {
        fs::write(dir.path().join("cluster.json"), file.to_string()).expect("it is ours");
    };
    for signal in ["-TERM", "-KILL"] {
        // The first request shows that the command has created its file.
        let silent = UdpSocket::bind("127.0.0.1:0").expect("a free port");
        let mut moved = original.clone();
        moved["nodes"][0]["address"] = silent.local_addr().expect("it is bound").to_string().into();
        write_cluster(&moved);
        silent.set_read_timeout(Some(Duration::from_secs(60))).expect("not zero");
        let mut waiting = Process::of(kv(dir.path(), &backup).spawn().expect("it runs"));
        silent.recv(&mut [0; 2_000]).expect("a request");
        let sent = Command::new("kill").args([signal, &waiting.child.id().to_string()]).status();
        assert!(sent.expect("kill runs").success());
        assert_eq!(waiting.child.wait().expect("it is our child").code(), None);
        assert!(!file.exists());
    }
    write_cluster(&original);
    let _node = start(dir.path(), "1");
    let (code, _, error) = ran(kv(dir.path(), &backup));
    assert_eq!(code, Some(0), "{error}");
    assert_eq!(fs::read(own).expect("it is kept"), b"of the user");
}

#[test]
fn backup_does_not_replace_a_file_whose_path_ends_with_a_slash() {
    let dir = cluster(1);
    let file = dir.path().join("cluster.json/");
    let (code, _, error) = ran(kv(dir.path(), &["backup", file.to_str().expect("text")]));
    assert!(code == Some(1) && error.contains("not the name of a file"), "{error}");
}

#[test]
#[ignore = "slow"]
fn salvage_refuses_directories_of_two_clusters_with_one_name() {
    let mut salvage = Command::new(env!("CARGO_BIN_EXE_quorate-node"));
    let dirs = [cluster(3), cluster(3)];
    salvage.arg("salvage").arg("--to").arg(dirs[0].path().join("a.backup"));
    for (dir, data) in dirs.iter().zip(["data/1", "data/2"]) {
        let _nodes = ["1", "2", "3"].map(|id| start(dir.path(), id));
        assert_eq!(ran(kv(dir.path(), &["put", "k", "v"])).0, Some(0));
        salvage.arg("--data").arg(dir.path().join(data));
    }
    let (code, _, error) = ran(salvage);
    assert!(code != Some(0) && error.contains("another cluster with the name local"), "{error}");
}

#[test]
fn salvage_reports_a_group_as_lost_if_a_new_disk_has_not_copied_it() {
    let dir = cluster(3);
    let mut format = Command::new(env!("CARGO_BIN_EXE_quorate-node"));
    format.args(["format", "--join", "--id", "1", "--cluster", "cluster.json", "--data", "data/1"]);
    format.current_dir(dir.path());
    assert_eq!(ran(format).0, Some(0));
    let new = launch(dir.path(), "cluster.json", "1", &[]);
    assert_eq!(ran(kv(dir.path(), &["status", "1", "--timeout-ms", "60000"])).0, Some(0));
    drop(new);
    let mut salvage = Command::new(env!("CARGO_BIN_EXE_quorate-node"));
    salvage.args(["salvage", "--data", "data/1", "--to", "b", "--json"]).current_dir(dir.path());
    let answer = dir.path().join("answer");
    fs::write(&answer, "local").expect("it is ours");
    salvage.stdin(File::open(answer).expect("a file"));
    let (_, text, report) = ran(salvage);
    assert!(text.contains(r#""lost_groups":[0]"#), "{text}");
    assert!(report.starts_with("group 0: LOST"), "{report}");
}

#[test]
fn restore_that_stops_is_not_reported_as_refused() {
    let dir = cluster(1);
    let _node = start(dir.path(), "1");
    let file = dir.path().join("a.backup");
    // The second pair finds the key of the first, as if another client had written it.
    let mut writer = Writer::create(&file).expect("a new file");
    let mut block = Vec::new();
    [b"k", b"a", b"k", b"b"].iter().for_each(|field| put_bytes(&mut block, *field));
    writer.block(&block).and_then(|_| writer.finish()).expect("written");
    let (code, _, error) = ran(kv(dir.path(), &["restore", file.to_str().expect("text")]));
    assert!(code == Some(2) && error.contains("may hold a part of the backup"), "{error}");
}

#[test]
#[ignore = "slow"]
fn restore_that_was_overtaken_adds_no_key_and_fails() {
    overtake_a_restore(false);
}

#[test]
#[ignore = "slow"]
fn restore_that_was_overtaken_stays_refused_after_a_restart() {
    overtake_a_restore(true);
}

fn overtake_a_restore(restarts: bool) {
    let dir = cluster(1);
    let node = start(dir.path(), "1");
    let [large, small] = [("large", 300), ("small", 1)].map(|(name, blocks)| {
        let file = dir.path().join(name);
        let mut writer = Writer::create(&file).expect("a new file");
        for number in 0..blocks {
            let mut block = Vec::new();
            for key in 0..1_000 {
                put_bytes(&mut block, format!("{name}-{number:03}-{key:03}").as_bytes());
                put_bytes(&mut block, b"v");
            }
            writer.block(&block).expect("written");
        }
        writer.finish().expect("written");
        file.into_os_string().into_string().expect("text")
    });

    let mut first = kv(dir.path(), &["--timeout-ms", "10000", "restore", &large]);
    let mut first = Process::of(first.stderr(Stdio::null()).spawn().expect("it starts"));
    let hint = || ran(kv(dir.path(), &["--timeout-ms", "200", "get", "k"])).2;
    while !hint().contains("a restore has not finished") {
        assert!(first.child.try_wait().expect("a child").is_none(), "it has ended");
    }
    let signal = |signal| kill_process(Pid::from_child(&first.child), signal).expect("it runs");
    signal(Signal::STOP);
    assert_eq!(ran(kv(dir.path(), &["--timeout-ms", "60000", "restore", &small])).0, Some(0));
    let _node = if restarts {
        drop(node);
        launch(dir.path(), "cluster.json", "1", &[])
    } else {
        node
    };
    assert_eq!(ran(kv(dir.path(), &["health", "--timeout-ms", "60000"])).0, Some(0));
    signal(Signal::CONT);
    assert_eq!(first.child.wait().expect("a child").code(), Some(2));

    let after = dir.path().join("after");
    let (_, saved, _) = ran(kv(dir.path(), &["--json", "backup", after.to_str().expect("text")]));
    assert!(saved.contains(r#""keys":1000,"#), "{saved}");
}

#[test]
fn backup_in_a_pipe_is_refused() {
    let dir = cluster(1);
    let mut restore = kv(dir.path(), &["restore", "/dev/stdin"]);
    restore.stdin(Stdio::piped());
    let (code, _, error) = ran(restore);
    assert!(code == Some(1) && error.contains("write it to a file first"), "{error}");
}

#[test]
fn backup_passes_through_pipes_and_is_restored_only_if_complete() {
    let (from, to) = (cluster_of_groups(1, 4), cluster(1));
    let _nodes = [&from, &to].map(|dir| serving(dir.path()));
    let value = "v".repeat(30_000);
    let puts: String = (0..10).map(|number| format!("put k{number} {value}\n")).collect();
    assert_eq!(fed(kv(from.path(), &[]), puts.as_bytes()).0, Some(0));
    let backup = kv(from.path(), &["backup", "-"]).output().expect("it runs");
    let report = String::from_utf8_lossy(&backup.stderr);
    assert!(backup.status.success() && report.starts_with("10 keys"), "{report}");
    assert!(report.contains("not of one moment: the 4 groups"), "{report}");

    let restore = |bytes: &[u8]| fed(kv(to.path(), &["restore", "-"]), bytes);
    let (code, _, error) = restore(&backup.stdout[..backup.stdout.len() - 1]);
    assert!(code == Some(1) && error.contains("input: damaged or incomplete"), "{error}");
    assert_eq!(restore(&backup.stdout), (Some(0), "10 keys restored\n".into(), String::new()));
    assert_eq!(ran(kv(to.path(), &["get", "k9"])).1, value + "\n");

    let backup = kv(to.path(), &["backup", "-", "--json"]).output().expect("it runs");
    let report: serde_json::Value = serde_json::from_slice(&backup.stderr).expect("JSON");
    assert!(report["keys"] == 10 && report["of_one_moment"] == true, "{report}");

    let mut closed = kv(to.path(), &["backup", "-"]);
    closed.stdout(closed_pipe());
    let (code, _, error) = ran(closed);
    assert!(code == Some(1) && error.contains("standard output: cannot be written"), "{error}");
}

#[test]
fn backup_refuses_a_terminal() {
    let dir = cluster(1);
    let terminal = || File::options().read(true).write(true).open("/dev/ptmx").expect("Linux");
    let (mut backup, mut restore) =
        (kv(dir.path(), &["backup", "-"]), kv(dir.path(), &["restore", "-"]));
    backup.stdout(terminal());
    restore.stdin(terminal());
    for (code, _, error) in [backup, restore].map(ran) {
        assert!(code == Some(1) && error.contains("not for a terminal"), "{error}");
    }
}
