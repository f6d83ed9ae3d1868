//! The table of rules for many runs. The first row that applies gives the exit code. The manual has the
//! same table.

use crate::exit_code::Verdict;
use crate::exit_code::Verdict::{Crashed, Invalid, Unknown, Unproven, Unreadable, Vacuous};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Rule {
    pub name: &'static str,
    /// Of a campaign or a search; `None` if that has failed.
    pub verdict: Option<Verdict>,
    pub verdict_of_summary: Verdict,
    pub condition: &'static str,
}

/// Defines a constant for each rule, and the list of all.
macro_rules! rules {
    ($($constant:ident, $name:literal, $verdict:expr, $of_summary:expr, $condition:literal;)*) => {
        $(pub(crate) const $constant: Rule = Rule {
            name: $name, verdict: $verdict, verdict_of_summary: $of_summary, condition: $condition,
        };)*

        pub(crate) const ALL: &[Rule] = &[$($constant),*];
    };
}

rules! {
    RUN_UNPROVEN, "run-unproven", Some(Unproven), Unproven,
        "the checker failed in a run";
    RUN_INVALID, "run-invalid", Some(Invalid), Invalid,
        "a run is invalid";
    RUN_FAILED, "run-failed", None, Crashed,
        "a run has no verdict, for example because a node did not start";
    RUN_CRASHED, "run-crashed", Some(Crashed), Crashed,
        "a run crashed";
    FILE_UNREADABLE, "file-unreadable", Some(Unreadable), Unreadable,
        "a summary cannot read a result, or the first line of a journal";
    RUN_UNKNOWN, "run-unknown", Some(Unknown), Unknown,
        "a run is unknown";
    RUN_VACUOUS, "run-vacuous", Some(Vacuous), Vacuous,
        "a run is vacuous; in a search, for another reason than its coverage";
    BUILD_CHANGED, "build-changed", Some(Vacuous), Vacuous,
        "a program or a file of the test changed while the seeds ran";
    NOT_STARTED, "not-started", Some(Vacuous), Vacuous,
        "the first run of a search did not start, or did not end in time";
    NO_VALID_RUN, "no-valid-run", Some(Vacuous), Vacuous,
        "no run is valid";
    INTERRUPTED, "interrupted", Some(Vacuous), Vacuous,
        "the campaign was interrupted. A summary sees only its missing seeds";
    SEEDS_MISSING, "seeds-missing", Some(Vacuous), Vacuous,
        "`checker summary --complete` lacks a seed or a shard";
    MOSTLY_VACUOUS, "mostly-vacuous", Some(Vacuous), Vacuous,
        "a search has more vacuous seeds than valid ones";
    FEW_SUCCESSES, "few-successes", Some(Vacuous), Vacuous,
        "in a whole search, some function succeeded fewer than five times, or no driver did";
    NO_OVERLAP, "no-overlap", Some(Vacuous), Vacuous,
        "in a whole search, fewer than five operations overlapped another";
    FAULT_MISSING, "fault-missing", Some(Vacuous), Vacuous,
        "a named or essential kind of fault had no effect in any valid seed of a search, or no fault reached some role";
    AIM_UNTESTED, "aim-untested", Some(Vacuous), Vacuous,
        "no valid seed of a whole search has held a fault long enough to test a claim of progress";
    ENDING_MISSING, "ending-missing", Some(Vacuous), Vacuous,
        "an `eventually_` or `finally_` command ended in no seed of a whole campaign, or in no seed \
         of a search that had a fault";
    NOTHING_REACHED, "nothing-reached", Some(Vacuous), Vacuous,
        "a search knows assertions that must be reached, and reached no assertion";
}
