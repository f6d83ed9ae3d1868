//! Runs nodes, clients and faults against a replicated system, and records the history. This crate cannot
//! name a system: it knows only the traits `System` and `Client`.
//!
//! This crate is a part of the program `checker`, not a library for users. [`nodes`] supervises the
//! nodes, [`faults`] injects the faults, [`workloads`] generates operations, [`load`] performs and
//! records them, and [`service`] measures the outages.

pub mod assertions;
pub mod client;
pub mod faults;
pub mod load;
pub mod nodes;
pub mod service;
pub mod workloads;

use quorate_lab::{disk, lock, proxy, sandbox};
use quorate_terminal::stdio;
