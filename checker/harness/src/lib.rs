//! Runs nodes, clients and faults against a replicated system, and records the history. This crate cannot
//! name a system: it knows only the traits `System` and `Client`.
//!
//! This crate is a part of the program `checker`, not a library for users. The code that runs is
//! private: `nodes` supervises the nodes, `faults/executor` injects the faults, `workloads`
//! generates operations, `load` performs and records them, and `service` measures the outages.
//! The public module [`nemesis`] comes from `compat`, and keeps released programs compiling.

// The checker itself uses these modules. They may change in any release.
mod assertions;
mod client;
mod faults;
#[doc(hidden)]
pub mod internal;
mod load;
mod nodes;
mod service;
mod workloads;

mod compat;

pub use compat::nemesis;
use quorate_lab::internal::lock;
use quorate_lab::{disk, proxy, sandbox};
use quorate_terminal::stdio;
