//! The scheduler against Linux: the programs in `conformance/` run on a node, in real and in virtual time,
//! and must print the same. `CASES="NAME ..."` selects some of them.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value as Json;

use crate::shared::machine::{self, Feature};
use crate::shared::{self, Project, Run, Text, files_in};

const SOURCES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/runs/conformance");

const RUN: &str =
    "run db.toml --nemesis none --time-limit 1 --rate 100 --keys 1 --concurrency 1 --seed";

/// A sound store whose node runs a command before its start.
const DESCRIPTION: &str = r#"
run = "exec 'STORE' --insecure --listen-client-urls http://{{ip}}:2379 --advertise-client-urls http://{{ip}}:2379"
client = "etcd"
nodes = 1
setup = "{{set.setup}}"
set.setup = "true"
"#;

/// A project with this description, and with the program `cases` from these sources.
fn project(description: &str, sources: &[PathBuf]) -> Option<Project> {
    let project = Project::with(&[Feature::Scheduler])?;
    let store = shared::program("quorate-etcd");
    project.write("db.toml", description.replace("STORE", store.to_str().expect("a plain path")));

    let options = "-O1 -pthread -Wall -Wno-unused-result -o cases";
    project.command("cc").words(options).args(sources).arg("-lrt").expect(0, &[]);
    Some(project)
}

/// Runs all cases in both modes, and compares them. Returns the record of the deterministic run.
fn compare(project: &Project, options: &str) -> Json {
    let seed = shared::seed();
    println!("SEED={seed}");
    let cases = std::env::var("CASES").unwrap_or_default();
    let run = |variables: &str, mode: &str| {
        let dir = project.dir.display();
        let setup = format!("--set=setup={variables} '{dir}/cases' {cases} >'{dir}/output'");
        let mut checker = project.checker(&format!("{RUN} {seed}{options}{mode}"));
        checker.arg(setup).expect(0, &[]).lacks(&["may not repeat"]);
        project.read("output")
    };
    let real = run("", "");
    let scheduled = run("IS_VIRTUAL=1", " --deterministic");

    assert!(real.starts_with("case ") && !real.contains("unfinished "), "{real}");
    let pairs = real.split("\n\n").zip(scheduled.split("\n\n"));
    let different = pairs.filter(|(real, scheduled)| real != scheduled);
    let different =
        different.map(|(real, scheduled)| format!("Linux: {real}\nscheduler: {scheduled}\n"));
    let different = String::from_iter(different);
    assert!(real == scheduled, "{different}");

    let record = project.results()["deterministic"].take();
    project.expect("run --replay store/latest", 0, &["repeated exactly"]);
    record
}

#[test]
#[ignore = "slow"]
fn each_handled_call_has_the_results_of_linux_and_repeats() {
    let sources = files_in(SOURCES, "c");
    let Some(project) = project(DESCRIPTION, &sources) else { return };
    let record = compare(&project, "");
    if std::env::var_os("CASES").is_some() {
        return;
    }

    // The other programs of a node make some of the calls, too. So a case must also name each.
    let code =
        String::from_iter(sources.iter().map(|file| fs::read_to_string(file).expect("text")));
    let words = Vec::from_iter(code.split(|c: char| !c.is_ascii_alphanumeric() && c != '_'));
    let mut untested = quorate_scheduler::handled_calls();
    untested.retain(|name| {
        let is_named = words.iter().any(|word| word.trim_start_matches("SYS_") == *name);
        !is_named || record["counts"][name].is_null()
    });
    assert_eq!(untested, [""; 0], "these handlers have no case");
}

#[test]
#[ignore = "slow"]
fn calls_have_the_results_of_linux_on_a_simulated_disk() {
    if !machine::has(Feature::Disk) {
        return;
    }
    let sources = ["main.c", "files.c", "locks.c"].map(|name| Path::new(SOURCES).join(name));
    let Some(project) = project(DESCRIPTION, &sources) else { return };
    compare(&project, " --disk ext4");
}

/// The node n2 serves clients, and is ready when all connections of `dead_peer.c` are open.
const TWO_HOSTS: &str = r#"
roles = ["peer", "store"]
nodes = 2
clients = [2]
client = "etcd"
processes.cases = "exec {{here | quote}}/cases {{node}}"
processes.store = "{% if role == 'store' %}exec 'STORE' --insecure --listen-client-urls http://{{ip}}:2379 --advertise-client-urls http://{{ip}}:2379{% endif %}"
ready = "test {{role}} = peer || test $(ls plain* keepalive* user-* | wc -l) = 11"
"#;

/// Expects the same errors from Linux and the scheduler. `reset`: the connections that outlast the fault, and end then.
fn compare_dead_peer(fault: &str, reset: &[&str]) {
    const TIMED_OUT: [(&str, u64); 6] = [
        ("keepalive", 3),
        ("keepalive-error", 2),
        ("keepalive-inherited", 3),
        ("keepalive-nonblocking", 3),
        ("keepalive-user-timeout", 3),
        ("user-timeout-writing", 2),
    ];
    let source = Path::new(SOURCES).join("peers/dead_peer.c");
    let Some(project) = project(TWO_HOSTS, &[source]) else { return };
    project.write("faults", format!("{fault} peer for 7s\nwait 10s"));
    let mut expected =
        Vec::from_iter(TIMED_OUT.map(|(name, _)| format!("{name}: Connection timed out")));
    expected.extend(reset.iter().map(|name| format!("{name}: Connection reset by peer")));
    expected.sort();

    for mode in ["", " --deterministic"] {
        let line = "run db.toml --schedule faults --rate 20 --keys 1 --concurrency 1 --seed 1";
        project.expect(&format!("{line}{mode}"), 0, &[]);
        let log = project.read("store/latest/nodes/2/node.log");
        let ends = log.lines().filter_map(|line| line.split_once("ended: ")?.1.split_once("; "));
        let ends = std::collections::BTreeMap::from_iter(ends);
        assert_eq!(Vec::from_iter(ends.keys().copied()), expected, "{fault}{mode}");
        for (name, expected_s) in TIMED_OUT.iter().filter(|_| !mode.is_empty()) {
            let found_s = ends[&*format!("{name}: Connection timed out")];
            assert_eq!(found_s, expected_s.to_string(), "{name}");
        }
    }
    project.expect("run --replay store/latest", 0, &["repeated exactly"]);
}

#[test]
#[ignore = "slow"]
fn timeouts_of_tcp_have_the_results_of_linux_at_a_dead_peer() {
    if machine::has(Feature::Disk) {
        let reset = ["keepalive-patient", "keepalive-writing", "plain-full-window"];
        compare_dead_peer("power-loss", &reset);
    }
}

#[test]
#[ignore = "slow"]
fn timeouts_of_tcp_have_the_results_of_linux_in_a_partition() {
    compare_dead_peer("partition", &[]);
}
