//! Transactions on registers as text, one step per line: the format of Plume, PolySI, IsoVista and
//! AWDIT.
//!
//! ```text
//! w(3,17,0,42)    session 0, transaction 42 wrote 17 to key 3
//! r(3,17,1,43)    session 1, transaction 43 read it
//! ```
//! Each session is sequential, and its lines are in order; there is no order between sessions.
//! Transaction -1 stands for all aborted ones, value 0 for the initial state. Some files start with
//! a transaction that writes 0 to all keys to set up the initial state; these writes are ignored.

use std::io::Read;

use hashbrown::HashMap;

use super::event::Datum;
use super::transactions::{Builder, Initial, Outcome};
use super::window::{Window, whole_lines};
use super::{Events, ReadError, Transactions};

/// The line number of a step, and the read or write.
struct Step {
    line: u64,
    is_write: bool,
    key: i64,
    value: i64,
}

/// Reads all transactions, and adds an event for each one to `events`.
pub(super) fn read(
    window: &mut Window<impl Read>,
    events: &mut Events,
) -> Result<Transactions, ReadError> {
    let mut places: HashMap<(i64, i64), usize> = HashMap::new();
    let mut lengths: HashMap<i64, usize> = HashMap::new();
    // The last transaction of each session.
    let mut latest: HashMap<i64, usize> = HashMap::new();
    let mut transactions: Vec<(usize, i64, i64, Vec<Step>)> = Vec::new();
    while let Some(block) = window.next_block(Vec::new(), whole_lines)? {
        for line in block.lines() {
            let text = line.text()?.trim();
            if text.is_empty() {
                continue;
            }
            let Some((is_write, [key, value, session, transaction])) = step(text) else {
                let why = format!("expected a step such as r(3,17,0,42), found {text:?}");
                return Err(ReadError::malformed(line.number, why));
            };
            let malformed = |why: String| Err(ReadError::malformed(line.number, why));
            if transaction < -1 {
                return malformed(format!(
                    "transaction {transaction}; expected a number from 0, or -1 for an aborted one"
                ));
            }
            let place = *places.entry((session, transaction)).or_insert(transactions.len());
            if place != transactions.len()
                && transaction != -1
                && latest.get(&session) != Some(&place)
            {
                return malformed(format!(
                    "transaction {transaction} goes on after another one of session {session}"
                ));
            }
            latest.insert(session, place);
            if place == transactions.len() {
                let length = lengths.entry(session).or_default();
                transactions.push((*length, session, transaction, Vec::new()));
                *length += 1;
            }
            transactions[place].3.push(Step { line: line.number, is_write, key, value });
        }
    }
    // Sessions ran concurrently, even if they were written one after the other. So the first
    // transactions of all sessions come first, then the second ones. This is a good guess where
    // nothing else is known.
    transactions.sort_by_key(|&(place, ..)| place);
    let mut builder = Builder::default();
    for (place, (_, session, transaction, steps)) in transactions.into_iter().enumerate() {
        let line = steps[0].line;
        let malformed = |why: String| ReadError::malformed(line, why);
        let rank = events.push(line, None).ok_or_else(|| malformed("too many lines".into()))?;
        let session = u64::try_from(session).map_err(|_| malformed("a negative session".into()))?;
        let is_aborted = transaction == -1;
        let outcome = if is_aborted { Outcome::Aborted } else { Outcome::Committed };
        let is_setup = |step: &Step| place == 0 && step.is_write && step.value == 0;
        let is_known = |step: &&Step| (step.is_write || !is_aborted) && !is_setup(step);
        let steps = steps.iter().filter(is_known).map(|step| {
            let function = if step.is_write { "w" } else { "r" };
            let value = if step.value == 0 { Datum::Nil } else { Datum::Int(step.value) };
            (step.line, function, Datum::Int(step.key), value)
        });
        builder.add_unordered(session, rank, outcome, steps)?;
    }
    Ok(Transactions { initial: Initial::Zero, ..builder.into_transactions(events)? })
}

/// Whether `text` is a step, so that the file has this format.
pub(super) fn is_step(text: &str) -> bool {
    step(text).is_some()
}

/// Parses a step: whether it is a write, then its key, value, session and transaction. `None` if
/// `text` is not a step.
fn step(text: &str) -> Option<(bool, [i64; 4])> {
    let (function, rest) = text.split_once('(')?;
    let is_write = match function {
        "w" => true,
        "r" => false,
        _ => return None,
    };
    let numbers = rest.strip_suffix(')')?.split(',').map(|number| number.trim().parse().ok());
    let numbers: Vec<i64> = numbers.collect::<Option<_>>()?;
    Some((is_write, numbers.try_into().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::transactions::Access;

    fn read_text(text: &str) -> Result<Transactions, ReadError> {
        read(&mut Window::new(text.as_bytes()), &mut Events::default())
    }

    #[test]
    fn steps_are_grouped_by_session_and_transaction() {
        let text = "w(1,5,0,1)\nr(1,0,1,1)\nw(2,6,0,1)\nw(1,7,1,-1)\n";
        let read = read_text(text).expect("it is right");
        let outcomes: Vec<Outcome> = read.all.iter().map(|one| one.outcome).collect();
        assert_eq!(outcomes, [Outcome::Committed, Outcome::Committed, Outcome::Aborted]);
        assert_eq!(read.steps_of(0).len(), 2);
        assert_eq!(read.steps_of(1)[0].access, Access::Read(crate::history::Value::MISSING));
        assert!(!read.has_real_time);
    }

    #[test]
    fn first_transaction_may_write_the_initial_state() {
        let read =
            read_text("w(1,0,0,0)\nw(2,0,0,0)\nw(1,5,1,1)\nr(1,0,2,2)\n").expect("it is right");
        assert_eq!(read.steps_of(0), []);
        assert!(read.ambiguous.is_empty());
        let read = read_text("w(1,5,1,1)\nw(1,0,0,0)\n").expect("it is right");
        assert_eq!(read.ambiguous.len(), 1, "a later 0 looks like the initial state");
    }

    #[test]
    fn other_lines_are_errors() {
        for line in ["x(1,2,3,4)", "r(1,2,3)", "r(1,2,3,4,5)", "r(1,a,3,4)", "r(1,2,3,4"] {
            let error = read_text(&format!("w(1,5,0,1)\n{line}\n")).expect_err("it is wrong");
            assert!(error.to_string().starts_with("line 2: expected a step"), "{error}");
        }
    }
}
