//! A test: what the user has asked for, with all defaults. It has no seed, and never changes.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::path::PathBuf;

use quorate_client::wire::NodeId;
use quorate_harness::internal::faults::written::WrittenSchedule;
use quorate_harness::internal::faults::{FaultRequest, Kind, Roles};
use quorate_harness::internal::nodes::subject::Profile;
use quorate_harness::internal::workloads::{Phases, Workload};
use quorate_lab::internal::disk::Rules;
use quorate_systems::described::Source;
use quorate_systems::running::RunningCluster;
use serde::Serialize;

use super::properties::subject_of;
use super::{AsMaelstrom, BudgetOption, Derived, Determinism, Plan, SearchOptions};

mod identity;

/// Fields without a comment are those of [`Plan`], here and in the parts of a test.
#[derive(Clone, Debug)]
pub struct Test {
    pub mode: Mode,
    pub system: System,
    pub load: Load,
    pub faults: Faults,
    /// The values of `--budget`.
    pub budgets: Vec<BudgetOption>,
    pub deterministic: Option<Determinism>,
    /// The values of the environment variables that the description names.
    pub variables: BTreeMap<String, String>,
    pub stop_at_first: bool,
    pub command: SeedCommand,
    /// Of a regression test: the plan whose load and faults replace those above. Its seeds, from 1 on, are
    /// orders of threads.
    pub finding: Option<Box<Plan>>,
}

/// The subcommand whose rules a test follows.
#[derive(Clone, Debug, Serialize)]
pub enum Mode {
    Run,
    Maelstrom(AsMaelstrom),
    Search(SearchOptions),
}

#[derive(Clone, Debug, Default)]
pub struct System {
    /// `None` for Quorate.
    pub description: Option<Source>,
    pub running: Option<RunningCluster>,
    pub node_bin: Option<PathBuf>,
    pub nodes: u16,
    pub partitions: u32,
    pub disk: Option<Rules>,
    /// Whether the user has asked for simulated disks, so that no machine may go without.
    pub needs_disk: bool,
}

#[derive(Clone, Debug, Serialize)]
pub struct Load {
    pub workload: &'static Workload,
    pub time_limit_ms: u64,
    pub concurrency: usize,
    pub rate: u32,
    pub keys: usize,
    /// Whether the rate and the keys vary, in phases that depend on the seed.
    pub has_phases: bool,
    pub value_bytes: Option<RangeInclusive<usize>>,
    pub background_bytes_max: Option<usize>,
    pub ends_at_violation: bool,
}

#[derive(Clone, Debug, Serialize)]
pub struct Faults {
    pub kinds: Vec<Kind>,
    pub requests: Vec<FaultRequest>,
    /// Named kinds that the system cannot have, each with the reason.
    pub omitted: Vec<(Kind, String)>,
    pub is_all: bool,
    /// Whether the user has named none.
    pub are_default: bool,
    pub interval_ms: u64,
    pub has_opening: bool,
    /// The value of `--schedule`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub written: Option<WrittenSchedule>,
    #[serde(skip)]
    pub schedule_name: Option<String>,
}

/// The command line of one run: the words before and after its `--seed`, quoted for a shell.
#[derive(Clone, Debug)]
pub struct SeedCommand {
    pub before: Vec<String>,
    pub after: Vec<String>,
}

impl Test {
    pub fn is_search(&self) -> bool {
        matches!(self.mode, Mode::Search(_))
    }

