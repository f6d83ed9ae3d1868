//! Builds transactions from events.

use std::collections::BTreeSet;

use hashbrown::HashMap;

use super::spellings::Spellings;
use super::{Access, Key, Objects, Outcome, Step, Transaction, Transactions, Write};
use crate::history::event::{Datum, Event, Kind, Process};
use crate::history::processes::{At, Processes};
use crate::history::{Events, Rank, ReadError, Value};

/// The function of a step for [`Access::ReadOther`]. No file can have it.
pub(super) const READ_OTHER: &str = "read other";

/// Converts events to transactions, one after another.
#[derive(Default)]
pub(in crate::history) struct Builder {
    transactions: Transactions,
    lists: Spellings,
    /// For each process, the index of its transaction that has not completed yet.
    open: Processes<u32>,
    /// The type of the keys, and the first line that shows it.
    objects: Option<(Objects, u64)>,
    scratch: Vec<u8>,
    key_numbers: Numbers,
    value_numbers: Numbers,
}

/// A cache for the values of small integers, so that each is converted only once.
#[derive(Default)]
struct Numbers(Vec<Value>);

impl Numbers {
    const MAX: i64 = 1 << 20;

    /// Returns the number of the value `datum`. `intern` finds it if it is not in the cache.
    fn get(&mut self, datum: &Datum<'_>, intern: impl FnOnce() -> Value) -> Value {
        let &Datum::Int(number @ 0..Self::MAX) = datum else { return intern() };
        let number = number as usize;
        if self.0.len() <= number {
            self.0.resize(number + 1, Value::MISSING);
        }
        if self.0[number] == Value::MISSING {
            self.0[number] = intern();
        }
        self.0[number]
    }
}

impl Builder {
    /// Creates a builder for transactions on registers, whose order in real time is known.
    pub(crate) fn of_registers() -> Builder {
        let transactions = Transactions { has_real_time: true, ..Transactions::default() };
        Builder { transactions, objects: Some((Objects::Registers, 1)), ..Builder::default() }
    }

    /// Sets the completion of the transaction that was added last.
    pub(crate) fn set_completion(&mut self, rank: Rank) {
        self.transactions.all.last_mut().expect("one was added").complete = rank;
    }

    /// Adds `event`, the next one of `process`. Fails with the reason if the event is invalid.
    pub(crate) fn take(
        &mut self,
        at: At<'_>,
        event: &Event<'_>,
        events: &Events,
    ) -> Result<(), String> {
        let At { process, rank, .. } = at;
        let line = events.line_of(rank).into();
        let next = self.transactions.all.len() as u32;
        if next == 0 {
            self.transactions.has_real_time = event.kind == Kind::Invoke;
        }
        match (event.kind, self.transactions.has_real_time) {
            (Kind::Invoke, true) => {
                self.open.invoke(at, next, events)?;
                self.start(process, rank, &event.value, line)
            }
            (Kind::Invoke, false) => {
                Err(String::from("an invocation, but the transactions before it have none"))
            }
            (kind, true) => {
                let open = self.open.complete(at, (event.function, events), |_| Ok(true))?;
                self.complete(open, kind, rank, &event.value, line)
            }
            (kind, false) => {
                // Without invocations and processes, nothing shows the order of transactions.
                let process = if event.process == Process::Only { next.into() } else { process };
                self.start(process, rank, &event.value, line)?;
                self.complete(next, kind, rank, &event.value, line)
            }
        }
    }

    /// Adds a whole transaction whose order is known only relative to others of its process.
    /// `steps`: the line, function, key and value of each step.
    pub(crate) fn add_unordered<'a>(
        &mut self,
        process: u64,
        rank: Rank,
        outcome: Outcome,
        steps: impl Iterator<Item = (u64, &'a str, Datum<'a>, Datum<'a>)>,
    ) -> Result<(), ReadError> {
        let first = self.transactions.steps.len() as u32;
        for (line, function, key, value) in steps {
            let added = self.add_step(function, &key, &value, line);
            added.map_err(|why| ReadError::malformed(line, why))?;
        }
        let end = self.transactions.steps.len() as u32;
        let complete = if outcome == Outcome::Committed { rank } else { Rank::NEVER };
        let transaction = Transaction { process, invoke: rank, complete, outcome, first, end };
        self.transactions.all.push(transaction);
        Ok(())
    }

