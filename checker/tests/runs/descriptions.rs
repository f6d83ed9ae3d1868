//! The fields of descriptions, and client programs that make mistakes. The store is always correct.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use serde_json::Value as Json;
use tempfile::TempDir;

use super::{read_json, shared, systems, text};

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

/// A directory with the store and both clients. The shell would split its name.
pub struct Project {
    _parent: TempDir,
    pub dir: PathBuf,
    pub python: String,
}

impl Project {
    /// `None` if this machine lacks Python or a sandbox.
    pub fn new() -> Option<Project> {
        let parent = tempfile::tempdir().expect("a directory");
        let dir = parent.path().join("my store");
        fs::create_dir(&dir).expect("ours");
        let project = Project { python: systems::python(&dir)?, dir, _parent: parent };
        assert_eq!(project.checker("new starter").0, 0);
        project.write("store.py", include_str!("descriptions/store.py"));
        project.write("careless.py", include_str!("descriptions/careless.py"));
        project.write("one_queue.py", include_str!("descriptions/one_queue.py"));
        Some(project)
    }

    /// The same project, after its directory was renamed.
    pub fn moved_to(self, dir: &std::path::Path) -> Project {
        Project { dir: dir.to_path_buf(), ..self }
    }

    pub fn write(&self, name: &str, text: &str) {
        fs::write(self.dir.join(name), text).expect("ours");
    }

    pub fn read(&self, name: &str) -> String {
        String::from_utf8_lossy(&fs::read(self.dir.join(name)).expect(name)).into_owned()
    }

    /// Writes `db.toml` as an editor on Windows does.
    pub fn describe(&self, parts: &[&str]) {
        let text = parts.join("\n").replace("PYTHON", &self.python).replace('\n', "\r\n");
        self.write("db.toml", &format!("\u{feff}{text}"));
    }

    /// Returns the exit code and the output.
    pub fn checker(&self, line: &str) -> (i32, String) {
        let mut command = shared::checker();
        // A failed trial keeps its files.
        command.current_dir(&self.dir).env("TMPDIR", &self.dir).args(line.split(' '));
        let output = command.output().expect("it was built");
        (output.status.code().expect("no signal"), text(&output))
    }

    /// Runs a test without faults, and checks its verdict. Returns the output, and the kinds of
    /// mistakes in the results, which must also be in the output.
    fn run(&self, setting: &str, verdict: &str) -> (String, Vec<String>) {
        let small = "--nemesis none --time-limit 2 --rate 60 --keys 1 --concurrency 2 --seed 1";
        let (_, said) = self.checker(&format!("run db.toml {small} --set {setting}"));
        let results = read_json(&self.dir.join("store/latest/results.json"));
        assert_eq!(results["verdict"], verdict, "{setting}: {said}");
        assert!(!said.contains('\x1b'), "{said:?}");
        let kind = |mistake: &Json| {
            let (kind, count) = (mistake["kind"].as_str().expect("text"), &mistake["count"]);
            assert!(said.contains(&format!("client mistake ({kind}, {count} time")), "{said}");
            kind.to_string()
        };
        let kinds = results["client_mistakes"].as_array().expect("a list").iter().map(kind);
        let kinds = kinds.collect();
        (said, kinds)
    }
}

#[test]
#[ignore = "slow"]
fn client_gets_its_settings_and_stays_alive_after_a_fail() {
    let Some(project) = Project::new() else { return };
    project.describe(&[STORE, CARELESS, TIMEOUTS]);
    // A client that repeats nothing of the request is as good as any.
    assert_eq!(project.run("habits=bare", "valid").1, [""; 0]);
    let settings = r#"{"habits":"bare","note":"it's","status":"200"}"#;
    let log = project.read("store/latest/nodes/clients.log");
    for timeout in ["3", "2.5"] {
        assert!(log.contains(&format!("started n1 register {settings} {timeout}\n")), "{log}");
    }
    // With two nodes, the writer leaves a node after each `fail`.
    let two = STORE.replace("nodes = 1", "nodes = 2");
    project.describe(&[&two, CARELESS, TIMEOUTS]);
    assert_eq!(project.run("habits=abort", "valid").1, [""; 0]);
    let log = project.read("store/latest/nodes/clients.log");
    assert!(log.contains("alive after a fail"), "{log}");
}

