//! The field `commands`, and the assertions of nodes, clients and commands.

use std::collections::BTreeSet;
use std::time::Instant;

use crate::fixtures::{
    DRIVER, EMBEDDED, REPORT, SERVER, finish_shrinking, own_server, with_commands, write_http_store,
};
use crate::shared::{Output, Project, Run, Text, cases, eventually, interrupt, json_lines};

const MODES: [&str; 2] = ["", " --deterministic"];
const RUN: &str = "run db.toml --time-limit 3 --nemesis-interval 1 --seed 1";

/// The type and the name of each event of a command in the latest run; that of a fault is `fault`.
fn events(project: &Project) -> Vec<(String, String)> {
    let event = |event: &serde_json::Value| match event["f"].as_str()? {
        "run-command" => Some((event["type"].as_str()?.into(), event["value"][0].as_str()?.into())),
        "kill" | "power-loss" => Some((String::from("fault"), String::new())),
        _ => None,
    };
    json_lines(&project.history()).iter().filter_map(event).collect()
}

cases! {
    "test_commands.txt" in with_commands(EMBEDDED, &[]);
    slow singleton_runs_once_and_may_outlast_the_faults,
    slow killed_commands_are_no_failure_and_leave_out_finally,
    slow search_whose_finally_never_runs_is_vacuous,
    slow command_that_fails_in_a_clean_environment_leads_to_the_field_env,
    slow one_unreadable_assertion_leaves_a_search_vacuous,
}

#[test]
#[ignore = "slow"]
fn each_prefix_runs_at_its_time_and_faults_spare_the_commands() {
    let repeated = ["anytime_a", "parallel_driver_a", "serial_driver_a"];
    let names = ["first_a", "first_b", "eventually_a", "finally_a"].into_iter().chain(repeated);
    let mut commands = Vec::from_iter(names.map(|name| (name, "sleep 0.1")));
    commands.extend([("helper_a", "false"), ("README", "false")]);
    for (description, faults) in [(SERVER, "kill"), (EMBEDDED, "power-loss")] {
        let Some(project) = with_commands(description, &commands) else { return };
        let line = format!(
            "run db.toml --time-limit 10 --seed 1 --seeds 1 --rate 20 --nemesis {faults} --deterministic"
        );
        project.expect(&line, 3, &["1 seed: 1 valid", "[ending-missing]", "[command-missing]"]);
        let events = events(&project);

        let invoked = events.iter().filter(|(kind, _)| kind == "invoke");
        let started = Vec::from_iter(invoked.map(|(_, name)| name.as_str()));
        assert!(events[0].1.starts_with("first_"));
        assert_eq!(events[1], ("ok".into(), events[0].1.clone()));
        let [_, between @ .., "finally_a"] = &started[..] else { panic!("{started:?}") };
        assert_eq!(BTreeSet::from_iter(between.iter().copied()), repeated.into());

        let mut running: Vec<&str> = Vec::new();
        let mut most_parallel = 0;
        for (kind, name) in &events {
            match kind.as_str() {
                "invoke" => running.push(name),
                "ok" => _ = running.remove(running.iter().position(|other| other == name).unwrap()),
                "fault" => assert!(description == SERVER || running.is_empty(), "{events:?}"),
                _ => panic!("{events:?}"),
            }
            let drivers = running.iter().filter(|name| name.contains("_driver_")).count();
            assert!(drivers == 1 || !running.contains(&"serial_driver_a"), "{events:?}");
            most_parallel = most_parallel.max(drivers);
        }
        assert!(most_parallel > 1 && events.iter().any(|(kind, _)| kind == "fault"), "{events:?}");
    }
}

#[test]
#[ignore = "slow"]
fn spared_commands_run_between_slow_faults() {
    let Some(project) = with_commands(EMBEDDED, &[("serial_driver_a", "touch a")]) else { return };
    project.expect(&format!("{RUN} --deterministic"), 0, &[]);
    let events = events(&project);
    let is_between =
        |events: &[(String, String)]| events[0].0 == "fault" && events[1].0 == "invoke";
    assert!(events.windows(2).filter(|pair| is_between(pair)).count() >= 3, "{events:?}");
}

