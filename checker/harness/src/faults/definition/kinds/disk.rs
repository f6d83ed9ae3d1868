//! Faults that make disks full, slow or wrong. Nodes may end after all but a slow disk; they are restarted.
//!
//! The waiver `disk-failure` excuses that for a limited time. After `disk-full`, a node must work
//! again once it has restarted. After `disk-corrupt`, it may fail for the rest of the run, because
//! it may read the damaged file at any time.

use std::io;
use std::time::Duration;

use quorate_client::wire::NodeId;
use serde::{Deserialize, Serialize};

use super::Target::{All, Leader, One};
use super::{
    Aims, Blocks, Cluster, Fault, Hold, Idle, Injection, Kind, Needs, Others, Parameters, Row,
    Scene, Strength, Traits, aimed, for_all, in_turn, member, parse, reached,
};
use crate::disk::DiskFault;

/// Writes that need more space fail.
pub const FULL: Kind = Kind(&Row {
    spaced_weight: Some(0.6),
    idle: Idle::Unused("no node needed more space during them"),
    ..row("disk-full")
});

/// Each sync takes longer.
pub const SLOW: Kind = Kind(&Row {
    is_quick: true,
    idle: Idle::Unused("no node synced its disk during them"),
    aims: Aims::revealing(&[All, Leader]),
    // A sync may outlast the heal, and must then end within the time for a recovery.
    with_strength: Some(|kind, strength, _| match strength {
        Some(Strength::Time { least_ms: ms @ 1..=20_000, most_ms }) if ms == most_ms => {
            Ok(stalling(Fault::new(kind), ms as u16))
        }
        _ => Err("the time of a sync from 1ms to 20s, such as 4s"),
    }),
    ..row("disk-slow")
});

/// One write or sync fails.
pub const ERROR: Kind = Kind(&Row {
    spaced_weight: Some(0.6),
    needs: Needs::Disks,
    idle: Idle::Unused("no node wrote to its disk during them"),
    hits_calls: true,
    draw: |kind, _| in_turn([Leader, One].map(|it| Fault::new(kind).at(it)).into()),
    ..Row::new("disk-error", |_| Box::new(FailedCall::default()))
});

/// A node is killed, and one of its files is damaged before it starts again.
pub const CORRUPT: Kind = Kind(&Row {
    needs: Needs::Disks,
    // A single copy cannot tell a lost end of its log from a write that never happened.
    nodes_min: 3,
    idle: Idle::Unused("no node had a file with data"),
    is_opt_in: true,
    aims: Aims::Nodes { allowed: &[Leader, One], revealing: &[One, Leader] },
    draw: |kind, _| Box::new(move |_| Fault::new(kind).at(One)),
    ..Row::new("disk-corrupt", |_| Box::new(Damage))
});

const fn row(name: &'static str) -> Row {
    Row {
        needs: Needs::Disks,
        // A disk has one counter for each kind.
        is_one_at_a_time: true,
        variants: &["disk"],
        draw: |kind, options| {
            aimed(options, Fault::new(kind).with(Parameters::Disk(FaultyDisk::of(kind))))
        },
        ..Row::with_parameters(name, |fault, fields| match parse::<FaultyDisk>(fields)? {
            disk if disk.fault == FaultyDisk::of(fault.kind()).fault => Ok(Parameters::Disk(disk)),
            _ => Err(format!("expected the fault of {}", fault.kind())),
        })
    }
}

