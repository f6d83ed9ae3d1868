//! A program that uses a resource without end gets the verdict unknown, with one sentence.

use std::process::{Command, Stdio};

use super::descriptions::Project;
use super::machine::{self, Feature};
use super::{eventually, interrupt, read_json, shared, text};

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
    if !machine::has(Feature::Disk) || !machine::has(Feature::Scheduler) {
        return None;
    }
    let project = Project::new()?;
    project.write("runaway.py", include_str!("descriptions/runaway.py"));
    let description = description.replace("HABIT", habit);
    project.describe(&[&description, "nodes = 1", "operations = ['read', 'write']"]);
    Some(project)
}

/// Asserts that the latest run is unknown, and that its only reason contains `cause`.
fn assert_unknown(project: &Project, (code, output): (i32, String), cause: &str) {
    assert!(code == 2 && output.contains(cause), "{cause}: {code}\n{output}");
    let results = read_json(&project.dir.join("store/latest/results.json"));
    assert_eq!(results["verdict"], "unknown", "{output}");
    let reasons = results["reasons"].as_array().expect("a list");
    assert!(reasons.len() == 1 && reasons[0].to_string().contains(cause), "{reasons:?}");
}

/// `cases`: a habit of `runaway.py`, and the expected cause.
fn assert_ended(description: &str, cases: &[(&str, &str)]) {
    for (habit, cause) in cases {
        let Some(project) = project(description, habit) else { return };
        for mode in MODES {
            println!("{habit}{mode}");
            assert_unknown(&project, project.checker(&format!("{RUN} {SMALL}{mode}")), cause);
        }
    }
}

#[test]
#[ignore = "slow"]
fn simulated_disk_has_a_budget() {
    assert_ended(STORE, &[("sparse", DISK), ("mapped", DISK), ("files", DISK)]);
}

#[test]
#[ignore = "slow"]
fn real_data_directory_has_a_budget() {
    assert_ended(SERVER, &[("append", DISK), ("files", DISK)]);
}

#[test]
#[ignore = "slow"]
fn output_of_a_node_has_budgets() {
    assert_ended(STORE, &[("log", LOG), ("log-line", LOG), ("line", "a line of more than 1 MiB")]);
}

#[test]
#[ignore = "slow"]
fn commands_and_clients_have_budgets() {
    assert_ended(SETUP, &[("log", "a command on n1 has printed"), ("append", DISK)]);
    assert_ended(CLIENT, &[("log", "the clients have printed more than 2 MiB")]);
}

#[test]
#[ignore = "slow"]
fn datagrams_have_a_budget() {
    assert_ended(STORE, &[("udp", "over 500 messages")]);
}

#[test]
#[ignore = "slow"]
fn maelstrom_nodes_have_budgets() {
    let Some(project) = project(STORE, "") else { return };
    super::write_script(
        &project.dir.join("node"),
        r#"exec python3 -S "${0%/*}/runaway.py" "$1" write"#,
    );
    for (options, cause) in [
        ("--budget messages=500 messages", "over 500 messages"),
        ("--budget queue=100k --latency 5000 messages", "more than 100 KiB of messages"),
        ("--budget log=2m log", "has printed more than 2 MiB"),
    ] {
        for mode in MODES {
            let line = format!(
                "maelstrom test -w echo --node-count 2 --seed 1 --bin node{mode} {options}"
            );
            assert_unknown(&project, project.checker(&line), cause);
        }
    }
}

#[test]
#[ignore = "slow"]
fn default_budget_fits_under_a_cap_on_memory_and_is_stored() {
    let Some(project) = project(STORE, "append") else { return };
    let mut capped = Command::new("sh");
    capped.args(["-c", r#"ulimit -v 307200 && exec "$0" "$@""#]).arg(shared::checker_path());
    let output = capped.args(RUN.split(' ')).current_dir(&project.dir).output().expect("it runs");
    let ended = (output.status.code().unwrap_or(-1), text(&output));
    assert_unknown(&project, ended, "more than 100 MiB");

    let test = read_json(&project.dir.join("store/latest/test.json"));
    assert_eq!(test["budgets"]["disk_bytes"], 100 << 20);
    assert_unknown(&project, project.checker("run --replay store/latest --budget disk=2m"), DISK);
}

#[test]
#[ignore = "slow"]
fn busy_deterministic_run_ends_by_its_budget_or_one_interrupt() {
    let Some(project) = project(STORE, "busy") else { return };
    let ended = project.checker(&format!("{RUN} --deterministic --budget stall=1"));
    assert_unknown(&project, ended, "one virtual second took over 1 s");
    assert!(project.read("store/latest/results.json").contains("The busiest threads: n1, thread "));

    let marker = project.dir.join("runaway.py.started");
    // On a busy machine, the first run has ended before it has created the file.
    let _ = std::fs::remove_file(&marker);
    let mut command = shared::checker();
    command.args(RUN.split(' ')).arg("--deterministic").current_dir(&project.dir);
    let checker = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it runs");
    eventually("the store is busy", || marker.exists());
    interrupt(&checker);
    let output = checker.wait_with_output().expect("it ends");
    let ended = (output.status.code().unwrap_or(-1), text(&output));
    assert_unknown(&project, ended, "too busy for the final checks");
}

#[test]
#[ignore = "slow"]
fn seeds_that_run_side_by_side_have_the_budgets() {
    let Some(project) = project(STORE, "files") else { return };
    assert_unknown(&project, project.checker(&format!("{RUN} {SMALL} --seeds 2 --jobs 2")), DISK);
}
