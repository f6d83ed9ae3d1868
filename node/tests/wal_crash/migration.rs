//! The conversion of a directory of d4d5065, with failed operations and crashes.

use node::backup;
use node::identity::{DataDir, Identity};
use node::migration::migrate;
use node::snapshot::Images;
use node::storage::simulated::{Crash, Fault, TestDisk};
use node::storage::{Storage, UNFINISHED};
use node::wal::{Options, Wal};
use quorate_core::kv::Store;
use quorate_core::protocol::{Ballot, Index, NodeId, StateMachine, Summary};
use std::collections::BTreeMap;
use std::error::Error;
use std::fmt::Write;
use std::path::Path;

const DIR: &str = "data";
const NODE: NodeId = NodeId(2);
const LAST_SEGMENT: &str = "data/wal-0000000000000019.log";
/// The state of the groups, as d4d5065 has it.
const EXPECTED: &str = include_str!("../releases/d4d5065/groups.txt");

fn identity() -> Identity {
    Identity::new("groups", NODE, "nodes 1,2,3; partitions 4; replication 3")
}

/// Returns a disk with four groups in four segments, whose first records were superseded. Two groups
/// have their own snapshot, one has that of a leader, and one has none.
fn old_disk() -> TestDisk {
    let disk = TestDisk::default();
    for entry in std::fs::read_dir("tests/releases/d4d5065/groups").expect("it is there") {
        let entry = entry.expect("an entry");
        let bytes = std::fs::read(entry.path()).expect("a file");
        disk.set(&Path::new(DIR).join(entry.file_name()), bytes);
    }
    disk
}

fn files(disk: &TestDisk) -> BTreeMap<String, Vec<u8>> {
    let names = disk.list(Path::new(DIR)).expect("lists never fail here");
    let bytes = |name: &String| disk.bytes(&Path::new(DIR).join(name)).expect("it is listed");
    names.iter().map(|name| (name.clone(), bytes(name))).collect()
}

/// Starts as a node does. Returns the state of the groups, in the form of [`EXPECTED`].
fn start(disk: &TestDisk) -> Result<String, Box<dyn Error>> {
    let path = Path::new(DIR);
    migrate(disk, path, &identity())?;
    let mut dir = DataDir::load(disk.clone(), path, &identity())?;
    let options = Options { segment_bytes: 2048, ..Options::new(NODE, dir.record().log) };
    let opened = Wal::open(disk.clone(), path, options)?;
    let mut text = String::new();
    for (group, durable) in &opened.groups {
        let summary = durable.summary().expect("it was created");
        let Summary { boot, decided, snapshot, first, accepted, .. } = summary;
        let mut store = Store::default();
        if snapshot > Index::ZERO {
            let image = Images::new(disk.clone(), path).load(*group, snapshot)?;
            store = Store::decode(&image.bytes().expect("readable"), snapshot).expect("an image");
        }
        for (index, entry) in (snapshot.0..).zip(durable.log().iter(snapshot, accepted)) {
            store.apply(Index(index), entry);
        }
        let ballot = |it: Ballot| format!("{}.{}.{}", it.round, it.priority, it.node.0);
        let (promised, under) = (ballot(summary.promised), ballot(summary.accepted_ballot));
        write!(text, "group {}: boot {boot}, promised {promised}, ", group.0)?;
        write!(text, "accepted {} under {under}, decided {}, ", accepted.0, decided.0)?;
        write!(text, "snapshot {}, first {};", snapshot.0, first.0)?;
        let mut page = Vec::new();
        store.put_page(b"", usize::MAX, &mut page);
        let mut pairs: Vec<_> = backup::pairs(&page).flatten().collect();
        pairs.sort_by_key(|(key, _)| key.len());
        for (key, value) in pairs {
            write!(text, " {}={}", key.escape_ascii(), value.escape_ascii())?;
        }
        text.push('\n');
    }
    dir.record_start(opened.wal.synced())?;
    Ok(text)
}

/// Whether d4d5065 finds all its files unchanged, or refuses the directory for its last segment.
fn is_whole_or_refused_by_the_old_release(
    disk: &TestDisk,
    old: &BTreeMap<String, Vec<u8>>,
) -> bool {
    let mut files = files(disk);
    files.retain(|name, _| !name.ends_with(UNFINISHED));
    let (_, last_segment) = files.last_key_value().expect("segments are last by name");
    files == *old || last_segment[8..10] != [1, 0]
}

/// Fails a start on `disk` at each operation in each way, and passes the disk after each kind of
/// crash to `next`. Returns the number of operations of a start.
fn crash_everywhere(disk: &TestDisk, seeds: u64, mut next: impl FnMut(TestDisk, String)) -> u64 {
    for at in 0.. {
        for fault in [Fault::Nothing, Fault::Half, Fault::All] {
            let disk = disk.copy();
            disk.fail(at, fault);
            let started = start(&disk);
            if !disk.struck() {
                started.expect("a sound disk");
                return at;
            }
            // The other faults report a full disk, after which a write is repeated.
            assert!(started.is_err() || !matches!(fault, Fault::Nothing), "operation {at}");
            let torn = (0..seeds).map(|seed| Crash::Some(at * seeds + seed));
            for crash in [Crash::All, Crash::Nothing].into_iter().chain(torn) {
                next(disk.after(crash), format!("{fault:?} at {at}, {crash:?}"));
            }
        }
    }
    unreachable!("a start has an end")
}

