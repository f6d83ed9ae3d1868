//! The timeline of a run: its faults, logs, messages and writes, and the operations of its counterexample,
//! all on the clock of its history.
//!
//! ```text
//!   history, results ─┐
//!   logs ─────────────┼─► rows ─► mark values ─► fold routine ─┬─► timeline.txt   all rows
//!   capture, journal ─┘                                        └─► the page       those that fit
//! ```

use std::path::Path;
use std::time::UNIX_EPOCH;

use quorate_client::wire::Importance;

use super::contents::Contents;
use crate::capture::{self, Fate};
use crate::exit_code::Verdict;
use crate::storage::Error;

mod events;
mod frames;
mod journal;
mod last_trace;
mod log_lines;
mod overtaking;
mod payload;
mod routine;
mod text;
mod values;
mod view;

pub(super) use view::View;

/// The column of all clients. Those of the nodes follow.
const CLIENTS: usize = 0;

/// The name of the column of all services of Maelstrom.
const SERVICES: &str = "services";

/// Whether the bytes of messages and writes are shown. They may be secret.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Payloads {
    Shown,
    Hidden,
}

pub(super) struct Timeline {
    columns: Columns,
    /// What follows the name of each node in the head of its column.
    roles: Vec<String>,
    /// Ascending by time.
    rows: Vec<Row>,
    /// The time of the failure, and the start of its outage if it is one. The page opens at the earlier one.
    /// A valid run has its first fault in place of a failure.
    focus_ns: i64,
    outage_ns: Option<i64>,
    /// The values of the counterexample; at most as many as [`Row::values`] has bits.
    values: Vec<String>,
    /// Sentences about what the rows lack.
    notes: Vec<String>,
    has_messages: bool,
    is_valid: bool,
    payloads: Payloads,
}

/// The names of the columns.
struct Columns(Vec<String>);

struct Row {
    time_ns: i64,
    kind: Kind,
    /// Its column, and that of the receiver of a message. Events of the whole cluster have none.
    from: Option<usize>,
    to: Option<usize>,
    /// What has happened, without the fate and the payload.
    text: String,
    /// Of a message or a write: its fate, and the delay of that in microseconds.
    fate: Option<(Fate, u64)>,
    /// Of a message: its number, and that of a later one that has arrived before it.
    number: u64,
    overtaken_by: Option<u64>,
    /// Of a packet of TCP: the ports of its connection.
    connection: Option<(u16, u16)>,
    /// The bytes, or the words that the system has for them.
    payload: Vec<u8>,
    /// Present if the payload is in words.
    importance: Option<Importance>,
    /// One bit for each of [`Timeline::values`] that it contains.
    values: u8,
    /// Whether the page folds it.
    is_routine: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Kind {
    Fault,
    /// An operation of the counterexample, or a finding.
    Violation,
    Log,
    /// A reading of the leader.
    ProgressClaim,
    Message,
    /// The end of the way of a late message.
    Arrival,
    Write,
}

impl Timeline {
    /// `None` for a valid run without a record of messages.
    pub(super) fn of(
        dir: &Path,
        contents: &Contents<'_>,
        payloads: Payloads,
    ) -> Result<Option<Timeline>, Error> {
        let capture = capture::read(dir);
        let has_messages = capture.is_some() || journal::exists(dir);
        let is_valid = contents.results.verdict == Verdict::Valid && contents.violations.is_empty();
        if is_valid && !has_messages {
            return Ok(None);
        }

        let violation_ns = contents.violations.first().map(|violation| violation.to_ns);
        let outage_ns = match contents.results.findings.first() {
            Some(finding) if violation_ns.is_none() => finding.since_ns,
            _ => None,
        };
        let failure_ns = violation_ns.or(contents.results.failure_ns()).unwrap_or(contents.end_ns);
        let first_fault_ns = contents.results.faults.first().map_or(0, |fault| fault.started);
        let nodes = contents.test.target.ids().into_iter().map(|id| format!("n{}", id.0));
        let roles = contents.test.target.roles();
        let mut timeline = Timeline {
            roles: contents.test.target.ids().iter().map(|id| roles.suffix(&[id.0])).collect(),
            columns: Columns([String::from("clients")].into_iter().chain(nodes).collect()),
            rows: Vec::new(),
            focus_ns: if is_valid { first_fault_ns as i64 } else { failure_ns as i64 },
            outage_ns: outage_ns.map(|time_ns| time_ns as i64),
            values: Vec::new(),
            notes: Vec::new(),
            has_messages,
            is_valid,
            payloads,
        };

        let origin_ns =
            contents.started_at.duration_since(UNIX_EPOCH).unwrap_or_default().as_nanos() as i64;
        // With whole microseconds, a time and a delay add up to the time of the arrival.
        let origin_ns = origin_ns / 1_000 * 1_000;
        timeline.add_events(contents);
        timeline.add_logs(dir, contents)?;
        match capture {
            Some(capture) => timeline.add_frames(capture, contents, origin_ns),
            None if !has_messages => timeline.notes.extend(how_to_record(contents)),
            None => {}
        }
        timeline.add_journal(dir, origin_ns)?;
        let services = timeline.columns.0.iter().position(|name| name == SERVICES);
        overtaking::mark(&mut timeline.rows, services);
        timeline.rows.sort_by_key(|row| row.time_ns);
        // Logs and the page have only microseconds.
        let times_ns = timeline.rows.iter_mut().map(|row| &mut row.time_ns);
        for time_ns in times_ns.chain([&mut timeline.focus_ns]).chain(&mut timeline.outage_ns) {
            *time_ns = (*time_ns + 500).div_euclid(1_000) * 1_000;
        }

        timeline.mark_values(contents)?;
        let starts = contents.stops.iter().filter(|stop| !stop.is_pause);
        let starts = starts.map(|stop| (stop.from_ns as i64, timeline.columns.of_node(stop.node)));
        routine::mark(&mut timeline.rows, starts.collect());
        Ok(Some(timeline))
    }

