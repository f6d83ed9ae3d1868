//! Faults that are chosen instead of drawn: each kind at the targets that reveal most, one fault at a
//! time, and long enough for the system to replace a leader.

use std::collections::BTreeMap;

use fastrand::Rng;

use crate::faults::definition::{
    Aim, Aims, Blocks, Fault, FaultRequest, Kind, Options, Shape, Target,
};
use crate::faults::kinds::pause::{self, PAUSE};
use crate::faults::schedule::{Schedule, Step};

/// The least time between two chosen faults.
pub const GAP_MS: u64 = 1_500;

/// Duration of a fault that stops the whole cluster: nothing more happens while it lasts.
pub(super) const SHORT_MS: u64 = 1_000;

/// The time for which operations can succeed during a fault.
pub const WORKING_MS: u64 = 3_000;

/// Chooses the faults of a run.
pub struct Script {
    /// The nodes, the time limit, and what the system supports.
    pub options: Options,
    /// Decides the order of the nodes and the parameters of faults.
    pub seed: u64,
    /// How long the system may take to replace a leader.
    pub failover_ms: u64,
    /// How long the faults of a kind last, where the user has stated that.
    pub durations_ms: BTreeMap<Kind, u64>,
}

impl Script {
    /// Returns the start of a schedule: the essential faults of all requests, and then further ones,
    /// as long as they end within the time limit.
    pub fn opening(&self, requests: &[FaultRequest]) -> Schedule {
        let mut plan = Schedule::default();
        let turns = requests.iter().map(|request| self.aims(*request).len()).max().unwrap_or(0);
        for turn in 0..turns {
            for &request in requests.iter().filter(|request| turn < self.aims(**request).len()) {
                let step = self.step(request, turn, plan.end_ms() + GAP_MS);
                // A deposed leader loses writes, and a follower that is cut off returns old values.
                let essential = if matches!(request.kind.aims, Aims::Links) { 2 } else { 1 };
                if turn < essential || step.heal_ms + GAP_MS <= self.options.time_limit_ms {
                    plan.steps.push(step);
                }
            }
        }
        plan
    }

    /// Returns a whole schedule in which the requests take turns. Each gets at least one fault.
    pub fn rounds(&self, requests: &[FaultRequest]) -> Schedule {
        let mut plan = Schedule::default();
        let mut at_ms = GAP_MS;
        for (number, &request) in requests.iter().cycle().enumerate() {
            let turn = number / requests.len();
            let step = self.step(request, turn, at_ms);
            if turn > 0 && step.heal_ms + GAP_MS > self.options.time_limit_ms {
                break;
            }
            at_ms = (step.heal_ms + GAP_MS).max(at_ms + self.options.interval_ms);
            plan.steps.push(step);
        }
        plan
    }

    /// Returns a fault for each request that `drawn` does not meet, after the time limit.
    pub fn missing(&self, drawn: &Schedule, requests: &[FaultRequest]) -> Schedule {
        let (mut plan, mut at_ms) = (Schedule::default(), self.options.time_limit_ms);
        for &request in requests {
            let required = request.kind.required_target.filter(|_| self.options.nodes.len() > 1);
            let wanted = FaultRequest { aim: request.aim.or(required.map(Aim::Nodes)), ..request };
            if !drawn.steps.iter().any(|step| wanted.is_met_by(&step.fault)) {
                plan.steps.push(self.step(request, 0, at_ms));
                at_ms = plan.end_ms() + GAP_MS;
            }
        }
        plan
    }

    /// Returns short faults from `at_ms` on, in turn for those of `requests` that strike single calls to a
    /// disk. A program has more such places than the other faults of a run could hit.
    pub fn sweep(&self, requests: &[FaultRequest], count: usize, mut at_ms: u64) -> Schedule {
        const LASTS_MS: u64 = 100;
        const PAUSE_MS: u64 = 300;
        let requests = Vec::from_iter(requests.iter().filter(|request| request.kind.hits_calls));
        let steps = (0..count).zip(requests.iter().cycle()).map(|(number, request)| {
            let step = self.step(**request, number / requests.len(), at_ms);
            at_ms += LASTS_MS + PAUSE_MS;
            Step { heal_ms: step.at_ms + LASTS_MS, ..step }
        });
        Schedule { steps: steps.collect() }
    }

    /// Returns a fault for `request`. The first `turn`, 0, is the most revealing one; later turns have
    /// other targets.
    pub fn step(&self, request: FaultRequest, turn: usize, at_ms: u64) -> Step {
        let (kind, aims, options) = (request.kind, self.aims(request), &self.options);
        let random = &mut Rng::with_seed(self.seed ^ ((turn as u64) << 32) ^ kind.number() as u64);
        let mut fault = (kind.choose)((kind.draw)(kind, options)(random), options);
        if let Some(aim) = aims[turn % aims.len()] {
            fault = fault.aimed(aim);
        }
        let fault = if self.options.finds_leader { fault } else { fault.without_leader() };
        self.step_of(fault, turn, at_ms)
    }

    /// As [`Script::step`] at the time 0, but a pause does not also cut links.
    pub(super) fn plain_step(&self, request: FaultRequest, turn: usize) -> Step {
        let mut step = self.step(request, turn, 0);
        if step.fault.variant == pause::SUSPEND {
            step.fault = step.fault.named(PAUSE.name);
        }
        step
    }

