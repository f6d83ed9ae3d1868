//! Operations that only a model of the user understands. They keep their recorded fields, as JSON.

use super::event::{Arena, Datum, Event, Kind};
use super::maps::fields_of;
use super::processes::{At, Processes};
use super::roles::{self, Role};
use super::{Counts, Events, Operation, Rank, Value, Values, edn};

/// An operation with its result. Each part is a JSON text in [`History::values`](super::History::values),
/// or [`Value::MISSING`].
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct RecordedCall {
    /// An object with the fields of the invocation or the record, without its client, times and result.
    pub call: Value,
    /// The result. Missing only if the operation is indeterminate.
    pub output: Value,
    /// An object with the other fields of the completion that differ from the invocation, if there are any.
    pub completion: Value,
}

/// The names of the fields of a map, and their values as JSON.
type Spelled = Vec<(String, String)>;

/// Pairs events that [`event`] has made.
#[derive(Default)]
pub(super) struct Builder {
    processes: Processes<(Rank, Spelled)>,
    calls: Vec<Operation<RecordedCall>>,
}

/// Returns `event` with `fields` and `output` in the places where [`Builder`] expects them.
pub(super) fn event<'a>(
    arena: &'a Arena,
    event: Event<'a>,
    fields: impl Iterator<Item = [Datum<'a>; 2]>,
    output: Datum<'a>,
) -> Event<'a> {
    let fields = arena.alloc_slice_copy(&Vec::from_iter(fields.flatten()));
    Event { function: "", key: Datum::List(fields), value: output, ..event }
}

/// As [`event`], for an event that has only the fields of Jepsen.
pub(super) fn of_jepsen<'a>(arena: &'a Arena, recorded: &Event<'a>) -> Event<'a> {
    let Event { function, key, value, error, .. } = *recorded;
    let given = [("f", Datum::String(function)), ("key", key), ("error", error)];
    let given = given.into_iter().filter(|(_, datum)| *datum != Datum::Nil);
    let fields = given.chain((recorded.kind == Kind::Invoke).then_some(("value", value)));
    event(arena, *recorded, fields.map(|(name, datum)| [Datum::String(name), datum]), value)
}

impl Builder {
    /// Adds an event. A process may continue after an indeterminate operation.
    pub fn take(
        &mut self,
        at: At<'_>,
        event: &Event<'_>,
        (values, events, counts): (&mut Values, &Events, &mut Counts),
    ) -> Result<(), String> {
        let Datum::List(fields) = event.key else { unreachable!("the intake lists the fields") };
        let mut fields = spelled(fields.as_chunks().0);
        if event.kind == Kind::Invoke {
            counts.operations += 1;
            return self.processes.invoke(at, (at.rank, fields), events);
        }

        let (invoke, invoked) = self.processes.complete(at, ("", events), |_| Ok(true))?;
        match event.kind {
            Kind::Fail => counts.failed += 1,
            Kind::Ok => {
                fields.retain(|field| !invoked.contains(field));
                let mut intern = |json: String| values.intern(json.as_bytes());
                let action = RecordedCall {
                    call: intern(object(&invoked)),
                    output: intern(json(event.value)),
                    completion: if fields.is_empty() {
                        Value::MISSING
                    } else {
                        intern(object(&fields))
                    },
                };
                self.calls.push(Operation {
                    process: at.process,
                    invoke,
                    complete: at.rank,
                    action,
                });
            }
            Kind::Info | Kind::Invoke => {
                self.keep_indeterminate(at.process, (invoke, invoked), values, counts);
            }
        }
        Ok(())
    }

    /// Returns the operations that may have happened, ordered by invocation.
    pub fn finish(
        mut self,
        values: &mut Values,
        counts: &mut Counts,
    ) -> Vec<Operation<RecordedCall>> {
        for (process, invoked) in self.processes.take_open() {
            self.keep_indeterminate(process, invoked, values, counts);
        }
        self.calls.sort_unstable_by_key(|call| call.invoke);
        self.calls
    }

    fn keep_indeterminate(
        &mut self,
        process: u64,
        (invoke, fields): (Rank, Spelled),
        values: &mut Values,
        counts: &mut Counts,
    ) {
        counts.indeterminate += 1;
        let call = values.intern(object(&fields).as_bytes());
        let action = RecordedCall { call, output: Value::MISSING, completion: Value::MISSING };
        self.calls.push(Operation { process, invoke, complete: Rank::NEVER, action });
    }
}

