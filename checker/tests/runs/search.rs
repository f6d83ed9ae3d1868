//! `checker search`: its findings, its counts, and what it says when it must leave something out.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Instant;

use crate::fixtures::{APPLICATION, RAFT, change_raft, finish_shrinking, with_examples};
use crate::shared::machine::FOR_SEARCH;
use crate::shared::{Project, Run, Text, cases};

cases! {
    "search.txt" in with_examples();
    slow search_without_a_finding_keeps_no_run_and_says_what_it_covered,
    slow correct_systems_are_not_accused,
    slow fault_without_an_effect_leaves_the_whole_search_vacuous,
    slow system_that_does_not_start_leaves_the_search_vacuous,
    slow search_in_which_no_fault_has_an_effect_is_vacuous_even_if_none_was_named,
    slow nodes_for_maelstrom_need_no_leader_and_get_clock_faults,
    slow leader_test_that_never_succeeds_is_named,
    slow try_shows_the_digest_or_its_failure,
    slow finding_names_the_settings_that_its_seed_has_drawn,
    slow slow_disk_stalls_for_longer_than_a_failover,
    slow search_that_spares_a_role_is_vacuous,
    slow coverage_counts_deletes,
    slow search_says_once_that_no_node_has_compacted,
    slow client_that_never_replies_ends_a_run_and_a_search_with_that_cause,
    slow slow_start_of_a_client_fails_no_expectation,
}