#[test]
#[ignore = "slow"]
fn harmless_mistakes_are_named_beside_the_verdict() {
    let Some(project) = Project::new() else { return };
    project.describe(&[STORE, CARELESS, TIMEOUTS]);
    let (said, kinds) = project.run("habits=twice,stray,traceback,crash", "valid");
    assert_eq!(kinds, ["crash", "traceback", "repeated-reply", "stray-output"], "{said}");
    for cause in ["(exit code 1): KeyError: 'oops'", "OSError: \\u{1b}[2Jcleared", "debug \u{fffd}"]
    {
        assert!(said.contains(cause), "{cause}: {said}");
    }
    assert!(project.read("store/latest/nodes/clients.log").contains("KeyError: 'oops'"));
    for (habit, kind) in [("number", "malformed-reply"), ("huge", "huge-line")] {
        let (said, kinds) = project.run(&format!("habits=,,,,,,{habit}"), "valid");
        assert_eq!(kinds, [kind], "{said}");
    }
}

#[test]
#[ignore = "slow"]
fn client_that_hangs_is_replaced() {
    let Some(project) = Project::new() else { return };
    project.describe(&[STORE, CARELESS, TIMEOUTS]);
    // A late reply may be the fault of the system.
    assert_eq!(project.run("habits=,,,,,,,,,,late", "valid").1, [""; 0]);
    assert!(project.read("store/latest/history.jsonl").contains("did not reply within 3 s"));
    assert_eq!(project.run("habits=,,,,,,,,,,deaf", "valid").1, ["unread-request"]);
}

#[test]
#[ignore = "slow"]
fn misplaced_replies_prove_nothing_about_the_system() {
    let Some(project) = Project::new() else { return };
    project.describe(&[STORE, CARELESS, TIMEOUTS]);
    for habits in ["other-key", "old-id", "fail-first", "twice,bare"] {
        let (said, kinds) = project.run(&format!("habits=,,,{habits}"), "vacuous");
        // The kind depends on whether the reply arrives before the next request.
        let expected = ["wrong-reply", "surplus-reply", "malformed-reply"];
        assert!(!kinds.is_empty() && kinds.iter().all(|it| expected.contains(&&**it)), "{said}");
        assert!(said.contains("correct the client first"), "{said}");
    }
}

