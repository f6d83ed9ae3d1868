//! `checker new`, `try` and `run` with a system in a sandbox. Tests that need one are left out,
//! with a message, where the kernel refuses it.

use std::fs;
use std::path::Path;
use std::process::{Command, Output};

use serde_json::{Value as Json, json};

use super::machine::{self, Feature};
use super::{eventually, processes_of, read_json, recorded_run, shared, text, write_script};

/// A store on one node. It saves each value before it replies, in the data directory of the node.
/// With `SYNC`, it also makes the file and its name durable. With `FORGET`, it starts without the
/// saved values.
const SERVER: &str = r#"
import http.server, json, os
data = {}
# Without a sync, a power loss may keep the name of a file, but not its contents.
if os.path.exists("data") and not os.environ.get("FORGET"): data = json.loads(open("data").read() or "{}")
def sync(path):
    if not os.environ.get("SYNC"): return
    file = os.open(path, os.O_RDONLY)
    os.fsync(file)
    os.close(file)
class Handler(http.server.BaseHTTPRequestHandler):
    def reply(self, status, body=b""):
        self.send_response(status)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)
    def do_GET(self):
        value = "yes" if self.path == "/is-leader" else data.get(self.path)
        self.reply(200, value.encode()) if value else self.reply(404)
    def do_PUT(self):
        data[self.path] = self.rfile.read(int(self.headers["Content-Length"])).decode()
        with open("new", "w") as file: json.dump(data, file)
        sync("new")
        os.replace("new", "data")
        sync(".")
        self.reply(200)
    def log_message(self, *_): pass
http.server.HTTPServer(("", 8080), Handler).serve_forever()
"#;

/// The same for lists and sets, with the client. The server performs one line of the client at a
/// time.
const LISTS: [&str; 2] = [
    r#"
import http.server, json, os
data = {}
if os.path.exists("data") and not os.environ.get("FORGET"): data = json.load(open("data"))
def perform(op):
    f, value = op["f"], op["value"]
    if f == "txn":
        for step in value:
            if step[0] == "append": data.setdefault(step[1], []).append(step[2])
            else: step[2] = list(data.get(step[1], []))
    elif f == "add": data.setdefault(value[0], []).append(value[1])
    else: value[1] = data.get(value[0])
class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        op = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        perform(op)
        with open("new", "w") as file: json.dump(data, file)
        os.replace("new", "data")
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(op).encode())
    def log_message(self, *_): pass
http.server.HTTPServer(("", 8080), Handler).serve_forever()
"#,
    r#"
import json, os, sys, urllib.request as http
for line in sys.stdin:
    op = json.loads(line)
    try:
        reply = http.urlopen(f"http://{os.environ['NODE']}:8080/", line.encode(), timeout=1)
        op = json.loads(reply.read()) | {"type": "ok"}
    except OSError as error:
        refused = isinstance(getattr(error, "reason", error), ConnectionRefusedError)
        op |= {"type": "fail" if refused else "info", "error": str(error)}
    print(json.dumps(op), flush=True)
"#,
];
/// Performs the same random operations on the disk and in a plain directory, and compares all
/// results, names, sizes, contents and errors.
const COMPARE: &str = r#"
import errno, mmap, os, random, shutil, sys
random.seed(int(sys.argv[1]))
plain = sys.argv[2]
shutil.rmtree(plain, ignore_errors=True)
os.mkdir(plain)
def both(action):
    results = []
    for root in (".", plain):
        try: results.append(action(root))
        except OSError as error: results.append(errno.errorcode[error.errno])
    assert results[0] == results[1], results
    return results[0]
def state(root):
    found = []
    for directory, names, files in os.walk(root):
        for name in names + files:
            path = os.path.join(directory, name)
            stat = os.lstat(path)
            content = os.readlink(path) if os.path.islink(path) else None
            if os.path.isfile(path) and content is None: content = open(path, "rb").read()
            size = None if os.path.isdir(path) else (stat.st_size, stat.st_nlink)
            found.append((os.path.relpath(path, root), stat.st_mode, size, content))
    return sorted(found)
