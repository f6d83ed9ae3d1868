//! What users have from a release keeps working: its stored runs, its command lines, the keys of its
//! JSON, and programs that use its library. `node/tests/releases/README.md` describes the samples.

#[rustfmt::skip]
#[path = "../releases/07bcf0e/checker.rs"]
mod checker_of_07bcf0e;
#[rustfmt::skip]
#[path = "../releases/6e8fbaa/checker.rs"]
mod checker_of_6e8fbaa;
#[rustfmt::skip]
#[path = "../releases/7925483/checker.rs"]
mod checker_of_7925483;
#[path = "../releases/d4d5065/checker.rs"]
mod checker_of_d4d5065;
#[rustfmt::skip]
#[path = "../releases/e7f1d74/checker.rs"]
mod checker_of_e7f1d74;
#[rustfmt::skip]
#[path = "../releases/6e8fbaa/quorate_consistency.rs"]
mod consistency_of_6e8fbaa;
#[rustfmt::skip]
#[path = "../releases/7925483/quorate_consistency.rs"]
mod consistency_of_7925483;
#[rustfmt::skip]
#[path = "../releases/6e8fbaa/quorate_harness.rs"]
mod harness_of_6e8fbaa;
#[rustfmt::skip]
#[path = "../releases/7925483/quorate_harness.rs"]
mod harness_of_7925483;
#[rustfmt::skip]
#[path = "../releases/7925483/quorate_lab.rs"]
mod lab_of_7925483;
#[rustfmt::skip]
#[path = "../releases/6e8fbaa/quorate_systems.rs"]
mod systems_of_6e8fbaa;
#[rustfmt::skip]
#[path = "../releases/7925483/quorate_systems.rs"]
mod systems_of_7925483;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use serde_json::Value as Json;
use tempfile::TempDir;

use crate::machine::{self, Feature};
use crate::{node, read_json, run, shared, text};

/// The releases with pins of their command lines.
const RELEASES: [&str; 7] =
    ["e7f1d74", "7925483", "6e8fbaa", "07bcf0e", "2fa2947", "100dbf3", "b8027e3"];
const RUNS: [&str; 16] = [
    "d4d5065/run",
    "e7f1d74/run",
    "7925483/run",
    "7925483/described",
    "0.3/deterministic",
    "0.3/maelstrom",
    "6e8fbaa/run",
    "6e8fbaa/disks",
    "6e8fbaa/maelstrom",
    "0.4/running",
    "07bcf0e/run",
    "0.5/captured",
    "2fa2947/run",
    "100dbf3/run",
    "100dbf3/early-heal",
    "b8027e3/run",
];

fn pinned(release: &str, name: &str) -> PathBuf {
    Path::new("tests/releases").join(release).join(name)
}

/// Returns the lines that any release has in its file `name`, each once.
fn lines_of_releases(name: &str) -> String {
    let files = RELEASES.map(|it| fs::read_to_string(pinned(it, name)).expect("it is there"));
    let lines: BTreeSet<&str> = files.iter().flat_map(|file| file.lines()).collect();
    Vec::from_iter(lines).join("\n")
}

fn checker(words: &str) -> Command {
    let mut command = shared::checker();
    command.args(words.split_whitespace());
    command
}

fn succeeds(command: &mut Command) -> Output {
    let output = command.output().expect("it runs");
    assert!(output.status.success(), "{command:?}: {}", text(&output));
    output
}

/// Returns a store whose directory `run` is one of [`RUNS`].
fn store_of(sample: &str) -> TempDir {
    let store = tempfile::tempdir().expect("a directory");
    succeeds(Command::new("cp").arg("-R").arg(pinned(sample, "")).arg(store.path().join("run")));
    store
}

