//! Each field of a description that asks for a check, in a test in which that check never happens.

use crate::fixtures::{change_raft, with_examples};
use crate::shared::tests;

const RUN: &str = "run --deterministic --seed 1 --time-limit 1 --rate 30 --keys 1 --nemesis";
const SEARCH: &str = "search --seed 1 --seeds 1 --time-limit 2 --nodes 3 --no-shrink --nemesis";

/// Tests a sound Raft store, in whose description `fields` replace those of the same names.
fn test_raft(fields: &str, line: &str, faults: &str, code: i32, part: &str) {
    let Some(project) = with_examples() else { return };
    project.write_script("commands/finally_check", "no-such-program");
    change_raft(&project, |mut text| {
        for (name, _) in fields.lines().filter_map(|field| field.split_once('=')) {
            text = text.replace(&format!("\n{name}="), "\n#");
        }
        text + fields
    });
    project.expect(&format!("{line} {faults} changed.toml"), code, &[part]);
}

fn test_digest(command: &str, code: i32, part: &str) {
    test_raft(&format!("digest = '{command}'"), RUN, "none", code, part);
}

tests! {
    slow replica_that_stays_behind_is_a_finding:
        test_digest("echo {{ 16 if number == 3 else 17 }} same", 4, r#"n2 at "17", n3 at "16""#),
    slow node_without_data_needs_no_digest:
        test_digest("{% if number > 1 %}echo 17 same{% endif %}", 0, "valid"),
}

#[test]
#[ignore = "slow"]
fn replica_that_is_never_compared_is_vacuous() {
    for (command, part) in [
        ("test {{node}} != n3 && echo 17 same", "replicas were not compared: `digest` fails on n3"),
        ("echo 17 {{node}} same", "must not name the node"),
        ("{% if number == 4 %}echo 17 same{% endif %}", "runs on fewer than two nodes"),
    ] {
        test_digest(command, 3, part);
    }
    test_raft("digest = 'echo 17'", SEARCH, "none", 3, "`digest` prints only one word on n1");
}

#[test]
#[ignore = "slow"]
fn settings_that_no_seed_had_are_named() {
    let lines = "settings not reached: transport=tcp\n";
    let fields = "vary.transport = ['tcp']\npromises.register = 'sequential'";
    test_raft(fields, SEARCH, "none --workload register", 0, lines);
}

#[test]
#[ignore = "slow"]
fn alarm_without_a_log_is_vacuous() {
    let Some(project) = with_examples() else { return };
    for (output, code) in [("exec >/dev/null 2>&1;", 3), ("echo started;", 0)] {
        change_raft(&project, |text| {
            text.replace("exec ", &format!("{output} exec ")) + "alarm = ['corrupt']"
        });
        for seeds in ["", "--seeds 1"] {
            let said = project.expect(&format!("{RUN} none changed.toml {seeds}"), code, &[]);
            assert_eq!(said.contains("alarm-untested"), code == 3, "{said}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn operation_command_or_fault_that_never_happens_is_vacuous() {
    for (fields, faults, part) in [
        ("workloads = ['counter']", "none", "never succeeded"),
        ("commands = 'commands'", "none", "finally_check could not start"),
        ("faults.compact.run = 'no-such-program'", "compact", "faults.compact.run"),
        ("leader = 'http://{{ip}}:6380/leader'", "kill:leader", "leader"),
    ] {
        test_raft(fields, RUN, faults, 3, part);
    }
}
