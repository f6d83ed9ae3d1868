//! Nodes that were written for Maelstrom: they read messages in JSON from standard input, and print theirs.
//! Protocol: <https://github.com/jepsen-io/maelstrom/blob/main/doc/protocol.md>
//!
//! ```text
//!   client ◄──────────► network ◄── pipes ──► node        messages of clients have no latency and no faults
//!   services ◄─ latency ─┘  └─ latency ─► switch ─┘       only the links between nodes pass the switch
//! ```
//!
//! Clients with ids from `c800000000` upwards send `init` and `topology`, and those from
//! `c1000000000` upwards send the final reads. `node-logs/n0.log` is a link to `nodes/0/node.log`,
//! whose lines have times. `results.edn` uses Maelstrom's names. `results.json` also has
//! `messages`, and `stable_latencies_ms` in `history`.
//!
//! # Differences from Maelstrom
//!
//! `docs/tasks/maelstrom.md` has those that change a verdict or a command. In detail:
//!
//! - Maelstrom runs on any machine with Java, and exits with 0, 1, or 2 for unknown. It writes
//!   Jepsen's log, `history.edn` and plots, ends `--test-count` at the first invalid run, and
//!   serves on all addresses.
//! - Maelstrom requires only the last final read of `broadcast` and `g-set` to be complete. It
//!   ignores a final read that keeps failing, and in `lin-kv` a read of a missing key and a failed
//!   `cas`. It passes an element that no client added, and a node that stops serving. We report the
//!   latter only if the nodes have served side by side before.
//! - Maelstrom's latency also holds up client requests that are queued behind a delayed message, so
//!   adds are acknowledged later.
//! - Maelstrom refuses further fields in a reply. We ignore them.
//! - Maelstrom's clients of `kafka` sometimes crash on purpose. Ours restart only after a request
//!   has timed out, and at the end poll each node for all acknowledged offsets.
//! - Maelstrom requests committed offsets, but neither uses nor checks them: a client starts a new
//!   key at 0. Ours starts at the committed offset, or at 0 if that is negative.
//! - Maelstrom's partitions start at a random time, and may miss a short run. Our first one cuts
//!   all links between two sides; later ones may cut only one direction. If the nodes send each
//!   other no messages, a run can be valid although its partitions dropped nothing.
//! - In Maelstrom, a message with the `src` of a client has no latency, and passes any partition.
//!   Here it has the latency and the partitions of the node that printed it.
//! - The replicas of Maelstrom's `lww-kv` never exchange their values. Ours eventually agree.
//! - Maelstrom's nodes run in the temporary directory. Ours each get an empty directory.

use std::fs;
use std::io;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use quorate_client::wire::NodeId;
use quorate_terminal::quoted;

use crate::clients::{Access, Client};
use crate::guard;
use crate::lock::lock;
use crate::nodes::{self, FailedStart, Features, Messages, NotReady, Router, Starts};
use crate::nodes::{Status, StatusReader, System};
use crate::proxy::Proxy;
use crate::sandbox::Host;
use crate::scratch::Scratch;
use crate::subject::{Error, Site};

mod client;
pub mod journal;
mod message;
mod network;
mod options;
mod pipes;
mod program;
mod services;
mod setup;
mod topology;
mod trial;

use network::{Network, Shared};
pub use options::Options;
pub(crate) use program::check_program;
pub(crate) use trial::try_node;

/// How long a node may take to reply to `init`, and how much longer for each further node that starts beside it.
const INIT_TIMEOUT: Duration = Duration::from_secs(10);
const INIT_TIMEOUT_EACH: Duration = Duration::from_millis(500);

/// The timeouts of Maelstrom's clients. That of `lin-kv` is at least ten latencies.
const TIMEOUT: Duration = Duration::from_secs(5);
const TIMEOUT_LIN_KV: Duration = Duration::from_secs(1);

pub(crate) struct Maelstrom {
    options: Options,
    ids: Vec<NodeId>,
    dir: PathBuf,
    timeout: Duration,
    network: Shared,
    log_offsets: client::SharedOffsets,
    /// The hosts of the nodes, and their network, which stays unused. Only some faults need them.
    sandbox: Option<(Vec<Host>, Proxy)>,
    /// Has the pipes. The store may be on a file system without them.
    _scratch: Scratch,
}