#[test]
fn conversion_keeps_the_state_and_removes_the_old_log() {
    let disk = old_disk();
    assert_eq!(start(&disk).expect("a sound disk"), EXPECTED);
    let logs: Vec<String> = files(&disk).into_keys().filter(|it| it.starts_with("wal")).collect();
    assert_eq!(logs, ["wal-0000000000000020.log"]);
    assert_eq!(start(&disk.after(Crash::Nothing)).expect("a sound disk"), EXPECTED);
}

#[test]
#[ignore = "slow"]
fn conversion_survives_any_failed_operation_and_any_crash() {
    let (old, mut runs) = (files(&old_disk()), 0);
    let operations = crash_everywhere(&old_disk(), 8, |disk, how| {
        assert!(is_whole_or_refused_by_the_old_release(&disk, &old), "{how}");
        assert_eq!(start(&disk).expect(&how), EXPECTED, "{how}");
        runs += 1;
    });
    println!("{runs} crashes at {operations} operations");
    assert!(operations > 30, "five files are written, and the log is opened: {operations}");
}

#[test]
#[ignore = "slow"]
fn conversion_survives_a_second_crash_while_it_is_repeated() {
    let (old, mut runs) = (files(&old_disk()), 0);
    // The hardest first crash is a kill: what it left unsynced can still be lost in the second.
    for at in 0.. {
        let killed = old_disk();
        killed.fail(at, Fault::All);
        if migrate(&killed, Path::new(DIR), &identity()).is_ok() {
            break;
        }
        crash_everywhere(&killed.after(Crash::All), 1, |disk, how| {
            let how = format!("killed at {at}, then {how}");
            assert!(is_whole_or_refused_by_the_old_release(&disk, &old), "{how}");
            assert_eq!(start(&disk).expect(&how), EXPECTED, "{how}");
            runs += 1;
        });
    }
    println!("{runs} pairs of crashes");
    assert!(runs > 1_000, "{runs}");
}

#[test]
fn full_disk_leaves_the_directory_as_it_was() {
    let disk = old_disk();
    disk.set_capacity(disk.used_bytes());
    let error = start(&disk).expect_err("it is full").to_string();
    assert!(error.starts_with("cannot convert the data directory"), "{error}");
    assert_eq!(files(&disk), files(&old_disk()));
    disk.set_capacity(u64::MAX);
    assert_eq!(start(&disk).expect("there is room again"), EXPECTED);
}

#[test]
#[ignore = "slow"]
fn damaged_directory_is_refused_without_a_change() {
    let old = files(&old_disk());
    for (name, bytes) in &old {
        let path = Path::new(DIR).join(name);
        // The last mark of the log covers all records, but nothing covers that mark.
        let end = if path == Path::new(LAST_SEGMENT) { 534 } else { bytes.len() };
        for at in (0..end).step_by(7) {
            let (disk, mut damaged) = (old_disk(), bytes.clone());
            damaged[at] ^= 0x10;
            disk.set(&path, damaged);
            let before = files(&disk);
            let error = start(&disk).expect_err(&format!("{name} at {at}")).to_string();
            assert!(error.contains(name.as_str()), "{name} at {at}: {error}");
            assert_eq!(files(&disk), before, "{name} at {at}");
        }
    }
}

#[test]
fn directory_with_a_missing_file_is_refused_without_a_change() {
    let segments: Vec<String> = (16..=19).map(|number| format!("wal-{number:016}.log")).collect();
    let snapshot = ["snapshot-2-0000000000000075.img".to_owned()];
    for missing in [&segments[..], &segments[..1], &segments[2..3], &snapshot] {
        let disk = old_disk();
        missing.iter().for_each(|name| disk.remove(&Path::new(DIR).join(name)).expect("there"));
        let before = files(&disk);
        start(&disk).expect_err(&missing.join(" "));
        assert_eq!(files(&disk), before, "{missing:?}");
    }
}

#[test]
fn directory_of_another_node_or_layout_is_not_converted() {
    let layout = "nodes 1,2,3; partitions 8; replication 3".to_owned();
    for other in [Identity { node: NodeId(1), ..identity() }, Identity { layout, ..identity() }] {
        let disk = old_disk();
        let error = migrate(&disk, Path::new(DIR), &other).expect_err("not its own").to_string();
        assert!(error.contains("identity: found node"), "{error}");
        assert_eq!(disk.operations(), 1, "only the sync before the identity is read");
    }
}

#[test]
fn directory_of_an_unfinished_first_start_stays_new() {
    let old = files(&old_disk());
    let text = String::from_utf8_lossy(&old["identity"]);
    let lines = format!("{}log new\n", &text[..text.find("log begun").expect("it has a log")]);
    let identity_file = format!("{lines}checksum {:08x}\n", crc32c::crc32c(lines.as_bytes()));
    for (disk, expected) in [(TestDisk::default(), ""), (old_disk(), EXPECTED)] {
        disk.set(Path::new("data/identity"), identity_file.clone().into_bytes());
        migrate(&disk, Path::new(DIR), &identity()).expect("a sound disk");
        assert!(DataDir::load(disk.clone(), Path::new(DIR), &identity()).expect("ours").is_new());
        assert_eq!(start(&disk).expect("a sound disk"), expected);
    }
}

/// Nodes that different releases converted must agree on these numbers.
#[test]
fn disk_numbers_of_converted_founders_never_change() {
    let disk = old_disk();
    migrate(&disk, Path::new(DIR), &identity()).expect("a sound disk");
    let dir = DataDir::load(disk, Path::new(DIR), &identity()).expect("ours");
    let peers = dir.record().peers.iter().map(|(node, known)| format!(" {node}:{}", known.disk));
    assert_eq!(
        format!("{}{}", dir.record().disk, peers.collect::<String>()),
        "2117599f n1:edaf4877 n3:7fc8ec26"
    );
}
