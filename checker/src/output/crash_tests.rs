//! Holds the causes of crashes against a known truth: each log is made from one bug, one layout and random noise.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::process::ExitStatus;

use fastrand::Rng;
use quorate_client::wire::NodeId;
use quorate_harness::nodes::{error_in_tail, tail_of_log};

use super::causes::cause_of_fact;
use super::excerpts::lines_of_source;
use crate::storage::Cause;
use crate::verdict::record::Fact;
use crate::verdict::rules::NODE_EXITED;
use crate::verdict::tests::seeded;

const BUGS: [&str; 4] = [
    "two leaders have term 7",
    "the log refers to a missing snapshot",
    "the log refers to a missing segment",
    "index 12 is out of order",
];

/// `BUG` stands for the message, `DUMP` for many random lines, `CHANCE` for random words, `FIELDS` for many
/// constant ones, and `SLEEP` for a pause of a second.
const LAYOUTS: [&str; 30] = [
    "!!!!!!!!\nDB PANIC\n!!!!!!!!\n\nBUG, aborting.",
    "!!!!!!!!\nDB PANIC\n!!!!!!!!\n\nBUG",
    "DB PANIC\nBUG\nDUMP\nSuspect an error of your memory? Run the test.",
    "=== BUG REPORT START ===\nSomething went badly wrong here\n\nBUG\nDUMP\n=== BUG REPORT END ===",
    "=== ASSERTION FAILED ===\n==> BUG\nDUMP",
    "fatal: BUG\nDUMP\nfatal: this program has no way to continue",
    "FATAL BUG\nSLEEP\nPANIC the state machine has stopped working",
    "BUG, aborting\nSLEEP\nDUMP\nassertion failed: false",
    "BUG\nFatal error: please report this bug",
    "ERROR BUG\nFATAL the state machine has stopped working",
    "BUG\nexiting",
    "BUG",
    "error: BUG\nDUMP\nsee the manual for further help",
    "java.lang.IllegalStateException: BUG\n\tat Db.put(Db.java:3)\nSLEEP\nFATAL the state machine has stopped working",
    "Traceback (most recent call last):\n  File \"db.py\", line 7\n    put()\nRuntimeError: BUG\nDB PANIC",
    "thread 'raft' panicked at src/db.rs:3:5:\nBUG\nFOLLOWERS",
    "panic: BUG\n\ngoroutine 1 [running]:\nmain.put()\n\tdb.go:7 +0x1d\nexit status 2",
    "ERROR raft: BUG\nSLEEP\nFATAL main: unrecoverable error, shutting down",
    "level=error msg=BUG\nlevel=info msg=closed\nlevel=fatal msg=\"the state machine has stopped working\"",
    "CRITICAL BUG\nINFO closing the listeners\nINFO goodbye from here",
    "ERROR BUG\nSLEEP\nINFO no port\nINFO no log\nINFO no peers\nINFO no timer\nINFO no cache\nINFO no disk",
    "ERROR BUG\nSLEEP\nINFO CHANCE",
    "FATAL BUG\nSLEEP\nINFO a\nINFO b\nSLEEP\nINFO c\nINFO d\nSLEEP\nINFO e\nINFO f",
    "WARN non-fatal error: CHANCE\nSLEEP\nFATAL BUG",
    "[warn] CHANCE has crashed\nSLEEP\n[error] BUG",
    "ERROR in a thread\njava.io.IOException: BUG\n\tat Db.put(Db.java:3)\nSLEEP\n\
     WARN while waiting\njava.lang.InterruptedException\n\tat Db.send(Db.java:9)",
    "Error: cannot apply\n\nCaused by:\n    0: storage failure\n    1: BUG",
    "PANIC:  could not continue the recovery\nDETAIL:  BUG",
    "FATAL FIELDS BUG",
    "E0115 00:00:01.5 raft.cc:3] BUG\nI0115 00:00:01.5 main.cc:3] CHANCE",
];

