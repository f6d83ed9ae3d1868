//! The properties of a run that follow from its plan.

use std::path::Path;
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;
use quorate_consistency::history::Keyed;
use quorate_consistency::internal::Weak;
use quorate_consistency::transactions::Level;
use quorate_harness::internal::faults::{Fault, Kind, Needs, Schedule};
use quorate_harness::internal::nodes::subject::{Profile, Subject};
use quorate_harness::internal::service::Function;
use quorate_harness::internal::workloads::register::REGISTER;
use quorate_harness::internal::workloads::{Generator, RateLimit, SeenValues, Workload};
use quorate_systems::described::Source;
use quorate_systems::maelstrom;
use quorate_systems::quorate::LocalCluster;
use quorate_systems::running::RunningSubject;

use super::{Purpose, System};
use crate::checking;
use crate::plan::Plan;
use crate::storage::RunDir;

/// The default directory for results.
pub const DEFAULT_STORE: &str = "store";

/// The most kinds of faults that the name of a run lists.
const NAMED_KINDS_MAX: usize = 3;

/// The root of 3, in 2^-64. Unlike a remainder, it gives every ending to each shard of a search.
const ENDING_STEP: u64 = 0xbb67_ae85_84ca_a73b;

/// The least number of operations before the clients of a search move on to new lists and sets.
const OPERATIONS_OF_ROUND: u32 = 300;

/// Beside clients: the most commands that run at the same time, and the mean pause after each.
const LANES_BESIDE_CLIENTS: usize = 2;
const PAUSE_BESIDE_CLIENTS: Duration = Duration::from_secs(1);

impl Plan {
    /// Reads a stored plan. A fault of a description may have the name of a kind that a later release has added.
    /// Only the schedule shows which of the two the name means.
    pub(crate) fn from_json(stored: serde_json::Value) -> serde_json::Result<Plan> {
        let mut plan: Plan = serde_json::from_value(stored)?;
        let scheduled = Vec::from_iter(plan.schedule.steps.iter().map(|step| step.fault.kind()));
        let requested = plan.requests.iter_mut().map(|request| &mut request.kind);
        for kind in plan.nemesis.iter_mut().chain(requested) {
            if let Some(namesake) = scheduled.iter().find(|other| other.name == kind.name) {
                *kind = *namesake;
            }
        }
        Ok(plan)
    }

    /// Whether its faults follow from its test, and do not come from an earlier run.
    pub(crate) fn is_new(&self) -> bool {
        self.purpose == Purpose::New
    }

    /// Duration of the load.
    pub fn time_limit(&self) -> Duration {
        Duration::from_millis(self.time_limit_ms)
    }

    /// The level that the system promises in this workload, if it is not the strictest.
    pub(crate) fn promised_level(&self) -> Option<Level> {
        let promise = self.profile().promises.remove(self.workload.name);
        Level::all().find(|level| Some(level.name()) == promise)
    }

    /// The model that the system promises in this workload, if that is weaker than linearizability.
    pub(crate) fn promised_model(&self) -> Option<Weak> {
        self.system.as_ref()?.promised_model(self.workload)
    }

    /// Whether its registers need only converge.
    pub(crate) fn has_eventual_registers(&self) -> bool {
        *self.workload == REGISTER
            && self.consistency.is_none()
            && self.system.as_ref().is_some_and(Source::has_eventual_registers)
    }

    /// Whether the only node could run directly on this machine.
    pub(crate) fn may_run_without_sandbox(&self) -> bool {
        let is_single = self.nodes == 1 && self.running.is_none() && self.deterministic.is_none();
        is_single && self.system.as_ref().is_some_and(Source::can_run_without_sandbox)
    }

    /// Replaces the faults, and sets the kinds to theirs.
    pub(super) fn set_schedule(&mut self, schedule: Schedule) {
        self.nemesis = schedule.kinds();
        if let Some(last) = &self.final_crash
            && !self.nemesis.contains(&last.crash.kind)
        {
            self.nemesis.push(last.crash.kind);
        }
        self.schedule = schedule;
    }

    /// What the slow links and disks of a written schedule may add to one operation.
    pub(crate) fn written_latency(&self) -> Duration {
        let written = self.schedule.steps.iter().filter(|step| step.line.is_some());
        written.map(|step| latency_of_operation(&step.fault)).max().unwrap_or_default()
    }

    /// Whether the workload has a read that changes nothing, and the system supports that read.
    pub(crate) fn has_plain_read(&self) -> bool {
        self.workload
            .plain_read()
            .is_some_and(|read| self.functions().contains(&read(0).function.name))
    }

    /// The functions that probes try beside writes.
    pub(crate) fn probed_functions(&self) -> Vec<Function> {
        let reads = self.has_plain_read().then_some(Function::Reads);
        // An eventual register may correctly refuse a `cas` that expects the latest write, for any time.
        if self.has_eventual_registers() {
            return Vec::from_iter(reads);
        }
        self.functions().into_iter().filter_map(Function::dependent).chain(reads).collect()
    }

