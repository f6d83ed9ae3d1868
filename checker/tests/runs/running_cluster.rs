//! Runs against a cluster that `scripts/cluster.sh` has started.

use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value as Json;

use super::{eventually, forgetful_node, node, read_json, shared, text};

const SCRIPTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../scripts");

struct Cluster {
    script: Child,
    dir: tempfile::TempDir,
}

impl Cluster {
    fn start(options: &[&str]) -> Cluster {
        Cluster::start_with(options, |_| node().to_path_buf())
    }

    fn start_with(options: &[&str], node: fn(&Path) -> PathBuf) -> Cluster {
        let dir =
            tempfile::Builder::new().prefix("Ada's $(cluster)").tempdir().expect("a directory");
        let file = |name: &str| dir.path().join(name);
        symlink(node(dir.path()), file("quorate-node")).expect("ours");
        for name in ["kv", "quorate-etcd"] {
            symlink(shared::program(name), file(name)).expect("ours");
        }
        symlink(format!("{SCRIPTS}/cluster-faults.toml"), file("example.toml")).expect("ours");

        let mut script = Command::new(format!("{SCRIPTS}/cluster.sh"));
        script.arg("3").arg(dir.path()).args(options).env("BIN", dir.path());
        script.stdout(fs::File::create(file("printed")).expect("ours"));
        let cluster = Cluster { script: script.spawn().expect("it runs"), dir };
        eventually("the nodes start", || cluster.read("printed").contains("Ctrl-C"));
        cluster
    }

