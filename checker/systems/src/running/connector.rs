//! The interface between a running cluster and the client of its system.

use std::time::{Duration, Instant};
use std::{io, thread};

use quorate_client::wire::NodeId;

use super::risks::{FreeSpace, Hazard, Volume};
use crate::clients::{Access, Client};
use crate::nodes::{NotReady, StatusReader};
use crate::text::printable;
use crate::workloads::{Completion, register};

/// The timeout of a request before or after the load.
pub(crate) const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);

/// For how long such a request is repeated. The user may already be breaking the cluster.
const RETRY_TIME: Duration = Duration::from_secs(10);

const RETRY_PAUSE: Duration = Duration::from_millis(200);

pub(crate) const ANY_NODE: Access =
    Access { client: 0, node: NodeId(1), is_pinned: false, timeout: REQUEST_TIMEOUT };

/// Reaches the nodes of one system. Methods without a comment are those of [`System`](crate::nodes::System).
pub(crate) trait Connector: Send + Sync {
    /// Checks that a node answers. Writes nothing.
    fn check(&self, id: NodeId) -> Result<(), NotReady>;

    /// Checks that the nodes are one system that accepts writes. Writes nothing.
    fn check_roles(&self) -> Result<(), NotReady> {
        Ok(())
    }

    /// How a run may harm the other users of a node. Writes nothing.
    fn hazards(&self, id: NodeId, volume: Volume) -> Result<Vec<Hazard>, String>;

    /// `None` if the node has no limit. Fails with `Unsupported` if it does not report its space.
    fn free_space(&self, id: NodeId) -> io::Result<Option<FreeSpace>>;

    /// Creates the tables of the run, if the system has tables.
    fn prepare(&self) -> Result<(), String> {
        Ok(())
    }

    /// Removes all that the run has created. `keys`: the numbers of its keys.
    fn remove(&self, keys: &[usize]) -> Result<(), String>;

    /// Creates a client. Its caller adds the prefix to the keys.
    fn client(&self, access: &Access) -> io::Result<Box<dyn Client>>;

    /// Whether a pinned client can write, and does so only through its node. If not, its reads must need a majority.
    fn has_pinned_writes(&self) -> bool {
        false
    }

    fn status_reader(&self) -> io::Result<StatusReader>;

    fn group_of(&self, _key: &str) -> u64 {
        0
    }

    fn operation_timeout(&self, _is_pinned: bool) -> Option<Duration> {
        None
    }
}

/// Repeats a request for a while, unless that cannot help. Fails with its last error.
pub(crate) fn retry<T>(mut request: impl FnMut() -> Result<T, NotReady>) -> Result<T, String> {
    let started = Instant::now();
    loop {
        match request() {
            Ok(result) => return Ok(result),
            Err(NotReady::Yet(_)) if started.elapsed() < RETRY_TIME => thread::sleep(RETRY_PAUSE),
            Err(NotReady::Yet(why) | NotReady::Ever(why)) => return Err(why),
        }
    }
}

/// Removes keys from a system that cannot list them.
pub(crate) fn delete_each(
    mut client: Box<dyn Client>,
    prefix: &str,
    keys: &[usize],
) -> Result<(), String> {
    for &key in keys {
        let delete = register::delete(key).with_key_prefix(prefix);
        retry(|| match client.perform(0, &delete) {
            Completion::Ok(_) => Ok(()),
            failure => {
                client.reconnect().map_err(|error| error.to_string())?;
                Err(NotReady::Yet(printable(format!("delete {}: {failure}", delete.key_name()))))
            }
        })?;
    }
    Ok(())
}
