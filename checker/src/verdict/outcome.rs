//! The outcome of a run: the verdict on its history, and whether the run proves anything.

use std::process::ExitStatus;
use std::time::Duration;

use quorate_client::wire::NodeId;
use quorate_terminal::counted;

use super::coverage::{Gap, Remedy};
use crate::run::final_checks::FinalChecks;
use crate::verdict::Verdict;
use crate::workloads::key_name;

/// The outcome of a run.
#[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
pub(crate) struct Outcome {
    /// The worst of the verdicts on the history, the replicas, the nodes and the faults.
    pub verdict: Verdict,
    /// Reasons for the verdict that do not come from the history, the worst first; one sentence
    /// each.
    pub reasons: Vec<String>,
    /// A sentence if the machine was overloaded, and that may explain the verdict.
    pub overload: Option<String>,
    /// Whether a signal ended the load early.
    pub is_interrupted: bool,
    /// Whether a violation ended the load, with the nodes frozen.
    pub is_frozen: bool,
}

/// The facts about a run from which its outcome follows.
pub(crate) struct Facts {
    /// A warning that the faults may break a sound system.
    pub unfairness: Option<&'static str>,
    /// How long the system may take to replace a leader.
    pub failover: Duration,
    /// Whether the nodes are frozen after a violation.
    pub is_frozen: bool,
    /// Whether mistakes of the client explain why too few operations succeeded.
    pub is_client_at_fault: bool,
    /// A sentence about a function that always failed.
    pub constant_failure: Option<String>,
}

/// Results of the load phase.
pub(crate) struct LoadResults {
    /// What the faults and operations lack to prove anything.
    pub gaps: Vec<Gap>,
    /// Why the load did not run as planned; one sentence each.
    pub failures: Vec<String>,
    /// Keys without a successful write: no read could show a lost write there.
    pub unwritten: Vec<usize>,
    /// Nodes that ended unexpectedly, with their exit status.
    pub ended: Vec<(NodeId, ExitStatus)>,
    /// Whether a signal ended the load.
    pub is_interrupted: bool,
    /// Whether a violation was found during the load.
    pub is_violated: bool,
    /// A sentence if the machine was overloaded.
    pub overload: Option<String>,
    /// Whether the load continued after its time limit, to close gaps.
    pub is_extended: bool,
}

impl Outcome {
    pub fn of(
        facts: &Facts,
        load_results: &LoadResults,
        final_checks: &FinalChecks,
        verdict: Verdict,
    ) -> Outcome {
        let ended = load_results.ended.iter().map(|(id, status)| {
            format!("node {} ended unexpectedly during the load: {status}; see its log", id.0)
        });
        let broken: Vec<String> = ended.chain(final_checks.broken.iter().cloned()).collect();
        // A run that ended at a violation had no time to prove more.
        let vacuous = match facts.is_frozen || verdict == Verdict::Invalid {
            true => load_results.failures.clone(),
            false => vacuous(facts, load_results, final_checks),
        };
        let verdict = match verdict {
            // A violation stays one, whatever follows, so the nodes cannot be frozen in a valid
            // run.
            Verdict::Valid if facts.is_frozen => Verdict::Unproven,
            verdict => verdict,
        };
        let found = [
            (&final_checks.diverged, Verdict::Invalid),
            (&broken, Verdict::Crashed),
            (&vacuous, Verdict::Vacuous),
        ];
        let found = found.into_iter().filter(|(reasons, _)| !reasons.is_empty());
        let verdict = found.map(|(_, verdict)| verdict).fold(verdict, Verdict::max);
        let accuses = matches!(verdict, Verdict::Invalid | Verdict::Crashed);
        let unfairness = facts.unfairness.filter(|_| accuses).map(String::from);
        let reasons = final_checks.diverged.iter().cloned().chain(broken).chain(vacuous);
        let reasons = reasons.chain(unfairness).collect();
        let is_short = load_results
            .gaps
            .iter()
            .any(|gap| matches!(gap.remedy, Remedy::Wait | Remedy::Outlast(_)));
        let is_doubtful = verdict == Verdict::Crashed
            || verdict == Verdict::Vacuous && is_short
            || facts.is_client_at_fault;
        let overload = load_results.overload.clone().filter(|_| is_doubtful);
        let (is_interrupted, is_frozen) = (load_results.is_interrupted, facts.is_frozen);
        Outcome { verdict, reasons, overload, is_interrupted, is_frozen }
    }
}

