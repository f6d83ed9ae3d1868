//! The measured cluster: started for the measurement, or already running.

use std::io;
use std::path::{Path, PathBuf};

use quorate_client::client::{Cluster, Secret};
use quorate_client::wire::NodeId;
use quorate_harness::nodes::{self, Nodes};
use quorate_lab::scratch::Scratch;
use quorate_systems::quorate::{LocalCluster, program};
use rustix::fs::statfs;
use serde_json::{Value as Json, json};

use super::{Error, Plan};
use crate::storage::RunDir;

/// A cluster that is ready for the measurement.
pub(super) struct MeasuredCluster {
    pub cluster: Cluster,
    pub secret: Option<Secret>,
    /// The nodes that were started for the measurement. Declared before `home`, so that they end
    /// before their directory is deleted.
    nodes: Option<Nodes>,
    home: Option<NodeDir>,
}

enum NodeDir {
    Temporary(Scratch),
    Stored(RunDir),
}

impl MeasuredCluster {
    /// Starts a cluster, or reads the cluster file if `plan` has that of a running one.
    pub(super) fn open(plan: &Plan) -> Result<MeasuredCluster, Error> {
        if let Some(file) = &plan.cluster {
            let (cluster, secret) = Cluster::load(file).map_err(Error::File)?;
            return Ok(MeasuredCluster { cluster, secret, nodes: None, home: None });
        }
        // First, so that a refused measurement leaves nothing in the store.
        let node_bin = Some(program(plan.node_bin.as_deref())?);
        let home = match &plan.store {
            Some(store) => RunDir::create(store, "bench")
                .and_then(|dir| dir.make_latest(store).map(|()| NodeDir::Stored(dir)))
                .map_err(Error::of_new_store)?,
            None => {
                NodeDir::Temporary(Scratch::create("checker-bench-").map_err(Error::of_scratch)?)
            }
        };
        let arguments = vec!["--sync".to_string(), plan.sync.clone()];
        let local =
            LocalCluster { node_bin, partitions: plan.partitions, limits: json!({}), arguments };
        let quorate = local.without_proxy(&home.nodes(), plan.nodes)?;
        let (cluster, secret) = quorate.view(|_, own| own);
        let nodes = <Nodes>::new(Box::new(quorate), home.nodes(), None);
        nodes.start_all()?;
        Ok(MeasuredCluster { cluster, secret, nodes: Some(nodes), home: Some(home) })
    }

    /// The process id of the node `id`. `None` if the cluster was already running.
    pub(super) fn process(&self, id: NodeId) -> Option<u32> {
        self.nodes.as_ref()?.process(id)
    }

    /// The error for a node that was started for the measurement and ended unexpectedly. `None` if
    /// there is no such node.
    pub(super) fn ended(&self) -> Option<nodes::Error> {
        let nodes = self.nodes.as_ref()?;
        let (id, status) = nodes.ended().into_iter().next()?;
        let log = nodes::LogExcerpt { tail: nodes.log_tail(id), advice: None, file: None };
        Some(nodes::Error::Ended { id, status, log })
    }

    /// Stops the nodes that were started for the measurement.
    pub(super) fn stop(&mut self) {
        self.nodes = None;
    }

    /// The directory of the nodes. `None` if the cluster was already running.
    pub(super) fn dir(&self) -> Option<PathBuf> {
        self.home.as_ref().map(NodeDir::nodes)
    }

    /// Whether the data of the nodes is in memory, so that a sync costs nothing. False if the
    /// cluster was already running.
    pub(crate) fn is_in_memory(&self) -> bool {
        const TMPFS_MAGIC: u64 = 0x0102_1994;
        let system = self.dir().and_then(|dir| statfs(dir.as_path()).ok());
        system.is_some_and(|system| system.f_type as u64 == TMPFS_MAGIC)
    }

    /// Writes the results to the store and returns their directory. Does nothing without a store.
    pub(super) fn keep(&self, results: &Json) -> io::Result<Option<&Path>> {
        match &self.home {
            Some(NodeDir::Stored(dir)) => {
                dir.write_results(results)?;
                Ok(Some(dir.path()))
            }
            Some(NodeDir::Temporary(_)) | None => Ok(None),
        }
    }
}

impl NodeDir {
    fn nodes(&self) -> PathBuf {
        match self {
            NodeDir::Temporary(dir) => dir.path().to_path_buf(),
            NodeDir::Stored(dir) => dir.nodes(),
        }
    }
}
