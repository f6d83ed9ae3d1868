//! Faults that make disks full or slow. Nodes may end on a full disk; they are restarted to heal.

use std::io;

use quorate_client::wire::NodeId;
use serde::{Deserialize, Serialize};

use super::Target::{All, Leader};
use super::{Aims, Blocks, Fault, Hold, Idle, Injection, Kind, Needs, Others, Row, Scene, Traits};
use super::{aimed, for_all, member};
use crate::disk::DiskFault;

/// Writes that need more space fail.
pub const FULL: Kind =
    Kind(&Row { idle: Idle::Unused("no node needed more space during them"), ..row("disk-full") });

/// Each sync takes longer.
pub const SLOW: Kind = Kind(&Row {
    idle: Idle::Unused("no node synced its disk during them"),
    aims: Aims::revealing(&[All, Leader]),
    ..row("disk-slow")
});

const fn row(name: &'static str) -> Row {
    Row {
        needs: Needs::Disks,
        variants: &["disk"],
        draw: |kind, options| aimed(options, Fault::new(kind).with(FaultyDisk::of(kind))),
        ..Row::new(name, |fault| match fault.parameters::<FaultyDisk>()? {
            disk if disk == FaultyDisk::of(fault.kind()) => Ok(Box::new(disk)),
            _ => Err(format!("expected the fault of {}", fault.kind())),
        })
    }
}

#[derive(PartialEq, Serialize, Deserialize)]
struct FaultyDisk {
    fault: DiskFault,
}

impl FaultyDisk {
    fn of(kind: Kind) -> FaultyDisk {
        FaultyDisk { fault: if kind == FULL { DiskFault::Full } else { DiskFault::Slow } }
    }
}

impl Injection for FaultyDisk {
    fn traits(&self) -> Traits {
        let is_full = self.fault == DiskFault::Full;
        let blocks = if is_full { Blocks::NodesAndLinks } else { Blocks::Nothing };
        Traits { blocks, ..Traits::default() }
    }

    /// A fault that waits for a leader can start late, and overlap the next. A disk has one counter for
    /// each kind, so two faults of one kind must not overlap.
    fn collides(&self, others: Others<'_>) -> bool {
        others.of::<FaultyDisk>().any(|(other, _)| other.fault == self.fault)
    }

    /// A removed node writes nothing.
    fn suits(&self, node: NodeId, others: Others<'_>) -> bool {
        !member::is_removed(node, others)
    }

    fn start(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        let mut nodes = scene.own.nodes.iter();
        nodes.try_for_each(|node| scene.cluster.start_disk_fault(*node, self.fault))
    }

    fn hold(&self) -> Option<Hold> {
        (self.fault == DiskFault::Full).then_some(Hold::Down)
    }

    fn observe(&mut self, scene: &mut Scene<'_>) {
        let affected = |node: &NodeId| scene.cluster.disk_affected(*node, self.fault);
        scene.own.affected = scene.own.nodes.iter().map(affected).sum();
    }

    fn heal(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        for_all(scene.own.nodes.clone(), |node| {
            scene.cluster.heal_disk_fault(node, self.fault);
            if scene.others.keep(node, Hold::Down) { Ok(()) } else { scene.cluster.restart(node) }
        })
    }
}
