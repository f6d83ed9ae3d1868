//! Written schedules with strengths, directions and expectations, and the schedule that each run writes.

use std::fs;

use crate::shared::machine::Feature;
use crate::shared::{self, Project, Text, cases};

const VIRTUAL: &str = "--deterministic --rate 50 --keys 2";

cases! {
    "expectations.txt" in Project::with(&[Feature::Scheduler]);
    slow turns_of_many_keys_neither_fail_a_line_nor_use_up_a_fault,
    slow wait_after_the_last_heal_leaves_the_announced_time_round,
    slow only_the_schedule_of_a_run_without_faults_asks_for_one,
    slow clients_are_a_side_of_a_link_also_in_the_printed_schedule,
    slow only_client_sends_the_probes_and_none_overlaps_another_operation,
    slow schedule_of_all_kinds_runs_and_prints_itself,
}

#[test]
#[ignore = "slow"]
fn each_expectation_holds_fails_or_stays_untested() {
    let Some(project) = Project::with(&[Feature::Scheduler]) else { return };
    // `run/progress` has the variants of each line, as tables of events.
    let all_kinds = "wait 9 writes/kill leader/expect writes within 1s/expect new leader within 1s/\
        expect reads within 1s/expect writes every 1s for 2s/kill follower/\
        expect no writes for 2s/expect no reads for 1s";
    for (lines, code, words) in [
        (all_kinds, 0, "6 of 6 held"),
        ("kill n1 n2 for 2s/expect writes within 1s", 1, "the first write succeeded after 2."),
        ("pause n1 n2 for 2s/expect no writes for 2s", 0, "held: 0 of "),
        ("terminate n1 n2 for 2s/expect no writes for 2s", 0, "held: 0 of "),
        ("pause n1 n2 for 1s/expect no writes for 2s", 1, "succeeded, the first after 1."),
        ("pause n3/expect same leader for 1s", 0, "kept the lead"),
        ("partition leader/expect same leader for 1s", 1, " replaced n"),
        ("kill n1 n2/wait 5 writes", 3, "line 2 untested: wait 5 writes; 0 writes succeeded in 3"),
        ("kill n1 n2 for 1s/wait 5 writes/heal", 0, " writes succeeded in 1."),
        ("pause n3 for 1h/wait 5 writes/heal", 0, "heal pause n3"),
        ("disk-slow all 1500ms/wait 5s/expect no writes for 9s", 1, "FAILED"),
        ("delay all 400ms/wait 40s", 0, "late by 400 ms"),
        ("disk-slow all 2s/expect no writes for 1900ms/expect writes within 20s", 0, "2 of 2 held"),
    ] {
        project.schedule(lines, VIRTUAL, code, &[words]);
    }
}

#[test]
#[ignore = "slow"]
fn failed_expectation_is_in_every_result_and_shrinks_to_its_faults() {
    let Some(project) = Project::with(&[Feature::Scheduler]) else { return };
    let lines = "loss n3 for 1s/wait 2s/kill n2/expect no writes for 1s";
    let sentence = "line 4 failed: expect no writes for 1s; ";
    let options = format!("{VIRTUAL} --junit junit.xml");
    project.schedule(lines, &options, 1, &["FAILED", "invalid · ", sentence]);
    project.read("junit.xml").has(&[sentence]);
    project.read("store/latest/report.html").has(&[sentence, "s  heal kill n2"]);
    let results = project.results();
    assert_eq!(results["expectations"][0]["outcome"], "failed");

    let line = "checker run --replay store/latest --shrink";
    project.shell(line, 1, &["1 of 2 faults needed", "kill n2"]);
    let line = format!("checker run --schedule store/latest/schedule.txt {VIRTUAL}");
    project.shell(&line, 1, &["FAILED"]);
}

#[test]
#[ignore = "slow"]
fn heal_frees_one_node_and_leaves_the_others() {
    let Some(project) = Project::with(&[Feature::Scheduler]) else { return };
    for fault in ["kill all", "pause n1 n2 n3", "terminate all", "restart-all for 9s"] {
        let lines = format!(
            "{fault}/wait 1s/heal n2/expect no writes for 2s/heal n3/expect writes within 2s"
        );
        project.schedule(&lines, VIRTUAL, 0, &["heal n2 of ", "a majority is back"]);
    }
    for fault in ["partition all | all", "loss all to all 100%"] {
        let lines = format!("{fault}/expect no writes for 2s/heal n2/expect writes within 3s");
        project.schedule(&lines, VIRTUAL, 0, &[]);
        let line = format!("checker run --schedule store/latest/schedule.txt {VIRTUAL}");
        project.shell(&line, 0, &["heal n2 of"]);
    }
    let lines = "kill leader/heal n1/expect writes within 2s";
    project.schedule(lines, &format!("{VIRTUAL} --nodes 1"), 0, &[]);
    project.schedule("kill leader/heal n1 n2", VIRTUAL, 3, &["line 2 had no effect"]);
}

