//! Takes the events of any format, and returns their history.
//!
//! ```text
//!   events ─┬──────────────────┬─► pairs ──► order by time ──► history
//!           └─► other maps ────┘
//! ```

use std::collections::BTreeMap;

use super::event::{Arena, Datum, Event, Fields, Process};
use super::maps::{Converted, Maps, Timed};
use super::objects::Data;
use super::order::{Order, Own};
use super::pairing::Pairs;
use super::time::Skew;
use super::{Action, History, Pairing, ReadError, Value, calls, outcome};

/// Builds a history from events and records.
pub(super) struct Intake<'o> {
    pairs: Pairs<'o>,
    pub order: Order,
    pub maps: Maps,
    /// See [`Notes::ignored_by_format`].
    pub ignored_by_format: Vec<&'static str>,
    arena: Arena,
    /// Number of events of clients, and number of faults.
    counts: [usize; 2],
}

/// The function of the commands in a run of the checker. They check their own results.
const RUN_COMMAND: &str = "run-command";

impl Intake<'_> {
    pub(super) fn new(pairing: &Pairing, skew: Option<Skew>) -> Intake<'_> {
        let mut order = Order::default();
        order.skew = skew;
        let (maps, arena) = (Maps::default(), Arena::new());
        Intake {
            pairs: Pairs::new(pairing),
            order,
            maps,
            ignored_by_format: Vec::new(),
            arena,
            counts: [0; 2],
        }
    }

    /// Keeps all operations as they are recorded, for a model of the user.
    pub(super) fn keep_calls(&mut self) {
        self.pairs.calls = Some(calls::Builder::default());
    }

    pub(super) fn keeps_calls(&self) -> bool {
        self.pairs.calls.is_some()
    }

    /// Adds the next event, recorded in `line`.
    #[inline]
    pub(super) fn take(&mut self, line: u64, event: &Event<'_>) -> Result<(), ReadError> {
        match (event.process, event.value) {
            (Process::Unconverted, Datum::List(parts)) => {
                self.take_map(line, parts.as_chunks().0, false)
            }
            (Process::Client(_) | Process::Only, _) if self.order.own != Own::Lines => {
                let why = "an event, but the lines before it have whole operations";
                Err(ReadError::malformed(line, why))
            }
            _ if event.function == RUN_COMMAND => Ok(()),
            (Process::Client(_) | Process::Only, _) if self.keeps_calls() => {
                let mut arena = std::mem::take(&mut self.arena);
                self.pair(line, &calls::of_jepsen(&arena, event))?;
                arena.reset();
                self.arena = arena;
                Ok(())
            }
            _ => self.pair(line, event),
        }
    }

    /// Adds an event or a record in any spelling. `is_indeterminate`: whether the format has shown that a
    /// record for a model of the user has an unknown outcome.
    pub(super) fn take_map(
        &mut self,
        line: u64,
        fields: Fields<'_>,
        is_indeterminate: bool,
    ) -> Result<(), ReadError> {
        let mut arena = std::mem::take(&mut self.arena);
        let are_records = (self.counts[0] > 0).then_some(self.order.own != Own::Lines);
        let converted = if self.keeps_calls() {
            self.maps.convert_for_model(&arena, line, fields, are_records, is_indeterminate)
        } else {
            self.maps.convert(&arena, line, fields, are_records)
        };
        match converted.map_err(|why| ReadError::malformed(line, why))? {
            Converted::Event(event) => {
                let has_time = fields.iter().any(|[name, _]| name.name() == Some("time"));
                self.order.has_other_names |= event.1.is_some() && !has_time;
                self.take_timed(line, event)?;
            }
            Converted::Record(events) => self.take_record(line, Own::Records, events)?,
        }
        arena.reset();
        self.arena = arena;
        Ok(())
    }

    /// Adds the invocation and the completion of an operation.
    pub(super) fn take_record(
        &mut self,
        line: u64,
        own: Own,
        events: [Timed<'_>; 2],
    ) -> Result<(), ReadError> {
        (self.order.own, self.order.has_other_names) = (own, true);
        self.pairs.may_continue = true;
        events.into_iter().try_for_each(|event| self.take_timed(line, event))
    }

    /// Returns the history. `taken`: the result of adding all events.
    pub(super) fn finish(self, taken: Result<(), ReadError>) -> Result<History, ReadError> {
        let Intake { mut pairs, order, maps, ignored_by_format, .. } = self;
        taken?;
        if let Some(calls) = &mut pairs.calls
            && maps.statuses.are_values()
        {
            calls.take_statuses_as_values();
        }
        let mut history = pairs.into_history()?;
        history.events.clients = maps.clients.clone();
        history.values.clients = maps.clients.clone();
        maps.finish(|| has_results(&history))?;
        if maps.is_empty_missing() {
            outcome::expect_missing_for_empty(&mut history);
        }
        order.finish(&mut history)?;
        history.notes.finals = maps.finals;
        history.notes.ignored = maps.ignored.into_iter().collect();
        history.notes.unchecked_results = maps.results.lines;
        history.notes.ignored_by_format = ignored_by_format;
        Ok(history)
    }

    fn take_timed(&mut self, line: u64, (event, time): Timed<'_>) -> Result<(), ReadError> {
        if event.function == RUN_COMMAND {
            return Ok(());
        }
        if let Some(time) = time {
            let is_fault = event.process == Process::Nemesis;
            let refined = self.order.refine(time, is_fault, self.counts[usize::from(is_fault)]);
            refined.map_err(|why| ReadError::malformed(line, why))?;
        }
        self.pair(line, &Event { time: time.map(|time| time.whole), ..event })
    }

    #[inline]
    fn pair(&mut self, line: u64, event: &Event<'_>) -> Result<(), ReadError> {
        match event.process {
            Process::Nemesis => {}
            Process::Client(client) => self.order.push(client, event.kind, event.index.is_some()),
            _ => self.order.push(0, event.kind, event.index.is_some()),
        }
        self.counts[usize::from(event.process == Process::Nemesis)] += 1;
        self.pairs.take(line, event, &self.maps.clients)
    }
}

/// Whether any read returned something other than nil.
fn has_results(history: &History) -> bool {
    let mut registers = history.keys.iter().flat_map(|key| &key.operations);
    let mut objects = history.objects.iter().flat_map(|object| &object.operations);
    registers.any(|one| matches!(one.action, Action::Read(value) if value != Value::MISSING))
        || objects.any(|one| one.action.function.returns_data() && one.action.data != Data::Nil)
}

/// Decisions of the reader that a user should know.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Notes {
    /// Whether the times of events replaced the order of their lines.
    pub is_ordered_by_time: bool,
    /// Number of operations that count as concurrent with the previous one of their client, because
    /// ordering the two would order operations of different clients, too.
    pub overlapping: u64,
    /// The names of the fields that had no effect.
    pub ignored: Vec<String>,
    /// The fields that may be results, but that no model checks, each with the first line of a result.
    pub unchecked_results: BTreeMap<String, u64>,
    /// The results that the format declares as not checked.
    pub ignored_by_format: Vec<&'static str>,
    /// The lines and the processes of the invocations that are marked as final, in order.
    pub(crate) finals: Vec<(u64, u64)>,
}
