//! Draws sequences of faults that independent draws would almost never produce.

use fastrand::Rng;
use quorate_lab::proxy::{Late, Lateness};

use super::storm::{GAP_MS_MIN, OVERLAP_MS, Storm};
use crate::faults::definition::{Fault, Shape, Target, draw_weighted};
use crate::faults::kinds::disk::{ERROR, SLOW, stalling};
use crate::faults::kinds::kill::KILL;
use crate::faults::kinds::late;
use crate::faults::kinds::links::fixed_delay;
use crate::faults::kinds::partition::{HOLD, PARTITION};
use crate::faults::kinds::pause::PAUSE;
use crate::faults::schedule::{Cause, Schedule, Step, Trigger};

/// The number of writes that a node misses before it catches up.
const MISSED_WRITES: u16 = 120;

/// The number of times that a storm slows its busiest node down.
const SLOWDOWNS: usize = 9;

/// The longest sync around a failed call. The failure waits only briefly for the next call.
const SYNC_MS_MAX: u64 = 150;

impl Storm<'_> {
    /// A node is cut off for many writes. The others restart meanwhile, and so forget the entries that they had kept
    /// in memory beside their snapshots. Needs partitions.
    pub fn draw_catch_up(&self, random: &mut Rng) -> Schedule {
        let cut = Fault::new(PARTITION).at(Shape::One);
        let mut absence = self.step(1..=1, cut, Cause::Writes(1), random);
        let trigger = trigger_of(&mut absence);
        trigger.prefers_busiest = false;
        let at_once = Trigger { after: Cause::Time, ..*trigger };
        trigger.until_writes = Some(MISSED_WRITES);
        trigger.timeout_ms *= 3;

        let mut steps = Vec::new();
        let mut at_ms = GAP_MS_MIN;
        if self.options.kinds.contains(&KILL) {
            for position in 1..absence.order.len() {
                let mut order = absence.order.clone();
                order.rotate_left(position);
                let fault = Fault::new(KILL).at(Target::One);
                steps.push(Step {
                    trigger: Some(at_once),
                    ..Step::new(at_ms, at_ms + OVERLAP_MS, fault, order)
                });
                at_ms += GAP_MS_MIN;
            }
        }
        absence.heal_ms = at_ms + self.failovers(random, 0.5..=1.5);
        steps.insert(0, absence);
        Schedule { steps }
    }

    /// The busiest node is deposed while it still gets old messages, in their order. Each time, its links may first be
    /// cut in one direction; then they get a latency of more than a failover, and it may be paused. Needs delays.
    pub fn draw_slowdowns(&self, random: &mut Rng) -> Schedule {
        let mut schedule = Schedule::default();
        for number in 0..SLOWDOWNS {
            let pause_ms = if number == 0 { GAP_MS_MIN } else { self.failovers(random, 2.0..=3.0) };
            schedule.append(self.draw_slowdown(random), schedule.end_ms() + pause_ms);
        }

        // With a latency on all links, some messages are always in flight.
        let latency_ms = self.failovers(random, 0.05..=0.2) as u32;
        let lateness = Lateness { latency_ms, ordinary: 0, notable: 0, delay_ms: 1, release_ms: 1 };
        let latency = self.step(
            0..=schedule.end_ms(),
            late::fault(Late::Original, lateness),
            Cause::Time,
            random,
        );
        schedule.steps.insert(0, latency);
        schedule
    }

    /// A write or sync of the leader fails. All syncs are slow meanwhile, so that the followers have several entries
    /// that are not yet committed.
    pub fn draw_failed_call(&self, random: &mut Rng) -> Schedule {
        let heal_ms = GAP_MS_MIN + self.failovers(random, 0.2..=0.5);
        let mut steps = Vec::new();
        if self.options.kinds.contains(&SLOW) {
            let sync_ms = self.failovers(random, 0.01..=0.08).min(SYNC_MS_MAX);
            let slow = stalling(Fault::new(SLOW).at(Target::All), sync_ms as u16);
            steps.push(self.step(1..=heal_ms, slow, Cause::Writes(1), random));
        }

        let writes = Cause::Writes(random.u16(1..=3));
        let error = Fault::new(ERROR).at(self.leader());
        let mut failure = self.step(GAP_MS_MIN..=heal_ms, error, writes, random);
        trigger_of(&mut failure).prefers_busiest = true;
        steps.push(failure);
        Schedule { steps }
    }

    fn draw_slowdown(&self, random: &mut Rng) -> Schedule {
        let mut faults = Vec::new();
        let mut at_ms = 0;
        let shapes = [(Some(Shape::OneWayIn), 4.0), (Some(Shape::OneWayOut), 1.0), (None, 1.0)];
        if let Some(shape) = draw_weighted(random, &shapes)
            && self.options.kinds.contains(&PARTITION)
        {
            at_ms = self.failovers(random, 0.25..=0.7);
            faults.push((0..=at_ms + OVERLAP_MS, Fault::new(PARTITION).named(HOLD).at(shape)));
        }

        let heal_ms = at_ms + self.failovers(random, 1.5..=2.7);
        let delay_ms = heal_ms - at_ms + self.failovers(random, 0.05..=0.4);
        faults.push((at_ms..=heal_ms, fixed_delay(delay_ms).at(Target::One)));
        if random.u8(..4) > 0 && self.options.kinds.contains(&PAUSE) {
            faults.push((at_ms + 1..=heal_ms, Fault::new(PAUSE).at(Target::One)));
        }

        let mut steps = Vec::new();
        for (time_ms, fault) in faults {
            let stays = !steps.is_empty();
            let mut step = self.step(
                time_ms,
                fault,
                if stays { Cause::Time } else { Cause::Writes(2) },
                random,
            );
            let trigger = trigger_of(&mut step);
            trigger.prefers_busiest = true;
            trigger.stays = stays;
            steps.push(step);
        }
        Schedule { steps }
    }
}

fn trigger_of(step: &mut Step) -> &mut Trigger {
    step.trigger.as_mut().expect("each step of a storm has one")
}
