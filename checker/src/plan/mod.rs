//! The plan of a run: its faults and their schedule, from the command line or from a stored run.

mod budgets;
mod machine;
#[cfg(test)]
mod pinned;
mod policy;
mod replay;
mod schedule;
mod search;
mod selection;
mod settings;

pub(crate) use budgets::BudgetOption;
pub(crate) use machine::WITHOUT_SANDBOX;
pub(crate) use policy::{FinalOperations, Policy};
pub(crate) use search::{Fixed, SearchPlan, Technique};
pub use settings::DEFAULT_STORE;
pub(crate) use settings::is_pinned;
