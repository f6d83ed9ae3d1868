//! Tests the protocol core of Quorate under faults. `check` searches every interleaving of a small
//! cluster, `explore` shows them in a browser, and `simulate` runs seeded clusters in virtual time.
//!
//! This crate is a program, not a library. `catalogue.rs` lists the models, `cluster` makes real
//! replicas the state of a model, and `simulation/world.rs` runs a simulation.
//!
//! # Why the models are built this way
//!
//! These reasons refer to stateright 0.31.
//!
//! - The models implement `Model`, not `ActorModel`. `ActorModel` can give the same hash to the
//!   timers of different actors, and then skips reachable states.
//! - The network is the set of all messages ever sent. Any sent message may arrive at any time, or
//!   never. That covers loss, repetition and reordering with far fewer states than a separate
//!   action that drops a message.
//! - A disk sync is a separate action. If saving and sending were one step, no model could find a
//!   message that is sent before the data that it reports is on disk.
//! - The state counts down the remaining elections, entries, crashes and retries. Every path ends
//!   when these counts are used up. If the search were cut off from outside instead, states at the
//!   cut would wrongly look final.
//! - Outside the model `election`, most searches elect a leader in a single action, without
//!   heartbeats. Safety must hold for any choice of leader, and heartbeats would multiply the
//!   states.
//! - There is no symmetry reduction. Node ids break ties in elections, so nodes are not
//!   interchangeable.
//! - No property is `eventually`. stateright can miss violations of such properties where paths
//!   form a cycle or join. The simulator checks progress instead.
//! - A search that reaches a limit is reported as *truncated*. stateright itself reports such a
//!   search as done, although states remain unchecked.
//! - Searches run depth first. Breadth first needs far more memory. `--depth N` searches breadth
//!   first, up to N actions, which finds shallow bugs and short paths.

/// Prints as the macro of the standard library does, but tolerates a closed pipe, as with `| head`.
macro_rules! print {
    ($($text:tt)*) => { crate::print_text(format_args!($($text)*)) };
}

/// Prints a line with [`print`].
macro_rules! println {
    () => { print!("\n") };
    ($($text:tt)*) => { print!("{}\n", format_args!($($text)*)) };
}

mod append_model;
mod campaign;
mod catalogue;
mod check;
mod clients;
mod cluster;
mod commands;
mod course;
mod diagram;
mod election;
mod explore;
mod guard;
mod hash;
mod memory;
mod overrides;
mod pages;
mod recovery;
mod replication;
mod report;
mod roster;
mod search;
mod simulation;
mod snapshot;

use campaign::campaign;
use clap::{Args, CommandFactory, Parser, Subcommand};
use commands::{Check, Explore};
use quorate_terminal::{BAD_ARGUMENTS, Stop, counted};
use serde_json::json;
use simulation::{Always, Failed, Scenario, Tally};
use std::collections::BTreeMap;
use std::process::ExitCode;
use std::time::Instant;

/// Tests the protocol core of Quorate, as nodes run it, on faulty networks, disks and clocks:
/// exhaustively within bounds, or with faults drawn from seeds.
#[derive(Parser)]
#[command(version, after_help = AFTER_HELP)]
#[command(arg = quorate_terminal::generate::option())]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

const AFTER_HELP: &str = "\
Examples:
  models list                            the models, their bounds and numbers of states
  models check all --small               the searches of scripts/slow.sh
  models check course                    how three bugs in Sequence Paxos lose decided writes
  models check replication --elections 2 --entries 2 --memory 8000
  models explore course                  step to a lost write in a browser
  models check course --bug round --report round.html     one bug, on a page to hand out
  models simulate --seeds 1000           1000 clusters; --seed N repeats one of them

Exit codes:
    0  passed: all properties hold in every state, or all seeds are clean;
       also if a search of `course` finds the bug that it is meant to show
    1  violation: prints the path or the seed that leads to it
    2  truncated: a limit stopped a search, so nothing is proven
  254  bad arguments: one line on standard error
  255  crashed";

#[derive(Subcommand)]
enum Command {
    /// List the models, what they prove, and their bounds.
    List,
    /// Check every interleaving of a model within its bounds.
    Check(Check),
    /// Step through a model in a browser, with stateright's explorer.
    Explore(Explore),
    /// Run seeded clusters in virtual time: with faults, then without, when they must recover.
    Simulate(Simulate),
}

#[derive(Args)]
struct Simulate {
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
    json: bool,
}

/// The highest first seed and the highest count of seeds, so that no seed exceeds 2^64.
const SEED_MAX: u64 = 1 << 62;

/// The exit code after a panic.
const CRASHED: u8 = 255;

/// The longest acceptable recovery from a partial partition, in election timeouts.
const RECOVERY_TIMEOUTS_MAX: f64 = 4.0;

