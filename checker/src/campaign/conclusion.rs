//! The end of a command for scripts: its exit code, and the object that `--json` prints.
//!
//! Each object has the keys `kind`, `verdict`, `exit_code`, `dir` and `error`. A value that does
//! not exist is `null`. The object of a single run is its `results.json` with these keys.

use std::path::Path;

use quorate_harness::nodes;
use quorate_terminal::printable::printable;
use quorate_terminal::stdio;
use serde::Serialize;
use serde_json::{Value as Json, json};

use super::results::CampaignResults;
use super::results::row::{Row, State};
use crate::error::Error;
use crate::exit_code::{CHECKER_FAILED, Verdict};
use crate::storage::{Results, RuleWithRemedy, passwords};
use crate::verdict::many::Decision;

/// How a command, or a part of it, has ended.
#[derive(Serialize)]
pub(crate) struct Conclusion {
    kind: Kind,
    verdict: Option<Verdict>,
    pub exit_code: u8,
    dir: Option<String>,
    error: Option<String>,
    /// The other keys. Those above take precedence.
    #[serde(skip)]
    details: Json,
}

#[derive(Clone, Copy, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Kind {
    Run,
    Campaign,
    Search,
    Schedules,
    Summary,
    /// Nothing was stored.
    Error,
}

/// An error that ends a command, and the directory that its run has left.
pub(crate) struct Failure {
    pub error: Error,
    pub dir: Option<Box<Path>>,
}

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        Failure { error, dir: None }
    }
}

impl Failure {
    /// Prints the error. A run that has not started also has a rule, with its remedy.
    pub(crate) fn print(&self) {
        stdio::print_error(format_args!("checker: {}", self.error));
        let results = self.dir.as_deref().and_then(|dir| Results::read(dir).ok());
        if let Some(results) = results.filter(|results| results.history.is_null())
            && !matches!(self.error, Error::Cluster(nodes::Error::Cancelled))
            && self.error.code() != 0
        {
            for remedy in results.rules_with_remedies() {
                stdio::print_error(format_args!("  {}", printable(&remedy.to_string())));
            }
        }
    }
}

impl Conclusion {
    pub(super) fn new(kind: Kind, verdict: Option<Verdict>, exit_code: u8) -> Conclusion {
        Conclusion { kind, verdict, exit_code, dir: None, error: None, details: json!({}) }
    }

    pub(super) fn of_decision(kind: Kind, decision: &Decision) -> Conclusion {
        Conclusion::new(kind, decision.accepted().or(decision.verdict()), decision.code())
    }

    pub(crate) fn of_error(exit_code: u8, error: String) -> Conclusion {
        Conclusion { error: Some(error), ..Conclusion::new(Kind::Error, None, exit_code) }
    }

    pub(crate) fn of_failure(Failure { error, dir }: &Failure) -> Conclusion {
        let Some(dir) = dir.as_ref().filter(|dir| dir.is_dir()) else {
            return Conclusion::of_error(error.code(), error.to_string());
        };
        let verdict = Results::read(dir).ok().map(|results| results.verdict);
        let run = Conclusion::of_run(dir, verdict, error.code());
        Conclusion { error: Some(error.to_string()), ..run }
    }

    pub(super) fn of_run(dir: &Path, verdict: Option<Verdict>, exit_code: u8) -> Conclusion {
        // The verdict stands without this file.
        let details = Results::read_json(dir).ok().filter(Json::is_object).unwrap_or(json!({}));
        Conclusion { details, ..Conclusion::new(Kind::Run, verdict, exit_code).in_dir(dir) }
    }

    /// A stored run whose load has not started, or that was killed.
    pub(super) fn of_unfinished(dir: &Path) -> Conclusion {
        let results = Results::read(dir).ok();
        let exit_code = results.as_ref().map_or(CHECKER_FAILED, |results| results.exit_code);
        let reason = results.and_then(|results| results.reasons.into_iter().next());
        let error = reason.unwrap_or_else(|| String::from("the run has not ended"));
        Conclusion { kind: Kind::Run, ..Conclusion::of_error(exit_code, error) }
    }

    /// A run in a list. It lacks the details that its directory has.
    pub(super) fn of_row(row: &Row) -> Conclusion {
        let run = match &row.state {
            State::Finished(run) => {
                let exit_code = row.verdict().unwrap_or(run.verdict).code();
                Conclusion::new(Kind::Run, Some(run.verdict), exit_code).in_dir(run.dir.path())
            }
            State::Failed { error, exit_code, .. } => {
                Conclusion { kind: Kind::Run, ..Conclusion::of_error(*exit_code, error.clone()) }
            }
            State::NotRun => unreachable!("only a seed that has run is listed"),
        };
        run.with("seed", row.seed)
            .with("cause", row.finished().and_then(|run| run.cause.as_ref()))
            .with("reason", row.reason())
            .with_remedy(row.remedy().as_ref())
            .with("replay", row.replay())
    }

    /// `test` and `name`: as in the journal.
    pub(super) fn of_campaign(
        test: &str,
        name: &str,
        results: &CampaignResults,
        decision: &Decision,
    ) -> Conclusion {
        let kind = if results.requirements.is_some() { Kind::Search } else { Kind::Campaign };
        let findings = &results.findings;
        let mut counts = json!({});
        for (word, count) in findings.counts() {
            counts[word] = json!(counts[word].as_u64().unwrap_or(0) + count);
        }
        let causes = findings
            .causes()
            .map(|cause| Conclusion::of_row(cause.shown()).with("seeds", cause.count).json());

        let mut campaign = Conclusion::of_decision(kind, decision);
        if campaign.verdict.is_none() {
            campaign.error = findings.rows().iter().find_map(|row| Conclusion::of_row(row).error);
        }
        campaign
            .with("test", test)
            .with("name", name)
            .with("seeds", findings.count())
            .with("counts", counts)
            .with("causes", Vec::from_iter(causes))
            .with("gaps", decision.gaps())
    }

    /// The same with the verdict and the gaps of a decision on several runs.
    pub(super) fn decided(self, decision: &Decision) -> Conclusion {
        Conclusion { verdict: decision.verdict(), exit_code: decision.code(), ..self }
            .with("gaps", decision.gaps())
    }

    /// Adds a directory, unless it was removed.
    pub(super) fn in_dir(self, dir: &Path) -> Conclusion {
        Conclusion { dir: dir.is_dir().then(|| passwords::mask(&dir.to_string_lossy())), ..self }
    }

    pub(super) fn with(mut self, key: &str, value: impl Serialize) -> Conclusion {
        self.details[key] = json!(value);
        self
    }

    pub(super) fn with_remedy(self, remedy: Option<&RuleWithRemedy>) -> Conclusion {
        self.with("rule", remedy.map(|remedy| &remedy.rule))
            .with("remedy", remedy.map(|remedy| &remedy.remedy))
    }

    /// The object, without passwords.
    pub(crate) fn json(&self) -> Json {
        let mut object = self.details.clone();
        for (key, value) in json!(self).as_object().into_iter().flatten() {
            object[key] = value.clone();
        }
        passwords::mask_json(&mut object);
        object
    }
}
