//! Damaged logs: truncation, flipped bits, missing parts, and records that no node writes.

use super::workload::{DIR, LARGE, SMALL};
use super::{open, position, seed, segment, segments, written};
use fastrand::Rng;
use node::storage::Storage;
use node::storage::simulated::TestDisk;
use node::wal::format::{self, HEADER_BYTES, Header, Item};
use node::wal::{Damage, Options, Refused, Wal};
use quorate_core::protocol::{
    Ballot, Contradiction, Durable, Entries, GroupId, Index, NodeId, Record,
};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

#[test]
#[ignore = "slow"]
fn truncated_log_yields_an_earlier_state() {
    let (disk, workload) = written(LARGE, 14, false);
    let last = *segments(&disk).last().expect("a log");
    let whole = disk.bytes(&segment(last)).expect("it is there");
    // With zeros after the truncation, a record that ends in zeros may still be complete.
    for zeros in [0, whole.len()] {
        let mut found = BTreeSet::new();
        for size in 0..=whole.len() {
            let disk = disk.copy();
            let mut bytes = whole[..size].to_vec();
            bytes.resize(size.max(zeros), 0);
            disk.set(&segment(last), bytes);
            // The size was not synced.
            match Wal::open(disk, Path::new(DIR), Options { segment_bytes: 0, ..LARGE }) {
                Ok(opened) => {
                    let at = position(&workload.history, &opened.groups).expect("an earlier state");
                    assert!(found.last() <= Some(&at), "cut at {size}: {at}, before {found:?}");
                    found.insert(at);
                }
                Err(Refused::Damaged { offset: 0, damage: Damage::Header, .. }) => {
                    assert!(size < HEADER_BYTES);
                }
                Err(refused) => panic!("cut at {size}: {refused}"),
            }
        }
        assert_eq!(found.last(), Some(&(workload.history.len() - 1)));
        assert!(found.len() > 5, "too few records");
    }
}

#[test]
#[ignore = "slow"]
fn truncated_file_is_refused_after_its_size_was_synced() {
    let (disk, _) = written(LARGE, 14, false);
    let whole = disk.bytes(&segment(1)).expect("it is there");
    let batches = batches(&whole);
    // The second mark shows that the first batch was synced.
    let second_mark = batches[1][0];
    let ends: BTreeSet<usize> = batches.into_iter().flatten().collect();
    let end = *ends.last().expect("there are records");
    for size in HEADER_BYTES..=whole.len() {
        let disk = disk.copy();
        disk.set(&segment(1), whole[..size].to_vec());
        let is_refused = match Wal::open(disk, Path::new(DIR), LARGE) {
            Ok(_) => false,
            Err(Refused::Damaged { damage: Damage::Truncated, .. }) => true,
            Err(refused) => panic!("cut at {size}: {refused}"),
        };
        let is_within_record = size > second_mark && size < end && !ends.contains(&size);
        assert_eq!(is_refused, is_within_record, "cut at {size}");
    }
}

#[test]
fn loss_at_the_end_of_a_log_is_refused_if_its_position_was_recorded() {
    let (disk, _) = written(SMALL, 30, false);
    let opened = open(&disk).expect("a sound log");
    let known = Options { durable: Some(opened.wal.close().expect("a sound disk")), ..SMALL };
    let reopen = |disk: TestDisk| Wal::open(disk, Path::new(DIR), known).map(|_| ());
    reopen(disk.copy()).expect("nothing is missing");
    let numbers = segments(&disk);
    let last = segment(numbers[numbers.len() - 1]);
    let whole = disk.bytes(&last).expect("it is there");
    let mut ends: Vec<usize> = batches(&whole).into_iter().flatten().collect();
    assert!(ends.len() > 3, "too few records");
    ends.pop();
    for end in ends.into_iter().chain([HEADER_BYTES]) {
        for size in [end, whole.len()] {
            let (disk, mut bytes) = (disk.copy(), whole[..end].to_vec());
            bytes.resize(size, 0);
            disk.set(&last, bytes);
            let refused = reopen(disk).expect_err("records are missing");
            let Refused::Damaged { file, offset, .. } = refused else { panic!("{refused}") };
            assert_eq!((file, offset), (last.clone(), end as u64));
        }
    }
    disk.remove(&last).expect("it is there");
    let refused = reopen(disk).expect_err("a segment is missing");
    assert!(matches!(&refused, Refused::Missing { file } if *file == last), "{refused}");
}

