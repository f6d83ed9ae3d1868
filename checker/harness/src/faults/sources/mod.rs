//! The generators and the parser. They only produce schedules.

mod crash_rounds;
mod draw;
mod relay;
mod script;
mod sequences;
mod storm;
pub mod written;

pub use {crash_rounds::*, draw::*, script::*, storm::*};
