//! Golden files of levels 2 and 3: their commands, the images of the states after them, and backups. To change them is
//! to change a format: existing data could not be read any more. `REWRITE=1` rewrites them.

use std::fs;
use std::path::PathBuf;

use node::backup::{Head, Reader, Writer};
use quorate_client::wire::SessionId;
use quorate_core::kv::mvcc::{
    Check, Command, Compare, Delete, GUARD, Horizon, LeaseId, Operation, Put, Range, Receipt,
    Relation, Span, Stamp, Step, Target, Txn, Upgrade,
};
use quorate_core::kv::{self, Store};
use quorate_core::protocol::{Index, StateMachine};

const LEASE: LeaseId = LeaseId(7);

fn path(name: &str) -> PathBuf {
    [env!("CARGO_MANIFEST_DIR"), "tests/golden/level-2", name].iter().collect()
}

/// Compares `bytes` with the golden file, or writes it.
fn check(name: &str, bytes: &[u8]) {
    if std::env::var_os("REWRITE").is_some() {
        fs::write(path(name), bytes).expect("writable");
    }
    assert!(fs::read(path(name)).expect("it is there") == bytes, "{name}: the format has changed");
}

fn put(key: &'static str, value: &'static str, lease: LeaseId) -> Step<'static> {
    Step::Put(Put { key: key.as_bytes(), value: value.as_bytes(), lease, ..Put::default() })
}

fn stamp(created: i64, modified: i64, version: i64, lease: LeaseId) -> Stamp {
    Stamp { created, modified, version, lease }
}

/// Returns a transaction with each kind of compare and of step.
fn transaction() -> Txn<'static> {
    let span = Span { key: b"old", end: b"ole" };
    let compares = [
        (Relation::Equal, Target::Version(1)),
        (Relation::Greater, Target::Created(0)),
        (Relation::Less, Target::Modified(2)),
        (Relation::NotEqual, Target::Value(b"w")),
        (Relation::Equal, Target::Lease(LeaseId::NONE)),
    ];
    let kept = Put { key: b"loaded", keeps_value: true, keeps_lease: true, ..Put::default() };
    Txn {
        compares: compares.map(|(relation, target)| Compare { span, relation, target }).into(),
        success: vec![
            Step::Txn(Txn::of(put("lock", "mine", LEASE))),
            Step::Range(Range { revision: 50, ..Range::default() }),
            Step::Delete(Delete { span, returns_old: false }),
            Step::Put(kept),
        ],
        failure: vec![put("never", "", LeaseId::NONE)],
    }
}

/// Returns a log with each kind of command. It leaves a lease with a key, a part, and all receipts.
fn entries() -> Vec<Vec<u8>> {
    let (session, mut entries) = (SessionId(1), vec![Vec::new(), Vec::new()]);
    kv::Command::OPEN.encode(&mut entries[0]);
    let operation = kv::Operation::Put { key: b"old", value: b"v" };
    kv::Command { session, number: 1, acknowledged: 0, operation }.encode(&mut entries[1]);
    entries.push(Upgrade { history_bytes: 1 << 20 }.encode());
    let mut joined = Vec::new();
    Operation::Txn(Txn::of(put("joined", "of parts", LeaseId::NONE))).encode(&mut joined);
    let operations = [
        Operation::Part(&joined[..9]),
        Operation::Part(&joined[9..]),
        Operation::Part(b"waits"),
        Operation::Advance { revision: 50, if_empty: false },
        Operation::Load(vec![(b"loaded", stamp(20, 30, 3, LeaseId::NONE), b"x")]),
        Operation::Join(vec![Index(3), Index(4)]),
        Operation::Grant { lease: LEASE, ttl_s: 60 },
        Operation::Grant { lease: LeaseId(8), ttl_s: 5 },
        Operation::Renew(LEASE),
        Operation::Expire { lease: LEASE, renewed_at: Index(9) },
        Operation::Revoke(LeaseId(8)),
        Operation::Txn(transaction()),
        Operation::Compact(51),
    ];
    for (number, operation) in (2..).zip(operations) {
        let mut entry = Vec::new();
        Command { session, number, acknowledged: 0, operation }.encode(&mut entry);
        entries.push(entry);
    }
    entries
}