#[test]
#[ignore = "slow"]
fn flipped_bit_is_reported_unless_it_is_in_the_last_batch() {
    for close in [true, false] {
        let (disk, workload) = written(SMALL, 25, close);
        let numbers = segments(&disk);
        assert!(numbers.len() > 2, "too few segments");
        let mut met = BTreeMap::new();
        for number in &numbers {
            let bytes = disk.bytes(&segment(*number)).expect("it is there");
            let last_batch = match &batches(&bytes)[..] {
                [.., before, _] => *before.last().expect("a mark, at least"),
                [_] | [] => HEADER_BYTES,
            };
            for bit in 0..bytes.len() * 8 {
                let disk = disk.copy();
                let mut flipped = bytes.clone();
                flipped[bit / 8] ^= 1 << (bit % 8);
                disk.set(&segment(*number), flipped);
                let place = format!("bit {bit} of segment {number}");
                let outcome = match open(&disk) {
                    Err(Refused::Damaged { file, offset, .. }) => {
                        assert_eq!(file, segment(*number), "{place}");
                        assert!(offset <= bit as u64 / 8, "{place}");
                        "damaged"
                    }
                    Err(Refused::Version { .. }) => "version",
                    Err(refused) => panic!("{place}: {refused}"),
                    Ok(opened) if opened.groups == *workload.states() => "no loss",
                    Ok(opened) => {
                        assert!(!close, "{place}: lost records of a closed log");
                        assert!(bit / 8 >= last_batch && *number == numbers[numbers.len() - 1]);
                        assert!(opened.torn_bytes > 0, "{place}: a loss that was not reported");
                        position(&workload.history, &opened.groups).expect("a prefix");
                        "torn"
                    }
                };
                *met.entry(outcome).or_insert(0) += 1;
            }
        }
        println!("{met:?}");
        assert!(met["damaged"] > 5000, "too few damaged logs");
    }
}

/// Returns the end of each record, by batch. Each batch starts with a mark.
fn batches(bytes: &[u8]) -> Vec<Vec<usize>> {
    let (mut at, mut batches) = (HEADER_BYTES, vec![]);
    while let Ok((item, size)) = format::take(&bytes[at..]) {
        at += size;
        if matches!(item, Item::Mark { .. }) {
            batches.push(vec![]);
        }
        batches.last_mut().expect("a mark comes first").push(at);
    }
    batches
}

#[test]
fn bad_record_is_a_torn_tail_unless_a_later_mark_covers_it() {
    let several = |count: usize| {
        let (disk, workload) = written(LARGE, count, false);
        let bytes = disk.bytes(&segment(1)).expect("it is there");
        let batches = batches(&bytes);
        let fits = batches.len() > 1 && batches[batches.len() - 1].len() > 3;
        fits.then_some((disk, workload, bytes, batches))
    };
    let (disk, workload, bytes, batches) = (2..30).find_map(several).expect("some batch is long");
    let [.., before, last] = &batches[..] else { unreachable!("the batch was chosen for this") };
    // Damages the last byte of the first record after the mark; two more records follow.
    let (before, last, last_mark) = (before[1] - 1, last[1] - 1, last[0] - 1);
    let damage = |at: usize| {
        let disk = disk.copy();
        let mut bytes = bytes.clone();
        bytes[at] ^= 1;
        disk.set(&segment(1), bytes);
        disk
    };
    let opened = open(&damage(last)).expect("unsynced pages are written in any order");
    assert!(opened.torn_bytes > 0);
    assert!(position(&workload.history, &opened.groups) < Some(workload.history.len() - 1));
    let refused = open(&damage(before)).map(|_| ()).expect_err("this was synced");
    let Refused::Damaged { damage: Damage::MarkedGood(_), .. } = refused else {
        panic!("{refused}");
    };
    // The removed records do not reappear, whatever is written in their place.
    let restarted = damage(last);
    let found = open(&restarted).expect("a torn tail").groups;
    let again = open(&restarted).expect("sound");
    assert_eq!((again.groups, again.torn_bytes), (found, 0));
    // The mark of a start covers the records that it found: damage to them is not a torn tail any
    // more.
    let restarted = damage(last_mark);
    drop(open(&restarted).expect("a torn tail"));
    let mut bytes = restarted.bytes(&segment(1)).expect("it is there");
    bytes[before] ^= 1;
    restarted.set(&segment(1), bytes);
    assert!(matches!(open(&restarted), Err(Refused::Damaged { .. })));
}

