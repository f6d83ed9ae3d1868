//! The log and the snapshots after a crash or damage: everything reported as durable is there,
//! nothing else appears, and damage is reported with its position.

#[path = "wal_crash/damage.rs"]
mod damage;
#[path = "wal_crash/files.rs"]
mod files;
#[path = "wal_crash/golden.rs"]
mod golden;
#[path = "wal_crash/migration.rs"]
mod migration;
#[path = "wal_crash/workload.rs"]
mod workload;

use node::storage::Storage;
use node::storage::simulated::{Crash, Fault, TestDisk};
use node::wal::format::Header;
use node::wal::{Opened, Options, Refused, SyncMode, Wal, WriteNumber};
use quorate_core::protocol::{Ballot, Entries, GroupId, Index, Record};
use std::path::{Path, PathBuf};
use std::sync::mpsc;
use std::time::Duration;
use workload::{DIR, LARGE, SMALL, States, Workload, image, start};

/// Returns the seed, which is printed; `SEED=` sets it.
fn seed() -> u64 {
    let seed = std::env::var("SEED").ok().and_then(|seed| seed.parse().ok()).unwrap_or(7);
    println!("SEED={seed}");
    seed
}

fn open(disk: &TestDisk) -> Result<Opened<TestDisk>, Refused> {
    Wal::open(disk.clone(), Path::new(DIR), SMALL)
}

fn segment(number: u64) -> PathBuf {
    Path::new(DIR).join(format!("wal-{number:016}.log"))
}

fn segments(disk: &TestDisk) -> Vec<u64> {
    let names = disk.list(Path::new(DIR)).expect("lists never fail here");
    let digits = |name: &String| name.strip_prefix("wal-")?.strip_suffix(".log")?.parse().ok();
    let mut numbers: Vec<u64> = names.iter().filter_map(digits).collect();
    numbers.sort();
    numbers
}

/// Returns a disk with `batches` batches, and the workload that wrote them. `close`: whether the
/// log was closed.
fn written(options: Options, batches: usize, close: bool) -> (TestDisk, Workload) {
    let (disk, seed) = (TestDisk::default(), seed());
    let (mut opened, images) = start(&disk, options).expect("a sound disk");
    let mut workload = Workload::new(&disk, seed);
    workload.run(&mut opened.wal, &images, batches).expect("a sound disk");
    if close {
        opened.wal.close().expect("a sound disk");
    }
    (disk, workload)
}

fn position(history: &[States], found: &States) -> Option<usize> {
    history.iter().rposition(|states| states == found)
}

#[test]
#[ignore = "slow"]
fn durable_records_survive_any_failed_operation_and_any_crash() {
    fail_and_crash_everywhere(40, false);
}

#[test]
#[ignore = "slow"]
fn durable_records_survive_any_failed_operation_and_any_crash_while_the_log_shrinks() {
    fail_and_crash_everywhere(20, true);
}

