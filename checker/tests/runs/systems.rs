//! `checker new`, `try` and `run` with a system in a sandbox. Tests that need one are left out,
//! with a message, where the kernel refuses it.

use std::fs;

use serde_json::json;

use crate::shared::machine::{self, Feature};
use crate::shared::{Project, Run, Text, eventually, node, step};

/// A store on one node. It saves each value before it replies, in the data directory of the node.
/// With `SYNC`, it also makes the file and its name durable. With `FORGET`, it starts without the
/// saved values. `POST` performs an operation on lists or sets.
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
def save():
    with open("new", "w") as file: json.dump(data, file)
    sync("new")
    os.replace("new", "data")
    sync(".")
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
        save()
        self.reply(200)
    def do_POST(self):
        op = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        f, value = op["f"], op["value"]
        if f == "txn":
            for step in value:
                if step[0] == "append": data.setdefault(step[1], []).append(step[2])
                else: step[2] = list(data.get(step[1], []))
        elif f == "add": data.setdefault(value[0], []).append(value[1])
        else: value[1] = data.get(value[0])
        save()
        self.reply(200, json.dumps(op).encode())
    def log_message(self, *_): pass
http.server.HTTPServer(("", 8080), Handler).serve_forever()
"#;

/// The client for lists and sets. It posts each of its lines.
const LISTS_CLIENT: &str = r#"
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
"#;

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

/// A project with the description of a new system with one node, and its program. `start`: its command.
fn new_system(features: &[Feature], start: &str) -> Option<Project> {
    let project = Project::with_python(features)?.moved_to("project");
    project.expect("new mydb", 0, &[]);
    project.write("server.py", SERVER);
    let text = project.read("mydb.toml");
    let lines = text.lines().filter(|line| !line.starts_with("run = "));
    let text = lines.collect::<Vec<&str>>().join("\n").replace("# leader", "leader");
    let text = text.replace("failover = 5", "failover = 0.5");
    let text = format!("{text}\nnodes = 1\nrun = \"{start}\"\n");
    project.write("mydb.toml", text.replace("python3", machine::python()?));
    Some(project)
}

const START: &str = "exec python3 {{here}}/server.py";

#[test]
#[ignore = "slow"]
fn new_description_starts_its_program_in_a_directory_of_any_name() {
    let Some(project) = Project::with_python(&[]) else { return };
    let project = project.moved_to("Ada's \"new\" $project");
    project.expect("new mydb", 0, &[]);
    project.write_script("mydb", "echo program-was-started >&2; exit 1");
    project.checker("try mydb.toml").finish().has(&["program-was-started"]);
}

#[test]
#[ignore = "slow"]
fn new_description_is_tried_and_run_with_a_client_in_python() {
    let Some(project) = new_system(&[], START) else { return };
    project.expect("try mydb.toml", 0, &["read k0: ok", "n1 leads", "restarted n1"]);
    let line = format!("run mydb.toml {SMALL} --nemesis kill --nemesis-interval 6 --time-limit 8");
    project.expect(&line, 0, &[]);
    assert_eq!(project.plan()["system"]["name"], "mydb.toml");
    eventually("all processes end", || project.processes().is_empty());
}

#[test]
#[ignore = "slow"]
fn node_that_has_just_been_restarted_can_be_paused() {
    let Some(project) = new_system(&[], START) else { return };
    project.checker(&format!("run mydb.toml {SMALL} --nemesis none --time-limit 1")).finish();
    let mut test = project.plan();
    let fault = |time_ms, name: &str| step(time_ms, json!({ name: "one" }), &[1]);
    // The pause has to wait until the node is restarted.
    test["schedule"]["steps"] = json!([fault(500..800, "kill"), fault(600..1_600, "pause")]);
    test["time_limit_ms"] = json!(4_000);
    project.record(&test);
    let said = project.checker("run --replay recorded").finish();
    said.lacks(&["the nemesis"]);
    assert_eq!(project.faults()[1]["touched"], 1, "{said}");
}

#[test]
#[ignore = "slow"]
fn node_survives_faults_of_its_clock_processor_and_memory() {
    let Some(project) = new_system(&[], START) else { return };
    let faults = "--nemesis clock,cpu,memory --nemesis-interval 4 --time-limit 14";
    let said = project.checker(&format!("run mydb.toml {SMALL} {faults}")).finish();
    for kind in ["clock", "cpu", "memory"] {
        assert!(!project.effective_faults(kind).is_empty(), "{kind}: {said}");
    }
    said.has(&["valid · "]).lacks(&["invalid"]);
}

#[test]
#[ignore = "slow"]
fn replay_of_a_store_that_forgets_is_invalid_again() {
    let Some(project) = new_system(&[], &format!("FORGET=1 {START}")) else { return };
    // Of two keys, both may be written again before a client reads that they were lost.
    let small = SMALL.replace("--keys 2", "--keys 20");
    let faults = format!("{small} --nemesis kill --nemesis-interval 4 --time-limit 5");
    project.expect(&format!("run mydb.toml {faults}"), 1, &[]);
    // The run has its own copy of the description.
    project.remove("mydb.toml");
    project.expect("run --replay store/latest", 1, &[]);
}

