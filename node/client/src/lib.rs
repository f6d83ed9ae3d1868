//! The client of Quorate, a replicated key-value store: all that an application links.
//!
//! This crate is a library for users; `docs/tasks/store.md` in the repository has examples.
//!
//! 1. [`client`] sends requests to a cluster, one or many at a time, each with a deadline. Start at
//!    [`client::Client`].
//! 2. [`config`] reads the cluster file; [`placement`] maps keys to groups and groups to nodes.
//! 3. [`wire`] defines the datagrams between nodes and clients.

pub mod client;
mod compat;
pub mod config;
mod fields;
#[doc(hidden)]
pub mod internal;
mod loopback;
pub mod placement;
#[cfg(test)]
#[path = "../../core/src/random.rs"]
mod random;
mod reserved;
mod socket;
mod status;
mod view;
pub mod wire;

#[cfg(test)]
use quorate_core::session;
use quorate_core::{bytes, command, kv, protocol};