/// Lets each operation of a workload of `batches` fail in turn, crashes, and checks what is left.
fn fail_and_crash_everywhere(batches: usize, shrinks: bool) {
    let seed = seed();
    let (mut runs, mut rolled, mut torn, mut kept) = (0, 0, 0, 0);
    let mut life = |at: u64, fault: Fault, crash: Crash| {
        let disk = TestDisk::default();
        disk.fail(at, fault);
        let mut workload = Workload::new(&disk, seed);
        workload.shrinks = shrinks;
        if let Ok((mut opened, images)) = start(&disk, SMALL) {
            let failed = workload.run(&mut opened.wal, &images, batches).is_err();
            if !failed && !disk.struck() {
                return false;
            }
            // The other faults report a full disk, after which a write is repeated.
            assert!(failed || !matches!(fault, Fault::Nothing), "an error was ignored");
        }
        assert!(disk.struck());
        rolled += segments(&disk).iter().any(|number| *number > 1) as u64;
        // A crash during the recovery, then another recovery.
        let second = disk.after(crash);
        second.fail(at % 23, fault);
        let survivor = match start(&second, SMALL) {
            Err(_) if second.struck() => second.after(crash),
            Err(refused) => panic!("operation {at}, {fault:?}, {crash:?}: {refused}"),
            Ok(_) => disk.after(crash),
        };
        let started = start(&survivor, SMALL);
        let (mut opened, images) = started
            .unwrap_or_else(|refused| panic!("operation {at}, {fault:?}, {crash:?}: {refused}"));
        torn += u64::from(opened.torn_bytes > 0);
        let found = position(&workload.history, &opened.groups).unwrap_or_else(|| {
            panic!("operation {at}, {fault:?}, {crash:?}: a state that never existed")
        });
        assert!(found >= workload.durable, "operation {at}, {fault:?}, {crash:?}: lost");
        kept += u64::from(found > workload.durable);
        for (group, durable) in opened.groups.iter().filter(|(_, d)| d.snapshot() > Index::ZERO) {
            let loaded = images.load(*group, durable.snapshot()).expect("the log needs it");
            assert_eq!(loaded.bytes().expect("in memory"), image(*group, durable.snapshot()));
        }
        tidy(&survivor);
        // The node continues normally.
        workload.resume(&survivor, opened.groups.clone());
        workload.run(&mut opened.wal, &images, 5).expect("a sound disk");
        let again = open(&survivor.after(Crash::Nothing)).expect("a sound disk");
        assert_eq!(&again.groups, workload.states());
        runs += 1;
        true
    };
    for at in 0.. {
        let faults = [Fault::Nothing, Fault::Half, Fault::All];
        let crashes = [Crash::All, Crash::Nothing, Crash::Some(seed ^ at)];
        let lives = faults.iter().flat_map(|fault| crashes.iter().map(move |c| (*fault, *c)));
        if !lives.fold(false, |any, (fault, crash)| life(at, fault, crash) | any) {
            break;
        }
    }
    println!("{runs} runs, {rolled} with rolls, {torn} torn, {kept} kept more than was reported");
    assert!(runs > 1000 && rolled > 500 && torn > 50 && kept > 50, "too few runs of some kind");
}

/// Checks that a start has removed unfinished and superseded files. The identity keeps the room for its next version.
fn tidy(disk: &TestDisk) {
    let names = disk.list(Path::new(DIR)).expect("lists never fail here");
    assert!(
        names.iter().all(|name| !name.ends_with(".new") || name == "identity.new"),
        "{names:?}"
    );
    let numbers = segments(disk);
    let [first, .., last] = numbers[..] else { return };
    let bytes = disk.bytes(&segment(last)).expect("it is there");
    assert_eq!(Header::decode(&bytes).map(|header| header.oldest), Ok(first));
    assert_eq!(numbers.len() as u64, last - first + 1);
}

#[test]
fn idle_groups_do_not_prevent_the_removal_of_old_segments() {
    let disk = TestDisk::default();
    let (mut opened, images) = start(&disk, SMALL).expect("a sound disk");
    let mut workload = Workload::new(&disk, seed());
    workload.idle_from = 1;
    for _ in 0..200 {
        workload.run(&mut opened.wal, &images, 5).expect("a sound disk");
        let live: u64 = workload.states().values().map(|state| state.log().size_bytes()).sum();
        let size = |number: &u64| disk.bytes(&segment(*number)).expect("it is there").len() as u64;
        let size: u64 = segments(&disk).iter().map(size).sum();
        // The largest regular size, and the growth until the oldest segments are removed.
        let most = 2 * live + (4 + 5) * SMALL.segment_bytes;
        assert!(size <= most, "{size} bytes of log for {live} bytes of entries");
        let found = open(&disk.after(Crash::Nothing)).expect("a sound disk");
        assert_eq!(&found.groups, workload.states());
    }
    let numbers = segments(&disk);
    assert!(numbers[0] > 50, "nothing was removed");
    assert!(
        workload.states()[&GroupId(1)].accepted().1 > Index::ZERO,
        "idle groups keep their state"
    );
}

