//! The built-in descriptions, as far as they need no other server: what they need, `quorate-etcd`, and
//! nodes for Maelstrom.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use tempfile::TempDir;

use super::machine::{self, Feature};
use super::{read_json, shared, text, write_script};

const SMALL: &str = "--nodes 2 --concurrency 2 --keys 2 --rate 50 --time-limit 2 --seed 1";

/// A directory with a node for Maelstrom, `my node`, and with a `PATH` for the checker.
struct Project {
    _parent: TempDir,
    dir: PathBuf,
    path: String,
}

impl Project {
    /// `None` if this machine lacks Python or a sandbox.
    fn create() -> Option<Project> {
        super::turns::wait_for_turn();
        let parent = tempfile::tempdir().expect("a directory");
        let dir = parent.path().join("Ada's project");
        fs::create_dir(&dir).expect("ours");
        let python = PathBuf::from(super::systems::python(&dir)?);
        let path = format!("{}:/usr/bin:/bin", python.parent().expect("a file").display());
        fs::write(dir.join("toy.py"), include_str!("maelstrom_toy.py")).expect("ours");
        write_script(&dir.join("my node"), r#"exec python3 "${0%/*}/toy.py" "$@""#);
        Some(Project { _parent: parent, dir, path })
    }

    fn checker(&self, dir: &Path) -> Command {
        let mut command = shared::checker();
        command.current_dir(dir).env("PATH", &self.path);
        command
    }

    fn run(&self, options: &str) -> Output {
        let mut command = self.checker(&self.dir);
        command.args(["run", "maelstrom", "--set", "program=./my node"]);
        command.args(SMALL.split(' ')).args(options.split(' ')).output().expect("it was built")
    }
}

#[track_caller]
fn assert_ends(output: &Output, code: i32, words: &str) {
    let said = text(output);
    assert!(output.status.code() == Some(code) && said.contains(words), "{said}");
}

#[test]
#[ignore = "slow"]
fn quorate_etcd_keeps_watches_and_locks_under_the_faults_of_quorate() {
    // This builds the programs beside the checker.
    super::node();
    let dir = tempfile::tempdir().expect("a directory");
    let checker = |line: &str| {
        let mut command = shared::checker();
        command.current_dir(dir.path()).args(line.split(' ')).output().expect("it was built")
    };
    if !machine::has(Feature::Sandbox) {
        return;
    }
    let options = "--nemesis kill --time-limit 2 --rate 100 --keys 2 --seed 1";
    assert_ends(&checker(&format!("run quorate-etcd --workload watch {options}")), 0, "valid · ");
    assert_ends(&checker("verify store/latest"), 0, ", progress: ");
    let report = fs::read_to_string(dir.path().join("store/latest/report.html")).expect("a report");
    assert!(report.contains("<td>watch</td>"));
    // The follower must end its watches, because it gets no entries.
    fs::write(dir.path().join("link.txt"), "partition leader | follower for 20s").expect("ours");
    assert_ends(
        &checker(
            "run quorate-etcd --workload watch --schedule link.txt --rate 50 --keys 2 --seed 1",
        ),
        0,
        "valid · ",
    );
    let kinds = if super::clocks::has_faketime() { "member,clock" } else { "member" };
    let options = format!("--nemesis {kinds} --time-limit 2 --rate 100 --keys 2 --seed 1");
    assert_ends(&checker(&format!("run quorate-etcd --workload lock {options}")), 0, "valid · ");
}

#[test]
#[ignore = "slow"]
fn correct_maelstrom_node_is_valid() {
    let Some(project) = Project::create() else { return };
    let ran = project.run("--set arguments=n0 --nemesis none");
    assert_ends(&ran, 0, "valid · ");
}

#[test]
#[ignore = "slow"]
fn maelstrom_node_may_count_from_n1_and_have_registers_in_transactions() {
    let Some(project) = Project::create() else { return };
    let options = "--set arguments=n1 --set first_id=1 --workload rw-register --nemesis none";
    assert_ends(&project.run(options), 0, " txn");
}

#[test]
#[ignore = "slow"]
fn maelstrom_node_with_transactions_uses_a_service() {
    let Some(project) = Project::create() else { return };
    assert_ends(
        &project.run("--set arguments=service --workload append --nemesis none"),
        0,
        " txn",
    );
}

#[test]
#[ignore = "slow"]
fn wrong_maelstrom_node_is_invalid_also_in_a_replay_from_elsewhere() {
    let Some(project) = Project::create() else { return };
    assert_ends(&project.run("--set arguments=alone --nemesis none"), 1, "invalid · ");
    let mut replay = project.checker(project.dir.parent().expect("it has one"));
    replay.args(["run", "--replay"]).arg(project.dir.join("store/latest"));
    assert_ends(&replay.output().expect("it was built"), 1, "invalid · ");
}

#[test]
#[ignore = "slow"]
fn maelstrom_node_that_logs_to_standard_output_is_told_so() {
    let Some(project) = Project::create() else { return };
    write_script(&project.dir.join("my node"), "echo starting; exec sleep 100");
    let said = text(&project.run("--nemesis none"));
    assert!(said.contains("printed 'starting': that is not a message"), "{said}");
    assert_ends(&project.run("--nemesis kill"), 254, "`unfair`");
}

#[test]
#[ignore = "slow"]
fn copy_of_a_built_in_system_runs_and_names_documented_behaviour() {
    let Some(project) = Project::create() else { return };
    let checker = |line: &str| {
        let mut command = project.checker(&project.dir);
        command.args(line.split(' ')).output().expect("it was built")
    };
    assert_ends(&checker("new maelstrom"), 0, "wrote maelstrom.toml");
    let file = project.dir.join("maelstrom.toml");
    let copy = fs::read_to_string(&file).expect("it was written");
    let documented = r#"
        [[documented]]
        when = "set.arguments == 'alone' and workload == 'lin-kv' and nodes == 2 and not faults"
        text = "nodes share nothing"
        [[documented]]
        when = "'pause' in faults"
        text = "pauses lose writes""#;
    let copy = copy.replace("program = \"\"", "program = \"my node\"") + documented;
    fs::write(&file, copy).expect("ours");
    let ran = checker(&format!("run maelstrom.toml --set arguments=alone --nemesis none {SMALL}"));
    assert_ends(&ran, 1, "perhaps unrelated: nodes share nothing");
    assert!(!text(&ran).contains("pauses lose writes"), "{}", text(&ran));
    let results = read_json(&project.dir.join("store/latest/results.json"));
    assert!(results["reasons"].to_string().contains("nodes share nothing"), "{results}");
}

#[test]
#[ignore = "slow"]
fn everything_that_is_missing_is_named_in_one_line() {
    let dir = tempfile::tempdir().expect("a directory");
    std::os::unix::fs::symlink("/bin/sh", dir.path().join("sh")).expect("ours");
    let says = |line: &str| {
        let mut command = shared::checker();
        command.current_dir(dir.path()).env("PATH", dir.path()).args(line.split(' '));
        let output = command.output().expect("it was built");
        assert_eq!(output.status.code(), Some(254), "{}", text(&output));
        String::from_utf8_lossy(&output.stderr).into_owned()
    };
    assert_eq!(
        says("run mongodb"),
        "checker: mongodb: the program mongod is missing: micromamba install -c conda-forge mongodb; \
         the module pymongo of python3 is missing: pip install pymongo\n"
    );
    assert!(says("try maelstrom").contains("--set program=./node"));
    assert_eq!(
        says("run consul --set reads=old"),
        "checker: --set reads=old: expected one of consistent, default, stale\n"
    );
    assert!(!dir.path().join("store").exists(), "nothing has started");
}
