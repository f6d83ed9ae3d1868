//! The times in which a node did not run, because a fault had ended or paused it.

use quorate_harness::faults::kinds::pause::PAUSE;
use quorate_harness::faults::{FaultyState, Phase};
use quorate_harness::load::FaultRecord;

use crate::storage::upgrade;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Stop {
    pub node: u16,
    pub from_ns: u64,
    pub to_ns: u64,
    pub is_pause: bool,
}

impl Stop {
    pub(super) fn word(&self) -> &'static str {
        if self.is_pause { "paused" } else { "down" }
    }
}

/// The stops of a run that ends at `end_ns`.
pub(super) fn of(faults: &[FaultRecord], end_ns: u64) -> Vec<Stop> {
    let mut stops = Vec::new();
    for fault in faults {
        let healed_ns = fault.healed.unwrap_or(end_ns);
        let Some(struck) = &fault.struck else {
            let is_pause = fault.kind == PAUSE;
            let nodes = upgrade::stopped_nodes(fault).into_iter();
            stops.extend(nodes.map(|node| Stop {
                node,
                from_ns: fault.started,
                to_ns: healed_ns,
                is_pause,
            }));
            continue;
        };
        for (at, Phase { from_ns, nodes, effect }) in struck.phases.iter().enumerate() {
            let Some(state) = effect.state.filter(|state| *state != FaultyState::Slowed) else {
                continue;
            };
            let to_ns = struck.phases.get(at + 1).map_or(healed_ns, |next| next.from_ns);
            let is_pause = state == FaultyState::Paused;
            stops.extend(nodes.as_ref().unwrap_or(&struck.nodes).iter().map(|&node| Stop {
                node,
                from_ns: *from_ns,
                to_ns,
                is_pause,
            }));
        }
    }
    stops
}

#[cfg(test)]
mod tests {
    use quorate_harness::faults::kinds::kill::KILL;
    use quorate_harness::faults::kinds::partition::PARTITION;

    use super::*;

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