    /// Adds a message, just after another row for its arrival if that is late.
    fn add_message(&mut self, row: Row) {
        if let Some((Fate::Late, delay_us)) = row.fate {
            self.rows.push(Row {
                time_ns: row.time_ns + delay_us as i64 * 1_000,
                kind: Kind::Arrival,
                text: row.text.clone(),
                payload: row.payload.clone(),
                ..row
            });
        }
        self.rows.push(row);
    }

    /// The sender and the receiver of a row in words: `n1 -> n2`.
    fn source(&self, row: &Row) -> String {
        let names = &self.columns.0;
        match (row.from, row.to) {
            (Some(from), Some(to)) => format!("{} -> {}", names[from], names[to]),
            (Some(from), None) => names[from].clone(),
            (None, _) => String::new(),
        }
    }
}

impl Columns {
    fn of_node(&self, node: u16) -> Option<usize> {
        let name = format!("n{node}");
        self.0.iter().position(|column| *column == name)
    }
}

impl Row {
    fn new(time_ns: i64, kind: Kind, from: Option<usize>, text: String) -> Row {
        Row {
            time_ns,
            kind,
            from,
            to: None,
            text,
            fate: None,
            number: 0,
            overtaken_by: None,
            connection: None,
            payload: Vec::new(),
            importance: None,
            values: 0,
            is_routine: false,
        }
    }

    fn fate(&self) -> Option<Fate> {
        self.fate.map(|(fate, _)| fate)
    }

    /// Its fate in words; empty if it has none.
    fn label(&self) -> String {
        let Some((fate, delay_us)) = self.fate else { return String::new() };
        let sent_s = (self.time_ns - delay_us as i64 * 1_000) as f64 / 1e9;
        let words = match fate {
            _ if self.kind == Kind::Arrival => format!("arrives late, sent at {sent_s:.6} s"),
            Fate::Copied => format!("a copy arrives, sent at {sent_s:.6} s"),
            Fate::Delivered if delay_us < 500 => String::from("delivered"),
            _ => fate.with_delay(delay_us).to_string(),
        };
        match self.overtaken_by {
            Some(number) => format!("{words}, overtaken by #{number}"),
            None => words,
        }
    }

    /// The time at which its fate was decided.
    fn decided_ns(&self) -> i64 {
        self.time_ns + self.fate.map_or(0, |(_, delay_us)| delay_us as i64 * 1_000)
    }

    fn has_client(&self) -> bool {
        self.from == Some(CLIENTS) || self.to == Some(CLIENTS)
    }
}

fn how_to_record(contents: &Contents<'_>) -> Option<String> {
    let Contents { test, results, .. } = contents;
    if test.target.is_running() || test.target.is_without_sandbox() {
        return None;
    }
    let option = if test.time.is_virtual() || test.target.maelstrom().is_some() {
        ""
    } else {
        " --deterministic"
    };
    Some(format!(
        "This run has no record of its messages. A replay has one: `{}{option}`",
        results.replay
    ))
}
