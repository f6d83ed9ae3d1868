//! How the verdict of a run is decided.
//!
//! ```text
//!   policy ──┐
//!   record ──┼─► rules and coverage ─► findings ─► waivers ─► the worst verdict
//!   history ─┘
//! ```
//! `many/` decides for a campaign, a search or a summary.
//! Nothing here reads a file, a clock or a node.

mod consequences;
pub(crate) mod coverage;
mod decide;
pub(crate) mod disks;
pub(crate) mod manual;
pub(crate) mod many;
pub(crate) mod observation;
pub(crate) mod record;
pub(crate) mod rules;
#[cfg(test)]
pub(crate) mod tests;
mod waivers;

pub(crate) use decide::{Evidence, Finding, HistoryVerdict, Outcome, decide};
