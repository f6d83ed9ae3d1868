//! The interface between a run and the system under test.
//!
//! [`System`] is what every system has: processes, their status, and clients. Everything else is a small trait that
//! a system may offer among its [`Features`], as in Jepsen's `db.clj`. A system knows no schedule and no verdict.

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

    /// The members of each replication group.
    fn groups(&self) -> Vec<Vec<NodeId>> {
        vec![self.ids()]
    }

    /// The group of a key, as a position in [`System::groups`].
    fn group_of(&self, _key: &str) -> u64 {
        0
    }

    /// The version of the system, if it is known.
    fn version(&self) -> Option<&str> {
        None
    }

    /// The command that starts a node. Called once for each start.
    fn command(&self, id: NodeId) -> io::Result<Command>;

    /// The host of a node in a sandbox; `None` if the node runs directly on this machine. If there
    /// is a host, [`System::command`] must return a command of [`Host::command`].
    fn host(&self, _id: NodeId) -> Option<&Host> {
        None
    }

    /// Advice for the user, if there is any for this failure.
    fn advice(&self, _failure: FailedStart) -> Option<String> {
        None
    }

    /// Checks that a node which reports its status also serves clients.
    fn check_ready(&self, _id: NodeId) -> Result<(), NotReady> {
        Ok(())
    }

    /// The status of a running node, or `None` if it does not reply in time.
    fn status(&self, id: NodeId) -> Option<Status>;

    /// Returns a function that reads the status of nodes, and does not wait while other callers do
    /// so. Fails if no socket can be opened.
    fn status_reader(&self) -> io::Result<StatusReader>;

    /// Creates a client that uses the nodes as `access` describes. `proxy`: the network between
    /// clients and nodes. Fails if no socket can be opened.
    fn client(&self, access: &Access, proxy: &Proxy) -> io::Result<Box<dyn Client>>;

    /// What the system offers beyond this trait. Must return quickly.
    fn features(&self) -> Features<'_>;
}

/// The optional parts of a [`System`], and the values in which it differs from the usual.
#[derive(Default)]
#[allow(missing_docs, reason = "the types describe their fields")]
pub struct Features<'a> {
    /// Whether the user runs the nodes, so that they have no processes of ours.
    pub is_already_running: bool,
    /// How long all nodes may take to become ready.
    pub start_timeout: Option<Duration>,
    /// The timeout of an operation of the load.
    pub timeout: Option<Duration>,
    /// As `timeout`, for a client that uses only one node.
    pub pinned_timeout: Option<Duration>,

    pub members: Option<&'a dyn Members>,
    pub starts: Option<&'a dyn Starts>,
    pub own_faults: Option<&'a dyn OwnFaults>,
    pub digests: Option<&'a dyn Digests>,
    pub mistakes: Option<&'a dyn ClientMistakes>,
    pub router: Option<&'a dyn Router>,
    pub space: Option<&'a dyn Space>,
    pub test_commands: Option<&'a TestCommands>,
}

/// Changes of members.
pub trait Members {
    /// Replaces the data directory of a stopped node by an empty one, which does not vote yet.
    fn replace_disk(&self, id: NodeId) -> io::Result<()>;
    /// The commands that change the membership of a node.
    fn commands(&self, id: NodeId) -> io::Result<MemberCommands>;
    /// The calls that take the place of these commands, if there are any.
    fn calls(&self, _id: NodeId) -> Option<Box<dyn MemberCalls>> {
        None
    }
}

/// What a supervisor of the nodes needs to know.
pub trait Starts {
    /// Whether the port of a node is open; `None` if that is not known. Must return quickly.
    fn is_listening(&self, id: NodeId) -> Option<bool>;
    /// The exits after which a node is started again.
    fn restart_policy(&self, _id: NodeId) -> RestartPolicy {
        RestartPolicy::Never
    }
}

/// Faults that the user has defined as commands.
pub trait OwnFaults {
    /// Runs a command of a fault. Fails with one line.
    fn run_fault(&self, kind: Kind, command: faults::Command, id: NodeId) -> Result<(), String>;
    /// Whether a fault needs its node to be down.
    fn needs_restart(&self, _kind: Kind) -> bool {
        false
    }
    /// The effect so far of the command that has started a fault.
    fn effect(&self, _kind: Kind, _id: NodeId) -> faults::CommandEffect {
        faults::CommandEffect::Seen
    }
}

/// Digests that are not a part of the status.
pub trait Digests {
    /// The digest of a node's data; `None` if this node has none. Fails with one line.
    fn digest(&self, id: NodeId) -> Option<Result<Digest, String>>;
}

/// The mistakes of client programs.
pub trait ClientMistakes {
    /// The mistakes so far, the gravest kind first.
    fn all(&self) -> Vec<Mistake>;
    /// Number of operations so far that are indeterminate because of a mistake.
    fn lost_operations(&self) -> u64;
}

/// The part of the checker that passes on the messages which nodes print.
pub trait Router {
    /// How a node has broken the protocol between it and the checker, in one line. That ends the run.
    fn protocol_error(&self) -> Option<String>;
    /// Writes to the log of a node all that the node has printed.
    fn flush_log(&self, id: NodeId);
    /// The numbers of messages so far.
    fn messages(&self) -> Messages;
}

/// The free space of nodes that the user runs.
pub trait Space {
    /// Which node is nearly full, in one line with the remedy. That ends the run.
    fn shortage(&self) -> Option<String>;
}

/// How the start of a node has failed.
#[derive(Clone, Copy)]
pub enum FailedStart {
    /// The node has ended.
    Ended(ExitStatus),
    /// The latest check of the node has failed, perhaps because of the client.
    NotReady,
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
