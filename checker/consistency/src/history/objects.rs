//! Converts events into operations on sets, counters, queues, locks and accounts.
//!
//! ```text
//! add ELEMENT         read -> [ELEMENT ...]     a set
//! add NUMBER          read -> NUMBER            a counter
//! enqueue ELEMENT     dequeue -> ELEMENT        a queue; drain -> [ELEMENT ...] empties it
//! acquire             release                   a lock; with keys, acquire -> TOKEN for fencing
//!                     release -> "lost"         the lock was gone before its lease
//! transfer {from ACCOUNT, to ACCOUNT, amount NUMBER}     read -> {ACCOUNT BALANCE ...}
//! broadcast MESSAGE   read -> [MESSAGE ...]     a set, whose add has another name
//! generate -> ID                                unique ids
//! change WRITES       watch FROM                see `watches`
//! echo PAYLOAD -> PAYLOAD                       a service that returns its argument
//! send, poll, assign, crash                     see `kafka`
//! ```
//! With keys, each value is a pair of key and value. Operations are kept as they were recorded,
//! because only all of them together show the type of the object.

use std::sync::Arc;

use hashbrown::HashMap;

use super::event::{Arena, Datum, Event, Kind, OWN_MODEL};
use super::keys::{self, KeysAre, key_and_value};
use super::outcome::Answer;
use super::processes::{At, Processes};
use super::{Counts, Events, Keyed, Nil, Operation, Pairing, Rank, Value, Values, Workload, edn};

/// The history of one object.
#[derive(Clone, Debug, Default)]
pub struct ObjectHistory {
    /// The name of the object; `None` if there is only one.
    pub key: Option<Arc<[u8]>>,
    /// Operations that happened or may have happened, ordered by invocation.
    pub operations: Vec<Operation<Done>>,
    /// Operations that definitely did not happen.
    pub failed: Vec<Operation<Done>>,
}

/// A call of a function, with its argument or its result.
#[derive(Clone, PartialEq, Debug)]
pub struct Done {
    /// The function that the client called.
    pub function: Function,
    /// The argument of the function. If it has none, the result.
    pub data: Data,
}

/// A function that clients call on an object.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Function {
    /// Returns all elements of a set, the number of a counter, or the balances of all accounts.
    Read,
    /// Adds an element to a set, or a number to a counter.
    Add,
    /// Adds an element to the end of a queue.
    Enqueue,
    /// Removes the first element of a queue.
    Dequeue,
    /// Removes all elements of a queue, one after the other.
    Drain,
    /// Takes a lock.
    Acquire,
    /// Releases a lock.
    Release,
    /// Moves money from one account to another.
    Transfer,
    /// Returns a unique id.
    Generate,
    /// Returns its argument.
    Echo,
    /// Writes keys that clients watch.
    Change,
    /// Returns the changes from a revision on.
    Watch,
    /// Appends a message to a log.
    Send,
    /// Returns the next messages of the assigned logs.
    Poll,
    /// Chooses the logs that a client polls.
    Assign,
    /// Replaces a client of logs with a new one.
    Crash,
}

/// A value of an event.
#[derive(Clone, PartialEq, Debug)]
pub enum Data {
    /// The event has no value.
    Nil,
    /// A value without parts.
    One(Value),
    /// The parts of a list or a set.
    Many(Vec<Value>),
    /// The fields of a map.
    Map(Vec<(Value, Value)>),
}

/// Builds the histories of objects from events.
#[derive(Default)]
pub(super) struct Builder {
    keys: Vec<ObjectHistory>,
    /// The index of each object, by its name.
    places: HashMap<Arc<[u8]>, usize>,
    /// Where events have their keys. `None` before the first operation.
    keys_are: Option<KeysAre>,
    /// For each process, its operation that has not completed yet, with the index of the object.
    open: Processes<(usize, Operation<Done>)>,
    counts: Counts,
    /// Whether there was an operation other than a read. Then the operations are certainly not
    /// those of a register.
    are_certain: bool,
    pub workload: Option<Workload>,
}

