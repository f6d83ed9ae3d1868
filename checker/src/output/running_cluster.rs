//! The further output of a run on a running cluster: its keys, the outages, and what it has not tested.

use std::io::{self, Write};
use std::ops::Range;

use quorate_harness::faults::Kind;
use quorate_harness::load::StoredOutages;
use quorate_harness::nodes::subject::Serving;
use quorate_harness::service::OUTAGE_NS_MIN;
use quorate_systems::described::Source;
use quorate_systems::running::RunningSubject;

use super::{Output, seconds};
use crate::exit_code::Verdict;
use crate::plan::Plan;
use crate::storage::{Outage, RunDir};
use crate::terminal::typed;

/// The most outages in one line; `results.json` has all.
const LISTED_MAX: usize = 6;

/// The line before the first write.
pub(crate) fn announce_own_data(running: &RunningSubject) -> String {
    match running.check_removal() {
        Ok(()) => format!("the run uses only {}", running.own_data()),
        Err(why) => {
            format!("the run uses only {}, and cannot remove them: {why}", running.own_data())
        }
    }
}

pub(crate) fn clean_command(dir: &RunDir) -> String {
    format!("checker clean {}", typed(&dir.path().to_string_lossy()))
}

/// What a run lacks because the checker did not start its nodes; `None` if it did.
pub(crate) fn not_tested(plan: &Plan) -> Option<String> {
    plan.target.running()?;
    let faults = if plan.faults.kinds.is_empty() {
        String::from("any fault, unless you caused it")
    } else {
        format!("faults other than {}", Kind::join(&plan.faults.kinds, ", "))
    };
    let has_alias = plan.faults.kinds.iter().any(|kind| plan.target.acts_as(*kind) != *kind);
    let failover = if plan.target.nodes > 1 && !plan.faults.kinds.is_empty() && !has_alias {
        "a failover, which no fault of yours demands; "
    } else {
        ""
    };
    let values = if plan.load.value_bytes.is_none() { "large values; " } else { "" };
    let has_digest =
        plan.target.nodes > 1 && plan.target.description().is_some_and(Source::has_digest);
    let digests = if has_digest { "the digests of the replicas; " } else { "" };
    Some(format!(
        "{faults}; a restart before the final reads; {failover}{values}{digests}the logs and files of the nodes"
    ))
}

impl Output<'_> {
    /// The outages that the clients of a running cluster saw: those of writes, and then those of each node.
    pub(super) fn outages(&self) -> Option<Vec<Outage>> {
        self.plan.target.running()?;
        let availability = &self.record.load.availability;
        let mut outages = list(None, &availability.write_outages);

        // Only the client of Quorate distinguishes a follower from a node that does not answer.
        if self.policy.serving == Serving::EveryNode || !self.policy.is_described() {
            for (node, of_node) in &availability.node_outages {
                outages.extend(list(Some(*node), of_node));
            }
        }
        Some(outages)
    }

    pub(super) fn write_running_cluster(&self, out: &mut Vec<u8>) -> io::Result<()> {
        let Some(running) = self.plan.running_subject() else { return Ok(()) };
        let outages = self.outages().unwrap_or_default();
        if outages.is_empty() {
            writeln!(out, "  outages: none of {} or more", seconds(OUTAGE_NS_MIN))?;
            let is_unwatched = |kind: &Kind| self.plan.target.acts_as(*kind) == *kind;
            if self.plan.faults.kinds.iter().any(is_unwatched) {
                writeln!(
                    out,
                    "  note: the checker knows only the exit codes of your commands; check that they had an effect"
                )?;
            }
        }
        for group in outages.chunk_by(|one, other| one.node == other.node) {
            let mut times = Vec::from_iter(group.iter().take(LISTED_MAX).map(describe));
            if group.len() > LISTED_MAX {
                times.push(format!("and {} more", group.len() - LISTED_MAX));
                if let Some(last) = group.last().filter(|last| !last.has_ended) {
                    times.push(format!("the last one {}", describe(last)));
                }
            }
            let part = group[0].node.map_or(String::from("all writes"), |node| format!("n{node}"));
            writeln!(out, "  outages of {part}: {}", times.join(", "))?;
        }

        writeln!(out, "  not tested: {}", not_tested(self.plan).unwrap_or_default())?;
        if self.outcome.verdict != Verdict::Valid && running.check_removal().is_ok() {
            writeln!(
                out,
                "  {} remain; to remove them: {}",
                running.own_data(),
                clean_command(self.dir)
            )?;
        }
        Ok(())
    }
}

fn list(node: Option<u16>, outages: &StoredOutages) -> Vec<Outage> {
    let outage = |time: &Range<u64>, has_ended: bool| Outage {
        node,
        from_ns: time.start,
        to_ns: time.end,
        has_ended,
    };
    let mut all = Vec::from_iter(outages.ended.iter().map(|time| outage(time, true)));
    all.extend(outages.unended().map(|time| outage(&time, false)));
    all
}

fn describe(outage: &Outage) -> String {
    let start = seconds(outage.from_ns);
    if outage.has_ended {
        format!("{} from {start}", seconds(outage.to_ns - outage.from_ns))
    } else {
        format!("from {start}, without an end during the load")
    }
}