#[test]
#[ignore = "slow"]
fn lost_elements_of_lists_and_sets_are_found() {
    for (start, workload, code, why) in [
        ("", "append", 0, "valid"),
        ("FORGET=1 ", "append", 1, "invalid"),
        ("FORGET=1 ", "set", 1, "lost element"),
    ] {
        let Some(project) = new_system(&[], &format!("{start}{START}")) else { return };
        project.write("client.py", LISTS_CLIENT);
        let all = r#"["read", "write", "add", "txn"]"#;
        project.write("mydb.toml", project.read("mydb.toml").replace(r#"["read", "write"]"#, all));
        let faults = format!("{SMALL} --nemesis kill --nemesis-interval 4 --time-limit 5");
        project.expect(&format!("run mydb.toml --workload {workload} {faults}"), code, &[why]);
    }
}

#[test]
#[ignore = "slow"]
fn killed_checker_leaves_only_its_store() {
    let Some(project) = new_system(&[], START) else { return };
    let temporary = project.path("temporary");
    fs::create_dir(&temporary).expect("ours");
    let node = node().display().to_string();
    let dir = project.dir.to_str().expect("a plain path");
    let nemesis = if machine::has(Feature::Disk) { "power-loss" } else { "kill" };
    for (line, server) in [
        (format!("run --node-bin {node} --nemesis {nemesis} --store {dir}/store"), "--data"),
        (format!("run mydb.toml --nemesis {nemesis}"), "server.py"),
        (String::from("try mydb.toml"), "server.py"),
        (format!("bench --node-bin {node}"), "--data"),
    ] {
        let mut checker = project.checker(&line).env("TMPDIR", &temporary).spawn().expect("built");
        eventually("a node runs", || project.processes().iter().any(|line| line.contains(server)));
        checker.kill().and_then(|()| checker.wait()).expect("it is our child");
        eventually(&format!("{line}: all processes end"), || project.processes().is_empty());
        let is_empty = || fs::read_dir(&temporary).expect("ours").next().is_none();
        eventually(&format!("{line}: no temporary file is left"), is_empty);
        project.read("/proc/self/mounts").lacks(&[dir]);
    }
}

#[test]
#[ignore = "slow"]
fn power_loss_reveals_a_store_that_does_not_sync() {
    let faults = format!("{SMALL} --nemesis power-loss --nemesis-interval 4 --time-limit 9");
    for (sync, code) in [("", 1), ("SYNC=1 ", 0)] {
        let Some(project) = new_system(&[Feature::Disk], &format!("{sync}{START}")) else { return };
        project.expect(&format!("run mydb.toml {faults}"), code, &[]);
    }
}

#[test]
#[ignore = "slow"]
fn node_with_a_full_disk_waits_and_goes_on() {
    let Some(project) = Project::with(&[Feature::Disk]) else { return };
    project.run("--nemesis disk-full --nemesis-interval 3 --time-limit 9 --seed 1").expect(0, &[]);
    let log = |node: u16| project.read(format!("store/latest/nodes/{node}/node.log"));
    let logs: String = (1..=3).map(log).collect();
    let says = |text| logs.contains(text);
    assert!(says("no room") && says("has room again") && !says(" ERROR "), "{logs}");
}

#[test]
#[ignore = "slow"]
fn disk_behaves_like_a_directory() {
    let Some(project) = new_system(&[Feature::Disk], START) else { return };
    project.write("compare.py", COMPARE);
    let python = machine::python().expect("it was checked");
    let setup = format!("{python} {{{{here}}}}/compare.py 1 {{{{here}}}}/plain");
    project.write("mydb.toml", format!("setup = \"{setup}\"\n{}", project.read("mydb.toml")));
    let said = project.checker("run mydb.toml --nemesis power-loss --time-limit 1").finish();
    assert!(!matches!(said.code, Some(254 | 255)), "{said}");
}

#[test]
#[ignore = "slow"]
fn try_fails_if_the_nodes_are_separate_stores() {
    let Some(project) = new_system(&[], START) else { return };
    let text =
        project.read("mydb.toml").replace("\nnodes = 1", "").replace("\nleader", "\n# leader");
    project.write("mydb.toml", text);
    project.expect("try mydb.toml", 1, &["do not share their data", "add `nodes = 1`"]);
}

#[test]
#[ignore = "slow"]
fn errors_are_explained() {
    let project = Project::new();
    project.write("a.toml", "client = \"etcd\"\nrun = \"{{nmaes}}\"");
    for (line, why) in [
        ("run a.toml", "a.toml:2: unknown name \"nmaes\"; known names: node, number"),
        ("run b.toml", "b.toml: No such file"),
        ("run etdc", "no system \"etdc\"; did you mean `etcd`?"),
        ("run banana", "no system \"banana\"; use etcd, redis, postgres"),
        ("run etcd --set raeds=x", "settings of etcd: fencing, flags, progress, reads"),
        ("run etcd --partitions 2", "--partitions"),
        ("run postgres --nodes 3", "postgres has a single node"),
        ("run postgres --set isolation=none", "promises.append is \"none\"; expected one of"),
    ] {
        project.expect(line, 254, &[why]);
    }

    let Some(project) = new_system(&[], START) else { return };
    project.remove("client.py");
    let said = project.checker("try mydb.toml").finish().err;
    assert!(said.starts_with("checker: mydb.toml: client: `") && said.contains("No such file"));
    assert_eq!(said.lines().count(), 2, "one line, and the place of the logs: {said}");
    project.write("client.py", "for _ in open(0): print('hello', flush=True)");
    project.expect("try mydb.toml", 1, &["the client printed \"hello\"; expected a JSON object"]);
    project.remove("client.py");
    project.expect("new mydb", 254, &["mydb.toml: it exists already"]);
    assert!(!project.exists("client.py"), "nothing is written");

    let Some(project) = new_system(&[], "echo no disk; exit 7") else { return };
    project.expect("run mydb.toml --workload set", 254, &["add \"add\" to operations"]);
    project.expect("try mydb.toml", 1, &["exit status: 7", "no disk"]);
}
