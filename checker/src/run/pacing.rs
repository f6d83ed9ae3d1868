//! Injects the faults of a run: its schedule, and then further faults until the load proves enough.
//!
//! Drawn faults follow the clock, and may overlap. A chosen fault waits until the system has recovered
//! from the previous one, and the clock of the schedule stands still meanwhile.

use std::cell::OnceCell;
use std::io;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use super::context::RunContext;
use super::faults::Faults;
use crate::faults::{
    self, Event, EventKind, Fault, FaultRequest, GAP_MS, Idle, RunClock, Schedule, Script, Step,
};
use crate::load;
use crate::nodes::Health;
use crate::verdict::coverage::{Demands, Evidence, Remedy};

/// How long the first fault waits for a successful write.
const FIRST_WRITE_MS: u64 = 10_000;

/// How long a healed system may take to serve clients again, in addition to its failover.
const RECOVERY_MS: u64 = 30_000;

/// A sweep ends this long after the start of its run. With slow recoveries, the next seed is a better use of time.
const SWEEP_END: Duration = Duration::from_secs(120);

/// Number of further faults with which a run tries to close one gap.
const TRIES: usize = 3;

/// For this long, a run tries more often to let enough operations succeed, as a slow machine needs.
const LONGER_MS: u64 = 30_000;

/// How much longer a fault of disks lasts each time that it is repeated.
const DISK_STEP_MS: u64 = 3_000;

/// Interval at which a wait checks the operations.
const LOOK_MS: u64 = 50;

/// Interval at which a wait looks after nodes whose disks have failed, and the time that they get to serve
/// again, in addition to their failover.
const TENDING: Duration = Duration::from_millis(200);
const GRACE: Duration = Duration::from_secs(2);

/// The state that the threads of a load share.
#[derive(Default)]
pub(crate) struct Progress {
    /// Whether the load is over.
    pub is_over: AtomicBool,
    /// Whether a violation was found.
    pub is_violated: AtomicBool,
}

/// The nemesis of a run.
pub(crate) struct Pacing<'a> {
    context: &'a RunContext<'a>,
    progress: &'a Progress,
    demands: &'a Demands,
    script: Script,
    clock: WallClock<'a>,
    faults: Faults,
    /// Whether a chosen fault waits until all nodes are ready. Not after one such wait was in vain.
    awaits_nodes: bool,
    /// The reason why the system counts as not recovered, after which no fault is injected.
    pub stall: Option<String>,
    /// Whether the load has continued after its time limit.
    pub is_extended: bool,
}

/// The time of the schedule.
struct WallClock<'a> {
    /// The time `at_ms` of the schedule was at this moment.
    set: Instant,
    at_ms: u64,
    is_over: &'a AtomicBool,
    context: &'a RunContext<'a>,
    /// The failure of a restart after a fault of a disk. It ends the load.
    error: OnceCell<io::Error>,
}

impl<'a> Pacing<'a> {
    pub fn new(context: &'a RunContext<'a>, progress: &'a Progress, demands: &'a Demands) -> Self {
        let RunContext { settings, nodes, profile, .. } = context;
        Pacing {
            context,
            progress,
            demands,
            script: settings.script(),
            clock: WallClock {
                set: Instant::now(),
                at_ms: 0,
                is_over: &progress.is_over,
                context,
                error: OnceCell::new(),
            },
            faults: Faults::new(nodes.system().groups(), profile.survives_minority),
            awaits_nodes: true,
            stall: None,
            is_extended: false,
        }
    }

    /// Executes the schedule, waits for the time limit, and extends the load. Call it in the main
    /// thread, because restarted nodes end with the thread that starts them.
    pub fn run(&mut self) -> io::Result<()> {
        let RunContext { settings, recorder, .. } = self.context;
        // Before the first successful write, a fault can lose nothing.
        let keys = settings.keys;
        let has_writes =
            settings.workload.final_read.is_some() || !settings.workload.is_of_maelstrom();
        if has_writes && settings.as_maelstrom.is_none() {
            self.wait_for(FIRST_WRITE_MS, 1, || recorder.keys_without_write(keys).len() < keys);
        }
        self.clock.set_to(0);
        if self.follow_schedule()?
            && self.clock.wait_until(settings.time_limit_ms)
            && !settings.is_shrinking
            && settings.as_maelstrom.is_none()
        {
            self.extend()?;
        }
        self.context.record_notes();
        self.clock.error.take().map_or(Ok(()), Err)
    }

    /// What has happened so far.
    pub fn evidence(&self) -> Evidence {
        let are_links_unused =
            self.context.proxy.counters().values().all(|counts| counts.received == 0);
        self.faults.evidence(self.context.recorder, are_links_unused)
    }