/// Changes a fault of [`SLOW`] so that each sync takes this long.
pub fn stalling(fault: Fault, stall_ms: u16) -> Fault {
    fault.with(Parameters::Disk(FaultyDisk { stall_ms: Some(stall_ms), ..FaultyDisk::of(SLOW) }))
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct FaultyDisk {
    fault: DiskFault,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    stall_ms: Option<u16>,
    /// Number of the affected calls of nodes that a line has freed.
    #[serde(skip)]
    affected_at_freed: u64,
    /// Whether the fault has affected a system call of each target node.
    #[serde(skip)]
    has_reached_all: bool,
}

impl FaultyDisk {
    fn of(kind: Kind) -> FaultyDisk {
        FaultyDisk {
            fault: if kind == FULL { DiskFault::Full } else { DiskFault::Slow },
            stall_ms: None,
            affected_at_freed: 0,
            has_reached_all: false,
        }
    }
}

impl Injection for FaultyDisk {
    fn units(&self) -> &'static [&'static str] {
        &["disk calls"]
    }

    fn traits(&self) -> Traits {
        let is_full = self.fault == DiskFault::Full;
        let blocks = if is_full || self.stall_ms.is_some() {
            Blocks::NodesAndLinks
        } else {
            Blocks::Nothing
        };
        Traits { blocks, latency_ms: self.stall_ms.unwrap_or(0).into(), ..Traits::default() }
    }

    fn written_strength(&self) -> Option<Strength> {
        self.stall_ms.map(|stall_ms| Strength::time(stall_ms.into()))
    }

    fn detail(&self) -> String {
        self.stall_ms.map(|stall_ms| format!(", syncs of {stall_ms} ms")).unwrap_or_default()
    }

    /// A removed node writes nothing.
    fn suits(&self, node: NodeId, others: Others<'_>) -> bool {
        !member::is_removed(node, others)
    }

    fn start(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        for node in scene.own.nodes.clone() {
            scene.cluster.start_disk_fault(node, self.fault)?;
            if let Some(stall_ms) = self.stall_ms {
                scene.cluster.set_sync_time(node, Duration::from_millis(stall_ms.into()));
            }
        }
        Ok(())
    }

    fn hold(&self) -> Option<Hold> {
        (self.fault == DiskFault::Full).then_some(Hold::MayEnd)
    }

    fn observe(&mut self, scene: &mut Scene<'_>) {
        let mut affected = |node: &NodeId| scene.cluster.disk_affected(*node, self.fault);
        self.has_reached_all = scene.own.nodes.iter().all(|node| affected(node) > 0);
        scene.own.affected =
            self.affected_at_freed + scene.own.nodes.iter().map(affected).sum::<u64>();
    }

    /// A full disk changes nothing until its node needs more space, which it may never do.
    fn effect_timeout_ms(&self) -> Option<u64> {
        const TIMEOUT_MS: u64 = 5_000;
        (self.fault == DiskFault::Full && !self.has_reached_all).then_some(TIMEOUT_MS)
    }

    fn free(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        self.observe(scene);
        self.affected_at_freed = scene.own.affected;
        self.heal(scene)
    }

    fn heal(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        for_all(scene.own.nodes.clone(), |node| {
            scene.cluster.heal_disk_fault(node, self.fault);
            if scene.others.keep_down(node) { Ok(()) } else { scene.cluster.restart(node) }
        })
    }
}

#[derive(Default)]
struct FailedCall {
    count: u64,
}

impl Injection for FailedCall {
    fn units(&self) -> &'static [&'static str] {
        &["disk calls"]
    }

    fn traits(&self) -> Traits {
        Traits { is_short: true, ends_nodes: true, ..Traits::default() }
    }

    fn await_moment(&mut self, scene: &mut Scene<'_>) {
        let nodes = scene.working();
        let request = scene.crash_request(ERROR);
        self.count = scene.cluster.fail_call(&nodes, request);
    }

    fn start(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        scene.own.affected = self.count;
        Ok(())
    }
}

struct Damage;

impl Injection for Damage {
    fn units(&self) -> &'static [&'static str] {
        &["files"]
    }

    fn traits(&self) -> Traits {
        Traits { is_short: true, ends_nodes: true, ..Traits::default() }
    }

    fn may_affect(&self, node: NodeId, cluster: &dyn Cluster) -> bool {
        cluster.may_damage(node)
    }

    fn start(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        for node in scene.running() {
            if reached(scene.cluster.kill(node))? && scene.cluster.damage(node)? {
                scene.own.affected += 1;
            }
        }
        Ok(())
    }

    fn hold(&self) -> Option<Hold> {
        Some(Hold::Ended)
    }

    fn heal(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        scene.restart()
    }
}
