//! `checker run`: one test of a real cluster, from start to verdict.
//!
//! ```text
//!   start ─► load with faults ─► heal ─► read every key ─► compare replicas ─► check history
//!            └──── history.jsonl ◄───────────────┘
//! ```
//! The seed determines the operations and the planned faults, but not the timing of threads,
//! sockets and disks. So the same seed gives the same test, but not the same run, unless that
//! is [`deterministic`].

use crate::records::Settings;
use crate::stdio;
use crate::verdict::Verdict;

pub(crate) mod campaign;
mod client_mistakes;
mod context;
mod coverage;
mod cuts;
pub(crate) mod deterministic;
mod disks;
mod early;
mod error;
mod execute;
mod faults;
mod final_checks;
mod final_restart;
mod hold;
mod interrupts;
mod load;
mod maelstrom;
mod observation;
mod observer;
mod outcome;
mod output;
mod overload;
mod pacing;
#[cfg(test)]
mod recorded;
mod replay;
mod schedule;
mod selection;
mod settings;
mod shrink;
mod status_line;
mod supervision;

use execute::{FinishedRun, Frozen, execute};

pub use campaign::Campaign;
pub use error::{Error, with_remedy};
pub use interrupts::Interrupts;
pub use settings::DEFAULT_STORE;
pub use shrink::{shrink, shrink_to};
pub use status_line::StatusLine;

/// Runs a test, prints the results and returns the verdict. Call it only from the main thread,
/// because nodes end with the thread that starts them.
pub fn run(settings: &Settings) -> Result<Verdict, Error> {
    let interrupts = Interrupts::watch().map_err(Error::io("signals"))?;
    let mut run = start(settings, &interrupts)?;
    print(&run)?;
    hold(&mut run, &interrupts)?;
    Ok(run.outcome.verdict)
}

/// Prints the seed and the caveats of a test, and runs it.
fn start(settings: &Settings, interrupts: &Interrupts) -> Result<FinishedRun, Error> {
    stdio::print_error(format_args!("seed {}", settings.seed));
    for caveat in settings.caveats() {
        stdio::print_error(caveat);
    }
    execute(settings.clone(), interrupts, true)
}

fn print(FinishedRun { headline, reasons, .. }: &FinishedRun) -> Result<(), Error> {
    stdio::print(format_args!("{headline}{reasons}")).map_err(Error::io("standard output"))
}

/// Lets the user inspect the nodes if they are frozen, and then ends them.
fn hold(run: &mut FinishedRun, interrupts: &Interrupts) -> Result<(), Error> {
    let held = match run.frozen.take() {
        None => return Ok(()),
        Some(Frozen::Nodes(cluster)) => hold::hold(&cluster.0, interrupts),
        Some(Frozen::Scheduled(frozen)) => frozen.hold(interrupts),
    };
    stdio::ignore_closed_pipe(held).map_err(Error::io("standard error"))
}