fn main() -> ExitCode {
    if let Some(code) = quorate_terminal::generate::run_if_requested(Cli::command) {
        return code;
    }
    let cli = match Cli::try_parse() {
        Ok(cli) => cli,
        Err(error) => return Stop::from(error).report(),
    };
    guard::silence_guarded_panics();
    // The panic has printed its message. Rust's own exit code, 101, is not in the help.
    std::panic::catch_unwind(|| cli.command.run()).unwrap_or(ExitCode::from(CRASHED))
}

impl Command {
    fn run(self) -> ExitCode {
        match self {
            Command::List => commands::list(),
            Command::Check(check) => check.run().unwrap_or_else(refused),
            Command::Explore(explore) => explore.run().unwrap_or_else(refused),
            Command::Simulate(simulate) => simulate.run(),
        }
    }
}

/// Prints to standard output. Panics on an error, such as a full disk.
fn print_text(text: std::fmt::Arguments<'_>) {
    quorate_terminal::stdio::print(text)
        .unwrap_or_else(|error| panic!("cannot print the results: {error}"));
}

/// Prints an error in the arguments. Returns the exit code.
fn refused(why: String) -> ExitCode {
    eprintln!("error: {why}");
    ExitCode::from(BAD_ARGUMENTS)
}

impl Simulate {
    fn run(&self) -> ExitCode {
        let clean = match self.scenario {
            None => self.random_faults(),
            Some(scenario) => self.partial_partition(scenario),
        };
        ExitCode::from(if clean { 0 } else { 1 })
    }

    fn seeds(&self) -> (u64, u64) {
        let count = self.seeds.unwrap_or(if self.seed.is_some() { 1 } else { 1000 });
        (self.seed.unwrap_or(0), count)
    }

    fn jobs(&self) -> usize {
        let cores = || std::thread::available_parallelism().map_or(1, usize::from);
        self.jobs.map_or_else(cores, usize::from)
    }

    /// Runs all seeds with `run`, which takes a seed and the time until which to trace it, and passes
    /// the results to `take`. Prints a violation, and the command with `arguments` that repeats it.
    /// Returns whether no seed led to a violation.
    fn run_seeds<T: Send>(
        &self,
        arguments: &str,
        run: impl Fn(u64, u64) -> Result<T, Failed> + Sync,
        take: impl FnMut(u64, T) + Send,
    ) -> bool {
        let (first, count) = self.seeds();
        if !self.json {
            println!("seeds {first} to {}", first + (count - 1));
        }
        let result = campaign((first, count), self.jobs(), |seed| run(seed, 0), take);
        let passed = result.is_ok();
        if self.json {
            let violation = result.err();
            let violation =
                violation.map(|(seed, failed)| json!({ "seed": seed, "text": failed.violation }));
            println!("{}", json!({ "seeds": count, "violation": violation }));
        } else if let Err((seed, failed)) = result {
            // A seed always takes the same steps. This time, the trace is recorded.
            let until_us = failed.at_us.map_or(u64::MAX, |at_us| at_us + 1);
            report::failure(&run(seed, until_us).err().unwrap_or(failed), arguments);
        }
        passed
    }

    /// Runs seeds with random faults. Returns whether all were clean.
    fn random_faults(&self) -> bool {
        let (started, mut tally) = (Instant::now(), Tally::default());
        let mut hashes = BTreeMap::new();
        let flags = [(self.members, " --members"), (self.upgrade, " --upgrade")];
        let arguments: String = flags.iter().filter(|flag| flag.0).map(|flag| flag.1).collect();
        let always = Always { changes_members: self.members, upgrades: self.upgrade };
        let run = |seed, traced_until_us| simulation::run(seed, always, traced_until_us);
        let clean = self.run_seeds(&arguments, run, |seed, passed| {
            tally.add(&passed.tally);
            hashes.insert(seed, passed.trace_hash);
        });
        if clean && !self.json {
            if self.hashes {
                hashes.iter().for_each(|(seed, hash)| println!("{seed} {hash:016x}"));
            }
            report::table(&tally, started.elapsed(), self.jobs());
            println!("clean: {}, no violation", counted(self.seeds().1, "seed"));
        }
        clean
    }

    /// Measures the recovery from a partial partition. Returns whether it was good in all seeds.
    fn partial_partition(&self, scenario: Scenario) -> bool {
        let name = clap::ValueEnum::to_possible_value(&scenario).expect("no value is hidden");
        let arguments = format!(" --scenario {}", name.get_name());
        let (started, mut tally) = (Instant::now(), Tally::default());
        let (mut recoveries, mut changes) = (BTreeMap::new(), BTreeMap::new());
        let run = |seed, traced_until_us| scenario.run(seed, traced_until_us);
        let ran = self.run_seeds(&arguments, run, |seed, measured| {
            tally.add(&measured.tally);
            recoveries.insert(seed, measured.recovery_timeouts);
            changes.insert(seed, measured.leader_changes);
        });
        if !ran {
            return false;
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
            println!("replay: cargo run --release -p models -- simulate{arguments} --seed {seed}");
        }
        passed == count
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn command_line_is_defined_consistently() {
        Cli::command().debug_assert();
    }
}
