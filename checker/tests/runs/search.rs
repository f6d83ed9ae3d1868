//! `checker search`: its findings, its counts, and what it says when it must leave something out.

use std::fs;
use std::path::{Path, PathBuf};

use super::machine::{self, Feature};
use super::{node, read_json, shared, text};

const RAFT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../scripts/calibration/raft.toml");

/// A directory for results, unless this machine cannot run a search.
fn store() -> Option<tempfile::TempDir> {
    let has_all =
        [Feature::Disk, Feature::Seccomp, Feature::Scheduler].into_iter().all(machine::has);
    has_all.then(|| tempfile::tempdir().expect("a directory"))
}

/// Runs the checker with these words and `--store`. Asserts its exit code, and returns its output.
fn ran(words: &[&str], options: &str, store: &Path, code: i32) -> String {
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
fn changed_raft(dir: &Path, change: impl Fn(String) -> String) -> String {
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
        said.contains(" faults needed · ") && said.contains("invalid in 1 seed, first in "),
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
        "new behaviour: ",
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
    for (bug, transport) in [
        ("longest-log", "udp"),
        ("vote-counted-twice", "udp"),
        ("ack-before-sync", "udp"),
        ("old-vote", "tcp"),
    ] {
        let Some(store) = store() else { return };
        let mut command = shared::checker();
        shared::example("raft-store");
        let options = format!(
            "--set bug={bug} --set transport={transport} --seed 1 --seeds 400 --stop-at-first --no-shrink"
        );
        let output = command
            .args(["search", RAFT])
            .args(options.split(' '))
            .arg("--store")
            .arg(store.path())
            .output();
        let output = output.expect("it runs");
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
        "--seed 1 --seeds 2 --time-limit 2 --nemesis partition",
        store.path(),
        0,
    );
    for part in ["leaving out five nodes", "does not repeat", "valid · 2 seeds"] {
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
