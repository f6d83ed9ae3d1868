//! How often a run looks at its nodes, and how long it waits.

use std::time::Duration;

use crate::plan::Plan;

/// How long a fault waits at most for a rare call to a disk.
const CALL_TIMEOUT_MAX: Duration = Duration::from_secs(8);

/// The same for a single node without a time limit, where the disk is all that there is to test.
const CALL_TIMEOUT_ALONE: Duration = Duration::from_secs(20);

/// The same in a search, whose later seeds can try again.
const CALL_TIMEOUT_ALONE_IN_SEARCH: Duration = Duration::from_secs(4);

/// Interval between two status requests to a node.
const STATUS_INTERVAL: Duration = Duration::from_millis(100);
/// The same in virtual time. At a low rate, these requests would be half of the work of a run.
const STATUS_INTERVAL_SCHEDULED: Duration = Duration::from_millis(300);
/// The same in a search, whose rates are lower still.
const STATUS_INTERVAL_IN_SEARCH: Duration = Duration::from_secs(1);

/// Interval at which the monitor looks at the load.
const MONITOR_INTERVAL: Duration = Duration::from_millis(50);
/// Each poll costs as much as an operation, and a storm has few of those.
const MONITOR_INTERVAL_IN_STORM: Duration = Duration::from_millis(200);

/// A slow load gets the time for this many operations. About one in ten is a compare-and-set that succeeds.
const OPERATIONS_FOR_COVERAGE: u64 = 240;

#[derive(Clone, Debug)]
pub(crate) struct Pace {
    pub call_timeout: Duration,
    pub status_interval: Duration,
    pub monitor_interval: Duration,
    /// How long the load waits for the operations that it lacks.
    pub coverage_timeout: Duration,
}

impl Pace {
    pub(crate) fn of(plan: &Plan) -> Pace {
        // Copies test the rare calls without a wait.
        let call_timeout = if plan.faults.is_written() || !plan.faults.copied_crashes().is_empty() {
            Duration::ZERO
        } else if plan.target.nodes == 1 && plan.faults.search().is_some() {
            CALL_TIMEOUT_ALONE_IN_SEARCH
        } else if plan.target.nodes == 1 && plan.load.ends_at_violation {
            CALL_TIMEOUT_ALONE
        } else {
            Duration::from_millis(plan.faults.interval_ms).min(CALL_TIMEOUT_MAX)
        };
        let status_interval = if plan.faults.search().is_some() {
            STATUS_INTERVAL_IN_SEARCH
        } else if plan.time.is_virtual() && !plan.faults.is_written() {
            STATUS_INTERVAL_SCHEDULED
        } else {
            STATUS_INTERVAL
        };
        let time_for_operations = Duration::from_secs(OPERATIONS_FOR_COVERAGE)
            .checked_div(plan.load.rate)
            .unwrap_or_default();
        Pace {
            call_timeout,
            status_interval,
            monitor_interval: if plan.faults.has_storm() {
                MONITOR_INTERVAL_IN_STORM
            } else {
                MONITOR_INTERVAL
            },
            coverage_timeout: time_for_operations.max(plan.target.profile().recovery_timeout()),
        }
    }
}
