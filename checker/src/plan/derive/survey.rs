//! The plan of the short run that shows which programs a campaign uses.

use quorate_harness::faults::{FaultRequest, Needs, Schedule};

use crate::plan::{
    Deployment, Derived, Determinism, Drawn, FaultSource, Machine, Plan, Test, Time,
};

/// The duration of the load after its faults. Test commands need longer, until each was drawn.
const LOAD_MS: u64 = 1_000;
const LOAD_WITH_COMMANDS_MS: u64 = 3_000;

const RATE: u32 = 10;
const CLIENTS_MAX: usize = 2;

pub(crate) fn survey(test: &Test, outline: &Plan, machine: &Machine) -> Plan {
    crate::plan::complete(outline.derive(Derived::Survey), &test.budgets, machine)
}

/// It is the same for all seeds. Of the faults, it has the final restart, and those with commands of their own.
pub(super) fn reduced(outline: Plan) -> Plan {
    let mut plan = Plan { seed: 0, stop_at_first: false, ..outline };
    if !plan.time.is_virtual() && !plan.target.is_running() {
        plan.time = Time::Virtual(Determinism::usual());
    }

    let load = &mut plan.load;
    load.make_steady();
    load.rate = RATE;
    load.keys = 1;
    load.concurrency = load.concurrency.min(CLIENTS_MAX);
    load.ends_at_violation = false;

    if !matches!(plan.faults.source, FaultSource::Drawn(_)) {
        plan.faults.source = FaultSource::Drawn(Drawn::default());
    }
    if let Deployment::Quorate { limits, .. } = &mut plan.target.deployment {
        limits.clear();
    }

    let own = plan.faults.kinds.iter().copied().filter(|kind| kind.needs == Needs::Commands);
    plan.faults.schedule =
        plan.script().missing(&Schedule::default(), &Vec::from_iter(own.map(FaultRequest::from)));
    let load_ms = if plan.command_lanes() > 0 { LOAD_WITH_COMMANDS_MS } else { LOAD_MS };
    plan.load.time_limit_ms = plan.faults.schedule.end_ms() + load_ms;
    plan
}
