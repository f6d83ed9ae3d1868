//! What the seeds of a campaign have covered.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display};
use std::time::Duration;

use quorate_terminal::counted;
use quorate_terminal::printable::printable;
use serde::{Deserialize, Serialize};

use super::behaviour;
use super::execute::FinishedRun;
use super::row::Row;
use crate::assertions::Assertion;
use crate::faults::{Idle, Kind};
use crate::load::Tally;
use crate::plan::Plan;
use crate::verdict::Verdict;
use crate::verdict::many::{Covered, Requirements};
use crate::verdict::record::AssertionRecord;

/// The most behaviours and the most assertions that are remembered.
const BEHAVIOURS_MAX: usize = 100_000;
const KNOWN_ASSERTIONS_MAX: usize = 20_000;

/// The most assertions that a terminal lists as not reached, and about the most things as ignored.
const LISTED_MAX: usize = 20;

/// What one seed has covered. In a journal, the sets and the assertions lack what earlier lines have.
/// The verdict does not depend on those.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct SeedCoverage {
    /// The functions of its load, each with its successes.
    successes: BTreeMap<String, u64>,
    overlapping: u64,
    /// The numbers of the faults that had an effect.
    faults: BTreeMap<Kind, u64>,
    /// Whether the nodes may need no messages to each other, and have sent none.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    needs_no_links: bool,
    /// Only in format 1: whether a check of the user may have failed without a finding.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub may_hide_failure: bool,
    /// `None` if the system names no leader.
    elections: Option<u64>,
    restarts: u64,
    /// Hashes of the names.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    crash_points: BTreeSet<u64>,
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    hit_crash_points: BTreeSet<u64>,
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    behaviours: BTreeSet<u64>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    assertions: Vec<AssertionRecord>,
    /// The names of the user's commands, each with whether it has run to its end.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    commands: BTreeMap<String, bool>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    ignored: Vec<String>,
    /// As in [`Covered`].
    #[serde(skip_serializing_if = "Option::is_none")]
    has_driver_succeeded: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    has_reached_assertion: Option<bool>,
}

/// The sums of all seeds that have a verdict.
#[derive(Default)]
pub(crate) struct Coverage {
    seeds: u64,
    /// The real time of all seeds together.
    pub time: Duration,
    pub covered: Covered,
    elections: Option<u64>,
    restarts: u64,
    crash_points: BTreeSet<u64>,
    hit_crash_points: BTreeSet<u64>,
    behaviours: BTreeSet<u64>,
    /// Number of seeds up to the latest one with a new behaviour.
    seeds_until_newest: u64,
    /// By their ids.
    pub assertions: BTreeMap<String, AssertionCoverage>,
    /// What the runs have not taken for a check.
    ignored: BTreeSet<String>,
    /// One point for each seed that has reached something new.
    pub growth: Vec<Growth>,
}

/// An assertion in all seeds.
#[derive(Serialize)]
pub(crate) struct AssertionCoverage {
    assertion: Assertion,
    /// The first seed in which it has passed.
    first_passed: Option<u64>,
    pub failed_seeds: u64,
}

/// The counts after some [`Coverage::time`].
#[derive(Clone, Copy, Default)]
pub(crate) struct Growth {
    pub time: Duration,
    pub behaviours: usize,
    pub passed_assertions: usize,
}

impl SeedCoverage {
    /// In format 1, a test command had ended only if its seed had a fault.
    pub(super) fn upgrade_from_format_1(&mut self, has_faults: bool) {
        if !has_faults {
            self.commands.clear();
        }
    }

    pub(super) fn of(run: &FinishedRun, plan: &Plan) -> SeedCoverage {
        let mut faults = BTreeMap::new();
        for fault in &run.results.faults {
            if fault.affected > 0 || fault.kind.idle == Idle::Lossless {
                *faults.entry(fault.kind).or_default() += 1;
            }
        }
        // A command of the load may end after it.
        let ok: &Tally =
            if plan.workload.has_clients() { &run.load.ok } else { &run.results.totals.ok };
        let successes = plan.functions().into_iter().map(|name| (name.to_string(), ok.of(name)));

        let has_leader = plan.nodes > 1 && plan.profile().finds_leader;
        let later_claims = crate::report::count_claims(run.dir.path()).saturating_sub(1);
        let points = &run.disks.crash_points;
        let hit_points = points.0.iter().filter(|(_, point)| point.hits() > 0);
        let commands = run.results.commands.iter();
        let drivers = commands.clone().filter(|command| command.kind.is_driver());
        SeedCoverage {
            successes: successes.collect(),
            overlapping: run.load.availability.overlapping,
            faults,
            needs_no_links: plan.workload.is_of_maelstrom() && run.load.are_links_unused,
            may_hide_failure: false,
            elections: has_leader.then_some(later_claims as u64),
            restarts: run.starts.saturating_sub(plan.nodes.into()),
            crash_points: points.0.keys().map(behaviour::hash).collect(),
            hit_crash_points: hit_points.map(|(name, _)| behaviour::hash(name)).collect(),
            behaviours: behaviour::of_run(&run.dir, plan, points),
            assertions: run.results.assertions.clone(),
            commands: commands.map(|command| (command.name.clone(), command.has_ended())).collect(),
            ignored: run.ignored.clone(),
            has_driver_succeeded: drivers.map(|driver| driver.succeeded > 0).max(),
            has_reached_assertion: has_reached_any(&run.results.assertions),
        }
    }
}

