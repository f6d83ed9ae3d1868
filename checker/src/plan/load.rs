//! What the clients of a run do, and for how long.

use std::ops::RangeInclusive;
use std::time::Duration;

use quorate_consistency::transactions::Level;
use quorate_harness::workloads::{Phases, Workload};
use quorate_systems::described::VALUE_BYTES_MAX;
use serde::{Deserialize, Serialize};

use super::derive::bounds::check_range;

#[derive(Clone, Debug, Default)]
pub(crate) struct Load {
    pub kind: LoadKind,
    /// The operations of the clients.
    pub workload: &'static Workload,
    /// The level at which transactions are checked, if it is not the strictest.
    pub consistency: Option<Level>,
    pub time_limit_ms: u64,
    /// Number of clients.
    pub concurrency: usize,
    /// Operations per second over all clients; 0 means as fast as they complete.
    pub rate: u32,
    /// Number of keys in use at a time.
    pub keys: usize,
    /// The sizes of the values of all clients, if they are padded.
    pub value_bytes: Option<RangeInclusive<usize>>,
    /// If the run has a background client: the size of its largest value.
    pub background_bytes_max: Option<usize>,
    /// Whether the load ends after the first violation: as soon as no fault is active, or soon in a search.
    pub ends_at_violation: bool,
}

#[derive(Clone, Debug)]
pub(crate) enum LoadKind {
    /// Operations come in bursts, and the load lasts until it has its coverage. Without phases, it is steady.
    Phased(Phases),
    Maelstrom(AsMaelstrom),
}

/// A load that lasts exactly its time limit, whatever its faults and operations have covered by then.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct AsMaelstrom {
    /// Operations per second, with random pauses; 0 means none. It replaces [`Load::rate`].
    pub rate: f64,
}

impl Default for LoadKind {
    fn default() -> LoadKind {
        LoadKind::Phased(Phases::default())
    }
}

impl Load {
    pub(crate) fn time_limit(&self) -> Duration {
        Duration::from_millis(self.time_limit_ms)
    }

    /// Empty if the load is steady.
    pub(crate) fn phases(&self) -> Phases {
        match &self.kind {
            LoadKind::Phased(phases) => phases.clone(),
            LoadKind::Maelstrom(_) => Phases::default(),
        }
    }

    /// The requested operations per second; `None` for as many as possible.
    pub(crate) fn requested_rate(&self) -> Option<f64> {
        match self.kind {
            LoadKind::Phased(_) => (self.rate > 0).then_some(self.rate.into()),
            LoadKind::Maelstrom(AsMaelstrom { rate }) => Some(rate),
        }
    }

    /// Whether probes ask where the clients have not.
    pub(crate) fn has_probes(&self) -> bool {
        !self.is_maelstrom_test()
    }

    /// Whether the run follows the rules of `maelstrom test`.
    pub(crate) fn is_maelstrom_test(&self) -> bool {
        matches!(self.kind, LoadKind::Maelstrom(_))
    }

    /// Fails if a stored load has a value that the command line would refuse.
    pub(super) fn check_bounds(&self) -> Result<(), String> {
        check_range("time_limit_ms", self.time_limit_ms, 86_400_000)?;

        check_range("keys", self.keys as u64, 100_000)?;
        let fits = |size: &usize| *size <= VALUE_BYTES_MAX as usize;
        let are_sizes_valid =
            self.value_bytes.iter().all(|sizes| !sizes.is_empty() && fits(sizes.end()));
        if !are_sizes_valid || !self.background_bytes_max.iter().all(fits) {
            return Err(format!(
                "expected sizes of values up to {VALUE_BYTES_MAX}, the smaller first"
            ));
        }
        self.phases().check(self.keys)
    }

    /// Leaves out the phases, and with them the background client.
    pub(super) fn make_steady(&mut self) {
        if let LoadKind::Phased(phases) = &mut self.kind {
            *phases = Phases::default();
        }
        self.background_bytes_max = None;
    }
}

/// Whether a client uses only one node. Every second client does, and mostly only reads: if a replaced
/// leader still answers reads, only a client that does not switch to another node notices.
pub(crate) fn is_pinned(client: usize) -> bool {
    client % 2 == 1
}
