//! Quorate as a system under test.

use std::ffi::OsStr;
use std::io::Read;
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::OnceLock;
use std::{fs, io, iter};

use quorate_client::client::{Cluster, Secret, Table};
use quorate_client::wire::NodeId;

use crate::clients::{Access, Client};
use crate::disk::Disk;
use crate::guard;
use crate::nodes::{Error, Features, MemberCommands, Members, Status, StatusReader, System};
use crate::proxy::{Endpoint, Proxy};
use crate::sandbox::Host;
use quorate_lab::proxy::Secrets;
use quorate_terminal::quoted;

mod client;
mod files;
mod local;
mod operator;
pub(crate) mod packets;
pub(crate) mod running;
mod status_client;

use client::QuorateClient;
pub(crate) use files::ClusterConfig;
pub(crate) use local::member_refusal;
pub use local::{LocalCluster, program};
pub(crate) use operator::{Operator, kv_beside};
pub(crate) use status_client::StatusClient;

/// A Quorate cluster: its files, its addresses and its hosts.
pub struct Quorate {
    config: ClusterConfig,
    operator: Operator,
    /// A socket that discards all datagrams. A client that uses only one node has this address for
    /// all others.
    void: UdpSocket,
    /// The hosts of the nodes in a sandbox; empty if the nodes run behind the proxy.
    hosts: Vec<Host>,
    version: OnceLock<Option<String>>,
}

impl Quorate {
    /// Writes the files of a cluster without starting a node, and adds its secret to `secrets`. `hosts`:
    /// empty unless the nodes run in a sandbox. `view`: returns the address at which one node reaches
    /// another.
    pub(crate) fn install(
        config: ClusterConfig,
        hosts: Vec<Host>,
        view: impl Fn(NodeId, NodeId) -> SocketAddr,
        secrets: &Secrets,
    ) -> Result<Quorate, Error> {
        let mut init = Command::new(&config.program);
        init.args(["init", "--nodes", &config.nodes.len().to_string(), "--dir"]).arg(&config.dir);
        Preparation::start(&mut init)?.finish()?;
        let file = files::write(&config, view)?;
        format_all(&config)?;
        hosts.iter().filter_map(|host| host.disk.as_ref()).for_each(Disk::sync);
        let operator = Operator::new(file, kv_beside(&config.program), secrets)?;
        let void = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).map_err(Error::Socket)?;
        Ok(Quorate { config, operator, void, hosts, version: OnceLock::new() })
    }

    /// Returns the configuration of the cluster for a client, and the secret, if there is one.
    /// `address`: receives a node and its own address, and returns the address at which the client
    /// reaches it.
    pub fn view(
        &self,
        address: impl Fn(NodeId, SocketAddr) -> SocketAddr,
    ) -> (Cluster, Option<Secret>) {
        let mut cluster = self.operator.cluster.clone();
        for node in &mut cluster.nodes {
            node.address = address(node.id, node.address);
        }
        (cluster, self.operator.secret.clone())
    }

    /// The assignment of keys and nodes to replication groups.
    fn table(&self) -> Table {
        Table::new(&self.operator.cluster)
    }
}

impl System for Quorate {
    fn ids(&self) -> Vec<NodeId> {
        self.config.nodes.iter().map(|&(id, _)| id).collect()
    }

    fn command(&self, id: NodeId) -> io::Result<Command> {
        let ClusterConfig { program, dir, arguments, .. } = &self.config;
        let (cluster, data) = (files::cluster(dir, id), files::data(dir, id));
        let number = id.0.to_string();
        let own = ["--id".as_ref(), number.as_ref(), "--cluster".as_ref(), cluster.as_os_str()];
        let own = own.into_iter().chain(["--data".as_ref(), data.as_os_str()]);
        let arguments = own.chain(arguments.iter().map(OsStr::new));
        let Some(host) = self.host(id) else {
            let mut command = guard::command(program)?;
            command.args(arguments);
            return Ok(command);
        };
        let words = iter::once(program.as_os_str()).chain(arguments);
        let words = words.map(|word| quoted(&word.to_string_lossy()));
        let run = format!("exec {}", words.collect::<Vec<String>>().join(" "));
        host.command([("run", run.as_str())].into_iter())
    }

    fn host(&self, id: NodeId) -> Option<&Host> {
        let at = self.config.nodes.iter().position(|(node, _)| *node == id)?;
        self.hosts.get(at)
    }

