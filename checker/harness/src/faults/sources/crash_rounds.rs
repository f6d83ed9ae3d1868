//! Draws faults that hit crash points, in a cluster also those of a node that catches up.

use fastrand::Rng;

use super::draw::aim;
use crate::faults::definition::{Fault, FaultRequest, Kind, Options, Shape, Target};
use crate::faults::kinds::kill::{KILL, POWER_LOSS};
use crate::faults::kinds::partition::PARTITION;
use crate::faults::schedule::{Schedule, Step};

/// Constraints of the rounds.
pub struct CrashRounds<'a> {
    /// The kinds that the run may have, and the nodes. The interval is the failover time.
    pub options: &'a Options,
    /// The kinds that strike, one in each round.
    pub strikes: &'a [Kind],
    /// The aims of the faults.
    pub requests: &'a [FaultRequest],
}

impl CrashRounds<'_> {
    /// Draws the schedule of each round. In half of them, the node has first missed some writes, and so
    /// makes the rare calls that replace its log or install a snapshot.
    pub fn draw(&self, random: &mut Rng) -> Vec<Schedule> {
        let is_cluster = self.options.nodes.len() > 1;
        let mut rounds = Vec::new();
        for (number, kind) in self.strikes.iter().enumerate() {
            let mut order = self.options.nodes.clone();
            random.shuffle(&mut order);
            let mut round = Schedule::default();
            let mut push = |fault, lasts_ms| {
                let at_ms = round.end_ms() + 1;
                let order = order.clone();
                let heal_ms = at_ms + lasts_ms;
                round.steps.push(Step::new(at_ms, heal_ms, fault, order));
            };

            let failover_ms = self.options.interval_ms;
            let outage = if number % 2 == 1 && is_cluster { self.outage() } else { None };
            let hits_all = outage.is_none() && is_cluster && *kind == POWER_LOSS && random.bool();
            if let Some(outage) = outage {
                push(outage, random.u64(2 * failover_ms..=4 * failover_ms));
            }

            let fault = (kind.draw)(*kind, self.options)(random);
            let target = if hits_all { Target::All } else { Target::One };
            let is_moment = fault.traits().ends_nodes;
            let lasts_ms = if is_moment { 1 + failover_ms / 20 } else { 2 * failover_ms };
            if fault.aim().is_some() || *kind == KILL {
                push(fault.aimed(target.into()), lasts_ms);
            } else {
                push(fault, lasts_ms);
            }
            aim(&mut round, self.requests);
            rounds.push(round);
        }
        rounds
    }

    /// The fault during which a node misses writes.
    fn outage(&self) -> Option<Fault> {
        let faults = [Fault::new(PARTITION).at(Shape::One), Fault::new(KILL).at(Target::One)];
        faults.into_iter().find(|fault| self.options.kinds.contains(&fault.kind()))
    }
}
