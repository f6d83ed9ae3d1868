//! The styles of the seeds of a search. Consecutive seeds take them in rotation, so that each gets its turn
//! early. The style of a seed follows from its number, on which all shards agree.
//!
//! Within a rotation, the cheap styles run first, so a search need not start with its lowest seed.
//! The *busiest node* is the one that has lately sent most messages, which is usually the leader.
//!
//! - `short`: a few faults. Each workload gets one such seed. In a cluster, the seed of the default
//!   workload comes first, waits for a recovery after each fault, and tests the claims of progress.
//! - `relay`: each leader is cut off or paused just after its first writes, while its predecessor
//!   returns.
//! - `relay with restarts`: the same with kills, restarts of all nodes and power losses.
//! - `catch-up`: a node misses 120 writes, and the others restart, so that it needs a snapshot.
//!   Each numeric setting has its smallest value.
//! - `contention`: no faults; 300 operations a second on one key, many of them conditional writes.
//! - `slow leader`: consecutive faults at the busiest node: a one-way partition, a latency of about
//!   two failover times that keeps the order of messages, and a pause.
//! - `failing disks`: a write or sync of the busiest node fails, five times. All syncs are slow
//!   meanwhile, so that several requests wait for them.
//! - `clock storms`: bursts of faults by the clock, with many late duplicates of messages.
//! - `event storms`: faults that wait for events.
//! - `five nodes`: a storm on five nodes, if the system has three nodes without roles, and claims
//!   to survive the loss of a minority.
//! - `crash points`: kills and power losses at crash points, also while a node catches up.
//! - `spaced faults`: faults at intervals, also changes of members, and each fault that the
//!   description defines.
//! - `large data`: crash points and failing disks, with up to 32 MiB of values. Without
//!   `value_size`, many small values.
//! - `outages of roles`: a long fault at each role. These seeds come before all others.
//! - `long faults`: a few faults as long as those of `checker run`, with many operations.
//! - `narrow links`: values of up to 64 KiB on links of limited rate, also while a node catches up.
//!
//! A search leaves out a style whose faults it lacks. Without a measured failover, clock storms
//! replace the relays, `catch-up`, `slow leader` and `failing disks`.

use std::ops::RangeInclusive;

use quorate_consistency::transactions::Level;
use quorate_harness::faults::{Kind, Pace};
use quorate_harness::workloads::Workload;
use quorate_harness::workloads::bank::BANK;
use quorate_harness::workloads::transactions::APPEND;
use quorate_systems::described::Source;

use super::{SearchPlanner, Technique};
use crate::plan::ProgressClaim;

/// What a seed is to test.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Style {
    Storm(Pace),
    FiveNodes(Pace),
    /// A short seed of this workload.
    Workload(&'static Workload),
    /// Faults at intervals: kills wait for crash points, and the faults of disks and members have time to act.
    Spaced,
    /// One fault after another at crash points, also while a node catches up.
    CrashPoints,
    /// Faults at crash points and failing disks, with so much data that the system reaches its thresholds.
    LargeData,
    /// As in `checker run`: a few faults, each of which outlasts the timeouts of the system.
    LongFaults,
    /// Large values on links of limited rate, also while a node catches up.
    NarrowLinks,
    /// A long fault of this kind at each role.
    Outages(Kind),
    /// A node misses enough writes to need a snapshot.
    CatchUp,
    /// Consecutive faults at the busiest node, with a latency of more than a failover.
    SlowLeader,
    /// Writes and syncs of the leader fail while several requests wait for them.
    FailingDisks,
    /// Many conditional writes of one key, without faults.
    Contention,
}

impl Style {
    /// Its name in the output and in stored runs.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Style::Storm(Pace::Relay) => "relay",
            Style::Storm(Pace::RestartRelay) => "relay with restarts",
            Style::Storm(Pace::Events) => "event storms",
            Style::Storm(Pace::Clock) => "clock storms",
            Style::FiveNodes(_) => "five nodes",
            Style::Workload(_) => "short",
            Style::Spaced => "spaced faults",
            Style::CrashPoints => "crash points",
            Style::LargeData => "large data",
            Style::LongFaults => "long faults",
            Style::NarrowLinks => "narrow links",
            Style::Outages(_) => "outages of roles",
            Style::CatchUp => "catch-up",
            Style::SlowLeader => "slow leader",
            Style::FailingDisks => "failing disks",
            Style::Contention => "contention",
        }
    }

    /// Whether its plan depends on the measured failover. Other seeds can run during the survey.
    pub(crate) fn needs_survey(self) -> bool {
        !matches!(
            self,
            Style::Workload(_) | Style::LongFaults | Style::NarrowLinks | Style::Outages(_)
        )
    }

    pub(super) fn pace(self) -> Option<Pace> {
        match self {
            Style::Storm(pace) | Style::FiveNodes(pace) => Some(pace),
            _ => None,
        }
    }
}

