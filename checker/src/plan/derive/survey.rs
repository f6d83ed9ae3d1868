//! The plan of the short run that shows which programs a campaign uses.

use quorate_harness::internal::faults::{FaultRequest, Needs, Schedule};
use quorate_harness::internal::workloads::Phases;

use crate::plan::{Derived, Determinism, Machine, Plan, Test};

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
    let mut plan = Plan {
        seed: 0,
        deterministic: outline.deterministic.clone().or(Some(Determinism::usual())),
        rate: RATE,
        keys: 1,
        concurrency: outline.concurrency.min(CLIENTS_MAX),
        phases: Phases::default(),
        background_bytes_max: None,
        has_one_ending: false,
        has_written_schedule: false,
        directives: Vec::new(),
        stop_at_first: false,
        ends_at_violation: false,
        search: None,
        final_crash: None,
        ..outline
    };
    let own = plan.nemesis.iter().copied().filter(|kind| kind.needs == Needs::Commands);
    plan.schedule =
        plan.script().missing(&Schedule::default(), &Vec::from_iter(own.map(FaultRequest::from)));
    let load_ms = if plan.command_lanes() > 0 { LOAD_WITH_COMMANDS_MS } else { LOAD_MS };
    plan.time_limit_ms = plan.schedule.end_ms() + load_ms;
    plan
}
