//! The properties of a run that follow from its settings.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;
use quorate_consistency::internal::Weak;
use quorate_lab::internal::lock::lock;
use quorate_systems::maelstrom;
use quorate_systems::quorate::LocalCluster;
use quorate_systems::running::RunningSubject;

use crate::checking;
use crate::described::Source;
use crate::error::Error;
use crate::faults::{self, Kind, Needs, Schedule};
use crate::history::Keyed;
use crate::nodes::clocks::Library;
use crate::nodes::subject::{Profile, Subject};
use crate::stdio;
use crate::storage::{RunDir, Settings};
use crate::transactions::Level;
use crate::workloads::{Generator, Phases, RateLimit, SeenValues};

/// The default directory for results.
pub const DEFAULT_STORE: &str = "store";

/// The most kinds of faults that the name of a run lists.
const NAMED_KINDS_MAX: usize = 3;

/// Beside clients: the most commands that run at the same time, and the mean pause after each.
const LANES_BESIDE_CLIENTS: usize = 2;
const PAUSE_BESIDE_CLIENTS: Duration = Duration::from_secs(1);

impl Settings {
    /// Duration of the load.
    pub fn time_limit(&self) -> Duration {
        Duration::from_millis(self.time_limit_ms)
    }

    /// Lets the load vary, in phases that depend on the seed.
    pub fn draw_phases(&mut self) {
        // A single program that takes one request after another has no races to provoke.
        let is_serial = self.nodes == 1 && self.system.as_ref().is_some_and(Source::is_embedded);
        let peak_rate = if is_serial { self.rate } else { self.workload.peak_rate };
        self.phases = Phases::draw(self.seed, self.rate, peak_rate, self.keys);
    }

    /// Returns the settings of the same new test with another seed.
    pub fn with_seed(&self, seed: u64) -> Settings {
        let mut settings = Settings { seed, command: self.command_with_seed(seed), ..self.clone() };
        if seed != self.seed && !self.phases.is_empty() {
            settings.draw_phases();
        }
        settings
    }

    /// The command line of the same new test with another seed.
    pub fn command_with_seed(&self, seed: u64) -> String {
        self.command.replacen(&format!(" --seed {}", self.seed), &format!(" --seed {seed}"), 1)
    }

    /// Selects the kinds of faults, and draws the schedule of a new run. `ids`: all nodes. `disks`: fails
    /// with the reason if this machine cannot simulate disks. Returns the library that sets clocks, if
    /// the run needs it.
    pub fn complete(
        &mut self,
        ids: &[NodeId],
        disks: impl FnOnce() -> Result<(), String>,
    ) -> Result<Option<Library>, Error> {
        let library = self.select_faults(disks)?;
        if !self.is_replay && self.search.is_none() {
            self.schedule = faults::draw(self.seed, &self.options(ids));
        }
        let promise = self.profile().promises.remove(self.workload.name);
        self.consistency = Level::all().find(|level| Some(level.name()) == promise);
        Ok(library)
    }

    /// Replaces the faults, and sets the kinds to theirs.
    pub(crate) fn set_schedule(&mut self, schedule: Schedule) {
        self.nemesis = schedule.kinds();
        self.schedule = schedule;
    }

    /// Whether the run is a seed of a search, and no replay of one. Most such runs are removed at once.
    pub(crate) fn is_new_search_seed(&self) -> bool {
        let repeats = self.deterministic.as_ref().is_some_and(|mode| mode.repeats.is_some());
        self.search.is_some() && !self.is_replay && !repeats
    }

    /// Whether its command gives the same test. That of a replay or of a continuation does not.
    pub(crate) fn follows_from_seed(&self) -> bool {
        !self.is_replay && self.search.as_ref().is_none_or(|search| search.continued_by.is_none())
    }

    /// Prints a line about the test. The many runs of a deterministic campaign print each line only once.
    pub(crate) fn remark(&self, line: String) {
        static PRINTED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
        if self.deterministic.is_none() || lock(&PRINTED).insert(line.clone()) {
            stdio::print_error(line);
        }
    }

    /// The system under test.
    pub(crate) fn subject(&self) -> Box<dyn Subject> {
        if let Some(running) = self.running_subject() {
            return Box::new(running);
        }
        match &self.system {
            Some(source) => Box::new(source.clone()),
            None => Box::new(LocalCluster::under_test(self.node_bin.clone(), self.partitions)),
        }
    }

    /// The system under test, if the user runs it.
    pub(crate) fn running_subject(&self) -> Option<RunningSubject> {
        Some(RunningSubject {
            cluster: self.running.clone()?,
            source: self.system.clone(),
            workload: self.workload,
        })
    }

    /// The properties of the system in this run.
    pub(crate) fn profile(&self) -> Profile {
        let profile = self.subject().profile();
        // A single node has no leader to replace.
        let failover = if self.nodes > 1 { profile.failover } else { Duration::ZERO };
        Profile { failover, ..profile }
    }

    /// The ids of all nodes, ascending.
    pub fn ids(&self) -> Vec<NodeId> {
        if let Some(cluster) = &self.running {
            return cluster.ids();
        }
        let first = self.profile().first_id;
        (0..self.nodes).map(|at| NodeId(first.saturating_add(at))).collect()
    }

    /// The settings of the nodes, if these were written for Maelstrom.
    pub(crate) fn maelstrom(&self) -> Option<maelstrom::Options> {
        self.system.as_ref()?.maelstrom()
    }

    /// Whether a fault needs the nodes to be in a sandbox.
    pub(crate) fn needs_sandbox(&self) -> bool {
        let needs_one = |kind: &Kind| match kind.needs {
            Needs::Clocks => self.deterministic.is_none(),
            needs => needs == Needs::Processes,
        };
        self.has_disks() || self.nemesis.iter().any(needs_one)
    }

