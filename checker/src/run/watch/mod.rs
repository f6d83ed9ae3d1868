//! Watches a run from outside its load: shows the progress, and notices exits of nodes, alarms, leaders and violations.
//!
//! It reads the logs, the status and the history so far, and records facts. It may end the load, but starts no
//! operation and no fault.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use alarms::Alarms;
use early::EarlyCheck;
use narrator::Narrator;
use observer::Leaders;
use quorate_harness::assertions::Assertions;
use quorate_terminal::printable::printable;
use quorate_terminal::stdio;

use super::context::RunContext;
use super::context::overload::Overload;
use super::disks::final_crash::DiskWatch;
use super::replicas::digests;
use crate::interrupts::Interrupts;
use crate::output::{StatusLine, load_state};
use crate::plan::{Accepted, WatchPlan};
use crate::verdict::record::Fact;

pub(super) mod alarms;
pub(super) mod early;
pub(super) mod narrator;
pub(super) mod observer;

const ALARM_INTERVAL: Duration = Duration::from_millis(500);

/// Interval at which the state of a run is printed if there is no terminal.
const PRINT_INTERVAL: Duration = Duration::from_secs(60);

pub(super) struct Watch<'a> {
    context: &'a RunContext<'a>,
    plan: WatchPlan,
    assertions: &'a Assertions,
    pub alarms: Alarms,
    pub narrator: Arc<Narrator>,
    pub leaders: Arc<Leaders>,
}

impl<'a> Watch<'a> {
    pub(super) fn new(
        context: &'a RunContext<'a>,
        plan: WatchPlan,
        assertions: &'a Assertions,
        narrator: Narrator,
    ) -> Watch<'a> {
        let narrator = Arc::new(narrator);
        let narrator_of_leaders = context.policy.load.finds_leader.then(|| narrator.clone());
        Watch {
            alarms: Alarms::new(context.nodes, plan.alarms.clone()),
            leaders: Arc::new(Leaders::new(context.recorder.started(), narrator_of_leaders)),
            context,
            plan,
            assertions,
            narrator,
        }
    }

    /// Returns when the load is over, or must end.
    pub(super) fn run(
        &mut self,
        interrupts: &Interrupts,
        is_over: &AtomicBool,
        disk_watch: &DiskWatch<'_>,
    ) {
        let context = self.context;
        let RunContext { load, nodes, recorder, facts, .. } = context;
        let line = StatusLine::new(load.time_limit());
        let mut early_check =
            EarlyCheck::new(context.history.to_path_buf(), self.plan.checking.clone());
        let mut overload = Overload::default();
        let mut violation: Option<String> = None;
        let started = Instant::now();
        let mut printed = started;
        let mut searched = started;

        while !is_over.load(Ordering::Acquire) && !interrupts.received() && !self.must_end() {
            let state = || load_state(recorder, violation.as_deref());
            line.show(started.elapsed(), state);
            if !line.is_seen() && self.plan.prints_progress && printed.elapsed() >= PRINT_INTERVAL {
                printed = Instant::now();
                stdio::print_error(format_args!("{} s · {}", started.elapsed().as_secs(), state()));
            }

            line.print_above(&self.narrator.poll(recorder));
            overload.sample();
            nodes.watch_starts();
            digests::record_differences(context);
            if searched.elapsed() >= ALARM_INTERVAL {
                searched = Instant::now();
                self.alarms.search(context);
            }
            thread::sleep(context.policy.pace.monitor_interval);
            if disk_watch.crash_if_stopped() {
                break;
            }

            if violation.is_none()
                && let Some(sentence) = self.find_violation(&mut early_check)
            {
                self.report_violation(&line, &sentence);
                violation = Some(sentence);
            }
        }

        line.clear();
        if context.has_final_exit() {
            context.record_exits();
        }
        let processors = thread::available_parallelism().map_or(1, usize::from);
        if let Some(sentence) = overload.sentence(processors) {
            facts.add(Fact::MachineOverloaded { sentence });
        }
    }

    /// A violation that has shown so far and is not accepted, in one sentence.
    fn find_violation(&self, early_check: &mut EarlyCheck) -> Option<String> {
        let context = self.context;
        if let Some(assertion) = self.assertions.failed() {
            let sentence = format!("assertion failed: {}", printable(&assertion.message));
            let fact = Fact::AssertionFailed {
                assertion,
                reporter: String::new(),
                details: String::new(),
            };
            if !context.accepts(&context.cause_of(&fact)) {
                return Some(sentence);
            }
        }
        if context.facts.any(|fact| {
            matches!(fact, Fact::TestCommandFailed { .. })
                && !context.accepts(&context.cause_of(fact))
        }) {
            return Some(String::from("a command failed"));
        }
        // Otherwise the schedule goes on, so that each expectation gets its result.
        if self.plan.stop_at_first
            && context.facts.any(|fact| matches!(fact, Fact::ExpectationFailed(_)))
        {
            return Some(String::from("an expectation failed"));
        }
        // Only the whole history shows the kind of a violation: a stale read may turn out to be a lost write.
        if context.policy.accepted == Accepted::Violations {
            return None;
        }
        let sentence = early_check.poll(context.recorder)?;
        (!context.has_unreliable_client() && !context.recorder.has_earlier_data())
            .then_some(sentence)
    }

    fn must_end(&self) -> bool {
        let context = self.context;
        let RunContext { nodes, recorder, .. } = context;
        // An active fault may still reveal more, such as the loss of the writes that a read missed.
        let has_shown_enough = self.plan.ends_at_violation
            && context.has_seen_violation()
            && (recorder.active_faults().is_empty() || self.has_storm_shown_enough());
        has_shown_enough
            || context.check_aborted()
            || context.has_failure()
            || context.facts.any(Fact::is_of_unfinished_command)
            || nodes.is_frozen()
            || context.has_final_exit()
            || !nodes.given_up().is_empty()
            || recorder.has_failed()
            || recorder.has_earlier_data()
    }

    /// Some fault is active during a whole storm, so that gets only one failover time after its violation.
    fn has_storm_shown_enough(&self) -> bool {
        let RunContext { recorder, facts, .. } = self.context;
        let Some(after_ms) = self.plan.after_violation_ms else { return false };
        let seen_ns = facts.latest_ns(|fact| *fact == Fact::ViolationSeen);
        seen_ns.is_some_and(|seen_ns| (recorder.now_ns() - seen_ns) / 1_000_000 >= after_ms)
    }

    /// Reports the first violation, and freezes the nodes if the user wants to inspect them.
    fn report_violation(&self, line: &StatusLine, sentence: &str) {
        let context = self.context;
        context.facts.add(Fact::ViolationSeen);
        if self.plan.stop_at_first {
            context.nodes.freeze();
            context.facts.add(Fact::NodesFrozen);
            context.recorder.note("all nodes are frozen");
            line.clear();
        }

        // The verdict of a deterministic run follows at once.
        if !self.plan.prints_progress {
            return;
        }
        if self.plan.stop_at_first {
            stdio::print_error(format_args!("checker: invalid, nodes are frozen: {sentence}"));
        } else if !line.is_seen() {
            let next =
                if self.plan.ends_at_violation { "the load ends" } else { "the run continues" };
            stdio::print_error(format_args!("checker: invalid, {next}: {sentence}"));
        }
    }
}
