//! From a test to the plan of one of its runs.
//!
//! ```text
//!   Test ────┐
//!   Machine ─┼─► select the kinds of faults ─► draw the schedule ─► set the budgets ─► Plan
//!   seed ────┘
//! ```
//! Nothing here prints or starts a process. Only `replay.rs` reads files.

use std::ops::{Range, RangeInclusive};
use std::path::PathBuf;

use quorate_consistency::transactions::Level;
use quorate_harness::internal::faults::{Directive, FaultRequest, HealLines, Kind, Schedule};
use quorate_harness::internal::nodes::CrashSelection;
use quorate_harness::internal::workloads::{Phases, Workload};
use quorate_lab::internal::budget::Budgets;
use quorate_lab::internal::disk::Rules;
use quorate_systems::described::Source;
use quorate_systems::running::RunningCluster;
use serde::{Deserialize, Serialize};

use crate::error::Error;

mod budgets;
mod derive;
mod faults;
mod machine;
mod parts;
#[cfg(test)]
mod pinned;
mod policy;
mod properties;
mod purpose;
mod replay;
mod search;
mod test;

pub(crate) use budgets::{BudgetOption, size_bytes, volume};
pub(crate) use derive::survey::survey;
pub(crate) use derive::{Derived, smaller};
pub(crate) use faults::claims::Claim;
pub(crate) use faults::copies::{Crash, FinalCrash};
use faults::{draw, selection};
pub(crate) use machine::{Failover, Machine, WITHOUT_SANDBOX};
pub(crate) use parts::{AsMaelstrom, Determinism, OriginalRun, SearchSeed, is_default};
pub(crate) use policy::{FinalOperations, Policy, Probes};
pub use properties::DEFAULT_STORE;
pub(crate) use properties::{is_pinned, latency_of_operation};
pub(crate) use purpose::Purpose;
pub(crate) use replay::{Replay, check_stored, read_finding};
pub(crate) use search::{Fixed, SearchOptions, SearchPlanner, Style, Technique};
pub(crate) use test::{Faults, Load, Mode, SeedCommand, System, Test, with_schedule_name};

/// All that a run is to do. A field that an earlier release did not store needs a default.
///
/// The attribute makes all fields private, and lets other modules read them.
#[readonly::make]
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Plan {
    /// The command line that starts a run with this configuration.
    pub command: String,
    /// The system under test, unless it is Quorate.
    pub system: Option<Source>,
    /// The nodes, if the user runs them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub running: Option<RunningCluster>,
    /// Whether the only node runs directly on this machine, which offers no sandbox.
    #[serde(default, skip_serializing_if = "is_default")]
    pub without_sandbox: bool,
    /// The version that the system reports, if it is known.
    pub system_version: Option<String>,
    /// Seed for operations and faults.
    pub seed: u64,
    /// Number of nodes.
    pub nodes: u16,
    /// Duration of the load.
    pub time_limit_ms: u64,
    /// Number of clients.
    pub concurrency: usize,
    /// Operations per second over all clients; 0 means as fast as they complete.
    pub rate: u32,
    /// Number of keys in use at a time.
    pub keys: usize,
    /// The operations of the clients.
    #[serde(default, bound(deserialize = ""))]
    pub workload: &'static Workload,
    /// The level at which transactions are checked, if it is not the strictest.
    pub consistency: Option<Level>,
    /// Kinds of faults.
    pub nemesis: Vec<Kind>,
    /// Approximate time between the starts of two faults.
    pub nemesis_interval_ms: u64,
    /// Number of replication groups.
    pub partitions: u32,
    /// Whether the first violation ends the load and freezes the nodes for a debugger.
    pub stop_at_first: bool,
    #[serde(flatten)]
    pub purpose: Purpose,
    /// The faults.
    pub schedule: Schedule,
    #[serde(default, skip_serializing_if = "is_default")]
    pub heal_lines: HealLines,
    #[serde(default, skip_serializing_if = "is_default")]
    pub directives: Vec<Directive>,
    /// The crash that confirms what a copy of a disk has shown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub final_crash: Option<FinalCrash>,
    /// Whether the user has written the schedule, so that the run has no further faults.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_written_schedule: bool,
    /// The name of its file, for the table of runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub schedule_name: Option<String>,
    /// The faults that the user has named, with their aims.
    #[serde(default)]
    pub requests: Vec<FaultRequest>,
    /// The part of the schedule whose faults are targeted. Each waits until the system has recovered.
    #[serde(rename = "chosen_ms", default)]
    pub targeted_ms: Range<u64>,
    /// The start of the short faults at crash points that end the schedule. Each waits as a targeted one does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sweep_from_ms: Option<u64>,
    /// The rules of the disks, if these are simulated whatever the faults are.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disk: Option<Rules>,
    /// The limits on what the nodes may use. Early releases did not store them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub budgets: Option<Budgets>,
    /// What decides the crash points that faults hit.
    #[serde(rename = "aiming", default, skip_serializing_if = "is_default")]
    pub crash_selection: CrashSelection,
    /// The sizes of the values of all clients, if they are padded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value_bytes: Option<RangeInclusive<usize>>,
    /// If the run has a background client: the size of its largest value, or 0 if it only reads.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub background_bytes_max: Option<usize>,
    /// The phases of the load.
    #[serde(default)]
    pub phases: Phases,
    /// Whether the load ends after the first violation: as soon as no fault is active, or soon in a search.
    #[serde(default)]
    pub ends_at_violation: bool,
    /// Present if the run follows the rules of `maelstrom test`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub as_maelstrom: Option<AsMaelstrom>,
    /// Present if the run is a seed of `checker search`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub search: Option<SearchSeed>,
    /// The settings of the scheduler; `None` for a run in real time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deterministic: Option<Determinism>,
    /// Whether `all` was requested, which leaves out kinds that the machine or the system lacks.
    #[serde(default)]
    pub is_all: bool,
    /// Whether the user has named no faults, so that the run has the default kinds.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_default_faults: bool,
    /// Whether a new schedule starts with targeted faults, instead of ending with the missing ones.
    #[serde(default)]
    pub has_opening: bool,
    /// The node program; by default `quorate-node` beside this program, or on PATH.
    #[serde(default)]
    pub node_bin: Option<PathBuf>,
    /// Whether the seed selects one of the test commands that end a run. In release 0.4, all of them ran.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_one_ending: bool,
    /// Whether a host without power is silent, and the timeouts of TCP work in virtual time. Both came with 0.6.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_dead_peers: bool,
    /// Whether faults and verdicts distinguish the roles of the description. Before 0.6, only its templates did.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_roles: bool,
    /// Whether the run must also test claims that its schedule lacks. Before 0.7, it had to kill each node at most.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_claims: bool,
    /// Whether the run asks where its load has not. Probes came with 0.8.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_probes: bool,
    /// The identity of the test, if the run belongs to a campaign.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub campaign: Option<String>,
    #[serde(skip)]
    pub original: OriginalRun,
}

