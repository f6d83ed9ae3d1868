//! A system under test before it starts: what it offers, which faults it refuses, and how to install it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;
use std::{fmt, io};

use quorate_client::wire::{Dissection, NodeId};
use quorate_lab::budget::Meter;
use quorate_lab::proxy::Packet;

use super::System;
use crate::assertions::Assertions;
use crate::faults::{Clock, Kind};
use crate::proxy::Proxy;
use crate::workloads::Workload;

/// A system before it starts. A run knows no more about a system than this and [`System`].
pub trait Subject {
    /// Checks a subject that was read from a stored run, whose files can be changed. If this fails,
    /// the other methods may panic.
    fn check(&self) -> Result<(), String> {
        Ok(())
    }

    /// The properties of the system.
    fn profile(&self) -> Profile;

    /// Returns the reason why this system cannot have faults of this kind in such a run; `None` if it can. The
    /// limits of the machine and of the kind itself are the business of the caller.
    fn refusal(&self, kind: Kind, workload: &Workload, nodes: u16) -> Option<String>;

    /// Creates the network and writes the files of all nodes. Starts no node. Call it only from the
    /// main thread; see [`sandbox::enter`](crate::sandbox::enter).
    fn install(&self, site: &Site) -> Result<(Box<dyn System>, Proxy), Error>;

    /// Returns the reader for the packets of a finished run, if the checker knows the system's protocol.
    /// `dir`: that of its [`Site`].
    fn packet_reader(&self, _dir: &Path) -> Option<Box<dyn PacketReader>> {
        None
    }
}

/// Puts the recorded packets of a run into words.
pub trait PacketReader {
    /// Call it in the order in which the packets were sent. `None` for a packet of another protocol.
    fn read(&mut self, packet: &Packet<'_>) -> Option<Dissection>;

    /// Sentences that explain its words.
    fn legend(&self) -> String;
}

/// The properties of a system on which a run depends.
#[derive(Clone, Debug)]
pub struct Profile {
    /// The name with which the names of its runs start; `None` if they list only their faults.
    pub name: Option<String>,
    /// The workloads that its client supports; at least one. The first is the default.
    pub workloads: Vec<&'static Workload>,
    /// The functions of basic workloads that its client supports.
    pub operations: Vec<&'static str>,
    /// The name of its consistency level in each workload in which that is not the strictest.
    pub promises: BTreeMap<&'static str, String>,
    /// How long it may take to replace a leader, beyond the time that every run allows.
    pub failover: Duration,
    /// Whether it must accept writes while a minority of its nodes is lost.
    pub survives_minority: bool,
    /// Whether faults can be aimed at its leader.
    pub finds_leader: bool,
    /// Whether the proxy can read the votes in its datagrams.
    pub shows_votes: bool,
    /// Whether it checks its packets itself, instead of relying on the checksums of TCP and UDP.
    pub checks_packets: bool,
    /// Whether its replicas report digests of their states, which can be compared.
    pub reports_digests: bool,
    /// Words in the log of a node that mean that the system is broken.
    pub alarms: Vec<String>,
    /// The clock that its clock faults change.
    pub clock: Clock,
    /// The size of the largest value that it takes; 0 if that is not known.
    pub value_bytes_max: usize,
    /// The faults that it claims to survive, although other systems need not.
    pub claimed: Vec<Kind>,
    /// The faults that it need not survive, although other systems must.
    pub spared: Vec<Kind>,
    /// The id of its first node: 1, or 0.
    pub first_id: u16,
    /// The nodes that clients may use; `None` for all.
    pub client_nodes: Option<Vec<u16>>,
    /// Which of these serve requests while the system is healthy.
    pub serving: Serving,
    /// How long its nodes may take to start; `None` for the usual time.
    pub start_timeout: Option<Duration>,
}

impl Profile {
    /// How long the system, or one node, may serve nothing while no fault is active.
    pub fn recovery_timeout(&self) -> Duration {
        const LEAST: Duration = Duration::from_secs(30);
        LEAST.max(self.start_timeout.unwrap_or_default()) + self.failover
    }

    /// The ids of a new cluster with this number of nodes, ascending.
    pub fn ids(&self, count: u16) -> Vec<NodeId> {
        (0..count).map(|at| NodeId(self.first_id.saturating_add(at))).collect()
    }
}

/// The nodes of a healthy system that serve requests.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Serving {
    /// Each node serves a request, or forwards it.
    EveryNode,
    /// The other nodes refuse requests, or ignore them.
    OnlyLeader,
    /// The system does not state it, so only a run can show it.
    Unknown,
}

/// The place and the size of one installation.
#[derive(Clone, Debug, Default)]
pub struct Site {
    /// The directory for the files of all nodes; must exist.
    pub dir: PathBuf,
    /// Number of nodes. Their ids start at [`Profile::first_id`].
    pub nodes: u16,
    /// Number of clients that may have links of their own.
    pub clients: u32,
    /// Whether each node needs a simulated disk, and so a sandbox.
    pub has_disks: bool,
    /// Whether a fault needs the nodes to be in a sandbox.
    pub needs_sandbox: bool,
    /// Whether a single node runs directly on this machine, which offers no sandbox.
    pub without_sandbox: bool,
    /// Decides which datagrams the link faults affect.
    pub seed: u64,
    /// The name of the workload, for client programs.
    pub workload: String,
    /// The budgets of the run.
    pub meter: Meter,
    /// Collects the assertions of client programs.
    pub assertions: Assertions,
    /// Set by a system that fails to start because its description is wrong, or names a missing
    /// program. A timeout or an unexplained failure does not set it: the system may have a bug.
    pub is_misdescribed: Arc<AtomicBool>,
}

/// The reason why a system was not installed.
#[derive(Debug)]
pub enum Error {
    /// The program of the nodes does not exist, or is not executable.
    NoProgram(PathBuf),
    /// The machine refused the named resource.
    Io(&'static str, io::Error),
    /// The hosts or the files of the nodes could not be prepared.
    Cluster(super::Error),
}

impl From<super::Error> for Error {
    fn from(error: super::Error) -> Error {
        Error::Cluster(error)
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Error::NoProgram(path) if path.is_file() => {
                write!(f, "{0}: it is not executable; run: chmod +x {0}", path.display())
            }
            Error::NoProgram(path) => write!(
                f,
                "{}: no such program; install quorate-node beside the checker or on PATH with `cargo \
                 install --locked --git URL node` (in a checkout: `--path node`), or use --node-bin",
                path.display()
            ),
            Error::Io(what, error) => write!(f, "{what}: {error}"),
            Error::Cluster(error) => error.fmt(f),
        }
    }
}
