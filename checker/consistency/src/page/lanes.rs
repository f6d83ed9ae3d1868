//! Lays out operations as labelled bars, in one lane per process.
//!
//! ```text
//!   process 0  [ write k a ]
//!   process 1                [ write k b ]
//!   process 2                              [ read k → a ]
//! ```
//! The axis keeps the order of the events, but not their times: each event is as far left as the
//! labels allow. So the picture needs no times, and the shortest operation is legible.

use crate::explain::Duration;
use crate::history::{Events, Fault, Rank};
use crate::row::Row;
use quorate_terminal::without_middle;
use serde::Serialize;

use super::text::cut;

/// The width of a character of a label, and the space around a label.
const CHAR_PX: f64 = 7.3;
const PADDING_PX: u32 = 16;

/// Minimum distances between two events, and between two labels of the axis.
const STEP_PX: u32 = 10;
const TICK_PX: u32 = 62;

/// The width of the mark for operations that are left out.
const GAP_PX: u32 = 24;

/// Maximum lengths of the label of a bar in a counterexample, of another label, and of a tooltip.
const CORE_CHARS_MAX: usize = 52;
const LABEL_CHARS_MAX: usize = 40;
const TOOLTIP_CHARS_MAX: usize = 400;

/// Number of characters that a shortened label keeps at its start.
const CALL_START_CHARS: usize = 10;

/// An operation to draw.
#[derive(Clone)]
pub struct Entry {
    pub row: Row,
    pub role: Role,
    pub has_failed: bool,
}

/// A state of the object, or the results that an operation could have had.
pub(super) struct Note {
    /// The event after which it is drawn.
    pub after: Rank,
    pub text: String,
    pub is_offending: bool,
}

/// What a picture of a legal order has besides its operations.
#[derive(Default)]
pub(super) struct States {
    pub notes: Vec<Note>,
    /// If given, only the inconsistent operation is labelled with its result, and the labels of the
    /// others have at most this length.
    pub label_chars_max: Option<usize>,
}

/// The part of an operation in a counterexample.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    Neighbour,
    #[serde(rename = "marked")]
    Core,
    Offending,
}

/// A picture. Positions are in pixels from its left edge.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Lanes {
    pub width: u32,
    /// Number of bars of operations.
    pub operations: usize,
    pub lanes: Vec<Lane>,
    /// The events of the nemesis, in rows in which their labels do not overlap.
    faults: Vec<Vec<Mark>>,
    /// The same for states.
    states: Vec<Vec<Mark>>,
    ticks: Vec<Tick>,
    /// The places at which operations are left out.
    gaps: Vec<Gap>,
}

#[derive(Clone, Debug, Serialize)]
pub struct Lane {
    /// The name or the number of the process.
    name: String,
    #[serde(skip)]
    process: u64,
    bars: Vec<Bar>,
    /// The last event so far, and the position at which the last label ends.
    #[serde(skip)]
    last: Rank,
    #[serde(skip)]
    free: u32,
}

#[derive(Clone, Debug, Serialize)]
struct Bar {
    left: u32,
    width: u32,
    label: String,
    tooltip: String,
    role: Role,
    /// `ok`, `failed` or `open`.
    outcome: &'static str,
}

#[derive(Clone, Debug, Serialize)]
struct Mark {
    left: u32,
    width: u32,
    label: String,
    tooltip: String,
    is_offending: bool,
}

#[derive(Clone, Debug, Serialize)]
struct Tick {
    left: u32,
    line: Option<u32>,
    /// The time since the first tick; empty without times.
    time: String,
    /// Whether the event is part of the counterexample.
    is_marked: bool,
}

#[derive(Clone, Debug, Serialize)]
struct Gap {
    left: u32,
    operations: usize,
}

/// An event, with the index of its fault, entry or note. At the same rank, they occur in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Point {
    Fault(usize),
    Invocation(usize),
    Completion(usize),
    State(usize),
}

impl Lanes {
    /// `among`: the invocations of the operations that count as left out if they are not in `entries`,
    /// ascending.
    pub fn of(entries: &[Entry], faults: &[&Fault], among: &[Rank], events: &Events) -> Lanes {
        Lanes::with_states(entries, faults, &States::default(), among, events)
    }

