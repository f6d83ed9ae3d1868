//! What a search has seen counts, and the checker's own steps accuse no store.

use crate::fixtures::{DRIVER, REPORT, SERVER, own_server, with_commands};
use crate::shared::{Run, Text};

const SEARCH: &str = "search db.toml --no-shrink --seed 1 --jobs 1";
const FAILURE: &str = r#"report '"message":"sorted","condition":false'"#;

#[test]
#[ignore = "slow"]
fn violation_counts_in_a_seed_that_is_abandoned() {
    let Some(project) = with_commands(SERVER, &[("parallel_driver_a", FAILURE)]) else { return };
    let line = "run db.toml --deterministic --time-limit 86400 --nemesis none --for 1s --jobs 1";
    project.expect(line, 1, &["invalid · 1 seed: 1 invalid"]);
}

#[test]
#[ignore = "slow"]
fn violation_counts_in_the_survey_of_five_nodes() {
    let driver = format!("case $NODES in *n5*) {FAILURE} ;; esac");
    let description = SERVER.replace("nodes = 1", "failover = 0.1");
    let commands = [("parallel_driver_a", &*driver)];
    let Some(project) = with_commands(&description, &commands) else { return };
    let line = format!("{SEARCH} --seeds 2 --time-limit 2 --nemesis none");
    project.expect(&line, 1, &["assertion failed: sorted", "add --nodes 3"]);
    project.expect("summary", 1, &[]);
}

#[test]
#[ignore = "slow"]
fn one_failed_fault_command_fails_a_search_of_valid_seeds() {
    let fault = "[faults.compact]\nrun = 'true'\nheal = '! mkdir {{here | quote}}/../once'";
    let Some(project) = with_commands(&format!("{SERVER}\n{fault}"), &[DRIVER]) else { return };
    let line = format!("{SEARCH} --seeds 3 --time-limit 6 --nemesis compact --junit junit.xml");
    project.expect(&line, 3, &["2 valid, 1 vacuous"]);
    project.read("junit.xml").has(&["faults.compact.heal"]);
    project.expect("summary", 3, &[]);
}

#[test]
#[ignore = "slow"]
fn store_may_drop_its_first_request() {
    let description = "store = ['PYTHON', '-S', 'drops.py']\noperations = ['read', 'write']";
    let Some(project) = with_commands(description, &[]) else { return };
    let store = "import json, sys
data = {}
sys.stdin.readline()
for request in map(json.loads, sys.stdin):
    key, value = request['value']
    if request['f'] == 'write':
        data[key] = value
    print(json.dumps({**request, 'type': 'ok', 'value': [key, data.get(key)]}), flush=True)";
    project.write("drops.py", store);
    let line = "run db.toml --deterministic --nemesis none --time-limit 2 --keys 1 --rate 30";
    project.expect(line, 0, &[]);
}

#[test]
#[ignore = "slow"]
fn deterministic_run_names_the_device_that_it_lacks() {
    let Some(project) = with_commands(SERVER, &[DRIVER]) else { return };
    for seeds in ["", "--seeds 2"] {
        let line = format!("run db.toml --deterministic {seeds}");
        let said = project.restricted("mount -t tmpfs none /dev/net", &line).expect(255, &[]);
        assert_eq!(said.lines().filter(|line| line.contains("/dev/net/tun")).count(), 1, "{said}");
    }
}

#[test]
#[ignore = "slow"]
fn assertion_of_a_node_counts_in_the_survey_of_a_campaign() {
    let Some(project) = with_commands(&own_server("true"), &[DRIVER]) else { return };
    let node = format!("{REPORT}\nmkdir \"$0.once\" && {FAILURE}\nexec sleep 1000");
    project.write_script("node", &node);
    let line = "run db.toml --time-limit 1 --nemesis none --seeds 1 --junit junit.xml";
    project.expect(line, 1, &["failed: sorted", "invalid · 1 seed: 1 valid"]);
    project.read("junit.xml").has(&[r#"failures="1""#]);
    project.expect("summary", 1, &[]);
}