/// Returns the paths of all keys in `json`. The elements of an array have the path of the array.
fn keys(json: &Json, path: &str) -> BTreeSet<String> {
    match json {
        Json::Array(elements) => elements.iter().flat_map(|one| keys(one, path)).collect(),
        Json::Object(fields) => {
            let fields = fields.iter().map(|(name, value)| (format!("{path}/{name}"), value));
            fields.flat_map(|(path, value)| keys(value, &path).into_iter().chain([path])).collect()
        }
        _ => BTreeSet::new(),
    }
}

/// Returns all JSON values in `bytes` as an array.
fn values(bytes: &[u8]) -> Json {
    let values = serde_json::Deserializer::from_slice(bytes).into_iter();
    Json::Array(values.collect::<Result<_, _>>().expect("JSON"))
}

#[test]
#[ignore = "slow"]
fn flags_of_each_release_are_accepted() {
    for line in lines_of_releases("flags.txt").lines() {
        // An unknown flag or value before `--help` is still an error.
        succeeds(checker(line.trim_start_matches("checker")).arg("--help"));
    }
}

#[test]
fn commands_have_the_exit_codes_and_json_keys_of_each_release() {
    let dir = tempfile::tempdir().expect("a directory");
    for (number, line) in lines_of_releases("checker.tsv").lines().enumerate() {
        let [words, code, expected] = line.split('\t').collect::<Vec<_>>()[..] else {
            panic!("expected three columns: {line}");
        };
        let (mut command, proof) = (checker(words), dir.path().join(number.to_string()));
        match words.starts_with("verify") {
            true => command.arg("--proof").arg(&proof),
            false => command.arg("--node-bin").arg(node()),
        };
        let output = command.arg("--json").output().expect("it runs");
        assert_eq!(output.status.code(), code.parse().ok(), "{words}: {}", text(&output));
        let mut found = keys(&values(&output.stdout), "");
        found.extend(keys(&values(&fs::read(proof).unwrap_or_default()), "/proof"));
        let gone: Vec<&str> = expected.split(' ').filter(|key| !found.contains(*key)).collect();
        assert!(gone.is_empty(), "{words}: {gone:?} are gone");
    }
}

#[test]
fn stored_runs_are_read_whatever_their_version() {
    for sample in RUNS {
        let store = store_of(sample);
        let run = store.path().join("run");
        // The version of a run need not be that of any release.
        let mut test = read_json(&run.join("test.json"));
        test["version"] = "0.0.1".into();
        fs::write(run.join("test.json"), test.to_string()).expect("it is ours");
        let summary = text(&succeeds(checker("summary").arg(&run)));
        assert!(summary.contains("\nvalid ") && summary.contains("1 run"), "{summary}");
        succeeds(checker("report").arg(&run));
        assert!(run.join("report.html").is_file());
        let verified = succeeds(checker("verify --json").arg(run.join("history.jsonl")));
        let (now, then) = (&values(&verified.stdout)[0], read_json(&run.join("results.json")));
        for key in ["verdict", "operations", "indeterminate", "keys"] {
            assert_eq!(now[key], then["history"][key], "{sample}: {key}");
        }
    }
}

#[test]
fn messages_of_0_3_are_drawn() {
    let store = store_of("0.3/maelstrom");
    succeeds(checker("report").arg(store.path().join("run")));
    let report = fs::read_to_string(store.path().join("run/report.html")).expect("it is there");
    assert!(report.contains("read_ok"), "only nodes/messages.jsonl has this type");
}

/// Returns the keys in a file of a run, without the names of crash points, which depend on the system.
fn keys_of_file(file: &Path) -> BTreeSet<String> {
    let mut json = values(&fs::read(file).expect("it is there"));
    if let Some(points) = json.pointer_mut("/0/crash_points") {
        *points = points.as_object().expect("a map").values().cloned().collect();
    }
    keys(&json, "")
}

