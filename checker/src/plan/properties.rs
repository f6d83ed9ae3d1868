//! The properties of a run that follow from several parts of its plan.

use std::path::Path;
use std::time::Duration;

use quorate_consistency::history::Keyed;
use quorate_consistency::objects::{Opening, Weak};
use quorate_consistency::transactions::Level;
use quorate_harness::faults::{Kind, Needs};
use quorate_harness::nodes::subject::{Profile, Subject};
use quorate_harness::service::Function;
use quorate_harness::workloads::bank::{ACCOUNTS, BANK, OPENING_BALANCE};
use quorate_harness::workloads::register::REGISTER;
use quorate_harness::workloads::{Generator, SeenValues};
use quorate_systems::described::Source;
use quorate_systems::running::RunningSubject;

use super::{Deployment, FaultSource, Purpose, SearchSeed, Selection, is_pinned};
use crate::checking;
use crate::plan::Plan;

/// The default directory for results.
pub(crate) const DEFAULT_STORE: &str = "store";

/// The most kinds of faults that the name of a run lists.
const NAMED_KINDS_MAX: usize = 3;

/// The least number of operations before the clients of a search move on to new lists and sets.
const OPERATIONS_OF_ROUND: u32 = 300;

/// The most commands that run at the same time beside clients.
const LANES_BESIDE_CLIENTS: usize = 2;

impl Plan {
    /// Whether its faults follow from its test, and do not come from an earlier run.
    pub(crate) fn is_new(&self) -> bool {
        self.purpose == Purpose::New
    }

    /// The system under test.
    pub(crate) fn subject(&self) -> Box<dyn Subject> {
        self.target.subject(self.load.workload)
    }

    /// The system under test, if the user runs it.
    pub(crate) fn running_subject(&self) -> Option<RunningSubject> {
        self.target.running_subject(self.load.workload)
    }

    /// Whether a run that fails may leave the user's cluster broken. Further faults would add to that.
    pub(crate) fn may_leave_damage(&self) -> bool {
        self.target.is_running() && !self.faults.kinds.is_empty()
    }

    /// Whether the plan must know if the machine has a sandbox with disks. Otherwise, its run names the obstacle.
    pub(crate) fn depends_on_sandbox(&self) -> bool {
        // A written schedule is refused with the line that needs disks.
        let is_named = self.faults.selection() == Selection::Named && !self.faults.is_written();
        let asks_for_disks = !is_named && self.has_disks();
        asks_for_disks || self.may_run_without_sandbox()
    }

    /// Whether the run ends at its time limit. Any other load continues until it has covered its faults.
    pub(crate) fn ends_on_time(&self) -> bool {
        self.load.is_maelstrom_test() || self.faults.kinds.is_empty() || self.faults.is_written()
    }

    /// Whether the only node could run directly on this machine.
    pub(super) fn may_run_without_sandbox(&self) -> bool {
        let Deployment::Described { source, .. } = &self.target.deployment else { return false };
        self.target.nodes == 1 && !self.time.is_virtual() && source.can_run_without_sandbox()
    }

    /// The model that the system promises in this workload, if that is weaker than linearizability.
    pub(crate) fn promised_model(&self) -> Option<Weak> {
        self.target.description()?.promised_model(self.load.workload)
    }

    /// Whether its registers need only converge.
    pub(crate) fn has_eventual_registers(&self) -> bool {
        *self.load.workload == REGISTER
            && self.load.consistency.is_none()
            && self.target.description().is_some_and(Source::has_eventual_registers)
    }

    /// Whether its transactions may read an old state, so that no history shows the loss of a commit.
    pub(crate) fn has_stale_transactions(&self) -> bool {
        self.load.workload.has_transactions()
            && self.load.consistency.is_some_and(|level| level != Level::StrictSerializable)
    }

    /// Whether the workload has a read that changes nothing, and the system supports that read.
    pub(crate) fn has_plain_read(&self) -> bool {
        let read = self.load.workload.plain_read();
        read.is_some_and(|read| self.functions().contains(&read(0).function.name))
    }

    /// The functions that probes try.
    pub(crate) fn probed_functions(&self) -> Vec<Function> {
        let mut functions = vec![Function::Writes];
        functions.extend(self.has_plain_read().then_some(Function::Reads));
        // An eventual register may correctly refuse a `cas` that expects the latest write, for any time.
        if !self.has_eventual_registers() {
            functions.extend(self.all_functions().into_iter().filter_map(Function::dependent));
        }
        functions
    }

    /// Whether its clients write keys that they then only read. Maelstrom has none, and its nodes may agree only later.
    pub(crate) fn has_cold_keys(&self) -> bool {
        let workload = self.load.workload;
        workload.has_cold_keys()
            && self.has_plain_read()
            && workload.hooks.settling.is_none()
            && !self.load.is_maelstrom_test()
            && !self.faults.kinds.is_empty()
    }

    /// Whether the run is a seed of a search, and no replay of one. Most such runs are removed at once.
    pub(crate) fn is_new_search_seed(&self) -> bool {
        self.faults.search().is_some() && self.is_new() && self.original.repeats.is_none()
    }

    /// Whether its command gives the same test. That of a replay or of a continuation does not.
    pub(crate) fn follows_from_seed(&self) -> bool {
        let is_derived =
            |search: &SearchSeed| search.final_crash.is_some() || search.continued_by.is_some();
        self.is_new() && !self.faults.search().is_some_and(is_derived)
    }

