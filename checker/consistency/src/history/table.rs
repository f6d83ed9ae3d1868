//! Histories as tables: a header, then one operation or event per row.
//!
//! ```text
//! client,op,key,value,call,return
//! ann,cas,door,"[1, 2]",10,50
//! ```
//!
//! The cell `2.0` is the integer 2, because pandas writes integers that way. For files from Excel,
//! a first line `sep=;`, a title above the header, and timestamps with a decimal comma are accepted.

use std::io::Read;

use super::event::{Arena, Datum, Kind};
use super::intake::Intake;
use super::number::number;
use super::roles::{Role, is_function, kind, meaning};
use super::time::Time;
use super::window::Window;
use super::{ReadError, edn, jsonl};

/// Whether `line` is the header of a table.
pub(super) fn is_header(line: &str) -> bool {
    if stated_separator(line.as_bytes()).is_some() {
        return true;
    }
    let names = || line.split(char::from(separator(line.as_bytes())));
    // A name may have a unit, as in `Start (ms)`.
    let is_name = |name: &str| {
        let is_known = name.starts_with(char::is_alphabetic) && meaning(name).is_some();
        !name.contains(['{', '[', '(', ':', '=', '#']) || is_known && !name.contains('{')
    };
    names().all(is_name) && names().filter(|name| meaning(name).is_some()).count() >= 2
}

/// Passes every row to `intake`.
pub(super) fn read(
    window: &mut Window<impl Read>,
    intake: &mut Intake<'_>,
) -> Result<(), ReadError> {
    window.next_byte()?;
    let first = window.line();
    let text = window.rest()?;
    let header = Header::find(&text, intake.keeps_calls())
        .map_err(|(index, why)| ReadError::malformed(first + index, why))?;
    let separator = header.separator;
    let first = first + header.index;
    let text = &text[header.start..];

    let mut reader = csv::ReaderBuilder::new();
    reader.delimiter(separator).has_headers(false).flexible(true).trim(csv::Trim::All);
    let mut reader = reader.from_reader(text);
    let (mut row, mut names) = (csv::StringRecord::new(), csv::StringRecord::new());
    let (mut line, mut counted) = (first, 0);
    let (mut arena, mut are_times) = (Arena::new(), Vec::new());
    loop {
        // The position of the reader is before empty lines, and within a CRLF.
        let at = reader.position().byte() as usize;
        let at = at + text[at..].iter().take_while(|byte| b"\r\n".contains(byte)).count();
        line += memchr::memchr_iter(b'\n', &text[counted..at]).count() as u64;
        counted = at;
        let malformed = |why: String| ReadError::malformed(line, why);
        if !reader.read_record(&mut row).map_err(|_| ReadError::not_text(line))? {
            return Ok(());
        }
        let raw = &text[at..(reader.position().byte() as usize).max(at)];
        if row.iter().any(|cell| cell.contains('\n'))
            && raw.iter().filter(|byte| **byte == b'"').count() % 2 == 1
        {
            return Err(malformed(String::from("a quote that starts in this row never ends")));
        }
        // Files that were joined repeat the header.
        if row.iter().all(str::is_empty) || row == names {
            continue;
        }
        if names.is_empty() {
            check_columns(row.iter(), intake.keeps_calls()).map_err(malformed)?;
            names = row.clone();
            let roles = names.iter().map(|name| meaning(name).map(|meaning| meaning.role));
            are_times.extend(
                roles.map(|role| matches!(role, Some(Role::Time | Role::Call | Role::Return))),
            );
            continue;
        }
        if row.len() != names.len() {
            let (cells, columns) = (row.len(), names.len());
            return Err(malformed(format!(
                "this row has {cells} cells, but the header has {columns}; put a cell that \
                 contains the separator in quotes"
            )));
        }
        arena.reset();
        let fields = names.iter().zip(&row).zip(&are_times).map(|((name, text), is_time)| {
            // Spreadsheets in many languages write a decimal comma.
            let has_comma = *is_time && separator != b',' && text.contains(',');
            let text = if has_comma { arena.alloc_str(&text.replace(',', ".")) } else { text };
            [Datum::String(name), cell(&arena, text)]
        });
        intake.take_map(line, &fields.collect::<Vec<_>>(), false)?;
    }
}

/// The row with the names of the columns.
struct Header {
    /// Number of lines above it, and their length in bytes.
    index: u64,
    start: usize,
    separator: u8,
}

/// Maximum number of lines above the header.
const TITLE_LINES_MAX: usize = 1_000;

impl Header {
    /// Finds the first row that names all necessary columns, or else the first that looks like a
    /// header. Fails with the index of a line above it that looks like an operation.
    fn find(text: &[u8], is_for_model: bool) -> Result<Header, (u64, String)> {
        let lines = Vec::from_iter(text.split(|byte| *byte == b'\n').take(TITLE_LINES_MAX));
        let stated = stated_separator(lines[0]);
        let separator_of = |index: usize| stated.unwrap_or_else(|| separator(lines[index]));
        let line = |index: usize| String::from_utf8_lossy(lines[index]);
        let first = usize::from(stated.is_some()).min(lines.len() - 1);
        let candidates = (first..lines.len()).filter(|&index| is_header(line(index).trim()));
        let is_complete = |&index: &usize| {
            check_columns(line(index).split(char::from(separator_of(index))), is_for_model).is_ok()
        };
        let index = candidates.clone().find(is_complete).or(candidates.clone().next());
        let index = index.unwrap_or(first);

        let separator = separator_of(index);
        let mut above = first..index;
        if let Some(row) = above.find(|&row| is_operation(lines[row], separator, lines[index])) {
            let why = "this row looks like an operation, but is above the header; move the header \
                       to the top";
            return Err((row as u64, String::from(why)));
        }
        let start = lines[..index].iter().map(|line| line.len() + 1).sum();
        Ok(Header { index: index as u64, start, separator })
    }
}

