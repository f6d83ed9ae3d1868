//! Observes whether the data of the nodes is on their simulated disks, where a power loss can reach it.
//!
//! After the run, each disk gets back its files from before the load. If a final write still shows, it is kept
//! elsewhere. Logs, caches and temporary files do not matter, wherever they are.
//!
//! This test follows a run with power losses. The other sign of data outside the directory is that a client reads a value of an
//! earlier run. Either makes the run vacuous.
//!
//! A power loss tests nothing if no running node writes to its data directory. In a system that
//! must survive `restart-all`, it then counts as a fault without an effect.

use std::io;
use std::time::Duration;

use quorate_client::wire::NodeId;
use quorate_harness::load::FINAL_VALUE_PREFIX;
use quorate_harness::workloads::Completion;
use quorate_scheduler::guest;

use super::final_files::{DiskStates, FinalFiles, restore_disks, save_disks};
use crate::interrupts::Interrupts;
use crate::plan::DiskPlan;
use crate::run::context::RunContext;
use crate::run::final_checks::WRITTEN_KEYS_MAX;
use crate::storage::RunDir;
use crate::verdict::record::Fact;

const OPERATION_TIMEOUT: Duration = Duration::from_secs(2);

/// The disks before the load.
pub(crate) struct FirstFiles(DiskStates);

impl FirstFiles {
    /// `None` if the run needs no such check.
    pub(crate) fn save(context: &RunContext<'_>, plan: &DiskPlan<'_>) -> Option<FirstFiles> {
        plan.checks_data_location.then(|| FirstFiles(save_disks(context.nodes)))
    }

    /// Call it after the record of the run is complete. It may end all nodes.
    pub(crate) fn is_data_elsewhere(
        &self,
        context: &RunContext<'_>,
        plan: &DiskPlan<'_>,
        dir: &RunDir,
        interrupts: &Interrupts,
    ) -> io::Result<bool> {
        let nodes = context.nodes;
        let may_pass = context.facts.any(|fact| *fact == Fact::FinalWritesDone)
            && !context.has_failure()
            && !context.has_seen_violation();
        // The user may want to inspect the nodes.
        if !may_pass || (plan.stop_at_first && super::failure_ns(context, plan).is_some()) {
            return Ok(false);
        }
        guest::end_record();
        let final_files = FinalFiles::end_nodes(nodes, dir)?;
        restore_disks(nodes, &self.0)?;
        let is_elsewhere = nodes.start_all_or_cancel(&|_, _| interrupts.received()).is_ok()
            && shows_final_write(context);
        final_files.restore(nodes)?;
        Ok(is_elsewhere)
    }
}

fn shows_final_write(context: &RunContext<'_>) -> bool {
    let workload = context.load.workload;
    let Some(read) = workload.final_read else { return false };
    context.policy.client_nodes.iter().any(|node| {
        let Ok(mut client) = context.extra_client(NodeId(*node), true, OPERATION_TIMEOUT) else {
            return false;
        };
        // A node may apply its log only with the next write.
        let written =
            client.perform(0, &(workload.final_write)(context.load.keys, String::from("1")));
        if matches!(written, Completion::Indeterminate(_)) {
            return false;
        }
        let mut shown = (0..context.load.keys.min(WRITTEN_KEYS_MAX)).map_while(|key| {
            let Completion::Ok(result) = client.perform(0, &read(key)) else { return None };
            Some(result.to_string())
        });
        shown.any(|result| result.contains(FINAL_VALUE_PREFIX))
    })
}
