//! A search tests copies of the disks, and accuses only after a real crash.

use crate::shared::machine::FOR_SEARCH;
use crate::shared::{Project, Run, Text};

const COMPACT: &str = r#"'''exec bash -c 'exec 3<>/dev/tcp/{{ip}}/6379 && printf "*1\n\nCOMPACT\n" >&3 && read -r line <&3' '''"#;

/// Searches one seed of the compacting store. Asserts the exit code and these parts of the output.
fn search(habit: &str, options: &str, code: i32, parts: &[&str]) {
    let Some(project) = compacting_store(habit) else { return };
    project.expect(&format!("search db.toml --seed 1 --seeds 1 --rate 10 {options}"), code, parts);
}

fn compacting_store(habit: &str) -> Option<Project> {
    let project = Project::with_python(FOR_SEARCH)?;
    project.write("store.py", include_str!("descriptions/compacting_store.py"));
    let late = COMPACT.replace("exec bash", "sleep 2; bash");
    project.describe(&[
        &format!("run = 'exec PYTHON -S {{{{here | quote}}}}/store.py {habit}'"),
        "client = 'redis'\noperations = ['read', 'write']\nworkloads = ['register']",
        "nodes = 1\nfailover = 1\nstart_timeout = 90",
        &format!("faults.compact.run = {COMPACT}"),
        &format!("faults.upgrade = {{ run = 'true', heal = {late} }}"),
        &format!("faults.rejoin = {{ run = 'true', restart = true, heal = {late} }}"),
    ]);
    Some(project)
}

#[test]
#[ignore = "slow"]
fn kill_during_a_command_is_confirmed_and_shrunk() {
    let options = "--nemesis kill,compact --disk strict";
    search("removes-first", options, 1, &["kill one: n1, at: remove log", "repeats exactly"]);
    search("removes-first", &format!("{options} --without copies"), 0, &[]);
}

#[test]
#[ignore = "slow"]
fn power_loss_is_tested_only_if_the_system_must_survive_it() {
    let parts =
        ["power-loss one: n1, at: ", "the load ended with this crash", "has replaced another file"];
    search("skips-sync", "--nemesis power-loss,compact --no-shrink", 1, &parts);
    search("skips-sync", "--nemesis kill,compact --disk strict", 0, &[" tested\n"]);
}

#[test]
#[ignore = "slow"]
fn correct_store_gives_no_hint() {
    search("none", "--nemesis kill,power-loss,compact", 0, &[" tested\n"]);
}

#[test]
#[ignore = "slow"]
fn false_hint_accuses_nobody() {
    let parts =
        [" failed, but not after a real crash", "get less time: one showed \"reads contradict"];
    search("half-elsewhere", "--nemesis kill --disk strict", 0, &parts);
}

#[test]
#[ignore = "slow"]
fn obstacle_is_named_and_the_search_goes_on() {
    let options = "--nemesis kill --time-limit 2";
    search("none", options, 0, &["leaving out copies of disks: the disks are not simulated"]);

    let options = &format!("{options} --disk strict");
    search("elsewhere", options, 0, &["no node has written to its working directory"]);
    search("starts-slowly", options, 0, &["leaving out copies of disks at n1", "within 20 s"]);
}

#[test]
#[ignore = "slow"]
fn power_loss_that_cannot_reach_the_data_is_vacuous() {
    let parts = ["no power loss could reach the data", "in their working directories"];
    search("elsewhere", "--nemesis power-loss --time-limit 4", 3, &parts);

    for (habit, code) in [("elsewhere", 3), ("none", 0)] {
        let Some(project) = compacting_store(habit) else { return };
        project.write("steps.txt", "power-loss n1\nwait 1s\nheal\n");
        let line = "run db.toml --deterministic --seed 1 --rate 30 --schedule steps.txt";
        let said = project.expect(line, code, &[]);
        assert_eq!(said.contains("line 1 could undo no write"), code == 3, "{said}");

        let record = project.read("store/latest/record.json");
        assert_eq!(record.contains(r#""are_disks_unused": true"#), code == 3, "{record}");
    }
}

#[test]
#[ignore = "slow"]
fn search_with_other_faults_says_that_it_resumes_nothing() {
    let Some(project) = compacting_store("none") else { return };
    for (kind, has_earlier_search) in [("kill", false), ("pause", true)] {
        let options = format!("--seed 1 --seeds 1 --rate 10 --time-limit 1 --nemesis {kind}");
        let said = project.checker(&format!("search db.toml --resume {options}")).finish();
        assert_eq!(said.contains("nothing to resume"), has_earlier_search, "{said}");
    }
}

#[test]
#[ignore = "slow"]
fn crash_falls_into_a_heal_unless_its_fault_is_exclusive() {
    let options = "--nemesis kill,upgrade --disk strict --no-shrink";
    search("removes-first", options, 1, &["at: remove log"]);
    search("removes-first", "--nemesis kill,rejoin --disk strict", 0, &[" tested\n"]);
}

#[test]
#[ignore = "slow"]
fn store_that_needs_its_peers_is_tested_and_not_accused() {
    let Some(project) = Project::with_python(FOR_SEARCH) else { return };
    project.write("store.py", include_str!("descriptions/store_with_peers.py"));
    project.describe(&[
        "store = ['PYTHON', '-S', 'store.py']\nnodes = 3\nfailover = 1",
        "operations = ['read', 'write']\nworkloads = ['register']",
    ]);
    let line = "search db.toml --seed 1 --seeds 1 --rate 30 --nemesis kill --disk strict";
    project.expect(line, 0, &[" tested\n"]).lacks(&["leaving out copies"]);
}
