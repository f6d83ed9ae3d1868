//! The stored runs of each release open, and the JSON of the commands keeps its keys. `node/tests/releases/README.md`
//! describes the samples.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

// The manual promises that this crate exports the modules of `quorate-consistency`.
#[expect(unused_imports, reason = "they only have to exist")]
use checker::{check, explain, history, linearizability, object, objects, transactions};
use quorate_systems::running::RunningCluster;
use serde_json::Value as Json;

use crate::shared::machine::{self, FOR_SEARCH, Feature};
use crate::shared::{self, Project, Run, Text, cases, node, tests};

/// Keys that switched on what every run has, and `live`, which the changelog names.
const RETIRED: [&str; 8] = [
    "/search/write_once_interval",
    "/search/awaits_writers",
    "/search/renews_audit_clients",
    "/has_one_ending",
    "/has_dead_peers",
    "/has_roles",
    "/has_probes",
    "/live",
];

const RUNS: [&str; 19] = [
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
    "8fe2077/run",
    "8fe2077/not-executed",
    "8fe2077/bank",
];

pub(crate) fn pinned(release: &str, name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/releases").join(release).join(name)
}

/// Returns a project whose directory `run` is a copy of a sample.
pub(crate) fn copy_of(sample: &str) -> Project {
    let project = Project::new();
    project.command("cp").arg("-R").arg(pinned(sample, "")).arg("run").expect(0, &[]);
    project
}

/// A project in which the link `releases` leads to the samples.
fn with_releases() -> Option<Project> {
    Some(Project::new()).inspect(|project| project.link(pinned("", ""), "releases"))
}

/// The directory that the output of a run names. After a deterministic replay, `latest` is still the original.
fn dir_in(said: &str) -> &Path {
    let named = said.lines().find_map(|line| line.split_once("history, results and logs: "));
    Path::new(named.expect("it names its directory").1)
}