impl Builder {
    /// Whether the operations so far are certainly not those of a register.
    pub(super) fn are_certain(&self) -> bool {
        self.are_certain
    }

    /// Adds `event`, the next one of `process`. Fails with the reason if the event is invalid.
    pub(super) fn take(
        &mut self,
        at: At<'_>,
        event: &Event<'_>,
        options: &Pairing,
        (values, events): (&mut Values, &Events),
    ) -> Result<(), String> {
        let name = &event.function;
        let function = Function::named(name).ok_or_else(|| match *name {
            "write" | "put" | "cas" | "delete" | "append" | "get" | "txn" if self.are_certain => {
                format!("f is {name}, but the operations before it are not on registers")
            }
            _ => unknown(name),
        })?;
        let workload = Workload::of(name);
        self.are_certain |= function != Function::Read || workload.is_some();
        let sole =
            [self.workload, workload].into_iter().flatten().find_map(Workload::sole_functions);
        if let Some(names) =
            sole.filter(|_| self.counts.operations > 0 && self.workload != workload)
        {
            return Err(format!("f is {name}, but a history with {names} can have nothing else"));
        }
        self.workload = self.workload.or(workload);
        let At { process, rank, .. } = at;
        match event.kind {
            Kind::Invoke => {
                let keys_are = &mut self.keys_are;
                // A message may be a pair.
                let is_whole = workload == Some(Workload::Broadcast)
                    && options.keyed == Keyed::Auto
                    && event.key == Datum::Nil
                    && function == Function::Add;
                // A record may have its result here: two elements, or two balances.
                let is_result = *keys_are == Some(KeysAre::Nowhere)
                    && matches!(function, Function::Read | Function::Drain | Function::Generate)
                    && matches!(event.value, Datum::List([_, last]) if *last != Datum::Nil);
                let is_unkeyed = matches!(workload, Some(Workload::Echo | Workload::Kafka));
                let keyed =
                    if is_whole || is_result || is_unkeyed { Keyed::No } else { options.keyed };
                let (key, value) = key_and_value(keys_are, keyed, false, event.key, event.value)?;
                check_lock(function, &value, event)?;
                let place = self.place(&key)?;
                let action = Done { function, data: Data::of_event(event, &value, values) };
                let operation = Operation { process, invoke: rank, complete: Rank::NEVER, action };
                self.open.invoke(at, (place, operation), events)?;
                self.counts.operations += 1;
                Ok(())
            }
            _ => {
                let is_same =
                    |(_, it): &(usize, Operation<Done>)| Ok(it.action.function == function);
                let (place, open) = self.open.complete(at, (name, events), is_same)?;
                let invoked = events.line_of(open.invoke);
                self.complete(place, open, rank, event, options.nil, values)
                    .map_err(|why| format!("{why}; see the invocation in line {invoked}"))
            }
        }
    }

    /// Returns the history of each object, and sets the numbers of operations in `counts`.
    /// Operations without a completion are indeterminate.
    pub(super) fn finish(mut self, counts: &mut Counts) -> Vec<ObjectHistory> {
        for (_, (place, open)) in self.open.take_open() {
            self.keep_indeterminate(place, open);
        }
        for key in &mut self.keys {
            key.operations.sort_unstable_by_key(|operation| operation.invoke);
        }
        let Counts { operations, indeterminate, failed, .. } = self.counts;
        *counts = Counts { operations, indeterminate, failed, ..*counts };
        self.keys
    }

