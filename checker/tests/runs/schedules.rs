//! Written schedules: their steps, their narration, the messages in words, and `chaos.sh`.

use super::shell::Shell;
use super::{forgetful_node, read_json};

impl Shell {
    /// `lines`: separated by `/`.
    pub fn run(&self, lines: &str, options: &str, code: i32, parts: &[&str]) -> String {
        self.expect(
            &format!("echo '{lines}' | tr / '\\n' | checker run --schedule - {options}"),
            code,
            parts,
        )
    }

    /// The faults of the latest run, with their starts and their ends in milliseconds.
    fn faults(&self) -> Vec<(String, u64, u64)> {
        let results = read_json(&self.path().join("store/latest/results.json"));
        let faults = results["faults"].as_array().expect("a list").iter().map(|fault| {
            let ms = |key: &str| fault[key].as_u64().expect("a time") / 1_000_000;
            (fault["what"].as_str().expect("a text").to_string(), ms("begun_ns"), ms("healed_ns"))
        });
        faults.collect()
    }
}

#[test]
fn run_has_exactly_the_written_faults_and_narrates_them() {
    let shell = Shell::new();
    let narration = [
        "kill n1\n",
        "partition n2: n2 cut off from n1 n3; no majority",
        "a majority is back",
        "writes return",
        "valid · ",
    ];
    shell.run("KILL n1/partition n2/wait 2 s/heal", "", 0, &narration);
    assert_eq!(shell.faults().len(), 2);
}

#[test]
fn mistake_is_refused_in_one_line_before_any_node_starts() {
    let shell = Shell::new();
    for (lines, options, words) in [
        ("wait 1/kill n4", "", "line 2: kill n4: there is no node n4; name one of n1, n2, n3"),
        ("nodes 5/kill n5", "--nodes 4", "line 2: kill n5: there is no node n5"),
        ("partition n1 n2 n3", "", "line 1: partition n1 n2 n3: needs at least 4 nodes"),
        ("kill follower", "--nodes 1", "needs at least 2 nodes"),
        ("kill n1//reset n2", "", "line 3: reset: Quorate has no TCP connections; remove"),
        ("member n1/member n2", "", "line 2: member n2: it cannot overlap"),
        ("disk-corrupt n1/heal/disk-corrupt n2", "", "line 3: disk-corrupt n2: a run damages"),
        ("bandwidth n1/bandwidth n2", "", "line 2: bandwidth n2: it cannot overlap"),
        (
            "kill leader",
            "maelstrom --set program=/bin/cat",
            "line 1: kill leader: the checker cannot find",
        ),
        (
            "kill n1/expect same leader for 1s",
            "maelstrom --set program=/bin/cat",
            "line 2: the checker cannot find",
        ),
        ("kill all/heal n4", "", "line 2: there is no such node"),
        ("delay n1 400", "", "line 1: wrong strength of delay"),
        ("kill \u{1b}[2J", "", r"\u{1b}[2j"),
        ("kill n1", "--time-limit 5", "end the schedule with a `wait`"),
    ] {
        assert_eq!(shell.run(lines, options, 254, &[words]).lines().count(), 1, "{lines}");
    }
    shell.expect("checker run --schedule /dev/zero", 254, &["more than 1 MiB"]);
    shell.expect("checker run --nemesis pause:n9", 254, &["there is no node n9"]);
    shell.expect("$SCRIPTS/chaos.sh missing.txt", 254, &["no such file"]);
    assert!(!shell.path().join("store").exists());
}

#[test]
fn impossible_fault_in_a_later_schedule_is_refused_before_any_run() {
    let shell = Shell::new();
    let line = "echo 'reset n1' >b.txt; echo 'kill n1' | checker run --schedule - --schedule b.txt";
    assert_eq!(shell.expect(line, 254, &["--schedule b.txt, line 1: reset"]).lines().count(), 1);
    assert!(!shell.path().join("store").exists());
}

