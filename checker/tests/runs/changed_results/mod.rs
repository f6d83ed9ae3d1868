//! Changes one result of a correct history, lets it pass through a client and the recorder, and compares the
//! verdict with brute force. So no client drops or replaces a result that the guarantee of its workload restricts.

mod cases;
mod recording;
mod reference;
mod replies;
mod servers;

use std::collections::{BTreeMap, BTreeSet};
use std::net::TcpListener;

use quorate_harness::nodes::subject::Subject;
use quorate_harness::workloads::{self, Workload};
use quorate_systems::described::Source;
use quorate_systems::running::{FaultFile, RunningCluster, RunningSubject};

use crate::shared::{Project, Run, eventually, json_lines, machine, program, random};
use cases::Change::{self, BareFailure, Empty, Invented, Repeated, Stale, WrongValue};
use cases::{Case, Detail, Shape, WORKLOADS};
use recording::{Installation, REPLY};
use reference::Object;
use servers::Server;

/// The kinds of results that can be changed without any effect: workloads, functions, changes, and the
/// guarantee that leaves them free. A run checks all others.
#[rustfmt::skip]
const FREE: &[(&str, &str, &[Change], &str)] = &[
    ("register lin-kv", "write cas delete", &[WrongValue], "workloads.md: the reply is ignored"),
    ("set counter g-set g-counter pn-counter", "add", &[WrongValue], "workloads.md: the reply is ignored"),
    ("queue bank broadcast", "enqueue transfer broadcast", &[WrongValue], "workloads.md: the reply is ignored"),
    ("unique-ids", "generate", &[WrongValue], "data-models.md: ids must only differ"),
    (
        "register set counter bank watch lin-kv broadcast g-set g-counter pn-counter kafka echo unique-ids",
        "read watch poll echo generate",
        &[BareFailure],
        "client-programs.md: any operation may fail, and these leave no trace",
    ),
    ("lock", "release", &[BareFailure], "workloads.md: a release fails if the lease has ended"),
    ("lock", "acquire", &[Invented], "client-programs.md: any operation may fail, also on a free lock"),
    ("bank", "transfer", &[Invented], "client-programs.md: any operation may fail, also with enough money"),
    ("bank", "read", &[Stale, Empty], "workloads.md: reads may be stale"),
    ("broadcast g-set", "read", &[Stale, Empty], "data-models.md: elements may appear late"),
    ("broadcast g-set", "broadcast add", &[BareFailure], "data-models.md: an element is unexpected only if no client tried to add it"),
    ("g-counter pn-counter", "read", &[Stale, Empty, Invented, Repeated], "data-models.md: only final reads count"),
    ("watch", "watch", &[Stale, Empty], "workloads.md: a stream may end at any revision"),
    ("kafka", "poll", &[Stale, Empty], "data-models.md: a poll may end at any offset"),
];

/// A workload, a function and a change.
type Kind = (&'static str, &'static str, Change);

/// One way from a system to a history.
struct Route<'a> {
    project: &'a Project,
    /// Creates the system for a workload.
    subject: &'a dyn Fn(&'static Workload) -> Box<dyn Subject>,
    detail: Detail,
    is_puppet: bool,
}

