//! Starts and stops nodes.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output};
use std::time::{Duration, Instant};

use node::command_line::Member;
use node::config::Init;
use quorate_core::protocol::NodeId;
use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;

use crate::client::Client;
use crate::proto::{Empty, StatusResponse};

#[path = "../../../tests/shared/addresses.rs"]
mod addresses;

pub const ANY_PORT: [&str; 2] = ["--listen-client-urls", "http://127.0.0.1:0"];

/// A process that ends with the test.
pub struct Node {
    pub child: Child,
    pub port: u16,
    log: PathBuf,
}

pub struct Cluster {
    pub nodes: Vec<Node>,
    pub dir: TempDir,
    flags: Vec<String>,
}

/// Waits until `condition` returns something.
pub async fn eventually<T>(what: &str, mut condition: impl AsyncFnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + Duration::from_secs(120);
    loop {
        if let Some(found) = condition().await {
            return found;
        }
        assert!(Instant::now() < deadline, "never: {what}");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

pub fn program(dir: &Path) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_quorate-etcd"));
    command.current_dir(dir);
    command
}

/// As in a shell, a word such as `ETCD_NAME=a` sets a variable.
fn command(dir: &Path, words: &[&str]) -> Command {
    let mut command = program(dir);
    for word in words {
        match word.split_once('=').filter(|_| word.starts_with(char::is_uppercase)) {
            Some((name, value)) => command.env(name, value),
            None => command.arg(word),
        };
    }
    command
}

/// Runs kv in `dir`. Returns its exit code, and its output of both kinds.
pub fn kv(dir: &Path, words: &[&str]) -> (i32, String) {
    let path = Path::new(env!("CARGO_BIN_EXE_quorate-etcd")).with_file_name("kv");
    assert!(path.exists(), "kv is missing; run: cargo build --workspace --bins");
    let mut kv = Command::new(path);
    kv.arg("--timeout-ms=60000").args(words);
    let Output { status, stdout, stderr } =
        kv.current_dir(dir).env_remove("ETCDCTL_USER").output().unwrap();
    (status.code().unwrap(), String::from_utf8([stdout, stderr].concat()).unwrap())
}

/// Runs a node that must refuse to start. Returns its exit code and its only line.
pub fn refused(dir: &Path, flags: &[&str]) -> (i32, String) {
    let Output { status, stderr, .. } = command(dir, flags).output().unwrap();
    let text = String::from_utf8(stderr).unwrap();
    assert_eq!(text.lines().count(), 1, "{text}");
    (status.code().unwrap(), text)
}

impl Node {
    pub async fn start(dir: &Path, flags: &[&str]) -> Node {
        Node::spawn(dir, command(dir, flags)).await
    }

    /// Starts a node under `ulimit` with these arguments.
    pub async fn start_limited(dir: &Path, flags: &[&str], limit: &str) -> Node {
        let mut shell = Command::new("sh");
        shell.current_dir(dir).arg("-c").arg(format!(r#"ulimit {limit} && exec "$0" "$@""#));
        shell.arg(program(dir).get_program()).args(flags);
        Node::spawn(dir, shell).await
    }

    async fn spawn(dir: &Path, command: Command) -> Node {
        Node::of(dir, command).serving().await
    }

    /// Starts a node, and does not wait for its port.
    pub fn launch(dir: &Path, flags: &[&str]) -> Node {
        Node::of(dir, command(dir, flags))
    }

    fn of(dir: &Path, mut command: Command) -> Node {
        let log = tempfile::NamedTempFile::new_in(dir).unwrap().keep().unwrap().1;
        let child = command.stderr(File::create(&log).unwrap()).spawn().unwrap();
        Node { child, port: 0, log }
    }

    pub async fn serving(self) -> Node {
        let mut node = self;
        node.port = eventually("the node serves", async || {
            assert!(node.child.try_wait().unwrap().is_none(), "{}", node.log());
            let log = node.log();
            let line = log.split_inclusive('\n').find(|line| line.contains("serves clients"))?;
            line.strip_suffix('\n')?.rsplit(':').next()?.parse().ok()
        })
        .await;
        node
    }

    /// Starts a cluster of one node.
    pub async fn single(flags: &[&str]) -> (Node, Client, TempDir) {
        let dir = tempfile::tempdir().unwrap();
        let node = Node::start(dir.path(), &[&ANY_PORT, flags].concat()).await;
        let client = node.ready().await;
        (node, client, dir)
    }

    pub fn log(&self) -> String {
        fs::read_to_string(&self.log).unwrap()
    }

    pub fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.child), signal).unwrap();
    }

    /// Returns a client, once the node serves reads.
    pub async fn ready(&self) -> Client {
        let client = Client::connect(self.port).await;
        eventually("a read succeeds", async || client.try_get("k").await.ok()).await;
        client
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
        if std::thread::panicking() {
            eprintln!("{}", fs::read_to_string(&self.log).unwrap_or_default());
        }
    }
}

