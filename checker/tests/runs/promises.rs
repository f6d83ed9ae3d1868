//! Runs of a system that promises less than it keeps.

use crate::fixtures::{JOURNAL, JOURNAL_RUN, journal_store};
use crate::shared::Text;

#[test]
#[ignore = "slow"]
fn durable_queue_delivers_at_least_once_also_when_checked_again() {
    let Some(project) = journal_store() else { return };
    project.describe(&[JOURNAL, "workloads = ['queue']", "promises.queue = 'at-least-once'"]);
    let said = project.expect(JOURNAL_RUN, 0, &[]);

    project.expect(said.line_after("  check again: checker "), 0, &["maybe-dequeued: "]);
    project.expect("verify store/latest --model queue", 0, &[]);
    project.expect("verify store/latest --model total-queue", 1, &["lost element"]);
}
