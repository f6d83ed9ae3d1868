//! Records the history of a run: all events in one order, with the times of one clock.

use serde::{Deserialize, Serialize};

use super::workload::{Completion, Kind, Operation};
use super::{convert, nemesis};
pub use crate::load::Recorder;
use crate::load::{FaultRecord, Tally};

/// Numbers of operations, one for each kind, in the order of [`Kind::index`].
pub type ByKind = [u64; Kind::ALL.len()];

/// Numbers of operations so far.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Counts {
    /// Number of invoked operations.
    #[serde(rename = "operations")]
    pub invoked: u64,
    /// Numbers of successful operations, by kind.
    #[serde(skip)]
    pub ok: ByKind,
    /// Operations that definitely did not happen, or did not find the expected value.
    pub failed: u64,
    /// Operations that may still take effect.
    pub indeterminate: u64,
}

/// A fault of the schedule and its effect. Times are nanoseconds since the start of the run.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Fault {
    /// The kind of the fault.
    pub kind: nemesis::Kind,
    /// The fault with its parameters and targets.
    pub what: String,
    /// The time at which the fault started.
    #[serde(rename = "begun_ns")]
    pub started: u64,
    /// The time at which the fault was healed; `None` if it was not.
    #[serde(rename = "healed_ns")]
    pub healed: Option<u64>,
    /// The time for which, while the fault was active, each group had a node that reached a quorum
    /// in both directions. Takes all active faults into account.
    pub quorum_ns: u64,
    /// Number of affected processes or datagrams.
    #[serde(rename = "touched")]
    pub affected: u64,
    /// Successful operations while the fault was active.
    #[serde(skip)]
    pub ok: ByKind,
    /// Time of the first successful write after the start. That write may have been performed
    /// before the fault took effect: see `write_outage_ns`.
    #[serde(rename = "written_ns")]
    pub written: Option<u64>,
    /// The longest time in which clients tried to write without success that began while the fault was active.
    #[serde(rename = "unwritten_ns")]
    pub write_outage_ns: u64,
}

impl Recorder {
    /// Records an invocation. Call it before the operation is sent.
    pub fn invoked(&self, process: u64, operation: &Operation) {
        self.invoke(process, &operation.current());
    }

    /// Records a completion.
    pub fn completed(&self, process: u64, operation: &Operation, completion: &Completion) {
        let operation = operation.current();
        self.complete(process, &operation, &completion.clone().current(&operation));
    }

    /// Records the start of a fault and returns its number. `has_quorum`: whether every group has a
    /// quorum now.
    pub fn fault_started(&self, kind: nemesis::Kind, what: String, has_quorum: bool) -> usize {
        self.start_fault(convert(kind), what, has_quorum)
    }

    /// Numbers of operations so far.
    pub fn counts(&self) -> Counts {
        let totals = self.totals();
        Counts { ok: by_kind(&totals.ok), ..convert(totals) }
    }

    /// All faults so far.
    pub fn faults(&self) -> Vec<Fault> {
        let released = |fault: FaultRecord| Fault { ok: by_kind(&fault.ok), ..convert(fault) };
        self.fault_records().into_iter().map(released).collect()
    }
}

fn by_kind(ok: &Tally) -> ByKind {
    Kind::ALL.map(|kind| ok.of(kind.name()))
}
