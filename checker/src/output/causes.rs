//! The causes of a run: for each of its failures, a name that runs with the same kind of failure share.

use std::path::Path;

use quorate_harness::nodes::{Exit, error_in_tail};
use quorate_terminal::printable::printable;

use super::Output;
use super::excerpts::{lines_of_source, stable_words, words_of_report};
use crate::checking::{CheckedFile, Violation};
use crate::plan::{Accepted, Policy};
use crate::storage::Cause;
use crate::verdict::record::{Fact, RunRecord};
use crate::verdict::rules::{self, Rule};
use crate::verdict::{Evidence, Finding};

/// Each workload has its own name for acknowledged data that is gone. These count as one kind.
pub(crate) const KINDS_OF_LOSS: [&str; 5] =
    ["lost-write", "lost-element", "lost-adds", "lost-commit", "wrong-balances"];
pub(crate) const LOST_DATA: &str = "lost-data";

/// `run`: the directory of the run, which texts may name.
pub(super) fn cause_of_fact(rule: Rule, fact: &Fact, run: &Path) -> String {
    let words = crash_report(fact).map(|report| words_of_report(&report, run));
    let detail = match fact {
        Fact::NodeExited { exit: Exit(status), .. } => match words {
            Some(words) => format!("{status}: {words}"),
            None => format!("{status}."),
        },
        Fact::NodeNotReady { .. } => words.unwrap_or_default(),
        Fact::StartFailed { fatal_message, .. } => {
            stable_words(fatal_message.as_deref().unwrap_or_default(), run)
        }
        Fact::WriteLost(_) => LOST_DATA.to_string(),
        Fact::ReplicaStale(write) if write.needs_further_write => {
            String::from("until a further write")
        }
        Fact::Alarm { line, .. } => stable_words(line, run),
        Fact::AssertionFailed { assertion, .. } => assertion.id.clone(),
        Fact::TestCommandFailed { name, .. } => name.clone(),
        Fact::ExpectationFailed(observation) => observation.condition.subject(),
        _ => String::new(),
    };
    format!("{} {detail}", rule.name).trim_end().to_string()
}

fn crash_report(fact: &Fact) -> Option<String> {
    match fact {
        Fact::NodeExited { exit: Exit(status), log_tail, .. } => {
            error_in_tail(log_tail, status.code().is_some())
        }
        Fact::NodeNotReady { fatal_message, .. } => fatal_message.clone(),
        _ => None,
    }
}

/// The cause of a fact while its run lasts; empty if it breaks no rule.
pub(crate) fn cause_so_far(fact: &Fact, policy: &Policy, run: &Path) -> String {
    let rule = rules::of_fact(fact, policy, &RunRecord::default());
    rule.map(|rule| cause_of_fact(rule, fact, run)).unwrap_or_default()
}

fn cause_of_violation(violation: &Violation) -> String {
    let is_loss = KINDS_OF_LOSS.contains(&violation.kind.as_str()) || violation.is_permanent;
    format!("{} {}", rules::VIOLATION.name, if is_loss { LOST_DATA } else { &violation.kind })
}