#[test]
#[ignore = "slow"]
fn one_finally_script_adds_an_invariant_to_a_test_with_a_client() {
    let description = "run = 'exec PYTHON {{here | quote}}/store.py 200'\nnodes = 1\nport = 8080
        client = ['PYTHON', 'client.py']\noperations = ['read', 'write']\ncommands = 'commands'";
    let run = "run db.toml --time-limit 2 --rate 30 --keys 1 --concurrency 2 --nemesis none --seed 1 --deterministic";
    for (script, code) in [("test \"$NODES\" = n1", 0), ("printf '<b>\\033[2Jlost\\n'; exit 3", 1)]
    {
        let Some(project) = with_commands(description, &[("finally_sum", script)]) else { return };
        write_http_store(&project);
        let said = project.expect(run, code, &[]);
        project.expect("verify store/latest/history.jsonl", 0, &[]);
        if code == 1 {
            said.has(&["the command finally_sum failed at ", "exit status: 3", "lost"]);
            said.lacks(&["\x1b"]);
            project.read("store/latest/report.html").lacks(&["<b>\x1b"]);
        }
    }
}

#[test]
#[ignore = "slow"]
fn command_without_a_result_gets_one_line_and_no_accusation() {
    for (name, script, code, words) in [
        ("first_a", "sleep 1000", 2, "first_a did not end within 1 s"),
        ("parallel_driver_b", "sleep 1000", 2, "parallel_driver_b did not end within 1 s"),
        ("finally_a", "sleep 1000", 2, "raise `command_timeout`"),
        ("finally_a", "no-such-program", 3, "finally_a could not start a program"),
    ] {
        let commands = [DRIVER, (name, script)];
        let description = format!("{SERVER}\ncommand_timeout = 1");
        let Some(project) = with_commands(&description, &commands) else { return };
        project.expect(&format!("{RUN} --rate 20 --nemesis none --deterministic"), code, &[words]);
    }
}

#[test]
#[ignore = "slow"]
fn interrupt_kills_a_command_that_does_not_end() {
    let commands = [("singleton_driver_a", "touch started; sleep 1000")];
    let description = format!("{SERVER}\ncommand_timeout = 300");
    let Some(project) = with_commands(&description, &commands) else { return };
    let checker = project.checker("run db.toml --time-limit 600 --nemesis none").start();
    eventually("the command runs", || project.exists("store/latest/nodes/commands/started"));
    interrupt(&checker);

    // After its timeout, the run would be unknown.
    Output::of(checker).expect(3, &["singleton_driver_a: 1 killed"]);
}

#[test]
fn directory_that_cannot_run_is_refused_in_one_line() {
    let Some(project) = with_commands(EMBEDDED, &[]) else { return };
    let refused = |words: &str| _ = project.expect(RUN, 254, &[words]).trim_end().has_one_line();
    refused("has none; start the names");
    project.write_script("commands/finally_a", "true");
    refused("has no driver");
    project.write("commands/parallel_driver_a", "#!/bin/sh\n");
    refused("parallel_driver_a: it is not executable; run `chmod +x`");
    project.write_script("commands/parallel_driver_a", "true");
    project.write("commands/parallel_driver_a", "#!/bin/sh\r\ntrue\r\n");
    refused("dos2unix");
    project.describe(&["commands = 'commands'\nrun = 'db'"]);
    refused("add port or ready");
}

#[test]
#[ignore = "slow"]
fn assertion_survives_later_processes_and_starts_that_empty_its_file() {
    let fields =
        r#""message":"<b>sorted","location":{"file":"db.c","begin_line":7},"details":{"at":3}"#;
    let node = format!(
        "{REPORT}
        if [ -e ../once ] && [ ! -e ../twice ]; then touch ../twice; report '{fields},\"condition\":false'; fi
        touch ../once; report '{fields},\"condition\":true'; exec sleep 1000"
    );
    // The node has reported before it counts as ready, and so before a kill.
    let Some(project) = with_commands(&own_server("test -e ../once"), &[DRIVER]) else { return };
    project.write_script("node", &node);
    project.expect(&format!("{RUN} --nemesis none --deterministic"), 0, &[]);

    let parts = ["assertion failed: <b>sorted (always in db.c:7), reported by n1 at "];
    project.expect(&format!("{RUN} --nemesis kill --deterministic"), 1, &parts);
    let results = project.results();
    assert_eq!(results["findings"][0]["rule"], "assertion");
    let first_fault = &results["faults"][0];
    let failed_ns = results["assertions"][0]["failed_ns"].as_u64();
    assert!(first_fault["begun_ns"].as_u64() < failed_ns, "{results}");
    assert!(failed_ns < results["faults"][1]["healed_ns"].as_u64(), "{results}");
    project.read("store/latest/report.html").lacks(&["<b>sorted"]);
}

