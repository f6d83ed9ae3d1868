//! The times in which a node did not run, because a fault had ended or paused it.

use crate::faults::kinds::kill::{KILL, POWER_LOSS, RESTART_ALL};
use crate::faults::kinds::pause::PAUSE;
use crate::faults::kinds::terminate::TERMINATE;
use crate::load::FaultRecord;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Stop {
    pub node: u16,
    pub from_ns: u64,
    pub to_ns: u64,
    pub is_pause: bool,
}

impl Stop {
    pub fn word(&self) -> &'static str {
        if self.is_pause { "paused" } else { "down" }
    }
}

/// The stops of a run that ends at `end_ns`. The stored results of all releases name the nodes of a fault
/// only in its text: `pause one, cut off: n3 cut off from n1 n2`.
pub(super) fn of(faults: &[FaultRecord], end_ns: u64) -> Vec<Stop> {
    let mut stops = Vec::new();
    for fault in faults {
        // A kill of voters names the leader, which it only cuts off.
        if ![KILL, POWER_LOSS, RESTART_ALL, TERMINATE, PAUSE].contains(&fault.kind)
            || fault.what.contains("voters")
        {
            continue;
        }
        let Some((_, targets)) = fault.what.rsplit_once(": ") else { continue };
        let (targets, _) = targets.split_once(',').unwrap_or((targets, ""));
        for node in targets.split(' ').map_while(|name| name.strip_prefix('n')?.parse().ok()) {
            let to_ns = fault.healed.unwrap_or(end_ns);
            stops.push(Stop { node, from_ns: fault.started, to_ns, is_pause: fault.kind == PAUSE });
        }
    }
    stops
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::faults::kinds::partition::PARTITION;

    #[test]
    fn only_the_targets_of_kills_and_pauses_are_stopped() {
        let faults = [
            (KILL, "kill minority: n3 n5, n3 leads"),
            (PAUSE, "pause one, cut off: n4 cut off from n1 n2"),
            (PARTITION, "partition one: n1 cut off from n2 n3"),
        ];
        let stops = of(&faults.map(|(kind, what)| FaultRecord::new(kind, what.into(), 5)), 9);
        let found = Vec::from_iter(stops.iter().map(|stop| (stop.node, stop.word())));
        assert_eq!(found, [(3, "down"), (5, "down"), (4, "paused")]);
    }
}
