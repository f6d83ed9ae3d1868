//! The end of a workload whose nodes agree only after some time: a wait, and then reads at each node.

use std::thread;
use std::time::{Duration, Instant};

use super::FinalChecks;
use super::client::FinalClient;
use crate::error::Error;
use crate::run::context::RunContext;
use crate::verdict::record::{Fact, FinalFailure};
use crate::workloads::{Completion, Operation, Settling};

/// How often a series starts again because its process has retired, and has forgotten its position.
const TRIES: usize = 3;

/// The most operations of one series.
const OPERATIONS_MAX: usize = 100_000;

pub(super) fn read(checks: &FinalChecks<'_>, wait: Duration) -> Result<(), Error> {
    let RunContext { settings, nodes, recorder, facts, .. } = checks.context;
    let settling =
        settings.workload.hooks.settling.as_ref().expect("only such workloads have a wait");
    let is_over = || checks.is_cancelled() || !nodes.ended().is_empty();
    let end = Instant::now() + wait;
    while Instant::now() < end && !is_over() {
        thread::sleep(
            end.saturating_duration_since(Instant::now()).min(Duration::from_millis(250)),
        );
    }

    for id in nodes.ids() {
        let mut client = FinalClient::new(checks, id, true)?;
        for first in (settling.first)(recorder.keys(settings.keys)) {
            if is_over() {
                return Ok(());
            }
            if let Some(completion) = perform_series(&mut client, &first, settling, checks)? {
                let failure = FinalFailure { key: None, ..client.failure(&first, &completion) };
                checks.add_failure(Fact::FinalReadFailed { node: id.0, failure });
                return Ok(());
            }
        }
        facts.add(Fact::FinalReadsDone { node: id.0 });
    }
    Ok(())
}

/// Returns the completion with which the series has failed, if it has.
fn perform_series(
    client: &mut FinalClient<'_>,
    first: &Operation,
    settling: &Settling,
    checks: &FinalChecks<'_>,
) -> Result<Option<Completion>, Error> {
    let (mut operation, mut last, mut tries) = (first.clone(), None, 1);
    for _ in 0..OPERATIONS_MAX {
        let retired = client.retired;
        let result = match client.perform(|_| operation.clone())? {
            Completion::Ok(result) => result,
            failure => return Ok(Some(failure)),
        };
        checks.count_read();
        if client.retired > retired && last.is_some() {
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
