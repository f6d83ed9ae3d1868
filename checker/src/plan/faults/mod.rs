//! The faults of a plan, and where they come from: a seed, a written schedule, or a search.
//!
//! All three give the same [`Schedule`] of steps. Their [`FaultSource`] decides only which waits `actions.rs` puts
//! between the steps, and what the run must cover. Nothing here injects a fault.

use std::ops::Range;
use std::time::Duration;

use quorate_harness::faults::{Directive, Fault, FaultRequest, HealLines, Kind, Schedule};
use quorate_harness::nodes::CrashSelection;
use serde::{Deserialize, Serialize};

use super::{ClaimTests, Crash, FinalCrash};

mod actions;
pub(super) mod claims;
pub(super) mod copies;
pub(super) mod draw;
pub(super) mod roles;
pub(super) mod selection;

#[derive(Clone, Debug, Default)]
pub(crate) struct Faults {
    pub source: FaultSource,
    /// The kinds for which the run prepares.
    pub kinds: Vec<Kind>,
    /// The faults that the user has named, with their aims.
    pub requests: Vec<FaultRequest>,
    /// Approximate time between the starts of two faults.
    pub interval_ms: u64,
    pub schedule: Schedule,
    /// The start of the short faults that end the schedule. Each waits until the system has recovered.
    pub sweep_from_ms: Option<u64>,
    /// What decides the crash points that faults hit.
    pub crash_selection: CrashSelection,
    pub claim_tests: ClaimTests,
}

#[derive(Clone, Debug)]
pub(crate) enum FaultSource {
    Drawn(Drawn),
    Written(Written),
    Search(SearchSeed),
}

/// Random faults. The run adds further ones until it has covered all kinds.
#[derive(Clone, Debug, Default)]
pub(crate) struct Drawn {
    pub selection: Selection,
    /// Whether the schedule starts with targeted faults, instead of ending with the missing ones.
    pub has_opening: bool,
    /// The part of the schedule whose faults are targeted. Each waits until the system has recovered.
    pub targeted_ms: Range<u64>,
}

/// How the user has chosen the kinds of faults.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum Selection {
    #[default]
    Named,
    /// The user has named none.
    Default,
    /// `all`, which leaves out the kinds that the machine or the system lacks.
    All,
}

/// The lines of `--schedule` that are not faults. The run has no further faults.
#[derive(Clone, Debug, Default)]
pub(crate) struct Written {
    pub heal_lines: HealLines,
    pub directives: Vec<Directive>,
}

/// A seed of a search. Only the whole search must cover the kinds of faults.
#[derive(Clone, Debug, Default)]
pub(crate) struct SearchSeed {
    /// The time in which the system replaces its leader, as the search has measured it.
    pub failover_ms: u64,
    /// The times of the schedule between its storms, at which every node must serve again.
    pub calms_ms: Vec<u64>,
    /// The seed that has drawn the later faults, if the run continues that of [`super::Plan::seed`].
    pub continued_by: Option<u64>,
    /// The name of its style. A run without one does not check the data between storms.
    pub style: Option<String>,
    /// Whether no further storm starts after a trigger has timed out.
    pub ends_at_timeout: bool,
    /// The crashes that it tests on copies of its disks.
    pub copied_crashes: Vec<Crash>,
    /// The crash that confirms what a copy of a disk has shown.
    pub final_crash: Option<FinalCrash>,

    /// Operations per second of the clients that only read, if they do not share the rate of the load. The others
    /// then mostly write.
    pub reader_rate: Option<u32>,
    pub patient: Option<Patient>,
    /// The rate of the background client, in values of the largest size per second.
    pub large_values_per_second: Option<u32>,
}

/// The clients of a seed whose requests outlast failovers.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Patient {
    /// The number of the first clients of the load that are patient.
    pub clients: usize,
    /// What they wait beyond the timeout of a writer.
    pub wait_ms: u64,
}

impl Default for FaultSource {
    fn default() -> FaultSource {
        FaultSource::Drawn(Drawn::default())
    }
}

impl Faults {
    pub(crate) fn written(&self) -> Option<&Written> {
        match &self.source {
            FaultSource::Written(written) => Some(written),
            _ => None,
        }
    }

    pub(crate) fn is_written(&self) -> bool {
        self.written().is_some()
    }

