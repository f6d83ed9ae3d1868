//! What the author of a small store meets, beyond the rows `replicas` of the calibration.

use crate::shared::machine::FOR_SEARCH;
use crate::shared::{Project, Text};

const RUN: &str =
    "run db.toml --deterministic --seed 1 --rate 40 --keys 2 --time-limit 3 --nemesis none";

fn project() -> Option<Project> {
    let project = Project::with_python(FOR_SEARCH)?;
    project.write("replicas.py", include_str!("../../../scripts/calibration/replicas.py"));
    project.write("relay.py", include_str!("../../../scripts/calibration/quorum/relay.py"));
    Some(project)
}

/// `before`: shell commands before the node starts.
fn describe(project: &Project, before: &str, switches: &str, fields: &str) {
    let program = "exec PYTHON -S {{here | quote}}/replicas.py {{node}}";
    project.describe(&[
        &format!("run = '{before} {program} {switches}'"),
        "client = ['PYTHON', '-S', 'relay.py']\nclient_reconnects = true",
        "concurrency = 4\nport = 8080",
        "operations = ['read', 'write']\nfailover = 1\nsurvives = 'nothing'",
        fields,
    ]);
}

#[test]
#[ignore = "slow"]
fn try_reaches_a_leader_at_the_last_node_and_refuses_several() {
    let Some(project) = project() else { return };
    let fields = "only_leader_serves = true\nleader = 'test {{node}} = n3'";
    describe(&project, "", "third-leads", fields);
    project.expect("try db.toml", 0, &["n3 leads"]);
    describe(&project, "", "none", "leader = 'true'");
    project.expect("try db.toml", 1, &["n1 n2 n3 all claim to lead"]);
}

#[test]
#[ignore = "slow"]
fn data_of_an_earlier_run_accuses_no_store() {
    let Some(project) = project() else { return };
    describe(&project, "cd {{here | quote}};", "none", "nodes = 1");
    project.expect(RUN, 0, &["valid"]);
    project.expect("try db.toml", 1, &["data of an earlier run; delete it"]);
    project.expect(RUN, 254, &["data of an earlier run; delete it"]);

    // Only the load reads these keys.
    let entries = (1..20).map(|key| format!("[\"k{key}\", \"final.{key}\"]\n"));
    project.write("log", String::from_iter(entries));
    let parts = ["data of an earlier run", "rule: description-wrong · remedy: delete it"];
    project.expect(&RUN.replace("--keys 2", "--keys 20"), 3, &parts);
}

#[test]
#[ignore = "slow"]
fn accepted_stale_reads_excuse_a_lag_but_no_stuck_replica() {
    let Some(project) = project() else { return };
    let accepted = "[[documented]]\ntext = 'local reads'\naccept = true\n\
    causes = ['violation stale-read', 'violation went-back', 'violation interleaved']";
    describe(&project, "", "none", accepted);
    project.expect(RUN, 0, &["the description accepts"]);
    describe(&project, "", "stuck", accepted);
    project.expect(RUN, 4, &["That replica is stuck"]);
}

#[test]
#[ignore = "slow"]
fn line_of_a_c_program_reaches_the_log_without_a_terminal() {
    let Some(project) = project() else { return };
    project.write("talks.c", "#include <stdio.h>\n#include <unistd.h>\nint main() { printf(\"corrupted, terminal %d\\n\", isatty(1)); pause(); }");
    project.shell("cc talks.c", 0, &[]);
    describe(&project, "{{here | quote}}/a.out &", "none", "nodes = 1\nalarm = ['corrupted']");
    project.expect(RUN, 1, &["corrupted, terminal 0"]);
    project.expect(&RUN.replace(" --deterministic", ""), 1, &["corrupted, terminal 0"]);
}

#[test]
#[ignore = "slow"]
fn kept_finding_fails_until_its_repair_although_its_call_has_changed() {
    let Some(project) = project() else { return };
    describe(&project, "", "rewrites", "nodes = 1");
    let search = "search db.toml --seed 1 --seeds 1 --rate 40 --time-limit 3 --nemesis kill --disk strict --no-shrink";
    project.expect(search, 1, &["lost"]);
    project.shell("mkdir finding && cp store/latest/{test,results}.json finding", 0, &[]);

    let replay = "run db.toml --replay finding";
    describe(&project, "", "rewrites,diary", "nodes = 1");
    project.expect(replay, 1, &["not repaired: the crash is now at another call"]);
    describe(&project, "", "diary", "nodes = 1");
    project.expect(&format!("{replay} --seeds 1"), 0, &["which did not occur"]);
    describe(&project, "", "asserts", "nodes = 1");
    project.expect(replay, 4, &["a new finding"]).lacks(&["not repaired"]);
}

#[test]
#[ignore = "slow"]
fn search_of_a_store_that_spins_names_that_cause() {
    let Some(project) = project() else { return };
    describe(&project, "", "spins", "promises.register = 'eventual'");
    // On a busy machine, the time may end before the node has spun for long. The test then follows the advice.
    let search = |seconds| {
        project.expect(&format!("search db.toml --for {seconds}s --jobs 1"), 3, &["vacuous"])
    };
    let advice = "not even the first run ended in time; raise --for";
    let said = [30, 60, 120, 240].into_iter().map(search).find(|said| !said.contains(advice));
    said.expect("the node gets processor time").has(&["a node spins"]);
}
