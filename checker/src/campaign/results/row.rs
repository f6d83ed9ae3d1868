//! The result of one seed of a campaign.

use std::time::Duration;

use quorate_terminal::stdio;
use serde::{Deserialize, Serialize};

use crate::campaign::execute::FinishedRun;
use crate::exit_code::Verdict;
use crate::storage::{Cause, RuleWithRemedy, RunDir};
use crate::verdict::many::{RUN_FAILED, RunResult};

/// One run of a campaign.
#[derive(Clone)]
pub(crate) struct Row {
    pub seed: u64,
    /// The command that runs this seed alone.
    pub command: String,
    pub took: Duration,
    pub state: State,
}

#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum State {
    /// The run has not started, or was interrupted before its load.
    NotRun,
    /// The run has no verdict, because of this error. `is_fatal`: whether all seeds would have it.
    Failed {
        error: String,
        exit_code: u8,
        is_fatal: bool,
    },
    Finished(Finished),
}

/// The parts of a finished run that the table, the JUnit file and the journal have.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Finished {
    pub verdict: Verdict,
    /// Whether it is vacuous only because too little has happened in it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lacks_only_coverage: bool,
    /// Whether it counts even if it was cut short.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_evidence: bool,
    pub operations: u64,
    /// Numbers of the faults with an effect, and of all.
    pub faults: (usize, usize),
    /// The main reason why the run is not valid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// A name that runs with the same kind of failure share.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<String>,
    /// That cause, and those of all other accusations. Releases before 0.6 did not store them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub causes: Vec<Cause>,
    /// Whether its description accepts all of them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_accepted: bool,
    /// A reason why a deterministic run may not repeat.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub caveat: Option<String>,
    pub dir: RunDir,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub replay: String,
    /// All that a single run prints.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub text: String,
}

impl Finished {
    pub(in crate::campaign) fn of(run: &FinishedRun) -> Finished {
        let faults = &run.results.faults;
        Finished {
            verdict: run.results.verdict,
            lacks_only_coverage: run.outcome.lacks_only_coverage(),
            has_evidence: run.outcome.has_evidence(),
            operations: run.results.totals.invoked,
            faults: (faults.iter().filter(|fault| fault.affected > 0).count(), faults.len()),
            reason: run.main_reason.clone(),
            cause: run.cause.clone(),
            causes: run.results.causes.clone(),
            is_accepted: run.results.is_accepted(),
            caveat: run.caveat.clone(),
            dir: run.dir.clone(),
            replay: run.results.replay.clone(),
            text: format!("{}{}", run.headline, run.details),
        }
    }

    /// Removes the directory of the run. Prints a failure.
    pub(crate) fn remove(&self) {
        if let Err(error) = self.dir.clone().remove() {
            stdio::print_error(format_args!("checker: a run remains in the store: {error}"));
        }
    }
}

impl State {
    pub(crate) fn result(&self) -> RunResult {
        match self {
            State::Finished(run) if run.is_accepted => RunResult::Accepted(run.verdict),
            State::Finished(run) if run.lacks_only_coverage => RunResult::LacksCoverage,
            State::Finished(run) => RunResult::of(run.verdict),
            State::Failed { .. } | State::NotRun => RunResult::Failed,
        }
    }
}

impl Row {
    pub(crate) fn planned(seed: u64, command: String) -> Row {
        Row { seed, command, took: Duration::ZERO, state: State::NotRun }
    }

    pub(crate) fn finished(&self) -> Option<&Finished> {
        match &self.state {
            State::Finished(finished) => Some(finished),
            State::NotRun | State::Failed { .. } => None,
        }
    }

    /// The numbers of its faults and operations, by which runs are compared.
    pub(crate) fn size(&self) -> Option<(usize, u64)> {
        let Finished { faults: (_, faults), operations, .. } = self.finished()?;
        Some((*faults, *operations))
    }

    /// Removes the directory of its run, if that has finished.
    pub(crate) fn remove_run(&self) {
        if let Some(run) = self.finished() {
            run.remove();
        }
    }

    /// The verdict of its exit code.
    pub(crate) fn verdict(&self) -> Option<Verdict> {
        self.finished().map(|run| if run.is_accepted { Verdict::Valid } else { run.verdict })
    }

