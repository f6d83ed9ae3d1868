//! The one loop that executes faults. It performs the actions of a schedule in their order. While an action waits,
//! the active faults go on, and those whose time is over are healed.
//!
//! The actions carry all rules. Of a step, the executor reads only the fault, the times and the order of the nodes;
//! it must not know whether the step was drawn or written. It changes a [`Cluster`], and reports to a [`Run`].

use std::collections::BTreeSet;
use std::io;
use std::ops::Range;
use std::time::Duration;

use quorate_client::wire::NodeId;

use crate::faults::definition::{
    ActiveFault, Aim, Cluster, Effect, Event, EventKind, Injection, Links, Needs, Others, RunClock,
    Scene,
};
use crate::faults::schedule::{
    Action, Condition, FaultRules, Schedule, SlowStart, Step, TargetRules, Wait,
};
use crate::proxy::{Link, Proxy};

mod free;
mod targets;
mod triggers;

/// Interval of checks for a leader and for first effects.
const CHECK_MS: u64 = 20;

/// Interval of checks of a condition.
const OBSERVE_MS: u64 = 10;

/// The run around the faults. A list without triggers and [`Wait`]s needs only its clock and `record`.
pub trait Run: RunClock {
    /// Records an event. `effect`: the first one of a fault that starts.
    fn record(&mut self, event: Event, effect: Effect);
    /// Records that the effect of a fault has changed.
    fn record_effect(&mut self, _step: usize, _effect: Effect) {}
    /// Records that the heal of a fault starts.
    fn record_release(&mut self, _step: usize) {}
    /// Records that a fault goes on without these nodes.
    fn record_freed(&mut self, _step: usize, _nodes: &[u16]) {}
    /// Records that a line which should free this node has found no fault there.
    fn record_idle_heal(&mut self, _line: u32, _node: u16) {}
    /// Goes on with the condition of a line. Until that is over, it is called again soon. `start_ms`: from the moment
    /// at which the schedule has reached the line, to that at which the faults before it had taken effect.
    fn observe(&mut self, _line: u32, _condition: Condition, _start_ms: Range<u64>) -> LineState {
        LineState::Over
    }
    /// As [`Processes::leader`](super::Processes::leader).
    fn leader(&mut self, cluster: &mut dyn Cluster, step: usize) -> Option<NodeId> {
        cluster.leader(step)
    }
    /// Returns whether further faults may follow.
    fn wait(&mut self, _wait: Wait) -> bool {
        true
    }
    /// Returns whether a write succeeds in time. `is_after_fault`: it must be invoked after the latest fault started.
    fn await_write(&mut self, _timeout: Duration, _is_after_fault: bool) -> bool {
        true
    }
    /// Notes the end of a wait for the event of a trigger.
    fn note_wait(&mut self, _event: &'static str, _has_timed_out: bool) {}
}

/// Performs the `actions` of a schedule, until the end of the load or the first error at most. Then heals all faults.
/// Returns whether it has performed all actions.
pub fn execute(
    schedule: &Schedule,
    actions: &[Action],
    cluster: &mut dyn Cluster,
    proxy: &Proxy,
    run: &mut dyn Run,
) -> io::Result<bool> {
    let mut nemesis = Nemesis {
        steps: &schedule.steps,
        cluster,
        proxy,
        run,
        active: Vec::new(),
        lag_ms: 0,
        since_ms: 0,
        reached_ms: None,
        line_start_ms: None,
        standstill: None,
        leader: None,
        spared: None,
        preferred: None,
        is_muted: false,
    };
    let performed = nemesis.perform_all(actions);
    let healed = nemesis.heal_all();
    performed.and_then(|is_complete| healed.map(|()| is_complete))
}

struct Nemesis<'a> {
    steps: &'a [Step],
    cluster: &'a mut dyn Cluster,
    proxy: &'a Proxy,
    run: &'a mut dyn Run,
    active: Vec<ActiveFault>,
    /// How far the clock of the schedule is behind that of the run.
    lag_ms: i64,
    /// The time from which the present action has waited.
    since_ms: u64,
    /// When the schedule has reached the observed line, by the clock of the run.
    reached_ms: Option<u64>,
    /// From that time to the start of the durations of the faults just above the line.
    line_start_ms: Option<Range<u64>>,
    /// While that line awaits turns: the time at which the schedule stands, and its lag before.
    standstill: Option<(u64, i64)>,
    /// The result of the latest search for the leader. It holds until the list lets time pass.
    leader: Option<Option<NodeId>>,
    /// The node that the next fault should spare.
    spared: Option<NodeId>,
    /// The node that the latest trigger has preferred.
    preferred: Option<NodeId>,
    /// Whether events are no longer reported, because of a panic.
    is_muted: bool,
}

