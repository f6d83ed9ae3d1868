//! A cluster of real nodes on this machine. The nodes reach each other through the proxy.

use std::env;
use std::fs;
use std::path::PathBuf;
use std::process::{Command, ExitStatus, Stdio};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use quorate_client::client::{self, Client, Outcome, Pipeline, Request, Secret};
use quorate_client::wire::NodeId;
use quorate_harness::nodes::Nodes;
use quorate_harness::nodes::subject::Site;
use quorate_lab::proxy::{Endpoint, Link, Proxy};
use quorate_systems::quorate::LocalCluster;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};
use tempfile::TempDir;

#[path = "../shared/mod.rs"]
pub(crate) mod shared;

use shared::{Output, Run};
pub(crate) use shared::{eventually, program};

/// The timeout for everything that takes milliseconds on an idle machine.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(30);

/// Number of clients that have links of their own.
pub(crate) const CLIENTS: u32 = 6;

/// A key and its value.
type Pair = (Vec<u8>, Vec<u8>);

/// A cluster, with its files in a temporary directory.
pub(crate) struct Cluster {
    /// The processes.
    pub nodes: Nodes,
    /// The links between nodes, and those of the clients of a load.
    pub proxy: Proxy,
    /// The cluster as other clients see it, and their secret.
    pub config: client::Cluster,
    pub secret: Option<Secret>,
    pub dir: TempDir,
}

impl Cluster {
    /// Starts a cluster and waits until all nodes take part. From then on, a majority suffices.
    pub(crate) fn start(nodes: u16, groups: u32) -> Cluster {
        Cluster::with_limits(nodes, groups, json!({}))
    }

    /// As [`Cluster::start`]. `limits`: as in the cluster file.
    pub(crate) fn with_limits(nodes: u16, groups: u32, limits: Value) -> Cluster {
        let cluster = Cluster::prepare(nodes, groups, limits, &[]);
        cluster.start_all();
        cluster
    }

    /// Writes the files of a cluster without starting a node. `flags`: for every node.
    pub(crate) fn prepare(nodes: u16, groups: u32, limits: Value, flags: &[&str]) -> Cluster {
        let dir = tempfile::tempdir().expect("a directory");
        let local = LocalCluster {
            node_bin: Some(program("quorate-node")),
            partitions: groups,
            limits,
            arguments: flags.iter().map(|flag| String::from(*flag)).collect(),
        };
        let site = Site {
            dir: dir.path().to_owned(),
            nodes,
            clients: CLIENTS,
            seed: 1,
            ..Site::default()
        };
        let (quorate, proxy) = local.with_proxy(&site).expect("a new cluster");
        let (config, secret) = quorate.view(|_, own| own);
        let nodes = Nodes::new(Box::new(quorate), dir.path().to_owned(), None);
        Cluster { nodes, proxy, config, secret, dir }
    }

    /// Starts all nodes that do not run, and waits until all take part.
    pub(crate) fn start_all(&self) {
        self.nodes.start_all().unwrap_or_else(|error| panic!("{error}"));
        for id in self.nodes.ids() {
            let takes_part = || self.status(id)["groups"][0]["phase"] != "recover";
            eventually(&format!("{id} takes part"), takes_part);
        }
    }

    /// Starts nodes, and does not wait for them.
    pub(crate) fn launch(&self, ids: &[NodeId]) {
        for id in ids {
            self.nodes.start(*id).unwrap_or_else(|error| panic!("{error}"));
        }
    }

    /// Starts a node, and waits until it has applied all entries that the others have decided.
    pub(crate) fn rejoin(&self, id: NodeId) {
        self.launch(&[id]);
        let index = |id, name: &str| self.status(id)["groups"][0][name].as_u64();
        let others = self.nodes.ids().into_iter().filter(|other| *other != id);
        let decided = others.map(|other| index(other, "decided")).max();
        eventually("the node has caught up", || Some(index(id, "applied")) >= decided);
    }

    /// The cluster file with the addresses of the nodes themselves, not those of the proxy.
    pub(crate) fn config_file(&self) -> PathBuf {
        self.dir.path().join("cluster.json")
    }

    /// The command that runs a node, to be changed or wrapped. The node sends to the others without the
    /// proxy.
    pub(crate) fn command(&self, id: NodeId) -> Command {
        let mut command = Command::new(program("quorate-node"));
        // Set by cargo. The dynamic linker would search there first and find nothing.
        command.env_remove("LD_LIBRARY_PATH");
        command.args(["--id", &id.0.to_string(), "--cluster"]).arg(self.config_file());
        command.arg("--data").arg(self.file(id, "data"));
        command
    }

    /// Starts a node with this command, whose process must become the node.
    pub(crate) fn start_as(&self, id: NodeId, command: Command) {
        self.nodes.start_as(id, command).unwrap_or_else(|error| panic!("{error}"));
    }

    /// Sends SIGKILL to all nodes before it waits, so that none notices the end of the others.
    pub(crate) fn kill_all(&self) {
        let mut running = self.nodes.ids();
        running.retain(|id| self.nodes.process(*id).is_some());
        running.iter().for_each(|id| self.signal(*id, Signal::KILL));
        eventually("the nodes end", || self.nodes.ended().len() == running.len());
        self.nodes.forget_ended();
    }

