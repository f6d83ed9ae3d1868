//! The contents of a report, read from the files of a run.

use std::path::{Path, PathBuf};
use std::time::SystemTime;

use quorate_harness::workloads::Origin;

use super::leaders::{self, LeaderRecord, Leaders};
use super::logs::{self, Log};
use super::operations::{self, Span};
use super::rates::Rates;
use super::selection::{self, Selection};
use super::stops::{self, Stop};
use super::violations::{self, ViolationView};
use crate::checking::CheckedFile;
use crate::plan::{Plan, Policy};
use crate::storage::{self, Error, Label, Results};

pub(super) struct Contents<'a> {
    pub checked: &'a CheckedFile<'a>,
    pub test: Plan,
    pub label: Label,
    pub results: Results,
    pub started_at: SystemTime,
    /// Time of the last event, in nanoseconds since the start of the run.
    pub end_ns: u64,
    pub history: PathBuf,
    /// The names of the functions, which `spans` refer to by position.
    pub functions: Vec<String>,
    pub spans: Vec<Span>,
    pub violations: Vec<ViolationView>,
    pub violations_more: u64,
    /// Positions in `spans` of the operations that are part of violations.
    pub core: Vec<usize>,
    pub selection: Selection,
    pub rates: Rates,
    /// The changes of the nodes' claims to lead, and the intervals between them.
    pub readings: Vec<LeaderRecord>,
    pub leaders: Leaders,
    pub stops: Vec<Stop>,
    /// Whether the files with the bytes of messages lie beside the report.
    pub has_capture: bool,
    pub has_journal: bool,
    pub has_schedule: bool,
    pub logs: Vec<Log>,
}

impl Contents<'_> {
    pub(super) fn read<'a>(
        dir: &Path,
        checked: &'a CheckedFile<'a>,
    ) -> Result<Contents<'a>, Error> {
        let test = Plan::read(dir)?;
        let results = Results::read(dir)?;
        let started_at = humantime::parse_rfc3339(&results.begun_at)
            .map_err(|error| Error::malformed(&dir.join(storage::RESULTS), error))?;
        let history = dir.join(storage::HISTORY);
        let usual = test
            .load
            .workload
            .functions
            .iter()
            .filter(|function| function.origin != Origin::Optional);
        let mut functions = Vec::from_iter(usual.map(|function| function.name.into()));
        let spans = operations::read(&history, &mut functions)?;
        let healed = results.faults.iter().map(|fault| fault.healed.unwrap_or(fault.started));
        let ends = spans.iter().map(|span| span.ended).chain(healed);
        // At least a millisecond, so that the charts have a time range.
        let end_ns = ends.max().unwrap_or(0).max(1_000_000);
        let (violations, violations_more) = violations::of(checked);
        let lines = violations.iter().flat_map(|one| &one.lines);
        let core: Vec<usize> = lines.filter_map(|&line| invoked_in(line, &spans)).collect();
        let stops = stops::of(&results.faults, end_ns);
        // Otherwise the record is only a guess, by which no node leads.
        let readings = if test.target.profile().finds_leader {
            leaders::read(dir)?
        } else {
            Default::default()
        };
        Ok(Contents {
            checked,
            started_at,
            end_ns,
            selection: selection::select(&spans, &core, selection::OPERATIONS_MAX),
            rates: Rates::of(&spans, functions.len(), end_ns),
            leaders: Leaders::of(&readings, Policy::of(&test).pace.status_interval, &stops, end_ns),
            readings,
            stops,
            has_journal: dir.join("nodes").join(quorate_systems::maelstrom::journal::FILE).exists(),
            has_schedule: dir.join(storage::SCHEDULE).exists(),
            has_capture: dir.join(crate::capture::FILE).exists(),
            logs: logs::read(dir, &test.target.ids(), started_at)?,
            functions,
            label: Label::of(&test),
            test,
            results,
            history,
            spans,
            violations,
            violations_more,
            core,
        })
    }
}

/// Returns the position in `spans` of the operation that was invoked in `line` of the history.
/// `None` if it was another event.
pub(super) fn invoked_in(line: u32, spans: &[Span]) -> Option<usize> {
    spans.binary_search_by_key(&line, |span| span.line).ok()
}
