//! Decides which rows are routine, without knowledge of the system.
//!
//! Rows have the same *shape* if they differ only in their numbers. A frequent shape, such as a heartbeat, is
//! shown once on each link after each fault, because that shows who talks to whom. A rare one is shown more
//! often, and so is each message on which its receiver may have acted. If the system has words for its
//! messages, it also says which are always routine, and which only if they repeat word for word.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};

use quorate_client::wire::Importance;

use super::{Kind, Row, payload};
use crate::capture::Fate;

/// A shape is rare if it has at most this many rows in the run, and at most this many for each event of a fault.
const RARE_ROWS_MIN: usize = 30;
const RARE_ROWS_OF_FAULT: usize = 6;

/// How many messages of a rare shape are shown on each link after each fault.
const RARE_ROWS_ON_LINK: u32 = 3;

/// How many rows with a value of the counterexample are shown on each link after each fault.
const VALUE_ROWS_MAX: u32 = 2;

/// The letters of a payload that belong to its shape. The later ones are rather data than a type.
const SHAPE_LETTERS: usize = 24;

/// A node may have acted on the messages that it got this shortly before a line of its log, or before its
/// reply to an operation of the counterexample. The numbers of those that are shown.
const REACTION_NS: i64 = 25_000_000;
const BEFORE_LOG_LINE: usize = 1;
const BEFORE_REPLY: usize = 3;

/// The most files whose first write after a start is shown.
const FILES_MAX: usize = 4;

/// `rows`: ascending by time, with their values. `kills`: the time and the column of each end of a node, ascending.
pub(super) fn mark(rows: &mut [Row], kills: Vec<(i64, Option<usize>)>) {
    mark_repetitions(rows);
    show_recoveries(rows, kills);
    show_possible_causes(rows);
}

/// The first write to a file after a crash shows what the node has made of the file's end.
fn show_recoveries(rows: &mut [Row], kills: Vec<(i64, Option<usize>)>) {
    let mut kills = kills.into_iter().peekable();
    let mut written: HashMap<Option<usize>, Vec<u64>> = HashMap::new();
    for row in rows.iter_mut().filter(|row| row.kind == Kind::Write) {
        while let Some((_, column)) = kills.next_if(|(time_ns, _)| *time_ns < row.time_ns) {
            written.insert(column, Vec::new());
        }
        let file = shape(row);
        if let Some(files) = written
            .get_mut(&row.from)
            .filter(|files| files.len() < FILES_MAX && !files.contains(&file))
        {
            files.push(file);
            row.is_routine = false;
        }
    }
}

fn show_possible_causes(rows: &mut [Row]) {
    // The receiver, the time and the row of each arrival between nodes.
    let mut arrivals = Vec::new();
    for (at, row) in rows.iter().enumerate().filter(|(_, row)| {
        !row.has_client() && row.importance != Some(Importance::Background) && !is_handshake(row)
    }) {
        let time_ns = match (row.kind, row.fate) {
            (Kind::Arrival, _) | (_, Some((Fate::Copied, _))) => row.time_ns,
            (_, Some((Fate::Delivered | Fate::Damaged, delay_us))) => {
                row.time_ns + delay_us as i64 * 1_000
            }
            _ => continue,
        };
        arrivals.push((row.to, time_ns, at));
    }
    arrivals.sort_unstable();

    let mut shown = Vec::new();
    for row in rows.iter().filter(|row| !row.is_routine) {
        let count = match row.kind {
            Kind::Log => BEFORE_LOG_LINE,
            Kind::Violation => BEFORE_REPLY,
            _ => continue,
        };
        let end =
            arrivals.partition_point(|(to, time_ns, _)| (*to, *time_ns) <= (row.from, row.time_ns));
        let earlier = arrivals[..end].iter().rev().take(count);
        let recent = earlier
            .take_while(|(to, time_ns, _)| *to == row.from && row.time_ns - time_ns <= REACTION_NS);
        shown.extend(recent.map(|(_, _, at)| *at));
    }
    for at in shown {
        rows[at].is_routine = false;
    }
}