/// A plan, with a sentence for each thing that it leaves out or warns of.
pub(crate) struct Planned {
    pub plan: Plan,
    pub remarks: Vec<String>,
}

/// Plans the run of a seed. Fails if the user has named a fault that is impossible.
pub(crate) fn plan(test: &Test, machine: &Machine, seed: u64) -> Result<Planned, Error> {
    let Planned { plan: outline, remarks } = outline(test, machine, seed)?;
    let plan = match &test.mode {
        Mode::Search(options) => SearchPlanner::new(test, options, machine, outline).seed(seed),
        Mode::Run | Mode::Maelstrom(_) => complete(outline, &test.budgets, machine),
    };
    Ok(Planned { plan, remarks })
}

/// As [`plan`], without the schedule and the budgets. Its kinds of faults are the same for all seeds.
pub(crate) fn outline(test: &Test, machine: &Machine, seed: u64) -> Result<Planned, Error> {
    let mut plan = test.requested(seed);
    draw::check_expectations(&plan)?;
    let mut remarks = if plan.is_new() {
        machine::fit(&mut plan, test, machine)
    } else {
        Vec::from_iter(machine::fit_replay(&mut plan, machine))
    };
    let mut omitted = test.faults.omitted.clone();
    omitted.extend(selection::omit_impossible_faults(&mut plan, &test.mode, machine)?);
    remarks.extend(selection::describe(omitted, &test.mode));
    remarks.extend(plan.remarks_on_roles());
    remarks.extend(plan.unfairness().map(String::from));
    Ok(Planned { plan, remarks })
}

/// As [`outline`], for a plan that comes from a file or from a user's program.
pub(crate) fn select_faults(mut plan: Plan, machine: &Machine) -> Result<Planned, Error> {
    let omitted = selection::omit_impossible_faults(&mut plan, &Mode::Run, machine)?;
    let mut remarks = selection::describe(omitted, &Mode::Run);
    remarks.extend(plan.unfairness().map(String::from));
    Ok(Planned { plan, remarks })
}

/// Adds to an outline what follows from its faults. A replay, a search and `--schedule` bring their own schedules.
pub(crate) fn complete(mut plan: Plan, budgets: &[BudgetOption], machine: &Machine) -> Plan {
    if plan.is_new() && plan.search.is_none() && !plan.has_written_schedule {
        draw::draw(&mut plan);
    }
    plan.consistency = plan.promised_level();
    plan.budgets = Some(budgets::of(&plan, budgets, machine.memory_bytes));
    plan
}
