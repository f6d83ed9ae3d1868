//! The interface between a run and the system under test.

use std::io;
use std::process::{Command, ExitStatus};
use std::time::Duration;

use quorate_client::wire::NodeId;

use super::{MemberCalls, MemberCommands, RestartPolicy, TestCommands};
use crate::client::{Access, Client, Mistake};
use crate::faults::{self, Kind};
use crate::proxy::Proxy;
use crate::sandbox::Host;

/// A system under test. [`Nodes`](super::Nodes) starts and stops its processes.
pub trait System: Send + Sync {
    /// The ids of all nodes, ascending.
    fn ids(&self) -> Vec<NodeId>;

    /// Whether the user runs the nodes, so that they have no processes of ours.
    #[doc(hidden)]
    fn is_already_running(&self) -> bool {
        false
    }

    /// The command that starts a node. Called once for each start.
    fn command(&self, id: NodeId) -> io::Result<Command>;

    /// The host of a node in a sandbox; `None` if the node runs directly on this machine. If there
    /// is a host, [`System::command`] must return a command of [`Host::command`].
    fn host(&self, _id: NodeId) -> Option<&Host> {
        None
    }

    /// Replaces the data directory of a stopped node by an empty one, which does not vote yet.
    fn replace_disk(&self, _id: NodeId) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// The commands that change the membership of a node.
    fn member_commands(&self, _id: NodeId) -> io::Result<MemberCommands> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// The calls that take the place of these commands, if there are any.
    #[doc(hidden)]
    fn member_calls(&self, _id: NodeId) -> Option<Box<dyn MemberCalls>> {
        None
    }

    /// Checks that a node which reports its status also serves clients.
    fn check_ready(&self, _id: NodeId) -> Result<(), NotReady> {
        Ok(())
    }

    /// Whether the port of a node is open; `None` if that is not known. Must return quickly.
    #[doc(hidden)]
    fn is_listening(&self, _id: NodeId) -> Option<bool> {
        None
    }

    /// The exits after which a node is started again.
    #[doc(hidden)]
    fn restart_policy(&self, _id: NodeId) -> RestartPolicy {
        RestartPolicy::Never
    }

    /// Whether a fault of the description needs its node to be down.
    #[doc(hidden)]
    fn fault_needs_restart(&self, _kind: Kind) -> bool {
        false
    }

    /// Runs a command of a fault of the description. Fails with one line.
    #[doc(hidden)]
    fn run_fault(&self, kind: Kind, _command: faults::Command, _id: NodeId) -> Result<(), String> {
        Err(format!("the system has no fault {kind}"))
    }

    /// The effect so far of the command that has started a fault.
    #[doc(hidden)]
    fn command_effect(&self, _kind: Kind, _id: NodeId) -> faults::CommandEffect {
        faults::CommandEffect::Seen
    }

    /// The user's own commands, if there are any.
    #[doc(hidden)]
    fn test_commands(&self) -> Option<&TestCommands> {
        None
    }

    /// How long all nodes may take to become ready; `None` for the usual time.
    fn start_timeout(&self) -> Option<Duration> {
        None
    }

    /// Returns advice for the user if a node ends with `status` during its start; `None` if there
    /// is none.
    fn advice(&self, _status: ExitStatus) -> Option<String> {
        None
    }

    /// Cause and remedy, if the client may be the reason why the latest check of a node failed.
    fn client_advice(&self) -> Option<String> {
        None
    }

    /// The version of the system, if it is known.
    fn version(&self) -> Option<&str> {
        None
    }

    /// The status of a running node, or `None` if it does not reply in time.
    fn status(&self, id: NodeId) -> Option<Status>;

    /// Returns a function that reads the status of nodes, and does not wait while other callers do
    /// so. Fails if no socket can be opened.
    fn status_reader(&self) -> io::Result<StatusReader>;

    /// The digest of a node's data, if the system has a way to get one apart from its status. Fails with
    /// one line.
    #[doc(hidden)]
    fn digest(&self, _id: NodeId) -> Option<Result<Digest, String>> {
        None
    }

    /// The members of each replication group.
    fn groups(&self) -> Vec<Vec<NodeId>>;

    /// The group of a key, as a position in [`System::groups`].
    fn group_of(&self, key: &str) -> u64;

    /// Creates a client that uses the nodes as `access` describes. `proxy`: the network between
    /// clients and nodes. Fails if no socket can be opened.
    fn client(&self, access: &Access, proxy: &Proxy) -> io::Result<Box<dyn Client>>;

    /// The timeout of an operation of the load; `None` for the usual one. `is_pinned`: whether the
    /// client uses only one node.
    fn operation_timeout(&self, _is_pinned: bool) -> Option<Duration> {
        None
    }

    /// How a node has broken the protocol between it and the checker, in one line. That ends the run.
    #[doc(hidden)]
    fn protocol_error(&self) -> Option<String> {
        None
    }

    /// Which node of a running cluster is nearly full, in one line with the remedy. That ends the run.
    #[doc(hidden)]
    fn lack_of_space(&self) -> Option<String> {
        None
    }

    /// Writes to the log of a node all that it has printed, if another thread copies its output there.
    #[doc(hidden)]
    fn flush_log(&self, _id: NodeId) {}

    /// The numbers of messages so far, if the checker can count them.
    #[doc(hidden)]
    fn messages(&self) -> Option<Messages> {
        None
    }

    /// The mistakes of the clients so far, the gravest kind first.
    fn client_mistakes(&self) -> Vec<Mistake> {
        Vec::new()
    }

    /// Number of operations so far that are indeterminate because of a mistake of a client.
    fn operations_lost_by_clients(&self) -> u64 {
        0
    }
}

/// Numbers of messages.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, serde::Serialize, serde::Deserialize)]
pub struct Messages {
    /// Those from or to a client.
    pub clients: Traffic,
    /// All others: between nodes, and between nodes and services.
    pub servers: Traffic,
}

/// Numbers of messages of one class.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, serde::Serialize, serde::Deserialize)]
pub struct Traffic {
    /// Those that were sent.
    pub sent: u64,
    /// Those that have arrived.
    pub delivered: u64,
}

/// Status that a node reports.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Status {
    /// Time since the node started, by the node's own clock.
    pub uptime: Duration,
    /// The replicas of the node.
    pub replicas: Vec<Replica>,
}

/// The status of one replica.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Replica {
    /// The replication group of the replica.
    pub group: u64,
    /// Whether the replica claims to lead and reaches a quorum.
    pub leads: bool,
    /// Whether the replica is a voter.
    pub votes: bool,
    /// The highest ballot that the replica knows. For a leader, that is its own ballot.
    pub ballot: String,
    /// Number of entries that the replica has applied.
    pub applied: u64,
    /// Digest of the replica's state, if the node reports one.
    pub digest: Option<String>,
}

/// The digest of a replica's data. Replicas at the same position must have the same value.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Digest {
    /// How far the replica has come, such as a revision.
    pub position: String,
    /// A hash of its data at that position.
    pub value: String,
}

/// Why a running node does not serve clients.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum NotReady {
    /// The node may serve clients later. Contains the reason.
    Yet(String),
    /// The node will not serve clients, so waiting does not help. Contains the reason.
    Ever(String),
}

impl From<String> for NotReady {
    fn from(why: String) -> NotReady {
        NotReady::Yet(why)
    }
}

/// Reads the status of a node's replicas. Returns `None` if the node does not reply in time.
pub type StatusReader = Box<dyn FnMut(NodeId) -> Option<Vec<Replica>> + Send>;
