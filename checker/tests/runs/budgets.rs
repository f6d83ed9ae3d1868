//! A program that uses a resource without end gets the verdict unknown, with one sentence.

use crate::shared::machine::Feature;
use crate::shared::{Output, Project, Run, Text, eventually, interrupt, tests};

const RUN: &str = "run db.toml --nemesis none --time-limit 60 --rate 20 --concurrency 2 --seed 1";
const SMALL: &str = "--budget disk=2m,log=2m,line=1m,messages=500";
const MODES: [&str; 2] = ["", " --deterministic"];

const STORE: &str = "store = ['PYTHON', '-S', 'runaway.py', 'HABIT', 'write']";
const CLIENT: &str = "run = 'exec sleep 1000'
    client = ['PYTHON', '-S', 'runaway.py', 'HABIT', 'write']";
const SERVER: &str = "run = 'exec PYTHON -S {{here | quote}}/runaway.py HABIT start'
    client = 'redis'";
const SETUP: &str = "setup = 'exec PYTHON -S {{here | quote}}/runaway.py HABIT start'
    run = 'exec sleep 1000'
    client = 'redis'";

const DISK: &str = "n1 has stored more than 2 MiB";
const LOG: &str = "n1 has printed more than 2 MiB";

fn project(description: &str, habit: &str) -> Option<Project> {
    let project = Project::with_python(&[Feature::Disk, Feature::Scheduler])?;
    project.write("runaway.py", include_str!("descriptions/runaway.py"));
    let description = description.replace("HABIT", habit);
    project.describe(&[&description, "nodes = 1", "operations = ['read', 'write']"]);
    Some(project)
}

/// Asserts that the latest run is unknown, and that its only reason contains `cause`.
fn assert_unknown(project: &Project, output: Output, cause: &str) {
    let output = output.expect(2, &[cause]);
    let results = project.results();
    assert_eq!(results["verdict"], "unknown", "{output}");
    let reasons = results["reasons"].as_array().expect("a list");
    assert!(reasons.len() == 1 && reasons[0].to_string().contains(cause), "{reasons:?}");
}

/// `cases`: a habit of `runaway.py`, and the expected cause.
fn assert_ended(description: &str, cases: &[(&str, &str)]) {
    for (habit, cause) in cases {
        let Some(project) = project(description, habit) else { return };
        for mode in MODES {
            println!("{habit}");
            let ended = project.checker(&format!("{RUN} {SMALL}{mode}")).finish();
            assert_unknown(&project, ended, cause);
        }
    }
}

tests! {
    slow simulated_disk_has_a_budget:
        assert_ended(STORE, &[("sparse", DISK), ("mapped", DISK), ("files", DISK)]),
    slow real_data_directory_has_a_budget:
        assert_ended(SERVER, &[("append", DISK), ("files", DISK)]),
    slow output_of_a_node_has_budgets:
        assert_ended(STORE, &[("log", LOG), ("log-line", LOG), ("line", "a line of more than 1 MiB")]),
    slow datagrams_have_a_budget: assert_ended(STORE, &[("udp", "over 500 messages")]),
}

#[test]
#[ignore = "slow"]
fn commands_and_clients_have_budgets() {
    assert_ended(SETUP, &[("log", "a command on n1 has printed"), ("append", DISK)]);
    assert_ended(CLIENT, &[("log", "the clients have printed more than 2 MiB")]);
}

#[test]
#[ignore = "slow"]
fn maelstrom_nodes_have_budgets() {
    let Some(project) = project(STORE, "") else { return };
    project.write_script("node", r#"exec python3 -S "${0%/*}/runaway.py" "$1" write"#);
    for (options, cause) in [
        ("--budget messages=500 messages", "over 500 messages"),
        ("--budget queue=100k --latency 5000 messages", "more than 100 KiB of messages"),
        ("--budget log=2m log", "has printed more than 2 MiB"),
    ] {
        for mode in MODES {
            let line = format!(
                "maelstrom test -w echo --node-count 2 --seed 1 --bin node{mode} {options}"
            );
            assert_unknown(&project, project.checker(&line).finish(), cause);
        }
    }
}

#[test]
#[ignore = "slow"]
fn default_budget_fits_under_a_cap_on_memory_and_is_stored() {
    let Some(project) = project(STORE, "append") else { return };
    let capped = project.shell(&format!("ulimit -v 307200 && exec checker {RUN}"), 2, &[]);
    assert_unknown(&project, capped, "more than 100 MiB");

    assert_eq!(project.plan()["budgets"]["disk_bytes"], 100 << 20);
    let replay = project.checker("run --replay store/latest --budget disk=2m").finish();
    assert_unknown(&project, replay, DISK);
}

#[test]
#[ignore = "slow"]
fn busy_deterministic_run_ends_by_its_budget_or_one_interrupt() {
    let Some(project) = project(STORE, "busy") else { return };
    let ended = project.checker(&format!("{RUN} --deterministic --budget stall=1")).finish();
    assert_unknown(&project, ended, "one virtual second took over 1 s");
    project.read("store/latest/results.json").has(&["The busiest threads: n1, thread "]);

    let marker = project.path("runaway.py.started");
    // On a busy machine, the first run has ended before it has created the file.
    let _ = std::fs::remove_file(&marker);
    let checker = project.checker(RUN).arg("--deterministic").start();
    eventually("the store is busy", || marker.exists());
    interrupt(&checker);
    assert_unknown(&project, Output::of(checker), "too busy for the final checks");
}

#[test]
#[ignore = "slow"]
fn seeds_that_run_side_by_side_have_the_budgets() {
    let Some(project) = project(STORE, "files") else { return };
    let ended = project.checker(&format!("{RUN} {SMALL} --seeds 2 --jobs 2")).finish();
    assert_unknown(&project, ended, DISK);
}
