//! The conditions on which a run waits for its system, and those on which it gives up.

use std::ops::Range;

use quorate_harness::load::Availability;
use quorate_harness::service::{
    ClaimedOutage, Count, Function, IN_FLIGHT_NS, Outage, Part, Service,
};

use crate::plan::Policy;

/// Fewer failures do not show an outage, and fewer successes do not show that writes work.
const OPERATIONS_MIN: u64 = 3;

/// A fault that awaits progress lasts this long after the service resumes, because one success proves little.
const PROGRESS_NS_MIN: u64 = 1_000_000_000;

/// The result of one look at a wait.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::run) enum Next {
    Done,
    Wait,
}

/// The times by which a system must have recovered.
#[derive(Clone, Copy, Debug)]
pub(in crate::run) struct Deadlines {
    pub timeout_ns: u64,
    /// The latest restart of a node that has exited or hung. It starts each recovery again.
    pub restarted_ns: u64,
    pub now_ns: u64,
}

impl Deadlines {
    /// Whether the recovery timeout has passed since `since_ns`.
    pub(crate) fn is_overdue(self, since_ns: u64) -> bool {
        self.now_ns >= since_ns.max(self.restarted_ns) + self.timeout_ns
    }
}

/// The outages of the parts that should work without a fault, but whose latest operation has failed. Each comes with
/// whether enough operations have failed since the latest heal. `changing`: a node whose membership is changing.
pub(in crate::run) fn failing_parts(
    policy: &Policy,
    availability: &Availability,
    changing: Option<u16>,
    service: &Service,
    now_ns: u64,
) -> Vec<(Outage, bool)> {
    let nodes = availability.nodes.keys().copied();
    let due =
        nodes.filter(|node| policy.must_serve(*node, availability) && changing != Some(*node));
    let mut parts = Vec::from_iter(due.map(Part::Node));
    if availability.writes.served >= OPERATIONS_MIN && policy.reaches_any_leader {
        parts.push(Part::AllKeys(Function::Writes));
    }

    let outages = parts.into_iter().filter_map(|part| service.failing(part, now_ns));
    let with_proof = |outage| {
        let is_shown = service.calm_failures(&outage) >= OPERATIONS_MIN;
        (outage, is_shown)
    };
    outages.map(with_proof).collect()
}

/// The outage that has lasted for the recovery timeout, although the system claims to survive the active faults.
pub(in crate::run) fn stalled_progress(
    policy: &Policy,
    service: &Service,
    deadlines: Deadlines,
) -> Option<ClaimedOutage> {
    let outage = service.claimed_now(policy.proof, deadlines.now_ns)?;
    (outage.proven_ns >= deadlines.timeout_ns && deadlines.is_overdue(outage.time_ns.start))
        .then_some(outage)
}

/// The outages during claims, and the times without a success that reach their limit.
pub(in crate::run) fn claimed_outages(
    policy: &Policy,
    service: &Service,
    now_ns: u64,
) -> Vec<ClaimedOutage> {
    let least_ns = policy.outage_max_ns() - IN_FLIGHT_NS;
    let mut outages =
        service.claimed_silences(&policy.probed_functions, policy.proof, least_ns, now_ns);
    outages.extend(service.claimed(policy.proof, 0, now_ns));
    outages
}

/// The outages without a fault that failures prove to be above their limit.
pub(in crate::run) fn calm_outages(
    policy: &Policy,
    service: &Service,
    now_ns: u64,
) -> Vec<ClaimedOutage> {
    if policy.has_outside_faults || !policy.reaches_any_leader {
        return Vec::new();
    }
    let limit_ns = policy.outage_max_ns();
    let mut outages = service.calm_outages(policy.proof, limit_ns, now_ns);
    outages.retain(|outage| outage.proven_ns > limit_ns + outage.recovery_ns);
    outages
}

/// Whether the system serves steadily during a fault. `writes`: the count of that fault.
pub(in crate::run) fn has_progress(
    policy: &Policy,
    service: &Service,
    writes: &Count,
    now_ns: u64,
) -> bool {
    let Some(Range { end: first_ns, .. }) = writes.first_ok_ns else { return false };
    let recent = service.claimed(policy.proof, now_ns.saturating_sub(PROGRESS_NS_MIN), now_ns);
    now_ns >= first_ns + PROGRESS_NS_MIN
        && recent.iter().all(|outage| outage.lost_nodes.is_empty())
        && service.claimed_now(policy.proof, now_ns).is_none()
        && !service.is_silent(&policy.probed_functions, writes.time_ns.start)
}
