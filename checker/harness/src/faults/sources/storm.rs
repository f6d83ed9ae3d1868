//! Draws a storm: many short faults, each of which meets a cluster that has not recovered from the last one.
//! Bugs of consensus need such sequences.
//!
//! Each storm has its own few kinds of faults, events and rates, because a bug that needs the same fault three
//! times in a row hides in an even mix (Groce et al., Swarm Testing, ISSTA 2012). All times are multiples of the
//! system's failover time. `scripts/bench-search.py` measures the effect of a change.

use std::ops::RangeInclusive;

use fastrand::Rng;
use quorate_lab::proxy::{Late, Lateness, MessageEvent};

use super::draw::aim;
use super::relay;
use crate::faults::definition::{
    Fault, FaultRequest, Kind, Needs, Options, Shape, Target, draw_logarithmic, draw_weighted,
};
use crate::faults::kinds::kill::{KILL, POWER_LOSS, RESTART_ALL};
use crate::faults::kinds::late;
use crate::faults::kinds::links::{DELAY, DUPLICATE};
use crate::faults::kinds::partition::{self, PARTITION};
use crate::faults::kinds::pause::{self, PAUSE};
use crate::faults::schedule::{Cause, Schedule, Step, Trigger};

/// The kinds that change who leads, with their weights.
const MAIN_KINDS: [(Kind, f64); 5] =
    [(PARTITION, 9.0), (KILL, 1.7), (POWER_LOSS, 1.4), (PAUSE, 0.5), (RESTART_ALL, 0.3)];

/// The number of the other kinds that a storm gets, if it follows the clock. One that follows events gets one.
const OTHER_KINDS: usize = 2;

/// The shapes of partitions with their weights. Two nodes have only the first three.
const SHAPES: [(Shape, f64); 8] = [
    (Shape::One, 2.0),
    (Shape::OneWayIn, 1.0),
    (Shape::OneWayOut, 1.0),
    (Shape::Minority, 10.0),
    (Shape::QuorumLoss, 0.6),
    (Shape::Bridge, 0.3),
    (Shape::Chained, 0.3),
    (Shape::MajoritiesRing, 0.3),
];

/// A fault that lasts until a later one is healed this long after that has started. Starts are further apart.
pub(super) const OVERLAP_MS: u64 = 3;
pub(super) const GAP_MS_MIN: u64 = 5;

/// The timeouts of triggers, in failover times. A message of an election comes within about one. A write needs
/// the end of the election, too, which may take several rounds.
const MESSAGE_TIMEOUT: u64 = 2;
const WRITES_TIMEOUT: u64 = 5;

/// What starts the faults of a storm.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Pace {
    /// Most faults wait for a write or a message, and last until a later one starts.
    Events,
    /// The faults follow the clock, in bursts.
    Clock,
    /// Each fault deposes the leader after its first writes.
    Relay,
    /// The same, with restarts of nodes.
    RestartRelay,
}

impl Pace {
    fn is_relay(self) -> bool {
        matches!(self, Pace::Relay | Pace::RestartRelay)
    }
}

/// Constraints of a storm.
pub struct Storm<'a> {
    /// The kinds to choose from, the nodes, and the approximate duration. The interval is the failover time.
    pub options: &'a Options,
    /// The faults that it must have, with their aims.
    pub requests: &'a [FaultRequest],
    /// What starts its faults.
    pub pace: Pace,
    /// The events in its messages that the system shows when it replaces a leader.
    pub events: &'a [MessageEvent],
    /// Whether writes succeed again while a node is out.
    pub has_failover: bool,
    /// Whether messages may be late or held.
    pub has_late_messages: bool,
    /// Whether it chooses a few of the kinds. Otherwise each fault is drawn from all.
    pub has_few_kinds: bool,
}

