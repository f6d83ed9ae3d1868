//! The output of a run: its text for the terminal, and its files. Nothing here changes a verdict.

use crate::checking::CheckedFile;
use crate::plan::{Plan, Policy};
use crate::storage::RunDir;
use crate::verdict::Outcome;
use crate::verdict::record::RunRecord;

mod causes;
#[cfg(test)]
mod crash_tests;
mod disks;
mod excerpts;
mod files;
mod introduction;
mod maelstrom;
mod progress;
mod reasons;
mod remedies;
mod running_cluster;
mod schedule;
mod sentences;
mod shortage;
mod status_line;
#[cfg(test)]
mod tests;
mod text;

pub(crate) use causes::{KINDS_OF_LOSS, LOST_DATA, cause_so_far};
pub(crate) use introduction::{introduction, search_introduction};
pub(crate) use running_cluster::{announce_own_data, clean_command, not_tested};
pub(crate) use status_line::{StatusLine, load_state};

/// A run with its outcome.
pub(crate) struct Output<'a> {
    pub plan: &'a Plan,
    pub policy: &'a Policy,
    pub dir: &'a RunDir,
    /// The command that replays the run.
    pub replay: &'a str,
    pub record: &'a RunRecord,
    /// `None` if the run has no history that could be checked.
    pub checked: Option<&'a CheckedFile<'a>>,
    pub outcome: &'a Outcome,
}

/// A time of the history, or a duration, as in `1.5 s`.
fn seconds(ns: u64) -> String {
    format!("{:.1} s", ns as f64 / 1e9)
}
