//! Counts of what happened in runs. A simulation that never lost a datagram proves nothing.

use super::plan::Fault;
use std::collections::BTreeMap;

/// Counts of one run, or of many.
#[derive(Clone, Debug, Default)]
#[allow(missing_docs, reason = "the names describe the fields")]
pub(crate) struct Tally {
    pub seeds: u64,
    pub events: u64,
    pub virtual_us: u64,
    pub sent: u64,
    pub sent_bytes: u64,
    pub lost: u64,
    pub cut: u64,
    pub overflowed: u64,
    pub duplicated: u64,
    pub replayed: u64,
    pub reordered: u64,
    /// Entries that have reached a follower again.
    pub repeated_entries: u64,
    pub elections: u64,
    /// Rosters in which a node has led, besides the first of each run.
    pub rosters: u64,
    pub suspicions: u64,
    pub crashes: u64,
    pub restarts: u64,
    pub records_lost: u64,
    pub records_torn: u64,
    pub refused: u64,
    pub snapshots_taken: u64,
    pub snapshots_installed: u64,
    pub decided: u64,
    pub operations: u64,
    pub indeterminate: u64,
    pub retries: u64,
    pub expired: u64,
    pub histories_undecided: u64,
    /// The longest wait of a client just after all faults have ended.
    pub recovery_us_max: u64,
    /// The longest wait of a client while some faults last.
    pub lasting_faults_us_max: u64,
    /// The longest wait of a client without faults.
    pub steady_us_max: u64,
    /// For each fault: how often it was injected, and how often it had an effect.
    pub faults: BTreeMap<Fault, (u64, u64)>,
    pub cases: Cases,
}

/// A part of a run in which the waits of clients are measured.
#[derive(Clone, Copy)]
pub(crate) enum Period {
    LastingFaults,
    /// Just after all faults have ended.
    Recovery,
    /// Without faults.
    Steady,
}

/// A situation that the checks must meet. [`Case::ALL`] describes each.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Case {
    Upgrade,
    UpgradeWithKeys,
    Premature,
    Revision,
    Receipt,
    Joined,
    Repeated,
    Compaction,
    Forgotten,
    NotRun,
    Reply,
    ReplyAfterWrites,
    ReplyLost,
    Read,
    ReadAtFollower,
    ReadCompacted,
    ReadWaited,
    Event,
    Batch,
    Progress,
    Resumed,
    ResumedAhead,
    WatchAcrossGap,
    WatchCompacted,
    Renewal,
    ExpiryProposed,
    ExpiryOfFollower,
    Expiry,
    VoidExpiry,
    LeaseAtRestart,
    EntriesLoaded,
    Offloaded,
    OffloadCrashed,
    OffloadElection,
    OffloadRoster,
    OffloadSnapshot,
    PutsBesideFullDisk,
    PutRefused,
    DeletionWithoutRoom,
    ReadWithoutReserve,
    StartOnFullDisk,
    LogWaited,
}

/// How often each case has happened.
#[derive(Clone, Debug)]
pub(crate) struct Cases([u64; Case::ALL.len()]);

impl Default for Cases {
    fn default() -> Cases {
        Cases([0; _])
    }
}

