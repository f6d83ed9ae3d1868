//! Golden files of the log, one for each kind of record. To change them is to change the format:
//! existing logs could not be read any more. `REWRITE=1` rewrites them.

use node::wal::format::{self, Header, Item};
use quorate_core::kv::mvcc::Upgrade;
use quorate_core::protocol::{Ballot, Durable, Entries, GroupId, Index, NodeId, Record};
use std::fs;
use std::path::Path;

const GROUP: GroupId = GroupId(0x0a0b_0c0d);
const NODE: NodeId = NodeId(0x0102);
const BALLOT: Ballot = Ballot { round: 0x1122_3344_5566_7788, priority: 9, node: NODE };

fn records() -> [(&'static str, Record); 11] {
    let entries = || Entries::of([b"".as_slice(), b"put k", b"v"]);
    let sync = |snapshot| {
        let (ballot, from, entries) = (BALLOT, Index(4), entries());
        Record::Sync { ballot, from, entries, snapshot }
    };
    let upgrade = || Entries::of([b"v".as_slice(), &Upgrade { history_bytes: 1 << 20 }.encode()]);
    [
        ("created", Record::Created { group: GROUP, node: NODE }),
        ("boot", Record::Boot(1)),
        ("promise", Record::Promise(BALLOT)),
        ("append", Record::Append { ballot: BALLOT, index: Index(7), entries: entries() }),
        ("sync", sync(false)),
        ("sync-snapshot", sync(true)),
        ("append-upgrade", Record::Append { ballot: BALLOT, index: Index(7), entries: upgrade() }),
        (
            "sync-upgrade",
            Record::Sync { ballot: BALLOT, from: Index(4), entries: upgrade(), snapshot: false },
        ),
        (
            "append-level-3",
            Record::Append {
                ballot: BALLOT,
                index: Index(7),
                entries: Entries::of([b"\x1a".as_slice()]),
            },
        ),
        ("decided", Record::Decided(Index(9))),
        ("trim", Record::Trim { snapshot: Index(8), first: Index(6) }),
    ]
}

/// Returns the state after some of the records above.
fn state() -> Durable {
    let mut state = Durable::default();
    for name in ["created", "boot", "promise", "sync-snapshot", "append"] {
        let (_, record) = records().into_iter().find(|(of, _)| *of == name).expect("listed");
        state.replay(&record).expect("legal in this order");
    }
    state
}

#[test]
fn every_kind_of_record_equals_its_golden_file() {
    for (name, record) in records() {
        let mut bytes = Vec::new();
        format::put(GROUP, &record, &mut bytes);
        check(name, &record.to_string(), &bytes);
        assert_eq!(format::take(&bytes), Ok((Item::Record(GROUP, record), bytes.len())));
    }
    let (state, mut bytes) = (state(), Vec::new());
    let summary = state.summary().expect("it was created");
    format::put_checkpoint(&summary, &mut bytes);
    check("checkpoint", "the numbers of a state", &bytes);
    assert_eq!(format::take(&bytes), Ok((Item::Checkpoint(summary), bytes.len())));
    bytes.clear();
    let entries = state.log().slice(Index(4), Index(7), usize::MAX);
    format::put_copy(GROUP, Index(4), &entries, &mut bytes);
    check("copy", "copy of 4..7", &bytes);
    assert_eq!(format::take(&bytes), Ok((Item::Copy(GROUP, Index(4), entries), bytes.len())));
    bytes.clear();
    format::put_mark(0xfeed, 77, &mut bytes);
    check("mark", "mark 77, salt feed", &bytes);
    assert_eq!(format::take(&bytes), Ok((Item::Mark { salt: 0xfeed, synced: 77 }, bytes.len())));
}

#[test]
fn header_equals_its_golden_file() {
    let header = Header { node: NODE, number: 3, oldest: 2, previous_bytes: 500, salt: 0xfeed };
    let bytes = header.encode();
    check("header", "header of segment 3", &bytes);
    assert_eq!(Header::decode(&bytes), Ok(header));
}

fn check(name: &str, title: &str, bytes: &[u8]) {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/wal");
    let path = dir.join(format!("{name}.hex"));
    let line = |line: &[u8]| line.iter().map(|byte| format!("{byte:02x} ")).collect::<String>();
    let lines: Vec<String> =
        bytes.chunks(16).map(|bytes| line(bytes).trim_end().to_owned()).collect();
    let text = format!("# {title}\n{}\n", lines.join("\n"));
    if std::env::var_os("REWRITE").is_some() {
        fs::create_dir_all(&dir).expect("writable");
        fs::write(&path, &text).expect("writable");
    }
    let golden = fs::read_to_string(&path).unwrap_or_default();
    assert_eq!(golden, text, "{} (REWRITE=1 accepts this)", path.display());
}
