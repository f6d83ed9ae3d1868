//! `--json` prints exactly one object on standard output, however the command ends.

use std::fs;
use std::process::Stdio;

use serde_json::Value as Json;

use crate::fixtures::{DRIVER, SERVER, with_commands};
use crate::releases::{copy_of, keys, pinned};
use crate::shared::machine::{self, FOR_SEARCH};
use crate::shared::{Output, Project, Run, Text, eventually, interrupt};

const SHORT: &str = "--json --nemesis none --time-limit 1 --keys 1 --seed 1";

/// Returns the only object. Asserts its kind and exit code, and that it has all keys of the sample
/// of that kind.
#[track_caller]
fn object(output: &Output, kind: &str, code: i32) -> Json {
    let object = output.json();
    assert_eq!(output.out.lines().count(), 1, "{output}");
    assert_eq!((&object["kind"], &object["exit_code"]), (&kind.into(), &code.into()), "{output}");
    assert!(output.code.is_none_or(|actual| actual == code), "{output}");

    let sample = fs::read(pinned("0.8/json", &format!("{kind}.json"))).expect("it is there");
    let sample: Json = serde_json::from_slice(&sample).expect("JSON");
    let then = keys(&sample, "");
    let now = keys(&object, "");
    let gone = Vec::from_iter(then.difference(&now).filter(|key| !key.starts_with("/live")));
    assert!(gone.is_empty(), "{gone:?} are gone: {output}");
    object
}

#[test]
fn refusal_is_one_object_without_a_password() {
    let project = Project::empty("project");
    for (line, words) in [
        ("run --duration 1 --json", "--time-limit"),
        ("run --json --seed password=Marker7", "--seed"),
        ("run --json postgres://ann:Marker7@127.0.0.1/db", "no system"),
        ("run --json --replay missing", "missing"),
        ("search --json missing.toml", "missing.toml"),
        ("summary --json missing", "missing"),
        ("verify --json", "<FILE>"),
        ("verify --json --proof missing/proof history", "--proof"),
    ] {
        let output = project.expect(line, 254, &[]);
        output.lacks(&["Marker7"]);
        output.err.has(&[words]);
        let refusal = object(&output, "error", 254);
        refusal["error"].as_str().expect("text").has(&[words]);
        assert!(refusal["verdict"].is_null() && refusal["dir"].is_null(), "{refusal}");
    }
    let output = project.expect("verify --json db://ann:Marker7@host/history", 254, &[]);
    output.lacks(&["Marker7"]);
    assert_eq!(output.json()["verdict"], "unreadable");
}

#[test]
fn summary_has_its_runs_and_tests() {
    let project = copy_of("0.4/search");
    let code = project.checker("summary run").finish().code.expect("it exits");
    let output = project.expect("summary run --json --junit /dev/stdout", code, &[]);
    output.err.has(&["<testsuite"]);
    let summary = object(&output, "summary", code);
    assert_eq!(summary["dir"], "run");
    assert_eq!(summary["tests"][0]["kind"], "search");
    assert_eq!(summary["tests"][0]["causes"][0]["verdict"], summary["verdict"]);
    assert!(summary["runs"][0]["dir"].as_str().is_some_and(|dir| project.exists(dir)));
}

#[test]
#[ignore = "slow"]
fn run_is_its_results_and_stores_no_trace_of_the_option() {
    let project = Project::new();
    let run = object(&project.run(SHORT).finish(), "run", 0);
    for (key, value) in project.results().as_object().expect("a map") {
        assert_eq!(run[key], *value, "{key}");
    }
    assert_eq!(
        project.json(format!("{}/test.json", run["dir"].as_str().expect("text")))["seed"],
        1
    );
    object(&project.run("--json --replay store/latest").finish(), "run", 0);

    let seeds = format!("{SHORT} --seeds 2 --jobs 2 --resume");
    project.run(seeds.trim_start_matches("--json")).expect(0, &[]);
    let output = project.run(&seeds).expect(0, &["resuming after 2 finished seeds"]);
    assert_eq!(object(&output, "campaign", 0)["runs"][1]["seed"], 2);

    project.write("kill.txt", "wait 0.5s\nkill leader for 1s");
    let output = project.run("--json --keys 1 --schedule kill.txt --schedule kill.txt").finish();
    let schedules = object(&output, "schedules", output.code.expect("it exits"));
    assert_eq!(schedules["schedules"][1]["schedule"], "kill.txt");
    project.command("grep").words("-rl -e --json store").expect(1, &[]);
}

#[test]
#[ignore = "slow"]
fn search_and_shrinking_name_their_findings_without_a_password() {
    let description = format!("{SERVER}\n[set]\npassword = ''");
    let driver = (DRIVER.0, "echo $SETTINGS; exit 1");
    let Some(project) = with_commands(&description, &[driver]) else { return };
    if !machine::has_all(FOR_SEARCH) {
        return;
    }
    let line =
        "search db.toml --json --set password=Marker7Set --seeds 1 --nemesis none --no-shrink";
    let output = project.checker(line).finish();
    output.lacks(&["Marker7"]);
    let search = object(&output, "search", 1);
    let dir = search["causes"][0]["dir"].as_str().expect("it is kept");

    let output = project.checker(&format!("run --json --replay {dir} --shrink")).finish();
    let smallest = output.json();
    assert_eq!((output.code, &smallest["verdict"]), (Some(1), &"invalid".into()), "{output}");
    assert!(smallest["dir"].as_str().is_some_and(|dir| project.exists(dir)), "{output}");
}

#[test]
#[ignore = "slow"]
fn failed_start_and_interrupts_end_with_an_object() {
    let project = Project::new();
    let output = project.run_with(&project.pretender("exit 9"), SHORT).expect(255, &[]);
    let failed = output.json();
    assert!(failed["dir"].is_string() && failed["error"].is_string(), "{output}");
    assert_eq!(failed["exit_code"], 255);

    // With this many keys, the final reads take long.
    let has_written = |words| project.has_written("store/latest/history.jsonl", words);
    let checker = project.run("--json --nemesis none --time-limit 600 --keys 100000").start();
    eventually("there is load", || has_written("invoke"));
    interrupt(&checker);
    eventually("there are final reads", || has_written("all is healed"));
    // Signals within 100 ms count as one.
    std::thread::sleep(std::time::Duration::from_millis(150));
    interrupt(&checker);
    object(&Output::of(checker), "error", 255);

    // Before its run, the checker does not yet wait for signals.
    let mut checker = project.run("--json --schedule -").stdin(Stdio::piped()).start();
    let _input = checker.stdin.take();
    let status = format!("/proc/{}/status", checker.id());
    eventually("it handles SIGINT", || {
        let status = project.read(&status);
        u64::from_str_radix(status.line_after("SigCgt:").trim(), 16).expect("a mask") & 2 != 0
    });
    interrupt(&checker);
    object(&Output::of(checker), "error", 130);
}
