//! The systems that the checker tests: [`quorate`], and any other that a description starts
//! ([`described`]), with the built-in clients for etcd, Redis and PostgreSQL.
//!
//! This crate is a part of the program `checker`, not a library for users: to test your own system,
//! write a description. To read the code, start at `described/mod.rs` or `quorate/mod.rs`. The
//! clients are in `clients`, and the network of Maelstrom nodes is in `maelstrom`.

mod clients;
pub mod described;
pub mod maelstrom;
pub mod quorate;
pub mod relay;
pub mod running;
mod text;

use quorate_consistency::transactions;
use quorate_harness::nodes::{self, subject};
use quorate_harness::{assertions, faults, workloads};
use quorate_lab::{budget, disk, guard, lock, proxy, sandbox, scratch};
use quorate_terminal::stdio;