impl SearchPlanner<'_> {
    /// The styles of the seeds from 1 on, the cheap ones first; at least one. They do not depend on the survey.
    pub(crate) fn rotation(&self) -> Vec<Style> {
        use Pace::{Clock, Events, Relay, RestartRelay};
        use Style::{
            CatchUp, Contention, CrashPoints, FailingDisks, FiveNodes, LargeData, LongFaults,
            NarrowLinks, SlowLeader, Spaced, Storm,
        };

        let mut workloads = Vec::from_iter(self.workloads().into_iter().map(Style::Workload));
        let (before, after): (&[Style], &[Style]) = if self.base.target.nodes == 1 {
            (
                &[Spaced, LargeData, Contention],
                &[CrashPoints, Storm(Clock), Spaced, LargeData, Storm(Events), Spaced, LongFaults],
            )
        } else {
            (
                &[workloads.remove(0), Contention, Storm(Relay), CatchUp, Storm(RestartRelay)],
                &[
                    Storm(Clock),
                    Storm(Events),
                    Storm(Relay),
                    FiveNodes(Events),
                    CrashPoints,
                    Storm(Events),
                    Storm(RestartRelay),
                    Storm(Clock),
                    FiveNodes(Relay),
                    SlowLeader,
                    Storm(Events),
                    Spaced,
                    LargeData,
                    LongFaults,
                    NarrowLinks,
                    // All have had their turn. Most bugs of clusters need storms.
                    Storm(Relay),
                    Storm(Events),
                    Storm(Relay),
                    Storm(Clock),
                    Storm(Relay),
                ],
            )
        };
        let outages = Vec::from_iter(self.base.outage_kinds().into_iter().map(Style::Outages));
        if self.base.target.nodes > 1 {
            // The relays have drawn from the workloads with weights. The others have had no seed yet.
            let is_drawn = |style: &Style| matches!(style, Style::Workload(workload) if workload.hooks.search_weights.is_some());
            workloads.sort_by_key(is_drawn);
            let first_drawn = workloads.partition_point(|style| !is_drawn(style));
            workloads.splice(first_drawn..first_drawn, [SlowLeader, FailingDisks]);
        }
        let mut styles = [&outages, before, &workloads, after].concat();
        styles.retain(|style| self.has_faults_for(*style));
        styles
    }

    /// The position of a seed in a rotation of `length` styles.
    pub(crate) fn turn_of(seed: u64, length: usize) -> usize {
        (seed.wrapping_sub(1) % length as u64) as usize
    }

    /// The workloads of the search, the default first.
    pub(crate) fn workloads(&self) -> Vec<&'static Workload> {
        let mut workloads = self.supported_workloads();
        workloads.retain(|workload| self.anomaly_of(workload).is_none());
        workloads
    }

    /// A sentence for each workload that the system supports, but that the search leaves out.
    pub(crate) fn omitted_workloads(&self) -> Vec<String> {
        let omission = |workload: &Workload| {
            let anomaly = self.anomaly_of(workload)?;
            Some(format!("leaving out the workload {}: {anomaly}", workload.name))
        };
        self.supported_workloads().into_iter().filter_map(omission).collect()
    }

    /// Whether five nodes would test more than the usual three.
    pub(crate) fn wants_five_nodes(&self) -> bool {
        let profile = self.base.target.profile();
        let are_alike = profile.client_nodes.is_none()
            && !self.base.target.has_roles()
            && !self.base.target.description().is_some_and(Source::has_hostnames);
        let is_cluster = self.base.target.nodes == 3 && profile.survives_minority && are_alike;
        is_cluster && !self.fixed.nodes && self.uses(Technique::Variety)
    }

    /// The names of the styles that its seeds have, if the survey allows them.
    pub(crate) fn style_names(&self) -> Vec<&'static str> {
        let mut names = Vec::new();
        for style in self.rotation() {
            let is_replaced = matches!(style, Style::FiveNodes(_)) && !self.wants_five_nodes();
            if !is_replaced && !names.contains(&style.name()) {
                names.push(style.name());
            }
        }
        names
    }

    /// The first of `seeds` for each workload. That of the default workload also tests the claims of progress; without
    /// those and without other workloads, any seed will do.
    pub(crate) fn seeds_for_claims(&self, seeds: RangeInclusive<u64>) -> Vec<u64> {
        let workloads = self.workloads();
        if workloads.len() == 1 && self.base.claims().is_empty() {
            return Vec::new();
        }
        let rotation = self.rotation();
        let style_of = |seed| rotation[SearchPlanner::turn_of(seed, rotation.len())];
        let seed_of =
            |workload| seeds.clone().find(|seed| style_of(*seed) == Style::Workload(workload));
        workloads.into_iter().filter_map(seed_of).collect()
    }

    /// The first short seed of a rotation tests all claims.
    pub(super) fn claims_of(&self, style: Style) -> Vec<ProgressClaim> {
        if style == Style::Workload(self.base.load.workload) {
            self.base.claims()
        } else {
            Vec::new()
        }
    }

    pub(super) fn aims_at_leader(&self, style: Style) -> bool {
        style == Style::LongFaults || !self.claims_of(style).is_empty()
    }

    pub(super) fn style_of(&self, seed: u64) -> Style {
        let rotation = self.rotation();
        rotation[SearchPlanner::turn_of(seed, rotation.len())]
    }

    /// Whether an earlier seed of the same rotation has a style of the same name.
    pub(super) fn repeats_style(&self, seed: u64) -> bool {
        let rotation = self.rotation();
        let turn = SearchPlanner::turn_of(seed, rotation.len());
        rotation[..turn].iter().any(|style| style.name() == rotation[turn].name())
    }

    /// The style, or the one that replaces it because of what the survey has found.
    pub(super) fn possible(&self, style: Style) -> Style {
        if matches!(style, Style::CatchUp | Style::SlowLeader | Style::FailingDisks)
            && self.machine.failover.is_none()
        {
            return self.possible(Style::Storm(Pace::Clock));
        }
        let Some(mut pace) = style.pace() else { return style };
        let options = self.options(&self.base, self.storm_kinds());
        if !self.uses(Technique::Triggers) || !self.storm(&options, pace).is_possible() {
            pace = Pace::Clock;
        }
        let has_five = self.wants_five_nodes() && !self.machine.fails_with_five_nodes;
        match style {
            Style::FiveNodes(_) if has_five => Style::FiveNodes(pace),
            _ if self.storm_kinds().is_empty() => Style::Spaced,
            _ => Style::Storm(pace),
        }
    }

    fn supported_workloads(&self) -> Vec<&'static Workload> {
        let default = self.base.load.workload;
        let mut workloads = vec![default];
        // Nodes for Maelstrom serve only the workload for which they were written.
        if self.fixed.workload || default.is_of_maelstrom() || !self.uses(Technique::Variety) {
            return workloads;
        }
        let system = self.base.target.description();
        workloads.extend(self.base.target.profile().workloads.into_iter().filter(|workload| {
            *workload != default
                && system.is_none_or(|system| system.check_support(workload).is_ok())
        }));
        workloads
    }

    /// An anomaly that the system is allowed in a workload, but not in the default one.
    fn anomaly_of(&self, workload: &Workload) -> Option<String> {
        let system = self.base.target.description()?;
        if workload == self.base.load.workload {
            return None;
        }
        if *workload == BANK
            && let Some(level) = self.base.target.promised_level(&APPEND)
            && !level.implies(Level::SnapshotIsolation)
        {
            return Some(format!(
                "it needs snapshot isolation, and the system promises {}",
                level.name()
            ));
        }

        let documented = |workload: &Workload| {
            system.documented(workload.name, &self.base.faults.kinds, self.base.target.nodes)
        };
        let of_default = documented(self.base.load.workload);
        let mut entries = documented(workload).into_iter();
        let entry = entries.find(|entry| !entry.accept && !of_default.contains(entry))?;
        Some(entry.to_string())
    }
}
