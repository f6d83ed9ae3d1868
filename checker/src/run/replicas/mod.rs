//! Compares the data of the replicas, and waits until late writes show at each.
//!
//! Its callers make sure that no fault is active. What it finds becomes a fact. It knows neither the schedule nor a verdict.

pub(super) mod audit;
pub(super) mod convergence;
pub(super) mod digests;
pub(super) mod settling;