#[test]
fn impossible_records_are_refused_with_their_position() {
    let (group, node) = (GroupId(2), SMALL.node);
    let header = |oldest| Header { node, number: 2, oldest, previous_bytes: 0, salt: 9 }.encode();
    let created = Record::Created { group, node };
    let mut state = Durable::default();
    [created.clone(), Record::Boot(1)].iter().for_each(|r| state.replay(r).expect("legal"));
    let refused = |oldest: u64, write: &dyn Fn(&mut Vec<u8>)| {
        let (disk, mut bytes) = (TestDisk::default(), header(oldest).to_vec());
        write(&mut bytes);
        disk.set(&segment(2), bytes);
        match open(&disk) {
            Err(Refused::Damaged { offset, damage, .. }) => Some((offset as usize, damage)),
            Err(refused) => panic!("{refused}"),
            Ok(_) => None,
        }
    };
    let put = |record: &Record, bytes: &mut Vec<u8>| format::put(group, record, bytes);
    let second = HEADER_BYTES + format::FRAME_BYTES + 2;
    let wrong = |contradiction| Damage::Contradiction(group, contradiction);

    let checkpoint = |bytes: &mut Vec<u8>| {
        format::put_checkpoint(&state.summary().expect("it was created"), bytes);
    };
    assert_eq!(refused(2, &checkpoint), None);
    let differs = |bytes: &mut Vec<u8>| {
        put(&created, bytes);
        checkpoint(bytes);
    };
    assert_eq!(refused(2, &differs), Some((second, wrong(Contradiction::Checkpoint))));
    let no_beginning = |bytes: &mut Vec<u8>| put(&Record::Boot(2), bytes);
    assert_eq!(refused(2, &no_beginning), Some((HEADER_BYTES, Damage::NoBeginning(group))));
    let twice = |bytes: &mut Vec<u8>| (0..2).for_each(|_| put(&created, bytes));
    assert_eq!(refused(2, &twice), Some((second, wrong(Contradiction::CreatedTwice))));
    let stranger = Record::Created { group, node: NodeId(7) };
    let other = wrong(Contradiction::OtherReplica(group, NodeId(7)));
    assert_eq!(refused(2, &|bytes| put(&stranger, bytes)), Some((HEADER_BYTES, other)));
    let strange = Some((HEADER_BYTES, Damage::StrangeMark));
    assert_eq!(refused(2, &|bytes| format::put_mark(8, 0, bytes)), strange);
    assert_eq!(refused(2, &|bytes| format::put_mark(9, 49, bytes)), strange);
    assert_eq!(refused(2, &|bytes| format::put_mark(9, 48, bytes)), None);
    let (ballot, index, entries) = (Ballot::NONE, Index(0), Entries::none());
    let unknown = |bytes: &mut Vec<u8>| {
        put(&Record::Append { ballot, index, entries: entries.clone() }, bytes);
        bytes[HEADER_BYTES + 12] = 77;
        let checksum = crc32c::crc32c(&bytes[HEADER_BYTES..][..4]);
        let checksum = crc32c::crc32c_append(checksum, &bytes[HEADER_BYTES + 8..]);
        bytes[HEADER_BYTES + 4..][..4].copy_from_slice(&checksum.to_le_bytes());
    };
    assert_eq!(refused(2, &unknown), Some((HEADER_BYTES, Damage::Unknown)));
}

#[test]
fn entry_that_looks_like_a_mark_is_not_one() {
    let (disk, _) = written(LARGE, 4, false);
    let mut bytes = disk.bytes(&segment(1)).expect("it is there");
    let end = *batches(&bytes).last().and_then(|batch| batch.last()).expect("several batches");
    bytes.truncate(end);
    bytes.extend_from_slice(b"torn");
    format::put_mark(12345, bytes.len() as u64, &mut bytes);
    disk.set(&segment(1), bytes);
    assert!(open(&disk).expect("a torn tail").torn_bytes > 4);
}

