//! Runs the user's own commands. Each run of a command is one operation of the history.
//!
//! ```text
//!   one first_ ─► drivers and anytime_, under faults ─► heal ─► one eventually_ or finally_
//! ```
//!
//! The operation type is `run-command`, and `results.json` has the counts under `commands`.
//! Commands often start at the same moment, so that even short ones overlap. A run is vacuous if
//! its commands have tested too little, for example if no load command succeeded.

use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::{self, Scope};
use std::time::{Duration, Instant};

use fastrand::Rng;
use quorate_harness::assertions::Assertions;
use quorate_harness::load::Recorder;
use quorate_harness::nodes::{CommandKind, Nodes, TestCommand, TestCommands};
use quorate_lab::lock::lock;
use quorate_lab::sandbox::Job;

use super::context::facts::Facts;
use crate::error::Error;
use crate::plan::CommandsPlan;
use crate::verdict::record::{CommandRecord, Fact};

mod ending;
mod process;

/// Interval at which a wait for commands checks whether it is cancelled.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

const DRIVERS: [CommandKind; 3] =
    [CommandKind::ParallelDriver, CommandKind::SerialDriver, CommandKind::SingletonDriver];

/// Whether the run of a seed is sure to start the command `name`. `names`: all commands, ascending.
pub(crate) fn has_turn(name: &str, names: &[&str], seed: u64) -> bool {
    let of_kinds = |kinds: &[CommandKind]| {
        let has_kind =
            |name: &&str| CommandKind::of(name).is_some_and(|kind| kinds.contains(&kind));
        Vec::from_iter(names.iter().copied().filter(has_kind))
    };
    let chosen = match CommandKind::of(name) {
        Some(CommandKind::First) => Rng::with_seed(seed).choice(of_kinds(&[CommandKind::First])),
        Some(kind) if kind.is_driver() => Rng::with_seed(!seed).choice(of_kinds(&DRIVERS)),
        Some(kind) if kind.is_ending() => {
            let endings = of_kinds(&[CommandKind::Eventually, CommandKind::Finally]);
            Some(endings[seed as usize % endings.len()])
        }
        _ => Some(name),
    };
    chosen == Some(name)
}

/// The commands of one run.
pub(super) struct CommandRunner<'a> {
    commands: &'a TestCommands,
    plan: CommandsPlan,
    nodes: &'a Nodes,
    recorder: &'a Recorder,
    facts: &'a Facts,
    assertions: &'a Assertions,
    log: PathBuf,
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Default)]
struct State {
    /// Each with its position in [`TestCommands::all`].
    running: Vec<(usize, Arc<Job>)>,
    /// One for each command, in the same order.
    records: Vec<CommandRecord>,
    /// Number of serial drivers that wait. No parallel one starts meanwhile, or they might wait forever.
    waiting_serial: usize,
    is_paused: bool,
    is_load_over: bool,
}

/// Ends all commands on drop, so that their threads end even after an error or a panic.
struct EndOnDrop<'a>(&'a CommandRunner<'a>);

impl Drop for EndOnDrop<'_> {
    fn drop(&mut self) {
        self.0.end_load();
        self.0.kill_running();
    }
}

