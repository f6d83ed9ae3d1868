//! The nemesis: plans faults from a seed and executes them.
//!
//! A [`Schedule`] is complete before the run starts and is stored with it. [`draw()`] needs only the
//! seed and the [`Options`], and a stored schedule can be executed again. Only the current leader is
//! determined during the run. [`execute()`] applies a schedule to a [`Cluster`] and a
//! [`Proxy`](crate::proxy::Proxy), reports each [`Event`], and always heals everything.

mod active;
mod aim;
mod cluster;
mod controls;
mod crash_rounds;
mod draw;
mod execute;
mod fault;
mod injection;
mod kind;
pub mod kinds;
mod named;
mod relay;
mod request;
mod roles;
mod schedule;
mod script;
mod sequences;
mod shapes;
mod storm;
mod targets;
mod trigger;
pub mod written;

pub use aim::{Aim, Shape, Target};
pub use cluster::{Cluster, Event, EventKind, RunClock};
pub use controls::{Command, Controls, CrashRequest};
pub use crash_rounds::CrashRounds;
pub use draw::{Options, draw};
pub use execute::execute;
pub use fault::{Blocked, Fault};
pub use injection::Clock;
pub use kind::{Idle, Kind, Needs};
pub use named::{NamedNodes, NodeName};
pub use request::{FaultRequest, aim};
pub use roles::{Role, Roles};
pub(crate) use schedule::numbers;
pub use schedule::{Line, Schedule, Step};
pub use script::{GAP_MS, Script};
pub use storm::{Pace, Storm, choose_weighted, draw_logarithmic, draw_weighted};
pub use trigger::{Cause, Trigger};
