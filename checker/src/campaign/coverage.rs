//! What a search has covered. No seed is extended for its coverage; the whole search must have it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display};
use std::fs;

use quorate_terminal::counted;
use serde::{Deserialize, Serialize};

use super::behaviour;
use crate::campaign::execute::FinishedRun;
use crate::faults::kinds::{kill::KILL, kill::POWER_LOSS, partition::PARTITION, pause::PAUSE};
use crate::faults::{Idle, Kind};
use crate::load::Tally;
use crate::nodes::CrashPoints;
use crate::records::Settings;
use crate::verdict::Verdict;
use crate::verdict::coverage::OK_MIN;

/// The most behaviours that are remembered.
const BEHAVIOURS_MAX: usize = 100_000;

/// What one seed has covered.
#[derive(Serialize, Deserialize)]
pub(in crate::campaign) struct SeedCoverage {
    pub nodes: u16,
    /// The functions of its load, each with its successes.
    successes: BTreeMap<String, u64>,
    overlapping: u64,
    /// The kind of each fault that had an effect.
    faults: Vec<Kind>,
    /// Whether the nodes may need no messages to each other, and have sent none.
    needs_no_links: bool,
    /// `None` if the system names no leader.
    elections: Option<u64>,
    restarts: u64,
    crash_points: CrashPoints,
    behaviours: BTreeSet<u64>,
}

/// The sums of all seeds that have a verdict.
#[derive(Default)]
pub(super) struct Coverage {
    seeds: u64,
    /// As in [`SeedCoverage`], but only of valid seeds: a run without final reads has not tested its faults.
    successes: BTreeMap<String, u64>,
    overlapping: u64,
    faults: BTreeMap<Kind, u64>,
    needs_links: bool,
    elections: Option<u64>,
    restarts: u64,
    crash_points: CrashPoints,
    behaviours: BTreeSet<u64>,
    /// Number of seeds up to the latest one with a new behaviour.
    seeds_until_newest: u64,
}

impl SeedCoverage {
    pub fn of(run: &FinishedRun, settings: &Settings) -> SeedCoverage {
        let faults = run.results.faults.iter();
        let effective =
            faults.filter(|fault| fault.affected > 0 || fault.kind.idle == Idle::Lossless);
        let ok: &Tally = &run.load.ok;
        let successes =
            settings.functions().into_iter().map(|name| (name.to_string(), ok.of(name)));

        let has_leader = settings.nodes > 1 && settings.profile().finds_leader;
        let claims = fs::read_to_string(run.dir.leaders()).unwrap_or_default();
        let later_claims = claims.matches(r#""leads":true"#).skip(1).count();
        SeedCoverage {
            nodes: settings.nodes,
            successes: successes.collect(),
            overlapping: run.load.availability.overlapping,
            faults: effective.map(|fault| fault.kind).collect(),
            needs_no_links: settings.workload.is_of_maelstrom() && run.load.are_links_unused,
            elections: has_leader.then_some(later_claims as u64),
            restarts: run.starts.saturating_sub(settings.nodes.into()),
            behaviours: behaviour::of_run(&run.dir, settings, &run.disks.crash_points),
            crash_points: run.disks.crash_points.clone(),
        }
    }
}

impl Coverage {
    pub fn add(&mut self, seed: SeedCoverage, verdict: Option<Verdict>) {
        self.seeds += 1;
        if let Some(elections) = seed.elections {
            *self.elections.get_or_insert(0) += elections;
        }
        self.restarts += seed.restarts;
        self.needs_links |= !seed.needs_no_links;
        self.crash_points.add(&seed.crash_points);
        if !seed.behaviours.is_subset(&self.behaviours) {
            self.seeds_until_newest = self.seeds;
            if self.behaviours.len() < BEHAVIOURS_MAX {
                self.behaviours.extend(seed.behaviours);
            }
        }

        if verdict == Some(Verdict::Valid) {
            self.overlapping += seed.overlapping;
            for (function, count) in seed.successes {
                *self.successes.entry(function).or_default() += count;
            }
            for kind in seed.faults {
                *self.faults.entry(kind).or_default() += 1;
            }
        }
    }

    /// The first part of the minimum coverage that is missing, with its remedy.
    pub fn gap(&self, base: &Settings) -> Option<String> {
        if let Some((function, count)) = self.successes.iter().find(|(_, count)| **count < OK_MIN) {
            let operations = counted(*count, &format!("{function} operation"));
            return Some(format!(
                "only {operations} succeeded; search for longer, or check the client"
            ));
        }
        if base.concurrency > 1 && base.workload.has_clients() && self.overlapping < OK_MIN {
            return Some(String::from(
                "too few operations overlapped; raise --rate or --concurrency",
            ));
        }

        let usual =
            if base.nodes == 1 { vec![KILL, POWER_LOSS] } else { vec![KILL, PAUSE, PARTITION] };
        let mut required = base.named_kinds();
        let is_testable =
            |kind: &Kind| base.nemesis.contains(kind) && (*kind != PARTITION || self.needs_links);
        required.extend(usual.into_iter().filter(is_testable));
        let missing = required.into_iter().find(|kind| !self.faults.contains_key(kind));
        let what = match missing {
            Some(kind) => format!("{kind} fault"),
            None if self.faults.is_empty() && !base.nemesis.is_empty() => String::from("fault"),
            None => return None,
        };
        Some(format!(
            "no {what} had an effect in a valid seed; search for longer, or change --nemesis"
        ))
    }

    /// A line with those of `kinds` that never had an effect in a valid seed; empty if all had one.
    pub fn untested(&self, kinds: &[Kind]) -> String {
        let mut kinds = kinds.to_vec();
        kinds.retain(|kind| !self.faults.contains_key(kind));
        if kinds.is_empty() || self.faults.is_empty() {
            return String::new();
        }
        format!("  not drawn, or without an effect: {}\n", Kind::join(&kinds, ", "))
    }
}

/// The lines of the summary; empty if no seed has a verdict.
impl Display for Coverage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.seeds == 0 {
            return Ok(());
        }
        write!(f, "covered: {}", counted(self.seeds, "seed"))?;
        if let Some(elections) = self.elections {
            write!(f, " · at least {}", counted(elections, "election"))?;
        }
        write!(f, " · {}", counted(self.restarts, "restart"))?;
        if !self.crash_points.is_empty() {
            let points = &self.crash_points.0;
            let hit = points.values().filter(|point| point.hits() > 0).count();
            write!(f, " · {hit} of {} hit", counted(points.len() as u64, "crash point"))?;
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
    format!("{count} {name}")
}
