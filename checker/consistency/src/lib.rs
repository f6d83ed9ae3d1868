#![doc = include_str!("../README.md")]

pub mod check;
mod compat;
pub mod explain;
pub mod history;
pub mod linearizability;
pub mod object;
pub mod objects;
#[doc(hidden)]
pub mod printable;
#[doc(hidden)]
pub mod smallest;
mod specification;
pub mod transactions;

pub use linearizability::Bounds;
