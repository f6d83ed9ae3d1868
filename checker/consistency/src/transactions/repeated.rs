//! Makes the values of registers unique, by guessing which of several equal writes each read saw.
//!
//! An execution of the renamed history also explains the recorded one. So a level that holds after
//! a guess is proven, but a violation may only show that the guess was wrong.

use hashbrown::HashMap;

use crate::history::transactions::{Access, Key, Outcome, Transaction, Transactions, Write};
use crate::history::{Rank, Value, Values};

/// A write: the rank from which reads are assumed to see it, its transaction, and its step.
type Visible = (Rank, u32, u32);

/// The write that a read is assumed to have seen.
#[derive(Clone, Copy)]
pub(super) enum Guess {
    /// The last one that was invoked before the reader completed.
    LastInvoked,
    /// The last one that completed before the reader was invoked.
    LastCompleted,
}

impl Guess {
    fn written_at(self, writer: &Transaction) -> Rank {
        match self {
            Guess::LastInvoked => writer.invoke,
            Guess::LastCompleted => writer.complete,
        }
    }

    fn read_at(self, reader: &Transaction) -> Rank {
        match self {
            Guess::LastInvoked => reader.complete,
            Guess::LastCompleted => reader.invoke,
        }
    }
}

/// Returns `recorded` with a new value for each write of an ambiguous key.
pub(super) fn renamed(recorded: &Transactions, guess: Guess) -> Transactions {
    let mut renamed = recorded.clone();
    for key in std::mem::take(&mut renamed.ambiguous) {
        renamed.writes[key.0 as usize].clear();
    }

    // For each key and value, the writes that others can see.
    let mut visible: HashMap<(Key, Value), Vec<Visible>> = HashMap::new();
    for (transaction, step, key) in ambiguous_steps(recorded) {
        let Access::Write(value) = recorded.steps[step as usize].access else { continue };
        let mut later = step as usize + 1..recorded.range_of(transaction).end;
        let is_overwritten = later.any(|at| written(recorded, at, key).is_some());
        let write = Write { transaction, step, is_overwritten };
        let name = unused_value(&mut renamed.values);
        renamed.steps[step as usize].access = Access::Write(name);
        renamed.writes[key.0 as usize].insert(name, write);

        let writer = &recorded.all[transaction as usize];
        if !is_overwritten && writer.outcome != Outcome::Aborted {
            let writes = visible.entry((key, value)).or_default();
            writes.push((guess.written_at(writer), transaction, step));
        }
    }
    for writes in visible.values_mut() {
        writes.sort_unstable();
    }

    for (reader, step, key) in ambiguous_steps(recorded) {
        let Access::Read(value) = recorded.steps[step as usize].access else { continue };
        let mut earlier = recorded.range_of(reader).start as u32..step;
        let own = earlier.rfind(|&at| written(recorded, at as usize, key) == Some(value));
        let source = own.or_else(|| {
            let writes = visible.get(&(key, value))?;
            let now = guess.read_at(&recorded.all[reader as usize]);
            let (before, after) = writes.split_at(writes.partition_point(|&(at, ..)| at < now));
            // Without an earlier write, nil is the initial state.
            let after = if value == Value::MISSING { &[] } else { after };
            let mut nearest = before.iter().rev().chain(after);
            nearest.find(|&&(_, writer, _)| writer != reader).map(|&(.., step)| step)
        });
        let name = source.and_then(|source| written(&renamed, source as usize, key));
        renamed.steps[step as usize].access = Access::Read(name.unwrap_or(value));
    }
    renamed
}

/// Adds a value to `values` that differs from all others.
fn unused_value(values: &mut Values) -> Value {
    let known = values.len();
    let mut text = known.to_string();
    loop {
        text.push('#');
        let value = values.intern(text.as_bytes());
        if values.len() > known {
            return value;
        }
    }
}

/// The transaction, the index and the key of each step on an ambiguous key.
fn ambiguous_steps(recorded: &Transactions) -> impl Iterator<Item = (u32, u32, Key)> {
    let steps = (0..recorded.all.len() as u32).flat_map(move |transaction| {
        let steps = recorded.range_of(transaction);
        steps.map(move |step| (transaction, step as u32, recorded.steps[step].key))
    });
    steps.filter(|(.., key)| recorded.ambiguous.contains(key))
}

/// The value that the step at the index `at` writes to `key`, if it is such a write.
fn written(recorded: &Transactions, at: usize, key: Key) -> Option<Value> {
    match recorded.steps[at].access {
        Access::Write(value) if recorded.steps[at].key == key => Some(value),
        _ => None,
    }
}