#[test]
fn missing_and_foreign_segments_are_refused() {
    let (disk, _) = written(SMALL, 30, true);
    let numbers = segments(&disk);
    assert!(numbers.len() > 2);
    let kept = |without: u64| {
        let partial = TestDisk::default();
        for number in numbers.iter().filter(|number| **number != without) {
            partial.set(&segment(*number), disk.bytes(&segment(*number)).expect("it is there"));
        }
        partial
    };
    for number in &numbers[..numbers.len() - 1] {
        match open(&kept(*number)) {
            Err(Refused::Missing { file }) => assert_eq!(file, segment(*number)),
            Err(refused) => panic!("{refused}"),
            Ok(_) => panic!("the loss of segment {number} was not noticed"),
        }
    }
    assert!(matches!(open(&TestDisk::default()), Err(Refused::Missing { .. })));
    let foreign = Options { node: NodeId(4), ..SMALL };
    let refused = Wal::open(disk.clone(), Path::new(DIR), foreign).map(|_| ());
    let line = refused.expect_err("another node's").to_string();
    assert!(line.ends_with("found the log of node n3, expected n4"), "{line}");
    let swapped = kept(numbers[0]);
    swapped.set(&segment(numbers[0]), disk.bytes(&segment(numbers[1])).expect("it is there"));
    assert!(matches!(open(&swapped), Err(Refused::Damaged { .. })));
}

#[test]
#[ignore = "slow"]
fn every_record_has_one_encoding() {
    let mut random = Rng::with_seed(seed());
    let (disk, _) = written(SMALL, 30, true);
    let valid: Vec<Vec<u8>> =
        segments(&disk).iter().map(|n| disk.bytes(&segment(*n)).expect("it is there")).collect();
    let mut decoded = 0;
    for _ in 0..200_000 {
        // A valid record with one byte changed and the right checksum.
        let bytes = &valid[random.u64(..valid.len() as u64) as usize];
        let mut at = HEADER_BYTES;
        for _ in 0..random.u64(..5) {
            at += format::take(&bytes[at..]).map_or(0, |(_, size)| size);
        }
        let Ok((_, size)) = format::take(&bytes[at..]) else { continue };
        let mut record = bytes[at..at + size].to_vec();
        let change = random.u64(..size as u64) as usize;
        record[change] = random.u64(..256) as u8;
        record.truncate(size - (random.u64(..4) / 3) as usize);
        let checksum = crc32c::crc32c(&record[..4]);
        let checksum = crc32c::crc32c_append(checksum, &record[8..]);
        record[4..8].copy_from_slice(&checksum.to_le_bytes());
        let Ok((item, size)) = format::take(&record) else { continue };
        decoded += 1;
        let mut again = Vec::new();
        match item {
            Item::Record(group, r) => format::put(group, &r, &mut again),
            Item::Mark { salt, synced } => format::put_mark(salt, synced, &mut again),
            Item::Checkpoint(summary) => format::put_checkpoint(&summary, &mut again),
            Item::Copy(group, index, entries) => {
                format::put_copy(group, index, &entries, &mut again);
            }
        }
        // Earlier releases log any command without the mark of level 3, so only that may be added.
        if again[12] == record[12] + 64 {
            again[12] = record[12];
            let checksum = crc32c::crc32c_append(crc32c::crc32c(&again[..4]), &again[8..]);
            again[4..8].copy_from_slice(&checksum.to_le_bytes());
            let unmarked = format::take(&again).map(|(item, _)| item);
            let Ok(
                Item::Record(_, Record::Append { entries, .. } | Record::Sync { entries, .. })
                | Item::Copy(_, _, entries),
            ) = unmarked
            else {
                panic!("a mark without entries: {record:?}");
            };
            assert!(quorate_core::kv::mvcc::Command::has_level_3(&entries), "{record:?}");
        }
        assert_eq!(again, record[..size]);
    }
    assert!(decoded > 10_000);
}
