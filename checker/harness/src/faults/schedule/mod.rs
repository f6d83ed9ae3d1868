//! When faults start and end.

mod actions;
mod steps;
mod trigger;

pub use {actions::*, steps::*, trigger::*};