    /// Whether the run is a seed of a search, and no replay of one. Most such runs are removed at once.
    pub(crate) fn is_new_search_seed(&self) -> bool {
        self.search.is_some() && self.is_new() && self.original.repeats.is_none()
    }

    /// Whether the nodes' data is read and compared between the storms.
    pub(crate) fn has_audits(&self) -> bool {
        self.search.as_ref().is_some_and(|search| search.style.is_some())
    }

    /// Whether its command gives the same test. That of a replay or of a continuation does not.
    pub(crate) fn follows_from_seed(&self) -> bool {
        self.final_crash.is_none()
            && self.is_new()
            && self.search.as_ref().is_none_or(|search| search.continued_by.is_none())
    }

    /// The system under test.
    pub(crate) fn subject(&self) -> Box<dyn Subject> {
        let system = System {
            description: self.system.clone(),
            running: self.running.clone(),
            node_bin: self.node_bin.clone(),
            partitions: self.partitions,
            ..System::default()
        };
        match &self.search {
            Some(search) if !search.limits.is_empty() && self.system.is_none() => {
                let usual = LocalCluster::under_test(system.node_bin, system.partitions);
                Box::new(LocalCluster { limits: serde_json::json!(search.limits), ..usual })
            }
            _ => subject_of(system, self.workload),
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
        self.profile().ids(self.nodes)
    }

    /// The settings of the nodes, if these were written for Maelstrom.
    pub(crate) fn maelstrom(&self) -> Option<maelstrom::Options> {
        self.system.as_ref()?.maelstrom()
    }

    /// Whether power losses silence hosts. The connections to an embedded store only stand for pipes.
    pub(crate) fn has_silent_hosts(&self) -> bool {
        let uses_pipes = |source: &Source| {
            (source.is_embedded() && self.nodes == 1) || source.maelstrom().is_some()
        };
        self.has_dead_peers && !self.system.as_ref().is_some_and(uses_pipes)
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
        let shape = self.maelstrom().map(|options| options.shape).unwrap_or_default();
        let seen_values = SeenValues::new(self.keys).shaped(shape);
        if !self.has_audits() {
            return seen_values;
        }
        // Each new list or set costs final reads, however few elements a slow load has given it.
        let round = OPERATIONS_OF_ROUND.checked_div(self.rate).unwrap_or_default();
        seen_values.with_rounds_of_at_least(Duration::from_secs(round.into()))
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
        let model = self.promised_model().map(checking::Model::Weak);
        let mut settings =
            checking::Settings { model, ..checking::Settings::of_own(self.consistency) };
        if self.has_eventual_registers() {
            settings.model = Some(checking::Model::EventualRegister);
        }
        if self.promised_model().is_some_and(Weak::allows_lag) {
            settings.final_phase = quorate_consistency::internal::FinalPhase::Marked;
        }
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
            _ if self.has_written_schedule => String::from("schedule"),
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
    pub fn replay_command(&self, dir: &RunDir, store: &Path) -> String {
        let path = |path: &Path| crate::terminal::typed(&path.to_string_lossy());
        let mut command = format!("checker run --replay {}", path(dir.path()));
        if store != Path::new(DEFAULT_STORE) {
            command += &format!(" --store {}", path(store));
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

    /// Those of the possible endings that this run has.
    pub(crate) fn select_endings(&self, possible: Vec<usize>) -> Vec<usize> {
        if !self.has_one_ending {
            return possible;
        }
        let index = match &self.search {
            Some(search) => {
                let position =
                    super::search::position(search.continued_by.unwrap_or(self.seed), ENDING_STEP);
                (position * possible.len() as f64) as usize
            }
            None => self.seed as usize % possible.len().max(1),
        };
        Vec::from_iter(possible.get(index).copied())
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
        if let Some(interval) = self.search.as_ref().and_then(|search| search.write_once_interval) {
            generator = generator.with_write_once_keys(interval);
        }
        if self.functions().contains(&"cas") { generator } else { generator.without_cas() }
    }
}

/// What the slow links or disks of a fault may add to one operation.
pub(crate) fn latency_of_operation(fault: &Fault) -> Duration {
    // A connection, a redirect, the request and its replication each take a round trip.
    const DELAYS_PER_OPERATION: u64 = 8;
    Duration::from_millis(DELAYS_PER_OPERATION * fault.latency_ms())
}

pub(super) fn subject_of(system: System, workload: &'static Workload) -> Box<dyn Subject> {
    match (system.running, system.description) {
        (Some(cluster), source) => Box::new(RunningSubject { cluster, source, workload }),
        (None, Some(source)) => Box::new(source),
        (None, None) => Box::new(LocalCluster::under_test(system.node_bin, system.partitions)),
    }
}

/// Whether a client uses only one node. Every second client does, and mostly only reads: if a replaced
/// leader still answers reads, only a client that does not switch to another node notices.
pub(crate) fn is_pinned(client: usize) -> bool {
    client % 2 == 1
}
