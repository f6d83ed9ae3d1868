//! Runs the scenarios in `scenarios/*.txt`: hand-written runs with their expected traces.
//! `REWRITE=1 cargo test -p quorate-core --test scenarios` replaces the expected traces by the
//! actual ones; `ONLY=NAME` runs one scenario.
//!
//! A line that starts with `#` is a comment. Commands start at the margin, and their trace is
//! indented below them. `given` before a command hides its trace; `;` separates commands;
//! `repeat 5:` before them executes them five times.
//!
//! ```text
//! cluster 3 [OPTION=VALUE]..   creates nodes with empty disks. Options: snapshot-every,
//!                              snapshot-bytes, log-bytes, keep, message-bytes, window-bytes,
//!                              sessions (their maximum number), priority=n1:5, heartbeats=shown,
//!                              spares (number of nodes that are no members)
//! tick n1, tick all            fires the heartbeat timer; heartbeats arrive at once and are not shown
//! tick n1 slowly               the same, but the replies stay in transit
//! retransmit n1, .. all        fires the retransmission timer, if it runs
//! wait 5                       5 times: all nodes tick and retransmit, and all messages arrive
//! wait 5 slowly                the same, but the messages that these cause arrive a tick later
//! until n2 leads [within 16]   waits until n2 leads; fails if that takes more ticks
//! until agreed                 waits until one node leads and all running nodes have the same state
//! settle [until promise]       delivers until no message, or a promise, is in transit
//! deliver                      delivers the messages in transit, but not those that they cause
//! deliver n1->n2 [accept [2]]  delivers only these: the second accept; `*` is any node
//! drop, duplicate, hold ..     the same for losing, repeating, and holding back until `release`
//! raise 9 n1->n2 prepare       damages a prepare in transit: its ballot gets round 9
//! damage n1->n2 snapshot-piece changes the bytes of a piece in transit
//! damage n1->n2 accept-sync    moves the adopted ballot of an offer in transit to roster 0
//! cut n1 n2, cut n1->n2        cuts a link in both directions, or in one
//! isolate n1                   cuts all links of n1
//! heal                         restores all links
//! disk n1 slow, disk n1 fast   whether writes wait for `sync`
//! saves n1 slow, saves n1 fast whether snapshots do not become durable
//! sync n1 [2]                  makes all writes durable, or the first 2
//! crash n1 [keep 1]            stops n1, which loses all unsynced records, or all but 1
//! restart n1, wipe n1          starts n1 from its disk; replaces its disk by an empty one
//! replace n1, retire n1        starts n1 as a new node on an empty disk; stops it forever
//! change n1 1,2,4 [learn 5]    requests from n1 that these nodes vote, and that n5 learns
//! lead n1 n2                   n1 hands over to n2, which no preferred node replaces
//! drain n1                     n1 hands over, and leads only if no other node can
//! open c1 n1                   client 1 opens a session at node 1, and then:
//! put c1 n1 k v, delete c1 n1 k, get c1 n1 k, cas c1 n1 k old new (`-`: the key is missing)
//! retry c1 n2                  client 1 repeats its latest command at node 2
//! state [n1], log n1, network  shows nodes, entries, or messages in transit
//! ```
//! The oracle checks every step, also with `REWRITE=1`. After the last command all faults end.
//! Then the nodes must agree, decide another write, and send no more messages.

#[path = "scenarios/clients.rs"]
mod clients;
#[path = "scenarios/cluster.rs"]
mod cluster;
#[path = "scenarios/commands.rs"]
mod commands;

use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};

use commands::Play;

/// The indentation of a trace.
const INDENT: &str = "    ";

#[test]
fn every_scenario_goes_as_written() {
    let rewrite = std::env::var_os("REWRITE").is_some();
    let mut failures = Vec::new();
    let files = files();
    for file in &files {
        let text = std::fs::read_to_string(file).expect("a scenario is a text file");
        match play(&text, false) {
            Ok(played) if rewrite => std::fs::write(file, played).expect("the file is ours"),
            Ok(played) => failures.extend(difference(file, &text, &played)),
            Err((line, why)) => failures.push(format!("{}:{line}: {why}", file.display())),
        }
    }
    assert!(failures.is_empty(), "\n\n{}\n", failures.join("\n\n"));
    println!("{} scenarios", files.len());
}

/// The idle time after the scenarios has several times as many steps as they have.
#[test]
#[ignore = "slow"]
fn every_scenario_ends_in_silence() {
    for file in files() {
        let text = std::fs::read_to_string(&file).expect("a scenario is a text file");
        if let Err((line, why)) = play(&text, true) {
            panic!("{}:{line}: {why}", file.display());
        }
    }
}

fn files() -> Vec<PathBuf> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../models/scenarios");
    let only = std::env::var("ONLY").ok();
    let entries = std::fs::read_dir(folder).expect("the folder is part of the repository");
    let paths = entries.map(|entry| entry.expect("readable").path());
    let mut files: Vec<PathBuf> = paths
        .filter(|path| path.extension().is_some_and(|extension| extension == "txt"))
        .filter(|path| only.as_ref().is_none_or(|name| path.ends_with(format!("{name}.txt"))))
        .collect();
    assert!(!files.is_empty(), "no scenarios found");
    files.sort();
    files
}

/// Runs a scenario. Returns its text with the actual traces, or the number of the line that failed
/// and the reason.
fn play(text: &str, awaits_silence: bool) -> Result<String, (usize, String)> {
    let line = Cell::new(0);
    let played = catch_unwind(AssertUnwindSafe(|| {
        let (mut play, mut played) = (Play::default(), String::new());
        for (number, text) in (1..).zip(text.lines()) {
            line.set(number);
            if text.starts_with(INDENT) {
                continue;
            }
            played += &format!("{text}\n");
            if !text.is_empty() && !text.starts_with('#') {
                for shown in play.run(text)? {
                    played += &format!("{INDENT}{shown}\n");
                }
            }
        }
        play.end(awaits_silence)
            .map_err(|why| format!("{why}\n\nit does not end well after\n{played}"))?;
        Ok(played)
    }));
    let played = played.unwrap_or_else(|panic| {
        let text = panic.downcast_ref::<String>().cloned();
        let text = text.or(panic.downcast_ref::<&str>().map(|text| text.to_string()));
        Err(format!("panic: {}", text.unwrap_or_default()))
    });
    played.map_err(|why| (line.get(), why))
}

/// Returns the first difference between two traces, with the command above it.
fn difference(file: &Path, text: &str, played: &str) -> Option<String> {
    let (expected, actual): (Vec<&str>, Vec<&str>) =
        (text.lines().collect(), played.lines().collect());
    if expected == actual {
        return None;
    }
    let same = expected.iter().zip(&actual).take_while(|(one, other)| one == other).count();
    let is_trace = |line: &&&str| line.starts_with(INDENT);
    let command = expected[..same].iter().rposition(|line| !line.starts_with(INDENT));
    let mut shown = format!("{}:{}: another trace\n", file.display(), same + 1);
    for line in &expected[command.unwrap_or(0)..same] {
        shown += &format!("  {line}\n");
    }
    for line in expected[same..].iter().take_while(is_trace) {
        shown += &format!("- {line}\n");
    }
    for line in actual[same..].iter().take_while(is_trace) {
        shown += &format!("+ {line}\n");
    }
    Some(shown + "REWRITE=1 accepts it, once you can explain it")
}