    /// Returns a step with `fault`. Each `turn` prefers another node.
    pub fn step_of(&self, fault: Fault, turn: usize, at_ms: u64) -> Step {
        let mut order = self.options.nodes.clone();
        Rng::with_seed(self.seed ^ fault.kind().number() as u64).shuffle(&mut order);
        order.rotate_left(turn % self.options.nodes.len());
        let is_short = fault.traits().is_short && !self.durations_ms.contains_key(&fault.kind());
        let lasts_ms = if is_short { SHORT_MS } else { self.long_ms(&fault) };
        Step::new(at_ms, at_ms + lasts_ms, fault, order)
    }

    /// How long `fault` must last so that operations can succeed during it.
    pub fn long_ms(&self, fault: &Fault) -> u64 {
        if let Some(stated_ms) = self.durations_ms.get(&fault.kind()) {
            return *stated_ms;
        }
        match fault.traits().blocks {
            Blocks::Nothing => WORKING_MS,
            _ => WORKING_MS + self.failover_ms * 3 / 2,
        }
    }

    /// Whether a sound system can serve clients during faults of `request`. `has_spare_node`:
    /// whether it must do so without some node.
    pub fn allows_operations(&self, request: FaultRequest, has_spare_node: bool) -> bool {
        let traits = self.step(request, 0, 0).fault.traits();
        let spares_quorum = match request.aim {
            Some(Aim::Nodes(target)) => target != Target::All,
            Some(Aim::Links(shape)) => {
                matches!(shape, Shape::One | Shape::Leader | Shape::Minority)
            }
            Some(Aim::Named(named)) => named.spares_majority(
                self.options.nodes.len(),
                matches!(request.kind.aims, Aims::Links),
            ),
            None => true,
        };

        traits.blocks == Blocks::Nothing || (spares_quorum && has_spare_node && !traits.is_short)
    }

    /// The aims of the faults of `request`, the most revealing first. Never empty.
    fn aims(&self, request: FaultRequest) -> Vec<Option<Aim>> {
        if request.aim.is_some() {
            return vec![request.aim];
        }
        let count = self.options.nodes.len();
        let targets: &[Target] = match request.kind.aims {
            Aims::Nothing => return vec![None; 2],
            Aims::Links => {
                let first = if Target::Minority.of(count) > 1 && self.options.finds_leader {
                    Shape::Minority
                } else {
                    Shape::Leader
                };
                let last = if count.is_multiple_of(2) { Shape::Halves } else { Shape::Bridge };
                return [first, Shape::One, last].map(|shape| Some(Aim::Links(shape))).to_vec();
            }
            _ if count == 1 => &[Target::One; 2],
            Aims::Nodes { revealing, .. } => revealing,
        };
        targets.iter().map(|target| Some(Aim::Nodes(*target))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::faults::kinds::{ALL, kill};
    use crate::faults::sources::draw::{draw, tests::options};

    fn script(count: u16, time_limit_ms: u64, seed: u64) -> Script {
        let options = Options { interval_ms: 15_000, time_limit_ms, ..options(count, ALL) };
        Script { options, seed, failover_ms: 5_000, durations_ms: BTreeMap::new() }
    }

    fn requests(text: &str) -> Vec<FaultRequest> {
        text.split(',').map(|request| request.parse().expect(request)).collect()
    }

    fn faults(plan: &Schedule) -> Vec<String> {
        plan.steps.iter().map(|step| step.fault.to_string()).collect()
    }

    #[test]
    fn opening_has_the_most_revealing_faults_however_short_the_run_is() {
        for seed in 0..20 {
            let plan = script(3, 1, seed).opening(&requests("kill,pause,partition,power-loss"));
            let expected =
                ["kill leader", "pause leader, cut off", "partition leader", "power-loss all"];
            assert_eq!(faults(&plan), [&expected[..], &["partition one"]].concat());
            assert!(plan.steps[0].heal_ms - plan.steps[0].at_ms > 5_000, "a leader is replaced");
        }
    }

    #[test]
    fn opening_meets_every_request_with_one_fault_at_a_time() {
        let all: Vec<FaultRequest> = ALL.iter().map(|&kind| kind.into()).collect();
        for count in 2..=5 {
            let steps = script(count, 600_000, 7).opening(&all).steps;
            assert!(all.iter().zip(&steps).all(|(request, step)| request.is_met_by(&step.fault)));
            assert!(steps.windows(2).all(|pair| pair[0].heal_ms < pair[1].at_ms));
        }
    }

    #[test]
    fn only_missing_faults_are_appended() {
        let mut script = script(3, 15_000, 1);
        script.options.kinds = vec![kill::KILL];
        let mut drawn = draw(1, &script.options);
        drawn.steps.push(script.step_of(Fault::new(kill::POWER_LOSS).at(Target::One), 0, 0));
        let missing = script.missing(&drawn, &requests("kill,kill:all,pause,power-loss"));
        assert_eq!(faults(&missing), ["kill all", "pause leader, cut off", "power-loss all"]);
        assert_eq!(missing.steps[0].at_ms, 15_000);
    }

    #[test]
    fn operations_are_expected_only_where_a_quorum_can_remain() {
        for (text, count, has_spare_node, allows) in [
            ("partition", 3, true, true),
            ("kill:leader", 3, true, true),
            ("delay:all", 1, false, true),
            ("kill", 3, false, false),
            ("kill:all", 3, true, false),
            ("partition:majorities-ring", 3, true, false),
            ("power-loss", 3, true, false),
        ] {
            let found = script(count, 1, 1).allows_operations(requests(text)[0], has_spare_node);
            assert_eq!(found, allows, "{text} on {count} nodes");
        }
    }
}
