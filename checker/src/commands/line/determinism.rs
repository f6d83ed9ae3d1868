//! The options of `checker run` for deterministic runs.

use std::path::PathBuf;
use std::time::{Duration, UNIX_EPOCH};

use clap::Args;
use quorate_terminal::duration::seconds;

use crate::plan::{DATE_S_MAX, Determinism};

#[derive(Args, Clone)]
#[command(next_help_heading = "Deterministic runs (docs/tasks/replay.md)")]
pub(super) struct DeterminismLine {
    /// Run all programs one thread at a time, in virtual time, so that the same seed gives the same run
    #[arg(long)]
    pub deterministic: bool,

    /// Give the programs only PATH, HOME, LANG, TZ and the variables that the description names, so that
    /// the run repeats wherever those of the description are set
    #[arg(long, requires = "deterministic", conflicts_with = "replay")]
    pub clean_env: bool,

    /// Freeze the nodes of a replay at this time of its history, until Enter or SIGINT; in seconds, or as in 1500ms
    #[arg(long, value_name = "TIME", allow_negative_numbers = true, conflicts_with = "shrink", value_parser = |text: &str| seconds(text, 0.0..=YEAR_S))]
    pub stop_at: Option<Duration>,

    /// Write the system calls of a replay to FILE [default: calls.txt in the directory of the replay]
    #[arg(long, value_name = "FILE", conflicts_with = "shrink")]
    pub trace_calls: Option<Option<PathBuf>>,

    /// Let clock faults change the rate of the monotonic clock, in place of the time of day
    #[arg(long, requires = "deterministic", conflicts_with = "replay")]
    monotonic: bool,

    /// The virtual date at the start, on which certificates must be valid [default: 2027-01-15]
    #[arg(long, value_name = "DATE", requires = "deterministic", conflicts_with = "replay", value_parser = date)]
    date: Option<u64>,
}

impl DeterminismLine {
    /// Fails if an option is only for a replay. Clap does not require an argument that conflicts with a given one.
    pub(crate) fn check_without_replay(&self) -> Result<(), String> {
        let options =
            [("--stop-at", self.stop_at.is_some()), ("--trace-calls", self.trace_calls.is_some())];
        options.into_iter().find(|(_, is_given)| *is_given).map_or(Ok(()), |(name, _)| {
            Err(format!(
                "{name} is for a replay; run the test with --deterministic, and then use --replay"
            ))
        })
    }

    /// `None` unless one of these options was given.
    pub(super) fn settings(&self) -> Option<Determinism> {
        (self.deterministic || self.stop_at.is_some() || self.trace_calls.is_some()).then(|| {
            Determinism {
                date_s: self.date.unwrap_or(Determinism::usual().date_s),
                sets_monotonic_clock: self.monotonic,
                ..Determinism::default()
            }
        })
    }
}

/// The longest time that an option may name, in seconds.
const YEAR_S: f64 = 366.0 * 86_400.0;

/// Parses the time of a campaign.
pub(super) fn budget(text: &str) -> Result<Duration, String> {
    seconds(text, 0.001..=YEAR_S)
}

fn date(text: &str) -> Result<u64, &'static str> {
    let time = humantime::parse_rfc3339(&format!("{text}T00:00:00Z")).ok();
    let seconds =
        time.and_then(|time| time.duration_since(UNIX_EPOCH).ok()).map(|time| time.as_secs());
    seconds
        .filter(|seconds| (946_684_800..DATE_S_MAX).contains(seconds))
        .ok_or("expected a day from 2000 to 2199, as in 2027-01-15")
}
