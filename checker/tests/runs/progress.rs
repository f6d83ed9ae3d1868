//! The rule for progress at its edges, and the records that it shares with the narration and the report. The
//! calibration has the broken systems in each way to test them.

use serde_json::json;

use super::descriptions::Project;
use super::shell::Shell;
use super::{read_json, shared};

const NO_FAILOVER: &str = "$SCRIPTS/calibration/no-failover.toml --rate 10 --keys 1 --seed 1";

fn shell() -> Option<Shell> {
    shared::example("reference-store");
    super::search::store().map(|_| Shell::new())
}

#[test]
#[ignore = "slow"]
fn writes_are_due_whenever_only_a_minority_is_lost() {
    let Some(shell) = shell() else { return };
    let options = format!("{NO_FAILOVER} --deterministic");
    for lines in [
        "kill leader",
        "pause leader",
        "terminate n1/wait 6s",
        "pause n1/wait 2s/delay n2 for 2s/wait 4s",
    ] {
        shell.run(
            lines,
            &options,
            4,
            &["outage too long: no write succeeded for ", "during line "],
        );
    }
    // A node that is still recovering could explain a part of these outages.
    for lines in ["kill n2 for 1s/wait 2s/power-loss n1 for 6s", "kill n1/kill n2 for 1s/wait 7s"] {
        shell.run(
            lines,
            &options,
            3,
            &["no write succeeded for ", "during line ", "still recovering"],
        );
    }
    let flapping = format!("kill n1{}", "/pause n5 for 10ms/wait 2s".repeat(5));
    shell.run(&flapping, &format!("{options} --nodes 5"), 3, &["during line 1"]);
    for lines in ["kill n1 for 2s", "kill n2 for 6s", "kill n1/pause n2/wait 6s"] {
        shell.run(lines, &options, 0, &[]);
    }
    let results = read_json(&shell.path().join("store/latest/results.json"));
    assert_eq!(results["longest_write_gap"]["faults"], json!([0, 1]));
}

#[test]
#[ignore = "slow"]
fn search_tests_the_claims_from_any_first_seed() {
    let Some(shell) = shell() else { return };
    let search =
        "checker search --nemesis kill --workload register --rate 20 --time-limit 1 --seeds 1";
    shell.expect(&format!("{search} --seed 2"), 0, &["adding seed ", "2 seeds: 2 valid"]);
    shell.expect(&format!("{search} --seed 2 --resume"), 0, &["resuming after 2 finished seeds"]);
    shell.expect("checker summary --complete", 0, &["2 seeds: 2 valid"]);
}

#[test]
#[ignore = "slow"]
fn correct_refusals_of_cas_are_no_outage() {
    let (Some(_), Some(project)) = (super::search::store(), Project::new()) else { return };
    project.write("store.py", include_str!("descriptions/central_store.py"));
    project.write("schedule.txt", "pause n2 for 12s");
    for (habit, promise) in [("cas-at-n3", "linearizable"), ("late", "eventual")] {
        project.describe(&[
            &format!("run = 'exec PYTHON -S {{{{here | quote}}}}/store.py node {habit}'"),
            &format!("client = ['PYTHON', '-S', 'store.py', 'client', '{habit}']"),
            &format!("promises.register = '{promise}'"),
            "operations = ['read', 'write', 'cas']\nfailover = 0.5\nunfair = 'kill'",
        ]);
        let load = "--seed 1 --rate 4 --keys 2 --concurrency 10";
        let (code, said) =
            project.checker(&format!("run db.toml --schedule schedule.txt --deterministic {load}"));
        assert_eq!(code, 0, "{habit}: {said}");
    }
}

#[test]
#[ignore = "slow"]
fn probes_do_not_stall_a_store_that_syncs_each_write_by_itself() {
    let Some(shell) = shell() else { return };
    shared::example("raft-store");
    let options = "$SCRIPTS/calibration/raft.toml --deterministic --rate 10 --keys 20 --seed 3";
    shell.run("disk-slow all/wait 12s", options, 0, &[]);
}

#[test]
#[ignore = "slow"]
fn first_round_trips_of_a_client_are_no_outage() {
    let Some(shell) = shell() else { return };
    for rate in [2, 20] {
        let options = format!("--deterministic --rate {rate} --seed 1");
        shell.run("delay clients | leader 200ms/expect writes every 1s for 4s", &options, 0, &[]);
    }
    let options = "--deterministic --rate 2 --seed 1";
    shell.run("delay clients | all 800ms/expect writes within 1s", options, 1, &["line 2 failed"]);
}

#[test]
#[ignore = "slow"]
fn expectation_needs_a_fault_that_reaches_the_clients() {
    let Some(shell) = shell() else { return };
    let lines = "partition clients | all/expect no writes for 1s";
    shell.run(lines, "--deterministic --rate 20", 0, &["1 of 1 held"]);

    // The clients of Maelstrom use no links.
    let program = shared::example("maelstrom-node");
    let system = format!("maelstrom --set program={} --set arguments=g-set", program.display());
    let options = format!("{system} --set final_wait=2 --workload g-set --deterministic --rate 20");
    shell.run(lines, &options, 3, &["line 1 had no effect"]);
}

#[test]
#[ignore = "slow"]
fn phases_and_overlaps_are_reported_as_they_happened() {
    let Some(shell) = shell() else { return };
    let lines = "partition constrained for 3s/loss n1 for 4s/loss n2 for 4s/loss n3 for 4s";
    let printed =
        shell.run(lines, "--deterministic --rate 20 --keys 1", 0, &["next phase", "longest gap"]);
    let results = read_json(&shell.path().join("store/latest/results.json"));
    let phases = results["faults"][0]["struck"]["phases"].as_array().unwrap();
    assert!(phases.iter().map(|phase| phase["cut"].as_array().unwrap().len()).eq([2, 4]));

    let reads = &results["faults"][1]["ok_meanwhile"]["read"];
    assert!(printed.contains(&format!("(packets); meanwhile {reads} read")), "{printed}");
}