/// Returns the reasons why a run without a violation proves nothing.
fn vacuous(facts: &Facts, load_results: &LoadResults, final_checks: &FinalChecks) -> Vec<String> {
    let mut reasons = [&load_results.failures[..], &final_checks.failed].concat();
    // A crash explains all that the load lacks.
    if !load_results.ended.is_empty() {
        return reasons;
    }
    let was_tried = load_results.is_extended && !load_results.is_interrupted;
    reasons.extend(load_results.gaps.iter().map(|Gap { reason, remedy }| {
        if let (Remedy::Wait, Some(failure), false) =
            (remedy, &facts.constant_failure, facts.is_client_at_fault)
        {
            return format!("{reason}: {failure}; check that the client and the system support it");
        }
        let cause = match (remedy, facts.failover.as_secs_f64()) {
            (Remedy::Wait | Remedy::Outlast(_), _) if !was_tried => return reason.clone(),
            (Remedy::Wait | Remedy::Outlast(_), _) if facts.is_client_at_fault => {
                String::from("correct the mistakes of the client")
            }
            (Remedy::Outlast(_), seconds) if seconds > 0.0 => format!(
                "the system needs more than its `failover` of {seconds} s, or this machine is too slow"
            ),
            (Remedy::Wait | Remedy::Outlast(_), _) => {
                String::from("the system or this machine is too slow")
            }
            _ => return reason.clone(),
        };
        format!("{reason}, although the run lasted longer for them: {cause}")
    }));
    if let [first, ..] = load_results.unwritten[..] {
        let count = counted(load_results.unwritten.len() as u64, "key");
        let name = key_name(first);
        let advice = "allow more time, or fewer --keys";
        reasons.push(format!("no write succeeded on {count}, such as {name}: {advice}"));
    }
    reasons
}

#[cfg(test)]
mod tests {
    use std::process::ExitStatus;

    use quorate_client::wire::NodeId;

    use super::*;

    fn good() -> (Facts, LoadResults, FinalChecks) {
        let facts = Facts {
            unfairness: None,
            is_frozen: false,
            is_client_at_fault: false,
            constant_failure: None,
            failover: Duration::from_secs(5),
        };
        let load_results = LoadResults {
            gaps: Vec::new(),
            failures: Vec::new(),
            unwritten: Vec::new(),
            ended: Vec::new(),
            is_interrupted: false,
            is_violated: false,
            overload: None,
            is_extended: true,
        };
        (facts, load_results, FinalChecks::default())
    }

    fn of(
        facts: &Facts,
        load_results: &LoadResults,
        final_checks: &FinalChecks,
        verdict: Verdict,
    ) -> (Verdict, Vec<String>) {
        let outcome = Outcome::of(facts, load_results, final_checks, verdict);
        (outcome.verdict, outcome.reasons)
    }

    #[test]
    fn verdict_of_a_good_run_is_that_of_its_history() {
        let (facts, load_results, final_checks) = good();
        use Verdict::{Invalid, Unknown, Unproven, Vacuous, Valid};
        for verdict in [Valid, Vacuous, Unknown, Invalid, Unproven] {
            assert_eq!(of(&facts, &load_results, &final_checks, verdict), (verdict, vec![]));
        }
    }