/// Returns the paths of all keys in `json`. The elements of an array have the path of the array.
pub(crate) fn keys(json: &Json, path: &str) -> BTreeSet<String> {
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

cases! {
    "releases.txt" in with_releases();
    quick messages_of_0_3_are_drawn,
    quick damaged_plan_gets_one_line_and_no_verdict,
    quick search_of_0_5_is_summarised_from_its_journal,
    quick search_of_2fa2947_is_summarised_from_its_journal,
    quick summary_of_0_6_names_the_schedule_and_its_overlapping_faults,
    quick search_of_0_6_is_summarised_from_its_journal,
    quick false_hints_of_0_6_are_counted,
    quick accepted_seed_of_0_6_stays_accepted,
    quick search_of_0_7_is_summarised_from_its_journal,
    quick search_of_0_8_is_summarised_from_its_journal,
    quick journal_of_0_8_has_the_error_of_a_function_that_never_succeeds,
    quick journals_of_0_8_tell_whether_nodes_have_compacted,
    quick runs_of_0_8_keep_their_rules_and_remedies,
}

#[test]
fn commands_have_their_exit_codes_and_json_keys() {
    let dir = tempfile::tempdir().expect("a directory");
    for (number, line) in include_str!("json-keys.tsv").lines().enumerate() {
        let [words, code, expected] = line.split('\t').collect::<Vec<_>>()[..] else {
            panic!("expected three columns: {line}");
        };
        let proof = dir.path().join(number.to_string());
        let mut command = shared::checker();
        command.words(words);
        match words.starts_with("verify") {
            true => command.arg("--proof").arg(&proof),
            false => command.arg("--node-bin").arg(node()),
        };
        let output = command.arg("--json").expect(code.parse().expect("an exit code"), &[]);
        let mut found = keys(&values(output.out.as_bytes()), "");
        found.extend(keys(&values(&fs::read(proof).unwrap_or_default()), "/proof"));
        let gone: Vec<&str> = expected.split(' ').filter(|key| !found.contains(*key)).collect();
        assert!(gone.is_empty(), "{words}: {gone:?} are gone");
    }
}

#[test]
fn stored_runs_are_read_whatever_their_version() {
    for sample in RUNS {
        let project = copy_of(sample);
        // The version of a run need not be that of any release.
        project.edit_json("run/test.json", |test| test["version"] = "0.0.1".into());
        project.expect("summary run", 0, &["\nvalid ", "1 run"]);
        project.expect("report run", 0, &[]);
        assert!(project.path("run/report.html").is_file());
        let now = project.expect("verify --json run/history.jsonl", 0, &[]).json();
        let then = project.json("run/results.json");
        for key in ["verdict", "operations", "indeterminate", "keys"] {
            assert_eq!(now[key], then["history"][key], "{sample}: {key}");
        }
    }
}

/// Returns the keys in a file of a run, without the names of crash points, which depend on the system.
fn keys_of_file(file: &Path) -> BTreeSet<String> {
    let mut json = values(&fs::read(file).expect("it is there"));
    if let Some(points) = json.pointer_mut("/0/crash_points") {
        *points = points.as_object().expect("a map").values().cloned().collect();
    }
    keys(&json, "")
}

/// Replays a sample, if this machine has `features`.
fn assert_same_keys(sample: &str, features: &[Feature]) {
    let lacks_python = sample.ends_with("maelstrom") && machine::python().is_none();
    if lacks_python || !machine::has_all(features) {
        return;
    }
    let project = copy_of(sample);
    let then = project.path("run");
    let mut command = project.run("--replay run");
    if project.json("run/test.json")["system"].is_object() {
        // The program of the nodes is beside the sample.
        let dir = pinned(sample, "..").canonicalize().expect("it is there");
        project.edit_json("run/test.json", |test| test["system"]["cwd"] = dir.to_str().into());
        command = project.checker("run --replay run");
    }
    let said = command.finish();
    // On a busy machine, so few operations may prove nothing.
    assert!(matches!(said.code, Some(0 | 3)), "{said}");
    let now = project.path(dir_in(&said));
    let schedule = |dir: &Path| project.json(dir.join("test.json"))["schedule"].clone();
    assert_eq!(schedule(&now), schedule(&then));
    for name in ["test.json", "results.json", "history.jsonl", "leaders.jsonl"] {
        if !then.join(name).exists() {
            continue;
        }
        let mut gone = &keys_of_file(&then.join(name)) - &keys_of_file(&now.join(name));
        // Only operations that did not succeed have it.
        gone.remove("/error");
        // No client may have tried to write during a short fault.
        if name == "results.json"
            && project.json(now.join(name))["service_outages"] == serde_json::json!([])
        {
            gone.retain(|key| !key.starts_with("/service_outages/"));
        }
        gone.retain(|key| !RETIRED.iter().any(|retired| key.starts_with(retired)));
        // Nodes of 0.8 made this system call for their reserve.
        gone.remove("/deterministic/counts/open");
        // These keys name the programs and the variables of one machine.
        let local = ["/deterministic/programs/", "/deterministic/environment/"];
        gone.retain(|key| !local.iter().any(|start| key.starts_with(start)));
        assert!(gone.is_empty(), "{name}: {gone:?} are gone");
    }
}

tests! {
    slow run_of_d4d5065_is_replayed_with_the_same_json_keys: assert_same_keys("d4d5065/run", &[]),
    slow run_of_e7f1d74_is_replayed_with_the_same_json_keys: assert_same_keys("e7f1d74/run", &[]),
    slow run_of_7925483_is_replayed_with_the_same_json_keys: assert_same_keys("7925483/run", &[]),
    slow deterministic_run_of_0_3_is_replayed_with_the_same_json_keys:
        assert_same_keys("0.3/deterministic", &[Feature::Scheduler]),
    slow run_of_6e8fbaa_is_replayed_with_the_same_json_keys: assert_same_keys("6e8fbaa/run", &[]),
    slow run_with_disks_of_6e8fbaa_is_replayed_with_the_same_json_keys:
        assert_same_keys("6e8fbaa/disks", &[Feature::Scheduler, Feature::Disk]),
    slow maelstrom_run_of_6e8fbaa_is_replayed_with_the_same_json_keys:
        assert_same_keys("6e8fbaa/maelstrom", &[Feature::Sandbox]),
    slow run_of_07bcf0e_is_replayed_with_the_same_json_keys: assert_same_keys("07bcf0e/run", &[]),
    slow run_of_0_5_is_replayed_with_the_same_json_keys:
        assert_same_keys("0.5/captured", &[Feature::Scheduler]),
    slow run_of_2fa2947_is_replayed_with_the_same_json_keys: assert_same_keys("2fa2947/run", &[]),
    slow run_of_100dbf3_is_replayed_with_the_same_json_keys: assert_same_keys("100dbf3/run", &[]),
    slow run_of_b8027e3_is_replayed_with_the_same_json_keys: assert_same_keys("b8027e3/run", &[]),
    slow run_of_8fe2077_is_replayed_with_the_same_json_keys:
        assert_same_keys("8fe2077/run", &[Feature::Scheduler]),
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
        // Only `service_outages` has the outages of reads.
        ("0.8/expectations", 1, "<td>all reads</td>"),
        ("8fe2077/lock", 1, "held the lock at the same time"),
    ] {
        println!("{sample}");
        let project = copy_of(sample);
        project.expect("summary run", code, &[]);
        project.expect("report run", 0, &[]);
        project.read("run/report.html").has(&[words]);
    }
}

