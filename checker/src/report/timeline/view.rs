//! The part of a timeline that fits into a page.
//!
//! The page holds up to 1.5 MB of rows.

use std::collections::{BTreeMap, BTreeSet};

use quorate_client::wire::Importance;
use quorate_consistency::page::cut;
use serde::Serialize;

use super::last_trace::TRACE_CHARS_MAX;
use super::text::PAYLOAD_CHARS_MAX;
use super::{CLIENTS, Kind, Payloads, Row, Timeline};
use crate::capture::Fate;
use crate::report::contents::Contents;

/// The room in the page for the rows that it shows at first, and that for routine ones.
const NOTABLE_BYTES_MAX: usize = 800_000;
const ROUTINE_BYTES_MAX: usize = 700_000;

/// The most characters of the payload of a routine row, and of the text of any row.
const ROUTINE_CHARS_MAX: usize = 160;
const TEXT_CHARS_MAX: usize = 1_800;

/// The most rows in the list of a value, and the characters of their payloads.
const VALUE_ROWS_MAX: usize = 40;
const VALUE_CHARS_MAX: usize = 200;

#[derive(Serialize)]
pub(in crate::report) struct View {
    /// For the script, as JSON.
    #[serde(skip)]
    pub drawing: Drawing,
    notes: Vec<String>,
    has_messages: bool,
    has_writes: bool,
    values: Vec<ValueTrace>,
    /// The title and the rows of the last trace.
    last_trace: Option<(String, Vec<ValueRow>)>,
}

#[derive(Serialize)]
pub(in crate::report) struct Drawing {
    columns: Vec<String>,
    roles: Vec<String>,
    focus_us: i64,
    /// Whether the rows after the focus matter more than those before it.
    looks_ahead: bool,
    values: Vec<String>,
    /// The command that replays the run, if `--stop-at` works for it.
    replay: Option<String>,
    /// The times in which a node did not run: its column, the start and the end in microseconds, and a word.
    stops: Vec<(usize, u64, u64, &'static str)>,
    rows: Vec<DrawnRow>,
    /// Number of the rows after the last one that are left out.
    omitted_after: usize,
}

/// The time in microseconds, the kind, the two columns, the class and the words of the fate, the text, whether it
/// is routine, and the number of the rows just before it that are left out.
#[derive(Serialize)]
struct DrawnRow(
    i64,
    &'static str,
    Option<usize>,
    Option<usize>,
    &'static str,
    String,
    String,
    u8,
    usize,
);

/// The sends and the writes that contain a value.
#[derive(Serialize)]
struct ValueTrace {
    value: String,
    /// For each node, the fates of its writes of the value. Empty if no write at all was recorded.
    disks: Vec<(String, String)>,
    rows: Vec<ValueRow>,
    omitted: usize,
}

#[derive(Serialize)]
struct ValueRow {
    time_ns: i64,
    source: String,
    class: &'static str,
    fate: String,
    text: String,
}

impl Timeline {
    pub(in crate::report) fn view(&self, contents: &Contents<'_>) -> View {
        let has_writes = self.rows.iter().any(|row| row.kind == Kind::Write);
        let mut drawing = self.drawing(contents);
        let mut notes = self.notes.clone();
        if self.payloads == Payloads::Hidden {
            notes.push(String::from(
                "The bytes of messages and writes are left out; a replay shows them.",
            ));
        }
        if drawing.rows.len() < self.rows.len() {
            notes.push(format!(
                "The page and its filter have the {} rows that are nearest to the faults and the violation; timeline.txt has all {}.",
                drawing.rows.len(),
                self.rows.len()
            ));
        }
        if contents.test.time.is_virtual() {
            drawing.replay = Some(contents.results.replay.clone());
        }

        let count = if self.has_messages { self.values.len() } else { 0 };
        let values = (0..count).map(|number| self.trace(number, has_writes)).collect();
        let last_trace = self.last_trace().map(|trace| {
            let listed = |row: &&Row| ValueRow {
                fate: self.label_at_violation(row),
                ..self.listed(row, 1, TRACE_CHARS_MAX)
            };
            (trace.title, trace.rows.iter().map(listed).collect())
        });
        View { drawing, notes, has_messages: self.has_messages, has_writes, values, last_trace }
    }

