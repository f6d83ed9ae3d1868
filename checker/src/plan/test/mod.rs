//! A test: what the user has asked for, with all defaults. It has no seed, knows no machine, and never changes.

use std::collections::BTreeSet;

use quorate_harness::faults::written::WrittenSchedule;
use quorate_harness::faults::{FaultRequest, Kind};
use quorate_harness::workloads::Phases;

use super::{
    AsMaelstrom, BudgetOption, ClaimTests, Derived, Drawn, FaultSource, Faults, Load, LoadKind,
    Plan, SearchOptions, Selection, Target, Time, Written,
};

mod identity;

/// Nothing is drawn for a written schedule, but a stored plan needs an interval.
const INTERVAL_OF_WRITTEN_MS: u64 = 5_000;

#[derive(Clone, Debug)]
pub(crate) struct Test {
    pub mode: Mode,
    pub target: Target,
    /// Whether the user has asked for simulated disks, so that no machine may go without.
    pub needs_disk: bool,
    /// The options of the load. [`Test::requested`] adds what follows from the mode and the seed.
    pub load: Load,
    /// Whether the rate and the keys vary, in phases that depend on the seed.
    pub has_phases: bool,
    pub faults: RequestedFaults,
    pub time: Time,
    /// The values of `--budget`.
    pub budgets: Vec<BudgetOption>,
    pub stop_at_first: bool,
    pub command: SeedCommand,
    /// Of a regression test: the plan whose load and faults replace those above. Its seeds, from 1 on, are
    /// orders of threads.
    pub finding: Option<Box<Plan>>,
}

/// Fields without a comment are those of [`Faults`] and [`Drawn`].
#[derive(Clone, Debug)]
pub(crate) enum RequestedFaults {
    Random {
        kinds: Vec<Kind>,
        requests: Vec<FaultRequest>,
        /// Named kinds that the system cannot have, each with the reason.
        omitted: Vec<(Kind, String)>,
        selection: Selection,
        interval_ms: u64,
        has_opening: bool,
    },
    /// The value of `--schedule`, and the name of its file.
    Written { schedule: WrittenSchedule, name: Option<String> },
}

/// The subcommand whose rules a test follows.
#[derive(Clone, Debug, serde::Serialize)]
pub(crate) enum Mode {
    Run,
    Maelstrom(AsMaelstrom),
    Search(SearchOptions),
}

/// The command line of one run: the words before and after its `--seed`, quoted for a shell.
#[derive(Clone, Debug)]
pub(crate) struct SeedCommand {
    pub before: Vec<String>,
    pub after: Vec<String>,
}

impl Test {
    pub(crate) fn is_search(&self) -> bool {
        matches!(self.mode, Mode::Search(_))
    }

    /// The plan with all that the user has asked for, whatever a machine allows. It has no schedule, unless
    /// that is written.
    pub(crate) fn requested(&self, seed: u64) -> Plan {
        let command = self.command.with_seed(seed);
        if let Some(finding) = &self.finding {
            let order = seed.wrapping_sub(1);
            return Plan { command, ..finding.derive(Derived::Regression { test: self, order }) };
        }

        let mut plan = Plan {
            command,
            seed,
            target: self.target.clone(),
            load: self.load_of(seed),
            time: self.time.clone(),
            stop_at_first: self.stop_at_first,
            ..Plan::default()
        };
        plan.faults.claim_tests = ClaimTests::All;
        match self.faults.clone() {
            RequestedFaults::Random {
                kinds,
                requests,
                selection,
                interval_ms,
                has_opening,
                ..
            } => {
                let source =
                    FaultSource::Drawn(Drawn { selection, has_opening, targeted_ms: 0..0 });
                plan.faults = Faults { source, kinds, requests, interval_ms, ..plan.faults };
            }
            RequestedFaults::Written { schedule, name } => {
                add_written(&mut plan, &schedule);
                plan.schedule_name = name;
            }
        }
        plan
    }

    fn load_of(&self, seed: u64) -> Load {
        let mut load = self.load.clone();
        if let Mode::Maelstrom(rules) = self.mode {
            return Load { kind: LoadKind::Maelstrom(rules), ..load };
        }

        if self.has_phases {
            // A single program that takes one request after another has no races to provoke.
            let peak_rate =
                if self.target.is_embedded() { load.rate } else { load.workload.peak_rate };
            load.kind = LoadKind::Phased(Phases::draw(seed, load.rate, peak_rate, load.keys));
        }
        load
    }
}

fn add_written(plan: &mut Plan, written: &WrittenSchedule) {
    let faults = &mut plan.faults;
    for fault in &written.faults {
        if !faults.requests.contains(&fault.request) {
            faults.requests.push(fault.request);
        }
    }
    faults.kinds = Vec::from_iter(BTreeSet::from_iter(faults.named_kinds()));
    faults.interval_ms = INTERVAL_OF_WRITTEN_MS;
    faults.source = FaultSource::Written(Written {
        heal_lines: written.heal_lines(),
        directives: written.directives(),
    });
    (plan.faults.schedule, plan.load.time_limit_ms) = written.steps(&plan.script());
}

impl RequestedFaults {
    pub(super) fn omitted(&self) -> &[(Kind, String)] {
        match self {
            RequestedFaults::Random { omitted, .. } => omitted,
            RequestedFaults::Written { .. } => &[],
        }
    }
}

/// Adds the name of the file to an error that starts with `--schedule`.
pub(crate) fn with_schedule_name(error: String, name: Option<&str>) -> String {
    match (error.strip_prefix("--schedule"), name) {
        (Some(rest), Some(name)) => format!("--schedule {}{rest}", crate::terminal::typed(name)),
        _ => error,
    }
}

impl SeedCommand {
    pub(crate) fn with_seed(&self, seed: u64) -> String {
        [&self.before[..], &[format!("--seed {seed}")], &self.after].concat().join(" ")
    }
}
