//! A seed of the simulator that has failed: the faults that it needs, and its explanation.

use super::output;
use crate::simulation::{self, Always, Run, needed_faults};
use quorate_terminal::counted;

/// The value of `--faults` that selects no fault.
pub(super) const NO_FAULTS: &str = "none";

/// A run with a violation, and the arguments of `models` that repeat it.
pub(super) struct FailedSeed {
    pub violation: String,
    pub arguments: String,
    /// The steps that lead to the violation, under their headings.
    pub explanation: Vec<String>,
    /// How many of the seed's faults the run has, if some were removed.
    removal: Option<String>,
}

impl FailedSeed {
    /// None unless the traced `run` has a violation.
    pub(super) fn of<T>(run: &Run<T>, arguments: String) -> Option<FailedSeed> {
        let violation = run.result.as_ref().err()?.clone();
        Some(FailedSeed { violation, arguments, explanation: run.explanation(), removal: None })
    }

    /// Removes faults from a failing seed for as long as it has any violation. Also returns the
    /// traced run. `arguments`: those that repeat the whole seed.
    pub(super) fn shrunk(
        seed: u64,
        always: Always,
        mut arguments: String,
    ) -> (FailedSeed, Run<simulation::Passed>) {
        let all = simulation::run(seed, always, false).selection;
        let run = |faults: &[usize], is_traced| {
            simulation::run_selected(seed, always, all.only(faults), is_traced)
        };
        let needed = needed_faults(all.count(), |faults| run(faults, false).result.is_err());

        let mut removal = None;
        if needed.len() < all.count() {
            arguments += &faults_option(&needed);
            let faults = counted(all.count() as u64, "fault");
            removal = Some(format!("shrunk to {} of the seed's {faults}", needed.len()));
        }
        let traced = run(&needed, true);
        let failed =
            FailedSeed::of(&traced, arguments).expect("a seed always takes the same steps");
        (FailedSeed { removal, ..failed }, traced)
    }

    pub(super) fn command(&self) -> String {
        format!("{} {}", output::program(), self.arguments)
    }

    pub(super) fn print(&self) {
        println!("violation: {}", self.violation);
        if let Some(removal) = &self.removal {
            println!("{removal}");
        }
        println!("replay: {}", self.command());
        println!();
        self.explanation.iter().for_each(|line| println!("{line}"));
        println!();
        println!("write all steps to a file: {} --trace trace.txt", self.command());
    }
}

/// The option that selects these faults, after a space.
pub(super) fn faults_option(numbers: &[usize]) -> String {
    let list = Vec::from_iter(numbers.iter().map(usize::to_string)).join(",");
    format!(" --faults {}", if numbers.is_empty() { NO_FAULTS } else { &list })
}