    fn complete(
        &mut self,
        place: usize,
        mut open: Operation<Done>,
        rank: Rank,
        event: &Event<'_>,
        nil: Nil,
        values: &mut Values,
    ) -> Result<(), String> {
        // Only the value of an `ok` must have a certain form. Other completions may hold anything.
        let (key, value) = match (event.value, self.keys_are) {
            (value, Some(KeysAre::InValues)) if event.kind == Kind::Ok && value != Datum::Nil => {
                let (key, value) = keys::split(value)?;
                (Some(key), value)
            }
            (Datum::List([_, value]), Some(KeysAre::InValues)) => (None, *value),
            (value, _) => (Some(event.key).filter(|key| *key != Datum::Nil), value),
        };
        if event.kind == Kind::Ok
            && let Some(key) = key
            && self.places.get(name(&key)?.as_slice()) != Some(&place)
        {
            return Err(format!("completed with another key, {key}"));
        }
        let is_dequeue = open.action.function == Function::Dequeue;
        let is_ignored = open.action.function == Function::Read && nil == Nil::Any;
        let is_missing =
            event.function == "read" && Answer::of(event.error) == Some(Answer::Missing);
        match event.kind {
            Kind::Fail if is_dequeue && is_empty(&event.error, &value) => {
                open.action.data = Data::Nil;
            }
            Kind::Fail if is_missing && nil == Nil::Missing => open.action.data = Data::Nil,
            Kind::Fail => {
                self.counts.failed += 1;
                self.keys[place].failed.push(open);
                return Ok(());
            }
            Kind::Ok if self.workload.is_some_and(Workload::keeps_both) => {
                let argument =
                    if let Data::One(one) = open.action.data { one } else { Value::MISSING };
                open.action.data = Data::Many(vec![argument, Data::value(&value, values)]);
            }
            Kind::Ok if value != Datum::Nil => {
                // Beside a key, the result of an acquire cannot be the name of the lock.
                let has_token = open.action.function == Function::Acquire
                    && matches!(value, Datum::Int(_))
                    && self.keys_are != Some(KeysAre::Nowhere);
                let is_lost = open.action.function == Function::Release
                    && value.name() == Some("lost")
                    && self.keys_are != Some(KeysAre::Nowhere);
                if !has_token && !is_lost {
                    check_lock(open.action.function, &value, event)?;
                }
                let data = Data::of_event(event, &value, values);
                let invoked = std::mem::replace(&mut open.action.data, data);
                if open.action.function.has_argument() && invoked != open.action.data {
                    return Err(format!("completed with another value, {value}"));
                }
            }
            Kind::Ok if self.workload == Some(Workload::UniqueIds) => {
                return Err(String::from(
                    "the value of generate is nil; record its id, or a failure",
                ));
            }
            Kind::Ok if is_ignored && open.action.data == Data::Nil => return Ok(()),
            Kind::Ok => {}
            Kind::Info | Kind::Invoke => {
                self.keep_indeterminate(place, open);
                return Ok(());
            }
        }
        open.complete = rank;
        self.keys[place].operations.push(open);
        Ok(())
    }

    fn keep_indeterminate(&mut self, place: usize, open: Operation<Done>) {
        self.counts.indeterminate += 1;
        self.keys[place].operations.push(open);
    }

    fn place(&mut self, key: &Datum<'_>) -> Result<usize, String> {
        let name: Arc<[u8]> = if *key == Datum::Nil { Arc::default() } else { name(key)?.into() };
        let next = self.keys.len();
        let place = *self.places.entry(Arc::clone(&name)).or_insert(next);
        if place == next {
            let key = (*key != Datum::Nil).then_some(name);
            self.keys.push(ObjectHistory { key, ..ObjectHistory::default() });
        }
        Ok(place)
    }
}

/// Fails if an operation on a lock has a value. The value may name a lock, and the checker would treat
/// all such locks as one.
fn check_lock(function: Function, value: &Datum<'_>, event: &Event<'_>) -> Result<(), String> {
    match matches!(function, Function::Acquire | Function::Release) && *value != Datum::Nil {
        true => Err(format!(
            "expected no value for {}, found {value}; name a lock in the field `key`",
            event.function
        )),
        false => Ok(()),
    }
}

/// The bytes of `key`. Fails if it is nil.
fn name(key: &Datum<'_>) -> Result<Vec<u8>, String> {
    key.bytes(&mut Vec::new()).map(<[u8]>::to_vec).ok_or_else(|| String::from("the key is nil"))
}

/// Whether a `dequeue` failed because the queue was empty. Such a failure is a result, too.
fn is_empty(error: &Datum<'_>, value: &Datum<'_>) -> bool {
    [error, value].iter().any(|datum| Answer::of(**datum) == Some(Answer::Empty))
}