    /// The plan with all that the user has asked for, whatever a machine allows. It has no schedule, unless
    /// that is written.
    pub fn requested(&self, seed: u64) -> Plan {
        if let Some(finding) = &self.finding {
            let plan =
                finding.derive(Derived::Regression { test: self, order: seed.wrapping_sub(1) });
            return Plan { command: self.command.with_seed(seed), ..plan };
        }

        let Test { system, load, faults, .. } = self.clone();
        let mut plan = Plan {
            command: self.command.with_seed(seed),
            seed,
            has_one_ending: system.description.as_ref().is_some_and(Source::has_commands),
            has_dead_peers: system.running.is_none(),
            has_claims: true,
            has_probes: !matches!(self.mode, Mode::Maelstrom(_)),
            has_roles: !system.roles().is_empty(),
            system: system.description,
            running: system.running,
            node_bin: system.node_bin,
            nodes: system.nodes,
            partitions: system.partitions,
            disk: system.disk,

            workload: load.workload,
            time_limit_ms: load.time_limit_ms,
            concurrency: load.concurrency,
            rate: load.rate,
            keys: load.keys,
            phases: self.phases(seed),
            value_bytes: load.value_bytes,
            background_bytes_max: load.background_bytes_max,
            ends_at_violation: load.ends_at_violation,

            nemesis: faults.kinds,
            requests: faults.requests,
            is_all: faults.is_all,
            schedule_name: faults.schedule_name,
            has_default_faults: faults.are_default,
            nemesis_interval_ms: faults.interval_ms,
            has_opening: faults.has_opening,

            as_maelstrom: if let Mode::Maelstrom(rules) = self.mode { Some(rules) } else { None },
            deterministic: self.deterministic.clone(),
            stop_at_first: self.stop_at_first,
            ..Plan::default()
        };
        if let Some(written) = &self.faults.written {
            plan.has_written_schedule = true;
            (plan.schedule, plan.time_limit_ms) = written.steps(&plan.script());
            plan.heal_lines = written.heal_lines();
            plan.directives = written.directives();
        }
        plan
    }

    fn phases(&self, seed: u64) -> Phases {
        let Load { workload, rate, keys, has_phases, .. } = self.load;
        if !has_phases {
            return Phases::default();
        }
        // A single program that takes one request after another has no races to provoke.
        let is_embedded = self.system.description.as_ref().is_some_and(Source::is_embedded);
        let peak_rate =
            if self.system.nodes == 1 && is_embedded { rate } else { workload.peak_rate };
        Phases::draw(seed, rate, peak_rate, keys)
    }
}

impl Faults {
    pub fn of_schedule(written: WrittenSchedule, schedule_name: Option<String>) -> Faults {
        // Nothing is drawn, but a stored plan needs an interval.
        const INTERVAL_MS: u64 = 5_000;

        let mut requests = Vec::new();
        for fault in &written.faults {
            if !requests.contains(&fault.request) {
                requests.push(fault.request);
            }
        }
        Faults {
            kinds: Vec::from_iter(BTreeSet::from_iter(requests.iter().map(|request| request.kind))),
            requests,
            omitted: Vec::new(),
            is_all: false,
            are_default: false,
            interval_ms: INTERVAL_MS,
            has_opening: false,
            written: Some(written),
            schedule_name,
        }
    }
}

/// Adds the name of the file to an error that starts with `--schedule`.
pub(crate) fn with_schedule_name(error: String, name: Option<&str>) -> String {
    match (error.strip_prefix("--schedule"), name) {
        (Some(rest), Some(name)) => format!("--schedule {}{rest}", crate::terminal::typed(name)),
        _ => error,
    }
}

impl System {
    /// The ids of all nodes, ascending.
    pub fn ids(&self) -> Vec<NodeId> {
        match &self.running {
            Some(cluster) => cluster.ids(),
            None => self.profile().ids(self.nodes),
        }
    }

    pub fn roles(&self) -> Roles {
        match &self.description {
            Some(source) if self.running.is_none() => source.roles(self.nodes),
            _ => Roles::default(),
        }
    }

    pub fn profile(&self) -> Profile {
        // No profile depends on the workload.
        subject_of(self.clone(), Default::default()).profile()
    }
}

impl SeedCommand {
    pub fn with_seed(&self, seed: u64) -> String {
        [&self.before[..], &[format!("--seed {seed}")], &self.after].concat().join(" ")
    }
}
