//! Results count only for the test and the build that they are of.

use std::fs;
use std::os::unix::fs::symlink;

use super::descriptions::Project;
use super::test_commands::{SERVER, project, ran};
use super::{shared, text, write_script};

const REAL: &str = "run db.toml --time-limit 1 --rate 10 --nemesis none --seed 1 --jobs 1";
const VIRTUAL: &str =
    "run db.toml --time-limit 1 --rate 10 --nemesis none --seed 1 --jobs 1 --deterministic";
const SEARCH: &str = "search db.toml --time-limit 3 --nemesis kill --no-shrink --seed 1 --jobs 1";

/// Its driver loads a file outside the project, through a link that no text names.
fn with_library() -> Option<Project> {
    let project = project(SERVER, &[("parallel_driver_a", r#". "${0%/*}"/../../cur*"#)])?;
    project.write("../sound", "test -z \"$PLANTED_BUG\"");
    project.write("../broken", "false");
    symlink("sound", project.dir.join("../current")).expect("ours");
    Some(project)
}

fn link(project: &Project, target: &str) {
    fs::remove_file(project.dir.join("../current")).expect("ours");
    symlink(target, project.dir.join("../current")).expect("ours");
}

#[test]
#[ignore = "slow"]
fn resume_counts_only_the_seeds_of_the_files_that_run_now() {
    for command in [REAL, VIRTUAL, SEARCH] {
        let Some(project) = with_library() else { return };
        ran(&project, &format!("{command} --seeds 1"), 0);
        let resume = format!("{command} --seeds 1 --resume");
        link(&project, "broken");
        assert!(ran(&project, &resume, 1).contains("run again: ../broken has changed"));
        link(&project, "sound");
        assert!(ran(&project, &resume, 0).contains("resuming after 1 finished seed"));
        project.write("../sound", "exit 5");
        assert!(ran(&project, &resume, 1).contains("run again: ../sound has changed"));
    }
}

#[test]
#[ignore = "slow"]
fn resume_notices_any_variable_but_those_of_ci_systems() {
    let Some(project) = with_library() else { return };
    let resume = format!("{VIRTUAL} --seeds 1 --resume");
    ran(&project, &resume, 0);
    for (name, part) in [
        ("JOB_NUMBER", "resuming after 1"),
        ("DB_SYNC", "DB_SYNC has changed"),
        ("PLANTED_BUG", "invalid · 1 seed"),
    ] {
        let output = shared::checker()
            .current_dir(&project.dir)
            .args(resume.split(' '))
            .env(name, "7")
            .output();
        let said = text(&output.expect("it runs"));
        assert!(said.contains(part), "{said}");
    }
}

#[test]
#[ignore = "slow"]
fn shards_merge_across_spellings_but_not_across_builds() {
    let Some(project) = with_library() else { return };
    let second = format!("{} --seeds 2 --shard 2/2", VIRTUAL.replace("limit 1", "limit 1000ms"));
    ran(&project, &format!("{VIRTUAL} --seeds 2 --shard 1/2 --store all/1"), 0);
    ran(&project, &format!("{second} --store all/2"), 0);
    ran(&project, "summary --complete all", 0);

    fs::remove_dir_all(project.dir.join("all/2")).expect("ours");
    project.write("../sound", "true");
    ran(&project, &format!("{second} --store all/2"), 0);
    assert!(ran(&project, "summary --complete all", 3).contains("are of different builds"));
}

#[test]
#[ignore = "slow"]
fn campaign_whose_program_changes_is_not_valid() {
    let Some(project) = with_library() else { return };
    // Its first run is that of the survey.
    let rebuild = r#"cd "${0%/*}/../.." && { mkdir 0 || mkdir 1 || echo true >sound; }"#;
    write_script(&project.dir.join("commands/finally_rebuild"), rebuild);
    let said = ran(&project, &format!("{VIRTUAL} --seeds 3"), 3);
    assert!(
        said.contains("../sound has changed while") && said.contains("1 seed: 1 valid"),
        "{said}"
    );
    ran(&project, "summary", 3);
}

#[test]
#[ignore = "slow"]
fn campaign_hides_no_run_of_another_test_with_its_seed() {
    let Some(project) = with_library() else { return };
    // This run waits long for an effect of its fault, and each operation starts a program.
    ran(&project, &VIRTUAL.replace("10 --nemesis none", "1 --nemesis disk-slow"), 3);
    ran(&project, &format!("{VIRTUAL} --seeds 1"), 0);
    ran(&project, "summary", 3);
}

#[test]
#[ignore = "slow"]
fn named_default_fault_that_is_left_out_gets_a_line() {
    let Some(project) = with_library() else { return };
    project.describe(&[SERVER, "unfair = 'kill'"]);
    let said = ran(&project, &VIRTUAL.replace("none", "kill,pause,partition"), 0);
    assert!(said.contains("leaving out kill") && said.contains("leaving out partition"), "{said}");
}

#[test]
#[ignore = "slow"]
fn seeds_that_resume_has_rejected_do_not_complete_a_summary() {
    let Some(project) = with_library() else { return };
    let resume = format!("{VIRTUAL} --seeds 2 --resume");
    ran(&project, &resume, 0);
    let mut checker = shared::checker();
    checker
        .current_dir(&project.dir)
        .args(resume.split(' '))
        .args(["--for", "1ms"])
        .env("DB_SYNC", "no");
    assert!(checker.output().expect("it runs").status.success());
    assert!(ran(&project, "summary --complete", 3).contains("missing: 1 seed: 2"));
}
