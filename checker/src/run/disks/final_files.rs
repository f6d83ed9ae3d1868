//! Keeps the disks and the logs with which a run has ended, while its nodes start on other files.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;

use quorate_client::wire::NodeId;
use quorate_harness::nodes::{self, Nodes};
use quorate_lab::disk::DiskState;

use crate::storage::RunDir;

pub(super) type DiskStates = BTreeMap<NodeId, DiskState>;

pub(super) struct FinalFiles {
    pub disks: DiskStates,
    /// Each log with its size.
    logs: Vec<(u64, File)>,
}

impl FinalFiles {
    /// From now on, the run records no event of the nodes.
    pub(crate) fn end_nodes(nodes: &Nodes, dir: &RunDir) -> io::Result<FinalFiles> {
        nodes.set_listener(Box::new(drop));
        let mut logs = Vec::new();
        for id in nodes.ids() {
            nodes.discard_process(id);
            let log = File::options().write(true).open(nodes::log(&dir.nodes(), id))?;
            logs.push((log.metadata()?.len(), log));
        }
        Ok(FinalFiles { disks: save_disks(nodes), logs })
    }

    pub(crate) fn restore_logs(&self) -> io::Result<()> {
        self.logs.iter().try_for_each(|(size_bytes, log)| log.set_len(*size_bytes))
    }

    pub(super) fn restore(&self, nodes: &Nodes) -> io::Result<()> {
        nodes.ids().into_iter().for_each(|id| nodes.discard_process(id));
        self.restore_logs()?;
        restore_disks(nodes, &self.disks)
    }
}

pub(super) fn save_disks(nodes: &Nodes) -> DiskStates {
    nodes.ids().into_iter().filter_map(|id| Some((id, nodes.disk(id)?.save()))).collect()
}

pub(super) fn restore_disks(nodes: &Nodes, states: &DiskStates) -> io::Result<()> {
    states
        .iter()
        .try_for_each(|(id, state)| nodes.disk(*id).expect("the state is from it").restore(state))
}
