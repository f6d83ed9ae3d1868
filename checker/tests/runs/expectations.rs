//! Written schedules with strengths, directions and expectations, and the schedule that each run writes.

use std::fs;

use super::shell::Shell;
use super::{forgetful_node, read_json, shared};

const VIRTUAL: &str = "--deterministic --rate 50 --keys 2";

#[test]
#[ignore = "slow"]
fn each_expectation_holds_fails_or_stays_untested() {
    let Some(shell) = Shell::in_virtual_time() else { return };
    // `run/progress` has the variants of each line, as tables of events.
    for (lines, code, words) in [
        (
            "wait 9 writes/kill leader/expect writes within 1s/expect new leader within 1s/expect reads within 1s/\
             expect writes every 1s for 2s/kill follower/expect no writes for 2s/expect no reads for 1s",
            0,
            "6 of 6 held",
        ),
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
        shell.run(lines, VIRTUAL, code, &[words]);
    }
}

#[test]
#[ignore = "slow"]
fn clients_are_a_side_of_a_link_also_in_the_printed_schedule() {
    let Some(shell) = Shell::in_virtual_time() else { return };
    let lines = "partition clients | leader/expect no reads for 1s/heal/\
                 loss n1 n2 n3 to clients 100%/expect no writes for 1s";
    shell.run(lines, VIRTUAL, 0, &["2 of 2 held"]);
    let printed = shell.read("store/latest/schedule.txt");
    assert!(
        printed.contains("partition clients | n")
            && printed.contains("loss n1 n2 n3 to clients 100%"),
        "{printed}"
    );
    assert_eq!(read_json(&shell.path().join("store/latest/test.json"))["format"], 9);

    let hidden = "partition clients | leader/wait 1s/kill leader/wait 1s/heal/wait 1s";
    shell.run(hidden, VIRTUAL, 0, &["kill leader: n1"]);
    let unknown = "partition clients | leader/wait 1s/expect same leader for 1s";
    shell.run(unknown, VIRTUAL, 3, &["line 3 untested", "as a client does"]);
}

#[test]
#[ignore = "slow"]
fn turns_of_many_keys_neither_fail_a_line_nor_use_up_a_fault() {
    let Some(shell) = Shell::in_virtual_time() else { return };
    let options = "--deterministic --rate 100 --keys 60";
    let overlap = "kill follower for 1500ms/expect writes within 1s/kill leader/expect no writes for 1s/heal/wait 6s";
    shell.run(overlap, options, 0, &["2 of 2 held"]);
    shell.run(
        "disk-slow all 200ms/expect writes within 2s/heal/wait 6s",
        options,
        0,
        &["1 of 1 held"],
    );
}

#[test]
#[ignore = "slow"]
fn only_client_sends_the_probes_and_none_overlaps_another_operation() {
    let Some(shell) = Shell::in_virtual_time() else { return };
    let options = "--deterministic --rate 10 --keys 4 --concurrency 1";
    shell.run("kill leader/expect writes within 2s", options, 0, &["1 of 1 held"]);
    assert!(shell.read("store/latest/history.jsonl").contains("\"process\":920000"));
    assert_eq!(read_json(&shell.path().join("store/latest/results.json"))["overlapping"], 0);

    // The client may wait in a read, and then shows nothing about writes.
    shell.run("pause all for 3s/expect writes every 1s for 4s", options, 3, &["line 2 untested"]);
}

#[test]
#[ignore = "slow"]
fn failed_expectation_is_in_every_result_and_shrinks_to_its_faults() {
    let Some(shell) = Shell::in_virtual_time() else { return };
    let lines = "loss n3 for 1s/wait 2s/kill n2/expect no writes for 1s";
    let sentence = "line 4 failed: expect no writes for 1s; ";
    shell.run(
        lines,
        &format!("{VIRTUAL} --junit junit.xml"),
        1,
        &["FAILED", "invalid · ", sentence],
    );
    assert!(shell.read("junit.xml").contains(sentence));
    let page = shell.read("store/latest/report.html");
    assert!(page.contains(sentence) && page.contains("s  heal kill n2"));
    let results = read_json(&shell.path().join("store/latest/results.json"));
    assert_eq!(results["expectations"][0]["outcome"], "failed");

    shell.expect(
        "checker run --replay store/latest --shrink",
        1,
        &["1 of 2 faults needed", "kill n2"],
    );
    shell.expect(
        &format!("checker run --schedule store/latest/schedule.txt {VIRTUAL}"),
        1,
        &["FAILED"],
    );
}

#[test]
#[ignore = "slow"]
fn heal_frees_one_node_and_leaves_the_others() {
    let Some(shell) = Shell::in_virtual_time() else { return };
    for fault in ["kill all", "pause n1 n2 n3", "terminate all", "restart-all for 9s"] {
        let lines = format!(
            "{fault}/wait 1s/heal n2/expect no writes for 2s/heal n3/expect writes within 2s"
        );
        shell.run(&lines, VIRTUAL, 0, &["heal n2 of ", "a majority is back"]);
    }
    for fault in ["partition all | all", "loss all to all 100%"] {
        shell.run(
            &format!("{fault}/expect no writes for 2s/heal n2/expect writes within 3s"),
            VIRTUAL,
            0,
            &[],
        );
        shell.expect(
            &format!("checker run --schedule store/latest/schedule.txt {VIRTUAL}"),
            0,
            &["heal n2 of"],
        );
    }
    shell.run(
        "kill leader/heal n1/expect writes within 2s",
        &format!("{VIRTUAL} --nodes 1"),
        0,
        &[],
    );
    shell.run("kill leader/heal n1 n2", VIRTUAL, 3, &["line 2 had no effect"]);
}

