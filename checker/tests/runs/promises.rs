//! Runs of a system that promises less than it keeps.

use super::deletes::{RUN, STORE, project};
use super::storage::expect;

#[test]
#[ignore = "slow"]
fn durable_queue_delivers_at_least_once_also_when_checked_again() {
    let Some(project) = project() else { return };
    project.describe(&[STORE, "workloads = ['queue']", "promises.queue = 'at-least-once'"]);
    let said = expect(&project, RUN, 0, &[]);

    let again = said.lines().find_map(|line| line.strip_prefix("  check again: checker "));
    expect(&project, again.expect(&said), 0, &["maybe-dequeued: "]);
    expect(&project, "verify store/latest --model queue", 0, &[]);
    expect(&project, "verify store/latest --model total-queue", 1, &["lost element"]);
}
