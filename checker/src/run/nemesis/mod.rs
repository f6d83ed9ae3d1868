//! The nemesis: hands the actions of a run to the executor, and then further faults until the load covers enough.
//!
//! The executor injects and heals. This directory performs the waits that the actions state, and records each fault with
//! its effect. It gets a [`NemesisPlan`], and does not know whether the faults were drawn or written.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

use fault_log::FaultLog;
use quorate_client::wire::NodeId;
use quorate_harness::faults::{
    self, Action, Cluster, Condition, Effect, Event, EventKind, FaultRequest, GAP_MS, Idle,
    LineState, Run, RunClock, Schedule, Step, Wait,
};
use quorate_harness::load::{ProbeControl, Tally};
use quorate_harness::service::Demand;
use recovery::{POLL_INTERVAL, Recovery};
pub(super) use schedule_lines::ScheduleLines;

use super::context::{RunContext, starvation};
use super::progress;
use super::replicas::audit::Auditor;
use crate::plan::{Coverage, DiskPlan, NemesisPlan, ProgressClaim};
use crate::verdict::coverage::{self, Extension};
use crate::verdict::record::{Fact, LoadRecord, Waits};

mod cuts;
mod damage;
mod fault_log;
mod floods;
mod recovery;
mod schedule_lines;
pub(super) mod writers;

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
pub(super) struct Nemesis<'a> {
    context: &'a RunContext<'a>,
    plan: &'a NemesisPlan<'a>,
    disks: &'a DiskPlan<'a>,
    started: Instant,
    recovery: Recovery<'a>,
    auditor: Auditor<'a>,
    /// The steps that the executor has at present.
    steps: Vec<Step>,
    /// The waits of triggers so far, by their event.
    waits: BTreeMap<String, Waits>,
    has_left_sweep: bool,
    lines: ScheduleLines<'a>,
    probes: Option<ProbeControl>,
    /// The latest arguments of [`ProbeControl::demand`].
    demand: Option<Demand>,
    stopped_nodes: Vec<u16>,
    idle_heals: Vec<(u32, u16)>,
}

