//! Tests of claims, orderly stops and stalls of disks. They vary the faults of a seed after these are drawn, so that
//! they take no weight from the other kinds.
//!
//! The `short` seed of the default workload and each seed with `spaced faults` end with a stall of
//! disks (`disk-slow`) and an orderly stop. In a cluster, the first then ends all nodes at once.
//! In `clock storms` and `long faults`, half of the seeds
//! use `terminate` in place of `kill` and `restart-all`, unless `--nemesis` names `terminate` or
//! the kind that it would replace.

use fastrand::Rng;
use quorate_harness::faults::kinds::disk::{SLOW, stalling};
use quorate_harness::faults::kinds::kill::{KILL, POWER_LOSS, RESTART_ALL};
use quorate_harness::faults::kinds::terminate::{self, TERMINATE};
use quorate_harness::faults::{FaultRequest, Kind, Pace, Schedule, Step, Target, WORKING_MS};

use super::{SearchPlanner, Style, failover_of, search_of};
use crate::plan::Plan;

/// Some systems end a node on purpose if its disk stalls for much longer.
const STALL_MS_MAX: u64 = 10_000;

impl SearchPlanner<'_> {
    pub(super) fn add_tests_of_claims(
        &self,
        plan: &mut Plan,
        style: Style,
        schedule: &mut Schedule,
    ) {
        for claim in self.claims_of(style) {
            // A node without a disk needs time to get its data from the others again.
            let needs_time = !self.base.survives_restart_all()
                && schedule.steps.last().is_some_and(|step| step.fault.kind().restart.is_some());
            let at_ms = if needs_time { plan.faults.interval_ms } else { 0 };
            let step = Step {
                at_ms,
                heal_ms: at_ms + WORKING_MS,
                ..claim.test(&plan.script(), &plan.target.roles(), 0)
            };
            append(plan, schedule, step);
        }
    }

    /// Turns some kills into orderly stops, and some slow disks into stalls. No system claims to survive a stall, so
    /// the tests of claims must be added afterwards.
    pub(super) fn vary_faults(
        &self,
        plan: &Plan,
        style: Style,
        schedule: &mut Schedule,
        random: &mut Rng,
    ) {
        let kinds = self.allowed(plan, &self.base.faults.kinds);
        let may_stop = kinds.iter().any(|kind| kind.is_orderly_stop());
        // The kills of the other styles wait for a crash point or a message.
        let has_plain_kills = matches!(style, Style::Storm(Pace::Clock) | Style::LongFaults);
        let named = self.base.faults.named_kinds();
        let replaces_kills =
            may_stop && has_plain_kills && !named.contains(&TERMINATE) && random.bool();
        for step in &mut schedule.steps {
            let kind = step.fault.kind();
            if replaces_kills && [KILL, RESTART_ALL].contains(&kind) && !named.contains(&kind) {
                step.fault = terminate::in_place_of(&step.fault);
            } else if kind == SLOW && style != Style::FailingDisks && random.u8(..3) == 0 {
                stall(plan, step, random);
            }
        }
    }

    /// Adds a stall, an orderly stop and a test of durability, so that chance cannot leave these out of a short search.
    pub(super) fn add_variants(
        &self,
        plan: &mut Plan,
        style: Style,
        schedule: &mut Schedule,
        random: &mut Rng,
    ) {
        if self.fixed.time_limit
            || ![Style::Workload(self.base.load.workload), Style::Spaced].contains(&style)
        {
            return;
        }
        let kinds = self.allowed(plan, &self.base.faults.kinds);
        if kinds.contains(&SLOW) {
            let mut step =
                step_at(plan, SLOW, if random.bool() { Target::All } else { Target::One });
            step.heal_ms = stall(plan, &mut step, random);
            append(plan, schedule, step);
        }
        if kinds.iter().any(|kind| kind.is_orderly_stop()) {
            // The other replicas would hide what the stop of one node loses.
            let target = if kinds.contains(&RESTART_ALL) { Target::All } else { Target::One };
            append(plan, schedule, step_at(plan, TERMINATE, target));
        }
        if style == Style::Spaced || plan.target.nodes == 1 || !self.base.survives_restart_all() {
            return;
        }
        if kinds.contains(&POWER_LOSS) {
            append(plan, schedule, step_at(plan, POWER_LOSS, Target::All));
        } else if kinds.contains(&RESTART_ALL) {
            append(plan, schedule, plan.script().step(RESTART_ALL.into(), 0, 1));
        }
    }
}

/// Lets the syncs of a slow disk outlast a failover. Returns their time in milliseconds.
fn stall(plan: &Plan, step: &mut Step, random: &mut Rng) -> u64 {
    let stall_ms = random.u64(2 * failover_of(plan)..=4 * failover_of(plan)).min(STALL_MS_MAX);
    step.fault = stalling(step.fault.clone(), stall_ms as u16);
    step.awaits_progress = false;
    stall_ms
}

/// A fault at `target`, unless the user has aimed its kind.
fn step_at(plan: &Plan, kind: Kind, target: Target) -> Step {
    let aim = plan.faults.requests_of(kind)[0].aim.or(Some(target.into()));
    plan.script().step(FaultRequest { kind, aim }, 0, 1)
}

fn append(plan: &mut Plan, schedule: &mut Schedule, step: Step) {
    let start_ms = schedule.end_ms() + failover_of(plan);
    search_of(plan).calms_ms.push(start_ms);
    schedule.append(Schedule { steps: vec![step] }, start_ms);
}