    fn drawing(&self, contents: &Contents<'_>) -> Drawing {
        let mut rows = Vec::new();
        let mut next = 0;
        for (at, mut row) in self.fitting_rows() {
            row.8 = at - next;
            rows.push(row);
            next = at + 1;
        }
        let stops = contents.stops.iter().filter_map(|stop| {
            let column = self.columns.of_node(stop.node)?;
            let to_ns = self
                .first_activity(column, stop.from_ns)
                .map_or(stop.to_ns, |ns| ns.min(stop.to_ns));
            Some((column, stop.from_ns / 1_000, to_ns / 1_000, stop.word()))
        });
        Drawing {
            columns: self.columns.0.clone(),
            roles: self.roles.clone(),
            focus_us: self.outage_ns.unwrap_or(self.focus_ns) / 1_000,
            looks_ahead: self.outage_ns.is_some() || self.is_valid,
            values: self.values.clone(),
            replay: None,
            stops: stops.collect(),
            rows,
            omitted_after: self.rows.len() - next,
        }
    }

    /// The time at which a node that was stopped at `stopped_ns` is next seen to run. That may be before its
    /// fault is healed, because the fault may strike again during the recovery.
    fn first_activity(&self, column: usize, stopped_ns: u64) -> Option<u64> {
        /// The last lines of a node may reach its log this much later.
        const LAG_NS: u64 = 50_000_000;
        let first = self.rows.partition_point(|row| row.time_ns < (stopped_ns + LAG_NS) as i64);
        let is_activity = |row: &&Row| match row.kind {
            Kind::Log | Kind::Write => true,
            Kind::Message => !row.payload.is_empty() && row.fate() != Some(Fate::Copied),
            _ => false,
        };
        let mut of_node = self.rows[first..].iter().filter(|row| row.from == Some(column));
        of_node.find(is_activity).map(|row| row.time_ns as u64)
    }

    /// The rows for the page by their positions: first the faults and the findings, and then the rows that are
    /// nearest to one of these.
    fn fitting_rows(&self) -> BTreeMap<usize, DrawnRow> {
        let is_central = |row: &Row| matches!(row.kind, Kind::Fault | Kind::Violation);
        let events = self
            .rows
            .iter()
            .filter(|row| is_central(row) && (self.is_valid || row.time_ns <= self.focus_ns));
        let moments = BTreeSet::from_iter(events.map(|row| row.time_ns).chain([self.focus_ns]));
        let rank = |row: &Row| {
            let next =
                moments.range(row.time_ns..).next().map(|moment| moment.abs_diff(row.time_ns));
            let previous =
                moments.range(..row.time_ns).next_back().map(|moment| moment.abs_diff(row.time_ns));
            // In a long run, the events near the failure count more.
            let distance_ns = next.into_iter().chain(previous).min().unwrap_or(0);
            let failure_ns = self.outage_ns.unwrap_or(self.focus_ns);
            (!is_central(row), row.values == 0, distance_ns + row.time_ns.abs_diff(failure_ns) / 10)
        };
        let mut order = Vec::from_iter(0..self.rows.len());
        order.sort_by_cached_key(|at| rank(&self.rows[*at]));

        let mut fitting = BTreeMap::new();
        for (is_routine, mut room_bytes) in [(false, NOTABLE_BYTES_MAX), (true, ROUTINE_BYTES_MAX)]
        {
            for &at in order.iter().filter(|at| self.rows[**at].is_routine == is_routine) {
                let row = self.drawn(&self.rows[at]);
                let size_bytes = crate::report::embedded::inert(&row).len();
                let Some(left_bytes) = room_bytes.checked_sub(size_bytes) else { break };
                room_bytes = left_bytes;
                fitting.insert(at, row);
            }
        }
        fitting
    }

