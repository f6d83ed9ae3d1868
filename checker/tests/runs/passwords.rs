//! No password reaches a result, a page, a journal or a message.

use crate::fixtures::{SERVER, assert_no_password, with_commands};
use crate::shared::{self, Run, Text};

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
    project.expect("run --replay store/latest", 0, &["CHECKER_PASSWORD"]);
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