/// In that release, the description of etcd had no fencing tokens by default.
#[test]
fn lock_of_8fe2077_still_has_two_holders() {
    let project = copy_of("8fe2077/lock");
    project.expect("verify run/history.jsonl", 1, &["held the lock at the same time"]);
}

#[test]
#[ignore = "slow"]
fn shard_of_0_4_is_summarised_and_its_finding_replayed() {
    let project = copy_of("0.4/search");
    let parts = [
        "first in 6: assertion failed: no money is lost",
        "not reached: an account is empty",
        "5, 7",
    ];
    project.expect("summary --complete run", 1, &parts);

    if machine::has_all(FOR_SEARCH) {
        let said = project.checker("run --replay run/bank-search/20261229T175011.036Z").finish();
        // With another shell, the power loss may hit another call.
        assert!(matches!(said.code, Some(0 | 1)), "{said}");
        said.has(&["first_open: 1 succeeded"]);
    }
}

#[test]
fn campaign_of_07bcf0e_is_summarised_also_from_its_journal_alone() {
    let project = copy_of("07bcf0e/campaign");
    let parts =
        ["vacuous in 2 seeds", "all commands had ended", "13 restarts · 6 of 21 crash points hit"];
    project.expect("summary --complete run", 3, &parts);
    project.remove("run/bank-power-loss");
    project.expect("summary --complete run", 3, &parts);
}

#[test]
#[ignore = "slow"]
fn schedule_file_of_0_6_gives_the_same_steps() {
    let Some(project) = Project::with(FOR_SEARCH) else { return };
    let mut run = project.run("--deterministic --seed 1 --concurrency 2 --rate 8 --keys 1");
    run.arg("--schedule").arg(pinned("0.6", "schedule.txt")).expect(3, &["line 14 had no effect"]);

    let then = project.json(pinned("0.6", "written/test.json"));
    assert_eq!(project.plan()["schedule"], then["schedule"]);
}

/// Compares the plans, because a field that is no longer read causes no error.
fn assert_replay_keeps_the_plan(sample: &str, code: i32, parts: &[&str]) {
    assert_replay_keeps_the_plan_and_keys(sample, code, parts, &[]);
}

/// `kept`: files of a run, each with keys that both the sample and its replay must have.
fn assert_replay_keeps_the_plan_and_keys(
    sample: &str,
    code: i32,
    parts: &[&str],
    kept: &[(&str, &[&str])],
) {
    let project = copy_of(sample);
    let then = project.json("run/test.json");
    let mut replay = project.checker("run --replay run");
    if then["system"].is_null() {
        replay.arg("--node-bin").arg(node());
    }
    let said = replay.expect(code, parts);

    let now = project.json(dir_in(&said).join("test.json"));
    let mut gone = &keys(&then, "") - &keys(&now, "");
    // A replay belongs to no campaign.
    gone.remove("/campaign");
    gone.retain(|key| !RETIRED.contains(&key.as_str()));
    assert!(gone.is_empty(), "{sample}: {gone:?} are gone");
    for key in ["schedule", "requests", "final_crash"] {
        assert_eq!(now[key], then[key], "{sample}: {key}");
    }

    for &(name, expected) in kept {
        for dir in [Path::new("run"), dir_in(&said)] {
            let found = keys(&project.json(dir.join(name)), "");
            let gone = Vec::from_iter(expected.iter().filter(|key| !found.contains(**key)));
            assert!(gone.is_empty(), "{}: {gone:?} are gone", dir.join(name).display());
        }
    }
}

