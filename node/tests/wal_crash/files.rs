//! Tests with real files: the background thread, the lock, identities and images.

use node::identity::{self, DataDir, DiskId, Identity, Known, Refused, Version};
use node::snapshot::{Images, Unusable};
use node::storage::Disk;
use node::wal::{Opened, Options, Position, Wal, WriteNumber};
use quorate_core::protocol::{Ballot, Entries, GroupId, Index, NodeId, Record};
use std::fs::{self, File};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::sync::mpsc;
use std::time::Duration;

const NODE: NodeId = NodeId(1);
const GROUP: GroupId = GroupId(5);
const PATIENCE: Duration = Duration::from_secs(10);

fn dir() -> tempfile::TempDir {
    tempfile::tempdir().expect("a temporary directory")
}

fn open(path: &Path) -> Opened {
    let options = Options { segment_bytes: 4096, ..Options::new(NODE, None) };
    Wal::open(Disk, path, options).unwrap_or_else(|refused| panic!("{refused}"))
}

fn line(refused: Result<DataDir<Disk>, Refused>) -> String {
    refused.map(|_| ()).expect_err("not ours").to_string()
}

#[test]
fn thread_writes_everything_in_order_and_reports_it() {
    let dir = dir();
    let (sender, news) = mpsc::channel();
    let wake = Box::new(move || _ = sender.send(()));
    let mut wal = open(dir.path()).wal.into_background(wake).expect("a thread");
    let ballot = Ballot { round: 1, priority: 0, node: NODE };
    let entries = Entries::none();
    let sync = Record::Sync { ballot, from: Index(0), entries, snapshot: false };
    let created = Record::Created { group: GROUP, node: NODE };
    wal.append(GROUP, &[created, Record::Boot(1), Record::Promise(ballot), sync]);
    let mut last = wal.write().expect("sound");
    for number in 0..500u64 {
        let (index, entries) = (Index(number), Entries::of([number.to_string().as_bytes()]));
        wal.append(GROUP, &[Record::Append { ballot, index, entries }]);
        if number % 3 != 0 {
            last = wal.write().expect("sound");
        }
    }
    let mut durable = WriteNumber(0);
    while durable < last {
        news.recv_timeout(PATIENCE).expect("news of a write");
        let now = wal.durable().expect("sound");
        assert!(now >= durable);
        durable = now;
    }
    let found = open(dir.path());
    assert_eq!(found.groups[&GROUP].accepted(), (ballot, Index(500)));
    assert_eq!(found.groups[&GROUP].log().get(Index(321)), b"321");
    wal.close().expect("sound");
}

#[test]
fn snapshot_is_reported_only_after_its_record_is_durable() {
    let dir = dir();
    let mut wal = open(dir.path()).wal;
    let ballot = Ballot { round: 1, priority: 0, node: NODE };
    let (from, entries) = (Index(9), Entries::none());
    let sync = Record::Sync { ballot, from, entries, snapshot: true };
    let created = Record::Created { group: GROUP, node: NODE };
    wal.append(GROUP, &[created, Record::Promise(ballot), sync]);
    assert_eq!(wal.snapshot_named().expect("sound"), None);
    wal.write().expect("sound");
    assert_eq!(wal.snapshot_named().expect("sound"), Some((GROUP, Index(9))));
    assert_eq!(wal.snapshot_named().expect("sound"), None);
}

#[test]
fn data_directory_is_formatted_once_and_used_by_one_process() {
    let dir = dir();
    let path = dir.path().join("a/b");
    let identity = Identity::new("main", NODE, "nodes 1");
    let open = || DataDir::open(Disk, &path, &identity);
    assert!(line(open()).ends_with("a/b: missing, or not formatted"));
    assert!(!path.exists());
    identity::create_dir(&path).expect("writable");
    identity::format(&Disk, &path, &identity::Record::founder(identity.clone(), DiskId(7)))
        .expect("a new directory");
    let again =
        identity::format(&Disk, &path, &identity::Record::founder(identity.clone(), DiskId(8)))
            .expect_err("formatted");
    let expected = "a/b: already formatted for node 1 of cluster main; start that node";
    assert!(again.to_string().contains(expected), "{again}");
    let log = Position { segment: 1, offset: 48 };
    let mut held = open().expect("formatted");
    assert!(held.is_new() && !held.record().is_admitted);
    let refused = line(open());
    let expected = "a/b/lock: another process uses this data directory; stop that process";
    assert!(refused.contains(expected), "{refused}");
    held.record_start(log).expect("sound");
    let known = Known { disk: DiskId(0xabc), version: Version(9 << 32) };
    let mut record = held.record().clone();
    (record.peers, record.is_admitted) = ([(NodeId(2), known)].into(), true);
    held.write(record.clone()).expect("sound");
    drop(held);
    let mut again = open().expect("free again");
    assert_eq!((again.record(), again.is_new()), (&record, false));
    again.record_start(log).expect("sound");
    assert_eq!(again.record(), &record, "no peer has recorded the version of the first start");
}

