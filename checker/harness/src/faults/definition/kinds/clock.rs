//! Faults of clocks. The variant `clock` changes the monotonic clock, and `time` the time of day.

use std::io;

use quorate_client::wire::NodeId;
use serde::{Deserialize, Serialize};

use super::Target::{All, Leader};
use super::{Aims, Bag, Blocks, Clock, Fault, Hold, Injection, Kind, Needs, Options, Row};
use super::{Parameters, Scene, Strength, Supply, Traits, for_all, parse};

/// Clocks run too fast or too slow, or jump.
pub const CLOCK: Kind = Kind(&Row {
    needs: Needs::Clocks,
    limit_without_seccomp: Some("clock faults change the length of timed waits"),
    aims: Aims::revealing(&[Leader, All]),
    variants: &["clock", "time"],
    draw,
    with_strength: Some(with_strength),
    ..Row::with_parameters("clock", |fault, fields| match fault.variant {
        "time" => parse(fields).map(Parameters::TimeOfDay),
        _ => parse(fields).map(Parameters::Rate),
    })
});

const OFFSETS_MS: [i64; 6] = [-3_600_000, -60_000, -500, 500, 60_000, 3_600_000];
/// Rates in percent, with jumps in milliseconds.
const RATES: [(u32, u32); 6] = [(25, 0), (50, 0), (80, 0), (125, 0), (200, 0), (400, 0)];
const JUMPS: [(u32, u32); 3] = [(100, 150), (100, 3_000), (100, 3_600_000)];

const DRAWN_JUMP_MS_MAX: u64 = 3_600_000;
const WRITTEN_JUMP_MS_MAX: u64 = 30 * 24 * 3_600_000;

fn with_strength(
    kind: Kind,
    strength: Option<Strength>,
    clock: Clock,
) -> Result<Fault, &'static str> {
    let is_jump = |ms: i64| (1..=WRITTEN_JUMP_MS_MAX).contains(&ms.unsigned_abs());
    match (clock, strength) {
        (Clock::TimeOfDay, Some(Strength::Offset { ms })) if is_jump(ms) => {
            Ok(time_of_day(kind, ms))
        }
        (Clock::TimeOfDay, _) => {
            Err("a jump of the time of day by up to 30 days, such as +5s or -1h")
        }
        (_, Some(Strength::Offset { ms })) if ms > 0 && is_jump(ms) => {
            Ok(rate(kind, 100, ms as u32))
        }
        (_, Some(Strength::Share { per_mille: share @ 10..=100_000 }))
            if share.is_multiple_of(10) && share != 1_000 =>
        {
            Ok(rate(kind, share as u32 / 10, 0))
        }
        _ => Err(
            "a rate from 1% to 10000%, such as 200%, or a jump ahead by up to 30 days, such as +5s; this system reads a monotonic clock, which never goes back",
        ),
    }
}

fn draw(kind: Kind, options: &Options) -> Supply {
    let (mut targets, clock) = (Bag::of_targets(options), options.clock);
    let settings = [&RATES[..], &JUMPS].concat();
    Box::new(move |random| {
        let fault = if clock == Clock::TimeOfDay {
            time_of_day(kind, OFFSETS_MS[random.usize(0..OFFSETS_MS.len())])
        } else {
            let (percent, jump_ms) = settings[random.usize(0..settings.len())];
            rate(kind, percent, jump_ms)
        };
        fault.at(targets.draw(random))
    })
}

fn rate(kind: Kind, percent: u32, jump_ms: u32) -> Fault {
    Fault::new(kind).with(Parameters::Rate(Rate { percent, jump_ms, unconfirmed: Vec::new() }))
}

fn time_of_day(kind: Kind, offset_ms: i64) -> Fault {
    Fault::new(kind).named("time").with(Parameters::TimeOfDay(TimeOfDay { offset_ms }))
}

/// Monotonic clocks jump forward and run at another rate. They are never set back.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Rate {
    /// 100 is correct.
    percent: u32,
    jump_ms: u32,
    /// Nodes whose clock was set, but whose readings do not show a change yet.
    #[serde(skip)]
    unconfirmed: Vec<NodeId>,
}

impl Injection for Rate {
    fn traits(&self) -> Traits {
        let [(slowest, _), .., (fastest, _)] = RATES;
        let is_severe = !(slowest..=fastest).contains(&self.percent)
            || u64::from(self.jump_ms) > DRAWN_JUMP_MS_MAX;
        Traits {
            blocks: Blocks::Nothing,
            is_severe,
            clock: Some(Clock::Monotonic),
            ..Traits::default()
        }
    }

    fn written_strength(&self) -> Option<Strength> {
        Some(match self.percent {
            100 => Strength::Offset { ms: self.jump_ms.into() },
            percent => Strength::Share { per_mille: 10 * u64::from(percent) },
        })
    }

    fn strength(&self) -> Option<String> {
        Some(match (self.percent, self.jump_ms) {
            (percent, 0) => format!("{percent} %"),
            (100, jump_ms) => format!("{jump_ms} ms ahead"),
            (percent, jump_ms) => format!("{percent} %, {jump_ms} ms ahead"),
        })
    }

    fn check(&self) -> Result<(), String> {
        match self.percent {
            1..=10_000 => Ok(()),
            percent => Err(format!("percent is {percent}; expected a number from 1 to 10000")),
        }
    }

    fn start(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        for &node in &scene.own.nodes {
            scene.cluster.set_clock(node, self.percent, self.jump_ms)?;
            self.unconfirmed.push(node);
        }
        Ok(())
    }

    /// Counts a clock as affected once readings prove that it has changed.
    fn observe(&mut self, scene: &mut Scene<'_>) {
        let replies = |node| scene.others.let_work(node) && !scene.others.keep(node, Hold::Stopped);
        let before = self.unconfirmed.len();
        self.unconfirmed.retain(|node| !(replies(*node) && scene.cluster.clock_is_off(*node)));
        scene.own.affected += (before - self.unconfirmed.len()) as u64;
    }

    fn unconfirmed(&self) -> &[NodeId] {
        &self.unconfirmed
    }

    /// Gives each clock the rate of the latest other fault, or the true one.
    fn heal(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        for_all(scene.own.nodes.clone(), |node| {
            let others = scene.others.of::<Rate>().filter(|(_, nodes)| nodes.contains(&node));
            let percent = others.last().map_or(100, |(other, _)| other.percent);
            scene.cluster.set_clock(node, percent, 0)
        })
    }
}

/// The time of day jumps, and jumps back to heal.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct TimeOfDay {
    offset_ms: i64,
}

impl Injection for TimeOfDay {
    fn units(&self) -> &'static [&'static str] {
        &["processes"]
    }

    fn traits(&self) -> Traits {
        let is_severe = self.offset_ms.unsigned_abs() > DRAWN_JUMP_MS_MAX;
        Traits {
            blocks: Blocks::Nothing,
            is_severe,
            clock: Some(Clock::TimeOfDay),
            ..Traits::default()
        }
    }

    fn written_strength(&self) -> Option<Strength> {
        Some(Strength::Offset { ms: self.offset_ms })
    }

    fn strength(&self) -> Option<String> {
        Some(format!("time of day {:+} s", self.offset_ms as f64 / 1_000.0))
    }

    fn start(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        for node in scene.running() {
            scene.own.affected += scene.cluster.set_time(node, self.offset_ms)?;
        }
        Ok(())
    }

    /// A node that is down has the true time when it is restarted.
    fn heal(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        for_all(scene.running(), |node| scene.cluster.set_time(node, 0).map(drop))
    }
}
