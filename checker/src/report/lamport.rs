//! Lays out a Lamport diagram: a vertical line for each node, and a row for each event in the order of time.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::path::Path;
use std::time::UNIX_EPOCH;

use quorate_systems::maelstrom::journal;
use quorate_terminal::counted;
use serde::Serialize;

use super::contents::{Contents, invoked_in};
use super::logs;
use super::messages::{self, Anchor, Focus, Message};
use super::text::cut;
use crate::storage::Error;
use crate::verdict::Verdict;

/// The most operations of a violation whose surroundings are drawn.
const ANCHORS_MAX: usize = 4;

/// With more nodes, only the messages of those in the violation are drawn.
const NODES_MAX: u16 = 5;

/// The most lines of one log in each stretch of the diagram.
const LOG_LINES_MAX: usize = 25;

const BODY_CHARS_MAX: usize = 600;

/// After a longer pause, the diagram has a new stretch.
const PAUSE_US: i64 = 1_000_000;

/// Sizes in pixels: of a row with text, of that of an arrival, and of all columns together.
const ROW: u32 = 20;
const ARRIVAL_ROW: u32 = 8;
const COLUMNS_WIDTH: u32 = 560;

const CLIENTS: &str = "clients";

#[derive(Default, Serialize)]
pub(super) struct Diagram {
    /// Which messages are shown, in words.
    scope: String,
    width: u32,
    height: u32,
    /// The name and the position of each line.
    columns: Vec<(String, u32)>,
    arrows: Vec<Arrow>,
    rows: Vec<Row>,
}

#[derive(Serialize)]
struct Arrow {
    id: u64,
    from: (u32, u32),
    to: (u32, u32),
    class: &'static str,
}

#[derive(Default, Serialize)]
struct Row {
    /// The id of its message.
    id: Option<u64>,
    y: u32,
    /// The position of the node whose log has this line.
    x: Option<u32>,
    time_ns: Option<i64>,
    source: String,
    text: String,
    class: &'static str,
}

