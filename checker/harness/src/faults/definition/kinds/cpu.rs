//! The fault that gives nodes a tenth of the processor time, like a container at its limit.

use std::io;

use super::{FaultyState, Hold, Injection, Kind, Row, Scene};

/// Nodes are stopped for 90 of 100 ms.
pub const CPU: Kind =
    Kind(&Row { needs_only_signals: true, ..Row::new("cpu", |_| Ok(Box::new(Cpu::default()))) });

/// How long a node with little processor time runs, and how long it is stopped.
const RUNS_MS: u64 = 10;
const STOPS_MS: u64 = 90;

#[derive(Default)]
struct Cpu {
    /// The time at which the nodes stop or resume next.
    turn_ms: u64,
    is_stopped: bool,
}

impl Injection for Cpu {
    fn units(&self) -> &'static [&'static str] {
        &["short pauses"]
    }

    fn hold(&self) -> Option<Hold> {
        self.is_stopped.then_some(Hold::Stopped)
    }

    fn state(&self) -> Option<FaultyState> {
        Some(FaultyState::Slowed)
    }

    fn due_ms(&self, now_ms: u64) -> Option<u64> {
        Some(self.turn_ms.max(now_ms))
    }

    fn tick(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        if scene.now_ms < self.turn_ms {
            return Ok(());
        }
        if self.is_stopped {
            scene.resume()?;
        } else {
            scene.pause()?;
        }
        self.is_stopped = !self.is_stopped;
        self.turn_ms = scene.now_ms + if self.is_stopped { STOPS_MS } else { RUNS_MS };
        Ok(())
    }

    fn heal(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        scene.resume()
    }
}
