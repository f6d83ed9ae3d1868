//! Real nodes on the data directories of d4d5065, and on those of a later release.

use super::sample::{Sample, pinned, text};
use std::fs::{self, File};
use std::os::unix::fs::FileExt;

const SEGMENT: &str = "wal-0000000000000001.log";
const SNAPSHOT: &str = "snapshot-0-0000000000000150.img";

fn overwrite(sample: &Sample, name: &str, offset: u64, bytes: &[u8]) {
    let file = File::options().write(true).open(sample.path(name)).expect("it is there");
    file.write_all_at(bytes, offset).expect("it is ours");
}

#[test]
#[ignore = "slow"]
fn any_majority_of_d4d5065_serves_without_the_third_node() {
    for ids in [[1, 2], [1, 3], [2, 3]] {
        let sample = Sample::of("d4d5065");
        let _nodes = ids.map(|id| sample.start(id));
        sample.assert_serves_all_keys();
    }
}

#[test]
#[ignore = "slow"]
fn node_of_d4d5065_that_is_converted_later_catches_up() {
    let sample = Sample::of("d4d5065");
    for ids in [[1, 2], [2, 3], [1, 3]] {
        let _nodes = ids.map(|id| sample.start(id));
        sample.assert_serves_all_keys();
    }
}

#[test]
#[ignore = "slow"]
fn torn_tail_of_d4d5065_is_dropped() {
    let sample = Sample::of("d4d5065");
    for id in [1, 2] {
        let stored = fs::metadata(format!("tests/releases/d4d5065/cluster/n{id}/{SEGMENT}"));
        let end = stored.expect("it is there").len() + 64;
        overwrite(&sample, &format!("n{id}/{SEGMENT}"), end, b"a part of an unsynced write");
    }
    let _nodes = [1, 2].map(|id| sample.start(id));
    sample.assert_serves_all_keys();
}

#[test]
#[ignore = "slow"]
fn lost_node_of_d4d5065_is_replaced_and_pulls_a_converted_snapshot() {
    let sample = Sample::of("d4d5065");
    fs::remove_dir_all(sample.path("n3")).expect("it is ours");
    let [first, second] = [1, 2].map(|id| sample.start(id));
    let format = sample.node("format --join --id 3 --cluster cluster.json --data n3").output();
    assert!(format.expect("it runs").status.success());
    let third = sample.start(3);
    let output = sample.kv("member replace 3").output().expect("it runs");
    assert!(output.status.success(), "{}", text(&output));
    drop(first);
    sample.assert_serves_all_keys();
    drop((second, third));
    assert!(sample.path("n3").join(SNAPSHOT).exists(), "{:?}", sample.files("n3"));
    assert!(sample.salvage(&["n3"]).status.success());
    sample.assert_backup_has_all_keys("saved");
}

#[test]
#[ignore = "slow"]
fn copy_of_a_directory_of_d4d5065_is_refused_once_the_original_has_served() {
    let sample = Sample::of("d4d5065");
    let [_first, second] = [1, 2].map(|id| sample.start(id));
    sample.assert_serves_all_keys();
    drop(second);
    let untouched = Sample::of("d4d5065");
    fs::remove_dir_all(sample.path("n2")).expect("it is ours");
    fs::rename(untouched.path("n2"), sample.path("n2")).expect("it is ours");
    sample.start(2).await_line("older copy");
}

#[test]
#[ignore = "slow"]
fn salvage_reads_each_release_and_changes_nothing() {
    for release in [
        "d4d5065", "e7f1d74", "7925483", "6e8fbaa", "07bcf0e", "2fa2947", "100dbf3", "b8027e3",
        "8fe2077",
    ] {
        let sample = Sample::of(release);
        fs::write(sample.path("n1/identity.new"), "unfinished").expect("it is ours");
        // One copy comes from a node that has run this release.
        drop(sample.start(3));
        let before = ["n1", "n3"].map(|dir| sample.files(dir));
        for dirs in [&["n1"][..], &["n3", "n1"]] {
            let output = sample.salvage(dirs);
            assert!(output.status.success(), "{release}: {}", text(&output));
            sample.assert_backup_has_all_keys("saved");
            fs::remove_file(sample.path("saved")).expect("it is ours");
        }
        assert_eq!(["n1", "n3"].map(|dir| sample.files(dir)), before, "{release}");
    }
}

#[test]
fn directory_in_use_is_neither_salvaged_nor_converted() {
    let sample = Sample::of("d4d5065");
    // Every release locks this file while its node runs.
    let lock = File::create(sample.path("n1/lock")).expect("it is ours");
    lock.lock().expect("it is free");
    let before = sample.files("n1");
    let start = sample.node("--id 1 --cluster cluster.json --data n1").output().expect("it runs");
    for output in [sample.salvage(&["n1"]), start] {
        assert_eq!(output.status.code(), Some(1));
        assert!(text(&output).contains("another process uses"), "{}", text(&output));
    }
    assert_eq!(sample.files("n1"), before);
}

#[test]
fn format_on_a_directory_of_d4d5065_advises_to_start_the_node() {
    let sample = Sample::of("d4d5065");
    let before = sample.files("n1");
    let output = sample.node("format --id 1 --cluster cluster.json --data n1").output();
    let output = output.expect("it runs");
    assert!(!output.status.success() && text(&output).contains("start the node"), "{output:?}");
    assert_eq!(sample.files("n1"), before);
}

#[test]
#[ignore = "slow"]
fn directory_of_a_later_release_is_refused_in_one_line_without_a_change() {
    for name in ["identity", SEGMENT, SNAPSHOT] {
        let (sample, file) = (Sample::of("e7f1d74"), format!("n1/{name}"));
        if name == "identity" {
            let later = pinned("e7f1d74", "cluster/n1/identity").replace("format 5", "format 99");
            fs::write(sample.path(&file), later).expect("it is ours");
        } else {
            overwrite(&sample, &file, 8, &[99]);
        }
        fs::write(sample.path("n1/identity.new"), "unfinished").expect("it is ours");
        let before = sample.files("n1");
        let start = sample.node("--id 1 --cluster cluster.json --data n1").output();
        for output in [start.expect("it runs"), sample.salvage(&["n1"])] {
            let said = text(&output);
            assert_eq!((output.status.code(), said.lines().count()), (Some(1), 1), "{said}");
            assert!(said.contains(&format!("{file}: found format 99")), "{said}");
            assert!(said.contains("a later release wrote it: use that release"), "{said}");
        }
        assert_eq!(sample.files("n1"), before, "{name}");
    }
}
