//! The nemesis: plans faults and executes them. Each directory uses only those above it.
//!
//! | directory | contents |
//! |---|---|
//! | `definition` | what a [`Fault`] is, and what each kind does to a cluster |
//! | `schedule` | the stored [`Step`]s of a run, and the ordered [`Action`]s that they stand for |
//! | `sources` | the generators, which need only a seed, and the parser of written schedules |
//! | `executor` | the one loop that performs actions. It always heals everything |
//!
//! Generators and the parser only produce steps. `Plan::actions` turns these into one ordered list
//! that states every wait, and the executor performs it. Each action carries its rules for waiting,
//! choosing targets and healing, so the executor does not know whether a step was drawn or written.
//! It fills the `FaultLog`, which the progress log, the report and the verdict read. Steps are
//! stored with their times, because seeds and stored runs must keep their meaning.
//!
//! One fault bypasses the loop: the real crash that confirms a finding in a crash state. It stops a
//! disk, which could block the loop.

mod definition;
mod executor;
mod schedule;
mod sources;

pub use {definition::*, executor::*, schedule::*, sources::*};