#[test]
fn log_without_writes_shrinks_to_its_entries_and_then_rests() {
    for options in [SMALL, LARGE, Options { sync: SyncMode::Os, ..LARGE }] {
        let (disk, workload) = written(options, 300, true);
        let (Opened { mut wal, .. }, _) = start(&disk, options).expect("a sound disk");
        let before = segments(&disk);
        wal.batcher().shrink();
        (0..10).for_each(|_| continue_shrinking(&mut wal));
        assert!(!wal.batcher().is_shrinking());
        while let Some(file) = wal.superseded().expect("a sound disk") {
            disk.remove(&file).expect("it is there");
        }
        assert!(segments(&disk).iter().all(|number| !before.contains(number)));
        // Two headers, some marks, and for each group a checkpoint and the frame of a copy.
        let size = wal.size();
        assert!(
            size.size_bytes < wal.batcher().live_bytes() + 800,
            "{size:?}, {}",
            wal.batcher().live_bytes()
        );
        continue_shrinking(&mut wal);
        assert_eq!(wal.size(), size);
        wal.close().expect("a sound disk");
        let (found, _) = start(&disk.after(Crash::Nothing), options).expect("a sound disk");
        assert_eq!(&found.groups, workload.states());
    }
}

#[test]
fn copies_wait_while_they_do_not_fit() {
    for steps_before in 0..2 {
        let (disk, workload) = written(SMALL, 300, true);
        let (Opened { mut wal, .. }, _) = start(&disk, SMALL).expect("a sound disk");
        let live_bytes = wal.batcher().live_bytes();
        wal.batcher().shrink();
        (0..steps_before).for_each(|_| continue_shrinking(&mut wal));

        let size = wal.size();
        wal.batcher().limit_copies(live_bytes - 1);
        (0..10).for_each(|_| continue_shrinking(&mut wal));
        assert_eq!(wal.size(), size);

        wal.batcher().limit_copies(live_bytes);
        (0..10).for_each(|_| continue_shrinking(&mut wal));
        assert!(!wal.batcher().is_shrinking());
        wal.close().expect("a sound disk");
        let (found, _) = start(&disk.after(Crash::Nothing), SMALL).expect("a sound disk");
        assert_eq!(&found.groups, workload.states());
    }
}

#[test]
#[ignore = "slow"]
fn kept_entries_are_copied_in_pieces() {
    const ENTRY_BYTES: usize = 60_000;
    const KEPT: u64 = 20;
    let (disk, options) = (TestDisk::default(), Options { segment_bytes: 1 << 20, ..LARGE });
    let (Opened { mut wal, .. }, _) = start(&disk, options).expect("a sound disk");
    let (busy, idle, ballot) = (GroupId(0), GroupId(1), Ballot { round: 1, ..Ballot::NONE });
    let mut states = States::new();
    let mut write = |group: GroupId, records: Vec<Record>| {
        let state = states.entry(group).or_default();
        records.iter().for_each(|record| state.replay(record).expect("legal"));
        wal.append(group, &records);
        wal.write().expect("a sound disk");
        while let Some(file) = wal.superseded().expect("a sound disk") {
            disk.remove(&file).expect("it is there");
        }
        states.clone()
    };
    let append = |index: u64| {
        let entries = Entries::of([vec![index as u8; ENTRY_BYTES].as_slice()]);
        Record::Append { ballot, index: Index(index), entries }
    };
    for group in [busy, idle] {
        let (from, entries) = (Index(0), Entries::none());
        let sync = Record::Sync { ballot, from, entries, snapshot: false };
        let created = Record::Created { group, node: options.node };
        write(group, vec![created, Record::Promise(ballot), sync]);
        (0..2 * KEPT).for_each(|index| _ = write(group, vec![append(index)]));
    }
    for index in 2 * KEPT..16 * KEPT {
        let mut records = vec![append(index)];
        if index.is_multiple_of(KEPT) {
            let (snapshot, first) = (Index(index), Index(index - KEPT));
            records.extend([Record::Decided(snapshot), Record::Trim { snapshot, first }]);
        }
        let states = write(busy, records);
        if index.is_multiple_of(7) {
            let found = Wal::open(disk.after(Crash::Nothing), Path::new(DIR), options);
            assert_eq!(found.map(|opened| opened.groups).expect("a sound disk"), states);
        }
    }
    assert!(segments(&disk)[0] > 5, "the idle group keeps its segments");
    let largest = disk.largest_write_bytes();
    assert!(largest < 10 * ENTRY_BYTES, "{largest} bytes in one write");
}