    fn version(&self) -> Option<&str> {
        self.version.get_or_init(|| version_of(&self.config.program)).as_deref()
    }

    fn status(&self, id: NodeId) -> Option<Status> {
        self.operator.status(id)
    }

    fn status_reader(&self) -> io::Result<StatusReader> {
        self.operator.status_reader()
    }

    fn groups(&self) -> Vec<Vec<NodeId>> {
        let table = self.table();
        table.groups().map(|group| table.preference(group).to_vec()).collect()
    }

    fn group_of(&self, key: &str) -> u64 {
        self.table().group_of(key.as_bytes()).0.into()
    }

    fn client(&self, access: &Access, proxy: &Proxy) -> io::Result<Box<dyn Client>> {
        let void = self.void.local_addr()?;
        let (cluster, secret) =
            self.view(|node, own| match access.is_pinned && access.node != node {
                true => void,
                false if !self.hosts.is_empty() => own,
                false => proxy.address(Endpoint::Client(access.client), node),
            });
        let only = access.is_pinned.then_some(access.node);
        Ok(Box::new(QuorateClient::new(cluster, secret, access.timeout, only)?))
    }

    fn features(&self) -> Features<'_> {
        Features { members: Some(self), ..Features::default() }
    }
}

impl Members for Quorate {
    fn replace_disk(&self, id: NodeId) -> io::Result<()> {
        let ClusterConfig { program, dir, .. } = &self.config;
        let (data, number) = (files::data(dir, id), id.0.to_string());
        match self.host(id).and_then(|host| host.disk.as_ref()) {
            Some(disk) => disk.erase()?,
            None => fs::remove_dir_all(&data)?,
        }
        let mut format = Command::new(program);
        // Ctrl-C must reach only the checker, which then needs the node for its final checks.
        format.process_group(0);
        format.args(["format", "--join", "--id", &number, "--cluster"]);
        format.arg(files::cluster(dir, id)).arg("--data").arg(data);
        let format = Preparation::start(&mut format).and_then(Preparation::finish);
        format.map_err(|error| io::Error::other(error.to_string()))
    }

    fn commands(&self, id: NodeId) -> io::Result<MemberCommands> {
        self.operator.member_commands(id)
    }
}

/// The version that a node program prints. `None` for a script, because a wrapper may take every call
/// for the start of a node.
fn version_of(program: &Path) -> Option<String> {
    let mut magic = [0; 4];
    fs::File::open(program).ok()?.read_exact(&mut magic).ok()?;
    if magic != *b"\x7fELF" {
        return None;
    }
    let output = Command::new(program).arg("--version").output().ok()?;
    let text = String::from_utf8(output.stdout).ok().filter(|_| output.status.success())?;
    text.lines().next().map(String::from)
}

/// Formats the data directories of all nodes in parallel.
fn format_all(config: &ClusterConfig) -> Result<(), Error> {
    let format = |&(id, _): &(NodeId, SocketAddr)| {
        let mut command = Command::new(&config.program);
        command.args(["format", "--id", &id.0.to_string()]);
        command.arg("--cluster").arg(files::cluster(&config.dir, id));
        Preparation::start(command.arg("--data").arg(files::data(&config.dir, id)))
    };
    let formatting = config.nodes.iter().map(format).collect::<Result<Vec<_>, Error>>()?;
    formatting.into_iter().try_for_each(Preparation::finish)
}

/// A running subcommand of the node program, which prepares files.
struct Preparation {
    /// The program and its subcommand, for error messages.
    name: String,
    child: Child,
}

impl Preparation {
    fn start(command: &mut Command) -> Result<Preparation, Error> {
        let path = PathBuf::from(command.get_program());
        let what = command.get_args().next().expect("a subcommand").to_string_lossy();
        let name = format!("{} {what}", path.display());
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped());
        let child = command.spawn().map_err(Error::io(&path))?;
        Ok(Preparation { name, child })
    }

    fn finish(self) -> Result<(), Error> {
        let Preparation { name, child } = self;
        let output = child.wait_with_output();
        let output = output.map_err(|error| Error::InitFailed(format!("{name}: {error}")))?;
        if output.status.success() {
            return Ok(());
        }
        let message = String::from_utf8_lossy(&output.stderr);
        Err(Error::InitFailed(format!("{name}: {}: {}", output.status, message.trim())))
    }
}
