//! No password reaches a result, a page, a journal or a message.

use std::path::Path;
use std::process::Command;

use super::test_commands::{SERVER, project, ran};
use super::{shared, text};

/// The start of every password in tests.
pub const MARK: &str = "Marker7";

pub fn assert_no_password(path: &Path) {
    let found = Command::new("grep").args(["-rl", MARK]).arg(path).output().expect("grep runs");
    assert_eq!((found.status.code(), text(&found)), (Some(1), String::new()));
}

#[test]
#[ignore = "slow"]
fn programs_get_their_passwords_and_results_do_not() {
    let node = SERVER.replace("exec sleep", "echo --password Marker7Text $DB_URL; exec sleep");
    let description = format!("{node}\nenv = ['PGPASSWORD']\n[set]\npassword = ''");
    let driver = r#"echo "$SETTINGS $PGPASSWORD"; case $SETTINGS$PGPASSWORD in *7Set*7Variable) exit 1 ;; esac"#;
    let Some(project) = project(&description, &[("parallel_driver_a", driver)]) else { return };
    let checker = |line: &str, code| {
        let mut command = shared::checker();
        command.env("PGPASSWORD", "Marker7Variable").env("DB_URL", "db://ann:Marker7Url@n1/");
        if line.contains("--replay") {
            command.env("CHECKER_PASSWORD", "Marker7Set<'&");
        }
        let output =
            command.current_dir(&project.dir).args(line.split(' ')).output().expect("it runs");
        let said = text(&output);
        assert!(output.status.code() == Some(code) && !said.contains(MARK), "{line}: {said}");
        said
    };

    let options = "db.toml --set password=Marker7Set<'& --time-limit 1 --nemesis none --junit store/junit.xml";
    checker(&format!("run {options} --seeds 2 --jobs 2"), 1);
    checker(&format!("search {options} --seeds 1 --no-shrink"), 1);
    checker(&format!("run {options} --deterministic --clean-env"), 1);
    assert!(checker("run --replay store/latest", 1).contains("repeated exactly"));
    checker("summary", 1);
    checker("bundle store/latest --no-shrink --to store/bundle", 0);
    assert_no_password(&project.dir.join("store"));
    assert!(ran(&project, "run --replay store/latest", 0).contains("CHECKER_PASSWORD"));
}

#[test]
fn refusal_does_not_repeat_a_password() {
    for line in [
        "run redis --endpoints redis://ann:Marker7@127.0.0.1:1",
        "run etcd --endpoints ann:Marker7@127.0.0.1:1",
        "run postgres://ann:Marker7@127.0.0.1/db",
        "run --seed password=Marker7",
    ] {
        let output = shared::checker().args(line.split(' ')).output().expect("it runs");
        assert!(
            output.status.code() == Some(254) && !text(&output).contains(MARK),
            "{}",
            text(&output)
        );
    }
}