fn mark_repetitions(rows: &mut [Row]) {
    let shapes = Vec::from_iter(rows.iter().map(shape));
    let mut counts: HashMap<u64, usize> = HashMap::new();
    for shape in &shapes {
        *counts.entry(*shape).or_default() += 1;
    }
    let is_fault = |row: &Row| row.kind == Kind::Fault;
    let faults = rows.iter().filter(|row| is_fault(row)).count();
    let rare_max = RARE_ROWS_MIN.max(RARE_ROWS_OF_FAULT * faults);

    let mut seen = HashMap::new();
    for (row, shape) in rows.iter_mut().zip(shapes) {
        if is_fault(row) {
            seen.clear();
        }
        if matches!(row.kind, Kind::Fault | Kind::Violation | Kind::ProgressClaim) {
            continue;
        }
        let is_notable = row.importance == Some(Importance::Notable);
        let shape_or_values = if row.values == 0 || is_notable { shape } else { row.values.into() };
        let fate = (row.fate(), row.overtaken_by.is_some());
        let count = seen
            .entry((row.kind, row.from, row.to, fate, shape_or_values, is_notable))
            .or_insert(0);
        *count += 1;

        row.is_routine = match row.kind {
            _ if is_notable => *count > 1,
            _ if row.importance == Some(Importance::Background)
                && row.fate() != Some(Fate::Damaged) =>
            {
                true
            }
            _ if row.values != 0 => *count > VALUE_ROWS_MAX && !is_unsafe(row),
            Kind::Write => !is_unsafe(row) || *count > 1,
            _ if row.has_client() => true,
            // The first lost one shows a cut.
            _ if is_handshake(row) => !is_unsafe(row) || *count > 1,
            Kind::Message | Kind::Arrival if *count > RARE_ROWS_ON_LINK => true,
            _ => *count > 1 && counts[&shape] > rare_max,
        };

        if is_notable && !row.is_routine && !row.has_client() {
            // The first messages after an election show what it has changed.
            seen.retain(|(_, from, to, _, _, was_notable), _| {
                *was_notable || (*from, *to) != (row.from, row.to)
            });
        }
    }
}

/// Whether a packet only opens or closes a connection. Many small stores do that for each message.
fn is_handshake(row: &Row) -> bool {
    row.connection.is_some() && row.payload.is_empty()
}

/// Whether a fault has met a write before it was durable.
fn is_unsafe(row: &Row) -> bool {
    row.fate().is_some_and(|fate| fate.is_loss() || fate == Fate::Survived)
}

fn shape(row: &Row) -> u64 {
    let mut hasher = DefaultHasher::new();
    if matches!(row.kind, Kind::Log | Kind::Write) || row.payload.is_empty() {
        words(row.text.as_bytes()).for_each(|word| word.hash(&mut hasher));
    } else if row.importance == Some(Importance::Notable) {
        row.payload.hash(&mut hasher);
    } else if row.importance.is_some() {
        words(&row.payload).next().hash(&mut hasher);
    } else if payload::is_text(&row.payload) {
        let letters = words(&row.payload).flatten().take(SHAPE_LETTERS);
        letters.for_each(|letter| letter.hash(&mut hasher));
    } else {
        // Small messages of different types often differ in their sizes. Large ones differ in any case.
        let size_bytes = row.payload.len();
        let class = if size_bytes < 64 { size_bytes / 4 } else { 16 + size_bytes.ilog2() as usize };
        class.hash(&mut hasher);
    }
    hasher.finish()
}

/// The words without digits.
fn words(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    let words = text.split(|byte| !byte.is_ascii_alphanumeric());
    words.filter(|word| !word.is_empty() && !word.iter().any(u8::is_ascii_digit))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(text: &str, fate: Fate) -> Row {
        let row = Row::new(0, Kind::Message, Some(1), String::new());
        Row { to: Some(2), fate: Some((fate, 0)), payload: text.into(), ..row }
    }

    #[test]
    fn frequent_message_is_shown_if_its_receiver_logs_a_line_just_after_it() {
        let ack =
            |time_ms: i64| Row { time_ns: time_ms * 1_000_000, ..message("ack", Fate::Copied) };
        let mut rows = Vec::from_iter((0..100).map(ack));
        for (at, column) in [(70, 1), (50, 2)] {
            let line =
                Row::new(rows[at].time_ns - 1, Kind::Log, Some(column), String::from("leads"));
            rows.insert(at, line);
        }
        mark(&mut rows, Vec::new());
        let shown = Vec::from_iter((0..rows.len()).filter(|at| !rows[*at].is_routine));
        assert_eq!(shown, [0, 49, 50, 71]);
    }

    #[test]
    fn first_write_to_each_file_after_a_kill_is_shown() {
        let write = |time_ns, file| Row {
            fate: Some((Fate::Synced, 0)),
            ..Row::new(time_ns, Kind::Write, Some(1), format!("writes 9 B to {file} at {time_ns}"))
        };
        let mut rows = [write(1, "log"), write(3, "log"), write(4, "log"), write(5, "vote")];
        mark(&mut rows, vec![(0, Some(2)), (2, Some(1))]);
        assert_eq!(rows.map(|row| row.is_routine), [true, false, true, false]);
    }

    #[test]
    fn heartbeats_show_once_after_each_fault_and_votes_always() {
        let heartbeats =
            |fate| (0..100).map(move |round| message(&format!("append {round}"), fate));
        let mut rows = Vec::from_iter(heartbeats(Fate::Delivered));
        rows.push(Row::new(0, Kind::Fault, None, String::from("partition")));
        rows.extend(heartbeats(Fate::Dropped).chain(heartbeats(Fate::Delivered)));
        rows.extend([Fate::Copied; 2].map(|fate| message("vote 7", fate)));
        rows[50].values = 1;

        mark(&mut rows, Vec::new());
        let shown = Vec::from_iter((0..rows.len()).filter(|at| !rows[*at].is_routine));
        assert_eq!(shown, [0, 50, 100, 101, 201, 301, 302]);
    }
}
