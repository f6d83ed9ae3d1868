//! Executes a schedule: starts each fault, reports when it takes effect, and heals it.

use std::collections::BTreeSet;
use std::io;
use std::ops::Range;

use quorate_client::wire::NodeId;

use crate::faults::definition::{
    ActiveFault, Cluster, Controls, Event, EventKind, Injection, Links, Others, RunClock, Scene,
    Target,
};
use crate::faults::schedule::{Line, Schedule, Step, Trigger};
use crate::proxy::{Link, Proxy};

pub(super) mod targets;

/// How long a fault waits for a leader, or for readings of clocks.
const AIM_MS: u64 = 1_500;
/// How long a written step waits for the end of another fault, or of a start.
const BLOCKED_MS_MAX: u64 = 120_000;

/// Interval of checks for a leader and for first effects.
const CHECK_MS: u64 = 20;

/// Executes the `steps` of a schedule, and passes events to `events`. Returns when all faults are
/// healed: after the last one, at the end of the load, or at the first error.
pub fn execute(
    schedule: &Schedule,
    steps: Range<usize>,
    cluster: &mut dyn Cluster,
    proxy: &Proxy,
    clock: &mut dyn RunClock,
    events: &mut dyn FnMut(Event),
) -> io::Result<()> {
    let (active, next, steps) = (Vec::new(), steps.start, &schedule.steps[..steps.end]);
    let mut nemesis = Nemesis {
        steps,
        cluster,
        proxy,
        clock,
        events,
        active,
        stood_ms: 0,
        written: WrittenProgress::default(),
        is_muted: false,
        previous_node: None,
    };
    let ran = nemesis.run(next);
    ran.and(nemesis.heal_all())
}

struct Nemesis<'a> {
    steps: &'a [Step],
    cluster: &'a mut dyn Cluster,
    proxy: &'a Proxy,
    clock: &'a mut dyn RunClock,
    events: &'a mut dyn FnMut(Event),
    active: Vec<ActiveFault>,
    /// For how long the clock of the schedule has stood still, while steps waited for events.
    stood_ms: u64,
    written: WrittenProgress,
    /// The node that the latest trigger has preferred.
    previous_node: Option<NodeId>,
    /// Whether events are no longer reported, because of a panic.
    is_muted: bool,
}

/// How far the steps of a written schedule have come. It stays empty for other steps.
#[derive(Default)]
struct WrittenProgress {
    /// How much later than planned the remaining steps start. The clock does not stand still instead, because
    /// the faults that a step waits for must go on.
    delay_ms: u64,
    /// Since when the next step has waited.
    waiting_since_ms: Option<u64>,
    /// The planned time at which a step last needed the leader, and the result. Lines without a wait
    /// between them mean the same leader.
    leader: Option<(u64, Option<NodeId>)>,
}