    #[test]
    fn run_that_proves_nothing_is_vacuous_with_a_reason() {
        let is_vacuous =
            |facts: &Facts, load_results: &LoadResults, final_checks: &FinalChecks, why: &str| {
                let (verdict, reasons) = of(facts, load_results, final_checks, Verdict::Valid);
                assert_eq!((verdict, reasons.len()), (Verdict::Vacuous, 1), "{reasons:?}");
                assert!(reasons[0].contains(why), "{reasons:?}");
            };
        let (facts, mut load_results, final_checks) = good();
        let remedy = Remedy::Outlast(crate::faults::kinds::kill::KILL.into());
        load_results.gaps.push(Gap { reason: String::from("too few"), remedy });
        is_vacuous(&facts, &load_results, &final_checks, "more than its `failover` of 5 s");
        let (facts, mut load_results, final_checks) = good();
        load_results.failures.push(String::from("the nemesis failed"));
        is_vacuous(&facts, &load_results, &final_checks, "the nemesis failed");
        let (facts, mut load_results, final_checks) = good();
        load_results.unwritten = vec![3, 7];
        is_vacuous(
            &facts,
            &load_results,
            &final_checks,
            "no write succeeded on 2 keys, such as k3",
        );
        let (facts, load_results, mut final_checks) = good();
        final_checks.failed.push("final read of k3 failed".to_string());
        is_vacuous(&facts, &load_results, &final_checks, "final read of k3");
    }

    #[test]
    fn shortage_through_mistakes_of_the_client_is_not_called_slowness() {
        let (mut facts, mut load_results, final_checks) = good();
        facts.is_client_at_fault = true;
        load_results.gaps.push(Gap { reason: String::from("too few"), remedy: Remedy::Wait });
        let (_, reasons) = of(&facts, &load_results, &final_checks, Verdict::Valid);
        assert!(reasons[0].ends_with(": correct the mistakes of the client"), "{reasons:?}");
    }

    #[test]
    fn overload_is_named_only_if_it_can_explain_the_verdict() {
        let (facts, mut load_results, final_checks) = good();
        load_results.overload = Some(String::from("overloaded"));
        let named = |load_results: &LoadResults| {
            Outcome::of(&facts, load_results, &final_checks, Verdict::Valid).overload
        };
        assert_eq!(named(&load_results), None);
        load_results.gaps.push(Gap { reason: String::from("too few"), remedy: Remedy::Wait });
        assert_eq!(named(&load_results), load_results.overload);
    }

    #[test]
    fn different_replicas_are_invalid_whatever_clients_saw() {
        let (facts, load_results, mut final_checks) = good();
        final_checks.diverged.push("nodes 1 and 2 differ".to_string());
        for verdict in [Verdict::Valid, Verdict::Unknown, Verdict::Vacuous] {
            assert_eq!(of(&facts, &load_results, &final_checks, verdict).0, Verdict::Invalid);
        }
    }

    #[test]
    fn unexpected_end_of_a_node_is_a_crash_at_any_time() {
        let (facts, mut load_results, mut final_checks) = good();
        final_checks.broken.push("node 2 ended unexpectedly after the load".to_string());
        assert_eq!(
            of(&facts, &load_results, &final_checks, Verdict::Valid),
            (Verdict::Crashed, final_checks.broken.clone())
        );
        assert_eq!(of(&facts, &load_results, &final_checks, Verdict::Invalid).0, Verdict::Invalid);
        final_checks.broken.clear();
        load_results.ended.push((NodeId(2), ExitStatus::default()));
        let (verdict, reasons) = of(&facts, &load_results, &final_checks, Verdict::Valid);
        assert_eq!((verdict, reasons.len()), (Verdict::Crashed, 1));
        assert!(reasons[0].contains("node 2 ended unexpectedly during the load"), "{reasons:?}");
    }

    #[test]
    fn frozen_nodes_without_a_violation_are_unproven() {
        let (mut facts, load_results, final_checks) = good();
        facts.is_frozen = true;
        assert_eq!(of(&facts, &load_results, &final_checks, Verdict::Invalid).0, Verdict::Invalid);
        assert_eq!(of(&facts, &load_results, &final_checks, Verdict::Valid).0, Verdict::Unproven);
    }
}
