//! The reasons of a verdict: its findings, the waivers, and the likely causes.

use quorate_terminal::counted;

use super::excerpts::{fatal_message, stable_words};
use super::sentences::{is_exit_code, lacks_successes};
use super::{Output, disks, seconds};
use crate::checking::Violation;
use crate::storage::UsedWaiver;
use crate::verdict::record::Fact;
use crate::verdict::{Evidence, Finding, Verdict, rules};

impl Output<'_> {
    /// The most important reason why the run is not valid.
    pub fn main_reason(&self) -> Option<String> {
        let mut findings = self.outcome.causes().into_iter();
        findings.find_map(|finding| match finding.waiver {
            Some(ref used) if used.basis.fact != Fact::ClusterOfUser => doubt(finding),
            _ => Some(self.sentence(finding)),
        })
    }

    /// A name that runs with the same kind of failure share.
    pub fn cause(&self) -> Option<String> {
        let finding = *self.outcome.causes().first()?;
        let words = |message: &str| stable_words(message, self.dir.path());
        let detail = match &finding.evidence {
            Evidence::History => {
                let first = self.checked.and_then(|checked| checked.violations().listed.next());
                first.map(kind_of).unwrap_or_default()
            }
            Evidence::Fact(Fact::NodeExited { status, log_tail, .. }) => {
                match fatal_message(log_tail, is_exit_code(status)) {
                    Some(message) => format!("{status}: {}", words(&message)),
                    None => status.clone(),
                }
            }
            Evidence::Fact(Fact::NodeNotReady { error, .. } | Fact::StartFailed { error, .. }) => {
                words(&fatal_message(error, false).unwrap_or_default())
            }
            Evidence::Fact(Fact::Alarm { line, .. }) => words(line),
            Evidence::Fact(Fact::AssertionFailed { assertion, .. }) => assertion.id.clone(),
            Evidence::Fact(Fact::TestCommandFailed { name, .. }) => name.clone(),
            _ => String::new(),
        };
        Some(format!("{} {detail}", finding.rule.name).trim_end().to_string())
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
        for finding in findings {
            match finding.evidence {
                Evidence::History => continue,
                Evidence::Fact(Fact::NodeExited { node, .. }) if exited.contains(&node) => {
                    reasons.push(format!("node {node} also ended at its next start"));
                    continue;
                }
                Evidence::Fact(Fact::NodeExited { node, .. }) => exited.push(node),
                _ => {}
            }
            reasons.push(self.sentence(finding));
            reasons.extend(self.log_excerpt(finding));
        }

        if self.outcome.verdict.is_accusation() {
            reasons.extend(self.plan.unfairness().map(String::from));
            reasons.extend(disks::likely_causes(&self.record.disks, self.plan));
        }
        reasons.extend(self.documented_weaknesses());
        reasons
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
            Evidence::Missing(gap) => lacks_successes(gap),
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

    /// What the manual of the system allows, if its history has a violation.
    fn documented_weaknesses(&self) -> Vec<String> {
        let plan = self.plan;
        let is_violation =
            |finding: &Finding| finding.rule == rules::VIOLATION && finding.waiver.is_none();
        match &plan.system {
            Some(system) if self.outcome.findings.iter().any(is_violation) => {
                Vec::from_iter(system.documented(plan.workload.name, &plan.nemesis, plan.nodes))
            }
            _ => Vec::new(),
        }
    }
}

/// Each workload has its own name for acknowledged data that is gone. These count as one kind.
fn kind_of(violation: Violation) -> String {
    const KINDS_OF_LOSS: [&str; 4] = ["lost-write", "lost-element", "lost-adds", "lost-commit"];
    // The explanation of a stale read says so if the write never came back.
    let is_loss = KINDS_OF_LOSS.contains(&violation.kind.as_str())
        || violation.sentence.contains(" was lost: ");
    if is_loss { String::from("lost-data") } else { violation.kind }
}

/// Why a finding does not decide the verdict. The other waivers rest on a finding that says so.
fn doubt(finding: &Finding) -> Option<String> {
    let why = match &finding.waiver.as_ref()?.basis.fact {
        Fact::InexactFault { limit } => format!("here {limit}"),
        Fact::PacketsDropped { what } | Fact::SchedulerLimit { what } => what.clone(),
        Fact::CommandFailed { error } => format!("the cause may be a command of a fault: {error}"),
        Fact::LoadInterrupted => String::from(
            "the interrupt has left out the time and the restart that a system may need",
        ),
        Fact::ClusterOfUser => String::from(
            "a fault from outside the checker may be the cause; heal your faults before the load ends",
        ),
        _ => return None,
    };
    Some(format!("the verdict would be {}, but {why}", finding.rule.verdict.name()))
}