#[test]
#[ignore = "slow"]
fn status_that_follows_a_write_is_not_a_failure() {
    let Some(project) = Project::new() else { return };
    for status in ["303", "408"] {
        project.describe(&[STORE, STARTER, TIMEOUTS]);
        assert_eq!(project.run(&format!("status={status}"), "valid").1, [""; 0]);
        let history = project.read("store/latest/history.jsonl");
        assert!(history.contains(&format!(r#"["unknown","HTTP {status} "#)), "{history}");
        project.describe(&[STORE, CARELESS, TIMEOUTS]);
        let (said, kinds) = project.run(&format!("status={status}"), "vacuous");
        assert_eq!(kinds, ["wrong-fail"], "{said}");
        assert!(said.contains(&format!("`fail` with the error \"{status}\"")), "{said}");
    }
}

#[test]
#[ignore = "slow"]
fn nodes_have_roles_and_are_initialized_once() {
    let Some(project) = Project::new() else { return };
    fs::create_dir(project.dir.join("bin")).expect("ours");
    super::write_script(&project.dir.join("bin/found"), r#"echo "$(uname -n) $*" >>"$1""#);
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
    let (code, said) = project.checker("try db.toml");
    assert_eq!(code, 0, "{said}");
    for step in ["n2 serves clients", "read k0: ok", "n2 leads", "restarted n2"] {
        assert!(said.contains(step), "{step}: {said}");
    }
    assert_eq!(project.read("founded"), format!("n1 {}/founded it's\n", project.dir.display()));
}

#[test]
#[ignore = "slow"]
fn bad_command_is_explained_in_one_line() {
    let Some(project) = Project::new() else { return };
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
        let (code, said) = project.checker("try db.toml");
        let line = said.lines().find(|line| line.starts_with("checker: "));
        assert!(code == 1 && line.is_some_and(|line| line.contains(&why)), "{fields}: {said}");
    }
    let once = STORE.replace("run =", "processes.init = 'true'\nprocesses.store =");
    project.describe(&[&once, STARTER]);
    let (code, said) = project.checker("try db.toml");
    assert!(code == 1 && said.contains("to the field `init`"), "{said}");
}

#[test]
#[ignore = "slow"]
fn exit_quotes_the_process_that_ended_and_not_its_talkative_neighbour() {
    let Some(project) = Project::new() else { return };
    let neighbour = "port = 8080\nprocesses.watch = 'while echo fatal: no db; do sleep 0.01; done'";
    for (command, quoted) in [("echo bad format; ", "db: bad format"), ("", "its process db")] {
        let ending = format!("processes.db = '{command}sleep 0.3; exit 1'");
        project.describe(&[neighbour, &ending, STARTER]);
        let (code, said) = project.checker("try db.toml");
        assert!(code == 1 && said.contains(quoted) && !said.contains("no db"), "{said}");
    }
}

#[test]
#[ignore = "slow"]
fn function_that_never_succeeds_is_not_a_crash() {
    let Some(project) = Project::new() else { return };
    project.describe(&[QUEUE, TIMEOUTS]);
    let (said, _) = project.run("refused=drain", "vacuous");
    assert!(said.contains("check that the client supports `drain`"), "{said}");
}

#[test]
#[ignore = "slow"]
fn function_that_always_fails_is_not_called_slow() {
    let Some(project) = Project::new() else { return };
    project.describe(&[QUEUE, TIMEOUTS]);
    let (said, _) = project.run("refused=dequeue", "vacuous");
    let line = said.lines().find(|line| line.contains("`dequeue` failed")).expect(&said);
    assert!(line.contains("last with: unknown op") && !said.contains("slow"), "{said}");
}

#[test]
#[ignore = "slow"]
fn command_with_a_setting_of_several_lines_is_one_line_that_repeats_it() {
    let Some(project) = Project::new() else { return };
    project.describe(&[QUEUE, "setup = 'false'"]);
    let setting = "refused=it's\n\\\x1b[31m7\u{85}";
    let (_, said) = project.checker(&format!("run db.toml --seeds 1 --set {setting}"));
    let command = said.lines().find_map(|line| line.split_once("  checker run")).expect(&said).1;
    let words = Command::new("bash").args(["-c", &format!("printf '<%s>' {command}")]).output();
    assert!(text(&words.expect("it runs")).contains(&format!("<{setting}>")), "{said}");
    assert!(!said.contains('\x1b'), "{said:?}");
}

#[test]
#[ignore = "slow"]
fn failed_start_ends_with_results() {
    let Some(project) = Project::new() else { return };
    let hangs = "command_timeout = 0.5\nHOOK = 'sleep 1000'";
    for hook in ["setup", "init"] {
        project.describe(&[QUEUE, &hangs.replace("HOOK", hook)]);
        let (code, said) = project.checker(&format!("run db.toml --nemesis none --store {hook}"));
        let results = read_json(&project.dir.join(hook).join("latest/results.json"));
        assert!(code == 255 && results["exit_code"] == 255, "{said}");
        assert_eq!(results["verdict"], "vacuous");
        let reason = results["reasons"][0].as_str().expect("text");
        assert!(reason.contains(&format!("`{hook}` did not end")), "{reason}");
        let (code, said) = project.checker(&format!("summary {hook}"));
        assert!(code == 4 && said.contains("unfinished"), "{said}");
    }
}

#[test]
#[ignore = "slow"]
fn system_that_serves_nothing_in_the_end_has_crashed() {
    let Some(project) = Project::new() else { return };
    project.describe(&[QUEUE, TIMEOUTS]);
    let (said, _) = project.run("refused=drain,rest", "crashed");
    assert!(said.contains("final write of k0 failed") && !said.contains("supports"), "{said}");
}

#[test]
#[ignore = "slow"]
fn failed_start_names_cause_remedy_and_log() {
    let Some(project) = Project::new() else { return };
    project.describe(&[&QUEUE.replace("sleep", "no-such-db"), "install = 'get it'\nport = 8080"]);
    let (code, said) = project.checker("run db.toml --nemesis none");
    let log = said.lines().find_map(|line| line.strip_prefix("  whole log: ")).expect(&said);
    assert!(code == 255 && project.read(log).contains("no-such-db"), "{said}");
    project.checker("run db.toml --nemesis none --junit junit.xml");
    let xml = project.read("junit.xml");
    let message = xml.split("message=\"").nth(1).and_then(|rest| rest.split('"').next());
    let message = message.expect(&xml);
    assert!(message.contains("no-such-db") && message.contains("to install it: get it"), "{xml}");
}

#[test]
#[ignore = "slow"]
fn client_that_fails_the_first_read_gets_a_remedy() {
    let Some(project) = Project::new() else { return };
    project.write("mute.py", "import sys\nsys.stdin.read()\n");
    for (client, remedy) in [("one_queue.py", "reply `ok`"), ("mute.py", "flush it")] {
        project.describe(&[&QUEUE.replace("one_queue.py", client), "start_timeout = 1"]);
        let (code, said) = project.checker("run db.toml --nemesis none --set refused=read");
        let line = said.lines().find(|line| line.starts_with("checker: db.toml: client: "));
        let line = line.expect(&said);
        assert!(code == 255 && line.contains("k1000000000") && line.contains(remedy), "{said}");
        assert!(!said.contains("last log lines"), "{said}");
    }
}

#[test]
#[ignore = "slow"]
fn leader_command_that_starts_to_hang_is_reported_once() {
    let Some(project) = Project::new() else { return };
    // The file exists from the first operation of the load on.
    let leader = "leader = 'if test -e {{here | quote}}/k0.queue; then sleep 1000; fi'";
    project.describe(&[QUEUE, TIMEOUTS, leader, "command_timeout = 2"]);
    let small = "--nemesis none --time-limit 5 --rate 20 --keys 1 --concurrency 2";
    let (_, said) = project.checker(&format!("run db.toml {small}"));
    assert_eq!(said.matches("`leader` did not end on n1 within 2 s").count(), 1, "{said}");
    assert!(said.contains("faults may miss the leader"), "{said}");
}

#[test]
#[ignore = "slow"]
fn program_of_a_store_may_be_a_file_beside_the_description() {
    use std::os::unix::fs::PermissionsExt;

    let Some(project) = super::repeats::project() else { return };
    project.write("my-store", &format!("#!{}\n{}", project.python, super::repeats::STORE));
    fs::set_permissions(project.dir.join("my-store"), fs::Permissions::from_mode(0o755))
        .expect("ours");
    project.describe(&["store = ['my-store', 'none']", "operations = ['read', 'write']"]);
    let (code, said) = project.checker("try db.toml");
    assert_eq!(code, 0, "{said}");
}

#[test]
#[ignore = "slow"]
fn trial_waits_for_late_writes_and_asks_no_single_node_to_fail_over() {
    let Some(project) = Project::new() else { return };
    let read = |name: &str| fs::read_to_string(format!("../scripts/calibration/{name}")).unwrap();
    project.write("application.py", &read("application.py"));
    project.describe(&[&read("application.toml").replace("python3", "PYTHON")]);
    let steps = ["restarted n1 (db): all nodes are ready", "killed n2 (app): a write succeeded"];
    super::storage::expect(
        &project,
        "try db.toml --set switches=lags,exits --set promise=eventual",
        0,
        &steps,
    );

    let run = "run db.toml --set switches=lags --set promise=set-final --nemesis terminate:db,kill:app --rate 20 --keys 1 --time-limit 2 --deterministic";
    if super::machine::has(super::machine::Feature::Scheduler) {
        super::storage::expect(&project, run, 0, &[]);
        let history = project.read("store/latest/history.jsonl");
        assert_eq!(history.matches(" before the final reads").count(), 3, "each node is restarted");
        super::storage::expect(&project, "verify store/latest", 0, &["set final"]);
    }
}