def change(path, offset, data, flags):
    file = os.open(path, os.O_RDWR | os.O_CREAT | flags, 0o640)
    try:
        os.pwrite(file, data, offset)
        if offset % 3 == 0 and os.fstat(file).st_size > 0:
            with mmap.mmap(file, 0) as memory: memory[0] = offset % 256
        if offset % 5 == 0: os.fsync(file)
        return os.fstat(file).st_size
    finally: os.close(file)
def use_after_unlink(path):
    with open(path, "rb") as file:
        os.unlink(path)
        return file.read()
names = ["a", "b", "d", "d/a", "d/b", "d/e", "d/e/a"]
for step in range(1500):
    one, other = random.choice(names), random.choice(names)
    offset, data = random.randrange(20000), random.randbytes(random.randrange(200000) if step % 20 == 0 else 3000)
    flags = random.choice([0, 0, os.O_TRUNC, os.O_APPEND, os.O_EXCL, os.O_DSYNC])
    both(random.choice([
        lambda root: change(os.path.join(root, one), offset, data, flags),
        lambda root: change(os.path.join(root, one), offset, data, flags),
        lambda root: os.mkdir(os.path.join(root, one), 0o750),
        lambda root: os.unlink(os.path.join(root, one)),
        lambda root: use_after_unlink(os.path.join(root, one)),
        lambda root: os.rmdir(os.path.join(root, one)),
        lambda root: os.rename(os.path.join(root, one), os.path.join(root, other)),
        lambda root: os.link(os.path.join(root, one), os.path.join(root, other)),
        lambda root: os.symlink(one, os.path.join(root, other)),
        lambda root: os.truncate(os.path.join(root, one), offset),
        lambda root: os.chmod(os.path.join(root, one), 0o700),
    ]))
    if step % 10 == 0: both(state)
for number in range(3000): open(f"d{number}", "w").close()
assert len(os.listdir(".")) >= 3000
for root, names, files in os.walk(".", topdown=False):
    for name in files: os.unlink(os.path.join(root, name))
    for name in names:
        path = os.path.join(root, name)
        os.unlink(path) if os.path.islink(path) else os.rmdir(path)
assert os.listdir(".") == []
shutil.rmtree(plain)
"#;

/// Few clients, because each is a process of Python.
const SMALL: &str = "--keys 2 --concurrency 2 --seed 1";

fn checker(dir: &Path, line: &str) -> Output {
    super::turns::wait_for_turn();
    let mut command = shared::checker();
    command.current_dir(dir).args(line.split(' ')).output().expect("it was built")
}

/// The path of Python, or `None` if this machine lacks it or a sandbox. A wrapper in its place
/// would start more slowly than faults are healed.
pub fn python(dir: &Path) -> Option<String> {
    super::turns::wait_for_turn();
    if !machine::has(Feature::Sandbox) {
        return None;
    }
    let mut python = Command::new("python3");
    python.current_dir(dir).args(["-c", "import sys; print(sys.executable)"]);
    let Ok(output) = python.output() else {
        eprintln!("left out: needs python3");
        return None;
    };
    Some(text(&output).trim().to_string())
}

/// Writes the description of a new system with one node, and its program. `start`: its command.
fn describe(dir: &Path, python: &str, start: &str) {
    assert!(checker(dir, "new mydb").status.success());
    fs::write(dir.join("server.py"), SERVER).expect("ours");
    let file = dir.join("mydb.toml");
    let text = fs::read_to_string(&file).expect("it was written");
    let lines = text.lines().filter(|line| !line.starts_with("run = "));
    let text = lines.collect::<Vec<&str>>().join("\n").replace("# leader", "leader");
    let (text, start) = (text.replace("python3", python), start.replace("python3", python));
    let text = text.replace("failover = 5", "failover = 0.5");
    fs::write(&file, format!("{text}\nnodes = 1\nrun = \"{start}\"\n")).expect("ours");
}

#[test]
#[ignore = "slow"]
fn new_description_starts_its_program_in_a_directory_of_any_name() {
    let parent = tempfile::tempdir().expect("a directory");
    let dir = parent.path().join("Ada's \"new\" $project");
    fs::create_dir(&dir).expect("ours");
    let Some(_) = python(&dir) else { return };
    assert!(checker(&dir, "new mydb").status.success());
    write_script(&dir.join("mydb"), "echo program-was-started >&2; exit 1");
    let tried = text(&checker(&dir, "try mydb.toml"));
    assert!(tried.contains("program-was-started"), "{tried}");
}

