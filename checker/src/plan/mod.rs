//! The plan of a run: its faults and their schedule, from the command line or from a stored run.

pub(crate) mod replay;
pub(crate) mod schedule;
pub(crate) mod selection;
pub(crate) mod settings;

pub use settings::DEFAULT_STORE;