impl Cluster {
    /// Starts three new nodes, and returns a client of each.
    pub async fn new(flags: &[&str]) -> (Cluster, Vec<Client>) {
        Cluster::with_timing(flags, serde_json::json!({})).await
    }

    /// As `new`, with this field `timing` in the cluster file.
    pub async fn with_timing(flags: &[&str], timing: serde_json::Value) -> (Cluster, Vec<Client>) {
        let dir = tempfile::tempdir().unwrap();
        let cluster = init(dir.path(), 1);
        let mut file: serde_json::Value =
            serde_json::from_slice(&fs::read(&cluster).unwrap()).unwrap();
        file["timing"] = timing;
        fs::write(&cluster, file.to_string()).unwrap();
        std::thread::scope(|scope| {
            for id in 1..=3 {
                let member = Member {
                    id: NodeId(id),
                    cluster: cluster.clone(),
                    data: dir.path().join(format!("n{id}")),
                };
                scope.spawn(move || node::server::format(&member, false).unwrap());
            }
        });
        let cluster = Cluster::start(dir, flags).await;
        let clients = futures_util::future::join_all(cluster.nodes.iter().map(Node::ready)).await;
        (cluster, clients)
    }

    /// Starts the nodes n1 to n3 in `dir`.
    pub async fn start(dir: TempDir, flags: &[&str]) -> Cluster {
        let mut cluster = Cluster {
            nodes: Vec::new(),
            dir,
            flags: flags.iter().map(|it| it.to_string()).collect(),
        };
        for at in 0..3 {
            cluster.nodes.push(cluster.node(at).await);
        }
        cluster
    }

    /// Kills the node at this position, and starts it again.
    pub async fn restart(&mut self, at: usize) {
        self.nodes[at].child.kill().unwrap();
        self.nodes[at].child.wait().unwrap();
        self.nodes[at] = self.node(at).await;
    }

    async fn node(&self, at: usize) -> Node {
        let (id, data) = ((at + 1).to_string(), format!("n{}", at + 1));
        let own = ["--id", &id, "--data", &data, "--cluster", "cluster.json"];
        let flags: Vec<&str> =
            own.into_iter().chain(ANY_PORT).chain(self.flags.iter().map(String::as_str)).collect();
        Node::start(self.dir.path(), &flags).await
    }
}

/// Writes the files of three nodes, and returns the cluster file.
pub fn init(dir: &Path, group_count: u32) -> PathBuf {
    let (dir, name) = (dir.to_owned(), "test".to_owned());
    let init = Init { nodes: 3, dir, group_count, replication: None, base_port: None, name };
    let file = node::config::init_with(&init, true).unwrap();
    addresses::make_private(&init.dir);
    file
}

/// Returns the position of the node that `client`'s node takes for the leader.
pub async fn leader(client: &Client) -> usize {
    eventually("there is a leader", async || {
        let status: StatusResponse = client.call("Maintenance/Status", Empty {}).await.ok()?;
        (status.leader as usize).checked_sub(1)
    })
    .await
}
