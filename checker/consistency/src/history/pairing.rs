//! Converts pairs of events to operations, by key.
//!
//! An invocation and its completion form one operation; a process has at most one at a time. An
//! `ok` repeats the argument of its invocation, or has none. After a `fail`, the operation did not
//! happen, so its value is kept as aborted. But a compare-and-set or a read whose error is
//! an [`Answer`] is kept, because it observed the key. An operation
//! that completes with `info`, or not at all, is indeterminate, and its process must not continue.
//!
//! The recorded order ranks the events; [`super::order`] may rank them again by their times.

use std::sync::Arc;

use super::clients::Clients;
use super::error::ReadError;
use super::event::{Datum, Event, Kind, Process};
use super::keys::{KeysAre, key_and_value};
use super::options::{FailedCas, Nil, Pairing};
use super::outcome::Answer;
use super::processes::{At, Processes};
use super::recent::Recent;
use super::transactions::Builder;
use super::{
    Action, Fault, History, KeyHistory, Operation, Rank, Seen, Value, Values, calls, objects,
};

/// Maximum length of the description of a fault that is kept. A nemesis may return whole logs.
const FAULT_CHARS_MAX: usize = 4096;

/// The number of operations that are moved to their keys together.
const KEPT_MAX: usize = 4_096;

/// Builds a history from events.
pub(super) struct Pairs<'o> {
    options: &'o Pairing,
    /// Where events have their keys. `None` before the first operation.
    keys_are: Option<KeysAre>,
    /// The number of each key. The index of the key in `history.keys` is one less.
    names: Values,
    recent_names: Recent,
    recent_values: Recent,
    processes: Processes<Invoked>,
    /// Replaces `processes` if the first event of a client belongs to a transaction.
    transactions: Option<Builder>,
    /// Replaces all others if the operations are for a model of the user.
    pub calls: Option<calls::Builder>,
    /// Operations on sets, queues and other objects. While there are only reads, events are added
    /// both here and as operations on registers. `None` after an event that does not fit here.
    objects: Option<objects::Builder>,
    /// The first error from reading the events as operations on registers. It counts only if
    /// `objects` becomes `None`, or if there are only reads.
    no_register: Option<ReadError>,
    history: History,
    /// The latest operations with the indexes of their keys. They are not in `history` yet.
    kept: Vec<(usize, Operation)>,
    /// The time of the last event that has one.
    latest: Option<i64>,
    /// The index of the last event that has one.
    latest_index: Option<i64>,
    /// Whether the value of a write appeared only in its completion.
    has_late_values: bool,
    /// The first indeterminate write of nil, if there is one. If there are late values, its value is
    /// unknown.
    nil_write: Rank,
    /// Whether events have processes. Known after the first event of a client.
    has_processes: Option<bool>,
    /// Whether a process may invoke again after an indeterminate operation.
    pub may_continue: bool,
    scratch: Vec<u8>,
}