#[test]
#[ignore = "slow"]
fn new_description_is_tried_and_run_with_a_client_in_python() {
    let dir = tempfile::tempdir().expect("a directory");
    let Some(python) = python(dir.path()) else { return };
    describe(dir.path(), &python, "exec python3 {{here}}/server.py");
    let tried = checker(dir.path(), "try mydb.toml");
    assert!(tried.status.success(), "{}", text(&tried));
    for step in ["read k0: ok", "n1 leads", "restarted n1"] {
        assert!(text(&tried).contains(step), "{step}: {}", text(&tried));
    }
    let line = format!("run mydb.toml {SMALL} --nemesis kill --nemesis-interval 6 --time-limit 8");
    let ran = checker(dir.path(), &line);
    assert_eq!(ran.status.code(), Some(0), "{}", text(&ran));
    let test = read_json(&dir.path().join("store/latest/test.json"));
    assert_eq!(test["system"]["name"], "mydb.toml");
    eventually("all processes end", || processes_of(dir.path()).is_empty());
}

#[test]
#[ignore = "slow"]
fn node_that_has_just_been_restarted_can_be_paused() {
    let dir = tempfile::tempdir().expect("a directory");
    let Some(python) = python(dir.path()) else { return };
    describe(dir.path(), &python, "exec python3 {{here}}/server.py");
    checker(dir.path(), &format!("run mydb.toml {SMALL} --nemesis none --time-limit 1"));
    let mut test = read_json(&dir.path().join("store/latest/test.json"));
    let fault = |at_ms: u32, heal_ms: u32, name: &str| json!({ "at_ms": at_ms, "heal_ms": heal_ms, "fault": { name: "one" }, "order": [1] });
    // The pause has to wait until the node is restarted.
    test["schedule"]["steps"] = json!([fault(500, 800, "kill"), fault(600, 1_600, "pause")]);
    test["time_limit_ms"] = json!(4_000);
    let recorded = recorded_run(dir.path(), &test);
    let again = checker(dir.path(), &format!("run --replay {}", recorded.display()));
    let said = text(&again);
    assert!(!said.contains("the nemesis"), "{said}");
    let results = read_json(&dir.path().join("store/latest/results.json"));
    assert_eq!(results["faults"][1]["touched"], 1, "{said}");
}

#[test]
#[ignore = "slow"]
fn node_survives_faults_of_its_clock_processor_and_memory() {
    let dir = tempfile::tempdir().expect("a directory");
    let Some(python) = python(dir.path()) else { return };
    describe(dir.path(), &python, "exec python3 {{here}}/server.py");
    let faults = "--nemesis clock,cpu,memory --nemesis-interval 4 --time-limit 14";
    let ran = text(&checker(dir.path(), &format!("run mydb.toml {SMALL} {faults}")));
    let results = read_json(&dir.path().join("store/latest/results.json"));
    let faults = results["faults"].as_array().expect("a list");
    for kind in ["clock", "cpu", "memory"] {
        let affects = |fault: &&Json| fault["kind"] == kind && fault["touched"].as_u64() > Some(0);
        assert!(faults.iter().any(|fault| affects(&fault)), "{kind}: {ran}");
    }
    assert!(ran.contains("valid · ") && !ran.contains("invalid"), "{ran}");
}

#[test]
#[ignore = "slow"]
fn replay_of_a_store_that_forgets_is_invalid_again() {
    let dir = tempfile::tempdir().expect("a directory");
    let Some(python) = python(dir.path()) else { return };
    describe(dir.path(), &python, "FORGET=1 exec python3 {{here}}/server.py");
    // Of two keys, both may be written again before a client reads that they were lost.
    let small = SMALL.replace("--keys 2", "--keys 20");
    let faults = format!("{small} --nemesis kill --nemesis-interval 4 --time-limit 5");
    let ran = checker(dir.path(), &format!("run mydb.toml {faults}"));
    assert_eq!(ran.status.code(), Some(1), "{}", text(&ran));
    // The run has its own copy of the description.
    fs::remove_file(dir.path().join("mydb.toml")).expect("it was there");
    let again = checker(dir.path(), "run --replay store/latest");
    assert_eq!(again.status.code(), Some(1), "{}", text(&again));
}