impl<'a> Nemesis<'a> {
    pub(super) fn new(
        context: &'a RunContext<'a>,
        plan: &'a NemesisPlan<'a>,
        disks: &'a DiskPlan<'a>,
        lines: ScheduleLines<'a>,
        is_over: &'a AtomicBool,
        probes: Option<ProbeControl>,
    ) -> Nemesis<'a> {
        Nemesis {
            context,
            plan,
            disks,
            started: Instant::now(),
            recovery: Recovery::new(context, plan, lines.narrator, is_over),
            auditor: Auditor::new(context, plan.audits),
            steps: Vec::new(),
            waits: BTreeMap::new(),
            has_left_sweep: false,
            lines,
            probes,
            demand: None,
            stopped_nodes: Vec::new(),
            idle_heals: Vec::new(),
        }
    }

    /// Executes the schedule, waits for the time limit, and extends the load. Call it in the main
    /// thread, because restarted nodes end with the thread that starts them.
    pub(super) fn run(&mut self) -> io::Result<()> {
        let result = self.run_faults();
        self.probes = None;
        result
    }

    fn run_faults(&mut self) -> io::Result<()> {
        let plan = self.plan;
        let RunContext { load, policy, recorder, .. } = self.context;
        if policy.awaits_first_write {
            let has_written = || recorder.keys_without_write(load.keys).len() < load.keys;
            self.recovery.wait_for(FIRST_WRITE_TIMEOUT, Duration::from_millis(1), has_written);
            if self.never_writes() {
                self.context.facts.add(Fact::NeverWritten);
                return self.recovery.result();
            }
            self.recovery.read_unused_nodes();
            if plan.finds_writers && !self.recovery.is_over() {
                writers::find(self.context);
            }
        }

        let is_complete =
            self.execute(&plan.faults.schedule, &plan.actions)? || self.has_left_sweep;
        self.lines.record_if_starved();
        let has_reached_limit =
            is_complete && self.wait_until(self.now_ms() + self.end_ms() - load.time_limit_ms);
        if has_reached_limit && plan.may_extend {
            self.extend()?;
        }
        // The restart before the final reads could cure a node that is stuck, or has lost data.
        if !self.context.has_seen_violation() {
            if plan.awaits_last_recovery {
                self.recovery.await_end_of_outages();
            }
            self.audit();
        }
        if let Some((_, outage)) = coverage::too_long_outage(policy, &self.load_record())
            && let Some(fact) = starvation::find(self.context, None)
        {
            self.context.facts.add_at(outage.time_ns.start, fact);
        }
        self.recovery.result()
    }

    /// The record of the load so far.
    pub(crate) fn load_record(&self) -> LoadRecord {
        let RunContext { load, policy, proxy, recorder, sizes, facts, .. } = self.context;
        let faults = self.recovery.faults.borrow();
        let availability = recorder.availability();
        let mut measured = recorder.with_service(|service, now_ns| LoadRecord {
            availability: availability.with_outages(service, now_ns),
            outages: service.list(now_ns),
            claimed_outages: progress::claimed_outages(policy, service, now_ns),
            longest_gap_ns: service.longest_write_gap(now_ns),
            ..LoadRecord::default()
        });
        // A node that has exited, even if it may, gets the recovery time.
        if !facts.any(|fact| matches!(fact, Fact::NodeExited { .. } | Fact::SupervisedExit { .. }))
        {
            let calm = recorder
                .with_service(|service, now_ns| progress::calm_outages(policy, service, now_ns));
            measured.claimed_outages.extend(calm);
        }
        LoadRecord {
            ok: recorder.totals().ok,
            unwritten_keys: recorder.keys_to_write(load.keys),
            are_links_unused: proxy.counters().values().all(|counts| counts.received == 0),
            are_disks_unused: super::disks::are_unused(self.context, self.disks),
            faults: faults.injected(),
            written_bytes: recorder.written_bytes() + sizes.total_bytes(),
            waits: self.waits.clone(),
            message_events: proxy.collected_events(),
            late_messages: proxy.drawn_late_counts(),
            steps: faults.steps.clone(),
            observations: self.lines.results().to_vec(),
            idle_heals: self.idle_heals.clone(),
            ..measured
        }
    }

    /// Waits for the first write until the recovery timeout.
    fn never_writes(&self) -> bool {
        let RunContext { policy, recorder, .. } = self.context;
        let has_written = || recorder.written_bytes() > 0;
        let timeout = policy.recovery_timeout.saturating_sub(FIRST_WRITE_TIMEOUT);
        !has_written()
            && self.plan.needs_first_write
            && !self.recovery.wait_for(timeout, POLL_INTERVAL, has_written)
            && !self.recovery.is_over()
    }

    fn audit(&mut self) {
        if !self.recovery.is_over() {
            self.auditor.audit();
        }
    }

    /// The end of the load in the time of the schedule, unless it is extended.
    fn end_ms(&self) -> u64 {
        // A kill at the very end would cure a server just as the final restart does.
        const LOAD_AFTER_RESTART_MS: u64 = 5_000;
        let RunContext { load, commands, .. } = self.context;
        if !commands.is_some_and(|commands| commands.forbids_restart()) {
            return load.time_limit_ms;
        }
        let restarts =
            self.plan.faults.schedule.faults().filter(|step| step.fault.kind().restart.is_some());
        restarts.map(|step| step.heal_ms + LOAD_AFTER_RESTART_MS).fold(load.time_limit_ms, u64::max)
    }

    /// Closes one gap of the coverage after another. Gives up at the first one that stays, because
    /// closing the others would not help then.
    fn extend(&mut self) -> io::Result<()> {
        let mut tried: Vec<(Extension, Instant)> = Vec::new();
        while !self.context.has_seen_violation()
            && let Some(extension) = self.next_extension()
        {
            self.context.facts.add_once(Fact::LoadExtended);
            if extension == Extension::Wait && self.await_operations() {
                continue;
            }

            let mut earlier = tried.iter().filter(|(other, _)| *other == extension);
            let turn = earlier.clone().count();
            let has_extra_time =
                earlier.next().is_none_or(|(_, first)| first.elapsed() < EXTRA_TRIES_TIME);
            let Some(step) = self.step_for(&extension, turn, has_extra_time) else { break };
            let plan = self.plan;
            let policy = self.context.policy;
            let mut actions =
                vec![Action::SetClock(0), Action::At(GAP_MS), Action::Await(Wait::Recovery)];
            let has_node =
                matches!(extension, Extension::TestAim(ProgressClaim { node: Some(_), .. }));
            let spare = step.order.iter().filter(|node| policy.roles.can_spare(&[node.0]));
            if !has_node
                && spare.count() != 1
                && policy.load.finds_leader
                && plan.faults.spares_leader(&step)
            {
                actions.push(Action::SpareLeader);
            }
            actions.push(Action::SetClock(0));
            let schedule = Schedule { steps: vec![step] };
            actions.extend(plan.faults.round(plan.pauses_commands, &schedule, 0..1, &[]));

            tried.push((extension, Instant::now()));
            if !self.execute(&schedule, &actions)? {
                break;
            }
        }
        Ok(())
    }

    fn next_extension(&self) -> Option<Extension> {
        if self.context.policy.coverage == Coverage::Shared {
            return coverage::extension_of_seed(self.context.policy, &self.load_record());
        }
        let gaps = coverage::load_gaps(self.context.policy, &self.load_record());
        gaps.into_iter().next().map(|gap| gap.extension)
    }

    /// The fault of an extension, planned for the time 0; `None` if it was tried often enough. `turn`: the
    /// number of earlier tries.
    fn step_for(&self, extension: &Extension, turn: usize, has_extra_time: bool) -> Option<Step> {
        let plan = self.plan;
        let test =
            |claim: ProgressClaim| claim.test(&plan.script, &self.context.policy.roles, turn);
        let has_tries = turn < TRIES;
        match *extension {
            Extension::Inject(request) if has_tries => Some(plan.script.step(request, turn, 0)),
            Extension::Repeat(ref fault) if has_tries => {
                let mut step = plan.script.step_of(fault.clone(), turn, 0);
                // A system may rarely sync or need more space.
                if matches!(fault.kind().idle, Idle::Unused(_)) {
                    step.heal_ms += DISK_STEP_MS * (turn as u64 + 1);
                }
                Some(step)
            }
            Extension::TestAim(claim) => {
                let has_extra_try =
                    has_extra_time && !plan.acts_as(claim.request.kind).needs_failover;
                (has_tries || has_extra_try).then(|| test(claim))
            }
            Extension::InjectLong(mut request) if has_tries || has_extra_time => {
                // Without an aim, it hits the leader and a follower in turn.
                let in_turn = FaultRequest::of_one_node(request.kind, turn.is_multiple_of(2));
                request.aim = request.aim.or(in_turn.aim);
                Some(Step { awaits_progress: false, ..test(ProgressClaim { request, node: None }) })
            }
            _ => None,
        }
    }

    fn execute(&mut self, schedule: &Schedule, actions: &[Action]) -> io::Result<bool> {
        let RunContext { mut nodes, proxy, .. } = *self.context;
        self.steps.clone_from(&schedule.steps);
        faults::execute(schedule, actions, &mut nodes, proxy, self)
    }

    /// Records a change of the faults. The lines that have held are checked again before it.
    fn change_faults(&mut self, change: impl FnOnce(&mut FaultLog<'_>)) {
        self.lines.end_watches(self.recovery.faults.get_mut().active());
        change(self.recovery.faults.get_mut());
        self.update_demand();
    }

    fn update_demand(&mut self) {
        let Some(probes) = &self.probes else { return };
        let RunContext { policy, recorder, .. } = self.context;
        let faults = self.recovery.faults.get_mut().active();
        let demand =
            progress::demand(policy, faults, self.lines.demand(), self.demand, recorder.now_ns());
        let stopped = self.recovery.faults.get_mut().stopped_nodes();
        if (demand, &stopped) != (self.demand, &self.stopped_nodes) {
            probes.demand(demand, stopped.clone());
        }
        self.demand = demand;
        self.stopped_nodes = stopped;
    }

    /// Waits until a load without faults no longer helps. Returns `false` if that takes too long.
    fn await_operations(&self) -> bool {
        let timeout = self.context.policy.pace.coverage_timeout;
        self.recovery
            .wait_for(timeout, POLL_INTERVAL, || self.next_extension() != Some(Extension::Wait))
    }
}