fn assert_replay_writes_the_same_keys(sample: &str) {
    let store = store_of(sample);
    let then = store.path().join("run");
    let mut test = read_json(&then.join("test.json"));
    let mut command = run(store.path());
    if test["system"].is_object() {
        // The program of the nodes is beside the sample.
        let dir = pinned(sample, "..").canonicalize().expect("it is there");
        test["system"]["cwd"] = dir.to_str().into();
        fs::write(then.join("test.json"), test.to_string()).expect("it is ours");
        command = checker("run --store");
        command.arg(store.path());
    }
    let output = command.arg("--replay").arg(&then).output().expect("it runs");
    // On a busy machine, so few operations may prove nothing.
    assert!(matches!(output.status.code(), Some(0 | 3)), "{}", text(&output));
    // After a deterministic replay, `latest` is still the original.
    let said = text(&output);
    let now = said.lines().find_map(|line| line.split_once("history, results and logs: "));
    let now = PathBuf::from(now.expect("it names its directory").1);
    let schedule = |dir: &Path| read_json(&dir.join("test.json"))["schedule"].clone();
    assert_eq!(schedule(&now), schedule(&then));
    for name in ["test.json", "results.json", "history.jsonl", "leaders.jsonl"] {
        if !then.join(name).exists() {
            continue;
        }
        let mut gone = &keys_of_file(&then.join(name)) - &keys_of_file(&now.join(name));
        // Only operations that did not succeed have it.
        gone.remove("/error");
        // These keys name the programs and the variables of one machine.
        let local = ["/deterministic/programs/", "/deterministic/environment/"];
        gone.retain(|key| !local.iter().any(|start| key.starts_with(start)));
        assert!(gone.is_empty(), "{name}: {gone:?} are gone");
    }
}

#[test]
#[ignore = "slow"]
fn run_of_d4d5065_is_replayed_with_the_same_json_keys() {
    assert_replay_writes_the_same_keys("d4d5065/run");
}

#[test]
#[ignore = "slow"]
fn run_of_e7f1d74_is_replayed_with_the_same_json_keys() {
    assert_replay_writes_the_same_keys("e7f1d74/run");
}

#[test]
#[ignore = "slow"]
fn run_of_7925483_is_replayed_with_the_same_json_keys() {
    assert_replay_writes_the_same_keys("7925483/run");
}

#[test]
#[ignore = "slow"]
fn deterministic_run_of_0_3_is_replayed_with_the_same_json_keys() {
    if crate::deterministic::store().is_some() {
        assert_replay_writes_the_same_keys("0.3/deterministic");
    }
}

#[test]
#[ignore = "slow"]
fn run_of_6e8fbaa_is_replayed_with_the_same_json_keys() {
    assert_replay_writes_the_same_keys("6e8fbaa/run");
}

#[test]
#[ignore = "slow"]
fn run_with_disks_of_6e8fbaa_is_replayed_with_the_same_json_keys() {
    if machine::has(Feature::Scheduler) && machine::has(Feature::Disk) {
        assert_replay_writes_the_same_keys("6e8fbaa/disks");
    }
}

#[test]
#[ignore = "slow"]
fn maelstrom_run_of_6e8fbaa_is_replayed_with_the_same_json_keys() {
    if crate::systems::python(Path::new(".")).is_some() {
        assert_replay_writes_the_same_keys("6e8fbaa/maelstrom");
    }
}

#[test]
fn runs_keep_their_verdicts_and_get_reports() {
    for (sample, code, words) in [
        ("0.4/storm", 1, "lost write"),
        ("0.4/commands", 0, "serial_driver_transfer"),
        ("0.5/shrunk", 1, "lost element"),
        ("0.5/collapse", 4, "overflows the queue"),
        // Only capture.pcapng has the writes to disks.
        ("0.5/captured", 0, "QUORWAL"),
        ("2fa2947/shrunk", 1, "QUORWAL"),
        ("0.6/written", 3, "line 14 had no effect"),
        ("0.6/roles", 4, "Exits that a supervisor has handled"),
        ("0.6/unused-disks", 3, "line 1 could undo no write"),
        ("0.6/shrunk", 1, "lost by a power loss after"),
        ("0.7/expectations", 1, "expect writes within 500ms"),
        ("0.7/stuck", 4, "That replica is stuck"),
        ("b8027e3/failed-expectation", 1, "expect writes within 1s"),
    ] {
        let store = store_of(sample);
        let run = store.path().join("run");
        let summary = checker("summary").arg(&run).output().expect("it runs");
        assert_eq!(summary.status.code(), Some(code), "{sample}: {}", text(&summary));
        succeeds(checker("report").arg(&run));
        let report = fs::read_to_string(run.join("report.html")).expect("it is there");
        assert!(report.contains(words), "{sample}");
    }
}

