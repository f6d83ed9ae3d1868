//! The end of a workload whose nodes agree only after some time: a wait, and then reads at each node.

use std::thread;
use std::time::{Duration, Instant};

use super::{Error, FinalChecks, FinalClient, RunContext};
use crate::workloads::{Completion, Operation, Settling};

/// How often a series starts again because its process has retired, and has forgotten its position.
const TRIES: usize = 3;

/// The most operations of one series.
const OPERATIONS_MAX: usize = 100_000;

pub(super) fn read(
    context: &RunContext<'_>,
    settling: &Settling,
    is_cancelled: &dyn Fn() -> bool,
    final_checks: &mut FinalChecks,
) -> Result<(), Error> {
    let RunContext { settings, nodes, recorder, .. } = context;
    let end = Instant::now() + settings.maelstrom().map(|it| it.final_wait).unwrap_or_default();
    let is_over =
        || is_cancelled() || nodes.system().breach().is_some() || !nodes.ended().is_empty();
    while Instant::now() < end && !is_over() {
        thread::sleep(
            end.saturating_duration_since(Instant::now()).min(Duration::from_millis(250)),
        );
    }
    for (position, id) in nodes.ids().into_iter().enumerate() {
        let mut client = FinalClient::new(context, position, final_checks)?;
        for first in (settling.first)(recorder.keys(settings.keys)) {
            if is_over() {
                return Ok(());
            }
            if let Some(failure) = perform_series(&mut client, &first, settling, final_checks)? {
                final_checks.broken.push(format!("a final read of n{} failed: {failure}", id.0));
                return Ok(());
            }
        }
    }
    Ok(())
}

/// Returns the completion with which the series has failed, if it has.
fn perform_series(
    client: &mut FinalClient<'_, '_>,
    first: &Operation,
    settling: &Settling,
    final_checks: &mut FinalChecks,
) -> Result<Option<Completion>, Error> {
    let (mut operation, mut last, mut tries) = (first.clone(), None, 1);
    for _ in 0..OPERATIONS_MAX {
        let retired = final_checks.retired;
        let result = match client.perform(|_| operation.clone(), final_checks)? {
            Completion::Ok(result) => result,
            failure => return Ok(Some(failure)),
        };
        final_checks.reads += 1;
        if final_checks.retired > retired && last.is_some() {
            if tries == TRIES {
                return Ok(Some(Completion::Indeterminate(String::from(
                    "it timed out again and again",
                ))));
            }
            (operation, last, tries) = (first.clone(), None, tries + 1);
            continue;
        }
        // A node that repeats its reply would never come to an end.
        let next = (settling.next)(&operation, &result).filter(|_| last.as_ref() != Some(&result));
        let Some(next) = next else { break };
        (operation, last) = (next, Some(result));
    }
    Ok(None)
}
