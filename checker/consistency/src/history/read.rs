//! Reads histories from files, and detects their format.

use std::io::Read;

use super::error::{ReadError, start};
use super::event::{Arena, Datum, Event};
use super::intake::Intake;
use super::window::Window;
use super::{History, Pairing, Skew, edn, etcd, gzip, jsonl, log, sessions, table, text};

/// The format of a history.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[cfg_attr(feature = "clap", derive(clap::ValueEnum))]
#[non_exhaustive]
pub enum Format {
    /// One collection of maps, or a sequence of maps
    Edn,
    /// JSON objects or arrays of them, in any layout
    Jsonl,
    /// A log of Jepsen or Maelstrom
    Log,
    /// Jepsen's history.txt
    Text,
    /// Steps of transactions, as r(KEY,VALUE,SESSION,TRANSACTION)
    Sessions,
    /// A table with a header, and commas, semicolons or tabs
    Csv,
    /// The operations.json of etcd's robustness tests
    Etcd,
}

/// Reads a whole history, which may be compressed with gzip.
/// `format`: detected from the first lines if `None`.
pub fn read(
    input: impl Read,
    format: Option<Format>,
    pairing: &Pairing,
) -> Result<History, ReadError> {
    read_any(input, format, pairing, None, None)
}

/// As [`read`]. `initial`: the value with which keys start, as [`value`] returns it, if one is given.
pub fn read_any(
    input: impl Read,
    format: Option<Format>,
    pairing: &Pairing,
    skew: Option<Skew>,
    initial: Option<Option<&[u8]>>,
) -> Result<History, ReadError> {
    gzip::with_contents(input, |contents| {
        let mut intake = Intake::new(pairing, skew);
        intake.maps.has_initial = initial.is_some();
        if let Some(Some(Ok(word))) = initial.map(|bytes| bytes.map(str::from_utf8)) {
            intake.maps.stand_ins.note_written(Datum::String(word)).expect("nothing was read yet");
        }
        read_contents(contents, format, intake)
    })
}

/// As [`read_any`], but keeps the operations as they are recorded, in [`History::calls`].
pub fn read_calls(
    input: impl Read,
    format: Option<Format>,
    skew: Option<Skew>,
) -> Result<History, ReadError> {
    let pairing = Pairing::default();
    gzip::with_contents(input, |contents| {
        let mut intake = Intake::new(&pairing, skew);
        intake.keep_calls();
        read_contents(contents, format, intake)
    })
}

fn read_contents(
    input: &mut dyn Read,
    format: Option<Format>,
    intake: Intake<'_>,
) -> Result<History, ReadError> {
    let mut window = Window::new(input);
    refuse_archive(&mut window)?;
    // Without a mark, the parsers check the UTF-8 in place, and the size of the file does not matter.
    if quorate_terminal::text::has_mark(window.unread()) {
        let bytes = window.rest()?;
        let text = quorate_terminal::text::decode(&bytes)
            .map_err(|error| ReadError::not_text(error.line as u64))?;
        return read_text(Window::new(&mut text.as_bytes()), format, intake);
    }
    let has_zero = window.unread().iter().take_while(|byte| **byte != b'\n').any(|byte| *byte == 0);
    read_text(window, format, intake).map_err(|error| match error {
        ReadError::Malformed { .. } if has_zero => ReadError::not_text(1),
        error => error,
    })
}

fn read_text(
    mut window: Window<&mut dyn Read>,
    format: Option<Format>,
    mut intake: Intake<'_>,
) -> Result<History, ReadError> {
    let comment = skip_comments(&mut window)?;
    let format = match format {
        Some(format) => Some(format),
        None => detect(&mut window, comment)?,
    };
    intake.order.is_jepsen = format == Some(Format::Edn);
    let keeps_calls = intake.keeps_calls();
    let take = |line: u64, event: &Event<'_>| intake.take(line, event);
    let taken = match format {
        Some(Format::Csv) => table::read(&mut window, &mut intake),
        Some(Format::Sessions) if keeps_calls => {
            let why = "this format has no times, which a model needs; omit --model";
            Err(ReadError::malformed(1, why))
        }
        Some(Format::Etcd) => etcd::read(&mut window, &mut intake),
        Some(Format::Edn) => edn::read(&mut window, take),
        Some(Format::Jsonl) => jsonl::read(&mut window, take),
        Some(Format::Text) => text::read(&mut window, take),
        Some(Format::Log) => log::read(&mut window, take),
        Some(Format::Sessions) => {
            let mut history = History::default();
            let transactions = sessions::read(&mut window, &mut history.events)?;
            transactions.count(&mut history.counts);
            history.transactions = Some(transactions);
            return Ok(history);
        }
        // The file is empty.
        None => Ok(()),
    };
    let mut history = intake.finish(taken)?;
    super::nemesis::assign_roles(&mut history);
    Ok(history)
}

