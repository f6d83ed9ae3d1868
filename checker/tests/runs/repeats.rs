//! A deterministic finding repeats elsewhere, and a replay does not take a new order for a repair.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;

use super::descriptions::Project;
use super::machine::{self, Feature};
use super::{read_json, shared, text};

pub const STORE: &str = include_str!("descriptions/moody.py");

const DESCRIPTION: &str = "store = ['PYTHON', '-S', 'moody.py', '{{set.habits}}']
    operations = ['read', 'write']
    setup = 'test \"$COLOUR$DB_PASSWORD\" != wrong'
    env = ['WINDOW_SIZE']
    set.habits = 'none'";

pub const RUN: &str =
    "run db.toml --deterministic --seed 1 --nemesis none --rate 60 --keys 1 --concurrency 3";

pub fn project() -> Option<Project> {
    if !machine::has(Feature::Scheduler) {
        return None;
    }
    let project = Project::new()?;
    project.write("moody.py", STORE);
    project.describe(&[DESCRIPTION]);
    Some(project)
}

#[track_caller]
pub fn expect(project: &Project, variables: &str, line: &str, code: i32, parts: &[&str]) -> String {
    let mut command = shared::checker();
    command.envs(variables.split(' ').filter_map(|variable| variable.split_once('=')));
    let output = command.args(line.split(' ')).current_dir(&project.dir).output().expect("it runs");
    let said = text(&output);
    assert_eq!(output.status.code(), Some(code), "{line}: {said}");
    assert!(parts.iter().all(|part| said.contains(part)), "{parts:?}: {said}");
    said
}

fn find(project: &Project, variables: &str, options: &str) {
    expect(
        project,
        variables,
        &format!("{RUN} --time-limit 1 --set habits=forgets{options}"),
        1,
        &[],
    );
}

const REPLAY: &str = "run --replay store/latest";
const EXACT: &[&str] = &["\n  repeated exactly\n"];

#[test]
#[ignore = "slow"]
fn replay_drops_the_variables_that_its_run_did_not_have() {
    let Some(project) = project() else { return };
    find(&project, "EARLIER=private-value", "");
    assert!(project.read("store/latest/nodes/1/node.log").contains("'EARLIER'"));
    expect(&project, "EARLIER=private-value LATER=1", REPLAY, 1, EXACT);
    expect(&project, "", REPLAY, 1, &["these variables differ from that run: EARLIER;"]);
    for file in ["test.json", "results.json"] {
        assert!(!project.read(&format!("store/latest/{file}")).contains("private-value"));
    }
}

#[test]
#[ignore = "slow"]
fn clean_environment_has_and_stores_only_named_variables() {
    let Some(project) = project() else { return };
    find(
        &project,
        "OTHER=private-value COLOUR=red WINDOW_SIZE=round DB_PASSWORD=private-value",
        " --clean-env",
    );
    let log = project.read("store/latest/nodes/1/node.log");
    assert!(
        log.contains("'DB_PASSWORD'") && log.contains("'WINDOW_SIZE'") && !log.contains("OTHER"),
        "{log}"
    );
    let test = read_json(&project.dir.join("store/latest/test.json"));
    let stored = test["deterministic"]["environment"].as_object().expect("a map");
    assert_eq!(
        Vec::from_iter(stored.keys()),
        ["COLOUR", "HOME", "LANG", "PATH", "TZ", "WINDOW_SIZE"]
    );
    expect(&project, "COLOUR=wrong HOME=/ DB_PASSWORD=another", REPLAY, 1, EXACT);
}

#[test]
#[ignore = "slow"]
fn run_and_bundle_repeat_without_the_directory_of_the_description() {
    let Some(mut project) = project() else { return };
    find(&project, "EARLIER=1", "");
    let said = "replayed the bundle: repeated exactly";
    expect(&project, "EARLIER=1", "bundle store/latest --no-shrink --to bundle", 0, &[said]);
    assert!(project.read("bundle/run/results.json").contains("\"checker run --replay run\""));

    let moved = project.dir.with_file_name("moved");
    fs::rename(&project.dir, &moved).expect("ours");
    project.dir = moved;
    fs::remove_file(project.dir.join("moody.py")).expect("ours");
    expect(
        &project,
        "EARLIER=1",
        REPLAY,
        1,
        &[EXACT[0], "the replay uses the copies of its files"],
    );
    expect(&project, "", "bundle store/latest --no-shrink --to again", 0, &[said]);
    expect(&project, "LATER=1", "run --replay bundle/run --store other", 1, EXACT);

    project.write("bundle/moody.py", &STORE.replace("\"forgets\" in HABITS", "False"));
    let said = ["moody.py has changed in the bundle", "no finding in 11 orders"];
    expect(&project, "", "run --replay bundle/run --store other", 0, &said);

    // Not even the first part of this path exists.
    let mut test = read_json(&project.dir.join("store/latest/test.json"));
    test["system"]["here"] = "/missing-on-this-machine/project".into();
    project.write("store/latest/test.json", &test.to_string());
    expect(&project, "EARLIER=1", REPLAY, 1, &["invalid · "]);

    test.as_object_mut().expect("a map").remove("deterministic");
    project.write("store/latest/test.json", &test.to_string());
    fs::write(project.dir.join("store/latest/history.jsonl"), "").expect("ours");
    fs::remove_dir_all(project.dir.join("store/latest/description")).expect("ours");
    let said = expect(&project, "", REPLAY, 254, &["/missing-on-this-machine/project, is missing"]);
    assert_eq!(said.lines().count(), 1, "{said}");
}