    /// Whether a fault needs the nodes to be in a sandbox.
    pub(crate) fn needs_sandbox(&self) -> bool {
        let needs_one = |kind: &Kind| match kind.needs {
            Needs::Clocks => !self.time.is_virtual(),
            needs => needs == Needs::Processes,
        };
        self.has_disks() || self.faults.kinds.iter().any(needs_one)
    }

    /// The state that the generators of all clients share, before the first operation.
    pub(crate) fn seen_values(&self) -> SeenValues {
        let shape = self.target.maelstrom().map(|options| options.shape).unwrap_or_default();
        let seen_values = SeenValues::new(self.load.keys).shaped(shape);
        if !self.faults.has_audits() {
            return seen_values;
        }
        // Each new list or set costs final reads, however few elements a slow load has given it.
        let round = OPERATIONS_OF_ROUND.checked_div(self.load.rate).unwrap_or_default();
        seen_values.with_rounds_of_at_least(Duration::from_secs(round.into()))
    }

    /// Whether the nodes need disks that the checker simulates.
    pub(crate) fn has_disks(&self) -> bool {
        self.target.disk().is_some()
            || self.faults.kinds.iter().any(|kind| kind.needs == Needs::Disks)
    }

    /// The functions of the load that the system supports.
    pub(crate) fn functions(&self) -> Vec<&'static str> {
        let supported = self.target.profile().operations;
        let mut names = self.load.workload.of_load();
        names.retain(|name| !self.load.workload.is_basic || supported.contains(name));
        names
    }

    /// The functions of the load, and also the rare ones that a fault may pass without.
    pub(crate) fn all_functions(&self) -> Vec<&'static str> {
        let mut names = self.functions();
        if self.has_deletes() {
            names.push("delete");
        }
        names
    }

    /// Whether clients delete keys. Promises below linearizability can be checked only with unique values.
    pub(super) fn has_deletes(&self) -> bool {
        let Profile { operations, promises, .. } = self.target.profile();
        self.load.workload.function("delete").is_some()
            && operations.contains(&"delete")
            && !promises.contains_key(self.load.workload.name)
    }

    /// Returns the options for checking the history.
    pub(crate) fn checking(&self) -> checking::Settings {
        let model = self.promised_model().map(checking::Model::Weak);
        let mut settings =
            checking::Settings { model, ..checking::Settings::of_own(self.load.consistency) };
        if self.has_eventual_registers() {
            settings.model = Some(checking::Model::EventualRegister);
        }
        if self.promised_model().is_some_and(Weak::allows_lag) {
            settings.final_phase = quorate_consistency::objects::FinalPhase::Marked;
        }
        if *self.load.workload == BANK {
            settings.opening = Some(Opening::of(&[OPENING_BALANCE; ACCOUNTS]));
            settings.final_phase = quorate_consistency::objects::FinalPhase::Marked;
        }
        if let Some(model @ checking::Model::Weak(_)) =
            checking::Model::of_maelstrom(self.load.workload.name)
        {
            settings.model = Some(model);
            settings.pairing.keyed = Keyed::No;
            settings.final_phase = quorate_consistency::objects::FinalPhase::Marked;
        }
        settings
    }

    /// The name of the directory for runs of this test.
    pub(crate) fn name(&self) -> String {
        if self.load.is_maelstrom_test() {
            return self.load.workload.name.to_string();
        }
        let faults = match (&self.faults.source, self.faults.kinds.len()) {
            (FaultSource::Search(_), _) => String::from("search"),
            (FaultSource::Written(_), _) => String::from("schedule"),
            _ if self.faults.is_all() => String::from("all"),
            // The user may cause faults.
            (_, 0) if self.target.is_running() => String::from("running"),
            (_, 0) => String::from("calm"),
            (_, 1..=NAMED_KINDS_MAX) => Kind::join(&self.faults.kinds, "+"),
            _ => String::from("mixed"),
        };
        self.target.profile().name.map_or(faults.clone(), |name| format!("{name}-{faults}"))
    }

    /// Returns the command that replays the run whose results are in `dir`.
    pub(crate) fn replay_command(&self, dir: &Path, store: &Path) -> String {
        let path = |path: &Path| crate::terminal::typed(&path.to_string_lossy());
        let mut command = format!("checker run --replay {}", path(dir));
        if store != Path::new(DEFAULT_STORE) {
            command += &format!(" --store {}", path(store));
        }
        if let Some(program) = self.target.node_bin() {
            command += &format!(" --node-bin {}", path(program));
        }
        if self.stop_at_first {
            command += " --stop-at-first";
        }
        command
    }

    /// The most of the user's own commands that run at the same time.
    pub(crate) fn command_lanes(&self) -> usize {
        if !self.load.workload.has_clients() {
            self.load.concurrency
        } else if self.target.description().is_some_and(Source::has_commands) {
            LANES_BESIDE_CLIENTS
        } else {
            0
        }
    }

    /// The number of the background client. It follows those of the final readers.
    pub(crate) fn background_client(&self) -> u32 {
        (self.load.concurrency + usize::from(self.target.nodes)) as u32
    }

    /// Returns the generator of the operations of `client`.
    pub(crate) fn generator(&self, client: usize) -> Generator {
        let mut generator =
            Generator::of(self.load.workload, self.seed, client, self.load.keys, is_pinned(client));
        if self.has_deletes() {
            generator = generator.with_deletes();
        }
        if self.faults.search().is_some_and(|search| search.reader_rate.is_some()) {
            generator = generator.preferring_writes();
        }
        if self.functions().contains(&"cas") { generator } else { generator.without_cas() }
    }
}
