//! The protocol core of Quorate: pure functions without clock, socket, file, thread or randomness.
//! The compiler checks this, because the crate does not use the standard library.
//!
//! The node, the models and the simulator use this crate; applications use `quorate-client`.
//! Every input enters through `Replica::step` in `protocol/mod.rs`, so start reading there.
//!
//! ```text
//!    messages, timers, requests ──▶ protocol::Replica::step ──▶ records, messages, replies, timers
//!                                          │ decided entries
//!                                          ▼
//!                                    session ──▶ kv
//! ```
//! 1. [`protocol`] is Sequence Paxos; its [`invariants`](protocol::invariants) specify it.
//! 2. [`kv`] is the replicated map, and [`command`] defines the commands of clients and their replies.
//! 3. [`session`] makes each command take effect at most once, even if it is retried.
//! 4. [`memory`] is a node in memory, with a simulated disk, for simulations and tests. `oracle` checks a
//!    cluster of such nodes.

#![cfg_attr(not(test), no_std)]

extern crate alloc;

pub mod bytes;
pub mod command;
pub mod digest;
pub mod kv;
pub mod memory;
pub mod oracle;
pub mod protocol;
#[cfg(test)]
mod random;
pub mod session;
