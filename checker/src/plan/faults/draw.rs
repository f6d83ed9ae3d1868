//! Draws the schedule of a new run, so that it has a fault for every request.

use std::ops::Range;

use quorate_harness::faults::kinds::partition::PARTITION;
use quorate_harness::faults::written::LineError;
use quorate_harness::faults::{
    self, Aim, Condition, Directive, FaultRequest, GAP_MS, Schedule, Script, Shape, aim,
};
use quorate_harness::service::Function;

use super::{Drawn, FaultSource, Selection};
use crate::error::Error;
use crate::exit_code::BAD_ARGUMENTS;
use crate::plan::Plan;

/// Number of faults in the sweep of a cluster, and in that of a single node, which recovers faster.
const SWEEP: usize = 8;
const SWEEP_ALONE: usize = 24;

/// Draws the random faults of a new run, and adds targeted ones: an opening before them, or else the missing
/// faults after them. Raises the time limit if they need more time.
pub(crate) fn draw(plan: &mut Plan) {
    let FaultSource::Drawn(drawn) = plan.faults.source.clone() else { return };
    let targeted_ms = draw_schedule(plan, drawn.has_opening);
    plan.faults.source = FaultSource::Drawn(Drawn { targeted_ms, ..drawn });
}

/// Returns the part of the schedule with the targeted faults.
fn draw_schedule(plan: &mut Plan, wants_opening: bool) -> Range<u64> {
    let requests: Vec<FaultRequest> = plan.faults.requests().collect();
    let mut script = plan.script();
    // The commands of a user may not expect each other, so these faults never overlap.
    if plan.target.is_running() {
        plan.faults.schedule = script.rounds(&requests);

        if !requests.is_empty() {
            plan.load.time_limit_ms =
                plan.load.time_limit_ms.max(plan.faults.schedule.end_ms() + GAP_MS);
        }
        return 0..plan.faults.schedule.end_ms();
    }

    // An opening can fill a whole run, and then a campaign would try the same faults with every seed.
    let has_opening = wants_opening && (!plan.time.is_virtual() || plan.seed % 2 == 1);
    let mut targeted = Schedule::default();
    let mut random = faults::draw(plan.seed, &script.options);
    if has_opening {
        targeted = script.opening(&requests);
        script.options.time_limit_ms = plan.load.time_limit_ms.saturating_sub(targeted.end_ms());
        random = faults::draw(plan.seed, &script.options);
        for step in &mut random.steps {
            step.at_ms += targeted.end_ms();
            step.heal_ms += targeted.end_ms();
        }
    }

    if plan.load.is_maelstrom_test() {
        aim(&mut random, &partitions_for_maelstrom(plan));
        aim(&mut random, &requests);
        let mut unmet = requests.clone();
        unmet.retain(|request| !random.steps.iter().any(|step| request.is_met_by(&step.fault)));
        targeted = script.missing(&random, &unmet);
    } else {
        aim(&mut random, &requests);
        if !has_opening {
            targeted = script.missing(&random, &requests);
        }
    }

    let mut targeted_ms = 0..0;
    if let Some(first) = targeted.steps.first() {
        targeted_ms = first.at_ms..targeted.end_ms();
        plan.load.time_limit_ms = plan.load.time_limit_ms.max(targeted.end_ms() + GAP_MS);
    }
    plan.faults.schedule = random;
    plan.faults.schedule.steps.extend(targeted.steps);
    plan.faults.schedule.steps.sort_by_key(|step| step.at_ms);

    let delay_ms = prepend_outages(plan);
    // The default faults of a cluster must stay cheap.
    let is_default = plan.faults.selection() == Selection::Default && !plan.target.is_embedded();
    if wants_opening && plan.has_disks() && !is_default {
        add_sweep(plan, &script, &requests);
    }
    targeted_ms.start + delay_ms..targeted_ms.end + delay_ms
}

/// Starts the schedule with an outage of each role, in each named way that ends its nodes. Returns the delay of the
/// other faults.
fn prepend_outages(plan: &mut Plan) -> u64 {
    let mut schedule = Schedule::default();
    for (position, kind) in plan.outage_kinds().into_iter().enumerate() {
        let is_named = plan.faults.selection() != Selection::Default;
        if position == 0 || (kind.restart.is_some() && is_named) {
            for step in plan.outages(kind, position == 0) {
                schedule.append(Schedule { steps: vec![step] }, schedule.end_ms() + GAP_MS);
            }
        }
    }
    let delay_ms = schedule.end_ms();
    schedule.append(std::mem::take(&mut plan.faults.schedule), delay_ms);
    plan.faults.schedule = schedule;
    plan.load.time_limit_ms += delay_ms;
    delay_ms
}

/// Appends short faults that hit single calls to a disk.
fn add_sweep(plan: &mut Plan, script: &Script, requests: &[FaultRequest]) {
    let count = if plan.target.nodes == 1 { SWEEP_ALONE } else { SWEEP };
    let sweep = script.sweep(requests, count, plan.load.time_limit_ms);
    if let Some(first) = sweep.steps.first() {
        plan.faults.sweep_from_ms = Some(first.at_ms);
        plan.load.time_limit_ms = sweep.end_ms() + GAP_MS;
    }
    plan.faults.schedule.steps.extend(sweep.steps);
}

/// A partition that separates nodes completely, and one of any shape. A short run has only one
/// partition, and many shapes leave a path around each cut.
fn partitions_for_maelstrom(plan: &Plan) -> [FaultRequest; 2] {
    let shape =
        if plan.target.nodes > 3 && plan.seed % 2 == 1 { Shape::Halves } else { Shape::One };
    [FaultRequest { kind: PARTITION, aim: Some(Aim::Links(shape)) }, PARTITION.into()]
}