    /// Returns all transactions. Those without a completion are indeterminate. Fails if an element
    /// was appended to a list twice.
    pub(crate) fn into_transactions(mut self, events: &Events) -> Result<Transactions, ReadError> {
        self.sort_steps();
        self.transactions.objects = self.objects.map_or(Objects::default(), |(objects, _)| objects);
        if self.transactions.objects == Objects::Lists {
            let Transactions { keys, steps, values, lists, .. } = &mut self.transactions;
            *lists = std::mem::take(&mut self.lists).into_lists(keys.len(), steps, values);
        }
        self.index_writes(events)?;
        Ok(self.transactions)
    }

    fn start(
        &mut self,
        process: u64,
        invoke: Rank,
        value: &Datum<'_>,
        line: u64,
    ) -> Result<(), String> {
        let (first, end) = self.add_steps(value, line, false)?;
        let (complete, outcome) = (Rank::NEVER, Outcome::Indeterminate);
        let transaction = Transaction { process, invoke, complete, outcome, first, end };
        self.transactions.all.push(transaction);
        Ok(())
    }

    fn complete(
        &mut self,
        at: u32,
        kind: Kind,
        rank: Rank,
        value: &Datum<'_>,
        line: u64,
    ) -> Result<(), String> {
        // Only commits have results. Other completions may repeat the invocation, or hold anything
        // else.
        if kind == Kind::Ok {
            let steps = self.add_steps(value, line, true)?;
            let transaction = &mut self.transactions.all[at as usize];
            let writes = |(first, end): (u32, u32)| {
                let steps = &self.transactions.steps[first as usize..end as usize];
                steps.iter().filter(|step| matches!(step.access, Access::Write(_)))
            };
            if !writes((transaction.first, transaction.end)).eq(writes(steps)) {
                return Err(String::from("the writes differ from those of the invocation"));
            }
            (transaction.first, transaction.end) = steps;
            (transaction.complete, transaction.outcome) = (rank, Outcome::Committed);
        } else if kind == Kind::Fail {
            self.transactions.all[at as usize].outcome = Outcome::Aborted;
        }
        Ok(())
    }

    /// Adds the steps of an event, and returns the range of their positions. Leaves out reads
    /// unless the event `has_results`.
    fn add_steps(
        &mut self,
        value: &Datum<'_>,
        line: u64,
        has_results: bool,
    ) -> Result<(u32, u32), String> {
        let &Datum::List(steps) = value else {
            return Err(format!("expected a list of steps, found {value}"));
        };
        let first = self.transactions.steps.len() as u32;
        for step in steps {
            let parts = if let Datum::List(parts) = step { parts } else { &[][..] };
            match (parts.first().and_then(|name| name.step()), parts) {
                (Some("r"), [_, _] | [_, _, _]) if !has_results => {}
                (Some(function @ ("append" | "w" | "r")), [_, key, value]) => {
                    self.add_step(function, key, value, line)?;
                }
                _ => {
                    return Err(format!(
                        "unknown step {step}; expected [append KEY ELEMENT], [w KEY VALUE] or \
                         [r KEY RESULT]"
                    ));
                }
            }
        }
        let end = u32::try_from(self.transactions.steps.len());
        Ok((first, end.map_err(|_| String::from("more than 2^32 steps"))?))
    }

