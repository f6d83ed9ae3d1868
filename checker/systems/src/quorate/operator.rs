//! What an operator does with a Quorate cluster, whichever program its nodes run: reads their status, and
//! changes its members.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use quorate_client::client::{Cluster, Secret};
use quorate_client::wire::NodeId;

use super::StatusClient;
use crate::guard;
use crate::lock::lock;
use crate::nodes::{Error, MemberCommands, Status, StatusReader};
use quorate_lab::proxy::Secrets;

pub(crate) struct Operator {
    pub cluster: Cluster,
    pub secret: Option<Secret>,
    /// The cluster file that lists each node at its own address.
    file: PathBuf,
    kv: PathBuf,
    status_client: Mutex<StatusClient>,
}

/// Returns the path of `kv`, which is beside the program `quorate-node`.
pub(crate) fn kv_beside(node_program: &Path) -> PathBuf {
    node_program.with_file_name("kv")
}

impl Operator {
    /// Reads the cluster file, and adds the secret of its nodes to `secrets`, those of a proxy.
    pub(crate) fn new(file: PathBuf, kv: PathBuf, secrets: &Secrets) -> Result<Operator, Error> {
        if let (cluster, Some(secret)) = Cluster::load_for_node(&file).map_err(Error::File)? {
            secrets.add(secret.bytes(), cluster.tag());
        }
        let (cluster, secret) = Cluster::load(&file).map_err(Error::File)?;
        let status_client = StatusClient::new(&cluster, secret.as_ref()).map_err(Error::Socket)?;
        Ok(Operator { cluster, secret, file, kv, status_client: Mutex::new(status_client) })
    }

    pub(crate) fn status(&self, id: NodeId) -> Option<Status> {
        lock(&self.status_client).status(id)
    }

    pub(crate) fn status_reader(&self) -> io::Result<StatusReader> {
        StatusClient::reader(&self.cluster, self.secret.as_ref())
    }

    pub(crate) fn member_commands(&self, id: NodeId) -> io::Result<MemberCommands> {
        let kv = |timeout_ms: &str, words: [&str; 3]| {
            let mut kv = guard::command(&self.kv)?;
            kv.arg("--cluster").arg(&self.file).args(["--timeout-ms", timeout_ms]).args(words);
            io::Result::Ok(kv)
        };
        let member = |verb, node| kv("600000", ["member", verb, node]);
        let address =
            self.cluster.node(id).map_err(|why| io::Error::other(why.to_string()))?.address;
        let (number, address) = (&id.0.to_string(), &address.to_string());
        Ok(MemberCommands {
            remove: member("remove", number)?,
            // `replace` changes the groups that still list the node, and `add` the others.
            // `promote` succeeds only if it then votes in all.
            admit: vec![
                member("replace", number)?,
                member("add", address)?,
                member("promote", number)?,
            ],
            lead: kv("500", ["leader", "move", number])?,
        })
    }
}
