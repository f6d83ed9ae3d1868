//! The client of Quorate, a replicated key-value store: all that an application links.
//!
//! This crate is a library for users; `docs/tasks/store.md` in the repository has examples.
//!
//! [`client`] sends requests to a cluster, one or many at a time, each with a deadline. Start at
//! [`client::Client`].

pub mod client;

// The programs of Quorate share these modules with the client. They may change in any release.
#[doc(hidden)]
pub mod config;
#[doc(hidden)]
pub mod fields;
#[doc(hidden)]
pub mod loopback;
#[doc(hidden)]
pub mod placement;
#[doc(hidden)]
pub mod reserved;
#[doc(hidden)]
pub mod socket;
#[doc(hidden)]
pub mod status;
#[doc(hidden)]
pub mod view;
#[doc(hidden)]
pub mod wire;

#[cfg(test)]
#[path = "../../core/src/random.rs"]
mod random;

#[cfg(test)]
use quorate_core::session;
use quorate_core::{bytes, command, kv, protocol};
