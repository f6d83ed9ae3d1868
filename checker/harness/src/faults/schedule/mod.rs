//! When faults start and end.

mod steps;
mod trigger;

pub use {steps::*, trigger::*};