#[test]
fn without_syncs_the_log_survives_the_end_of_the_process() {
    let (disk, os) = (TestDisk::default(), Options { sync: SyncMode::Os, ..SMALL });
    let (mut opened, images) = start(&disk, os).expect("a sound disk");
    let mut workload = Workload::new(&disk, seed());
    workload.run(&mut opened.wal, &images, 60).expect("a sound disk");
    let disk = disk.after(Crash::All);
    let (opened, _) = start(&disk, SMALL).expect("a sound disk");
    assert_eq!(&opened.groups, workload.states());
    // A start syncs the records that it found.
    let (opened, _) = start(&disk.after(Crash::Nothing), SMALL).expect("a sound disk");
    assert_eq!(&opened.groups, workload.states());
}

#[test]
fn first_records_survive_a_power_loss_in_every_mode() {
    // Without them, a node must not vote again.
    for sync in [SyncMode::Always, SyncMode::Os] {
        let (disk, group) = (TestDisk::default(), GroupId(1));
        let (Opened { mut wal, .. }, _) =
            start(&disk, Options { sync, ..SMALL }).expect("a sound disk");
        wal.append(group, &[Record::Created { group, node: SMALL.node }, Record::Boot(1)]);
        wal.write().expect("a sound disk");
        let found = open(&disk.after(Crash::Nothing)).expect("a sound disk").groups;
        assert_eq!(found[&group].summary().map(|summary| summary.boot), Some(1), "{sync:?}");
    }
}

#[test]
fn writes_reported_as_durable_survive_a_power_loss() {
    let (disk, group) = (TestDisk::default(), GroupId(1));
    let (Opened { wal, .. }, _) = start(&disk, SMALL).expect("a sound disk");
    let (sender, news) = mpsc::channel();
    let mut wal = wal.into_background(Box::new(move || _ = sender.send(()))).expect("a thread");
    wal.append(group, &[Record::Created { group, node: SMALL.node }]);
    for boot in 1..200 {
        wal.append(group, &[Record::Boot(boot)]);
        let written = wal.write().expect("a sound disk");
        while wal.durable().expect("a sound disk") < written {
            news.recv_timeout(Duration::from_secs(10)).expect("news of the write");
        }
        let found = open(&disk.after(Crash::Nothing)).expect("a sound disk").groups;
        assert_eq!(found[&group].summary().map(|summary| summary.boot), Some(boot));
    }
}

#[test]
fn closed_log_survives_a_power_loss_in_every_mode() {
    for sync in [SyncMode::Always, SyncMode::Os] {
        let (disk, workload) = written(Options { sync, ..SMALL }, 60, true);
        assert!(segments(&disk).len() > 1, "no segment was full");
        let opened = open(&disk.after(Crash::Nothing)).expect("all of it is durable");
        assert_eq!(&opened.groups, workload.states(), "{sync:?}");
    }
}

#[test]
fn node_starts_although_an_unfinished_snapshot_fills_the_disk() {
    let (disk, workload) = written(SMALL, 20, false);
    let unfinished = Path::new(DIR).join("snapshot-1-0000000000000099.img.new");
    disk.set(&unfinished, vec![1; 1000]);
    disk.set_capacity(disk.used_bytes() - 256);
    let (opened, _) = start(&disk, SMALL).expect("room is made first");
    assert_eq!(&opened.groups, workload.states());
}

