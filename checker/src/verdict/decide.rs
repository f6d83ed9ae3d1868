//! The one function that decides the verdict of a run.

use std::cmp::Reverse;

use quorate_harness::service::ClaimedOutage;

use super::consequences;
use super::coverage::{self, Gap};
use super::record::{Fact, RunRecord};
use super::rules::{self, Rule};
use super::waivers::{self, UsedWaiver};
use crate::exit_code::Verdict;
use crate::plan::Policy;

/// The result of checking the history of a run.
#[derive(Clone, Copy, Debug)]
pub(crate) struct HistoryVerdict {
    pub verdict: Verdict,
    /// When its first violation shows, if that is known.
    pub violation_ns: Option<u64>,
}

#[derive(Clone, Debug)]
pub(crate) struct Outcome {
    /// The worst verdict of the findings; valid if none has one.
    pub verdict: Verdict,
    /// The worst first.
    pub findings: Vec<Finding>,
    /// The accusations whose causes the description accepts. They give the verdict only if nothing else does.
    pub accepted: Vec<Finding>,
}

/// A rule that a run has broken.
#[derive(Clone, Debug)]
pub(crate) struct Finding {
    pub rule: Rule,
    pub time_ns: u64,
    pub evidence: Evidence,
    pub waiver: Option<UsedWaiver>,
}

/// The part of a run that breaks a rule.
#[derive(Clone, Debug)]
pub(crate) enum Evidence {
    History,
    Fact(Fact),
    Outage(ClaimedOutage),
    /// The numbers of all operations.
    Totals,
    Missing(Box<Gap>),
}

/// Decides the verdict of a run. It depends on nothing but the arguments.
pub(crate) fn decide(policy: &Policy, record: &RunRecord, history: HistoryVerdict) -> Outcome {
    let finding = |rule, time_ns, evidence| {
        let mut finding = Finding { rule, time_ns, evidence, waiver: None };
        finding.waiver = waivers::find(&finding, record);
        finding
    };
    let mut findings = Vec::new();

    if let Some(rule) = rules::of_history(history.verdict, policy, record) {
        let times = [history.violation_ns, record.time_of(&Fact::ViolationSeen)];
        let time_ns = times.into_iter().flatten().min().unwrap_or(record.ended_ns);
        findings.push(finding(rule, time_ns, Evidence::History));
    }

    for event in &record.events {
        if let Some(rule) = rules::of_fact(&event.fact, policy, record) {
            findings.push(finding(rule, event.time_ns, Evidence::Fact(event.fact.clone())));
        }
    }

    // The operations that a crashed node has failed are not a second finding.
    let has_crashed = findings.iter().any(|finding| {
        [rules::NODE_EXITED, rules::PROTOCOL_ERROR].contains(&finding.rule)
            && finding.waiver.is_none()
    });
    if (!has_crashed || policy.accepts_causes())
        && policy.availability_min.is_some_and(|least| record.ok_fraction() < least)
    {
        findings.push(finding(rules::UNAVAILABLE, record.ended_ns, Evidence::Totals));
    }

    if let Some((mut rule, outage)) = coverage::too_long_outage(policy, &record.load) {
        if rule == rules::OUTAGE && record.has_client_lost_most() {
            rule = rules::CLIENT_FAILED;
        }
        findings.push(finding(rule, outage.time_ns.end, Evidence::Outage(outage.clone())));
    }

    for gap in coverage::gaps(policy, record) {
        findings.push(finding(gap.rule, record.ended_ns, Evidence::Missing(Box::new(gap))));
    }

    Outcome::of(findings, Vec::new())
}

impl Outcome {
    fn of(mut findings: Vec<Finding>, accepted: Vec<Finding>) -> Outcome {
        findings.sort_by_key(|finding| Reverse(finding.verdict()));
        let worst = |findings: &[Finding]| findings.iter().filter_map(Finding::verdict).max();
        let verdict = worst(&findings).or(worst(&accepted)).unwrap_or(Verdict::Valid);
        Outcome { verdict, findings, accepted }
    }

