//! Makes smaller plans from that of a run. The faults of a plan are numbered from 0, without the steps that
//! only wait.

use quorate_harness::faults::{GAP_MS, Schedule, Step, Trigger};

use crate::plan::{ClaimTests, FaultSource, Plan};

/// How long the load continues after a violation, so that pending operations can complete.
pub(crate) const MARGIN_MS: u64 = 1_000;

const NS_PER_MS: u64 = 1_000_000;

/// Returns the plan with the faults that have started in its run, each aimed at the nodes that it has struck.
/// `started`: these faults, in their order.
pub(crate) fn as_happened(plan: &Plan, started: &[Step]) -> Plan {
    let mut started = started.iter().cloned();
    let mut plan = plan.clone();
    plan.faults.claim_tests = ClaimTests::KillsOfNodes;
    let mut steps = Vec::new();
    for step in &plan.faults.schedule.steps {
        let struck = if step.has_effect() { started.next() } else { None };
        steps.extend(struck.or_else(|| without_effect(step)));
    }

    // The other faults have extended the run. Each has waited for a recovery, as those of a sweep do.
    for step in started {
        let at_ms =
            plan.load.time_limit_ms.max(steps.last().map_or(0, |last| last.heal_ms)) + GAP_MS;
        let heal_ms = at_ms + step.heal_ms - step.at_ms;
        plan.faults.sweep_from_ms.get_or_insert(at_ms);
        plan.load.time_limit_ms = heal_ms + MARGIN_MS;
        steps.push(Step { at_ms, heal_ms, ..step });
    }

    // Kills hit calls only on simulated disks.
    if plan.has_disks() {
        plan.target.keep_disks();
    }
    plan.faults.set_schedule(Schedule { steps });
    plan
}

/// Returns the plan without the faults with these numbers.
pub(crate) fn without(plan: &Plan, removed: &[usize]) -> Plan {
    let mut steps = Vec::new();
    let mut numbers = 0..;
    let mut smaller = plan.clone();
    for step in &plan.faults.schedule.steps {
        if step.has_effect() && numbers.next().is_some_and(|number| removed.contains(&number)) {
            steps.extend(without_effect(step));
            // Without its fault, any system would fail such a line.
            smaller.faults.retain_directives(|directive| {
                let condition = directive.condition().filter(|condition| condition.needs_fault());
                condition.is_none_or(|condition| {
                    let until_ms = step.heal_ms + condition.within_ms().unwrap_or(0);
                    !(step.at_ms..until_ms).contains(&directive.at_ms)
                })
            });
        } else {
            steps.push(step.clone());
        }
    }
    smaller.faults.set_schedule(Schedule { steps });
    smaller
}

pub(crate) fn without_final_crash(mut plan: Plan) -> Plan {
    plan.faults.set_final_crash(None);
    without(&plan, &[])
}

pub(crate) fn with_clients(mut plan: Plan, concurrency: usize) -> Plan {
    plan.load.concurrency = concurrency;
    plan
}

/// Of the messages that the step at the position `at` draws, lets only those with these numbers be late.
pub(crate) fn with_late_messages(mut plan: Plan, at: usize, numbers: Vec<u32>) -> Plan {
    let step = &mut plan.faults.schedule.steps[at];
    step.fault = step.fault.clone().with_only_messages(numbers);
    plan
}

/// What remains of a removed step: its wait, if it has one.
fn without_effect(step: &Step) -> Option<Step> {
    if is_background(step) {
        return None;
    }
    let trigger = step.trigger?;
    Some(Step { trigger: Some(Trigger { only_waits: true, ..trigger }), ..step.clone() })
}

/// Whether the fault lasts for a whole storm, beside its other faults.
pub(crate) fn is_background(step: &Step) -> bool {
    step.fault.lateness().is_some()
}

/// Ends the load soon after `time_ns` of the history. `plan`: from [`as_happened`]. `starts_ns`: the times at which
/// its faults have started.
pub(crate) fn end_after(plan: &mut Plan, starts_ns: impl Iterator<Item = u64>, time_ns: u64) {
    // The clock of the schedule stands still during waits, so it has advanced at most this much.
    let mut end_ms = time_ns / NS_PER_MS;
    for (step, start_ns) in plan.faults.schedule.faults().zip(starts_ns) {
        if let Some(since_ns) = time_ns.checked_sub(start_ns) {
            end_ms = step.at_ms + since_ns / NS_PER_MS;
        }
    }
    end_at(plan, end_ms + MARGIN_MS);
}

/// Leaves out the load and the waits after the last fault, but for the time that a recovery takes.
pub(crate) fn trim_end(plan: &mut Plan) {
    let faults = plan.faults.schedule.faults().filter(|step| !is_background(step));
    let Some(healed_ms) = faults.map(|step| step.heal_ms).max() else { return };
    plan.faults.schedule.steps.retain(|step| step.has_effect() || step.at_ms <= healed_ms);
    let last_ms =
        plan.faults.directives().last().map_or(healed_ms, |last| last.end_ms().max(healed_ms));
    end_at(plan, last_ms + MARGIN_MS + failover_ms(plan));
}

