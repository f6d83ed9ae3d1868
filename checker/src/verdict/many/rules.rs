//! The rules for many runs, each with its remedy. The first row that applies gives the exit code.

use crate::exit_code::Verdict;
use crate::exit_code::Verdict::{Crashed, Invalid, Unknown, Unproven, Unreadable, Vacuous};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Rule {
    pub name: &'static str,
    /// Of a campaign or a search; `None` if that has failed.
    pub verdict: Option<Verdict>,
    pub verdict_of_summary: Verdict,
    pub condition: &'static str,
    pub remedy: &'static str,
    /// Further paragraphs for `checker explain`; may be empty.
    pub details: &'static str,
}

/// Defines a constant for each rule, and the list of all.
macro_rules! rules {
    ($(
        $constant:ident, $name:literal, $verdict:expr, $of_summary:expr,
        condition: $condition:literal, remedy: $remedy:expr $(, details: $details:literal)?;
    )*) => {
        $(pub(crate) const $constant: Rule = Rule {
            name: $name,
            verdict: $verdict,
            verdict_of_summary: $of_summary,
            condition: $condition,
            remedy: $remedy,
            details: concat!($($details)?),
        };)*

        pub(crate) const ALL: &[Rule] = &[$($constant),*];
    };
}

const SEE_THE_RUN: &str = "follow the remedy of that run";

rules! {
    RUN_UNPROVEN, "run-unproven", Some(Unproven), Unproven,
        condition: "the checker failed in a run",
        remedy: SEE_THE_RUN;
    RUN_INVALID, "run-invalid", Some(Invalid), Invalid,
        condition: "a run is invalid",
        remedy: SEE_THE_RUN;
    RUN_FAILED, "run-failed", None, Crashed,
        condition: "a run has no verdict, as when a node did not start",
        remedy: "remove the cause of that run's error; `checker try` tests a description step by step",
        details: "Wrong arguments end a campaign at once, with the exit code 254.";
    RUN_CRASHED, "run-crashed", Some(Crashed), Crashed,
        condition: "a run crashed",
        remedy: SEE_THE_RUN;
    FILE_UNREADABLE, "file-unreadable", Some(Unreadable), Unreadable,
        condition: "a summary cannot read a result or a journal",
        remedy: "copy that file again, or remove its directory";
    RUN_UNKNOWN, "run-unknown", Some(Unknown), Unknown,
        condition: "a run is unknown",
        remedy: SEE_THE_RUN;
    RUN_VACUOUS, "run-vacuous", Some(Vacuous), Vacuous,
        condition: "a run is vacuous",
        remedy: SEE_THE_RUN,
        details: "A search tolerates a vacuous seed if it lacks nothing but the minimum coverage.";
    BUILD_CHANGED, "build-changed", Some(Vacuous), Vacuous,
        condition: "a program or a file of the test changed while the seeds ran",
        remedy: "run them again, and leave it alone meanwhile. If a node writes it, move it into that node's \
            data directory";
    NOT_STARTED, "not-started", Some(Vacuous), Vacuous,
        condition: "the first run of a search did not start, or did not end in time",
        remedy: "test the description with `checker try`; if the time ran out, raise --for";
    NO_VALID_RUN, "no-valid-run", Some(Vacuous), Vacuous,
        condition: "no run is valid",
        remedy: "follow the remedies of the seeds",
        details: "If no seed of a search ended in time, raise --for, which includes its trial run (\"survey\").";
    INTERRUPTED, "interrupted", Some(Vacuous), Vacuous,
        condition: "the campaign was interrupted",
        remedy: "--resume continues it",
        details: "A summary sees only the missing seeds of such a campaign.";
    SEEDS_MISSING, "seeds-missing", Some(Vacuous), Vacuous,
        condition: "a summary lacks a seed or a shard",
        remedy: "finish each shard with --resume, and merge all of them; --no-complete accepts a part";
    MOSTLY_VACUOUS, "mostly-vacuous", Some(Vacuous), Vacuous,
        condition: "a search has more vacuous seeds than valid ones",
        remedy: "follow the remedies of the seeds";
    CLAIM_UNTESTED, "claim-untested", Some(Vacuous), Vacuous,
        condition: "all seeds together break a rule of coverage, which the output names",
        remedy: "follow the remedy of that rule",
        details: "A shard leaves progress, workloads and test commands to the summary.";
}
