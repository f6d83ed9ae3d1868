//! Starts and stops nodes.

use std::ops::{Deref, DerefMut};
use std::path::Path;
use std::process::{Command, Output};
use std::time::{Duration, Instant};

use node::command_line::Member;
use quorate_core::protocol::NodeId;
use tempfile::TempDir;

use crate::client::Client;
use crate::fixture::{self, Process};
use crate::proto::{Empty, StatusResponse};

pub(crate) const ANY_PORT: [&str; 2] = ["--listen-client-urls", "http://127.0.0.1:0"];

pub(crate) struct Node {
    process: Process,
    /// The port of its clients; zero until it serves.
    pub port: u16,
}

pub(crate) struct Cluster {
    pub nodes: Vec<Node>,
    pub dir: TempDir,
    flags: Vec<String>,
}

/// Waits until `condition` returns something.
pub(crate) async fn eventually<T>(what: &str, mut condition: impl AsyncFnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + Duration::from_secs(120);
    loop {
        if let Some(found) = condition().await {
            return found;
        }
        assert!(Instant::now() < deadline, "never: {what}");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

pub(crate) fn program(dir: &Path) -> Command {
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
pub(crate) fn kv(dir: &Path, words: &[&str]) -> (i32, String) {
    let path = Path::new(env!("CARGO_BIN_EXE_quorate-etcd")).with_file_name("kv");
    assert!(path.exists(), "kv is missing; run: cargo build --workspace --bins");
    let mut kv = Command::new(path);
    kv.arg("--timeout-ms=60000").args(words);
    let Output { status, stdout, stderr } =
        kv.current_dir(dir).env_remove("ETCDCTL_USER").output().unwrap();
    (status.code().unwrap(), String::from_utf8([stdout, stderr].concat()).unwrap())
}

/// Runs a node that must refuse to start. Returns its exit code and its only line.
pub(crate) fn refused(dir: &Path, flags: &[&str]) -> (i32, String) {
    let Output { status, stderr, .. } = command(dir, flags).output().unwrap();
    let text = String::from_utf8(stderr).unwrap();
    assert_eq!(text.lines().count(), 1, "{text}");
    (status.code().unwrap(), text)
}

impl Node {
    pub(crate) async fn start(dir: &Path, flags: &[&str]) -> Node {
        Node::launch(dir, flags).serving().await
    }

    /// Starts a node under `ulimit` with these arguments.
    pub(crate) async fn start_limited(dir: &Path, flags: &[&str], limit: &str) -> Node {
        let mut shell = Command::new("sh");
        shell.current_dir(dir).arg("-c").arg(format!(r#"ulimit {limit} && exec "$0" "$@""#));
        shell.arg(program(dir).get_program()).args(flags);
        Node { process: Process::launch(&mut shell), port: 0 }.serving().await
    }

    /// Starts a node, and does not wait for its port.
    pub(crate) fn launch(dir: &Path, flags: &[&str]) -> Node {
        Node { process: Process::launch(&mut command(dir, flags)), port: 0 }
    }

    pub(crate) async fn serving(mut self) -> Node {
        let line = eventually("the node serves", async || self.line("serves clients")).await;
        self.port = line.rsplit(':').next().unwrap().parse().unwrap();
        self
    }

    /// Starts a cluster of one node.
    pub(crate) async fn single(flags: &[&str]) -> (Node, Client, TempDir) {
        let dir = tempfile::tempdir().unwrap();
        let node = Node::start(dir.path(), &[&ANY_PORT, flags].concat()).await;
        let client = node.ready().await;
        (node, client, dir)
    }

    /// Returns a client, once the node serves reads.
    pub(crate) async fn ready(&self) -> Client {
        let client = Client::connect(self.port).await;
        eventually("a read succeeds", async || client.try_get("k").await.ok()).await;
        client
    }
}

impl Deref for Node {
    type Target = Process;

    fn deref(&self) -> &Process {
        &self.process
    }
}

impl DerefMut for Node {
    fn deref_mut(&mut self) -> &mut Process {
        &mut self.process
    }
}

impl Cluster {
    /// Starts three new nodes, and returns a client of each.
    pub(crate) async fn new(flags: &[&str]) -> (Cluster, Vec<Client>) {
        Cluster::with_timing(flags, serde_json::json!({})).await
    }

    /// As `new`, with this field `timing` in the cluster file.
    pub(crate) async fn with_timing(
        flags: &[&str],
        timing: serde_json::Value,
    ) -> (Cluster, Vec<Client>) {
        let dir = tempfile::tempdir().unwrap();
        let cluster = fixture::init(dir.path(), 3, 1);
        fixture::edit(dir.path(), |file| file["timing"] = timing);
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
    pub(crate) async fn start(dir: TempDir, flags: &[&str]) -> Cluster {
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
    pub(crate) async fn restart(&mut self, at: usize) {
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

/// Returns the position of the node that `client`'s node takes for the leader.
pub(crate) async fn leader(client: &Client) -> usize {
    eventually("there is a leader", async || {
        let status: StatusResponse = client.call("Maintenance/Status", Empty {}).await.ok()?;
        (status.leader as usize).checked_sub(1)
    })
    .await
}
