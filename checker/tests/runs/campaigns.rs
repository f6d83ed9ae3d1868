//! Campaigns of several seeds, JUnit files, and the data that a run keeps.

use std::process::Stdio;

use crate::shared::{Output, Project, Run, Text, eventually, interrupt};

/// The options of short runs without faults.
const SHORT: &str = "--nemesis none --keys 1 --rate 100 --junit store/reports/junit.xml";

fn junit(project: &Project) -> String {
    project.read("store/reports/junit.xml")
}

/// The words of each row of the table.
fn rows(said: &str) -> Vec<Vec<&str>> {
    let lines = said.lines().map(|line| line.split_whitespace().collect::<Vec<&str>>());
    lines.filter(|words| words.len() > 6 && words[0].parse::<u64>().is_ok()).collect()
}

#[test]
#[ignore = "slow"]
fn shard_has_a_row_and_a_test_case_for_each_seed_and_keeps_only_logs() {
    let project = Project::new();
    let options = format!("{SHORT} --time-limit 1 --seeds 4 --shard 2/2");
    let said = project.run(&options).expect(0, &["\nvalid · 2 seeds: 2 valid\n"]);
    assert_eq!(rows(&said).len(), 2, "{said}");
    for (row, seed) in rows(&said).iter().zip(["2", "4"]) {
        assert_eq!(row[..2], [seed, "valid"]);
        assert_eq!(row[5..8], ["checker", "run", "--replay"]);
        let dir = project.path(row[8]);
        let test = project.json(dir.join("test.json"));
        let command = test["command"].as_str().expect("text");
        assert_eq!(test["seed"].to_string(), seed);
        assert!(command.starts_with(&format!("checker run --seed {seed} ")), "{command}");
        command.lacks(&["--seeds", "--shard", "--junit"]);
        assert!(dir.join("nodes/1/node.log").is_file() && !dir.join("nodes/1/data").exists());
        junit(&project).has(&[&format!(r#"name="seed {seed}""#)]);
    }
    junit(&project).has(&[r#"tests="2" failures="0" errors="0" skipped="0""#]);
}

#[test]
#[ignore = "slow"]
fn interrupted_campaign_has_a_table_and_a_file_and_is_not_valid() {
    let project = Project::new();
    let checker = project.run(SHORT).words("--time-limit 600 --seeds 3 --seed 5").start();
    eventually("there is load", || project.has_written("store/latest/history.jsonl", "invoke"));
    interrupt(&checker);
    let said = Output::of(checker).expect(3, &[", 2 not run · interrupted\n"]);
    assert_eq!(Vec::from_iter(rows(&said).iter().map(|row| row[0])), ["5"], "{said}");
    junit(&project).has(&[r#"skipped="2""#]);
    eventually("nothing runs", || project.processes().is_empty());
}

#[test]
#[ignore = "slow"]
fn runs_that_fail_to_start_are_rows_until_three_have_failed() {
    let project = Project::new();
    let broken = project.pretender("echo '<no & space>' >&2; exit 9");
    let mut run = project.run_with(&broken, &format!("{SHORT} --seeds 5 --seed 1"));
    let said = run.expect(255, &["\nfailed · 5 seeds: 3 failed, 2 not run\n"]);
    let row = &rows(&said)[2];
    assert_eq!(row[..9], ["3", "failed", "-", "-", row[4], "checker", "run", "--seed", "3"]);
    junit(&project).has(&[r#"errors="3" skipped="2""#, "&lt;no &amp; space&gt;"]);
}

#[test]
#[ignore = "slow"]
fn wrong_arguments_end_a_campaign_at_once() {
    let project = Project::new();
    let said = project.run_with(&project.path("none"), SHORT).words("--seeds 5").expect(254, &[]);
    said.has_once(&["no such program"]);
    junit(&project).has(&[r#"errors="1" skipped="4""#]);

    let said = project.run("--junit store").expect(254, &[]);
    assert!(said.has_one_line().starts_with("checker: --junit "), "{said}");
}

#[test]
#[ignore = "slow"]
fn single_run_has_a_test_case_and_names_the_nodes_of_its_readers() {
    let project = Project::new();
    let said = project.run(SHORT).words("--time-limit 1 --seed 9 --keep-data").finish();
    assert!(said.starts_with("valid · "), "{said}");
    junit(&project).has(&[r#"classname="Quorate · register · no faults" name="seed 9""#]);
    assert!(project.path("store/latest/nodes/1/data").is_dir());
    project.history().has(&[",\"node\":1}", ",\"node\":2}", ",\"node\":3}"]);
}

#[test]
#[ignore = "slow"]
fn all_has_the_same_faults_in_every_run_of_a_campaign() {
    let project = Project::new();
    let others = "pause partition loss delay duplicate reorder corrupt clock restart-all member \
                  disk-full disk-slow cpu";
    let faults: String = others.split(' ').map(|kind| format!(",-{kind}")).collect();
    let options = "--time-limit 2 --nemesis-interval 1 --rate 100 --seeds 2";
    let said = project.run(&format!("{options} --nemesis=all{faults}")).finish();
    assert_eq!(rows(&said).len(), 2, "{said}");
    // A machine without simulated disks leaves them out of both runs.
    assert_ne!(said.matches("leaving out power-loss").count(), 1, "{said}");
}

#[test]
#[ignore = "slow"]
fn killed_campaign_with_jobs_keeps_its_finished_seeds_and_leaves_no_process() {
    let project = Project::new();
    let mut command = project.run(&format!("{SHORT} --time-limit 1 --seeds 500 --seed 1 --jobs 2"));
    let mut checker = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("it runs");
    let workers = || project.processes().iter().filter(|line| line.contains(" worker ")).count();
    eventually("two seeds run side by side", || workers() >= 2);
    let finished = || 500 - junit(&project).matches("<skipped").count();
    eventually("two seeds are saved", || finished() >= 2);

    checker.kill().and_then(|()| checker.wait()).expect("it ends");
    eventually("nothing runs", || project.processes().is_empty());
    assert!(finished() >= 2 && junit(&project).contains(r#"failures="0" errors="0""#));
}