#[test]
#[ignore = "slow"]
fn finding_is_shrunk_and_repeats_alone() {
    let Some(project) = with_examples() else { return };
    let options = "--set bug=early-read --nodes 3 --nemesis restart-all --concurrency 6 --seed 1 \
                   --seeds 40 --jobs 1 --time-limit 2 --stop-at-first --junit junit.xml";
    let started = Instant::now();
    let mut search = project.checker(&format!("search {RAFT} {options} --store"));
    let said = search.arg(project.path("store")).expect(1, &["invalid in 1 seed, first in "]);
    let runs = project.runs();
    assert_eq!(runs.len(), 2, "the seed and its smallest form");
    let smallest = project.latest();
    project.read("junit.xml").has(&[r#"failures="1""#, smallest.to_str().expect("a plain path")]);

    finish_shrinking(&project, said, started).has(&[" needed · "]).lacks(&["out of time"]);
    assert_eq!(project.plan()["is_shrinking"], true);
    let seed = runs.iter().find(|run| **run != smallest).expect("there are two");
    let operations = |run: &Path| project.json(run.join("results.json"))["operations"].as_u64();
    assert!(operations(&project.latest()) < operations(seed));
    project.expect("run --replay store/latest", 1, &["repeated exactly"]);
}

/// A bug of each technique: events, late copies, stalled syncs, and packets that are held over TCP.
#[test]
#[ignore = "slow"]
fn classic_bugs_are_found_without_an_option() {
    // The styles rotate every 28 seeds, so each of these shards has one style.
    let relays = "3/28";
    let relays_with_restarts = "5/28";
    let storms_on_five_nodes = "12/28";
    let event_storms = "14/28";
    for (bug, transport, likely_shard) in [
        ("longest-log", "udp", relays),
        ("vote-counted-twice", "udp", storms_on_five_nodes),
        ("ack-before-sync", "udp", relays_with_restarts),
        ("old-vote", "tcp", event_storms),
    ] {
        let Some(project) = with_examples() else { return };
        let search = |shard: &str| {
            let options = format!(
                "--set bug={bug} --set transport={transport} --seed 1 --seeds 400 --shard {shard} \
                 --jobs 1 --stop-at-first --no-shrink"
            );
            project.checker(&format!("search {RAFT} {options}")).finish()
        };

        // A seed has the same run in a shard as in the whole search, so the shard only saves time.
        let mut output = search(likely_shard);
        if matches!(output.code, Some(0 | 3)) {
            output = search("1/1");
        }
        assert!(matches!(output.code, Some(1 | 4)), "{bug}: {output}");
    }
}

#[test]
#[ignore = "slow"]
fn search_goes_on_without_five_nodes_or_repetition() {
    let Some(project) = with_examples() else { return };
    // Each start writes more than the last one did, and a fourth node fails.
    let start =
        "test {{number}} -le 3 || exit; echo >>{{here}}/starts; wc {{here}}/starts >id; exec ";
    change_raft(&project, |text| text.replace("exec ", start));
    let line = "search changed.toml --seed 1 --seeds 7 --time-limit 2 --nemesis partition";
    let said = project.expect(line, 0, &[]);
    said.has_once(&["leaving out five nodes", "does not repeat", "valid · 7 seeds"]);
}

#[test]
#[ignore = "slow"]
fn failover_is_measured_again_only_for_another_build() {
    let Some(project) = with_examples() else { return };
    change_raft(&project, |text| text.replace("exec ", ". {{here}}/prepare.sh; exec "));
    let is_reused = |script| {
        project.write("prepare.sh", script);
        let line = "search changed.toml --seed 1 --seeds 2 --time-limit 2 --nemesis partition";
        let said = project.expect(line, 0, &[]);
        said.has_once(&["faults are scaled to a failover of "]).contains("as in an earlier search")
    };
    assert_eq!(["true", "true", "true; true"].map(is_reused), [false, true, false]);
}

#[test]
#[ignore = "slow"]
fn search_goes_on_without_a_failover_and_names_the_cause_once() {
    let Some(project) = with_examples() else { return };
    let options = "--seed 1 --seeds 2 --time-limit 2 --nodes 2 --nemesis partition --store";
    let store = project.path("store");
    let said = project.checker(&format!("search {RAFT} {options}")).arg(&store).expect(0, &[]);
    said.has_once(&["no write succeeded for 12 s while one node was out"]);
    let kept = project.runs();
    assert!(kept.len() == 1 && said.contains(&format!("; see {}", kept[0].display())), "{said}");
}

#[test]
#[ignore = "slow"]
fn digest_that_fails_at_one_node_still_compares_the_others() {
    let Some(project) = with_examples() else { return };
    change_raft(&project, |text| text + "digest = 'test {{node}} != n1 && echo 17 {{node}}'");
    let line = "run changed.toml --deterministic --seed 1 --time-limit 1 --rate 30 --nemesis none";
    project.expect(line, 1, &["nodes 2 and 3 are at 17"]).lacks(&["ignored:"]);
}

#[test]
#[ignore = "slow"]
fn every_node_reads_the_keys_and_gives_its_digest_after_a_storm() {
    let Some(project) = with_examples() else { return };
    let options = "--seed 1 --seeds 1 --nemesis partition,pause --workload register --no-shrink";
    change_raft(&project, |text| text + "digest = 'echo 17 same; echo a warning of {{node}} >&2'");
    project.expect(&format!("search changed.toml {options} --store equal"), 0, &[]);

    change_raft(&project, |text| text + "digest = 'echo 17 {{node}}'");
    let difference = "nodes 1 and 2 are at 17 and differ: digests n1 and n2";
    project.expect(&format!("search changed.toml {options}"), 1, &[difference]);

    let is_seed = |run: &PathBuf| project.json(run.join("test.json"))["seed"] == 1;
    let seed = project.runs().into_iter().find(is_seed).expect("it is a finding");
    let planned =
        project.json(seed.join("test.json"))["schedule"]["steps"].as_array().map(Vec::len);
    let started = project.json(seed.join("results.json"))["faults"].as_array().map(Vec::len);
    assert!(started < planned, "the difference has ended the seed after its first storm");

    let history = project.read(seed.join("history.jsonl"));
    let first_write_once_key = r#""f":"read","value":["k90001"#;
    for node in 1..=3 {
        let start = format!(r#""process":94000000{},"type":"ok",{first_write_once_key}"#, node - 1);
        assert!(history.contains(&start), "n{node} has read no key that is written once");
    }
}

#[test]
#[ignore = "slow"]
fn first_seeds_reach_a_checkpoint_and_lose_the_growth_of_a_file() {
    let Some(project) = Project::with_python(FOR_SEARCH) else { return };
    project.write("threshold_store.py", include_str!("descriptions/threshold_store.py"));
    for (mistake, value_size, options, expected) in [
        ("checkpoint", 1_000_000, "--nemesis kill", 1),
        ("header-before-growth", 0, "--nemesis power-loss --rate 20", 4),
        ("none", 0, "--nemesis power-loss --rate 20", 0),
    ] {
        project.describe(&[
            &format!("store = ['PYTHON', '-S', 'threshold_store.py', '{mistake}']"),
            &format!("operations = ['read', 'write']\nvalue_size = {value_size}"),
        ]);
        let search = "search db.toml --seed 1 --seeds 4 --jobs 1 --stop-at-first --no-shrink";
        project.expect(&format!("{search} {options}"), expected, &[]);
    }
}

#[test]
#[ignore = "slow"]
fn later_audits_do_not_use_client_programs_that_have_ended() {
    let Some(project) = Project::with_python(FOR_SEARCH) else { return };
    project.write("application.py", include_str!("../../../scripts/calibration/application.py"));
    let text = fs::read_to_string(APPLICATION).expect("it is in the repository");
    project.write("db.toml", text.replace("client = [", "client = ['env', "));

    let options = "--seed 1 --seeds 1 --rate 4 --nemesis pause:app,delay,disk-slow:db --set switches=needs-speed --no-shrink";
    project.expect(&format!("search db.toml {options}"), 4, &[]).lacks(&["client mistake"]);
}
