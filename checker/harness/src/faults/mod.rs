//! The nemesis: plans faults from a seed and executes them.
//!
//! A [`Schedule`] is complete before the run starts and is stored with it. [`draw()`] needs only the
//! seed and the [`Options`], and a stored schedule can be executed again. Only the current leader is
//! determined during the run. [`execute()`] applies a schedule to a [`Cluster`] and a
//! [`Proxy`](crate::proxy::Proxy), reports each [`Event`], and always heals everything.

mod definition;
mod executor;
mod schedule;
mod sources;

pub use {definition::*, executor::*, schedule::*, sources::*};