impl Route<'_> {
    /// Tests each workload of the client, and asserts that only the kinds in [`FREE`] have no effect.
    fn check(&self) {
        let mut random = random();
        let profile = (self.subject)(Default::default()).profile();
        let mut has_effect = BTreeMap::<Kind, bool>::new();
        let mut disagreements = Vec::new();
        for (name, object) in WORKLOADS {
            let workload = Workload::named(name).expect("a workload");
            // The revisions and tokens of a real server do not belong to one key.
            let needs_puppet = matches!(object, Object::Watch | Object::FencedLock);
            if !profile.workloads.contains(&workload) || (needs_puppet && !self.is_puppet) {
                continue;
            }
            let has_numbers = workload.is_of_maelstrom();
            let has_deletes = !has_numbers && profile.operations.contains(&"delete");
            let shape =
                Shape { has_numbers, has_deletes, detail: self.detail, is_puppet: self.is_puppet };
            let cases = shape.cases(object, &mut random);
            for (case, (verdict, history)) in cases.iter().zip(self.verdicts(workload, &cases)) {
                let kind = (name, case.function(), case.change);
                *has_effect.entry(kind).or_default() |= verdict != "valid";
                let agrees = match &verdict[..] {
                    "valid" => case.is_legal,
                    "invalid" => !case.is_legal,
                    _ => !case.is_legal && case.change.is_malformed(),
                };
                if !agrees {
                    disagreements
                        .push(format!("{kind:?} in call {} is {verdict}:\n{history}", case.at));
                }
            }
        }
        assert!(disagreements.is_empty(), "{}", disagreements.join("\n"));

        let free = BTreeSet::from_iter(has_effect.keys().filter(|kind| !has_effect[kind]));
        println!("{} kinds of changes; without any effect: {free:?}", has_effect.len());
        let documented = BTreeSet::from_iter(has_effect.keys().filter(|kind| is_free(kind)));
        let differences = Vec::from_iter(free.symmetric_difference(&documented));
        assert!(differences.is_empty(), "FREE is wrong about {differences:?}");
        assert!(has_effect.len() > free.len(), "some change has an effect");
    }

    /// Returns the verdict and the history of each case.
    fn verdicts(&self, workload: &'static Workload, cases: &[Case]) -> Vec<(String, String)> {
        let install = || {
            Installation::new(self.project, &*(self.subject)(workload), workload, self.is_puppet)
        };
        let files = Vec::from_iter((0..cases.len()).map(|number| format!("{number}.jsonl")));
        let mut readable = Vec::new();
        let mut installation = install();
        for (number, (case, file)) in cases.iter().zip(&files).enumerate() {
            installation.record(case, 2 * number, &self.project.path(file));
            if installation.has_refused_reply() {
                installation = install();
            } else {
                readable.push(file);
            }
        }

        // These are the settings of a run.
        let options = match workload.name {
            "bank" => String::from("--keyed yes --initial [20,20,20,20,20]"),
            "lin-kv" | "txn-list-append" | "txn-rw-register" => String::from("--keyed yes"),
            name if workload.is_of_maelstrom() => format!("--keyed no --model {name}"),
            _ => String::from("--keyed yes"),
        };
        let mut verify = self.project.checker(&format!("verify --json --format jsonl {options}"));
        let results = json_lines(&verify.args(readable).finish().out);
        let verdict = |file: &String| {
            let result = results.iter().find(|result| result["file"] == *file);
            let verdict = result.and_then(|result| result["verdict"].as_str());
            (verdict.unwrap_or("refused").to_string(), self.project.read(file))
        };
        files.iter().map(verdict).collect()
    }
}

fn is_free(&(workload, function, change): &Kind) -> bool {
    let has = |names: &str, name| names.split(' ').any(|other| other == name);
    FREE.iter().any(|(workloads, functions, changes, _)| {
        has(workloads, workload) && has(functions, function) && changes.contains(&change)
    })
}

/// Tests the client of a description at a running server.
fn check_at(project: &Project, endpoint: &str, name: &str, set: &[&str], detail: Detail) {
    let set = Vec::from_iter(set.iter().map(ToString::to_string));
    let source = Source::read_client(name, &set).expect("a description");
    let running = |workload| {
        let cluster = RunningCluster::of_endpoints(&[endpoint.to_string()], FaultFile::default());
        let cluster = cluster.expect("an endpoint");
        RunningSubject { cluster, source: Some(source.clone()), workload }
    };
    eventually("the server serves", || {
        running(Default::default()).check_nodes().inspect_err(|why| println!("{why}")).is_ok()
    });
    let is_puppet = project.exists("puppet.py");
    Route { project, subject: &|workload| Box::new(running(workload)), detail, is_puppet }.check();
}

/// Tests a client program. `fields`: the other lines of its description.
fn check_program(project: &Project, endpoint: &str, command: &str, fields: &str, detail: Detail) {
    project.describe(&[&format!("client = ['sh', '-c', '''{command}''']\ntimeout = 20\n{fields}")]);
    check_at(project, endpoint, &project.path("db.toml").to_string_lossy(), &[], detail);
}

/// As [`check_program`], for a program that connects to no server.
fn check_alone(project: &Project, command: &str, fields: &str, detail: Detail) {
    let unused = TcpListener::bind("127.0.0.1:0").expect("a port");
    let endpoint = unused.local_addr().expect("it is bound").to_string();
    check_program(project, &endpoint, command, fields, detail);
}