#[test]
#[ignore = "slow"]
fn described_runs_of_0_6_are_replayed_with_the_same_plans() {
    if Project::with_python(FOR_SEARCH).is_none() {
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
    if !machine::has_all(FOR_SEARCH) {
        return;
    }
    for sample in ["0.6/plans/slow-leader", "0.6/plans/stall", "0.6/plans/survey"] {
        assert_replay_keeps_the_plan(sample, 0, &[]);
    }
}

/// In its schedule, `heal follower` directly follows `kill leader`, but 100dbf3 ran the heal first.
#[test]
#[ignore = "slow"]
fn written_run_of_100dbf3_is_replayed_with_its_early_heal() {
    if !machine::has(Feature::Scheduler) {
        return;
    }
    let project = copy_of("100dbf3/early-heal");
    let events = ["kill follower: n", "heal kill follower", "kill leader: n", "heal kill leader"];
    let said = project.run("--replay run").expect(0, &events);
    assert!(events.map(|event| said.find(&format!(" s  {event}"))).is_sorted(), "{said}");
}

#[test]
#[ignore = "slow"]
fn runs_of_0_7_are_replayed_and_their_schedule_runs() {
    let Some(project) = Project::with(FOR_SEARCH) else { return };
    let failed = ["failed: expect writes within 500ms"];
    assert_replay_keeps_the_plan("0.7/expectations", 1, &failed);
    let mut run = project.run("--deterministic --seed 1 --concurrency 3 --rate 12 --keys 1");
    run.arg("--schedule").arg(pinned("0.7", "expectations/schedule.txt")).expect(1, &failed);

    if Project::with_python(&[]).is_some() {
        assert_replay_keeps_the_plan("0.7/stuck", 4, &["That replica is stuck"]);
    }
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
    let Some(project) = Project::with(FOR_SEARCH) else { return };
    let files = Vec::from_iter(fs::read_dir(pinned("b8027e3", "schedules")).expect("it is there"));
    assert_eq!(files.len(), 10);
    project.write("last.txt", "kill n9");

    let mut command = project.run("--deterministic");
    for file in files {
        command.arg("--schedule").arg(file.expect("an entry").path());
    }
    let mistake = "last.txt, line 1: kill n9: there is no node n9";
    command.words("--schedule last.txt").expect(254, &[mistake]);
}

#[test]
#[ignore = "slow"]
fn expectations_of_0_8_are_replayed_and_their_schedule_gives_the_same_steps() {
    let Some(project) = Project::with(FOR_SEARCH) else { return };
    let failed = ["line 13 failed: expect writes every 300ms for 1s", "expectations: 6 of 7 held"];
    let of_results = [
        "/expectations/first_read_ns",
        "/service_outages/faults",
        "/service_outages/from_ns",
        "/service_outages/function",
        "/service_outages/has_ended",
        "/service_outages/keys",
        "/service_outages/to_ns",
    ];
    let of_record = [
        "/record/load/observations/first_read_ns",
        "/record/load/observations/has_new_leader",
        "/record/load/observations/outage",
        "/record/load/outages",
    ];
    let kept = [("results.json", &of_results[..]), ("record.json", &of_record)];
    assert_replay_keeps_the_plan_and_keys("0.8/expectations", 1, &failed, &kept);

    let mut run = project.run("--deterministic --seed 1 --concurrency 2 --rate 8 --keys 1");
    run.arg("--schedule").arg(pinned("0.8", "schedule.txt")).expect(1, &failed);
    let then = project.json(pinned("0.8", "expectations/test.json"));
    for key in ["schedule", "directives"] {
        assert_eq!(project.plan()[key], then[key], "{key}");
    }
}

#[test]
#[ignore = "slow"]
fn seed_of_0_8_is_replayed_with_its_patient_clients_and_its_cause() {
    if Project::with_python(FOR_SEARCH).is_none() {
        return;
    }
    let crash = ["causes = [\"node-exited exit status: 1: STORE PANIC two"];
    let of_test = ["/search/patient/clients", "/search/patient/wait_ms"];
    let of_results = ["/causes/remedy", "/causes/rule", "/findings/remedy", "/has_compacted"];
    let of_record = ["/record/disks/has_compacted"];
    let kept =
        [("test.json", &of_test[..]), ("results.json", &of_results), ("record.json", &of_record)];
    assert_replay_keeps_the_plan_and_keys("0.8/crash", 4, &crash, &kept);
}

/// A replay would need the cluster.
#[test]
fn running_cluster_of_0_8_keeps_the_aliases_of_its_faults() {
    let then = &values(include_bytes!("../releases/0.8/running/test.json"))[0]["running"];
    let cluster: RunningCluster = serde_json::from_value(then.clone()).expect("a cluster");
    assert_eq!(cluster.faults.words()["pause"].name, "freeze");
}

#[test]
fn model_of_0_8_gives_the_same_verdicts_and_json_keys() {
    let Some(python) = machine::python() else { return };
    let verify = |history: &str, code| {
        let mut command = shared::checker();
        command.current_dir(pinned("0.8", "model")).env("PYTHON", python);
        command.args(["verify", "--json", "--model", r#""$PYTHON" -S tickets.py"#, history]);
        command.expect(code, &[]).json()
    };
    assert_eq!(verify("valid.jsonl", 0)["keys"], 2);

    let now = verify("invalid.jsonl", 1);
    let then = values(include_bytes!("../releases/0.8/model/invalid.json"));
    let gone = &keys(&then, "") - &keys(&now, "");
    assert!(gone.is_empty(), "{gone:?} are gone");
    for pointer in ["/model", "/not_valid/0/violations/0/cause", "/not_valid/1/key"] {
        assert_eq!(now.pointer(pointer), then[0].pointer(pointer), "{pointer}");
    }
}
