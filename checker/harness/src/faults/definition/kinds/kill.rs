//! Faults that end nodes, and restart them to heal.

use std::io;
use std::time::Duration;

use super::Target::{All, Leader};
use super::voters::{self, KillVoters};
use super::{
    Aims, Fault, Hold, Idle, Injection, Kind, Needs, Row, Scene, Traits, few, in_turn, reached,
};
use crate::faults::definition::Restart;

/// A few nodes get SIGKILL; or voters do, where that is possible.
pub const KILL: Kind = Kind(&Row {
    needs_only_signals: true,
    needs_failover: true,
    is_essential_alone: true,
    is_essential_in_cluster: true,
    restart: Some(Restart::OneByOne),
    spaced_weight: Some(2.0),
    variants: &["kill", voters::VARIANT],
    hits_calls: true,
    draw: |kind, options| {
        let kills = few(options.nodes.len()).into_iter().map(|it| Fault::new(kind).at(it));
        in_turn(kills.chain(voters::possible(kind, options)).collect())
    },
    ..Row::new("kill", |fault| match fault.variant {
        voters::VARIANT => Box::new(KillVoters::default()),
        _ => Kill::of(fault),
    })
});

/// All nodes are killed at once.
pub const RESTART_ALL: Kind = Kind(&Row {
    needs_only_signals: true,
    restart: Some(Restart::Together),
    aims: Aims::Nothing,
    draw: |kind, _| Box::new(move |_| Fault::new(kind)),
    ..Row::new("restart-all", Kill::of)
});

/// Nodes are killed at once, and their writes that were not synced are undone.
pub const POWER_LOSS: Kind = Kind(&Row {
    needs_failover: true,
    is_essential_alone: true,
    is_quick: true,
    restart: Some(Restart::WithoutUnsyncedWrites),
    spaced_weight: Some(4.0),
    needs: Needs::Disks,
    // A node may have no unsynced writes when its power fails.
    idle: Idle::Lossless,
    limit_without_seccomp: Some("power losses undo writes that only sync or syncfs made durable"),
    aims: Aims::revealing(&[All, Leader, All]),
    // The other replicas still have the writes that one node loses.
    required_target: Some(All),
    hits_calls: true,
    ..Row::new("power-loss", Kill::of)
});

/// The largest process of each node is killed, as if memory had run out. The node may then end.
pub(crate) const MEMORY: Kind = Kind(&Row {
    needs_only_signals: true,
    spaced_weight: Some(0.6),
    needs: Needs::Processes,
    ..Row::new("memory", Kill::of)
});

struct Kill {
    kind: Kind,
    /// Whether the fault has had its chance to strike again, while its nodes recover.
    has_followed_up: bool,
}

impl Kill {
    fn of(fault: &Fault) -> Box<dyn Injection> {
        Box::new(Kill { kind: fault.kind(), has_followed_up: false })
    }
}

impl Injection for Kill {
    fn units(&self) -> &'static [&'static str] {
        if self.kind == POWER_LOSS { &["nodes with unsynced writes"] } else { &["nodes"] }
    }

    fn traits(&self) -> Traits {
        Traits {
            fixed_target: (self.kind == RESTART_ALL).then_some(All),
            is_short: [RESTART_ALL, POWER_LOSS].contains(&self.kind),
            ends_nodes: self.kind != MEMORY,
            ..Traits::default()
        }
    }

    fn await_moment(&mut self, scene: &mut Scene<'_>) {
        if let Some(timeout_ms) = scene.own.sync_timeout_ms {
            if self.kind == POWER_LOSS {
                stall_syncs(scene, Duration::from_millis(timeout_ms));
            }
            return;
        }
        if self.kind != MEMORY {
            scene.cluster.stop_at_call(&scene.running(), scene.crash_request(self.kind));
        }
    }

    fn start(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        let running = scene.running();
        if self.kind == POWER_LOSS {
            scene.own.affected += scene.cluster.lose_power(&running)? as u64;
            return Ok(());
        }
        for node in running {
            let sent = match self.kind == MEMORY {
                true => scene.cluster.exhaust_memory(node),
                false => scene.cluster.kill(node),
            };
            scene.own.affected += u64::from(reached(sent)?);
        }
        Ok(())
    }

    fn lingers(&mut self, scene: &mut Scene<'_>) -> io::Result<bool> {
        let is_first = !std::mem::replace(&mut self.has_followed_up, true);
        let nodes = scene.running();
        let request = scene.crash_request(self.kind);
        if is_first
            && scene.own.sync_timeout_ms.is_none()
            && self.kind != MEMORY
            && nodes == scene.working()
            && scene.cluster.stop_in_recovery(&nodes, request)?
        {
            self.start(scene)?;
        }
        Ok(false)
    }

    fn hold(&self) -> Option<Hold> {
        Some(if self.kind == MEMORY { Hold::MayEnd } else { Hold::Ended })
    }

    fn heal(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        scene.restart()
    }
}

/// Holds the nodes at their next sync, so that all they have sent before it rests on unsynced data. If all
/// nodes lose power, the first one is spared: as the leader, it must go on to answer its clients.
fn stall_syncs(scene: &Scene<'_>, timeout: Duration) {
    let mut nodes = scene.running();
    if nodes.len() > 1 && scene.own.nodes == scene.own.order {
        nodes.remove(0);
    }
    scene.cluster.stall_syncs(&nodes, timeout, timeout / 12);
}
