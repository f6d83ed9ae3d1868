//! The page that lists the runs of a store.

use std::path::Path;

use minijinja::value::Serde;
use minijinja::{Value as Safe, context};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Serialize;

use super::template;
use crate::records::{Label, REPORT, Results, Settings};
use crate::summary;

/// The most runs in the list; the latest ones.
const RUNS_MAX: usize = 500;

const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'/').remove(b'.').remove(b'-');

#[derive(Serialize)]
struct Row {
    /// The address of its directory.
    address: String,
    has_report: bool,
    started: String,
    verdict: &'static str,
    label: String,
    nodes: u16,
    faults: String,
    operations: u64,
    seed: u64,
}

/// Returns the page as HTML. Leaves out runs that cannot be read.
pub fn list_runs(store: &Path) -> String {
    let mut dirs = Vec::new();
    let error = summary::find(store, &mut dirs).err().map(|error| error.to_string());
    // The directory of a run is named after its start time.
    dirs.sort_by(|one, other| other.file_name().cmp(&one.file_name()));
    let row = |dir: &Path| {
        let (test, results) = (Settings::read(dir).ok()?, Results::read(dir).ok());
        let started = results
            .as_ref()
            .and_then(|it| it.begun_at.get(..19))
            .filter(|_| test.deterministic.is_none());
        Some(Row {
            address: utf8_percent_encode(dir.strip_prefix(store).ok()?.to_str()?, ESCAPED)
                .to_string(),
            has_report: dir.join(REPORT).exists(),
            started: started.or(dir.file_name()?.to_str())?.to_string(),
            verdict: results.as_ref().map_or("unfinished", |it| it.verdict.name()),
            label: Label::of(&test).to_string(),
            nodes: test.nodes,
            faults: crate::faults::Kind::join(&test.nemesis, ", "),
            operations: results.map_or(0, |it| it.totals.invoked),
            seed: test.seed,
        })
    };
    let rows = Vec::from_iter(dirs.iter().take(RUNS_MAX).filter_map(|dir| row(dir)));
    let (style, more) =
        (Safe::from_safe_string(template::STYLE.to_string()), dirs.len() - rows.len());
    template::render("runs.html", context! { style, rows => Serde(rows), more, error })
}
