//! Campaigns that live in their directories: `--resume`, and the merge of shards by `checker summary`.

use std::fs;
use std::path::{Path, PathBuf};

use super::descriptions::Project;
use super::test_commands::{SERVER, project, ran};

const RUN: &str = "run db.toml --time-limit 1 --rate 10 --nemesis none --deterministic --jobs 1";
const SEARCH: &str = "search db.toml --time-limit 3 --nemesis kill --no-shrink --jobs 1";

const SOUND: (&str, &str) = ("parallel_driver_a", "true");
const BROKEN: (&str, &str) =
    ("parallel_driver_a", r#"report '"message":"<i>sorted","condition":false'"#);

fn journals(store: &Path) -> Vec<PathBuf> {
    let files = fs::read_dir(store).expect("a store").map(|entry| entry.expect("an entry").path());
    let mut files =
        Vec::from_iter(files.filter(|file| file.extension().is_some_and(|end| end == "jsonl")));
    files.sort();
    files
}

/// Cuts a journal off within the line of its last seed, as a kill may.
fn cut_off(journal: &Path) {
    let text = fs::read_to_string(journal).expect("ours");
    fs::write(journal, &text[..text.rfind(r#"{"seed":{"#).expect("a seed") + 30]).expect("ours");
}

fn count_runs(project: &Project, store: &str) -> usize {
    let names = fs::read_dir(project.dir.join(store)).expect("a store").flatten();
    let names = names.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
    names.map(|name| fs::read_dir(name.path()).expect("a directory").count()).sum()
}

#[test]
#[ignore = "slow"]
fn summary_names_a_lost_shard_and_counts_a_repeated_one_once() {
    for command in [RUN, SEARCH] {
        let Some(project) = project(SERVER, &[SOUND]) else { return };
        let shard = |number: u32, store: &str| {
            ran(&project, &format!("{command} --seeds 4 --shard {number}/2 --store all/{store}"), 0)
        };
        shard(1, "a");
        let said = ran(&project, "summary all", 0);
        assert!(
            said.contains(
                "missing: 2 seeds: 2, 4\nmissing: the shard 2/2 from seed 1 has no results"
            ),
            "{said}"
        );
        ran(&project, "summary --complete all", 3);
        assert!(
            project
                .read("all/summary.xml")
                .contains(r#"<error type="vacuous" message="vacuous: missing: 2 seeds"#)
        );

        shard(1, "again");
        shard(2, "b");
        let said = ran(&project, "summary --complete all", 0);
        assert!(
            said.contains("valid · 4 seeds: 4 valid") && said.contains("left out: 2 runs"),
            "{said}"
        );
        assert!(project.read("all/summary.xml").contains(r#"failures="0" errors="0""#));
    }
}

#[test]
#[ignore = "slow"]
fn shard_with_a_time_limit_must_have_ended() {
    let Some(project) = project(SERVER, &[SOUND]) else { return };
    for number in [1, 2] {
        ran(&project, &format!("{RUN} --for 1h --seeds 2 --shard {number}/2"), 0);
    }
    ran(&project, "summary --complete", 0);
    cut_off(&journals(&project.dir.join("store"))[1]);
    let said = ran(&project, "summary --complete", 3);
    assert!(
        said.contains("the shard 2/2 from seed 1 did not run seeds to the end of its time"),
        "{said}"
    );
}

#[test]
#[ignore = "slow"]
fn resume_runs_only_the_seeds_that_are_left_and_keeps_earlier_findings() {
    for command in [RUN, SEARCH] {
        let Some(project) =
            project(SERVER, &[("parallel_driver_a", "true"), ("finally_a", "exit 7")])
        else {
            return;
        };
        let store = project.dir.join("store");
        // Without --seed, so the first seed is random.
        let campaign = format!("{command} --seeds 3 --resume --junit junit.xml");
        ran(&project, &campaign, 1);
        let first = fs::read_to_string(&journals(&store)[0]).expect("ours");
        cut_off(&journals(&store)[0]);
        assert!(ran(&project, "summary", 1).contains("missing: 1 seed"));

        let said = ran(&project, &campaign, 1);
        assert!(said.contains("resuming after 2 finished seeds"), "{said}");
        let second = fs::read_to_string(&journals(&store)[1]).expect("ours");
        assert_eq!(second.matches(r#"{"seed":{"#).count(), 1, "{first}{second}");
        assert!(project.read("junit.xml").contains(r#"failures="3""#));

        let runs = count_runs(&project, "store");
        assert!(ran(&project, &campaign, 1).contains("resuming after 3 finished seeds"));
        assert_eq!(count_runs(&project, "store"), runs);
        assert!(!ran(&project, "summary --complete", 1).contains("missing"));

        // After a repair, the earlier seeds prove nothing.
        project.write("commands/finally_a", "#!/bin/sh\n");
        assert!(ran(&project, &campaign, 0).contains("nothing to resume"));
    }
}

#[test]
#[ignore = "slow"]
fn findings_of_moved_shards_are_grouped_with_a_command_that_works() {
    let Some(project) = project(SERVER, &[BROKEN]) else { return };
    for number in [1, 2] {
        ran(&project, &format!("{RUN} --seeds 3 --shard {number}/2 --store worker"), 1);
        fs::create_dir_all(project.dir.join("all")).expect("ours");
        fs::rename(project.dir.join("worker"), project.dir.join(format!("all/{number}")))
            .expect("ours");
    }
    let said = ran(&project, "summary all --junit out/junit.xml", 1);
    assert!(said.contains("invalid in 3 seeds, first in 1: assertion failed: <i>sorted"), "{said}");
    let replay =
        said.lines().find_map(|line| line.strip_prefix("  replay: checker ")).expect("a command");
    assert!(ran(&project, replay, 1).contains("repeated exactly"));

    let page = project.read("all/summary.html");
    assert!(
        page.contains("&lt;i&gt;sorted")
            && page.contains("failed in 3 seeds")
            && !page.contains("<i>"),
        "{page}"
    );
    assert!(project.read("out/junit.xml").contains(r#"failures="3""#));
}

#[test]
#[ignore = "slow"]
fn damaged_files_and_shards_of_other_tests_get_one_line_and_hide_nothing() {
    let Some(project) = project(SERVER, &[SOUND]) else { return };
    ran(&project, &format!("{RUN} --seeds 2 --shard 1/2 --store all/1"), 0);
    ran(&project, &format!("{RUN} --seeds 2 --shard 2/2 --store all/2 --concurrency 1"), 0);
    let said = ran(&project, "summary --complete all", 3);
    assert_eq!(said.matches("are shards of different tests").count(), 1, "{said}");

    project.write("all/1/latest/results.json", "{\"verdict\":");
    fs::write(&journals(&project.dir.join("all/2"))[0], "{\"start\":").expect("ours");
    let said = ran(&project, "summary all", 254);
    for part in ["results.json: ", "first line is cut off", "valid · 1 seed: 1 valid", "1 run, "] {
        assert_eq!(said.matches(part).count(), 1, "{part}: {said}");
    }
}

#[test]
fn campaign_that_is_refused_leaves_no_journal() {
    let Some(project) = project(SERVER, &[SOUND]) else { return };
    ran(&project, &format!("{RUN} --seeds 2 --junit db.toml/junit.xml"), 254);
    assert!(!project.dir.join("store").exists());
    ran(&project, "run --seeds 2 --node-bin missing", 254);
    assert_eq!(journals(&project.dir.join("store")), [""; 0].map(PathBuf::from));
}

#[test]
#[ignore = "slow"]
fn shard_whose_system_does_not_start_is_missing() {
    let description = SERVER.replace(
        "exec sleep 1000",
        "test ! -e {{here | quote}}/../broken && touch up && exec sleep 1000",
    );
    let Some(project) = project(&description.replace("'true'", "'test -e up'"), &[SOUND]) else {
        return;
    };
    ran(&project, &format!("{SEARCH} --for 1h --seeds 2 --shard 1/2"), 0);
    project.write("../broken", "");
    ran(&project, &format!("{SEARCH} --for 1h --seeds 2 --shard 2/2"), 3);
    let said = ran(&project, "summary --complete", 3);
    assert!(
        said.contains("no seed ran: the system does not start")
            && said.contains("missing: the shard 2/2"),
        "{said}"
    );
}

#[test]
#[ignore = "slow"]
fn change_of_commands_outside_the_directory_makes_another_test() {
    let Some(project) = project(&SERVER.replace("'commands'", "'../commands'"), &[SOUND]) else {
        return;
    };
    fs::rename(project.dir.join("commands"), project.dir.join("../commands")).expect("ours");
    let campaign = format!("{RUN} --seeds 1 --seed 1 --resume");
    ran(&project, &campaign, 0);
    project.write("../commands/parallel_driver_a", "#!/bin/sh\nfalse\n");
    ran(&project, &campaign, 1);
}

#[test]
#[ignore = "slow"]
fn second_run_of_a_seed_with_another_cause_is_still_shown() {
    let script = r#"cd "${0%/*}/../.." && echo >>runs; report "\"message\":\"run $(wc -l <runs)\",\"condition\":false""#;
    let Some(project) = project(SERVER, &[SOUND, ("finally_a", script)]) else { return };
    for _ in 0..2 {
        ran(&project, &format!("{RUN} --seeds 1 --seed 1"), 1);
    }
    let said = ran(&project, "summary", 1);
    assert!(said.contains("2 runs, ") && said.contains("invalid · 1 seed: 1 invalid"), "{said}");
}

#[test]
#[ignore = "slow"]
fn last_line_has_the_verdict_of_the_exit_code() {
    let Some(project) = project(SERVER, &[SOUND]) else { return };
    ran(&project, &format!("{RUN} --seeds 1 --seed 1"), 0);
    ran(&project, &format!("{RUN} --seed 2"), 0);
    fs::remove_file(project.dir.join("store/latest/results.json")).expect("ours");
    assert!(
        ran(&project, "summary", 4).contains("\ncrashed · the worst of 1 test, 1 unfinished run; ")
    );
}
