//! A deterministic finding repeats elsewhere, and a replay does not take a new order for a repair.

use std::process::Command;

use crate::fixtures::{MOODY, MOODY_RUN, moody_store};
use crate::shared::machine;
use crate::shared::{Project, Run, Text};

/// The checker with further `variables`, such as `A=1 B=2`.
fn checker_with(project: &Project, variables: &str, line: &str) -> Command {
    let mut command = project.checker(line);
    command.envs(variables.split(' ').filter_map(|variable| variable.split_once('=')));
    command
}

fn find(project: &Project, variables: &str, options: &str) {
    let line = format!("{MOODY_RUN} --time-limit 1 --set habits=forgets{options}");
    checker_with(project, variables, &line).expect(1, &[]);
}

const REPLAY: &str = "run --replay store/latest";
const EXACT: &[&str] = &["\n  repeated exactly\n"];

#[test]
#[ignore = "slow"]
fn replay_drops_the_variables_that_its_run_did_not_have() {
    let Some(project) = moody_store() else { return };
    find(&project, "EARLIER=private-value", "");
    project.read("store/latest/nodes/1/node.log").has(&["'EARLIER'"]);
    checker_with(&project, "EARLIER=private-value LATER=1", REPLAY).expect(1, EXACT);
    project.expect(REPLAY, 1, &["these variables differ from that run: EARLIER;"]);
    for file in ["test.json", "results.json"] {
        project.read(format!("store/latest/{file}")).lacks(&["private-value"]);
    }
}

#[test]
#[ignore = "slow"]
fn clean_environment_has_only_named_variables_and_stores_their_hashes() {
    let Some(project) = moody_store() else { return };
    let variables = "OTHER=private-value COLOUR=red WINDOW_SIZE=round DB_PASSWORD=private-value";
    find(&project, variables, " --clean-env");
    let log = project.read("store/latest/nodes/1/node.log");
    log.has(&["'DB_PASSWORD'", "'WINDOW_SIZE'"]).lacks(&["OTHER"]);
    let test = project.plan();
    let stored = test["deterministic"]["environment"].as_object().expect("a map");
    assert_eq!(Vec::from_iter(stored.keys()), ["HOME", "LANG", "PATH", "TZ"]);
    let hashes = test["system"]["variables"].as_object().expect("a map");
    assert_eq!(Vec::from_iter(hashes.keys()), ["COLOUR", "DB_PASSWORD", "WINDOW_SIZE"]);
    let variables = "COLOUR=red WINDOW_SIZE=round HOME=/ DB_PASSWORD=another";
    checker_with(&project, variables, REPLAY).expect(1, EXACT);
}

#[test]
#[ignore = "slow"]
fn run_and_bundle_repeat_without_the_directory_of_the_description() {
    let Some(project) = moody_store() else { return };
    find(&project, "EARLIER=1", "");
    let said = "replayed the bundle: repeated exactly";
    checker_with(&project, "EARLIER=1", "bundle store/latest --no-shrink --to bundle")
        .expect(0, &[said]);
    project.read("bundle/run/results.json").has(&["\"checker run --replay run\""]);

    let project = project.moved_to("moved");
    project.remove("moody.py");
    checker_with(&project, "EARLIER=1", REPLAY)
        .expect(1, &[EXACT[0], "the replay uses the copies of its files"]);
    project.expect("bundle store/latest --no-shrink --to again", 0, &[said]);
    checker_with(&project, "LATER=1", "run --replay bundle/run --store other").expect(1, EXACT);

    project.write("bundle/moody.py", MOODY.replace("\"forgets\" in HABITS", "False"));
    let said = ["moody.py has changed in the bundle", "no finding in 11 orders"];
    project.expect("run --replay bundle/run --store other", 0, &said);

    // Not even the first part of this path exists.
    let mut test = project.plan();
    test["system"]["here"] = "/missing-on-this-machine/project".into();
    project.write("store/latest/test.json", test.to_string());
    checker_with(&project, "EARLIER=1", REPLAY).expect(1, &["invalid · "]);

    test.as_object_mut().expect("a map").remove("deterministic");
    project.write("store/latest/test.json", test.to_string());
    project.write("store/latest/history.jsonl", "");
    project.remove("store/latest/description");
    project.remove("db.toml");
    project.expect(REPLAY, 254, &["/missing-on-this-machine/project, is missing"]).has_one_line();
}

