//! `models check` without a model: random walks, small exhaustive searches and seeds of the simulator, on all
//! cores, until the first violation. `models check walks` runs only the walks.
//!
//! The check spends most of its time in the simulator, and selects seeds so that all kinds of runs
//! take turns. It prints a random seed first. A panic or an endless loop in the core counts as a
//! violation. The counterexample of a search or a walk ends with the command that opens it in the
//! explorer. That command needs a build with the same protocol and models.

use super::campaign::campaign;
use super::failed_seed::FailedSeed;
use super::output::{self, HOLDS, VIOLATED};
use super::searched::{Searched, counterexample_json, print_counterexample};
use super::simulate::replay_arguments;
use crate::explore::pages::Section;
use crate::models::MODELS;
use crate::models::overrides::Overrides;
use crate::numbers::grouped;
use crate::search::Search;
use crate::search::check::Limits;
use crate::simulation::{self, Always, Tally};
use crate::walk::{self, Coverage, PathArgument, Shrunk};
use crate::watchdog;
use quorate_terminal::counted;
use serde_json::json;
use std::time::{Duration, Instant};

/// The work is fixed, so that a seed has the same result on every machine. Most bugs show early in each kind
/// of check, so the kinds take turns, in rounds of this size.
const ROUNDS: u64 = 10;
const WALKS_PER_ROUND: u64 = 200;
const SIMULATIONS_PER_ROUND: usize = 30;
const SEARCHES_PER_ROUND: usize = 3;
/// The same for `models check walks`.
const WALKS_PER_ROUND_ALONE: u64 = 640;
/// A changed protocol may have many more states, or infinitely many.
const STATES_LIMIT: usize = 1_500_000;

/// A run of the quick checks.
pub(super) struct Quick {
    seed: u64,
    limits: Limits,
    is_json: bool,
    searched: Vec<Searched>,
    walks: Coverage,
    simulations: Tally,
}

enum Job {
    Walk(u64),
    Search(&'static str, Search),
    Simulation(u64),
}

enum Passed {
    Walk(Coverage),
    Search(Box<Searched>),
    Simulation(Box<Tally>),
}

enum Failure {
    Walk(u64),
    Search(Box<Searched>),
    Simulation(u64),
}

impl Quick {
    /// `seed`: that of the first walk, and the lowest of a simulation.
    pub(super) fn start(seed: u64, limits: Limits, is_json: bool) -> Quick {
        if env!("OPT_LEVEL") == "0" {
            eprintln!(
                "this build is not optimised, so the check takes many minutes; build with --profile models"
            );
        }
        if !is_json {
            println!(
                "checking with --seed {seed}, on {}",
                counted(limits.threads as u64, "thread")
            );
        }
        Quick {
            seed,
            limits,
            is_json,
            searched: Vec::new(),
            walks: Coverage::default(),
            simulations: Tally::default(),
        }
    }

    /// Runs all kinds of checks, and prints the result. Returns the exit code, and the sections of a report.
    pub(super) fn check_all(mut self) -> (u8, Vec<Section>) {
        let mut searches =
            searches_by_size().into_iter().map(|(model, search)| Job::Search(model, search));
        let mut simulations = simulation::seeds_in_turn(self.seed).map(Job::Simulation);
        let mut jobs = Vec::new();
        for round in 0..ROUNDS {
            jobs.extend(self.seeds(round, WALKS_PER_ROUND).map(Job::Walk));
            jobs.extend(searches.by_ref().take(SEARCHES_PER_ROUND));
            jobs.extend(simulations.by_ref().take(SIMULATIONS_PER_ROUND));
        }
        let result = self.run(&jobs);
        self.finish(result)
    }

    /// As [`Quick::check_all`], but runs only walks: for about `time`, or else a fixed number.
    pub(super) fn check_walks(mut self, time: Option<Duration>) -> (u8, Vec<Section>) {
        let started = Instant::now();
        let mut rounds =
            (0..).take_while(|round| time.map_or(*round < ROUNDS, |time| started.elapsed() < time));
        let result = rounds.try_for_each(|round| {
            self.run(&Vec::from_iter(self.seeds(round, WALKS_PER_ROUND_ALONE).map(Job::Walk)))
        });
        self.finish(result)
    }

