//! `checker run`: one test of a real cluster, from start to verdict.
//!
//! ```text
//!   start ─► load with faults ─► heal ─► read every key ─► compare replicas ─► check history
//!            └──── history.jsonl ◄───────────────┘
//! ```
//! The seed determines the operations and the planned faults, but not the timing of threads,
//! sockets and disks. So the same seed gives the same test, but not the same run, unless that
//! is deterministic.

pub(crate) mod context;
pub(crate) mod cuts;
pub(crate) mod deterministic;
pub(crate) mod disks;
pub(crate) mod early;
pub(crate) mod execute;
pub(crate) mod faults;
pub(crate) mod final_checks;
pub(crate) mod final_restart;
pub(crate) mod hold;
pub(crate) mod load;
pub(crate) mod observer;
pub(crate) mod overload;
pub(crate) mod pacing;
#[cfg(test)]
pub(crate) mod recorded;
pub(crate) mod supervision;

#[allow(deprecated, reason = "only its users are to be warned")]
pub use crate::compat::run::{
    Counts, DEFAULT_STORE, Error, Plan, Recorder, Replay, Shrink, replay, run, shrink,
};
