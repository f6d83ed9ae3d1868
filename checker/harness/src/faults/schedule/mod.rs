//! When faults start and end.

mod actions;
mod directives;
mod steps;
mod trigger;

pub use {actions::*, directives::*, steps::*, trigger::*};
