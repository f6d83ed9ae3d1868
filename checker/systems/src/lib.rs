//! The systems that the checker tests: [`quorate`], and any other that a description starts
//! ([`described`]), with the built-in clients for etcd, Redis and PostgreSQL.
//!
//! This crate is a part of the program `checker`, not a library for users: to test your own system,
//! write a description. To read the code, start at `described/mod.rs` or `quorate/mod.rs`. The
//! clients are in `clients`, and the network of Maelstrom nodes is in `maelstrom`.

mod clients;
pub mod described;
#[doc(hidden)]
pub mod maelstrom;
pub mod quorate;
#[doc(hidden)]
pub mod relay;
#[doc(hidden)]
pub mod running;
mod text;

use quorate_consistency::transactions;
use quorate_harness::internal::nodes::{self, subject};
use quorate_harness::internal::{assertions, faults, workloads};
use quorate_lab::internal::{budget, lock, scratch};
use quorate_lab::{disk, guard, proxy, sandbox};
use quorate_terminal::stdio;
