//! The clients of a described system.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use quorate_client::wire::NodeId;

use super::Config;
use super::description::ClientName;
use crate::budget::Watched;
use crate::clients::program::{Launch, Mistakes, Pool, Program, Remote, Startup};
use crate::clients::{Access, Client, Connect, Roaming, Target};
use crate::running::RunningCluster;
use crate::workloads::{Completion, Operation, register};

/// The file in the directory of the nodes with the standard error of all client programs.
const CLIENTS_LOG: &str = "clients.log";

/// The file beside the log of a node with the start of a line that has exceeded its budget.
const LONG_LINE: &str = "long-line.txt";

/// The register that is read to test whether a node is ready. The load uses lower numbers.
pub(crate) const PROBED_KEY: usize = 1_000_000_000;

impl Config {
    /// Creates a client. `mistakes`: counts those of its programs.
    pub(super) fn client(&self, access: &Access, mistakes: &Arc<Mistakes>) -> Box<dyn Client> {
        let Access { node, is_pinned, timeout, .. } = *access;
        // Final reads have a long timeout of their own, but a slow system may need even more.
        let timeout = timeout.max(self.description.timeout(is_pinned).unwrap_or_default());
        let nodes = self.serving();
        let first = nodes.iter().position(|id| *id == node);
        let first = first.unwrap_or((usize::from(node.0) - 1) % nodes.len());
        let node_count = if is_pinned { 1 } else { nodes.len() };
        let pool = self.pool();
        let connect = self.connect(timeout, pool.clone(), mistakes.clone());
        // Otherwise each move to another node would wait for a start, perhaps for longer than a failover may take.
        if !is_pinned && self.client_startup.loads_slowly() {
            for id in &nodes {
                drop(connect(*id));
            }
        }
        let roaming = Roaming::new(connect, first, nodes, is_pinned);
        match self.description.client {
            ClientName::BuiltIn(_) | ClientName::Store(_) | ClientName::None => Box::new(roaming),
            ClientName::Program(_) => {
                let startup = self.client_startup.clone();
                let mut client =
                    Started { roaming, pool, startup, node_count, probe: self.probe() };
                client.start();
                Box::new(client)
            }
        }
    }

    pub(super) fn pool(&self) -> Pool {
        Pool::new(self.description.client_reconnects)
    }

    /// A read that tests whether a node serves.
    pub(super) fn probe(&self) -> Operation {
        register::read(PROBED_KEY).with_key_prefix(self.prefix().unwrap_or_default())
    }