/// Parses a value in JSON or EDN. A plain word is a string. Returns the bytes that
/// [`super::Values`] stores for the value, or `None` for `nil` or `null`, the missing value. Fails
/// with a description of the error.
pub fn value(text: &str) -> Result<Option<Vec<u8>>, String> {
    let arena = Arena::new();
    let datum = match jsonl::value(&arena, text).or_else(|_| edn::value(&arena, text))? {
        Datum::Symbol(word) if !word.starts_with(':') => Datum::String(word),
        datum => datum,
    };
    Ok(datum.bytes(&mut Vec::new()).map(<[u8]>::to_vec))
}

/// Fails if the first bytes show that the file is compressed, or an archive.
fn refuse_archive(window: &mut Window<impl Read>) -> Result<(), ReadError> {
    const ARCHIVE: &str = "an archive; unpack it, and check the directory of the test";
    /// The mark of a tar file, and its place.
    const TAR: (&[u8], usize) = (b"\0ustar", 256);
    const FIRST: [(&[u8], &str); 6] = [
        (gzip::MAGIC, "compressed twice; use: zcat FILE | checker verify -"),
        (b"BZh", "compressed; use: bzcat FILE | checker verify -"),
        (b"PK\x03\x04", ARCHIVE),
        (b"JEPSEN\0", "in Jepsen's binary format; check the history.edn beside it"),
        (b"\x28\xb5\x2f\xfd", "compressed; use: zstdcat FILE | checker verify -"),
        (b"\xfd7zXZ", "compressed; use: xzcat FILE | checker verify -"),
    ];
    while window.unread().len() < TAR.1 + TAR.0.len() && window.fill()? {}
    if window.unread().get(TAR.1..).is_some_and(|rest| rest.starts_with(TAR.0)) {
        return Err(ReadError::malformed(1, format!("the file is {ARCHIVE}")));
    }
    match FIRST.iter().find(|(first, _)| window.unread().starts_with(first)) {
        Some((_, what)) => Err(ReadError::malformed(1, format!("the file is {what}"))),
        None => Ok(()),
    }
}

/// Consumes the first lines if they are comments as in a shell. Returns the line number of the first.
fn skip_comments(window: &mut Window<impl Read>) -> Result<Option<u64>, ReadError> {
    let mut first = None;
    while window.next_byte()? == Some(b'#') {
        while !window.unread().contains(&b'\n') && window.fill()? {}
        let line =
            window.unread().split_inclusive(|&byte| byte == b'\n').next().unwrap_or_default();
        // Anything else may be a tag of EDN.
        if line.iter().find(|&&byte| byte != b'#').is_some_and(|byte| !byte.is_ascii_whitespace()) {
            break;
        }
        let (length, lines) = (line.len(), u64::from(line.ends_with(b"\n")));
        first.get_or_insert(window.line());
        window.consume(length, lines);
    }
    Ok(first)
}

/// Maximum size of the comments and of the output of other programs before the line that shows the
/// format.
const PREAMBLE_BYTES_MAX: usize = 1 << 20;

