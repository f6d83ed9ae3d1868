//! The reasons of a verdict: its findings, the waivers, and the likely causes.

use std::net::SocketAddrV4;

use quorate_consistency::linearizability::Cause;
use quorate_harness::nodes::most_frequent_trace;
use quorate_harness::workloads::register::REGISTER;
use quorate_lab::sandbox;
use quorate_systems::described::LOCAL_READS_ADVICE;
use quorate_terminal::counted;

use super::causes::cause_of_fact;
use super::{Output, disks, seconds};
use crate::exit_code::Verdict;
use crate::storage::UsedWaiver;
use crate::verdict::record::Fact;
use crate::verdict::{Evidence, Finding, rules};

impl Output<'_> {
    /// The most important reason why the run is not valid.
    pub(crate) fn main_reason(&self) -> Option<String> {
        if self.outcome.verdict.is_accusation() {
            return self.causes().into_iter().next().map(|cause| cause.reason);
        }
        let mut findings = self.outcome.causes().into_iter();
        findings.find_map(|finding| match finding.waiver {
            Some(ref used) if used.basis.fact != Fact::ClusterOfUser => doubt(finding),
            _ => Some(self.sentence(finding)),
        })
    }

    /// The reasons for the verdict that do not come from the history, the worst first.
    pub(super) fn reasons(&self) -> Vec<String> {
        let mut reasons: Vec<String> =
            self.record.client_mistakes.iter().map(ToString::to_string).collect();
        let findings = self.outcome.causes();
        let weakened =
            findings.iter().filter(|finding| finding.rule.verdict > self.outcome.verdict);
        reasons.extend(weakened.filter_map(|finding| doubt(finding)).take(1));

        // A node that has exited is started again for the final reads, and may exit again.
        let mut exited = Vec::new();
        for finding in findings.into_iter().chain(&self.outcome.accepted) {
            match &finding.evidence {
                Evidence::History => continue,
                Evidence::Fact(fact @ Fact::NodeExited { node, .. }) => {
                    let exit = (*node, cause_of_fact(finding.rule, fact, self.dir.path()));
                    if exited.contains(&exit) {
                        let again = format!("node {node} also ended at its next start");
                        if !reasons.contains(&again) {
                            reasons.push(again);
                        }
                        continue;
                    }
                    exited.push(exit);
                }
                _ => {}
            }
            reasons.push(self.sentence(finding));
            reasons.extend(self.log_excerpt(finding));
        }

        if self.outcome.verdict.is_accusation() {
            reasons.extend(self.plan.unfairness().map(String::from));
            if self.plan.faults.final_crash().is_some()
                && let Some(crash) = self.record.load.faults.get(self.record.load.steps.len())
            {
                reasons.push(format!(
                    "the load ended with this crash, and its node was then started again: {}",
                    crash.record
                ));
            }
            reasons.extend(self.half_open_connections());
            reasons.extend(self.advice_on_local_reads().map(String::from));
            let node = self.outcome.causes().first().and_then(|finding| finding.node());
            reasons.extend(disks::likely_causes(&self.record.disks, self.plan, node));
        }
        reasons.extend(self.known_causes());
        reasons
    }

    /// The most frequent one, unless the run has passed, or its reasons already quote it as the end of a node.
    pub(crate) fn stack_trace(&self) -> Option<String> {
        if self.outcome.verdict == Verdict::Valid || self.outcome.is_accepted() {
            return None;
        }
        let trace = most_frequent_trace(&self.dir.nodes(), &self.plan.target.ids())?;
        let exits = self.record.facts().filter(|fact| matches!(fact, Fact::NodeExited { .. }));
        (trace.count > exits.count()).then(|| trace.to_string())
    }

    /// A store that reads locally fails each seed, which hides its other bugs.
    fn advice_on_local_reads(&self) -> Option<&'static str> {
        let is_described = self.policy.is_described() && self.plan.target.nodes > 1;
        if !is_described || *self.plan.load.workload != REGISTER || !self.known_causes().is_empty()
        {
            return None;
        }
        let checked = self.checked?;
        let first_fault_ns = self.record.load.faults.first().map(|fault| fault.record.started);
        let calm_until_ns = first_fault_ns.or(self.record.time_of(&Fact::LoadEnded))?;
        let stale_kinds = [Cause::Stale, Cause::WentBack, Cause::Interleaved].map(Cause::name);
        let has_early_stale_read = checked.violations().listed.any(|violation| {
            let time_ns = checked.history.events.time(violation.shows_at);
            stale_kinds.contains(&violation.kind.as_str())
                && !violation.is_permanent
                && time_ns.is_some_and(|time_ns| (time_ns as u64) < calm_until_ns)
        });
        has_early_stale_read.then_some(LOCAL_READS_ADVICE)
    }

    /// A sentence if a node may hang on a dead peer.
    fn half_open_connections(&self) -> Option<String> {
        const LISTED_MAX: usize = 3;
        let hangs = [
            rules::NODE_SILENT,
            rules::WRITES_STALLED,
            rules::FINAL_READ_FAILED,
            rules::FINAL_WRITE_FAILED,
            rules::REPLICA_BEHIND,
        ];
        let causes = self.outcome.causes();
        let hang = causes.iter().find(|finding| hangs.contains(&finding.rule))?;

        let node_at = |address: SocketAddrV4| {
            (1..=self.plan.target.nodes).find(|node| sandbox::address(*node) == *address.ip())
        };
        let mut connections = Vec::from_iter(self.record.half_open.iter().filter_map(|end| {
            // The lower port is that of the server.
            Some((node_at(end.own)?, node_at(end.peer)?, end.own.port().min(end.peer.port())))
        }));
        connections.sort_by_key(|connection| (Some(connection.0) != hang.node(), *connection));
        connections.dedup();
        let listed = connections
            .iter()
            .take(LISTED_MAX)
            .map(|(own, peer, port)| format!("n{own} waits for n{peer} (port {port})"));
        let listed = Vec::from_iter(listed).join(", ");
        (!listed.is_empty()).then(|| format!(
            "a possible cause: half-open connections, which the peer has forgotten: {listed}\n\
             only a timeout or TCP keepalive ends that; if the system has one of over {} s, raise `start_timeout` to it",
            self.policy.recovery_timeout.as_secs()
        ))
    }

    /// The waivers that were used, once for each rule and node. Those that allow something come first.
    pub(super) fn waivers(&self) -> Vec<UsedWaiver> {
        let key = |finding: &Finding| {
            let name = finding.waiver.as_ref().map(|used| used.waiver.name);
            (finding.verdict(), name, finding.node(), finding.rule.name)
        };
        let mut waived: Vec<&Finding> = self.outcome.findings.iter().collect();
        waived.sort_by_key(|finding| key(finding));

        let describe = |group: &[&Finding]| {
            let first = group[0];
            let used = first.waiver.as_ref()?;
            let text = match used.basis.fact {
                Fact::DiskFailed { node, cause } => format!(
                    "n{node} {} {} after a failure of its disk, first after the {cause} at {}",
                    if first.rule == rules::NODE_EXITED { "ended" } else { "did not serve" },
                    counted(group.len() as u64, "time"),
                    seconds(used.basis.time_ns)
                ),
                _ => format!(
                    "the finding {}{} at {} may not be the fault of the system",
                    first.rule.name,
                    first.node().map_or(String::new(), |node| format!(" of n{node}")),
                    seconds(first.time_ns)
                ),
            };
            Some(UsedWaiver {
                waiver: used.waiver.name.to_string(),
                rule: first.rule.name.to_string(),
                times_ns: group.iter().map(|finding| finding.time_ns).collect(),
                text,
            })
        };
        waived.chunk_by(|one, other| key(one) == key(other)).filter_map(describe).collect()
    }

    /// A sentence if the machine was overloaded, and timeouts may explain the verdict.
    pub(super) fn overload(&self) -> Option<&str> {
        let may_be_timeout = |finding: &Finding| match &finding.evidence {
            Evidence::Outage(_) => true,
            Evidence::Missing(gap) => {
                self.shortage(gap).is_some_and(|cause| cause.may_be_overload())
            }
            _ if finding.rule == rules::PROTOCOL_ERROR => false,
            // A server may give up after a timeout of its own, unlike a node for Maelstrom.
            _ if finding.rule == rules::NODE_EXITED && self.record.messages.is_some() => false,
            _ => finding.verdict() == Some(Verdict::Crashed),
        };
        let is_doubtful = self.outcome.verdict != Verdict::Invalid
            && self.outcome.causes().into_iter().any(may_be_timeout);
        if !is_doubtful && !self.record.has_client_lost_most() {
            return None;
        }
        self.record.facts().find_map(|fact| match fact {
            Fact::MachineOverloaded { sentence } => Some(sentence.as_str()),
            _ => None,
        })
    }
}

/// Why a finding does not decide the verdict. The other waivers rest on a finding that says so.
fn doubt(finding: &Finding) -> Option<String> {
    let why = match &finding.waiver.as_ref()?.basis.fact {
        Fact::InexactFault { limit } => format!("here {limit}"),
        Fact::PacketsDropped { what }
        | Fact::SchedulerLimit { what }
        | Fact::NodeStarved { what, .. } => what.clone(),
        Fact::CommandFailed { error } => format!("the cause may be a command of a fault: {error}"),
        Fact::LoadInterrupted => String::from(
            "the interrupt has left out the time and the restart that a system may need",
        ),
        Fact::ClusterOfUser => String::from("a fault from outside the checker may be the cause"),
        _ => return None,
    };
    Some(format!("the verdict would be {}, but {why}", finding.rule.verdict.name()))
}
