//! The plan of a run: all that it is to do, as one value that never changes.
//!
//! ```text
//!   Test ────┐
//!   Machine ─┼─► select the kinds of faults ─► draw the schedule ─► set the budgets ─► Plan
//!   seed ────┘
//! ```
//! A [`Plan`] has a [`Target`], a [`Load`], [`Faults`], a [`Time`] and a [`Purpose`]. The phases of a run do not get
//! the plan, but the [`Policy`] and their own part from `policy/parts.rs`. So the differences between kinds of runs
//! end in this directory. Nothing here prints, reads a run or starts a process. Only `test_json.rs` knows the stored
//! formats.
//!
//! - `target.rs`: the `Deployment` of a target is Quorate, a description, or a cluster that the
//!   user runs.
//! - `load.rs`: the `LoadKind` of a load is in phases, or by the rules of Maelstrom.
//! - `faults/`: the `FaultSource` of the faults is drawn, written, or a seed of a search.
//! - `purpose.rs`: the time is real or virtual. The purpose is a new run, a replay, a regression
//!   test, a try of the shrinker, or a survey.
//!
//! A setting that only one variant has is a field of that variant. Only this directory can change a
//! plan; `derive` makes those of replays, surveys and tries.

use quorate_lab::budget::Budgets;

use crate::error::Error;

mod budgets;
mod derive;
mod faults;
mod load;
mod machine;
#[cfg(test)]
mod pinned;
mod policy;
mod properties;
mod purpose;
mod search;
mod target;
mod test;
mod test_json;

pub(crate) use budgets::{BudgetOption, size_bytes, volume};
pub(crate) use derive::bounds::{DATE_S_MAX, check_bounds, check_counts};
pub(crate) use derive::survey::survey;
pub(crate) use derive::{Derived, Replay, smaller};
pub(crate) use faults::claims::{ClaimTests, ProgressClaim};
pub(crate) use faults::copies::{Crash, FinalCrash};
pub(crate) use faults::{
    Drawn, FaultSource, Faults, Patient, SearchSeed, Selection, Written, latency_of_operation,
};
use faults::{draw, selection};
pub(crate) use load::{AsMaelstrom, Load, LoadKind, is_pinned};
pub(crate) use machine::{Failover, Machine, WITHOUT_SANDBOX};
pub(crate) use policy::known::KnownCauses;
pub(crate) use policy::parts::*;
pub(crate) use policy::{
    Accepted, ClientKind, Coverage, DigestSource, FinalOperations, Policy, Probes, VIOLATION_RULE,
};
pub(crate) use properties::DEFAULT_STORE;
pub(crate) use purpose::{Determinism, OriginalRun, Purpose, Time};
pub(crate) use search::{Fixed, SearchOptions, SearchPlanner, Style, Technique};
pub(crate) use target::{Deployment, Target};
pub(crate) use test::{Mode, RequestedFaults, SeedCommand, Test, with_schedule_name};
pub(crate) use test_json::is_default;

/// All that a run is to do.
///
/// The attribute makes all fields private, and lets other modules read them.
#[readonly::make]
#[derive(Clone, Debug, Default)]
pub(crate) struct Plan {
    pub target: Target,
    pub load: Load,
    pub faults: Faults,
    pub time: Time,
    pub purpose: Purpose,

    /// Seed for operations and faults.
    pub seed: u64,
    /// The limits on what the nodes may use; `None` until the faults are selected.
    pub budgets: Option<Budgets>,
    /// Whether the first violation ends the load and freezes the nodes for a debugger.
    pub stop_at_first: bool,
    /// Whether it was planned as a single run, and not as one seed of a campaign.
    pub is_whole_test: bool,
    pub original: OriginalRun,

    // The following fields only name the run.
    /// The command line that starts a run with this configuration.
    pub command: String,
    /// The version that the system reports, if it is known.
    pub system_version: Option<String>,
    /// The name of the file of `--schedule`.
    pub schedule_name: Option<String>,
    /// The identity of the test, if the run belongs to a campaign.
    pub campaign: Option<String>,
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
    let mut omitted = test.faults.omitted().to_vec();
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

/// Adds to an outline what follows from its faults. A replay brings its own schedule.
pub(crate) fn complete(mut plan: Plan, budgets: &[BudgetOption], machine: &Machine) -> Plan {
    if plan.is_new() {
        draw::draw(&mut plan);
    }
    plan.load.consistency = plan.target.promised_level(plan.load.workload);
    plan.budgets = Some(budgets::of(&plan, budgets, machine.memory_bytes));
    plan
}

/// Fits a stored plan to this machine. `budgets`: the values of `--budget`.
pub(crate) fn fit_replay(
    mut plan: Plan,
    budgets: &[BudgetOption],
    machine: &Machine,
) -> Result<Planned, Error> {
    let mut remarks = Vec::from_iter(machine::fit_replay(&mut plan, machine));
    if plan.original.repeats.is_some() {
        plan.budgets = Some(budgets::of(&plan, budgets, machine.memory_bytes));
        return Ok(Planned { plan, remarks });
    }
    let selected = select_faults(plan, machine)?;
    remarks.extend(selected.remarks);
    Ok(Planned { plan: complete(selected.plan, budgets, machine), remarks })
}
