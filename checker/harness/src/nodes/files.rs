//! Files of a cluster.

use std::path::{Path, PathBuf};

use quorate_client::wire::NodeId;

const CLUSTER_FILE: &str = "cluster.json";

/// Returns the path of the cluster file that lists each node at its own address.
pub fn all(dir: &Path) -> PathBuf {
    dir.join(CLUSTER_FILE)
}

/// Returns the path of the cluster file of one node.
pub fn cluster(dir: &Path, id: NodeId) -> PathBuf {
    dir.join(id.0.to_string()).join(CLUSTER_FILE)
}

/// Returns the data directory of a node.
pub fn data(dir: &Path, id: NodeId) -> PathBuf {
    dir.join(id.0.to_string()).join("data")
}

pub(super) fn clock(dir: &Path, id: NodeId) -> PathBuf {
    dir.join(id.0.to_string()).join("clock")
}

/// Returns the path of the log of a node.
pub fn log(dir: &Path, id: NodeId) -> PathBuf {
    dir.join(id.0.to_string()).join("node.log")
}
