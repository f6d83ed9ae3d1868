//! `checker search`: its findings, its counts, and what it says when it must leave something out.

use std::fs;
use std::path::{Path, PathBuf};

use super::descriptions::Project;
use super::machine::{self, Feature};
use super::{node, read_json, shared, text};

pub const RAFT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../scripts/calibration/raft.toml");

pub const APPLICATION: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../scripts/calibration/application.toml");

/// A directory for results, unless this machine cannot run a search.
pub fn store() -> Option<tempfile::TempDir> {
    let has_all =
        [Feature::Disk, Feature::Seccomp, Feature::Scheduler].into_iter().all(machine::has);
    has_all.then(|| tempfile::tempdir().expect("a directory"))
}

/// Runs the checker with these words and `--store`. Asserts its exit code, and returns its output.
pub fn ran(words: &[&str], options: &str, store: &Path, code: i32) -> String {
    node();
    shared::example("raft-store");
    let mut command = shared::checker();
    command.args(words).args(options.split_whitespace()).arg("--store").arg(store);
    let output = command.output().expect("it runs");
    let said = text(&output);
    assert_eq!(output.status.code(), Some(code), "{said}");
    said
}

/// The directories of all runs in a store.
fn runs(store: &Path) -> Vec<PathBuf> {
    let entries =
        |dir: &Path| fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path());
    let names = entries(store).filter(|path| !path.is_symlink());
    names.flat_map(|name| entries(&name).collect::<Vec<_>>()).collect()
}

/// Writes the description of the Raft with one more change. Returns its path.
pub fn changed_raft(dir: &Path, change: impl Fn(String) -> String) -> String {
    let original = fs::read_to_string(RAFT).expect("it is in the repository");
    let changed = change(original.clone());
    assert_ne!(changed, original);
    let file = dir.join("changed.toml");
    fs::write(&file, changed).expect("ours");
    file.to_str().expect("a plain path").to_string()
}