#[test]
#[ignore = "slow"]
fn finding_of_random_faults_returns_from_its_schedule() {
    let Some(project) = Project::with(&[Feature::Scheduler]) else { return };
    let options = format!("{VIRTUAL} --node-bin {}", project.forgetful_node().display());
    project.shell(&format!("checker run --nemesis restart-all --time-limit 3 {options}"), 1, &[]);
    project.read("store/latest/report.html").has(&["s  heal restart-all"]);
    project.shell(&format!("checker run --schedule store/latest/schedule.txt {options}"), 1, &[]);
}

#[test]
#[ignore = "slow"]
fn each_shipped_schedule_fails_on_a_fitting_broken_system() {
    let Some(project) = Project::with(&[Feature::Scheduler]) else { return };
    let broken = [
        ("demo", "keeps-leader"),
        ("flapping-node", "none"),
        ("slow-links", "needs-fast-links"),
        ("leader-crashes", "keeps-leader"),
        ("one-against-two", "needs-refusal"),
        ("one-broken-link", "impatient"),
        ("paused-leader-returns", "needs-refusal"),
        ("rolling-restart", "keeps-leader"),
        // It never syncs.
        ("stalled-disk", "none"),
        ("two-against-two", "half-suffices"),
    ];
    assert_eq!(fs::read_dir("../scripts/schedules").unwrap().count(), broken.len());
    for (name, switch) in broken {
        let system = format!("$SCRIPTS/calibration/quorum.toml --set switches={switch}");
        let line = format!(
            "checker run {system} --schedule $SCRIPTS/schedules/{name}.txt --deterministic --rate 10 --keys 2"
        );
        project.shell(&line, 1, &[" failed: expect "]);
    }
}

#[test]
#[ignore = "slow"]
fn links_have_the_written_delay_loss_and_direction() {
    let Some(project) = Project::with(&[Feature::Scheduler]) else { return };
    let store = shared::example("raft-store");
    project.write("probe.py", include_str!("link_probe.py"));
    let arguments = "{{number}} {{ips | each('$')}}";
    let run =
        format!("python3 {{{{here}}}}/probe.py {arguments} & exec {} {arguments}", store.display());
    project.write("probe.toml", format!("run = {run:?}\nclient = 'redis'\nsurvives = 'nothing'"));

    for time in ["", "--deterministic"] {
        let lines =
            "wait 1s/delay n1 to n2 400ms/loss n2 to n3 30%/partition n3 to n1/wait 5s/heal";
        project.schedule(lines, &format!("probe.toml --rate 20 --keys 1 {time}"), 0, &[]);
        for link @ (from, to) in [(1, 2), (2, 1), (2, 3), (3, 2), (3, 1), (1, 3)] {
            let grep =
                format!("grep -ho 'probe {from}.*' store/latest/nodes/{to}/*log | sort -n -k3");
            let log = project.shell(&grep, 0, &[]);
            let cell = |line: &str, at| line.split(' ').nth(at).unwrap().parse::<u64>().unwrap();
            let column = |at| Vec::from_iter(log.lines().map(|line| cell(line, at)));
            let numbers = column(2);
            let lost = Vec::from_iter(numbers.windows(2).flat_map(|pair| pair[0] + 1..pair[1]));
            let lost_percent =
                lost.last().map_or(0, |last| 100 * lost.len() as u64 / (last - lost[0] + 1));
            let mut delays_ms = column(3);
            delays_ms.sort();
            let delay_ms = delays_ms[delays_ms.len() * 3 / 4];
            println!("{time} n{from} to n{to}: {delay_ms} ms, {lost_percent} % lost");

            let expected_percent = match link {
                (2, 3) => 22..39,
                (3, 1) => 100..101,
                _ => 0..1,
            };
            assert!(expected_percent.contains(&lost_percent));
            assert_eq!(delay_ms >= 400, link == (1, 2));
            assert!(time.is_empty() || delay_ms % 400 <= 2);
        }
    }
}

#[test]
#[ignore = "slow"]
fn scripts_that_start_at_once_have_their_own_tables_of_80_columns() {
    let project = Project::new();
    let run = |name| {
        format!("echo 'pause n3 for 100ms' | CHECKER_COLUMNS=80 scripts/chaos.sh - >{name} 2>&1")
    };
    let line =
        format!("mkdir scripts; cp $SCRIPTS/chaos.sh scripts; {} & {}; wait", run("a"), run("b"));
    project.shell(&line, 0, &[]);
    for text in ["a", "b"].map(|name| project.read(name)) {
        text.has(&["\n1 run, "]);
        let fits = |line: &str| line.chars().count() <= 80 || line.contains("store/");
        assert!(text.lines().all(fits), "{text}");
    }
}