/// Leaves out the load and the waits before the first fault, but for the time in which a leader shows.
pub(crate) fn trim_start(plan: &mut Plan) {
    let first = plan.faults.schedule.faults().find(|step| !is_background(step));
    let Some(first_ms) = first.map(|step| step.at_ms) else { return };
    let first_ms =
        plan.faults.directives().first().map_or(first_ms, |first| first.at_ms.min(first_ms));
    let skipped_ms = first_ms.saturating_sub(MARGIN_MS.max(failover_ms(plan)));
    let earlier = |time_ms: &mut u64| *time_ms = time_ms.saturating_sub(skipped_ms);

    let mut steps = std::mem::take(&mut plan.faults.schedule.steps);
    steps.retain(
        |step| if step.has_effect() { step.heal_ms > first_ms } else { step.at_ms >= first_ms },
    );
    for step in &mut steps {
        earlier(&mut step.at_ms);
        earlier(&mut step.heal_ms);
    }
    plan.faults.set_schedule(Schedule { steps });

    plan.load.time_limit_ms = plan.load.time_limit_ms.saturating_sub(skipped_ms).max(MARGIN_MS);
    match &mut plan.faults.source {
        FaultSource::Drawn(drawn) => {
            earlier(&mut drawn.targeted_ms.start);
            earlier(&mut drawn.targeted_ms.end);
        }
        FaultSource::Written(written) => {
            written.directives.iter_mut().for_each(|directive| earlier(&mut directive.at_ms));
        }
        FaultSource::Search(search) => {
            search.calms_ms.retain(|calm_ms| *calm_ms > first_ms);
            search.calms_ms.iter_mut().for_each(earlier);
        }
    }
    if let Some(from_ms) = &mut plan.faults.sweep_from_ms {
        earlier(from_ms);
    }

    if let Some(hits) = &mut plan.faults.crash_selection.repeated {
        hits.retain(|hit| hit.at_ms >= first_ms);
        hits.iter_mut().for_each(|hit| earlier(&mut hit.at_ms));
    }
}

/// An estimate of the duration of a run, with its start, its waits and its final checks.
pub(crate) fn duration_ms(plan: &Plan) -> u64 {
    let waits =
        plan.faults.schedule.steps.iter().filter(|step| step.trigger.is_some()).count() as u64;
    plan.load.time_limit_ms + (waits + 3) * failover_ms(plan)
}

fn end_at(plan: &mut Plan, end_ms: u64) {
    let mut steps = std::mem::take(&mut plan.faults.schedule.steps);
    steps.retain(|step| step.at_ms < end_ms);
    plan.faults.retain_directives(|directive| directive.at_ms < end_ms);
    // An expectation keeps its faults until its end.
    let end_ms = plan.faults.directives().last().map_or(end_ms, |last| last.end_ms().max(end_ms));
    for step in &mut steps {
        step.heal_ms = step.heal_ms.min(end_ms);
    }
    plan.faults.set_schedule(Schedule { steps });
    plan.load.time_limit_ms = plan.load.time_limit_ms.min(end_ms);
}

fn failover_ms(plan: &Plan) -> u64 {
    plan.faults.search().map_or(MARGIN_MS, |search| search.failover_ms)
}

#[cfg(test)]
pub(crate) mod tests {
    use serde_json::json;

    use super::*;
    use crate::plan::SearchSeed;

    /// A storm of partitions, each of which lasts until the next one has started.
    pub(crate) fn storm(count: u64) -> Plan {
        let step = |number| {
            let trigger =
                json!({"after": {"writes": 2}, "timeout_ms": 5000, "prefers_busiest": true});
            json!({
                "at_ms": 2_000 * number, "heal_ms": 2_000 * (number + 1) + 3,
                "fault": {"partition": "one"}, "order": [1, 2, 3], "trigger": trigger,
            })
        };
        let steps = serde_json::from_value((0..count).map(step).collect()).expect("steps");
        let mut plan = Plan::default();
        plan.load.time_limit_ms = 2_000 * count + 5_000;
        plan.faults.source =
            FaultSource::Search(SearchSeed { failover_ms: 500, ..SearchSeed::default() });
        plan.faults.set_schedule(Schedule { steps });
        plan
    }

    fn starts(plan: &Plan) -> Vec<(u64, bool)> {
        plan.faults.schedule.steps.iter().map(|step| (step.at_ms, step.has_effect())).collect()
    }

    #[test]
    fn fault_keeps_the_wait_of_its_removed_successor() {
        let mut plan = without(&storm(5), &[2, 3, 4]);
        trim_end(&mut plan);
        assert_eq!(starts(&plan), [(0, true), (2_000, true), (4_000, false)]);
        assert_eq!(plan.faults.schedule.steps[1], storm(5).faults.schedule.steps[1]);

        let mut plan = without(&plan, &[0]);
        trim_start(&mut plan);
        assert_eq!(starts(&plan), [(1_000, true), (3_000, false)]);
        assert_eq!(plan.faults.schedule.steps[0].heal_ms, 3_003);
    }

    #[test]
    fn fault_beyond_the_end_is_shortened() {
        let mut plan = storm(3);
        end_at(&mut plan, 4_000);
        let times_ms = plan.faults.schedule.steps.iter().map(|step| (step.at_ms, step.heal_ms));
        assert_eq!(Vec::from_iter(times_ms), [(0, 2_003), (2_000, 4_000)]);
        assert_eq!(plan.load.time_limit_ms, 4_000);
    }

    #[test]
    fn plan_has_the_faults_that_have_started_with_their_targets() {
        let planned = storm(3);
        let mut first = planned.faults.schedule.steps[0].clone();
        first.order.reverse();

        let plan = as_happened(&planned, std::slice::from_ref(&first));
        assert!(plan.faults.schedule.faults().eq([&first]));
    }

    #[test]
    fn fault_that_has_extended_a_run_joins_its_schedule() {
        let further = Step { trigger: None, ..storm(1).faults.schedule.steps[0].clone() };

        let plan = as_happened(&storm(0), &[further]);
        let [step] = &plan.faults.schedule.steps[..] else { panic!("{:?}", plan.faults.schedule) };
        assert!(step.at_ms > 5_000 && step.heal_ms < plan.load.time_limit_ms);
        assert!(plan.faults.is_in_sweep(step));
    }
}
