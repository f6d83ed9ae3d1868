//! The fault that stops nodes in order, and restarts them to heal.

use std::io;

use quorate_client::wire::NodeId;

use super::kill::RESTART_ALL;
use super::{Fault, FaultyState, Hold, Injection, Kind, Row, Scene, Target, Traits, few, in_turn};
use crate::faults::definition::Restart;

/// Nodes get SIGTERM, and SIGKILL if they still run after a grace period.
pub const TERMINATE: Kind = Kind(&Row {
    needs_only_signals: true,
    restart: Some(Restart::InOrder),
    spaced_weight: Some(2.0),
    draw: |kind, options| {
        let mut targets = few(options.nodes.len());
        if options.kinds.contains(&RESTART_ALL) {
            targets.push(Target::All);
        }
        in_turn(targets.into_iter().map(|target| Fault::new(kind).at(target)).collect())
    },
    ..Row::new("terminate", |_| Box::new(Terminate::default()))
});

const POLL_INTERVAL_MS: u64 = 100;

impl Kind {
    /// Whether it is [`TERMINATE`], and no fault of a description with that name.
    pub fn is_orderly_stop(self) -> bool {
        self.restart == Some(Restart::InOrder)
    }
}

/// The orderly stop of the nodes that a fault would kill.
pub fn in_place_of(fault: &Fault) -> Fault {
    Fault::new(TERMINATE).at(fault.aim.unwrap_or(fault.target().into()))
}

#[derive(Default)]
struct Terminate {
    /// The nodes that may still run.
    stopping: Vec<NodeId>,
    have_ended: bool,
}

impl Injection for Terminate {
    /// It is short, because no failover is due while the old leader may still run.
    fn traits(&self) -> Traits {
        Traits { is_short: true, ends_nodes: true, ..Traits::default() }
    }

    fn start(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        self.stopping = scene.running();
        self.stopping.retain(|node| scene.cluster.terminate(*node));
        scene.own.affected += self.stopping.len() as u64;
        Ok(())
    }

    fn hold(&self) -> Option<Hold> {
        Some(Hold::Ended)
    }

    fn state(&self) -> Option<FaultyState> {
        Some(if self.have_ended { FaultyState::Down } else { FaultyState::Stopping })
    }

    fn due_ms(&self, now_ms: u64) -> Option<u64> {
        (!self.stopping.is_empty()).then_some(now_ms + POLL_INTERVAL_MS)
    }

    fn tick(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        if scene.cluster.have_terminated(&self.stopping) {
            self.stopping.clear();
            self.have_ended = true;
        }
        Ok(())
    }

    fn effect_timeout_ms(&self) -> Option<u64> {
        // The grace period ends the wait.
        (!self.stopping.is_empty()).then_some(u64::MAX)
    }

    fn lingers(&mut self, _scene: &mut Scene<'_>) -> io::Result<bool> {
        Ok(!self.stopping.is_empty())
    }

    fn free(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        let freed =
            Vec::from_iter(self.stopping.extract_if(.., |node| scene.own.nodes.contains(node)));
        scene.cluster.await_termination(&freed);
        scene.restart()
    }

    fn heal(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        scene.cluster.await_termination(&self.stopping);
        scene.restart()
    }
}
