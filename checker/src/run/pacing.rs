//! Injects the faults of a run: its schedule, and then further faults until the load covers enough.
//!
//! Drawn faults follow the clock, and may overlap. A targeted fault waits until the system has recovered
//! from the previous one, and the clock of the schedule stands still meanwhile.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

use quorate_lab::internal::Bottleneck;

use super::audit::Auditor;
use super::context::RunContext;
use super::faults::Faults;
use super::recovery::{POLL_INTERVAL, Recovery};
use crate::faults::{
    self, Event, EventKind, Fault, FaultRequest, GAP_MS, Idle, RunClock, Schedule, Script, Step,
};
use crate::load::Recorder;
use crate::load::Tally;
use crate::plan::SearchSeed;
use crate::verdict::coverage::{self, Remedy};
use crate::verdict::record::{Fact, LoadRecord, Waits};

/// How long the first fault waits for a successful write.
const FIRST_WRITE_TIMEOUT: Duration = Duration::from_secs(10);

/// A sweep ends this long after the start of its run. With slow recoveries, the next seed is a better
/// use of time.
const SWEEP_END: Duration = Duration::from_secs(120);

/// Number of further faults with which a run tries to close one gap.
const TRIES: usize = 3;

/// For this long, a run tries more often to let enough operations succeed, as a slow machine needs.
const EXTRA_TRIES_TIME: Duration = Duration::from_secs(30);

/// How much longer a fault of disks lasts each time that it is repeated.
const DISK_STEP_MS: u64 = 3_000;

/// How long the load pauses, so that workers and pools are idle when their first outage starts.
const IDLE_TIME: Duration = Duration::from_millis(1_500);

/// The nemesis of a run.
pub(super) struct Pacing<'a> {
    context: &'a RunContext<'a>,
    script: Script,
    clock: ScheduleClock<'a>,
    faults: Faults,
    auditor: Auditor<'a>,
}

/// The time of the schedule.
struct ScheduleClock<'a> {
    /// The time `at_ms` of the schedule was at this moment.
    set: Instant,
    at_ms: u64,
    recovery: Recovery<'a>,
    recorder: &'a Recorder,
    /// The waits of triggers so far, by their event.
    waits: BTreeMap<String, Waits>,
}