/// An operation without a completion.
#[derive(Clone, Copy)]
struct Invoked {
    /// The index of the key.
    key: usize,
    rank: Rank,
    function: Function,
    /// `None` for a read, whose result is not known yet.
    action: Option<Action>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Function {
    Read,
    Write,
    Cas,
    Delete,
    Append,
}

/// An invocation of a write without a value.
const NIL_WRITE: (Function, Option<Action>) =
    (Function::Write, Some(Action::Write(Value::MISSING)));

impl Pairs<'_> {
    pub(super) fn new(options: &Pairing) -> Pairs<'_> {
        Pairs {
            options,
            keys_are: None,
            names: Values::new(),
            recent_names: Recent::new(),
            recent_values: Recent::new(),
            processes: Processes::default(),
            transactions: None,
            calls: None,
            objects: Some(objects::Builder::default()),
            no_register: None,
            history: History::default(),
            kept: Vec::new(),
            latest: None,
            latest_index: None,
            has_late_values: false,
            nil_write: Rank::NEVER,
            has_processes: None,
            may_continue: false,
            scratch: Vec::new(),
        }
    }

    /// Adds the next event, recorded in `line`. Fails if it contradicts the events before it.
    pub(super) fn take(
        &mut self,
        line: u64,
        event: &Event<'_>,
        clients: &Clients,
    ) -> Result<(), ReadError> {
        // The events of the nemesis do not affect the verdict, and may be recorded late.
        if let Some(time) = event.time.filter(|_| event.process != Process::Nemesis) {
            let latest = self.latest.replace(time).unwrap_or(time);
            self.history.counts.times_going_back += u64::from(time < latest);
        }
        if let Some((index, latest)) = event.index.zip(self.latest_index)
            && index <= latest
        {
            let why = format!(
                "index {index} after index {latest}: a file must hold one history, sorted by index"
            );
            return Err(ReadError::malformed(line, why));
        }
        self.latest_index = event.index.or(self.latest_index);
        let process = match event.process {
            Process::Client(process) => process,
            Process::Only => 0,
            Process::Unconverted => unreachable!("the intake converts maps"),
            Process::Nemesis => {
                self.take_fault(event);
                return Ok(());
            }
        };
        let has_process = event.process != Process::Only;
        if *self.has_processes.get_or_insert(has_process) != has_process {
            return Err(ReadError::malformed(line, "only some of the events have a process"));
        }
        let malformed = |why: String| match has_process {
            true => ReadError::malformed(line, why),
            false => ReadError::malformed(line, format!("{why}; the events have no process")),
        };
        let rank = self.history.events.push(line, event.time);
        let rank = rank.ok_or_else(|| malformed(String::from("more than 2^32 events")))?;
        if !matches!(event.node, Datum::Nil) {
            self.history.events.nodes.set(rank, event.node);
        }
        let at = At { process, rank, clients };
        if let Some(calls) = &mut self.calls {
            let History { values, events, counts, .. } = &mut self.history;
            return calls.take(at, event, (values, events, counts)).map_err(malformed);
        }
        let has_objects = self.objects.as_ref().is_some_and(|objects| objects.are_certain());
        if self.processes.is_empty() && !has_objects && event.is_transaction() {
            self.transactions.get_or_insert_default();
        }
        if let Some(transactions) = &mut self.transactions {
            if !event.is_transaction() {
                let function = event.function;
                return Err(malformed(format!(
                    "f is {function}, but the history has transactions"
                )));
            }
            return transactions.take(at, event, &self.history.events).map_err(malformed);
        }
        if let Some(objects) = &mut self.objects {
            let history = (&mut self.history.values, &self.history.events);
            let taken = objects.take(at, event, self.options, history);
            if objects.are_certain() {
                if event.kind == Kind::Fail {
                    let failures = &mut self.history.events.failures;
                    failures.of_objects.push((at.process, at.rank));
                    failures.add_error(at.rank, &event.error);
                }
                return taken.map_err(malformed);
            }
            if taken.is_err() {
                self.objects = None;
                self.no_register.take().map_or(Ok(()), Err)?;
            }
        }
        let taken = match event.kind {
            Kind::Invoke => self.invoke(at, event),
            _ => self.complete(at, event),
        }
        .map_err(malformed);
        if self.objects.is_none() {
            return taken;
        }
        self.no_register = self.no_register.take().or(taken.err());
        Ok(())
    }

    /// Returns the history. Operations without a completion are indeterminate.
    pub(super) fn into_history(mut self) -> Result<History, ReadError> {
        if let Some(calls) = self.calls.take() {
            calls.finish(&mut self.history);
            return Ok(self.history);
        }
        if let Some(transactions) = self.transactions.take() {
            let transactions = transactions.into_transactions(&self.history.events)?;
            transactions.count(&mut self.history.counts);
            self.history.transactions = Some(transactions);
        }
        if let Some(objects) = self.objects.take_if(|objects| objects.are_certain()) {
            self.history.keys.clear();
            self.history.workload = objects.workload;
            self.history.objects = objects.finish(&mut self.history.counts);
            return Ok(self.history);
        }
        self.no_register.take().map_or(Ok(()), Err)?;
        for (process, invoked) in self.processes.take_open() {
            self.keep_indeterminate(process, &invoked);
        }
        if self.has_late_values && self.nil_write != Rank::NEVER {
            let why = "the value of this write is unknown, because its client chose it later, and \
                       its outcome is indeterminate; record the value in the invocation";
            return Err(ReadError::malformed(self.line_of(self.nil_write).into(), why));
        }
        self.distribute();
        for key in &mut self.history.keys {
            key.operations.sort_unstable_by_key(|operation| operation.invoke);
            key.operations.shrink_to_fit();
        }
        if let Some(objects) = self.objects.filter(|_| self.history.transactions.is_none()) {
            self.history.objects = objects.finish(&mut self.history.counts);
        }
        Ok(self.history)
    }

    #[inline(always)]
    fn invoke(&mut self, at: At<'_>, event: &Event<'_>) -> Result<(), String> {
        let function = function_named(event.function)?;
        let (key, value) = self.key_and_value(function, event.key, event.value)?;
        let key = self.place(&key)?;
        let action = self.action(function, value)?;
        let invoked = Invoked { key, rank: at.rank, function, action };
        self.processes.invoke(at, invoked, &self.history.events)?;
        self.history.counts.operations += 1;
        if function == Function::Append {
            let line = self.line_of(at.rank);
            self.history.counts.first_append.get_or_insert(line.into());
        }
        Ok(())
    }

    #[inline(always)]
    fn complete(&mut self, at: At<'_>, event: &Event<'_>) -> Result<(), String> {
        let At { process, rank, .. } = at;
        let is_same = |it: &Invoked| Ok(function_named(event.function)? == it.function);
        let invoked =
            self.processes.complete(at, (event.function, &self.history.events), is_same)?;
        let is_mismatch = || invoked.function == Function::Cas && Answer::of(event.error).is_some();
        match event.kind {
            Kind::Ok if !is_mismatch() => self.complete_ok(process, rank, &invoked, event),
            Kind::Ok | Kind::Fail => {
                self.complete_fail(process, rank, &invoked, event);
                Ok(())
            }
            Kind::Info => {
                if !self.may_continue {
                    self.processes.retire(at);
                }
                let action = self.late_write(&invoked, event).or(invoked.action);
                self.keep_indeterminate(process, &Invoked { action, ..invoked });
                Ok(())
            }
            Kind::Invoke => unreachable!("an invocation completes nothing"),
        }
    }

    #[inline(always)]
    fn complete_ok(
        &mut self,
        process: u64,
        rank: Rank,
        invoked: &Invoked,
        event: &Event<'_>,
    ) -> Result<(), String> {
        let value = self.completed_value(invoked, event.key, event.value)?;
        let action = match (invoked.action, value) {
            (None, Datum::Nil) if self.options.nil == Nil::Any => return Ok(()),
            (None, value) => Action::Read(self.value(&value)),
            (Some(action), Datum::Nil) => action,
            (Some(action), value) => {
                let completed = self.action(invoked.function, value)?.unwrap_or(action);
                // Some clients choose the value only when they send the operation.
                if completed != action && action != Action::Write(Value::MISSING) {
                    let line = self.line_of(invoked.rank);
                    return Err(format!(
                        "the value differs from that of the invocation in line {line}"
                    ));
                }
                self.has_late_values |= completed != action;
                completed
            }
        };
        self.keep(process, invoked, rank, action);
        Ok(())
    }

    /// The write of an indeterminate operation whose value appears only in its completion. `None`
    /// if it does not: a keyword there is the reason for the outcome, such as `:timed-out`.
    fn late_write(&mut self, invoked: &Invoked, event: &Event<'_>) -> Option<Action> {
        if (invoked.function, invoked.action) != NIL_WRITE {
            return None;
        }
        match self.completed_value(invoked, event.key, event.value).ok()? {
            Datum::Nil | Datum::Symbol(_) => None,
            value => {
                self.has_late_values = true;
                Some(Action::Write(self.value(&value)))
            }
        }
    }

    fn complete_fail(&mut self, process: u64, rank: Rank, invoked: &Invoked, event: &Event<'_>) {
        let aborted = match invoked.action {
            Some(Action::Write(value) | Action::Append(value)) => value,
            Some(Action::Cas { new, .. }) => new,
            Some(Action::Read(_)) | None => Value::MISSING,
        };
        let answer = Answer::of(event.error);
        // Some systems cannot compare with a missing key, and then only report that it is missing.
        let reads_only = match invoked.action {
            Some(Action::Cas { old, .. }) => old == Value::MISSING && !is_own_missing(event.error),
            action => action.is_none() || invoked.function == Function::Delete,
        };
        let is_read_of_nil = reads_only && answer == Some(Answer::Missing);
        let seen = self.observed(invoked, event, answer);
        if aborted != Value::MISSING
            && let Some(action) = invoked.action
        {
            self.history.keys[invoked.key].aborted.push(aborted);
            let failures = &mut self.history.events.failures;
            failures.writes.push((
                invoked.key,
                Operation { process, invoke: invoked.rank, complete: rank, action },
            ));
            // A mismatch is a result, and too frequent for its text to be kept.
            if seen.is_none() || !matches!(action, Action::Cas { .. }) {
                failures.add_error(rank, &event.error);
            }
        }
        self.history.counts.failed_writes += u64::from(invoked.action.is_some());
        match (invoked.action, seen) {
            _ if is_read_of_nil && self.options.nil == Nil::Missing => {
                self.keep(process, invoked, rank, Action::Read(Value::MISSING));
            }
            _ if is_read_of_nil => self.history.counts.failed += 1,
            (Some(Action::Cas { old, new, .. }), Some(seen)) => {
                self.keep(process, invoked, rank, Action::Cas { old, new, seen });
            }
            _ => self.history.counts.failed += 1,
        }
    }

    /// The result of a failed compare-and-set. `None` if it shows nothing about the value of the
    /// key.
    fn observed(
        &mut self,
        invoked: &Invoked,
        event: &Event<'_>,
        answer: Option<Answer>,
    ) -> Option<Seen> {
        match event.error {
            Datum::Nil if self.options.failed_cas == FailedCas::Dropped => None,
            Datum::Nil => {
                // After another failure, such as a timeout, the reason may replace the value.
                let value = self.completed_value(invoked, event.key, event.value).ok()?;
                let is_as_invoked = value == Datum::Nil
                    || self
                        .action(Function::Cas, value)
                        .is_ok_and(|action| action == invoked.action);
                is_as_invoked.then_some(Seen::NotOld)
            }
            Datum::List([word, current]) if word.name() == Some("mismatch") => {
                Some(Seen::Current(self.value(current)))
            }
            _ => match answer? {
                Answer::Mismatch => Some(Seen::NotOld),
                Answer::Missing => Some(Seen::Current(Value::MISSING)),
                Answer::Empty => None,
            },
        }
    }

    fn keep_indeterminate(&mut self, process: u64, invoked: &Invoked) {
        self.history.counts.indeterminate += 1;
        if (invoked.function, invoked.action) == NIL_WRITE {
            self.nil_write = invoked.rank.min(self.nil_write);
        }
        // A read without a result constrains nothing.
        if let Some(action) = invoked.action {
            self.keep(process, invoked, Rank::NEVER, action);
        }
    }

    #[inline(always)]
    fn keep(&mut self, process: u64, invoked: &Invoked, complete: Rank, action: Action) {
        let operation = Operation { process, invoke: invoked.rank, complete, action };
        self.kept.push((invoked.key, operation));
        if self.kept.len() == KEPT_MAX {
            self.distribute();
        }
    }

    /// Moves the latest operations to their keys. In a loop of their own, the accesses to memory overlap.
    fn distribute(&mut self) {
        for (key, operation) in self.kept.drain(..) {
            self.history.keys[key].operations.push(operation);
        }
    }

    fn take_fault(&mut self, event: &Event<'_>) {
        let before = Rank(self.history.events.lines.len() as u32);
        let what = match event.value {
            Datum::Nil => event.function.to_string(),
            // The format of `checker run`: `pause minority: n1`, `healed: pause minority: n1`.
            Datum::String(text) if text.split([' ', ':']).any(|word| word == event.function) => {
                text.to_string()
            }
            Datum::String(text) | Datum::Other(text) => format!("{} {text}", event.function),
            value => format!("{} {value}", event.function),
        };
        let what = what.chars().take(FAULT_CHARS_MAX).collect();
        self.history.faults.push(Fault::new(before, event.time, what));
    }

    /// The value of a completion, without its key. Nil if it repeats nothing of the invocation.
    /// Fails if the key is not that of the invocation.
    #[inline(always)]
    fn completed_value<'a>(
        &mut self,
        invoked: &Invoked,
        key: Datum<'a>,
        value: Datum<'a>,
    ) -> Result<Datum<'a>, String> {
        let is_silent = invoked.function != Function::Read && matches!(value, Datum::Nil);
        if is_silent && self.keys_are == Some(KeysAre::InValues) {
            return Ok(Datum::Nil);
        }
        let (key, value) = self.key_and_value(invoked.function, key, value)?;
        if !self.place(&key).is_ok_and(|place| place == invoked.key) {
            let line = self.line_of(invoked.rank);
            return Err(format!("the key differs from that of the invocation in line {line}"));
        }
        Ok(value)
    }

    /// Returns the key, and the value without it. The key is nil in a history without keys.
    #[inline(always)]
    fn key_and_value<'a>(
        &mut self,
        function: Function,
        key: Datum<'a>,
        value: Datum<'a>,
    ) -> Result<(Datum<'a>, Datum<'a>), String> {
        let is_cas = function == Function::Cas;
        key_and_value(&mut self.keys_are, self.options.keyed, is_cas, key, value)
    }

    /// Returns the index of `key` in `history.keys`. Adds the key if it is new.
    #[inline(always)]
    fn place(&mut self, key: &Datum<'_>) -> Result<usize, String> {
        if self.keys_are == Some(KeysAre::Nowhere) {
            if self.history.keys.is_empty() {
                self.history.keys.push(KeyHistory::default());
            }
            return Ok(0);
        }
        let number =
            self.recent_names.number(key, || intern(&mut self.names, key, &mut self.scratch));
        let place = (number.0 as usize).checked_sub(1).ok_or("the key is nil")?;
        if place == self.history.keys.len() {
            let key = self.names.bytes(number).map(Arc::from);
            self.history.keys.push(KeyHistory { key, ..KeyHistory::default() });
        }
        Ok(place)
    }

    /// Returns the action for a function and its argument. `None` for a read.
    #[inline(always)]
    fn action(&mut self, function: Function, value: Datum<'_>) -> Result<Option<Action>, String> {
        Ok(Some(match function {
            Function::Read => return Ok(None),
            Function::Write => Action::Write(self.value(&value)),
            Function::Delete if value == Datum::Nil => Action::Write(Value::MISSING),
            Function::Delete => {
                return Err(format!("expected only a key to delete, found {value}; see --keyed"));
            }
            Function::Append => match &value {
                Datum::String(_) => Action::Append(self.value(&value)),
                other => return Err(format!("expected a string to append, found {other}")),
            },
            Function::Cas => match value.pair() {
                Ok([old, new]) => {
                    let (old, new) = (self.value(&old), self.value(&new));
                    Action::Cas { old, new, seen: Seen::Matched }
                }
                Err(other) => return Err(format!("expected [old new] for cas, found {other}")),
            },
        }))
    }

    #[inline(always)]
    fn value(&mut self, value: &Datum<'_>) -> Value {
        let (values, scratch) = (&mut self.history.values, &mut self.scratch);
        self.recent_values.number(value, || intern(values, value, scratch))
    }

    fn line_of(&self, rank: Rank) -> u32 {
        self.history.events.line_of(rank)
    }
}

/// Whether `error` is `["missing"]`, the mismatch of a `cas` that found no key.
fn is_own_missing(error: Datum<'_>) -> bool {
    matches!(error, Datum::List([word]) if word.name() == Some("missing"))
}

#[inline(never)]
fn intern(values: &mut Values, datum: &Datum<'_>, scratch: &mut Vec<u8>) -> Value {
    datum.bytes(scratch).map_or(Value::MISSING, |bytes| values.intern(bytes))
}

#[inline(always)]
fn function_named(name: &str) -> Result<Function, String> {
    Ok(match name {
        "read" | "get" => Function::Read,
        "write" | "put" => Function::Write,
        "cas" => Function::Cas,
        "delete" => Function::Delete,
        "append" => Function::Append,
        "txn" => return Err(String::from("a transaction among single operations")),
        other if objects::Function::named(other).is_some() => {
            return Err(format!("f is {other}, but the operations before it are on registers"));
        }
        other => return Err(objects::unknown(other)),
    })
}