    fn drawn(&self, row: &Row) -> DrawnRow {
        let chars_max = if row.is_routine { ROUTINE_CHARS_MAX } else { PAYLOAD_CHARS_MAX };
        DrawnRow(
            row.time_ns.div_euclid(1_000),
            row.kind.name(),
            row.from,
            row.to,
            class_of(row),
            row.label(),
            cut(&self.description(row, u8::MAX, chars_max), TEXT_CHARS_MAX),
            row.is_routine.into(),
            0,
        )
    }

    fn trace(&self, number: usize, has_writes: bool) -> ValueTrace {
        let bit = 1 << number;
        let is_later_reply = |row: &Row| row.time_ns > self.focus_ns && row.has_client();
        let all = Vec::from_iter(
            self.rows.iter().filter(|row| row.values & bit != 0 && !is_later_reply(row)),
        );

        // Replies to readers and repeated sends would crowd out the others, so each link gets its turn.
        let mut counts = BTreeMap::new();
        let mut ranked = Vec::new();
        for (at, row) in all.iter().enumerate() {
            let count =
                counts.entry((row.kind.name(), row.from, row.to, class_of(row))).or_insert(0);
            *count += if row.to == Some(CLIENTS) { 4 } else { 1 };
            ranked.push((row.time_ns > self.focus_ns, *count, at));
        }
        ranked.sort_unstable();
        let shown =
            BTreeSet::from_iter(ranked.into_iter().take(VALUE_ROWS_MAX).map(|(_, _, at)| at));

        let nodes = if has_writes { CLIENTS + 1..self.columns.0.len() } else { 0..0 };
        ValueTrace {
            value: self.values[number].clone(),
            disks: nodes
                .map(|column| (self.columns.0[column].clone(), self.on_disk(&all, column)))
                .collect(),
            omitted: all.len() - shown.len(),
            rows: shown.into_iter().map(|at| self.listed(all[at], bit, VALUE_CHARS_MAX)).collect(),
        }
    }

    fn listed(&self, row: &Row, bit: u8, chars_max: usize) -> ValueRow {
        ValueRow {
            time_ns: row.time_ns,
            source: self.source(row),
            class: class_of(row),
            fate: if row.kind == Kind::Log { String::from("logged") } else { row.label() },
            text: self.description(row, bit, chars_max),
        }
    }

    /// The fates of the writes of a node among `rows` until the violation, in words.
    fn on_disk(&self, rows: &[&Row], column: usize) -> String {
        let mut fates = Vec::new();
        for row in rows {
            let Some(fate) = row.fate() else { continue };
            if row.kind != Kind::Write || row.from != Some(column) || row.time_ns > self.focus_ns {
                continue;
            }
            let word = match fate {
                Fate::RenameUndone if row.decided_ns() > self.focus_ns => "written",
                _ if row.decided_ns() > self.focus_ns => "not synced",
                Fate::Synced => "synced",
                Fate::Lost => "lost",
                Fate::PartlyLost => "partly lost",
                Fate::SyncFailed => "sync failed",
                Fate::Replaced => "overwritten or deleted",
                Fate::RenameUndone => "rename undone",
                Fate::Survived => "kept without a sync",
                _ => "not synced",
            };
            if !fates.contains(&word) {
                fates.push(word);
            }
        }
        if fates.is_empty() { String::from("no write found") } else { fates.join(", ") }
    }
}

/// The class of a row in the style sheet.
fn class_of(row: &Row) -> &'static str {
    match row.fate() {
        Some(Fate::Delivered) if row.overtaken_by.is_some() => "late",
        Some(Fate::Delivered) if row.importance == Some(Importance::Notable) => "notable",
        Some(Fate::Dropped) => "dropped",
        Some(Fate::Late) => "late",
        Some(Fate::Copied) => "copied",
        Some(fate) if fate.is_loss() || fate == Fate::Damaged => "lost",
        _ => "",
    }
}
