//! The interface of releases 0.1 and 0.2. Programs match all variants of its enums, and list all fields
//! of its structs, so these cannot grow. They convert to the types that the checker uses.

pub mod cli;
#[cfg(test)]
mod round_trip;
pub mod run;
pub mod store;
pub mod verify;

/// `checker bench`: throughput, latency and resource use of a cluster without faults.
pub mod bench {
    use super::exit::Finding;
    use super::run::Error;
    pub use crate::commands::benchmark::Plan;

    /// Measures a cluster and prints the results. Returns [`Finding::Vacuous`] if no operation
    /// succeeded. Call it only from the main thread, because nodes end with the thread that starts them.
    pub fn run(plan: &Plan) -> Result<Finding, Error> {
        crate::commands::benchmark::run(plan).map_err(Error::of)
    }
}

/// Node processes on this machine, and Quorate as the system that they run.
pub mod cluster {
    pub use quorate_harness::cluster::*;
    pub use quorate_systems::quorate::{ClusterConfig, Quorate, StatusClient};

    /// Queries the status of nodes.
    #[deprecated(note = "use `StatusClient`")]
    pub type Asking = StatusClient;

    /// The earlier path of [`quorate_lab::guard`].
    #[deprecated(note = "use `checker::guard`")]
    pub mod guard {
        pub use quorate_lab::guard::{SUBCOMMAND, become_guarded, command};
    }
}

/// Verdicts and exit codes.
pub mod exit {
    pub use crate::exit_code::{BAD_ARGUMENTS, CHECKER_FAILED as CRASHED, Verdict as Finding};
}

/// The earlier name of [`stdio`](quorate_terminal::stdio).
#[deprecated(note = "use `checker::stdio`: `Stdout`, `print` and `print_error`")]
pub mod say {
    pub use quorate_terminal::stdio::{Stdout as Out, print as out, print_error as aside};
}

/// Systems that a description starts, such as etcd.
pub mod systems {
    pub use quorate_systems::described::{Described, Source, try_system, write_new};

    /// Prints the features that work on this machine, and the obstacles to the others. Fails if
    /// there is no sandbox.
    pub fn doctor() -> Result<(), String> {
        crate::commands::doctor::doctor().map_err(|error| error.to_string())
    }
}

/// `checker summary`: a table of many runs.
pub mod summary {
    use std::path::Path;

    use super::exit::Finding;
    use super::store::Error;

    /// Prints the tables of the runs at or below this directory. Returns the worst verdict of all.
    pub fn print(dir: &Path) -> Result<Finding, Error> {
        crate::campaign::summary::print(dir, None, None).map(|(verdict, _)| verdict)
    }
}
