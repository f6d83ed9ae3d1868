//! The text of `schedule.txt`: the faults of a run in the notation of `--schedule`.

use quorate_harness::faults::written::{self, Hit};

use super::Output;
use crate::plan::Written;
use crate::storage::Label;
use crate::verdict::record::{Fact, InjectedFault};

impl Output<'_> {
    pub(super) fn schedule_text(&self) -> String {
        let Output { plan, record, .. } = self;
        let faults = &record.load.faults;
        let lines = if let Some(Written { heal_lines, directives }) = plan.faults.written() {
            let struck =
                Vec::from_iter(faults.iter().filter_map(|fault| fault.record.struck.as_ref()));
            written::text_of_written(
                &plan.faults.schedule,
                heal_lines,
                directives,
                &struck,
                plan.load.time_limit_ms,
            )
        } else {
            let end_ns = record.time_of(&Fact::LoadEnded).unwrap_or(record.ended_ns);
            let hits =
                faults.iter().enumerate().filter_map(|(at, fault)| self.hit(at, fault, end_ns));
            written::text_of_drawn(&Vec::from_iter(hits), end_ns)
        };

        let label = Label::of(plan);
        let mut options = format!(
            "--workload {} --concurrency {} --rate {} --keys {}",
            label.workload, plan.load.concurrency, plan.load.rate, plan.load.keys
        );
        if let Some(bytes) = &plan.load.value_bytes {
            options += &format!(" --value-size {}..{}", bytes.start(), bytes.end());
        }
        if plan.target.partitions > 1 {
            options += &format!(" --groups {}", plan.target.partitions);
        }
        options.extend(label.settings.iter().map(|setting| format!(" --set {setting}")));
        format!(
            "# The faults of a run of {} with seed {}. For a similar load:\n#   {options}\nnodes {}\n\n{lines}",
            label.system, plan.seed, plan.target.nodes
        )
    }

    /// `at`: the position of the fault in the run.
    fn hit<'a>(&self, at: usize, injected: &'a InjectedFault, end_ns: u64) -> Option<Hit<'a>> {
        let mut moment = String::new();
        if let Some(step) = self.record.load.steps.get(at) {
            moment.extend(step.trigger.map(|trigger| trigger.to_string()));
            let hits = self.record.disks.hits.iter();
            for hit in hits.filter(|hit| hit.at_ms == step.at_ms && step.fault.kind().hits_calls) {
                let when = if hit.in_recovery { "and in its recovery " } else { "" };
                moment += &format!(", {when}at the call: {}", hit.class);
            }
        } else if let Some(last) = self.plan.faults.final_crash() {
            moment = format!(", at the call: {}", last.call.class);
        }
        Some(Hit {
            fault: &injected.fault,
            struck: injected.record.struck.as_ref()?,
            time_ns: injected.record.started..injected.record.healed.unwrap_or(end_ns),
            has_effect: injected.has_struck() || injected.record.healed.is_none(),
            moment,
        })
    }
}
