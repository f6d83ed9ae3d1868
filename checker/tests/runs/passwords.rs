//! No password reaches a result, a page, a journal or a message.

use crate::fixtures::{SERVER, assert_no_password, with_commands};
use crate::shared::machine::FOR_SEARCH;
use crate::shared::{self, Project, Run, Text};

/// The start of every password in tests.
const MARK: &str = "Marker7";

#[test]
#[ignore = "slow"]
fn programs_get_their_passwords_and_results_do_not() {
    let node = SERVER.replace("exec sleep", "echo --password Marker7Text $DB_URL; exec sleep");
    let description = format!("{node}\nenv = ['PGPASSWORD']\n[set]\npassword = ''");
    let driver = r#"echo "$SETTINGS $PGPASSWORD"; case $SETTINGS$PGPASSWORD in *7Set*7Variable) exit 1 ;; esac"#;
    let Some(project) = with_commands(&description, &[("parallel_driver_a", driver)]) else {
        return;
    };
    let checker = |line: &str, code| {
        let mut command = project.checker(line);
        command.env("PGPASSWORD", "Marker7Variable").env("DB_URL", "db://ann:Marker7Url@n1/");
        if line.contains("--replay") {
            command.env("CHECKER_PASSWORD", "Marker7Set<'&");
        }
        let said = command.expect(code, &[]);
        said.lacks(&[MARK]);
        said
    };

    let options = "db.toml --set password=Marker7Set<'& --time-limit 1 --nemesis none --junit store/junit.xml";
    checker(&format!("run {options} --seeds 2 --jobs 2"), 1);
    checker(&format!("search {options} --seeds 1 --no-shrink"), 1);
    checker(&format!("run {options} --deterministic --clean-env"), 1);
    checker("run --replay store/latest", 1).has(&["repeated exactly"]);
    checker("summary", 1);
    checker("bundle store/latest --no-shrink --to store/bundle", 0);
    assert_no_password(&project);
    let mut replay = project.checker("run --replay store/latest");
    replay.env("PGPASSWORD", "").env("DB_URL", "").expect(0, &["CHECKER_PASSWORD"]);
}

#[test]
fn refusal_does_not_repeat_a_password() {
    for line in [
        "run redis --endpoints redis://ann:Marker7@127.0.0.1:1",
        "run etcd --endpoints ann:Marker7@127.0.0.1:1",
        "run postgres://ann:Marker7@127.0.0.1/db",
        "run --seed password=Marker7",
    ] {
        shared::checker().words(line).expect(254, &[]).lacks(&[MARK]);
    }
}

/// The value of the variable `LOGIN`, whose name suggests no secret.
const LOGIN: &str = "root:Marker7-open-sesame";

/// A store that logs its variable in several forms, and crashes with it at its 21st request.
fn talkative_store() -> Option<Project> {
    let project = Project::with_python(FOR_SEARCH)?;
    let store = include_str!("descriptions/flawed.py")
        .replace("none", "crashes")
        .replace("import sys", "import os, sys\nLOGIN = os.environ['LOGIN']\nprint('as', LOGIN, *LOGIN.split(':'), file=sys.stderr)")
        .replace("\"fatal: the table of sessions is full\"", "f'fatal: {LOGIN} is locked'");
    project.write("flawed.py", store);
    project.describe(&[
        "store = ['PYTHON', '-S', 'flawed.py']",
        "operations = ['read', 'write']\nenv = ['LOGIN']",
    ]);
    Some(project)
}

fn assert_no_login(project: &Project) {
    project.command("grep").words("-rlE Marker7|sesame store").expect(1, &[]);
}

#[test]
fn search_and_bundle_store_no_value_of_a_variable_and_a_replay_asks_for_it() {
    let Some(project) = talkative_store() else { return };
    let checker = |line: &str, code, part: &str| {
        project.checker(line).env("LOGIN", LOGIN).expect(code, &[part]).lacks(&[MARK]);
    };
    let options = "--seed 1 --seeds 1 --nemesis pause --time-limit 2 --rate 30 --no-shrink";
    checker(&format!("search db.toml {options}"), 4, "is locked");
    checker("bundle store/latest --no-shrink --to store/bundle", 0, "needs these variables: LOGIN");
    assert_no_login(&project);

    checker("run --replay store/bundle/run", 4, "repeated exactly");
    for line in
        ["--replay store/latest", "--replay store/bundle/run", "db.toml --replay store/latest"]
    {
        project.expect(&format!("run {line}"), 254, &["set LOGIN again"]).has_one_line();
    }
}

#[test]
#[ignore = "slow"]
fn value_in_a_run_of_an_earlier_release_is_used_but_not_stored_again() {
    let Some(project) = talkative_store() else { return };
    let line = "run db.toml --deterministic --clean-env --nemesis none --time-limit 2 --rate 30 --store old";
    project.checker(line).env("LOGIN", LOGIN).expect(4, &[]);
    project.edit_json("old/latest/test.json", |test| {
        test["system"].as_object_mut().expect("a map").remove("variables");
        test["deterministic"]["environment"]["LOGIN"] = LOGIN.into();
    });
    project.expect("run db.toml --replay old/latest", 254, &["set LOGIN again"]);
    project.expect("run --replay old/latest", 4, &["repeated exactly"]).lacks(&[MARK]);
    project.expect("bundle old/latest --no-shrink --to store/bundle", 0, &[]);
    assert_no_login(&project);
}

#[test]
fn killed_checker_leaves_no_value_in_a_log() {
    let Some(project) = talkative_store() else { return };
    let line = format!(
        "LOGIN={LOGIN} checker run db.toml --nemesis none --rate 1 & \
         for _ in $(seq 600); do grep -qs ' as ' store/latest/nodes/1/node.log && break; sleep 0.1; done; \
         kill -KILL $!; wait; cat store/latest/nodes/1/node.log"
    );
    project.shell(&line, 0, &["as HIDDEN_PASSWORD_"]);
    assert_no_login(&project);
}

#[test]
#[ignore = "slow"]
fn masked_value_hides_no_alarm_and_no_path_of_the_user() {
    let node = SERVER.replace("exec sleep", "echo $LEVEL $CI_LOGIN $REGION; exec sleep");
    let description = format!("{node}\nalarm = ['WARN']");
    let Some(project) = with_commands(&description, &[("parallel_driver_a", "true")]) else {
        return;
    };
    let mut run =
        project.checker("run db.toml --time-limit 1 --nemesis none --store store/eu-west-1");
    run.env("LEVEL", "WARNING").env("CI_LOGIN", LOGIN).env("REGION", "eu-west-1");
    run.expect(1, &["rule: alarm", "--replay store/eu-west-1/"]).lacks(&[MARK]);
    assert_no_login(&project);
}
