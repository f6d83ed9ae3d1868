//! The sentence for each finding: what has happened. `remedies` has what the user should change.

use quorate_harness::nodes::{Exit, error_in_tail};
use quorate_systems::described::COMMANDS_LOG;

use super::excerpts::{in_one_line, on_clock_of_history};
use super::shortage::Shortage;
use super::{Output, seconds};
use crate::verdict::record::{CheckerPart, Fact, FinalFailure, InjectedFault, MissingWrite};
use crate::verdict::rules;
use crate::verdict::{Evidence, Finding};

impl Output<'_> {
    /// Describes a finding.
    pub(super) fn sentence(&self, finding: &Finding) -> String {
        match &finding.evidence {
            Evidence::History
                if finding.rule == rules::UNDECIDED && !self.outcome.accepted.is_empty() =>
            {
                String::from(
                    "the check of the history has reached a limit, so it may have a cause that is not accepted",
                )
            }
            Evidence::History => self.of_history().unwrap_or(finding.rule.condition.to_string()),
            Evidence::Fact(fact) => self.of_fact(fact, finding),
            Evidence::Outage(outage) => self.of_long_outage(outage, finding.rule),
            Evidence::Totals => self.of_unavailability(),
            Evidence::Missing(gap) => match self.shortage(gap) {
                Some(shortage) => format!("{}: {shortage}", gap.reason),
                None => gap.reason.clone(),
            },
        }
    }

    /// A node with its role, as in `n1 (db)`.
    pub(super) fn name_of(&self, node: u16) -> String {
        format!("n{node}{}", self.policy.roles.suffix(&[node]))
    }

    fn of_history(&self) -> Option<String> {
        let checked = self.checked?;
        let undecided = || checked.undecided().into_iter().next().map(|part| part.sentence);
        checked.first_violation().or_else(undecided)
    }

    fn of_fact(&self, fact: &Fact, finding: &Finding) -> String {
        let timeout_s = self.policy.recovery_timeout.as_secs();
        match fact {
            Fact::StartFailed { error, .. } => format!("the load did not start: {error}"),
            Fact::NodeExited { node, exit: exit @ Exit(status), log_tail, .. } => {
                let is_after_load = self
                    .record
                    .time_of(&Fact::LoadEnded)
                    .is_some_and(|end_ns| end_ns < finding.time_ns);
                let when = if is_after_load { "after" } else { "during" };
                let why = match error_in_tail(log_tail, status.code().is_some()) {
                    Some(report) => format!("its log says: {}", in_one_line(&report)),
                    None => String::from("see its log"),
                };
                let signal = crash_signal(status.code())
                    .map(|name| format!(", probably {name}"))
                    .unwrap_or_default();
                let role = self.policy.roles.suffix(&[*node]);
                if self.record.has(&Fact::ExitUnexplained { node: *node }) {
                    return format!(
                        "node {node}{role} ended without a fault, which `restart` does not excuse: {status}{signal}; {why}"
                    );
                }
                let is_same_exit = |other: &Fact| matches!(other, Fact::SupervisedExit { node: id, exit: earlier, .. } if id == node && earlier == exit);
                if self.record.facts().any(is_same_exit) {
                    return format!(
                        "node {node}{role} is in a crash loop: it still exits after {timeout_s} s without a fault: {status}{signal}; {why}"
                    );
                }
                format!(
                    "node {node}{role} ended unexpectedly {when} the load: {status}{signal}; {why}"
                )
            }
            Fact::NodeUnresponsive { node } => format!("node {node} did not serve"),
            Fact::NodeSilent { node, since_ns, error, .. } if self.policy.has_outside_faults => {
                format!(
                    "n{node} stopped answering {}, and did not return while the checker waited for {timeout_s} s: {error}",
                    self.start_of_outage(*since_ns)
                )
            }
            Fact::NodeSilent { node, since_ns, error, .. } => format!(
                "{} stopped answering {}, and served nothing for over {timeout_s} s without a \
                 fault: {error}",
                self.name_of(*node),
                self.start_of_outage(*since_ns)
            ),
            Fact::WritesStalled { since_ns, error } => format!(
                "writes stopped {}, and none succeeded for over {timeout_s} s without a fault: {error}",
                self.start_of_outage(*since_ns)
            ),
            Fact::ProgressStalled { outage, error } => self.of_stalled_progress(outage, error),
            Fact::WatchStale { node, since_ns, count } => format!(
                "the watches at {} stopped {}: it accepted {count} that require a leader, and sent no new event for {}, although writes succeeded",
                self.name_of(*node),
                self.start_of_outage(*since_ns),
                seconds(finding.time_ns - since_ns)
            ),
            Fact::ElementLate { node, key, element, since_ns } => format!(
                "{element} was added to {key} {}, and {} did not show it within {} s without a fault. It is lost, or a node is stuck",
                self.time_and_fault(*since_ns, *since_ns),
                self.name_of(*node),
                self.policy.lag_max.unwrap_or_default().as_secs()
            ),
            Fact::ReplicaStale(write) if write.needs_further_write => format!(
                "{}. It caught up only after a write to another key",
                self.of_missing_write(write)
            ),
            Fact::ReplicaStale(write) => {
                format!("{}. That replica is stuck", self.of_missing_write(write))
            }
            Fact::WriteLost(write) => {
                format!("{}. The write is lost: no node shows it", self.of_missing_write(write))
            }
            Fact::LinksCongested { since_ns, waited_ns, bottleneck, moved_bytes, error } => {
                format!(
                    "writes stopped {}, and none succeeded for over {} s on links of {bottleneck}: {error}. \
                 Each link could carry {:.0} MB meanwhile, and clients have moved {:.1} MB in the whole run",
                    self.start_of_outage(*since_ns),
                    waited_ns / 1_000_000_000,
                    bottleneck.bytes_in(*waited_ns) as f64 / 1e6,
                    *moved_bytes as f64 / 1e6
                )
            }
            Fact::NodeGivenUp { node, cause } => format!(
                "n{node} refuses to start after {cause}. That is allowed, but its data cannot be checked"
            ),
            Fact::Alarm { node, line } => {
                format!("n{node} reported an error that must not happen: {line}")
            }
            Fact::AssertionFailed { assertion, reporter, details } => {
                let details = if details.is_empty() {
                    String::new()
                } else {
                    format!("; details: {details}")
                };
                let time = seconds(finding.time_ns);
                format!("assertion failed: {assertion}, reported by {reporter} at {time}{details}")
            }
            Fact::TestCommandFailed { name, status, .. } => {
                let time = seconds(finding.time_ns);
                format!("the command {name} failed at {time}: {status}")
            }
            Fact::ExpectationFailed(observation) => observation.to_string(),
            Fact::TestCommandMisspelt { name, .. } if name.ends_with('/') => {
                format!("the commands in {name} never run")
            }
            Fact::TestCommandMisspelt { name, .. } => format!("the command {name} never runs"),
            Fact::TestCommandNotStarted { name, error } => {
                format!("the command {name} could not start a program: {error}")
            }
            Fact::TestCommandTimedOut { name, timeout_ms } => format!(
                "the command {name} did not end within {} s without a fault, and was killed",
                *timeout_ms as f64 / 1e3
            ),
            Fact::CommandFailed { error } => format!("the load ended early, because {error}"),
            Fact::MemberChangeUnfinished { node } => {
                format!("the change of member {node} has failed, although all is healed")
            }
            Fact::FunctionStalled { function } => format!(
                "no {function} operation succeeded within {timeout_s} s without faults, so no further \
                 fault was injected"
            ),
            Fact::NeverWritten => format!(
                "no write succeeded within {timeout_s} s, so no fault was injected: {}",
                Shortage::constant_failure(self.record)
                    .map(|failure| failure.to_string())
                    .or(self.record.last_error.clone())
                    .unwrap_or(String::from("none was answered"))
            ),
            Fact::EarlierData => String::from("the nodes have data of an earlier run"),
            Fact::DataElsewhere => String::from(
                "no power loss could reach the data: it survived a reset of the nodes' disks",
            ),
            Fact::ClientUnreliable => String::from(
                "the client may have recorded wrong results, so the history proves nothing about the \
                 system, with or without violations",
            ),
            Fact::FinalReadFailed { node, failure } => match &failure.key {
                Some(key) => {
                    self.of_final_failure(&format!("final read of {key} at n{node}"), failure)
                }
                None => self.of_final_failure(&format!("a final read of n{node}"), failure),
            },
            Fact::FinalWriteFailed { node, failure } => {
                let key = failure.key.as_deref().unwrap_or("a key");
                let at = node.map_or(String::new(), |node| format!(" at n{node}"));
                self.of_final_failure(&format!("final write of {key}{at}"), failure)
            }
            Fact::ReplicaDoesNotVote { node, group } => {
                format!("node {node} does not vote in group {group}, although all is healed")
            }
            Fact::FinalChecksInterrupted => {
                String::from("interrupted before the final checks were complete")
            }
            Fact::CheckerFailed { part, error } => {
                let failure = match part {
                    CheckerPart::Nemesis => "the load ended early, because the checker failed",
                    CheckerPart::Client => "a client of the checker failed",
                    CheckerPart::FinalChecks => {
                        "the final checks ended early, because the checker failed"
                    }
                    CheckerPart::Records => "the checker failed",
                };
                format!("{failure}: {error}")
            }
            Fact::NodeNotReady { error, .. } => self.quoted(error),
            Fact::ProtocolError { error: text }
            | Fact::AssertionUnreadable { error: text }
            | Fact::BudgetExceeded { what: text }
            | Fact::SeveralLeaders { what: text }
            | Fact::ReplicasDiffer { detail: text }
            | Fact::ReplicasLag { detail: text } => text.clone(),
            _ => finding.rule.condition.to_string(),
        }
    }

    fn of_missing_write(&self, write: &MissingWrite) -> String {
        let MissingWrite { node, key, value, shown, since_ns, .. } = write;
        let before = if write.follows_final_restart { ", before the final restart" } else { "" };
        format!(
            "{key} was set to {value} at {}{before}, but {} still showed the older {shown} after {} s without a fault",
            seconds(*since_ns),
            self.name_of(*node),
            self.policy.recovery_timeout.as_secs()
        )
    }

    fn of_final_failure(&self, operation: &str, failure: &FinalFailure) -> String {
        let FinalFailure { function, error, .. } = failure;
        let mut sentence = format!("{operation} failed: {error}");
        if rules::may_be_unsupported(failure, self.policy, self.record) {
            sentence += &format!("; no {function} succeeded in the whole run");
        }
        sentence
    }

    fn of_unavailability(&self) -> String {
        let invoked = self.record.totals.invoked;
        let least = match self.policy.availability_min {
            Some(share) if share < 1.0 => share.to_string(),
            _ => String::from("total"),
        };
        format!(
            "not available: {} of {invoked} operations did not succeed, but the availability must be {least}",
            invoked - self.record.ok.sum()
        )
    }

    /// The time at which an outage began, with the latest fault before it.
    fn start_of_outage(&self, time_ns: u64) -> String {
        // An operation may be invoked this long before the fault that makes it fail.
        const IN_FLIGHT_NS: u64 = 500_000_000;
        self.time_and_fault(time_ns, time_ns + IN_FLIGHT_NS)
    }

    /// A time, with the latest fault that had started by `started_ns`.
    pub(super) fn time_and_fault(&self, time_ns: u64, started_ns: u64) -> String {
        let mut faults = self.record.load.faults.iter();
        match faults.rfind(|fault| fault.record.started <= started_ns) {
            Some(InjectedFault { record, minority, .. }) => format!(
                "at {}, after the {}{} at {}",
                seconds(time_ns.max(record.started)),
                record.kind,
                self.policy.roles.suffix(minority),
                seconds(record.started)
            ),
            None => format!("at {}", seconds(time_ns)),
        }
    }

    /// The end of the log of the node or the command that a finding is about.
    pub(super) fn log_excerpt(&self, finding: &Finding) -> Option<String> {
        if let Some(Fact::TestCommandFailed { output_tail, .. }) = finding.fact() {
            let excerpt =
                format!("its last lines in nodes/{COMMANDS_LOG}:\n{}", self.quoted(output_tail));
            return (!output_tail.is_empty()).then_some(excerpt);
        }
        let Evidence::Fact(
            Fact::NodeExited { node, log_tail, .. } | Fact::NodeSilent { node, log_tail, .. },
        ) = &finding.evidence
        else {
            return None;
        };
        let log_tail = self.quoted(log_tail);
        if log_tail.is_empty() {
            None
        } else if self.record.messages.is_some() {
            Some(format!("the last lines of node-logs/n{node}.log:\n{log_tail}"))
        } else {
            Some(format!("the last lines of nodes/{node}/node.log:\n{log_tail}"))
        }
    }

    /// Gives the lines of a log the times of the history, if the run has one.
    fn quoted(&self, lines: &str) -> String {
        self.record
            .started_at
            .map_or_else(|| lines.to_string(), |started| on_clock_of_history(lines, started))
    }
}

/// The signal of a crash, which shells and the sandbox report as the exit code 128 plus its number.
fn crash_signal(code: Option<i32>) -> Option<&'static str> {
    use signal_hook::consts::{SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV};

    let signal = code? - 128;
    let is_crash = [SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV].contains(&signal);
    if is_crash { signal_hook::low_level::signal_name(signal) } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_exit_codes_of_crashes_get_a_signal() {
        assert_eq!(crash_signal(Some(139)), Some("SIGSEGV"));
        assert_eq!(crash_signal(Some(134)), Some("SIGABRT"));
        for status in [Some(11), Some(130), None] {
            assert_eq!(crash_signal(status), None);
        }
    }
}
