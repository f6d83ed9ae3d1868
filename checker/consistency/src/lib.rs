#![doc = include_str!("../README.md")]

pub mod check;
mod compat;
mod engine;
pub mod explain;
mod hash;
pub mod history;
#[doc(hidden)]
pub mod internal;
pub mod linearizability;
pub mod object;
pub mod objects;
mod page;
mod shorten;
mod smallest;
mod specification;
mod trail;
pub mod transactions;

pub use linearizability::Bounds;
