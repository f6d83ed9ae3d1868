//! Networks, hosts, disks and clocks that fail on demand, without root. This crate knows no system and
//! no schedule.
//!
//! It is a part of the program `checker`, not a library for users. A run enters the sandbox through
//! `sandbox::enter`, and mounts its disks through `Disk::mount`. The modules are:
//!
//! - [`proxy`]: the network between nodes, on UDP sockets or on the devices of a sandbox;
//! - [`sandbox`]: namespaces in which each node has its own address and time of day;
//! - [`disk`]: a file system that loses power, fills up or becomes slow;
//! - [`clocks`]: the rate of a node's monotonic clock;
//! - [`guard`]: processes that end with the checker.

pub mod budget;
pub mod clocks;
pub mod disk;
pub mod guard;
pub mod lock;
pub mod masking;
mod processes;
pub mod proxy;
pub mod sandbox;
pub mod scratch;
