//! The page that lists the runs of a store.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};

use minijinja::context;
use minijinja::value::Serde;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use quorate_consistency::page::cut;
use serde::Serialize;
use serde_json::Value as Json;

use super::template;
use crate::plan::Plan;
use crate::storage::{Found, Label, REPORT, RESULTS, Results, SUMMARY, replace_file, upgrade};

/// The most runs in the list; the latest ones.
const RUNS_MAX: usize = 500;

const REASON_CHARS_MAX: usize = 200;

/// The file in a store with the list of its runs.
pub(crate) const INDEX: &str = "runs.html";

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
    /// Why it is not valid.
    reason: String,
}

/// The runs of one test, the latest first.
#[derive(Serialize)]
struct Group<'a> {
    label: &'a str,
    /// As in `1 invalid, 2 valid`.
    counts: String,
    rows: Vec<&'a Row>,
}

/// Returns the page as HTML. Leaves out runs that cannot be read. `has_summary`: whether it can link to that.
pub(crate) fn list_runs(store: &Path, has_summary: bool) -> String {
    let mut found = Found::default();
    let error = found.add(store).err().map(|error| error.to_string());
    let has_campaigns = !found.journals.is_empty();
    let mut dirs = found.runs;
    // The directory of a run is named after its start time.
    dirs.sort_by(|one, other| other.file_name().cmp(&one.file_name()));
    let rows = Vec::from_iter(dirs.iter().take(RUNS_MAX).filter_map(|dir| row(store, dir)));

    let more = dirs.len() - rows.len();
    template::render_page(
        "runs.html",
        context! { groups => Serde(groups(&rows)), more, error, has_summary => has_campaigns && has_summary },
    )
}

/// Writes the page into the store, and returns its path.
pub(crate) fn write_list(store: &Path) -> io::Result<PathBuf> {
    let file = store.join(INDEX);
    replace_file(&file, &list_runs(store, store.join(SUMMARY).exists())).map(|()| file)
}

/// The address of a path below `store`, for a page in that directory.
pub(crate) fn address(store: &Path, path: &Path) -> Option<String> {
    Some(utf8_percent_encode(path.strip_prefix(store).ok()?.to_str()?, ESCAPED).to_string())
}

fn row(store: &Path, dir: &Path) -> Option<Row> {
    let test = Plan::read(dir).ok()?;
    let results = Results::read(dir).ok();
    let name = dir.file_name()?.to_str()?;
    Some(Row {
        address: address(store, dir)?,
        has_report: dir.join(REPORT).exists(),
        started: start_time(name).unwrap_or(name.to_string()),
        verdict: results.as_ref().map_or("unfinished", |results| results.verdict.name()),
        label: Label::of(&test).to_string(),
        nodes: test.target.nodes,
        faults: quorate_harness::faults::Kind::join(&test.faults.kinds, ", "),
        operations: results.map_or(0, |results| results.totals.invoked),
        seed: test.seed,
        reason: reason(dir).unwrap_or_default(),
    })
}

/// Takes the time from the name of a run. The results of a deterministic run have only a virtual one.
fn start_time(name: &str) -> Option<String> {
    let (day, time) = name.get(..15)?.split_once('T')?;
    if day.len() != 8 || !day.bytes().chain(time.bytes()).all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    Some(format!(
        "{}-{}-{} {}:{}:{}",
        &day[..4],
        &day[4..6],
        &day[6..],
        &time[..2],
        &time[2..4],
        &time[4..]
    ))
}

fn reason(dir: &Path) -> Option<String> {
    let results: Json = serde_json::from_slice(&fs::read(dir.join(RESULTS)).ok()?).ok()?;
    let text =
        results["findings"][0]["text"].as_str().or_else(|| upgrade::first_reason(&results))?;
    Some(cut(text, REASON_CHARS_MAX))
}

/// The groups are in the order of their latest runs.
fn groups(rows: &[Row]) -> Vec<Group<'_>> {
    let mut groups: Vec<Group<'_>> = Vec::new();
    for Row { label, .. } in rows {
        if groups.iter().any(|group| group.label == label) {
            continue;
        }
        let rows = Vec::from_iter(rows.iter().filter(|row| row.label == *label));
        let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
        for row in &rows {
            *counts.entry(row.verdict).or_default() += 1;
        }
        let counts =
            Vec::from_iter(counts.iter().map(|(verdict, count)| format!("{count} {verdict}")));
        groups.push(Group { label, counts: counts.join(", "), rows });
    }
    groups
}
