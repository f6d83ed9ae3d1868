//! Tests of the harness through its public items.

mod lines;
mod nemesis;
mod seeds;
mod workloads;