    /// Executes all steps. Returns whether the load may continue.
    fn follow_schedule(&mut self) -> io::Result<bool> {
        let settings = self.context.settings;
        let mut schedule = settings.schedule.clone();
        let mut next = 0;
        while let Some(&Step { at_ms, .. }) = schedule.steps.get(next) {
            let is_late =
                self.context.recorder.started().elapsed() > SWEEP_END && !settings.is_replay;
            if is_late && settings.sweep_from_ms.is_some_and(|from| at_ms >= from) {
                self.clock.set_to(settings.time_limit_ms);
                break;
            }
            let is_chosen = |step: &Step| settings.is_chosen(step);
            let drawn = schedule.steps[next..].iter().take_while(|step| !is_chosen(step)).count();
            if drawn == 0 || next > 0 {
                if !self.clock.wait_until(at_ms) || !self.await_recovery() {
                    return Ok(false);
                }
                if drawn == 0 {
                    self.spare_leader(&mut schedule.steps[next]);
                }
                self.clock.set_to(at_ms);
            }
            let steps = next..next + drawn.max(1);
            next = steps.end;
            self.execute(&schedule, steps)?;
        }
        Ok(true)
    }

    /// Closes one gap after another. Gives up at the first one that stays, because the run is vacuous
    /// then.
    fn extend(&mut self) -> io::Result<()> {
        let (started, mut tried) = (Instant::now(), Vec::new());
        while !self.progress.is_violated.load(Ordering::Relaxed)
            && let Some(remedy) = self.next_remedy()
        {
            self.is_extended = true;
            let turn = tried.iter().filter(|earlier| **earlier == remedy).count();
            tried.push(remedy.clone());
            let is_early = started.elapsed() < Duration::from_millis(LONGER_MS);
            let step = match remedy {
                Remedy::Wait if self.await_operations() => continue,
                Remedy::Inject(request) if turn < TRIES => self.script.step(request, turn, 0),
                Remedy::Repeat(fault) if turn < TRIES => self.repeating(fault, turn),
                Remedy::Outlast(request) if turn < TRIES || is_early => {
                    self.outlasting(request, turn)
                }
                _ => break,
            };
            if !self.inject(step)? {
                break;
            }
        }
        Ok(())
    }

    fn next_remedy(&self) -> Option<Remedy> {
        // Phases with few keys may have taken the time of the others.
        let is_unwritten =
            !self.context.settings.phases.is_empty() && !self.context.keys_to_write().is_empty();
        let gaps = self.demands.gaps(&self.evidence());
        gaps.first().map(|gap| gap.remedy.clone()).or(is_unwritten.then_some(Remedy::Wait))
    }

    /// Returns a fault again, on another node. A fault of disks lasts ever longer, because a system may
    /// rarely sync or need more space.
    fn repeating(&self, fault: Fault, turn: usize) -> Step {
        let mut step = self.script.step_of(fault, turn, 0);
        if matches!(step.fault.kind().idle, Idle::Unused(_)) {
            step.heal_ms += DISK_STEP_MS * (turn as u64 + 1);
        }
        step
    }

    /// Returns a long fault that leaves a quorum, if `request` permits: in turn one of the leader and
    /// one of a follower.
    fn outlasting(&self, request: FaultRequest, turn: usize) -> Step {
        let of_one_node = FaultRequest::of_one_node(request.kind, turn.is_multiple_of(2));
        let step = self.script.step(request.aim.map_or(of_one_node, |_| request), turn, 0);
        Step { heal_ms: self.script.long_ms(&step.fault), ..step }
    }

    /// Executes a step that is planned for the time 0. Returns whether the load may continue.
    fn inject(&mut self, mut step: Step) -> io::Result<bool> {
        if !self.clock.wait_until(self.clock.now_ms() + GAP_MS) || !self.await_recovery() {
            return Ok(false);
        }
        self.spare_leader(&mut step);
        self.clock.set_to(0);
        self.execute(&Schedule { steps: vec![step] }, 0..1).map(|()| true)
    }

    fn execute(&mut self, schedule: &Schedule, steps: Range<usize>) -> io::Result<()> {
        let RunContext { nodes, proxy, recorder, .. } = self.context;
        let context = self.context;
        let mut events = |event: Event| {
            if !matches!(event.kind, EventKind::Started { .. }) {
                context.record_notes();
            }
            // Frozen nodes do not recover when the nemesis heals its faults.
            if !(nodes.is_frozen() && matches!(event.kind, EventKind::Healed { .. })) {
                self.faults.take(event, schedule, recorder);
            }
        };
        let (cluster, clock) = (&mut &**nodes, &mut self.clock);
        faults::execute(schedule, steps, cluster, proxy, clock, &mut events)
    }

