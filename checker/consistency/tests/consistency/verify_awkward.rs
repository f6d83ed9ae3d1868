//! Small histories with awkward values have the verdict of exhaustive search in every format, and
//! invalid lines are errors in every format.
//!
//! The writers in this test share no code with the readers. `SEED=` repeats a run.

use std::collections::BTreeMap;

use fastrand::Rng;
use oracle::{Key, any_order, spelt};
use quorate_consistency::history::{
    self, Action, FailedCas, Format, Keyed, Operation, Pairing, ReadError, Seen, Value, Values,
};
use quorate_consistency::linearizability::{Bounds, Verdict, check_all};
use random::Shape;

use crate::oracle;
use crate::random;

/// The spellings of a value: in both formats, only in JSON, and only in EDN.
struct Literal(&'static [&'static str], &'static [&'static str], &'static [&'static str]);

/// Different values that are easily confused.
const LITERALS: [Literal; 32] = [
    Literal(&["1"], &[], &["+1", "1N"]),
    Literal(&["1.0", "1e0", "10.00E-1"], &[], &["1."]),
    Literal(&["\"1\"", "\"\\u0031\""], &[], &[]),
    Literal(&["-1"], &[], &[]),
    Literal(&["18446744073709551617"], &[], &["18446744073709551617N"]),
    Literal(&["18446744073709551618"], &[], &["+18446744073709551618"]),
    Literal(&["9007199254740993.0"], &[], &[]),
    Literal(&["9007199254740992.0"], &[], &[]),
    Literal(&["0.1234567890123456789"], &[], &[]),
    Literal(&["0.1234567890123456788"], &[], &[]),
    Literal(&["1e400"], &[], &[]),
    Literal(&["1e500"], &[], &[]),
    Literal(&["true"], &[], &[]),
    Literal(&["\"true\""], &[], &[]),
    Literal(&["\"\""], &[], &[]),
    Literal(&["\"nil\""], &[], &[]),
    Literal(&["\"null\""], &[], &[]),
    Literal(&["\"a - b\""], &[], &[]),
    Literal(&["\"a - c\""], &[], &[]),
    Literal(&["\"a: b\""], &[], &[]),
    Literal(&["\"INFO  jepsen.util - 0\\t:ok\\t:read\\tnil\""], &[], &[]),
    Literal(&["\"a\\tb\""], &[], &["\"a\tb\""]),
    Literal(&["\"a, b; c\""], &[], &[]),
    Literal(&["\"\\\"\\\\\""], &["\"\\u0022\\u005c\""], &[]),
    Literal(&["\"é😀\"", "\"\\u00e9\\ud83d\\ude00\""], &[], &[]),
    Literal(&["\"timed-out\""], &[], &[]),
    Literal(&["\":ok\""], &[], &[]),
    Literal(&["[1, 2]"], &["[1,2]"], &["[1 2]", "(1 2)"]),
    Literal(&["[1.0, 2]"], &[], &["[1.0 2N]"]),
    Literal(&["[\"k\", [1, 2]]"], &[], &["(\"k\" (1 2))"]),
    Literal(&[], &["{\"a\":1,\"b\":[]}", "{\"b\": [], \"a\": 1}"], &["{\"b\" [], \"a\" 1}"]),
    Literal(&[], &["{\"a\":1.0,\"b\":[]}"], &["{\"a\" 1.0 \"b\" ()}"]),
];

/// Strings that `--initial` accepts without quotes.
const WORDS: [&str; 6] = ["a", "a.b", "a:b", "a/b", "-_x", "user@host"];

/// The value of a field.
#[derive(Clone, Copy, PartialEq, Debug)]
enum Datum {
    Nil,
    /// An index into [`LITERALS`] followed by [`WORDS`].
    Literal(usize),
    /// An old value and a new one.
    Change([usize; 2]),
    /// The reason why a compare-and-set failed, in place of its argument.
    TimedOut,
}

/// Nil has the last number.
const NIL: usize = usize::MAX;

impl Datum {
    fn of(number: usize) -> Datum {
        if number == NIL { Datum::Nil } else { Datum::Literal(number) }
    }