impl RecordedCall {
    /// The operation in few words, such as `put Key="k" Version=3`, and the result as JSON.
    pub fn describe(&self, values: &Values) -> [String; 2] {
        let text = |part| String::from_utf8_lossy(values.bytes(part).unwrap_or_default());
        let arena = Arena::new();
        let call = text(self.call);
        let mut words = Vec::new();
        let fields =
            super::jsonl::value(&arena, &call).ok().and_then(|call| fields_of(&arena, call));
        add_words(&arena, fields.unwrap_or_default(), &mut words);
        let result = [text(self.output), text(self.completion)].join(" ");
        [words.join(" "), result.trim_end().to_string()]
    }
}

/// Puts the name of the operation first. Leaves out empty fields, because structures have all of theirs.
fn add_words<'a>(arena: &'a Arena, fields: &[[Datum<'a>; 2]], words: &mut Vec<String>) {
    for &[name, datum] in fields {
        let name = name.name().unwrap_or_default();
        match (roles::meaning(name).map(|meaning| meaning.role), datum) {
            (_, Datum::Nil | Datum::String("")) => {}
            (Some(Role::Function | Role::Type), Datum::String(word)) => {
                words.insert(0, word.into())
            }
            (Some(Role::Input), _) if let Some(inner) = fields_of(arena, datum) => {
                add_words(arena, inner, words);
            }
            _ => words.push(format!("{name}={}", json(datum))),
        }
    }
}

fn spelled(fields: &[[Datum<'_>; 2]]) -> Spelled {
    let name = |name: Datum<'_>| name.name().map_or_else(|| name.to_string(), String::from);
    let mut fields: Spelled = fields.iter().map(|&[key, datum]| (name(key), json(datum))).collect();
    fields.sort_unstable();
    fields
}

fn object(fields: &Spelled) -> String {
    let fields = fields.iter().map(|(name, json)| format!("{}:{json}", quoted(name)));
    format!("{{{}}}", Vec::from_iter(fields).join(","))
}

/// Sets become lists. Keywords, and other values that JSON lacks, become strings.
fn json(datum: Datum<'_>) -> String {
    let list = |parts: &[Datum<'_>]| {
        format!("[{}]", Vec::from_iter(parts.iter().map(|&part| json(part))).join(","))
    };
    let arena = &Arena::new();
    match datum {
        Datum::Nil => String::from("null"),
        Datum::Int(number) => number.to_string(),
        Datum::String(text) => quoted(text),
        Datum::Symbol(name) => quoted(name.strip_prefix(':').unwrap_or(name)),
        Datum::List(parts) => list(parts),
        Datum::Numbers(numbers) => format!("[{}]", numbers.replace(' ', ",")),
        Datum::Other(_) if let Some(fields) = fields_of(arena, datum) => object(&spelled(fields)),
        Datum::Other(text)
            if let Some(set) = text.strip_prefix("#{").and_then(|set| set.strip_suffix('}'))
                && let Ok(Datum::List(parts)) =
                    edn::value(arena, arena.alloc_str(&format!("[{set}]"))) =>
        {
            // The spelling of a set is sorted as text, with 10 before 9.
            let mut parts = parts.to_vec();
            parts.sort_by_key(
                |part| if let Datum::Int(number) = part { Some(*number) } else { None },
            );
            list(&parts)
        }
        Datum::Other(text) if serde_json::from_str::<serde::de::IgnoredAny>(text).is_ok() => {
            text.into()
        }
        Datum::Other(text) => quoted(text),
    }
}

fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_value_of_edn_has_a_form_in_json() {
        let arena = Arena::new();
        let text =
            r#"{:b #{10 9} "a" [:x nil true 1.5 [[1 2]] "\"" 1/2], 3 {:c 18446744073709551617}}"#;
        let expected = r#"{"3":{"c":18446744073709551617},"a":["x",null,true,1.5,[[1,2]],"\"","1/2"],"b":[9,10]}"#;
        assert_eq!(json(edn::value(&arena, text).expect("it is EDN")), expected);
    }
}
