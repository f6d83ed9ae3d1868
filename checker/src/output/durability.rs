//! Notices a run in which some node always kept the data in its memory. A store that never writes to its disk passes
//! such a run.

use std::collections::BTreeSet;

use quorate_harness::internal::faults::kinds::kill::RESTART_ALL;
use quorate_harness::internal::faults::{FaultyState, Kind};

use super::Output;
use crate::exit_code::Verdict;
use crate::verdict::record::{Fact, InjectedFault, RunRecord};

impl Output<'_> {
    /// What a valid run has not shown, with the fault that would.
    pub(super) fn untested_durability(&self) -> Option<String> {
        let Output { plan, policy, record, outcome, .. } = self;
        if outcome.verdict != Verdict::Valid || !plan.claims_durability() {
            return None;
        }
        let all = Vec::from_iter(plan.target.ids().iter().map(|id| id.0));
        let has_lost_all = |down: BTreeSet<u16>| {
            let down = Vec::from_iter(down);
            // The description does not state which role has the data.
            down == all
                || policy.roles.all().iter().any(|role| role.count_among(&down) == role.nodes.len())
        };
        if nodes_down_together(record).any(has_lost_all) {
            return None;
        }

        let remedy = if plan.target.is_running() {
            String::from("write `kill all for 5s` into a schedule")
        } else if plan.faults.is_written() {
            format!("add the line `{RESTART_ALL}`")
        } else if plan.faults.kinds.is_empty() {
            format!("use --nemesis {RESTART_ALL}")
        } else {
            format!("use --nemesis {},{RESTART_ALL}", Kind::join(&plan.faults.kinds, ","))
        };
        Some(format!("durability; to restart all nodes at once, {remedy}"))
    }
}

/// The nodes without a process: at each moment at which a fault has ended some, and at each final restart.
fn nodes_down_together(record: &RunRecord) -> impl Iterator<Item = BTreeSet<u16>> {
    let faults = &record.load.faults;
    let phases = faults
        .iter()
        .flat_map(|fault| fault.record.struck.iter().flat_map(|struck| &struck.phases));
    let of_faults = phases
        .map(|phase| faults.iter().flat_map(|fault| nodes_down(fault, phase.from_ns)).collect());
    let of_restarts = record.facts().filter_map(|fact| match fact {
        Fact::FinalRestart(restart) => Some(restart.nodes.iter().copied().collect()),
        _ => None,
    });
    of_restarts.chain(of_faults)
}

fn nodes_down(fault: &InjectedFault, time_ns: u64) -> Vec<u16> {
    if !fault.record.overlaps(&(time_ns..time_ns + 1)) {
        return Vec::new();
    }
    let Some(struck) = &fault.record.struck else { return Vec::new() };
    match struck.phases.iter().rfind(|phase| phase.from_ns <= time_ns) {
        Some(phase) if phase.effect.state == Some(FaultyState::Down) => {
            phase.nodes.clone().unwrap_or(struck.nodes.clone())
        }
        _ => Vec::new(),
    }
}
