//! Runs against real servers of Redis and etcd. A test is left out if its server is not installed.

use std::io::{self, Write};
use std::net::{SocketAddr, TcpListener};
use std::process::{Child, Command, Stdio};
use std::thread;

use super::descriptions::Project;
use super::test_commands::ran;
use super::{eventually, text};

/// A server that ends on drop.
struct Server {
    process: Child,
    address: SocketAddr,
}

impl Server {
    fn start(project: &Project, address: SocketAddr, program: &str, options: &str) -> Server {
        let mut command = Command::new(program);
        command.args(options.split_whitespace()).current_dir(&project.dir);
        if cfg!(target_arch = "aarch64") {
            command.env("ETCD_UNSUPPORTED_ARCH", "arm64");
        }
        let process = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn();
        Server { process: process.expect("it is installed"), address }
    }

    fn start_redis(project: &Project, options: &str) -> Server {
        let [address] = free_addresses();
        let options = format!(
            "--bind {} --port {} --protected-mode no {options}",
            address.ip(),
            address.port()
        );
        let server = Server::start(project, address, "redis-server", &options);
        eventually("Redis starts", || server.redis_cli("ping").contains("PONG"));
        server
    }

    fn redis_cli(&self, words: &str) -> String {
        let line = format!("-h {} -p {} {words}", self.address.ip(), self.address.port());
        text(&Command::new("redis-cli").args(line.split(' ')).output().expect("it is installed"))
    }

    /// Sends the request in `put.json` to etcd.
    fn accepts_put(&self, project: &Project) -> bool {
        let mut curl = Command::new("curl");
        curl.args(["-fsm", "30", "--noproxy", "*", "-d", "@put.json"]).current_dir(&project.dir);
        curl.arg(format!("http://{}/v3/kv/put", self.address));
        curl.output().expect("it is installed").status.success()
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.process.kill().expect("it is our child");
        self.process.wait().expect("it is our child");
    }
}

/// Other tests use another IP address, and so cannot take these ports.
fn free_addresses<const N: usize>() -> [SocketAddr; N] {
    let listeners = [(); N].map(|()| TcpListener::bind("127.0.0.32:0").expect("a port"));
    listeners.map(|listener| listener.local_addr().expect("it is bound"))
}

fn project_with(programs: &[&str]) -> Option<Project> {
    for program in programs {
        if Command::new(program).arg("--version").output().is_err() {
            writeln!(io::stderr(), "skipped: a test that needs {program}").expect("it is open");
            return None;
        }
    }
    Project::new()
}

#[test]
#[ignore = "slow"]
fn run_stops_before_the_backlog_of_redis_evicts_a_key() {
    let Some(project) = project_with(&["redis-server", "redis-cli"]) else { return };
    let options = "--repl-diskless-sync-delay 0 --repl-backlog-size 32mb --maxmemory 24mb \
                   --maxmemory-policy allkeys-lru";
    let master = Server::start_redis(&project, options);
    let address = master.address;
    let _replica =
        Server::start_redis(&project, &format!("--replicaof {} {}", address.ip(), address.port()));
    eventually("the replica follows", || master.redis_cli("info replication").contains("online"));

    let line =
        format!("run redis --endpoints {address} --seed 1 --value-size 64k --rate 0 --keys 2");
    let said = ran(&project, &format!("{line} --time-limit 120"), 2);
    assert!(said.contains("the run stopped") && said.contains("--accept-risk eviction"), "{said}");
    assert!(master.redis_cli("info stats").contains("evicted_keys:0"));

    let line =
        format!("run redis --endpoints {address} --seed 1 --rate 100 --keys 1 --time-limit 1");
    ran(&project, &format!("{line} --accept-risk eviction"), 0);
}

#[test]
#[ignore = "slow"]
fn redis_without_info_is_a_risk_that_the_user_can_accept() {
    let Some(project) = project_with(&["redis-server", "redis-cli"]) else { return };
    let redis = Server::start_redis(&project, "");
    let line = format!(
        "run redis --endpoints {} --seed 1 --rate 100 --keys 1 --time-limit 1",
        redis.address
    );

    redis.redis_cli("acl setuser default -info");
    assert!(ran(&project, &line, 254).contains("allow INFO memory, or add --accept-risk eviction"));
    ran(&project, &format!("{line} --accept-risk eviction"), 0);

    redis.redis_cli("acl setuser default -@dangerous");
    assert!(ran(&project, &line, 254).contains("allow INFO memory and ROLE"));
}

#[test]
#[ignore = "slow"]
fn run_stops_when_another_user_has_nearly_filled_etcd() {
    let Some(project) = project_with(&["etcd", "curl"]) else { return };
    let [address, peer] = free_addresses();
    let options = format!(
        "--quota-backend-bytes 24000000 --listen-client-urls http://{address} --advertise-client-urls http://{address} \
         --listen-peer-urls http://{peer} --initial-advertise-peer-urls http://{peer} \
         --initial-cluster default=http://{peer}"
    );
    let etcd = Server::start(&project, address, "etcd", &options);
    project.write("put.json", r#"{"key":"YQ=="}"#);
    eventually("etcd starts", || etcd.accepts_put(&project));
    let megabyte = "YWFh".repeat(333_333);
    project.write("put.json", &format!(r#"{{"key":"YQ==","value":"{megabyte}"}}"#));

    let line = format!("run etcd --endpoints {address} --rate 20 --time-limit 200 --seed 1");
    thread::scope(|scope| {
        scope.spawn(|| {
            eventually("the load starts", || {
                project.dir.join("store/latest/history.jsonl").exists()
            });
            for _ in 0..8 {
                eventually("etcd stores a value", || etcd.accepts_put(&project));
            }
        });
        let said = ran(&project, &line, 2);
        assert!(said.contains("the run stopped") && said.contains("--accept-risk quota"), "{said}");
    });
}

#[test]
#[ignore = "slow"]
fn replicas_of_etcd_without_keys_are_equal_during_a_compaction() {
    let Some(project) = project_with(&["etcd", "curl"]) else { return };
    ran(&project, "new etcd", 0);
    let slow = "ETCD_AUTO_COMPACTION_RETENTION=1s ETCD_EXPERIMENTAL_COMPACTION_BATCH_LIMIT=1";
    let description = project.read("etcd.toml");
    project.write("etcd.toml", &description.replace("exec etcd", &format!("exec env {slow} etcd")));
    ran(
        &project,
        "run etcd.toml --workload queue --nemesis none --rate 400 --time-limit 6 --seed 1",
        0,
    );
}
