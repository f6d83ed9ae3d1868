//! The fault that gives nodes little processor time, like a container at its limit.

use std::io;

use serde::{Deserialize, Serialize};

use super::{
    Fault, FaultyState, Hold, Injection, Kind, Parameters, Row, Scene, Strength, Traits, parse,
};

/// Nodes are stopped for a part of each 100 ms.
pub const CPU: Kind = Kind(&Row {
    needs_only_signals: true,
    with_strength: Some(|kind, strength, _| match strength {
        Some(Strength::Share { per_mille: share @ 10..=990 }) if share.is_multiple_of(10) => {
            let cpu = Cpu { percent: Some(share / 10), ..Cpu::default() };
            Ok(Fault::new(kind).with(Parameters::Cpu(cpu)))
        }
        _ => Err("the share of the time that a node runs, from 1% to 99%, such as 25%"),
    }),
    read: |_, fields| match parse(fields)? {
        Cpu { percent: None, .. } => Ok(Parameters::None),
        cpu => Ok(Parameters::Cpu(cpu)),
    },
    ..Row::new("cpu", |_| Box::new(Cpu::default()))
});

const PERIOD_MS: u64 = 100;
const DRAWN_PERCENT: u64 = 10;

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Cpu {
    /// The share of the time that the nodes run, if a user has stated it.
    percent: Option<u64>,
    /// The time at which the nodes stop or resume next.
    #[serde(skip)]
    turn_ms: u64,
    #[serde(skip)]
    is_stopped: bool,
}

impl Injection for Cpu {
    fn units(&self) -> &'static [&'static str] {
        &["short pauses"]
    }

    fn traits(&self) -> Traits {
        Traits {
            is_severe: self.percent.is_some_and(|percent| percent < DRAWN_PERCENT),
            ..Traits::default()
        }
    }

    fn strength(&self) -> Option<String> {
        self.percent.map(|percent| format!("{percent} %"))
    }

    fn written_strength(&self) -> Option<Strength> {
        self.percent.map(|percent| Strength::Share { per_mille: 10 * percent })
    }

    fn check(&self) -> Result<(), String> {
        match self.percent {
            None | Some(1..=99) => Ok(()),
            Some(percent) => Err(format!("percent is {percent}; expected a number from 1 to 99")),
        }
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
        let runs_ms = PERIOD_MS * self.percent.unwrap_or(DRAWN_PERCENT) / 100;
        self.turn_ms = scene.now_ms + if self.is_stopped { PERIOD_MS - runs_ms } else { runs_ms };
        Ok(())
    }

    fn heal(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        scene.resume()
    }
}