    fn write(self, is_json: bool, random: &mut Rng) -> String {
        match self {
            Datum::Nil => String::from(if is_json { "null" } else { "nil" }),
            Datum::TimedOut => String::from(if is_json { "\"timed-out\"" } else { ":timed-out" }),
            Datum::Change(parts) => {
                let [old, new] = parts.map(|part| Datum::of(part).write(is_json, random));
                format!("[{old}, {new}]")
            }
            Datum::Literal(number) => match LITERALS.get(number) {
                None => format!("\"{}\"", WORDS[number - LITERALS.len()]),
                Some(Literal(both, json, edn)) => {
                    let own = if is_json { json } else { edn };
                    let spellings: Vec<&str> = both.iter().chain(*own).copied().collect();
                    spellings[random.usize(..spellings.len())].to_string()
                }
            },
        }
    }
}

#[derive(Clone, Debug)]
struct Event {
    /// The spelling in the file.
    process: String,
    kind: &'static str,
    function: &'static str,
    key: usize,
    value: Datum,
    /// The value that a failed compare-and-set found.
    found: Option<Datum>,
}

/// The place of keys in events.
#[derive(Clone, Copy, PartialEq, Debug)]
enum Keys {
    None,
    Pairs,
    Fields,
}

/// A history of several keys, and whether it is linearizable.
struct Case {
    events: Vec<Event>,
    keys: Keys,
    initial: Datum,
    is_valid: bool,
}

fn case(random: &mut Rng) -> Case {
    let keys = [Keys::None, Keys::Pairs, Keys::Fields][random.usize(..3)];
    let mut numbers: Vec<usize> = (0..LITERALS.len() + WORDS.len()).collect();
    random.shuffle(&mut numbers);
    let mut values = Values::new();
    let initial = if random.bool() { values.intern(b"first") } else { Value::MISSING };
    // The first literals are the names of keys.
    let literal = |value: Value| match value {
        Value::MISSING => NIL,
        Value(number) => numbers[2 + number as usize],
    };
    let is_constrained = random.bool();
    let shape = Shape {
        indeterminate_permille: random.u32(..200),
        values: random.u32(..5),
        cas_percent: 30,
        deletes_percent: 10,
        not_old: is_constrained,
        crowded: random.bool(),
        ..Shape::register(1 + random.usize(..8), 1 + random.usize(..3))
    };
    let (mut is_valid, mut queues) = (true, Vec::new());
    let names = &numbers[..if keys == Keys::None { 1 } else { 2 }];
    for (place, &key) in names.iter().enumerate() {
        let mut history = random::legal(&shape, initial, &mut values, random);
        for _ in 0..random.u32(..2) {
            random::corrupt(&mut history, random);
        }
        let plain: Vec<_> = history.operations.iter().map(|op| spelt(op, &values)).collect();
        is_valid &= any_order(&plain, 0, &Key(values.bytes(initial).map(<[u8]>::to_vec)));
        let mut events = BTreeMap::new();
        for operation in &history.operations {
            let process = (10 * operation.process + place as u64).to_string();
            let [invoked, completed] = recorded(operation, &literal);
            let event = |(kind, function, value, found)| {
                let process = process.clone();
                Event { process, kind, function, key, value, found }
            };
            events.insert(operation.invoke, event(invoked));
            if !operation.is_indeterminate() {
                events.insert(operation.complete, event(completed));
            }
        }
        queues.push(events.into_values().collect::<Vec<Event>>());
    }
    let mut events = merged(queues, random);
    if is_constrained {
        time_out(&mut events, numbers[0], random);
    }
    let initial = Datum::of(literal(initial));
    Case { events, keys, initial, is_valid }
}

type Recorded = (&'static str, &'static str, Datum, Option<Datum>);

