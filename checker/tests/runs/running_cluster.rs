//! Runs against a cluster that `scripts/cluster.sh` has started.

use std::fs;
use std::net::TcpListener;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value as Json;

use crate::fixtures::assert_no_password;
use crate::shared::{self, Project, Run, Text, eventually, node};

const SCRIPTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../scripts");

/// Three nodes, whose files are in `project`. They end on drop.
struct Cluster<'a> {
    script: Child,
    project: &'a Project,
}

fn project() -> Project {
    Project::new().moved_to("Ada's $(cluster)")
}

impl Cluster<'_> {
    fn start<'a>(project: &'a Project, node: &Path, options: &str) -> Cluster<'a> {
        project.link(node, "quorate-node");
        for name in ["kv", "quorate-etcd"] {
            project.link(shared::program(name), name);
        }
        project.link(format!("{SCRIPTS}/cluster-faults.toml"), "example.toml");

        let mut script = Command::new(format!("{SCRIPTS}/cluster.sh"));
        script.arg("3").arg(&project.dir).words(options).env("BIN", &project.dir);
        script.stdout(fs::File::create(project.path("printed")).expect("ours"));
        let cluster = Cluster { script: script.spawn().expect("it runs"), project };
        eventually("the nodes start", || project.has_written("printed", "Ctrl-C"));
        cluster
    }

    fn kv(&self, line: &str) -> String {
        let mut kv = self.project.command(shared::program("kv"));
        kv.words("--cluster cluster.json --timeout-ms 30000").words(line).finish().out
    }

    /// The column `keys` of `kv status`.
    fn keys(&self) -> u64 {
        eventually("a leader reports its keys", || {
            let status = self.kv("status");
            let mut lines = status.lines().skip_while(|line| !line.starts_with("group"));
            let column = lines.next()?.find("keys")?;
            lines.next()?.get(column..)?.split(' ').next()?.parse::<u64>().ok()
        })
    }
}

impl Drop for Cluster<'_> {
    fn drop(&mut self) {
        kill_process(Pid::from_child(&self.script), Signal::TERM).expect("it is our child");
        self.script.wait().expect("it is our child");
    }
}

#[test]
#[ignore = "slow"]
fn cluster_is_valid_twice_and_keeps_its_own_keys() {
    let project = project();
    let cluster = Cluster::start(&project, &node(), "");
    cluster.kv("put k0 mine");

    let line = "run --cluster cluster.json --seed 1 --keys 2 --time-limit";
    project.expect(&format!("{line} 3 --keep-data"), 0, &["3 running nodes", "not tested: "]);
    let first = project.latest();

    // It must not read the values of the first run.
    let line = format!("{line} 12 --faults example.toml --nemesis-interval 2");
    project.expect(&line, 0, &["crash: ", "freeze: ", "outages of n", "removed the keys"]);
    let results = project.results();
    let length_ns = |outage: &Json| Some(outage["to_ns"].as_u64()? - outage["from_ns"].as_u64()?);
    let longest_ns =
        results["outages"].as_array().expect("a list").iter().filter_map(length_ns).max();
    assert!(longest_ns > Some(2_000_000_000), "{}", results["outages"]);

    assert!(cluster.keys() > 1);
    project.checker("clean").arg(first).expect(0, &[]);
    assert_eq!((cluster.keys(), cluster.kv("get k0").trim()), (1, "mine"));
}

#[test]
#[ignore = "slow"]
fn cluster_that_loses_writes_is_invalid() {
    let project = project();
    let _cluster = Cluster::start(&project, &project.forgetful_node(), "");
    let line = "run --cluster cluster.json --seed 1 --faults example.toml --nemesis crash:all";
    project.expect(&format!("{line} --nemesis-interval 2 --time-limit 10"), 1, &["checker clean"]);
}

#[test]
#[ignore = "slow"]
fn schedule_uses_the_faults_of_the_file_by_name_and_by_alias() {
    let project = project();
    let _cluster = Cluster::start(&project, &node(), "");
    let line = "run --cluster cluster.json --seed 1 --faults example.toml --schedule steps.txt";
    project.write("steps.txt", "kill leader\nwait 1s\nheal kill\nfreeze n3 for 1s");
    project.expect(line, 0, &["s  crash leader: n", "s  heal freeze n3"]);

    project.write("steps.txt", "kill n1 for 100ms\nkill n2 n3 for 3s");
    let printed = project.expect(line, 0, &[]);
    // The steps start after 1 s. The line of a heal follows its last command, so writes may return before it.
    let (_, outage) = printed.rsplit_once("writes stop").expect("a line");
    let returned = outage.lines().find_map(|line| line.split_once(" s    writes return"));
    let returned_s = returned.map(|(time, _)| time.trim().parse::<f64>().expect("seconds"));
    let is_late = returned_s.is_none_or(|time| time >= 4.0);
    assert!(is_late, "one heal must not start all nodes: {printed}");

    project.write("steps.txt", "partition n1");
    project.expect(line, 254, &["line 1: a running cluster has only the faults of --faults"]);
}

