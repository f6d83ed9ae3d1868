//! Scenarios: runs of a cluster that are written as commands. They are the protocol's hand-written
//! tests, the lessons of the explorer, and the path that a user of the explorer plays. The input is
//! text; the outputs are a [`Cluster`] and its events. The oracle checks every step.
//!
//! ```text
//! text.rs ─► parse.rs ─► command.rs ─► execute.rs ─► cluster.rs ─► event.rs
//!                                                    nodes.rs, network.rs, clients.rs
//! ```
//! `language.rs` lists the commands. `check.rs` runs a scenario as a test.
//!
//! If the traces of a lesson change, read its captions again.

pub(crate) mod check;
mod clients;
mod cluster;
mod command;
mod event;
mod execute;
pub(crate) mod language;
mod network;
mod nodes;
mod parse;
mod text;

pub(crate) use clients::{Asked, Fate};
pub(crate) use cluster::{Cluster, Failure};
pub(crate) use event::Event;
pub(crate) use execute::{HOPS_PER_TICK, execute};
pub(crate) use network::Flying;
pub(crate) use nodes::ScenarioNode;
pub(crate) use text::{Scenario, Step, TEXT_BYTES_MAX};