impl Maelstrom {
    /// Creates the directories and the network. Starts no node.
    pub(crate) fn install(options: Options, site: &Site) -> Result<(Maelstrom, Proxy), Error> {
        let ids = Vec::from_iter((0..site.nodes).map(|at| NodeId(options.first_id + at)));
        let create = || nodes::create_hosts(&ids, site);
        let sandbox = site.needs_sandbox.then(create).transpose()?;
        create_files(&site.dir, &ids).map_err(|error| Error::Io("the store", error))?;
        let scratch = Scratch::create("checker-pipes-");
        let scratch = scratch.map_err(|error| Error::Io("a temporary directory", error))?;
        let mut shared = None;
        let proxy = Proxy::of_transport(&ids, site.seed, |registry| {
            let network = Network::new(&options, site, &ids, scratch.path(), registry)?;
            Ok(shared.insert(Shared(Arc::new(Mutex::new(network)))).clone())
        });
        let proxy = proxy.map_err(|error| Error::Io("the pipes of the nodes", error))?;
        let timeout = match site.workload.as_str() {
            "lin-kv" => TIMEOUT_LIN_KV.max(10 * options.latency),
            _ => TIMEOUT,
        };
        let (dir, network) = (site.dir.clone(), shared.expect("the proxy has created it"));
        Ok((
            Maelstrom {
                options,
                ids,
                dir,
                timeout,
                network,
                sandbox,
                log_offsets: Default::default(),
                _scratch: scratch,
            },
            proxy,
        ))
    }
}

fn create_files(dir: &Path, ids: &[NodeId]) -> io::Result<()> {
    ids.iter().try_for_each(|id| fs::create_dir_all(nodes::data(dir, *id)))?;
    if ids[0] == NodeId(0) {
        // Scripts may look for `n0` under the last number. Some file systems have no links.
        let _ = symlink("0", dir.join(ids.len().to_string()));
    }
    Ok(())
}

impl System for Maelstrom {
    fn ids(&self) -> Vec<NodeId> {
        self.ids.clone()
    }

    fn command(&self, id: NodeId) -> io::Result<Command> {
        let Options { program, arguments, .. } = &self.options;
        let redirections = lock(&self.network.0).redirections(id)?;
        let script =
            format!("exec {} {arguments} {redirections}", quoted(&program.to_string_lossy()));
        let mut command = match self.host(id) {
            Some(host) => host.command([("run", script.as_str())].into_iter())?,
            None => {
                let mut shell = guard::command(Path::new("/bin/sh"))?;
                shell.arg("-c").arg(script);
                shell
            }
        };
        command.current_dir(nodes::data(&self.dir, id));
        Ok(command)
    }

    fn host(&self, id: NodeId) -> Option<&Host> {
        Some(&self.sandbox.as_ref()?.0[usize::from(id.0 - self.options.first_id)])
    }

    fn check_ready(&self, id: NodeId) -> Result<(), NotReady> {
        lock(&self.network.0).check_ready(id)
    }

    fn advice(&self, failure: FailedStart) -> Option<String> {
        let FailedStart::Ended(status) = failure else { return None };
        let advice = match program::lacks_interpreter(&self.options.program) {
            true => Some("a script needs a first line such as #!/usr/bin/env python3"),
            false => status.success().then_some("a node must read messages until its input ends"),
        };
        advice.map(String::from).or_else(|| {
            let mut arguments = self.options.arguments.split(' ');
            let file = arguments
                .find(|word| Path::new(word).is_relative() && Path::new(word).is_file())?;
            Some(format!("each node runs in a directory of its own; write \"$PWD/{file}\""))
        })
    }

    fn status(&self, _: NodeId) -> Option<Status> {
        Some(Status { uptime: Duration::ZERO, replicas: Vec::new() })
    }

    fn status_reader(&self) -> io::Result<StatusReader> {
        Ok(Box::new(|_| Some(Vec::new())))
    }

    fn client(&self, access: &Access, _: &Proxy) -> io::Result<Box<dyn Client>> {
        let access = Access { timeout: access.timeout.min(self.timeout.max(TIMEOUT)), ..*access };
        let offsets = self.log_offsets.clone();
        Ok(Box::new(client::NodeClient::new(self.network.clone(), offsets, self.ids(), access)))
    }

    fn features(&self) -> Features<'_> {
        Features {
            start_timeout: Some(INIT_TIMEOUT + INIT_TIMEOUT_EACH * (self.ids.len() as u32 - 1)),
            timeout: Some(self.timeout),
            pinned_timeout: Some(self.timeout),
            starts: Some(self),
            router: Some(self),
            ..Features::default()
        }
    }
}

impl Starts for Maelstrom {
    fn is_listening(&self, id: NodeId) -> Option<bool> {
        Some(self.check_ready(id).is_ok())
    }
}

impl Router for Maelstrom {
    fn flush_log(&self, id: NodeId) {
        lock(&self.network.0).flush_log(id);
    }

    fn protocol_error(&self) -> Option<String> {
        lock(&self.network.0).protocol_error.clone()
    }

    fn messages(&self) -> Messages {
        lock(&self.network.0).journal.counts()
    }
}
