//! Tests that try to break real nodes, with the modules of `checker run`.
//!
//! `harness.rs` starts clusters, `load.rs` runs clients whose history is checked, and `caller.rs` sends
//! single datagrams. Each other file tests one topic.
//! With `FULL=1` the tests run at full size: see `scripts/nodes.sh`.

mod backups;
mod caller;
mod crashes;
mod datagrams;
mod disks;
mod greedy;
mod groups;
mod harness;
mod load;
mod logs;
mod lost_disks;
mod members;
mod partitioned;
