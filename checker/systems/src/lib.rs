//! The systems that the checker tests: [`quorate`], and any other that a description starts
//! ([`described`]), with the built-in clients for etcd, Redis and PostgreSQL.

mod clients;
mod compat;
pub mod described;
pub mod quorate;
mod text;

use quorate_consistency::transactions;
use quorate_harness::nodes::{self, subject};
use quorate_harness::{faults, workloads};
use quorate_lab::{disk, guard, lock, proxy, sandbox, scratch};
use quorate_terminal::stdio;
