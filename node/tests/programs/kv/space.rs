//! The disk space of real nodes: old values and unused images go, and nothing else does.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use node::snapshot;
use quorate_core::protocol::{GroupId, Index};

use super::{cluster, cluster_file, cluster_of_groups, kv, launch, ran, start};

const VALUE_BYTES: usize = 60_000;

/// Runs these commands in one console.
fn run(dir: &Path, commands: impl Iterator<Item = String>) {
    let file = dir.join("commands");
    fs::write(&file, commands.map(|command| command + "\n").collect::<String>()).expect("ours");
    let mut console = kv(dir, &["--timeout-ms", "60000"]);
    console.stdin(fs::File::open(file).expect("it was written"));
    let (code, _, errors) = ran(console);
    assert_eq!(code, Some(0), "{errors}");
}

fn value(number: usize) -> String {
    format!("{number:03}").repeat(VALUE_BYTES / 3)
}

fn get(dir: &Path, key: &str) -> String {
    ran(kv(dir, &["--timeout-ms", "60000", "get", key])).1.trim_end().to_owned()
}

fn files(dir: &Path, id: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir.join("data").join(id)).expect("it was formatted");
    entries.map(|entry| entry.expect("readable").path()).collect()
}

/// Returns the bytes that the data of a node takes, or those that it holds for snapshots if they are more. Holes and
/// the reserve do not count.
fn used_bytes(dir: &Path, id: &str) -> u64 {
    let (mut data_bytes, mut room_bytes) = (0, 0);
    for file in files(dir, id).into_iter().filter(|file| !file.ends_with("reserve")) {
        let Ok(found) = fs::metadata(&file) else { continue };
        let is_room = file.extension().is_some_and(|extension| extension == "new");
        let own_bytes = if is_room { 0 } else { found.len().min(found.blocks() * 512) };
        data_bytes += own_bytes;
        room_bytes += found.blocks() * 512 - own_bytes;
    }
    data_bytes.max(room_bytes)
}

/// Waits until each of these nodes takes less than 2 MB. `meanwhile` is called between two looks.
fn await_small(dir: &Path, ids: &[&str], mut meanwhile: impl FnMut()) {
    let deadline = Instant::now() + Duration::from_secs(120);
    while let Some(id) = ids.iter().find(|id| used_bytes(dir, id) >= 2_000_000) {
        assert!(Instant::now() < deadline, "n{id} still takes {} bytes", used_bytes(dir, id));
        meanwhile();
        std::thread::sleep(Duration::from_millis(100));
    }
}

fn set_snapshot_every(dir: &Path, entries: u64) {
    let (mut file, _) = cluster_file(dir);
    file["limits"]["snapshot_every"] = entries.into();
    fs::write(dir.join("cluster.json"), file.to_string()).expect("it is ours");
}

#[test]
#[ignore = "slow"]
fn space_of_overwritten_values_comes_back_on_all_nodes_while_a_client_writes_slowly() {
    const IDS: [&str; 3] = ["1", "2", "3"];
    let cluster = cluster_of_groups(3, 4);
    let dir = cluster.path();
    let nodes = IDS.map(|id| start(dir, id));
    run(dir, (0..120).map(|number| format!("put k{} {}", number % 8, value(number))));
    await_small(dir, &IDS, || run(dir, std::iter::once("put small 1".to_owned())));
    drop(nodes);
    let _nodes = IDS.map(|id| launch(dir, "cluster.json", id, &[]));
    (112..120).for_each(|number| assert!(get(dir, &format!("k{}", number % 8)) == value(number)));
}

#[test]
#[ignore = "slow"]
fn space_of_deleted_keys_comes_back_after_a_restart() {
    let cluster = cluster(1);
    let dir = cluster.path();
    // The deleted keys are in a snapshot, and in the entries that the log keeps.
    set_snapshot_every(dir, 100);
    let node = start(dir, "1");
    run(dir, (0..110).map(|number| format!("put k{number} {}", value(number))));
    run(dir, (30..110).chain(1..30).map(|number| format!("delete k{number}")));
    drop(node);
    let node = launch(dir, "cluster.json", "1", &["--sync", "os"]);
    await_small(dir, &["1"], || ());
    drop(node);
    let _node = launch(dir, "cluster.json", "1", &[]);
    assert!(get(dir, "k0") == value(0));
    assert_eq!(get(dir, "k1"), "");
}

#[test]
#[ignore = "slow"]
fn start_keeps_only_the_image_that_the_log_names() {
    let cluster = cluster(1);
    let dir = cluster.path();
    set_snapshot_every(dir, 10);
    let images = || {
        let mut files = files(dir, "1");
        files.retain(|file| file.extension().is_some_and(|extension| extension == "img"));
        files
    };
    let node = start(dir, "1");
    let deadline = Instant::now() + Duration::from_secs(60);
    // The first image goes only after a durable record names a later one.
    let first = dir.join("data/1").join(snapshot::name(GroupId(0), Index(10)));
    while images().is_empty() || images().contains(&first) {
        assert!(Instant::now() < deadline, "{:?}", images());
        run(dir, (0..10).map(|_| "put k v".to_owned()));
    }
    drop(node);
    let unused = [1, 5000, 6000].map(|index| snapshot::name(GroupId(0), Index(index)));
    unused.iter().for_each(|name| fs::write(dir.join("data/1").join(name), "").expect("ours"));
    // Without further snapshots, only the start can remove images.
    set_snapshot_every(dir, 0);
    let _node = launch(dir, "cluster.json", "1", &[]);
    assert_eq!(images().len(), 1, "{:?}", images());
    assert_eq!(get(dir, "k"), "v");
}
