//! The cluster files of Quorate.

use std::fs;
use std::net::SocketAddr;
use std::path::PathBuf;

use quorate_client::wire::NodeId;
use serde_json::json;

use crate::nodes::Error;
pub(super) use crate::nodes::files::{all, cluster, data};

/// Configuration of a Quorate cluster.
#[derive(Clone, Debug)]
pub(crate) struct ClusterConfig {
    /// The directory for the files of the cluster; must exist.
    pub dir: PathBuf,
    /// The program of a node.
    pub program: PathBuf,
    /// Number of replication groups.
    pub partitions: u32,
    /// The nodes and their addresses.
    pub nodes: Vec<(NodeId, SocketAddr)>,
    /// The limits in the cluster file; missing fields have their defaults.
    pub limits: serde_json::Value,
    /// Further arguments for each node.
    pub arguments: Vec<String>,
}

/// The file with the secret of the nodes, which `quorate-node init` creates beside the cluster
/// file.
const SECRET_FILE: &str = "cluster.secret";

/// Writes the cluster file of each node and the one that [`all`] names, and returns the path of
/// that one. `view`: returns the address at which its first argument, a node, reaches the second.
pub(super) fn write(
    config: &ClusterConfig,
    view: impl Fn(NodeId, NodeId) -> SocketAddr,
) -> Result<PathBuf, Error> {
    let ClusterConfig { dir, nodes, .. } = config;
    for &(id, address) in nodes {
        let file = cluster(dir, id);
        let node_dir = dir.join(id.0.to_string());
        fs::create_dir_all(&node_dir).map_err(Error::io(&node_dir))?;
        let seen = nodes.iter().map(|&(to, _)| (to, if to == id { address } else { view(id, to) }));
        let text = text(config, &format!("../{SECRET_FILE}"), seen);
        fs::write(&file, text).map_err(Error::io(&file))?;
    }
    let file = all(dir);
    fs::write(&file, text(config, SECRET_FILE, nodes.iter().copied())).map_err(Error::io(&file))?;
    Ok(file)
}

fn text(
    config: &ClusterConfig,
    secret_file: &str,
    nodes: impl Iterator<Item = (NodeId, SocketAddr)>,
) -> String {
    let nodes = nodes.map(|(id, address)| json!({ "id": id.0, "address": address.to_string() }));
    let nodes: Vec<serde_json::Value> = nodes.collect();
    let cluster = json!({
        "cluster": "checked",
        "secret_file": secret_file,
        "encryption": "required",
        "partitions": config.partitions,
        "limits": config.limits,
        "nodes": nodes,
    });
    format!("{cluster:#}\n")
}