fn with_python() -> Option<Project> {
    machine::python().map(|_| Project::empty("results"))
}

fn with_puppet() -> Option<Project> {
    let project = with_python()?;
    project.write("puppet.py", include_str!("puppet.py"));
    project.write(REPLY, "{}");
    Some(project)
}

#[test]
fn reference_has_every_workload() {
    let all = workloads::ALL.iter().chain(workloads::maelstrom::ALL).map(|workload| workload.name);
    assert_eq!(BTreeSet::from_iter(all), BTreeSet::from(WORKLOADS.map(|(name, _)| name)));
}

#[test]
#[ignore = "slow"]
fn results_of_a_client_program_are_checked() {
    let Some(project) = with_puppet() else { return };
    let command = format!("exec PYTHON -S puppet.py {REPLY}");
    let operations = "operations = ['read', 'write', 'cas', 'delete', 'add', 'txn']";
    let all = Vec::from_iter(workloads::ALL.iter().map(|workload| workload.name));
    for (workloads, detail) in [(&all[..], Detail::Value), (&["register"], Detail::Nothing)] {
        let fields = format!("{operations}\nworkloads = {workloads:?}");
        check_alone(&project, &command, &fields, detail);
    }
}

#[test]
#[ignore = "slow"]
fn results_of_a_maelstrom_node_are_checked() {
    let Some(project) = with_puppet() else { return };
    let [puppet, reply] = ["puppet.py", REPLY].map(|file| project.path(file).display().to_string());
    let python = machine::python().expect("it was found");
    let set = [format!("program={python}"), format!("arguments=-S '{puppet}' '{reply}'")];
    let subject = |_| -> Box<dyn Subject> {
        Box::new(Source::read("maelstrom", &set).expect("a description"))
    };
    Route { project: &project, subject: &subject, detail: Detail::WhetherMissing, is_puppet: true }
        .check();
}

#[test]
#[ignore = "slow"]
fn results_of_the_clients_of_quorate_and_etcd_are_checked() {
    let project = Project::empty("results");
    let program = program("quorate-etcd").display().to_string();
    let script = format!("exec '{program}' --data-dir data --listen-client-urls http://$ip:$port");
    let server = Server::start(&project, &script, None);
    for transport in ["transport=grpc", "transport=json"] {
        check_at(&project, &server.endpoint, "etcd", &[transport, "fencing=off"], Detail::Value);
    }

    let subject = |workload| -> Box<dyn Subject> {
        let file = project.path("data/cluster.json");
        let cluster = RunningCluster::of_cluster_file(&file, FaultFile::default());
        Box::new(RunningSubject { cluster: cluster.expect("it serves"), source: None, workload })
    };
    Route { project: &project, subject: &subject, detail: Detail::Value, is_puppet: false }.check();
}

#[test]
#[ignore = "slow"]
fn results_of_redis_are_checked() {
    let project = Project::empty("results");
    if servers::has(&project, "Redis", "command -v redis-server") {
        let script = "exec redis-server --bind $ip --port $port --protected-mode no --save ''";
        let server = Server::start(&project, script, None);
        check_at(&project, &server.endpoint, "redis", &["fencing=off"], Detail::Value);
    }
}

#[test]
#[ignore = "slow"]
fn results_of_postgres_are_checked() {
    let project = Project::empty("results");
    let path = "PATH=$PATH:$(echo /usr/lib/postgresql/*/bin | tr ' ' :)";
    if servers::has(
        &project,
        "PostgreSQL",
        &format!("{path}; command -v initdb && unshare -U true"),
    ) {
        // PostgreSQL refuses to run as root.
        let script = format!(
            "{path}; unshare -U initdb -N -D pg -U postgres -A trust
             echo 'host all all 127.0.0.0/8 trust' >>pg/pg_hba.conf
             exec unshare -U postgres -D pg -F -k '' -h $ip -p $port -c dynamic_shared_memory_type=mmap"
        );
        let server = Server::start(&project, &script, None);
        check_at(&project, &server.endpoint, "postgres", &["fencing=off"], Detail::Nothing);
    }
}

