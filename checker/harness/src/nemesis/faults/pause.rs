//! Faults that stop nodes, and resume them to heal: [`Fault::Pause`] and [`Fault::Suspend`].

use std::{io, iter};

use super::{Blocks, Fault, Hold, Injection, Links, Options, Scene, Supply, Target};
use super::{cut_off, few, in_turn, reached};

/// How long a suspended node stays cut off after it resumes: long enough to serve some reads, and
/// then to detect by timeout that it no longer leads.
const CUT_AFTER_RESUME_MS: u64 = 300;

/// Draws pauses. A suspended leader occurs twice, because only this fault finds a leader that answers
/// reads without confirming its leadership.
pub fn draw(options: &Options) -> Supply {
    let nodes = options.nodes.len();
    let suspended = if nodes > 1 { 2 } else { 0 };
    let pauses = few(nodes).into_iter().chain([Target::All]).map(Fault::Pause);
    in_turn(pauses.chain(iter::repeat_n(Fault::Suspend(Target::Leader), suspended)).collect())
}

pub struct Pause {
    target: Target,
    /// Whether the nodes are also cut off.
    suspends: bool,
    /// Time at which suspended nodes are resumed; `None` if the fault keeps none suspended.
    resume_ms: Option<u64>,
    affected: u64,
}

impl Pause {
    pub fn new(target: Target) -> Pause {
        Pause { target, suspends: false, resume_ms: None, affected: 0 }
    }

    pub fn suspending(target: Target) -> Pause {
        Pause { suspends: true, ..Pause::new(target) }
    }
}

impl Injection for Pause {
    fn target(&self) -> Target {
        self.target
    }

    fn blocks(&self) -> Blocks {
        Blocks::NodesAndLinks
    }

    fn aim(&mut self, scene: &Scene<'_>) -> Links {
        if !self.suspends {
            return Links::new();
        }
        self.resume_ms = Some(scene.own.heal_ms - CUT_AFTER_RESUME_MS.min(scene.left_ms() / 2));
        cut_off(&scene.own.nodes, &scene.own.order)
    }

    fn start(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        for node in scene.working() {
            self.affected += u64::from(reached(scene.cluster.pause(node))?);
        }
        Ok(())
    }

    fn hold(&self) -> Option<Hold> {
        (!self.suspends || self.resume_ms.is_some()).then_some(Hold::Paused)
    }

    fn due_ms(&self, _: u64) -> Option<u64> {
        self.resume_ms
    }

    /// Resumes suspended nodes whose time is over. Their links stay cut.
    fn tick(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        match self.resume_ms.take_if(|resume_ms| *resume_ms <= scene.now_ms) {
            Some(_) => scene.resume(),
            None => Ok(()),
        }
    }

    fn affected(&mut self, _: &mut Scene<'_>) -> u64 {
        self.affected
    }

    fn heal(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        scene.resume()
    }
}
