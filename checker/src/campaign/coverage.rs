//! What the seeds of a campaign have covered. No seed of a search is extended for its coverage; the whole
//! search must have it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display};
use std::fs;
use std::time::Duration;

use quorate_terminal::counted;
use quorate_terminal::printable::printable;
use serde::{Deserialize, Serialize};

use super::behaviour;
use super::execute::FinishedRun;
use super::row::Row;
use crate::assertions::Assertion;
use crate::faults::kinds::{kill::KILL, kill::POWER_LOSS, partition::PARTITION, pause::PAUSE};
use crate::faults::{Idle, Kind};
use crate::load::Tally;
use crate::nodes::CommandKind;
use crate::storage::Settings;
use crate::verdict::Verdict;
use crate::verdict::coverage::OK_MIN;
use crate::verdict::record::AssertionRecord;

/// The most behaviours and the most assertions that are remembered.
const BEHAVIOURS_MAX: usize = 100_000;
const KNOWN_ASSERTIONS_MAX: usize = 20_000;

/// The most assertions that a terminal lists as not reached.
const UNREACHED_LISTED_MAX: usize = 20;

/// What one seed has covered. In a journal, the sets and the assertions lack what earlier lines have.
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
    /// Whether a check of the user may have failed without a finding.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    may_hide_failure: bool,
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
    /// The names of the user's commands, each with whether it has run to its end in a seed with a fault.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    commands: BTreeMap<String, bool>,
}

/// The sums of all seeds that have a verdict.
#[derive(Default)]
pub(crate) struct Coverage {
    seeds: u64,
    /// The real time of all seeds together.
    pub time: Duration,
    /// As in [`SeedCoverage`], but only of valid seeds: a run without final reads has not tested its faults.
    successes: BTreeMap<String, u64>,
    overlapping: u64,
    faults: BTreeMap<Kind, u64>,
    needs_links: bool,
    /// The first seed that may hide a failure.
    doubtful_seed: Option<u64>,
    elections: Option<u64>,
    restarts: u64,
    crash_points: BTreeSet<u64>,
    hit_crash_points: BTreeSet<u64>,
    behaviours: BTreeSet<u64>,
    /// Number of seeds up to the latest one with a new behaviour.
    seeds_until_newest: u64,
    /// By their ids.
    pub assertions: BTreeMap<String, AssertionCoverage>,
    commands: BTreeMap<String, bool>,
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

/// What a whole search must cover.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Requirements {
    /// The kinds of faults that it may draw.
    kinds: Vec<Kind>,
    /// Those that the user has named, and those that any system meets. Each must have an effect.
    named_kinds: Vec<Kind>,
    usual_kinds: Vec<Kind>,
    needs_overlap: bool,
}

