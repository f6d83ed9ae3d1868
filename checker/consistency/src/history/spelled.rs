//! What the spelling of an operation shows beyond its [`Function`] and its [`Data`].

use super::event::{Arena, Datum};
use super::maps::fields_of;
use super::objects::Data;
#[cfg(doc)]
use super::objects::Function;
use super::values::NO_STRING;
use super::{Value, Values, edn};

/// A workload that the names of its functions show.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Workload {
    /// `broadcast`, which is another name of [`Function::Add`].
    Broadcast,
    /// `generate`.
    UniqueIds,
    /// `change` and `watch`.
    Watch,
    /// `echo`.
    Echo,
    /// `send`, `poll`, `assign` and `crash`.
    Kafka,
}

impl Workload {
    pub(super) fn of(function: &str) -> Option<Workload> {
        match function {
            "broadcast" => Some(Workload::Broadcast),
            "generate" => Some(Workload::UniqueIds),
            "change" | "watch" => Some(Workload::Watch),
            "echo" => Some(Workload::Echo),
            "send" | "poll" | "assign" | "crash" => Some(Workload::Kafka),
            _ => None,
        }
    }

    /// Its functions, if a history with one of them can have no others.
    pub(super) fn sole_functions(self) -> Option<&'static str> {
        match self {
            Workload::Broadcast => None,
            Workload::UniqueIds => Some("generate"),
            Workload::Watch => Some("change and watch"),
            Workload::Echo => Some("echo"),
            Workload::Kafka => Some("send, poll and assign"),
        }
    }

    /// Whether a successful operation keeps both its argument and its result.
    pub(super) fn keeps_both(self) -> bool {
        matches!(self, Workload::Watch | Workload::Echo | Workload::Kafka)
    }
}

/// The argument of an operation that [keeps both](Workload::keeps_both), and its result if it has one.
pub(crate) fn argument_and_result(data: &Data) -> (Value, Option<Value>) {
    match data {
        Data::One(argument) => (*argument, None),
        Data::Many(both) if both.len() == 2 => (both[0], Some(both[1])),
        _ => (Value::MISSING, None),
    }
}

/// Parses a value again.
pub(super) fn datum<'a>(arena: &'a Arena, values: &'a Values, value: Value) -> Datum<'a> {
    let text = |bytes| std::str::from_utf8(bytes).ok();
    match values.bytes(value) {
        Some([NO_STRING, spelling @ ..]) => {
            text(spelling).and_then(|it| edn::value(arena, it).ok())
        }
        bytes => bytes.and_then(text).map(Datum::String),
    }
    .unwrap_or_default()
}

/// The parts of a list, in any of its forms; `None` for other data.
pub(super) fn parts(datum: Datum<'_>) -> Option<Vec<Datum<'_>>> {
    match datum {
        Datum::List(parts) => Some(parts.to_vec()),
        Datum::Numbers(numbers) => {
            let numbers = numbers.split([',', ' ']).filter(|number| !number.is_empty());
            Some(numbers.map(|it| it.parse().map_or(Datum::Other(it), Datum::Int)).collect())
        }
        _ => None,
    }
}

/// Whether the result of an `echo` is its argument, or a reply with that in the field `echo`.
pub(crate) fn is_echo(values: &Values, argument: Value, result: Value) -> bool {
    let arena = Arena::new();
    let is_payload = |[name, payload]: &[Datum<'_>; 2]| {
        name.name() == Some("echo") && payload.bytes(&mut Vec::new()) == values.bytes(argument)
    };
    let fields = fields_of(&arena, datum(&arena, values, result));
    argument == result || fields.is_some_and(|fields| fields.iter().any(is_payload))
}

/// Parses a value as [`value`](super::value) returns it. `None` if it is a string.
pub(crate) fn data(bytes: &[u8], values: &mut Values) -> Option<Data> {
    let spelling = std::str::from_utf8(bytes.strip_prefix(&[NO_STRING])?).ok()?;
    Some(Data::of(&edn::value(&Arena::new(), spelling).ok()?, values))
}

/// Returns the sum of the whole numbers in a value as [`value`](super::value) returns it: one number, a
/// list of them, or the values of a map. `None` if it is anything else.
pub fn total(bytes: &[u8]) -> Option<i128> {
    let mut values = Values::new();
    let parts = match data(bytes, &mut values)? {
        Data::Nil => return None,
        Data::One(number) => vec![number],
        Data::Many(parts) => parts,
        Data::Map(fields) => fields.into_iter().map(|(_, part)| part).collect(),
    };
    parts.into_iter().map(|part| values.integer(part).map(i128::from)).sum()
}