impl RunClock for Nemesis<'_> {
    fn now_ms(&self) -> u64 {
        self.started.elapsed().as_millis() as u64
    }

    fn wait_until(&mut self, at_ms: u64) -> bool {
        self.recovery.sleep_until(self.started + Duration::from_millis(at_ms))
    }
}

impl Run for Nemesis<'_> {
    fn record(&mut self, event: Event, effect: Effect) {
        // Frozen nodes do not recover when the nemesis heals its faults.
        if self.context.nodes.is_frozen() && matches!(event.kind, EventKind::Healed { .. }) {
            return;
        }
        self.recovery.faults.get_mut().has_lasting_damage = self.recovery.has_lasting_damage();
        let step = self.steps[event.step].clone();
        if matches!(event.kind, EventKind::Started { .. }) {
            self.lines.note_leader();
        }
        if matches!(event.kind, EventKind::Started { .. } | EventKind::Healed { .. }) {
            self.change_faults(|faults| faults.record(event, &step, effect));
        } else {
            self.recovery.faults.get_mut().record(event, &step, effect);
            self.update_demand();
        }
    }

    fn record_effect(&mut self, step: usize, effect: Effect) {
        self.recovery.faults.get_mut().change(step, effect);
        self.update_demand();
    }

    fn record_release(&mut self, step: usize) {
        self.change_faults(|faults| faults.release(step));
    }

    fn record_freed(&mut self, step: usize, nodes: &[u16]) {
        self.change_faults(|faults| faults.free(step, nodes));
    }

    fn record_idle_heal(&mut self, line: u32, node: u16) {
        let text = format!("heal n{node}; no fault holds it, so the step has no effect");
        self.lines.narrator.add_step(self.context.recorder.now_ns(), text);
        self.idle_heals.push((line, node));
    }

    fn observe(&mut self, line: u32, condition: Condition, start_ms: Range<u64>) -> LineState {
        let origin = self.started - self.context.recorder.started();
        let in_history = |time_ms| (origin + Duration::from_millis(time_ms)).as_nanos() as u64;
        let reached_ns = self.recovery.faults.get_mut().before_command(in_history(start_ms.start));
        let start_ns = reached_ns..in_history(start_ms.end);
        let state =
            self.lines.observe(line, condition, start_ns, self.recovery.faults.get_mut().active());
        self.update_demand();
        state
    }

    fn leader(&mut self, _: &mut dyn Cluster, step: usize) -> Option<NodeId> {
        let nodes = self.context.nodes;
        let found = self.lines.leaders.find(nodes, (step % nodes.system().groups().len()) as u64);
        found.or_else(|| self.lines.hidden_leader(self.recovery.faults.get_mut().active()))
    }

    fn wait(&mut self, wait: Wait) -> bool {
        let RunContext { policy, nodes, proxy, recorder, commands, .. } = self.context;
        match (wait, commands) {
            (Wait::Service, _) => {
                let absent =
                    coverage::absent_function(policy, &Tally::default(), &recorder.totals().ok);
                return absent.is_none() || self.recovery.await_recovery();
            }
            (Wait::Recovery, _) => return self.recovery.await_recovery(),
            (Wait::Calm, _) => {
                if !self.recovery.await_every_node() {
                    return false;
                }
                self.audit();
                if self.plan.ends_at_timeout && self.waits.values().any(|waits| waits.timed_out > 0)
                {
                    return false;
                }
            }
            (Wait::IdleLoad, _) => {
                recorder.pause_load();
                self.recovery.sleep_until(Instant::now() + IDLE_TIME);
            }
            (Wait::CommandsPaused, Some(commands)) => {
                if !policy.has_client() {
                    // Nothing uses the disk while the commands pause.
                    nodes.stop_waiting_for_calls();
                }
                commands.pause(&|| self.recovery.is_over());
            }
            (Wait::CommandsResumed, Some(commands)) => commands.resume(),
            (Wait::MessagesWatched, _) => {
                // Longer than the interval of heartbeats, and shorter than the silence that starts an election.
                proxy.watch_messages(self.plan.storm_failover * 2 / 5);
            }
            (Wait::TimeForSweep, _) => {
                self.has_left_sweep =
                    self.plan.may_shorten_sweep && recorder.started().elapsed() > SWEEP_END;
                return !self.has_left_sweep;
            }
            (Wait::Progress(step), _) => self.recovery.await_progress(step),
            (Wait::WriteThrough(bottleneck), _) => self.recovery.await_write_through(bottleneck),
            (Wait::CommandsPaused | Wait::CommandsResumed, None) => {}
        }
        !self.recovery.is_over()
    }

    fn await_write(&mut self, timeout: Duration, is_after_fault: bool) -> bool {
        self.context.recorder.await_write(timeout, is_after_fault)
    }

    fn note_wait(&mut self, event: &'static str, has_timed_out: bool) {
        let waits = self.waits.entry(event.to_string()).or_default();
        waits.all += 1;
        waits.timed_out += u64::from(has_timed_out);
    }
}