impl SeedCoverage {
    pub(super) fn of(run: &FinishedRun, settings: &Settings) -> SeedCoverage {
        let mut faults = BTreeMap::new();
        for fault in &run.results.faults {
            if fault.affected > 0 || fault.kind.idle == Idle::Lossless {
                *faults.entry(fault.kind).or_default() += 1;
            }
        }
        // A command of the load may end after it.
        let ok: &Tally =
            if settings.workload.has_clients() { &run.load.ok } else { &run.results.totals.ok };
        let successes =
            settings.functions().into_iter().map(|name| (name.to_string(), ok.of(name)));

        let has_leader = settings.nodes > 1 && settings.profile().finds_leader;
        let claims = fs::read_to_string(run.dir.leaders()).unwrap_or_default();
        let later_claims = claims.matches(r#""leads":true"#).skip(1).count();
        let points = &run.disks.crash_points;
        let hit_points = points.0.iter().filter(|(_, point)| point.hits() > 0);
        let commands = run.results.commands.iter();
        let has_fault = !faults.is_empty();
        let commands =
            commands.map(|command| (command.name.clone(), has_fault && command.has_ended()));
        SeedCoverage {
            successes: successes.collect(),
            overlapping: run.load.availability.overlapping,
            faults,
            needs_no_links: settings.workload.is_of_maelstrom() && run.load.are_links_unused,
            may_hide_failure: run.may_hide_failure,
            elections: has_leader.then_some(later_claims as u64),
            restarts: run.starts.saturating_sub(settings.nodes.into()),
            crash_points: points.0.keys().map(behaviour::hash).collect(),
            hit_crash_points: hit_points.map(|(name, _)| behaviour::hash(name)).collect(),
            behaviours: behaviour::of_run(&run.dir, settings, points),
            assertions: run.results.assertions.clone(),
            commands: commands.collect(),
        }
    }
}

impl Requirements {
    pub fn of(base: &Settings) -> Requirements {
        let mut usual_kinds =
            if base.nodes == 1 { vec![KILL, POWER_LOSS] } else { vec![KILL, PAUSE, PARTITION] };
        usual_kinds.retain(|kind| base.nemesis.contains(kind));
        Requirements {
            kinds: base.nemesis.clone(),
            named_kinds: base.named_kinds(),
            usual_kinds,
            needs_overlap: base.concurrency > 1 && base.workload.has_clients(),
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
    pub fn add(&mut self, row: &Row, seed: SeedCoverage) {
        self.seeds += 1;
        self.time += row.took;
        if let Some(elections) = seed.elections {
            *self.elections.get_or_insert(0) += elections;
        }
        self.restarts += seed.restarts;
        self.needs_links |= !seed.needs_no_links;
        if seed.may_hide_failure {
            self.doubtful_seed.get_or_insert(row.seed);
        }
        if row.verdict() == Some(Verdict::Valid) {
            self.overlapping += seed.overlapping;
            for (function, count) in &seed.successes {
                *self.successes.entry(function.clone()).or_default() += count;
            }
            for (kind, count) in &seed.faults {
                *self.faults.entry(*kind).or_default() += count;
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
        self.crash_points.extend(seed.crash_points);
        self.hit_crash_points.extend(seed.hit_crash_points);
        for (name, has_ended) in seed.commands {
            *self.commands.entry(name).or_default() |= has_ended;
        }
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
        seed.crash_points.retain(|point| !self.crash_points.contains(point));
        seed.hit_crash_points.retain(|point| !self.hit_crash_points.contains(point));
        seed.commands.retain(|name, has_ended| {
            self.commands.get(name).is_none_or(|had_ended| *has_ended && !had_ended)
        });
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

    /// The first part of the minimum coverage that is missing, with its remedy.
    pub fn gap(&self, requirements: &Requirements) -> Option<String> {
        if let Some(seed) = self.doubtful_seed {
            return Some(format!(
                "seed {seed} may hide a failure, because an assertion was unreadable or a command did not start; correct that"
            ));
        }
        if let Some((function, count)) = self.successes.iter().find(|(_, count)| **count < OK_MIN) {
            let operations = counted(*count, &format!("{function} operation"));
            return Some(format!(
                "only {operations} succeeded; search for longer, or check the client"
            ));
        }
        if requirements.needs_overlap && self.overlapping < OK_MIN {
            return Some(String::from(
                "too few operations overlapped; raise --rate or --concurrency",
            ));
        }

        let usual =
            requirements.usual_kinds.iter().filter(|kind| **kind != PARTITION || self.needs_links);
        let missing = requirements
            .named_kinds
            .iter()
            .chain(usual)
            .find(|kind| !self.faults.contains_key(kind));
        let what = match missing {
            Some(kind) => format!("{kind} fault"),
            None if self.faults.is_empty() && !requirements.kinds.is_empty() => {
                String::from("fault")
            }
            None => return self.gap_of_commands(),
        };
        Some(format!(
            "no {what} had an effect in a valid seed; search for longer, or change --nemesis"
        ))
    }

    /// A line with the kinds that never had an effect in a valid seed, and one with the commands that never
    /// ended; empty if there are none.
    pub fn untested(&self, requirements: &Requirements) -> String {
        let mut kinds = requirements.kinds.clone();
        kinds.retain(|kind| !self.faults.contains_key(kind));
        let mut text = String::new();
        if !kinds.is_empty() && !self.faults.is_empty() {
            text += &format!("  not drawn, or without an effect: {}\n", Kind::join(&kinds, ", "));
        }
        let commands = Vec::from_iter(self.unfinished_commands()).join(", ");
        if !commands.is_empty() {
            text += &format!(
                "  commands that ended in no seed with a fault: {}\n",
                printable(&commands)
            );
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
        for known in unreached.iter().take(UNREACHED_LISTED_MAX) {
            text += &format!("    not reached: {}\n", printable(&known.assertion.to_string()));
        }
        if unreached.len() > UNREACHED_LISTED_MAX {
            text += "    the page of the summary lists more\n";
        }
        text
    }

    fn gap_of_commands(&self) -> Option<String> {
        let is_last = |name: &&str| {
            matches!(CommandKind::of(name), Some(CommandKind::Eventually | CommandKind::Finally))
        };
        let name = printable(self.unfinished_commands().find(is_last)?);
        Some(format!(
            "the command {name} ran to its end in no seed with a fault; after a killed command, only eventually_ commands run"
        ))
    }

    /// None before the first fault.
    fn unfinished_commands(&self) -> impl Iterator<Item = &str> {
        let unfinished =
            self.commands.iter().filter(|(_, has_ended)| !**has_ended && !self.faults.is_empty());
        unfinished.map(|(name, _)| name.as_str())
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
            ("faults with an effect", Vec::from_iter(self.faults.iter().map(numbered))),
            ("successful operations", Vec::from_iter(self.successes.iter().map(numbered))),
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

fn numbered((name, count): (impl Display, &u64)) -> String {
    format!("{count} {}", printable(&name.to_string()))
}