impl Nemesis<'_> {
    /// Executes the steps from the position `next` on.
    fn run(&mut self, mut next: usize) -> io::Result<()> {
        loop {
            let now_ms = self.now_ms();
            self.postpone_after(next, now_ms);
            self.heal_due(now_ms)?;
            for at in 0..self.active.len() {
                self.call(at, self.now_ms(), |fault, scene| fault.tick(scene))?;
            }
            while let Some(step) = self.steps.get(next).filter(|step| self.start_ms(step) <= now_ms)
            {
                if !self.start(next, step, now_ms)? {
                    break;
                }
                next += 1;
            }
            self.report_effects();
            let Some(until_ms) = self.next_ms(next, now_ms) else { return Ok(()) };
            if !self.clock.wait_until(until_ms + self.stood_ms) {
                return Ok(());
            }
        }
    }

    /// The time of the schedule.
    fn now_ms(&self) -> u64 {
        self.clock.now_ms() - self.stood_ms
    }

    fn start_ms(&self, step: &Step) -> u64 {
        step.at_ms + self.written.delay_ms
    }

    /// If the step at the position `number` is a written one and overdue, delays it and all that follows it
    /// until `now_ms`.
    fn postpone_after(&mut self, number: usize, now_ms: u64) {
        if let Some(step) = self.steps.get(number)
            && step.line.is_some()
        {
            self.postpone(step.at_ms, now_ms.saturating_sub(self.start_ms(step)));
        }
    }

    /// Delays all further starts, and the heals that are planned after `planned_ms`.
    fn postpone(&mut self, planned_ms: u64, delay_ms: u64) {
        self.written.delay_ms += delay_ms;
        for active in &mut self.active {
            let step = &self.steps[active.step];
            let runs_on = self.written.waiting_since_ms.is_some()
                && step.line.is_some_and(|line| line.has_duration);
            if step.heal_ms > planned_ms && !runs_on {
                active.extent.heal_ms += delay_ms;
            }
        }
    }

    /// Returns the time of the next action; `None` if the plan is finished. `next`: the position of
    /// the next step.
    fn next_ms(&self, next: usize, now_ms: u64) -> Option<u64> {
        let starts = self.steps.get(next).map(|step| {
            let start_ms = self.start_ms(step);
            if start_ms > now_ms { start_ms } else { now_ms + CHECK_MS }
        });
        let of = |active: &ActiveFault| {
            // A storm wakes the nemesis often enough.
            let is_unseen = !active.took_effect && active.extent.trigger.is_none();
            let is_unconfirmed = is_unseen || !active.injection.unconfirmed().is_empty();
            let check_ms = is_unconfirmed.then_some(now_ms + CHECK_MS);
            [Some(active.extent.heal_ms), active.injection.due_ms(now_ms), check_ms]
        };
        self.active.iter().flat_map(of).flatten().chain(starts).min()
    }

    /// Starts a step. `number`: its position in the plan. Returns `false` if the step must wait for
    /// a target, for readings of clocks, or for the end of another fault.
    fn start(&mut self, number: usize, step: &Step, now_ms: u64) -> io::Result<bool> {
        if let Some(line) = step.line {
            return self.start_written(line, number, step);
        }
        if let Some(trigger) = step.trigger {
            return self.start_after(trigger, number, step, now_ms);
        }
        let injection = step.fault.injection();
        let others = Others(&self.active, &[]);
        // A killed node would never show the effect of another fault, so wait until it does.
        let mut unconfirmed = self.active.iter().flat_map(|other| other.injection.unconfirmed());
        let hides_effect =
            injection.traits().ends_nodes && unconfirmed.any(|node| others.let_work(*node));
        // A leader may not appear at all, so the wait for one is limited.
        let wants_leader = step.fault.wants_leader();
        let leader = if wants_leader { self.working_leader(number) } else { None };
        let has_no_leader = wants_leader && leader.is_none();
        let is_too_early = (has_no_leader || hides_effect) && now_ms < step.at_ms + AIM_MS;
        if is_too_early || self.is_blocked(step, &*injection) {
            return Ok(false);
        }

        self.inject(number, leader, None, now_ms)?;
        // Waiting for a sync or for the clock of a new node must not shorten the fault.
        let waited_ms = self.now_ms() - now_ms;
        self.active.last_mut().expect("it has started").extent.heal_ms += waited_ms;
        Ok(true)
    }

    /// As [`Nemesis::start`], for a step with a trigger. The clock of the schedule stands still meanwhile.
    fn start_after(
        &mut self,
        trigger: Trigger,
        number: usize,
        step: &Step,
        now_ms: u64,
    ) -> io::Result<bool> {
        let injection = step.fault.injection();
        if step.has_effect() && self.is_blocked(step, &*injection) {
            return Ok(false);
        }
        let mut preferred = trigger.wait(self.proxy, self.clock);
        if trigger.stays {
            preferred = self.previous_node.or(preferred);
        }
        self.previous_node = preferred;
        if !self.clock.wait_until(0) {
            return Ok(false);
        }

        if step.has_effect() {
            let needs_leader = step.fault.names_leader()
                || injection.traits().fixed_target == Some(Target::Leader);
            let leader = if needs_leader { self.working_leader(number) } else { None };
            self.inject(number, leader, preferred, now_ms)?;
        }
        self.proxy.note_fault();
        trigger.hold(self.proxy, self.clock);
        self.stood_ms += self.now_ms() - now_ms;
        Ok(true)
    }

    /// As [`Nemesis::start`], for a written step.
    fn start_written(&mut self, line: Line, number: usize, step: &Step) -> io::Result<bool> {
        let now_ms = self.now_ms();
        let waited_ms = now_ms - *self.written.waiting_since_ms.get_or_insert(now_ms);
        // A heal of an earlier line may take time, as a change of members does. Other faults could block it.
        let is_healing = !self.active.is_empty()
            && self.active.iter().all(|active| self.steps[active.step].heal_ms <= step.at_ms);
        if (is_healing || self.is_blocked(step, &*step.fault.injection()))
            && waited_ms < BLOCKED_MS_MAX
        {
            return Ok(false);
        }

        let mut leader = None;
        if step.fault.wants_leader() {
            if self.written.leader.is_none_or(|(at_ms, _)| at_ms != step.at_ms) {
                let found = self.working_leader(0);
                if found.is_none() && waited_ms < line.leader_timeout_ms {
                    return Ok(false);
                }
                self.written.leader = Some((step.at_ms, found));
            }
            leader = self.written.leader.and_then(|(_, leader)| leader);
        }

        self.written.waiting_since_ms = None;
        self.inject(number, leader, None, self.start_ms(step))?;
        self.postpone_after(number, self.now_ms());
        Ok(true)
    }

    fn working_leader(&mut self, step: usize) -> Option<NodeId> {
        self.cluster.leader(step).filter(|leader| Others(&self.active, &[]).let_work(*leader))
    }

    /// Whether a step must wait for the end of another fault, or of a start.
    fn is_blocked(&self, step: &Step, injection: &dyn Injection) -> bool {
        let others = Others(&self.active, &[]);
        let controls = self.cluster.controls();
        // Nodes that are down will be restarted, but not before a written step.
        let are_all_down =
            step.line.is_none() && !step.order.iter().any(|node| others.let_work(*node));
        let kind = step.fault.kind();
        let collides = kind.is_one_at_a_time && others.iter().any(|other| other.kind == kind);
        let is_excluded = others.iter().any(|other| {
            injection.is_exclusive(controls) || other.injection.is_exclusive(controls)
        });
        // A node that is ended before it has served would never be tested.
        let is_premature =
            injection.traits().ends_nodes && controls.is_some_and(Controls::is_starting);
        are_all_down || collides || is_excluded || is_premature
    }

    /// Reports the start of a step, and applies it to its links and nodes. See [`targets::select`].
    fn inject(
        &mut self,
        number: usize,
        leader: Option<NodeId>,
        preferred: Option<NodeId>,
        now_ms: u64,
    ) -> io::Result<()> {
        let step = &self.steps[number];
        let targets = targets::select(
            step,
            leader,
            preferred,
            Others(&self.active, &[]),
            self.cluster.controls(),
        );
        let mut active = ActiveFault::new(number, step, targets, now_ms);

        let (cluster, proxy, others) = (&mut *self.cluster, self.proxy, Others(&self.active, &[]));
        let (own, events) = (&mut active.extent, Vec::new());
        let mut scene = Scene { cluster, proxy, now_ms, own, others, events };
        let first = active.injection.aim(&scene);
        scene.own.is_redundant = scene.own.is_written
            && first.keys().all(|link| others.cut(*link))
            && active.injection.later_links().is_empty();
        active.injection.await_moment(&mut scene);
        // Includes links that are cut later: together with other faults, they may leave no quorum.
        let links: BTreeSet<Link> =
            first.keys().copied().chain(active.injection.later_links()).collect();
        let (nodes, links) = (active.extent.nodes.clone(), links.into_iter().collect());
        self.report(active.step, EventKind::Started { nodes, links, leader });
        let at = self.active.len();
        self.active.push(active);
        self.call(at, now_ms, |fault, scene| {
            scene.set_links(first);
            fault.start(scene)
        })
    }

    /// Heals the faults whose time is over, unless they linger.
    fn heal_due(&mut self, now_ms: u64) -> io::Result<()> {
        let is_due = |active: &ActiveFault| active.extent.heal_ms <= now_ms;
        let due = self.active.iter().filter(|active| active.extent.is_written && is_due(active));
        let written_ms = due.map(|active| self.steps[active.step].heal_ms).max();

        for at in 0..self.active.len() {
            if is_due(&self.active[at])
                && self.call(at, now_ms, |fault, scene| fault.lingers(scene))?
            {
                self.active[at].extent.heal_ms = now_ms + CHECK_MS;
            }
        }
        while let Some(at) = self.active.iter().position(is_due) {
            // Healing would end a stall that the limits have caused, and so hide it.
            if let [only] = &self.active[..]
                && let Some(bottleneck) = only.injection.traits().bottleneck
            {
                let before_ms = self.now_ms();
                self.clock.await_write_through(bottleneck);
                self.stood_ms += self.now_ms() - before_ms;
            }
            self.heal(at)?;
        }

        // A slow command that heals must not shorten the wait after it.
        if let Some(planned_ms) = written_ms {
            self.postpone(planned_ms, self.now_ms().saturating_sub(now_ms));
        }
        Ok(())
    }

    /// Heals all faults, the latest first. Continues after an error and returns the first one.
    fn heal_all(&mut self) -> io::Result<()> {
        let mut healed = Ok(());
        while let Some(last) = self.active.len().checked_sub(1) {
            healed = healed.and(self.heal(last));
        }
        self.proxy.heal();
        healed
    }

    /// Heals a fault, except for nodes and links that another fault affects. Continues after an
    /// error.
    fn heal(&mut self, at: usize) -> io::Result<()> {
        self.report_effects();
        // Removed first, so that a panic while it is healed does not repeat on drop.
        let mut healed = self.active.remove(at);
        let now_ms = self.now_ms();
        let mut scene = Scene {
            cluster: &mut *self.cluster,
            proxy: self.proxy,
            now_ms,
            own: &mut healed.extent,
            others: Others(&self.active, &[]),
            events: Vec::new(),
        };
        scene.set_links(Links::new());
        let result = healed.injection.heal(&mut scene);
        scene.events.into_iter().for_each(|kind| self.report(healed.step, kind));
        let affected = healed.extent.affected + healed.extent.datagrams(&self.proxy.counters());
        self.report(healed.step, EventKind::Healed { affected });
        result
    }

    /// Reports faults that took effect since the last check.
    fn report_effects(&mut self) {
        let now_ms = self.now_ms();
        for at in 0..self.active.len() {
            self.call(at, now_ms, |fault, scene| fault.observe(scene));
        }
        if self.active.iter().all(|active| active.took_effect) {
            return;
        }
        let counters = self.proxy.counters();
        let mut effective = Vec::new();
        for active in self.active.iter_mut().filter(|active| !active.took_effect) {
            active.took_effect = active.extent.affected + active.extent.datagrams(&counters) > 0;
            effective.extend(active.took_effect.then_some(active.step));
        }
        effective.into_iter().for_each(|step| self.report(step, EventKind::TookEffect));
    }

    /// Lets the active fault at the position `at` act, and reports its events.
    fn call<T>(
        &mut self,
        at: usize,
        now_ms: u64,
        act: impl FnOnce(&mut dyn Injection, &mut Scene<'_>) -> T,
    ) -> T {
        let (earlier, rest) = self.active.split_at_mut(at);
        let (active, later) = rest.split_first_mut().expect("the fault is active");
        let (cluster, proxy, others) = (&mut *self.cluster, self.proxy, Others(earlier, later));
        let (step, own, events) = (active.step, &mut active.extent, Vec::new());
        let mut scene = Scene { cluster, proxy, now_ms, own, others, events };
        let result = act(&mut *active.injection, &mut scene);
        scene.events.into_iter().for_each(|kind| self.report(step, kind));
        result
    }

    fn report(&mut self, step: usize, kind: EventKind) {
        let at_ms = self.now_ms();
        if !self.is_muted {
            (self.events)(Event { at_ms, step, kind });
        }
    }
}

/// Heals all faults after a panic, so that no node stays paused and no link stays cut.
impl Drop for Nemesis<'_> {
    fn drop(&mut self) {
        if !self.active.is_empty() {
            // The panic may come from the receiver of events.
            self.is_muted = true;
            let _ = self.heal_all();
        }
    }
}