/// The error for an unknown function.
pub(super) fn unknown(function: &str) -> String {
    format!(
        "f is {function:?}; expected read, write, cas, delete, append, add, enqueue, dequeue, drain, \
         acquire, release, transfer, broadcast, generate, echo, send, poll, assign, change, watch or txn; \
         {OWN_MODEL}"
    )
}

impl Function {
    const ALL: [Function; 16] = [
        Function::Read,
        Function::Add,
        Function::Enqueue,
        Function::Dequeue,
        Function::Drain,
        Function::Acquire,
        Function::Release,
        Function::Transfer,
        Function::Generate,
        Function::Echo,
        Function::Change,
        Function::Watch,
        Function::Send,
        Function::Poll,
        Function::Assign,
        Function::Crash,
    ];

    /// The name of the function in recorded histories.
    pub fn name(self) -> &'static str {
        match self {
            Function::Read => "read",
            Function::Add => "add",
            Function::Enqueue => "enqueue",
            Function::Dequeue => "dequeue",
            Function::Drain => "drain",
            Function::Acquire => "acquire",
            Function::Release => "release",
            Function::Transfer => "transfer",
            Function::Generate => "generate",
            Function::Echo => "echo",
            Function::Change => "change",
            Function::Watch => "watch",
            Function::Send => "send",
            Function::Poll => "poll",
            Function::Assign => "assign",
            Function::Crash => "crash",
        }
    }

    /// Whether the function returns something of the object.
    pub fn returns_data(self) -> bool {
        use Function::{Acquire, Add, Change, Enqueue, Release, Send, Transfer};
        !matches!(self, Add | Enqueue | Acquire | Release | Transfer | Change | Send)
    }

    /// Whether the function has an argument. The completion of a call may repeat it.
    fn has_argument(self) -> bool {
        matches!(self, Function::Add | Function::Enqueue | Function::Transfer)
    }

    pub(super) fn named(name: &str) -> Option<Function> {
        let name = if name == "broadcast" { "add" } else { name };
        Function::ALL.into_iter().find(|function| function.name() == name)
    }
}

impl Data {
    /// Converts `datum`, the value of `event`. A message or an id is one value, whatever its parts.
    fn of_event(event: &Event<'_>, datum: &Datum<'_>, values: &mut Values) -> Data {
        match Workload::of(event.function) {
            Some(_) if *datum != Datum::Nil => Data::One(Data::value(datum, values)),
            _ => Data::of(datum, values),
        }
    }

    pub(super) fn of(datum: &Datum<'_>, values: &mut Values) -> Data {
        match datum {
            Datum::Nil => Data::Nil,
            Datum::List(parts) => {
                Data::Many(parts.iter().map(|part| Data::value(part, values)).collect())
            }
            Datum::Other(spelling) => match Data::of_braces(spelling, values) {
                Some(data) => data,
                None => Data::One(Data::value(datum, values)),
            },
            other => Data::One(Data::value(other, values)),
        }
    }

    fn value(datum: &Datum<'_>, values: &mut Values) -> Value {
        let mut scratch = Vec::new();
        let bytes = datum.bytes(&mut scratch);
        bytes.map_or(Value::MISSING, |bytes| values.intern(bytes))
    }

    /// Parses the spelling of a set or a map. `None` if it is anything else.
    fn of_braces(spelling: &str, values: &mut Values) -> Option<Data> {
        let inner = spelling.strip_suffix('}')?;
        let (is_map, inner) = match inner.strip_prefix("#{") {
            Some(inner) => (false, inner),
            None => (true, inner.strip_prefix('{')?),
        };
        match Data::of(&edn::value(&Arena::new(), &format!("[{inner}]")).ok()?, values) {
            Data::Many(parts) if is_map => {
                let (pairs, _) = parts.as_chunks();
                Some(Data::Map(pairs.iter().map(|&[key, value]| (key, value)).collect()))
            }
            data => Some(data),
        }
    }
}