impl Case {
    /// All cases, each with its name in the printed table.
    pub(crate) const ALL: [(Case, &str); 42] = [
        (Case::Upgrade, "upgrades"),
        (Case::UpgradeWithKeys, "  of a store with keys"),
        (Case::Premature, "commands decided before them"),
        (Case::Revision, "revisions compared at a replica"),
        (Case::Receipt, "operations with a receipt"),
        (Case::Joined, "  sent in parts"),
        (Case::Repeated, "commands decided again"),
        (Case::Compaction, "compactions"),
        (Case::Forgotten, "histories freed without a write"),
        (Case::NotRun, "operations that must never run"),
        (Case::Reply, "replies rebuilt"),
        (Case::ReplyAfterWrites, "  by undoing later writes"),
        (Case::ReplyLost, "replies beyond the history"),
        (Case::Read, "reads after a barrier"),
        (Case::ReadAtFollower, "  at a follower"),
        (Case::ReadCompacted, "  beyond the history"),
        (Case::ReadWaited, "reads that found their node behind"),
        (Case::Event, "events of watches"),
        (Case::Batch, "responses that left events"),
        (Case::Progress, "progress beyond the last event"),
        (Case::Resumed, "watches resumed"),
        (Case::ResumedAhead, "  at a node behind the client"),
        (Case::WatchAcrossGap, "  from before the history"),
        (Case::WatchCompacted, "watches ended as compacted"),
        (Case::Renewal, "leases granted or renewed"),
        (Case::ExpiryProposed, "expiries proposed"),
        (Case::ExpiryOfFollower, "  by a follower"),
        (Case::Expiry, "leases expired"),
        (Case::VoidExpiry, "expiries void after a renewal"),
        (Case::LeaseAtRestart, "leases at a restart of all"),
        (Case::EntriesLoaded, "reads of entries that had left the memory"),
        (Case::Offloaded, "entries applied in a thread"),
        (Case::OffloadCrashed, "  across a crash"),
        (Case::OffloadElection, "  across an election"),
        (Case::OffloadRoster, "  across a change of members"),
        (Case::OffloadSnapshot, "  across a received snapshot"),
        (Case::PutsBesideFullDisk, "puts beside a full disk"),
        (Case::PutRefused, "puts refused without room"),
        (Case::DeletionWithoutRoom, "deletions without room"),
        (Case::ReadWithoutReserve, "reads after the end of the reserve"),
        (Case::StartOnFullDisk, "starts on a full disk"),
        (Case::LogWaited, "waits of a log for room"),
    ];
}

impl Cases {
    pub(crate) fn get(&self, case: Case) -> u64 {
        self.0[case as usize]
    }

    pub(crate) fn count(&mut self, case: Case) {
        self.add(case, true);
    }

    /// Adds a number, or one if a condition holds.
    pub(crate) fn add(&mut self, case: Case, count: impl Into<u64>) {
        self.0[case as usize] += count.into();
    }

    pub(crate) fn add_all(&mut self, other: &Cases) {
        self.0.iter_mut().zip(other.0).for_each(|(mine, theirs)| *mine += theirs);
    }
}

impl Tally {
    pub(crate) fn injected(&mut self, fault: Fault) {
        self.faults.entry(fault).or_default().0 += 1;
    }

    /// Counts a fault that had an effect. Call it once for each fault.
    pub(crate) fn effective(&mut self, fault: Fault) {
        self.faults.entry(fault).or_default().1 += 1;
    }

    /// Records the wait of a client, if it is the longest of its period.
    pub(crate) fn waited(&mut self, period: Period, wait_us: u64) {
        let longest_us = match period {
            Period::LastingFaults => &mut self.lasting_faults_us_max,
            Period::Recovery => &mut self.recovery_us_max,
            Period::Steady => &mut self.steady_us_max,
        };
        *longest_us = wait_us.max(*longest_us);
    }

    /// Adds the counts of other runs.
    pub(crate) fn add(&mut self, other: &Tally) {
        let Tally { faults, recovery_us_max, lasting_faults_us_max, steady_us_max, .. } = other;
        for (fault, (injected, effective)) in faults {
            let counts = self.faults.entry(*fault).or_default();
            *counts = (counts.0 + injected, counts.1 + effective);
        }
        self.lasting_faults_us_max = self.lasting_faults_us_max.max(*lasting_faults_us_max);
        self.recovery_us_max = self.recovery_us_max.max(*recovery_us_max);
        self.steady_us_max = self.steady_us_max.max(*steady_us_max);
        self.cases.add_all(&other.cases);
        let mut theirs = other.clone();
        for (mine, theirs) in self.counts().into_iter().zip(theirs.counts()) {
            *mine += *theirs;
        }
    }

    /// All counts that are sums.
    fn counts(&mut self) -> [&mut u64; 28] {
        [
            &mut self.seeds,
            &mut self.events,
            &mut self.virtual_us,
            &mut self.sent,
            &mut self.sent_bytes,
            &mut self.lost,
            &mut self.cut,
            &mut self.overflowed,
            &mut self.duplicated,
            &mut self.replayed,
            &mut self.reordered,
            &mut self.repeated_entries,
            &mut self.elections,
            &mut self.rosters,
            &mut self.suspicions,
            &mut self.crashes,
            &mut self.restarts,
            &mut self.records_lost,
            &mut self.records_torn,
            &mut self.refused,
            &mut self.snapshots_taken,
            &mut self.snapshots_installed,
            &mut self.decided,
            &mut self.operations,
            &mut self.indeterminate,
            &mut self.retries,
            &mut self.expired,
            &mut self.histories_undecided,
        ]
    }
}
