//! Faults that end nodes, and restart them to heal.

use std::io;

use super::Target::{All, Leader};
use super::voters::{self, KillVoters};
use super::{Aims, Fault, Hold, Idle, Injection, Kind, Needs, Row, Scene, Traits};
use super::{few, in_turn, reached};

/// A few nodes get SIGKILL; or voters do, where that is possible.
pub const KILL: Kind = Kind(&Row {
    variants: &["kill", voters::VARIANT],
    draw: |kind, options| {
        let kills = few(options.nodes.len()).into_iter().map(|it| Fault::new(kind).at(it));
        in_turn(kills.chain(voters::possible(kind, options)).collect())
    },
    ..Row::new("kill", |fault| match fault.variant {
        voters::VARIANT => Ok(Box::new(KillVoters::default())),
        _ => Ok(Box::new(Kill::Signal)),
    })
});

/// All nodes are killed at once.
pub const RESTART_ALL: Kind = Kind(&Row {
    aims: Aims::Nothing,
    draw: |kind, _| Box::new(move |_| Fault::new(kind)),
    ..Row::new("restart-all", |_| Ok(Box::new(Kill::Restart)))
});

/// Nodes are killed at once, and their writes that were not synced are undone.
pub const POWER_LOSS: Kind = Kind(&Row {
    needs: Needs::Disks,
    // A node may have no unsynced writes when its power fails.
    idle: Idle::Lossless,
    limit_without_seccomp: Some("power losses undo writes that only sync or syncfs made durable"),
    aims: Aims::revealing(&[All, Leader, All]),
    // The other replicas still have the writes that one node loses.
    required_target: Some(All),
    ..Row::new("power-loss", |_| Ok(Box::new(Kill::PowerLoss)))
});

/// The largest process of each node is killed, as if memory had run out. The node may then end.
pub const MEMORY: Kind =
    Kind(&Row { needs: Needs::Processes, ..Row::new("memory", |_| Ok(Box::new(Kill::Memory))) });

#[derive(PartialEq)]
enum Kill {
    Signal,
    Restart,
    PowerLoss,
    Memory,
}

impl Injection for Kill {
    fn traits(&self) -> Traits {
        Traits {
            fixed_target: (*self == Kill::Restart).then_some(All),
            is_short: matches!(self, Kill::Restart | Kill::PowerLoss),
            ends_nodes: *self != Kill::Memory,
            ..Traits::default()
        }
    }

    fn await_moment(&mut self, scene: &mut Scene<'_>) {
        if *self == Kill::PowerLoss {
            let running = scene.running();
            scene.cluster.arm_power_loss(&running);
        }
    }

    fn start(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        let running = scene.running();
        if *self == Kill::PowerLoss {
            scene.own.affected = scene.cluster.lose_power(&running)? as u64;
            return Ok(());
        }
        for node in running {
            let sent = match self {
                Kill::Memory => scene.cluster.exhaust_memory(node),
                _ => scene.cluster.kill(node),
            };
            scene.own.affected += u64::from(reached(sent)?);
        }
        Ok(())
    }

    fn hold(&self) -> Option<Hold> {
        Some(Hold::Down)
    }

    fn heal(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        scene.restart()
    }
}