    /// This row, and for each further cause a copy with the verdict and the reason of that. None if it is valid.
    pub(crate) fn by_cause(&self) -> Vec<Row> {
        if self.state.result() == RunResult::Valid {
            return Vec::new();
        }
        let mut rows = vec![self.clone()];
        let Some(run) = self.finished() else { return rows };
        for cause in run.causes.iter().skip(1) {
            let run = Finished {
                verdict: cause.verdict,
                lacks_only_coverage: false,
                is_accepted: cause.is_accepted,
                cause: Some(cause.name.clone()),
                reason: Some(cause.reason.clone()),
                ..run.clone()
            };
            rows.push(Row { state: State::Finished(run), command: self.command.clone(), ..*self });
        }
        rows
    }

    /// Whether it is such a copy.
    pub(crate) fn is_of_further_cause(&self) -> bool {
        self.finished().is_some_and(|run| {
            run.causes.first().is_some_and(|first| Some(&first.name) != run.cause.as_ref())
        })
    }

    /// The entry of `documented` that covers its cause, in words.
    pub(crate) fn known(&self) -> Option<&String> {
        self.own_cause()?.known.as_ref()
    }

    /// See [`Cause::lines`].
    pub(crate) fn lines(&self) -> &[u32] {
        self.own_cause().map_or(&[], |cause| &cause.lines)
    }

    /// The rule of its cause, with the remedy.
    pub(crate) fn remedy(&self) -> Option<RuleWithRemedy> {
        if let State::Failed { .. } = self.state {
            let rule = RUN_FAILED.name.to_string();
            let remedy = RUN_FAILED.remedy.to_string();
            return Some(RuleWithRemedy { rule, waiver: None, remedy });
        }
        self.own_cause()?.remedy.clone()
    }

    fn own_cause(&self) -> Option<&Cause> {
        let run = self.finished()?;
        run.causes.iter().find(|cause| Some(&cause.name) == run.cause.as_ref())
    }

    pub(crate) fn has_evidence(&self) -> bool {
        self.finished().is_some_and(|run| run.has_evidence)
    }

    pub(crate) fn has_run(&self) -> bool {
        !matches!(self.state, State::NotRun)
    }

    /// The verdict, or the reason why there is none.
    pub(crate) fn word(&self) -> &'static str {
        match &self.state {
            State::NotRun => "not run",
            state => state.result().word(),
        }
    }

    /// The reason why the run is not valid, in one line without control characters. Of the lines of
    /// a log, only the last one remains, with the indented remarks that follow it.
    pub(crate) fn reason(&self) -> Option<String> {
        let reason = match &self.state {
            State::NotRun => None,
            State::Failed { error, .. } => Some(error),
            State::Finished(finished) => finished.reason.as_ref(),
        };
        let lines: Vec<&str> = reason?.lines().collect();
        let (first, rest) = lines.split_first()?;
        let last = rest.iter().rposition(|line| !line.starts_with("  ")).unwrap_or(0);
        let end: Vec<&str> = rest[last..].iter().map(|line| line.trim_start()).collect();
        Some(format!("{first} {}", end.join("; ")).trim_end().replace(char::is_control, " "))
    }

    /// The command that repeats the run as closely as possible.
    pub(crate) fn replay(&self) -> &str {
        match &self.state {
            State::Finished(finished) => &finished.replay,
            State::NotRun | State::Failed { .. } => &self.command,
        }
    }
}

#[cfg(test)]
impl Row {
    /// Creates a row without a run, for tests.
    pub(crate) fn made(seed: u64, state: State) -> Row {
        Row { seed, command: format!("checker run --seed {seed}"), took: Duration::ZERO, state }
    }
}

#[cfg(test)]
impl From<Verdict> for State {
    fn from(verdict: Verdict) -> State {
        let (replay, text) = Default::default();
        State::Finished(Finished {
            causes: Vec::new(),
            is_accepted: false,
            verdict,
            lacks_only_coverage: false,
            has_evidence: verdict.is_accusation(),
            operations: 0,
            faults: (0, 0),
            reason: None,
            cause: None,
            caveat: None,
            dir: RunDir::at(std::path::Path::new("")),
            replay,
            text,
        })
    }
}

#[cfg(test)]
impl State {
    pub(crate) fn failed(error: String) -> State {
        State::Failed { error, exit_code: crate::exit_code::CHECKER_FAILED, is_fatal: false }
    }
}
