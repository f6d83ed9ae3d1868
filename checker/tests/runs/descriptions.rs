//! The fields of descriptions, and client programs that make mistakes. The store is always correct.

use std::fs;

use serde_json::Value as Json;

use crate::fixtures::{MOODY, moody_store, write_http_store};
use crate::shared::machine::{self, Feature};
use crate::shared::{Output, Project, Run, Text};

const STORE: &str = r#"
run = "exec PYTHON {{here | quote}}/store.py {{set.status | quote}}"
nodes = 1
port = 8080
operations = ["read", "write"]
set = { status = "200", habits = "", note = "it's" }
"#;

const CARELESS: &str = r#"client = ["PYTHON", "careless.py", "{{set.habits}}"]"#;
const STARTER: &str = r#"client = ["PYTHON", "client.py"]"#;

/// A system whose client does all the work.
const QUEUE: &str = r#"
run = "exec sleep 1000"
nodes = 1
client = ["PYTHON", "one_queue.py", "{{set.refused}}"]
workloads = ["queue"]
set.refused = ""
"#;

/// Long enough that only a client which hangs is late, even on a busy machine.
const TIMEOUTS: &str = "timeout = 3\nreader_timeout = 2.5";

/// A project with the store, its clients, and a description of these parts.
fn project(description: &[&str]) -> Option<Project> {
    let project = Project::with_python(&[])?;
    write_http_store(&project);
    project.write("careless.py", include_str!("descriptions/careless.py"));
    project.write("one_queue.py", include_str!("descriptions/one_queue.py"));
    project.describe(description);
    Some(project)
}

/// Runs a test without faults, and checks its verdict. Returns the output, and the kinds of
/// mistakes in the results, which must also be in the output.
fn run(project: &Project, setting: &str, verdict: &str) -> (Output, Vec<String>) {
    let small = "--nemesis none --time-limit 2 --rate 60 --keys 1 --concurrency 2 --seed 1";
    let said = project.checker(&format!("run db.toml {small} --set {setting}")).finish();
    let results = project.results();
    assert_eq!(results["verdict"], verdict, "{setting}: {said}");
    said.lacks(&["\x1b"]);
    let kind = |mistake: &Json| {
        let (kind, count) = (mistake["kind"].as_str().expect("text"), &mistake["count"]);
        said.has(&[&format!("client mistake ({kind}, {count} time")]);
        kind.to_string()
    };
    let kinds = results["client_mistakes"].as_array().expect("a list").iter().map(kind).collect();
    (said, kinds)
}

#[test]
#[ignore = "slow"]
fn client_gets_its_settings_and_stays_alive_after_a_fail() {
    let Some(project) = project(&[STORE, CARELESS, TIMEOUTS]) else { return };
    // A client that repeats nothing of the request is as good as any.
    assert_eq!(run(&project, "habits=bare", "valid").1, [""; 0]);
    let settings = r#"{"habits":"bare","note":"it's","status":"200"}"#;
    let log = project.read("store/latest/nodes/clients.log");
    for timeout in ["3", "2.5"] {
        log.has(&[&format!("started n1 register {settings} {timeout}\n")]);
    }
    // With two nodes, the writer leaves a node after each `fail`.
    let two = STORE.replace("nodes = 1", "nodes = 2");
    project.describe(&[&two, CARELESS, TIMEOUTS]);
    assert_eq!(run(&project, "habits=abort", "valid").1, [""; 0]);
    project.read("store/latest/nodes/clients.log").has(&["alive after a fail"]);
}

#[test]
#[ignore = "slow"]
fn harmless_mistakes_are_named_beside_the_verdict() {
    let Some(project) = project(&[STORE, CARELESS, TIMEOUTS]) else { return };
    let (said, kinds) = run(&project, "habits=twice,stray,traceback,crash", "valid");
    assert_eq!(kinds, ["crash", "traceback", "repeated-reply", "stray-output"], "{said}");
    said.has(&["(exit code 1): KeyError: 'oops'", "OSError: \\u{1b}[2Jcleared", "debug \u{fffd}"]);
    project.read("store/latest/nodes/clients.log").has(&["KeyError: 'oops'"]);
}