    fn seeds(&self, round: u64, count: u64) -> impl Iterator<Item = u64> + use<> {
        let first = self.seed + round * count;
        first..first + count
    }

    /// Returns the failure of the earliest job, however many threads there are.
    fn run(&mut self, jobs: &[Job]) -> Result<(), Failure> {
        let limits = Limits { threads: 1, states: Some(STATES_LIMIT), ..self.limits };
        let run = |position| jobs[position as usize].run(&limits);
        let take = |_, passed| match passed {
            Passed::Walk(coverage) => self.walks.add(&coverage),
            Passed::Search(searched) => self.searched.push(*searched),
            Passed::Simulation(tally) => self.simulations.add(&tally),
        };
        campaign((0, jobs.len() as u64), "checks", self.limits.threads, run, take)
            .map_err(|(_, failure)| failure)
    }

    fn finish(mut self, result: Result<(), Failure>) -> (u8, Vec<Section>) {
        if let Err(failure) = result {
            return (VIOLATED, vec![failure.print(self.is_json)]);
        }
        self.searched
            .sort_by_key(|searched| (searched.section.model, searched.section.bounds.clone()));
        let walks_code = if self.walks.lost_goals().is_empty() { HOLDS } else { VIOLATED };
        let code =
            output::worst(self.searched.iter().map(|searched| searched.code).chain([walks_code]));
        let walks_verdict = if walks_code == HOLDS { SAMPLED } else { "VACUOUS" };

        let walks = format!("seeds {} to {}", self.seed, self.seed + self.walks.walks - 1);
        let mut samples = vec![sample(walk::NAME, walks, walks_verdict)];
        if self.simulations.seeds > 0 {
            let seeds = format!("{} seeds from {} on", self.simulations.seeds, self.seed);
            samples.push(sample(SIMULATOR, seeds, SAMPLED));
        }
        if self.is_json {
            self.searched.iter().for_each(|searched| println!("{}", searched.json()));
            samples.iter().for_each(|section| print_json(section, self.seed, &[]));
        } else {
            self.print_summary(code);
        }
        (code, self.searched.into_iter().map(|searched| searched.section).chain(samples).collect())
    }

