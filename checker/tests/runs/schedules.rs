//! Written schedules: their steps, their narration, the messages in words, and `chaos.sh`.

use crate::shared::machine::Feature;
use crate::shared::{Project, Text, cases};

/// The faults of the latest run, with their starts and their ends in milliseconds.
fn faults_of(project: &Project) -> Vec<(String, u64, u64)> {
    let faults = project.faults().into_iter().map(|fault| {
        let ms = |key: &str| fault[key].as_u64().expect("a time") / 1_000_000;
        (fault["what"].as_str().expect("a text").to_string(), ms("begun_ns"), ms("healed_ns"))
    });
    faults.collect()
}

cases! {
    "schedules.txt" in Project::with(&[Feature::Scheduler]);
    slow chaos_script_keeps_an_earlier_failure_in_its_junit_file,
    slow examples_are_valid_in_virtual_time,
    slow election_can_be_read_and_decoding_changes_no_history,
}

#[test]
fn run_has_exactly_the_written_faults_and_narrates_them() {
    let project = Project::new();
    let narration = [
        "kill n1\n",
        "partition n2: n2 cut off from n1 n3; no majority",
        "a majority is back",
        "writes return",
        "valid · ",
    ];
    project.schedule("KILL n1/partition n2/wait 2 s/heal", "", 0, &narration);
    assert_eq!(faults_of(&project).len(), 2);
}

#[test]
fn mistake_is_refused_in_one_line_before_any_node_starts() {
    let project = Project::new();
    let leaderless = "maelstrom --set program=/bin/cat";
    for (lines, options, words) in [
        ("wait 1/kill n4", "", "line 2: kill n4: there is no node n4; name one of n1, n2, n3"),
        ("nodes 5/kill n5", "--nodes 4", "line 2: kill n5: there is no node n5"),
        ("partition n1 n2 n3", "", "line 1: partition n1 n2 n3: needs at least 4 nodes"),
        ("kill follower", "--nodes 1", "needs at least 2 nodes"),
        ("kill n1//reset n2", "", "line 3: reset: Quorate has no TCP connections; remove"),
        ("member n1/member n2", "", "line 2: member n2: it cannot overlap"),
        ("disk-corrupt n1/heal/disk-corrupt n2", "", "line 3: disk-corrupt n2: a run damages"),
        ("bandwidth n1/bandwidth n2", "", "line 2: bandwidth n2: it cannot overlap"),
        ("kill leader", leaderless, "line 1: kill leader: the checker cannot find"),
        ("kill n1/expect same leader for 1s", leaderless, "line 2: the checker cannot find"),
        ("kill all/heal n4", "", "line 2: there is no such node"),
        ("partition n1 for 15s/heal", "", "line 2: this heals `partition n1` of line 1 before"),
        ("expect new leader within 2s/kill n1", "", "line 1: each new leader needs a fault"),
        ("delay n1 400", "", "line 1: wrong strength of delay"),
        ("kill \u{1b}[2J", "", r"\u{1b}[2j"),
        ("kill n1", "--time-limit 5", "end the schedule with a `wait`"),
    ] {
        project.schedule(lines, options, 254, &[words]).has_one_line();
    }
    project.shell("checker run --schedule /dev/zero", 254, &["more than 1 MiB"]);
    project.shell("checker run --nemesis pause:n9", 254, &["there is no node n9"]);
    project.shell("$SCRIPTS/chaos.sh missing.txt", 254, &["no such file"]);
    assert!(!project.exists("store"));
}

#[test]
fn impossible_fault_in_a_later_schedule_is_refused_before_any_run() {
    let project = Project::new();
    let line = "echo 'reset n1' >b.txt; echo 'kill n1' | checker run --schedule - --schedule b.txt";
    project.shell(line, 254, &["--schedule b.txt, line 1: reset"]).has_one_line();
    assert!(!project.exists("store"));
}

#[test]
fn short_help_fits_a_screen_and_the_long_one_has_all() {
    let project = Project::new();
    assert!(project.shell("checker run -h", 0, &["--schedule"]).lines().count() <= 35);
    project.shell("checker run --help", 0, &["zookeeper", "disk-corrupt", "--trace-calls"]);
}

#[test]
#[ignore = "slow"]
fn examples_are_valid_in_real_time() {
    // A machine that stalls a node for an election timeout changes the leader.
    let line = "$SCRIPTS/chaos.sh $(grep -L 'same leader' $SCRIPTS/schedules/* | grep -v disk) --store store";
    Project::new().shell(line, 0, &["schedule=two-against-two.txt", "6 runs"]);
}

