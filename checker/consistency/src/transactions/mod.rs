//! Finds the consistency levels at which a database can have executed recorded transactions.
//!
//! Each transaction is a node of a graph, and each recorded result shows that some transactions
//! came before others. If an order respects all of these dependencies, it is the witness. Otherwise
//! they have a cycle: this is the counterexample, and its kind names the anomaly. Transactions are
//! numbered as in [`Transactions::all`](crate::history::Transactions::all).
//!
//! ```text
//!   transactions ─► dependencies ─► graph ─┬─► an order ─► replay  ─► the level holds
//!                                          └─► a cycle  ─► reasons ─► the level is violated
//! ```
//! Every verdict is verified before it is returned: a witness is executed step by step, and each
//! dependency of a cycle is derived again from its two transactions.
//!
//! ```
//! use quorate_consistency::history::{self, Pairing};
//! use quorate_consistency::linearizability::Bounds;
//! use quorate_consistency::transactions::{Level, check};
//!
//! // Each transaction reads the key that the other one writes, and neither sees the write.
//! let text = r#"{"process":0,"type":"invoke","f":"txn","value":[["r","x",null],["append","y",1]]}
//! {"process":1,"type":"invoke","f":"txn","value":[["r","y",null],["append","x",1]]}
//! {"process":0,"type":"ok","f":"txn","value":[["r","x",[]],["append","y",1]]}
//! {"process":1,"type":"ok","f":"txn","value":[["r","y",[]],["append","x",1]]}
//! "#;
//! let history = history::read(text.as_bytes(), None, &Pairing::default())?;
//! let transactions = history.transactions.expect("it has transactions");
//! let checked = check(&transactions, &Bounds::default())?;
//! assert!(checked.holds(Level::SnapshotIsolation));
//! assert!(!checked.holds(Level::Serializable));
//! assert_eq!(checked.violations[0].name(), "G2-item");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//! Sources: Kingsbury and Alvaro 2020, "Elle"; Adya 1999.

mod anomaly;
mod chains;
mod checked;
mod counterexample;
mod cycle;
mod dependencies;
mod found;
mod graph;
mod guesses;
mod level;
pub(crate) mod levels;
mod limits;
mod lists;
mod mismatches;
mod orders;
mod reach;
mod reason;
mod refutation;
mod registers;
mod repair;
mod repeated;
mod replay;
mod schedule;
pub(crate) mod serial;
mod solver;
mod timeline;
mod weak;

pub use self::counterexample::Counterexample;
pub use anomaly::{Anomaly, Observation};
pub use checked::{Checked, Status, Violation};
pub use cycle::{Cycle, Link};
pub use level::Level;
pub use levels::{check, check_for};
pub use reason::{Why, WriteOrder};
pub use refutation::Refutation;
pub use replay::Moment;
pub use serial::Impasse;
pub use weak::Older;
