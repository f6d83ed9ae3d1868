//! A finding explains itself: its capture, its timeline, its cause, and what its replay says.

use std::time::UNIX_EPOCH;

use crate::fixtures::{RAFT, with_examples};
use crate::shared::machine::{self, Feature};
use crate::shared::{Project, Run, Text};

const RUN: &str =
    "run db.toml --deterministic --seed 1 --rate 60 --keys 2 --concurrency 2 --time-limit 2";
const REPLAY: &str = "run --replay store/latest";
const EXACT: &[&str] = &["\n  repeated exactly\n"];

const LEAKY: &str = include_str!("descriptions/leaky.py");

fn project(store: &str) -> Option<Project> {
    let project = Project::with_python(&[Feature::Scheduler, Feature::Disk])?;
    project.write("leaky.py", store);
    project.describe(&[
        "store = ['PYTHON', '-S', 'leaky.py', '{{set.habit}}']",
        "operations = ['read', 'write']",
        "set.habit = 'none'",
    ]);
    Some(project)
}

#[test]
#[ignore = "slow"]
fn replay_records_the_lost_write_and_a_bundle_leaves_out_its_bytes() {
    let Some(project) = project(LEAKY) else { return };
    project.expect(&format!("{RUN} --nemesis power-loss"), 1, &[]);
    project.read("store/latest/timeline.txt").has(&["no record of its messages", "INCONSISTENT"]);
    assert_eq!(project.results()["cause"], "violation lost-data");

    project.expect(REPLAY, 1, EXACT);
    let timeline = project.read("store/latest/timeline.txt");
    let is_lost_write = |line: &str| line.starts_with('*') && line.contains("lost by a power loss");
    assert!(timeline.lines().any(is_lost_write), "{timeline}");
    timeline.has(&[r"PAYLOAD </script>\x1b[2J\xff", "has a wrong clock"]);
    timeline.lacks(&["\x1b", "-3600.", "-3599."]);
    let page = project.read("store/latest/report.html");
    page.has(&["Where the values went", "<b>n1</b> lost"]);
    page.lacks(&["\x1b", "<script>alert", "PAYLOAD </script>"]);

    let omitted = "run/capture.pcapng: has the bytes of messages";
    project.expect("bundle store/latest --no-shrink --to plain", 0, &[omitted]);
    assert!(!project.exists("plain/run/capture.pcapng"));
    for file in ["plain/run/report.html", "plain/run/timeline.txt"] {
        project.read(file).has(&["lost by a power loss"]).lacks(&["PAYLOAD"]);
    }

    let line = "bundle store/latest --no-shrink --include run/capture.pcapng --to whole";
    project.expect(line, 0, &["repeated exactly"]);
    for file in ["capture.pcapng", "report.html", "timeline.txt"] {
        project.read(format!("whole/run/{file}")).has(&["PAYLOAD"]);
    }
}