#[test]
#[ignore = "slow"]
fn chaos_script_takes_a_list_of_aims_and_options() {
    let project = Project::new();
    let line =
        "$SCRIPTS/chaos.sh pause:n4,kill:follower --nodes=4 --time-limit 2 --seed=7 --store store";
    project.shell(line, 0, &["4 new nodes", "seed 7\n", "1 run"]);
    let faults = faults_of(&project);
    assert!(faults.iter().any(|(what, ..)| what == "pause n4: n4"), "{faults:?}");
    for (what, ..) in faults.iter().filter(|(what, ..)| what != "pause n4: n4") {
        let nodes = what.strip_prefix("kill follower: ").expect(what);
        let is_follower =
            nodes.split_once(", ").is_none_or(|(killed, leader)| !leader.starts_with(killed));
        assert!(is_follower, "{what}");
    }
}

#[test]
#[ignore = "slow"]
fn line_that_waits_for_a_leader_delays_all_that_follows() {
    let Some(project) = Project::with(&[Feature::Scheduler]) else { return };
    let lines =
        "pause leader/partition leader/wait 1ms/kill leader/wait 1s/heal/kill follower for 1s";
    project.schedule(lines, "--deterministic --rate 50", 0, &[]);
    let faults = faults_of(&project);
    let [pause, partition, kill, last] = &faults[..] else { panic!("{faults:?}") };
    let node = |what: &str| what.split_once(": ").expect("nodes").1[..2].to_string();
    assert!(node(&pause.0) == node(&partition.0) && node(&pause.0) != node(&kill.0));
    assert!(kill.1 > pause.1 + 50, "an election takes time: {pause:?} {kill:?}");
    let heal_ms = kill.1 + 995..=last.1;
    assert!([pause, partition, kill].iter().all(|fault| heal_ms.contains(&fault.2)), "{faults:?}");
}

#[test]
#[ignore = "slow"]
fn long_loss_of_the_majority_is_valid_but_a_step_without_effect_is_not() {
    let Some(project) = Project::with(&[Feature::Scheduler]) else { return };
    let options = "--deterministic --rate 20 --keys 2";
    project.schedule("kill n1 n2/wait 40s", options, 0, &["writes stop", "writes return after 40"]);

    let reasons = [
        "kill leader: no node leads; the step has no effect",
        "vacuous · ",
        "line 3 had no effect",
        "line 4 had no effect",
    ];
    let printed = project.schedule("kill all/wait 1s/kill leader/kill n2", options, 3, &reasons);
    project.shell(printed.line_after("  again: "), 3, &reasons);
}

#[test]
#[ignore = "slow"]
fn finding_shrinks_to_the_needed_line_and_its_bundle_has_no_payload() {
    let Some(project) = Project::with(&[Feature::Scheduler]) else { return };
    let options =
        format!("--deterministic --rate 50 --node-bin {}", project.forgetful_node().display());
    project.schedule("pause n3 for 300ms/wait 500ms/kill all for 100ms", &options, 1, &[]);
    let line = "checker run --replay store/latest --shrink";
    project.shell(line, 1, &["1 of 2 faults needed", "kill all"]);

    let page = project.read("store/latest/report.html");
    let (_, values) = page.split_once("Where the values went").expect("a section");
    values.split_once("</section>").expect("its end").0.has(&[": accept b"]);

    project.shell("checker bundle store/latest --no-shrink --to bundle", 0, &[]);
    project.shell("grep -r -l -e ': accept b' -e ': request [0-9]' bundle", 1, &[]);
}

#[test]
#[ignore = "slow"]
fn overlapping_and_slow_steps_keep_their_meaning() {
    let Some(project) = Project::with(&[Feature::Scheduler]) else { return };
    let late_pause = "kill n1 n2 for 1s/wait 500ms/pause leader for 100ms";
    for (lines, code, parts) in [
        (late_pause, 0, &["heal kill", "pause leader: n"][..]),
        ("member n1/heal/member n2/heal", 0, &["heal member n1", "s  member n2"]),
        ("pause n1 n2/kill n1 for 100ms/wait 2s", 0, &["heal pause", "writes return"]),
        ("partition n1/partition n1 | n2/wait 500ms", 3, &["line 2 had no effect"]),
        ("power-loss n1/power-loss n2/power-loss n3/wait 100ms", 0, &[]),
    ] {
        project.schedule(lines, "--deterministic --rate 50 --keys 2", code, parts);
    }
    let faults = faults_of(&project);
    assert!(faults[2].1 - faults[0].1 < 300, "{faults:?}");
}