#[test]
fn files_of_a_node_are_private_to_its_user() {
    let dir = dir();
    let path = dir.path().join("data");
    identity::create_dir(&path).expect("sound");
    let identity = Identity::new("main", NODE, "nodes 1");
    identity::format(&Disk, &path, &identity::Record::founder(identity, DiskId(1)))
        .expect("an empty directory");
    open(&path).wal.close().expect("sound");
    let images = Images::new(Disk, &path);
    images.save(GROUP, Index(1), |put| put(b"the image")).expect("sound");
    let mode = |path: &Path| fs::metadata(path).expect("it is there").permissions().mode();
    assert_eq!(mode(&path) & 0o077, 0, "the directory");
    for entry in fs::read_dir(&path).expect("readable") {
        let path = entry.expect("readable").path();
        assert_eq!(mode(&path) & 0o077, 0, "{}", path.display());
    }
}

#[test]
fn data_directory_of_another_node_or_program_is_refused() {
    let dir = dir();
    let (path, file) = (dir.path(), dir.path().join("identity"));
    let main = Identity::new("main", NODE, "nodes 1,2");
    let open = |identity: &Identity| DataDir::open(Disk, path, identity);
    identity::format(&Disk, path, &identity::Record::founder(main.clone(), DiskId(7)))
        .expect("an empty directory");
    let (other, second) = (Identity::new("other", NODE, "nodes 1,2"), NodeId(2));
    for other in [other, Identity::new("main", second, "nodes 1,2")] {
        let expected =
            format!("{}: found node 1 of cluster main, expected {other}", file.display());
        assert_eq!(line(open(&other)), expected);
    }
    let refused = line(open(&Identity::new("main", NODE, "nodes 1,2,3")));
    assert!(refused.contains("found nodes 1,2, expected nodes 1,2,3; undo"), "{refused}");
    let text = fs::read_to_string(&file).expect("readable");
    for byte in 0..text.len() {
        let mut damaged = text.clone().into_bytes();
        damaged[byte] ^= 1;
        fs::write(&file, damaged).expect("writable");
        open(&main).map(|_| ()).expect_err("damaged");
    }
    fs::write(&file, text.replace("format 6", "format 7")).expect("writable");
    let expected = format!("{}: found format 7, expected format 6", file.display());
    assert!(line(open(&main)).starts_with(&format!("{expected}; a later release wrote it")));
    fs::remove_file(&file).expect("there");
    fs::write(path.join("wal-0000000000000007.log"), "").expect("writable");
    let refused = line(open(&main));
    assert!(refused.contains("found wal-0000000000000007.log but no identity"), "{refused}");
    identity::format(&Disk, path, &identity::Record::founder(main, DiskId(8)))
        .expect_err("not empty");
    assert!(!file.exists());
}

#[test]
fn damaged_images_are_refused_and_old_ones_removed() {
    let dir = dir();
    let images = Images::new(Disk, dir.path());
    for index in [3, 8, 20] {
        images.save(GROUP, Index(index), |put| put(b"the image")).expect("sound");
        images.save(GroupId(6), Index(index), |put| put(b"of another")).expect("sound");
    }
    images.retire(GROUP, Index(8)).expect("sound");
    assert!(matches!(images.load(GROUP, Index(3)), Err(Unusable::Machine(_))));
    let sound = images.load(GROUP, Index(8)).expect("sound");
    assert_eq!(sound.bytes().as_deref(), Some(&b"the image"[..]));
    let other = images.load(GroupId(6), Index(3)).expect("sound");
    assert_eq!(other.bytes().as_deref(), Some(&b"of another"[..]));
    let file = dir.path().join("snapshot-5-0000000000000008.img");
    let bytes = fs::read(&file).expect("readable");
    for bit in 0..bytes.len() * 8 {
        let mut flipped = bytes.clone();
        flipped[bit / 8] ^= 1 << (bit % 8);
        fs::write(&file, flipped).expect("writable");
        images.load(GROUP, Index(8)).expect_err("damaged");
    }
    for size in 0..bytes.len() {
        fs::write(&file, &bytes[..size]).expect("writable");
        images.load(GROUP, Index(8)).expect_err("cut");
    }
    fs::copy(dir.path().join("snapshot-5-0000000000000020.img"), &file).expect("sound");
    images.load(GROUP, Index(8)).expect_err("another image");
    assert_eq!(fs::read_dir(dir.path()).expect("readable").count(), 5);
}

#[test]
fn image_in_a_truncated_file_is_an_error_and_not_a_crash() {
    let dir = dir();
    let images = Images::new(Disk, dir.path());
    let image = images.save(GROUP, Index(3), |put| put(&[7; 9000])).expect("sound");
    let file = File::options().write(true).open(dir.path().join("snapshot-5-0000000000000003.img"));
    file.expect("there").set_len(0).expect("writable");
    assert!(image.bytes().is_none());
}