    pub(super) fn target(&self, id: NodeId, timeout: Duration) -> Target<'_> {
        Target {
            address: self.address(id),
            timeout,
            set: &self.description.set,
            prefix: self.prefix(),
        }
    }

    fn prefix(&self) -> Option<&str> {
        self.running.as_ref().map(RunningCluster::prefix)
    }

    /// Counts the output of the client programs or the embedded store against its budget.
    pub(super) fn watch_output(&self) {
        self.meter.watch(Watched::ClientLog(self.dir.join(CLIENTS_LOG)));
        for id in self.serving() {
            self.meter.watch(Watched::LongLine(id, self.data(id).with_file_name(LONG_LINE)));
        }
    }

    /// The nodes that serve clients, ascending.
    pub(super) fn serving(&self) -> Vec<NodeId> {
        (1..=self.names.nodes).filter(|node| self.description.serves(*node)).map(NodeId).collect()
    }

    pub(super) fn connect(
        &self,
        timeout: Duration,
        pool: Pool,
        mistakes: Arc<Mistakes>,
    ) -> Connect {
        let config = self.clone();
        Box::new(move |id| match &config.description.client {
            ClientName::BuiltIn(client) => (client.connect)(&config.target(id, timeout)),
            ClientName::Store(_) => {
                Ok(Box::new(Remote::connect(config.address(id), timeout, mistakes.clone())?))
            }
            ClientName::None => Err(io::Error::other("the description has no client")),
            ClientName::Program(_) => pool.connect(id, || {
                let launch = config.launch(id, timeout).map_err(io::Error::other)?;
                Program::start(&launch, timeout, mistakes.clone())
            }),
        })
    }

    /// How to start the client program for a node.
    pub(super) fn launch(&self, id: NodeId, timeout: Duration) -> Result<Launch, String> {
        let word = |(word, is_template): (&str, bool)| match is_template {
            true => self.fill(word, id),
            false => Ok(word.to_string()),
        };
        let settings = serde_json::to_string(&self.description.set).expect("all keys are text");
        let mut variables = match &self.running {
            Some(cluster) => cluster.variables(id),
            None => vec![("NODE", self.names.name(id.0)), ("NODES", self.names.names().join(","))],
        };
        variables.extend([
            ("WORKLOAD", self.workload.clone()),
            ("SETTINGS", settings),
            ("OPERATION_TIMEOUT", timeout.as_secs_f64().to_string()),
        ]);
        Ok(Launch {
            words: self.description.client_words().map(word).collect::<Result<_, _>>()?,
            dir: PathBuf::from(&self.names.here),
            variables,
            log: self.dir.join(CLIENTS_LOG),
            meter: self.meter.clone(),
            assertions: self.assertions.clone(),
            startup: self.client_startup.clone(),
        })
    }

    /// The shell command of a node of an embedded store. Its program runs in the data directory, so words that name
    /// a file beside the description become paths.
    pub(super) fn relay_command(&self, id: NodeId) -> Result<String, String> {
        let Launch { words, dir, variables, .. } =
            self.launch(id, self.description.timeout(false).unwrap_or(Duration::from_secs(1)))?;
        let checker = std::env::current_exe().map_err(|error| error.to_string())?;
        let located =
            |word: String| Some(dir.join(&word)).filter(|it| it.is_file()).unwrap_or(word.into());
        let variables = variables.iter().map(|(name, value)| format!("{name}={value}"));
        let line_bytes = self.meter.budgets().line_bytes.to_string();
        let long_line = Path::new("..").join(LONG_LINE);
        let start =
            [checker, crate::relay::SUBCOMMAND.into(), line_bytes.into(), long_line, "--".into()];
        let words = start.into_iter().chain(words.into_iter().map(located));
        let words = variables.chain(words.map(|it| it.to_string_lossy().into_owned()));
        let words = Vec::from_iter(words.map(|word| super::template::quote_text(&word)));
        self.description.with_path(&self.names, id.0, format!("exec env {}", words.join(" ")))
    }

    /// Checks that some node serves clients, and that the client program exists.
    pub(super) fn check_client(&self) -> Result<(), String> {
        let (name, nodes) = (&self.name, self.names.nodes);
        let Some(&first) = self.serving().first() else {
            return Err(format!("{name}: none of {nodes} nodes is in `clients`; raise --nodes"));
        };
        let is_store = matches!(self.description.client, ClientName::Store(_));
        let is_beside = |program: &str| Path::new(&self.names.here).join(program).is_file();
        match self.launch(first, Duration::ZERO)?.words.first() {
            Some(program) if is_store && is_beside(program) => Ok(()),
            Some(program) if !exists(program, &self.names.here) => {
                let field = if is_store { "store" } else { "client" };
                Err(format!(
                    "{name}: {field}: no program {program:?}; install it, or correct the field `{field}`"
                ))
            }
            _ => Ok(()),
        }
    }
}

/// Whether a program exists: in PATH or, if its name contains a slash, relative to `here`.
fn exists(program: &str, here: &str) -> bool {
    let path = std::env::var_os("PATH").unwrap_or_default();
    match program.contains('/') {
        true => Path::new(here).join(program).is_file(),
        false => std::env::split_paths(&path).any(|dir| dir.join(program).is_file()),
    }
}

/// A client whose programs start between recorded operations. Programs take long to start, which
/// would count as latency of the system.
struct Started {
    roaming: Roaming,
    pool: Pool,
    startup: Arc<Startup>,
    /// The number of the nodes that the client may use.
    node_count: usize,
    probe: Operation,
}

impl Started {
    fn has_program(&self) -> bool {
        let node = self.roaming.current_node();
        self.roaming.is_connected() || node.is_some_and(|node| self.pool.has_idle(node))
    }

    fn start(&mut self) {
        if let Completion::Indeterminate(_) = self.roaming.perform(0, &self.probe) {
            self.roaming.leave();
        }
    }
}

impl Client for Started {
    fn prepare(&mut self) {
        for _ in 0..self.startup.early_starts_max(self.node_count) {
            if self.has_program() {
                return;
            }
            self.start();
        }
    }

    fn perform(&mut self, process: u64, operation: &Operation) -> Completion {
        self.roaming.perform(process, operation)
    }

    fn current_node(&self) -> Option<NodeId> {
        self.roaming.current_node()
    }

    fn reconnect(&mut self) -> io::Result<()> {
        self.roaming.reconnect()
    }
}