    fn add_step(
        &mut self,
        function: &str,
        key: &Datum<'_>,
        value: &Datum<'_>,
        line: u64,
    ) -> Result<(), String> {
        let keys = &mut self.transactions.keys;
        let intern =
            || key.bytes(&mut self.scratch).map_or(Value::MISSING, |name| keys.intern(name));
        let name = self.key_numbers.get(key, intern);
        let key = Key(name.0.checked_sub(1).ok_or("the key of a step is nil")?);
        let access = match (function, value) {
            ("append", element) => {
                self.expect(Objects::Lists, function, line)?;
                let intern = || {
                    element.spell(&mut self.scratch);
                    self.transactions.values.intern(&self.scratch)
                };
                Access::Write(self.value_numbers.get(element, intern))
            }
            ("w", value) => {
                self.expect(Objects::Registers, function, line)?;
                Access::Write(self.value(value))
            }
            (READ_OTHER, value) => Access::ReadOther(self.value(value)),
            // Nil is the initial state of lists and of registers.
            (_, Datum::Nil) => Access::Read(Value::MISSING),
            (_, list @ (Datum::List(_) | Datum::Numbers(_)))
                if !matches!(self.objects, Some((Objects::Registers, _))) =>
            {
                self.expect(Objects::Lists, "a list", line)?;
                self.lists.add(key, list)
            }
            (_, value) => {
                self.expect(Objects::Registers, "a read of a single value", line)?;
                Access::Read(self.value(value))
            }
        };
        self.transactions.steps.push(Step { key, access });
        Ok(())
    }

    fn value(&mut self, value: &Datum<'_>) -> Value {
        let intern = || {
            let bytes = value.bytes(&mut self.scratch);
            bytes.map_or(Value::MISSING, |bytes| self.transactions.values.intern(bytes))
        };
        self.value_numbers.get(value, intern)
    }

    /// Fails if an earlier line shows that the keys have another type than `objects`.
    /// `found`: the part of `line` that shows this type.
    fn expect(&mut self, objects: Objects, found: &str, line: u64) -> Result<(), String> {
        let (known, first) = *self.objects.get_or_insert((objects, line));
        if known == objects {
            return Ok(());
        }
        let other = if objects == Objects::Lists { "registers" } else { "lists" };
        Err(format!("found {found}, but the keys hold {other} since line {first}"))
    }

    /// Sorts the steps by transaction, and removes those that a completion replaced.
    fn sort_steps(&mut self) {
        let mut steps = Vec::with_capacity(self.transactions.steps.len());
        for transaction in &mut self.transactions.all {
            let (first, end) = (transaction.first as usize, transaction.end as usize);
            transaction.first = steps.len() as u32;
            steps.extend_from_slice(&self.transactions.steps[first..end]);
            transaction.end = steps.len() as u32;
        }
        self.transactions.steps = steps;
    }

    /// Records the place of each write. Fails if the same element was appended to a list twice,
    /// because a read would not show which append it saw. Registers to which a value was written
    /// twice are left out of the check.
    fn index_writes(&mut self, events: &Events) -> Result<(), ReadError> {
        let Transactions { all, steps, objects, keys, .. } = &self.transactions;
        let mut writes = vec![HashMap::new(); keys.len()];
        let mut ambiguous = BTreeSet::new();
        for (index, transaction) in (0..).zip(all) {
            let own = &steps[transaction.first as usize..transaction.end as usize];
            for (place, step) in own.iter().enumerate() {
                let Access::Write(value) = step.access else { continue };
                let is_rewrite = |later: &Step| {
                    later.key == step.key && matches!(later.access, Access::Write(_))
                };
                let write = Write {
                    transaction: index,
                    step: transaction.first + place as u32,
                    is_overwritten: own[place + 1..].iter().any(is_rewrite),
                };
                let known = writes[step.key.0 as usize].insert(value, write);
                // A register that was set to nil looks like one that was never written.
                let is_ambiguous = known.is_some() || value == Value::MISSING;
                if is_ambiguous && *objects == Objects::Registers {
                    ambiguous.insert(step.key);
                } else if let Some(known) = known {
                    return Err(self.repeated(events, step.key, value, &known, index));
                }
            }
        }
        (self.transactions.writes, self.transactions.ambiguous) = (writes, ambiguous);
        Ok(())
    }

    fn repeated(
        &self,
        events: &Events,
        key: Key,
        value: Value,
        known: &Write,
        second: u32,
    ) -> ReadError {
        let Transactions { all, keys, values, .. } = &self.transactions;
        let line = |at: u32| events.line(all[at as usize].invoke).map_or(0, u64::from);
        let (key, value) = (keys.shown(Value(key.0 + 1)), values.shown(value));
        let first = line(known.transaction);
        let why = format!(
            "{value} is appended to {key} a second time, first in line {first}; each element of a list \
             must be unique"
        );
        ReadError::malformed(line(second), why)
    }
}