/// The invocation and the completion of an operation.
fn recorded(operation: &Operation, literal: &impl Fn(Value) -> usize) -> [Recorded; 2] {
    let (function, argument, result, found) = match operation.action {
        Action::Read(value) => ("read", Datum::Nil, Datum::of(literal(value)), None),
        Action::Write(Value::MISSING) => ("delete", Datum::Nil, Datum::Nil, None),
        Action::Write(value) => {
            let value = Datum::of(literal(value));
            ("write", value, value, None)
        }
        Action::Cas { old, new, seen } => {
            let change = Datum::Change([old, new].map(literal));
            let found = match seen {
                Seen::Current(value) => Some(Datum::of(literal(value))),
                Seen::Matched | Seen::NotOld => None,
            };
            ("cas", change, change, found)
        }
        Action::Append(_) => unreachable!("the shape has no appends"),
    };
    let is_matched = !matches!(operation.action, Action::Cas { seen, .. } if seen != Seen::Matched);
    let kind = if is_matched { "ok" } else { "fail" };
    [("invoke", function, argument, None), (kind, function, result, found)]
}

/// Merges queues at random. Keeps the order of each queue.
fn merged(mut queues: Vec<Vec<Event>>, random: &mut Rng) -> Vec<Event> {
    queues.iter_mut().for_each(|queue| queue.reverse());
    let mut events = Vec::new();
    while queues.iter().any(|queue| !queue.is_empty()) {
        let queue = random.usize(..queues.len());
        events.extend(queues[queue].pop());
    }
    events
}

/// Adds a compare-and-set that timed out and so observed nothing.
fn time_out(events: &mut Vec<Event>, key: usize, random: &mut Rng) {
    let change = Datum::Change([0, 1]);
    let (process, kind) = (String::from("9999"), "invoke");
    let invoked = Event { process, kind, function: "cas", key, value: change, found: None };
    let at = random.usize(..=events.len());
    events.insert(at, Event { kind: "fail", value: Datum::TimedOut, ..invoked.clone() });
    events.insert(at, invoked);
}

/// A format, or a variant of one.
#[derive(Clone, Copy, PartialEq, Debug)]
enum Style {
    Edn,
    Jsonl,
    Text,
    OldLog,
    NewLog,
}

const STYLES: [Style; 5] = [Style::Edn, Style::Jsonl, Style::Text, Style::OldLog, Style::NewLog];

impl Style {
    fn format(self) -> Format {
        match self {
            Style::Edn => Format::Edn,
            Style::Jsonl => Format::Jsonl,
            Style::Text => Format::Text,
            Style::OldLog | Style::NewLog => Format::Log,
        }
    }

    /// Formats an event as a line.
    fn write(self, event: &Event, keys: Keys, random: &mut Rng) -> String {
        let is_json = self == Style::Jsonl;
        let Event { process, kind, function, .. } = event;
        let mut value = event.value.write(is_json, random);
        let key = Datum::Literal(event.key).write(is_json, random);
        if keys == Keys::Pairs {
            value = format!("[{key}, {value}]");
        }
        let found = event.found.map(|found| (found, found.write(is_json, random)));
        let error = found.map(|(found, text)| match (is_json, found) {
            (true, Datum::Nil) => String::from("[\"missing\"]"),
            (true, _) => format!("[\"mismatch\", {text}]"),
            (false, Datum::Nil) => String::from("[:missing]"),
            (false, _) => format!("[:mismatch {text}]"),
        });
        let error = error.as_deref();
        let log = match self {
            Style::Edn | Style::Jsonl => {
                let mut fields = vec![("process", process.clone()), ("value", value)];
                let name =
                    |name: &str| if is_json { format!("{name:?}") } else { format!(":{name}") };
                fields.extend([("type", name(kind)), ("f", name(function))]);
                fields.extend(error.map(|error| ("error", error.to_string())));
                fields.extend((keys == Keys::Fields).then_some(("key", key)));
                random.shuffle(&mut fields);
                let colon = if is_json { ":" } else { "" };
                let field =
                    |(field, text): &(&str, String)| format!("{}{colon} {text}", name(field));
                let fields: Vec<String> = fields.iter().map(field).collect();
                return format!("{{{}}}", fields.join(", "));
            }
            Style::Text => "",
            Style::OldLog => "INFO  jepsen.util - ",
            Style::NewLog => "2026-11-22 10:00:00,123{GMT}\tINFO\t[jepsen worker 3] jepsen.util: ",
        };
        let error = error.map_or(String::new(), |error| format!("\t{error}"));
        format!("{log}{process}\t:{kind}\t:{function}\t{value}{error}")
    }
}