/// Detects the format. `None` if there are no events.
/// `comment`: the line number of a comment that was skipped.
fn detect(
    window: &mut Window<impl Read>,
    comment: Option<u64>,
) -> Result<Option<Format>, ReadError> {
    let first = find_line(window, |_| true)?.map(|(line, _)| line).unwrap_or_default();
    if etcd::is_start(window)? {
        return Ok(Some(Format::Etcd));
    }
    if table::is_header(&first) && !first.starts_with(';') {
        return Ok(Some(Format::Csv));
    }
    if (first.starts_with('[') || first == "{") && has_json_object(window)? {
        return Ok(Some(Format::Jsonl));
    }
    let Some((first, number)) = find_line(window, |line| !line.starts_with(';'))? else {
        // Only EDN has so many comments.
        if window.unread().len() > PREAMBLE_BYTES_MAX {
            return Ok(Some(Format::Edn));
        }
        let refused = |line| Err(ReadError::malformed(line, "the file has only comments"));
        return comment.map_or(Ok(None), refused);
    };
    if let Some(format) = format_of(&first) {
        return Ok(Some(format));
    }
    if find_line(window, |line| !text::is_comment(line))?
        .is_some_and(|(line, _)| text::is_event(&line))
    {
        return Ok(Some(Format::Text));
    }
    // Leiningen and the shell print anything before a log.
    if find_line(window, log::is_log_line)?.is_some() {
        return Ok(Some(Format::Log));
    }
    // A spreadsheet may have a title above its header.
    if find_line(window, table::is_header)?.is_some() {
        return Ok(Some(Format::Csv));
    }
    let is_table = comment.is_some() && first.starts_with('[');
    if is_table || is_toml(&first) {
        let why = "this is TOML, not a history; if it describes a system, test that with \
                   `checker run FILE.toml`";
        return Err(ReadError::malformed(comment.unwrap_or(number), why));
    }
    if first.starts_with(['{', '[', '(', '#']) {
        return Ok(Some(Format::Edn));
    }
    let expected = "expected EDN, JSON, CSV, a log of Jepsen, a history.txt or steps of sessions";
    Err(ReadError::malformed(number, format!("{expected}, found {:?}", start(&first))))
}

/// Returns the first line of the preamble that is not empty and `is_wanted`, with its number.
/// Consumes nothing.
fn find_line(
    window: &mut Window<impl Read>,
    is_wanted: impl Fn(&str) -> bool,
) -> Result<Option<(String, u64)>, ReadError> {
    let (mut passed, mut number, mut is_end) = (0, window.line(), false);
    loop {
        let is_enough = is_end || window.unread().len() > PREAMBLE_BYTES_MAX;
        for line in window.unread()[passed..].split_inclusive(|&byte| byte == b'\n') {
            if !is_enough && !line.ends_with(b"\n") {
                break;
            }
            let text = String::from_utf8_lossy(line);
            if !text.trim().is_empty() && is_wanted(text.trim()) {
                return Ok(Some((text.trim().to_string(), number)));
            }
            (passed, number) = (passed + line.len(), number + 1);
        }
        if is_enough {
            return Ok(None);
        }
        is_end = !window.fill()?;
    }
}

/// Whether the file starts with a JSON object, perhaps in an array and over several lines.
fn has_json_object(window: &mut Window<impl Read>) -> Result<bool, ReadError> {
    loop {
        let bytes = window.unread().iter().copied().filter(|byte| !byte.is_ascii_whitespace());
        let mut bytes = bytes.skip_while(|byte| matches!(byte, b'[' | b']'));
        match (bytes.next(), bytes.next()) {
            (Some(b'{'), Some(second)) => return Ok(second == b'"'),
            (Some(b'{') | None, _) if window.fill()? => {}
            _ => return Ok(false),
        }
    }
}

/// The format that `text` shows, the first line that is neither empty nor a comment. `None` if
/// later lines must decide.
fn format_of(text: &str) -> Option<Format> {
    match text.as_bytes() {
        // Tested before logs, because a value may look like part of a log line.
        _ if text::is_event(text) && !text.starts_with(['{', '[', '(']) => Some(Format::Text),
        [b'{', rest @ ..] if rest.trim_ascii_start().starts_with(b"\"") => {
            let is_log = log::is_log_line(text) && !text.contains("\"process\"");
            Some(if is_log { Format::Log } else { Format::Jsonl })
        }
        _ if is_edn(text) => Some(Format::Edn),
        [b'r' | b'w', ..] if sessions::is_step(text) => Some(Format::Sessions),
        _ => log::is_log_line(text).then_some(Format::Log),
    }
}

/// Whether `text` starts like events in EDN, and not like other output in brackets.
fn is_edn(text: &str) -> bool {
    let inner = text.trim_start_matches(['[', '(', ',', ' ', '\t']);
    let is_tagged = inner.starts_with('#') && inner.contains('{');
    // Of the options of a test, `grep jepsen.util` leaves lines with objects.
    let is_option = inner.contains("#object[jepsen.util") && !inner.contains(":process");
    (inner.is_empty() || inner.starts_with(['{', ';']) || is_tagged) && !is_option
}

/// Whether `text` is a field in TOML.
fn is_toml(text: &str) -> bool {
    let is_name = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
    let field = text.split_once('=').map(|(name, _)| name.trim());
    field.is_some_and(|name| name.chars().all(is_name))
}
