//! The systems that the checker tests: [`quorate`], and any other that a description starts
//! ([`described`]), with the built-in clients for etcd, Redis and PostgreSQL.

mod clients;
mod compat;
pub mod described;
#[doc(hidden)]
pub mod maelstrom;
pub mod quorate;
#[doc(hidden)]
pub mod relay;
mod text;

use quorate_consistency::transactions;
use quorate_harness::internal::nodes::{self, subject};
use quorate_harness::internal::{faults, workloads};
use quorate_lab::internal::{budget, lock, scratch};
use quorate_lab::{disk, guard, proxy, sandbox};
use quorate_terminal::stdio;