#[test]
#[ignore = "slow"]
fn fate_of_a_write_agrees_with_the_files_that_the_next_start_finds() {
    let Some(project) = project(include_str!("descriptions/rewrites.py")) else { return };
    for (habit, fate) in [
        ("truncates", "overwritten or deleted"),
        ("renames", "overwritten or deleted"),
        ("syncs-and-renames", "rename of its file undone"),
    ] {
        project.expect(&format!("{RUN} --nemesis power-loss --set habit={habit}"), 1, &[]);
        project.expect(REPLAY, 1, EXACT);
        let timeline = project.read("store/latest/timeline.txt");
        let (header, rows): (Vec<&str>, Vec<&str>) =
            timeline.lines().partition(|line| line.starts_with('#'));
        assert!(header.iter().any(|line| line.contains("by a power loss")), "{habit}: {header:?}");
        timeline.has(&[fate]);

        for (at, write) in rows.iter().enumerate().filter(|(_, row)| row.contains("  disk  ")) {
            let Some(found) = rows[at..].iter().find(|row| row.contains("found {")) else { break };
            let (_, bytes) = write.rsplit_once(": ").expect("a write has bytes");
            let is_kept = write.contains("kept by") || write.contains("[rename of");
            let is_right = write.contains("[synced") || is_kept == found.contains(bytes);
            assert!(is_right, "{habit}:\n{write}\n{found}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn first_line_of_each_start_reaches_the_log_at_once() {
    let Some(project) = project(include_str!("descriptions/short_lived.py")) else { return };
    project.write("kills.txt", "kill for 50ms\nwait 200ms\n".repeat(40));
    let line = "run db.toml --deterministic --seed 1 --rate 20 --keys 2 --schedule kills.txt";
    project.expect(line, 0, &[]);

    let log = project.read("store/latest/nodes/1/node.log");
    let starts = Vec::from_iter(log.lines().filter_map(|line| line.split_once(" started ")));
    assert!(starts.len() > 40, "{log}");
    for (logged, printed) in starts {
        let logged = humantime::parse_rfc3339(logged).unwrap().duration_since(UNIX_EPOCH).unwrap();
        let delay_s = logged.as_secs_f64() - printed.parse::<f64>().unwrap();
        assert!(delay_s < 0.000_1, "a kill in these {delay_s} s would lose the line: {log}");
    }
}

#[test]
#[ignore = "slow"]
fn violation_just_before_the_limit_of_real_time_stands() {
    let Some(project) = project(include_str!("descriptions/short_lived.py")) else { return };
    let line = "run db.toml --deterministic --seed 1 --rate 200 --concurrency 1 --nemesis none --set habit=spins --budget stall=3";
    project.expect(line, 1, &["invented", "killed at a limit of real time"]);
}

#[test]
#[ignore = "slow"]
fn two_crashes_with_one_exit_code_are_two_causes() {
    let Some(project) = project(LEAKY) else { return };
    let line = format!("{RUN} --nemesis none --set habit=crashes --seeds 10");
    let said = project.expect(&line, 4, &[]);
    let causes = Vec::from_iter(said.lines().filter(|line| line.starts_with("crashed in ")));
    assert_eq!(causes.len(), 2, "{said}");
    for message in ["its log says: fatal: bad record", "its log says: fatal: no space for page"] {
        assert!(causes.iter().any(|cause| cause.contains(message)), "{said}");
    }
    // The quoted lines have the clock of the history.
    said.lacks(&["\n    2027-01-15T"]);
}

#[test]
#[ignore = "slow"]
fn replay_with_a_further_log_line_has_the_same_history_and_names_the_other_machine() {
    let Some(project) = project(LEAKY) else { return };
    project.expect(&format!("{RUN} --nemesis power-loss"), 1, &[]);
    project.edit_json("store/latest/results.json", |results| {
        results["deterministic"]["machine"]["the kernel"] = "2.6.32".into();
    });
    project.write("setting", "");

    let parts = ["same history", "this machine differs: the kernel is ", ", and was 2.6.32\n"];
    project.expect(REPLAY, 1, &parts);
}

#[test]
#[ignore = "slow"]
fn capture_has_each_fate_and_changes_nothing() {
    let Some(project) = with_examples() else { return };
    let options = "--deterministic --nemesis partition,delay,duplicate --rate 30 --seed 1";
    project.expect(&format!("run {RAFT} {options}"), 0, &[]);

    project.expect(REPLAY, 0, EXACT);
    let timeline = project.read("store/latest/timeline.txt");
    timeline.has(&[
        "[delivered",
        "[dropped]",
        "[late by ",
        "[arrives late",
        "[a copy arrives",
        ", overtaken by #",
        "[synced after ",
    ]);

    let mut tshark = project.command("tshark");
    tshark.words("-r store/latest/capture.pcapng -Y").arg(r#"udp && frame.comment == "dropped""#);
    let Ok(output) = tshark.output() else {
        return machine::skip("Wireshark reads a capture (apt-get install tshark)");
    };
    let is_dropped_datagram =
        |line: &&str| line.contains("[dropped]") && line.contains(" 7000>7000 ");
    let count = timeline.lines().filter(is_dropped_datagram).count();
    assert_eq!(String::from_utf8_lossy(&output.stdout).lines().count(), count, "{output:?}");
}

#[test]
#[ignore = "slow"]
fn shrinking_names_the_restart_before_the_final_reads_and_keeps_a_crash_in_another_store() {
    let Some(project) = project(LEAKY) else { return };
    project.expect(&format!("{RUN} --nemesis none --set habit=crashes"), 4, &[]);
    let cause = project.results()["cause"].clone();
    let parts =
        ["crashed · 0 of 0 faults needed", "repeats exactly", cause.as_str().expect("a text")];
    project.expect(&format!("{REPLAY} --shrink --store other"), 4, &parts);

    // The run has no fault, so only the restart at its end can lose the writes.
    project.expect(&format!("{RUN} --nemesis power-loss"), 1, &[]);
    project.edit_json("store/latest/test.json", |plan| {
        plan["schedule"]["steps"] = serde_json::json!([]);
        plan["is_shrinking"] = true.into();
    });
    let parts = ["\n  also: ", " s  power-loss before the final reads: n1"];
    project.expect(&format!("{REPLAY} --shrink"), 1, &parts);
}