enum Event<'a> {
    Sent(&'a Message),
    Arrived(&'a Message),
    Log(String, String),
    Fault(&'a str),
}

impl Diagram {
    /// `None` if the run has no journal of messages.
    pub fn of(dir: &Path, contents: &Contents<'_>) -> Result<Option<Diagram>, Error> {
        let file = dir.join("nodes").join(journal::FILE);
        if !file.exists() {
            return Ok(None);
        }
        let zero_us =
            contents.started_at.duration_since(UNIX_EPOCH).unwrap_or_default().as_micros() as i64;
        let focus = focus(contents, zero_us);
        let (shown, count) =
            messages::select(&file, &focus).map_err(|error| Error::io(&file, error))?;
        let ns = |us: i64| us.saturating_sub(zero_us).saturating_mul(1_000);
        let mut events = Vec::new();
        for message in shown.values() {
            events.push((ns(message.sent_us), message.line, Event::Sent(message)));
            events
                .extend(message.arrival.map(|(line, us)| (ns(us), line, Event::Arrived(message))));
        }
        let stretches =
            Vec::from_iter(stretches(&shown).into_iter().map(|it| ns(*it.start())..=ns(*it.end())));
        for log in &contents.logs {
            let file = dir.join(&log.path);
            let lines = logs::lines_in(&file, contents.started_at, &stretches, LOG_LINES_MAX);
            let lines = lines.map_err(|error| Error::io(&file, error))?.into_iter();
            let name = format!("n{}", log.node);
            let is_shown = !matches!(&focus, Focus::Operations { nodes, .. } if !nodes.is_empty() && !nodes.contains(&name));
            events.extend(
                lines
                    .filter(|_| is_shown)
                    .map(|(time, text)| (time, 0, Event::Log(name.clone(), text))),
            );
        }
        let whole = stretches
            .first()
            .zip(stretches.last())
            .map(|(first, last)| (*first.start(), *last.end()));
        for fault in &contents.results.faults {
            let (from, to) = (fault.started as i64, fault.healed.map_or(i64::MAX, |ns| ns as i64));
            if whole.is_some_and(|(first, last)| from <= last && to >= first) {
                events.push((from, 0, Event::Fault(&fault.what)));
                events.extend((to < i64::MAX).then_some((to, 0, Event::Fault("healed"))));
            }
        }
        events.sort_by_key(|(time, line, _)| (*time, *line));
        let mut diagram =
            Diagram { scope: scope(&focus, shown.len(), count), ..Diagram::default() };
        diagram.add_columns(contents, &shown);
        diagram.add_rows(events);
        Ok(Some(diagram))
    }

    fn add_columns(&mut self, contents: &Contents<'_>, shown: &BTreeMap<u64, Message>) {
        let nodes = Vec::from_iter(contents.test.ids().iter().map(|id| format!("n{}", id.0)));
        let used = Vec::from_iter(shown.values().flat_map(|it| [column(&it.by), column(&it.dest)]));
        let mut names = vec![CLIENTS];
        names.extend(
            nodes
                .iter()
                .map(String::as_str)
                .filter(|it| nodes.len() <= NODES_MAX.into() || used.contains(it)),
        );
        for name in used {
            names.extend((!names.contains(&name)).then_some(name));
        }
        let step = (COLUMNS_WIDTH / names.len() as u32).clamp(28, 90);
        self.columns =
            (0..).zip(names).map(|(at, name)| (name.to_string(), 30 + at * step)).collect();
        self.width = self.columns.last().map_or(0, |(_, x)| x + 30);
    }

    fn add_rows(&mut self, events: Vec<(i64, u64, Event<'_>)>) {
        let mut last_id = None;
        for (time, _, event) in events {
            let time_ns = Some(time);
            match event {
                Event::Sent(message) => {
                    let Message { id, by, src, dest, body, .. } = message;
                    if let Some(skipped) = last_id
                        .replace(*id)
                        .and_then(|last| id.checked_sub(last + 1))
                        .filter(|it| *it > 0)
                    {
                        self.add_row(Row {
                            text: format!("… {} left out", counted(skipped, "message")),
                            class: "gap",
                            ..Row::default()
                        });
                    }
                    let class = if message.is_marked {
                        "marked"
                    } else if message.arrival.is_none() {
                        "lost"
                    } else {
                        "plain"
                    };
                    let source = if by == src {
                        format!("{src} → {dest}")
                    } else {
                        format!("{by} → {dest}, as {src}")
                    };
                    let source =
                        source + if message.arrival.is_none() { ", not delivered" } else { "" };
                    let y = self.add_row(Row {
                        id: Some(*id),
                        time_ns,
                        source,
                        text: cut(body, BODY_CHARS_MAX),
                        class,
                        ..Row::default()
                    });
                    let (from, to) = (self.x(by), self.x(dest));
                    self.arrows.push(Arrow {
                        id: *id,
                        from: (from, y),
                        to: ((from + 3 * to) / 4, y + ROW / 3),
                        class,
                    });
                }
                Event::Arrived(message) => {
                    let to = (self.x(&message.dest), self.height + ARRIVAL_ROW / 2);
                    self.height += ARRIVAL_ROW;
                    self.arrows
                        .iter_mut()
                        .filter(|it| it.id == message.id)
                        .for_each(|it| it.to = to);
                }
                Event::Log(node, text) => {
                    let x = self.columns.iter().find(|(name, _)| *name == node).map(|(_, x)| *x);
                    self.add_row(Row {
                        x,
                        time_ns,
                        source: format!("log of {node}"),
                        text,
                        class: "logged",
                        ..Row::default()
                    });
                }
                Event::Fault(what) => {
                    self.add_row(Row {
                        time_ns,
                        source: "nemesis".into(),
                        text: what.into(),
                        class: "nemesis",
                        ..Row::default()
                    });
                }
            }
        }
    }

    /// Returns the middle of the row.
    fn add_row(&mut self, row: Row) -> u32 {
        self.rows.push(Row { y: self.height, ..row });
        self.height += ROW;
        self.height - ROW / 2
    }

    fn x(&self, name: &str) -> u32 {
        self.columns.iter().find(|it| it.0 == column(name)).map_or(0, |(_, x)| *x)
    }
}

fn column(name: &str) -> &str {
    if name.starts_with('c') { CLIENTS } else { name }
}

fn focus(contents: &Contents<'_>, zero_us: i64) -> Focus {
    let Some(violation) = contents.violations.first() else {
        return if contents.results.verdict == Verdict::Valid { Focus::Start } else { Focus::End };
    };
    let mut lines = Vec::from_iter(violation.offending);
    lines.extend(violation.lines.iter().rev().filter(|line| Some(**line) != violation.offending));
    let spans =
        lines.into_iter().filter_map(|line| invoked_in(line, &contents.spans)).take(ANCHORS_MAX);
    let mut spans = Vec::from_iter(spans.map(|at| contents.spans[at]));
    spans.sort_by_key(|span| span.started);
    let nodes =
        spans.iter().filter_map(|span| span.node).filter(|_| contents.test.nodes > NODES_MAX);
    let mut nodes = Vec::from_iter(nodes.map(|node| format!("n{node}")));
    nodes.sort();
    nodes.dedup();
    // The two clocks of the checker were not read at the very same moment.
    let anchor = |span: &super::operations::Span| Anchor {
        client: format!("c{}", span.process),
        from_us: zero_us + span.started as i64 / 1_000 - 5,
        to_us: zero_us + span.ended as i64 / 1_000 + 5,
    };
    Focus::Operations { operations: spans.iter().map(anchor).collect(), nodes }
}

/// The times in which the shown messages follow each other closely, ascending.
fn stretches(shown: &BTreeMap<u64, Message>) -> Vec<RangeInclusive<i64>> {
    let mut all: Vec<RangeInclusive<i64>> = Vec::new();
    for Message { sent_us, .. } in shown.values() {
        match all.last_mut().filter(|last| sent_us.saturating_sub(*last.end()) < PAUSE_US) {
            Some(last) => *last = *last.start()..=sent_us.saturating_add(2_000),
            None => all.push(*sent_us..=sent_us.saturating_add(2_000)),
        }
    }
    all
}

fn scope(focus: &Focus, shown: usize, count: u64) -> String {
    let which = match focus {
        _ if shown as u64 == count => return format!("All {}.", counted(count, "message")),
        Focus::Start => String::from("the first ones"),
        Focus::End => String::from("the last ones"),
        Focus::Operations { nodes, .. } if nodes.is_empty() => {
            String::from("those around the violation")
        }
        Focus::Operations { nodes, .. } => {
            format!("those of {} around the violation", nodes.join(" and "))
        }
    };
    format!("{shown} of {count} messages: {which}.")
}
