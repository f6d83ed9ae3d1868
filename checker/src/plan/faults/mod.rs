//! The faults of a plan.

mod actions;
pub(super) mod claims;
pub(super) mod copies;
pub(super) mod draw;
pub(super) mod roles;
pub(super) mod selection;