#[test]
#[ignore = "slow"]
fn lost_elements_of_lists_and_sets_are_found() {
    let dir = tempfile::tempdir().expect("a directory");
    let Some(python) = python(dir.path()) else { return };
    for (start, workload, code, why) in [
        ("", "append", 0, "valid"),
        ("FORGET=1 ", "append", 1, "invalid"),
        ("FORGET=1 ", "set", 1, "lost element"),
    ] {
        let dir = tempfile::tempdir_in(dir.path()).expect("a directory");
        describe(dir.path(), &python, &format!("{start}exec python3 {{{{here}}}}/server.py"));
        for (name, text) in ["server.py", "client.py"].into_iter().zip(LISTS) {
            fs::write(dir.path().join(name), text).expect("ours");
        }
        let file = dir.path().join("mydb.toml");
        let text = fs::read_to_string(&file).expect("it was written");
        let text = text.replace(r#"["read", "write"]"#, r#"["read", "write", "add", "txn"]"#);
        fs::write(&file, text).expect("ours");
        let faults = format!("{SMALL} --nemesis kill --nemesis-interval 4 --time-limit 5");
        let ran = checker(dir.path(), &format!("run mydb.toml --workload {workload} {faults}"));
        let said = super::text(&ran);
        assert!(ran.status.code() == Some(code) && said.contains(why), "{workload}: {said}");
    }
}

#[test]
#[ignore = "slow"]
fn killed_checker_leaves_only_its_store() {
    let dir = tempfile::tempdir().expect("a directory");
    let Some(python) = python(dir.path()) else { return };
    describe(dir.path(), &python, "exec python3 {{here}}/server.py");
    let temporary = dir.path().join("temporary");
    fs::create_dir(&temporary).expect("ours");
    let node = super::node().to_str().expect("a plain path");
    let store = dir.path().join("store").display().to_string();
    let nemesis = if has_disks(dir.path()) { "power-loss" } else { "kill" };
    for (line, server) in [
        (format!("run --node-bin {node} --nemesis {nemesis} --store {store}"), "--data"),
        (format!("run mydb.toml --nemesis {nemesis}"), "server.py"),
        (String::from("try mydb.toml"), "server.py"),
        (format!("bench --node-bin {node}"), "--data"),
    ] {
        let mut command = shared::checker();
        command.current_dir(dir.path()).args(line.split(' ')).env("TMPDIR", &temporary);
        let mut checker = command.spawn().expect("it was built");
        let runs = |line: &String| line.contains(server);
        eventually("a node runs", || processes_of(dir.path()).iter().any(runs));
        checker.kill().expect("it runs");
        checker.wait().expect("it was killed");
        eventually(&format!("{line}: all processes end"), || processes_of(dir.path()).is_empty());
        let is_empty = || fs::read_dir(&temporary).expect("ours").next().is_none();
        eventually(&format!("{line}: no temporary file is left"), is_empty);
        let mounts = fs::read_to_string("/proc/self/mounts").expect("Linux");
        assert!(!mounts.contains(dir.path().to_str().expect("a plain path")), "{line}: {mounts}");
    }
}

/// Whether nodes can lose power.
pub fn has_disks(_: &Path) -> bool {
    super::turns::wait_for_turn();
    machine::has(Feature::Disk)
}

#[test]
#[ignore = "slow"]
fn power_loss_reveals_a_store_that_does_not_sync() {
    let dir = tempfile::tempdir().expect("a directory");
    let Some(python) = python(dir.path()).filter(|_| has_disks(dir.path())) else { return };
    let faults = format!("{SMALL} --nemesis power-loss --nemesis-interval 4 --time-limit 9");
    for (sync, code) in [("", 1), ("SYNC=1 ", 0)] {
        describe(dir.path(), &python, &format!("{sync}exec python3 {{{{here}}}}/server.py"));
        let ran = checker(dir.path(), &format!("run mydb.toml {faults}"));
        assert_eq!(ran.status.code(), Some(code), "{sync}{}", text(&ran));
        fs::remove_file(dir.path().join("mydb.toml")).expect("it was written");
        fs::remove_file(dir.path().join("client.py")).expect("it was written");
    }
}

#[test]
#[ignore = "slow"]
fn node_with_a_full_disk_stops_and_names_the_file() {
    let dir = tempfile::tempdir().expect("a directory");
    if !has_disks(dir.path()) {
        return;
    }
    let mut command = super::run(dir.path());
    command.args(["--nemesis", "disk-full", "--nemesis-interval", "3", "--time-limit", "9"]);
    let ran = command.args(["--seed", "1"]).output().expect("it runs");
    assert_eq!(ran.status.code(), Some(0), "{}", text(&ran));
    let log = |node| fs::read_to_string(dir.path().join(format!("latest/nodes/{node}/node.log")));
    let logs: String = (1..=3).map(|node: u16| log(node).expect("it was written")).collect();
    let errors: Vec<&str> = logs.lines().filter(|line| line.contains(" ERROR ")).collect();
    let names_the_file =
        |line: &&str| line.contains("/data/") && line.contains("No space left on device");
    assert!(!errors.is_empty() && errors.iter().all(names_the_file), "{errors:?}");
}

#[test]
#[ignore = "slow"]
fn disk_behaves_like_a_directory() {
    let dir = tempfile::tempdir().expect("a directory");
    let Some(python) = python(dir.path()).filter(|_| has_disks(dir.path())) else { return };
    describe(dir.path(), &python, "exec python3 {{here}}/server.py");
    fs::write(dir.path().join("compare.py"), COMPARE).expect("ours");
    let file = dir.path().join("mydb.toml");
    let setup = format!("{python} {{{{here}}}}/compare.py 1 {{{{here}}}}/plain");
    let description = fs::read_to_string(&file).expect("it was written");
    fs::write(&file, format!("setup = \"{setup}\"\n{description}")).expect("ours");
    let ran = checker(dir.path(), "run mydb.toml --nemesis power-loss --time-limit 1");
    assert_ne!(ran.status.code(), Some(255), "{}", text(&ran));
}

#[test]
#[ignore = "slow"]
fn errors_are_explained() {
    let dir = tempfile::tempdir().expect("a directory");
    let says = |line: &str, code: i32, why: &str| {
        let output = checker(dir.path(), line);
        let said = text(&output);
        assert!(output.status.code() == Some(code) && said.contains(why), "{line}: {said}");
    };
    fs::write(dir.path().join("a.toml"), "client = \"etcd\"\nrun = \"{{nmaes}}\"").expect("ours");
    says("run a.toml", 254, "a.toml:2: unknown name \"nmaes\"; known names: node, number");
    says("run b.toml", 254, "b.toml: No such file");
    says("run etdc", 254, "no system \"etdc\"; use etcd, redis, postgres");
    says("run etcd --set raeds=x", 254, "settings of etcd: fencing, flags, progress, reads");
    says("run etcd --partitions 2", 254, "--partitions");
    says("run postgres --nodes 3", 254, "postgres has a single node");
    says("run postgres --set isolation=none", 254, "promises.append is \"none\"; expected one of");
    let Some(python) = python(dir.path()) else { return };
    describe(dir.path(), &python, "exec python3 {{here}}/server.py");
    fs::remove_file(dir.path().join("client.py")).expect("it was written");
    let tried = checker(dir.path(), "try mydb.toml");
    let said = String::from_utf8_lossy(&tried.stderr);
    assert!(said.starts_with("checker: mydb.toml: client: `") && said.contains("No such file"));
    assert_eq!(said.lines().count(), 2, "one line, and the place of the logs: {said}");
    fs::write(dir.path().join("client.py"), "for _ in open(0): print('hello', flush=True)")
        .expect("ours");
    says("try mydb.toml", 1, "the client printed \"hello\"; expected a JSON object");
    fs::remove_file(dir.path().join("client.py")).expect("it was written");
    says("new mydb", 255, "mydb.toml: it exists already");
    assert!(!dir.path().join("client.py").exists(), "nothing is written");
    fs::remove_file(dir.path().join("mydb.toml")).expect("it was written");
    describe(dir.path(), &python, "echo no disk; exit 7");
    says("run mydb.toml --workload set", 254, "add \"add\" to operations");
    says("try mydb.toml", 1, "exit status: 7");
    says("try mydb.toml", 1, "no disk");
}