#[test]
#[ignore = "slow"]
fn clean_replay_finds_its_scripts_in_the_path_of_its_user_and_names_another_release() {
    let Some(project) = moody_store() else { return };
    let python = machine::python().expect("it was checked");
    let path_with = |dir: &str, habits: &str| {
        let store = MOODY.replace("sys.argv[1]", &format!("'{habits}'"));
        project.write_program(&format!("../{dir}/my-store"), &format!("#!{python} -S\n{store}"));
        format!("PATH={}:/usr/bin:/bin", project.dir.with_file_name(dir).display())
    };
    project.describe(&["store = ['my-store']\noperations = ['read', 'write']\nset.habits = ''"]);
    find(&project, &path_with("first", "forgets"), " --clean-env");
    checker_with(&project, &path_with("copy-with-a-longer-name", "forgets"), REPLAY)
        .expect(1, EXACT);

    project.edit_json("store/latest/test.json", |test| test["version"] = "0.3.0".into());
    let said = ["no finding in 11 orders", "checker 0.3.0 made that run"];
    checker_with(&project, &path_with("repaired", "none"), REPLAY).expect(0, &said);
}

#[test]
#[ignore = "slow"]
fn bundle_that_does_not_repeat_says_so() {
    let Some(project) = moody_store() else { return };
    project.write("moody.py", MOODY.replace("\"forgets\" in HABITS", "os.environ[\"FORGETS\"]"));
    find(&project, "FORGETS=1", "");
    let warning = "warning: the bundle does not repeat exactly";
    let said = checker_with(&project, "FORGETS=1", "bundle store/latest --no-shrink --to bundle")
        .expect(0, &[warning]);
    said.lacks(&["repeated exactly"]);
    project.read("bundle/ISSUE.md").has(&["may take another course"]);
}

#[test]
#[ignore = "slow"]
fn further_log_lines_do_not_change_the_history() {
    let Some(project) = moody_store() else { return };
    let logging = MOODY.replace("# LOG", "print(__import__('time').time(), line, file=sys.stderr)");
    for seed in 1..=5 {
        let line =
            format!("{MOODY_RUN} --time-limit 3").replace("--seed 1", &format!("--seed {seed}"));
        let histories = [MOODY, &logging].map(|store| {
            project.write("moody.py", store);
            project.expect(&line, 0, &[]);
            project.history()
        });
        project.read("store/latest/nodes/1/node.log").has(&["\"invoke\""]);
        let difference =
            histories[0].lines().zip(histories[1].lines()).find(|(one, other)| one != other);
        assert!(histories[0] == histories[1], "seed {seed}: {difference:?}");
    }
}

#[test]
#[ignore = "slow"]
fn valid_replay_of_a_changed_script_tries_further_orders() {
    let Some(project) = moody_store() else { return };
    find(&project, "", "");
    let log = project.read("store/latest/nodes/1/node.log");
    let drawn =
        log.split("drawn ").nth(1).and_then(|rest| rest.split(' ').next()).expect("its first line");

    // This change hides the bug only in the order of the first run.
    let hidden = MOODY.replace("\"forgets\" in HABITS", &format!("DRAWN != '{drawn}'"));
    project.write("moody.py", hidden);
    let said = project.expect(REPLAY, 1, &["  not repaired: ", "moody.py has changed"]);
    assert!(said.starts_with("invalid · "), "{said}");
    let latest_log = project.read("store/latest/nodes/1/node.log");
    assert!(!latest_log.contains(drawn), "the new finding is the latest run");

    project.write("moody.py", MOODY.replace("\"forgets\" in HABITS", "False"));
    project.expect(REPLAY, 0, &["no finding in 11 orders of threads, of which 11 valid"]);
}

#[test]
#[ignore = "slow"]
fn plain_replay_with_another_cause_is_a_new_finding() {
    let Some(project) = moody_store() else { return };
    find(&project, "", "");
    let said = project.expect(REPLAY, 1, EXACT);
    assert!(!said.contains("new finding"), "{said}");

    project.write("moody.py", MOODY.replace("sys.argv[1].split(\",\")", "['exits']"));
    project.expect(REPLAY, 4, &["  a new finding, with another cause than the original run\n"]);
}

#[test]
#[ignore = "slow"]
fn python_clients_share_their_imports_unless_these_depend_on_the_instance() {
    let Some(project) = moody_store() else { return };
    let variables = "PYTHONPATH=installed";
    project.write("client.py", format!("import library\n{MOODY}"));
    project.describe(&["run = \"exec 'PYTHON' -S -m http.server 8000\"
        port = 8000
        nodes = 1
        client = ['PYTHON', '-S', 'client.py', 'forgets']
        operations = ['read', 'write']"]);

    for (library, is_shared) in [
        ("", true),
        ("import os; NODE = os.environ['NODE']", false),
        ("FILE = open('/dev/null')", false),
    ] {
        let library = format!("import os; os.write(2, b'imported\\n')\n{library}");
        project.write("installed/library.py", library);
        checker_with(&project, variables, &format!("{MOODY_RUN} --time-limit 1"))
            .expect(1, &["invalid · "]);
        let log = project.read("store/latest/nodes/clients.log");
        let instances = log.matches("drawn ").count();
        assert!(instances >= 3, "{log}");
        let imports = if is_shared { 1 } else { instances + 1 };
        assert_eq!(log.matches("imported").count(), imports, "{log}");
        checker_with(&project, variables, REPLAY).expect(1, EXACT);
    }
}
