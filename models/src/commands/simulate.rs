//! The command `simulate`: its options and its output.

use super::campaign::{campaign, cores};
use super::failed_seed::{FailedSeed, NO_FAULTS, faults_option};
use super::output::{self, HOLDS, VIOLATED};
use super::report;
use crate::simulation::{self, Always, Passed, Run, Scenario, Selection, Tally};
use crate::watchdog;
use clap::Args;
use quorate_terminal::counted;
use serde_json::json;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Instant;

#[derive(Args)]
pub(crate) struct Simulate {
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
    /// Only the faults of the seed with these numbers, as a failed seed prints them; or `none`.
    #[arg(long, value_name = "N,N", requires = "seed", conflicts_with_all = ["seeds", "scenario"], value_parser = fault_numbers)]
    faults: Option<FaultNumbers>,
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

/// The value of `--faults`.
#[derive(Clone)]
struct FaultNumbers(Vec<usize>);

/// The highest first seed and the highest count of seeds, so that no seed exceeds 2^64.
pub(super) const SEED_MAX: u64 = 1 << 62;

/// The longest acceptable recovery from a partial partition, in election timeouts.
const RECOVERY_TIMEOUTS_MAX: f64 = 4.0;

/// The arguments of `models` that repeat a seed. `options`: further ones, each after a space.
pub(super) fn replay_arguments(options: &str, seed: u64) -> String {
    format!("simulate{options} --seed {seed}")
}

impl Simulate {
    /// Runs the seeds and prints the results. Returns the exit code.
    pub(crate) fn run(&self) -> Result<u8, String> {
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

    /// Runs all seeds with `run`, and passes the results to `take`. `options`: those that repeat a seed.
    /// Returns the first seed with a violation.
    fn run_seeds<T: Send>(
        &self,
        options: &str,
        run: impl Fn(u64) -> Run<T> + Sync,
        take: impl FnMut(u64, T) + Send,
    ) -> Option<u64> {
        let (first, count) = self.seeds();
        if !self.json {
            println!("seeds {first} to {}", first + (count - 1));
        }
        let run = |seed| {
            watchdog::set_task(replay_arguments(options, seed));
            run(seed).result
        };
        let failure = campaign((first, count), "seeds", self.jobs(), run, take).err();
        if self.json {
            let violation =
                failure.as_ref().map(|(seed, text)| json!({ "seed": seed, "text": text }));
            println!("{}", json!({ "seeds": count, "violation": violation }));
        }
        failure.map(|(seed, _)| seed)
    }

    /// Explains the seed that has failed, and writes its trace or else that of the first seed. `run`
    /// takes the same steps again, and records them.
    fn explain<T>(
        &self,
        options: &str,
        failed: Option<u64>,
        run: impl FnOnce(u64) -> Run<T>,
    ) -> Result<(), String> {
        let seed = failed.unwrap_or(self.seeds().0);
        let is_printed = failed.is_some() && !self.json;
        if !is_printed && self.trace.is_none() {
            return Ok(());
        }
        let traced = run(seed);
        if is_printed && let Some(failed) = FailedSeed::of(&traced, replay_arguments(options, seed))
        {
            failed.print();
        }
        self.write_trace(&traced)
    }

    fn write_trace<T>(&self, run: &Run<T>) -> Result<(), String> {
        let Some(file) = &self.trace else { return Ok(()) };
        let text: String = run.trace.iter().map(|line| format!("{line}\n")).collect();
        output::write("--trace", file, &text)
    }

    /// The faults that `--faults` selects.
    fn selection(&self, always: Always) -> Result<Selection, String> {
        let Some(FaultNumbers(numbers)) = &self.faults else { return Ok(Selection::default()) };
        let all = simulation::run(self.seeds().0, always, false).selection;
        match numbers.iter().find(|number| **number > all.count()) {
            Some(number) => Err(format!(
                "--faults names fault {number}, but this seed has {}; use the numbers that `--trace` shows",
                all.count()
            )),
            None => Ok(all.only(numbers)),
        }
    }

    /// Runs seeds with random faults. Returns whether all were clean.
    fn random_faults(&self) -> Result<bool, String> {
        let (started, mut tally) = (Instant::now(), Tally::default());
        let mut hashes = BTreeMap::new();
        let flags = [(self.members, " --members"), (self.upgrade, " --upgrade")];
        let mut options: String = flags.iter().filter(|flag| flag.0).map(|flag| flag.1).collect();
        if let Some(FaultNumbers(numbers)) = &self.faults {
            options += &faults_option(numbers);
        }
        let always = Always { changes_members: self.members, upgrades: self.upgrade };
        let selection = self.selection(always)?;
        let run =
            |seed, is_traced| simulation::run_selected(seed, always, selection.clone(), is_traced);
        let take = |seed, passed: Passed| {
            tally.add(&passed.tally);
            hashes.insert(seed, passed.trace_hash);
        };
        let failed = self.run_seeds(&options, |seed| run(seed, false), take);

        match failed {
            Some(seed) if self.faults.is_none() && !self.json => {
                let (failed, traced) =
                    FailedSeed::shrunk(seed, always, replay_arguments(&options, seed));
                failed.print();
                self.write_trace(&traced)?;
            }
            _ => self.explain(&options, failed, |seed| run(seed, true))?,
        }
        let clean = failed.is_none();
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
        let failed = self.run_seeds(
            &arguments,
            |seed| scenario.run(seed, false),
            |seed, measured| {
                tally.add(&measured.tally);
                recoveries.insert(seed, measured.recovery_timeouts);
                changes.insert(seed, measured.leader_changes);
            },
        );
        self.explain(&arguments, failed, |seed| scenario.run(seed, true))?;
        if failed.is_some() {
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

fn fault_numbers(text: &str) -> Result<FaultNumbers, String> {
    if text == NO_FAULTS {
        return Ok(FaultNumbers(Vec::new()));
    }
    let numbers = text.split(',').map(|number| number.parse().ok().filter(|number| *number > 0));
    let numbers = numbers.collect::<Option<_>>().map(FaultNumbers);
    numbers.ok_or(format!("expected numbers from 1, such as 3,17, or `{NO_FAULTS}`"))
}
