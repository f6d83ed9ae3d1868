//! The output of a run: its text for the terminal, and its files. Nothing here changes a verdict.

use std::collections::BTreeSet;
use std::sync::Mutex;

use quorate_lab::internal::lock::lock;
use quorate_terminal::stdio;

use crate::checking::CheckedFile;
use crate::plan::{Plan, Policy};
use crate::storage::RunDir;
use crate::verdict::Outcome;
use crate::verdict::record::RunRecord;

mod causes;
mod colour;
mod direction;
mod disks;
mod durability;
mod excerpts;
mod files;
mod introduction;
mod maelstrom;
mod progress;
mod reasons;
mod running_cluster;
mod schedule;
mod sentences;
mod status_line;
#[cfg(test)]
mod tests;
mod text;
mod width;

pub(crate) use causes::{KINDS_OF_LOSS, LOST_DATA, cause_so_far};
pub(crate) use colour::{coloured, with_colour};
pub(crate) use direction::{escape_layout_marks, is_layout_mark};
pub(crate) use introduction::{introduction, search_introduction};
pub(crate) use running_cluster::{announce_own_data, clean_command, not_tested};
pub(crate) use status_line::{StatusLine, load_state};
pub(crate) use width::{columns, fits, folded, folded_narration};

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

/// Prints a line that many runs of a campaign may have.
pub(crate) fn print_once(line: String) {
    static PRINTED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    if lock(&PRINTED).insert(line.clone()) {
        stdio::print_error(line);
    }
}

/// A time of the history, or a duration, as in `1.5 s`.
fn seconds(ns: u64) -> String {
    format!("{:.1} s", ns as f64 / 1e9)
}
