//! Node processes on this machine: start, kill, pause, and read their status.
//!
//! Nodes end with the checker, however the checker ends: see [`guard`](quorate_lab::guard). This works
//! only for nodes that the main thread started, so no other thread may start one.

use std::io;
use std::process::{Command, ExitStatus};

use quorate_client::wire::NodeId;

use super::clients::{Access, Client};
pub use crate::nodes::{Error, MemberCommands, NodeProcess, NotReady, Replica, Status};
use crate::nodes::{FailedStart, Features, Members};
pub use crate::nodes::{StatusReader, TRUE_PERCENT, clocks};
use crate::proxy::Proxy;
use crate::sandbox::Host;
use crate::{client, nodes};
#[doc(inline)]
pub use quorate_client::internal::free_addresses;

/// The nodes of one cluster. They are killed on drop.
pub type Nodes = nodes::Nodes<dyn System>;

/// A system under test. [`Nodes`] starts and stops its processes.
pub trait System: Send + Sync {
    /// The ids of all nodes, ascending.
    fn ids(&self) -> Vec<NodeId>;

    /// The command that starts a node.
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

    /// Checks that a node which reports its status also serves clients.
    fn check_ready(&self, _id: NodeId) -> Result<(), NotReady> {
        Ok(())
    }

    /// Returns advice for the user if a node ends with `status` during its start; `None` if there
    /// is none.
    fn advice(&self, _status: ExitStatus) -> Option<String> {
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

    /// The members of each replication group.
    fn groups(&self) -> Vec<Vec<NodeId>>;

    /// The group of a key, as a position in [`System::groups`].
    fn group_of(&self, key: &str) -> u64;

    /// Creates a client that uses the nodes as `access` describes. `proxy`: the network between
    /// clients and nodes. Fails if no socket can be opened.
    fn client(&self, access: &Access, proxy: &Proxy) -> io::Result<Box<dyn Client>>;

    #[doc(hidden)]
    fn built_in(&self) -> Option<&dyn nodes::System> {
        None
    }
}

/// Passes the methods that both traits share on to `$target`.
macro_rules! forward {
    ($this:ident, $target:expr, $trait:path) => {
        forward!($this, $target, $trait:
            ids() -> Vec<NodeId>,
            command(id: NodeId) -> io::Result<Command>,
            host(id: NodeId) -> Option<&Host>,
            check_ready(id: NodeId) -> Result<(), NotReady>,
            version() -> Option<&str>,
            status(id: NodeId) -> Option<Status>,
            status_reader() -> io::Result<StatusReader>,
            groups() -> Vec<Vec<NodeId>>,
            group_of(key: &str) -> u64
        );
    };
    ($this:ident, $target:expr, $trait:path: $($name:ident($($it:ident: $type:ty)?) -> $result:ty),*) => {
        $(fn $name(&$this $(, $it: $type)?) -> $result {
            use $trait as Target;
            Target::$name($target $(, $it)?)
        })*
    };
}

impl nodes::System for dyn System {
    forward!(self, self, System);

    fn advice(&self, failure: FailedStart) -> Option<String> {
        match failure {
            FailedStart::Ended(status) => System::advice(self, status),
            FailedStart::NotReady => self.built_in()?.advice(failure),
        }
    }

    fn features(&self) -> Features<'_> {
        let start_timeout = self.built_in().and_then(|system| system.features().start_timeout);
        Features { start_timeout, members: Some(Box::new(self)), ..Features::default() }
    }

    fn client(&self, access: &Access, proxy: &Proxy) -> io::Result<Box<dyn client::Client>> {
        Ok(Box::new(System::client(self, access, proxy)?))
    }
}

impl Members for &dyn System {
    fn replace_disk(&self, id: NodeId) -> io::Result<()> {
        System::replace_disk(*self, id)
    }

    fn commands(&self, id: NodeId) -> io::Result<MemberCommands> {
        System::member_commands(*self, id)
    }
}

impl<T: AsRef<dyn nodes::System> + Send + Sync> System for T {
    forward!(self, self.as_ref(), nodes::System);

    fn replace_disk(&self, id: NodeId) -> io::Result<()> {
        self.as_ref().features().members.ok_or(io::ErrorKind::Unsupported)?.replace_disk(id)
    }

    fn member_commands(&self, id: NodeId) -> io::Result<MemberCommands> {
        self.as_ref().features().members.ok_or(io::ErrorKind::Unsupported)?.commands(id)
    }

    fn advice(&self, status: ExitStatus) -> Option<String> {
        self.as_ref().advice(FailedStart::Ended(status))
    }

    fn client(&self, access: &Access, proxy: &Proxy) -> io::Result<Box<dyn Client>> {
        Ok(Box::new(self.as_ref().client(access, proxy)?))
    }

    fn built_in(&self) -> Option<&dyn nodes::System> {
        Some(self.as_ref())
    }
}
