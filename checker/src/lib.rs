//! Tests replicated stores from outside and checks the histories that their clients record. Of
//! Quorate, it links only `quorate-client`, like any other program.
//!
//! This crate is mainly the program `checker`, which starts in `commands/mod.rs`. To check histories
//! from your own code, use the smaller library `quorate-consistency`.
//!
//! ```text
//!    workload ▶ process ▶ proxy ▶ nodes        checker run
//!                 │         ▲       ▲
//!                 │         └───────┴─ nemesis
//!                 ▼
//!              history ▶ linearizability ▶ explain, report        checker verify
//! ```
//!
//! The code of `checker run` is private. To read it, start at `campaign/execute`, and follow a
//! run through the directories `plan`, `run`, `verdict` and `output`.
//!
//! The modules for histories are re-exports of `quorate-consistency`.

mod campaign;
mod capture;
mod checking;
mod commands;
mod error;
mod exit_code;
mod interrupts;
mod machine;
mod output;
mod plan;
mod report;
mod run;
mod storage;
mod terminal;
mod verdict;

pub use commands::main;
pub use quorate_consistency::{
    check, explain, history, linearizability, object, objects, transactions,
};
// Only its manifest matters.
use quorate_features as _;

/// The examples of the client in the manual must compile. They are tested here, because this crate
/// rebuilds quickly, and its tests run the rest of the manual.
#[cfg(doctest)]
#[doc = include_str!("../../docs/tasks/store.md")]
struct StorePage;