#[test]
#[ignore = "slow"]
fn result_that_cannot_be_checked_is_never_valid() {
    let Some(project) = project(&[STORE, CARELESS, TIMEOUTS]) else { return };
    for (habit, kind, words) in [
        ("number", "malformed-reply", "its `value` is not a result of `read`"),
        ("huge", "huge-line", "end each reply with a line break"),
    ] {
        let (said, kinds) = run(&project, &format!("habits=,,,,,,{habit}"), "vacuous");
        assert_eq!(kinds, [kind], "{said}");
        said.has(&[words]);
        project.expect(said.line_after("  check again: checker "), 2, &[words]);
    }
}

#[test]
#[ignore = "slow"]
fn mismatch_is_tried_and_checked() {
    let description = "store = ['PYTHON', 'swapper.py', '{{set.habit}}']\nset.habit = ''";
    let fields = "operations = ['read', 'write', 'cas']";
    let Some(project) = project(&[description, fields, TIMEOUTS]) else { return };
    project.write("swapper.py", include_str!("descriptions/swapper.py"));
    for (habit, code, words) in [
        ("reports", 0, "mismatch: the key has another value, as expected"),
        ("silent", 0, r#"reply with the error ["mismatch", VALUE]"#),
        ("blind", 1, "check that the client compares the old value"),
    ] {
        project.expect(&format!("try db.toml --set habit={habit}"), code, &[words]);
    }
    run(&project, "habit=reports", "valid");
    project.history().has(&[r#""error":["mismatch"]"#]);
    run(&project, "habit=refuses", "invalid");
}

#[test]
#[ignore = "slow"]
fn client_that_hangs_is_replaced() {
    let Some(project) = project(&[STORE, CARELESS, TIMEOUTS]) else { return };
    // A late reply may be the fault of the system.
    assert_eq!(run(&project, "habits=,,,,,,,,,,late", "valid").1, [""; 0]);
    project.history().has(&["did not reply within 3 s"]);
    assert_eq!(run(&project, "habits=,,,,,,,,,,deaf", "valid").1, ["unread-request"]);
}

#[test]
#[ignore = "slow"]
fn misplaced_replies_prove_nothing_about_the_system() {
    let Some(project) = project(&[STORE, CARELESS, TIMEOUTS]) else { return };
    for habits in ["other-key", "old-id", "fail-first", "twice,bare"] {
        let (said, kinds) = run(&project, &format!("habits=,,,{habits}"), "vacuous");
        // The kind depends on whether the reply arrives before the next request.
        let expected = ["wrong-reply", "surplus-reply", "malformed-reply"];
        assert!(!kinds.is_empty() && kinds.iter().all(|it| expected.contains(&&**it)), "{said}");
        said.has(&["correct the client first"]);
    }
}

#[test]
#[ignore = "slow"]
fn status_that_follows_a_write_is_not_a_failure() {
    let Some(project) = project(&[]) else { return };
    for status in ["303", "408"] {
        project.describe(&[STORE, STARTER, TIMEOUTS]);
        assert_eq!(run(&project, &format!("status={status}"), "valid").1, [""; 0]);
        project.history().has(&[&format!(r#"["unknown","HTTP {status} "#)]);
        project.describe(&[STORE, CARELESS, TIMEOUTS]);
        let (said, kinds) = run(&project, &format!("status={status}"), "vacuous");
        assert_eq!(kinds, ["wrong-fail"], "{said}");
        said.has(&[&format!("`fail` with the error \"{status}\"")]);
    }
}

#[test]
#[ignore = "slow"]
fn nodes_have_roles_and_are_initialized_once() {
    let Some(project) = project(&[]) else { return };
    project.write_script("bin/found", r#"echo "$(uname -n) $*" >>"$1""#);
    let description = r#"
        nodes = 2
        roles = ["arbiter", "data"]
        clients = [2]
        port = 8080
        operations = ["read", "write"]
        path = ["{{here}}/b*"]
        files."conf/deep/status" = "200"
        processes.arbiter = "{% if role == 'arbiter' %}exec sleep 1000{% endif %}"
        processes.data = """{% if role == 'data' %}
            status=$(cat conf/deep/status)
            test ${#status} = 3 && exec PYTHON {{here | quote}}/store.py $status
        {% endif %}"""
        init = "found {{here | quote}}/founded {{set.name | quote}}"
        ready = "test -e {{here | quote}}/founded"
        leader = "{% if number == 2 %}true{% endif %}"
        set.name = "it's"
    "#;
    project.describe(&[description, STARTER]);
    let steps = ["n2 serves clients", "read k0: ok", "n2 leads", "restarted n2"];
    project.expect("try db.toml", 0, &steps);
    assert_eq!(project.read("founded"), format!("n1 {}/founded it's\n", project.dir.display()));
}

#[test]
#[ignore = "slow"]
fn bad_command_is_explained_in_one_line() {
    let Some(project) = project(&[]) else { return };
    let hangs = "did not end on n1 within 0.5 s; correct the command, or raise `command_timeout`";
    let hooks = ["setup", "version", "init", "ready", "leader"].map(|hook| {
        (format!("command_timeout = 0.5\n{hook} = 'sleep 1000'"), format!("`{hook}` {hangs}"))
    });
    let pasted = [
        ("setup = 'ls {{here}}/store.py'", "write {{here | quote}}"),
        ("setup = 'echo {{set.note}}'", "set.note is \"it's\"; write {{set.note | quote}}"),
    ];
    for (fields, why) in hooks.into_iter().chain(pasted.map(|(a, b)| (a.into(), b.into()))) {
        project.describe(&[STORE, STARTER, &fields]);
        project.expect("try db.toml", 1, &[]).line_after("checker: ").has(&[&why]);
    }
    let once = STORE.replace("run =", "processes.init = 'true'\nprocesses.store =");
    project.describe(&[&once, STARTER]);
    project.expect("try db.toml", 1, &["to the field `init`"]);
}

#[test]
#[ignore = "slow"]
fn exit_quotes_the_process_that_ended_and_not_its_talkative_neighbour() {
    let Some(project) = project(&[]) else { return };
    let neighbour = "port = 8080\nprocesses.watch = 'while echo fatal: no db; do sleep 0.01; done'";
    for (command, quoted) in [("echo bad format; ", "db: bad format"), ("", "its process db")] {
        let ending = format!("processes.db = '{command}sleep 0.3; exit 1'");
        project.describe(&[neighbour, &ending, STARTER]);
        project.expect("try db.toml", 1, &[quoted]).lacks(&["no db"]);
    }
}

#[test]
#[ignore = "slow"]
fn function_that_never_succeeds_is_not_a_crash() {
    let Some(project) = project(&[QUEUE, TIMEOUTS]) else { return };
    let (said, _) = run(&project, "refused=drain", "vacuous");
    said.has(&["check that the client supports `drain`"]);
}

#[test]
#[ignore = "slow"]
fn function_that_always_fails_is_not_called_slow() {
    let Some(project) = project(&[QUEUE, TIMEOUTS]) else { return };
    let (said, _) = run(&project, "refused=dequeue", "vacuous");
    said.lacks(&["slow"]).line_with("`dequeue` failed").has(&["last with: unknown op"]);
}

#[test]
#[ignore = "slow"]
fn command_with_a_setting_of_several_lines_is_one_line_that_repeats_it() {
    let Some(project) = project(&[QUEUE, "setup = 'false'"]) else { return };
    let setting = "refused=it's\n\\\x1b[31m7\u{85}";
    let said = project.checker(&format!("run db.toml --seeds 1 --set {setting}")).finish();
    let command = said.lines().find_map(|line| line.split_once("  checker run")).expect(&said).1;
    project.shell(&format!("printf '<%s>' {command}"), 0, &[&format!("<{setting}>")]);
    said.lacks(&["\x1b"]);
}

#[test]
#[ignore = "slow"]
fn failed_start_ends_with_results() {
    let Some(project) = project(&[]) else { return };
    let hangs = "command_timeout = 0.5\nHOOK = 'sleep 1000'";
    for hook in ["setup", "init"] {
        project.describe(&[QUEUE, &hangs.replace("HOOK", hook)]);
        project.expect(&format!("run db.toml --nemesis none --store {hook}"), 255, &[]);
        let results = project.json(format!("{hook}/latest/results.json"));
        assert_eq!(results["exit_code"], 255);
        assert_eq!(results["verdict"], "vacuous");
        results["reasons"][0].as_str().expect("text").has(&[&format!("`{hook}` did not end")]);
        project.expect(&format!("summary {hook}"), 4, &["unfinished"]);
    }
}

#[test]
#[ignore = "slow"]
fn system_that_serves_nothing_in_the_end_has_crashed() {
    let Some(project) = project(&[QUEUE, TIMEOUTS]) else { return };
    let (said, _) = run(&project, "refused=drain,rest", "crashed");
    said.has(&["final write of k0 failed"]).lacks(&["supports"]);
}

#[test]
#[ignore = "slow"]
fn failed_start_names_cause_remedy_and_log() {
    let Some(project) = project(&[]) else { return };
    project.describe(&[&QUEUE.replace("sleep", "no-such-db"), "install = 'get it'\nport = 8080"]);
    let said = project.expect("run db.toml --nemesis none", 254, &[]);
    project.read(said.line_after("  whole log: ")).has(&["no-such-db"]);
    project.checker("run db.toml --nemesis none --junit junit.xml").finish();
    let xml = project.read("junit.xml");
    let message = xml.split("message=\"").nth(1).and_then(|rest| rest.split('"').next());
    message.expect(&xml).has(&["no-such-db", "to install it: get it"]);
}

#[test]
#[ignore = "slow"]
fn client_that_fails_the_first_read_gets_a_remedy() {
    let Some(project) = project(&[]) else { return };
    project.write("mute.py", "import sys\nsys.stdin.read()\n");
    for (client, remedy) in [("one_queue.py", "reply `ok`"), ("mute.py", "flush it")] {
        project.describe(&[&QUEUE.replace("one_queue.py", client), "start_timeout = 1"]);
        let said = project.expect("run db.toml --nemesis none --set refused=read", 255, &[]);
        said.line_after("checker: db.toml: client: ").has(&["k1000000000", remedy]);
        said.lacks(&["last log lines"]);
    }
}

#[test]
#[ignore = "slow"]
fn leader_command_that_starts_to_hang_is_reported_once() {
    let Some(project) = project(&[]) else { return };
    // The file exists from the first operation of the load on.
    let leader = "leader = 'if test -e {{here | quote}}/k0.queue; then sleep 1000; fi'";
    project.describe(&[QUEUE, TIMEOUTS, leader, "command_timeout = 2"]);
    let small = "--nemesis none --time-limit 5 --rate 20 --keys 1 --concurrency 2";
    let said = project.checker(&format!("run db.toml {small}")).finish();
    said.has_once(&["`leader` did not end on n1 within 2 s"]);
    said.has(&["faults may miss the leader"]);
}

#[test]
#[ignore = "slow"]
fn program_of_a_store_may_be_a_file_beside_the_description() {
    let Some(project) = moody_store() else { return };
    project.write_program("my-store", &format!("#!{}\n{MOODY}", machine::python().unwrap()));
    project.describe(&["store = ['my-store', 'none']", "operations = ['read', 'write']"]);
    project.expect("try db.toml", 0, &[]);
}

#[test]
#[ignore = "slow"]
fn trial_waits_for_late_writes_and_asks_no_single_node_to_fail_over() {
    let Some(project) = project(&[]) else { return };
    let read = |name: &str| fs::read_to_string(format!("../scripts/calibration/{name}")).unwrap();
    project.write("application.py", read("application.py"));
    project.describe(&[&read("application.toml").replace("python3", "PYTHON")]);
    let steps = ["restarted n1 (db): all nodes are ready", "killed n2 (app): a write succeeded"];
    let line = "try db.toml --set switches=lags,exits --set promise=eventual";
    project.expect(line, 0, &steps);

    let run = "run db.toml --set switches=lags --set promise=set-final --nemesis terminate:db,kill:app --rate 20 --keys 1 --time-limit 2 --deterministic";
    if machine::has(Feature::Scheduler) {
        project.expect(run, 0, &[]);
        let history = project.history();
        assert_eq!(history.matches(" before the final reads").count(), 3, "each node is restarted");
        project.expect("verify store/latest", 0, &["set final"]);
    }
}