impl AssertionCoverage {
    /// Whether some seed should have reached it, but none has.
    pub fn is_unreached(&self) -> bool {
        self.assertion.kind.must_be_reached()
            && self.first_passed.is_none()
            && self.failed_seeds == 0
    }
}

impl Coverage {
    /// `wants_faults`: whether a test command counts only in a seed with a fault.
    pub fn add(&mut self, row: &Row, seed: SeedCoverage, wants_faults: bool) {
        self.seeds += 1;
        self.time += row.took;
        if let Some(elections) = seed.elections {
            *self.elections.get_or_insert(0) += elections;
        }
        self.restarts += seed.restarts;
        self.covered.needs_links |= !seed.needs_no_links;
        let covered = &mut self.covered;
        covered.has_driver_succeeded = covered.has_driver_succeeded.max(seed.has_driver_succeeded);
        let has_reached = seed.has_reached_assertion.or_else(|| has_reached_any(&seed.assertions));
        covered.has_reached_assertion = covered.has_reached_assertion.max(has_reached);
        for (name, has_ended) in &seed.commands {
            *covered.commands.entry(name.clone()).or_default() |=
                *has_ended && !(wants_faults && seed.faults.is_empty());
        }
        if row.verdict() == Some(Verdict::Valid) {
            self.covered.overlapping += seed.overlapping;
            for (function, count) in &seed.successes {
                *self.covered.successes.entry(function.clone()).or_default() += count;
            }
            for (kind, count) in &seed.faults {
                *self.covered.faults.entry(*kind).or_default() += count;
            }
        }

        let failed = seed.assertions.iter().filter(|record| record.failed_ns.is_some());
        let failed_ids = Vec::from_iter(failed.map(|record| record.assertion.id.clone()));
        self.add_novelties(row.seed, seed);
        for id in failed_ids {
            if let Some(known) = self.assertions.get_mut(&id) {
                known.failed_seeds += 1;
            }
        }
    }

    /// Adds only what counts once, however many runs reach it.
    pub fn add_novelties(&mut self, number: u64, seed: SeedCoverage) {
        if self.ignored.len() < LISTED_MAX {
            self.ignored.extend(seed.ignored);
        }
        self.crash_points.extend(seed.crash_points);
        self.hit_crash_points.extend(seed.hit_crash_points);
        if !seed.behaviours.is_subset(&self.behaviours) {
            self.seeds_until_newest = self.seeds;
            if self.behaviours.len() < BEHAVIOURS_MAX {
                self.behaviours.extend(seed.behaviours);
            }
        }

        let before = self.growth.last().copied().unwrap_or_default();
        let mut passed_assertions = before.passed_assertions;
        for AssertionRecord { assertion, passed_ns, .. } in seed.assertions {
            if self.assertions.len() >= KNOWN_ASSERTIONS_MAX
                && !self.assertions.contains_key(&assertion.id)
            {
                continue;
            }
            let id = assertion.id.clone();
            let known = self.assertions.entry(id).or_insert(AssertionCoverage {
                assertion,
                first_passed: None,
                failed_seeds: 0,
            });
            if passed_ns.is_some() && known.first_passed.is_none() {
                known.first_passed = Some(number);
                passed_assertions += 1;
            }
        }
        if self.behaviours.len() > before.behaviours || passed_assertions > before.passed_assertions
        {
            self.growth.push(Growth {
                time: self.time,
                behaviours: self.behaviours.len(),
                passed_assertions,
            });
        }
    }

    /// Removes from a seed what [`Coverage::add`] would ignore.
    pub fn remove_known(&self, seed: &mut SeedCoverage) {
        seed.ignored.retain(|what| !self.ignored.contains(what));
        seed.crash_points.retain(|point| !self.crash_points.contains(point));
        seed.hit_crash_points.retain(|point| !self.hit_crash_points.contains(point));
        seed.behaviours.retain(|behaviour| !self.behaviours.contains(behaviour));
        if self.behaviours.len() >= BEHAVIOURS_MAX {
            // One shows that the seed had a new behaviour.
            seed.behaviours = seed.behaviours.first().copied().into_iter().collect();
        }
        seed.assertions.retain(|record| match self.assertions.get(&record.assertion.id) {
            Some(_) => record.failed_ns.is_some() || self.is_new_pass(record),
            None => self.assertions.len() < KNOWN_ASSERTIONS_MAX,
        });
    }