/// What a healthy node logs again and again.
const ROUTINE: [&str; 5] = [
    "transaction of WORD was aborted: conflict",
    "error: cannot reach the peer WORD",
    "no corruption found in WORD",
    "recovered from a panic in a handler",
    "java.io.IOException: connection reset\n\tat Peer.read(Peer.java:9)",
];

fn word(random: &mut Rng) -> String {
    // Without vowels, none has a part such as `panic`.
    (0..6)
        .filter_map(|_| random.choice("bcdfghjklmnpqrstvwxz".chars().collect::<Vec<char>>()))
        .collect()
}

/// A line that no other log has.
fn sentence(random: &mut Rng) -> String {
    Vec::from_iter((0..random.usize(3..7)).map(|_| word(random))).join(" ")
}

fn dump(random: &mut Rng) -> String {
    let row = |random: &mut Rng| match random.u8(..3) {
        0 => format!("stat_{}:calls={}", word(random), random.u8(..)),
        1 => format!("{} = {}", word(random), word(random)),
        _ => format!("client {} waits for key {}", word(random), random.u8(..)),
    };
    let rows = Vec::from_iter((0..random.usize(25..300)).map(|_| row(random)));
    rows.join("\n") + "\nclient a waits for key 1\nclient b waits for key 2"
}

fn log_of(layout: &str, bug: &str, random: &mut Rng) -> String {
    let mut log = String::new();
    let mut print = |time_ms: u64, text: &str| {
        for line in text.lines() {
            log += &format!(
                "2027-01-15T00:00:{:02}.{:03}000Z {line}\n",
                time_ms / 1_000,
                time_ms % 1_000
            );
        }
    };
    for routine in ROUTINE {
        print(0, &routine.replace("WORD", &word(random)));
    }
    let mut time_ms = 3_000;
    for _ in 0..random.usize(3..60) {
        print(time_ms, &ROUTINE[random.usize(..ROUTINE.len())].replace("WORD", &word(random)));
        time_ms += random.u64(..100);
        print(time_ms, &sentence(random));
    }

    let follower =
        "thread 'io' panicked at src/io.rs:9:1:\ncalled `unwrap()` on PoisonError { .. }\n";
    let report = layout
        .replace("BUG REPORT", "bug report")
        .replace("BUG", &bug.replace('7', &random.u32(..).to_string()))
        .replace("CHANCE", &sentence(random))
        .replace("FIELDS", &"on ".repeat(70))
        .replace("DUMP", &dump(random))
        .replace("FOLLOWERS", &follower.repeat(random.usize(..3)));
    for part in report.split("SLEEP\n") {
        print(time_ms, part);
        time_ms += 1_000;
    }
    log
}

fn cause_of(log: &str) -> String {
    let exit = Fact::exit(NodeId(1), ExitStatus::from_raw(1 << 8), tail_of_log(log, true));
    cause_of_fact(NODE_EXITED, &exit, Path::new("store/run"))
}