    pub(super) fn with_states(
        entries: &[Entry],
        faults: &[&Fault],
        states: &States,
        among: &[Rank],
        events: &Events,
    ) -> Lanes {
        let mut picture = Lanes { operations: entries.len(), ..Lanes::default() };
        // The lane of each entry, and its index there.
        let mut places = vec![(0, 0); entries.len()];
        let mut ticks: Vec<(u32, Rank, bool)> = Vec::new();
        let (mut x, mut next_tick, mut unseen) = (TICK_PX / 2, 0, None);
        for (rank, point) in points(entries, faults, &states.notes) {
            if let Point::State(index) = point {
                picture.add_state(&states.notes[index], x - STEP_PX);
                continue;
            }
            // One gap stands for all that is left out while the neighbours before it complete.
            if !matches!(point, Point::Completion(at) if entries[at].role == Role::Neighbour) {
                let before = among.partition_point(|&invoke| invoke < rank);
                if let Some(operations @ 1..) = unseen.map(|seen| before.saturating_sub(seen)) {
                    picture.gaps.push(Gap { left: x - STEP_PX / 2, operations });
                    x += GAP_PX;
                }
                unseen = Some(match point {
                    Point::Fault(_) => before,
                    _ => among.partition_point(|&invoke| invoke <= rank),
                });
            }
            let index = match point {
                Point::Fault(index) => {
                    picture.add_fault(faults[index], x, events);
                    x += STEP_PX;
                    continue;
                }
                Point::Invocation(index) | Point::Completion(index) | Point::State(index) => index,
            };
            let entry = &entries[index];
            let is_marked = entry.role != Role::Neighbour;
            if is_marked {
                x = x.max(next_tick);
            }
            if point == Point::Invocation(index) {
                places[index] = picture.add_bar(entry, &mut x, states.label_chars_max, events);
            } else {
                let (lane, at) = places[index];
                let bar = &mut picture.lanes[lane].bars[at];
                x = x.max(bar.left + bar.width);
                bar.width = x - bar.left;
            }
            ticks.push((x, rank, is_marked));
            if is_marked {
                next_tick = x + TICK_PX;
            }
            x += STEP_PX;
        }
        let ends = picture.lanes.iter().map(|lane| lane.free);
        picture.width = picture.width.max(ends.fold(x, u32::max) + TICK_PX / 2);
        picture.lanes.sort_by_key(|lane| lane.process);
        picture.ticks = legible(&ticks, events);
        picture
    }

    /// Starts the bar of `entry` at `x`, which moves if a label is in the way. Returns the indexes
    /// of its lane and of the bar. A process gets a further lane if its rows overlap, as the parts
    /// of a drain do.
    fn add_bar(
        &mut self,
        entry: &Entry,
        x: &mut u32,
        chars_max: Option<usize>,
        events: &Events,
    ) -> (usize, usize) {
        let Row { process, invoke, complete, .. } = entry.row;
        let is_free = |lane: &Lane| lane.process == process && lane.last < invoke;
        let index = self.lanes.iter().position(is_free).unwrap_or_else(|| {
            let name = events.who(process);
            self.lanes.push(Lane { name, process, bars: Vec::new(), last: invoke, free: 0 });
            self.lanes.len() - 1
        });
        let lane = &mut self.lanes[index];
        *x = lane.free.max(*x);
        let bar = bar(entry, *x, chars_max, events);
        lane.free = *x + bar.width + STEP_PX;
        lane.last = if complete == Rank::NEVER { invoke } else { complete };
        lane.bars.push(bar);
        (index, lane.bars.len() - 1)
    }

    fn add_fault(&mut self, fault: &Fault, left: u32, events: &Events) {
        let label = cut(&fault.what, CORE_CHARS_MAX);
        let time = fault.time.map_or(String::new(), |time| format!("\n{}", moment(time, events)));
        let tooltip = cut(&fault.what, TOOLTIP_CHARS_MAX) + &time;
        let mark = Mark { left, width: width_of(&label), label, tooltip, is_offending: false };
        self.width = self.width.max(left + mark.width);
        add_mark(&mut self.faults, mark);
    }

    /// A state starts at `x`. The possible results end there, below their operation.
    fn add_state(&mut self, note: &Note, x: u32) {
        let is_offending = note.is_offending;
        let label =
            cut(&note.text, if is_offending { 2 * CORE_CHARS_MAX } else { LABEL_CHARS_MAX });
        let tooltip = cut(&note.text, TOOLTIP_CHARS_MAX);
        let width = width_of(&label);
        let left = if is_offending { x.saturating_sub(width) } else { x };
        let mark = Mark { left, width, label, tooltip, is_offending };
        self.width = self.width.max(left + mark.width);
        add_mark(&mut self.states, mark);
    }
}