#[test]
#[ignore = "slow"]
fn shard_of_0_4_is_summarised_and_its_finding_replayed() {
    let store = store_of("0.4/search");
    let shard = store.path().join("run");
    let output = checker("summary --complete").arg(&shard).output().expect("it runs");
    let said = text(&output);
    assert_eq!(output.status.code(), Some(1), "{said}");
    for part in [
        "first in 6: assertion failed: no money is lost",
        "not reached: an account is empty",
        "5, 7",
    ] {
        assert!(said.contains(part), "{part}: {said}");
    }

    if [Feature::Scheduler, Feature::Disk, Feature::Seccomp].into_iter().all(machine::has) {
        let run = shard.join("bank-search/20261229T175011.036Z");
        let mut replay = checker("run --store");
        let output = replay.arg(store.path()).arg("--replay").arg(run).output().expect("it runs");
        // With another shell, the power loss may hit another call.
        assert!(matches!(output.status.code(), Some(0 | 1)), "{}", text(&output));
        assert!(text(&output).contains("first_open: 1 succeeded"), "{}", text(&output));
    }
}

#[test]
#[ignore = "slow"]
fn run_of_07bcf0e_is_replayed_with_the_same_json_keys() {
    assert_replay_writes_the_same_keys("07bcf0e/run");
}

#[test]
fn campaign_of_07bcf0e_is_summarised_also_from_its_journal_alone() {
    let store = store_of("07bcf0e/campaign");
    let campaign = store.path().join("run");
    let assert_summary = || {
        let output = checker("summary --complete").arg(&campaign).output().expect("it runs");
        let said = text(&output);
        assert_eq!(output.status.code(), Some(3), "{said}");
        for part in [
            "vacuous in 2 seeds",
            "all commands had ended",
            "13 restarts · 6 of 21 crash points hit",
        ] {
            assert!(said.contains(part), "{part}: {said}");
        }
    };

    assert_summary();
    fs::remove_dir_all(campaign.join("bank-power-loss")).expect("it is ours");
    assert_summary();
}

#[test]
fn search_of_0_5_is_summarised_from_its_journal() {
    let store = store_of("0.5/search");
    let output = checker("summary").arg(store.path().join("run")).output().expect("it runs");
    let said = text(&output);
    assert_eq!(output.status.code(), Some(1), "{said}");
    for part in ["first in 6: key k0: lost element", "triggers: 5 of 69 timed out", "5 valid"] {
        assert!(said.contains(part), "{part}: {said}");
    }
}

#[test]
#[ignore = "slow"]
fn run_of_0_5_is_replayed_with_the_same_json_keys() {
    if machine::has(Feature::Scheduler) {
        assert_replay_writes_the_same_keys("0.5/captured");
    }
}

#[test]
#[ignore = "slow"]
fn run_of_2fa2947_is_replayed_with_the_same_json_keys() {
    assert_replay_writes_the_same_keys("2fa2947/run");
}

#[test]
fn search_of_2fa2947_is_summarised_from_its_journal() {
    let store = store_of("2fa2947/search");
    let output = checker("summary").arg(store.path().join("run")).output().expect("it runs");
    let said = text(&output);
    assert_eq!(output.status.code(), Some(1), "{said}");
    for part in ["first in 2: key k0: stale read", "triggers: 1 of 12 timed out", "1 valid"] {
        assert!(said.contains(part), "{part}: {said}");
    }
}