    pub(crate) fn search(&self) -> Option<&SearchSeed> {
        match &self.source {
            FaultSource::Search(search) => Some(search),
            _ => None,
        }
    }

    pub(crate) fn selection(&self) -> Selection {
        match &self.source {
            FaultSource::Drawn(drawn) => drawn.selection,
            _ => Selection::Named,
        }
    }

    pub(crate) fn is_all(&self) -> bool {
        self.selection() == Selection::All
    }

    /// The expectations and the other lines of a written schedule that are not faults.
    pub(crate) fn directives(&self) -> &[Directive] {
        self.written().map_or(&[], |written| &written.directives)
    }

    /// The times between the storms of a search.
    pub(crate) fn calms_ms(&self) -> &[u64] {
        self.search().map_or(&[], |search| &search.calms_ms)
    }

    /// The crashes for which the run copies its disks.
    pub(crate) fn copied_crashes(&self) -> &[Crash] {
        self.search().map_or(&[], |search| &search.copied_crashes)
    }

    pub(crate) fn final_crash(&self) -> Option<&FinalCrash> {
        self.search()?.final_crash.as_ref()
    }

    pub(crate) fn style(&self) -> Option<&str> {
        self.search()?.style.as_deref()
    }

    /// Whether the nodes' data is read and compared between the storms.
    pub(crate) fn has_audits(&self) -> bool {
        self.style().is_some()
    }

    /// What the slow links and disks of a written schedule may add to one operation.
    pub(crate) fn written_latency(&self) -> Duration {
        let written = self.schedule.steps.iter().filter(|step| step.line.is_some());
        written.map(|step| latency_of_operation(&step.fault)).max().unwrap_or_default()
    }

    /// Whether the faults are those of a [`Storm`](quorate_harness::faults::Storm).
    pub(crate) fn has_storm(&self) -> bool {
        self.schedule.steps.iter().any(|step| step.trigger.is_some())
    }

    /// The harshest of the run's faults that restart nodes.
    pub(crate) fn harshest_restart(&self) -> Option<Kind> {
        let restarts = self.kinds.iter().copied().filter(|kind| kind.restart.is_some());
        restarts.max_by_key(|kind| kind.restart)
    }

    /// The kinds that the user has named, unlike those that `all` stands for.
    pub(crate) fn named_kinds(&self) -> Vec<Kind> {
        self.requests.iter().map(|request| request.kind).collect()
    }

    /// The requests of one kind; never empty.
    pub(crate) fn requests_of(&self, kind: Kind) -> Vec<FaultRequest> {
        let mut requests = self.requests.clone();
        requests.retain(|request| request.kind == kind);
        if requests.is_empty() { vec![kind.into()] } else { requests }
    }

    pub(crate) fn requests(&self) -> impl Iterator<Item = FaultRequest> {
        self.kinds.iter().flat_map(|kind| self.requests_of(*kind))
    }

    /// Replaces the faults, and sets the kinds to theirs.
    pub(super) fn set_schedule(&mut self, schedule: Schedule) {
        self.kinds = schedule.kinds();
        if let Some(kind) = self.final_crash().map(|last| last.crash.kind)
            && !self.kinds.contains(&kind)
        {
            self.kinds.push(kind);
        }
        self.schedule = schedule;
    }

    pub(super) fn search_mut(&mut self) -> Option<&mut SearchSeed> {
        match &mut self.source {
            FaultSource::Search(search) => Some(search),
            _ => None,
        }
    }

    pub(super) fn set_final_crash(&mut self, crash: Option<FinalCrash>) {
        if let Some(search) = self.search_mut() {
            search.final_crash = crash;
        }
    }

    pub(super) fn retain_directives(&mut self, is_kept: impl FnMut(&Directive) -> bool) {
        if let FaultSource::Written(written) = &mut self.source {
            written.directives.retain(is_kept);
        }
    }
}

/// What the slow links or disks of a fault may add to one operation.
pub(crate) fn latency_of_operation(fault: &Fault) -> Duration {
    // A connection, a redirect, the request and its replication each take a round trip.
    const DELAYS_PER_OPERATION: u64 = 8;
    Duration::from_millis(DELAYS_PER_OPERATION * fault.latency_ms())
}
