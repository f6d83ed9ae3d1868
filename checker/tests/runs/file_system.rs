//! The simulated disk against a real file system, and against the page cache of Linux.

use crate::shared::machine::{self, Feature};
use crate::shared::{self, Project, Run, Text};

const LOAD: &str = "run db.toml --rate 40 --keys 1 --concurrency 2 --seed 1 --nemesis-interval 0.5";

/// The seed of the calls of the Python programs.
fn seed() -> String {
    let seed = shared::seed();
    println!("SEED={seed}");
    seed
}

/// `mode`: `errors`, or `idle` for a store that leaves its disk alone.
fn project(mode: &str, fields: &str) -> Option<Project> {
    let project = Project::with_python(&[Feature::Disk])?;
    project.write("cache_probe.py", include_str!("descriptions/cache_probe.py"));
    project.write("random_calls.py", include_str!("descriptions/random_calls.py"));
    let store = format!("store = ['PYTHON', '-S', 'cache_probe.py', '{mode}', '{}']", seed());
    project.describe(&[&store, "operations = ['read', 'write']", fields]);
    Some(project)
}

/// Asserts that cache and disk never differ in a run, and that each of `events` has happened.
fn assert_agreement(project: &Project, options: &str, events: &[&str]) {
    let output = project.checker(&format!("{LOAD} {options}")).finish();
    let log = project.read("store/latest/nodes/1/node.log");
    assert!(log.lines().all(|line| line.contains("agree after")), "{output}\n{log}");
    for event in events {
        assert!(log.contains(event), "no {event}: {output}\n{log}");
    }
}

#[test]
#[ignore = "slow"]
fn random_calls_have_the_results_of_a_real_file_system() {
    let setup = format!("setup = 'PYTHON {{{{here | quote}}}}/random_calls.py {} 4000'", seed());
    let Some(project) = project("idle", &setup) else { return };
    let output = project.checker(&format!("{LOAD} --nemesis none --time-limit 1")).finish();
    output.has(&["operations succeeded"]);
}

#[test]
#[ignore = "slow"]
fn cache_and_disk_agree_after_each_error_in_real_time() {
    let Some(project) = project("errors", "") else { return };
    assert_agreement(&project, "--nemesis disk-full,disk-error --time-limit 3", &["write"]);
}

#[test]
#[ignore = "slow"]
fn cache_and_disk_agree_after_each_error_in_virtual_time() {
    if !machine::has(Feature::Scheduler) {
        return;
    }
    let Some(project) = project("errors", "") else { return };
    let options = "--deterministic --nemesis disk-error --time-limit 12";
    assert_agreement(&project, options, &["short write", "write with EIO", "sync with EIO"]);

    let options = "--deterministic --nemesis disk-full --time-limit 6";
    assert_agreement(&project, options, &["short write", "write with ENOSPC"]);
    project.checker("run --replay store/latest").finish().has(&["repeated exactly"]);
}