/// Asserts the exit code and these parts of the output. Returns the output.
fn assert_says(command: &mut Command, code: i32, parts: &[&str]) -> String {
    let output = command.output().expect("it runs");
    let said = text(&output);
    assert_eq!(output.status.code(), Some(code), "{command:?}: {said}");
    for part in parts {
        assert!(said.contains(part), "{part}: {said}");
    }
    said
}

#[test]
fn summary_of_0_6_names_the_schedule_and_its_overlapping_faults() {
    let store = store_of("0.6/written");
    let parts = ["schedule=schedule.txt", "partition n1 | n2 n3", "1 beside other faults"];
    assert_says(checker("summary").arg(store.path().join("run")), 3, &parts);
}

#[test]
fn search_of_0_6_is_summarised_from_its_journal() {
    let store = store_of("0.6/search");
    let parts = [
        "known bug: the new log is synced too late",
        "this seed has --set size=1",
        "copies of disks: 4 states tested",
        "settings not reached: size=2",
        "this one never shows",
    ];
    assert_says(checker("summary").arg(store.path().join("run")), 1, &parts);
}

#[test]
fn false_hints_of_0_6_are_counted() {
    let store = store_of("0.6/false-hints");
    let parts = ["4 states tested; 4 failed, but not after a real crash"];
    assert_says(checker("summary").arg(store.path().join("run")), 0, &parts);
}

#[test]
fn accepted_seed_of_0_6_stays_accepted() {
    let store = store_of("0.6/accepted");
    let parts = ["known and accepted: an orderly stop erases the log", "1 seed: 1 accepted"];
    // The search is vacuous, because its only seed has no `restart-all`.
    assert_says(checker("summary").arg(store.path().join("run")), 3, &parts);
}

#[test]
#[ignore = "slow"]
fn schedule_file_of_0_6_gives_the_same_steps() {
    let Some(store) = crate::search::store() else { return };
    let mut command = run(store.path());
    command.args("--deterministic --seed 1 --concurrency 2 --rate 8 --keys 1".split(' '));
    command.arg("--schedule").arg(pinned("0.6", "schedule.txt"));
    assert_says(&mut command, 3, &["line 14 had no effect"]);

    let now = read_json(&store.path().join("latest/test.json"));
    let then = read_json(&pinned("0.6", "written/test.json"));
    assert_eq!(now["schedule"], then["schedule"]);
}

/// Compares the plans, because a field that is no longer read causes no error.
fn assert_replay_keeps_the_plan(sample: &str, code: i32, parts: &[&str]) {
    let store = store_of(sample);
    let dir = store.path().join("run");
    let then = read_json(&dir.join("test.json"));
    let mut replay = checker("run --store");
    replay.arg(store.path()).arg("--replay").arg(&dir);
    if then["system"].is_null() {
        replay.arg("--node-bin").arg(node());
    }
    let said = assert_says(&mut replay, code, parts);

    let named = said.lines().find_map(|line| line.split_once("history, results and logs: "));
    let now = read_json(&Path::new(named.expect("it names its directory").1).join("test.json"));
    let mut gone = &keys(&then, "") - &keys(&now, "");
    // A replay belongs to no campaign.
    gone.remove("/campaign");
    assert!(gone.is_empty(), "{sample}: {gone:?} are gone");
    for key in ["schedule", "requests", "final_crash"] {
        assert_eq!(now[key], then[key], "{sample}: {key}");
    }
}

#[test]
#[ignore = "slow"]
fn described_runs_of_0_6_are_replayed_with_the_same_plans() {
    if crate::search::store().is_none() || crate::systems::python(Path::new(".")).is_none() {
        return;
    }
    let crash = ["power-loss one: n1, at: sync log", "known bug: the new log"];
    assert_replay_keeps_the_plan("0.6/shrunk", 1, &crash);
    assert_replay_keeps_the_plan("0.6/plans/regression", 1, &crash);
    let hang = ["n2 waits for n1", "its supervisor restarted it"];
    assert_replay_keeps_the_plan("0.6/roles", 4, &hang);
    assert_replay_keeps_the_plan("0.6/plans/outages", 0, &["known and accepted"]);
}

