//! The one function that decides for many runs. Exit codes, texts, pages and JUnit files all show its result.

use std::collections::BTreeSet;

use super::coverage::{self, Gap, Remedy};
use crate::exit_code::{CHECKER_FAILED, Verdict};

pub(super) mod rules;

pub(crate) use rules::RUN_FAILED;
use rules::Rule;

pub(crate) use super::coverage::{Covered, Requirements};

/// All that the verdict on many runs depends on. None of it depends on their order.
#[derive(Default)]
pub(crate) struct ManyRuns<'a> {
    /// The results that occur, also in surveys.
    pub results: BTreeSet<RunResult>,
    pub valid_seeds: u64,
    pub vacuous_seeds: u64,
    pub search: Option<&'a Requirements>,
    /// The sum of the seeds of one test.
    pub covered: Option<&'a Covered>,
    /// Whether other shards have further seeds.
    pub is_part: bool,
    /// The reason why a search could run no seed.
    pub obstacle: Option<&'a str>,
    /// The file that has changed while the seeds ran.
    pub changed_file: Option<&'a str>,
    pub is_interrupted: bool,
    /// A sentence for each gap in the seeds, if they must be complete.
    pub missing: &'a [String],
}

/// The result of one run. Of several runs of a seed, the greatest counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum RunResult {
    /// It has no verdict.
    Failed,
    Valid,
    /// It has this verdict only for causes that its description accepts.
    Accepted(Verdict),
    /// It is vacuous only because too little has happened in it.
    LacksCoverage,
    Other(Verdict),
}

/// The rules that many runs have broken, in the order of their table.
#[derive(Clone, Debug)]
pub(crate) struct Decision {
    broken: Vec<BrokenRule>,
    /// The worst verdict of the runs whose causes are accepted.
    accepted: Option<Verdict>,
}

#[derive(Clone, Debug)]
struct BrokenRule {
    rule: Rule,
    /// `None` if a single run explains it.
    reason: Option<String>,
    remedy: String,
    /// That of its rule, or of the rule of coverage.
    name: &'static str,
}

pub(crate) fn decide_many(runs: &ManyRuns<'_>) -> Decision {
    let of_runs = runs.results.iter().filter_map(|result| result.rule(runs.search.is_some()));
    let mut broken = Vec::from_iter(
        of_runs.map(|rule| BrokenRule { reason: None, ..BrokenRule::new(rule, "") }),
    );

    let mut gaps = Vec::new();
    if let Some(file) = runs.changed_file {
        let reason = format!("{file} has changed while the seeds ran");
        gaps.push(BrokenRule::new(rules::BUILD_CHANGED, reason));
    }
    if runs.is_interrupted {
        gaps.push(BrokenRule::new(rules::INTERRUPTED, "it did not run to its end"));
    }
    for gap in runs.missing {
        gaps.push(BrokenRule::new(rules::SEEDS_MISSING, format!("missing: {gap}")));
    }

    if let Some(obstacle) = runs.obstacle {
        gaps.push(BrokenRule::new(rules::NOT_STARTED, obstacle).with_remedy(""));
    } else if !runs.results.iter().any(|result| result.passes()) {
        if broken.is_empty() && runs.changed_file.is_none() {
            let is_too_short =
                runs.search.is_some() && runs.results.is_empty() && !runs.is_interrupted;
            gaps.push(if is_too_short {
                BrokenRule::new(rules::NO_VALID_RUN, "no seed ended in time")
                    .with_remedy("raise --for, which includes the survey")
            } else if runs.results.is_empty() {
                BrokenRule::new(rules::NO_VALID_RUN, "no seed was valid").with_remedy("")
            } else {
                BrokenRule::new(rules::NO_VALID_RUN, "no seed was valid")
            });
        }
    } else if let Some(covered) = runs.covered {
        if runs.search.is_some() && runs.vacuous_seeds > runs.valid_seeds {
            let all = runs.vacuous_seeds + runs.valid_seeds;
            gaps.push(BrokenRule::new(
                rules::MOSTLY_VACUOUS,
                format!("most seeds were vacuous: {} of {all}", runs.vacuous_seeds),
            ));
        }
        let untested = coverage::gaps_of_seeds(runs.search, covered, runs.is_part);
        gaps.extend(untested.into_iter().map(|gap| BrokenRule::of_gap(gap, covered)));
    }

    broken.extend(gaps);
    let accepted = runs.results.iter().filter_map(|result| match result {
        RunResult::Accepted(verdict) => Some(*verdict),
        _ => None,
    });
    Decision::of_all([Decision { broken, accepted: accepted.max() }])
}

impl RunResult {
    pub(crate) fn of(verdict: Verdict) -> RunResult {
        if verdict == Verdict::Valid { RunResult::Valid } else { RunResult::Other(verdict) }
    }

    /// Whether such a run has the exit code 0.
    pub(crate) fn passes(self) -> bool {
        matches!(self, RunResult::Valid | RunResult::Accepted(_))
    }