/// Whether the checker accepts this text as linearizable.
fn is_valid(text: &str, format: Option<Format>, case: &Case) -> Result<bool, ReadError> {
    let random = &mut Rng::with_seed(text.len() as u64);
    let keyed = if case.keys == Keys::None { Keyed::No } else { Keyed::Auto };
    let pairing = Pairing { keyed, failed_cas: FailedCas::Constraint, ..Pairing::default() };
    let mut history = history::read(text.as_bytes(), format, &pairing)?;
    let initial = match case.initial {
        Datum::Literal(number) if number >= LITERALS.len() => {
            String::from(WORDS[number - LITERALS.len()])
        }
        initial => initial.write(random.bool(), random),
    };
    let initial = history::value(&initial).unwrap_or_else(|why| panic!("{initial}: {why}"));
    let initial = initial.map_or(Value::MISSING, |bytes| history.values.intern(&bytes));
    let verdicts = check_all(&history, initial, &Bounds::default());
    let verdicts = verdicts.into_iter().map(|verdict| verdict.expect("the proof is correct"));
    Ok(verdicts.fold(true, |all, verdict| all & matches!(verdict, Verdict::Valid { .. })))
}

#[test]
#[ignore = "slow"]
fn every_format_has_the_verdict_of_exhaustive_search() {
    let seed = random::seed(7);
    let mut counts = [0; 2];
    for round in 0..2_000 {
        let random = &mut Rng::with_seed(seed.wrapping_add(round));
        let case = case(random);
        counts[usize::from(case.is_valid)] += 1;
        for style in STYLES {
            if case.keys == Keys::Fields && !matches!(style, Style::Edn | Style::Jsonl) {
                continue;
            }
            let lines =
                case.events.iter().map(|event| style.write(event, case.keys, random) + "\n");
            let text: String = lines.collect();
            let format = random.bool().then_some(style.format());
            let found = is_valid(&text, format, &case);
            let found =
                found.unwrap_or_else(|error| panic!("SEED={}: {error}\n{text}", seed + round));
            let initial = case.initial;
            assert_eq!(found, case.is_valid, "SEED={}: {initial:?}\n{text}", seed + round);
        }
    }
    println!("{} invalid, {} valid", counts[0], counts[1]);
    assert!(counts.iter().all(|&count| count > 400), "{counts:?}");
}

#[test]
#[ignore = "slow"]
fn invalid_line_is_an_error() {
    let seed = random::seed(7);
    let random = &mut Rng::with_seed(seed);
    let mut refused = BTreeMap::new();
    for _ in 0..random::count(3_000) {
        let mut case = case(random);
        let style = STYLES[random.usize(..STYLES.len())];
        let is_text = !matches!(style, Style::Edn | Style::Jsonl);
        if case.keys == Keys::Fields && is_text {
            continue;
        }
        let Some(at) = random.choice(0..case.events.len()) else { continue };
        let event = &mut case.events[at];
        let mistake = random.usize(..6);
        match mistake {
            0 => event.process = format!("{}.5", event.process),
            1 => event.process = String::from("-1"),
            2 => event.kind = "done",
            3 => event.function = "increment",
            _ => {}
        }
        let write = |event| style.write(event, case.keys, random);
        let mut lines: Vec<String> = case.events.iter().map(write).collect();
        match mistake {
            4 => {
                let end = lines[at].find(case.events[at].function).expect("it is there");
                lines[at].truncate(end);
            }
            5 if is_text && case.events[at].kind != "fail" => lines[at].push_str(" b"),
            5 => continue,
            _ => {}
        }
        let text = lines.join("\n");
        match is_valid(&text, Some(style.format()), &case) {
            Err(ReadError::Malformed { line, .. }) if line > at as u64 => {}
            other => panic!("SEED={seed}: line {}: {other:?}\n{text}", at + 1),
        }
        *refused.entry((mistake, style as u8)).or_insert(0) += 1;
    }
    assert_eq!(refused.len(), 5 * STYLES.len() + 3, "{refused:?}");
}