#[test]
#[ignore = "slow"]
fn storms_of_0_6_are_replayed_with_the_same_plans() {
    if crate::search::store().is_none() {
        return;
    }
    for sample in ["0.6/plans/slow-leader", "0.6/plans/stall", "0.6/plans/survey"] {
        assert_replay_keeps_the_plan(sample, 0, &[]);
    }
}

#[test]
#[ignore = "slow"]
fn run_of_100dbf3_is_replayed_with_the_same_json_keys() {
    assert_replay_writes_the_same_keys("100dbf3/run");
}

/// In its schedule, `heal follower` directly follows `kill leader`, but 100dbf3 ran the heal first.
#[test]
#[ignore = "slow"]
fn written_run_of_100dbf3_is_replayed_with_its_early_heal() {
    if !machine::has(Feature::Scheduler) {
        return;
    }
    let store = store_of("100dbf3/early-heal");
    let mut replay = run(store.path());
    replay.arg("--replay").arg(store.path().join("run"));

    let events = ["kill follower: n", "heal kill follower", "kill leader: n", "heal kill leader"];
    let said = assert_says(&mut replay, 0, &events);
    assert!(events.map(|event| said.find(&format!(" s  {event}"))).is_sorted(), "{said}");
}

#[test]
fn search_of_0_7_is_summarised_from_its_journal() {
    let store = store_of("0.7/search");
    assert_says(checker("summary").arg(store.path().join("run")), 4, &["That replica is stuck"]);
    let store = store_of("0.7/claims");
    assert_says(checker("summary").arg(store.path().join("run")), 0, &["1 valid"]);
}

#[test]
#[ignore = "slow"]
fn runs_of_0_7_are_replayed_and_their_schedule_runs() {
    let Some(store) = crate::search::store() else { return };
    let failed = ["failed: expect writes within 500ms"];
    assert_replay_keeps_the_plan("0.7/expectations", 1, &failed);
    let mut command = run(store.path());
    command.args("--deterministic --seed 1 --concurrency 3 --rate 12 --keys 1".split(' '));
    assert_says(
        command.arg("--schedule").arg(pinned("0.7", "expectations/schedule.txt")),
        1,
        &failed,
    );

    if crate::systems::python(Path::new(".")).is_some() {
        assert_replay_keeps_the_plan("0.7/stuck", 4, &["That replica is stuck"]);
    }
}

#[test]
#[ignore = "slow"]
fn run_of_b8027e3_is_replayed_with_the_same_json_keys() {
    assert_replay_writes_the_same_keys("b8027e3/run");
}

/// Its schedule has `expect writes within 1s` after `kill n1 n2 for 2s`, so the expectation starts during the fault.
#[test]
#[ignore = "slow"]
fn failed_expectation_of_b8027e3_fails_in_its_replay() {
    if machine::has(Feature::Scheduler) {
        let failed = ["line 3 failed: expect writes within 1s"];
        assert_replay_keeps_the_plan("b8027e3/failed-expectation", 1, &failed);
    }
}

/// The checker plans all schedules before its first run, and so reaches the mistake in the last one.
#[test]
#[ignore = "slow"]
fn shipped_schedules_of_b8027e3_are_accepted() {
    let Some(store) = crate::search::store() else { return };
    let files = Vec::from_iter(fs::read_dir(pinned("b8027e3", "schedules")).expect("it is there"));
    assert_eq!(files.len(), 10);
    let last = store.path().join("last.txt");
    fs::write(&last, "kill n9").expect("ours");

    let mut command = run(store.path());
    for file in files {
        command.arg("--schedule").arg(file.expect("an entry").path());
    }
    command.args(["--deterministic", "--schedule"]).arg(last);
    assert_says(&mut command, 254, &["last.txt, line 1: kill n9: there is no node n9"]);
}
