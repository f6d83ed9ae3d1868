//! Draws a relay: a storm in which each leader is deposed just after its first writes, at the moment at which
//! its predecessor returns. So the logs of all nodes differ at each election, and little time passes between two.
//!
//! ```text
//!   n1  leads ═╪═══ cut off ═══╪═ returns
//!   n2         │  elected, writes ╪═══ cut off ═══╪═ returns
//!   n3                            │  elected, writes ╪═══ cut off
//! ```

use fastrand::Rng;

use super::storm::{GAP_MS_MIN, OVERLAP_MS, Pace, Storm};
use crate::faults::definition::{Fault, Shape, Target, draw_weighted};
use crate::faults::kinds::kill::{KILL, POWER_LOSS, RESTART_ALL};
use crate::faults::kinds::partition::PARTITION;
use crate::faults::kinds::pause::{self, PAUSE};
use crate::faults::kinds::voters;
use crate::faults::schedule::{Cause, Step};

/// A way to depose a leader.
#[derive(Clone, Copy, PartialEq)]
enum Round {
    /// The leader is cut off until the next round.
    Cut,
    /// The leader sleeps, and wakes after its successor has written.
    Suspend,
    /// The leader is down until the next round.
    Kill,
    /// The voters of its successor are restarted.
    KillVoters,
    /// All nodes lose power.
    PowerLoss,
    /// All nodes restart while the leader is cut off. It returns after the others have gone on without it.
    RestartDuringCut,
}

pub(super) fn is_possible(storm: &Storm<'_>) -> bool {
    storm.has_failover && storm.options.nodes.len() > 2 && !rounds(storm).is_empty()
}

pub(super) fn draw(storm: &Storm<'_>, random: &mut Rng) -> Vec<Step> {
    let weights = rounds(storm);
    let count = if storm.has_few_kinds { random.usize(1..=2) } else { 100 };
    let mut chosen = Vec::from_iter((0..count).map(|_| draw_weighted(random, &weights)));
    if storm.pace == Pace::RestartRelay && storm.options.kinds.contains(&PARTITION) {
        // Only a later election shows what a restart has lost.
        chosen.push(Round::Cut);
    }

    let mut relay = Relay { storm, random, steps: Vec::new(), at_ms: GAP_MS_MIN };
    for _ in 0..(storm.options.time_limit_ms / storm.options.interval_ms).max(1) {
        let round = chosen[relay.random.usize(..chosen.len())];
        relay.add(round);
    }
    relay.steps
}

/// The possible rounds, with their weights.
fn rounds(storm: &Storm<'_>) -> Vec<(Round, f64)> {
    let has = |kind| storm.options.kinds.contains(&kind);
    let all = if storm.pace == Pace::Relay {
        vec![(Round::Cut, 5.0, has(PARTITION)), (Round::Suspend, 1.0, has(PAUSE))]
    } else {
        let sees_voters = has(KILL) && voters::possible(KILL, storm.options).is_some();
        vec![
            (Round::Kill, 1.0, has(KILL)),
            (Round::KillVoters, 3.0, sees_voters),
            (Round::PowerLoss, 1.0, has(POWER_LOSS)),
            (Round::RestartDuringCut, 2.0, has(RESTART_ALL) && has(PARTITION)),
        ]
    };
    let possible = all.into_iter().filter(|(_, _, is_possible)| *is_possible);
    possible.map(|(round, weight, _)| (round, weight)).collect()
}

struct Relay<'a> {
    storm: &'a Storm<'a>,
    random: &'a mut Rng,
    steps: Vec<Step>,
    /// The time from which the next round waits for its writes.
    at_ms: u64,
}

impl Relay<'_> {
    fn add(&mut self, round: Round) {
        let options = self.storm.options;
        let failover_ms = options.interval_ms;
        // Replies that are still on their way must not count as writes of the next leader.
        let gap_ms = GAP_MS_MIN.max(failover_ms / 6);
        let leader = self.storm.leader();
        let shape = if options.sees_votes && options.nodes.len() < 5 {
            Shape::Leader
        } else {
            Shape::Minority
        };
        let cut = Fault::new(PARTITION).at(shape);

        let writes = self.draw_writes();
        match round {
            Round::Cut => self.push(cut, writes, gap_ms + OVERLAP_MS, gap_ms),
            Round::Kill => {
                self.push(Fault::new(KILL).at(leader), writes, gap_ms + OVERLAP_MS, gap_ms);
            }
            Round::Suspend => {
                let fault = Fault::new(PAUSE).named(pause::SUSPEND).at(leader);
                let step = self.storm.suspension(self.at_ms, fault, writes, self.random);
                self.at_ms = step.heal_ms + GAP_MS_MIN;
                self.steps.push(step);
            }
            Round::KillVoters => {
                let fault = Fault::new(KILL).named(voters::VARIANT);
                self.push(fault, writes, 3 * failover_ms, 3 * failover_ms + gap_ms);
            }
            Round::PowerLoss => {
                let fault = Fault::new(POWER_LOSS).at(Target::All);
                self.push(fault, writes, OVERLAP_MS, 2 * GAP_MS_MIN);
            }
            Round::RestartDuringCut => {
                self.push(cut, writes, 2 * gap_ms + OVERLAP_MS, gap_ms);
                let after = if self.random.bool() { self.draw_writes() } else { Cause::Time };
                self.push(Fault::new(RESTART_ALL), after, OVERLAP_MS, gap_ms);
            }
        }
    }

    fn draw_writes(&mut self) -> Cause {
        Cause::Writes(draw_weighted(self.random, &[(1, 3.0), (2, 1.0), (3, 1.0)]))
    }

    /// `next_ms`: the time from this step to the next.
    fn push(&mut self, fault: Fault, after: Cause, lasts_ms: u64, next_ms: u64) {
        let time_ms = self.at_ms..=self.at_ms + lasts_ms;
        self.steps.push(self.storm.step(time_ms, fault, after, self.random));
        self.at_ms += next_ms;
    }
}