/// Whether `row` has the name of an operation and its times, or times in the columns of `header`.
fn is_operation(row: &[u8], separator: u8, header: &[u8]) -> bool {
    let cells = |line: &[u8]| {
        let mut reader = csv::ReaderBuilder::new();
        let mut reader = reader.delimiter(separator).trim(csv::Trim::All).from_reader(line);
        reader.headers().cloned().unwrap_or_default()
    };
    let row = cells(row);
    let arena = Arena::new();
    let is_time = |text: &str| Time::of(cell(&arena, text), None).is_some();
    let is_invocation = |text: &str| kind(Datum::String(text)) == Some(Kind::Invoke);
    let is_timed =
        row.iter().filter(|text| is_time(text)).count() >= 2 || row.iter().any(is_invocation);
    if is_timed && row.iter().any(is_function) {
        return true;
    }

    // The operations for a model of the user may have any names.
    let names = cells(header);
    let has_time = |role: Role| {
        let mut columns = names.iter().zip(&row);
        columns.any(|(name, text)| {
            meaning(name).is_some_and(|name| name.role == role) && is_time(text)
        })
    };
    has_time(Role::Call) && has_time(Role::Return)
}

/// The separator in a first line `sep=;`, as for Excel.
fn stated_separator(line: &[u8]) -> Option<u8> {
    match line.strip_suffix(b"\r").unwrap_or(line).strip_prefix(b"sep=")? {
        [separator] => Some(*separator),
        _ => None,
    }
}

/// The most frequent of comma, semicolon and tab.
fn separator(header: &[u8]) -> u8 {
    let count = |separator: &u8| header.iter().filter(|byte| *byte == separator).count();
    b"\t;,".iter().copied().max_by_key(count).expect("there are three")
}

/// `is_for_model`: whether a model of the user interprets the operations, so that only times are needed.
fn check_columns<'a>(
    names: impl Iterator<Item = &'a str>,
    is_for_model: bool,
) -> Result<(), String> {
    use Role::{Call, Function, Input, Output, Return, Time, Type, Value};
    let roles: Vec<Role> = names.filter_map(|name| Some(meaning(name)?.role)).collect();
    let has = |any: &[Role]| any.iter().any(|role| roles.contains(role));
    let has_events = has(&[Type]) && has(&[Function]) && !has(&[Call, Return]);
    let missing = match () {
        () if !is_for_model && !has(&[Function, Type]) => {
            "`f` or `op` with the name of each operation"
        }
        () if !(has_events || has(&[Call]) || has(&[Time]) && has(&[Return])) => {
            "`call` or `start` with the time of each invocation"
        }
        () if !has_events && !has(&[Return]) => {
            "`return` or `end` with the time of each completion"
        }
        () if !is_for_model && !has(&[Value, Input, Output]) => {
            "`value` with arguments and results"
        }
        () => return Ok(()),
    };
    Err(format!("the table has no column {missing}"))
}

/// The value of a cell: nil, a number, a boolean, a list or map in JSON or EDN, or else a string.
fn cell<'a>(arena: &'a Arena, text: &'a str) -> Datum<'a> {
    let parsed = match text {
        "" | "nil" | "null" | "NULL" | "None" | "<nil>" | "NaN" | "nan" | "<NA>" => {
            Some(Datum::Nil)
        }
        "true" | "True" | "TRUE" => Some(Datum::Other("true")),
        "false" | "False" | "FALSE" => Some(Datum::Other("false")),
        _ if text.starts_with(['[', '(', '{', '"']) || text.starts_with("#{") => {
            let parsed = jsonl::value(arena, text).or_else(|_| edn::value(arena, text));
            parsed.ok().map(|datum| with_strings(arena, datum))
        }
        // In a column with an empty cell, pandas writes integers as `2.0`.
        _ => match text.strip_suffix(".0").and_then(|whole| number(arena, whole)) {
            Some(whole @ Datum::Int(_)) => Some(whole),
            _ => number(arena, text),
        },
    };
    parsed.unwrap_or(Datum::String(text))
}

/// Makes the plain words and decimals in a list equal to the same in cells of their own.
fn with_strings<'a>(arena: &'a Arena, datum: Datum<'a>) -> Datum<'a> {
    match datum {
        Datum::Symbol(word) => cell(arena, word.trim_matches('\'')),
        Datum::Other(decimal) if decimal.ends_with(".0") => cell(arena, decimal),
        Datum::List(parts) => {
            let parts: Vec<_> = parts.iter().map(|part| with_strings(arena, *part)).collect();
            Datum::List(arena.alloc_slice_copy(&parts))
        }
        other => other,
    }
}
