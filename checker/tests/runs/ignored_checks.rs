//! Nothing that a user wrote as a check is ignored in silence.

use crate::fixtures::{EMBEDDED, SERVER, own_server, with_commands};
use crate::shared::Text;

const RUN: &str = "run db.toml --time-limit 1 --nemesis none";
const SEARCH: &str = "search db.toml --time-limit 3 --nemesis none --seed 1 --seeds 1";
const DRIVER: (&str, &str) = ("serial_driver_a", "true");

#[test]
#[ignore = "slow"]
fn near_miss_is_not_valid_and_all_else_is_named() {
    let append = |key: &str, file: &str| {
        let line = format!(r#"{{"{key}":{{"message":"m","condition":false}}}}"#);
        format!(r#"echo '{line}' >>"$ANTITHESIS_OUTPUT_DIR/{file}""#)
    };
    let wrong_file = append("antithesis_assert", "sdk.json");
    let cut_off = r#"printf '{"antithesis_ass' >"$ANTITHESIS_SDK_LOCAL_OUTPUT""#;
    let other_event = r#"echo '{"up":1}' >"$ANTITHESIS_SDK_LOCAL_OUTPUT""#;
    for (name, script, code, part) in [
        ("finally-check", "false", 3, "finally-check never runs"),
        ("finally-check", "false", 3, "remedy: start its name with finally_"),
        ("finally_a", &append("antithesis_asert", "sdk.jsonl"), 3, "antithesis_asert"),
        ("finally_a", &wrong_file, 3, "\"sdk.json\", which is not read"),
        ("finally_a", cut_off, 3, "is cut off"),
        ("finally_a", other_event, 0, "ignored: the event \"up\""),
        ("finally_a", r#": >>"$ANTITHESIS_OUTPUT_DIR/sdk.jsonl""#, 0, "valid"),
        ("verify", "false", 0, "ignored: verify among the commands"),
    ] {
        let Some(project) = with_commands(SERVER, &[DRIVER, (name, script)]) else { return };
        for line in [&format!("{RUN} --deterministic"), SEARCH] {
            project.expect(line, code, &[part]);
        }
    }
}

#[test]
fn check_that_could_never_run_is_vacuous_or_refused() {
    let Some(project) = with_commands(SERVER, &[DRIVER]) else { return };
    project.write("commands/more/finally_a", "");
    let parts = ["the commands in more/ never run", "give their directory the prefix helper_"];
    project.expect(&format!("{RUN} --deterministic"), 3, &parts);

    for field in ["alarm = ['corrupted']", "digest = 'true'"] {
        project.write("db.toml", format!("client = ['true']\n{field}"));
        let line = "run db.toml --endpoints 127.0.0.1:0";
        project.expect(line, 254, &["need nodes that the checker starts"]).has_one_line();
    }
}

#[test]
#[ignore = "slow"]
fn assertion_in_the_buffer_of_a_killed_node_is_never_valid() {
    let Some(project) = with_commands(&own_server("test -e up"), &[DRIVER]) else { return };
    let source = r#"
        #include <stdio.h>
        #include <stdlib.h>
        #include <unistd.h>
        int main(void) {
            FILE *file = fopen(getenv("ANTITHESIS_SDK_LOCAL_OUTPUT"), "w");
            fputs("{\"antithesis_assert\":{\"message\":\"sorted\",\"condition\":false}}\n", file);
            fopen("up", "w");
            return pause();
        }"#;
    project.write("node.c", source);
    project.shell("cc node.c -o node", 0, &[]);

    project.expect(RUN, 3, &["n1 opened its file of assertions, but no line arrived"]);
    project.expect(&format!("{RUN} --deterministic"), 1, &["assertion failed: sorted"]);
}

#[test]
#[ignore = "slow"]
fn search_that_reaches_no_declared_assertion_is_vacuous() {
    for (hit, code) in [(false, 3), (true, 0)] {
        let driver = format!(r#"report '"message":"sorted","condition":{hit},"hit":{hit}'"#);
        let Some(project) = with_commands(EMBEDDED, &[(DRIVER.0, &driver)]) else { return };
        project.expect(&format!("{SEARCH} --junit junit.xml"), code, &[]);
        assert_eq!(project.read("junit.xml").contains("not reached: sorted"), !hit);
        project.expect("summary", code, &[]);
    }
}