#[test]
#[ignore = "slow"]
fn clean_replay_finds_its_scripts_in_the_path_of_its_user_and_names_another_release() {
    let Some(project) = project() else { return };
    let python = &project.python;
    let scripts = tempfile::tempdir().expect("a directory");
    let path_with = |dir: &str, habits: &str| {
        let dir = scripts.path().join(dir);
        fs::create_dir(&dir).expect("ours");
        let store = STORE.replace("sys.argv[1]", &format!("'{habits}'"));
        fs::write(dir.join("my-store"), format!("#!{python} -S\n{store}")).expect("ours");
        fs::set_permissions(dir.join("my-store"), Permissions::from_mode(0o755)).expect("ours");
        format!("PATH={}:/usr/bin:/bin", dir.display())
    };
    project.describe(&["store = ['my-store']\noperations = ['read', 'write']\nset.habits = ''"]);
    find(&project, &path_with("first", "forgets"), " --clean-env");
    expect(&project, &path_with("copy-with-a-longer-name", "forgets"), REPLAY, 1, EXACT);

    let mut test = read_json(&project.dir.join("store/latest/test.json"));
    test["version"] = "0.3.0".into();
    project.write("store/latest/test.json", &test.to_string());
    let said = ["no finding in 11 orders", "checker 0.3.0 made that run"];
    expect(&project, &path_with("repaired", "none"), REPLAY, 0, &said);
}

#[test]
#[ignore = "slow"]
fn bundle_that_does_not_repeat_says_so() {
    let Some(project) = project() else { return };
    project.write("moody.py", &STORE.replace("\"forgets\" in HABITS", "os.environ[\"FORGETS\"]"));
    find(&project, "FORGETS=1", "");
    let warning = "warning: the bundle does not repeat exactly";
    let said =
        expect(&project, "FORGETS=1", "bundle store/latest --no-shrink --to bundle", 0, &[warning]);
    assert!(!said.contains("repeated exactly"), "{said}");
    assert!(project.read("bundle/ISSUE.md").contains("may take another course"));
}

#[test]
#[ignore = "slow"]
fn further_log_lines_do_not_change_the_history() {
    let Some(project) = project() else { return };
    let logging = STORE.replace("# LOG", "print(__import__('time').time(), line, file=sys.stderr)");
    for seed in 1..=5 {
        let line = format!("{RUN} --time-limit 3").replace("--seed 1", &format!("--seed {seed}"));
        let histories = [STORE, &logging].map(|store| {
            project.write("moody.py", store);
            expect(&project, "", &line, 0, &[]);
            project.read("store/latest/history.jsonl")
        });
        assert!(project.read("store/latest/nodes/1/node.log").contains("\"invoke\""));
        let difference =
            histories[0].lines().zip(histories[1].lines()).find(|(one, other)| one != other);
        assert!(histories[0] == histories[1], "seed {seed}: {difference:?}");
    }
}

#[test]
#[ignore = "slow"]
fn valid_replay_of_a_changed_script_tries_further_orders() {
    let Some(project) = project() else { return };
    find(&project, "", "");
    let log = project.read("store/latest/nodes/1/node.log");
    let drawn =
        log.split("drawn ").nth(1).and_then(|rest| rest.split(' ').next()).expect("its first line");

    // This change hides the bug only in the order of the first run.
    project
        .write("moody.py", &STORE.replace("\"forgets\" in HABITS", &format!("DRAWN != '{drawn}'")));
    let said = expect(
        &project,
        "",
        REPLAY,
        1,
        &["not repaired, or a new finding", "moody.py has changed"],
    );
    assert!(said.starts_with("invalid · "), "{said}");
    let latest_log = project.read("store/latest/nodes/1/node.log");
    assert!(!latest_log.contains(drawn), "the new finding is the latest run");

    project.write("moody.py", &STORE.replace("\"forgets\" in HABITS", "False"));
    expect(&project, "", REPLAY, 0, &["no finding in 11 orders of threads, of which 11 valid"]);
}

#[test]
#[ignore = "slow"]
fn python_clients_share_their_imports_unless_these_depend_on_the_instance() {
    let Some(project) = project() else { return };
    fs::create_dir(project.dir.join("installed")).expect("ours");
    let variables = "PYTHONPATH=installed";
    project.write("client.py", &format!("import library\n{STORE}"));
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
        project.write(
            "installed/library.py",
            &format!("import os; os.write(2, b'imported\\n')\n{library}"),
        );
        expect(&project, variables, &format!("{RUN} --time-limit 1"), 1, &["invalid · "]);
        let log = project.read("store/latest/nodes/clients.log");
        let instances = log.matches("drawn ").count();
        assert!(instances >= 3, "{log}");
        assert_eq!(
            log.matches("imported").count(),
            if is_shared { 1 } else { instances + 1 },
            "{log}"
        );
        expect(&project, variables, REPLAY, 1, EXACT);
    }
}
