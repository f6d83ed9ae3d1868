//! One recorded event: an invocation, a completion, or a fault.

use core::fmt::NumBuffer;
use std::borrow::Cow;
use std::fmt;
use std::io::Write;

use super::roles;
use super::values::NO_STRING;

/// Owns the lists and texts of many events, so that an event is a few numbers and references, and
/// the memory of all is freed at once.
pub(super) use bumpalo::Bump as Arena;

/// An event with the fields of Jepsen. All formats are converted to it.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) struct Event<'a> {
    pub process: Process,
    pub kind: Kind,
    /// The name of the operation, without a colon.
    pub function: &'a str,
    /// The key, if the event has a separate field for it; otherwise nil.
    pub key: Datum<'a>,
    pub value: Datum<'a>,
    pub error: Datum<'a>,
    /// The time since an arbitrary moment, rounded down, in the unit of the file.
    pub time: Option<i64>,
    /// The position in the recorded history.
    pub index: Option<i64>,
    /// The node that the client used, as a number or a name; nil if it was not recorded.
    pub node: Datum<'a>,
}

/// The source of an event.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Process {
    Client(u64),
    /// The only client of a history in which no event has a process.
    Only,
    /// The nemesis, which injects faults.
    Nemesis,
    /// Not known yet, because the map is not in Jepsen's spelling. The `value` of the event lists
    /// the names and values of all fields, for [`super::maps`]; the rest of the event means nothing.
    Unconverted,
}

/// The type of an event, as in Jepsen. `Info` means that the outcome is unknown.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Kind {
    Invoke,
    Ok,
    Fail,
    Info,
}

