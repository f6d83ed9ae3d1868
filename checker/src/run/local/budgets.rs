//! Applies the budgets of a run to its nodes.

use std::path::Path;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;
use std::{io, thread};

use quorate_harness::assertions::Assertions;
use quorate_harness::nodes::{self, Nodes};
use quorate_lab::budget::{FILE_BYTES, Meter, Watched};
use quorate_scheduler::isolation;

use crate::error::Error;
use crate::plan::Plan;
use crate::storage::RunDir;

const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The room in a directory beyond its budgets. It lets a measurement find an excess.
const MARGIN_BYTES: u64 = 8 << 20;

/// Creates the meter of a run, which watches the logs and the real data directories of all nodes.
pub(crate) fn meter(plan: &Plan, dir: &RunDir) -> Meter {
    let meter = Meter::new(plan.budgets.unwrap_or_default());
    for id in plan.target.ids() {
        meter.watch(Watched::Log(id, nodes::log(&dir.nodes(), id)));
        if !plan.has_disks() {
            meter.watch(Watched::Data(id, nodes::data(&dir.nodes(), id)));
        }
    }
    meter
}

/// Runs `phase`, and kills all nodes as soon as a budget is exceeded. A thread does that, because a
/// phase may wait for many seconds, in which a node could fill the machine's disk. It also reads the
/// assertions, which count against a budget.
pub(super) fn enforce<T>(
    meter: &Meter,
    assertions: &Assertions,
    nodes: &Nodes,
    phase: impl FnOnce() -> Result<T, Error>,
) -> Result<T, Error> {
    thread::scope(|scope| {
        let (_is_running, ended) = mpsc::channel::<()>();
        let watch = move || {
            while ended.recv_timeout(POLL_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                assertions.poll();
                if meter.poll().is_some() {
                    kill_all(nodes);
                }
            }
            if meter.exceeded().is_some() {
                kill_all(nodes);
                meter.discard_excess();
            }
        };
        thread::Builder::new().spawn_scoped(scope, watch).map_err(Error::io("the budgets"))?;

        let result = phase();
        // An excess since the last poll may be the cause of a failure.
        meter.measure();
        result
    })
}

/// Returns the result of a step before the load, unless a budget is exceeded, which explains any error.
pub(super) fn check_start<T>(meter: &Meter, result: Result<T, Error>) -> Result<T, Error> {
    let Some(exceeded) = meter.measure() else { return result };
    meter.discard_excess();
    Err(Error::Budget(Box::new(exceeded)))
}

/// Creates the directories for the nodes of a deterministic run, in memory. They need limits of
/// their own, because a node can write any amount between two moments of virtual time.
pub(crate) fn create_limited_dirs(plan: &Plan, dir: &RunDir) -> io::Result<()> {
    let budgets = plan.budgets.unwrap_or_default();
    let create = |path: &Path, budget_bytes: u64| {
        let size_bytes = budget_bytes.saturating_add(MARGIN_BYTES);
        isolation::create_limited(path, size_bytes, size_bytes / FILE_BYTES)
    };

    // The standard error of client programs is here twice, beside the assertions.
    create(&dir.nodes(), budgets.log_bytes.saturating_mul(3))?;
    // A simulated disk is copied here at the end, and so is its state after one power loss.
    let copies = if plan.has_disks() { 2 } else { 1 };
    let node_bytes = budgets.disk_bytes.saturating_mul(copies).saturating_add(budgets.log_bytes);
    for id in plan.target.ids() {
        create(&dir.nodes().join(id.0.to_string()), node_bytes)?;
    }
    Ok(())
}

fn kill_all(nodes: &Nodes) {
    for id in nodes.ids() {
        nodes.kill(id);
    }
}