#[test]
fn log_goes_on_in_its_reserve_and_survives_a_crash_at_any_step() {
    const WRITES: u64 = 20;
    let group = GroupId(1);
    let promise = |round| Record::Promise(Ballot { round, node: LARGE.node, ..Ballot::NONE });
    for (operations, crash) in (0..).flat_map(|at| [(at, Crash::Nothing), (at, Crash::Some(at))]) {
        let disk = TestDisk::default();
        let (Opened { mut wal, .. }, _) = start(&disk, LARGE).expect("a sound disk");
        wal.append(group, &[Record::Created { group, node: LARGE.node }, Record::Boot(1)]);
        wal.write().expect("a sound disk");
        disk.set(&Path::new(DIR).join("reserve"), vec![0; 4096]);
        // As if another program took each block that becomes free.
        disk.set_capacity(0);
        disk.stop_after(operations);
        let is_written = |round: &u64| {
            wal.append(group, &[promise(*round)]);
            wal.write().is_ok()
        };
        let written = (1..=WRITES).take_while(is_written).count() as u64;

        let survivor = disk.after(crash);
        let opened = Wal::open(survivor, Path::new(DIR), LARGE);
        let opened = opened.unwrap_or_else(|why| panic!("{operations}, {crash:?}: {why}"));
        assert!(opened.groups[&group].promise().round >= written, "{operations}, {crash:?}");
        if written == WRITES {
            return assert_eq!(segments(&disk), [1, 2]);
        }
        assert!(operations < 200, "the reserve was not used");
    }
}

#[test]
fn nothing_is_written_after_an_error() {
    let group = GroupId(1);
    for (fault, operation) in [(Fault::Nothing, 0), (Fault::Half, 1), (Fault::All, 1)] {
        let disk = TestDisk::default();
        let (Opened { mut wal, .. }, _) = start(&disk, SMALL).expect("a sound disk");
        wal.append(group, &[Record::Created { group, node: SMALL.node }, Record::Boot(1)]);
        disk.fail(disk.operations() + operation, fault);
        let error = wal.write().expect_err("the disk failed").to_string();
        assert!(error.contains("test: "), "{error}");
        let operations = disk.operations();
        wal.append(group, &[Record::Boot(2)]);
        assert_eq!(wal.write().expect_err("sticky").to_string(), error);
        assert_eq!(wal.durable().expect_err("sticky").to_string(), error);
        assert_eq!(wal.close().expect_err("sticky").to_string(), error);
        assert_eq!(disk.operations(), operations);
    }
}

#[test]
fn error_of_the_thread_wakes_the_caller() {
    let (disk, group) = (TestDisk::default(), GroupId(1));
    let (Opened { wal, .. }, _) = start(&disk, SMALL).expect("a sound disk");
    let (sender, news) = mpsc::channel();
    let mut wal = wal.into_background(Box::new(move || _ = sender.send(()))).expect("a thread");
    wal.append(group, &[Record::Created { group, node: SMALL.node }]);
    disk.fail(disk.operations() + 1, Fault::Nothing);
    let written = wal.write().expect("not known yet");
    news.recv_timeout(Duration::from_secs(10)).expect("news of the error");
    assert_eq!(wal.durable().expect_err("no sync").to_string(), "test: an error");
    assert_eq!(written, WriteNumber(1));
    wal.append(group, &[Record::Boot(1)]);
    assert_eq!(wal.write().expect_err("sticky").to_string(), "test: an error");
    assert_eq!(wal.close().expect_err("sticky").to_string(), "test: an error");
}

fn continue_shrinking(wal: &mut Wal<impl node::storage::Storage>) {
    wal.batcher().continue_shrinking();
    wal.write().and_then(|_| wal.durable()).expect("a sound disk");
}