#[test]
fn each_bug_has_one_cause_which_matches_no_other_bug() {
    let random = &mut seeded();
    let mut failures = Vec::new();
    for layout in LAYOUTS {
        let mut crashes = Vec::new();
        for bug in BUGS.repeat(4) {
            let log = log_of(layout, bug, random);
            crashes.push((bug, cause_of(&log)));
        }

        let mut names: BTreeMap<&str, BTreeSet<&String>> = BTreeMap::new();
        for (bug, cause) in &crashes {
            names.entry(bug).or_default().insert(cause);
        }
        let matches_other_bug = |(bug, cause): &(&str, String)| {
            crashes.iter().any(|(other, name)| other != bug && name == cause)
        };
        if names.values().any(|names| names.len() > 1) || crashes.iter().any(matches_other_bug) {
            failures.push(format!("{layout:?}: {names:#?}"));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn stored_name_of_an_earlier_release_is_that_of_the_same_crash_in_any_line() {
    let start = "node-exited exit status: 1";
    let long = format!("fatal: db.c:9 {}", "on ".repeat(70));
    for (log, stored, is_same) in [
        ("fatal: db.c:9 bad sum", ": fatal db c 7 bad sum.", true),
        ("fatal: bad sum at db.c:9", ": fatal bad sum at db c 7.", true),
        ("fatal: bad sum", ": fatal bad sum", true),
        (&long, &format!(": fatal db c 7 {}#0a1b2c3d.", "on ".repeat(56)), true),
        ("fatal: db.c:9 bad sum", ": fatal db c 9 bad size.", false),
        ("DB PANIC\ntwo leaders, aborting", ": DB PANIC.", false),
        ("", "1.", false),
    ] {
        let cause = serde_json::json!({
            "name": cause_of(log), "lines": lines_of_source(log), "verdict": "crashed", "reason": ""
        });
        let cause: Cause = serde_json::from_value(cause).expect("a cause");
        assert_eq!(cause.has_name(&format!("{start}{stored}")), is_same, "{log}");
    }
}

#[test]
fn crash_without_a_word_has_one_cause_whichever_routine_line_came_last() {
    let lines = ["serving a read of key", "sent a heartbeat", "applied entry 7"];
    for last in 0..lines.len() {
        let dated = |at: usize| format!("2027-01-15T00:00:{at:02}Z {}\n", lines[at % lines.len()]);
        let log = String::from_iter((0..20 + last).map(dated));
        assert_eq!(cause_of(&log), "node-exited exit status: 1.");
    }
}

#[test]
fn crashes_differ_by_their_place_if_their_message_says_nothing_but_not_by_its_line() {
    for layout in [
        "InnoDB: Assertion failure in file /src/db.cc line 7",
        "Traceback (most recent call last):\n  File \"db.py\", line 1\n    f(table[at])\nKeyError: 3",
        "Exception in thread \"main\" java.lang.IllegalStateException\n\
         \tat com.google.common.base.Preconditions.checkState(Preconditions.java:1)\n\tat Db.put(Db.java:7)",
    ] {
        let other = layout.replace("table", "index").replace("db.cc", "log.cc");
        assert_ne!(cause_of(layout), cause_of(&other.replace("Db.put", "Db.get")), "{layout}");
        assert_eq!(cause_of(layout), cause_of(&layout.replace('7', "80")), "{layout}");
    }
}

#[test]
fn last_error_is_not_routine_because_of_one_that_differs_in_a_word() {
    let [one, other] = ["log", "snapshot"].map(|file| {
        cause_of(&format!(
            "2027-01-15T00:00:01Z ERROR raft: socket write failed\n\
             2027-01-15T00:00:09Z ERROR raft: {file} write failed\n\
             2027-01-15T00:00:09Z shutting down\n"
        ))
    });
    assert_ne!(one, other);
}

#[test]
fn error_counts_in_a_log_that_has_only_json() {
    let [one, other] = [BUGS[1], BUGS[2]].map(|bug| {
        let lines = [("error", bug), ("info", "closed"), ("fatal", "raft node has stopped")];
        let dated = |(level, text)| {
            format!("2027-01-15T00:00:01Z {{\"level\": \"{level}\", \"msg\": \"{text}\"}}\n")
        };
        cause_of(&lines.map(dated).concat())
    });
    assert_ne!(one, other);
}

#[test]
fn signal_is_explained_by_a_last_error_but_not_by_a_warning() {
    let report = |log| error_in_tail(&tail_of_log(log, false), false);
    for line in ["ERROR two leaders", "raft.cc:3] Check failed: term > 0"] {
        assert_eq!(report(line).as_deref(), Some(line));
    }
    assert_eq!(report("WARN dropping a corrupt frame"), None);
}

#[test]
fn long_reports_differ_by_the_hash_of_their_ends() {
    let line = |message: &str| format!("2027-01-15T00:00:01Z fatal: {message}\n");
    let start = String::from_iter(('a'..='z').map(|letter| line(&format!("no {letter} in here"))));
    let [one, other] = [BUGS[1], BUGS[2]].map(|bug| cause_of(&(start.clone() + &line(bug))));
    assert!(one != other && one.len() == other.len() && one.len() < 400, "{one}\n{other}");
}
