//! The file systems on which nodes have their disks, and the other programs that write to them.

use super::World;
use super::node::node_at;
use crate::simulation::plan::Plan;

const AMPLE_BYTES: u64 = 1 << 40;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Volume {
    pub size_bytes: u64,
    /// The files of other programs.
    pub others_bytes: u64,
    /// Whether one of them takes each block as soon as it is free.
    pub is_contested: bool,
}

impl Volume {
    /// Returns the volumes at the start of a run.
    pub(crate) fn all_of(plan: &Plan) -> Vec<Volume> {
        let mut sizes_bytes = plan.volumes.sizes_bytes.clone();
        if sizes_bytes.is_empty() {
            sizes_bytes = vec![AMPLE_BYTES; plan.nodes];
        }
        let empty = |size_bytes| Volume { size_bytes, others_bytes: 0, is_contested: false };
        sizes_bytes.into_iter().map(empty).collect()
    }

    /// What the other programs leave to the nodes.
    pub(crate) fn left_bytes(&self) -> u64 {
        if self.is_contested { 0 } else { self.size_bytes.saturating_sub(self.others_bytes) }
    }
}

impl World {
    pub(crate) fn volume(&self, at: usize) -> Volume {
        self.volumes[at % self.volumes.len()]
    }

    pub(crate) fn set_volume(&mut self, at: usize, volume: Volume) {
        self.note(|| format!("{} has {volume:?}", node_at(at)));
        let count = self.volumes.len();
        self.volumes[at % count] = volume;
    }

    /// The positions of the nodes on the volume of the node at `at`, including that one.
    pub(crate) fn neighbours(&self, at: usize) -> impl Iterator<Item = usize> + use<> {
        let count = self.volumes.len();
        (at % count..self.nodes.len()).step_by(count)
    }

    /// The space that the files of a node take.
    pub(crate) fn used_bytes(&self, at: usize) -> u64 {
        self.nodes[at].disk.files.used_bytes()
    }

    /// Limits the disk of a node to what is left for it now. Call this before each use of the disk.
    pub(super) fn limit_disk(&self, at: usize) {
        let others = self.neighbours(at).filter(|other| *other != at);
        let taken_bytes: u64 = others.map(|other| self.used_bytes(other)).sum();
        let capacity_bytes = self.volume(at).left_bytes().saturating_sub(taken_bytes);
        self.nodes[at].disk.files.set_capacity(capacity_bytes);
    }
}
