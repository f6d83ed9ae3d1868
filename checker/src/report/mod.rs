//! `report.html`: the results of a run in one file that works without a network.
//!
//! ```text
//!   test.json  history.jsonl  results.json  leaders.jsonl  nodes/N/node.log  capture.pcapng
//!        └──────────┴──────┬──────┴─────────────┴──────────────┴────────────────┘
//!                          ▼
//!                     report.html     verdict, timeline, counterexample, charts, tables, logs
//!                     timeline.txt    all rows of the timeline
//! ```
//! The report depends only on these files, so the same directory always gives the same bytes. All
//! their contents are shown as text, never as markup: see `template.rs`.
//!
//! `histories.rs` makes the page of `checker verify --report` from the same parts.

use std::fs::{self, File};
use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};

use contents::Contents;
use quorate_consistency::history::ReadError;
use quorate_terminal::stdio;

use crate::checking::{self, CheckedFile};
use crate::exit_code::Verdict;
use crate::plan::Plan;
use crate::storage::{self, Error, Results};

mod contents;
mod embedded;
mod graph;
mod histories;
mod leaders;
mod logs;
mod neighbours;
mod operation_list;
mod operations;
mod page;
mod rates;
mod runs;
mod selection;
mod stops;
mod template;
mod timeline;
mod violations;

pub(crate) use histories::Histories;
pub(crate) use leaders::count_elections;
pub(crate) use runs::{INDEX, address, list_runs, write_list};
pub(crate) use template::render_page;
pub(crate) use timeline::Payloads;
use timeline::Timeline;

/// Writes the report of the run in `dir` again and prints its path. Returns `Valid` whatever the
/// verdict on the run is.
pub(crate) fn print(dir: &Path) -> Result<Verdict, Error> {
    let file = rebuild(dir)?;
    let printed = stdio::print(format_args!("{}\n", file.display()));
    printed.map_err(|error| Error::io(Path::new("standard output"), error))?;
    Ok(Verdict::Valid)
}

/// Checks the history of a run again and writes the report. Returns its path.
pub(crate) fn rebuild(dir: &Path) -> Result<PathBuf, Error> {
    rebuild_into(dir, dir, Payloads::Shown)
}

/// As [`rebuild`], but writes the files into the directory `to`.
pub(crate) fn rebuild_into(dir: &Path, to: &Path, payloads: Payloads) -> Result<PathBuf, Error> {
    // Read first, to fail early: the check of the history may take minutes.
    let test = Plan::read_checked(dir)?;
    Results::read(dir)?;
    let file = dir.join(storage::HISTORY);
    let name = file.to_string_lossy();
    let checked = checking::check_file(&test.checking(), &file, &name);
    let checked = checked.map_err(|error| match error {
        ReadError::Io(error) => Error::io(&file, error),
        error => Error::malformed(&file, error),
    })?;
    write_into(dir, &checked, to, payloads)
}

/// Writes the report of a run whose history has just been checked. Returns its path.
pub(crate) fn write(dir: &Path, checked: &CheckedFile<'_>) -> Result<PathBuf, Error> {
    write_into(dir, checked, dir, Payloads::Shown)
}

fn write_into(
    dir: &Path,
    checked: &CheckedFile<'_>,
    to: &Path,
    payloads: Payloads,
) -> Result<PathBuf, Error> {
    let mut contents = Contents::read(dir, checked)?;
    contents.has_capture &= payloads == Payloads::Shown;
    contents.has_journal &= payloads == Payloads::Shown;
    let timeline = Timeline::of(dir, &contents, payloads)?;
    if let Some(timeline) = &timeline {
        let (verdict, sentence, _) = page::headline(&contents);
        let file = to.join(storage::TIMELINE);
        let write = || {
            let mut out = BufWriter::new(File::create(&file)?);
            timeline.write_text(&mut out, &format!("{}: {sentence}", verdict.name()))?;
            out.flush()
        };
        write().map_err(|error| Error::io(&file, error))?;
    }

    let file = to.join(storage::REPORT);
    let page = page::page(dir, &contents, timeline.map(|timeline| timeline.view(&contents)))?;
    fs::write(&file, page).map_err(|error| Error::io(&file, error))?;
    Ok(file)
}
