//! Campaigns that live in their directories: `--resume`, and the merge of shards by `checker summary`.

use std::fs;
use std::path::Path;

use crate::fixtures::{DRIVER, SERVER, with_commands};
use crate::shared::{Text, cases, files_in};

const RUN: &str = "run db.toml --time-limit 1 --rate 10 --nemesis none --deterministic --jobs 1";
const SEARCH: &str = "search db.toml --time-limit 3 --nemesis kill --no-shrink --jobs 1";

const BROKEN: (&str, &str) =
    ("parallel_driver_a", r#"report '"message":"<i>sorted","condition":false'"#);

/// Cuts a journal off within the line of its last seed, as a kill may.
fn cut_off(journal: &Path) {
    let text = fs::read_to_string(journal).expect("ours");
    fs::write(journal, &text[..text.rfind(r#"{"seed":{"#).expect("a seed") + 30]).expect("ours");
}

cases! {
    "summaries.txt" in with_commands(SERVER, &[DRIVER]);
    quick campaign_that_is_refused_leaves_no_journal,
    slow shard_whose_system_does_not_start_is_missing,
    slow change_of_commands_outside_the_directory_makes_another_test,
    slow last_line_has_the_verdict_of_the_exit_code,
}

#[test]
#[ignore = "slow"]
fn summary_names_a_lost_shard_and_counts_a_repeated_one_once() {
    for command in [RUN, SEARCH] {
        let Some(project) = with_commands(SERVER, &[DRIVER]) else { return };
        let shard = |number: u32, store: &str| {
            let line = format!("{command} --seeds 4 --shard {number}/2 --store all/{store}");
            project.expect(&line, 0, &[])
        };
        shard(1, "a");
        let parts = ["missing: 2 seeds: 2, 4\nmissing: the shard 2/2 from seed 1 has no results"];
        project.expect("summary --no-complete all", 0, &parts);
        project.expect("summary all", 3, &[]);
        if command == RUN {
            project.expect("summary all/a/latest", 0, &[]);
        }
        let error = r#"<error type="vacuous" message="vacuous: missing: 2 seeds"#;
        project.read("all/summary.xml").has(&[error]);

        shard(1, "again");
        shard(2, "b");
        let parts = ["valid · 4 seeds: 4 valid", "left out: 2 runs"];
        project.expect("summary --complete all", 0, &parts);
        project.read("all/summary.xml").has(&[r#"failures="0" errors="0""#]);
    }
}

#[test]
#[ignore = "slow"]
fn shard_with_a_time_limit_must_have_ended() {
    let Some(project) = with_commands(SERVER, &[DRIVER]) else { return };
    for number in [1, 2] {
        project.expect(&format!("{RUN} --for 1h --seeds 2 --shard {number}/2"), 0, &[]);
    }
    project.expect("summary --complete", 0, &[]);
    cut_off(&files_in(project.path("store"), "jsonl")[1]);
    let parts = ["the shard 2/2 from seed 1 did not run seeds to the end of its time"];
    project.expect("summary --complete", 3, &parts);
}

#[test]
#[ignore = "slow"]
fn resume_runs_only_the_seeds_that_are_left_and_keeps_earlier_findings() {
    for command in [RUN, SEARCH] {
        let commands = [DRIVER, ("finally_a", "exit 7")];
        let Some(project) = with_commands(SERVER, &commands) else { return };
        let store = project.path("store");
        // Without --seed, so the first seed is random.
        let campaign = format!("{command} --seeds 3 --resume --junit junit.xml");
        project.expect(&campaign, 1, &[]);
        let first = project.read(&files_in(&store, "jsonl")[0]);
        cut_off(&files_in(&store, "jsonl")[0]);
        project.expect("summary", 1, &["missing: 1 seed"]);

        project.expect(&campaign, 1, &["resuming after 2 finished seeds"]);
        let second = project.read(&files_in(&store, "jsonl")[1]);
        assert_eq!(second.matches(r#"{"seed":{"#).count(), 1, "{first}{second}");
        project.read("junit.xml").has(&[r#"failures="3""#]);

        let runs = project.runs().len();
        project.expect(&campaign, 1, &["resuming after 3 finished seeds"]);
        assert_eq!(project.runs().len(), runs);
        project.expect("summary --complete", 1, &[]).lacks(&["missing"]);

        // After a repair, the earlier seeds prove nothing.
        project.write("commands/finally_a", "#!/bin/sh\n");
        project.expect(&campaign, 0, &["nothing to resume"]);
    }
}

#[test]
#[ignore = "slow"]
fn findings_of_moved_shards_are_grouped_with_a_command_that_works() {
    let Some(project) = with_commands(SERVER, &[BROKEN]) else { return };
    for number in [1, 2] {
        project.expect(&format!("{RUN} --seeds 3 --shard {number}/2 --store worker"), 1, &[]);
        project.shell(&format!("mkdir -p all && mv worker all/{number}"), 0, &[]);
    }
    let parts = ["invalid in 3 seeds, first in 1: assertion failed: <i>sorted"];
    let said = project.expect("summary all --junit out/junit.xml", 1, &parts);
    project.expect(said.line_after("  replay: checker "), 1, &["repeated exactly"]);

    project.read("all/summary.html").has(&["&lt;i&gt;sorted", "failed in 3 seeds"]).lacks(&["<i>"]);
    project.read("out/junit.xml").has(&[r#"failures="3""#]);
}

#[test]
#[ignore = "slow"]
fn damaged_files_and_shards_of_other_tests_get_one_line_and_hide_nothing() {
    let Some(project) = with_commands(SERVER, &[DRIVER]) else { return };
    project.expect(&format!("{RUN} --seeds 2 --shard 1/2 --store all/1"), 0, &[]);
    project.expect(&format!("{RUN} --seeds 2 --shard 2/2 --store all/2 --concurrency 1"), 0, &[]);
    project.expect("summary --complete all", 3, &[]).has_once(&["are shards of different tests"]);

    project.write("all/1/latest/results.json", "{\"verdict\":");
    fs::write(&files_in(project.path("all/2"), "jsonl")[0], "{\"start\":").expect("ours");
    let said = project.expect("summary --no-complete all", 254, &[]);
    let parts = ["results.json: ", "first line is cut off", "valid · 1 seed: 1 valid", "1 run, "];
    said.has_once(&parts);
}

#[test]
#[ignore = "slow"]
fn second_run_of_a_seed_with_another_cause_is_still_shown() {
    let script = r#"cd "${0%/*}/../.." && echo >>runs; report "\"message\":\"run $(wc -l <runs)\",\"condition\":false""#;
    let Some(project) = with_commands(SERVER, &[DRIVER, ("finally_a", script)]) else { return };
    for _ in 0..2 {
        project.expect(&format!("{RUN} --seeds 1 --seed 1"), 1, &[]);
    }
    project.expect("summary", 1, &["2 runs, ", "invalid · 1 seed: 1 invalid"]);
}