#[test]
#[ignore = "slow"]
fn assertions_of_clients_commands_and_dying_nodes_count_in_both_modes() {
    let failure = r#"report '"message":"sorted","condition":false'"#;
    let client = "run = 'exec PYTHON {{here | quote}}/store.py 200'\nnodes = 1\nport = 8080
        client = ['./reporter', 'PYTHON', 'client.py']\noperations = ['read', 'write']";
    let dying = own_server("false").replace("/node", "/reporter false");
    for mode in MODES {
        for (description, driver, reporter) in [
            (client, "true", "a client"),
            (SERVER, failure, "parallel_driver_a"),
            (&dying, "true", "n1"),
        ] {
            let commands = [("parallel_driver_a", driver)];
            let Some(project) = with_commands(description, &commands) else { return };
            write_http_store(&project);
            project.write_script("reporter", &format!("{REPORT}\n{failure}\nexec \"$@\""));
            let line =
                format!("run db.toml --time-limit 1 --concurrency 1 --rate 5 --nemesis none{mode}");
            project.expect(&line, 1, &[&format!("sorted (always), reported by {reporter} at")]);
        }
    }
}

#[test]
#[ignore = "slow"]
fn broken_or_endless_line_is_never_valid_and_hides_no_failure() {
    let file = r#">>"$ANTITHESIS_OUTPUT_DIR/sdk.jsonl""#;
    let failure = r#"echo '{"antithesis_assert":{"message":"sorted","condition":false}}'"#;
    for (script, code, words) in [
        (format!("echo '{{oops' {file}"), 3, "sdk.jsonl:1: it is not JSON"),
        (format!("printf '{{\"a\":False}}' {file}"), 3, "it is not JSON"),
        (format!("{failure} {file}; sleep 4; : {}", &file[1..]), 1, "the file was emptied"),
        (format!("(echo '{{oops'; {failure}) {file}"), 1, "sorted"),
        (format!("head -c 3000000 /dev/zero {file}"), 2, "more than 2 MiB of assertions"),
    ] {
        let commands = [DRIVER, ("finally_a", script.as_str())];
        let Some(project) = with_commands(SERVER, &commands) else { return };
        let line = format!("{RUN} --nemesis none --budget log=2m,line=1m --deterministic");
        project.expect(&line, code, &[words]);
    }
}