/// The value of a field in JSON or EDN.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub(super) enum Datum<'a> {
    #[default]
    Nil,
    Int(i64),
    String(&'a str),
    /// A symbol, or a keyword with its colon.
    Symbol(&'a str),
    List(&'a [Datum<'a>]),
    /// The text of a list of integers, without the brackets: `1,2,3` or `1 2 3`. Only lists within
    /// a list of lists have this form: transactions read long lists, which are compared as text.
    Numbers(&'a str),
    /// Anything else, such as a decimal number, a map or a set, in a canonical spelling.
    Other(&'a str),
}

/// The remedy for an operation that no built-in model has.
pub(super) const OWN_MODEL: &str = "for other operations, see --model PROGRAM";

/// The fields of a map, in recorded order.
pub(super) type Fields<'a> = &'a [[Datum<'a>; 2]];

impl<'a> Event<'a> {
    /// Creates an event from the fields of a map. Leaves it [`Process::Unconverted`] unless it has
    /// the names and forms of Jepsen. Fails with a description of the first error.
    pub(super) fn of(fields: Fields<'a>) -> Result<Event<'a>, String> {
        const NAMES: [&str; 8] = ["process", "type", "f", "key", "value", "error", "time", "index"];
        let mut known: [Option<Datum<'a>>; 8] = Default::default();
        let mut node = Datum::Nil;
        for &[name, datum] in fields {
            let Some(name) = name.name() else { continue };
            // Only explanations use this field, so no form of it is an error.
            if name == "node" {
                node = datum;
                continue;
            }
            let Some(at) = NAMES.iter().position(|known| *known == name) else {
                return Ok(Event::unconverted(fields));
            };
            if known[at].replace(datum).is_some() {
                return Err(format!("the field {name} appears twice"));
            }
        }
        let (is_without_process, is_without_value) = (known[0].is_none(), known[4].is_none());
        let [process, kind, function, key, value, error, time, index] =
            known.map(Option::unwrap_or_default);
        if process.name().is_some_and(|name| name != "nemesis")
            || !matches!(time, Datum::Nil | Datum::Int(_))
            || (Kind::of(kind).is_err() && roles::kind(kind).is_some())
        {
            return Ok(Event::unconverted(fields));
        }
        let process = if is_without_process { Process::Only } else { Process::of(process)? };
        let kind = Kind::of(kind)?;
        let function = match function {
            Datum::Nil if value.is_steps() => TRANSACTION,
            function => function_of(function, process)?,
        };
        if is_without_value && kind == Kind::Invoke && matches!(function, "write" | "put") {
            return Err(format!("f is {function}, but there is no value; nil must be explicit"));
        }
        let time = if let Datum::Int(time) = time { Some(time) } else { None };
        let index = match index {
            Datum::Nil => None,
            // Jepsen writes -1 if an event has no index.
            Datum::Int(index) => Some(index).filter(|index| *index >= 0),
            other => return Err(format!("index is {other}; expected a number")),
        };
        Ok(Event { process, kind, function, key, value, error, time, index, node })
    }

    fn unconverted(fields: Fields<'a>) -> Event<'a> {
        let (process, kind, function) = (Process::Unconverted, Kind::Info, "");
        let (value, [key, error, node]) = (Datum::List(fields.as_flattened()), [Datum::Nil; 3]);
        Event { process, kind, function, key, value, error, time: None, index: None, node }
    }

    /// Whether this event belongs to a transaction, which is a list of steps.
    #[inline(always)]
    pub(super) fn is_transaction(&self) -> bool {
        self.function == TRANSACTION || self.value.is_steps()
    }
}

impl Process {
    /// Returns the client or the nemesis that `datum` names. Fails for anything else, because its
    /// operations would be lost.
    pub(super) fn of(datum: Datum<'_>) -> Result<Process, String> {
        match datum {
            Datum::Int(number) if number >= 0 => Ok(Process::Client(number as u64)),
            // pandas writes integers in this way if their column has a gap.
            Datum::Other(text)
                if let Some(Ok(number)) = text.strip_suffix(".0").map(str::parse) =>
            {
                Ok(Process::Client(number))
            }
            datum if datum.name() == Some("nemesis") => Ok(Process::Nemesis),
            other => Err(format!("process is {other}; expected a number from 0, or nemesis")),
        }
    }
}

impl Kind {
    pub(super) fn of(datum: Datum<'_>) -> Result<Kind, String> {
        Ok(match datum.name() {
            Some("invoke") => Kind::Invoke,
            Some("ok") => Kind::Ok,
            Some("fail") => Kind::Fail,
            Some("info") => Kind::Info,
            _ => return Err(format!("type is {datum}; expected invoke, ok, fail or info")),
        })
    }
}

/// The `f` of events that belong to a transaction. They may omit it.
const TRANSACTION: &str = "txn";

/// Returns the name of an operation or of a fault. Fails if an operation has none.
pub(super) fn function_of(datum: Datum<'_>, process: Process) -> Result<&str, String> {
    match datum.name() {
        Some(name) => Ok(name),
        // Events of the nemesis need no name.
        None if process == Process::Nemesis => Ok(""),
        None => Err(format!("f is {datum}; expected a name, such as read; {OWN_MODEL}")),
    }
}

impl<'a> Datum<'a> {
    /// The text of a keyword, a symbol or a string, without the colon, because JSON has no
    /// keywords. `None` for other data.
    pub(super) fn name(self) -> Option<&'a str> {
        match self {
            Datum::Symbol(name) | Datum::String(name) => {
                Some(name.strip_prefix(':').unwrap_or(name))
            }
            _ => None,
        }
    }

    /// This key of a map as JSON spells it, which has only strings as keys. So the keys `0` and `"0"`
    /// are the same, and so are `:a` and `"a"`.
    pub(super) fn map_key(self) -> Cow<'a, str> {
        self.name().map_or_else(|| self.to_string().into(), Cow::Borrowed)
    }

    /// The function of a step, in its short form: Knossos writes `read` and `write`.
    #[inline(always)]
    pub(super) fn step(self) -> Option<&'a str> {
        self.name().map(|name| match name {
            "read" => "r",
            "write" => "w",
            name => name,
        })
    }

    /// Whether this is a list of steps `[function key value]`. Looks only at the first step.
    #[inline(always)]
    pub(super) fn is_steps(&self) -> bool {
        let Datum::List(steps) = self else { return false };
        let Some(Datum::List(parts)) = steps.first() else { return false };
        let name = parts.first().and_then(|name| name.step());
        matches!((name, parts.len()), (Some("append" | "w" | "r"), 3) | (Some("r"), 2))
    }

    /// The two parts of a list of two. Fails with `self` if it is anything else.
    pub(super) fn pair(self) -> Result<[Datum<'a>; 2], Datum<'a>> {
        match self {
            Datum::List(&[first, second]) => Ok([first, second]),
            other => Err(other),
        }
    }

    /// Creates the value of a map. The order of `fields` does not matter. Fails if a field appears
    /// twice.
    pub(super) fn map(arena: &'a Arena, fields: Fields<'_>) -> Result<Datum<'a>, String> {
        let fields = fields.iter().map(|[name, datum]| (name.to_string(), datum.to_string()));
        let mut fields: Vec<(String, String)> = fields.collect();
        fields.sort_unstable();
        if let Some(twice) = fields.windows(2).find(|two| two[0].0 == two[1].0) {
            return Err(format!("a map in which {} appears twice", twice[0].0));
        }
        let fields: Vec<String> =
            fields.iter().map(|(name, datum)| format!("{name} {datum}")).collect();
        Ok(Datum::Other(arena.alloc_str(&format!("{{{}}}", fields.join(", ")))))
    }

    /// Writes the spelling of each part of a list to `text`, one per line. No spelling contains a
    /// line break. Panics if this is not a list.
    pub(super) fn spell_parts(&self, text: &mut Vec<u8>) {
        text.clear();
        match self {
            Datum::Numbers("") => {}
            Datum::Numbers(numbers) => {
                // All but digits are separators.
                text.extend(numbers.bytes().map(|byte| if byte < b'0' { b'\n' } else { byte }));
                text.push(b'\n');
            }
            Datum::List(parts) => {
                for part in *parts {
                    writeln!(text, "{part}").expect("a vector takes any bytes");
                }
            }
            _ => unreachable!("only lists have parts"),
        }
    }

    /// Writes the bytes that `Values` stores for an element of a list. These are always its
    /// spelling, even for a string, because [`Self::spell_parts`] provides nothing else.
    pub(super) fn spell(&self, bytes: &mut Vec<u8>) {
        bytes.clear();
        bytes.push(NO_STRING);
        match self {
            Datum::Int(number) => {
                bytes.extend(number.format_into(&mut NumBuffer::new()).as_bytes())
            }
            other => write!(bytes, "{other}").expect("a vector takes any bytes"),
        }
    }

    /// The bytes that `Values` stores for this value. `None` if it is nil.
    /// `scratch`: a buffer for values that are not strings.
    pub(super) fn bytes<'b>(&'b self, scratch: &'b mut Vec<u8>) -> Option<&'b [u8]> {
        match self {
            Datum::Nil => None,
            Datum::String(text) => Some(text.as_bytes()),
            other => {
                other.spell(scratch);
                Some(scratch)
            }
        }
    }
}

/// Writes a string with the escapes of JSON, which are also those of EDN.
pub(super) fn write_quoted(out: &mut impl fmt::Write, text: &str) -> fmt::Result {
    if text.bytes().any(|byte| byte < b' ' || byte == b'"' || byte == b'\\') {
        return write!(out, "{}", serde_json::Value::from(text));
    }
    out.write_char('"')?;
    out.write_str(text)?;
    out.write_char('"')
}

/// A canonical spelling: equal for equal data, and different for different data.
impl fmt::Display for Datum<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Datum::Nil => f.write_str("nil"),
            Datum::Int(number) => write!(f, "{number}"),
            Datum::String(text) => write_quoted(f, text),
            Datum::Symbol(spelling) | Datum::Other(spelling) => f.write_str(spelling),
            Datum::List(parts) => {
                f.write_str("[")?;
                for (index, part) in parts.iter().enumerate() {
                    write!(f, "{}{part}", if index == 0 { "" } else { " " })?;
                }
                f.write_str("]")
            }
            Datum::Numbers(numbers) => write!(f, "[{}]", numbers.replace(',', " ")),
        }
    }
}
