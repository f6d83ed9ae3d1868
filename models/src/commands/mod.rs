//! The commands. Each turns its options into searches, walks or seeds, runs them, prints the results and returns
//! an exit code. No other module knows exit codes, or how to spread seeds over threads.

mod campaign;
mod check;
mod explore;
mod failed_seed;
pub(crate) mod output;
mod quick;
mod report;
mod scenario;
mod searched;
mod simulate;

pub(crate) use check::Check;
pub(crate) use explore::Explore;
pub(crate) use scenario::Scenarios;
pub(crate) use simulate::Simulate;

use crate::models::MODELS;
use crate::models::overrides::Overrides;
use crate::numbers::grouped;
use crate::search::{Search, Size};

/// The default limit of a search.
const MEMORY_MIB: u64 = 4096;

/// Prints the models and their searches.
pub(crate) fn list() {
    for entry in &MODELS {
        println!("{:<12} {}", entry.name, entry.proves);
        for Search { bounds, size, states, .. } in entry.searches(&Overrides::default()) {
            let states = states
                .map_or("not counted".into(), |count| format!("{} states", grouped(count as u64)));
            let size = if size == Size::Small { "small" } else { "full " };
            println!("             {size}  {states:>18}  {bounds}");
        }
    }
}
