//! Reads the files of a cluster.

use std::fs::{self, File};
use std::path::Path;
use std::time::Duration;

use super::cluster::Cluster;
use super::error::Error;
use super::hosts::Hosts;
use super::secret::{Holder, Secret};

/// The name of the cluster file that `quorate-node init` creates.
pub const CLUSTER_FILE: &str = "cluster.json";
/// The name of the file with the secret of the nodes, beside the cluster file.
pub const SECRET_FILE: &str = "cluster.secret";
/// The name of the file with the secret of the clients, in the same directory.
pub const CLIENT_SECRET_FILE: &str = "client.secret";

/// The longest wait of a client for its first host name. Resolvers give up earlier.
const NAMES_MAX: Duration = Duration::from_secs(120);

impl Cluster {
    /// Reads a cluster file for a client, and the secret of clients if the cluster has secrets. If
    /// the file of that secret is missing, derives it from the secret of the nodes, if that is readable.
    pub fn load(file: &Path) -> Result<(Cluster, Option<Secret>), Error> {
        Cluster::load_within(file, NAMES_MAX)
    }

    /// Reads a cluster file for a node, and the secret of the nodes if the file names one. Without
    /// a secret all addresses are loopback, and the node must bind only its loopback address.
    pub fn load_for_node(file: &Path) -> Result<(Cluster, Option<Secret>), Error> {
        let (mut cluster, hosts) = Cluster::read(file)?;
        cluster.resolve(&hosts, None)?;
        let secret = cluster.secret(Holder::Nodes)?;
        Ok((cluster, secret))
    }

    fn secret(&self, holder: Holder) -> Result<Option<Secret>, Error> {
        let Some(of_nodes) = &self.secret_file else { return Ok(None) };
        let mut secret = match holder {
            Holder::Nodes => Secret::read(of_nodes, &self.file, holder)?,
            Holder::Clients => of_clients(of_nodes, &self.file)?,
        };
        secret.origin = std::path::absolute(of_nodes).ok();
        Ok(Some(secret))
    }

    fn read(file: &Path) -> Result<(Cluster, Hosts), Error> {
        let text = fs::read(file).map_err(|error| {
            let remedy = "name another with --cluster, or make one with `quorate-node init`";
            Error::new(file, "", error, remedy)
        })?;
        Cluster::parse_written(file, &text)
    }
}

#[doc(hidden)]
impl Cluster {
    /// As [`Cluster::load`], but waits for host names for at most `timeout`.
    pub fn load_within(file: &Path, timeout: Duration) -> Result<(Cluster, Option<Secret>), Error> {
        let (mut cluster, hosts) = Cluster::read(file)?;
        cluster.resolve(&hosts, Some(timeout))?;
        if cluster.all_nodes().all(|node| super::is_unresolved(node.address)) {
            return Err(cluster.unresolved(cluster.nodes[0].id, ""));
        }
        let secret = cluster.secret(Holder::Clients)?;
        Ok((cluster, secret))
    }

    /// Reads the secrets of the nodes again. Resolves no name.
    /// Fails if the file now describes another cluster, or has no secret.
    pub fn reload_for_node(&self) -> Result<Secret, Error> {
        let refuse = |found| Error::new(&self.file, "", found, "correct it, or restart the node");
        // A pipe cannot be read twice.
        if !self.file.is_file() {
            return Err(refuse("is not a regular file"));
        }
        let (cluster, _) = Cluster::read(&self.file)?;
        if cluster.tag() != self.tag() {
            return Err(refuse("has another name, other founders or other groups"));
        }
        cluster.secret(Holder::Nodes)?.ok_or_else(|| refuse("has no secret_file"))
    }
}

/// Reads the secret of the clients beside the file `of_nodes`, or derives it from that file. `named_by`: the
/// cluster file, for messages.
pub(super) fn of_clients(of_nodes: &Path, named_by: &Path) -> Result<Secret, Error> {
    let of_clients = of_nodes.with_file_name(CLIENT_SECRET_FILE);
    match of_clients.try_exists() {
        Ok(false) if File::open(of_nodes).is_ok() => {
            Secret::read(of_nodes, named_by, Holder::Nodes).map(|secret| secret.for_clients())
        }
        _ => Secret::read(&of_clients, named_by, Holder::Clients),
    }
}