/// The result of [`Run::observe`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LineState {
    /// Time passes as usual.
    Waits,
    /// The system serves, but some keys have yet to be tried. The durations of the faults stand still.
    AwaitsTurns,
    /// The next line may follow.
    Over,
}

/// The state of an action after a try.
enum Status {
    Done,
    /// It needs the next try at this time, at the latest.
    Waits(u64),
    /// No further action may follow.
    Stopped,
}

impl Nemesis<'_> {
    fn perform_all(&mut self, mut actions: &[Action]) -> io::Result<bool> {
        loop {
            let mut now_ms = self.now_ms();
            self.heal_due(now_ms)?;
            for at in 0..self.active.len() {
                self.call(at, self.now_ms(), |fault, scene| fault.tick(scene))?;
            }
            let retry_ms = loop {
                let [action, later @ ..] = actions else { return Ok(true) };
                match self.perform(action, &mut now_ms)? {
                    Status::Done => actions = later,
                    Status::Waits(retry_ms) => break retry_ms,
                    Status::Stopped => return Ok(false),
                }
                self.since_ms = if let Action::At(at_ms) = action { *at_ms } else { now_ms };
            };
            self.report_effects();
            let until_ms = self.due_times_ms(now_ms).fold(retry_ms, u64::min);
            if !self.run.wait_until(until_ms.saturating_add_signed(self.lag_ms)) {
                return Ok(false);
            }
        }
    }

    /// `time_ms`: the time of the schedule up to which faults were healed. An action may move it.
    fn perform(&mut self, action: &Action, time_ms: &mut u64) -> io::Result<Status> {
        let now_ms = *time_ms;
        let waited_ms = now_ms.saturating_sub(self.since_ms);
        match *action {
            Action::At(at_ms) if now_ms < at_ms => return Ok(Status::Waits(at_ms)),
            Action::Sleep(ms) if waited_ms < ms => return Ok(Status::Waits(self.since_ms + ms)),
            Action::At(_) | Action::Sleep(_) => self.leader = None,
            Action::SetClock(at_ms) => {
                *time_ms = at_ms;
                self.set_clock(at_ms);
            }
            Action::AwaitTarget(step, rules) => {
                if !self.has_target(step, rules, waited_ms) {
                    return Ok(Status::Waits(now_ms + CHECK_MS));
                }
            }
            Action::SpareLeader => {
                self.spared = self.run.leader(self.cluster, 0);
                self.set_clock(now_ms);
            }
            Action::Start(step, rules) => self.start(step, rules, now_ms)?,
            Action::Heal(ref steps) => {
                for active in self.active.iter_mut().filter(|active| steps.contains(&active.step)) {
                    active.awaits_heal = false;
                    active.extent.heal_ms = now_ms;
                }
                self.heal_due(now_ms)?;
            }
            Action::Free { line, ref steps, ref nodes } => self.free(line, steps, nodes, now_ms)?,
            Action::Observe { line, condition } => return self.observe(line, condition, time_ms),
            Action::AwaitHeals { timeout_ms } => {
                if waited_ms < timeout_ms && self.is_healing() {
                    return Ok(Status::Waits(now_ms + CHECK_MS));
                }
            }
            Action::EndRound if !self.active.is_empty() => return Ok(Status::Waits(u64::MAX)),
            Action::EndRound => {
                self.proxy.heal();
                self.preferred = None;
                *time_ms = self.now_ms();
            }
            Action::AwaitTrigger(trigger) => {
                let node = trigger.wait(self.proxy, self.run);
                self.preferred = if trigger.stays { self.preferred.or(node) } else { node };
                if !self.run.wait_until(0) {
                    return Ok(Status::Stopped);
                }
            }
            Action::AwaitWrites(trigger) => {
                self.proxy.note_fault();
                trigger.hold(self.proxy, self.run);
                self.set_clock(now_ms);
            }
            Action::Await(wait) => {
                if !self.run.wait(wait) {
                    return Ok(Status::Stopped);
                }
                self.set_clock(now_ms);
            }
        }
        Ok(Status::Done)
    }

    /// Starts a line when the active faults have taken effect, and waits until the run has decided it.
    fn observe(
        &mut self,
        line: u32,
        condition: Condition,
        time_ms: &mut u64,
    ) -> io::Result<Status> {
        self.leader = None;
        let since_ms = self.since_ms.saturating_add_signed(self.lag_ms);
        let reached_ms = *self.reached_ms.get_or_insert(since_ms);
        if self.line_start_ms.is_none() && condition.is_expectation() && self.awaits_effect() {
            // The durations of the faults stand still meanwhile.
            self.set_clock(self.since_ms);
            *time_ms = self.since_ms;
            return Ok(Status::Waits(self.since_ms + CHECK_MS));
        }

        let start_ms = self.line_start_ms.get_or_insert(reached_ms..since_ms).clone();
        match self.run.observe(line, condition, start_ms) {
            LineState::Over => self.standstill = None,
            LineState::AwaitsTurns => {
                *time_ms = self.standstill.get_or_insert((*time_ms, self.lag_ms)).0;
                self.set_clock(*time_ms);
                return Ok(Status::Waits(*time_ms + OBSERVE_MS));
            }
            LineState::Waits => {
                // An outage may end with its fault, so that must not last longer than written.
                if let Some((_, lag_ms)) = self.standstill.take() {
                    self.lag_ms = lag_ms;
                }
                return Ok(Status::Waits(*time_ms + OBSERVE_MS));
            }
        }
        self.reached_ms = None;
        self.line_start_ms = None;
        *time_ms = self.now_ms();
        self.heal_due(*time_ms)?;
        Ok(Status::Done)
    }

    fn awaits_effect(&self) -> bool {
        let now_ms = self.run.now_ms();
        self.active.iter().any(|active| {
            let timeout_ms = active.injection.effect_timeout_ms();
            !active.is_healing
                && timeout_ms.is_some_and(|timeout_ms| now_ms - active.started_ms < timeout_ms)
        })
    }

    /// The time of the schedule.
    fn now_ms(&self) -> u64 {
        self.run.now_ms().saturating_add_signed(-self.lag_ms)
    }

    fn set_clock(&mut self, now_ms: u64) {
        self.lag_ms = self.run.now_ms() as i64 - now_ms as i64;
    }

    /// The times at which the active faults need the loop.
    fn due_times_ms(&self, now_ms: u64) -> impl Iterator<Item = u64> {
        let of = move |active: &ActiveFault| {
            let is_unseen = !active.took_effect && active.polls_for_effect;
            let is_unconfirmed = is_unseen || !active.injection.unconfirmed().is_empty();
            let check_ms = is_unconfirmed.then_some(now_ms + CHECK_MS);
            let heal_ms = (!active.awaits_heal).then_some(active.extent.heal_ms);
            [heal_ms, active.injection.due_ms(now_ms), check_ms]
        };
        self.active.iter().flat_map(of).flatten()
    }

    /// Whether a heal is under way that needs only time. Other faults may block a change of members.
    fn is_healing(&self) -> bool {
        let are_all_healing = self.active.iter().all(|active| active.is_healing);
        let mut healing = self.active.iter().filter(|active| active.is_healing);
        healing.any(|active| are_all_healing || active.kind.needs != Needs::Members)
    }

    /// Whether the wait of a step for its target is over. Then remembers the leader that it has found.
    fn has_target(&mut self, number: usize, rules: TargetRules, waited_ms: u64) -> bool {
        let mut unconfirmed = self.active.iter().flat_map(|other| other.injection.unconfirmed());
        let mut lacks_target = rules.awaits_effects
            && unconfirmed.any(|node| Others(&self.active, &[]).let_work(*node));
        let mut leader = self.leader;
        if let (None, Some(turn)) = (leader, rules.leader_turn) {
            leader = Some(self.working_leader(turn));
            lacks_target |= leader == Some(None);
        }

        let is_blocked =
            waited_ms < rules.blocked_ms && self.is_blocked(&self.steps[number], rules);
        if is_blocked || (waited_ms < rules.aim_ms && lacks_target) {
            return false;
        }
        self.leader = leader;
        true
    }

    fn working_leader(&mut self, turn: usize) -> Option<NodeId> {
        let leader = self.run.leader(self.cluster, turn);
        leader.filter(|leader| Others(&self.active, &[]).let_work(*leader))
    }

    /// Whether a step must wait for the end of another fault, or of a start.
    fn is_blocked(&self, step: &Step, rules: TargetRules) -> bool {
        let injection = step.fault.injection();
        let others = Others(&self.active, &[]);
        let cluster = &*self.cluster;
        let are_all_down =
            rules.needs_working_node && !step.order.iter().any(|node| others.let_work(*node));
        let kind = step.fault.kind();
        let collides = kind.is_one_at_a_time && others.iter().any(|other| other.kind == kind);
        let is_excluded = others
            .iter()
            .any(|other| injection.is_exclusive(cluster) || other.injection.is_exclusive(cluster));
        // A node that is ended before it has served would never be tested.
        let is_premature = injection.traits().ends_nodes && cluster.is_starting();
        are_all_down || collides || is_excluded || is_premature
    }

    /// Selects the targets of a step, reports its start, and applies it to its links and nodes.
    fn start(&mut self, number: usize, rules: FaultRules, now_ms: u64) -> io::Result<()> {
        let mut step = self.steps[number].clone();
        let spared = self.spared.take();
        step.order.sort_by_key(|node| Some(*node) == spared);

        let mut leader = None;
        if let Some(turn) = rules.leader_turn {
            leader = self.leader.unwrap_or_else(|| self.working_leader(turn));
            self.leader = Some(leader);
        }
        let preferred = self.preferred.filter(|_| rules.prefers_trigger_node);
        let others = Others(&self.active, &[]);
        let mut targets =
            targets::select(&step, rules.is_exact, leader, preferred, others, self.cluster);
        if let Some(Aim::Named(named)) = step.fault.aim()
            && named.has_clients()
        {
            targets.named_links = Some(named.links_of_clients(&targets.nodes, self.proxy.links()));
        }
        self.inject(targets::activate(number, &step, rules, targets, now_ms), leader, now_ms)?;

        match rules.slow_start {
            SlowStart::StopsClock => self.set_clock(now_ms),
            SlowStart::DelaysHeal => {
                let waited_ms = self.now_ms() - now_ms;
                self.active.last_mut().expect("it has started").extent.heal_ms += waited_ms;
            }
            SlowStart::Ignored => {}
        }
        Ok(())
    }

    fn inject(
        &mut self,
        mut active: ActiveFault,
        leader: Option<NodeId>,
        now_ms: u64,
    ) -> io::Result<()> {
        let others = Others(&self.active, &[]);
        let mut scene = Scene {
            cluster: &mut *self.cluster,
            proxy: self.proxy,
            now_ms,
            own: &mut active.extent,
            others,
            events: Vec::new(),
        };
        let first = active.injection.aim(&scene);
        scene.own.is_redundant = scene.own.is_exact
            && first.keys().all(|link| others.cut(*link))
            && active.injection.later_links().is_empty();
        active.injection.await_moment(&mut scene);
        // Includes links that are cut later: together with other faults, they may leave no quorum.
        let mut links: BTreeSet<Link> =
            first.keys().copied().chain(active.injection.later_links()).collect();
        links.extend(active.extent.named_links.iter().flatten());
        let links = links.into_iter().collect();
        let nodes = active.extent.nodes.clone();
        active.reported = active.effect(&first);
        let kind = EventKind::Started { nodes, links, leader };
        self.run.record(
            Event { at_ms: self.now_ms(), step: active.step, kind },
            active.reported.clone(),
        );
        let at = self.active.len();
        self.active.push(active);
        let started = self.call(at, now_ms, |fault, scene| {
            scene.set_links(first);
            fault.start(scene)
        });
        self.active[at].started_ms = self.run.now_ms();
        started
    }

    /// Heals the faults whose time is over, unless they linger.
    fn heal_due(&mut self, now_ms: u64) -> io::Result<()> {
        let is_due = |active: &ActiveFault| !active.awaits_heal && active.extent.heal_ms <= now_ms;
        let mut stops_clock = false;
        for at in 0..self.active.len() {
            let active = &mut self.active[at];
            if !is_due(active) {
                continue;
            }
            stops_clock |= active.heal_stops_clock;
            if !std::mem::replace(&mut active.is_healing, true) {
                self.run.record_release(active.step);
            }
            if self.call(at, now_ms, |fault, scene| fault.lingers(scene))? {
                self.active[at].extent.heal_ms = now_ms + CHECK_MS;
            }
        }
        while let Some(at) = self.active.iter().position(is_due) {
            // Healing would end a stall that the limits have caused, and so hide it.
            if let [only] = &self.active[..]
                && let Some(bottleneck) = only.injection.traits().bottleneck
            {
                self.run.wait(Wait::WriteThrough(bottleneck));
                self.set_clock(now_ms);
            }
            self.heal(at)?;
        }

        if stops_clock {
            self.set_clock(now_ms);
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
        let step = active.step;
        let mut scene = Scene {
            cluster: &mut *self.cluster,
            proxy: self.proxy,
            now_ms,
            own: &mut active.extent,
            others: Others(earlier, later),
            events: Vec::new(),
        };
        let result = act(&mut *active.injection, &mut scene);
        let events = scene.events;
        let effect = active.effect(&active.extent.links);
        if effect != active.reported && !self.is_muted {
            active.reported = effect.clone();
            self.run.record_effect(step, effect);
        }
        events.into_iter().for_each(|kind| self.report(step, kind));
        result
    }

    fn report(&mut self, step: usize, kind: EventKind) {
        let at_ms = self.now_ms();
        if !self.is_muted {
            self.run.record(Event { at_ms, step, kind }, Effect::default());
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
