//! The results of performing a run, in real or in virtual time.

use quorate_harness::nodes;

use super::Frozen;
use super::local::Cluster;
use crate::error::Error;
use crate::storage::Calls;
use crate::verdict::record::{Fact, RunRecord};

/// A run whose load and final checks are over.
pub(crate) struct PerformedRun {
    pub record: RunRecord,
    /// Of a deterministic run: the record of its calls, and the lines about them.
    pub calls: Option<Calls>,
    pub remarks: String,
    pub copies: Option<super::CopyReport>,
    /// The nodes of a run in real time, which still run.
    pub(super) cluster: Option<Cluster>,
    /// The nodes of a deterministic run, if it has frozen them.
    pub(super) frozen: Option<Frozen>,
}

impl PerformedRun {
    pub(crate) fn of_record(record: RunRecord) -> PerformedRun {
        PerformedRun {
            record,
            calls: None,
            copies: None,
            remarks: String::new(),
            cluster: None,
            frozen: None,
        }
    }

    /// Freezes the nodes for a debugger, if they still run.
    pub(crate) fn freeze(&mut self) {
        if let Some(cluster) = &self.cluster
            && !cluster.nodes.is_frozen()
        {
            cluster.nodes.freeze();
            self.record.add_at_end(Fact::NodesFrozen);
        }
    }

    /// Ends the nodes, or returns them if they are frozen.
    pub(crate) fn end_unless_frozen(&mut self) -> Option<Frozen> {
        match self.cluster.take() {
            Some(cluster) if cluster.nodes.is_frozen() => Some(Frozen::Local(Box::new(cluster))),
            _ => self.frozen.take(),
        }
    }
}

/// A run that has no history to check.
pub(crate) struct FailedRun {
    pub error: Error,
    /// `None` if nothing is worth storing, as after wrong arguments.
    pub record: Option<Box<RunRecord>>,
}

/// An error before the load.
impl From<Error> for FailedRun {
    fn from(error: Error) -> FailedRun {
        use nodes::Error::{Ended, InitFailed, NotReady};
        if error.is_refusal() {
            return FailedRun { error, record: None };
        }
        if let Error::Budget(exceeded) = &error {
            let mut record = RunRecord::default();
            record.add_at_end(Fact::BudgetExceeded { what: exceeded.to_string() });
            return FailedRun { error, record: Some(Box::new(record)) };
        }
        let is_of_node =
            matches!(error, Error::Cluster(Ended { .. } | NotReady { .. } | InitFailed(_)));
        let record = RunRecord::of_failed_start(&error, is_of_node);
        FailedRun { error, record: Some(Box::new(record)) }
    }
}
