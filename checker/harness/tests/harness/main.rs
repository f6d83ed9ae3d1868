//! Tests of the harness through its public items.

mod nemesis;
mod seeds;
mod workloads;
