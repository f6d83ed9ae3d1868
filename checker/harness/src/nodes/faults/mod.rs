//! The faults that the nemesis injects into nodes. Frozen nodes ignore them.

mod clocks;
mod disks;
mod membership;
mod own_commands;
mod processes;
