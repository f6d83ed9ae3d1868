//! One seed of the cheap cells of the calibration, and the cases in which `scripts/calibrate.sh` fails.

use std::fs;
use std::path::Path;
use std::process::Command;

use super::machine::{self, Feature};
use super::shared;

/// Runs the script with one deterministic seed, and asserts its exit code and a part of its output.
/// `own_row` replaces the table.
fn assert_calibration(pattern: &str, own_row: Option<&str>, code: i32, part: &str) {
    assert_calibration_with(&[], pattern, own_row, code, part);
}

/// As [`assert_calibration`], with other values for some variables of the script.
fn assert_calibration_with(
    variables: &[(&str, &str)],
    pattern: &str,
    own_row: Option<&str>,
    code: i32,
    part: &str,
) {
    if ![Feature::Disk, Feature::Seccomp, Feature::Scheduler].into_iter().all(machine::has) {
        return;
    }
    shared::example("reference-store");
    let node = shared::program("quorate-node");
    let dir = tempfile::tempdir().expect("a directory");

    let mut script =
        Command::new(Path::new(env!("CARGO_MANIFEST_DIR")).join("../scripts/calibrate.sh"));
    script.arg(pattern).env("BIN", node.parent().expect("a directory")).env("STORE", dir.path());
    script.env("SEED", shared::seed());
    script.env("SEEDS", "1").env("REAL_SEEDS", "0").env("INTERRUPTS", "0").env("TIMEOUT", "600");
    script.env_remove("TABLE").env_remove("WAYS").envs(variables.iter().copied());
    if let Some(row) = own_row {
        let table = dir.path().join("table.tsv");
        fs::write(&table, row).expect("ours");
        script.env("TABLE", table);
    }

    let output = script.output().expect("bash runs");
    let text = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
    let is_expected = output.status.code() == Some(code) && text.contains(part);
    assert!(is_expected, "{text}\nthe runs are in {}", dir.keep().display());
}

fn assert_slow_cells(variables: &[(&str, &str)]) {
    assert_calibration_with(variables, "^slow", None, 0, "accused: 0; vacuous: 0");
}

#[test]
fn gate_rows_get_their_verdicts() {
    assert_calibration("^gate", None, 0, "accused: 0; vacuous: 0");
}

#[test]
#[ignore = "slow"]
fn slow_rows_get_their_verdicts() {
    assert_slow_cells(&[("WAYS", "run"), ("INTERRUPTS", "1")]);
}

#[test]
#[ignore = "slow"]
fn schedules_and_searches_get_their_verdicts() {
    assert_slow_cells(&[("WAYS", "schedule,search")]);
}

#[test]
#[ignore = "slow"]
fn running_clusters_get_their_verdicts() {
    assert_slow_cells(&[("WAYS", "cluster"), ("REAL_SEEDS", "1")]);
}

#[test]
#[ignore = "slow"]
fn broken_system_that_passes_in_one_way_fails_the_calibration() {
    let options = "--rate 30 --time-limit 4 --nemesis-interval 1 --nemesis power-loss";
    let harmless = "\tgate\tschedule\tpause for 100ms; wait 3s";
    let row = format!("gate\tbroken\tmapped\tno-sync\t{options}\tinvalid\t-\t-\n{harmless}\n");
    assert_calibration(".", Some(&row), 1, "found: 0\nruns in which a broken system passed: 1");
}

#[test]
#[ignore = "slow"]
fn each_kind_of_disagreement_fails_the_calibration() {
    for (form, switches, rate, expected, part) in [
        ("correct", "echo,shouts", "20", "valid\t-\t-", "accused: 1"),
        ("correct", "echo", "0", "valid\t-\t-", "vacuous: 1"),
        ("correct", "echo", "fast", "valid\t-\t-", "1 failed"),
        ("correct", "echo", "20", "vacuous\t-\t-", "1 valid"),
        ("broken", "echo", "20", "invalid\t-\t-", "found: 0"),
        ("broken", "echo,shouts", "20", "invalid\t-\tother words", "1 invalid for another cause"),
        ("broken", "echo,shouts", "20", "invalid\tother-rule\t-", "1 invalid for another cause"),
    ] {
        let options = format!("-w echo --node-count 1 --time-limit 1 --rate {rate}");
        let row = format!("gate\t{form}\tmaelstrom-test\t{switches}\t{options}\t{expected}\n");
        assert_calibration(".", Some(&row), 1, part);
    }
}

#[test]
fn calibration_without_a_complete_row_is_refused() {
    assert_calibration("no such system", None, 254, "no row of ");
    assert_calibration(".", Some("gate\tcorrect\tqueue\n"), 254, "six more columns");
    assert_calibration(".", Some("\tgate\tsearch\t--seeds 1\n"), 254, "expected a row above it");
}

#[test]
fn unknown_way_is_refused() {
    assert_calibration_with(&[("WAYS", "run,walk")], ".", None, 254, "WAYS is 'run,walk'");
}

#[test]
#[ignore = "slow"]
fn run_that_reaches_the_time_limit_says_so() {
    let options = "-w echo --node-count 1 --time-limit 3600 --rate 100";
    let row = format!("gate\tcorrect\tmaelstrom-test\techo\t{options}\tvalid\t-\t-\n");
    assert_calibration_with(
        &[("TIMEOUT", "1")],
        ".",
        Some(&row),
        1,
        "row 1 reached the time limit of 1 s",
    );
}