#[test]
fn commands_their_replies_and_image_3_equal_their_golden_files() {
    let hex = |bytes: &[u8]| bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>();
    let (entries, mut store) = (entries(), Store::default());
    let mut text = "# Each entry of a log, and the value of its reply.\n".to_owned();
    for (index, entry) in (0..).zip(&entries) {
        let reply = store.apply(Index(index), entry);
        text += format!("{} {}", hex(entry), hex(reply.value())).trim_end();
        text.push('\n');
    }
    check("entries.hex", text.as_bytes());
    let mut image = Vec::new();
    store.encode(&mut |bytes| image.extend_from_slice(bytes));
    check("state.image", &image);

    let end = Index(entries.len() as u64);
    let mut read = Store::decode(&image, end).expect("it is an image");
    assert!(image[0] == 3 && read == store);
    let view = read.view().expect("it is at level 2");
    assert_eq!((view.revision(), view.floor(), read.key_count()), (52, 51, 3));
    assert_eq!(view.get(b"loaded").map(|it| it.stamp()), Some(stamp(20, 52, 4, LeaseId::NONE)));
    assert!(view.lease(LEASE).expect("it was renewed in time").keys().eq([b"lock"]));
    assert!(image.windows(5).any(|bytes| bytes == b"waits"));
    let retried = read.apply(end, &entries[entries.len() - 2]);
    let Receipt { result, before, after, count, .. } =
        Receipt::decode(retried.value()).expect("the session has kept it");
    assert_eq!((result, before, after, count), (Ok(true), 51, 52, 1));
}

#[test]
fn commands_of_level_3_and_images_4_to_6_equal_their_golden_files() {
    let (mut store, mut entries) = (Store::default(), entries());
    let check_of_rights = Check { version: 1, revision: 52 };
    let large = "v".repeat(2 << 20).leak();
    let operations = [
        Operation::Txn(Txn::of(put("large", large, LeaseId::NONE))),
        Operation::Txn(Txn::of(Step::Delete(Delete {
            span: Span::of(b"large"),
            returns_old: false,
        }))),
        Operation::Register { version: Some(0), edits: vec![(GUARD, Some(b"")), (b"gone", None)] },
        Operation::Checked(check_of_rights, Operation::Txn(Txn::of(put("k", "v", LEASE))).into()),
    ];
    for (number, operation) in (100..).zip(operations) {
        let mut entry = Vec::new();
        Command { session: SessionId(1), number, acknowledged: 99, operation }.encode(&mut entry);
        entries.push(entry);
    }
    check("level-3.entries", &entries[entries.len() - 2..].concat());
    for (index, entry) in (0..).zip(&entries) {
        store.apply(Index(index), entry);
        let version = match entries.len() as u64 - index {
            3 => {
                store = store
                    .without_surplus(Horizon { revision: 54, floor: 51 })
                    .expect("it is large");
                4
            }
            2 => 6,
            1 => 5,
            _ => continue,
        };
        let mut image = Vec::new();
        store.encode(&mut |bytes| image.extend_from_slice(bytes));
        check(&format!("state-{version}.image"), &image);
        assert!(
            image[0] == version && Store::decode(&image, Index(index + 1)).as_ref() == Ok(&store)
        );
    }
    assert!(
        store.view().is_some_and(|view| view.get(b"k").is_some() && view.registry().is_guarded())
    );
}

#[test]
fn images_4_to_6_of_6e8fbaa_are_read() {
    for (version, entries, revision) in [(4, 18, 54), (6, 19, 54), (5, 20, 55)] {
        let image = fs::read(format!("tests/releases/6e8fbaa/images/state-{version}.image"));
        let store = Store::decode(&image.expect("it is there"), Index(entries)).expect("an image");
        let view = store.view().expect("it is above level 1");
        assert_eq!(view.revision(), revision, "image {version}");
        assert_eq!(
            view.get(b"loaded").map(|pair| pair.stamp()),
            Some(stamp(20, 52, 4, LeaseId::NONE))
        );
        assert!(view.get(b"large").is_none() && view.lease(LEASE).is_some());
        assert_eq!(view.registry().is_guarded(), version > 4);
    }
}

#[test]
fn backup_of_format_2_equals_its_golden_file() {
    let pairs: [(&[u8], Stamp, &[u8]); 4] = [
        (b"a", stamp(2, 9, 3, LeaseId::NONE), b""),
        (b"binary\xff", stamp(3, 3, 1, LeaseId::NONE), b"\0\xff"),
        (b"ended", stamp(4, 4, 1, LeaseId(8)), b"its lease is not listed"),
        (b"lock", stamp(5, 5, 1, LEASE), b"mine"),
    ];
    let dir = tempfile::tempdir().expect("a directory");
    let mut writer = Writer::create(&dir.path().join("new")).expect("a new file");
    writer.set_head(&Head { revision: 9, leases: vec![(LEASE, 60)], users: Vec::new() });
    pairs.iter().for_each(|(key, stamp, value)| writer.pair(key, *stamp, value).expect("written"));
    writer.finish().expect("written");
    check("keys.backup", &fs::read(dir.path().join("new")).expect("it was written"));

    // A program that was written for format 1 gets the plain values.
    let mut expected = pairs.iter().map(|(key, _, value)| (*key, *value));
    let check = |key: &[u8], value: &[u8]| assert_eq!(Some((key, value)), expected.next());
    assert_eq!(Reader::verify(&path("keys.backup"), check).expect("intact"), 4);
}
