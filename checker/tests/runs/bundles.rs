//! `checker bundle` lists what it takes, and takes private files only on request.

use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::process::Command;

use super::descriptions::Project;
use super::machine::{self, Feature};
use super::text;

/// The text of every private file, also of the `.env` in the bundle of 6e8fbaa.
const MARKER: &str = "marker-of-a-private-file";

fn project() -> Option<Project> {
    project_of("6e8fbaa")
}

/// A copy of the bundle of a release: `forget.toml`, its store, a module that the store imports, and `run`.
fn project_of(release: &str) -> Option<Project> {
    if !machine::has(Feature::Scheduler) {
        return None;
    }
    let project = Project::new()?;
    let sample = format!("{}/tests/releases/{release}/bundle/.", env!("CARGO_MANIFEST_DIR"));
    output_of(&project, &["cp", "-R", &sample, "."]);
    output_of(&project, &["chmod", "-R", "a+rX", "."]);
    Some(project)
}

/// Runs a program in the project, and returns the sorted lines of its output.
fn output_of(project: &Project, words: &[&str]) -> Vec<String> {
    let output = Command::new(words[0]).args(&words[1..]).current_dir(&project.dir).output();
    let mut lines = Vec::from_iter(text(&output.expect("it runs")).lines().map(String::from));
    lines.sort();
    lines
}

fn expect(project: &Project, line: &str, code: i32) -> String {
    let (found, printed) = project.checker(line);
    assert_eq!(found, code, "{line}: {printed}");
    printed
}

/// Writes the bundle `to`, and checks both its lists of files. Returns its files with private text.
fn bundle(project: &Project, arguments: &str, to: &str) -> Vec<String> {
    let printed = expect(project, &format!("bundle {arguments} --no-shrink --to {to}"), 0);
    let files = output_of(project, &["find", to, "!", "-type", "d", "-printf", "    %P\n"]);
    let list = printed.split("\n\n").nth(1).expect("a list");
    let mut listed = Vec::from_iter(list.lines());
    listed.sort();
    assert_eq!(listed, files);
    assert!(project.read(&format!("{to}/ISSUE.md")).contains(list));
    output_of(project, &["grep", "-Rl", MARKER, to])
}

#[test]
#[ignore = "slow"]
fn private_files_are_left_out_unless_they_are_included() {
    let Some(project) = project() else { return };
    project.write(".env", MARKER);
    let options = "--deterministic --seed 1 --nemesis none --rate 30 --keys 2 --time-limit 1";
    expect(&project, &format!("run forget.toml {options}"), 1);
    assert_eq!(output_of(&project, &["grep", "-Rl", MARKER, "store"]), [""; 0]);

    let run = project.dir.join("store/latest");
    for name in [".netrc", "tls.key", "mine"] {
        fs::write(run.join("nodes/1").join(name), MARKER).expect("ours");
    }
    output_of(&project, &["chmod", "-R", "a+rX", "store"]);
    fs::set_permissions(run.join("nodes/1/mine"), Permissions::from_mode(0o600)).expect("ours");
    symlink(project.dir.join(".env"), run.join("settings")).expect("ours");
    assert_eq!(bundle(&project, "store/latest", "public"), [""; 0]);
    assert!(project.read("public/ISSUE.md").contains("    .env: hidden\n"));

    let found = bundle(&project, "store/latest --include .env --include run/nodes/1/mine", "all");
    assert_eq!(found, ["all/.env", "all/run/nodes/1/mine", "all/run/test.json"]);

    let error = expect(&project, "bundle store/latest --include missing --to wrong", 254);
    assert!(error.contains("missing: --include needs") && error.lines().count() == 1, "{error}");
    assert!(!project.dir.join("wrong").exists());

    fs::remove_file(project.dir.join("replies.py")).expect("ours");
    expect(&project, "run --replay public/run", 1);
}

#[test]
#[ignore = "slow"]
fn bundle_of_6e8fbaa_is_replayed_and_bundled_again_without_its_hidden_file() {
    let Some(project) = project() else { return };
    assert!(project.read("run/test.json").contains(MARKER));
    assert_eq!(bundle(&project, "run", "again"), [""; 0]);

    // A replay unpacks the files of the description into its directory.
    expect(&project, "run --replay run", 1);
    let replays = output_of(&project, &["find", "store", "-mindepth", "2", "-maxdepth", "2"]);
    assert_eq!(bundle(&project, &replays[0], "replayed"), [""; 0]);
    expect(&project, "run --replay replayed/run", 1);
}

#[test]
#[ignore = "slow"]
fn calls_of_a_replay_stay_out_of_its_bundle() {
    let Some(project) = project() else { return };
    expect(&project, "run --replay run --trace-calls", 1);
    let replay = &output_of(&project, &["find", "store", "-mindepth", "2", "-maxdepth", "2"])[0];

    // As after a first difference at a call that writes a private file.
    let results = format!("{replay}/results.json");
    let mut json: serde_json::Value = serde_json::from_str(&project.read(&results)).expect("JSON");
    json["deterministic"]["difference"] = format!("write fd 10 {MARKER:?}").into();
    project.write(&results, &json.to_string());
    project.write(&format!("{replay}/calls.txt"), MARKER);

    assert_eq!(bundle(&project, replay, "public"), [""; 0]);
    assert_eq!(
        bundle(&project, &format!("{replay} --include run/calls.txt"), "all"),
        ["all/run/calls.txt"]
    );
}

#[test]
#[ignore = "slow"]
fn bundle_of_b8027e3_is_replayed() {
    let Some(project) = project_of("b8027e3") else { return };
    expect(&project, "run --replay run", 1);
}

#[test]
#[ignore = "slow"]
fn bundle_of_100dbf3_is_replayed() {
    let Some(project) = project_of("100dbf3") else { return };
    expect(&project, "run --replay run", 1);
}

#[test]
#[ignore = "slow"]
fn bundle_of_2fa2947_is_replayed() {
    let Some(project) = project_of("2fa2947") else { return };
    expect(&project, "run --replay run", 1);
}

#[test]
#[ignore = "slow"]
fn bundle_of_07bcf0e_is_replayed() {
    let Some(project) = project_of("07bcf0e") else { return };
    expect(&project, "run --replay run", 1);
}
