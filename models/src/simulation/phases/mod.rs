//! The phases of a run.

pub mod convergence;
pub mod lasting;
pub mod majorities;
pub mod operator;
pub mod overload;
pub mod partial;
pub mod restores;
pub mod steady;
