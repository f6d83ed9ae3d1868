//! Faults that end nodes, and restart them to heal.

use std::io;

use super::{
    Blocks, Fault, Hold, Injection, Options, Scene, Supply, Target, few, in_turn, reached, voters,
};

/// Draws kills of a few nodes, and of voters where that is possible.
pub fn draw(options: &Options) -> Supply {
    let kills = few(options.nodes.len()).into_iter().map(Fault::Kill);
    in_turn(kills.chain(voters::possible(options)).collect())
}

/// How the nodes end.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    /// [`Fault::Kill`].
    Signal,
    /// [`Fault::RestartAll`].
    Restart,
    /// [`Fault::PowerLoss`].
    PowerLoss,
    /// [`Fault::Memory`]. A node may end when its largest process is killed.
    Memory,
}

pub struct Kill {
    target: Target,
    cause: Cause,
    affected: u64,
}

impl Kill {
    pub fn new(target: Target, cause: Cause) -> Kill {
        Kill { target, cause, affected: 0 }
    }
}

impl Injection for Kill {
    fn target(&self) -> Target {
        self.target
    }

    fn blocks(&self) -> Blocks {
        Blocks::NodesAndLinks
    }

    fn is_short(&self) -> bool {
        matches!(self.cause, Cause::Restart | Cause::PowerLoss)
    }

    fn ends_nodes(&self) -> bool {
        self.cause != Cause::Memory
    }

    fn await_moment(&mut self, scene: &mut Scene<'_>) {
        if self.cause == Cause::PowerLoss {
            let running = scene.running();
            scene.cluster.arm_power_loss(&running);
        }
    }

    fn start(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        let running = scene.running();
        if self.cause == Cause::PowerLoss {
            self.affected = scene.cluster.lose_power(&running)? as u64;
            return Ok(());
        }
        for node in running {
            let sent = match self.cause {
                Cause::Memory => scene.cluster.exhaust_memory(node),
                _ => scene.cluster.kill(node),
            };
            self.affected += u64::from(reached(sent)?);
        }
        Ok(())
    }

    fn hold(&self) -> Option<Hold> {
        Some(Hold::Down)
    }

    fn affected(&mut self, _: &mut Scene<'_>) -> u64 {
        self.affected
    }

    fn heal(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        scene.restart()
    }
}
