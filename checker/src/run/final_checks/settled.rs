//! The end of a workload whose nodes agree only after some time: a wait, and then reads at each node.

use std::thread;
use std::time::{Duration, Instant};

use quorate_harness::workloads::maelstrom::{FinalPolls, Progress};
use quorate_harness::workloads::{Completion, Operation, Settling};

use super::FinalChecks;
use super::client::FinalClient;
use crate::error::Error;
use crate::run::context::RunContext;
use crate::verdict::record::{Fact, FinalFailure};

/// How often a series starts again because its process has retired, and has forgotten its position.
const TRIES: usize = 3;

/// The most operations of one series.
const OPERATIONS_MAX: usize = 100_000;

/// How long polls may return nothing new while they lack an acknowledged message.
const LAG_MAX: Duration = Duration::from_secs(10);

/// The same for the further series of a node that has exceeded that time. It may have lost messages of
/// hundreds of keys.
const FURTHER_LAG_MAX: Duration = Duration::from_millis(500);

/// The pause after a poll that lags.
const POLL_PAUSE: Duration = Duration::from_millis(50);

/// The way in which a series of operations has ended.
enum End {
    Complete,
    /// The polls still lack a message. The check of the history decides whether it is lost.
    Lagging,
    /// The process has retired, and its successor lacks its position.
    Retired,
    Failed(Completion),
}

pub(super) fn read(checks: &FinalChecks<'_>, wait: Duration) -> Result<(), Error> {
    let RunContext { load, nodes, recorder, facts, .. } = checks.context;
    let settling = load.workload.hooks.settling.as_ref().expect("only such workloads have a wait");
    let is_over = || checks.is_cancelled() || !nodes.ended().is_empty();
    let end = Instant::now() + wait;
    while Instant::now() < end && !is_over() {
        thread::sleep(
            end.saturating_duration_since(Instant::now()).min(Duration::from_millis(250)),
        );
    }

    for id in nodes.ids() {
        let mut client = FinalClient::new(checks, id, true)?;
        let mut lag_max = LAG_MAX;
        for first in (settling.first)(recorder.keys(load.keys)) {
            if is_over() {
                return Ok(());
            }
            let completion = match perform_series(&mut client, &first, settling, lag_max, checks)? {
                End::Complete => continue,
                End::Lagging => {
                    lag_max = FURTHER_LAG_MAX;
                    continue;
                }
                End::Retired => Completion::Indeterminate("it timed out again and again".into()),
                End::Failed(completion) => completion,
            };
            let failure = FinalFailure { key: None, ..client.failure(&first, &completion) };
            checks.add_failure(Fact::FinalReadFailed { node: id.0, failure });
            return Ok(());
        }
        facts.add(Fact::FinalReadsDone { node: id.0 });
    }
    Ok(())
}

/// Performs `first`, and the polls that follow it.
fn perform_series(
    client: &mut FinalClient<'_>,
    first: &Operation,
    settling: &Settling,
    lag_max: Duration,
    checks: &FinalChecks<'_>,
) -> Result<End, Error> {
    for _ in 0..TRIES {
        let result = match client.perform(|| first.clone())? {
            Completion::Ok(result) => result,
            failure => return Ok(End::Failed(failure)),
        };
        checks.count_read();

        let Some(polls) = (settling.polls)(&result) else { return Ok(End::Complete) };
        match poll_to_the_end(client, polls, lag_max, checks)? {
            End::Retired => {}
            end => return Ok(end),
        }
    }
    Ok(End::Retired)
}

fn poll_to_the_end(
    client: &mut FinalClient<'_>,
    mut polls: FinalPolls,
    lag_max: Duration,
    checks: &FinalChecks<'_>,
) -> Result<End, Error> {
    let retired = client.retired;
    let mut advanced = Instant::now();
    for _ in 0..OPERATIONS_MAX {
        let result = match client.perform(|| polls.poll())? {
            Completion::Ok(result) => result,
            failure => return Ok(End::Failed(failure)),
        };
        checks.count_read();
        if client.retired > retired {
            return Ok(End::Retired);
        }

        match polls.observe(&result) {
            Progress::Complete => return Ok(End::Complete),
            Progress::Advanced => advanced = Instant::now(),
            Progress::Lagging if advanced.elapsed() >= lag_max => break,
            Progress::Lagging => thread::sleep(POLL_PAUSE),
        }
    }
    Ok(End::Lagging)
}
