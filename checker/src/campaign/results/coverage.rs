//! What the seeds of a campaign have covered.
//!
//! - The number of elections is a lower limit, because the checker only polls for the leader.
//! - A crash point is a class of a node's system calls to its disk.
//! - The line `copies of disks` counts the tested crash states: the files that a crash at such a
//!   point would leave.
//! - A behaviour is a crash point, or a pair of consecutive lines in a node's log, without their
//!   numbers.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display};
use std::time::Duration;

use indicatif::HumanBytes;
use quorate_harness::assertions::Assertion;
use quorate_harness::faults::Kind;
use quorate_lab::proxy::MessageEvent;
use quorate_systems::described::Source;
use quorate_terminal::counted;
use quorate_terminal::printable::printable;
use serde::{Deserialize, Serialize};

use super::behaviour;
use super::compaction::Compaction;
use super::row::Row;
use crate::campaign::execute::FinishedRun;
use crate::exit_code::Verdict;
use crate::plan::{Plan, is_default};
use crate::verdict::coverage::has_reached_any;
use crate::verdict::many::{Covered, Requirements};
use crate::verdict::record::{AssertionRecord, Waits};

/// The most behaviours and the most assertions that are remembered.
const BEHAVIOURS_MAX: usize = 100_000;
const KNOWN_ASSERTIONS_MAX: usize = 20_000;

/// The most assertions that a terminal lists as not reached, and about the most things as ignored.
const LISTED_MAX: usize = 20;

/// With fewer seeds, a search says nothing about its new behaviour: it has hardly had each style twice.
const TREND_SEEDS_MIN: u64 = 40;

/// What one seed has covered. In a journal, the sets and the assertions lack what earlier lines have.
/// The verdict does not depend on those.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct SeedCoverage {
    #[serde(flatten)]
    pub covered: Covered,
    /// The successes of the rare functions, of which the verdict demands none.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    rare_successes: BTreeMap<String, u64>,
    /// Only in format 1: whether a check of the user may have failed without a finding.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub may_hide_failure: bool,
    /// `None` if no node was asked who leads, or none has claimed to.
    elections: Option<u64>,
    /// Whether the nodes were asked, and none has claimed to lead.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    lacks_leader: bool,
    restarts: u64,
    /// The number of states that were tested on copies of disks.
    #[serde(skip_serializing_if = "is_default")]
    tested_states: u64,
    /// The number of failures there that no real crash has confirmed.
    #[serde(skip_serializing_if = "is_default")]
    pub false_hints: u64,
    /// Of a search.
    #[serde(skip_serializing_if = "Option::is_none")]
    style: Option<String>,
    workload: Option<String>,
    /// The settings of the field `vary`, as `NAME=VALUE`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    settings: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    compaction: Option<Compaction>,
    /// The size of the values that clients have written.
    written_bytes: Option<u64>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    waits: BTreeMap<String, Waits>,
    /// Only the survey needs these, so a journal lacks them.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub message_events: BTreeSet<MessageEvent>,
    /// Hashes of the names.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    crash_points: BTreeSet<u64>,
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    hit_crash_points: BTreeSet<u64>,
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    behaviours: BTreeSet<u64>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    assertions: Vec<AssertionRecord>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    ignored: Vec<String>,
}

/// The sums of all seeds that have a verdict.
#[derive(Default)]
pub(crate) struct Coverage {
    seeds: u64,
    /// The real time of all seeds together.
    pub time: Duration,
    pub covered: Covered,
    rare_successes: BTreeMap<String, u64>,
    elections: u64,
    /// Number of the seeds that have seen a leader, and so have counted elections.
    seeds_with_leader: u64,
    /// Whether some seed has asked who leads, and seen no leader.
    lacks_leader: bool,
    restarts: u64,
    tested_states: u64,
    false_hints: u64,
    styles: BTreeSet<String>,
    /// The varied settings of the seeds that have found something, or were valid under faults.
    settings: BTreeSet<String>,
    /// The most that any seed has shown.
    compaction: Option<Compaction>,
    /// The sum, and the most of one seed.
    written_bytes: Option<(u64, u64)>,
    /// The waits of faults, by their event.
    waits: BTreeMap<String, Waits>,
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
    pub(in crate::campaign) fn of(run: &FinishedRun, plan: &Plan) -> SeedCoverage {
        let mut rare = plan.all_functions();
        rare.retain(|name| !plan.functions().contains(name));
        let asks_for_leader = plan.target.nodes > 1 && plan.target.profile().finds_leader;
        let elections =
            if asks_for_leader { crate::report::count_elections(run.dir.path()) } else { None };
        let points = &run.disks.crash_points;
        let hit_points = points.0.iter().filter(|(_, point)| point.hits() > 0);
        SeedCoverage {
            covered: run.covered.clone(),
            rare_successes: rare
                .iter()
                .map(|name| (name.to_string(), run.load.ok.of(name)))
                .collect(),
            may_hide_failure: false,
            tested_states: run
                .copies
                .as_ref()
                .map_or(0, |report| report.tested_states.len() as u64),
            false_hints: 0,
            elections,
            lacks_leader: asks_for_leader && elections.is_none(),
            restarts: run.starts.saturating_sub(plan.target.nodes.into()),
            style: plan.faults.style().map(String::from),
            workload: Some(plan.load.workload.name.to_string()),
            settings: plan.target.description().map(Source::varied_settings).unwrap_or_default(),
            compaction: Compaction::of(plan, &run.disks),
            written_bytes: plan.load.workload.has_clients().then_some(run.load.written_bytes),
            waits: run.load.waits.clone(),
            message_events: run.load.message_events.clone(),
            crash_points: points.0.keys().map(behaviour::hash).collect(),
            hit_crash_points: hit_points.map(|(name, _)| behaviour::hash(name)).collect(),
            behaviours: behaviour::of_run(&run.dir, plan, points),
            assertions: run.results.assertions.clone(),
            ignored: run.ignored.clone(),
        }
    }
}

