//! Campaigns of several seeds, JUnit files, and the data that a run keeps.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use super::{eventually, interrupt, pretender, processes_of, read_json, run, run_with, text};

/// Adds the options of short runs without faults, which write `junit.xml` in the store.
fn short(mut command: Command, store: &Path, flags: &str) -> Command {
    command.args(["--nemesis", "none", "--keys", "1", "--rate", "100", "--junit"]);
    command.arg(store.join("reports/junit.xml")).args(flags.split(' '));
    command
}

fn junit(store: &Path) -> String {
    fs::read_to_string(store.join("reports/junit.xml")).expect("it was written")
}

/// The words of each row of the table.
fn rows(said: &str) -> Vec<Vec<&str>> {
    let lines = said.lines().map(|line| line.split_whitespace().collect::<Vec<&str>>());
    lines.filter(|words| words.len() > 6 && words[0].parse::<u64>().is_ok()).collect()
}

#[test]
#[ignore = "slow"]
fn shard_has_a_row_and_a_test_case_for_each_seed_and_keeps_only_logs() {
    let store = tempfile::tempdir().expect("a directory");
    let flags = "--time-limit 1 --seeds 4 --shard 2/2";
    let output = short(run(store.path()), store.path(), flags).output().expect("it runs");
    let said = text(&output);
    assert_eq!(output.status.code(), Some(0), "{said}");
    assert!(said.contains("\nvalid · 2 seeds: 2 valid\n"), "{said}");
    assert_eq!(rows(&said).len(), 2, "{said}");
    for (row, seed) in rows(&said).iter().zip(["2", "4"]) {
        assert_eq!(
            (&row[..2], &row[5..8]),
            (&[seed, "valid"][..], &["checker", "run", "--replay"][..])
        );
        let dir = Path::new(row[8]);
        let test = read_json(&dir.join("test.json"));
        let command = test["command"].as_str().expect("text");
        assert_eq!(test["seed"].to_string(), seed);
        assert!(command.starts_with(&format!("checker run --seed {seed} ")), "{command}");
        assert!(!["--seeds", "--shard", "--junit"].iter().any(|flag| command.contains(flag)));
        assert!(dir.join("nodes/1/node.log").is_file() && !dir.join("nodes/1/data").exists());
        assert!(junit(store.path()).contains(&format!(r#"name="seed {seed}""#)));
    }
    assert!(junit(store.path()).contains(r#"tests="2" failures="0" errors="0" skipped="0""#));
}

#[test]
#[ignore = "slow"]
fn interrupted_campaign_has_a_table_and_a_file_and_is_not_valid() {
    let store = tempfile::tempdir().expect("a directory");
    let mut command = short(run(store.path()), store.path(), "--time-limit 600 --seeds 3 --seed 5");
    let checker = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it runs");
    let history = store.path().join("latest/history.jsonl");
    eventually("there is load", || {
        fs::read_to_string(&history).is_ok_and(|text| text.contains("invoke"))
    });
    interrupt(&checker);
    let output = checker.wait_with_output().expect("it ends");
    let said = text(&output);
    assert_eq!(output.status.code(), Some(3), "{said}");
    assert!(said.contains(", 2 not run · interrupted\n"), "{said}");
    assert_eq!(Vec::from_iter(rows(&said).iter().map(|row| row[0])), ["5"], "{said}");
    assert!(junit(store.path()).contains(r#"skipped="2""#));
    eventually("nothing runs", || processes_of(store.path()).is_empty());
}

#[test]
#[ignore = "slow"]
fn runs_that_fail_to_start_are_rows_until_three_have_failed() {
    let store = tempfile::tempdir().expect("a directory");
    let broken =
        run_with(store.path(), &pretender(store.path(), "echo '<no & space>' >&2; exit 9"));
    let output = short(broken, store.path(), "--seeds 5 --seed 1").output().expect("it runs");
    let said = text(&output);
    assert_eq!(output.status.code(), Some(255), "{said}");
    assert!(said.contains("\nfailed · 5 seeds: 3 failed, 2 not run\n"), "{said}");
    assert_eq!(
        rows(&said)[2][..9],
        ["3", "failed", "-", "-", rows(&said)[2][4], "checker", "run", "--seed", "3"]
    );
    let xml = junit(store.path());
    assert!(
        xml.contains(r#"errors="3" skipped="2""#) && xml.contains("&lt;no &amp; space&gt;"),
        "{xml}"
    );
}

#[test]
#[ignore = "slow"]
fn wrong_arguments_end_a_campaign_at_once() {
    let store = tempfile::tempdir().expect("a directory");
    let missing = run_with(store.path(), &store.path().join("none"));
    let output = short(missing, store.path(), "--seeds 5").output().expect("it runs");
    let said = text(&output);
    assert_eq!(
        (output.status.code(), said.matches("no such program").count()),
        (Some(254), 1),
        "{said}"
    );
    assert!(junit(store.path()).contains(r#"errors="1" skipped="4""#));

    let output = run(store.path()).arg("--junit").arg(store.path()).output().expect("it runs");
    let said = text(&output);
    assert_eq!((output.status.code(), said.lines().count()), (Some(254), 1), "{said}");
    assert!(said.starts_with("checker: --junit "), "{said}");
}

#[test]
#[ignore = "slow"]
fn single_run_has_a_test_case_and_names_the_nodes_of_its_readers() {
    let store = tempfile::tempdir().expect("a directory");
    let flags = "--time-limit 1 --seed 9 --keep-data";
    let output = short(run(store.path()), store.path(), flags).output().expect("it runs");
    assert!(text(&output).starts_with("valid · "), "{}", text(&output));
    assert!(
        junit(store.path()).contains(r#"classname="Quorate · register · no faults" name="seed 9""#)
    );
    assert!(store.path().join("latest/nodes/1/data").is_dir());
    let history =
        fs::read_to_string(store.path().join("latest/history.jsonl")).expect("it is there");
    assert!((1..=3).all(|node| history.contains(&format!(",\"node\":{node}}}"))));
}

#[test]
#[ignore = "slow"]
fn all_has_the_same_faults_in_every_run_of_a_campaign() {
    let store = tempfile::tempdir().expect("a directory");
    let others = "pause partition loss delay duplicate reorder corrupt clock restart-all member \
                  disk-full disk-slow cpu";
    let faults: String = others.split(' ').map(|kind| format!(",-{kind}")).collect();
    let flags = ["--time-limit", "2", "--nemesis-interval", "1", "--rate", "100", "--seeds", "2"];
    let output = run(store.path()).args(flags).arg(format!("--nemesis=all{faults}")).output();
    let said = text(&output.expect("it runs"));
    assert_eq!(rows(&said).len(), 2, "{said}");
    // A machine without simulated disks leaves them out of both runs.
    assert_ne!(said.matches("leaving out power-loss").count(), 1, "{said}");
}

#[test]
#[ignore = "slow"]
fn killed_campaign_with_jobs_keeps_its_finished_seeds_and_leaves_no_process() {
    let store = tempfile::tempdir().expect("a directory");
    let flags = "--time-limit 1 --seeds 500 --seed 1 --jobs 2";
    let mut command = short(run(store.path()), store.path(), flags);
    let mut checker = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("it runs");
    let workers =
        || processes_of(store.path()).iter().filter(|line| line.contains(" worker ")).count();
    eventually("two seeds run side by side", || workers() >= 2);
    let finished = || 500 - junit(store.path()).matches("<skipped").count();
    eventually("two seeds are saved", || finished() >= 2);

    checker.kill().and_then(|()| checker.wait()).expect("it ends");
    eventually("nothing runs", || processes_of(store.path()).is_empty());
    assert!(finished() >= 2 && junit(store.path()).contains(r#"failures="0" errors="0""#));
}