    /// Sets the accepted accusations aside. They excuse nothing else, not even missing coverage.
    /// `has_undecided_part`: whether the check of the history has reached a limit, beside its violations.
    pub(crate) fn accepting(
        &self,
        is_accepted: impl Fn(&Finding) -> bool,
        has_undecided_part: bool,
    ) -> Outcome {
        let all = self.findings.iter().cloned();
        let (accepted, mut findings): (Vec<_>, Vec<_>) =
            all.partition(|finding| finding.is_accusation() && is_accepted(finding));
        if has_undecided_part
            && let Some(violation) =
                accepted.iter().find(|finding| finding.rule == rules::VIOLATION)
        {
            findings.push(Finding { rule: rules::UNDECIDED, ..violation.clone() });
        }
        Outcome::of(findings, accepted)
    }

    /// Whether it would be valid without its accepted findings. Its exit code is then 0.
    pub(crate) fn is_accepted(&self) -> bool {
        !self.accepted.is_empty() && self.findings.iter().all(|finding| finding.verdict().is_none())
    }

    /// Whether the run has seen something that counts even if it was cut short, or was only a survey.
    pub(crate) fn has_evidence(&self) -> bool {
        self.findings.iter().any(|finding| match &finding.waiver {
            None => {
                finding.rule.verdict.is_accusation()
                    || matches!(finding.evidence, Evidence::Outage(_))
                    || matches!(finding.fact(), Some(Fact::CommandFailed { .. }))
            }
            // After an interrupt, the scheduler ends slow nodes as it does at a budget.
            Some(used) => {
                finding.rule.verdict == Verdict::Invalid
                    && !matches!(
                        used.basis.fact,
                        Fact::LoadInterrupted | Fact::BudgetExceeded { .. }
                    )
            }
        })
    }

    /// Whether the run is vacuous only because too little has happened in it.
    pub(crate) fn lacks_only_coverage(&self) -> bool {
        let mut standing = self.findings.iter().filter(|finding| finding.verdict().is_some());
        self.verdict == Verdict::Vacuous && standing.all(|finding| finding.rule.is_coverage)
    }

    /// The findings that explain the verdict, the worst first. It lacks those that a waiver allows,
    /// and those that only follow from another.
    pub(crate) fn causes(&self) -> Vec<&Finding> {
        consequences::causes(&self.findings)
    }
}

impl HistoryVerdict {
    /// For a run that has no history to check.
    pub(crate) const NONE: HistoryVerdict =
        HistoryVerdict { verdict: Verdict::Vacuous, violation_ns: None };
}

impl Finding {
    /// Its verdict after its waiver; `None` if that allows it.
    pub(crate) fn verdict(&self) -> Option<Verdict> {
        match &self.waiver {
            Some(used) => used.waiver.verdict,
            None => Some(self.rule.verdict),
        }
    }

    /// Whether it accuses the system, even after its waiver.
    pub(crate) fn is_accusation(&self) -> bool {
        self.verdict().is_some_and(Verdict::is_accusation)
    }

    /// Whether a delay of a correct system can cause it.
    pub(crate) fn depends_on_speed(&self) -> bool {
        match self.fact() {
            Some(Fact::ExpectationFailed(observation)) => observation.condition.depends_on_speed(),
            _ => self.rule.verdict == Verdict::Crashed,
        }
    }

    /// The fact that breaks the rule, if a single one does.
    pub(crate) fn fact(&self) -> Option<&Fact> {
        if let Evidence::Fact(fact) = &self.evidence { Some(fact) } else { None }
    }

    /// The node that has stopped working, if the finding is about one.
    pub(crate) fn node(&self) -> Option<u16> {
        match self.evidence {
            Evidence::Fact(
                Fact::NodeExited { node, .. }
                | Fact::NodeUnresponsive { node }
                | Fact::NodeSilent { node, .. }
                | Fact::NodeNotReady { node, .. }
                | Fact::FinalReadFailed { node, .. }
                | Fact::FinalWriteFailed { node: Some(node), .. },
            ) => Some(node),
            _ => None,
        }
    }
}