/// Adds `mark` to the first of `rows` that has room for it.
fn add_mark(rows: &mut Vec<Vec<Mark>>, mark: Mark) {
    let has_room = |row: &&mut Vec<Mark>| row.iter().all(|one| one.left + one.width < mark.left);
    match rows.iter_mut().find(has_room) {
        Some(row) => row.push(mark),
        None => rows.push(vec![mark]),
    }
}

/// All events, in their order.
fn points(entries: &[Entry], faults: &[&Fault], states: &[Note]) -> Vec<(Rank, Point)> {
    let faults = faults.iter().enumerate().map(|(at, fault)| (fault.before, Point::Fault(at)));
    let mut points: Vec<(Rank, Point)> = faults.collect();
    points.extend(states.iter().enumerate().map(|(at, note)| (note.after, Point::State(at))));
    for (at, Entry { row, .. }) in entries.iter().enumerate() {
        points.push((row.invoke, Point::Invocation(at)));
        if row.complete != Rank::NEVER {
            points.push((row.complete.max(row.invoke), Point::Completion(at)));
        }
    }
    points.sort_unstable();
    points
}

/// A bar that is as wide as its label. `shortened`: see [`States::label_chars_max`].
fn bar(
    Entry { row, role, has_failed }: &Entry,
    left: u32,
    shortened: Option<usize>,
    events: &Events,
) -> Bar {
    let chars_max = if *role == Role::Neighbour { LABEL_CHARS_MAX } else { CORE_CHARS_MAX };
    let call = cut(&row.call, chars_max);
    let result = &row.result;
    let label = match result.as_str() {
        _ if let Some(chars_max) = shortened
            && *role != Role::Offending =>
        {
            // The start names the function, and the last arguments tell similar calls apart.
            let last = chars_max - CALL_START_CHARS;
            cut(&without_middle(&row.call, chars_max, CALL_START_CHARS, last), chars_max + 1)
        }
        "ok" | "committed" => call,
        result => format!("{call} → {}", cut(result, chars_max)),
    };
    let [process, node, ..] = crate::explain::timeline::cells(events, row);
    let mut tooltip = [&row.call, result].map(|text| cut(text, TOOLTIP_CHARS_MAX)).join(" → ");
    let node = if node.is_empty() { node } else { format!(" on {node}") };
    tooltip += &format!("\nprocess {process}{node}");
    for (what, rank) in [("invoked", row.invoke), ("completed", row.complete)] {
        let line = events.line(rank).map(|line| format!("in line {line}"));
        let time = events.time(rank).map(|time| format!("at {}", moment(time, events)));
        let places = Vec::from_iter(line.into_iter().chain(time));
        if !places.is_empty() {
            tooltip += &format!("\n{what} {}", places.join(", "));
        }
    }
    let outcome = match row.complete {
        _ if *has_failed => "failed",
        Rank::NEVER => "open",
        _ => "ok",
    };
    Bar { left, width: width_of(&label), label, tooltip, role: *role, outcome }
}

/// A time with its unit, if that is known.
fn moment(time: i64, events: &Events) -> String {
    events.shown_time(time) + if events.has_unit() { " s" } else { "" }
}

/// The width of a label. The characters of East Asia and emoji are twice as wide as others.
fn width_of(label: &str) -> u32 {
    let columns: usize = label.chars().map(|c| if c < '\u{2e80}' { 1 } else { 2 }).sum();
    (columns as f64 * CHAR_PX).ceil() as u32 + PADDING_PX
}

/// The ticks of the counterexample, and of the other events those for which there is room.
/// `all`: the position and rank of each event, and whether it is part of the counterexample.
fn legible(all: &[(u32, Rank, bool)], events: &Events) -> Vec<Tick> {
    let mut chosen: Vec<(u32, Rank, bool)> = all.iter().copied().filter(|one| one.2).collect();
    for &one in all {
        if chosen.iter().all(|other| other.0.abs_diff(one.0) >= 2 * TICK_PX) {
            chosen.push(one);
        }
    }
    let zero = chosen.first().and_then(|&(_, rank, _)| events.time(rank));
    chosen.sort_unstable();
    let tick = |(left, rank, is_marked)| {
        let since = events.time(rank).zip(zero).map(|(at, zero)| i128::from(at) - i128::from(zero));
        let time = match since {
            None => String::new(),
            Some(0) => String::from("0"),
            Some(since) => {
                let length = match events.has_unit() {
                    true => Duration(since.abs()).to_string(),
                    false => events.shown_time(since.abs().try_into().unwrap_or(i64::MAX)),
                };
                format!("{}{length}", if since < 0 { '−' } else { '+' })
            }
        };
        Tick { left, line: events.line(rank), time, is_marked }
    };
    chosen.into_iter().map(tick).collect()
}
