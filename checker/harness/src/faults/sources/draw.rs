//! Draws a schedule of faults from a seed.

use std::collections::{BTreeMap, BTreeSet};

use fastrand::Rng;

use crate::faults::definition::{Bag, FaultRequest, Kind, Options, Supply};
use crate::faults::schedule::{Schedule, Step};

/// One in this many faults starts before the previous one is healed.
const OVERLAP_EVERY: u8 = 3;

/// Draws a schedule, which depends only on `seed` and `options`. Each kind of fault occurs before any
/// kind repeats, and so does each shape of a partition. The schedule is empty if there is no time for a
/// fault.
pub fn draw(seed: u64, options: &Options) -> Schedule {
    let Options { interval_ms, time_limit_ms, .. } = *options;
    let random = &mut Rng::with_seed(seed);
    let mut supplies: BTreeMap<Kind, Supply> =
        options.kinds.iter().map(|kind| (*kind, (kind.draw)(*kind, options))).collect();
    if supplies.is_empty() {
        return Schedule::default();
    }
    let mut kinds = Bag::new(supplies.keys().copied().collect());
    let mut steps = Vec::new();
    // The run starts and ends without faults, to show that the cluster works.
    let mut at_ms = interval_ms / 4;
    loop {
        let fault = supplies.get_mut(&kinds.draw(random)).expect("each kind has one")(random);
        // Two faults of the same kind at a time would often leave no quorum, and prove little.
        if let Some(last) = steps.last().filter(|last: &&Step| last.fault.kind() == fault.kind()) {
            at_ms = at_ms.max(last.heal_ms + interval_ms / 10);
        }
        let is_short = fault.traits().is_short;
        let most_ms = if is_short { interval_ms / 4 } else { interval_ms * 4 / 5 };
        let lasts_ms = random.u64(most_ms / 2..=most_ms).max(1);
        if at_ms + lasts_ms + interval_ms / 10 > time_limit_ms {
            break;
        }
        let fault = if options.finds_leader { fault } else { fault.without_leader() };
        let mut order = options.nodes.clone();
        random.shuffle(&mut order);
        steps.push(Step::new(at_ms, at_ms + lasts_ms, fault, order));
        let pause_ms = random.u64(interval_ms * 9 / 10..=interval_ms * 11 / 10);
        let overlaps = random.u8(0..OVERLAP_EVERY) == 0;
        at_ms += if overlaps { lasts_ms / 2 } else { pause_ms }.max(1);
    }
    Schedule { steps }
}

/// Aims the steps of `schedule` as requested. Several requests of one kind take turns.
pub fn aim(schedule: &mut Schedule, requests: &[FaultRequest]) {
    for kind in &BTreeSet::from_iter(requests.iter().map(|request| request.kind)) {
        let requests = requests.iter().filter(|request| request.kind == *kind);
        let steps = schedule.steps.iter_mut().filter(|step| step.fault.kind() == *kind);
        for (step, request) in steps.zip(requests.cycle()) {
            if let Some(aim) = request.aim {
                step.fault = step.fault.clone().aimed(aim);
            }
        }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use quorate_client::wire::NodeId;

    use super::*;
    use crate::faults::kinds::{ALL, kill::KILL, partition::PARTITION, pause::PAUSE};
    use crate::faults::{Clock, Shape};

    const SEEDS: std::ops::Range<u64> = 0..50;

    pub(crate) fn options(count: u16, kinds: &[Kind]) -> Options {
        Options {
            kinds: kinds.to_vec(),
            interval_ms: 5_000,
            time_limit_ms: 120_000,
            nodes: (1..=count).map(NodeId).collect(),
            sees_votes: true,
            finds_leader: true,
            clock: Clock::Monotonic,
        }
    }

    #[test]
    fn every_request_is_parsed_and_met_by_the_drawn_faults() {
        for &kind in ALL {
            for request in FaultRequest::with_each_aim(kind) {
                assert_eq!(request.to_string().parse(), Ok(request));
                let mut schedule = draw(1, &options(5, &[kind, PARTITION]));
                aim(&mut schedule, &[request]);
                for fault in schedule.steps.iter().map(|step| &step.fault) {
                    assert_eq!(request.is_met_by(fault), fault.kind() == kind, "{fault}");
                }
            }
        }
    }

    #[test]
    fn schedule_depends_on_the_seed_and_can_be_stored() {
        let options = options(5, ALL);
        for seed in SEEDS {
            let plan = draw(seed, &options);
            assert_eq!(plan, draw(seed, &options));
            assert_ne!(plan, draw(seed + 1, &options));
            let json = serde_json::to_string(&plan).expect("JSON");
            assert_eq!(serde_json::from_str::<Schedule>(&json).expect("a schedule"), plan);
        }
    }

    #[test]
    fn every_kind_occurs_and_faults_of_the_same_kind_never_overlap() {
        let options = options(5, ALL);
        for steps in SEEDS.map(|seed| draw(seed, &options).steps) {
            for kind in ALL {
                assert!(steps.iter().any(|step| step.fault.kind() == *kind), "{kind:?}");
            }
            for pair in steps.windows(2) {
                assert!(pair[0].at_ms < pair[1].at_ms);
                let same = pair[0].fault.kind() == pair[1].fault.kind();
                assert!(!same || pair[0].heal_ms < pair[1].at_ms, "{pair:?}");
            }
            assert!(steps.iter().all(|step| step.at_ms < step.heal_ms && step.heal_ms < 120_000));
            let overlaps = |pair: &[Step]| pair[1].at_ms < pair[0].heal_ms;
            assert!(steps.windows(2).any(overlaps), "some faults overlap");
        }
        assert_eq!(draw(1, &self::options(3, &[])), Schedule::default());
    }

    #[test]
    fn every_shape_and_every_way_to_kill_and_pause_occurs() {
        for seed in SEEDS {
            let has = |count, kinds: &[Kind], fault: &str| {
                let steps = draw(seed, &options(count, kinds)).steps;
                steps.iter().any(|step| step.fault.to_string() == fault)
            };
            assert!(Shape::ALL.iter().all(|it| has(5, &[PARTITION], &format!("partition {it}"))));
            assert!(has(3, &[KILL], "kill leader"));
            assert!(!has(3, &[KILL], "kill voters"), "this fault needs permission to cut links");
            assert!(has(3, &[KILL, PARTITION], "kill voters"));
            assert!(has(3, &[PAUSE], "pause leader, cut off"));
        }
    }

    #[test]
    fn no_fault_is_aimed_at_a_leader_that_cannot_be_found() {
        let known = options(5, ALL);
        let unknown = Options { finds_leader: false, sees_votes: false, ..known.clone() };
        for seed in SEEDS {
            let names_leader = |step: &Step| step.to_string().contains("leader");
            assert!(draw(seed, &known).steps.iter().any(names_leader));
            assert!(!draw(seed, &unknown).steps.iter().any(names_leader));
        }
    }
}
