//! Compares an exact replay with its original run, and names the likely cause of a difference.
//!
//! The causes are a changed program or script, another kernel, CPU or limit, other environment
//! variables, and a loss of control by the scheduler.

use std::path::Path;

use super::{inputs, machine};
use crate::plan::Plan;
use crate::storage::{self, Calls, Results, RunDir};
use crate::terminal::print_once;

/// The run that a replay must repeat.
pub(super) struct Original<'a> {
    pub dir: &'a Path,
    /// `None` if it has no record of its calls.
    calls: Option<Calls>,
}

/// How a replay has differed from its original.
#[derive(Default)]
pub(super) struct Comparison {
    /// The lines for the output.
    pub lines: Vec<String>,
    /// The first call that differs, with its likely cause.
    pub difference: Option<String>,
}

impl<'a> Original<'a> {
    /// Also warns if a program or a file of that run has changed.
    pub(super) fn read(dir: &'a Path) -> Original<'a> {
        let calls = Calls::read(dir);
        if let Some(warning) = calls.as_ref().and_then(inputs::warning) {
            print_once(warning);
        }
        Original { dir, calls }
    }

    pub(crate) fn violation_ns(&self) -> Option<u64> {
        Results::read(self.dir).ok()?.failure_ns()
    }

    /// Compares the replay in `dir`, and adds the result to its `calls`.
    pub(super) fn compare(&self, plan: &Plan, dir: &RunDir, calls: &mut Calls) -> Comparison {
        let [then, now] = [&RunDir::at(self.dir), dir].map(|run| inputs::hash(run.history()));
        calls.same_history = Some(now.is_some() && now == then);
        calls.repeated = self
            .calls
            .as_ref()
            .map(|earlier| (earlier.calls, &earlier.hash) == (calls.calls, &calls.hash));
        let cause = self.likely_cause(plan, calls);
        let difference = calls.difference.as_ref().map(|call| difference(call, cause.as_deref()));

        let mut lines = Vec::new();
        if calls.repeated != Some(true) && calls.same_history == Some(true) {
            lines.push(String::from(
                "same history, byte for byte; the following is only about the system calls",
            ));
        }
        match calls.repeated {
            Some(true) => lines.push(String::from("repeated exactly")),
            Some(false) => {
                let other_hash = "not repeated: the hash differs from that of the earlier run";
                lines.push(difference.as_deref().unwrap_or(other_hash).to_string());
                lines.push(format!("the original run: {}", self.dir.display()));
            }
            None => {
                lines.push(String::from("not compared: the earlier run has no record of its calls"))
            }
        }
        Comparison { lines, difference }
    }

    fn likely_cause(&self, plan: &Plan, calls: &Calls) -> Option<String> {
        let earlier = self.calls.as_ref();
        let of_run = self
            .other_release()
            .or_else(|| self.other_node_program(plan))
            .or_else(|| inputs::likely_cause(earlier?, calls))
            .or(calls.caveats.first().cloned());
        let of_machine =
            earlier.and_then(|earlier| machine::differences(&earlier.machine, &calls.machine));
        [of_run, of_machine]
            .into_iter()
            .flatten()
            .reduce(|first, second| first + "\n    " + &second)
    }

    fn other_release(&self) -> Option<String> {
        Some(format!(
            "checker {} made that run, so only its operations and faults are replayed; to repeat it exactly, use that release",
            storage::other_version(self.dir)?.escape_debug()
        ))
    }

    /// The path of a program is one of its inputs.
    fn other_node_program(&self, plan: &Plan) -> Option<String> {
        let stored = Plan::read(self.dir).ok()?;
        let sentence =
            "--node-bin differs from that run; to repeat it, put the same build at the same path";
        (stored.target.node_bin() != plan.target.node_bin()).then(|| sentence.to_string())
    }
}

/// Names the first call that differs, with its likely cause.
fn difference(call: &str, cause: Option<&str>) -> String {
    let cause = cause.unwrap_or("a program has read something that differs, such as a file outside its node; --trace-calls shows the calls before this one");
    format!("not repeated: the first difference is {call}\n    {cause}")
}
