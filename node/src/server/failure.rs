//! The failures that end a node, with their messages.

use crate::advice;
use crate::config;
use crate::identity;
use crate::protocol::{Contradiction, GroupId, NodeId};
use crate::snapshot::Unusable;
use crate::wal;
use std::fmt;
use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;

/// Why a node cannot start or continue.
#[derive(Debug)]
pub enum Failure {
    /// The cluster file is invalid.
    Config(config::Error),
    /// The data directory cannot be used.
    Dir(identity::Refused),
    /// The data directory was never formatted. Contains its path and the command to format it.
    Unformatted(PathBuf, String),
    /// The cluster is not new, so a new disk must not join it. Contains the evidence.
    NotNew(String),
    /// Other members know a later version of the data directory.
    Superseded,
    /// The node cannot join the cluster, because the founders hold different groups.
    Spread,
    /// The log cannot be opened.
    Log(wal::Refused),
    /// The snapshot of a group cannot be used.
    Snapshot(Unusable),
    /// The records of a replica contradict each other.
    Replica(GroupId, Contradiction),
    /// The log has no records of a group.
    Unknown(GroupId),
    /// The address of the node cannot be bound.
    Bind(SocketAddr, io::Error),
    /// An error of the operating system. Contains what failed.
    Machine(&'static str, io::Error),
}

impl Failure {
    /// Returns the exit code.
    pub fn code(&self) -> u8 {
        match self {
            Failure::Config(_) => quorate_terminal::BAD_ARGUMENTS,
            _ => 1,
        }
    }

    /// Whether the data of a node is damaged or incomplete.
    pub fn is_damage(&self) -> bool {
        matches!(
            self,
            Failure::Dir(identity::Refused::Damaged(_))
                | Failure::Log(wal::Refused::Missing { .. } | wal::Refused::Damaged { .. })
                | Failure::Snapshot(Unusable::Damaged(_))
                | Failure::Replica(..)
                | Failure::Unknown(_)
        )
    }

    /// Returns the steps to append to the message, if the data directory is damaged, outdated,
    /// missing or that of another node; empty for other failures.
    pub fn remedy(&self, node: NodeId) -> String {
        match self {
            Failure::Superseded
            | Failure::Unformatted(..)
            | Failure::Dir(identity::Refused::NoIdentity(..)) => {
                format!(". {}", advice::wrong_directory(node))
            }
            Failure::Dir(identity::Refused::Foreign(..)) => {
                "; check --id, --cluster and --data, and keep this directory".to_owned()
            }
            _ if self.is_damage() => format!(". {}", advice::lost_data(node)),
            _ => String::new(),
        }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Failure::Config(error) => error.fmt(f),
            Failure::Dir(refused) => refused.fmt(f),
            Failure::Unformatted(path, command) => write!(
                f,
                "{}: not formatted; check the path, and that its disk is mounted. Only for a \
                 cluster that has never served, run: {command}. With an empty directory, a node \
                 joins the others without a vote, if it reaches them at the addresses in its \
                 cluster file",
                path.display()
            ),
            Failure::NotNew(why) => f.write_str(why),
            Failure::Superseded => write!(
                f,
                "stopped: other nodes know a later version of this data directory, so it is an \
                 older copy"
            ),
            Failure::Spread => f.write_str(
                "this node cannot join: only clusters whose nodes hold all groups can grow; to replace a \
                 node of this cluster, use its id",
            ),
            Failure::Log(refused) => refused.fmt(f),
            Failure::Snapshot(unusable) => unusable.fmt(f),
            Failure::Replica(group, contradiction) => {
                write!(f, "group {}: the log contradicts itself: {contradiction}", group.0)
            }
            Failure::Unknown(group) => {
                write!(f, "group {}: the log has no record of this group", group.0)
            }
            Failure::Bind(address, error) if error.kind() == io::ErrorKind::AddrInUse => {
                write!(f, "{address}: in use; is the node already running?")
            }
            Failure::Bind(address, error) => write!(
                f,
                "{address}: cannot be bound: {error}; check --id, or give an address of this \
                 machine in the cluster file or with --listen"
            ),
            Failure::Machine(what, error) => write!(f, "{what}: {error}"),
        }
    }
}

impl std::error::Error for Failure {}