    pub(crate) fn word(self) -> &'static str {
        match self {
            RunResult::Failed => "failed",
            RunResult::Valid => Verdict::Valid.name(),
            RunResult::Accepted(_) => "accepted",
            RunResult::LacksCoverage => Verdict::Vacuous.name(),
            RunResult::Other(verdict) => verdict.name(),
        }
    }

    /// Whether such a run alone keeps its campaign from being valid.
    pub(crate) fn fails_campaign(self, is_search: bool) -> bool {
        self.rule(is_search).is_some()
    }

    pub(crate) fn verdict_in_summary(self) -> Verdict {
        self.rule(false).map_or(Verdict::Valid, |rule| rule.verdict_of_summary)
    }

    pub(crate) fn is_accusation(self) -> bool {
        matches!(self, RunResult::Other(verdict) if verdict.is_accusation())
    }

    fn rule(self, is_search: bool) -> Option<Rule> {
        Some(match self {
            RunResult::Valid | RunResult::Other(Verdict::Valid) | RunResult::Accepted(_) => {
                return None;
            }
            RunResult::LacksCoverage if is_search => return None,
            RunResult::LacksCoverage | RunResult::Other(Verdict::Vacuous) => rules::RUN_VACUOUS,
            RunResult::Failed => rules::RUN_FAILED,
            RunResult::Other(Verdict::Unknown) => rules::RUN_UNKNOWN,
            RunResult::Other(Verdict::Unreadable) => rules::FILE_UNREADABLE,
            RunResult::Other(Verdict::Crashed) => rules::RUN_CRASHED,
            RunResult::Other(Verdict::Invalid) => rules::RUN_INVALID,
            RunResult::Other(Verdict::Unproven) => rules::RUN_UNPROVEN,
        })
    }
}

impl Decision {
    /// The decision on several tests together.
    pub(crate) fn of_all(parts: impl IntoIterator<Item = Decision>) -> Decision {
        let mut all = Decision { broken: Vec::new(), accepted: None };
        for part in parts {
            all.broken.extend(part.broken);
            all.accepted = all.accepted.max(part.accepted);
        }
        all.broken.sort_by_key(|broken| rules::ALL.iter().position(|rule| *rule == broken.rule));
        all
    }

    /// The verdict to show in place of *valid*, although the exit code is 0.
    pub(crate) fn accepted(&self) -> Option<Verdict> {
        if self.broken.is_empty() { self.accepted } else { None }
    }

    /// The verdict of the exit code.
    /// `None` if a failed run prevents a verdict.
    pub(crate) fn verdict(&self) -> Option<Verdict> {
        self.broken.first().map_or(Some(Verdict::Valid), |broken| broken.rule.verdict)
    }

    pub(crate) fn verdict_of_summary(&self) -> Verdict {
        self.broken.first().map_or(Verdict::Valid, |broken| broken.rule.verdict_of_summary)
    }

    pub(crate) fn code(&self) -> u8 {
        self.verdict().map_or(CHECKER_FAILED, Verdict::code)
    }

    pub(crate) fn word(&self) -> &'static str {
        self.accepted().or(self.verdict()).map_or("failed", Verdict::name)
    }

    /// A sentence for each broken rule that no single run explains, with the name of the rule.
    pub(crate) fn gaps(&self) -> Vec<String> {
        self.broken.iter().filter_map(BrokenRule::sentence).collect()
    }

    /// The gaps that explain a vacuous verdict, without those that a text shows in any case.
    pub(crate) fn shown_gaps(&self) -> Vec<String> {
        let is_shown = |broken: &&BrokenRule| match broken.rule {
            rules::INTERRUPTED | rules::SEEDS_MISSING => false,
            rules::BUILD_CHANGED => true,
            _ => self.verdict() == Some(Verdict::Vacuous),
        };
        self.broken.iter().filter(is_shown).filter_map(BrokenRule::sentence).collect()
    }
}

impl BrokenRule {
    fn new(rule: Rule, reason: impl Into<String>) -> BrokenRule {
        BrokenRule {
            rule,
            reason: Some(reason.into()),
            remedy: rule.remedy.to_string(),
            name: rule.name,
        }
    }

    fn of_gap(Gap { rule, mut reason, remedy, .. }: Gap, covered: &Covered) -> BrokenRule {
        let remedy = match remedy {
            Remedy::Exact(remedy) => remedy,
            Remedy::ForShortage(Some(function))
                if let Some(error) = covered.errors.get(&function) =>
            {
                reason += &format!("; others failed with: {error}");
                String::from(
                    "check the client and the system; `checker run` prints the mistakes of a client",
                )
            }
            Remedy::ForShortage(_) | Remedy::OfRule => rule.remedy.to_string(),
        };
        BrokenRule { rule: rules::CLAIM_UNTESTED, reason: Some(reason), remedy, name: rule.name }
    }

    /// Replaces the remedy of the rule. `remedy`: empty if the output has one elsewhere.
    fn with_remedy(self, remedy: &'static str) -> BrokenRule {
        BrokenRule { remedy: remedy.to_string(), ..self }
    }

    fn sentence(&self) -> Option<String> {
        let separator = if self.remedy.is_empty() { "" } else { "; " };
        Some(format!("{}{separator}{} [{}]", self.reason.as_ref()?, self.remedy, self.name))
    }
}
