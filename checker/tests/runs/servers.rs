//! Runs against real servers of Redis and etcd. A test is left out if its server is not installed.

use std::net::{SocketAddr, TcpListener};
use std::process::{Child, Command, Stdio};
use std::thread;

use crate::shared::machine;
use crate::shared::{Project, Run, Text, eventually};

const SHORT: &str = "--seed 1 --rate 100 --keys 1 --time-limit 1";

/// A server that ends on drop.
struct Server {
    process: Child,
    address: SocketAddr,
}

impl Server {
    fn start(project: &Project, address: SocketAddr, program: &str, options: &str) -> Server {
        let mut command = project.command(program);
        command.words(options);
        if cfg!(target_arch = "aarch64") {
            command.env("ETCD_UNSUPPORTED_ARCH", "arm64");
        }
        let process = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn();
        Server { process: process.expect("it is installed"), address }
    }

    fn start_redis(project: &Project, options: &str) -> Server {
        let [address] = free_addresses();
        let (ip, port) = (address.ip(), address.port());
        let options = format!("--bind {ip} --port {port} --protected-mode no {options}");
        let server = Server::start(project, address, "redis-server", &options);
        eventually("Redis starts", || server.redis_cli("ping").contains("PONG"));
        server
    }

    fn redis_cli(&self, words: &str) -> String {
        let line = format!("-h {} -p {} {words}", self.address.ip(), self.address.port());
        Command::new("redis-cli").words(&line).finish().to_string()
    }

    /// Sends the request in `put.json` to etcd.
    fn accepts_put(&self, project: &Project) -> bool {
        let line = format!("-fsm 30 --noproxy * -d @put.json http://{}/v3/kv/put", self.address);
        project.command("curl").words(&line).finish().code == Some(0)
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
        if !machine::has_program(program) {
            return None;
        }
    }
    Project::with_python(&[])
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
    let parts = ["the run stopped", "--accept-risk eviction"];
    project.expect(&format!("{line} --time-limit 120"), 2, &parts);
    master.redis_cli("info stats").has(&["evicted_keys:0"]);

    let line = format!("run redis --endpoints {address} {SHORT}");
    project.expect(&format!("{line} --accept-risk eviction"), 0, &[]);
}

#[test]
#[ignore = "slow"]
fn redis_without_info_is_a_risk_that_the_user_can_accept() {
    let Some(project) = project_with(&["redis-server", "redis-cli"]) else { return };
    let redis = Server::start_redis(&project, "");
    let line = format!("run redis --endpoints {} {SHORT}", redis.address);

    redis.redis_cli("acl setuser default -info");
    project.expect(&line, 254, &["allow INFO memory, or add --accept-risk eviction"]);
    project.expect(&format!("{line} --accept-risk eviction"), 0, &[]);

    redis.redis_cli("acl setuser default -@dangerous");
    project.expect(&line, 254, &["allow INFO memory and ROLE"]);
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
    project.write("put.json", format!(r#"{{"key":"YQ==","value":"{megabyte}"}}"#));

    let line = format!("run etcd --endpoints {address} --rate 20 --time-limit 200 --seed 1");
    thread::scope(|scope| {
        scope.spawn(|| {
            eventually("the load starts", || project.exists("store/latest/history.jsonl"));
            for _ in 0..8 {
                eventually("etcd stores a value", || etcd.accepts_put(&project));
            }
        });
        project.expect(&line, 2, &["the run stopped", "--accept-risk quota"]);
    });
}

#[test]
#[ignore = "slow"]
fn replicas_of_etcd_without_keys_are_equal_during_a_compaction() {
    let Some(project) = project_with(&["etcd", "curl"]) else { return };
    project.expect("new etcd", 0, &[]);
    let slow = "ETCD_AUTO_COMPACTION_RETENTION=1s ETCD_EXPERIMENTAL_COMPACTION_BATCH_LIMIT=1";
    let description = project.read("etcd.toml");
    project.write("etcd.toml", description.replace("exec etcd", &format!("exec env {slow} etcd")));
    let line = "run etcd.toml --workload queue --nemesis none --rate 400 --time-limit 6 --seed 1";
    project.expect(line, 0, &[]);
}
