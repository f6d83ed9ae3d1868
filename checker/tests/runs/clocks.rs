//! Clock faults of real nodes, and the error without libfaketime.

use std::path::Path;
use std::process::Command;

use super::{read_json, run, run_with, text};

pub fn has_faketime() -> bool {
    let is_installed = Command::new("faketime").arg("--version").output().is_ok();
    if !is_installed {
        eprintln!("left out: needs the package faketime");
    }
    is_installed
}

#[test]
#[ignore = "slow"]
fn error_without_the_library_names_the_package() {
    let store = tempfile::tempdir().expect("a directory");
    let mut command = run_with(store.path(), Path::new("any"));
    let output = command.args(["--nemesis", "kill,clock"]).env("PATH", "").output();
    let output = output.expect("it runs");
    let said = text(&output);
    assert_eq!(output.status.code(), Some(254), "{said}");
    assert!(said.contains("--nemesis clock") && said.contains("package faketime"), "{said}");
    assert!(!store.path().join("latest").exists(), "{said}");
}

#[test]
#[ignore = "slow"]
fn clock_faults_are_seen_to_take_effect() {
    if !has_faketime() {
        return;
    }
    let store = tempfile::tempdir().expect("a directory");
    let mut command = run(store.path());
    command.args(["--nemesis", "clock", "--seed", "1", "--time-limit", "6"]);
    let output = command.args(["--nemesis-interval", "1.5"]).output().expect("it runs");
    assert_eq!(output.status.code(), Some(0), "{}", text(&output));
    let results = read_json(&store.path().join("latest/results.json"));
    let faults = results["faults"].as_array().expect("a list");
    assert!(faults.len() > 1, "{faults:?}");
    assert!(faults.iter().all(|fault| fault["touched"].as_u64() > Some(0)), "{faults:?}");
}