impl Output<'_> {
    /// The cause of the verdict, and that of every other accusation. The accepted ones come last.
    pub(crate) fn causes(&self) -> Vec<Cause> {
        let mut findings = self.outcome.causes().into_iter();
        let first = findings.next();
        let accusations = findings.filter(|finding| finding.is_accusation());
        let all = first.into_iter().chain(accusations).chain(&self.outcome.accepted);
        let mut all = Vec::from_iter(all.flat_map(|finding| self.causes_of(finding)));
        all.sort_by_key(|cause| cause.is_accepted);

        let mut causes: Vec<Cause> = Vec::new();
        for cause in all {
            if causes.iter().all(|known| known.name != cause.name) {
                causes.push(cause);
            }
        }
        causes
    }

    /// At least one. A history has one for each kind of its violations.
    pub(crate) fn causes_of(&self, finding: &Finding) -> Vec<Cause> {
        let name = match (&finding.evidence, self.checked) {
            (Evidence::History, Some(checked)) if finding.rule == rules::VIOLATION => {
                return self.causes_of_history(finding, checked);
            }
            (Evidence::Fact(fact), _) => cause_of_fact(finding.rule, fact, self.dir.path()),
            _ => finding.rule.name.to_string(),
        };
        vec![self.cause(finding, name, self.sentence(finding), finding.time_ns)]
    }

    /// What the description says about the causes.
    pub(super) fn known_causes(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for cause in self.causes() {
            let Some(known) = &cause.known else { continue };
            match lines.iter_mut().find(|(text, _): &&mut (String, Vec<String>)| text == known) {
                Some((_, names)) => names.push(cause.name),
                None => lines.push((known.clone(), vec![cause.name])),
            }
        }
        let mut lines = Vec::from_iter(
            lines.into_iter().map(|(text, names)| format!("{text} [{}]", names.join(", "))),
        );

        let has_violation = self
            .outcome
            .findings
            .iter()
            .any(|finding| finding.rule == rules::VIOLATION && finding.is_accusation());
        if has_violation {
            let entries = self.plan.known_causes().documented(&self.plan.faults.kinds).into_iter();
            lines.extend(
                entries.filter(|entry| entry.causes.is_empty()).map(|entry| entry.to_string()),
            );
        }
        lines
    }

    /// The names of the accusations as an entry of `documented` takes them, and the entries without one.
    pub(super) fn lines_of_causes(&self) -> String {
        let causes = self.causes();
        let accusations = causes.iter().filter(|cause| cause.verdict.is_accusation());
        let names =
            Vec::from_iter(accusations.map(|cause| serde_json::json!(cause.name).to_string()));
        let mut text = String::new();
        if !names.is_empty() {
            text += &format!("  causes = [{}]\n", printable(&names.join(", ")));
        }
        if self.outcome.is_accepted() {
            text += "  the exit code is 0, because the description accepts each of these causes\n";
        }

        // A campaign names the entries that none of its seeds has matched.
        if self.plan.campaign.is_none() {
            for entry in self.plan.expected_entries() {
                if causes.iter().all(|cause| cause.known.as_ref() != Some(&entry)) {
                    text += &format!("  matched nothing: {entry}\n");
                }
            }
        }
        text
    }

    fn causes_of_history(&self, finding: &Finding, checked: &CheckedFile<'_>) -> Vec<Cause> {
        let mut violations = checked.violations().listed;
        if self.policy.accepted == Accepted::Violations {
            // Stale reads and lost writes may share one listed example. To explain all takes time.
            violations =
                Box::new(violations.chain(checked.verdicts.all_violations(&checked.history)));
        }

        let mut causes: Vec<Cause> = Vec::new();
        for violation in violations {
            let name = cause_of_violation(&violation);
            if causes.iter().any(|cause| cause.name == name) {
                continue;
            }

            let time_ns = checked.history.events.time(violation.shows_at);
            let time_ns = time_ns.map_or(finding.time_ns, |time_ns| time_ns as u64);
            causes.push(self.cause(finding, name, violation.sentence, time_ns));
            if !finding.is_accusation() {
                break;
            }
        }
        if causes.is_empty() {
            causes.push(self.cause(
                finding,
                finding.rule.name.to_string(),
                self.sentence(finding),
                finding.time_ns,
            ));
        }
        causes
    }

    fn cause(&self, finding: &Finding, name: String, reason: String, time_ns: u64) -> Cause {
        let faults = self.record.load.faults.iter().map(|fault| &fault.record);
        let earlier = faults.filter(|fault| fault.started <= time_ns);
        let entry = if finding.is_accusation() {
            self.plan.known_causes().entry_for(&name, earlier)
        } else {
            None
        };
        let report = finding.fact().and_then(crash_report);
        let is_accepted = entry.as_ref().is_some_and(|entry| entry.accept);
        Cause {
            name,
            lines: report.as_deref().map(lines_of_source).unwrap_or_default(),
            verdict: finding.verdict().unwrap_or(finding.rule.verdict),
            reason,
            remedy: (!is_accepted).then(|| self.rule_with_remedy(finding)),
            is_accepted,
            known: entry.map(|entry| entry.to_string()),
        }
    }
}
