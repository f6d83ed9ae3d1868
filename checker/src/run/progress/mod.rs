//! The decisions of a run about its progress: the results of the lines of a schedule, the demand for probes, and the
//! ends of its waits.
//!
//! Each takes the time and the [`Service`](quorate_harness::service::Service) as arguments. No code here reads a clock, sleeps or
//! reaches a node; `nemesis/recovery.rs` has the one loop that does.

mod demand;
mod line;
mod lines;
#[cfg(test)]
pub(super) mod tests;
mod waits;

pub(super) use demand::{ActiveFaults, demand};
pub(super) use line::View;
pub(super) use lines::Lines;
pub(super) use waits::{
    Deadlines, Next, calm_outages, claimed_outages, failing_parts, has_progress, stalled_progress,
};
