//! From a test to the plan of one of its runs.
//!
//! ```text
//!   Test ────┐
//!   Machine ─┼─► select the kinds of faults ─► draw the schedule ─► set the budgets ─► Plan
//!   seed ────┘
//! ```
//! Nothing here prints or starts a process. Only `replay.rs` reads files.

use crate::error::Error;

mod actions;
mod budgets;
mod claims;
mod copies;
mod definition;
mod derive;
mod identity;
mod known;
mod machine;
mod pace;
#[cfg(test)]
mod pinned;
mod policy;
mod properties;
mod purpose;
mod replay;
mod roles;
mod schedule;
mod search;
mod selection;
pub(crate) mod smaller;
mod survey;
mod test;

pub(crate) use budgets::{BudgetOption, volume};
pub(crate) use claims::Claim;
pub(crate) use copies::{Crash, FinalCrash};
pub(crate) use definition::{AsMaelstrom, Determinism, OriginalRun, Plan, SearchSeed, is_default};
pub(crate) use derive::Derived;
pub(crate) use machine::{Failover, Machine, WITHOUT_SANDBOX};
pub(crate) use policy::{FinalOperations, Policy};
pub use properties::DEFAULT_STORE;
pub(crate) use properties::is_pinned;
pub(crate) use purpose::Purpose;
pub(crate) use replay::{Replay, check_stored, read_finding};
pub(crate) use search::{Fixed, SearchOptions, SearchPlanner, Style, Technique};
pub(crate) use survey::survey;
pub(crate) use test::{Faults, Load, Mode, SeedCommand, System, Test};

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
        schedule::draw(&mut plan);
    }
    plan.consistency = plan.promised_level();
    plan.budgets = Some(budgets::of(&plan, budgets, machine.memory_bytes));
    plan
}