/// Copies a system of the catalogue, if it is installed. Returns the project, and the lines of the
/// description that its client needs. `test`: a shell command that looks for the system.
fn with_copy(name: &str, test: &str) -> Option<(Project, String)> {
    let project = with_python().filter(|project| servers::has(project, name, test))?;
    project.expect(&format!("new {name}"), 0, &[]);
    let description = project.read(format!("{name}.toml"));
    let is_needed = |line: &&str| {
        ["operations =", "workloads =", "set ="].iter().any(|start| line.starts_with(start))
    };
    let fields = Vec::from_iter(description.lines().filter(is_needed)).join("\n");
    let table = description.split("\n[").find(|table| table.starts_with("set]"));
    let settings = table.map(|table| format!("\n[{table}")).unwrap_or_default();
    Some((project, fields + &settings))
}

#[test]
#[ignore = "slow"]
fn results_of_embedded_stores_are_checked() {
    let modules = ["sqlite3", "plyvel", "duckdb", "ZODB", "durus", "kuzu"];
    for (name, module) in
        ["sqlite", "leveldb", "duckdb", "zodb", "durus", "kuzu"].iter().zip(modules)
    {
        let Some((project, fields)) = with_copy(name, &format!("python3 -c 'import {module}'"))
        else {
            continue;
        };
        // In a run, the relay adds the field `workload`, and each node has a directory.
        let relay = r#"sed -u "s/^./&\"workload\":\"$WORKLOAD\",/""#;
        let command = format!("cd $(mktemp -d -p .); {relay} | PYTHON ../{name}_store.py");
        check_alone(&project, &command, &fields, Detail::Value);
    }
}

/// The systems of the catalogue with a client in Python: the name, the test of its installation, the port,
/// the script of a server, the command that prepares it, and what the client learns from a mismatch.
const PYTHON_CLIENTS: [(&str, &str, u16, &str, &str, Detail); 5] = [
    (
        "consul",
        "command -v consul && python3 -c 'import consul'",
        8500,
        "exec consul agent -dev -bind $ip -client $ip",
        "true",
        Detail::Value,
    ),
    (
        "mariadb",
        "command -v mariadbd && python3 -c 'import pymysql'",
        3306,
        "sed -i 's/VARCHAR(20)/VARCHAR(40)/' mariadb.sql
         mariadb-install-db --no-defaults --datadir=$PWD/db --skip-test-db --extra-file=mariadb.sql
         exec mariadbd --no-defaults --user=$(id -un) --datadir=$PWD/db --socket=socket \
             --bind-address=$ip --skip-grant-tables --innodb-flush-log-at-trx-commit=0",
        "true",
        Detail::Nothing,
    ),
    (
        "mongodb",
        "command -v mongod && python3 -c 'import pymongo'",
        27017,
        "mkdir db; exec mongod --replSet checker --dbpath db --bind_ip $ip --nounixsocket",
        "python3 mongodb_client.py init $ip",
        Detail::Value,
    ),
    (
        "nats",
        "command -v nats-server && python3 -c 'import nats'",
        4222,
        "exec nats-server --addr $ip --jetstream --store_dir jetstream",
        "python3 nats_client.py init $ip",
        Detail::Value,
    ),
    (
        "zookeeper",
        "java -cp /usr/share/java/zookeeper.jar:$CLASSPATH org.apache.zookeeper.version.VersionInfoMain &&
         python3 -c 'import kazoo'",
        2181,
        r#"printf '%s\n' dataDir=./zk clientPortAddress=$ip clientPort=$port forceSync=no \
               admin.enableServer=false >zoo.cfg
           exec java -cp /usr/share/java/zookeeper.jar:$CLASSPATH \
               org.apache.zookeeper.server.ZooKeeperServerMain ./zoo.cfg"#,
        "true",
        Detail::Value,
    ),
];

#[test]
#[ignore = "slow"]
fn results_of_clients_in_python_are_checked() {
    for (name, test, port, script, init, detail) in PYTHON_CLIENTS {
        let Some((project, fields)) = with_copy(name, test) else { continue };
        let server = Server::start(&project, script, Some(port));
        let (ip, _) = server.endpoint.split_once(':').expect("it has a port");
        project.shell(&format!("ip={ip}; {init}"), 0, &[]);
        let command = format!("exec PYTHON {name}_client.py");
        check_program(&project, &server.endpoint, &command, &fields, detail);
    }
}