#[test]
#[ignore = "slow"]
fn built_in_client_uses_the_endpoints() {
    let project = project();
    let cluster = Cluster::start(&project, &node(), "--etcd=0");
    cluster.kv("put k0 mine");
    let printed = project.read("printed");
    let endpoints = printed.split(' ').find(|word| word.starts_with("http://")).expect("URLs");
    let line = format!("run etcd --endpoints {endpoints} --seed 1 --keys 2 --time-limit 4");
    for workload in ["register", "append", "watch"] {
        project.expect(&format!("{line} --workload {workload}"), 0, &["removed the keys"]);
        assert_eq!((cluster.keys(), cluster.kv("get k0").trim()), (1, "mine"));
    }
}

#[test]
#[ignore = "slow"]
fn fault_is_healed_however_the_checker_ends() {
    let project = project();
    let _cluster = Cluster::start(&project, &node(), "");
    let faults = "[faults.mark]\nrun = 'touch broken'\nheal = 'rm broken'\nlasts = '10m'";
    project.write("mark.toml", faults);
    for signal in [Signal::INT, Signal::TERM, Signal::HUP, Signal::KILL] {
        let line = "run --cluster cluster.json --faults mark.toml --nemesis mark:one --nemesis-interval 1 --time-limit 20m";
        let mut command = project.checker(line);
        let mut checker = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        eventually("the fault starts", || project.exists("broken"));
        kill_process(Pid::from_child(&checker), signal).expect("it is our child");
        checker.wait().expect("it is our child");
        eventually("the fault is healed", || !project.exists("broken"));
    }
}

#[test]
#[ignore = "slow"]
fn failed_command_ends_all_faults_of_a_campaign() {
    let project = project();
    let _cluster = Cluster::start(&project, &node(), "");
    let faults = "[faults.a]\nrun = 'echo ran >>commands; false'\nheal = 'false'";
    project.write("failing.toml", faults);
    let line =
        "run --cluster cluster.json --faults failing.toml --nemesis a:one --time-limit 5 --seeds 2";
    project.expect(line, 3, &["`faults.a.run` fails", "by hand"]);
    assert_eq!(project.read("commands"), "ran\n");
}

#[test]
#[ignore = "slow"]
fn bad_input_gets_one_line_before_any_write() {
    let project = project();
    let cluster = Cluster::start(&project, &node(), "");
    // A new cluster has other secrets.
    project.shell("quorate-node init --nodes 3 --dir other && cp cluster.json other", 0, &[]);
    let silent = TcpListener::bind("127.0.0.1:0").expect("a port");
    let silent = silent.local_addr().expect("it is bound").to_string();

    let other_fault = "run --cluster cluster.json --faults example.toml --nemesis partition";
    for (line, cause) in [
        ("run --cluster cluster.json --nemesis kill", "--faults FILE"),
        (other_fault, "only the faults of"),
        ("run --cluster cluster.json --deterministic", "leave it out"),
        ("run --faults example.toml", "add --cluster"),
        ("run --cluster other/cluster.json", "secret"),
        (&format!("run etcd --endpoints {silent}"), &silent),
        (&format!("run redis --endpoints {silent} --set fsync=always"), "does not configure"),
    ] {
        project.expect(line, 254, &[cause]).has_one_line();
    }
    assert_eq!(cluster.keys(), 0);
}

#[test]
#[ignore = "slow"]
fn private_faults_stay_out_of_the_store_and_their_errors_show() {
    let project = project();
    let _cluster = Cluster::start(&project, &node(), "");
    let faults = "leader = 'no-such-program'\n[faults.a]\nrun = 'echo Marker7 >>ran; echo oops >&2'\nlasts = 1";
    project.write("faults.toml", faults);
    project.shell("chmod 600 faults.toml", 0, &[]);
    let line =
        "run --cluster cluster.json --keys 1 --time-limit 2 --faults faults.toml --nemesis a:one";
    project.expect(line, 0, &["and printed: oops", "`leader` succeeds for no node", "not found"]);

    project.remove("ran");
    project.expect("run --replay store/latest", 0, &[]);
    project.read("ran").has(&["Marker7"]);
    assert_no_password(&project);
    project.remove("faults.toml");
    project.expect("run --replay store/latest", 254, &["restore the file"]);

    let resume = "run --cluster cluster.json --keys 1 --time-limit 2 --seeds 1 --resume";
    project.expect(resume, 0, &[]);
    project.expect(resume, 0, &["earlier seeds run again", "run 1 of 1"]);
}

#[test]
#[ignore = "slow"]
fn command_that_claims_a_failover_must_keep_its_node_from_serving() {
    let project = project();
    let _cluster = Cluster::start(&project, &node(), "");
    let signal = |name| format!("kill -{name} $(cat node-$NODE_ID.pid)");
    let [stop, resume] = ["STOP", "CONT"].map(signal);
    let line =
        "run --cluster cluster.json --seed 1 --keys 2 --faults faults.toml --schedule steps.txt";
    for (alias, run, code) in [
        ("partition", String::from("true"), 3),
        ("partition", stop.clone(), 0),
        ("kill", format!("{stop}; sleep 0.4; {resume}"), 3),
        ("kill", format!("{stop}; (sleep 1.5; {resume}) &"), 3),
    ] {
        let fault = format!("[faults.a]\nalias = '{alias}'\nrun = '{run}'\nheal = '{resume}'");
        project.write("faults.toml", fault);
        project.write("steps.txt", "a leader for 3s");
        project.expect(line, code, &[]);
    }
}
