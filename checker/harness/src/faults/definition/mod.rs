//! What a fault is: its kind, its aim, and its effect on a cluster.

mod active;
mod aim;
mod cluster;
mod events;
mod fault;
mod injection;
mod kind;
pub mod kinds;
mod named;
mod parameters;
mod request;
mod roles;
mod shapes;
mod sides;
mod strength;
mod struck;
mod supply;

pub(crate) use active::*;
pub use {aim::*, cluster::*, events::*, fault::*, injection::*, kind::*};
pub use {named::*, request::*, roles::*, sides::*, strength::*, struck::*, supply::*};
