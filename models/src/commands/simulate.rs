//! The command `simulate`: its options and its output.

use super::campaign::{campaign, cores};
use super::output::{self, HOLDS, VIOLATED};
use super::report;
use crate::simulation::{self, Always, Run, Scenario, Tally};
use crate::watchdog;
use clap::Args;
use quorate_terminal::counted;
use serde_json::json;
use std::cell::LazyCell;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Instant;

#[derive(Args)]
pub struct Simulate {
    /// Number of seeds [default: 1000, or 1 with --seed].
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..=SEED_MAX))]
    seeds: Option<u64>,
    /// The first seed.
    #[arg(long, value_parser = clap::value_parser!(u64).range(..=SEED_MAX))]
    seed: Option<u64>,
    /// Measure the recovery from a partial partition, without other faults.
    #[arg(long)]
    scenario: Option<Scenario>,
    /// Request changes of members in every seed [default: in half of the seeds].
    #[arg(long, conflicts_with = "scenario")]
    members: bool,
    /// Upgrade to level 2, with transactions, watches and leases, in every seed [default: in half of
    /// the seeds].
    #[arg(long, conflicts_with = "scenario")]
    upgrade: bool,
    /// Threads [default: one per core].
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=256))]
    jobs: Option<u16>,
    /// Print the trace hash of every seed, to compare builds or machines.
    #[arg(long, conflicts_with = "scenario")]
    hashes: bool,
    /// Print only one JSON object with the first violation, for scripts.
    #[arg(long, conflicts_with_all = ["scenario", "hashes"])]
    pub json: bool,
    /// Write all steps of the failed seed to this file; without a failure, those of the first seed.
    #[arg(long, value_name = "FILE")]
    trace: Option<PathBuf>,
}

/// The highest first seed and the highest count of seeds, so that no seed exceeds 2^64.
pub const SEED_MAX: u64 = 1 << 62;

/// The longest acceptable recovery from a partial partition, in election timeouts.
const RECOVERY_TIMEOUTS_MAX: f64 = 4.0;

/// The arguments of `models` that repeat a seed. `options`: further ones, each after a space.
pub fn replay_arguments(options: &str, seed: u64) -> String {
    format!("simulate{options} --seed {seed}")
}

impl Simulate {
    /// Runs the seeds and prints the results. Returns the exit code.
    pub fn run(&self) -> Result<u8, String> {
        if let Some(file) = &self.trace {
            output::check_writable("--trace", file)?;
        }
        let clean = match self.scenario {
            None => self.random_faults()?,
            Some(scenario) => self.partial_partition(scenario)?,
        };
        Ok(if clean { HOLDS } else { VIOLATED })
    }

    fn seeds(&self) -> (u64, u64) {
        let count = self.seeds.unwrap_or(if self.seed.is_some() { 1 } else { 1000 });
        (self.seed.unwrap_or(0), count)
    }

    fn jobs(&self) -> usize {
        self.jobs.map_or_else(cores, usize::from)
    }

    /// Runs all seeds with `run`, which takes a seed and whether to trace it, and passes
    /// the results to `take`. Prints a violation, and the command with `arguments` that repeats it.
    /// Returns whether no seed led to a violation.
    fn run_seeds<T: Send>(
        &self,
        arguments: &str,
        run: impl Fn(u64, bool) -> Run<T> + Sync,
        take: impl FnMut(u64, T) + Send,
    ) -> Result<bool, String> {
        let (first, count) = self.seeds();
        if !self.json {
            println!("seeds {first} to {}", first + (count - 1));
        }
        let untraced = |seed| {
            watchdog::set_task(replay_arguments(arguments, seed));
            run(seed, false).result
        };
        let failure = campaign((first, count), "seeds", self.jobs(), untraced, take).err();

        // A seed always takes the same steps. This time, the trace is recorded.
        let seed = failure.as_ref().map_or(first, |(seed, _)| *seed);
        let traced = LazyCell::new(|| run(seed, true));
        if self.json {
            let violation = failure.as_ref().map(|(_, text)| json!({ "seed": seed, "text": text }));
            println!("{}", json!({ "seeds": count, "violation": violation }));
        } else if let Some((_, text)) = &failure {
            report::failure(text, &replay_arguments(arguments, seed), &traced.excerpt());
        }
        if let Some(file) = &self.trace {
            let text: String = traced.trace.iter().map(|line| format!("{line}\n")).collect();
            output::write("--trace", file, &text)?;
        }
        Ok(failure.is_none())
    }

    /// Runs seeds with random faults. Returns whether all were clean.
    fn random_faults(&self) -> Result<bool, String> {
        let (started, mut tally) = (Instant::now(), Tally::default());
        let mut hashes = BTreeMap::new();
        let flags = [(self.members, " --members"), (self.upgrade, " --upgrade")];
        let arguments: String = flags.iter().filter(|flag| flag.0).map(|flag| flag.1).collect();
        let always = Always { changes_members: self.members, upgrades: self.upgrade };
        let run = |seed, is_traced| simulation::run(seed, always, is_traced);
        let clean = self.run_seeds(&arguments, run, |seed, passed| {
            tally.add(&passed.tally);
            hashes.insert(seed, passed.trace_hash);
        })?;
        if clean && !self.json {
            if self.hashes {
                hashes.iter().for_each(|(seed, hash)| println!("{seed} {hash:016x}"));
            }
            report::table(&tally, started.elapsed(), self.jobs());
            println!("clean: {}, no violation", counted(self.seeds().1, "seed"));
        }
        Ok(clean)
    }

    /// Measures the recovery from a partial partition. Returns whether it was good in all seeds.
    fn partial_partition(&self, scenario: Scenario) -> Result<bool, String> {
        let name = clap::ValueEnum::to_possible_value(&scenario).expect("no value is hidden");
        let arguments = format!(" --scenario {}", name.get_name());
        let (started, mut tally) = (Instant::now(), Tally::default());
        let (mut recoveries, mut changes) = (BTreeMap::new(), BTreeMap::new());
        let run = |seed, is_traced| scenario.run(seed, is_traced);
        let ran = self.run_seeds(&arguments, run, |seed, measured| {
            tally.add(&measured.tally);
            recoveries.insert(seed, measured.recovery_timeouts);
            changes.insert(seed, measured.leader_changes);
        })?;
        if !ran {
            return Ok(false);
        }
        report::summary(&tally, started.elapsed(), self.jobs());
        let all: Vec<f64> = recoveries.values().copied().collect();
        report::distribution(&all, &changes.values().copied().collect::<Vec<_>>());
        let changes_max = if scenario == Scenario::Chained { 0 } else { u64::MAX };
        let good = |seed: &&u64| {
            recoveries[*seed] <= RECOVERY_TIMEOUTS_MAX && changes[*seed] <= changes_max
        };
        let (passed, count) = (recoveries.keys().filter(good).count(), recoveries.len());
        let stable = if changes_max == 0 { " and without a leader change" } else { "" };
        println!(
            "recovered within {RECOVERY_TIMEOUTS_MAX} election timeouts{stable}: {passed} of {count}"
        );
        if let Some(seed) = recoveries.keys().find(|seed| !good(seed)) {
            println!("replay: {} {}", output::program(), replay_arguments(&arguments, *seed));
        }
        Ok(passed == count)
    }
}
