//! The simulator runs whole clusters in virtual time. A seed determines a run down to the last
//! step. Reading order: `plan.rs` draws the parameters of a run, `world.rs` runs it, `network.rs`,
//! `disk.rs`, `border.rs`, `client.rs` and `nemesis.rs` are its parts, `oracle.rs` checks it.
//! `level_2/` adds transactions, watches and leases.

mod border;
mod client;
mod convergence;
mod disk;
mod exchange;
mod lasting;
mod level_2;
mod link;
mod majorities;
mod nemesis;
mod network;
mod node;
mod operator;
mod oracle;
mod partial;
mod plan;
mod queue;
mod restores;
mod rosters;
mod steps;
mod tally;
mod trace;
mod world;

pub use partial::Scenario;
pub use plan::{Always, Fault, Plan};
pub use tally::{Case, Tally};
pub use world::World;

use crate::guard::guarded;
use fastrand::Rng;

/// A run without a violation.
pub struct Passed {
    /// The counts of the run.
    pub tally: Tally,
    /// A hash of all steps: the same for the same seed, in every build.
    pub trace_hash: u64,
}

/// A run that found a violation.
pub struct Failed {
    pub seed: u64,
    /// The violated property, with details.
    pub violation: String,
    /// The end of the last operation in the counterexample, if the clients' history is invalid.
    pub at_us: Option<u64>,
    /// The last steps before the violation, if requested.
    pub trace: Vec<String>,
}

impl Failed {
    fn of(seed: u64, violation: String, world: World) -> Failed {
        let at_us = world.oracle.contradiction_us;
        Failed { seed, violation, at_us, trace: world.trace.into_lines() }
    }
}

/// Runs one seed. A failure contains the last steps before
/// `traced_until_us`.
pub fn run(seed: u64, always: Always, traced_until_us: u64) -> Result<Passed, Failed> {
    let mut random = Rng::with_seed(seed);
    let plan = Plan::draw(&mut random, always);
    let mut world = World::new(plan, random, traced_until_us);
    match guarded(|| world.run()) {
        Ok(tally) => Ok(Passed { tally, trace_hash: world.trace.hash() }),
        Err(violation) => Err(Failed::of(seed, violation, world)),
    }
}