impl<'a> CommandRunner<'a> {
    /// `None` if the system has no commands. `log`: the file for their output.
    pub(super) fn new(
        plan: CommandsPlan,
        nodes: &'a Nodes,
        recorder: &'a Recorder,
        facts: &'a Facts,
        assertions: &'a Assertions,
        log: PathBuf,
    ) -> Option<CommandRunner<'a>> {
        let commands = nodes.system().features().test_commands?;
        let records =
            commands.all.iter().map(|command| CommandRecord::new(&command.name, command.kind));
        let state = Mutex::new(State { records: records.collect(), ..State::default() });
        Some(CommandRunner {
            commands,
            plan,
            nodes,
            recorder,
            facts,
            assertions,
            log,
            state,
            changed: Condvar::new(),
        })
    }

    /// Runs one of the `first_` commands. Returns whether the load may start.
    pub(crate) fn run_first(&self, is_cancelled: &dyn Fn() -> bool) -> bool {
        let chosen = Rng::with_seed(self.plan.seed).choice(self.of_kinds(&[CommandKind::First]));
        let Some(index) = chosen else { return true };
        self.run_once(index, is_cancelled);
        self.state().records[index].succeeded > 0
    }

    /// Runs drivers and `anytime_` commands beside `phases`, until [`CommandRunner::end_load`]. No command
    /// outlives this call.
    pub(crate) fn drive_during(
        &self,
        phases: impl FnOnce() -> Result<(), Error>,
    ) -> Result<(), Error> {
        thread::scope(|scope| {
            let _end = EndOnDrop(self);
            self.start_load(scope).map_err(Error::io("the thread of a command"))?;
            phases()
        })
    }

    fn start_load<'scope>(&'scope self, scope: &'scope Scope<'scope, '_>) -> io::Result<()> {
        use CommandKind::{Anytime, ParallelDriver, SerialDriver, SingletonDriver};
        let mut random = Rng::with_seed(!self.plan.seed);
        let driver = random.choice(self.of_kinds(&DRIVERS));
        let singleton = driver.filter(|index| self.command(*index).kind == SingletonDriver);
        let repeated = if singleton.is_some() {
            self.of_kinds(&[Anytime])
        } else {
            self.of_kinds(&[ParallelDriver, SerialDriver, Anytime])
        };

        for lane in 0..self.plan.lanes {
            // Even the shortest load has a driver.
            let first = if lane == 0 { driver } else { None };
            let repeated = repeated.clone();
            let random = random.fork();
            thread::Builder::new()
                .spawn_scoped(scope, move || self.run_lane(lane, first, &repeated, random))?;
        }
        Ok(())
    }

    /// Waits until no command runs, and starts none until [`CommandRunner::resume`].
    pub(super) fn pause(&self, is_cancelled: &dyn Fn() -> bool) {
        self.state().is_paused = true;
        self.await_running(is_cancelled);
    }

    pub(super) fn resume(&self) {
        self.state().is_paused = false;
        self.changed.notify_all();
    }

    /// Starts no further command of the load.
    pub(crate) fn end_load(&self) {
        self.state().is_load_over = true;
        self.changed.notify_all();
    }

    /// Kills all commands, and waits until each is recorded.
    fn kill_running(&self) {
        let jobs = self.state().running.clone();
        for (_, job) in jobs {
            job.kill();
        }
        drop(self.changed.wait_while(self.state(), |state| !state.running.is_empty()));
    }

    /// Records the misspelt commands, and returns all programs that are not commands, in words.
    pub(crate) fn report_ignored(&self) -> Vec<String> {
        for (name, prefix) in &self.commands.misspelt {
            self.facts
                .add(Fact::TestCommandMisspelt { name: name.clone(), prefix: prefix.to_string() });
        }
        self.commands.ignored.iter().map(|name| format!("{name} among the commands")).collect()
    }

    pub(super) fn records(&self) -> Vec<CommandRecord> {
        self.state().records.clone()
    }

    /// Runs `first`, and then draws from `repeated`, with random pauses.
    fn run_lane(&self, lane: usize, mut first: Option<usize>, repeated: &[usize], mut random: Rng) {
        while let Some(index) = first.take().or_else(|| random.choice(repeated).copied()) {
            let mut state = self.await_turn(self.command(index).kind);
            if state.is_load_over {
                return;
            }
            let started = self.start(index, lane, &mut state);
            drop(state);
            if let Some(started) = started {
                self.finish(started);
            }

            // Lanes wake at the same moments. Otherwise short commands would hardly ever overlap.
            let interval = self.plan.pause;
            let now = self.recorder.started().elapsed();
            let next_tick = (now.div_duration_f64(interval) + random.f64()).ceil();
            let pause = interval.mul_f64(next_tick).saturating_sub(now);
            drop(self.changed.wait_timeout_while(self.state(), pause, |state| !state.is_load_over));
        }
    }

    /// Waits until a command of this kind may start, or the load is over.
    fn await_turn(&self, kind: CommandKind) -> MutexGuard<'_, State> {
        let must_wait = |state: &mut State| {
            let mut running = state.running.iter().map(|(index, _)| self.command(*index).kind);
            let is_excluded = match kind {
                CommandKind::SerialDriver => running.any(CommandKind::is_driver),
                CommandKind::ParallelDriver => {
                    state.waiting_serial > 0
                        || running.any(|other| other == CommandKind::SerialDriver)
                }
                _ => false,
            };
            !state.is_load_over && (state.is_paused || is_excluded)
        };
        let serial_count = usize::from(kind == CommandKind::SerialDriver);
        let mut state = self.state();
        state.waiting_serial += serial_count;
        let mut state =
            self.changed.wait_while(state, must_wait).unwrap_or_else(PoisonError::into_inner);
        state.waiting_serial -= serial_count;
        state
    }

    fn run_once(&self, index: usize, is_cancelled: &dyn Fn() -> bool) {
        if is_cancelled() {
            return;
        }
        let Some(started) = self.start(index, 0, &mut self.state()) else { return };
        thread::scope(|scope| {
            scope.spawn(|| self.finish(started));
            self.await_running(is_cancelled);
            self.kill_running();
        });
    }

    /// Waits until no command runs. At the timeout, records and kills those that do.
    fn await_running(&self, is_cancelled: &dyn Fn() -> bool) {
        if let Some(index) = self.find_overdue(is_cancelled) {
            let name = self.command(index).name.clone();
            let timeout_ms = self.commands.timeout.as_millis() as u64;
            self.facts.add_once(Fact::TestCommandTimedOut { name, timeout_ms });
            self.kill_running();
        }
    }

    /// Waits until no command runs. At the timeout, returns the position of one that does.
    fn find_overdue(&self, is_cancelled: &dyn Fn() -> bool) -> Option<usize> {
        let deadline = Instant::now() + self.commands.timeout;
        while !is_cancelled() {
            let waited = self
                .changed
                .wait_timeout_while(self.state(), POLL_INTERVAL, |state| !state.running.is_empty());
            let (state, _) = waited.unwrap_or_else(PoisonError::into_inner);
            let &(index, _) = state.running.first()?;
            if Instant::now() >= deadline {
                return Some(index);
            }
        }
        None
    }

    /// The positions of the commands of these kinds.
    fn of_kinds(&self, kinds: &[CommandKind]) -> Vec<usize> {
        (0..self.commands.all.len())
            .filter(|index| kinds.contains(&self.command(*index).kind))
            .collect()
    }

    fn command(&self, index: usize) -> &TestCommand {
        &self.commands.all[index]
    }

    fn state(&self) -> MutexGuard<'_, State> {
        lock(&self.state)
    }
}