    /// Sends SIGTERM and returns the exit status.
    pub(crate) fn stop(&self, id: NodeId) -> ExitStatus {
        self.signal(id, Signal::TERM);
        self.ended(id)
    }

    /// Waits until a node ends on its own. Panics if another one does.
    pub(crate) fn ended(&self, id: NodeId) -> ExitStatus {
        let (ended, status) = eventually(&format!("{id} ends"), || self.nodes.ended().pop());
        assert_eq!(ended, id, "{status}");
        self.nodes.forget_ended();
        status
    }

    fn signal(&self, id: NodeId, signal: Signal) {
        kill_process(self.pid(id), signal).expect("it is our child");
    }

    pub(crate) fn pid(&self, id: NodeId) -> Pid {
        let pid = self.nodes.process(id).and_then(|pid| Pid::from_raw(pid as i32));
        pid.unwrap_or_else(|| panic!("{id} was started"))
    }

    /// A file or directory of a node, such as `data`.
    pub(crate) fn file(&self, id: NodeId, name: &str) -> PathBuf {
        self.dir.path().join(id.0.to_string()).join(name)
    }

    /// Everything that a node has written to standard error, over all its runs.
    pub(crate) fn log(&self, id: NodeId) -> String {
        fs::read_to_string(self.file(id, "node.log")).unwrap_or_default()
    }

    /// Waits until the log of a node contains this text.
    pub(crate) fn wait_for_log(&self, id: NodeId, text: &str) {
        eventually(&format!("{id} logs: {text}"), || self.log(id).contains(text));
    }

    pub(crate) fn kv(&self, words: &[&str]) -> Output {
        self.kv_command(words).finish()
    }

    pub(crate) fn kv_command(&self, words: &[&str]) -> Command {
        // Some commands wait for other nodes without a limit.
        let mut command = Command::new("timeout");
        command.arg("300").arg(program("kv")).arg("--cluster").arg(self.config_file());
        command.args(words).stdin(Stdio::null());
        command
    }

    pub(crate) fn client(&self) -> Client {
        self.client_within(TIMEOUT)
    }

    pub(crate) fn client_within(&self, timeout: Duration) -> Client {
        Client::connect(&self.config, self.secret.as_ref(), timeout).expect("a socket")
    }

    pub(crate) fn pipeline(&self, timeout: Duration) -> Pipeline {
        Pipeline::connect(&self.config, self.secret.as_ref(), timeout).expect("a socket")
    }

    /// Writes all pairs, of which none may fail, with at most `in_flight_max` at a time.
    pub(crate) fn put_all(&self, in_flight_max: usize, pairs: impl IntoIterator<Item = Pair>) {
        let mut pipeline = self.pipeline(TIMEOUT);
        let mut pairs = pairs.into_iter().peekable();
        while pairs.peek().is_some() || pipeline.in_flight() > 0 {
            if let Some((key, value)) = pairs.next_if(|_| pipeline.in_flight() < in_flight_max) {
                pipeline.submit(0, Request::Put { key: &key, value: &value });
            } else {
                let outcome = pipeline.poll(TIMEOUT).expect("the nodes run").outcome;
                assert!(matches!(outcome, Outcome::Ok(_)), "{outcome:?}");
            }
        }
    }

    /// The status of a node, as soon as it replies.
    pub(crate) fn status(&self, id: NodeId) -> Value {
        match self.client().status(id) {
            Outcome::Ok(status) => serde_json::from_str(&status).expect("JSON"),
            other => panic!("{id} does not reply: {other:?}"),
        }
    }

    /// Waits until the first group has a leader, and returns it.
    pub(crate) fn leader(&self) -> NodeId {
        eventually("there is a leader", || self.nodes.leader(0))
    }

    /// The leader, or the first other node.
    pub(crate) fn victim(&self, is_leader: bool) -> NodeId {
        let leader = self.leader();
        let found = self.nodes.ids().into_iter().find(|id| (*id == leader) == is_leader);
        found.expect("there are others")
    }

    /// The links between nodes, and those from and to the clients of a load.
    pub(crate) fn links(&self) -> (Vec<Link>, Vec<Link>) {
        let is_node = |end| matches!(end, Endpoint::Node(_));
        self.proxy.links().into_iter().partition(|link| is_node(link.from) && is_node(link.to))
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if thread::panicking() {
            for id in self.nodes.ids() {
                eprintln!("the log of {id}:\n{}", self.log(id));
            }
        }
    }
}

/// Repeats each of `jobs` in a thread of its own, until `main` has ended or panicked.
pub(crate) fn repeat_during(
    jobs: impl IntoIterator<Item = impl FnMut() + Send>,
    main: impl FnOnce(),
) {
    // The threads end when this reference is dropped.
    let running = Arc::new(());
    thread::scope(|scope| {
        for mut job in jobs {
            let running = Arc::downgrade(&running);
            scope.spawn(move || {
                job();
                while running.strong_count() > 0 {
                    job();
                }
            });
        }
        let _running = running;
        main();
    });
}

/// Whether the tests run at full size.
pub(crate) fn is_full() -> bool {
    env::var_os("FULL").is_some_and(|full| full == "1")
}

/// A number that depends on the size of the tests.
pub(crate) fn size(small: usize, full: usize) -> usize {
    if is_full() { full } else { small }
}