    fn file(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.file(name)).unwrap_or_default()
    }

    fn checker(&self, line: &str) -> Command {
        let mut command = shared::checker();
        command.args(line.split(' ')).current_dir(&self.dir);
        command
    }

    fn expect(&self, line: &str, code: i32, parts: &[&str]) -> String {
        let output = self.checker(line).output().expect("it runs");
        let printed = text(&output);
        assert_eq!(output.status.code(), Some(code), "{line}\n{printed}");
        assert!(parts.iter().all(|part| printed.contains(part)), "{line}: {parts:?}\n{printed}");
        printed
    }

    fn kv(&self, line: &str) -> String {
        let mut kv = Command::new(self.file("kv"));
        kv.args(["--cluster", "cluster.json", "--timeout-ms", "30000"]).args(line.split(' '));
        String::from_utf8(kv.current_dir(&self.dir).output().expect("it runs").stdout)
            .expect("text")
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

impl Drop for Cluster {
    fn drop(&mut self) {
        kill_process(Pid::from_child(&self.script), Signal::TERM).expect("it is our child");
        self.script.wait().expect("it is our child");
    }
}

#[test]
#[ignore = "slow"]
fn cluster_is_valid_twice_and_keeps_its_own_keys() {
    let cluster = Cluster::start(&[]);
    cluster.kv("put k0 mine");

    let line = "run --cluster cluster.json --seed 1 --keys 2 --time-limit";
    cluster.expect(&format!("{line} 3 --keep-data"), 0, &["3 running nodes", "not tested: "]);
    let first = fs::canonicalize(cluster.file("store/latest")).expect("a run");

    // It must not read the values of the first run.
    let line = format!("{line} 12 --faults example.toml --nemesis-interval 2");
    cluster.expect(&line, 0, &["crash: ", "freeze: ", "outages of n", "removed the keys"]);
    let results = read_json(&cluster.file("store/latest/results.json"));
    let length_ns = |outage: &Json| Some(outage["to_ns"].as_u64()? - outage["from_ns"].as_u64()?);
    let longest_ns =
        results["outages"].as_array().expect("a list").iter().filter_map(length_ns).max();
    assert!(longest_ns > Some(2_000_000_000), "{}", results["outages"]);

    assert!(cluster.keys() > 1);
    assert!(cluster.checker("clean").arg(first).output().expect("it runs").status.success());
    assert_eq!((cluster.keys(), cluster.kv("get k0").trim()), (1, "mine"));
}

#[test]
#[ignore = "slow"]
fn cluster_that_loses_writes_is_invalid() {
    let cluster = Cluster::start_with(&[], forgetful_node);
    let line = "run --cluster cluster.json --seed 1 --faults example.toml --nemesis crash:all";
    cluster.expect(&format!("{line} --nemesis-interval 2 --time-limit 10"), 1, &["checker clean"]);
}

#[test]
#[ignore = "slow"]
fn schedule_uses_the_faults_of_the_file_by_name_and_by_alias() {
    let cluster = Cluster::start(&[]);
    let line = "run --cluster cluster.json --seed 1 --faults example.toml --schedule steps.txt";
    fs::write(cluster.file("steps.txt"), "kill leader\nwait 1s\nheal kill\nfreeze n3 for 1s")
        .expect("ours");
    cluster.expect(line, 0, &["s  crash leader: n", "s  heal freeze n3"]);

    fs::write(cluster.file("steps.txt"), "kill n1 for 100ms\nkill n2 n3 for 3s").expect("ours");
    let printed = cluster.expect(line, 0, &[]);
    // The steps start after 1 s. The line of a heal follows its last command, so writes may return before it.
    let (_, outage) = printed.rsplit_once("writes stop").expect("a line");
    let returned = outage.lines().find_map(|line| line.split_once(" s    writes return"));
    let returned_s = returned.map(|(time, _)| time.trim().parse::<f64>().expect("seconds"));
    assert!(
        returned_s.is_none_or(|time| time >= 4.0),
        "one heal must not start all nodes: {printed}"
    );

    fs::write(cluster.file("steps.txt"), "partition n1").expect("ours");
    cluster.expect(line, 254, &["line 1: a running cluster has only the faults of --faults"]);
}

#[test]
#[ignore = "slow"]
fn built_in_client_uses_the_endpoints() {
    let cluster = Cluster::start(&["--etcd=0"]);
    cluster.kv("put k0 mine");
    let printed = cluster.read("printed");
    let endpoints = printed.split(' ').find(|word| word.starts_with("http://")).expect("URLs");
    for workload in ["register", "append", "watch"] {
        let line = format!("run etcd --endpoints {endpoints} --workload {workload}");
        cluster.expect(
            &format!("{line} --seed 1 --keys 2 --time-limit 4"),
            0,
            &["removed the keys"],
        );
        assert_eq!((cluster.keys(), cluster.kv("get k0").trim()), (1, "mine"));
    }
}

#[test]
#[ignore = "slow"]
fn fault_is_healed_however_the_checker_ends() {
    let cluster = Cluster::start(&[]);
    let faults = "[faults.mark]\nrun = 'touch broken'\nheal = 'rm broken'\nlasts = '10m'";
    fs::write(cluster.file("mark.toml"), faults).expect("ours");
    for signal in [Signal::INT, Signal::TERM, Signal::HUP, Signal::KILL] {
        let mut checker = cluster.checker(
            "run --cluster cluster.json --faults mark.toml --nemesis mark:one --nemesis-interval 1 --time-limit 20m",
        );
        let mut checker =
            checker.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("it runs");
        eventually("the fault starts", || cluster.file("broken").exists());
        kill_process(Pid::from_child(&checker), signal).expect("it is our child");
        checker.wait().expect("it is our child");
        eventually("the fault is healed", || !cluster.file("broken").exists());
    }
}

#[test]
#[ignore = "slow"]
fn failed_command_ends_all_faults_of_a_campaign() {
    let cluster = Cluster::start(&[]);
    let faults = "[faults.a]\nrun = 'echo ran >>commands; false'\nheal = 'false'";
    fs::write(cluster.file("failing.toml"), faults).expect("ours");
    let line =
        "run --cluster cluster.json --faults failing.toml --nemesis a:one --time-limit 5 --seeds 2";
    cluster.expect(line, 3, &["`faults.a.run` fails", "by hand"]);
    assert_eq!(cluster.read("commands"), "ran\n");
}

#[test]
#[ignore = "slow"]
fn bad_input_gets_one_line_before_any_write() {
    let cluster = Cluster::start(&[]);
    // A new cluster has other secrets.
    let mut init = Command::new(node());
    init.args(["init", "--nodes", "3", "--dir"])
        .arg(cluster.file("other"))
        .output()
        .expect("it runs");
    fs::copy(cluster.file("cluster.json"), cluster.file("other/cluster.json")).expect("ours");
    let silent = TcpListener::bind("127.0.0.1:0").expect("a port");
    let silent = silent.local_addr().expect("it is bound").to_string();

    for (line, cause) in [
        ("run --cluster cluster.json --nemesis kill", "--faults FILE"),
        (
            "run --cluster cluster.json --faults example.toml --nemesis partition",
            "only the faults of",
        ),
        ("run --cluster cluster.json --deterministic", "leave it out"),
        ("run --faults example.toml", "add --cluster"),
        ("run --cluster other/cluster.json", "secret"),
        (&format!("run etcd --endpoints {silent}"), &silent),
        (&format!("run redis --endpoints {silent} --set fsync=always"), "does not configure"),
    ] {
        let printed = cluster.expect(line, 254, &[cause]);
        assert_eq!(printed.lines().count(), 1, "{printed}");
    }
    assert_eq!(cluster.keys(), 0);
}

#[test]
#[ignore = "slow"]
fn private_faults_stay_out_of_the_store_and_their_errors_show() {
    let cluster = Cluster::start(&[]);
    let faults = "leader = 'no-such-program'\n[faults.a]\nrun = 'echo Marker7 >>ran; echo oops >&2'\nlasts = 1";
    fs::write(cluster.file("faults.toml"), faults).expect("ours");
    fs::set_permissions(cluster.file("faults.toml"), fs::Permissions::from_mode(0o600))
        .expect("ours");
    let line =
        "run --cluster cluster.json --keys 1 --time-limit 2 --faults faults.toml --nemesis a:one";
    cluster.expect(line, 0, &["and printed: oops", "`leader` succeeds for no node", "not found"]);

    fs::remove_file(cluster.file("ran")).expect("ours");
    cluster.expect("run --replay store/latest", 0, &[]);
    assert!(cluster.read("ran").contains("Marker7"));
    super::passwords::assert_no_password(&cluster.file("store"));
    fs::remove_file(cluster.file("faults.toml")).expect("ours");
    cluster.expect("run --replay store/latest", 254, &["restore the file"]);

    let resume = "run --cluster cluster.json --keys 1 --time-limit 2 --seeds 1 --resume";
    cluster.expect(resume, 0, &[]);
    cluster.expect(resume, 0, &["earlier seeds run again", "run 1 of 1"]);
}
