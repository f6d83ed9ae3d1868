//! The fault that gives nodes a tenth of the processor time: [`Fault::Cpu`].

use std::io;

use super::{Blocks, Fault, Hold, Injection, Options, Scene, Supply, Target, aimed, reached};

/// How long a node with little processor time runs, and how long it is stopped.
const RUNS_MS: u64 = 10;
const STOPS_MS: u64 = 90;

pub fn draw(options: &Options) -> Supply {
    aimed(options, Fault::Cpu)
}

pub struct Cpu {
    target: Target,
    /// The time at which the nodes stop or resume next.
    turn_ms: u64,
    is_stopped: bool,
    affected: u64,
}

impl Cpu {
    pub fn new(target: Target) -> Cpu {
        Cpu { target, turn_ms: 0, is_stopped: false, affected: 0 }
    }
}

impl Injection for Cpu {
    fn target(&self) -> Target {
        self.target
    }

    fn blocks(&self) -> Blocks {
        Blocks::NodesAndLinks
    }

    fn hold(&self) -> Option<Hold> {
        self.is_stopped.then_some(Hold::Stopped)
    }

    fn due_ms(&self, now_ms: u64) -> Option<u64> {
        Some(self.turn_ms.max(now_ms))
    }

    fn tick(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        if scene.now_ms < self.turn_ms {
            return Ok(());
        }
        for node in scene.working() {
            if self.is_stopped {
                reached(scene.cluster.resume(node))?;
            } else {
                self.affected += u64::from(reached(scene.cluster.pause(node))?);
            }
        }
        self.is_stopped = !self.is_stopped;
        self.turn_ms = scene.now_ms + if self.is_stopped { STOPS_MS } else { RUNS_MS };
        Ok(())
    }

    fn affected(&mut self, _: &mut Scene<'_>) -> u64 {
        self.affected
    }

    fn heal(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        scene.resume()
    }
}