    /// Makes a chosen fault of one node affect a follower: the leader has a fault of its own.
    fn spare_leader(&self, step: &mut Step) {
        let RunContext { settings, nodes, profile, .. } = self.context;
        let kind = step.fault.kind();
        let is_aimed = settings.requests_of(kind).iter().any(|request| request.aim.is_some());
        if profile.finds_leader
            && !is_aimed
            && FaultRequest::of_one_node(kind, false).is_met_by(&step.fault)
        {
            let leader = nodes.leader(0);
            step.order.sort_by_key(|node| Some(*node) == leader);
        }
    }

    /// Waits until no change of members is in progress, all nodes are ready, and operations of each
    /// kind succeed. Returns whether the next fault may start.
    fn await_recovery(&mut self) -> bool {
        let RunContext { nodes, recorder, .. } = self.context;
        let (patience_ms, demands) = (self.patience_ms(), self.demands);
        // A change may need all other nodes, so further faults could block it forever. The final
        // checks report a change that does not end.
        if !self.wait_for(patience_ms, LOOK_MS, || nodes.changing().is_none()) {
            return false;
        }
        let deadline = Instant::now() + Duration::from_millis(patience_ms);
        if self.awaits_nodes && self.faults.take_outage() {
            let mut waiting = nodes.ids();
            self.awaits_nodes = self.wait_for(patience_ms, LOOK_MS, || {
                waiting.retain(|id| !nodes.is_ready(*id));
                waiting.is_empty()
            });
        }
        let before = recorder.totals().ok;
        let absent = || demands.absent(&before, &recorder.totals().ok);
        let left_ms = deadline.saturating_duration_since(Instant::now()).as_millis() as u64;
        let serves = self.wait_for(left_ms.max(patience_ms / 3), LOOK_MS, || absent().is_none());
        if let Some(absent) = absent().filter(|_| !serves && !self.is_over()) {
            let seconds = patience_ms / 1_000;
            self.stall = Some(format!(
                "no {absent} operation succeeded within {seconds} s without faults, so no further \
                 fault was injected"
            ));
        }
        serves
    }

    /// Waits until a load without faults no longer helps. Returns `false` if that takes too long.
    fn await_operations(&self) -> bool {
        self.wait_for(self.patience_ms(), LOOK_MS, || self.next_remedy() != Some(Remedy::Wait))
    }

    fn patience_ms(&self) -> u64 {
        let start_ms =
            self.context.nodes.system().start_timeout().unwrap_or_default().as_millis() as u64;
        RECOVERY_MS.max(start_ms) + self.script.failover_ms
    }

    fn is_over(&self) -> bool {
        self.progress.is_over.load(Ordering::Relaxed)
    }

    /// Checks a condition every `look_ms`. Returns whether it held within `most_ms` and the load.
    fn wait_for(&self, most_ms: u64, look_ms: u64, mut holds: impl FnMut() -> bool) -> bool {
        let deadline = Instant::now() + Duration::from_millis(most_ms);
        let next_look = || Instant::now() + Duration::from_millis(look_ms);
        while !holds() {
            if Instant::now() >= deadline || !self.clock.sleep_until(next_look()) {
                return false;
            }
        }
        !self.is_over()
    }
}

impl WallClock<'_> {
    /// Waits, and meanwhile looks after the nodes whose disks have failed. Returns `false` if the load ends.
    fn sleep_until(&self, time: Instant) -> bool {
        let RunContext { settings, profile, nodes, recorder, .. } = self.context;
        while settings.has_disks() {
            let ((written, calm_since), grace) = (recorder.latest(), GRACE + profile.failover);
            if let Err(error) = nodes.tend(Some(Health { calm_since, written, grace })) {
                self.error.get_or_init(|| io::Error::other(error.to_string()));
                self.is_over.store(true, Ordering::Release);
            }
            self.context.record_notes();
            let look = Instant::now() + TENDING;
            if look >= time || !load::wait_until(look, self.is_over) {
                break;
            }
        }
        self.context.record_notes();
        load::wait_until(time, self.is_over)
    }

    fn set_to(&mut self, at_ms: u64) {
        (self.set, self.at_ms) = (Instant::now(), at_ms);
    }
}

impl RunClock for WallClock<'_> {
    fn now_ms(&self) -> u64 {
        self.at_ms + self.set.elapsed().as_millis() as u64
    }

    fn wait_until(&mut self, at_ms: u64) -> bool {
        let after = Duration::from_millis(at_ms.saturating_sub(self.at_ms));
        self.sleep_until(self.set + after)
    }
}
