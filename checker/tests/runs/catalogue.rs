//! The built-in descriptions, as far as they need no other server: what they need, `quorate-etcd`, and
//! nodes for Maelstrom.

use crate::shared::machine::{self, Feature};
use crate::shared::{Project, Run, Text, cases};

/// A project with a node for Maelstrom, `my node`.
fn project() -> Option<Project> {
    let project = Project::with_python(&[])?.moved_to("Ada's project");
    project.write("toy.py", include_str!("maelstrom_toy.py"));
    let python = machine::python()?;
    project.write_script("my node", &format!(r#"exec {python} "${{0%/*}}/toy.py" "$@""#));
    Some(project)
}

cases! {
    "catalogue.txt" in project();
    slow correct_maelstrom_node_is_valid,
    slow maelstrom_node_may_count_from_n1_and_have_registers_in_transactions,
    slow maelstrom_node_with_transactions_uses_a_service,
    slow wrong_maelstrom_node_is_invalid_also_in_a_replay_from_elsewhere,
    slow maelstrom_node_that_logs_to_standard_output_is_told_so,
    slow copy_of_a_built_in_system_runs_and_names_documented_behaviour,
}

#[test]
#[ignore = "slow"]
fn quorate_etcd_keeps_watches_and_locks_under_the_faults_of_quorate() {
    let Some(project) = Project::with(&[Feature::Sandbox]) else { return };
    let run = "run quorate-etcd --keys 2 --seed 1 --workload";
    let short = "--time-limit 2 --rate 100";
    project.expect(&format!("{run} watch {short} --nemesis kill"), 0, &["valid · "]);
    project.expect("verify store/latest", 0, &[", progress: "]);
    project.read("store/latest/report.html").has(&["<td>watch</td>"]);
    // The follower must end its watches, because it gets no entries.
    project.write("link.txt", "partition leader | follower for 20s");
    project.expect(&format!("{run} watch --schedule link.txt --rate 50"), 0, &["valid · "]);
    let kinds = if machine::has_faketime() { "member,clock" } else { "member" };
    project.expect(&format!("{run} lock {short} --nemesis {kinds}"), 0, &["valid · "]);
}

#[test]
#[ignore = "slow"]
fn everything_that_is_missing_is_named_in_one_line() {
    let project = Project::new();
    project.link("/bin/sh", "sh");
    let says = |line| project.checker(line).env("PATH", &project.dir).expect(254, &[]).err;
    assert_eq!(
        says("run mongodb"),
        "checker: mongodb: the program mongod is missing: micromamba install -c conda-forge mongodb; \
         the module pymongo of python3 is missing: pip install pymongo\n"
    );
    says("try maelstrom").has(&["--set program=./node"]);
    let choices = "checker: --set reads=old: expected one of consistent, default, stale\n";
    assert_eq!(says("run consul --set reads=old"), choices);
    assert!(!project.exists("store"), "nothing has started");
}