    /// The latest time in a seed at which an assertion passed that has passed in no earlier seed.
    pub fn latest_new_pass_ns(&self, seed: &SeedCoverage) -> Option<u64> {
        seed.assertions
            .iter()
            .filter(|record| self.is_new_pass(record))
            .filter_map(|record| record.passed_ns)
            .max()
    }

    /// Lines with the kinds that never had an effect in a valid seed, with what was ignored, and with the
    /// commands that never ended; empty if there are none.
    pub fn untested(&self, requirements: Option<&Requirements>) -> String {
        let mut kinds = requirements.map_or(Vec::new(), |search| search.kinds.clone());
        kinds.retain(|kind| !self.covered.faults.contains_key(kind));
        let mut text = String::new();
        if !kinds.is_empty() && !self.covered.faults.is_empty() {
            text += &format!("  not drawn, or without an effect: {}\n", Kind::join(&kinds, ", "));
        }
        if !self.ignored.is_empty() {
            text += &format!(
                "  ignored: {}\n",
                printable(&Vec::from_iter(self.ignored.iter().cloned()).join(", "))
            );
        }
        let commands = Vec::from_iter(self.covered.unfinished_commands()).join(", ");
        if !commands.is_empty() {
            let condition = if requirements.is_some() { " with a fault" } else { "" };
            text +=
                &format!("  commands that ended in no seed{condition}: {}\n", printable(&commands));
        }
        text
    }

    /// The numbers of assertions, and a line for each that no seed has reached; empty without assertions.
    pub fn assertions_in_words(&self) -> String {
        if self.assertions.is_empty() {
            return String::new();
        }
        let failed = self.assertions.values().filter(|known| known.failed_seeds > 0).count();
        let unreached =
            Vec::from_iter(self.assertions.values().filter(|known| known.is_unreached()));
        let mut text = format!(
            "  assertions: {} in all, {failed} failed, {} not reached\n",
            self.assertions.len(),
            unreached.len()
        );
        for known in unreached.iter().take(LISTED_MAX) {
            text += &format!("    not reached: {}\n", printable(&known.assertion.to_string()));
        }
        if unreached.len() > LISTED_MAX {
            text += "    the page of the summary lists more\n";
        }
        text
    }

    fn is_new_pass(&self, record: &AssertionRecord) -> bool {
        let known = self.assertions.get(&record.assertion.id);
        record.passed_ns.is_some() && known.is_none_or(|known| known.first_passed.is_none())
    }
}

/// The lines of the summary; empty if no seed has a verdict.
impl Display for Coverage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.seeds == 0 {
            return Ok(());
        }
        write!(f, "covered: {}", counted(self.seeds, "seed"))?;
        if let Some(elections) = self.elections.filter(|count| *count > 0) {
            write!(f, " · at least {}", counted(elections, "election"))?;
        }
        write!(f, " · {}", counted(self.restarts, "restart"))?;
        if !self.crash_points.is_empty() {
            let points = counted(self.crash_points.len() as u64, "crash point");
            write!(f, " · {} of {points} hit", self.hit_crash_points.len())?;
        }
        writeln!(f)?;

        let lists = [
            ("faults with an effect", Vec::from_iter(self.covered.faults.iter().map(numbered))),
            ("successful operations", Vec::from_iter(self.covered.successes.iter().map(numbered))),
        ];
        for (name, items) in lists.into_iter().filter(|(_, items)| !items.is_empty()) {
            writeln!(f, "  {name} in valid seeds: {}", items.join(", "))?;
        }

        let calm = self.seeds - self.seeds_until_newest;
        if self.behaviours.is_empty() {
            writeln!(f, "  new behaviour: unknown, because the nodes have neither logs nor files")
        } else if 4 * calm <= self.seeds {
            writeln!(
                f,
                "  new behaviour: still in the last quarter of the seeds; a longer search may find more"
            )
        } else {
            writeln!(f, "  new behaviour: none in the last {}", counted(calm, "seed"))
        }
    }
}

/// `None` if no assertion must be reached, and none was.
fn has_reached_any(assertions: &[AssertionRecord]) -> Option<bool> {
    let is_reached = |record: &AssertionRecord| record.passed_ns.or(record.failed_ns).is_some();
    let counted = assertions
        .iter()
        .filter(|record| is_reached(record) || record.assertion.kind.must_be_reached());
    counted.map(is_reached).max()
}

fn numbered((name, count): (impl Display, &u64)) -> String {
    format!("{count} {}", printable(&name.to_string()))
}