impl<'a> Pacing<'a> {
    pub fn new(context: &'a RunContext<'a>, is_over: &'a AtomicBool) -> Pacing<'a> {
        let RunContext { plan, nodes, profile, recorder, .. } = context;
        let recovery = Recovery::new(context, is_over);
        let mut faults = Faults::new(nodes.system().groups(), profile.survives_minority);
        faults.has_remote_commands = context.policy.has_outside_faults;
        faults.roles = context.policy.roles.clone();
        faults.narrator = context.narrator.cloned();
        Pacing {
            context,
            script: plan.script(),
            clock: ScheduleClock {
                set: Instant::now(),
                at_ms: 0,
                recovery,
                recorder,
                waits: BTreeMap::new(),
            },
            faults,
            auditor: Auditor::new(context),
        }
    }

    /// Executes the schedule, waits for the time limit, and extends the load. Call it in the main
    /// thread, because restarted nodes end with the thread that starts them.
    pub fn run(&mut self) -> io::Result<()> {
        let RunContext { plan, policy, recorder, .. } = self.context;
        if policy.awaits_first_write {
            let has_written = || recorder.keys_without_write(plan.keys).len() < plan.keys;
            self.clock.recovery.wait_for(
                FIRST_WRITE_TIMEOUT,
                Duration::from_millis(1),
                has_written,
            );
            self.clock.recovery.probe_unused_nodes();
        }

        self.clock.set_to(0);
        let may_continue = match &plan.search {
            Some(search) => self.follow_storms(search)?,
            None if plan.has_written_schedule => self.follow_written()?,
            None => self.follow_schedule()?,
        };
        let has_reached_limit = may_continue && self.clock.wait_until(self.end_ms());
        if has_reached_limit && policy.pace.may_extend {
            self.extend()?;
        }
        if !policy.has_fixed_length
            && !policy.has_outside_faults
            && !self.context.has_seen_violation()
        {
            // The restart before the final reads could cure a node that is stuck.
            self.clock.recovery.await_end_of_outages();
            self.audit();
        }
        self.clock.recovery.result()
    }

    /// The record of the load so far.
    pub fn record(&self) -> LoadRecord {
        let RunContext { plan, proxy, recorder, sizes, .. } = self.context;
        LoadRecord {
            ok: recorder.totals().ok,
            availability: recorder.availability(),
            unwritten_keys: recorder.keys_to_write(plan.keys),
            are_links_unused: proxy.counters().values().all(|counts| counts.received == 0),
            are_disks_unused: super::disks::are_unused(self.context),
            faults: self.faults.injected(recorder),
            written_bytes: recorder.written_bytes() + sizes.total_bytes(),
            waits: self.clock.waits.clone(),
            message_events: proxy.collected_events(),
            late_messages: proxy.drawn_late_counts(),
            steps: self.faults.steps.clone(),
        }
    }

    fn audit(&mut self) {
        if let Some(search) = &self.context.plan.search
            && !self.clock.recovery.is_over()
        {
            self.auditor.audit(Duration::from_millis(search.failover_ms));
        }
    }

    /// The end of the load in the time of the schedule, unless it is extended.
    fn end_ms(&self) -> u64 {
        // A kill at the very end would cure a server just as the final restart does.
        const LOAD_AFTER_RESTART_MS: u64 = 5_000;
        let RunContext { plan, commands, .. } = self.context;
        if !commands.is_some_and(|commands| commands.forbids_restart()) {
            return plan.time_limit_ms;
        }
        let restarts = plan.schedule.faults().filter(|step| step.fault.kind().restart.is_some());
        restarts.map(|step| step.heal_ms + LOAD_AFTER_RESTART_MS).fold(plan.time_limit_ms, u64::max)
    }

    /// Executes all steps. Returns whether the load may continue.
    fn follow_schedule(&mut self) -> io::Result<bool> {
        let RunContext { plan, recorder, .. } = self.context;
        let mut schedule = plan.schedule.clone();
        let mut next = 0;
        while let Some(&Step { at_ms, .. }) = schedule.steps.get(next) {
            let is_late = recorder.started().elapsed() > SWEEP_END
                && self.context.policy.pace.may_shorten_sweep;
            if is_late && plan.sweep_from_ms.is_some_and(|from_ms| at_ms >= from_ms) {
                self.clock.set_to(plan.time_limit_ms);
                break;
            }

            let random =
                schedule.steps[next..].iter().take_while(|step| !plan.is_targeted(step)).count();
            if random == 0 || next > 0 {
                if !self.clock.wait_until(at_ms) || !self.await_recovery() {
                    return Ok(false);
                }
                if random == 0 {
                    self.spare_leader(&mut schedule.steps[next]);
                }
                self.clock.set_to(at_ms);
            }

            let steps = next..next + random.max(1);
            next = steps.end;
            self.execute(&schedule, steps)?;
        }
        Ok(true)
    }

    /// Executes a written schedule. Only its first step waits until the system serves. Returns whether the
    /// load may continue.
    fn follow_written(&mut self) -> io::Result<bool> {
        let RunContext { plan, policy, recorder, .. } = self.context;
        let schedule = &plan.schedule;
        let Some(first) = schedule.steps.first() else { return Ok(true) };
        if !self.clock.wait_until(first.at_ms) {
            return Ok(false);
        }
        let has_served =
            coverage::absent_function(policy, &Tally::default(), &recorder.totals().ok).is_none();
        if !has_served && !self.await_recovery() {
            return Ok(false);
        }

        self.clock.set_to(first.at_ms);
        self.execute(schedule, 0..schedule.steps.len())?;
        // However long the steps have waited, the load after them has its full length.
        self.clock.set_to(schedule.end_ms());
        Ok(true)
    }

    /// Executes the steps of a search. Between two storms, the system must recover, because the next one
    /// could cure a node that is stuck. Returns whether the load may continue.
    fn follow_storms(&mut self, search: &SearchSeed) -> io::Result<bool> {
        let RunContext { plan, proxy, .. } = self.context;
        let schedule = &plan.schedule;
        let mut next = 0;
        for calm_ms in search.calms_ms.iter().copied().chain([u64::MAX]) {
            let steps = next..schedule.steps.partition_point(|step| step.at_ms < calm_ms);
            if steps.is_empty() {
                continue;
            }
            if next > 0 {
                let at_ms = schedule.steps[next].at_ms;
                if !self.clock.wait_until(at_ms) || !self.clock.recovery.await_every_node() {
                    return Ok(false);
                }
                self.audit();
                let has_timed_out = self.clock.waits.values().any(|waits| waits.timed_out > 0);
                if self.clock.recovery.is_over() || (search.ends_at_timeout && has_timed_out) {
                    return Ok(false);
                }
                self.clock.set_to(at_ms);
            }
            if plan.has_storm() {
                // Longer than the interval of heartbeats, and shorter than the silence that starts an election.
                proxy.watch_messages(Duration::from_millis(search.failover_ms) * 2 / 5);
            }

            next = steps.end;
            self.execute(schedule, steps.clone())?;
            // However long the faults have waited, the calm after them has its full length.
            self.clock
                .set_to(schedule.steps[steps].iter().map(|step| step.heal_ms).max().unwrap_or(0));
        }
        Ok(true)
    }

    /// Closes one gap of the coverage after another. Gives up at the first one that stays, because
    /// closing the others would not help then.
    fn extend(&mut self) -> io::Result<()> {
        let mut tried: Vec<(Remedy, Instant)> = Vec::new();
        while !self.context.has_seen_violation()
            && let Some(remedy) = self.next_remedy()
        {
            self.context.facts.add_once(Fact::LoadExtended);
            if remedy == Remedy::Wait && self.await_operations() {
                continue;
            }

            let mut earlier = tried.iter().filter(|(other, _)| *other == remedy);
            let turn = earlier.clone().count();
            let has_extra_time =
                earlier.next().is_none_or(|(_, first)| first.elapsed() < EXTRA_TRIES_TIME);
            let Some(mut step) = self.step_for(&remedy, turn, has_extra_time) else { break };
            if !self.clock.wait_until(self.clock.now_ms() + GAP_MS) || !self.await_recovery() {
                break;
            }

            match remedy {
                Remedy::TestAim(_, Some(target)) => step.order.sort_by_key(|node| node.0 != target),
                _ => self.spare_leader(&mut step),
            }
            if matches!(remedy, Remedy::InjectLong(_) | Remedy::TestAim(..)) {
                step.order.sort_by_key(|node| !self.context.policy.roles.can_spare(&[node.0]));
            }
            tried.push((remedy, Instant::now()));
            self.clock.set_to(0);
            self.execute(&Schedule { steps: vec![step] }, 0..1)?;
        }
        Ok(())
    }

    fn next_remedy(&self) -> Option<Remedy> {
        let gaps = coverage::load_gaps(self.context.policy, &self.record());
        gaps.into_iter().next().map(|gap| gap.remedy)
    }

    /// The fault of a remedy, planned for the time 0; `None` if it was tried often enough. `turn`: the
    /// number of earlier tries.
    fn step_for(&self, remedy: &Remedy, turn: usize, has_extra_time: bool) -> Option<Step> {
        let has_tries = turn < TRIES;
        match *remedy {
            Remedy::Inject(request) if has_tries => Some(self.script.step(request, turn, 0)),
            Remedy::Repeat(ref fault) if has_tries => Some(self.repetition(fault.clone(), turn)),
            Remedy::TestAim(request, _) if request.kind.needs_failover => {
                let mut step = self.long_fault(request, turn);
                // The last try distinguishes a slow failover from none.
                if turn + 1 == TRIES {
                    step.heal_ms += self.context.policy.recovery_timeout.as_millis() as u64;
                }
                has_tries.then_some(step)
            }
            Remedy::InjectLong(request) | Remedy::TestAim(request, _)
                if has_tries || has_extra_time =>
            {
                Some(self.long_fault(request, turn))
            }
            _ => None,
        }
    }

    /// Returns a fault again, on another node. A fault of disks lasts ever longer, because a system may
    /// rarely sync or need more space.
    fn repetition(&self, fault: Fault, turn: usize) -> Step {
        let mut step = self.script.step_of(fault, turn, 0);
        if matches!(step.fault.kind().idle, Idle::Unused(_)) {
            step.heal_ms += DISK_STEP_MS * (turn as u64 + 1);
        }
        step
    }

    /// Returns a fault that leaves time for operations. Without an aim, it hits the leader and a
    /// follower in turn.
    fn long_fault(&self, mut request: FaultRequest, turn: usize) -> Step {
        if request.aim.is_none() {
            request = FaultRequest::of_one_node(request.kind, turn.is_multiple_of(2));
        }
        let step = self.script.step(request, turn, 0);
        Step { heal_ms: self.script.long_ms(&step.fault), ..step }
    }

    fn execute(&mut self, schedule: &Schedule, steps: Range<usize>) -> io::Result<()> {
        let Some(commands) = self.context.commands.filter(|commands| commands.delays_faults())
        else {
            return self.execute_on_time(schedule, steps);
        };
        if !self.context.policy.has_client {
            // Nothing uses the disk while the commands pause.
            self.context.nodes.stop_waiting_for_calls();
        }
        let mut next = steps.start;
        while next < steps.end {
            let first = next;
            let Step { at_ms, mut heal_ms, .. } = schedule.steps[first];
            next += 1;
            // Written faults that overlap share one pause of the commands.
            while let Some(step) = schedule.steps[..steps.end].get(next)
                && step.line.is_some()
                && step.at_ms < heal_ms
            {
                heal_ms = heal_ms.max(step.heal_ms);
                next += 1;
            }

            if !self.clock.wait_until(at_ms) {
                break;
            }
            commands.pause(&|| self.clock.recovery.is_over());
            if self.clock.recovery.is_over() {
                break;
            }
            self.clock.set_to(at_ms);
            self.execute_on_time(schedule, first..next)?;
            // However long the fault has taken, the commands get the planned time until the next one.
            self.clock.set_to(heal_ms);
            commands.resume();
        }
        Ok(())
    }

    /// Pauses the load, from the planned start of a step until it has really started.
    fn await_idle_nodes(&mut self, step: &Step) {
        if self.clock.wait_until(step.at_ms) {
            self.context.recorder.pause_load();
            self.clock.recovery.sleep_until(Instant::now() + IDLE_TIME);
            self.clock.set_to(step.at_ms);
        }
    }

    fn execute_on_time(&mut self, schedule: &Schedule, steps: Range<usize>) -> io::Result<()> {
        if self.faults.steps.is_empty()
            && let Some(first) = schedule.steps[steps.clone()].first()
            && self.context.plan.is_outage(first)
        {
            self.await_idle_nodes(first);
        }

        let RunContext { mut nodes, proxy, recorder, .. } = *self.context;
        let context = self.context;
        let mut record_event = |event: Event| {
            // Frozen nodes do not recover when the nemesis heals its faults.
            if !(context.nodes.is_frozen() && matches!(event.kind, EventKind::Healed { .. })) {
                self.faults.record(event, schedule, &self.script, recorder);
            }
        };
        faults::execute(schedule, steps, &mut nodes, proxy, &mut self.clock, &mut record_event)
    }

    /// Makes a targeted fault of one node affect a follower: the leader has a fault of its own.
    fn spare_leader(&self, step: &mut Step) {
        let RunContext { plan, nodes, profile, .. } = self.context;
        let kind = step.fault.kind();
        let is_aimed = plan.requests_of(kind).iter().any(|request| request.aim.is_some());
        let hits_one_node = FaultRequest::of_one_node(kind, false).is_met_by(&step.fault);
        if profile.finds_leader && !is_aimed && hits_one_node {
            let leader = nodes.leader(0);
            step.order.sort_by_key(|node| Some(*node) == leader);
        }
    }

    fn await_recovery(&mut self) -> bool {
        self.clock.recovery.await_recovery(self.faults.take_outage())
    }

    /// Waits until a load without faults no longer helps. Returns `false` if that takes too long.
    fn await_operations(&self) -> bool {
        let timeout = self.context.policy.recovery_timeout;
        self.clock
            .recovery
            .wait_for(timeout, POLL_INTERVAL, || self.next_remedy() != Some(Remedy::Wait))
    }
}

impl ScheduleClock<'_> {
    fn set_to(&mut self, at_ms: u64) {
        self.set = Instant::now();
        self.at_ms = at_ms;
    }
}

impl RunClock for ScheduleClock<'_> {
    fn now_ms(&self) -> u64 {
        self.at_ms + self.set.elapsed().as_millis() as u64
    }

    fn wait_until(&mut self, at_ms: u64) -> bool {
        let after = Duration::from_millis(at_ms.saturating_sub(self.at_ms));
        self.recovery.sleep_until(self.set + after)
    }

    fn await_write(&mut self, timeout: Duration) -> bool {
        self.recorder.await_write(timeout)
    }

    fn await_write_after_fault(&mut self, timeout: Duration) -> bool {
        self.recorder.await_write_after_fault(timeout)
    }

    fn await_write_through(&mut self, bottleneck: Bottleneck) {
        self.recovery.await_write_through(bottleneck);
    }

    fn note_wait(&mut self, event: &'static str, has_timed_out: bool) {
        let waits = self.waits.entry(event.to_string()).or_default();
        waits.all += 1;
        waits.timed_out += u64::from(has_timed_out);
    }
}
