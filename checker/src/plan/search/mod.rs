//! The plan of a search. Each seed is another test, with its own style, nodes, load and faults.
//!
//! The times of storms, and the rate of their load, are scaled to the measured failover time. One
//! of the first seeds tests the failover, and each workload has one. If `--seeds` is too small to
//! include these, the search adds them, and prints their numbers. Among shards, the first shard runs them.
//!
//! In the `test.json` of a seed, the field `search` has the style, the failover time and the patient
//! clients, and each step of a storm has a `trigger`. The times of these steps do not count the waits
//! for events, so the history has later times.

use fastrand::Rng;
use quorate_harness::faults::{Needs, Pace, Schedule};
use quorate_systems::described::Source;
use serde::Serialize;

use super::{Deployment, FaultSource, Machine, Test};
use crate::plan::{Plan, SearchSeed};

mod faults;
mod load;
mod styles;
#[cfg(test)]
pub(super) mod tests;
mod variants;

pub(crate) use styles::Style;

/// The seed of the runs that prepare a search. It is fixed, so that all shards plan a seed alike.
const SURVEY_SEED: u64 = 0;

/// The least failover time that is assumed of a system in which none was measured.
const USUAL_FAILOVER_MS: u64 = 500;

/// The survey waits for a failover for twice the stated time, and this much longer.
const FAILOVER_MARGIN_MS: u64 = 10_000;

/// The duration of a seed without faults, and that of a trial.
const CALM_SEED_MS: u64 = 5_000;
const TRIAL_MS: u64 = 1_000;

/// The operations per second of a trial, and of the run that measures the failover.
const TRIAL_RATE: u32 = 100;
const SURVEY_RATE: u32 = 20;

/// What a search does in its seeds. Benchmarks leave out one at a time, to measure what it adds.
#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum, Serialize)]
pub(crate) enum Technique {
    /// Latency, late copies, and partitions that hold packets.
    LateMessages,
    /// Each seed has its own kinds of faults, nodes and load.
    Variety,
    /// Faults that wait for a write or a message.
    Triggers,
    /// Seeds that continue from the first pass of an assertion.
    Feedback,
    /// Tests of copies of the disks.
    Copies,
}

/// The settings that the user has given, and that therefore do not vary.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(crate) struct Fixed {
    pub nodes: bool,
    pub workload: bool,
    pub keys: bool,
    pub rate: bool,
    pub concurrency: bool,
    pub value_size: bool,
    pub time_limit: bool,
}

/// What the test of a search has beyond that of a run.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct SearchOptions {
    pub fixed: Fixed,
    pub omitted: Vec<Technique>,
}

pub(crate) struct SearchPlanner<'a> {
    test: &'a Test,
    machine: &'a Machine,
    /// The outline of the test.
    base: Plan,
    fixed: Fixed,
    omitted: &'a [Technique],
}

