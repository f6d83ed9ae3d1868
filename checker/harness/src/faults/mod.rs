//! The nemesis: plans faults and executes them. Each directory uses only those above it.
//!
//! | directory | contents |
//! |---|---|
//! | `definition` | what a [`Fault`] is, and what each kind does to a cluster |
//! | `schedule` | the stored [`Step`]s of a run, and the ordered [`Action`]s that they stand for |
//! | `sources` | the generators, which need only a seed, and the parser of written schedules |
//! | `executor` | the one loop that performs actions. It always heals everything |

mod definition;
mod executor;
mod schedule;
mod sources;

pub use {definition::*, executor::*, schedule::*, sources::*};
