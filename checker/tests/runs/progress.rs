//! The rule for progress at its edges, and the records that it shares with the narration and the report. The
//! calibration has the broken systems in each way to test them.

use serde_json::json;

use crate::fixtures::with_examples;
use crate::shared::machine::FOR_SEARCH;
use crate::shared::{Project, Text, cases};

const NO_FAILOVER: &str = "$SCRIPTS/calibration/no-failover.toml --rate 10 --keys 1 --seed 1";

cases! {
    "progress.txt" in with_examples();
    slow search_tests_the_claims_from_any_first_seed,
    slow probes_do_not_stall_a_store_that_syncs_each_write_by_itself,
    slow first_round_trips_of_a_client_are_no_outage,
    slow expectation_needs_a_fault_that_reaches_the_clients,
}

#[test]
#[ignore = "slow"]
fn writes_are_due_whenever_only_a_minority_is_lost() {
    let Some(project) = with_examples() else { return };
    let options = format!("{NO_FAILOVER} --deterministic");
    for lines in [
        "kill leader",
        "pause leader",
        "terminate n1/wait 6s",
        "pause n1/wait 2s/delay n2 for 2s/wait 4s",
    ] {
        let parts = ["outage too long: no write succeeded for ", "during line "];
        project.schedule(lines, &options, 4, &parts);
    }
    // A node that is still recovering could explain a part of these outages.
    for lines in ["kill n2 for 1s/wait 2s/power-loss n1 for 6s", "kill n1/kill n2 for 1s/wait 7s"] {
        let parts = ["no write succeeded for ", "during line ", "still recovering"];
        project.schedule(lines, &options, 3, &parts);
    }
    let flapping = format!("kill n1{}", "/pause n5 for 10ms/wait 2s".repeat(5));
    project.schedule(&flapping, &format!("{options} --nodes 5"), 3, &["during line 1"]);
    for lines in ["kill n1 for 2s", "kill n2 for 6s", "kill n1/pause n2/wait 6s"] {
        project.schedule(lines, &options, 0, &[]);
    }
    let results = project.results();
    assert_eq!(results["longest_write_gap"]["faults"], json!([0, 1]));
}

#[test]
#[ignore = "slow"]
fn correct_refusals_of_cas_are_no_outage() {
    let Some(project) = Project::with_python(FOR_SEARCH) else { return };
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
        let line = format!("run db.toml --schedule schedule.txt --deterministic {load}");
        project.expect(&line, 0, &[]);
    }
}

#[test]
#[ignore = "slow"]
fn phases_and_overlaps_are_reported_as_they_happened() {
    let Some(project) = with_examples() else { return };
    let lines = "partition constrained for 3s/loss n1 for 4s/loss n2 for 4s/loss n3 for 4s";
    let options = "--deterministic --rate 20 --keys 1";
    let printed = project.schedule(lines, options, 0, &["next phase", "longest gap"]);
    let results = project.results();
    let phases = results["faults"][0]["struck"]["phases"].as_array().unwrap();
    assert!(phases.iter().map(|phase| phase["cut"].as_array().unwrap().len()).eq([2, 4]));

    let reads = &results["faults"][1]["ok_meanwhile"]["read"];
    printed.has(&[&format!("(packets); meanwhile {reads} read")]);
}