#[test]
#[ignore = "slow"]
fn finding_of_random_faults_returns_from_its_schedule() {
    let Some(shell) = Shell::in_virtual_time() else { return };
    let options = format!("{VIRTUAL} --node-bin {}", forgetful_node(shell.path()).display());
    shell.expect(&format!("checker run --nemesis restart-all --time-limit 3 {options}"), 1, &[]);
    assert!(shell.read("store/latest/report.html").contains("s  heal restart-all"));
    shell.expect(&format!("checker run --schedule store/latest/schedule.txt {options}"), 1, &[]);
}

#[test]
#[ignore = "slow"]
fn only_the_schedule_of_a_run_without_faults_asks_for_one() {
    let Some(shell) = Shell::in_virtual_time() else { return };
    for (nemesis, has_remedy) in [("none", true), ("pause", false)] {
        shell.expect(&format!("checker run --nemesis {nemesis} --time-limit 2 {VIRTUAL}"), 0, &[]);
        let schedule = shell.read("store/latest/schedule.txt");
        assert_eq!(schedule.contains("use --nemesis none"), has_remedy, "{schedule}");
    }
}

#[test]
#[ignore = "slow"]
fn wait_after_the_last_heal_leaves_the_announced_time_round() {
    let Some(shell) = Shell::in_virtual_time() else { return };
    shell.run("pause n3/wait 1s/heal/expect writes within 5s", VIRTUAL, 0, &["· 3 s or more"]);
}

#[test]
#[ignore = "slow"]
fn schedule_of_all_kinds_runs_and_prints_itself() {
    let Some(shell) = Shell::in_virtual_time() else { return };
    let options = "--deterministic --rate 10 --keys 2 --seed 1";
    shell.expect(&format!("checker run --nemesis all --time-limit 5 {options}"), 0, &[]);
    let faults = "grep -v -e '^#' -e ^wait -e ^heal store/latest/schedule.txt | sed 's/ *#.*//'";
    let drawn = shell.expect(faults, 0, &["partition n"]);
    shell.expect(&format!("checker run --schedule store/latest/schedule.txt {options}"), 0, &[]);
    assert_eq!(shell.expect(faults, 0, &[]).lines().count(), drawn.lines().count());
}

#[test]
#[ignore = "slow"]
fn each_shipped_schedule_fails_on_a_fitting_broken_system() {
    let Some(shell) = Shell::in_virtual_time() else { return };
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
        shell.expect(&line, 1, &[" failed: expect "]);
    }
}

#[test]
#[ignore = "slow"]
fn links_have_the_written_delay_loss_and_direction() {
    let Some(shell) = Shell::in_virtual_time() else { return };
    let store = shared::example("raft-store");
    fs::write(shell.path().join("probe.py"), include_str!("link_probe.py")).unwrap();
    let arguments = "{{number}} {{ips | each('$')}}";
    let run =
        format!("python3 {{{{here}}}}/probe.py {arguments} & exec {} {arguments}", store.display());
    fs::write(
        shell.path().join("probe.toml"),
        format!("run = {run:?}\nclient = 'redis'\nsurvives = 'nothing'"),
    )
    .unwrap();

    for time in ["", "--deterministic"] {
        let lines =
            "wait 1s/delay n1 to n2 400ms/loss n2 to n3 30%/partition n3 to n1/wait 5s/heal";
        shell.run(lines, &format!("probe.toml --rate 20 --keys 1 {time}"), 0, &[]);
        for link @ (from, to) in [(1, 2), (2, 1), (2, 3), (3, 2), (3, 1), (1, 3)] {
            let log = shell.expect(
                &format!("grep -ho 'probe {from}.*' store/latest/nodes/{to}/*log | sort -n -k3"),
                0,
                &[],
            );
            let column = |at| {
                Vec::from_iter(
                    log.lines()
                        .map(|line| line.split(' ').nth(at).unwrap().parse::<u64>().unwrap()),
                )
            };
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
    let shell = Shell::new();
    let run = |name| {
        format!("echo 'pause n3 for 100ms' | CHECKER_COLUMNS=80 scripts/chaos.sh - >{name} 2>&1")
    };
    shell.expect(
        &format!("mkdir scripts; cp $SCRIPTS/chaos.sh scripts; {} & {}; wait", run("a"), run("b")),
        0,
        &[],
    );
    for text in ["a", "b"].map(|name| shell.read(name)) {
        assert!(text.contains("\n1 run, "), "{text}");
        assert!(
            text.lines().all(|line| line.chars().count() <= 80 || line.contains("store/")),
            "{text}"
        );
    }
}