impl Storm<'_> {
    /// Whether a storm can have faults of this kind. The others need a cluster that has recovered.
    pub fn allows(kind: Kind) -> bool {
        let needs_no_recovery =
            matches!(kind.needs, Needs::Nothing | Needs::Clocks | Needs::Tcp | Needs::Checksums);
        (needs_no_recovery && !kind.limits_rate) || kind.is_quick
    }

    /// Whether the kinds and the nodes allow a storm of this pace.
    pub fn is_possible(&self) -> bool {
        match self.pace {
            Pace::Events | Pace::Clock => self.options.kinds.iter().copied().any(Storm::allows),
            Pace::Relay | Pace::RestartRelay => relay::is_possible(self),
        }
    }

    /// Draws the schedule, which depends only on `random` and these constraints. It must be possible.
    pub fn draw(&self, random: &mut Rng) -> Schedule {
        let steps = match self.pace {
            Pace::Events => self.steps_after_events(&self.draw_kinds(random), random),
            Pace::Clock => self.steps_by_clock(&self.draw_kinds(random), random),
            Pace::Relay | Pace::RestartRelay => relay::draw(self, random),
        };
        let mut schedule = Schedule { steps };
        aim(&mut schedule, self.requests);

        if self.has_late_messages {
            let heal_ms = schedule.end_ms();
            let faults = self.draw_late_messages(&schedule.kinds(), random);
            let steps =
                faults.into_iter().map(|fault| self.step(0..=heal_ms, fault, Cause::Time, random));
            schedule.steps.splice(..0, steps);
        }
        schedule
    }

    /// Draws a short schedule with one fault of each kind.
    pub fn draw_each(&self, random: &mut Rng) -> Schedule {
        let mut schedule = Schedule::default();
        for kind in &self.options.kinds {
            let fault = self.draw_fault(*kind, random);
            let at_ms = schedule.end_ms() + self.failovers(random, 0.3..=1.0);
            let long_ms = self.failovers(random, 0.7..=2.0);
            let lasts_ms = self.draw_moment(&fault, random).unwrap_or(long_ms);
            schedule.steps.push(self.step(at_ms..=at_ms + lasts_ms, fault, Cause::Time, random));
        }
        aim(&mut schedule, self.requests);
        schedule
    }

    /// Returns the faults that measure the failover time. Each takes a node out until a write has succeeded
    /// without it, or else for `timeout_ms`. The busiest node need not lead, so up to three nodes take turns.
    pub fn survey(&self, timeout_ms: u64, random: &mut Rng) -> Schedule {
        const FAULTS: usize = 3;
        // Enough for a returning node to connect again.
        const PAUSE_MS: u64 = 700;

        let mut faults =
            vec![Fault::new(PARTITION).at(Shape::One), Fault::new(PAUSE).at(Target::One)];
        faults.retain(|fault| self.options.kinds.contains(&fault.kind()));
        // A restart may take more processor time than all the rest.
        if faults.is_empty() && self.options.kinds.contains(&KILL) {
            faults.push(Fault::new(KILL).at(Target::One));
        }

        let trigger = Trigger {
            after: Cause::Writes(3),
            timeout_ms,
            prefers_busiest: self.options.nodes.len() > FAULTS,
            until_writes: Some(1),
            only_waits: false,
            stays: false,
        };
        let mut schedule = Schedule::default();
        for (turn, fault) in faults.iter().cycle().take(FAULTS).enumerate() {
            let at_ms = schedule.end_ms() + PAUSE_MS;
            let step = self.step(at_ms..=at_ms + GAP_MS_MIN, fault.clone(), Cause::Time, random);
            let mut order = self.options.nodes.clone();
            order.rotate_left(turn % self.options.nodes.len());
            schedule.steps.push(Step { order, trigger: Some(trigger), ..step });
        }
        schedule
    }

    /// The kinds of this storm. One that is listed twice is drawn twice as often.
    fn draw_kinds(&self, random: &mut Rng) -> Vec<Kind> {
        let mut main = MAIN_KINDS.to_vec();
        main.retain(|(kind, _)| self.options.kinds.contains(kind));
        let mut others = self.options.kinds.clone();
        others
            .retain(|kind| Storm::allows(*kind) && MAIN_KINDS.iter().all(|(main, _)| main != kind));

        // Weights beside those of the main kinds would leave most of the others out of a short search.
        let mut kinds = others;
        if self.has_few_kinds {
            random.shuffle(&mut kinds);
            kinds.truncate(if self.pace == Pace::Clock { OTHER_KINDS } else { 1 });
        }
        if !main.is_empty() {
            let count = if self.has_few_kinds { random.usize(2..=5) } else { 50 };
            for _ in 0..count {
                kinds.extend([draw_weighted(random, &main); 2]);
            }
        }
        for FaultRequest { kind, .. } in self.requests {
            if !kinds.contains(kind) && Storm::allows(*kind) && self.options.kinds.contains(kind) {
                kinds.push(*kind);
            }
        }
        kinds
    }

    fn steps_after_events(&self, kinds: &[Kind], random: &mut Rng) -> Vec<Step> {
        let write_share = 0.5 + 0.5 * random.f64();
        let message_share = 0.6 + 0.4 * random.f64();
        let longer_share = 0.4 * random.f64();
        let gap_ms = self.failovers(random, 0.2..=1.2);
        let events = Vec::from_iter((0..3).filter_map(|_| random.choice(self.events).copied()));

        let count = (self.options.time_limit_ms / self.options.interval_ms).max(1) as usize;
        let mut steps: Vec<Step> = Vec::new();
        // The steps that last until a later one starts, each with the number of that.
        let mut open: Vec<(usize, usize)> = Vec::new();
        let mut at_ms = 0;
        for number in 0..count {
            let fault = self.draw_fault(kinds[random.usize(..kinds.len())], random);
            // Two faults together may leave no quorum, and then no write would end the wait.
            let may_write = open.len() <= usize::from(self.has_failover);
            let may_see_message = !events.is_empty() && self.may_follow_message(&fault);
            let cause = if may_write && random.f64() < write_share {
                Cause::Writes(draw_logarithmic(random, 1.0..=5.0) as u16)
            } else if may_see_message && random.f64() < message_share {
                draw_message(&fault, events[random.usize(..events.len())], random)
            } else {
                at_ms += random.u64(..=2 * gap_ms);
                Cause::Time
            };
            at_ms += GAP_MS_MIN + random.u64(..=self.options.interval_ms / 10);
            for (earlier, _) in open.extract_if(.., |(_, until)| *until == number) {
                steps[earlier].heal_ms = at_ms + OVERLAP_MS;
            }

            if fault.variant == pause::SUSPEND {
                // Its node must wake after the others have moved on, and before its links heal.
                for (earlier, _) in open.drain(..) {
                    steps[earlier].heal_ms = at_ms.saturating_sub(1).max(steps[earlier].at_ms + 1);
                }
                let step = self.suspension(at_ms, fault, cause, random);
                at_ms = step.heal_ms;
                steps.push(step);
                continue;
            }

            let lasts_ms = self.draw_moment(&fault, random);
            let heal_ms = at_ms + lasts_ms.unwrap_or(self.options.interval_ms);
            steps.push(self.step(at_ms..=heal_ms, fault, cause, random));
            match lasts_ms {
                Some(lasts_ms) => at_ms += lasts_ms,
                None => open.push((number, number + 1 + usize::from(random.f64() < longer_share))),
            }
        }
        for (last, _) in open {
            steps[last].heal_ms = at_ms + self.options.interval_ms;
        }
        steps
    }

    fn steps_by_clock(&self, kinds: &[Kind], random: &mut Rng) -> Vec<Step> {
        /// The share of the gaps that end a burst, and how much longer they are.
        const LONG_GAPS: f64 = 0.25;
        const LONG_GAP_FACTOR: u64 = 4;

        let gap_ms = self.failovers(random, 0.8..=3.5);
        let usual_ms = self.failovers(random, 1.0..=3.5);
        let mut steps = Vec::new();
        let mut at_ms = GAP_MS_MIN;
        while steps.is_empty() || at_ms < self.options.time_limit_ms {
            let fault = self.draw_fault(kinds[random.usize(..kinds.len())], random);
            let long_ms = (usual_ms as f64 * draw_logarithmic(random, 0.4..=2.5)) as u64;
            let lasts_ms = self.draw_moment(&fault, random).unwrap_or(long_ms.max(1));
            steps.push(self.step(at_ms..=at_ms + lasts_ms, fault, Cause::Time, random));

            let factor = if random.f64() < LONG_GAPS { LONG_GAP_FACTOR } else { 1 };
            at_ms += GAP_MS_MIN + random.u64(..=factor * gap_ms);
        }
        steps
    }

    fn draw_fault(&self, kind: Kind, random: &mut Rng) -> Fault {
        let plain = Fault::new(kind);
        if kind == PARTITION {
            let shapes = if self.options.nodes.len() < 3 { &SHAPES[..3] } else { &SHAPES };
            let may_hold = self.has_late_messages && self.options.kinds.contains(&DELAY);
            let holds = random.u8(..3) == 0 && may_hold;
            let fault = if holds { plain.named(partition::HOLD) } else { plain };
            fault.at(draw_weighted(random, shapes))
        } else if kind == KILL {
            plain.at(if random.u8(..3) == 0 { Target::Minority } else { Target::One })
        } else if kind == POWER_LOSS {
            plain.at(if random.u8(..4) == 0 { Target::One } else { Target::All })
        } else if kind == PAUSE {
            let is_cut_off = self.options.nodes.len() > 1 && random.bool();
            if is_cut_off { plain.named(pause::SUSPEND) } else { plain }.at(Target::One)
        } else {
            (kind.draw)(kind, self.options)(random).without_leader()
        }
    }

    /// The duration of a fault that is over in a moment, such as a restart. `None` for a longer fault.
    fn draw_moment(&self, fault: &Fault, random: &mut Rng) -> Option<u64> {
        let stops_all = fault.traits().ends_nodes && fault.target() == Target::All;
        if stops_all || (fault.traits().ends_nodes && random.f64() < 0.7) {
            Some(self.failovers(random, 0.003..=0.1))
        } else if random.f64() < 0.1 {
            Some(self.failovers(random, 0.1..=1.0))
        } else {
            None
        }
    }

    /// A power loss waits for a sync instead, and a fault with a requested aim must keep that.
    fn may_follow_message(&self, fault: &Fault) -> bool {
        let is_aimed =
            |request: &FaultRequest| request.kind == fault.kind() && request.aim.is_some();
        self.options.nodes.len() > 1
            && fault.kind() != POWER_LOSS
            && !self.requests.iter().any(is_aimed)
    }

    fn draw_late_messages(&self, kinds: &[Kind], random: &mut Rng) -> Vec<Fault> {
        let per_mille =
            |random: &mut Rng, shares| (1000.0 * draw_logarithmic(random, shares)) as u16;
        // Many late messages slow a cluster down, and so a storm that waits for its writes.
        let (latency_share, messages, copies) = match self.pace {
            Pace::Events => (0.7, 0.0005..=0.01, 0.003..=0.15),
            Pace::Clock => (1.0, 0.002..=0.1, 0.2..=0.7),
            Pace::Relay | Pace::RestartRelay => (1.0, 0.0002..=0.06, 0.001..=0.05),
        };
        // In a relay, the latency decides which writes a fault cuts off.
        let is_relay = self.pace.is_relay();
        let latencies = if is_relay { 0.01..=0.15 } else { 0.01..=0.3 };
        let has_latency = random.f64() < latency_share;
        let of_messages = Lateness {
            latency_ms: if has_latency { self.failovers(random, latencies) as u32 } else { 0 },
            ordinary: per_mille(random, messages),
            notable: random.u16(..if is_relay { 20 } else { 250 }),
            delay_ms: self.failovers(random, 1.0..=15.0) as u32,
            release_ms: self.options.interval_ms as u32,
        };
        let of_copies = Lateness {
            latency_ms: 0,
            ordinary: per_mille(random, copies),
            notable: random.u16(550..=1000),
            ..of_messages
        };

        // A late message can give a node back what a power loss has taken, and so hide the loss.
        let share = if kinds.contains(&POWER_LOSS) { 0.35 } else { 0.9 };
        let mut faults = Vec::new();
        for (kind, late, lateness) in
            [(DELAY, Late::Original, of_messages), (DUPLICATE, Late::Copy, of_copies)]
        {
            if self.options.nodes.len() > 1
                && self.options.kinds.contains(&kind)
                && random.f64() < share
            {
                faults.push(late::fault(late, lateness));
            }
        }
        faults
    }

    /// A step in which a node sleeps until the others have accepted writes, and then wakes while it is cut off.
    pub(super) fn suspension(
        &self,
        at_ms: u64,
        fault: Fault,
        after: Cause,
        random: &mut Rng,
    ) -> Step {
        let failovers = if self.has_failover { 0.4..=1.0 } else { 1.5..=3.0 };
        let heal_ms = at_ms + self.failovers(random, failovers);
        let mut step = self.step(at_ms..=heal_ms, fault, after, random);
        if let Some(trigger) = &mut step.trigger
            && self.has_failover
        {
            trigger.until_writes = Some(random.u16(1..=3));
            trigger.timeout_ms = WRITES_TIMEOUT * self.options.interval_ms;
        }
        step
    }

    /// The target at which a step that prefers the busiest node strikes the leader.
    pub(super) fn leader(&self) -> Target {
        // Nodes whose votes the checker can read all talk to each other, so their leader is not the busiest.
        if self.options.sees_votes { Target::Leader } else { Target::One }
    }

    pub(super) fn step(
        &self,
        time_ms: RangeInclusive<u64>,
        fault: Fault,
        after: Cause,
        random: &mut Rng,
    ) -> Step {
        let mut order = self.options.nodes.clone();
        random.shuffle(&mut order);
        let is_message = matches!(after, Cause::Message { .. });
        let failovers = if is_message { MESSAGE_TIMEOUT } else { WRITES_TIMEOUT };
        let trigger = Trigger {
            after,
            timeout_ms: failovers * self.options.interval_ms,
            prefers_busiest: is_message || self.pace.is_relay() || random.f64() < 0.8,
            until_writes: None,
            only_waits: false,
            stays: false,
        };
        Step { trigger: Some(trigger), ..Step::new(*time_ms.start(), *time_ms.end(), fault, order) }
    }

    /// Draws a multiple of the failover time. Returns it in milliseconds, and at least one.
    pub(super) fn failovers(&self, random: &mut Rng, factors: RangeInclusive<f64>) -> u64 {
        ((self.options.interval_ms as f64 * draw_logarithmic(random, factors)) as u64).max(1)
    }
}

fn draw_message(fault: &Fault, event: MessageEvent, random: &mut Rng) -> Cause {
    let passing = draw_logarithmic(random, 1.0..=10.0) as u16;
    if fault.traits().ends_nodes {
        // The node must forget something that it has sent.
        return Cause::Message { event, passing: passing.div_ceil(3), at_once: true };
    }
    Cause::Message { event, passing: passing - 1, at_once: random.bool() }
}
