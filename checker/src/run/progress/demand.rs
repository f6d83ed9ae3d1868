//! Decides when a run needs probes, and how recent their evidence must be.

use quorate_harness::service::Demand;

use crate::plan::{Coverage, Policy};

/// How old the evidence of a key may be.
pub(super) const AGE_NS_MAX: u64 = 1_000_000_000;

/// A storm is probed only when a fault has lasted this long. Most are shorter, and probes would shift its triggers.
const STORM_GRACE_NS: u64 = 1_000_000_000;

/// The faults of a run at present.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::run) struct ActiveFaults {
    pub count: usize,
    /// The time of their latest change.
    pub changed_ns: u64,
    /// Whether the system claims to survive them.
    pub are_claimed: bool,
    /// Whether one lasts until the system has shown progress.
    pub await_progress: bool,
    /// What their written delays may add to an operation.
    pub latency_ns: u64,
    /// Whether one disturbs the links of clients, which the checker also uses to find the leader.
    pub hide_leader: bool,
}

/// `of_line`: the demand of the expectation that is being decided. `before`: the previous result.
pub(in crate::run) fn demand(
    policy: &Policy,
    faults: ActiveFaults,
    of_line: Option<Demand>,
    before: Option<Demand>,
    now_ns: u64,
) -> Option<Demand> {
    let usual = Demand {
        since_ns: faults.changed_ns,
        age_ns_max: Some(AGE_NS_MAX),
        latency_ns: faults.latency_ns,
        ..Demand::default()
    };
    if let Some(of_line) = of_line {
        return Some(Demand { latency_ns: faults.latency_ns, ..of_line });
    }
    if faults.are_claimed && policy.coverage == Coverage::Shared && !faults.await_progress {
        let age_ns_max = Some(2 * AGE_NS_MAX);
        return Some(Demand { since_ns: faults.changed_ns + STORM_GRACE_NS, age_ns_max, ..usual });
    }
    if faults.are_claimed
        || (faults.count > 0 && (policy.is_written() || policy.has_outside_faults))
    {
        return Some(usual);
    }

    // No verdict needs probes during other random faults, and their writes could hide what a crash has lost.
    let has_probed = before.is_some_and(|before| before.since_ns <= now_ns);
    (faults.count == 0 && has_probed).then_some(Demand { age_ns_max: None, ..usual })
}
