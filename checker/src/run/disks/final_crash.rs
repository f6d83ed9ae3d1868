//! Watches the disks during the load, and performs the [`FinalCrash`] of a run.
//!
//! Until that crash, the run must repeat the seed that has made the copy. So both make the same system calls. The
//! monitor kills the node, because the nemesis may be waiting for a command that the stopped disk blocks.

use std::io;
use std::sync::{Arc, OnceLock};

use quorate_harness::faults::{Effect, FaultRequest, FaultyState, Phase, Struck, Target};
use quorate_lab::disk::Watch;

use crate::plan::{DiskPlan, FinalCrash};
use crate::run::context::RunContext;
use crate::verdict::record::InjectedFault;

pub(crate) struct DiskWatch<'a> {
    context: &'a RunContext<'a>,
    plan: &'a DiskPlan<'a>,
    /// The call at which the disk has stopped, in words.
    call: Arc<OnceLock<String>>,
    /// The number of the crash in the recorder.
    number: OnceLock<usize>,
}

impl<'a> DiskWatch<'a> {
    pub(crate) fn start(context: &'a RunContext<'a>, plan: &'a DiskPlan<'a>) -> DiskWatch<'a> {
        let RunContext { nodes, recorder, .. } = context;
        let call = Arc::new(OnceLock::new());
        if !plan.copied_crashes.is_empty() {
            let events = recorder.event_count();
            nodes.watch_disks(|id| match plan.final_crash {
                Some(crash) if crash.node() == id => {
                    Some(Watch::StopAt(crash.call.clone(), call.clone()))
                }
                None if plan.takes_copies => Some(Watch::Copies(events.clone())),
                _ => None,
            });
        }
        DiskWatch { context, plan, call, number: OnceLock::new() }
    }

    /// Kills the node if its disk has stopped. Returns whether it has.
    pub(crate) fn crash_if_stopped(&self) -> bool {
        let plan = self.plan;
        let RunContext { policy, nodes, recorder, .. } = self.context;
        let Some((last, call)) = plan.final_crash.zip(self.call.get()) else {
            return false;
        };
        self.number.get_or_init(|| {
            let FinalCrash { crash, .. } = last;
            let role = policy.roles.suffix(&[crash.node]);
            let what = format!("{} one: {}{role}, at: {call}", crash.kind, last.node());
            let number = recorder.start_fault(crash.kind, what, false);
            nodes.start_crash(last.node(), last.power_loss_seed());
            number
        });
        true
    }

    /// Call it after the load. Returns the crash, if it has happened; the final checks start its node.
    pub(crate) fn finish(&self) -> io::Result<Option<InjectedFault>> {
        let plan = self.plan;
        let RunContext { nodes, recorder, .. } = self.context;
        if !plan.copied_crashes.is_empty() {
            nodes.watch_disks(|_| None);
        }
        self.crash_if_stopped();
        let Some((last, &number)) = plan.final_crash.zip(self.number.get()) else {
            return Ok(None);
        };
        nodes.finish_crash(last.node())?;
        recorder.fault_healed(number, 1, true);

        let request = FaultRequest { kind: last.crash.kind, aim: Some(Target::One.into()) };
        let fault = plan.script.step(request, 0, 0).fault;
        let record = recorder.with_fault(number, |record| record.clone());
        let effect = Effect { state: Some(FaultyState::Down), cut: Vec::new() };
        let phases = vec![Phase { from_ns: record.started, nodes: None, effect }];
        let struck = Struck {
            name: fault.name(),
            nodes: vec![last.crash.node],
            phases,
            ..Struck::default()
        };
        let mut crash = InjectedFault::new(fault, record, struck, recorder.totals().ok);
        crash.ok_during = crash.record.ok.clone();
        crash.record.affected_unit = String::from("nodes");
        Ok(Some(crash))
    }
}