impl<'a> SearchPlanner<'a> {
    pub(crate) fn new(
        test: &'a Test,
        options: &'a SearchOptions,
        machine: &'a Machine,
        outline: Plan,
    ) -> SearchPlanner<'a> {
        let mut fixed = options.fixed;
        // Each test command starts a program, so they cannot keep the pace of clients.
        if !outline.load.workload.has_clients() {
            fixed.rate = true;
            fixed.concurrency = true;
        }
        SearchPlanner { test, machine, base: outline, fixed, omitted: &options.omitted }
    }

    /// A short run without faults, by default with the usual number of nodes.
    pub(crate) fn trial(&self, nodes: Option<u16>) -> Plan {
        let mut plan = self.survey_run(nodes.unwrap_or(self.base.target.nodes), TRIAL_RATE);
        self.set_schedule(&mut plan, Schedule::default());
        plan.load.time_limit_ms = TRIAL_MS;
        self.complete(plan)
    }

    /// The run that measures the failover; `None` if no run of this test can.
    pub(crate) fn failover_survey(&self) -> Option<Plan> {
        let profile = self.base.target.profile();
        if self.base.target.nodes < 2
            || !self.base.load.workload.has_clients()
            || !profile.survives_minority
        {
            return None;
        }
        // A role without a spare node has no failover, and that of stateless services says little about the system.
        if self.base.target.roles().all().iter().any(|role| role.spare_count == 0) {
            return None;
        }
        let mut plan = self.survey_run(self.base.target.nodes, SURVEY_RATE);
        plan.target.set_description(plan.target.description().map(Source::without_leader_command));
        // A violation, such as a race that needs no fault, says nothing about the failover.
        plan.load.ends_at_violation = false;

        let timeout_ms = 2 * profile.failover.as_millis() as u64 + FAILOVER_MARGIN_MS;
        let options = self.options(&plan, self.storm_kinds());
        let storm = self.storm(&options, Pace::Clock);
        let schedule = storm.survey(timeout_ms, &mut Rng::with_seed(SURVEY_SEED));
        if schedule.steps.is_empty() {
            return None;
        }
        await_each_recovery(&mut plan, &schedule);
        search_of(&mut plan).ends_at_timeout = true;
        self.set_schedule(&mut plan, schedule);
        plan.load.time_limit_ms = plan.faults.schedule.end_ms() + USUAL_FAILOVER_MS;
        Some(self.complete(plan))
    }

    /// The run of a seed. It depends only on the seed and on this planner.
    pub(super) fn seed(&self, seed: u64) -> Plan {
        let style = self.style_of(seed);
        let planner = self.for_seed(seed, style);
        let style = planner.possible(style);

        let mut plan = planner.blank(seed, planner.failover_ms(style));
        search_of(&mut plan).style = Some(style.name().to_string());
        let load_seed = if self.uses(Technique::Variety) { seed } else { SURVEY_SEED };
        planner.draw_load(&mut plan, style, load_seed);

        let random = &mut Rng::with_seed(seed);
        let mut schedule = planner.draw_faults(&mut plan, style, random);
        planner.vary_faults(&plan, style, &mut schedule, random);
        planner.add_tests_of_claims(&mut plan, style, &mut schedule);
        planner.add_variants(&mut plan, style, &mut schedule, random);
        planner.set_schedule(&mut plan, schedule);
        if plan.faults.schedule.steps.is_empty() {
            plan.load.time_limit_ms =
                if self.fixed.time_limit { self.base.load.time_limit_ms } else { CALM_SEED_MS };
        }
        planner.fit_load_to_faults(&mut plan, style);
        planner.add_copies(&mut plan);
        planner.complete(plan)
    }

    /// The run that repeats the first `faults` of `parent`, and then has faults that `seed` draws.
    pub(crate) fn continuation(&self, parent: &Plan, faults: usize, seed: u64) -> Plan {
        let style = self.style_of(parent.seed);
        let planner = self.for_seed(parent.seed, style);
        let mut drawn = parent.clone();
        search_of(&mut drawn).calms_ms.clear();
        search_of(&mut drawn).continued_by = Some(seed);
        let mut later =
            planner.draw_faults(&mut drawn, planner.possible(style), &mut Rng::with_seed(seed));
        // The disks must be as in the parent, or not even the start would repeat.
        later.steps.retain(|step| parent.has_disks() || step.fault.kind().needs != Needs::Disks);

        let mut schedule = parent.faults.schedule.clone();
        // After the last fault, the moment to reach may be as late as the end of the load.
        let start_ms =
            schedule.steps.get(faults).map_or(parent.load.time_limit_ms, |step| step.at_ms);
        schedule.steps.truncate(faults);
        schedule.append(later, start_ms);

        let mut search = parent.faults.search().cloned().unwrap_or_default();
        search.continued_by = Some(seed);
        // A storm must end where it did in the parent, or the time after it would not repeat.
        search.calms_ms.push(parent.load.time_limit_ms);
        search.calms_ms.retain(|calm_ms| *calm_ms <= start_ms);
        search.calms_ms.extend(drawn.faults.calms_ms().iter().map(|calm_ms| start_ms + calm_ms));
        let mut plan = parent.clone();
        plan.faults.source = FaultSource::Search(search);
        plan.faults.requests.clone_from(&self.base.faults.requests);
        if parent.has_disks() {
            plan.target.keep_disks();
        }
        self.set_schedule(&mut plan, schedule);
        self.complete(plan)
    }

    pub(crate) fn uses(&self, technique: Technique) -> bool {
        // Only a deterministic run repeats up to the moment from which a seed continues.
        let is_possible = technique != Technique::Feedback || self.base.time.is_virtual();
        is_possible && !self.omitted.contains(&technique)
    }

    /// The planner for the variant of the description that a seed uses.
    fn for_seed(&self, seed: u64, style: Style) -> SearchPlanner<'a> {
        let mut base = self.base.clone();
        if let Deployment::Described { source: system, .. } = &mut base.target.deployment {
            if self.uses(Technique::Variety) {
                *system = system.with_varied_settings(seed, style == Style::CatchUp);
            }
            if !self.aims_at_leader(style)
                && !base.faults.requests.iter().any(|request| request.names_leader())
            {
                *system = system.without_leader_command();
            }
            // The field `unfair` may depend on a setting.
            base.faults.kinds.retain(|kind| !system.is_unfair(*kind));
        }
        SearchPlanner { base, ..*self }
    }

    fn add_copies(&self, plan: &mut Plan) {
        // Simulated disks slow a storm down, so each style gets them only once in a rotation.
        if plan.target.nodes > 1 && !plan.has_disks() && self.repeats_style(plan.seed) {
            return;
        }
        let crashes = self.base.allowed_crashes(&plan.target.ids());
        if !crashes.is_empty()
            && self.uses(Technique::Copies)
            && self.base.obstacle_to_copies().is_none()
        {
            plan.target.keep_disks();
            search_of(plan).copied_crashes = crashes;
        }
    }

    fn complete(&self, plan: Plan) -> Plan {
        super::complete(Plan { budgets: None, ..plan }, &self.test.budgets, self.machine)
    }

    fn failover_ms(&self, style: Style) -> u64 {
        match &self.machine.failover {
            Some(measured) if style.needs_survey() => measured.time_ms,
            _ => self.assumed_failover_ms(),
        }
    }

    fn assumed_failover_ms(&self) -> u64 {
        USUAL_FAILOVER_MS.max(self.base.target.profile().failover.as_millis() as u64 / 2)
    }

    fn survey_run(&self, nodes: u16, rate: u32) -> Plan {
        let mut plan = self.blank(SURVEY_SEED, self.assumed_failover_ms());
        self.set_nodes(&mut plan, nodes, 2);
        if !self.fixed.rate {
            plan.load.rate = rate;
        }
        if !self.fixed.keys {
            plan.load.keys = 2;
        }
        plan
    }

    /// The base with another seed, and with a steady load.
    fn blank(&self, seed: u64, failover_ms: u64) -> Plan {
        let command = self.test.command.with_seed(seed);
        let mut plan = Plan { seed, command, stop_at_first: false, ..self.base.clone() };
        plan.faults.source =
            FaultSource::Search(SearchSeed { failover_ms, ..SearchSeed::default() });
        plan.load.make_steady();
        plan.load.ends_at_violation = true;
        plan
    }

    fn set_schedule(&self, plan: &mut Plan, schedule: Schedule) {
        // The calm end: readers see every node before the final restart, which could cure it.
        plan.load.time_limit_ms = schedule.end_ms() + 2 * failover_of(plan);
        plan.faults.set_schedule(schedule);
        let kinds = plan.faults.kinds.clone();
        plan.faults.requests.retain(|request| kinds.contains(&request.kind));
    }

    fn set_nodes(&self, plan: &mut Plan, nodes: u16, clients_per_node: usize) {
        plan.target.nodes = nodes;
        self.set_clients(plan, clients_per_node * usize::from(nodes.max(2)));
    }

    fn set_clients(&self, plan: &mut Plan, clients: usize) {
        // A description may state a number because its system allows no more clients.
        let stated = self.base.target.description().and_then(|system| system.concurrency());
        if !self.fixed.concurrency {
            plan.load.concurrency = clients.min(stated.unwrap_or(clients));
        }
    }
}

/// Lets each fault wait until every node serves again. It could otherwise cure what the previous one has broken.
fn await_each_recovery(plan: &mut Plan, schedule: &Schedule) {
    search_of(plan).calms_ms.extend(schedule.steps.iter().skip(1).map(|step| step.at_ms));
}

fn search_of(plan: &mut Plan) -> &mut SearchSeed {
    plan.faults.search_mut().expect("the planner has made it")
}

/// The failover time to which a seed is scaled, in milliseconds.
fn failover_of(plan: &Plan) -> u64 {
    plan.faults.search().map_or(USUAL_FAILOVER_MS, |search| search.failover_ms)
}

/// A number from 0 to below 1. Those of consecutive seeds are evenly spread.
pub(super) fn position(seed: u64, step: u64) -> f64 {
    (seed.wrapping_mul(step) >> 11) as f64 / (1u64 << 53) as f64
}