impl Plan {
    /// The source of the targeted faults of this run.
    pub(crate) fn script(&self) -> Script {
        let Plan { target, .. } = self;
        let failover_ms = target.profile().failover.as_millis() as u64;
        let durations_ms = target.fault_file().map(|file| file.durations_ms()).unwrap_or_default();
        Script { options: self.options(&target.ids()), seed: self.seed, failover_ms, durations_ms }
    }
}

/// Fails if a line expects something of reads that the workload or the client lacks.
pub(crate) fn check_expectations(plan: &Plan) -> Result<(), Error> {
    let is_of_reads = |directive: &&Directive| {
        directive.condition().and_then(Condition::function) == Some(Function::Reads)
    };
    match plan.faults.directives().iter().find(is_of_reads) {
        Some(directive) if !plan.has_plain_read() => {
            let message = format!(
                "the workload {} has no plain read here; expect writes, or use another --workload",
                plan.load.workload.name
            );
            Err(Error::WithCode(
                BAD_ARGUMENTS,
                LineError { line: directive.line, message }.to_string(),
            ))
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {

    use quorate_harness::faults::Step;
    use quorate_harness::faults::kinds::clock::CLOCK;
    use quorate_harness::faults::kinds::pause::PAUSE;

    use super::*;
    use crate::commands::line::tests::{plan_of, requested};

    /// Returns the random schedule of a command line, and its plan.
    fn planned(options: &str) -> (Schedule, Plan) {
        let requested = requested(options);
        (faults::draw(requested.seed, &requested.script().options), plan_of(options))
    }

    fn targeted_ms(plan: &Plan) -> Range<u64> {
        let FaultSource::Drawn(drawn) = &plan.faults.source else { panic!("{plan:?}") };
        drawn.targeted_ms.clone()
    }

    fn faults(plan: &Plan) -> Vec<String> {
        plan.faults.schedule.steps.iter().map(|step| step.fault.to_string()).collect()
    }

    #[test]
    fn short_run_keeps_its_drawn_faults_and_gets_the_missing_ones() {
        let (random, plan) =
            planned("etcd --nemesis kill,pause,partition --time-limit 12 --seed 1");
        assert_eq!(plan.faults.schedule.steps[..1], random.steps);
        assert_eq!(random.steps[0].fault.kind(), PAUSE);
        assert_eq!(faults(&plan)[1..], ["kill leader", "partition leader"]);
        assert!(plan.load.time_limit_ms > plan.faults.schedule.end_ms());
        assert_eq!(crate::plan::Policy::of(&plan).load.requests.len(), 3);

        let (random, plan) = planned("--nemesis kill,pause,partition --time-limit 60 --seed 1");
        assert_eq!((&plan.faults.schedule, plan.load.time_limit_ms), (&random, 60_000));
        assert!(targeted_ms(&plan).is_empty());
    }

    #[test]
    fn default_run_opens_with_the_most_revealing_faults_and_draws_the_rest() {
        for seed in 0..20 {
            let (_, plan) = planned(&format!("etcd --nemesis power-loss --seed {seed}"));
            assert_eq!(faults(&plan)[0], "power-loss all");
            let is_targeted = |step: &&Step| targeted_ms(&plan).contains(&step.at_ms);
            let steps = &plan.faults.schedule.steps;
            assert_eq!(steps.iter().take_while(is_targeted).count(), 3);
            assert!(steps.len() > 3 && plan.faults.schedule.end_ms() < plan.load.time_limit_ms);
        }
    }

    #[test]
    fn default_search_has_the_opening_and_also_rare_faults() {
        let of_seed = |mode, seed| faults(&planned(&format!("--seed {seed}{mode}")).1);
        assert_eq!(of_seed(" --deterministic", 1), of_seed("", 1));
        let all: Vec<String> = (0..20).flat_map(|seed| of_seed(" --deterministic", seed)).collect();
        assert!(all.iter().any(|fault| fault == "kill voters"), "{all:?}");
    }

    #[test]
    fn all_faults_of_an_aimed_kind_have_the_aim() {
        for limit in ["", " --time-limit 1", " --time-limit 100"] {
            let (_, plan) = planned(&format!("--nemesis kill:leader,pause:all --seed 1{limit}"));
            let mut faults = faults(&plan);
            faults.sort();
            faults.dedup();
            assert_eq!(faults, ["kill leader", "pause all"]);
        }
    }

    #[test]
    fn directory_of_a_run_has_a_short_name() {
        for (options, name) in [
            ("", "mixed"),
            ("--nemesis none", "calm"),
            ("--nemesis kill,pause,loss,delay", "mixed"),
            ("etcd --nemesis all,-clock", "etcd-all"),
        ] {
            assert_eq!(planned(options).1.name(), name);
        }
    }

    #[test]
    fn all_corrupts_other_systems_only_by_name_and_with_a_warning() {
        for (options, corrupts, warns) in [
            ("etcd --nemesis all,-clock", false, false),
            ("etcd --nemesis all,-clock,corrupt", true, true),
            ("etcd --nemesis corrupt", true, true),
            ("--nemesis all,-clock", true, false),
        ] {
            let (_, plan) = planned(options);
            assert_eq!(faults(&plan).iter().any(|fault| fault.starts_with("corrupt")), corrupts);
            assert_eq!(plan.unfairness().is_some(), warns, "{options}");
            assert!(!plan.faults.kinds.contains(&CLOCK));
        }
    }
}
