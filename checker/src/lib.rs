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
//! Most public modules are re-exports of other crates, or adapters in `compat` that keep released
//! programs compiling:
//!
//! 1. [`history`]: reads recorded operations in one of seven formats, by key;
//! 2. [`linearizability`]: searches for a legal order of all operations that respects real time;
//!    [`check`] does the same for a history of your own types, in one call, and [`object`] for any
//!    object with a stateright specification. [`objects`] checks sets, queues, locks, counters and
//!    accounts; [`transactions`] checks transactions on several keys at every consistency level;
//! 3. [`explain`]: explains violations in text and diagrams;
//! 4. [`nemesis`]: plans faults and applies them to nodes and to the [`proxy`], the network between
//!    them;
//! 5. [`cluster`], [`guard`], [`clients`], [`workload`], [`process`] and [`recorder`]: run nodes and
//!    clients, and record the history;
//! 6. [`systems`], [`sandbox`] and [`disk`]: other systems than Quorate, the namespaces that they run
//!    in, and disks that lose power;
//! 7. [`run`] and [`store`]: one test from start to verdict, and the files that it leaves;
//! 8. [`report`]: the results of a run as a page; [`summary`]: a table of many runs;
//! 9. [`mod@bench`]: throughput and latency of a cluster without faults;
//! 10. [`verify`], [`cli`], [`exit`] and [`stdio`]: the program.

mod campaign;
mod capture;
mod checking;
mod commands;
mod compat;
mod error;
mod exit_code;
mod interrupts;
mod machine;
mod output;
mod plan;
pub mod report;
pub mod run;
mod storage;
mod terminal;
mod verdict;

#[doc(hidden)]
pub use commands::main;
#[allow(deprecated, reason = "only its users are to be warned")]
pub use compat::say;
pub use compat::{bench, cli, cluster, exit, store, summary, systems, verify};
pub use quorate_consistency::{
    check, explain, history, linearizability, object, objects, transactions,
};
// Only its manifest matters.
use quorate_features as _;
pub use quorate_harness::{clients, nemesis, process, recorder, workload};
pub use quorate_lab::{disk, guard, proxy, sandbox};
pub use quorate_terminal::stdio;

/// The examples of the client in the manual must compile. They are tested here, because this crate
/// rebuilds quickly, and its tests run the rest of the manual.
#[cfg(doctest)]
#[doc = include_str!("../../docs/tasks/store.md")]
struct StorePage;
