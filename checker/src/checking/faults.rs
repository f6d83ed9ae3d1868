//! Lists the events of the nemesis that may have caused a violation.

use quorate_consistency::explain::{faults_around, faults_between, last_proof};
use quorate_consistency::history::{Fault, History, Rank};
use quorate_terminal::counted;
use quorate_terminal::printable::printable;
use quorate_terminal::shortened;

use super::Violation;

/// Maximum numbers of faults, and of their events, to print for a violation.
const FAULTS_MAX: usize = 6;
const EVENTS_MAX: usize = 4 * FAULTS_MAX;

/// Maximum length of the description of a fault.
const FAULT_CHARS_MAX: usize = 160;

/// Returns a line for each event of the last faults around a violation, with its time in seconds. For a lost
/// write, these are the faults between that write and the read that lacks it.
pub(crate) fn faults_of(history: &History, violation: &Violation) -> Vec<String> {
    let events = match violation.loss() {
        Some((write, read)) => faults_between(history, write, read),
        None => faults_around(history, &violation.operations),
    };
    let (omitted, shown) = events.split_at(first_shown(&events));
    let mut lines = Vec::from_iter(shown.iter().map(|event| describe(history, event)));

    if let Some((rank, sentence)) = last_sign_of_data(history, violation) {
        let line = time_prefix(history, history.events.time(rank)) + &sentence;
        let position = events.partition_point(|event| event.before <= rank);
        // It helps only if the data has outlasted a fault.
        if position > 2 {
            lines.insert(position.saturating_sub(omitted.len()), line);
        }
    }

    let earlier = omitted.iter().filter(|event| event.is_start()).count();
    if earlier > 0 {
        lines.insert(0, counted(earlier as u64, "earlier fault") + ", and then");
    }
    lines
}

/// The index of the first event to print.
fn first_shown(events: &[&Fault]) -> usize {
    let starts = Vec::from_iter((0..events.len()).filter(|&index| events[index].is_start()));
    let first = if starts.len() > FAULTS_MAX { starts[starts.len() - FAULTS_MAX] } else { 0 };
    first.max(events.len().saturating_sub(EVENTS_MAX))
}

/// The completion of the last operation that showed data which the offending one lacks, and a sentence about it.
pub(crate) fn last_sign_of_data(
    history: &History,
    violation: &Violation,
) -> Option<(Rank, String)> {
    let read = &violation.operations[violation.offending?];
    let (rank, process) = last_proof(history, read.invoke)?;
    let sentence = format!(
        "last sign of data that this read lacks: the operation of process {} in line {}",
        history.events.who(process),
        history.events.line(rank).unwrap_or(0)
    );
    Some((rank, sentence))
}

fn describe(history: &History, fault: &Fault) -> String {
    let what = fault.what.replace(char::is_whitespace, " ");
    time_prefix(history, fault.time) + &shortened(&printable(&what), FAULT_CHARS_MAX)
}

fn time_prefix(history: &History, time: Option<i64>) -> String {
    time.map_or(String::new(), |time| history.events.shown_time(time) + "  ")
}
