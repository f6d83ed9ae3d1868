#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod bounds;
pub mod check;
#[doc(hidden)]
pub mod engine;
pub mod explain;
mod hash;
pub mod history;
pub mod linearizability;
mod model;
pub mod object;
pub mod objects;
#[doc(hidden)]
pub mod page;
mod proof;
mod row;
#[doc(hidden)]
pub mod smallest;
mod specification;
mod trail;
pub mod transactions;
mod violation_kinds;

pub use bounds::Bounds;
#[doc(hidden)]
pub use violation_kinds::violation_kinds;