    /// The state that the generators of all clients share, before the first operation.
    pub(crate) fn seen_values(&self) -> SeenValues {
        SeenValues::new(self.keys)
            .shaped(self.maelstrom().map(|options| options.shape).unwrap_or_default())
    }

    /// The limit on the rate of a load whose history began at `started`.
    pub(crate) fn rate_limit(&self, started: Instant) -> RateLimit {
        match self.as_maelstrom {
            Some(test) => RateLimit::staggered(test.rate, self.seed),
            None => RateLimit::in_bursts(self.rate, self.concurrency, self.seed)
                .in_phases(&self.phases, started),
        }
    }

    /// The limit on the rate of the clients that only read, if they have their own.
    pub(crate) fn reader_rate_limit(&self) -> Option<RateLimit> {
        Some(RateLimit::new(self.search.as_ref()?.reader_rate?))
    }

    /// Whether the nodes need disks that the checker simulates.
    pub fn has_disks(&self) -> bool {
        self.disk.is_some() || self.nemesis.iter().any(|kind| kind.needs == Needs::Disks)
    }

    /// The functions of the load that the system supports.
    pub fn functions(&self) -> Vec<&'static str> {
        let supported = self.profile().operations;
        let mut names = self.workload.of_load();
        names.retain(|name| !self.workload.is_basic || supported.contains(name));
        names
    }

    /// The functions of the load, and also the rare ones that a fault may pass without.
    pub fn all_functions(&self) -> Vec<&'static str> {
        let mut names = self.functions();
        if self.has_deletes() {
            names.push("delete");
        }
        names
    }

    /// Whether clients delete keys. Promises below linearizability can be checked only with unique values.
    fn has_deletes(&self) -> bool {
        let Profile { operations, promises, .. } = self.profile();
        self.workload.function("delete").is_some()
            && operations.contains(&"delete")
            && !promises.contains_key(self.workload.name)
    }

    /// Returns the options for checking the history.
    pub fn checking(&self) -> checking::Settings {
        let redelivers =
            self.workload.name == "queue" && self.system.as_ref().is_some_and(Source::redelivers);
        let model = redelivers.then_some(checking::Model::Weak(Weak::AtLeastOnce));
        let mut settings =
            checking::Settings { model, ..checking::Settings::of_own(self.consistency) };
        if let Some(model @ checking::Model::Weak(_)) =
            checking::Model::of_maelstrom(self.workload.name)
        {
            settings.model = Some(model);
            settings.pairing.keyed = Keyed::No;
            settings.final_phase = quorate_consistency::internal::FinalPhase::Marked;
        }
        settings
    }

    /// The name of the directory for runs of this test.
    pub fn name(&self) -> String {
        if self.as_maelstrom.is_some() {
            return self.workload.name.to_string();
        }
        let faults = match self.nemesis.len() {
            _ if self.search.is_some() => String::from("search"),
            _ if self.is_all => String::from("all"),
            // The user may cause faults.
            0 if self.running.is_some() => String::from("running"),
            0 => String::from("calm"),
            1..=NAMED_KINDS_MAX => Kind::join(&self.nemesis, "+"),
            _ => String::from("mixed"),
        };
        self.profile().name.map_or(faults.clone(), |name| format!("{name}-{faults}"))
    }

    /// Returns the command that replays the run whose results are in `dir`.
    pub fn replay_command(&self, dir: &RunDir) -> String {
        if let Some(command) = &self.stated_replay {
            return command.clone();
        }
        let path = |path: &Path| quorate_terminal::quoted(&path.to_string_lossy());
        let mut command = format!("checker run --replay {}", path(dir.path()));
        if self.store != Path::new(DEFAULT_STORE) {
            command += &format!(" --store {}", path(&self.store));
        }
        if let Some(program) = &self.node_bin {
            command += &format!(" --node-bin {}", path(program));
        }
        if self.stop_at_first {
            command += " --stop-at-first";
        }
        command
    }

    /// The most of the user's own commands that run at the same time.
    pub(crate) fn command_lanes(&self) -> usize {
        if !self.workload.has_clients() {
            self.concurrency
        } else if self.system.as_ref().is_some_and(Source::has_commands) {
            LANES_BESIDE_CLIENTS
        } else {
            0
        }
    }

    /// The mean time from the end of a command to the start of the next one in its lane.
    pub(crate) fn pause_between_commands(&self) -> Duration {
        if self.workload.has_clients() {
            return PAUSE_BESIDE_CLIENTS;
        }
        let lanes = Duration::from_secs(self.concurrency as u64);
        // Without any pause, a lane whose node is down would spin.
        lanes.checked_div(self.rate).unwrap_or_default().max(Duration::from_millis(5))
    }

    /// The number of the background client. It follows those of the final readers.
    pub(crate) fn background_client(&self) -> u32 {
        (self.concurrency + usize::from(self.nodes)) as u32
    }

    /// Returns the generator of the operations of `client`.
    pub fn generator(&self, client: usize) -> Generator {
        let mut generator =
            Generator::of(self.workload, self.seed, client, self.keys, is_pinned(client));
        if self.has_deletes() {
            generator = generator.with_deletes();
        }
        if self.search.as_ref().is_some_and(|search| search.reader_rate.is_some()) {
            generator = generator.preferring_writes();
        }
        if self.functions().contains(&"cas") { generator } else { generator.without_cas() }
    }
}

/// Whether a client uses only one node. Every second client does, and mostly only reads: if a replaced
/// leader still answers reads, only a client that does not switch to another node notices.
pub(crate) fn is_pinned(client: usize) -> bool {
    client % 2 == 1
}