#[test]
#[ignore = "slow"]
fn finding_is_shrunk_and_repeats_alone() {
    let Some(store) = store() else { return };
    let junit = store.path().join("junit.xml");
    let words = ["search", RAFT, "--junit", junit.to_str().expect("a plain path")];
    let options = "--set bug=early-read --nodes 3 --nemesis restart-all --concurrency 6 \
                   --seed 1 --seeds 40 --jobs 1 --time-limit 2 --stop-at-first";
    let said = ran(&words, options, store.path(), 1);
    assert!(
        (said.contains(" needed · ") || said.contains("out of time"))
            && said.contains("invalid in 1 seed, first in "),
        "{said}"
    );

    let shrunk = fs::canonicalize(store.path().join("latest")).expect("a link");
    // Shrinking has a limit in real time, which a very busy machine may reach before any success.
    let is_smaller = read_json(&shrunk.join("test.json"))["is_shrinking"] == true;
    assert!(is_smaller || said.contains("out of time"), "{said}");
    assert_eq!(runs(store.path()).len(), 2, "the seed and its smallest form");
    let shrunk = shrunk.to_str().expect("a plain path");
    let xml = fs::read_to_string(junit).expect("it was written");
    assert!(xml.contains(r#"failures="1""#) && xml.contains(shrunk), "{xml}");

    let said = ran(&["run", "--replay", shrunk], "", store.path(), 1);
    assert!(said.contains("repeated exactly"), "{said}");
}

#[test]
#[ignore = "slow"]
fn search_without_a_finding_keeps_no_run_and_says_what_it_covered() {
    let Some(store) = store() else { return };
    let options = "--seed 1 --seeds 3 --time-limit 2 --nemesis kill,partition,delay";
    let said = ran(&["search", RAFT], options, store.path(), 0);
    for part in [
        "failover of ",
        "covered: 3 seeds · at least ",
        " restarts",
        "written by clients: ",
        "triggers: ",
        "new behaviour: no trend from fewer than ",
        "styles not reached: ",
        "valid · 3 seeds: 3 valid",
    ] {
        assert!(said.contains(part), "{part}: {said}");
    }
    assert_eq!(runs(store.path()), [""; 0].map(PathBuf::from));
}

/// A bug of each technique: events, late copies, stalled syncs, and packets that are held over TCP.
#[test]
#[ignore = "slow"]
fn classic_bugs_are_found_without_an_option() {
    // The styles rotate every 28 seeds, so each of these shards has one style.
    let relays = "3/28";
    let relays_with_restarts = "5/28";
    let storms_on_five_nodes = "12/28";
    let all_styles = "1/1";
    for (bug, transport, likely_shard) in [
        ("longest-log", "udp", relays),
        ("vote-counted-twice", "udp", storms_on_five_nodes),
        ("ack-before-sync", "udp", relays_with_restarts),
        ("old-vote", "tcp", all_styles),
    ] {
        let Some(store) = store() else { return };
        shared::example("raft-store");
        let search = |shard: &str| {
            let options = format!(
                "--set bug={bug} --set transport={transport} --seed 1 --seeds 400 --shard {shard} \
                 --jobs 1 --stop-at-first --no-shrink"
            );
            let mut command = shared::checker();
            command
                .args(["search", RAFT])
                .args(options.split(' '))
                .arg("--store")
                .arg(store.path());
            command.output().expect("it runs")
        };

        // A seed has the same run in a shard as in the whole search, so the shard only saves time.
        let mut output = search(likely_shard);
        if matches!(output.status.code(), Some(0 | 3)) && likely_shard != all_styles {
            output = search(all_styles);
        }
        assert!(matches!(output.status.code(), Some(1 | 4)), "{bug}: {}", text(&output));
    }
}

#[test]
#[ignore = "slow"]
fn correct_systems_are_not_accused() {
    for (system, options) in
        [(RAFT, "--seeds 20"), (RAFT, "--seeds 10 --set transport=tcp"), ("quorate", "--seeds 6")]
    {
        let Some(store) = store() else { return };
        ran(&["search", system, "--seed", "1"], options, store.path(), 0);
    }
}

#[test]
#[ignore = "slow"]
fn fault_without_an_effect_leaves_the_whole_search_vacuous() {
    let Some(store) = store() else { return };
    let file = changed_raft(store.path(), |text| text + "\n[faults.nothing]\nrun = \"false\"\n");
    let said = ran(
        &["search", &file],
        "--seed 1 --seeds 2 --time-limit 2 --nemesis nothing",
        store.path(),
        3,
    );
    assert!(
        said.contains("not covered: no nothing fault had an effect")
            && said.contains("vacuous · 2 seeds: 2 valid"),
        "{said}"
    );
}

#[test]
#[ignore = "slow"]
fn system_that_does_not_start_leaves_the_search_vacuous() {
    let Some(store) = store() else { return };
    let said = ran(&["search", RAFT], "--set bug=no-such-bug", store.path(), 3);
    assert!(
        said.contains("the system does not start: ") && said.contains("vacuous · 0 seeds"),
        "{said}"
    );
}

#[test]
#[ignore = "slow"]
fn search_goes_on_without_five_nodes_or_repetition() {
    let Some(store) = store() else { return };
    // Each start writes more than the last one did, and a fourth node fails.
    let start =
        "test {{number}} -le 3 || exit; echo >>{{here}}/starts; wc {{here}}/starts >id; exec ";
    let file = changed_raft(store.path(), |text| text.replace("exec ", start));
    let said = ran(
        &["search", &file],
        "--seed 1 --seeds 7 --time-limit 2 --nemesis partition",
        store.path(),
        0,
    );
    for part in ["leaving out five nodes", "does not repeat", "valid · 7 seeds"] {
        assert_eq!(said.matches(part).count(), 1, "{part}: {said}");
    }
}

#[test]
#[ignore = "slow"]
fn search_in_which_no_fault_has_an_effect_is_vacuous_even_if_none_was_named() {
    let Some(store) = store() else { return };
    let unfair = "kill,pause,partition,loss,delay,duplicate,reorder,reset,clock,restart-all,power-loss,\
                  disk-full,disk-slow,disk-error,cpu,memory";
    let change = |text| format!("unfair = '{unfair}'\n{text}\n[faults.nothing]\nrun = 'false'\n");
    let file = changed_raft(store.path(), change);
    let said =
        ran(&["search", &file], "--seed 1 --seeds 2 --time-limit 2 --nodes 3", store.path(), 3);
    assert!(said.contains("not covered: no fault had an effect"), "{said}");
}

#[test]
#[ignore = "slow"]
fn nodes_for_maelstrom_need_no_leader_and_get_clock_faults() {
    let Some(store) = store() else { return };
    let program = format!("program={}", shared::example("maelstrom-node").display());
    let options =
        "--set arguments=echo --workload echo --seed 1 --seeds 2 --time-limit 2 --nemesis clock";
    let said = ran(&["search", "maelstrom", "--set", &program], options, store.path(), 0);
    assert!(
        said.contains("names no leader") && said.contains("valid · 2 seeds: 2 valid"),
        "{said}"
    );
}

#[test]
#[ignore = "slow"]
fn failover_is_measured_again_only_for_another_build() {
    let Some(store) = store() else { return };
    let script = store.path().join("prepare.sh");
    let file =
        changed_raft(store.path(), |text| text.replace("exec ", ". {{here}}/prepare.sh; exec "));
    let is_reused = |text| {
        fs::write(&script, text).expect("ours");
        let options = "--seed 1 --seeds 2 --time-limit 2 --nemesis partition";
        let said = ran(&["search", &file], options, &store.path().join("store"), 0);
        assert_eq!(said.matches("faults are scaled to a failover of ").count(), 1, "{said}");
        said.contains("as in an earlier search")
    };
    assert_eq!(["true", "true", "true; true"].map(is_reused), [false, true, false]);
}

#[test]
#[ignore = "slow"]
fn search_goes_on_without_a_failover_and_names_the_cause_once() {
    let Some(store) = store() else { return };
    let options = "--seed 1 --seeds 2 --time-limit 2 --nodes 2 --nemesis partition";
    let said = ran(&["search", RAFT], options, store.path(), 0);
    let cause = "no write succeeded for 12 s while one node was out";
    assert_eq!(said.matches(cause).count(), 1, "{said}");
    let kept = runs(store.path());
    assert!(kept.len() == 1 && said.contains(&format!("; see {}", kept[0].display())), "{said}");
}

#[test]
#[ignore = "slow"]
fn leader_test_that_never_succeeds_is_named() {
    let Some(store) = store() else { return };
    let file = changed_raft(store.path(), |text| text.replace(":6379/leader", ":6380/leader"));
    let options = "--seed 1 --seeds 1 --time-limit 2 --nemesis partition";
    let said = ran(&["search", &file], options, store.path(), 0);
    assert!(said.contains("no node has claimed to lead; for a description"), "{said}");
}

#[test]
#[ignore = "slow"]
fn digest_that_fails_at_one_node_still_compares_the_others() {
    let Some(store) = store() else { return };
    let digest = "digest = 'test {{node}} != n1 && echo 17 {{node}}'";
    let file = changed_raft(store.path(), |text| format!("{digest}\n{text}"));
    let options = "--deterministic --seed 1 --time-limit 1 --rate 30 --nemesis none";
    let said = ran(&["run", &file], options, store.path(), 1);
    assert!(said.contains("nodes 2 and 3 are at 17") && !said.contains("ignored:"), "{said}");
}

#[test]
#[ignore = "slow"]
fn try_shows_the_digest_or_its_failure() {
    let Some(store) = store() else { return };
    shared::example("raft-store");
    for (command, line) in [
        ("echo 17 9f3a", "n3 has the digest 9f3a at 17"),
        ("exit 7", "n3 will not be compared: `digest` fails on n3"),
    ] {
        let file = changed_raft(store.path(), |text| format!("digest = '{command}'\n{text}"));
        let output = shared::checker().args(["try", &file]).output().expect("it runs");
        assert!(output.status.success() && text(&output).contains(line), "{}", text(&output));
    }
}

#[test]
#[ignore = "slow"]
fn coverage_counts_deletes() {
    let Some(store) = store() else { return };
    shared::example("reference-store");
    let file = RAFT.replace("raft.toml", "preallocated.toml");
    let options = "--seed 1 --seeds 1 --time-limit 2 --nemesis kill --workload register";
    let said = ran(&["search", &file], options, store.path(), 0);
    let line = said.lines().find(|line| line.contains("successful operations")).expect(&said);
    assert!(line.ends_with(" delete") && !line.ends_with(" 0 delete"), "{said}");
}

#[test]
#[ignore = "slow"]
fn every_node_reads_the_keys_and_gives_its_digest_after_a_storm() {
    let Some(store) = store() else { return };
    let options = "--seed 1 --seeds 1 --nemesis partition,pause --workload register --no-shrink";
    let equal = changed_raft(store.path(), |text| {
        format!("digest = 'echo 17 same; echo a warning of {{{{node}}}} >&2'\n{text}")
    });
    ran(&["search", &equal], options, &store.path().join("equal"), 0);

    let different =
        changed_raft(store.path(), |text| format!("digest = 'echo 17 {{{{node}}}}'\n{text}"));
    let results = store.path().join("different");
    let said = ran(&["search", &different], options, &results, 1);
    assert!(said.contains("nodes 1 and 2 are at 17 and differ: digests n1 and n2"), "{said}");

    let is_seed = |run: &PathBuf| read_json(&run.join("test.json"))["seed"] == 1;
    let seed = runs(&results).into_iter().find(is_seed).expect("it is a finding");
    let planned = read_json(&seed.join("test.json"))["schedule"]["steps"].as_array().map(Vec::len);
    let started = read_json(&seed.join("results.json"))["faults"].as_array().map(Vec::len);
    assert!(started < planned, "the difference has ended the seed after its first storm");

    let history = fs::read_to_string(seed.join("history.jsonl")).expect("it was written");
    let first_write_once_key = r#""f":"read","value":["k90001"#;
    for node in 1..=3 {
        let start = format!(r#""process":94000000{},"type":"ok",{first_write_once_key}"#, node - 1);
        assert!(history.contains(&start), "n{node} has read no key that is written once");
    }
}

#[test]
#[ignore = "slow"]
fn first_seeds_reach_a_checkpoint_and_lose_the_growth_of_a_file() {
    let (Some(_), Some(project)) = (store(), Project::new()) else { return };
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
        let (code, said) = project.checker(&format!("{search} {options}"));
        assert_eq!(code, expected, "{mistake}: {said}");
    }
}

#[test]
#[ignore = "slow"]
fn finding_names_the_settings_that_its_seed_has_drawn() {
    let Some(store) = store() else { return };
    let file = changed_raft(store.path(), |text| text + "vary.bug = ['early-read']\n");
    let options = "--nodes 3 --nemesis restart-all --concurrency 6 --seed 1 --seeds 40 --time-limit 2 \
                   --stop-at-first --no-shrink";
    let said = ran(&["search", &file], options, store.path(), 1);
    assert!(said.contains("this seed has --set ") && said.contains("bug=early-read"), "{said}");
}

#[test]
#[ignore = "slow"]
fn slow_disk_stalls_for_longer_than_a_failover() {
    let Some(store) = store() else { return };
    let options = "--seed 1 --seeds 1 --workload set --rate 8 --nemesis disk-slow:db --no-shrink";
    let said =
        ran(&["search", APPLICATION, "--set", "switches=needs-speed"], options, store.path(), 4);
    assert!(said.contains("134"), "{said}");
    ran(&["search", APPLICATION], options, store.path(), 0);
}

#[test]
#[ignore = "slow"]
fn search_that_spares_a_role_is_vacuous() {
    let Some(store) = store() else { return };
    let options = "--seed 2 --seeds 1 --workload set --time-limit 1 --rate 20 --nemesis pause";
    let said = ran(&["search", APPLICATION], options, store.path(), 3);
    assert!(said.contains("no fault of the role "), "{said}");
}

#[test]
#[ignore = "slow"]
fn later_audits_do_not_use_client_programs_that_have_ended() {
    let (Some(_), Some(project)) = (store(), Project::new()) else { return };
    project.write("application.py", include_str!("../../../scripts/calibration/application.py"));
    let text = fs::read_to_string(APPLICATION).expect("it is in the repository");
    project.write("db.toml", &text.replace("client = [", "client = ['env', "));

    let options = "--seed 1 --seeds 1 --rate 4 --nemesis pause:app,delay,disk-slow:db --set switches=needs-speed --no-shrink";
    let (code, said) = project.checker(&format!("search db.toml {options}"));
    assert!(code == 4 && !said.contains("client mistake"), "{said}");
}
