//! The table of findings that only follow from another one. They count for the verdict, but they do not
//! explain it, so the output leaves them out.

use super::decide::{Evidence, Finding};
use super::record::Fact;
use super::rules::{
    AIM_UNTESTED, BUDGET_EXCEEDED, CLIENT_FAILED, FEW_SUCCESSES, FINAL_CHECK_MISSING, INCOMPLETE,
    NODE_STAYED_DOWN, UNPROVEN,
};

/// A finding for which `effect` holds follows from any other one for which `cause` holds.
struct Consequence {
    cause: fn(&Finding) -> bool,
    effect: fn(&Finding) -> bool,
}

const ALL: [Consequence; 8] = [
    Consequence { cause: is_accusation, effect: is_missing_coverage },
    Consequence { cause: is_accusation, effect: is_final_failure_of_client },
    Consequence { cause: is_outage, effect: is_untested_claim },
    Consequence { cause: is_over_budget, effect: is_missing_coverage },
    Consequence { cause: is_over_budget, effect: may_come_from_abort },
    Consequence { cause: has_ended_run, effect: is_missing_coverage },
    Consequence { cause: has_ended_final_checks, effect: is_missing_final_check },
    Consequence { cause: |_| true, effect: is_vacuous_history },
];

/// Returns the findings that no waiver allows, and that do not follow from another such finding.
pub(super) fn causes(findings: &[Finding]) -> Vec<&Finding> {
    let standing = || findings.iter().filter(|finding| finding.verdict().is_some());
    let follows = |finding: &Finding| {
        let others = || standing().filter(|other| !std::ptr::eq(*other, finding));
        ALL.iter().any(|row| (row.effect)(finding) && others().any(row.cause))
    };
    standing().filter(|finding| !follows(finding)).collect()
}

fn is_accusation(finding: &Finding) -> bool {
    finding.rule.verdict.is_accusation()
}

fn is_over_budget(finding: &Finding) -> bool {
    finding.rule == BUDGET_EXCEEDED
}

fn has_ended_run(finding: &Finding) -> bool {
    finding.rule == UNPROVEN
        || finding.fact().is_some_and(Fact::is_of_unfinished_command)
        || matches!(
            finding.fact(),
            Some(
                Fact::NeverWritten
                    | Fact::EarlierData
                    | Fact::StartFailed { .. }
                    | Fact::NodeGivenUp { .. }
            )
        )
}

fn has_ended_final_checks(finding: &Finding) -> bool {
    is_final_failure(finding)
        || matches!(finding.fact(), Some(Fact::FinalChecksInterrupted | Fact::CheckerFailed { .. }))
}

fn is_missing_coverage(finding: &Finding) -> bool {
    matches!(finding.evidence, Evidence::Missing(_) | Evidence::Outage(_))
}

fn is_outage(finding: &Finding) -> bool {
    matches!(finding.evidence, Evidence::Outage(_))
}

fn is_untested_claim(finding: &Finding) -> bool {
    finding.rule == AIM_UNTESTED
}

fn is_missing_final_check(finding: &Finding) -> bool {
    finding.rule == FINAL_CHECK_MISSING
}

fn is_vacuous_history(finding: &Finding) -> bool {
    matches!(finding.evidence, Evidence::History) && finding.rule == FEW_SUCCESSES
}

fn is_final_failure(finding: &Finding) -> bool {
    matches!(finding.fact(), Some(Fact::FinalReadFailed { .. } | Fact::FinalWriteFailed { .. }))
}

fn is_final_failure_of_client(finding: &Finding) -> bool {
    is_final_failure(finding) && finding.rule == CLIENT_FAILED
}

/// The checker ends all nodes at an exceeded budget. A violation in the history is not caused by that.
fn may_come_from_abort(finding: &Finding) -> bool {
    let is_history = matches!(finding.evidence, Evidence::History);
    !is_history
        && (finding.waiver.is_some() || [INCOMPLETE, NODE_STAYED_DOWN].contains(&finding.rule))
}
