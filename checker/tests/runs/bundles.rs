//! `checker bundle` lists what it takes, and takes private files only on request.

use crate::shared::machine::Feature;
use crate::shared::{Project, Run, Text, tests};

/// The text of every private file, also of the `.env` in the bundle of 6e8fbaa.
const MARKER: &str = "marker-of-a-private-file";

fn project() -> Option<Project> {
    project_of("6e8fbaa")
}

/// A copy of the bundle of a release: `forget.toml`, its store, a module that the store imports, and `run`.
fn project_of(release: &str) -> Option<Project> {
    let project = Project::with_python(&[Feature::Scheduler])?;
    let sample = format!("{}/tests/releases/{release}/bundle/.", env!("CARGO_MANIFEST_DIR"));
    project.command("cp").args(["-R", &sample, "."]).expect(0, &[]);
    project.shell("chmod -R a+rX .", 0, &[]);
    Some(project)
}

/// Runs a program in the project, and returns the sorted lines of its output.
fn output_of(project: &Project, words: &[&str]) -> Vec<String> {
    let output = project.command(words[0]).args(&words[1..]).finish();
    let mut lines = Vec::from_iter(output.lines().map(String::from));
    lines.sort();
    lines
}

/// Writes the bundle `to`, and checks both its lists of files. Returns its files with private text.
fn bundle(project: &Project, arguments: &str, to: &str) -> Vec<String> {
    let printed = project.expect(&format!("bundle {arguments} --no-shrink --to {to}"), 0, &[]);
    let files = output_of(project, &["find", to, "!", "-type", "d", "-printf", "    %P\n"]);
    let list = printed.split("\n\n").nth(1).expect("a list");
    let mut listed = Vec::from_iter(list.lines());
    listed.sort();
    assert_eq!(listed, files);
    project.read(format!("{to}/ISSUE.md")).has(&[list]);
    output_of(project, &["grep", "-Rl", MARKER, to])
}

#[test]
#[ignore = "slow"]
fn private_files_are_left_out_unless_they_are_included() {
    let Some(project) = project() else { return };
    project.write(".env", MARKER);
    let options = "--deterministic --seed 1 --nemesis none --rate 30 --keys 2 --time-limit 1";
    project.expect(&format!("run forget.toml {options}"), 1, &[]);
    assert_eq!(output_of(&project, &["grep", "-Rl", MARKER, "store"]), [""; 0]);

    for name in [".netrc", "tls.key", "mine"] {
        project.write(format!("store/latest/nodes/1/{name}"), MARKER);
    }
    project.shell("chmod -R a+rX store && chmod 600 store/latest/nodes/1/mine", 0, &[]);
    project.link(project.path(".env"), "store/latest/settings");
    assert_eq!(bundle(&project, "store/latest", "public"), [""; 0]);
    project.read("public/ISSUE.md").has(&["    .env: hidden\n"]);

    let found = bundle(&project, "store/latest --include .env --include run/nodes/1/mine", "all");
    assert_eq!(found, ["all/.env", "all/run/nodes/1/mine", "all/run/test.json"]);

    let line = "bundle store/latest --include missing --to wrong";
    project.expect(line, 254, &["missing: --include needs"]).has_one_line();
    assert!(!project.exists("wrong"));

    project.remove("replies.py");
    project.expect("run --replay public/run", 1, &[]);
}

#[test]
#[ignore = "slow"]
fn bundle_of_6e8fbaa_is_replayed_and_bundled_again_without_its_hidden_file() {
    let Some(project) = project() else { return };
    project.read("run/test.json").has(&[MARKER]);
    assert_eq!(bundle(&project, "run", "again"), [""; 0]);

    // A replay unpacks the files of the description into its directory.
    project.expect("run --replay run", 1, &[]);
    let replays = output_of(&project, &["find", "store", "-mindepth", "2", "-maxdepth", "2"]);
    assert_eq!(bundle(&project, &replays[0], "replayed"), [""; 0]);
    project.expect("run --replay replayed/run", 1, &[]);
}

#[test]
#[ignore = "slow"]
fn calls_of_a_replay_stay_out_of_its_bundle() {
    let Some(project) = project() else { return };
    project.expect("run --replay run --trace-calls", 1, &[]);
    let replay = &output_of(&project, &["find", "store", "-mindepth", "2", "-maxdepth", "2"])[0];

    // As after a first difference at a call that writes a private file.
    project.edit_json(&format!("{replay}/results.json"), |results| {
        results["deterministic"]["difference"] = format!("write fd 10 {MARKER:?}").into();
    });
    project.write(format!("{replay}/calls.txt"), MARKER);

    assert_eq!(bundle(&project, replay, "public"), [""; 0]);
    let found = bundle(&project, &format!("{replay} --include run/calls.txt"), "all");
    assert_eq!(found, ["all/run/calls.txt"]);
}

fn assert_replayed(release: &str) {
    let Some(project) = project_of(release) else { return };
    project.expect("run --replay run", 1, &[]);
}

tests! {
    slow bundle_of_8fe2077_is_replayed: assert_replayed("8fe2077"),
    slow bundle_of_b8027e3_is_replayed: assert_replayed("b8027e3"),
    slow bundle_of_100dbf3_is_replayed: assert_replayed("100dbf3"),
    slow bundle_of_2fa2947_is_replayed: assert_replayed("2fa2947"),
    slow bundle_of_07bcf0e_is_replayed: assert_replayed("07bcf0e"),
}