impl AssertionCoverage {
    /// Whether some seed should have reached it, but none has.
    pub(crate) fn is_unreached(&self) -> bool {
        self.assertion.kind.must_be_reached()
            && self.first_passed.is_none()
            && self.failed_seeds == 0
    }
}

impl Coverage {
    /// `wants_faults`: whether a test command or a setting counts only in a seed with a fault.
    pub(crate) fn add(&mut self, row: &Row, mut seed: SeedCoverage, wants_faults: bool) {
        self.seeds += 1;
        self.time += row.took;
        if let Some(elections) = seed.elections {
            self.elections += elections;
            self.seeds_with_leader += 1;
        }
        self.lacks_leader |= seed.lacks_leader;
        self.restarts += seed.restarts;
        self.tested_states += seed.tested_states;
        self.false_hints += seed.false_hints;
        self.styles.extend(seed.style.clone());
        let has_passed = row.verdict() == Some(Verdict::Valid)
            && !(wants_faults && seed.covered.faults.is_empty());
        if has_passed || row.verdict().is_some_and(Verdict::is_accusation) {
            self.settings.extend(seed.settings.clone());
        }
        self.compaction = self.compaction.max(seed.compaction);
        if let Some(bytes) = seed.written_bytes {
            let (sum, most) = self.written_bytes.unwrap_or_default();
            self.written_bytes = Some((sum.saturating_add(bytes), most.max(bytes)));
        }
        for (event, waits) in &seed.waits {
            let sums = self.waits.entry(event.clone()).or_default();
            sums.all += waits.all;
            sums.timed_out += waits.timed_out;
        }
        seed.covered.workloads.extend(seed.workload.clone());
        // Journals of format 1 have only the assertions themselves.
        let has_reached = &mut seed.covered.has_reached_assertion;
        *has_reached = has_reached.or(has_reached_any(&seed.assertions));
        let is_valid = row.verdict() == Some(Verdict::Valid);
        self.covered.add(&seed.covered, is_valid, wants_faults);
        if is_valid {
            for (function, count) in &seed.rare_successes {
                *self.rare_successes.entry(function.clone()).or_default() += count;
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
    pub(crate) fn add_novelties(&mut self, number: u64, seed: SeedCoverage) {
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
    pub(crate) fn remove_known(&self, seed: &mut SeedCoverage) {
        seed.message_events.clear();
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
    pub(crate) fn latest_new_pass_ns(&self, seed: &SeedCoverage) -> Option<u64> {
        seed.assertions
            .iter()
            .filter(|record| self.is_new_pass(record))
            .filter_map(|record| record.passed_ns)
            .max()
    }

    /// Lines with the kinds that never had an effect in a valid seed, with the styles and settings that no seed
    /// had, and with the ignored files and events. None of these is a claim. Empty if there are none.
    pub(crate) fn untested(&self, requirements: Option<&Requirements>) -> String {
        let mut kinds = requirements.map_or(Vec::new(), |search| search.kinds.clone());
        kinds.retain(|kind| !self.covered.faults.contains_key(kind));
        let mut text = String::new();
        if !kinds.is_empty() && !self.covered.faults.is_empty() {
            text += &format!("  not drawn, or without an effect: {}\n", Kind::join(&kinds, ", "));
        }
        // The seeds of release 0.4 had no styles.
        if let Some(search) = requirements
            && !self.styles.is_empty()
        {
            text += &not_reached("styles", &search.styles, &self.styles);
            text += &not_reached("settings", &search.settings, &self.settings);
            if let Some(note) =
                self.compaction.and_then(|seen| seen.note(!search.settings.is_empty()))
            {
                text += &format!("  {note}\n");
            }
        }
        if !self.ignored.is_empty() {
            text += &format!(
                "  ignored: {}\n",
                printable(&Vec::from_iter(self.ignored.iter().cloned()).join(", "))
            );
        }
        text
    }

    /// The numbers of assertions, and a line for each that no seed has reached; empty without assertions.
    pub(crate) fn assertions_in_words(&self) -> String {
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
        if self.elections > 0 {
            write!(f, " · at least {}", counted(self.elections, "election"))?;
            if self.seeds_with_leader < self.seeds {
                write!(f, " in the {} that saw a leader", counted(self.seeds_with_leader, "seed"))?;
            }
        }
        write!(f, " · {}", counted(self.restarts, "restart"))?;
        if !self.crash_points.is_empty() {
            let points = counted(self.crash_points.len() as u64, "crash point");
            write!(f, " · {} of {points} hit", self.hit_crash_points.len())?;
        }
        writeln!(f)?;
        if self.lacks_leader && self.seeds_with_leader == 0 {
            writeln!(
                f,
                "  no node has claimed to lead; for a description, `checker try` tests the field `leader`"
            )?;
        }

        let successes = self.covered.successes.iter().chain(&self.rare_successes);
        let lists = [
            ("faults with an effect", Vec::from_iter(self.covered.faults.iter().map(numbered))),
            ("successful operations", Vec::from_iter(successes.map(numbered))),
        ];
        for (name, items) in lists.into_iter().filter(|(_, items)| !items.is_empty()) {
            writeln!(f, "  {name} in valid seeds: {}", items.join(", "))?;
        }

        if let Some((sum, most)) = self.written_bytes {
            writeln!(
                f,
                "  written by clients: {}, at most {} in one seed",
                HumanBytes(sum),
                HumanBytes(most)
            )?;
        }
        if self.tested_states > 0 {
            write!(f, "  copies of disks: {} tested", counted(self.tested_states, "state"))?;
            if self.false_hints > 0 {
                write!(f, "; {} failed, but not after a real crash", self.false_hints)?;
            }
            writeln!(f)?;
        }
        if !self.waits.is_empty() {
            writeln!(f, "  triggers: {}", describe_waits(&self.waits))?;
        }

        let calm = self.seeds - self.seeds_until_newest;
        if self.behaviours.is_empty() {
            writeln!(f, "  new behaviour: unknown, because the nodes have neither logs nor files")
        } else if self.seeds < TREND_SEEDS_MIN {
            writeln!(f, "  new behaviour: no trend from fewer than {TREND_SEEDS_MIN} seeds")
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

/// A line with those of `all` that were not `reached`; empty if there are none.
fn not_reached(what: &str, all: &[String], reached: &BTreeSet<String>) -> String {
    let missing = Vec::from_iter(all.iter().filter(|name| !reached.contains(*name)).cloned());
    if missing.is_empty() {
        return String::new();
    }
    format!("  {what} not reached: {}\n", printable(&missing.join(", ")))
}

/// As in `3 of 90 timed out (2 of 80 "writes", 1 of 6 "breaks a silence")`.
fn describe_waits(waits: &BTreeMap<String, Waits>) -> String {
    let all: u64 = waits.values().map(|waits| waits.all).sum();
    let timed_out: u64 = waits.values().map(|waits| waits.timed_out).sum();
    let mut text = format!("{timed_out} of {all} timed out");

    let late = waits.iter().filter(|(_, waits)| waits.timed_out > 0);
    let parts =
        late.map(|(event, waits)| format!("{} of {} {event:?}", waits.timed_out, waits.all));
    if timed_out > 0 {
        text += &format!(" ({})", Vec::from_iter(parts).join(", "));
    }
    text
}

fn numbered((name, count): (impl Display, &u64)) -> String {
    format!("{count} {}", printable(&name.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::campaign::results::row::State;

    fn first_line(elections: &[Option<u64>]) -> String {
        let mut coverage = Coverage::default();
        for (seed, elections) in (1..).zip(elections) {
            let counts = SeedCoverage { elections: *elections, ..SeedCoverage::default() };
            coverage.add(&Row::made(seed, State::NotRun), counts, false);
        }
        coverage.to_string().lines().next().expect("it has seeds").to_string()
    }

    #[test]
    fn elections_name_their_seeds_unless_all_have_counted_them() {
        let of_all = "covered: 2 seeds · at least 3 elections · 0 restarts";
        assert_eq!(first_line(&[Some(3), Some(0)]), of_all);
        let of_one =
            "covered: 2 seeds · at least 3 elections in the 1 seed that saw a leader · 0 restarts";
        assert_eq!(first_line(&[Some(3), None]), of_one);
    }
}
