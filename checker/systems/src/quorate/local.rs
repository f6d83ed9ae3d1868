//! Installs a Quorate cluster on this machine: without a proxy, behind one, or in a sandbox.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use quorate_client::wire::NodeId;
use rustix::fs::{Access, access};
use serde_json::{Value as Json, json};

use super::{ClusterConfig, Quorate, kv_beside};
use crate::faults::{Clock, Kind, Needs};
use crate::nodes::{self, System};
use crate::proxy::{Endpoint, Proxy};
use crate::sandbox;
use crate::subject::{Error, PacketReader, Profile, Serving, Site, Subject};
use crate::workloads::{Workload, counter::COUNTER, register::REGISTER};
use quorate_lab::proxy::Secrets;

/// The port of nodes in a sandbox.
const PORT: u16 = 7001;

/// A Quorate cluster that is not installed yet.
#[derive(Clone, Debug)]
pub struct LocalCluster {
    /// The node program; see [`program`].
    pub node_bin: Option<PathBuf>,
    /// Number of replication groups.
    pub partitions: u32,
    /// The limits in the cluster file; missing fields have their defaults.
    pub limits: Json,
    /// Further arguments for each node.
    pub arguments: Vec<String>,
}

impl LocalCluster {
    /// Returns the cluster that `checker run` tests.
    pub fn under_test(node_bin: Option<PathBuf>, partitions: u32) -> LocalCluster {
        // Small, so that each run takes snapshots, and sends them to nodes that were cut off.
        let limits = json!({ "snapshot_every": 300, "keep": 30 });
        LocalCluster { node_bin, partitions, limits, arguments: Vec::new() }
    }

    /// Writes the files of `count` nodes that reach each other directly. `dir` must exist.
    pub fn without_proxy(&self, dir: &Path, count: u16) -> Result<Quorate, Error> {
        let nodes = on_loopback(count)?;
        let config = self.config(dir, nodes.clone())?;
        let view = |_, to: NodeId| nodes[usize::from(to.0) - 1].1;
        Ok(Quorate::install(config, Vec::new(), view, &Secrets::default())?)
    }

    /// Starts the proxy, and writes the files of nodes that reach each other through it. Uses a
    /// sandbox only for disks or a scheduler, because some machines offer none.
    pub fn with_proxy(&self, site: &Site) -> Result<(Quorate, Proxy), Error> {
        if site.has_disks || quorate_scheduler::guest::is_scheduled() {
            let ids: Vec<NodeId> = (1..=site.nodes).map(NodeId).collect();
            let address = |id: NodeId| SocketAddr::from((sandbox::address(id.0), PORT));
            let nodes = ids.iter().map(|id| (*id, address(*id))).collect();
            let config = self.config(&site.dir, nodes)?;
            let (hosts, proxy) = nodes::create_hosts(&ids, site)?;
            let quorate = Quorate::install(config, hosts, |_, to| address(to), &proxy.secrets())?;
            return Ok((quorate, proxy));
        }
        let config = self.config(&site.dir, on_loopback(site.nodes)?)?;
        let proxy = Proxy::of_sockets(&config.nodes, site.clients, site.seed, Secrets::default());
        let proxy = proxy.map_err(|error| Error::Io("the proxy", error))?;
        let view = |from, to| proxy.address(Endpoint::Node(from), to);
        Ok((Quorate::install(config, Vec::new(), view, &proxy.secrets())?, proxy))
    }

    fn config(&self, dir: &Path, nodes: Vec<(NodeId, SocketAddr)>) -> Result<ClusterConfig, Error> {
        let LocalCluster { node_bin, partitions, limits, arguments } = self.clone();
        let (dir, program) = (dir.to_path_buf(), program(node_bin.as_deref())?);
        Ok(ClusterConfig { dir, program, partitions, nodes, limits, arguments })
    }
}

impl Subject for LocalCluster {
    fn profile(&self) -> Profile {
        Profile {
            spared: Vec::new(),
            first_id: 1,
            client_nodes: None,
            serving: Serving::OnlyLeader,
            start_timeout: None,
            name: None,
            // The others need transactions or leases.
            workloads: vec![&REGISTER, &COUNTER],
            operations: REGISTER.of_load(),
            promises: Default::default(),
            failover: Duration::ZERO,
            survives_minority: true,
            finds_leader: true,
            shows_votes: true,
            checks_packets: true,
            reports_digests: true,
            alarms: Vec::new(),
            // No decision of a node depends on the time of day.
            clock: Clock::Monotonic,
            // The key shares 64 KiB with the value.
            value_bytes_max: 60 << 10,
            claimed: Vec::new(),
        }
    }

    fn refusal(&self, kind: Kind, _: &Workload, _: u16) -> Option<String> {
        let refusal = match kind.needs {
            Needs::Commands => Some("only a description can define such faults"),
            Needs::Members => member_refusal(self.node_bin.as_deref()),
            Needs::Tcp => Some("Quorate has no TCP connections"),
            Needs::Processes => {
                Some("a node of Quorate is one process, so kill has the same effect")
            }
            _ => None,
        };
        refusal.map(String::from)
    }

    fn packet_reader(&self, dir: &Path) -> Option<Box<dyn PacketReader>> {
        super::packets::reader(dir)
    }

    fn install(&self, site: &Site) -> Result<(Box<dyn System>, Proxy), Error> {
        let (quorate, proxy) = self.with_proxy(site)?;
        Ok((Box::new(quorate), proxy))
    }
}

/// Refuses changes of members if the node program is there, but not `kv`, which makes them.
pub(crate) fn member_refusal(node_bin: Option<&Path>) -> Option<&'static str> {
    let lacks_kv = program(node_bin).is_ok_and(|program| !kv_beside(&program).is_file());
    lacks_kv.then_some("needs the program kv beside that of the node")
}

/// Returns the absolute path of the node program: `node_bin`, or `quorate-node` beside this
/// program or else on PATH.
pub fn program(node_bin: Option<&Path>) -> Result<PathBuf, Error> {
    let runs = |file: &PathBuf| file.is_file() && access(file, Access::EXEC_OK).is_ok();
    let installed = || {
        let beside = std::env::current_exe()?.with_file_name("quorate-node");
        let path = std::env::var_os("PATH").unwrap_or_default();
        let on_path = std::env::split_paths(&path).map(|dir| dir.join("quorate-node"));
        Ok([beside.clone()].into_iter().chain(on_path).find(runs).unwrap_or(beside))
    };
    let program = node_bin.map(Path::to_path_buf).map_or_else(installed, Ok);
    let program = program.map_err(|error| Error::Io("the program of a node", error))?;
    // The guard needs an absolute path, and a name without a directory must not be searched in
    // PATH.
    let absolute = program.canonicalize().ok().filter(runs);
    absolute.ok_or(Error::NoProgram(program))
}

/// Returns `count` nodes with free addresses.
fn on_loopback(count: u16) -> Result<Vec<(NodeId, SocketAddr)>, Error> {
    let addresses = quorate_client::loopback::free_addresses(count.into());
    let addresses = addresses.map_err(|error| Error::Io("addresses", error))?;
    Ok((1..=count).map(NodeId).zip(addresses).collect())
}