#[test]
#[ignore = "slow"]
fn chaos_script_keeps_an_earlier_failure_in_its_junit_file() {
    let Some(shell) = Shell::in_virtual_time() else { return };
    let line = "printf 'kill n1 n2\\nexpect writes within 2s' >a.txt; echo 'pause n3 for 1s' >b.txt; \
                $SCRIPTS/chaos.sh a.txt b.txt --deterministic --rate 20 --keys 1 --seed 7 \
                --store $'s\\342\\200\\256' --junit junit.xml";
    let printed = shell.expect(line, 1, &["seed 7\n", "seed 8\n", "2 runs"]);
    let xml = shell.read("junit.xml");
    assert!(xml.contains(r#"tests="2" failures="1""#) && xml.contains("a.txt · seed 7"), "{xml}");
    assert!(!(printed + &xml).contains('\u{202e}'));
}

#[test]
fn short_help_fits_a_screen_and_the_long_one_has_all() {
    let shell = Shell::new();
    assert!(shell.expect("checker run -h", 0, &["--schedule"]).lines().count() <= 35);
    shell.expect("checker run --help", 0, &["zookeeper", "disk-corrupt", "--trace-calls"]);
}

#[test]
#[ignore = "slow"]
fn examples_are_valid_in_real_time() {
    // A machine that stalls a node for an election timeout changes the leader.
    Shell::new().expect(
        "$SCRIPTS/chaos.sh $(grep -L 'same leader' $SCRIPTS/schedules/* | grep -v disk) --store store",
        0,
        &["schedule=two-against-two.txt", "6 runs"],
    );
}

#[test]
#[ignore = "slow"]
fn examples_are_valid_in_virtual_time() {
    let Some(shell) = Shell::in_virtual_time() else { return };
    let line = "$SCRIPTS/chaos.sh $SCRIPTS/schedules/* --store store --deterministic --rate 50";
    shell.expect(line, 0, &["10 runs"]);
}

#[test]
#[ignore = "slow"]
fn chaos_script_takes_a_list_of_aims_and_options() {
    let shell = Shell::new();
    let line =
        "$SCRIPTS/chaos.sh pause:n4,kill:follower --nodes=4 --time-limit 2 --seed=7 --store store";
    shell.expect(line, 0, &["4 new nodes", "seed 7\n", "1 run"]);
    let faults = shell.faults();
    assert!(faults.iter().any(|(what, ..)| what == "pause n4: n4"), "{faults:?}");
    for (what, ..) in faults.iter().filter(|(what, ..)| what != "pause n4: n4") {
        let nodes = what.strip_prefix("kill follower: ").expect(what);
        assert!(
            nodes.split_once(", ").is_none_or(|(killed, leader)| !leader.starts_with(killed)),
            "{what}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn line_that_waits_for_a_leader_delays_all_that_follows() {
    let Some(shell) = Shell::in_virtual_time() else { return };
    let lines =
        "pause leader/partition leader/wait 1ms/kill leader/wait 1s/heal/kill follower for 1s";
    shell.run(lines, "--deterministic --rate 50", 0, &[]);
    let [pause, partition, kill, last] = &shell.faults()[..] else {
        panic!("{:?}", shell.faults())
    };
    let node = |what: &str| what.split_once(": ").expect("nodes").1[..2].to_string();
    assert!(node(&pause.0) == node(&partition.0) && node(&pause.0) != node(&kill.0));
    assert!(kill.1 > pause.1 + 50, "an election takes time: {pause:?} {kill:?}");
    assert!(
        [pause, partition, kill].iter().all(|fault| (kill.1 + 995..=last.1).contains(&fault.2)),
        "{:?}",
        shell.faults()
    );
}

#[test]
#[ignore = "slow"]
fn long_loss_of_the_majority_is_valid_but_a_step_without_effect_is_not() {
    let Some(shell) = Shell::in_virtual_time() else { return };
    let options = "--deterministic --rate 20 --keys 2";
    shell.run("kill n1 n2/wait 40s", options, 0, &["writes stop", "writes return after 40"]);

    let reasons = [
        "kill leader: no node leads; the step has no effect",
        "vacuous · ",
        "line 3 had no effect",
        "line 4 had no effect",
    ];
    let printed = shell.run("kill all/wait 1s/kill leader/kill n2", options, 3, &reasons);
    let again = printed.lines().find_map(|line| line.strip_prefix("  again: ")).expect("a command");
    shell.expect(again, 3, &reasons);
}

#[test]
#[ignore = "slow"]
fn finding_shrinks_to_the_needed_line_and_its_bundle_has_no_payload() {
    let Some(shell) = Shell::in_virtual_time() else { return };
    let options =
        format!("--deterministic --rate 50 --node-bin {}", forgetful_node(shell.path()).display());
    shell.run("pause n3 for 300ms/wait 500ms/kill all for 100ms", &options, 1, &[]);
    shell.expect(
        "checker run --replay store/latest --shrink",
        1,
        &["1 of 2 faults needed", "kill all"],
    );

    let page = shell.read("store/latest/report.html");
    let (_, values) = page.split_once("Where the values went").expect("a section");
    assert!(
        values.split_once("</section>").expect("its end").0.contains(": accept b"),
        "{values:.3000}"
    );

    shell.expect("checker bundle store/latest --no-shrink --to bundle", 0, &[]);
    shell.expect("grep -r -l -e ': accept b' -e ': request [0-9]' bundle", 1, &[]);
}

#[test]
#[ignore = "slow"]
fn election_can_be_read_and_decoding_changes_no_history() {
    let Some(shell) = Shell::in_virtual_time() else { return };
    let lines = "kill leader for 1s";
    let options = "--deterministic --rate 50 --value-size 1..8k";
    shell.run(
        lines,
        options,
        0,
        &["kill leader", "writes stop", " leads, with ballot b", "heal kill"],
    );
    let shown = "grep '^[*]' store/latest/timeline.txt";
    let shown = shell.expect(
        shown,
        0,
        &["kill leader", ": prepare b", ": promise b", ": accept-sync b", "accepted b"],
    );
    assert!(!shown.contains(": heartbeat") && !shown.contains("damaged"), "{shown}");
    let all = shell.read("store/latest/timeline.txt");
    assert!(
        all.contains(": heartbeat")
            && all.contains(" bytes)]; stream bytes")
            && all.contains(": get k")
    );
    assert!(shell.read("store/latest/capture.pcapng").contains("promise b"));

    // A campaign has no capture.
    let history = shell.read("store/latest/history.jsonl");
    shell.run(lines, &format!("{options} --seeds 1 --store other"), 0, &[]);
    shell.expect("ls other/*/*/capture.pcapng", 2, &[]);
    assert!(shell.expect("cat other/schedule/*/history.jsonl", 0, &[]) == history);

    shell.run("corrupt all for 1s", "--deterministic --rate 50", 0, &[]);
    shell.expect("grep '^[*]' store/latest/timeline.txt", 0, &["[damaged"]);
}

#[test]
#[ignore = "slow"]
fn overlapping_and_slow_steps_keep_their_meaning() {
    let Some(shell) = Shell::in_virtual_time() else { return };
    let options = "--deterministic --rate 50 --keys 2";
    shell.run(
        "kill n1 n2 for 1s/wait 500ms/pause leader for 100ms",
        options,
        0,
        &["heal kill", "pause leader: n"],
    );
    shell.run("member n1/heal/member n2/heal", options, 0, &["heal member n1", "s  member n2"]);
    shell.run(
        "pause n1 n2/kill n1 for 100ms/wait 2s",
        options,
        0,
        &["heal pause", "writes return"],
    );
    shell.run("partition n1/partition n1 | n2/wait 500ms", options, 3, &["line 2 had no effect"]);

    shell.run("power-loss n1/power-loss n2/power-loss n3/wait 100ms", options, 0, &[]);
    let faults = shell.faults();
    assert!(faults[2].1 - faults[0].1 < 300, "{faults:?}");
}