#[test]
#[ignore = "slow"]
fn trial_reports_a_failed_assertion() {
    let commands = [DRIVER, ("finaly_a", "true"), ("helper_a", "true")];
    let Some(project) = with_commands(&own_server("test -e up"), &commands) else { return };
    for (condition, code) in [(true, 0), (false, 1)] {
        let report = format!(r#"report '"message":"sorted","condition":{condition}'"#);
        let node = format!("set -eu\n{REPORT}\n{report}\ntouch up; exec sleep 1000");
        project.write_script("node", &node);
        let said = project.expect("try db.toml", code, &[]);
        assert_eq!(said.contains("assertion failed: sorted"), !condition, "{said}");
        said.has(&["not those of commands: finaly_a\n"]);
    }
}

#[test]
#[ignore = "slow"]
fn search_shrinks_a_failed_assertion_and_lists_those_that_no_seed_reached() {
    let driver = r#"report '"message":"full","assert_type":"sometimes","condition":false'
        if [ -e ../written ] && [ ! -e data ]; then report '"message":"data survives","condition":false'; fi
        touch data ../written"#;
    let Some(project) = with_commands(EMBEDDED, &[("serial_driver_a", driver)]) else { return };
    let started = Instant::now();
    let line = "search db.toml --seed 1 --seeds 2 --jobs 1 --time-limit 12";
    let parts = [
        "invalid in 2 seeds, first in 1: assertion failed: data survives",
        "not reached: full (sometimes)",
    ];
    let said = project.expect(line, 1, &parts);
    finish_shrinking(&project, said, started).has(&["invalid · 1 of "]);

    // The run has its own copy of the commands.
    let project = project.moved_to("moved");
    project.expect("run --replay store/latest", 1, &["repeated exactly"]);
}

#[test]
#[ignore = "slow"]
fn search_continues_from_the_first_pass_of_an_assertion() {
    // Two runs have the same message only if they are the same up to the second start.
    let node = r#"if [ -e ../once ] && mkdir ../twice; then
            report "\"message\":\"$(date +%s%N) $(od -An -N4 -tu4 /dev/urandom)\",\"assert_type\":\"reachability\""
        fi; touch ../once; exec sleep 1000"#;
    let Some(project) = with_commands(&own_server("true"), &[DRIVER]) else { return };
    project.write_script("node", &format!("{REPORT}\n{node}"));
    let search = "search db.toml --seed 1 --seeds 4 --jobs 1 --time-limit 4 --nemesis kill";
    project.expect(search, 0, &["assertions: 2 in all"]);
    project.expect(&format!("{search} --without feedback"), 0, &["assertions: 4 in all"]);
}

/// Copies programs of this machine with their libraries, as an image would have them.
const UNPACK_IMAGE: &str = r#"root=image:1,2; mkdir -p $root/bin; for name in sh sleep; do
    file=$(command -v $name) && cp -L "$file" $root/bin/ || exit
    for library in $(ldd "$file" | grep -o '/[^ ]*'); do cp -L --parents "$library" $root; done
done"#;

#[test]
#[ignore = "slow"]
fn node_runs_in_its_image_with_its_names_and_never_changes_it() {
    let node = r#"set -e; test ! -e /usr/bin/env; test ! -e /scratch; : >/scratch; : >>/bin/marker
        if (: >{{here | quote}}/image:1,2/marker); then exit 1; fi
        read name </proc/sys/kernel/hostname; test "$name" = {{node}}
        echo {{node}} >>/var/lib/db/starts; test -s starts; exec sleep 1000"#;
    let description = format!(
        "commands = 'commands'\nroot = 'image:1,2'\nvolume = '/var/lib/db'\nhostnames = ['db0', 'db1']
        ready = 'test -s /var/lib/db/starts'\nrun = '''{node}'''"
    );
    let driver = "test \"$NODES\" = db0,db1 && getent hosts db1 | grep 10.77.0.2";
    let commands = [("parallel_driver_a", driver)];
    let Some(project) = with_commands(&description, &commands) else { return };
    project.shell(UNPACK_IMAGE, 0, &[]);
    let listing = || project.shell(r"find image:1,2 -printf '%p %s %T@\n'", 0, &[]).out;
    let before = listing();

    for mode in MODES {
        project.expect(&format!("{RUN} --nemesis kill,power-loss,pause{mode}"), 0, &[]);
    }
    project.expect("run --replay store/latest", 0, &["repeated exactly"]);
    assert_eq!(listing(), before);

    project.remove("image:1,2/bin/sh");
    project.checker(RUN).finish().has(&["`root` has no /bin/sh"]);
    project.describe(&["commands = 'commands'\nroot = 'image:1,2'\nnodes = 1\nrun = 'exec sleep 1000'\nready = 'sleep 0'"]);
    project.write("commands/parallel_driver_a", "#!/bin/sh\n");
    project.expect(&format!("{RUN} --nemesis kill --deterministic"), 0, &[]);
    // The image has no interpreter for the command, which then runs in it.
    project.describe(&["commands = 'commands'\nroot = 'image:1,2'"]);
    project.remove("image:1,2/bin/sleep");
    project.expect(&format!("{RUN} --deterministic"), 3, &["could not start a program"]);
    project.remove("image:1,2");
    project.checker(RUN).finish().has(&["root: no directory"]);
}