    fn print_summary(&self, code: u8) {
        let (complete, others): (Vec<_>, Vec<_>) =
            self.searched.iter().partition(|searched| searched.code == HOLDS);
        if !complete.is_empty() {
            let states: usize = complete.iter().map(|searched| searched.report.states).sum();
            println!(
                "  exhaustive  {} small searches: all properties hold in their {} states",
                complete.len(),
                grouped(states as u64)
            );
        }
        let Coverage { walks, steps, .. } = self.walks;
        println!(
            "  sampled     {} random walks of {} steps in all; each made progress at its end",
            grouped(walks),
            grouped(steps)
        );
        if self.simulations.seeds > 0 {
            let Tally { seeds, elections, crashes, .. } = self.simulations;
            println!(
                "  sampled     {seeds} seeds of the simulator, with {} elections and {} crashes",
                grouped(elections),
                grouped(crashes)
            );
        } else {
            for (goal, count) in self.walks.goals() {
                println!("  {:>10}  walks in which {goal}", grouped(count));
            }
        }

        for searched in others {
            println!("{}: {}", searched.section.model, searched.section.bounds);
            searched.print();
        }
        for goal in self.walks.lost_goals() {
            println!("walks: never reached: {goal}");
        }
        match code {
            HOLDS => println!(
                "no violation found; beyond the bounds of exhaustive searches, that is not a proof"
            ),
            VIOLATED => println!(
                "VACUOUS: no violation found, but the protocol does not reach the goals above"
            ),
            _ => println!(
                "incomplete: no violation found, but the searches above have stopped at a limit"
            ),
        }
    }
}

/// The verdict of random runs without a violation.
const SAMPLED: &str = "no violation in this sample";
/// The name of the simulator in place of a model.
const SIMULATOR: &str = "simulator";

impl Job {
    fn run(&self, limits: &Limits) -> Result<Passed, Failure> {
        match *self {
            Job::Walk(seed) => {
                watchdog::set_task(format!("check {} --seed {seed}", walk::NAME));
                walk::run(seed).map(Passed::Walk).ok_or(Failure::Walk(seed))
            }
            Job::Search(model, ref search) => {
                watchdog::set_task(format!("check {model} --small"));
                let searched = Box::new(Searched::run(
                    model,
                    search,
                    &Overrides::default(),
                    limits,
                    &mut |_| {},
                ));
                // After a lost goal, the other checks go on: a counterexample would explain more.
                if searched.report.violations.is_empty() {
                    Ok(Passed::Search(searched))
                } else {
                    Err(Failure::Search(searched))
                }
            }
            Job::Simulation(seed) => {
                watchdog::set_task(replay_arguments("", seed));
                match simulation::run(seed, Always::default(), false).result {
                    Ok(passed) => Ok(Passed::Simulation(Box::new(passed.tally))),
                    Err(_) => Err(Failure::Simulation(seed)),
                }
            }
        }
    }
}

impl Failure {
    /// Returns the section of a report.
    fn print(self, is_json: bool) -> Section {
        match self {
            Failure::Walk(seed) => print_walk(seed, is_json),
            Failure::Simulation(seed) => print_simulation(seed, is_json),
            Failure::Search(searched) => {
                if is_json {
                    println!("{}", searched.json());
                } else {
                    println!("{}: {}", searched.section.model, searched.section.bounds);
                    searched.print();
                }
                searched.section
            }
        }
    }
}

fn sample(model: &'static str, bounds: String, verdict: &str) -> Section {
    Section { model, bounds, verdict: verdict.to_owned(), ..Section::default() }
}

fn print_walk(seed: u64, is_json: bool) -> Section {
    let Shrunk { walk, counterexample, original_length } =
        walk::shrink(seed).expect("a seed always takes the same steps");
    let seed = walk.seed;
    let command = format!(
        "{} explore {} --path {}",
        output::program(),
        walk::NAME,
        PathArgument { walk: Some(walk), path: counterexample.path() }
    );
    let section = Section::of(
        walk::NAME,
        &walk::search(walk),
        "VIOLATED".into(),
        vec![counterexample.clone()],
    );
    if is_json {
        print_json(&section, seed, &[counterexample_json(&counterexample, &command)]);
    } else {
        println!(
            "walk {seed}, shrunk from {}: {}",
            counted(original_length as u64, "step"),
            section.bounds
        );
        print_counterexample(&counterexample, &command);
    }
    section
}

fn print_simulation(seed: u64, is_json: bool) -> Section {
    let (failed, _) = FailedSeed::shrunk(seed, Always::default(), replay_arguments("", seed));
    let FailedSeed { violation, explanation, .. } = &failed;
    let section = Section {
        trace: Some(format!("{violation}\n\n{}", explanation.join("\n"))),
        ..sample(SIMULATOR, format!("seed {seed}"), "VIOLATED")
    };
    if is_json {
        let property = violation.lines().next();
        let command = failed.command();
        let violation = json!({ "property": property, "detail": violation, "steps": explanation, "command": command });
        print_json(&section, seed, &[violation]);
    } else {
        println!("{SIMULATOR}: seed {seed}");
        failed.print();
    }
    section
}

fn print_json(section: &Section, seed: u64, violations: &[serde_json::Value]) {
    let Section { model, bounds, verdict, .. } = section;
    println!(
        "{}",
        json!({ "model": model, "bounds": bounds, "verdict": verdict, "seed": seed, "violations": violations })
    );
}

/// The searches of Quorate's own protocol, smallest first, each with the name of its model.
fn searches_by_size() -> Vec<(&'static str, Search)> {
    let mut all = Vec::new();
    for entry in MODELS.iter().filter(|entry| entry.name != "course") {
        all.extend(
            entry.searches(&Overrides::default()).into_iter().map(|search| (entry.name, search)),
        );
    }
    all.sort_by_key(|(_, search)| search.states.unwrap_or(usize::MAX));
    all
}
